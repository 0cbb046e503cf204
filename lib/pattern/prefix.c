#include "pattern/prefix.h"

#include "base/affix.h"
#include "base/java_regex.h"

/* Whether the expression matches at the start of every text that begins with `prefix`. A hard
 * partial match fails as soon as it would have to look beyond the prefix. */
static bool head_matches(const char *head, struct str prefix)
{
	size_t error_pos = 0;
	int error = 0;
	pcre2_code *code = java_regex_compile(str_of(head), PCRE2_ANCHORED, &error, &error_pos);

	if (!code)
		return false;

	pcre2_match_data *match = pcre2_match_data_create_from_pattern(code, nullptr);
	int rc = pcre2_match(code, (PCRE2_SPTR)prefix.data, prefix.len, 0, PCRE2_PARTIAL_HARD,
			     match, nullptr);

	pcre2_match_data_free(match);
	pcre2_code_free(code);
	return rc >= 0;
}

static bool item_covers(struct str item, struct str prefix, struct arena *arena)
{
	if (str_ends_with(item, STR_LIT("$")))
		item.len--;

	bool needs_one = str_ends_with(item, STR_LIT(".+"));

	if (!needs_one && !str_ends_with(item, STR_LIT(".*")))
		return false;
	/* If the period is escaped, the head ends in a backslash. It then does not compile. */
	item.len -= 2;
	return head_matches(arena_printf(arena, needs_one ? "(?:%.*s)." : "(?:%.*s)", STR(item)),
			    prefix);
}

bool filter_covers_prefix(const struct filter *f, struct str prefix)
{
	bool covers = false;
	struct arena arena;

	if (filter_literal(f) || !filter_matches(f, prefix))
		return false;
	arena_init(&arena);
	for (const char *rest = filter_regex(f); *rest && !covers;) {
		const struct str item = {rest, filter_item_len(rest, '|')};
		bool is_group = item.len > 2 && item.data[0] == '(' && item.data[1] != '?' &&
				filter_item_len(rest + 1, ')') == item.len - 2;

		rest += item.len;
		rest += *rest == '|';
		if (is_group)
			rest = arena_printf(&arena, "%.*s|%s", (int)item.len - 2, item.data + 1,
					    rest);
		else
			covers = item_covers(item, prefix, &arena);
	}
	arena_fini(&arena);
	return covers;
}
