/* A log file as a second destination for the lines of say.h.
 *
 * At SAY_COPY_BYTES_MAX the file is renamed to PATH.1, replacing the previous one. Several
 * processes may share a file, as the brokers of one installation do. A file that is also stderr
 * gets no copy, and is not rotated. */
#ifndef KAVKA_BASE_SAY_COPY_H
#define KAVKA_BASE_SAY_COPY_H

#include "base/err.h"

#include <stddef.h>

#define SAY_COPY_BYTES_MAX (64 << 20)

/* Appends every later line to `path` too. Call it once, before threads start. Returns 0, -errno. */
MUST_USE int say_copy_open(const char *path, struct err *err);

/* For say.c, which serializes the calls. Does nothing unless a file is open. */
void say_copy_write(const char *line, size_t len);

#endif
