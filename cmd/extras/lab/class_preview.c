/* grade, for a student: the final grade, or else what --final would give now, with the reasons.
 *
 * Final grades are on the teacher's machine. Each student gets a copy of their own, which grading
 * never reads, as notes of the form LESSON=TIME RESULTS, with the first letter of each step's
 * result, or else LESSON=open PASSES, with those that releases before 1.0 recorded and those from
 * before an extension. A final grade counts only while the lesson is published as frozen. */
#include "base/warning.h"
#include "cmd/extras/lab/class_grade.h"

#include <string.h>

#define FINAL_NOTES "lessons-final"
#define NOTE_OPEN "open"
/* In the order of enum step_result. */
#define RESULT_LETTERS "upf"

/* ---- The copy of a final grade --------------------------------------------------------------- */

static const char *note_format(struct arena *a, const struct grade *grade)
{
	char results[LESSON_STEPS_MAX + 1] = "";

	for (unsigned i = 0; i < grade->step_count; i++)
		results[i] = RESULT_LETTERS[grade->results[i]];
	return arena_printf(a, "%s %s", grade->final_at, results);
}

/* Makes `grade`, which is the present one, the final one. Returns false if the note is not one. */
static bool note_apply(struct grade *grade, struct arena *a, const char *note)
{
	const size_t time_len = strspn(note, "0123456789-:TZ");
	const char *results = note + time_len + (note[time_len] == ' ');
	const size_t count = strlen(results);
	const bool has_same_steps = count == grade->step_count;

	if (time_len == 0 || count == 0 || count > LESSON_STEPS_MAX ||
	    results[strspn(results, RESULT_LETTERS)])
		return false;
	grade->final_at = arena_strndup(a, note, time_len);
	grade->step_count = (unsigned)count;
	for (unsigned i = 0; i < count; i++) {
		const char letter[] = {results[i], '\0'};

		grade->results[i] = (enum step_result)strcspn(RESULT_LETTERS, letter);
		if (!has_same_steps)
			grade->current[i] = STEP_UNGRADED;
		if (grade->results[i] == STEP_FAILED && grade->current[i] == STEP_PASSED)
			grade->messages[i] = "It passes now, but that is late.";
		else if (!has_same_steps || grade->results[i] != grade->current[i])
			grade->messages[i] = "That was its result when the grade was frozen.";
	}
	return true;
}

static int note_publish(struct client *client, const struct finals *f,
			const struct student *student, struct err *err)
{
	struct arena *a = f->lab->arena;
	const char *lesson = class_graded_name(a, f->lesson), *note, *old;
	const char *passes = "", *extended = "";
	struct props notes;
	struct grade grade;
	int rc = finals_get(f, student, &grade, err);

	props_init(&notes);
	if (rc == 0)
		rc = class_record_passes(f->lab, student->user, lesson, &passes, err);
	if (rc == 0)
		rc = finals_extended_passes(f, student->user, &extended, err);
	passes = arena_printf(a, "%s%s", passes, extended);
	if (rc == 0)
		rc = class_notes_fetch(client, a, student->user, FINAL_NOTES, &notes, err);
	old = props_get(&notes, lesson);
	note = grade.final_at ? note_format(a, &grade) : arena_printf(a, NOTE_OPEN "%s", passes);
	/* Until the first freeze, a student without passes needs no note. */
	if (rc == 0 && (old ? strcmp(old, note) != 0 : *passes || finals_first_time(f))) {
		props_set(&notes, lesson, note);
		rc = class_notes_commit(client, a, student->user, FINAL_NOTES, &notes, err);
	}
	props_fini(&notes);
	return rc;
}

/* A student can block the own group, which must not affect the others. */
int preview_publish(const struct finals *f, const struct class_roster *roster, struct err *err)
{
	struct connection connection;
	int rc = class_connect(&connection, f->lab, CLASS_ADMIN_TIMEOUT_MS, err);

	if (rc < 0)
		return rc;
	for (unsigned i = 0; i < roster->count && (rc == 0 || rc == E_KAFKA); i++) {
		const int student_rc =
			note_publish(connection.client, f, &roster->students[i], err);

		if (student_rc < 0)
			rc = err_add(err, student_rc, "%s", roster->students[i].user);
	}
	connect_close(&connection);
	return rc;
}

/* ---- The preview ----------------------------------------------------------------------------- */

/* A teacher may have joined their own class to try it, and a student may have a lab too. */
bool preview_locate(struct lab *lab, struct arena *a, const struct lab_args *args)
{
	struct err err = {0};

	if (args->dir || (lab_open(lab, a, args, &err) == 0 && class_has_students(lab)))
		return false;
	return class_locate(lab, a, args->name);
}

static int preview_check_args(const struct run *run, const struct lab *lab,
			      const struct lab_args *args, struct err *err)
{
	bool is_teachers = args->is_final || args->reopens;
	struct advice *preview;

	for (unsigned i = 1; i < run->word_count; i++)
		is_teachers |= strcmp(run->words[i], lab->student) != 0;
	if (!is_teachers)
		return 0;
	err_set(err, E_NOT_FOUND, "only the teacher can run this, on the lab's machine");
	preview = err_advise(err, "preview your own grade", "lab grade");
	if (run->word_count > 0)
		advice_add(preview, "%s", run->words[0]);
	return E_NOT_FOUND;
}

/* Unlike a lesson, a preview does not fall back on the local copy, whose checks may be outdated. */
static int preview_choose_lessons(struct run *run, const struct lab *lab,
				  struct class_lessons *lessons, struct err *err)
{
	int rc = class_assigned_fetch(lab, CLASS_ADMIN_TIMEOUT_MS, err);

	if (rc < 0)
		return err_add(err, rc, "your teacher's lab is not available");
	if (run->word_count > 0)
		*lessons = (struct class_lessons){.items = (const char **)run->words, .count = 1};
	else
		*lessons = class_assigned_names(lab);
	if (lessons->count == 0)
		return err_set(err, E_NOT_FOUND, "no lesson is assigned: name one");
	return 0;
}

/* Adds to `notes`. */
static int preview_fetch_notes(const struct lab *lab, struct props *notes, struct err *err)
{
	struct connection connection;
	int rc = class_connect(&connection, lab, CLASS_ADMIN_TIMEOUT_MS, err);

	if (rc < 0)
		return rc;
	rc = class_notes_fetch(connection.client, lab->arena, lab->student, FINAL_NOTES, notes,
			       err);
	connect_close(&connection);
	return rc;
}

static int preview_grade(struct grade *out, const struct lab *lab, const struct rubric *rubric,
			 const struct props *notes, struct err *err)
{
	const char *note = props_get(notes, class_graded_name(lab->arena, rubric->lesson));
	const char *frozen_at = class_assigned_frozen_at(lab, rubric->lesson);
	const bool is_open = note && strncmp(note, NOTE_OPEN, strlen(NOTE_OPEN)) == 0;
	struct student *student = arena_array(lab->arena, 1, sizeof(*student));
	int rc;

	*student = (struct student){
		.user = lab->student,
		.name = lab->student,
		.passes = is_open ? arena_strdup(lab->arena, note) : NULL,
	};
	rc = grade_student(out, lab, rubric, student, BASIS_CUMULATIVE, err);
	if (rc != 0 || !frozen_at || is_open || rubric->is_single_step)
		return rc;
	if (!note || !note_apply(out, lab->arena, note))
		warning(WARN_EVENT,
			"the grades of %s were frozen at %s: later work may not count; you see "
			"yours once your teacher has run lab grade again",
			out->lesson, frozen_at);
	return 0;
}

/* By the text that the teacher grades by. */
static int preview_rubric(struct rubric *out, const struct lab *lab, const char *name, int64_t step,
			  struct err *err)
{
	int rc = rubric_make(out, lab, name, lab->student, step, err);
	const char *text = rc == 0 && !step ? class_assigned_frozen_text(lab, out->lesson) : NULL;

	return text ? rubric_parse(out, lab->arena, out->lesson, text, lab->student, 0, err) : rc;
}

int preview_run(struct run *run, const struct lab *lab, const struct lab_args *args,
		enum grade_format format)
{
	struct class_lessons lessons = {0};
	struct grade *grades;
	struct props notes;
	struct err err = {0};
	size_t count = 0;
	int rc = preview_check_args(run, lab, args, &err);

	lab_restrict_umask();
	if (rc == 0)
		rc = preview_choose_lessons(run, lab, &lessons, &err);
	if (rc != 0)
		return lab_end(run, rc, &err);
	grades = arena_array(&run->arena, lessons.count, sizeof(*grades));
	props_init(&notes);
	rc = preview_fetch_notes(lab, &notes, &err);
	for (unsigned i = 0; i < lessons.count && rc == 0; i++) {
		struct rubric rubric;

		rc = preview_rubric(&rubric, lab, lessons.items[i], args->step, &err);
		if (rubric.graded_count == 0) {
			rubric_explain(run, &rubric);
			continue;
		}
		rc = preview_grade(&grades[count++], lab, &rubric, &notes, &err);
	}
	props_fini(&notes);
	if (rc == 0 && count == 0)
		rc = err_set(&err, E_INVALID, "no step can be graded");
	if (rc != 0)
		return lab_end(run, rc, &err);
	if (format == GRADE_TABLE) {
		for (size_t i = 0; i < count; i++)
			grade_print_steps(&grades[i]);
	} else {
		grades_print(&run->arena, grades, count, format);
	}
	return grades_report_unknown(run, grades, count) > 0 ? EXIT_PARTIAL : EXIT_OK;
}
