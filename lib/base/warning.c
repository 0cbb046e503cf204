#include "warning.h"

#include "map.h"
#include "mem.h"
#include "say.h"
#include "say_hidden.h"
#include "say_int.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Warnings that are remembered. The oldest makes room, and can then be given again. */
#define GIVEN_MAX 1024
/* A short hidden value is replaced by a longer word. */
#define REDACTION_BYTES 256

static pthread_mutex_t given_mutex = PTHREAD_MUTEX_INITIALIZER;
static uint64_t given[GIVEN_MAX];
static size_t given_count;

static _Thread_local struct warning_sink sink;

/* Remembers `key`, and returns whether it was new. */
static bool warning_is_first(uint64_t key)
{
	bool is_first = true;

	pthread_mutex_lock(&given_mutex);
	for (size_t i = 0; is_first && i < MIN(given_count, (size_t)GIVEN_MAX); i++)
		is_first = given[i] != key;
	if (is_first)
		given[given_count++ % GIVEN_MAX] = key;
	pthread_mutex_unlock(&given_mutex);
	return is_first;
}

void warning_at(unsigned kind, const char *place, const char *fmt, ...)
{
	const bool is_notice = kind == WARN_NOTICE;
	va_list args;
	char *text;

	if (!say_enabled(SAY_WARN) || ((kind & WARN_ONCE) && !warning_is_first((uintptr_t)fmt)))
		return;
	va_start(args, fmt);

	int len = vasprintf(&text, fmt, args);

	va_end(args);
	if (len < 0)
		abort();
	if (!(kind & WARN_DISTINCT) || warning_is_first(hash_bytes(text, (size_t)len))) {
		size_t size = (size_t)len + REDACTION_BYTES;

		text = xrealloc(text, size);
		say_redact(text, size, fmt);
		if (sink.print && say_is_plain())
			sink.print(sink.ctx, is_notice, text);
		else if (!is_notice || say_enabled(SAY_INFO))
			say_text(is_notice ? SAY_INFO : SAY_WARN, place, fmt, text);
	}
	free(text);
}

void warning_forget(void)
{
	pthread_mutex_lock(&given_mutex);
	given_count = 0;
	pthread_mutex_unlock(&given_mutex);
}

struct warning_sink warning_redirect(struct warning_sink to)
{
	struct warning_sink previous = sink;

	sink = to;
	return previous;
}
