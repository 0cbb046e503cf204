/* Checks whether a step is complete, by running commands and counting lines of their output. */
#include "cmd/lab/lesson_int.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define KINDS_MAX 10000
#define TEXT_BYTES_MAX (1 << 20)
/* \1 to \9 of a pattern. */
#define GROUPS_MAX 10

/* The result of a check, for the placeholders {count}, {answer} and {1} to {9}. */
struct seen {
	struct arena *a;
	unsigned count;
	const char *answer;
	const char *groups[GROUPS_MAX]; /* of the first line that matched */
};

/* Expands the placeholders in `text`. */
static const char *filled(const struct seen *seen, const char *text, bool is_pattern)
{
	const char *result;
	struct out out;

	out_init(&out, TEXT_BYTES_MAX);
	for (; *text; text++) {
		unsigned group = text[0] == '{' && text[2] == '}' ? (unsigned)text[1] - '0' : 0;

		if (strncmp(text, "{answer}", 8) == 0) {
			out_printf(&out, is_pattern ? "\\Q%s\\E" : "%s", seen->answer);
			text += 7;
		} else if (!is_pattern && strncmp(text, "{count}", 7) == 0) {
			out_printf(&out, "%u", seen->count);
			text += 6;
		} else if (!is_pattern && group > 0 && group < GROUPS_MAX) {
			out_text(&out, seen->groups[group] ? seen->groups[group] : "");
			text += 2;
		} else {
			out_byte(&out, (uint8_t)*text);
		}
	}
	result = arena_strndup(seen->a, out.data ? (char *)out.data : "", out.len);
	out_fini(&out);
	return result;
}

/* ---- Lines -------------------------------------------------------------------------------- */

static void groups_keep(struct seen *seen, struct str line, pcre2_match_data *match)
{
	PCRE2_SIZE *at = pcre2_get_ovector_pointer(match);
	uint32_t count = pcre2_get_ovector_count(match);

	for (uint32_t i = 0; i < MIN(count, (uint32_t)GROUPS_MAX); i++)
		if (at[2 * i] != PCRE2_UNSET)
			seen->groups[i] = arena_strndup(seen->a, line.data + at[2 * i],
							at[2 * i + 1] - at[2 * i]);
}

static bool is_new_kind(struct str *kinds, unsigned *count, struct str line)
{
	for (unsigned i = 0; i < *count; i++)
		if (str_eq(kinds[i], line))
			return false;
	if (*count < KINDS_MAX)
		kinds[(*count)++] = line;
	return true;
}

/* Counts the lines of `text` that match the pattern. */
static void lines_count(struct seen *seen, const struct lesson_want *want, struct str text)
{
	const char *pattern = want->pattern ? filled(seen, want->pattern, true) : "";
	struct str *kinds = want->is_of_kinds ? arena_array(seen->a, KINDS_MAX, sizeof(*kinds)) : 0;
	pcre2_match_data *match;
	unsigned kind_count = 0;
	PCRE2_SIZE error_at;
	pcre2_code *code;
	int error;

	code = pcre2_compile((PCRE2_SPTR)pattern, strlen(pattern), 0, &error, &error_at, NULL);
	if (!code)
		return;
	match = pcre2_match_data_create_from_pattern(code, NULL);
	while (text.len > 0) {
		const char *end = memchr(text.data, '\n', text.len);
		struct str line = {text.data, end ? (size_t)(end - text.data) : text.len};

		text.data += line.len + (end != NULL);
		text.len -= line.len + (end != NULL);
		if (pcre2_match(code, (PCRE2_SPTR)line.data, line.len, 0, 0, match, NULL) < 0 ||
		    (kinds && !is_new_kind(kinds, &kind_count, line)))
			continue;
		if (seen->count++ == 0)
			groups_keep(seen, line, match);
	}
	pcre2_match_data_free(match);
	pcre2_code_free(code);
}

static bool want_holds(const struct lesson_want *want, unsigned count)
{
	return want->how == WANT_AT_LEAST  ? count >= want->count
	       : want->how == WANT_AT_MOST ? count <= want->count
	       : want->how == WANT_FAILURE ? count > 0
					   : count == want->count;
}

/* ---- Checks ------------------------------------------------------------------------------- */

/* "kavka topics: topic order does not exist" as a sentence. */
static const char *error_sentence(struct arena *a, struct str error)
{
	const char *text = arena_strndup(a, error.data, strcspn(error.data, "\n"));
	const char *colon = strncmp(text, "kavka ", 6) == 0 ? strstr(text, ": ") : NULL;
	char *sentence = arena_printf(a, "%s", colon ? colon + 2 : text);
	size_t len = strlen(sentence);

	*sentence = (char)toupper((unsigned char)*sentence);
	return len > 0 && strchr(".?!", sentence[len - 1]) ? sentence
							   : arena_printf(a, "%s.", sentence);
}

/* Whether the command has seen the cluster's state, as opposed to an outage or a denial. */
static bool exit_is_conclusive(int status)
{
	return status == EXIT_OK || status == EXIT_FAILED || status == EXIT_NOT_FOUND;
}

/* The errors that Apache's tools report with status 0. The first group is the message. */
static const struct {
	const char *tools;
	bool is_on_stdout;
	const char *pattern;
} apache_errors[] = {
	{"kafka-consumer-groups kafka-share-groups", true, "^(Error: .*)"},
	{"kafka-configs", true, "^(The .* doesn't exist and doesn't have dynamic config.)$"},
	{"kafka-get-offsets", false, "^(Skip getting offsets .*)"},
	/* A bare TimeoutException is the regular end of --timeout-ms. */
	{"kafka-console-consumer kafka-console-share-consumer kafka-console-producer", false,
	 "^([\\w.]+Exception: .*)"},
};

/* Turns such an error into a failure, as the command reports it under kavka's name. */
static void output_detect_failure(struct lesson_output *output, const char *tool, struct arena *a)
{
	struct seen seen = {.a = a};
	const char *message;

	for (unsigned i = 0; i < ARRAY_LEN(apache_errors); i++)
		if (word_in(apache_errors[i].tools, tool, strlen(tool)))
			lines_count(&seen,
				    &(struct lesson_want){.pattern = apache_errors[i].pattern},
				    apache_errors[i].is_on_stdout ? output->text : output->error);
	message = seen.groups[1];
	if (!message)
		return;
	output->error = str_of(message);
	if (strstr(message, "AuthorizationException"))
		output->exit = EXIT_DENIED;
	else if (strstr(message, "TimeoutException"))
		output->exit = EXIT_TIMED_OUT;
	else
		output->exit = EXIT_FAILED;
}

/* Runs the check, and returns a sentence that describes its result. */
static const char *check_run(const struct lesson_check *check, const struct lab *lab,
			     const char *answer, struct arena *a, struct lesson_verdict *v)
{
	struct seen seen = {.a = a, .answer = answer};
	struct lesson_output output = {0};
	struct lesson_line line;
	struct err err = {0};
	bool wants_failure = check->want.how == WANT_FAILURE;
	int rc = lesson_line_parse(&line, a, lab, check->command, &err);

	v->is_ok = false;
	if (rc == 0) {
		lesson_line_adapt_to_check(&line, wants_failure, a);
		rc = lesson_run_collect(&line, a, &output, &err);
	}
	if (rc == 0 && output.exit == EXIT_OK && line.is_apache)
		output_detect_failure(&output, line.argv[1], a);
	v->is_inconclusive = rc < 0 || !exit_is_conclusive(output.exit);
	if (rc < 0)
		return arena_printf(a, "%s: %s.", check->command, err_message(&err));
	if (output.exit != EXIT_OK && !wants_failure)
		return error_sentence(a, output.error);
	if (output.exit != EXIT_OK || !wants_failure)
		lines_count(&seen, &check->want, wants_failure ? output.error : output.text);
	v->is_ok = want_holds(&check->want, seen.count);
	return filled(&seen, v->is_ok ? check->found : check->otherwise, false);
}

/* Finds a choice by its text or its number. */
static const struct lesson_choice *choice_find(const struct lesson_step *step, const char *answer)
{
	char *end;
	unsigned long number = strtoul(answer, &end, 10);

	for (unsigned i = 0; i < step->choice_count; i++)
		if (strcasecmp(step->choices[i].text, answer) == 0)
			return &step->choices[i];
	if (end == answer || end[strspn(end, ".) ")] || number < 1 || number > step->choice_count)
		return NULL;
	return &step->choices[number - 1];
}

/* A failure is reported alone: what earlier checks found would contradict it. */
static void say(struct lesson_verdict *v, struct arena *a, const char *text)
{
	v->found = v->is_ok && *v->found ? arena_printf(a, "%s %s", v->found, text) : text;
}

static void judge_choice(const struct lesson_step *step, const char *answer, struct arena *a,
			 struct lesson_verdict *out)
{
	const struct lesson_choice *choice = choice_find(step, answer);

	out->is_ok = choice && choice->is_right;
	say(out, a,
	    choice ? choice->why
		   : arena_printf(a, "'%s' is not one of the answers: type its number, 1 to %u.",
				  answer, step->choice_count));
}

static const char *trimmed(struct arena *a, const char *text)
{
	size_t len;

	while (isspace((unsigned char)*text))
		text++;
	len = strlen(text);
	while (len > 0 && isspace((unsigned char)text[len - 1]))
		len--;
	return arena_strndup(a, text, len);
}

void lesson_check(const struct lesson_step *step, const struct lab *lab, const char *answer,
		  struct arena *a, struct lesson_verdict *out)
{
	*out = (struct lesson_verdict){.is_ok = true, .found = ""};
	if (step->is_unchecked) {
		out->is_ok = false;
		out->found = "Only your teacher can check this step. To continue, skip it.";
		return;
	}
	answer = trimmed(a, answer ? answer : "");
	for (unsigned i = 0; i < step->check_count && out->is_ok; i++)
		if (!step->checks[i].judges_answer)
			say(out, a, check_run(&step->checks[i], lab, answer, a, out));
	if (!out->is_ok || !step->question)
		return;
	if (!*answer) {
		out->is_ok = false;
		out->is_unanswered = true;
		return;
	}
	out->found = "";
	if (step->choice_count > 0)
		judge_choice(step, answer, a, out);
	for (unsigned i = 0; i < step->check_count && out->is_ok; i++)
		if (step->checks[i].judges_answer)
			say(out, a, check_run(&step->checks[i], lab, answer, a, out));
}
