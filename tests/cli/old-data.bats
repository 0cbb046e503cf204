#!/usr/bin/env bats
# The data directories of earlier releases, created by old-data/make*, open with nothing lost.
# bats file_tags=slow

load common
load old-data/nodes-0.5.0.bash

setup_file()
{
	use_tools
}

setup()
{
	fresh_name
	mkdir broker
	tar -C broker -xf "$BATS_TEST_DIRNAME/old-data/0.1.0.tar.xz"
}

teardown()
{
	node_end KILL 1 2 zookeeper
	[ ! -d state ] || lab reset --quiet
	[ ! -d registry ] || "$support_dir/schema-registry" stop registry
	"$support_dir/kavka-broker" kill "$BATS_TEST_TMPDIR/broker"
}

start_old()
{
	# The groups are older than what is kept for long.
	BROKER=$("$support_dir/kavka-broker" start "$BATS_TEST_TMPDIR/broker" \
		offsets.retention.minutes=2147483647 "$@")
}

# The newest value of each key, as old-data/make wrote them.
newest()
{
	seq 1 1500 | awk '{ print $1, $1 % 10 ? "second" : "first" }'
}

newest_in()
{
	got "$1" -f '%k %s\n' | awk '{ value[$1] = $2 } END { for (key in value) print key, value[key] }' |
		sort -n
}

config_has()
{
	run -0 "$KAVKA_BIN" configs -b "$BROKER" --describe --entity-type "$1" --entity-name "$2"
	out_has "$3"
}

all_is_there()
{
	[ "$(got plain | sort)" = "$(for codec in none gzip snappy lz4 zstd; do
		seq 1 200 | sed "s/^/$codec /"
	done | sort)" ]
	[ "$(newest_in compacted)" = "$(newest)" ]
	[ "$(newest_in was-compacted)" = "$(newest)" ]
	run -0 groups --describe --group half
	[ "$(awk '$2 == "plain" { sum += $4 } END { print sum }' <<<"$output")" = 500 ]
	run -0 groups --describe --group all
	[ "$(awk '$2 == "plain" { sum += $4 } END { print sum }' <<<"$output")" = 1000 ]
	config_has topics plain retention.ms=-1
	config_has topics compacted cleanup.policy=compact
	config_has users alice consumer_byte_rate=1000000
	config_has users alice SCRAM-SHA-256
	config_has brokers 1 log.cleaner.threads=2
}

@test "old data: after a clean stop" {
	start_old
	all_is_there
	run -1 grep WARN broker/log
}

# Every log is read from its beginning, and nothing says which were compacted.
@test "old data: after a crash, without checkpoints" {
	rm broker/data/{.kafka_cleanshutdown,*-checkpoint}
	start_old
	all_is_there
	run ! grep "is damaged" broker/log
}

start_6ca9c02()
{
	start_old log.retention.ms=-1 transactional.id.expiration.ms=2147483647 \
		offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 \
		share.coordinator.state.topic.num.partitions=1 \
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
		super.users=User:ANONYMOUS
}

use_6ca9c02()
{
	rm -r broker/data
	tar -C broker -xf "$BATS_TEST_DIRNAME/old-data/6ca9c02.tar.xz"
}

old()
{
	timeout 60 "$KAVKA_BIN" "$1" -b "$BROKER" "${@:2}"
}

offset_is()
{
	[ "$(groups --describe --group "$1" 2>/dev/null | awk '$2 == "jobs" { print $4 }')" = "$2" ]
}

payments_are()
{
	[ "$(got payments -X isolation.level="$1" | xargs)" = "$2" ]
}

all_of_6ca9c02_is_there()
{
	# The next producer of its id aborts the transaction that was left open.
	echo later | old producer --topic payments --transactional-id bank
	wait_for 30 payments_are read_committed "committed later"
	payments_are read_uncommitted "committed aborted open later"
	wait_for 30 offset_is ledger 1
	offset_is modern 4
	run -0 timeout 60 kafka-groups --bootstrap-server "$BROKER" --list
	[ "$(awk 'NR > 1 { print $1, $2 }' <<<"$output" | sort | xargs)" = \
		"app Streams ledger Classic modern Consumer queue Share" ]
	[ "$(old share-consumer --topic jobs --group queue --max-messages 4 | xargs)" = "7 8 9 10" ]
	run -0 old acls --list
	out_has "principal=User:alice, host=*, operation=READ, permissionType=ALLOW"
	out_has "name=pay, patternType=PREFIXED"
	out_has "principal=User:bob, host=*, operation=WRITE, permissionType=DENY"
	run ! grep "ERROR\|is damaged" broker/log
}

@test "old data: transactions, all group types and ACLs, after a clean stop" {
	use_6ca9c02
	start_6ca9c02
	all_of_6ca9c02_is_there
}

@test "old data: transactions, all group types and ACLs, after a crash" {
	use_6ca9c02
	rm broker/data/{.kafka_cleanshutdown,*-checkpoint}
	start_6ca9c02
	all_of_6ca9c02_is_there
}

# start_0_4_0 crashed|stopped: without scrubbing, which would find the damage again.
start_0_4_0()
{
	rm -r broker/data
	tar -xf "$BATS_TEST_DIRNAME/old-data/0.4.0.tar.xz"
	mv "$1" broker/data
	start_old log.retention.ms=-1 "kavka.remote.storage.url=$PWD/store" \
		log.retention.check.interval.ms=100 remote.log.manager.task.interval.ms=50 \
		kavka.log.scrub.interval.ms=0
}

# remote_segments_are TOPIC COUNT
remote_segments_are()
{
	[ "$(find store -path "store/$1-*" -name '*.log' | wc -l)" = "$2" ]
}

# tiered_offset_is TIME OFFSET
tiered_offset_is()
{
	[ "$(old offsets tiered --time "$1")" = "tiered:0:$2" ]
}

records_are()
{
	[ "$(old consumer --topic "$1" -o beginning -e -q | xargs)" = "$2" ]
}

second_record_is_lost()
{
	[ "$(old repair --json | jq -c '[.topic, .lost]')" = \
		'["damaged",[{"firstOffset":1,"lastOffset":1}]]' ]
}

all_of_0_4_0_is_there()
{
	wait_for 60 second_record_is_lost
	old repair --skip-lost --yes
	old wait --in-sync
	records_are damaged "first third"

	wait_for 60 remote_segments_are deleted 0
	records_are tiered "2 3 4"
	tiered_offset_is earliest-local 3
	old configs --alter --topic tiered --add-config local.retention.bytes=0
	wait_for 60 tiered_offset_is earliest-local 4
	old delete-records --topic tiered --before 2
	wait_for 60 remote_segments_are tiered 2
	records_are tiered "3 4"
}

@test "old data: tiered topics and known damage, after a clean stop" {
	start_0_4_0 stopped
	all_of_0_4_0_is_there
}

@test "old data: tiered topics and known damage, after a crash" {
	start_0_4_0 crashed
	all_of_0_4_0_is_there
}

# registry_responds EXPECTED FILTER PATH [BODY]
registry_responds()
{
	[ "$(curl -sS -m 100 "$url$3" ${4:+--data-binary "$4"} | jq -c "$2")" = "$1" ]
}

@test "old data: a registry's contexts keep their schemas, ids, configs and modes" {
	local url float='{"schema": "\"float\""}'

	"$KAVKA_BIN" help registry >/dev/null 2>&1 || skip "a build without the extras"
	start_0_4_0 crashed
	url=$("$support_dir/schema-registry" start registry "$BROKER")
	registry_responds '[".",".frozen",".prod"]' . /contexts
	registry_responds '"string"' '.schema | fromjson' /schemas/ids/1
	registry_responds '"int"' '.schema | fromjson' /contexts/.prod/schemas/ids/1
	registry_responds '[1]' . /contexts/.prod/subjects/s/versions
	registry_responds 3 .id /contexts/.prod/subjects/s/versions "$float"
	registry_responds 409 .error_code /subjects/s/versions "$float"
	registry_responds 42205 .error_code /contexts/.frozen/subjects/s/versions "$float"
}

# zookeeper_mode_opens crashed|stopped
zookeeper_mode_opens()
{
	tar --strip-components 1 -xf "$BATS_TEST_DIRNAME/old-data/0.5.0.tar.xz" "$1"
	zookeeper_configure
	node_start zookeeper 1 2
	wait_for 120 isr_is 1 2
	config_has topics t max.message.bytes=4096
	config_has users alice SCRAM-SHA-256
	"$KAVKA_BIN" cat 2/?/t-0.*-stray | old producer t
	records_are t "a c b"
}

@test "old data: ZooKeeper mode and salvaged records, after a clean stop" {
	zookeeper_mode_opens stopped
}

@test "old data: ZooKeeper mode and salvaged records, after a crash" {
	zookeeper_mode_opens crashed
}

@test "old data: a quorum that was recovered before the upgrade" {
	rm -r broker/data
	tar -xf "$BATS_TEST_DIRNAME/old-data/0.5.0.tar.xz" recovered
	mv recovered broker/data
	start_old log.retention.ms=-1
	old producer t <<<b
	records_are t "a b"
}

# cluster_of_0_6_0_opens crashed|stopped
cluster_of_0_6_0_opens()
{
	tar --strip-components 1 -xf "$BATS_TEST_DIRNAME/old-data/0.6.0.tar.xz" "$1"
	zookeeper_configure
	node_start zookeeper 1 2
	wait_for 120 isr_is 1 2
	config_has topics t cleanup.policy=compact
	old producer t --key d --value d
	records_are t "a b c d"
	run -1 grep -E 'in-sync-time|rebuil|ERROR' 1.log 2.log
	mkdir t-0
	mv 2/?/*-stray.log t-0/00000000000000000000.log
	[ "$("$KAVKA_BIN" cat t-0 | xargs)" = "b c" ]
}

@test "old data: in-sync times, snapshots with a lineage and a stray file, after a clean stop" {
	cluster_of_0_6_0_opens stopped
}

@test "old data: in-sync times, snapshots with a lineage and a stray file, after a crash" {
	cluster_of_0_6_0_opens crashed
}

lab()
{
	XDG_STATE_HOME=$PWD/state XDG_CONFIG_HOME=$PWD/config timeout 120 "$KAVKA_BIN" lab "$@" 3>&-
}

@test "old data: a class keeps its recorded passes" {
	"$KAVKA_BIN" help lab >/dev/null 2>&1 || skip "a build without the extras"
	lab up 1 --port 0 --students 2
	tar --strip-components 1 -xf "$BATS_TEST_DIRNAME/old-data/0.6.0.tar.xz" class
	[ "$(lab grade homework.txt --json | jq -r .status | xargs)" = "complete incomplete" ]
}

unpack_0_7_0()
{
	rm -r broker
	tar -xf "$BATS_TEST_DIRNAME/old-data/0.7.0.tar.xz" "$@"
}

@test "old data: deleted records stay deleted after a crash" {
	unpack_0_7_0 broker
	start_old
	records_are t "4 5"
}

@test "old data: an only voter does not start without its metadata" {
	unpack_0_7_0 broker
	rm broker/data/__cluster_metadata-0/*
	run ! start_old
	out_has "has lost its segments"
}

@test "old data: a short log yields to the replica that has the records" {
	unpack_0_7_0 --strip-components 1 short
	zookeeper_configure
	node_start zookeeper 1 2
	wait_for 120 isr_is 1 2
	records_are t "1 2 3"
}

@test "old data: a backup with a deleted group and a SCRAM user" {
	"$KAVKA_BIN" help restore >/dev/null 2>&1 || skip "a build without the extras"
	unpack_0_7_0 backup
	start_old
	run -0 old restore backup
	out_has "the target lacks 1 SCRAM user (alice)"
	records_are t "1 2 3 4 5"
	run -5 old groups describe billing
	old restore backup --offsets-only --group billing
	[ "$(old consumer t --group billing -e -q | xargs)" = "3 4 5" ]
}

@test "old data: a class keeps its final grades" {
	"$KAVKA_BIN" help lab >/dev/null 2>&1 || skip "a build without the extras"
	lab up 1 --port 0 --students 2
	unpack_0_7_0 --strip-components 1 class
	XDG_STATE_HOME=$PWD/state XDG_CONFIG_HOME=$PWD/config \
		"$KAVKA_BIN" topics create student02.orders --wait
	[ "$(lab grade homework.txt --json | jq -r .status | xargs)" = "complete incomplete" ]
}

@test "old data: a class keeps its users, passwords, grades and assignments" {
	local -x XDG_STATE_HOME=$PWD/state XDG_CONFIG_HOME=$PWD/config
	local secure=state/kavka/labs/lab/secure

	"$KAVKA_BIN" help lab >/dev/null 2>&1 || skip "a build without the extras"
	tar --strip-components 1 -xf "$BATS_TEST_DIRNAME/old-data/0.9.0.tar.xz" --exclude state
	lab up 1 --port 0 --students list.csv
	lab assign topics
	"$KAVKA_BIN" producer _assignments --input json <assignments.json
	lab assign topics
	tar --strip-components 1 -xf "$BATS_TEST_DIRNAME/old-data/0.9.0.tar.xz" class/state
	while read -r user password; do
		"$KAVKA_BIN" users alter "$user" --password-file <(echo "$password")
	done <passwords
	cp $secure/final/frozen.json frozen
	[ "$(lab invite --json | jq -r .email | xargs)" = "wei1@x.test wei2@x.test jiri@x.test" ]
	{ head -n 1 list.csv && tail -n +2 list.csv | tac; } | lab up --students -
	lab invite --json | jq -r '.user + " " + .password' | cmp - passwords
	grades_are() { [ "$(lab grade "$1" --json | jq -r '.passed, .finalAt != null' | xargs)" = "$2" ]; }
	wait_for 60 grades_are open "0 false 1 false 0 false"
	wait_for 60 grades_are frozen "0 true 1 true 0 false"
	cmp frozen $secure/final/frozen.json
}

start_0_8_0()
{
	rm -r broker
	tar -xf "$BATS_TEST_DIRNAME/old-data/0.8.0.tar.xz"
	start_old log.retention.ms=-1 offsets.topic.num.partitions=1 \
		transaction.state.log.num.partitions=1 "$@"
}

@test "old data: retained offsets outlive the broker's expiry, and their jobs continue" {
	start_0_8_0 offsets.retention.minutes=10080 offsets.retention.check.interval.ms=100
	wait_for 60 lacks_line expiring old groups list
	[ "$(old consumer t --group job --from-beginning --exit --exec 'cat; echo' | xargs)" = "4 5" ]
	run -0 old copy t large --jq 'select(. > 1)' --quiet
	out ''
	records_are large "2 3 4 5"
}

@test "old data: a copy's offsets keep its filter, and when it was last caught up" {
	start_0_8_0
	run -1 old copy t large --jq 'select(. > 9)'
	out_has "another selection"
	run -7 old copy prices prices-copy
	out_has "prices was compacted while the copy was behind"
}

# Segments that are older than Kafka 0.11 are sent as they are.
@test "old data: message sets of versions 0 and 1, in every compression" {
	local dir=$BATS_TEST_TMPDIR/broker i

	start_old
	topics --create --topic "$T"
	"$support_dir/kavka-broker" stop "$dir"
	rm "$dir/data/$T-0"/*.{log,index,timeindex}
	cp "$BATS_TEST_DIRNAME/old-data/message-sets.log" "$dir/data/$T-0/00000000000000000000.log"
	"$support_dir/kavka-broker" restart "$dir"
	for ((i = 0; i < 40; i++)); do
		echo "$i key $i version $((i / 20)) $((i < 20 ? -1 : 1600000000000 + i))"
	done >expected
	"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" -o beginning -e -q -f '%o %k %s %T\n' |
		diff expected -
	"$KAVKA_BIN" consumer -b "$BROKER" --topic "$T" -o 17 --max-messages 6 -q -f '%o\n' >part
	seq 17 22 | diff - part
	"$KAVKA_BIN" dump --print-data-log "$dir/data/$T-0" >dumped
	[ "$(grep -c 'version [01]' dumped)" = 40 ]
}
