#!/usr/bin/env bats
# Data in and out: selection by header and jq, CSV, and generated records.
# bats file_tags=slow

load common

setup_file()
{
	suite_start group.min.session.timeout.ms=500
	suite_registry_start KAVKA_REGISTRY_URL
}

setup()
{
	[ "$TOOLS" = kavka ] || skip "Apache's tools have none of these options"
	fresh_name
}

produce() { kav_b producer "$T" "$@"; }

consume() { kav_b consumer "$T" --from-beginning --exit --quiet "$@"; }

# Both consumer and cat print EXPECTED with these options.
both_print()
{
	run --separate-stderr -0 consume "${@:2}"
	out "$1"
	[ -n "${BROKER_IS_OURS:-}" ] || return 0
	run --separate-stderr -0 "$KAVKA_BIN" cat "$BATS_FILE_TMPDIR/broker/data/$T-0" "${@:2}"
	out "$1"
}

@test "data: consumer and cat select by header and with jq" {
	echo 'a:{"id":9007199254740993,"n":1}' | put "$T" -K : -H from=web -H from=app
	echo 'b:{"id":2,"n":5}' | put "$T" -K : -H from=shop -H retry
	both_print a --has-header from=app -f '%k\n'
	both_print b --has-header retry --grep-header 'from=^s' -f '%k\n'
	both_print '{"id":2,"n":5}' --jq '.n > 1'
	# shellcheck disable=SC2016
	both_print '{"id":9007199254740993,"key":"a","from":"app"}' --grep-key a \
		--jq '{id, key: $key, from: $headers.from}'
}

@test "data: an unknown deserializer is reported in plain words" {
	put "$T" <<<text
	run --separate-stderr -0 consume --value-deserializer com.example.Order
	out text
	err_has "com.example.Order is not a built-in deserializer: using the stored bytes"
}

@test "data: a record without a key is refused by a compacted topic in plain words" {
	kav_b topics create "$T" --config cleanup.policy=compact --wait
	run --separate-stderr ! produce <<<text
	err_has "line 1 not delivered to $T-0: Compacted topic cannot accept message without key"
	[[ $stderr != *RecordError* ]]
	run kafka-console-producer --bootstrap-server "$BROKER" --topic "$T" <<<text
	out_has "InvalidRecordException: Compacted topic cannot accept message without key"
}

@test "data: the results of a record count once, for limits, --tail and commits" {
	printf '%s\n' '[1,2]' '[]' '[3,4]' '[5,6]' '[]' | put "$T"
	both_print "$(seq 4)" --jq '.[]' --max-messages 2
	run -0 kav_b consumer "$T" --quiet --tail 2 --jq '.[]'
	out "$(seq 3 6)"
	run -0 consume --group "$T" --partition 0 --jq '.[]' --max-messages 2
	run -0 consume --group "$T" --partition 0 --jq '.[]'
	out "$(seq 5 6)"
}

@test "data: a jq error names its record, which is not committed" {
	printf '%s\n' '{"n":1}' text '{"n":3}' | put "$T"
	run --separate-stderr -1 consume --group "$T" --partition 0 --jq .n
	out 1
	err_has "$T-0@1: --jq: error: Cannot index string"
	run --separate-stderr -0 consume --group "$T" --partition 0 --jq .n --skip-message-on-error
	out 3
	err_has "skipped $T-0@1"
	run --separate-stderr -1 consume --jq halt --skip-message-on-error
	run --separate-stderr -2 consume --jq '.n >'
	[ -n "${BROKER_IS_OURS:-}" ] || return 0
	run --separate-stderr -7 "$KAVKA_BIN" cat "$BATS_FILE_TMPDIR/broker/data/$T-0" --jq .n
	out $'1\n3'
}

@test "data: a record that cannot be decoded fails the command under Apache's name too" {
	echo text | put "$T"
	ln -s "$KAVKA_BIN" kafka-console-consumer
	run -1 ./kafka-console-consumer --bootstrap-server "$BROKER" --topic "$T" --partition 0 \
		--offset 0 --max-messages 1 --value-format avro
}

@test "data: a commit that is refused after --timeout-ms fails the command" {
	echo 1 | put "$T"
	"$KAVKA_BIN" consumer -b "$BROKER" "$T" --group "$T" --from-beginning >member 2>&1 3>&- &
	wait_for 30 grep -qx 1 member
	run --separate-stderr kav_b consumer "$T" --group "$T" --partition 0 --offset 0 --timeout-ms 1000
	kill $!
	# On an overloaded machine the record may not arrive in time, and nothing is committed.
	[ -z "$output" ] || { [ "$status" -eq 1 ] && err_has "committing $T-0"; }
}

@test "data: a signal ends an endless jq expression after a commit" {
	seq 2 | put "$T"
	"$KAVKA_BIN" consumer -b "$BROKER" "$T" --from-beginning --group "$T" --partition 0 \
		--jq 'if . == 2 then debug | until(false; .) else . end' >printed 2>log 3>&- &
	wait_for 30 grep -q DEBUG log
	kill -INT $!
	status=0
	wait $! || status=$?
	[ "$status" -eq 130 ]
	[ "$(cat printed)" = 1 ]
	run -0 consume --group "$T" --partition 0 --offset stored
	out 2
}

# shellcheck disable=SC2016  # $start is jq's
@test "data: a group advances although --jq takes longer than its session for one batch" {
	[ -n "${BROKER_IS_OURS:-}" ] || skip "needs group.min.session.timeout.ms"
	seq 8 | produce --command-property linger.ms=60000
	timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" "$T" --group "$T" --from-beginning \
		--command-property session.timeout.ms=1000 \
		--command-property heartbeat.interval.ms=100 \
		--command-property auto.commit.interval.ms=100 \
		--jq 'now as $start | until(now > $start + 0.2; .)' >printed 3>&- &
	wait_for 30 eval "kav_b groups describe $T | grep -E ' 8 +8 +0 '"
	kill "$!"
	wait "$!" || [ $? -eq 143 ]
	[ "$(sort -u printed)" = "$(seq 8)" ]
}

# shellcheck disable=SC2016  # $start is jq's
@test "data: --timeout-ms waits for the records that a slow --jq has given back" {
	seq 2 | produce --command-property linger.ms=60000
	run --separate-stderr -0 kav_b consumer "$T" --group "$T" --from-beginning --timeout-ms 300 \
		--command-property heartbeat.interval.ms=100 --command-property fetch.max.wait.ms=1500 \
		--jq 'now as $start | until(now > $start + 0.11; .)'
	out $'1\n2'
}

@test "data: --jq compares 64-bit integers exactly" {
	printf '{"id":123456789012345678%d}\n' 4 5 | produce
	both_print '{"id":1234567890123456784}' --jq '.id != 1234567890123456785'
}

has_commit()
{
	kav_b groups describe "$T" | grep -E "$T +0 +[1-9]"
}

# ends_behind_reader STATUS OPTION...: the output fits the consumer's buffer but not the pipe, whose
# reader begins only when a periodic commit has shown that the consumer still serves its group.
ends_behind_reader()
{
	{ seq 20000 && echo last; } | put "$T"
	kav_b consumer "$T" --group "$T" --from-beginning "${@:2}" \
		--command-property auto.commit.interval.ms=2000 |
		{ wait_for 30 has_commit >&2 && cat; } >printed
	[ "${PIPESTATUS[0]}" -eq "$1" ]
	kav_b consumer "$T" --group "$T" --exit >>printed
	diff <(seq 20000 && echo last) printed
}

@test "data: a slow reader does not cost the group membership after --timeout-ms" {
	ends_behind_reader 0 --timeout-ms 0
}

@test "data: a slow reader does not cost the group membership after a bad record" {
	ends_behind_reader 1 --jq 'if . == "last" then error else . end'
}

# Leaves a dead member in group $T, whose session lasts so many ms.
kill_member()
{
	"$KAVKA_BIN" consumer -b "$BROKER" "$T" --group "$T" --from-beginning \
		--command-property enable.auto.commit=false --command-property session.timeout.ms="$1" \
		--command-property heartbeat.interval.ms=100 >"member-$1" 2>&1 3>&- &
	wait_for 30 grep -qx 1 "member-$1"
	kill -KILL "$!"
	wait "$!" || true
}

@test "data: --timeout-ms does not take a rebalance for an empty topic" {
	[ -n "${BROKER_IS_OURS:-}" ] || skip "needs group.min.session.timeout.ms"
	echo 1 | put "$T"
	kill_member 2000
	run --separate-stderr -0 kav_b consumer "$T" --group "$T" --from-beginning --timeout-ms 300 \
		--command-property enable.auto.commit=false
	out 1
	kill_member 600000
	run ! kav_b consumer "$T" --group "$T" --from-beginning --timeout-ms 300 \
		--command-property default.api.timeout.ms=1000
	[ "$status" -ne 124 ]
}

@test "data: a final commit that is refused is reported after a signal too" {
	echo 1 | put "$T"
	kill_member 600000
	"$KAVKA_BIN" consumer -b "$BROKER" "$T" --group "$T" --partition 0 --offset 0 \
		>printed 2>told 3>&- &
	wait_for 30 grep -qx 1 printed
	kill -TERM "$!"
	wait "$!" || [ "$?" -eq 143 ]
	grep "committing $T-0 of group $T" told
}

is_empty_group()
{
	kav_b groups describe "$T" --state | grep -w Empty
}

@test "data: partitions that are lost before their commit are reported" {
	[ -n "${BROKER_IS_OURS:-}" ] || skip "needs group.min.session.timeout.ms"
	echo 1 | put "$T"
	"$KAVKA_BIN" consumer -b "$BROKER" "$T" --group "$T" --from-beginning --max-messages 2 \
		--command-property auto.commit.interval.ms=600000 \
		--command-property session.timeout.ms=2000 \
		--command-property heartbeat.interval.ms=100 >printed 2>told 3>&- &
	wait_for 30 grep -qx 1 printed
	kill -STOP "$!" || true # on an overloaded machine the session may have expired already
	wait_for 30 is_empty_group
	kill -CONT "$!" || true
	wait "$!" || [ "$?" -lt 128 ]
	grep "lost 1 partition with uncommitted offsets" told
}

@test "data: the expression that copy advises for a null result keeps tombstones" {
	printf '%s\n' 'a:{"u":1}' 'b:{}' a:NULL | produce -K : --null-marker NULL -H h=1
	run -1 kav_b copy "$T" "$T-to" --jq .u
	[[ $output =~ \'([^\']*)EXPRESSION([^\']*)\' ]]
	kav_b copy "$T" "$T-to" --jq "${BASH_REMATCH[1]}.u${BASH_REMATCH[2]}"
	run -0 kav_b consumer "$T-to" --from-beginning --exit --quiet \
		--isolation-level read_committed -f '%k %S %h\n'
	out $'a 1 h=1\na -1 h=1'
}

@test "data: a spreadsheet's CSV goes in and comes out again" {
	printf '\xef\xbb\xbfid;zip;note;sum\r\n7;01234;"two\nlines";-1.50\r\n;;;\r\n8;1;=A1;\r\n' |
		produce --input csv --key-column id
	run -0 got "$T" -f '%k %s\n'
	out '7 {"zip":"01234","note":"two\nlines","sum":-1.50}
8 {"zip":"1","note":"=A1","sum":null}'
	both_print $'id,zip,note,sum\n7,01234,"two\nlines",-1.50\n8,"1",\'=A1,' --output csv --key-column id
	kav_b producer "$T-2" --input csv --key-column id <<<"$output"
	[ "$(got "$T-2" -f '%k %s\n')" = "$(got "$T" -f '%k %s\n')" ]
	echo '{"extra":1}' | put "$T"
	run --separate-stderr -1 consume --output csv
	err_has "$T-0@2: the field 'extra' is not in the header"
	both_print $'extra;zip\n;01234\n;"1"\n1;' --output csv --columns extra,zip --delimiter ';'
	run --separate-stderr -0 kav_b consumer "$T" --from-beginning --exit --output csv --columns Zip,extra,sun
	err_has "no record had a field 'Zip', 'sun'"
}

@test "data: bad CSV names its line, and nothing is sent" {
	printf 'a\n"1\n"\n2,3\n' >bad.csv
	run --separate-stderr -1 produce --input csv --dry-run <bad.csv
	out ''
	err_has 'line 4: 2 cells, but the header has 1'
	run -1 produce --input csv --transactional-id "$T" --transaction-records 1 <bad.csv
	run -5 consume
	run --separate-stderr -1 produce --input csv < <(printf 'a\n"' && yes)
	err_has 'line 2: a quote is not closed within 1048576 bytes'
	run -2 produce --key-column a </dev/null
	run --separate-stderr -2 produce --input csv --file bad.csv
	err_has 'write --input csv <FILE'
	run -2 consume --key-column a
}

@test "data: the value's schema decides the types of CSV columns" {
	printf 'id,zip,age,ok\n9007199254740993,12345,,1\n2,true,007,FALSE\n' >in.csv
	cat >avro <<-'END'
	{"type":"record","name":"R","fields":[{"name":"id","type":"long"},
	 {"name":"zip","type":["null","string"]},{"name":"age","type":["null","int"]},
	 {"name":"ok","type":"boolean"}]}
	END
	cat >json-schema <<-'END'
	{"properties":{"id":{"type":"integer"},"zip":{"type":"string"},
	 "age":{"oneOf":[{"type":"null"},{"type":"integer"}]},"ok":{"type":"boolean"}}}
	END
	echo 'syntax = "proto3"; message R { int64 id = 1; string zip = 2; int32 age = 3; bool ok = 4; }' >protobuf
	local -A rows=(
		[avro]=$'9007199254740993,"12345",,true\n2,"true",7,false'
		[json-schema]=$'9007199254740993,"12345",,true\n2,"true",7,false'
		[protobuf]=$'9007199254740993,"12345",0,true\n2,"true",7,false'
	)
	for format in "${!rows[@]}"; do
		fresh_name
		produce --input csv --key-column id --value-format "$format" --value-schema "$format" <in.csv
		# Again with the schema that the registry now has.
		produce --input csv --key-column id --value-format "$format" <in.csv
		both_print "id,zip,age,ok"$'\n'"${rows[$format]}"$'\n'"${rows[$format]}" \
			--output csv --key-column id --value-format "$format"
	done
}

@test "data: CSV finds its schema as the serializer does, and a dry run registers none" {
	local proto="syntax = 'proto3'; message M$BATS_ROOT_PID { string zip = 1; }"
	local options=(--input csv --value-format protobuf --subject-strategy RecordName
		--value-message "M$BATS_ROOT_PID")

	printf 'zip\n12345\n' >in.csv
	run -0 produce "${options[@]}" --value-schema "$proto" --dry-run <in.csv
	out '{"zip":"12345"}'
	run -5 produce "${options[@]}" --dry-run <in.csv
	produce "${options[@]}" --value-schema "$proto" <in.csv
	run -0 produce "${options[@]}" --dry-run <in.csv
	out '{"zip":"12345"}'
	run -2 produce --input csv --value-format avro --value-schema nosuch.avsc --dry-run <in.csv
}

@test "data: CSV unwraps every Avro union, and nothing else" {
	local record='{"e":{"C":"RED"},"m":{"bytes":5},"l":{"array":[{"int":1}]}}'

	cat >avro <<-'END'
	{"type":"record","name":"R","fields":[
	 {"name":"e","type":["null",{"type":"enum","name":"C","symbols":["RED"]}]},
	 {"name":"m","type":{"type":"map","values":"int"}},
	 {"name":"l","type":["null",{"type":"array","items":["null","int"]}]}]}
	END
	produce --value-format avro --value-schema avro <<<"$record"
	both_print $'e,m,l\nRED,"{""bytes"":5}",[1]' --value-format avro --output csv --jq '.e == "RED"'
	produce --value-format avro --input csv <<<"$output"
	both_print "$record"$'\n'"$record" --value-format avro --no-readable
}

@test "data: an Avro decimal is a number in CSV, never its bytes" {
	local amounts=$'0.53,0\n-1.28,-1\n0.00,-9223372036854775808\n123456789012345678901.05,255'

	cat >avro <<-'END'
	{"type":"record","name":"R","fields":[
	 {"name":"p","type":["null",{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}]},
	 {"name":"f","type":{"type":"fixed","name":"F","size":8,"logicalType":"decimal","precision":19}}]}
	END
	produce --input csv --value-format avro --value-schema avro <<<$'p,f\n'"$amounts"$'\n"5",05'
	both_print $'p,f\n'"$amounts"$'\n5.00,5' --value-format avro --output csv
	both_print $'p,f\n0.53,0' --value-format avro --output csv --jq '.p > 0 and .p < 1'
	run --separate-stderr -1 produce --input csv --value-format avro <<<$'p,f\nN/A,N/A'
	err_has "column 'f': 'N/A' is not a number"
}

@test "data: the readable form is searched, and read back from JSON and CSV" {
	local value='{"p":12.50,"d":"2026-08-01","t":"2026-08-01T17:30:00.000Z","b":-1.250}'

	cat >avro <<-'END'
	{"type":"record","name":"R","fields":[
	 {"name":"p","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
	 {"name":"d","type":["null",{"type":"int","logicalType":"date"}]},
	 {"name":"t","type":{"type":"long","logicalType":"timestamp-millis"}},
	 {"name":"b","type":{"type":"bytes","logicalType":"big-decimal"}}]}
	END
	produce --value-format avro --value-schema avro <<<"$value"
	both_print "$value" --value-format avro --readable --grep '12\.50'
	both_print '' --value-format avro --grep 20666
	both_print $'p,d,t\n12.50,20666,1785605400000' --no-readable --output csv --columns p,d,t
	consume --value-format avro --readable --output csv >export.csv
	produce --value-format avro --input csv <export.csv
	produce --value-format avro --input csv --column-type d=number \
		<<<$'p,d,t,b\n12.5,020666, 2026-08-01 19:30+02,-1.250'
	[ "$(consume --value-format hex | uniq -c | awk '{print $1}')" = 3 ]
	for date in 1.8.2026 20260801; do
		run --separate-stderr -1 produce --value-format avro --input csv <<<$'p,d\n1,'$date
		err_has "column 'd': '$date' is not a date or time"
	done
	"$KAVKA_BIN" registry sample "$T-value" | produce --value-format registry
	run -0 "$KAVKA_BIN" registry sample "$T-key" --if-exists
	out ''
	run -5 "$KAVKA_BIN" registry sample "$T-key"
}

@test "data: the format auto decides for each record, and --truncate shortens it" {
	produce --value-format avro --value-schema '"long"' <<<77
	produce --no-registry <<<'{"a":"žluť"}'
	produce --value-format hex <<<007fffffffff
	consume --value-format auto --json >records
	[ "$(jq -c '[.value, .valueEncoding, .valueError != null]' records | paste -sd' ')" = \
		'[77,null,false] ["{\"a\":\"žluť\"}",null,false] ["AH//////","base64",true]' ]
	both_print žluť --value-format auto --jq 'objects | .a'
	KAVKA_REGISTRY_URL='' consume --value-format auto --json -c 1 | grep 'no registry is configured'
	[ "$(consume --value-format short --raw-on-error --json | jq .valueError | grep -c short)" = 3 ]
	run -0 --separate-stderr consume --json --truncate 7 --grep lu
	[ "$(jq -c '[.value, .valueTruncated]' <<<"$output")" = '["{\"a\":\"",14]' ]
	run -1 produce --input json <<<"$output"
	run -2 consume --truncate 7
	run ! produce --value-format auto <<<1
	out_has "only for consuming"
}

@test "data: every Avro and Protobuf type has the same bytes after export and import" {
	local time_ms=${EPOCHSECONDS}000 types

	for format in avro protobuf; do
		fresh_name
		"$BATS_TEST_DIRNAME/csv-records" "$format" schema >records
		produce --value-format "$format" --value-schema schema --timestamp "$time_ms" <records
		consume --output hex >original
		[ "$(wc -l <original)" -eq "$(wc -l <records)" ]
		consume --value-format "$format" --output csv >export.csv
		# A time that has no readable form is exported as a number.
		mapfile -t types < <(sed 1q export.csv | tr , '\n' | sed -n 's/^time.*/--column-type=&=number/p')
		run -0 produce --value-format "$format" --input csv "${types[@]}" \
			--timestamp "$time_ms" <export.csv
		out ''
		consume --output hex | cmp - <(cat original original)
		consume --value-format auto --readable --json -c "$(wc -l <records)" >export.json
		produce --value-format registry --input json <export.json
		consume --output hex | cmp - <(cat original original original)
	done
}

@test "data: the key's schema decides the type of a CSV key" {
	for type in string long; do
		fresh_name
		produce --input csv --key-column id --key-format avro --key-schema "\"$type\"" \
			<<<$'id,a\n7,x\n9007199254740993,y'
		run -0 consume --key-format avro --format '%k\n'
		[ "${output//\"/}" = $'7\n9007199254740993' ]
	done
}

@test "data: CSV has the fields of a Protobuf message, also with the format registry" {
	produce --value-format protobuf --value-schema 'syntax = "proto3"; message M { int32 a = 1; }' <<<'{"a":7}'
	both_print $'a\n7' --value-format registry --output csv --columns a
}

@test "data: a CSV column named data is not taken for a serialized Protobuf message" {
	run --separate-stderr -1 produce --input csv --key-column id --value-format protobuf \
		--value-schema 'syntax = "proto3"; message M { string text = 1; }' <<<$'id,data\n1,none'
	err_has 'M has no field data'
}

@test "data: a seed gives the records that its dry run printed" {
	local options=(--generate '{"user":"{{key}}","n":{{seq}},"id":"{{uuid}}"}' --key 'u{{int 1 9}}'
		--header 'trace={{text 4}}' --count 1000 --seed 7)

	produce "${options[@]}" --dry-run --json | jq -c '[.key, .value, .headers]' >planned
	run -5 consume
	produce "${options[@]}"
	consume --json | jq -c '[.key, .value, .headers]' | diff - planned
	got "$T" | jq -se 'map(.n) == [range(1; 1001)] and (map(.id) | unique | length) == 1000'
	# shellcheck disable=SC2016
	[ -z "$(consume --jq '.user != $key')" ]
	[ "$(produce --generate '{{uuid}}' --dry-run)" != "$(produce --generate '{{uuid}}' --dry-run)" ]
	run -2 produce --generate '{{nosuch}}'
	run -2 produce --generate '{{key}}'
	run -2 produce --generate x --header 'h={{key}}'
	run -2 produce --generate x --key '{{key}}'
}

@test "data: --rate spaces records, and without --count runs until a signal" {
	local began=${EPOCHREALTIME/./}

	produce --generate x --count 11 --rate 100
	((${EPOCHREALTIME/./} - began >= 100000))
	"$KAVKA_BIN" producer -b "$BROKER" "$T" --generate y --rate 100 --verbose >sent 3>&- &
	wait_for 30 grep -q "@15" sent
	kill -TERM $!
	status=0
	wait $! || status=$?
	[ "$status" -eq 143 ]
	[ "$(got "$T" | grep -c y)" -eq "$(wc -l <sent)" ]
}

@test "data: --key finds an Avro key under each version of its schema" {
	local schema='{"type":"record","name":"Id","fields":[{"name":"id","type":"int"}]}'

	printf '%s\n' '{"id":1}|a' '{"id":2}|b' |
		produce -K '|' --key-format avro --key-schema "$schema"
	echo '{"id":1}|c' | produce -K '|' --key-format avro --key-schema "${schema/int/long}"
	[ "$(consume --key-format avro --key '{ "id": 1 }' | sort)" = $'a\nc' ]
}
