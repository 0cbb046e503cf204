#include "schema/internal_record.h"

#include "wire/batch.h"
#include "wire/json.h"

bool internal_record_family(struct str topic, enum record_family *family)
{
	static const char *const topics[] = {[RECORDS_GROUP] = "__consumer_offsets",
					     [RECORDS_TXN] = "__transaction_state",
					     [RECORDS_SHARE] = "__share_group_state"};

	for (enum record_family i = RECORDS_GROUP; i <= RECORDS_SHARE; i++) {
		if (!str_is(topic, topics[i]))
			continue;
		if (family)
			*family = i;
		return true;
	}
	return false;
}

const struct record_type *internal_record_type(enum record_family family, const struct record *r)
{
	return r->key.len < 2 ? NULL : record_type_by_number(family, (int16_t)be16(r->key.data));
}

void internal_record_name_state(json_t *data)
{
	static const char *const names[] = {
		"Empty",          "Ongoing",       "PrepareCommit", "PrepareAbort",
		"CompleteCommit", "CompleteAbort", "Dead",          "PrepareEpochFence",
	};
	int state = (int)json_integer_value(json_object_get(data, "transactionStatus"));
	bool is_known = state >= 0 && state < (int)ARRAY_LEN(names);

	json_object_set_new(data, "transactionStatus",
			    is_known ? json_string(names[state]) : json_sprintf("%d", state));
}

json_t *internal_record_json(const struct record_type *type, const struct record *r,
			     enum serde_part part, bool names_state, struct err *err)
{
	const bool is_key = part == SERDE_KEY;
	const struct message_desc *desc = is_key ? type->key : type->value;
	const struct slice bytes = is_key ? r->key : r->value;

	if (!bytes.data)
		return json_null();
	if (bytes.len < 2) {
		err_set(err, E_MALFORMED, "value is too short");
		return NULL;
	}

	/* A key begins with its type, and a value with its version. */
	const int16_t head = (int16_t)be16(bytes.data), version = (int16_t)(is_key ? 0 : head);
	const struct slice body = {.data = bytes.data + 2, .len = bytes.len - 2};
	json_t *data = NULL;
	struct arena arena;

	arena_init(&arena);

	void *message = message_new(desc, &arena);

	if (message_decode(desc, version, body, NULL, &arena, message, err) == 0)
		data = message_to_json(desc, version, message, 0, err);
	arena_fini(&arena);
	if (!data)
		return NULL;
	if (names_state && desc == &transaction_log_value_desc)
		internal_record_name_state(data);
	return json_pack("{s:i,s:o}", is_key ? "type" : "version", head, "data", data);
}
