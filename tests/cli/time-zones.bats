#!/usr/bin/env bats
# A time without a zone is UTC. East of UTC, one from the local clock must not cost records silently.

# shellcheck disable=SC2154  # stderr is set by bats
load common

setup_file()
{
	suite_start
}

teardown_file()
{
	suite_stop
}

# Five records from three hours ago, and five from half an hour ago.
setup()
{
	improvement
	fresh_name
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER TZ=EET-2
	k topics create "$T" --partitions 1 --config retention.ms=-1 --wait
	seq 5 | k producer "$T" --timestamp -3h
	seq 5 | k producer "$T" --timestamp -30min
	hour_ago=$(minutes_ago 60)
	advice="write $hour_ago+02:00 for local time or ${hour_ago}Z for UTC"
}

k() { timeout 60 "$KAVKA_BIN" "$@"; }

minutes_ago() { printf '%(%FT%T)T' $((EPOCHSECONDS - $1 * 60)); }

# deletes COUNT TIME
deletes()
{
	run -0 --separate-stderr k delete-records -t "$T" --before "$2" --dry-run --json
	[ "$(jq .lowWatermark <<<"$output")" = "$1" ]
}

@test "time zones: a deletion refuses a time that is in the future only as UTC" {
	for time in "$hour_ago" "@$hour_ago" "${hour_ago/T/ }"; do
		run -1 --separate-stderr k delete-records -t "$T" --before "$time" --quiet
		err_has "5 more records than as local time; $advice"
	done
	for option in --yes --dry-run; do
		run -1 --separate-stderr k topics purge "$T" --before "$hour_ago" "$option"
		err_has "$advice"
	done
	[ "$(k topics count "$T")" = 10 ]
}

@test "time zones: a deletion accepts every other time" {
	deletes 5 "$hour_ago+02:00"
	err ""
	for time in "${hour_ago}Z" "$(minutes_ago 10)" "$(minutes_ago -60)"; do
		deletes 10 "$time"
		err ""
	done
	TZ=UTC deletes 10 "$hour_ago"
	err ""
	TZ=EST5 deletes 5 "$(TZ=UTC minutes_ago 60)"
	err ""
	deletes 5 "$(minutes_ago 200)"
	err_has "is read as UTC, and covers up to 5 more records"
	err_has "warning: "
}

@test "time zones: the local spelling has the offset of its own date" {
	export TZ=CET-1CEST,M3.5.0,M10.5.0/3
	k topics purge "$T" --yes
	k producer "$T" --timestamp 2023-10-29T01:00Z <<<autumn
	k producer "$T" --timestamp 2023-12-31T23:30Z <<<winter
	deletes 11 2023-10-29T02:30 # occurs twice
	err_has "write 2023-10-29T02:30+02:00 "
	deletes 12 2024-01-01
	err_has "write 2024-01-01T00:00+01:00 "
}

@test "time zones: the question of a purge has the zone and the count" {
	time=$(TZ=UTC minutes_ago 60)
	run script -qec "'$KAVKA_BIN' topics purge $T --before $time" /dev/null <<<n
	out_has "This deletes up to 5 records."
	out_has "Delete the records before $time UTC of $T?"
}

@test "time zones: a reset warns of the records that it skips, except under Apache's name" {
	for option in --to --to-datetime; do
		run -0 --separate-stderr k groups reset "$T" --topic "$T" "$option" "$hour_ago" --execute -q
		err_has "skips up to 5 more records than as local time; $advice"
	done
	run -0 --separate-stderr k streams-reset --application-id "$T" --input-topics "$T" \
		--to-datetime "$hour_ago" --dry-run
	err_has "$advice"
	run -0 k groups reset "$T" --topic "$T" --to "$(minutes_ago 10)" --execute
	[[ $output != *UTC* ]]
	run -0 groups --reset-offsets --group "$T" --topic "$T" --to-datetime "$hour_ago.000" --execute
	[[ $output != *"as UTC"* ]]
}

@test "time zones: commands that read note a time that is in the future only as UTC" {
	for words in "consumer -e --"{since,offset,until} "offsets --time" "topics analyze --since"; do
		# shellcheck disable=SC2086
		run -0 --separate-stderr k $words "$hour_ago" --topic "$T"
		err_has "$advice"
	done
	run -0 --separate-stderr k consumer "$T" -e --since "$(minutes_ago 200)"
	[[ $stderr != *UTC* ]]
}

@test "time zones: so do commands that write" {
	cd "$BATS_TEST_TMPDIR"
	k backup saved --topic "$T"
	for words in "copy $T $T-b --offset" "copy $T $T-c --max-messages 1 --until" \
		"restore saved --topic $T --as $T-d --until" "producer $T --dry-run --timestamp"; do
		# shellcheck disable=SC2086
		run -0 --separate-stderr k $words "$hour_ago" <<<record
		err_has "$advice"
	done
}
