#!/usr/bin/env bats
# If these fail, a cluster that has lost most of its controllers stays down, or loses more than it must.
# bats file_tags=slow

load common

setup()
{
	use_tools
	improvement "Apache's tools cannot recover a quorum"
	cd "$BATS_TEST_TMPDIR" || return 1
	read -r -a PORTS <<<"$(free_ports 8)"
}

teardown()
{
	local file

	[ -n "${BATS_TEST_COMPLETED:-}${BATS_TEST_SKIPPED:-}" ] || tail -n 20 ./*.log >&2
	for file in "$BATS_TEST_TMPDIR"/*.pid; do
		[ ! -e "$file" ] || kill -9 "$(cat "$file")" 2>/dev/null || true
	done
}

# node_write ID ROLES LISTENERS CONFIG...
node_write()
{
	printf '%s\n' "node.id=$1" "process.roles=$2" "listeners=$3" "log.dirs=$PWD/data$1" \
		controller.listener.names=CONTROLLER broker.session.timeout.ms=3000 \
		broker.heartbeat.interval.ms=300 kavka.shards=1 "${@:4}" >"$1.properties"
}

node_format()
{
	"$KAVKA_BIN" storage format -t kavkaRecoveryTestQuoru -c "$1.properties" "${@:2}" >/dev/null
}

node_start()
{
	local id

	for id; do
		"$KAVKA_BIN" broker "$id.properties" >>"$id.log" 2>&1 3>&- 4>&- &
		echo $! >"$id.pid"
	done
}

is_gone()
{
	! kill -0 "$(cat "$1.pid")"
}

# node_end SIGNAL ID...
node_end()
{
	local id

	for id in "${@:2}"; do
		kill "-$1" "$(cat "$id.pid")" 2>/dev/null || true
	done
	for id in "${@:2}"; do
		wait_for 120 is_gone "$id"
		rm "$id.pid"
	done
}

recover()
{
	"$KAVKA_BIN" storage recover-quorum -c 1.properties "$@" </dev/null
}

# The check has a short timeout, which a loaded machine may exceed.
finds_running()
{
	[[ $(recover --dry-run 2>&1) == *"a controller is running at 127.0.0.1:$1"* ]]
}

has_registered_controller()
{
	"$KAVKA_BIN" dump --cluster-metadata-decoder --files data1/__cluster_metadata-0/*.log >records
	grep -q REGISTER_CONTROLLER_RECORD records
}

has_voters()
{
	[ "$(kav_b quorum describe --status --json | jq '.currentVoters | length')" = "$1" ]
}

high_watermark()
{
	kav_b quorum describe --status --json | jq .highWatermark
}

has_high_watermark()
{
	[ "$(high_watermark)" -ge "$1" ]
}

has_records()
{
	[ "$(timeout 20 "$KAVKA_BIN" consumer "$1" --from-beginning --max-messages "$2" -b "$BROKER" | sort -n)" = "$(seq "$2")" ]
}

@test "recover-quorum: one of three combined nodes goes on at another address, and the others rejoin" {
	local id servers=127.0.0.1:${PORTS[3]},127.0.0.1:${PORTS[4]},127.0.0.1:${PORTS[5]}

	for id in 1 2 3; do
		node_write "$id" broker,controller \
			"PLAINTEXT://127.0.0.1:${PORTS[id - 1]},CONTROLLER://127.0.0.1:${PORTS[id + 2]}" \
			controller.quorum.bootstrap.servers="$servers" controller.quorum.auto.join.enable=true \
			broker.session.timeout.ms=4500
		node_format "$id" "$([ "$id" = 1 ] && echo --standalone || echo --no-initial-controllers)"
	done
	node_start 1 2 3
	BROKER=127.0.0.1:${PORTS[0]}
	wait_for 120 has_voters 3
	kav_b wait --brokers 3 --timeout 120s
	kav_b topics create orders --partitions 3 --replication-factor 3 --wait
	seq 30 | kav_b producer orders

	sed 's/data1$/replacement/' 1.properties >replacement.properties
	run -1 node_format replacement --standalone
	[[ $output == *"a controller is running at"* && ! -e replacement ]]
	sed "/^controller.quorum.bootstrap/s/=.*,/=/" replacement.properties >single.properties
	run -1 node_format single --standalone
	[[ $output == *"a controller is running at"* ]]
	node_format replacement --standalone --force
	run -1 node_format replacement --standalone
	[[ $output == *"already formatted"* ]]

	run recover --yes
	[ "$status" -eq 1 ]
	[[ $output == *"is locked by a running node"* ]]

	kav_b wait --in-sync --timeout 120s
	# The machines vanish without closing their connections, so they stay in the ISRs.
	: >1.log
	kill -STOP "$(cat 2.pid)" "$(cat 3.pid)"
	wait_for 120 grep -qE "resigning|has had no leader" 1.log
	node_end TERM 1
	node_end KILL 2 3
	rm -r data3
	"$KAVKA_BIN" storage export-metadata -c 2.properties --file 2.metadata
	[ "$(stat -c %a 2.metadata)" = 600 ]
	sed -i "s/:${PORTS[3]}\b/:${PORTS[6]}/g" ./*.properties

	cp -r data1 before
	run recover --dry-run --json
	[ "$(jq -c '[.source, .notCompared, .recovered]' <<<"$output")" = '[1,[2,3],false]' ]
	run recover
	[ "$status" -eq 1 ]
	[[ $output == *"Nodes not compared, which may have later changes: 2, 3."*"add --yes"* ]]
	diff -r before data1
	echo damage >>data1/__cluster_metadata-0/00000000000000000000.log
	cp data1/__cluster_metadata-0/*.log before/__cluster_metadata-0
	[ "$(recover --dry-run --json | jq '.candidates[0].damaged')" = true ]

	diff -r before/__cluster_metadata-0 "$(recover --candidate 2.metadata --yes --json | jq -r .saved)"
	# Node 1 was shut down cleanly, so no partition has to wait for the lost node.
	run -0 "$KAVKA_BIN" dump --cluster-metadata-decoder --files data1/__cluster_metadata-0/*.checkpoint
	[ "$(grep -cE '"isr":\[[12,]*\]' <<<"$output")" -eq 3 ]
	node_start 1
	wait_for 120 has_voters 1
	node_format 3 --no-initial-controllers
	node_start 2 3
	wait_for 120 has_voters 3
	kav_b wait --brokers 3 --in-sync --timeout 120s
	seq 31 60 | kav_b producer orders
	wait_for 120 has_records orders 60
}

@test "format: a running controller is no second quorum for static voters, or at the node's own loopback port" {
	local running=127.0.0.1:${PORTS[0]}

	# The check has a short timeout, which a loaded machine may exceed.
	refuses_other_port()
	{
		rm -rf data2
		[[ $(node_format 2 --standalone 2>&1) == *"a controller is running at $running"* ]]
	}

	node_write 1 controller "CONTROLLER://$running" "controller.quorum.bootstrap.servers=$running"
	node_format 1 --standalone
	node_start 1
	wait_for 120 grep -q "is ready" 1.log
	node_write 2 controller "CONTROLLER://localhost:${PORTS[1]}" \
		"controller.quorum.bootstrap.servers=$running"
	wait_for 60 refuses_other_port

	node_write 3 controller "CONTROLLER://localhost:${PORTS[0]}" \
		"controller.quorum.bootstrap.servers=$running"
	node_format 3 --standalone
	[ -e data3/meta.properties ]

	node_write 4 controller "CONTROLLER://127.0.0.1:${PORTS[1]}" \
		"controller.quorum.voters=1@$running,4@127.0.0.1:${PORTS[1]}"
	run -1 node_format 4 --standalone
	out_has "cannot specify controller.quorum.voters"
	node_format 4
	node_end TERM 1
}

@test "recover-quorum: a broker that is ahead refuses, and can then be the source" {
	local last voters=controller.quorum.voters=1@127.0.0.1:${PORTS[0]}

	node_write 1 controller "CONTROLLER://127.0.0.1:${PORTS[0]}" "$voters"
	node_write 2 broker "PLAINTEXT://127.0.0.1:${PORTS[1]}" "$voters"
	node_format 1
	node_format 2
	node_start 1
	wait_for 120 has_registered_controller
	node_end TERM 1
	cp -r data1 backup
	node_start 1 2
	BROKER=127.0.0.1:${PORTS[1]}
	kav_b wait --brokers 1 --timeout 120s
	kav_b topics create late --wait
	seq 10 | kav_b producer late

	# The broker keeps running while the controller is recovered from its backup.
	node_end KILL 1
	rm -r data1
	mv backup data1
	recover --yes
	node_start 1
	wait_for 120 is_gone 2
	rm 2.pid
	grep -q "the quorum was recovered from offset" 2.log
	[ -d data2/late-0 ]

	node_end TERM 1
	"$KAVKA_BIN" storage export-metadata -c 2.properties --file 2.metadata
	run recover --candidate 2.metadata --yes
	[ "$status" -eq 1 ]
	[[ $output == *"choose one with --from"* ]]
	run recover --candidate 2.metadata --from 1 --dry-run
	[[ $output == *"Topic late, known to node 2, is not kept."* ]]
	[[ $output != *"more recent metadata"* ]]
	run recover --candidate 2.metadata --candidate 2.metadata --dry-run
	[[ $output == *"node 2 is already a candidate"* ]]

	run recover --candidate 2.metadata --from 2 --yes
	[[ $output == *"Node 1 has more recent metadata, which is discarded."* ]]
	[[ $output == *"On node 2, remove __cluster_metadata-0/truncation-refused."* ]]
	rm data2/__cluster_metadata-0/truncation-refused
	node_start 1 2
	kav_b wait --brokers 1 --in-sync --timeout 120s
	seq 11 20 | kav_b producer late
	wait_for 120 has_records late 20

	# No producer id or leader epoch that the lost metadata could have issued is used again.
	last=$("$KAVKA_BIN" dump --files data2/late-0/00000000000000000000.log | tail -n 1)
	[[ $last =~ producerId:\ ([0-9]+).*partitionLeaderEpoch:\ ([0-9]+) ]]
	[ "${BASH_REMATCH[1]}" -ge $((1 << 32)) ]
	[ "${BASH_REMATCH[2]}" -ge $((1 << 24)) ]
}

@test "recover-quorum: an old node at an old address stops serving, unless the fence is off or has expired" {
	local fence=data1/__cluster_metadata-0/old-controllers

	node_write 1 broker,controller \
		"PLAINTEXT://127.0.0.1:${PORTS[2]},CONTROLLER://127.0.0.1:${PORTS[0]}" \
		controller.quorum.bootstrap.servers="127.0.0.1:${PORTS[0]}"
	node_format 1 --standalone
	node_start 1
	wait_for 120 grep -q "is ready" 1.log
	wait_for 120 has_registered_controller
	node_end TERM 1
	cp -r data1 old
	sed 's,/data1$,/old,' 1.properties >old.properties
	sed -i "s/:${PORTS[0]}\b/:${PORTS[1]}/g; s/:${PORTS[2]}\b/:${PORTS[3]}/" 1.properties
	run -0 recover --yes
	[[ $output == *"any quorum with its cluster id at:"*"127.0.0.1:${PORTS[0]}"*"--no-fence"* ]]
	cp "$fence" fence

	node_start old
	wait_for 120 grep -q "is ready" old.log
	wait_for 120 finds_running "${PORTS[0]}"
	[ "$(recover --no-fence --yes --json | jq -c '[.fenced, .recovered]')" = '[[],true]' ]
	run ! grep -qF 127.0.0.1 "$fence"

	sed '1s/.*/1/' fence >"$fence"
	echo metadata.max.idle.interval.ms=500 >>1.properties
	: >1.log
	node_start 1
	wait_for 120 grep -q "no longer fencing" 1.log
	BROKER=127.0.0.1:${PORTS[3]}
	kav_b wait --brokers 1 --timeout 120s
	# Four idle records take longer than the interval of the fence.
	wait_for 120 has_high_watermark $(($(high_watermark) + 4))
	node_end TERM 1
	run ! grep -q "the quorum was recovered" old.log

	cp fence "$fence"
	node_start 1
	wait_for 120 is_gone old
	rm old.pid
	grep -q "the quorum was recovered, and this broker cannot reach its leader" old.log
}

@test "recover-quorum: the gap does not expire the tombstone of a deleted tiered topic" {
	local topic

	node_write 1 broker,controller \
		"PLAINTEXT://127.0.0.1:${PORTS[1]},CONTROLLER://127.0.0.1:${PORTS[0]}" \
		controller.quorum.bootstrap.servers="127.0.0.1:${PORTS[0]}" \
		"kavka.remote.storage.url=$PWD/store" rlmm.config.remote.log.metadata.topic.num.partitions=1
	node_format 1 --standalone
	node_start 1
	BROKER=127.0.0.1:${PORTS[1]}
	kav_b wait --brokers 1 --timeout 120s
	for topic in deleted disabled; do
		kav_b topics create "$topic" --config remote.storage.enable=true --wait
	done
	kav_b topics --delete --topic deleted
	kav_b configs --alter --topic disabled --add-config remote.storage.enable=false,remote.log.delete.on.disable=true
	node_end TERM 1

	# The second recovery writes a snapshot from beyond the gap, as a running node would.
	recover --yes
	recover --yes
	"$KAVKA_BIN" dump --cluster-metadata-decoder --files data1/__cluster_metadata-0/*.checkpoint >records
	[ "$(grep -cE '"tombstoneOffset":[0-9]{10}' records)" -eq 1 ]
	# Moving that of an existing topic would orphan its later uploads.
	[ "$(grep -cE '"tombstoneOffset":[0-9]{1,9}\b' records)" -eq 1 ]
}

# Whether node 1's oldest metadata snapshot, where its log starts, is beyond that offset.
has_expired()
{
	local snapshots=(data1/__cluster_metadata-0/*.checkpoint)
	local name=${snapshots[0]##*/}

	[ "${name%-*}" -gt "$1" ]
}

# Leaves both nodes stopped: only broker 2 knows the topic "late", and controller 1 has a longer log.
lose_metadata()
{
	local end voters=controller.quorum.voters=1@127.0.0.1:${PORTS[0]}

	node_write 1 controller "CONTROLLER://127.0.0.1:${PORTS[0]}" "$voters"
	node_write 2 broker "PLAINTEXT://127.0.0.1:${PORTS[1]}" "$voters"
	node_format 1
	node_format 2
	node_start 1
	wait_for 120 has_registered_controller
	node_end TERM 1
	cp -r data1 backup
	node_start 1 2
	BROKER=127.0.0.1:${PORTS[1]}
	kav_b wait --brokers 1 --timeout 120s
	kav_b topics create late --wait
	seq 10 | kav_b producer late
	node_end TERM 2
	node_end TERM 1

	end=$(awk '{ print $1 + 0 }' data1/__cluster_metadata-0/committed-offset)
	rm -r data1
	mv backup data1
	printf '%s\n' metadata.max.idle.interval.ms=20 metadata.max.retention.bytes=1 \
		metadata.log.max.record.bytes.between.snapshots=1000 >>1.properties
	node_start 1
	wait_for 120 has_expired "$end"
	node_end TERM 1
}

@test "lost metadata: a broker refuses a restored controller whose log has expired since" {
	lose_metadata
	node_start 1
	run -1 timeout 60 "$KAVKA_BIN" broker 2.properties
	out_has "has another history"
	[ -d data2/late-0 ]
}

@test "lost metadata: a broker saves its metadata before an unverified snapshot, for recover-quorum" {
	lose_metadata
	recover --yes
	node_start 1 2
	wait_for 120 test ! -d data2/late-0
	node_end TERM 2
	node_end TERM 1
	grep -q "cannot verify" 2.log

	mv data2/late-0.*-stray data2/late-0
	mv data2/__cluster_metadata-0.*-stray.log saved
	"$KAVKA_BIN" storage export-metadata -c 2.properties --file current
	run -0 recover --candidate current --candidate saved --from 2 --yes
	out_has "chosen, stray copy"
	node_start 1 2
	wait_for 120 has_records late 10
	[ -z "$(find data2 -name '*-stray*')" ]
}

@test "corrupt metadata: each refusal names a step that works" {
	local voters=controller.quorum.voters=1@127.0.0.1:${PORTS[0]}
	local snapshot=__cluster_metadata-0/00000000000000000001-0000000001.checkpoint

	node_write 1 controller "CONTROLLER://127.0.0.1:${PORTS[0]}" "$voters"
	node_write 2 broker "PLAINTEXT://127.0.0.1:${PORTS[1]}" "$voters"
	node_format 1
	node_format 2
	node_start 1 2
	wait_for 120 "$KAVKA_BIN" topics create orders -b "127.0.0.1:${PORTS[1]}" --if-not-exists
	echo 1 | "$KAVKA_BIN" produce orders -b "127.0.0.1:${PORTS[1]}"
	node_end TERM 2
	node_end TERM 1
	echo damage | tee "data1/$snapshot" >data2/__cluster_metadata-0/quorum-state
	run -1 timeout 60 "$KAVKA_BIN" broker 1.properties
	out_has "remove this snapshot and start the node"
	run -1 timeout 60 "$KAVKA_BIN" broker 2.properties
	out_has "out of its log directory and start the node"
	mv "data1/$snapshot" data2/__cluster_metadata-0 .
	node_start 1 2
	wait_for 120 "$KAVKA_BIN" topics describe orders -b "127.0.0.1:${PORTS[1]}"
	[ "$(cat 1.log 2.log | grep -c "this node has run before")" -eq 1 ]
}

METADATA=data1/__cluster_metadata-0

# cluster_start static|dynamic COUNT: combined nodes, with ten records in "orders".
cluster_start()
{
	local id voters='' servers='' quorum format=()

	for id in $(seq "$2"); do
		voters+=,$id@127.0.0.1:${PORTS[id + 2]}
		servers+=,127.0.0.1:${PORTS[id + 2]}
	done
	quorum=("controller.quorum.voters=${voters#,}")
	if [ "$1" = dynamic ]; then
		quorum=("controller.quorum.bootstrap.servers=${servers#,}" controller.quorum.auto.join.enable=true)
		format=(--standalone)
	fi
	for id in $(seq "$2"); do
		node_write "$id" broker,controller \
			"PLAINTEXT://127.0.0.1:${PORTS[id - 1]},CONTROLLER://127.0.0.1:${PORTS[id + 2]}" \
			"${quorum[@]}"
		node_format "$id" "${format[@]}"
		[ "$1" = static ] || format=(--no-initial-controllers)
		node_start "$id"
	done
	BROKER=127.0.0.1:${PORTS[0]}
	wait_for 120 has_voters "$2"
	kav_b wait --brokers "$2" --timeout 120s
	kav_b topics create orders --replication-factor "$2" --wait
	seq 10 | kav_b producer orders
}

refuses_with()
{
	run -1 timeout 60 "$KAVKA_BIN" broker 1.properties
	out_has "$1"
}

# starts_intact ID...
starts_intact()
{
	node_start "$@"
	wait_for 120 has_records orders 10
	[ -z "$(find data1 -name 'orders-*-stray')" ]
}

replace_controller()
{
	rm -r "$METADATA" data1/meta.properties
	node_format 1 --ignore-formatted "$@"
}

@test "corrupt metadata: a single node keeps its topics by the advised steps" {
	cluster_start dynamic 1
	node_end TERM 1
	: >"$METADATA/quorum-state"
	refuses_with "remove this file and start the node"
	rm "$METADATA/quorum-state"
	starts_intact 1

	node_end TERM 1
	local segment=$METADATA/00000000000000000000.log
	printf damage | dd of="$segment" bs=1 seek=$(($(wc -c <"$segment") - 6)) conv=notrunc
	refuses_with "run kavka storage recover-quorum"
	recover --yes
	starts_intact 1
}

@test "corrupt metadata: one of three voters is replaced, and a majority is recovered" {
	cluster_start static 3
	node_end TERM 1
	: >"$METADATA/quorum-state"
	refuses_with "replace this voter with kavka storage format --ignore-formatted"
	replace_controller
	starts_intact 1

	kav_b wait --brokers 3 --in-sync --timeout 120s
	node_end TERM 1
	node_end KILL 2 3
	: >"$METADATA/quorum-state"
	refuses_with "run kavka storage recover-quorum"
	"$KAVKA_BIN" storage export-metadata -c 2.properties --file 2.metadata
	recover --candidate 2.metadata --yes
	node_start 1 2
	wait_for 120 has_voters 3
	starts_intact 3
}

@test "corrupt metadata: a voter without a majority is restored from a backup" {
	cluster_start static 3
	node_end TERM 1
	node_end KILL 2 3
	cp -r "$METADATA" backup
	: >"$METADATA/quorum-state"
	refuses_with "otherwise restore a backup"
	cp backup/* "$METADATA"
	starts_intact 1 2 3
}

@test "missing metadata: a single node refuses until it is restored, formatted again or wiped" {
	cluster_start static 1
	node_end TERM 1
	cp -r "$METADATA" backup
	rm "$METADATA"/*.log
	refuses_with "has lost its segments (restore it"
	rm "$METADATA"/*
	refuses_with "create a new cluster"
	cp backup/* "$METADATA"
	starts_intact 1

	node_end TERM 1
	replace_controller
	node_start 1
	kav_b wait --brokers 1 --timeout 120s
	node_end TERM 1
	rm -r data1/*
	node_start 1
	kav_b wait --brokers 1 --timeout 120s
}

@test "missing metadata: a single node returns to its snapshot only by recover-quorum" {
	cluster_start dynamic 1
	node_end TERM 1
	recover --yes # for its snapshot
	starts_intact 1
	node_end TERM 1
	rm "$METADATA"/*.log
	refuses_with "run kavka storage recover-quorum to return to its snapshot"
	recover --yes
	starts_intact 1
}

@test "missing metadata: the first of three voters forms no second quorum, and another one fetches it" {
	cluster_start dynamic 3
	node_end TERM 2
	rm data2/__cluster_metadata-0/*.log
	node_start 2
	BROKER=127.0.0.1:${PORTS[1]} kav_b wait --brokers 3 --in-sync --timeout 120s

	node_end TERM 1
	rm "$METADATA"/*.log
	refuses_with "if the cluster has other nodes"
	replace_controller --no-initial-controllers
	starts_intact 1
}

@test "missing metadata: the only voter of a dynamic quorum refuses whichever files are left" {
	cluster_start dynamic 1
	node_end KILL 1
	cp -r "$METADATA" backup
	find "$METADATA" -type f ! -name '*.checkpoint' -delete
	refuses_with "has lost its segments (restore it"
	rm "$METADATA"/*
	refuses_with "has lost its segments (restore it"
	rmdir "$METADATA"
	refuses_with "is missing (restore it"
	mv backup "$METADATA"
	starts_intact 1
}

@test "missing metadata: a quorum that has grown refills its first voter" {
	cluster_start dynamic 3
	wait_for 60 test ! -e data1/.kavka-only-voter
	node_end TERM 1
	rm "$METADATA"/*
	starts_intact 1
}

@test "missing metadata: the only voter is recovered from a broker's copy" {
	cluster_start static 1
	node_write 2 broker "PLAINTEXT://127.0.0.1:${PORTS[1]}" "$(grep quorum.voters 1.properties)"
	node_format 2
	node_start 2
	kav_b wait --brokers 2 --timeout 120s
	node_end TERM 2
	node_end TERM 1
	rm -r "$METADATA"
	refuses_with "recover-quorum with another node's --candidate"
	"$KAVKA_BIN" storage export-metadata -c 2.properties --file 2.metadata
	recover --candidate 2.metadata --yes
	starts_intact 1 2
}

# follow_advice COUNT: the steps that are the same for any number of voters.
follow_advice()
{
	local snapshot=$METADATA/00000000000000000001-0000000001.checkpoint

	cluster_start static "$1"
	node_end TERM 1
	echo damage >"$snapshot"
	refuses_with "remove this snapshot and start the node"
	rm "$snapshot"
	echo "log.dirs=$PWD/added,$PWD/data1" >>1.properties
	refuses_with "set metadata.log.dir=$PWD/data1"
	echo "metadata.log.dir=$PWD/data1" >>1.properties
	starts_intact 1

	node_end TERM 1
	rm -r added
	refuses_with "--ignore-formatted"
	node_format 1 --ignore-formatted
	starts_intact 1
}

@test "advice: a corrupt snapshot, reordered directories and a lost disk on a single node" {
	follow_advice 1
}

@test "advice: a corrupt snapshot, reordered directories, a lost disk and corrupt records on one of three" {
	local segment=$METADATA/00000000000000000000.log

	follow_advice 3
	node_end TERM 1
	printf damage | dd of="$segment" bs=1 seek=70 conv=notrunc
	refuses_with "replace this voter with kavka storage format --ignore-formatted"
	replace_controller
	starts_intact 1
}

@test "advice: a broker that has refused a restored controller follows it without its own metadata" {
	lose_metadata
	node_start 1
	run -1 timeout 60 "$KAVKA_BIN" broker 2.properties
	out_has "to discard it, move"
	mv data2/__cluster_metadata-0 discarded
	node_start 2
	wait_for 120 compgen -G 'data2/late-0.*-stray'
}
