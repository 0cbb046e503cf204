# shellcheck shell=bash
# Replays the files in docs/containers, sourced by tests/packaging/image. Each service or pod has
# its own network namespace on one bridge, and its variables, volumes and probes come from the file.

declare -A addresses=() networks=() containers=()

# manifest FILE [JQ_ARGUMENT...]: queries the array of its YAML documents.
manifest()
{
	local json=${dir:?}/$1.json

	[ -e "$json" ] || /usr/bin/python3 -c '
import json, sys, yaml
json.dump(list(yaml.safe_load_all(sys.stdin)), sys.stdout)' \
		<"${top_dir:?}/docs/containers/$1" >"$json"
	jq -r "${@:2}" "$json"
}

has_own_network() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/$$/ns/net)" ]; }

# network_attach NAME: gives it an address on the bridge.
network_attach()
{
	local number=$((${#addresses[@]} + 1))

	if [ "$number" -eq 1 ]; then
		ip link add name lan up type bridge && ip address add 192.0.2.254/24 dev lan
		echo '127.0.0.1 localhost' >"$dir/hosts"
	fi
	unshare --net sleep infinity &
	networks[$1]=$! addresses[$1]=192.0.2.$number
	wait_for 60 has_own_network $!
	ip link add name "port$number" up master lan type veth peer name eth0 netns $!
	printf '%s\n' 'link set '{lo,eth0}' up' "address add ${addresses[$1]}/24 dev eth0" |
		nsenter --target $! --net ip -batch -
}

# member_select NAME
member_select()
{
	container_select "$1"
	container=${containers[$1]-}
}

# member_start NAME ARGUMENT...: a new container on the bridge; only its mounts have older data.
member_start()
{
	member_select "$1"
	container_make
	MOUNTS="$MOUNTS $dir/hosts:/etc/hosts" NETWORK=${networks[$1]} container_start "${@:2}"
	containers[$1]=$container
}

members_remove()
{
	local name

	for name in "${!networks[@]}"; do
		member_select "$name"
		container_kill
		tail -n 8 "${log:?}" | sed "s/^/$name: /"
		kill "${networks[$name]}" && wait "${networks[$name]}"
		ip link delete "port${addresses[$name]##*.}"
	done 2>/dev/null
	ip link delete lan
	addresses=() networks=() containers=()
	container_select
}

# ---- Compose ---------------------------------------------------------------------------------
service() { manifest compose.yaml --arg name "$1" ".[0].services[\$name] | $2"; }

service_is_healthy()
{
	member_select "$1"
	wait_for 60 inside /bin/sh -c "$(service "$1" .healthcheck.test)"
}

service_start()
{
	local arguments mount mounts='' dependency

	for dependency in $(service "$1" '.depends_on // {} | keys[]'); do
		service_is_healthy "$dependency" || return
	done
	# A new named volume gets the owner and mode of the image's directory.
	for mount in $(service "$1" '.volumes[]?'); do
		[ -d "$dir/volume.${mount%:*}" ] ||
			cp -a "$dir/files${mount#*:}" "$dir/volume.${mount%:*}"
		mounts+=" $dir/volume.$mount"
	done
	mapfile -t arguments < <(service "$1" '(.environment | to_entries[] | "\(.key)=\(.value)"),
		(.command // empty | "--", .[])')
	MOUNTS=$mounts member_start "$1" "${arguments[@]}"
}

# The client's address map stands in for the published ports.
compose_replay()
{
	local name port map='' client

	container_make
	for name in $(manifest compose.yaml '.[0].services | keys_unsorted[]'); do
		network_attach "$name"
		echo "${addresses[$name]} $name" >>"$dir/hosts"
		for port in $(service "$name" '.ports[]? | ltrimstr("127.0.0.1:")'); do
			map+=,localhost:${port%:*}=${addresses[$name]}:${port#*:}
		done
		service_start "$name" || return
	done
	client=(-b localhost:19092 --command-property "kavka.address.map=${map#,}")
	member_select topics && wait "$container" &&
		seq 9 | "$KAVKA_BIN" producer "${client[@]}" orders || return
	member_select kafka1 && container_stop && service_start kafka1 &&
		service_is_healthy kafka1 && grep 'already formatted' "$log" &&
		"$KAVKA_BIN" wait "${client[@]}" --brokers 3 --in-sync &&
		"$KAVKA_BIN" consumer "${client[@]}" orders --from-beginning --exit | sort |
		diff - <(seq 9)
}

# ---- Kubernetes ------------------------------------------------------------------------------
statefulset() { manifest statefulset.yaml "${@:2}" ".[] | select(.kind == \"StatefulSet\") | $1"; }
pod_spec() { statefulset ".spec.template.spec | $1" "${@:2}"; }

# pod_variables NAME: with the downward API's fields and $(VARIABLE) expanded.
pod_variables()
{
	# shellcheck disable=SC2016 # jq's variables
	pod_spec '
		{"metadata.name": $pod, "metadata.namespace": "test",
		 "metadata.labels[\u0027apps.kubernetes.io/pod-index\u0027]": $index} as $fields |
		reduce .containers[0].env[] as $entry ({}; . as $known |
			($entry.value // $fields[$entry.valueFrom.fieldRef.fieldPath]) as $value |
			.[$entry.name] = ($value | gsub("\\$\\((?<name>\\w+)\\)"; $known[.name]))) |
		to_entries[] | "\(.key)=\(.value)"' --arg pod "$1" --arg index "${1##*-}"
}

# Volumes belong to root and the fsGroup, and those of a claim have a lost+found.
pod_start()
{
	local variables volume path mounts='' group read_only

	read_only=$(pod_spec '.containers[0].securityContext.readOnlyRootFilesystem // ""')
	group=$(pod_spec .securityContext.fsGroup)
	for volume in $(pod_spec '.volumes[] | select(.emptyDir).name'); do
		rm -rf "$dir/volume.$1.$volume"
	done
	while read -r volume path; do
		install -d -m 2775 -g "$group" "$dir/volume.$1.$volume"{,/lost+found}
		mounts+=" $dir/volume.$1.$volume:$path"
	done < <(pod_spec '.containers[0].volumeMounts[] | "\(.name) \(.mountPath)"')
	mapfile -t variables < <(pod_variables "$1")
	MOUNTS=$mounts RUN_AS=$(pod_spec '.securityContext | "\(.runAsUser):\(.runAsGroup)"') \
		READ_ONLY=$read_only member_start "$1" "${variables[@]}"
}

# probe_url POD KIND
probe_url()
{
	printf 'http://%s:' "${addresses[$1]}"
	pod_spec ".containers[0].$2Probe.httpGet | \"\(.port)\(.path)\""
}

probe() { curl -fsS --noproxy '*' "$@"; }

# A pod's names resolve only after it has started, as with a cluster's DNS.
statefulset_replay()
{
	local pods pod service

	service=$(statefulset .spec.serviceName)
	mapfile -t pods < <(statefulset '"\(.metadata.name)-\(range(.spec.replicas))"')
	for pod in "${pods[@]}"; do
		network_attach "$pod"
		pod_start "$pod"
		wait_for 60 probe "$(probe_url "$pod" liveness)" || return
		# Without a quorum the first pod is live, but not ready.
		[ "$pod" != "${pods[0]}" ] || ! probe "$(probe_url "$pod" readiness)" || return
		echo "${addresses[$pod]} $pod.$service $pod.$service.test.svc" >>"$dir/hosts"
	done
	echo "${addresses[${pods[1]}]} $service" >>"$dir/hosts"
	for pod in "${pods[@]}"; do
		wait_for 60 probe "$(probe_url "$pod" readiness)" || return
	done
	inside kavka topics create orders -b "$service:9092" --partitions 3 --wait &&
		seq 9 | inside kavka producer orders -b "$service:9092" || return
	member_select "${pods[0]}" && container_stop && pod_start "${pods[0]}" &&
		wait_for 60 probe "$(probe_url "${pods[0]}" readiness)" &&
		grep 'already formatted' "$log" &&
		inside kavka wait -b "$service:9092" --brokers 3 --in-sync &&
		inside kavka consumer orders -b "$service:9092" --from-beginning --exit | sort |
		diff - <(seq 9)
}

# replay FUNCTION: runs it, and removes its containers and network whatever the result.
replay()
{
	local status=0

	"$1" || status=$?
	members_remove
	return "$status"
}

compose_works() { replay compose_replay; }
statefulset_works() { replay statefulset_replay; }

check "docs/containers/compose.yaml" compose_works
check "docs/containers/statefulset.yaml" statefulset_works
