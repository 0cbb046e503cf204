/* Runs a lesson's checks for a student, on the teacher's machine or as the student's preview.
 *
 * A step passes if the cluster shows it now, if it was frozen as passed before an extension
 * (class_final.c), or if a release before 1.0 recorded a pass (class_record.c): nothing that a
 * student reports is read. Checks run with the student's credentials, so they see what the student
 * sees and can do no more, and only those run that cannot change the student's work. An earlier
 * pass is checked again, to report it if it no longer holds.
 *
 * A step that leaves no lasting evidence is not graded; see step_exemption(). A step whose checks
 * only require that something is absent would pass for a student who has done nothing, so it also
 * requires the graded step before it. A check that could not inspect the cluster is neither passed
 * nor failed. */
#include "cmd/extras/lab/class_grade.h"

#include "base/warning.h"
#include "cmd/extras/lab/secure.h"

#include <stdlib.h>

const char *const step_result_names[] = {"ungraded", "passed", "failed", "unknown"};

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

int rubric_parse(struct rubric *out, struct arena *a, const char *name, const char *source,
		 const char *student, int64_t only_step, struct err *err)
{
	struct lesson teachers, lesson;
	int rc = lesson_parse(&teachers, a, name, str_of(source), NULL, err);

	*out = (struct rubric){0};
	if (rc == 0)
		rc = lesson_parse(&lesson, a, name, str_of(source), student, err);
	if (rc != 0)
		return rc;
	if (only_step > lesson.step_count)
		return err_set(err, E_USAGE, "--step %lld: the lesson has %u steps",
			       (long long)only_step, lesson.step_count);
	*out = (struct rubric){
		.lesson = name,
		.source = source,
		.step_count = lesson.step_count,
		.is_single_step = only_step > 0,
	};
	for (unsigned i = 0; i < lesson.step_count; i++) {
		const struct lesson_step *step = &lesson.steps[i];
		const char *why;

		if (only_step > 0 && only_step != i + 1)
			continue;
		why = step_exemption(a, step);
		if (step_is_teachers(a, &teachers.steps[i]))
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

int rubric_make(struct rubric *out, const struct lab *lab, const char *name, const char *student,
		int64_t only_step, struct err *err)
{
	struct lesson lesson;
	int rc = lesson_read(&lesson, lab, name, student, err);

	*out = (struct rubric){0};
	if (rc != 0)
		return rc;
	return rubric_parse(out, lab->arena, lesson.name, lesson.source, student, only_step, err);
}

void rubric_explain(const struct run *run, const struct rubric *rubric)
{
	for (unsigned i = 0; i < rubric->step_count; i++)
		if (rubric->exemptions[i])
			output_note(run, "step %u of %s is not graded: %s", i + 1, rubric->lesson,
				    rubric->exemptions[i]);
}

/* ---- Grading ----------------------------------------------------------------------------------
 */

/* The text of the student's client config: from the roster, or as `lab join` stored it. */
static int student_config(const char **out, const struct lab *lab, const struct student *student,
			  struct err *err)
{
	struct arena *a = lab->arena;
	struct class_login login = {
		.user = student->user,
		.password = student->password,
		.servers = lab_bootstrap(lab),
	};
	char *text;
	size_t len;
	int rc;

	if (!lab->student) {
		rc = secure_authority(lab, &login.authority, err);
		if (rc == 0)
			*out = arena_printf(a, "%s%s", class_login_config(a, &login),
					    listen_client_config(lab));
		return rc;
	}
	rc = props_read_text(lab_path(lab, CLASS_CLIENT ".properties"), &text, &len, err);
	if (rc == 0) {
		*out = arena_strndup(a, text, len);
		free(text);
	}
	return rc;
}

/* Writes the view's client config. It keeps a consumer from creating the topic that the student
 * should have created. */
static int view_open(const struct lab *view, const struct lab *lab, const struct student *student,
		     struct err *err)
{
	const char *config = "";
	int rc = student_config(&config, lab, student, err);

	if (rc == 0)
		rc = lab_make_dir(view->dir, err);
	if (rc < 0)
		return rc;
	config = arena_printf(view->arena, "%s\nallow.auto.create.topics=false\n", config);
	return secure_write_shared(view, CLASS_CLIENT ".properties", config, err);
}

/* Neither the exit status of Apache's tools nor an expected failure distinguishes an outage from
 * the student's work, so such checks count only if this one passes. */
static const struct lesson_step availability = {
	.checks = {{
		.command = "kavka topics describe --unavailable-partitions",
		.found = "",
		.otherwise = "{count} of the student's partitions have no leader.",
	}},
	.check_count = 1,
};

/* No consumer waits for records, which would hold up the run once for each student who has none,
 * or whose records have expired. */
static void step_check(struct lesson_step step, const struct lab *view, struct lesson_verdict *out)
{
	bool is_ambiguous = false;

	for (struct lesson_check *check = step.checks; check < step.checks + step.check_count;
	     check++) {
		check->is_bounded = true;
		is_ambiguous |= line_of(view->arena, check->command).is_apache ||
				check->want.how == WANT_FAILURE;
	}
	if (is_ambiguous) {
		lesson_check(&availability, view, NULL, view->arena, out);
		out->is_inconclusive = !out->is_ok;
	}
	if (!is_ambiguous || out->is_ok)
		lesson_check(&step, view, NULL, view->arena, out);
}

/* One student's lesson, while it is graded. */
struct grading {
	const struct rubric *rubric;
	enum grade_basis basis;
	struct lesson lesson;
	struct lab view;
};

/* Sets the results of a graded step. `previous` is the last one before it, from 1. */
static void grade_step(struct grade *grade, struct arena *a, const struct grading *g, unsigned i,
		       unsigned previous)
{
	const struct rubric *rubric = g->rubric;
	const struct lesson_step *step = &g->lesson.steps[i];
	const enum step_result before = previous ? grade->results[previous - 1] : STEP_UNGRADED;
	const char *passes = grade->student->passes, *passed_at = grade->passed_at[i];
	const bool is_recorded =
		passed_at || (passes && class_record_is_among(passes, grade->records[i]));
	const bool stays_passed =
		is_recorded && !rubric->is_single_step && g->basis != BASIS_PRESENT;
	const char *when = passed_at ? arena_printf(a, "at %s", passed_at) : "earlier";
	/* After an inconclusive check, each further one might wait for its timeout, too. One that
	 * merely repeated a recorded pass must not keep new work from being graded. */
	const bool is_skipped =
		before == STEP_UNKNOWN ||
		(stays_passed && previous && grade->current[previous - 1] == STEP_UNKNOWN);
	struct lesson_verdict verdict = {0};

	if (before == STEP_FAILED && rubric->needs_previous[i]) {
		grade->results[i] = grade->current[i] = STEP_FAILED;
		grade->messages[i] = arena_printf(a, "It requires step %u.", previous);
		return;
	}
	if (g->basis == BASIS_RECORDED) {
		grade->results[i] = stays_passed ? STEP_PASSED : STEP_FAILED;
		return;
	}
	if (is_skipped) {
		grade->current[i] = STEP_UNKNOWN;
		grade->messages[i] = grade->messages[previous - 1];
	} else {
		step_check(*step, &g->view, &verdict);
		if (verdict.has_outage && (verdict.is_ok || verdict.is_unanswered))
			verdict = (struct lesson_verdict){
				.is_inconclusive = true,
				.found = "The expected failure may be an outage.",
			};
		grade->current[i] = verdict.is_inconclusive ? STEP_UNKNOWN : STEP_FAILED;
		if (verdict.is_ok || verdict.is_unanswered)
			grade->current[i] = STEP_PASSED;
		grade->messages[i] = arena_strdup(a, verdict.found);
	}
	grade->results[i] = stays_passed ? STEP_PASSED : grade->current[i];
	if (stays_passed && grade->current[i] == STEP_FAILED)
		grade->messages[i] =
			arena_printf(a, "It passed %s. It fails now: %s", when, verdict.found);
	else if (stays_passed)
		grade->messages[i] = arena_printf(a, "It passed %s.", when);
}

static int grade_steps(struct grade *grade, struct arena *a, const struct grading *g,
		       struct err *err)
{
	const struct rubric *rubric = g->rubric;
	const struct lab *view = &g->view;
	unsigned previous = 0;
	int rc = 0;

	for (unsigned i = 0; i < rubric->step_count && rc == 0; i++) {
		const char *record = class_record_name(view->arena, &g->lesson, i);
		const char **passed_at = &grade->passed_at[i];

		grade->records[i] = arena_strdup(a, record);
		grade->messages[i] = rubric->exemptions[i];
		rc = class_record_read(view, record, passed_at, err);
		if (rc == 0 && rubric->is_graded[i]) {
			grade_step(grade, a, g, i, previous);
			previous = i + 1;
		}
		if (*passed_at)
			*passed_at = arena_strdup(a, *passed_at);
	}
	return rc;
}

int grade_student(struct grade *out, const struct lab *lab, const struct rubric *rubric,
		  const struct student *student, enum grade_basis basis, struct err *err)
{
	struct grading g = {.rubric = rubric, .basis = basis};
	struct arena scratch; /* the output of checks may be large */
	struct lab teachers = *lab;
	int rc;

	*out = (struct grade){
		.lesson = rubric->lesson,
		.student = student,
		.step_count = rubric->step_count,
	};
	arena_init(&scratch);
	teachers.arena = &scratch;
	g.view = class_record_view(&teachers, student->user);
	rc = lesson_parse(&g.lesson, &scratch, rubric->lesson, str_of(rubric->source),
			  student->user, err);
	g.lesson.name = rubric->lesson;
	if (rc == 0 && basis != BASIS_RECORDED)
		rc = view_open(&g.view, &teachers, student, err);
	if (rc == 0)
		rc = grade_steps(out, lab->arena, &g, err);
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
		rc = grade_student(&grade, lab, &rubric, &idle, BASIS_PRESENT, err);
	for (unsigned i = 0; rc == 0 && i < grade.step_count; i++) {
		if (grade.results[i] == STEP_UNKNOWN)
			return err_set(err, E_INVALID, "step %u: %s", i + 1, grade.messages[i]);
		if (grade.results[i] == STEP_PASSED)
			warning(WARN_CONSEQUENCE,
				"step %u of %s passes for a student who has done "
				"nothing",
				i + 1, lesson);
	}
	return rc;
}

unsigned grade_count(const struct grade *grade, enum step_result result)
{
	unsigned count = 0;

	for (unsigned i = 0; i < grade->step_count; i++)
		count += grade->results[i] == result;
	return count;
}
