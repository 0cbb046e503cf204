#include "base/text_list.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define TEXT_LIST_BYTES_MIN 16

struct text_list text_list_of(struct arena *a, const char *separator)
{
	return (struct text_list){.arena = a,
				  .separator = separator,
				  .text = arena_zalloc(a, TEXT_LIST_BYTES_MIN),
				  .cap = TEXT_LIST_BYTES_MIN};
}

void text_list_add(struct text_list *l, const char *fmt, ...)
{
	size_t start = l->len + (l->count > 0 ? strlen(l->separator) : 0), end;
	va_list args;
	int len;

	va_start(args, fmt);
	len = vsnprintf(NULL, 0, fmt, args);
	va_end(args);
	assert(len >= 0);
	end = start + (size_t)len;
	if (end >= l->cap) {
		l->cap = end * 2;
		l->text = memcpy(arena_alloc(l->arena, l->cap), l->text, l->len);
	}
	memcpy(l->text + l->len, l->separator, start - l->len);
	va_start(args, fmt);
	vsnprintf(l->text + start, l->cap - start, fmt, args);
	va_end(args);
	l->len = end;
	l->count++;
}
