#!/usr/bin/env bats
# Final grades and the gradebook.
# bats file_tags=slow

load common
load grades

SECURE=state/kavka/labs/lab/secure

@test "grades: looking changes no grade, and every view says that it is not final" {
	class_of ann ben
	ham_steps t | assign hw
	kavka producer ann.t --value ham
	sheet_is "ann=2 ben=0" hw
	sheet_is "ann=1" hw ann --step 2
	kavka producer ann.t --value spam
	printf 'ham\nspam\n' | kavka producer ben.t
	run -0 --separate-stderr kavka lab grade hw
	[ "$(awk '{ print $4, $NF }' <<<"$output" | xargs)" = "PASSED FINAL 1/2 no 1/2 no" ]
	err ""
	run -0 kavka lab grade --output gradebook
	out $'user,name,"hw (out of 2; not final)"\nann,"ann",1\nben,"ben",1'
	kavka lab grade hw ann --final
	run -0 kavka lab grade --output gradebook
	out $'user,name,"hw (out of 2; 1 not final)"\nann,"ann",1\nben,"ben",1'
	[ "$(kavka lab grade --output csv | cut -d, -f 4,8 | tr -d : | sed 's/,2.*Z$/,TIME/' | xargs)" = \
		"passed,final_at 1,TIME 1," ]
	[ -z "$(find . -name '*.passed')" ]
}

@test "grades: freezing a latecomer ends no extension" {
	class_of ann ben
	ham_steps t | assign hw
	kavka lab grade hw --final
	kavka lab grade hw ben --reopen
	kavka lab up --students - <<<cat
	sheet_is "ann=0! ben=0 cat=0!" hw --final
	err_has "extensions stay open: ben; end them: kavka lab grade hw --final ben"
	run -1 kavka lab grade hw --final
	out_has "only extensions are open: ben"
	kavka producer ben.t --value ham
	sheet_is "ben=2!" hw --final ben
	kavka lab grade hw --reopen
	sheet_is "ann=0! ben=2! cat=0!" hw --final
}

@test "grades: an extension only adds to the frozen steps, and reopening the whole sheet regrades" {
	local topic

	class_of ann ben
	joins ann
	for topic in a b; do
		step "topics list" "1 line with ^{prefix}$topic$"
	done | assign hw
	kavka topics create ann.a --wait
	sheet_is "ann=1! ben=0!" hw --final
	kavka topics delete ann.a --wait
	kavka lab grade hw ann --reopen
	sheet_is "ann=1 ben=0!" hw
	err ""
	sheet_is "ann=0" hw ann --step 1
	kavka topics create ann.b --wait
	[ "$(as ann lab grade hw --json | jq .passed)" = 2 ]
	sheet_is "ann=2!" hw ann --final
	kavka lab grade hw ann --reopen
	sheet_is "ann=2" hw ann
	kavka lab grade hw --reopen
	sheet_is "ben=0!" hw ben --final
	sheet_is "ann=1 ben=0!" hw
	[ "$(as ann lab grade hw --json | jq .passed)" = 1 ]
}

@test "grades: freezing a grade keeps its recorded passes" {
	class_of ann ben
	{ ham_steps t; step "topics list" "1 line with {prefix}gone" "evidence: transient"; } | assign hw
	kavka producer ann.t --value ham
	record_passes hw
	kavka producer ann.t --value spam
	sheet_is "ann=2 ben=0" hw --quiet
	err_has "step 2 of hw stays passed, but fails now for ann"
	sheet_is "ann=2 ben=0" hw --final --dry-run
	sheet_is "ann=2! ben=0!" hw --final --quiet
	err_has "step 2 of hw stays passed, but fails now for ann"
	kavka producer ben.t --value ham
	sheet_is "ann=2! ben=0!+1+2" hw --final
	err_has "already final"
	run -0 --separate-stderr kavka lab grade hw ben --output csv
	out_has $'lesson,user,name,passed,graded,status,failed_steps,final_at\nhw,ben,"ben",0,2,incomplete,1 2,2'
	sheet_is "ann=1 ben=1" hw --step 1
	# An extension.
	kavka lab grade hw ben --reopen
	sheet_is "ann=2! ben=2!" hw ann ben --final
	run -0 kavka lab grade hw --reopen
	jq -e .ann.finalAt "${output##* }"
	sheet_is "ann=2 ben=2" hw
	run -5 kavka lab grade hw --reopen
	run -2 kavka lab grade --final
	run -2 kavka lab grade hw --final --step 1
}

@test "grades: final grades outlast an edit, a withdrawal and the lab, and damage is reported" {
	class_of ann ben
	ham_steps t | assign hw
	kavka producer ann.t --value ham
	sheet_is "ann=2! ben=0!" hw --final
	err ""
	{ step "topics list" "1 line with {prefix}t"; ham_steps t | sed s/spam/eggs/; } | assign hw
	kavka producer ben.t --value ham
	kavka lab up --students - <<<cat
	sheet_is "ann=2! ben=0!+1+2 cat=0" hw
	kavka lab assign --remove hw
	kavka lab down
	sheet_is "ann=2! ben=0!" hw
	sheet_is "ann=2! ben=0!"
	sed -i s/failed/flailed/ $SECURE/final/hw.json
	run -1 kavka lab grade hw
	out_has "hw.json: the grade of ben is invalid"
	run -0 kavka lab reset --force --quiet
	[ -f "${output##* }/final/hw.json" ]
}

@test "grades: an extension is graded by the frozen text, until the whole sheet is reopened" {
	class_of ann ben
	ham_steps t | assign hw
	kavka producer ann.t --value ham
	sheet_is "ann=2! ben=0!" hw --final
	kavka lab grade hw ann ben --reopen
	{ ham_steps t; step "topics list" "1 line with {prefix}t"; } | assign hw
	kavka producer ben.t --value ham
	sheet_is "ann=2! ben=2!" hw ann ben --final
	err_has "hw has changed since it was frozen"
	kavka lab grade hw --reopen
	sheet_is "ann=3! ben=3!" hw --final
	err ""
	# As 0.8.0 leaves them. A later freeze cannot vouch for the earlier grades.
	rm $SECURE/final/hw.txt
	kavka lab grade hw ben --reopen
	ham_steps t | assign hw
	sheet_is "ann=3! ben=2!" hw ann ben --final
	sheet_is "ann=3! ben=2!" hw
	err_has "when it was frozen is unknown"
	# The text outlasts extensions for everybody, and is then all that there is to reopen.
	kavka lab grade hw --reopen
	kavka lab grade hw --final
	kavka lab grade hw ann ben --reopen
	run -5 kavka lab grade hw ann --reopen
	run -0 kavka lab grade hw --reopen
	out "reopened hw"
	run -5 kavka lab grade hw --reopen
}

@test "grades: a built-in lesson is assigned by name, and a student sees whether it is frozen" {
	local frozen_at

	assigned() { as ann lab lesson --list --json | jq -r 'select(.assigned).lesson' | xargs; }
	class_of ann
	joins ann
	mkdir topics
	kavka lab assign topics
	[ "$(assigned)" = topics ]
	[ "$(as ann lab lesson --list | grep -c '^topics ')" = 1 ]
	sheet_is ann=0
	run -0 as ann lab grade
	out_has "incomplete, not final"
	frozen_at=$(kavka lab grade topics --final --json | jq -r .finalAt)
	run -0 as ann lab grade --quiet
	out_has "incomplete, final since $frozen_at"
	# As 0.9.0 leaves it.
	kavka groups delete ann.lessons-final
	run -0 as ann lab grade --quiet
	out_has "topics were frozen at $frozen_at: later work may not count"
	kavka lab grade
	run -0 as ann lab grade --quiet
	out_has "final since $frozen_at"
	run -0 as ann consumer _assignments --from-beginning --exit --quiet
	[ "$(grep -cv '^[0-9TZ:-]*$' <<<"$output")" = 0 ]
	# A sheet that is reopened while the lab is down is announced by the next run.
	kavka lab down
	kavka lab grade topics --reopen
	kavka lab up
	sheet_is ann=0
	run -0 as ann lab grade
	out_has "incomplete, not final"
	kavka lab assign --remove topics
	[ -z "$(assigned)" ]
	run -5 kavka lab assign --remove topics
}

@test "class: lessons come in the order of their assignment" {
	assigned() { as ann lab lesson --list --json | jq -r 'select(.assigned).lesson' | xargs; }
	class_of ann
	joins ann
	ham_steps t | assign week1
	kavka lab assign topics
	ham_steps t | assign bonus
	kavka lab assign keys
	ham_steps u | assign week1
	kavka lab assign topics
	[ "$(assigned)" = "week1 topics bonus keys" ]
	[ "$(as ann lab lesson --json | jq -r .lesson)" = week1 ]
	[ "$(as ann lab lesson --list | grep -c '^keys ')" = 1 ]
	# What compaction leaves has the same order.
	run -0 kavka consumer _assignments --from-beginning --exit --quiet --format '%k\n'
	[ "$(grep -c '\.assigned$' <<<"$output")" = 4 ]
	kavka lab assign --remove week1
	kavka lab assign week1.txt
	[ "$(assigned)" = "topics bonus keys week1" ]
}

@test "grades: an export warns of a shared id, but not of a shared section or placeholder" {
	class_of 'Name,ID number,Section' Ana,1041,A1 Tom,n/a,A1 Eva,n/a,A1
	run -0 --separate-stderr kavka lab grade topics --output csv --quiet
	err ""
	printf '%s\n' 'Name,ID number' Anna,1041 | kavka lab up --students -
	run -0 --separate-stderr kavka lab grade topics --output gradebook --quiet
	err_has "the rows of ana and anna have the same 'ID number', 1041"
}

@test "grades: reset --force deletes a lab with a damaged roster, and keeps the files of any grades" {
	local kept

	class_of ann
	ham_steps t | assign hw
	kavka producer ann.t --value ham
	sheet_is "ann=2!" hw --final
	echo damaged >>$SECURE/students.properties
	run -1 kavka lab reset
	run -0 kavka lab reset --force --quiet
	out_has "expected USER=PASSWORD NAME"
	kept=${output##* }
	[ "$(echo "$PWD"/state/kavka/labs/lab/*)" = "$kept" ]
	[ "$(stat -c %a "$kept")" = 700 ]
	class_of ben
	echo damaged >>$SECURE/students.properties
	run -0 kavka lab reset --quiet
	out ""
	[ -f "$kept/final/hw.json" ]
}

@test "grades: a check that could not run freezes nothing, but an expected denial counts" {
	class_of ann ben
	{ ham_steps t; step "consumer others --exit" "failure with uthoriz"; } | assign hw
	kavka producer ann.t --value ham
	kavka lab stop 1
	run -1 kavka lab grade hw --final
	out_has "nothing is frozen: node 1 is not running"
	kavka lab start 1
	sed -i 's/^ben=/&wrong/' $SECURE/students.properties
	run -7 kavka lab grade hw --final
	out_has "nothing is frozen"
	sheet_is "ann=3" hw ann
	sheet_is "ann=3!" hw ann --final
	run -7 --separate-stderr kavka lab grade --output gradebook
	out $'user,name,"hw (out of 3; 1 not final)"\nann,"ann",3\nben,"ben",'
}

@test "grades: --final neither waits for records nor takes a timeout for their end" {
	local apache="kafka-console-consumer --topic {prefix}t --timeout-ms 1"

	class_of ann ben cat
	{
		echo "title: Waits"
		step "consumer {prefix}t --from-beginning --max-messages 1" "1 line"
		step "$apache --from-beginning" "1 line"
		step "consume {prefix}t --offset=earliest --timeout-ms 1" "1 line"
		step "consumer {prefix}t --since 1h --timeout-ms 1" "1 line"
		step "$apache --partition 0 --offset 0" "1 line"
	} >hw.txt
	kavka producer ann.t --partition 0 --value ham
	kavka topics create ben.t --wait
	sheet_is "ann=5! ben=0! cat=0!" hw.txt --final
}

@test "grades: --final lets a consumer that starts at the end wait for a running producer" {
	class_of ann
	echo "title: Live" >hw.txt
	step "consumer {prefix}t --offset end --max-messages 1" "1 line" >>hw.txt
	kavka topics create ann.t --wait
	sheet hw.txt --final >result 3>&- &
	while kill -0 $! 2>/dev/null; do
		kavka producer ann.t --value ham
	done
	[ "$(cat result)" = "ann=1!" ]
}

@test "grades: a check counts all of a large output, or is not judged" {
	local read="consumer {prefix}t --from-beginning --exit --format"

	class_of ann
	seq -f %0100g 18000 | kavka producer ann.t
	{
		step "$read '%s%s%s%s%s%s%s%s%s%s\n'" "18000 lines"
		step "$read '%s%s%s%s%s%s%s%s%s%s'" "no line with spam"
	} | assign hw
	run -7 --separate-stderr kavka lab grade hw --json
	[ "$(jq -r '.steps[].result' <<<"$output" | xargs)" = "passed unknown" ]
	err_has "a line is longer than 16 MiB"
}

@test "grades: assign warns of an edit only if it discards recorded passes" {
	class_of ann ben
	ham_steps t | assign hw
	kavka producer ann.t --value ham
	record_passes hw
	run -0 assign hw --quiet < <(ham_steps t | sed 's/Do it/Reworded/')
	out ""
	run -0 assign hw --dry-run < <(ham_steps t | sed s/spam/ham/)
	out_has "discards the recorded passes of step 2 for ann ("
	sheet_is "ann=2 ben=0" hw
	run -0 kavka lab assign hw.txt --quiet
	out_has "discards the recorded passes of step 2 for ann ("
	sheet_is "ann=1 ben=0" hw
}

@test "grades: the gradebook has a column for each lesson, and reset saves it privately" {
	local expected='user,name,"ID","hw2 (out of 2)","hw10 (out of 2; not final)"
ann,"Ann","1001",2,0
ben,"Ben","1002",0,2'

	class_of Name,ID Ann,1001 Ben,1002
	ham_steps a | assign hw2
	ham_steps b | assign hw10
	kavka producer ann.a --value ham
	kavka producer ben.b --value ham
	kavka lab grade hw2 --final
	[ "$(kavka lab grade --output gradebook)" = "$expected" ]
	run -0 --separate-stderr kavka lab reset
	out "deleted lab 'lab' and its data"
	err_has "saved the grades in $PWD/state/kavka/grades/lab-"
	[ "$(cat state/kavka/grades/*)" = "$expected" ]
	[ -z "$(find state/kavka/grades -perm /077)" ]
	class_of Ann
	run -0 --separate-stderr kavka lab reset
	err ""
}

@test "grades: reset deletes nothing while a grade cannot be saved" {
	refuses() { run -1 kavka lab reset --quiet && out_has "$1" && out_has "kavka lab reset --force"; }

	class_of ann ben cat
	ham_steps t | assign hw
	kavka producer cat.t --value ham
	kavka lab grade hw ann --final
	kavka lab stop 1
	refuses "node 1 is not running"
	kavka lab down
	refuses "kavka lab up && kavka lab reset"
	kavka lab up
	sed -i 's/^ben=/&wrong/' $SECURE/students.properties
	refuses "cannot check step 1 of hw for ben"
	[ ! -e state/kavka/grades ]
	# It gives up only what it must.
	kavka lab reset --force
	[ "$(sed 1d state/kavka/grades/* | xargs)" = "ann,ann,0 ben,ben, cat,cat,2" ]
}

@test "grades: a stopped lab is reset if all grades are final" {
	class_of ann
	ham_steps t | assign hw
	kavka lab grade hw --final
	kavka lab down
	run -0 kavka lab reset --quiet
	out ""
	[ "$(cat state/kavka/grades/*)" = $'user,name,"hw (out of 2)"\nann,"ann",0' ]
}

@test "grades: reset --force of a stopped lab saves the final grades, and no other as zero" {
	class_of ann ben
	ham_steps t | assign hw
	ham_steps t | assign open
	kavka producer ben.t --value ham
	kavka lab grade hw ann --final
	kavka lab down
	run -0 kavka lab reset --force --quiet
	out_has "grades that are not final are lost"
	[ "$(cat state/kavka/grades/*)" = $'user,name,"hw (out of 2; 1 not final)"\nann,"ann",0\nben,"ben",' ]
}

@test "grades: the passes that 0.6.0 recorded survive --final, --reopen and reset" {
	class_of student01 student02
	tar --strip-components 1 -xf "$BATS_TEST_DIRNAME/old-data/0.6.0.tar.xz" class
	sheet_is "student01=1 student02=0" homework.txt
	sheet_is "student01=1! student02=0!" homework.txt --final
	kavka lab grade homework.txt --reopen
	sheet_is "student01=1 student02=0" homework.txt
	kavka lab reset
	[ "$(cut -d, -f 1,3 state/kavka/grades/* | xargs)" = \
		"user,homework (recorded passes) student01,1 student02,0" ]
}

@test "grades: the passes that releases recorded count for the built-in steps whose checks changed" {
	local record

	class_of student01
	mkdir -p $SECURE/grading/student01
	for record in compaction.5890b5e6-1 exactly-once.69d74646-1 exactly-once.584c639f-1 \
		lag.a021f36a-1 tiered-storage.034e2bc6-1 ask_doctor.74d0db23-1 \
		lag.26ede6e5-1 lag.ac3663c4-1 own_program.13bd697f-1 schemas.e85d4fe1-1; do
		printf 2026-11-06T16:00:02Z >"$SECURE/grading/student01/$record.passed"
	done
	[ "$(kavka lab grade --output gradebook | sed 1d)" = 'student01,"student01",1,1,2,3,1,1,1' ]
}

@test "grades: the built-in checks do not depend on what kavka's client commits or writes" {
	class_of ann
	seq 8 | kavka producer ann.readings
	kavka consumer ann.readings --group ann.archiver --from-beginning --max-messages 2
	sheet_is ann=0 lag --step 2
	kavka groups reset --create ann.archiver --topic ann.readings --to-latest --execute
	sheet_is ann=4 lag
	printf '%s\n' '{"total": 5}' '{"total": 7}' oops '{"total": 9}' | kavka producer ann.sales
	sheet_is ann=1 ask_doctor --step 1
}

@test "grades: a cancellation keeps its mark when compaction has removed the tombstone" {
	is_compacted()
	{
		kavka producer ann.seats --key 1A --value eva
		! kavka consumer ann.seats --from-beginning --exit --format '%k\n' | grep 12A
	}
	echo ann | kavka lab up 1 --port 0 --students - --quiet --config log.cleaner.backoff.ms=100
	kavka topics create ann.seats --wait --config cleanup.policy=compact --config segment.ms=100 \
		--config delete.retention.ms=0 --config min.cleanable.dirty.ratio=0
	printf '12A:anna\n12B:tom\n' | kavka producer ann.seats -K :
	kavka producer ann.seats --key 12A --tombstone
	wait_for 60 is_compacted
	sheet_is ann=1 practice_topics --step 6
}

@test "grades: a lesson that is gone counts only the passes of its last version" {
	class_of ann
	kavka producer ann.t --value ham
	ham_steps t | assign hw
	record_passes hw
	sed -i s/spam/eggs/ hw.txt
	kavka lab assign hw.txt
	kavka lab assign --remove hw
	[ "$(kavka lab grade --output gradebook | sed 1d)" = 'ann,"ann",1' ]
}

@test "grades: the gradebook has the passes of a lesson whose steps are all transient" {
	class_of ann ben
	step "topics list" "1 line with ^{prefix}t" | assign hw
	kavka producer ann.t --value ham
	record_passes hw
	step "topics list" "1 line with ^{prefix}t" "evidence: transient" | tee steps | assign hw
	# A lesson without any pass has no column.
	assign other <steps
	sheet_is "ann=1 ben=0" other --step 1
	[ "$(kavka lab grade --output gradebook | sed 1d | xargs)" = "ann,ann,1 ben,ben,0" ]
	kavka lab assign --remove hw
	[ "$(kavka lab grade --output gradebook | sed 1d | xargs)" = "ann,ann,1 ben,ben,0" ]
}

@test "grades: a student's preview equals the final grade, gives reasons and changes nothing" {
	class_of ann ben
	joins ann
	{ ham_steps t; step "consumer {prefix}new --timeout-ms 300" "1 line"; } | assign hw
	printf 'ham\nspam\nspam\n' | kavka producer ann.t
	run -0 --separate-stderr as ann lab grade
	out_has $'hw: 1/3, incomplete, not final\n  step 1  passed    1\n  step 2  failed    2'
	run -5 kavka topics describe ann.new
	run -5 as ann lab grade hw ben
	run -5 as ann lab grade hw --final
	# A teacher who has joined the class is still its teacher.
	kavka lab invite ben | kavka lab join -
	[ "$(as ann lab grade hw --output csv)" = "$(kavka lab grade hw ann --output csv)" ]
}

@test "grades: a student sees the own frozen grade, and an extension by the frozen text" {
	agrees() { [ "$(as "$1" lab grade hw --output csv)" = "$(kavka lab grade hw "$1" --output csv)" ]; }

	class_of ann ben
	joins ann
	joins ben
	ham_steps t | assign hw
	kavka producer ben.t --value ham
	kavka lab grade hw --final
	kavka producer ann.t --value ham
	kavka producer ben.t --value spam
	run -0 --separate-stderr as ann lab grade
	out_has "hw: 0/2, incomplete, final since"
	out_has "step 1  failed    It passes now, but that is late."
	err ""
	run -0 as ben lab grade
	out_has "hw: 2/2, complete, final since"
	agrees ben
	run -4 as ann groups describe ben.lessons-final
	kavka lab grade hw ann --reopen
	{ ham_steps t; step "topics list" "1 line with {prefix}more"; } | assign hw
	run -0 --separate-stderr as ann lab grade
	out_has "hw: 2/2, complete, not final"
	err ""
	agrees ann
	kavka lab grade hw --reopen
	run -0 as ben lab grade
	out_has "hw: 1/3, incomplete, not final"
}

@test "grades: a student's preview counts the recorded passes" {
	passed() { as "$1" lab grade hw --json | jq .passed; }

	class_of ann ben
	joins ann
	joins ben
	ham_steps t | assign hw
	kavka producer ann.t --value ham
	record_passes hw
	kavka groups delete ann.lessons-final ben.lessons-final
	kavka topics delete ann.t --wait
	sheet_is "ann=2 ben=0" hw
	[ "$(passed ann) $(passed ben)" = "2 0" ]
	run -5 kavka groups describe ben.lessons-final
	ham_steps t | sed s/spam/ham/ | assign hw
	kavka producer ann.t --value ham
	[ "$(passed ann)" = 1 ]
	kavka topics delete ann.t --wait
	rm $SECURE/grading/ann/*.passed
	sheet_is "ann=0 ben=0" hw
	[ "$(passed ann)" = 0 ]
}

@test "grades: a new built-in lesson takes no name from assignments" {
	class_of ann
	kavka lab grade ask_doctor --final
	ham_steps t | assign ask_doctor
	kavka producer ann.t --value ham
	sheet_is ann=2 ask-doctor
	joins ann
	as ann lab lesson ask_doctor --run \
		"$(as ann lab lesson ask_doctor --step 1 --json | jq -r .command)"
	as ann lab lesson ask_doctor --step 1 --check
	kavka lab students | grep -i ask_doctor
}

@test "grades: no built-in lesson takes over the grades of a teacher's lesson on its subject" {
	class_of ann
	ham_steps t | assign troubleshooting
	kavka producer ann.t --value ham
	sheet_is 'ann=2!' troubleshooting --final
	kavka lab assign --remove troubleshooting
	# The page has a column for each listed lesson with grades.
	kavka lab lesson --list --json | jq -se 'all(.hasGrades | not)'
	kavka topics create ann.audit --config retention.ms=3600000 --wait
	sheet_is 'ann=1!' ask_doctor --final
	[ "$(kavka lab grade --output gradebook | sed 1d)" = 'ann,"ann",1,2' ]
	kavka lab grade --output gradebook | grep 'ask_doctor.*4'
	[ "$(kavka lab lesson --list --json | jq -r 'select(.hasGrades).lesson')" = ask_doctor ]
}

@test "grades: assign notes the checks whose evidence expires" {
	class_of ann
	run -0 assign hw --dry-run < <(
		step "transactions list" "1 line"
		step "kafka-consumer-groups --describe --group {prefix}g --members" "1 line"
		step "consumer {prefix}t --since 1h --exit" "1 line"
		step "transactions list" "1 line" "evidence: transient"
		step "groups describe {prefix}g" "1 line"
		ham_steps t
	)
	[ "$(grep -o 'step . depends on' <<<"$output" | cut -c 6 | xargs)" = "1 2 3" ]
}

@test "class: a removed student's open connections end, and the others' stay" {
	local ann ben

	has() { [ "$(kavka consumer "$1.t" --exit --quiet | xargs)" = "$2" ]; }
	is_refused() { run -4 as ben topics list; }
	kavka lab up 1 --port 0 --secure --quiet # its node must get the settings too
	printf '%s\n' ann ben | kavka lab up --students - --quiet
	joins ann
	joins ben
	mkfifo ann.typed ben.typed
	as ann producer ann.t <ann.typed 3>&- &
	ann=$!
	as ben producer ben.t <ben.typed 3>&- &
	ben=$!
	exec 8>ann.typed 9>ben.typed
	echo before | tee /dev/fd/8 >&9
	wait_for 60 has ann before
	wait_for 60 has ben before
	kavka lab students --remove ben
	wait_for 60 is_refused
	echo after | tee /dev/fd/8 >&9
	exec 8>&- 9>&-
	wait $ann
	wait $ben || true
	has ann "before after"
	has ben before
	kavka lab logs | grep "credential has been changed"
}

@test "grades: a removed student keeps grades and topics, and does not block --final" {
	is_refused() { run -4 as ben topics list; }
	class_of ann ben
	joins ben
	ham_steps t | assign hw
	kavka producer ben.t --value ham
	run -2 kavka lab students --remove
	kavka lab students --remove ben
	wait_for 60 is_refused
	kavka lab up --students - <<<ben
	[ "$({ kavka lab students --json; kavka lab invite --json; } | jq .user | xargs)" = "ann ann" ]
	sheet_is "ann=0! ben=2!" hw --final
	kavka lab grade hw --reopen
	sed -i 's/^ben=/&wrong/' $SECURE/students.properties
	kavka lab grade hw --final
	run -0 --separate-stderr kavka lab grade hw --json
	[ "$(jq -r '.status, .finalAt != null' <<<"$output" | xargs)" = "incomplete true unknown false" ]
	kavka lab password ben
	wait_for 60 joins ben
	as ben topics describe ben.t
}
