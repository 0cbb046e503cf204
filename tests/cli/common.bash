# shellcheck shell=bash disable=SC2034,SC2154  # bats sets and reads status, output, T, …
# What the .bats files share: tools under test on PATH, a broker at $BROKER, a directory of our own.
#
#   KAVKA_TOOLS    a directory of commands under Apache's names, or the word `apache`
#                  (default: links to $KAVKA_BIN)
#   KAVKA_BROKER   kavka (default) or apache: which broker is started
#   BROKER         host:port of one that is running: none is started then
#
# The oracle for what is on the broker, and the maker of records for consumers, is kcat; newer
# librdkafkas warn of settings that it makes itself.

bats_require_minimum_version 1.5.0
# shellcheck source=tests/support/env.sh
. "${BASH_SOURCE[0]%/*}/../support/env.sh"
export KAVKA_BIN # for the tests that are written in Python

# For setup_file. Extra arguments are broker settings.
suite_start()
{
	use_tools
	if [ -z "${BROKER:-}" ]; then
		BROKER=$("$support_dir/broker" start "$BATS_FILE_TMPDIR/broker" "$@")
		export BROKER BROKER_IS_OURS=1
	fi
}

# Broker configs: an authorizer, and resources without ACLs are open to all.
OPEN_ACLS=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
	allow.everyone.if.no.acl.found=true)

# other_start CONFIG...: a second cluster at $OTHER, for commands that Apache's tools lack.
other_start()
{
	[ "$TOOLS" = kavka ] || return 0
	# Apache's test brokers would otherwise all have the same cluster id.
	export KAFKA_CLUSTER_ID=b3RoZXItY2x1c3Rlci0wMQ
	OTHER=$("$support_dir/broker" start "$BATS_FILE_TMPDIR/other" "$@")
	export OTHER OTHER_IS_OURS=1
}

# suite_registry_start VARIABLE: a schema registry, whose URL is exported under that name.
suite_registry_start()
{
	local url

	url=$("$support_dir/schema-registry" start "$BATS_FILE_TMPDIR/registry" "$BROKER" \
		--topic "schemas-$$")
	export "$1=$url" REGISTRY_IS_OURS=1
}

suite_stop()
{
	[ -z "${REGISTRY_IS_OURS:-}" ] ||
		"$support_dir/schema-registry" stop "$BATS_FILE_TMPDIR/registry"
	[ -z "${OTHER_IS_OURS:-}" ] || "$support_dir/broker" stop "$BATS_FILE_TMPDIR/other"
	[ -z "${BROKER_IS_OURS:-}" ] || "$support_dir/broker" stop "$BATS_FILE_TMPDIR/broker"
}

# A file that starts anything else defines its own.
teardown_file()
{
	suite_stop
}

# For `tests/one --keep`: after a failure, the file's teardown is saved as a script, and not run.
defer_teardown()
{
	! declare -F own_teardown_file >/dev/null || return 0
	export bats_exec_file_status
	eval "own_$(declare -f teardown_file)"
	# shellcheck disable=SC2317  # bats calls it
	teardown_file()
	{
		# It is unset if setup_file has failed.
		if [ "${bats_exec_file_status:-1}" -eq 0 ]; then
			own_teardown_file
			return
		fi
		{
			declare -p support_dir top_dir
			export -p
			declare -f
			printf 'own_teardown_file; rm -rf %q\n' "$TEST_KEEP"
		} >"$TEST_KEEP/clean-up"
	}
}

# For `tests/one --keep`: the tests after a failed one do not run, as they could change its state.
# Each test loads this file anew. bats has no public variable for the result so far.
[[ -z ${TEST_KEEP:-} || ${bats_exec_file_status:-0} == 0 ]] || exit 0

# Only ends a test that hangs. Some start hundreds of processes, or several JVMs. Some versions of
# bats fail to cancel their own timer, and then wait for it, so BATS_TEST_TIMEOUT is not used.
if [[ $0 == */bats-exec-test ]]; then
	trap 'echo "timed out after ${TEST_TIMEOUT_S:-600} s" >&2; exit 1' ALRM
	PERL_BADLANG=0 "$support_dir/watchdog" $$ "${TEST_TIMEOUT_S:-600}" &
	disown
fi

use_tools()
{
	[ -z "${TEST_KEEP:-}" ] || defer_teardown
	export KAVKA_BROKER=${KAVKA_BROKER:-kavka} TOOLS=kavka
	case ${KAVKA_TOOLS:-} in
	'')
		KAVKA_TOOLS=$BATS_FILE_TMPDIR/tools
		mkdir -p "$KAVKA_TOOLS"
		# One process for all links: a loop of ln costs as much as several tests.
		"$KAVKA_BIN" help --links | perl -ane 'BEGIN { chdir shift or die }
			symlink $ENV{KAVKA_BIN}, $F[0] if $F[0] !~ /\.sh$/' "$KAVKA_TOOLS"
		;;
	apache | "$support_dir/apache-bin")
		KAVKA_TOOLS=$support_dir/apache-bin
		TOOLS=apache
		;;
	esac
	export KAVKA_TOOLS PATH=$KAVKA_TOOLS:$PATH
	# A history file or defaults of the person who runs the tests must not change their outcome.
	export HOME=$BATS_FILE_TMPDIR KAVKA_CACHE
	unset KAFKA_OPTS EXTRA_ARGS XDG_CONFIG_HOME
}

# improvement: the test is of something Apache's tools do not do.
improvement()
{
	[ "$TOOLS" = kavka ] || skip "a stated improvement over Apache's tool"
}

# Whether $KAVKA_BIN has only the POSIX fallbacks (docs/install.md).
is_portable()
{
	grep -qsx KAVKA_PORTABLE:BOOL=ON "${KAVKA_BIN%/*}/CMakeCache.txt"
}

is_sanitized()
{
	grep -qs '^KAVKA_SANITIZE:STRING=.' "${KAVKA_BIN%/*}/CMakeCache.txt"
}

# needs_linux WHAT: the test is of something that the fallbacks cannot do.
needs_linux()
{
	! is_portable || skip "the fallbacks have no $1"
}

# needs_api REQUEST: for setup of tests that are about what not every broker can do.
needs_api()
{
	"$KAVKA_BIN" api-versions -b "$BROKER" | grep -q "$1([0-9]*): [0-9]" ||
		skip "the broker does not know the request $1"
}

# For setup: a name that no other test uses, for topics and groups.
fresh_name()
{
	T=t$BATS_TEST_NUMBER-$BATS_ROOT_PID-$RANDOM
	cd "$BATS_TEST_TMPDIR" || return 1
}

# kav ARGUMENT...: the binary under its own name. A command that hangs fails its test, not the whole
# run, and bats does not wait for a lab that it leaves running.
kav()
{
	timeout 120 "$KAVKA_BIN" "$@" 3>&-
}

# kav_b ARGUMENT...: the same with -b $BROKER.
kav_b()
{
	kav "$@" -b "$BROKER"
}

# Apache's tools at $BROKER.
topics()
{
	timeout 60 kafka-topics --bootstrap-server "$BROKER" "$@"
}

producer()
{
	timeout 60 kafka-console-producer --bootstrap-server "$BROKER" "$@"
}

consumer()
{
	timeout 60 kafka-console-consumer --bootstrap-server "$BROKER" "$@"
}

share_consumer()
{
	timeout 60 kafka-console-share-consumer --bootstrap-server "$BROKER" "$@"
}

groups()
{
	timeout 60 kafka-consumer-groups --bootstrap-server "$BROKER" "$@"
}

# put TOPIC [kcat's options]: each line of stdin becomes a record.
put()
{
	local topic=$1

	shift
	timeout 60 kcat -q -X log_level=3 -b "$BROKER" -P -t "$topic" -X acks=all "$@"
}

# got TOPIC [kcat's options]: all records of the topic; one line each unless -f says otherwise.
# kcat learns of the end from an empty fetch, which by default takes half a second.
got()
{
	local topic=$1

	shift
	timeout 60 kcat -q -X log_level=3 -b "$BROKER" -C -t "$topic" -o beginning -e \
		-X fetch.wait.max.ms=10 "$@"
}

# lacks_line LINE COMMAND...: COMMAND succeeds and does not print LINE. `! COMMAND | grep` would
# also pass when COMMAND fails.
lacks_line()
{
	local printed

	printed=$("${@:2}") && ! grep -qxF -- "$1" <<<"$printed"
}

# nodes_see SERVERS TOPIC FILTER NODE...: the jq FILTER holds for the topic in the metadata of each
# of these nodes. They learn of a change one by one, and a command may ask any of them.
nodes_see()
{
	local node

	for node in "${@:4}"; do
		timeout 60 "$KAVKA_BIN" api -b "$1" --broker "$node" --json Metadata \
			"{\"topics\":[{\"name\":\"$2\"}],\"allowAutoTopicCreation\":false}" |
			jq -ne "input.topics[0] | .errorCode == 0 and ($3)" || return
	done
}

# lab_suspend DIR [ARGUMENT...]: `kavka lab down`, for the lab in DIR that the test starts again.
lab_suspend()
{
	"$support_dir/keep-lab-ports" $$ "$1" "$KAVKA_BIN" lab down "${@:2}" 3>&-
}

# The whole of a failed `run`, for whoever reads the log. It succeeds: write `|| { show; false; }`.
show()
{
	printf 'status %s\nstdout:\n%s\nstderr:\n%s\n' "$status" "$output" "${stderr:-}" >&2
}

# expect STATUS: of the last run.
expect()
{
	[ "$status" -eq "$1" ] || { show; return 1; }
}

# out TEXT, err TEXT: stdout or stderr of the last run is exactly that.
out()
{
	[ "$output" = "$1" ] && return
	show
	diff <(printf '%s\n' "$1") <(printf '%s\n' "$output") >&2
	return 1
}

err()
{
	[ "$stderr" = "$1" ] || { show; return 1; }
}

# out_has TEXT, err_has TEXT: it is somewhere in there.
out_has()
{
	[[ "$output" == *"$1"* ]] || { show; return 1; }
}

# A row of output with its runs of blanks made one.
squeezed()
{
	tr -s ' ' <<<"$output" | grep -- "$1" | sed 's/ $//'
}

err_has()
{
	[[ "$stderr" == *"$1"* ]] || { show; return 1; }
}

# usage_error TEXT ARGS...: the command fails with that on stderr, and prints nothing on stdout.
usage_error()
{
	local text=$1

	shift
	run --separate-stderr "$@"
	expect 1
	out ""
	err_has "$text"
}

# counted METRIC: its sum over all labels, on the page at $METRICS.
counted()
{
	curl -sf "http://$METRICS/metrics" |
		awk -v name="$1" 'index($1, name "{") == 1 || $1 == name { n += $2 }
			END { print n + 0 }'
}
