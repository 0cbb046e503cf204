#!/usr/bin/env bats
# kavka lab --dir in a directory that has other files.

load common

setup_file()
{
	use_tools
}

@test "lab: a directory with a node's name is not taken over" {
	improvement
	export XDG_STATE_HOME=$BATS_TEST_TMPDIR/state XDG_CONFIG_HOME=$BATS_TEST_TMPDIR/config
	mkdir -p "$BATS_TEST_TMPDIR/mine/node-1"
	echo mine >"$BATS_TEST_TMPDIR/mine/node-1/notes"
	# The release is invalid, so the nodes are removed again and none is started.
	run "$KAVKA_BIN" lab up 1 --port 0 --dir "$BATS_TEST_TMPDIR/mine" --release-version 0.1
	[ "$(cat "$BATS_TEST_TMPDIR/mine/node-1/notes")" = mine ]
	[[ $output == *"node-1/ is there already"* ]]
}
