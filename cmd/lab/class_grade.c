/* grade: runs a lesson's checks for each student, on the teacher's machine.
 *
 * A step passes if the cluster shows it now, or did in an earlier run (class_record.c): nothing
 * that a student reports is read. Checks run with the student's credentials, so they see what the
 * student sees and can do no more, and only those run that cannot change the student's work.
 * A recorded pass is checked again, only to report it if it no longer holds.
 *
 * A step that leaves no lasting evidence is not graded; see step_exemption(). A step whose checks
 * only require that something is absent would pass for a student who has done nothing, so it also
 * requires the graded step before it. A check that could not inspect the cluster is neither passed
 * nor failed. */
#include "cmd/lab/class_int.h"
#include "cmd/lab/lesson_int.h"
#include "cmd/lab/secure.h"

#include "base/text_list.h"
#include "format/csv_cell.h"
#include "output/escape.h"
#include "output/json_out.h"
#include "output/print.h"

#include <string.h>

#define UTF8_BOM "\xef\xbb\xbf"

enum grade_format { GRADE_TABLE, GRADE_JSON, GRADE_CSV };
enum step_result { STEP_UNGRADED, STEP_PASSED, STEP_FAILED, STEP_UNKNOWN };

static const char *const step_result_names[] = {"ungraded", "passed", "failed", "unknown"};

/* One student's results in one lesson. */
struct grade {
	const char *lesson;
	const struct student *student;
	unsigned step_count;
	enum step_result results[LESSON_STEPS_MAX];
	enum step_result current[LESSON_STEPS_MAX]; /* disregarding the step's recorded pass */
	const char *messages[LESSON_STEPS_MAX];
	const char *passed_at[LESSON_STEPS_MAX]; /* NULL: no pass is recorded */
	struct class_ids ids;
};

/* How a lesson is graded. It is the same for all students. */
struct rubric {
	const char *lesson;
	const char *operand; /* its name, number or path, as given */
	unsigned step_count, graded_count;
	bool is_single_step; /* --step, which judges only the present state */
	bool is_dry_run;     /* no pass is recorded */
	bool is_graded[LESSON_STEPS_MAX];
	bool needs_previous[LESSON_STEPS_MAX];
	const char *exemptions[LESSON_STEPS_MAX]; /* why a step is not graded; may be NULL */
};

/* ---- Which steps are graded -------------------------------------------------------------------
 */

/* Parses the line only to classify it. */
static struct lesson_line line_of(struct arena *a, const char *text)
{
	struct lesson_line line;
	struct err err = {0};

	if (lesson_line_parse(&line, a, NULL, text, &err) < 0)
		return (struct lesson_line){0};
	return line;
}

/* `step` is as the teacher sees it. */
static bool step_is_teachers(struct arena *a, const struct lesson_step *step)
{
	if (step->command)
		return line_of(a, step->command).is_teachers;
	for (unsigned i = 0; i < step->check_count; i++)
		if (line_of(a, step->checks[i].command).is_teachers)
			return true;
	return false;
}

static bool want_is_absence(const struct lesson_want *want)
{
	return want->how == WANT_FAILURE || want->how == WANT_AT_MOST || want->count == 0;
}

/* Whether a check of the step requires something to exist. */
static bool step_has_evidence(const struct lesson_step *step)
{
	for (unsigned i = 0; i < step->check_count; i++)
		if (!step->checks[i].judges_answer && !want_is_absence(&step->checks[i].want))
			return true;
	return false;
}

/* Why the cluster cannot show whether a student has done the step; NULL if it can. */
static const char *step_exemption(struct arena *a, const struct lesson_step *step)
{
	unsigned check_count = 0;

	for (unsigned i = 0; i < step->check_count; i++) {
		const struct lesson_check *check = &step->checks[i];

		if (check->judges_answer)
			continue;
		if (!line_of(a, check->command).is_query)
			return arena_printf(a,
					    "the check in line %u is not a read-only query (see "
					    "man kavka-lesson)",
					    check->line);
		check_count++;
	}
	return check_count == 0 ? "it has no check of the student's work" : NULL;
}

/* `only_step` (from 1; 0: none) is graded alone, even if its evidence is transient. */
static int rubric_make(struct rubric *out, const struct lab *lab, const char *name,
		       const char *student, int64_t only_step, struct err *err)
{
	struct lesson teachers, lesson;
	int rc = lesson_read(&teachers, lab, name, NULL, err);

	*out = (struct rubric){0};
	if (rc == 0)
		rc = lesson_read(&lesson, lab, name, student, err);
	if (rc != 0)
		return rc;
	if (only_step > lesson.step_count)
		return err_set(err, E_USAGE, "--step %lld: the lesson has %u steps",
			       (long long)only_step, lesson.step_count);
	*out = (struct rubric){
		.lesson = lesson.name,
		.operand = name,
		.step_count = lesson.step_count,
		.is_single_step = only_step > 0,
	};
	for (unsigned i = 0; i < lesson.step_count; i++) {
		const struct lesson_step *step = &lesson.steps[i];
		const char *why;

		if (only_step > 0 && only_step != i + 1)
			continue;
		why = step_exemption(lab->arena, step);
		if (step_is_teachers(lab->arena, &teachers.steps[i]))
			why = "the teacher performs it";
		out->needs_previous[i] = only_step == 0 && !step_has_evidence(step);
		if (!why && only_step == 0 && step->is_transient)
			why = "its evidence is transient (--step grades it while it lasts)";
		if (!why && out->needs_previous[i] && out->graded_count == 0)
			why = "it passes before anything was done";
		out->exemptions[i] = why;
		out->is_graded[i] = !why;
		out->graded_count += !why;
	}
	return 0;
}

static void rubric_explain(const struct run *run, const struct rubric *rubric)
{
	for (unsigned i = 0; i < rubric->step_count; i++)
		if (rubric->exemptions[i])
			output_note(run, "step %u of %s is not graded: %s", i + 1, rubric->lesson,
				    rubric->exemptions[i]);
}

/* ---- Grading ----------------------------------------------------------------------------------
 */

/* The class as the student sees it, from this machine. Its client config keeps a consumer from
 * creating the topic that the student should have created. */
static int view_open(struct lab *view, struct arena *a, const struct lab *lab,
		     const struct student *student, struct err *err)
{
	struct class_login login = {
		.user = student->user,
		.password = student->password,
		.servers = lab_bootstrap(lab),
	};
	int rc = secure_authority(lab, &login.authority, err);

	*view = (struct lab){
		.arena = a,
		.name = lab->name,
		.dir = arena_printf(a, "%s/secure/grading/%s", lab->dir, student->user),
		.is_secure = true,
		.student = student->user,
		.servers = login.servers,
	};
	if (rc == 0)
		rc = lab_make_dir(view->dir, err);
	if (rc < 0)
		return rc;
	return secure_write_shared(view, CLASS_CLIENT ".properties",
				   arena_printf(a, "%s%sallow.auto.create.topics=false\n",
						class_login_config(a, &login),
						listen_client_config(lab)),
				   err);
}

/* The exit status of Apache's tools does not distinguish an outage from missing work, so their
 * checks count only if this one passes. */
static const struct lesson_step availability = {
	.checks = {{
		.command = "kavka topics describe --unavailable-partitions",
		.found = "",
		.otherwise = "{count} of the student's partitions have no leader.",
	}},
	.check_count = 1,
};

static void step_check(const struct lesson_step *step, const struct lab *view,
		       struct lesson_verdict *out)
{
	bool has_apache = false;

	for (unsigned i = 0; i < step->check_count; i++)
		has_apache |= line_of(view->arena, step->checks[i].command).is_apache;
	if (has_apache) {
		lesson_check(&availability, view, NULL, view->arena, out);
		out->is_inconclusive = !out->is_ok;
	}
	if (!has_apache || out->is_ok)
		lesson_check(step, view, NULL, view->arena, out);
}

static bool line_consumes_from_beginning(struct lesson_line line)
{
	const char **argv = line.argv;

	if (!argv || !word_in("consumer kafka-console-consumer", argv[1], strlen(argv[1])))
		return false;
	for (; *argv; argv++)
		if (word_in("--from-beginning beginning earliest", *argv, strlen(*argv)))
			return true;
	return false;
}

/* As step_check(), for a recorded pass. Its records were written before, and may have expired: a
 * consumer that waited for them would hold up every later run, once for each student. */
static void step_recheck(const struct lesson_step *step, const struct lab *view,
			 struct lesson_verdict *out)
{
	struct lesson_step bounded = *step;

	for (unsigned i = 0; i < bounded.check_count; i++) {
		struct lesson_check *check = &bounded.checks[i];

		if (check->want.how != WANT_FAILURE &&
		    line_consumes_from_beginning(line_of(view->arena, check->command)))
			check->command = arena_printf(view->arena, "%s --exit", check->command);
	}
	step_check(&bounded, view, out);
}

/* Sets the results of a graded step. `previous` is the last one before it, from 1. Returns whether
 * it has seen a pass that is worth recording. */
static bool grade_step(struct grade *grade, struct arena *a, const struct rubric *rubric,
		       const struct lesson *lesson, const struct lab *view, unsigned i,
		       unsigned previous)
{
	const enum step_result before = previous ? grade->results[previous - 1] : STEP_UNGRADED;
	const bool stays_passed = grade->passed_at[i] && !rubric->is_single_step;
	/* After an inconclusive check, each further one might wait for its timeout, too. One that
	 * merely repeated a recorded pass must not keep new work from being graded. */
	const bool is_skipped =
		before == STEP_UNKNOWN ||
		(stays_passed && previous && grade->current[previous - 1] == STEP_UNKNOWN);
	struct lesson_verdict verdict = {0};

	if (before == STEP_FAILED && rubric->needs_previous[i]) {
		grade->results[i] = grade->current[i] = STEP_FAILED;
		grade->messages[i] = arena_printf(a, "It requires step %u.", previous);
		return false;
	}
	if (is_skipped) {
		grade->current[i] = STEP_UNKNOWN;
		grade->messages[i] = grade->messages[previous - 1];
	} else {
		if (stays_passed)
			step_recheck(&lesson->steps[i], view, &verdict);
		else
			step_check(&lesson->steps[i], view, &verdict);
		grade->current[i] = verdict.is_inconclusive ? STEP_UNKNOWN : STEP_FAILED;
		if (verdict.is_ok || verdict.is_unanswered)
			grade->current[i] = STEP_PASSED;
		grade->messages[i] = arena_strdup(a, verdict.found);
	}
	grade->results[i] = stays_passed ? STEP_PASSED : grade->current[i];
	if (stays_passed && grade->current[i] == STEP_FAILED)
		grade->messages[i] = arena_printf(a, "It passed at %s. It fails now: %s",
						  grade->passed_at[i], verdict.found);
	else if (stays_passed)
		grade->messages[i] = arena_printf(a, "It passed at %s.", grade->passed_at[i]);
	/* An expected failure may be an outage, and an absence alone proves no work. */
	return grade->current[i] == STEP_PASSED && !verdict.is_inconclusive &&
	       (before == STEP_PASSED || step_has_evidence(&lesson->steps[i]));
}

static int grade_steps(struct grade *grade, struct arena *a, const struct rubric *rubric,
		       const struct lesson *lesson, const struct lab *view, struct err *err)
{
	unsigned previous = 0;
	int rc = 0;

	for (unsigned i = 0; i < rubric->step_count && rc == 0; i++) {
		const char *record = class_record_name(view->arena, lesson, i);
		const char **passed_at = &grade->passed_at[i];

		grade->messages[i] = rubric->exemptions[i];
		rc = class_record_read(view, record, passed_at, err);
		if (rc == 0 && rubric->is_graded[i]) {
			bool has_passed = grade_step(grade, a, rubric, lesson, view, i, previous);

			if (has_passed && !*passed_at && !rubric->is_dry_run)
				rc = class_record_write(view, record, passed_at, err);
			previous = i + 1;
		}
		if (*passed_at)
			*passed_at = arena_strdup(a, *passed_at);
	}
	return rc;
}

static int grade_student(struct grade *out, const struct lab *lab, const struct rubric *rubric,
			 const struct student *student, struct err *err)
{
	struct arena scratch; /* the output of checks may be large */
	struct lab teachers = *lab, view;
	struct lesson lesson;
	int rc;

	*out = (struct grade){
		.lesson = rubric->lesson,
		.student = student,
		.step_count = rubric->step_count,
	};
	arena_init(&scratch);
	teachers.arena = &scratch;
	rc = lesson_read(&lesson, &teachers, rubric->operand, student->user, err);
	if (rc == 0)
		rc = view_open(&view, &scratch, &teachers, student, err);
	if (rc == 0)
		rc = grade_steps(out, lab->arena, rubric, &lesson, &view, err);
	arena_fini(&scratch);
	return rc;
}

int class_grade_explain(const struct run *run, const struct lab *lab, const char *lesson,
			struct err *err)
{
	struct rubric rubric;
	struct student idle;
	struct grade grade;
	int rc = rubric_make(&rubric, lab, lesson, CLASS_IDLE_USER, 0, err);

	if (rc != 0)
		return rc;
	rubric_explain(run, &rubric);
	rc = class_idle_student(lab, &idle, err);
	if (rc == 0)
		rc = grade_student(&grade, lab, &rubric, &idle, err);
	for (unsigned i = 0; rc == 0 && i < grade.step_count; i++) {
		if (grade.results[i] == STEP_UNKNOWN)
			return err_set(err, E_INVALID, "step %u: %s", i + 1, grade.messages[i]);
		if (grade.results[i] == STEP_PASSED)
			output_note(run,
				    "warning: step %u of %s passes for a student who has done "
				    "nothing",
				    i + 1, lesson);
	}
	return rc;
}

static unsigned grade_count(const struct grade *grade, enum step_result result)
{
	unsigned count = 0;

	for (unsigned i = 0; i < grade->step_count; i++)
		count += grade->results[i] == result;
	return count;
}

static unsigned grade_total(const struct grade *grade)
{
	return grade->step_count - grade_count(grade, STEP_UNGRADED);
}

static const char *grade_status(const struct grade *grade)
{
	if (grade_count(grade, STEP_UNKNOWN) > 0)
		return "unknown";
	return grade_count(grade, STEP_FAILED) > 0 ? "incomplete" : "complete";
}

/* "2 3" */
static const char *grade_failed_steps(struct arena *a, const struct grade *grade)
{
	const char *text = "";

	for (unsigned i = 0; i < grade->step_count; i++)
		if (grade->results[i] == STEP_FAILED)
			text = arena_printf(a, "%s%s%u", text, *text ? " " : "", i + 1);
	return text;
}

/* Notes the steps that fail for everybody who has passed the last one. */
static void grades_note_undone(const struct run *run, const struct grade *grades, unsigned count)
{
	unsigned last = grades->step_count - 1;

	while (last > 0 && grades->results[last] == STEP_UNGRADED)
		last--;
	for (unsigned step = 0; step < last; step++) {
		unsigned finished_count = 0, failed_count = 0;

		for (const struct grade *grade = grades; grade < grades + count; grade++) {
			bool has_finished = grade->results[last] == STEP_PASSED;

			finished_count += has_finished;
			failed_count += has_finished && grade->results[step] == STEP_FAILED;
		}
		if (failed_count > 0 && failed_count == finished_count)
			output_note(
				run,
				"step %u of %s fails for every student who passes step %u: if a "
				"later step undoes it, give it 'evidence: transient'",
				step + 1, grades->lesson, last + 1);
	}
}

/* "ann, bob": the students whose recorded pass of the step has this current result. */
static const char *grades_recorded_users(struct arena *a, const struct grade *grades,
					 unsigned count, unsigned step, enum step_result current)
{
	struct text_list users = text_list_of(a, ", ");

	for (const struct grade *grade = grades; grade < grades + count; grade++)
		if (grade->results[step] == STEP_PASSED && grade->current[step] == current)
			text_list_add(&users, "%s", grade->student->user);
	return users.text;
}

static void grades_report_outdated(const struct run *run, struct arena *a,
				   const struct grade *grades, unsigned count)
{
	for (unsigned step = 0; step < grades->step_count; step++) {
		const char *failed = grades_recorded_users(a, grades, count, step, STEP_FAILED);
		const char *unknown = grades_recorded_users(a, grades, count, step, STEP_UNKNOWN);

		if (*failed)
			output_warn(run,
				    "step %u of %s stays passed, but fails now for %s (--step %u "
				    "grades the present state)",
				    step + 1, grades->lesson, failed, step + 1);
		if (*unknown)
			output_note(run,
				    "step %u of %s stays passed, but cannot be checked now for %s",
				    step + 1, grades->lesson, unknown);
	}
}

/* ---- Output -----------------------------------------------------------------------------------
 */

static void grades_print_table(struct arena *a, const struct grade *grades, size_t count)
{
	static const char *const titles[] = {"LESSON",  "USER",   "NAME",
					     ">PASSED", "STATUS", "FAILED-STEPS"};
	struct grid grid;

	grid_init(&grid, a, titles, ARRAY_LEN(titles));
	for (const struct grade *grade = grades; grade < grades + count; grade++) {
		const char *failed = grade_failed_steps(a, grade);

		grid_add(&grid, grade->lesson, grade->student->user, grade->student->name,
			 arena_printf(a, "%u/%u", grade_count(grade, STEP_PASSED),
				      grade_total(grade)),
			 grade_status(grade), *failed ? failed : NULL);
	}
	grid_print(&grid);
}

static void grade_print_json(const struct grade *grade)
{
	struct json_out j = {0};

	json_out_open(&j, NULL, '{');
	json_out_text(&j, "lesson", grade->lesson);
	json_out_text(&j, "user", grade->student->user);
	json_out_text(&j, "name", grade->student->name);
	json_out_int(&j, "passed", grade_count(grade, STEP_PASSED));
	json_out_int(&j, "graded", grade_total(grade));
	json_out_text(&j, "status", grade_status(grade));
	json_out_open(&j, "steps", '[');
	for (unsigned i = 0; i < grade->step_count; i++) {
		json_out_open(&j, NULL, '{');
		json_out_int(&j, "step", i + 1);
		json_out_text(&j, "result", step_result_names[grade->results[i]]);
		json_out_text(&j, "message", grade->messages[i]);
		json_out_text(&j, "passedAt", grade->passed_at[i]);
		json_out_text(&j, "currentResult", step_result_names[grade->current[i]]);
		json_out_close(&j, '}');
	}
	json_out_close(&j, ']');
	json_out_open(&j, "ids", '[');
	for (unsigned i = 0; i < grade->ids.count; i++) {
		json_out_open(&j, NULL, '{');
		json_out_text(&j, "title", grade->ids.items[i].title);
		json_out_text(&j, "value", grade->ids.items[i].value);
		json_out_close(&j, '}');
	}
	json_out_close(&j, ']');
	json_out_close(&j, '}');
	print_byte('\n');
}

/* Always quoted: some locales split unquoted cells at semicolons. */
static void csv_append_cell(struct out *text, struct arena *a, const char *cell)
{
	if (csv_needs_guard(str_of(cell)))
		cell = arena_printf(a, "'%s", cell);
	out_byte(text, ',');
	escape_csv_quoted(text, str_of(cell));
}

/* Passed and graded steps have a column each, because spreadsheets take 3/4 for a date. */
static void grades_print_csv(struct arena *a, const struct grade *grades, size_t count)
{
	bool is_ascii = true;
	struct out text;

	out_init(&text, SIZE_MAX / 2);
	out_text(&text, "lesson,user,name,passed,graded,status,failed_steps");
	for (unsigned i = 0; i < grades->ids.count; i++)
		csv_append_cell(&text, a, grades->ids.items[i].title);
	out_byte(&text, '\n');
	for (const struct grade *grade = grades; grade < grades + count; grade++) {
		out_printf(&text, "%s,%s", grade->lesson, grade->student->user);
		csv_append_cell(&text, a, grade->student->name);
		out_printf(&text, ",%u,%u,%s,%s", grade_count(grade, STEP_PASSED),
			   grade_total(grade), grade_status(grade), grade_failed_steps(a, grade));
		for (unsigned i = 0; i < grade->ids.count; i++)
			csv_append_cell(&text, a, grade->ids.items[i].value);
		out_byte(&text, '\n');
	}
	for (size_t i = 0; i < text.len; i++)
		is_ascii &= text.data[i] < 0x80;
	/* Without it, Excel reads UTF-8 in the system's code page. */
	if (!is_ascii)
		print_bytes(UTF8_BOM, strlen(UTF8_BOM));
	print_bytes(text.data, text.len);
	out_fini(&text);
}

/* Returns the number of students whose results are unknown. */
static unsigned grades_report_unknown(const struct run *run, const struct grade *grades,
				      size_t count)
{
	unsigned unknown_count = 0;

	for (const struct grade *grade = grades; grade < grades + count; grade++) {
		for (unsigned i = 0; i < grade->step_count; i++) {
			if (grade->results[i] != STEP_UNKNOWN)
				continue;
			print_error("%s: cannot check step %u of %s for %s: %s\n", run->name, i + 1,
				    grade->lesson, grade->student->user, grade->messages[i]);
			unknown_count++;
			break;
		}
	}
	return unknown_count;
}

/* ---- The subcommand ---------------------------------------------------------------------------
 */

static int format_parse(const struct output_args *args, enum grade_format *out, struct err *err)
{
	const char *name = args->format;

	*out = args->json ? GRADE_JSON : GRADE_TABLE;
	if (!name)
		return 0;
	if (strcmp(name, "json") == 0)
		*out = GRADE_JSON;
	else if (args->json)
		return err_set(err, E_USAGE, "--json cannot be combined with --output %s", name);
	else if (strcmp(name, "csv") == 0)
		*out = GRADE_CSV;
	else if (!word_in("table text", name, strlen(name)))
		return err_set(err, E_USAGE, "--output: '%s' is not one of table, json, csv", name);
	return 0;
}

/* The lesson of the first operand, or all that are assigned. */
static int lessons_choose(const struct run *run, const struct lab *lab, struct class_names *out,
			  struct err *err)
{
	if (run->word_count > 0) {
		*out = (struct class_names){.items = (const char **)run->words, .count = 1};
		return 0;
	}
	*out = class_assigned_names(lab);
	if (out->count == 0)
		return err_set(err, E_NOT_FOUND,
			       "no lesson is assigned: name one, or publish one with kavka lab "
			       "assign FILE");
	if (out->count > 1 && opt_given(run, "step"))
		return err_set(err, E_USAGE, "--step requires a lesson");
	return 0;
}

/* Appends a grade for each student, unless the lesson has no graded step. */
static int lesson_grade(const struct run *run, const struct lab *lab, const struct rubric *rubric,
			const struct roster *roster, struct grade *grades, size_t *count,
			struct err *err)
{
	rubric_explain(run, rubric);
	if (rubric->graded_count == 0)
		return 0;
	for (unsigned i = 0; i < roster->count; i++) {
		int rc = grade_student(&grades[*count + i], lab, rubric, &roster->students[i], err);

		if (rc < 0)
			return rc;
	}
	grades_note_undone(run, grades + *count, roster->count);
	grades_report_outdated(run, lab->arena, grades + *count, roster->count);
	*count += roster->count;
	return 0;
}

static int grades_add_ids(struct grade *grades, size_t count, const struct lab *lab,
			  struct err *err)
{
	struct props stored;
	int rc = class_ids_load(&stored, lab, err);

	for (size_t i = 0; i < count; i++)
		grades[i].ids = class_ids_get(&stored, lab->arena, grades[i].student->user);
	props_fini(&stored);
	return rc;
}

int lab_grade_run(struct run *run, void *data)
{
	const struct lab_args *args = data;
	enum grade_format format;
	struct class_names lessons = {0};
	struct roster roster = {0};
	struct grade *grades;
	struct err err = {0};
	size_t count = 0;
	struct lab lab;
	int rc = format_parse(&args->output, &format, &err);

	if (rc == 0)
		rc = class_open(&lab, run, args, &err);
	if (rc == 0)
		rc = class_choose(run, MIN(run->word_count, 1u), &lab, &roster, &err);
	if (rc == 0)
		rc = lessons_choose(run, &lab, &lessons, &err);
	if (rc == 0)
		rc = ask(&lab, NULL, &err, "status");
	/* A fault left over from a lesson could make every student's check wait for its timeout. */
	if (rc == 0)
		rc = lesson_health(run, &lab, &(struct lesson){0}, &err);
	if (rc != 0)
		return lab_end(run, rc, &err);
	grades = arena_array(&run->arena, (size_t)lessons.count * roster.count, sizeof(*grades));
	for (unsigned i = 0; i < lessons.count && rc == 0; i++) {
		struct rubric rubric;

		rc = rubric_make(&rubric, &lab, lessons.items[i], roster.students[0].user,
				 args->step, &err);
		rubric.is_dry_run = args->dry_run;
		if (rc == 0)
			rc = lesson_grade(run, &lab, &rubric, &roster, grades, &count, &err);
	}
	if (rc == 0 && count == 0)
		rc = err_set(&err, E_INVALID, "no step can be graded");
	if (rc == 0)
		rc = grades_add_ids(grades, count, &lab, &err);
	if (rc != 0)
		return lab_end(run, rc, &err);
	if (format == GRADE_CSV)
		grades_print_csv(&run->arena, grades, count);
	else if (format == GRADE_TABLE)
		grades_print_table(&run->arena, grades, count);
	for (size_t i = 0; i < count && format == GRADE_JSON; i++)
		grade_print_json(&grades[i]);
	return grades_report_unknown(run, grades, count) > 0 ? EXIT_PARTIAL : EXIT_OK;
}
