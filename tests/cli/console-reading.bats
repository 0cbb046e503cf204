#!/usr/bin/env bats
# Records are readable at a terminal, and what is shown can be searched and deleted.
# bats file_tags=slow

# shellcheck disable=SC2154,SC1003,SC2016  # support_dir is of env.sh; typed lines are literal
load common
load terminal
load console

setup_file()
{
	need tmux tmux
	need kcat kcat
	# shellcheck disable=SC2119
	suite_start
	registry_start
}

teardown_file()
{
	kill "$REGISTRY_PID"
	suite_stop
}

# One record with an Avro key, and a decimal whose bytes read "12".
avro_order()
{
	echo '{"type":"record","name":"K","fields":[{"name":"id","type":"int"}]}' >key.avsc
	echo '{"type":"record","name":"V","fields":[{"name":"id","type":"int"},{"name":"sum",
		"type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}' >value.avsc
	k producer "$T" --key '{"id":7}' --key-schema key.avsc --value-schema value.avsc \
		<<<'{"id":500,"sum":125.94}'
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER
	LOG=$(find "$BATS_FILE_TMPDIR" -type d -name "$T-0")
}

@test "decoding: a terminal gets what a pipe gets, and a note if there is no registry" {
	avro_order
	k groups reset --create "$T" -t "$T" --to-earliest --execute
	for line in "consumer $T --tail 1" "groups peek $T" ${LOG:+"cat $LOG"}; do
		read -ra words <<<"$line"
		set -- "$KAVKA_BIN" "${words[@]}"
		run -0 on_terminal "$@" -f '%k %s\n'
		out_has '{"id":7} {"id":500,"sum":125.94}'
		[[ $output != *--registry* ]]
		diff <(on_terminal "$@" --json | grep '^{') <("$@" --json)
		set -- env -u KAVKA_REGISTRY_URL "$@"
		run -0 on_terminal "$@" -f '%k %s\n'
		out_has "use --registry URL"
		[[ $(on_terminal "$@" -f '%o\n' && on_terminal "$@" --no-registry) != *"--registry URL"* ]]
		"$@" 2>notes | cmp - <(got "$T")
		[[ $(<notes) != *--registry* ]]
	done
}

@test "decoding: without a registry, a filter for text warns once" {
	avro_order
	avro_order
	unset KAVKA_REGISTRY_URL
	for line in "consumer $T -e" ${LOG:+"cat $LOG"}; do
		read -ra words <<<"$line"
		for filter in '--jq=.id? > 100' --grep=500 '--key={"id":7}' --grep-key=7; do
			run -0 "$KAVKA_BIN" "${words[@]}" "$filter"
			[ "$(grep -c 'sees the stored bytes.*--registry URL' <<<"$output")" = 1 ]
		done
	done
	run -0 k copy "$T" "$T-copy" --grep-key=7
	out_has 'sees the stored bytes'
	run ! k wait --topic "$T" --records 1 --since 1h --timeout 20s --jq '.id > 100'
	out_has 'sees the stored bytes'
	for filter in '--grep=\xff' --grep=12 '--jq=$headers.a == "b.c"' '--jq=. == null'; do
		run -0 k consumer "$T" -eq "$filter" -f %o
		[[ $output != *warning* ]]
	done
	run -0 k consumer "$T" -eq --grep 500 --no-registry
	out ""
}

@test "producer: the prompt serializes with the subjects, and refuses a line that does not fit" {
	avro_order
	console
	enter "\\producer $T -K =" 'Ctrl-D exits'
	keys '{"id":8}=text' Enter
	sees_like "*line 1: value*>"
	keys '{"id":8}={"id":1,"sum":2}' Enter C-d
	sees_like "*$P*)>"
	[ "$(k consumer "$T" -qe -o 1 --{key,value}-format=avro --readable -f %k%s)" = \
		'{"id":8}{"id":1,"sum":2.00}' ]
}

@test "consumer: -f does not take an option for its format" {
	put "$T" <<<tea
	run --separate-stderr -0 k consumer "$T" -f --tail 10 -n 1
	out tea
	[ "$(k consumer "$T" --tail 1 -f --%s)" = --tea ]
	[ "$(k consumer "$T" --tail 1 --format --tail)" = --tail ]
}

@test "console: shows and filters the readable form, and keeps a refused edit" {
	avro_order
	EDITOR='sed -i s/true/501/\;s/500/true/' console --grep '"sum": 125.94'
	sees_like '*"sum":125.94}?1 match*'
	enter '\edit 0@0' 'edit is kept*error'
	enter '\edit' '0@1*{"id":501,"sum":125.94}'
}

@test "console: an edited decimal is a number in every layout" {
	avro_order
	EDITOR='sed -i s/\"13\"/13/\;s/125.94/\"13\"/' console
	enter '\format json'
	enter '\edit 0@0' 'edit is kept*without quotes'
	enter '\edit' 'offset 1'
	[ "$(k consumer "$T" -qe -o 1 --value-format avro --readable)" = '{"id":500,"sum":13.00}' ]
}

@test "console: a shown key is sent as its stored bytes, also under an older schema" {
	avro_order
	sed -i 's/"K",/&"doc":"New.",/' key.avsc
	"$KAVKA_BIN" registry register "$T-key" key.avsc
	console
	for key in '{"id":7}' '{"id": 7}' '{"id":8}'; do
		enter "\\key $key"
		enter '{"id":1,"sum":2}' '"sum":2.00'
		[[ $(screen) != *shown* ]]
	done
	k producer "$T" --key '{"id":8}' --key-format avro --value-format string <<<latest
	[ "$(k consumer "$T" -qe -o 0 --key-format hex -f '%k\n' | uniq -c | cut -c7 | xargs)" = "3 2" ]
	k producer "$T" --key '{"id":7}' --key-format avro --value-format string <<<alike
	sees_like '*alike*>'
	enter '\key {"id":7}'
	enter '{"id":1,"sum":2}' 'different keys are shown*sent to'
}

@test "producer: a terminal warns once of a key that may be the text of other bytes" {
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER
	warnings() { on_terminal "$KAVKA_BIN" producer "$@" --value a --value b | grep warning: || true; }
	[[ $(warnings "$T" --key '\x00\x07') == *'\x00 in a key'*'string text)' ]]
	[ "$(warnings "$T" --key '["\\x00"]' | wc -l)" = 1 ]
	for line in "$T -k a\\xyz" "$T -k \\x00 --key-format string" "$T -k {}"; do
		read -ra words <<<"$line"
		[ -z "$(warnings "${words[@]}")" ]
	done
	[ -z "$(k producer "$T" --key '["\\x00"]' --value a 2>&1)" ]
	set -- kafka-console-producer --bootstrap-server "$BROKER" --topic "$T" --key '["\\x00"]'
	[ -z "$(on_terminal "$@" --value a)" ]
}

@test "console: a tombstone has the stored key, unless two keys look alike" {
	avro_order
	sed -i 's/"K",/&"doc":"New.",/' key.avsc
	"$KAVKA_BIN" registry register "$T-key" key.avsc
	console
	enter '\tombstone {"id":7}' '0@1*null'
	cmp <(got "$T" -c 1 -f %k) <(got "$T" -o 1 -f %k)
	k producer "$T" --key '{"id":7}' --key-schema key.avsc --value-format string <<<new
	printf '%s\n' '"a":1' a:2 0@0:3 keyless | put "$T" -K :
	sees_like '*keyless*>'
	for key in '{"id":7}' '"a"' 0@0 '\x00\x07'; do
		enter "\\tombstone $key" 'error: *address'
	done
	enter '\tombstone [a]' 'omit the brackets'
	enter '\tombstone 0@6' 'has no key'
	enter "\\tombstone '0@0'" '0@7 ?0@0? (null)'
}

@test "console: --grep finds what JSON escapes" {
	printf '%s\n' '{"path":"jp\/east"}' '{"path":"no"}' | put "$T"
	console --grep jp/east
	sees_like '*0@0*1 match*'
}

@test "console: a filter ignores the spacing of JSON, and keeps backslashes" {
	printf '%s\n' '{"a": "t a", "b": [1, 2]}' '{"a":"t a","b":[1,2]}' '{"a":"ta"}' | put "$T"
	console --command-property fetch.max.wait.ms=10
	for filter in '"a":"t a"' '"b": [1, 2]' "'\"a\": \"t.a'" '"b":\[\d' '--grep=\d\]' \
		"'t.a\",\"b\":'" "'t.a\", \"b\":'" '"a":"t a","b":[1,2]'; do
		enter "\\filter $filter"
		enter '\tail' '0@0*0@1*2 matches'
	done
}

@test "console: one row for each record, and the whole of it in color through the pager" {
	jq -nc '{name: "日本\u009b", list: [range(150)]}' | put "$T"
	unset NO_COLOR
	PAGER='cat >paged' console
	sees_like '*--oneline*>'
	enter '\oneline' 'is on'
	enter '\tail' '0@0*...?dev'
	[ "$(terminal capture-pane -p | grep -c .)" = 3 ]
	enter '\show 0@0'
	wait_for 60 grep -x '    149' paged
	grep -Fx $'  \e[34m"name"\e[0m: \e[32m"日本\\xc2\\x9b"\e[0m,' paged
}

@test "console: an answer stays on the screen, and the prompt counts what waits" {
	put "$T" <<<wanted
	console
	enter '\show 0@0' wanted
	seq 50 | put "$T"
	sees_like '*0@18 18?Press Enter* (32 waiting, paused)>'
	seq 51 400 | put "$T"
	sees_like '* (382 waiting, paused)>'
	terminal capture-pane -p | grep -F '> \show'
	enter '' '0@19 19*0@400 400' "$P>"
	diff <(screen | awk '/^0@/ { print $2 }') <(seq 19 400)
}

@test "console: a script under a pseudo-terminal meets no pager" {
	jq -nc '[range(150)]' | put "$T"
	for rows in 0 24; do
		PAGER=false run -0 timeout 120 script -qec \
			"stty rows $rows; $KAVKA_BIN console $T --profile dev" /dev/null \
			<<<$'\\show 0@0\n\\q'
		out_has '  149'
	done
}

@test "consumer: --key takes the shown escapes, except with --no-readable" {
	printf '%s\n' $'a\tb:1' 'a\tb:2' $'a\tb:3' | put "$T" -K :
	run --separate-stderr -0 k consumer "$T" -eq --key 'a\tb' --no-readable -f %s
	out 2
	[ "$(k consumer "$T" -eq --key 'a\tb' -f %s)" = 123 ]
}

@test "console: reading from a time merges the partitions, across batches and pages" {
	k topics create "$T-b" --partitions 4 --wait
	jq -nc '(now | floor * 1000 - 60000) as $start | range(1; 3001) |
		{partition: (. % 3), timestamp: ($start + .), value: tostring}' |
		k producer "$T-b" --input json
	launch "$T-b" --since 1h --grep '00$'
	sees_like '*waiting, paused)>'
	keys Enter
	sees_like '*30 matches*>'
	diff <(screen | awk '/^.@/ { print $2 }') <(seq 100 100 3000)
}

@test "console: --read-only sends nothing, also through other commands" {
	console --read-only
	for line in q '{' '\send a' '\tombstone a' '\edit' '\begin'; do
		enter "$line" 'nothing was sent' ' (read-only)>'
	done
	enter "\\topics delete $T --yes" refused
	enter "\\topics delete $T --yes --profile dev" refused
	enter "\\topics delete $T --yes -b localhost:${BROKER##*:}" refused
	echo '"int"' >int.avsc
	enter "\\registry register $T int.avsc --registry $KAVKA_REGISTRY_URL" refused
	enter "\\topics list --profile dev" "$T*dev/"
	enter "\\group $T" refused
	put "$T" <<<first
	sees_like '*0@0 first*>'
}
