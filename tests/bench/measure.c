#include "measure.h"

#include "base/clock.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

void bench_die(const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	vfprintf(stderr, fmt, args);
	va_end(args);
	fputc('\n', stderr);
	exit(1);
}

double bench_now(void)
{
	return (double)clock_mono_us() / 1e6;
}

static int compare(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;

	return (x > y) - (x < y);
}

void bench_print_quantiles(const char *name, double *values, long count, const char *end)
{
	qsort(values, (size_t)count, sizeof(*values), compare);
	printf("\"%s\": {\"p50\": %.0f, \"p99\": %.0f, \"p999\": %.0f, \"max\": %.0f}%s", name,
	       values[count / 2] * 1e6, values[count * 99 / 100] * 1e6,
	       values[count * 999 / 1000] * 1e6, values[count - 1] * 1e6, end);
}
