#!/usr/bin/env bats
# A topic's consumers, the time of its last write, and the records that a group has yet to read:
# groups describe --age, groups peek, groups list -t, topics list --activity and --idle.
# shellcheck disable=SC2030,SC2031,SC2154  # teardown runs in the subshell of its test
# bats file_tags=slow

load common

DAY_MS=86400000

setup_file()
{
	suite_start "${OPEN_ACLS[@]}" log.retention.ms=-1
}

setup()
{
	improvement
	fresh_name
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER
	NOW_MS=$(($(date +%s) * 1000))
	started=()
}

teardown()
{
	[ "${#started[@]}" -eq 0 ] || kill "${started[@]}" 2>/dev/null || true
	[ ! -d own ] || "$support_dir/broker" stop "$PWD/own"
}

# For a test that restarts the broker, which then forgets when records have arrived.
use_own_broker()
{
	KAVKA_BOOTSTRAP_SERVERS=$("$support_dir/broker" start "$PWD/own" "${OPEN_ACLS[@]}" \
		log.retention.ms=-1)
}

forget_arrivals()
{
	"$support_dir/broker" stop "$PWD/own"
	"$support_dir/broker" restart "$PWD/own"
	kav wait --in-sync --timeout 60s
}

create()
{
	kav topics create --quiet --wait "$@"
}

# write TOPIC PARTITION DAYS...: a record from each of so many days ago, with that as its value.
write()
{
	local days

	for days in "${@:3}"; do
		echo "{\"partition\":$2,\"value\":\"$days\",\"timestamp\":$((NOW_MS - days * DAY_MS))}"
	done | kav producer "$1" --input json --quiet
}

# commit GROUP TOPIC[:PARTITION] OFFSET
commit()
{
	kav groups reset --create "$1" -t "$2" --to-offset "$3" --execute >/dev/null
}

# remove TOPIC OFFSET: the records before it in partition 0.
remove()
{
	echo "{\"partitions\":[{\"topic\":\"$1\",\"partition\":0,\"offset\":$2}]}" >offsets.json
	kav delete-records --offset-json-file offsets.json >/dev/null
}

end_is()
{
	[ "$(kav offsets --topic "$T" --json | jq .offset)" = "$1" ]
}

# prints TEXT FILTER ARGS...: what jq makes of the command's JSON, whatever its exit status.
prints()
{
	run --separate-stderr kav "${@:3}" --json
	output=$(jq -cs "def days: if . then . / $DAY_MS | floor else . end; $2" <<<"$output")
	out "$1"
}

# ages TEXT: in days, of the group and of its partitions.
ages()
{
	prints "$1" '.[0] | [., .offsets[]] | map(.ageMs | days)' groups describe "$T" --age
}

# top_shows TEXT: the group's lag and its age in days.
top_shows()
{
	prints "$1" ".[0].groups[] | select(.group == \"$T\") | [.totalLag, (.ageMs | days)]" top --once
}

deny_read()
{
	kav acls add --allow-principal User:ANONYMOUS --topic "$1" --operation Describe
}

# Always 0 with a broker that the suite has not started.
fetch_denials()
{
	grep -cs "Denied operation = READ .*:$T for request" "$BATS_FILE_TMPDIR/broker/log" || true
}

@test "groups describe --age, top and doctor: the age of the oldest unread record" {
	create "$T" -p 3
	write "$T" 0 9 7 5 3
	write "$T" 1 4 2
	commit "$T" "$T" 1
	ages '[7,7,2,0]'
	expect 0
	run --separate-stderr kav groups describe "$T" --age
	[ "$(squeezed "$T 0 ")" = "$T $T 0 1 4 3 7d - -" ]
	wait_for 60 top_shows '[4,7]'
	run kav doctor --group "$T"
	out_has "its oldest unread record is 7d old: offset 1 of $T-0"
	prints false '.[0] | has("ageMs")' groups describe "$T"

	remove "$T" 2
	ages '[5,5,2,0]'
	wait_for 60 top_shows '[4,5]'
	remove "$T" 4
	ages '[2,0,2,0]'
}

@test "groups describe --age: a future timestamp or a missing ACL makes it unknown, not zero" {
	local denials

	create "$T" -p 2 --config "message.timestamp.after.max.ms=$((9 * DAY_MS))"
	write "$T" 0 -2
	write "$T" 1 3
	commit "$T" "$T" 0
	ages '[null,null,3]'
	expect 0
	err_has "unknown in $T-0: the record's timestamp is in the future"
	run --separate-stderr kav groups describe "$T" --age --state
	out_has ">=3d"

	deny_read "$T"
	wait_for 60 ages '[null,null,null]'
	expect 7
	err_has "unknown in $T-0 and 1 more partition: not authorized to read the topic"
	denials=$(fetch_denials)
	wait_for 60 top_shows '[2,null]'
	[ "$(fetch_denials)" = "$denials" ]
}

@test "groups describe --age, peek: markers and aborted records are skipped, open transactions not" {
	local unread='.[0].offsets[0] | [.lag, .unreadOffset, .ageMs == 0]'

	create "$T"
	echo first | kav producer "$T" --transactional-id "$T"
	wait_for 60 end_is 2
	commit "$T" "$T" 1
	prints '[1,null,true]' "$unread" groups describe "$T" --age
	mkfifo input
	exec 4<>input
	"$KAVKA_BIN" producer "$T" --transactional-id "$T" <input 3>&- 4>&- &
	started+=($!)
	echo aborted >&4
	wait_for 60 end_is 3
	prints '[2,2,false]' "$unread" groups describe "$T" --age
	prints '["aborted"]' 'map(.value)' groups peek "$T" --isolation-level read_uncommitted
	prints '[]' . groups peek "$T"
	err_has "wait for an open transaction"
	kill "${started[0]}"
	wait_for 60 prints '[3,null,true]' "$unread" groups describe "$T" --age
	echo committed | kav producer "$T" --transactional-id "$T"
	wait_for 60 prints '[5,4,false]' "$unread" groups describe "$T" --age
	prints '["committed"]' 'map(.value)' groups peek "$T" -c 9
	err_has "skipped aborted records"
	prints '["aborted","committed"]' 'map(.value)' groups peek "$T" -c 9 \
		--isolation-level read_uncommitted
}

@test "groups peek: the next records of each partition, without moving the group" {
	create "$T" -p 3
	write "$T" 0 9 7 5 3
	write "$T" 1 4 2
	write "$T" 2 1
	commit "$T" "$T" 1
	run --separate-stderr kav groups peek "$T"
	expect 0
	out $'7\n2'
	err ""
	run --separate-stderr kav groups peek "$T" -c 2 -f '%p@%o=%s '
	out "0@1=7 0@2=5 1@1=2 "
	prints '[[1,"2"]]' 'map([.offset, .value])' groups peek "$T" -t "$T:1"
	prints '["Empty",[1,1,1]]' '.[0] | [.state, [.offsets[].currentOffset]]' groups describe "$T"

	remove "$T" 3
	run --separate-stderr kav groups peek "$T" --output table
	[[ "${lines[1]}" == *" 0 "*" 3 "*" 3" ]]
	err_has "$T-0: offsets 1 to 2 have been removed"
	run --separate-stderr kav groups peek "$T" --value-format long
	expect 1
	err_has "$T-0@3: "
	err_has "$T-1@1: "
	run --separate-stderr kav groups peek "$T-typo"
	expect 5
	run -2 kav groups peek "$T" --json --format %s
	run --separate-stderr kav groups describe "$T" -c 2
	expect 2
	deny_read "$T"
	wait_for 60 prints '[]' . groups peek "$T"
	expect 4
}

@test "groups list -t: groups of every type that have offsets in the topic or subscribe to it" {
	create "$T" "$T-other"
	commit "$T-stopped" "$T" 0
	commit "$T-elsewhere" "$T-other" 0
	"$KAVKA_BIN" share-consumer "$T" --group "$T-share" 3>&- &
	started+=($!)
	"$KAVKA_BIN" consumer "$T" --group "$T-live" --command-property enable.auto.commit=false 3>&- &
	started+=($!)
	wait_for 60 prints "[\"$T-live\",\"$T-share\",\"$T-stopped\"]" 'map(.group) | sort' \
		groups list -t "$T"
	expect 0
	prints '[1,1,0]' '.[0].groups | map(.members)' topics list "$T" --activity
	run --separate-stderr kav groups list -t "$T-other"
	out "$T-elsewhere"
	run --separate-stderr kav groups list -t "$T-typo"
	expect 5
	run --separate-stderr groups --list --topic "$T"
	err_has "can't be used with option"
}

@test "topics list --sort size: the largest first, then by name" {
	local names="map(.topic | ltrimstr(\"$T-\")) | add"

	kav topics create "$T"-{a,b,c,d} --wait
	write "$T-b" 0 1
	write "$T-d" 0 1 1 1
	prints '"dbac"' "$names" topics list "$T-.*" --sort size
	prints '"dbac"' "$names" topics list "$T-.*" --sort size --activity
	prints '"abcd"' "$names" topics list "$T-.*" --sort name --sizes
	run -2 kav topics list --sort age
}

@test "topics list --idle: only topics whose last write is known to be that old" {
	local summary="map([(.topic | ltrimstr(\"$T-\")), .lastWriteStatus,
		(.lastWriteTimestamp | if . then $NOW_MS - . else . end | days)] | join(\" \"))"
	local name

	use_own_broker
	for name in busy future never old partial removed seconds skewed; do
		echo "$T-$name"
	done | xargs timeout 100 "$KAVKA_BIN" topics create --quiet --wait -p 2 \
		--config "message.timestamp.after.max.ms=$((9 * DAY_MS))"
	write "$T-busy" 0 50
	write "$T-busy" 1 1 60
	write "$T-future" 0 50 -2
	write "$T-old" 0 50 40
	write "$T-partial" 0 1
	write "$T-partial" 1 50
	remove "$T-partial" 1
	write "$T-removed" 0 1
	remove "$T-removed" 1
	write "$T-seconds" 0 $((NOW_MS / DAY_MS - 20))
	write "$T-skewed" 0 -2
	write "$T-skewed" 0 2
	forget_arrivals
	prints '["busy known 1","future implausible ","never never ","old known 40",'`
		`'"partial known 50","removed removed ","seconds implausible ","skewed known 2"]' \
		"$summary" topics list "$T-.*" --activity
	prints '["old known 40"]' "$summary" topics list "$T-.*" --idle 30d
	expect 0
	err_has "not listed: never written to, and possibly new: $T-never"
	err_has "not listed: the last write to $T-future, $T-seconds is unknown"
	err_has "not listed: the last write to $T-partial, $T-removed is unknown"
	run --separate-stderr kav topics list "$T-.*" --idle 30d
	out "$T-old"
	prints '["old known 40","partial known 50","removed removed "]' \
		"$summary" topics list "$T-.*" --idle 30d --include-emptied
	prints '["removed removed "]' \
		"$summary" topics list "$T-.*" --idle 60d --include-emptied
	run --separate-stderr kav topics list "$T-old" --idle 30d --activity
	[[ "${lines[1]}" == "$T-old "*" 40d "*" B  none" ]]
	commit "$T" "$T-old" 0
	prints '[]' 'map(select(.internal))' topics list --idle 0s
	run --separate-stderr kav topics list --idle 30
	expect 2

	deny_read "$T-skewed"
	wait_for 60 prints '["skewed unavailable "]' "$summary" topics list "$T-skewed" --activity
	expect 7
	prints '[]' "$summary" topics list "$T-skewed" --idle 1d
}

@test "topics list --idle: omits the topics of services" {
	local name

	use_own_broker
	kav topics create "$T"-{a-changelog,b-changelog,busy-changelog,old,schemas} -p 1 --wait
	commit "$T-a" "$T-old" 0
	for name in a-changelog b-changelog old schemas; do
		kav producer "$T-$name" --value v --timestamp $((NOW_MS - 90 * DAY_MS))
	done
	kav producer "$T-busy-changelog" --value v
	forget_arrivals
	run -0 --separate-stderr kav topics list "$T-.*" --idle 30d
	out "$T-b-changelog"$'\n'"$T-old"
	err "kavka topics: not listed: a service may keep its state in $T-a-changelog, $T-schemas"
}

@test "topics list --idle: omits a topic that has just received old records" {
	[ "${KAVKA_BROKER:-kavka}" = kavka ] || skip "only kavka's broker knows of arrivals"
	create "$T"
	write "$T" 0 60
	prints '[]' . topics list "$T" --idle 30d
	prints true ".[0].lastWriteTimestamp >= $NOW_MS - 1000" topics list "$T" --activity
}
