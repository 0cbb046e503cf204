#!/usr/bin/env bats
# kafka-streams-application-reset: resetting a Kafka Streams application.

load common

setup_file()
{
	suite_start
}

setup()
{
	fresh_name
}

reset()
{
	timeout 60 kafka-streams-application-reset --bootstrap-server "$BROKER" \
		--application-id "$T" "$@"
}

# The application $T has read 4 of the 10 records in $T-in, and has made topics for itself.
stopped_application()
{
	topics --create --topic "$T-in" --partitions 2
	topics --create --topic "$T-store-changelog"
	topics --create --topic "$T-count-repartition"
	seq 1 10 | put "$T-in" -p 0
	groups --group "$T" --topic "$T-in:0" --reset-offsets --to-offset 4 --execute
}

# What the application has committed: "PARTITION OFFSET" in each line.
committed()
{
	groups --describe --group "$T" 2>/dev/null | awk -v topic="$T-in" '$2 == topic { print $3, $4 }'
}

@test "streams-reset: back to the first records, without the internal topics" {
	stopped_application
	run --separate-stderr reset --input-topics "$T-in"
	expect 0
	out_has "Reset-offsets for input topics [$T-in]"
	out_has "Following input topics offsets will be reset to (for consumer group $T)"
	out_has "Topic: $T-in Partition: 0 Offset: 0"
	out_has "Topic: $T-in Partition: 1 Offset: 0"
	out_has "Deleting inferred internal topics ["
	[ "${lines[-1]}" = Done. ] || { show; false; }
	run committed
	out $'0 0\n1 0'
	run topics --list
	out_has "$T-in"
	[[ "$output" != *"$T-store-changelog"* && "$output" != *"$T-count-repartition"* ]] || { show; false; }
}

@test "streams-reset --dry-run: tells everything, does nothing" {
	stopped_application
	run --separate-stderr reset --input-topics "$T-in" --internal-topics "$T-store-changelog" --dry-run
	expect 0
	[ "${lines[0]}" = "----Dry run displays the actions which will be performed when running Streams Reset Tool----" ] ||
		{ show; false; }
	out_has "Topic: $T-in Partition: 0 Offset: 0"
	out_has "Deleting specified internal topics [$T-store-changelog]"
	run committed
	out "0 4"
	run topics --list
	out_has "$T-store-changelog"
	run --separate-stderr reset --dry-run
	out_has "No input or intermediate topics specified. Skipping seek."
}

@test "streams-reset: every way to say where to begin" {
	local place

	stopped_application
	printf '%s,0,3\n%s,1,99\n' "$T-in" "$T-in" >plan
	while read -r offset place; do
		# shellcheck disable=SC2086  # options and their values
		run --separate-stderr reset --dry-run --input-topics "$T-in" $place
		expect 0
		out_has "Topic: $T-in Partition: 0 Offset: $offset"
	done <<-END
	10 --to-latest
	10 --to-offset 11
	0 --shift-by -5
	0 --by-duration PT1H
	10 --to-datetime 2100-01-01T00:00:00.000
	3 --from-file plan
	END
	out_has "New offset (99) is higher than latest offset. Value will be set to 0"
	run --separate-stderr reset --input-topics "$T-in" --shift-by 2
	run committed
	out $'0 6\n1 0'
}

@test "streams-reset: topics that are not there are skipped, exit 1" {
	stopped_application
	run --separate-stderr reset --dry-run --input-topics "$T-in,nosuch" --intermediate-topics nope
	expect 1
	out_has $'Following input topics are not found, skipping them\nTopic: nosuch\n'
	out_has $'Following intermediate topics are not found, skipping them\nTopic:nope\n'
	out_has "Topic: $T-in Partition: 0 Offset: 0"
	out_has "Done."
}

@test "streams-reset: an intermediate topic is gone on with at its end" {
	stopped_application
	run --separate-stderr reset --intermediate-topics "$T-in"
	expect 0
	out_has "WARN: \`--intermediate-topics\` is deprecated and will be removed in a future release"
	out_has "Following intermediate topics offsets will be reset to end (for consumer group $T)"
	run committed
	out $'0 10\n1 0'
}

@test "streams-reset: an application at work must be stopped, or is thrown out by --force" {
	local member

	stopped_application
	kcat -q -X log_level=3 -b "$BROKER" -G "$T" "$T-in" >/dev/null 3>&- &
	member=$!
	wait_for 60 has_member
	run --separate-stderr reset --input-topics "$T-in"
	expect 1
	err_has "ERROR: java.lang.IllegalStateException: Consumer group '$T' is still active and has following members: "
	err_has "You can use option '--force' to remove active members from the group."
	# A member that was killed stays until its session ends.
	kill -9 "$member"
	wait "$member" || true
	run --separate-stderr reset --input-topics "$T-in" --force
	expect 0
	out_has "Force deleting all active members in the group: $T"
	run committed
	out $'0 0\n1 0'
}

has_member()
{
	groups --describe --group "$T" --members 2>/dev/null | grep -q rdkafka
}

@test "streams-reset: errors have exit 1" {
	topics --create --topic "$T-mine"
	run --separate-stderr reset --internal-topics "$T-mine"
	expect 1
	err_has "ERROR: java.lang.IllegalArgumentException: Invalid topic specified in the --internal-topics option."
	run --separate-stderr reset --input-topics "$T-mine" --to-datetime yesterday
	expect 1
	err_has "ERROR: Resetting offsets failed."
	err_has "ERROR: java.text.ParseException: Error parsing timestamp. It does not contain a 'T' according to ISO8601 format"
	echo "$T-mine,0" >plan
	run --separate-stderr reset --input-topics "$T-mine" --from-file plan
	expect 1
	err_has "ERROR: java.text.ParseException: Reset plan CSV file is not following the format \`TOPIC,PARTITION,OFFSET\`."
	usage_error "Missing required option(s) [application-id]" \
		kafka-streams-application-reset --bootstrap-server "$BROKER"
	usage_error "Option \"[to-earliest]\" can't be used with option \"[to-latest]\"" \
		reset --to-latest --to-earliest
}

@test "streams-reset: an empty argument is not an absent option" {
	topics --create --topic "$T-store-changelog"
	run --separate-stderr reset --internal-topics ''
	expect 1
	err_has "Invalid topic specified in the --internal-topics option."
	run --separate-stderr reset --input-topics '' --dry-run
	expect 1
	out_has "Following input topics are not found"
}

# ---- kavka's own ------------------------------------------------------------------------------

own()
{
	run --separate-stderr "$KAVKA_BIN" streams-reset --bootstrap-server "$BROKER" "$@"
}

@test "streams-reset: under kavka's name a dry run with --force leaves the members" {
	local member

	improvement
	stopped_application
	kcat -q -X log_level=3 -b "$BROKER" -G "$T" "$T-in" >/dev/null 3>&- &
	member=$!
	wait_for 60 has_member
	own "$T" --input-topics "$T-in" --force --dry-run
	expect 0
	err_has "would remove the members"
	# So does a real run whose plan fails.
	own "$T" --input-topics nosuch --force
	expect 5
	out ""
	has_member
	own "$T" --input-topics "$T-in" --dry-run
	expect 1
	err_has "kavka streams-reset: group $T is in use (Stable): stop its members first: "
	kill "$member"
	wait "$member" || true
}

@test "streams-reset: kavka's name, JSON, and true exit codes" {
	improvement
	stopped_application
	own "$T" --input-topics "$T-in" --shift-by -1 --internal-topics "$T-store-changelog" --json
	expect 0
	out "{\"group\":\"$T\",\"topic\":\"$T-in\",\"partition\":0,\"newOffset\":3,\"executed\":true,\"oldOffset\":4}
{\"group\":\"$T\",\"topic\":\"$T-in\",\"partition\":1,\"newOffset\":0,\"executed\":true,\"oldOffset\":null}
{\"internalTopic\":\"$T-store-changelog\",\"deleted\":true}"
	own "$T" --input-topics nosuch --dry-run
	expect 5
	err "kavka streams-reset: topic nosuch does not exist"
	own "$T" --internal-topics "$T-in"
	expect 1
	err "kavka streams-reset: $T-in is not an internal topic of application $T"
	own --input-topics "$T-in"
	expect 2
	err "kavka streams-reset: --application-id is missing (see kavka help streams-reset)"
}

@test "streams-reset: an empty --internal-topics does not delete all of them" {
	improvement
	run --separate-stderr "$KAVKA_BIN" streams-reset -b "$BROKER" "$T" --internal-topics ''
	expect 2
	err_has "--internal-topics: the list is empty"
}

@test "streams-reset: the topics of an application with a longer id are not deleted" {
	improvement
	stopped_application
	topics --create --topic "$T-v2-store-changelog"
	groups --group "$T-v2" --topic "$T-in:0" --reset-offsets --to-offset 4 --execute
	own "$T" --input-topics "$T-in"
	expect 1
	err_has "$T-v2-store-changelog may belong to application $T-v2"
	err_has "match no other application: "
	[ "$(committed)" = "0 4" ]
	[ "$(topics --list --topic "$T-.*" | wc -l)" = 4 ]
	run -0 reset --dry-run
	out_has "$T-v2-store-changelog"
	own "$T" --internal-topics "$T-count-repartition"
	expect 0

	# Now only the store v2-store explains that name, and the next group would have a store without a name.
	groups --group "$T-v2" --delete
	groups --group "$T-store" --topic "$T-in:0" --reset-offsets --to-offset 4 --execute
	own "$T"
	expect 0
	wait_for 30 lacks_line "$T-v2-store-changelog" topics --list
}

@test "streams-reset: nothing is changed if an input topic is mistyped" {
	improvement
	stopped_application
	own "$T" --input-topics "$T-in,nosuch"
	expect 5
	own "$T" --input-topics '' --dry-run
	expect 0
	# Most applications have no intermediate topics.
	own "$T" --input-topics "$T-in" --intermediate-topics '' --dry-run
	expect 0
	run committed
	out "0 4"
	topics --describe --topic "$T-store-changelog"
}

@test "streams-reset, groups reset: an invalid position is refused before anything else" {
	improvement
	stopped_application
	own "$T" --to-datetime soon
	expect 2
	err_has "--to-datetime: invalid time 'soon'"
	run topics --list
	out_has "$T-store-changelog"
	run --separate-stderr kav groups reset "$T-none" --to soon -b "$BROKER"
	expect 2
}

@test "streams-reset: only the application's lines of a file count" {
	improvement
	stopped_application
	printf '%s\n' "y,$T-in,"{0,1}",1" "z,$T-in,"{0,1}",9" >other.csv
	own "$T" --input-topics "$T-in" --from-file other.csv
	expect 1
	err_has "groups y and z differ in $T-in-0"
	printf '%s\n' "$T,$T-in,0,2" "$T,$T-in,1,0" | cat - other.csv >all.csv
	own "$T" --input-topics "$T-in" --from-file all.csv
	expect 0
	[ "$(committed | sort)" = $'0 2\n1 0' ]
	printf '%s\n' "old,$T-in,0,1" {old,older}",$T-in,1,0" >renamed.csv
	own "$T" --input-topics "$T-in" --from-file renamed.csv
	expect 0
	err_has "has no offsets for group $T"
	[ "$(committed | sort)" = $'0 1\n1 0' ]
}
