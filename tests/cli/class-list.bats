#!/usr/bin/env bats
# Class lists: their encodings, columns and rows, and the key that identifies a student.
# bats file_tags=slow

load common
load grades

list()
{
	printf '%s\r\n' "$@" >list.csv
}

# list_in ENCODING LINE...
list_in()
{
	printf '%s\r\n' "${@:2}" | iconv -f UTF-8 -t "$1" >list.csv
}

# previews FIELDS EXPECTED [OPTION...]: a dry run has these members of each student.
previews()
{
	run -0 --separate-stderr kavka lab up --students list.csv --dry-run --json "${@:3}"
	output=$(jq -r "[$1] | map(. // \"-\") | join(\":\")" <<<"$output" | paste -sd ' ')
	out "$2"
}

# refused TEXT [OPTION...]
refused()
{
	run -1 --separate-stderr kavka lab up --students list.csv "${@:2}"
	err_has "$1"
}

@test "class list: Canvas's rows about assignments are skipped in any order of columns" {
	list 'Quiz (7),ID,Student' '10,,  Points Possible' '9,31,Al Fox'
	previews .user,.id alfox:31
	err_has "students are identified by 'ID'"
}

@test "class list: another encoding than UTF-8 must be named, and a refusal creates no lab" {
	list_in WINDOWS-1250 'Jméno;Příjmení;Číslo;Obor' 'Přemek;Zkušební;1001;IT'
	refused "line 1 is not valid UTF-8: save it as CSV in UTF-8, or use --encoding"
	previews .user,.name,.id "premekzkusebni:Přemek Zkušební:1001" --encoding windows-1250
	err_has "names from 'Jméno', 'Příjmení'; ids from 'Číslo'; not used: 'Obor'"
	list_in GBK 学号,姓名 7001,李明
	previews .user,.name,.id student1:李明:7001 --encoding gbk
	list_in UTF-16 Běta
	refused --encoding
	previews .name Běta --encoding utf-16
	run -2 kavka lab up --students list.csv --dry-run --encoding nonsense
	run -2 kavka lab up --dry-run
	list Ann Ben ann
	refused "lines 1 and 3 have the same name, ann"
	[ ! -e state ]
}

@test "class list: the key is the first id, else the address, else the name" {
	key_is() { list "${@:2}" && previews .status "new new" && err_has "identified by $1"; }

	key_is "'ID'" 'Student,ID,SIS User ID,Section' '"Fox, Al",31,s31,A' '"Fox, Al",32,s32,A'
	key_is "'Student number'" 'Email,Name,Student number' a@x,Ann,1 b@x,Ben,2
	key_is "'Email'" 'Name,ID,Email' Ann,1,a@x Ben,,b@x
	key_is "'Email'" 'Name,ID,Email' Ann,1,a@x Ben,pending,b@x
	key_is "'Email'" 'No,Name,Team ID,Phone number,Email' 1,Ann,1,555,a@x 2,Ben,2,556,b@x
	key_is "their names" 'Name,ID,Email' Ann,1,home@x Ben,1,HOME@x
}

@test "class list: the same key is the same student, and another key another" {
	class_of Name,ID,Email Ana,01041,a@x Bo,1042,b@x
	list Name,id,E-mail Anna,1041,a@x Bo,1043,new@x
	previews .user,.name,.email,.status \
		"ana:Anna:a@x:renamed bo:Bo:b@x:unlisted bo2:Bo:new@x:new"
	list Name,ID,Email Cy,1044,c@x Di,1044,d@x
	refused "lines 2 and 3 have the same 'ID', 1044"
	list Name,ID,Email Ana,,a@x
	refused "line 2 has no 'ID'"
	list Name,Email Anna,A@x
	refused "identifies its students by 'ID', which this list lacks"
	kavka lab up --students list.csv --key-column email
	previews .user,.name,.status "ana:Anna:enrolled bo:Bo:unlisted"
}

@test "class list: an id that contradicts a name and an address is refused until its meaning is given" {
	class_of ID,Name,Email 1,Ida,ida@x 2,Tom,tom@x 3,Uli,
	kavka lab invite --json >before
	list ID,Name,Email 1,Eva,eva@x
	refused "line 2: the 'ID' 1 belongs to Ida, ida@x, not to Eva, eva@x"
	refused "name the column of addresses with --key-column" --key-column ID
	previews .user,.email "ida:ida@x tom:tom@x uli:- eva:eva@x" --key-column Email
	previews .user,.email "ida:eva@x tom:tom@x uli:-" --rename
	list ID,Name,Email 7,Tom,TOM@x
	refused "line 2: Tom, TOM@x, is enrolled with the 'ID' 2, not 7"
	previews .user,.id "ida:1 tom:7 uli:3" --rename
	list ID,Name,Email 2,Tom,tom@x 7,Tom,tom@x
	refused "line 3 repeats the name and address of tom" --rename
	list ID,Name,Email 1,Tom,tom@x 2,Ida,ida@x
	refused "line 2 has the 'ID' of ida, but the name and address of tom" --rename
	previews .user,.email "ida:ida@x tom:tom@x uli:-" --key-column Email
	kavka lab invite --json | cmp - before
	# One of the two is the same, or an address is missing.
	list ID,Name,Email 1,Ida,new@x 2,Thomas, 3,Ulrich,uli@x 4,Sister,tom@x
	previews .user,.status "ida:enrolled tom:renamed uli:renamed sister:new"
}

@test "class list: namesakes or siblings whose ids are swapped do not swap accounts" {
	class_of ID,Name,Email 1,Wei,one@x 2,Wei,two@x 3,Bo,family@x 4,Mo,family@x
	list ID,Name,Email 1,Wei,two@x 2,Wei,one@x
	refused "line 2 has the 'ID' of wei, but the name and address of"
	list ID,Name,Email 3,Mo,family@x 4,Bo,family@x
	refused "line 2 has the 'ID' of bo, but the name and address of mo" --rename
}

@test "class list: a latecomer does not get a namesake's password" {
	local header='First name,Last name,Email address,Groups'

	class_of "$header" Wei,Chen,first@x,
	kavka lab invite weichen --json >before
	list "$header" Wei,Chen,second@x,
	kavka lab up --students list.csv
	kavka lab invite weichen --json | cmp - before
	[ "$(kavka lab invite weichen2 --json | jq -r .email)" = second@x ]
}

@test "class list: in a class of names, another address is refused until its meaning is given" {
	class_of Name,Email,Group Ann,first@x,A Ben,,A
	list Name,Email Ann,second@x
	refused "Ann is enrolled with the 'Email' first@x, not second@x"
	previews .user,.email "ann:second@x ben:-" --key-column Name
	previews .user,.email "ann:first@x ben:- ann2:second@x" --key-column Email
	list Name,Email Ben,b1@x Ben,b2@x
	refused "line 3 could be ben or a new student" --key-column Email
	list Name,ID Ben,other Ben,ben
	refused "titled 'kavka'" --key-column ID
	list Name,Email,kavka Ben,b1@x,other Ben,b2@x,ben
	previews .user,.email,.status "ann:first@x:unlisted ben:b2@x:enrolled other:b1@x:new" \
		--key-column kavka
	list Name,Email Ann,first@x Ben,ben@x
	previews .user,.email "ann:first@x ben:ben@x"
}

@test "class list: a user name that is made up for a latecomer gives nobody's account" {
	class_of Name,Email Ann,first@x Ben,ben@x
	list Name,kavka "Ben Other,ben"
	refused "the user ben has the name Ben, not Ben Other" --key-column kavka
	list Name,Email,kavka Ann,first@x,ann Ann,second@x,ann3
	kavka lab up --students list.csv --key-column kavka
	previews .user,.email,.status "ann:first@x:enrolled ben:ben@x:unlisted ann3:second@x:enrolled"
	list Name,Email,kavka Ann,third@x,ann
	refused "the user ann is Ann, whose 'Email' differs"
	list Name,Email,kavka Benjamin,ben@x,ben
	refused "the same people, add --rename"
	list Name,ID,kavka Ben,7,ben
	kavka lab up --students list.csv
	list Name,ID,kavka Benjamin,7,ben
	kavka lab up --students list.csv 2>&1 | grep "changes from Ben to Benjamin"
	list Name,kavka Ann,admin
	refused "admin cannot be a user name, but admin2 can"
}

@test "class list: a numbered account is given a name only on request, and keeps its password" {
	kavka lab up 1 --port 0 --students 2
	cp -r "$(find . -type d -name students)" before
	list Name,kavka Al,student01 Ann,student02
	refused "line 2: the user student01 has the name student01, not Al" --key-column kavka
	err_has "line 3: the user student02 has the name student02, not Ann"
	run -2 kavka lab up --students list.csv --rename
	list Name,kavka Ann,student02 Ben,student03
	kavka lab up --students list.csv --key-column kavka --rename
	kavka lab up --students 3
	previews .user,.name "student01:student01 student02:Ann student03:Ben"
	cmp before/student02.properties "$(find . -path '*/students/student02.properties')"
	list Name,ID,kavka Ann,1,student02
	kavka lab up --students list.csv
	list Name,ID,kavka Cy,2,student02
	refused "whose 'ID' differs" --rename
}

@test "class list: numbered students leave the key to the first list" {
	kavka lab up 1 --port 0 --students 1
	list Name,ID Ann,1 Ann,2
	kavka lab up --students list.csv
	kavka lab up --students 2
	previews .user,.status "student01:unlisted ann:enrolled ann2:enrolled student02:unlisted"
}

@test "class list: an address is the student's own, or its column must be named" {
	list 'Name;Tutor email;Student email' 'Ann;tutor@x;ann@x'
	previews .email ann@x
	list 'Name;Tutor email' 'Ann;tutor@x'
	refused "--email-column, or give it the value none; the titles are 'Name', 'Tutor email'"
	previews .email - --email-column none
	list Name,Email,E-mail Ann,parent@x,ann@x
	refused "addresses are unclear"
	previews .email ann@x --email-column E-mail
	refused "--email-column 'Post' names no column" --email-column Post
	list Name,Tutor Ann,tutor@x
	previews .email -
	list No,Name,Section,ID,Email 1,Ann,A,1001,ann@x 2,Ben,A,,
	previews .id,.email "1001:ann@x 2:-"
}

@test "class list: columns without known titles are named by options" {
	list 'Dosbarth B' Rhif,Enw,Cyfenw 1,Huw,Rees
	previews .user,.id huwrees:1 --name-column Enw --name-column Cyfenw --key-column Rhif
	list 'Bo Ek,41,bo@x'
	refused "--name-column; no title is recognized in the first row: 1 'Bo Ek' 2 '41' 3 'bo@x'"
	previews .name,.id,.email "Bo Ek:41:bo@x" --name-column 1 --key-column 2 --email-column 3
	list Name,Group,Name Ann,A,Tutor
	refused "names are unclear"
	list Email,ID ann@x,1
	previews .user ann
}

@test "class list: titles above the header are skipped, and headings and footers are refused" {
	local row

	list 'Class 5B' 'First name,Last name,ID' Ann,Lee,1001 'First name,Last name,ID' Sum,Wong,1002
	previews .user "annlee sumwong"
	err_has "line 1 is not enrolled: Class 5B"
	err_has "line 4 is not enrolled"
	for row in Total,,2 ',,Total: 2' 'Overall average,,71.5 %' Součet,,2 'Printed on Monday' \
		'Printed on,Monday,2027-01-05' 'Teacher:,Dr Ek' 'Page 1 of 2,Hill School' 'Average,,B+' \
		'Group B,,'; do
		list 'First name,Last name,ID' "$row" Ann,Lee,1001 "$row"
		refused "line 2 looks like a heading or footer: delete it"
		err_has "line 4 looks like a heading or footer"
	done
	list Name,Note Ann Ben,late
	previews .user "ann ben"
	for row in Total,1 'Summe,1 Studentin'; do
		list ID,Name 1,Ann "$row"
		refused "line 3 looks like a heading or footer"
	done
	list Name,Note Ann,late ,absent
	refused "line 3 has no name"
	list 'Last name,First name,ID' Page,Al,1 Date,Jo,2 Class,Bo,3
	previews .user,.id "pageal:1 datejo:2 classbo:3"
	printf '\r\nHill School,Spring term\r\n' >>list.csv
	refused "line 6 looks like a heading or footer"
	list Name,ID,Note Ann,1 '' Ben,,late Cy,3
	previews .user "ann ben cy"
	[ ! -e state ]
}

@test "class list: in a single column, a title needs a header below it" {
	local title

	for title in 'CS 101' 'Class list' 'Tuesday:' $'Distributed Systems\r\n'; do
		list "$title" 'Ann Lee' 'Al Page'
		refused "line 1 looks like a heading"
		list "$title" Name 'Ann Lee' 'Al Page'
		previews .user "annlee alpage"
	done
	list 'Group A' Ann 'Group B' Ben
	refused "line 3 looks like a heading"
	list 'Group 1' 'Group 2' Tutor
	previews .user "group1 group2 tutor"
	list Ann '' Ben '' Cy
	previews .user "ann ben cy"
	list al2 bo cy
	previews .user "al2 bo cy"
}

@test "class list: Canvas's test student is skipped, and a teacher's own is not" {
	list 'Student,ID,SIS User ID,Section' '"Fox, Al",31,s31,A' '"Student, Test",99,,A'
	previews .user foxal
	err_has "line 3 is not enrolled: Student, Test"
	list Name,ID 'Al Fox,31' 'Test Student,99'
	previews .user "alfox teststudent"
}

@test "class list: the grade sheet has the ids of Moodle's and Canvas's lists" {
	ids() { kavka lab grade topics --output csv --quiet | cut -d, -f 2,8- | sed 's/,[^,]*$//' | tr -d '"'; }

	class_of 'First name,Last name,ID number,Department,Email address,Quiz: Number 1 (Real)' \
		Jo,Lee,=8,Art,lee@x.test,9 'Jo,Lee,007,Art, Jo.Lee@x.test ,9'
	run -0 ids
	out $'user,ID number,Email address\njolee,\'=8,lee@x.test\njolee2,007,Jo.Lee@x.test'
	kavka lab reset
	class_of 'Student,ID,SIS User ID,SIS Login ID,Section,Quiz (7)' '  Points Possible,,,,,10' \
		'Al Fox,31,s31,afox@x.test,A,9'
	run -0 ids
	out $'user,ID,SIS User ID,SIS Login ID,Section\nalfox,31,s31,afox@x.test,A'
	[ "$(kavka lab invite --json | jq -r '.id, .email' | xargs)" = "31 afox@x.test" ]
}
