/* The options that select records, for decoding.h. */
#ifndef KAVKA_CMD_CLI_RECORDS_SELECTION_OPTS_H
#define KAVKA_CMD_CLI_RECORDS_SELECTION_OPTS_H

#include "cmd/cli/command.h"

struct selection_args {
	const char *grep, *grep_key, *jq;
	struct opt_list keys, has_headers, grep_headers;
	bool keeps_escapes;
	bool greps_unescaped; /* the default, except under Apache's names */
};

#define SELECTION_OPT_NAMES \
	"key grep grep-key has-header grep-header no-grep-unescaped grep-unescaped jq"

/* For a command whose arguments have a `selection` field. */
/* clang-format off */
#define OPTS_SELECTION \
	OPTS_SELECTION_WITH("Filter or transform values with jq", \
			    "Run a jq expression on each value: a condition selects records, and " \
			    "the results of any other expression replace the value.")
/* The same, for a command that prints no values. */
#define OPTS_COUNTED_SELECTION \
	OPTS_SELECTION_WITH("Only records that pass this jq test", \
			    "Select records for which a result of this jq expression is neither " \
			    "false nor null. It does not change the value.")
#define OPTS_SELECTION_WITH(jq_summary, jq_help) \
	{"key", OPT_LIST, AT(selection.keys), .arg = "key", .brief = 'k', \
	 .flags = OPT_OWN | OPT_STRICT_BRIEF, \
	 .summary = "Only records with this key", \
	 .help = "Select records with exactly this key; may be repeated for any of several."}, \
	{"grep", OPT_STRING, AT(selection.grep), .arg = "regex", .flags = OPT_OWN, \
	 .summary = "Only records whose value matches", \
	 .help = "Select records whose value matches this regular expression (PCRE2, " \
		 "unanchored)."}, \
	{"grep-key", OPT_STRING, AT(selection.grep_key), .arg = "regex", .flags = OPT_OWN, \
	 .help = "Select records whose key matches this regular expression."}, \
	{"has-header", OPT_LIST, AT(selection.has_headers), .arg = "name[=value]", \
	 .flags = OPT_OWN, \
	 .help = "Select records that have this header, optionally with exactly this value; may " \
		 "be repeated."}, \
	{"grep-header", OPT_LIST, AT(selection.grep_headers), .arg = "name=regex", \
	 .flags = OPT_OWN, \
	 .help = "Select records with a header of this name whose value matches; may be " \
		 "repeated."}, \
	{"grep-unescaped", OPT_FLAG, AT(selection.greps_unescaped), \
	 .flags = OPT_OWN | OPT_OLD, .needs = "grep grep-key grep-header", \
	 .help = "Also match JSON with its escaped letters and slashes decoded."}, \
	{"no-grep-unescaped", OPT_FLAG, AT(selection.keeps_escapes), \
	 .flags = OPT_OWN, .needs = "grep grep-key grep-header", \
	 .summary = "Do not decode the escapes of JSON", \
	 .help = "Match the regular expressions only against JSON as it is written, without " \
		 "decoding its escaped letters and slashes."}, \
	{"jq", OPT_STRING, AT(selection.jq), .arg = "expression", .flags = OPT_OWN, \
	 .summary = jq_summary, .help = jq_help}
/* clang-format on */

#endif
