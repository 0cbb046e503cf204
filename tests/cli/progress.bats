#!/usr/bin/env bats
# If these fail: a job that runs again days later repeats or skips records without a warning.
# bats file_tags=slow
# shellcheck disable=SC2154 # common.bash and bats set them

load common
load connect

setup_file()
{
	use_tools
}

setup()
{
	improvement
	fresh_name
	shifted=()
}

teardown()
{
	[ -z "${follower:-}" ] || { kill -KILL "$follower" && wait "$follower"; } 2>/dev/null || true
	workers_stop
	[ ! -d other ] || "$support_dir/kavka-broker" stop other
	"$support_dir/broker" stop broker
}

kavka() { timeout 100 "${shifted[@]}" "$KAVKA_BIN" "$@" -b "$BROKER"; }

start()
{
	BROKER=$("${shifted[@]}" "$support_dir/broker" start broker log.retention.ms=-1 \
		offsets.retention.check.interval.ms=100 log.cleaner.backoff.ms=100 "$@")
	kavka topics create src --partitions 2 --wait --quiet
}

# As start, but the broker and the commands see the date that `clock` sets.
start_shifted()
{
	local library=(/usr/lib/*/faketime/libfaketimeMT.so.1)

	[ "$KAVKA_BROKER" = kavka ] || skip "only kavka's broker runs under libfaketime"
	! is_sanitized || skip "sanitizers intercept the same functions as libfaketime"
	[ -f "${library[0]}" ]
	clock +0
	shifted=(env "LD_PRELOAD=${library[0]}" "FAKETIME_TIMESTAMP_FILE=$PWD/clock" NO_FAKE_STAT=1
		FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0)
	start
}

clock() { echo "$1" >clock.new && mv clock.new clock; }

# commit GROUP OFFSET METADATA [RETENTION-MS]: for src-0, as another client.
commit()
{
	kavka api OffsetCommit --version 4 --coordinator "$1" --json "{\"groupId\": \"$1\",
		\"retentionTimeMs\": ${4:--1}, \"topics\": [{\"name\": \"src\",
		\"partitions\": [{\"committedOffset\": $2, \"committedMetadata\": \"$3\"}]}]}" |
		jq -ne 'input.topics[0].partitions[0].errorCode == 0'
}

# metadata GROUP: of its offset for src-0.
metadata()
{
	kavka api OffsetFetch --version 7 --coordinator "$1" --json "{\"groupId\": \"$1\",
		\"topics\": [{\"name\": \"src\", \"partitionIndexes\": [0]}]}" |
		jq -r '.topics[0].partitions[0].metadata'
}

# later SHIFT: sets the clock, and waits until the broker has checked all groups for expiry.
later()
{
	clock "$1"
	for _ in 1 2; do
		commit canary 0 '' 1
		wait_for 60 lacks_line canary kavka groups list
	done
}

# letter VALUE [PARTITION]: a record for src, which is also a dead letter of the topic origin.
letter()
{
	kavka producer src -p "${2:-0}" --header kafka_dlt-original-topic=origin --value "$1"
}

# work GROUP [OPTION...]: appends the records to a file of that name.
work() { kavka consumer src --exit --quiet --exec "cat >>$1" --group "$@"; }

values() { got "$1" | sort | xargs; }

silently()
{
	run --separate-stderr "$@"
	expect 0
	err ""
}

@test "progress: each job is exact after a weekend, eight days and a year" {
	run_jobs()
	{
		silently work oldest --from-beginning
		silently work newest
		silently work static --command-property group.instance.id=one
		silently kavka copy src --to-origin --quiet
		silently kavka copy src near --quiet
		silently kavka copy src far --quiet --to "$BROKER"
		# Transactions would cause a warning about markers between old records.
		silently kavka migrate -t src --to "$other" --exclude groups --no-transactions --quiet
		silently kavka backup saved -t src --exclude groups --quiet
		silently kavka restore saved --as restored --no-transactions --quiet
	}
	local count=1 name shift other

	start_shifted
	other=$("${shifted[@]}" "$support_dir/broker" start other log.retention.ms=-1)
	kavka topics create origin --wait --quiet
	run_jobs
	letter 1 1
	run_jobs
	for shift in +3d +11d +376d; do
		letter $((++count))
		later "$shift"
		run_jobs
	done
	# Only the idle run keeps the offsets from expiring.
	later +741d
	run_jobs
	letter 5
	later +1106d
	run_jobs
	for name in oldest newest static; do
		[ "$(xargs <"$name")" = "1 2 3 4 5" ]
	done
	for name in origin near far restored; do
		[ "$(values "$name")" = "1 2 3 4 5" ]
	done
	[ "$(BROKER=$other values src)" = "1 2 3 4 5" ]
}

@test "progress: a running consumer renews the offset of a quiet partition" {
	is_renewed() { [ "$(metadata quiet)" = "" ]; }

	start_shifted
	letter 1
	"${shifted[@]}" "$KAVKA_BIN" consumer src -p 0 -G quiet --from-beginning -b "$BROKER" \
		--command-property auto.commit.interval.ms=50 3>&- &
	follower=$!
	wait_for 60 kavka wait --once -g quiet --caught-up
	commit quiet 1 old
	clock +5d
	wait_for 20 is_renewed
	kill -KILL "$follower"
	later +10d
	kavka wait --once -g quiet --caught-up
}

@test "progress: a Connect sink renews the offset of a quiet partition" {
	has_commit_after()
	{
		kavka consumer __consumer_offsets --since "$1" --exit --grep-key src -f '%o\n' | grep .
	}

	start_shifted
	letter 1
	CONNECT=$("${shifted[@]}" "$support_dir/connect-worker" start "$(worker_dir one)" standalone "$BROKER")
	export CONNECT
	connector_put sink connector.class=FileStreamSink "file=$PWD/lines" topics=src
	wait_for 60 kavka wait --once -g connect-sink --caught-up
	clock +5d
	wait_for 60 has_commit_after "$(date -d '4 days' +%s000)"
}

@test "progress: a copy whose offsets have expired is refused" {
	start_shifted
	letter 1
	silently kavka copy src dst --quiet --keep-progress 0
	[[ $(metadata kavka-copy.src.dst) == kavka-job*last=* ]]
	later +3d
	silently kavka copy src dst --quiet --keep-progress 0
	[ "$(values dst)" = 1 ]
	later +11d
	run -1 --separate-stderr kavka copy src dst --quiet
	err_has "has no progress"
}

@test "progress: a failed run keeps what it has committed, and no more" {
	start_shifted
	letter 1
	letter 2
	run -1 kavka consumer src -G job --from-beginning --exit --exec 'grep -q 1'
	run -7 kavka copy src dst --keep-progress 30d --transaction-records 1 --format '%s\n' \
		--pipe 'grep 1 || exit 3'
	later +8d
	silently work job --from-beginning
	[ "$(cat job)" = 2 ]
	silently kavka copy src dst --quiet --offset stored
	[ "$(values dst)" = "1 2" ]
}

@test "progress: --keep-progress sets the time, and 0 leaves it to the broker" {
	start_shifted
	work month --keep-progress 30d
	work week --keep-progress 0
	later +8d
	[ "$(kavka groups list)" = month ]
	later +31d
	lacks_line month kavka groups list
}

# The commands that set a job's offsets. Each moves the group $1 to offset 1 of src-0.
# MirrorMaker is in connect-mirror.bats. Share groups and the lab's progress have no jobs.
set_by_topic() { kavka groups reset --create "$1" --topic src:0 --to-offset 1 --execute; }
set_by_shift() { kavka groups reset "$1" --shift-by -1 --execute; }
set_by_file() { kavka groups reset "$1" --from-file <(echo src,0,1) --execute; }
set_by_streams() { kavka streams-reset "$1" --input-topics src --to-offset 1; }
set_by_restore() { kavka restore saved --offsets-only --group "$1"; }
set_by_apache()
{
	kafka-consumer-groups --bootstrap-server "$BROKER" --reset-offsets --group "$1" \
		--topic src:0 --to-offset 1 --execute
}
set_by_connect()
{
	local name=${1#connect-}

	rest POST /connectors "{\"name\": \"$name\", \"initial_state\": \"STOPPED\",
		\"config\": $(config_json connector.class=FileStreamSink topics=src)}"
	rest PATCH "/connectors/$name/offsets" '{"offsets": [{"offset": {"kafka_offset": 1},
		"partition": {"kafka_topic": "src", "kafka_partition": 0}}]}'
	grep "group $1 belongs" "$(worker_dir one)/log" >&2
}

# offset_of GROUP: in src-0.
offset_of()
{
	kavka api OffsetFetch --version 7 --coordinator "$1" --json "{\"groupId\": \"$1\",
		\"topics\": [{\"name\": \"src\", \"partitionIndexes\": [0]}]}" |
		jq '.topics[0].partitions[0].committedOffset'
}

@test "progress: every command that sets a dormant job's offsets keeps them for 400 days" {
	run_jobs()
	{
		for name in "${names[@]}"; do
			case $name in
			*-exec) work "$name" --from-beginning ;;
			*-copy) kavka copy src "$name" -G "$name" --keep-progress 30d --quiet ;;
			esac
		done
	}
	local names=({topic,shift,file,streams,restore,apache,connect}-{exec,copy}) name other

	start_shifted
	other=$("${shifted[@]}" "$support_dir/broker" start other log.retention.ms=-1 \
		offsets.retention.check.interval.ms=100)
	worker_start one standalone
	letter 1
	run_jobs
	kavka backup saved --topic src --quiet
	letter 2
	run_jobs
	later +10d
	for name in "${names[@]}"; do
		run -0 --separate-stderr "set_by_${name%-*}" "$name"
		if [[ $name == apache-* ]]; then
			err ""
		else
			err_has "group $name belongs to a job: its offsets expire in 400 days"
		fi
	done
	run -0 --separate-stderr kavka migrate -t src --to "$other" --no-transactions
	err_has "group topic-copy belongs to a job: its offsets expire in 400 days"
	run -0 --separate-stderr set_by_topic plain
	[[ $stderr != *expire* ]]
	[ "$(metadata plain)" = "" ]

	later +409d
	BROKER=$other later +409d
	for name in "${names[@]}"; do
		[ "$(offset_of "$name") $(BROKER=$other offset_of "$name")" = "1 1" ]
		# One tag, which is valid for this offset.
		[[ $(metadata "$name") == retained=1,-1,* && $(metadata "$name") != ?*retained=* ]]
	done
	[ "$(offset_of plain)" = -1 ]
	names=(shift-exec shift-copy)
	run_jobs
	[ "$(xargs <shift-exec) / $(values shift-copy)" = "1 2 2 / 1 2 2" ]
	BROKER=$other silently work topic-exec
	[ "$(xargs <topic-exec)" = "1 2 2" ]
	later +411d
	[ "$(offset_of topic-exec)" = -1 ]
}

@test "progress: a reset or migration warns if the broker refuses the job's retention" {
	# Enough for this tag, but not for a new one with the cluster's id.
	local tag="retained=0,0,AAAAAAAAAAAAAAAAAAAAAQ,old " other

	start offset.metadata.max.bytes=45
	# Apache's test brokers share a cluster id, which migrate refuses.
	other=$("$support_dir/kavka-broker" start other offset.metadata.max.bytes=10)
	letter 1
	wait_for 60 commit job 0 "$tag"
	run -0 --separate-stderr kavka migrate -t src --to "$other" --quiet
	err_has "warning: group job belongs to a job, but the broker refused a retention time"
	[ "$(BROKER=$other offset_of job)" = 0 ]
	run -0 --separate-stderr kavka groups reset job --to-latest --execute --quiet
	err_has "warning: group job belongs to a job, but the broker refused a retention time"
	[ "$(offset_of job),$(metadata job)" = 1, ]
}

@test "progress: --keep-progress needs a unit, and warns where it has no effect" {
	start
	run -2 --separate-stderr work job --keep-progress 30
	err_has "invalid duration '30'"
	run -0 --separate-stderr work job --keep-progress 30d -p 0
	err_has "no effect unless the run joins a group"
	run -0 --separate-stderr work job --keep-progress 30d --command-property group.protocol=consumer
	err_has "no effect with group.protocol=consumer"
	silently work job -p 0
	[ "$(metadata job)" = "" ]
}

@test "progress: a broker that refuses the last commit does not fail the run" {
	start offset.metadata.max.bytes=10
	letter 1
	silently work job --from-beginning
	silently work job --from-beginning
	[ "$(cat job)" = 1 ]
	run -0 --separate-stderr work job --keep-progress 30d
	err_has "warning: the broker refused --keep-progress"
}

@test "progress: a copy warns once if the broker refuses --keep-progress" {
	# Enough for the job's record, but not for the tag as well.
	start offset.metadata.max.bytes=190
	run -0 --separate-stderr kavka copy src dst --keep-progress 30d --quiet
	err_has "warning: the broker refused --keep-progress"
	[ "${#stderr_lines[@]}" = 1 ]
}

@test "progress: only an explicit --keep-progress shortens the broker's retention" {
	start offsets.retention.minutes=$((401 * 24 * 60))
	silently work job
	[ "$(metadata job)" = "" ]
	silently kavka copy src --to-origin -G copy --quiet
	[[ $(metadata copy) == kavka-job* ]]
	silently work job --keep-progress 400d
	[[ $(metadata job) == retained=* ]]
}

@test "progress: an offset that was committed to a re-created topic skips none of its records" {
	local of_job of_copy

	start
	letter 1
	work job --from-beginning
	kavka copy src dst -G copy --keep-progress 30d
	of_job=$(metadata job) of_copy=$(metadata copy)
	kavka topics delete src
	wait_for 60 kavka topics create src --partitions 2 --wait
	letter 2
	letter 3
	commit job 1 "$of_job"
	commit copy 1 "$of_copy"
	run -0 --separate-stderr work job
	err_has "src-0: the topic was deleted and created again"
	[ "$(xargs <job)" = "1 2 3" ]
	run -1 kavka copy src dst -G copy
	out_has "has no progress"
	kavka copy src dst -G copy --offset beginning
	[ "$(values dst)" = "1 2 3" ]
}

@test "progress: jobs continue in a topic that was deleted and restored" {
	start
	letter 1
	work job --from-beginning
	kavka copy src dst --keep-progress 30d
	letter 2
	kavka backup saved --topic src
	grep -rq mirrored saved
	grep -rq retained saved
	kavka topics delete src
	wait_for 60 lacks_line src kavka topics list
	kavka restore saved
	silently work job --from-beginning
	[ "$(xargs <job)" = "1 2" ]
	silently kavka copy src dst --quiet
	[ "$(values dst)" = "1 2" ]
}

start_compacted()
{
	start_shifted
	kavka configs --alter --topic src \
		--add-config cleanup.policy=compact,segment.ms=1,min.cleanable.dirty.ratio=0
	kavka producer src -p 0 --key gone --value 1
}

# lacks KEY VALUE: rolls the segment, and tests whether compaction has removed that record.
lacks()
{
	kavka producer src -p 0 --key busy --value 1
	lacks_line "$1:$2" got src -f '%k:%s\n'
}

# Appends offsets, and waits until compaction has removed one of them.
add_gap()
{
	kavka producer src -p 0 --key busy --value old
	wait_for 60 lacks busy old
}

@test "tombstones: a copy that has missed one fails once" {
	start_compacted
	silently kavka copy src dst --quiet
	kavka producer src -p 0 --key gone --tombstone </dev/null
	add_gap
	clock +3d
	wait_for 60 lacks gone ''
	run -7 --separate-stderr kavka copy src dst --quiet
	err_has "src was compacted while the copy was behind"
	[ "${#stderr_lines[@]}" = 1 ]
	add_gap
	silently kavka copy src dst --quiet
}

@test "tombstones: no warning for a first, idle or nightly run, or without compacted offsets" {
	start_compacted
	add_gap
	clock +72h
	silently kavka copy src dst --quiet
	clock +144h
	kavka producer src -p 0 --key new --value 1
	silently kavka copy src dst --quiet
	clock +216h
	silently kavka copy src dst --quiet
	add_gap
	clock +241h
	run -0 --separate-stderr kavka copy src dst
	err_has "copy: src was compacted"
}

# parse_record GROUP: sets `last`, `caught_up` (seconds) and `stamp`, which is the rest.
parse_record()
{
	local text

	text=$(metadata "$1")
	[[ $text =~ (kavka-job.*layout=[a-z]+)(\ last=[0-9,]+)?(\ caught-up=([0-9]+))? ]] || return
	stamp=${BASH_REMATCH[1]} last=${BASH_REMATCH[2]} caught_up=$((BASH_REMATCH[4] / 1000))
}

@test "tombstones: the time is stored only for a compacted topic, also after 2038" {
	local plain earliest=$((EPOCHSECONDS + 7000 * 86400))

	start_shifted
	clock +7000d
	kavka producer src -p 0 --key gone --value 1
	kavka copy src dst -G copy
	parse_record copy
	[ "$caught_up" = 0 ]
	plain=$last$stamp
	kavka configs --alter --topic src --add-config cleanup.policy=compact
	kavka copy src dst -G copy
	kavka copy src dst -G copy
	[ "$(values dst)" = 1 ]
	parse_record copy
	[ "$last$stamp" = "$plain" ]
	((caught_up >= earliest && caught_up < earliest + 86400))
	kavka copy src dst -G tail --offset end
	parse_record tail
	[ -z "$last" ]
	((caught_up >= earliest))
}

@test "tombstones: an offset without a time, or with an unknown field, causes no warning" {
	start_compacted
	kavka copy src dst -G copy
	parse_record copy
	commit copy 1 "$stamp unknown=1$last"
	add_gap
	clock +3d
	silently kavka copy src dst -G copy --quiet
}

@test "tombstones: a copy that follows an idle topic stays caught up" {
	is_caught_up_after() { parse_record copy && ((caught_up > $1)); }

	start_compacted
	"${shifted[@]}" "$KAVKA_BIN" copy src dst -G copy --follow -b "$BROKER" 3>&- &
	follower=$!
	wait_for 60 is_caught_up_after 0
	clock +3d
	wait_for 60 is_caught_up_after "$(date -d '2 days' +%s)"
	kill "$follower"
	wait "$follower" || true
	follower=
	add_gap
	silently kavka copy src dst -G copy --quiet
}
