#include "diagnosis/diagnosis.h"

#include "monitor/figures.h"
#include "output/escape.h"
#include "output/size_text.h"
#include "output/text_width.h"

#include <stdarg.h>
#include <stdio.h>

/* Wide enough for a UUID. */
#define KEY_COLUMNS_MAX 40

const struct rule diagnosis_rules[] = {
#define RULE(...) {.judge = __VA_ARGS__},
#include "diagnosis/rules.def"
#undef RULE
	{0},
};

static bool finding_explains_lag(const struct finding *f)
{
	return f->severity == SEVERITY_WARN ||
	       (f->rule->scope == SCOPE_GROUP && !f->rule->is_incidental && !f->rule->is_fallback);
}

/* Returns false if the review omits it. */
static bool finding_adapt_to_review(struct finding *f)
{
	bool is_kept = f->rule->harm != HARM_NONE || f->severity == SEVERITY_WARN;

	if (f->rule->harm != HARM_RECORDS)
		f->severity = SEVERITY_INFO;
	return is_kept;
}

/* Gives the findings of the causes, or else of the state, as a list. */
static struct finding *rules_judge(const struct facts *facts, struct arena *arena, bool of_state)
{
	const void *gathered[SCOPE_COUNT] = {
		[SCOPE_GROUP] = facts->group,
		[SCOPE_TOPIC] = facts->topic,
		[SCOPE_BROKER] = facts->broker,
	};
	struct finding *first = arena_alloc(arena, sizeof(*first)), *last = first;

	*first = (struct finding){.arena = arena};
	for (const struct rule *rule = diagnosis_rules; rule->judge; rule++) {
		last = finding_next(last);
		*last = (struct finding){.arena = arena, .rule = rule, .check = "cause"};
		if (gathered[rule->scope] &&
		    (of_state ? rule->is_state : rule_applies(rule, facts->review != NULL)))
			rule->judge(facts, last);
		while (last->next)
			last = last->next;
	}
	return first;
}

size_t diagnose_state(const struct facts *facts, struct arena *arena, struct finding **out)
{
	struct finding *first = rules_judge(facts, arena, true);
	size_t cap = 1, count = 0;

	for (const struct finding *f = first; f; f = f->next)
		cap++;
	*out = arena_array(arena, cap, sizeof(**out));
	for (struct finding *f = first; f && f->message; f = f->next) {
		f->rule = NULL;
		f->check = "group";
		(*out)[count++] = *f;
	}
	return count;
}

size_t diagnose(const struct facts *facts, struct arena *arena, struct finding **out)
{
	struct finding *first = rules_judge(facts, arena, false);
	bool is_explained = false;
	unsigned claimed = 0;
	size_t cap = 1, count = 0;

	for (const struct finding *f = first; f && f->message; f = f->next, cap++) {
		is_explained |= finding_explains_lag(f);
		if (f->severity == SEVERITY_WARN && f->rule->claims != SYMPTOM_OWN)
			claimed |= 1u << f->rule->claims;
	}
	*out = arena_array(arena, cap, sizeof(**out));
	for (struct finding *f = first; f && f->message; f = f->next) {
		if ((f->rule->is_fallback && is_explained) || claimed & 1u << f->rule->guesses)
			continue;
		if (!facts->review || finding_adapt_to_review(f))
			(*out)[count++] = *f;
	}
	return count;
}

/* ---- Findings -------------------------------------------------------------------------------- */

struct finding *finding_next(struct finding *f)
{
	if (!f->message)
		return f;
	f->next = arena_alloc(f->arena, sizeof(*f));
	*f->next = (struct finding){.arena = f->arena, .rule = f->rule, .check = f->check};
	return f->next;
}

PRINTF_LIKE(2, 0)
static const char *finding_format(struct finding *f, const char *fmt, va_list args)
{
	va_list measured;

	va_copy(measured, args);

	size_t size = (size_t)vsnprintf(NULL, 0, fmt, measured) + 1;
	char *text = arena_alloc(f->arena, size);

	va_end(measured);
	vsnprintf(text, size, fmt, args);
	return text;
}

void finding_state(struct finding *f, enum severity severity, enum certainty certainty,
		   const char *subject, const char *fmt, ...)
{
	va_list args;

	f->severity = severity;
	f->certainty = certainty;
	f->subject = subject;
	va_start(args, fmt);
	f->message = finding_format(f, fmt, args);
	va_end(args);
}

void finding_advise(struct finding *f, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	f->advice = finding_format(f, fmt, args);
	va_end(args);
}

void finding_command(struct finding *f, const char *fmt, ...)
{
	va_list args;

	f->command = advice_empty(f->arena);
	f->command->kind = ADVICE_PINNED;
	va_start(args, fmt);
	advice_vadd(f->command, fmt, args);
	va_end(args);
}

static void evidence_add(struct finding *f, struct evidence e)
{
	assert(f->evidence_count < FINDING_EVIDENCE_MAX);
	f->evidence[f->evidence_count++] = e;
}

void evidence_int(struct finding *f, const char *key, int64_t value)
{
	evidence_add(f, (struct evidence){key, EVIDENCE_INT, .integer = value});
}

void evidence_real(struct finding *f, const char *key, double value)
{
	evidence_add(f, (struct evidence){key, EVIDENCE_REAL, .real = value});
}

void evidence_text(struct finding *f, const char *key, struct str value)
{
	evidence_add(f, (struct evidence){key, EVIDENCE_TEXT, .text = str_dup(f->arena, value)});
}

/* ---- Quoting --------------------------------------------------------------------------------- */

const char *quote_count(struct finding *f, int64_t count)
{
	char *text = arena_alloc(f->arena, FIGURE_MAX);

	figure_count(text, count);
	return text;
}

const char *quote_duration(struct finding *f, int64_t ms)
{
	return duration_text(f->arena, ms);
}

const char *quote_size(struct finding *f, int64_t bytes)
{
	return size_text(f->arena, bytes);
}

const char *quote_name(struct finding *f, struct str name)
{
	return escape_terminal_str(f->arena, name);
}

const char *quote_key(struct finding *f, struct str key)
{
	struct out text;

	out_init(&text, SIZE_MAX / 2);
	out_byte(&text, '\'');
	text_width_fit(&text, key, KEY_COLUMNS_MAX, str_of("..."));
	out_byte(&text, '\'');

	const char *copy = arena_strndup(f->arena, (const char *)text.data, text.len);

	out_fini(&text);
	return copy;
}

const char *quote_partition(struct finding *f, struct str topic, int32_t partition)
{
	return arena_printf(f->arena, "%s-%d", quote_name(f, topic), partition);
}
