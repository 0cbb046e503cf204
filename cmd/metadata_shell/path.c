/* Paths and glob patterns: `?` matches one character, `*` any number, and `{a,b}` one of the
 * alternatives. A backslash escapes the next character. */
#include "cmd/metadata_shell/shell_int.h"

#include "base/mem.h"

#include <stdlib.h>

/* ---- One component --------------------------------------------------------------------------- */

/* The '}' that closes the group whose contents begin at `at`. NULL if it is unclosed or has a
 * nested group. */
static const char *group_end(const char *at)
{
	for (; *at && *at != '{'; at++) {
		if (*at == '}')
			return at;
		if (*at == '\\' && at[1])
			at++;
	}
	return NULL;
}

/* A malformed pattern is taken as a literal name. */
static bool is_pattern(const char *text)
{
	bool has_wildcard = false;

	for (; *text; text++) {
		if (*text == '\\' && text[1]) {
			text++;
		} else if (*text == '{') {
			text = group_end(text + 1);
			if (!text)
				return false;
			has_wildcard = true;
		} else if (*text == '*' || *text == '?') {
			has_wildcard = true;
		}
	}
	return has_wildcard;
}

static bool matches(const char *pattern, const char *name, const char *group);

/* Matches any alternative between `pattern` and `end`, followed by the rest of the pattern. */
static bool matches_group(const char *pattern, const char *name, const char *end)
{
	for (;;) {
		if (matches(pattern, name, end))
			return true;
		while (pattern < end && *pattern != ',')
			pattern += *pattern == '\\' ? 2 : 1;
		if (pattern >= end)
			return false;
		pattern++;
	}
}

/* `group`: the end of the group that the pattern begins in, NULL: none. */
static bool matches(const char *pattern, const char *name, const char *group)
{
	for (;; pattern++) {
		if (group && (*pattern == ',' || pattern == group)) {
			pattern = group;
			group = NULL;
			continue;
		}
		switch (*pattern) {
		case '\0': return !*name;
		case '*':
			while (!matches(pattern + 1, name, group))
				if (!*name++)
					return false;
			return true;
		case '{': return matches_group(pattern + 1, name, group_end(pattern + 1));
		case '?':
			if (!*name++)
				return false;
			while (((uint8_t)*name & 0xc0) == 0x80)
				name++;
			break;
		case '\\':
			pattern += pattern[1] != '\0';
			/* fall through */
		default:
			if (*pattern != *name++)
				return false;
		}
	}
}

/* ---- Paths ----------------------------------------------------------------------------------- */

/* Splits a path into a NULL-terminated array. Drops empty components and ".", and resolves "..". */
static char **path_split(struct shell *s, const char *path)
{
	char *text = *path == '/' ? arena_strdup(&s->scratch, path)
				  : arena_printf(&s->scratch, "%s/%s", s->directory, path);
	char **parts = arena_array(&s->scratch, strlen(text) / 2 + 2, sizeof(*parts)), *part;
	size_t count = 0;

	while ((part = strsep(&text, "/"))) {
		if (strcmp(part, "..") == 0)
			count -= count > 0;
		else if (*part && strcmp(part, ".") != 0)
			parts[count++] = part;
	}
	parts[count] = NULL;
	return parts;
}

struct matching {
	struct shell *shell;
	struct match *items;
	size_t count, cap;
};

static void match_from(struct matching *m, struct shell_node *node, const char *path, char **parts)
{
	struct arena *a = &m->shell->scratch;

	if (!*parts) {
		m->items = grow_array(m->items, m->count, &m->cap, sizeof(*m->items));
		m->items[m->count++] = (struct match){*path ? path : "/", node};
	} else if (is_pattern(*parts)) {
		node_open(&m->shell->tree, node);
		for (size_t i = 0; i < node->count; i++) {
			struct shell_node *child = &node->children[i];

			if (matches(*parts, child->name, NULL))
				match_from(m, child, arena_printf(a, "%s/%s", path, child->name),
					   parts + 1);
		}
	} else {
		struct shell_node *child = node_child(&m->shell->tree, node, *parts);

		if (child)
			match_from(m, child, arena_printf(a, "%s/%s", path, child->name),
				   parts + 1);
	}
}

size_t path_match(struct shell *s, const char *pattern, struct match **out)
{
	struct matching m = {.shell = s};

	match_from(&m, s->tree.root, "", path_split(s, pattern));
	*out = arena_array(&s->scratch, m.count, sizeof(**out));
	if (m.count > 0)
		memcpy(*out, m.items, m.count * sizeof(**out));
	free(m.items);
	return m.count;
}

bool path_is_pattern(const char *path)
{
	return is_pattern(path);
}

const char *path_last(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash && slash[1] ? slash + 1 : path;
}
