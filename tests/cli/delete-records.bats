#!/usr/bin/env bats
# kafka-delete-records: the beginning of partitions is cut off. Every message is in
# golden/offsets.txt.

load common

setup_file()
{
	suite_start
}

teardown_file()
{
	suite_stop
}

setup()
{
	fresh_name
	seq 1 10 | put "$T" -p 0
}

delete_records()
{
	timeout 60 kafka-delete-records --bootstrap-server "$BROKER" "$@"
}

# before OFFSET: makes the file of it.
before()
{
	printf '{"partitions":[{"topic":"%s","partition":0,"offset":%s}],"version":1}' "$T" "$1" >before.json
}

@test "delete-records: consumers begin at the offset" {
	before 7
	run --separate-stderr delete_records --offset-json-file before.json
	expect 0
	out $'Executing records delete operation\nRecords delete operation completed:\n'"partition: $T-0"$'\tlow_watermark: 7'
	run -0 got "$T"
	out $'8\n9\n10'
}

@test "delete-records: -1 empties; behind the end is an error of the partition, exit 0" {
	before 99
	run --separate-stderr delete_records --offset-json-file before.json
	expect 0
	out_has "partition: $T-0"$'\terror: org.apache.kafka.common.errors.OffsetOutOfRangeException: '
	before -1
	run --separate-stderr delete_records --offset-json-file before.json
	expect 0
	out_has "partition: $T-0"$'\tlow_watermark: 10'
	run -0 got "$T"
	out ""
}

@test "delete-records: a bad file is named, exit 1" {
	echo x >bad.json
	run --separate-stderr delete_records --offset-json-file bad.json
	expect 1
	err_has "The input string is not a valid JSON"
	usage_error 'Missing required argument "[offset-json-file]"' delete_records
}

@test "delete-records: without a file, dry runs, and a true exit code" {
	improvement
	own=("$KAVKA_BIN" delete-records --bootstrap-server "$BROKER")
	run --separate-stderr "${own[@]}" --topic "$T" --before 4 --dry-run
	expect 0
	out "partition: $T-0"$'\tlow_watermark: 4'
	run -2 "${own[@]}" --topic "$T" --before ''
	run -1 "${own[@]}" --topic "$T" --before -7 --dry-run
	run -0 got "$T"
	[ "${#lines[@]}" -eq 10 ]
	run --separate-stderr "${own[@]}" --topic "$T:0" --before 4 --json
	expect 0
	out "{\"topic\":\"$T\",\"partition\":0,\"lowWatermark\":4,\"error\":null}"
	run --separate-stderr "${own[@]}" --topic "$T" --before 99
	expect 1
	out_has $'\terror: '
	run --separate-stderr "${own[@]}" --topic "$T" --before latest --quiet
	out "partition: $T-0"$'\tlow_watermark: 10'
	run --separate-stderr "${own[@]}" --topic "nosuch-$T" --before 1
	expect 5
}

@test "delete-records: each partition has its own outcome, and the timeout is that of all" {
	improvement
	"$KAVKA_BIN" topics create -b "$BROKER" "$T-b" -p 2 --wait
	seq 1 5 | put "$T-b" -p 1
	jq -n --arg t "$T" '{partitions: [[$t, 0, 3], [$t, 1, 0], [$t + "-a", 0, 0], [$t + "-b", 0, 9],
		[$t + "-b", 1, -1]] | map({topic: .[0], partition: .[1], offset: .[2]})}' >some.json
	run -7 "$KAVKA_BIN" delete-records -b "$BROKER" --offset-json-file some.json --json
	[ "$(jq -sc 'map(.lowWatermark)' <<<"$output")" = '[3,null,null,null,5]' ]
	out_has "topic $T has no partition 1"
	out_has "topic $T-a does not exist"
	# One timeout after the other would take 1,000 seconds.
	jq -n '{partitions: [range(10000) | {topic: "t", partition: ., offset: 1}]}' >many.json
	run timeout 60 "$KAVKA_BIN" delete-records -b 127.0.0.1:1 --offset-json-file many.json \
		--timeout 100ms --json
	[[ $status == [36] ]]
	[ "${#lines[@]}" -eq 10000 ]
}

@test "delete-records: a dry run predicts the refusal of a compacted topic" {
	improvement
	"$KAVKA_BIN" topics create -b "$BROKER" "$T-c" --config cleanup.policy=compact --wait
	local own=("$KAVKA_BIN" delete-records -b "$BROKER" -t "$T" -t "$T-c" --before end --json)

	run -7 --separate-stderr "${own[@]}" --dry-run
	local planned=$output

	run -7 --separate-stderr "${own[@]}"
	out "$planned"
	out_has '"lowWatermark":10'
}

@test "delete-records: --before -1 is refused, and names end" {
	improvement
	run -2 "$KAVKA_BIN" delete-records -b "$BROKER" -t "$T" --before -1
	out_has "write --before end to delete all records"
	[ "$("$KAVKA_BIN" topics count -b "$BROKER" "$T")" = 10 ]
}
