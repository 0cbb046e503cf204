#!/usr/bin/env bats
# ZooKeeper's commands, brokers with zookeeper.connect, and tools with --zookeeper.

load common

setup_file()
{
	use_tools
}

setup()
{
	improvement
	cd "$BATS_TEST_TMPDIR" || return 1
	read -ra PORTS <<<"$(free_ports 12)"
	ZK=127.0.0.1:${PORTS[3]}
	BROKER=127.0.0.1:${PORTS[0]}
	declare -gA PIDS=()
	printf '%s\n' "dataDir=$PWD/zk" "clientPort=${PORTS[3]}" clientPortAddress=127.0.0.1 \
		maxClientCnxns=0 admin.enableServer=false >zk.properties
}

teardown()
{
	[ "$TOOLS" = kavka ] || return 0
	[ -n "${BATS_TEST_COMPLETED:-}" ] || tail -n 15 ./*.log >&2
	[ "${#PIDS[@]}" -gt 0 ] || return 0
	kill -9 "${PIDS[@]}" 2>/dev/null || true
	wait "${PIDS[@]}" 2>/dev/null || true
}

# broker_file N [SETTING...]: writes N.properties for the Nth port. Later settings win.
broker_file()
{
	printf '%s\n' "broker.id=$1" "listeners=PLAINTEXT://127.0.0.1:${PORTS[$1]}" \
		"log.dirs=$PWD/data-$1" "zookeeper.connect=$ZK" kavka.shards=1 \
		offsets.topic.replication.factor=1 offsets.topic.num.partitions=1 \
		group.initial.rebalance.delay.ms=0 "${@:2}" >"$1.properties"
}

# start NAME...: from NAME.properties; zk* is a ZooKeeper.
start()
{
	local name command

	for name; do
		command=kafka-server-start
		[[ $name != zk* ]] || command=zookeeper-server-start
		: >"$name.log"
		"$command" "$name.properties" >>"$name.log" 2>&1 3>&- &
		PIDS[$name]=$!
	done
}

ready()
{
	local name

	for name; do
		wait_for 60 grep -q 'is ready on' "$name.log"
	done
}

stop()
{
	local name

	for name; do
		kill "${PIDS[$name]}"
		wait "${PIDS[$name]}"
		unset "PIDS[$name]"
	done
}

# refused TEXT COMMAND...
refused()
{
	run timeout 60 "${@:2}"
	[ "$status" -eq 1 ] && [[ $output == *"$1"* ]] || { show; false; }
}

shell()
{
	timeout 60 "$KAVKA_BIN" zookeeper shell "$ZK" "$@"
}

brokers_are()
{
	[ "$(shell ls /brokers/ids)" = "$1" ]
}

# ask PORT BYTES: prints the reply.
ask()
{
	# shellcheck disable=SC2016
	timeout 60 bash -c 'exec 5<>"/dev/tcp/127.0.0.1/$1" && printf "$2" >&5 && cat <&5' - "$@"
}

# api NAME [JSON]: a request to the controller.
api()
{
	timeout 60 "$KAVKA_BIN" api -b "$ZK" --broker "$ZK" --json "$@"
}

@test "zookeeper: three brokers in any order lose no line with their leader, and all restart" {
	local id leader servers

	for id in 0 1 2; do
		broker_file "$id" offsets.topic.replication.factor=3
		servers+=${servers:+,}127.0.0.1:${PORTS[id]}
	done
	start 2
	wait_for 60 grep -q 'waiting for zookeeper-server-start' 2.log
	start zk 0 1
	ready 0 1 2
	grep -q 'this is not ZooKeeper: KRaft controller' zk.log
	grep -q 'this is not ZooKeeper mode: broker 0 joins' 0.log
	run ! grep -E 'WARN|ERROR' zk.log
	brokers_are '[0, 1, 2]'
	run kafka-topics --zookeeper "$ZK" --create --topic t --partitions 1 --replication-factor 3
	out 'Created topic t.'
	seq 1 50 | timeout 60 kafka-console-producer --broker-list "$servers" --topic t
	leader=$(shell get /brokers/topics/t/partitions/0/state | jq .leader)
	kill -9 "${PIDS[$leader]}"
	wait "${PIDS[$leader]}" || true
	seq 51 100 | timeout 60 kafka-console-producer --broker-list "$servers" --topic t
	start "$leader"
	ready "$leader"
	[ "$(timeout 60 kafka-console-consumer --zookeeper "$ZK" --topic t --from-beginning \
		--max-messages 100)" = "$(seq 100)" ]

	stop 0 1 2 zk
	start 0 1 2 zk
	ready 0 1 2
	[ "$(got t)" = "$(seq 100)" ]
}

@test "zookeeper: the old tools' options work, and the broker's file rules the controller" {
	broker_file 0 num.partitions=2 min.insync.replicas=2 delete.topic.enable=false \
		log.segment.bytes=5000 inter.broker.protocol.version=2.8 log.message.format.version=2.8
	start zk 0
	ready 0
	run ! grep 'unknown config' 0.log
	kafka-topics --zookeeper "$ZK" --create --topic t --config segment.bytes=100
	run kafka-topics --zookeeper "$ZK" --describe --topic t
	out_has 'PartitionCount: 2'
	out_has 'min.insync.replicas=2'
	run kafka-topics --zookeeper "$ZK" --alter --topic t --config min.insync.replicas=1 \
		--config retention.ms=7000000
	out 'Updated config for topic t.'
	kafka-topics --zookeeper "$ZK" --alter --topic t --delete-config retention.ms --partitions 3
	[ "$(shell get /config/topics/t | jq -c .config)" = \
		'{"min.insync.replicas":"1","segment.bytes":"100"}' ]
	[ "$(shell ls /brokers/topics/t/partitions)" = '[0, 1, 2]' ]
	for _ in 1 2 3; do echo x | put t -p 0; done
	[ -f data-0/t-0/00000000000000000002.log ]
	refused 'segment.bytes' kafka-configs --zookeeper "$ZK" --alter --topic t \
		--add-config segment.bytes=13
	[ "$(timeout 60 kafka-console-consumer --zookeeper "$ZK" --blacklist other --from-beginning \
		--max-messages 1)" = x ]
	kafka-configs --zookeeper "$ZK" --alter --user u --add-config producer_byte_rate=5
	wait_for 60 eval "kafka-configs --zookeeper $ZK --describe --user u | grep -q byte_rate=5"
	kafka-preferred-replica-election --zookeeper "$ZK"
	kafka-reassign-partitions --zookeeper "$ZK" --list
	kafka-topics --bootstrap-server "$BROKER" --create --topic u --disable-rack-aware
	refused 'No topics found' kafka-replica-verification --broker-list "$BROKER" \
		--topic-white-list nosuch
	refused 'deletion is disabled' kafka-topics --zookeeper "$ZK" --delete --topic t
	refused 'No Authorizer' kafka-acls --bootstrap-server "$BROKER" --add --topic t \
		--allow-principal User:a

	stop 0
	broker_file 0
	start 0
	ready 0
	run kafka-topics --zookeeper "$ZK" --delete --topic t
	out 'Topic t is marked for deletion.'
}

@test "zookeeper: the shell and the four-letter commands answer, and the protocol is declined" {
	echo '4lw.commands.whitelist=ruok, dump' >>zk.properties
	printf '%s\n' host.name=127.0.0.1 "port=${PORTS[0]}" advertised.host.name=localhost \
		broker.id=7 "log.dirs=$PWD/data" "zookeeper.connect=127.0.0.1:${PORTS[4]},$ZK/a/b" \
		>0.properties
	start zk 0
	ready 0
	[ "$(shell ls /)" = '[a, zookeeper]' ]
	[ "$(zookeeper-shell "$ZK/a/b" get /brokers/ids/7 | tail -n 1 | jq -r '.endpoints[0]')" = \
		"PLAINTEXT://localhost:${PORTS[0]}" ]
	grep -qxF "cluster.id=$(shell get /a/b/cluster/id | jq -r .id)" data/meta.properties
	[ "$(shell get /a/b/controller | jq .brokerid)" = 7 ]
	[ "$(shell ls -R /a/b/cluster)" = $'/a/b/cluster\n/a/b/cluster/id' ]
	run --separate-stderr shell <<<$'ls /no\nrmr /a\nls /a\nquit\nls /'
	out '[b]'
	err_has 'Node does not exist: /no'
	err_has 'read-only'
	refused 'Node does not exist' zookeeper-shell "$ZK" get /no
	refused "has the chroot '/a/b', not '/'" kafka-topics --zookeeper "$ZK" --list

	[ "$(ask "${PORTS[3]}" 'ruok\n')" = imok ]
	ask "${PORTS[3]}" srvr | grep -qx 'Mode: standalone'
	ask "${PORTS[3]}" dump | grep -q /brokers/ids/7
	ask "${PORTS[3]}" mntr | grep -q 'not in the whitelist'
	ask "${PORTS[3]}" '\0\0\0\55\0\0\0\0' | grep -q "does not speak ZooKeeper's protocol"
	grep -q 'a ZooKeeper client at' zk.log
}

@test "zookeeper: brokers without an id get different ones, and a taken id is not formatted" {
	local before

	broker_file 0 broker.id=-1
	broker_file 1
	sed -i /broker.id/d 1.properties
	start 0 1 zk
	ready 0 1
	brokers_are '[1001, 1002]'
	before=$(grep -o 'kavka broker [0-9]*' 0.log)
	stop 0 1
	rm -r data-1
	start 0 1
	ready 0 1
	grep -q "$before " 0.log
	grep -q 'kavka broker 1003 ' 1.log

	broker_file 2 broker.id=1003
	start 2
	wait_for 60 grep -q 'broker.id 1003 is in use' 2.log
	[ ! -e data-2 ]
}

@test "zookeeper: a wiped broker rejoins, and a wiped ZooKeeper leaves the broker's data alone" {
	broker_file 0
	start zk 0
	ready 0
	kafka-topics --zookeeper "$ZK" --create --topic t
	stop 0
	rm -r data-0
	start 0
	ready 0
	echo x | put t
	[ "$(got t)" = x ]
	stop 0 zk
	rm -r zk
	start zk
	refused 'belongs to another cluster' kafka-server-start 0.properties
	[ -d data-0/t-0 ]
}

@test "zookeeper: the metadata is also read from a snapshot, through any address" {
	local port=${PORTS[3]}

	broker_file 0
	start zk 0
	ready 0
	kafka-topics --zookeeper "$ZK" --create --topic old
	stop 0 zk
	# The same directory under a configuration that takes snapshots at once.
	printf '%s\n' node.id=2000000000 process.roles=controller "log.dirs=$PWD/zk/kraft" \
		"listeners=ZOOKEEPER://$ZK" controller.listener.names=ZOOKEEPER \
		"controller.quorum.voters=2000000000@$ZK" metadata.max.idle.interval.ms=10 \
		metadata.log.max.record.bytes.between.snapshots=1 >plain.properties
	start plain
	wait_for 60 eval 'compgen -G "zk/kraft/*/*[1-9]*-*.checkpoint"'
	stop plain

	# The controller advertises localhost, which a broker on another machine must not use.
	sed -i /clientPortAddress/d zk.properties
	ZK=127.0.0.2:$port
	broker_file 0
	start zk 0
	ready 0
	stop zk
	start zk
	kafka-topics --zookeeper "$ZK" --timeout 60000 --create --topic new
	echo x | put new
	run ! grep 'at localhost' 0.log
	[ "$(shell ls /brokers/topics)" = '[new, old]' ]
}

@test "zookeeper: each stop script ends only its own kind of daemon" {
	local isolate=$BATS_TEST_DIRNAME/../support/isolate

	# They signal every process that they can see.
	"$isolate" true 2>/dev/null || skip "needs a PID namespace"
	broker_file 0
	export -f wait_for
	timeout 100 "$isolate" bash -exc '
		zookeeper-server-start -daemon zk.properties
		for round in 1 2; do
			rm -f logs/kafkaServer.out
			kafka-server-start -daemon 0.properties
			wait_for 60 grep -q "is ready" logs/kafkaServer.out
			[ $round = 2 ] || kafka-server-stop
			[ $round = 2 ] || wait_for 60 grep -q "shut down cleanly" logs/kafkaServer.out
		done
		zookeeper-server-stop
		wait_for 60 grep -q "shut down cleanly" logs/zookeeper.out
		wait_for 60 eval "! zookeeper-server-stop"
		[ "$(zookeeper-server-stop)" = "No zookeeper server to stop" ]
		! grep "shutting down" logs/kafkaServer.out' 3>&-
}

@test "zookeeper: server.N lines form a quorum that outlives its leader" {
	local id leader

	for id in 1 2 3; do
		mkdir "zk$id"
		echo "$id" >"zk$id/myid"
		printf '%s\n' "dataDir=$PWD/zk$id" "clientPort=${PORTS[2 + id]}" initLimit=5 \
			clientPortAddress=127.0.0.1 "server.1=127.0.0.1:${PORTS[6]}:${PORTS[9]}" \
			"server.2=127.0.0.1:${PORTS[7]}:${PORTS[10]}:participant;${PORTS[4]}" \
			"server.3=[127.0.0.1]:${PORTS[8]}:${PORTS[11]};127.0.0.1:${PORTS[5]}" \
			>"zk$id.properties"
	done
	ZK=127.0.0.1:${PORTS[3]},127.0.0.1:${PORTS[4]},127.0.0.1:${PORTS[5]}
	broker_file 1 num.partitions=2 allow.everyone.if.no.acl.found=true \
		authorizer.class.name=kafka.security.authorizer.AclAuthorizer
	start zk2
	ready zk2
	refused 'is a majority of the servers running' kafka-topics --zookeeper "$ZK" --timeout 1 --list
	start zk3 1
	ready 1
	grep -q "WARN.*peer ports.*:${PORTS[6]}, .*:${PORTS[7]}, .*:${PORTS[8]})" 1.log
	start zk1
	ready zk1
	wait_for 60 "$KAVKA_BIN" zookeeper shell "127.0.0.1:${PORTS[3]}" ls /
	leader=$(shell get /controller 2>&1 | sed -n 's/^Note: .*(node 200000000\(.\))$/\1/p')
	ask "${PORTS[2 + leader]}" srvr | grep -qx 'Mode: leader'
	ask "${PORTS[3 + leader % 3]}" srvr | grep -qx 'Mode: follower'
	for id in 3 4 5; do
		wait_for 60 "$KAVKA_BIN" zookeeper shell "127.0.0.1:${PORTS[id]}" ls /
		kafka-topics --zookeeper "127.0.0.1:${PORTS[id]}" --create --topic "t$id"
		kafka-acls --authorizer-properties "zookeeper.connect=127.0.0.1:${PORTS[id]}" \
			--add --topic "t$id" --allow-principal User:a
		kafka-topics --zookeeper "127.0.0.1:${PORTS[id]}" --list | grep -x "t$id"
	done
	kill -9 "${PIDS[zk$leader]}"
	wait "${PIDS[zk$leader]}" || true
	unset "PIDS[zk$leader]"
	kafka-topics --zookeeper "$ZK" --timeout 60000 --create --topic t
	BROKER=127.0.0.1:${PORTS[1]}
	echo x | put t -p 1

	kill -9 "${PIDS[@]}"
	wait "${PIDS[@]}" || true
	rm -r zk?/kraft
	start zk1 zk2
	refused 'belongs to another cluster' kafka-server-start 1.properties
}

@test "zookeeper: SCRAM users and ACLs are stored there, and enforced by the broker" {
	local module=org.apache.kafka.common.security.scram.ScramLoginModule user

	for user in admin alice; do
		printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-256 \
			"sasl.jaas.config=$module required username=\"$user\" password=\"pw\";" >"$user"
	done
	broker_file 0 "listeners=SASL_PLAINTEXT://$BROKER" sasl.enabled.mechanisms=SCRAM-SHA-256 \
		security.inter.broker.protocol=SASL_PLAINTEXT super.users=User:admin \
		sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256 \
		"listener.name.sasl_plaintext.scram-sha-256.$(tail -n 1 admin)" \
		authorizer.class.name=kafka.security.authorizer.AclAuthorizer
	start zk
	ready zk
	for user in admin alice; do
		kafka-configs --zookeeper "$ZK" --alter --entity-type users --entity-name "$user" \
			--add-config 'SCRAM-SHA-256=[password=pw]'
	done
	kafka-configs --zookeeper "$ZK" --describe --user alice | grep -q iterations=4096
	kafka-acls --authorizer-properties "zookeeper.connect=$ZK" --add --topic a \
		--allow-principal User:alice --operation Describe
	start 0
	ready 0
	grep -q 'WARN.*(authorizer.class.name, listener SASL_PLAINTEXT) does not cover' 0.log
	grep -q 'WARN.*automatic.config.providers=none' 0.log
	kafka-topics --zookeeper "$ZK" --create --topic a
	kafka-topics --zookeeper "$ZK" --command-config admin --create --topic b
	[ "$(kafka-topics --zookeeper "$ZK" --list)" = $'a\nb' ]
	refused 'this needs a broker' kafka-configs --zookeeper "$ZK" --alter --broker 0 \
		--add-config log.cleaner.threads=2
	[ "$(kafka-topics --zookeeper "$ZK" --command-config alice --list)" = a ]
	refused 'Authorization failed' kafka-topics --bootstrap-server "$BROKER" \
		--command-config alice --create --topic c
	refused 'ClusterAuthorization' kafka-acls --bootstrap-server "$BROKER" --command-config alice \
		--add --topic b --allow-principal User:alice
	kafka-acls --bootstrap-server "$BROKER" --command-config admin --add --topic b \
		--allow-principal User:alice
	kafka-acls --authorizer-properties "zookeeper.connect=$ZK" --list | grep -q name=b
	refused 'use --force' kafka-acls --authorizer-properties "zookeeper.connect=$ZK" --remove \
		--topic b </dev/null
	kafka-acls --authorizer-properties "zookeeper.connect=$ZK" --remove --topic b <<<y
	run -0 kafka-acls --authorizer-properties "zookeeper.connect=$ZK" --list
	[[ $output != *name=b* ]]
	[ "$(shell get /config/users/alice | jq -c .config)" = '{"SCRAM-SHA-256":"iterations=4096"}' ]
}

@test "zookeeper: a login that is only offered causes a warning" {
	local login='{ org.apache.zookeeper.server.auth.DigestLoginModule required user_a="pw"; };'
	local -x KAFKA_OPTS=-Djava.security.auth.login.config=jaas

	refused 'jaas: No such file' zookeeper-server-start zk.properties
	printf "%s $login\n" Server KafkaServer QuorumServer QuorumLearner Client >jaas
	echo authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider >>zk.properties
	refused 'sessionRequireClientSASLAuth cannot be enforced' zookeeper-server-start \
		<(cat zk.properties; echo sessionRequireClientSASLAuth=true)
	[ ! -e zk ]

	echo requireClientAuthScheme=sasl >>zk.properties
	JAVA_TOOL_OPTIONS=-Dzookeeper.sslQuorum=true start zk
	ready zk
	grep -q 'WARN.*requireClientAuthScheme has no effect.*anyone who reaches it' zk.log
	grep -q 'WARN.*authProvider.1 has no effect' zk.log
	grep -q 'WARN.*section Server in the JAAS file has no effect' zk.log
	grep -q 'WARN.*sslQuorum in .JAVA_TOOL_OPTIONS has no effect' zk.log
	[ "$(grep -cE 'WARN.*section Quorum(Server|Learner) has no effect' zk.log)" = 2 ]
	broker_file 0
	run -0 "$KAVKA_BIN" broker --check 0.properties
	[[ $output == *'section Client has no effect'* ]]
}

@test "zookeeper: security settings that cannot be enforced are refused by name" {
	local setting

	for setting in enforce.auth.enabled=true authProvider.1=x secureClientPort=1 \
		sslQuorum=true quorum.auth.enableSasl=true; do
		refused "${setting%=*} cannot be enforced" zookeeper-server-start \
			<(cat zk.properties; echo "$setting")
	done
	for setting in enforce.auth.enabled=true authProvider.2=x sslQuorum=true; do
		KAFKA_OPTS="-Dzookeeper.portUnification=false -Dzookeeper.$setting" \
			refused "${setting%=*} in" zookeeper-server-start zk.properties
	done
	broker_file 0
	KAFKA_OPTS=-Dzookeeper.client.secure=true refused client.secure kafka-server-start 0.properties
	for setting in zookeeper.set.acl=true zookeeper.ssl.client.enable=true \
		password.encoder.secret=x delegation.token.master.key=x; do
		broker_file 0 "$setting"
		refused "${setting%=*} is not supported" kafka-server-start 0.properties
	done
	[ ! -e zk ]
	broker_file 0 zookeeper.set.acl=false
	"$KAVKA_BIN" broker --check 0.properties
	[ ! -e data-0 ]
}

@test "zookeeper: a real ZooKeeper is named, and its data and its brokers' are not touched" {
	local before

	mkdir -p zk/version-2 data-0/t-0
	touch zk/version-2/snapshot.0
	printf '%s\n' version=0 broker.id=0 >data-0/meta.properties
	broker_file 0
	before=$(find zk data-0)
	refused 'data of a real ZooKeeper' zookeeper-server-start zk.properties
	refused 'with Kafka 3.9 first' kafka-server-start 0.properties
	refused 'with Kafka 3.9 first' kafka-server-start \
		"$BATS_TEST_DIRNAME/../../config/server.properties" --override log.dirs=data-0
	[ "$(find zk data-0)" = "$before" ]

	python3 -c 'import socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
while True:
    with server.accept()[0] as peer:
        if peer.recv(4) == b"srvr":
            peer.sendall(b"Zookeeper version: 3.8.4-9316c2a7, built on 2024-02-12\n")' \
		"${PORTS[3]}" 3>&- &
	PIDS[real]=$!
	broker_file 1
	refused 'a real ZooKeeper runs there' kafka-server-start 1.properties
	refused 'a real ZooKeeper runs there' kafka-topics --zookeeper "$ZK" --list
	[ ! -e data-1 ]
}

@test "zookeeper: a config provider's value takes effect on a broker, and is never shown" {
	local class=org.apache.kafka.common.config.provider.FileConfigProvider
	local word="\${f:$PWD/private:word}" node

	alter()
	{
		timeout 60 "$KAVKA_BIN" configs alter --bootstrap-controller "$ZK" "$@"
	}
	describe()
	{
		timeout 60 kafka-configs --describe --all "$@" | tee -a responses
	}
	printf '%s\n' word=Swordfish bytes=7654321 type=LogAppendTime >private
	broker_file 0
	start zk 0
	ready 0
	kafka-topics --zookeeper "$ZK" --create --topic t
	alter --broker-defaults --add-config "config.providers=f,config.providers.f.class=$class"
	alter --broker-defaults --add-config "log.retention.bytes=\${f:$PWD/private:bytes}"
	for node in 2000000000 0; do
		alter --broker "$node" --add-config \
			"ssl.provider=$word,listener.name.a.ssl.provider=$word,log.roll.ms=$word"
	done
	alter --broker 0 --add-config "log.message.timestamp.type=\${f:$PWD/private:type}"
	wait_for 60 eval "describe --bootstrap-server $BROKER --topic t |
		grep 'message.timestamp.type=null sensitive=true'"
	describe --bootstrap-server "$BROKER" --broker 0 | grep ' ssl.provider=null sensitive=true'
	describe --bootstrap-controller "$ZK" --broker 2000000000 | grep ' log.retention.bytes=-1 '
	echo x | put t
	timeout 60 kafka-console-consumer --bootstrap-server "$BROKER" --topic t --partition 0 \
		--offset 0 --max-messages 1 --property print.timestamp=true | grep ^LogAppendTime
	refused 'see the log of broker 0' kafka-configs --bootstrap-server "$BROKER" --alter \
		--broker 0 --add-config "listeners=$word://$BROKER"
	grep -F 'No security protocol defined for listener [hidden]' 0.log
	refused 'Invalid value x' kafka-configs --bootstrap-server "$BROKER" --alter --broker 0 \
		--add-config log.roll.ms=x
	run ! grep -iE 'swordfish|7654321' responses zk.log 0.log

	broker_file 1 config.providers=f "config.providers.f.class=$class" "log.roll.ms=$word"
	refused 'Invalid value [hidden] for configuration log.roll.ms' kafka-server-start 1.properties
}

# Anyone can send these. Before adding one, check that it reaches no file, environment variable or
# host that its sender chooses.
@test "zookeeper: the controller's requests reach only the metadata" {
	local names=(
		AddRaftVoter AllocateProducerIds AlterClientQuotas AlterConfigs AlterPartition
		AlterPartitionReassignments AlterUserScramCredentials ApiVersions
		AssignReplicasToDirs BeginQuorumEpoch BrokerHeartbeat BrokerRegistration
		ControllerRegistration CreateAcls CreateDelegationToken CreatePartitions CreateTopics
		DeleteAcls DeleteTopics DescribeAcls DescribeCluster DescribeConfigs
		DescribeDelegationToken DescribeQuorum DescribeUserScramCredentials ElectLeaders
		EndQuorumEpoch Envelope ExpireDelegationToken Fetch FetchSnapshot
		IncrementalAlterConfigs ListPartitionReassignments RemoveRaftVoter
		RenewDelegationToken SaslAuthenticate SaslHandshake UnregisterBroker
		UnregisterController UpdateFeatures UpdateRaftVoter Vote
	) name

	echo 4lw.commands.whitelist=ruok >>zk.properties
	start zk
	ready zk
	shell ls /
	[ "$(timeout 60 kafka-cluster api-versions --bootstrap-controller "$ZK" |
		sed -n 's/^\t\(.*\)([0-9]*):.*usable.*/\1/p' | LC_ALL=C sort | xargs)" = "${names[*]}" ]
	for name in AddRaftVoter RemoveRaftVoter UpdateRaftVoter; do
		run api "$name"
		[[ $output == *UNSUPPORTED_VERSION* ]]
	done
	refused 'fixed log level' kafka-configs --bootstrap-controller "$ZK" --alter \
		--broker-logger 2000000000 --add-config root=DEBUG
	timeout 60 kafka-configs --bootstrap-controller "$ZK" --alter --broker 2000000000 \
		--add-config zookeeper.4lw.commands.whitelist=dump
	ask "${PORTS[3]}" dump | grep -q 'not in the whitelist'

	api BeginQuorumEpoch '{"VoterId": 2000000000, "Topics": [{"TopicName": "__cluster_metadata",
		"Partitions": [{"LeaderId": 5, "LeaderEpoch": 100}]}], "LeaderEndpoints":
		[{"Name": "ZOOKEEPER", "Host": "127.0.0.1", "Port": '"${PORTS[4]}"'}]}'
	wait_for 60 grep -q 'leads epoch 101' zk.log
	run ! grep "127.0.0.1:${PORTS[4]}" zk.log
}

@test "zookeeper: the controller probes a broker's own host, not the one that it advertises" {
	python3 -uc 'import select, socket, sys
servers = [socket.create_server((host, int(sys.argv[1]))) for host in ("127.0.0.2", "127.0.0.1")]
print("listening")
print("probed", select.select(servers, [], [])[0][0].getsockname()[0])' \
		"${PORTS[4]}" >probes.log 3>&- &
	PIDS[probes]=$!
	wait_for 60 grep -q listening probes.log
	broker_file 0 "advertised.listeners=PLAINTEXT://127.0.0.2:${PORTS[4]}"
	start zk 0
	wait_for 60 grep -q 'probed 127' probes.log
	grep -x 'probed 127.0.0.1' probes.log
}

@test "zookeeper: one command alters both SCRAM mechanisms, or neither" {
	local user=(kafka-configs --bootstrap-server "$BROKER" --alter --user u)

	broker_file 0
	start zk 0
	ready 0
	refused 'Too many iterations' "${user[@]}" \
		--add-config 'SCRAM-SHA-256=[password=a],SCRAM-SHA-512=[iterations=16385,password=a]'
	[ "$(shell ls /config/users)" = '[]' ]
	timeout 60 "${user[@]}" --add-config 'SCRAM-SHA-256=[password=a],SCRAM-SHA-512=[password=a]'
	[ "$(shell get /config/users/u | jq '.config | length')" = 2 ]
	run api AlterUserScramCredentials \
		'{"Deletions": [{"Name": "u", "Mechanism": 1}, {"Name": "u", "Mechanism": 1}]}'
	[[ $output == *'altered twice'* ]]
	timeout 60 "${user[@]}" --delete-config SCRAM-SHA-256,SCRAM-SHA-512
	[ "$(shell ls /config/users)" = '[]' ]
}

@test "zookeeper: /controller names a live broker until that one stops" {
	controller_is()
	{
		[ "$(shell get /controller | jq .brokerid)" = "$1" ]
	}
	broker_file 0
	broker_file 1
	start zk
	ready zk
	controller_is 2000000000
	start 1
	ready 1
	start 0
	ready 0
	controller_is 1
	stop 1
	wait_for 60 controller_is 0
	start 1
	ready 1
	controller_is 0
}

@test "zookeeper: logs/kafka-authorizer.log has the denials" {
	broker_file 0 authorizer.class.name=kafka.security.authorizer.AclAuthorizer
	start zk
	PIDS[0]=$("$KAVKA_BIN" broker --daemon 0.properties 3>&- | sed 's/process \([0-9]*\),.*/\1/')
	wait_for 60 grep -q 'is ready on' logs/kafkaServer.out
	refused 'Authorization failed' kafka-topics --bootstrap-server "$BROKER" --create --topic t
	grep 'is Denied operation = CREATE' logs/kafka-authorizer.log
}

@test "zookeeper: a refused start changes nothing, and -daemon prints the reason" {
	broker_file 0 delete.topic.enable=false
	start zk
	ready zk
	run -0 zookeeper-server-start -daemon zk.properties 3>&-
	[[ $output == *'in use'* ]]
	broker_file 1 "listeners=PLAINTEXT://$ZK" "zookeeper.connect=$ZK/typo"
	refused 'in use' kafka-server-start 1.properties
	start 0
	ready 0
	kafka-topics --zookeeper "$ZK" --create --topic t

	broker_file 1 "listeners=PLAINTEXT://$BROKER"
	run -0 kafka-server-start -daemon 1.properties 3>&-
	[[ $output == *'in use'* ]]
	broker_file 2 "log.dirs=$PWD/data-0"
	refused data-0 "$KAVKA_BIN" broker --daemon 2.properties 3>&-
	mkdir data-2
	cp data-0/meta.properties data-2
	broker_file 2 broker.id=0
	refused 'belongs to a running broker' kafka-server-start 2.properties
	refused 'deletion is disabled' kafka-topics --zookeeper "$ZK" --delete --topic t
}

# ensemble NAME: starts zk1 and zk2, with their data in NAME1 and NAME2.
ensemble()
{
	local id

	for id in 1 2; do
		mkdir -p "$1$id"
		echo "$id" >"$1$id/myid"
		printf '%s\n' "dataDir=$PWD/$1$id" "clientPort=${PORTS[2 + id]}" \
			clientPortAddress=127.0.0.1 "server.1=127.0.0.1:${PORTS[6]}:${PORTS[9]}" \
			"server.2=127.0.0.1:${PORTS[7]}:${PORTS[10]}" >"zk$id.properties"
	done
	start zk1 zk2
}

@test "zookeeper: a broker is refused by another ensemble with the same cluster id" {
	local dir

	ensemble theirs
	broker_file 0
	start 0
	ready 0
	kafka-topics --zookeeper "$ZK" --create --topic t
	echo theirs | put t
	stop 0 zk1 zk2
	ensemble ours
	for dir in first second first; do
		broker_file 0 "log.dirs=$PWD/$dir"
		start 0
		ready 0
		stop 0
	done
	[ "$(grep ^cluster.id first/meta.properties)" = "$(grep ^cluster.id data-0/meta.properties)" ]

	# An unrecorded directory, as 0.5.0 left it, is recognized by a topic's id, not by its name.
	start 0
	ready 0
	kafka-topics --zookeeper "$ZK" --create --topic t
	echo ours | put t
	stop 0
	sed -i "s/^directory.id=.*/directory.id=$(kafka-storage random-uuid)/" first/meta.properties
	start 0
	ready 0
	stop 0
	broker_file 0
	refused 'belongs to another cluster' kafka-server-start 0.properties
}

@test "zookeeper: the tools bypass the brokers' ACLs, but not a profile's protection" {
	local -x HOME=$PWD
	local plan=(kafka-reassign-partitions --zookeeper "$ZK" --reassignment-json-file plan.json)
	local address

	broker_file 0 authorizer.class.name=kafka.security.authorizer.AclAuthorizer \
		log.retention.hours=1 "listeners=PLAINTEXT://$BROKER,B://127.0.0.1:${PORTS[1]}" \
		listener.security.protocol.map=PLAINTEXT:PLAINTEXT,B:PLAINTEXT
	start zk 0
	ready 0
	kafka-topics --zookeeper "$ZK" --create --topic t
	kafka-topics --zookeeper "$ZK" --alter --topic t --partitions 2
	kafka-configs --zookeeper "$ZK" --alter --topic t --add-config flush.ms=5
	run -0 kafka-topics --zookeeper "$ZK" --describe
	[[ ${lines[0]} == *'PartitionCount: 2'*'Configs: flush.ms=5' ]]
	out_has $'Partition: 1\tLeader: 0\tReplicas: 0\tIsr: 0\tElr: \t'
	[ -z "$(kafka-topics --bootstrap-server "$BROKER" --list)" ]
	kafka-preferred-replica-election --zookeeper "$ZK"

	echo '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[0]}]}' >plan.json
	"${plan[@]}" --execute --throttle 7000
	kafka-configs --zookeeper "$ZK" --describe --entity-type brokers | grep rate=7000
	"${plan[@]}" --verify
	run -0 kafka-configs --zookeeper "$ZK" --describe --broker 0
	out 'Dynamic configs for broker 0 are:'
	refused ClusterAuthorization kafka-configs --zookeeper "$ZK" --alter --broker 0 \
		--add-config log.cleaner.threads=2

	echo zookeeper.ssl.client.enable=false >tls
	kafka-configs --zookeeper "$ZK" --zk-tls-config-file tls --alter --client c \
		--add-config producer_byte_rate=5
	kafka-configs --zookeeper "$ZK" --describe --entity-type clients | grep byte_rate=5
	echo zookeeper.ssl.client.enable=true >tls
	refused 'has no TLS' kafka-configs --zookeeper "$ZK" --zk-tls-config-file tls --describe --user u

	"$KAVKA_BIN" profile add prod --bootstrap-server "$BROKER"
	"$KAVKA_BIN" profile set prod protect=confirm
	refused 'add --yes' kafka-topics --zookeeper "$ZK" --delete --topic t
	stop 0
	refused 'add --yes' kafka-topics --zookeeper "$ZK" --delete --topic t
	for address in "$BROKER" "127.0.0.1:${PORTS[1]}" "$ZK"; do
		"$KAVKA_BIN" profile set prod "bootstrap.servers=$address" protect=read-only \
			protect.cluster.id=none
		refused 'refused to send DeleteTopics' kafka-topics --zookeeper "$ZK" --delete --topic t
	done
	"$KAVKA_BIN" profile set prod protect=
	kafka-topics --zookeeper "$ZK" --delete --topic t
	run -0 kafka-topics --zookeeper "$ZK" --list
	out ''
}

@test "zookeeper: the shell shows ACLs by resource" {
	local add=(kafka-acls --authorizer-properties "zookeeper.connect=$ZK" --add)
	local entry='{"principal":"User:a","permissionType":"Deny","operation":"Read","host":"*"}'

	start zk
	ready zk
	"${add[@]}" --deny-principal User:a --operation Read --group g --resource-pattern-type prefixed
	"${add[@]}" --allow-principal User:a --producer --topic t
	[ "$(shell get /kafka-acl-extended/prefixed/Group/g)" = "{\"version\":1,\"acls\":[$entry]}" ]
	[ "$(shell get /kafka-acl/Topic/t | jq '.acls | length')" = 3 ]
}

@test "zookeeper: after all log.dirs were emptied, a consumer names the offline partitions" {
	broker_file 0
	broker_file 1
	start zk 0 1
	ready 0 1
	kafka-topics --zookeeper "$ZK" --create --topic __consumer_offsets --replica-assignment 0:1
	stop 0 1
	rm -r data-0 data-1
	start 0 1
	ready 0 1
	kafka-console-consumer --bootstrap-server "$BROKER" --topic t --group g 2>consumer.log 3>&- &
	PIDS[consumer]=$!
	wait_for 60 grep -q '__consumer_offsets has no leader for 1 of 1' consumer.log
}

@test "zookeeper: the sample warns where KRaft keeps the data, unless log.dirs is edited" {
	local check=("$KAVKA_BIN" broker --check "$BATS_TEST_DIRNAME/../../config/server.properties"
		--node-id 1)

	run -0 "${check[@]}"
	[[ $output == *WARN*'the data is in /tmp/kraft-combined-logs'* ]]
	run -0 "${check[@]}" --data data
	[[ $output != *kraft-combined-logs* ]]
}

@test "a broker's metadata recovers a ZooKeeper that was restored from a backup" {
	broker_file 0 broker.id=-1 reserved.broker.max.id=50
	start zk 0
	ready zk 0
	stop 0 zk
	cp -r zk backup
	# The generated id is now only in the log directory.
	broker_file 0 broker.id=-1
	start zk 0
	ready zk 0
	"$KAVKA_BIN" topics create late --wait -b "$BROKER"
	seq 10 | "$KAVKA_BIN" producer late -b "$BROKER"
	stop 0 zk
	rm -r zk
	mv backup zk
	start zk
	ready zk
	refused recover-quorum kafka-server-start 0.properties
	stop zk

	"$KAVKA_BIN" storage export-metadata -c 0.properties --file 0.metadata
	"$KAVKA_BIN" storage recover-quorum -c zk.properties --candidate 0.metadata --from 51 --yes
	rm data-0/__cluster_metadata-0/truncation-refused
	start zk 0
	ready zk 0
	run -0 "$KAVKA_BIN" offsets --topic late -b "$BROKER"
	out_has late:0:10
}
