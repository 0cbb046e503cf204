#!/usr/bin/env bats
# Distributed Connect workers: sharing tasks, failing over, and their internal topics.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031  # connect.bash sets $code; jq filters have variables
# bats file_tags=slow

load common
load connect

setup_file()
{
	suite_start group.min.session.timeout.ms=1000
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

teardown()
{
	[ -z "${frozen:-}" ] || kill -CONT "$frozen"
	[ -z "${makers:-}" ] || kill -KILL "${makers[@]}"
	workers_stop
	[ ! -d broker ] || "$support_dir/broker" stop broker
}

# worker NAME [key=value]...: the first one of a test becomes the leader.
worker()
{
	worker_start "$1" distributed "group.id=$T" "${@:2}"
}

# A worker whose death the group notices soon.
mortal_worker()
{
	worker "$@" session.timeout.ms=3000
}

via()
{
	CONNECT=$(worker_url "$1")
	export CONNECT
}

freeze()
{
	frozen=$(cat "$1")
	kill -STOP "$frozen"
}

thaw()
{
	kill -CONT "$frozen"
	frozen=
}

add_source()
{
	connector_put "$1" connector.class=FileStreamSource "file=$PWD/$1.txt" "topic=$T-$1" "${@:2}"
}

add_sink()
{
	topics --create --if-not-exists --topic "$T-lines" --partitions 4
	connector_put sink connector.class=FileStreamSink "file=$PWD/out.txt" "topics=$T-lines" \
		"consumer.override.group.id=$T-sink" consumer.override.heartbeat.interval.ms=300 "$@"
}

# await_tasks CONNECTOR WORKER...: it has one running task for each mention of a worker.
await_tasks()
{
	local name ids=()

	for name in "${@:2}"; do
		ids+=("\"RUNNING $(worker_url "$name" | sed 's|.*//||')\"")
	done
	await_rest "/connectors/$1/status" \
		"[.tasks[] | .state + \" \" + .worker_id] | sort == ([$(IFS=,; echo "${ids[*]}")] | sort)"
}

logged()
{
	grep -q -- "$2" "$(worker_dir "$1")/log"
}

await_log()
{
	wait_for "$CONNECT_WAIT_S" logged "$@"
}

# records TOPIC [options]: the committed ones.
records()
{
	timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" "$1" --from-beginning --exit \
		--isolation-level read_committed "${@:2}" 2>/dev/null
}

has_record()
{
	records "$1" --property print.key=true | grep -q -- "$2"
}

await_record()
{
	wait_for "$CONNECT_WAIT_S" has_record "$@"
}

# Lines of KEY|VALUE on standard input become the config topic.
seed_configs()
{
	topics --create --topic "$T-configs" --partitions 1 --config cleanup.policy=compact
	producer --topic "$T-configs" --reader-property parse.key=true \
		--reader-property 'key.separator=|'
}

# start_fails TEXT [key=value]...
start_fails()
{
	run "$support_dir/connect-worker" start "$(worker_dir one)" distributed "$BROKER" "${@:2}"
	[ "$status" -ne 0 ]
	logged one "$1" || { show; false; }
}

@test "a new worker takes its share of the tasks, and gives it back when it stops" {
	worker one
	add_sink tasks.max=4
	await_tasks sink one one one one
	worker two
	await_tasks sink one one two two
	[ "$(grep -c 'Stopping task' "$(worker_dir one)/log")" -eq 2 ]

	# A follower forwards changes to the leader, and sends it the plans of its own connectors.
	echo a >first.txt
	echo b >second.txt
	add_source first
	add_source second
	await_record "$T-first" a
	await_record "$T-second" b
	await_log two 'Starting connector'

	worker_stop two
	via one
	await_tasks sink one one one one
}

@test "pause, restart, stop and delete reach the tasks on every worker" {
	worker one
	worker two
	add_sink tasks.max=2
	await_tasks sink one two

	rest PUT /connectors/sink/pause
	await_state sink PAUSED PAUSED PAUSED
	rest PUT /connectors/sink/resume
	await_state sink RUNNING RUNNING RUNNING

	for task in 0 1; do
		rest_settled POST "/connectors/sink/tasks/$task/restart"
	done
	via one
	rest_settled POST /connectors/sink/restart?includeTasks=true
	for name in one two; do
		wait_for "$CONNECT_WAIT_S" sh -c '[ "$(grep -c "Starting task" "$1/log")" -eq 3 ]' - \
			"$(worker_dir "$name")"
	done

	rest_settled PUT /connectors/sink/stop
	await_state sink STOPPED
	rest PUT /connectors/sink/resume
	await_tasks sink one two
	rest_settled DELETE /connectors/sink
	await_record "$T-status" 'status-task-sink-1.null'
	await_log two 'revoked'
	via two
	await_rest /connectors '. == []'
}

@test "after the leader is killed, a follower leads and continues its source" {
	mortal_worker one
	seq 1 3 >lines.txt
	add_source lines
	await_rest /connectors/lines/offsets '.offsets[0].offset.position == 6'
	worker two
	worker_kill one
	seq 4 6 >>lines.txt

	await_tasks lines two
	await_record "$T-lines" 6
	[ "$(records "$T-lines")" = "$(seq 1 6)" ]
	add_sink
	await_lines out.txt 6
}

@test "the tasks of a stopped worker wait for it, and return with it" {
	worker one scheduled.rebalance.max.delay.ms=3600000
	worker two
	add_sink tasks.max=2
	await_tasks sink one two
	worker_stop two
	via one
	await_log one 'rebalance delay 3600000 ms'
	await_rest /connectors/sink/status '[.tasks[].state] | sort == ["RUNNING", "UNASSIGNED"]'

	worker_restart two
	await_tasks sink one two
	[ "$(grep -c 'Starting task' "$(worker_dir one)/log")" -eq 1 ]
}

@test "the tasks of a stopped worker move when the delay is over" {
	worker one scheduled.rebalance.max.delay.ms=700
	worker two
	add_sink tasks.max=2
	await_tasks sink one two
	worker_stop two
	via one
	await_tasks sink one one
	logged one 'rebalance delay 700 ms'
}

@test "one worker with connect.protocol=eager makes the group use that protocol" {
	worker one
	add_sink tasks.max=2
	await_tasks sink one one
	worker two connect.protocol=eager
	await_tasks sink one two
	logged one 'protocol version 0'
	worker_stop two
	via one
	await_tasks sink one one
}

@test "a worker stops its tasks while the coordinator does not respond" {
	[ "$KAVKA_BROKER" = kavka ] || skip "needs a broker of its own"
	BROKER=$("$support_dir/broker" start broker group.min.session.timeout.ms=1000)
	mortal_worker one
	echo 1 >lines.txt
	add_source lines
	await_record "$T-lines" 1

	freeze broker/pid
	await_log one 'has not responded within session.timeout.ms'
	await_log one 'Stopping task'
	rest_holds /connectors '. == ["lines"]'
	thaw
	echo 2 >>lines.txt
	await_record "$T-lines" 2
}

@test "exactly-once: a frozen leader that wakes up adds no duplicates" {
	settings=(exactly.once.source.support=enabled offset.flush.interval.ms=100)
	mortal_worker one "${settings[@]}"
	seq 1 100 >lines.txt
	add_source lines
	await_record "$T-lines" 100
	worker two "${settings[@]}"

	freeze "$(worker_dir one)/pid"
	seq 101 200 >>lines.txt
	await_tasks lines two
	await_record "$T-lines" 200
	thaw
	await_log one 'Stopping all connectors and tasks'
	seq 201 300 >>lines.txt
	await_record "$T-lines" 300
	[ "$(records "$T-lines")" = "$(seq 1 300)" ]

	# The former leader's requests go to the new one, which fences the task before the reset.
	via one
	rest_settled PUT /connectors/lines/stop
	rest_settled DELETE /connectors/lines/offsets
	has_record "$T-configs" 'tasks-fencing-lines.{"task-count":0}'
}

@test "exactly-once: all tasks of the last generation are fenced before a follower starts one" {
	echo 'tasks-fencing-second|{"task-count":3}' | seed_configs
	worker one exactly.once.source.support=enabled
	worker two exactly.once.source.support=enabled
	echo a | tee first.txt >second.txt
	add_source first
	await_state first RUNNING RUNNING
	owner=$(rest GET /connectors/first/tasks/0/status | jq -r .worker_id)
	add_source second
	await_record "$T-second" a
	rest_holds /connectors/second/tasks/0/status ".worker_id != \"$owner\""

	run "$KAVKA_BIN" transactions list -b "$BROKER"
	for id in "connect-cluster-$T" "$T-second-1" "$T-second-2"; do
		[[ $output == *"$id"* ]]
	done
	[[ $output != *"$T-first-1"* ]]
}

@test "exactly-once: a leader that is still preparing fences for its followers" {
	echo 'tasks-fencing-second|{"task-count":2}' | seed_configs
	worker one exactly.once.source.support=preparing
	add_source first
	await_tasks first one
	worker two exactly.once.source.support=enabled
	add_source second
	await_tasks second two
}

@test "exactly-once: a failed write leaves no open transaction in the config topic" {
	worker one exactly.once.source.support=enabled
	add_source lines
	await_state lines RUNNING RUNNING
	printf %01100000d 0 >padding
	config_json connector.class=FileStreamSource "topic=$T-large" |
		jq --rawfile padding padding \
			'{name: "large", initial_state: "PAUSED", config: (.padding = $padding)}' >large.json
	request POST /connectors @large.json
	[[ $output == *max.request.size* ]]
	await_rest /health '.status == "healthy"'
	rest PUT /connectors/lines/pause
}

@test "exactly-once: a task reports a failed fencing, and does not start" {
	echo 'tasks-fencing-lines|{"task-count":2}' | seed_configs
	worker one exactly.once.source.support=enabled
	add_source lines producer.override.transaction.timeout.ms=2000000000 # above the broker's limit
	await_rest /connectors/lines/tasks/0/status '.trace | contains("zombie fencing")'
	run ! logged one 'Starting task'

	add_source lines
	await_state lines RUNNING RUNNING
}

@test "a failed connector fails its restart, can be stopped, and starts when it is resumed" {
	config=$(config_json name=lines connector.class=FileStreamSource "file=$PWD/lines.txt" \
		"topic=\${file:$PWD/secrets:topic}")
	echo "connector-lines|{\"properties\":$config}" | seed_configs
	worker one config.providers=file \
		config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
	await_state lines FAILED
	rest PUT /connectors/lines/stop
	await_state lines STOPPED
	rest PUT /connectors/lines/resume
	await_state lines FAILED
	request POST /connectors/lines/restart
	[[ $code == 500 && $output == *secrets* ]]

	rest PUT /connectors/lines/stop
	await_state lines STOPPED
	echo "topic=$T-lines" >secrets
	rest PUT /connectors/lines/resume
	await_state lines RUNNING RUNNING
}

@test "a stored config with U+0000 fails its connector, and does not yield to an older one" {
	config=$(config_json name=lines connector.class=FileStreamSource "file=$PWD/lines.txt" \
		"topic=$T-lines")
	seed_configs <<-END
		connector-lines|{"properties":$config}
		connector-lines|{"properties":$(jq -c '.separator = "a\u0000"' <<<"$config")}
	END
	worker one
	await_state lines FAILED
	rest_holds /connectors/lines/status '.connector.trace | contains("separator")'
	"$KAVKA_BIN" connectors list --connect "$CONNECT" | grep lines
	request PATCH /connectors/lines/config '{"tasks.max": "2"}'
	[[ $code == 400 && $output == *separator* ]]
	rest PATCH /connectors/lines/config '{"separator": null}'
	await_state lines RUNNING RUNNING
}

@test "statuses that the status topic has refused are written again" {
	topics --create --topic "$T-status" --config cleanup.policy=compact \
		--config max.message.bytes=100
	worker one
	add_source lines
	await_log one 'Starting task'
	await_log one "Failed to write to topic '$T-status'"
	"$KAVKA_BIN" configs -b "$BROKER" --alter --topic "$T-status" \
		--delete-config max.message.bytes
	await_state lines RUNNING RUNNING
}

@test "a compacted config topic with half-written and damaged records loads" {
	echo a >lines.txt
	config=$(config_json name=lines connector.class=FileStreamSource "file=$PWD/lines.txt" \
		"topic=$T-lines")
	seed_configs <<-END
		task-gone-0|{"properties":{}}
		commit-gone|{"tasks":1}
		connector-lines|{"properties":$config}
		task-lines-1|{"properties":{}}
		commit-lines|{"tasks":2}
		task-lines-0|{"properties":{}}
		connector-damaged|{"prop
		connector-$(printf %040000d 0)|{"properties":{}}
		connector-foreign|{"properties":{"name":"foreign","connector.class":"com.example.Source"}}
	END
	worker one
	await_state lines RUNNING RUNNING
	await_record "$T-lines" a
	await_rest /connectors/foreign/status '.connector.trace | contains("com.example.Source")'
	rest_holds /connectors '. == ["foreign", "lines"]'
	logged one "Ignoring the config record 'connector-damaged'"
}

# Stores the sink's config again, and removes the earlier one as compaction would: the commit of the
# tasks then precedes their connector. Without session keys, that config is the first record.
compact_away_config()
{
	add_sink tasks.max=2
	"$KAVKA_BIN" configs -b "$BROKER" --alter --topic "$T-configs" \
		--add-config cleanup.policy=delete
	echo "{\"version\":1,\"partitions\":[{\"topic\":\"$T-configs\",\"partition\":0,\"offset\":1}]}" \
		>offsets.json
	kafka-delete-records --bootstrap-server "$BROKER" --offset-json-file offsets.json
	"$KAVKA_BIN" configs -b "$BROKER" --alter --topic "$T-configs" \
		--add-config cleanup.policy=compact
}

@test "a worker that lacks a task's config after compaction has it planned again" {
	worker one connect.protocol=compatible
	add_sink tasks.max=2
	await_tasks sink one one
	compact_away_config
	worker two
	await_tasks sink one two
	await_record "$T-configs" restart-connector-sink # for an owner that is Apache's
}

@test "a leader that lacks a task's config after compaction has it planned again" {
	worker one connect.protocol=compatible
	add_sink tasks.max=2
	await_tasks sink one one
	compact_away_config
	worker_stop one
	worker two
	await_tasks sink two two
	has_record "$T-configs" 'commit-sink.{"tasks":0}'
	has_record "$T-configs" restart-connector-sink
}

@test "a follower stores task configs that exceed the limit of other requests" {
	worker one
	add_source first
	await_state first RUNNING RUNNING
	worker two
	topics --create --topic "$T-lines"
	printf %0900000d 0 >padding
	config_json connector.class=FileStreamSink "file=$PWD/out.txt" "topics=$T-lines" tasks.max=5 |
		jq --rawfile padding padding '.padding = $padding' >sink.json
	rest_settled PUT /connectors/sink/config @sink.json >/dev/null
	await_log two 'Starting connector sink'
	await_rest /connectors/sink '.tasks | length == 5' >/dev/null
}

@test "a follower without a REST server stores the task configs of its connector itself" {
	{
		printf '%s\n' 'clusters=a,b' {a,b}".bootstrap.servers=$BROKER" 'a->b.enabled=true' \
			"topics=$T-.*" refresh.topics.interval.seconds=1 emit.heartbeats.enabled=false \
			b.heartbeat.interval.ms=500 {offset,status}.storage.partitions=1
		printf '%sreplication.factor=1\n' '' {checkpoints,offset-syncs}.topic. \
			{offset,status,config}.storage.
	} >mm2.properties
	for name in one two; do
		connect-mirror-maker mm2.properties --clusters b >"$name.log" 2>&1 3>&- &
		makers+=($!)
		wait_for "$CONNECT_WAIT_S" grep -q 'Starting connector MirrorSource' "$name.log"
	done
	echo a | producer --topic "$T-new"
	await_record "a.$T-new" a
}

@test "internal requests need the signature of the current session key" {
	worker one inter.worker.key.ttl.ms=1
	add_sink
	request POST /connectors/sink/tasks '[]'
	[ "$code" = 400 ]
	request POST /connectors/sink/tasks '[]' -H "X-Connect-Authorization: $(printf %043d= 0)" \
		-H 'X-Connect-Request-Signature-Algorithm: HmacSHA256'
	[ "$code" = 403 ]
	[ "$(records "$T-configs" | grep creation-timestamp | sort -u | wc -l)" -ge 2 ]
}

@test "a worker refuses a config topic that could lose or reorder records" {
	topics --create --topic "$T-two" --partitions 2 --config cleanup.policy=compact
	start_fails 'single partition' "config.storage.topic=$T-two"
	topics --create --topic "$T-deleting"
	start_fails 'cleanup.policy' "config.storage.topic=$T-deleting"
}
