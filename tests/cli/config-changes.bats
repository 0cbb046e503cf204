#!/usr/bin/env bats
# The rules of a config change, in every command that makes one.
# bats file_tags=slow

load common

LOSS="Cannot restore: records that the new configs delete."

setup_file()
{
	use_tools
	[ "$TOOLS" = kavka ] || return 0
	export XDG_STATE_HOME=$BATS_FILE_TMPDIR/state XDG_CONFIG_HOME=$BATS_FILE_TMPDIR/config
	export BATS_NO_PARALLELIZE_WITHIN_FILE=true NO_COLOR=1
	unset KAVKA_BOOTSTRAP_SERVERS KAVKA_PROFILE
	kavka lab up 2 --controllers 1 --port 0 --direct --config kavka.shards=1 \
		--config min.insync.replicas=1 --config broker.session.timeout.ms=600000 \
		--config offsets.topic.num.partitions=1
}

teardown_file()
{
	[ "$TOOLS" != kavka ] || kavka lab reset --quiet
}

setup()
{
	improvement
	fresh_name
}

kavka()
{
	timeout 120 "$KAVKA_BIN" "$@" </dev/null 3>&-
}

# A broker that has a later topic has the earlier changes too.
synchronize()
{
	kavka topics create "later$((++later))-$T" -p 1 -r 1 --wait --quiet
}

# typed ARGS...: runs kavka on a terminal, and sets $line to its undo.
typed()
{
	SHELL=$BASH run timeout 120 script -qec "$(printf '%q ' "$KAVKA_BIN" "$@")" /dev/null \
		</dev/null
	output=${output//$'\r'/}
	line=$(sed -n 's/^Undo: //p' <<<"$output")
	echo "kavka $*: $output"
}

# change COMMAND TOPIC NAME=VALUE
change()
{
	case $1 in
	create) typed topics create "$2" -p 1 -r 2 --config "$3" ;;
	alter) typed topics alter "$2" --config "$3" ;;
	configs) typed configs set "$2" "$3" ;;
	apply*)
		printf "version: 1\ntopics: [%s]\n" \
			"{name: $2, partitions: 1, replicationFactor: 2, config: {${3/=/: }}}" >spec.yaml
		typed apply spec.yaml
		;;
	esac
}

# A change, its exit status, whether it deletes records, and its message (none: no warning).
RULES="\
retention.mss=1000       1 no  did you mean '?retention.ms
retention.ms=2592000000  0 no
retention.ms=1ms         0 yes warning: unread records would be deleted
min.insync.replicas=2    0 no  warning: with no replica to spare
min.insync.replicas=3    0 no  warning: .* has 2 replicas, but min.insync.replicas is 3"

follows_rules()
{
	local config code deletes message topic before count=0

	while read -r config code deletes message; do
		topic=$T-$((++count))
		if [[ $1 == *create ]]; then
			# A new topic has no records to delete.
			[ "$deletes" = no ] || message=
		else
			kavka topics create "$topic" -p 1 -r 2 --config retention.ms=1d --wait
			seq 3 | "$KAVKA_BIN" producer "$topic"
			kavka groups reset --create "$topic" -t "$topic" --to-earliest --execute
			before=$(kavka configs describe "$topic")
		fi
		change "$1" "$topic" "$config"
		expect "$code"
		if [ -n "$message" ]; then [[ $output =~ $message ]]; else [[ $output != *warning* ]]; fi

		# A refusal or creation replaces nothing, and the undo of apply is the earlier file.
		if [[ $code != 0 || $1 == create || $1 == apply* ]]; then
			[ -z "$line" ]
			continue
		fi
		reports_loss "$deletes"
		[ "$(kavka configs describe "$topic")" = "$before" ]
	done <<<"$RULES"
}

# reports_loss yes|no: also runs the undo.
reports_loss()
{
	if [ "$1" = yes ]; then out_has "$LOSS"; else [[ $output != *Cannot* ]]; fi
	[ -n "$line" ]
	eval "$line"
	synchronize
}

@test "config rules: topics create" {
	follows_rules create
}

@test "config rules: topics alter" {
	follows_rules alter
}

@test "config rules: configs set" {
	follows_rules configs
}

@test "config rules: apply to an existing topic" {
	follows_rules apply
}

@test "config rules: apply of a new topic" {
	follows_rules apply-create
}

@test "a retention of a few milliseconds needs its unit on a command line" {
	local command

	kavka topics create "$T" --config retention.ms=7ms --wait
	for command in create alter configs; do
		change "$command" "$T" retention.ms=7
		expect 1
		out_has "write 7d for days, or 7ms for milliseconds"
	done
	run -1 kavka configs set --broker-defaults log.retention.ms=999
	kavka configs set "$T" retention.ms=1000 --dry-run
	echo retention.ms=7 >configs
	kavka configs alter "$T" --add-config-file configs --dry-run
	kavka kafka-configs --alter --topic "$T" --add-config retention.ms=7
	change configs "$T" retention.ms=7d
	[[ $line == *retention.ms=7ms* ]]
	eval "$line"
}

@test "a shorter retention counts the records that it deletes, also if no group would miss them" {
	kavka topics create "$T" -p 1 --wait
	seq 3 | "$KAVKA_BIN" producer "$T" --timestamp -3h
	seq 2 | "$KAVKA_BIN" producer "$T" --timestamp -10m
	run -0 --separate-stderr kavka configs set "$T" retention.ms=1h --dry-run
	err "kavka configs: warning: the new retention would delete records: about 3 in $T"
	run -0 --separate-stderr kavka configs set "$T" retention.ms=4h --dry-run
	err ""
	# Brokers refuse to change this one.
	run -1 kavka configs set --broker-defaults log.retention.hours=4 --dry-run
	[[ $output != *"in $T"* ]]
	run -1 kavka configs set --broker-defaults log.retention.hours=1 --dry-run
	out_has "about 3 in $T"
}

@test "only a change that deletes records sooner is said to" {
	kavka topics create short --config retention.ms=1h
	kavka topics create long --config retention.ms=30d
	kavka topics create both --config cleanup.policy=compact,delete
	kavka topics create table --config cleanup.policy=compact --wait
	while read -ra words; do
		typed configs "${words[@]:1}"
		reports_loss "${words[0]}"
	done <<-EOF
		no  unset short retention.ms
		yes unset long retention.ms
		no  set both cleanup.policy=compact
		yes set long cleanup.policy=compact
		no  set table retention.ms=1d
		yes set table retention.ms=30d cleanup.policy=delete
		no  set table delete.retention.ms=2d
		yes set table retention.ms=30d delete.retention.ms=1h
		no  set --broker-defaults log.retention.ms=30d
		yes set --broker-defaults log.retention.ms=1d
		no  set --broker-defaults log.cleaner.delete.retention.ms=30d
		yes set --broker-defaults log.cleaner.delete.retention.ms=1h
		no  set --broker 1 log.retention.ms=30d
		yes set --broker 1 log.retention.ms=1d
	EOF
}

@test "a cluster-wide default is compared with the static value, not with a broker's override" {
	key=log.cleaner.delete.retention.ms
	kavka configs set --broker 1 $key=90d
	kavka configs set --broker-defaults $key=30d
	synchronize
	typed configs unset --broker-defaults $key
	out_has "$LOSS"
	synchronize
	typed configs set --broker-defaults $key=30d
	reports_loss no
	kavka configs unset --broker 1 $key
}
