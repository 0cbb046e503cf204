/* What a class keeps for the term.
 *
 * Releases before 1.0 recorded each passed step as a file in the teacher's directory.
 * A step is identified by its lesson and its checks: rewording or moving it keeps the passes, and
 * correcting a check discards them. Steps with the same checks are numbered. */
#include "cmd/extras/lab/class_int.h"
#include "cmd/extras/lab/lesson_int.h"
#include "cmd/extras/lab/secure.h"

#include "base/affix.h"
#include "base/calendar.h"
#include "base/clock.h"
#include "base/text_file.h"
#include "provision/files.h"
#include "wire/crc32c.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TIME_BYTES_MAX 64
#define PASS_SUFFIX ".passed"
#define LESSONS_DIR "secure/lessons"

/* log.retention.hours yields to log.retention.minutes and log.retention.ms. The nodes lose power
 * together, so all of them sync. A removed student keeps the ACLs, because grading needs them, so
 * the new password must end the open connections. */
static const struct {
	const char *key, *value;
} class_defaults[] = {
	{"log.retention.hours", "8760"},
	{"log.cleaner.delete.retention.ms", "31536000000"},
	{"log.flush.interval.messages", "1"},
	{"kavka.scram.revocation.enable", "true"},
};

#define SHIPMENTS "kavka consumer {prefix}shipments --from-beginning --exit "

/* A built-in step whose checks have changed is still identified by its first ones, so that it keeps
 * its recorded passes. They are in the form that record_checksum() builds. */
static const struct {
	const char *lesson;
	unsigned step; /* from 1 */
	const char *checks;
} first_checks[] = {
	{"ask_doctor", 1,
	 "kavka consumer {prefix}sales --from-beginning --exit --format '%p %o %s\\n'\n"
	 "=4 0 ^0 ([013] \\{\"total\":\\d+\\}|2 oops)$\n"},
	{"compaction", 2,
	 "kavka consumer {prefix}prices --from-beginning --exit --grep-key '^(tea|milk)$'\n"
	 ">2 0 \n"},
	{"compaction", 3,
	 "kavka consumer {prefix}prices --from-beginning --exit --grep-key '^bread$'\n>1 0 \n"
	 "kavka consumer {prefix}prices --from-beginning --exit --grep-key '^tea$'\n<1 0 ^\\d\n"},
	{"exactly-once", 2,
	 "kavka transactions list\n=1 0 ^{prefix}bank\\s\n"
	 "kavka consumer {prefix}accounts --from-beginning --exit "
	 "--isolation-level read_committed\n>2 0 10\n"},
	{"exactly-once", 3,
	 "kavka consumer {prefix}accounts --from-beginning --exit\n>1 0 oops\n"
	 "kavka consumer {prefix}accounts --from-beginning --exit "
	 "--isolation-level read_committed\n=0 0 oops\n"
	 "kavka transactions list\n=1 0 ^{prefix}bank\\s.*CompleteAbort\n"},
	{"keys", 4, "kavka topics describe {prefix}baskets\n=6 0 Partition: \\d\n"},
	{"lag", 2,
	 "kavka groups describe {prefix}display\n"
	 "=1 0 ^{prefix}display +{prefix}readings +0 +(\\d+)\n"},
	{"lag", 6,
	 "kavka groups describe {prefix}archiver\n"
	 "=1 0 ^{prefix}archiver +{prefix}readings +0 +([89]|\\d\\d+) +\\d+ +0\\s\n"},
	{"offsets", 2,
	 "kavka groups describe {prefix}post\n"
	 "=1 0 ^{prefix}post +{prefix}letters +0 +([1-9]\\d*)\n"},
	{"own_program", 3,
	 "kavka topics list\n=1 0 ^{prefix}shipments$\n" SHIPMENTS
	 "--grep-header 'run=^1$'\n>1 0 \n" SHIPMENTS
	 "--grep-header 'run=^1$'\n=0 0 (?i)^tom-4$\n" SHIPMENTS
	 "--grep-header 'run=^2$'\n>1 0 \n" SHIPMENTS
	 "--isolation-level read_committed\n=15 1 ^(ANNA|TOM|OTTO)-[1-5]$\n" SHIPMENTS
	 "--format '%k %s\\n'\n=15 1 ^(anna ANNA|tom TOM|otto OTTO)-[1-5]$\n"
	 "kavka groups describe --all-groups\n"
	 ">1 0 ^{prefix}shippers +{prefix}purchases +\\d+ +([5-9]|\\d\\d+)\\b\n"},
	{"practice_topics", 2,
	 "kavka consumer {prefix}tickets --from-beginning --exit --format '<%p %k>%s'\n"
	 "=1 0 (<\\d+ [^>]+>)opened.*\\1paid.*\\1closed\n"},
	{"practice_topics", 3,
	 "kavka consumer {prefix}tickets --from-beginning --exit --grep '^refunded$' "
	 "--format '%h\\n'\n>1 0 (^|,)source=desk(,|$)\n"},
	{"practice_topics", 6,
	 "kavka consumer {prefix}seats --from-beginning --exit --format '%k=%s\\n'\n"
	 "=2 1 ^(12B=tom|12A=)$\n"
	 "kavka consumer {prefix}seats --latest --format '%k\\n'\n=0 0 ^12A$\n"},
	{"racks", 5,
	 "kavka groups describe {prefix}nearby\n=1 0 ^{prefix}nearby +{prefix}views +0 +[1-9]\n"},
	{"record_batches", 3,
	 "kavka topics analyze {prefix}batched\n=1 0 ^none +(\\d{1,3}) +(\\d{4,}) +(\\S+ \\S+)\n"},
	{"retention", 2,
	 "kavka offsets {prefix}clicks --time earliest\n=1 0 ^{prefix}clicks:0:([1-9]\\d*)$\n"},
	{"schemas", 2,
	 "kavka consumer {prefix}users --from-beginning --exit --grep '\\A(?!\\x00)' "
	 "--format '%o\\n'\n=0 0 \n"
	 "kavka consumer {prefix}users --from-beginning --exit --value-format avro\n"
	 ">1 0 \"name\"\n"},
	{"tiered-storage", 3,
	 "kavka offsets {prefix}history --time earliest-local\n"
	 "=1 0 ^{prefix}history:0:([1-9]\\d*)$\n"},
	{"why_broker", 2,
	 "kavka groups describe {prefix}statements\n"
	 ">1 0 ^{prefix}statements +{prefix}wallets +\\d+ +[1-9]\n"},
	{"why_broker", 3,
	 "kavka groups describe {prefix}fraud\n>1 0 ^{prefix}fraud +{prefix}wallets +\\d+ "
	 "+[1-9]\n"},
};

static uint32_t record_checksum(struct arena *a, const struct lesson *lesson, unsigned index)
{
	static const char signs[] = {
		[WANT_EXACTLY] = '=',
		[WANT_AT_LEAST] = '>',
		[WANT_AT_MOST] = '<',
		[WANT_FAILURE] = '!',
	};
	const struct lesson_step *step = &lesson->steps[index];
	const char *checks = "";

	for (unsigned i = 0; i < step->check_count; i++) {
		const struct lesson_want *want = &step->checks[i].want;

		if (!step->checks[i].judges_answer)
			checks =
				arena_printf(a, "%s%s\n%c%u %d %s\n", checks,
					     step->checks[i].command, signs[want->how], want->count,
					     want->is_of_kinds, want->pattern ? want->pattern : "");
	}
	for (unsigned i = 0; i < ARRAY_LEN(first_checks); i++)
		if (first_checks[i].step == index + 1 &&
		    strcmp(first_checks[i].lesson, lesson->name) == 0)
			checks = lesson_replace(a, first_checks[i].checks, "{prefix}",
						lesson->prefix);
	return crc32c(checks, strlen(checks));
}

/* Changing the result discards the passes of existing classes. */
const char *class_record_name(struct arena *a, const struct lesson *lesson, unsigned step)
{
	const uint32_t checksum = record_checksum(a, lesson, step);
	unsigned number = 1;

	for (unsigned i = 0; i < step; i++)
		number += record_checksum(a, lesson, i) == checksum;
	return arena_printf(a, "%s.%08x-%u" PASS_SUFFIX, class_graded_name(a, lesson->name),
			    checksum, number);
}

struct lab class_record_view(const struct lab *lab, const char *user)
{
	return (struct lab){
		.arena = lab->arena,
		.name = lab->name,
		.dir = arena_printf(lab->arena, "%s/" CLASS_GRADING_DIR "/%s", lab->dir, user),
		.is_secure = true,
		.student = user,
		.servers = lab_bootstrap(lab),
	};
}

int class_record_read(const struct lab *view, const char *name, const char **passed_at,
		      struct err *err)
{
	const char *path = lab_path(view, name);
	char *text;
	size_t len;
	int rc = text_file_read(path, TIME_BYTES_MAX, &text, &len);

	*passed_at = NULL;
	if (rc < 0)
		return rc == -ENOENT ? 0 : err_sys(err, rc, "%s", path);
	*passed_at = arena_strndup(view->arena, text, len);
	free(text);
	return 0;
}

const char *class_record_now(struct arena *a)
{
	const struct calendar_time now = calendar_from_ms(clock_wall_ms());
	const char *result;
	struct out text;

	out_init(&text, TIME_BYTES_MAX);
	calendar_format_timestamp(&now, 0, &text);
	result = arena_strndup(a, (const char *)text.data, text.len);
	out_fini(&text);
	return result;
}

static const char *record_lesson_file(struct arena *a, const char *name)
{
	return arena_printf(a, LESSONS_DIR "/%s", class_graded_name(a, name));
}

const char *class_record_lesson_path(const struct lab *lab, const char *name)
{
	return lab_path(lab, record_lesson_file(lab->arena, name));
}

int class_record_keep_lesson(const struct lab *lab, const char *name, const char *text,
			     struct err *err)
{
	int rc = lab_make_dir(lab_path(lab, LESSONS_DIR), err);

	return rc < 0 ? rc
		      : secure_write_shared(lab, record_lesson_file(lab->arena, name), text, err);
}

const char *class_record_new_path(struct arena *a, const char *stem, const char *suffix)
{
	const char *date = class_record_now(a);
	const char *dated = arena_printf(a, "%s-%.*s", stem, (int)strcspn(date, "T"), date);
	const char *path = arena_printf(a, "%s%s", dated, suffix);

	for (unsigned n = 2; access(path, F_OK) == 0; n++)
		path = arena_printf(a, "%s-%u%s", dated, n, suffix);
	return path;
}

bool class_lessons_have(const struct class_lessons *lessons, const char *name)
{
	for (unsigned i = 0; i < lessons->count; i++)
		if (strcmp(lessons->items[i], name) == 0)
			return true;
	return false;
}

void class_lessons_append(struct class_lessons *lessons, struct arena *a, const char *name)
{
	if (lessons->count == lessons->cap) {
		const char **old = lessons->items;

		lessons->cap = 2 * lessons->cap + 1;
		lessons->items = arena_array(a, lessons->cap, sizeof(*old));
		for (unsigned i = 0; i < lessons->count; i++)
			lessons->items[i] = old[i];
	}
	lessons->items[lessons->count++] = name;
}

/* The name of each file begins with that of its lesson and a period. Appends that part, or for the
 * files of `lesson`, unless it is NULL, the next one. */
static int record_list(struct arena *a, const char *path, const char *lesson, const char *suffix,
		       struct class_lessons *parts, struct err *err)
{
	const char *prefix = lesson ? arena_printf(a, "%s.", class_graded_name(a, lesson)) : "";
	const size_t len = strlen(prefix);
	DIR *dir = opendir(path);

	if (!dir)
		return errno == ENOENT ? 0 : err_sys(err, -errno, "%s", path);
	for (const struct dirent *entry = readdir(dir); entry; entry = readdir(dir)) {
		const char *name = entry->d_name;

		if (strncmp(name, prefix, len) == 0 && text_ends_with(name, suffix))
			class_lessons_append(
				parts, a, arena_strndup(a, name + len, strcspn(name + len, ".")));
	}
	closedir(dir);
	return 0;
}

int class_record_passes(const struct lab *lab, const char *user, const char *lesson,
			const char **passes, struct err *err)
{
	struct class_lessons ids = {0};
	int rc = record_list(lab->arena, class_record_view(lab, user).dir, lesson, PASS_SUFFIX,
			     &ids, err);

	*passes = "";
	for (unsigned i = 0; i < ids.count; i++)
		*passes = arena_printf(lab->arena, "%s %s", *passes, ids.items[i]);
	return rc;
}

bool class_record_is_among(const char *passes, const char *name)
{
	const char *id = strchr(name, '.') + 1;

	return word_in(passes, id, strcspn(id, "."));
}

const char *class_record_append(struct arena *a, const char *passes, const char *name)
{
	const char *dot = strchr(name, '.');

	return dot ? arena_printf(a, "%s %.*s", passes, (int)strcspn(dot + 1, "."), dot + 1)
		   : passes;
}

int class_record_list_passes(const struct lab *lab, const char *user, struct class_lessons *lessons,
			     struct err *err)
{
	return record_list(lab->arena, class_record_view(lab, user).dir, NULL, PASS_SUFFIX, lessons,
			   err);
}

int class_record_list_finals(const struct lab *lab, struct class_lessons *lessons, struct err *err)
{
	return record_list(lab->arena, lab_path(lab, CLASS_FINAL_DIR), NULL, CLASS_FINAL_SUFFIX,
			   lessons, err);
}

/* Appends, because the teacher may have edited the file. */
static int defaults_append(struct arena *a, const char *path, struct err *err)
{
	const char *added = "";
	struct props config;
	char *text;
	size_t len;
	int rc = props_read_text(path, &text, &len, err);

	if (rc < 0)
		return rc;
	props_init(&config);
	rc = props_parse(&config, text, len, err);
	for (unsigned i = 0; i < ARRAY_LEN(class_defaults); i++)
		if (!props_get(&config, class_defaults[i].key))
			added = arena_printf(a, "%s%s=%s\n", added, class_defaults[i].key,
					     class_defaults[i].value);
	if (rc == 0 && *added)
		rc = private_file_write(path, arena_printf(a, "%s\n%s", text, added), err);
	props_fini(&config);
	free(text);
	return rc;
}

int class_record_add_defaults(const struct lab *lab, struct err *err)
{
	int rc = 0;

	for (unsigned i = 0; i < lab->node_count && rc == 0; i++)
		rc = defaults_append(
			lab->arena, lab_node_path(lab, lab->nodes[i].id, "server.properties"), err);
	return rc;
}
