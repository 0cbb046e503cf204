#!/usr/bin/env bats
# kafka-get-offsets: where partitions begin, end, or are at a time. Every message is in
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
}

offsets()
{
	timeout 60 kafka-get-offsets --bootstrap-server "$BROKER" "$@"
}

# A topic of 3 partitions: 5 records, 2 records, none.
three_partitions()
{
	topics --create --topic "$T" --partitions 3
	seq 5 | put "$T" -p 0
	seq 2 | put "$T" -p 1
}

@test "offsets: the ends of all partitions, sorted; filters" {
	three_partitions
	run --separate-stderr offsets --topic "$T"
	expect 0
	out "$T:0:5"$'\n'"$T:1:2"$'\n'"$T:2:0"
	run --separate-stderr offsets --topic "$T" --partitions ''
	out "$T:0:5"$'\n'"$T:1:2"$'\n'"$T:2:0"
	run --separate-stderr offsets --topic "$T" --partitions 1,2
	out "$T:1:2"$'\n'"$T:2:0"
	run --separate-stderr offsets --topic-partitions "$T:1-,nosuch"
	out "$T:1:2"$'\n'"$T:2:0"
}

@test "offsets: the forms of --time" {
	three_partitions
	for time in -2 earliest earliest-local; do
		run --separate-stderr offsets --topic-partitions "$T:0" --time "$time"
		out "$T:0:0"
	done
	run --separate-stderr offsets --topic "$T" --time 99999999999999
	expect 0
	out ""
	run --separate-stderr offsets --topic-partitions "$T:0" --time max-timestamp
	[[ "$output" == "$T:0:"[0-4] ]] || { show; false; }
}

@test "offsets: nothing that fits, and what cannot be understood, exit 1" {
	run --separate-stderr offsets --topic "nosuch-$T"
	expect 1
	err "Error occurred: Could not match any topic-partitions with the specified filters"
	run --separate-stderr offsets --topic "$T" --time x
	expect 1
	err_has "Error occurred: Malformed time argument x."
}

@test "offsets: JSON, a table, counts, and a date as a time" {
	improvement
	three_partitions
	run --separate-stderr "$KAVKA_BIN" offsets --bootstrap-server "$BROKER" --topic "$T" --partitions 0 --json
	expect 0
	out "{\"topic\":\"$T\",\"partition\":0,\"offset\":5,\"timestamp\":null}"
	run --separate-stderr "$KAVKA_BIN" offsets --bootstrap-server "$BROKER" --topic "$T" --count
	expect 0
	out "$T:0:0:5:5"$'\n'"$T:1:0:2:2"$'\n'"$T:2:0:0:0"
	run --separate-stderr "$KAVKA_BIN" offsets --bootstrap-server "$BROKER" --topic "$T" --count --output table
	[[ "${lines[0]}" =~ ^TOPIC\ +PARTITION\ +FIRST\ +END\ +COUNT$ ]] || { show; false; }
	run --separate-stderr "$KAVKA_BIN" offsets --bootstrap-server "$BROKER" --topic "$T" --partitions 0 --time 2020-01-01T00:00:00
	expect 0
	out "$T:0:0"
	run --separate-stderr "$KAVKA_BIN" offsets --bootstrap-server "$BROKER" --topic "$T" --partitions 0 --time 1969-12-31T23:59:59.999Z
	expect 0
	out "$T:0:0"
}

own() { timeout 60 "$KAVKA_BIN" offsets -b "$BROKER" "$@"; }

@test "offsets --key: the partition that the producer chooses, by its format and partitioner" {
	improvement
	local options count=0

	topics --create --topic "$T" --partitions 12
	for options in 42 "42 --key-format long" "42 --partitioner librdkafka" \
		"42 --partitioner sarama" "00ff --key-format hex"; do
		read -ra options <<<"$options"
		run --separate-stderr own "$T" --key "${options[@]}"
		expect 0
		[[ $output == "$T":*:* && ${#lines[@]} = 1 ]]
		"$KAVKA_BIN" producer -b "$BROKER" "$T" --value v --key "${options[@]}"
		[ "$(own "$T" --key "${options[@]}")" = "${output%:*}:$((${output##*:} + 1))" ]
		count=$((count + 1))
	done
	[ "$(own "$T" --json | jq -s 'map(.offset) | add')" = "$count" ]
	[ "$(own "$T" --key '' --count --json | jq -s length)" = 1 ]
}

@test "offsets --key: in a compacted topic, the partition that has the key" {
	improvement
	local key partition

	topics --create --topic "$T" --partitions 12 --config cleanup.policy=compact
	topics --create --topic "$T-plain" --partitions 12
	seq -f 'key-%g:v' 200 | put "$T" -K :
	seq -f 'key-%g:v' 200 | put "$T-plain" -K :
	for key in key-{1,2,3}; do
		partition=$(kav_b consumer "$T" --exit --key "$key" --format '%p')
		[[ $(own "$T" --key "$key") == "$T:$partition":* ]]
		[[ $(own "$T" --key "$key" --partitioner java) != "$T:$partition":* ]]
		[ "$(own "$T-plain" --key "$key")" = "$(own "$T-plain" --key "$key" --partitioner java)" ]
	done
}

@test "offsets --key: what selects no single partition is refused" {
	improvement
	topics --create --topic "$T" --partitions 2
	run -2 own "$T" --key '' --partitioner librdkafka
	run -2 own "$T" --key 1 --partitioner sticky
	run -2 own "$T" --key 1 --key-format auto
	run -2 own "$T" --key 1 --partitions 0
	run -2 own "$T" --key-format long
	run -2 own "$T" --key-message Key
	run -1 own "$T" --key x --key-format long
	run -5 own "$T-missing" --key 1
}
