#!/usr/bin/env bats
# Each record is printed once despite stalls, rebalances and failovers, by kavka's console tools and
# by Apache's. The cluster has three kavka brokers.
# bats file_tags=slow

load common

setup_file()
{
	use_tools
	[ "$KAVKA_BROKER" = kavka ] || return 0
	export XDG_STATE_HOME=$BATS_FILE_TMPDIR/state XDG_CONFIG_HOME=$BATS_FILE_TMPDIR/config
	LAB=$BATS_FILE_TMPDIR/lab
	export LAB
	# Brokers are not taken for dead when the machine stands still for some seconds.
	lab up --port 0 --dir "$LAB" --config group.initial.rebalance.delay.ms=0 \
		--config broker.session.timeout.ms=9000 >/dev/null
	BROKER=$(lab ps --dir "$LAB" --json | jq -rs 'map(.address) | join(",")')
	export BROKER
}

teardown_file()
{
	[ ! -d "${LAB:-/none}" ] || lab reset --quiet --dir "$LAB" || true
}

setup()
{
	[ "$KAVKA_BROKER" = kavka ] || skip "the cluster is of kavka's nodes"
	fresh_name
	readers=()
}

teardown()
{
	local reader

	for reader in "${readers[@]}"; do
		kill "$reader" 2>/dev/null && wait "$reader"
	done
	lab start --quiet --dir "$LAB" 2>/dev/null || true
}

lab()
{
	timeout 60 "$KAVKA_BIN" lab "$@" 3>&-
}

# make TOPIC [OPTION...]: and every broker knows it.
make()
{
	wait_for 30 topics --create --if-not-exists --topic "$@"
	wait_for 30 is_everywhere "$1"
}

is_everywhere()
{
	local address

	for address in ${BROKER//,/ }; do
		kcat -b "$address" -L -t "$1" | grep 'with [1-9][0-9]* partitions' || return
	done
}

# read_to FILE [OPTION ...]: a member of the group, in the background.
read_to()
{
	local file=$1

	shift
	kafka-console-consumer --bootstrap-server "$BROKER" --topic "$T" --group "$T" \
		--command-property auto.offset.reset=earliest \
		--command-property metadata.max.age.ms=500 "$@" >"$file" 2>"$file.err" 3>&- &
	readers+=($!)
}

# stop_reader NUMBER: in good order.
stop_reader()
{
	kill "${readers[$1]}"
	wait "${readers[$1]}" || true
	unset "readers[$1]"
}

has_lines()
{
	[ "$(cat "${@:2}" | wc -l)" -ge "$1" ]
}

# each_once COUNT FILE ...: 1 to COUNT, nothing twice, nothing missing.
each_once()
{
	diff <(sort -n "${@:2}") <(seq "$1") >differences || {
		head -20 differences
		return 1
	}
}

@test "delivered: to a reader who stands still for longer than the session of the group" {
	make "$T" --partitions 3
	# More than pipes hold.
	seq 100000 | put "$T"
	mkfifo pipe
	exec {slow}<>pipe
	read_to pipe --command-property session.timeout.ms=10000 \
		--command-property heartbeat.interval.ms=1000 --timeout-ms 40000
	IFS= read -ru "$slow" first
	sleep 13
	timeout 60 head -n 99999 <&"$slow" >rest
	stop_reader 0	# first: without a reader it ends by itself
	exec {slow}<&-
	each_once 100000 <(printf '%s\n' "$first") rest
}

@test "delivered: of a topic that grows" {
	make "$T" --partitions 1
	seq 1000 | put "$T"
	read_to got
	wait_for 60 has_lines 1000 got
	topics --alter --topic "$T" --partitions 4
	{
		# The producer has begun with one partition, and hears of the others.
		seq 1001 1100 | sed 's/.*/&:&/'
		for ((next = 1101; next <= 2000; next++)); do
			got "$T" -f '%p\n' | grep -q '[1-3]' && break
			echo "$next:$next"
		done
		seq "$next" 3000 | sed 's/.*/&:&/'
	} | producer --topic "$T" --reader-property parse.key=true --reader-property key.separator=: \
		--command-property metadata.max.age.ms=500
	wait_for 60 has_lines 3000 got
	stop_reader 0
	each_once 3000 got
	# Keys lie where Java's clients look for them.
	make "$T-keys" --partitions 4
	seq 2001 3000 | sed 's/.*/&:&/' | put "$T-keys" -K : -X partitioner=murmur2
	cmp <(got "$T" -f '%p %s\n' | awk '$2 > 2000' | sort) <(got "$T-keys" -f '%p %s\n' | sort)
}

@test "delivered: while members come and go" {
	make "$T" --partitions 6
	read_to one
	# Until all have come.
	for ((i = 0; i < 1000; i++)); do
		[ ! -e enough ] || break
		seq $((i * 100 + 1)) $((i * 100 + 100))
		echo $((i * 100 + 100)) >count
		sleep 0.1
	done | kcat -q -X log_level=3 -b "$BROKER" -P -t "$T" -X acks=all &
	sender=$!
	wait_for 40 has_lines 1000 one
	read_to two
	wait_for 40 has_lines 100 two
	stop_reader 0
	read_to three
	wait_for 40 has_lines 100 three
	touch enough
	wait "$sender"
	wait_for 40 has_lines "$(cat count)" one two three
	stop_reader 1
	stop_reader 2
	each_once "$(cat count)" one two three
}

# The last one: leaders go back to their places some seconds later. A member that has left just before
# its coordinator moves is waited for until its session ends, with Apache's broker too.
@test "delivered: while leaders move and a broker dies" {
	make "$T" --partitions 6 --replication-factor 3
	read_to got
	{
		seq 1 1000
		sleep 1
		lab kill 2 --quiet --dir "$LAB" >&2
		seq 1001 2000
		sleep 1
		lab start 2 --quiet --dir "$LAB" >&2
		seq 2001 3000
		sleep 1
		lab stop 3 --quiet --dir "$LAB" >&2
		seq 3001 4000
	} | producer --topic "$T" --command-property acks=all --command-property retries=1000
	wait_for 60 has_lines 4000 got
	lab start 3 --quiet --dir "$LAB"
	stop_reader 0
	each_once 4000 got
}
