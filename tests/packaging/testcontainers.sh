# shellcheck shell=bash
# The start sequences of Testcontainers' Kafka modules, sourced by tests/packaging/image. Each
# starts the container with a command that waits for a script, copies that script in once it knows
# the published port, and then waits for a log line or a port. A client may connect at once.

steps=/etc/confluent/docker
cluster_id=4L6g3nShT-eMCtK--X86sw
running='Transitioning from RECOVERY to RUNNING'
advertise='export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9093,BROKER://tc:9092'
zookeeper_node=(KAFKA_BROKER_ID=1 KAFKA_INTER_BROKER_LISTENER_NAME=BROKER
	'KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092'
	'KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT'
	KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1
	KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1
	KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807
	KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0)
kraft_node=("${zookeeper_node[@]}" KAFKA_NODE_ID=1 'KAFKA_PROCESS_ROLES=broker,controller'
	"${zookeeper_node[2]},CONTROLLER://0.0.0.0:9094" "${zookeeper_node[3]},CONTROLLER:PLAINTEXT"
	KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094)

# start_with_script PATH SHELL NAME=VALUE...: the script is on standard input. Without a SHELL to
# run it, it is executable.
start_with_script()
{
	local mode=777

	[ -z "$2" ] || mode=644
	container_start "${@:3}" -- sh -c "while [ ! -f $1 ]; do sleep 0.1; done; $2 $1"
	{ echo '#!/bin/bash' && cat; } | container_copy "$1" "$mode"
}

# appends_format OPTIONS: the lines by which the modules format the storage themselves.
appends_format()
{
	echo "sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' $steps/configure"
	echo "echo 'kafka-storage format --ignore-formatted $1 -c /etc/kafka/kafka.properties'" \
		">> $steps/configure"
}

# starts_zookeeper FILE
starts_zookeeper()
{
	echo "echo 'clientPort=2181' > $1"
	echo "zookeeper-server-start $1 &"
}

# org.testcontainers.kafka.KafkaContainer and ConfluentKafkaContainer, with an extra listener.
java_kraft()
{
	local run

	for run in /etc/kafka/docker/run $steps/run; do
		container_make
		start_with_script /tmp/testcontainers_start.sh '' "${kraft_node[@]}" \
			CLUSTER_ID=$cluster_id \
			"${zookeeper_node[2]},CONTROLLER://0.0.0.0:9094,TC-0://tc:19092" \
			"${zookeeper_node[3]},CONTROLLER:PLAINTEXT,TC-0:PLAINTEXT" <<-END
				$advertise,TC-0://tc:19092
				$run
			END
		logs "$running" && serves localhost:9093 && ! grep 'denied\|not found' "${log:?}" &&
			inside kafka-topics --bootstrap-server tc:19092 --list | grep -x t || return
		container_kill
	done
}

# The deprecated org.testcontainers.containers.KafkaContainer, after withKraft().
java_deprecated_kraft()
{
	container_make
	start_with_script /tmp/testcontainers_start.sh '' "${kraft_node[@]}" \
		CLUSTER_ID=$cluster_id <<-END
			$advertise
			echo '' > $steps/ensure
			$(appends_format "-t \"$cluster_id\"")
			$steps/run
		END
	logs "$running" && serves localhost:9093 && ! grep 'denied\|not found' "$log"
}

java_deprecated_zookeeper()
{
	container_make
	start_with_script /tmp/testcontainers_start.sh '' "${zookeeper_node[@]}" \
		KAFKA_ZOOKEEPER_CONNECT=localhost:2181 <<-END
			$advertise
			echo '' > $steps/ensure
			$(starts_zookeeper /tmp/zookeeper.properties)
			$steps/run
		END
	logs '\[KafkaServer id=[0-9]+\] started' && serves localhost:9093
}

# The storage gets a random cluster id, whatever CLUSTER_ID says.
go_kraft()
{
	container_make
	# shellcheck disable=SC2016 # for the container's shell
	start_with_script /usr/sbin/testcontainers_start.sh bash "${kraft_node[@]}" \
		CLUSTER_ID=test-cluster KAFKA_REST_BOOTSTRAP_SERVERS=PLAINTEXT://0.0.0.0:9093 <<-END
			source $steps/bash-config
			$advertise
			$(appends_format '-t "$(kafka-storage random-uuid)"')
			echo '' > $steps/ensure
			$steps/configure
			$steps/launch
		END
	logs "$running" && serves localhost:9093
}

# python_start BOOT_COMMAND NAME=VALUE...
python_start()
{
	container_make
	start_with_script /tc-start.sh sh "${@:2}" <<-END
		$1
		${advertise/tc:/\$(hostname -i):}
		. $steps/bash-config
		$steps/configure
		$steps/launch
	END
}

python_kraft()
{
	local id=MkU3OEVBNTcwNTJENDM2Qk

	python_start "$(appends_format "-t $id")" "${kraft_node[@]}" CLUSTER_ID=$id
	logs 'Kafka Server started' && serves localhost:9093 &&
		"$KAVKA_BIN" cluster cluster-id -b localhost:9092 | grep $id
}

python_zookeeper()
{
	python_start "$(starts_zookeeper zookeeper.properties)
		export KAFKA_ZOOKEEPER_CONNECT=localhost:2181" "${zookeeper_node[@]}"
	logs '\[KafkaServer id=[0-9]+\] started' && serves localhost:9093
}

# With withSaslSslListener(), whose user exists only if the appended command is the first to format.
node_sasl_ssl()
{
	local store=/etc/kafka/secrets/server.keystore.pfx
	local module=org.apache.kafka.common.security.scram.ScramLoginModule
	local user='SCRAM-SHA-512=[name=ann,password=secret]'

	container_make
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes \
		-subj /CN=localhost -addext subjectAltName=DNS:localhost \
		-keyout "${dir:?}/key" -out "$dir/ca" || return
	openssl pkcs12 -export -inkey "$dir/key" -in "$dir/ca" -passout pass:store |
		container_copy $store 644
	start_with_script /tmp/testcontainers_start.sh '' "${kraft_node[@]}" \
		CLUSTER_ID=$cluster_id KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE=false \
		"${zookeeper_node[2]},SECURE://0.0.0.0:9096,CONTROLLER://0.0.0.0:9094" \
		"${zookeeper_node[3]},SECURE:SASL_SSL,CONTROLLER:PLAINTEXT" \
		KAFKA_SSL_PROTOCOL=TLSv1.2 KAFKA_SSL_KEYSTORE_LOCATION=$store \
		KAFKA_SSL_KEYSTORE_PASSWORD=store KAFKA_SSL_KEYSTORE_TYPE=PKCS12 \
		KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512 \
		"KAFKA_LISTENER_NAME_SECURE_SCRAM-SHA-512_SASL_JAAS_CONFIG=$module required;" <<-END
			$advertise,SECURE://localhost:9096
			$(appends_format "-t \"$cluster_id\" --add-scram \"$user\"" | tail -n 1)
			$steps/run
		END
	cat >"$dir/client" <<-END
		security.protocol=SASL_SSL
		ssl.truststore.type=PEM
		ssl.truststore.location=$dir/ca
		sasl.mechanism=SCRAM-SHA-512
		sasl.jaas.config=$module required username="ann" password="secret";
	END
	# It waits for the ports with these three commands; 2388 is 9096.
	wait_for 60 inside /bin/sh -c "cat /proc/net/tcp* | awk '{print \$2}' | grep -i :2388" &&
		serves localhost:9096 --command-config "$dir/client" &&
		inside /bin/sh -c 'nc -vz -w 1 localhost 9096' &&
		inside /bin/bash -c '</dev/tcp/localhost/9096'
}

# Node refuses a tag that is no version, and expects ZooKeeper below 8.0.0. Python's with_kraft()
# needs 7.0.0.
confluent_tag()
{
	skopeo inspect "docker-archive:${archive:?}:kavka-cp:8.0.0" >/dev/null
}

check "Testcontainers for Java" java_kraft
check "Testcontainers for Java: the deprecated class with KRaft" java_deprecated_kraft
check "Testcontainers for Java: the deprecated class with ZooKeeper" java_deprecated_zookeeper
check "Testcontainers for Go" go_kraft
check "Testcontainers for Python with KRaft" python_kraft
check "Testcontainers for Python with ZooKeeper" python_zookeeper
check "Testcontainers for Node, with SASL and TLS" node_sasl_ssl
check "Testcontainers: a tag that passes the version checks" confluent_tag
