#!/usr/bin/env bats
# kavka producer: input that is no record neither ends the run early nor keeps it from ending.

# shellcheck disable=SC2154  # support_dir is set by env.sh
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

teardown()
{
	[ ! -d "$BATS_TEST_TMPDIR/broker" ] || "$support_dir/broker" stop "$BATS_TEST_TMPDIR/broker"
}

produce() { timeout 60 "$KAVKA_BIN" producer -b "$BROKER" "$T" "$@"; }

@test "producer: blank lines are passed over in JSON and with a format" {
	printf '\xef\xbb\xbf{"value":"a"}\r\n\r\n \n{"value":"b"}\n\n' |
		"$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --input json
	printf '\n99\n\n' | "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --value-format short
	[ "$(got "$T" -e -f '%S ')" = "1 1 2 " ]
}

@test "producer: a line or file far above the size limit is refused unread, and the rest is sent" {
	truncate -s 900M huge
	echo -n a >small
	run --separate-stderr "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" -f huge -f /dev/zero -f small
	expect 7
	err_has "huge: more than 1048576 bytes"
	err_has "/dev/zero: more than 1048576 bytes"
	{ echo b; head -c 9000000 /dev/zero; printf '\nc\n'; } >lines
	run --separate-stderr "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" <lines
	expect 7
	err_has "line 2: more than 2097152 bytes"
	[ "$(got "$T" -e | paste -sd' ')" = "a b c" ]
}

@test "producer: with acks=0, a record that the broker drops is reported" {
	"$KAVKA_BIN" topics create -b "$BROKER" "$T" --config max.message.bytes=200 --wait
	printf '%0300d\n' 1 >large
	run -1 --separate-stderr "$KAVKA_BIN" producer -b "$BROKER" "$T" --request-required-acks 0 <large
	err_has "line 1 may or may not have been delivered"
	echo small | "$KAVKA_BIN" producer -b "$BROKER" "$T" --request-required-acks 0
	# Nothing has waited for the sync that makes it readable: no -e.
	[ "$(got "$T" -c 1)" = small ]
}

@test "producer: input that was read and not sent is reported after an error" {
	printf 'id,n\n1,a\n2,b,extra\n3,c\n' >rows
	run -1 --separate-stderr "$KAVKA_BIN" producer -b "$BROKER" "$T" --input csv <rows
	err_has "nothing from line 1 on was sent"
	run -7 --separate-stderr "$KAVKA_BIN" producer -b "$BROKER" "$T" -f rows -f nosuch -f rows
	err_has "nothing from nosuch on was sent"
}

@test "producer: a signal reports an incomplete line instead of sending it" {
	local ours status=0

	mkfifo lines
	"$KAVKA_BIN" producer -b "$BROKER" "$T" -v <lines >acked 2>errors 3>&- &
	ours=$!
	exec 5>lines
	printf 'one\ntw' >start
	cat start >&5
	wait_for 60 test -s acked
	kill "$ours"
	wait "$ours" || status=$?
	exec 5>&-
	[ "$status" -eq 143 ]
	[ "$(cat errors)" = "kavka producer: nothing from line 2 on was sent" ]
	[ "$(got "$T" -e)" = one ]
}

@test "producer: a signal reports the lines that remain in the pipe" {
	local ours status=0

	mkfifo lines
	"$KAVKA_BIN" producer -b "$BROKER" "$T" -v <lines >acked 2>errors 3>&- &
	ours=$!
	exec 5>lines
	echo one >&5
	wait_for 60 test -s acked
	kill -STOP "$ours"
	echo two >&5
	kill "$ours"
	kill -CONT "$ours"
	wait "$ours" || status=$?
	exec 5>&-
	[ "$status" -eq 143 ]
	# The line may also be read before the loop sees the signal.
	[ "$(wc -l <acked)" -eq 2 ] || grep -q "nothing from line 2 on was sent" errors
}

@test "producer: SIGTERM ends it while it waits for a FIFO" {
	local ours

	mkfifo fifo
	"$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --file fifo 3>&- &
	ours=$!
	exec 5>fifo
	kill "$ours"
	status=0
	wait "$ours" || status=$?
	exec 5>&-
	[ "$status" -eq 143 ]
}

@test "producer: a timestamp before 1970 is not replaced by the current time" {
	run -2 --separate-stderr "$KAVKA_BIN" producer -b "$BROKER" "$T" --timestamp 1960-01-01 <<<v
	err_has "'1960-01-01' is before 1970"
}

@test "producer: every text format has the same encoding" {
	send() { "$KAVKA_BIN" producer -b "$BROKER" "$T" -p 0 "$@"; }
	wide() { printf '%s\r\n' "$@" | iconv -f UTF-8 -t UTF-16; }

	wide é | send --encoding utf-16
	wide '{"value":"é"}' | send --encoding utf-16 --input json
	wide '["é"]' | send --encoding utf-16 --input json-array
	wide a é | send --encoding utf-16 --input csv
	for format in json json-array csv; do
		run -1 --separate-stderr send --input $format < <(wide '[]')
		err_has UTF-
		err_has --encoding
	done
	run -1 --separate-stderr send --input json-array <<<$'["caf\xe9"]'
	err_has --encoding
	run -7 --separate-stderr send --encoding ascii < <(printf 'last\n\xe9\n')
	err_has "line 2 is not valid ascii"
	run -2 send --encoding nonsense </dev/null
	run -2 send --encoding utf-16 --input file </dev/null
	[ "$(got "$T")" = $'é\né\n"é"\n{"a":"é"}\nlast' ]
}

@test "producer: a byte order mark and blank lines are no data, except under Apache's name" {
	printf '\xef\xbb\xbfa:1\r\n\r\nb:2\r\n\r\n' >lines
	"$KAVKA_BIN" producer -b "$BROKER" "$T" -K : <lines
	printf '\xef\xbb\xbf\r\n' | "$KAVKA_BIN" producer -b "$BROKER" "$T" -K :
	run -1 kafka-console-producer --bootstrap-server "$BROKER" --topic "$T" \
		--reader-property parse.key=true --reader-property key.separator=: <lines
	[ "$(got "$T" -e -f '%k ')" = $'a b \xef\xbb\xbfa ' ]
}

@test "producer: expired timestamps cause one warning, and status 7 if no record is newer" {
	local warning="kavka producer: $T has retention.ms=3600000 and gets records that are older: it may delete them at once"

	"$KAVKA_BIN" topics create -b "$BROKER" "$T" --config retention.ms=3600000 --wait
	run -0 produce --input json < <(printf '{"value":1,"timestamp":"%s"}\n' now -2h -3h)
	out "$warning"
	run -0 produce --input json <<<'{"value":1,"timestamp":"-2h"}'$'\n''{"value":2}'
	out "$warning"
	run -7 produce --input hex --transactional-id "$T" <<<$'-\t00\t\t1500000000000'
	[ "${lines[0]}" = "$warning" ]
	out_has "all records for $T are past its retention"
	run -7 produce --input csv --timestamp 2020-01-01 <<<$'a,b\n1,2'
	run -7 produce --value 1 --timestamp 2020-01-01 --dry-run
	run -0 produce --value 1 --timestamp now
	out ""
}

@test "producer: timestamps that the topic overwrites cause one warning" {
	"$KAVKA_BIN" topics create -b "$BROKER" "$T" --config message.timestamp.type=LogAppendTime --wait
	run -0 produce --generate x --count 2 --timestamp 2020-01-01
	out_has "overwrite the timestamps"
	[ "${#lines[@]}" = 1 ]
	run -0 produce --value 1
	out ""
}

@test "producer: timestamps that are not milliseconds cause one warning" {
	local row

	"$KAVKA_BIN" topics create -b "$BROKER" "$T" --config retention.ms=-1 --wait
	for row in 'json {"value":1,"ts":1787500000}' 'json {"value":1,"ts":"1787500000"}' \
		$'base64 -\t-\t\t1787500000'; do
		run -0 produce --dry-run --input "${row% *}" <<<"${row#* }"$'\n'"${row#* }"
		[ "$(grep -c 'write 1787500000000' <<<"$output")" = 1 ]
	done
	for row in 2026-12-29 2026-12-29T10:30 2026-12-29T10:30:15; do
		run -0 produce --dry-run --input json <<<"{\"value\":1,\"ts\":${row//[-T:]/}}"
		out_has "write $row"
	done
}

@test "producer: a timestamp in seconds fails if retention would delete the record" {
	local line='{"value":"kept","timestamp":1787500000}' config

	run -7 produce --input json <<<"$line"
	out_has "write 1787500000000"
	out_has "past its retention"
	for config in retention.ms=-1 cleanup.policy=compact message.timestamp.type=LogAppendTime; do
		"$KAVKA_BIN" topics create -b "$BROKER" "$T-${config%=*}" --config "$config" --wait
		T=$T-${config%=*} produce --input json --key a <<<"$line"
		[ "$(got "$T-${config%=*}" -e)" = kept ]
	done
	[ "$(got "$T-retention.ms" -e -f %T)" = 1787500000 ]
}

@test "producer: --partitioner sends tombstones where other clients have put the keys" {
	local pair

	"$KAVKA_BIN" topics create -b "$BROKER" "$T" --partitions 7 --wait
	for pair in java:murmur2_random librdkafka:consistent_random sarama:fnv1a_random; do
		seq -f "${pair%:*}%g:v" 10 | put "$T" -K : -X "partitioner=${pair#*:}"
		seq -f "${pair%:*}%g" 10 | produce --tombstone --partitioner "${pair%:*}"
	done
	[ "$(got "$T" -f '%p %k\n' | sort | uniq -d | wc -l)" = 30 ]
	run -2 produce --partitioner crc --value 1
}

@test "producer --input json: invalid UTF-8 is refused, except in kcat's output" {
	local line=$'{"value":"caf\xe9"}'

	run -1 produce --input json <<<"$line"
	out_has --encoding
	produce --input json --encoding windows-1252 <<<"$line"
	printf 'caf\xe9\n' | put "$T-binary"
	kcat -C -b "$BROKER" -t "$T-binary" -e -q -J | sed 's/"topic":"[^"]*",//' | produce --input json
	[ "$(got "$T")" = $'caf\xc3\xa9\ncaf\xe9' ]
}

@test "producer: an application's transactional id is used only if the line names it" {
	echo "transactional.id=$T" >app.properties
	run -2 produce --command-config app.properties --value refused
	out_has "transactional id '$T' is named only by the configuration"
	produce --command-config app.properties --transactional-id "$T-mine" --value a
	run -5 kav_b transactions describe "$T"
	produce --command-config app.properties --command-property "transactional.id=$T" --value b
	echo c | producer --topic "$T" --command-config app.properties
	[ "$(got "$T" | sort | xargs)" = "a b c" ]
}

@test "producer: the default transaction timeout yields to the broker's limit" {
	BROKER=$("$support_dir/broker" start "$BATS_TEST_TMPDIR/broker" transaction.max.timeout.ms=150000)
	run -0 produce --transactional-id "$T" --transaction-records 1 --value a --value b
	[ "$(grep -c transaction.timeout.ms=120000 <<<"$output")" = 1 ]
	[ "$(got "$T" -X isolation.level=read_uncommitted | sort | xargs)" = "a b" ]
	run ! produce --transactional-id "$T" --command-property transaction.timeout.ms=150001 --value c
	out_has "larger than the broker allows"
}
