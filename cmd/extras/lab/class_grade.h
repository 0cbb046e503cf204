/* Grades.
 *
 *	class_sheet.c	the subcommand: which lessons and students, and where each grade comes from
 *	class_grade.c	which steps are graded, and their checks for one student
 *	class_final.c	the grades that are frozen
 *	class_preview.c	a student's own preview
 *	class_report.c	tables, JSON, CSV and notes
 *
 * A grade is frozen, or else it is what --final would freeze now: looking records nothing. That is
 * the present state, the passes that were frozen before an extension, and those that releases
 * before 1.0 recorded. */
#ifndef KAVKA_CMD_LAB_CLASS_GRADE_H
#define KAVKA_CMD_LAB_CLASS_GRADE_H

#include "cmd/extras/lab/class_int.h"
#include "cmd/extras/lab/lesson_int.h"

#include <jansson.h>

enum step_result { STEP_UNGRADED, STEP_PASSED, STEP_FAILED, STEP_UNKNOWN };

extern const char *const step_result_names[];

/* One student's results in one lesson. */
struct grade {
	const char *lesson;
	const struct student *student;
	const char *final_at; /* NULL: it is not final */
	bool lacks_rubric;    /* no check can run, and only the recorded passes count */
	bool is_missing;      /* nor is any recorded, while others are final */
	bool is_extended;     /* this run does not freeze it */
	unsigned step_count;
	enum step_result results[LESSON_STEPS_MAX];
	enum step_result current[LESSON_STEPS_MAX]; /* disregarding what is recorded or frozen */
	const char *messages[LESSON_STEPS_MAX];
	const char *records[LESSON_STEPS_MAX]; /* class_record_name(), which identifies the step */
	const char *passed_at[LESSON_STEPS_MAX]; /* NULL: no pass is recorded */
	struct class_ids ids;
};

/* ---- class_grade.c ---- */

/* How a lesson is graded. It is the same for all students. */
struct rubric {
	const char *lesson;
	const char *source; /* its text */
	unsigned step_count, graded_count;
	bool is_single_step; /* --step, which judges only the present state */
	bool is_graded[LESSON_STEPS_MAX];
	bool needs_previous[LESSON_STEPS_MAX];
	const char *exemptions[LESSON_STEPS_MAX]; /* why a step is not graded; may be NULL */
};

enum grade_basis {
	BASIS_CUMULATIVE, /* the recorded passes and the present state */
	BASIS_PRESENT,    /* the present state */
	BASIS_RECORDED,   /* the recorded passes: no check runs */
};

/* `only_step` (from 1; 0: none) is graded alone, even if its evidence is transient. */
MUST_USE int rubric_make(struct rubric *out, const struct lab *lab, const char *name,
			 const char *student, int64_t only_step, struct err *err);
/* The same for a lesson's text, such as an earlier version of it. */
MUST_USE int rubric_parse(struct rubric *out, struct arena *a, const char *name, const char *source,
			  const char *student, int64_t only_step, struct err *err);
/* Notes the steps that are not graded. */
void rubric_explain(const struct run *run, const struct rubric *rubric);
/* Computes the grade for every view and export. `lab` is the teacher's, or the class as that
 * student has joined it. The strings are in its arena. */
MUST_USE int grade_student(struct grade *out, const struct lab *lab, const struct rubric *rubric,
			   const struct student *student, enum grade_basis basis, struct err *err);
unsigned grade_count(const struct grade *grade, enum step_result result);

/* ---- class_final.c ---- */

/* The final grades of one lesson. A process that changes them holds class_lock() before it opens
 * them. */
struct finals {
	const struct lab *lab;
	const char *lesson, *path;
	json_t *by_user;
	const char *source_path, *source; /* the lesson's text at the first freeze; NULL: unknown */
	const char *extended_path;
	json_t *extended; /* by user: the final grade before the last extension */
};

/* The lesson need not have any. Close them also after an error. E_MALFORMED, -errno. */
MUST_USE int finals_open(struct finals *f, const struct lab *lab, const char *lesson,
			 struct err *err);
void finals_close(struct finals *f);
/* If the student has no final grade, `out` has no steps and no `final_at`. E_MALFORMED. */
MUST_USE int finals_get(const struct finals *f, const struct student *student, struct grade *out,
			struct err *err);
/* The steps that the student had passed before an extension, as class_record_passes() lists them.
 * E_MALFORMED. */
MUST_USE int finals_extended_passes(const struct finals *f, const char *user, const char **passes,
				    struct err *err);
/* The time of the earliest final grade, or NULL. */
const char *finals_first_time(const struct finals *f);
/* Sets `is_extended` of the grades that were reopened, unless the whole sheet is open. */
MUST_USE int finals_find_extensions(const struct finals *f, struct grade *grades, size_t count,
				    struct err *err);
/* Freezes those of the grades that are known, and neither final nor extended: all, or after an
 * error none. The first freeze stores `source`, the text that they were graded by. */
MUST_USE int finals_freeze(struct finals *f, struct grade *grades, size_t count, const char *source,
			   const char *now, struct err *err);
/* Moves these students' grades to a new file, `kept_path`. Their passes keep counting, but
 * `is_whole` discards all such passes and the lesson's text; `kept_path` is NULL if only those were
 * left. E_NOT_FOUND: nothing is final. */
MUST_USE int finals_reopen(struct finals *f, const struct class_roster *roster, bool is_whole,
			   const char **kept_path, struct err *err);

/* ---- class_assign.c ---- */

/* Publishes when the lesson was first frozen, and its text of then if that has changed. */
MUST_USE int class_assigned_set_frozen(const struct finals *f, struct err *err);

/* ---- class_report.c ---- */

enum grade_format { GRADE_TABLE, GRADE_JSON, GRADE_CSV, GRADE_GRADEBOOK };

/* The grades are in the order of lessons; there is at least one. A gradebook requires the same
 * students in each lesson. */
void grades_print(struct arena *a, const struct grade *grades, size_t count,
		  enum grade_format format);
const char *grades_format_gradebook(struct arena *a, const struct grade *grades, size_t count);
/* Of one lesson: late work, passes that no longer hold, and steps that seem to be transient. */
void grades_explain(struct run *run, const struct rubric *rubric, const struct grade *grades,
		    size_t count);
/* The result of each step, with its reason. */
void grade_print_steps(const struct grade *grade);
/* Prints an error for each grade that is unknown, and counts those of enrolled students. */
unsigned grades_report_unknown(const struct run *run, const struct grade *grades, size_t count);

/* ---- class_preview.c ---- */

/* Whether the subcommand is run by a student. If so, `lab` is the class that they have joined. */
bool preview_locate(struct lab *lab, struct arena *a, const struct lab_args *args);
/* Stores each student's final grade, or else recorded passes, where only that student reads it. */
MUST_USE int preview_publish(const struct finals *f, const struct class_roster *roster,
			     struct err *err);
/* Returns the exit status. */
int preview_run(struct run *run, const struct lab *lab, const struct lab_args *args,
		enum grade_format format);

#endif
