/* Templates have their sections in the order of mdoc(7), which puts the examples last. A reader
 * wants them first, so a command's page is rearranged:
 *
 *	DESCRIPTION	its first paragraph
 *	USAGE EXAMPLES	those of the help, then the template's; mdoc fixes the place of "EXAMPLES"
 *	OPTIONS
 *	DETAILS		the rest of the description
 *
 * The other sections follow unchanged. */
#include "cmd/cli/command.h"
#include "cmd/cli/help/man.h"

#include "base/affix.h"

#include <string.h>

/* In the order of the output. */
enum page_part {
	PART_HEAD,
	PART_INTRO,
	PART_EXAMPLES,
	PART_OPTIONS,
	PART_DETAILS,
	PART_REST,
	PART_COUNT
};

static void page_split(const char *page, struct out parts[PART_COUNT])
{
	enum page_part part = PART_HEAD;
	int depth = 0; /* of lists and displays */

	while (*page) {
		struct str line = {.data = page, .len = strcspn(page, "\n")};

		page += line.len + (page[line.len] == '\n');
		depth += text_starts_with(line.data, ".Bl") || text_starts_with(line.data, ".Bd");
		depth -= text_starts_with(line.data, ".El") || text_starts_with(line.data, ".Ed");
		if (str_is(line, ".Sh EXAMPLES")) {
			part = PART_EXAMPLES;
			continue;
		}
		if (str_is(line, ".Sh DESCRIPTION")) {
			part = PART_INTRO;
		} else if (str_is(line, ".Sh OPTIONS")) {
			part = PART_OPTIONS;
		} else if (text_starts_with(line.data, ".Sh ") && part != PART_HEAD) {
			part = PART_REST;
		} else if (part == PART_INTRO && depth == 0 &&
			   (str_is(line, ".Pp") || text_starts_with(line.data, ".Ss "))) {
			part = PART_DETAILS;
			out_text(&parts[part], ".Sh DETAILS\n");
			if (str_is(line, ".Pp"))
				continue;
		}
		out_printf(&parts[part], "%.*s\n", STR(line));
	}
}

static void page_write_examples(struct out *out, const struct command *c, const struct out *own)
{
	out_text(out, ".Sh USAGE EXAMPLES\n.Bd -literal -offset indent\n");
	for (const struct example *e = c->examples; e && e->line; e++) {
		out_text(out, "# ");
		man_text(out, e->comment);
		out_text(out, "\n$ ");
		man_text(out, e->line);
		out_byte(out, '\n');
	}
	out_text(out, ".Ed\n");
	/* A display brings its own vertical space. */
	if (own->len > 3 && memcmp(own->data, ".Bd", 3) != 0)
		out_text(out, ".Pp\n");
}

void man_reorder(struct out *page, const struct command *c)
{
	struct out parts[PART_COUNT];

	for (unsigned i = 0; i < PART_COUNT; i++)
		out_init(&parts[i], 2 * page->len + 1024);
	out_byte(page, '\0');
	page_split((const char *)page->data, parts);
	page->len = 0;
	for (unsigned i = 0; i < PART_COUNT; i++) {
		if (i == PART_EXAMPLES && parts[PART_INTRO].len > 0)
			page_write_examples(page, c, &parts[i]);
		if (parts[i].len > 0)
			out_bytes(page, parts[i].data, parts[i].len);
	}
	for (unsigned i = 0; i < PART_COUNT; i++)
		out_fini(&parts[i]);
}
