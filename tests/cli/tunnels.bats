#!/usr/bin/env bats
# Brokers whose advertised addresses do not lead to them: the address map, SOCKS5, and doctor.

load common

setup_file()
{
	local dir=$BATS_FILE_TMPDIR plain tls shadowed controller proxy

	use_tools
	read -r plain tls shadowed controller proxy <<<"$(free_ports 5)"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=broker -days 90 \
		-addext subjectAltName=DNS:kafka.invalid -keyout "$dir/store.pem" -out "$dir/ca.pem" 2>/dev/null
	cat "$dir/ca.pem" >>"$dir/store.pem"
	printf '%s\n' security.protocol=SSL ssl.truststore.type=PEM "ssl.truststore.location=$dir/ca.pem" >"$dir/tls"
	OTHER=$("$support_dir/kavka-broker" start "$dir/other")
	BROKER=$("$support_dir/broker" start "$dir/broker" "$plain" \
		" listeners=PLAINTEXT://127.0.0.1:$plain,SSL://127.0.0.1:$tls,SHADOWED://127.0.0.1:$shadowed,CONTROLLER://127.0.0.1:$controller" \
		"advertised.listeners=PLAINTEXT://127.0.0.1:$plain,SSL://kafka.invalid:9093,SHADOWED://$OTHER" \
		listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SHADOWED:PLAINTEXT,CONTROLLER:PLAINTEXT \
		"controller.quorum.voters=1@127.0.0.1:$controller" ssl.keystore.type=PEM "ssl.keystore.location=$dir/store.pem" | tail -n 1)
	"$support_dir/socks-proxy" "$proxy" "kafka.invalid:9093=$tls" >"$dir/proxy" 2>&1 3>&- &
	export BROKER OTHER PROXY_PID=$! PROXY=127.0.0.1:$proxy TLS=127.0.0.1:$tls SHADOWED=127.0.0.1:$shadowed
	wait_for 60 grep -q ready "$dir/proxy"
}

teardown_file()
{
	kill "$PROXY_PID"
	"$support_dir/broker" stop "$BATS_FILE_TMPDIR/broker"
	"$support_dir/kavka-broker" stop "$BATS_FILE_TMPDIR/other"
}

setup()
{
	fresh_name
	tls=(--command-config "$BATS_FILE_TMPDIR/tls")
}

# round_trip OPTION...: a record reaches $BROKER's cluster, and a group reads it back.
round_trip()
{
	echo hello | "$KAVKA_BIN" producer "$T" "$@"
	[ "$(got "$T")" = hello ]
	[ "$("$KAVKA_BIN" consumer "$T" --group "$T" --from-beginning --max-messages 1 "$@")" = hello ]
}

# doctor_accepts OPTION...: it gets past the listeners. Its status also depends on the disk's usage.
doctor_accepts()
{
	run "$KAVKA_BIN" doctor --timeout 30s "$@"
	out_has "OK    controller"
	[[ $output != *"FAIL  listener"* ]]
}

@test "tunnels: TLS through an address map verifies the broker's own name" {
	round_trip -b kafka.invalid:9093 "${tls[@]}" --command-property "kavka.address.map=kafka.invalid:9093=$TLS"
	run "$KAVKA_BIN" topics list -b wrong.invalid:9093 "${tls[@]}" --command-property "kavka.address.map=*=$TLS"
	[ "$status" -ne 0 ]
	out_has "wrong.invalid:9093 via $TLS"
	out_has certificate
}

@test "tunnels: a SOCKS5 proxy resolves the brokers' names" {
	local via=("${tls[@]}" --command-property "kavka.socks5.proxy=$PROXY")

	round_trip -b kafka.invalid:9093 "${via[@]}"
	doctor_accepts -b kafka.invalid:9093 "${via[@]}"
	run "$KAVKA_BIN" doctor --timeout 30s -b wrong.invalid:9093 "${via[@]}"
	expect 1
	out_has "wrong.invalid:9093 via proxy $PROXY: the proxy cannot connect: host unreachable"
}

@test "tunnels: a refused connection is blamed on the tunnel, not on the broker" {
	for property in kavka.socks5.proxy 'kavka.address.map=*'; do
		run "$KAVKA_BIN" topics list -b kafka.invalid:9093 --command-property "$property=127.0.0.1:1"
		expect 3
		out_has "127.0.0.1:1: connection refused (is the proxy or port forward running?)"
	done
}

@test "tunnels: doctor finds that an address leads to another cluster, and prints the cure" {
	run "$KAVKA_BIN" doctor --timeout 30s -b "$SHADOWED"
	expect 1
	out_has "its advertised address $OTHER leads to another cluster"
	out_has "add --command-property kavka.address.map=$OTHER=$SHADOWED"
	# As with brokers that do not check the cluster id themselves.
	run "$KAVKA_BIN" doctor --timeout 30s -b "$SHADOWED" --command-property metadata.cluster.check.enable=false
	out_has "leads to another cluster ("
	run ! "$KAVKA_BIN" producer "$T" -b "$SHADOWED" <<<x
	out_has "the address leads to another cluster or broker (check advertised.listeners"
	round_trip -b "$SHADOWED" --command-property "kavka.address.map=$OTHER=$SHADOWED"
	doctor_accepts -b "$SHADOWED" --command-property "kavka.address.map=$OTHER=$SHADOWED"
}

@test "tunnels: a bootstrap.servers property keeps the profile only for the profile's own brokers" {
	export HOME=$PWD
	unset KAVKA_BOOTSTRAP_SERVERS KAVKA_PROFILE
	"$KAVKA_BIN" profile add work -b kafka.invalid:9094,kafka.invalid:9093 --from "${tls[1]}" "kavka.address.map=*=$TLS" --use
	round_trip --command-property bootstrap.servers=kafka.invalid:9093
	run "$KAVKA_BIN" topics list --command-property "bootstrap.servers=$OTHER"
	expect 0
	out ""
}
