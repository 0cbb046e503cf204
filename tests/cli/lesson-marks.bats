#!/usr/bin/env bats
# A built-in step keeps its mark through what a student naturally does next, and gives none for
# work that only resembles it.

load common
load grades

# marks LESSON STEP COUNT: 1 if ann's work passes that step, else 0.
marks()
{
	sheet_is "ann=$3" "$1" --step "$2"
}

# class_with CONFIG
class_with()
{
	echo ann | kavka lab up 1 --port 0 --students - --quiet --config "$1"
}

# rewinds TOPIC GROUP: the group reads the topic, and is reset to its beginning.
rewinds()
{
	kavka consumer "ann.$1" --group "ann.$2" --from-beginning --exit
	kavka groups reset "ann.$2" --topic "ann.$1" --to-earliest --execute
}

@test "marks: compaction keeps them when no record of tea is left" {
	is_compacted()
	{
		echo bread:4 | kavka producer ann.prices -K :
		! kavka consumer ann.prices --from-beginning --exit --format '%k\n' | grep tea
	}
	class_with log.cleaner.backoff.ms=100
	kavka topics create ann.prices --wait --config cleanup.policy=compact --config segment.ms=1000 \
		--config min.cleanable.dirty.ratio=0.01 --config delete.retention.ms=0
	printf 'tea:1\nmilk:2\ntea:3\ntea:5\n' | kavka producer ann.prices -K :
	kavka producer ann.prices --key tea --tombstone
	wait_for 60 is_compacted
	sheet_is ann=3 compaction
}

@test "marks: compaction gives none for a topic from which nothing was removed" {
	class_of ann
	echo bread:4 | kavka producer ann.prices -K :
	marks compaction 3 0
	echo milk:2 | kavka producer ann.prices -K :
	sheet_is ann=0 compaction
	printf 'tea:1\ntea:3\n' | kavka producer ann.prices -K :
	marks compaction 2 1
	marks compaction 3 0
}

@test "marks: why_broker keeps them when its groups are reset" {
	class_of ann
	printf 'anna:+100\ntom:+50\nanna:-30\nanna:+5\n' | kavka producer ann.wallets -K :
	rewinds wallets statements
	rewinds wallets fraud
	sheet_is ann=3 why_broker
}

@test "marks: offsets keeps them when its group is reset" {
	class_of ann
	seq 3 | kavka producer ann.letters
	rewinds letters post
	sheet_is ann=2 offsets
}

@test "marks: racks keeps them when its group is reset" {
	class_of ann
	echo 'home page' | kavka producer ann.views
	rewinds views nearby
	marks racks 5 1
}

@test "marks: keys keeps them when more partitions are added" {
	class_of ann
	kavka topics create ann.baskets --partitions 5 --wait
	marks keys 4 0
	kavka topics alter ann.baskets --partitions 12 --wait
	marks keys 4 1
}

@test "marks: record_batches needs batches, and keeps its mark beside single records" {
	produce()
	{
		kavka perf produce --topic ann.batched --num-records 1000 --record-size 20 \
			--command-property "$1"
	}
	class_with log.flush.interval.messages=100000
	produce batch.size=0
	marks record_batches 3 0
	produce linger.ms=100
	marks record_batches 3 1
}

@test "marks: exactly-once does not take the abort for the transaction of step 2" {
	class_of ann
	printf 'anna:-10\ntom:+10\n' | kavka producer ann.accounts -K :
	abort_oops ann
	marks exactly-once 2 0
	printf 'anna:-10\ntom:+10\n' | kavka producer ann.accounts -K : --transactional-id ann.bank
	sheet_is ann=2 exactly-once
	rm ann.typed
	abort_oops ann
	seq 10 | kavka producer ann.accounts
	sheet_is ann=2 exactly-once
}

@test "marks: retention does not take an expired record for the size limit" {
	has_expired() { [ "$(kavka offsets ann.clicks --time earliest)" = ann.clicks:0:1 ]; }
	class_with log.retention.check.interval.ms=100
	kavka topics create ann.clicks --config retention.ms=1000 --wait
	kavka producer ann.clicks --value click
	wait_for 60 has_expired
	marks retention 2 0
}

@test "marks: the passes that were stored under a step's earlier checks still count" {
	local record dir=state/kavka/labs/lab/secure/grading/ann

	class_of ann
	mkdir -p $dir
	for record in compaction.bb2e0495-1 keys.5569e833-1 offsets.67f9b5d6-1 \
		racks.14b5acb7-1 record_batches.f74ca5d1-1 retention.131bdbe7-1 \
		why_broker.dae4702b-1 why_broker.253e0864-1; do
		printf 2026-11-06T16:00:02Z >"$dir/$record.passed"
	done
	[ "$(kavka lab grade --output gradebook | sed 1d | tr , '\n' | sed 1,2d | sort | xargs)" = \
		"1 1 1 1 1 1 2" ]
}
