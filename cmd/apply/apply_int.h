/* Code shared by kavka export and kavka apply. */
#ifndef KAVKA_CMD_APPLY_APPLY_INT_H
#define KAVKA_CMD_APPLY_APPLY_INT_H

#include "cmd/cli/command.h"
#include "cmd/cli/terminal/progress.h"

#include "spec/spec.h"

struct spec_selection_args {
	struct opt_list topics, sections;
};

/* Shared option rows, for a command whose arguments have a `selection` field. */
#define OPTS_SELECTION \
	{"topic", \
	 OPT_LIST, \
	 AT(selection.topics), \
	 .arg = "pattern", \
	 .brief = 't', \
	 .complete = COMPLETE_TOPIC, \
	 .summary = "Only the topics that match, and their ACLs", \
	 .help = "Only the topics that match this regular expression, and their ACLs; may be " \
		 "repeated."}, \
		{"only", \
		 OPT_LIST, \
		 AT(selection.sections), \
		 .arg = "sections", \
		 .complete = COMPLETE_WORDS, \
		 .words = "topics acls quotas brokers", \
		 .summary = "Sections: topics, acls, quotas, brokers", \
		 .help = "Only these sections, separated by commas: topics, acls, quotas, " \
			 "brokers."}

/* Fills the query's sections and pattern. E_USAGE. */
MUST_USE int selection_parse(const struct spec_selection_args *args, struct arena *arena,
			     struct spec_query *query, struct err *err);
/* Names the items of --topic that match neither a topic nor a topic ACL of the spec, with
 * `has_json` also on stdout. Returns whether all match. */
bool selection_check(const struct spec_selection_args *args, struct run *run,
		     const struct spec *spec, bool has_json);

/* Shows the library's progress on the progress line. */
struct step_line {
	struct spec_progress hook;
	struct progress progress;
	bool is_started;
};

void step_line_init(struct step_line *line);
/* Erases the line; the next report starts another. */
void step_line_end(struct step_line *line);

#endif
