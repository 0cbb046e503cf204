#!/usr/bin/env bats
# MirrorMaker 2 between two brokers: records arrive unchanged, remote topics follow their sources,
# and no group skips a record after a failover.
# bats file_tags=slow

# support_dir is of env.sh; teardown runs in the subshell of its test.
# shellcheck disable=SC2154,SC2030,SC2031
load common
load connect

MIRROR=org.apache.kafka.connect.mirror

setup_file()
{
	local settings=(allow.everyone.if.no.acl.found=true auto.create.topics.enable=false
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
		super.users=User:ANONYMOUS group.initial.rebalance.delay.ms=0
		group.min.session.timeout.ms=1000)

	suite_start "${settings[@]}"
	other_start "${settings[@]}"
}

teardown_file()
{
	[ -z "${OTHER:-}" ] || "$support_dir/broker" stop "$BATS_FILE_TMPDIR/other"
	suite_stop
}

# Each test has aliases of its own, and so its own internal topics.
setup()
{
	improvement
	fresh_name
	A=a$BATS_TEST_NUMBER B=b$BATS_TEST_NUMBER
	pids=()
}

teardown()
{
	[ "${#pids[@]}" -eq 0 ] || kill -KILL "${pids[@]}" 2>/dev/null || true
	[ ! -d source ] || "$support_dir/broker" stop "$PWD/source" || true
	[ ! -d lab ] || lab reset || true
	[ ! -e log ] || tail -n 40 log
	workers_stop
}

# a COMMAND ARGS..., b COMMAND ARGS...: on either cluster.
a()
{
	timeout 120 "$KAVKA_BIN" "$1" --bootstrap-server "$BROKER" "${@:2}"
}

b()
{
	BROKER=$OTHER a "$@"
}

lab()
{
	"$KAVKA_BIN" lab "$@" --dir lab 3>&-
}

# configure KEY=VALUE...: a flow from A to B, with Apache's sample file as the model.
configure()
{
	local name

	{
		cat <<-END
			clusters = $A, $B
			$A.bootstrap.servers = $BROKER
			$B.bootstrap.servers = $OTHER
			$A->$B.enabled = true
			topics = .*$T.*
			groups = $T.*
			offset.storage.partitions = 1
			status.storage.partitions = 1
			heartbeats.replication.enabled = false
			emit.heartbeats.enabled = false
			$B.offset.flush.interval.ms = 200
			$B.heartbeat.interval.ms = 500
			$B.scheduled.rebalance.max.delay.ms = 0
		END
		for name in '' {checkpoints,heartbeats,offset-syncs}.topic. \
			{offset,status,config}.storage.; do
			echo "${name}replication.factor = 1"
		done
		for name in refresh.{topics,groups} sync.topic.{configs,acls} emit.checkpoints \
			sync.group.offsets; do
			echo "$name.interval.seconds = 1"
		done
		printf '%s\n' "$@"
	} >mm2.properties
}

start()
{
	connect-mirror-maker mm2.properties "$@" >>log 2>&1 3>&- 5>&- &
	maker=$!
	pids+=("$maker")
}

stop()
{
	kill -TERM "$maker"
	wait "$maker"
}

# numbers SIDE FIRST LAST OPTIONS...: as keys and values.
numbers()
{
	seq "$2" "$3" | sed 's/.*/&:&/' | "$1" producer --topic "$T" -K : --quiet "${@:4}"
}

# records SIDE TOPIC: all but the offsets.
records()
{
	"$1" consumer --topic "$2" --from-beginning -e -q --isolation-level read_committed \
		--output hex | sort -s -t $'\t' -k 5,5
}

has_topic()
{
	"$1" topics --list | grep -qxF "$2"
}

is_same()
{
	has_topic b "$1" && [ "$(records a "$T")" = "$(records b "$1")" ]
}

# await_copy [REMOTE-TOPIC]
await_copy()
{
	wait_for 90 is_same "${1:-$A.$T}"
}

# prints TEXT COMMAND...
prints()
{
	[ "$("${@:2}")" = "$1" ]
}

values()
{
	has_topic "$1" "$2" || return
	"$1" consumer --topic "$2" --from-beginning -e -q --isolation-level read_committed |
		paste -sd' '
}

# set_group SIDE GROUP TOPIC OFFSET
set_group()
{
	"$1" groups --reset-offsets --create --group "$2" --topic "$3:0" --to-offset "$4" --execute >/dev/null
}

remote_offset()
{
	b groups --describe --group "$1" | awk -v topic="$A.$T" '$2 == topic { print $4 }'
}

# next_value GROUP: what the group would read first on the target.
next_value()
{
	b consumer --topic "$A.$T" --partition 0 --offset "$(remote_offset "$1")" -e -q -c 1
}

remote_configs()
{
	b configs --describe --topic "$A.$T" | awk '/sensitive=/ { print $1 }' | sort | paste -sd' '
}

has_ended_at()
{
	[ "$("$1" offsets --topic "$2" --json | jq -s 'map(.offset) | add')" -ge "$3" ]
}

@test "mirror-maker: committed records keep their partition, headers and time, once across a restart" {
	a topics create "$T" -p 3 --config retention.ms=-1
	numbers a 1 3000 -H h=v --command-property compression.type=zstd
	numbers a 3001 3010 --transactional-id "$T" -T 0000000001000
	a producer --topic "$T" --key gone --tombstone --quiet </dev/null
	mkfifo input
	"$KAVKA_BIN" producer -b "$BROKER" "$T" --transactional-id "$T" --sync --quiet <input 3>&- &
	pids+=($!)
	exec 5>input
	echo aborted >&5
	wait_for 60 eval "a consumer $T --from-beginning -e -q --isolation-level read_uncommitted |
		grep -x aborted"
	kill -KILL "${pids[-1]}"
	exec 5>&-
	numbers a 3011 3012 --transactional-id "$T"
	configure tasks.max=2 "$A.consumer.enable.auto.commit=true"
	start
	await_copy
	stop
	numbers a 4000 4100
	start
	await_copy
	stop
	[ "$(records b "$A.$T" | wc -l)" -eq 3114 ]
	grep -q 'batch by batch' log
	run -1 grep -E 'WARN|ERROR' log
	b consumer "mm2-offsets.$A.internal" --from-beginning -e -q -f '%k\n' |
		grep -qxF "[\"MirrorSourceConnector\",{\"cluster\":\"$A\",\"partition\":2,\"topic\":\"$T\"}]"
}

@test "mirror-maker: a topic that was created again during a stop is replicated from its beginning" {
	a topics create "$T" -p 1
	numbers a 1 2
	configure
	start
	await_copy
	stop
	a topics --delete --topic "$T"
	a topics create "$T" -p 1
	numbers a 3 6
	start
	wait_for 90 has_ended_at b "$A.$T" 3
	stop
	[ "$(values b "$A.$T")" = "1 2 3 4 5 6" ]
	# This one ends at the stored offset.
	a topics --delete --topic "$T"
	a topics create "$T" -p 1
	numbers a 7 10
	start
	wait_for 90 prints "1 2 3 4 5 6 7 8 9 10" values b "$A.$T"
}

@test "mirror-maker: an unclean election during a stop neither skips nor repeats records" {
	lab up 2 --controllers 1 --port 0 --direct --no-profile --config kavka.shards=1
	BROKER=$(lab ps --json | jq -rs 'map(select(.node == 1 or .node == 2).address) | join(",")')
	a topics --create --topic "$T" --replica-assignment 1:2 --config min.insync.replicas=1
	numbers a 1 2
	lab stop 2
	numbers a 3 4
	configure
	start
	await_copy
	stop
	lab stop 1
	lab start 2
	wait_for 60 a elect --election-type unclean --topic "$T" --partition 0
	numbers a 5 7
	start
	wait_for 90 has_ended_at b "$A.$T" 5
	stop
	[ "$(values b "$A.$T")" = "1 2 3 4 5 6 7" ]
}

has_source_offset()
{
	b consumer --topic "mm2-offsets.$A.internal" --from-beginning -e | grep "\"offset\":$1,"
}

@test "mirror-maker: an offline partition of the target does not hold up other topics" {
	lab up 2 --controllers 1 --port 0 --direct --no-profile --config kavka.shards=1 \
		--config min.insync.replicas=1
	OTHER=$(lab ps --json | jq -r 'select(.node == 1).address')
	a topics create "$T" -p 1
	a topics create "$T-offline" -p 1
	b topics create "$A.$T" --replica-assignment 1 --wait
	b topics create "$A.$T-offline" --replica-assignment 2 --wait
	numbers a 1 2
	configure {offset,status,config}.storage.replication.factor=2
	start
	await_copy
	lab stop 2
	T=$T-offline numbers a 1 1
	wait_for 90 grep -q 'offsets wait for' log
	numbers a 3 4
	await_copy
	wait_for 90 has_source_offset 3
}

@test "mirror-maker: records that were deleted before their replication are reported" {
	a topics create "$T" -p 1
	numbers a 0 1
	configure
	start
	await_copy
	stop
	numbers a 2 5
	echo "{\"partitions\":[{\"topic\":\"$T\",\"partition\":0,\"offset\":4}],\"version\":1}" >cut.json
	a delete-records --offset-json-file cut.json
	start
	wait_for 90 prints "0 1 4 5" values b "$A.$T"
	grep -q "WARN.*$T-0: offsets 2 to 3 were deleted before they were replicated" log
}

@test "mirror-maker: remote topics follow the partitions, configs and ACLs of the selected topics" {
	a topics create "$T" -p 1 --config retention.ms=86400001 --config min.insync.replicas=1 \
		--config segment.ms=86400002
	a topics create "$T-private" -p 1
	a topics create "$T-secret" -p 1
	a acls --add --topic "$T" --allow-principal User:all --operation All
	a acls --add --topic "$T" --allow-principal User:writer --operation Write
	a acls --add --topic "$T" --deny-principal User:denied --operation Write
	configure "topics.exclude=.*-private" "topics.blacklist=.*-secret"
	start
	await_copy
	[ "$(remote_configs)" = "retention.ms=86400001 segment.ms=86400002" ]
	a configs --alter --topic "$T" --delete-config segment.ms --add-config retention.ms=86400003
	a topics --alter --topic "$T" --partitions 3
	a topics create "$T-new" -p 1
	numbers a 1 5 --partition 2
	await_copy
	wait_for 60 has_topic b "$A.$T-new"
	wait_for 60 prints retention.ms=86400003 remote_configs
	run -0 b acls --list --topic "$A.$T"
	out_has "principal=User:all, host=*, operation=READ, permissionType=ALLOW"
	out_has "principal=User:denied, host=*, operation=WRITE, permissionType=DENY"
	[[ "$output" != *User:writer* ]]
	run ! has_topic b "$A.$T-private"
	run ! has_topic b "$A.$T-secret"
}

@test "mirror-maker: a topic that cannot be created does not hold up the others" {
	local long

	long=$T$(printf '%0*d' $((249 - ${#T})) 0)
	a topics create "$long" -p 1
	a topics create "$T" -p 1
	numbers a 1 5
	configure
	start
	await_copy
	grep -q "WARN.*creating topic $A.$long" log
}

@test "mirror-maker: in an active/active pair, records and heartbeats do not return" {
	a topics create "$T" -p 1
	b topics create "$T" -p 1
	numbers a 1 2
	numbers b 3 4
	configure "$B->$A.enabled=true" emit.heartbeats.enabled=true \
		heartbeats.replication.enabled=true
	start
	wait_for 90 prints "1 2" values b "$A.$T"
	wait_for 90 prints "3 4" values a "$B.$T"
	wait_for 90 has_ended_at b "$A.heartbeats" 1
	# Once these have arrived, both flows have seen the remote topics.
	a topics create "$T-last" -p 1
	b topics create "$T-last" -p 1
	wait_for 60 has_topic a "$B.$T-last"
	wait_for 60 has_topic b "$A.$T-last"
	run -1 grep -E "^($A\.$B|$B\.$A)\." <(a topics --list && b topics --list)
	[ "$(b consumer "$A.heartbeats" --from-beginning -c 1 -q -f %k | tr '\0\2' '<>')" = "<>$B<>$A" ]
}

@test "mirror-maker: groups continue at their first unread record, and are not moved from under a reader" {
	a topics create "$T" -p 1
	# Markers and deleted records make the offsets differ.
	for first in 1 11 21; do
		numbers a "$first" $((first + 9)) --transactional-id "$T"
	done
	echo "{\"partitions\":[{\"topic\":\"$T\",\"partition\":0,\"offset\":3}],\"version\":1}" >cut.json
	a delete-records --offset-json-file cut.json
	set_group a "$T" "$T" 24
	set_group a "$T-excluded" "$T" 24
	set_group a "$T,comma" "$T" 24
	configure sync.group.offsets.enabled=true offset.lag.max=0 "groups.exclude=.*-excluded"
	start
	wait_for 90 prints 23 next_value "$T"
	run ! eval "b groups --list | grep -e -excluded -e comma"
	grep -q "group '$T,comma' is left out" log
	# A rewind follows, also after a restart.
	stop
	set_group a "$T" "$T" 12
	start
	wait_for 90 prints 12 next_value "$T"
	# The group reads on at the target, and a second one shows that a round has passed.
	set_group b "$T" "$A.$T" 20
	set_group a "$T" "$T" 5
	set_group a "$T-witness" "$T" 33
	wait_for 90 prints 27 remote_offset "$T-witness"
	[ "$(remote_offset "$T")" = 20 ]
}

@test "mirror-maker: with sparse offset syncs a group repeats few records, and none at the end" {
	a topics create "$T" -p 1
	numbers a 0 999
	set_group a "$T" "$T" 550
	set_group a "$T-end" "$T" 1000
	a consumer "$T" --group "$T-job" --exit --exec true
	configure sync.group.offsets.enabled=true offset-syncs.topic.location=target
	start --clusters "$B"
	wait_for 90 prints 1000 remote_offset "$T-end"
	[ "$(remote_offset "$T")" -ge 450 ]
	[ "$(remote_offset "$T")" -le 550 ]
	has_topic b "mm2-offset-syncs.$A.internal"
	wait_for 90 grep -q "group $T-job belongs to a job: its offsets expire in 400 days" log
}

@test "mirror-maker: with exactly-once, a killed process leaves no duplicates" {
	CONNECT=http://127.0.0.1:$(free_ports 1)
	a topics create "$T" -p 2
	numbers a 1 1000
	configure "$B.exactly.once.source.support=enabled" "$B.session.timeout.ms=3000" \
		"$B.offset.flush.interval.ms=60000" \
		"replication.policy.class=$MIRROR.IdentityReplicationPolicy" \
		dedicated.mode.enable.internal.rest=true "listeners=$CONNECT"
	start
	wait_for 90 has_ended_at b "$T" 1000
	rest GET "/$A/$B/metrics" | grep '^kavka_connect_mirror_lag_records{'
	kill -KILL "$maker"
	wait "$maker" || true
	numbers a 1001 1100
	start
	await_copy "$T"
}

@test "MirrorSourceConnector: on a worker, records pass through transforms, and offsets are checked" {
	local offsets field

	a topics create "$T" -p 1
	numbers a 1 3
	a producer --topic "$T" --key gone --tombstone --quiet </dev/null
	numbers a 4 6
	set_group a "$T" "$T" 5
	BROKER=$OTHER worker_start w standalone \
		{key,value,header}.converter=org.apache.kafka.connect.converters.ByteArrayConverter
	set -- "source.cluster.alias=$A" "target.cluster.alias=$B" "topics=$T" \
		"source.cluster.bootstrap.servers=$BROKER" "target.cluster.bootstrap.servers=$OTHER"
	connector_put records "$@" "connector.class=$MIRROR.MirrorSourceConnector" \
		{,offset-syncs.topic.}replication.factor=1 offset.lag.max=0 \
		heartbeats.replication.enabled=false \
		transforms=drop transforms.drop.type=org.apache.kafka.connect.transforms.Filter \
		transforms.drop.predicate=null predicates=null \
		predicates.null.type=org.apache.kafka.connect.transforms.predicates.RecordIsTombstone
	connector_put groups "$@" "connector.class=$MIRROR.MirrorCheckpointConnector" \
		checkpoints.topic.replication.factor=1 emit.checkpoints.interval.seconds=1 \
		sync.group.offsets.enabled=true sync.group.offsets.interval.seconds=1
	wait_for 90 prints "1 2 3 4 5 6" values b "$A.$T"
	wait_for 90 prints 5 next_value "$T"
	await_rest /connectors/records/offsets '.offsets[0].offset.offset == 6'
	rest PUT /connectors/records/stop
	await_state records STOPPED
	offsets='{"offsets":[{"partition":{"topic":"'$T'","cluster":"'$A'","partition":0},'
	request PATCH /connectors/records/offsets "$offsets"'"offset":{"offset":-1}}]}'
	[[ "$code" != 2* && "$output" == *"integer from 0"* ]]
	for field in leader_epoch topic_id; do
		request PATCH /connectors/records/offsets \
			"$offsets"'"offset":{"offset":5,"'$field'":"0"}}]}'
		[[ "$code" != 2* && "$output" == *"'$field' is not"* ]]
	done
	rest PATCH /connectors/records/offsets "$offsets"'"offset":{"offset":5}}]}'
	rest PUT /connectors/records/resume
	wait_for 90 prints "1 2 3 4 5 6 6" values b "$A.$T"
}

@test "MirrorSourceConnector: it is FAILED while it cannot create any remote topic" {
	a topics create "$T" -p 1
	numbers a 1 2
	BROKER=$OTHER worker_start w1 standalone
	connector_put "$T" "connector.class=$MIRROR.MirrorSourceConnector" "topics=$T" \
		"source.cluster.alias=$A" "source.cluster.bootstrap.servers=$BROKER" \
		"target.cluster.bootstrap.servers=$OTHER" replication.factor=3 \
		refresh.topics.interval.seconds=1 emit.offset-syncs.enabled=false \
		heartbeats.replication.enabled=false \
		{key,value}.converter=org.apache.kafka.connect.converters.ByteArrayConverter
	await_state "$T" FAILED
	rest GET "/connectors/$T/status" | jq -r .connector.trace | grep -i 'replication.factor'
	b topics create "$A.$T" -p 1
	await_state "$T" RUNNING RUNNING
	await_copy
	await_metric "kavka_connect_mirror_lag_records{connector=\"$T\",task=\"0\",topic=\"$T\",partition=\"0\"} 0"
}

@test "MirrorSourceConnector: only one job waits for an unreachable cluster" {
	BROKER=$OTHER worker_start w1 standalone
	# With so short a timeout, the response may report the failure already.
	request PUT "/connectors/$T/config" "$(config_json admin.timeout.ms=200 \
		"connector.class=$MIRROR.MirrorSourceConnector" refresh.topics.interval.seconds=1 \
		"source.cluster.alias=$A" source.cluster.bootstrap.servers=127.0.0.1:1 \
		"target.cluster.bootstrap.servers=$OTHER")"
	await_state "$T" FAILED
	rest GET "/connectors/$T/status" | jq -r .connector.trace | grep -F 127.0.0.1:1
	[ "$(grep -c 'syncing topic configs' "$(worker_dir w1)/log")" = 0 ]
}

@test "mirror-maker: the last checkpoints are committed on the target while the source is down" {
	BROKER=$("$support_dir/broker" start "$PWD/source")
	a topics create "$T" -p 1
	numbers a 0 9
	set_group a "$T" "$T" 0
	configure sync.group.offsets.{enabled=true,interval.seconds=5} offset.lag.max=0 \
		admin.timeout.ms=2000
	start
	wait_for 90 has_ended_at b "$A.checkpoints.internal" 1
	wait_for 90 has_ended_at a "mm2-offset-syncs.$B.internal" 10
	set_group a "$T" "$T" 7
	wait_for 90 has_ended_at b "$A.checkpoints.internal" 2
	"$support_dir/broker" kill "$PWD/source"
	wait_for 60 prints 7 remote_offset "$T"
}

@test "mirror-maker: the offset-syncs topic is reported only if it stays missing" {
	a topics create "$T" -p 1
	set_group a "$T" "$T" 0
	configure offset-syncs.topic.replication.factor=2 admin.timeout.ms=2000
	start
	wait_for 60 grep "WARN.*translating offsets: mm2-offset-syncs" log
	run -1 grep "WARN client/meta topic mm2-offset-syncs" log
}

@test "mirror-maker: an empty alias and separator keep the names of topics" {
	a topics create "$T" -p 1
	numbers a 1 5
	configure replication.policy.separator= {source,target}.cluster.alias=
	start
	await_copy "$T"
	has_topic a mm2-offset-syncsinternal
}

@test "mirror-maker: auto.offset.reset=latest starts at the end" {
	a topics create "$T" -p 1
	echo old | a producer "$T" --quiet
	configure "$A.consumer.auto.offset.reset=latest"
	start
	wait_for 90 eval "echo new | a producer $T --quiet && has_ended_at b $A.$T 1"
	[[ "$(values b "$A.$T")" == new* ]]
}

@test "mirror-maker: an invalid unused flow and an obsolete key are warnings" {
	a topics create "$T" -p 1
	numbers a 1 2
	configure "$B->$A.enabled=false # one way" "$B->$A.emit.heartbeats.enabled=true" \
		"topics.blacklist=$T" 'groups.blacklist=*' groups.exclude=x
	start
	await_copy
	grep "$B->$A: .* this flow does not run" log
	grep 'topics.blacklist is obsolete and has no effect unless its successor is set' log
	grep 'ignoring the invalid blacklist beside groups.exclude' log
}

@test "mirror-maker: mistakes are named, with Apache's exit codes" {
	run -255 connect-mirror-maker
	run -255 connect-mirror-maker missing.properties
	configure
	run -2 connect-mirror-maker mm2.properties --clusters "$B" nowhere
	out_has "nowhere is not among the clusters"
	run -2 connect-mirror-maker mm2.properties --clusters "$A"
	out_has "No source->target replication flows"
	configure producer.batch.size=1 topic.filter.class=my.Filter
	run -1 "$KAVKA_BIN" connect mirror-maker mm2.properties
	out_has "producer.batch.size has no effect without the prefix"
	out_has "Invalid value my.Filter for configuration topic.filter.class"
}
