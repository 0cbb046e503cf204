#!/usr/bin/env bats
# A term in which the teacher grades, and the lab fails, at random times. The final grades must
# depend only on the work. TERM_SEED selects another term.
# bats file_tags=slow

load common
load grades

# What each student does before a deadline, in this order.
work_before_deadline()
{
	echo right ham
	echo wrong ham spam
	echo fixed spam delete ham
	echo undone ham delete
}

# work USER WEEK ACTION
work()
{
	echo "work: $*"
	if [ "$3" = delete ]; then
		kavka topics delete "$1.$2" --wait
	else
		kavka producer "$1.$2" --value "$3"
	fi
}

# disturb WEEK
disturb()
{
	local event=$((RANDOM % 7))

	echo "event: $event"
	case $event in
	0 | 1) kavka lab grade "$1" || [ $? = 7 ] ;;
	2) kavka lab grade "$1" --step $((RANDOM % 2 + 1)) || [ $? = 7 ] ;;
	3) kavka lab assign "$1.txt" ;;
	4)
		kavka lab kill 1
		run kavka lab grade "$1" wrong
		run ! kavka lab grade "$1" --final
		kavka lab start 1
		;;
	5)
		lab_suspend "$XDG_STATE_HOME/kavka/labs/lab"
		kavka lab up
		;;
	esac
}

# Interleaves the students' work at random.
work_until_deadline()
{
	local plans i user action rest

	mapfile -t plans < <(work_before_deadline)
	while ((${#plans[@]})); do
		i=$((RANDOM % ${#plans[@]}))
		read -r user action rest <<<"${plans[i]}"
		work "$user" "$1" "$action"
		plans=("${plans[@]:0:i}" ${rest:+"$user $rest"} "${plans[@]:i+1}")
		disturb "$1"
	done
}

# The broker crashes at some point of the first attempt.
freeze()
{
	local grader

	kavka lab grade "$1" --final &
	grader=$!
	sleep "0.$((RANDOM % 10))"
	kavka lab kill 1
	kavka lab start 1
	wait "$grader" || wait_for 120 kavka lab grade "$1" --final
}

@test "term: the final grades depend only on the work" {
	local week

	echo "TERM_SEED=${TERM_SEED:=1}"
	RANDOM=$TERM_SEED
	class_of right wrong fixed undone idle late
	for week in week1 week2; do
		ham_steps $week | assign $week
		work_until_deadline $week
		freeze $week
		work late $week ham
		disturb $week
		work right $week spam
		disturb $week
		sheet_is "right=2! wrong=1! fixed=2! undone=0! idle=0! late=0!+1+2" $week
	done
	[ "$(kavka lab grade --output gradebook | sed 1d | cut -d, -f 1,3- | xargs)" = \
		"right,2,2 wrong,1,1 fixed,2,2 undone,0,0 idle,0,0 late,0,0" ]
}

# take_lessons USER: exactly-once and offsets.
take_lessons()
{
	printf 'anna:-10\ntom:+10\n' | kavka producer "$1.accounts" -K : --transactional-id "$1.bank"
	abort_oops "$1"
	seq 3 | kavka producer "$1.letters"
	kavka consumer "$1.letters" --group "$1.post" --from-beginning --exit
	kavka groups reset "$1.post" --topic "$1.letters" --to-offset 1 --execute
	kavka consumer "$1.letters" --group "$1.post" --max-messages 1
}

@test "term: equal work gets equal grades, however long ago, and however the topics were used since" {
	echo "TERM_SEED=${TERM_SEED:=1}"
	RANDOM=$TERM_SEED
	needs_faketime
	class_of early busy recent plain
	take_lessons early
	take_lessons busy
	printf 'anna:-10\ntom:+10\noops:oops\n' | kavka producer plain.accounts -K :
	on_day $((7 * (2 + RANDOM % 25)))
	seq $((1 + RANDOM % 5)) | kavka producer busy.letters
	kavka consumer busy.letters --group busy.post --exit
	kavka producer busy.accounts --value more --transactional-id busy.bank
	take_lessons recent
	sheet_is "early=2! busy=2! recent=2! plain=0!" offsets --final
	sheet_is "early=2! busy=2! recent=2! plain=0!" exactly-once --final
}
