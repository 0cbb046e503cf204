#!/usr/bin/env bats
# The current build continues the jobs of the last release, without a message or a repetition.
# shellcheck disable=SC2154 # common.bash and bats set them

load ../cli/common
load ../cli/transfer

# Prints the path of the last release's binary.
released_binary()
{
	PYTHONPATH=$BATS_TEST_DIRNAME python3 -B -c 'import pathlib, release, sys
print(release.binary(pathlib.Path(sys.argv[1])) if release.has_history() else "")' "$KAVKA_CACHE" |
		tail -n 1
}

@test "jobs continue after an upgrade" {
	local old binary count=0 name

	# Not even a note, as for an offset whose stamp is not recognized.
	copies_one()
	{
		run -0 a copy "$T" "$@"
		((count == 1)) || out "Copied 1 record"
	}
	run_jobs()
	{
		copies_one "$T-plain"
		copies_one "$T-filtered" --grep .
		copies_one "$T-spaced" --jq '. > 0'
		copies_one "$T-far" --to "$OTHER"
		is_silent a copy "$T" "$T-started" --offset beginning --grep '[^2]' --jq '. * 2'
		is_silent a copy "$T" "$T-piped" --json --pipe 'jq -c "select(.value != \"1\")"'
		is_silent a consumer "$T" -G "$T-odd" --since 1h --grep '[13]' --exit --exec 'cat >>odd'
		is_silent a copy "$T" --to-origin
		is_silent a consumer "$T" -G "$T" --from-beginning --exit --exec '(cat; echo) >>handled'
		is_silent a migrate -t "$T" --to "$OTHER" --exclude groups
		is_silent a backup saved -t "$T"
		is_silent a restore saved --as "$T-restored" --exclude groups --no-transactions
	}

	old=$(released_binary)
	[ -n "$old" ] || skip "needs git's history"
	a topics create "$T" "$T-origin" -p 2 --wait --config cleanup.policy=compact
	for binary in "$old" "$old" "$KAVKA_BIN" "$KAVKA_BIN"; do
		count=$((count + 1))
		add a "$T" $count $count -p 0 --key $count --header "kafka_dlt-original-topic=$T-origin"
		KAVKA_BIN=$binary run_jobs
	done
	[ "$(xargs <handled)" = "1 2 3 4" ]
	[ "$(xargs <odd)" = "1 3" ]
	has a "$T-started" "2 6 8"
	has a "$T-piped" "2 3 4"
	for name in plain filtered origin restored; do
		has a "$T-$name" "1 2 3 4"
	done
	has b "$T-far" "1 2 3 4"
	has b "$T" "1 2 3 4"
}
