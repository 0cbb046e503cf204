#!/usr/bin/env bats
# The producer writes what a topic demands: with its subjects' schemas, and by its partitioner.
# bats file_tags=slow

load common

setup_file()
{
	suite_start "${OPEN_ACLS[@]}"
	suite_registry_start KAVKA_REGISTRY_URL
}

setup()
{
	improvement
	fresh_name
	echo '{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}' >r.avsc
}

teardown()
{
	[ -z "${server:-}" ] || kill "$server"
}

produce() { kav_b producer "$T" "$@"; }

consume() { kav_b consumer "$T" --from-beginning --exit --quiet "$@"; }

# with_subject PART SCHEMA_FILE
with_subject()
{
	kav_b topics create "$T" --if-not-exists --partitions 1 --wait
	kav registry register "$T-$1" "$2"
}

# with_keys POLICY: a topic whose 60 keys were placed by librdkafka.
with_keys()
{
	kav_b topics create "$T" --partitions 6 --config "cleanup.policy=$1" --wait
	seq -f 'user%g:x' 60 | put "$T" -K :
}

split_key_count() { got "$T" -f '%k %p\n' | sort -u | cut -d' ' -f1 | uniq -d | wc -l; }

tombstone_count() { got "$T" -f '%S\n' | grep -c -- -1; }

# The keys whose last record in some partition has a value.
live_key_count()
{
	got "$T" -f '%p %k %S\n' | awk '{ size[$1, $2] = $3 }
		END { for (key in size) count += size[key] >= 0; print count + 0 }'
}

@test "producer: every form of text is serialized with the topic's subject" {
	with_subject value r.avsc
	produce <<<'{"n":1}'
	produce --value '{"n":2}'
	produce --input csv <<<$'n\n3'
	produce --input json-array <<<'[{"n":4}]'
	kav_b producer --input json <<<'{"topic":"'"$T"'","value":{"n":5}}'
	produce --generate '{"n":{{seq 6}}}'
	run -1 produce <<<text
	out_has "subject $T-value; --value-format string"
	[ "$(consume --value-format avro | jq .n | xargs)" = "1 2 3 4 5 6" ]
}

@test "producer: a key is serialized with its subject, also for a tombstone" {
	echo '"long"' >key.avsc
	with_subject key key.avsc
	produce -K: <<<7:a
	produce --key-field id <<<'{"id":7}'
	produce --input csv --key-column id <<<$'id\n7'
	produce --tombstone <<<7
	[ "$(consume --key-format avro -f '%k=%S\n' | xargs)" = "7=1 7=8 7=2 7=-1" ]
}

@test "producer: bytes, and text that is declared plain, stay as they are" {
	with_subject value r.avsc
	produce <<<'{"n":1}'
	printf a >file
	produce --file file
	produce --input file <file
	produce --input hex <<<61
	produce --input json <<<'{"value":"a"}'
	produce --no-registry <<<a
	produce --value-format string <<<a
	producer --topic "$T" <<<a
	[ "$(got "$T" -o 1 | xargs)" = "a a a a a a a" ]
}

@test "producer: a subject is refused among plain records only, and a stray one changes nothing" {
	put "$T" <<<a
	with_subject value r.avsc
	run -1 produce <<<'{"n":1}'
	out_has "--value-format registry; for plain text, --value-format string"
	run -1 produce --dry-run <<<'{"n":1}'
	produce --value-format registry <<<'{"n":1}'
	produce --value-format string <<<b
	produce <<<'{"n":2}'
	run -1 produce <<<'{"unknown":3}'
	[ "$(got "$T" -f '%S ')" = "1 6 1 6 " ]
}

@test "producer: text is refused among serialized records, without a subject or a registry" {
	with_subject value r.avsc
	produce <<<'{"n":1}'
	consume --output hex | kav_b producer "$T-copy" --input hex
	run -1 kav_b producer "$T-copy" --input csv <<<$'n\n2'
	out_has "the newest values of $T-copy have a schema"
	kav_b producer "$T-copy" --value-format registry --value-subject "$T-value" <<<'{"n":2}'
	run -1 kav_b producer "$T-copy" --input json <<<'{"value":"text"}'
	unset KAVKA_REGISTRY_URL
	run -1 produce <<<'{"n":2}'
	# Neither an undecoded export nor a tombstone is text.
	consume --json >exported
	produce --input json <exported
	produce --tombstone --key k
	produce --no-registry <<<a
	produce <<<b
	[ "$(got "$T" -f '%S ')" = "6 6 -1 1 1 " ]
}

@test "producer: a replay is not judged by its own first records" {
	kav_b topics create "$T" --partitions 1 --wait
	produce --input json --sync <<-'END'
		{"value":"000000000102","valueEncoding":"hex"}
		{"value":"text"}
	END
}

@test "producer: a registry that fails stops the run, unless none is needed" {
	kav_b topics create "$T" --wait
	export KAVKA_REGISTRY_URL=http://127.0.0.1:1
	run -3 produce <<<a
	out_has --no-registry
	produce --no-registry <<<b
	produce --value-format string <<<c
	[ "$(got "$T" | sort | xargs)" = "b c" ]
}

@test "producer: a schema with an encryption rule is refused" {
	mkdir -p "subjects/$T-value/versions"
	jq '{id: 1, version: 1, schema: tojson,
		ruleSet: {domainRules: [{name: "hide", type: "ENCRYPT", mode: "WRITEREAD"}]}}' \
		r.avsc >"subjects/$T-value/versions/latest"
	python3 -u -m http.server --bind 127.0.0.1 0 >served 2>/dev/null 3>&- &
	server=$!
	wait_for 60 grep -q http:// served
	kav_b topics create "$T" --wait
	set -- produce --registry "$(grep -o 'http://[0-9.:]*' served)" --value '{"n":1}'
	run -1 "$@"
	out_has "encryption rule 'hide'"
	run -1 "$@" --value-format avro
	out_has "encryption rule 'hide'"
	[ -z "$(got "$T")" ]
}

@test "producer: a key goes where a compacted topic keeps it" {
	with_keys compact
	run -0 produce -K: < <(seq -f 'user%g:y' 60)
	out ''
	seq -f 'user%g' 60 | produce --tombstone
	[ "$(split_key_count)" = 0 ]
}

@test "producer: another topic gets Java's partitioner" {
	with_keys delete
	seq -f 'user%g:y' 60 | produce -K:
	[ "$(split_key_count)" = 50 ]
}

@test "producer: a tombstone reaches both partitions where two partitioners have placed a key" {
	with_keys compact
	seq -f 'user%g:y' 60 | produce -K: --partitioner java
	[ "$(split_key_count)" = 50 ]
	seq -f 'user%g' 60 | produce --tombstone
	[ "$(live_key_count)" = 0 ]
	[ "$(tombstone_count)" = 110 ]
}

@test "producer: an update and offsets --key follow a key that no hash explains" {
	kav_b topics create "$T" --partitions 6 --config cleanup.policy=compact --wait
	seq -f 'user%g:x' 7 | produce -K: --partition 4
	seq -f 'user%g:y' 7 | produce -K:
	[ "$(got "$T" -f '%p\n' | sort -u)" = 4 ]
	for key in user1 user2 new; do
		partition=$(kav_b offsets "$T" --key "$key" --json | jq .partition)
		[ "$(produce --key "$key" --value z --json | jq .partition)" = "$partition" ]
	done
}

@test "producer: tombstones reach keys beyond the sample after partitions were added" {
	kav_b topics create "$T" --partitions 2 --config cleanup.policy=compact --wait
	seq -f 'user%g:x' 300 | produce -K:
	produce --tombstone --key user300
	[ "$(tombstone_count)" = 1 ]
	kav_b topics alter "$T" --partitions 3 --wait
	# The second run samples only the tombstones of the first.
	seq -f 'user%g' 101 300 | produce --tombstone
	seq -f 'user%g' 100 | produce --tombstone --transactional-id "$T"
	[ "$(live_key_count)" = 0 ]
}

@test "producer: a tombstone reaches an old key, although all newer ones fit the added partitions" {
	kav_b topics create "$T" --partitions 2 --config cleanup.policy=compact --wait
	seq -f 'old%g:x' 100 | put "$T" -K : -X partitioner=murmur2
	kav_b topics alter "$T" --partitions 3 --wait
	seq -f '%g:x' 300 | produce -K: --partitioner java
	seq -f 'old%g' 100 | produce --tombstone
	[ "$(live_key_count)" = 300 ]
}

@test "producer: an update goes to a key's newer partition after partitions were added" {
	kav_b topics create "$T" --partitions 2 --config cleanup.policy=compact --wait
	seq -f 'old%g:x' 12 | produce -K:
	kav_b topics alter "$T" --partitions 3 --wait
	{ seq -f 'old%g:y' 12 && seq -f '%g:x' 300; } | produce -K: --partitioner java
	seq -f 'old%g:y' 12 | produce -K:
	[ "$(got "$T" -f '%s %k %p\n' | grep ^y | sort -u | wc -l)" = 12 ]
}

@test "producer: tombstones in every partition do not hide the topic's hash" {
	with_keys compact
	seq -f 'other%g:x' 400 | put "$T" -K :
	produce --key stray --value x --partition 0
	produce --key stray --value x --partition 1
	seq -f 'other%g' 60 | produce --tombstone
	seq -f 'user%g:y' 60 | produce -K:
	[ "$(got "$T" -f '%k %p\n' | grep ^user | sort -u | wc -l)" = 60 ]
}

@test "producer: a quota on fetches does not hold up a write" {
	kav_b topics create "$T" --partitions 3 --wait
	for partition in 0 1 2; do
		seq -f '%01000g' 200 | produce --partition "$partition"
	done
	kav_b configs --alter --client "$T" --add-config consumer_byte_rate=1
	has_quota() { kav_b configs --describe --client "$T" | grep -q consumer_byte_rate; }
	wait_for 60 has_quota
	# The throttle time is hours.
	run -0 timeout 120 "$KAVKA_BIN" producer "$T" -b "$BROKER" --value last \
		--command-property "client.id=$T"
	out ''
	got "$T" | grep -qx last
}

@test "producer: a dry run needs no broker to print tombstones" {
	run -0 --separate-stderr kav producer "$T" -b 127.0.0.1:1 --tombstone --key k --dry-run
	out $'k\tnull'
	err_has "topic $T was not checked"
}

@test "producer: a writer without other rights sends no request that is denied" {
	with_keys compact
	echo '"string"' >text.avsc
	kav registry register "$T-value" text.avsc
	kav_b acls --add --allow-principal User:ANONYMOUS --operation Write --topic "$T"
	denied() { ! kav_b configs --describe --topic "$T"; }
	wait_for 60 denied
	"$KAVKA_BIN" trace -b "$BROKER" --listen 127.0.0.1:0 >traced 2>proxy 3>&- &
	server=$!
	wait_for 60 grep -q 127.0.0.1 proxy
	run -1 kav producer "$T" -b "$(grep -om1 '127.0.0.1:[0-9]*' proxy | grep -vx "$BROKER")" \
		--sync --transactional-id "$T" -K: <<<$'user1:"a"\nuser2:text'
	out_has "line 2: value"
	wait_for 60 grep -qw Produce traced
	run -1 grep -wE 'Fetch|ListOffsets|DescribeConfigs' traced
}
