#!/usr/bin/env bats
# kavka topics and kavka configs change the topics that were named, to the values that were meant.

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
	k topics create "$T.eu" "$T-eu" -p 1 --wait
}

k()
{
	timeout 60 "$KAVKA_BIN" "$@" -b "$BROKER"
}

# has_overrides TOPIC TEXT
has_overrides()
{
	[ "$(k configs describe "$1" --json |
		jq -r '[.configs[] | .name + "=" + .value] | join(" ")')" = "$2" ]
}

@test "a period in the name of a missing topic is not a wildcard" {
	k topics delete "$T.eu" --wait
	run -0 --separate-stderr k topics delete "$T.eu" --if-exists
	out ""
	err_has "as a pattern, write '($T.eu)'"
	run -5 k topics delete "$T.eu,$T.us"
	run -5 k topics alter "$T.eu" -p 2
	run -5 k configs alter "$T.eu,$T.us" --add-config retention.ms=1
	run -0 k topics delete "($T.eu)" --yes
	out "Deleted topic $T-eu."
}

@test "an ambiguous retention is refused" {
	run ! k configs alter "$T-eu" --add-config retention.ms=6M
	out_has "retention.ms=6M is ambiguous"
	run ! k topics create "$T" --config retention.ms=6M
	run ! k configs alter "$T-eu" --add-config retention.bytes=1.5
	k configs alter "$T-eu" --add-config retention.ms=6m,retention.bytes=6M
	wait_for 20 has_overrides "$T-eu" "retention.bytes=6291456 retention.ms=360000"
}
