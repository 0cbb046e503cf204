/* Ascending orders for qsort() and bsearch(). That of strs is str_order() in buf.h. */
#ifndef KAVKA_BASE_ORDER_H
#define KAVKA_BASE_ORDER_H

#include <stdint.h>
#include <string.h>

static inline int int32_order(const void *a, const void *b)
{
	int32_t x = *(const int32_t *)a, y = *(const int32_t *)b;

	return (x > y) - (x < y);
}

static inline int int64_order(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return (x > y) - (x < y);
}

/* Of pointers to C strings, bytewise. */
static inline int text_order(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
