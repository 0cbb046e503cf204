#!/usr/bin/env bats
# Hazards by command: each cell is an exit status and a message, or the reason for an exemption.
# bats file_tags=slow
#
# Three hazards are not in these tables:
#
#   expiring progress   progress.bats runs all four commands under a moved clock
#   slow transactions   only migrate and restore size theirs (transfer/pace.h): copy commits every
#                       second, and backup has none
#   filters and pipes   only copy has them: see transfer-harms.bats

# shellcheck disable=SC2154  # common.bash and bats set them
load common
load transfer

job()
{
	case $1 in
	copy) a copy "$T" "$T-copy" --quiet ;;
	migrate) a migrate -t "$T" --to "$OTHER" --exclude groups --quiet ;;
	backup) a backup saved -t "$T" --exclude groups --quiet ;;
	restore) b restore saved --as "$T-restore" --quiet ;;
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

# targets COMMAND ARGS...: runs COMMAND SIDE TOPIC ARGS... for each target.
targets()
{
	"$1" a "$T-copy" "${@:2}"
	"$1" b "$T" "${@:2}"
	"$1" b "$T-restore" "${@:2}"
}

create_empty() { "$1" topics create "$2" -p 1 --wait "${@:3}"; }

@test "rules: a tombstone expires between two runs" {
	is_compacted() { add a "$T" 2 2 --key busy && lacks_line gone got "$T" -f '%k\n'; }

	create_empty a "$T" --config cleanup.policy=compact --config delete.retention.ms=0 \
		--config segment.ms=1 --config min.cleanable.dirty.ratio=0
	add a "$T" 1 1 --key gone
	first_runs
	a producer "$T" --key gone --tombstone </dev/null
	wait_for 120 is_compacted
	cells <<-END
		copy    0 may lack tombstones
		migrate 7 may keep deleted keys
		backup  7 delete.retention.ms
		restore 0 deleted keys
	END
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
		copy    0 has had records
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
		copy    0 gets records that are older
		migrate 1 retention.ms
		backup  0 (it has no target topic)
		restore 0 (it lifts the retention)
	END
	b configs describe --topic "$T-restore" | grep -F retention.ms=-1
}

@test "rules: the source is replaced by another log" {
	create a "$T"
	first_runs
	a topics delete "$T" --wait
	create a "$T"
	cells <<-END
		copy    0 they are repeated
		migrate 1 is the copy of another topic
		backup  0 (it keeps both generations)
		restore 1 is the copy of another topic
	END
	run -1 a migrate -t "$T" --to "$OTHER" --verify
	[[ $output != *delete* ]]
}
