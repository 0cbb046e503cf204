/* A class: a secured lab that students share from their own machines.
 *
 *	class.c		the teacher's side: enrolment, and the subcommands that concern students
 *	class_names.c	the students' names, from a count or a spreadsheet
 *	class_user.c	the user name for a student's name
 *	class_limit.c	the limits on students' partitions, stored in the cluster
 *	class_login.c	a student's credentials as an invitation and as client configs; join
 *	class_progress.c	a student's progress, stored in the cluster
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

#include "cmd/cli/connect.h"
#include "cmd/lab/lab_int.h"

#include "base/props.h"

#define CLASS_STUDENTS_MAX 1000
#define CLASS_USER_CHARS "abcdefghijklmnopqrstuvwxyz0123456789"
#define CLASS_SEPARATOR "."
/* An empty topic that all students may read: progress is committed as an offset of it. */
#define CLASS_TOPIC "_lessons"
/* The base name of a student's own client configs. */
#define CLASS_CLIENT "client"

/* ---- class_names.c ---- */

struct class_names {
	const char **items;
	unsigned count;
};

/* Reads the value of --students: a number, or a CSV file. E_USAGE, E_MALFORMED, -errno. */
MUST_USE int class_names_read(struct class_names *out, struct arena *a, const char *value,
			      struct err *err);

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
/* Writes DIR/BASE.properties for Java clients, and DIR/BASE.librdkafka.properties, which expects
 * the CA certificate at `authority_path`. */
MUST_USE int class_login_write(struct arena *a, const struct class_login *login, const char *dir,
			       const char *base, const char *authority_path, struct err *err);
/* If the profile `name` (NULL: the one in effect) was created by `lab join`, makes `lab` the
 * student's view of that class and returns true. */
bool class_locate(struct lab *lab, struct arena *a, const char *name);

/* ---- class_progress.c ---- */

/* Connects as the student, or as the administrator of the teacher's lab. */
MUST_USE int class_connect(struct connection *out, const struct lab *lab, int64_t timeout_ms,
			   struct err *err);
/* Raises the counts of `progress` (lesson=steps) to those that the cluster has for `user`. */
MUST_USE int class_progress_fetch(struct client *client, struct arena *a, const char *user,
				  struct props *progress, struct err *err);
MUST_USE int class_progress_commit(struct client *client, struct arena *a, const char *user,
				   const struct props *progress, struct err *err);

/* ---- class_limit.c ---- */

/* Fills `limits` with PREFIX=PARTITIONS, for each prefix that has a limit. */
MUST_USE int class_limits_fetch(struct client *client, struct arena *a, struct props *limits,
				struct err *err);
/* Replaces all limits, omitting those whose value is "", and waits until the brokers have them. */
MUST_USE int class_limits_store(struct client *client, struct arena *a, const struct props *limits,
				struct err *err);
/* Warns, if there are or may be limits, that Apache Kafka does not enforce them. */
void class_limits_warn(const struct run *run, const struct lab *lab);

/* ---- class.c ---- */

/* Creates the user, ACLs and quotas of each student who is not on the roster yet, and notes those
 * whom `names` lacks. `count` gets the size of the class. */
MUST_USE int class_enrol(struct run *run, const struct lab *lab, const struct class_names *names,
			 unsigned *count, struct err *err);

#endif
