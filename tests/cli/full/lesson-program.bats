#!/usr/bin/env bats
# Real programs solve the lesson own_program, and wrong ones get a message that helps. The Python
# programs are the lesson's own skeletons, with their ADD lines filled in.
# shellcheck disable=SC2154  # variables of common.bash

load ../common
load ../grades

PURCHASE='producer.produce("ann.purchases", key=customer, value=f"{customer}-{number}",'
PURCHASE+=' headers={"source": "shop"})'
CONFIGS='"auto.offset.reset": "earliest", "enable.auto.commit": False,'
SHIPMENT='producer.produce("ann.shipments", key=record.key(), value=record.value().upper(),'
SHIPMENT+=' headers={"run": run})'
SHIP='ship(record); producer.flush()'
COMMIT='commit(record)'
BATCH='batch = [record, *consumer.consume(500, 1)]; [ship(one) for one in batch]'
CRASH='run == "1" and any(one.value() == b"tom-4" for one in batch) and os._exit(1)'

begin()
{
	python=$KAVKA_CACHE/python/confluent/bin/python
	[ -x "$python" ] || skip "needs tests/support/peers python-confluent"
	class_of ann
	joins ann
	as ann topics create ann.purchases --partitions 3 --wait
}

# python_run STEP ARGUMENT CODE...: runs the step's skeleton, with CODE in place of its ADD lines,
# and the config of the class.
python_run()
{
	local line code=("${@:3}")

	while IFS= read -r line; do
		if [[ $line == "config = "* ]]; then
			as ann lab settings python
		elif [[ $line == *"# ADD"* ]]; then
			echo "${line%%[! ]*}${code[0]}"
			code=("${code[@]:1}")
		else
			echo "$line"
		fi
	done < <(as ann lab lesson own_program --step "$1" --json | jq -r .text |
		sed -n 's/^  //p') >program.py
	timeout 100 "$python" program.py "$2"
}

shop()
{
	python_run 2 "" "$PURCHASE" "producer.flush()"
}

# shipper RUN CONFIGS CODE
shipper()
{
	python_run 3 "$1" "$2" "$SHIPMENT" "$3"
}

# ship CONFIGS CODE: both runs.
ship()
{
	run -1 shipper 1 "$@"
	out ""
	shipper 2 "$@"
}

start_over()
{
	as ann groups delete ann.shippers
	as ann topics delete ann.shipments --if-exists --wait
}

# hint_is STEP TEXT
hint_is()
{
	run -1 as ann lab lesson own_program --step "$1" --check
	out_has "$2"
}

is_solved()
{
	sheet_is 'ann=3!' own_program --final
	run -0 as ann lab lesson own_program --step 3 --check
	out_has "All 15 purchases are shipped."
}

@test "own_program: a solution in Python" {
	begin
	sheet_is ann=1 own_program
	shop
	run -1 shipper 1 "$CONFIGS" "$SHIP; $COMMIT"
	hint_is 3 "Run 2 must ship the others."
	shipper 2 "$CONFIGS" "$SHIP; $COMMIT"
	is_solved
}

@test "own_program: a solution in Java" {
	pipeline()
	{
		timeout 300 java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp "$(classpath tools)" \
			"$BATS_TEST_DIRNAME/lesson-program/Pipeline.java" ann.properties ann. "$1"
	}
	[ -d "$KAVKA_CACHE/java/tools" ] || skip "needs tests/support/peers tools"
	begin
	as ann lab settings java >ann.properties
	pipeline shop
	run -1 pipeline 1
	pipeline 2
	is_solved
}

@test "own_program: a producer that does not flush, or sets no key or header" {
	begin
	python_run 2 "" "$PURCHASE" pass
	hint_is 2 "without calling flush()"
	python_run 2 "" "${PURCHASE/key=customer, /}" "producer.flush()"
	hint_is 2 "0 of the 15 have the customer's name as their key."
	python_run 2 "" "${PURCHASE/headers=*/)}" "producer.flush()"
	hint_is 2 "0 of the 15 have a header"
	shop
	sheet_is ann=2 own_program
}

@test "own_program: a consumer that commits first loses a purchase, and can start over" {
	begin
	shop
	ship "$CONFIGS" "$COMMIT; $SHIP"
	hint_is 3 "First flush a shipment, and then commit its purchase."
	sheet_is ann=2 own_program
	start_over
	ship "$CONFIGS" "$SHIP; $COMMIT"
	is_solved
}

@test "own_program: every other order of ship, flush and commit loses its mark" {
	local ship='ship(record)' flush='producer.flush()' order

	begin
	shop
	for order in "$ship; $COMMIT; $flush" "$COMMIT; $flush; $ship" "$flush; $ship; $COMMIT" \
		"$flush; $COMMIT; $ship"; do
		ship "$CONFIGS" "$order"
		sheet_is ann=2 own_program
		start_over
	done
}

@test "own_program: a commit for each batch" {
	begin
	shop
	ship "$CONFIGS" "$BATCH; producer.flush(); consumer.commit(asynchronous=False); $CRASH"
	is_solved
}

@test "own_program: a transaction for each batch" {
	local loop='producer = Producer(config | {"linger.ms": 5000, "transactional.id": "ann.s"})'

	loop+="; producer.init_transactions(); producer.begin_transaction(); $BATCH"
	loop+='; producer.send_offsets_to_transaction(consumer.position(consumer.assignment()),'
	loop+=" consumer.consumer_group_metadata()); producer.commit_transaction(); $CRASH"
	begin
	shop
	ship "$CONFIGS" "$loop"
	is_solved
}

@test "own_program: a crash just before tom-4 is shipped, as 0.9.0 asked for, keeps the mark" {
	begin
	shop
	ship "$CONFIGS" "batch = [record]; $CRASH; $SHIP; $COMMIT"
	is_solved
}

@test "own_program: a consumer that starts at the end of the log" {
	begin
	shop
	shipper 1 '"enable.auto.commit": False,' "$SHIP; $COMMIT"
	hint_is 3 "set auto.offset.reset to earliest"
}

@test "own_program: a consumer that never commits" {
	begin
	shop
	shipper 1 "$CONFIGS" "$SHIP"
	hint_is 3 "has not committed its progress"
}
