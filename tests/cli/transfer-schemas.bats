#!/usr/bin/env bats
# copy, migrate and restore between clusters that each have their own schema registry.
# bats file_tags=slow

# shellcheck disable=SC2154  # support_dir is set by env.sh
load common
load transfer

ORDER='{"type":"record","name":"Order","fields":[{"name":"cents","type":"long"}]}'
PERSON='{"type":"record","name":"Person","fields":[{"name":"age","type":"int"}]}'

# registries [TOPIC]: an empty one in each cluster's profile. The source gets an order with the id 1.
registries()
{
	local side url

	export XDG_CONFIG_HOME=$PWD/config
	for side in "prod=$BROKER" "test=$OTHER"; do
		url=$("$support_dir/schema-registry" start "${side%=*}" "${side#*=}" --topic "${1:-$T.schemas}")
		pids+=("$(cat "${side%=*}/pid")")
		"$KAVKA_BIN" profile add "${side%=*}" -b "${side#*=}" "schema.registry.url=$url"
	done
	create a "$T"
	order "$T"
}

order() { on prod producer "$1" --value-format avro --value-schema "$ORDER" <<<'{"cents":450}'; }

peak_kilobytes()
{
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:quarantine_size_mb=0 python3 - "$@" <<-'END'
		import resource, subprocess, sys
		subprocess.check_call(sys.argv[1:], stdout=sys.stderr)
		print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
	END
}

on() { timeout 120 "$KAVKA_BIN" "${@:2}" --profile "$1"; }

copy() { on prod copy "$T" "$T-$1" --to-profile test "${@:2}"; }

migrate() { on prod migrate --to test --topic "$@"; }

register() { on test registry register "$1" <(echo "$2"); }

# api SIDE METHOD PATH [BODY]
api()
{
	curl -sf -X "$2" -H 'Content-Type: application/json' ${4:+-d "$4"} "$(cut -d ' ' -f 1 "$1/out")$3"
}

# version SIDE SUBJECT FIELDS [JQ]: registers a record of these longs, and prints its id. A field
# that ends in ? has a default. JQ edits the request.
version()
{
	api "$1" POST "/subjects/$2/versions" "$(jq -nc --arg fields "$3" '{schema: {type: "record",
		name: "R", fields: [$fields | splits(" ") | {name: rtrimstr("?"), type: "long"} +
		if endswith("?") then {default: 0} else {} end]}} | '"${4:-.}"' | .schema |= tojson')" | jq .id
}

# referrer ADDRESS_VERSION: the JQ that makes the record an Order with a reference to it.
referrer()
{
	echo '.schema = {type: "record", name: "Order", fields: [{name: "to", type: "R"}]} |
		.references = [{name: "R", subject: "address", version: '"$1"'}]'
}

# versions SIDE SUBJECT: the fields of each live version.
versions()
{
	local number

	for number in $(api "$1" GET "/subjects/$2/versions" | jq '.[]'); do
		api "$1" GET "/subjects/$2/versions/$number/schema" | jq -r '[.fields[].name] | add'
	done | xargs
}

level() { api "$1" GET "/config/$2?defaultToGlobal=true" | jq -r .compatibilityLevel; }

# subjects: two registries whose ids differ, and an empty source $T.
subjects()
{
	registries
	register people-value "$PERSON"
	T=$T-s
	a topics create "$T" -p 1 --wait
}

# send ID HEX: a record of the source.
send() { printf '00%08x%s\n' "$1" "$2" | a producer "$T" --value-format hex; }

# copied NAME: the decoded values of a target.
copied() { on test consumer "$T-$1" --from-beginning -e -q | paste -sd ' '; }

@test "migrate refuses an id that is another schema in the target's registry" {
	local text="keep schema id 1, which is another schema"

	registries
	register people-value "$PERSON"
	run -1 migrate "$T" --dry-run
	run -1 migrate "$T"
	out_has "the values of $T $text"
	warns "the values of $T $text" migrate "$T" --force
	run -0 migrate "$T" --verify --no-strict
	out_has "but its schema ids differ"
	[[ $output != *agree* ]]
	run -1 --separate-stderr migrate "$T" --verify --json
	out_has '{"type":"hazard","hazard":"schemaIds",'
}

@test "copy: values get the ids of the target's registry, unless the job began without them" {
	local name

	registries
	register people-value "$PERSON"
	is_silent copy whole --dry-run
	is_silent copy whole
	is_silent copy single --rate 1000
	is_silent copy piped --json --pipe cat
	for name in whole single piped; do
		on test consumer "$T-$name" --offset 0 --exit --value-format auto | grep -x '{"cents":450}'
	done
	run -1 copy whole --no-registry
	out_has "needs both registries"

	is_silent copy kept --no-registry
	order "$T"
	is_silent copy kept
	[ "$(on test consumer "$T-kept" --offset 3 --exit --value-format hex | uniq)" = 00000000018407 ]
}

@test "copy: translates references, and an id in a header" {
	local url

	registries
	register people-value "$PERSON"
	url=$(cut -d ' ' -f 1 prod/out)
	jq -n '{schema: ({type: "record", name: "Cart", fields: [{name: "o", type: "Order"}]} | tojson),
		references: [{name: "Order", subject: $subject, version: 1}]}' --arg subject "$T-value" |
		curl -sf -H 'Content-Type: application/json' -d @- "$url/subjects/$T-cart-value/versions"
	a topics create "$T-cart" -p 1 --wait
	on prod producer "$T-cart" --value-format avro <<<'{"o":{"cents":1}}'
	a producer "$T-cart" --input json <<<'{"value":"\u0004","headers":[{"key":"h","value":"1"},'\
'{"key":"__value_schema_id","value":"\u0000\u0000\u0000\u0000\u0002"}]}'
	on prod copy "$T-cart" "$T-cart" --to-profile test
	run -0 on test consumer "$T-cart" --exit -q -f '%s %h\n'
	out '{"o":{"cents":1}} '$'\n''{"o":{"cents":2}} h=1'
}

@test "copy: a subject travels in order, with its metadata and its level" {
	local one two

	subjects
	api prod PUT /config '{"compatibility":"FORWARD"}'
	one=$(version prod "$T-value" a '.metadata.properties.owner = "billing"')
	two=$(version prod "$T-value" "a b")
	version prod "$T-value" "a b c"
	send "$two" 0204
	send "$one" 06
	# Into a topic that exists, it is a record that brings the subject.
	b topics create "$T-given" -p 1 --wait
	run -0 copy given --dry-run
	out_has "would register schemas for subject $T-given-value"
	[ "$(api test GET /subjects)" = '["people-value"]' ]
	is_silent copy made
	is_silent copy given
	b topics create "$T-selected" -p 1 --wait
	is_silent copy selected --jq 'select(.a > 0)'
	for name in made given selected; do
		[ "$(copied "$name")" = '{"a":1,"b":2} {"a":3}' ]
		[ "$(versions test "$T-$name-value") $(level test "$T-$name-value")" = "a ab abc FORWARD" ]
	done
	api test GET "/subjects/$T-given-value/versions/1" | jq -e '.metadata.properties.owner == "billing"'

	version prod "$T-value" "a b c d"
	send "$(version prod "$T-value" "a b c d e")" 0202020202
	is_silent copy given
	[ "$(versions test "$T-given-value")" = "a ab abc abcd abcde" ]
}

@test "copy: a subject travels although its history violates its level" {
	subjects
	api prod PUT "/config/$T-value" '{"compatibility":"NONE"}'
	version prod "$T-value" a
	send "$(version prod "$T-value" b)" 02
	api prod PUT "/config/$T-value" '{"compatibility":"FULL"}'
	is_silent copy to
	[ "$(versions test "$T-to-value") $(level test "$T-to-value")" = "a b FULL" ]
}

@test "copy: an existing subject keeps its level and its latest version" {
	local old

	subjects
	api prod PUT /config '{"compatibility":"FULL"}'
	old=$(version prod "$T-value" a)
	send "$(version prod "$T-value" "a b?")" 0204
	send "$old" 06
	version test "$T-to-value" "a b?"
	# Taking back its own version is no loss that would need a confirmation.
	"$KAVKA_BIN" profile set test protect=confirm
	is_silent copy to
	[ "$(copied to)" = '{"a":1,"b":2} {"a":3}' ]
	[ "$(versions test "$T-to-value") $(level test "$T-to-value")" = "ab BACKWARD" ]

	version test "$T-other-value" z
	run -1 copy other --dry-run
	out_has "subject $T-other-value: the schema is incompatible"
	run -1 copy other
	out_has "subject $T-other-value"
	[ "$(versions test "$T-other-value") $(level test "$T-other-value")" = "z BACKWARD" ]

	api test PUT /mode '{"mode":"READONLY"}'
	is_silent copy to --group again --offset beginning --dry-run
	run -1 copy new --dry-run
	out_has "subject $T-new-value: the schema registry is in READONLY mode"
}

@test "copy: an older version does not displace what an existing subject has" {
	local name owned='.metadata.properties.owner = "billing"'

	subjects
	api prod PUT /config '{"compatibility":"FORWARD"}'
	version prod "$T-value" a "$owned"
	send "$(version prod "$T-value" "a b" "$owned")" 0204
	version test "$T-own-value" "a b" '.schema.doc = "Ours."'
	version test "$T-bare-value" "a b"
	for name in own bare; do
		is_silent copy "$name"
		[ "$(versions test "$T-$name-value")" = "ab ab" ]
	done

	# The records of a version that the target has without its metadata keep that id.
	version test "$T-both-value" a
	api test PUT "/config/$T-both-value" '{"compatibility":"FORWARD"}'
	version test "$T-both-value" "a b"
	api test PUT "/config/$T-both-value" '{"compatibility":"BACKWARD"}'
	send "$(version prod "$T-value" a "$owned")" 06
	is_silent copy both --offset 1
	[ "$(versions test "$T-both-value")" = "a ab ab" ]
}

@test "copy: a schema that the source has registered again stays live, and is the latest" {
	subjects
	send "$(version prod "$T-value" a)" 02
	version prod "$T-value" "a b?"
	version prod "$T-value" a '.version = -1'
	is_silent copy back
	[ "$(versions test "$T-back-value")" = "ab a" ]
	[ "$(copied back)" = '{"a":1}' ]

	api prod DELETE "/subjects/$T-value/versions/1"
	api prod DELETE "/subjects/$T-value/versions/2"
	is_silent copy again
	[ "$(versions test "$T-again-value")" = a ]
}

@test "copy: a key keeps the id that the target has for its schema without metadata" {
	local theirs

	subjects
	printf '00%08x02:00\n' "$(version prod "$T-key" k '.metadata.properties.owner = "billing"')" |
		a producer "$T" -K: --key-format hex --value-format hex
	theirs=$(version test "$T-to-key" k)
	is_silent copy to
	run -0 on test consumer "$T-to" --from-beginning -e -q --key-format hex -f '%k\n'
	out "$(printf '00%08x02' "$theirs")"
}

@test "copy: a Protobuf import travels with an edited value, but not in a dry run" {
	subjects
	api prod POST /subjects/money.proto/versions "$(jq -n '{schemaType: "PROTOBUF",
		schema: "syntax = \"proto3\"; message Money { int32 cents = 1; }"}')"
	api prod POST "/subjects/$T-value/versions" "$(jq -n '{schemaType: "PROTOBUF",
		schema: "syntax = \"proto3\"; import \"money.proto\";
			message Order { Money total = 1; string email = 2; }",
		references: [{name: "money.proto", subject: "money.proto", version: 1}]}')"
	on prod producer "$T" --value-format protobuf-json <<<'{"total":{"cents":1},"email":"x@y"}'
	is_silent copy to --jq 'del(.email)' --dry-run
	[ "$(api test GET /subjects)" = '["people-value"]' ]
	is_silent copy to --jq 'del(.email)'
	[ "$(copied to)" = '{"total":{"cents":1}}' ]
}

@test "copy: soft-deleted versions and references get ids, and stay deleted" {
	subjects
	version prod address a
	send "$(version prod "$T-value" "" "$(referrer 1)")" 02
	api prod DELETE "/subjects/$T-value/versions/1"
	api prod DELETE /subjects/address/versions/1
	version prod address b
	send "$(version prod "$T-value" c)" 04
	send "$(version prod "$T-value" "c d?")" 0608
	api prod DELETE "/subjects/$T-value/versions/3"
	is_silent copy to
	[ "$(copied to)" = '{"to":{"a":1}} {"c":2} {"c":3,"d":4}' ]
	[ "$(versions test "$T-to-value")" = c ]
	[ "$(versions test address)" != a ]
	is_silent copy to --group again --offset beginning
	[ "$(api test GET "/subjects/$T-to-value/versions?deleted=true")" = "[1,2,3]" ]
}

@test "copy: versions that differ only in their references stay apart" {
	subjects
	version prod address a
	version prod address "a b?"
	send "$(version prod "$T-value" "" "$(referrer 1)")" 02
	send "$(version prod "$T-value" "" "$(referrer 2)")" 0406
	is_silent copy to --dry-run
	is_silent copy to
	[ "$(copied to)" = '{"to":{"a":1}} {"to":{"a":2,"b":3}}' ]
	[ "$(versions test address)" = "a ab" ]
}

@test "copy: the subjects of other strategies keep their names" {
	subjects
	version prod "$T-app.Paid" a
	send "$(version prod "$T-app.Paid" "a b?")" 0204
	send "$(version prod app.Sent c)" 06
	is_silent copy to
	[ "$(copied to)" = '{"a":1,"b":2} {"c":3}' ]
	[ "$(versions test "$T-app.Paid"), $(versions test app.Sent)" = "a ab, c" ]
	[ -z "$(versions test "$T-to-value")" ]
}

@test "copy: a record with the schema of another topic brings that subject as far as it needs" {
	subjects
	version prod first-value a
	send "$(version prod first-value "a b?")" 0204
	version prod first-value "a b? c?"
	is_silent copy to
	[ "$(versions test "$T-to-value")" = "a ab" ]
}

@test "copy: a GUID stays if the target has it, and else becomes its id" {
	local guid

	subjects
	version prod address a
	version prod address "a b?"
	version prod "$T-value" "" "$(referrer 2)"' | .metadata.properties.owner = "billing"'
	guid=$(api prod GET "/subjects/$T-value/versions/1" | jq -r '.guid | gsub("-"; "")')
	a producer "$T" --value-format hex <<<"01${guid}0204"
	is_silent copy same
	[ "$(on test consumer "$T-same" --from-beginning -e -q --value-format hex)" = "01${guid}0204" ]
	[ "$(copied same)" = '{"to":{"a":1,"b":2}}' ]

	# Here the reference gets another version.
	api test DELETE "/subjects/$T-same-value"
	api test DELETE "/subjects/$T-same-value?permanent=true"
	api test DELETE /subjects/address
	is_silent copy other
	[ "$(copied other)" = '{"to":{"a":1,"b":2}}' ]
}

@test "copy: within one registry, a target that it creates gets the subject and follows it" {
	local name

	subjects
	api prod PUT "/config/$T-value" '{"compatibility":"FORWARD"}'
	version prod "$T-key" k
	send "$(version prod "$T-value" a)" 02
	a topics create "$T-given" -p 1 --wait
	version prod "$T-taken-value" "a z?"
	on prod copy "$T" "$T-made" --dry-run
	[ -z "$(versions prod "$T-made-value")" ]
	for _ in 1 2; do
		for name in made given taken; do
			is_silent on prod copy "$T" "$T-$name"
		done
		version prod "$T-value" "a b"
	done
	[ "$(versions prod "$T-made-value") $(level prod "$T-made-value")" = "a ab FORWARD" ]
	[ "$(versions prod "$T-made-key")" = k ]
	[ "$(versions prod "$T-given-value"),$(versions prod "$T-taken-value")" = ,az ]

	# A condition is no edit, and a plain record among the others stays plain.
	a producer "$T" --value '{"a":1}' --no-registry
	is_silent on prod copy "$T" "$T-selected" --jq '.a == 1'
	[ "$(versions prod "$T-selected-value")" = "a ab" ]
	a consumer "$T-selected" --from-beginning -e -q --no-registry | grep -x '{"a":1}'

	# Another cluster may have another registry.
	is_silent on prod copy "$T" "$T-far" --to "$OTHER" --force
	[ -z "$(versions prod "$T-far-value")" ]
}

@test "copy: within one registry, a refusal or an outage does not stop the records" {
	local url

	subjects
	url=$(cut -d ' ' -f 1 prod/out)
	send "$(version prod "$T-value" a)" 02
	api prod PUT /mode '{"mode":"READONLY"}'
	run -0 on prod copy "$T" "$T-refused"
	out_has "cannot transfer subject $T-refused-value"
	api prod PUT /mode '{"mode":"READWRITE"}'
	"$KAVKA_BIN" profile add guarded -b "$OTHER" "schema.registry.url=$url" protect=read-only
	run -0 on prod copy "$T" "$T-guarded"
	out_has "the schema registry has protect=read-only"
	"$support_dir/schema-registry" stop prod
	run -0 on prod copy "$T" "$T-down"
	out_has "cannot transfer subject $T-down-key"
	out_has "Copied 1 record"
	KAVKA_REGISTRY_URL=http://[ is_silent a copy "$T" "$T-invalid"
}

@test "copy: a key that gets another id is placed by its new bytes" {
	registries
	register people-value "$PERSON"
	a topics create "$T-keys" -p 5 --wait
	set -- "$T-keys" -K: --key-format avro --key-schema '"string"' --value-format string
	seq -f '"user%g":1' 20 >keys
	on prod producer "$@" <keys
	on prod copy "$1" "$1" --to-profile test
	on test producer "$@" <keys
	run -0 on test consumer "$1" --from-beginning -e -q --key-format avro -f '%k %p\n'
	[ "${#lines[@]} $(sort -u <<<"$output" | wc -l)" = "40 20" ]
}

@test "migrate: the false ids of some topics hide no id of another" {
	local i

	registries
	for i in 0 1 2 3; do
		a topics create "$T-$i" -p 1 --wait
		seq $((i * 20 + 1)) $((i * 20 + 20)) | xargs printf '00%08xffffff\n' |
			a producer "$T-$i" --value-format hex
	done
	create a "$T-real"
	order "$T-real"
	warns "the values of $T-real keep" migrate "$T-.*" --dry-run --force
}

@test "migrate: a sample of large records is not held in memory" {
	local before after i

	registries
	a topics create "$T-large" -p 10 --wait
	set -- "$KAVKA_BIN" migrate --profile prod --to test --dry-run --force --topic
	for i in {0..9}; do
		printf '\0\0\0\0\1%500000d\n' {1..20} |
			a producer "$T-large" --partition "$i" --compression-codec zstd -D '\n'
	done
	before=$(peak_kilobytes "$@" "$T")
	after=$(peak_kilobytes "$@" "$T-large")
	echo "$before kB, then $after kB with a sample of 100 MB"
	((after - before < 50000))
}

@test "copy: ids are translated for each type of schema" {
	local format
	local -A schemas=([avro]=$ORDER [json-schema]='{"type":"object"}'
		[protobuf-json]='syntax = "proto3"; message Order { int32 cents = 1; }')

	registries
	register people-value "$PERSON"
	for format in "${!schemas[@]}"; do
		set -- "$T-$format" --value-format "$format"
		a topics create "$1" -p 1 --wait
		on prod producer "$@" --value-schema "${schemas[$format]}" <<<'{"cents":450}'
		# So that the schema gets another id than in the source.
		register "$format" "{\"type\":\"fixed\",\"name\":\"Gap\",\"size\":${#format}}"
		is_silent on prod copy "$1" "$1" --to-profile test
		[ "$(on test consumer "$@" --from-beginning --exit | jq .cents)" = 450 ]
	done
}

@test "copy and migrate accept an equivalent schema and false ids" {
	registries
	register orders-value "$(jq '.doc = "An order."' <<<"$ORDER")"
	printf '%s\n' 0000000001ffff 0000019000000000 | a producer "$T" --value-format hex
	is_silent copy same
	on test consumer "$T-same" --from-beginning -e --value-format hex | grep -x 0000019000000000
	is_silent migrate "$T"
}

@test "migrate warns of a missing id, unless the registry's topic is migrated" {
	registries _schemas
	warns "the values of $T keep schema id 1, which does not exist" migrate "$T" --dry-run
	run -0 migrate "$T,_schemas" --dry-run
	out_has "$T"
	[[ $output != *"schema id"* ]]

	# A copy that does not know the target's registry compares the topics.
	unset XDG_CONFIG_HOME
	is_silent a copy "$T" "$T-unused" --to "$OTHER"
	XDG_CONFIG_HOME=$PWD/config register people-value "$PERSON"
	run -1 a copy "$T" "$T-other" --to "$OTHER"
	out_has "schema id 1 of $T is another schema"
	is_silent a copy "$T" "$T-other" --to "$OTHER" --no-registry
}

@test "restore warns of schema ids that reach another cluster's registry without their schemas" {
	registries
	create a "$T-plain"
	create a "$T._schemas"
	on prod backup saved -t "$T,$T-plain,$T._schemas"
	warns "the records of $T keep their schema ids" on test restore saved -t "$T" --dry-run
	is_silent on test restore saved -t "$T,$T._schemas" --dry-run
	is_silent on test restore saved -t "$T-plain"
	OTHER=$("$support_dir/kavka-broker" start b) is_silent b restore saved -t "$T" --dry-run
	is_silent on prod restore saved -t "$T" --as "$T-again"
	run -0 --separate-stderr on test restore saved -t "$T" --json
	out_has '{"kind":"hazard","hazard":"uncheckedSchemaIds",'
	is_silent on test restore saved -t "$T"

	# As in a cluster that was rebuilt with the same id.
	a topics delete "$T._schemas" --wait --force
	create a "$T._schemas"
	warns "the records of $T-new keep" on prod restore saved -t "$T" --as "$T-new"
}
