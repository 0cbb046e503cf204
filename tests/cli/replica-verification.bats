#!/usr/bin/env bats
# kafka-replica-verification on identical replicas. replication.bats has replicas that differ.

load common

setup_file()
{
	suite_start
}

setup()
{
	fresh_name
}

verification()
{
	timeout 60 kafka-replica-verification --broker-list "$BROKER" "$@"
}

has_reported()
{
	grep -q "max lag" report
}

@test "replica-verification: it tells how far behind the comparison is, until it is stopped" {
	local pid lines

	seq 1 1000 | put "$T" -p 0
	# Not by way of a function: the signal is for the command.
	timeout 60 kafka-replica-verification --broker-list "$BROKER" --time -2 --topics-include "$T" \
		--max-wait-ms 100 --report-interval-ms 200 >report 2>/dev/null 3>&- &
	pid=$!
	wait_for 50 has_reported
	kill "$pid"
	wait "$pid" || true
	mapfile -t lines <report
	[[ "${lines[0]}" =~ ^[0-9-]{10}\ [0-9:]{8},[0-9]{3}:\ verification\ process\ is\ started$ ]]
	[[ "${lines[1]}" == *": max lag is 0 for partition $T-0 at offset 1000 among 1 partitions" ]]
}

@test "replica-verification: a topic or a server that is none, exit 1" {
	run --separate-stderr verification --topics-include "$T-nosuch"
	expect 1
	out ""
	err_has "No topics found."
	run --separate-stderr kafka-replica-verification --broker-list ""
	expect 1
	err_has "Error while validating the bootstrap address"
	run --separate-stderr kafka-replica-verification --broker-list nowhere
	expect 1
	err_has "Please provide valid host:port like host1:9091,host2:9092"
}

@test "replica-verification: --once compares what there is, and ends" {
	improvement
	seq 1 1000 | put "$T" -p 0
	run --separate-stderr "$KAVKA_BIN" replica-verification -b "$BROKER" --once \
		--topics-include "$T"
	expect 0
	out "1 partitions are compared: all replicas are alike"
}

@test "replica-verification: --once names the compacted topics that it skips" {
	improvement
	topics --create --topic "$T"
	topics --create --topic "$T-table" --config cleanup.policy=compact
	run -0 --separate-stderr kav_b replica-verification --once --topics-include "$T.*"
	out "1 partitions are compared: all replicas are alike"
	err_has "compacted topics are not compared: $T-table"
	run -0 --separate-stderr kav_b replica-verification --once --topics-include "$T.*" --quiet
	err_has "compacted topics are not compared: $T-table"
	run -5 --separate-stderr kav_b replica-verification --once --topics-include "$T-table"
	err_has "nothing to compare: --once skips compacted topics: $T-table"
	run -0 --separate-stderr kav_b replica-verification --once --topics-include "$T"
	err ""
}
