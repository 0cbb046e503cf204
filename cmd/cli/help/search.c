/* Each term of the query scores its best match in an entry: more in the name than in the text, more
 * in a short field, and more for itself than for a synonym. Terms are weighted by their inverse
 * document frequency. The sum is scaled by the share of the query that the entry covers, and raised
 * by the share of its name that the query covers. A query that describes a problem favors errors,
 * symptoms and causes. With a few thousand entries, a scan is fast enough, so there is no index. */
#include "cmd/cli/help/search.h"

#include "cmd/cli/command.h"
#include "cmd/cli/help/catalog.h"
#include "cmd/cli/help/terms.h"

#include "base/mem.h"
#include "base/near.h"
#include "output/print.h"
#include "output/tone.h"

#include <math.h>
#include <string.h>
#include <strings.h>

#define QUERY_TERMS_MAX 32
#define RESULTS_MAX 5
#define TYPO_LEN_MIN 6 /* shorter terms are one edit away from too many others */

#define SYNONYM_WEIGHT 0.75
#define LENGTH_PENALTY 0.02 /* for each term of a field */
#define NAME_BONUS 0.4
#define PROBLEM_BONUS 0.35
#define PHRASE_BONUS 0.1     /* for each pair of terms that is adjacent in both */
#define REPEAT_WEIGHT 0.75   /* of an entry whose title or line is already shown */
#define SCORE_RATIO_MIN 0.25 /* relative to the best result */

static const double field_weights[CATALOG_FIELD_COUNT] = {
	[CATALOG_NAME] = 1,
	[CATALOG_TEXT] = 0.85,
	[CATALOG_CONTEXT] = 0.75,
	[CATALOG_KEYWORDS] = 0.9,
};

struct document {
	const struct catalog_entry *entry;
	struct terms fields[CATALOG_FIELD_COUNT];
	double score;
};

struct query_term {
	const char *stem;
	struct terms synonyms;
	bool is_misspelled;
	double idf;
};

struct search {
	struct document *documents;
	size_t document_count;
	struct query_term terms[QUERY_TERMS_MAX];
	unsigned term_count;
	bool is_problem;
};

/* ---- Ranking ----------------------------------------------------------------------------- */

static double term_similarity(const struct query_term *t, const char *stem)
{
	if (strcmp(t->stem, stem) == 0)
		return 1;
	if (t->is_misspelled)
		return *stem == *t->stem && near_distance(t->stem, stem) == 1;
	return terms_have(t->synonyms, stem) ? SYNONYM_WEIGHT : 0;
}

static double term_match(const struct query_term *t, const struct document *d)
{
	double best = 0;

	for (unsigned f = 0; f < CATALOG_FIELD_COUNT; f++) {
		double weight = field_weights[f] / (1 + LENGTH_PENALTY * d->fields[f].count);

		for (unsigned i = 0; i < d->fields[f].count; i++)
			best = fmax(best, weight * term_similarity(t, d->fields[f].items[i]));
	}
	return best;
}

static unsigned search_frequency(const struct search *s, const struct query_term *t)
{
	unsigned count = 0;

	for (size_t i = 0; i < s->document_count; i++)
		count += term_match(t, &s->documents[i]) > 0;
	return count;
}

/* A term that matches nothing is left out. */
static void search_add_term(struct search *s, struct arena *a, const char *stem)
{
	struct query_term t = {.stem = stem, .synonyms = terms_synonyms(a, stem)};
	unsigned frequency = search_frequency(s, &t);

	if (frequency == 0 && strlen(stem) >= TYPO_LEN_MIN) {
		t.is_misspelled = true;
		frequency = search_frequency(s, &t);
	}
	if (frequency == 0)
		return;
	t.idf = log(1 + (double)s->document_count / frequency);
	s->terms[s->term_count++] = t;
}

static bool document_has_pair(const struct document *d, const struct query_term pair[2])
{
	for (const struct terms *f = d->fields; f < d->fields + CATALOG_FIELD_COUNT; f++)
		for (unsigned i = 1; i < f->count; i++)
			if (term_similarity(&pair[0], f->items[i - 1]) > 0 &&
			    term_similarity(&pair[1], f->items[i]) > 0)
				return true;
	return false;
}

static double search_score(const struct search *s, const struct document *d)
{
	struct terms name = d->fields[CATALOG_NAME];
	double sum = 0, covered = 0, bonus = 1;

	for (unsigned t = 0; t < s->term_count; t++) {
		double match = term_match(&s->terms[t], d);

		if (match == 0)
			continue;
		sum += match * s->terms[t].idf;
		covered += 1.0 / s->term_count;
		if (t > 0 && document_has_pair(d, &s->terms[t - 1]))
			bonus += PHRASE_BONUS;
	}
	for (unsigned i = 0; i < name.count; i++) {
		double best = 0;

		for (unsigned t = 0; t < s->term_count; t++)
			best = fmax(best, term_similarity(&s->terms[t], name.items[i]));
		bonus += NAME_BONUS * covered * best / name.count;
	}
	if (s->is_problem && d->entry->is_problem)
		bonus += PROBLEM_BONUS;
	return sum * sqrt(covered) * bonus * d->entry->weight;
}

static void search_init(struct search *s, struct arena *a, const char *query)
{
	struct catalog catalog = catalog_collect(a, query);
	struct terms terms = terms_of(a, query);

	*s = (struct search){.documents = arena_array(a, catalog.count, sizeof(*s->documents))};
	for (const struct catalog_entry *e = catalog.first; e; e = e->next) {
		struct document *d = &s->documents[s->document_count++];

		d->entry = e;
		for (unsigned f = 0; f < CATALOG_FIELD_COUNT; f++)
			d->fields[f] = terms_of(a, e->fields[f] ? e->fields[f] : "");
	}
	for (unsigned i = 0; i < terms.count && i < QUERY_TERMS_MAX; i++)
		if (!terms_have((struct terms){terms.items, i}, terms.items[i]))
			search_add_term(s, a, terms.items[i]);
	s->is_problem = terms_describe_problem(a, terms);
	for (struct document *d = s->documents; d < s->documents + s->document_count; d++) {
		d->score = search_score(s, d);
		/* An identifier, typed in full, comes before those that share its words. */
		if (strpbrk(query, "._-") && strcasecmp(query, d->entry->fields[CATALOG_NAME]) == 0)
			d->score *= 2;
	}
}

/* Removes the best document, and demotes those that would repeat it. */
static struct document search_take_best(struct search *s)
{
	struct document best = s->documents[0];

	for (size_t i = 1; i < s->document_count; i++)
		if (s->documents[i].score > best.score)
			best = s->documents[i];
	for (struct document *d = s->documents; d < s->documents + s->document_count; d++) {
		bool is_same_title = strcmp(d->entry->title, best.entry->title) == 0;
		bool is_same_line = strcmp(d->entry->line, best.entry->line) == 0;

		if ((is_same_title && is_same_line) ||
		    strcmp(d->entry->fields[CATALOG_TEXT], best.entry->fields[CATALOG_TEXT]) == 0)
			d->score = 0;
		else if (is_same_title || is_same_line)
			d->score *= REPEAT_WEIGHT;
	}
	return best;
}

/* ---- Output ------------------------------------------------------------------------------ */

/* Prints the entry if it fits the rows that remain of the screen, and subtracts its own. */
static bool entry_print(struct arena *a, const struct catalog_entry *e, size_t *rows_left)
{
	/* The blank line, and the command line, which the terminal may wrap. */
	size_t rows = 2 + (strlen(e->line) + 1) / HELP_COLUMNS;
	struct out text;
	bool fits;

	out_init(&text, 1 << 20);
	help_wrap(&text, arena_printf(a, "%s: %s", e->title, e->fields[CATALOG_TEXT]), 0,
		  HELP_COLUMNS);
	for (size_t i = 0; i < text.len; i++)
		rows += text.data[i] == '\n';
	out_printf(&text, "  %s%s%s\n\n", tone_on(TONE_BOLD), e->line, tone_off());
	fits = rows <= *rows_left;
	if (fits) {
		print_bytes(text.data, text.len);
		*rows_left -= rows;
	}
	out_fini(&text);
	return fits;
}

unsigned search_print(struct arena *a, const char *query)
{
	size_t rows_left = HELP_LINES - 2; /* for the footer and the shell's prompt */
	double score_min = 0;
	unsigned count = 0;
	struct search s;

	search_init(&s, a, query);
	for (; count < RESULTS_MAX; count++) {
		struct document best = search_take_best(&s);

		if (best.score <= score_min || !entry_print(a, best.entry, &rows_left))
			break;
		score_min = fmax(score_min, best.score * SCORE_RATIO_MIN);
	}
	if (count > 0)
		print_text("More: kavka help <command>, man kavka-<command>\n");
	return count;
}
