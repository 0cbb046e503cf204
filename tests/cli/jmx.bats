#!/usr/bin/env bats
# Monitoring as it is set up for a JVM: the JMX exporter agent, JMX_PORT and kafka-jmx.

load common

MESSAGES=kafka.server:type=BrokerTopicMetrics,name=MessagesInPerSec

setup_file()
{
	use_tools
}

setup()
{
	improvement
	fresh_name
	read -r port PORT OTHER_PORT < <(free_ports 3)
	BROKER=127.0.0.1:$port
	AGENT=-javaagent:/opt/jmx_prometheus_javaagent-1.0.1.jar
	PID=
	printf '%s\n' httpServer: '  threads: {minimum: 1}' '#  ssl:' 'ssl: false' >rules.yml
}

teardown()
{
	stop_broker
	[ -z "${ZOOKEEPER_PID:-}" ] || { kill "$ZOOKEEPER_PID" && wait "$ZOOKEEPER_PID"; }
}

stop_broker()
{
	[ -z "$PID" ] || { kill "$PID" && wait "$PID"; }
	PID=
}

start_broker()
{
	stop_broker
	rm -f log
	"$KAVKA_BIN" broker --listen "$BROKER" --data data "$@" >log 2>&1 3>&- &
	PID=$!
	wait_for 60 grep -qs 'is ready on' log
}

# serves PORT[/PATH]
serves()
{
	curl -sf --noproxy '*' "http://127.0.0.1:$1" | grep -c ^kafka_server_
}

jmx()
{
	timeout 60 kafka-jmx --jmx-url "service:jmx:rmi:///jndi/rmi://127.0.0.1:$PORT/jmxrmi" "$@"
}

@test "agent: its port serves the metrics, and tools ignore the exported variable" {
	export KAFKA_OPTS="-Xmx1g $AGENT=127.0.0.1:$PORT:rules.yml"
	start_broker
	grep "metrics on http://127.0.0.1:$PORT/metrics, in place of the JMX exporter" log
	serves "$PORT/metrics"
	serves "$PORT"
	run -0 topics --list
	out ""
}

@test "agent: listens on loopback if the broker requires logins" {
	EXTRA_ARGS=$AGENT=$PORT:rules.yml start_broker --override sasl.enabled.mechanisms=SCRAM-SHA-256 \
		--override "listeners=PLAINTEXT://$BROKER,SASL_PLAINTEXT://127.0.0.1:$OTHER_PORT"
	grep "metrics on http://127.0.0.1:$PORT/" log
}

@test "agent: --metrics overrides it, and a taken port is only a warning" {
	KAFKA_OPTS=$AGENT=$PORT:rules.yml start_broker --metrics "$OTHER_PORT"
	grep 'WARN.*--metrics overrides it' log
	serves "$OTHER_PORT/metrics"
	run ! serves "$PORT/metrics"
	KAFKA_OPTS=$AGENT=127.0.0.1:$OTHER_PORT:rules.yml "$KAVKA_BIN" broker --data second \
		--listen "127.0.0.1:$PORT" >second.log 2>&1 3>&- &
	wait_for 60 grep -qs 'is ready on' second.log
	kill $! && wait $!
	grep 'WARN.*agent has no effect.*in use' second.log
}

@test "agent: opens no port if its file is unreadable, or asks for TLS or a password" {
	printf 'httpServer:\r\n\r\n  authentication:\r\n    basic: {}\r\n' >password.yml
	echo 'httpServer: {ssl: {certificate: {alias: a}}}' >tls.yml
	for file in password.yml tls.yml missing.yml; do
		KAFKA_OPTS=$AGENT=127.0.0.1:$PORT:$file start_broker
		grep "WARN.*has no effect: $file" log
		run ! serves "$PORT/metrics"
	done
}

@test "agent: in ZooKeeper mode the broker gets the port, and reports as the controller" {
	export KAFKA_OPTS=$AGENT=127.0.0.1:$PORT:rules.yml
	printf '%s\n' dataDir=zk clientPortAddress=127.0.0.1 "clientPort=$OTHER_PORT" >zk.properties
	printf '%s\n' broker.id=0 "zookeeper.connect=127.0.0.1:$OTHER_PORT" >server.properties
	zookeeper-server-start zk.properties >zk.log 2>&1 3>&- &
	ZOOKEEPER_PID=$!
	wait_for 60 grep -qs 'there are no ZooKeeper metrics' zk.log
	start_broker server.properties
	run -0 jmx --object-name 'kafka.controller:type=KafkaController,*' --one-time --report-format properties
	out_has ActiveControllerCount:Value=1
	out_has OfflinePartitionsCount:Value=0
}

@test "JMX_PORT: serves kafka-jmx on loopback, unless JMX is to have a password" {
	JMX_PORT=$PORT start_broker
	[ "$(grep -c 'JMX_PORT.*use kafka-jmx' log)" -eq 1 ]
	grep "metrics on http://127.0.0.1:$PORT/" log
	jmx --object-name "$MESSAGES" --attributes Count --one-time

	local option=-Dcom.sun.management.jmxremote

	JMX_PORT=$PORT KAFKA_JMX_OPTS="$option.ssl=false $option.authenticate=false" start_broker
	serves "$PORT"
	JMX_PORT=$PORT KAFKA_OPTS=$option.authenticate=true start_broker
	grep 'JMX_PORT has no effect' log
	JMX_PORT=$PORT KAFKA_JMX_OPTS=$option.ssl=false start_broker
	grep 'JMX_PORT has no effect' log
	run -3 "$KAVKA_BIN" jmx --jmx-url "127.0.0.1:$PORT"
	out_has "--metrics $PORT"
}

@test "JMX_PORT: leaves a listener its port, also while old connections linger there" {
	start_broker
	exec 5<>"/dev/tcp/${BROKER/://}"
	topics --list
	JMX_PORT=${BROKER#*:} start_broker
	exec 5>&-
	topics --list
	grep 'WARN.*belongs to listener PLAINTEXT' log
}

@test "kafka-jmx: selects MBeans and prints them in JmxTool's formats" {
	start_broker --metrics "$PORT"
	seq 7 | put Orders
	run -0 --separate-stderr jmx --object-name "$MESSAGES" --attributes Count,RateUnit, \
		--one-time true --date-format "'now'"
	out "\"time\",\"$MESSAGES:Count\",\"$MESSAGES:RateUnit\""$'\nnow,7,SECONDS'
	run -0 --separate-stderr jmx --object-name 'kafka.*:topic=Ord*,name=MessagesInPerSec,*' \
		--attributes Count,OneMinuteRate --reporting-interval -1 --report-format csv
	[ "${lines[*]:1}" = "$MESSAGES,topic=Orders:Count,\"7\" $MESSAGES,topic=Orders:OneMinuteRate,\"0.0\"" ]
	run -0 kafka-run-class kafka.tools.JmxTool --jmx-url ":$PORT" --one-time --report-format properties
	out_has "type=KafkaController,name=ActiveControllerCount:Value=1"
	out_has "kafka.log:type=Log,name=LogEndOffset,topic=Orders,partition=0:Value=7"
	out_has "name=TotalTimeMs,request=Produce:99thPercentile="
	out_has "name=MaxLag,clientId=Replica:Value=0"
	out_has "kafka.server:type=raft-metrics:current-leader=1.0"
	usage_error "No matched attributes for the queried objects [java.lang:type=Memory]." \
		jmx --object-name java.lang:type=Memory
}

@test "kafka-jmx: reports repeatedly, with rates that follow the counter" {
	start_broker --metrics "$PORT"
	jmx --object-name "$MESSAGES" --attributes Count,OneMinuteRate --reporting-interval 50 >rows 3>&- &
	wait_for 60 grep -qs ',0,0.0$' rows
	seq 500 | put "$T"
	wait_for 60 grep -q ',500,[1-9]' rows
	stop_broker
	wait $! || [ $? -eq 1 ]
	[ "$(grep -c time rows)" -eq 1 ]
}
