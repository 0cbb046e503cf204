#!/usr/bin/env bats
# --jq gives the right value, or stops: ids, booleans and tombstones, in each command that has it.

load common

setup_file() { suite_start; }

setup()
{
	[ "$TOOLS" = kavka ] || skip "Apache's tools have no --jq"
	fresh_name
}

produce() { kav_b producer "$T" -p 0 -K : --null-marker NULL; }

consume() { kav_b consumer "$T" --from-beginning --exit --quiet "$@"; }

@test "jq: an id that libjq would round stops a group before its record" {
	printf 'k:{"id":%s}\n' 7 1234567890123456785 | produce
	run --separate-stderr -1 consume --group "$T" --partition 0 --jq '.id % 2'
	out 1
	err_has "$T-0@1: --jq: libjq rounds integers beyond 2^53, such as 1234567890123456785"
	run -0 consume --group "$T" --partition 0 --jq '"\(.id)"'
	out 1234567890123456785
	run -0 consume --jq '.paid = true'
	out $'{"id":7,"paid":true}\n{"id":1234567890123456785,"paid":true}'
}

@test "jq: a boolean that is no condition is printed, stops a job, and is one to wait" {
	printf 'k:{"paid":%s}\n' false true | produce
	for expression in .paid '.paid // false'; do
		run -0 consume --jq "$expression"
		out $'false\ntrue'
	done
	run -0 consume --jq .paid --group "$T" --no-commit
	out $'false\ntrue'
	for job in --group="$T" --exec=cat; do
		run --separate-stderr -1 consume --jq .paid --skip-message-on-error "$job"
		out ""
		err_has "write 'select(.paid)' to filter by it, or '.paid | tostring'"
	done
	run -1 kav_b copy "$T" "$T-to" --jq '.paid // false'
	out_has "select(.paid // false)"
	run -0 consume --jq 'select(.paid)'
	out '{"paid":true}'
	run -0 consume --jq '.paid | tostring'
	out $'false\ntrue'
	kav_b wait --topic "$T" --records 1 --once --jq .paid
	run -1 kav_b wait --topic "$T" --records 2 --once --jq .paid
	out_has "found 1 of 2"
}

@test "jq: a tombstone fails a condition on a member, and is copied through an edit" {
	printf '%s\n' 'a:{"stock":1,"name":"Tea"}' b:NULL | produce
	run -0 consume --jq '.stock < 5' -f '%k\n'
	out a
	run -0 consume --jq '.stock < 5 or . == null' -f '%k\n'
	out $'a\nb'
	run -0 consume --jq 'select(.stock < 5) | .name = null'
	out '{"stock":1,"name":null}'
	run -0 consume --jq '{stock}' -f '%k %S\n'
	out $'a 11\nb -1'
	kav_b copy "$T" "$T-to" --jq '.name |= ascii_downcase'
	run -0 kav_b consumer "$T-to" --from-beginning --exit --quiet -f '%k %S\n'
	out $'a 24\nb -1'
}

@test "jq: a mask does not copy damaged JSON, but log lines" {
	printf 'k:%s\n' '{"id":1,"email":"a"}' '{"id":2,"email":"b"' '[ERROR] disk' | produce
	kav_b copy "$T" "$T-to" --jq 'del(.email?)' --dead-letter "$T-dead"
	run -0 kav_b consumer "$T-to" --exit --quiet
	out $'{"id":1}\n[ERROR] disk'
	kav_b copy "$T" "$T-text" --jq 'length > 15' --value-format string
	[ "$(kav_b consumer "$T-text" --exit --quiet | wc -l)" = 2 ]
}

# shellcheck disable=SC2154  # run sets $stderr
@test "jq: stderr prints for each record" {
	printf 'k:{"n":%s}\n' 1 1 | produce
	run --separate-stderr -0 consume --jq '.n | stderr | . + 1'
	out $'2\n2'
	[ "$stderr" = 11 ]
}
