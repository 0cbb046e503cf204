#!/usr/bin/env bats
# Options that narrow or select in groups, wait, acls and topics.

load common

setup_file()
{
	suite_start "${OPEN_ACLS[@]}" super.users=User:ANONYMOUS
}

# Two topics. Partition N of the first has N + 1 records, and the second has 10.
setup()
{
	improvement
	fresh_name
	kav_b topics create "$T" "$T-b" -p 3 --wait --quiet
	for partition in 0 1 2; do
		seq 0 "$partition" | kav_b producer "$T" -p "$partition"
	done
	seq 10 | kav_b producer "$T-b" -p 0
}

own()
{
	run --separate-stderr kav_b "$@"
}

# group NAME POSITION TOPIC...
group()
{
	local topics=("${@:3}")

	wait_for 60 kav_b groups reset "$1" --create --to "$2" "${topics[@]/#/--topic=}" --execute
}

field()
{
	jq -r "$1" <<<"$output" | xargs
}

@test "groups describe -t: the rows and the total lag are those of the topic" {
	group "$T-both" earliest "$T" "$T-b"
	group "$T-other" earliest "$T-b"
	own groups describe "$T-both" -t "$T" --json
	[ "$(field '.totalLag, (.offsets | length)')" = "6 3" ]
	own groups describe "$T-both" -t "$T" -p 0,2 --json
	[ "$(field '.totalLag, .offsets[].partition')" = "4 0 2" ]
	own groups describe --regex "$T-.*" -t "$T" --json
	[ "$(field .group)" = "$T-both" ]
	run -5 kav_b groups describe "$T-other" -t "$T"
	run -5 kav_b groups describe "$T-both" -t "$T-typo"
	run -5 kav_b groups describe "$T-both" -t "$T" -p 3
	run -2 kav_b groups describe "$T-both" -t "$T" --members
}

@test "groups delete-offsets -p: deletes only those partitions" {
	group "$T" latest "$T"
	run -2 kav_b groups delete-offsets "$T" --all-topics -p 0
	run -2 kav_b groups delete-offsets "$T" -t "$T:1" -p 0
	run -2 kav_b groups delete-offsets "$T" -t "$T" -p ''
	run -1 kav_b groups delete-offsets "$T" -t "$T" -p 9 --dry-run
	run -5 kav_b groups delete-offsets "$T-none" -t "$T"
	out_has "group '$T-none' does not exist"
	kav_b groups delete-offsets "$T" -t "$T" -p 0,2
	own groups describe "$T" --json
	[ "$(field '.offsets[] | select(.currentOffset != null) | .partition')" = 1 ]
}

@test "groups delete --state empty: needs consent, and spares jobs and groups with members" {
	local select=(--regex ".*$T.*" --state empty)

	group "$T-old" latest "$T"
	kav_b copy "$T" "$T-copy" --group "$T-copy"
	kav_b consumer "$T" --group "$T-exec" --from-beginning --exit --exec cat
	wait_for 60 kav_b api ConsumerGroupHeartbeat --coordinator "$T-live" "{\"groupId\": \"$T-live\",
		\"memberId\": \"m\", \"rebalanceTimeoutMs\": 60000, \"topicPartitions\": [],
		\"subscribedTopicNames\": [\"$T\"]}"
	run -2 kav_b groups delete "${select[@]}"
	out_has "$T-old"
	run -2 kav_b groups delete --state stable --yes
	run -2 kav_b groups delete "$T-old" --state empty --yes
	run -1 groups --delete --all-groups --state Empty
	out_has "Option(s) [state] are unavailable"
	run -0 kav_b groups delete --state empty --type classic --dry-run
	out_has "Would delete group $T-old."

	own groups delete "${select[@]}" --yes
	expect 0
	out "Deleted group $T-old."
	err_has "skipping group $T-copy"
	err_has "skipping group $T-exec"
	own groups delete "${select[@]}"
	expect 0
	err_has "no empty group"
}

@test "groups: a pattern in place of a name is pointed to --regex" {
	for verb in describe delete; do
		run -5 kav_b groups "$verb" 'app-*'
		out_has "use --regex 'app-.*'"
	done
	run -5 kav_b groups reset 'app-.*' --to earliest
	out_has "use --regex 'app-.*'"
}

@test "wait --max-lag: for each group of a pattern or a topic, of which there must be one" {
	group "$T-done" latest "$T"
	group "$T-behind" earliest "$T-b"
	kav_b wait --regex "$T-.*" --max-lag 10
	run -1 kav_b wait --regex "$T-.*" --max-lag 9 --once
	out_has "$T-behind"
	kav_b wait --all-groups -t "$T" --max-lag 0
	# Neither group is waited for in the topic that it does not read.
	kav_b wait --all-groups -t "$T" -t "$T-b" --max-lag 10
	run -5 kav_b wait --regex "$T-none" --max-lag 0
	run -2 kav_b wait --all-groups
	run -2 kav_b wait --regex '(' --max-lag 0
}

@test "acls list --operation, and acls check without a resource" {
	local ann=User:ann-$T

	kav_b acls add "$T" --allow-principal "$ann" --operation Read --operation Write
	kav_b acls add "$T" --allow-principal User:root
	kav_b acls add "$T-" --resource-pattern-type prefixed --allow-principal "$ann" --operation Write
	kav_b acls add "$T-" --deny-principal "$ann" --operation Write
	kav_b topics create "later-$T" --wait

	own acls list "$T" --operation Write --json
	[ "$(field .operation | tr ' ' '\n' | sort | xargs)" = "ALL WRITE" ]
	run -2 kav_b acls list "$T" --operation Wrote
	run -0 kafka-acls --bootstrap-server "$BROKER" --list --topic "$T" --operation Write
	out_has operation=READ

	own acls check --principal "$ann" --operation Write --json
	expect 0
	[ "$(jq -r '"\(.name) \(.patternType) \(.access)"' <<<"$output" | LC_ALL=C sort | xargs)" = \
		"$T null allowed $T- PREFIXED allowed $T- null denied" ]
	own acls check --principal "$ann" --json
	[ "$(field "select(.name == \"$T\") | .operation")" = "READ WRITE DESCRIBE" ]
}

@test "topics create --like: takes the overrides but no throttles, and options win" {
	kav_b topics alter "$T" --wait --config segment.ms=700000 --config retention.ms=7d \
		--config 'leader.replication.throttled.replicas=*'
	kav_b topics create "$T-new" --like "$T" --config segment.ms=800000 --wait
	own topics describe "$T-new" --json
	[ "$(field '.partitionCount, .configs["retention.ms", "segment.ms"]')" = "3 604800000 800000" ]
	[[ $output != *throttled* ]]
	kav_b topics create "$T-small" --like "$T" -p 1 --wait
	own topics describe "$T-small" --json
	[ "$(field .partitionCount)" = 1 ]
	run -5 kav_b topics create "$T-none" --like "$T-typo"
}

@test "topics describe --broker: takes an id, or still an address" {
	run -0 kav topics describe "$T" --broker "$BROKER"
	out_has "Topic: $T"
	own topics describe "$T" --broker 77
	expect 0
	out ""
	err_has "broker 77 is not live"
	run -1 kafka-topics --describe --broker "$BROKER"
}
