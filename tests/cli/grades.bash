# shellcheck shell=bash
# Each test has a class of its own, with one broker. The teacher's login does the students' work.

setup_file()
{
	use_tools
}

setup()
{
	improvement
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
	timeout 200 "$KAVKA_BIN" "$@" 3>&-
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
