#!/usr/bin/env bats
# If these fail: consumer --exec loses a record, alters it, or leaves a process behind.
# bats file_tags=slow
# shellcheck disable=SC2016 # the commands expand their own variables

load common
load terminal

setup_file()
{
	suite_start auto.create.topics.enable=false group.consumer.heartbeat.interval.ms=200 \
		group.consumer.min.heartbeat.interval.ms=200
}

setup()
{
	improvement
	fresh_name
	workers=()
	kav_b topics create "$T" "$T.dead" --partitions 2 --config retention.ms=-1 --wait --quiet
}

teardown()
{
	{ kill -KILL "${workers[@]}" && wait "${workers[@]}"; } 2>/dev/null || true
	terminal kill-server 2>/dev/null || true
}

numbers() { seq "$1" | kav_b producer "$T" -p "${2:-0}"; }

# each COMMAND [OPTION...]: runs it for the records that the group has left.
each() { kav_b consumer "$T" -G "$T" --from-beginning --exit --quiet --exec "$@"; }

# worker COMMAND [OPTION...]: the same in the background, without an end.
worker()
{
	"$KAVKA_BIN" consumer "$T" -b "$BROKER" -G "$T" --from-beginning --exec "$@" \
		2>>workers.err 3>&- &
	workers+=($!)
}

# exits_with STATUS: of the first worker.
exits_with()
{
	local status=0

	wait "${workers[0]}" || status=$?
	workers=("${workers[@]:1}")
	[ "$status" = "$1" ]
}

group_has() { kav_b groups describe "$T" --json | jq -en "input | $1" >/dev/null; }

committed() { group_has "[.offsets | sort_by(.partition)[].currentOffset] == [$1]"; }

letters() { kav_b consumer "$T.dead" -o beginning -e -q "$@"; }

screen() { terminal capture-pane -p; }

is_gone() { [[ "$(ps -o stat= -p "$(<"$1")")" != [RSD]* ]]; }

@test "exec: a binary value needs a format, which passes its exact bytes" {
	head -c 500000 /dev/urandom >value
	kav_b producer "$T" -p 0 --file value
	for option in --dead-letter="$T.dead" --skip-message-on-error --batch=2 --null; do
		run -1 each 'touch ran' "$option"
		out_has "$T-0@0: the value is not text"
	done
	[ ! -e ran ]
	run -0 each 'cmp - value && echo same' --format %s --no-registry --no-commit
	out same
	run -0 each true --format %s
	out ""
}

@test "exec: a record fails if --jq turns its value into null" {
	printf '%s\n' '{"paid":1}' '{}' '{"paid":3}' | kav_b producer "$T" -p 0
	run -0 each cat --no-commit --jq '(.paid) // empty'
	out $'1\n3'
	for filter in .paid '.paid // (0, null)'; do
		run -1 --separate-stderr each cat --no-commit --batch 5 --jq "$filter"
		out 1
		err_has "$T-0@1: --jq turns the value into null"
	done
	run -0 --separate-stderr each cat --jq .paid --dead-letter "$T.dead"
	out $'1\n3'
	[ "$(letters)" = '{}' ]
}

@test "exec: a value is passed with a newline, and a tombstone as no input" {
	printf '{"value":%s}\n' '"ä"' '"b\nc"' '""' null | kav_b producer "$T" -p 0 --input json
	run -0 each 'cat | while read -r line; do echo -n "[$line]"; done; echo'
	out $'[ä]\n[b][c]\n[]'
	committed 4,0
}

@test "exec: any stage of a pipeline and any command of a list fails the record" {
	numbers 1
	for command in 'false | cat' 'false; true'; do
		run -1 each "$command"
		committed 0,0
		run -1 kav_b copy "$T" "$T.dead" --pipe "cat; $command"
	done
	[ -z "$(letters)" ]
	run -0 each 'false || true'
	committed 1,0
}

@test "exec: needs bash, as does copy --pipe, and reads no ~/.bashrc" {
	numbers 1
	run -2 env PATH=/nowhere "$KAVKA_BIN" consumer "$T" -b "$BROKER" --exec true
	out_has "--exec needs bash"
	run -2 env PATH=/nowhere "$KAVKA_BIN" copy "$T" "$T.dead" -b "$BROKER" --pipe cat
	out_has "--pipe needs bash"
	echo 'echo sourced' >.bashrc
	run -0 env HOME="$PWD" SSH_CLIENT=x SHLVL=0 "$KAVKA_BIN" consumer "$T" -b "$BROKER" -q \
		--tail 1 --exec cat
	out 1
}

@test "exec --batch: the variables are those of the first record" {
	printf '{"value":"v","timestamp":%s}\n' 7 8 9 | kav_b producer "$T" -p 1 --input json
	run -0 each 'echo $KAVKA_TOPIC $KAVKA_PARTITION@$KAVKA_OFFSET $KAVKA_TIMESTAMP $KAVKA_BATCH_ID' \
		--batch 2
	out "$T 1@0 7 $T-1-0"$'\n'"$T 1@2 9 $T-1-2"
}

@test "exec: a condition on a field does not run the command for a tombstone" {
	printf '{"key":"k","value":%s}\n' '"{\"stock\":1}"' null null |
		kav_b producer "$T" -p 0 --input json
	set -- each 'printf x' --no-commit --jq
	run -0 "$@" '.stock < 5'
	out x
	run -0 "$@" nulls
	out xx
}

@test "exec: variables tell null from empty, and no record's text is evaluated" {
	kav_b producer "$T" --input json -p 1 <<'END'
{"key":"$(touch x); `touch x`","value":"$(touch x)","timestamp":7}
{"key":"","value":"","timestamp":8}
{"key":null,"value":null,"timestamp":9}
{"key":"a\u0000b","value":"v","timestamp":10}
END
	KAVKA_KEY=outer run -0 each 'echo "$KAVKA_PARTITION@$KAVKA_OFFSET $KAVKA_TIMESTAMP" \
		"[${KAVKA_KEY-unset}] $KAVKA_KEY_LENGTH [$(cat)] $KAVKA_VALUE_LENGTH"'
	out '1@0 7 [$(touch x); `touch x`] 21 [$(touch x)] 10
1@1 8 [] 0 [] 0
1@2 9 [unset] -1 [] -1
1@3 10 [unset] 3 [v] 1'
	[ ! -e x ]
	run -0 kav_b consumer "$T" -q --tail 1 --key-format hex --exec 'echo $KAVKA_TOPIC $KAVKA_KEY'
	out "$T 610062"
}

@test "exec: a key that is too long for a variable is left out, with a note" {
	printf '%0200000d:v\n' 1 | kav_b producer "$T" --key-delimiter :
	run -0 --separate-stderr kav_b consumer "$T" -o beginning -e \
		--exec 'echo "${KAVKA_KEY-unset} $KAVKA_KEY_LENGTH"'
	out "unset 200000"
	err_has '$KAVKA_KEY is unset'
}

@test "exec: a format must end each record, or be the value alone" {
	numbers 2
	for format in '%k;%s' '%s;' '\n%s' '%s\\n' ''; do
		run -2 each 'touch ran' --format "$format"
		out_has 'ends with \n or \0'
	done
	run -2 each 'touch ran' --format %s --batch 2
	[ ! -e ran ]
	for format in '%s\n' '%s\r\n' $'%s\n' '%s\0' '%s\x00' '%R%s'; do
		[ "$(each 'tr -dc 0-9' --no-commit --batch 2 --format "$format")" = 12 ]
	done
}

@test "exec: a format or a jq result is the input, and a filter keeps the value" {
	numbers 2
	[ "$(each cat --no-commit --format '%o=%s\n' | xargs)" = "0=1 1=2" ]
	[ "$(each 'jq .offset' --no-commit --json | xargs)" = "0 1" ]
	[ "$(each xargs --no-commit --jq '. * 10, . * 100')" = $'10 100\n20 200' ]
	[ "$(each 'cat; echo .' --no-commit --jq '. > 1')" = $'2\n.' ]
	run -5 kav_b groups describe "$T"
}

@test "exec: a failure names the record, and the next run begins there" {
	numbers 100
	run -1 --separate-stderr each '[ $(cat) != 3 ] || exit 9'
	err "kavka consumer: $T-0@2: the command exited with status 9"
	committed 2,0
	[ "$(each 'cat; echo' -n 2 --command-property enable.auto.commit=false | xargs)" = "3 4" ]
	committed 4,0
}

@test "exec: all starting positions are committed before the first command" {
	numbers 1 0
	numbers 1 1
	run each 'kill -KILL $PPID' --command-property auto.commit.interval.ms=600000
	committed 0,0
}

@test "exec: no command runs if the group refuses commits" {
	worker true
	wait_for 60 committed 0,0
	kav_b producer "$T.dead" -p 0 <<<1
	run -1 kav_b consumer "$T.dead" -G "$T" -p 0 --from-beginning -e --exec 'touch ran'
	[ ! -e ran ]
}

@test "exec: --retries bounds the attempts, each with the whole input" {
	numbers 1
	run -1 --separate-stderr each 'cat; [ $KAVKA_ATTEMPT = 3 ]' --retries 1
	out $'1\n1'
	run -0 each 'cat; [ $KAVKA_ATTEMPT = 3 ]' --retries 5
	out $'1\n1\n1'
}

@test "exec: copy --to-origin returns a dead letter as it was" {
	seq 3 | kav_b producer "$T" -p 1 --key k --header trace=7
	run -0 --separate-stderr each '[ $(cat) != 20 ] || kill -KILL $$' --jq '. * 10' \
		--dead-letter "$T.dead"
	err_has "warning: $T-1@1: the command was killed by signal 9; written to $T.dead"
	committed 0,3
	[ "$(letters --has-header kavka.errors.offset=1 --has-header "kavka.errors.group=$T")" = 2 ]
	kav_b copy "$T.dead" --to-origin
	kav_b wait --topic "$T" --records 4
	[ "$(each cat --format '%p %k %s %h\n')" = "1 k 2 trace=7" ]
}

@test "exec: a record that cannot be decoded stops the run, or becomes a dead letter" {
	printf '%s\n' short 12345678 | kav_b producer "$T" -p 0
	run -1 each 'echo ran' --value-format long
	committed 0,0
	run -0 --separate-stderr each 'echo ran' --value-format long --dead-letter "$T.dead"
	out ran
	[ "$(letters)" = short ]
}

@test "exec: a record whose dead letter is refused is not committed" {
	kav_b topics create "$T.small" --config max.message.bytes=1 --wait
	numbers 2
	run -1 --separate-stderr each 'grep -q 1' --dead-letter "$T.small"
	err_has "$T-0@1: the command exited with status 1; cannot write to $T.small"
	committed 1,0
}

@test "exec: a command that cannot run, or cannot print, causes no dead letter" {
	numbers 2
	touch plain
	for command in ./missing ./plain; do
		run -1 each "$command" --retries 100 --dead-letter "$T.dead"
	done
	each yes --dead-letter "$T.dead" 2>errors | head -n 1
	grep -q "standard output is closed" errors
	committed 0,0
	[ -z "$(letters)" ]
}

@test "exec: lines that would lose or repeat records are refused" {
	run -2 each true --dead-letter "$T"
	run -2 kav_b consumer --include "$T.*" --exec true --dead-letter "$T.dead"
	run -0 kav_b consumer --include "$T" -e --exec true --dead-letter "$T.dead"
	run -2 each ' '
	run -2 each true --batch 2 --dead-letter "$T.dead"
	run -2 each true --exec-timeout 30
	run -2 each true --output csv
	run -2 kav_b consumer "$T" --retries 1
	run -2 kav_b share-consumer "$T" --exec true
}

@test "exec: a syntax error or an invalid dead-letter topic is refused before any record" {
	run -2 each 'echo "unclosed' --dead-letter "$T.dead"
	run -2 each true --dead-letter 'a b'
	run -0 each 'touch ran; exit 2'
	[ ! -e ran ]
}

@test "exec: the console cannot pass it" {
	numbers 1
	terminal new-session -d -x 200 "$KAVKA_BIN" console "$T" -b "$BROKER" 3>&-
	sees_like "*>*"
	text "\\consumer $T -o beginning -e --exec 'touch ran'"
	keys Enter
	sees_like "*--exec is not available*"
	[ ! -e ran ]
}

@test "exec: a signal ends the command's processes, whose status then does not count" {
	numbers 1
	worker 'trap "exit 0" TERM; (trap "" TERM; exec sleep 300) & echo $! >child; wait' \
		--dead-letter "$T.dead"
	wait_for 60 test -s child
	kill -TERM "${workers[0]}"
	exits_with 143
	wait_for 60 is_gone child
	committed 0,0
	[ -z "$(letters)" ]
}

@test "exec: after a signal, a command that succeeds is committed, and no other starts" {
	numbers 3
	worker 'kill -TERM $PPID'
	exits_with 143
	committed 1,0
}

@test "exec: SIGKILL leaves no process behind, and the finished records committed" {
	numbers 3
	worker '[ $(cat) != 3 ] || { sleep 300 & echo $! >child; wait; }'
	wait_for 60 test -s child
	wait_for 60 committed 2,0
	kill -KILL "${workers[0]}"
	exits_with 137
	wait_for 60 is_gone child
}

@test "exec: SIGKILL while the command starts leaves no process behind" {
	strace true 2>/dev/null || skip "needs strace"
	numbers 1
	# The delay lets the shell run before fork() has returned.
	run -137 strace -o trace -e inject=clone:delay_exit=300000 "$KAVKA_BIN" consumer "$T" \
		-b "$BROKER" -o beginning --exit \
		--exec 'sleep 300 >&- 2>&- & echo $! >child; kill -KILL $PPID' 3>&-
	wait_for 60 is_gone child
}

@test "exec: membership outlasts max.poll.interval.ms" {
	numbers 1
	run -0 each 'sleep 3; cat' --command-property max.poll.interval.ms=2000 \
		--command-property heartbeat.interval.ms=100
	out 1
	committed 1,0
}

# shares_work OPTION...: a second member joins while the first one's command runs.
shares_work()
{
	local command='echo $KAVKA_OFFSET >>ran.$KAVKA_PARTITION; echo $PPID >>pids
		until [ -e go ]; do sleep 0.05; done'

	numbers 20 0
	numbers 20 1
	worker "$command" "$@"
	wait_for 60 test -s pids
	worker "$command" "$@"
	wait_for 60 group_has '.members | length == 2'
	touch go
	wait_for 60 group_has '[.members[].assignment | length] == [1, 1]'
	numbers 1 0
	numbers 1 1
	wait_for 60 committed 21,21
	seq 0 20 | diff - ran.0
	seq 0 20 | diff - ran.1
	[ "$(sort -u pids | wc -l)" = 2 ]
}

@test "exec: an eager rebalance waits for the command, and repeats nothing" {
	shares_work --command-property heartbeat.interval.ms=10
}

@test "exec: so does a cooperative one" {
	shares_work --command-property heartbeat.interval.ms=10 \
		--command-property partition.assignment.strategy=cooperative-sticky
}

@test "exec: so does one of the consumer protocol" {
	shares_work --command-property group.protocol=consumer
}

@test "exec: an evicted member terminates its command, and the record runs again" {
	local options=(--command-property max.poll.interval.ms=2000 --dead-letter "$T.dead"
		--command-property heartbeat.interval.ms=100)
	local command='[ -e child ] || { sleep 300 & echo $! >child; wait; }; cat >ran'

	numbers 1
	worker "$command" "${options[@]}"
	wait_for 60 test -s child
	worker "$command" "${options[@]}"
	wait_for 60 grep -q "terminated the command, since the group has evicted" workers.err
	wait_for 60 is_gone child
	wait_for 60 committed 1,0
	[ "$(<ran)" = 1 ]
	[ -z "$(letters)" ]
}

@test "exec: a stopped script can clean up after the shell above it has died" {
	cat >job <<-'END'
		trap 'sleep 0.2; rm lock; exit' TERM
		sleep 300 &
		echo $PPID >lock
		wait
	END
	numbers 1
	for sender in kavka service-manager; do
		worker 'sh job && true'
		wait_for 60 test -s lock
		kill -TERM "${workers[0]}"
		[ "$sender" = kavka ] || kill -TERM -- "-$(<lock)"
		exits_with 143
		[ ! -e lock ]
	done
	committed 0,0
}

@test "exec: --exec-timeout fails a command, whatever its status is then" {
	numbers 1
	run -1 each 'trap "exit 0" TERM; while :; do :; done' --exec-timeout 100ms
	out "kavka consumer: $T-0@0: the command timed out after 100ms"
	run -0 each cat --exec-timeout 1m --no-commit
	out 1
	run -0 each 'exec sleep 300' --exec-timeout 100ms --dead-letter "$T.dead"
	[ "$(letters)" = 1 ]
}

@test "exec: a terminated command loses all process groups of its session" {
	needs_linux "list of a session's processes"
	echo 'echo $$ >child; exec sleep 300' >job
	numbers 1
	for signal in TERM KILL; do
		rm -f child
		worker 'timeout 300 sh job && true'
		wait_for 60 test -s child
		kill "-$signal" "${workers[0]}"
		exits_with $((128 + $(kill -l $signal)))
		wait_for 60 is_gone child
	done
}

@test "exec: a job in a process group of its own outlives a command that fails" {
	mkfifo started proceed
	echo 'echo >started; cat proceed >outlived' >job
	numbers 1
	run -1 each 'timeout 100 sh job >/dev/null 2>&1 3>&- & cat started; exit 1'
	timeout 60 sh -c 'echo yes >proceed'
	wait_for 60 test -s outlived
}

@test "exec: --dead-letter-limit counts the dead letters since the last success" {
	numbers 9
	run -1 each 'grep -q 3' --dead-letter "$T.dead" --dead-letter-limit 2
	out_has "$T-0@5: the command exited with status 1; stopping after 2 consecutive"
	[ "$(letters | sort | xargs)" = "1 2 4 5" ]
	committed 5,0
}

@test "exec: by default, the run stops after 100 dead letters in a row" {
	numbers 102
	run -1 each false --dead-letter "$T.dead"
	out_has "$T-0@100: the command exited with status 1; stopping after 100 consecutive"
	committed 100,0
}

@test "exec: a missing registry makes no dead letters" {
	kav_b producer "$T" -p 0 --value-format hex <<<000000000102
	run -1 each cat --jq .id --dead-letter "$T.dead"
	out_has "--registry URL"
	[ -z "$(letters)" ]
}

@test "exec: warns of a dead-letter topic that the broker will not create" {
	[ -n "${BROKER_IS_OURS:-}" ] || skip "needs auto.create.topics.enable=false"
	run -0 each true --dead-letter "$T.missing"
	out_has "warning: dead-letter topic $T.missing does not exist"
	run -0 each true --dead-letter "$T.dead"
	out ""
}

@test "exec --batch: a batch ends when it is full, and at each kind of end" {
	numbers 5
	set -- 'echo $KAVKA_RECORD_COUNT: $(cat)' --batch 2
	run -0 each "$@" --no-commit
	out $'2: 1 2\n2: 3 4\n1: 5'
	run -0 each "$@" --no-commit --grep '[^2]' -n 3
	out $'2: 1 3\n1: 4'
	run -0 each "$@" --no-commit --formatter-property print.offset=true -n 1
	out '1: Offset:0 1'
	run -0 kav_b consumer "$T" -q --tail 3 --exec "$@"
	out $'2: 3 4\n1: 5'
	run -0 kav_b consumer "$T" -q -p 0 -o 4 --timeout-ms 200 --exec "$@"
	out '1: 5'
	worker 'cat >>ran' --batch 100
	wait_for 60 committed 5,0
	seq 5 | diff - ran
}

@test "exec --batch: large records end a batch early" {
	printf '%0500000d\n' {1..50} | kav_b producer "$T" -p 0
	each 'wc -l' --batch 100 | jq -es 'add == 50 and length > 1'
}

@test "exec --batch: a failure repeats the whole batch, in all its partitions" {
	numbers 3 0
	numbers 3 1
	run -1 each false --batch 6
	out_has "records from $T-"
	committed 0,0
	run -0 each 'cat >>ran.$KAVKA_ATTEMPT; [ $KAVKA_ATTEMPT = 2 ]' --batch 6 --retries 1
	cmp ran.1 ran.2
	[ "$(sort ran.2 | xargs)" = "1 1 2 2 3 3" ]
	committed 3,3
}

@test "exec --batch: the default format stops before a tombstone or a line break" {
	local offset=1

	for value in null '"a\nb"' '"a\rb"'; do
		printf '{"value":%s}\n' '"null"' "$value" | kav_b producer "$T" -p 0 --input json
		run -1 --separate-stderr each cat --batch 10
		out null
		err_has "$T-0@$offset: "
		err_has "use --json"
		run -1 each cat --batch 10 --skip-message-on-error
		committed "$offset,0"
		run -0 each 'jq .value' --batch 10 --json
		out "$value"
		offset=$((offset + 2))
	done
}

@test "exec --batch: --exit repeats a last batch that a rebalance has returned" {
	set -- 'touch tried; test -e go && cat >>ran' --batch 100 --retries 100 --exit \
		--command-property heartbeat.interval.ms=50 \
		--command-property partition.assignment.strategy=cooperative-sticky
	numbers 3 0
	numbers 3 1
	worker "$@"
	wait_for 60 test -e tried
	worker "$@"
	wait_for 60 group_has '[.members[].assignment | length] == [1, 1]'
	touch go
	exits_with 0
	exits_with 0
	[ "$(sort ran | xargs)" = "1 1 2 2 3 3" ]
}

@test "exec --batch: a rebalance neither loses nor repeats records" {
	local options=(--batch 7 --format '%p %s\n' --command-property heartbeat.interval.ms=10
		--command-property partition.assignment.strategy=cooperative-sticky)

	numbers 10 0
	numbers 10 1
	# The second member joins while the last batch is incomplete.
	worker 'cat >>ran' "${options[@]}"
	wait_for 60 test -s ran
	worker 'cat >>ran' "${options[@]}"
	wait_for 60 committed 10,10
	printf '%s\n' {0,1}\ {1..10} | diff - <(sort -s -k 1,1 ran)
}

@test "consumer --exit: a member without partitions ends once the group has caught up" {
	# The range assignor prefers the members whose ids sort first.
	set -- --command-property heartbeat.interval.ms=50 --command-property client.id=a
	for _ in 1 2; do
		worker 'test -e go' --retries 100 "$@"
	done
	wait_for 60 group_has '[.members[].assignment | length] == [1, 1]'
	kav_b producer "$T" -p 0 --command-property "transactional.id=$T" <<<1
	kav_b consumer "$T" -G "$T" --exit >standby 2>&1 3>&- &
	wait_for 60 grep -q "other members have all partitions" standby
	touch go
	wait $!
	kav_b wait --once --group "$T" --topic "$T" --caught-up
}
