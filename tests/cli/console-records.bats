#!/usr/bin/env bats
# The console stores what was meant, and takes back what it shows.
# bats file_tags=slow

# shellcheck disable=SC2154,SC1003,SC2016  # support_dir is of env.sh; typed lines are literal
load common
load terminal
load console

setup_file()
{
	need tmux tmux
	need kcat kcat
	suite_start transaction.abort.timed.out.transaction.cleanup.interval.ms=200
	registry_start
}

teardown_file()
{
	kill "$REGISTRY_PID"
	suite_stop
}

schemas()
{
	echo '{"type":"record","name":"A","fields":[{"name":"s","type":"string"}]}' >a.avsc
	echo 'syntax = "proto3"; message A { string s = 1; }' >a.proto
}

# session SEED ENCODING VARIABLE=VALUE...: with only these locale variables.
session()
{
	"$BATS_TEST_DIRNAME/console-session" "$BROKER" --seed "$((${SEED:-0} + $1))" \
		--registry "$KAVKA_REGISTRY_URL" --encoding "$2" -- \
		env -u LANG -u LC_ALL -u LC_CTYPE TERM=xterm "${@:3}" "$KAVKA_BIN"
}

@test "console: random sessions with a UTF-8 locale and with none" {
	session 1 utf-8 LANG=C.UTF-8
	session 2 utf-8
}

@test "console: random sessions in the C locale and in a missing one" {
	echo 'set editing-mode vi' >inputrc
	session 3 utf-8 LANG=C INPUTRC=inputrc
	session 4 utf-8 LANG=xx_XX.UTF-8
}

@test "console: random sessions in an 8-bit locale" {
	localedef -i de_DE -f ISO-8859-1 ./latin1
	# glibc's newlocale() leaks its copy of LOCPATH.
	session 5 latin-1 LOCPATH="$PWD" LANG=latin1 ASAN_OPTIONS="${ASAN_OPTIONS-}:detect_leaks=0"
}

@test "console: plain records contradict a subject" {
	schemas
	"$KAVKA_BIN" registry register "$T-value" a.avsc
	put "$T" <<<plain
	console --tail 0
	enter '{"s":"a"}' 'newest values are plain' '> {"s":"a"}'
	pastes $'\\format --value-format string\ntwo\n'
	sees_like '*0@1 two* (string)>'
}

@test "console: a topic of plain records takes text while the registry is down" {
	put "$T" <<<plain
	console --registry "http://127.0.0.1:$("$support_dir/free-ports" 1)"
	sees_like '*0@0 plain*'
	enter two '0@1 two'
}

@test "console: an empty topic gets no plain text while the registry is down" {
	k topics create "$T-b" --partitions 1 --wait
	console --registry "http://127.0.0.1:$("$support_dir/free-ports" 1)"
	enter tea 'may have a schema' '> tea'
	pastes $'\\format --value-format string\ntea\n'
	sees_like '*0@0 tea* (string)>'
	enter "\\topic $T-b" '' "$P-b (string)>"
	enter rum 'may have a schema' '> rum'
}

@test "console: without a registry, serialized records are not answered with plain text" {
	k producer "$T" --value-format hex <<<000000000102
	KAVKA_REGISTRY_URL='' console
	enter tea 'have a schema' '> tea'
	pastes $'\\format --value-format string\ntea\n'
	sees_like '*0@1 tea* (string)>'
}

@test "console: a key goes where a compacted topic keeps it" {
	k topics create "$T-b" --partitions 6 --config cleanup.policy=compact --wait
	k producer "$T-b" --key user1 --value x --partition 4
	launch "$T-b" --tail 0 --key user1
	sees_like "*$P-b*>"
	enter y 'sent to partition 4'
	enter '\tombstone' 'sent to partition 4 at offset 2'
}

@test "console: a schema is registered only for its own topic" {
	schemas
	k topics create "$T-b" --partitions 1 --wait
	console --value-schema a.avsc
	enter '{"s":1}' 'expected string' '> {"s":1}'
	enter '{"s":"a"}' "registered $T-value*0@0" ' (avro)>'
	enter "\\topic $T-b" '' "$P-b>"
	enter '\format'
	enter '{"s":"b"}' 0@0 "$P-b>"
	[ "$(got "$T-b")" = '{"s":"b"}' ]
	enter "\\topic $T" 0@0 ' (avro)>'
	enter '\filter "s":"a"' '' 'filter)>'
	enter '\tail' '0@0*1 match'
}

@test "console: a plain format follows to other topics, but does not override their schema" {
	schemas
	k topics create "$T-b" "$T-c" --partitions 1 --wait
	"$KAVKA_BIN" registry register "$T-c-value" a.avsc
	console --value-format json
	enter "\\topic $T-b" '' "$P-b (json)>"
	enter tea 'invalid JSON' '> tea'
	enter 1 '0@0 1'
	enter "\\topic $T-c" '' "$P-c (json)>"
	enter 2 'have a schema' '> 2'
	pastes "$(printf '%s\n' '\format --value-format json' "\\topic $T" "\\topic $T-c" 3)"$'\n'
	sees_like '*0@0 3*>'
}

@test "console: an address is shown, edited and sought" {
	k topics create "$T-b" --partitions 2 --wait
	k producer "$T-b" --partition 1 --key-format hex --key ff00 -H a=1 -H a=2 <<<tea
	printf '%01100dend\n\001\n' 0 | k producer "$T-b" --partition 0
	EDITOR='sed -i s/tea/rum/' console --tail 0 -k other
	enter "\\topic $T-b" '' "$P-b*>"
	enter '\show 0@0' '0end'
	enter '\show 1@0' 'header a: 1?header a: 2?value: tea'
	enter '\show 1@1' 'no record at 1@1'
	enter '\show 1@99' 'no record at 1@99'
	enter '\show 2@0' 'no partition 2'
	enter '\edit 0@1' binary
	enter '\edit 1@0' 'partition 1 at offset 1*rum'
	[ "$(got "$T-b" -p 1 -o 1 -f '%K %s %h')" = '2 rum a=1,a=2' ]
	enter '\seek 1@1' '1@1*rum'
	[[ $(screen) != *0@1* && $(screen) != *tea* ]]
	k topics purge "$T-b:1" --before 1
	enter '\show 1@0' 'no record at 1@0'
}

@test "console: an edited record keeps its schema" {
	schemas
	EDITOR='sed -i s/tea/rum/' console
	for kind in avsc proto; do
		k topics create "$T-$kind" --partitions 1 --wait
		k producer "$T-$kind" --value-schema "a.$kind" <<<'{"s":"tea"}'
		enter "\\topic $T-$kind" 0@0
		enter '\edit 0@0' '0@1*"s":"rum"'
		cmp <(got "$T-$kind" -c 1 | sed s/tea/rum/) <(got "$T-$kind" -o 1)
	done
}

@test "console: random records are edited as they are shown" {
	KAVKA_BOOTSTRAP_SERVERS=$BROKER "$BATS_TEST_DIRNAME/console-edits" "$T" --seed "${SEED:-1}"
}

@test "console: plain JSON is edited as it is stored" {
	put "$T" <<<'{"s": "tea",  "n": "\u00fc"}'
	EDITOR='sed -i s/tea/rum/' console --value-format json
	enter '\edit 0@0' '0@1*rum'
	[ "$(got "$T" -o 1)" = '{"s": "rum",  "n": "\u00fc"}' ]
}

@test "console: a search for JSON is literal, and ends with its count" {
	printf '%s\n' '{"a":["$1"]}' '{"a":["b"]}' '{"a":["$1"]}' | put "$T"
	console --from-beginning
	sees_like '*0@0*0@2*>'
	time=$(terminal capture-pane -p | awk '/^0@0/ { print $2 }')
	enter '\filter "a":["$1"]' '' 'filter)>'
	enter "\\seek $time" '0@0*0@2*2 matches'
	enter '\tail 1' '1 match; there may be older'
	enter '\filter nothing'
	enter '\tail' '0 matches'
}

@test "console: takes the options of the producer and the consumer" {
	put "$T" <<<old
	console -G "$T" --from-beginning -K '\t' -k default
	sees_like '*0@0 old*>'
	pastes $'a\tb\nc\n'
	sees_like '*0@1 ?a? b*0@2 ?default? c*>'
}

@test "console: a commit reports that the transaction has timed out" {
	console --command-property transaction.timeout.ms=1000
	pastes $'\\begin '"$T"$'\nlost\n'
	wait_for 60 eval 'k transactions describe --transactional-id "$T" | grep CompleteAbort'
	enter '\commit' 'timed out after 1 s'
	enter '\abort' 'transaction aborted' "$P>"
}

@test "console: secrets stay out of the history, and no placeholder is set" {
	console
	enter '\users create carol tulip' 'status 2'
	enter '\tokens renew tulip' status
	enter '\topics list --command-property bearer.auth.token=tulip' "$T"
	enter '\users create carol -p "${SECRET_1:?}"' 'not expanded'
	enter '\users list'
	[ "$(cat "state/kavka/console-history/$P")" = '\users list' ]
}

@test "consumer: --format json prints the word, and names --json" {
	put "$T" <<<tea
	run --separate-stderr -0 k consumer "$T" --tail 1 --format json
	out json
	err_has 'did you mean --json?'
	run -0 k consumer "$T" --tail 1 --format 'json %s'
	[[ $output != *'did you mean'* ]]
}
