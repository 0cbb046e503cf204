#!/usr/bin/env bats
# kavka under its own names: true exit codes, one-line errors, JSON, completion, the manual.

load common

setup_file()
{
	suite_start
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER
}

teardown_file()
{
	suite_stop
}

setup()
{
	improvement
	fresh_name
}

kavka()
{
	"$KAVKA_BIN" "$@"
}

# fails STATUS TEXT ARGS...: exactly that on stderr, nothing on stdout.
fails()
{
	local status_wanted=$1 text=$2

	shift 2
	run --separate-stderr kavka "$@"
	expect "$status_wanted"
	out ""
	err "$text"
}

@test "kavka: mistakes are named in one line, exit 2" {
	fails 2 "kavka: unknown command 'tpoics'; did you mean topics?" tpoics
	fails 2 "kavka topics: unknown option --topic-lecture; did you mean --topic lecture? (see kavka help topics)" \
		topics --describe --topic-lecture
	fails 2 "kavka topics: unknown option --lst; did you mean --list? (see kavka help topics)" topics --lst
	fails 2 "kavka topics: --partitions: 'x' is not an integer (see kavka help topics)" \
		topics --create --topic "$T" --partitions x
	fails 2 "kavka storage: unknown subcommand 'fromat'; did you mean format? (see kavka help storage)" storage fromat
}

@test "kavka: exit codes tell unreachable, not found and failed apart" {
	fails 3 "kavka topics: 127.0.0.1:1: connection refused (is a broker running there? see kavka help broker)" \
		topics --list --bootstrap-server 127.0.0.1:1
	fails 5 "kavka topics: topic nosuch does not exist; list them with: kavka topics --list --bootstrap-server $BROKER" topics --describe --topic nosuch
	fails 5 "kavka groups: group 'nosuch' does not exist; list them with: kavka groups --list --bootstrap-server $BROKER" groups --describe --group nosuch
	fails 1 "kavka topics: unknown topic config 'retention.mss'; did you mean retention.ms?" \
		topics --create --topic "$T" --config retention.mss=1
}

@test "kavka topics --delete: a name that is there is not a pattern, and is told" {
	kavka topics --create --topic "$T.b"
	kavka topics --create --topic "${T}xb"
	run --separate-stderr kavka topics --delete --topic "$T.b"
	expect 0
	out "Deleted topic $T.b."
	run -0 kavka topics --list --topic "$T.*"
	out "${T}xb"
}

@test "kavka topics --json: one object a line" {
	kavka topics --create --topic "$T" --partitions 2
	run --separate-stderr kavka topics --describe --topic "$T" --json
	expect 0
	python3 -c 'import json, sys
t = json.loads(sys.argv[1])
assert t["topic"] == sys.argv[2] and [p["partition"] for p in t["partitions"]] == [0, 1], t' "$output" "$T"
}

@test "kavka producer and consumer: bytes survive, JSON tells all of a record" {
	printf 'a\377b\n' | kavka producer --topic "$T"
	run --separate-stderr kavka consumer --topic "$T" --from-beginning --max-messages 1 --formatter json
	expect 0
	out_has '"offset":0,'
	out_has '"key":null,"value":"Yf9i","valueEncoding":"base64"}'
}

@test "kavka producer: lost records are a failure" {
	kavka topics --create --topic "$T" --config max.message.bytes=100
	run --separate-stderr kavka producer --topic "$T" <<<"$(printf 'x%.0s' {1..200})"
	[ "$status" -ne 0 ]
	err_has "line 1 not delivered to $T-0"
}

@test "kavka complete: options, and topics of the cluster" {
	kavka topics --create --topic "$T"
	run -0 kavka complete -- kafka-topics --descr
	out $'--describe\tDescribe topics and their partitions.'
	# The TAB key does not wait for a cluster that is busy: the next one has its names.
	is_offered()
	{
		run -0 kavka complete -- kavka consumer --topic "$T"
		[ "$output" = "$T"$'\t1 partition' ]
	}
	wait_for 20 is_offered || { show; false; }
	run -0 kavka complete -- kavka producer --compression-codec z
	out zstd
	run -0 kavka complete -- kavka topics --bootstrap-server 127.0.0.1:1 --topic x
	out ""
}

@test "kavka help: on stdout, exit 0, for every command of the list" {
	run --separate-stderr kavka topics --help
	expect 0
	err ""
	out_has "--under-replicated-partitions"
	run -0 kavka help
	names=$(sed -n 's/^  \([a-z-]*\)  .*/\1/p' <<<"$output")
	for name in $names; do
		run -0 kavka help "$name"
		out_has "Usage: kavka $name"
	done
}

@test "kavka help: every command once, under what it is for; subcommands have their own help" {
	run -0 kavka
	[ "${lines[0]}" = "kavka: Apache Kafka's tools and broker in one program" ]
	overview=$output
	for name in $(kavka complete -- kavka "" | cut -f 1); do
		[ "$(grep -cE "^  $name  " <<<"$overview")" -eq 1 ] || { echo "$name" >&2; return 1; }
	done
	run -0 kavka help storage format
	out_has "Usage: kavka storage format"
	fails 2 "kavka help: unknown command 'tpoics'; did you mean topics? (see kavka help help)" help tpoics
	run -0 kavka --version
	[[ "$output" =~ ^kavka\ [0-9.]+\ \(speaks\ Kafka\ [0-9.]+\)\ commit\ ([0-9a-f]{8}|unknown)$ ]]
}

@test "--version beside a verb or operands is a usage error" {
	local line words

	for line in "topics delete a --version" "consumer a --version 1" "profile list --version"; do
		read -ra words <<<"$line"
		run -2 kavka "${words[@]}"
		out_has "must stand alone"
	done
	run -2 kavka --version -b x topics list
	run -0 kavka topics --version
	run -0 kavka kafka-topics --list --version
}

# The command with a terminal before it, and nobody who types.
at_terminal()
{
	script -qec "$*" /dev/null </dev/null | tr -d '\r'
}

@test "kavka at a terminal: tables, and what a consumer reads; in a pipe nothing of it" {
	kavka topics create "$T" -p 3
	run -0 at_terminal NO_COLOR=1 "$KAVKA_BIN" topics describe "$T"
	[[ "${lines[0]}" =~ ^TOPIC\ +PARTITION\ +LEADER ]]
	run -0 kavka topics describe "$T"
	[[ "${lines[0]}" == "Topic: $T"* ]]
	run -0 kavka producer "$T" <<<hello
	run -0 at_terminal "$KAVKA_BIN" consumer "$T" --from-beginning --exit
	[ "$output" = "kavka consumer: reading partitions 0-2 of $T"$'\nhello\nProcessed a total of 1 messages' ]
	run -0 at_terminal "$KAVKA_BIN" consumer "$T" --group "$T" --from-beginning --exit
	[ "${lines[0]}" = "kavka consumer: assigned partitions 0-2 of $T" ]
	run -0 kavka consumer "$T" --from-beginning --exit
	[ "$output" = $'hello\nProcessed a total of 1 messages' ]
	# End of file is typed when the prompt is there; the first line is of `script`, and has a > too.
	is_prompting() { tail -n +2 typed | grep '>'; }
	{ wait_for 30 is_prompting && printf '\004'; } |
		script -fqec "$KAVKA_BIN producer $T-new" typed
	grep "^kavka producer: topic $T-new does not exist: the first record creates it" typed
}

@test "kavka alone at a terminal: a broker and the core commands, on one screen" {
	run -0 at_terminal "$KAVKA_BIN"
	[ "$(fold -w 80 <<<"$output" | wc -l)" -lt 24 ]
	[[ $output == *"kavka broker "*"kavka topics "*"kavka producer "*"kavka consumer "* ]]
	run -0 at_terminal NO_COLOR=1 "$KAVKA_BIN" help
	[ "$(wc -L <<<"$output")" -le 80 ]
	[[ $output == *"  replica-verification  "* ]]
}

@test "kavka -h: the options that people use most, one line each" {
	run -0 kavka topics -h
	[[ $output == *"  -r, --replication-factor <count>  The number of replicas"*"  --config "* ]]
	run -0 kavka groups -h
	[[ $output == *"  --to-earliest "*"  --shift-by "*"  --execute "* ]]
	run -0 kavka wait -h
	[[ $output == *"  --timeout "* ]]
	run -0 kavka registry delete -h
	[[ ${lines[0]} == "Delete a subject"* && $output != *--registry-key* ]]
	run -0 kavka transactions list -h
	out_has "Connect with: -b"
}

@test "an en dash in place of an option's hyphens is read as them, but not in a value" {
	run -0 --separate-stderr kavka kafka-topics –bootstrap-server "$BROKER" —create –topic="$T"
	[[ $stderr == "kafka-topics: warning: reading –bootstrap-server as --bootstrap-server "* ]]
	kavka producer "$T" --key –v <<<cold
	run -0 --separate-stderr kavka consumer "$T" -–from-beginning –e -f '%k %s\n'
	out "–v cold"
	[ "$(kavka –help)" = "$(kavka --help)" ]
}

@test "kavka help at a terminal: examples, then the most used options or the subcommands" {
	for name in consumer topics lab "storage format"; do
		run -0 at_terminal "$KAVKA_BIN" help "$name"
		[ "$(wc -l <<<"$output")" -lt 24 ]
		[[ "${lines[-1]}" == "More: kavka help $name"* ]]
	done
	run -0 at_terminal "$KAVKA_BIN" help lab
	[[ $output == *"  lesson  "*"Also: "*students* ]]
	run -0 at_terminal "$KAVKA_BIN" topics --help
	[[ "${lines[0]}" == "  kavka topics create orders -p 3 "* ]]
	PAGER="sed s/^/page:/" run -0 at_terminal "$KAVKA_BIN" help topics --all
	[[ "$output" == *"page:"*"--under-min-isr-partitions"*"--version"* ]]
	# shellcheck disable=SC2016 # the pager's
	PAGER='cat >/dev/null; kill -INT $PPID' run -0 at_terminal \
		env --default-signal=INT "$KAVKA_BIN" help topics --all '&& echo waited'
	[ "$output" = waited ]
	run --separate-stderr kavka lab
	expect 2
	[[ "$stderr" == "kavka lab: a subcommand is required:"*"up "*"reset "* ]]
	[ "$(wc -l <<<"$stderr")" -lt 24 ]
}

@test "kavka offsets, configs, delete-records: the rest of a topic's life" {
	seq 1 5 | kavka producer --topic "$T"
	run -0 kavka offsets --topic "$T"
	out "$T:0:5"
	run -0 --separate-stderr kavka configs --alter --topic "$T" --add-config 'retention.ms=7000000,cleanup.policy=[compact,delete]'
	out "Completed updating config for topic $T."
	# The broker hears of it a moment after the controller has answered.
	is_described()
	{
		run -0 kavka configs --describe --topic "$T"
		[[ "$output" == *"retention.ms=7000000"* ]]
	}
	wait_for 20 is_described || { show; false; }
	out_has "  cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:cleanup.policy=compact,delete, "
	out_has "  retention.ms=7000000 sensitive=false"
	run -0 kavka configs --alter --topic "$T" --delete-config cleanup.policy
	printf '{"partitions":[{"topic":"%s","partition":0,"offset":3}],"version":1}' "$T" >before.json
	run -0 kavka delete-records --offset-json-file before.json
	out_has "partition: $T-0"$'\tlow_watermark: 3'
	run -0 kavka offsets --topic "$T" --time earliest
	out "$T:0:3"
}

@test "kavka configs: a pattern means all topics that it matches; a name means itself" {
	for name in "$T-1" "$T-2" "$T.x"; do
		kavka topics create "$name" --quiet
	done
	run -0 kavka configs alter "$T-.*" --add-config retention.ms=7d
	out "Completed updating config for topic $T-1."$'\n'"Completed updating config for topic $T-2."
	run -0 kavka configs describe "$T-.+" --json
	[ "$(jq -rs 'map(.entityName) | unique | join(" ")' <<<"$output")" = "$T-1 $T-2" ]
	fails 5 "kavka configs: no topic matches '$T+.*z'" configs describe "$T+.*z"
	# This is a name, and no topic has it.
	run kavka configs alter "$T.1" --add-config retention.ms=1ms
	[ "$status" -eq 5 ]
}

@test "Apache's names for which there is no command say so" {
	local name

	for name in connect-nosuch.sh trogdor.sh kafka-nosuch; do
		ln -s "$KAVKA_BIN" "$name"
		run -1 --separate-stderr "./$name" --help
		out ""
		[[ "$stderr" == "$name: kavka has no such command ("*")" ]]
	done
}
