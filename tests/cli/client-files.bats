#!/usr/bin/env bats
# Other tools' config files, used directly and imported as profiles. The listener requires a client
# certificate and a password, so every setting has to arrive.
# bats file_tags=slow

load common

setup_file()
{
	local dir=$BATS_FILE_TMPDIR plain secure controller

	use_tools
	read -r plain secure controller <<<"$(free_ports 3)"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
		-addext subjectAltName=IP:127.0.0.1 -keyout "$dir/key.pem" -out "$dir/cert.pem" 2>/dev/null
	cat "$dir/key.pem" "$dir/cert.pem" >"$dir/store.pem"
	BROKER=$("$support_dir/broker" start "$dir/broker" "$plain" \
		" listeners=PLAINTEXT://127.0.0.1:$plain,SASL_SSL://127.0.0.1:$secure,CONTROLLER://127.0.0.1:$controller" \
		"advertised.listeners=PLAINTEXT://127.0.0.1:$plain,SASL_SSL://127.0.0.1:$secure" \
		listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT \
		"controller.quorum.voters=1@127.0.0.1:$controller" ssl.keystore.type=PEM "ssl.keystore.location=$dir/store.pem" \
		ssl.truststore.type=PEM "ssl.truststore.location=$dir/cert.pem" listener.name.sasl_ssl.ssl.client.auth=required \
		sasl.enabled.mechanisms=PLAIN \
		'listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_me="a\\"\\\\u b";' | tail -n 1)
	export BROKER SECURE=127.0.0.1:$secure
	topics --create --topic marker
}

teardown_file()
{
	"$support_dir/broker" stop "$BATS_FILE_TMPDIR/broker"
}

setup()
{
	fresh_name
	export HOME=$PWD
	unset KAVKA_BOOTSTRAP_SERVERS KAVKA_PROFILE KCAT_CONFIG KAFKA_CTL_CONFIG
	cp "$BATS_FILE_TMPDIR"/{key,cert}.pem .
	password='a"\u b'
	cat >client.conf <<-END
		metadata.broker.list=$SECURE
		security.protocol=sasl_ssl
		sasl.mechanisms=PLAIN
		sasl.username=me
		sasl.password=$password
		ssl.ca.location=cert.pem
		ssl.certificate.location=cert.pem
		ssl.key.location=key.pem
		topic.auto.offset.reset=smallest
		api.version.request=true
	END
}

connects()
{
	run --separate-stderr "$KAVKA_BIN" topics list "$@"
	expect 0
	out_has marker
	err ""
}

@test "client files: a file that kcat accepts works unchanged" {
	echo hello | timeout 60 kcat -F client.conf -P -t "$T"
	connects --command-config client.conf
	[ "$("$KAVKA_BIN" consumer "$T" --command-config client.conf --max-messages 1)" = hello ]
	run ! "$KAVKA_BIN" topics list --command-config client.conf --command-property sasl.password=wrong
}

@test "client files: doctor shows the origin of each setting and the user, but no secret" {
	"$KAVKA_BIN" profile add here --from client.conf
	printf '%s\n' client.id=mine 'password="hunter2";' 'sasl.kerberos.kinit.cmd=echo hunter2 | kinit' \
		'sasl.jaas.config=PlainLoginModule required username="ann" password="hunter2";' >own
	run "$KAVKA_BIN" doctor --profile here --command-config own
	[[ $output != *hunter2* && $output != *"u b"* ]]
	output=$(tr -s ' ' <<<"$output")
	out_has "profile here (--profile) bootstrap.servers=$SECURE"
	out_has "own:1 client.id=mine"
	out_has "sasl.jaas.config username=ann"
	out_has "client certificate subject=CN=localhost"
	run -0 "$KAVKA_BIN" doctor --command-config client.conf -b 127.0.0.1:1 --settings --json
	out_has '{"key":"sasl.mechanism","value":"PLAIN","origin":"client.conf:3"}'
	out_has '{"key":"username","value":"me",'
}

@test "client files: librdkafka's ways to trust a broker" {
	mkdir trusted
	sed -i s/ssl.ca.location=.*/ssl.ca.location=trusted/ client.conf
	run ! "$KAVKA_BIN" topics list --command-config client.conf
	connects --command-config client.conf --command-property enable.ssl.certificate.verification=false
	cp cert.pem trusted
	openssl rehash trusted
	connects --command-config client.conf
}

@test "client files: ssl.ca.pem adds to ssl.ca.location" {
	openssl req -x509 -newkey ed25519 -nodes -subj /CN=other -keyout other.key -out other.pem 2>/dev/null
	connects --command-config client.conf --command-property "ssl.ca.pem=$(<other.pem)"
	for location in other.pem .; do
		connects --command-config client.conf --command-property "ssl.ca.pem=$(<cert.pem)" \
			--command-property "ssl.ca.location=$location"
	done
}

@test "client files: a truststore from any of Java's variables replaces the system's CAs" {
	local store=-Djavax.net.ssl.trustStore list=(topics --list --bootstrap-server "$SECURE" --command-config client.conf)
	local misnamed=(topics list -b other.invalid:1 --command-config client.conf
		--command-property "kavka.address.map=other.invalid=$SECURE")

	openssl req -x509 -newkey ed25519 -nodes -subj /CN=other -keyout other.key -out other.pem 2>/dev/null
	sed -i /ssl.ca.location/d client.conf
	export JAVA_TOOL_OPTIONS=$store=cert.pem SSL_CERT_FILE=other.pem
	connects --command-config client.conf
	run "$KAVKA_BIN" doctor --command-config client.conf --timeout 60s
	out_has "OK    auth"
	run -4 "$KAVKA_BIN" "${misnamed[@]}"
	out_has "hostname mismatch"

	JAVA_TOOL_OPTIONS=$store=other.pem
	SSL_CERT_FILE=cert.pem
	JAVA_TOOL_OPTIONS='' run -0 "$KAVKA_BIN" "${list[@]}"
	run -4 "$KAVKA_BIN" "${list[@]}"
	out_has "truststore set by $store"
	run -4 "$KAVKA_BIN" "${list[@]}" --command-property ssl.ca.location=other.pem
	KAFKA_OPTS=$store=other.pem run -4 "$KAVKA_BIN" "${list[@]}"
	run -1 "$KAVKA_BIN" kafka-topics "${list[@]:1}"
	out_has "truststore set by $store"
	run ! timeout 60 "$KAVKA_BIN" registry serve --listen 127.0.0.1:0 --command-config client.conf
	out_has "truststore set by $store"
	printf '%s\n' "bootstrap.servers=$SECURE" security.protocol=SSL listeners=http://127.0.0.1:0 \
		offset.storage.file.filename=offsets {key,value}.converter=StringConverter >worker
	run ! timeout 60 "$KAVKA_BIN" connect standalone worker
	out_has "truststore set by $store"
}

@test "client files: the system's CAs replace a missing truststore only under Apache's names" {
	local store=-Djavax.net.ssl.trustStore list=(--list --bootstrap-server "$SECURE" --command-config client.conf)

	sed -i /ssl.ca.location/d client.conf
	export KAFKA_OPTS=$store=missing.pem SSL_CERT_FILE=cert.pem
	run ! "$KAVKA_BIN" topics "${list[@]}"
	out_has "missing.pem"
	[[ $output != *"has no effect"* ]]
	run -0 "$KAVKA_BIN" kafka-topics "${list[@]}"
	KAFKA_OPTS=$store=NONE run -0 "$KAVKA_BIN" topics "${list[@]}"
	run -2 "$KAVKA_BIN" registry list --registry https://127.0.0.1:1
	out_has "missing.pem"
	run -3 "$KAVKA_BIN" registry list --registry http://127.0.0.1:1
	out_has "connection refused"
}

@test "client files: one of key and certificate may be text while the other is a file" {
	{ grep -v ssl.key.location client.conf; echo "ssl.key.pem=$(tr '\n' ' ' <key.pem)"; } >mixed
	connects --command-config mixed
	{ grep -v ssl.certificate.location client.conf; echo "ssl.certificate.pem=$(tr '\n' ' ' <cert.pem)"; } >mixed
	connects --command-config mixed
}

@test "client files: a certificate on the revocation list is refused" {
	local ca=(openssl ca -config ca.cnf -cert cert.pem -keyfile key.pem -md sha256 -crldays 1)

	printf '%s\n' '[ca]' default_ca=own '[own]' database=index >ca.cnf
	: >index
	echo ssl.crl.location=crl.pem >>client.conf
	run ! "$KAVKA_BIN" topics list --command-config client.conf
	out_has "cannot read a PEM revocation list from crl.pem"
	"${ca[@]}" -gencrl -out crl.pem
	connects --command-config client.conf
	"${ca[@]}" -gencrl -crl_lastupdate 20200101000000Z -crl_nextupdate 20200102000000Z -out crl.pem
	run ! "$KAVKA_BIN" doctor --command-config client.conf
	out_has "CRL has expired"
	out_has "ssl.crl.location needs"
	"${ca[@]}" -revoke cert.pem
	"${ca[@]}" -gencrl -out crl.pem
	run ! "$KAVKA_BIN" topics list --command-config client.conf
	out_has "certificate revoked"
}

@test "client files: librdkafka's unsupported security keys are named" {
	local keys=(ssl.{curves.list,sigalgs.list,providers,engine.{location,id},ca.certificate.stores}
		sasl.oauthbearer.metadata.authentication.type)

	printf '%s=x\n' "${keys[@]}" sasl.oauthbearer.config >>client.conf
	run -0 "$KAVKA_BIN" topics list --command-config client.conf
	for key in "${keys[@]}"; do
		out_has "$key is not supported: "
	done
	out_has "sasl.oauthbearer.config has no effect"
	printf '%s\n' security.protocol=sasl_plaintext sasl.kerberos.{principal=me,kinit.cmd='kinit me'} >kerberos
	run ! "$KAVKA_BIN" topics list -b 127.0.0.1:1 --command-config kerberos
	out_has "sasl.kerberos.principal has no effect"
	out_has "sasl.kerberos.kinit.cmd is not supported"
	printf '%s\n' sasl.kerberos.{keytab=missing,min.time.before.relogin=0} >>kerberos
	run ! "$KAVKA_BIN" topics list -b 127.0.0.1:1 --command-config kerberos
	out_has "does not disable the keytab"
}

@test "client files: Kafka's name wins over librdkafka's" {
	printf '%s\n' "bootstrap.servers=$BROKER" metadata.broker.list=127.0.0.1:1 >both
	connects --command-config both
}

@test "client files: a store in both dialects is taken from Kafka's keys" {
	printf '%s\n' ssl.{key,trust}store.type=PEM "ssl.keystore.location=$BATS_FILE_TMPDIR/store.pem" \
		"ssl.truststore.certificates=$(tr '\n' ' ' <cert.pem)" >>client.conf
	rm key.pem cert.pem
	connects --command-config client.conf
}

@test "client files: a broker without a port is at 9092" {
	echo 'metadata.broker.list=a, b:1,ssl://c,[::1]' >ports
	"$KAVKA_BIN" profile import kcat ports
	run "$KAVKA_BIN" profile show ports
	out 'bootstrap.servers=a:9092,b:1,ssl://c:9092,[::1]:9092'
}

@test "client files: credentials that the JAAS config overrides get a warning" {
	local jaas='sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="me" password="a\"\\u b";'

	connects --command-config client.conf --command-property "$jaas"
	echo sasl.username=other >>client.conf
	run -0 "$KAVKA_BIN" topics list --command-config client.conf --command-property "$jaas"
	out_has "sasl.username is ignored"
}

@test "client files: profile set removes a config by librdkafka's name" {
	"$KAVKA_BIN" profile add here --from client.conf
	"$KAVKA_BIN" profile set here ssl.{ca,certificate,key}.location=
	run -0 "$KAVKA_BIN" profile show here
	[[ $output != *location* ]]
}

@test "client files: a profile keeps a file's disabled host name check" {
	printf '%s\n' bootstrap.servers=other.invalid:1 "kavka.address.map=other.invalid=$SECURE" \
		ssl.endpoint.identification.algorithm= >>client.conf
	"$KAVKA_BIN" profile add here --from client.conf
	connects --profile here
	"$KAVKA_BIN" profile set here ssl.endpoint.identification.algorithm=
	run -4 "$KAVKA_BIN" topics list --profile here
}

@test "client files: a profile with relative paths works from any directory" {
	"$KAVKA_BIN" profile add here --from client.conf
	cd /
	connects --profile here
	"$KAVKA_BIN" profile add beside --from "$HOME/client.conf" "ssl.ca.location=~/cert.pem"
	connects --profile beside
}

@test "client files: import from kcat, without replacing a profile or showing its password" {
	mkdir .config
	{ cat client.conf; echo queued.min.messages=5; } >.config/kcat.conf
	run --separate-stderr "$KAVKA_BIN" profile import kcat --use
	out "Imported profile kcat and made it current."
	err_has "skipped queued.min.messages"
	cd /
	connects
	run "$KAVKA_BIN" profile show kcat
	[[ $output == *sasl.password=* && $output != *"u b"* ]]
	run ! "$KAVKA_BIN" profile import kcat
	out_has "the profile exists"
}

@test "client files: librdkafka's booleans and fractional linger times" {
	for key in linger.ms queue.buffering.max.ms; do
		printf '%s\n' "bootstrap.servers=$BROKER" enable.idempotence=1 check.crcs=F acks=1 \
			"$key=0.5" enable.ssl.certificate.verification=0 >values
		"$KAVKA_BIN" profile import librdkafka values --name "${key%%.*}"
		run "$KAVKA_BIN" profile show "${key%%.*}"
		out_has $'enable.idempotence=true\ncheck.crcs=false\nacks=1\nlinger.ms=0\n'
		out_has enable.ssl.certificate.verification=false
	done
}

@test "client files: import from rpk, kaf and kafkactl" {
	mkdir -p .config/{rpk,kafkactl} .kaf
	cat >.config/rpk/rpk.yaml <<-END
		current_profile: my prod
		profiles:
		- name: other
		  kafka_api: {brokers: [other.invalid], tls: {}}
		  schema_registry: {addresses: [registry.invalid], tls: {}}
		- name: my prod
		  kafka_api:
		    brokers: ["$SECURE"]
		    tls: {ca_file: cert.pem, cert_file: cert.pem, key_file: key.pem}
		    sasl: {user: me, password: '$password', mechanism: plain}
	END
	cat >.kaf/config <<-END
		clusters:
		- {name: plain, brokers: ["$BROKER"], SASL: null, TLS: null, security-protocol: ""}
		- name: prod
		  brokers: ["$SECURE"]
		  SASL: {mechanism: PLAIN, username: me, password: '$password'}
		  TLS: {cafile: "", insecure: true, clientfile: cert.pem, clientkeyfile: key.pem}
	END
	cat >.config/kafkactl/config.yml <<-END
		contexts:
		  prod:
		    brokers: ["$SECURE"]
		    tls: {enabled: true, ca: cert.pem, cert: cert.pem, certkey: key.pem}
		    sasl: {enabled: true, username: me, password: '$password'}
		  pod: {brokers: ["pod.invalid:9092"], kubernetes: {enabled: true}}
	END
	"$KAVKA_BIN" profile import kaf
	run -5 "$KAVKA_BIN" profile current
	"$KAVKA_BIN" profile import rpk --use
	run "$KAVKA_BIN" profile import kafkactl --name ctl
	out_has "ctl-pod: its access through Kubernetes cannot be imported"
	cd /
	[ "$("$KAVKA_BIN" profile current)" = my_prod ]
	for name in my_prod plain prod ctl-prod; do
		connects --profile "$name"
	done
	run "$KAVKA_BIN" profile show other
	out $'bootstrap.servers=other.invalid:9092\nsecurity.protocol=SSL\nschema.registry.url=https://registry.invalid:8081'
	run ! "$KAVKA_BIN" profile import rpk "$HOME/.kaf/config"
	out_has "has no profiles"
}
