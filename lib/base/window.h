/* The number of bytes that a link carries in a target time, estimated from completed requests.
 * Producers, consumers and followers size their requests by it: small ones give prompt results on a
 * slow link, and large ones keep a fast but distant link busy. */
#ifndef KAVKA_BASE_WINDOW_H
#define KAVKA_BASE_WINDOW_H

#include <stddef.h>
#include <stdint.h>

/* The initial and the smallest window: two seconds at 1 Mbit/s. */
#define WINDOW_BYTES_MIN ((size_t)256 * 1024)
#define WINDOW_BYTES_MAX ((size_t)INT32_MAX)
/* The target for a fetch: long enough that the idle round trip after it is cheap. */
#define WINDOW_FETCH_MS 5000

struct window {
	int64_t target_ms;
	size_t bytes;
};

void window_init(struct window *w, int64_t target_ms);
/* Records that `bytes` were transferred in `elapsed_ms`. */
void window_update(struct window *w, size_t bytes, int64_t elapsed_ms);

#endif
