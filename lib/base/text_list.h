/* Joins formatted items with a separator, in linear time and memory.
 *
 *	struct text_list names = text_list_of(a, ", ");
 *	text_list_add(&names, "%.*s-%d", STR(topic), partition);	// for each item
 *	print_text("%s\n", names.text);
 *
 * The text lives in the arena and needs no cleanup. */
#ifndef KAVKA_BASE_TEXT_LIST_H
#define KAVKA_BASE_TEXT_LIST_H

#include "base/arena.h"

struct text_list {
	struct arena *arena;
	const char *separator;
	char *text;   /* always terminated */
	size_t count; /* of items */
	size_t len, cap;
};

struct text_list text_list_of(struct arena *a, const char *separator);
void text_list_add(struct text_list *l, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif
