#!/usr/bin/env bats
# kavka copy --to-origin and --rate: replaying dead letters.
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
	kav_b topics create "$T" --partitions 3 --wait
	kav_b topics create "$T.DLT" --partitions 1 --wait
}

hex()
{
	printf %b "$1" | od -An -v -tx1 | tr -d ' \n'
}

# letter VALUE NAME=VALUE...: appends a record with these headers, which may have \x escapes.
letter()
{
	local header headers=

	for header in "${@:2}"; do
		headers+=,$(hex "${header%%=*}"):$(hex "${header#*=}")
	done
	printf '%s\t%s\t%s\n' "$(hex key)" "$(hex "$1")" "${headers#,}" | kav_b producer "$T.DLT" --input hex
}

# spring VALUE TOPIC [NAME=VALUE...]: as DeadLetterPublishingRecoverer writes it for partition 2.
spring()
{
	letter "$1" "${@:3}" kafka_dlt-exception-message=boom "kafka_dlt-original-topic=$2" \
		'kafka_dlt-original-partition=\x00\x00\x00\x02'
}

# replayed TOPIC COUNT: its committed records as "PARTITION VALUE HEADERS", once there are COUNT.
replayed()
{
	wait_for 60 holds "$1" "$2"
	got "$1" -X isolation.level=read_committed -f '%p %s %h\n' | sort
}

holds()
{
	[ "$(got "$1" -X isolation.level=read_committed | wc -l)" -ge "$2" ]
}

@test "copy --to-origin: each format returns to its partition, once, without its headers" {
	kav_b topics create "$T-b" --partitions 1 --wait
	spring a "$T" trace=1
	letter b "kafka_original-topic=$T" 'kafka_original-partition=\x00\x00\x00\x01' \
		kafka_exception-message=boom retry_topic-attempts=1 retry_topic-attempts=2
	letter c "__connect.errors.topic=$T" __connect.errors.partition=0 __connect.errors.stage=x
	letter d "__streams.errors.topic=$T" __streams.errors.partition=1
	letter e "x-original-topic=$T" 'x-original-partition=\x00\x00\x00\x02' x-exception-message=x
	# It has died twice, the second time in a topic that lacks the partition.
	spring f "$T-b" kafka_dlt-original-topic=earlier

	run -0 --separate-stderr kav_b copy "$T.DLT" --to-origin --dry-run
	err "$T.DLT: 5 records to $T
$T.DLT: 1 record to $T-b
Would copy 6 records"
	run -0 --separate-stderr kav_b copy "$T.DLT" --to-origin --json
	[ "$(jq -r '"\(.to) \(.records) \(.outcome)"' <<<"$output")" = "$T 5 ok
$T-b 1 ok" ]
	[ "$(replayed "$T" 5)" = "$(printf '%s\n' '0 c ' '1 b ' '1 d ' '2 a trace=1' '2 e ')" ]
	[ "$(replayed "$T-b" 1)" = "0 f kafka_dlt-original-topic=earlier" ]

	spring g "$T"
	spring h "$T"
	run -0 --separate-stderr kav_b copy "$T.DLT" --to-origin --grep h --offset stored
	err_has "later runs skip the records that the filters exclude"
	err_has "Copied 1 record"
	run -2 kav_b copy "$T.DLT" --to-origin --follow
}

@test "copy --to-origin: a record without a route holds its partition until it has one" {
	spring a "$T"
	spring b "$T-later"
	letter c trace=1
	spring d "$T.DLT"
	spring e "$T"

	run -7 --separate-stderr kav_b copy "$T.DLT" --to-origin
	err_has "$T.DLT-0 stops at offset 1: its origin $T-later does not exist"
	err_has "Copied 1 record"
	kav_b topics create "$T-later" --partitions 1 --wait
	run -7 --separate-stderr kav_b copy "$T.DLT" --to-origin
	err_has "stops at offset 2: no header names its origin"
	[ "$(replayed "$T-later" 1)" = "0 b " ]

	run -0 --separate-stderr kav_b copy "$T.DLT" "$T-rest" --to-origin --dry-run
	err_has "would create topic $T-rest"
	run -0 --separate-stderr kav_b copy "$T.DLT" "$T-rest" --to-origin
	err_has "2 records to $T-rest (no origin)"
	[[ $(replayed "$T-rest" 2) == "0 c trace=1"$'\n'"0 d "*"original-topic=$T.DLT"* ]]
	[ "$(replayed "$T" 2)" = "$(printf '%s\n' '2 a ' '2 e ')" ]
}

# share OFFSET [VALUE]: a share group's letter, which by default has neither key nor value.
share()
{
	jq -nc --arg topic "$T" --arg offset "$1" --arg value "${2-}" '{
		value: (if $value == "" then null else $value end),
		headers: {"__dlq.errors.topic": $topic, "__dlq.errors.partition": "1",
			  "__dlq.errors.offset": $offset}}' | kav_b producer "$T.DLT" --input json
}

@test "copy --to-origin: a share group's letter is completed from its original" {
	printf '%s\n' good bad | put "$T" -p 1 -H trace=1
	share 1
	share 98 copied
	share 99

	run -7 --separate-stderr kav_b copy "$T.DLT" --to-origin
	err_has "stops at offset 2: it has no key or value, and its original at offset 99"
	[ "$(replayed "$T" 4)" = "$(printf '1 %s\n' 'bad trace=1' 'bad trace=1' 'copied ' \
		'good trace=1')" ]
}

@test "copy --to-origin: an application's headers are kept, whatever their prefix" {
	letter a x-original-url=/pay x-exception-id=7 "x-original-topic=$T" x-original-offset=1 \
		'x-original-partition=\x00\x00\x00\x02' x-original-timestamp-type=CreateTime
	kav_b copy "$T.DLT" --to-origin
	[ "$(replayed "$T" 1)" = "2 a x-original-url=/pay,x-exception-id=7" ]
}

# refer TOPIC...: for each, a share group's letter about its first record.
refer()
{
	jq -nc '$ARGS.positional[] | {value: null, headers: {"__dlq.errors.topic": .,
		"__dlq.errors.partition": "0", "__dlq.errors.offset": "0"}}' --args "$@" |
		kav_b producer "$T.DLT" --input json
}

@test "copy --to-origin: an internal topic is neither read nor written" {
	local topic topics=(_assignments "$T._schemas" "$T.__kavka_transfer")

	kav_b topics create "${topics[@]}" --partitions 1 --if-not-exists --wait
	for topic in "${topics[@]}"; do
		echo secret | put "$topic"
	done
	refer "${topics[@]}" __consumer_offsets
	run -7 --separate-stderr kav_b copy "$T.DLT" --to-origin
	err_has "its origin _assignments is internal"
	run -0 --separate-stderr kav_b copy "$T.DLT" "$T-rest" --to-origin
	err_has "4 records to $T-rest (no origin)"
	[ "$(replayed "$T-rest" 4 | grep -c '^0  __dlq')" -eq 4 ]
}

@test "copy --origins: other origins are neither read nor written" {
	kav_b topics create "$T-b" --partitions 1 --wait
	echo secret | put "$T-b"
	spring a "$T"
	refer "$T-b"
	run -7 --separate-stderr kav_b copy "$T.DLT" --to-origin --origins "$T,$T-."
	err_has "stops at offset 1: its origin $T-b does not match --origins"
	kav_b copy "$T.DLT" "$T-rest" --to-origin --origins "$T"
	[[ $(replayed "$T-rest" 1) == "0  __dlq"* ]]
	run -2 kav_b copy "$T.DLT" --to-origin --origins '('
}

@test "copy --rate: records are not sent faster" {
	seq 11 | put "$T.DLT"
	jq -nc --arg topic "$T" 'range(11) | {value: "v", headers: {"__connect.errors.topic": $topic}}' |
		kav_b producer "$T.DLT" --input json
	kav_b copy "$T.DLT" --to-origin --rate 20 --has-header __connect.errors.topic
	wait_for 60 holds "$T" 11
	# Ten gaps of 50 ms, less the allowed burst. A slow machine only widens them.
	got "$T" -f '%T\n' | jq -se 'max - min >= 250'
}
