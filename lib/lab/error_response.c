#include "lab/error_response.h"

#include "wire/codec.h"
#include "wire/errors.h"

struct builder {
	int16_t version, error;
	struct arena *arena;
	bool has_set_error;
};

/* Their default is 0, which a client could take for a result. */
static const char *const unknown_fields[] = {"BaseOffset",   "HighWatermark", "CommittedOffset",
					     "LowWatermark", "NodeId",        "Port"};

static void entry_fail(struct builder *b, const struct wire_struct *to_struct, void *to,
		       const struct wire_struct *from_struct, const void *from);

/* ---- Finding fields -------------------------------------------------------------------------- */

static const struct wire_field *field_named(const struct builder *b, const struct wire_struct *s,
					    const char *name)
{
	const struct wire_field *field = wire_field_named(s, name);

	if (field && wire_field_in(field, b->version))
		return field;
	return NULL;
}

static const struct wire_field *field_error_code(const struct builder *b,
						 const struct wire_struct *s)
{
	const struct wire_field *field = field_named(b, s, "ErrorCode");

	if (field)
		return field;
	return field_named(b, s, "PartitionErrorCode"); /* AddPartitionsToTxn */
}

static bool field_is_result_list(const struct builder *b, const struct wire_field *field)
{
	if (field->type != WIRE_STRUCT || !(field->flags & WIRE_ARRAY) ||
	    !wire_field_in(field, b->version))
		return false;
	for (unsigned i = 0; i < field->child->field_count; i++)
		if (field_is_result_list(b, &field->child->fields[i]))
			return true;
	return field_error_code(b, field->child) != NULL;
}

/* The field that identifies an entry: a name, an id or a partition index. It comes first among the
 * fields of these types. */
static const struct wire_field *field_key(const struct builder *b, const struct wire_struct *s)
{
	for (unsigned i = 0; i < s->field_count; i++) {
		const struct wire_field *field = &s->fields[i];
		bool has_key_type = field->type == WIRE_STRING || field->type == WIRE_UUID ||
				    field->type == WIRE_INT32;

		if (has_key_type && !(field->flags & WIRE_ARRAY) &&
		    wire_field_in(field, b->version) && strcmp(field->name, "ErrorMessage") != 0)
			return field;
	}
	return NULL;
}

/* The list of the request that `results` answers: its namesake, or else the first with entries. */
static const struct wire_field *field_source_list(const struct builder *b,
						  const struct wire_field *results,
						  const struct wire_struct *s, const void *from)
{
	const struct wire_field *namesake = field_named(b, s, results->name);

	if (namesake)
		return namesake;
	for (unsigned i = 0; i < s->field_count; i++)
		if (s->fields[i].flags & WIRE_ARRAY && wire_count(&s->fields[i], from) > 0)
			return &s->fields[i];
	return NULL;
}

/* ---- Building -------------------------------------------------------------------------------- */

/* A request and its response often have different names for the key. */
static void entry_identify(const struct builder *b, const struct wire_struct *to_struct, void *to,
			   const struct wire_field *source, const void *from)
{
	const struct wire_field *key = field_key(b, to_struct);

	if (source->type == WIRE_STRUCT) {
		wire_convert(to_struct, to, source->child, from, b->arena);
		source = field_key(b, source->child);
		if (!source)
			return;
		from = wire_at(source, from);
	}
	if (key && key->type == source->type)
		memcpy((char *)to + key->at, from, wire_value_size(key));
}

static void list_fail(struct builder *b, const struct wire_field *results, void *to,
		      const struct wire_field *source, const void *from)
{
	int32_t count = MAX(wire_count(source, from), 0);
	const char *items;

	memcpy(&items, wire_at(source, from), sizeof(items));
	wire_list_new(results, to, b->arena, count);
	for (int32_t i = 0; i < count; i++) {
		const void *item = items + (size_t)i * wire_value_size(source);
		void *entry = wire_list_at(results, to, i);

		entry_identify(b, results->child, entry, source, item);
		entry_fail(b, results->child, entry, source->child, item);
	}
}

static void lists_fail(struct builder *b, const struct wire_struct *to_struct, void *to,
		       const struct wire_struct *from_struct, const void *from)
{
	for (unsigned i = 0; from_struct && i < to_struct->field_count; i++) {
		const struct wire_field *results = &to_struct->fields[i], *source;

		if (!field_is_result_list(b, results))
			continue;
		source = field_source_list(b, results, from_struct, from);
		if (source)
			list_fail(b, results, to, source, from);
	}
}

/* `from_struct` is NULL if the request has only the entry's key. */
static void entry_fail(struct builder *b, const struct wire_struct *to_struct, void *to,
		       const struct wire_struct *from_struct, const void *from)
{
	const struct wire_field *code = field_error_code(b, to_struct);
	struct str *message = wire_named(to_struct, to, "ErrorMessage");
	struct slice *records = wire_named(to_struct, to, "Records");

	if (!code) {
		lists_fail(b, to_struct, to, from_struct, from);
		return;
	}
	memcpy((char *)to + code->at, &b->error, sizeof(b->error));
	b->has_set_error = true;
	if (message)
		*message = STR_LIT("Injected by kavka lab inject.");
	if (records) /* librdkafka cannot parse null, the default */
		records->data = (const uint8_t *)"";
	for (unsigned i = 0; i < ARRAY_LEN(unknown_fields); i++) {
		const struct wire_field *field = field_named(b, to_struct, unknown_fields[i]);

		if (field)
			memset((char *)to + field->at, 0xff, wire_value_size(field)); /* -1 */
	}
}

static bool error_skips_top_level(const struct api *api, int16_t error)
{
	if (api->key == API_METADATA)
		return error != KERR_REBOOTSTRAP_REQUIRED;
	if (api->key == API_FETCH)
		return error != KERR_FETCH_SESSION_ID_NOT_FOUND &&
		       error != KERR_INVALID_FETCH_SESSION_EPOCH &&
		       error != KERR_FETCH_SESSION_TOPIC_ID_ERROR;
	return false;
}

bool error_response_is_supported(const struct api *api)
{
	return api->key != API_ALTER_REPLICA_LOG_DIRS;
}

void *error_response_new(const struct api *api, int16_t version, const void *request, int16_t error,
			 struct arena *arena)
{
	struct builder b = {.version = version, .error = error, .arena = arena};
	void *response = message_new(api->response, arena);

	if (error_skips_top_level(api, error))
		lists_fail(&b, api->response->body, response, api->request->body, request);
	else
		entry_fail(&b, api->response->body, response, api->request->body, request);
	if (!b.has_set_error)
		return NULL;
	return response;
}
