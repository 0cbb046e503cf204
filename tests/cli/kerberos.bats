#!/usr/bin/env bats
# Kerberos with a private KDC: authentication, session lifetime, and the errors for rejected
# clients. Third-party clients are in tests/interop/sasl.
# bats file_tags=slow

load common

setup_file()
{
	local port sasl_port controller_port metrics_port listener=listener.name.sasl_plaintext
	local key='useKeyTab=true storeKey=true principal="kafka/localhost@KAVKA.TEST"'

	use_tools
	[ -x /usr/sbin/krb5kdc ] && [ "$KAVKA_BROKER" = kavka ] || return 0
	export KDC=$BATS_FILE_TMPDIR/kdc
	# shellcheck disable=SC2154 # common.bash has it
	"$support_dir/kdc" start "$KDC" kafka/localhost other/localhost alice bob carol
	export KRB5_CONFIG=$KDC/krb5.conf KRB5_KDC_PROFILE=$KDC/kdc.conf
	read -r port sasl_port controller_port metrics_port <<<"$(free_ports 4)"
	export METRICS=127.0.0.1:$metrics_port
	KAVKA_METRICS=$METRICS "$support_dir/broker" start "$BATS_FILE_TMPDIR/broker" "$port" \
		"listeners=SASL_PLAINTEXT://localhost:$sasl_port,PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller_port" \
		"listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT" \
		"controller.quorum.voters=1@127.0.0.1:$controller_port" \
		"$listener.gssapi.sasl.jaas.config=$MODULE required $key keyTab=\"$KDC/kafka.keytab\";" \
		'sasl.kerberos.principal.to.local.rules=RULE:[1:$1](carol)s/c/K/,RULE:[1:$1]([^b].*)' \
		connections.max.reauth.ms=1500 delegation.token.secret.key=master >/dev/null
	export OPEN=127.0.0.1:$port BROKER=localhost:$sasl_port
}
MODULE=com.sun.security.auth.module.Krb5LoginModule

teardown_file()
{
	[ -z "${KDC:-}" ] || "$support_dir/kdc" stop "$KDC"
	[ -z "${KDC:-}" ] || "$support_dir/broker" stop "$BATS_FILE_TMPDIR/broker"
}

setup()
{
	improvement
	[ -n "${KDC:-}" ] || skip "of kavka's own broker, with Debian's krb5-kdc"
	fresh_name
	export KRB5CCNAME=FILE:$PWD/tickets
}

teardown()
{
	[ -z "${PEER:-}" ] || kill "$PEER"
}

# login_file OPTION... [CONFIG=VALUE]: client.properties
login_file()
{
	printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.kerberos.service.name="${SERVICE:-kafka}" \
		"sasl.jaas.config=$MODULE required $1;" "${@:2}" >client.properties
}

# key_of NAME: log in as NAME with his key.
key_of()
{
	login_file "useKeyTab=true keyTab=\"$KDC/$1.keytab\" principal=\"$1\""
}

ask()
{
	run --separate-stderr "$KAVKA_BIN" "$@" -b "$BROKER" --command-config client.properties
}

# refused WORDS: the client learns that.
refused()
{
	ask topics --list
	expect 4
	err_has "$1"
}

# This test is the first because it counts all logins of the broker.
@test "kerberos: a login without mutual authentication cannot be replayed" {
	kinit -k -t "$KDC/alice.keytab" alice
	run "$BATS_TEST_DIRNAME/gssapi-login" twice "${BROKER#*:}" kafka/localhost@KAVKA.TEST
	expect 0
	[ "${lines[*]}" = "accepted rejected" ]
	grep -q 'GSSAPI: Kerberos: Request is a replay' "$BATS_FILE_TMPDIR/broker/log"
	[ "$(counted kafka_server_socket_server_metrics_successful_authentication_total)" = 1 ]
}

@test "kerberos: keys and tickets let users in, under the names that the rules give" {
	key_of alice
	ask tokens create --json
	expect 0
	[ "$(jq -r .owner <<<"$output")" = User:alice ]
	kinit -k -t "$KDC/carol.keytab" carol
	login_file "useTicketCache=true"
	ask tokens create --json
	expect 0
	[ "$(jq -r .owner <<<"$output")" = User:Karol ]
	key_of bob
	refused "due to invalid credentials with SASL mechanism GSSAPI"
	grep -q 'GSSAPI: No rules apply to bob@KAVKA.TEST' "$BATS_FILE_TMPDIR/broker/log"
}

@test "kerberos: the last bare token of a login gets no response" {
	kinit -k -t "$KDC/alice.keytab" alice
	run "$BATS_TEST_DIRNAME/gssapi-login" bare "${BROKER#*:}" kafka/localhost@KAVKA.TEST
	expect 0
	[ "$output" = accepted ]
}

@test "kerberos: who does not come in learns why" {
	login_file "useTicketCache=true"
	refused "No Kerberos credentials available (default cache: FILE:$PWD/tickets); run kinit"
	SERVICE=nobody key_of alice
	refused "Server nobody/localhost@KAVKA.TEST not found in Kerberos database; check sasl.kerberos.service"
	cp "$KDC/alice.keytab" "$KDC/mallory.keytab"
	key_of mallory
	# The library itself loses a name then.
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:detect_leaks=0 \
		refused "No key table entry found for mallory@KAVKA.TEST; klist -k lists"
	sed 's/:[0-9]*$/:1/' "$KRB5_CONFIG" >krb5.conf
	key_of alice
	KRB5_CONFIG=$PWD/krb5.conf refused "Cannot contact any KDC for realm 'KAVKA.TEST'; check [realms]"
	login_file ""
	ask topics --list
	[ "$status" -ne 0 ]
	err_has "set useKeyTab=true and keyTab=\"FILE\", or useTicketCache=true"
}

@test "kerberos: a client does not wait for a KDC that says nothing" {
	"$support_dir/odd-peer" silent >silent 3>&- &
	PEER=$!
	wait_for 60 test -s silent
	sed "s/kdc = 127.*/kdc = $(cat silent)/" "$KRB5_CONFIG" >krb5.conf
	key_of alice
	printf '%s\n' socket.connection.setup.timeout{,.max}.ms=500 default.api.timeout.ms=1500 \
		>>client.properties
	KRB5_CONFIG=$PWD/krb5.conf ask topics --list
	[ "$status" -ne 0 ]
	err_has "timed out waiting for the KDC (see [realms] in krb5.conf)"
}

@test "kerberos: doctor finds what stands between a client and its broker" {
	key_of alice
	ask doctor
	out_has "OK    ticket      $BROKER: for kafka/localhost"
	login_file "useTicketCache=true"
	ask doctor
	expect 1
	out_has "-> run kinit to obtain a ticket"
	SERVICE=other key_of alice
	ask doctor
	expect 1
	out_has "-> the broker's log says why"
	grep -q 'GSSAPI: Kerberos: .*other/localhost@KAVKA.TEST' "$BATS_FILE_TMPDIR/broker/log"
}

@test "kerberos: a broker's new key needs no restart" {
	key_of alice
	PATH=$PATH:/usr/sbin
	kadmin.local ktadd -k "$PWD/new.keytab" kafka/localhost
	refused "due to invalid credentials with SASL mechanism GSSAPI"
	grep -q 'kafka/localhost@KAVKA.TEST kvno 3' "$BATS_FILE_TMPDIR/broker/log"
	mv new.keytab "$KDC/kafka.keytab"
	ask topics --list
	expect 0
}

tickets_used()
{
	grep -c 'TGS_REQ.*ISSUE.*alice@KAVKA.TEST for kafka/localhost' "$KDC/log"
}

# more_tickets_than COUNT
more_tickets_than()
{
	[ "$(tickets_used)" -gt "$1" ]
}

@test "kerberos: a consumer outlives its session and its tickets" {
	"$KAVKA_BIN" topics -b "$OPEN" --create --topic "$T"
	kinit -k -t "$KDC/alice.keytab" -l 5s -r 1h alice
	cp tickets first
	login_file "useTicketCache=true" sasl.kerberos.min.time.before.relogin=1000 \
		sasl.kerberos.ticket.renew.window.factor=0.4
	"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --from-beginning --max-messages 1 \
		--command-config client.properties >got 2>got.err 3>&- &
	wait_for 60 has_ended first
	wait_for 60 more_tickets_than "$(tickets_used)"
	echo one | "$KAVKA_BIN" producer -b "$OPEN" --topic "$T"
	wait_for 60 grep -q one got
}

# has_ended CACHE: its tickets are good for nothing any more.
has_ended()
{
	! klist -s "$1"
}
