/* What all benchmark programs share. */
#ifndef KAVKA_TESTS_BENCH_MEASURE_H
#define KAVKA_TESTS_BENCH_MEASURE_H

/* Prints one line and exits with status 1. */
__attribute__((noreturn)) void bench_die(const char *fmt, ...);
/* Seconds of the monotonic clock, which all processes share. */
double bench_now(void);
/* Sorts `count` (> 0) durations in seconds. Prints their quantiles in microseconds as the JSON
 * member `name`, followed by `end`. */
void bench_print_quantiles(const char *name, double *values, long count, const char *end);

#endif
