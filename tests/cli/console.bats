#!/usr/bin/env bats
# What the console commands read and where they write: topics, tails, timeouts and properties.

# shellcheck disable=SC2154  # stderr is set by bats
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
	pid=
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER
}

teardown()
{
	[ -z "$pid" ] || kill "$pid" 2>/dev/null || true
}

k() { timeout 120 "$KAVKA_BIN" "$@"; }

# Starts a consumer that prints to the file "printed".
start_consumer()
{
	"$KAVKA_BIN" consumer "$@" >printed 3>&- &
	pid=$!
}

@test "copy: a target without servers is the environment's cluster, unless the source has it" {
	k producer "$T" <<<one
	echo compression.type=gzip >target
	export KAVKA_BOOTSTRAP_SERVERS=no-port
	run --separate-stderr ! k copy -b "$BROKER" "$T" "$T-copy" --to-config target
	err_has "writing to the default cluster"
	err_has no-port
	k topics create -b "$BROKER" "$T-copy" --wait
	run --separate-stderr -0 k copy -b "$BROKER" "$T" "$T-copy" --to-config target
	err_has "writing to the source cluster"
	[ "$(k consumer -b "$BROKER" "$T-copy" --from-beginning --exit)" = one ]
}
