#!/usr/bin/env bats
# If these fail: a command that reads records gives a misleading result in silence, or warns of a
# correct one.
# bats file_tags=slow

load common

setup_file()
{
	suite_start
}

setup()
{
	improvement
	fresh_name
	kav_b topics create "$T" --partitions 1 --config retention.ms=-1 --wait --quiet
}

consume() { run -0 --separate-stderr kav_b consumer "$T" "$@"; }

ends_at() { [ "$(kav_b offsets "$T" --json | jq .offset)" = "$1" ]; }

# at "MS..." [OPTION...]: a batch of records whose values are their timestamps.
at()
{
	jq -c '{value: tostring, timestamp: .}' <<<"$1" | kav_b producer "$T" --input json "${@:2}"
}

# abort_then_commit LINE LINE: in an empty topic. The second producer aborts the first one's record.
abort_then_commit()
{
	local options=(--key-delimiter : --transactional-id "$T") input pid

	mkfifo input
	"$KAVKA_BIN" producer "$T" -b "$BROKER" "${options[@]}" --sync <input 3>&- &
	pid=$!
	exec {input}>input
	echo "$1" >&"$input"
	wait_for 60 ends_at 1
	kill -KILL "$pid"
	wait "$pid" || true
	exec {input}>&-
	kav_b producer "$T" "${options[@]}" <<<"$2"
	wait_for 60 ends_at 4
}

@test "times: --exact-times keeps no progress beyond its end" {
	run -2 kav_b consumer "$T" -G "$T" --until @0000000000030 --exact-times
	run -2 kav_b copy "$T" "$T-copy" --until @0000000000030 --exact-times
	consume -G "$T" --until @0000000000030 --exact-times --no-commit
}

@test "times: cat takes --since" {
	at "10 20 30"
	kav_b backup saved --topic "$T"
	[ "$("$KAVKA_BIN" cat saved --since 0000000000020 | xargs)" = "20 30" ]
	run -2 "$KAVKA_BIN" cat saved --since 0000000000020 --offset 1
}

@test "aborted records: neither --exec nor wait --records sees them" {
	abort_then_commit ann:cancelled bob:paid
	kav_b wait --topic "$T" --records 1
	run -1 kav_b wait --topic "$T" --records 2 --once
	consume -o beginning -e --exec cat
	out paid
}

@test "a reader that exits early leaves the group's offsets, also if the pipe took all records" {
	seq 100 | kav_b producer "$T"
	kav_b consumer "$T" -G "$T" --from-beginning \
		--command-property auto.commit.interval.ms=600000 2>errors | head -n 1
	grep "the output was closed, so group '$T' commits nothing further" errors
	kav_b consumer "$T" --from-beginning 2>errors | head -n 1
	[ "$(kav_b consumer "$T" -G "$T" -n 1 --from-beginning 2>>errors | head -n 1)" = 1 ]
	[ "$(kav_b consumer "$T" -G "$T" -e 2>>errors | wc -l)" = 99 ]
	[ -z "$(kav_b consumer "$T" -G "$T" -e 2>>errors)" ]
	run -1 grep -v '^Processed a total' errors
}

@test "an empty result is explained if an option is its cause" {
	consume -G "$T" --from-beginning -e
	err "Processed a total of 0 messages"
	consume -o -1 -e
	err "Processed a total of 0 messages"
	kav_b producer "$T" --transactional-id "$T" <<<1
	wait_for 60 ends_at 2
	consume -o -1 -e
	err_has "--tail 1 counts records"
	consume -G "$T" --from-beginning -e
	err "Processed a total of 1 messages"
	consume -G "$T" --from-beginning -e
	err_has "--from-beginning applies only without a committed offset"
	consume --key ann --partitioner java
	err_has "searched only the partition"
	consume -e --value-format hex --grep 31
	out 31
}

@test "an escape that looks octal stays decimal, with a warning" {
	kav_b producer "$T" <<<1
	consume -q --tail 1 --format '%s\037'
	out "1%"
	err_has '\x1f for the octal value'
	consume -q --tail 1 --format '\65\007\009\x1f'
	err ""
}

@test "consumer: reads a topic that it has waited for from the beginning, unless told otherwise" {
	local topic=$T.late name pids=()
	local -A consumers=(
		[plain]="$topic" [partition]="$topic -p 0" [pattern]="--include $topic.*"
		[group]="$topic -G $T" [end]="$topic --offset end"
		[latest]="$topic --command-property auto.offset.reset=latest")

	all_have_read()
	{
		kav_b producer "$topic" --value later
		for name in "${!consumers[@]}"; do [ -s "$name" ] || return; done
	}

	for name in "${!consumers[@]}"; do
		# shellcheck disable=SC2086 # several options
		"$KAVKA_BIN" consumer ${consumers[$name]} -b "$BROKER" -c 1 --timeout-ms 100000 \
			--command-property allow.auto.create.topics=false \
			--command-property metadata.max.age.ms=200 >"$name" 2>"$name.err" 3>&- &
		pids+=($!)
	done
	for name in "${!consumers[@]}"; do
		wait_for 60 grep -qF "$topic" "$name.err"
	done
	kill -STOP "${pids[@]}"
	kav_b topics create "$topic" --partitions 1 --wait --quiet
	kav_b producer "$topic" --value first
	kill -CONT "${pids[@]}"
	wait_for 60 all_have_read
	wait "${pids[@]}"
	[ "$(sort -u plain partition pattern group)" = first ]
	[ "$(sort -u end latest)" = later ]
}
