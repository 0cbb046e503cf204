#!/usr/bin/env bats
# kavka copy: a target gets its source's configs and all of its records, and the progress of one
# copy is never taken for that of another.
# bats file_tags=slow

# shellcheck disable=SC2154  # support_dir is of env.sh
load common

setup_file()
{
	suite_start group.min.session.timeout.ms=500
	other_start log.retention.ms=60000 \
		log.message.timestamp.before.max.ms=86400000 \
		log.message.timestamp.type=LogAppendTime allow.everyone.if.no.acl.found=true \
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
}

setup()
{
	improvement
	fresh_name
	pid=
	second_pid=
}

teardown()
{
	[ -z "$pid" ] || kill -KILL "$pid" 2>/dev/null || true
	[ -z "$second_pid" ] || kill -KILL "$second_pid" 2>/dev/null || true
}

# k COMMAND ARGS...: at $AT, else at the suite's broker.
k()
{
	timeout 120 "$KAVKA_BIN" "$1" --bootstrap-server "${AT:-$BROKER}" "${@:2}"
}

put()
{
	k producer --topic "$@"
}

values()
{
	k consumer --topic "$1" --from-beginning -e -q --isolation-level read_committed \
		--command-property allow.auto.create.topics=false --timeout-ms 20000 | sort -n | paste -sd' '
}

has()
{
	k topics --list | grep -qxF "$1" && [ "$(values "$1")" = "$2" ]
}

configs()
{
	k configs --describe --topic "$1" | awk '/sensitive=/ { print $1 }' | sort | paste -sd' '
}

is_gone()
{
	lacks_line "$1" k topics --list
}

delete()
{
	k topics --delete --topic "$1"
	wait_for 30 is_gone "$1"
}

follow()
{
	"$KAVKA_BIN" copy -b "$BROKER" --follow "$@" 2>errors 3>&- &
	pid=$!
}

terminate()
{
	kill -TERM "$pid"
	status=0
	wait "$pid" || status=$?
	pid=
	[ "$status" -eq 143 ]
}

@test "copy: an empty topic is copied, with its configs" {
	k topics create "$T" -p 2 --config cleanup.policy=compact --config segment.ms=7200000 \
		--config min.insync.replicas=1 --config message.timestamp.type=LogAppendTime
	run -0 --separate-stderr k copy "$T" "$T-to" --output json
	[ "$(jq -c '[.from, .to, .records, .created]' <<<"$output")" = "[\"$T\",\"$T-to\",0,true]" ]
	[ "$(configs "$T-to")" = "cleanup.policy=compact segment.ms=7200000" ]
	# What a command prints has no keys.
	run -0 --separate-stderr k copy "$T" "$T-piped" --pipe cat --output table
	[[ "${lines[0]}" == FROM*RECORDS* ]]
	[ "$(configs "$T-piped")" = "retention.bytes=-1 retention.ms=-1 segment.ms=7200000" ]
}

@test "copy: another cluster's defaults neither shorten retention nor replace timestamps" {
	k topics create "$T" -p 1
	k copy "$T" "$T" --to "$OTHER"
	[[ "$(AT=$OTHER configs "$T")" == *"message.timestamp.type=CreateTime "*" retention.ms=604800000" ]]
}

@test "copy: a new target accepts the old and the future timestamps of its source" {
	k topics create "$T" -p 1 --config retention.ms=-1 \
		--config message.timestamp.after.max.ms=9000000000000
	printf '{"value":"%s","timestamp":%s}\n' 1 1000 2 4102444800000 | put "$T" --input json
	k copy "$T" "$T" --to "$OTHER"
	AT=$OTHER has "$T" "1 2"
}

@test "copy: a shared target accepts the future timestamps of each source" {
	k topics create "$T.1" -p 1
	k topics create "$T.2" -p 1 --config message.timestamp.after.max.ms=9000000000000
	echo '{"value":"1","timestamp":4102444800000}' | put "$T.2" --input json
	k copy "$T.[12]" "to-$T"
	has "to-$T" 1
}

@test "copy: defaults that ACLs hide neither shorten retention nor replace timestamps" {
	k topics create "$T" -p 1
	AT=$OTHER k acls --add --allow-principal User:ANONYMOUS --producer --topic "$T"
	k copy "$T" "$T" --to "$OTHER"
	AT=$OTHER k acls --remove --force --topic "$T"
	AT=$OTHER wait_for 30 k configs --describe --topic "$T"
	[[ "$(AT=$OTHER configs "$T")" == *"message.timestamp.type=CreateTime "*" retention.ms=604800000" ]]
}

@test "copy: records of any size that the source takes, also only when compressed" {
	k topics create "$T.large" -p 1 --config max.message.bytes=4000000
	k topics create "$T.packed" -p 1
	head -c 3000000 /dev/zero | tr '\0' 7 >record
	put "$T.large" --file record --command-property max.request.size=4000000
	put "$T.packed" --file record --command-property max.request.size=4000000 --compression-codec gzip
	echo buffer.memory=1000000 >small
	k copy "$T\\..*" 'to-%t' --command-config small
	[ "$(values "to-$T.large" | wc -c)" -eq 3000001 ]
	[ "$(values "to-$T.packed" | wc -c)" -eq 3000001 ]
}

@test "copy: a batch is split for the target's message size and segment size" {
	k topics create "$T" -p 1 --config max.message.bytes=4000000
	k topics create "$T-message" -p 1 --config max.message.bytes=100000
	k topics create "$T-segment" -p 1 --config max.message.bytes=4000000 --config segment.bytes=1048576
	seq -f %0999g 1500 >records
	put "$T" --command-property batch.size=3000000 --command-property max.request.size=4000000 \
		--command-property linger.ms=60000 <records
	for target in "$T-message" "$T-segment"; do
		k copy "$T" "$target"
		k consumer --topic "$target" --from-beginning -e -q | cmp - records
	done
}

@test "copy: a record that is too large in its own compression is retried with zstd" {
	k topics create "$T-to" -p 1 --config max.message.bytes=5000
	head -c 300000 /dev/zero | tr '\0' 7 | put "$T" --compression-codec snappy
	k copy "$T" "$T-to"
	[ "$(values "$T-to" | wc -c)" -eq 300001 ]
}

@test "copy: --jq may enlarge values beyond the room in a batch" {
	k topics create "$T" -p 1 --config max.message.bytes=4000000
	printf '%s\n' 600000 600000 2000000 | put "$T"
	k copy "$T" "$T-to" --jq '"7" * .'
	[ "$(values "$T-to" | wc -c)" -eq 3200003 ]
}

# shellcheck disable=SC2016,SC2030  # $start is jq's; teardown runs in the test's process
@test "copy: a slow --jq commits within a batch, and SIGTERM keeps what precedes the halted record" {
	k topics create "$T" -p 1
	seq 3 | put "$T" --command-property linger.ms=60000
	"$KAVKA_BIN" copy -b "$BROKER" "$T" "$T-to" 2>errors 3>&- --jq '
		if . == 2 then now as $start | until(now > $start + 1.1; .)
		elif . == 3 then until(false; .) else . end' &
	pid=$!
	wait_for 30 has "$T-to" "1 2"
	kill -TERM "$pid"
	wait "$pid" || [ $? -eq 143 ]
	pid=
	[ "$(tail -n +2 errors)" = "Copied 2 records" ]
	k copy "$T" "$T-to" --offset stored
	has "$T-to" "1 2 3"
}

@test "copy: a target that cannot be created, or refuses a record, is a failure that skips nothing" {
	seq 3 | put "$T"
	run ! k copy "$T" 'no name'
	k topics create "$T-to" -p 1 --config max.message.bytes=1
	run ! k copy "$T" "$T-to"
	k configs alter "$T-to" --add-config max.message.bytes=1000
	wait_for 30 k copy "$T" "$T-to"
	has "$T-to" "1 2 3"
}

@test "copy: each cluster, and a target that was deleted, gets all records" {
	seq 3 | put "$T"
	k copy "$T" "$T-to"
	k copy "$T" "$T-to" --to "$OTHER"
	AT=$OTHER has "$T-to" "1 2 3"
	echo 4 | put "$T"
	k copy "$T" "$T-to"
	has "$T-to" "1 2 3 4"
	delete "$T-to"
	echo 0 | put "$T-to"
	run -0 --separate-stderr k copy "$T" "$T-to"
	err_has "starting over"
	has "$T-to" "0 1 2 3 4"
	k copy "$T" "$T-to" --to "$OTHER"
	AT=$OTHER has "$T-to" "1 2 3 4"
}

# Release 6ca9c02 left offsets without metadata in kavka-copy.FROM.TO, whatever the target cluster.
@test "copy: offsets that name no target count for one that has records, and for no other" {
	seq 5 | put "$T"
	for to in here there new; do
		k groups --reset-offsets --create --group "kavka-copy.$T.$T-$to" --topic "$T" --to-offset 3 --execute
	done
	seq 3 | put "$T-here"
	seq 3 | AT=$OTHER put "$T-there"
	for _ in 1 2; do
		k copy "$T" "$T-here"
		k copy "$T" "$T-there" --to "$OTHER"
		k copy "$T" "$T-there" --to "$OTHER" --output json | jq -e '.records == 0'
		k copy "$T" "$T-new" --to "$OTHER"
		k copy "$T" "$T-new"
	done
	has "$T-here" "1 2 3 4 5"
	has "$T-new" "1 2 3 4 5"
	AT=$OTHER has "$T-there" "1 2 3 4 5"
	AT=$OTHER has "$T-new" "1 2 3 4 5"
}

@test "copy: the default group has the same name for any cluster, unless another copy uses it" {
	seq 3 | put "$T"
	k copy "$T" "$T-to" --to "$OTHER" --output json | jq -e ".group == \"kavka-copy.$T.$T-to\""
	k copy "$T" "$T-to" --output json | jq -e ".group | startswith(\"kavka-copy.$T.$T-to.\")"
	k groups --delete --group "kavka-copy.$T.$T-to"
	k copy "$T" "$T-to"
	has "$T-to" "1 2 3"
}

@test "copy: two that start together into different clusters each get all partitions" {
	k topics create "$T" -p 4
	seq 8 | sed 's/.*/&:&/' | put "$T" --key-delimiter :
	follow "$T" "$T-to" --to "$OTHER"
	k copy "$T" "$T-to"
	has "$T-to" "1 2 3 4 5 6 7 8"
	AT=$OTHER wait_for 60 has "$T-to" "1 2 3 4 5 6 7 8"
	terminate
}

@test "copy: no topic is copied to itself, and a pattern leaves out the copy's own targets" {
	seq 3 | put "$T"
	run --separate-stderr k copy "$T" "$T" --to "$BROKER"
	expect 2
	k copy "$T.*" '%t-to'
	k copy "$T.*" '%t-to'
	[ "$(k topics --list | grep -c "^$T")" -eq 2 ]
	run --separate-stderr k copy "$T-none.*" '%t-to'
	expect 5
}

@test "copy: it ends behind a transaction marker, and at a time" {
	seq 2 | put "$T" --timestamp -2h --transactional-id "$T"
	wait_for 30 has "$T" "1 2"
	echo 3 | put "$T" --transactional-id "$T"
	wait_for 30 has "$T" "1 2 3"
	k copy "$T" "$T-to" --until @-1h
	has "$T-to" "1 2"
	k copy "$T" "$T-to"
	has "$T-to" "1 2 3"
}

@test "copy --no-commit: a time range includes a record that arrived very late" {
	echo first | put "$T" --partition 0 --timestamp -2h
	seq 3000 | put "$T" --partition 0
	echo late | put "$T" --partition 0 --timestamp -2h
	k copy "$T" "$T-to" --no-commit --until @-1h
	has "$T-to" "first late"
}

is_empty_group()
{
	k groups --describe --group "$1" --state | grep -qw Empty
}

@test "copy: after its session has expired it resumes at the committed offset, not at --offset" {
	seq 2 | put "$T"
	printf '%s\n' session.timeout.ms=1000 heartbeat.interval.ms=200 >short
	follow "$T" "$T-to" --offset 1 --pipe cat --group "$T" --command-config short
	wait_for 60 has "$T-to" "2"
	kill -STOP "$pid"
	wait_for 60 is_empty_group "$T"
	echo 3 | put "$T"
	k copy "$T" "$T-to" --pipe cat --group "$T"
	kill -CONT "$pid"
	echo 4 | put "$T"
	wait_for 60 has "$T-to" "2 3 4"
	terminate
	has "$T-to" "2 3 4"
}

@test "copy: a target that is deleted under --follow is created and filled again" {
	k topics create "$T" -p 1 --config segment.ms=7200000
	echo 1 | put "$T"
	follow "$T" "$T-to"
	wait_for 60 has "$T-to" "1"
	k topics --delete --topic "$T-to"
	echo 2 | put "$T"
	wait_for 60 has "$T-to" "1 2"
	[ "$(configs "$T-to")" = segment.ms=7200000 ]
	terminate
}

@test "copy: it reports records that are deleted ahead of it while it runs" {
	echo 1 | put "$T"
	follow "$T" "$T-to"
	wait_for 60 has "$T-to" "1"
	kill -STOP "$pid"
	# A pending fetch may get the first of these.
	for value in 2 3 4; do
		echo "$value" | put "$T"
	done
	echo "{\"partitions\":[{\"topic\":\"$T\",\"partition\":0,\"offset\":3}],\"version\":1}" >offsets
	k delete-records --offset-json-file offsets
	kill -CONT "$pid"
	wait_for 60 grep -q "to 2 were deleted before they were copied" errors
	terminate
}

@test "copy: without --follow it fails when the source stays away" {
	source=$("$support_dir/broker" start "$BATS_TEST_TMPDIR/source")
	echo 1 | AT=$source put "$T"
	# This run creates the target and the internal topics, which may take longer than the timeouts.
	AT=$source k copy "$T" "$T" --to "$BROKER"
	echo 2 | AT=$source put "$T"
	printf '%s\n' default.api.timeout.ms=5000 request.timeout.ms=5000 retry.backoff.max.ms=100 >short
	AT=$source k copy "$T" "$T" --to "$BROKER" --until 3 --command-config short 2>errors 3>&- &
	pid=$!
	wait_for 60 has "$T" "1 2"
	"$support_dir/broker" kill "$BATS_TEST_TMPDIR/source"
	status=0
	wait "$pid" || status=$?
	pid=
	[ "$status" -ne 0 ]
	[ "$status" -ne 124 ]
}

@test "copy: SIGTERM ends it though its command hangs" {
	echo 1 | put "$T"
	follow "$T" "$T-to" --pipe ': >started; exec sleep 600'
	wait_for 60 test -e started
	terminate
	k copy "$T" "$T-to" --pipe cat
	has "$T-to" "1"
}

# places TOPIC: PARTITION:VALUE of each record
places()
{
	k consumer --topic "$1" --from-beginning -e -q --isolation-level read_committed \
		-f '%p:%s\n' | sort | paste -sd' '
}

has_partitions()
{
	[ "$(k topics --describe --topic "$1" | grep -c 'Partition:')" -eq "$2" ]
}

grow()
{
	k topics alter "$1" -p "$2"
	wait_for 30 has_partitions "$1" "$2"
}

@test "copy: records keep their partitions after the source or the target has grown" {
	k topics create "$T" -p 2
	k topics create "$T-given" -p 2
	echo 1 | put "$T" --key k --partition 0
	k copy "$T" "$T-made"
	k copy "$T" "$T-given"
	grow "$T" 3
	echo 2 | put "$T" --key k --partition 0
	echo 3 | put "$T" --key k --partition 1
	run -0 --separate-stderr k copy "$T" "$T-given"
	[ "$(places "$T-given")" = "0:1 0:2 1:3" ]
	err_has "kavka topics alter $T-given -p 3"
	has_partitions "$T-given" 2
	grow "$T-given" 5
	echo 4 | put "$T" --key k --partition 2
	echo 5 | put "$T" --key k --partition 0
	k copy "$T" "$T-given"
	k copy "$T" "$T-made"
	[ "$(places "$T-given")" = "0:1 0:2 0:5 1:3 2:4" ]
	[ "$(places "$T-made")" = "0:1 0:2 0:5 1:3 2:4" ]
}

@test "copy: under --follow a target that it created grows with its source" {
	k topics create "$T" -p 2
	echo 1 | put "$T" --key k --partition 0
	echo metadata.max.age.ms=200 >short
	follow "$T" "$T-to" --command-config short
	wait_for 60 has "$T-to" "1"
	grow "$T" 3
	for partition in 2 1 0; do
		echo $((4 - partition)) | put "$T" --key k --partition "$partition"
	done
	wait_for 60 has "$T-to" "1 2 3 4"
	[ "$(places "$T-to")" = "0:1 0:4 1:3 2:2" ]
	terminate
}

@test "copy: a command may drop records, and both counts are reported" {
	seq 10 | put "$T"
	run -0 --separate-stderr k copy "$T" "$T-text" --pipe 'sed -n 1p' --transaction-records 4
	err_has "Records piped to the command: 10, written to the target: 3"
	[ "${stderr_lines[-1]}" = "Copied 10 records" ]
	run -0 --separate-stderr k copy "$T" "$T-json" --pipe 'sed p /dev/stdin' --output json
	[ "$(jq -c '[.records, .written]' <<<"$output")" = "[10,20]" ]
	run -0 --separate-stderr k copy "$T" "$T-table" --pipe 'sed d' --output table
	[[ "${lines[0]}" == *GROUP*WRITTEN && "${lines[1]}" == *" 10 "*" 0" ]]
}

@test "copy: a command that does not read all of its input fails, and nothing is skipped" {
	seq 10 | put "$T"
	set -- k copy "$T" "$T-to" --offset stored --pipe
	for command in 'head -1' 'head -9 | cat' true; do
		run -1 --separate-stderr "$@" "$command"
		err_has "exited without reading all of its input"
		err_has "Copied 0 records"
	done
	"$@" 'head -10'
	has "$T-to" "$(seq 10 | paste -sd' ')"
	# More than the pipe holds.
	seq -f %01000g 200 | put "$T"
	run -1 "$@" 'head -1'
	run -0 --separate-stderr "$@" tac
	err_has "Records piped to the command: 200, written to the target: 200"
	# Enough for a pipe of the usual size, which holds the last lines all at once.
	seq -f %01000g 400 | put "$T"
	for command in 'head -1' 'head -399'; do
		run -1 --separate-stderr "$@" "$command"
		err_has "exited without reading all of its input"
		err_has "Copied 0 records"
	done
	run -0 --separate-stderr "$@" 'head -c 380380; sleep 0.3; cat'
	err_has "Records piped to the command: 400, written to the target: 400"
}

@test "copy: a target of several sources keeps what any of them keeps" {
	k topics create "$T-a" -p 1 --config retention.ms=60000 --config retention.bytes=1000000
	k topics create "$T-b" -p 1 --config retention.ms=9000000000 --config retention.bytes=2000000 \
		--config max.message.bytes=2000000
	k topics create "$T-c" -p 1 --config cleanup.policy=compact
	k topics create "$T-d" -p 1
	run -0 k copy "$T-[ab]" "$T-long"
	[[ "$output" != *"new source"* ]]
	run -0 --separate-stderr k copy "$T-[abd]" "$T-long" --group "kavka-copy.$T-_ab_.$T-long"
	[ "$(grep -o '[^ ]* is a new source' <<<"$stderr")" = "$T-d is a new source" ]
	[ "$(configs "$T-long")" = "max.message.bytes=2000000 retention.bytes=-1 retention.ms=9000000000" ]
	for sources in ac cd c; do
		k copy "$T-[$sources]" "$T-of-$sources"
		[ "$(configs "$T-of-$sources")" = "retention.bytes=-1 retention.ms=-1" ]
	done
}

@test "copy: a target gets no size limit, under which it could lose a compressed source's records" {
	k topics create "$T" -p 1 --config retention.bytes=1000000
	run -0 --separate-stderr k copy "$T" "$T-to"
	err_has "$T-to gets retention.bytes=-1"
	[ "$(configs "$T-to")" = retention.bytes=-1 ]
}

@test "copy: it reports that an open transaction makes it end early" {
	echo 1 | put "$T"
	mkfifo input
	"$KAVKA_BIN" producer -b "$BROKER" "$T" --transactional-id "$T" --sync -v <input >sent 3>&- &
	pid=$!
	exec 5>input
	echo 2 >&5
	wait_for 30 test -s sent
	echo 3 | put "$T"
	run -7 --separate-stderr k copy "$T" "$T-to"
	err_has "$T-0 has an open transaction at offset 1"
	err_has "Copied 1 record"
	k copy "$T" "$T-first" --max-messages 1
	exec 5>&-
	wait "$pid"
	pid=
}

@test "copy: each run renews the offsets of idle partitions, which would expire" {
	commits()
	{
		k consumer --topic __consumer_offsets --from-beginning -e -q \
			--formatter org.apache.kafka.tools.consumer.OffsetsMessageFormatter |
			grep -o "\"kavka-copy.$T.$T-to\"" | wc -l
	}
	echo 1 | put "$T"
	k copy "$T" "$T-to"
	before=$(commits)
	k copy "$T" "$T-to"
	[ "$(commits)" -gt "$before" ]
}

@test "copy: the dot in a name is no wildcard" {
	echo 1 | put "$T-a-b"
	run -5 k copy "$T.a.b" "$T-pattern"
	k copy "($T.a.b)" "$T-pattern"
	has "$T-pattern" "1"
	echo 2 | put "$T.a.b"
	run -0 --separate-stderr k copy "$T.a.b" "$T-name"
	has "$T-name" "2"
}

@test "copy: a source that was truncated below the committed offset is copied again" {
	dir=$BATS_TEST_TMPDIR/source
	source=$("$support_dir/broker" start "$dir")
	seq 3 | AT=$source put "$T"
	AT=$source k copy "$T" "$T" --to "$BROKER"
	lose_records "$dir"
	echo 4 | AT=$source put "$T"
	AT=$source run --separate-stderr k copy "$T" "$T" --to "$BROKER"
	"$support_dir/broker" stop "$dir"
	expect 0
	err_has "$T-0 ends at offset 1, before the committed offset 3: starting over"
	has "$T" "1 2 3 4"
}

# lose_records DIR: restarts that broker without the records of $T-0.
lose_records()
{
	"$support_dir/broker" kill "$1"
	find "$1" -path "*/$T-0/*.log" -exec truncate -s 0 {} +
	rm -f "$1"/data/kavka.journal.*
	"$support_dir/broker" restart "$1"
}

@test "copy: a source that was truncated and has grown again is copied from where it diverges" {
	dir=$BATS_TEST_TMPDIR/source
	source=$("$support_dir/broker" start "$dir")
	seq 2 | AT=$source put "$T"
	AT=$source k copy "$T" "$T-same" --to "$BROKER"
	AT=$source k copy "$T" "$T-longer" --to "$BROKER"
	lose_records "$dir"
	seq 3 4 | AT=$source put "$T"
	AT=$source k copy "$T" "$T-same" --to "$BROKER"
	echo 5 | AT=$source put "$T"
	AT=$source k copy "$T" "$T-longer" --to "$BROKER" 2>errors
	# A new leader epoch alone repeats nothing.
	"$support_dir/broker" kill "$dir"
	"$support_dir/broker" restart "$dir"
	AT=$source k copy "$T" "$T-longer" --to "$BROKER"
	"$support_dir/broker" stop "$dir"
	has "$T-same" "1 2 3 4"
	has "$T-longer" "1 2 3 4 5"
	grep -q "the log was truncated to offset 0" errors
}

@test "copy: it does not wait for an end that was truncated while it ran" {
	dir=$BATS_TEST_TMPDIR/source
	source=$("$support_dir/broker" start "$dir")
	# One record for each fetch, of which two are read ahead.
	seq 6 | AT=$source put "$T" --sync
	echo max.partition.fetch.bytes=1 >small
	AT=$source k copy "$T" "$T" --to "$BROKER" --command-config small --transaction-records 1 \
		--pipe ': >started; until [ -e go ]; do sleep 0.1; done; cat' 3>&- &
	pid=$!
	wait_for 60 test -e started
	lose_records "$dir"
	echo 7 | AT=$source put "$T"
	: >go
	status=0
	wait "$pid" || status=$?
	pid=
	"$support_dir/broker" stop "$dir"
	[ "$status" -eq 0 ]
	[[ "$(values "$T")" == "1 "*7 ]]
}

has_two_members()
{
	k groups --describe --group "$T" --state | grep -qE ' 2 *$'
}

@test "copy: it does not wait for another run to reach an end that was truncated" {
	dir=$BATS_TEST_TMPDIR/source
	source=$("$support_dir/broker" start "$dir")
	seq 6 | AT=$source put "$T" --sync
	# The range assignor gives the partition to the first member id, which begins with client.id.
	printf '%s\n' max.partition.fetch.bytes=1 client.id=a >first
	"$KAVKA_BIN" copy -b "$source" "$T" "$T" --to "$BROKER" --group "$T" --follow \
		--command-config first --transaction-records 1 \
		--pipe ': >started; until [ -e go ]; do sleep 0.1; done; cat' 3>&- &
	pid=$!
	wait_for 60 test -e started
	"$KAVKA_BIN" copy -b "$source" "$T" "$T" --to "$BROKER" --group "$T" --pipe cat --offset stored \
		2>errors 3>&- &
	second_pid=$!
	AT=$source wait_for 60 has_two_members
	# It would give up if the restart took long.
	kill -STOP "$second_pid"
	lose_records "$dir"
	echo 7 | AT=$source put "$T"
	kill -CONT "$second_pid"
	: >go
	wait_for 120 grep -q ^Copied errors
	bounded_status=0
	wait "$second_pid" || bounded_status=$?
	second_pid=
	terminate
	"$support_dir/broker" stop "$dir"
	[ "$bounded_status" -eq 0 ]
}

@test "copy: under the consumer protocol it ends though another run has all partitions" {
	echo group.protocol=consumer >protocol
	echo 1 | put "$T"
	follow "$T" "$T-to" --command-config protocol
	wait_for 60 has "$T-to" "1"
	k copy "$T" "$T-to" --command-config protocol
	terminate
	has "$T-to" "1"
}

@test "copy: it reports records that are older than the retention of an existing target" {
	k topics create "$T" -p 1 --config cleanup.policy=compact
	echo 1 | put "$T" --key k --timestamp -30d
	k topics create "$T-short" -p 1 --config retention.ms=86400000
	k topics create "$T-long" -p 1 --config retention.ms=-1
	k topics create "$T-compact" -p 1 --config cleanup.policy=compact
	run -0 --separate-stderr k copy "$T" "$T-short" --force
	err_has "$T-short has retention.ms=86400000 and gets records that are older"
	k topics purge "$T-short" --yes
	run -0 --separate-stderr k copy "$T" "$T-short" --restart --json --pipe cat
	err_has "$T-short has retention.ms=86400000 and gets records that are older"
	for target in long compact; do
		run -0 --separate-stderr k copy "$T" "$T-$target"
		[[ "$stderr" != *retention.ms* ]]
	done
}

@test "copy: a target with a shorter retention takes a range that it would keep" {
	k topics create "$T" -p 2
	k topics create "$T-day" "$T-piped" -p 2 --config retention.ms=86400000 \
		--config delete.retention.ms=1000
	echo 1 | put "$T" --partition 1 --timestamp -3d
	echo 2 | put "$T" --partition 1
	echo 3 | put "$T" --partition 0
	run -1 k copy "$T" "$T-day" --dry-run
	run -1 k copy "$T" "$T-day"
	out_has "$T-day has retention.ms=86400000 on the target"
	k copy "$T" "$T-day" --since 1h
	has "$T-day" "2 3"
	# A job that has begun does not stop for age, and lines of text get new timestamps.
	echo 4 | put "$T" --timestamp -3d
	k copy "$T" "$T-day" --offset stored
	k copy "$T" "$T-piped" --pipe cat
}

@test "copy: a target with a size limit takes a range that fits" {
	k topics create "$T" -p 1
	k topics create "$T-to" -p 1 --config retention.bytes=50000
	seq -f %0999g 100 | put "$T"
	run -1 k copy "$T" "$T-to"
	out_has "$T-to has retention.bytes=50000 on the target"
	k copy "$T" "$T-to" --offset 90
	[ "$(values "$T-to" | wc -w)" -eq 10 ]
}

@test "copy: several results of --jq with one key are not written to a compacted target" {
	k topics create "$T" -p 1 --config cleanup.policy=compact
	echo '[1,2]' | put "$T" --key k
	# The second run finds the target that the first has created.
	for _ in 1 2; do
		run -1 --separate-stderr k copy "$T" "$T-to" --jq '.[]'
		err_has "--jq gives 2 records with one key"
	done
	k copy "$T" "$T-to" --jq '.[0]'
	has "$T-to" 1
}

@test "copy: does not start over into a target that was restored from a backup" {
	k topics create "$T" "$T-b" -p 1 --wait
	seq 3 | put "$T"
	k copy "$T.*" 'to.%t'
	k backup b --topic "to.$T"
	seq 4 5 | put "$T"
	k copy "$T.*" 'to.%t'
	k topics delete "to.$T" --yes
	wait_for 60 is_gone "to.$T"
	k restore b
	echo 9 | put "$T-b"

	run k copy "$T.*" 'to.%t'
	[ "$status" -eq 7 ]
	[[ "$output" == *"to.$T was restored"* ]]
	has "to.$T" "1 2 3"
	has "to.$T-b" 9
	k copy "$T" "to.$T" --group "kavka-copy.$T._.to._t" --offset 3
	k copy "$T.*" 'to.%t'
	has "to.$T" "1 2 3 4 5"

	run k copy "$T|__kavka.*" 'all.%t' --dry-run
	[[ "$output" != *__kavka_transfer* ]]
}

@test "copy: does not start over into a target that was migrated" {
	k topics create "$T" -p 1 --wait
	seq 3 | put "$T"
	k copy "$T" "$T-to"
	k migrate --to "$OTHER" --topic "$T-to"
	seq 4 5 | put "$T"

	run -1 k copy "$T" "$T-to" --to "$OTHER"
	[[ "$output" == *"$T-to was restored or migrated"* ]]
	k copy "$T" "$T-to" --to "$OTHER" --offset 3
	k copy "$T" "$T-to" --to "$OTHER"
	AT=$OTHER has "$T-to" "1 2 3 4 5"
}
