#!/usr/bin/env bats
# If these fail: the commands that read records disagree about which ones a read includes.
# Each test is one row of a table, whose columns are the commands.
# bats file_tags=slow
# shellcheck disable=SC2154,SC1003  # stderr is set by bats; typed lines are literal

load common
load terminal
load console

setup_file()
{
	need tmux tmux
	suite_start log.retention.ms=-1
}

ms() { echo $((1700000000000 + $1 * 1000)); }

ends_at() { [ "$(k offsets "$T" --json | jq .offset)" = "$1" ]; }

# A record's key and value are its event time in seconds.
records() { jq -c '{key: tostring, value: tostring, timestamp: (1700000000000 + . * 1000)}' <<<"$*"; }

write() { records "$@" | k producer "$T" --input json --quiet; }

# commit ID END_OFFSET SECOND...: one transaction. It aborts an open one with this id.
commit()
{
	records "${@:3}" | k producer "$T" --quiet --input json --transactional-id "$T-$1"
	wait_for 60 ends_at "$2"
}

# begin ID END_OFFSET SECOND...: a transaction that commits when `input` is closed.
begin()
{
	mkfifo "input-$1"
	"$KAVKA_BIN" producer "$T" -b "$BROKER" --input json --transactional-id "$T-$1" --sync \
		--command-property transaction.timeout.ms=900000 <"input-$1" 3>&- &
	producer=$!
	exec {input}>"input-$1"
	records "${@:3}" >&"$input"
	wait_for 60 ends_at "$2"
}

leave_open()
{
	begin "$@"
	kill -KILL "$producer"
	wait "$producer" || true
	exec {input}>&-
}

# ask COLUMN [OPTION...]: the values, or for a command that counts their number.
ask()
{
	local options=("${@:2}" --quiet) count=0 name=$T-$SRANDOM

	case $1 in
	consumer) k consumer "$T" --exit "${options[@]}" ;;
	search) k consumer "$T" --exit --grep . "${options[@]}" ;;
	latest) k consumer "$T" --latest --format '%s\n' "${options[@]}" ;;
	group) k consumer "$T" --exit --group "$name" "${options[@]}" ;;
	count) k topics count "$T" "${options[@]}" ;;
	analyze) k topics analyze "$T" --json "${options[@]}" | jq .records ;;
	peek)
		k groups reset "$name" -t "$T" --to-earliest --create --execute --quiet >/dev/null
		k groups peek "$name" --max-messages 100 "${options[@]}"
		;;
	cat) "$KAVKA_BIN" cat "$(find "$BATS_FILE_TMPDIR" -type d -name "$T-0")" "${@:2}" ;;
	wait)
		while k wait --topic "$T" --records $((count + 1)) --once "${options[@]}" 2>wait.err; do
			count=$((count + 1))
		done
		grep warning wait.err >&2 || true
		echo "$count"
		;;
	esac
}

# cell "COLUMN..." VALUES STATUS STDERR [OPTION...]: STDERR is a pattern.
cell()
{
	local column expected

	for column in $1; do
		[ "$column" != cat ] || [ -n "${BROKER_IS_OURS:-}" ] || continue
		expected=$2
		[[ $column != @(count|analyze|wait) ]] || expected=$(wc -w <<<"$2")
		[[ $column != count || $3 = 0 ]] || expected="at least $expected"
		run --separate-stderr ask "$column" "${@:5}"
		# shellcheck disable=SC2053  # a pattern
		[[ $status = "$3" && $(xargs <<<"$output") = "$expected" && $stderr == $4 ]] ||
			{ echo "$column"; show; false; }
	done
}

# console_cell VALUES [OPTION...]: with a filter, the console says when it has caught up.
console_cell()
{
	launch "$T" --grep . "${@:2}"
	sees_like "*$(wc -w <<<"$1") match*$P*>"
	[ "$(screen | sed -nE 's/^0@[0-9]+ .* \[.*\] //p' | xargs)" = "$1" ] || { screen; false; }
}

ALL="consumer search latest group count analyze cat wait"

@test "rules: a read that ends starts at the beginning" {
	write 1 2 3
	cell "$ALL peek" "1 2 3" 0 ""
	console_cell "1 2 3"
	for end in "--until @$(ms 3)" "--until 2" "--offset e@$(ms 3)"; do
		# shellcheck disable=SC2086  # an option and its value
		[ "$(k consumer "$T" -q $end | xargs)$(k consumer "$T" -q $end -G "$T$end" | xargs)" = "1 21 2" ]
	done
	cell "consumer search group" "" 0 "*" --command-property auto.offset.reset=latest
	cell "consumer search group" "" 0 "*" --offset end
	for end in "--timeout-ms 100" "--until @$(($(date +%s) + 3600)) --timeout-ms 100"; do
		# shellcheck disable=SC2086  # options and their values
		run -0 k consumer "$T" -q $end
		[ -z "$output" ]
	done
	[ -z "$(consumer --topic "$T" --exit --assign)" ]
}

@test "rules: no reader creates a topic" {
	T=$T-missing
	for column in consumer search latest group count; do
		run -5 ask "$column"
	done
	for line in "consumer $T" "consumer $T -G $T" "share-consumer $T"; do
		# shellcheck disable=SC2086  # several words
		run k $line --timeout-ms 500
		out_has "$T"
	done
	run -5 k wait --topic "$T" --records 1 --once
	run -5 k topics analyze "$T"
	launch "$T"
	sees_like "*reate*"
	lacks_line "$T" k topics list
	consumer --topic "$T" --timeout-ms 500 || true
	k wait --topic "$T"
}

@test "rules: aborted records are left out" {
	write 1
	leave_open a 2 2
	commit a 5 3
	cell "$ALL peek" "1 3" 0 ""
	cell "consumer search latest group cat peek" "1 2 3" 0 "" --isolation-level read_uncommitted
	[ "$(consumer --topic "$T" --partition 0 --offset 0 --max-messages 2 | xargs)" = "1 2" ]
	k copy "$T" "$T-copy"
	[ "$(k consumer "$T-copy" --exit --isolation-level read_uncommitted | xargs)" = "1 3" ]
	console_cell "1 3"
}

@test "rules: an open transaction's own and aborted records make no answer incomplete" {
	write 1
	leave_open a 2 2
	leave_open b 3 3
	k transactions abort --topic "$T" --partition 0 --start-offset 2 --force
	wait_for 60 ends_at 4
	cell "${ALL/cat/}" 1 0 ""
	cell cat 1 0 "*open transaction at offset 1*"
	cell peek 1 0 "*"
	console_cell 1
	sees_like "*whose records are not committed yet*"
	run -0 k consumer "$T" --latest
	out_has "open transaction at offset 1 (transactional id '$T-a'), whose records are not"
}

@test "rules: committed records behind an open transaction are reported" {
	local named="*warning: $T-0 has an open transaction at offset 1 (transactional id '$T-a')*"

	write 1
	leave_open a 2 2
	commit b 4 3
	cell "consumer search latest count" 1 7 "$named"
	cell consumer 1 7 "$named" --tail 5
	cell group 1 7 "$named" --no-commit
	cell "group analyze wait" 1 0 "$named"
	run -6 k wait --topic "$T" --records 2 --timeout 3s
	# shellcheck disable=SC2053  # a pattern
	[[ $output == $named || $output == *"the end was not reached"* ]]
	cell cat "1 3" 0 "*open transaction at offset 1*"
	cell "consumer search count" 1 0 "" --until 2
	cell "consumer search count" 1 0 "" --until "@$(ms 3)"
	cell peek 1 0 "*"
	console_cell 1
	sees_like "*open transaction at offset 1*which hides*"

	"$KAVKA_BIN" consumer "$T" -b "$BROKER" --from-beginning -n 3 >printed 2>told 3>&- &
	wait_for 60 grep -q "open transaction at offset 1" told
	[ "$(k consumer "$T" -G "$T" --exit --grep .)" = 1 ]
	commit a 7 4
	[ "$(k consumer "$T" -G "$T" --exit --grep . | xargs)" = "3 4" ]
	wait "$!"
	[ "$(xargs <printed)" = "1 3 4" ]
}

@test "rules: a read that ends waits for a transaction that ends soon" {
	begin a 1 1
	write 2
	# The pause ends before the wait can have run out, however slowly the search starts.
	"$KAVKA_BIN" consumer "$T" -b "$BROKER" --exit --verbose >printed 2>told \
		3>&- {input}>&- &
	wait_for 60 grep -q start: told
	sleep 0.3
	kill -STOP "$!"
	exec {input}>&-
	wait "$producer"
	wait_for 60 ends_at 3
	kill -CONT "$!"
	wait "$!"
	[ "$(xargs <printed)" = "1 2" ]
}

@test "rules: a time range tests each timestamp, unless the run commits" {
	write 10 20 30 21
	write 11 22 31
	cell "${ALL/latest group/}" "20 30 21 22 31" 0 "" --since "$(ms 20)"
	cell "consumer search latest count analyze cat" "20 21 22" 0 "" \
		--since "$(ms 20)" --until "@$(ms 30)"
	cell group "20 21 22" 0 "" --since "$(ms 20)" --until "@$(ms 30)" --no-commit
	cell group 20 0 "" --since "$(ms 20)" --until "@$(ms 30)"
	cell group "20 30 21 11 22 31" 0 "" --since "$(ms 20)"
	k copy "$T" "$T-copy" --no-commit --offset "@$(ms 20)" --until "@$(ms 30)"
	[ "$(k consumer "$T-copy" --exit | xargs)" = "20 21 22" ]
	console_cell "20 30 21 22 31" --since "$(ms 20)"
}

@test "rules: a time range is read to the log's end, unless --no-exact-times is given" {
	local columns="consumer search count analyze cat" until
	later() { yes "$(records 100)" | head -n "$1" | k producer "$T" --input json --quiet; }

	until=@$(ms 10)
	write 1
	later 999
	write 2
	later 101000
	write 3
	cell "$columns" "1 2 3" 0 "" --until "$until"
	cell "$columns" "1 2 3" 0 "" --until "$until" --exact-times
	cell "$columns" "1 2" 0 "" --until "$until" --no-exact-times
	cell "$columns" "1 2 3" 0 "" --until "@$(ms 40)" --no-exact-times
}

@test "rules: a time range ends at once only while the topic has LogAppendTime" {
	# A config takes effect a moment after the command.
	has_type() { write 9 && k consumer "$T" --offset -1 --exit --json | grep -q "$1"; }
	use_type()
	{
		k topics alter "$T" --config "message.timestamp.type=$1"
		wait_for 60 has_type "$1"
	}

	write 1 20 2
	use_type LogAppendTime
	use_type CreateTime
	write 3
	cell "consumer search count analyze cat" "1 2 3" 0 "" --until "@$(ms 5)"
	use_type LogAppendTime
	cell "consumer search count analyze" "1 2" 0 "" --until "@$(ms 5)"
	cell "consumer search count analyze cat" "1 2 3" 0 "" --until "@$(ms 5)" --exact-times
}

@test "rules: what is held in memory is bounded by the process's limit" {
	local value

	limited() { (ulimit -d 100000 && k consumer "$T" --output none "$@"); }

	! is_sanitized || skip "a sanitizer needs more data memory"
	limited --exit
	value=$(printf '%0500000d' 0)
	for key in $(seq 120); do echo "$key:$value"; done |
		k producer "$T" -K : --compression-codec gzip
	for option in --latest --sort=time --tail=120; do
		run -1 limited "$option"
		out_has "${option%=*} exceeds its memory limit of 49 MiB, half of the process's"
	done
	limited --tail 10
	run -1 k consumer "$T" --tail 10 --max-memory 1MiB
	(ulimit -d 100000 && launch "$T" --tail 120)
	sees_like "*need more than half of the process's memory*"
}

@test "rules: a filter that is not the group's does not start at the end of a new topic" {
	write 1
	k topics create "$T-new" --wait
	k consumer "$T" -G "$T" --exit
	run -1 k consumer "$T" "$T-new" -G "$T" --grep .
	out_has "another selection"
	out_has "consumer --offset stored"
	k consumer "$T" "$T-new" -G "$T" --grep . --offset stored --timeout-ms 100
	k producer "$T-new" <<<2
	[ "$(k consumer "$T" "$T-new" -G "$T" --grep . -n 1)" = 2 ]
}

@test "rules: the console's refused search commits nothing" {
	k topics alter "$T" --partitions 2 --wait
	k producer "$T" -p 0 <<<read
	k consumer "$T" -G "$T" -p 0 --exit
	k producer "$T" -p 1 <<<unread
	console --command-property auto.offset.reset=latest
	enter '\filter --grep wanted'
	enter "\\group $T" assigned
	printf '%s\n' wanted other | k producer "$T" -p 0
	sees_like '*committed with another selection*'
	enter '\group' 'left group'
	[ "$(k consumer "$T" -G "$T" --exit | sort | xargs)" = "other unread wanted" ]
}
