#include "load.h"
#include "measure.h"

#include "base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct values values_read(const char *path)
{
	struct values values = {0};
	FILE *file = fopen(path, "re");
	char *line = NULL;
	size_t cap = 0;

	if (!file)
		bench_die("%s: cannot be read", path);
	for (ssize_t len; (len = getline(&line, &cap, file)) > 0;) {
		values.items = xrealloc(values.items, (values.count + 1) * sizeof(*values.items));
		values.items[values.count++] =
			(struct slice){NULL, (uint8_t *)xstrdup(line), (size_t)len - 1};
	}
	free(line);
	fclose(file);
	if (values.count == 0)
		bench_die("%s: is empty", path);
	return values;
}

int64_t *offsets_parse(const char *list, size_t *count)
{
	int64_t *offsets = xcalloc(strlen(list) + 1, sizeof(*offsets));

	for (*count = 0; *list; ++*count) {
		char *end;

		offsets[*count] = strtoll(list, &end, 10);
		if (end == list)
			bench_die("invalid offset '%s'", list);
		list = end + strspn(end, ",");
	}
	return offsets;
}

void totals_add_latency(struct totals *t, uint64_t scheduled_us, double now)
{
	if (t->latency_count == t->latency_cap) {
		t->latency_cap = t->latency_cap ? t->latency_cap * 2 : 1 << 16;
		t->latencies = xrealloc(t->latencies, (size_t)t->latency_cap * sizeof(double));
	}
	t->latencies[t->latency_count++] = now - (double)scheduled_us / 1e6;
}

void totals_print(struct totals *t)
{
	printf("{\"seconds\": %.6f, ", bench_now() - t->start);
	if (t->latency_count > 0)
		bench_print_quantiles("latency_us", t->latencies, t->latency_count, ", ");
	printf("\"records\": %ld, \"bytes\": %" PRIu64 ", \"wire_bytes\": %" PRIu64 "}\n",
	       t->records, t->bytes, t->wire_bytes);
}
