/* The set-up of every command that decodes, selects and formats records.
 *
 *	struct cat_args {
 *		struct registry_args registry;		// OPTS_DECODING
 *		struct selection_args selection;	// OPTS_SELECTION
 *		struct formatter_args formatter;	// OPTS_RECORD_FORMAT
 *	};
 *
 *	rc = decoding_init(&d, &options, &err);
 *	count = selector_run(d.selector, &view, &results, &err);
 *	rc = formatter_print(&d.formatter, &results[i], &err);
 *	decoding_fini(&d);
 *
 * The selector and the formatter share one decoder, so --key and --jq see what would be printed. */
#ifndef KAVKA_CMD_CLI_RECORDS_DECODING_H
#define KAVKA_CMD_CLI_RECORDS_DECODING_H

#include "cmd/cli/records/formatter_opts.h"
#include "cmd/cli/records/registry_opts.h"
#include "cmd/cli/records/selection_opts.h"

#include "format/formatter.h"
#include "selector/selector.h"

struct decoding_options {
	const struct cluster_args *cluster; /* whose settings may name a registry */
	const struct registry_args *registry;
	const struct selection_args *selection; /* NULL: all records */
	const struct formatter_args *formatter;
	const char *output;           /* one of FORMATTER_OUTPUT_WORDS; NULL: text */
	bool prints_key;              /* the default of print.key */
	bool greps_decoded;           /* as with --readable */
	bool is_stored;               /* the results go to a topic; see struct jq_options */
	bool (*is_interrupted)(void); /* NULL: signals_came() */

	/* for the console consumers of Apache and Confluent */
	bool is_apache;               /* its messages; a property may lack its key or value */
	const char *confluent_format; /* of confluent_format(); NULL: none */
};

struct decoding {
	struct formatter formatter;
	struct selector *selector; /* NULL: all records */

	/* private */
	struct props props;
	struct registry_args registry;
	struct selector_options selection;
	struct serde *serde, *display_serde;
	struct registry_args display_registry;
};

/* `d` must be zeroed, and borrows what the options point to. Warns about formatter properties
 * without effect. 0, E_USAGE, E_INVALID (an unknown formatter class or a bad property), E_NOT_FOUND
 * (libjq is not installed), or the error of reading --formatter-config. */
MUST_USE int decoding_init(struct decoding *d, const struct decoding_options *options,
			   struct err *err);
/* Also after a failed decoding_init(), or without one. */
void decoding_fini(struct decoding *d);

/* After decoding_init(): if a registry is configured, the formatter also decodes the keys and
 * values that have a schema id but no format. The selector still sees their bytes. */
void decoding_extend_display(struct decoding *d, const struct decoding_options *options);

/* Replaces the selector, which cannot run again once it was interrupted. */
MUST_USE int decoding_restart(struct decoding *d, struct err *err);

#endif
