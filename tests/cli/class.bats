#!/usr/bin/env bats
# A lab for a class: enrolment, and students who work on machines of their own.
#
# The teacher and each student have a network namespace, joined by a bridge, and their own home.
#
# shellcheck disable=SC2030,SC2031 # bats sets $output in each test
# bats file_tags=slow

load common
load listings

TEACHER=192.0.2.1

# on MACHINE COMMAND...
on()
{
	local home=$BATS_FILE_TMPDIR/$1

	nsenter --target "$(cat "$home/pid")" --net env -u KAVKA_BOOTSTRAP_SERVERS -u KAVKA_PROFILE \
		XDG_STATE_HOME="$home/state" XDG_CONFIG_HOME="$home/config" "${@:2}" 3>&-
}

# as MACHINE ARGUMENT...: kavka there.
as()
{
	on "$1" timeout 120 "$KAVKA_BIN" "${@:2}"
}

machine()
{
	local home=$BATS_FILE_TMPDIR/$1

	mkdir "$home"
	# shellcheck disable=SC2016 # for the inner shell
	unshare --net sh -c 'ip link set lo up && echo $$ >"$0" && exec sleep 3600' "$home/pid" \
		>/dev/null 2>&1 3>&- &
	wait_for 60 test -s "$home/pid"
}

setup_file()
{
	local user host=1

	use_tools
	[ "$TOOLS" = kavka ] && unshare --net true || return 0
	export HAS_CLASS=1
	cd "$BATS_FILE_TMPDIR" || return 1
	machine teacher
	# A bridge without a fixed address changes it as ports join, and ARP caches go stale.
	on teacher ip link add room address 02:00:00:00:00:01 type bridge
	on teacher ip address add "$TEACHER/24" dev room
	on teacher ip link set room up
	# Without the separator, ann's prefix would cover anna's topics.
	printf '%s\n' Ann Anna 'Zoë Dvořák' >names.txt
	as teacher lab up --students names.txt --listen "$TEACHER"
	for user in ann anna zoedvorak; do
		machine "$user"
		on teacher ip link add "$user" type veth peer name eth0 netns "$(cat "$user/pid")"
		on teacher ip link set "$user" master room up
		on "$user" ip address add "192.0.2.$((++host))/24" dev eth0
		on "$user" ip link set eth0 up
		as teacher lab invite "$user" | as "$user" lab join -
	done
}

teardown_file()
{
	[ -n "${HAS_CLASS:-}" ] || return 0
	as teacher lab reset --quiet
	cat "$BATS_FILE_TMPDIR"/*/pid | xargs kill
}

setup()
{
	improvement
	[ -n "${HAS_CLASS:-}" ] || skip "needs network namespaces"
	cd "$BATS_TEST_TMPDIR" || return 1
}

# done_by USER LESSON: the number of steps that the teacher sees.
done_by()
{
	as teacher lab students "$1" --json | jq ".done[\"$2\"]"
}

# step USER LESSON STEP [ANSWER]: the student runs its command, if any, and completes it.
step()
{
	local line

	line=$(as "$1" lab lesson "$2" --step "$3" --json | jq -r '.command // empty')
	[ -z "$line" ] || as "$1" lab lesson "$2" --run "$line" || true
	wait_for 60 as "$1" lab lesson "$2" --step "$3" --check ${4:+--answer "$4"}
}

# denied USER ARGUMENT...
denied()
{
	run ! as "$@"
	[[ "${output,,}" =~ authoriz|permission ]] || { show; false; }
}

@test "class: students take a lesson at the same time, and the teacher sees their progress" {
	local user pid pids=()

	for user in ann anna zoedvorak; do
		as "$user" lab lesson offsets >"$user.out" 2>&1 <<-END &
			printf 'first\nsecond\n$user\n' | kavka producer $user.letters
			kavka consumer $user.letters --group $user.post --from-beginning --exit
			Nothing
			kavka groups reset $user.post --topic $user.letters --to-offset 1 --execute
			kavka consumer $user.letters --group $user.post --max-messages 1
			second
			The work is never done
		END
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid" || { cat ./*.out; false; }
	done
	grep -F "kavka producer anna.letters" anna.out
	step ann topics 1
	run -0 as teacher lab students
	out_has "ann        Ann            1/4      5/5"
	out_has "zoedvorak  Zoë Dvořák       -      5/5"
	lists '\b(ann|zoedvorak)\b' ann as teacher lab students ann
	# Reporting progress is no administrative change.
	run -0 grep -rhI reset-offsets "$BATS_FILE_TMPDIR/teacher/state"
	run -1 grep -vF .post <<<"$output"
}

@test "class: a student can neither see nor disturb what is another's" {
	echo secret | as anna producer anna.diary
	echo mine | as ann producer ann.diary
	run -0 as ann topics list
	out_has ann.diary
	[[ "$output" != *anna.* ]]
	denied ann consumer anna.diary --from-beginning --exit
	denied ann producer anna.diary <<<forged
	run ! as ann topics delete anna.diary
	denied ann topics create anna.other
	denied ann configs alter --topic anna.diary --add-config retention.ms=1ms
	denied ann consumer ann.diary --group anna.readers --exit
	denied ann producer ann.diary --transactional-id anna.bank <<<x
	denied ann acls add anna.diary --allow-principal User:ann
	denied ann configs alter --entity-type users --entity-name ann --delete-config producer_byte_rate
	denied ann topics delete _lessons --force
	[ "$(as anna consumer anna.diary --from-beginning --exit --quiet)" = secret ]
	run -0 as teacher configs describe --entity-type users --entity-name ann
	out_has producer_byte_rate=2097152
}

@test "class: a student cannot report progress for another" {
	local dir=$BATS_FILE_TMPDIR/ann/state/kavka/classes/class

	cp -a "$dir" saved
	sed -i s/user=ann/user=anna/ "$dir/student.properties"
	echo keys=5 >"$dir/lessons.properties"
	run as ann lab lesson --list
	cp saved/* "$dir"
	out_has "your teacher does not see your progress yet"
	[ "$(done_by anna keys)" = 0 ]
}

@test "class: only the client ports leave loopback, and they require a password" {
	local line

	run -0 on teacher ss -Hltn
	[ "$(awk '$4 !~ /^127\.0\.0\.1:/ { print $4 }' <<<"$output" | sort | xargs)" = \
		"$TEACHER:9092 $TEACHER:9093 $TEACHER:9094" ]
	run ! as ann topics list -b "$TEACHER:9092" --timeout 1s \
		--command-property security.protocol=PLAINTEXT
	line=$(as teacher lab invite ann)
	run ! as ann lab join --name other - <<<"${line/join ann:/join anna:}"
	[[ "${output,,}" == *authentication* ]]
	run ! as ann lab join --name other - <<<"${line:0:200}"
	out_has "the invitation is damaged or incomplete"
	[ "$(as ann profile list --json | jq -r .name)" = class ]
	cd "$BATS_FILE_TMPDIR"
	[ "$(grep -rlF -e "$(as teacher lab invite ann --json | jq -r .password)" teacher ann |
		xargs stat -c %a | sort -u)" = 600 ]
	[ "$(stat -c %a teacher/state/kavka/labs/lab/node-* | sort -u)" = 700 ]
	[ "$(stat -c %a teacher/state/kavka/labs/lab/lab.properties)" = 600 ]
	as anna topics list --command-config teacher/state/kavka/labs/lab/secure/students/anna.properties
	on anna kcat -F anna/state/kavka/classes/class/client.librdkafka.properties -L
}

# "${LEAK[@]}" HOST PORT COUNT opens that many connections and keeps them.
# shellcheck disable=SC2016 # for the inner shell
LEAK=(bash -c 'ulimit -Sn hard; for _ in $(seq "$2"); do exec {fd}<>"/dev/tcp/$0/$1"; done
	echo $$ >leak.pid; exec sleep 600')

@test "class: a student who leaks connections locks out nobody else" {
	on ann "${LEAK[@]}" "$TEACHER" 9092 1030 >/dev/null &
	wait_for 120 test -s leak.pid
	wait_for 60 grep -q "refused a connection from 192.0.2.2: that address has" \
		"$BATS_FILE_TMPDIR/teacher/state/kavka/labs/lab/agent.log"
	as anna topics list
	on teacher ss -Hton "sport = 9092" | grep -c keepalive
	kill "$(cat leak.pid)"
	wait_for 60 as ann topics list
}

@test "class: nodes still connect to each other when clients have used up their connections" {
	local log=$BATS_FILE_TMPDIR/teacher/state/kavka/labs/small/agent.log

	(ulimit -n 256 && as teacher lab up --name small --port 9192 --no-profile)
	as teacher lab kill 2 --name small
	on teacher "${LEAK[@]}" 127.0.0.1 9192 130 >/dev/null &
	wait_for 120 test -s leak.pid
	wait_for 60 grep -q "the limit of 96 connections is reached" "$log"
	as teacher lab start 2 --name small
	kill "$(cat leak.pid)"
	as teacher lab reset --name small
}

@test "class: the teacher runs the steps that concern the whole cluster" {
	step ann acls 1
	step ann acls 2 "Anything that no ACL allows is denied"
	run -0 as ann lab lesson acls --step 3 --json
	[ "$(jq .command <<<"$output")" = null ]
	out_has "Your teacher does this step"
	run -2 as ann lab lesson --run "kavka lab kill 1"
	out_has "only the teacher runs kavka lab kill"
	step teacher acls 3
	step ann acls 4 No
	run -1 as ann lab lesson acls --step 5 --check
	step teacher acls 5
	step ann acls 5
	[ "$(done_by ann acls)" = 4 ]
}

@test "class: the lesson on share groups stays within the prefix" {
	step anna share-groups 1
	step anna share-groups 2
	step anna share-groups 3
	step anna share-groups 4 "A released record is delivered again"
	step anna share-groups 5 "The order of the records"
}

@test "class: a lesson reports a broken lab; credentials and progress survive a restart" {
	local before

	step zoedvorak keys 1
	before=$(as teacher lab invite)
	as teacher lab stop 3
	run -7 as teacher lab lesson topics </dev/null
	out_has "node 3 is not running (stopped): first type kavka lab start 3"
	warns() { as anna lab lesson topics </dev/null 2>&1 | grep "needs 3 brokers, and the lab has 2"; }
	wait_for 60 warns
	as teacher lab down
	as teacher lab up
	[ "$(as teacher lab invite)" = "$before" ]
	# As on another machine.
	rm -r "$BATS_FILE_TMPDIR"/zoedvorak/{state,config}
	as teacher lab invite zoedvorak | as zoedvorak lab join -
	resumes() { [ "$(as zoedvorak lab lesson keys --json | jq .step)" = 2 ]; }
	wait_for 60 resumes
}

# enrols USERS [OPTION...]: the list on standard input adds these users.
enrols()
{
	local count

	count=$(as teacher lab invite --json | wc -l)
	cat >list.csv
	as teacher lab up --students list.csv --quiet "${@:2}"
	run -0 as teacher lab invite --json
	[ "$(tail -n "+$((count + 1))" <<<"$output" | jq -r .user | xargs)" = "$1" ] || { show; false; }
}

@test "class: lists as spreadsheets save them add the students who are new" {
	printf '\xef\xbb\xbfID;First name;Last Name;E-mail\r\n7;Anna;;a@x\r\n;;;\r\n8;Tom;O\x27Neil;t@x\r\n' |
		enrols tomoneil
	printf 'Name\tUsername\nEva Novak\tenovak\n' | iconv -t UTF-16 | enrols enovak --encoding utf-16
	printf '"M\xfcller, J\xf6rg"\n' | enrols mullerjorg --encoding windows-1252
	printf '%s\n' Anna Ánna admin 李明 lee@example.org | enrols "anna2 admin2 student9 lee"
	run -0 as teacher lab up --students 2
	out_has "students: 12;"
	printf 'PK\3\4\0' >list.xlsx
	run -1 as teacher lab up --students list.xlsx
	out_has "save it as CSV"
	run -2 as teacher lab up --students 1001
	run ! as teacher lab up --name other --listen 0.0.0.0
	out_has "not an address of this machine"
}

@test "class: captions, headers and roles are not enrolled, and missing students are reported" {
	printf 'Class 5B, spring\n\nFirst name;Last name\nIda;Holm\n' | enrols idaholm
	printf 'Class 5B\nName\nUwe Roth\n' | enrols uweroth
	printf 'Students\nName,Email\nPia Lund,p@x\n' | enrols pialund
	printf 'Max,Graf\nTest,User\nLea,Wolf\n' | enrols "maxgraf testuser leawolf" --name-column={1,2}
	printf 'Eva Kral,Student\nJan Maly,Student\n' >roles.csv
	run -1 as teacher lab up --students roles.csv
	out_has "line 2 repeats the column title 'Student'"
	run -0 as teacher lab up --students - <<<Anna
	out_has "not on this list, but still enrolled: ann zoedvorak"
}

@test "class: a header in another language is not enrolled" {
	printf 'Nom de famille;Prénom;Courriel\nRoy;Luc;l@x\n' | enrols royluc
	printf 'Фамилия и имя\nОрлов Иван\n' | enrols orlovivan
	printf 'Nom de l\xe2\x80\x99étudiant\nLea Petit\n' | enrols leapetit
	printf 'Ad,Soyad\nCan,Kaya\n' | enrols cankaya
	printf '学号,姓名\n7,Li Na\n' | enrols lina
	printf 'Dosbarth B\nRhif,Enw\n1,Huw Rees\n2,Non Parry\n' | enrols "huwrees nonparry" --name-column Enw
	# Names that are also words of titles.
	printf 'Ho,Mai\nAdi,Nom Chantha\n' | enrols "homai adinomchantha" --name-column={1,2}
}

@test "class: no student is taken for a header, and Canvas's other rows are not enrolled" {
	printf 'Neve,Adams\nJo,Schuler\n' | enrols "neveadams joschuler" --name-column={1,2}
	printf 'Oda\nChristi\nPer\n' | enrols "oda christi per"
	printf 'Név\nBence Kis\n' | enrols bencekis
	printf '%s\n' 'Student,ID,SIS User ID,Section,Quiz (7)' ',,,,Manual Posting' \
		'    Points Possible,,,,10.00' '"Fox, Al",31,s31,A,9' | enrols foxal
}

@test "class: --listen takes an address that is not this machine's, as behind NAT" {
	local public=192.0.2.200 line

	run -0 as teacher lab up 1 --name nat --port 9292 --no-profile --students 1 --listen $public
	out_has "listen on all addresses"
	# The teacher has enrolled a student without a route to it. Now it stands for the router.
	on teacher ip address add $public/24 dev room
	line=$(as teacher lab invite --name nat)
	run as ann lab join --name nat - <<<"$line"
	as teacher lab reset --name nat
	[ "$status" = 0 ]
	out_has "$public:9292"
	as ann profile use class
	as ann profile remove nat
}

@test "class: names are transliterated, and users that an earlier release named stay" {
	local roster=$BATS_FILE_TMPDIR/teacher/state/kavka/labs/lab/secure/students.properties

	printf '%s\n' 'Ștefan Țurcanu' 'Nguyễn Đức' 'Þóra Weiß' 'Юлія Щур' 'Θάνος' $'Zoe\xcc\x88 Ek' |
		enrols "stefanturcanu nguyenduc thoraweiss yuliyashchur thanos zoeek"
	printf 'Name (Имя),Group\nIon Rusu,B\n' | enrols ionrusu
	# As 0.3.0 enrolled this name.
	echo 'tefan' | enrols tefan
	sed -i 's/ tefan$/ Ștefan/' "$roster"
	echo 'Ștefan' | enrols ''
	as teacher lab invite tefan | as teacher lab join - --name tefan
	as teacher profile use lab
}

@test "class: the teacher limits a student's partitions" {
	local used

	used=$(as teacher topics describe --json | jq -s '[.[] | select(.topic | startswith("anna.")) |
		.partitions | length] | add // 0')
	as teacher lab limit 0
	as teacher lab limit "$((used + 3))" anna
	[ "$(as teacher lab students ann anna --json | jq .partitionLimit | xargs)" = "0 $((used + 3))" ]
	as teacher lab students | grep -q LIMIT
	as anna topics create anna.two -p 2
	run ! as anna topics create anna.more -p 2
	out_has "limited to $((used + 3)) partition(s)"
	run ! as anna topics create anna.a anna.b -p 1
	run ! as anna topics alter anna.two --partitions 3
	out_has "limited to"
	run ! as ann producer ann.implicit --max-block-ms 1000 <<<x
	run ! as teacher topics describe ann.implicit
	denied anna configs alter --broker-defaults --delete-config kavka.max.partitions.per.prefix
	as teacher lab limit none
	as anna topics alter anna.two --partitions 9
	run -2 as teacher lab limit anna
	run -5 as teacher lab limit 1 nobody
}

@test "class: a switch to Apache Kafka warns that it does not enforce partition limits" {
	mkdir bin
	# shellcheck disable=SC2016 # for the script
	printf '#!/bin/sh\nexec "%s" broker "$1"\n' "$KAVKA_BIN" >bin/kafka-server-start.sh
	chmod +x bin/kafka-server-start.sh
	as teacher lab limit 5 ann
	run -0 as teacher lab restart 1 --apache "$PWD"
	out_has "partition limits set with 'lab limit' are not enforced"
	as teacher lab restart 1 --kavka
	as teacher lab limit none
}

@test "class: a password is reset for one student, and only by the teacher" {
	as teacher lab invite ann >old
	as teacher lab invite anna >other
	run ! as anna lab password ann
	run -2 as teacher lab password
	as teacher lab password ann >new
	as teacher lab invite ann | cmp - new
	as teacher lab invite anna | cmp - other
	wait_for 60 as ann lab join "$(cut -d' ' -f4 new)"
	wait_for 60 eval '! as ann lab join - <old'
}

@test "class: joining again keeps the student's own keys in the profile" {
	as anna profile set class protect=confirm client.id=mine
	as anna profile show >before
	as teacher lab invite anna | as anna lab join -
	as anna profile show | cmp - before
	as anna profile set class protect= client.id=
}

@test "class: a lab whose ACLs are switched off takes no students" {
	local key=allow.everyone.if.no.acl.found

	run -2 as teacher lab up --name other --students 2 --config "$key=true"
	run -2 as teacher lab up --name other --students 2 --config "$key =true"
	as teacher lab up 1 --name other --no-profile --secure --config "$key=true"
	run as teacher lab up --name other --no-profile --students 2
	as teacher lab reset --name other
	out_has "cannot be shared"
}

@test "class: names stay text when invitations are pasted into a shell" {
	# shellcheck disable=SC2016 # a name
	echo 'Bo $(touch ran)' | enrols botouchran
	as teacher lab invite ann botouchran >lines
	[ "$(grep -c '^# ' lines)" = 2 ]
	# Also where '#' begins no comment.
	sed 's/^#/:/; s/^kavka/:/' lines | bash -e
	[ ! -e ran ]
}
