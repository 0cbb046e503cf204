#!/usr/bin/env bats
# copy, restore and migrate go by what the target holds, not only by their stored progress.
# bats file_tags=slow

# shellcheck disable=SC2154,SC2030,SC2031,SC2034  # variables are shared with transfer.bash
load common
load transfer

# empty SIDE TOPIC
empty()
{
	"$1" delete-records --topic "$2:0" --before "$("$1" offsets --topic "$2" --json | jq .offset)"
}

migrate()
{
	a migrate --to "$OTHER" --topic "$T.*" "$@"
}

is_gone()
{
	lacks_line "$1" a topics --list
}

delete()
{
	a topics delete "$1" --yes
	wait_for 60 is_gone "$1"
}

@test "transfer: the progress of releases 6ca9c02 and 61c00a1a is continued" {
	local keep=(log.retention.ms=-1 offsets.retention.minutes=2147483647)

	tar -xf "$BATS_TEST_DIRNAME/old-data/progress.tar.xz"
	unset KAFKA_CLUSTER_ID
	BROKER=$("$support_dir/kavka-broker" start a "${keep[@]}")
	OTHER=$("$support_dir/kavka-broker" start b "${keep[@]}")
	add a raw 6 7
	for target in unstamped stamped; do
		a copy raw "$target"
		has a "$target" "1 2 3 4 5 6 7"
	done
	a copy raw remote --to "$OTHER"
	a migrate --to "$OTHER" --topic raw --exclude groups
	a backup backup --topic raw --exclude groups
	b restore backup --as restored
	for target in remote raw restored; do
		has b "$target" "1 2 3 4 5 6 7"
	done
}

@test "migrate: an emptied target is filled again, once, and its groups follow" {
	create a "$T"
	a groups --reset-offsets --create --group "$T" --topic "$T" --to-offset 2 --execute
	migrate
	empty b "$T"
	add a "$T" 4 4
	run -1 migrate --verify
	run -0 migrate
	out_has "$T-0 is empty on the target"
	migrate
	migrate --verify
	has b "$T" "1 2 3 4"
	[ "$(b consumer --topic "$T" --group "$T" -e -q | xargs)" = "3 4" ]
}

@test "migrate: records that have expired on the target are not repeated" {
	create a "$T"
	migrate
	b configs alter "$T" --add-config retention.ms=1ms
	empty b "$T"
	end=$(b offsets --topic "$T")
	migrate
	[ "$(b offsets --topic "$T")" = "$end" ]
}

@test "migrate: a target that is emptied after the switch is not refilled" {
	create a "$T-read"
	create a "$T-written"
	a groups --reset-offsets --create --group "$T" --topic "$T-read" --to-offset 1 --execute
	migrate
	b consumer --topic "$T-read" --group "$T" -e -q
	add b "$T-written" 4 4
	for name in read written; do
		empty b "$T-$name"
		run -1 a migrate --to "$OTHER" --topic "$T-$name"
		out_has "$T-$name-0 on the target was emptied after it was used"
		has b "$T-$name" ""
	done
}

@test "migrate: a target that lacks only its first records is reported, and not refilled" {
	create a "$T"
	migrate
	b delete-records --topic "$T:0" --before 1
	run -0 migrate
	out_has "the target has deleted records of $T that"
	has b "$T" "2 3"
}

@test "migrate: an emptied target takes the records of a recreated source" {
	create a "$T"
	migrate
	delete "$T"
	a topics create "$T" -p 1 --wait
	add a "$T" 8 9
	run -1 migrate
	empty b "$T"
	migrate
	migrate
	has b "$T" "8 9"
}

@test "restore: a topic that is emptied twice is restored twice" {
	create a "$T"
	a backup backup --topic "$T"
	for _ in 1 2; do
		empty a "$T"
		a restore backup
		a restore backup
		has a "$T" "1 2 3"
	done
}

@test "restore: records from before the start of a migration arrive, or are reported" {
	create a "$T-all"
	create a "$T-some"
	a backup backup --topic "$T.*"
	empty a "$T-all"
	a delete-records --topic "$T-some:0" --before 2
	migrate
	b restore backup --topic "$T-all"
	has b "$T-all" "1 2 3"
	run -7 b restore backup --topic "$T-some"
	has b "$T-some" 3
}

@test "restore: a gap that a migration has passed over is filled, or reported" {
	create a "$T-end"
	create a "$T-middle"
	migrate
	add a "$T-end" 4 4
	add a "$T-middle" 4 5
	a backup backup --topic "$T.*"
	empty a "$T-end"
	a delete-records --topic "$T-middle:0" --before 4
	run -7 migrate
	run -7 b restore backup --topic "$T-middle"
	has b "$T-middle" "1 2 3 5"
	b restore backup --topic "$T-end"
	b restore backup --topic "$T-end"
	has b "$T-end" "1 2 3 4"
}

@test "copy: it continues after its cluster was migrated, and after its source was restored" {
	create a "$T"
	a copy "$T" "$T-to"
	add a "$T" 4 5
	migrate
	b copy "$T" "$T-to"
	b copy "$T" "$T-to"
	has b "$T-to" "1 2 3 4 5"

	a backup backup --topic "$T"
	delete "$T"
	a restore backup
	a copy "$T" "$T-to"
	has a "$T-to" "1 2 3 4 5"
}

@test "copy: it starts over if its target was not migrated with its source" {
	create a "$T"
	a copy "$T" "$T-to"
	migrate --exclude-topic "$T-to"
	b copy "$T" "$T-to"
	has b "$T-to" "1 2 3"
}

@test "copy: an emptied target is filled again only by --restart" {
	create a "$T"
	a copy "$T" "$T-to"
	empty a "$T-to"
	add a "$T" 4 4
	is_silent a copy "$T" "$T-to"
	has a "$T-to" 4
	empty a "$T-to"
	is_silent a copy "$T" "$T-to" --restart
	has a "$T-to" "1 2 3 4"
}

@test "copy: records that were deleted before their turn make one run partial" {
	create a "$T"
	a copy "$T" "$T-to"
	add a "$T" 4 6
	a delete-records --topic "$T:0" --before 5
	run -7 a copy "$T" "$T-to" --quiet
	out_has "$T-0: offsets 3 to 4 were deleted"
	a copy "$T" "$T-to"
	has a "$T-to" "1 2 3 6"
}

@test "copy: --dry-run counts from the committed offsets, and changes nothing" {
	create a "$T"
	run -0 a copy "$T" "$T-to" --dry-run --follow --pipe 'touch ran'
	out_has "would create topic $T-to with 1 partition"
	out_has "Would copy at most 3 records"
	is_gone "$T-to"
	[ ! -e ran ]
	[[ "$(a groups --list)" != *"$T-to"* ]]
	run ! a copy "$T" 'no name' --dry-run

	a copy "$T" "$T-to"
	add a "$T" 4 5
	a copy "$T" "$T-to" --dry-run --restart --offset 1 --output json | jq -e '.records == 4'
	a copy "$T" "$T-to" --dry-run --output json | jq -e '.records == 2 and (.created | not)'
	has a "$T-to" "1 2 3"
}

@test "transfer: a log that was rolled back is known by its content" {
	local broker=$support_dir/kavka-broker time_ms=${EPOCHSECONDS}000 kind

	unset KAFKA_CLUSTER_ID
	BROKER=$("$broker" start a)
	for kind in intact marker purged time value; do
		create a "$T-$kind"
	done
	a copy "$T-time" "$T.single" --to "$OTHER"
	"$broker" stop a
	cp -a a/data snapshot
	"$broker" restart a
	add a "$T-marker" 4 5
	empty a "$T-purged"
	add a "$T-time" 4 4
	printf '%0100000d\n' 4 | a producer "$T-value" --timestamp "$time_ms"
	a backup backup
	migrate
	a copy "$T-(intact|marker|time)" '%t.whole' --to "$OTHER"
	a copy "$T-time" "$T.single" --to "$OTHER" --rate 1000
	"$broker" stop a
	# As if the offsets of the copies were on another broker.
	cp -a a/data/__consumer_offsets-* snapshot
	rm -r a/data
	mv snapshot a/data
	"$broker" restart a
	add a "$T-intact" 4 4
	add a "$T-marker" 6 6 --transactional-id "$T"
	add a "$T-time" 4 4
	add a "$T-value" 6 7 --timestamp "$time_ms"
	for option in --dry-run ""; do
		run -0 --separate-stderr a backup backup --json $option
		[ "$(jq -r 'select(.topic).status' <<<"$output" | xargs)" = "continued truncated truncated truncated truncated" ] ||
			{ show; false; }
	done
	[ "$("$KAVKA_BIN" cat backup -t "$T-value" | xargs)" = "1 2 3 6 7" ]
	run -7 --separate-stderr migrate --json
	[ "$(outcomes)" = "ok failed failed failed failed" ] || { show; false; }
	err_has "$T-value-0: the records up to offset 3 are not those that were copied"
	run -0 a copy "$T-(intact|marker|time)" '%t.whole' --to "$OTHER"
	out_has "$T-time-0 was rolled back"
	has b "$T-intact.whole" "1 2 3 4"
	has b "$T-marker.whole" "1 1 2 2 3 3 4 5 6"
	for _ in 1 2; do
		a copy "$T-time" "$T.single" --to "$OTHER" --rate 1000
		has b "$T.single" "1 1 2 2 3 3 4 4"
	done
}

@test "transfer: a run reports that it cannot compare the last copied record" {
	local job jobs=("a backup backup --topic $T" migrate "a copy $T to-$T")

	create a "$T"
	add a "$T" 3 3 --transactional-id "$T"
	for job in "${jobs[@]}"; do
		$job
	done
	# Only the marker is left.
	a delete-records --topic "$T:0" --before 4
	for job in "${jobs[@]}"; do
		run -0 $job
		[[ $output != *rollback* ]]
	done
	add a "$T" 4 4
	for job in "${jobs[@]}"; do
		run -0 $job --output json
		out_has "$T-0: cannot check for a rollback"
		out_has '"unverified":true'
		run -0 $job
		[[ $output != *rollback* ]]
	done
}

@test "transfer: deletions are reported once in a log that is newer than the last run" {
	local name backup=(a backup backup --exclude-topic "$T-other" --json --topic)

	for name in "$T-again" "$T-grown" "$T-old" "later-$T"; do
		create a "$name"
		a delete-records --topic "$name:0" --before 1
	done
	"${backup[@]}" "$T.*"
	migrate
	delete "$T-again"
	BROKER=$OTHER delete "$T-again"
	create a "$T-again"
	create a "$T-new"
	a topics alter "$T-grown" --partitions 2 --wait
	add a "$T-grown" 1 3 --partition 1
	for name in "$T-again:0" "$T-grown:1" "$T-new:0"; do
		a delete-records --topic "$name" --before 2
	done
	run -7 --separate-stderr "${backup[@]}" "$T.*"
	[ "$(jq .missedOffsets <<<"$output" | xargs)" = "2 2 2 0" ]
	run -7 migrate
	out_has "the source deleted 6 offsets"
	migrate

	# A topic that is merely selected for the first time has lost nothing.
	"${backup[@]}" ".*$T.*"
	a migrate --to "$OTHER" --topic ".*$T.*"
}

@test "transfer: a target with more partitions is a warning without keys, which fails --verify" {
	create a "$T" --config segment.ms=3600000
	b topics create "$T" "old.$T" -p 2 --wait
	run -0 migrate
	out_has "and 3600000 on the source"
	b configs alter "$T" --add-config segment.ms=3600000
	run -0 --separate-stderr migrate --verify --no-strict --json --quiet
	err_has "$T has 2 partitions on the target and 1 on the source"
	[ "$(jq -r .status <<<"$output")" = different ]
	run -1 migrate --verify
	a backup backup --topic "$T"
	run -0 b restore backup --as old.%t --quiet
	out_has "old.$T has 2 partitions on the target"
}

@test "transfer: markers between old records are reported, and --no-transactions writes none" {
	local time_ms=$(((EPOCHSECONDS - 3600) * 1000)) number name

	a topics create "$T" -p 1 --wait
	for number in 1 2; do
		add a "$T" "$number" "$number" --timestamp $((time_ms + number))
		a backup backup --topic "$T"
		b restore backup --as marked.%t --quiet 2>"marked-$number"
		b restore backup --as plain.%t --no-transactions --quiet 2>>plain
		migrate --no-transactions --quiet 2>>plain
	done
	[ -z "$(cat marked-1 plain)" ]
	grep -q "seeks by timestamp will land too early" marked-2
	for name in "$T" "plain.$T"; do
		has b "$name" "1 2"
		[ "$(b offsets --topic "$name" --json | jq .offset)" = 2 ]
	done
	migrate --verify

	# A record after the last checkpoint is not taken for a marker.
	add b "$T" 3 3
	a groups --reset-offsets --create --group "$T" --topic "$T" --to-latest --execute
	migrate --no-transactions
	[ "$(b consumer --topic "$T" --group "$T" -e -q)" = 3 ]
	add a "$T" 3 3
	run -1 migrate --no-transactions
	out_has "has records after the last checkpoint"
	has b "$T" "1 2 3"
}
