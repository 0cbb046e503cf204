#!/usr/bin/env bats
# Dynamic SASL configs: which are accepted, and when they apply.

load common

setup_file()
{
	use_tools
}

setup()
{
	[ "$KAVKA_BROKER" = kavka ] || skip "of kavka's own broker"
	fresh_name
	read -r ADMIN_PORT SASL_PORT CONTROLLER_PORT <<<"$(free_ports 3)"
	PID=
}

teardown()
{
	[ -z "$PID" ] || { kill -KILL "$PID" && wait "$PID"; } 2>/dev/null || true
}

JAAS="listener.name.s.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required"

# start ARGS...
start()
{
	rm -f out
	"$KAVKA_BIN" broker --data "$PWD/data" --override kavka.shards=1 --listen \
		"127.0.0.1:$ADMIN_PORT,S://127.0.0.1:$SASL_PORT,CONTROLLER://127.0.0.1:$CONTROLLER_PORT" \
		--override listener.security.protocol.map=PLAINTEXT:PLAINTEXT,S:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT \
		--override sasl.enabled.mechanisms=PLAIN --override "$JAAS user_a=\"a\";" \
		"$@" >out 2>err 3>&- &
	PID=$!
	wait_for 60 grep -qs 'is ready on' out
}

# restart ARGS...
restart()
{
	kill "$PID"
	wait "$PID"
	start "$@"
}

# alter NAME=VALUE [OPTION ADDRESS]
alter()
{
	echo "$1" >change.properties
	run "$KAVKA_BIN" configs "${2:--b}" "${3:-127.0.0.1:$ADMIN_PORT}" --alter \
		--entity-type brokers --entity-name 1 --add-config-file change.properties
}

# offers LIST: the mechanisms that the listener names when it is asked for another one.
offers()
{
	printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-512 \
		'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="x" password="x";' \
		>client.properties
	"$KAVKA_BIN" topics -b "127.0.0.1:$SASL_PORT" --command-config client.properties --list 2>&1 |
		grep -q "it has: $1)"
}

@test "sasl: a listener's dynamic config is accepted unless it revokes a login in vain" {
	start
	alter "$JAAS user_a=\"a\" user_b=\"b\";"
	expect 0
	alter listener.name.s.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
	expect 0
	alter listener.name.s.sasl.kerberos.principal.to.local.rules=DEFAULT
	expect 0
	for change in "$JAAS user_b=\"b\";" "$JAAS user_a=\"new\";" \
		listener.name.s.sasl.enabled.mechanisms=SCRAM-SHA-256; do
		alter "$change"
		expect 1
		out_has "listener S would still accept"
	done

	# A controller stores it unchecked, as earlier releases did.
	alter "$JAAS user_b=\"b\";" --bootstrap-controller "127.0.0.1:$CONTROLLER_PORT"
	expect 0
	restart
	offers PLAIN
	alter log.retention.ms=100000
	expect 0
	alter "$JAAS user_b=\"b\";"
	expect 0
}

@test "sasl: dynamic mechanisms of the broker apply from its next start" {
	start
	alter sasl.enabled.mechanisms=SCRAM-SHA-256
	expect 0
	offers PLAIN
	restart
	offers SCRAM-SHA-256
	alter sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
	expect 0
	restart
	offers PLAIN
	grep -q 'dynamic SASL configs' err
}

@test "sasl: a mechanism that is removed stays off when another cannot be added" {
	start --override sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
	alter sasl.enabled.mechanisms=SCRAM-SHA-256,GSSAPI
	expect 0
	restart --override sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
	offers SCRAM-SHA-256
}

@test "sasl: another mechanism's JAAS line does not enable unsigned tokens" {
	echo 'KafkaServer { org.apache.kafka.common.security.scram.ScramLoginModule required; };' >jaas
	export KAFKA_OPTS=-Djava.security.auth.login.config=$PWD/jaas
	start
	alter sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
	expect 0
	restart
	offers PLAIN
}

@test "sasl: the inter-broker mechanism cannot be removed" {
	start --override inter.broker.listener.name=S --override sasl.mechanism.inter.broker.protocol=PLAIN
	for change in sasl.enabled.mechanisms=SCRAM-SHA-256 \
		sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256; do
		alter "$change"
		expect 1
		out_has "must be included in sasl.enabled.mechanisms"
	done
	alter sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
	expect 0
}
