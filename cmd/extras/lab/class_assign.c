/* Assignments: lessons that the teacher has published.
 *
 * They are the records of a compacted topic, with the lesson's name as the key and its text as the
 * value. Everybody may read it, and only the administrator may write it. Teacher and students keep
 * a copy in a file, so that lessons still open while the cluster is broken on purpose.
 *
 * A key with a period, which is no valid name, is a notice: LESSON.KIND. That of an assignment is
 * written only once, so that these stay in order through updates and compaction.
 *
 * A student's machine trusts an assignment no more than a lesson file: it is never more than input
 * to lesson_parse(), and its name is never a path. */
#include "cmd/cli/connection/properties.h"
#include "cmd/extras/lab/class_grade.h"
#include "cmd/extras/lab/secure.h"

#include "base/text_file.h"
#include "base/text_list.h"
#include "base/warning.h"
#include "client/admin/acls.h"
#include "client/admin/admin.h"
#include "client/admin/topics.h"
#include "client/consumer/replay.h"
#include "client/producer/producer.h"
#include "output/print.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define ASSIGNMENTS_TOPIC "_assignments"
#define ASSIGNMENTS_MAX 100
#define ASSIGNMENT_BYTES_MAX (256 << 10)
#define ASSIGNMENT_NAME_LEN_MAX 40
#define NOTICE_ASSIGNED ".assigned" /* the time; for a file only since 1.1 */
#define NOTICE_FROZEN ".frozen"     /* the time */
#define NOTICE_FROZEN_TEXT ".frozen-text"

struct published {
	struct props lessons, notices;
};

/* Digits alone would be the number of a built-in lesson. */
static bool name_is_valid(const char *name)
{
	size_t len = strspn(name, LESSON_NAME_CHARS);

	return !name[len] && len <= ASSIGNMENT_NAME_LEN_MAX && *name != '-' &&
	       name[strspn(name, "0123456789")];
}

/* ---- The local copy ---------------------------------------------------------------------------
 */

static int copy_save(const struct lab *lab, const char *file, const struct props *records,
		     struct err *err)
{
	struct out text;
	int rc;

	properties_format(&text, records);
	if (text.failed)
		rc = err_set(err, E_TOO_LARGE, "the assigned lessons are too large");
	else
		rc = secure_write_shared(lab, file, (const char *)text.data, err);
	out_fini(&text);
	return rc;
}

static void notices_read(const struct lab *lab, struct props *out)
{
	props_init(out);
	(void)!props_read(out, lab_path(lab, LAB_NOTICES_FILE), NULL);
}

static const char *notice_key(const struct lab *lab, const char *lesson, const char *kind)
{
	return arena_printf(lab->arena, "%s%s", class_graded_name(lab->arena, lesson), kind);
}

static const char *notice_get(const struct lab *lab, const char *lesson, const char *kind)
{
	struct props notices;
	const char *value;

	notices_read(lab, &notices);
	value = props_get(&notices, notice_key(lab, lesson, kind));
	if (value)
		value = arena_strdup(lab->arena, value);
	props_fini(&notices);
	return value;
}

const char *class_assigned_frozen_at(const struct lab *lab, const char *lesson)
{
	return notice_get(lab, lesson, NOTICE_FROZEN);
}

const char *class_assigned_frozen_text(const struct lab *lab, const char *lesson)
{
	return notice_get(lab, lesson, NOTICE_FROZEN_TEXT);
}

struct class_lessons class_assigned_names(const struct lab *lab)
{
	struct arena *a = lab->arena;
	struct class_lessons names = {0};
	struct props assignments, notices;

	classroom_assignments(lab, &assignments);
	notices_read(lab, &notices);
	names.cap = (unsigned)(assignments.count + notices.count + 1);
	names.items = arena_array(a, names.cap, sizeof(*names.items));
	for (size_t i = 0; i < assignments.count; i++) {
		const char *name = assignments.items[i].key;

		if (!props_get(&notices, arena_printf(a, "%s" NOTICE_ASSIGNED, name)))
			names.items[names.count++] = arena_strdup(a, name);
	}
	for (size_t i = 0; i < notices.count; i++) {
		const char *key = notices.items[i].key;
		const char *name = arena_strndup(a, key, strcspn(key, "."));

		if (strcmp(key + strlen(name), NOTICE_ASSIGNED) == 0 &&
		    (props_get(&assignments, name) || lesson_is_built_in(a, name)))
			names.items[names.count++] = name;
	}
	props_fini(&notices);
	props_fini(&assignments);
	return names;
}

const char *class_assigned_text(const struct lab *lab, const char *name)
{
	struct props assignments;
	const char *text;

	classroom_assignments(lab, &assignments);
	text = props_get(&assignments, name);
	if (text)
		text = arena_strdup(lab->arena, text);
	props_fini(&assignments);
	return text;
}

/* ---- Reading the topic ------------------------------------------------------------------------
 */

static int topic_apply(void *ctx, const struct record *records, size_t count, struct err *err)
{
	struct published *published = ctx;
	struct arena *a = &published->lessons.arena;

	(void)err;
	for (const struct record *r = records; r < records + count; r++) {
		const char *key;
		struct props *to;
		bool is_notice;

		if (!r->key.data || r->value.len > ASSIGNMENT_BYTES_MAX)
			continue;
		key = arena_strndup(a, (const char *)r->key.data, r->key.len);
		is_notice = strchr(key, '.') != NULL;
		to = is_notice ? &published->notices : &published->lessons;
		if (!r->value.data)
			props_remove(to, key);
		else if (is_notice || name_is_valid(key))
			props_set(to, key,
				  arena_strndup(a, (const char *)r->value.data, r->value.len));
	}
	return 0;
}

static int topic_read(struct client *client, struct arena *a, int64_t timeout_ms,
		      struct published *published, struct err *err)
{
	const struct replay_options options = {
		.topic = STR_LIT(ASSIGNMENTS_TOPIC),
		.partition_count = 1,
		.apply = topic_apply,
		.ctx = published,
	};
	struct metadata_response *metadata;
	struct replay replay;
	int rc = admin_metadata(client, &options.topic, 1, a, &metadata, err);

	if (rc < 0)
		return rc;
	/* The first assignment creates the topic and its ACL. */
	if (metadata->topics_count == 0 ||
	    metadata->topics->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
	    metadata->topics->error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		return 0;
	rc = replay_open(&replay, client, &options, err);
	if (rc == 0)
		rc = replay_catch_up(&replay, timeout_ms, err);
	replay_close(&replay);
	return rc;
}

int class_assigned_fetch(const struct lab *lab, int64_t timeout_ms, struct err *err)
{
	struct connection connection;
	struct published published;
	int rc = class_connect_as(&connection, lab, CLIENT_CONSUMER, timeout_ms, err);

	if (rc < 0)
		return rc;
	props_init(&published.lessons);
	props_init(&published.notices);
	rc = topic_read(connection.client, lab->arena, timeout_ms, &published, err);
	connect_close(&connection);
	if (rc == 0)
		rc = copy_save(lab, CLASSROOM_ASSIGNMENTS_FILE, &published.lessons, err);
	if (rc == 0)
		rc = copy_save(lab, LAB_NOTICES_FILE, &published.notices, err);
	props_fini(&published.notices);
	props_fini(&published.lessons);
	return rc;
}

/* ---- Writing the topic ------------------------------------------------------------------------
 */

/* Brokers apply the metadata log in order, so one that knows the topic also has its ACL. */
static int topic_create(const struct lab *lab, struct client *client, struct err *err)
{
	const struct acl acl = {
		.resource_type = ACL_TOPIC,
		.pattern_type = ACL_LITERAL,
		.name = STR_LIT(ASSIGNMENTS_TOPIC),
		.operation = ACL_READ,
		.permission = ACL_ALLOW,
		.principal = STR_LIT("User:" ACL_ANYTHING),
		.host = STR_LIT(ACL_ANYTHING),
	};
	struct create_topics_request_creatable_topic_config config = {
		.name = STR_LIT("cleanup.policy"),
		.value = STR_LIT("compact"),
	};
	const struct create_topics_request_creatable_topic topic = {
		.name = acl.name,
		.num_partitions = 1,
		.replication_factor = -1,
		.configs = &config,
		.configs_count = 1,
	};
	int rc = class_create_acls(client, lab->arena, &acl, 1, err);

	if (rc == 0)
		rc = client_ensure_topic(client, &topic, err);
	return rc < 0 ? rc : probe_until_topic_known(lab, topic.name, err);
}

/* A NULL `text` withdraws the lesson or notice. */
static int topic_write(const struct lab *lab, const char *name, const char *text, struct err *err)
{
	const struct producer_record record = {
		.topic = STR_LIT(ASSIGNMENTS_TOPIC),
		.timestamp = -1,
		.key = {.data = (const uint8_t *)name, .len = strlen(name)},
		.value = {.data = (const uint8_t *)text, .len = text ? strlen(text) : 0},
	};
	struct producer *producer = NULL;
	struct connection connection;
	int rc = class_connect_as(&connection, lab, CLIENT_PRODUCER, CLASS_ADMIN_TIMEOUT_MS, err);

	if (rc < 0)
		return rc;
	rc = topic_create(lab, connection.client, err);
	if (rc == 0)
		rc = producer_new(&producer, connection.client,
				  &(struct producer_options){.no_auto_create = true}, err);
	if (rc == 0)
		rc = producer_send_wait(producer, &record, err);
	if (rc == 0)
		rc = producer_flush(producer, CLASS_ADMIN_TIMEOUT_MS, err);
	producer_free(producer);
	connect_close(&connection);
	return rc < 0 ? rc : class_assigned_fetch(lab, CLASS_ADMIN_TIMEOUT_MS, err);
}

static int notice_set(const struct lab *lab, const char *lesson, const char *kind,
		      const char *value, struct err *err)
{
	const char *old = notice_get(lab, lesson, kind);

	if (strcmp(old ? old : "", value ? value : "") == 0)
		return 0;
	return topic_write(lab, notice_key(lab, lesson, kind), value, err);
}

/* The text of a lesson that is only the teacher's file stays private. */
int class_assigned_set_frozen(const struct finals *f, struct err *err)
{
	const struct lab *lab = f->lab;
	const char *text = class_assigned_text(lab, class_graded_name(lab->arena, f->lesson));
	struct lesson built_in;
	int rc = notice_set(lab, f->lesson, NOTICE_FROZEN, finals_first_time(f), err);

	if (rc == 0 && lesson_is_built_in(lab->arena, f->lesson)) {
		rc = lesson_read(&built_in, lab, f->lesson, NULL, err);
		text = rc == 0 ? built_in.source : NULL;
	}
	if (rc != 0)
		return rc;
	text = text && f->source && strcmp(text, f->source) != 0 ? f->source : NULL;
	return notice_set(lab, f->lesson, NOTICE_FROZEN_TEXT, text, err);
}

/* ---- assign -----------------------------------------------------------------------------------
 */

/* The file's name, without directory and extension. */
static const char *assign_name(struct arena *a, const char *path)
{
	const char *slash = strrchr(path, '/');
	char *name = arena_strdup(a, slash ? slash + 1 : path);
	char *dot = strrchr(name, '.');

	if (dot)
		*dot = '\0';
	for (char *at = name; *at; at++)
		if (strchr(" _.", *at))
			*at = '-';
	return name;
}

const char *class_graded_name(struct arena *a, const char *lesson)
{
	return lesson_is_built_in(a, lesson) ? lesson : assign_name(a, lesson);
}

static int assign_check_name(const struct lab *lab, const char *name, struct err *err)
{
	if (!name_is_valid(name))
		return err_set(err, E_USAGE,
			       "invalid lesson name '%s': rename the file to at most %d ASCII "
			       "letters, digits and hyphens, such as homework-1.txt",
			       name, ASSIGNMENT_NAME_LEN_MAX);
	/* A new built-in lesson needs an underscore in its name, so that it takes no valid one. */
	if (lesson_is_built_in(lab->arena, name))
		return err_set(err, E_USAGE, "%s is the name of a built-in lesson: rename the file",
			       name);
	return 0;
}

/* Refuses a lesson that would make the students' copies too large to save. */
static int assign_check_room(const struct lab *lab, const char *name, const char *text,
			     struct err *err)
{
	struct props assignments;
	struct out copy;
	bool fits;

	classroom_assignments(lab, &assignments);
	props_set(&assignments, name, text);
	properties_format(&copy, &assignments);
	fits = !copy.failed && assignments.count <= ASSIGNMENTS_MAX;
	out_fini(&copy);
	props_fini(&assignments);
	if (!fits)
		return err_set(err, E_TOO_LARGE,
			       "too many lessons are assigned (--remove withdraws one)");
	return 0;
}

/* Notes what would keep students from completing the lesson, which is as they see it. */
static void assign_note_obstacles(const struct run *run, const struct lab *lab,
				  const struct lesson *lesson)
{
	const char *kind = lesson_lab_lacks(lab, lesson);

	if (kind)
		output_note(run, "students cannot take the lesson here: it needs a lab %s", kind);
	for (unsigned i = 0; i < lesson->step_count; i++)
		if (lesson->steps[i].is_unchecked)
			output_note(run,
				    "students must skip step %u: only you can run its checks (see "
				    "man kavka-lesson)",
				    i + 1);
}

static void assign_note_expiring(struct run *run, const struct lesson *lesson)
{
	for (unsigned i = 0; i < lesson->step_count; i++) {
		const struct lesson_step *step = &lesson->steps[i];

		for (unsigned k = 0; k < step->check_count && !step->is_transient; k++) {
			const struct lesson_check *check = &step->checks[k];
			struct lesson_line line;
			struct err why = {0};

			if (check->judges_answer ||
			    lesson_line_parse(&line, &run->arena, NULL, check->command, &why) < 0 ||
			    !line.expiring)
				continue;
			output_note(run,
				    "step %u depends on %s (line %u), so correct work may fail at "
				    "the deadline: check evidence that does not expire, or add "
				    "'evidence: transient'",
				    i + 1, line.expiring, check->line);
		}
	}
}

/* Adds the student to `users[i]` if `text`, a new version of the lesson, has no step that the
 * recorded pass of step i would count for. */
static int assign_find_discarded(struct lab lab, const struct rubric *old, const char *text,
				 const struct student *student, struct text_list *users,
				 struct err *err)
{
	struct arena scratch;
	struct lesson edited;
	struct grade grade;
	int rc;

	arena_init(&scratch);
	lab.arena = &scratch;
	rc = lesson_parse(&edited, &scratch, old->lesson, str_of(text), student->user, err);
	edited.name = old->lesson;
	if (rc == 0)
		rc = grade_student(&grade, &lab, old, student, BASIS_RECORDED, err);
	for (unsigned k = 0; rc == 0 && k < edited.step_count; k++) {
		const char *record = class_record_name(&scratch, &edited, k);

		for (unsigned i = 0; i < grade.step_count; i++)
			if (strcmp(grade.records[i], record) == 0)
				grade.passed_at[i] = NULL;
	}
	for (unsigned i = 0; rc == 0 && i < grade.step_count; i++)
		if (grade.passed_at[i])
			text_list_add(&users[i], "%s", student->user);
	arena_fini(&scratch);
	return rc;
}

static int assign_warn_discarded(const struct lab *lab, const char *name, const char *text,
				 const struct class_roster *roster, struct err *err)
{
	struct text_list users[LESSON_STEPS_MAX];
	struct rubric old;
	int rc = rubric_make(&old, lab, name, roster->students[0].user, 0, err);

	for (unsigned i = 0; i < LESSON_STEPS_MAX; i++)
		users[i] = text_list_of(lab->arena, ", ");
	for (unsigned i = 0; i < roster->count && rc == 0; i++)
		rc = assign_find_discarded(*lab, &old, text, &roster->students[i], users, err);
	for (unsigned i = 0; i < LESSON_STEPS_MAX; i++)
		if (users[i].count > 0)
			warning(WARN_CONSEQUENCE,
				"this edit discards the recorded passes of step %u for %s "
				"(restoring its check and want restores them; final grades stay)",
				i + 1, users[i].text);
	return rc;
}

/* Reads a teacher's lesson, checks that it can be published, and warns of what an edit discards. */
static int assign_read_file(struct lesson *lesson, struct run *run, const struct lab *lab,
			    const char *path, const struct class_roster *roster, struct err *err)
{
	const char *name = assign_name(lab->arena, path);
	struct err why = {0};
	char *contents;
	size_t len;
	int rc = text_file_read(path, ASSIGNMENT_BYTES_MAX, &contents, &len);

	if (rc < 0)
		return err_sys(err, rc, "%s", path);
	rc = lesson_parse(lesson, lab->arena, path, (struct str){contents, len},
			  roster->students[0].user, err);
	free(contents);
	lesson->name = name;
	if (rc == 0)
		rc = assign_check_name(lab, name, err);
	if (rc == 0)
		rc = assign_check_room(lab, name, lesson->source, err);
	if (rc != 0)
		return rc;
	if (class_assigned_text(lab, name) &&
	    assign_warn_discarded(lab, name, lesson->source, roster, &why) < 0)
		warning(WARN_UNCHECKED, "this edit may discard recorded passes: %s",
			err_message(&why));
	assign_note_expiring(run, lesson);
	return 0;
}

/* After an edit, the students' previews need the text that the lesson was frozen with. */
static int assign_update_frozen(const struct lab *lab, const char *name, struct err *err)
{
	struct finals finals;
	int rc = finals_open(&finals, lab, name, err);

	if (rc == 0)
		rc = class_assigned_set_frozen(&finals, err);
	finals_close(&finals);
	return rc;
}

static int assign_publish(struct run *run, const struct lab *lab, const char *word,
			  const struct class_roster *roster, bool is_dry_run, struct err *err)
{
	struct stat file;
	const bool is_file = stat(word, &file) == 0 && !S_ISDIR(file.st_mode);
	const bool is_built_in = !is_file && lesson_is_built_in(lab->arena, word);
	struct lesson lesson = {0};
	struct err why = {0};
	const char *name;
	bool is_update;
	int rc = is_built_in ? lesson_read(&lesson, lab, word, roster->students[0].user, err)
			     : assign_read_file(&lesson, run, lab, word, roster, err);

	if (rc != 0)
		return rc;
	name = lesson.name;
	is_update = class_assigned_text(lab, name) != NULL;
	if (is_dry_run) {
		output_say("would %s %s\n", is_update ? "update" : "assign", name);
		return 0;
	}
	rc = class_assigned_fetch(lab, CLASS_ADMIN_TIMEOUT_MS, err);
	if (rc == 0 && !is_update && !notice_get(lab, name, NOTICE_ASSIGNED))
		rc = notice_set(lab, name, NOTICE_ASSIGNED, class_record_now(lab->arena), err);
	if (rc == 0 && !is_built_in)
		rc = topic_write(lab, name, lesson.source, err);
	if (rc < 0)
		return rc;
	output_say("%s %s: students start it with %s\n", is_update ? "updated" : "assigned", name,
		   advice_text(advice_new(lab->arena, "lab lesson %s", name)));
	if (!is_built_in && !strstr(lesson.source, "{prefix}"))
		output_note(run,
			    "the lesson does not use {prefix}, and students may use only names "
			    "that begin with theirs (see man kavka-lesson)");
	if (assign_update_frozen(lab, name, &why) < 0)
		warning(WARN_EVENT, "students cannot see yet whether %s is frozen: %s", name,
			err_message(&why));
	assign_note_obstacles(run, lab, &lesson);
	if (class_grade_explain(run, lab, name, &why) < 0)
		warning(WARN_UNCHECKED, "cannot try the checks: %s", err_message(&why));
	return 0;
}

static int assign_withdraw(const struct lab *lab, const char *name, struct err *err)
{
	const struct class_lessons assigned = class_assigned_names(lab);
	const char *text = class_assigned_text(lab, name);
	int rc = 0;

	if (!class_lessons_have(&assigned, name)) {
		err_set(err, E_NOT_FOUND, "lesson '%s' is not assigned", name);
		err_advise(err, "list them", "lab lesson --list");
		return E_NOT_FOUND;
	}
	if (text)
		rc = class_record_keep_lesson(lab, name, text, err);
	if (rc == 0 && text)
		rc = topic_write(lab, name, NULL, err);
	if (rc == 0)
		rc = notice_set(lab, name, NOTICE_ASSIGNED, NULL, err);
	if (rc == 0)
		output_say("withdrew %s\n", name);
	return rc;
}

int lab_assign_run(struct run *run, void *data)
{
	const struct lab_args *args = data;
	struct class_roster roster = {0};
	struct err err = {0};
	struct lab lab;
	int rc = opt_conflict(run, "remove", "dry-run", &err);

	if (rc == 0 && run->word_count != 1)
		rc = err_set(&err, E_USAGE, "exactly one %s is required",
			     args->remove ? "lesson name" : "lesson file or built-in lesson");
	if (rc == 0)
		rc = class_open(&lab, run, args, &err);
	if (rc == 0)
		rc = class_choose(run, run->word_count, &lab, &roster, &err);
	if (rc == 0)
		rc = ask(&lab, NULL, &err, "status");
	if (rc != 0)
		return lab_end(run, rc, &err);
	if (args->remove)
		rc = assign_withdraw(&lab, run->words[0], &err);
	else
		rc = assign_publish(run, &lab, run->words[0], &roster, args->dry_run, &err);
	return lab_end(run, rc, &err);
}
