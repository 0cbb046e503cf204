#!/usr/bin/env bats
# Groups that no broker lists, during or just after an outage, do not count as absent.
# bats file_tags=slow

# shellcheck disable=SC2154,SC2030,SC2031,SC2034  # variables are shared with transfer.bash
load common
load transfer

RELAY=(--command-config relay.properties)

opening()
{
	timeout 120 python3 "$BATS_TEST_DIRNAME/opening_broker.py" "$@"
}

create_with_group()
{
	create a "$T"
	a groups --reset-offsets --create --group "$T" --topic "$T" --to-offset 1 --execute
}

# unread SIDE
unread()
{
	"$1" consumer --topic "$T" --group "$T" -e -q | xargs
}

@test "backup: a saved group counts as deleted only once its coordinator has responded" {
	create_with_group
	a backup store --topic "$T"
	run -0 opening --opened "$BROKER" backup store --topic "$T" -b "$BROKER" "${RELAY[@]}"
	out_has "the offsets of 1 group"
	a groups delete "$T" --yes
	run -0 opening --opened "$BROKER" backup store --topic "$T" -b "$BROKER" "${RELAY[@]}"
	out_has "offsets of 1 group no longer exist"
}

@test "migrate: moves a group that only the listing at the start has" {
	create_with_group
	opening --opened --after 2 "$BROKER" migrate --topic "$T" -b "$BROKER" --to "$OTHER" \
		"${RELAY[@]}"
	[ "$(unread b)" = "2 3" ]
}

@test "migrate: does not refill a target while its consumers have no coordinator" {
	lab up 2 --controllers 1 --port 0 --direct --no-profile --config kavka.shards=1 \
		--config min.insync.replicas=1 --config transaction.state.log.min.isr=1
	OTHER=$(lab ps --json | jq -r 'select(.node == 1).address')
	b topics create __consumer_offsets --replica-assignment 2 --wait
	b topics create "$T" --replica-assignment 1 --wait
	create a "$T"
	a migrate --topic "$T" --to "$OTHER"
	b consumer --topic "$T" --group "$T" --from-beginning -e -q
	b topics purge "$T" --yes
	lab stop 2
	run a migrate --topic "$T" --to "$OTHER" --timeout 3s
	has b "$T" ""
	[ "$status" -ne 0 ]
	out_has "the groups of __consumer_offsets-0 have no coordinator"
}

@test "backup: a first run waits for a coordinator that has not begun to load" {
	create_with_group
	run -0 opening --opened "$BROKER" backup store --topic "$T" -b "$BROKER" "${RELAY[@]}"
	out_has "the offsets of 1 group"
}

@test "groups: a reset of all groups waits for the unlisted ones, except under Apache's name" {
	local reset=(--reset-offsets --all-groups --topic "$T" --to-offset 2 --execute
		--bootstrap-server "$BROKER" "${RELAY[@]}")

	create_with_group
	ln -s "$KAVKA_BIN" kafka-consumer-groups
	KAVKA_BIN=$PWD/kafka-consumer-groups opening --opened "$BROKER" "${reset[@]}"
	[ "$(a groups describe "$T" --json | jq .totalLag)" = 2 ]
	opening --opened "$BROKER" groups "${reset[@]}"
	[ "$(unread a)" = 3 ]
}

@test "groups: coordinators are probed also if the offsets topic is reported as unknown" {
	create_with_group
	run opening --after 1 --unknown-topic "$BROKER" groups delete --regex no-such-group \
		-b "$BROKER" "${RELAY[@]}"
	[[ ${lines[-1]} == [1-9]*" OffsetFetch requests" ]]
}

# Replaces $BROKER, for a test that changes ACLs or needs no offsets topic.
own_broker()
{
	BROKER=$("$support_dir/kavka-broker" start a allow.everyone.if.no.acl.found=true \
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer 3>&-)
}

hide_offsets_topic()
{
	a acls add --topic __consumer_offsets --allow-principal User:other --operation read
	while a topics describe __consumer_offsets; do sleep 0.02; done
}

@test "backup: waits for a hidden offsets topic, but does not create it" {
	own_broker
	create a "$T"
	a backup visible --topic "$T"
	hide_offsets_topic
	a backup hidden --topic "$T"
	[ -z "$(find a -name '__consumer_offsets-*')" ]

	a groups --reset-offsets --create --group "$T" --topic "$T" --to-offset 1 --execute
	run -0 opening "$BROKER" backup store --topic "$T" -b "$BROKER" "${RELAY[@]}"
	out_has "the offsets of 1 group"
}

@test "backup: works with literal group ACLs, and waits as far as they allow" {
	own_broker
	create_with_group
	a acls add --group "$T" --allow-principal User:ANONYMOUS --operation read
	a acls add --group '*' --allow-principal User:other --operation read
	while a groups reset --create other --topic "$T" --to-offset 1 --dry-run; do sleep 0.02; done
	run -0 opening "$BROKER" backup store --topic "$T" -b "$BROKER" "${RELAY[@]}"
	out_has "the offsets of 1 group"

	hide_offsets_topic
	run -0 opening "$BROKER" backup store --topic "$T" -b "$BROKER" "${RELAY[@]}"
	out_has "the offsets of 1 group"
	run -0 a groups reset --all-groups --topic "$T" --to-offset 2 --execute
	out_has "groups whose coordinator is offline would be missed"
}

@test "backup: notices one offline partition of a large offsets topic, also if denied" {
	local partition assignment

	lab up 2 --controllers 1 --port 0 --direct --no-profile --config kavka.shards=1 \
		--config min.insync.replicas=1 --config offsets.topic.num.partitions=124 \
		--config allow.everyone.if.no.acl.found=true --config \
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
	BROKER=$(lab ps --json | jq -r 'select(.node == 1).address')
	for partition in {0..123}; do
		assignment+=,$((partition == 77 ? 2 : 1))
	done
	a topics create __consumer_offsets --replica-assignment "${assignment#,}" --wait
	a topics create "$T" --replica-assignment 1 --wait
	lab stop 2
	run -7 a backup store --topic "$T" --timeout 3s
	out_has "the groups of __consumer_offsets-77 have no coordinator"

	a acls add --group '*' --allow-principal User:other --operation read
	until a groups describe other --timeout 1s 2>&1 | grep -qi 'authoriz'; do sleep 0.02; done
	run -7 a backup store --topic "$T" --timeout 3s
}
