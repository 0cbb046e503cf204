#!/usr/bin/env bats
# If these fail: a process that keeps running through a quiet period fails, or fences its successor.
# bats file_tags=slow
# shellcheck disable=SC2154 # common.bash and bats set them

load common
load connect

setup_file()
{
	suite_start offsets.retention.minutes=1 offsets.retention.check.interval.ms=100 \
		transactional.id.expiration.ms=3000 \
		transaction.remove.expired.transaction.cleanup.interval.ms=100
}

teardown_file()
{
	suite_stop
}

setup()
{
	improvement
	fresh_name
	pids=()
	[ -n "${BROKER_IS_OURS:-}" ] || skip "needs a broker of its own"
	kav_b topics create "$T" -p 1 --wait
}

teardown()
{
	[ "${#pids[@]}" -eq 0 ] || kill -KILL "${pids[@]}" 2>/dev/null || true
	tail ./*.log || true
	[ ! -d other ] || "$support_dir/kavka-broker" kill other
	workers_stop
}

# background NAME ARGUMENT...: reads the FIFO NAME, and writes NAME.log.
background()
{
	mkfifo "$1"
	"$KAVKA_BIN" "${@:2}" --quiet -b "$BROKER" <>"$1" >"$1.log" 2>&1 3>&- &
	pids+=($!)
}

has() { [ "$(got "$1" -X allow.auto.create.topics=false | xargs)" = "$2" ]; }

ids_have_expired()
{
	local list

	list=$(kav_b transactions list) && [[ $list != *"$T"* ]]
}

@test "expiry: producer, copy, migrate and Connect outlive their transactional ids" {
	local name other

	other=$("$support_dir/kavka-broker" start other)
	BROKER=$other kav_b producer "$T-moved" --value 1
	set -- --to "$BROKER" --transactional-id "$T-moved" --exclude groups --follow
	BROKER=$other background migrate migrate "$@"
	kav_b topics create "$T-lines" -p 1 --wait
	background input producer "$T" --transactional-id "$T" --transaction-records 1
	background copy copy "$T" "$T-copy" --follow
	echo 1 | tee lines >input
	worker_start one distributed "group.id=$T" exactly.once.source.support=enabled
	connector_put tail connector.class=FileStreamSource "file=$PWD/lines" "topic=$T-lines"
	for name in "$T"{,-copy,-lines,-moved}; do
		wait_for 60 has "$name" 1
	done
	wait_for 60 ids_have_expired
	seq 2 3 | tee -a lines input | BROKER=$other kav_b producer "$T-moved"
	for name in "$T"{,-copy,-lines,-moved}; do
		wait_for 60 has "$name" "1 2 3"
	done
	grep -rq "restarting from the committed offsets" "$(worker_dir one)"
	# The id of the leader has expired too.
	rest_settled DELETE /connectors/tail
	[ -z "$(cat input.log copy.log)" ]
}

@test "expiry: a producer does not fence a successor that has taken its expired id" {
	background old producer "$T" --transactional-id "$T" --transaction-records 1
	echo 1 >old
	wait_for 60 has "$T" 1
	wait_for 60 ids_have_expired
	# An id with an open transaction does not expire.
	background new producer "$T" --transactional-id "$T" --transaction-records 2
	echo 2 >new
	kav_b consumer "$T" --from-beginning -n 2 --isolation-level read_uncommitted
	echo 9 >old
	wait_for 60 grep -q "renewing the expired transactional id" old.log
	echo 3 >new
	wait_for 60 has "$T" "1 2 3"
}

@test "expiry: jobs and a quiet consumer keep their offsets beyond offsets.retention.minutes" {
	run_jobs()
	{
		kav_b consumer "$T" -G "$T-job" --from-beginning --exit --exec 'cat >>handled'
		kav_b copy "$T" "$T-copy"
		kav_b copy "$T" --to-origin
	}
	letter() { kav_b producer "$T" --header "kafka_dlt-original-topic=$T-origin" --value "$1"; }

	[ "$KAVKA_BROKER" = apache ] || skip "takes a minute; progress.bats moves the clock instead"
	kav_b topics create "$T-origin" -p 1 --wait
	letter 1
	background quiet consumer "$T" -p 0 -G "$T-quiet" --from-beginning
	wait_for 60 kav_b wait --once -g "$T-quiet" -t "$T" --caught-up
	run_jobs
	kav_b consumer "$T" -G "$T-plain" --from-beginning --exit
	wait_for 180 lacks_line "$T-plain" kav_b groups list
	kav_b wait --once -g "$T-quiet" -t "$T" --caught-up
	letter 2
	run_jobs
	[ "$(xargs <handled)" = "1 2" ]
	has "$T-copy" "1 2"
	has "$T-origin" "1 2"
}
