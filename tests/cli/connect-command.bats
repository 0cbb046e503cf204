#!/usr/bin/env bats
# The command source and sink of Kafka Connect. The worker defines one command, which runs the
# script that each test writes.
# shellcheck disable=SC2016,SC2154  # scripts have their own shell; `request` sets $code
# bats file_tags=slow

load common
load connect

setup_file()
{
	suite_start group.min.session.timeout.ms=1000 group.initial.rebalance.delay.ms=0
	export SCRIPTS=$BATS_FILE_TMPDIR/scripts
	export OUTPUT=$BATS_FILE_TMPDIR/output
	mkdir "$SCRIPTS" "$OUTPUT" "$OUTPUT-other"
	worker_start shared standalone "kavka.command.script=cd $SCRIPTS/current && exec sh script" \
		"kavka.file.sink.directories=$OUTPUT-missing, $OUTPUT" offset.flush.interval.ms=100 9</dev/null
}

teardown_file()
{
	workers_stop
	suite_stop
}

setup()
{
	fresh_name
	ln -sfn "$BATS_TEST_TMPDIR" "$SCRIPTS/current"
	LOG=$(worker_dir shared)/log
}

teardown()
{
	request DELETE "/connectors/$T"
	workers_stop
	tail -n 20 "$LOG"
}

# documented NAME: the script of the manual whose first line is "# NAME: ...".
documented()
{
	sed -n "/^# $1: /,/^\`\`\`/p" "$BATS_TEST_DIRNAME/../../docs/connect/command.md" | sed '$d'
}

source_put()
{
	connector_put "$T" connector.class=CommandSource command=script "topic=$T" "$@"
}

sink_put()
{
	connector_put "$T" connector.class=CommandSink command=script "topics=$T" "$@"
}

produce()
{
	timeout 60 "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" "$@"
}

# records TOPIC [OPTION...]: the committed records that it has now.
records()
{
	timeout 60 "$KAVKA_BIN" consumer -b "$BROKER" --topic "$1" --from-beginning --exit \
		--isolation-level read_committed "${@:2}"
}

await_offset()
{
	await_rest "/connectors/$T/offsets" ".offsets[0].offset == $1"
}

# await_failure TEXT: the task fails with that in its trace.
await_failure()
{
	await_rest "/connectors/$T/status" \
		".tasks[0] | .state == \"FAILED\" and (.trace | contains($(jq -n --arg t "$1" '$t')))"
}

task_restart()
{
	rest_settled POST "/connectors/$T/tasks/0/restart"
}

is_gone()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

@test "command source: the manual's script resumes from its offset" {
	documented count.sh >script
	source_put settings.last=3
	await_offset '{"n":3}'
	source_put settings.last=5
	await_offset '{"n":5}'
	await_state "$T" RUNNING RUNNING
	[ "$(records "$T")" = "$(seq 5)" ]
}

@test "command source: every member of a line reaches the record" {
	cat >lines <<-EOF
		{"key":"k","value":{"a":[1,null]},"timestamp":1787500000000,"partition":0,"headers":[{"key":"h","value":"v"}]}

		{ "value" : "elsewhere", "topic" : "$T-other" }
		{"key":"k","value":null}
		{"offset":{"at":"end"}}
	EOF
	sed -i 's/$/\r/' lines
	echo 'cat lines' >script
	source_put value.converter=JsonConverter value.converter.schemas.enable=false
	await_offset '{"at":"end"}'
	records "$T" --json | jq -se '
		(.[0] | .key == "k" and .value == "{\"a\":[1,null]}" and .timestamp == 1787500000000
			and .headers == [{"key":"h","value":"v"}]) and .[1].value == null and length == 2'
	[ "$(records "$T-other")" = '"elsewhere"' ]
}

@test "command source: schemas.enable gives values a schema" {
	echo '{"value":{"schema":{"type":"bytes"},"payload":"aGk="},"offset":{"n":1}}' >lines
	echo 'cat lines' >script
	source_put schemas.enable=true value.converter=ByteArrayConverter
	await_offset '{"n":1}'
	[ "$(records "$T")" = hi ]
}

@test "command source: the command learns of an offset once it is stored" {
	cat >script <<-'EOF'
		read -r start
		echo '{"value":"a","offset":{"n":1}}'
		cat >acknowledged
	EOF
	source_put
	await_lines acknowledged 1
	[ "$(head -n 1 acknowledged)" = '{"committed":{"n":1}}' ]
	rest_holds "/connectors/$T/offsets" '.offsets[0].offset.n == 1'
	[ "$(records "$T")" = a ]
}

@test "command source: a bad line or an exit status fails the task and names the cause" {
	local line text

	echo 'cat line; exec sleep 600' >script
	echo hello >line
	source_put
	await_failure 'command script: line 1 of its output: expected a JSON object'
	echo 'cat line' >script
	while IFS='|' read -r line text; do
		echo "$line" >line
		task_restart
		await_failure "$text"
	done <<-'EOF'
		{"valeu":1}|unknown member "valeu"
		{"key":1}|a record needs a "value"
		{"value":1,"offset":7}|an offset is an object
		{"value":1,"partition":-1}|"partition" must be an integer
		{"value":1,"headers":[null]}|"headers", a list of
	EOF
	echo 'echo "no such mailbox" >&2; exit 3' >script
	task_restart
	await_failure 'exited with status 3: no such mailbox'
	echo 'exec cat /dev/zero' >script
	task_restart
	await_failure 'line 1 is longer than 16777216 bytes'
}

@test "command: a connector can only name a command, and its settings are only data" {
	request PUT "/connectors/$T/config" "$(config_json connector.class=CommandSource \
		"command=touch $PWD/ran" "kavka.command.touch $PWD/ran=touch $PWD/ran" "topic=$T")"
	[ "$code" = 400 ]
	[[ $output == *"the worker defines no command 'touch "* ]]

	cat >script <<-'EOF'
		head -n 1 >start
		{ echo "$# arguments"; env; } >process
		echo '{"offset":{"n":1}}'
	EOF
	source_put 'settings.MARK=$(touch ran) "x"' "kavka.command.script=touch $PWD/ran"
	await_offset '{"n":1}'
	jq -e --arg name "$T" '. == {connector: $name, task: 0, offset: null,
		settings: {MARK: "$(touch ran) \"x\""}}' start
	grep -x '0 arguments' process
	run ! grep MARK process
	[ ! -e ran ]
}

@test "command: FileStreamSink writes only below the worker's directories" {
	local file

	echo line | produce
	touch script
	mkdir "$OUTPUT/below"
	ln -s "$PWD" "$OUTPUT/directory-link"
	ln -s "$PWD/script" "$OUTPUT/link"
	ln -s "$PWD/new" "$OUTPUT/dangling-link"
	for file in "$PWD/script" worker.properties "$OUTPUT-other/new" \
		"$OUTPUT"/{../scripts/new,directory-link/script,link,dangling-link}; do
		connector_put "$T" connector.class=FileStreamSink "topics=$T" "file=$file" \
			kavka.file.sink.directories=/
		await_failure "'$file'"
	done
	[ ! -s script ]
	[ ! -e new ]
	connector_put "$T" connector.class=FileStreamSink "topics=$T" "file=$OUTPUT/below/new"
	await_lines "$OUTPUT/below/new" 1

	worker_start own standalone kavka.command.nothing=true
	connector_put "$T" connector.class=FileStreamSink "topics=$T" file=out
	await_failure "'out' is not in a directory of kavka.file.sink.directories"
}

@test "command: the process inherits no descriptor and no signal state" {
	echo 'echo $$ >pid; exec sleep 600' >script
	source_put
	await_lines pid 1
	wait_for 60 grep -x sleep "/proc/$(cat pid)/comm"
	wait_for 60 sh -c "[ \"\$(echo \$(ls /proc/$(cat pid)/fd))\" = '0 1 2' ]"
	[ "$(grep -cE '^Sig(Blk|Ign):.0+$' "/proc/$(cat pid)/status")" = 2 ]
}

@test "command: a process that ignores SIGTERM ends with its task, and so do its children" {
	cat >script <<-'EOF'
		trap '' TERM
		sleep 600 &
		printf '%s\n' $$ $! >pids
		wait
	EOF
	source_put
	await_lines pids 2
	rest_settled DELETE "/connectors/$T"
	wait_for 60 test ! -e "/proc/$(head -n 1 pids)"
	wait_for 60 is_gone "$(tail -n 1 pids)"
}

@test "command sink: the manual's script gets each record once in a clean run" {
	command -v python3 || skip "needs Python"
	documented append.py >sink.py
	echo 'exec python3 sink.py' >script
	seq 3000 | produce
	sink_put
	await_offset '{"kafka_offset":3000}'
	[ "$(cat values.txt)" = "$(seq 3000)" ]
}

# A jq function: an envelope whose schema takes 34 MB, for the million nulls in its default.
LARGE_SCHEMA='def large: {payload: [], schema: {type: "array", default: [range(1020) | {}], items: {
	type: "struct", name: "s\(.)",
	fields: [range(1020) | {type: "int8", optional: true, field: "f\(.)"}]}}};'

@test "command source: a task outlives 300 MB of schemas" {
	jq -cn "$LARGE_SCHEMA"'range(9) | {key: large, offset: {n: .},
		value: {schema: {type: "int8", name: "n\(. % 2)"}, payload: .}}' >lines
	# Waiting for each commit gives every line a poll of its own.
	echo 'read -r start; for n in $(seq 9); do sed -n ${n}p lines; read -r commit; done' >script
	source_put schemas.enable=true value.converter=JsonConverter
	await_offset '{"n":8}'
	[ "$(records "$T" | jq -r .schema.name | xargs)" = "n0 n1 n0 n1 n0 n1 n0 n1 n0" ]
}

@test "command sink: records keep their own schemas when the schema cache is cleared" {
	jq -cn "$LARGE_SCHEMA"'range(3) | {headers: {h: (large | tojson)},
		value: ({schema: {type: "int8", name: "n\(.)"}, payload: .} | tojson)}' |
		produce --input json
	echo 'tee received | grep --line-buffered "^{.flush"' >script
	sink_put schemas.enable=true value.converter=JsonConverter header.converter=JsonConverter
	await_offset '{"kafka_offset":3}'
	[ "$(jq -r '.value.schema.name // empty' received | xargs)" = "n0 n1 n2" ]
}

@test "command sink: records that were not acknowledged come again" {
	kav_b topics create "$T" -p 1 --config retention.ms=-1 --wait
	produce --input json <<-'EOF'
		{"key":"k","value":"a \"b\"\n","timestamp":1787500000000,"headers":{"h":"v"}}
	EOF
	echo 'read -r start; read -r record; read -r flush' >script
	sink_put
	await_failure 'exited before acknowledging its records'
	rest_holds "/connectors/$T/offsets" '.offsets == []'

	cat >script <<-'EOF'
		read -r start
		while read -r line; do
			case $line in
			'{"flush":'*) echo "$line" ;;
			*) printf '%s\n' "$line" >>received ;;
			esac
		done
	EOF
	task_restart
	await_offset '{"kafka_offset":1}'
	jq -se --arg topic "$T" '. == [{topic: $topic, partition: 0, offset: 0, key: "k",
		timestamp: 1787500000000, value: "a \"b\"\n", headers: [{key: "h", value: "v"}]}]' received
}

@test "command sink: a rejected record obeys errors.tolerance" {
	cat >script <<-'EOF'
		exec jq -c --unbuffered \
			'if .value == "bad" then {reject: .offset, reason: "too bad"} else select(.flush) end'
	EOF
	printf '%s\n' good bad good | produce
	sink_put
	await_failure "record $T-0@1 is rejected: too bad"
	sink_put errors.tolerance=all "errors.deadletterqueue.topic.name=$T-dead" \
		errors.deadletterqueue.topic.replication.factor=1
	await_offset '{"kafka_offset":3}'
	[ "$(records "$T-dead")" = bad ]
}

@test "command sink: a command that hangs, floods or talks on stdout fails its task" {
	head -c 200000 /dev/zero | tr '\0' x | produce
	echo 'exec sleep 600' >script
	sink_put flush.timeout.ms=200
	await_failure 'within 200 ms (flush.timeout.ms)'
	echo 'exec yes ""' >script
	sink_put flush.timeout.ms=201
	await_failure 'within 201 ms (flush.timeout.ms)'
	echo 'echo hello; exec cat >/dev/null' >script
	sink_put
	await_failure 'stdout is only for acknowledgements'
	echo "echo '{\"flush\":1}'; exec sleep 600" >script
	task_restart
	await_failure 'acknowledged a batch before reading it'
	rest_holds "/connectors/$T/offsets" '.offsets == []'
}

@test "command source: exactly once across kills of the worker, which end the command" {
	cat >script <<-'EOF'
		echo $$ >>pids
		read -r start
		n=$(printf '%s' "$start" | jq '.offset.n // 0')
		last=$(cat last)
		while [ "$n" -lt "$last" ]; do
			n=$((n + 2))
			echo "{\"value\":$((n - 1))}"
			echo "{\"value\":$n,\"offset\":{\"n\":$n}}"
		done
		[ "$last" != 1000 ] || echo '{"value":1001}'
		exec sleep 600
	EOF
	echo 1000 >last
	worker_start own distributed "group.id=$T" exactly.once.source.support=enabled \
		"kavka.command.script=cd $PWD && exec sh script" session.timeout.ms=3000
	source_put exactly.once.support=required
	timeout 90 "$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --from-beginning \
		--max-messages 1001 --isolation-level read_uncommitted >/dev/null
	worker_kill own
	wait_for 60 is_gone "$(tail -n 1 pids)"
	echo 2000 >last
	worker_restart own
	await_offset '{"n":2000}'
	[ "$(records "$T")" = "$(seq 2000)" ]
}

# Last, because the log's rate limit then holds for all commands.
@test "command: stderr reaches the log as text, at a limited rate" {
	cat >script <<-'EOF'
		printf 'red \033[31m alert\n' >&2
		seq 50000 | sed 's/^/flood /' >&2
		echo '{"offset":{"n":1}}'
	EOF
	source_put
	await_offset '{"n":1}'
	grep -F "$T-0: stderr: red \\x1b[31m alert" "$LOG"
	[ "$(grep -c 'stderr: flood' "$LOG")" -lt 20000 ]
}

@test "a standalone worker replies to a stop or a deletion once the task has ended" {
	echo 'echo $$ >pid; exec sleep 600' >script
	source_put
	await_lines pid 1
	rest PUT "/connectors/$T/stop"
	run ! kill -0 "$(cat pid)"

	rm pid
	rest PUT "/connectors/$T/resume"
	await_lines pid 1
	rest DELETE "/connectors/$T"
	run ! kill -0 "$(cat pid)"
}
