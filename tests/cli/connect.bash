# shellcheck shell=bash disable=SC2034,SC2154  # bats and common.bash set and read these variables
# What the tests of Kafka Connect share. Load it after `common`.
#
#	teardown() { workers_stop; }
#
#	worker_start w1 standalone key=value source.properties    # sets $CONNECT to its URL
#	connector_put lines connector.class=FileStreamSource file=in.txt topic=lines
#	await_state lines RUNNING RUNNING                         # the connector, then its tasks

CONNECT_WAIT_S=${CONNECT_WAIT_S:-90}

# worker_dir NAME: its working directory, with worker.properties, log and pid. A worker that
# setup_file starts is shared by the tests of the file.
worker_dir()
{
	if [ -d "$BATS_FILE_TMPDIR/workers/$1" ]; then
		echo "$BATS_FILE_TMPDIR/workers/$1"
	else
		echo "${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}/workers/$1"
	fi
}

# worker_start NAME standalone|distributed [key=value | CONNECTOR-FILE]...: against $BROKER, with
# the defaults of tests/support/connect-worker.
worker_start()
{
	CONNECT=$("$support_dir/connect-worker" start "$(worker_dir "$1")" "$2" "$BROKER" "${@:3}")
	export CONNECT
}

worker_restart()
{
	CONNECT=$("$support_dir/connect-worker" restart "$(worker_dir "$1")")
}

worker_stop()
{
	"$support_dir/connect-worker" stop "$(worker_dir "$1")"
}

worker_kill()
{
	"$support_dir/connect-worker" kill "$(worker_dir "$1")"
}

worker_url()
{
	cat "$(worker_dir "$1")/url"
}

# For teardown and teardown_file. bats shows the logs only if the test has failed.
workers_stop()
{
	local dir rc=0

	for dir in "${BATS_TEST_TMPDIR:-$BATS_FILE_TMPDIR}"/workers/*/; do
		[ -d "$dir" ] || continue
		"$support_dir/connect-worker" stop "$dir" || rc=1
		tail -n 40 "$dir/log"
	done
	return "$rc"
}

# rest METHOD PATH [BODY [curl's options]]: prints the response body of $CONNECT; fails unless 2xx.
rest()
{
	curl -sS --fail-with-body -m "$CONNECT_WAIT_S" -X "$1" "$CONNECT$2" \
		${3:+-H 'Content-Type: application/json' --data-binary "$3"} "${@:4}"
}

# request METHOD PATH [BODY [curl's options]]: sets $code and $output, whatever the response.
request()
{
	output=$(rest "$1" "$2" "${3:-}" -w '\n%{http_code}' "${@:4}" 2>/dev/null) || true
	code=${output##*$'\n'}
	output=${output%$'\n'*}
	echo "$1 $2: $code $output"
}

# config_json key=value...: a connector config.
config_json()
{
	jq -cn '$ARGS.positional | map(capture("(?<key>[^=]*)=(?<value>.*)"; "p")) | from_entries' \
		--args "$@"
}

is_not_conflict()
{
	request "$@"
	[ "$code" != 409 ]
}

# rest_settled METHOD PATH [BODY]: as `rest`, but waits for the end of a rebalance.
rest_settled()
{
	local code output

	wait_for "$CONNECT_WAIT_S" is_not_conflict "$@" || true
	printf '%s\n' "$output"
	[[ $code == 2* ]]
}

# connector_put NAME key=value...: creates or replaces a connector.
connector_put()
{
	rest_settled PUT "/connectors/$1/config" "$(config_json "${@:2}")"
}

# rest_holds PATH FILTER: the jq FILTER is true of the response.
rest_holds()
{
	rest GET "$1" | jq -ne "input | $2"
}

# await_rest PATH FILTER: waits until it is.
await_rest()
{
	wait_for "$CONNECT_WAIT_S" rest_holds "$@" || { rest GET "$1"; return 1; }
}

# await_state NAME CONNECTOR-STATE [TASK-STATE...]
await_state()
{
	await_rest "/connectors/$1/status" \
		"[.connector.state, .tasks[].state] | join(\" \") == \"${*:2}\""
}

has_metric()
{
	rest GET /metrics | grep -xF "$1"
}

# await_metric SAMPLE: waits until /metrics has this line.
await_metric()
{
	wait_for "$CONNECT_WAIT_S" has_metric "$1" || { rest GET /metrics; return 1; }
}

has_lines()
{
	[ "$(wc -l <"$1")" -ge "$2" ]
}

# await_lines FILE COUNT: waits until the file has at least that many lines.
await_lines()
{
	wait_for "$CONNECT_WAIT_S" has_lines "$@" || { head -n 20 "$1"; return 1; }
}
