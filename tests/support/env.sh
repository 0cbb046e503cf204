# shellcheck shell=bash
# env.sh: what the test scripts share. Source it; it starts nothing.
#
#   KAVKA_CACHE   where peers (other brokers, tools and clients) are installed
#   KAVKA_BUILD   the build directory whose binary is tested
#   KAVKA_BIN     that binary

support_dir=$(cd "${BASH_SOURCE[0]%/*}" && pwd)
top_dir=${support_dir%/tests/support}

# It exists only if tests/support/toolchain has had to install newer tools.
[[ $PATH == "$top_dir/build/toolchain:"* ]] || PATH=$top_dir/build/toolchain:$PATH

KAVKA_CACHE=${KAVKA_CACHE:-$HOME/.cache/kavka-tests}
KAVKA_BUILD=${KAVKA_BUILD:-$top_dir/build/release}
KAVKA_BIN=${KAVKA_BIN:-$KAVKA_BUILD/kavka}

die()
{
	printf '%s: %s\n' "${0##*/}" "$*" >&2
	exit 1
}

# need COMMAND PACKAGE: dies, naming the Debian package that brings the command.
need()
{
	command -v "$1" >/dev/null || die "'$1' is missing (apt-get install $2)"
}

# at_least VERSION COMMAND...: compares the first number that COMMAND prints.
at_least()
{
	local found

	found=$("${@:2}" 2>/dev/null | grep -Eo '[0-9]+(\.[0-9]+)*' | head -n 1)
	[ -n "$found" ] && printf '%s\n' "$1" "$found" | sort -c -t . -k 1,1n -k 2,2n 2>/dev/null
}

# need_version NAME VERSION COMMAND...: for a tool that Debian has only in an older version.
need_version()
{
	at_least "${@:2}" || die "$1 $2 or newer is needed on the PATH"
}

# wait_for SECONDS COMMAND...: runs COMMAND until it succeeds; fails after SECONDS.
wait_for()
{
	local deadline=$((SECONDS + $1))

	shift
	until "$@" >/dev/null 2>&1; do
		[ "$SECONDS" -lt "$deadline" ] || return 1
		sleep 0.05
	done
}

# with_progress LOG COMMAND...: appends COMMAND's output to LOG. Meanwhile prints the elapsed time,
# $PROGRESS_PREFIX and LOG's last line every $PROGRESS_S seconds, 15 by default.
with_progress()
{
	local status=0 ticker

	print_progress "$1" &
	ticker=$!
	"${@:2}" >>"$1" 2>&1 || status=$?
	# On SIGTERM, a subshell that has only just started would run the script's EXIT trap.
	{ kill -KILL "$ticker" && wait "$ticker"; } 2>/dev/null || true
	return "$status"
}

# A background job ignores Ctrl-C, so it watches its script.
print_progress()
{
	local begun=$SECONDS printed=$SECONDS line

	while sleep 1 >/dev/null 2>&1 && kill -0 $$ 2>/dev/null; do
		[ $((SECONDS - printed)) -ge "${PROGRESS_S:-15}" ] || continue
		printed=$SECONDS
		line=$(tail -n 1 "$1" | tr -d '\0\r')
		line=${line/C object CMakeFiles*.dir\//} # or the file's name would be cut off
		printf '%6d s  %.69s\n' $((printed - begun)) "${PROGRESS_PREFIX:-}$line"
	done
}

# side_by_side COMMAND WORD...: runs COMMAND WORD for each, as many at once as there are processors.
side_by_side()
{
	local command=$1 word

	shift
	for word; do
		"$command" "$word" &
		[ "$(jobs -rp | wc -l)" -lt "$(nproc)" ] || wait -n
	done
	wait
}

# free_ports COUNT: prints that many TCP ports of 127.0.0.1 that nobody listens on.
free_ports()
{
	"$support_dir/free-ports" "$1"
}

# classpath NAME: the jars of one Java set, in one order, so that the class archive fits them.
classpath()
{
	local jars=("$KAVKA_CACHE/java/$1"/*.jar)

	[ -e "${jars[0]}" ] || die "no Java set '$1' in $KAVKA_CACHE (run tests/support/peers $1)"
	(IFS=:; printf '%s' "${jars[*]}")
}
