/* Names the options that make serialized records readable, once. Part of decoding.h. */
#ifndef KAVKA_CMD_CLI_RECORDS_FORMAT_HINT_H
#define KAVKA_CMD_CLI_RECORDS_FORMAT_HINT_H

#include "format/formatter.h"

struct run;

struct format_hint {
	const struct run *run; /* NULL: no note is due */
	bool has_registry;
	unsigned record_count;
};

/* Before the record is printed. Fails only if printing it would, and with the same error. */
MUST_USE int format_hint_check(struct format_hint *h, const struct formatter *f,
			       const struct record_view *v, struct err *err);

#endif
