#!/usr/bin/env bats
# kavka broker: starting with and without a file, stopping, coming back, refusing what is wrong.
# bats file_tags=slow

load common

setup_file()
{
	use_tools
}

setup()
{
	[ "$KAVKA_BROKER" = kavka ] || skip "of kavka's own broker"
	fresh_name
	PORT=$(free_ports 1)
	BROKER=127.0.0.1:$PORT
	PID=
}

teardown()
{
	[ -z "$PID" ] || kill -KILL "$PID" 2>/dev/null || true
	[ -z "${CONTROLLER_PID:-}" ] || kill -KILL "$CONTROLLER_PID" 2>/dev/null || true
	[ -z "${MOUNT_PID:-}" ] || kill -KILL "$MOUNT_PID" 2>/dev/null || true
}

# start_broker ARGS...: in the background, until it says that it is ready.
start_broker()
{
	rm -f out err	# those of the last start must not be taken for this one's
	"$KAVKA_BIN" broker "$@" >out 2>err 3>&- &
	PID=$!
	wait_for 60 is_ready_or_gone
	grep -q 'is ready on' out || { cat out err >&2; return 1; }
}

is_ready_or_gone()
{
	grep -qs 'is ready on' out || ! kill -0 "$PID"
}

# stopped SIGNAL: the exit status of the broker after that signal.
stopped()
{
	kill "-$1" "$PID"
	status=0
	wait "$PID" || status=$?
	PID=
	[ "$status" -eq 0 ] || { echo "status $status"; tail -n 20 err; }
}

@test "broker --listen --data: one line when ready, with address, directory, cluster and time" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	[[ "$(cat out)" =~ ^"kavka broker 1 is ready on $BROKER, data in $PWD/data, cluster id "[A-Za-z0-9_-]{22}", started in "[0-9]+" ms"$ ]] || { cat out; false; }
	grep -q '^node.id=1$' data/meta.properties
	grep -F '[KafkaRaftServer nodeId=1] Kafka Server started' err
	grep 'two racks.*broker.rack.*kavka.flush.unreplicated.enable=false' err
}

@test "broker: a container's own boot id is not taken for the machine's" {
	local path=/proc/sys/kernel/random/boot_id

	needs_linux "boot ids"
	cp /proc/sys/kernel/random/uuid id
	unshare -rm mount --bind id "$path" 2>/dev/null || skip "no mount namespaces here"
	unshare -rm sh -c "mount --bind id $path"' && exec "$@"' sh \
		"$KAVKA_BIN" broker --listen "$BROKER" --data "$PWD/data" >out 2>err 3>&- &
	PID=$!
	wait_for 60 is_ready_or_gone
	[ -f data/.kavka-boot-id ]
	[ ! -s data/.kavka-boot-id ]
}

@test "broker: the journal restores a lost tail, which cat and dump report until then" {
	local segment=data/events-0/00000000000000000000.log size

	start_broker --listen "$BROKER" --data "$PWD/data" --override kavka.shards=3
	echo one | "$KAVKA_BIN" producer events -b "$BROKER"
	size=$(wc -c <"$segment")
	# A sync that is pending for the new partition may take a record along.
	until compgen -G 'data/kavka.journal.*'; do
		size=$(wc -c <"$segment")
		echo more | "$KAVKA_BIN" producer events -b "$BROKER"
	done
	stopped KILL
	"$KAVKA_BIN" cat data/events-0 >written
	truncate -s "$size" "$segment"
	run -7 "$KAVKA_BIN" cat data
	out_has "data/events-0: the newest records are only in the journal"
	run -0 "$KAVKA_BIN" dump "$segment"
	out_has "data/events-0: the newest records are only in the journal"

	start_broker --listen "$BROKER" --data "$PWD/data" --override kavka.shards=1
	"$KAVKA_BIN" consumer events --exit -b "$BROKER" | cmp - written
	grep 'bytes of records from the journal' err
	seq 2 | xargs -I{} sh -c "echo {} | '$KAVKA_BIN' producer events -b '$BROKER'"
	stopped TERM
	[ -z "$(find data -name 'kavka.journal.*' -o -name '*.deleted')" ]
}

# Mounts 24 MiB at $DISK.
mount_small_disk()
{
	mkdir disk
	unshare -rm mount -t tmpfs none disk 2>/dev/null || skip "no mount namespaces here"
	unshare -rm sh -c 'mount -t tmpfs -o size=24m none disk && touch mounted && exec sleep 600' 3>&- &
	MOUNT_PID=$!
	wait_for 20 test -e mounted
	DISK=/proc/$MOUNT_PID/cwd/disk
}

@test "broker: deletes a topic that came with a container's image" {
	local mount='mount -t tmpfs none layers && cp -a image layers && mkdir layers/upper layers/work &&
		mount -t overlay -o lowerdir=layers/image,upperdir=layers/upper,workdir=layers/work,userxattr none data'

	mkdir image layers data
	unshare -rm sh -c "$mount" 2>/dev/null || skip "no overlayfs in mount namespaces here"
	start_broker --listen "$BROKER" --data "$PWD/image"
	echo old | "$KAVKA_BIN" producer seeded -b "$BROKER"
	stopped TERM
	unshare -rm sh -c "$mount"' && touch mounted && exec sleep 600' 3>&- &
	MOUNT_PID=$!
	wait_for 20 test -e mounted
	start_broker --listen "$BROKER" --data "/proc/$MOUNT_PID/cwd/data"
	"$KAVKA_BIN" topics delete seeded --wait -b "$BROKER"
	echo new | "$KAVKA_BIN" producer seeded -b "$BROKER"
	[ "$("$KAVKA_BIN" consumer seeded --exit -b "$BROKER")" = new ]
	ls "/proc/$MOUNT_PID"/cwd/data/seeded-0.*-delete/00000000000000000000.log
	stopped TERM
	[ "$status" -eq 0 ]
}

@test "broker: starts on a disk without a free block, and delete-records frees it" {
	needs_linux "preallocation"
	mount_small_disk
	start_broker --listen "$BROKER" --data "$DISK/data"
	seq -f %01000g 5000 | "$KAVKA_BIN" producer events -b "$BROKER"
	stopped KILL
	run ! cp /dev/zero "$DISK/filler"
	start_broker --listen "$BROKER" --data "$DISK/data"
	run ! cp /dev/zero "$DISK/filler2"
	truncate -s -256K "$DISK/filler2"
	echo '{"partitions":[{"topic":"events","partition":0,"offset":-1}],"version":1}' >offsets.json
	kafka-delete-records --bootstrap-server "$BROKER" --offset-json-file offsets.json
	wait_for 60 test ! -e "$DISK/data/events-0/00000000000000000000.log"
	wait_for 60 test ! -e "$DISK/data/events-0/00000000000000000000.log.deleted"
	echo again | "$KAVKA_BIN" producer events -b "$BROKER"
}

@test "broker: a directory without room for its journal's records stays offline, and keeps them" {
	local segment

	mount_small_disk
	set -- --listen "$BROKER" --data "$PWD/data" --override "log.dirs=$PWD/data,$DISK/data"
	start_broker "$@"
	"$KAVKA_BIN" topics create events -p 2 --wait -b "$BROKER"
	segment=$(echo "$DISK"/data/events-?/*0.log)
	"$KAVKA_BIN" producer events -p 0 --value first -b "$BROKER"
	"$KAVKA_BIN" producer events -p 1 --value first -b "$BROKER"
	cp "$segment" synced # the next records fit into the journal of so small a disk
	seq -f %03000g 4 | "$KAVKA_BIN" producer events -p 0 --sync -b "$BROKER"
	seq -f %03000g 4 | "$KAVKA_BIN" producer events -p 1 --sync -b "$BROKER"
	stopped KILL
	cp synced "$segment"
	: >"$DISK/data/.lock" # the ballast
	run ! cp /dev/zero "$DISK/filler"
	start_broker "$@"
	grep -q "is offline: .* do not remove kavka.journal" err
	stopped TERM
	rm "$DISK/filler"
	start_broker "$@"
	[ "$("$KAVKA_BIN" topics count events -b "$BROKER")" = 10 ]
}

@test "broker: kcat's idempotent producer loses nothing on a disk that fills and empties" {
	mount_small_disk
	start_broker --listen "$BROKER" --data "$DISK/data"
	"$KAVKA_BIN" topics create events --wait -b "$BROKER"
	# Beside the reserve of 1,229 KiB, there is room for all records but the first.
	run ! cp /dev/zero "$DISK/filler"
	truncate -s -1700K "$DISK/filler"
	{ printf '%0900000d\n' 0 && seq 20; } >records
	timeout 120 kcat -P -b "$BROKER" -t events -X enable.idempotence=true \
		-X batch.num.messages=1 -d msg -l records 2>kcat.log 3>&- &
	local producer=$!
	wait_for 60 awk '/Disk error|delivered/ { responses++ } END { exit responses < 3 }' kcat.log
	rm "$DISK/filler"
	wait "$producer"
	timeout 60 kcat -C -b "$BROKER" -t events -e -q | cmp - records
}

@test "broker: without a file, refuses an emptied metadata directory" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	echo x | "$KAVKA_BIN" producer events -b "$BROKER"
	stopped TERM
	rm data/__cluster_metadata-0/*
	run -1 timeout 60 "$KAVKA_BIN" broker --listen "$BROKER" --data "$PWD/data"
	out_has "has lost its segments (restore it"
	[ -d data/events-0 ]
}

@test "broker: without a file, corrupt metadata is recovered with the manual's properties" {
	local segment=data/__cluster_metadata-0/00000000000000000000.log

	start_broker --listen "$BROKER" --data "$PWD/data"
	echo x | "$KAVKA_BIN" producer events -b "$BROKER"
	stopped TERM
	printf damage | dd of="$segment" bs=1 seek=$(($(wc -c <"$segment") - 6)) conv=notrunc
	run -1 timeout 60 "$KAVKA_BIN" broker --listen "$BROKER" --data "$PWD/data"
	out_has "run kavka storage recover-quorum"
	sed -n '/^process.roles=/,/^controller.quorum/p' "$BATS_TEST_DIRNAME/../../docs/recovery.md" |
		sed "s|^log.dirs=.*|log.dirs=$PWD/data|" >node.properties
	# Another test's broker may have taken port 9093.
	"$KAVKA_BIN" storage recover-quorum -c node.properties --no-fence --yes
	start_broker --listen "$BROKER" --data "$PWD/data"
	[ "$("$KAVKA_BIN" consumer events --from-beginning --exit -b "$BROKER")" = x ]
}

@test "broker: a streams topology with very many invalid topic names gets a bounded error" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	run timeout 60 "$KAVKA_BIN" api -b "$BROKER" StreamsGroupHeartbeat "$(jq -nc '{groupId: "g",
		topology: {subtopologies: [{sourceTopics: [range(10000) | "?"]}]}}')"
	[[ "$output" == *"Topic names ?,?,"* ]]
	[ "${#output}" -lt 18000 ]
}

# start_exposed OPTION...: on all addresses, in a network of its own, which has none but loopback.
start_exposed()
{
	unshare -rn true 2>/dev/null || skip "no network namespaces here"
	rm -f out err
	# shellcheck disable=SC2016 # the inner shell's
	unshare -rn bash -c 'ip link set lo up && exec "$0" broker "$@"' \
		"$KAVKA_BIN" --data "$PWD/data" "$@" >out 2>err 3>&- &
	PID=$!
	wait_for 60 is_ready_or_gone
	grep -q 'is ready on' out || { cat out err >&2; return 1; }
}

# advertised_host HOSTS_LINE: what a listener without a host advertises on the machine kafka-0.
advertised_host()
{
	printf '127.0.0.1 localhost\n%s\n' "$1" >hosts
	# shellcheck disable=SC2016 # the inner shell's
	unshare -rnmu --pid --fork --mount-proc --kill-child bash -ec '
		ip link set lo up
		ip address add 192.0.2.1 dev lo
		hostname kafka-0
		mount --bind hosts /etc/hosts
		"$0" broker --data "$PWD/data" --listen :9092 >out 2>err &
		"$0" wait -b 127.0.0.1:9092 --quiet
		"$0" api -b 127.0.0.1:9092 Metadata {} --json | jq -r ".brokers[0].host"' \
		"$KAVKA_BIN" 3>&-
}

@test "broker: a listener without a host advertises the fully qualified host name" {
	unshare -rnmu --pid --fork --mount-proc mount --bind /dev/null /etc/hosts 2>/dev/null ||
		skip "no namespaces here"
	[ "$(advertised_host '192.0.2.1 kafka-0.kafka.shop.svc kafka-0')" = kafka-0.kafka.shop.svc ]
	[ "$(advertised_host '192.0.2.1 other.example kafka-0')" = kafka-0 ]
	[ "$(advertised_host '127.0.1.1 kafka-0.localdomain kafka-0')" = kafka-0 ]
}

@test "broker: says so when others can use it without a login" {
	start_broker --data "$PWD/data" --listen "$BROKER"
	run ! grep 'without authentication' err
	stopped TERM
	start_exposed --listen 0.0.0.0:9092 --advertise localhost:9092
	[ "$(grep -c 'listener PLAINTEXT accepts remote clients without authentication (' err)" -eq 1 ]
	stopped TERM
}

@test "broker: without a file, a login on all listeners is not bypassed by a port or a file" {
	local jaas='org.apache.kafka.common.security.plain.PlainLoginModule required'
	local login=(--override sasl.enabled.mechanisms=PLAIN --override
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=$jaas user_a=\"b\";")

	port_count()
	{
		ss -Hltnp | grep "pid=$PID," | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u | wc -l
	}
	umask 022
	printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.{mechanism=PLAIN,username=a,password=b} >a
	start_broker --listen "SASL_PLAINTEXT://$BROKER" --data private "${login[@]}"
	[ "$(port_count) $(stat -c %a private)" = "1 700" ]
	"$KAVKA_BIN" topics create "$T" -b "$BROKER" --command-config a --wait
	stopped TERM
	start_broker --listen "SASL_PLAINTEXT://$BROKER,CONTROLLER://127.0.0.1:$(free_ports 1)" \
		--override listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT \
		--data private "${login[@]}"
	[ "$(port_count)" = 2 ]
	stopped TERM
	start_broker --listen "$BROKER" --data open
	[ "$(port_count) $(stat -c %a open)" = "2 755" ]
}

@test "broker: with a file, a node whose clients need a login hides its data from other accounts" {
	local module=org.apache.kafka.common.security.plain.PlainLoginModule
	local id=MkU3OEVBNTcwNTJENDM2Qk controller

	controller=127.0.0.1:$(free_ports 1)
	# configure PROTOCOL DIRECTORY
	configure()
	{
		printf '%s\n' process.roles=broker,controller node.id=1 "log.dirs=$PWD/$2" \
			"listeners=CLIENT://$BROKER,CONTROLLER://$controller" \
			"controller.quorum.bootstrap.servers=$controller" \
			"listener.security.protocol.map=CLIENT:$1,CONTROLLER:PLAINTEXT" \
			controller.listener.names=CONTROLLER inter.broker.listener.name=CLIENT \
			sasl.{enabled.mechanisms,mechanism.inter.broker.protocol}=PLAIN \
			"listener.name.client.plain.sasl.jaas.config=$module required username=a password=b user_a=b;" \
			>node.properties
	}
	umask 022
	configure PLAINTEXT open
	"$KAVKA_BIN" storage format -c node.properties -t "$id" --standalone
	configure SASL_PLAINTEXT apache
	kafka-storage format -c node.properties -t "$id" --standalone
	configure SASL_PLAINTEXT parent/secured
	"$KAVKA_BIN" storage format -c node.properties -t "$id" --standalone
	start_broker node.properties
	stopped TERM
	[ "$(stat -c %a open apache parent parent/secured | xargs)" = "755 755 755 750" ]
	[ -z "$(find parent/secured -perm /o=rwx)" ]
}

@test "broker: no response has what a config provider resolves in a dynamic config" {
	local class=org.apache.kafka.common.config.provider.FileConfigProvider
	local configs=(timeout 60 kafka-configs --bootstrap-server "$BROKER" --broker 1)

	echo word=Swordfish >private
	start_broker --listen "$BROKER" --data data --override config.providers=f \
		--override "config.providers.f.class=$class"
	run ! "${configs[@]}" --alter --add-config "log.retention.ms=\${f:$PWD/private:word}"
	[[ $output == *"Invalid value \${f:$PWD/private:word} for configuration log.retention.ms"* ]]
	[[ $output != *Swordfish* ]]
	run ! "${configs[@]}" --alter --add-config "listeners=\${f:$PWD/private:word}://$BROKER"
	[[ $output == *"see the log of broker 1"* && ${output,,} != *swordfish* ]]
	"${configs[@]}" --alter --add-config \
		"listener.name.a.ssl.provider=\${f:$PWD/private:word},ssl.provider=\${f:$PWD/private:word}"
	wait_for 60 eval '"${configs[@]}" --describe --all | grep " ssl.provider=null sensitive=true"'
	run -0 "${configs[@]}" --describe --all
	[[ $output != *Swordfish* ]]
}

@test "broker: SIGTERM, SIGINT and SIGHUP end it in order, exit 0" {
	for signal in TERM INT HUP; do
		start_broker --listen "$BROKER" --data "$PWD/data"
		stopped "$signal"
		[ "$status" -eq 0 ]
		[ -e data/.kafka_cleanshutdown ]
	done
}

@test "broker: a second signal right after the first, as from systemd, still ends it in order" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	# Different signals to a stopped process: they neither merge nor drift apart.
	kill -STOP "$PID"
	kill -INT "$PID"
	kill -TERM "$PID"
	stopped CONT
	[ "$status" -eq 0 ]
	[ -e data/.kafka_cleanshutdown ]
}

@test "broker: kafka-server-start writes server.log to an explicit LOG_DIR" {
	printf '%s\n' node.id=1 process.roles=broker,controller log.dirs=data \
		"listeners=PLAINTEXT://$BROKER,CONTROLLER://127.0.0.1:$(free_ports 1)" \
		controller.listener.names=CONTROLLER controller.quorum.bootstrap.servers=127.0.0.1:1 >file
	kafka-storage format --standalone -t q1Sh-9_ISia_zwGINzRvyQ -c file
	LOG_DIR=var/log/kafka "$KAVKA_BIN" kafka-server-start file >out 2>err 3>&- &
	PID=$!
	wait_for 60 is_ready_or_gone
	grep 'Kafka Server started' var/log/kafka/server.log
}

@test "broker: output that is redirected to server.log has each line once" {
	printf '%s\n' node.id=1 process.roles=broker,controller log.dirs=data \
		"listeners=PLAINTEXT://$BROKER,CONTROLLER://127.0.0.1:$(free_ports 1)" \
		controller.listener.names=CONTROLLER controller.quorum.bootstrap.servers=127.0.0.1:1 >file
	kafka-storage format --standalone -t q1Sh-9_ISia_zwGINzRvyQ -c file
	LOG_DIR=. "$KAVKA_BIN" kafka-server-start file >>server.log 2>&1 3>&- &
	PID=$!
	wait_for 60 grep -q 'Kafka Server started' server.log
	stopped TERM
	[ "$(grep -c 'Kafka Server started' server.log)" -eq 1 ]
}

@test "broker: denies a description of quotas or SCRAM credentials with Apache's message" {
	start_broker --listen "$BROKER" --data "$PWD/data" \
		--override allow.everyone.if.no.acl.found=true \
		--override authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
	kafka-acls --bootstrap-server "$BROKER" --add --cluster --allow-principal User:ANONYMOUS \
		--operation ClusterAction || true
	is_denied()
	{
		"$KAVKA_BIN" api -b "$BROKER" --json "$1" {} | jq -ne 'input | .errorCode == 31 and .errorMessage == null'
	}
	wait_for 30 is_denied DescribeClientQuotas
	wait_for 30 is_denied DescribeUserScramCredentials
	run kafka-configs --bootstrap-server "$BROKER" --alter --client c --add-config consumer_byte_rate=1
	out_has "ClusterAuthorizationException: Cluster authorization failed."
}

is_unmarked()
{
	[ ! -e data/.kafka_cleanshutdown ]
}

@test "broker: SIGTERM ends it in order before it is ready, and the next start has nothing to recover" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	put "$T" <<<x
	stopped TERM
	# It waits for a controller that is not there.
	mv data/__cluster_metadata-0 metadata
	"$KAVKA_BIN" broker --listen "$BROKER" --data "$PWD/data" --override process.roles=broker \
		--override controller.listener.names=CONTROLLER \
		--override "controller.quorum.voters=9@127.0.0.1:$(free_ports 1)" >out 2>err 3>&- &
	PID=$!
	wait_for 20 is_unmarked
	stopped TERM
	[ "$status" -eq 0 ]
	[ ! -s out ]
	[ -e data/.kafka_cleanshutdown ]
	rm -rf data/__cluster_metadata-0
	mv metadata data/__cluster_metadata-0
	start_broker --listen "$BROKER" --data "$PWD/data"
	run -0 got "$T"
	out x
	run ! grep 'by recovery' err
}

@test "broker: a stop leaves a snapshot of much metadata, and the next start has everything" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	"$KAVKA_BIN" topics -b "$BROKER" --create --topic "$T" --partitions 5000
	stopped TERM
	# In any epoch: during a slow stop, the only voter elects itself again.
	ls data/__cluster_metadata-0/*[1-9]*-*.checkpoint
	start_broker --listen "$BROKER" --data "$PWD/data"
	[ "$("$KAVKA_BIN" topics -b "$BROKER" --describe --topic "$T" | grep -c 'Leader: 1')" -eq 5000 ]
	# kcat needs many seconds of CPU time to consume from all partitions.
	put "$T" -p 4999 <<<x
	run -0 got "$T" -p 4999
	out x
}

has_dead_letter()
{
	[ "$(got "dlq.$T" 2>/dev/null)" = bad ]
}

@test "broker: a record that a share group rejects lies in the dead letter queue, also after a stop" {
	start_broker --listen "$BROKER" --data "$PWD/data" \
		--override errors.deadletterqueue.auto.create.topics.enable=true \
		--override group.share.min.heartbeat.interval.ms=300 \
		--override group.share.heartbeat.interval.ms=300
	put "$T" <<<bad
	"$KAVKA_BIN" configs --bootstrap-server "$BROKER" --alter --entity-type groups \
		--entity-name "$T" --add-config "share.auto.offset.reset=earliest,\
errors.deadletterqueue.topic.name=dlq.$T,errors.deadletterqueue.copy.record.enable=true"
	run -0 --separate-stderr "$KAVKA_BIN" share-consumer "$T" -b "$BROKER" -G "$T" \
		--max-messages 1 --reject
	wait_for 20 has_dead_letter
	stopped TERM
	[ "$status" -eq 0 ]
	start_broker --listen "$BROKER" --data "$PWD/data"
	run -0 got "dlq.$T"
	out bad
}

@test "broker: records and topics are there after a stop, and after kill -9" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	seq 1 1000 | put "$T"
	id=$(topics --describe --topic "$T" | sed -n 's/.*TopicId: \([^\t]*\).*/\1/p')
	stopped TERM
	start_broker --listen "$BROKER" --data "$PWD/data"
	seq 1001 2000 | put "$T"
	stopped KILL
	start_broker --listen "$BROKER" --data "$PWD/data"
	run -0 got "$T"
	out "$(seq 1 2000)"
	[ "$(topics --describe --topic "$T" | sed -n 's/.*TopicId: \([^\t]*\).*/\1/p')" = "$id" ]
}

is_without()
{
	! grep -q "$1" "$2"
}

@test "broker: a topic made anew loses nothing below the start of the one that was deleted" {
	start_broker --listen "$BROKER" --data "$PWD/data" \
		--override log.flush.offset.checkpoint.interval.ms=100
	seq 1 1000 | put "$T"
	printf '{"version":1,"partitions":[{"topic":"%s","partition":0,"offset":900}]}' "$T" >starts
	"$KAVKA_BIN" delete-records --bootstrap-server "$BROKER" --offset-json-file starts
	wait_for 20 grep -q "^$T 0 900" data/log-start-offset-checkpoint
	stopped TERM
	start_broker --listen "$BROKER" --data "$PWD/data"	# the next files are a minute away
	topics --delete --topic "$T"
	topics --create --topic "$T"
	wait_for 20 is_without "$T 0 900" data/log-start-offset-checkpoint
	seq 1 500 | put "$T"
	stopped KILL
	start_broker --listen "$BROKER" --data "$PWD/data"
	run -0 got "$T"
	out "$(seq 1 500)"
}

@test "broker: a torn last batch is cut off at start, what stood before it stays" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	seq 1 100 | put "$T" -X linger.ms=0 -X batch.num.messages=10
	stopped KILL
	log=data/$T-0/00000000000000000000.log
	[ -s "$log" ]
	printf 'torn bytes at the end of the log' | dd of="$log" bs=1 oflag=append conv=notrunc status=none
	start_broker --listen "$BROKER" --data "$PWD/data"
	seq 101 110 | put "$T"
	run -0 got "$T"
	out "$(seq 1 110)"
}

@test "broker FILE.properties: Apache's file, with overrides" {
	cat >server.properties <<-CONF
	process.roles=broker,controller
	node.id=5
	controller.quorum.voters=5@127.0.0.1:$(free_ports 1)
	listeners=PLAINTEXT://$BROKER,CONTROLLER://127.0.0.1:0
	controller.listener.names=CONTROLLER
	log.dirs=$PWD/one,$PWD/two
	num.partitions=2
	CONF
	sed -i "s/CONTROLLER:\/\/127.0.0.1:0/CONTROLLER:\/\/$(sed -n 's/^controller.quorum.voters=5@//p' server.properties)/" server.properties
	start_broker server.properties --override num.partitions=4
	put "$T" <<<x
	run -0 kcat -b "$BROKER" -L -t "$T"
	out_has "topic \"$T\" with 4 partitions"
	out_has "broker 5 at $BROKER"
	grep -q '^node.id=5$' one/meta.properties
	grep -q '^node.id=5$' two/meta.properties
}

# start_role ROLE NODE-ID LISTENER CONTROLLER: the broker sends no heartbeat once it is ready.
start_role()
{
	cat >"$1.properties" <<-CONF
	process.roles=$1
	node.id=$2
	listeners=$3
	controller.quorum.voters=1@$4
	controller.listener.names=CONTROLLER
	log.dirs=$PWD/$1
	broker.heartbeat.interval.ms=600000
	broker.session.timeout.ms=1200000
	CONF
	kafka-storage format -c "$1.properties" -t b3RoZXItY2x1c3Rlci0wMQ
	start_broker "$1.properties"
}

# Version 1, for no topics, on descriptor 8.
send_metadata()
{
	printf '\0\0\0\016\0\3\0\1\0\0\0\1\377\377\0\0\0\0' >&8
}

lists_no_broker()
{
	local size

	send_metadata
	size=$(timeout 60 head -c 4 <&8 | od -An -td4 --endian=big)
	[ "$(timeout 60 head -c $((size)) <&8 | od -An -td4 --endian=big -j4 -N4)" -eq 0 ]
}

@test "broker: a fenced broker that is stopping closes the connection instead of listing nobody" {
	local controller epoch

	controller=127.0.0.1:$(free_ports 1)
	start_role controller 1 "CONTROLLER://$controller" "$controller"
	CONTROLLER_PID=$PID
	mv err controller.log
	start_role broker 2 "PLAINTEXT://$BROKER" "$controller"
	epoch=$(sed -n 's/.*broker 2 registered with epoch \([0-9]*\).*/\1/p' controller.log)
	exec 8<>"/dev/tcp/127.0.0.1/$PORT"
	"$KAVKA_BIN" api -b "$BROKER" --broker "$controller" BrokerHeartbeat \
		"{\"brokerId\": 2, \"brokerEpoch\": $epoch, \"wantFence\": true}"
	wait_for 20 lists_no_broker
	# The controlled shutdown waits for the controller, with its connections open.
	kill -STOP "$CONTROLLER_PID"
	kill -TERM "$PID"
	wait_for 20 bash -c "! : <>/dev/tcp/127.0.0.1/$PORT"
	send_metadata
	timeout 60 head -c 4 <&8 >response
	[ ! -s response ]
}

@test "broker: an unknown config is named with its near miss, the broker starts all the same" {
	start_broker --listen "$BROKER" --data "$PWD/data" --override log.segment.byte=1048576
	grep -q "unknown config 'log.segment.byte' (did you mean 'log.segment.bytes'?)" err
}

@test "broker: a value out of range is refused with the range, exit 1" {
	run --separate-stderr timeout 20 "$KAVKA_BIN" broker --data "$PWD/data" --override log.segment.bytes=3
	expect 1
	err_has "log.segment.bytes"
	err_has "at least 1048576"
}

@test "broker: a port that is taken is one clear line, exit not 0" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	run --separate-stderr timeout 20 "$KAVKA_BIN" broker --listen "$BROKER" --data "$PWD/other"
	[ "$status" -ne 0 ]
	[ "$status" -ne 124 ]
	err_has "$BROKER"
	err_has "Address already in use"
}

@test "broker: a data directory in use by another broker is refused" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	run --separate-stderr timeout 20 "$KAVKA_BIN" broker --listen "127.0.0.1:$(free_ports 1)" --data "$PWD/data"
	[ "$status" -ne 0 ]
	[ "$status" -ne 124 ]
	err_has "$PWD/data"
}

@test "broker: bytes that are no request close that connection only" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	for bytes in 'GET / HTTP/1.0\r\n\r\n' '\377\377\377\377' '\177\377\377\377xxxx' '\0\0\0\4\0\0\0\0' '\0\0\0\012\0\22\0\3junkju'; do
		{ exec 9<>"/dev/tcp/127.0.0.1/$PORT"; } 2>/dev/null
		# shellcheck disable=SC2059  # the escapes are the point
		printf "$bytes" >junk
		# In one write: a second one could meet the closed connection.
		cat junk >&9
		run timeout 60 cat <&9
		[ "$status" -ne 124 ]
		exec 9<&-
	done
	kill -0 "$PID"
	put "$T" <<<'still here'
	run -0 got "$T"
	out "still here"
}

@test "broker --metrics: health, readiness and numbers by HTTP" {
	start_broker --listen "$BROKER" --data "$PWD/data" --metrics 127.0.0.1:0
	metrics=$(sed -n 's|.*metrics on http://127.0.0.1:\([0-9]*\)/metrics$|\1|p' err)
	run -0 curl -sf "http://127.0.0.1:$metrics/healthz"
	run -0 curl -sf "http://127.0.0.1:$metrics/readyz"
	put "$T" <<<x
	run -0 curl -sf "http://127.0.0.1:$metrics/metrics"
	[[ "$output" == *"# TYPE "* ]]
	[[ "$output" == *"kafka_server_brokertopicmetrics_messagesin_total{topic=\"$T\"} 1"* ]]
	[[ "$output" == *"kafka_server_brokertopicmetrics_messagesinpersec{topic=\"$T\"} 1"* ]]
	[[ "$output" == *'kafka_server_group_coordinator_metrics_share_group_count{state="Stable"} 0'* ]]
	[[ "$output" == *"kafka_server_app_info{version=\"$("$KAVKA_BIN" --version | cut -d ' ' -f 2)\""* ]]
	total=$(df -Pk data | awk 'NR == 2 { print $2 }')
	[[ "$output" == *"kavka_log_dir_total_bytes{logdirectory=\"$PWD/data\"} $((total * 1024))"* ]]
	free=$(METRICS=127.0.0.1:$metrics counted kavka_log_dir_free_bytes)
	awk "BEGIN { exit !($free > 0 && $free < $total * 1024) }"
	curl -sf -H 'Accept-Encoding: gzip' "http://127.0.0.1:$metrics/metrics" | gunzip | grep -q '^process_start_time_seconds '
}

@test "broker --metrics: a broker that waits for its controller is live but not ready" {
	read -r metrics absent_port <<<"$(free_ports 2)"
	cat >server.properties <<-EOF
		node.id=2
		process.roles=broker
		controller.listener.names=CONTROLLER
		controller.quorum.voters=1@127.0.0.1:$absent_port
		listeners=PLAINTEXT://$BROKER
		log.dirs=$PWD/data
	EOF
	run -0 kafka-storage format -c server.properties -t MkU3OEVBNTcwNTJENDM2Qg
	"$KAVKA_BIN" broker server.properties --metrics "127.0.0.1:$metrics" >out 2>err 3>&- &
	PID=$!
	wait_for 20 curl -sf "http://127.0.0.1:$metrics/healthz"
	for path in readyz metrics; do
		run -0 curl -s -o /dev/null -w '%{http_code}' "http://127.0.0.1:$metrics/$path"
		out 503
	done
	stopped TERM
	[ "$status" -eq 0 ]
}

@test "broker --metrics: [::] includes IPv4 where the system's default is IPv6 only" {
	local only_ipv6='echo 1 >/proc/sys/net/ipv6/bindv6only'

	unshare -rn sh -c "$only_ipv6" 2>/dev/null || skip "no network namespaces with IPv6 here"
	unshare -rn bash -c "$only_ipv6"' && ip link set lo up && exec "$@"' - \
		"$KAVKA_BIN" broker --data "$PWD/data" --metrics '[::]:9404' >out 2>err 3>&- &
	PID=$!
	wait_for 60 is_ready_or_gone
	run -0 nsenter --target "$PID" --user --net --preserve-credentials \
		curl -s --noproxy '*' http://127.0.0.1:9404/healthz
	[ "$output" = ok ]
}

@test "broker --metrics: an address that cannot be had is one clear line; no data is touched" {
	for address in "127.0.0.1:none" "$BROKER"; do
		run --separate-stderr timeout 20 "$KAVKA_BIN" broker --listen "$BROKER" --data "$PWD/data" \
			--metrics "$address"
		[ "$status" -ne 0 ]
		[ "$status" -lt 124 ]
		[[ "${stderr_lines[-1]}" == *"--metrics $address: "* ]]
		[ ! -e data ]
	done
}

@test "storage: format, info, random-uuid; a formatted directory is not formatted again" {
	run -0 kafka-storage random-uuid
	[[ "$output" =~ ^[A-Za-z0-9_-]{22}$ ]]
	id=$output
	cat >server.properties <<-CONF
	process.roles=broker,controller
	node.id=1
	controller.quorum.voters=1@127.0.0.1:9093
	listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
	controller.listener.names=CONTROLLER
	log.dirs=$PWD/data
	CONF
	run -0 kafka-storage format --cluster-id "$id" --config server.properties
	out_has "Formatting metadata directory $PWD/data with metadata.version"
	grep -q "^cluster.id=$id$" data/meta.properties
	run kafka-storage format --cluster-id "$id" --config server.properties
	expect 1
	out_has "Log directory $PWD/data is already formatted. Use --ignore-formatted to ignore this directory and format the others."
	run -0 kafka-storage format --cluster-id "$id" --config server.properties --ignore-formatted
	run -0 kafka-storage info --config server.properties
	out_has "cluster.id=$id"
}

@test "broker: an SSL listener serves kcat and kavka, and nothing in the clear" {
	openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -days 2 \
		-subj /CN=localhost -addext 'subjectAltName=DNS:localhost,IP:127.0.0.1' 2>/dev/null
	cat key.pem cert.pem >store.pem
	printf '%s\n' security.protocol=SSL ssl.truststore.type=PEM \
		"ssl.truststore.location=$PWD/cert.pem" >client.properties
	start_broker --data "$PWD/data" \
		--override "listeners=SSL://$BROKER,CONTROLLER://127.0.0.1:0" \
		--override listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT \
		--override inter.broker.listener.name=SSL \
		--override ssl.keystore.type=PEM --override "ssl.keystore.location=$PWD/store.pem" \
		--override kavka.shards=1
	seq 1000 >in
	kcat -b "$BROKER" -X security.protocol=ssl -X ssl.ca.location=cert.pem -P -t secret <in
	"$KAVKA_BIN" consumer --bootstrap-server "$BROKER" --topic secret --from-beginning --max-messages 1000 \
		--command-config client.properties >"$PWD/back"
	cmp in back
	run kcat -b "$BROKER" -m 3 -L
	[ "$status" -ne 0 ]
	run ! grep -q 'without effect' err
	# Of many who begin no handshake the first has to make room.
	python3 - "${BROKER#*:}" <<-'PY'
		import resource, socket, sys
		most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
		resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
		held = [socket.create_connection(("127.0.0.1", sys.argv[1]), 60) for _ in range(2049)]
		assert held[0].recv(1) == b""
	PY
}

# certificate NAME SUBJECT: NAME.pem has a key and its own certificate, NAME.crt the latter alone.
certificate()
{
	openssl req -x509 -newkey rsa:2048 -nodes -keyout "$1.key" -out "$1.crt" -days 2 -utf8 \
		-subj "$2" -addext 'subjectAltName=DNS:localhost,IP:127.0.0.1' 2>/dev/null
	cat "$1.key" "$1.crt" >"$1.pem"
}

# start_tls_broker ARGS...: with the keys in server.pem, for clients with the certificate alice.crt.
start_tls_broker()
{
	start_broker --data "$PWD/data" \
		--override "listeners=SSL://$BROKER,CONTROLLER://127.0.0.1:0" \
		--override listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT \
		--override inter.broker.listener.name=SSL --override ssl.client.auth=required \
		--override ssl.keystore.type=PEM --override "ssl.keystore.location=$PWD/server.pem" \
		--override ssl.truststore.type=PEM --override "ssl.truststore.location=$PWD/alice.crt" "$@"
}

# served: the serial number of the certificate that a new connection is shown.
served()
{
	openssl s_client -connect "$BROKER" </dev/null 2>/dev/null | openssl x509 -noout -serial
}

serves_new_keys()
{
	[ "$(served)" = "$(openssl x509 -noout -serial -in server.crt)" ]
}

# is_throttled CLIENT.properties: whether a quota slows this client down.
is_throttled()
{
	"$KAVKA_BIN" api -b "$BROKER" --command-config "$1" ListGroups '{}' | grep -q '"throttleTimeMs": *[1-9]'
}

@test "broker: a client with a certificate is User: and its distinguished name, quotas know it" {
	certificate server /CN=localhost
	certificate alice "/C=DE/O=Kavka, Inc./emailAddress=a@b.example/CN=Älice"
	printf '%s\n' security.protocol=SSL ssl.truststore.type=PEM "ssl.truststore.location=$PWD/server.crt" \
		ssl.keystore.type=PEM "ssl.keystore.location=$PWD/alice.pem" >alice.properties
	name='CN=Älice,1.2.840.113549.1.9.1=#160b6140622e6578616d706c65,O=Kavka\, Inc.,C=DE'
	start_tls_broker
	run ! is_throttled alice.properties
	"$KAVKA_BIN" configs -b "$BROKER" --command-config alice.properties --alter --entity-type users \
		--entity-name "$name" --add-config request_percentage=0.000001
	wait_for 20 is_throttled alice.properties
	stopped TERM
	start_tls_broker --override 'ssl.principal.mapping.rules=RULE:^CN=(.*?),.*$/$1@kavka/L,DEFAULT'
	run ! is_throttled alice.properties
	"$KAVKA_BIN" configs -b "$BROKER" --command-config alice.properties --alter --entity-type users \
		--entity-name älice@kavka --add-config request_percentage=0.000001
	wait_for 20 is_throttled alice.properties
}

@test "broker: new keys are served at once, also under the name of the old ones" {
	certificate server /CN=localhost
	certificate alice /CN=alice
	printf '%s\n' security.protocol=SSL ssl.truststore.type=PEM "ssl.truststore.location=$PWD/trust.crt" \
		ssl.keystore.type=PEM "ssl.keystore.location=$PWD/alice.pem" >alice.properties
	cp server.crt trust.crt
	start_tls_broker
	old=$(served)
	certificate server /CN=localhost
	cat server.crt >>trust.crt
	[ "$(served)" = "$old" ]
	"$KAVKA_BIN" configs -b "$BROKER" --command-config alice.properties --alter --entity-type brokers \
		--entity-name 1 --add-config "listener.name.ssl.ssl.keystore.location=$PWD/server.pem"
	wait_for 20 serves_new_keys
	# the same value once more: the contents are others
	certificate server /CN=localhost
	cat server.crt >>trust.crt
	run ! serves_new_keys
	"$KAVKA_BIN" configs -b "$BROKER" --command-config alice.properties --alter --entity-type brokers \
		--entity-name 1 --add-config "listener.name.ssl.ssl.keystore.location=$PWD/server.pem"
	wait_for 20 serves_new_keys
	# what cannot be read is refused, and changes nothing
	run "$KAVKA_BIN" configs -b "$BROKER" --command-config alice.properties --alter --entity-type brokers \
		--entity-name 1 --add-config "listener.name.ssl.ssl.keystore.location=$PWD/alice.key"
	expect 1
	out_has "Validation of dynamic config update of SSLFactory failed: listener SSL: "
	serves_new_keys
	stopped TERM
	[ "$status" -eq 0 ]
}

@test "broker: what would lock everybody out, and other listeners, are refused at run time" {
	start_broker --listen "$BROKER" --data "$PWD/data"
	refused()
	{
		run "$KAVKA_BIN" configs -b "$BROKER" --alter --entity-type brokers "$1" ${2:+"$2"} --add-config "$3"
		expect 1
		out_has "$4"
	}
	refused --entity-name 1 max.connections=0 "Invalid max.connections 0"
	refused --entity-default '' max.connections=0 "Invalid max.connections 0"
	refused --entity-name 1 listener.name.plaintext.max.connections=0 "Invalid max.connections 0"
	refused --entity-name 1 listener.name.plaintext.max.connection.creation.rate=0 \
		"Invalid max.connection.creation.rate 0"
	refused --entity-name 1 "listeners=[PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:0]" \
		"Advertised listeners cannot be altered when using a Raft-based metadata quorum."
	"$KAVKA_BIN" configs -b "$BROKER" --alter --entity-type brokers --entity-name 1 --add-config max.connections=100
}

@test "stop: ends the node that is meant, and kafka-server-stop says if there is none" {
	local id=$((RANDOM + 100000)) ports
	ended() { ! kill -0 "$PID"; }

	read -ra ports <<<"$(free_ports 2)"
	LOG_DIR=$PWD/logs run -0 "$KAVKA_BIN" broker --daemon --node-id "$id" --data "$PWD/data" \
		--listen "127.0.0.1:${ports[0]},CONTROLLER://127.0.0.1:${ports[1]}"
	[[ "$output" == "process "*", its log is $PWD/logs/kafkaServer.out" ]]
	PID=${output#process } PID=${PID%%,*}
	wait_for 20 grep -q "is ready" logs/kafkaServer.out
	ln -s "$KAVKA_BIN" kafka-server-stop.sh
	run -1 --separate-stderr ./kafka-server-stop.sh --node-id=$((id + 1))
	out "No kafka server to stop"
	SIGNAL=nonsense run -2 "$KAVKA_BIN" stop --node-id "$id"
	run -0 "$KAVKA_BIN" stop --node-id "$id"
	wait_for 20 ended
	grep -q "shut down cleanly" logs/kafkaServer.out
	run -1 ./kafka-server-stop.sh --node-id="$id"
}

@test "stop: several brokers are signalled only with --all, or under Apache's name" {
	local isolate=$support_dir/isolate

	# These lines signal every broker that they can see.
	"$isolate" true 2>/dev/null || skip "needs a PID namespace"
	printf 'node.id=%s\n' 1 | tee a.properties >b.properties
	echo node.id=2 >c.properties
	export -f wait_for
	timeout 100 "$isolate" bash -exc '
		start()
		{
			# tail stands in for a broker with that config file.
			(exec -a kafka-server-start.sh tail --follow=name "$PWD/$1.properties" >/dev/null) &
			wait_for 60 grep -qzx kafka-server-start.sh /proc/$!/cmdline
			pids+=($!)
		}
		refused() { ! "$KAVKA_BIN" stop "$@" 2>errors && kill -0 "${pids[@]}"; }
		all_ended() { for pid in "${pids[@]}"; do wait "$pid" || [ $? = 143 ]; done; pids=(); }

		start a; start b; start c
		refused
		grep "3 processes match.*--all.*--node-id.*${pids[2]}" errors
		refused --node-id 1
		grep "2 processes match.*select one with kill" errors
		[ "$("$KAVKA_BIN" stop --node-id 2)" = "signalled process ${pids[2]}" ]
		"$KAVKA_BIN" stop --all
		all_ended
		start a
		"$KAVKA_BIN" stop
		all_ended
		start a; start b
		"$KAVKA_BIN" kafka-server-stop
		all_ended' 3>&-
}

@test "stop: who cannot be known is left alone, and so is what is no broker" {
	local id=$((RANDOM + 100000)) # of no other broker of this machine

	# Its config file would be `100`.
	bash -c 'exec -a kafka-server-start.sh sleep 100' 3>&- &
	PID=$!
	wait_for 20 grep -qzx kafka-server-start.sh "/proc/$!/cmdline"
	run -1 --separate-stderr "$KAVKA_BIN" stop --node-id "$id"
	[[ "$stderr" == *"process $! runs a broker, but its config file cannot be read: skipped"* ]]
	kill $!
	bash -c 'sleep 100; exit' less kafka.Kafka 3>&- &
	PID=$!
	wait_for 20 grep -qzx kafka.Kafka "/proc/$!/cmdline"
	run -1 --separate-stderr "$KAVKA_BIN" stop --node-id "$id"
	[[ "$output$stderr" != *"process $! "* ]]
	kill $!
}

@test "broker: under a limit on processes it has fewer workers, or says that it cannot start" {
	# The limit counts all processes of a user, and does not apply to root.
	local dir user=(setpriv --reuid $((50000 + PORT % 10000)) --regid 65534 --clear-groups)

	"${user[@]}" true || skip "needs the privilege to run the broker as another user"
	dir=$(mktemp -d -p /tmp)
	chmod 777 "$dir"
	cp "$KAVKA_BIN" "$dir/kavka"
	limited()
	{
		exec prlimit --nproc="$1" "${user[@]}" "$dir/kavka" broker --listen "$BROKER" \
			--data "$dir/data" --override kavka.shards=8
	}
	run -1 limited 12
	[[ $output == *"20 threads are needed, but only 11 can start: lower kavka.shards"* ]]
	limited 30 >out 2>err 3>&- &
	PID=$!
	wait_for 60 is_ready_or_gone
	grep "using 5 workers" err
	kav_b topics create orders --partitions 16 --wait
	seq -f %g:x 100 | kav_b producer orders --property parse.key=true --property key.separator=:
	[ "$(kav_b topics count orders)" = 100 ]
	stopped TERM
	rm -r "$dir"
	[ "$status" -eq 0 ]
}
