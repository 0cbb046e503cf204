#!/usr/bin/env bats
# The rules for positions, times, durations and sizes, in every command that takes them.

# shellcheck disable=SC2154  # stderr is set by bats
load common

setup_file()
{
	suite_start log.retention.ms=-1
}

# The values 1 to 3 are three hours old, and 4 and 5 half an hour. $ms lies between them.
setup()
{
	improvement
	fresh_name
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER TZ=EET-2
	kav topics create "$T" "$T-to" --partitions 1 --wait
	seq 3 | kav producer "$T" --key old --timestamp -3h
	seq 4 5 | kav producer "$T" --key new --timestamp -30min
	ms=$((EPOCHSECONDS - 3600))000
	printf -v clock '%(%R)T' "${ms%000}"
}

# The options that take a position or a time, each after the meaning of a bare number.
options()
{
	cat <<-EOF
		offset consumer $T --exit --offset
		offset consumer $T --exit --until
		time consumer $T --exit --since
		offset cat $BATS_TEST_TMPDIR/backup --topic $T --offset
		offset cat $BATS_TEST_TMPDIR/backup --topic $T --until
		time cat $BATS_TEST_TMPDIR/backup --topic $T --since
		offset copy $T $T-to --dry-run --offset
		offset copy $T $T-to --dry-run --until
		time copy $T $T-to --dry-run --since
		offset topics count $T --offset
		offset topics count $T --until
		time topics count $T --since
		offset topics purge $T --dry-run --before
		offset delete-records --topic $T --dry-run --before
		offset groups reset --create $T --topic $T --dry-run --to
		time groups reset --create $T --topic $T --dry-run --to-datetime
		time offsets --topic $T --time
		time producer $T --value 6 --dry-run --timestamp
		time restore $BATS_TEST_TMPDIR/backup --dry-run --as $T-new --until
		time wait --topic $T-future --records 1 --since
	EOF
}

# for_each_option RULE: calls RULE, in which `given VALUE` runs the command.
for_each_option()
{
	kav backup "$BATS_TEST_TMPDIR/backup" --topic "$T"
	kav topics create "$T-future" --config message.timestamp.after.max.ms=86400000 --wait
	kav producer "$T-future" --value 1 --timestamp $((ms + 36000000))
	while read -r -u 5 meaning line; do
		read -ra words <<<"$line"
		"$1"
	done 5< <(options)
}

given()
{
	echo "$line $1"
	run --separate-stderr kav "${words[@]}" "$1"
}

accepts()
{
	given "$1"
	expect 0
}

rule_unambiguous()
{
	for value in 0 1s -2h "@$ms" 2020-02-02T10:00Z yesterday "@$clock"; do
		accepts "$value"
	done
	given "$clock"
	if [ "${words[-1]}" = --offset ]; then
		expect 2
		err_has "write @$clock"
	else
		expect 0
	fi
}

rule_milliseconds()
{
	if [ "$meaning" = time ]; then
		accepts "$ms"
	else
		for value in "$ms" "${ms%000}"; do
			given "$value"
			[ "$status" -ne 0 ]
			err_has "offset $value lies beyond the end of the log; for a time, write "
			err_has "@$value"
		done
	fi
}

rule_other_numbers()
{
	local at=@

	[ "$meaning" = offset ] || at=
	accepts "$at${ms%000}"
	for value in 2 20260801 "${ms%0}" "${ms}000"; do
		given "$at$value"
		[ "$status" -ne 0 ]
		err_has "expected seconds (10 digits) or milliseconds (13 digits)"
	done
}

rule_months()
{
	given 6M
	# A deletion cannot be undone, so it refuses instead of warning.
	if [ "${words[-1]}" = --before ]; then
		expect 2
		err_has "6M is ambiguous"
	else
		expect 0
		err_has "6M is taken as minutes"
	fi
}

rule_invalid_date()
{
	given 2026-11-31
	expect 2
	err_has "${words[-1]}: invalid time '2026-11-31'"
}

@test "arguments: an unambiguous position is accepted" {
	for_each_option rule_unambiguous
}

@test "arguments: milliseconds without @ are refused as a position" {
	for_each_option rule_milliseconds
	echo "$T,0,$ms" >time.csv
	echo "$T,0,2" >offset.csv
	for line in "groups reset --create $T --topic $T" "streams-reset $T --input-topics $T"; do
		read -ra words <<<"${line% --topic *} --dry-run"
		accepts --from-file=offset.csv
		for option in --from-file=time.csv --to-offset="$ms"; do
			[[ $option == --from-file=* ]] || read -ra words <<<"$line --dry-run"
			given "$option"
			expect 2
			err_has "write --to-datetime @$ms"
		done
	done
	run -2 kav delete-records --topic "$T" --before "$ms"
	run -2 kav consumer "$T" --offset "$ms"
	[ "$(kav topics count "$T" --until "@$ms")" = 3 ]
	run -0 groups --reset-offsets --group "$T" --topic "$T" --to-offset "$ms" --dry-run --export
	out_has "$T,0,5"
}

@test "arguments: a time's number is seconds or milliseconds, by its length" {
	for_each_option rule_other_numbers
	[ "$(kav topics count "$T" --until "@${ms%000}")" = 3 ]
	run -2 kav groups reset --create "$T" --topic "$T" --by-duration 15 --dry-run
	out_has "--by-duration: 15 needs a unit"
}

@test "arguments: beside --since, --until takes the same times" {
	kav backup saved --topic "$T"
	for until in "$ms" "${ms%000}" "$clock" 3; do
		range=(--since $((EPOCHSECONDS - 4 * 3600)) --until "$until")
		[ "$(kav consumer "$T" "${range[@]}" | xargs)" = "1 2 3" ]
		[ "$(kav cat saved "${range[@]}" | xargs)" = "1 2 3" ]
		[ "$(kav topics count "$T" "${range[@]}")" = 3 ]
		[ "$(kav copy "$T" "$T-$SRANDOM" "${range[@]}" --output json | jq .records)" = 3 ]
	done
}

@test "arguments: M is never read as minutes silently" {
	for_each_option rule_months
}

@test "arguments: an invalid date is refused as a time" {
	for_each_option rule_invalid_date
}

@test "arguments: copy --since is --offset @TIME" {
	run -2 kav copy "$T" "$T-to" --since 1h --offset 0
	kav copy "$T" "$T-to" --since "$ms"
	[ "$(kav consumer "$T-to" --from-beginning --exit | xargs)" = "4 5" ]
}

@test "arguments: an interval is in seconds, unless it has a unit" {
	kav consumer "$T" --group "$T" --from-beginning --exit
	for value in 0.1 100ms 0.1s; do
		kav top --samples 1 --json -i "$value"
		[ -n "$(kav groups describe "$T" --watch "$value" | head -1)" ]
	done
	for value in 99ms 0.09 86401 2d soon nan; do
		run -2 kav top --samples 1 -i "$value"
		run -2 kav groups describe "$T" --watch "$value"
	done
}

@test "arguments: an option in bytes takes a unit" {
	for option in batch-size max-memory-bytes max-partition-memory-bytes socket-buffer-size; do
		kav producer "$T" --value 6 "--$option" 1MB
		run -2 kav producer "$T" --value 6 "--$option" 1s
	done
	run -2 kav producer "$T" --value 6 --message-send-max-retries 1MB
}

@test "arguments: -g and -G are --group, and -k is --key" {
	for command in acls configs console consumer copy doctor groups share-consumer wait; do
		for letter in g G; do
			run -2 --separate-stderr kav "$command" "-$letter"
			err_has "--group needs a value"
		done
	done
	[ "$(kav consumer "$T" --from-beginning --exit -k new | xargs)" = "4 5" ]
}

@test "arguments: -k takes no option as its key" {
	for words in '-k --exit' '-k -eq' -ke -keys; do
		# shellcheck disable=SC2086 # several words
		run -2 kav consumer "$T" --group "$T" --timeout-ms 1 $words
	done
	run -2 kav copy "$T" "$T.copy" -k --dry-run
	kav consumer "$T" --exit -k -1
	kav consumer "$T" --exit --key -e
}
