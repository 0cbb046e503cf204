#include "format/json_record.h"

#include "base/clock.h"
#include "base/java_string.h"
#include "base/mem.h"
#include "base/near.h"
#include "base/units.h"
#include "base/utf8.h"
#include "format/digits_record.h"
#include "json/scan.h"
#include "json/write.h"
#include "wire/base64.h"

#include <stdio.h>

void json_reader_init(struct json_reader *r)
{
	*r = (struct json_reader){0};
	arena_init(&r->scratch);
	out_init(&r->text, SIZE_MAX / 2);
}

void json_reader_fini(struct json_reader *r)
{
	arena_fini(&r->scratch);
	out_fini(&r->text);
	free(r->headers);
	*r = (struct json_reader){0};
}

/* ---- Bytes -------------------------------------------------------------------------------- */

/* What an "Encoding" names; null: nothing. */
static struct str json_encoding(const struct json_value *v)
{
	return v->type == JSON_NULL ? STR_NULL : v->raw;
}

/* The text of any value: that of a string, or compact JSON. */
static int json_text(struct json_reader *r, const struct json_value *v, struct str *out,
		     struct err *err)
{
	int rc = 0;

	*out = v->raw;
	if (v->type == JSON_STRING && !v->has_escapes)
		return 0;
	if (v->type != JSON_STRING && !json_type_is_container(v->type))
		return 0;
	out_reset(&r->text);
	if (v->type == JSON_STRING)
		rc = json_unescape(&r->text, v->raw, err);
	else
		json_write_scanned(&r->text, v->raw);
	*out = (struct str){
		arena_memdup(&r->scratch, r->text.data ? (char *)r->text.data : "", r->text.len),
		r->text.len};
	return rc;
}

/* A value in the encoding that `encoding` (null: text) names. */
static int json_bytes(struct json_reader *r, const char *name, const struct json_value *v,
		      struct str encoding, struct slice *out, struct err *err)
{
	struct str text;
	int rc;

	*out = SLICE_NULL;
	if (v->type == JSON_NULL)
		return 0;
	rc = json_text(r, v, &text, err);
	if (rc < 0)
		return err_add(err, rc, "\"%s\"", name);
	if (str_is_null(encoding) || str_is(encoding, "utf-8") || str_is(encoding, "utf8")) {
		*out = (struct slice){.data = (const uint8_t *)text.data, .len = text.len};
		return 0;
	}
	if (str_is(encoding, "base64")) {
		rc = base64_decode(&r->scratch, text, out);
		if (rc < 0)
			return err_set(err, E_MALFORMED, "\"%s\" is not base64: '%.*s'", name,
				       (int)MIN(text.len, (size_t)64), text.data);
		return 0;
	}
	if (str_is(encoding, "hex")) {
		rc = hex_decode(&r->scratch, text, out, err);
		return rc < 0 ? err_add(err, rc, "\"%s\"", name) : 0;
	}
	return err_set(err, E_MALFORMED, "\"%sEncoding\" must be base64, hex or utf-8, not '%.*s'",
		       name, STR(encoding));
}

/* ---- Headers ------------------------------------------------------------------------------ */

static struct record_header *header_new(struct json_reader *r, struct line_record *out)
{
	if (out->header_count == r->header_cap)
		r->headers = grow_array(r->headers, out->header_count, &r->header_cap,
					sizeof(*r->headers));
	out->headers = r->headers;
	r->headers[out->header_count] = (struct record_header){.key = STR_LIT("")};
	return &r->headers[out->header_count++];
}

/* {"key":"h","value":"v"} */
static int header_object(struct json_reader *r, struct json_scan *s, struct record_header *h,
			 struct err *err)
{
	struct json_value key = JSON_VALUE_ABSENT, value = JSON_VALUE_ABSENT;
	struct str name, encoding = STR_NULL, key_encoding = STR_NULL;
	struct slice bytes = SLICE_NULL;
	int rc = json_open(s, '{', err);

	while (rc == 0 && json_member(s, &name, &rc, err)) {
		struct json_value v;

		rc = json_value(s, &v, err);
		if (str_is(name, "key"))
			key = v;
		else if (str_is(name, "value"))
			value = v;
		else if (str_is(name, "valueEncoding"))
			encoding = json_encoding(&v);
		else if (str_is(name, "keyEncoding"))
			key_encoding = json_encoding(&v);
		else if (rc == 0)
			rc = err_set(err, E_MALFORMED,
				     "a header has key, value and valueEncoding, "
				     "not \"%.*s\"",
				     STR(name));
	}
	if (rc == 0 && key.type != JSON_STRING)
		rc = err_set(err, E_MALFORMED, "a header requires a string \"key\"");
	if (rc == 0)
		rc = json_bytes(r, "key", &key, key_encoding, &bytes, err);
	h->key = (struct str){(const char *)bytes.data, bytes.len};
	return rc < 0 ? rc : json_bytes(r, "value", &value, encoding, &h->value, err);
}

/* [{"key":"h","value":"v"}] or ["h","v"] */
static int headers_list(struct json_reader *r, struct json_scan *s, struct line_record *out,
			struct err *err)
{
	struct record_header *flat = NULL; /* its key was there, its value is still to come */
	int rc = json_open(s, '[', err);

	while (rc == 0 && json_element(s, &rc, err)) {
		struct json_value v;
		struct json_scan inner;

		rc = json_value(s, &v, err);
		if (rc < 0)
			break;
		if (flat) {
			rc = json_bytes(r, "headers", &v, STR_NULL, &flat->value, err);
			flat = NULL;
		} else if (v.type == JSON_STRING) {
			flat = header_new(r, out);
			rc = json_text(r, &v, &flat->key, err);
		} else {
			inner = json_scan_of(v.raw);
			rc = header_object(r, &inner, header_new(r, out), err);
		}
	}
	if (rc == 0 && flat)
		rc = err_set(err, E_MALFORMED, "header '%.*s' has no value", STR(flat->key));
	return rc;
}

/* {"h":"v"} */
static int headers_object(struct json_reader *r, struct json_scan *s, struct line_record *out,
			  struct err *err)
{
	struct str name;
	int rc = json_open(s, '{', err);

	while (rc == 0 && json_member(s, &name, &rc, err)) {
		struct record_header *h = header_new(r, out);
		struct json_value v, key = {.type = JSON_STRING, .raw = name, .has_escapes = true};

		rc = json_value(s, &v, err);
		if (rc == 0)
			rc = json_text(r, &key, &h->key, err);
		if (rc == 0)
			rc = json_bytes(r, "headers", &v, STR_NULL, &h->value, err);
	}
	return rc;
}

static int json_headers(struct json_reader *r, const struct json_value *v, struct line_record *out,
			struct err *err)
{
	struct json_scan s = json_scan_of(v->raw);
	int rc = 0;

	out->header_count = 0;
	if (v->type == JSON_OBJECT)
		rc = headers_object(r, &s, out, err);
	else if (v->type == JSON_ARRAY)
		rc = headers_list(r, &s, out, err);
	else if (v->type != JSON_NULL)
		rc = err_set(err, E_MALFORMED, "expected an array or an object");
	return rc < 0 ? err_add(err, rc, "\"headers\"") : 0;
}

/* ---- The record --------------------------------------------------------------------------- */

/* The members that describe a key or a value. */
enum part_field {
	PART_DATA,
	PART_ENCODING,
	PART_SCHEMA_ID,
	PART_FINGERPRINT,
	PART_IS_JSON_NULL,
	PART_ERROR,
	PART_FIELD_COUNT,
};

enum field {
	FIELD_HEADERS,
	FIELD_OFFSET,
	FIELD_PARTITION,
	FIELD_TIMESTAMP,
	FIELD_TOPIC,
	FIELD_KEY,
	FIELD_VALUE = FIELD_KEY + PART_FIELD_COUNT,
	FIELD_COUNT = FIELD_VALUE + PART_FIELD_COUNT,
	FIELD_PASSED, /* of a stored record */
};

static const struct {
	const char *name;
	enum field field;
} field_names[] = {
	{"topic", FIELD_TOPIC},
	{"partition", FIELD_PARTITION},
	{"offset", FIELD_OFFSET},
	{"timestamp", FIELD_TIMESTAMP},
	{"timestampType", FIELD_PASSED},
	{"headers", FIELD_HEADERS},
	{"key", FIELD_KEY},
	{"value", FIELD_VALUE},
	{"keyEncoding", FIELD_KEY + PART_ENCODING},
	{"valueEncoding", FIELD_VALUE + PART_ENCODING},
	{"leaderEpoch", FIELD_PASSED},
	{"deliveryCount", FIELD_PASSED},
	{"keySchemaId", FIELD_KEY + PART_SCHEMA_ID},
	{"keySchemaFingerprint", FIELD_KEY + PART_FINGERPRINT},
	{"valueSchemaId", FIELD_VALUE + PART_SCHEMA_ID},
	{"valueSchemaFingerprint", FIELD_VALUE + PART_FINGERPRINT},
	{"keyError", FIELD_KEY + PART_ERROR},
	{"keyIsJsonNull", FIELD_KEY + PART_IS_JSON_NULL},
	{"valueError", FIELD_VALUE + PART_ERROR},
	{"valueIsJsonNull", FIELD_VALUE + PART_IS_JSON_NULL},
	{"payload", FIELD_VALUE},
	{"ts", FIELD_TIMESTAMP},
	{"tstype", FIELD_PASSED},
	{"broker", FIELD_PASSED},
	{"schemaId", FIELD_PASSED},
	{"key_schema_id", FIELD_KEY + PART_SCHEMA_ID},
	{"value_schema_id", FIELD_VALUE + PART_SCHEMA_ID},
};

static int field_find(struct str name, enum field *out, struct err *err)
{
	char text[64];
	struct near near;

	for (unsigned i = 0; i < ARRAY_LEN(field_names); i++) {
		if (name.len > 0 && name.data[0] == field_names[i].name[0] &&
		    str_is(name, field_names[i].name)) {
			*out = field_names[i].field;
			return 0;
		}
	}
	snprintf(text, sizeof(text), "%.*s", STR(name));
	near_init(&near, text);
	for (unsigned i = 0; i < ARRAY_LEN(field_names); i++)
		near_offer(&near, field_names[i].name);
	if (near.best)
		return err_set(err, E_MALFORMED,
			       "unknown record field \"%s\"; did you mean \"%s\"?", text,
			       near.best);
	return err_set(
		err, E_MALFORMED,
		"unknown record field \"%s\" (expected key, value, headers, partition, timestamp, "
		"keyEncoding or valueEncoding); without --input json each line is sent as it is",
		text);
}

static int json_timestamp(struct json_reader *r, const struct json_value *v, int64_t *out,
			  struct err *err)
{
	struct str text;
	int rc = 0;

	if (v->type == JSON_NULL)
		return 0;
	/* Any number that a record can have; -1 is Kafka's "no timestamp". */
	if (json_int(v, out) || (java_parse_long(v->raw, out) && *out >= 0)) {
		time_warn_of_unit(*out);
		return 0;
	}
	if (v->type == JSON_STRING)
		rc = json_text(r, v, &text, err);
	if (v->type != JSON_STRING || rc < 0 ||
	    time_parse(arena_strndup(&r->scratch, text.data, text.len), TIME_SYNTAX_DATA,
		       clock_wall_ms(), out, NULL) < 0 ||
	    *out < 0)
		return err_set(err, E_MALFORMED,
			       "\"timestamp\" must be milliseconds since 1970, or a date such as "
			       "2026-08-01T12:00:00Z, not %.*s",
			       STR(v->raw));
	return 0;
}

static int json_partition(const struct json_value *v, int32_t *out, struct err *err)
{
	int64_t number;

	if (v->type == JSON_NULL)
		return 0;
	if (v->type == JSON_STRING)
		return err_set(err, E_MALFORMED,
			       "\"partition\" must be a non-negative integer, not a string");
	if (!json_int(v, &number) || number < -1 || number > INT32_MAX)
		return err_set(err, E_MALFORMED,
			       "\"partition\" must be a non-negative integer, not %.*s",
			       STR(v->raw));
	*out = (int32_t)number;
	return 0;
}

/* The record's key or value. *is_bytes: it is given as it was stored, so no serializer applies. */
static int json_part(struct json_reader *r, enum serde_part part,
		     const struct json_value f[PART_FIELD_COUNT], struct slice *out, bool *is_bytes,
		     struct err *err)
{
	const struct json_value *v = &f[PART_DATA];
	struct str encoding = json_encoding(&f[PART_ENCODING]);
	struct serde_origin *origin = &r->origins[part];
	enum json_reading reading = r->readings[part];
	int64_t id;

	*origin = (struct serde_origin){0};
	r->literals[part] = SLICE_NULL;
	if (v->type == JSON_NULL && f[PART_IS_JSON_NULL].type != JSON_TRUE)
		return 0;
	if (json_int(&f[PART_SCHEMA_ID], &id) && id > 0 && id <= INT32_MAX)
		origin->schema_id = (int32_t)id;
	if (f[PART_FINGERPRINT].type == JSON_STRING)
		origin->fingerprint = f[PART_FINGERPRINT].raw;
	*is_bytes = !str_is_null(encoding) ||
		    (f[PART_ERROR].type == JSON_STRING && v->type == JSON_STRING) ||
		    (reading == JSON_READ_AUTO && !serde_origin_is_set(origin));
	*out = (struct slice){.data = (const uint8_t *)v->raw.data, .len = v->raw.len};
	if (v->type == JSON_STRING) {
		out->data--;
		out->len += 2;
	}
	r->literals[part] = *out;
	if (v->type != JSON_NULL && (*is_bytes || reading == JSON_READ_TEXT))
		return json_bytes(r, part == SERDE_KEY ? "key" : "value", v, encoding, out, err);
	return 0;
}

/* The fields as they stand in the line; twice the same is an error if it would be stored. */
static int json_fields(struct json_scan *s, struct json_value fields[FIELD_COUNT], unsigned *given,
		       struct err *err)
{
	struct str name;
	int rc = json_open(s, '{', err);

	for (size_t i = 0; i < FIELD_COUNT; i++)
		fields[i] = JSON_VALUE_ABSENT;
	while (rc == 0 && json_member(s, &name, &rc, err)) {
		enum field field = FIELD_PASSED;
		struct json_value v;

		rc = json_value(s, &v, err);
		if (rc == 0)
			rc = field_find(name, &field, err);
		if (rc < 0 || field == FIELD_PASSED)
			continue;
		if (!(*given & 1u << field))
			fields[field] = v;
		else if (field != FIELD_OFFSET)
			return err_set(err, E_MALFORMED, "duplicate field \"%.*s\"", STR(name));
		*given |= 1u << field;
	}
	return rc < 0 ? rc : json_finish(s, err);
}

/* Of a well-formed line. kcat -J, which calls the value "payload", writes binary data unencoded. */
static int line_check_utf8(struct str line, struct err *err)
{
	if (utf8_is_valid(line))
		return 0;

	struct json_scan s = json_scan_of(line);
	struct json_value v;
	struct str name;
	int rc = json_open(&s, '{', err);

	while (rc == 0 && json_member(&s, &name, &rc, err)) {
		if (str_is(name, "payload"))
			return 0;
		rc = json_value(&s, &v, err);
	}
	return err_set(err, E_MALFORMED,
		       "not UTF-8: give the file's encoding, such as --encoding windows-1252, or "
		       "binary data in base64 with \"valueEncoding\":\"base64\"");
}

int json_reader_parse(struct json_reader *r, struct str line, struct line_record *out,
		      struct err *err)
{
	struct json_scan s = json_scan_of(line);
	struct json_value f[FIELD_COUNT];
	unsigned given = 0;
	int rc;

	if (r->scratch.total_bytes > 0)
		arena_reset(&r->scratch);
	*out = (struct line_record){.partition = -1, .timestamp = -1};
	rc = json_fields(&s, f, &given, err);
	if (!json_int(&f[FIELD_OFFSET], &r->offset))
		r->offset = -1;
	if (rc < 0 && str_is(line, "{"))
		rc = err_set(err, E_MALFORMED,
			     "invalid JSON: each record must be on one line, as jq -c prints it");
	if (rc == 0)
		rc = line_check_utf8(line, err);
	if (rc == 0 && !(given & 1u << FIELD_VALUE))
		rc = err_set(err, E_MALFORMED,
			     "no \"value\" (write \"value\":null for a tombstone)");
	if (rc == 0 && f[FIELD_TOPIC].type == JSON_STRING)
		rc = json_text(r, &f[FIELD_TOPIC], &out->topic, err);
	if (rc == 0)
		rc = json_partition(&f[FIELD_PARTITION], &out->partition, err);
	if (rc == 0 && (given & 1u << FIELD_TIMESTAMP))
		rc = json_timestamp(r, &f[FIELD_TIMESTAMP], &out->timestamp, err);
	if (rc == 0)
		rc = json_headers(r, &f[FIELD_HEADERS], out, err);
	if (rc == 0)
		rc = json_part(r, SERDE_KEY, &f[FIELD_KEY], &out->key, &out->key_is_bytes, err);
	if (rc == 0)
		rc = json_part(r, SERDE_VALUE, &f[FIELD_VALUE], &out->value, &out->value_is_bytes,
			       err);
	return rc;
}
