#!/usr/bin/env bats
# Kafka Connect's runtime: tasks, offsets, errors and exactly-once, with the FileStream connectors.
# shellcheck disable=SC2154  # common.bash sets support_dir
# bats file_tags=slow

load common
load connect

NEVER=3600000 # milliseconds

setup_file()
{
	suite_start group.min.session.timeout.ms=1000 group.consumer.min.session.timeout.ms=1000 \
		group.consumer.min.heartbeat.interval.ms=100
	worker_start shared standalone config.providers=file \
		config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
}

teardown_file()
{
	workers_stop
	suite_stop
}

setup()
{
	improvement
	fresh_name
}

teardown()
{
	workers_stop
	[ ! -d "$BATS_TEST_TMPDIR/broker" ] || "$support_dir/broker" stop "$BATS_TEST_TMPDIR/broker"
	[ ! -d "$BATS_TEST_TMPDIR/registry" ] ||
		"$support_dir/schema-registry" stop "$BATS_TEST_TMPDIR/registry"
}

# records TOPIC [options]: the committed ones, unless $isolation says otherwise.
records()
{
	kav_b consumer --topic "$1" --from-beginning -e \
		--isolation-level "${isolation:-read_committed}" "${@:2}"
}

has_records() { [ "$(records "$1" | wc -l)" -ge "$2" ]; }
await_records() { wait_for "$CONNECT_WAIT_S" has_records "$@"; }
await_log() { wait_for "$CONNECT_WAIT_S" grep -qF "$2" "$(worker_dir "$1")/log"; }

file_source() { connector_put "$T" connector.class=FileStreamSource "file=$PWD/in" "topic=$T" "$@"; }
file_sink() { connector_put "$T" connector.class=FileStreamSink "file=$PWD/out" "topics=$T" "$@"; }

await_position()
{
	await_rest "/connectors/$T/offsets" ".offsets[0].offset.position == $1"
}

await_committed()
{
	await_rest "/connectors/$T/offsets" "[.offsets[].offset.kafka_offset] | add == $1"
}

stop_connector()
{
	rest_settled PUT "/connectors/$T/stop"
	await_state "$T" STOPPED
}

is_member()
{
	kav_b groups --describe --group "connect-$T" --members | grep "connector-consumer-$T-0"
}

# has_partition CONNECTOR: its first task has one in the group of $T.
has_partition()
{
	kav_b groups --describe --group "connect-$T" | grep "connector-consumer-$1-0"
}

# alter PARTITION OFFSET
alter()
{
	request PATCH "/connectors/$T/offsets" "{\"offsets\":[{\"partition\":$1,\"offset\":$2}]}"
}

trace()
{
	rest GET "/connectors/$T/status" | jq -r '.tasks[0].trace'
}

# properties FILE key=value...
properties()
{
	printf '%s\n' "${@:2}" >"$1"
}

@test "source: waits for the file and for the end of a line, and knows all three line ends" {
	file_source
	await_log shared "Couldn't find file $PWD/in"
	printf 'a\nb\r\n\nc\rd\xff\nincomplete' >in
	await_position 11
	[ "$(records "$T")" = $'a\nb\n\nc\nd\xef\xbf\xbd' ]
	echo ' line' >>in
	await_records "$T" 6
	[ "$(records "$T" | tail -n 1)" = "incomplete line" ]
	await_rest "/connectors/$T/topics" ".[\"$T\"].topics == [\"$T\"]"
}

@test "source: a restart neither repeats nor splits lines of a UTF-8 file" {
	properties source "name=$T" connector.class=FileStreamSource "file=$PWD/in" "topic=$T"
	printf 'żółć\n😀😀\nCR at the end\r' >in
	worker_start w standalone "offset.flush.interval.ms=$NEVER" source
	await_records "$T" 3
	worker_stop w
	printf '\nlast\n' >>in
	worker_restart w
	await_records "$T" 4
	[ "$(records "$T")" = $'żółć\n😀😀\nCR at the end\nlast' ]
}

@test "source: the key of an offset escapes characters as Apache's does" {
	echo one >é😀
	file_source "file=$PWD/é😀"
	await_position 4
	grep -aqF '/é\uD83D\uDE00"}]' "$(worker_dir shared)/offsets"
}

@test "source: offsets are altered and reset, and one inside a line does not split it" {
	printf 'ééééé\n😀😀\nthird\n' >in
	file_source
	await_position 26
	stop_connector
	alter "{\"filename\":\"$PWD/in\"}" '{"position":-1}'
	out_has "should be a non-negative value"
	alter "{\"filename\":\"$PWD/in\"}" '{"position":14}'
	out '{"message":"The offsets for this connector have been altered successfully"}'
	rest PUT "/connectors/$T/resume"
	await_position 26
	[ "$(records "$T" | tail -n +4)" = $'😀😀\nthird' ]
	stop_connector
	rest DELETE "/connectors/$T/offsets"
	[ "$(rest GET "/connectors/$T/offsets")" = '{"offsets":[]}' ]
}

@test "source: a misspelled field does not remove its offset" {
	echo one >in
	file_source
	await_position 4
	stop_connector
	request PATCH "/connectors/$T/offsets" \
		"{\"offsets\":[{\"partition\":{\"filename\":\"$PWD/in\"},\"position\":0}]}"
	out_has 'Unrecognized field \"position'
	request PATCH "/connectors/$T/offsets" '{"offsets":[0]}'
	out_has "must be a JSON object"
	await_position 4
}

@test "source: an offset is not stored behind a record that Kafka has refused" {
	kav_b topics --create --topic "$T" --config max.message.bytes=1000
	echo first >in
	file_source
	await_position 6
	printf '%02000d\n' 0 >>in
	await_state "$T" RUNNING FAILED
	[[ $(trace) == *"Failed to send 1 record(s) for topic '$T'"* ]]
	await_position 6

	echo last >>in
	file_source errors.tolerance=all
	await_position 2012
	[ "$(records "$T")" = $'first\nlast' ]
}

@test "source: a task that fails stores the offsets of the records acknowledged before" {
	worker_start w1 standalone "offset.flush.interval.ms=$NEVER"
	kav_b topics --create --topic "$T" --config max.message.bytes=1000
	echo first >in
	file_source
	await_records "$T" 1
	printf '%02000d\n' 0 >>in
	await_state "$T" RUNNING FAILED
	await_position 6
}

@test "source: pause holds records back until resume" {
	echo one >in
	file_source
	await_records "$T" 1
	rest PUT "/connectors/$T/pause"
	await_state "$T" PAUSED PAUSED
	echo two >>in
	# A later connector has read the line, so the paused one has had its chance.
	connector_put "$T-witness" connector.class=FileStreamSource "file=$PWD/in" "topic=$T-witness"
	await_rest "/connectors/$T-witness/offsets" '.offsets[0].offset.position == 8'
	[ "$(records "$T")" = one ]
	rest PUT "/connectors/$T/resume"
	await_records "$T" 2
}

@test "source: topics are created with the settings of the first group that matches" {
	echo line >in
	file_source topic.creation.default.partitions=2 topic.creation.default.replication.factor=1 \
		topic.creation.groups=excluded,wanted,later \
		'topic.creation.excluded.include=.*' "topic.creation.excluded.exclude=x,$T" \
		'topic.creation.wanted.include=t.*' topic.creation.wanted.partitions=3 \
		topic.creation.wanted.retention.ms=123456789 'topic.creation.later.include=.*'
	await_position 5
	run kav_b topics --describe --topic "$T"
	out_has "PartitionCount: 3"
	out_has "retention.ms=123456789"
}

@test "standard input and output are a source and a sink" {
	properties worker "bootstrap.servers=$BROKER" listeners=http://127.0.0.1:0 \
		key.converter=StringConverter value.converter=StringConverter \
		offset.storage.file.filename=offsets
	properties source name=in connector.class=FileStreamSource "topic=$T" batch.size=7
	properties sink "name=$T" connector.class=FileStreamSink "topics=$T"
	mkdir -p workers/w
	{ seq 3000; printf unterminated; } >in
	"$KAVKA_BIN" connect-standalone worker source sink < <(cat in) > >(exec cat >out 3>&-) \
		2>workers/w/log 3>&- &
	echo $! >workers/w/pid
	await_lines out 3001
	echo >>in
	cmp in out
}

@test "sink: a graceful stop commits, so that a restart repeats nothing" {
	properties sink "name=$T" connector.class=FileStreamSink "file=$PWD/out" "topics=$T"
	seq 1000 | kav_b producer --topic "$T"
	worker_start w standalone "offset.flush.interval.ms=$NEVER" sink
	await_lines out 1000
	[ "$(rest GET "/connectors/$T/offsets")" = '{"offsets":[]}' ]
	worker_stop w
	seq 1001 1010 | kav_b producer --topic "$T"
	worker_restart w
	wait_for "$CONNECT_WAIT_S" grep -qx 1010 out
	cmp out <(seq 1010)
}

@test "sink: offsets are committed before partitions move to another member" {
	kav_b topics --create --topic "$T" --partitions 2
	worker_start w standalone "offset.flush.interval.ms=$NEVER" consumer.heartbeat.interval.ms=100
	connector_put "$T" connector.class=FileStreamSink "file=$PWD/out" "topics.regex=${T}x?"
	seq 5 | kav_b producer --topic "$T" -p 0
	seq 6 10 | kav_b producer --topic "$T" -p 1
	await_lines out 10
	connector_put "$T-second" connector.class=FileStreamSink "file=$PWD/out" "topics=$T" \
		"consumer.override.group.id=connect-$T"
	await_committed 10
	echo 11 | kav_b producer --topic "$T" -p 0
	echo 12 | kav_b producer --topic "$T" -p 1
	wait_for "$CONNECT_WAIT_S" grep -qx 11 out
	wait_for "$CONNECT_WAIT_S" grep -qx 12 out
	cmp <(sort -n out) <(seq 12)
}

@test "sink: a cooperative rebalance repeats nothing that arrives while it lasts" {
	local strategy=partition.assignment.strategy=cooperative-sticky slow

	kav_b topics --create --topic "$T" --partitions 2
	echo ready | kav_b producer --topic "$T-slow"
	worker_start w standalone "offset.flush.interval.ms=$NEVER" "consumer.$strategy" \
		consumer.heartbeat.interval.ms=100
	file_sink
	wait_for "$CONNECT_WAIT_S" has_partition "$T"
	# This member does not learn of the next rebalance, which therefore lasts until it leaves.
	# Without --foreground it would get the signal twice, and could exit without leaving.
	timeout --foreground 120 "$KAVKA_BIN" consumer -b "$BROKER" --topic "$T-slow" --from-beginning \
		--group "connect-$T" --command-property "$strategy" \
		--command-property heartbeat.interval.ms=200000 \
		--command-property session.timeout.ms=300000 >slow 3>&- &
	slow=$!
	await_lines slow 1
	echo 1 | kav_b producer --topic "$T" -p 0
	echo 2 | kav_b producer --topic "$T" -p 1
	await_lines out 2
	connector_put "$T-second" connector.class=FileStreamSink "file=$PWD/out" "topics=$T" \
		"consumer.override.group.id=connect-$T"
	await_committed 2
	echo 3 | kav_b producer --topic "$T" -p 0
	echo 4 | kav_b producer --topic "$T" -p 1
	connector_put "$T-witness" connector.class=FileStreamSink "file=$PWD/witness" "topics=$T"
	await_lines witness 4
	kill "$slow"
	wait_for "$CONNECT_WAIT_S" has_partition "$T-second"
	echo 5 | kav_b producer --topic "$T" -p 0
	echo 6 | kav_b producer --topic "$T" -p 1
	wait_for "$CONNECT_WAIT_S" grep -qx 5 out
	wait_for "$CONNECT_WAIT_S" grep -qx 6 out
	diff <(sort -n out) <(seq 6)
}

@test "sink: pause holds records back, and offsets are altered and reset" {
	seq 3 | kav_b producer --topic "$T"
	file_sink
	await_committed 3
	rest PUT "/connectors/$T/pause"
	await_state "$T" PAUSED PAUSED
	echo 4 | kav_b producer --topic "$T"
	connector_put "$T-witness" connector.class=FileStreamSink "file=$PWD/witness" "topics=$T"
	await_lines witness 4
	cmp out <(seq 3)
	rest PUT "/connectors/$T/resume"
	await_committed 4

	stop_connector
	alter "{\"kafka_topic\":\"$T\"}" null
	out_has "must contain the keys 'kafka_topic' and 'kafka_partition'"
	alter "{\"kafka_topic\":\"$T\",\"kafka_partition\":0}" null
	await_committed null
	alter "{\"kafka_topic\":\"$T\",\"kafka_partition\":\"0\"}" '{"kafka_offset":2}'
	request PATCH "/connectors/$T/offsets" "$(rest GET "/connectors/$T/offsets" |
		jq '.offsets |= [.[0] + {offset: null}, .[0]]')"
	out_has "is both set and removed"
	await_committed 2
	rest PUT "/connectors/$T/resume"
	await_committed 4
	[ "$(xargs <out)" = "1 2 3 4 3 4" ]
	stop_connector
	rest DELETE "/connectors/$T/offsets"
	await_committed null
}

@test "sink: a task with an outdated config does not take the connector's new topics" {
	echo 1 | kav_b producer --topic "$T"
	echo other | kav_b producer --topic "$T-other"
	file_sink
	await_committed 1
	run file_sink "topics=$T-other" "file=$PWD/other" tasks.max=1001
	await_state "$T" FAILED RUNNING
	rest POST "/connectors/$T/tasks/0/restart"
	echo 2 | kav_b producer --topic "$T"
	await_lines out 2
	cmp out <(seq 2)
}

@test "sink: the outdated config of a source's task is not used for it" {
	echo 1 >in
	file_source
	await_position 2
	run file_sink tasks.max=1001
	rest POST "/connectors/$T/tasks/0/restart"
	await_state "$T" FAILED FAILED
	cmp in <(echo 1)
}

@test "sink: a name with a leading blank has a group of its own" {
	echo 1 | kav_b producer --topic "$T"
	file_sink
	await_committed 1
	connector_put "%20$T" connector.class=FileStreamSink "file=$PWD/second" "topics=$T"
	await_lines second 1
}

@test "sink: altering offsets fails if its group is not a consumer group" {
	echo 1 | kav_b producer --topic "$T"
	run kav_b share-consumer --topic "$T" --group "connect-$T" --timeout-ms 500
	file_sink
	stop_connector
	alter "{\"kafka_topic\":\"$T\",\"kafka_partition\":0}" '{"kafka_offset":1}'
	[ "$code" = 500 ]
}

@test "sink: auto.offset.reset=latest commits its start without waiting for a record" {
	echo old | kav_b producer --topic "$T"
	worker_start w standalone "offset.flush.interval.ms=$NEVER" consumer.auto.offset.reset=latest
	file_sink
	await_committed 1
	stop_connector
	echo new | kav_b producer --topic "$T"
	rest PUT "/connectors/$T/resume"
	await_lines out 1
	[ "$(cat out)" = new ]
}

@test "sink: nothing is committed that could not be written" {
	echo lost | kav_b producer --topic "$T"
	file_sink file=/dev/full
	await_state "$T" RUNNING FAILED
	[[ $(trace) == *"/dev/full: "[Nn]"o space left"* ]]
	file_sink
	await_lines out 1
}

@test "sink: a write that is cut short leaves no partial line" {
	seq -f '%0100g' 1000 >in
	kav_b producer --topic "$T" <in
	trap '' XFSZ
	worker_start w standalone
	trap - XFSZ
	prlimit --pid "$(cat "$(worker_dir w)/pid")" --fsize=50000:
	file_sink
	await_state "$T" RUNNING FAILED
	[[ $(trace) == *"too large"* ]]
	prlimit --pid "$(cat "$(worker_dir w)/pid")" --fsize=unlimited:
	rest POST "/connectors/$T/tasks/0/restart"
	await_committed 1000
	cmp in <(sort -u out)
}

# blocked_in_rebalance PROTOCOL [worker setting...]: the sink has a session timeout of 1 second.
blocked_in_rebalance()
{
	local reader second rc=0

	mkfifo out
	exec {reader}<>out
	kav_b topics --create --topic "$T" --partitions 2
	seq -f '%0100g' 2000 | kav_b producer --topic "$T" -p 0
	worker_start w standalone task.shutdown.graceful.timeout.ms=500 \
		"consumer.group.protocol=$1" "${@:2}"
	file_sink
	read -r -t "$CONNECT_WAIT_S" -u "$reader"
	timeout 120 "$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --group "connect-$T" \
		--command-property "group.protocol=$1" >/dev/null 2>&1 3>&- &
	second=$!
	# This waits for more than twice the session timeout.
	run kav_b consumer --topic "$T" --timeout-ms 2500
	is_member || rc=$?
	kill "$second"
	return "$rc"
}

@test "sink: one that is blocked stays in a classic group that rebalances" {
	blocked_in_rebalance classic consumer.heartbeat.interval.ms=100 \
		consumer.session.timeout.ms=1000
}

@test "sink: one that is blocked stays in a consumer group that rebalances" {
	kav_b configs --alter --entity-type groups --entity-name "connect-$T" \
		--add-config consumer.session.timeout.ms=1000,consumer.heartbeat.interval.ms=100
	blocked_in_rebalance consumer
}

@test "sink: with group.protocol=consumer, partitions move and offsets are altered" {
	kav_b topics --create --topic "$T" --partitions 2
	kav_b configs --alter --entity-type groups --entity-name "connect-$T" \
		--add-config consumer.heartbeat.interval.ms=100
	worker_start w standalone "offset.flush.interval.ms=$NEVER" consumer.group.protocol=consumer
	file_sink
	seq 2 | kav_b producer --topic "$T" -p 0
	seq 3 4 | kav_b producer --topic "$T" -p 1
	await_lines out 4
	connector_put "$T-second" connector.class=FileStreamSink "file=$PWD/out" "topics=$T" \
		"consumer.override.group.id=connect-$T"
	wait_for "$CONNECT_WAIT_S" has_partition "$T-second"
	await_committed 4
	rest DELETE "/connectors/$T-second"
	stop_connector
	wait_for "$CONNECT_WAIT_S" rest PATCH "/connectors/$T/offsets" \
		"{\"offsets\":[{\"partition\":{\"kafka_topic\":\"$T\",\"kafka_partition\":1},
		\"offset\":{\"kafka_offset\":1}}]}"
	rest PUT "/connectors/$T/resume"
	await_lines out 5
	[ "$(sort -n out | xargs)" = "1 2 3 4 4" ]
}

@test "sink: one that is blocked stays in its group, and does not hold up a shutdown" {
	local reader

	mkfifo out
	exec {reader}<>out
	seq -f '%0100g' 2000 | kav_b producer --topic "$T"
	worker_start w standalone task.shutdown.graceful.timeout.ms=500 \
		consumer.heartbeat.interval.ms=100 consumer.session.timeout.ms=1000
	file_sink
	read -r -t "$CONNECT_WAIT_S" -u "$reader"
	# This waits for twice the session timeout.
	run kav_b consumer --topic "$T" --timeout-ms 2000
	wait_for "$CONNECT_WAIT_S" is_member
	worker_stop w
}

@test "metrics: states and record counts, with escaped names" {
	local task="connector=\"$T\",task=\"0\""

	seq 3 >in
	file_source
	connector_put "$T%22" connector.class=FileStreamSink "file=$PWD/out" "topics=$T"
	await_metric "kafka_connect_source_task_source_record_write_total{$task} 3"
	await_metric "kafka_connect_source_task_source_record_active_count{$task} 0"
	await_metric "kafka_connect_sink_task_sink_record_send_total{connector=\"$T\\\"\",task=\"0\"} 3"
	has_metric "kafka_connect_connector_task_status{$task,status=\"running\"} 1"
	has_metric "kafka_connect_connector_task_status{$task,status=\"failed\"} 0"
	rest GET /metrics '' -i | grep -i '^content-type: text/plain'
}

@test "tasks are not limited by the soft limit on open files" {
	ulimit -Sn 64
	worker_start w standalone
	file_sink tasks.max=20
	await_rest "/connectors/$T/status" '[.tasks[] | select(.state == "RUNNING")] | length == 20'
}

@test "errors: a bad record fails its task alone, which resumes at that record" {
	printf '%s\n' '{"a":1}' '{"a":' '{"a":3}' | kav_b producer --topic "$T"
	file_sink value.converter=JsonConverter value.converter.schemas.enable=false
	connector_put "$T-text" connector.class=FileStreamSink "file=$PWD/text" "topics=$T"
	await_state "$T" RUNNING FAILED
	[[ $(trace) == *"Tolerance exceeded in error handler: offset 1 of $T-0: VALUE_CONVERTER"* ]]
	await_committed 1
	[ "$(cat out)" = '{a=1}' ]
	await_lines text 3
	await_state "$T-text" RUNNING RUNNING
}

@test "errors: tolerated records are logged and go to the dead letter queue with their context" {
	printf '%s\n' 'k1:{"a":1}' 'k2:{"a":' 'k3:[]' 'k4:{"a":4}' |
		kav_b producer --topic "$T" -K : -H own=header
	file_sink value.converter=JsonConverter value.converter.schemas.enable=false \
		transforms=a "transforms.a.type=org.apache.kafka.connect.transforms.ExtractField\$Value" \
		transforms.a.field=a errors.tolerance=all errors.log.enable=true \
		errors.log.include.messages=true "errors.deadletterqueue.topic.name=$T-dead" \
		errors.deadletterqueue.topic.replication.factor=1 \
		errors.deadletterqueue.context.headers.enable=true
	await_committed 4
	[ "$(xargs <out)" = "1 4" ]
	[ "$(records "$T-dead" -f '%k %s ')" = 'k2 {"a": k3 [] ' ]
	run records "$T-dead" -f '%h\n'
	[[ ${lines[0]//__connect.errors./} == "own=header,topic=$T,partition=0,offset=1,\
connector.name=$T,task.id=0,stage=VALUE_CONVERTER,\
class.name=org.apache.kafka.connect.json.JsonConverter,exception.class.name="* ]]
	out_has "__connect.errors.stage=TRANSFORMATION"
	await_log shared "where consumed record is {topic='$T', partition=0, offset=2,"
}

@test "errors: a source skips the records that Kafka finds invalid, not their batch" {
	kav_b topics --create --topic "$T" --config cleanup.policy=compact
	# A compacted topic refuses a record without a key.
	seq 200 | jq -c '{key: (if . % 50 == 7 then null else . end), value: ., offset: {n: .}}' >in
	worker_start w standalone "kavka.command.lines=cat '$PWD/in'"
	connector_put "$T" connector.class=CommandSource command=lines "topic=$T" errors.tolerance=all
	await_rest "/connectors/$T/offsets" '.offsets[0].offset.n == 200'
	cmp <(records "$T") <(seq 200 | grep -vxE '7|57|107|157')
}

@test "errors: a source does not skip records that fail through no fault of their own" {
	echo line >in
	# Brokers refuse every write to an internal topic.
	file_source errors.tolerance=all topic=__consumer_offsets
	await_state "$T" RUNNING FAILED
	[[ $(trace) == *"Failed to send 1 record(s)"* ]]
	await_position null
}

@test "errors: a converter is retried until its registry responds, also across a restart" {
	local url

	url=$("$support_dir/schema-registry" start "$PWD/registry" "$BROKER" --topic "$T-schemas")
	"$support_dir/schema-registry" stop "$PWD/registry"
	echo line >in
	properties source "name=$T" connector.class=FileStreamSource "file=$PWD/in" "topic=$T" \
		value.converter=io.confluent.connect.avro.AvroConverter \
		"value.converter.schema.registry.url=$url" errors.tolerance=all \
		value.converter.max.retries=0 errors.retry.timeout=-1 errors.retry.delay.max.ms=100
	worker_start w standalone source
	await_log w "is the registry running?); retrying"
	worker_stop w
	worker_restart w
	await_state "$T" RUNNING RUNNING
	REGISTRY_LISTEN=${url#http://} "$support_dir/schema-registry" start "$PWD/registry" "$BROKER" \
		--topic "$T-schemas"
	await_position 5
	[ "$(records "$T" --value-format avro --registry "$url")" = '"line"' ]
}

@test "errors: a sink stays in its group while a converter waits for its registry" {
	local url

	url=$("$support_dir/schema-registry" start "$PWD/registry" "$BROKER" --topic "$T-schemas")
	"$support_dir/schema-registry" stop "$PWD/registry"
	printf '\0\0\0\0\1\2a\n' | kav_b producer --topic "$T" -D '\n'
	file_sink value.converter=AvroConverter "value.converter.schema.registry.url=$url" \
		value.converter.max.retries=2 errors.tolerance=all \
		consumer.override.session.timeout.ms=2000 consumer.override.heartbeat.interval.ms=100
	await_log shared "$url: connection refused"
	REGISTRY_LISTEN=${url#http://} "$support_dir/schema-registry" start "$PWD/registry" "$BROKER" \
		--topic "$T-schemas"
	await_committed 1
}

@test "errors: a sink that loses its partition in a converter sends no dead letters for it" {
	local url

	url=$("$support_dir/schema-registry" start "$PWD/registry" "$BROKER" --topic "$T-schemas")
	printf '\0\0\0\0\1\2%s\n' a b | kav_b producer --topic "$T" -D '\n'
	"$support_dir/schema-registry" stop "$PWD/registry"
	file_sink value.converter=AvroConverter "value.converter.schema.registry.url=$url" \
		value.converter.max.retries=1 errors.tolerance=all \
		"errors.deadletterqueue.topic.name=$T-dlq" errors.deadletterqueue.topic.replication.factor=1 \
		consumer.override.max.poll.interval.ms=500 consumer.override.heartbeat.interval.ms=100
	await_log shared "connect-$T: max.poll.interval.ms exceeded"
	file_sink
	await_committed 2
	[ "$(records "$T-dlq" | wc -l)" -eq 0 ]
}

@test "errors: without tolerance, retries that outlast max.poll.interval.ms still fail a sink" {
	local url

	url=$("$support_dir/schema-registry" start "$PWD/registry" "$BROKER" --topic "$T-schemas")
	"$support_dir/schema-registry" stop "$PWD/registry"
	printf '\0\0\0\0\1\2a\n' | kav_b producer --topic "$T" -D '\n'
	file_sink value.converter=AvroConverter "value.converter.schema.registry.url=$url" \
		value.converter.max.retries=1 consumer.override.max.poll.interval.ms=500
	await_state "$T" RUNNING FAILED
	[[ "$(trace)" == *"is the registry running?"* ]]
}

# The sink may not have found the end of its partition yet, so each call produces a record.
overruns_poll_interval()
{
	printf '\0\0\0\0\1\2a\n' | kav_b producer --topic "$T" -D '\n'
	grep -q "connect-$T: max.poll.interval.ms exceeded" "$(worker_dir "$1")/log"
}

@test "errors: auto.offset.reset=latest does not skip a first batch that was abandoned" {
	local url

	url=$("$support_dir/schema-registry" start "$PWD/registry" "$BROKER" --topic "$T-schemas")
	echo '"old"' | kav_b producer --topic "$T" --value-format avro --value-schema '"string"' --registry "$url"
	"$support_dir/schema-registry" stop "$PWD/registry"
	file_sink value.converter=AvroConverter "value.converter.schema.registry.url=$url" \
		errors.retry.timeout=-1 consumer.override.auto.offset.reset=latest \
		consumer.override.max.poll.interval.ms=500 consumer.override.heartbeat.interval.ms=100
	wait_for "$CONNECT_WAIT_S" overruns_poll_interval shared
	REGISTRY_LISTEN=${url#http://} "$support_dir/schema-registry" start "$PWD/registry" "$BROKER" \
		--topic "$T-schemas"
	await_committed "$(records "$T" | wc -l)"
	[ "$(sort -u out)" = a ]
}

@test "errors: auto.offset.reset=latest does not skip an abandoned batch after a later reset" {
	local url

	url=$("$support_dir/schema-registry" start "$PWD/registry" "$BROKER" --topic "$T-schemas")
	"$support_dir/schema-registry" stop "$PWD/registry"
	echo skipped | kav_b producer --topic "$T"
	kav_b groups --reset-offsets --create --group "connect-$T" --topic "$T" --to-earliest --execute
	worker_start w standalone "offset.flush.interval.ms=$NEVER"
	file_sink value.converter=AvroConverter "value.converter.schema.registry.url=$url" \
		errors.retry.timeout=-1 errors.tolerance=all errors.log.enable=true \
		consumer.override.auto.offset.reset=latest \
		consumer.override.max.poll.interval.ms=500 consumer.override.heartbeat.interval.ms=100
	await_log w "Error encountered"
	rest PUT "/connectors/$T/pause"
	await_state "$T" PAUSED PAUSED
	# A fetch that is in flight may still get the first of these.
	echo skipped | kav_b producer --topic "$T"
	echo skipped | kav_b producer --topic "$T"
	echo "{\"version\":1,\"partitions\":[{\"topic\":\"$T\",\"partition\":0,\"offset\":3}]}" >delete
	kav_b delete-records --offset-json-file delete
	rest PUT "/connectors/$T/resume"
	wait_for "$CONNECT_WAIT_S" overruns_poll_interval w
	rest_holds "/connectors/$T/offsets" '.offsets[0].offset.kafka_offset >= 3'
}

@test "errors: the headers of a record share one limit" {
	local header

	# 490,000 absent fields, which take 19 MiB.
	header=$(jq -cn '{schema: {type: "array", items: {type: "struct",
		fields: [range(700) | {type: "int8", optional: true, field: "f\(.)"}]}},
		payload: [range(700) | {}]}')
	echo one | kav_b producer --topic "$T" -H "a=$header" -H "b=$header"
	echo two | kav_b producer --topic "$T" -H "a=$header" -H "b=$header" -H "c=$header" \
		-H "d=$header"
	echo three | kav_b producer --topic "$T"
	file_sink header.converter=JsonConverter errors.tolerance=all errors.log.enable=true
	await_committed 3
	[ "$(xargs <out)" = "one three" ]
	await_log shared "the decoded headers take more than 64 MiB"
}

@test "errors: a record that the dead letter queue refuses is not skipped" {
	kav_b topics --create --topic "$T-dead" --config max.message.bytes=10
	echo '{' | kav_b producer --topic "$T"
	file_sink value.converter=JsonConverter errors.tolerance=all \
		"errors.deadletterqueue.topic.name=$T-dead"
	await_state "$T" RUNNING FAILED
	[[ $(trace) == *"dead letter queue"* ]]
	await_committed null
}

@test "providers: values reach the task, but neither its config nor its trace" {
	properties secrets "path=$PWD/hunter2/out"
	file_sink "file=\${file:$PWD/secrets:path}"
	await_state "$T" RUNNING FAILED
	[[ $(trace) == *"create file '\${file:$PWD/secrets:path}'"* ]]
	run rest GET "/connectors/$T/tasks"
	[[ $output != *hunter2* ]]
	connector_put "$T-source" connector.class=FileStreamSource "topic=$T" \
		"file=\${file:$PWD/secrets:path}"
	await_log shared "task $T-source-0: Couldn't find file"
	run ! grep hunter2 "$(worker_dir shared)/log"
	mkdir hunter2
	rest POST "/connectors/$T/tasks/0/restart"
	await_state "$T" RUNNING RUNNING
	[ -f hunter2/out ]
}

@test "a connector can name only the OAuth token URLs that the worker allows" {
	local key=sasl.oauthbearer.token.endpoint.url url=file://$PWD/token

	KAFKA_OPTS="-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=$url-a,$url-b" \
		worker_start w standalone "producer.$key=$url-c"
	run ! file_sink "consumer.override.$key=$url"
	out_has "only the worker's file"
	file_sink "consumer.override.$key=$url-b" "admin.override.$key=$url-c"
	run ! connector_put "$T-mirror" connector.class=MirrorSourceConnector topics=none \
		source.cluster.alias=a target.cluster.alias=b "source.cluster.bootstrap.servers=$BROKER" \
		"target.cluster.bootstrap.servers=$BROKER" "source.cluster.$key=$url"
	out_has "only the worker's file"
}

@test "distributed: a connector's own offsets topic takes over from the worker's, and is copied" {
	worker_start w distributed "group.id=$T-group"
	echo one >in
	file_source
	await_position 4
	file_source "offsets.storage.topic=$T-own"
	wait_for "$CONNECT_WAIT_S" kav_b topics --describe --topic "$T-own"
	echo two >>in
	await_records "$T-own" 1
	await_records "$T-group-offsets" 2
	[ "$(records "$T")" = $'one\ntwo' ]
	[ "$(records "$T-own" -f '%k %s\n')" = "[\"$T\",{\"filename\":\"$PWD/in\"}] {\"position\":8}" ]
	stop_connector
	rest_settled DELETE "/connectors/$T/offsets"
	await_position null
}

@test "exactly-once: after kill -9 every line is there once" {
	local round

	worker_start w distributed "group.id=$T-group" exactly.once.source.support=enabled \
		session.timeout.ms=2000
	seq 1000 >in
	file_source exactly.once.support=required transaction.boundary=interval \
		"transaction.boundary.interval.ms=$NEVER" producer.override.transaction.timeout.ms=600000
	isolation=read_uncommitted await_records "$T" 1000
	[ -z "$(records "$T")" ]
	kav_b transactions list | grep -q "^$T-group-$T-0\\s"
	worker_kill w
	worker_restart w
	file_source exactly.once.support=required batch.size=50
	for round in 1 2; do
		seq $((round * 20000 - 18999)) $((round * 20000 + 1000)) >>in
		await_records "$T" $((round * 20000 - 18000))
		worker_kill w
		worker_restart w
	done
	await_position "$(wc -c <in)"
	await_records "$T" 41000
	cmp in <(records "$T")

	stop_connector
	rest_settled PATCH "/connectors/$T/offsets" \
		"{\"offsets\":[{\"partition\":{\"filename\":\"$PWD/in\"},\"offset\":{\"position\":2}}]}"
	await_position 2
}

@test "exactly-once: the connector's partitioner does not scatter its offsets" {
	local n

	worker_start w distributed "group.id=$T-group" exactly.once.source.support=enabled \
		offset.storage.partitions=5
	file_source \
		producer.override.partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner
	for n in 1 2 3; do
		echo "$n" >>in
		await_records "$T" "$n"
	done
	await_records "$T-group-offsets" 3
	[ "$(records "$T-group-offsets" -f '%p\n' | sort -u | wc -l)" = 1 ]
	await_position 6
}

@test "exactly-once: offsets are not copied to their own topic under another address" {
	local servers count=0

	worker_start w distributed "group.id=$T-group" exactly.once.source.support=enabled \
		"bootstrap.servers=127.0.0.1:${BROKER##*:}"
	echo one >in
	for servers in "localhost:${BROKER##*:}"{,", 127.0.0.1:${BROKER##*:}"}; do
		count=$((count + 1))
		connector_put "source-$count" connector.class=FileStreamSource "file=$PWD/in" \
			"topic=$T" "producer.override.bootstrap.servers=$servers"
	done
	await_records "$T" 2
	worker_stop w
	[ "$(isolation=read_uncommitted records "$T-group-offsets" | wc -l)" = 2 ]
}

@test "distributed: offsets of a task that stops during an outage are stored after it" {
	BROKER=$("$support_dir/broker" start "$PWD/broker" group.min.session.timeout.ms=1000)
	worker_start w1 distributed "offset.flush.interval.ms=$NEVER" offset.flush.timeout.ms=100 \
		session.timeout.ms=3000 heartbeat.interval.ms=300 scheduled.rebalance.max.delay.ms=0
	seq 3 >in
	file_source
	await_records "$T" 3
	"$support_dir/broker" stop "$PWD/broker"
	await_log w1 'offsets are not stored yet'
	"$support_dir/broker" restart "$PWD/broker"
	echo 4 >>in
	await_records "$T" 4
	cmp in <(records "$T")
}

@test "distributed: offsets that an outage has delayed do not replace newer ones" {
	local key

	BROKER=$("$support_dir/broker" start "$PWD/broker" group.min.session.timeout.ms=1000)
	worker_start w1 distributed "offset.flush.interval.ms=$NEVER" offset.flush.timeout.ms=100 \
		session.timeout.ms=3000 heartbeat.interval.ms=300 scheduled.rebalance.max.delay.ms=0
	seq 3 >in
	file_source
	await_records "$T" 3
	"$support_dir/broker" stop "$PWD/broker"
	await_log w1 'offsets are not stored yet'
	kill -STOP "$(cat "$(worker_dir w1)/pid")"
	"$support_dir/broker" restart "$PWD/broker"
	# Another worker has taken over, and has sent the fourth line.
	seq 4 5 >>in
	key="[\"$T\",{\"filename\":\"$PWD/in\"}]"
	echo "$key|"'{"position":8}' | kav_b producer --topic connect-offsets \
		--reader-property parse.key=true --reader-property 'key.separator=|'
	kill -CONT "$(cat "$(worker_dir w1)/pid")"
	await_records "$T" 4
	[ "$(records "$T")" = $'1\n2\n3\n5' ]
}

is_listed() { kav_b topics --list | grep -xF "$1"; }

@test "distributed: a restarted task stores offsets as soon as the worker is authorized again" {
	local deny=(--deny-principal User:ANONYMOUS --operation All --topic "$T-group-offsets")

	BROKER=$("$support_dir/broker" start "$PWD/broker" allow.everyone.if.no.acl.found=true \
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
	worker_start w1 distributed "group.id=$T-group" offset.flush.interval.ms=100
	echo one >in
	file_source
	await_position 4
	worker_stop w1
	worker_restart w1
	await_state "$T" RUNNING RUNNING
	rest GET "/connectors/$T/offsets"
	kav_b acls --add "${deny[@]}"
	wait_for "$CONNECT_WAIT_S" eval "! is_listed $T-group-offsets"
	echo two >>in
	await_state "$T" RUNNING FAILED
	kav_b acls --remove --force "${deny[@]}"
	wait_for "$CONNECT_WAIT_S" is_listed "$T-group-offsets"
	rest_settled POST "/connectors/$T/tasks/0/restart"
	await_position 8
}

@test "distributed: an offsets topic that is created again, with fewer partitions, starts empty" {
	local offsets=$T-group-offsets

	worker_start w1 distributed "group.id=$T-group" offset.flush.interval.ms=100 \
		offset.storage.partitions=25
	echo one >in
	file_source
	await_position 4
	stop_connector
	kav_b topics --delete --topic "$offsets"
	rest_settled PUT "/connectors/$T/resume"
	await_log w1 "topic $offsets: "
	kav_b topics --create --topic "$offsets" --partitions 1 --config cleanup.policy=compact
	await_records "$T" 2
	await_position 4
}

@test "a sink whose consumer reaches no broker logs the address" {
	worker_start w1 standalone consumer.bootstrap.servers=127.0.0.1:1
	connector_put "$T" connector.class=FileStreamSink "topics=$T" file=out
	await_log w1 "cannot consume: 127.0.0.1:1"
}

@test "an outage of the broker delays tasks, but neither fails them nor loses a line" {
	local mode modes=(disabled enabled)

	# Apache's broker, killed between PrepareCommit and the markers, takes the partitions for
	# deleted when its old registration is fenced. It skips their markers, so the transaction
	# hangs and blocks every read_committed consumer.
	[ "$KAVKA_BROKER" = kavka ] || modes=(disabled)
	BROKER=$("$support_dir/broker" start "$PWD/broker")
	for mode in "${modes[@]}"; do
		worker_start "$mode" distributed "group.id=$mode" "exactly.once.source.support=$mode"
		connector_put "source-$mode" connector.class=FileStreamSource "file=$PWD/in" \
			"topic=$mode" batch.size=50
		connector_put "sink-$mode" connector.class=FileStreamSink "file=$PWD/$mode" \
			"topics=$mode" consumer.override.isolation.level=read_committed
	done
	seq 10000 >in
	await_lines "${modes[-1]}" 1
	"$support_dir/broker" kill "$PWD/broker"
	seq 10001 20000 >>in
	"$support_dir/broker" restart "$PWD/broker"
	for mode in "${modes[@]}"; do
		wait_for "$CONNECT_WAIT_S" grep -qx 20000 "$mode"
		cmp in <(sort -nu "$mode")
		[ "$mode" = disabled ] || cmp in <(records "$mode")
	done
}

# sinks_records WORKER-SETTING...: prints what a new worker's sink writes, up to "committed".
sinks_records()
{
	rm -f out
	worker_start w standalone "$@"
	file_sink "consumer.override.group.id=$T-$BASHPID" >/dev/null
	wait_for "$CONNECT_WAIT_S" grep -qsx committed out
	worker_stop w
	cat out
}

@test "sink: gets aborted records only under Apache's name, or on request" {
	mkfifo input
	exec 4<>input
	kav_b topics create "$T" --wait
	"$KAVKA_BIN" producer -b "$BROKER" "$T" --transactional-id "$T" <input 3>&- 4>&- &
	echo aborted >&4
	isolation=read_uncommitted await_records "$T" 1
	kill -KILL $!
	echo committed | kav_b producer "$T" --transactional-id "$T"
	[ "$(CONNECT_OWN_NAME=1 sinks_records)" = committed ]
	[ "$(CONNECT_OWN_NAME=1 sinks_records consumer.isolation.level=read_uncommitted)" = \
		$'aborted\ncommitted' ]
	[ "$(sinks_records)" = $'aborted\ncommitted' ]
}
