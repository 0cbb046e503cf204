#include "jq/jq_memo.h"

#include "base/map.h"
#include "base/mem.h"
#include "jq/jq_syntax.h"

#include <stdlib.h>

/* Together they fit a processor's second-level cache. */
#define MEMO_SLOT_COUNT 1024
#define MEMO_SLOT_BYTES 248

/* An input has one slot, by its hash, and replaces what is there. */
struct jq_memo {
	struct memo_slot {
		enum jq_verdict verdict;
		uint8_t input_len, text_len;
		char bytes[MEMO_SLOT_BYTES]; /* the input, then the text */
	} slots[MEMO_SLOT_COUNT];
};

struct jq_memo *jq_memo_new(const char *program)
{
	if (strchr(program, '$') || jq_syntax_may_call(program, "now debug stderr"))
		return NULL;
	return xcalloc(1, sizeof(struct jq_memo));
}

void jq_memo_free(struct jq_memo *memo)
{
	free(memo);
}

enum jq_verdict jq_memo_get(const struct jq_memo *memo, struct str input, struct str *text)
{
	if (input.len > MEMO_SLOT_BYTES)
		return JQ_UNDECIDED;

	const struct memo_slot *slot =
		&memo->slots[hash_bytes(input.data, input.len) % MEMO_SLOT_COUNT];

	if (!str_eq(input, (struct str){slot->bytes, slot->input_len}))
		return JQ_UNDECIDED;
	*text = (struct str){slot->bytes + slot->input_len, slot->text_len};
	return slot->verdict;
}

void jq_memo_put(struct jq_memo *memo, struct str input, enum jq_verdict verdict, struct str text)
{
	if (input.len + text.len > MEMO_SLOT_BYTES)
		return;

	struct memo_slot *slot = &memo->slots[hash_bytes(input.data, input.len) % MEMO_SLOT_COUNT];

	slot->verdict = verdict;
	slot->input_len = (uint8_t)input.len;
	slot->text_len = (uint8_t)text.len;
	memcpy(slot->bytes, input.data, input.len);
	if (text.len > 0)
		memcpy(slot->bytes + input.len, text.data, text.len);
}
