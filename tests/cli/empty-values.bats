#!/usr/bin/env bats
# Empty option values, as from unset shell variables, in commands that need no broker.

load common

setup()
{
	fresh_name
}

@test "profile: an empty -b causes a warning" {
	export XDG_CONFIG_HOME=$PWD/config
	run -0 --separate-stderr "$KAVKA_BIN" profile add lab -b ''
	err_has "--bootstrap-server is empty"
}

@test "storage: nothing is formatted with an empty cluster id" {
	run -2 --separate-stderr "$KAVKA_BIN" storage format -c server.properties -t ''
	err_has "--cluster-id is empty"
}
