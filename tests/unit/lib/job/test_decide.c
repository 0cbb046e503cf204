/* If these fail, a job repeats, skips or deletes records that its command line did not ask for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/check.h"
#include "job/job.h"

#include <string.h>

#define CONSUMER "kavka-job start=@1h selection=s"
#define COPY "kavka-job source=A/1 target=A/2 into=to "
#define OLD_TARGET "kavka-job source=A/1 target=A/9 into=to "
#define OTHER_TARGET "kavka-job source=A/1 target=A/9 into=other "

/* The line has the form of a record, and the facts are words. NULL: there is no offset. */
struct row {
	const char *line, *stored, *facts;
	enum job_verdict verdict;
};

static const struct row rows[] = {
	{CONSUMER, nullptr, "", JOB_START},
	{CONSUMER, CONSUMER, "", JOB_RESUME},
	{"kavka-job selection=s", CONSUMER, "", JOB_RESUME},
	{"kavka-job selection=t", CONSUMER, "", JOB_OTHER_SELECTION},
	{"", CONSUMER, "", JOB_OTHER_SELECTION},
	{"", CONSUMER, "stored", JOB_RESUME},
	{"kavka-job start=@2h selection=s", CONSUMER, "", JOB_OTHER_START},
	{"kavka-job start=@2h", CONSUMER, "restart", JOB_START},
	{CONSUMER, CONSUMER, "restart members", JOB_HAS_MEMBERS},
	{CONSUMER, CONSUMER, "members", JOB_RESUME},
	{"", COPY, "", JOB_OTHER_TARGET},

	/* An application's offsets. */
	{"", "its own text", "", JOB_RESUME},
	{"kavka-job selection=s", "", "", JOB_OTHER_SELECTION},
	{"kavka-job start=0", "", "", JOB_OTHER_START},
	{COPY "selection=s", "", "", JOB_OTHER_SELECTION},
	{COPY "edit=e", "", "had has", JOB_RESUME},
	{COPY, "", "", JOB_START},
	{COPY, "", "stored", JOB_RESUME},

	{COPY, nullptr, "had", JOB_START},
	{COPY, nullptr, "had has", JOB_MAY_REPEAT_RECORDS},
	{COPY, nullptr, "had has stored", JOB_MAY_REPEAT_RECORDS},
	{COPY, nullptr, "had has expects", JOB_START},
	{COPY "start=end", nullptr, "had has", JOB_START},
	{COPY, COPY "start=0", "had", JOB_RESUME},
	{COPY "start=0", COPY "start=beginning", "", JOB_OTHER_START},
	{COPY "start=0", COPY, "", JOB_OTHER_START},
	{COPY "start=5", COPY "start=0", "at-start", JOB_RESUME},
	{COPY "start=5 selection=s", COPY "start=0", "at-start", JOB_OTHER_SELECTION},
	{COPY "start=0 edit=e", COPY "start=0 edit=f", "", JOB_OTHER_EDIT},
	{COPY "selection=s edit=e", COPY "edit=f", "new", JOB_RESUME},
	{COPY "start=0", COPY "start=end", "new", JOB_OTHER_START},
	{COPY "edit=e", "reset=yes " COPY "edit=f", "", JOB_OTHER_EDIT},
	{COPY "edit=e", COPY "edit=f", "had has stored", JOB_RESUME},
	{COPY "edit=e", COPY "edit=f", "had has restart", JOB_KEEPS_OLD_EDIT},
	{COPY "edit=e", COPY "edit=f", "had has compacted restart", JOB_START},
	{COPY "edit=e", COPY "edit=f", "had restart", JOB_START},
	{COPY "edit=e", COPY "edit=f", "had has new restart", JOB_KEEPS_OLD_EDIT},
	{COPY "edit=e", COPY "edit=e old-edit=yes", "had has", JOB_RESUME},
	{COPY "edit=e", COPY "edit=e old-edit=yes", "had has restart", JOB_KEEPS_OLD_EDIT},
	{COPY "edit=e", COPY "edit=e old-edit=yes", "had restart", JOB_START},
	{COPY "selection=s", COPY, "had has restart", JOB_START},

	/* The target was created again, or the group is another copy's. */
	{COPY "edit=e", OLD_TARGET, "had has", JOB_START},
	{COPY, OLD_TARGET, "had has stored", JOB_START},
	{COPY, "reset=yes " OLD_TARGET, "had has", JOB_RESUME},
	{COPY, OTHER_TARGET, "", JOB_OTHER_TARGET},
	{COPY, OTHER_TARGET, "stored", JOB_RESUME},
	{COPY "edit=e", OTHER_TARGET, "had has restart", JOB_START},

	/* The source was restored, migrated with its target, or created again. */
	{COPY, "kavka-job source=A/8 target=A/2 into=to", "", JOB_RESUME},
	{COPY, "kavka-job source=B/8 target=B/9 into=to", "had", JOB_RESUME},
	{COPY, "kavka-job source=B/8 target=B/9 into=to", "", JOB_START},
	{COPY, "kavka-job source=B/8 target=C/9 into=to", "had", JOB_START},
	{COPY, "kavka-job source=A/8 target=A/2 into=to", "had epoch", JOB_START},
};

static struct job job_of(const char *text, struct arena *a)
{
	return job_parse(str_of(text), &(struct job_line){}, a);
}

static struct job_line line_of(const char *text, struct arena *a)
{
	const struct job job = job_of(text, a);

	return (struct job_line){.source = job.source,
				 .target = job.target,
				 .target_name = job.target_name,
				 .start = job.start,
				 .selection = job.selection,
				 .edit = job.edit};
}

static void a_line_starts_resumes_or_is_refused(void **state UNUSED)
{
	struct arena a;

	arena_init(&a);
	for (const struct row *r = rows; r < rows + ARRAY_LEN(rows); r++) {
		const struct job stored = job_of(r->stored, &a);
		const struct job_facts facts = {
			.has_offset = r->stored,
			.has_members = strstr(r->facts, "members"),
			.has_leader_epoch = strstr(r->facts, "epoch"),
			.is_new = strstr(r->facts, "new"),
			.is_at_start = strstr(r->facts, "at-start"),
			.target_had_records = strstr(r->facts, "had"),
			.target_has_records = strstr(r->facts, "has"),
			.is_target_compacted = strstr(r->facts, "compacted"),
			.expects_records = strstr(r->facts, "expects"),
		};
		struct job_line line = line_of(r->line, &a);

		if (strstr(r->facts, "stored"))
			line.intent = JOB_STORED;
		if (strstr(r->facts, "restart"))
			line.intent = JOB_RESTART;
		if (job_decide(&line, &stored, &facts) != r->verdict)
			fail_msg("row %td: verdict %d", r - rows,
				 job_decide(&line, &stored, &facts));
	}
	arena_fini(&a);
}

static void any_record_is_nearer_than_none(void **state UNUSED)
{
	static const char *const nearest_first[] = {CONSUMER, "kavka-job selection=s",
						    "kavka-job start=0 selection=t", ""};
	struct arena a;

	arena_init(&a);

	const struct job_line line = line_of("kavka-job selection=s", &a);

	for (size_t i = 1; i < ARRAY_LEN(nearest_first); i++) {
		const struct job near = job_of(nearest_first[i - 1], &a);
		const struct job far = job_of(nearest_first[i], &a);

		assert_true(job_distance(&line, &near) < job_distance(&line, &far));
	}
	arena_fini(&a);
}

#define OFF COMPACTION_OFF
#define HIDDEN COMPACTION_HIDDEN
#define ON COMPACTION_ON

static const struct key_row {
	enum job_keys stored;
	enum compaction source, target;
	const char *facts;
	enum job_key_verdict verdict;
	enum job_keys keys;
} key_rows[] = {
	{KEYS_UNDECIDED, ON, ON, "", KEYS_SETTLED, KEYS_OWN},
	{KEYS_UNDECIDED, OFF, ON, "", KEYS_SETTLED, KEYS_KEPT},
	{KEYS_UNDECIDED, OFF, ON, "others", KEYS_SETTLED, KEYS_KEPT},
	{KEYS_UNDECIDED, ON, OFF, "", KEYS_SETTLED, KEYS_UNDECIDED},
	{KEYS_UNDECIDED, ON, ON, "unfiltered others", KEYS_SETTLED, KEYS_UNDECIDED},
	{KEYS_UNDECIDED, ON, ON, "keep", KEYS_SETTLED, KEYS_KEPT},
	{KEYS_UNDECIDED, OFF, ON, "delete", KEYS_SETTLED, KEYS_OWN},
	{KEYS_UNDECIDED, ON, OFF, "delete", KEYS_NOT_NEEDED, KEYS_UNDECIDED},
	{KEYS_UNDECIDED, ON, ON, "others", KEYS_OF_OTHERS, KEYS_UNDECIDED},
	{KEYS_UNDECIDED, ON, ON, "others force", KEYS_SETTLED, KEYS_KEPT},
	{KEYS_UNDECIDED, ON, ON, "others delete", KEYS_SETTLED, KEYS_OWN},
	{KEYS_UNDECIDED, ON, HIDDEN, "force", KEYS_HIDDEN, KEYS_UNDECIDED},
	{KEYS_UNDECIDED, HIDDEN, ON, "", KEYS_HIDDEN, KEYS_UNDECIDED},
	{KEYS_UNDECIDED, HIDDEN, ON, "progress", KEYS_UNCHECKED, KEYS_UNDECIDED},
	{KEYS_UNDECIDED, HIDDEN, HIDDEN, "", KEYS_UNCHECKED, KEYS_UNDECIDED},
	{KEYS_UNDECIDED, HIDDEN, HIDDEN, "progress", KEYS_SETTLED, KEYS_UNDECIDED},
	{KEYS_OWN, OFF, ON, "others", KEYS_SETTLED, KEYS_OWN},
	{KEYS_OWN, HIDDEN, HIDDEN, "", KEYS_SETTLED, KEYS_OWN},
	{KEYS_OWN, ON, ON, "keep", KEYS_SETTLED, KEYS_KEPT},
	{KEYS_OWN, ON, ON, "unfiltered", KEYS_SETTLED, KEYS_UNDECIDED},
	{KEYS_CHANGED, ON, ON, "delete", KEYS_SETTLED, KEYS_CHANGED},
	{KEYS_KEPT, ON, ON, "", KEYS_SETTLED, KEYS_KEPT},
	{KEYS_KEPT, ON, ON, "unfiltered", KEYS_SETTLED, KEYS_KEPT},
	{KEYS_KEPT, ON, ON, "delete", KEYS_SETTLED, KEYS_OWN},
};

static void only_a_selection_between_tables_deletes_keys_unasked(void **state UNUSED)
{
	for (const struct key_row *r = key_rows; r < key_rows + ARRAY_LEN(key_rows); r++) {
		const struct job_key_facts facts = {
			.keeps_keys = strstr(r->facts, "keep"),
			.deletes_keys = strstr(r->facts, "delete"),
			.forces = strstr(r->facts, "force"),
			.filters_values = !strstr(r->facts, "unfiltered"),
			.source = r->source,
			.target = r->target,
			.has_progress = strstr(r->facts, "progress"),
			.has_other_writers = strstr(r->facts, "others"),
		};
		enum job_keys keys = r->stored;
		const enum job_key_verdict verdict = job_decide_keys(&keys, &facts);

		if (verdict != r->verdict || keys != r->keys)
			fail_msg("row %td: verdict %d, keys %d", r - key_rows, verdict, keys);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_line_starts_resumes_or_is_refused),
		cmocka_unit_test(any_record_is_nearer_than_none),
		cmocka_unit_test(only_a_selection_between_tables_deletes_keys_unasked),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
