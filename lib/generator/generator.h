/* Test data, described in one of two notations:
 *
 * - A template: text with placeholders such as {{seq}}, {{int 1 100}} and {{uuid}}, which
 *   kavka-producer(1) lists. The texts depend only on the template and the seed, on every machine,
 *   except where the template refers to the current time.
 * - An Avro schema with "arg.properties", as docs/connect/datagen.md describes them. The texts are
 *   JSON for avro_write(), with the values that Confluent's Avro Random Generator 0.4 gives for the
 *   same seed. */
#ifndef KAVKA_GENERATOR_GENERATOR_H
#define KAVKA_GENERATOR_GENERATOR_H

#include "base/buf.h"
#include "base/err.h"

struct avro_schema;
struct generator;
struct java_random;

/* `now_ms` is the base of relative times. NULL with E_USAGE in `err`, naming the placeholder. */
struct generator *generator_new(const char *template, uint64_t seed, int64_t now_ms,
				struct err *err);
/* Borrows `random` until it is freed, and reads the files of options that the schema names.
 * Iterations continue as after `skipped_count` texts. NULL with E_INVALID, naming the field. */
struct generator *generator_new_avro(const struct avro_schema *schema, struct java_random *random,
				     int64_t skipped_count, struct err *err);
void generator_free(struct generator *g); /* NULL is fine */

bool generator_uses_key(const struct generator *g);

/* The next text, borrowed until the next call. `key` stands for {{key}}, `now_ms` for {{now}}.
 * Null if a schema's value is too large, or its regex finds no string of the required length. */
struct str generator_next(struct generator *g, struct str key, int64_t now_ms);

/* Reads a schema or options. Gives the bytes in `arena`. E_INVALID unless `path` is a regular file
 * of at most 16 MiB, with E_NOT_FOUND in its place if there is no such file. */
MUST_USE int generator_read_file(struct arena *arena, const char *path, struct str *out,
				 struct err *err);

#endif
