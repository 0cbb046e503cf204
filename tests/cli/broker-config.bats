#!/usr/bin/env bats
# kavka broker: its login to its own inter-broker listener, and --check.

load common

PLAIN="org.apache.kafka.common.security.plain.PlainLoginModule required"

setup_file()
{
	use_tools
}

setup()
{
	[ "$KAVKA_BROKER" = kavka ] || skip "of kavka's own broker"
	cd "$BATS_TEST_TMPDIR" || return
	BROKER=127.0.0.1:$(free_ports 1)
	PID=
	printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \
		"sasl.jaas.config=$PLAIN username=\"app\" password=\"secret\";" >app.properties
}

teardown()
{
	[ -z "${PID:-}" ] || { kill "$PID" && wait "$PID"; }
}

# start_broker JAAS_OPTIONS [OPTION...]
start_broker()
{
	"$KAVKA_BIN" broker --listen "SASL_PLAINTEXT://$BROKER" --data "$PWD/data" \
		--override transaction.state.log.num.partitions=1 \
		--override sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN \
		--override "listener.name.sasl_plaintext.plain.sasl.jaas.config=$PLAIN $1;" \
		"${@:2}" >out 2>err 3>&- &
	PID=$!
	wait_for 60 grep -qs 'is ready on' out
}

as_app()
{
	"$KAVKA_BIN" "$@" -b "$BROKER" --command-config app.properties
}

@test "broker: a single SASL listener serves transactions without inter-broker settings" {
	start_broker 'user_app="secret"'
	echo atomic | as_app producer orders --transactional-id loader
	run ! grep inter-broker err
	run -0 as_app doctor
	[[ "$output" != *inter-broker* ]]
}

@test "broker: a failed inter-broker login is logged at startup, and doctor reports it" {
	start_broker 'username="app" password="wrong" user_app="secret"'
	wait_for 60 grep -q 'cannot log in to its inter-broker listener SASL_PLAINTEXT' err
	run -0 as_app doctor
	[[ "$output" == *"cannot log in to its inter-broker listener"* ]]
}

@test "broker: an inter-broker principal without ClusterAction is reported" {
	start_broker 'user_guest="guest" user_app="secret"' --override super.users=User:app \
		--override authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
	wait_for 60 grep -q 'its principal lacks ClusterAction' err
	run -0 as_app doctor
	[[ "$output" == *"cannot log in to its inter-broker listener"* ]]
}

# check LINE...: of a valid file with these lines added.
check()
{
	printf '%s\n' node.id=1 process.roles=broker "log.dirs=$PWD/unused" "listeners=B://$BROKER" \
		inter.broker.listener.name=B controller.listener.names=C \
		controller.quorum.voters=2@127.0.0.1:1 sasl.enabled.mechanisms=PLAIN \
		listener.security.protocol.map=B:PLAINTEXT,C:PLAINTEXT "$@" >server.properties
	"$KAVKA_BIN" broker --check server.properties
}

@test "broker --check: prints warnings, needs no free port and creates nothing" {
	start_broker 'user_app="secret"'
	run -0 check num.partitons=3
	[[ "$output" == *"did you mean 'num.partitions'"*"The configuration is valid." ]]
	[ ! -e unused ]
}

@test "broker --check: rejects invalid values, keystores and logins" {
	local map=listener.security.protocol.map

	run -1 check num.partitions=many
	[[ "$output" == *server.properties:10*num.partitions* ]]
	run -1 check "$map=B:SSL,C:PLAINTEXT" ssl.keystore.type=PEM ssl.keystore.location=missing.pem
	[[ "$output" == *"listener B"*missing.pem* ]]
	run -1 check "$map=B:SASL_PLAINTEXT,C:PLAINTEXT" \
		"listener.name.b.plain.sasl.jaas.config=$PLAIN username=\"a\" password=\"x\" user_a=\"y\";"
	[[ "$output" == *"password does not match user_a"* ]]
	run -1 check "$map=B:SASL_PLAINTEXT,C:PLAINTEXT" \
		"listener.name.b.plain.sasl.jaas.config=$PLAIN user_a=\"y\";"
	[[ "$output" == *"has no credentials for it"* ]]
	run -1 check "$map=B:PLAINTEXT,C:SASL_PLAINTEXT"
	[[ "$output" == *sasl.mechanism.controller.protocol* ]]
}
