#!/usr/bin/env bats
# kavka topics count: filters, groups and sums. reading-rules.bats has its ranges and transactions,
# and tests/model compares it with jq.

load common

setup_file()
{
	suite_start
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER
}

setup()
{
	improvement
	fresh_name
	"$KAVKA_BIN" topics create "$T" -p 2 --wait --config retention.ms=-1
}

# counts STATUS ARGUMENT...
counts()
{
	run --separate-stderr "$KAVKA_BIN" topics count "${@:2}" </dev/null
	expect "$1"
}

# rows EXPECTED ARGUMENT...: the rows of CSV, separated by blanks.
rows()
{
	counts 0 "$T" --output csv "${@:2}"
	[ "${lines[*]:1}" = "$1" ] || { echo "rows: ${lines[*]}" >&2; return 1; }
}

put()
{
	"$KAVKA_BIN" producer "$T" -p 0 "$@"
}

fill()
{
	put --key a --header source=web --value '{"customer":"ann","amount":0.1,"paid":true}' \
		--value '{"customer":"ann","amount":0.20,"paid":false}'
	put --key b --value '{"customer":"bob","amount":9007199254740993,"paid":false}'
	put --value '{"customer":"eve","amount":"12"}'
	put --key a --tombstone
}

@test "topics count: a filter keeps the bare number, and any --jq is a condition" {
	fill
	counts 0 "$T" --jq '.paid == false'
	out 2
	counts 0 "$T" --jq .paid --json
	out "{\"topic\":\"$T\",\"records\":1,\"partial\":false}"
	counts 0 "$T" --key a --key b --grep amount
	out 3
}

@test "topics count: groups are largest first, and a sum is exact" {
	fill
	counts 0 "$T" --by .customer --sum .amount
	out "CUSTOMER  RECORDS               SUM
bob             1  9007199254740993
ann             2              0.30
null            1                 -
eve             1                 -"
	err_has "--sum: 2 of 5 records had no number"
	counts 0 "$T" --by .customer --sum .amount --top 1 --json
	out '{"customer":"bob","records":1,"sum":9007199254740993,"withoutNumber":0,"partial":false}'
	rows "$T,5,9007199254741005.30" --sum '.amount | tonumber'
	rows "a,3 ,1 b,1" --by key
	rows "web,a,2 ,,1" --by header.source --by key --top 2
	rows "0,5 1,0" --by partition
}

@test "topics count: a condition is a value, and a record counts for each result" {
	put --value '{"n":1.50,"items":[{"sku":"x","n":2},{"sku":"y","n":3}]}' \
		--value '{"n":1.5,"items":[{"sku":"x","n":4}]}' --value '{"n":2,"items":[]}'
	put --key a --tombstone
	rows "1.5,2 ,1 2,1" --by .n
	rows "false,2 ,1 true,1" --by '.n > 1.7'
	rows "x,2 ,1 y,1" --by '.items[].sku'
	rows "$T,4,9" --sum '.items[].n'
	counts 1 "$T" --by '.items[].sku' --sum '.items[].n' --skip-message-on-error
	err_has "cannot be paired"
}

@test "topics count: times are local and in order, also where the clock changes" {
	local time
	for time in 10-25T01:30 10-25T01:40 10-25T00:30 10-24T22:30 10-25T23:30; do
		put --value x --timestamp "2026-$time:00Z"
	done
	export TZ=CET-1CEST,M3.5.0,M10.5.0/3
	rows "2026-10-25T00:00:00+02:00,4 2026-10-26T00:00:00+01:00,1" --by day
	rows "2026-10-25T02:00:00+02:00,1 2026-10-25T02:00:00+01:00,2" --by hour \
		--since 2026-10-25T00:00Z --until 2026-10-25T02:00Z
	TZ=IST-5:30 rows "2026-10-25T07:00:00+05:30,2" --by hour --top 1
}

@test "topics count: several topics have a row each, even an empty one" {
	"$KAVKA_BIN" topics create "$T-b" -p 1 --wait
	put --key k --value x
	rows "$T,1 $T-b,0" "$T-b"
	counts 0 "$T-[b]"
	out_has TOPIC
	"$KAVKA_BIN" producer "$T-b" --key k --value y
	rows "k,2" "$T-b" --by key
	rows "$T,0,1 $T-b,0,1 $T,1,0" "$T-b" --by partition
	counts 5 "$T" "$T-c"
	err_has "topic $T-c does not exist"
}

@test "topics count: a record that cannot be counted fails the run, unless it is skipped" {
	put --value '{"a":1}' --value text
	counts 1 "$T" --by .a
	out ""
	err_has "$T-0@1: --by: error"
	err_has "--skip-message-on-error"
	rows 1,1 --by .a --skip-message-on-error
	err_has "skipped 1 record"
	rows 'text,1 "{""a"":1}",1' --by .
}

@test "topics count: the groups stay within --max-memory" {
	seq 20000 | put
	counts 1 "$T" --by . --max-memory 1MB --skip-message-on-error
	out ""
	err_has "raise --max-memory"
	rows "1,1 2,1" --by . --top 2 --max-memory 10MB
}

@test "topics count: a mistake in the line is found before connecting" {
	local line
	for line in "--by customer" "--by key --by key" "--sum .a[" "--output xml" "--top 0"; do
		# shellcheck disable=SC2086
		counts 2 "$T" -b 127.0.0.1:1 $line
	done
	counts 2 "$T" --by customer
	err_has "a jq expression such as .customer"
}

@test "topics count: a field without its dot is not taken for jq's function of that name" {
	put --value '{"type":"sale","length":7}'
	counts 2 "$T" --by type
	err_has "write .type for a field, or '. | type' for jq's function"
	counts 2 "$T" --sum length
	counts 2 "$T" --sum totalAmount
	err_has "such as .totalAmount"
	rows sale,1,7 --by .type --sum .length
	rows object,1,2 --by '. | type' --sum '. | length'
}

@test "topics count: others' text is escaped, and only a terminal gets bars" {
	put --key $'=a\e[2J' --value 1 --value 2
	put --key b --value 3
	counts 0 "$T" --by key
	[[ $output == *'=a\x1b[2J'* && $output != *'#'* ]]
	counts 0 "$T" --by key --top 1 --output csv
	out_has "'=a"
	LC_ALL=C run -0 script -qec "'$KAVKA_BIN' topics count $T --by key" /dev/null </dev/null
	out_has "####"
}
