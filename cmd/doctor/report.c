#include "cmd/doctor/doctor_int.h"

#include "base/mem.h"
#include "base/text_list.h"
#include "output/json_out.h"
#include "output/print.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Of findings that differ only in their subject and text, a digest shows so many. */
#define DIGEST_ALIKE_MAX 3

struct finding {
	enum level level;
	const char *check, *subject, *text, *remedy;
	bool is_shown;
};

static const struct {
	const char *text, *json;
	enum tone tone;
} levels[LEVEL_COUNT] = {
	[LEVEL_OK] = {"OK  ", "OK", TONE_GREEN},
	[LEVEL_INFO] = {"INFO", "INFO", TONE_DIM},
	[LEVEL_WARN] = {"WARN", "WARN", TONE_YELLOW},
	[LEVEL_FAIL] = {"FAIL", "FAIL", TONE_RED},
};

static void finding_print(enum level level, const char *check, const char *subject,
			  const char *text)
{
	print_text("%s%s%s  %-10s  %s: %s\n", tone_on(levels[level].tone), levels[level].text,
		   tone_off(), check, subject, text);
}

static void remedy_print(const char *remedy)
{
	if (remedy)
		print_text("                  -> %s\n", remedy);
}

static void finding_hold(struct doctor *d, struct finding f)
{
	struct arena *a = &d->run->arena;

	f.subject = arena_strdup(a, f.subject);
	f.text = arena_strdup(a, f.text);
	if (f.remedy)
		f.remedy = arena_strdup(a, f.remedy);
	d->held = grow_array(d->held, d->held_count, &d->held_cap, sizeof(*d->held));
	d->held[d->held_count++] = f;
}

const char *finding_scope(const struct doctor *d)
{
	return d->format != OUTPUT_JSON && hidden_are_possible(&d->hidden) ? "visible " : "";
}

void finding(struct doctor *d, enum level level, const char *check, const char *subject,
	     const char *remedy, const char *fmt, ...)
{
	char text[2048];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	d->counts[level]++;
	if (d->format == OUTPUT_JSON) {
		struct json_out j = {0};

		json_out_open(&j, NULL, '{');
		json_out_text(&j, "status", levels[level].json);
		json_out_text(&j, "check", check);
		json_out_text(&j, "subject", subject);
		json_out_text(&j, "message", text);
		json_out_text(&j, "remedy", remedy);
		if (hidden_are_possible(&d->hidden) &&
		    (strcmp(check, "partitions") == 0 || strcmp(check, "group") == 0))
			json_out_bool(&j, "visibleOnly", true);
		json_out_close(&j, '}');
		print_byte('\n');
	} else if (level <= LEVEL_INFO && output_is_quiet()) {
		return;
	} else if (d->is_digest) {
		finding_hold(d, (struct finding){level, check, subject, text, remedy, false});
	} else {
		finding_print(level, check, subject, text);
		remedy_print(remedy);
	}
	/* The next check may take seconds. */
	print_flush();
}

void finding_section(const struct doctor *d, const char *fmt, ...)
{
	char text[512];
	va_list ap;

	if (d->format == OUTPUT_JSON || output_is_quiet() || d->is_digest)
		return;
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	print_text("%s%s%s\n", tone_on(TONE_BOLD), text, tone_off());
}

/* Findings with the same remedy have the same cause. */
static bool findings_are_related(const struct finding *a, const struct finding *b)
{
	if (a->remedy && b->remedy)
		return strcmp(a->remedy, b->remedy) == 0;
	return !a->remedy && !b->remedy && a->level == b->level && strcmp(a->check, b->check) == 0;
}

/* Prints `first` and the related findings of its level and check. */
static void digest_alike(struct doctor *d, struct finding *first)
{
	size_t count = 0;

	for (struct finding *f = first; f < d->held + d->held_count; f++) {
		if (f->level != first->level || strcmp(f->check, first->check) != 0 ||
		    !findings_are_related(f, first))
			continue;
		f->is_shown = true;
		if (count++ < DIGEST_ALIKE_MAX)
			finding_print(f->level, f->check, f->subject, f->text);
	}
	if (count > DIGEST_ALIKE_MAX)
		print_text("                  and %zu more (--output text lists all)\n",
			   count - DIGEST_ALIKE_MAX);
}

static void digest_causes(struct doctor *d, enum level level, bool needs_remedy)
{
	const struct finding *end = d->held + d->held_count;

	for (const struct finding *worst = d->held; worst < end; worst++) {
		if (worst->is_shown || worst->level != level || (needs_remedy && !worst->remedy))
			continue;
		for (enum level at = level; at > LEVEL_OK; at--)
			for (struct finding *f = d->held; f < end; f++)
				if (!f->is_shown && f->level == at &&
				    findings_are_related(f, worst))
					digest_alike(d, f);
		remedy_print(worst->remedy);
	}
}

/* A check that has passed for many subjects is only counted. */
static void digest_passed(struct doctor *d)
{
	struct text_list repeated = text_list_of(&d->run->arena, ", ");
	const struct finding *end = d->held + d->held_count;

	for (struct finding *first = d->held; first < end; first++) {
		size_t count = 0;

		if (first->is_shown)
			continue;
		for (struct finding *f = first; f < end; f++)
			if (!f->is_shown && strcmp(f->check, first->check) == 0) {
				f->is_shown = true;
				count++;
			}
		if (count == 1)
			finding_print(LEVEL_OK, first->check, first->subject, first->text);
		else
			text_list_add(&repeated, "%zu %s", count, first->check);
	}
	if (repeated.count > 0)
		finding_print(LEVEL_OK, "others", "passed", repeated.text);
}

void finding_digest(struct doctor *d)
{
	d->is_digest = false;
	if (!d->held)
		return;
	digest_causes(d, LEVEL_FAIL, false);
	digest_causes(d, LEVEL_WARN, false);
	digest_causes(d, LEVEL_INFO, true);
	digest_causes(d, LEVEL_INFO, false);
	digest_passed(d);
	free(d->held);
	d->held = NULL;
}

void finding_summary(const struct doctor *d)
{
	unsigned fails = d->counts[LEVEL_FAIL], warns = d->counts[LEVEL_WARN];

	if (d->format == OUTPUT_JSON || output_is_quiet())
		return;
	print_text("%s%u problem%s%s, %u warning%s, %u checks passed\n",
		   tone_on(fails ? TONE_RED : TONE_GREEN), fails, fails == 1 ? "" : "s", tone_off(),
		   warns, warns == 1 ? "" : "s", d->counts[LEVEL_OK]);
}
