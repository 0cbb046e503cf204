/* What client.c and client_rdkafka.c share: their arguments and their result. */
#ifndef KAVKA_TESTS_BENCH_LOAD_H
#define KAVKA_TESTS_BENCH_LOAD_H

#include "base/buf.h"

#define KEY_COUNT 100000
#define RECORDS_PER_POLL 64
#define SILENCE_S 120

struct values {
	struct slice *items;
	size_t count;
};

struct totals {
	long records;
	uint64_t bytes, wire_bytes; /* of keys and values; of Fetch responses */
	double start;
	double *latencies;
	long latency_count, latency_cap;
};

/* The lines of a file, kept until the process exits. */
struct values values_read(const char *path);
/* Gives the numbers of a comma-separated list. */
int64_t *offsets_parse(const char *list, size_t *count);
void totals_add_latency(struct totals *t, uint64_t scheduled_us, double now);
/* As one JSON line. */
void totals_print(struct totals *t);

#endif
