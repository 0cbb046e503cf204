#!/usr/bin/env bats
# No built-in lesson has a dead end. A student makes a slip at the first try of each step, does
# only what the lesson then advises, and must reach its end. LESSONS selects some by name.
# shellcheck disable=SC2034,SC2154  # variables of lessons.bash

load ../common
load ../lessons

SETBACKS_MAX=5 # for each step

setup_file()
{
	export TEST_TIMEOUT_S=1200
	use_tools
}

teardown_file()
{
	: # each test has its own labs
}

# new_lab OPTION...
new_lab()
{
	[ -z "${homes:-}" ] || kavka lab reset --quiet
	BATS_FILE_TMPDIR=$PWD lab_start "$@"
}

# right_line STEP: its command, the lines of its solution, or what its text asks for.
right_line()
{
	case $lesson:$1 in
	groups:4) line_of owner 4 && echo "kill %1" ;;
	auto-commit:3) echo "kill -9 %1" ;;
	quorum:2) echo "kavka lab kill 1" ;;
	quorum:4) echo "kavka lab kill 3" ;;
	exactly-once:3) echo "oops Ctrl-C" ;;
	own_program:[23]) program_lines "$1" ;;
	*)
		line_of owner "$1" | sed 's/--timeout-ms 20000/--timeout-ms 3000/'
		solution_of "$1"
		;;
	esac
}

# produce_oops Ctrl-C|Ctrl-D
produce_oops()
{
	local producer

	[ -p typed ] || mkfifo typed
	XDG_CONFIG_HOME=$homes/owner/config "$KAVKA_BIN" producer accounts --transactional-id bank \
		<typed 3>&- &
	producer=$!
	exec 9>typed
	echo oops >&9
	is_open() { kavka topics analyze accounts --json | grep -q '"unstableOffsets":[1-9]'; }
	wait_for 60 is_open
	if [ "$1" = Ctrl-C ]; then kill $producer; else exec 9>&-; fi
	wait $producer
	exec 9>&-
}

# Some lines are meant to fail, and others do after a slip.
type_line()
{
	local line=$1

	[[ $line != "kavka consumer"* || $line == *@(--exit*|&) ]] || line+=" --exit"
	[[ $line != "kavka topics "@(create|delete)* ]] || line+=" --wait"
	echo "$lesson $step> $line"
	case $line in
	"") ;;
	kill* | *"&") at_prompt "$line" ;;
	oops*) produce_oops "${line#* }" ;;
	*) kavka lab lesson "$lesson" --run "$line" </dev/null &>printed ;;
	esac || true
}

# Ends its background jobs and servers.
close_prompt()
{
	exec 8>&-
	[ ${#children[@]} = 0 ] || wait "${children[@]}" || true
	children=()
	rm -f prompt.in
}

# An open question is answered by a broker's id, or by a number that the command has printed.
is_complete()
{
	local answer

	! check "$step" "$(fields "$step" right)" || return 0
	[[ $verdict == *"Now answer the question." ]] || return 1
	for answer in $({ seq 3; grep -aoE '[0-9]+' printed; } | sort -nu); do
		! check "$step" "$answer" || return 0
	done
	return 1
}

# The student waits longer if told to, and after each setback. Giving up early is no failure,
# because the advice must hold then too.
becomes_complete()
{
	local seconds=1

	! is_complete || return 0
	[[ ${verdict,,} != *wait* && ! -p prompt.in ]] || seconds=8
	is_seen() { is_complete || { sleep 0.3 && false; }; }
	wait_for $((seconds * (1 + setbacks[step]))) is_seen
}

# Types the commands that the verdict names, and goes to the step that it names.
follow_advice()
{
	local advice=$verdict line

	# Of two remedies, the student tries each in turn.
	[[ $advice != *"it again. If"* ]] || ((setbacks[step] % 2 == 0)) || return 0
	[[ ${advice,,} != *"stop all consumers"* ]] || close_prompt
	if [[ ${advice,,} == *delete\ @(it|the topic)@(,| and)* ]]; then
		type_line "kavka topics delete $(cut -d ' ' -f 4 <<<"${right_lines[1]}")"
	fi
	while read -r line; do
		type_line "${line//\'/}"
	done < <(grep -oE "'(kavka|kill|psql) [^']*'" <<<"$advice")
	if [[ ${advice,,} =~ (back\ to|repeat)\ step\ ([0-9]+) ]]; then
		step=${BASH_REMATCH[2]}
	elif [[ $advice == *"Type skip"* ]]; then
		step=$((step + 1))
	fi
}

# stumble LESSON: the function `slip` gets each line, and prints those that the student types.
stumble()
{
	local step line right_lines=() first_tries=() setbacks=()

	lesson=$1
	file=$(echo "$top_dir"/cmd/extras/lab/lessons/??-"$1".txt)
	[[ " ${LESSONS:-$1} " == *" $1 "* ]] || return 0
	for step in $(seq "$(grep -c ^step: "$file")"); do
		right_lines[step]=$(right_line "$step")
		first_tries[step]=$(while read -r line; do slip "$line"; done <<<"${right_lines[step]}")
	done
	[ "${first_tries[*]}" != "${right_lines[*]}" ] || return 0
	if [ "$1" = connect ]; then
		open_prompt connect
		wait_for 200 grep -qs "Kafka Connect, 1 of" prompt.out
	fi
	step=1
	while ((step <= ${#right_lines[@]})); do
		while read -r line; do
			type_line "$line"
		done <<<"${first_tries[step]-${right_lines[step]}}"
		unset 'first_tries[step]'
		if becomes_complete; then
			step=$((step + 1))
		elif ((++setbacks[step] <= SETBACKS_MAX)); then
			echo "$verdict"
			follow_advice
		else
			dead_ends+=("dead end in $1, step $step: $verdict" "$(<printed)")
			kavka lab heal --quiet
			kavka lab start --quiet || true
			break
		fi
	done
	close_prompt
}

in_each_lesson()
{
	local name dead_ends=()

	# A busy machine must not cause the elections that the lessons check for.
	new_lab --config broker.session.timeout.ms=3000 --config replica.lag.time.max.ms=10000 \
		--tiered --registry --racks a,b,c \
		--config replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector
	for name in $(kavka lab lesson --list --json | jq -r .lesson | grep -vx acls); do
		stumble "$name"
	done
	new_lab --brokers 1 --secure
	stumble acls
	printf '%s\n' "${dead_ends[@]}"
	[ ${#dead_ends[@]} = 0 ]
}

@test "slips: the topic has too many partitions" {
	slip()
	{
		if [[ $1 == *"topics create"* ]]; then
			sed -E 's/--replica-assignment (.:.:.)/--replica-assignment 3:2:1,\1/; t
				s/ --(partitions|replica-assignment) [^ ]+//; s/$/ -p 6/' <<<"$1"
			return
		fi
		sed -nE 's/.*kavka producer ([^ ]+).*/kavka topics create \1 -p 6/p' <<<"$1"
		echo "$1"
	}
	in_each_lesson
}

@test "slips: a line is entered twice" {
	slip() { printf '%s\n' "$1" "$1"; }
	in_each_lesson
}

@test "slips: an option is forgotten" {
	slip()
	{
		local flags='-K :|--from-beginning|--execute|--release|PRIMARY KEY'
		local options='config|command-property|header|operation|partitioner|timestamp|value-format'

		sed -E "s/ ($flags|--($options) [^ ]+)//" <<<"$1"
	}
	in_each_lesson
}

@test "slips: the wrong node, job, key, operation or connector" {
	slip()
	{
		sed -E 's/(lab (kill|stop|start)) [23]/\1 1/; t; s/(lab (stop|start)) 1/\1 3/
			s/partition 1 2,3/partition 2 1,3/; s/kill %1/kill %2/; s/kill -9/kill/
			s/Ctrl-C/Ctrl-D/; s/Write --force/Read --force/; s/pause sink/pause source/' <<<"$1"
	}
	in_each_lesson
}
