#!/usr/bin/env bats
# Somebody types: prompts on a real terminal, which is one of tmux. Tests look at the screen as it is
# seen, and at what arrived on the broker.
# bats file_tags=slow

# shellcheck disable=SC2154  # support_dir is of env.sh
load common
load terminal

setup_file()
{
	need tmux tmux
	suite_start
}

teardown_file()
{
	suite_stop
}

setup()
{
	fresh_name
	# The history of each test is its own.
	export XDG_STATE_HOME=$BATS_TEST_TMPDIR/state INPUTRC=/dev/null
	unset TMUX
	terminal_count=0
}

teardown()
{
	terminal kill-server 2>/dev/null || true
	[ ! -e "$XDG_STATE_HOME/kavka/labs/lab" ] || "$KAVKA_BIN" lab reset --quiet
}

# types_in COMMAND...: runs it on a new terminal of 60 columns and 12 lines; its exit status is
# shown behind its end.
types_in()
{
	terminal kill-server 2>/dev/null || true
	terminal_count=$((terminal_count + 1))
	terminal new-session -d -x 60 -y 12 "$(printf '%q ' "$@"); echo \"[exit \$?]\"; exec sleep 600"
}

# kavka producer, to a topic that is there: else a note says that the first record creates it.
own()
{
	[ "${1:-}" != --topic ] ||
		"$KAVKA_BIN" topics -b "$BROKER" --create --quiet --if-not-exists --topic "$2"
	types_in "$KAVKA_BIN" producer --bootstrap-server "$BROKER" "$@"
}

# Without what is said, in two lines, of a broker that is late and of where the input goes.
screen()
{
	terminal capture-pane -p | sed -e 's/ *$//' -e '/^$/d' \
		-e '/^kavka producer: each line is sent/{N;d}' \
		-e '/^kavka [a-z]*: warning: .*: connected, but/,/is it a Kafka broker/d'
}

# sees TEXT: the screen (without empty lines) comes to be exactly that.
sees()
{
	wait_for 20 screen_is "$1" && return
	diff <(printf '%s\n' "$1") <(screen) >&2
	return 1
}

screen_is()
{
	[ "$(screen)" = "$1" ]
}

@test "prompt: > asks for each line on a terminal; Ctrl-D ends it, exit 0" {
	put "$T" <<<zero
	types_in kafka-console-producer --bootstrap-server "$BROKER" --topic "$T"
	sees ">"
	text "one"
	keys Enter
	sees $'>one\n>'
	text "two"
	keys Enter
	sees $'>one\n>two\n>'
	keys C-d
	sees_like '*\[exit 0\]'
	run -0 got "$T"
	out $'zero\none\ntwo'
}

# types_with VARIABLE=VALUE... PRODUCER...: runs it with only these locale variables.
types_with()
{
	"$KAVKA_BIN" topics create "$T" -b "$BROKER" --quiet --if-not-exists
	types_in env -u LANG -u LC_ALL -u LC_CTYPE "$@" --bootstrap-server "$BROKER" --topic "$T"
	sees ">"
}

# sends TEXT: Enter makes it the topic's last record.
sends()
{
	keys Enter
	wait_for 20 ends_with ">"
	keys C-d
	sees_like '*\[exit 0\]'
	[ "$(got "$T" | tail -n 1)" = "$1" ]
}

@test "prompt: UTF-8 is typed and erased by character without a UTF-8 locale" {
	local setting

	improvement
	printf '%s\n' '"\C-t": "!"' >inputrc
	for setting in LANG= LANG=C LC_ALL=POSIX LANG=xx_XX.UTF-8 LANG=C.UTF-8; do
		types_with "$setting" INPUTRC=inputrc kafka-console-producer
		text "ü$setting é日"
		sees ">ü$setting é日"
		keys BSpace M-b C-t
		sees ">ü$setting !é"
		sends "ü$setting !é"
	done
}

@test "prompt: in an 8-bit locale, each byte is a character" {
	improvement
	localedef -i de_DE -f ISO-8859-1 ./latin1
	types_with LOCPATH="$PWD" LANG=latin1 "$KAVKA_BIN" producer
	text "aü" # three bytes
	keys BSpace b c
	sees_like '>a*c'
	sends $'a\xc3bc'
}

@test "prompt: Ctrl-C ends Apache's name, exit 130; what was typed before is sent" {
	put "$T" <<<zero
	types_in kafka-console-producer --bootstrap-server "$BROKER" --topic "$T"
	sees ">"
	text "one"
	keys Enter
	sees $'>one\n>'
	text "half"
	keys C-c
	sees_like '*\[exit 130\]'
	run -0 got "$T"
	out $'zero\none'
}

@test "prompt: lines are edited, and remembered by the next run" {
	improvement
	own --topic "$T"
	sees ">"
	text "hello wrold"
	keys Left Left Left BSpace Right r Enter
	sees $'>hello world\n>'
	keys C-d
	sees_like '*\[exit 0\]'
	own --topic "$T"
	sees ">"
	keys Up
	sees ">hello world"
	text "!"
	keys Enter
	sees $'>hello world!\n>'
	keys C-r
	text "ld"
	sees_like "*\`ld': hello world!"
	keys Enter
	sees $'>hello world!\n>hello world!\n>'
	keys C-d
	sees_like '*\[exit 0\]'
	run -0 got "$T"
	out $'hello world\nhello world!\nhello world!'
	[ "$(stat -c %a "$XDG_STATE_HOME/kavka/producer-history")" = 600 ]
}

@test "prompt: without --topic it asks, and TAB knows the topics of the cluster" {
	improvement
	put "$T-orders" <<<x
	put "$T-others" <<<x
	own
	sees "topic:"
	text "$T"
	keys Tab
	sees "topic: $T-o"
	keys Tab
	sees "topic: $T-o"$'\n'"$T-orders  $T-others"$'\n'"topic: $T-o"
	text "r"
	keys Tab Enter
	sees_like "*topic: $T-orders"$'\n>'
	text "bought"
	keys Enter C-d
	sees_like '*\[exit 0\]'
	run -0 got "$T-orders"
	out $'x\nbought'
}

@test "prompt: TAB knows keys, header names and JSON fields; else it is a TAB" {
	improvement
	own --topic "$T" -K : --reader-property parse.headers=true --reader-property 'headers.delimiter=|'
	sees ">"
	text "trace:1|customer-7:a"
	keys Enter
	sees $'>trace:1|customer-7:a\n>'
	text "tr"
	keys Tab
	text "2|cus"
	keys Tab
	sees $'>trace:1|customer-7:a\n>trace:2|customer-7:'
	text "b"
	keys Tab
	text "c"
	keys Enter C-d
	sees_like '*\[exit 0\]'
	run -0 got "$T" -f '%h %k %s\n'
	out $'trace=1 customer-7 a\ntrace=2 customer-7 b\tc'
	own --topic "$T" --input json
	sees ">"
	keys Tab
	text "v"
	keys Tab
	sees '>{"value'
	text '":1,"k'
	keys Tab
	sees '>{"value":1,"key'
	text '":2}'
	keys Enter
	sees $'>{"value":1,"key":2}\n>'
	text 'oops'
	keys Enter
	sees_like '*kavka producer: line 2: invalid JSON at column 1: expected*>'
	keys C-d
	sees_like '*\[exit 0\]'
	run -0 got "$T" -o -1 -f '%k %s\n'
	out "2 1"
}

@test "prompt: Ctrl-C throws the line away, at an empty line it ends, exit 130" {
	improvement
	own --topic "$T"
	sees ">"
	text "secret"
	sees ">secret"
	keys C-c
	sees $'>secret^C\n>'
	text "kept"
	keys Enter
	sees $'>secret^C\n>kept\n>'
	keys C-c
	sees_like '*\[exit 130\]'
	run -0 got "$T"
	out kept
}

@test "prompt: the window may change while a line is typed" {
	improvement
	own --topic "$T" --quiet
	sees ">"
	text "0123456789012345678901234567890123456789"
	sees ">0123456789012345678901234567890123456789"
	terminal resize-window -x 30 -y 12
	sees $'>01234567890123456789012345678\n90123456789'
	keys C-a
	text "<"
	keys C-e
	text "!"
	sees $'><0123456789012345678901234567\n890123456789!'
	terminal resize-window -x 60 -y 12
	sees "><0123456789012345678901234567890123456789!"
	keys Enter C-d
	sees_like '*\[exit 0\]'
	run -0 got "$T"
	out "<0123456789012345678901234567890123456789!"
}

@test "prompt: lines that are pasted are records, TABs in them stay" {
	improvement
	own --topic "$T"
	sees ">"
	terminal set-buffer $'a\tb\n\nc\nd'
	terminal paste-buffer -p
	sees_like $'*\n>\n>c\n>d'
	terminal set-buffer $'e\nincomplete'
	terminal paste-buffer -p
	sees_like $'*\n>de\n>incomplete'
	keys C-c
	sees_like $'*\n>'
	keys C-d
	sees_like '*\[exit 0\]'
	run -0 got "$T"
	out $'a\tb\n\nc\nde'
}

@test "prompt: without readline it is a plain one" {
	improvement
	mkdir lib
	: >lib/libreadline.so.8
	put "$T" <<<x
	types_in env LD_LIBRARY_PATH="$PWD/lib" "$KAVKA_BIN" producer --bootstrap-server "$BROKER"
	sees "topic:"
	text "$T"
	keys Enter
	sees "topic: $T"$'\n>'
	text "plain"
	keys Enter
	sees "topic: $T"$'\n>plain\n>'
	keys C-d
	sees_like '*\[exit 0\]'
	run -0 got "$T"
	out $'x\nplain'
}

@test "prompt: in a transaction a line --- commits, Ctrl-C aborts what came behind it" {
	improvement
	topics --create --topic "$T" >/dev/null
	own --topic "$T" --transactional-id "$T"
	sees ">"
	text "one"
	keys Enter
	sees $'>one\n>'
	text "---"
	keys Enter
	sees $'>one\n>---\nkavka producer: committed 1 record\n>'
	text "two"
	keys Enter
	sees_like '*>two?>'
	keys C-c
	sees_like '*kavka producer: nothing from line 3 on was written*\[exit 130\]'
	run -0 got "$T" -X isolation.level=read_committed
	out one
}

@test "prompt: nobody there is told before anything is typed" {
	improvement
	types_in "$KAVKA_BIN" producer --bootstrap-server 127.0.0.1:1 --topic "$T"
	sees_like 'kavka producer: 127.0.0.1:1: connection refused*\[exit 3\]'
}

@test "prompt: a broker that goes and comes back is told above the line that is typed" {
	improvement
	[ -n "${BROKER_IS_OURS:-}" ] || skip "the broker is not ours to stop"
	own --topic "$T" --verbose
	sees ">"
	text "before"
	keys Enter
	sees $'>before\n'"$T-0@0"$'\n>'
	"$support_dir/broker" stop "$BATS_FILE_TMPDIR/broker"
	text "meanwhile"
	keys Enter
	sees_like '*>meanwhile?>'
	text "half a li"
	sees_like '*1 record is not delivered yet, still trying:*>half a li'
	"$support_dir/broker" restart "$BATS_FILE_TMPDIR/broker"
	sees_like "*$T-0@1"$'\nkavka producer: delivered\n>half a li'
	text "ne"
	keys Enter
	sees_like "*>half a line"$'\n'"$T-0@2"$'\n>'
	keys C-d
	sees_like '*\[exit 0\]'
	run -0 got "$T"
	out $'before\nmeanwhile\nhalf a line'
}

@test "prompt: a long line is taken whole, whatever is redirected" {
	improvement
	types_in sh -c "\"$KAVKA_BIN\" producer --bootstrap-server $BROKER --topic $T >/dev/null 2>errors"
	sees_like '*>*'
	text "$(printf 'x%.0s' $(seq 5000))"
	keys Enter C-d
	sees_like '*\[exit 0\]'
	[ "$(got "$T" | tr -d '\n' | wc -c)" -eq 5000 ]
}

@test "prompt: the metadata shell lists in columns; TAB knows commands and paths" {
	improvement
	types_in "$KAVKA_BIN" metadata-shell \
		-s "$BATS_TEST_DIRNAME/metadata-shell/cluster.checkpoint"
	sees $'[ Kafka Metadata Shell ]\n>>'
	text "ls /im"
	keys Tab
	text "topics/byN"
	keys Tab
	text "lec"
	keys Tab Enter
	sees $'[ Kafka Metadata Shell ]\n>> ls /image/topics/byName/lecture/\n0  1  10  11  2  3  4  5  6  7  8  9  id  name\n>>'
	text "nonsense"
	sees_like '*>> nonsense'
	keys C-c
	sees_like '*>> nonsense^C?>>'
	text "hi"
	keys Tab Enter
	sees_like $'*\n>> nonsense^C\n>> history\n    0  ls /image/topics/byName/lecture/\n    1  history\n>>'
	text "ex"
	keys Tab Enter
	sees_like $'*>> exit\n\\[exit 0\\]'
}

@test "prompt: a lesson sees what is typed elsewhere; TAB types its command, & has it go on" {
	improvement
	export XDG_CONFIG_HOME=$BATS_TEST_TMPDIR/config
	unset KAVKA_BOOTSTRAP_SERVERS KAVKA_PROFILE
	"$KAVKA_BIN" lab up --port 0 --quiet 3>&-
	types_in "$KAVKA_BIN" lab lesson groups
	terminal resize-window -x 80 -y 50
	sees_like '*groups>'
	terminal set-buffer $'echo \'a\nb\' |\nkavka producer \\\n pasted\nkavka offsets \\'
	terminal paste-buffer -p
	keys Enter
	wait_for 60 ends_with ...
	keys ' --topic pasted' Enter
	sees_like '*pasted*0*2*groups>'
	[ "$("$KAVKA_BIN" consumer pasted --from-beginning --exit | sort)" = $'a\nb' ]
	"$KAVKA_BIN" topics create visits --partitions 2
	sees_like '*The topic visits has 2 partitions.*groups>'
	keys Tab
	sees_like '*groups> kavka consumer visits --group counters &'
	keys Enter
	sees_like '*The group has one member, which reads both partitions.*groups>'
	# A new member looks up the end after its assignment. Its first commit shows that it has.
	has_commit()
	{
		"$KAVKA_BIN" groups describe counters --json |
			jq -e '[.offsets[].currentOffset] == [0, 0]'
	}
	wait_for 60 has_commit
	echo hello | "$KAVKA_BIN" producer visits
	sees_like $'*\n\\[1] hello\ngroups>'
	text "kill %1"
	keys Enter
	sees_like $'*\n\\[1] has exited\ngroups>'
	keys C-d
	sees_like '*\[exit 7\]'
	# It goes on where it was left.
	types_in "$KAVKA_BIN" lab lesson groups
	sees_like '*Consumer groups, 3 of 4*'
}

@test "prompt: --tombstone asks before it discards a value" {
	improvement
	own --topic "$T" -K: -Z
	for answer in n y; do
		wait_for 60 ends_with ">"
		keys "$answer:1" Enter
		wait_for 60 ends_with "Send tombstones anyway? [y/N]"
		keys "$answer" Enter
	done
	wait_for 60 ends_with ">"
	keys C-d
	wait_for 60 eval 'screen | grep -qF "[exit 0]"'
	[ "$(got "$T" -f '%k=%S\n')" = y=-1 ]
}

@test "prompt: exit and quit are sent, with the way to leave" {
	improvement
	own --topic "$T"
	wait_for 60 ends_with ">"
	keys exit Enter exits Enter quit Enter
	sees_like "*'exit' is not a command; Ctrl-D exits*>exits?>quit*'quit' is not a command*"
	keys C-d
	sees_like '*\[exit 0\]'
	[ "$(got "$T" | xargs)" = "exit exits quit" ]
}

@test "prompt: the producer names its target, a topic that it created, and split JSON" {
	improvement
	types_in "$KAVKA_BIN" producer -b "$BROKER" "$T"
	wait_for 60 ends_with ">"
	terminal capture-pane -pJ | grep -F "each line is sent to $T on $BROKER; Ctrl-D exits"
	terminal set-buffer $'{\n "id": 7,\n"a": "x"\n}\n{"password": "x"}\nplain\n'
	terminal paste-buffer -p
	sees_like "*line 4: a JSON document spans*created topic $T*"
	keys C-d
	sees_like '*\[exit 0\]'
	[ "$(got "$T" | wc -l)" -eq 2 ]
	[ "$(cat "$XDG_STATE_HOME/kavka/producer-history")" = $'{\n"a": "x"\n}\nplain' ]
}
