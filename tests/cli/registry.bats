# kavka registry, and keys and values by --key-format and --value-format.

load common
load listings

setup_file()
{
	suite_start
	KAVKA_REGISTRY_URL=$("$support_dir/schema-registry" start "$BATS_FILE_TMPDIR/registry" \
		"$BROKER" --topic "schemas-$$")
	export KAVKA_REGISTRY_URL
}

teardown_file()
{
	"$support_dir/schema-registry" stop "$BATS_FILE_TMPDIR/registry"
	suite_stop
}

setup()
{
	improvement
	fresh_name
	cat >user.avsc <<-'AVRO'
	{"type":"record","name":"User","namespace":"lab","fields":[
	 {"name":"name","type":"string"},{"name":"age","type":["null","int"],"default":null}]}
	AVRO
}

teardown()
{
	[ -z "${proxy_pid:-}" ] || kill "$proxy_pid"
}

use_proxy()
{
	"$support_dir/registry-proxy" "$KAVKA_REGISTRY_URL" >requests 3>&- &
	proxy_pid=$!
	wait_for 60 grep -qs / requests
	KAVKA_REGISTRY_URL=$(head -n 1 requests)
}

registry() { timeout 60 "$KAVKA_BIN" registry "$@"; }

produce() { timeout 60 "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" "$@"; }

# consume COUNT ARGS...
consume()
{
	timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --from-beginning \
		--max-messages "$@" 2>err
}

@test "registry: register, list, show, versions" {
	id=$(registry register "$T/a b" user.avsc)
	[ "$(registry register "$T/a b" user.avsc --json | jq -c '[.subject,.id,.type]')" = \
		"[\"$T/a b\",$id,\"AVRO\"]" ]
	registry list | grep -Fx "$T/a b"
	registry list --json | jq -se --arg s "$T/a b" --argjson id "$id" \
		'map(select(.subject == $s)) == [{subject: $s, version: 1, id: $id, type: "AVRO"}]'
	[ "$(registry show "$id" | jq -r .name)" = User ]
	registry show "$T/a b" 1 --json | jq -e '.schema | fromjson | .namespace == "lab"'
	registry versions "$T/a b" --output table | grep -F AVRO
	lists "$T/a" "$T/a" registry list
	registry delete "$T/a b"
	lists "$T/a" "" registry list
	lists "$T/a" "$T/a" registry list --deleted
}

@test "registry: --version selects the subject's version" {
	registry register "$T" user.avsc
	[ "$(registry show "$T" --version 1 | jq -r .name)" = User ]
	run -5 registry show "$T" --version 2
	run -2 registry delete "$T" 1 --version 2
	run -2 registry delete --regex "$T" --version 1
	run -5 registry delete "$T" --version 2
	registry delete "$T" --version 1
	run -5 registry show "$T" 1
}

@test "registry: what is not there is exit 5, in one line" {
	run registry show "$T"
	[ "$status" -eq 5 ]
	[[ "$output" == "kavka registry show: schema registry $KAVKA_REGISTRY_URL: Subject '$T' not found. (40401)" ]]
	run registry show 99999
	[ "$status" -eq 5 ]
}

@test "registry: check and compatibility" {
	registry register "$T" user.avsc
	[ "$(registry check "$T" user.avsc)" = compatible ]
	echo '{"type":"record","name":"User","fields":[{"name":"id","type":"int"}]}' >bad.avsc
	run registry check "$T" bad.avsc
	[ "$status" -eq 1 ]
	[[ "${lines[1]}" == "User.id: the reader's field has no default"* ]]
	run registry register "$T" bad.avsc
	[ "$status" -eq 1 ]
	[[ "$output" == *"subject $T: "*"incompatible"*"(409)"* ]]
	[ "$(registry compatibility "$T")" = BACKWARD ]
	registry compatibility "$T" full_transitive
	[ "$(registry compatibility "$T" --json | jq -c '[.compatibility,.default]')" = \
		'["FULL_TRANSITIVE",false]' ]
	run registry compatibility "$T" wide
	[ "$status" -eq 2 ]
}

@test "registry: a level without a subject needs --global, unless a subject has its name" {
	run -2 registry compatibility FULL
	[[ "$output" == *--global* ]]
	registry register forward user.avsc
	[ "$(registry compatibility forward)" = BACKWARD ]
}

@test "registry: check covers all versions where the registry can" {
	use_proxy
	echo '"int"' >int.avsc
	for subject in "$T" "$T-legacy"; do
		registry compatibility "$subject" NONE
		registry register "$subject" user.avsc
		registry register "$subject" int.avsc
		registry compatibility "$subject" BACKWARD_TRANSITIVE
	done
	run -1 registry check "$T" int.avsc
	run -0 registry check "$T-legacy" int.avsc
}

@test "registry: delete" {
	[ "$(registry register "$T" user.avsc --json | jq .version)" = 1 ]
	[ "$(registry delete "$T" --dry-run)" = "Would delete $T." ]
	[ "$(registry delete "$T" latest --dry-run --json | jq -c '[.versions,.dryRun]')" = '[[1],true]' ]
	run -5 registry delete "$T" --permanent --dry-run
	run -5 registry delete "$T" 2 --dry-run
	[ "$(registry delete "$T" --json | jq -c '[.subject,.versions]')" = "[\"$T\",[1]]" ]
	[ "$(registry versions "$T" --deleted --json | jq -c '[.version,.deleted]')" = '[1,true]' ]
	lacks_line "$T" registry list
}

@test "registry delete --regex: whole names, and referenced subjects last" {
	local name

	echo '{"type":"record","name":"Team","fields":[{"name":"lead","type":"lab.User"}]}' >t.avsc
	for name in "$T-a" "$T-d" "my-$T-a"; do
		registry register "$name" user.avsc
	done
	registry register "$T-b" t.avsc --reference "lab.User:$T-a:1"
	registry register "$T-c" t.avsc --reference "lab.User:$T-d:1"
	run -5 registry delete "$T-.*"
	run -5 registry delete --regex "$T"
	run -2 registry delete --regex "("
	run -2 registry delete --regex "$T-.*" "$T-a"
	run -5 registry delete --regex "$T-.*" --permanent
	run -0 registry delete --regex "$T-.*" --dry-run
	out "$(printf "Would delete $T-%s.\n" a b c d)"
	run script -qec "'$KAVKA_BIN' registry delete --regex '$T-.*'" /dev/null <<<n
	out_has "  $T-d"
	out_has "nothing was deleted"
	KAVKA_READ_ONLY=1 run -4 registry delete --regex "$T-.*"
	run --separate-stderr -7 registry delete --regex "$T-[abd]" --json
	[ "$(jq -r .subject <<<"$output" | xargs)" = "$T-b $T-a" ]
	err_has "$T-d: "
	run -0 registry delete --regex "$T-.*" --permanent
	out "$(printf "Deleted $T-%s.\n" b a)"
	echo protect=confirm >protected
	run -0 script -qec "'$KAVKA_BIN' registry delete --regex '$T-c' --command-config protected" \
		/dev/null <<<y
	out_has "Continue?"
	run -0 script -qec "'$KAVKA_BIN' registry delete --regex '$T-.*' --yes" /dev/null </dev/null
	[ "$(registry list | grep -F "$T")" = "my-$T-a" ]
}

@test "offsets --key: a key with a schema, which is never registered" {
	local key=(--key '{"name":"Ann"}' --key-format avro --key-schema user.avsc)

	topics --create --topic "$T" --partitions 12
	run -5 "$KAVKA_BIN" offsets -b "$BROKER" "$T" "${key[@]}"
	lacks_line "$T-key" registry list
	produce "${key[@]}" --value v
	[[ $("$KAVKA_BIN" offsets -b "$BROKER" "$T" "${key[@]}") == "$T":*:1 ]]
	[[ $("$KAVKA_BIN" offsets -b "$BROKER" "$T" "${key[@]:0:4}") == "$T":*:1 ]]
	[[ $("$KAVKA_BIN" offsets -b "$BROKER" "$T" "${key[@]:0:2}") == "$T":*:1 ]]
	run -1 "$KAVKA_BIN" offsets -b "$BROKER" "$T" --key Ann
	out_has "--key-format string"
	run -0 "$KAVKA_BIN" offsets -b "$BROKER" "$T" --key Ann --no-registry
	topics --create --topic "$T-plain" --partitions 12
	run -0 "$KAVKA_BIN" offsets -b "$BROKER" "$T-plain" --key Ann
}

@test "registry: deleting the latest version deletes only one if the request is repeated" {
	echo '"int"' >int.avsc
	use_proxy
	for subject in "$T" "$T-flaky"; do
		registry compatibility "$subject" NONE
		registry register "$subject" user.avsc
		registry register "$subject" int.avsc
	done
	[ "$(registry delete "$T" latest --json | jq -c .versions)" = '[2]' ]
	run -3 registry delete "$T-flaky" latest
	out_has "the outcome is unknown"
	[ "$(registry versions "$T" "$T-flaky" --json | jq -sc 'map(.version)')" = "[1,1]" ]
}

@test "registry: a reference that is not UTF-8 is refused" {
	run -2 registry register "$T" user.avsc --reference $'caf\xe9:part:1'
	[[ "$output" == *"--reference is not valid UTF-8"* ]]
}

@test "registry: an empty or dot operand does not reach the parent resource" {
	registry register "$T" user.avsc
	run -2 registry compatibility "" NONE
	[ "$(registry compatibility)" = BACKWARD ]
	run -2 registry delete "$T" ..
	registry list | grep -Fx "$T"
}

@test "registry: without an address it says where one may stand" {
	run env -u KAVKA_REGISTRY_URL "$KAVKA_BIN" registry list
	[ "$status" -eq 2 ]
	[[ "$output" == *"use --registry URL or set \$KAVKA_REGISTRY_URL"* ]]
}

@test "avro: lines in, lines out, with defaults and tombstones" {
	printf '1\t{"name":"Ann","age":5}\n2\t{"name":"Bob"}\n3\tNULL\n' >lines
	produce --value-format avro --value-schema user.avsc --key-format int \
		--reader-property parse.key=true --reader-property null.marker=NULL <lines
	consume 3 --value-format avro --key-format int --no-readable \
		--formatter-property print.key=true >out
	diff out - <<-'EOT'
	1	{"name":"Ann","age":{"int":5}}
	2	{"name":"Bob","age":null}
	3	null
	EOT
	# On the wire: magic, id, Avro; keys as IntegerSerializer writes them.
	id=$(registry register "$T-value" user.avsc)
	[ "$(consume 1 --output hex)" = "00000001 $(printf '00%08x' "$id")06416e6e020a" ] ||
		consume 1 --output hex | grep -F "$(printf '00%08x' "$id")06416e6e020a"
}

@test "avro: a topic is copied by a pipe" {
	printf '{"key":{"k":%d},"value":{"name":"N%d","age":{"int":%d}}}\n' {1..30} >lines
	echo '{"type":"record","name":"K","fields":[{"name":"k","type":"int"}]}' >key.avsc
	produce --input json --key-format AVRO --key-schema key.avsc --value-format avro \
		--value-schema user.avsc <lines
	consume 10 --{key,value}-format=avro --no-readable --output json | jq -c '{key,value}' >copy
	diff copy lines
}

@test "avro: a line that does not fit names its number and field; nothing of it is sent" {
	printf '{"name":"a"}\n{"nam":"b"}\n' >lines
	run produce --value-format avro --value-schema user.avsc <lines
	[ "$status" -ne 0 ]
	[[ "$output" == *"2"*"value: lab.User has no field nam; did you mean name?"* ]]
	consume 1 --value-format avro
}

@test "avro: bytes that are none name their place" {
	printf 'plain\n' | produce
	run consume 1 --value-format avro
	[ "$status" -ne 0 ]
	grep -F "$T-0@0: value: begins with 0x70, not with 0 and a schema id" err
}

@test "json-schema: checked, framed, and shown as it is" {
	echo '{"title":"P","type":"object"}' >p.json
	echo '{"x": 12345678901234567890.10}' | produce --value-format json-schema \
		--value-schema p.json
	[ "$(consume 1 --value-format registry)" = '{"x":12345678901234567890.10}' ]
	run produce --value-format json-schema --value-schema p.json <<<'{"x"}'
	[ "$status" -ne 0 ]
}

@test "avro: a schema file may use the types of its references" {
	echo '{"type":"record","name":"Team","fields":[{"name":"lead","type":"lab.User"}]}' >t.avsc
	registry register "$T-user" user.avsc
	run produce --value-format avro --value-schema t.avsc </dev/null
	[[ "$output" == *"no type 'lab.User' is defined"* ]]
	echo '{"lead":{"name":"Ann"}}' | produce --value-format avro --value-schema t.avsc \
		--subject-strategy TopicRecordName --reader-property \
		"value.refs=[{\"name\":\"lab.User\",\"subject\":\"$T-user\",\"version\":1}]"
	[ "$(consume 1 --value-format avro)" = '{"lead":{"name":"Ann","age":null}}' ]
	registry show "$T-Team"
}

@test "avro: a decimal whose bytes spell a number is copied by a pipe" {
	schema='{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}'
	echo 32230.93 | produce --value-format avro --value-schema "$schema"
	consume 1 --value-format avro --no-readable --output json >copy
	produce --input json --value-format avro <copy
	jq -c . copy >filtered
	run -1 produce --input json --value-format avro <filtered
	produce --input json --value-format avro --decimal-bytes <filtered
	[ "$(consume 3 --value-format hex | cut -c 11- | xargs)" = "312e35 312e35 312e35" ]
}

@test "avro: decimals of digits are bytes with --decimal-bytes, and --jq keeps all decimals" {
	schema='{"type":"array","items":{"type":"bytes","logicalType":"decimal","precision":9}}'
	printf '%s\n' '["123"]' '["2",3223093]' |
		produce --value-format avro --value-schema "$schema" --decimal-bytes
	consume 2 --no-readable --jq 'map(.)' >filtered
	produce --value-format avro --decimal-bytes <filtered
	[ "$(consume 4 --value-format hex | cut -c 11- | xargs)" = \
		"020631323300 04023206312e3500 020631323300 04023206312e3500" ]
}

@test "avro: --jq sees all fields, although a condition decodes only its own" {
	for fields in '{"name":"n","type":"int"}' '{"name":"s","type":"string","default":"x"},{"name":"n","type":"int"}'; do
		printf '{"n":%d}\n' 1 2 | produce --value-format avro \
			--value-schema '{"type":"record","name":"R","fields":['"$fields"']}'
	done
	[ "$(consume 2 --value-format avro --jq '.n > 1')" = $'{"n":2}\n{"s":"x","n":2}' ]
	[ "$(consume 2 --value-format avro --jq 'select(.n > 1) | keys')" = $'["n"]\n["n","s"]' ]
	[ "$(consume 2 --value-format avro --jq 'select(.n < 2) | [.]')" = $'[{"n":1}]\n[{"s":"x","n":1}]' ]
}

@test "avro: --jq is checked against each schema that occurs, with one warning for a mistake" {
	for fields in '{"name":"m","type":"int","default":0}' '{"name":"o","type":"int","default":0}'; do
		echo '{}' | produce --value-format avro --value-schema \
			'{"type":"record","name":"R","fields":['"$fields"']}'
	done
	consume 2 --jq '.n == null'
	[ "$(grep -c "has no field 'n'" err)" = 1 ]
}

@test "json-schema: the title is found and numbers are shown whatever the schema contains" {
	printf '%s' '{"title":"P","const":"\u0000","maximum":18446744073709551615}' >p.json
	echo '"\u0000"' | produce --value-format json-schema --value-schema p.json \
		--subject-strategy TopicRecordName
	registry show "$T-P" | grep -Fx '  "maximum": 18446744073709551615'
}

@test "registry: a malformed schema id or a file in Latin-1 is refused" {
	id=$(registry register "$T-value" user.avsc)
	run registry show $((id + 2 ** 32))
	[ "$status" -eq 5 ]
	run produce --value-format avro --reader-property value.schema.id=x7 <<<'{"name":"a"}'
	[[ "$output" == *"value.schema.id: 'x7' is not a schema id"* ]]
	printf '{"type":"int","doc":"\351"}' >latin1.avsc
	run registry register "$T" latin1.avsc
	[[ "$output" == *"latin1.avsc: is not valid UTF-8 at byte 21"* ]]
}

@test "avro: bytes alone are sent as they are" {
	echo '"a\u0000\u00ff"' | produce --value-format avro --value-schema '"bytes"'
	[ "$(consume 1 --value-format hex | cut -c 11-)" = 6100ff ]
	[ "$(consume 1 --value-format avro | jq -c .)" = "$(printf '"a\\u0000\303\277"')" ]
}

@test "avro: a registered schema may have names that the specification does not allow" {
	cat >old.avsc <<-'AVRO'
	{"type":"record","name":"1st-order","namespace":"my-shop","fields":[
	 {"name":"net-price","type":["null","int"]}]}
	AVRO
	registry register "$T-value" old.avsc
	echo '{"net-price":5}' | produce --value-format avro
	[ "$(consume 1 --value-format avro)" = '{"net-price":5}' ]
}

proto()
{
	cat >order.proto <<-'PROTO'
	syntax = "proto3";
	package lab;
	import "google/protobuf/timestamp.proto";
	enum Size { SMALL = 0; LARGE = 1; }
	message Order {
	  string item_name = 1;
	  int64 amount = 2;
	  Size size = 3;
	  google.protobuf.Timestamp at = 4;
	  map<string, bytes> labels = 5;
	  oneof paid { bool cash = 6; string card = 7; }
	}
	message Refund { string reason = 1; }
	PROTO
}

@test "protobuf: shown with names and bytes, and copied by them" {
	proto
	cat >lines <<-'EOT'
	{"itemName":"a","amount":"5","size":"LARGE","at":"1970-01-01T00:00:07Z","labels":{"x":"AAE="}}
	{"@type":"lab.Refund","reason":"late"}
	{"indexes":[1],"data":"CgRsYXRl"}
	EOT
	produce --value-format protobuf --value-schema order.proto <lines
	consume 3 --value-format protobuf --no-readable >out
	sed "s/SUBJECT/$T-value/" >wanted <<-'EOT'
	{"message":"lab.Order","subject":"SUBJECT","fields":{"item_name":"a","amount":5,"size":"LARGE","4":{"1":7},"labels":{"x":"AAE="}},"indexes":[0],"data":"CgFhEAUYASICCAcqBwoBeBICAAE="}
	{"message":"lab.Refund","subject":"SUBJECT","fields":{"reason":"late"},"indexes":[1],"data":"CgRsYXRl"}
	{"message":"lab.Refund","subject":"SUBJECT","fields":{"reason":"late"},"indexes":[1],"data":"CgRsYXRl"}
	EOT
	diff out wanted
	consume 3 --value-format registry --no-readable | diff - wanted
	produce --value-format protobuf <out
	consume 6 --value-format protobuf --no-readable | tail -n 3 | diff - wanted
}

@test "protobuf-json: fields in, fields out" {
	proto
	cat >lines <<-'EOT'
	{"itemName":"a","amount":"5","size":"LARGE","at":"2026-08-01T00:00:00Z","labels":{"x":"AAE="},"card":""}
	{"item_name":"b","amount":6,"size":0}
	{"@type":"lab.Refund","reason":"late"}
	EOT
	produce --value-format protobuf-json --value-schema order.proto <lines
	echo '{"reason":"broken"}' | produce --value-format protobuf-json --value-message lab.Refund
	consume 4 --value-format protobuf-json >out
	diff out - <<-'EOT'
	{"itemName":"a","amount":"5","size":"LARGE","at":"2026-08-01T00:00:00Z","labels":{"x":"AAE="},"card":""}
	{"itemName":"b","amount":"6","size":"SMALL","labels":{}}
	{"@type":"lab.Refund","reason":"late"}
	{"@type":"lab.Refund","reason":"broken"}
	EOT
	produce --value-format protobuf-json <out
	consume 8 --value-format protobuf-json | tail -n 4 | diff - out
}

@test "protobuf: RecordName names the subject after --value-message" {
	echo "syntax = 'proto3'; package p$$; message A {} message B { int32 n = 1; }" >two.proto
	args=(--value-format protobuf-json --value-message "p$$.B" --subject-strategy RecordName)
	produce "${args[@]}" --value-schema two.proto <<<'{"n":1}'
	produce "${args[@]}" <<<'{"n":2}'
	[ "$(consume 2 --value-format protobuf --no-readable | jq -r .subject | uniq)" = "p$$.B" ]
}

@test "protobuf: each line's message names its subject" {
	echo 'message A {} message B {} message C {}' >abc.proto
	args=(--value-format protobuf --subject-strategy TopicRecordName)
	printf '%s\n' '{"@type":"B"}' '' '{"indexes":[2],"data":""}' |
		produce "${args[@]}" --value-schema abc.proto
	[ "$(registry list | grep -F "$T-" | xargs)" = "$T-B $T-C" ]
	echo 'message D {}' >d.proto
	registry register "$T-D" d.proto
	printf '%s\n' '{"@type":"x/D"}' '{}' | produce "${args[@]}" --value-message C
	printf '%s\n' '{"message":"D","indexes":[0],"data":""}' '{"@type":"B"}' | produce "${args[@]}"
	[ "$(consume 6 --value-format protobuf --no-readable | jq -r .message | xargs)" = "B C D C D B" ]
}

@test "protobuf: a schema with a syntax error is refused with its position" {
	printf 'message A {\n  int32 a = 1\n}\n' >broken.proto
	run produce --value-format protobuf --value-schema broken.proto <<<'{}'
	[ "$status" -ne 0 ]
	[[ "$output" == *"broken.proto: line 3, column 1: expected ';', found '}'"* ]]
}

@test "protobuf: a line that does not fit names its number and field" {
	proto
	printf '{"amount":1}\n{"amont":2}\n' >lines
	run produce --value-format protobuf --value-schema order.proto <lines
	[ "$status" -ne 0 ]
	[[ "$output" == *"line 2: value: lab.Order has no field amont; did you mean amount?"* ]]
	run produce --value-format protobuf --value-schema order.proto <<<'{"labels":{"x":5}}'
	[ "$status" -ne 0 ]
	[[ "$output" == *"line 1: value: labels: x: expected base64, got a number"* ]]
}

@test "a record with schema ids in headers is readable after it is produced again" {
	id=$(registry register "$T-value" user.avsc)
	registry register "$T-key" user.avsc
	formats=(--key-format avro --value-format avro)
	jq -nc --arg id "$(printf '00%08x' "$id")" '{
		key: "026100", keyEncoding: "hex", value: "026200", valueEncoding: "hex",
		headers: [{key: ("__key_schema_id", "h", "__value_schema_id"), value: $id,
			valueEncoding: "hex"}]}' | produce --input json "${formats[@]}"
	consume 1 --json "${formats[@]}" >line
	produce --input json "${formats[@]}" <line
	consume 2 --json "${formats[@]}" | jq -c '[.key.name, .value.name, .headers[].key]' >out
	diff out - <<-'EOT'
	["a","b","__key_schema_id","h","__value_schema_id"]
	["a","b","h"]
	EOT
}

@test "formats: a word that is none, and a schema without a format" {
	run produce --value-format avr <<<x
	[ "$status" -eq 2 ]
	[[ "$output" == *"did you mean avro?"* ]]
	run produce --value-schema '"int"' <<<1
	[ "$status" -eq 2 ]
	run -2 produce --value-format registry --reader-property value.schema='"int"' <<<1
}

@test "an empty --value-schema does not select the latest schema" {
	registry register "$T-value" user.avsc
	run -2 produce --value-format avro --value-schema '' <<<'{"name":"Ann"}'
	[[ "$output" == *"--value-schema is empty"* ]]
}

@test "the registry may stand in a profile" {
	export XDG_CONFIG_HOME=$BATS_TEST_TMPDIR
	"$KAVKA_BIN" profile add lab -b "$BROKER" schema.registry.url="$KAVKA_REGISTRY_URL"
	env -u KAVKA_REGISTRY_URL "$KAVKA_BIN" registry list --profile lab
	echo '{"name":"Ann"}' | env -u KAVKA_REGISTRY_URL "$KAVKA_BIN" producer --profile lab \
		--topic "$T" --value-format avro --value-schema user.avsc
	[ "$(consume 1 --value-format avro)" = '{"name":"Ann","age":null}' ]
}

@test "registry: a profile or config file that is missing does not select another registry" {
	export XDG_CONFIG_HOME=$BATS_TEST_TMPDIR
	registry register "$T" user.avsc
	run ! registry delete "$T" --profile stagign
	[[ "$output" == *"profile 'stagign' does not exist"* ]]
	run ! registry delete "$T" --profile ""
	run ! registry delete "$T" --command-config missing.properties
	[[ "$output" == *missing.properties* ]]
	KAVKA_BOOTSTRAP_SERVERS='' KAVKA_PROFILE=stagign run ! registry delete "$T"
	registry list | grep -Fx "$T"
}

@test "a config file from a pipe names both the cluster and the registry" {
	config=$(printf '%s\n' "bootstrap.servers=$BROKER" "schema.registry.url=$KAVKA_REGISTRY_URL")
	# The fallback is not a broker.
	export KAVKA_BOOTSTRAP_SERVERS=${KAVKA_REGISTRY_URL#http://}
	unset KAVKA_REGISTRY_URL
	timeout 60 "$KAVKA_BIN" producer --command-config <(echo "$config") --topic "$T" \
		--value-format avro --value-schema user.avsc <<<'{"name":"Ann"}'
	[ "$(consume 1 --command-config <(echo "$config") --value-format avro)" = \
		'{"name":"Ann","age":null}' ]
	registry list --command-config - <<<"$config" | grep -Fx "$T-value"
}

@test "a data contract rule is reported once, and the records pass unchanged" {
	local warning="rule 'encrypt', which is not applied"

	python3 "$support_dir/../unit/lib/schema/registry_mock.py" url 3>&- &
	proxy_pid=$!
	wait_for 60 test -s url
	KAVKA_REGISTRY_URL=$(cat url)
	curl -fsS "$KAVKA_REGISTRY_URL/subjects/$T-value/versions" -d '{"schema":"\"int\"",
		"ruleSet":{"domainRules":[{"name":"encrypt","mode":"WRITEREAD"}]}}'
	seq 2 | produce --value-format avro 2>err
	[ "$(grep -c "$warning" err)" = 1 ]
	[ "$(consume 2 --value-format avro | sort)" = "$(seq 2)" ]
	[ "$(grep -c "$warning" err)" = 1 ]
}

@test "registry: a producer looks schemas up in a read-only registry, but registers none" {
	local produce=("$KAVKA_BIN" producer "$T" -b "$BROKER" --value-format avro --value-schema user.avsc)

	export XDG_CONFIG_HOME=$PWD/config
	mkdir -p config/kavka
	printf '%s\n' '[prod]' protect=read-only "schema.registry.url=$KAVKA_REGISTRY_URL" >config/kavka/config
	run -4 "${produce[@]}" <<<'{"name":"a"}'
	out_has "POST /subjects/$T-value/versions"
	XDG_CONFIG_HOME=$PWD/none "$KAVKA_BIN" registry register "$T-value" user.avsc
	run -0 "${produce[@]}" <<<'{"name":"a"}'
	run -0 "$KAVKA_BIN" registry check "$T-value" user.avsc
	run -4 "$KAVKA_BIN" registry register "$T-value" user.avsc
}
