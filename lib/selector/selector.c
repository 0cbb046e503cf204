#include "selector/selector.h"

#include "base/mem.h"
#include "base/warning.h"
#include "jq/jq_intent.h"
#include "schema/internal_record.h"
#include "json/printable.h"
#include "json/scan.h"
#include "schema/record_id.h"
#include "selector/grep.h"
#include "selector/key_match.h"

#include <inttypes.h>
#include <stdlib.h>

#define SAY_PLACE "selector"

/* Satisfied by any header of that name. One with a null value satisfies only a bare name. */
struct header_condition {
	struct str name;
	struct str value;     /* null: any */
	struct grep *pattern; /* NULL: any */
};

struct selector {
	struct selector_options options;
	struct key_match **keys;  /* of options.keys */
	struct grep *patterns[2]; /* by enum serde_part; NULL: any */
	struct arena scratch;     /* of one search */
	/* By enum serde_part: an option that expects text of a part without a format; or NULL. */
	const char *text_option[2];
	struct header_condition *headers;
	size_t header_count;
	struct jq_program *jq;   /* NULL: none */
	enum jq_subject jq_read; /* of the value */
};

/* `text` may be NULL. */
static int pattern_new(struct grep **out, const char *option, const char *text, struct err *err)
{
	if (!text)
		return 0;
	*out = grep_new(text, option, err);
	return *out ? 0 : E_USAGE;
}

static int selector_add_header(struct selector *s, const char *text, bool is_pattern,
			       struct err *err)
{
	struct header_condition *condition = &s->headers[s->header_count++];
	const char *equals = strchr(text, '=');

	condition->name = (struct str){text, strcspn(text, "=")};
	if (!is_pattern) {
		condition->value = str_of(equals ? equals + 1 : NULL);
		return 0;
	}
	if (!equals)
		return err_set(err, E_USAGE, "--grep-header '%s': expected NAME=REGEX", text);
	return pattern_new(&condition->pattern, "grep-header", equals + 1, err);
}

static int selector_compile(struct selector *s, const struct selector_options *o, struct err *err)
{
	int rc = 0;

	s->keys = xcalloc(o->key_count + 1, sizeof(struct key_match *));
	for (size_t i = 0; i < o->key_count; i++) {
		s->keys[i] = key_match_new(o->keys[i], o, err);
		if (!s->keys[i])
			return E_USAGE;
	}
	if (pattern_new(&s->patterns[SERDE_VALUE], "grep", o->grep, err) < 0 ||
	    pattern_new(&s->patterns[SERDE_KEY], "grep-key", o->grep_key, err) < 0)
		return E_USAGE;
	s->headers = xcalloc(o->has_header_count + o->grep_header_count + 1, sizeof(*s->headers));
	for (size_t i = 0; rc == 0 && i < o->has_header_count; i++)
		rc = selector_add_header(s, o->has_headers[i], false, err);
	for (size_t i = 0; rc == 0 && i < o->grep_header_count; i++)
		rc = selector_add_header(s, o->grep_headers[i], true, err);
	if (rc == 0 && o->jq.expression)
		rc = jq_program_new(&s->jq, &o->jq, err);
	return rc;
}

/* Escapes show that the stored bytes are meant. */
static bool is_text(const char *operand)
{
	return operand && !strstr(operand, "\\x") && !strstr(operand, "\\0");
}

static const char *text_option_of(const struct selector *s, enum serde_part part)
{
	const struct selector_options *o = &s->options;
	const enum deserializer as = part == SERDE_KEY ? o->jq.key_as : o->jq.value_as;
	const char *jq = o->jq.expression ? o->jq.expression : "";

	if (o->ignores_registry || as != AS_BYTES ||
	    (serde_has(o->jq.serde, part) && !serde_is_implied(o->jq.serde, part)))
		return NULL;
	if (part == SERDE_KEY ? strstr(jq, "$key") != NULL : s->jq_read == JQ_SUBJECT_MEMBER)
		return "--jq";
	if (part == SERDE_VALUE)
		return is_text(o->grep) ? "--grep" : NULL;
	if (o->key_count > 0 && is_text(o->keys[0]))
		return "--key";
	return is_text(o->grep_key) ? "--grep-key" : NULL;
}

int selector_new(struct selector **out, const struct selector_options *options, struct err *err)
{
	struct selector *s;
	int rc;

	*out = NULL;
	if (options->key_count == 0 && !options->grep && !options->grep_key &&
	    options->has_header_count == 0 && options->grep_header_count == 0 &&
	    !options->jq.expression)
		return 0;
	s = xcalloc(1, sizeof(*s));
	s->options = *options;
	arena_init(&s->scratch);
	if (options->jq.expression)
		s->jq_read = jq_intent_of(options->jq.expression).read;
	for (enum serde_part part = SERDE_KEY; part <= SERDE_VALUE; part++)
		s->text_option[part] = text_option_of(s, part);
	selector_set_acting(s, options->is_acting);
	rc = selector_compile(s, &s->options, err);
	if (rc < 0)
		selector_free(s);
	else
		*out = s;
	return rc;
}

void selector_free(struct selector *s)
{
	if (!s)
		return;
	for (size_t i = 0; i < s->options.key_count; i++)
		key_match_free(s->keys[i]);
	free(s->keys);
	grep_free(s->patterns[SERDE_VALUE]);
	grep_free(s->patterns[SERDE_KEY]);
	for (size_t i = 0; i < s->header_count; i++)
		grep_free(s->headers[i].pattern);
	free(s->headers);
	jq_program_free(s->jq);
	arena_fini(&s->scratch);
	free(s);
}

static bool selector_needs_decoded_value(const struct selector *s)
{
	return s->options.is_acting && !s->options.names_value_format &&
	       (s->options.grep || s->jq_read != JQ_SUBJECT_OTHER);
}

void selector_set_acting(struct selector *s, bool is_acting)
{
	if (!s)
		return;
	s->options.is_acting = is_acting;
	serde_require_decoded_values(s->options.jq.serde, selector_needs_decoded_value(s));
}

bool selector_jq_can_drop(const char *expression)
{
	return expression && jq_intent_of(expression).can_drop;
}

bool selector_jq_can_edit(const char *expression)
{
	return expression && jq_intent_of(expression).can_edit;
}

bool selector_jq_reads_only_key(const char *expression)
{
	const struct jq_intent intent = jq_intent_of(expression);

	return intent.read == JQ_SUBJECT_OTHER && !intent.tests_null &&
	       !strstr(expression, "headers") && !strstr(expression, "$offset") &&
	       !strstr(expression, "$timestamp");
}

/* 1, 0 or an error. Only a miss with an escaped letter is searched again. */
static int selector_search(struct selector *s, struct grep *pattern, struct str text,
			   const struct record_view *view, struct err *err)
{
	int rc = grep_field(pattern, text, view->record->offset, err);

	if (rc != 0 || s->options.keeps_escapes || text.len == 0 ||
	    !grep_may_find_unescaped(pattern, text))
		return rc;
	arena_reset(&s->scratch);

	const struct str letters = json_printable(&s->scratch, text);

	return letters.len < text.len ? grep_field(pattern, letters, view->record->offset, err) : 0;
}

/* 1, 0 or an error. */
static int selector_match_header(struct selector *s, const struct header_condition *condition,
				 const struct record_view *view, struct err *err)
{
	struct record_header header;
	const uint8_t *pos = NULL;
	int rc = 0;

	while (rc == 0 && record_header_next(view->record, &pos, &header)) {
		struct str value = {(const char *)header.value.data, header.value.len};
		char digits[FIELD_NUMBER_MAX];

		if (!str_eq(header.key, condition->name))
			continue;
		if (s->options.is_readable)
			value = field_header_text(&header, digits);
		if (str_is_null(condition->value))
			rc = selector_search(s, condition->pattern, value, view, err);
		else
			rc = !str_is_null(value) && str_eq(value, condition->value);
	}
	return rc;
}

/* Warns once if text is compared with data that nothing can decode. */
static void selector_check_format(struct selector *s, enum serde_part part,
				  const struct record_view *view)
{
	const char *word = part == SERDE_KEY ? "key" : "value";

	if (!s->text_option[part] || !record_id_is_present(view->record, part) ||
	    serde_applies(s->options.jq.serde, part, view->topic, view->record))
		return;

	const bool is_internal = internal_record_family(view->topic, NULL);

	warning(WARN_CONSEQUENCE, "%s sees the stored bytes of %ss %s; %s decodes them",
		s->text_option[part], word,
		is_internal ? "in an internal topic" : "that seem to have a schema id",
		is_internal || s->options.has_registry
			? arena_printf(&s->scratch, "--%s-format auto", word)
			: "--registry URL");
	s->text_option[part] = NULL;
}

/* Searches a decoded string between its quotes, so that `^u1$` finds "u1". A pattern with a quote
 * is meant for the JSON text: `^(?!"test)` would match any string here. 1, 0 or an error. */
static int selector_search_string(struct selector *s, enum serde_part part, struct str json,
				  const struct record_view *view, struct err *err)
{
	const char *pattern = part == SERDE_KEY ? s->options.grep_key : s->options.grep;
	struct json_scan scan = json_scan_of(json);
	struct json_value value;

	if (json_peek(&scan) != '"' || strchr(pattern, '"') || json_value(&scan, &value, NULL) < 0)
		return 0;
	return selector_search(s, s->patterns[part], value.raw, view, err);
}

/* 1, 0 or an error. */
static int selector_grep(struct selector *s, enum serde_part part, const struct record_view *view,
			 struct err *err)
{
	struct serde *serde = s->options.jq.serde;
	const struct record *r = view->record;
	const struct slice bytes = part == SERDE_KEY ? r->key : r->value;
	struct serde_text field = {.text = {(const char *)bytes.data, bytes.len}};
	int rc = 0;

	if (!s->patterns[part])
		return 1;
	if (serde_applies(serde, part, view->topic, r))
		rc = serde_decode_for_filter(serde, part, view->topic, r, NULL, &field, err);
	if (rc == 0)
		rc = selector_search(s, s->patterns[part], field.text, view, err);
	if (rc == 0 && field.is_json)
		rc = selector_search_string(s, part, field.text, view, err);
	/* Strings are found in serialized data too. */
	if (rc == 0)
		selector_check_format(s, part, view);
	return rc;
}

int selector_match_key(struct selector *s, const struct record_view *view, struct err *err)
{
	if (!s)
		return 1;

	int rc = s->options.key_count == 0;

	for (size_t i = 0; rc == 0 && i < s->options.key_count; i++)
		rc = key_match_test(s->keys[i], view, err);
	if (rc == 0)
		selector_check_format(s, SERDE_KEY, view);
	return rc > 0 ? selector_grep(s, SERDE_KEY, view, err) : rc;
}

struct str selector_stored_key(const struct selector *s, size_t index)
{
	return key_match_stored(s->keys[index]);
}

/* Whether the value would be judged as the bytes of a serializer, for lack of a registry. */
static bool selector_lacks_registry(const struct selector *s, const struct record_view *view)
{
	return selector_needs_decoded_value(s) && !s->options.has_registry &&
	       view->record->value.data && record_id_is_present(view->record, SERDE_VALUE) &&
	       !internal_record_family(view->topic, NULL);
}

/* The conditions that precede --jq: 1, 0 or an error. */
static int selector_test(struct selector *s, const struct record_view *view, struct err *err)
{
	int rc = 1;

	for (size_t i = 0; rc > 0 && i < s->header_count; i++)
		rc = selector_match_header(s, &s->headers[i], view, err);
	if (rc > 0)
		rc = selector_match_key(s, view, err);
	if (rc > 0 && selector_lacks_registry(s, view))
		return err_set(
			err, E_CLOSED,
			"the value seems to have a schema id, so %s needs it decoded: add "
			"--registry URL or --value-format, or --no-registry to select by its "
			"stored bytes",
			s->options.grep ? "--grep" : "--jq");
	if (rc > 0)
		rc = selector_grep(s, SERDE_VALUE, view, err);
	if (rc <= 0 || !s->jq)
		return rc;
	selector_check_format(s, SERDE_KEY, view);
	selector_check_format(s, SERDE_VALUE, view);
	return rc;
}

int selector_run(struct selector *s, const struct record_view *view,
		 const struct record_view **results, struct err *err)
{
	const int rc = s ? selector_test(s, view, err) : 1;

	*results = view;
	if (rc <= 0 || !s || !s->jq)
		return rc;
	return jq_program_run(s->jq, s->options.is_acting ? JQ_USE_ACT : JQ_USE_PRINT, view,
			      results, err);
}

int selector_match(struct selector *s, const struct record_view *view, struct err *err)
{
	const struct record_view *results;
	const int rc = selector_test(s, view, err);

	return rc > 0 && s->jq ? jq_program_run(s->jq, JQ_USE_MATCH, view, &results, err) : rc;
}
