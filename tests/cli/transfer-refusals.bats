#!/usr/bin/env bats
# restore and migrate refuse what would change the meaning or the readers of records, before they
# write anything, and --force overrides that.
# bats file_tags=slow

# shellcheck disable=SC2154,SC2016  # support_dir is set by env.sh; eval expands $T
load common
load transfer

migrate() { a migrate --to "$OTHER" --topic "$T" "$@"; }

# refused TEXT COMMAND...: also as a dry run, and the target has no new topic.
refused()
{
	local before

	before=$(b topics list)
	run -1 "${@:2}" --dry-run
	out_has "$1"
	run -1 "${@:2}"
	out_has "$1"
	[ "$(b topics list)" = "$before" ]
}

# schema SIDE SUBJECT ID TEXT: as a registry stores it.
schema()
{
	"$1" topics create _schemas -p 1 --wait --if-not-exists --config cleanup.policy=compact
	"$1" producer _schemas --key "{\"keytype\":\"SCHEMA\",\"subject\":\"$2\",\"version\":1}" \
		--value "$(jq -nc --arg text "$4" "{id: $3, schema: \$text}")"
}

# framed TOPIC HEX...
framed()
{
	a topics create "$1" -p 1 --wait
	printf '%s\n' "${@:2}" | a producer "$1" --value-format hex
}

@test "transfers refuse an id that is another schema in the target's _schemas" {
	local text="other schemas in the target's _schemas: 1 in $T;"

	framed "$T" 000000000102
	schema a "$T-value" 1 '"long"'
	a backup saved --topic "$T,_schemas"
	run -0 --separate-stderr migrate --dry-run
	err ''
	is_silent b restore saved --topic "$T" --dry-run

	schema b other-value 1 '"int"'
	refused "$text" migrate
	refused "$text" a migrate --to "$OTHER" --topic "$T,_schemas"
	refused "$text" b restore saved --topic "$T" --as "$T-old"
	is_silent a restore saved --topic "$T" --as "$T-old"
	warns "records keep schema ids" b restore saved --topic "$T" --as "$T-old" --force
	warns "records keep schema ids" migrate --force
	is_silent migrate
	run -1 migrate --verify
	out_has "$text"
	migrate --verify --no-strict
}

@test "transfers accept equal schemas and numbers that resemble ids, and warn of missing ids" {
	framed "$T" 000000000b02 000000000c000000
	framed "$T-missing" 000000000d02
	schema a "$T-value" 11 '"long"'
	schema b "$T-value" 11 '{"type": "long"}'
	schema a twelve 12 '"long"'
	schema b twelve 12 '"int"'
	schema a thirteen 13 '"long"'
	is_silent migrate
	migrate --verify
	set -- a migrate --to "$OTHER" --topic "$T-missing"
	warns "records keep schema ids that the target's _schemas lacks: 13" "$@"
	run -1 "$@" --verify
}

@test "transfers refuse protected records if the target has no authorizer" {
	local text="what ACLs protect on the source: $T;"

	OTHER=$("$support_dir/kavka-broker" start b)
	create a "$T"
	create a "$T-public"
	a acls add --topic "$T" --allow-principal User:ANONYMOUS --operation all
	a acls add --topic "$T-public" --allow-principal 'User:*' --operation all
	a backup saved --topic "$T.*"
	refused "$text" migrate --topic "$T-public"
	refused "$text" b restore saved
	refused "$text" b restore saved --topic "$T" --append
	a migrate --to "$OTHER" --topic "$T-public"
	b restore saved --topic "$T" --as "$T-excluded" --exclude acls
	b restore saved --topic "$T" --as "$T-forced" --force
	migrate --force
	has b "$T" "1 2 3"
}

@test "migrate --follow stops before a new topic that the target would expose" {
	OTHER=$("$support_dir/kavka-broker" start b)
	create a "$T-early"
	follow migrate --to "$OTHER" --topic "$T-.*" --checkpoint-ms 100
	wait_for 60 has b "$T-early" "1 2 3"
	a acls add --topic "$T-late" --allow-principal User:ANONYMOUS --operation all
	create a "$T-late"
	wait_for 60 grep -q "ACLs protect on the source: $T-late" migrate.log
	run ! has b "$T-late" "1 2 3"
}

@test "transfers refuse to split keys, but a copy grows with its source" {
	a topics create "$T" -p 2 --wait
	add a "$T" 1 3 --key ann
	a backup saved --topic "$T"
	b topics create "$T" "$T-wide" -p 3 --wait
	refused "$T (3 on the target, 2 on the source)" migrate
	refused "keys would be split" b restore saved --as "$T-wide"
	create b "$T-used"
	refused "(1 on the target, 2 on the source)" b restore saved -t "$T" --as "$T-used" --append
	b restore saved -t "$T" --as "$T-used" --append --force
	migrate --force

	b restore saved --as "$T-copy"
	a topics alter "$T" -p 4 --wait
	add a "$T" 4 4 --key bob
	a backup saved --topic "$T"
	b restore saved --as "$T-copy"
	migrate
	has b "$T" "1 2 3 4"
}

@test "restore grants no revoked access, and leaves no protected topic without ACLs" {
	acls_of() { a acls list --topic "$1" | grep -o 'User:[a-z]\+' | sort -u | xargs; }
	local own=(--allow-principal User:ANONYMOUS --operation all) name

	create a "$T"
	create a "$T-other"
	a acls add --topic "$T" --topic "$T-other" "${own[@]}"
	a acls add --topic "$T" --allow-principal User:leaver --operation read
	a backup saved --topic "$T,$T-other"
	a acls remove --topic "$T" --allow-principal User:leaver --operation read --yes
	a acls add --topic "$T" --allow-principal User:joiner --operation read
	a topics delete "$T" --wait
	warns "access that was revoked since the backup is not granted again: acl allow User:leaver" \
		a restore saved --topic "$T"
	has a "$T" "1 2 3"
	[ "$(acls_of "$T")" = User:joiner ]
	is_silent a restore saved --topic "$T" --as "$T-copy"
	[ "$(acls_of "$T-copy")" = User:joiner ]

	a acls remove --topic "$T" --yes
	a topics delete "$T" --wait
	for name in "$T" "$T-open"; do
		run -1 a restore saved --topic "$T" --as "$name"
		out_has "would have none, which can open them to all: $name;"
		run ! a topics describe "$name"
	done
	run -1 a restore saved --topic "$T" --dry-run
	a restore saved --topic "$T" --force
	[ "$(acls_of "$T")" = User:leaver ]
}

@test "restore gives its ACLs back to a cluster that has lost them all" {
	BROKER=$("$support_dir/kavka-broker" start a super.users=User:ANONYMOUS \
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
	create a "$T"
	a acls add --topic "$T" --allow-principal User:ann --operation read
	a backup saved
	a acls remove --topic "$T" --yes
	a topics delete "$T" --wait
	a restore saved
	a acls list | grep User:ann
}

@test "restore asks whether a cluster without its original topics has lost or revoked an ACL" {
	local grant=(--topic "$T" --allow-principal User:ann --operation read) saved

	# shellcheck disable=SC2034  # a() uses it
	BROKER=$("$support_dir/kavka-broker" start a super.users=User:ANONYMOUS \
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
	create a "$T"
	create a "$T-other"
	a acls add --topic "$T" --allow-principal User:ANONYMOUS --operation all
	a acls add "${grant[@]}"
	a backup all
	a backup one --topic "$T"
	a acls remove "${grant[@]}" --yes
	a topics delete "$T" --wait
	warns "access that was revoked" a restore all --topic "$T" --dry-run
	# To this backup, the other topic could as well have been restored from another one.
	run -1 a restore one
	out_has "if it was rebuilt, --force"

	# What an interrupted restore leaves in a cluster that was rebuilt with its old id.
	a topics delete "$T-other" --wait
	a topics create "$T" -p 1 --wait
	for saved in all one "one --as $T-copy" "all --dry-run"; do
		# shellcheck disable=SC2086  # several words
		run -1 a restore $saved
		out_has "lacks acl allow User:ann Read on Topic $T; if it was rebuilt, --force"
	done
	has a "$T" ''
	a restore one --exclude acls
	has a "$T" "1 2 3"
	[[ $(a acls list) != *User:ann* ]]
	a restore all --force
	a acls list | grep User:ann
	a restore all
}

@test "transfers fail while the target has aborted duplicates" {
	create a "$T"
	a backup saved --topic "$T"
	is_silent b restore saved
	add a "$T" 4 6
	follow migrate --to "$OTHER" --topic "$T" --checkpoint-ms 30000
	wait_for 60 eval 'b offsets --topic "$T" --json | jq -e ".offset >= 7"'
	kill -KILL "${pids[0]}"
	run -7 migrate --dry-run
	run -7 migrate
	out_has "aborted duplicates"
	has b "$T" "1 2 3 4 5 6"
	run -7 b restore saved
	out_has "aborted duplicates"
	is_silent b restore saved --force

	b topics delete "$T" --wait
	is_silent migrate
	migrate --verify
}
