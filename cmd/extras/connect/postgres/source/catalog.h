/* The source's queries of PostgreSQL's catalog. Errors are those of libpq.h. */
#ifndef KAVKA_CMD_CONNECT_POSTGRES_SOURCE_CATALOG_H
#define KAVKA_CMD_CONNECT_POSTGRES_SOURCE_CATALOG_H

#include "cmd/extras/connect/postgres/libpq.h"
#include "cmd/extras/connect/postgres/source/table.h"

struct cdc_listed {
	const char *id; /* "schema.name" */
	const char *schema, *name;
	const char *quoted; /* for SQL */
	uint32_t oid;
	size_t rank; /* for the caller */
};

struct cdc_listing {
	struct cdc_listed *items;
	size_t count;
};

/* The tables that the config captures, in `arena`, in no particular order. */
MUST_USE int cdc_catalog_list(struct pg *pg, const struct cdc_config *config, struct arena *arena,
			      struct cdc_listing *out, struct err *err);
/* The oids of the listed tables as an array literal. */
const char *cdc_listing_oids(const struct cdc_listing *listing, struct arena *arena);
/* For such an array of tables that the connection's transaction has locked: E_AGAIN if one was
 * rewritten or renamed between its snapshot and the lock. */
MUST_USE int cdc_catalog_check_unaltered(struct pg *pg, const char *oids, struct err *err);

/* Completes the table's columns, or reads all of them if it has none. The table may have changed
 * since pgoutput described it: a column that is gone is optional and has no default, and a
 * table that is gone is described by the one that has its name now. */
MUST_USE int cdc_catalog_describe(struct pg *pg, const struct cdc_config *config,
				  struct cdc_table *table, struct err *err);

/* pg_quote_identifier() and pg_quote_literal() into an arena. */
const char *cdc_quote_identifier(struct arena *arena, const char *name);
const char *cdc_quote_literal(struct arena *arena, struct str text);

#endif
