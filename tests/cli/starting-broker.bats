#!/usr/bin/env bats
# Under Apache's names the tools wait for a broker that has not started yet, as Compose files and
# init containers expect.

load common

setup_file()
{
	use_tools
}

setup()
{
	fresh_name
	declare -gA pids=()
}

teardown()
{
	kill "${pids[@]}" 2>/dev/null || true
	"$support_dir/kavka-broker" stop broker
}

# launch NAME TOOL ARGS...: runs it in the background, with its output in NAME.out and NAME.err.
launch()
{
	timeout 100 "$KAVKA_BIN" "${@:2}" <<<hello >"$1.out" 2>"$1.err" 3>&- &
	pids[$1]=$!
}

# exits NAME STATUS
exits()
{
	local code=0

	wait "${pids[$1]}" || code=$?
	unset "pids[$1]"
	[ "$code" -eq "$2" ] || { tail "$1".*; false; }
}

@test "starting broker: the tools wait where Apache's do" {
	local port name

	port=$(free_ports 1)
	export KAVKA_BOOTSTRAP_SERVERS=127.0.0.1:$port
	launch topics kafka-topics --create --topic created
	launch groups kafka-consumer-groups --list --timeout 90000
	launch cluster kafka-cluster cluster-id
	launch producer kafka-console-producer --topic "$T"
	# A consumer outlasts the timeouts of its requests.
	launch consumer kafka-console-consumer --topic "$T" --from-beginning --max-messages 1 \
		--command-property default.api.timeout.ms=2500
	launch assigned kafka-console-consumer --topic "$T" --partition 0 --offset earliest \
		--max-messages 1 --command-property default.api.timeout.ms=2500
	launch versions kafka-broker-api-versions -b "127.0.0.1:$port"
	launch own topics list

	exits versions 1
	exits own 3
	for name in "${!pids[@]}"; do
		wait_for 30 grep -q "connection refused.*; retrying" "$name.err" || { tail "$name".*; false; }
	done
	"$support_dir/kavka-broker" start broker "$port"
	for name in "${!pids[@]}"; do
		exits "$name" 0
	done
	[ "$(cat topics.out)" = "Created topic created." ]
	grep -x hello consumer.out
	grep -x hello assigned.out
}
