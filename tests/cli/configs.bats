#!/usr/bin/env bats
# kafka-configs: describe and alter of every kind of entity. Every message is in golden/configs.txt.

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
	fresh_name
}

configs()
{
	timeout 60 kafka-configs --bootstrap-server "$BROKER" "$@"
}

# prints PATTERN COMMAND...: the whole output of the command. For wait_for: brokers hear of a change a
# moment after the controller has answered.
prints()
{
	run --separate-stderr "${@:2}"
	# shellcheck disable=SC2053  # a pattern
	[[ "$output" == $1 ]]
}

@test "configs: a topic's configs are set, shown with synonyms, and taken back" {
	topics --create --topic "$T" --partitions 1
	run --separate-stderr configs --alter --entity-type topics --entity-name "$T" \
		--add-config 'retention.ms=7000000,cleanup.policy=[compact,delete]'
	expect 0
	out "Completed updating config for topic $T."
	wait_for 20 prints '*retention.ms=7000000*' configs --describe --topic "$T" ||
		{ show; false; }
	expect 0
	[ "${lines[0]}" = "Dynamic configs for topic $T are:" ] || { show; false; }
	[[ "${lines[1]}" == "  cleanup.policy=compact,delete sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:cleanup.policy=compact,delete, "* ]] || { show; false; }
	[[ "${lines[2]}" == "  retention.ms=7000000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=7000000"* ]] || { show; false; }
	run --separate-stderr configs --alter --topic "$T" --delete-config retention.ms,cleanup.policy
	expect 0
	wait_for 20 prints "Dynamic configs for topic $T are:" configs --describe --topic "$T" ||
		{ show; false; }
}

@test "configs: from a file; --all shows defaults too" {
	topics --create --topic "$T" --partitions 1
	printf '# a comment\nretention.ms = 8000000\n' >topic.properties
	run --separate-stderr configs --alter --topic "$T" --add-config-file topic.properties
	expect 0
	wait_for 20 prints '*retention.ms=8000000*' configs --describe --topic "$T" --all ||
		{ show; false; }
	expect 0
	[ "${lines[0]}" = "All configs for topic $T are:" ] || { show; false; }
	out_has "  retention.ms=8000000 sensitive=false"
	out_has "  max.message.bytes=1048588 sensitive=false synonyms={DEFAULT_CONFIG:message.max.bytes=1048588}"
}

@test "configs: what the broker refuses is told on stderr, exit 1" {
	topics --create --topic "$T" --partitions 1
	run --separate-stderr configs --alter --topic "$T" --add-config retention.ms=x
	expect 1
	out ""
	err_has "Error while executing config command with args '"
	err_has "InvalidConfigurationException: Invalid value x for configuration retention.ms: Not a number of type LONG"
	run --separate-stderr configs --describe --topic "nosuch-$T"
	expect 0
	out "The topic 'nosuch-$T' doesn't exist and doesn't have dynamic config."
}

@test "configs: one broker and the defaults of all" {
	run --separate-stderr configs --alter --broker 1 --add-config num.replica.fetchers=2
	expect 0
	out "Completed updating config for broker 1."
	run --separate-stderr configs --alter --entity-type brokers --entity-default --add-config log.retention.ms=86400000
	expect 0
	out "Completed updating default config for brokers in the cluster."
	wait_for 20 prints '*log.retention.ms=86400000*' configs --describe --entity-type brokers ||
		{ show; false; }
	out_has "  num.replica.fetchers=2 sensitive=false synonyms={DYNAMIC_BROKER_CONFIG:num.replica.fetchers=2"
	out_has "  log.retention.ms=86400000 sensitive=false"
}

@test "configs: a running broker takes no value with which it would not start" {
	for bad in log.retention.ms=0 log.roll.ms=0 max.connections.per.ip=0; do
		run --separate-stderr configs --alter --broker 1 --add-config "$bad"
		expect 1
		err_has "InvalidRequestException"
		run --separate-stderr configs --alter --entity-type brokers --entity-default \
			--add-config "$bad"
		expect 1
		err_has "InvalidRequestException"
	done
}

@test "configs: values come back in one form, however they were written" {
	topics --create --topic "$T" --partitions 1 --config preallocate=FALSE
	configs --alter --topic "$T" --add-config 'retention.ms=+0001000,cleanup.policy=[delete, compact]'
	wait_for 20 prints '*DYNAMIC_TOPIC_CONFIG:retention.ms=*' configs --describe --topic "$T" ||
		{ show; false; }
	expect 0
	out_has "  cleanup.policy=delete,compact sensitive=false"
	out_has "  preallocate=false sensitive=false"
	out_has "  retention.ms=1000 sensitive=false"
}

@test "configs: quotas of users, clients, both, and addresses" {
	configs --alter --user "$T" --add-config producer_byte_rate=1024,consumer_byte_rate=20000000
	configs --alter --entity-type users --entity-name "$T" --entity-type clients --entity-default \
		--add-config request_percentage=12.5
	configs --alter --ip 127.0.0.9 --add-config connection_creation_rate=7
	# The last of the changes comes last.
	wait_for 20 prints "*Quota configs for ip '127.0.0.9' are connection_creation_rate=7.0*" \
		configs --describe --entity-type ips || { show; false; }
	run --separate-stderr configs --describe --user "$T"
	out "Quota configs for user-principal '$T' are consumer_byte_rate=2.0E7, producer_byte_rate=1024.0"
	run --separate-stderr configs --describe --user "$T" --client-defaults
	out "Quota configs for user-principal '$T', the default client-id are request_percentage=12.5"
	run --separate-stderr configs --alter --user "$T" --delete-config controller_mutation_rate
	expect 1
	err_has "Invalid config(s): controller_mutation_rate"
}

@test "configs: SCRAM credentials" {
	run --separate-stderr configs --alter --user "$T" --add-config 'SCRAM-SHA-512=[iterations=4097,password=secret]'
	expect 0
	out "Completed updating config for user $T."
	wait_for 20 prints "SCRAM credential configs for user-principal '$T' are SCRAM-SHA-512=iterations=4097" \
		configs --describe --user "$T" || { show; false; }
	run --separate-stderr configs --alter --user "$T" --delete-config SCRAM-SHA-512
	expect 0
}

@test "configs: groups and client metrics" {
	run --separate-stderr configs --alter --group "$T" --add-config consumer.session.timeout.ms=50000
	expect 0
	wait_for 20 prints '*consumer.session.timeout.ms=50000*' configs --describe --group "$T" ||
		{ show; false; }
	out_has "  consumer.session.timeout.ms=50000 sensitive=false synonyms={DYNAMIC_GROUP_CONFIG:consumer.session.timeout.ms=50000"
	run --separate-stderr configs --alter --client-metrics "$T" --add-config 'metrics=[a.b,c.d],interval.ms=5000'
	expect 0
	wait_for 20 prints "*  metrics=a.b,c.d sensitive=false*" configs --describe --client-metrics "$T" ||
		{ show; false; }
}

@test "configs: what cannot be understood is told on stderr, exit 1" {
	usage_error "Command must include exactly one action: --describe, --alter" configs --topic "$T"
	usage_error "At least one entity type must be specified" configs --describe
	usage_error "An entity name must be specified with --alter of topics" \
		configs --alter --entity-type topics --add-config a=b
	usage_error "Invalid entity config: all configs to be added must be in the format" \
		configs --alter --topic "$T" --add-config a
}

# ---- kavka's own ------------------------------------------------------------------------------

own()
{
	run --separate-stderr "$KAVKA_BIN" configs --bootstrap-server "$BROKER" "$@"
}

@test "configs: JSON, a table, and what differs from the defaults" {
	improvement
	topics --create --topic "$T" --partitions 1 --config retention.ms=7000000
	own --describe --topic "$T" --json
	expect 0
	run -0 jq -r '.entityType, .entityName, (.configs[] | select(.name == "retention.ms") | .value, .source, (.documentation | length > 0))' <<<"$output"
	out $'topic\n'"$T"$'\n7000000\nDYNAMIC_TOPIC_CONFIG\ntrue'
	own --describe --topic "$T" --non-default --output table
	expect 0
	[[ "${lines[0]}" =~ ^TYPE\ +ENTITY\ +CONFIG\ +VALUE\ +SOURCE$ ]] || { show; false; }
	out_has "retention.ms"
	[[ "$output" != *DEFAULT_CONFIG* ]] || { show; false; }
	own --alter --topic "$T" --delete-config retention.ms --json
	run -0 jq -c . <<<"$output"
	out "{\"entityType\":\"topic\",\"entityName\":\"$T\",\"set\":[],\"deleted\":[\"retention.ms\"],\"old\":{\"retention.ms\":\"7000000\"}}"
	own --describe --topic "nosuch-$T"
	expect 5
	err "kavka configs: topic nosuch-$T does not exist"
	own --alter --topic "$T" --add-config retention.mss=1
	expect 1
	err_has "; did you mean retention.ms?"
}

@test "configs: a password from a file is in no message, and both mechanisms at once" {
	improvement
	echo secret >password
	own --alter --user "$T" --add-config 'SCRAM-SHA-256=[iterations=8192],SCRAM-SHA-512=' --password-file password
	expect 0
	wait_for 20 prints "SCRAM credential configs for user-principal '$T' are SCRAM-SHA-256=iterations=8192, SCRAM-SHA-512=iterations=4096" \
		"$KAVKA_BIN" configs --bootstrap-server "$BROKER" --describe --user "$T" || { show; false; }
	run --separate-stderr kafka-configs --bootstrap-server "$BROKER" --alter --user "$T" \
		--add-config 'SCRAM-SHA-256=[iterations=100000,password=tell-nobody]'
	expect 1
	[[ "$stderr" != *tell-nobody* ]] || { show; false; }
}

@test "client-metrics: a subscription is made, changed, shown and deleted" {
	local name=$T.billing

	client_metrics()
	{
		run "$1" --separate-stderr kafka-client-metrics --bootstrap-server "$BROKER" "${@:2}"
	}
	client_metrics -0 --alter --name "$name" --interval 10000 --match client_id=billing-.*
	out "Altered client metrics config for $name."
	client_metrics -0 --alter --name "$name" --interval '' --metrics a.,b.
	is_described()
	{
		prints "$1" kafka-client-metrics --bootstrap-server "$BROKER" --describe --name "$name"
	}
	wait_for 20 is_described "Client metrics configs for $name are:
  interval.ms=300000
  match=client_id=billing-.\*
  metrics=a.,b." || { show; false; }
	run -0 "$KAVKA_BIN" client-metrics list -b "$BROKER"
	[[ $'\n'"$output"$'\n' == *$'\n'"$name"$'\n'* ]]
	client_metrics -1 --alter --name "$name" --match nosuch=1
	out "Error while executing client metrics command : Illegal client matching pattern: nosuch=1"
	client_metrics -0 --delete --name "$name"
	wait_for 20 is_described \
		"The client metric resource $name doesn't exist and doesn't have dynamic config." || { show; false; }
	run -5 --separate-stderr "$KAVKA_BIN" client-metrics describe "$name" -b "$BROKER"
	err "kavka client-metrics: subscription '$name' does not exist"
	run -0 --separate-stderr "$KAVKA_BIN" client-metrics delete "$name" -b "$BROKER"
	err "kavka client-metrics: warning: subscription '$name' does not exist"
	client_metrics -0 --delete --name "$name"
	client_metrics -1 --alter --interval 5
}

@test "configs: a SCRAM credential is deleted only after its replacement is set" {
	improvement
	local k=("$KAVKA_BIN" configs -b "$BROKER" --user "$T")
	local are="SCRAM credential configs for user-principal '$T' are"

	"${k[@]}" --alter --add-config 'SCRAM-SHA-256=[password=a]'
	run ! "${k[@]}" --alter --delete-config SCRAM-SHA-256 --add-config 'SCRAM-SHA-512=[pasword=b]'
	# This fails if the credential is gone.
	"${k[@]}" --alter --delete-config SCRAM-SHA-256 --add-config 'SCRAM-SHA-512=[password=b]'
	"${k[@]}" --alter --delete-config SCRAM-SHA-512 \
		--add-config 'SCRAM-SHA-512=[iterations=4097,password=c]'
	wait_for 20 prints "$are SCRAM-SHA-512=iterations=4097" "${k[@]}" --describe
}

@test "configs: one password from stdin serves both SCRAM mechanisms" {
	improvement
	echo secret | "$KAVKA_BIN" configs -b "$BROKER" --user "$T" --alter --password-file - \
		--add-config 'SCRAM-SHA-256=,SCRAM-SHA-512='
}

@test "configs: an empty list of changes causes a warning; a surplus entity name is refused" {
	improvement
	local k=("$KAVKA_BIN" configs -b "$BROKER" --alter --entity-type topics --entity-name "$T")

	topics --create --topic "$T"
	run --separate-stderr configs --alter --topic "$T" --add-config ''
	expect 1
	err_has "Invalid entity config"
	for empty in --add-config= --delete-config= '--delete-config= ,'; do
		run -0 --separate-stderr "${k[@]}" "$empty"
		err_has "the list of configs is empty"
	done
	run ! "${k[@]}" --entity-name other --add-config retention.ms=1ms
	"${k[@]}" --add-config '' --delete-config retention.ms
}

@test "configs: an empty entity name alters the default entity, with a warning" {
	improvement
	local k=("$KAVKA_BIN" configs -b "$BROKER" --alter)

	run -0 --separate-stderr "${k[@]}" --user '' --add-config producer_byte_rate=1000000000
	err_has "an empty name alters the default"
	wait_for 20 "${k[@]}" --user-defaults --delete-config producer_byte_rate
	run -0 "${k[@]}" --entity-type brokers --entity-name '' --delete-config log.retention.ms
}
