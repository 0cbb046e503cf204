#!/usr/bin/env bats
# Keystores and truststores that dynamic configs replace, and what a restart makes of them.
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
	read -r ADMIN_PORT TLS_PORT <<<"$(free_ports 2)"
	PID=
	HOLDER=
	NODES=()
	certificate server /CN=server DNS:a
}

teardown()
{
	[ -z "$PID" ] || { kill -KILL "$PID" && wait "$PID"; } 2>/dev/null || true
	[ -z "$HOLDER" ] || release
	for pid in "${NODES[@]}"; do
		{ kill -KILL "$pid" && wait "$pid"; } 2>/dev/null || true
	done
}

# hold FILE: a lease blocks whoever opens it, until `release`. The attempt creates FILE.opened.
hold()
{
	python3 -c '
import fcntl, os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
fcntl.fcntl(os.open(sys.argv[1], os.O_RDONLY), fcntl.F_SETLEASE, fcntl.F_WRLCK)
open(sys.argv[1] + ".held", "w").close()
signal.sigwait([signal.SIGIO])
open(sys.argv[1] + ".opened", "w").close()
signal.pause()' "$1" 3>&- &
	HOLDER=$!
	wait_for 60 test -e "$1.held"
}

release()
{
	{ kill "$HOLDER" && wait "$HOLDER"; } 2>/dev/null || true
	HOLDER=
}

# certificate NAME SUBJECT ALT_NAMES: self-signed; NAME.pem has it with its key, NAME.crt alone.
certificate()
{
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "$2" \
		-addext "subjectAltName=$3" -keyout "$1.key" -out "$1.crt" 2>/dev/null
	cat "$1.key" "$1.crt" >"$1.pem"
}

# launch ARGS...: a broker whose TLS listener requires a client certificate.
launch()
{
	rm -f out err
	"$KAVKA_BIN" broker --data "$PWD/data" --override kavka.shards=1 --listen \
		"127.0.0.1:$ADMIN_PORT,SSL://127.0.0.1:$TLS_PORT,CONTROLLER://127.0.0.1:0" \
		--override listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT \
		--override ssl.client.auth=required \
		--override ssl.keystore.type=PEM --override "ssl.keystore.location=$PWD/server.pem" \
		--override ssl.truststore.type=PEM --override "ssl.truststore.location=$PWD/server.crt" \
		"$@" >out 2>err 3>&- &
	PID=$!
}

is_ready()
{
	grep -qs 'is ready on' out
}

start()
{
	launch "$@"
	wait_for 60 is_ready
}

stop()
{
	kill "$PID"
	wait "$PID"
	PID=
}

# alter keystore|truststore FILE
alter()
{
	run "$KAVKA_BIN" configs -b "127.0.0.1:$ADMIN_PORT" --alter --entity-type brokers \
		--entity-name 1 --add-config "listener.name.ssl.ssl.$1.location=$PWD/$2"
}

# trusts SUBJECT: the listener names it as a CA.
trusts()
{
	openssl s_client -connect "127.0.0.1:$TLS_PORT" </dev/null 2>&1 |
		grep -A5 'client certificate CA names' | grep -q "CN *= *$1"
}

unfencings()
{
	"$KAVKA_BIN" dump --cluster-metadata-decoder --files data/__cluster_metadata-0/*.log |
		grep -c '"fenced":-1'
}

@test "tls: a listener with a DSA key causes a warning" {
	openssl dsaparam -out parameters 2048 2>/dev/null
	openssl req -x509 -newkey dsa:parameters -nodes -subj /CN=server -keyout key -out server.crt
	cat key server.crt >server.pem
	start
	grep 'WARN.*DSA key.*-keyalg RSA' err
}

@test "tls: a new certificate keeps its subject and its alternative names" {
	certificate renamed /CN=other DNS:a
	certificate fewer /CN=server DNS:b
	certificate more /CN=server DNS:a,DNS:b
	start
	alter keystore renamed.pem
	expect 1
	out_has "DistinguishedName does not match"
	alter keystore fewer.pem
	expect 1
	out_has "SubjectAltNames do not match"
	cp renamed.pem server.pem
	alter keystore server.pem
	expect 1
	mkfifo fifo
	alter keystore fifo
	expect 1
	out_has "is not a regular file"
	alter keystore more.pem
	expect 0
	stop
	start --override ssl.allow.dn.changes=true --override ssl.allow.san.changes=true
	alter keystore renamed.pem
	expect 0
}

@test "tls: the inter-broker listener takes only stores that other brokers can connect to" {
	certificate next /CN=server DNS:a
	cat server.crt next.crt >both.crt
	start --override inter.broker.listener.name=SSL
	alter keystore next.pem
	expect 1
	out_has "Validation of dynamic config update of SSLFactory failed"
	alter truststore next.crt
	expect 1
	alter truststore both.crt
	expect 0
	is_taken() { alter keystore next.pem && [ "$status" -eq 0 ]; }
	wait_for 60 is_taken
}

@test "tls: a restarted broker never serves with a truststore that was replaced" {
	certificate client /CN=client DNS:c
	cp client.crt trust
	start
	alter truststore trust
	expect 0
	stop

	# The truststore is held back until the broker is otherwise ready.
	hold trust
	before=$(unfencings)
	launch
	is_unfenced() { [ "$(unfencings)" -gt "$before" ]; }
	wait_for 60 is_unfenced
	run ! is_ready
	release
	wait_for 60 is_ready
	trusts client
	run ! trusts server
	stop

	# Reading a FIFO would block for ever.
	rm trust
	mkfifo trust
	launch
	is_gone() { ! kill -0 "$PID" 2>/dev/null; }
	wait_for 60 is_gone
	run ! is_ready
	grep -q 'dynamic TLS configs cannot be applied' err
}

@test "tls: a truststore whose config provider fails does not fall back to the file's" {
	certificate client /CN=client DNS:c
	echo "path=$PWD/client.crt" >paths
	providers=(--override config.providers=file --override
		config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider)
	start "${providers[@]}"
	echo "listener.name.ssl.ssl.truststore.location=\${file:$PWD/paths:path}" >change
	"$KAVKA_BIN" configs -b "127.0.0.1:$ADMIN_PORT" --alter --entity-type brokers \
		--entity-name 1 --add-config-file change
	wait_for 60 trusts client

	rm paths
	"$KAVKA_BIN" configs -b "127.0.0.1:$ADMIN_PORT" --alter --entity-type brokers \
		--entity-name 1 --add-config log.retention.ms=100000
	wait_for 60 grep -q 'keeps its current keys' err
	trusts client
	stop

	launch "${providers[@]}"
	wait_for 60 grep -qs 'dynamic TLS configs cannot be applied' err
	run ! is_ready
}

# Leaves a stopped combined node, with its options in `controller`. Its controller listener trusts
# `server` by the file, and `client` by the dynamic truststore `trust`.
replace_controller_truststore()
{
	certificate client /CN=client DNS:c
	cp client.crt trust
	controller=(--override "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:SSL"
		--override "listeners=PLAINTEXT://127.0.0.1:$ADMIN_PORT,CONTROLLER://127.0.0.1:$TLS_PORT"
		--override "controller.quorum.voters=1@127.0.0.1:$TLS_PORT")
	start "${controller[@]}"
	"$KAVKA_BIN" configs -b "127.0.0.1:$ADMIN_PORT" --alter --entity-type brokers \
		--entity-name 1 --add-config "listener.name.controller.ssl.truststore.location=$PWD/trust"
	stop
}

# is_served CERTIFICATE Fetch|DescribeCluster|DescribeQuorum: the TLS listener responds to that request.
is_served()
{
	python3 -c '
import socket, ssl, struct, sys
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname = False
context.load_verify_locations("server.crt")
context.load_cert_chain(sys.argv[2] + ".pem")
key, version, body = {"Fetch": (1, 4, bytes(21)), "DescribeCluster": (60, 1, b"\0\0\2\0"),
                      "DescribeQuorum": (55, 0, b"\0\1\0")}[sys.argv[3]]
conn = context.wrap_socket(socket.create_connection(("127.0.0.1", int(sys.argv[1]))))
conn.sendall(struct.pack(">ihhih", 10 + len(body), key, version, 1, 0) + body)
sys.exit(not conn.recv(1))' "$TLS_PORT" "$@" 2>/dev/null
}

@test "tls: until it has caught up, a combined node serves only the quorum's requests" {
	read -r absent_port <<<"$(free_ports 1)"
	replace_controller_truststore
	launch "${controller[@]}" \
		--override "controller.quorum.voters=1@127.0.0.1:$TLS_PORT,2@127.0.0.1:$absent_port"
	wait_for 60 is_served server Fetch
	run ! is_served server DescribeCluster
	grep -q 'DescribeCluster is not served over TLS until' err
}

@test "tls: a controller listener whose dynamic truststore cannot be loaded serves only repairs" {
	replace_controller_truststore
	rm trust
	start "${controller[@]}"
	grep -q 'serves only the quorum and changes of ssl' err
	is_served server Fetch
	is_served server DescribeCluster
	run ! is_served server DescribeQuorum
	cp client.crt trust
	wait_for 60 is_served client DescribeQuorum
	run ! is_served server DescribeCluster
	stop

	rm trust
	start "${controller[@]}"
	# A sole voter that kept the lead would fence the brokers whose heartbeats it refuses.
	wait_for 60 grep -q 'resigning as the active controller' err
	"$KAVKA_BIN" configs -b "127.0.0.1:$ADMIN_PORT" --alter --entity-type brokers \
		--entity-name 1 --delete-config listener.name.controller.ssl.truststore.location
	wait_for 60 is_served server DescribeQuorum
}

# Formats three combined nodes with mutual TLS on their controller listeners, at `ports` 3 to 5.
format_nodes()
{
	read -ra ports <<<"$(free_ports 6)"
	voters=1@127.0.0.1:${ports[3]},2@127.0.0.1:${ports[4]},3@127.0.0.1:${ports[5]}
	stores=(ssl.{key,trust}store.type=PEM "ssl.keystore.location=$PWD/server.pem"
		"ssl.truststore.location=$PWD/server.crt" ssl.endpoint.identification.algorithm=)
	for id in 1 2 3; do
		printf '%s\n' "node.id=$id" process.roles=broker,controller "log.dirs=$PWD/$id" \
			"listeners=PLAINTEXT://127.0.0.1:${ports[id - 1]},CONTROLLER://127.0.0.1:${ports[id + 2]}" \
			listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL \
			controller.listener.names=CONTROLLER "controller.quorum.voters=$voters" \
			kavka.shards=1 ssl.client.auth=required "${stores[@]}" >"$id.properties"
		"$KAVKA_BIN" storage format --config "$id.properties" --cluster-id MkU3OEVBNTcwNTJENDM2Qg
	done
	printf '%s\n' security.protocol=SSL "${stores[@]}" >admin.properties
}

# node_start ID ARGS...
node_start()
{
	rm -f "$1.out"
	"$KAVKA_BIN" broker "$1.properties" "${@:2}" >"$1.out" 2>"$1.err" 3>&- &
	NODES[$1]=$!
}

node_kill()
{
	kill -KILL "${NODES[$1]}" && { wait "${NODES[$1]}" || unset "NODES[$1]"; }
}

nodes_wait()
{
	for id in "$@"; do wait_for 60 grep -qs 'is ready on' "$id.out"; done
}

# node_configure ID ARGS...: goes to the controllers, which do not load the stores.
node_configure()
{
	"$KAVKA_BIN" configs --bootstrap-controller "127.0.0.1:${ports[4]}" --alter \
		--command-config admin.properties --entity-type brokers --entity-name "$@"
}

@test "tls: a running node connects with its listener's keys after their file is gone" {
	format_nodes
	cp server.pem copy.pem
	# It has no reason to connect before it hears of a leader.
	node_start 1 --override "ssl.keystore.location=$PWD/copy.pem" \
		--override controller.quorum.election.timeout.ms=600000
	TLS_PORT=${ports[3]} wait_for 60 is_served server Fetch
	rm copy.pem
	node_start 2
	nodes_wait 1 2
}

@test "tls: a node connects with a dynamic keystore that appears late" {
	format_nodes
	node_start 1
	node_start 2
	nodes_wait 1 2
	node_configure 1 --add-config "listener.name.controller.ssl.keystore.location=$PWD/late.pem"
	wait_for 60 grep -q 'keeps its current keys' 1.err
	node_kill 2
	wait_for 60 grep -q "no response from voter 2" 1.err
	certificate late /CN=late DNS:a
	cat server.crt late.crt >both.crt
	# shellcheck disable=SC2016
	node_start 2 --override "ssl.truststore.location=$PWD/both.crt" \
		--override 'ssl.principal.mapping.rules=RULE:^CN=(late)$/$1/'
	nodes_wait 2
}

@test "tls: controllers refuse invalid PEM text and store types" {
	format_nodes
	node_start 1
	node_start 2
	nodes_wait 1 2
	prefix=listener.name.other.ssl
	for key in truststore.{certificates,type} keystore.{key,certificate.chain,type}; do
		run node_configure 1 --add-config "$prefix.$key=garbage"
		expect 1
		out_has "$prefix.$key"
	done
	openssl pkey -in server.key -aes128 -passout pass:secret -out encrypted.key
	for pair in truststore.certificates=server.crt keystore.key={server,encrypted}.key; do
		echo "$prefix.${pair%=*}=$(tr '\n' ' ' <"${pair#*=}")" >change
		node_configure 1 --add-config-file change
	done
	# shellcheck disable=SC2016
	node_configure 1 --add-config "$prefix.keystore.type=pkcs12,$prefix"'.keystore.key=${env:KEY}'
}

# break_nodes ID...: restarts nodes 1 and 2 after a wrong path in these nodes' dynamic config `key`.
break_nodes()
{
	key=listener.name.controller.ssl.truststore.location
	for id in 1 2; do node_start "$id"; done
	nodes_wait 1 2
	for id in "$@"; do node_configure "$id" --add-config "$key=$PWD/typo"; done
	for id in 2 1; do node_kill "$id"; done
	for id in 1 2; do node_start "$id"; done
}

@test "tls: a quorum whose dynamic stores cannot be loaded accepts their correction" {
	format_nodes
	break_nodes 1 2
	for id in 1 2; do wait_for 60 grep -q 'serves only the quorum' "$id.err"; done
	run node_configure 1 --add-config log.retention.ms=100000
	expect 1
	out_has "accepts only changes of a node's ssl.* configs"
	for id in 1 2; do node_configure "$id" --delete-config "$key"; done
	nodes_wait 1 2
	node_configure 1 --add-config log.retention.ms=100000
}

@test "tls: a controller whose dynamic stores cannot be loaded leaves the lead to another" {
	format_nodes
	# Node 1 leads, unless it resigns.
	printf '%s\n' controller.quorum.{election,fetch}.timeout.ms=600000 >>2.properties
	break_nodes 1
	nodes_wait 1 2
}

@test "tls: a combined node with an obsolete truststore in its log forms a quorum and catches up" {
	format_nodes
	key=listener.name.controller.ssl.truststore.location
	for id in 1 2 3; do node_start "$id"; done
	nodes_wait 1 2 3
	cp server.crt trust
	node_configure 1 --add-config "$key=$PWD/trust"
	wait_for 60 grep -qs "$key" 1/__cluster_metadata-0/*.log
	node_kill 1
	rm trust
	wait_for 60 node_configure 1 --delete-config "$key"
	node_kill 2
	node_kill 3

	# Node 2 has the correction, but can lead only with the vote of node 1.
	node_start 1
	node_start 2
	nodes_wait 1
}

@test "tls: a restarted controller closes connections that its replaced truststore admitted" {
	replace_controller_truststore

	# The new truststore is held back while clients of the old one connect.
	hold trust
	mkfifo requests
	launch "${controller[@]}"
	client=(openssl s_client -quiet -connect "127.0.0.1:$TLS_PORT" -cert server.crt -key server.key)
	api_versions() { printf '\0\0\0\012\0\022\0\0\0\0\0\1\0\0'; }
	wait_for 60 trusts server
	"${client[@]}" <requests >responses 2>handshake 3>&- &
	exec 7>requests
	wait_for 60 grep -qs 'verify return' handshake

	wait_for 60 test -e trust.opened
	run ! is_served server DescribeCluster
	grep -q 'until this node has loaded its dynamic stores' err
	release
	wait_for 60 is_ready
	trusts client
	api_versions >&7
	exec 7>&-
	wait_for 60 grep -q 'admitted by an outdated truststore' err
	[ ! -s responses ]
}

@test "tls: a controller without a quorum uses the stores of its log, not of its snapshot" {
	certificate old /CN=old DNS:c
	certificate new /CN=new DNS:c
	read -r absent_port <<<"$(free_ports 1)"
	controller=(--override process.roles=controller --override node.id=1
		--override "controller.listener.names=CONTROLLER,SSL"
		--override "listeners=CONTROLLER://127.0.0.1:$ADMIN_PORT,SSL://127.0.0.1:$TLS_PORT")
	voters="controller.quorum.voters=1@127.0.0.1:$ADMIN_PORT"
	configure()
	{
		"$KAVKA_BIN" configs --bootstrap-controller "127.0.0.1:$ADMIN_PORT" --alter \
			--entity-type brokers --entity-name 1 --add-config "$1"
	}
	rotate()
	{
		configure "listener.name.ssl.ssl.truststore.location=$PWD/$1.crt"
		wait_for 60 trusts "$1"
	}
	# A snapshot may begin before the last record is committed: the next record causes another.
	has_snapshot()
	{
		configure "log.retention.ms=$((100000 + SECONDS))" &&
			grep -qs old.crt data/__cluster_metadata-0/*.checkpoint
	}
	start "${controller[@]}" --override "$voters" \
		--override metadata.log.max.record.bytes.between.snapshots=1
	rotate old
	wait_for 60 has_snapshot
	stop
	start "${controller[@]}" --override "$voters"
	rotate new
	stop
	run ! grep -qs new.crt data/__cluster_metadata-0/*.checkpoint

	start "${controller[@]}" --override "$voters,2@127.0.0.1:$absent_port"
	wait_for 60 trusts new
}

@test "tls: a controller whose dynamic keystore is missing still connects to the quorum" {
	read -r voter_port <<<"$(free_ports 1)"
	controller=(--override process.roles=controller --override node.id=1
		--override ssl.endpoint.identification.algorithm=
		--override "listeners=CONTROLLER://127.0.0.1:$ADMIN_PORT,SSL://127.0.0.1:$TLS_PORT")
	start "${controller[@]}" --override "controller.listener.names=CONTROLLER,SSL" \
		--override "controller.quorum.voters=1@127.0.0.1:$ADMIN_PORT"
	cp server.pem copy.pem
	"$KAVKA_BIN" configs --bootstrap-controller "127.0.0.1:$ADMIN_PORT" --alter \
		--entity-type brokers --entity-name 1 \
		--add-config "listener.name.ssl.ssl.keystore.location=$PWD/copy.pem"
	stop
	rm copy.pem

	openssl s_server -quiet -accept "127.0.0.1:$voter_port" -cert server.pem -Verify 1 \
		-CAfile server.crt </dev/null >handshakes 2>&1 3>&- &
	HOLDER=$!
	start "${controller[@]}" --override "controller.listener.names=SSL,CONTROLLER" \
		--override "controller.quorum.voters=1@127.0.0.1:$TLS_PORT,2@127.0.0.1:$voter_port"
	wait_for 60 grep -q 'depth=0 CN *= *server' handshakes
}

@test "tls: a missing or untrusted certificate ends a tool with SslAuthenticationException" {
	certificate other /CN=other DNS:b
	start
	for trusted in other server; do
		printf '%s\n' security.protocol=SSL ssl.endpoint.identification.algorithm= \
			ssl.truststore.type=PEM "ssl.truststore.location=$PWD/$trusted.crt" >client
		run -1 timeout 60 kafka-topics --bootstrap-server "127.0.0.1:$TLS_PORT" \
			--command-config client --list
		[[ $output == *SslAuthenticationException* ]]
	done
	for tool in {console-consumer,get-offsets}" --topic t" {groups,client-metrics}" --list" \
		"features describe" "delegation-tokens --describe" \
		"streams-application-reset --application-id a"; do
		run timeout 60 "kafka-${tool%% *}" --bootstrap-server "127.0.0.1:$TLS_PORT" \
			--command-config client ${tool#* }
		[[ $output == *SslAuthenticationException* ]]
	done
	run timeout 60 "$KAVKA_BIN" doctor -b "127.0.0.1:$TLS_PORT" --command-config client
	[[ $output == *'client certificate is missing'* ]]
}

@test "tls: a running client reads a renewed certificate, and keeps the old one until then" {
	# delivers COUNT CLIENT: after the broker has restarted, and trusts only this certificate.
	delivers()
	{
		stop
		cp "$2.crt" trusted.crt
		start --override "listener.name.ssl.ssl.truststore.location=$PWD/trusted.crt"
		echo "$1" >input
		timeout 60 "$KAVKA_BIN" consumer t -b "127.0.0.1:$ADMIN_PORT" --from-beginning -n "$1"
	}

	certificate next /CN=next DNS:a
	cp server.key client.key
	cp server.crt client.crt
	printf '%s\n' security.protocol=SSL ssl.ca.location=server.crt ssl.key.location=client.key \
		ssl.certificate.location=client.crt ssl.endpoint.identification.algorithm= >client
	start
	"$KAVKA_BIN" topics create t --wait -b "127.0.0.1:$ADMIN_PORT"
	mkfifo input
	"$KAVKA_BIN" producer t -b "127.0.0.1:$TLS_PORT" --command-config client <>input 2>said 3>&- &
	NODES+=($!)
	echo 1 >input
	timeout 60 "$KAVKA_BIN" consumer t -b "127.0.0.1:$ADMIN_PORT" --from-beginning -n 1
	mv next.key client.key
	delivers 2 server
	cp next.crt client.crt
	delivers 3 next
	[ "$(grep -c "keeping the previous TLS certificates" said)" = 1 ]
}

@test "tls: a running client reads a changed revocation list, and refuses the broker on it" {
	local ca=(openssl ca -config ca.cnf -cert server.crt -keyfile server.key -md sha256 -crldays 1)

	printf '%s\n' '[ca]' default_ca=own '[own]' database=index >ca.cnf
	: >index
	"${ca[@]}" -gencrl -out crl.pem
	printf '%s\n' security.protocol=SSL ssl.ca.location=server.crt ssl.key.location=server.key \
		ssl.certificate.location=server.crt ssl.endpoint.identification.algorithm= \
		ssl.crl.location=crl.pem >client
	start
	"$KAVKA_BIN" topics create t --wait -b "127.0.0.1:$ADMIN_PORT"
	mkfifo input
	"$KAVKA_BIN" producer t -b "127.0.0.1:$TLS_PORT" --command-config client <>input 2>said 3>&- &
	NODES+=($!)
	echo 1 >input
	timeout 60 "$KAVKA_BIN" consumer t -b "127.0.0.1:$ADMIN_PORT" --from-beginning -n 1
	"${ca[@]}" -revoke server.crt
	"${ca[@]}" -gencrl -out crl.pem
	# Only a new connection is checked.
	stop
	start
	echo 2 1<>input
	wait_for 60 grep "certificate revoked" said
}

@test "tls: a running client reads a renewed certificate for the schema registry" {
	# looks_up ID: a record with a new schema id causes a request.
	looks_up()
	{
		printf '\0\0\0\0%b\2' "\\0$1" >record
		"$KAVKA_BIN" producer t -b "127.0.0.1:$ADMIN_PORT" --file record
		wait_for 60 grep -q "/ids/$1" requests
	}

	certificate registry /CN=registry IP:127.0.0.1
	certificate next /CN=next DNS:a
	cat server.crt next.crt >clients.crt
	cp server.key client.key
	cp server.crt client.crt
	start
	python3 -u -c '
import http.server, json, pathlib, ssl
class Registry(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        print(self.path, self.connection.getpeercert()["subject"][0][0][1])
        body = json.dumps({"schema": json.dumps("int")}).encode()
        self.send_response(200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)
tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile="clients.crt")
tls.load_cert_chain("registry.pem")
tls.verify_mode = ssl.CERT_REQUIRED
server = http.server.HTTPServer(("127.0.0.1", 0), Registry)
server.socket = tls.wrap_socket(server.socket, server_side=True)
pathlib.Path("port").write_text(str(server.server_port))
server.serve_forever()' >requests 3>&- &
	NODES+=($!)
	wait_for 60 test -s port
	"$KAVKA_BIN" topics create t -p 1 --wait -b "127.0.0.1:$ADMIN_PORT"
	"$KAVKA_BIN" consumer t -b "127.0.0.1:$ADMIN_PORT" --from-beginning --value-format avro \
		--registry "https://127.0.0.1:$(<port)" --registry-ca registry.crt \
		--registry-cert client.crt --registry-key client.key 3>&- &
	NODES+=($!)
	looks_up 1
	mv next.key client.key
	looks_up 2
	mv next.crt client.crt
	looks_up 3
	[ "$(cut -d ' ' -f 2 requests | xargs)" = "server server next" ]
}
