#!/usr/bin/env bats
# A restarted controller has only an old snapshot until it has reached the quorum.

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
}

teardown()
{
	{ kill -KILL "${PIDS[@]}" && wait "${PIDS[@]}"; } 2>/dev/null || true
}

MODULE=org.apache.kafka.common.security.plain.PlainLoginModule

# start ID PORT
start()
{
	cat >"$1.properties" <<-END
		node.id=$1
		process.roles=controller
		controller.listener.names=CONTROLLER
		controller.quorum.voters=1@127.0.0.1:$PORT1,2@127.0.0.1:$PORT2
		listeners=CONTROLLER://127.0.0.1:$2
		listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT
		sasl.enabled.mechanisms=PLAIN
		sasl.mechanism.controller.protocol=PLAIN
		listener.name.controller.plain.sasl.jaas.config=$MODULE required username="node" \
		password="node" user_node="node" user_eve="eve";
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
		super.users=User:node
		allow.everyone.if.no.acl.found=true
		metadata.log.max.record.bytes.between.snapshots=1
		log.dirs=$PWD/$1
		kavka.shards=1
	END
	"$KAVKA_BIN" storage format -g -t AAAAAAAAQACAAAAAAAAAAQ -c "$1.properties" >/dev/null
	rm -f "$1.out"
	"$KAVKA_BIN" broker "$1.properties" >"$1.out" 2>&1 3>&- &
	PIDS+=($!)
	wait_for 60 grep -qs 'is ready on' "$1.out"
}

# describes USER ERROR: the error code with which node 1 answers that user's DescribeConfigs.
describes()
{
	printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \
		"sasl.jaas.config=$MODULE required username=\"$1\" password=\"$1\";" >client.properties
	"$KAVKA_BIN" api -b "127.0.0.1:$PORT1" --command-config client.properties --json DescribeConfigs \
		'{"resources":[{"resourceType":4,"resourceName":"1","configurationKeys":["node.id"]}]}' |
		grep -q "\"errorCode\":$2,"
}

has_snapshot()
{
	compgen -G '1/__cluster_metadata-0/*[1-9]*.checkpoint'
}

@test "controller: only super users are served until it has caught up with the quorum" {
	start 1 "$PORT1"
	start 2 "$PORT2"
	wait_for 60 describes eve 0
	wait_for 60 has_snapshot
	kill -KILL "${PIDS[@]}"
	wait "${PIDS[@]}" || true
	PIDS=()

	start 1 "$PORT1"
	describes node 0
	describes eve 31
	start 2 "$PORT2"
	wait_for 60 describes eve 0
}
