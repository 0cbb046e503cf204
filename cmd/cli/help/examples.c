#include "cmd/cli/help/examples.h"

#include "cmd/cli/verb.h"

#include "base/buf.h"
#include "base/mem.h"
#include "output/print.h"

#include <string.h>

static const struct example further_examples[] = {
#define EXAMPLE(words, text) {"kavka " words, text},
#define USAGE(words) {"kavka " words, NULL},
#include "cmd/cli/help/examples.def"
#undef USAGE
#undef EXAMPLE
	{0},
};

static bool example_runs(struct arena *a, const char *line, const struct command *c,
			 const struct command *verb)
{
	const char *word = line + strlen("kavka ");
	size_t len = strcspn(word, " ");

	if (!word_in(c->name, word, len))
		return false;
	word += len + (word[len] == ' ');
	return verb_find(c, arena_strndup(a, word, strcspn(word, " "))) == verb;
}

const struct example *examples_of(struct arena *a, const struct command *c,
				  const struct command *verb)
{
	const struct example *tables[] = {verb ? verb->examples : NULL, c->examples,
					  further_examples};
	const struct example end = {0}, *result;
	struct out found;

	out_init(&found, 1 << 20);
	for (size_t i = 0; i < ARRAY_LEN(tables); i++)
		for (const struct example *e = tables[i]; e && e->line; e++)
			if (example_runs(a, e->line, c, verb))
				out_bytes(&found, e, sizeof(*e));
	out_bytes(&found, &end, sizeof(end));
	result = arena_memdup(a, found.data, found.len);
	out_fini(&found);
	return result;
}

void examples_print_markdown(struct arena *a, enum section section)
{
	print_text("| Command | Purpose | Example |\n|---|---|---|\n");
	for (unsigned i = 0; commands[i]; i++) {
		const struct command *c = commands[i];

		if (c->section != section)
			continue;
		print_text("| **`%s`** | %s | `%s` |\n", c->name, c->summary, c->examples->line);
		for (const struct command *const *v = c->verbs; v && *v; v++)
			print_text("| `%s %s` | %s | `%s` |\n", c->name, (*v)->name, (*v)->summary,
				   examples_of(a, c, *v)->line);
	}
}
