#!/usr/bin/env bats
# copy, backup, restore and migrate warn of lost, repeated or altered records even with --quiet,
# and print nothing otherwise.

# shellcheck disable=SC2154  # stderr is set by bats
load common
load transfer

@test "copy: refuses the group of another target, and warns when it starts over into records" {
	create a "$T"
	is_silent a copy "$T" "$T-to" --group "$T"
	run -1 a copy "$T" "$T-other" --group "$T"
	out_has "another target"
	is_silent a copy "$T" "$T-to" --group "$T"
	a topics delete "$T-to" --yes --wait
	create a "$T-to"
	warns "the committed offsets of $T are not for" a copy "$T" "$T-to" --group "$T"
}

@test "copy: tells the lost offsets of a pattern from a new source" {
	create a "$T-1"
	create a "$T-2"
	is_silent a copy "$T-[0-9]" "$T"
	create a "$T-3"
	is_silent a copy "$T-[0-9]" "$T"
	run -1 a copy "$T-[0-9]" "$T" --group "$T-expired"
	out_has "has no progress"
}

@test "copy: a failure warns of repetition only between clusters" {
	create a "$T"
	set -- a copy "$T" "$T-to" --quiet --jq '. < 3 or error'
	run -1 "$@"
	[[ $output != *warning* ]]
	run -1 "$@" --to "$OTHER"
	out_has "warning: resuming may repeat up to"
}

@test "restore and migrate --follow warn of records that the source deleted first" {
	create a "$T"
	is_silent a backup saved --topic "$T"
	a migrate --to "$OTHER" --topic "$T"
	add a "$T" 4 6
	a delete-records --topic "$T" --before 5
	run -7 a backup saved --topic "$T"
	warns "$T lacks 2 offsets" a restore saved --as 'old.%t'
	follow migrate --to "$OTHER" --topic "$T"
	wait_for 60 grep -q "warning: $T-0: offsets 3 to 4 were deleted" migrate.log
}

@test "restore: aborted records at the start of a partition are no loss" {
	a topics create "$T" -p 1 --wait
	a backup saved --topic "$T"
	a restore saved --as 'old.%t'
	mkfifo input
	"$KAVKA_BIN" producer -b "$BROKER" "$T" --transactional-id "$T" <input 3>&- &
	pids+=($!)
	exec 4>input
	echo aborted >&4
	a consumer "$T" --from-beginning --max-messages 1 --isolation-level read_uncommitted
	kill "$!"
	wait "$!" || true
	exec 4>&-
	add a "$T" 1 1
	wait_for 60 has a "$T" 1
	a backup saved --topic "$T"
	run -0 a restore saved --as 'old.%t'
	[[ $output != *deleted* ]]
	has a "old.$T" 1
}

@test "copy: blanks in --jq make another filter only inside a string" {
	create a "$T"
	set -- a copy "$T" "$T-to" --group "$T" --jq
	is_silent "$@" '.=="a b"'
	is_silent "$@" ' . == "a b"'
	run -1 "$@" '. == "ab"'
	out_has "another selection"
}

@test "copy: another --pipe needs --offset stored, which may stay in the line" {
	create a "$T"
	set -- a copy "$T" "$T-to" --group "$T" --grep .
	is_silent "$@" --offset stored --pipe 'sed s/^/monday/'
	is_silent "$@" --offset stored --pipe 'sed s/^/tuesday/'
	run -1 "$@" --pipe 'sed s/^/wednesday/'
	out_has "another edit"
}

@test "the hint for renaming a topic carries its groups over" {
	create a "$T"
	a groups reset --create "$T" --topic "$T" --to-offset 2 --execute
	run -2 "$KAVKA_BIN" topics rename "$T" "$T-new"
	out_has "kavka backup $T.backup --topic $T"
	out_has "kavka restore DIR --as NEW_NAME"
	a backup "$T.backup" --topic "$T"
	a restore "$T.backup" --as "$T-new"
	has a "$T-new" 3 --group "$T"
}
