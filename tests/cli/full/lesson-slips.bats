#!/usr/bin/env bats
# The usual slips in each built-in lesson. Every step must then pass, or tell the student how to
# go on. Steps that need a terminal or break the cluster end a run.
# shellcheck disable=SC2034,SC2154  # check reads $lesson and sets $verdict

load ../common
load ../lessons

setup_file()
{
	lab_start --tiered --registry --racks a,b,c \
		--config replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector
}

is_passed()
{
	[[ $status = 0 || $verdict == *"Now answer the question." ]]
}

has_way_on()
{
	status=0
	check "$1" || status=$?
	is_passed || [[ ${verdict,,} == *@(delete |go back|option|without --)* ]]
}

# stumble LESSON SLIP: the function SLIP gets each line, and prints those that the student types.
stumble()
{
	local step line typed

	lesson=$1
	for step in $(seq "$(kavka lab lesson "$1" --json | jq .steps)"); do
		line=$(kavka lab lesson "$1" --step "$step" --json |
			jq -r 'if .terminal then "" else .command // "" end')
		[[ $line != "kavka lab "[^i]* ]] || break
		[ -n "$line" ] || check "$step" || [[ $verdict == "Now answer"* ]] || break
		[[ $line != "kavka consumer"* || $line == *--exit* ]] || line+=" --exit"
		while read -r typed; do
			answer_from "${typed/--timeout-ms 20000/--timeout-ms 3000}" </dev/null &>printed || true
		done < <("$2" "$line")
		wait_for 30 has_way_on "$step" || dead_ends+=("$1, step $step: $verdict" "$(<printed)")
		is_passed || break
	done
}

# in_each_lesson SLIP
in_each_lesson()
{
	local name dead_ends=()

	# acls and connect need another kind of lab.
	for name in $(kavka lab lesson --list --json | jq -r .lesson | grep -vxE 'acls|connect'); do
		stumble "$name" "$1"
		kavka lab heal --quiet
	done
	kavka registry delete users-value --yes
	for name in $(kavka topics list | grep -v ^_); do
		kavka topics delete "$name" --wait --quiet
	done
	printf '%s\n' "${dead_ends[@]}"
	[ ${#dead_ends[@]} = 0 ]
}

@test "slips: the topic has six partitions" {
	slip()
	{
		if [[ $1 == *"topics create"* ]]; then
			sed -E 's/ --(partitions|replica-assignment) [^ ]+//; s/$/ -p 6 --wait/' <<<"$1"
			return
		fi
		sed -nE 's/.*kavka producer ([^ ]+).*/kavka topics create \1 -p 6 --wait/p' <<<"$1"
		echo "$1"
	}
	in_each_lesson slip
}

@test "slips: a line is entered twice" {
	slip() { echo "$1" && [[ $1 == "kavka lab"* ]] || echo "$1"; }
	in_each_lesson slip
}

@test "slips: an option is forgotten" {
	slip() { sed -E 's/ (-K :|--from-beginning|--execute|--config [^ ]+)//' <<<"$1"; }
	in_each_lesson slip
}
