#include "cmd/producer/record_maker.h"
#include "cmd/cli/records/place_opt.h"
#include "cmd/producer/key_field.h"
#include "cmd/producer/producer_int.h"

#include "base/affix.h"
#include "base/mem.h"
#include "base/warning.h"
#include "base/utf8.h"
#include "format/field.h"
#include "format/line_reader.h"
#include "schema/record_id.h"
#include "schema/schemas.h"
#include "schema/serde_record.h"

#include <errno.h>
#include <stdlib.h>

static const char *const input_names[] = {"text", "json",   "json-array", "csv",
					  "hex",  "base64", "file"};

/* ---- What is fixed ------------------------------------------------------------------------ */

static int maker_format(struct record_maker *m, const char *name, struct err *err)
{
	for (unsigned i = 0; name && i < ARRAY_LEN(input_names); i++) {
		if (strcmp(name, input_names[i]) == 0) {
			m->format = (enum input_format)i;
			return 0;
		}
	}
	return name ? err_set(err, E_USAGE,
			      "--input must be text, json, json-array, csv, hex, base64 or file, "
			      "not %s",
			      name)
		    : 0;
}

/* How JSON input is read for a --key-format or --value-format, which may be NULL. */
static int maker_reading(struct record_maker *m, enum serde_part part, const char *format,
			 struct err *err)
{
	bool is_auto = str_is(str_of(format), SERDE_AUTO);

	if (is_auto && m->format != INPUT_JSON)
		return err_set(err, E_USAGE,
			       "the format " SERDE_AUTO " is only for consuming and for --input "
			       "json; registry writes with the subject's latest schema");
	if (is_auto)
		m->json.readings[part] = JSON_READ_AUTO;
	else if (field_format_is_json(format))
		m->json.readings[part] = JSON_READ_JSON;
	return 0;
}

/* "NAME=VALUE", or "NAME:VALUE" as other tools have it: whichever comes first. */
static int maker_header(struct record_maker *m, const char *text, struct err *err)
{
	size_t len = strcspn(text, "=:");
	struct record_header *h;

	if (!text[len])
		return err_set(err, E_USAGE, "--header %s: expected NAME=VALUE", text);
	m->headers = grow_array(m->headers, m->fixed_count, &m->header_cap, sizeof(*m->headers));
	h = &m->headers[m->fixed_count++];
	h->key = (struct str){text, len};
	h->value = (struct slice){.data = (const uint8_t *)text + len + 1,
				  .len = strlen(text + len + 1)};
	return 0;
}

int record_maker_init(struct record_maker *m, struct run *run, const struct producer_args *args,
		      struct props *props, struct err *err)
{
	int rc;

	*m = (struct record_maker){
		.policy = args->policy,
		.unit = args->record_delimiter ? "record" : "line",
		.is_tombstone = args->tombstone,
		.is_dry_run = args->is_dry_run,
		.topic = str_of(args->topic),
		.partition = (int32_t)args->partition,
		.timestamp = -1,
		.key = {.data = (const uint8_t *)args->key,
			.len = args->key ? strlen(args->key) : 0},
		.ignores_registry = args->registry.ignores_registry,
		.ignore_partition = args->partitioner != NULL,
		.survey = {.arena = &run->arena, .is_optional = args->is_dry_run},
	};
	json_reader_init(&m->json);
	out_init(&m->repaired, SIZE_MAX / 2);
	rc = record_reader_init(&m->reader, props, err);
	if (rc == 0)
		rc = maker_format(m, args->input, err);
	for (enum serde_part part = SERDE_KEY; rc == 0 && part <= SERDE_VALUE; part++)
		rc = maker_reading(m, part, serde_format(&args->registry, part), err);
	digits_reader_init(&m->digits, m->format == INPUT_BASE64);
	m->is_binary = m->format == INPUT_FILE || args->files.count > 0;
	if (m->format == INPUT_JSON_ARRAY)
		m->unit = "element";
	if (rc == 0 && args->key_field)
		rc = key_field_new(&m->key_field, args->key_field, err);
	if (rc == 0)
		rc = place_opt_parse_time(run, "timestamp", args->timestamp, &m->timestamp, err);
	if (rc == 0 && args->timestamp && m->timestamp < 0)
		rc = err_set(err, E_USAGE, "--timestamp: '%s' is before 1970", args->timestamp);
	for (unsigned i = 0; rc == 0 && i < args->headers.count; i++)
		rc = maker_header(m, args->headers.items[i], err);
	return rc;
}

int record_maker_open_serde(struct record_maker *m, struct registry_args *args,
			    const struct registry_env *env, const struct props *props,
			    struct err *err)
{
	for (enum serde_part part = SERDE_KEY; m->policy->follows_topic && part <= SERDE_VALUE;
	     part++) {
		m->lacks_format[part] = m->needs_check[part] = survey_lacks_format(args, part);
		m->follows_subject[part] =
			survey_decides_format(&m->survey, args, env, props, part);
	}
	if (m->follows_subject[SERDE_KEY])
		args->key_format = SERDE_REGISTRY;
	if (m->follows_subject[SERDE_VALUE])
		args->value_format = SERDE_REGISTRY;
	args->is_writing = true;
	args->is_plain = m->format == INPUT_CSV;

	int rc = serde_new(&m->serde, args, env, props, err);

	serde_set_dry(m->serde, m->is_dry_run);
	return rc;
}

void record_maker_fini(struct record_maker *m)
{
	survey_fini(&m->survey);
	serde_free(m->serde);
	record_reader_fini(&m->reader);
	json_reader_fini(&m->json);
	digits_reader_fini(&m->digits);
	out_fini(&m->repaired);
	key_field_free(m->key_field);
	free(m->headers);
	m->headers = NULL;
}

/* ---- One record --------------------------------------------------------------------------- */

int record_maker_locate(const struct record_maker *m, int rc, struct err *err)
{
	return err_add(err, rc, "%s %lld", m->unit, (long long)m->line_number);
}

static int maker_text(struct record_maker *m, struct str line, struct line_record *out,
		      struct err *err)
{
	int rc;

	if (m->policy->repairs_utf8 && !utf8_is_valid(line)) {
		out_reset(&m->repaired);
		utf8_repair(&m->repaired, line);
		line = (struct str){(const char *)m->repaired.data, m->repaired.len};
	}
	m->reader.line_number = m->line_number - 1;
	rc = record_reader_parse(&m->reader, line, out, err);
	return rc;
}

/* For a part that the consumer has decoded, and that nothing serializes again. */
static int maker_check_text(const struct record_maker *m, enum serde_part part, struct err *err)
{
	const char *word = part == SERDE_KEY ? "key" : "value";

	if (!m->ignores_registry)
		return err_set(
			err, E_MALFORMED,
			"the %s was read with a schema, but %s; %s--%s-format auto serializes "
			"it again, and --%s-format string stores its text",
			word,
			m->follows_subject[part] ? "the topic does not use one"
						 : "would be written without one",
			m->follows_subject[part] ? "" : "with a registry, ", word, word);
	warning(WARN_CONSEQUENCE | WARN_ONCE,
		"line %lld: a %s that was read with a schema is written as text; --%s-format auto "
		"serializes it again, and --%s-format string keeps the text",
		(long long)m->line_number, word, word, word);
	return 0;
}

int record_maker_serializes(struct record_maker *m, struct str topic, enum serde_part part,
			    struct err *err)
{
	if (!m->follows_subject[part])
		return serde_has(m->serde, part);
	if (topic.len == 0)
		return 0;
	return survey_has_subject(&m->survey, m->serde, topic, part, err);
}

/* Whether the part is to be serialized: 1, 0, or an error. `literal` is its text in a line of JSON,
 * or null. */
static int maker_choose(struct record_maker *m, struct str topic, enum serde_part part,
			struct slice literal, struct slice *data, struct err *err)
{
	const bool is_decoded = serde_origin_is_set(&m->json.origins[part]);

	if (m->follows_subject[part] && literal.data && literal.data[0] == '"' && !is_decoded)
		return 0;

	int rc = record_maker_serializes(m, topic, part, err);

	/* Without a topic, a dry run does not know the subject. */
	if (rc == 0 && is_decoded && topic.len > 0 && maker_check_text(m, part, err) < 0)
		return record_maker_locate(m, err->code, err);
	if (rc > 0 && m->follows_subject[part] && literal.data)
		*data = literal;
	return rc;
}

/* Whether a part that is sent as it is has a schema id already, as in an undecoded export. */
static bool maker_has_schema_id(const struct line_record *r, enum serde_part part)
{
	for (size_t i = 0; i < r->header_count; i++)
		if (str_is(r->headers[i].key, record_id_header_key(part)))
			return true;
	return schema_has_frame(part == SERDE_KEY ? r->key : r->value);
}

/* Refuses a record that the topic's newest ones contradict. Bytes and nulls contradict nothing. */
static int maker_check_formats(struct record_maker *m, const struct line_record *r,
			       const bool is_text[2], const bool encodes[2], struct err *err)
{
	int rc = 0;

	if (r->topic.len == 0)
		return 0;
	for (enum serde_part part = SERDE_KEY; rc == 0 && part <= SERDE_VALUE; part++) {
		if (!m->needs_check[part])
			continue;
		if (is_text[part] && (encodes[part] || !maker_has_schema_id(r, part))) {
			rc = survey_check_format(&m->survey, r->topic, part, encodes[part], err);
			/* Only lines of JSON differ in their topics and forms. */
			m->needs_check[part] = rc < 0 || m->format == INPUT_JSON;
		} else if (m->format == INPUT_JSON) {
			rc = survey_sample_formats(&m->survey, r->topic, err);
		}
	}
	return rc < 0 && rc != E_INTERRUPTED ? record_maker_locate(m, rc, err) : rc;
}

/* The fixed headers, then the line's, except the schema id of a part that is serialized again. */
static void maker_headers(struct record_maker *m, struct line_record *out, const bool encodes[2])
{
	size_t count = m->fixed_count;

	for (size_t i = 0; i < out->header_count; i++) {
		struct str key = out->headers[i].key;

		if ((encodes[SERDE_KEY] && serde_header_conflicts(m->serde, SERDE_KEY, key)) ||
		    (encodes[SERDE_VALUE] && serde_header_conflicts(m->serde, SERDE_VALUE, key)))
			continue;
		m->headers = grow_array(m->headers, count, &m->header_cap, sizeof(*m->headers));
		m->headers[count++] = out->headers[i];
	}
	out->headers = m->headers;
	out->header_count = count;
}

/* Names the subject whose schema has refused a part, since no option does. */
static int maker_explain(const struct record_maker *m, struct str topic, int rc, struct err *err)
{
	const enum serde_part part = text_starts_with(err->text, "key") ? SERDE_KEY : SERDE_VALUE;
	const char *word = part == SERDE_KEY ? "key" : "value";
	const struct err why = *err;

	if (rc == E_MALFORMED && m->follows_subject[part])
		err_set(err, rc, "%s (subject %.*s-%s; --%s-format string sends plain text)",
			err_message(&why), STR(topic), word, word);
	return record_maker_locate(m, rc, err);
}

/* A dry run keeps the texts. */
static int maker_serialize(struct record_maker *m, struct line_record *out, struct err *err)
{
	const struct str topic = str_is_null(out->topic) ? STR_LIT("") : out->topic;
	const bool is_file = m->is_binary && m->lacks_format[SERDE_VALUE];
	const bool is_text[] = {out->key.data && !out->key_is_bytes,
				out->value.data && !out->value_is_bytes && !is_file};
	struct slice data[] = {out->key, out->value}, *parts[2] = {0};
	bool encodes[2] = {0};
	int rc = 0;

	for (enum serde_part part = SERDE_KEY; part <= SERDE_VALUE; part++) {
		rc = is_text[part] ? maker_choose(m, topic, part, m->json.literals[part],
						  &data[part], err)
				   : 0;
		if (rc < 0)
			return rc;
		encodes[part] = rc > 0;
		parts[part] = rc > 0 ? &data[part] : NULL;
	}
	maker_headers(m, out, encodes);
	rc = maker_check_formats(m, out, is_text, encodes, err);
	if (rc < 0)
		return rc;
	rc = serde_encode_record(m->serde, topic, m->json.origins, parts, err);
	/* Without a topic, a dry run does not know the subject. */
	if (rc < 0 && !(rc == E_NOT_FOUND && topic.len == 0))
		return maker_explain(m, topic, rc, err);
	m->stored_bytes = data[SERDE_KEY].len + data[SERDE_VALUE].len;
	if (!m->is_dry_run) {
		out->key = data[SERDE_KEY];
		out->value = data[SERDE_VALUE];
	}
	return 0;
}

/* Replaces the line's own key, together with the partition and the schema that belong to it. */
static int maker_take_key(struct record_maker *m, struct line_record *out, struct err *err)
{
	int is_json = m->json.readings[SERDE_KEY] == JSON_READ_JSON;

	if (m->follows_subject[SERDE_KEY])
		is_json = record_maker_serializes(m, out->topic, SERDE_KEY, err);
	if (is_json < 0)
		return is_json;
	if (key_field_extract(m->key_field, out->value, is_json, &out->key, err) < 0)
		return record_maker_locate(m, err_add(err, E_MALFORMED, "--key-field"), err);
	out->key_is_bytes = false;
	out->partition = -1;
	m->needs_default[DEFAULT_PARTITION] = true;
	m->json.origins[SERDE_KEY] = (struct serde_origin){0};
	m->json.literals[SERDE_KEY] = SLICE_NULL;
	m->has_discarded_value = false;
	return 0;
}

int record_maker_complete(struct record_maker *m, struct line_record *out, struct err *err)
{
	if (!str_is_null(m->topic))
		out->topic = m->topic;

	int rc = m->key_field ? maker_take_key(m, out, err) : 0;

	if (rc < 0)
		return rc;
	if (!out->key.data) {
		out->key = m->key;
		out->key_is_bytes = false;
	}
	if (m->is_tombstone)
		out->value = SLICE_NULL;
	if (m->ignore_partition)
		out->partition = -1;
	else if (out->partition < 0)
		out->partition = m->partition;
	if (out->timestamp == NO_TIMESTAMP)
		out->timestamp = m->timestamp;
	if (out->topic.len == 0 && !m->is_dry_run)
		return err_set(err, E_MALFORMED,
			       "line %lld: no \"topic\", and no --topic as the default",
			       (long long)m->line_number);
	m->stored_bytes = out->key.len + out->value.len;
	if (m->serde || m->fixed_count > 0 || m->format == INPUT_JSON ||
	    (out->key.data && m->needs_check[SERDE_KEY]) ||
	    (out->value.data && m->needs_check[SERDE_VALUE]))
		return maker_serialize(m, out, err);
	return 0;
}

/* A line of JSON or digits. */
static int maker_fields(struct record_maker *m, struct str line, struct line_record *out,
			struct err *err)
{
	int rc = m->format == INPUT_JSON ? json_reader_parse(&m->json, line, out, err)
					 : digits_reader_parse(&m->digits, line, out, err);

	if (rc < 0)
		return record_maker_locate(m, rc, err);
	m->has_own_fields = true;
	m->needs_default[DEFAULT_KEY] |= !out->key.data;
	m->needs_default[DEFAULT_PARTITION] |= out->partition < 0;
	m->needs_default[DEFAULT_TIMESTAMP] |= out->timestamp == NO_TIMESTAMP;
	return 0;
}

int record_maker_line(struct record_maker *m, struct str line, struct line_record *out,
		      struct err *err)
{
	int rc;

	m->line_number++;
	if (m->format == INPUT_TEXT)
		rc = maker_text(m, line, out, err);
	else
		rc = maker_fields(m, line, out, err);
	if (rc < 0)
		return rc;
	m->has_discarded_value = m->is_tombstone && out->key.data && out->value.len > 0;
	if (m->is_tombstone && !out->key.data) {
		out->key = out->value;
		m->json.literals[SERDE_KEY] = m->json.literals[SERDE_VALUE];
	}
	return record_maker_complete(m, out, err);
}

bool record_maker_skips(const struct record_maker *m, struct str line)
{
	if (m->policy->rejects_blank_lines && m->format != INPUT_JSON && !m->serde)
		return false;
	return line_is_blank(line);
}

int record_maker_whole(struct record_maker *m, struct str bytes, struct line_record *out,
		       struct err *err)
{
	m->line_number++;
	m->has_discarded_value = m->is_tombstone && bytes.len > 0;
	*out = (struct line_record){
		.partition = -1,
		.timestamp = -1,
		.value = {.data = (const uint8_t *)bytes.data, .len = bytes.len}};
	return record_maker_complete(m, out, err);
}
