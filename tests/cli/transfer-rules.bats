#!/usr/bin/env bats
# Hazards by command: each cell is an exit status and a message, or the reason for an exemption.
# bats file_tags=slow
#
# Four hazards are not in these tables:
#
#   expiring progress   progress.bats runs all four commands under a moved clock
#   slow transactions   only migrate and restore pace theirs (transfer/pace.h): copy commits every
#                       second, and backup has none
#   schema ids          transfer-schemas.bats has the registries for all commands that write them
#   filters and pipes   only copy has them: see transfer-harms.bats

# shellcheck disable=SC2154  # common.bash and bats set them
load common
load transfer

job()
{
	case $1 in
	copy) a copy "$T" "copy-$T" --quiet ;;
	migrate) a migrate -t "$T" --to "$OTHER" --exclude groups --quiet ;;
	backup) a backup saved -t "$T" --exclude groups --quiet ;;
	restore) b restore saved --as "restore-$T" --quiet ;;
	esac
}

# Reads rows of COMMAND STATUS TEXT. The command prints TEXT, or nothing if TEXT is in parentheses.
cells()
{
	local command wanted text commands=() failed=()

	while read -r command wanted text; do
		commands+=("$command")
		run job "$command" </dev/null
		echo "$command: status $status: $output"
		if [[ $text == '('* ]]; then
			[[ $status == "$wanted" && -z $output ]]
		else
			[[ $status == "$wanted" && $output == *"$text"* ]]
		fi || failed+=("$command")
	done
	[ "${commands[*]}" = "copy migrate backup restore" ]
	[ "${failed[*]}" = "" ]
}

first_runs()
{
	printf '%s 0 (an ordinary run)\n' copy migrate backup restore | cells
}

# targets COMMAND ARGS...: runs COMMAND SIDE TOPIC ARGS... for each target. Their names end as the
# source's does, so they have its role.
targets()
{
	"$1" a "copy-$T" "${@:2}"
	"$1" b "$T" "${@:2}"
	"$1" b "restore-$T" "${@:2}"
}

create_empty() { "$1" topics create "$2" -p 1 --wait "${@:3}"; }

# streams_commit SIDE GROUP TOPIC OFFSET
streams_commit()
{
	"$1" groups reset --create "$2" --topic "$3" --to-offset "$4" --execute
	"$1" api OffsetCommit --version 8 --coordinator "$2" '{"groupId": "'"$2"'", "topics": [{"name":
		"'"$3"'", "partitions": [{"committedOffset": '"$4"', "committedMetadata": "AgAAAZQKq1Yx"}]}]}'
}

hazards() { jq -r '.hazard // empty' <<<"$output" | xargs; }

@test "rules: a tombstone expires between two runs" {
	is_compacted() { add a "$T" 2 2 --key busy && lacks_line gone got "$T" -f '%k\n'; }

	create_empty a "$T" --config cleanup.policy=compact --config delete.retention.ms=0 \
		--config segment.ms=1 --config min.cleanable.dirty.ratio=0
	add a "$T" 1 1 --key gone
	first_runs
	a producer "$T" --key gone --tombstone </dev/null
	wait_for 120 is_compacted
	cells <<-END
		copy    7 may lack tombstones
		migrate 7 may keep deleted keys
		backup  7 delete.retention.ms
		restore 0 deleted keys
	END
}

@test "rules: a first copy that outlasts delete.retention.ms succeeds" {
	is_compacted() { add a "$T" 9 9 --key busy && [ "$(got "$T" | grep -cx 2)" = 0 ]; }

	create_empty a "$T" --config cleanup.policy=compact --config delete.retention.ms=0 \
		--config segment.ms=1 --config min.cleanable.dirty.ratio=0
	for key in a b c; do add a "$T" 1 1 --key "$key"; done
	add a "$T" 2 2 --key busy
	wait_for 120 is_compacted
	run -0 a copy "$T" "copy-$T" --rate 5
	out_has "may lack tombstones"
}

@test "rules: records are deleted between two runs" {
	create a "$T"
	first_runs
	add a "$T" 4 5
	a delete-records -t "$T" --before 4
	cells <<-END
		copy    7 deleted
		migrate 7 deleted
		backup  7 deleted
		restore 0 deleted
	END
}

@test "rules: transaction markers lie between old records" {
	create_empty a "$T"
	add a "$T" 1 1 --timestamp -2h
	first_runs
	add a "$T" 2 2 --timestamp -1h
	cells <<-END
		copy    0 (the manual states it, since every periodic copy would warn)
		migrate 0 seeks by timestamp will land too early
		backup  0 (it writes no markers)
		restore 0 seeks by timestamp will land too early
	END
}

@test "rules: the target has foreign records" {
	create a "$T"
	targets create
	cells <<-END
		copy    1 has no progress
		migrate 1 do not come from this source
		backup  0 (it has no target topic)
		restore 1 do not come from this source
	END
	run -1 a migrate -t "$T" --to "$OTHER" --verify
	out_has "--verify can compare only what migrate wrote"
	[[ $output != *delete* ]]
}

@test "rules: the target's retention would delete the records at once" {
	create_empty a "$T" --config retention.ms=-1
	add a "$T" 1 1 --timestamp -30d
	targets create_empty --config retention.ms=86400000
	cells <<-END
		copy    1 retention.ms
		migrate 1 retention.ms
		backup  0 (it has no target topic)
		restore 0 (it lifts the retention)
	END
	b configs describe --topic "restore-$T" | grep -F retention.ms=-1
}

@test "rules: the source is replaced by another log" {
	create a "$T"
	first_runs
	a topics delete "$T" --wait
	create a "$T"
	cells <<-END
		copy    1 has no progress
		migrate 1 is the copy of another topic
		backup  0 (it keeps both generations)
		restore 1 is the copy of another topic
	END
	run -1 a migrate -t "$T" --to "$OTHER" --verify
	[[ $output != *delete* ]]
}

@test "rules: partitions are added to a target that has records" {
	create a "$T"
	first_runs
	a topics alter "$T" -p 2 --wait
	warns "keys would change partition" a migrate -t "$T" --to "$OTHER" --exclude groups --dry-run
	cells <<-END
		copy    0 (it follows its source, and notes the increase)
		migrate 0 50% of any keys in $T
		backup  0 (it has no target topic)
		restore 0 50% of any keys in restore-$T
	END
	first_runs
	create b "$T-live"
	warns "keys would change" b restore saved -t "$T" --as "$T-live" --append --dry-run
	warns "keys would change" b restore saved -t "$T" --as "$T-live" --append
	create_empty b "$T-empty"
	is_silent b restore saved -t "$T" --as "$T-empty" --append
}

@test "rules: a changelog is renumbered, and lacks its input offsets" {
	T=$T-totals-changelog
	create a "$T"
	a delete-records -t "$T" --before 1
	cells <<-END
		copy    0 (its target is no application's changelog until somebody says so)
		migrate 0 invalidates their local state stores: $T
		backup  0 (it keeps the offsets)
		restore 0 invalidates their local state stores: restore-$T
	END
	add a "$T" 4 4
	cells <<-END
		copy    0 (likewise)
		migrate 0 in between: $T looks like a changelog
		backup  0 (it changes no application)
		restore 0 in between: restore-$T looks like a changelog
	END
}

@test "rules: migrate and restore report the hazards of a Streams application in JSON" {
	local log=$T-totals-changelog

	create a "$T-in"
	create a "$log"
	streams_commit a "$T" "$T-in" 3
	a backup saved -t "$T-.*"
	run -0 --separate-stderr a migrate -t "$T-.*" --to "$OTHER" --json --dry-run
	[ "$(hazards)" = "localState changelogOffsets" ]
	run -0 --separate-stderr b restore saved --json --dry-run
	[ "$(hazards)" = "localState changelogOffsets" ]
	is_silent b restore saved

	# The application has gone on since the backup.
	add b "$T-in" 4 5
	streams_commit b "$T" "$T-in" 6
	b topics delete "$log" --wait
	run -0 --separate-stderr b restore saved --json
	[ "$(hazards)" = inputOffsets ]
}

@test "rules: a repartition topic is purged between two runs" {
	local group=$T

	T=$T-by-city-repartition
	create a "$T"
	first_runs
	add a "$T" 4 5
	streams_commit a "$group" "$T" 4
	a delete-records -t "$T" --before 4
	cells <<-END
		copy    7 deleted
		migrate 7 deleted
		backup  0 (the application has committed what is missing)
		restore 0 deleted
	END
	add a "$T" 6 7
	a delete-records -t "$T" --before 6
	run -7 job backup
	out_has "the cluster deleted 1 offset"
}

@test "rules: the target of a registry's topic has schemas of its own" {
	T=$T._schemas
	create a "$T"
	targets create
	cells <<-END
		copy    1 has no progress
		migrate 1 a schema registry may depend on them; leave the topic out
		backup  0 (it has no target topic)
		restore 1 a schema registry may depend on them; leave the topic out
	END
}

@test "rules: nothing advises deleting the copy of a registry's topic" {
	T=$T._schemas
	create a "$T"
	job migrate
	a topics delete "$T" --wait --force
	create a "$T"
	run -1 job migrate
	out_has "is the copy of another topic"
	[[ $output != *delete* ]]
}
