#include "cluster/ids.h"

#include "base/order.h"
#include "base/text_list.h"

#include <stdlib.h>
#include <string.h>

bool ids_have(struct ids ids, int32_t id)
{
	for (int32_t i = 0; i < ids.count; i++)
		if (ids.items[i] == id)
			return true;
	return false;
}

int32_t ids_index(struct ids ids, int32_t id)
{
	int32_t index = 0;

	while (index < ids.count && ids.items[index] != id)
		index++;
	assert(index < ids.count);
	return index;
}

bool ids_contain(struct ids ids, struct ids subset)
{
	for (int32_t i = 0; i < subset.count; i++)
		if (!ids_have(ids, subset.items[i]))
			return false;
	return true;
}

bool ids_same_set(struct ids a, struct ids b)
{
	return a.count == b.count && ids_contain(a, b);
}

bool ids_same(struct ids a, struct ids b)
{
	for (int32_t i = 0; i < a.count && i < b.count; i++)
		if (a.items[i] != b.items[i])
			return false;
	return a.count == b.count;
}

void ids_add(struct ids *ids, int32_t id)
{
	if (!ids_have(*ids, id))
		ids->items[ids->count++] = id;
}

void ids_remove(struct ids *ids, int32_t id)
{
	for (int32_t i = ids_index(*ids, id) + 1; i < ids->count; i++)
		ids->items[i - 1] = ids->items[i];
	ids->count--;
}

void ids_sort(struct ids ids)
{
	if (ids.count > 1)
		qsort(ids.items, (size_t)ids.count, sizeof(*ids.items), int32_order);
}

struct ids ids_without(struct arena *arena, struct ids a, struct ids b)
{
	struct ids left = {arena_array(arena, (size_t)a.count + 1, sizeof(int32_t)), 0};

	for (int32_t i = 0; i < a.count; i++)
		if (!ids_have(b, a.items[i]))
			left.items[left.count++] = a.items[i];
	return left;
}

struct ids ids_union(struct arena *arena, struct ids a, struct ids b)
{
	size_t room = (size_t)a.count + (size_t)b.count + 1;
	struct ids both = {arena_array(arena, room, sizeof(int32_t)), 0};

	for (int32_t i = 0; i < a.count; i++)
		ids_add(&both, a.items[i]);
	for (int32_t i = 0; i < b.count; i++)
		ids_add(&both, b.items[i]);
	return both;
}

struct ids ids_dup(struct arena *arena, struct ids ids)
{
	if (ids.count > 0)
		ids.items = arena_memdup(arena, ids.items, (size_t)ids.count * sizeof(int32_t));
	return ids;
}

const char *ids_text(struct arena *arena, struct ids ids)
{
	struct text_list list = text_list_of(arena, ",");

	for (int32_t i = 0; i < ids.count; i++)
		text_list_add(&list, "%d", ids.items[i]);
	return list.text;
}

int32_t ids_twice(struct ids ids)
{
	for (int32_t i = 0; i < ids.count; i++)
		if (ids_have((struct ids){ids.items, i}, ids.items[i]))
			return ids.items[i];
	return -1;
}

int ids_parse(struct arena *arena, const char *text, struct ids *out, struct err *err)
{
	int32_t twice;

	*out = (struct ids){arena_array(arena, strlen(text) + 2, sizeof(int32_t)), 0};
	for (bool more = true; more;) {
		size_t len = strcspn(text, ",");
		char *end;
		long id = strtol(text, &end, 10);

		if (end != text + len || len == 0 || id < 0 || id > INT32_MAX)
			return err_set(err, E_USAGE, "For input string: \"%.*s\"", (int)len, text);
		out->items[out->count++] = (int32_t)id;
		more = text[len] == ',';
		text += len + more;
	}
	twice = ids_twice(*out);
	if (twice >= 0)
		return err_set(err, E_USAGE, "Broker list contains duplicate entries: [%d]", twice);
	return 0;
}
