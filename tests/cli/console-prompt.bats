#!/usr/bin/env bats
# kavka console, started from a shell on a terminal of 80 by 24.

# shellcheck disable=SC2154,SC1003,SC2016  # support_dir is of env.sh; typed lines are literal
load common
load terminal
load console

setup_file()
{
	need tmux tmux
	suite_start
}

teardown_file()
{
	suite_stop
}

@test "console: without a terminal it names producer and consumer" {
	run -2 k console "$T"
	out_has "use kavka producer and kavka consumer"
}

@test "console: records appear above a line that survives a resize and Ctrl-Z" {
	seq 7 | put "$T"
	console --tail 2
	sees_like $'*quit.\n0@5 6\n0@6 7\n'"$P>"
	text "half a"
	printf 'k:\033[2J\n' | put "$T" -K : -H h=1
	sees_like $'*\n0@6 7\n''0@7 \[k] \\x1b\[2J  h=1'$'\n'"$P> half a"
	terminal resize-window -x 50 -y 24
	keys C-z
	sees_like '*Stopped*$'
	keys fg Enter
	sees_like "*Stopped*$P> half a"
	keys ' line' Enter
	sees_like $'*\nsent to partition 0 at offset 8\n0@8 half a line\n'"$P>"
	text dropped
	sees_like '*dropped'
	keys C-c
	sees_like "*dropped^C?$P>"
	keys C-c
	sees_like '*Ctrl-D to quit*>'
	enter exit 'to quit'
	enter HELP 'to quit'
	enter '\?' 'topic NAME*sent as a record'
	terminal resize-window -x 80 -y 24
	terminal capture-pane -p | grep -F '> \?'
	keys C-d
	sees_like '*$'
	[ "$(got "$T" -o -1)" = "half a line" ]
}

@test "console: a pasted JSON document is one record, and a failure stops a paste" {
	console
	pastes $'[a\tb\n{\n  "id": [\n 12345678901234567890],\n\n  "s": "\\" }"\n}'
	sees_like '*... }'
	keys Enter
	sees_like '*0@1 *>'
	pastes $'{\n "a": 1,,\n "b": 2\n}\nnever\n'
	sees_like '*invalid JSON*discarded 1 more pasted line*> { "a": 1,, "b": 2 }'
	enter '{' '' ...
	keys C-c
	sees_like '*>'
	enter '\send {' '0@2 {'
	pastes $'[1, 2,\n 3]\n{"a": 1\n\\q\n'
	sees_like '*offset 3*invalid JSON*> {"a": 1 ?q'
	run -0 got "$T"
	out $'[a\tb\n{"id":[12345678901234567890],"s":"\\" }"}\n{\n[1,2,3]'
}

@test "console: keys, headers, tombstones and the editor; a refused record is kept" {
	k topics create "$T-c" --partitions 1 --config cleanup.policy=compact --wait
	EDITOR="sed -i 's/tea/green tea/'" console
	enter "\\topic $T-c"
	enter tea error: '> tea'
	enter "\\key 'a b'"
	enter '\headers x=1 y=$2'
	enter tea 0@0
	enter '\edit' 0@1
	enter '\tombstone #42' 'must be quoted'
	enter '\headers'
	enter '\delimiter :'
	enter c:d:e 0@2
	enter '\tombstone c' '0@3 ?c? (null)'
	run -0 got "$T-c" -Z -f '%k|%s|%h\n'
	out $'a b|tea|x=1,y=$2\na b|green tea|x=1,y=$2\nc|d:e|\nc|NULL|'
}

@test "console: a transaction is committed, aborted, or aborted by exiting" {
	console
	pastes $'\\begin\na\n\\abort\n\\begin\nb\n\\commit\n\\begin\nc\n\\q\n'
	sees_like '*aborted*committed*aborted*$'
	put "$T" <<<d
	wait_for 60 eval '[ "$(got "$T" -X isolation.level=read_committed | xargs)" = "b d" ]'
}

@test "console: seeking pages; filters, formats and pausing" {
	seq 0 29 | put "$T"
	console
	enter '\seek 99' 'no offset 99: reading from its end?dev'
	enter '\seek beginning' '0@0 0*0@19 19?Press Enter' 'paused)>'
	enter '' '0@20 20*0@29 29'
	enter "\\filter --jq '. % 10 == 3'"
	enter '\filter (' error:
	enter '\format -f <%s>'
	enter '\tail 2' '<13>?<23>'
	enter '\pause'
	enter 33 'offset 30?dev' 'paused)>'
	enter '' '<33>'
}

@test "console: shows and finds the letters that JSON escapes" {
	put "$T" -K '|' -H 'h="\u003c"' <<<'"\u00e9"|{"name":"M\u00fcller \/ \u001b"}'
	put "$T" <<<other
	LC_ALL=C.UTF-8 console --tail 0
	for filter in Müller "'M\\\\u00fc'" "--key '\"é\"'"; do
		enter "\\filter $filter"
		enter '\tail 1' '0@0 ?"é"? {"name":"Müller / \\u001b"}  h="<"'
	done
	enter '\tombstone "é"' 'offset 2'
	[ "$(got "$T" -o 2 -f %k)" = '"\u00e9"' ]
}

@test "console: a page of records of several lines fits the screen" {
	seq -f '[%g,1,2,3,4,5]' 9 | put "$T"
	console
	enter '\format --pretty'
	enter '\seek beginning' '0@0*0@1*Press Enter' 'paused)>'
	terminal capture-pane -p | grep -F '> \seek'
}

@test "console: follows a topic that gains a partition or is recreated" {
	console
	enter old '0@0 old'
	k topics alter "$T" --partitions 2
	k producer "$T" --partition 1 <<<added
	sees_like '*1@0 added*>'
	k topics delete "$T"
	wait_for 60 k topics create "$T" --partitions 1 --wait
	seq 2 | put "$T"
	sees_like '*0@0 1*0@1 2*>'
}

@test "console: warnings wait until the editor has exited" {
	printf '%s\n' 'echo editing' 'read -r _' >editor
	EDITOR="sh editor" console
	enter '\edit' '' editing
	k topics delete "$T"
	wait_for 60 lacks_line "$T" k topics list
	keys saved Enter
	sees_like '*nothing was sent*>'
	[[ $(terminal capture-pane -p -S -) == *$'editing\nsaved\n'* ]]
}

@test "console: closing the terminal aborts the transaction" {
	console --command-property transaction.timeout.ms=900000
	enter '\begin' begun
	enter a 'offset 0'
	terminal kill-server
	put "$T" <<<b
	wait_for 60 eval '[ "$(got "$T" -X isolation.level=read_committed)" = b ]'
}

@test "console: a child's prompt continues if Ctrl-Z stopped the console first" {
	local parent child

	printf 'echo $PPID $$ >pids; exec %q producer --profile dev %s\n' "$KAVKA_BIN" "$T" >editor
	EDITOR="bash editor" console
	enter '\edit' 'Ctrl-D exits'
	read -r parent child <pids
	kill -TSTP "$parent"
	sees_like '*Stopped*$'
	kill -TSTP "$child"
	wait_for 60 grep '^State:.T' "/proc/$child/status"
	keys fg Enter
	wait_for 60 ends_with '>'
	keys a Enter
	wait_for 60 eval '[ "$(got "$T")" = a ]'
}

is_accounted_for()
{
	screen | awk -v all="$1" '/^0@/ { n++ } /not shown/ { n += $1 } END { exit n != all }'
}

@test "console: each record of a flood is shown or counted" {
	console
	text typed
	seq 100000 | put "$T"
	wait_for 120 is_accounted_for 100000
	sees_like "*records not shown*$P> typed"
}

@test "console: a filter skips the records of a new group, or of one that it adopts" {
	seq 0 4 | put "$T"
	console --tail 0 --command-property auto.offset.reset=earliest
	enter '\filter 3'
	enter "\\group $T" '0@3 3'
	enter '\group' 'left group'
	seq 12 13 | put "$T"
	[ "$(k consumer "$T" --group "$T" --exit --grep 3)" = 13 ]
	seq 20 22 | put "$T"
	enter '\filter 21'
	enter "\\group $T" 'committed with another selection'
	enter '\group' 'left group'
	[ "$(k groups describe "$T" --json | jq '.offsets[0].currentOffset')" = 7 ]
	enter "\\group $T stored" 'assigned*0@8 21'
}

@test "console: a group commits only what was shown" {
	seq 0 29 | put "$T"
	console --group "$T" --command-property auto.offset.reset=earliest
	sees_like '*0@19 19?Press Enter*>'
	enter '\seek end' error:
	enter '\group' 'left group'
	[ "$(k consumer "$T" --group "$T" --max-messages 1)" = 20 ]
}

@test "console: a group does not commit past a record that its filter fails on" {
	k producer "$T" <<<'{"id":1,'
	console --command-property auto.offset.reset=earliest
	enter '\filter --jq .id?==1'
	enter "\\group $T" 'invalid JSON*Press Enter to retry'
	enter '\group' 'left group'
	[ "$(k consumer "$T" --group "$T" --offset stored --from-beginning --exit -f %o)" = 0 ]
}

@test "console: a group pauses at a record that its filter needs the registry for" {
	k producer "$T" --value-format hex <<<000000000102
	console --registry "http://127.0.0.1:$("$support_dir/free-ports" 1)" \
		--command-property auto.offset.reset=earliest
	enter '\filter --jq .==1'
	enter "\\group $T" 'connection refused*Press Enter to retry'
	enter '\group' 'left group'
	[ "$(k consumer "$T" --group "$T" --offset stored --from-beginning --exit -f %o)" = 0 ]
}

@test "console: asks before creating a topic; commands and TAB use its cluster" {
	launch "${T}x"
	sees_like "*did you mean $T?*N]"
	keys n Enter
	sees_like '*dev>'
	lacks_line "${T}x" k topics list
	enter "\\topic $T-new" '' 'N]'
	keys y Enter
	sees_like "*created*$P-new>"
	enter first '0@0 first'
	keys '\topics alt' Tab "$T-n" Tab '--partitions 2'
	sees_like "*topics alter $T-new --partitions 2"
	enter '\topics \' '' ...
	keys list Enter
	sees_like "*list*"$'\n'"$T-new*>"
	keys '\fil' Tab --has Tab
	sees_like '*filter --has-header'
}

@test "console: each topic has a history, without passwords" {
	k topics create "$T-b" --wait
	console
	enter '\users create ann -p x -h'
	enter '\connectors --connect-user ann:x -h'
	enter 'ssl.keystore.key=x' 0@0
	pastes $'kept\n hidden\n{\n"Password": 1}\nhttp://a:b@c\n'"\\t $T-b"$'\nother\n'
	sees_like '*0@0 other*>'
	[ "$(cat "state/kavka/console-history/$P")" = $'kept\n'"\\t $T-b" ]
	enter "\\t $T"
	keys Up Up
	sees_like "*$P> kept"
}

@test "console: a read-only profile refuses changes without ending it" {
	"$KAVKA_BIN" profile set dev protect=read-only
	console
	enter no 'refused to produce' '> no'
	enter '\group g' refused
	enter "\\topics delete $T" refused
	put "$T" <<<yes
	sees_like '*0@0 yes*>'
}

@test "console: a protected profile asks before a group is joined" {
	"$KAVKA_BIN" profile set dev protect=confirm "group.id=$T"
	console
	enter "\\group $T" 'move the offsets' 'N]'
	keys n Enter
	sees_like "*cancelled?$P>"
	lacks_line "$T" k groups list
}

@test "console: records with a schema are decoded, and not answered with plain JSON" {
	REGISTRY=127.0.0.1:$("$support_dir/free-ports" 1)
	"$KAVKA_BIN" registry serve -b "$BROKER" --listen "$REGISTRY" >registry.log 2>&1 3>&- &
	# shellcheck disable=SC2034  # for teardown
	registry_pid=$!
	echo '{"type":"record","name":"A","fields":[{"name":"n","type":"int"}]}' >a.avsc
	wait_for 60 curl -sf "http://$REGISTRY/subjects"
	k producer "$T" --registry "http://$REGISTRY" --value-schema a.avsc <<<'{"n":1}'
	id=$(curl -sf "http://$REGISTRY/subjects/$T-value/versions/1" | jq .id)
	k topics create "$T-h" --wait
	jq -nc --arg id "$(printf '00%08x' "$id")" '{value: "06", valueEncoding: "hex",
		headers: [{key: "__value_schema_id", value: $id, valueEncoding: "hex"}]}' |
		k producer "$T-h" --input json
	console --registry "http://$REGISTRY"
	sees_like '*0@0 {"n":1}*'
	enter "\\topic $T-h" '{"n":3}'
	enter '{"n":4}' 'have a schema' '}'
	enter '\format json'
	enter "\\topic $T" valueSchemaId
	sees_like '* (avro)>'
	enter '\format --value-format registry'
	enter '{"n": 2}' '0@1 {"n":2}'
	enter '\registry subjects' "$T-value"
}

is_waiting()
{
	terminal capture-pane -p | grep -q '^still sending'
}

@test "console: outlives the broker, and a cancelled record is not sent later" {
	[ -n "${BROKER_IS_OURS:-}" ] || skip "the broker is not ours to stop"
	console
	enter before 0@0
	"$support_dir/broker" stop "$BATS_FILE_TMPDIR/broker"
	sees_like '*reconnecting*>'
	enter '\key'
	keys during Enter
	wait_for 60 is_waiting
	keys C-c
	sees_like "*during*$P> during"
	"$support_dir/broker" restart "$BATS_FILE_TMPDIR/broker"
	sees_like '*reconnected*> during'
	enter after '0@1 after'
}
