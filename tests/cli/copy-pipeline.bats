#!/usr/bin/env bats
# If these fail: a filtered or edited copy keeps stale keys, leaks hidden ones, repeats records, or
# writes values that the target's consumers cannot decode.

# shellcheck disable=SC2154,SC2016  # stderr is set by bats; $key is jq's
load common
load transfer

USER_SCHEMA='{"type":"record","name":"User","namespace":"app","fields":[
	{"name":"email","type":{"type":"record","name":"Text","fields":[{"name":"s","type":"string"}]}},
	{"name":"id","type":"long"},{"name":"region","type":"Text"},
	{"name":"home","default":null,"type":["null",{"type":"record","name":"Home","fields":[
		{"name":"city","type":"string"},{"name":"street","type":"string"}]}]}]}'

table() { a topics create "$@" -p 2 --wait --config cleanup.policy=compact; }

# put KEY:VALUE...: an empty value is a tombstone.
put() { printf '%s\n' "$@" | a producer "$T" -K: --null-marker '' --quiet; }

# put_in PARTITION KEY:VALUE...
put_in() { printf '%s\n' "${@:2}" | a producer "$T" -p "$1" -K: --null-marker '' --quiet; }

# log TOPIC OPTION...: KEY=VALUE of the records, by key and then in order; KEY= for a tombstone.
log()
{
	a consumer "$@" --from-beginning -e -q --isolation-level read_committed -f '%k=%s\n' |
		sort -s -t= -k1,1 | paste -sd' '
}

refused()
{
	run -1 --separate-stderr "${@:2}"
	err_has "$1"
}

# registry: for the first cluster, with the subject $T-value.
registry()
{
	KAVKA_REGISTRY_URL=$("$support_dir/schema-registry" start registry "$BROKER" --topic "$T.schemas")
	export KAVKA_REGISTRY_URL
	pids+=("$(cat registry/pid)")
	table "$T"
	"$KAVKA_BIN" registry register "$T-value" <(echo "${1:-$USER_SCHEMA}") "${@:2}"
}

# user ID REGION [HOME]
user()
{
	a producer "$T" --key "u$1" --value-format avro --quiet \
		<<<"{\"email\":{\"s\":\"x@y\"},\"id\":$1,\"region\":{\"s\":\"$2\"},\"home\":${3:-null}}"
}

edit() { a copy "$T" "$T-$1" "${@:2}"; }

schema_of() { "$KAVKA_BIN" registry show "$T-$1-value"; }

# ---- Keys ----------------------------------------------------------------------------------------

@test "copy: a filter deletes the keys that stop passing, and writes nothing of the others" {
	local name

	copy_all()
	{
		is_silent a copy "$T" "$T-jq" --jq '. > 5'
		is_silent a copy "$T" "$T-grep" --grep '[6-9]' --transaction-records 1
		is_silent a copy "$T" "$T-pipe" --json --pipe 'jq -c "select(.value // \"\" | test(\"[6-9]\"))"'
		is_silent a copy "$T" "$T-both" --grep '[6-9]' --json --pipe cat
		is_silent a copy "$T" "$T-wide" --grep '[6-9]'
	}
	table "$T" "$T-pipe" "$T-both"
	a topics create "$T-wide" -p 7 --wait --config cleanup.policy=compact
	put kept:9 deleted:9 shrunk:9 later:9 hidden:1 shrunk:1 deleted: hidden:
	copy_all
	put later:1 shrunk:2 deleted: hidden:2
	copy_all
	for name in jq grep pipe both wide; do
		[ "$(log "$T-$name")" = \
			"deleted=9 deleted= kept=9 later=9 later= shrunk=9 shrunk=" ]
	done
}

@test "copy: a key that was deleted in one partition, and lives in another, is deleted there too" {
	table "$T"
	put_in 0 x:9 x:
	put_in 1 y:9 y:
	a copy "$T" "$T-to" --grep 9
	put_in 0 y:9
	put_in 1 x:9
	a copy "$T" "$T-to" --grep 9
	put_in 0 y:1
	put_in 1 x:1
	a copy "$T" "$T-to" --grep 9
	[ "$(log "$T-to")" = "x=9 x= x=9 x= y=9 y= y=9 y=" ]
}

@test "copy: a key that stops passing in two partitions during one run is deleted from both" {
	log_is() { [ "$(log "$T-to" --partition "$1")" = "$2" ]; }

	table "$T"
	put_in 0 x:9 hidden:1
	put_in 1 x:9 y:9
	follow copy "$T" "$T-to" --grep 9
	wait_for 60 log_is 1 "x=9 y=9"
	put_in 0 x:1 y:1 z:9
	wait_for 60 log_is 0 "x=9 x= y= z=9"
	put_in 1 x:1 y: x:2 y:2 z:9
	wait_for 60 log_is 1 "x=9 x= y=9 y= z=9"
}

@test "copy: a filter on keys, and a target that is not compacted, get no other tombstones" {
	table "$T"
	a topics create "$T-log" -p 1 --wait --config retention.ms=-1
	put ann:7 ann:1 bob:7 ann: bob:
	is_silent a copy "$T" "$T-key" --jq '$key == "ann"'
	[ "$(log "$T-key")" = "ann=7 ann=1 ann=" ]
	is_silent a copy "$T" "$T-log" --grep 7
	[ "$(log "$T-log")" = "ann=7 bob=7" ]
}

@test "copy: many keys are deleted exactly, within --max-memory" {
	table "$T"
	seq -f 'k%g:9' 5000 | a producer "$T" -K:
	seq -f 'k%g:1' 2 2 9000 | a producer "$T" -K:
	set -- a copy "$T" "$T-to" --grep 9 --max-memory
	run -7 "$@" 16KiB
	out_has "more than 768 keys of $T-to exceed --max-memory"
	"$@" 100KiB
	[ "$(log "$T-to" | tr ' ' '\n' | grep '=$')" = "$(seq -f 'k%g=' 2 2 5000 | sort -t= -k1,1)" ]
}

@test "copy: a filter into a compacted target of other writers is refused, or deletes nothing" {
	local option

	table "$T"
	put theirs:1 ours:9
	for option in --keep-keys --force; do
		table "$T$option"
		a producer "$T$option" --key theirs --value 3
		set -- a copy "$T" "$T$option" --grep 9
		refused "may have other writers" "$@" --offset beginning
		is_silent "$@" --offset beginning "$option"
	done
	put ours:1 theirs:2
	for option in --keep-keys --force; do
		is_silent a copy "$T" "$T$option" --grep 9
		[ "$(log "$T$option")" = "ours=9 theirs=3" ]
	done
}

@test "copy: no second selection joins a job that deletes keys" {
	table "$T"
	put a:9 b:1
	a copy "$T" "$T-to" --grep 9
	set -- a copy "$T" "$T-to" --grep 1 --group "$T" --offset beginning --force
	refused "group kavka-copy.$T.$T-to deletes keys" "$@"
	is_silent a copy "$T" "$T-to" --grep 9 --offset stored --force
	refused "run it once with --keep-keys" "$@"
	is_silent a copy "$T" "$T-to" --grep 9 --keep-keys
	put a:1
	is_silent "$@"
	is_silent a copy "$T" "$T-to" --grep 9
	[ "$(log "$T-to")" = "a=9 a=1 b=1" ]

	table "$T-empty"
	a copy "$T" "$T-empty" --grep 5
	refused "deletes keys" a copy "$T" "$T-empty" --grep 1 --group "$T-second"
	is_silent a copy "$T" "$T-empty" --grep 5 --group "$T-again"

	# An edit that drops no record is no selection.
	set -- a copy "$T" "$T-masked" --offset beginning
	is_silent "$@" --jq '. + 1'
	is_silent "$@" --jq '. + 2' --group "$T-other"

	table "$T-left"
	a copy "$T" "$T-left" --grep 5
	refused "delete its group" a copy "$T" "$T-left" --grep 1 --group "$T-next"
	a groups delete "kavka-copy.$T.$T-left" --yes
	is_silent a copy "$T" "$T-left" --grep 1 --group "$T-next"

	# The job has since lost its filter.
	is_silent a copy "$T" "$T-left" --group "$T-next" --offset stored
	is_silent a copy "$T" "$T-left" --group "$T-last" --offset end
}

@test "copy: a selection of events deletes no key, unless the job has had --delete-keys" {
	a topics create "$T" -p 1 --wait
	table "$T-kept" "$T-deleted"
	put a:9
	is_silent a copy "$T" "$T-kept" --grep 9 --force
	is_silent a copy "$T" "$T-deleted" --grep 9 --force --delete-keys
	put a:1
	is_silent a copy "$T" "$T-kept" --grep 9
	is_silent a copy "$T" "$T-deleted" --grep 9
	[ "$(log "$T-kept") / $(log "$T-deleted")" = "a=9 / a=9 a=" ]
	put a:2
	is_silent a copy "$T" "$T-kept" --grep 9 --delete-keys
	[ "$(log "$T-kept")" = "a=9 a=" ]
	refused "needs a compacted target" a copy "$T" "$T-log" --grep 9 --delete-keys
	run -2 a copy "$T" "$T-kept" --delete-keys
}

@test "copy: a filter begins to delete keys once both topics are compacted, if it is the only one" {
	local name

	a topics create "$T" "$T-given" -p 1 --wait
	put a:9 b:1
	a producer "$T-given" --key a --value theirs
	a copy "$T" "$T-given" --grep 9 --offset beginning
	a copy "$T" "$T-own" --grep 9
	a copy "$T" "$T-joined" --grep 9
	a copy "$T" "$T-joined" --grep 1 --group "$T" --offset beginning
	for name in "$T" "$T-own" "$T-joined" "$T-given"; do
		a configs --alter --topic "$name" --add-config cleanup.policy=compact
	done
	put a:1
	is_silent a copy "$T" "$T-own" --grep 9
	[ "$(log "$T-own")" = "a=9 a=" ]
	refused "may have other writers" a copy "$T" "$T-joined" --grep 9
	refused "may have other writers" a copy "$T" "$T-given" --grep 9
}

@test "copy: the target's keys are read outside of a transaction" {
	table "$T"
	put_in 0 a:9
	a copy "$T" "$T-to" --grep 9
	put_in 0 b:9 a:1
	a copy "$T" "$T-to" --grep 9
	# A commit marker separates the record before the first failure from the tombstone.
	[ "$(log "$T-to")" = "a=9 a= b=9" ]
	[ "$(a consumer "$T-to" -e -q -f '%o\n' | xargs)" = "0 2 4" ]
}

@test "copy: a target whose configs are hidden gets its deletions, or is refused" {
	local name

	table "$T" "$T-new"
	put a:9
	a copy "$T" "$T-old" --grep 9
	for name in old new; do
		a acls --add --allow-principal User:ANONYMOUS --operation Read --operation Write \
			--topic "$T-$name"
	done
	put a:1
	is_silent a copy "$T" "$T-old" --grep 9
	[ "$(log "$T-old")" = "a=9 a=" ]
	refused "ACLs hide whether $T-new is compacted" a copy "$T" "$T-new" --grep 9 --force
	is_silent a copy "$T" "$T-new" --grep 9 --keep-keys
	is_silent a copy "$T" "$T-new" --grep 9
}

@test "copy --pipe: a command that changes keys cannot drop records of a table" {
	table "$T" "$T-to" "$T-null"
	set -- a copy "$T" "$T-to" --json --pipe 'jq -c ".key += \"x\" | select(.value == \"9\")"'
	put a:9
	is_silent "$@"
	put a:1
	refused "the command changes keys" "$@" --force
	is_silent "$@" --keep-keys
	is_silent "$@"
	[ "$(log "$T-to")" = ax=9 ]
	put b:1
	is_silent a copy "$T" "$T-null" --json \
		--pipe 'jq -c ".key += \"x\" | if .value != \"9\" then .value = null else . end"'
	[ "$(log "$T-null")" = "ax=9 ax=" ]
}

@test "copy --pipe: stops before a record that a line cannot carry" {
	local count=0 loss

	for loss in "key=--key k --value 4" "headers=--header h=1 --value 4" \
		"null value=--key k --tombstone" "line break=--file two"; do
		create a "$T-$((++count))"
		printf '4\n5' >two
		# shellcheck disable=SC2086
		a producer "$T-$count" ${loss#*=} </dev/null
		run -7 --separate-stderr a copy "$T-$count" "$T-$count-to" --pipe cat
		err_has "offset 3: a line of --pipe cannot carry the record's ${loss%%=*}"
		has a "$T-$count-to" "1 2 3"
	done
	is_silent a copy "$T-1" "$T-1-to" --pipe cat --format '%s\n'
	has a "$T-1-to" "1 2 3 4"
}

@test "copy --pipe: endless output fails the run" {
	create a "$T"
	refused "printed more than 64 MiB" a copy "$T" "$T-to" --pipe 'cat >/dev/null; exec cat /dev/zero'
}

# ---- Progress ------------------------------------------------------------------------------------

@test "copy: the same start resumes, also in an added partition, and another one needs --restart" {
	create a "$T"
	set -- a copy "$T" "$T-to"
	is_silent "$@" --since 1h
	add a "$T" 4 4
	is_silent "$@"
	is_silent "$@" --since 1h
	has a "$T-to" "1 2 3 4"
	run -0 --separate-stderr "$@" --since 1h
	err_has "; --restart begins again"
	refused "committed with another start" "$@" --offset 3
	err_has "to continue with this line: kavka copy $T $T-to --offset stored"
	err_has "to begin again: kavka copy $T $T-to --restart"
	run -2 "$@" --restart --follow
	is_silent "$@" --offset 3 --restart
	is_silent "$@" --offset 3
	has a "$T-to" "1 2 3 4 4"

	is_silent a copy "$T" "$T-new" --offset end
	a topics alter "$T" -p 2 --wait
	add a "$T" 5 5 --partition 1
	is_silent a copy "$T" "$T-new" --offset end
	has a "$T-new" 5
}

@test "copy: a job without progress needs a start into a target that has records" {
	create a "$T"
	create a "$T-to"
	refused "$T-to has records" a copy "$T" "$T-to" --dry-run
	refused "add --offset beginning" a copy "$T" "$T-to"
	is_silent a copy "$T" "$T-to" --offset end
	add a "$T" 4 4
	is_silent a copy "$T" "$T-to"
	has a "$T-to" "1 2 3 4"
	a topics purge "$T-to" --yes
	a copy "$T" "$T-to" --group "$T"
}

@test "copy: consecutive ranges resume" {
	create a "$T"
	set -- a copy "$T" "$T-to"
	is_silent "$@" --offset 0 --until 1
	is_silent "$@" --offset 1 --until 2
	is_silent "$@" --offset 1 --until 2
	is_silent "$@" --offset 2
	has a "$T-to" "1 2 3"
}

@test "copy: another selection is refused, whatever the last one has dropped" {
	create a "$T"
	set -- a copy "$T" "$T-to"
	is_silent "$@" --grep .
	add a "$T" 4 5
	refused "another selection" "$@" --grep 4
	refused "another selection" "$@"
	is_silent "$@" --grep 4 --offset stored
	is_silent "$@" --grep 4 --offset stored
	is_silent "$@" --jq '. == 5' --restart
	is_silent "$@" --jq '.==5'
	has a "$T-to" "1 2 3 4 5"

	a groups reset --create "$T" --topic "$T" --to-earliest --execute
	refused "another selection" a copy "$T" "$T-search" --group "$T" --grep 1
}

@test "copy: a corrected edit restarts into a target that is compacted or empty" {
	table "$T"
	a topics create "$T-log" -p 2 --wait --config retention.ms=-1
	put 'a:{"email":"x@y"}'
	a copy "$T" "$T-to" --offset beginning --jq 'del(.mail)'
	a copy "$T" "$T-log" --jq 'del(.mail)'
	set -- --jq 'del(.email)'
	refused "another edit" a copy "$T" "$T-to" --offset beginning "$@"
	is_silent a copy "$T" "$T-to" --restart "$@"
	[ "$(a consumer "$T-to" --latest -q -f '%s')" = '{}' ]
	refused "would keep the records of the earlier edit" a copy "$T" "$T-log" --restart "$@"
	a copy "$T" "$T-log" --offset stored "$@"
	a copy "$T" "$T-log" "$@"
	refused "would keep the records of the earlier edit" a copy "$T" "$T-log" --restart "$@"
	a topics purge "$T-log" --yes
	is_silent a copy "$T" "$T-log" --restart "$@"
	[ "$(log "$T-log")" = 'a={}' ]
	is_silent a copy "$T" "$T-log" --restart "$@"
}

@test "copy: a job's placement and its rule for keys survive a reset" {
	table "$T"
	a topics create "$T-to" -p 5 --wait --config cleanup.policy=compact
	seq -f 'k%g:9' 20 | a producer "$T" -K:
	set -- a copy "$T" "$T-to" --group "$T" --grep 9
	"$@" --partitioner sarama
	refused "another hash would split" "$@" --partitioner librdkafka
	a groups reset "$T" --to-latest --execute
	seq -f 'k%g:1' 20 | a producer "$T" -K:
	is_silent "$@"
	run -0 a consumer "$T-to" --from-beginning -e -q -f '%k %p\n'
	[ "${#lines[@]} $(sort -u <<<"$output" | wc -l)" = "40 20" ]
}

@test "copy: a first run refuses a target that would remove or alter records" {
	local config

	a topics create "$T" -p 1 --wait
	a producer "$T" --key k --value 1 --timestamp -2h
	for config in cleanup.policy=compact retention.ms=3600000 message.timestamp.type=LogAppendTime; do
		set -- a copy "$T" "$T-${config%=*}"
		a topics create "$4" -p 1 --wait --config "$config"
		refused "has $config on the target" "$@"
		has a "$4" ''
		"$@" --force
		is_silent "$@"
	done
}

# ---- Dead letters --------------------------------------------------------------------------------

@test "copy --dead-letter: a bad record is set aside once, and --to-origin sends it back" {
	table "$T"
	put 'a:"1"' 'b:"2"' 'b:"x"' 'b:"y"'
	set -- a copy "$T" "$T-to" --jq 'tonumber' --dead-letter "$T.failed"
	refused "stopping after 1 consecutive dead letter" "$@" --dead-letter-limit 1
	[ -z "$(log "$T.failed")" ]
	run -0 --separate-stderr "$@" --output json
	err_has "written to $T.failed, with 1 more"
	[ "$(jq .deadLetters <<<"$output")" = 2 ]
	is_silent "$@"
	[ "$(log "$T-to")" = "a=1 b=2" ]
	[ "$(log "$T.failed")" = 'b="x" b="y"' ]
	[[ $(a configs --describe --topic "$T.failed") != *cleanup.policy=compact* ]]
	a copy "$T.failed" --to-origin --jq '"7" | tojson' --grep y
	is_silent "$@"
	[ "$(log "$T-to")" = "a=1 b=2 b=7" ]
	run -2 a copy "$T" "$T-to" --jq tonumber --dead-letter "$T"
}

@test "copy --dead-letter: more than 100 failures in a row stop the run, but scattered ones do not" {
	a topics create "$T" -p 1 --wait
	seq -f '"x%g"' 101 | a producer "$T"
	set -- a copy "$T" "$T-to" --jq tonumber --dead-letter "$T.failed"
	refused "stopping after 100 consecutive dead letters" "$@" --dry-run
	refused "stopping after 100 consecutive dead letters" "$@"
	[ -z "$(log "$T.failed")" ]
	[ "$("$@" --dead-letter-limit 0 --output json | jq .deadLetters)" = 101 ]

	seq 101 | sed 's/.*/"&"\n"x"/' | a producer "$T"
	[ "$("$@" --output json | jq .deadLetters)" = 101 ]
	set -- a copy "$T" "$T-piped" --jq tonumber --pipe cat --dead-letter "$T.failed" --offset 101
	[ "$("$@" --output json | jq .deadLetters)" = 101 ]
}

@test "copy --dead-letter: dropped records do not interrupt the failures of the serializer" {
	registry
	user 1 eu
	user 1 us
	user 1 eu
	set -- edit to --jq 'select(.region.s == "eu") | .id = "none"' --dead-letter "$T.failed"
	refused "stopping after 1 consecutive" "$@" --dead-letter-limit 1
	warns "$T-" "$@" --dead-letter-limit 2
}

@test "copy --dead-letter: a missing registry stops the run" {
	registry
	user 1 eu
	set -- "$KAVKA_BIN" copy "$T" "$T-to" -b "$BROKER" --jq 'del(.email)' --dead-letter "$T.failed"
	refused "--registry URL" env -u KAVKA_REGISTRY_URL "$@"
	[ -z "$(log "$T.failed")$(log "$T-to")" ]
	is_silent "$@"
	[[ $(log "$T-to") == 'u1={"id":1,'* ]]
}

@test "copy --dead-letter: unmasked records reach another cluster only in a topic that exists" {
	table "$T"
	put 'a:{"email":"x@y"}' 'b:{"email":"x@y"'
	set -- a copy "$T" "$T" --to "$OTHER" --jq 'del(.email)' --dead-letter "$T.failed"
	refused "would get whole source records" "$@"
	b topics create "$T.failed" -p 1 --wait
	"$@"
	has b "$T.failed" '{email:x@y'
}

# ---- Dry runs ------------------------------------------------------------------------------------

@test "copy --dry-run: shows the first results, and counts all offsets" {
	a topics create "$T" -p 1 --wait
	seq 3000 | a producer "$T" --batch-size 500
	set -- a copy "$T" "$T-to" --dry-run
	run -0 --separate-stderr "$@" --jq 'select(. > 1) | {n: .}'
	out ''
	err_has "$T-0: offset 1: would write {\"n\":2}"
	[ "$(grep -c 'would write' <<<"$stderr")" = 3 ]
	err_has "Would copy at most 3000 records"
	"$@" --grep 7 --max-messages 5 --output json | jq -e '.records == 5'

	refused "$T-0: offset 899" "$@" --jq 'if . == 900 then error else . end'
	is_silent "$@" --jq 'if . == 900 then error else . end' --max-messages 899
	is_silent "$@" --jq 'if . == 3000 then error else . end'
	warns "$T-0: offset 899" "$@" --jq 'if . == 900 then error else . end' --dead-letter "$T.failed"
	err_has "would be written to $T.failed"
	[[ $(a topics --list) != *"$T"[-.]* && $(a groups --list) != *"$T"* ]]
}

@test "copy --dry-run: checks the input of --pipe, and a filter of a table deletes nothing" {
	table "$T"
	put a:9
	a copy "$T" "$T-to" --grep 9
	put a:1
	is_silent a copy "$T" "$T-to" --grep 9 --dry-run
	[ "$(log "$T-to")" = a=9 ]
	set -- a copy "$T" "$T-piped" --pipe 'touch ran' --transaction-records 1 --dry-run
	refused "cannot carry the record's key" "$@"
	is_silent "$@" --json
	[ ! -e ran ]
}

@test "copy --dry-run: fails where the serializer would, and registers nothing" {
	registry
	user 1 eu
	user 1 eu '{"city":"Brno","street":"Main"}'
	refused "the schema has 'email'" edit to --jq 'del(.e_mail)' --dry-run
	refused "extra" edit to --jq '.extra = 1' --dry-run
	run -0 edit to --jq 'del(.email, .home.street)' --dry-run
	out_has "would register schemas for subject $T-to-value"
	out_has '"home":{"city":"Brno"}}'
	run ! schema_of to
	run -0 edit to --key u1 --dry-run
	out_has 'would write {"email":'
}

# ---- Schemas -------------------------------------------------------------------------------------

@test "copy --jq: an Avro value gets its schema less the deleted fields" {
	registry
	user 1 eu
	user 2 us
	user 3 eu '{"city":"Brno","street":"Main"}'
	set -- edit to --jq 'select(.region.s == "eu") | del(.email, .home.street)'
	"$@"
	[ "$(log "$T-to")" = \
		'u1={"id":1,"region":{"s":"eu"},"home":null} u3={"id":3,"region":{"s":"eu"},"home":{"city":"Brno"}}' ]
	[[ $(schema_of to) != *email* && $(schema_of to) != *street* ]]

	# A later run follows the source's new version.
	jq '.fields += [{name: "age", type: "int", default: 7}]' <<<"$USER_SCHEMA" >next.avsc
	"$KAVKA_BIN" registry register "$T-value" next.avsc
	user 4 eu '{"city":"Graz","street":"Ring"}'
	"$@"
	[[ $(log "$T-to") == *'"home":{"city":"Graz"},"age":7}' ]]

	edit text --jq '{id}' --to-format string --key u1
	[ "$(log "$T-text" --no-registry)" = 'u1={"id":1}' ]
	edit piped --value-format avro --json --pipe 'jq -c ".value |= {id}"' --key u1
	[ "$(log "$T-piped")" = 'u1={"id":1}' ]
	[ "$(schema_of piped | jq -c '[.fields[].name]')" = '["id"]' ]
}

@test "copy --jq: a deleted nested field stays out of the schema when a value lacks its parent" {
	local home='{"city":"Brno","street":"Main"}' url

	url=$("$support_dir/schema-registry" start other "$OTHER" --topic "$T.schemas")
	pids+=("$(cat other/pid)")
	printf '%s\n' "bootstrap.servers=$OTHER" "schema.registry.url=$url" >other.conf
	copy_both()
	{
		edit near --jq 'del(.email, .home.street)'
		edit far --jq 'del(.home.street)' --to-config other.conf
	}
	registry
	user 1 eu "$home"
	user 2 eu
	copy_both
	user 3 eu
	user 4 eu "$home"
	copy_both
	[[ $(log "$T-near") == *u4=*Brno* && $(schema_of near) != *street* ]]
	run -0 b consumer "$T-far" --registry "$url" --from-beginning -e -q
	[[ ${#lines[@]} == 4 && $output == *Brno* && $output != *street* ]]
}

@test "copy --jq: the target's subject decides" {
	registry
	user 1 eu
	user 2 us
	"$KAVKA_BIN" registry register "$T-to-value" \
		<(echo '{"type":"record","name":"Id","fields":[{"name":"n","type":"int"}]}')
	refused "email" edit to --jq .
	warns "$T-" edit to --jq '{n: (if .id == 1 then 1 else "two" end)}' --dead-letter "$T.failed"
	err_has "does not fit subject $T-to-value: n"
	[ "$(log "$T-to")" = 'u1={"n":1}' ]
	[[ $(log "$T.failed") == 'u2={"email"'* ]]
	refused "extra" edit added --jq '.extra = 1'
	run ! schema_of added
}

@test "copy --pipe: a key keeps its value if its next one does not fit" {
	registry
	user 1 eu
	table "$T-to"
	set -- edit to --value-format avro --json --dead-letter "$T.failed" --force \
		--pipe 'jq -c ".value |= {id: (if .region.s == \"eu\" then .id else \"none\" end)}"'
	"$@"
	user 1 us
	"$@"
	[[ $(log "$T.failed") == u1=* ]]
	[ "$(log "$T-to")" = 'u1={"id":1}' ]
}

@test "copy --jq: a misspelled deletion stops the run before the field is copied" {
	registry 'syntax = "proto3"; message User { string email_address = 1; int64 id = 2; }' \
		--type protobuf
	a producer "$T" --key u --value-format protobuf-json <<<'{"email_address":"x@y","id":7}'
	refused "the schema has 'emailAddress'" edit to --jq 'del(.email_address)' --dead-letter "$T.failed"
	refused "'emailAddress'" edit to --jq 'select(.id > 1) | .id += 1 | del(.id, .emailAdress)'
	[ -z "$(log "$T-to")$(log "$T.failed")" ]
	edit to --jq 'del(.emailAddress, .phone) | del(.ids?)'
	[ "$(log "$T-to")" = 'u={"id":7}' ]
	# Fields that another version may have.
	edit other --jq 'del(.emailAddress2, .ip) | del(.emailAddress)'
	[ "$(log "$T-other")" = 'u={"id":7}' ]
}

@test "copy --jq: an unchanged value keeps its bytes" {
	registry
	user 1 eu
	edit to --jq '.id == 1'
	[ "$(log "$T-to" --value-format hex)" = "$(log "$T" --value-format hex)" ]
}

@test "copy --jq: Protobuf and JSON Schema values lose their deleted fields too" {
	echo 'syntax = "proto3"; package app; message Other { int32 x = 1; }
		message User { string email = 1; int64 id = 2; }' >user.proto
	registry "$(<user.proto)" --type protobuf
	a producer "$T" --key u --value-format protobuf-json --value-message app.User \
		<<<'{"email":"x@y","id":7}'
	edit to --jq 'del(.email)'
	[[ $(log "$T-to") == *app.User*'"id":'*7* ]]
	[[ $(schema_of to) == *"int64 id = 2"* && $(schema_of to) != *email* ]]

	T=$T-json
	table "$T"
	a producer "$T" --key u --value-format json-schema <<<'{"email":"x@y","id":7}' --value-schema \
		'{"type":"object","properties":{"email":{},"id":{"type":"integer"}},"required":["email","id"]}'
	edit to --jq 'del(.email)'
	[ "$(log "$T-to")" = 'u={"id":7}' ]
	[ "$(schema_of to | jq -c .required)" = '["id"]' ]
}
