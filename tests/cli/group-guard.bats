#!/usr/bin/env bats
# If these fail: a look at records moves an application's offsets, or a job cannot repeat its line.
# bats file_tags=slow
# shellcheck disable=SC2154  # stderr is set by bats

load common

setup_file()
{
	suite_start auto.create.topics.enable=false
}

setup()
{
	improvement
	fresh_name
	kav_b topics create "$T" --config retention.ms=-1 --wait --quiet
	seq 10 | kav_b producer "$T"
}

teardown()
{
	[ -z "${member:-}" ] || { kill "$member" && wait "$member"; } 2>/dev/null || true
}

job() { kav_b consumer "$T" -G "$T" --exit --quiet "$@"; }

# prints VALUES [OPTION...]: the job succeeds without a message.
prints()
{
	run -0 --separate-stderr job "${@:2}"
	[ "$(sort -n <<<"$output" | xargs)" = "$1" ] || { show; false; }
	err ""
}

offsets() { kav_b groups describe "$T" --json | jq -r '.offsets[].currentOffset' | xargs; }

move_to() { kav_b groups reset --create "$T" --topic "$T" --to "$1" --execute >/dev/null; }

@test "guard: a filter is refused another application's offsets, whatever it would drop" {
	move_to 2
	for filter in --grep=. --key=k --grep-key=k --has-header=h --grep-header=h=v '--jq=. > 0'; do
		run -1 --separate-stderr job "$filter"
		out ""
		err_has "the offsets of group '$T' were committed with another selection"
		err_has "to only look: kavka consumer --no-commit"
		err_has "to continue with this line: kavka consumer --offset stored"
		err_has "to begin again: kavka consumer --restart"
		[ "$(offsets)" = 2 ]
	done
	run -1 job --grep 5 --partition 0
	run -1 job --grep '[346]' --exec cat
	prints 5 --grep 5 --no-commit
	[ "$(offsets)" = 2 ]
}

@test "guard: the format, the command and an edit are no part of a job" {
	move_to 6
	prints 8 --jq '. + 1' --max-messages 1
	prints 8 --exec cat --max-messages 1
	prints "8 9" --format '%o\n'
}

@test "guard: --restart begins again, with the line's start or at the beginning" {
	prints "1 10" --offset beginning --grep 1
	run -1 job
	prints "9 10" --restart --offset 8
	run -1 job --offset beginning
	prints "" --offset 8
	prints 2 --restart --grep 2
	prints "" --grep 2
	prints 3 --restart --grep 3 --command-property auto.offset.reset=latest
	run -2 --separate-stderr kav_b consumer "$T" -G "$T" --restart
	err_has "a supervisor would repeat it"
	run -2 job --restart --no-commit
	run -2 job --restart --offset stored
}

@test "guard: a run with a start says that it has resumed" {
	set -- kav_b consumer "$T" -G "$T" --exit --offset 8
	run -0 --separate-stderr "$@"
	[[ $stderr != *--restart* ]]
	run -0 --separate-stderr "$@"
	err_has "resuming at the offsets of group $T; --restart begins again"
}

@test "guard: a job repeats its filter, and --offset stored changes it" {
	prints "1 10" --from-beginning --grep 1 --jq '. > 0'
	seq 20 21 | kav_b producer "$T"
	prints 21 --jq '.>0' --grep 1
	seq 30 32 | kav_b producer "$T"
	run -1 job --grep 2
	run -1 job
	prints 32 --grep 2 --offset stored
	seq 40 42 | kav_b producer "$T"
	run -1 job --grep 1 --jq '. > 0'
	prints 42 --grep 2
}

@test "guard: --offset stored adopts the offsets even if there is no record" {
	move_to end
	prints "" --grep 2 --offset stored
	seq 11 12 | kav_b producer "$T"
	prints 12 --grep 2
}

@test "guard: the advised line skips no topic that has no offsets yet" {
	kav_b topics create "$T-new" --wait --quiet
	seq 11 12 | kav_b producer "$T-new"
	for start in --from-beginning --offset=beginning --since=1h; do
		move_to 8
		run -1 --separate-stderr job "$T-new" --grep 1 "$start"
		line=$(sed -n 's/.*to continue with this line: kavka //p' <<<"$stderr")
		[ "$(eval "kav $line" | sort -n | xargs)" = "10 11 12" ]
		kav_b groups delete "$T"
	done
	move_to 8
	run -1 --separate-stderr job --offset end
	[[ $stderr != *--from-beginning* ]]
	run -2 job --offset 3 --from-beginning
}

@test "guard: the same start resumes at the commit" {
	for start in --offset=beginning --offset=2 --offset=-8 --since=1h '--since=2020-01-01 12:00Z'; do
		first=$(job "$start" --max-messages 1)
		prints $((first + 1)) "$start" --max-messages 1 --exec cat
		prints "$(seq $((first + 2)) 10 | xargs)" "$start"
		prints "" "$start"
		kav_b groups delete "$T"
	done
}

@test "guard: a resumed job gets the records that lie before its start by now" {
	for start in --offset=end --since=0s; do
		prints "" "$start"
		kav_b producer "$T" --timestamp 2020-01-01T00:00:00Z <<<11
		prints 11 "$start"
		kav_b groups delete "$T"
	done
	prints "" --offset end
	kav_b topics alter "$T" --partitions 2
	wait_for 30 kav_b producer "$T" -p 1 --value 12
	prints 12 --offset end
}

@test "guard: another start is refused for a group that has offsets" {
	prints 3 --offset 2 --max-messages 1
	for start in --offset=beginning --offset=3 --offset=-2 --offset=end --since=1h; do
		run -1 --separate-stderr job "$start"
		out ""
		err_has "were committed with another start"
	done
	run -1 kav_b consumer --include "$T" -G "$T" --exit --offset end
	run -1 kav_b consumer "$T" -G " $T" --exit --offset end
	prints "9 10" --offset -2 --no-commit
	[ "$(offsets)" = 3 ]
	prints 4 --offset stored --max-messages 1
	prints 5 --offset 2 --max-messages 1
}

@test "guard: a job continues after a record was taken by hand" {
	prints 1 --offset beginning --max-messages 1
	prints 2 --max-messages 1
	prints 3 --max-messages 1 --exec cat
	prints 4 --offset beginning --max-messages 1
	run -1 job --offset 0
}

@test "guard: jobs on other topics or partitions may share a group" {
	kav_b topics create "$T-other" --partitions 2 --wait --quiet
	seq 3 | kav_b producer "$T-other" -p 0
	seq 3 | kav_b producer "$T-other" -p 1
	move_to 2
	set -- kav_b consumer "$T-other" -G "$T" --exit --quiet
	[ "$("$@" -p 0 --offset 0 --grep 2)" = 2 ]
	[ "$("$@" -p 1 --offset 1 --grep 3)" = 3 ]
}

@test "guard: a reset keeps the job's filter and start" {
	set -- --offset beginning --grep 1
	for step in --no-registry --exec=cat; do
		prints "1 10" "$@" "$step"
		move_to 1
		prints 10 "$@" "$step"
		kav_b groups delete "$T"
	done
}

@test "guard: a backup and its restore keep the job's filter and start" {
	set -- --offset beginning --grep 1
	prints 1 "$@" --max-messages 1
	kav_b backup saved --topic "$T"
	kav_b groups delete "$T"
	kav_b topics delete "$T" --yes
	kav_b restore saved
	prints 10 "$@"
}

@test "guard: a second member with the same line continues the first" {
	set -- --offset beginning --grep 1 --command-property heartbeat.interval.ms=100 \
		--command-property auto.commit.interval.ms=100
	"$KAVKA_BIN" consumer -b "$BROKER" "$T" -G "$T" "$@" >printed 2>told 3>&- &
	member=$!
	kav_b wait --group "$T" --topic "$T" --caught-up
	prints "" "$@"
	run -1 --separate-stderr job "$@" --restart
	err_has "has members"
	seq 20 21 | kav_b producer "$T"
	wait_for 30 grep -qx 21 printed
	[ "$(xargs <printed)" = "1 10 21" ]
}

@test "guard: a group that only a file or profile names is not joined" {
	move_to 8
	echo "group.id=$T" >app.properties
	kav profile add app --from app.properties -b "$BROKER"
	for settings in --command-config=app.properties --profile=app; do
		set -- kav_b consumer "$T" --exit --quiet "$settings"
		for option in --no-registry --partition=0 --exec=cat; do
			run -2 --separate-stderr "$@" "$option"
			err_has "group '$T' is named only by the configuration"
			err_has "to consume as this group: kavka consumer --group $T"
		done
		[ "$("$@" --no-commit | xargs)" = "9 10" ]
		[ "$(offsets)" = 8 ]
	done
	for option in --from-beginning --no-registry; do
		run -2 --separate-stderr "$@" --grep 3 "$option"
		[ "$(eval "kav $(sed -n 's/.*to only look: kavka //p' <<<"$stderr")")" = 3 ]
	done
	[ "$("$@" --group "$T" --max-messages 1)" = 9 ]
	[ "$("$@" --command-property "group.id=$T")" = 10 ]
	[ "$(offsets)" = 10 ]
}

@test "guard: nor is a share group" {
	needs_api ShareFetch
	kav_b configs alter --group "$T" --add-config share.auto.offset.reset=earliest
	echo "group.id=$T" >app.properties
	set -- kav_b share-consumer "$T" --command-config app.properties --max-messages 1 --quiet
	run -2 --separate-stderr "$@"
	err_has "to consume as this group: kavka share-consumer --group $T"
	[ "$("$@" --group "$T")" = 1 ]
}

@test "guard: a line end after a group id is refused" {
	for command in consumer share-consumer; do
		for end in $'\r' $'\n' $'\r '; do
			run -2 --separate-stderr kav_b "$command" "$T" --timeout-ms 1 --group "$T$end"
			err_has "ends with a line end"
		done
	done
}

@test "guard: copy refuses such an id too, and continues from the copied offsets" {
	kav_b copy "$T" "$T-to" --group "$T-first" --max-messages 4
	kav_b groups reset "$T"$'\r' --to-group "$T-first" --execute
	for end in $'\r' $'\n' $'\r '; do
		run -2 --separate-stderr kav_b copy "$T" "$T-to" --group "$T$end"
		err_has "ends with a line end"
	done
	kav_b groups reset "$T" --to-group "$T"$'\r' --execute
	kav_b copy "$T" "$T-to" --group "$T"
	[ "$(kav_b consumer "$T-to" --from-beginning --exit --quiet)" = "$(seq 10)" ]
}

@test "guard: Apache's name joins the group of a file" {
	move_to 8
	echo "group.id=$T" >app.properties
	run -0 --separate-stderr consumer --topic "$T" --command-config app.properties --max-messages 1
	out 9
	[ "$(offsets)" = 9 ]
}
