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

@test "groups: a reset of all groups waits for the unlisted ones" {
	create_with_group
	opening "$BROKER" groups reset --all-groups --topic "$T" --to-offset 2 --execute \
		-b "$BROKER" "${RELAY[@]}"
	[ "$(unread a)" = 3 ]
}
