#!/usr/bin/env bats
# The commands that run a Connect worker, and its REST server.
# shellcheck disable=SC2154,SC2016  # connect.bash sets $code; jq filters have variables
# bats file_tags=slow

load common
load connect

BASIC_AUTH=org.apache.kafka.connect.rest.basic.auth.extension
FORGED=(-H 'X-Connect-Authorization: AAAA' -H 'X-Connect-Request-Signature-Algorithm: HmacSHA256')

setup_file()
{
	suite_start
	worker_start shared standalone
}

teardown_file()
{
	workers_stop
	suite_stop
}

setup()
{
	improvement
	fresh_name
}

teardown()
{
	[ ! -s daemon.pid ] || kill "$(cat daemon.pid)"
	workers_stop
}

source_json()
{
	config_json connector.class=FileStreamSource "file=$PWD/in.txt" "topic=$T"
}

# responds CODE TEXT METHOD PATH [BODY [curl's options]]
responds()
{
	request "${@:3}"
	[ "$code" = "$1" ] && [[ $output == *"$2"* ]]
}

# worker_file [key=value...]: a standalone worker's file, on a free port.
worker_file()
{
	printf '%s\n' "bootstrap.servers=$BROKER" listeners=http://127.0.0.1:0 \
		{key,value}.converter=org.apache.kafka.connect.storage.StringConverter \
		offset.storage.file.filename=offsets "$@" >worker.properties
}

# refused TEXT key=value...: a worker with these settings does not start.
refused()
{
	worker_file "${@:2}"
	run -2 --separate-stderr timeout 60 connect-standalone worker.properties
	err_has "$1"
}

use_basic_auth()
{
	echo 'ann=se:cret' >users
	echo "KafkaConnect { $BASIC_AUTH.PropertyFileLoginModule required file=\"$PWD/users\"; };" >jaas
	export KAFKA_OPTS=-Djava.security.auth.login.config=$PWD/jaas
}

make_certificate()
{
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test \
		-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem
	openssl pkcs12 -export -in cert.pem -inkey key.pem -out store.p12 -passout pass:changeit
}

@test "standalone: the quickstart copies a file, and continues after a restart" {
	local dir

	printf '%s\n' name=local-file-source connector.class=FileStreamSource tasks.max=1 \
		file=test.txt "topic=$T" >source.properties
	echo '{"name": "local-file-sink", "config": {"connector.class": "FileStreamSink",
		"file": "test.sink.txt", "topics": "'"$T"'"}}' >sink.json
	dir=$(worker_dir w)
	mkdir -p "$dir"
	printf 'foo\nbar\n' >"$dir/test.txt"
	worker_start w standalone plugin.path=libs/connect-file-4.3.0.jar \
		{key,value}.converter=org.apache.kafka.connect.json.JsonConverter \
		source.properties sink.json
	await_lines "$dir/test.sink.txt" 2
	[ "$(got "$T" | head -n 1)" = '{"schema":{"type":"string","optional":false},"payload":"foo"}' ]
	worker_stop w
	echo 'Another line' >>"$dir/test.txt"
	worker_restart w
	await_lines "$dir/test.sink.txt" 3
	cmp "$dir/test.txt" "$dir/test.sink.txt"
	grep -q 'Created connector local-file-sink' "$dir/log"
	grep -q 'Kafka Connect started' "$dir/log"
}

@test "FileStream: the API offers it only on request; files and stored connectors need none" {
	local source=(connector.class=FileStreamSource "file=$PWD/in" "topic=$T")
	local sink=(connector.class=FileStreamSink "file=$PWD/out" "topics=$T")

	withholds()
	{
		request PUT /connectors/other/config "$(config_json "$@")"
		[[ $code == 400 && $output == *"add connect-file to plugin.path"* ]]
	}
	export CONNECT_CLASSPATH=
	echo line >in
	printf '%s\n' name=source "${source[@]}" >source.properties
	worker_start plain standalone plugin.path=/usr/share/java source.properties
	await_state source RUNNING RUNNING
	rest_holds /connector-plugins 'all(.class | test("FileStream") | not)'
	withholds "${source[@]}"
	withholds "${sink[@]}"
	request PATCH /connectors/source/config '{"file":"worker.properties"}'
	[ "$code" = 400 ]

	worker_start confined standalone "kavka.file.sink.directories=$PWD"
	withholds "${source[@]}"
	connector_put sink "${sink[@]}"
	await_lines out 1

	worker_start asked distributed "group.id=$T" plugin.path=/a,/share/filestream-connectors
	connector_put stored "${source[@]}"
	await_state stored RUNNING RUNNING
	worker_stop asked
	worker_start later distributed "group.id=$T"
	await_rest /connectors/stored/status \
		".tasks[0] | .state == \"RUNNING\" and .worker_id == \"${CONNECT#*//}\""
}

@test "standalone: exit codes tell arguments, the worker's file and a connector's apart" {
	run -1 --separate-stderr connect-standalone
	err_has 'Usage: connect-standalone [-daemon] worker.properties'
	run -2 --separate-stderr connect-standalone nosuch.properties
	err_has 'nosuch.properties: '
	refused 'key.converter' key.converter=com.example.Converter
	refused 'listener http://127.0.0.1:' "listeners=$CONNECT"
	worker_file
	echo connector.class=FileStreamSource >source.properties
	run -3 --separate-stderr connect-standalone worker.properties source.properties
	err_has "source.properties: the mandatory 'name'"
	echo name=a >>source.properties
	run -3 --separate-stderr timeout 60 connect-standalone worker.properties source.properties
	err_has 'Failed to create connector for source.properties'
	err_has 'Missing required configuration "topic"'
	run -2 "$KAVKA_BIN" connect distributed worker.properties source.properties
}

@test "standalone: -daemon detaches, and logs to LOG_DIR" {
	worker_file
	LOG_DIR=out "$KAVKA_BIN" connect standalone -daemon worker.properties 3>&- >said
	sed 's/^process \([0-9]*\),.*/\1/' said >daemon.pid
	wait_for 60 grep -q 'Kafka Connect started' out/connectStandalone.out
}

@test "standalone: -daemon prints a refused start, and an agent causes a warning" {
	worker_file
	echo "listeners=$CONNECT" >>worker.properties
	LOG_DIR=out KAFKA_OPTS=-javaagent:jmx.jar=7071:rules.yml \
		run -0 --separate-stderr connect-standalone -daemon worker.properties 3>&-
	err_has 'listener http://127.0.0.1:'
	grep 'WARN.*jmx.jar in KAFKA_OPTS has no effect' out/connectStandalone.out
}

@test "distributed: -daemon does not detach with an invalid config" {
	worker_file
	run -2 --separate-stderr connect-distributed -daemon worker.properties 3>&-
	err_has 'worker.properties: Missing required configuration "group.id"'
}

@test "a signal ends a worker that cannot reach its cluster" {
	local pid

	worker_file "bootstrap.servers=127.0.0.1:$(free_ports 1)"
	connect-standalone worker.properties 2>log 3>&- &
	pid=$!
	wait_for 60 grep -q 'Connecting to the Kafka cluster at 127.0.0.1:' log
	kill "$pid"
	wait "$pid"
}

@test "internal-topics: creates the topics that are missing" {
	worker_file "group.id=$T" "config.storage.topic=$T-c" "offset.storage.topic=$T-o" \
		"status.storage.topic=$T-s" {config,offset,status}.storage.replication.factor=1 \
		offset.storage.partitions=2
	run -0 connect-internal-topics create --worker-config worker.properties
	out_has "Created internal topic: $T-o"
	out_has 'Command executed successfully'
	run -0 topics --describe --topic "$T-o"
	out_has 'PartitionCount: 2'
	out_has 'cleanup.policy=compact'
	run -0 connect-internal-topics create --worker-config worker.properties
	out_has "Internal topic already exists: $T-s"
	run -1 connect-internal-topics create
	run -2 connect-internal-topics create --worker-config nosuch
}

@test "plugin-path: lists what the API lists" {
	run -0 --separate-stderr connect-plugin-path list --plugin-path /usr/share/java
	out_has $'FileStreamSinkConnector\tFileStreamSink\t'
	diff <(awk -F '\t' 'NR > 1 && NF == 8 { print $1, $5 }' <<<"$output") \
		<(rest GET '/connector-plugins?connectorsOnly=false' | jq -r '.[] | "\(.class) \(.type)"')
	rest_holds /connector-plugins '[.[].type] | unique == ["sink", "source"]'
	run -2 connect-plugin-path sync-manifests --plugin-path /usr/share/java
}

@test "REST: a name with reserved characters is one path segment" {
	local name='a/b #?%é' path=/connectors/a%2Fb%20%23%3F%25%C3%A9

	responds 201 '"type":"source"' POST /connectors \
		"{\"name\": \" $name \", \"config\": $(source_json), \"initial_state\": \"stopped\"}" \
		-D headers
	grep -qF "Location: $CONNECT$path" headers
	await_rest "$path/status/" ".name == \"$name\" and .connector.state == \"STOPPED\""
	rest_holds '/connectors?expand=info&expand=status' ".[\"$name\"] | has(\"info\") and has(\"status\")"
	responds 400 'not valid UTF-8' DELETE "$path%00x"
	responds 204 '' DELETE "$path"
}

@test "REST: bad requests get Apache's error body" {
	responds 404 '{"error_code":404,"message":"HTTP 404 Not Found"}' GET /nosuch
	responds 404 'HTTP 404 Not Found' GET /connectors/a/tasks/x/status
	responds 405 'HTTP 405 Method Not Allowed' DELETE /connectors
	responds 415 'HTTP 415 Unsupported Media Type' POST /connectors '' -d '{}'
	responds 400 'not valid JSON' POST /connectors '{"password": hunter2}'
	[[ $output != *hunter2* ]]
	responds 400 'not valid JSON' PUT /connectors/a/config
	responds 400 'must have the form' POST /connectors '[]'
	responds 400 'must be a JSON object' PUT /connectors/a/config '[]'
	responds 400 initial_state POST /connectors '{"name": "a", "config": {}, "initial_state": 1}'
	responds 400 "(b) doesn't match connector name in the URL (a)" \
		PUT /connectors/a/config '{"name": "b"}'
}

@test "REST: numbers and booleans of a config keep their spelling, also in a file" {
	local config='{"connector.class": "FileStreamSource", "file": "in", "topic": 1.10 ,
		"a": "\"1\\", "b":-1e3,"c": 123456789012345678901234, "d": false}'
	local stored='"topic":"1.10","a":"\"1\\","b":"-1e3","c":"123456789012345678901234","d":"false"'

	responds 201 "$stored" POST /connectors "{\"name\": 110, \"config\": $config}"
	responds 200 '"topic":"2.50","b"' PATCH /connectors/110/config '{"a": null, "topic": 2.50}'
	"$KAVKA_BIN" connectors create --connect "$CONNECT" --name "$T" - <<<"$config"
	responds 200 "$stored" GET "/connectors/$T/config"
}

@test "REST: a misspelled initial_state does not start the connector" {
	local body

	body="\"name\": \"$T\", \"config\": $(source_json)"
	responds 400 initialState POST /connectors "{$body, \"initialState\": \"STOPPED\"}"
	responds 201 '' POST /connectors "{$body, \"tasks\": [], \"type\": \"source\"}"
}

@test "REST: validation shows a transform's safe default, but Apache's under Apache's name" {
	local key=transforms.a.replace.null.with.default

	default_and_value()
	{
		rest PUT /connector-plugins/FileStreamSource/config/validate \
			"$(config_json connector.class=FileStreamSource transforms=a \
				'transforms.a.type=org.apache.kafka.connect.transforms.ReplaceField$Value')" |
			jq -r --arg key "$key" '.configs[] | select(.value.name == $key) |
				"\(.definition.default_value) \(.value.value)"'
	}

	run -0 default_and_value
	out "true true"
	CONNECT_OWN_NAME=1 worker_start own standalone
	run -0 default_and_value
	out "false false"
}

@test "REST: the root logger's name is case-insensitive" {
	worker_start w standalone
	responds 200 '["root"]' PUT /admin/loggers/ROOT '{"level": "WARN"}'
	responds 200 WARN GET /admin/loggers/Root
}

@test "REST: a body of more than 4 MiB is refused, with or without a length" {
	head -c $((4 * 1024 * 1024 + 1)) /dev/zero >big
	responds 413 '4 MiB' POST /connectors @big
	responds 413 '4 MiB' POST /connectors @big -H 'Transfer-Encoding: chunked'
}

@test "REST: a body with too many values, or a config with too many keys, is refused" {
	jq -cn '["\"", "\\", (range(140000) | {})]' >values
	responds 413 'too many JSON values' POST /connectors/a/tasks @values "${FORGED[@]}"
	jq '[tojson]' values >text
	responds 400 'must have the form' POST /connectors @text
	source_json | jq '. + ([range(4096) | {key: "k\(.)", value: ""}] | from_entries)' >keys
	responds 400 'more than 4096 keys' PUT /connectors/a/config @keys
}

@test "REST: the longest name that can be created can be deleted" {
	local path

	path=/connectors/$(printf '%%23%.0s' {1..2048})
	responds 400 'longer than 2048 bytes' PUT "${path}x/config" "$(source_json)"
	responds 201 '' PUT "$path/config" "$(source_json)"
	responds 204 '' DELETE "$path"
}

@test "REST: pages of other sites and rebound names are refused" {
	responds 403 'Host header' GET /connectors '' -H 'Host: site.example:8083'
	responds 403 access.control.allow.origin PUT "/connectors/$T/config" "$(source_json)" \
		-H 'Origin: http://site.example'
	responds 403 access.control.allow.origin POST "/connectors/$T/restart" '' -H 'Origin: null'
	responds 404 'not found' GET "/connectors/$T" '' -H "Origin: $CONNECT"
}

@test "REST: access.control.allow.* admits an origin, for the listed methods" {
	local origin=(-H 'Origin: https://ui.example' -D headers)

	worker_start w standalone 'access.control.allow.origin=https://ui\\.example, http://other' \
		access.control.allow.methods=GET,PUT rest.advertised.host.name=worker.example \
		'response.http.headers.config="add Cache-Control: no-cache, no-store", set X-A: b'
	responds 200 '[]' GET /connectors '' "${origin[@]}"
	grep -q '^Access-Control-Allow-Origin: https://ui.example' headers
	grep -q '^Cache-Control: no-cache, no-store' headers
	grep -q '^X-A: b' headers
	responds 200 '' OPTIONS /connectors/a/pause '' "${origin[@]}"
	grep -q '^Access-Control-Allow-Methods: GET,PUT' headers
	responds 403 access.control.allow.methods POST /connectors/a/restart '' "${origin[@]}"
	responds 403 allow.origin GET /connectors '' -H 'Origin: https://ui.example.org'
	responds 200 '[]' GET /connectors '' -H 'Host: worker.example:8083'
}

@test "REST: an advertised host with a loopback listener, and rest.port, cause warnings" {
	worker_start w1 standalone rest.advertised.host.name=connect.invalid rest.port=1
	grep 'connect.invalid is advertised, but the REST API is on loopback' "$(worker_dir w1)/log"
	grep 'rest.port is obsolete and has no effect; use listeners' "$(worker_dir w1)/log"
}

@test "REST: admin.listeners moves or removes the admin routes" {
	local admin

	responds 200 '"root"' GET /admin/loggers
	worker_start none standalone admin.listeners=
	responds 404 '' GET /admin/loggers
	admin=http://127.0.0.1:$(free_ports 1)
	worker_start own standalone "admin.listeners=$admin"
	responds 404 '' GET /admin/loggers
	CONNECT=$admin responds 200 '"root"' GET /admin/loggers
	CONNECT=$admin responds 404 '' GET /connectors
}

@test "REST: a protection that cannot be enforced prevents the start" {
	local https=listeners=https://127.0.0.1:0

	refused 'com.example.Rbac is not built into kavka' rest.extension.classes=com.example.Rbac
	refused KafkaConnect "rest.extension.classes=$BASIC_AUTH.BasicAuthSecurityRestExtension"
	use_basic_auth
	: >users
	refused 'has no line name=password' rest.extension.classes=BasicAuthSecurityRestExtension
	sed -i 's/PropertyFile/Ldap/' jaas
	refused PropertyFileLoginModule rest.extension.classes=BasicAuthSecurityRestExtension
	refused ssl.client.auth "$https" listeners.https.ssl.client.auth=required
	refused ssl.cipher.suites "$https" ssl.cipher.suites=TLS_AES_256_GCM_SHA384
	refused ssl.keystore.location "$https"
	refused 'right format' listeners=8083
}

@test "REST: a forged signature is no way around the password" {
	use_basic_auth
	worker_start alone standalone rest.extension.classes=BasicAuthSecurityRestExtension
	responds 201 '' PUT /connectors/a/config "$(source_json)" -u ann:se:cret
	responds 401 '' GET /connectors/a/tasks '' "${FORGED[@]}"
	request POST /connectors/a/tasks '[]' "${FORGED[@]}"
	[[ $code == [45]* ]]
	rest GET /connectors/a/tasks '' -u ann:se:cret | jq -e 'length == 1'
	worker_start unsigned distributed "group.id=$T" connect.protocol=compatible \
		rest.extension.classes=BasicAuthSecurityRestExtension
	responds 401 '' POST /connectors/a/tasks '[]'
	responds 503 'session key' POST /connectors/a/tasks '[]' "${FORGED[@]}"
}

@test "REST: workers forward to the leader and the owner, over TLS and with passwords" {
	local name secure=(--cacert cert.pem -u ann:se:cret)

	use_basic_auth
	make_certificate
	for name in a b; do
		worker_start "$name" distributed "group.id=$T" \
			"listeners=https://127.0.0.1:$(free_ports 1)" \
			"rest.extension.classes=$BASIC_AUTH.BasicAuthSecurityRestExtension" \
			"listeners.https.ssl.keystore.location=$PWD/store.p12" \
			listeners.https.ssl.keystore.password=changeit \
			"listeners.https.ssl.truststore.location=$PWD/cert.pem" \
			listeners.https.ssl.enabled.protocols=TLSv1.3
	done
	responds 401 'User cannot access' GET /connectors '' --cacert cert.pem
	responds 401 'User cannot access' GET /nosuch '' --cacert cert.pem -u ann:se
	responds 401 '' POST /connectors/a/tasks '[]' --cacert cert.pem
	responds 000 '' GET /connectors '' "${secure[@]}" --tls-max 1.2
	export KAVKA_CONNECT_URL=$CONNECT
	for name in "$T #1" "$T #2"; do
		"$KAVKA_BIN" connectors create --connect-ca cert.pem --connect-user ann:se:cret --wait \
			--name "$name" - <<<"$(source_json)"
	done
	# The first worker is the leader.
	responds 409 '' DELETE "/connectors/$T%20%231?forward=false" '' "${secure[@]}"
	wait_for 90 responds 403 'invalid signature' POST "/connectors/$T%20%231/tasks" '[]' \
		--cacert cert.pem "${FORGED[@]}"
	for name in 1 2; do
		wait_for 90 responds 204 '' POST "/connectors/$T%20%23$name/tasks/0/restart" '' \
			"${secure[@]}"
	done
	wait_for 90 responds 204 '' DELETE "/connectors/$T%20%231" '' "${secure[@]}"
}
