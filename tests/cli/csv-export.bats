#!/usr/bin/env bats
# If these fail: a CSV export stops at a record of a newer schema, or loses a field of an older one.

# shellcheck disable=SC2154  # stderr is set by run
load common

setup_file()
{
	suite_start
	suite_registry_start KAVKA_REGISTRY_URL
}

setup()
{
	improvement
	fresh_name
	k topics create "$T" -p 1 --wait
}

k() { timeout 60 "$KAVKA_BIN" "$1" -b "$BROKER" "${@:2}"; }

# send FORMAT SCHEMA VALUE [OPTION...]
send() { k producer "$T" --quiet --value-format "$1" --value-schema "$2" --value "$3" "${@:4}"; }

export_csv() { run -0 --separate-stderr k consumer "$T" --exit --output csv "$@"; }

# An Avro record of optional integers with these names.
avro()
{
	local fields

	printf -v fields '{"name":"%s","type":["null","int"],"default":null},' "$@"
	echo "{\"type\":\"record\",\"name\":\"R\",\"fields\":[${fields%,}]}"
}

@test "CSV export: the columns are those of the latest Avro schema, then of the first record" {
	send avro "$(avro id old)" '{"id":1,"old":5}' --key 1
	send avro "$(avro new id)" '{"new":7,"id":2}' --key 2
	export_csv
	out $'new,id,old\n,1,5\n7,2,'
	export_csv --key-column id --jq values
	out $'id,new,old\n1,,5\n2,7,'
	export_csv --max-messages 1
	out $'new,id,old\n,1,5'
	[[ $stderr != *"no record had"* ]]
	export_csv --columns id
	out $'id\n1\n2'
	export_csv --jq '{id}'
	out $'id\n1\n2'
}

@test "CSV export: a JSON Schema gives a column to a property that the first record lacks" {
	send json-schema '{"properties":{"id":{},"city":{}}}' '{"id":1}' --value '{"id":2,"city":"Oslo"}'
	export_csv
	out $'id,city\n1,\n2,Oslo'
}

@test "CSV export: a JSON Schema's properties may be behind a reference, and in several parts" {
	# shellcheck disable=SC2016  # $ref is JSON Schema's
	local schema='{"$ref":"#/definitions/user","definitions":{"user":{"allOf":[
		{"properties":{"id":{}}},{"type":"object","properties":{"id":{},"city":{}}}],
		"not":{"properties":{"secret":{}},"required":["secret"]}}}}'

	send json-schema "$schema" '{"id":1}' --value '{"id":2,"city":"Oslo"}'
	export_csv
	out $'id,city\n1,\n2,Oslo'
}

@test "CSV export: of a Protobuf schema, the columns are those of the first record's message" {
	local start='syntax = "proto3"; message A { int32 a = 1; } message B { int32 id = 1;'

	send protobuf "$start }" '{"id":1}' --value-message B
	send protobuf "$start string home_town = 2; }" '{"id":2,"homeTown":"Oslo"}' --value-message B
	export_csv
	out $'\'@type,id,homeTown\nB,1,\nB,2,Oslo'
}

@test "CSV export: without a subject, the columns are those of the first record" {
	send avro "$(avro id)" '{"id":1}' --value-subject "$T-other"
	export_csv
	out $'id\n1'
}
