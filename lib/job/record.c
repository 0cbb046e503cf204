/* The record as the metadata of an offset: a word, and NAME=VALUE fields without blanks.
 *
 *	kavka-job start=@1h selection=5e1a07c3
 *	kavka-job source=CLUSTER/ID target=CLUSTER/ID into=archive layout=mirrored last=8,7,17,40
 *
 * Every field is optional, and unknown ones are ignored. Other tools put theirs before the word. */
#include "job/job_int.h"

#include "base/affix.h"
#include "base/java_string.h"
#include "base/text_list.h"

#include <inttypes.h>
#include <stddef.h>

#define JOB_WORD "kavka-job"
#define RESET_FIELD "reset=yes"

static const struct {
	const char *name;
	size_t at;
} text_fields[] = {
	{"source", offsetof(struct job, source)},       {"target", offsetof(struct job, target)},
	{"into", offsetof(struct job, target_name)},    {"start", offsetof(struct job, start)},
	{"selection", offsetof(struct job, selection)}, {"edit", offsetof(struct job, edit)},
	{"hash", offsetof(struct job, partitioner)},
};

/* The first value of each enum is not written. */
static const char *const layout_words[] = {"", "kept", "mirrored"};
static const char *const ids_words[] = {"", "subject", "target"};
static const char *const keys_words[] = {"", "own", "changed", "kept"};
static const char *const subject_words[] = {"key", "value"};

/* 0 if it is none of them. */
static size_t word_index(const char *const *words, size_t count, struct str word)
{
	while (--count > 0 && !str_is(word, words[count]))
		continue;
	return count;
}

static struct job_last last_parse(struct str value)
{
	int64_t numbers[4];

	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		if (!java_parse_long(str_take_until(&value, ','), &numbers[i]))
			return (struct job_last){};
	return (struct job_last){numbers[0], numbers[1], numbers[2], (uint32_t)numbers[3]};
}

static void field_parse(struct job *job, struct str name, struct str value)
{
	for (size_t i = 0; i < ARRAY_LEN(text_fields); i++)
		if (str_is(name, text_fields[i].name))
			*(struct str *)((char *)job + text_fields[i].at) = value;
	if (str_is(name, "layout"))
		job->layout = word_index(layout_words, ARRAY_LEN(layout_words), value);
	else if (str_is(name, "ids"))
		job->ids = word_index(ids_words, ARRAY_LEN(ids_words), value);
	else if (str_is(name, "keys"))
		job->keys = word_index(keys_words, ARRAY_LEN(keys_words), value);
	else if (str_is(name, "own-subject"))
		job->owns_subject[str_is(value, subject_words[1])] = true;
	else if (str_is(name, "old-edit"))
		job->has_old_edit = true;
	else if (str_is(name, "last"))
		job->last = last_parse(value);
	else if (str_is(name, "caught-up") && !java_parse_long(value, &job->caught_up_ms))
		job->caught_up_ms = 0;
	else if (str_is(name, "new"))
		job->is_new = true;
	else if (str_is(name, "reset"))
		job->is_reset = true;
}

/* Consumes *rest up to its first word that is no field, and returns that word. */
static struct str fields_parse(struct job *job, struct str *rest)
{
	for (;;) {
		struct str value = str_take_until(rest, ' ');
		const struct str name = str_take_until(&value, '=');

		if (value.len == 0)
			return name;
		field_parse(job, name, value);
	}
}

/* False if the metadata is no record. */
static bool record_parse(struct job *job, struct str metadata, const struct job_line *line,
			 struct arena *arena)
{
	struct str rest = metadata;
	const struct str word = fields_parse(job, &rest);

	if (!str_is(word, JOB_WORD))
		return released_convert(job, word,
					(struct str){metadata.data, metadata.len - rest.len}, rest,
					line, arena);
	(void)fields_parse(job, &rest);
	return true;
}

struct job job_parse(struct str metadata, const struct job_line *line, struct arena *arena)
{
	struct job job = {};

	if (!record_parse(&job, metadata, line, arena))
		return (struct job){};
	released_resolve_start(&job, line);
	return job;
}

struct str job_format(const struct job *job, struct arena *arena)
{
	struct text_list words = text_list_of(arena, " ");
	const struct job_last *last = &job->last;

	text_list_add(&words, JOB_WORD);
	for (size_t i = 0; i < ARRAY_LEN(text_fields); i++) {
		const struct str *value =
			(const struct str *)((const char *)job + text_fields[i].at);

		if (value->len > 0)
			text_list_add(&words, "%s=%.*s", text_fields[i].name, STR(*value));
	}
	if (job->layout != LAYOUT_BY_KEY)
		text_list_add(&words, "layout=%s", layout_words[job->layout]);
	if (job->ids != IDS_KEPT)
		text_list_add(&words, "ids=%s", ids_words[job->ids]);
	if (job->keys != KEYS_UNDECIDED)
		text_list_add(&words, "keys=%s", keys_words[job->keys]);
	for (size_t i = 0; i < ARRAY_LEN(subject_words); i++)
		if (job->owns_subject[i])
			text_list_add(&words, "own-subject=%s", subject_words[i]);
	if (job->has_old_edit)
		text_list_add(&words, "old-edit=yes");
	if (last->next_offset != 0)
		text_list_add(&words, "last=%" PRId64 ",%" PRId64 ",%" PRId64 ",%" PRIu32,
			      last->next_offset, last->offset, last->timestamp, last->crc);
	if (job->caught_up_ms > 0)
		text_list_add(&words, "caught-up=%" PRId64, job->caught_up_ms);
	if (job->is_new)
		text_list_add(&words, "new=yes");
	return str_of(words.count > 1 ? words.text : "");
}

bool job_is_record(struct str metadata)
{
	struct arena arena;

	arena_init(&arena);

	const bool is_record =
		record_parse(&(struct job){}, metadata, &(struct job_line){}, &arena);

	arena_fini(&arena);
	return is_record;
}

struct str job_mark_reset(struct str metadata, struct arena *arena)
{
	const struct job job = job_parse(metadata, &(struct job_line){}, arena);

	if (job.is_reset || job.target.len == 0)
		return metadata;
	return str_of(arena_printf(arena, RESET_FIELD " %.*s", STR(metadata)));
}
