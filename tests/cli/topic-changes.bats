#!/usr/bin/env bats
# kavka's commands change the topics that were named, to the values that were meant.

load common

setup_file()
{
	suite_start
}

setup()
{
	fresh_name
	kav_b topics create "$T.eu" "$T-eu" -p 1 --wait
}

# has_overrides TOPIC TEXT
has_overrides()
{
	[ "$(kav_b configs describe "$1" --json |
		jq -r '[.configs[] | .name + "=" + .value] | join(" ")')" = "$2" ]
}

@test "the retry of delete --if-exists spares a topic that was created again" {
	run -0 timeout 60 python3 "$BATS_TEST_DIRNAME/recreated_topic.py" "$BROKER" "$T-eu"
	out_has "Deleted topic $T-eu."
	run -0 kav_b topics describe "$T-eu"
	out_has "PartitionCount: 2"
}

@test "the retry of delete --if-exists accepts an unknown topic, but no other error" {
	run -0 timeout 60 python3 "$BATS_TEST_DIRNAME/recreated_topic.py" "$BROKER" "$T-eu" \
		UNKNOWN_TOPIC_OR_PARTITION
	out_has "Deleted topic $T-eu."
	run -1 timeout 60 python3 "$BATS_TEST_DIRNAME/recreated_topic.py" "$BROKER" "$T-eu" \
		TOPIC_AUTHORIZATION_FAILED
	out_has "exit status 4"
}

@test "the retry of delete --if-exists does not fall back to names" {
	run -1 timeout 60 python3 "$BATS_TEST_DIRNAME/recreated_topic.py" "$BROKER" "$T-eu" old
	out_has "DeleteTopics"
}

@test "a period in the name of a missing topic is not a wildcard" {
	kav_b topics delete "$T.eu" --wait
	run -0 --separate-stderr kav_b topics delete "$T.eu" --if-exists
	out ""
	run -5 kav_b topics delete "$T.eu,$T.us"
	run -5 kav_b topics alter "$T.eu" -p 2
	run -5 kav_b configs alter "$T.eu,$T.us" --add-config retention.ms=1ms
	run -0 kav_b topics delete "($T.eu)" --yes
	out "Deleted topic $T-eu."
}

# dots_select TOPIC: "$T-e." selects that topic alone.
dots_select()
{
	run -0 --separate-stderr kav_b topics alter "$T-e.,$T-e." -p 2 --dry-run
	out "Would alter topic $1."
	run -0 kav_b configs alter "$T-e." --add-config retention.ms=-1,segment.ms=1h --dry-run
	[[ "${#lines[@]}" -eq 1 && "$output" == *"$1"* ]] || { show; false; }
	run -8 kav_b apply - --topic "$T-e." --dry-run <<<"{version: 1, topics: [{name: $1, partitions: 2}]}"
	kav_b reassign --topic "$T-e." --replication-factor 1 --dry-run
}

@test "a name may end with a period" {
	kav_b topics create "$T-e." -p 1 --wait
	dots_select "$T-e."
}

@test "a name that ends with a period selects no other topic" {
	run -5 kav_b topics delete "$T-e."
	run -0 kav_b topics delete "$T-us,$T-e." --if-exists
	run -5 kav_b configs set "$T-e." retention.ms=1s
	run -5 kav_b configs set "$T-e." cleanup.policy=compact
	run -5 kav_b configs alter "$T-e." --delete-config retention.bytes
	run -0 kav_b apply - --topic "$T-e." --prune --yes <<<"{version: 1, topics: []}"
	run -0 kav_b apply - --prune --yes <<<"{version: 1, topicPattern: $T-e., topics: []}"
	run -5 kav_b apply - --topic "$T-e." \
		<<<"{version: 1, topics: [{name: $T-eu, config: {retention.ms: 1}}]}"
	has_overrides "$T-eu" ""
	run -0 kav_b topics delete "($T-e.)"
	out "Deleted topic $T-eu."
}

@test "a pattern adds no partitions to an internal topic" {
	local warning="warning: adding partitions to internal topic __consumer_offsets"

	kav_b groups reset --create "$T" --topic "$T-eu" --to-latest --execute
	run -0 --separate-stderr kav_b topics alter "__cons.*,$T-eu" -p 60 --dry-run
	out "Would alter topic $T-eu."
	err_has "skipping internal topic __consumer_offsets"
	run -5 kav_b topics alter '__cons.*' -p 60 --dry-run
	run -1 kav_b topics alter "__consumer_offsets,$T-eu" -p 60 --dry-run
	run -0 --separate-stderr kav_b topics alter "__consumer_offsets,$T-eu" -p 60 --dry-run --force
	out_has "Would alter topic __consumer_offsets."
	err_has "unreachable: __consumer_offsets is an internal topic"
	run -0 --separate-stderr kav_b kafka-topics --alter --topic '__cons.*' --partitions 60 --dry-run
	err_has "$warning"
}

@test "deleting, purging or growing a service's topic says what would break" {
	local name lost grown change

	improvement
	kav_b topics create "$T._schemas" "$T"-cdc-{config,offsets,status} "$T"-a-{changelog,repartition} \
		"$T-order-status" -p 1 --wait
	while IFS='|' read -r name lost grown; do
		echo 1 | kav_b producer "${name%% *}"
		for change in "delete:$lost" "purge:$lost" "alter -p 2:$grown"; do
			# shellcheck disable=SC2086  # a verb and its options
			run -0 --separate-stderr kav_b topics ${change%:*} "${name%% *}" --dry-run \
				--force </dev/null
			err_has "${change#*:}: $name"
		done
	done <<-END
		$T._schemas is|their ids would be lost|would no longer start
		$T-cdc-offsets looks like|configuration or progress|outdated offsets
		$T-a-changelog looks like|restore its state|partition of a changelog
		$T-a-repartition looks like|yet to process|state of keys
	END
	run -8 --separate-stderr kav_b apply - --topic "$T-a-changelog" --prune --dry-run \
		<<<"{version: 1, topics: []}"
	err_has "$T-a-changelog looks like"
	run -0 kav_b topics purge "$T-a-changelog" --before 0 --dry-run
	[[ $output != *warning* ]]
	run -0 kav_b topics delete "$T-order-status"
	out "Deleted topic $T-order-status."
	run -0 kav_b kafka-topics --delete --topic "$T-a-changelog"
	[[ $output != *warning* ]]
}

@test "a reserved topic, or by a pattern a service's, changes only with --force" {
	local line mode state=(topics describe "$T.*" --json) before

	improvement
	kav_b topics create "$T._schemas" "$T"-cdc-{config,offsets,status} "$T"-{a,b}-changelog \
		-p 1 --wait
	echo 1 | kav_b producer "$T._schemas"
	kav_b groups reset "$T-a" --create -t "$T-eu" --to-latest --execute
	before=$(kav_b "${state[@]}")
	for line in "topics delete $T._schemas" "topics purge $T._schemas" \
		"delete-records -t $T._schemas --before 1" "topics delete $T-cdc-.*" \
		"topics alter $T._schemas -p 2 --config retention.ms=-1" \
		"topics delete $T-.*-changelog" "topics alter $T-.*-changelog -p 2"; do
		for mode in --dry-run --yes; do
			# shellcheck disable=SC2086  # a command line
			run -1 --separate-stderr kav_b $line $mode
			err_has "refused without --force: "
		done
	done
	[ "$(kav_b "${state[@]}")" = "$before" ]
	[ "$(kav_b consumer "$T._schemas" --from-beginning --exit)" = 1 ]
	kav_b topics delete "$T-b-.*"
	kav_b topics delete "$T-a-changelog"
	kav_b topics delete "$T-cdc-.*" --force
	kav_b kafka-topics --delete --topic "$T._schemas"
}

@test "topics create: a number after a name is refused, unless --topic gives it" {
	local number=$RANDOM$RANDOM

	improvement
	run -2 --separate-stderr kav_b topics create "$T-new" "$number"
	err_has "write --partitions $number"
	run -5 kav_b topics describe "$T-new"
	run -0 kav_b topics create "$T-new" --topic "$number" --wait
	out_has "Created topic $number."
	kav_b topics delete "$number"
}

@test "topics purge: a compacted topic's refusal names the policy and a remedy" {
	improvement
	kav_b topics create "$T-table" -p 1 --config cleanup.policy=compact --wait
	kav_b producer "$T-table" --key k --value v
	run -1 --separate-stderr kav_b topics purge "$T-table"
	err_has "kavka configs set --topic $T-table cleanup.policy=compact,delete"
}

@test "apply --prune never takes the name of a declared or existing topic for a pattern" {
	local scoped="{version: 1, topicPattern: $T.e., topics: []}"
	local plan="- topic $T.e."$'\n'"Plan: 0 to create, 0 to update, 1 to delete."

	run -8 --separate-stderr kav_b apply - --prune --dry-run \
		<<<"{version: 1, topicPattern: $T-e., topics: [{name: $T-e.}]}"
	out_has "1 to create, 0 to update, 0 to delete."
	kav_b topics create "$T.e." -p 1 --wait
	run -8 --separate-stderr kav_b apply - --topic "$T.e." --prune --dry-run <<<"{version: 1, topics: []}"
	out "$plan"
	run -8 --separate-stderr kav_b apply - --topic '.*' --prune --dry-run <<<"$scoped"
	out "$plan"
	kav_b apply - --topic "$T.eu" --prune --dry-run <<<"$scoped"
}

@test "apply takes a topic name literally, in --topic and in topicPattern" {
	local plan="- topic $T.eu"$'\n'"Plan: 0 to create, 0 to update, 1 to delete."
	local scoped="{version: 1, topicPattern: $T.eu, topics: []}"

	run -8 --separate-stderr kav_b apply - --topic "$T.eu" --prune --dry-run \
		<<<"{version: 1, topics: [{name: $T-eu, config: {retention.ms: 1}}]}"
	out "$plan"
	run -8 --separate-stderr kav_b apply - --prune --dry-run <<<"$scoped"
	out "$plan"
	run -8 --separate-stderr kav_b apply - --topic '.*' --prune --dry-run <<<"$scoped"
	out "$plan"
}

@test "reassign takes a topic name literally" {
	kav_b topics delete "$T.eu" --wait
	run -5 kav_b reassign --topic "$T.eu" --replication-factor 1 --dry-run
	kav_b reassign --topic "($T.eu)" --replication-factor 1 --dry-run
}

@test "delete-records refuses an ambiguous age" {
	run ! kav_b delete-records -t "$T-eu" --before -6M
	out_has "-6M is ambiguous"
	kav_b delete-records -t "$T-eu" --before -6m
}

@test "a dry run of topics alter lists the topics" {
	run -0 kav_b topics alter "$T-e.*" -p 2 --dry-run
	out "Would alter topic $T-eu."
}

@test "an ambiguous retention is refused" {
	run ! kav_b configs alter "$T-eu" --add-config retention.ms=6M
	out_has "retention.ms=6M is ambiguous"
	run ! kav_b topics create "$T" --config retention.ms=6M
	run ! kav_b configs alter "$T-eu" --add-config retention.bytes=1.5
	kav_b configs alter "$T-eu" --add-config retention.ms=6m,retention.bytes=6M
	wait_for 20 has_overrides "$T-eu" "retention.bytes=6291456 retention.ms=360000"
}

@test "configs set: takes several topics and pairs as operands" {
	run -5 kav_b configs set "$T-eu" "$T-us" segment.ms=1h
	kav_b configs set "$T-eu" "$T.eu" retention.ms=1s cleanup.policy=compact,delete
	wait_for 20 has_overrides "$T-eu" "cleanup.policy=compact,delete retention.ms=1000"
	wait_for 20 has_overrides "$T.eu" "cleanup.policy=compact,delete retention.ms=1000"
}

@test "configs --dry-run: validates, lists the topics of a pattern and changes none" {
	run -0 kav_b configs set "$T.*" retention.ms=1s --dry-run
	out "$(printf 'Would update config for topic %s.\n' "$T-eu" "$T.eu")"
	run ! kav_b configs set "$T.*" retention.ms=soon --dry-run
	out_has "$T-eu: "
	out_has "$T.eu: "
	run -0 kav_b configs set --user alice producer_byte_rate=1MB --dry-run
	kav_b configs set "$T-eu" segment.ms=1h
	wait_for 20 has_overrides "$T-eu" segment.ms=3600000
}

@test "topics: every action takes several topics as operands" {
	kav_b topics alter "$T-eu" "$T.eu" -p 3 --wait
	run -0 kav_b topics describe "$T-eu" "$T.eu" --json --partition-size-limit-per-response 2
	[ "$(jq -sc '[.[].partitions[].elr]' <<<"$output")" = '[[],[],[],[],[],[]]' ]
	kav_b topics delete "$T-eu" "$T.eu" --wait
	run -0 kav_b topics list "$T-eu" "$T.eu"
	out ""
}

@test "--wait recognizes a config in the broker's spelling" {
	kav_b topics alter "$T-eu" --config min.cleanable.dirty.ratio=.50 --config preallocate=TRUE \
		--config 'cleanup.policy=compact, delete' --wait
	run -0 kav_b configs describe "$T-eu"
	out_has "preallocate=true"
}
