# shellcheck shell=bash
# suites.sh: runs test suites and adds up their results. Source it after env.sh.
#
#   suite NAME SECONDS COMMAND...    runs a suite and prints its result
#   step NAME SECONDS COMMAND...     the same for a command that is not a test but must succeed
#   lane COMMAND...                  runs suites and steps in the background
#   lanes_wait                       waits for the lanes that this shell has started
#   suites_end                       waits for the lanes and prints the time of each suite, then the
#                                    total on the last line; fails if anything failed
#
# A suite's output goes to build/logs/NAME.log. When it fails, the lines that matter are shown,
# and the commands that repeat the failed tests.
# A suite that crashes, runs no test at all, or prints nothing for SECONDS counts as failed. The
# limit is on silence, not duration, so that a slow machine passes too. A suite that cannot run
# here says so as in TAP: `1..0 # SKIP reason`.
#
# Two variables, both empty by default, make a run resumable. Steps always run.
#
#   suites_passed     a file that records each suite that passes; these are counted, not rerun
#   suites_pattern    an extended regular expression; suites with other names are left for later

# Files of command tests run side by side, each has a broker of its own. They wait more than they
# work, unless Java starts at every step.
# shellcheck disable=SC2034
{
	cli_tests=(bats --jobs $((3 * $(nproc))) --no-parallelize-within-files --tap)
	java_cli_tests=(bats --jobs $(($(nproc) + 1)) --no-parallelize-within-files --tap)
}

suites_logs=${top_dir:?}/build/logs
suites_lanes=()
failure_pattern='^ *not ok |\*\*\*Failed|^FAILED|\[  FAILED  \]|error:|ERROR: |ThreadSan'
# One row for each suite: passed, failed, seconds, CPU seconds, name. Lanes append to it.
suites_results=$suites_logs/results
mkdir -p "$suites_logs"
: >"$suites_results"
suites_omitted=$suites_logs/omitted
: >"$suites_omitted"
suites_passed=
suites_pattern=

# Lets the interrupted suites stop their servers, and starts no others.
suites_interrupted()
{
	wait
	exit 130
}

trap suites_interrupted INT

# A version manager's shim takes longer to start than most of the scripts take to run.
bypass_python_shim()
{
	local python

	python=$(python3 -c 'import sys; print(sys.executable)')
	[ "$python" -ef "$(command -v python3)" ] || PATH=${python%/*}:$PATH
}

# figures LOG: "passed failed", from the last line of a script, ctest, pytest or unittest, or TAP.
figures()
{
	local line failed

	line=$(grep -E '^[0-9]+ passed, [0-9]+ failed' "$1" | tail -n 1)
	if [ -n "$line" ]; then
		sed -E 's/^([0-9]+) passed, ([0-9]+) failed.*/\1 \2/' <<<"$line"
		return
	fi
	line=$(grep -E '% tests passed(, [0-9]+ tests? failed)? out of [0-9]+' "$1" | tail -n 1)
	if [ -n "$line" ]; then
		sed -E 's/.*passed(, ([0-9]+) tests? failed)? out of ([0-9]+).*/\3 \2/' <<<"$line" |
			{ read -r all failed; echo "$((all - ${failed:-0})) ${failed:-0}"; }
		return
	fi
	line=$(grep -E '^([0-9]+ [a-z]+,? )+in [0-9.]+s' "$1" | tail -n 1)
	if [ -n "$line" ]; then
		awk -v RS=, '$2 == "passed" { passed = $1 } $2 ~ /^(failed|error)/ { failed += $1 }
			END { print passed + 0, failed + 0 }' <<<"$line"
		return
	fi
	line=$(sed -n 's/^Ran \([0-9]*\) tests\{0,1\} in .*/\1/p' "$1" | tail -n 1)
	if [ -n "$line" ]; then
		failed=$(grep -E '^FAILED \(' "$1" | tail -n 1 |
			grep -oE '(failures|errors)=[0-9]+' |
			awk -F= '{ n += $2 } END { print n + 0 }')
		printf '%d %d\n' $((line - failed)) "$failed"
		return
	fi
	printf '%d %d\n' "$(grep -E '^ok ' "$1" | grep -vc '# skip')" "$(grep -c '^not ok ' "$1")"
}

# What a reader of the failure needs: failed checks with what follows them, or else the end.
show_failure()
{
	if grep -qE "$failure_pattern" "$1"; then
		grep -E -A 12 "$failure_pattern" "$1" | head -n 80
	else
		tail -n 30 "$1"
	fi | sed 's/^/    /'
}

# quoted WORD...: as a command line.
quoted()
{
	local word words=()

	for word; do
		[[ $word =~ ^[[:alnum:]_./:,=+-]+$ ]] || word=${word@Q}
		words+=("$word")
	done
	echo "${words[*]}"
}

# bats_failures LOG: the file and the title of each failed test. A failure outside the tests has no
# title.
bats_failures()
{
	awk '/^not ok / {
		sub(/^not ok [0-9]+ /, "")
		title = /^(setup|teardown)_file failed$/ ? "" : $0; pending = 1
	}
	pending && sub(/^#.*in test file /, "") {
		sub(/, line .*/, ""); print $0 "\t" title; pending = 0
	}' "$1"
}

# repeat_commands LOG COMMAND...: a command for each failed test, if COMMAND runs bats or ctest.
repeat_commands()
{
	local word words=() file title name

	for word in "${@:2}"; do
		if [ "$word" = bats ]; then
			bats_failures "$1" | while IFS=$'\t' read -r file title; do
				quoted "${words[@]}" tests/one "$file" ${title:+"$title"}
			done
		elif [ "$word" = ctest ]; then
			# A sanitizer's suite takes its other programs from the debug build.
			[ "${KAVKA_BIN%/*}" = "$KAVKA_BUILD" ] ||
				words+=(env "KAVKA_BUILD=${KAVKA_BIN%/*}")
			sed -nE 's/^\s+[0-9]+ - (\S+) \(.*/\1/p' "$1" | while read -r name; do
				quoted "${words[@]}" tests/one "$name"
			done
		fi
		words+=("$word")
	done
}

# show_repeat LOG COMMAND...: those commands, or else the whole COMMAND.
show_repeat()
{
	local line variables="KAVKA_BUILD=${KAVKA_BUILD@Q}"

	[ "$KAVKA_BIN" = "$KAVKA_BUILD/kavka" ] || variables+=" KAVKA_BIN=${KAVKA_BIN@Q}"
	{ repeat_commands "$@" | grep -m 10 . || quoted "${@:2}"; } | while read -r line; do
		printf '    to repeat: %s %s\n' "$variables" "$line"
	done
}

# watch_silence PID SECONDS LOG: makes `timeout` expire once LOG has not changed for SECONDS.
watch_silence()
{
	while sleep 2 && kill -0 "$1"; do
		if [ $((EPOCHSECONDS - $(stat -c %Y "$3"))) -gt "$2" ]; then
			kill -ALRM "$1"
			return
		fi
	done
}

# forward_interrupt PID COMMAND...: while COMMAND runs, forwards Ctrl-C, which does not reach the
# process group of `timeout`. It only waits: bash can miss a trap during a command substitution.
forward_interrupt()
{
	trap 'kill -INT "$1"; exit' INT
	"${@:2}" &
	wait
}

# run_watched SECONDS LOG COMMAND...: exits with 124 if it was terminated for its silence.
run_watched()
(
	local pid=$BASHPID

	forward_interrupt "$pid" watch_silence "$pid" "$1" "$2" &>/dev/null &
	exec timeout --kill-after=10 0 "${@:3}" </dev/null
)

# run_logged NAME SECONDS COMMAND...: sets the caller's log, wall_s and cpu_s.
run_logged()
{
	local name=$1 limit_s=$2 rc user_s system_s TIMEFORMAT='%0R %0U %0S' PROGRESS_PREFIX="$1: "

	log=$suites_logs/${name// /-}.log
	shift 2
	: >"$log"
	printf '==> %s ...\n' "$name"
	# In a subshell, or the CPU time would include that of a lane that ends meanwhile.
	(time with_progress "$log" run_watched "$limit_s" "$log" "$@") 2>"$log.time"
	rc=$?
	read -r wall_s user_s system_s < <(tail -n 1 "$log.time")
	rm "$log.time"
	cpu_s=$((user_s + system_s))
	[ "$rc" -ne 124 ] || printf 'ERROR: %s was silent for %d s\n' "$name" "$limit_s" >>"$log"
	return "$rc"
}

# report NAME PASSED FAILED SUMMARY [COMMAND...]: in one write, so that lanes do not interleave.
report()
{
	local details=

	[ "$3" -eq 0 ] || details=$(show_failure "$log"; show_repeat "$log" "${@:5}")$'\n'
	printf '%s==> %s: %s (%d s, %s)\n' "$details" "$1" "$4" "$wall_s" "${log#"$top_dir/"}"
	printf '%d %d %d %d %s\n' "$2" "$3" "$wall_s" "$cpu_s" "$1" >>"$suites_results"
}

# row_of NAME FILE: prints the suite's row of results, or fails.
row_of()
{
	[ -f "$2" ] && name=$1 awk '
		{ row = $0; sub(/^[0-9]+ [0-9]+ [0-9]+ [0-9]+ /, "") }
		$0 == ENVIRON["name"] { print row; found = 1; exit }
		END { exit !found }' "$2"
}

suite()
{
	local log wall_s cpu_s rc reason passed failed

	if row_of "$1" "$suites_passed" >>"$suites_results"; then
		printf '==> %s: passed in an earlier run\n' "$1"
		return
	fi
	if ! [[ $1 =~ $suites_pattern ]]; then
		printf '%s\n' "$1" >>"$suites_omitted"
		return
	fi
	run_logged "$@"
	rc=$?
	reason=$(sed -n 's/^1\.\.0 # SKIP //p' "$log")
	if [ "$rc" -eq 0 ] && [ -n "$reason" ]; then
		report "$1" 0 0 "skipped: $reason"
		printf '%s\n' "$1" >>"$suites_omitted"
		return
	fi
	read -r passed failed <<<"$(figures "$log")"
	if [ "$rc" -ne 0 ] && [ "$failed" -eq 0 ]; then
		failed=1
		printf 'suite %s: exit status %d\n' "$1" "$rc" >>"$log"
	elif [ "$passed" -eq 0 ] && [ "$failed" -eq 0 ]; then
		failed=1
		printf 'suite %s: it ran no test\n' "$1" >>"$log"
	fi
	report "$1" "$passed" "$failed" "$passed passed, $failed failed" "${@:3}"
	if [ -n "$suites_passed" ] && [ "$failed" -eq 0 ]; then
		row_of "$1" "$suites_results" >>"$suites_passed"
	fi
}

step()
{
	local log wall_s cpu_s

	if ! run_logged "$@"; then
		report "$1" 0 1 FAILED "${@:3}"
		return 1
	fi
	report "$1" 0 0 "done"
}

# Its suites report their own failures, so its status is only that of a shell that died.
lane()
{
	{
		trap suites_interrupted INT
		suites_lanes=()
		"$@"
		true
	} &
	suites_lanes+=($!)
}

lanes_wait()
{
	local pid

	for pid in "${suites_lanes[@]}"; do
		wait "$pid" || echo "0 1 0 0 a lane exited with status $?" >>"$suites_results"
	done
	suites_lanes=()
}

# build PRESET [OPTION...]: builds it as a step; if its directory is new, configures it first, with
# these options of cmake.
build()
{
	local configure='[ -f "build/$1/build.ninja" ] || cmake --preset "$@"'

	step "build $1" 1200 sh -ec "$configure"'; cmake --build --preset "$1"' sh "$@"
}

# The first failed checks of each suite again, for a log viewer that keeps only the end.
repeat_failures()
{
	local failed name

	while read -r _ failed _ _ name; do
		[ "$failed" -eq 0 ] ||
			grep -sE -m 5 "$failure_pattern" "$suites_logs/${name// /-}.log"
	done <"$suites_results" | cut -c -300
}

suites_end()
{
	lanes_wait
	printf '\n%7s %7s %7s %7s\n' passed failed seconds CPU
	awk -v seconds="$SECONDS" '
		function row(passed, failed, wall, cpu, name) {
			printf "%7d %7d %7d %7d  %s\n", passed, failed, wall, cpu, name
		}
		{
			passed += $1; failed += $2; cpu += $4
			name = $0
			sub(/^[0-9]+ [0-9]+ [0-9]+ [0-9]+ /, "", name)
			row($1, $2, $3, $4, name)
		}
		END {
			row(passed, failed, seconds, cpu, "in all")
		}' "$suites_results"
	repeat_failures
	awk '
		{ names = names (NR > 1 ? "; " : "") $0 }
		END { if (NR) print NR " suites have not run: " names }' "$suites_omitted"
	awk '
		{ passed += $1; failed += $2 }
		END {
			printf "%d passed, %d failed\n", passed, failed
			exit failed > 0
		}' "$suites_results"
}
