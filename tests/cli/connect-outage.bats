#!/usr/bin/env bats
# An outage of the registry is not the fault of a record, whatever errors.tolerance says.
# shellcheck disable=SC2154  # common.bash sets support_dir
# bats file_tags=slow

load common
load connect

setup_file() { suite_start; }

teardown_file() { suite_stop; }

setup()
{
	improvement
	fresh_name
}

teardown()
{
	workers_stop
	[ ! -d "$BATS_TEST_TMPDIR/registry" ] ||
		"$support_dir/schema-registry" stop "$BATS_TEST_TMPDIR/registry"
}

@test "errors: a tolerant task waits for its registry, and another fails" {
	local address tolerance

	address=127.0.0.1:$("$support_dir/free-ports" 1)
	echo line >in
	worker_start w standalone
	for tolerance in all none; do
		connector_put "$tolerance" connector.class=FileStreamSource "file=$PWD/in" "topic=$T" \
			value.converter=AvroConverter value.converter.max.retries=0 \
			"value.converter.schema.registry.url=http://$address" \
			"errors.tolerance=$tolerance" errors.retry.delay.max.ms=100
	done
	await_state none RUNNING FAILED
	wait_for "$CONNECT_WAIT_S" grep -qF "running?); retrying" "$(worker_dir w)/log"
	REGISTRY_LISTEN=$address "$support_dir/schema-registry" start "$PWD/registry" "$BROKER"
	[ "$(timeout 120 "$KAVKA_BIN" consumer -b "$BROKER" "$T" --from-beginning --max-messages 1 \
		--value-format avro --registry "$address")" = '"line"' ]
}

@test "errors: a tolerant task fails at its retry timeout, and at a URL that cannot work" {
	local source=(connector.class=FileStreamSource "file=$PWD/in" "topic=$T" errors.tolerance=all
		value.converter=AvroConverter value.converter.max.retries=0)
	local url=value.converter.schema.registry.url=http://127.0.0.1

	echo line >in
	worker_start w standalone
	connector_put limited "${source[@]}" "$url:$("$support_dir/free-ports" 1)" \
		errors.retry.timeout=100
	connector_put malformed "${source[@]}" "$url:80811"
	await_state limited RUNNING FAILED
	await_state malformed RUNNING FAILED
}
