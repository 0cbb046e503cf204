#!/usr/bin/env bats
# What a large lab costs its agent, and an idle one the disk.

load ../common
load ../grades

# traced FILE ARGUMENT...: runs kavka, and logs the files that the lab's agent opens meanwhile.
traced()
{
	local node tracer

	node=$(kavka lab ps --json | jq 'select(.node == 1).pid')
	strace -e trace=openat -p "$(cut -d ' ' -f 4 "/proc/$node/stat")" 2>"$1" 3>&- &
	tracer=$!
	wait_for 60 grep attached "$1"
	kavka "${@:2}"
	kill $tracer
	wait $tracer || true
}

@test "lab: 20 nodes start, and the agent looks up the source of a connection only for a fault" {
	needs_linux "network faults"
	need strace strace
	kavka lab up -n 20 --port 0
	[ "$(kavka lab ps --json | grep -c '"state":"running"')" = 20 ]
	kavka lab kill 20
	traced started lab start 20
	run -1 grep /proc/net/tcp started
	traced slowed lab slow 20 10ms
	grep -q /proc/net/tcp slowed
}

# Every node syncs each of them, which at Kafka's 500 ms is most of an idle lab's writes.
@test "lab: an idle quorum rarely writes a no-op record" {
	local times_ms

	has_two()
	{
		mapfile -t times_ms < <(kavka dump --cluster-metadata-decoder \
			--files state/kavka/labs/lab/node-1/data/__cluster_metadata-0/*0.log |
			sed -n 's/.*CreateTime: \([0-9]*\) .*NO_OP_RECORD.*/\1/p')
		[ ${#times_ms[@]} -ge 2 ] || { sleep 1 && false; }
	}
	kavka lab up --port 0
	wait_for 300 has_two
	# A busy machine only lengthens the interval.
	[ $((times_ms[1] - times_ms[0])) -ge 15000 ]
}
