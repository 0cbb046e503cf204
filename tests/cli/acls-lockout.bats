#!/usr/bin/env bats
# Changes of the cluster's ACLs that would lock out a node or the administrator. Each test has a
# controller and a broker of its own. Both are User:ANONYMOUS, and clients log in.
# bats file_tags=slow

load common

NODES="its nodes would lose ClusterAction: 'User:ANONYMOUS'"
LOGIN="the current login would lose Alter on the cluster, and could not undo that: 'User:ann'"

setup_file()
{
	use_tools
}

setup()
{
	improvement
	fresh_name
	pids=()
}

teardown()
{
	[ "${#pids[@]}" -eq 0 ] || kill -9 "${pids[@]}"
	[ ! -d other ] || "$support_dir/kavka-broker" stop "$PWD/other"
}

start_cluster()
{
	local module=org.apache.kafka.common.security.plain.PlainLoginModule
	local client internal node user

	read -r client internal CONTROLLER <<<"$(free_ports 3)"
	SERVER=127.0.0.1:$client CONTROLLER=127.0.0.1:$CONTROLLER
	printf '%s\n' node.id=1 process.roles=controller "listeners=CONTROLLER://$CONTROLLER" >1.conf
	printf '%s\n' node.id=2 process.roles=broker inter.broker.listener.name=INTERNAL \
		"listeners=CLIENT://$SERVER,INTERNAL://127.0.0.1:$internal" >2.conf
	for node in 1 2; do
		cat >>$node.conf <<-END
		log.dirs=$PWD/data$node
		kavka.shards=2
		offsets.topic.replication.factor=1
		offsets.topic.num.partitions=1
		controller.listener.names=CONTROLLER
		controller.quorum.voters=1@$CONTROLLER
		listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
		sasl.enabled.mechanisms=PLAIN
		listener.name.client.plain.sasl.jaas.config=$module required user_root="pw" user_ann="pw" user_bob="pw";
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
		allow.everyone.if.no.acl.found=true
		super.users=$1
		END
		kav storage format -c $node.conf -t YWNscy1sb2Nrb3V0LXRlc3
		"$KAVKA_BIN" broker $node.conf >$node.log 2>&1 3>&- &
		pids+=($!)
		disown
	done
	for user in root ann bob; do
		printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \
			sasl.username=$user sasl.password=pw >$user.conf
	done
	as root wait --brokers 1 --timeout 60s
	as root topics create started --wait
}

as()
{
	kav "${@:2}" -b "$SERVER" --command-config "$1.conf"
}

# refused TEXT USER ARGS...
refused()
{
	run -1 --separate-stderr as "${@:2}"
	err_has "refused without --"
	err_has "$1"
}

# passes USER ARGS...: without a warning.
passes()
{
	run -0 --separate-stderr as "$@"
	err ""
}

acl_count_is()
{
	[ "$(as root acls list --json | wc -l)" -eq "$1" ]
}

@test "acls: a change that takes ClusterAction from a node is refused" {
	local nodes=(--cluster --allow-principal User:ANONYMOUS --operation ClusterAction)

	start_cluster User:root
	refused "$NODES" root acls add --cluster --operation Describe --allow-principal User:ann
	refused "$NODES" root acls add "${nodes[@]}" --allow-host 10.0.0.1
	run -1 kav acls add --cluster --allow-principal User:ann --bootstrap-controller "$CONTROLLER"
	out_has "$NODES"
	passes root acls add "${nodes[@]}" --allow-host 127.0.0.0/8 --dry-run
	passes root acls add --topic started --allow-principal User:ann --dry-run
	acl_count_is 0

	passes root acls add "${nodes[@]}"
	wait_for 60 acl_count_is 1
	passes root acls add --cluster --operation Describe --allow-principal User:ann
	wait_for 60 acl_count_is 2
	refused "$NODES" root acls remove "${nodes[@]}"
	refused "$NODES" root acls remove --principal User:ANONYMOUS --dry-run
	refused "$NODES" root acls add --cluster --deny-principal 'User:*'
	as root export --only acls | sed s/ClusterAction/Describe/ >acls.yaml
	refused "$NODES" root apply acls.yaml --prune --yes
	acl_count_is 2

	# Without any ACL, the cluster is open to all again.
	passes root acls remove --cluster --dry-run
	refused "--allow-lockout: " root acls remove "${nodes[@]}" --force
	run -0 --separate-stderr as root acls remove "${nodes[@]}" --allow-lockout --dry-run
	err_has "warning: the cluster would stop"
	run -0 as root kafka-acls --remove "${nodes[@]}" --force
	[[ $output != *warning* ]]
}

@test "acls: a change that takes Alter from its own login is refused" {
	start_cluster "User:root;User:ANONYMOUS"
	refused "$LOGIN" ann acls add --cluster --operation Describe --allow-principal User:bob
	passes ann acls add --cluster --operation Alter --allow-principal User:ann
	wait_for 60 acl_count_is 1
	passes ann acls add --cluster --operation Describe --allow-principal User:bob
	wait_for 60 acl_count_is 2
	refused "$LOGIN" ann acls remove --cluster --operation Alter --allow-principal User:ann
	refused "$LOGIN" ann acls add --cluster --deny-principal 'User:*'
	passes ann acls add --cluster --deny-principal 'User:*' --deny-host 10.0.0.1 --dry-run
	passes root acls add --cluster --deny-principal 'User:*' --dry-run
}

@test "acls: a single node needs ClusterAction for its requests to itself" {
	local own=(--cluster --allow-principal User:ANONYMOUS --operation Alter) single

	single=$("$support_dir/kavka-broker" start "$PWD/other" "${OPEN_ACLS[@]}")
	run -1 kav acls add "${own[@]}" -b "$single"
	out_has "$NODES"
	# Its address is known only from such a request.
	kav acls add "${own[@]}" --operation ClusterAction --allow-host 127.0.0.1 -b "$single" --dry-run
	kav topics create orders --wait -b "$single"
	echo a | kav producer orders --transactional-id t -b "$single"
	run -1 kav acls add "${own[@]}" --operation ClusterAction --allow-host 10.0.0.1 -b "$single"
	out_has "$NODES"
	kav acls add "${own[@]}" --operation ClusterAction -b "$single"
}

@test "acls: a client does not become a node by fetching as one" {
	start_cluster "User:root;User:ANONYMOUS"
	passes root acls add --cluster --allow-principal User:ann --operation Describe
	wait_for 60 acl_count_is 1
	run as bob api Fetch '{"replicaState": {"replicaId": 2}}' --json
	out_has '"errorCode"'
	as root api DescribeCluster '{"activityTables": -128}' --json | jq -r .activity |
		base64 -d >report
	grep -qa User:root report
	run -1 grep -qa User:bob report
}

@test "acls: only those who may alter ACLs learn the nodes' principals" {
	local report='{"activityTables": -128, "endpointType": 2}'

	start_cluster "User:root;User:ANONYMOUS"
	passes root acls add --cluster --allow-principal User:bob --operation Describe \
		--operation DescribeConfigs
	wait_for 60 acl_count_is 2
	as root api DescribeCluster "$report" --json | jq -e '.activity | length > 0'
	run as bob api DescribeCluster "$report" --json
	out_has '"errorCode":31'
	[[ $output != *activity* ]]
	# He cannot tell whose principal it is.
	passes root acls add --cluster --allow-principal User:ann --operation ClusterAction
	wait_for 60 acl_count_is 3
	run -0 --separate-stderr as bob acls remove --cluster --dry-run
	err_has "warning: a node that loses ClusterAction stops working: User:ann"
	# It may be that of the active controller, which no report names.
	run -0 --separate-stderr as root acls remove --cluster --dry-run
	err_has "warning: a node that loses ClusterAction stops working: User:ann"
	# All includes it, but is usually an administrator's.
	passes root acls add --cluster --allow-principal User:eve --operation All
	wait_for 60 acl_count_is 4
	run -0 --separate-stderr as bob acls remove --cluster --dry-run
	err_has "User:eve"
	run -0 --separate-stderr as root acls remove --cluster --dry-run
	[[ $stderr != *User:eve* ]]
}

@test "cluster unregister: topics that ACLs hide may have replicas on the broker" {
	start_cluster "User:root;User:ANONYMOUS"
	passes root acls add --topic '*' --allow-principal User:ann --operation All
	wait_for 60 acl_count_is 1
	refused "perhaps some of those that ACLs hide" bob cluster unregister --id 2
	as bob cluster unregister --id 2 --force --dry-run
}

@test "restore, migrate: another cluster's ACLs do not lock out the target's nodes" {
	local source refusal="would take ClusterAction from the target's nodes: 'User:ANONYMOUS'"

	start_cluster User:root
	source=$("$support_dir/kavka-broker" start "$PWD/other" "${OPEN_ACLS[@]}" \
		super.users=User:ANONYMOUS)
	kav acls add --cluster --allow-principal User:ann -b "$source"
	kav topics create orders --wait -b "$source"
	kav backup saved -b "$source"
	run -1 as root restore saved --cluster-wide --no-transactions
	out_has "$refusal"
	run -1 kav migrate -b "$source" --to "$SERVER" --to-config root.conf --cluster-wide
	out_has "$refusal"
	[ "$(as root topics list)" = started ]
	as root acls add --cluster --allow-principal User:ANONYMOUS --operation ClusterAction
	wait_for 60 acl_count_is 1
	as root restore saved --cluster-wide --no-transactions
	acl_count_is 2
}
