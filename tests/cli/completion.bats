#!/usr/bin/env bats
# The TAB key in the shells themselves: bash's function is called as readline calls it, zsh runs in a
# pseudo-terminal, fish is asked for its candidates.
# bats file_tags=slow

load common

setup_file()
{
	local shell

	suite_start
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER HERE=$BATS_FILE_TMPDIR
	mkdir -p "$HERE/bin" "$HERE/zsh" "$HERE/.config/fish"
	ln -sf "$KAVKA_BIN" "$HERE/bin/kavka"
	export PATH=$HERE/bin:$PATH
	for shell in bash zsh fish; do
		kavka completion "$shell" >"$HERE/$shell.completion"
	done
	cp "$HERE/zsh.completion" "$HERE/zsh/_kavka"
	kavka topics --create --topic lecture.one --partitions 2
	kavka topics --create --topic lecture.two
	seq 3 | kavka producer --topic lecture.one
	kavka consumer --topic lecture.one --group students --from-beginning --max-messages 3
	export HOSTILE='bill:$(>ran) `>ran`;\'\''"*!@x'
	kavka groups reset --create "$HOSTILE" --topic lecture.one --to-earliest --execute
	kavka groups reset --create $'bill\nforged\e[2J' --topic lecture.one --to-earliest --execute
}

teardown_file()
{
	suite_stop
}

setup()
{
	improvement
	fresh_name
}

# in_bash LINE: what bash would offer with the cursor at the end of the line, sorted.
in_bash()
{
	bash -c '
		source "$HERE/bash.completion"
		read -ra COMP_WORDS <<<"$1"
		[[ $1 != *" " ]] || COMP_WORDS+=("")
		COMP_CWORD=$((${#COMP_WORDS[@]} - 1)) COMP_LINE=$1 COMP_POINT=${#1} COMP_WORDBREAKS=$'"' \t\n\"\\'><=;|&(:'"'
		compopt() { echo "compopt $*"; }
		_kavka "${COMP_WORDS[0]}" "${1##*[ =:]}"
		printf "%s\n" "${COMPREPLY[@]}"' bash "$1" | sort
}

# offers TEXT COMMAND LINE: in_bash, in_fish or in_zsh prints that. The TAB key does not wait for a
# cluster that is busy: the next one has its names.
offers()
{
	run "$2" "$3"
	[ "$status" -eq 0 ] && [ "$output" = "$1" ]
}

# in_fish LINE: candidates without their descriptions.
in_fish()
{
	fish --no-config -c 'source $HERE/fish.completion; complete -C $argv[1]' -- "$1" | cut -f 1 | sort
}

# in_zsh LINE: types the line and TAB at zsh's prompt, and prints what the line became.
in_zsh()
{
	zsh -f -c '
		zmodload zsh/zpty
		zpty -b shell zsh -f -i
		zpty -w shell "PS1=; PROMPT=; unsetopt zle_bracketed_paste 2>/dev/null; TERM=dumb; COLUMNS=200"
		zpty -w shell "fpath=(\$HERE/zsh \$fpath); autoload -U compinit; compinit -u -D; setopt no_list_beep"
		# The line is taken from the editor itself: the terminal shows it in pieces.
		zpty -w shell "finish() { zle expand-or-complete; print -r -- \"<\$BUFFER>\" >\$HERE/line; zle send-break }"
		zpty -w shell "zle -N finish; bindkey \"^I\" finish"
		zpty -w shell "print ready >\$HERE/ready"
		repeat 600; do [[ -e $HERE/ready ]] && break; sleep 0.05; done
		zpty -w -n shell "$1"$'"'\t'"'
		repeat 600; do [[ -s $HERE/line ]] && break; sleep 0.05; done
		zpty -d shell' zsh "$1" >/dev/null 2>&1
	cat "$HERE/line"
	rm -f "$HERE/line" "$HERE/ready"
}

@test "completion: bash: commands, options, topics, groups, profiles, configs, files" {
	run -0 in_bash "kavka pro"
	out $'producer\nprofile'
	run -0 in_bash "kavka topics --descr"
	out --describe
	wait_for 40 offers $'lecture.one\nlecture.two' in_bash "kafka-topics.sh --topic lecture." || { show; false; }
	wait_for 40 offers lecture.one in_bash "kavka consumer --topic=lecture.o" || { show; false; }
	wait_for 40 offers students in_bash "kavka groups --describe --group s" || { show; false; }
	run -0 in_bash "kavka profile "
	out_has remove
	XDG_CONFIG_HOME=$PWD kavka profile add lab -b "$BROKER" --quiet
	XDG_CONFIG_HOME=$PWD run -0 in_bash "kavka topics --profile "
	out lab
	run -0 in_bash "kavka profile set lab protect=r"
	out read-only
	XDG_CONFIG_HOME=$PWD KAVKA_BOOTSTRAP_SERVERS='' wait_for 40 \
		offers lecture.two in_bash "kavka topics --profile lab --topic lecture.t" || { show; false; }
	run -0 in_bash "kavka topics --create --config min.ins"
	out $'compopt -o nospace\nmin.insync.replicas='
	run -0 in_bash "kavka configs --alter --topic x --add-config retention.ms=1,cleanup.p"
	out_has "1,cleanup.policy="
	run -0 in_bash "kavka producer -b $BROKER --compression-codec z"
	out zstd
	run -0 in_bash "kavka topics --command-config a.p"
	out_has 'compopt -o bashdefault -o default'
}

@test "completion: verbs, and topics and groups as words" {
	run -0 in_bash "kavka topics "
	out $'alter\nanalyze\ncount\ncreate\ndelete\ndescribe\nlist\npurge'
	run -0 in_bash "kavka groups -b $BROKER res"
	out reset
	run -0 in_bash "kavka tokens l"
	out list
	for line in "topics describe" "topics --describe" "topics --quiet show" consumer \
		"producer -K :" offsets "configs describe" "acls add" "transactions find-hanging"; do
		wait_for 40 offers lecture.one in_bash "kavka $line lecture.o" || { show; false; }
	done
	wait_for 40 offers students in_bash "kavka groups describe s" || { show; false; }
	run -0 in_bash "kavka consumer lecture.one "
	out_has lecture.two
	run -0 in_bash "kavka producer lecture.one "
	out_has --key
	run -0 in_bash "kafka-topics desc"
	out ""
}

@test "completion: bash: nothing, and soon, when no broker answers" {
	local began=$SECONDS

	run -0 in_bash "kavka topics -b 127.0.0.1:1 --topic x"
	out ""
	[ $((SECONDS - began)) -lt 30 ]	# other commands wait for a minute
}

@test "completion: fish: the same" {
	run -0 in_fish "kavka pro"
	out $'producer\nprofile'
	wait_for 40 offers $'lecture.one\nlecture.two' in_fish "kafka-console-consumer --topic lecture." || { show; false; }
	wait_for 40 offers students in_fish "kavka groups --describe --group s" || { show; false; }
	run -0 in_fish "kavka topics --descr"
	out --describe
	run -0 in_fish "kavka topics --create --config min.ins"
	out min.insync.replicas=
}

@test "completion: zsh: the same, in a pseudo-terminal" {
	run -0 in_zsh "kavka prof"
	out "<kavka profile >"
	run -0 in_zsh "kavka topics --descr"
	out "<kavka topics --describe >"
	wait_for 40 offers "<kafka-topics --topic lecture.one >" in_zsh "kafka-topics --topic lecture.o" || { show; false; }
	wait_for 40 offers "<kavka groups --group students >" in_zsh "kavka groups --group stu" || { show; false; }
	run -0 in_zsh "kavka topics --create --config min.ins"
	out "<kavka topics --create --config min.insync.replicas=>"
}

# typed SHELL TEXT: types `kavka groups --group TEXT`, TAB and Enter in an interactive shell, where
# kavka is a function that prints the group. The completion itself runs the real command.
typed()
{
	python3 - "$@" <<-'END'
		import os, pty, sys
		shell, text = sys.argv[1:]
		argv, setup = {
		    "bash": (["--norc"], 'source $HERE/bash.completion; kavka() { printf "%s\\n" "${@:3}" >got; exit; }'),
		    "zsh": (["-f"], 'autoload -U compinit; compinit -u -D; source $HERE/zsh.completion; '
		            'kavka() { print -rl -- "${@:3}" >got; exit; }'),
		    "fish": (["--no-config"], 'source $HERE/fish.completion; '
		             'function kavka; printf "%s\\n" $argv[3..] >got; exec true; end'),
		}[shell]
		pid, fd = pty.fork()
		if pid == 0:
		    os.execvpe(shell, [shell, *argv], {**os.environ, "TERM": "dumb"})
		os.write(fd, f"{setup}; printf 'is%s' ready\n".encode())
		shown = b""
		while b"isready" not in shown:
		    shown += os.read(fd, 4096)
		os.write(fd, f"kavka groups --group {text}\t\n".encode())
		try:
		    while os.read(fd, 4096):
		        pass
		except OSError:
		    os.waitpid(pid, 0)
		print(open("got").read())
	END
}

@test "completion: a name is inserted as one literal word, whatever it contains" {
	local shell

	for shell in bash zsh fish; do
		offers_hostile()
		{
			run typed "$shell" "$1"
			[ "$output" = "$HOSTILE" ]
		}
		wait_for 40 offers_hostile bil || { show; false; }
		wait_for 40 offers_hostile 'bill:\$\(' || { show; false; }
	done
	[ ! -e ran ]
	run -0 in_bash 'kavka groups --group "bil'
	out ""
	run -0 in_bash "kavka groups --group 'bil"
	out ""
}

@test "completion: ~ and variables select the cluster, and nothing is evaluated" {
	local shell options

	export KAVKA_BOOTSTRAP_SERVERS=127.0.0.1:1
	echo "bootstrap.servers=$BROKER" >~/client
	completes()
	{
		run "in_$1" "kavka consumer $2 lecture.o"
		[[ $output == *lecture.one* ]]
	}
	for shell in bash zsh fish; do
		for options in '--command-config ~/client' '--command-config="$HOME/client"' \
			'-b $BROKER --group "$(touch ran)"'; do
			wait_for 40 completes "$shell" "$options" || { show; false; }
		done
	done
	for shell in bash zsh; do
		wait_for 40 completes "$shell" '-b ${BROKER} --group "${x[`>ran`]}" 2> log' ||
			{ show; false; }
	done
	OPTIONS="-b $BROKER" wait_for 40 completes bash '$OPTIONS' || { show; false; }
	[ ! -e ran ]
}

@test "completion: bash: files after a redirection, ~ and a variable" {
	touch ~/plan.csv output.txt
	for directory in \~ '$HOME'; do
		run -0 typed bash "g --from-file $directory/pla"
		out_has "$HOME/plan.csv"
	done
	# The line runs only if its input exists.
	run -0 typed bash "redirected < outp"
	out redirected
}

@test "completion: zsh and fish: files after ~, a variable and an equals sign" {
	touch ~/plan.csv plan.csv
	for start in ' ~/' ' $HOME/' =; do
		for shell in zsh fish; do
			run -0 "in_$shell" "kavka groups --from-file${start}pla"
			out_has "${start# }plan.csv"
		done
	done
}

@test "completion: -bSERVER selects the cluster" {
	KAVKA_BOOTSTRAP_SERVERS=127.0.0.1:1 wait_for 40 \
		offers lecture.one in_bash "kavka consumer -b$BROKER lecture.o" || { show; false; }
}

@test "completion: every command that takes an option offers it" {
	for name in $(kavka complete -- kavka "" | cut -f 1); do
		run -0 kavka complete -- kavka "$name" --hel
		[[ -n $(kavka complete -- kavka "$name" "" | head -1) ]] || continue
		[[ "$output" == --help* ]] || [[ $(kavka help "$name") == *"<subcommand>"* ]] || { echo "$name" >&2; show; return 1; }
	done
}

@test "manual: a page for every command, which mandoc's lint has nothing to say about" {
	local page name

	for page in "$top_dir"/man/*.1.in; do
		name=$(basename "$page" .1.in)
		if [ "$name" = kavka ]; then
			kavka help --man-commands --template "$page" >"$name.1"
		else
			kavka help --man "${name#kavka-}" --template "$page" >"$name.1"
		fi
	done
	for page in "$top_dir"/man/*.5.in; do
		kavka help --man-configs --template "$page" >"$(basename "$page" .in)"
	done
	# A template's marks are filled only if they come in the expected order.
	run -1 grep -E '^@[A-Z]+@$' ./*.[15]
	# Pages of ours are not installed where these are looked for.
	run bash -c "mandoc -T lint *.[15] 2>&1 | grep -v 'referenced manual not found\|mandoc.db'"
	out ""
	for name in $(kavka complete -- kavka "" | cut -f 1); do
		[ "$name" = help ] || [ -e "kavka-$name.1" ]
		# Both come from one table; what is in the help is in the manual.
		[ "$name" = help ] || kavka help "$name" | grep -oE '^  (-., )?--[a-z][a-z.-]*' | sed 's/.*--//' | sort -u | while read -r option; do
			grep -qE "^\.It.* Fl -${option}( |\$)" "kavka-$name.1" || { echo "$name: --$option is not in the manual" >&2; exit 1; }
		done
	done
}

@test "completion: a name that looks like an option is offered only as an option's value" {
	kavka groups reset --create --group=--all-groups --topic lecture.one --to-earliest --execute
	run -0 kavka complete -- kavka groups delete --group -
	out --all-groups
	run -0 kavka complete -- kavka groups delete ''
	out_has students
	[[ $output != *--all-groups* ]]
}
