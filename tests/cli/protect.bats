#!/usr/bin/env bats
# Profiles with protect=read-only and protect=confirm.

load common

setup_file()
{
	# Apache's test broker has the id of a published example, which a profile does not record.
	KAFKA_CLUSTER_ID=cHJvdGVjdGVkLWNsdXN0ZQ suite_start
}

setup()
{
	improvement
	fresh_name
	export XDG_CONFIG_HOME=$PWD/config
	free topics create "$T" --config retention.ms=100000 --wait
	seq 3 | free producer "$T"
	"$KAVKA_BIN" profile add dev -b localhost:1 --use
	"$KAVKA_BIN" profile add prod -b "$BROKER"
}

# The broker by its address, not by its profile.
k()
{
	timeout 120 "$KAVKA_BIN" "$@" --bootstrap-server "$BROKER"
}

# The same for a user without profiles.
free()
{
	XDG_CONFIG_HOME=$PWD/none k "$@"
}

protect()
{
	"$KAVKA_BIN" profile set prod "protect=$1"
}

# stopped TEXT ARGS...: the guard ends the command with TEXT on stderr.
stopped()
{
	run --separate-stderr k "${@:2}"
	expect 4
	err_has "$1"
}

# answering ANSWER LINE: runs a shell command line on a terminal.
answering()
{
	run timeout 120 script -qec "$2" /dev/null <<<"$1"
}

retains_forever()
{
	k configs describe --topic "$T" | grep "retention.ms.*-1"
}

committed()
{
	free groups describe "$1" --json | jq -s '[.. | .currentOffset? | numbers] | add'
}

@test "protect: read-only refuses every change, under every name" {
	free consumer "$T" --group "$T" --from-beginning --max-messages 1
	protect read-only
	stopped "cluster prod ($BROKER) has protect=read-only: refused to send DeleteTopics" \
		topics delete "$T" --yes
	stopped CreateTopics topics create "$T-new"
	stopped IncrementalAlterConfigs configs alter --topic "$T" --add-config segment.ms=999999
	stopped OffsetCommit groups reset --create "$T" --topic "$T" --to-latest --execute
	stopped "produce records" producer "$T-new" <<<x
	stopped "produce records" copy "$T" "$T-new"
	stopped "consume in group $T" consumer "$T" --group "$T" --exit
	out ""
	stopped "consume in group $T-s" share-consumer "$T" --group "$T-s"
	stopped "may create topics" api Metadata "{\"topics\":[{\"name\":\"$T-new\"}]}"
	stopped AllocateProducerIds api AllocateProducerIds '{}' --version 0
	run --separate-stderr k kafka-consumer-groups --delete --group "$T"
	expect 1
	err_has "refused to send DeleteGroups"

	[ "$(free topics list --topic "$T.*")" = "$T" ]
	[ "$(committed "$T")" = 1 ]
}

@test "protect: read-only allows reading and dry runs, which create no topic" {
	protect read-only
	[ "$(k consumer "$T" --from-beginning --exit)" = "$(seq 3)" ]
	[ "$(k topics list "$T" --profile prod 2>&1)" = "$T" ]
	[ "$(k kafka-console-consumer --topic "$T" --from-beginning --max-messages 3)" = "$(seq 3)" ]
	k kafka-consumer-perf-test --topic "$T" --num-records 3
	k kafka-console-consumer --topic "$T-new" --timeout-ms 300 || true
	k topics create "$T-new" --dry-run
	k configs alter --topic "$T" --add-config retention.ms=1ms --dry-run
	k copy "$T" "$T-new" --dry-run
	[ "$(free topics list --topic "$T.*")" = "$T" ]
}

@test "protect: the cluster is recognized by a config file and by what it advertises" {
	local alias=127.1:${BROKER##*:}

	"$KAVKA_BIN" profile set prod protect=read-only protect.cluster.id=none
	echo "bootstrap.servers=PLAINTEXT://localhost:${BROKER##*:}" >client.properties
	run -4 "$KAVKA_BIN" topics delete "$T" --command-config client.properties
	run -4 "$KAVKA_BIN" topics create "$T-new" -b "$alias"
	run -4 "$KAVKA_BIN" producer "$T" -b "$alias" <<<x
	run -4 "$KAVKA_BIN" producer "$T-new" -b "$alias" --command-property acks=1 <<<x
	# A member's first request is ready before the metadata has arrived.
	run -4 "$KAVKA_BIN" consumer "$T" --group "$T" -b "$alias" --exit \
		--command-property group.protocol=consumer
	run -5 free groups describe "$T"

	# Only the cluster id connects the profile's address with the command's.
	"$KAVKA_BIN" profile set prod -b "$alias"
	stopped "cluster prod (protect.cluster.id=" topics create "$T-new"
	k kafka-consumer-perf-test --topic "$T" --num-records 3
	"$KAVKA_BIN" profile set prod protect.cluster.id=none
	k topics alter "$T" --partitions 2

	# An address that the client refuses yields no cluster id, but still names the cluster.
	"$KAVKA_BIN" profile set prod -b "PLAINTEXT://$BROKER/"
	stopped "cluster prod" topics create "$T-new"

	# The protection of a named profile goes with it, and that of another cluster does nothing.
	protect ""
	run -0 "$KAVKA_BIN" profile set dev protect=read-only
	out_has "only the addresses of dev are protected"
	stopped "cluster dev" topics delete "$T" --profile dev
	k producer "$T-new" <<<x
	[ "$(got "$T-new")" = x ]

	echo protect=confirm >>client.properties
	"$KAVKA_BIN" profile import java client.properties --name imported
	"$KAVKA_BIN" profile show imported | grep -x protect=confirm

	run --separate-stderr "$KAVKA_BIN" profile set dev protect=readonly
	expect 1
	err_has "must be confirm or read-only"
}

@test "protect: confirm asks about a warning only on a terminal" {
	protect confirm
	answering n "'$KAVKA_BIN' topics alter $T --partitions 2 -b $BROKER"
	expect 4
	out_has "keys would change partition"
	answering n "'$KAVKA_BIN' topics alter $T --partitions 2 -b $BROKER --dry-run"
	expect 0
	answering y "'$KAVKA_BIN' topics alter $T --partitions 2 -b $BROKER"
	expect 0
	k topics alter "$T" --partitions 3
	answering n "'$KAVKA_BIN' topics alter $T -b $BROKER --partitions 4 \
		--config min.insync.replicas=9"
	expect 4
}

@test "protect: confirm names the losses, and needs --yes without a terminal" {
	free consumer "$T" --group "$T" --from-beginning --max-messages 1
	protect confirm
	k producer "$T" <<<4
	k copy "$T" "$T-copy"
	stopped "delete topic $T with up to 4 records" topics delete "$T"
	err_has "cluster prod ($BROKER)"
	err_has "add --yes"
	stopped "move group $T to offset 4 of $T-0" groups reset --create "$T" -t "$T" --to-latest --execute
	stopped "delete group $T" groups delete "$T"
	stopped "consume in group $T" consumer "$T" --group "$T" --exit
	echo "{\"version\":1,\"partitions\":[{\"topic\":\"$T\",\"partition\":0,\"offset\":2}]}" >o.json
	stopped "records of $T-0 before offset 2" delete-records --offset-json-file o.json
	[[ $output != *completed* ]]
	[ "$(committed "$T")" = 1 ]

	k kafka-consumer-groups --reset-offsets --group "$T" --topic "$T" --to-latest --execute --yes
	[ "$(committed "$T")" = 4 ]
}

@test "protect: confirm asks about a shorter retention, but not a longer one" {
	protect confirm
	stopped "retention.ms of topic $T from 100000 to 99999" \
		configs alter --topic "$T" --add-config retention.ms=99999
	stopped "retention.bytes of topic $T from -1 to 5" \
		configs alter --topic "$T" --add-config retention.bytes=5
	stopped "from delete to compact" configs alter --topic "$T" --add-config cleanup.policy=compact
	stopped "log.retention.ms of all brokers" \
		configs alter --broker-defaults --add-config log.retention.ms=1000
	k configs alter --topic "$T" --add-config retention.ms=-1,cleanup.policy=delete
	wait_for 60 retains_forever
	stopped "retention.ms of topic $T from -1 to" \
		configs alter --topic "$T" --delete-config retention.ms
}

@test "protect: one question covers a command, also if stdin is a pipe" {
	local apply="'$KAVKA_BIN' apply - --prune --only topics --topic '$T.*' -b $BROKER <spec.yaml"

	free topics create "$T-old" --wait
	printf '%s\n' "version: 1" topics: "  - name: $T" "    config: {retention.ms: 5000}" \
		"  - name: $T-new" >spec.yaml
	protect confirm
	answering n "$apply"
	expect 4
	out_has "delete topic $T-old, which is empty"
	out_has "from 100000 to 5000"
	[ "$(free topics list --topic "$T-.*")" = "$T-old" ]

	answering y "$apply"
	expect 0
	[ "$(grep -c 'y/N' <<<"$output")" = 1 ]
	[ "$(free topics list --topic "$T-.*")" = "$T-new" ]
}

@test "protect: the profile's registry and Connect cluster are protected too" {
	"$KAVKA_BIN" profile set prod protect=confirm connect.url=http://localhost:1 \
		schema.registry.url=http://localhost:1
	run -4 "$KAVKA_BIN" registry delete orders-value --registry http://localhost:1
	out_has "delete /subjects/orders-value"
	run -4 "$KAVKA_BIN" connectors delete a b --profile prod
	out_has "delete connector a, b"
	protect read-only
	run -4 "$KAVKA_BIN" connectors pause a --profile prod
	run -3 "$KAVKA_BIN" connectors list --profile prod
}

@test "protect: a service's URL option lifts only the protection of the current profile" {
	protect read-only
	"$KAVKA_BIN" profile use prod
	"$KAVKA_BIN" profile set prod {connect,schema.registry}.url=http://localhost:2,http://localhost:3
	echo protect=read-only >protected
	echo protect= >unprotected
	for service in registry connectors; do
		local delete=("$KAVKA_BIN" "$service" delete a "--${service%ors}")

		run -3 "${delete[@]}" localhost:1
		run -4 "${delete[@]}" localhost:1 --profile prod
		run -4 "${delete[@]}" localhost:1 --profile prod --command-config unprotected
		run -4 "${delete[@]}" localhost:1 --command-config protected
		run -4 "${delete[@]}" localhost:1,me:pw@127.0.0.1:2/
	done
}
