/* A class: a secured lab that students share from their own machines.
 *
 *	class.c		the teacher's side: enrolment, and the subcommands that concern students
 *	class_roster.c	the roster, and how a class list changes it
 *	class_list.c	a class list, from a count or a spreadsheet
 *	class_key.c	the column that identifies a student
 *	class_title.c	the column titles of a spreadsheet, in many languages
 *	class_ids.c	the ids and email addresses of a class list, for the grade sheet
 *	class_user.c	the user name for a student's name
 *	class_limit.c	the limits on students' partitions, stored in the cluster
 *	class_login.c	a student's credentials as an invitation and as client configs; join
 *	class_progress.c	a student's progress, stored in the cluster
 *	class_settings.c	settings: those credentials for a student's own programs
 *	class_assign.c	assign: the teacher's lessons, stored in the cluster
 *	class_grade.h	grade: a lesson's checks for each student, and final grades
 *	class_record.c	what a class keeps for the term: passed steps, and the students' records
 *
 * A student is a SCRAM user who may do anything with the topics, groups and transactional ids that
 * begin with "USER.". User names have only letters and digits, so no prefix begins with another,
 * even where Kafka takes '.' and '_' for the same character.
 *
 * The teacher's DIR/secure has the roster (students.properties: "USER=PASSWORD NAME") and each
 * student's client configs (students/). A student has those configs in classes/PROFILE, beside the
 * directory of the labs. */
#ifndef KAVKA_CMD_LAB_CLASS_INT_H
#define KAVKA_CMD_LAB_CLASS_INT_H

#include "cmd/cli/connection/connect.h"
#include "cmd/extras/lab/lab_int.h"

#include "base/props.h"

#define CLASS_STUDENTS_MAX 1000
#define CLASS_USER_CHARS "abcdefghijklmnopqrstuvwxyz0123456789"
#define CLASS_SEPARATOR "."
/* No enrolled user has a hyphen. */
#define CLASS_IDLE_USER "idle-student"
/* An empty topic that all students may read: progress is committed as an offset of it. */
#define CLASS_TOPIC "_lessons"
#define CLASS_PROGRESS_NOTES "lessons"
/* The base name of a student's own client configs. */
#define CLASS_CLIENT "client"
#define CLASS_AUTHORITY_FILE "ca.pem"
#define CLASS_ADMIN_TIMEOUT_MS 30000
#define CLASS_GRADING_DIR "secure/grading"
/* The final grades of each lesson, in the teacher's directory. */
#define CLASS_FINAL_DIR "secure/final"
#define CLASS_FINAL_SUFFIX ".json"

struct acl;
struct json_out;
struct lesson;

/* A cell of a class list by which another system identifies the student. */
struct class_id {
	const char *title, *value;
};

struct class_ids {
	struct class_id *items;
	unsigned count;
	const char *email, *number; /* the address, and the best id; NULL: none */
};

/* Names of lessons. */
struct class_lessons {
	const char **items;
	unsigned count, cap;
};

/* ---- class_list.c ---- */

/* The names of numbered students begin with it. */
#define CLASS_NUMBERED "student"
/* The value of --email-column for a list without the students' addresses. */
#define CLASS_NO_COLUMN "none"

struct class_column {
	const char *title;
	const char **cells; /* of each student */
	bool is_id;         /* it has ids or the addresses, which the class stores */
};

struct class_list {
	unsigned count;            /* of students */
	int64_t *lines;            /* of each student */
	struct class_column names; /* without a title, since it may join several columns */
	struct class_column *columns;
	unsigned column_count;
	const struct class_column *email; /* one of `columns`, or NULL */
	const struct class_column *key;   /* one of them, or `names`; NULL: it is not chosen yet */
	bool is_numbered;
	bool renames;     /* rows that contradict enrolled students are the same people */
	bool drops_email; /* the stored addresses are not the students' */
};

/* Reads the value of --students, a number or a CSV file, and notes which columns and rows it uses.
 * `out` must not be moved. E_USAGE, E_MALFORMED, -errno. */
MUST_USE int class_list_read(struct class_list *out, struct run *run, const struct lab_args *args,
			     struct err *err);

/* ---- class_title.c ---- */

/* What a column holds. The highest kind that a list has names its students. */
enum column_kind {
	COLUMN_OTHER,
	COLUMN_NAME_IN_HEADER, /* a title that is also a person's name, such as Turkish "Adı" */
	COLUMN_EMAIL,
	COLUMN_STUDENT,
	COLUMN_NAME,
	COLUMN_LOGIN,
};

/* COLUMN_OTHER if `text` is not a known title. */
enum column_kind class_title_kind(struct arena *a, const char *text);
/* Whether a column has anybody's email addresses, as "Tutor email" does. */
bool class_title_has_email(struct arena *a, const char *text);
/* Whether a column has something that a grade import may need: an id, a number or a section. */
bool class_title_is_id(struct arena *a, const char *text);
/* Whether it has the student's own id, and not that of a row or a team. */
bool class_title_is_key(struct arena *a, const char *text);
/* Whether the text of a row has only numbers and a label such as "Total". */
bool class_title_is_totals(struct arena *a, const char *text);
/* Whether a row's first cell is a label, such as "Teacher:", "Printed on" or "Page 1". */
bool class_title_is_label(struct arena *a, const char *text);
/* Whether a cell has a word such as "class" or "group". */
bool class_title_is_heading(struct arena *a, const char *text);

/* ---- class_ids.c ---- */

/* The stored titles of the class's key ("": the name), and of its addresses ("": it has none). */
#define CLASS_KEY_FIELD "key-column"
#define CLASS_EMAIL_FIELD "email-column"

/* Initializes `stored`, also after an error. */
MUST_USE int class_ids_load(struct props *stored, const struct lab *lab, struct err *err);
MUST_USE int class_ids_save(const struct props *stored, const struct lab *lab, struct err *err);
/* "" if none is stored. */
const char *class_ids_value(struct props *stored, const char *user, const char *title);
/* Whether a cell is neither empty nor a placeholder such as "n/a". */
bool class_ids_is_value(const char *cell);
/* Notes a value that replaces another. An empty one or a placeholder replaces none. */
void class_ids_set(struct props *stored, const struct run *run, const char *user,
		   struct class_id id);
void class_ids_remove(struct props *stored, const char *user);
/* The title of the students' addresses, or NULL. */
const char *class_ids_email_title(struct props *stored, struct arena *a);
/* Gives the same titles for every user, in the order of the lists; a missing value is "". */
struct class_ids class_ids_get(struct props *stored, struct arena *a, const char *user);
/* An id or address that two results of class_ids_get() have in common, or NULL. */
const struct class_id *class_ids_shared(struct class_ids x, struct class_ids y);
/* The member "ids". */
void class_ids_json(struct json_out *j, struct class_ids ids);

/* ---- class_record.c ---- */

bool class_lessons_have(const struct class_lessons *lessons, const char *name);
void class_lessons_append(struct class_lessons *lessons, struct arena *a, const char *name);

/* The file for the pass of a step (from 0): the same for an assigned lesson and for its file. */
const char *class_record_name(struct arena *a, const struct lesson *lesson, unsigned step);
/* The class as a student sees it, from the teacher's machine. Its directory has the passes. */
struct lab class_record_view(const struct lab *lab, const char *user);
/* When a release before 1.0 recorded the step as passed, in ISO 8601, or NULL. `view` is the
 * teacher's view of a student, whose arena gets the result. */
MUST_USE int class_record_read(const struct lab *view, const char *name, const char **passed_at,
			       struct err *err);
/* A student's passes in one lesson, as words that each follow a space, and whether those include
 * the one with that class_record_name(). */
MUST_USE int class_record_passes(const struct lab *lab, const char *user, const char *lesson,
				 const char **passes, struct err *err);
bool class_record_is_among(const char *passes, const char *name);
/* Those passes, and the one with that class_record_name(). */
const char *class_record_append(struct arena *a, const char *passes, const char *name);
/* Append the lesson of each of a student's passes, and each lesson with final grades. */
MUST_USE int class_record_list_passes(const struct lab *lab, const char *user,
				      struct class_lessons *lessons, struct err *err);
MUST_USE int class_record_list_finals(const struct lab *lab, struct class_lessons *lessons,
				      struct err *err);
/* A copy of a lesson shows which passes count once it is withdrawn or its file is gone. */
const char *class_record_lesson_path(const struct lab *lab, const char *name);
MUST_USE int class_record_keep_lesson(const struct lab *lab, const char *name, const char *text,
				      struct err *err);
/* The time, in ISO 8601. */
const char *class_record_now(struct arena *a);
/* STEM-DATE and the suffix, with a number if that file exists. */
const char *class_record_new_path(struct arena *a, const char *stem, const char *suffix);
/* From its next start, each node keeps records for a year and syncs them, unless its config file
 * says otherwise. */
MUST_USE int class_record_add_defaults(const struct lab *lab, struct err *err);

/* ---- class_user.c ---- */

enum class_scripts { CLASS_LATIN_SCRIPT, CLASS_ALL_SCRIPTS /* also Greek and Cyrillic */ };

/* The letters and digits of a name up to an '@', transliterated to CLASS_USER_CHARS; may be "". */
const char *class_user_of(struct arena *a, const char *name, enum class_scripts scripts);

/* ---- class_login.c ---- */

struct class_login {
	const char *user, *password, *servers;
	const char *authority; /* the CA certificate in base64, on one line */
};

const char *class_login_invitation(struct arena *a, const struct class_login *login);
/* The text of a config file for Java clients, for librdkafka, and for kavka and Java clients. */
const char *class_login_java(struct arena *a, const struct class_login *login);
const char *class_login_librdkafka(struct arena *a, const struct class_login *login,
				   const char *authority_path);
const char *class_login_config(struct arena *a, const struct class_login *login);
/* The login that `lab join` stored in a student's view of a class. */
MUST_USE int class_login_read(struct class_login *out, const struct lab *lab, struct err *err);
/* Writes DIR/BASE.properties for Java clients, and DIR/BASE.librdkafka.properties, which expects
 * the CA certificate at `authority_path`. */
MUST_USE int class_login_write(struct arena *a, const struct class_login *login, const char *dir,
			       const char *base, const char *authority_path, struct err *err);
/* If the profile `name` (NULL: the one in effect) was created by `lab join`, makes `lab` the
 * student's view of that class, selects it for advised lines, and returns true. */
bool class_locate(struct lab *lab, struct arena *a, const char *name);
/* Adds the name prefix to the client config and the profile of a student who joined with release
 * 0.4, which did not store it. */
MUST_USE int class_login_upgrade(const struct lab *lab, struct err *err);

/* ---- class_progress.c ---- */

/* Connects as the student, or as the administrator of the teacher's lab. */
MUST_USE int class_connect(struct connection *out, const struct lab *lab, int64_t timeout_ms,
			   struct err *err);
MUST_USE int class_connect_as(struct connection *out, const struct lab *lab, enum client_role role,
			      int64_t timeout_ms, struct err *err);
/* A small set of properties, which only the student and the teacher can read and write. The fetch
 * adds to `props`. */
MUST_USE int class_notes_fetch(struct client *client, struct arena *a, const char *user,
			       const char *name, struct props *props, struct err *err);
MUST_USE int class_notes_commit(struct client *client, struct arena *a, const char *user,
				const char *name, const struct props *props, struct err *err);
/* Merges what `user` has reported, the notes CLASS_PROGRESS_NOTES, into `progress`. */
MUST_USE int class_progress_fetch(struct client *client, struct arena *a, const char *user,
				  struct props *progress, struct err *err);

/* ---- class_limit.c ---- */

/* Fills `limits` with PREFIX=PARTITIONS, for each prefix that has a limit. */
MUST_USE int class_limits_fetch(struct client *client, struct arena *a, struct props *limits,
				struct err *err);
/* Replaces all limits, omitting those whose value is "", and waits until the brokers have them. */
MUST_USE int class_limits_store(struct client *client, struct arena *a, const struct props *limits,
				struct err *err);
/* Warns, if there are or may be limits, that Apache Kafka does not enforce them. */
void class_limits_warn(const struct run *run, const struct lab *lab);

/* ---- class_assign.c ---- */

/* The name under which a lesson's grades are stored. A file has the one that `assign` gives it. */
const char *class_graded_name(struct arena *a, const char *lesson);
/* Replaces the local copy of the assigned lessons with those in the cluster. */
MUST_USE int class_assigned_fetch(const struct lab *lab, int64_t timeout_ms, struct err *err);
/* From the local copy: the names in the order of their assignment, and the text of a lesson (NULL:
 * it is built in, or not assigned). */
struct class_lessons class_assigned_names(const struct lab *lab);
const char *class_assigned_text(const struct lab *lab, const char *name);
/* When the lesson was first frozen, and its text of that time if it has changed since; or NULL. */
const char *class_assigned_frozen_at(const struct lab *lab, const char *lesson);
const char *class_assigned_frozen_text(const struct lab *lab, const char *lesson);

/* ---- class_grade.c ---- */

/* Notes which steps of the lesson are not graded, and which pass without any work. */
MUST_USE int class_grade_explain(const struct run *run, const struct lab *lab, const char *lesson,
				 struct err *err);

/* ---- class_sheet.c ---- */

/* The lessons that have recorded passes or final grades. */
MUST_USE int class_sheet_lessons(const struct lab *lab, struct class_lessons *lessons,
				 struct err *err);
/* Saves the gradebook, if there are grades, where lab_remove() leaves it, and notes the path. Fails
 * if it would lack a grade: those that are not final need a lab that is running without a fault.
 * With `allows_unknown`, a check that cannot run there only leaves its cell empty. */
MUST_USE int class_sheet_save(struct run *run, const struct lab *lab, bool allows_unknown,
			      struct err *err);
/* After that has failed and the lab is down: keeps the final grades and the recorded passes. */
MUST_USE int class_sheet_salvage(struct run *run, const struct lab *lab, struct err *err);

/* ---- class_roster.c ---- */

#define ROSTER_BYTES_MAX (1 << 20)

struct student {
	const char *user, *password, *name;
	/* Passes that count in the lesson being graded, as class_record_passes() lists them. */
	const char *passes;
	bool is_removed; /* only grading knows the password */
	bool is_listed;  /* matched with a row of the list that is being enrolled */
	bool is_renamed; /* by that list */
};

struct class_roster {
	struct student *students;
	unsigned count;
};

/* Serializes the commands that change a class, until this process exits. Call it only once. */
MUST_USE int class_lock(const struct lab *lab, struct err *err);
/* It is empty if the lab is not a class. */
MUST_USE int roster_load(struct class_roster *roster, const struct lab *lab, struct err *err);
MUST_USE int roster_save(const struct class_roster *roster, const struct lab *lab, struct err *err);
struct student *roster_find(const struct class_roster *roster, const char *user);
/* Adds the students who are new, and sets the ids of all in `stored`. Writes nothing. */
MUST_USE int roster_merge(struct class_roster *roster, struct props *stored, struct run *run,
			  struct class_list *list, struct err *err);
MUST_USE int roster_set_removed(const struct lab *lab, const char *user, bool is_removed,
				struct err *err);
void roster_note_unlisted(const struct class_roster *roster, struct run *run);
const char *roster_new_password(struct arena *a);
bool class_has_students(const struct lab *lab);

/* ---- class_key.c ---- */

/* Sets the list's key, and finds the enrolled student of each row, whom it marks as listed.
 * `students` is zeroed, and has room for each row. E_MALFORMED: a row's student is unclear. */
MUST_USE int class_key_match(struct class_list *list, struct class_roster *roster,
			     struct props *stored, struct run *run, struct student **students,
			     struct err *err);
/* Whether the list's key is the column of the lab's own user names. */
bool class_key_has_users(const struct class_list *list);
/* Whether a new class could enrol the list. */
MUST_USE int class_key_check(const struct class_list *list, struct arena *a, struct err *err);

/* ---- class.c ---- */

/* A student who is not on the roster and never does anything. The first call creates the user. */
MUST_USE int class_idle_student(const struct lab *lab, struct student *out, struct err *err);
/* lab_open() for a teacher's subcommand, with a specific error on a student's machine. */
MUST_USE int class_open(struct lab *lab, struct run *run, const struct lab_args *args,
			struct err *err);
/* The students that the operands name from `first_word` on, or all; at least one. E_NOT_FOUND. */
MUST_USE int class_choose(struct run *run, unsigned first_word, const struct lab *lab,
			  struct class_roster *chosen, struct err *err);
MUST_USE int class_create_acls(struct client *client, struct arena *a, const struct acl *acls,
			       size_t count, struct err *err);

/* Creates the user, ACLs and quotas of each student who is not on the roster yet, and notes those
 * whom `list` lacks. `count` gets the size of the class. */
MUST_USE int class_enrol(struct run *run, const struct lab *lab, struct class_list *list,
			 unsigned *count, struct err *err);
/* Prints the class as class_enrol() would leave it. The lab need not exist. */
MUST_USE int class_enrol_preview(struct run *run, const struct lab *lab, struct class_list *list,
				 enum output_format format, struct err *err);

#endif
