# shellcheck shell=bash
# Each test has a class of its own, with one broker. The teacher's login does the students' work.

setup_file()
{
	use_tools
}

setup()
{
	improvement
	shifted=()
	cd "$BATS_TEST_TMPDIR" || return 1
	unset KAVKA_BOOTSTRAP_SERVERS KAVKA_PROFILE
	export XDG_STATE_HOME=$PWD/state XDG_CONFIG_HOME=$PWD/config
}

teardown()
{
	[ ! -f state/kavka/labs/lab/lab.properties ] || kavka lab down --quiet
}

kavka()
{
	timeout 200 "${shifted[@]}" "$KAVKA_BIN" "$@" 3>&-
}

# as USER ARGUMENT...: kavka on that student's machine.
as()
{
	XDG_STATE_HOME=$PWD/$1/state XDG_CONFIG_HOME=$PWD/$1/config kavka "${@:2}"
}

# joins USER
joins()
{
	kavka lab invite "$1" | as "$1" lab join - --quiet
}

needs_faketime()
{
	! is_sanitized || skip "sanitizers intercept the same functions as libfaketime"
}

# on_day N: restarts the lab on that day of the term, and waits until its transactional ids expire.
on_day()
{
	local library=(/usr/lib/*/faketime/libfaketimeMT.so.1) lab=$XDG_STATE_HOME/kavka/labs/lab

	lab_suspend "$lab"
	printf '%s.ms=200\n' transaction.remove.expired.transaction.cleanup.interval \
		offsets.retention.check.interval producer.id.expiration.check.interval \
		log.initial.task.delay | tee -a "$lab"/node-*/server.properties >/dev/null
	shifted=(env "LD_PRELOAD=${library[0]}" "FAKETIME=+$1d" NO_FAKE_STAT=1
		FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0)
	kavka lab up --quiet
	have_expired() { output=$(kavka transactions list --json) && [ -z "$output" ]; }
	wait_for 60 have_expired
}

# abort_oops USER: step 3 of the lesson exactly-once.
abort_oops()
{
	local producer

	mkfifo "$1.typed"
	"${shifted[@]}" "$KAVKA_BIN" producer "$1.accounts" --transactional-id "$1.bank" \
		<"$1.typed" 3>&- &
	producer=$!
	exec 9>"$1.typed"
	echo oops >&9
	has_oops()
	{
		kavka consumer "$1.accounts" --exit --isolation-level read_uncommitted | grep oops
	}
	wait_for 60 has_oops "$1"
	kill $producer
	wait $producer || true
	exec 9>&-
}

# class_of LINE...: starts the lab with this class list.
class_of()
{
	printf '%s\n' "$@" | kavka lab up 1 --port 0 --students - --quiet
}

# step COMMAND WANT [FIELD]: a step of a lesson, with one check.
step()
{
	printf 'step: Do it.\n%s\ncheck: kavka %s\nwant: %s\nfound: {count}\nelse: {count}\n' \
		"${3:-}" "$1" "$2"
}

# assign NAME [OPTION...]: a lesson with the steps on standard input.
assign()
{
	{ echo "title: Homework"; cat; } >"$1.txt"
	kavka lab assign "$1.txt" "${@:2}"
}

# ham_steps TOPIC: it must have ham, and no spam.
ham_steps()
{
	step "consumer {prefix}$1 --from-beginning --exit" "at least 1 line with ham"
	step "consumer {prefix}$1 --from-beginning --exit" "no line with spam"
}

# sheet ARGUMENT...: "ann=2 ben=0!+1" are the passed steps, whether they are final, and late steps.
sheet()
{
	kavka lab grade "$@" --json | jq -r '"\(.user)=\(.passed)" +
		(if .finalAt then "!" else "" end) +
		([.steps[] | select(.late) | "+\(.step)"] | join(""))' | xargs
}

# sheet_is EXPECTED ARGUMENT...
sheet_is()
{
	run -0 --separate-stderr sheet "${@:2}"
	out "$1"
}

# record_passes LESSON: stores the passes of the present, as `lab grade` did before 1.0. A final
# grade names the file of each.
record_passes()
{
	local secure=state/kavka/labs/lab/secure file

	kavka lab grade "$1" --final --quiet >/dev/null
	while read -r file; do
		printf 2026-11-06T16:00:02Z >"$secure/grading/$file"
	done < <(jq -r 'to_entries[] | .key + "/" +
		(.value.steps[] | select(.result == "passed").record)' \
		"$secure/final/${1%.txt}.json")
	kavka lab grade "$1" --reopen --quiet
	rm "$secure"/final/*.reopened
}
