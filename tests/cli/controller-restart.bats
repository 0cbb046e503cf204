#!/usr/bin/env bats
# A restarted controller does not know what is committed until it has reached the quorum.

load common

setup_file()
{
	use_tools
}

setup()
{
	[ "$KAVKA_BROKER" = kavka ] || skip "of kavka's own broker"
	fresh_name
	read -r PORT1 PORT2 <<<"$(free_ports 2)"
	PIDS=()
	MECHANISM=PLAIN
	SETTINGS=()
}

teardown()
{
	kill_all
}

kill_all()
{
	{ kill -KILL "${PIDS[@]}" && wait "${PIDS[@]}"; } 2>/dev/null || true
	PIDS=()
}

PLAIN=org.apache.kafka.common.security.plain.PlainLoginModule
SCRAM=org.apache.kafka.common.security.scram.ScramLoginModule

# start ID PORT: with $MECHANISM between the nodes, and $SETTINGS.
start()
{
	cat >"$1.properties" <<-END
		node.id=$1
		process.roles=controller
		controller.listener.names=CONTROLLER
		controller.quorum.voters=1@127.0.0.1:$PORT1,2@127.0.0.1:$PORT2
		listeners=CONTROLLER://127.0.0.1:$2
		listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT
		sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
		sasl.mechanism.controller.protocol=$MECHANISM
		listener.name.controller.plain.sasl.jaas.config=$PLAIN required username="node" \
		password="node" user_node="node" user_eve="eve" user_admin="admin";
		listener.name.controller.scram-sha-256.sasl.jaas.config=$SCRAM required \
		username="node" password="node";
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
		super.users=User:admin
		allow.everyone.if.no.acl.found=true
		log.dirs=$PWD/$1
		kavka.shards=1
	END
	printf '%s\n' "${SETTINGS[@]}" >>"$1.properties"
	"$KAVKA_BIN" storage format -g -t AAAAAAAAQACAAAAAAAAAAQ -c "$1.properties" "${FORMAT[@]}" >/dev/null
	rm -f "$1.out"
	"$KAVKA_BIN" broker "$1.properties" >"$1.out" 2>&1 3>&- &
	PIDS+=($!)
	wait_for 60 grep -qs 'is ready on' "$1.out"
}

start_both()
{
	start 1 "$PORT1"
	start 2 "$PORT2"
}

# asks USER[:SCRAM] ERROR API JSON: node 1 answers that user's request with this error code.
asks()
{
	local user=${1%:*} mechanism=PLAIN module=$PLAIN

	[ "$1" = "$user" ] || mechanism=SCRAM-SHA-256 module=$SCRAM
	printf '%s\n' security.protocol=SASL_PLAINTEXT "sasl.mechanism=$mechanism" \
		"sasl.jaas.config=$module required username=\"$user\" password=\"$user\";" >"$user.properties"
	"$KAVKA_BIN" api -b "127.0.0.1:$PORT1" --command-config "$user.properties" --json "$3" "$4" |
		grep -q "\"errorCode\":$2[,}]"
}

describes()
{
	asks "$1" "$2" DescribeConfigs \
		'{"resources":[{"resourceType":4,"resourceName":"1","configurationKeys":["node.id"]}]}'
}

# An empty Vote is an INVALID_REQUEST (42) once it is authorized.
votes()
{
	asks "$1" "$2" Vote '{}'
}

# acl --add|--remove USER...: all operations on the cluster.
acl()
{
	local user principals=()

	for user in "${@:2}"; do
		principals+=(--allow-principal "User:$user")
	done
	"$KAVKA_BIN" acls --bootstrap-controller "127.0.0.1:$PORT1" --command-config admin.properties \
		"$1" --force --cluster --operation All "${principals[@]}"
}

has_snapshot_with()
{
	grep -qsa "$1" 1/__cluster_metadata-0/*[1-9]*.checkpoint
}

@test "controller: until it has caught up, it serves only super users and the quorum" {
	start_both
	wait_for 60 describes eve 0
	kill_all

	start 1 "$PORT1"
	describes admin 0
	describes eve 31
	asks node 41 BrokerHeartbeat '{}'
	start 2 "$PORT2"
	wait_for 60 describes eve 0
}

@test "controller: the ACLs at the end of the log admit the quorum, not those of the snapshot" {
	SETTINGS=(metadata.log.max.record.bytes.between.snapshots=1)
	start_both
	wait_for 60 describes eve 0
	describes admin 0
	acl --add node eve
	wait_for 60 has_snapshot_with User:eve
	kill_all

	SETTINGS=(allow.everyone.if.no.acl.found=false)
	start_both
	wait_for 60 describes eve 0
	acl --remove eve
	wait_for 60 describes eve 31
	kill_all

	start 1 "$PORT1"
	votes eve 31
	votes node 42
	describes node 31
	start 2 "$PORT2"
	wait_for 60 describes node 0
}

@test "controller: SCRAM credentials in the log admit the quorum, and nothing else" {
	FORMAT=(--add-scram 'SCRAM-SHA-256=[name=node,password=node]')
	start_both
	wait_for 60 describes node:SCRAM 0
	kill_all

	MECHANISM="SCRAM-SHA-256"
	SETTINGS=(super.users=User:node)
	start 1 "$PORT1"
	votes node:SCRAM 42
	run ! describes node:SCRAM 0
	start 2 "$PORT2"
	wait_for 60 describes node:SCRAM 0
}
