#!/usr/bin/env bats
# The producer in scripts: keys from fields, delimiters, arrays, rates, and checks against schemas.
# bats file_tags=slow

# shellcheck disable=SC2154  # stderr is set by bats
load common

setup_file()
{
	suite_start
	suite_registry_start REGISTRY
}

setup()
{
	improvement
	fresh_name
	echo '{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}' >r.avsc
}

produce() { kav_b producer "$T" "$@"; }

@test "producer --key-field: the key is exact, and the value keeps its bytes" {
	local value='{ "a.b": {"id": 9223372036854775807}, "s": "\u0041", "n": null }'

	produce --key-field '.a\.b.id' <<<"$value"$'\n'
	run -0 kav_b consumer "$T" --from-beginning -e -q -f '%k %s\n'
	out "9223372036854775807 $value"
	run -0 produce --dry-run --key-field s --value "$value"
	out $'A\t'"$value"
	run -0 produce --dry-run --key-field n --value "$value"
	out "$value"
	run -0 produce --dry-run --key-field s --tombstone --key-format json <<<"$value"
	out $'"\\u0041"\tnull'
	run -0 produce --key-field id --input json <<<'{"partition":99,"key":"k","value":{"id":1}}'
	run -7 produce --key-field id <<<$'{"id":1}\n{"di":2}'
	out_has "line 2: --key-field: the value has no field 'id'"
	run -1 produce --key-field id <<<text
	out_has "invalid JSON"
	[[ $output != *json-array* ]]
	run -1 produce --key-field id <<<'[{"id":1}]'
	out_has "--input json-array"
	run -1 produce --input json <<<'[{"id":1}]'
	out_has "--input json-array"
	run -2 produce --key-field a..b
	run -2 produce --key-field id -K:
}

@test "producer --record-delimiter: records may contain line breaks" {
	local wrong

	printf 'k:a\r\nb\0k:\0k:c' | produce -D '\0' -K:
	run -0 kav_b consumer "$T" --from-beginning -e -q -f '<%s>'
	out $'<a\r\nb><><c>'
	produce -D ';' --key-field id <<<'{"id":1};'
	for wrong in '' '\036' '\x1'; do
		run -2 produce -D "$wrong"
	done
	run -2 produce -D, --input csv
}

@test "producer --input json-array: an element is sent before the array ends" {
	local status=0

	mkfifo input
	produce --input json-array --verbose --sync <input >sent 2>errors 3>&- &
	exec 4>input
	printf '[{"a":\n 1}' >&4
	wait_for 60 test -s sent
	printf ', 12' >&4
	exec 4>&-
	wait $! || status=$?
	[ "$status" = 7 ]
	grep "element 2: the input ends inside the array" errors
	run -0 kav_b consumer "$T" --from-beginning -e -q
	out '{"a":1}'
}

@test "producer --rate: limits lines, and a signal names the rest" {
	local start_us=${EPOCHREALTIME/[.,]/}

	seq 11 >numbers
	produce --rate 50 <numbers
	((${EPOCHREALTIME/[.,]/} - start_us >= 200000))
	"$KAVKA_BIN" producer -b "$BROKER" "$T" --rate 0.001 -v <numbers >sent 2>errors 3>&- &
	wait_for 60 test -s sent
	kill $!
	wait $! || true
	grep "nothing from line 2 on was sent" errors
}

# refuses TEXT [OPTION...]: the error has that text, in a dry run too.
refuses()
{
	cat >input
	run -1 produce "${@:2}" <input
	out_has "$1"
	run -1 produce --dry-run "${@:2}" <input
	out_has "$1"
}

@test "producer: misread input is refused before any record" {
	kav_b topics create "$T" --wait
	refuses "--record-delimiter never matches" -D '\n---\n' <<<$'a\r\n---\r\nb\r'
	refuses "--record-delimiter never matches" -D '\n\n' < <(yes $'a\r\n\r' | head -c 30000000)
	refuses "--input json-array" <<<$'[\n1\n]'
	refuses "--input file" <<<$'{"a": 1,\n "b": 2}'
	refuses "--input file" -K: <<<$'k:{\n}'
	refuses "--encoding" < <(echo a | iconv -t UTF-16)
	refuses "-D '\r'" < <(printf 'a\rb\r')
	refuses "--yes" -K: -Z <<<k:v
	refuses "--columns" --input csv <<<$'ann,1\nbob,2'
	refuses "--column-type" --input csv <<<$'n\n1.5\nnone'
	run -2 produce --reader-property key.separator=: <<<k:v
	out_has "without parse.key=true"
	[ -z "$(got "$T")" ]
}

@test "producer: what only resembles misread input is sent" {
	local input

	run -0 produce --quiet --input json-array </dev/null
	out_has "warning: the input is empty"
	run -0 produce --input json-array <<<'[]'
	out ''
	for input in $'a\r\nb\r' $'a\r\n---\r\nb\n---\nc'; do
		run -0 produce --quiet -D '\n---\n' <<<"$input"
		out ''
	done
	for input in '{' $'{"cut": "of\nb' '[INFO started' $'log\n{\n}' $'50%\r100%'; do
		run -0 produce --dry-run <<<"$input"
		out "$input"
	done
	produce --dry-run --reader-property key.separator=: --value k:v
	[ "$(printf 'a\r' | produce --dry-run)" = a ]
	[ "$(printf 'a\r\nb\r' | produce --dry-run)" = $'a\nb' ]
	printf '{\n\0\n}\n' | produce -D '\n'
	printf 'a\rb\r\n' | produce
	printf 'a\rb\n{\n' | producer --topic "$T"
	[ "$(got "$T" -o -7 -f '%S ')" = "1 1 1 3 1 1 1 " ]
}

@test "producer: reports options without effect" {
	run -7 produce --quiet --value 1 --timestamp 2001-01-01
	out_has retention.ms
	run -0 produce <<<$'[1]\r\nb\r'
	out ''
	run -0 produce --input json -p 2 -k new -T now <<<'{"partition":0,"key":"k","value":1}'
	out_has "--key had no effect"
	out_has "--partition had no effect"
	[ "${#lines[@]}" = 2 ]
}

@test "producer --quiet: hides remarks on CSV, but not missing cells" {
	run -0 produce --quiet --input csv <<<$'a,b\n1\n2,x\na,b'
	out_has "warning: line 2 has 1 of 2 cells"
	[ "${#lines[@]}" = 1 ]
}

@test "producer --input csv: a file is checked whole, and a pipe by its head" {
	kav_b topics create "$T" --wait
	{ echo zip,pad; seq -f '%g,'"$(printf 'x%.0s' {1..1000})" 2000; } >rows
	cat rows - <<<1,x,extra | refuses "line 2002: 3 cells" --input csv
	cat rows - <<<1,x | refuses "--key-field" --input csv --key-field id
	sed 's/^zip,pad/n/; s/,.*//; $a 1.5' rows |
		refuses "line 2002: value: n" --input csv --registry "$REGISTRY" --value-schema r.avsc
	# Inferred types need a pass of their own before the records can be checked.
	printf '%s\n' a '"{""id"":1}"' '"{""di"":2}"' |
		refuses "line 3: --key-field" --input csv --key-field a.id
	run ! kav registry show --registry "$REGISTRY" "$T-value"
	[ -z "$(got "$T")" ]

	echo 01234,x >>rows
	{ echo title; cat rows; } | iconv -t UTF-16 >wide
	produce --input csv --encoding utf-16 --skip-lines 1 <wide
	[ "$(got "$T" | jq -r '.zip | type' | uniq -c | xargs)" = "2001 string" ]
	run -7 produce --input csv < <(cat rows)
	out_has "line 2002: column 'zip' has a number in line 2"
}

@test "producer --input csv: the rows of a slow pipe do not wait for its end" {
	mkfifo input
	produce --input csv --verbose --sync <input >sent 3>&- &
	exec 4>input
	printf 'zip\n90210\n01234\n55' >&4
	wait_for 60 test -s sent
	echo 555 >&4
	exec 4>&-
	wait $!
	[ "$(got "$T" | jq .zip | paste -s)" = $'"90210"\t"01234"\t"55555"' ]
}

@test "producer: a refused record registers neither of its schemas" {
	set -- produce --registry "$REGISTRY" --key-schema r.avsc --value-schema r.avsc
	run ! "$@" --key '{"n":1}' --value '{"n":"x"}'
	out_has "value: n"
	run ! "$@" --key '{"n":"x"}' --value '{"n":1}'
	out_has "key: n"
	run ! produce --registry "$REGISTRY" --key-schema r.avsc --key '{"n":1}' --value-format int --value x
	run -0 "$KAVKA_BIN" registry list --registry "$REGISTRY"
	[[ $output != *"$T-"* ]]
	run -0 "$@" --key '{"n":1}' --value '{"n":2}' --value '{"n":3}'
	out_has "registered $T-key version 1"
	out_has "registered $T-value version 1"
	run -0 "$KAVKA_BIN" consumer "$T" -b "$BROKER" --registry "$REGISTRY" -qe -o beginning \
		--{key,value}-format=avro -f %k%s
	out '{"n":1}{"n":2}{"n":1}{"n":3}'
}

@test "producer --dry-run: exits as the real run would, and registers nothing" {
	local input=$'{"n":1}\n\n{"n":"x"}\n{}' registry

	for registry in --no-registry "--registry=$REGISTRY"; do
		run -7 --separate-stderr produce --dry-run "$registry" --value-schema r.avsc <<<"$input"
		out '{"n":1}'
		err_has "line 3: value: n"
	done
	run -3 produce --dry-run --registry http://127.0.0.1:1 --value-format avro <<<"$input"
	run -1 produce --dry-run --command-property max.request.size=200 --value "$(seq 100)"
	out_has max.request.size

	set -- produce --registry "$REGISTRY" --value-format avro
	run -0 "$@" --value-schema r.avsc --value '{"n":1}'
	out_has "registered $T-value version 1"
	run -0 "$@" --value-schema r.avsc --value '{"n":1}'
	out ''
	run -7 "$@" <<<"$input"
	run -0 "$@" --dry-run --input csv <<<$'n\n1'
	out '{"n":1}'
	run -1 "$@" --dry-run --input csv <<<$'n\n1.5'
}

@test "producer: validates every value against its JSON Schema" {
	local registry

	set -- produce --quiet --value-format json-schema --value-schema '{"pattern":"^[0-9]+$"}'
	{ seq -f '"%098g"' 5000; echo '"x"'; } >values
	for registry in --no-registry "--registry=$REGISTRY"; do
		run -7 "$@" "$registry" <values
		out_has 'line 5001: value: does not satisfy "pattern"'
		run -1 "$@" "$registry" --validate <<<'"x"'
		run -0 "$@" "$registry" --no-validate <<<'"x"'
		out ''
	done
}

@test "producer: refuses a placeholder for a decimal" {
	local value

	echo '["null",{"type":"bytes","logicalType":"decimal","precision":10}]' >d.avsc
	for value in '"N/A"' '"-"' '"abc"' '{"bytes":"null"}'; do
		run -1 produce --no-registry --value-schema d.avsc <<<"$value"
		out_has "stored as the bytes of a decimal"
	done
	run -0 produce --no-registry --value-schema d.avsc <<<$'{"bytes":"abc"}\n"\\u0001x"\n12\nnull'
	out ''
}

@test "copy: what --pipe has decoded is serialized again" {
	produce --registry "$REGISTRY" --value-schema r.avsc --value '{"n":1}'
	"$KAVKA_BIN" registry register --registry "$REGISTRY" "$T-avro-value" r.avsc
	set -- kav_b copy --quiet --offset 0 --registry "$REGISTRY" --value-format avro "$T"
	run -0 "$@" "$T-new" --pipe cat
	out ''
	run -0 "$@" "$T-avro" --pipe cat
	out ''
	cmp <(got "$T-avro") <(got "$T")
	cmp <(got "$T-new") <(got "$T")
}
