#!/usr/bin/env bats
# What `kavka consumer` does beyond Apache's tool: where it begins and ends, how it prints, what it
# commits, and what it says while brokers are away.
# bats file_tags=slow

load common

setup_file()
{
	suite_start
}

teardown_file()
{
	suite_stop
}

setup()
{
	improvement
	fresh_name
}

read_noting()
{
	timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" -t "$T" "$@"
}

read_topic()
{
	timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" -t "$T" -q "$@"
}

# Ten records, 1 to 10, one second apart, in one partition.
ten()
{
	for i in $(seq 10); do
		printf '%s\t%s\t\t%s\t0\n' "$(printf 'k%s' "$i" | xxd -p)" \
			"$(printf '%s' "$i" | xxd -p)" $((1700000000000 + i * 1000))
	done | timeout 60 "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --input hex --quiet
}

new_topic()
{
	kafka-topics --bootstrap-server "$BROKER" --create --topic "$T" --partitions "$1" \
		--config retention.ms=-1 >/dev/null
}

committed()
{
	"$KAVKA_BIN" groups -b "$BROKER" --describe --group "$1" 2>/dev/null |
		awk -v t="$T" '$2 == t { sum += $4 } END { print sum }'
}

lines_are()
{
	[ "$(wc -l <"$2")" -eq "$1" ]
}

is() # is EXPECTED ARGS...: what is printed, blanks between
{
	local expected=$1

	shift
	[ "$(read_topic "$@" | paste -sd' ')" = "$expected" ] ||
		{ read_topic "$@" >&2; echo "expected: $expected" >&2; return 1; }
}

@test "reading: places to begin and to end" {
	new_topic 1
	ten
	is "1 2 3 4 5 6 7 8 9 10" -o beginning -e
	is "" -o end -e
	is "9 10" -o -2 -e
	is "4 5 6" -o 3 --until 6
	is "3 4" -o +2 --until -6
	is "8 9 10" -o @1700000008000 -e
	is "8 9" -o s@1700000007500 -o e@1700000010000
	is "1 2" --from-beginning --until @1700000003000
	is "3 4 5" -o @2023-11-14T22:13:22.500Z -c 3
	is "" -o @now -e
	is "9 10" --tail 2
	run --separate-stderr "$KAVKA_BIN" consumer -b "$BROKER" -t "$T" -o 99 -e
	expect 0
	err_has "$T-0: offset 99 is out of range [0, 10): starting at the latest offset"
	run --separate-stderr "$KAVKA_BIN" consumer -b "$BROKER" -t "$T" -o +99 -e
	expect 0
	err_has "$T-0: offset 99 is out of range [0, 10): starting at the latest offset"
	is "$(seq -s' ' 10)" -o stored --group "$T" --partition 0 -e
}

@test "reading: a distance from the beginning does not overflow" {
	local max=9223372036854775807

	new_topic 1
	ten
	"$KAVKA_BIN" delete-records -b "$BROKER" --topic "$T" --before 1 >/dev/null
	is "" -o "+$max" -e
}

@test "reading: a negative timestamp survives JSON" {
	new_topic 1
	"$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --input json --quiet \
		<<<'{"value":"v","timestamp":-2}'
	[[ "$(read_topic -o beginning -c 1 -J)" == *'"timestamp":-2,'* ]]
}

@test "reading: several partitions, the newest of all of them" {
	new_topic 4
	for p in 0 1 2 3; do
		for i in 1 2 3; do
			printf '%s\t%s\t\t%s\t%s\n' - "$(printf '%s' "$p.$i" | xxd -p)" $((1700000000000 + i * 10 + p)) $p
		done
	done | "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --input hex --quiet
	[ "$(read_topic -p 1,3 -o -1 -e | sort | paste -sd' ')" = "1.3 3.3" ]
	[ "$(read_topic -p 0-2 -o beginning -e | wc -l)" -eq 9 ]
	is "3.2 0.3 1.3 2.3 3.3" --tail 5
	run --separate-stderr read_topic -p 7 -e
	expect 5
	err_has "topic $T has no partition 7 (it has 4)"
}

@test "reading: --tail counts records, not offsets, and stops at --max-messages" {
	new_topic 2
	seq 10 | "$KAVKA_BIN" producer -b "$BROKER" -t "$T" --partition 0 --quiet \
		--transactional-id "$T" --transaction-records 1
	is "8 9 10" --tail 3
	is "$(seq -s' ' 10)" --tail 11
	is "1 2" --tail 2 --grep '^[12]$'
	is "8" --tail 3 -c 1
	is "" --tail 0
}

@test "reading: --tail on many partitions skips old records, with the same result" {
	python3 -B "$BATS_TEST_DIRNAME/tail.py" 3>&-
}

@test "reading: --until beyond a partition's end is reported; --exit stops there" {
	new_topic 3
	seq 5 | put "$T" -p 0
	is "1 2" -o 0 --until 2 --exit
	run --separate-stderr "$KAVKA_BIN" consumer -b "$BROKER" -t "$T" -o 0 --until 2 -c 1
	expect 0
	err_has "$T-1 ends at offset 0, before --until 2 (and 1 more partition): waiting"
}

@test "reading: a run with an end fails if no topic matches, with a group too" {
	local options

	new_topic 2
	seq 3 | put "$T" -p 1
	run --separate-stderr "$KAVKA_BIN" consumer -b "$BROKER" --include "$T.*" --tail 2 -q
	out $'2\n3'
	for options in --exit "--tail 3" "--exit --group $T"; do
		# shellcheck disable=SC2086
		run --separate-stderr timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" --include "$T-x*" $options
		expect 5
		err_has "no topic matches '$T-x*'"
	done
	run --separate-stderr timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" -t "$T-x" -G "$T" --exit
	expect 5
}

@test "reading: a topic is not created without a note" {
	run --separate-stderr "$KAVKA_BIN" consumer -b "$BROKER" -t "$T" --timeout-ms 100 \
		--command-property allow.auto.create.topics=true
	err_has "topic $T does not exist; asking the broker to create it"
}

@test "reading: --timeout-ms does not hide an unreachable cluster" {
	local port group share status=0

	port=$(free_ports 1)
	"$KAVKA_BIN" consumer -b "127.0.0.1:$port" -t t -G g --timeout-ms 100 3>&- &
	group=$!
	"$KAVKA_BIN" share-consumer -b "127.0.0.1:$port" -t t --timeout-ms 100 3>&- &
	share=$!
	wait "$group" || status=$?
	[ "$status" -eq 3 ]
	status=0
	wait "$share" || status=$?
	[ "$status" -eq 3 ]
}

@test "reading: a bootstrap server without a host is this machine" {
	[[ $BROKER == 127.0.0.1:* || $BROKER == localhost:* ]] || skip "the broker is elsewhere"
	new_topic 1
	echo one | put "$T"
	BROKER=:${BROKER##*:} is one -o beginning -e
}

@test "reading: --grep and --grep-key count what they let through" {
	new_topic 1
	ten
	is "1 10" -o beginning -e --grep '^1'
	is "1" -o beginning -c 1 --grep '1'
	is "7" -o beginning -e --grep-key 'k7'
	run --separate-stderr read_topic --grep 'a('
	expect 2
	err_has "missing closing parenthesis"
}

@test "reading: --format as kcat's -f" {
	put "$T" -K: -H h1=v1 -H h2= -H h3 <<<$'k1:v1\nk2:\nnokey'
	put "$T" -Z -K: <<<$'k3:'
	format='%t [%p] %o %k=%s|%K %S|%h|%T|\x41\65\t%%\n'
	cmp <(got "$T" -f "$format") <(read_topic -o beginning -e -f "$format")
	cmp <(got "$T" -f '%R') <(read_topic -o beginning -e -f '%R')
	is "k3 NULL" -o -1 -e -Z -f '%k %s\n'
}

@test "reading: JSON, pretty, hexdump; a form that nobody knows" {
	put "$T" -K: <<<'k:{"a":[1]}'
	run --separate-stderr read_topic -o beginning -e -J
	run jq -er '.topic, .partition, .offset, .timestampType, .key, .value' <<<"$output"
	out "$T"$'\n0\n0\nCreateTime\nk\n{"a":[1]}'
	run --separate-stderr read_topic -o beginning -e --pretty
	out $'{\n  "a": [\n    1\n  ]\n}'
	run --separate-stderr read_topic -o beginning -e --output hexdump
	out_has "00000000: 7b22 6122 3a5b 315d 7d"
	run --separate-stderr read_topic -o beginning --output xml
	expect 2
	err_has "'xml' is not one of text, table, json, csv, hex, base64, hexdump, none"
}

@test "reading: nothing is committed once the output is closed" {
	local no_timer=(--command-property auto.commit.interval.ms=600000)

	new_topic 1
	seq 1 100000 | put "$T"
	[ "$(read_topic -G "$T" --from-beginning "${no_timer[@]}" | head -n 1)" = 1 ]
	"$KAVKA_BIN" groups -b "$BROKER" --describe --group "$T" --state | grep -q 'Empty\|Dead'
	[ "$(read_topic -G "$T" --from-beginning -c 1 | head -n 1)" = 1 ]
	[ "$(read_topic -G "$T" "${no_timer[@]}" | head -n 1)" = 2 ]
	[ "$(read_topic -G "$T" -c 3 | head -n 3 | xargs)" = "2 3 4" ]
	[ "$(committed "$T")" -eq 4 ]
	# Apache's tool commits what it has written.
	consumer --topic "$T" --group "$T" | head -n 1
	[ "$(committed "$T")" -gt 4 ]
}

@test "reading: a full disk is told, what was written whole is committed" {
	new_topic 1
	seq 1 1000 | put "$T"
	run --separate-stderr bash -c "'$KAVKA_BIN' consumer -b '$BROKER' -t '$T' -G '$T' --from-beginning -e >/dev/full"
	[ "$status" -ne 0 ]
	err_has "No space left on device"
	[ "$(committed "$T")" -eq 0 ] || [ -z "$(committed "$T")" ]
}

@test "reading: Ctrl-C commits what was printed and leaves the group" {
	new_topic 2
	seq 1 500 | put "$T" -p 0
	seq 1 500 | put "$T" -p 1
	"$KAVKA_BIN" consumer -b "$BROKER" -t "$T" -G "$T" --from-beginning >printed 2>errors 3>&- &
	pid=$!
	wait_for 30 grep -q '^500$' printed
	wait_for 30 lines_are 1000 printed
	kill -INT "$pid"
	status=0
	wait "$pid" || status=$?
	[ "$status" -eq 130 ]
	[ "$(cat errors)" = "Processed a total of 1000 messages" ]
	[ "$(committed "$T")" -eq 1000 ]
	[ "$(kcat -q -b "$BROKER" -G "$T" -X auto.offset.reset=earliest -e "$T" 2>/dev/null | wc -l)" -eq 0 ]
}

@test "reading: Ctrl-C ends it while its reader takes nothing" {
	new_topic 1
	seq 1 100000 | put "$T"
	mkfifo pipe
	# shellcheck disable=SC2094  # it stops in the middle
	{ head -c 70000 >taken; sleep 60; } <pipe 3>&- &
	reader=$!
	"$KAVKA_BIN" consumer -b "$BROKER" -t "$T" -G "$T" --from-beginning -q >pipe 3>&- &
	pid=$!
	wait_for 20 test -s taken
	kill -INT "$pid"
	status=0
	wait "$pid" || status=$?
	kill "$reader"
	[ "$status" -eq 130 ]
	# As much as the pipe took.
	[ "$(committed "$T")" -gt 1000 ]
	[ "$(committed "$T")" -lt 60000 ]
}

@test "reading: a group begins where --offset says, and ends with --exit" {
	new_topic 2
	seq 1 5 | put "$T" -p 0
	seq 1 5 | put "$T" -p 1
	read_topic -G "$T" -o -2 -e | sort >printed
	[ "$(paste -sd' ' printed)" = "4 4 5 5" ]
	[ "$(committed "$T")" -eq 10 ]
	is "" -G "$T" -e
	is "" -G "$T" -p 0,1 -o stored -e
}

@test "reading: a group by the new protocol, where the broker has it" {
	new_topic 2
	seq 1 5 | put "$T" -p 0
	seq 1 5 | put "$T" -p 1
	run --separate-stderr read_topic -G "$T" --from-beginning -c 10 --command-property group.protocol=consumer
	if [ "$status" -ne 0 ]; then
		err_has "does not support group.protocol=consumer (Kafka 4.0 and newer do); use group.protocol=classic"
		return
	fi
	[ "$(sort -n <<<"$output" | paste -sd' ')" = "1 1 2 2 3 3 4 4 5 5" ]
	[ "$(committed "$T")" -eq 10 ]
	put "$T" -p 1 <<<6
	run --separate-stderr read_topic -G "$T" -c 1 --command-property group.protocol=consumer
	out 6
}

@test "reading: without a group it waits for a topic, and finds new partitions" {
	"$KAVKA_BIN" consumer -b "$BROKER" -t "$T" --from-beginning -c 2 -q \
		--command-property metadata.max.age.ms=500 >printed 2>errors 3>&- &
	pid=$!
	wait_for 20 grep -q "$T" errors
	put "$T" -p 0 <<<first
	wait_for 20 grep -q first printed
	kafka-topics --bootstrap-server "$BROKER" --alter --topic "$T" --partitions 2
	put "$T" -p 1 <<<second
	wait "$pid"
	[ "$(cat printed)" = $'first\nsecond' ]
	run --separate-stderr timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" -t "$T-none" -e
	expect 5
	err "kavka consumer: topic $T-none does not exist"
}

@test "reading: a broker that goes away and comes back" {
	own=$BATS_TEST_TMPDIR/own
	# shellcheck disable=SC2154  # common.bash has it
	at=$("$support_dir/broker" start "$own")
	BROKER=$at put "$T" <<<one
	"$KAVKA_BIN" consumer -b "$at" -t "$T" --from-beginning -q >printed 2>errors 3>&- &
	pid=$!
	wait_for 20 grep -q one printed
	"$support_dir/broker" kill "$own"
	wait_for 30 grep -q "broker 1 is unavailable: .*connection refused; retrying" errors
	"$support_dir/broker" restart "$own" >/dev/null
	BROKER=$at put "$T" <<<two
	wait_for 30 grep -q two printed
	grep -q "broker 1 is back" errors
	kill -INT "$pid"
	wait "$pid" || true
	[ "$(cat printed)" = $'one\ntwo' ]
	"$support_dir/broker" stop "$own"
}

@test "reading: a subscription that cannot be encoded ends the run" {
	improvement
	put "$T" <<<one
	run -1 timeout 30 "$KAVKA_BIN" consumer -b "$BROKER" -t "$T" --group "$T" \
		--command-property "client.rack=$(printf '%040000d' 0)"
	out_has "cannot encode the subscription"
}

# shares GROUP COUNT: so many members have a partition each, and the group is at rest.
shares()
{
	"$KAVKA_BIN" groups -b "$BROKER" --describe --group "$1" --members --json |
		jq -e --argjson n "$2" '.state == "Stable" and (.members | length) == $n and
			([.members[].assignment[]] | length) == 2'
}

has_all()
{
	[ "$(sort -u first second | wc -l)" -eq "$1" ]
}

@test "reading: who takes nothing from the output holds up neither the group nor a record" {
	local count=40000 ours theirs reader

	"$KAVKA_BIN" topics -b "$BROKER" --create --topic "$T" --partitions 2 --quiet
	seq -f "%040.0f" "$count" | "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --batch-size 2000
	mkfifo slow
	exec 5<>slow
	"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --group "$T" --from-beginning >slow 2>/dev/null 3>&- 5>&- &
	ours=$!
	wait_for 40 shares "$T" 1
	# It cannot write any more, and gives one of its partitions away nevertheless.
	"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --group "$T" --from-beginning >second 2>/dev/null 3>&- 5>&- &
	theirs=$!
	wait_for 40 shares "$T" 2
	cat <&5 >first 3>&- &
	reader=$!
	wait_for 30 has_all "$count"
	kill "$ours" "$theirs"
	wait "$ours" "$theirs" || true
	kill "$reader"
	exec 5>&-
	# The record that was half written when the partition went is completed, and comes again.
	[ "$(cat first second | wc -l)" -le $((count + 1)) ]
}

@test "reading: a topic that is deleted meanwhile stays deleted" {
	local group ours

	for group in "" "--group $T"; do
		new_topic 1
		echo one | "$KAVKA_BIN" producer -b "$BROKER" --topic "$T"
		rm -f printed told # the first round's lines must not pass for the second's
		# shellcheck disable=SC2086
		"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --from-beginning $group >printed 2>told 3>&- &
		ours=$!
		wait_for 20 grep -qx one printed
		kafka-topics --bootstrap-server "$BROKER" --delete --topic "$T"
		wait_for 20 grep -q "topic $T: " told
		kill "$ours"
		wait "$ours" || true
		run kafka-topics --bootstrap-server "$BROKER" --list
		[[ "$output" != *"$T"* ]] || { show; false; }
	done
}

lacks_coordinator()
{
	local status=0

	"$KAVKA_BIN" consumer -b "$1" --topic t --group g --timeout-ms 5000 2>idle || status=$?
	[ "$status" -eq 3 ] && grep -q "group g has no coordinator" idle
}

@test "reading: what a group waits for is told: a coordinator, a member that went without leaving" {
	local gone ours port

	port=$(free_ports 1)
	"$KAVKA_BIN" broker --listen "127.0.0.1:$port" --data other \
		--override offsets.topic.replication.factor=3 >broker.log 2>&1 3>&- &
	gone=$!
	wait_for 40 "$KAVKA_BIN" topics -b "127.0.0.1:$port" --create --if-not-exists --topic t
	"$KAVKA_BIN" consumer -b "127.0.0.1:$port" --topic t --group g >printed 2>told 3>&- &
	ours=$!
	wait_for 40 grep -q "is offsets.topic.replication.factor greater than the number of brokers" told
	wait_for 60 lacks_coordinator "127.0.0.1:$port"
	kill "$gone" "$ours"
	wait "$gone" "$ours" || true

	new_topic 1
	"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --group "$T" >printed 2>told 3>&- &
	gone=$!
	wait_for 20 eval '"$KAVKA_BIN" groups -b "$BROKER" --describe --group "$T" --json | grep -q Stable'
	kill -KILL "$gone"
	"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --group "$T" >printed 2>told 3>&- &
	ours=$!
	wait_for 40 grep -q "is waiting for its other members to rejoin" told
	kill "$ours"
	wait "$ours" || true
}

# Starts to read $T with these options, and returns once the consumer is held up by its stdout.
start_held_up()
{
	new_topic 1
	seq -f "%0999.0f" 2000 | put "$T" -X batch.num.messages=16
	mkfifo slow
	read_topic "$@" --command-property max.partition.fetch.bytes=20000 >slow 2>told 3>&- &
	held_up=$!
	exec 5<slow
	read -r <&5
}

# Lets that consumer finish; its exit code is in $status.
finish_held_up()
{
	cat <&5 >printed
	exec 5<&-
	rm slow
	status=0
	wait "$held_up" || status=$?
}

@test "reading: --exit fails if the topic is re-created before its end is reached" {
	start_held_up --from-beginning --exit
	kafka-topics --bootstrap-server "$BROKER" --delete --topic "$T"
	wait_for 40 new_topic 1
	finish_held_up
	[ "$status" -eq 5 ]
	grep -q "topic '$T' was deleted.* while it was being read" told
}

@test "reading: a run with an end fails if the topic is deleted before it gets there" {
	local options

	for options in "--exit" "--until 2000" "--exit --group $T" \
		"--exit --group $T-2 --command-property group.protocol=consumer"; do
		T=$T-x
		# shellcheck disable=SC2086
		start_held_up --from-beginning $options
		kafka-topics --bootstrap-server "$BROKER" --delete --topic "$T"
		finish_held_up
		[ "$status" -eq 5 ] || { echo "$options: $status"; false; }
		grep -q "topic '$T' was deleted while it was being read" told
	done
}

@test "reading: --offset continues with the oldest record when retention overtakes it" {
	start_held_up --offset beginning --exit
	echo "{\"version\":1,\"partitions\":[{\"topic\":\"$T\",\"partition\":0,\"offset\":1900}]}" >cut.json
	kafka-delete-records --bootstrap-server "$BROKER" --offset-json-file cut.json
	finish_held_up
	[ "$status" -eq 0 ]
	[ "$(tail -n 100 printed)" = "$(seq -f "%0999.0f" 1901 2000)" ]
}

@test "reading: a group that retention has passed continues with the oldest record, and says so" {
	local group

	new_topic 1
	ten
	for group in "$T" "$T-latest" "$T-apache"; do
		read_topic -G "$group" --from-beginning -c 2
	done
	"$KAVKA_BIN" delete-records -b "$BROKER" --topic "$T" --before 3
	run -0 --separate-stderr read_topic -G "$T" --exit
	out "$(seq 4 10)"
	err_has "$T-0: offset 2 no longer exists: missed up to 1 record, continuing at offset 3"
	run -0 --separate-stderr read_topic -G "$T-latest" --exit \
		--command-property auto.offset.reset=latest
	out ""
	err_has "missed up to 8 records, continuing at offset 10"
	kafka-console-consumer --bootstrap-server "$BROKER" --topic "$T" --group "$T-apache" \
		>printed 2>told 3>&- &
	wait_for 30 grep -q "missed up to 8 records, continuing at offset 10" told
	kill $!
	wait $! || true
	[ ! -s printed ]
}

# Follows with these options, until `finish_following`; the consumer's pid is in $following.
start_following()
{
	"$KAVKA_BIN" consumer -b "$BROKER" -q "$@" --command-property metadata.max.age.ms=200 \
		--command-property heartbeat.interval.ms=100 >printed 2>told 3>&- &
	following=$!
}

# finish_following LAST: waits until that line is printed.
finish_following()
{
	status=0
	wait_for 30 grep -qx "$1" printed || status=$?
	kill "$following"
	wait "$following" || true
	return "$status"
}

ping_is_printed()
{
	put "$T" -p 0 <<<ping
	grep -qx ping printed
}

@test "reading: a topic that is re-created with more partitions is read from its beginning" {
	new_topic 1
	start_following -t "$T" --command-property allow.auto.create.topics=false
	wait_for 30 ping_is_printed
	kill -STOP "$following"
	kafka-topics --bootstrap-server "$BROKER" --delete --topic "$T"
	wait_for 40 new_topic 2
	put "$T" -p 0 <<<first
	kill -CONT "$following"
	finish_following first
}

@test "reading: a rebalance does not apply --offset again" {
	new_topic 1
	put "$T" -p 0 <<<old
	start_following -t "$T" --group "$T" --offset beginning
	wait_for 30 grep -qx old printed
	kafka-topics --bootstrap-server "$BROKER" --alter --topic "$T" --partitions 2
	put "$T" -p 1 <<<added
	wait_for 30 grep -qx added printed
	put "$T" -p 0 <<<new
	finish_following new
	[ "$(paste -sd' ' printed)" = "old added new" ]
}

@test "reading: a new topic that matches --include does not restart the others" {
	new_topic 1
	put "$T" -p 0 <<<old
	start_following --include "$T(-b)?" --from-beginning
	wait_for 30 grep -qx old printed
	T=$T-b new_topic 1
	put "$T-b" -p 0 <<<added
	wait_for 30 grep -qx added printed
	put "$T" -p 0 <<<new
	finish_following new
	[ "$(paste -sd' ' printed)" = "old added new" ]
}

@test "reading: --until a future time prints the records that were not fetched by then" {
	new_topic 1
	printf '%s\n' first second | put "$T" -p 0
	# The broker holds the first fetch until after the end time.
	run -0 --separate-stderr timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" -t "$T" -o 0 \
		--command-property fetch.min.bytes=1000000 --command-property fetch.max.wait.ms=2000 \
		--until "@$(($(date +%s%3N) + 1000))"
	[ "${lines[*]}" = "first second" ]
}

group_is()
{
	"$KAVKA_BIN" groups -b "$BROKER" --describe --group "$T" --state 2>/dev/null | grep -qw "$1"
}

@test "reading: --offset holds for a member that is evicted before its first commit" {
	new_topic 1
	printf 'old\nfirst\n' | put "$T" -p 0
	start_following -t "$T" --group "$T" --offset 1 --command-property session.timeout.ms=6000 \
		--command-property auto.commit.interval.ms=600000
	wait_for 30 grep -qx first printed
	kill -STOP "$following"
	wait_for 60 group_is Empty
	kill -CONT "$following"
	wait_for 60 group_is Stable
	put "$T" -p 0 <<<new
	finish_following new
	[ "$(paste -sd' ' printed)" = "first new" ]
}

@test "reading: stdout may be a socket whose peer only reads" {
	new_topic 1
	seq 3 | put "$T" -p 0
	run --separate-stderr python3 - "$KAVKA_BIN" consumer -b "$BROKER" -t "$T" -q -o 0 <<-'EOF'
		import socket, subprocess, sys
		ours, theirs = socket.socketpair()
		ours.shutdown(socket.SHUT_WR)
		consumer = subprocess.Popen(sys.argv[1:] + ["--exit"], stdout=theirs)
		theirs.close()
		print(*ours.makefile().read().split(), consumer.wait())
		# A reader that is gone still ends a run that has nothing to print.
		ours, theirs = socket.socketpair()
		ours.close()
		print(subprocess.call(sys.argv[1:-1] + ["end"], stdout=theirs, timeout=60))
	EOF
	out $'1 2 3 0\n0'
}

@test "reading: --tail leaves the group of a config file alone" {
	new_topic 1
	seq 5 | put "$T" -p 0
	echo "group.id=$T" >config
	is "1" -p 0 -o 0 -c 1 -G "$T"
	is "4 5" --tail 2 --command-config config
	[ "$(committed "$T")" = 1 ]
}

@test "reading: a record with the highest timestamp is not taken for the end" {
	local max=9223372036854775807

	topics --create --topic "$T" --partitions 1 --config retention.ms=-1 \
		--config "message.timestamp.after.max.ms=$max" >/dev/null
	printf '\t%s\t\t%s\t0\n' 31 1000 32 "$max" 33 2000 |
		timeout 60 "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --input hex --quiet
	is "1 2 3" -o beginning --exit
	is "1 2 3" -o beginning -c 3
}

@test "reading: a group with a commit in a topic skips none of its other partitions" {
	new_topic 2
	put "$T" -p 0 <<<a
	put "$T" -p 1 <<<b
	for group in "$T" "$T-manual" "$T-latest"; do
		[ "$(read_topic -G "$group" -p 0 --from-beginning -e)" = a ]
	done
	run -0 --separate-stderr read_noting -G "$T" -c 1
	out b
	err_has "no committed offset for partition 1 of $T: starting at the beginning"
	[ "$(read_topic -G "$T-manual" -p 1 -e)" = b ]
	run -0 read_topic -G "$T-latest" -p 1 -e --command-property auto.offset.reset=latest
	out ""
	run -0 --separate-stderr read_noting -G "$T-new" -p 0,1 --timeout-ms 100
	out ""
	err_has "no committed offset in $T: starting at the end"
}

@test "reading: a filter with --exit searches the whole topic unless there is a start" {
	new_topic 1
	run -0 read_topic -e
	out ""
	ten
	[ "$(read_topic -e --grep 1 | xargs)" = "1 10" ]
	[ "$(read_topic -e --grep 1 -o 5)" = 10 ]
	[ "$(read_topic -e --tail 2 | xargs)" = "9 10" ]
	run -0 --separate-stderr read_topic -e --grep 1 --command-property auto.offset.reset=latest
	err_has "warning: starting at the end"
	out ""
}

@test "reading: --verbose prints the plan" {
	plan_is()
	{
		run -0 --separate-stderr read_topic --verbose -c 0 "${@:6}"
		err_has "start: $1; end: $2; isolation: read_$3; group: $4; commits: $5"
	}
	new_topic 1
	plan_is latest none committed none no
	plan_is earliest latest committed none no --latest --command-property group.id=g
	plan_is "committed, else earliest" none committed "'$T'" yes -G "$T" --from-beginning
	plan_is "committed, else earliest" latest committed "'g' (not joined)" no -G g --no-commit -e
	plan_is "offset 3" "2024-01-02T00:00:00.000Z, at most latest" committed none no \
		-o 3 --until @2024-01-02 -e
}

@test "reading: only --verbose reports the assignment to a script" {
	new_topic 2
	put "$T" <<<one
	run -0 --separate-stderr read_noting -G "$T-quiet" --from-beginning -e
	[[ $stderr != *assigned* ]]
	run -0 --separate-stderr read_noting -G "$T" --from-beginning -e --verbose
	err_has "assigned partitions 0-1 of $T"
}
