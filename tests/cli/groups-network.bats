#!/usr/bin/env bats
# groups and wait over a slow link and during outages. The cases are in groups_network.py.
# bats file_tags=slow

load common

setup_file()
{
	use_tools
}

setup()
{
	improvement
}

scenario()
{
	python3 -B "$BATS_TEST_DIRNAME/groups_network.py" "Groups.test_$1" 3>&-
}

@test "groups: round trips do not grow with each group" {
	scenario round_trips
}

@test "the download for a named topic or group does not grow with unrelated ones" {
	python3 -B "$BATS_TEST_DIRNAME/download_size.py" 3>&-
}

@test "the terminal summaries of 2,000 groups are complete 300 ms away" {
	scenario distant_summaries
}

@test "groups and wait find no fault in a healthy cluster 600 ms away" {
	scenario distant
}

@test "groups: a frozen broker hides only its own groups and partitions" {
	scenario frozen_broker
}

@test "groups: a partition without a leader is not waited for" {
	scenario offline_partition
}

@test "groups: an offline coordinator is noticed without Describe on __consumer_offsets" {
	scenario offline_partition_of_a_hidden_topic
}

@test "groups: thousands of commits and deletions share a round trip" {
	scenario round_trips_of_many_groups
}
