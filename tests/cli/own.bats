#!/usr/bin/env bats
# What kavka's commands do beyond Apache's.

load common

setup_file()
{
	suite_start
}

teardown_file()
{
	suite_stop
}

setup()
{
	improvement
	fresh_name
}

@test "own: commands by kavka's names, without dashes and suffixes" {
	run --separate-stderr "$KAVKA_BIN" topics --bootstrap-server "$BROKER" --create --topic "$T"
	expect 0
	out "Created topic $T."
	"$KAVKA_BIN" producer --bootstrap-server "$BROKER" --topic "$T" <<<hello
	run --separate-stderr "$KAVKA_BIN" consumer --bootstrap-server "$BROKER" --topic "$T" --from-beginning --max-messages 1
	expect 0
	out hello
	ln -s "$KAVKA_BIN" kafka-topics.sh
	run --separate-stderr ./kafka-topics.sh --bootstrap-server "$BROKER" --list --topic "$T"
	out "$T"
}

@test "own: a mistyped option or command is answered with the near miss" {
	run --separate-stderr "$KAVKA_BIN" topics --lst
	[ "$status" -ne 0 ]
	err_has "did you mean --list?"
	run --separate-stderr "$KAVKA_BIN" topcs
	[ "$status" -ne 0 ]
	err_has "did you mean topics?"
}

@test "own: the bootstrap server may come from the environment" {
	KAVKA_BOOTSTRAP_SERVERS=$BROKER run --separate-stderr "$KAVKA_BIN" topics --create --topic "$T"
	expect 0
	out "Created topic $T."
}

@test "own: --json prints one object a line" {
	topics --create --topic "$T" --partitions 2
	run --separate-stderr "$KAVKA_BIN" topics --bootstrap-server "$BROKER" --describe --topic "$T" --json
	expect 0
	run jq -es 'length > 0' <<<"$output"
	expect 0
	seq 3 | put "$T" -p 0
	timeout 30 kcat -q -b "$BROKER" -G "$T" -X auto.offset.reset=earliest -c 3 "$T" >/dev/null
	run --separate-stderr "$KAVKA_BIN" groups --bootstrap-server "$BROKER" --describe --group "$T" --json
	expect 0
	run jq -es 'length > 0' <<<"$output"
	expect 0
}

@test "own: -b is short for --bootstrap-server, on every command" {
	run --separate-stderr "$KAVKA_BIN" topics -b "$BROKER" --create --topic "$T"
	expect 0
	"$KAVKA_BIN" producer -b"$BROKER" --topic "$T" <<<hello
	run --separate-stderr kafka-console-consumer -b="$BROKER" --topic "$T" --from-beginning --max-messages 1
	expect 0
	out hello
	# Whatever takes the long name takes the short one.
	for name in $("$KAVKA_BIN" complete -- kavka "" | cut -f 1); do
		run "$KAVKA_BIN" help "$name"
		[[ "$output" != *"--bootstrap-server"* ]] || out_has "-b, --bootstrap-server"
	done
}

# asks ADDRESS [VARIABLE=VALUE...] ARGS...: lists topics in the background, and writes to the file
# `asked` where it should have asked for them and where it did (where it is refused).
asks()
{
	local wanted=$1 variables=()

	shift
	while [[ ${1:-} == *=* ]]; do
		variables+=("$1")
		shift
	done
	{
		env "${variables[@]}" "$KAVKA_BIN" topics --list "$@" 2>&1 || true
	} 3>&- | sed "s/^kavka topics: \(127[0-9.:]*\): connection refused.*/\1/; s/^/$wanted /" >>asked &
	asking+=($!)
}

@test "own: a misspelt server in a config file never leads to another cluster" {
	echo "boostrap.servers=$BROKER" >slip
	run --separate-stderr env KAVKA_BOOTSTRAP_SERVERS="$BROKER" "$KAVKA_BIN" topics --list --command-config slip
	expect 1
	err_has "slip: unknown config 'boostrap.servers': did you mean bootstrap.servers?"
	run -0 --separate-stderr "$KAVKA_BIN" topics -b "$BROKER" --list --command-config slip
}

@test "own: configs of topics as people know and type them" {
	run --separate-stderr "$KAVKA_BIN" topics -b "$BROKER" create "$T" --config log.retention.hours=7
	expect 1
	err_has "unknown topic config 'log.retention.hours'; did you mean retention.ms?"
	run -0 --separate-stderr "$KAVKA_BIN" topics -b "$BROKER" create "$T" --config retention.ms=7d \
		--config segment.bytes=10MB --config min.insync.replicas=2
	err_has "warning: $T has 1 replica, but min.insync.replicas is 2: acks=all needs every replica"
	"$KAVKA_BIN" configs -b "$BROKER" alter "$T" --add-config delete.retention.ms=90s
	run --separate-stderr "$KAVKA_BIN" configs -b "$BROKER" alter "$T" --add-config min.insync.replicas=3
	expect 0
	err_has "$T has 1 replica, but min.insync.replicas is 3"
	run -0 "$KAVKA_BIN" configs -b "$BROKER" describe "$T"
	out_has retention.ms=604800000
	out_has segment.bytes=10485760
	out_has delete.retention.ms=90000
	# Apache's names take what Apache's tools take.
	run kafka-topics --bootstrap-server "$BROKER" --create --topic "$T-2" --config retention.ms=7d
	expect 1
}

@test "own: files come from any editor, and from a pipe" {
	"$KAVKA_BIN" topics -b "$BROKER" --create --topic "$T"
	put "$T" <<<$'a\nb\nc'
	iconv -t UTF-16 <<<"bootstrap.servers=$BROKER" >wide
	run ! --separate-stderr "$KAVKA_BIN" topics list --command-config wide
	err_has "wide: line 1 is binary or UTF-16, not UTF-8"
	printf '\xef\xbb\xbfbootstrap.servers=%s\r\n' "$BROKER" >marked
	run -0 --separate-stderr "$KAVKA_BIN" delete-records --command-config marked --offset-json-file \
		<(printf '\xef\xbb\xbf{"partitions":[{"topic":"%s","partition":0,"offset":2}]}\r\n' "$T")
	out_has "partition: $T-0	low_watermark: 2"
	[ "$(got "$T")" = c ]
}

@test "own: option, config file, variable, profile, localhost, in this order" {
	local asking=()

	export XDG_CONFIG_HOME=$PWD/config
	run --separate-stderr "$KAVKA_BIN" profile add lab -b 127.0.0.1:11 request.timeout.ms=900 --use
	expect 0
	out "Added profile lab, the current one now."
	"$KAVKA_BIN" profile add other --bootstrap-server 127.0.0.1:12
	[ "$(stat -c %a config/kavka/config)" = 600 ]
	echo 'bootstrap.servers=127.0.0.1:13' >file.properties
	# Each takes three seconds to be sure that nobody is there.
	asks 127.0.0.1:11
	asks 127.0.0.1:12 KAVKA_PROFILE=other
	asks 127.0.0.1:14 KAVKA_BOOTSTRAP_SERVERS=127.0.0.1:14 KAVKA_PROFILE=other
	asks 127.0.0.1:12 KAVKA_BOOTSTRAP_SERVERS=127.0.0.1:14 --profile other
	asks 127.0.0.1:13 --profile other --command-config file.properties
	asks 127.0.0.1:15 --profile other --command-config file.properties -b 127.0.0.1:15
	wait "${asking[@]}"
	[ "$(wc -l <asked)" -eq 6 ]
	while read -r wanted asked; do
		[ "$wanted" = "$asked" ] || { cat asked >&2; return 1; }
	done <asked
	# Apache's names know profiles too.
	run --separate-stderr kafka-topics --list --profile nosuch
	expect 1
	out_has "profile 'nosuch' does not exist"
}

@test "own: neither profile show nor an error prints a misplaced secret" {
	local line=MC4CAQAwBQYDK2VwBCIEIHunter2 file

	export XDG_CONFIG_HOME=$PWD/config
	"$KAVKA_BIN" profile add p sasl.oauthbearer.assertion.private.key.passphrase=Hunter2 \
		'kavka.sasl.token.command=get-token --secret Hunter2' kavka.socks5.proxy=u:Hunter2@h \
		'sasl.oauthbearer.token.endpoint.url=https://u:Hunter2,x@h/t?secret=Hunter2' \
		schema.registry.ssl.keystore.key=Hunter2 'client.id=a ssl.key.password=Hunter2' \
		sasl.oauthbearer.assertion.private.key.file=MIGHAgEAMBMGHunter2 protect.cluster.id=id
	printf '%s\n' "$line" 'username="u" password="Hunter2";' sasl.mechanisms=PLAIN \
		>>config/kavka/config
	run -0 "$KAVKA_BIN" profile show p
	out_has protect.cluster.id=id
	out_has sasl.mechanisms=PLAIN
	out_has 'kavka.sasl.token.command=get-token [hidden]'
	[[ $output != *Hunter2* ]]
	rm -r config

	printf '%s\n' security.protocol=SSL ssl.keystore.type=PEM >lines
	cp lines location
	printf '%s\n' 'ssl.keystore.key=-----BEGIN PRIVATE KEY-----' "$line" >>lines
	echo "ssl.keystore.location=-----BEGIN PRIVATE KEY-----$line" >>location
	echo 'security.protocol=SASL_SSL sasl.password=Hunter2' >joined
	for file in lines location joined; do
		run -1 "$KAVKA_BIN" topics --list -b "$BROKER" --command-config "$file"
		[[ $output != *Hunter2* ]]
	done
	run -1 "$KAVKA_BIN" profile add q --from lines
	out_has "needs a backslash"
	[[ $output != *Hunter2* ]]
}

@test "own: a security setting without effect causes a warning" {
	printf '%s\n' sasl.password=x ssl.truststore.location=ca ssl.provider=BC >client
	JAVA_TOOL_OPTIONS=-Djavax.net.ssl.keyStore=k run -0 --separate-stderr \
		"$KAVKA_BIN" topics --list -b "$BROKER" --command-config client
	err_has "sasl.password has no effect on broker connections with security.protocol=PLAINTEXT"
	err_has "ssl.truststore.location has no effect"
	err_has "ssl.provider has no effect"
	err_has "-Djavax.net.ssl.keyStore in JAVA_TOOL_OPTIONS has no effect"
	KAFKA_OPTS=-Djavax.net.ssl.trustStore=missing run -0 --separate-stderr \
		"$KAVKA_BIN" kafka-topics --list --bootstrap-server "$BROKER"
	err_has "-Djavax.net.ssl.trustStore in KAFKA_OPTS has no effect: the file is not readable"
}

@test "own: profiles are listed, shown, changed, removed; secrets are not shown" {
	export XDG_CONFIG_HOME=$PWD/config
	run -0 "$KAVKA_BIN" profile add lab -b "$BROKER"
	out "Added profile lab. It is not current; to switch: kavka profile use lab"
	run -5 "$KAVKA_BIN" profile current
	"$KAVKA_BIN" profile add prod -b k1:9093 security.protocol=SASL_SSL ssl.truststore.password=pss --use
	run -0 "$KAVKA_BIN" profile current
	out prod
	run -0 "$KAVKA_BIN" profile list
	out_has "*  prod  k1:9093"
	run -0 "$KAVKA_BIN" profile show
	out_has "ssl.truststore.password=[hidden]"
	run -0 "$KAVKA_BIN" profile show prod --secrets --json
	out '{"name":"prod","configs":{"bootstrap.servers":"k1:9093","security.protocol":"SASL_SSL","ssl.truststore.password":"pss"}}'
	"$KAVKA_BIN" profile add urls -b k1:9093 'schema.registry.url=https://ann:p@ss@r1:8081/x,bob:pw@r2,http://key@r3,http://r4:8081'
	run -0 "$KAVKA_BIN" profile show urls
	out_has 'schema.registry.url=https://ann:[hidden]@r1:8081/x,bob:[hidden]@r2,http://[hidden]@r3,http://r4:8081'
	run -0 "$KAVKA_BIN" profile show urls --secrets
	out_has 'https://ann:p@ss@r1'
	"$KAVKA_BIN" profile remove urls
	"$KAVKA_BIN" profile use lab
	"$KAVKA_BIN" topics --create --topic "$T"
	run -0 kafka-topics --list --topic "$T"
	out "$T"
	run --separate-stderr "$KAVKA_BIN" profile set lab client.idd=x
	expect 1
	err "kavka profile set: unknown config 'client.idd'; did you mean client.id?"
	"$KAVKA_BIN" profile remove lab prod
	run --separate-stderr "$KAVKA_BIN" profile current
	expect 5
}

@test "own: profile commands note a variable that overrides the current profile" {
	export XDG_CONFIG_HOME=$PWD/config
	"$KAVKA_BIN" profile add other -b "$BROKER"
	for words in "add test -b $BROKER --use" "use test" list show "show test"; do
		# shellcheck disable=SC2086
		KAVKA_BOOTSTRAP_SERVERS=$BROKER run -0 --separate-stderr "$KAVKA_BIN" profile $words
		err_has "KAVKA_BOOTSTRAP_SERVERS is set: commands use $BROKER, not profile test"
	done
	for words in "show other" current "use test --quiet"; do
		# shellcheck disable=SC2086
		KAVKA_BOOTSTRAP_SERVERS=$BROKER run -0 --separate-stderr "$KAVKA_BIN" profile $words
		err ""
	done
	KAVKA_PROFILE=other run -0 --separate-stderr "$KAVKA_BIN" profile use test
	err_has "KAVKA_PROFILE is set: commands use profile other, not test"
	KAVKA_PROFILE=other run -0 --separate-stderr "$KAVKA_BIN" profile list
	err ""
}

@test "own: a date that does not exist is refused by every command, and deletes nothing" {
	local day=2026-18-12

	topics --create --topic "$T" --quiet
	seq 3 | "$KAVKA_BIN" producer -b "$BROKER" --topic "$T"
	for words in "delete-records --topic $T --before $day" "offsets --topic $T --time $day" \
		"consumer --topic $T --exit --offset @$day" "producer --topic $T --timestamp $day" \
		"groups --reset-offsets --create --group $T --topic $T --to-datetime $day --execute"; do
		# shellcheck disable=SC2086
		run "$KAVKA_BIN" ${words%% *} -b "$BROKER" ${words#* } <<<x
		[ "$status" -ne 0 ] || { show; false; }
		out_has "invalid time '$day'"
	done
	run --separate-stderr "$KAVKA_BIN" offsets -b "$BROKER" --topic "$T" --time -1h
	out "$T:0:0"
	run --separate-stderr "$KAVKA_BIN" delete-records -b "$BROKER" --topic "$T" --before -1h
	expect 0
	run --separate-stderr "$KAVKA_BIN" offsets -b "$BROKER" --topic "$T" --time earliest
	out "$T:0:0"
	run --separate-stderr "$KAVKA_BIN" offsets -b "$BROKER" --topic "$T" --time 20260801
	err_has "invalid time '20260801'"
}

@test "own: standard streams may be closed" {
	for closed in '<&-' '>&-' '2>&-' '<&- >&- 2>&-'; do
		eval "\"$KAVKA_BIN\" topics -b \"$BROKER\" --create --if-not-exists --topic \"$T\" $closed"
		eval "\"$KAVKA_BIN\" groups -b \"$BROKER\" --list $closed"
		eval "\"$KAVKA_BIN\" consumer -b \"$BROKER\" --topic \"$T\" --exit $closed"
	done
}

@test "own: properties of readers and formatters that nobody reads are told" {
	run --separate-stderr "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --reader-property parse.keys=true <<<a
	err_has "unknown reader property 'parse.keys' (did you mean 'parse.key'?)"
	expect 2
	run -0 --separate-stderr producer --topic "$T" --reader-property parse.keys=true <<<a
	err_has "unknown property 'parse.keys' is ignored"
	run --separate-stderr "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --reader-property parse.key=yes <<<a
	err_has "parse.key=yes: expected true or false"
	expect 2
	run --separate-stderr "$KAVKA_BIN" producer -b "$BROKER" --topic "$T" --reader-property value.refs=[] <<<a
	err_has "value.refs has no effect without"
	run --separate-stderr "$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --exit --formatter-property print.keys=true
	err_has "did you mean 'print.key'?"
	run --separate-stderr "$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --max-messages 0 --formatter-property print.key=true
	err "Processed a total of 0 messages"
}

@test "own: a reset names the partition that is not there, and goes on after a group in use" {
	topics --create --topic "$T" --quiet
	seq 3 | "$KAVKA_BIN" producer -b "$BROKER" --topic "$T"
	for group in "$T-a" "$T-b"; do
		"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --group "$group" --from-beginning --max-messages 1 --quiet
	done
	printf '%s,0,1\n%s-typo,0,5\n' "$T" "$T" >plan.csv
	run "$KAVKA_BIN" groups -b "$BROKER" --reset-offsets --group "$T-a" --from-file plan.csv --dry-run
	[ "$status" -ne 0 ]
	out_has "$T-typo-0: This server does not host this topic-partition."
	"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" --group "$T-a" >printed 2>&1 3>&- &
	wait_for 30 grep -qx 3 printed
	run --separate-stderr "$KAVKA_BIN" groups -b "$BROKER" --reset-offsets --group "$T-a" --group "$T-b" \
		--topic "$T" --to-latest --execute
	kill $!
	[ "$status" -eq 7 ]
	err_has "group $T-a is in use"
	out_has "$T-b"
}

@test "own: --quiet leaves data and errors" {
	run --separate-stderr "$KAVKA_BIN" profile --help
	expect 0
	XDG_CONFIG_HOME=$PWD/config run --separate-stderr "$KAVKA_BIN" profile add q --quiet
	expect 0
	out ""
	err ""
}

# peer NAME MODE...: a peer that is none, at the address in the variable NAME.
peer()
{
	local name=$1

	shift
	"$support_dir/odd-peer" "$@" >"$name.address" 3>&- &
	peers+=($!)
	wait_for 30 test -s "$name.address"
	printf -v "$name" %s "$(<"$name.address")"
}

@test "own: who cannot be reached, and why, soon" {
	local peers=() commands=() cases full http ssh tls close silent slow

	peer full full
	peer http http
	peer ssh ssh
	peer tls tls
	peer close close
	peer silent silent
	peer slow slow 2 "$BROKER"
	echo security.protocol=SSL >ssl.properties
	# All at once, since most of them wait for seconds. NAME STATUS TEXT ARGS.
	cases=(
		"refused|3|127.0.0.1:1: connection refused (is a broker running there? see kavka help broker)|-b 127.0.0.1:1"
		"full|3|$full: connection timed out (a firewall, or the wrong address?)|-b $full"
		"http|3|$http: the peer does not speak Kafka's protocol but HTTP|-b $http"
		"ssh|3|$ssh: the peer does not speak Kafka's protocol: it begins with 'SSH-'|-b $ssh"
		"tls|3|$tls: the peer does not speak Kafka's protocol but TLS (see security.protocol)|-b $tls"
		"close|3|$close: closed at the first request (is it a Kafka broker|-b $close"
		"name|3|nosuch.invalid:9092: |-b nosuch.invalid:9092"
		"plain|3|$BROKER: closed by the peer in the TLS handshake (does it speak TLS?)|-b $BROKER --command-config ssl.properties"
		"many|3|127.0.0.1:1: connection refused; $full: connection timed out; $http: the peer does not|-b 127.0.0.1:1,$full,$http"
		"late|0||-b $full,$silent,$BROKER"
		"slow|0||-b $slow"
	)
	for line in "${cases[@]}"; do
		IFS='|' read -r name status text arguments <<<"$line"
		# shellcheck disable=SC2086
		{
			began=$SECONDS
			timeout 50 "$KAVKA_BIN" topics --list $arguments >"$name.out" 2>"$name.err" &&
				echo 0 >"$name.status" || echo $? >"$name.status"
			echo $((SECONDS - began)) >"$name.took"
		} 3>&- &
		commands+=($!)
	done
	wait "${commands[@]}"
	kill "${peers[@]}"
	for line in "${cases[@]}"; do
		IFS='|' read -r name status text arguments <<<"$line"
		echo "$name: $(<"$name.status"), $(<"$name.took") s: $(<"$name.err")" >&2
		[ "$(<"$name.status")" = "$status" ]
		[ -z "$text" ] || [[ "$(<"$name.err")" == "kavka topics: "*"$text"* ]]
		# Four seconds where nothing else runs; other clients need a minute.
		[ "$name" = slow ] || [ "$(<"$name.took")" -le 20 ]
		[ "$name" = slow ] || [ "$(wc -l <"$name.err")" -le 1 ]
	done
}

@test "own: brokers that advertise what cannot be reached from here" {
	local broker

	broker=$("$support_dir/broker" start "$PWD/away" advertised.listeners=PLAINTEXT://127.0.0.1:1)
	timeout 60 "$KAVKA_BIN" topics -b "$broker" --create --topic a --wait
	run --separate-stderr timeout 60 "$KAVKA_BIN" topics -b "$broker" --list --sizes
	expect 3
	err "kavka topics: $broker responds, but the advertised listeners are unreachable: broker 1: 127.0.0.1:1: connection refused (check advertised.listeners of the brokers); for a tunnel, run: kavka doctor --bootstrap-server $broker"
	run --separate-stderr timeout 60 kafka-consumer-groups --bootstrap-server "$broker" --list
	[[ "$output$stderr" == *"check advertised.listeners"* ]]
	"$support_dir/broker" stop "$PWD/away"
}

@test "own: no broker there is one line that says what to do, with a real exit status" {
	printf 'default.api.timeout.ms=800\nrequest.timeout.ms=500\n' >quick.properties
	run --separate-stderr timeout 20 "$KAVKA_BIN" topics --bootstrap-server 127.0.0.1:1 --list --command-config quick.properties
	[ "$status" -ne 0 ]
	[ "$status" -ne 124 ]
	[ "${#stderr_lines[@]}" -eq 1 ]
	err_has "127.0.0.1:1: connection refused"
}
