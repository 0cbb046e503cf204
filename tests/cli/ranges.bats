#!/usr/bin/env bats
# If these fail: commands disagree about the records in a range, or leave some out in silence.
# bats file_tags=slow

load common

setup_file()
{
	suite_start "${OPEN_ACLS[@]}"
}

setup()
{
	improvement
	fresh_name
	kav_b topics create "$T" --partitions 1 --config retention.ms=-1 --wait --quiet
}

ms() { echo $((1700000000000 + $1 * 1000)); }

ends_at() { [ "$(kav_b offsets "$T" --json | jq .offset)" = "$1" ]; }

# A record's value is its event time in seconds.
records()
{
	for second; do
		echo "{\"value\":\"$second\",\"timestamp\":$(ms "$second")}"
	done
}

# commit END_OFFSET SECOND...: one transaction. It aborts the one that leave_open has begun.
commit()
{
	records "${@:2}" | kav_b producer "$T" --quiet --input json --transactional-id "$T"
	wait_for 60 ends_at "$1"
}

# leave_open END_OFFSET SECOND...
leave_open()
{
	local input pid

	mkfifo input
	"$KAVKA_BIN" producer "$T" -b "$BROKER" --input json --transactional-id "$T" --sync \
		--command-property transaction.timeout.ms=900000 <input 3>&- &
	pid=$!
	exec {input}>input
	records "${@:2}" >&"$input"
	wait_for 60 ends_at "$1"
	kill -KILL "$pid"
	wait "$pid" || true
	exec {input}>&-
}

# selects VALUES OPTION...: in each command, whose stderr goes to COMMAND.err.
selects()
{
	local target=$T-copy$((++copy_count)) dir

	[ "$(kav_b consumer "$T" -e "${@:2}" 2>consumer.err | xargs)" = "$1" ]
	[ "$(kav_b topics analyze "$T" --json "${@:2}" 2>analyze.err | jq .records)" = "$(wc -w <<<"$1")" ]
	kav_b copy "$T" "$target" "${@:2}" 2>copy.err || [ $? -eq 7 ]
	[ "$(kav_b consumer "$target" -q -e -o beginning | xargs)" = "$1" ]
	dir=$(find "$BATS_FILE_TMPDIR" -type d -name "$T-0")
	[[ -z $dir || ${has_cat:-1} = 0 ]] || [ "$("$KAVKA_BIN" cat "$dir" "${@:2}" 2>cat.err | xargs)" = "$1" ]
}

all_report() { [ -z "$(grep -L -e "$1" ./*.err)" ]; }

@test "ranges: the timestamp of a marker bounds nothing" {
	commit 3 1 2
	commit 6 3 4
	commit 9 5 6
	selects "4 5" --offset "@$(ms 4)" --until "@$(ms 6)"
	selects "" --offset "@$(ms 7)"
	[ "$(kav_b offsets "$T" --time "$(ms 4)" --json | jq -c '[.offset, .timestamp]')" = "[4,$(ms 4)]" ]
	[ "$(kafka-get-offsets --bootstrap-server "$BROKER" --topic "$T" --time "$(ms 4)")" = "$T:0:2" ]
	kav_b groups reset --create "$T" --topic "$T" --to-datetime "$(ms 4)" --execute
	[ "$(kav_b consumer "$T" -G "$T" -p 0 -e | xargs)" = "4 5 6" ]
	kav_b delete-records --topic "$T" --before 2023-11-14T22:13:24Z
	[ "$(kav_b consumer "$T" -o beginning -e | xargs)" = "4 5 6" ]
}

@test "ranges: neither an aborted record nor one before the start ends a range" {
	leave_open 1 9
	commit 8 1 5 2 3 6
	kav_b copy "$T" "$T-copy" --offset beginning --until "@$(ms 4)"
	[ "$(kav_b consumer "$T-copy" -e)$(kav_b consumer "$T" -G "$T" --until "@$(ms 4)")" = 11 ]
	selects "2 3" --offset +4 --until "@$(ms 4)"
}

@test "ranges: a record that an earlier copy has passed does not end the next one" {
	commit 4 1 9 2
	kav_b copy "$T" "$T-copy"
	commit 8 3 4 8
	kav_b copy "$T" "$T-copy" --until "@$(ms 5)"
	[ "$(kav_b consumer "$T-copy" -q -e -o beginning | xargs)" = "1 9 2 3 4" ]
}

@test "ranges: an open transaction is named if it cuts the answer short, and only then" {
	commit 3 1 2
	leave_open 4 3
	records 4 | kav_b producer "$T" --input json
	has_cat=0 selects "2" --offset -2
	all_report "open transaction at offset 3.*(\(transactional id '$T'\|producer id\)"
	run -0 --separate-stderr kav_b consumer "$T" --quiet --timeout-ms 200
	err_has "$T-0 has an open transaction at offset 3 (transactional id '$T')"
	run --separate-stderr kav_b backup saved --topic "$T"
	err_has "(transactional id '$T')"
	kav_b groups reset --create "$T" --topic "$T" --to-offset 3 --execute
	run -0 --separate-stderr kav_b groups peek "$T"
	err_has "(transactional id '$T')"
	selects "1 2" --offset 0 --until 3
	run -1 grep transaction ./*.err
	has_cat=0 selects "1" --offset 0 --until "@$(ms 2)"
	run -1 grep transaction ./*.err
}

@test "ranges: one that is empty by construction is reported" {
	commit 3 1 2
	selects "" --offset 1 --until 1
	all_report "the range is empty: --until"
	run -0 --separate-stderr kav_b consumer "$T" --exit --quiet \
		--command-property auto.offset.reset=latest
	err_has "add --from-beginning"
	run -0 kav_b consumer "$T" --exit --quiet --group "$T" --offset end
	out ""
}

@test "ranges: without Read on the topic, a time is the offset that the broker lists" {
	is_listed() { [ "$(kav_b offsets "$T" --time "$(ms 2)")" = "$T:0:1" ]; }
	[ -n "${BROKER_IS_OURS:-}" ] || skip "needs an authorizer"
	commit 2 1
	kav_b acls --add --topic "$T" --allow-principal 'User:*' --operation Describe
	wait_for 60 is_listed
	run -0 --separate-stderr kav_b offsets "$T" --time "$(ms 2)"
	err_has "without Read on topic $T"
	# A time range also asks for the topic's config, but does not need it.
	run -4 --separate-stderr kav_b consumer "$T" --until now
	err_has "denied: Read on topic '$T'"
}
