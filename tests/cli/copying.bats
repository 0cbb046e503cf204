#!/usr/bin/env bats
# kavka copy: every record arrives once, however the run ends, and a command's output is committed
# together with its input, or not at all.
# bats file_tags=slow

load common

setup_file()
{
	# The dead are not waited for longer than the living need.
	suite_start group.min.session.timeout.ms=500 \
		transaction.abort.timed.out.transaction.cleanup.interval.ms=200
}

setup()
{
	improvement
	fresh_name
	pid=
}

teardown()
{
	[ -z "$pid" ] || kill -KILL "$pid" 2>/dev/null || true
}

copy()
{
	timeout 60 "$KAVKA_BIN" copy --bootstrap-server "$BROKER" "$@"
}

# make TOPIC PARTITIONS
make()
{
	"$KAVKA_BIN" topics -b "$BROKER" create "$1" -p "$2" >/dev/null
}

# put TOPIC: lines KEY:VALUE
put()
{
	"$KAVKA_BIN" producer -b "$BROKER" -t "$1" --key-delimiter :
}

# committed TOPIC [SERVER]: the records as JSON, as a reader of what is committed sees them
committed()
{
	"$KAVKA_BIN" consumer -b "${2:-$BROKER}" -t "$1" --from-beginning -e -q -J --isolation-level read_committed
}

values()
{
	committed "$@" | jq -r .value | sort -n | paste -sd' '
}

@test "copying: records arrive as they are, and the next run goes on behind them" {
	make "$T" 3
	seq 1 500 | sed 's/.*/k&:&/' | put "$T"
	echo '{"value":null,"key":"gone","headers":[{"key":"h","value":"x"}],"timestamp":"-1h"}' |
		"$KAVKA_BIN" producer -b "$BROKER" -t "$T" --input json
	run --separate-stderr copy "$T" "$T-to"
	expect 0
	err_has "made topic $T-to with 3 partitions"
	err_has "Copied 501 records"
	same='del(.topic, .offset, .timestampType)'
	diff <(committed "$T" | jq -c "$same" | sort) <(committed "$T-to" | jq -c "$same" | sort)
	echo k7:501 | put "$T"
	run --separate-stderr copy "$T" "$T-to"
	expect 0
	err_has "Copied 1 record"
	[ "$(committed "$T-to" | wc -l)" -eq 502 ]
}

all_arrived()
{
	committed "$T-to" | jq -r .value | sort -n >there
	[ "$(wc -l <there)" -ge 100000 ]
}

@test "copying: killed again and again, by two at once, each record arrives once" {
	make "$T" 4
	seq 1 100000 | sed 's/.*/k&:&/' | put "$T"
	printf '%s\n' session.timeout.ms=500 heartbeat.interval.ms=100 \
		transaction.timeout.ms=500 >short
	for _ in 1 2 3 4 5 6; do
		for _ in 1 2; do
			"$KAVKA_BIN" copy -b "$BROKER" "$T" "$T-to" --transaction-records 200 \
				--command-config short --follow -q 2>/dev/null 3>&- &
			pids+=($!)
		done
		sleep 1.2
		# Whose transaction took longer than half a second has ended already.
		kill -KILL "${pids[@]}" 2>/dev/null || true
		wait "${pids[@]}" || true
		pids=()
	done
	run --separate-stderr copy "$T" "$T-to"
	expect 0
	# An open transaction of a killed one hides what is behind it, for 10 s with Apache's broker.
	wait_for 60 all_arrived
	diff <(seq 1 100000) there
}

@test "copying: through a command, with lines or JSON" {
	make "$T" 2
	seq 1 9 | sed 's/.*/k&:{"order":{"id":&}}/' | put "$T"
	run -0 --separate-stderr copy "$T" "$T-ids" --format '%s\n' --pipe 'jq -c .order.id'
	[ "$(values "$T-ids")" = "1 2 3 4 5 6 7 8 9" ]
	run -0 --separate-stderr copy "$T" "$T-json" --json \
		--pipe 'jq -c "{key, value: (.value | fromjson.order.id * 2 | tostring)}"'
	[ "$(committed "$T-json" | jq -r 'select(.key == "k4").value')" = 8 ]
	run -0 --separate-stderr copy "$T" "$T-form" --format '%k=%s\n' --pipe 'tr a-z A-Z'
	committed "$T-form" | jq -r .value | grep -qx 'K3={"ORDER":{"ID":3}}'
	# A failure leaves nothing, and the records are read again.
	run --separate-stderr copy "$T" "$T-bad" --json --pipe 'cat; exit 3'
	expect 1
	err_has "the command failed with exit status 3"
	[ -z "$(committed "$T-bad")" ]
	run -0 --separate-stderr copy "$T" "$T-bad" --json --pipe cat
	[ "$(committed "$T-bad" | wc -l)" -eq 9 ]
}

@test "copying: a static member that is fenced amid its work ends and leaves the rest to its successor" {
	make "$T" 1
	seq 1 9 | sed 's/.*/k&:&/' | put "$T"
	printf '%s\n' group.instance.id=one heartbeat.interval.ms=100 >static
	timeout 60 "$KAVKA_BIN" copy -b "$BROKER" "$T" "$T-to" --command-config static \
		--json --pipe 'touch busy; exec sleep 60' 2>errors 3>&- &
	pid=$!
	wait_for 60 test -e busy
	run -0 --separate-stderr copy "$T" "$T-to" --command-config static --json --pipe cat
	status=0
	wait "$pid" || status=$?
	pid=
	[ "$status" -eq 1 ]
	grep -q 'taken over the group instance id' errors
	[ "$(values "$T-to")" = "1 2 3 4 5 6 7 8 9" ]
}

@test "copying: a static member that is fenced at its commit does not join again" {
	make "$T" 1
	seq 1 9 | sed 's/.*/k&:&/' | put "$T"
	printf '%s\n' group.instance.id=one heartbeat.interval.ms=40000 >static
	mkfifo gate
	timeout 60 "$KAVKA_BIN" copy -b "$BROKER" "$T" "$T-to" --command-config static \
		--json --pipe 'touch busy; cat gate -' 2>errors 3>&- &
	pid=$!
	wait_for 60 test -e busy
	run -0 --separate-stderr copy "$T" "$T-to" --command-config static --json --pipe cat
	: >gate
	status=0
	wait "$pid" || status=$?
	pid=
	[ "$status" -eq 1 ]
	grep -q 'taken over the group instance id' errors
	[ "$(values "$T-to")" = "1 2 3 4 5 6 7 8 9" ]
}

@test "copying: by header, and through --jq" {
	make "$T" 1
	printf '{"value":"[%s]","headers":[{"key":"h","value":"%s"}]}\n' 1,2 a 3 b 4,5 a |
		"$KAVKA_BIN" producer -b "$BROKER" -t "$T" --input json
	run -0 --separate-stderr copy "$T" "$T-to" --has-header h=a --jq '.[]' --output json
	[ "$(jq -c '[.records, .written]' <<<"$output")" = '[2,4]' ]
	[ "$(values "$T-to")" = "1 2 4 5" ]
	run -1 copy "$T" "$T-failed" --jq 'if .[0] == 3 then error("three") else . end'
	[[ "$output" == *"$T-0: offset 1: "*three* ]]
	[ -z "$(values "$T-failed")" ]
}

@test "copying: some records, of some topics, and those that come later" {
	make "$T.a" 1
	make "$T.b" 1
	seq 1 20 | sed 's/.*/k&:&/' | put "$T.a"
	seq 21 40 | sed 's/.*/k&:&/' | put "$T.b"
	run -0 --separate-stderr copy "$T\\.(a|b)" 'copy-%t'
	[ "$(values "copy-$T.b")" = "$(seq 21 40 | paste -sd' ')" ]
	run -0 --separate-stderr copy "$T.a" "$T-grep" --grep '^1' --grep-key '[35]$'
	[ "$(values "$T-grep")" = "13 15" ]
	run -0 --separate-stderr copy "$T.a" "$T-part" --offset 5 --until 10 -c 3
	[ "$(values "$T-part")" = "6 7 8" ]
	"$KAVKA_BIN" copy -b "$BROKER" "$T.a" "$T-more" --follow 2>errors 3>&- &
	pid=$!
	wait_for 40 bash -c "[ \"\$('$KAVKA_BIN' offsets -b $BROKER --topic '$T-more' 2>/dev/null | cut -d: -f3)\" -ge 20 ]"
	echo k:21 | put "$T.a"
	wait_for 40 bash -c "'$KAVKA_BIN' consumer -b $BROKER -t '$T-more' --from-beginning -e -q --isolation-level read_committed | grep -qx 21"
	kill -INT "$pid"
	wait "$pid" || [ $? -eq 130 ]
	pid=
	grep -q "Copied 21 records" errors
}

is_open()
{
	"$KAVKA_BIN" transactions -b "$BROKER" list --json |
		jq -es --arg id "kavka-copy.$T." 'any(.[]; (.transactionalId | startswith($id)) and .state == "'"$1"'")'
}

# Stops the copy in the middle of a transaction, and writes records each time that it looks: so many
# bytes that the first of them leave at once.
falls_asleep()
{
	seq $((count + 1)) $((count + 20)) | sed "s/^/$(printf '%04000d' 0):/" | put "$T"
	count=$((count + 20))
	kill -STOP "$pid"
	is_open Ongoing || { kill -CONT "$pid"; return 1; }
}

@test "copying: a transaction that timed out while the machine slept is done again" {
	make "$T" 1
	count=0
	echo transaction.timeout.ms=3000 >short
	"$KAVKA_BIN" copy -b "$BROKER" "$T" "$T-to" --command-config short --follow 2>errors 3>&- &
	pid=$!
	wait_for 60 falls_asleep
	wait_for 60 is_open CompleteAbort
	kill -CONT "$pid"
	count=$((count + 1))
	echo "k:$count" | put "$T"
	wait_for 60 has_all
	kill -INT "$pid"
	wait "$pid" || [ $? -eq 130 ]
	pid=
	grep -q "Copied $count records" errors
}

has_all()
{
	[ "$(values "$T-to")" = "$(seq "$count" | paste -sd' ')" ]
}

# Lets the copy run for moments, until one ends in the middle of a transaction.
stops_amid()
{
	kill -CONT "$pid"
	sleep 0.01
	kill -STOP "$pid"
	is_open Ongoing
}

@test "copying: a partition that had been read to its end is read again with its transaction" {
	make "$T" 2
	seq 9 | "$KAVKA_BIN" producer -b "$BROKER" -t "$T" --partition 0
	seq 10 300000 | "$KAVKA_BIN" producer -b "$BROKER" -t "$T" --partition 1
	echo transaction.timeout.ms=3000 >short
	"$KAVKA_BIN" copy -b "$BROKER" "$T" "$T-to" --command-config short \
		--transaction-records 1000000 2>errors 3>&- &
	pid=$!
	wait_for 60 stops_amid
	wait_for 60 is_open CompleteAbort
	kill -CONT "$pid"
	wait "$pid"
	pid=
	grep -q "Copied 300000 records" errors
	[ "$(committed "$T-to" | wc -l)" -eq 300000 ]
}

@test "copying: no restart beside another run" {
	make "$T" 4
	seq 100 | sed 's/.*/k&:&/' | put "$T"
	count=100
	"$KAVKA_BIN" copy -b "$BROKER" "$T" "$T-to" --follow -q 3>&- &
	pid=$!
	wait_for 60 has_all
	run -1 --separate-stderr copy "$T" "$T-to" --restart
	err_has "has members"
	run -0 --separate-stderr copy "$T" "$T-to"
	err_has "Copied 0 records"
	kill -INT "$pid"
	wait "$pid" || [ $? -eq 130 ]
	pid=
}

@test "copying: a run aborts the transaction of a killed one, long before its timeout" {
	make "$T" 1
	count=0
	printf '%s\n' session.timeout.ms=3000 heartbeat.interval.ms=100 \
		transaction.timeout.ms=900000 >settings
	"$KAVKA_BIN" copy -b "$BROKER" "$T" "$T-to" --command-config settings --follow -q 3>&- &
	pid=$!
	wait_for 60 falls_asleep
	kill -KILL "$pid"
	wait "$pid" || true
	pid=
	copy "$T" "$T-to" --command-config settings
	wait_for 60 has_all
}

@test "copying: into another cluster" {
	other=$("$support_dir/broker" start "$BATS_TEST_TMPDIR/other")
	make "$T" 3
	seq 1 300 | sed 's/.*/k&:&/' | put "$T"
	run --separate-stderr copy "$T" "$T" --to "$other"
	expect 0
	run --separate-stderr copy "$T" "$T" --to-bootstrap-server "$other"
	err_has "Copied 0 records"
	there=$(values "$T" "$other")
	"$support_dir/broker" stop "$BATS_TEST_TMPDIR/other"
	[ "$there" = "$(seq 1 300 | paste -sd' ')" ]
}

@test "copying: mistakes are told before anything is written" {
	run --separate-stderr copy "$T"
	expect 2
	err_has "a source and a target topic are required"
	run --separate-stderr copy "$T" "$T"
	expect 2
	err_has "cannot be copied to itself"
	run --separate-stderr copy "$T" to
	expect 5
	err_has "topic $T does not exist"
	run --separate-stderr copy "$T" to --json
	expect 2
	run --separate-stderr copy "$T" to --offset tomorrow
	expect 2
	err_has "--offset"
}
