#!/usr/bin/env bats
# If these fail: a test that asserts on a topic's records passes wrongly, fails wrongly or hangs.
# bats file_tags=slow

load common

setup_file()
{
	suite_start
}

setup()
{
	improvement
	fresh_name
}

create() { kav_b topics create "$T" --partitions 1 --config retention.ms=-1 --wait --quiet; }

records() { kav_b wait --topic "$T" --records "$@"; }

@test "wait --records: counts matching records, and commits nothing" {
	create
	seq 10 | kav_b producer "$T"
	run -0 records 3 --jq '. > 7' --command-property "group.id=$T"
	out ""
	run -5 kav_b groups describe "$T"
	run -1 --separate-stderr records 4 --jq '. > 7' --once --json --topic "$T"
	err "kavka wait: found 3 of 4 committed records among 10 read"
	out_has '{"condition":"records","group":null,"met":false'
	run -6 records 11 --timeout 2s
}

@test "wait --records: waits for the topic, new records and new partitions" {
	records 2 --in-sync 3>&- &
	create
	kav_b producer "$T" <<<1
	run -6 records 2 --timeout 2s
	kav_b topics alter "$T" --partitions 2 --wait
	kav_b producer "$T" -p 1 <<<2
	wait $!
}

@test "wait --records: --since compares each timestamp" {
	create
	jq -c '{value: "v", timestamp: .}' <<<"10 30 11 20" | kav_b producer "$T" --input json
	records 2 --since 0000000000020
	run -1 records 3 --since 0000000000020 --once
}

@test "wait --records: the timeout holds while records keep the filter busy" {
	create
	seq 100000 | kav_b producer "$T"
	run -6 records 1 --jq 'last(range(1e6)) < 0' --timeout 2s
}

@test "wait --records: a record that cannot be decoded is an error, or skipped" {
	create
	kav_b producer "$T" <<<short
	kav_b producer "$T" --value-format long <<<7
	run -1 records 1 --value-format long --jq '. == 7'
	out_has "$T-0@0"
	records 1 --value-format long --jq '. == 7' --skip-message-on-error
}

@test "wait --records: needs a topic, and a filter needs it" {
	run -2 kav_b wait --records 1
	run -2 kav_b wait --topic "$T" --grep x
	run -5 records 1 --once
}

@test "wait --records: a null result matches only a null value" {
	local paid

	create
	printf '%s\n' '{"id":1}' '{"paid":false}' '{"paid":null}' | kav_b producer "$T"
	# The second form is evaluated by libjq.
	for paid in .paid '[.paid][0]'; do
		run -1 records 1 --once --jq "$paid"
	done
	records 1 --once --jq '.paid, .id'
	printf '{"key":"k","value":%s}\n' null '"null"' | kav_b producer "$T" --input json
	for paid in . '. // .paid' nulls; do
		run -0 records 2 --once --jq "$paid"
		out ""
	done
}

@test "wait --records: a tombstone has no field, and passes only a condition that tests for null" {
	create
	printf '{"key":"k","value":%s}\n' null null | kav_b producer "$T" --input json
	run -1 records 1 --once --jq .a.b
	out "kavka wait: found 0 of 1 committed record among 2 read"
	run -1 records 1 --once --jq '.stock < 5'
	run -0 records 2 --once --jq '.stock < 5 or . == null'
	out ""
}
