#!/usr/bin/env bats
# If these fail: two commands disagree about what a record is, or a default misreads one.
# bats file_tags=slow

# shellcheck disable=SC2154  # support_dir is set by env.sh
load common

ORDER='{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},
	{"name":"amount","type":["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]}]}'
SMALL='{"id":77,"amount":1.00}'
LARGE='{"id":78,"amount":500.50}'

setup_file()
{
	suite_start
	suite_registry_start KAVKA_REGISTRY_URL
	DOWN=--registry=http://127.0.0.1:$("$support_dir/free-ports" 1)
	export DOWN
}

setup()
{
	improvement
	fresh_name
	k topics create "$T" -p 1 --wait
}

k() { timeout 60 "$KAVKA_BIN" "$1" -b "$BROKER" --quiet "${@:2}"; }

# The keys are the longs 77 and 78.
orders()
{
	printf '%s\n' "77|$SMALL" "78|$LARGE" | k producer "$T" -K '|' --{key,value}-format=avro \
		--key-schema '"long"' --value-schema "$ORDER"
}

consumer_() { k consumer "$T" --from-beginning --exit "$@"; }
cat_() { "$KAVKA_BIN" cat "$BATS_FILE_TMPDIR/broker/data/$T-0" "$@"; }

peek_()
{
	[[ $* == *--max-messages* ]] || set -- --max-messages 9 "$@"
	k groups peek "$T" "$@"
}

# Prepares $PRINTERS and $SELECTORS, the functions above that print and that also select.
readers()
{
	SELECTORS=(consumer_)
	[ -z "${BROKER_IS_OURS:-}" ] || SELECTORS+=(cat_)
	PRINTERS=("${SELECTORS[@]}" peek_)
	k groups reset "$T" --create --topic "$T" --to-earliest --execute >/dev/null
}

# all_print TEXT OPTION...
all_print()
{
	local reader

	for reader in "${PRINTERS[@]}"; do
		run --separate-stderr -0 "$reader" "${@:2}"
		out "$1"
	done
}

# all_select OFFSETS OPTION...: consumer, cat, copy and wait agree.
all_select()
{
	local reader count target=$T-$RANDOM$RANDOM

	count=$(wc -w <<<"$1")
	for reader in "${SELECTORS[@]}"; do
		run --separate-stderr -0 "$reader" "${@:2}" -f '%o '
		[ "$(xargs <<<"$output")" = "$1" ] || { show; false; }
	done
	k copy "$T" "$target" "${@:2}"
	diff <(k consumer "$target" --from-beginning --exit -f '%k %s\n') \
		<(consumer_ "${@:2}" -f '%k %s\n')
	[ "$count" = 0 ] || k wait --topic "$T" --records "$count" --once "${@:2}"
	run ! k wait --topic "$T" --records $((count + 1)) --once "${@:2}"
}

@test "decoding: text, tables, CSV and formats are decoded without an option" {
	orders
	readers
	all_print "$SMALL"$'\n'"$LARGE"
	all_print "77 $SMALL"$'\n'"78 $LARGE" -f '%k %s\n'
	all_print $'k,id,amount\n77,77,1.00\n78,78,500.50' --output csv --key-column k
	all_print '{"id":77,"amount":{"bytes":"d"}}' --no-readable --max-messages 1
	for reader in "${PRINTERS[@]}"; do
		run -0 "$reader" --output table
		out_has "$LARGE"
	done
	[ "$(consumer_ --exec 'echo "$KAVKA_KEY" "$(cat)"')" = "77 $SMALL"$'\n'"78 $LARGE" ]
	[ "$(consumer_ --exec cat --batch 5)" = "$SMALL"$'\n'"$LARGE" ]
	k topics analyze "$T" | grep -E ' 0 +78$'
}

@test "decoding: what a program reads back keeps the stored bytes, unless a format is given" {
	local form

	orders
	readers
	for reader in "${PRINTERS[@]}"; do
		for form in --json --output={hex,base64,hexdump} '--format=%R%s'; do
			cmp <("$reader" "$form") <("$reader" "$form" --no-registry)
		done
		[ "$("$reader" --json --value-format avro | jq -c '[.keyEncoding, .value.id]' | head -1)" = \
			'["base64",77]' ]
	done
	consumer_ --json --jq '.amount > 100' | k producer "$T-piped" --input json
	cmp <(k consumer "$T-piped" --from-beginning --exit --no-registry) \
		<(k consumer "$T" --offset 1 --exit --no-registry)
	cmp <(consumer_ --no-registry) <(kafka-console-consumer --bootstrap-server "$BROKER" \
		--topic "$T" --partition 0 --offset earliest --max-messages 2)
}

@test "decoding: every filter judges the decoded record" {
	orders
	readers
	all_select 1 --jq '.amount > 100'
	all_select 0 --grep '"id":77'
	all_select 1 --key 78
	all_select "0 1" --grep-key '^7\d$'
	all_select "" --grep '"id":77' --no-registry
}

@test "decoding: a registry that fails stops a run, and only one that needs it" {
	k producer "$T" --no-registry <<<plain
	readers
	all_print plain "$DOWN"
	all_print plain --registry-ca missing.pem
	orders
	for reader in "${PRINTERS[@]}"; do
		run --separate-stderr ! "$reader" "$DOWN"
		out plain
		[ "$(grep -c 'value: schema' <<<"$stderr")" = 1 ]
		err_has "--no-registry reads the stored bytes"
		run --separate-stderr ! "$reader" --registry-ca missing.pem
		err_has missing.pem
		cmp <("$reader" "$DOWN" --raw-on-error) <("$reader" --no-registry)
	done
	run ! consumer_ "$DOWN" --skip-message-on-error
	run ! consumer_ "$DOWN" --raw-on-error --grep 77
	run ! k wait --topic "$T" --records 1 --once --grep 77 "$DOWN"
	[[ $output == *"$T-0@1: value: schema"* ]]
}

@test "decoding: a string matches without its quotes, and an exclusion still excludes" {
	printf '%s\n' '"u1"' '"u10"' '"test\nu1"' |
		k producer "$T" --value-format avro --value-schema '"string"'
	offsets() { k consumer "$T" -o beginning -e -f %o --grep "$1"; }
	[ "$(offsets '^u1$')" = 0 ]
	[ "$(offsets '^"u1"$')" = 0 ]
	[ "$(offsets '^(?!"test)')" = 01 ]
	[ "$(offsets '^(?!.*test)')" = 01 ]
}

@test "decoding: a record with an unknown id stays bytes" {
	printf '\0\177\1\2\3abc' >value
	k producer "$T" --file value
	readers
	for reader in "${PRINTERS[@]}"; do
		"$reader" -f %s | cmp - value
	done
	all_select 0 --grep abc --value-format auto
	run --separate-stderr ! consumer_ --exec cat
	err_has "the value is not text"
}

@test "decoding: a job does not judge a value with an unknown id, unless a format is named" {
	orders
	k producer "$T" --value-format hex <<<007fffffff04
	for filter in '--jq=del(.email?)' --grep=id; do
		run -5 k copy "$T" "$T-$RANDOM$RANDOM" "$filter"
		out_has "offset 2"
		run ! consumer_ -G "$T-$RANDOM$RANDOM" "$filter"
		out_has "$T-0@2"
		[[ $output != *"shown as it is stored"* ]]
		consumer_ "$filter" -f %o
	done
	k copy "$T" "$T-masked" --jq 'del(.email?)' --dead-letter "$T-dead"
	[ "$(k consumer "$T-dead" --exit --no-registry -f %S)" = 6 ]
	k copy "$T" "$T-auto" --grep id --value-format auto
	k copy "$T" "$T-keys" --jq 'select($offset > 0)'
}

@test "decoding: without a registry, a job does not judge a value with a schema id" {
	orders
	unset KAVKA_REGISTRY_URL
	for filter in '--jq=del(.email?)' --grep=id; do
		run -1 k copy "$T" "$T-to" "$filter" --dead-letter "$T-dead"
		out_has "--registry URL"
		run -1 consumer_ -G "$T${filter%%=*}" "$filter" --skip-message-on-error
		out_has "--registry URL"
	done
	k copy "$T" "$T-plain"
	k copy "$T" "$T-bytes" --grep . --no-registry
	[ "$(k consumer "$T-bytes" --exit -f %o)" = 01 ]
}

@test "decoding: no option lets a mask pass on what was not decoded" {
	k producer "$T" <<<'{"id":1,"email":"a"}'
	k producer "$T" --value-format hex <<<007fffffff04
	for option in --no-registry --value-format=auto; do
		run -1 k copy "$T" "$T-$RANDOM$RANDOM" --jq 'del(.email?)' "$option"
		out_has "would pass unedited"
	done
	k copy "$T" "$T-masked" --jq 'del(.email?)' --value-format auto --dead-letter "$T-dead"
	[ "$(k consumer "$T-masked" --exit)" = '{"id":1}' ]
	k copy "$T" "$T-selected" --jq 'select(.id? // true)' --no-registry
	[ "$(k consumer "$T-selected" --exit -f %o)" = 01 ]
}

@test "decoding: a copy that needs text does not pass on a value with an unknown id" {
	orders
	k producer "$T" --value-format hex <<<007fffffff04
	for needs in --to-format=string '--value-format=auto --json --pipe=cat'; do
		read -ra options <<<"$needs"
		run ! k copy "$T" "$T-$RANDOM$RANDOM" "${options[@]}"
		out_has "offset 2"
		[[ $output != *"shown as it is stored"* ]]
		k copy "$T" "$T-${#options[@]}" "${options[@]}" --dead-letter "$T-${#options[@]}-dead"
		[ "$(k consumer "$T-${#options[@]}" --exit)" = "$SMALL"$'\n'"$LARGE" ]
		[ "$(k consumer "$T-${#options[@]}-dead" --exit --no-registry -f %S)" = 6 ]
		k copy "$T" "$T-$RANDOM$RANDOM" "${options[@]}" --raw-on-error
	done
}

@test "decoding: without a registry, a copy that needs text stops" {
	orders
	unset KAVKA_REGISTRY_URL
	for needs in --to-format=string '--to-format=string --json --pipe=cat' \
		'--to-format=string --value-format=auto' '--value-format=auto --json --pipe=cat'; do
		read -ra options <<<"$needs"
		run -1 k copy "$T" "$T-$RANDOM$RANDOM" "${options[@]}" --dead-letter "$T-dead"
		out_has "seems to have a schema id"
		k copy "$T" "$T-$RANDOM$RANDOM" "${options[@]}" --no-registry
	done
	k copy "$T" "$T-bytes" --json --pipe cat
	k copy "$T" "$T-raw" --to-format=string --raw-on-error
}

@test "decoding: a sum of decimals keeps their scale" {
	k producer "$T" --value-format avro --value-schema "$ORDER" <<<'{"id":1,"amount":463.34}'
	k copy "$T" "$T-to" --jq '.amount += 4.95'
	[ "$(k consumer "$T-to" --exit)" = '{"id":1,"amount":468.29}' ]
	run -1 k copy "$T" "$T-third" --jq '.amount /= 3'
	out_has "would be rounded"
}

@test "decoding: the error of binary arithmetic never reaches a wide decimal" {
	k producer "$T" --value-format avro --value-schema "${ORDER/9,\"scale\":2/38,\"scale\":18}" \
		<<<'{"id":1,"amount":0.15}'
	run -1 k copy "$T" "$T-sum" --jq '.amount += 4.95'
	out_has "5.1000000000000005, whose last digits are uncertain"
	for difference in '5.02 - 4.95' '1.005 - 1'; do
		run -1 k copy "$T" "$T-$RANDOM$RANDOM" --jq ".amount = $difference"
		out_has "whose last digits are uncertain"
	done
	k copy "$T" "$T-long" --jq '.amount = 123456712345678 / 1e8'
	k copy "$T" "$T-to" --jq '.amount |= ((. + 4.95) * 100 | round / 100)'
	[ "$(k consumer "$T-to" --exit)" = '{"id":1,"amount":5.100000000000000000}' ]
}

@test "decoding: a copy does not begin to mix plain values and values with a schema" {
	orders
	k topics create "$T-text" -p 1 --wait
	k producer "$T-text" <<<"$SMALL"
	run -1 k copy "$T-text" "$T" --offset beginning
	out_has "the newest values of $T have a schema"
	run -1 k copy "$T" "$T-text" --offset beginning --dry-run
	out_has "the newest values of $T-text are plain"
	run -1 k copy "$T" "$T-text" --offset beginning --jq '.id += 1'
	out_has "add --to-format string"
	k copy "$T" "$T-bare" --no-registry
	run -1 k copy "$T-text" "$T-bare" --offset beginning --jq .
	out_has "if a registry has the subject $T-bare-value"
	k copy "$T-text" "$T" --offset beginning --jq .
	[ "$(consumer_ --value-format avro | tail -1)" = "$SMALL" ]
	k copy "$T" "$T-text" --offset beginning --to-format string
	k copy "$T" "$T-text" --offset beginning --no-commit --force
}

@test "decoding: a decimal that an edit only copies is not rounded" {
	local type='{"type":"bytes","logicalType":"decimal","precision":20,"scale":%d}' schema local_file

	# shellcheck disable=SC2059  # the type is a format
	printf -v schema '{"type":"record","name":"R","fields":[{"name":"a","type":%s},%s]}' \
		"$(printf "$type" 2)" "{\"name\":\"r\",\"type\":$(printf "$type" 3)}"
	for local_file in "" --no-registry; do
		local from=$T$local_file
		local format=(--value-format avro --value-schema "$schema" ${local_file:+"$local_file"})

		k producer "$from" "${format[@]}" <<<'{"a":463.34,"r":1234567890123.456}'
		[ "$local_file" ] || format=()
		for edit in '.a = .r' '.a = -.r' '.a = 7234567890123.456' '.a += 4.95 | .a = .r'; do
			run -1 k copy "$from" "$T-$RANDOM$RANDOM" "${format[@]}" --jq "$edit"
			out_has "234567890123.456 would be rounded"
		done
		k copy "$from" "$from-to" "${format[@]}" --jq '.a += 4.95'
		[ "$(k consumer "$from-to" --exit "${format[@]}")" = '{"a":468.29,"r":1234567890123.456}' ]
		k copy "$from" "$from-large" "${format[@]}" --jq '.a = 12345678901234.5 + 0.25'
		# Each record has its own numbers.
		k producer "$from" "${format[@]}" <<<'{"a":1,"r":2234567890123.456}'
		run -1 k copy "$from" "$T-$RANDOM$RANDOM" "${format[@]}" \
			--jq 'if .a == 1 then .a = .r else .a += 1 end'
		out_has "2234567890123.456 would be rounded"
	done
}

@test "decoding: binary numbers that resemble ids do not cost a request each" {
	# then_known TOPIC STEP [KEY]: 60 long keys whose ids are STEP apart, and then an Avro key,
	# by default of the same size.
	then_known()
	{
		for i in $(seq 60); do echo "$(((1000000 + i * $2) << 24 | i))|v"; done |
			k producer "$1" -p 0 -K '|' --key-format long
		k consumer "$T" --exit --key "${3:-77777}" --json | k producer "$1" --input json
		k consumer "$1" --exit -f '%k\n' | tail -1
	}

	orders
	echo "77777|$SMALL" | k producer "$T" -K '|'
	[ "$(then_known "$T-numbers" 1 | od -An -tx1 | xargs | cut -c-2)" = 00 ]
	[ "$(k consumer "$T-numbers" --exit --grep-key '^77777$' -f '%k')" = 77777 ]
	[ "$(then_known "$T-size" 1 77)" = 77 ]
	[ "$(then_known "$T-one-id" 0)" = 77777 ]
	echo '"long"' >key.avsc
	"$KAVKA_BIN" registry register "$T-subject-key" key.avsc
	[ "$(then_known "$T-subject" 1)" = 77777 ]
}

@test "decoding: Protobuf has all its fields, and exact 64-bit numbers" {
	local big='"n":9007199254740993,"u":18446744073709551615'

	echo 'syntax = "proto3"; message M { int64 n = 1; uint64 u = 2; bool paid = 3; string s = 4; }' \
		>m.proto
	printf '%s\n' "{$big}" '{"n":5,"paid":true}' | k producer "$T" --value-schema m.proto
	readers
	for format in "" --value-format=protobuf --value-schema=m.proto; do
		all_print "{$big"',"paid":false,"s":""}' --max-messages 1 ${format:+"$format"}
	done
	all_print '{"n":"9007199254740993","u":"18446744073709551615","paid":false,"s":""}' \
		--max-messages 1 --value-format protobuf-json
	all_select 0 --jq '.n > 100 and .paid == false'
	consumer_ | k producer "$T-again" --value-schema m.proto
	diff <(consumer_) <(k consumer "$T-again" --from-beginning --exit)
}

@test "decoding: a local .proto with several messages needs --value-message" {
	echo 'syntax = "proto3"; message A { string a = 1; } message B { string b = 1; }' >two.proto
	k producer "$T" --value-schema two.proto --value-message B --no-registry <<<'{"b":"x"}'
	for option in --quiet --raw-on-error --skip-message-on-error; do
		run --separate-stderr ! consumer_ --value-schema two.proto "$option"
		out ""
		err_has "--value-message is required: the schema has several messages (A, B)"
	done
	[ "$(consumer_ --value-schema two.proto --value-message B)" = '{"b":"x"}' ]
	k producer "$T-framed" --value-schema two.proto --value-message B <<<'{"b":"x"}'
	[ "$(k consumer "$T-framed" --from-beginning --exit --value-schema two.proto)" = \
		'{"@type":"B","b":"x"}' ]
}

@test "decoding: the binary numbers of a dead letter's headers are shown and matched" {
	local name=kafka_dlt-original-offset

	header() { jq -nc '{value: "v", headers: [{key: $k, value: $v, valueEncoding: "base64"}]}' \
		--arg k "$1" --arg v "$2"; }
	{
		header $name AAAAAAAAAMg=
		header x-original-partition AAAAAw==
		header x-original-offset "$(printf 12345678 | base64)"
		header other AAAAAw==
	} | k producer "$T" --input json
	readers
	all_print "$name=200,x-original-partition=3,x-original-offset=12345678," -f '%h,' --max-messages 3
	all_print "$name:200"$'\tv' --formatter-property print.headers=true --max-messages 1
	all_select 0 --has-header $name=200
	all_select 0 --grep-header "$name=^2"
	all_select 0 --jq "\$headers[\"$name\"] == \"200\""
	all_select "" --has-header other=3
	all_select "" --has-header $name=200 --no-readable
	[ "$(consumer_ --json -c 1 | jq -r '.headers[0].value')" = AAAAAAAAAMg= ]
}

@test "decoding: a pattern finds the letters that JSON escapes" {
	local text='{"name":"M\u00fcller"}'

	k producer "$T" -K '|' -H "who=$text" <<<"$text|$text"
	k producer "$T" <<<'{"name":"Meier"}'
	readers
	for filter in --grep=Müller --grep-key=Müller --grep-header=who=Müller '--grep=M\\u00fc'; do
		all_select 0 "$filter"
	done
	all_select "" --grep Müller --no-grep-unescaped
	[ "$(consumer_ --grep Müller)" = "$text" ]
	k producer "$T" <<<'{"name":"\u0041"}'
	diff <(consumer_ --jq '[.name]') <(consumer_ --jq '[.name]' --no-registry)
}

@test "CSV: columns are paths, and have a header without rows" {
	local columns=(--output csv --columns 'id,customer.city,a.b')

	readers
	all_print id,customer.city,a.b "${columns[@]}"
	k producer "$T" <<-'EOT'
		{"id":1,"customer":{"city":"Oslo"},"a":{"b":1},"a.b":2}
		{"id":2,"customer":"none","a":{"b":[3]}}
	EOT
	all_print $'id,customer.city,a.b\n1,Oslo,2\n2,,[3]' "${columns[@]}"
}

@test "CSV: a new group does not commit a column that no record has" {
	csv() { kav_b consumer "$T" --from-beginning --exit --output csv "$@"; }

	echo '{"id":0}' | k producer "$T"
	run --separate-stderr -1 csv -G "$T" --columns id,ctiy
	err_has "no record had a field 'ctiy', so the new group commits nothing"
	run --separate-stderr -0 csv -G "$T" --columns id
	out $'id\n0'
	{ seq 1000 | sed 's/.*/{"id":&}/'; echo '{"id":1001,"rare":1}'; } | k producer "$T"

	run --separate-stderr -1 csv -G "$T-new" --columns id,rare
	[ "${#lines[@]}" = 1001 ]
	run --separate-stderr -0 csv -G "$T-new" --jq '{id, rare}'
	[ "${#lines[@]}" = 1003 ]
	for group in --group="$T" --no-commit; do
		run --separate-stderr -0 csv "$group" --columns id,ctiy
		err_has "no record had a field 'ctiy'"
	done
	[ "$(csv -G "$T" --columns id)" = id ]
}

@test "CSV: a tombstone is refused" {
	printf '%s\n' 'a|{"n":1}' 'b|{"n":2}' | k producer "$T" -K '|'
	k producer "$T" --key a --tombstone </dev/null
	readers
	for reader in "${PRINTERS[@]}"; do
		run --separate-stderr ! "$reader" --output csv
		out $'n\n1\n2'
		err_has "--latest leaves out deleted keys, and --jq values skips tombstones"
	done
	[ "$(consumer_ --output csv --jq values)" = $'n\n1\n2' ]
	for edit in '{n}' '{n, k: $key}' '.n += 1'; do
		run -1 consumer_ --output csv --jq "$edit"
		out_has "$T-0@2: a tombstone has no CSV row"
	done
	[ "$(consumer_ --output csv --jq 'values | {n}')" = $'n\n1\n2' ]
	[ "$(consumer_ --output csv --jq '{n, gone: (. == null)}' | tail -1)" = ,true ]
	[ "$(consumer_ --output csv --jq '{k: $key}' | xargs)" = "k a b a" ]
	[ "$(k consumer "$T" --output csv --latest --key-column k)" = $'k,n\nb,2' ]
}

@test "CSV: a formula gets an apostrophe and a note, and a phone number neither" {
	csv() { run --separate-stderr -0 kav_b consumer "$T" --from-beginning --exit --output csv "$@"; }

	k producer "$T" <<<'{"phone":"+1 555 0101","sum":"+1+1"}'
	csv
	out $'phone,sum\n+1 555 0101,\'+1+1'
	err_has "before 1 cell that a spreadsheet would evaluate; --no-formula-guard"
	k producer "$T-back" --input csv <<<"$output"
	diff <(consumer_) <(k consumer "$T-back" --from-beginning --exit)
	csv --no-formula-guard
	out $'phone,sum\n+1 555 0101,+1+1'
	[[ $stderr != *apostrophe* ]]
	csv --columns phone
	[[ $stderr != *apostrophe* ]]
}
