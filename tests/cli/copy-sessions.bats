#!/usr/bin/env bats
# If these fail: a copy aborts an application's transaction, or a broker's limits stop it.
# bats file_tags=slow
# shellcheck disable=SC2154 # common.bash sets them

load common

setup_file()
{
	use_tools
}

setup()
{
	improvement
	fresh_name
	producers=()
}

teardown()
{
	((${#producers[@]} == 0)) || { kill -KILL "${producers[@]}" && wait "${producers[@]}"; } 2>/dev/null || true
	"$support_dir/broker" stop broker
}

# start MIN-SESSION-MS: a broker, and a topic with two records.
start()
{
	BROKER=$("$support_dir/broker" start broker "group.min.session.timeout.ms=$1")
	kav_b topics create "$T" --wait --quiet
	seq 2 | kav_b producer "$T"
}

is_open() { kav_b transactions list | grep -q "^$1[[:space:]].*Ongoing"; }

# open_transaction ID
open_transaction()
{
	mkfifo "$1"
	"$KAVKA_BIN" producer "$T-other" -b "$BROKER" --transactional-id "$1" 0<>"$1" 2>/dev/null 3>&- 4>&- &
	producers+=($!)
	echo open >"$1"
	wait_for 30 is_open "$1"
}

@test "copy: it aborts the transaction of a lost run, but not an application's with a similar id" {
	local application=orders-0-17 lost=orders-4711-1799509565020

	copy_aborts()
	{
		kav_b copy "$T" "$T-to" --group orders --command-config short && ! is_open "$lost"
	}

	start 500
	printf '%s\n' session.timeout.ms=1000 heartbeat.interval.ms=200 >short
	kav_b topics create "$T-other" --wait --quiet
	open_transaction "$application"
	open_transaction "$lost"
	wait_for 60 copy_aborts
	is_open "$application"
}

@test "copy: its short session yields to the broker's minimum, and the user's does not" {
	start 30000
	run -0 kav_b copy "$T" "$T-to" --offset 1
	out_has "Copied 1 record"
	echo session.timeout.ms=10000 >short
	run -1 kav_b copy "$T" "$T-to" --command-config short
	out_has "The session timeout is outside"
}
