#include "cmd/cli/help/opt_sections.h"

#include <string.h>

/* Options that many commands share, listed after a command's own groups. */
static const struct opt_group shared_groups[] = {
	{"Output", "output json quiet"},
	{"Connection",
	 "bootstrap-server bootstrap-controller profile command-config command-property"},
	{"HTTP client", "registry-user registry-ca registry-cert registry-key registry-timeout-ms "
			"connect-user connect-ca connect-cert connect-key"},
	{0},
};

bool opt_is_listed(const struct opt *o)
{
	return o->type != OPT_GONE && !(o->flags & OPT_OLD);
}

static bool groups_have(const struct opt_group *groups, const char *name)
{
	for (; groups && groups->title; groups++)
		if (word_in(groups->options, name, strlen(name)))
			return true;
	return false;
}

bool opt_is_shared(const char *name)
{
	return groups_have(shared_groups, name);
}

static bool opt_is_common(const char *name)
{
	return opt_find(common_opts, name, strlen(name)) != NULL;
}

static struct opt_section *section_new(struct arena *a, const char *title)
{
	struct opt_section *s = arena_zalloc(a, sizeof(*s));

	s->title = title;
	return s;
}

static void section_add(struct arena *a, struct opt_section *s, const struct opt *o)
{
	/* The capacity is the next power of two. */
	if ((s->count & (s->count - 1)) == 0) {
		const struct opt **rows = arena_array(a, 2 * s->count + 1, sizeof(*rows));

		for (unsigned i = 0; i < s->count; i++)
			rows[i] = s->rows[i];
		s->rows = rows;
	}
	s->rows[s->count++] = o;
}

/* Those of `names`, which are separated by blanks, that the command has. */
static struct opt_section *section_of_names(struct arena *a, const struct command *c,
					    const char *title, const char *names)
{
	struct opt_section *s = section_new(a, title);

	for (size_t len; *names; names += len + strspn(names + len, " ")) {
		const struct opt *o;

		len = strcspn(names, " ");
		o = opt_find(c->opts, names, len);
		if (o && opt_is_listed(o) && !word_in(o->old, names, len))
			section_add(a, s, o);
	}
	return s;
}

/* Links `s` at `*end` unless it is empty, and returns the new end of the list. */
static struct opt_section **sections_append(struct opt_section **end, struct opt_section *s)
{
	if (s->count == 0)
		return end;
	*end = s;
	return &s->next;
}

const struct opt_section *opt_sections(struct arena *a, const struct command *c)
{
	struct opt_section *other = section_new(a, c->opt_groups ? "Other options" : "Options");
	struct opt_section *general = section_new(a, "General");
	struct opt_section *first = NULL, **end = &first;

	for (const struct opt *o = c->opts; o->name; o++) {
		if (opt_is_listed(o) && !groups_have(c->opt_groups, o->name) &&
		    !opt_is_shared(o->name))
			section_add(a, opt_is_common(o->name) ? general : other, o);
	}
	for (const struct opt *o = common_opts; o->name; o++) {
		if (common_opt_resolve(c, o) == o)
			section_add(a, general, o);
	}

	for (const struct opt_group *g = c->opt_groups; g && g->title; g++)
		end = sections_append(end, section_of_names(a, c, g->title, g->options));
	end = sections_append(end, other);
	for (const struct opt_group *g = shared_groups; g->title; g++) {
		struct opt_section *all = section_of_names(a, c, g->title, g->options);
		struct opt_section *s = section_new(a, g->title);

		for (unsigned i = 0; i < all->count; i++)
			if (!groups_have(c->opt_groups, all->rows[i]->name))
				section_add(a, s, all->rows[i]);
		end = sections_append(end, s);
	}
	sections_append(end, general);
	return first;
}

const struct opt_section *opt_section_most_used(struct arena *a, const struct command *c)
{
	struct opt_section *own = section_new(a, "Options");

	if (c->most_used)
		return section_of_names(a, c, "Options", c->most_used);
	for (const struct opt_section *s = opt_sections(a, c); s; s = s->next) {
		for (unsigned i = 0; i < s->count; i++) {
			const struct opt *o = s->rows[i];
			bool is_own = !opt_is_shared(o->name) && !opt_is_common(o->name);

			if (is_own || strcmp(o->name, "json") == 0)
				section_add(a, own, o);
		}
	}
	return own;
}

/* ---- Subcommands ---------------------------------------------------------------------------- */

/* Does `sub` have an option of this name and meaning? */
static bool sub_accepts(const struct command *sub, const struct opt *o)
{
	const struct opt *own = opt_find(sub->opts, o->name, strlen(o->name));
	const struct opt *common = opt_find(common_opts, o->name, strlen(o->name));

	if (!own && common && common_opt_resolve(sub, common) == common)
		own = common;
	return own && opt_is_listed(own) && strcmp(own->help, o->help) == 0;
}

static unsigned subs_count_accepting(const struct command *c, const struct opt *o,
				     unsigned *sub_count)
{
	unsigned count = 0;

	for (*sub_count = 0; c->verbs[*sub_count]; ++*sub_count)
		count += sub_accepts(c->verbs[*sub_count], o);
	return count;
}

/* An option that only some subcommands have belongs with each of them, unless it is one of the
 * shared_groups. */
static bool subs_share(const struct command *c, const struct opt *o)
{
	unsigned sub_count, count = subs_count_accepting(c, o, &sub_count);

	return count > 1 && (2 * count > sub_count || opt_is_shared(o->name));
}

/* "Options of all subcommands except list, join", or "Options of up, ps". */
static const char *subs_title(struct arena *a, const struct command *c, const struct opt *o)
{
	unsigned sub_count, count = subs_count_accepting(c, o, &sub_count);
	bool names_exceptions = 2 * count > sub_count + 1;
	const char *title = names_exceptions ? "Options of all subcommands" : "Options";
	const char *separator = names_exceptions ? " except " : " of ";

	for (unsigned i = 0; i < sub_count; i++) {
		if (sub_accepts(c->verbs[i], o) == names_exceptions)
			continue;
		title = arena_printf(a, "%s%s%s", title, separator, c->verbs[i]->name);
		separator = ", ";
	}
	return title;
}

/* Adds `o` to the section with this title, unless it is there already. */
static void sections_add_once(struct arena *a, struct opt_section **list, const char *title,
			      const struct opt *o)
{
	while (*list && strcmp((*list)->title, title) != 0)
		list = &(*list)->next;
	if (!*list)
		*list = section_new(a, title);
	for (unsigned i = 0; i < (*list)->count; i++)
		if (strcmp((*list)->rows[i]->name, o->name) == 0)
			return;
	section_add(a, *list, o);
}

const struct opt_section *opt_sections_shared(struct arena *a, const struct command *c)
{
	struct opt_section *shared = NULL;

	for (const struct command *const *sub = c->verbs; *sub; sub++) {
		for (const struct opt_section *s = opt_sections(a, *sub); s; s = s->next) {
			for (unsigned i = 0; i < s->count; i++) {
				const struct opt *o = s->rows[i];

				if (subs_share(c, o))
					sections_add_once(a, &shared, subs_title(a, c, o), o);
			}
		}
	}
	return shared;
}

const struct opt_section *opt_section_of_sub(struct arena *a, const struct command *c,
					     const struct command *sub)
{
	struct opt_section *own = section_new(a, sub->name);

	for (const struct opt_section *s = opt_sections(a, sub); s; s = s->next)
		for (unsigned i = 0; i < s->count; i++)
			if (!subs_share(c, s->rows[i]))
				section_add(a, own, s->rows[i]);
	return own;
}
