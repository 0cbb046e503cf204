/* --generate: records from templates for the value, the key and each header's value. */
#ifndef KAVKA_CMD_PRODUCER_GENERATING_H
#define KAVKA_CMD_PRODUCER_GENERATING_H

#include "generator/generator.h"

struct producing;

struct generating {
	struct generator *value, *key; /* NULL: not generated */
	struct generator **headers;    /* one for each fixed header of the maker */
	size_t header_count;
	int64_t seed;
	int64_t count; /* 0: until a signal */
};

/* After record_maker_init(); does nothing without --generate. 0 or E_USAGE. */
MUST_USE int generating_init(struct producing *p, struct err *err);
void generating_fini(struct generating *g);
/* Sends the records. 0, E_INTERRUPTED, or what sending fails with. */
MUST_USE int generating_run(struct producing *p, struct err *err);

#endif
