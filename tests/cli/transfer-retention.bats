#!/usr/bin/env bats
# A restore would lift a topic's retention, repeat expired records, or let needed ones expire.
# bats file_tags=slow

# shellcheck disable=SC2154  # stderr and support_dir are set by bats and env.sh
load common
load transfer

WEEK_MS=604800000

setup_file()
{
	# The brokers must not expire the old records themselves.
	suite_start log.retention.check.interval.ms=86400000 log.initial.task.delay.ms=86400000
	other_start log.retention.check.interval.ms=86400000 log.initial.task.delay.ms=86400000
}

# aged TOPIC DAYS...: a record for each age, which is also its value. The producer exits with 7 if
# all have expired.
aged()
{
	a topics create "$1" -p 1 --wait --if-not-exists --config retention.ms=$WEEK_MS
	printf '%s\n' "${@:2}" | jq -c "{value: tostring, timestamp: (($EPOCHSECONDS - . * 86400) * 1000)}" |
		a producer "$1" --input json || [ $? -eq 7 ]
}

save() { a backup saved --topic "$T.*"; }
trim() { a delete-records --topic "$1" --before "$2"; }

# commit GROUP OFFSET: also below the log start offset. `api` does not wait for a new coordinator.
commit()
{
	wait_for 60 a api OffsetCommit --version 8 --coordinator "$1" "{\"groupId\": \"$1\",
		\"topics\": [{\"name\": \"$T\", \"partitions\": [{\"committedOffset\": $2}]}]}"
}

# limit SIDE TOPIC CONFIG
limit()
{
	"$1" configs describe --topic "$2" --all --json | jq -r ".configs[] | select(.name == \"$3\").value"
}

@test "restore leaves out only what the source had deleted and its retention has passed" {
	aged "$T" 30
	aged "$T" 20 3 2
	aged "$T-kept" 30 20 1
	save
	trim "$T" 3
	trim "$T-kept" 1
	save
	run -0 --separate-stderr b restore saved --json
	[ "$(jq -sc 'map(.expiredRecords)' <<<"$output")" = '[2,1]' ]
	err_has "$T: leaving out 2 expired records"
	has b "$T" "2 3"
	has b "$T-kept" "1 20"
	[ "$(limit b "$T" retention.ms)" = $WEEK_MS ]

	# The target's own retention is no loss, and nothing is counted twice.
	b delete-records --topic "$T-kept" --before 1
	run -0 b restore saved
	out "Restored 0 records of 2 topics, and the offsets of 0 groups."

	b restore saved -t "$T" --as "$T-all" --no-keep-retention
	b restore saved -t "$T" --as "$T-then" --until 2100-01-01T00:00:00Z
	for name in all "then"; do
		has b "$T-$name" "2 3 20 30"
		[ "$(limit b "$T-$name" retention.ms)" = -1 ]
	done
	run -1 b restore saved -t "$T" --as "$T-all"
	out_has "$T-all: its retention would be lowered, which can delete records of an earlier restore"
	b restore saved -t "$T" --as "$T-all" --force
	b restore saved -t "$T" --as "$T-all" --exclude configs --keep-retention
	[ "$(limit b "$T-all" retention.ms)" = -1 ]
	run -0 b restore saved -t "$T" --as "$T-all" --keep-retention
	out_has "$T-all: its retention will delete restored records"
	[ "$(limit b "$T-all" retention.ms)" = $WEEK_MS ]
}

@test "a repeated restore lowers a retention that deletes none of its records" {
	aged "$T" 3
	save
	b restore saved
	b configs alter "$T" retention.ms=-1
	b restore saved
	[ "$(limit b "$T" retention.ms)" = $WEEK_MS ]
}

@test "restore --append does not send expired records again" {
	aged "$T" 40 2 1
	save
	trim "$T" 2
	run -0 a restore saved --topic "$T" --append
	out_has "leaving out 1 expired record,"
	has a "$T" "1 2"
	[ "$(limit a "$T" retention.ms)" = $WEEK_MS ]
}

@test "restore keeps retention.bytes, and leaves out the deleted records beyond it" {
	a topics create "$T" -p 1 --wait --config retention.bytes=100
	for i in 1 2 3 4; do
		add a "$T" $i $i
	done
	save
	trim "$T" 3
	save
	b restore saved
	has b "$T" "3 4"
	[ "$(limit b "$T" retention.bytes)" = 100 ]
}

@test "restore lifts a retention.bytes that would delete a compacted topic's keys" {
	a topics create "$T" -p 1 --wait --config retention.bytes=100 --config cleanup.policy=compact,delete
	add a "$T" 1 1 --key once
	for i in 2 3 4; do
		add a "$T" $i $i --key often
	done
	save
	b restore saved
	[ "$(limit b "$T" retention.bytes)" = -1 ]
	[ "$(limit b "$T" retention.ms)" = $WEEK_MS ]
}

@test "restore refuses a topic of which nothing would remain, unless it had run empty" {
	aged "$T" 30 20
	aged "$T-idle" 30
	save
	trim "$T-idle" 1
	save
	run -1 b restore saved --topic "$T" --dry-run
	run -1 b restore saved --topic "$T-idle"
	run -7 b restore saved
	out_has "$T: all its records are past the retention; --no-keep-retention"
	run ! b topics describe "$T"
	has b "$T-idle" ''
	run -0 b restore saved --keep-retention
	out_has "$T: its retention will delete restored records"
	has b "$T" "20 30"
	[ "$(limit b "$T" retention.ms)" = $WEEK_MS ]
}

@test "restore refuses to drop what a committing group had not read, but not for an idle one" {
	aged "$T" 30 20 1
	commit "$T-idle" 0
	commit "$T" 0
	save
	trim "$T" 2
	save
	b restore saved --dry-run
	commit "$T-done" 2
	save
	b restore saved --dry-run
	commit "$T" 1
	save
	save
	run -1 b restore saved
	out_has "group $T had not read records that are past the retention"
	b restore saved --as "$T-kept" --force --keep-retention
	has b "$T-kept" 1
}

@test "restore --force takes a refused topic whole, also when it is repeated" {
	aged "$T" 30 20
	aged "$T-live" 30 1
	save
	trim "$T" 1
	trim "$T-live" 1
	save
	for _ in 1 2; do
		b restore saved --force
		has b "$T" "20 30"
		[ "$(limit b "$T" retention.ms)" = -1 ]
		has b "$T-live" 1
		[ "$(limit b "$T-live" retention.ms)" = $WEEK_MS ]
	done
	run -7 b restore saved
	out_has "$T: all its records are past the retention"
	[ "$(limit b "$T" retention.ms)" = -1 ]
}

@test "a continued restore is not refused for a rest that has expired" {
	a topics create "$T" -p 2 --wait --config retention.ms=$WEEK_MS
	add a "$T" 1 1 --partition 0
	save
	b restore saved
	run -7 a producer "$T" --value 30 --partition 1 --timestamp -30d
	save
	b restore saved
	has b "$T" "1 30"
}

@test "restore refuses a target whose own retention would delete the records" {
	aged "$T" 3
	aged "$T" 1
	save
	b topics create "$T" -p 1 --wait --config retention.ms=172800000
	run -1 b restore saved --exclude configs
	out_has "the target's retention would delete records"
	b restore saved
	[ "$(limit b "$T" retention.ms)" = $WEEK_MS ]
}

@test "restore accepts the topic configs of Redpanda and Confluent" {
	create a "$T"
	save
	python3 "$BATS_TEST_DIRNAME/edit_backup.py" saved cleanup.policy=delete compression.type=none \
		delete.retention.ms=-1 flush.bytes=262144 flush.ms=100 write.caching=false \
		initial.retention.local.target.ms=-1 max.compaction.lag.ms=9223372036854 \
		message.timestamp.before.max.ms=9223372036854 redpanda.remote.delete=true \
		retention.bytes=-1 retention.local.target.bytes=-1 segment.ms=-1 \
		confluent.value.schema.validation=true message.format.version=3.0-IV1 \
		confluent.key.subject.name.strategy=io.confluent.kafka.serializers.subject.TopicNameStrategy
	run -0 b restore saved
	out_has "redpanda.remote.delete=true is left out"
	has b "$T" "1 2 3"
	[ "$(limit b "$T" delete.retention.ms)" = 9223372036854 ]
	b restore saved
}
