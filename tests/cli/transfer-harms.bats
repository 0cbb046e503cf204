#!/usr/bin/env bats
# What copy, backup, restore and migrate keep or report: partitions, keys, groups, ACLs and users.
# bats file_tags=slow

# shellcheck disable=SC2154,SC2016  # stderr is set by bats; $key is jq's
load common
load transfer

# keyed TOPIC PARTITIONS PARTITIONER: with 20 keys.
keyed()
{
	a topics create "$1" -p "$2" --wait --if-not-exists
	seq -f 'user%g:1' 20 | a producer "$1" -K: --partitioner "$3"
}

placed()
{
	a consumer "$1" --from-beginning -e -q -f '%k %p\n' | sort -u
}

@test "copy --no-commit: reads a read-only cluster, and warns of a target with records" {
	export XDG_CONFIG_HOME=$PWD/config
	create a "$T"
	"$KAVKA_BIN" profile add prod -b "$BROKER" protect=read-only
	set -- a copy "$T" "$T" --to "$OTHER"
	run -4 "$@"
	out_has --no-commit
	is_silent "$@" --no-commit --dry-run
	is_silent "$@" --no-commit
	has b "$T" "1 2 3"
	warns "$T is not empty" "$@" --no-commit --offset 2
	has b "$T" "1 2 3 3"
	b topics purge "$T" --yes
	is_silent "$@" --no-commit
	run -0 a groups list
	[[ $output != *"$T"* ]]
	run -2 "$@" --no-commit --group "$T"
}

@test "copy --no-commit: needs no group ACL, and a new plan repeats nothing" {
	create a "$T-1"
	a acls add --group "kavka-copy.$T" --resource-pattern-type prefixed --deny-principal 'User:*' \
		--operation all
	echo metadata.max.age.ms=100 >config
	follow copy "$T-[0-9]" "$T" --no-commit --command-config config
	wait_for 60 has a "$T" "1 2 3"
	create a "$T-2"
	add a "$T-1" 4 4
	wait_for 60 has a "$T" "1 1 2 2 3 3 4"
	[ ! -s copy.log ]
}

@test "copy --no-commit: an end time tests each timestamp" {
	a topics create "$T" -p 1 --wait --config retention.ms=-1
	printf '{"value":%d,"timestamp":1%d00000000000}\n' 1 1 2 7 3 2 | a producer "$T" --input json
	set -- --no-commit --until @2020-01-01T00:00:00Z
	is_silent a copy "$T" "$T-tested" "$@"
	has a "$T-tested" "1 3"
	is_silent a copy "$T" "$T-exact" "$@" --exact-times
	has a "$T-exact" "1 3"
}

@test "copy --json --pipe: only an unchanged key keeps its partition" {
	keyed "$T" 4 librdkafka
	is_silent a copy "$T" "$T-same" --json --pipe cat --max-messages 7
	is_silent a copy "$T" "$T-same" --json --pipe 'jq -c "{key, value}"' --offset stored
	[ "$(placed "$T-same")" = "$(placed "$T")" ]
	is_silent a copy "$T" "$T-new" --json --pipe 'sed s/user/id/'
	seq -f 'id%g:2' 20 | a producer "$T-new" -K: --partitioner librdkafka
	[ "$(placed "$T-new" | wc -l)" = 20 ]
}

@test "copy --json --pipe: a key in several partitions stays in each, in any order" {
	a topics create "$T" -p 4 --wait
	printf '{"key":"k","value":"v","partition":%d}\n' 0 1 2 3 | a producer "$T" --input json
	for command in cat tac; do
		a copy "$T" "$T-$command" --json --pipe "$command"
		[ "$(placed "$T-$command" | paste -sd,)" = "k 0,k 1,k 2,k 3" ]
	done
}

@test "copy --json --pipe: hashed and kept keys follow one partitioner" {
	set -- --json --pipe 'sed s/user1/user/'
	keyed "$T" 4 librdkafka
	is_silent a copy "$T" "$T-a" "$@"
	is_silent a copy "$T" "$T-b" "$@" --partitioner sarama
	keyed "$T" 4 librdkafka
	is_silent a copy "$T" "$T-a" "$@"
	is_silent a copy "$T" "$T-b" "$@"
	keyed "$T-a" 4 librdkafka
	keyed "$T-b" 4 sarama
	[ -z "$(placed "$T-a" | cut -d ' ' -f 1 | uniq -d)" ]
	[ -z "$(placed "$T-b" | cut -d ' ' -f 1 | uniq -d)" ]
}

@test "copy --json --pipe: keys join those that the target has" {
	keyed "$T" 4 java
	keyed "$T-to" 4 librdkafka
	is_silent a copy "$T" "$T-to" --json --pipe cat --offset 0 --max-messages 10
	is_silent a copy "$T" "$T-to" --json --pipe cat
	[ "$(placed "$T-to" | wc -l)" = 20 ]
}

@test "copy --json --pipe: a copy that began by key goes on so" {
	keyed "$T" 4 librdkafka
	keyed "$T-to" 4 java
	a copy "$T" "$T-to" --pipe 'sed d' --format '%s\n' --offset 0
	keyed "$T" 4 librdkafka
	is_silent a copy "$T" "$T-to" --json --pipe cat --offset stored
	[ "$(placed "$T-to" | wc -l)" = 20 ]
}

@test "copy: repartitions with the hash of the target's keys, or else of the source's" {
	local name

	keyed "$T" 4 librdkafka
	keyed "$T-java" 4 java
	for name in a b c; do
		a topics create "$T-$name" -p 6 --wait
	done
	is_silent a copy "$T" "$T-a"
	keyed "$T-a" 6 librdkafka
	[ "$(placed "$T-a" | wc -l)" = 20 ]
	keyed "$T-b" 6 sarama
	a copy "$T-java" "$T-b" --offset 0
	[ "$(placed "$T-b" | wc -l)" = 20 ]
	is_silent a copy "$T" "$T-c" --partitioner librdkafka
	for name in --dry-run --no-commit; do
		warns "--partitioner has no effect" a copy "$T" "$T-d" --partitioner java "$name"
	done
	keyed "$T-c" 6 librdkafka
	[ "$(placed "$T-c" | wc -l)" = 20 ]
}

@test "copy: later runs keep the first one's hash, whatever a sample would show" {
	a topics create "$T" -p 4 --wait
	a topics create "$T-java" -p 6 --wait
	a topics create "$T-own" -p 6 --wait
	a topics create "$T-late" -p 6 --wait
	a copy "$T" "$T-late"
	a producer "$T" --key user1 --value 1 --partitioner librdkafka
	a copy "$T" "$T-java"
	keyed "$T" 4 librdkafka
	is_silent a copy "$T" "$T-java"
	# This one has placed no key yet.
	is_silent a copy "$T" "$T-late"
	keyed "$T-late" 6 librdkafka
	[ "$(placed "$T-late" | wc -l)" = 20 ]
	keyed "$T-java" 6 java
	[ "$(placed "$T-java" | wc -l)" = 20 ]

	a copy "$T" "$T-own" --max-messages 1
	is_silent a copy "$T" "$T-own"
	keyed "$T-own" 6 librdkafka
	[ "$(placed "$T-own" | wc -l)" = 20 ]
}

@test "backup: keeps a deleted group's offsets for --group, until --retention" {
	create a "$T"
	a groups reset --create "$T" --topic "$T" --to-offset 2 --execute
	set -- a backup saved --topic "$T"
	"$@"
	a groups delete "$T"
	run -0 "$@"
	out_has "offsets of 1 group no longer exist ($T)"
	run -0 "$@" --retention 1d
	[[ $output != *"no longer"* ]]
	run -5 a restore saved --offsets-only
	cp -r saved expiring
	a backup expiring --topic "$T" --retention 0s
	run -5 a restore expiring --offsets-only --group "$T"
	a restore saved --offsets-only --group "$T"
	has a "$T" 3 --group "$T"

	"$@"
	a restore saved --offsets-only --group "$T"
	has a "$T" '' --group "$T"
}

@test "restore and migrate name revoked ACLs, group ACLs and SCRAM users" {
	local grant=(--allow-principal "User:$T" --operation read)

	create a "$T"
	a groups reset --create "$T" --topic "$T" --to-offset 2 --execute
	echo secret >password
	a users create "$T" --password-file password
	a acls add --topic "$T" --group "$T" --allow-principal User:ANONYMOUS --operation all
	a acls add --topic "$T" --group "$T" "${grant[@]}"
	a backup saved

	run -0 b restore saved --topic "$T"
	out_has "+ acl allow User:$T Read on Topic $T"
	out_has "User:$T Read on Group $T is not restored"
	out_has "warning: the target lacks 1 SCRAM user ($T)"
	[[ $output != *revoked* ]]
	set -- a migrate --to "$OTHER" --topic "$T" --verify --strict
	warns "the target lacks 1 SCRAM user ($T)" "$@"
	b users create "$T" --password-file password
	is_silent "$@"

	a acls remove --force --topic "$T" "${grant[@]}"
	a topics purge "$T" --yes
	warns "access that was revoked since" a restore saved --topic "$T"
	a restore saved --topic "$T" --force
	run -0 a restore saved --topic "$T"
	[[ $output != *acl* ]]
}

@test "the JSON of backup, migrate, copy and export marks a hidden topic" {
	local marks='select(.topic or .from) | .visibleOnly' topics

	create a "$T-seen"
	create a "$T-hidden"
	a acls add "$T-hidden" --deny-principal 'User:*'
	wait_for 60 eval '! a topics describe "$T-hidden"'
	for topics in "$T-.*=true" "$T-seen|$T-hidden=true" "$T-s.*=null"; do
		set -- "${topics%=*}" --dry-run --output json
		a backup saved -t "$@" | jq "$marks" >marks
		a migrate --to "$OTHER" -t "$@" | jq "$marks" >>marks
		a copy "$1" 'to-%t' "${@:2}" | jq "$marks" | uniq >>marks
		[ "$(grep -cx "${topics#*=}" marks)" = 3 ]
	done
	a export "$T-seen,$T-hidden" --json | jq -e '.partial == ["topics"]'
	a acls remove "$T-hidden" --force
}
