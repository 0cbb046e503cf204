#!/usr/bin/env bats
# A broker that accepts connections and never responds must not keep the producer from ending after
# SIGTERM, nor from reporting what became of its input.

# shellcheck disable=SC2154  # support_dir is of env.sh
load common

setup_file()
{
	use_tools
}

setup()
{
	improvement
	fresh_name
	pids=()
	server=$("$support_dir/broker" start "$BATS_TEST_TMPDIR/broker")
}

teardown()
{
	[ "${#pids[@]}" -eq 0 ] || kill -KILL "${pids[@]}" 2>/dev/null || true
	"$support_dir/broker" kill "$BATS_TEST_TMPDIR/broker"
}

# start NAME ARGS...: a producer that reads the FIFO NAME.
start()
{
	mkfifo "$1"
	"$KAVKA_BIN" producer -b "$server" --input json --output json "${@:2}" \
		<"$1" >"$1.out" 2>"$1.err" 3>&- 5>&- 6>&- 7>&- &
	pids+=($!)
}

# record TOPIC
record()
{
	printf '{"topic":"%s","value":"v"}\n' "$1"
}

# is_drained FD: the producer has read all that was written to the FIFO.
is_drained()
{
	! read -r -t 0 -u "$1"
}

# is_stopped PID: all of its threads. Until one of them has taken the signal, the others run on.
is_stopped()
{
	[ "$(awk '$1 == "State:" { print $2 }' /proc/"$1"/task/*/status | sort -u)" = T ]
}

@test "producer: SIGTERM ends it gracefully while the broker is frozen" {
	"$KAVKA_BIN" topics -b "$server" create "$T" -p 1
	start plain
	start txn --transactional-id "$T"
	start unknown
	exec 5<>plain 6<>txn 7<>unknown
	for fd in 5 6 7; do
		record "$T" >&"$fd"
	done
	for name in plain txn unknown; do
		wait_for 60 grep -q offset "$name.out"
	done
	broker=$(cat "$BATS_TEST_TMPDIR/broker/pid")
	kill -STOP "$broker"
	wait_for 60 is_stopped "$broker"
	record "$T" >&5
	record "$T" >&6
	record "$T-new" >&7
	for fd in 5 6 7; do
		wait_for 60 is_drained "$fd"
	done
	kill -TERM "${pids[@]}"
	for pid in "${pids[@]}"; do
		status=0
		wait "$pid" || status=$?
		[ "$status" -eq 143 ]
	done
	pids=()
	cat ./*.err
	grep -q "line 2 may or may not have been delivered" plain.err
	grep -q "nothing was written" txn.err
	grep -q "nothing from line 2 on was sent" unknown.err
	run ! grep -q "shutdown after SIGTERM timed out" ./*.err
}
