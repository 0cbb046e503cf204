#!/usr/bin/env bats
# kavka lab: a cluster that is started, broken and mended by single commands. What kavka alone has.
# bats file_tags=slow

load common
load listings

# One lab of three brokers for the file; tests mend what they broke. Others are called by other
# names.
setup_file()
{
	use_tools
	[ "$TOOLS" = kavka ] || return 0
	export XDG_STATE_HOME=$BATS_FILE_TMPDIR/state XDG_CONFIG_HOME=$BATS_FILE_TMPDIR/config
	unset KAVKA_BOOTSTRAP_SERVERS KAVKA_PROFILE
	lab up --port 0 3>&- || { lab log --lines 20; return 1; } >&2
}

teardown_file()
{
	local dir

	for dir in "$BATS_FILE_TMPDIR"/state/kavka/labs/*; do
		[ ! -d "$dir" ] || lab reset --quiet --dir "$dir" || true
	done
}

setup()
{
	improvement
	fresh_name
	follower=
	wait_for 60 is_whole
}

# What one test leaves broken must not fail the others.
teardown()
{
	[ "$TOOLS" = kavka ] || return 0
	[ -z "$follower" ] || kill -KILL "$follower" 2>/dev/null || true
	[ -n "${BATS_TEST_COMPLETED:-}" ] || { dead_nodes_logs; lab ps; lab log --lines 20; } >&2
	lab heal --quiet || true
	lab resume --quiet 2>/dev/null || true
	lab start --quiet 2>/dev/null || true
}

kavka()
{
	timeout 60 "$KAVKA_BIN" "$@"
}

lab()
{
	kavka lab "$@" 3>&-
}

# A summary of failures shows only the first lines of each, so these come first and newest first.
dead_nodes_logs()
{
	local id

	for id in $(lab ps --json 2>/dev/null | jq 'select(.state == "died").node'); do
		lab log "$id" --lines 5 | tac | sed "s/^/dead node $id: /"
	done
}

# node ID FIELD: of `lab ps`, as JSON.
node()
{
	lab ps --output json | jq -c "select(.node == $1) | .$2"
}

is_node()
{
	[ "$(node "$1" "$2")" = "$3" ]
}

# Nodes that are busy do not tell at once whom they see and who leads: such states are waited for.
is_whole()
{
	lab ps --json | jq -es '(map(.sees == [1, 2, 3]) | all) and (map(.leader) | any)'
}

# A node leads the metadata quorum, of those that may, and it is not this one; it goes to $leader.
has_leader_but()
{
	leader=$(lab ps --json |
		jq -s 'map(select(.leader and (.cutOffFrom | length < 2))) | .[0].node // empty')
	[ -n "$leader" ] && [ "$leader" != "$1" ]
}

# make TOPIC [OPTION...]: with three replicas, as soon as there are three brokers; all know it.
make()
{
	wait_for 30 kavka topics --create --if-not-exists --quiet --topic "$@"
	wait_for 60 nodes_see "$(address 1)" "$1" true 1 2 3
}

address()
{
	node "$1" address | tr -d '"'
}

in_sync()
{
	topics_of "$1" | jq -e '.[].partitions[] | .isr | length == 3'
}

# responds ID: to a client. No other node is asked: on a busy machine, any may be fenced briefly.
responds()
{
	kavka cluster cluster-id -b "$(address "$1")"
}

topics_of()
{
	kavka topics --describe --topic "$1" --output json | jq -s .
}

@test "lab: ps and list have the same rows in every format" {
	lists '127\.0\.0\.1:[0-9]+' "$(lab ps --json | jq -r .address | LC_ALL=C sort | xargs)" lab ps
	lists 'labs/lab\b' labs/lab lab list
}

@test "lab up: a line for each node, and other commands find it" {
	local servers

	run -0 lab ps --output json
	[ "$(jq -s 'map(.state == "running") | all' <<<"$output")" = true ]
	servers=$(jq -rs 'map(.address) | join(",")' <<<"$output")
	run -0 lab up
	[ "$(grep -c '^node [123]  127.0.0.1:[0-9]*  broker,controller$' <<<"$output")" -eq 3 ] ||
		{ show; false; }
	out_has "started lab 'lab' in"
	out_has "view it in a browser: kavka web"
	run -0 kavka profile show lab
	out "bootstrap.servers=$servers"
	make "$T" --partitions 2
	[ "$(topics_of "$T" | jq -c '[.[].partitions[].replicas | length]')" = '[3,3]' ]
}

@test "lab kill, start: another leads, what was acknowledged stays, and it catches up" {
	local before

	wait_for 30 has_leader_but 0
	before=$leader
	make "$T"
	echo one | kavka producer --topic "$T" --command-property acks=all
	run -0 lab kill "$before"
	out "node $before is killed"
	is_node "$before" state '"killed"'
	wait_for 30 has_leader_but "$before"
	# A new leader may refuse the record more often than the default of three retries allows.
	echo two | kavka producer --topic "$T" --command-property acks=all --command-property retries=1000
	run -0 lab start
	out "node $before is running"
	wait_for 30 in_sync "$T"
	run -0 --separate-stderr kavka consumer --topic "$T" --from-beginning --max-messages 2
	out $'one\ntwo'
}

# says WORD... -- COMMAND...: what the command prints, on either stream, has each of the words.
says()
{
	local words=() word text

	while [ "$1" != -- ]; do
		words+=("$1")
		shift
	done
	shift
	text=$("$@" 2>&1) || true
	for word in "${words[@]}"; do
		[[ $text == *"$word"* ]] || return 1
	done
}

@test "a controller that is missing, and a lost quorum, are named by every command that sees them" {
	local first second last

	wait_for 30 has_leader_but 0
	first=$leader
	lab kill "$first" --quiet
	wait_for 30 has_leader_but "$first"
	second=$leader
	last=$((6 - first - second))
	wait_for 30 says "voter $first" "has not fetched" -- lab ps
	wait_for 30 says "voter $first" "start it" -- kavka doctor
	wait_for 30 says "voter $first" -- kavka top --once
	# Both: they may elect anew.
	wait_for 30 says "voter $first" "2 of 3 voters remain" -- lab log "$second" "$last"
	lab kill "$second" --quiet
	wait_for 30 says "has no leader" "2 of 3 controllers must run" -- lab ps
	wait_for 30 says "has no leader" "voter $first" "voter $second" -- kavka quorum describe --status
	wait_for 30 says "no active controller" "voter $first" "voter $second" -- kavka doctor
	wait_for 30 says "has no leader" "voter $second" -- kavka top --once
	wait_for 30 says "has had no leader" "voter $second" -- lab log "$last"
	lab start --quiet
	wait_for 30 has_leader_but 0
}

@test "lab partition: the minority sees nobody, the others go on; heal ends it" {
	local alone others

	needs_linux "network faults"
	wait_for 30 has_leader_but 0
	alone=$leader
	others=$(tr -d " $alone" <<<"1 2 3" | sed 's/./&,/; s/,$//')
	run -0 lab partition "$alone" "$others"
	out "the network is partitioned: $alone | ${others/,/ }; restore it: kavka lab heal"
	is_node "$alone" cutOffFrom "[$others]"
	wait_for 30 has_leader_but "$alone"
	wait_for 30 is_node "${others%,*}" sees "[$others]"
	# Clients reach both sides still.
	responds "$alone"
	responds "${others%,*}"
	run -0 lab heal
	wait_for 30 is_node "${others%,*}" sees '[1,2,3]'
	wait_for 30 is_node "$alone" sees '[1,2,3]'
}

@test "lab partition clients: they reach nobody, the nodes each other" {
	needs_linux "network faults"
	lab partition clients --quiet
	run -6 kavka topics --list --command-config <(printf '%s\n' default.api.timeout.ms=1500 \
		request.timeout.ms=500 "bootstrap.servers=$(address 1)")
	wait_for 30 is_node 2 sees '[1,2,3]'
	lab heal --quiet
	kavka topics --list
}

@test "lab slow: what a node sends and receives comes later" {
	local begun took

	needs_linux "network faults"
	run -0 lab slow 2 150ms
	out "the traffic of node 2 is delayed by 150 ms"
	begun=$(date +%s%N)
	responds 2
	took=$((($(date +%s%N) - begun) / 1000000))
	[ "$took" -ge 300 ]
	is_node 2 delayMs 150
	lab slow 2 off --quiet
	is_node 2 delayMs 0
}

@test "lab pause, resume: it stands still, is missed, and comes back" {
	run -0 lab pause 3
	is_node 3 state '"paused"'
	wait_for 30 is_node 1 sees '[1,2]'
	run -1 --separate-stderr lab pause 3
	err_has "node 3 is already paused"
	run -0 lab resume
	out "node 3 is running again"
	wait_for 30 is_node 1 sees '[1,2,3]'
}

@test "lab restart: one after the other, and each partition has all its replicas in between" {
	local pids

	make "$T" --partitions 4
	pids=$(lab ps --json | jq -c .pid)
	run -0 lab restart
	out $'node 1 is restarted\nnode 2 is restarted\nnode 3 is restarted'
	[ "$(lab ps --json | jq -c '.pid' | grep -cxF "$pids")" -eq 0 ]
	in_sync "$T"
}

@test "lab restart: warns that an upgrade does not reach the nodes" {
	local upgraded=$BATS_TEST_TMPDIR/kavka

	cp "$KAVKA_BIN" "$upgraded"
	"$upgraded" --version || skip "the binary needs the libraries beside it"
	run -0 --separate-stderr "$upgraded" lab restart 3 3>&-
	err_has "the nodes run the kavka binary that started the lab"
}

# draws LOCALE PATTERN: a line of the drawing matches. Busy nodes do not respond in time for it.
draws()
{
	run -0 env LC_ALL="$1" "$KAVKA_BIN" lab ps --draw && grep -Ex "$2" <<<"$output"
}

@test "lab ps --draw: who leads, who follows, who is behind" {
	make "$T-a" --replica-assignment 1:2,2:3
	wait_for 30 draws C.UTF-8 "$T-a-0 +● +○ *" || { show; false; }
	wait_for 30 draws C "$T-a-1 {7,}#   o" || { show; false; }
	lab kill 2 --quiet
	wait_for 30 draws C "$T-a-0 +# +- *" || { show; false; }
	out_has "2 killed"
}

@test "lab log: of one node, of all in the order of time, and as it comes" {
	run -0 lab log 1 --lines 1
	[ "${#lines[@]}" -eq 1 ]
	run -0 lab log --lines 1
	[ "$(cut -c1-4 <<<"$output" | sort)" = $'1 | \n2 | \n3 | ' ]
	# Lines that tell no time go on with the one before.
	run -0 lab log
	[ "$(grep -o '^. | 20[^ ]*' <<<"$output" | cut -c5- | sort -c 2>&1)" = "" ]
	"$KAVKA_BIN" lab log 2 -f --lines 1 >followed 3>&- &
	follower=$!
	wait_for 30 test -s followed
	echo "a line that comes" >>"$XDG_STATE_HOME/kavka/labs/lab/node-2/log"
	wait_for 30 grep -q "a line that comes" followed
	kill -INT "$follower"
	wait "$follower" || [ $? -eq 130 ]
	follower=
}

@test "lab log --lines: lines that are appended meanwhile do not add to the count" {
	local log=$XDG_STATE_HOME/kavka/labs/lab/node-2/log

	while echo "a busy node"; do :; done >>"$log" 3>&- &
	follower=$!
	for _ in {1..20}; do
		[ "$(lab log --lines 1 | grep -c '^2 | ')" -eq 1 ]
	done
	kill "$follower"
	follower=
}

# both_see_both LAB
both_see_both()
{
	[ "$(lab ps --name "$1" --json | jq -c .sees)" = $'[1,2]\n[1,2]' ]
}

@test "lab add: another broker, which takes partitions" {
	run -0 lab up 1 --name more --port 0 --no-profile
	run -0 lab add --name more
	out_has "node 2  127.0.0.1:"
	wait_for 30 both_see_both more
	[ "$(lab ps --name more --json | jq -r .roles | tail -n 1)" = broker ]
	lab reset --name more --quiet
}

@test "lab --secure: who logs in, and what the others may do" {
	run -0 lab up 1 --name "$T" --port 0 --secure
	out_has "--profile $T-alice"
	# Without it nodes that run Apache Kafka do not start.
	grep -q sasl_ssl.scram-sha-512.sasl.jaas.config= \
		"$XDG_STATE_HOME/kavka/labs/$T/node-1/server.properties"
	kavka topics --create --topic "alice-$T"
	kavka topics --create --topic "$T"
	# Options of the cluster may stand in front.
	run -0 kavka --profile "$T-alice" topics --list
	out "alice-$T"
	echo secret | kavka --profile "$T-alice" producer --topic "alice-$T"
	run -0 --separate-stderr kavka --profile="$T-bob" consumer --topic "alice-$T" --from-beginning \
		--group bob-1 --max-messages 1
	out secret
	run -4 --separate-stderr kavka --profile "$T-bob" topics --delete --topic "alice-$T"
	err_has "not authorized to delete topic"

	run -0 lab add --name "$T"
	wait_for 30 both_see_both "$T"
	lab reset --name "$T" --quiet
	run -0 kavka profile list
	[[ "$output" != *"$T"* ]]
	[ ! -e "$XDG_STATE_HOME/kavka/labs/$T" ]
}

@test "lab up --topic: creates a topic that is missing, and keeps one that exists" {
	lab up --topic "$T:2" --quiet
	lab up --topic "$T:5" --quiet
	[ "$(kavka offsets "$T" | wc -l)" -eq 2 ]
}

@test "lab --apache: nodes run what is installed elsewhere, and go back, on their data" {
	local dir=$PWD/apache

	mkdir -p "$dir/bin"
	# It stands in for Apache's script, which takes a file too; interop runs the real one.
	printf '#!/bin/sh\necho "in place of Apache, JMX [$KAFKA_JMX_OPTS]"\nexec "%s" broker "$1"\n' \
		"$KAVKA_BIN" >"$dir/bin/kafka-server-start.sh"
	chmod +x "$dir/bin/kafka-server-start.sh"
	run -0 lab up 1 --name "$T" --port 0 --no-profile --apache "$dir" --release-version 4.0
	out_has "broker,controller  Apache Kafka"
	[ "$(lab ps --name "$T" --json | jq -r .apache)" = "$dir" ]
	# An empty value would make the real script open a JMX port.
	grep -qF "in place of Apache, JMX [ ]" "$XDG_STATE_HOME/kavka/labs/$T/node-1/log"
	kavka features describe -b "$(lab ps --name "$T" --json | jq -r .address)" | grep -q 4.0-IV3
	lab restart --name "$T" --kavka --quiet
	[ "$(lab ps --name "$T" --json | jq -r .apache)" = null ]
	run -1 --separate-stderr kavka lab restart --name "$T" --apache /nonexistent
	err_has "--apache: /nonexistent/bin/kafka-server-start.sh: No such file"
	lab reset --name "$T" --quiet
}

@test "lab down, up, reset: data stay until they are reset; the profile comes and goes" {
	local servers

	kavka profile add "mine$T" -b localhost:1 --use --quiet
	lab up --name "$T" --brokers 1 --controllers 1 --port 0 --quiet
	kavka profile set "$T" protect=confirm client.id=mine --quiet
	servers=$(kavka profile show)
	[ "$(kavka profile current)" = "$T" ]
	echo kept | kavka producer --topic "$T"
	run -0 lab_suspend "$XDG_STATE_HOME/kavka/labs/$T" --name "$T"
	out_has "its data is kept in $XDG_STATE_HOME/kavka/labs/$T"
	[ "$(kavka profile current)" = "mine$T" ]
	run -5 --separate-stderr kavka lab stop 1 --name "$T"
	err_has "is not running; start it: kavka lab up --name $T"
	lab up --name "$T" --quiet
	[ "$(kavka profile show)" = "$servers" ]
	run -0 --separate-stderr kavka consumer --topic "$T" --from-beginning --max-messages 1
	out kept
	lab reset --name "$T" --quiet
	[ ! -e "$XDG_STATE_HOME/kavka/labs/$T" ]
	run -5 kavka profile show "$T"
	kavka profile remove "mine$T"
	kavka profile use lab
}

@test "lab down: the agent releases its lock and its ports before it answers" {
	needs_linux "a process that is bound to one processor"
	lab up 1 --name "$T" --port 0 --no-profile --quiet
	# On the agent's processor, the answer preempts the agent.
	python3 - "$XDG_STATE_HOME/kavka/labs/$T" "$(lab ps --name "$T" --json | jq -r .address)" <<-'END'
		import fcntl, os, socket, struct, sys
		os.chdir(sys.argv[1])
		lock, agent, port = open("agent.lock"), socket.socket(socket.AF_UNIX), socket.socket()
		port.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
		agent.connect("agent.sock")
		pid, = struct.unpack("i", agent.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 4))
		for each in 0, pid:
		    os.sched_setaffinity(each, {min(os.sched_getaffinity(each))})
		os.setpriority(os.PRIO_PROCESS, pid, 19)
		agent.sendall(b"down\n")
		assert agent.recv(3) == b"ok\n"
		fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
		port.bind(("127.0.0.1", int(sys.argv[2].split(":")[1])))
	END
	lab reset --name "$T" --quiet
}

@test "lab up: reports the node that cannot start, not one that waits for it" {
	local port

	lab up --name "$T" --port 0 --no-profile --quiet
	lab_suspend "$XDG_STATE_HOME/kavka/labs/$T" --name "$T"
	port=$(sed -n 's/^node\.3\.client=.*://p' "$XDG_STATE_HOME/kavka/labs/$T/lab.properties")
	python3 -c 'import signal, socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
open(sys.argv[2], "w").close()
signal.pause()' "$port" "$BATS_TEST_TMPDIR/taken" 3>&- &
	follower=$!
	wait_for 60 test -e "$BATS_TEST_TMPDIR/taken"
	run ! --separate-stderr lab up --name "$T" --no-profile
	err_has "node 3 exited during startup"
	grep -i "$port.*in use" "${stderr##* see }"
	lab reset --name "$T" --quiet
}

@test "lab start: reports a node that cannot start, also if the quorum needs it" {
	local meta

	lab up --name "$T" --port 0 --no-profile --quiet
	meta=$(grep -rlx node.id=3 --include meta.properties "$XDG_STATE_HOME/kavka/labs/$T")
	lab kill 2 3 --name "$T"
	echo version=9 >"$meta"
	run ! --separate-stderr lab start 3 --name "$T"
	err_has "node 3 exited during startup"
	lab kill 1 --name "$T"
	run ! --separate-stderr lab start 1 3 --name "$T"
	err_has "node 3 exited during startup"
	lab reset --name "$T" --quiet
}

@test "lab: several, in directories with long names; a node that dies, an agent that dies" {
	local dir long pid

	long=$(printf 'x%.0s' {1..120})
	dir=$PWD/$long
	run -0 lab up --dir "$dir" --name "$T" --brokers 1 --port 0 --no-profile
	[ "$(lab list --json | jq -rs 'map(.lab) | index("lab")')" = 0 ]
	pid=$(lab ps --dir "$dir" --json | jq .pid)
	kill -KILL "$pid"
	died() { [ "$(lab ps --dir "$dir" --json | jq -c '[.state, .signal]')" = '["died",9]' ]; }
	wait_for 30 died
	lab start --dir "$dir" --quiet
	pid=$(lab ps --dir "$dir" --json | jq .pid)
	# shellcheck disable=SC2016  # for the inner shell
	"$support_dir/keep-lab-ports" $$ "$dir" \
		sh -c 'kill -KILL "$0" && while kill -0 "$1"; do sleep 0.1; done' \
		"$(sed -n 's/.*, pid //p' "$dir/agent.log" | tail -n 1)" "$pid" 3>&-
	run -0 --separate-stderr lab ps --dir "$dir"
	err_has "is not running"
	lab up --dir "$dir" --no-profile --quiet
	lab reset --dir "$dir" --quiet
	[ ! -e "$dir" ]
}

@test "lab kill: the ports of a node stay reserved while it is down" {
	local address

	needs_linux "a port that is bound twice"
	# No client connects to this lab: a connection in TIME_WAIT would hold the port too.
	lab up 1 --name "$T" --port 0 --no-profile --quiet
	address=$(lab ps --name "$T" --json | jq -r .address)
	lab kill 1 --name "$T" --quiet
	run -1 python3 -c "import socket; socket.socket().bind(('127.0.0.1', ${address#*:}))"
	out_has "Address already in use"
	lab start --name "$T" --quiet
	lab reset --name "$T" --quiet
}

@test "lab up: of several at once each sees which ports are taken" {
	local port pids=() up=()

	read -r port <<<"$(free_ports 1)"
	for i in 1 2 3 4; do
		"$KAVKA_BIN" lab up 1 --name "$T-$i" --port "$port" --no-profile >"up-$i" 2>&1 3>&- &
		pids+=($!)
	done
	for i in 1 2 3 4; do
		if wait "${pids[i - 1]}"; then
			up+=("$T-$i")
		else
			grep -q "port $port is in use" "up-$i" || { cat "up-$i" >&2; false; }
		fi
	done
	[ "${#up[@]}" -eq 1 ]
	# Only now: a reset frees the port for those that still wait for their turn.
	lab reset --name "${up[0]}" --quiet
}

@test "lab: all skips the nodes that a subcommand does not apply to" {
	lab up 2 --name "$T" --port 0 --no-profile 3>&-
	lab kill 2 --name "$T"
	run -0 lab pause all --name "$T"
	out "node 1 is paused"
	run -0 lab resume all --name "$T"
	out "node 1 is running again"
	run -0 lab start all --name "$T"
	out_has "node 2 is running"
	lab kill 1 --name "$T"
	run -0 lab kill all --name "$T"
	out "node 2 is killed"
	run -0 --separate-stderr lab stop all --name "$T"
	err_has "no node is running"
	run -1 --separate-stderr lab stop 1 --name "$T"
	err_has "node 1 is not running: it is killed"
	lab reset --name "$T" --quiet
}

@test "lab: the TAB key knows subcommands, nodes and labs" {
	run -0 kavka complete -- kavka lab pau
	out $'pause\tsuspend nodes (SIGSTOP)'
	run -0 kavka complete -- kavka lab stop ""
	out $'1\trunning\n2\trunning\n3\trunning\nall'
	run -0 kavka complete -- kavka lab ps --name ""
	out $'lab\t'"$XDG_STATE_HOME/kavka/labs/lab"
	run -0 kavka complete -- kavka lab lesson gr
	out $'groups\tConsumer groups'
}

@test "lab: one line says what is wrong" {
	run -2 --separate-stderr kavka lab pauze
	err "kavka lab: unknown subcommand 'pauze'; did you mean pause? (see kavka help lab)"
	run -2 --separate-stderr kavka lab stop
	err_has "a node is required: one of 1, 2 and 3, or all"
	run -2 --separate-stderr kavka lab kill 4
	err_has "node 4 does not exist (nodes: 1, 2, 3)"
	run -2 --separate-stderr kavka lab partition
	err_has "node groups are required, as in 1 2,3"
	run -2 --separate-stderr kavka lab slow 2 fast
	err_has "invalid duration 'fast': expected a value such as 200ms or 1.5s"
	run -5 --separate-stderr kavka lab ps --name labb
	err_has "lab 'labb' does not exist; did you mean lab?"
	run -1 --separate-stderr kavka lab up 5
	err_has "lab 'lab' already has 3 brokers; add more: kavka lab add --brokers 2"
	run -2 --separate-stderr kavka lab up --name "$T" --config log.retention.hour=1
	err_has "unknown broker config log.retention.hour"
	run -1 --separate-stderr kavka lab up --name "$T" --release-version 9.9
	err_has "Unknown metadata.version '9.9'"
	[ ! -e "$XDG_STATE_HOME/kavka/labs/$T" ]
	run -2 --separate-stderr kavka lab up three
	err_has "invalid number of brokers 'three': expected 1 to 63"
	run -2 --separate-stderr kavka lab up --name ../x
	err_has "a name may contain only letters"
}
