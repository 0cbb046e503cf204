/* Random Connect schemas whose names and tags collide are either refused before anything would be
 * registered, or their values come back unchanged from Avro and Protobuf. */
#include "base/rng.h"
#include "cmd/extras/connect/convert/protobuf.h"
#include "schema/protobuf.h"
#include "unit/support.h"

#include <stdio.h>

#define CASE_COUNT 2000
#define FIELDS_MAX 4
#define DEPTH 3

struct trial {
	struct rng rng;
	struct confluent_call call;
	bool is_protobuf;
};

static const char *const type_names[] = {
	NULL,  "A",      "A",      "n.A",    ".A",      "m.A",    "A2",    "AMessage",
	"n.B", "AEntry", "string", "n.long", "message", "option", "group", "google",
};
static const char *const field_names[] = {"key", "value", "A", "A2", "AEntry", "option"};

static size_t pick(struct trial *t, size_t count)
{
	return (size_t)rng_below(&t->rng, count);
}

/* `may_repeat`: Protobuf has no array or map directly within another. */
static const struct data_schema *random_schema(struct trial *t, int depth, bool may_repeat)
{
	static const enum data_type types[] = {DATA_INT8,   DATA_INT64,  DATA_STRING, DATA_STRUCT,
					       DATA_STRUCT, DATA_STRUCT, DATA_ARRAY,  DATA_MAP};
	size_t type_count = depth == 0 ? 3 : may_repeat ? ARRAY_LEN(types) : 6;
	struct data_schema draft = {.type = depth == DEPTH ? DATA_STRUCT
							   : types[pick(t, type_count)],
				    .is_optional = pick(t, 2)};
	struct data_field fields[FIELDS_MAX];

	if (data_type_is_container(draft.type))
		draft.name = str_of(type_names[pick(t, ARRAY_LEN(type_names))]);
	if (draft.type == DATA_INT64 && pick(t, 2))
		draft.name = str_of(data_logical_name(DATA_TIMESTAMP));
	if (t->is_protobuf && pick(t, 8) == 0)
		confluent_add_parameter(
			&t->call, &draft, STR_LIT(PROTOBUF_DATA_TAG),
			str_of(arena_printf(t->call.arena, "%zu", 1 + pick(t, FIELDS_MAX))));
	if (draft.type == DATA_MAP)
		draft.key = random_schema(t, 0, false);
	if (draft.type == DATA_MAP || draft.type == DATA_ARRAY)
		draft.value = random_schema(t, depth - 1, !t->is_protobuf);
	if (draft.type == DATA_STRUCT) {
		size_t first = pick(t, 2) ? 0 : pick(t, ARRAY_LEN(field_names));

		draft.fields = fields;
		draft.field_count = 1 + pick(t, FIELDS_MAX);
		for (size_t i = 0; i < draft.field_count; i++) {
			fields[i].name = str_of(field_names[(first + i) % ARRAY_LEN(field_names)]);
			fields[i].schema = random_schema(t, depth - 1, true);
		}
	}
	return data_schema_intern(t->call.pool, &draft);
}

static struct data_value random_value(struct trial *t, const struct data_schema *schema)
{
	size_t count = schema->type == DATA_STRUCT ? schema->field_count : 2;
	struct data_value *items;

	if (schema->type == DATA_STRING)
		return data_value_string(schema, str_of(field_names[pick(t, 2)]));
	if (!data_type_is_container(schema->type))
		return data_value_integer(schema, (int64_t)pick(t, 100));
	items = arena_array(t->call.arena, count, sizeof(*items));
	for (size_t i = 0; i < count; i++) {
		const struct data_schema *part =
			i == 0 && schema->key ? schema->key : schema->value;

		if (schema->type == DATA_STRUCT)
			part = schema->fields[i].schema;
		items[i] = random_value(t, part);
		if (schema->type == DATA_STRUCT && part->is_optional && !part->value &&
		    pick(t, 4) == 0)
			items[i] = data_value_null(part);
	}
	return (struct data_value){schema, schema->type, .items = items, .count = count};
}

/* Names of types and tags may differ. */
static bool is_same(const struct data_value *a, const struct data_value *b)
{
	if (a->type != b->type || data_value_logical(a) != data_value_logical(b))
		return false;
	if (!data_type_is_container(a->type))
		return a->type == DATA_NULL || (a->type == DATA_STRING ? str_eq(a->bytes, b->bytes)
								       : a->integer == b->integer);
	if (a->count != b->count)
		return false;
	for (size_t i = 0; i < a->count; i++) {
		if (!is_same(&a->items[i], &b->items[i]) ||
		    (a->type == DATA_STRUCT &&
		     !str_eq(a->schema->fields[i].name, b->schema->fields[i].name)))
			return false;
	}
	return true;
}

static bool comes_back(struct trial *t, const struct confluent_format *format, const char *text,
		       const struct data_value *value)
{
	struct protobuf_schema *protobuf = t->is_protobuf ? protobuf_schema_new() : NULL;
	struct avro_schema *avro = avro_schema_new();
	struct confluent_root root = {.avro = avro};
	struct data_value back = {0};
	const void *plan = NULL;
	struct out bytes;
	bool is_back;
	int rc = protobuf ? protobuf_schema_add(protobuf, NULL, text, t->call.err)
			  : avro_schema_add(avro, str_of(text), t->call.err);

	if (rc == 0 && protobuf) {
		protobuf_schema_link(protobuf);
		root.message = protobuf_schema_find(protobuf, (const int32_t[]){0}, 1);
	}
	out_init(&bytes, CONVERT_BYTES_MAX);
	is_back = rc == 0 && format->write(&t->call, root, value, &bytes) == 0 &&
		  format->plan(&t->call, root, 0, &plan) == 0 &&
		  format->read(&t->call, plan, (struct slice){.data = bytes.data, .len = bytes.len},
			       &back) == 0 &&
		  is_same(value, &back);
	out_fini(&bytes);
	protobuf_schema_free(protobuf);
	avro_schema_free(avro);
	return is_back;
}

static void check_format(const struct confluent_format *format, const char *refusal)
{
	const struct confluent_options options = {
		.has_metadata = true, .uses_optional = true, .declares_optional = true};
	size_t refused_count = 0, wrong_count = 0;

	for (unsigned seed = 0; seed < CASE_COUNT; seed++) {
		struct err err = {0};
		struct arena arena;
		struct trial t = {.call = {&options, data_schema_pool_new(), &arena, &err},
				  .is_protobuf = format->kind == SCHEMA_PROTOBUF};
		struct data_value value;
		const char *name;
		struct out text;
		bool is_refused;

		arena_init(&arena);
		rng_init(&t.rng, seed);
		value = random_value(&t, random_schema(&t, DEPTH, false));
		out_init(&text, CONVERT_BYTES_MAX);
		is_refused = format->describe(&t.call, value.schema, &text, &name) < 0;
		out_byte(&text, '\0');
		refused_count += is_refused;
		if (is_refused ? !strstr(err.text, refusal)
			       : !comes_back(&t, format, (const char *)text.data, &value)) {
			fprintf(stderr, "seed %u: %s\n", seed, err.text[0] ? err.text : "changed");
			wrong_count++;
		}
		out_fini(&text);
		data_schema_pool_free(t.call.pool);
		arena_fini(&arena);
	}
	assert_int_equal(wrong_count, 0);
	assert_true(refused_count < CASE_COUNT * 2 / 3);
}

static void avro_round_trips(UNUSED void **state)
{
	check_format(&(struct confluent_format){SCHEMA_AVRO, confluent_avro_describe,
						confluent_avro_write, confluent_avro_plan,
						confluent_avro_read},
		     " named ");
}

static void protobuf_round_trips(UNUSED void **state)
{
	check_format(&(struct confluent_format){SCHEMA_PROTOBUF, confluent_protobuf_describe,
						confluent_protobuf_write, confluent_protobuf_plan,
						confluent_protobuf_read},
		     "have the tag");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(avro_round_trips),
		cmocka_unit_test(protobuf_round_trips),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
