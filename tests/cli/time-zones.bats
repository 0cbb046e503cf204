#!/usr/bin/env bats
# A time without a zone is local, in every option. If these fail, it selects other records.

# shellcheck disable=SC2154  # stderr is set by bats
load common

setup_file()
{
	suite_start
}

# One record for each hour from 07:30 to 12:30 UTC. In the local zone, 10:00 is 08:00 UTC.
setup()
{
	improvement
	fresh_name
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER TZ=EET-2EEST,M3.5.0/3,M10.5.0/4
	kav topics create "$T" --partitions 1 --config retention.ms=-1 --wait
	for hour in 07 08 09 10 11 12; do
		echo "{\"value\":\"$hour\",\"timestamp\":\"2024-03-01T$hour:30\"}"
	done | kav producer "$T" --input json
}

# The options that take a time, in lines whose output or exit status depends on it.
options()
{
	cat <<-EOF
		consumer $T --exit --since
		consumer $T --exit --offset
		consumer $T --from-beginning --until
		cat saved --topic $T --since
		cat saved --topic $T --until
		topics count $T --since
		topics count $T --until
		offsets $T --time
		wait --topic $T --records 4 --once --quiet --since
		groups reset --create $T --topic $T --dry-run --to
		groups reset --create $T --topic $T --dry-run --to-datetime
		streams-reset $T --input-topics $T --dry-run --to-datetime
		topics purge $T --dry-run --before
		delete-records --topic $T --dry-run --before
	EOF
}

# outcome TIME: of the command in $words.
outcome()
{
	run --separate-stderr kav "${words[@]}" "$1"
	echo "$status $output"
}

@test "time zones: every option reads a time without a zone as local" {
	cd "$BATS_TEST_TMPDIR"
	kav backup saved --topic "$T"
	while read -r -u 5 -a words; do
		echo "${words[*]}"
		meant=$(outcome 2024-03-01T08:00Z)
		[ "$(outcome 2024-03-01T10:00)" = "$meant" ]
		[ "$(outcome 2024-03-01T10:00Z)" != "$meant" ]
		run ! kav "${words[@]}" 2024-10-27T03:30
		out_has "occurs twice in the local time zone; write 2024-10-27T03:30+03:00 or "
	done 5< <(options)
	kav copy "$T" "$T-to" --since 2024-03-01T10:00 --until 2024-03-01T12:00
	[ "$(kav consumer "$T-to" --from-beginning --exit | xargs)" = "08 09" ]
	kav restore saved --as "$T-new" --until 2024-03-01T10:00
	[ "$(kav consumer "$T-new" --from-beginning --exit)" = 07 ]
}

@test "time zones: --timestamp is local, and a timestamp in the input is UTC" {
	run -0 --separate-stderr kav producer "$T" --value date --timestamp 2024-07-01
	err ""
	run -2 kav producer "$T" --value skipped --timestamp 2024-03-31T03:30
	out_has "does not exist in the local time zone"
	run -0 --separate-stderr kav consumer "$T" --offset 5 --exit --format '%d\n'
	out $'2024-03-01T12:30:00.000Z\n2024-06-30T21:00:00.000Z'
}

@test "time zones: a table's time can be pasted, also in another zone" {
	read -r cell _ < <(kav consumer "$T" --offset 2 --exit --output table | sed -n 2p)
	[ "$cell" = 2024-03-01T11:30:00.000+02:00 ]
	[ "$(TZ=EST5 kav topics count "$T" --until "$cell")" = 2 ]
	run -0 kav topics list "$T" --activity
	[[ $output =~ T[0-9:]{8}\+0[23]:00 ]]
}

@test "time zones: Apache's names keep UTC and milliseconds" {
	run -0 groups --reset-offsets --group "$T" --topic "$T" --export --dry-run \
		--to-datetime 2024-03-01T10:00:00.000
	out_has "$T,0,3"
	for row in "2024-03-01T10:00 3" "1709287200 6"; do
		run -0 --separate-stderr kafka-console-consumer -b "$BROKER" --topic "$T" --exit \
			--since "${row% *}"
		[ "${#lines[@]}" = "${row#* }" ]
	done
	printf -v hour_ago '%(%FT%T)T' $((EPOCHSECONDS - 3600))
	run -1 kafka-delete-records -b "$BROKER" --topic "$T" --before "$hour_ago"
	out_has "nothing was deleted: as UTC, $hour_ago lies in the future"
	[ "$(kav topics count "$T")" = 6 ]
}
