#!/usr/bin/env bats
# Verbs: their help and errors, and those that Apache's tools have no flag for.

load common

setup_file()
{
	suite_start
	export KAVKA_BOOTSTRAP_SERVERS=$BROKER
}

setup()
{
	improvement
	fresh_name
	"$KAVKA_BIN" topics create "$T" -p 1 --wait
}

# exits STATUS ARGUMENT...
exits()
{
	run --separate-stderr "$KAVKA_BIN" "${@:2}" </dev/null
	expect "$1"
}

# prints TEXT ARGUMENT...
prints()
{
	[[ $("$KAVKA_BIN" "${@:2}" 2>&1) == *"$1"* ]]
}

# Two records of three hours ago, and a current one.
fill()
{
	"$KAVKA_BIN" producer "$T" --value a --value b -T -3h
	"$KAVKA_BIN" producer "$T" --value c
}

@test "verbs: help and completion have only the verb's options" {
	exits 0 topics create -h
	out_has "Usage: kavka topics create"
	[[ $output == *--partitions* && $output != *--sizes* ]]
	prints --before help topics purge
	exits 0 complete -- kavka topics count --
	[[ $output == *--since* && $output != *--partitions* ]]
}

@test "verbs: errors use the words that were typed" {
	exits 2 topics frob --bogus
	err_has "unknown verb 'frob'"
	exits 2 get topic "$T" -o yaml
	err_has "get has no option -o"
	err_has "Try: kavka export $T"
	exits 2 groups seek "$T"
	err_has "seek requires --to POSITION"
	exits 2 topics rm
	err_has "rm requires the topic"
	exits 2 groups ls --execute
	err_has "ls has no option --execute"
}

@test "verbs: another verb's option is a usage error, unless Apache's tool ignores it" {
	local action
	for action in list --list; do
		exits 2 groups "$action" --shift-by 1
		exits 2 groups "$action" --all-groups
		exits 2 groups "$action" --members
	done
	fill
	exits 0 consumer "$T" --group "$T" --from-beginning --exit
	exits 2 groups delete "$T" --export
	exits 2 groups --delete --group "$T" --export
	exits 2 configs set "$T" retention.ms=1 --all
	exits 2 configs describe "$T" --force
	exits 2 topics list --force
	exits 2 topics describe "$T" --force
	run -0 kafka-topics --bootstrap-server "$BROKER" --list --force
	exits 0 groups describe "$T"
	run -0 kafka-consumer-groups --bootstrap-server "$BROKER" --delete --group "$T" --export
	exits 5 groups describe "$T"
}

@test "verbs: after an action, a verb's name is an operand" {
	exits 0 topics --create purge --dry-run
	exits 0 topics create count --dry-run
}

@test "topics count: transaction markers are no records" {
	exits 0 producer "$T" --value x --transactional-id "$T"
	fill
	wait_for 60 prints "$T:0:5" offsets "$T"
	exits 0 topics count "$T"
	out 4
	exits 0 topics count "$T" --json
	out "{\"topic\":\"$T\",\"records\":4,\"partial\":false}"
}

@test "topics purge: deletes records up to a position, and keeps the topic" {
	fill
	exits 0 topics purge "$T" --dry-run
	exits 2 topics purge "$T" --before 1m
	exits 0 topics -q purge "$T" --before -1
	exits 0 consumer "$T" --from-beginning --exit
	out c
	exits 0 topics purge "$T"
	exits 0 topics count "$T"
	out 0
}

@test "topics purge: asks on a terminal" {
	fill
	run script -qec "'$KAVKA_BIN' topics purge $T" /dev/null <<<n
	out_has "Delete all records of $T?"
	prints "$T:0:0" offsets "$T" --time earliest
	run -0 script -qec "'$KAVKA_BIN' topics purge $T" /dev/null <<<y
	prints "$T:0:3" offsets "$T" --time earliest
}

@test "verbs: every command takes the same words for a time" {
	fill
	for time in 1h -1h @-1h; do
		exits 0 consumer "$T" --since "$time" -n1
		out c
		exits 0 topics count "$T" --until "$time"
		out 2
		prints "$T:0:2" offsets "$T" --time "$time"
		prints "$T,0,2" groups reset --create "$T" -t "$T" --to "$time" --export
		prints "low_watermark: 2" delete-records -t "$T" --before "$time" --dry-run
	done
	prints "$T:0:0" offsets "$T" --time oldest
	prints "$T,0,1" groups reset --create "$T" -t "$T" --to -2 --export
	prints "$T,0,3" groups reset --create "$T" -t "$T" --to stored --export
}

@test "topics alter --config sets a config, and configs unset removes it" {
	exits 0 topics alter "$T" --config retention.ms=1d
	wait_for 60 prints retention.ms=86400000 configs describe "$T"
	exits 2 configs unset "$T"
	exits 0 configs unset "$T" retention.ms
	wait_for 60 prints retention.ms=604800000\ sensitive configs describe "$T" --all
	prints '"deleted":["segment.ms"]' configs unset segment.ms -t "$T" --json
}

@test "topics alter --config: a refused partition count leaves the configs unchanged" {
	exits 1 topics alter "$T" --config retention.ms=1d -p 1
	exits 0 topics alter "$T" --config segment.ms=1d -p 2 --wait
	prints segment.ms=86400000 configs describe "$T"
	exits 0 configs describe "$T"
	[[ $output != *retention.ms* ]]
}

@test "topics alter --config: a pattern skips internal topics" {
	exits 0 groups reset --create "$T" -t "$T" --to end --execute
	exits 0 topics alter "__cons.*,$T" --config cleanup.policy=delete --dry-run
	out "Would update config for topic $T."
}

@test "cluster describe and health exist only under kavka's name" {
	prints "\"port\":${BROKER##*:}," cluster describe --json
	prints LEADERS cluster describe
	exits 0 cluster health --timeout 60s
	exits 1 kafka-cluster describe --bootstrap-server "$BROKER"
}

@test "users: create keeps an existing user, and delete removes every mechanism" {
	exits 2 users create "$T"
	echo 'a,b]' | "$KAVKA_BIN" users create "$T" --password-file - \
		-m scram-sha-256 -m SCRAM-SHA-512 --iterations 5000
	wait_for 60 prints SCRAM-SHA-512 users list "$T" --json
	exits 1 users create "$T" -p other
	exits 0 users alter "$T" -p other
	prints '"SCRAM-SHA-512","iterations":5000' users list "$T" --json
	exits 0 users delete "$T"
	wait_for 60 prints "does not exist" users list "$T"
	exits 5 users delete "$T"
}

# types FIRST SECOND: answers each prompt once it is shown, since getpass() discards earlier input.
types()
{
	local screen=$BATS_TEST_TMPDIR/screen-$2

	{
		wait_for 60 grep -qs Password: "$screen" >&2
		echo "$1"
		wait_for 60 grep -qs Repeat "$screen" >&2
		echo "$2"
	} | script -qefc "'$KAVKA_BIN' users create $T" "$screen"
}

@test "users: without SCRAM on the listener, a new user gets both mechanisms" {
	exits 0 users create "$T" -p secret
	out_has SCRAM-SHA-256
	out_has SCRAM-SHA-512
}

@test "users: the password is prompted for twice, and not shown" {
	run -1 types hunter2 hunter3
	out_has "the passwords differ"
	run -0 types hunter2 hunter2
	[[ $output == *"credential of user $T"* && $output != *hunter* ]]
}

@test "verbs: completion after a subcommand that takes no operands" {
	exits 0 complete -- kavka profile list --json ""
	[[ $output != *protect=* ]]
	prints protect=confirm complete -- kavka profile set prod ""
}

@test "verbs: tokens offers an owner only where it accepts one" {
	for verb in create describe; do
		prints --owner-principal complete -- kavka tokens "$verb" --
	done
	for verb in renew expire; do
		exits 0 complete -- kavka tokens "$verb" --
		[[ $output == *--hmac* && $output != *--owner-principal* ]]
		exits 2 tokens "$verb" AAAA --owner-principal User:a
	done
}

@test "completion: the script registers both names of a command" {
	"$KAVKA_BIN" completion bash >"$BATS_TEST_TMPDIR/script"
	bash -ec '. "$0"; complete -p kavka kafka-topics' "$BATS_TEST_TMPDIR/script"
}
