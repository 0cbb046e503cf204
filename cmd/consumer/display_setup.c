#include "cmd/consumer/display_setup.h"

#include "cmd/cli/output.h"

#include "output/print.h"

#include <string.h>

static void display_check_format(const struct run *run, const char *format)
{
	if (!format || !word_in(FORMATTER_OUTPUT_WORDS, format, strlen(format)))
		return;
	output_warn(run, "--format %s prints the word '%s' for each record; did you mean --%s%s?",
		    format, format, strcmp(format, "json") == 0 ? "" : "output ", format);
}

void display_setup(const struct run *run, struct decoding *d,
		   const struct decoding_options *options)
{
	enum formatter_kind kind = d->formatter.kind;

	if (run->is_apache || options->confluent_format)
		return;
	display_check_format(run, options->formatter->format);
	if (print_to_terminal() &&
	    (kind == FORMAT_DEFAULT || kind == FORMAT_TABLE || kind == FORMAT_TEMPLATE))
		decoding_extend_display(d, options);
}
