#!/usr/bin/env bats
# kavka cluster retire, and other commands that name a node, in a cluster of four nodes, of which
# the first three are voters. The tests share the cluster and run in their order.
# bats file_tags=slow

load common

setup_file()
{
	local id roles ports

	use_tools
	[ "$TOOLS" = kavka ] && [ "$KAVKA_BROKER" = kavka ] || return 0
	export BATS_NO_PARALLELIZE_WITHIN_FILE=true
	cd "$BATS_FILE_TMPDIR" || return 1
	read -r -a ports <<<"$(free_ports 7)"
	for id in 1 2 3 4; do
		roles=("process.roles=broker,controller" controller.quorum.auto.join.enable=true
			"listeners=PLAINTEXT://127.0.0.1:${ports[id - 1]},CONTROLLER://127.0.0.1:${ports[id + 3]:-}")
		((id < 4)) || roles=(process.roles=broker "listeners=PLAINTEXT://127.0.0.1:${ports[3]}")
		printf '%s\n' "${roles[@]}" "node.id=$id" "log.dirs=$PWD/data$id" kavka.shards=1 \
			controller.listener.names=CONTROLLER broker.session.timeout.ms=6000 \
			"controller.quorum.bootstrap.servers=127.0.0.1:${ports[4]},127.0.0.1:${ports[5]}" \
			>"$id.properties"
		node_format "$id"
		node_start "$id"
	done
	export BROKER=127.0.0.1:${ports[0]}
	kav_b wait --brokers 4 --timeout 2m
	wait_for 120 has_voters "[1,2,3]"
}

teardown_file()
{
	local file

	for file in "$BATS_FILE_TMPDIR"/*.pid; do
		[ ! -e "$file" ] || kill -9 "$(cat "$file")" 2>/dev/null || true
	done
}

setup()
{
	improvement
	[ "$KAVKA_BROKER" = kavka ] || skip "the nodes are kavka's"
	cd "$BATS_FILE_TMPDIR" || return 1
}

node_format()
{
	"$KAVKA_BIN" storage format -t kavkaRetireTestQuorumA -c "$1.properties" \
		"$([ "$1" = 1 ] && echo --standalone || echo --no-initial-controllers)" >storage.log
}

node_start()
{
	"$KAVKA_BIN" broker "$1.properties" >>"$1.log" 2>&1 3>&- 4>&- &
	echo $! >"$1.pid"
	disown
}

is_gone()
{
	! kill -0 "$1"
}

# node_stop ID SIGNAL
node_stop()
{
	kill "-$2" "$(cat "$1.pid")"
	wait_for 60 is_gone "$(cat "$1.pid")"
	rm "$1.pid"
}

has_voters()
{
	[ "$(kav_b quorum describe --status --json | jq -c '[.currentVoters[].id] | sort')" = "$1" ]
}

is_registered()
{
	kav_b cluster list-endpoints --include-fenced-brokers --json | grep -q "^{\"id\":$1,"
}

is_unregistered()
{
	! is_registered "$1"
}

is_fenced()
{
	kav_b cluster list-endpoints --include-fenced-brokers --json |
		grep -q "^{\"id\":$1,.*\"fenced\""
}

is_cordoned()
{
	kav_b configs describe --broker "$1" | grep -q cordoned.log.dirs
}

is_throttled()
{
	kav_b configs describe --broker "$1" | grep -q throttled.rate
}

is_unthrottled()
{
	! is_throttled "$1"
}

# Whether the controller has learnt of the cordon.
refuses_replicas()
{
	! kav_b topics create probe --replica-assignment "$1" --dry-run
}

steps()
{
	jq -r '.step // empty' <<<"$output" | xargs
}

@test "cluster version shows each node's kavka release" {
	release=$(kav --version | cut -d' ' -f2)
	run -0 kav_b cluster version --json
	[ "$(jq -r .kavkaRelease <<<"$output" | xargs)" = "$release $release $release $release" ]
}

@test "elect --to: needs an in-sync replica, and changes the preferred leader" {
	kav_b topics create led --replica-assignment 1:2:3,3:1:4 --wait
	run -1 kav_b elect -t led --to 2
	out_has "broker 2 cannot lead led-1"
	run -0 kav_b elect -t led -p 0 --to 2 --dry-run
	out_has "would change from 1 to 2"
	nodes_see "$BROKER" led '.partitions[0].replicaNodes == [1,2,3]' 1 2 3 4
	run -0 kav_b elect -t led -p 0 --to 2
	out_has "the preferred leader changes from 1 to 2"
	wait_for 60 nodes_see "$BROKER" led \
		'.partitions[0] | .leaderId == 2 and .replicaNodes == [2,1,3]' 1 2 3 4
	run -0 kav_b topics describe led --broker 4 --json
	[ "$(jq -c '[.partitions[].partition]' <<<"$output")" = "[1]" ]
	kav_b topics delete led --wait
}

@test "topics list --idle: the former leader knows of an arrival" {
	kav_b topics create moved --replica-assignment 1:2 --config retention.ms=-1 --wait
	kav_b producer moved --value v --timestamp 2020-01-01T00:00:00Z
	kav_b elect --topic moved --to 2
	run -0 --separate-stderr kav_b topics list moved --idle 30d
	out ""
	kav_b topics delete moved --yes
}

@test "retire: names the throttle that a killed run has left" {
	kav_b configs set --broker 1 leader.replication.throttled.rate=20480
	wait_for 60 is_throttled 1
	run -0 --separate-stderr kav_b cluster retire 4 --dry-run
	err_has "reassign --clear-throttles"
	kav_b reassign --clear-throttles
	wait_for 60 is_unthrottled 1
	run -0 --separate-stderr kav_b cluster retire 4 --dry-run
	[[ $stderr != *throttle* ]]
}

@test "retire: a dry run, an unknown node and an impossible drain change nothing" {
	kav_b topics create orders --replica-assignment 4:1,3:4,2:3 --wait
	seq 30 | kav_b producer orders
	run -0 --separate-stderr kav_b cluster retire 4 --dry-run --json
	[ "$(steps)" = "cordon await-stop uncordon unregister-broker" ]
	run -5 kav_b cluster retire 44
	out_has "the cluster has no node 44"
	run -5 kav_b cluster retire 44 --dry-run
	run -2 kav_b cluster retire 4 --dry # only Apache's options can be abbreviated

	kav_b topics create wide -r 4 -p 1 --wait
	run -1 kav_b cluster retire 4
	out_has "wide-0 has 4 replicas"
	kav_b topics delete wide --wait
	run ! is_cordoned 4
	run -1 kav_b cluster unregister --id 4
	out_has "use cluster retire"
}

@test "retire: a broker gets no new replicas, a second run finishes, and its id can be reused" {
	run -0 --separate-stderr kav_b cluster retire 4 --no-wait --json
	[ "$(steps)" = "cordon await-stop" ]
	wait_for 60 refuses_replicas 4
	kav_b topics create late -p 8 -r 2 --wait
	node_stop 4 TERM
	wait_for 60 is_fenced 4
	run -0 kav_b cluster retire 4
	out_has "Unregistered broker 4."
	wait_for 60 is_unregistered 4
	[ -z "$(kav_b topics describe --under-replicated-partitions)" ]

	rm -r data4
	node_format 4
	node_start 4
	kav_b wait --brokers 4 --timeout 2m
	run ! is_cordoned 4
}

@test "retire: a dead broker's replicas are rebuilt from the others" {
	kav_b topics create lost --replica-assignment 4:2 --wait
	seq 10 | kav_b producer lost
	node_stop 4 KILL
	run -0 --separate-stderr kav_b cluster retire 4 --json
	[[ $(steps) = *unregister-broker ]]
	kav_b wait --in-sync
	[ "$(kav_b topics count lost)" = 10 ]
}

@test "retire: a voter is removed once it has stopped" {
	kav_b cluster retire 3 >retire.out 2>&1 3>&- &
	pid=$!
	wait_for 120 grep -q "Now stop node 3" retire.out
	has_voters "[1,2,3]"
	node_stop 3 TERM
	wait "$pid" || { cat retire.out; false; }
	grep -q "Deleted the cordon of broker 3" retire.out
	grep -q "Unregistered controller 3" retire.out
	has_voters "[1,2]"
	wait_for 60 is_unregistered 3
	[ "$(kav_b topics count orders)" = 30 ]
}

@test "retire: refuses to have one of two voters stopped" {
	run -1 kav_b cluster retire 2
	out_has "the quorum would have no majority once this voter is stopped"
	run ! is_cordoned 2
}

@test "quorum remove-controller looks up the directory id, except under Apache's name" {
	run -0 kav_b quorum remove-controller -i 2 --dry-run
	out_has "$(sed -n 's/^directory.id=//p' data2/meta.properties)"
	run ! kav_b quorum remove-controller -i 9
	out_has "node 9 is not a voter"
	run -1 kafka-metadata-quorum --bootstrap-server "$BROKER" remove-controller -i 2
	out_has "argument --controller-directory-id/-d is required"
	kav_b quorum remove-controller -i 2
}
