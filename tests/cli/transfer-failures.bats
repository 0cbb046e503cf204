#!/usr/bin/env bats
# A topic or partition that fails is reported, and neither stops the others nor ends --follow.
# bats file_tags=slow

# shellcheck disable=SC2154,SC2030,SC2031,SC2034  # variables are shared with transfer.bash
load common
load transfer

# start_lab OPTION...: two brokers. Prints the address of the first.
start_lab()
{
	# While a leader is missing, each listing of offsets waits for this backoff.
	echo retry.backoff.max.ms=100 >quick
	lab up 2 --controllers 1 --port 0 --direct --no-profile --config kavka.shards=1 \
		--config transaction.state.log.min.isr=1 --config min.insync.replicas=1 \
		--config group.initial.rebalance.delay.ms=0 "$@" >&2
	lab ps --json | jq -r 'select(.node == 1).address'
}

# As `create a`, with keys that do not compress to 200 bytes.
create_large()
{
	a topics create "$1" -p 1 --wait
	add a "$1" 1 3 --key "$(seq -s, 1 7 5000)"
}

is_offline()
{
	"$1" topics --describe --unavailable-partitions | grep -qF "$2"
}

@test "copy, backup, migrate: an offline source partition is skipped until it is back" {
	BROKER=$(start_lab)
	a topics create "$T" --replica-assignment 1,2 --wait
	add a "$T" 1 2 --partition 0
	add a "$T" 3 4 --partition 1
	"$KAVKA_BIN" copy "$T" "$T-first" -b "$BROKER" --to "$OTHER" --follow 2>first.log 3>&- &
	pids+=($!)
	wait_for 60 has b "$T-first" "1 2 3 4"
	lab stop 2
	wait_for 60 is_offline a "$T"
	wait_for 60 grep -q "$T-1" first.log

	follow copy "$T" "$T-to" --to "$OTHER" --offset 1 --command-config quick
	follow migrate --command-config quick --to "$OTHER" --topic "$T" --checkpoint-ms 50
	"$KAVKA_BIN" copy "$T" "$T-once" -b "$BROKER" --to "$OTHER" --command-config quick \
		2>once.log 3>&- &
	pids+=($!)
	wait_for 60 grep -q "retrying: $T-1: " once.log
	run -7 --separate-stderr a backup backup --topic "$T" --timeout 5s --json \
		--command-config quick
	[ "$(outcomes)" = failed ]
	err_has "retrying: $T-1: "
	[ "$("$KAVKA_BIN" cat backup | xargs)" = "1 2" ]
	wait_for 60 has b "$T-to" 2
	wait_for 60 has b "$T" "1 2"
	wait_for 60 grep -q "$T-1: " copy.log
	wait_for 60 grep -q "$T-1: " migrate.log

	lab start 2
	a backup backup --topic "$T"
	[ "$("$KAVKA_BIN" cat backup | sort | xargs)" = "1 2 3 4" ]
	wait_for 120 has b "$T-to" "2 4"
	wait_for 120 has b "$T" "1 2 3 4"
}

@test "copy: a job that deletes keys is not overlooked while its coordinator is down" {
	local group groups=()

	BROKER=$(start_lab --config offsets.topic.replication.factor=1 \
		--config offsets.topic.num.partitions=2)
	echo default.api.timeout.ms=2000 >>quick
	a topics create "$T" --replica-assignment 1 --wait --config cleanup.policy=compact
	b topics create "$T" -p 1 --wait --config cleanup.policy=compact
	add a "$T" 1 2 --key k
	# The two names have different coordinators.
	for group in g0 g1; do
		a groups reset --create "$group" --topic "$T" --to-offset 0 --execute
		groups[$(a groups describe "$group" --json | jq -s '.[0].coordinator')]=$group
		a groups delete "$group" --yes
	done
	set -- a copy "$T" "$T" --to "$OTHER" --offset beginning
	"$@" --grep 2 --group "${groups[2]}"
	lab stop 2
	wait_for 60 is_offline a __consumer_offsets

	set -- "$@" --grep 1 --group "${groups[1]}" --command-config quick --keep-keys
	run ! "$@"
	out_has "cannot tell whether another copy deletes keys from $T: "
	has b "$T" 2
	warns "cannot tell whether" "$@" --force
	has b "$T" "1 2"
}

# expire_without_space FILE WHEN: a backup in which these attempts to sync the file fail.
expire_without_space()
{
	ASAN_OPTIONS=detect_leaks=0 run ! strace -f -o /dev/null -P "$PWD/backup/$1.tmp" \
		-e "inject=fsync,fdatasync:error=ENOSPC:when=$2" \
		"$KAVKA_BIN" backup backup -b "$BROKER" --topic "$T" --retention 0s
	out_has "No space left"
}

@test "backup: a generation stays if a full disk fails the commit of its successor" {
	strace -o /dev/null true || skip "needs strace"
	create a "$T"
	a backup backup --topic "$T"
	a delete-records --topic "$T" --before latest
	a restore backup
	expire_without_space manifest 1+2
	[ "$("$KAVKA_BIN" cat backup | xargs)" = "1 2 3" ]
}

@test "backup: a generation stays on a full disk while its successor lacks a partition" {
	strace -o /dev/null true || skip "needs strace"
	BROKER=$(start_lab)
	a topics create "$T" --replica-assignment 1,2 --wait
	add a "$T" 1 2 --partition 0
	add a "$T" 3 4 --partition 1
	a backup backup --topic "$T"
	a delete-records --topic "$T" --before latest
	a restore backup
	lab stop 2
	wait_for 60 is_offline a "$T"
	run -7 a backup backup --topic "$T" --timeout 5s --command-config quick
	out_has "starts generation 2"
	lab start 2
	wait_for 60 has a "$T" "1 2 3 4"
	expire_without_space manifest.partial 1+
	[ -d "backup/records/1/$T-1" ]
	a backup backup --topic "$T" --retention 0s
	[ ! -e backup/records/1 ]
}

@test "migrate: a partition that was offline in the first run has lost nothing" {
	BROKER=$(start_lab)
	a topics create "$T" --replica-assignment 1,2 --wait
	add a "$T" 1 2 --partition 0
	add a "$T" 3 4 --partition 1
	a delete-records --topic "$T:1" --before 1
	lab stop 2
	wait_for 60 is_offline a "$T"
	follow migrate --command-config quick --to "$OTHER" --topic "$T" --checkpoint-ms 50
	wait_for 60 has b "$T" "1 2"
	kill -KILL "${pids[@]}"
	lab start 2
	a migrate --to "$OTHER" --topic "$T"
	has b "$T" "1 2 4"
}

@test "migrate: an offline target partition is skipped until it is back" {
	OTHER=$(start_lab)
	a topics create "$T" -p 2 --wait
	b topics create "$T" --replica-assignment 1,2 --wait
	a migrate --to "$OTHER" --topic "$T"
	lab stop 2
	wait_for 60 is_offline b "$T"
	add a "$T" 1 2 --partition 0
	add a "$T" 3 4 --partition 1
	follow migrate --to-config quick --to "$OTHER" --topic "$T" --checkpoint-ms 50
	wait_for 60 has b "$T" "1 2" --partition 0
	wait_for 60 grep -q "$T-1 on the target: " migrate.log
	lab start 2
	wait_for 120 has b "$T" "1 2 3 4"
}

is_written()
{
	[ -n "$(b consumer --topic "$T" --from-beginning -e -q --isolation-level read_uncommitted)" ]
}

@test "migrate: names an offline target partition that holds up its transaction" {
	OTHER=$(start_lab)
	create a "$T"
	b topics create "$T" --replica-assignment 2 --wait
	# The transaction of a killed run.
	mkfifo input
	"$KAVKA_BIN" producer "$T" -b "$OTHER" --transactional-id "$T" <>input 3>&- &
	pids+=($!)
	echo 1 >input
	wait_for 60 is_written
	kill -KILL "${pids[@]}"
	lab stop 2
	wait_for 60 is_offline b "$T"
	echo max.block.ms=500 >>quick
	run ! --separate-stderr a migrate --to-config quick --to "$OTHER" --topic "$T" \
		--transactional-id "$T"
	err_has "$T-0 is offline on the target"
}

@test "migrate, restore: name each topic if all of them fail" {
	for name in one two; do
		create a "$T-$name"
		create b "$T-$name"
	done
	a backup backup --topic "$T-.*"
	for command in "a migrate --to $OTHER" "b restore backup"; do
		# shellcheck disable=SC2086
		run ! $command --topic "$T-.*"
		[ "$(grep -c "$T-one" <<<"$output")" = 1 ]
		[ "$(grep -c "$T-two" <<<"$output")" = 1 ]
	done
}

@test "backup, migrate: are complete although an ACL hides __kavka_transfer" {
	BROKER=$(KAFKA_CLUSTER_ID='' "$support_dir/kavka-broker" start a \
		allow.everyone.if.no.acl.found=true \
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
	a acls add --topic __kavka_transfer --allow-principal User:other --operation read
	create a "$T"
	a backup backup
	a migrate --to "$OTHER" --dry-run
	a acls add --topic __kavka_transfer --allow-principal User:ANONYMOUS --operation create \
		--operation describe
	wait_for 60 a topics create __kavka_transfer
	a backup backup
}

@test "migrate: targets that refuse records or have others fail alone, and --follow retries" {
	create a "$T-foreign"
	create b "$T-foreign"
	create a "$T-good"
	create_large "$T-small"
	b topics create "$T-small" -p 1 --config max.message.bytes=200 --wait
	run -7 --separate-stderr a migrate --to "$OTHER" --topic "$T-.*" --json
	[ "$(outcomes)" = "failed ok failed" ]
	has b "$T-good" "1 2 3"

	follow migrate --to "$OTHER" --topic "$T-.*" --checkpoint-ms 50
	wait_for 60 grep -q "$T-small" migrate.log
	add a "$T-good" 4 4
	wait_for 60 has b "$T-good" "1 2 3 4"
	b configs alter "$T-small" --add-config max.message.bytes=100000
	wait_for 120 has b "$T-small" "1 2 3"
}

is_denied()
{
	! a copy "$1" "to-$1" --dry-run
}

@test "copy: a denied source and a refused or invalid target fail alone, and --follow retries" {
	create a "$T-denied"
	a acls --add --allow-principal User:ANONYMOUS --operation Describe \
		--operation DescribeConfigs --topic "$T-denied"
	wait_for 60 is_denied "$T-denied"
	create a "$T-good"
	create a "$(printf '%s-long%0249d' "$T" 0 | head -c 249)"
	create_large "$T-small"
	a topics create "to-$T-small" -p 1 --config max.message.bytes=200 --wait
	run -7 --separate-stderr a copy "$T-.*" to-%t --output json
	[ "$(outcomes)" = "failed ok failed failed" ]
	has a "to-$T-good" "1 2 3"

	follow copy "$T-.*" to-%t
	wait_for 60 grep -q "$T-small" copy.log
	add a "$T-good" 4 4
	wait_for 60 has a "to-$T-good" "1 2 3 4"
	a configs alter "to-$T-small" --add-config max.message.bytes=100000
	wait_for 120 has a "to-$T-small" "1 2 3"
}

@test "copy: --follow between clusters retries a refused and a denied target" {
	local deny=(--deny-principal User:ANONYMOUS --operation Write --topic "$T-denied")

	create a "$T-denied"
	b acls --add --allow-principal User:ANONYMOUS --operation All --topic "$T-denied"
	b acls --add "${deny[@]}"
	a topics create "$T-good" -p 1 --wait
	create_large "$T-small"
	b topics create "$T-small" -p 1 --config max.message.bytes=200 --wait
	follow copy "$T-.*" %t --to "$OTHER"
	wait_for 60 grep -q "$T-small" copy.log
	wait_for 60 grep -q "$T-denied" copy.log
	add a "$T-good" 1 3
	b configs alter "$T-small" --add-config max.message.bytes=100000
	b acls --remove --force "${deny[@]}"
	for name in small denied good; do
		wait_for 120 has b "$T-$name" "1 2 3"
	done
}

commit_count()
{
	a offsets | awk -F: '$1 == "__consumer_offsets" { n += $3 } END { print n + 0 }'
}

@test "copy: the small records after an oversized one are not committed one by one" {
	a topics create "$T" -p 1 --wait
	{
		echo "$(seq -s, 1 7 5000):1"
		seq -f k:%g 2 500
	} | a producer "$T" --property parse.key=true --property key.separator=:
	a topics create "$T-idle" -p 1 --wait
	b topics create "$T" -p 1 --config max.message.bytes=200 --wait
	before=$(commit_count)
	follow copy "$T.*" %t --to "$OTHER"
	wait_for 60 grep -q "$T-0" copy.log
	b configs alter "$T" --add-config max.message.bytes=100000
	wait_for 120 has b "$T" "$(seq -s ' ' 500)"
	count=$(($(commit_count) - before))
	((count > 0 && count < 250))
}

@test "copy: a misspelt name in a list fails, but a wildcard may match nothing" {
	create a "$T"
	run -7 --separate-stderr a copy "$T|$T-typo" to-%t --output json
	err_has "no topic matches '$T-typo'"
	[ "$(outcomes)" = "ok failed" ]
	has a "to-$T" "1 2 3"
	a copy "$T|$T-later.*" other-%t
}

@test "copy, migrate: a corrupt batch stops only its partition" {
	unset KAFKA_CLUSTER_ID
	BROKER=$("$support_dir/kavka-broker" start a)
	create a "$T-bad"
	add a "$T-bad" 4 4
	create a "$T-good"
	segment=a/data/$T-bad-0/00000000000000000000.log
	printf x | dd of="$segment" bs=1 seek=$(($(stat -c %s "$segment") - 2)) conv=notrunc
	echo default.api.timeout.ms=5000 >short
	run -7 --separate-stderr a copy "$T-.*" to-%t --output json --command-config short
	[ "$(outcomes)" = "failed ok" ]
	has a "to-$T-good" "1 2 3"
	run -7 --separate-stderr a migrate --to "$OTHER" --topic "$T-.*" --json --command-config short
	[ "$(outcomes)" = "failed ok" ]
	has b "$T-good" "1 2 3"
}

@test "restore: warns of an existing target with fewer replicas" {
	BROKER=$(start_lab)
	create a "$T" --replication-factor 2
	a topics create "old.$T" -p 1 --replication-factor 1 --wait
	a backup backup --topic "$T"
	run -0 a restore backup --as old.%t --quiet
	out_has "old.$T has replication factor 1 on the target and 2 on the source"
}

@test "transfer: the default transaction timeout yields to the target's limit" {
	unset KAFKA_CLUSTER_ID
	OTHER=$("$support_dir/kavka-broker" start b transaction.max.timeout.ms=59000)
	create a "$T"
	a backup backup --topic "$T"
	run -0 b restore backup --as restored
	[ "$(grep -c transaction.timeout.ms=30000 <<<"$output")" = 1 ]
	a migrate --to "$OTHER" --topic "$T"
	b copy "$T" copied
	has b restored "1 2 3"
	has b copied "1 2 3"
}
