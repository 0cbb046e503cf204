#!/usr/bin/env bats
# kafka-console-share-consumer: its output, and how it acknowledges records.

load common

setup_file()
{
	suite_start group.share.{min.,}heartbeat.interval.ms=100 group.share.assignment.interval.ms=0 \
		log.cleaner.backoff.ms=100 group.share.min.record.lock.duration.ms=1000
}

setup()
{
	fresh_name
}

# A group that begins with what is in the topic.
group_from_beginning()
{
	kafka-configs --bootstrap-server "$BROKER" --alter --entity-type groups --entity-name "$1" \
		--add-config share.auto.offset.reset=earliest >/dev/null
}

# top_marks_age GROUP true|null: top knows the group's age, and prints this ageInexact.
top_marks_age()
{
	"$KAVKA_BIN" top --once --json -b "$BROKER" |
		jq -e ".groups[] | select(.group == \"$1\") | .ageMs > 0 and .ageInexact == $2"
}

# have_lines COUNT FILE...: the files have at least so many distinct lines.
have_lines()
{
	[ "$(sort -u "${@:2}" | wc -l)" -ge "$1" ]
}

count_is()
{
	[ "${stderr_lines[-1]}" = "Processed a total of $1 messages" ] || { show; return 1; }
}

@test "share-consumer: what was printed is accepted, the rest is for the next run" {
	seq 1 5 | put "$T"
	group_from_beginning "$T"
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 3
	expect 0
	out $'1\n2\n3'
	count_is 3
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 2
	expect 0
	out $'4\n5'
	run --separate-stderr share_consumer --topic "$T" --group "$T" --timeout-ms 4000
	expect 0
	out ""
	err_has "Error processing message, terminating consumer process: "
	err_has "org.apache.kafka.common.errors.TimeoutException"
	count_is 0
}

@test "share-consumer: --timeout-ms waits for the assignment, and for a fetch without records" {
	improvement
	topics --create --topic "$T" --partitions 3
	seq 1 2000 | put "$T"
	group_from_beginning "$T"
	run -0 --separate-stderr kav_b share-consumer "$T" --group "$T" --timeout-ms 0
	[ "$(sort -n <<<"$output")" = "$(seq 2000)" ]
	run -0 --separate-stderr kav_b share-consumer "$T" --group "$T" --timeout-ms 0
	count_is 0
}

@test "share-consumer: acknowledged records are neither unread before a deletion nor missed after it" {
	seq 1 6 | put "$T"
	group_from_beginning "$T"
	kafka-verifiable-share-consumer --bootstrap-server "$BROKER" --topic "$T" --group-id "$T" \
		--max-messages 6 --acknowledgement-mode sync --ack-pattern release,accept,accept
	run --separate-stderr "$KAVKA_BIN" topics delete "$T" -b "$BROKER" --dry-run
	err_has "about 2 in $T for group $T"
	share_consumer --topic "$T" --group "$T" --max-messages 2
	run --separate-stderr "$KAVKA_BIN" topics delete "$T" -b "$BROKER" --dry-run
	expect 0
	[[ $stderr != *"for group"* ]]
	"$KAVKA_BIN" topics purge "$T" -b "$BROKER" --yes
	run -0 "$KAVKA_BIN" wait --group "$T" --caught-up -b "$BROKER"
	[[ $output != *missed* ]]
	run "$KAVKA_BIN" doctor --group "$T" -b "$BROKER"
	[[ $output == *"0 records behind"* && $output != *"out of range"* ]]
}

@test "share-consumer: peek says when it may show acknowledged records" {
	seq 1 6 | put "$T"
	group_from_beginning "$T"
	share_consumer --topic "$T" --group "$T" --max-messages 6 --release
	run -0 "$KAVKA_BIN" groups peek "$T" -b "$BROKER"
	[[ $output != *acknowledged* ]]
	kafka-verifiable-share-consumer --bootstrap-server "$BROKER" --topic "$T" --group-id "$T" \
		--max-messages 6 --acknowledgement-mode sync --ack-pattern release,accept,accept
	run -0 "$KAVKA_BIN" groups describe "$T" -b "$BROKER"
	[[ $output != *acknowledged* ]]
	run -0 --separate-stderr "$KAVKA_BIN" groups peek "$T" -b "$BROKER"
	err_has "may include acknowledged records"
}

@test "share-consumer: groups, top and doctor mark a share group's age as inexact, and no other" {
	seq 1 6 | put "$T"
	group_from_beginning "$T"
	share_consumer --topic "$T" --group "$T" --max-messages 6 --release
	run -0 "$KAVKA_BIN" groups describe "$T" --age -b "$BROKER"
	[[ $output =~ \ ~[0-9m]+s ]]
	run "$KAVKA_BIN" doctor --group "$T" -b "$BROKER"
	[[ $output == *"oldest unread record"*"but it may have been acknowledged"* ]]
	wait_for 60 top_marks_age "$T" true

	"$KAVKA_BIN" groups reset --create "$T.plain" -t "$T" --to earliest --execute -b "$BROKER"
	run -0 "$KAVKA_BIN" groups describe "$T.plain" --age -b "$BROKER"
	[[ $output == *AGE* && $output != *"~"* ]]
	run "$KAVKA_BIN" doctor --group "$T.plain" -b "$BROKER"
	[[ $output == *"oldest unread record"* && $output != *acknowledged* ]]
	wait_for 60 top_marks_age "$T.plain" null
}

@test "share-consumer: a new group begins with what is new" {
	put "$T" <<<old
	share_consumer --topic "$T" --group "$T" --max-messages 1 >printed 2>told &
	pid=$!
	# The group begins when its first member has partitions, which it does not tell.
	until [ -s printed ]; do
		put "$T" <<<new
		sleep 0.2
	done
	wait "$pid"
	[ "$(cat printed)" = new ]
}

@test "share-consumer --release: delivered again, with a higher count" {
	put "$T" <<<$'one\ntwo'
	group_from_beginning "$T"
	for count in 1 2; do
		run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 2 \
			--release --formatter-property print.delivery=true \
			--formatter-property print.offset=true
		expect 0
		out "Offset:0	Delivery:$count	one"$'\n'"Offset:1	Delivery:$count	two"
	done
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 2
	out $'one\ntwo'
}

@test "share-consumer: a filter is refused, and takes no record" {
	improvement
	seq 2 | put "$T"
	group_from_beginning "$T"
	for filter in --key --grep --grep-key --has-header --grep-header --jq; do
		run -2 kav_b share-consumer "$T" -G "$T" "$filter" 2 -c 1
		out_has "search with the consumer command"
	done
	run -0 kav_b share-consumer "$T" -G "$T" -q -c 2
	out $'1\n2'
}

@test "share-consumer --reject: printed once, and not delivered again" {
	put "$T" <<<one
	group_from_beginning "$T"
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 1 --reject
	expect 0
	out one
	put "$T" <<<two
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 1
	out two
}

@test "share-consumer --reject-message-on-error: what cannot be printed is rejected" {
	printf '%s\n' 12345678 short 87654321 | put "$T"
	group_from_beginning "$T"
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 3 \
		--value-deserializer org.apache.kafka.common.serialization.LongDeserializer \
		--reject-message-on-error
	expect 0
	out $'3544952156018063160\n4050765991979987505'
	err_has "Error processing message, rejecting this message: "
	err_has "Size of data received by LongDeserializer is not 8"
	count_is 3
	# Without the option that ends the run, and the record goes back.
	put "$T" <<<short
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 1 \
		--value-deserializer org.apache.kafka.common.serialization.LongDeserializer
	expect 1
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 1
	out short
}

@test "share-consumer: members share the records of one partition" {
	group_from_beginning "$T"
	put "$T" <<<first
	share_consumer --topic "$T" --group "$T" --max-messages 1
	for i in 1 2; do
		# Without --foreground a signal is passed on twice, which ends a member abruptly.
		timeout --foreground 300 kafka-console-share-consumer --bootstrap-server "$BROKER" \
			--topic "$T" --group "$T" >"printed.$i" 2>"told.$i" 3>&- &
		pids+=("$!")
	done
	for i in $(seq 100); do
		seq -f "$i-%g" 20 | put "$T"
	done
	# Missing records show in the diff.
	wait_for 60 have_lines 2000 printed.1 printed.2 || true
	kill -TERM "${pids[@]}"
	wait "${pids[@]}" || [ "$?" -eq 143 ]
	diff <(for i in $(seq 100); do seq -f "$i-%g" 20; done | sort) \
		<(sort printed.1 printed.2)
}

@test "share-consumer: transactions that were aborted are left out where the group says so" {
	group_from_beginning "$T"
	kafka-configs --bootstrap-server "$BROKER" --alter --entity-type groups --entity-name "$T" \
		--add-config share.isolation.level=read_committed >/dev/null
	"$KAVKA_BIN" producer -b "$BROKER" -t "$T" --transactional-id "$T" <<<one
	put "$T" <<<two
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 2
	expect 0
	out $'one\ntwo'
	# The marker between them is behind the group, too.
	put "$T" <<<three
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 1
	out three
}

@test "share-consumer: options that do not go together, and that are missing" {
	usage_error "--topic is a required argument" share_consumer --group g
	usage_error "At most one of --reject and --release may be specified." \
		share_consumer --topic t --reject --release
	usage_error "from-beginning is not a recognized option" \
		share_consumer --topic t --from-beginning
	usage_error "Detected group ids: 'a', 'b'" \
		share_consumer --topic t --group a --command-property group.id=b
	run --separate-stderr share_consumer --topic "$T" --max-messages 1 \
		--command-property auto.offset.reset=earliest
	expect 1
	err_has "auto.offset.reset cannot be set when using a share group."
}

@test "share-consumer: Ctrl-C ends it, and the records are accepted" {
	group_from_beginning "$T"
	put "$T" <<<$'one\ntwo'
	kafka-console-share-consumer --bootstrap-server "$BROKER" --topic "$T" --group "$T" \
		--enable-systest-events >printed 2>told &
	pid=$!
	wait_for 30 grep -q two printed
	kill -TERM "$pid"
	status=0
	wait "$pid" || status=$?
	[ "$status" -eq 143 ]
	[ "$(cat printed)" = $'one\ntwo\nshutdown_complete' ]
	grep -q 'Processed a total of 2 messages' told
	put "$T" <<<three
	run --separate-stderr share_consumer --topic "$T" --group "$T" --max-messages 1
	out three
}

@test "share-consumer: kavka's name, JSON, and a reader that goes away" {
	improvement
	put "$T" -K: <<<k:v
	group_from_beginning "$T"
	run --separate-stderr "$KAVKA_BIN" share-consumer "$T" -b "$BROKER" -G "$T" -c 1 --json -q
	expect 0
	err ""
	[ "$(jq -c '[.topic, .offset, .deliveryCount, .key, .value]' <<<"$output")" = \
		"[\"$T\",0,1,\"k\",\"v\"]" ]
	seq 1 20000 | put "$T"
	# What did not go into the pipe (64 KB) goes back to the group.
	"$KAVKA_BIN" share-consumer "$T" -b "$BROKER" -G "$T" -q | head -n 10 >printed
	diff <(seq 10) printed
	"$KAVKA_BIN" share-consumer "$T" -b "$BROKER" -G "$T" -q >rest 3>&- &
	pid=$!
	has_the_rest() { diff <(seq 15000 20000) <(sort -n rest | tail -n 5001); }
	wait_for 60 has_the_rest || { kill "$pid"; false; }
	kill "$pid"
	wait "$pid" || [ "$?" -eq 143 ]
}

@test "share-consumer: one record at a time, however often" {
	improvement
	seq 1 12 | put "$T"
	group_from_beginning "$T"
	# A record that is acquired five times and not accepted is not delivered any more.
	for number in $(seq 12); do
		run --separate-stderr "$KAVKA_BIN" share-consumer "$T" -b "$BROKER" -G "$T" -c 1 -q \
			--formatter-property print.delivery=true
		expect 0
		out "Delivery:1	$number"
	done
}

@test "share-consumer: a broker that dies and comes back is waited for" {
	improvement
	[ -n "${BROKER_IS_OURS:-}" ] || skip "the broker is not ours"
	group_from_beginning "$T"
	seq 1 100 | put "$T"
	"$KAVKA_BIN" share-consumer "$T" -b "$BROKER" -G "$T" >printed 2>told &
	pid=$!
	wait_for 30 grep -qx 100 printed
	"$support_dir/broker" kill "$BATS_FILE_TMPDIR/broker"
	"$support_dir/broker" restart "$BATS_FILE_TMPDIR/broker" >/dev/null
	seq 101 200 | put "$T"
	wait_for 60 grep -qx 200 printed
	kill "$pid"
	wait "$pid" || true
	diff <(seq 1 200) <(sort -nu printed)
}

@test "share-consumer: kafka-verifiable-share-consumer tells what it gets, and what was acknowledged" {
	seq 1 3 | put "$T"
	# Apache's tool does not always end by itself.
	timeout 60 kafka-verifiable-share-consumer --bootstrap-server "$BROKER" --topic "$T" \
		--group-id "$T" --max-messages 3 --offset-reset-strategy earliest >told &
	pid=$!
	wait_for 60 grep -q shutdown_complete told
	kill "$pid" || true
	wait "$pid" || true
	partition="{\"topic\":\"$T\",\"partition\":0,\"count\":3,\"offsets\":[0,1,2]}"
	diff <(sed 's/"timestamp":[0-9]*,//; /shutdown_requested/d' told) - <<-END
	{"name":"startup_complete"}
	{"name":"offset_reset_strategy_set","offsetResetStrategy":"earliest"}
	{"name":"records_consumed","count":3,"partitions":[$partition]}
	{"name":"offsets_acknowledged","count":3,"partitions":[$partition],"success":true}
	{"name":"shutdown_complete"}
	END
}

# Writes lines KEY:VALUE in batches of 100 records. Their number must be a multiple of that.
put_batches()
{
	put "$T" -K : -X batch.num.messages=100 -X linger.ms=5000
}

# poll_sizes COUNT: consumes so many records, and prints how many each poll returned.
poll_sizes()
{
	timeout 60 kafka-verifiable-share-consumer --bootstrap-server "$BROKER" --topic "$T" \
		--group-id "$T" --max-messages "$1" --offset-reset-strategy earliest |
		jq -r 'select(.name == "records_consumed").count' | paste -s -d ' '
}

bytes_read()
{
	awk '$1 == "rchar:" { print $2 }' "/proc/$(<"$BATS_FILE_TMPDIR/broker/pid")/io"
}

needs_own_kavka()
{
	[[ $TOOLS == kavka && ${BROKER_IS_OURS:-} && ${KAVKA_BROKER:-kavka} == kavka ]] ||
		skip "tests how kavka's broker reads its log"
}

@test "share-consumer: the broker reads a backlog about once" {
	needs_own_kavka
	seq -f ':%0199.0f' 5000 | put_batches
	before=$(bytes_read)
	[ "$(poll_sizes 5000)" = "500 500 500 500 500 500 500 500 500 500" ]
	(($(bytes_read) - before < 2 * 5000 * 200))
}

is_compacted()
{
	[ "$(got "$T" -f '%k\n' | grep -c old)" = 1 ]
}

@test "share-consumer: batches that compaction removed do not make a poll smaller" {
	needs_own_kavka
	kafka-topics --bootstrap-server "$BROKER" --create --topic "$T" --partitions 1 \
		--config cleanup.policy=compact --config min.cleanable.dirty.ratio=0
	seq 0 2999 | awk '{ print (int($1 / 100) % 2 ? $1 : "old") ":x" }' | put_batches
	kafka-configs --bootstrap-server "$BROKER" --alter --entity-type topics --entity-name "$T" \
		--add-config segment.ms=1
	put "$T" -K : <<<old:y
	put "$T" -K : <<<last:x
	wait_for 60 is_compacted
	[ "$(poll_sizes 1500)" = "500 500 500" ]
}

@test "share-consumer: kafka-share-consumer-perf-test counts" {
	seq 1000 1999 | put "$T"
	group_from_beginning "$T"
	run --separate-stderr timeout 60 kafka-share-consumer-perf-test --bootstrap-server "$BROKER" \
		--topic "$T" --group "$T" --num-records 1000 --timeout 20000
	expect 0
	[ "${lines[0]}" = "start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, data.consumed.in.nMsg, fetch.time.ms" ]
	[[ "${lines[1]}" =~ ^[-0-9]+\ [:0-9]+,\ [-0-9]+\ [:0-9]+,\ 0\.0038,\ [.0-9]+,\ [.0-9]+,\ 1000,\ [0-9]+$ ]]
}
