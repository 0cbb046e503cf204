/* The options that choose how records are printed, for decoding.h. */
#ifndef KAVKA_CMD_CLI_RECORDS_FORMATTER_OPTS_H
#define KAVKA_CMD_CLI_RECORDS_FORMATTER_OPTS_H

#include "cmd/cli/command.h"

#include "format/csv_format.h"

struct formatter_args {
	const char *format;
	bool is_pretty, prints_null;
	struct csv_format_options csv;
	/* Apache's options, whose rows are in the tables of the commands */
	const char *class_name, *config, *key_deserializer, *value_deserializer;
	struct opt_list properties;
};

/* The values of --output. */
#define FORMATTER_OUTPUT_WORDS "text table json csv hex base64 hexdump none"

/* For a command whose arguments have a `formatter` field. */
/* clang-format off */
#define OPTS_RECORD_FORMAT \
	{"format", OPT_STRING, AT(formatter.format), .arg = "format", .brief = 'f', \
	 .flags = OPT_OWN, .summary = "A format: %k key, %s value, %o offset, ...", \
	 .help = "Print records with a format string: %s value, %k key, %t topic, %p partition, " \
		 "%o offset, %T timestamp, %d date (UTC), %D local date, %h headers, %S %K " \
		 "lengths, %R length in binary, \\n \\t \\xHH."}, \
	{"pretty", OPT_FLAG, AT(formatter.is_pretty), .flags = OPT_OWN, \
	 .help = "Pretty-print JSON over multiple lines."}, \
	{"null", OPT_FLAG, AT(formatter.prints_null), .brief = 'Z', .flags = OPT_OWN, \
	 .help = "Print NULL for null keys and values; short for null.literal=NULL."}, \
	OPTS_CSV_OUTPUT
/* clang-format on */

#endif
