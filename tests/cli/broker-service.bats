#!/usr/bin/env bats
# If these fail, a crash undoes what the broker has acknowledged, or the broker misleads its service
# manager, its operator or a course that was written for Apache Kafka.
# bats file_tags=slow

load common

setup()
{
	use_tools
	[ "$KAVKA_BROKER" = kavka ] || skip "of kavka's own broker"
	improvement "kavka's own commands"
	cd "$BATS_TEST_TMPDIR" || return 1
	read -r -a PORTS <<<"$(free_ports 4)"
	BROKER=127.0.0.1:${PORTS[1]}
	PIDS=()
}

teardown()
{
	[ -n "${BATS_TEST_COMPLETED:-}${BATS_TEST_SKIPPED:-}" ] || tail -n 20 ./*.log >&2
	{ kill -KILL "${PIDS[@]}" && wait "${PIDS[@]}"; } 2>/dev/null || true
}

# node_format ID CONFIG...: node 1 is the only voter, and the others are brokers.
node_format()
{
	local roles=broker listeners=PLAINTEXT://127.0.0.1:${PORTS[$1]}

	if [ "$1" = 1 ]; then
		roles+=,controller
		listeners+=,CONTROLLER://127.0.0.1:${PORTS[0]}
	fi
	printf '%s\n' "node.id=$1" "process.roles=$roles" "listeners=$listeners" "log.dirs=$PWD/data$1" \
		controller.listener.names=CONTROLLER "controller.quorum.voters=1@127.0.0.1:${PORTS[0]}" \
		replica.high.watermark.checkpoint.interval.ms=100 kavka.shards=1 "${@:2}" >"$1.properties"
	"$KAVKA_BIN" storage format -t kavkaServiceTestCluste -c "$1.properties" >/dev/null
}

node_spawn()
{
	: >"$1.log"
	"$KAVKA_BIN" broker "$1.properties" >>"$1.log" 2>&1 3>&- &
	PIDS[$1]=$!
}

node_start()
{
	node_spawn "$1"
	wait_for 120 grep -q 'is ready on' "$1.log"
}

node_kill()
{
	kill -KILL "${PIDS[$1]}"
	wait "${PIDS[$1]}" || true
	unset "PIDS[$1]"
}

# start_with_listener PROTOCOL CONFIG...: node 1, with another listener at $APPS.
start_with_listener()
{
	APPS=127.0.0.1:${PORTS[2]}
	node_format 1 "listeners=PLAINTEXT://$BROKER,APPS://$APPS,CONTROLLER://127.0.0.1:${PORTS[0]}" \
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,APPS:$1" "${@:2}"
	node_start 1
}

k()
{
	"$KAVKA_BIN" "$@" -b "$BROKER"
}

has_records()
{
	[ "$(k consumer orders --from-beginning --until end)" = "$(seq "$@")" ]
}

@test "broker: deleted records stay deleted after kill -9, also on a follower" {
	node_format 1
	node_format 2
	node_start 1
	node_start 2
	k topics create orders --replica-assignment 1:2 --wait
	seq 10 | k producer orders
	k delete-records --topic orders --before 7
	node_kill 2
	node_kill 1
	[ -e data2/orders-0/00000000000000000007.start.deleted ]
	node_start 1
	node_start 2
	wait_for 120 has_records 8 10
}

@test "broker: a last leader that has lost its tail waits for the replica that has it" {
	local id segment=data2/orders-0/00000000000000000000.log

	for id in 1 2 3; do
		node_format $id
		node_start $id
	done
	k topics create orders --replica-assignment 2:3 --wait
	seq 10 | k producer orders
	wait_for 60 grep -qx 'orders 0 10' data2/replication-offset-checkpoint
	node_kill 3
	wait_for 60 grep -q 'broker 3 is fenced' 1.log
	node_kill 2
	: >$segment
	node_start 2
	wait_for 60 grep -q 'delaying the election for broker 3' 1.log
	node_start 3
	wait_for 120 has_records 10
}

@test "broker: leader-epoch-checkpoint appears without a flush" {
	node_format 1
	node_start 1
	echo x | k producer orders
	wait_for 60 grep -qsx '0 0' data1/orders-0/leader-epoch-checkpoint
}

# Appends what it receives at $NOTIFY_SOCKET to the file "notified".
start_service_manager()
{
	export NOTIFY_SOCKET=manager.socket
	python3 -u -c 'import socket
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind("manager.socket")
while True:
    print(*s.recv(4096).decode().splitlines())' >notified 3>&- &
	PIDS[0]=$!
	wait_for 60 test -S manager.socket
}

@test "broker: the only voter notifies when it serves, and not if its start fails" {
	start_service_manager
	node_format 1
	echo damage >data1/__cluster_metadata-0/quorum-state
	run -1 timeout 60 "$KAVKA_BIN" broker 1.properties
	rm data1/__cluster_metadata-0/quorum-state
	node_start 1
	wait_for 60 grep -q Serving notified
	[ "$(cat notified)" = "READY=1 STATUS=Serving" ]
}

@test "broker: a node notifies without waiting for the other voters" {
	start_service_manager
	node_format 1 "controller.quorum.voters=1@127.0.0.1:${PORTS[0]},2@127.0.0.1:${PORTS[2]}"
	node_spawn 1
	wait_for 60 grep -qx "READY=1 STATUS=Joining the cluster" notified
}

@test "broker: a request that is too old is logged with its client id, at a bounded rate" {
	node_format 1
	node_start 1
	python3 - "${PORTS[1]}" <<-'EOF'
		import socket, struct, sys
		for _ in range(100):
		    with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as s:
		        s.sendall(struct.pack(">ihhih6s", 16, 0, 2, 1, 6, b"legacy"))  # Produce v2
		        assert s.recv(1) == b""
	EOF
	run -0 grep -c "client id 'legacy' is too old (upgrade it" 1.log
	[ "$output" -lt 100 ]
}

MODULES=org.apache.kafka.common.security

# logs_in MECHANISM MODULE
logs_in()
{
	printf '%s\n' security.protocol=SASL_PLAINTEXT "sasl.mechanism=$1" \
		"sasl.jaas.config=$MODULES.$2 required username=\"ada\" password=\"tea\";" >client
	"$KAVKA_BIN" topics list -b "$APPS" --command-config client
}

@test "broker: a SCRAM-only listener starts beside PLAIN, and accepts no PLAIN login" {
	cat >jaas.conf <<-EOF
		KafkaServer { $MODULES.plain.PlainLoginModule required user_ada="tea"; };
		apps.KafkaServer { $MODULES.scram.ScramLoginModule required user_ada="tea"; };
	EOF
	KAFKA_OPTS=-Djava.security.auth.login.config=$PWD/jaas.conf \
		start_with_listener SASL_PLAINTEXT sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
	k configs alter --user ada --add-config 'SCRAM-SHA-512=[password=tea]'
	wait_for 60 logs_in SCRAM-SHA-512 scram.ScramLoginModule
	run ! logs_in PLAIN plain.PlainLoginModule
	out_has "Invalid username or password"
}

# list_by_tls KEYSTORE: of a broker with that keystore, trusting ca.pem.
list_by_tls()
{
	start_with_listener SSL ssl.keystore.type=PEM "ssl.keystore.location=$PWD/$1"
	printf '%s\n' security.protocol=SSL ssl.truststore.type=PEM ssl.truststore.location=ca.pem >client
	run ! "$KAVKA_BIN" topics list -b "$APPS" --command-config client
	node_kill 1
	rm -r data1
}

@test "broker: a certificate with its CA's subject is refused, and told from a self-signed one" {
	local new=(openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost)

	"${new[@]}" -x509 -keyout ca.key -out ca.pem
	"${new[@]}" -x509 -keyout own.key -out own.pem
	printf '%s\n' subjectKeyIdentifier=none authorityKeyIdentifier=none basicConstraints=CA:false >extensions
	"${new[@]}" -keyout node.key | openssl x509 -req -CA ca.pem -CAkey ca.key -extfile extensions -out node.pem
	cat node.key >>node.pem
	cat own.key >>own.pem
	list_by_tls node.pem
	out_has "the same subject as its CA"
	list_by_tls own.pem
	out_has "certificate: self-signed certificate"

	openssl s_server -www -accept "127.0.0.1:${PORTS[3]}" -cert node.pem >https.log 2>&1 3>&- &
	PIDS+=($!)
	wait_for 60 grep -q ACCEPT https.log
	run ! "$KAVKA_BIN" schemas list --registry "https://127.0.0.1:${PORTS[3]}" --registry-ca ca.pem
	out_has "the same subject as its CA, reissue it with another)"
}
