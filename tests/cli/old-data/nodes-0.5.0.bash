# shellcheck shell=bash
# The nodes of 0.5.0.tar.xz to 0.7.0.tar.xz, for their scripts and tests. Each has a directory
# of its name below the current one.

# zookeeper_configure: a ZooKeeper stand-in, and the brokers 1 and 2. Sets BROKER.
zookeeper_configure()
{
	local ports id

	read -ra ports <<<"$(free_ports 3)"
	printf '%s\n' "dataDir=$PWD/zookeeper" "clientPort=${ports[0]}" \
		clientPortAddress=127.0.0.1 >zookeeper.properties
	for id in 1 2; do
		printf '%s\n' "broker.id=$id" "listeners=PLAINTEXT://127.0.0.1:${ports[id]}" \
			"log.dirs=$PWD/$id/a,$PWD/$id/b" "zookeeper.connect=127.0.0.1:${ports[0]}" \
			log.retention.ms=-1 kavka.shards=1 >"$id.properties"
	done
	BROKER=127.0.0.1:${ports[1]},127.0.0.1:${ports[2]}
}

node_start()
{
	local name command

	for name; do
		command=(broker)
		[ "$name" != zookeeper ] || command=(zookeeper start)
		: >"$name.log"
		"$KAVKA_BIN" "${command[@]}" "$name.properties" >>"$name.log" 2>&1 3>&- &
		echo $! >"$name.pid"
	done
	for name; do
		[ "$name" = zookeeper ] || wait_for 120 grep -q 'is ready on' "$name.log"
	done
}

# node_end SIGNAL NAME...: those that are running.
node_end()
{
	local name

	for name in "${@:2}"; do
		[ -e "$name.pid" ] || continue
		kill "-$1" "$(<"$name.pid")"
		wait "$(<"$name.pid")" 2>/dev/null || [ "$1" = KILL ]
		rm "$name.pid"
	done
}

# isr_is NODE...: of the topic t.
isr_is()
{
	[ "$("$KAVKA_BIN" topics describe t -b "$BROKER" --json |
		jq -r '.partitions[0].isr | sort | join(" ")')" = "$*" ]
}
