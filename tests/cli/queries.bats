#!/usr/bin/env bats
# The questions that `kavka consumer` answers about a topic: --key, --latest, --sort and the table.

load common

setup_file()
{
	suite_start
}

setup()
{
	improvement
	fresh_name
	kav_b topics create "$T" --partitions 7 --config retention.ms=-1 --wait --quiet
}

# write PARTITION SECONDS KEY:VALUE...; the value - is null.
write()
{
	printf '%s\n' "${@:3}" | kav_b producer "$T" --quiet -K : --null-marker - --partition "$1" \
		--timestamp $((1700000000000 + $2 * 1000))
}

# is EXPECTED ARGS...: the consumer prints these lines, which are separated by blanks here.
is()
{
	run -0 --separate-stderr kav_b consumer "$T" "${@:2}"
	output=$(paste -sd' ' <<<"$output")
	out "$1"
}

# on_terminal COLUMNS ARGS: the consumer's screen.
on_terminal()
{
	NO_COLOR=1 LC_ALL=C.UTF-8 timeout 60 script -qec \
		"stty cols $1; '$KAVKA_BIN' consumer -b $BROKER $T $2" /dev/null </dev/null
}

@test "queries: --key prints the history of one key and exits" {
	write 0 1 a:1 ab:2 :3 -:4 a:-
	is "1 null" --key a
	is 3 --key ''
	is null --key a --offset 1
	is null --key a --tail 1
	is "1 null" --key 61 --key-format hex
	run -2 kav_b consumer "$T" --key a --key-format long

	kav_b topics create "$T-copy" --config retention.ms=-1 --wait
	kav_b copy "$T" "$T-copy" --key ab
	[ "$(got "$T-copy")" = 2 ]
}

@test "queries: --key is compared with the deserialized key" {
	printf '41:a\n42:b\n' | kav_b producer "$T" -K : --key-format long
	is b --key 42 --key-deserializer LongDeserializer
	err "Processed a total of 1 messages"
	is b --key 42 --key-format long --partitioner java
}

@test "queries: --key commits only with --group" {
	write 0 1 a:1 b:2 a:3 b:4
	is "1 3" --key a --command-property "group.id=$T"
	is 1 --key a --group "$T" --partition 0 --from-beginning --max-messages 1
	is "2 3 4" --group "$T" --partition 0 --exit --offset stored
	run -2 kav_b consumer "$T" --latest --group "$T"
	run -2 kav_b consumer "$T" --sort time --group "$T"
}

@test "queries: --partitioner finds the keys that librdkafka's partitioners placed" {
	local pair key

	for pair in java:murmur2_random librdkafka:consistent_random sarama:fnv1a_random; do
		printf "%s:${pair%:*}\n" alice bob žofie | put "$T" -K : -X "partitioner=${pair#*:}"
		for key in alice bob žofie; do
			is "${pair%:*}" --key "$key" --partitioner "${pair%:*}" --grep "${pair%:*}"
		done
	done
	is java --key alice --partitioner java
	run -2 kav_b consumer "$T" --key 1 --key-format json --partitioner java
}

@test "queries: --latest filters after it has found each key's last value" {
	write 0 1 c:1 b:1 a:1 -:1 b:2 gone:1 gone:- moved:1
	write 1 2 moved:3
	is $'a\t1 b\t2 c\t1 moved\t3' --latest
	err_has "ignored 1 record without a key"
	err_has "1 key is in more than one partition"
	is $'a\t1 c\t1' --latest --jq '. == 1'
	is "c a b moved" --latest --sort time --format '%k\n'
	is "b=1 c=1" --latest --until 2 --exit --partition 0 --format '%k=%s\n'
	is 2 --latest --key b
	is "" --latest --key gone
	[ "$(kav_b consumer "$T" --latest --json | jq -sc 'map(.offset)')" = "[2,4,0,0]" ]
}

@test "queries: --latest ignores open and aborted transactions, and --follow goes on" {
	local producer consumer

	write 0 1 a:1
	mkfifo input
	"$KAVKA_BIN" producer -b "$BROKER" "$T" -K : --partition 0 --transactional-id "$T" \
		<input 3>&- &
	producer=$!
	exec 4>input
	echo a:aborted >&4
	kav_b consumer "$T" --partition 0 --offset 1 --max-messages 1 --isolation-level read_uncommitted
	is 1 --latest --key a
	kill -KILL "$producer"
	wait "$producer" || true
	exec 4>&-
	# The next producer with this id aborts the transaction.
	echo b:2 | kav_b producer "$T" -K : --partition 0 --transactional-id "$T"
	is aborted --latest --key a --isolation-level read_uncommitted

	kav_b consumer "$T" --latest --follow --max-messages 3 >printed 3>&- &
	consumer=$!
	wait_for 60 grep -q ^b printed
	write 0 2 a:-
	wait "$consumer"
	[ "$(cat printed)" = $'a\t1\nb\t2\na\tnull' ]
}

@test "queries: --sort time merges the partitions, within its memory limit" {
	write 0 1 a:1
	write 0 4 b:4
	write 1 3 c:3
	write 2 2 d:2
	is "1 2 3 4" --sort time
	is "1 2" --sort time --max-messages 2
	is "2 3" --sort time --offset @1700000002000 --until @1700000004000
	run -1 --separate-stderr kav_b consumer "$T" --sort time --max-memory 300
	out ""
	err_has "--sort exceeds its memory limit of 300 B after 3 records; raise --max-memory"
}

@test "queries: Ctrl-C prints the partial result, and SIGTERM none" {
	local signal pid status

	write 0 2 'a:{"n":2}'
	write 0 1 'b:{"n":1}' c:last
	for signal in INT TERM; do
		# It waits for offset 9, and reports the last record when it has read the others.
		"$KAVKA_BIN" consumer -b "$BROKER" "$T" --sort time --until 9 --jq .n \
			--skip-message-on-error >"printed$signal" 2>"errors$signal" 3>&- &
		pid=$!
		wait_for 60 grep -qs skipped "errors$signal"
		kill "-$signal" "$pid"
		status=0
		wait "$pid" || status=$?
		[ "$status" -eq $((128 + $(kill -l "$signal"))) ]
	done
	[ "$(cat printedINT)" = $'1\n2' ]
	grep -q "interrupted after reading 3 records; the result is partial" errorsINT
	[ ! -s printedTERM ]
}

@test "queries: a table is aligned from its first row, and fits the terminal" {
	write 0 1 $'k:a\tb' 山田太郎:東京都渋谷区神宮前一丁目 -:-
	for options in "" "--sort time"; do
		TZ=UTC run -0 on_terminal 66 "--output table --quiet $options"
		output=${output//$'\r'/}
		out 'TIME                       PART  OFFSET  KEY       VALUE
2023-11-14T22:13:21+00:00     0       0  k         a\tb
2023-11-14T22:13:21+00:00     0       1  山田太郎  東京都渋谷区神…
2023-11-14T22:13:21+00:00     0       2  null      null'
	done
	TZ=UTC run -0 kav_b consumer --include "$T" --latest --output table
	out_has "2023-11-14T22:13:21.000+00:00  $T     0       1  山田太郎  東京都渋谷区神宮前一丁目"
}

@test "queries: a long scan shows its progress, and erases it before a record" {
	write 0 1 a:1 a:2
	# The first record takes longer than the delay of the progress line.
	run -0 on_terminal 80 "--key a --partition 0 --command-property max.poll.records=1 \
		--jq '. == 2 or (now as \$t | until(now > \$t + 1.1; .) | false)'"
	out_has "reading   50%  1 records"
	out_has $'\r\e[K2\r'
}
