/* Writes a spec as block-style YAML or as indented JSON, one fact per line for readable diffs.
 * The subset of YAML is small enough to need no library. */
#include "spec/spec_int.h"

#include "base/utf8.h"

#include <ctype.h>

/* Longer integers are quoted, because tools that read numbers as doubles would round them. */
#define WRITE_DIGITS_MAX 15
/* YAML limits an implicit key to 1024 characters, and escaping expands a byte to at most six. */
#define WRITE_IMPLICIT_KEY_BYTES_MAX ((1024 - 2) / 6)

struct writer {
	struct out *out;
	bool is_json;
	unsigned depth;
	bool is_first;     /* nothing was written into the innermost list or map yet */
	bool follows_dash; /* YAML: the first key of a list's element shares its line */
};

/* ---- Syntax ---------------------------------------------------------------------------------- */

/* The escapes that JSON and YAML have in common. */
static void write_quoted(struct out *out, struct str text)
{
	out_byte(out, '"');
	for (size_t pos = 0, len; pos < text.len; pos += len) {
		const uint8_t *p = (const uint8_t *)text.data + pos;
		unsigned code = p[0];
		size_t bad_len = 1;

		len = utf8_char_len(p, text.len - pos, &bad_len);
		if (len == 2)
			code = (p[0] & 0x1fu) << 6 | (p[1] & 0x3fu);
		else if (len == 3)
			code = (p[0] & 0x0fu) << 12 | (p[1] & 0x3fu) << 6 | (p[2] & 0x3fu);
		if (len == 0) {
			out_text(out, "\\ufffd");
			len = bad_len;
		} else if (code == '"' || code == '\\') {
			out_printf(out, "\\%c", code);
		} else if (code == '\n') {
			out_text(out, "\\n");
		} else if (len < 4 && (utf8_is_control(p, len) || code < ' ' || code == 0xfeff ||
				       code >= 0xfffe)) {
			out_printf(out, "\\u%04x", code);
		} else {
			out_bytes(out, p, len);
		}
	}
	out_byte(out, '"');
}

/* Whether every YAML 1.1 and 1.2 parser reads the unquoted text as this string. */
static bool write_is_plain(struct str text)
{
	static const char *const keywords[] = {"y",  "n",   "yes",  "no",   "true",
					       "on", "off", "null", "false"};

	if (text.len == 0 || text.data[text.len - 1] == ':')
		return false;
	for (size_t i = 0; i < text.len; i++) {
		unsigned char c = (unsigned char)text.data[i];
		bool may_follow = isdigit(c) || (c && strchr("._-/:=,@", c));

		if (c >= 0x80 || !(isalpha(c) || (i > 0 && may_follow)))
			return false;
	}
	for (size_t i = 0; i < ARRAY_LEN(keywords); i++)
		if (str_is_nocase(text, keywords[i]))
			return false;
	return true;
}

/* Whether the text is a boolean or a decimal number that reads back with the same spelling. */
static bool write_is_literal(struct str text)
{
	size_t first = text.len > 0 && text.data[0] == '-', dot = 0;

	if (str_is(text, "true") || str_is(text, "false") || str_is(text, "0"))
		return true;
	if (text.len == first || text.len > WRITE_DIGITS_MAX)
		return false;
	for (size_t i = first; i < text.len; i++) {
		if (text.data[i] == '.' && !dot && i > first && i + 1 < text.len)
			dot = i;
		else if (!isdigit((unsigned char)text.data[i]))
			return false;
	}
	return text.data[first] != '0' || dot == first + 1;
}

static void write_string(struct writer *w, struct str text)
{
	if (!w->is_json && write_is_plain(text))
		out_bytes(w->out, text.data, text.len);
	else
		write_quoted(w->out, text);
}

/* Begins a member of a map, or with a null key an element of a list. */
static void write_key(struct writer *w, struct str key)
{
	if (w->is_json)
		out_printf(w->out, "%s\n%*s", w->is_first ? "" : ",", (int)w->depth * 2, "");
	else if (!w->follows_dash && !(w->is_first && w->depth == 1))
		out_printf(w->out, "\n%*s", (int)(w->depth - 1) * 2, "");
	w->is_first = false;
	w->follows_dash = str_is_null(key);
	if (str_is_null(key)) {
		out_text(w->out, w->is_json ? "" : "- ");
	} else if (w->is_json || key.len <= WRITE_IMPLICIT_KEY_BYTES_MAX) {
		write_string(w, key);
		out_byte(w->out, ':');
	} else {
		out_text(w->out, "? ");
		write_string(w, key);
		out_printf(w->out, "\n%*s:", (int)(w->depth - 1) * 2, "");
	}
}

static void write_open(struct writer *w, const char *key, char bracket)
{
	if (w->depth > 0)
		write_key(w, str_of(key));
	if (w->is_json)
		out_printf(w->out, "%s%c", key ? " " : "", bracket);
	w->depth++;
	w->is_first = true;
}

static void write_close(struct writer *w, char bracket)
{
	w->depth--;
	if (w->is_json && !w->is_first)
		out_printf(w->out, "\n%*s", (int)w->depth * 2, "");
	if (w->is_json)
		out_byte(w->out, (uint8_t)bracket);
	else if (w->is_first)
		out_text(w->out, bracket == ']' ? " []" : " {}");
	w->is_first = false;
}

static void write_text(struct writer *w, const char *key, struct str value)
{
	write_key(w, str_of(key));
	out_byte(w->out, ' ');
	write_string(w, value);
}

static void write_int(struct writer *w, const char *key, int32_t value)
{
	write_key(w, str_of(key));
	out_printf(w->out, " %d", value);
}

/* A list of words on one line. */
static void write_words(struct writer *w, const char *key, const char *const *words, size_t count)
{
	write_key(w, str_of(key));
	out_text(w->out, " [");
	for (size_t i = 0; i < count; i++) {
		out_text(w->out, i > 0 ? ", " : "");
		write_string(w, str_of(words[i]));
	}
	out_byte(w->out, ']');
}

/* ---- Resources ------------------------------------------------------------------------------- */

/* In JSON a config is always a string, as in the protocol, and a quota a number. */
static void write_configs(struct writer *w, const struct spec_configs *configs, bool are_numbers)
{
	if (configs->count == 0)
		return;
	write_open(w, "config", '{');
	for (size_t i = 0; i < configs->count; i++) {
		struct str value = configs->items[i].value;

		write_key(w, configs->items[i].name);
		out_byte(w->out, ' ');
		if ((!w->is_json || are_numbers) && write_is_literal(value))
			out_bytes(w->out, value.data, value.len);
		else
			write_string(w, value);
	}
	write_close(w, '}');
}

static void write_topics(struct writer *w, const struct spec *spec)
{
	for (size_t i = 0; i < spec->topic_count; i++) {
		const struct spec_topic *topic = &spec->topics[i];

		if (topic->is_ignored)
			continue;
		write_open(w, NULL, '{');
		write_text(w, "name", topic->name);
		if (topic->partition_count != SPEC_UNSET)
			write_int(w, "partitions", topic->partition_count);
		if (topic->replication_factor != SPEC_UNSET)
			write_int(w, "replicationFactor", topic->replication_factor);
		if (topic->has_unknown_configs)
			write_text(w, "config", STR_LIT("unknown"));
		else
			write_configs(w, &topic->configs, false);
		write_close(w, '}');
	}
}

static void write_grant(struct writer *w, const struct acl *acl)
{
	char word[ACL_WORD_MAX];

	write_text(w, "resourceType",
		   str_of(acl_word(acl_resource_name(acl->resource_type), word)));
	if (acl->resource_type != ACL_CLUSTER)
		write_text(w, "name", acl->name);
	if (acl->pattern_type == ACL_PREFIXED)
		write_text(w, "patternType", STR_LIT("Prefixed"));
	write_text(w, "principal", acl->principal);
	if (!str_is(acl->host, ACL_ANYTHING))
		write_text(w, "host", acl->host);
	if (acl->permission == ACL_DENY)
		write_text(w, "permissionType", STR_LIT("Deny"));
}

static void write_acls(struct writer *w, const struct spec *spec)
{
	for (size_t i = 0; i < spec->acl_count;) {
		const struct acl *first = &spec->acls[i].acl;
		bool is_forced = spec->acls[i].is_forced;
		char words[ACL_OPERATION_COUNT][ACL_WORD_MAX];
		const char *operations[ACL_OPERATION_COUNT];
		size_t count = 0;

		for (; i < spec->acl_count && count < ACL_OPERATION_COUNT &&
		       spec_acl_same_grant(first, &spec->acls[i].acl);
		     i++, count++)
			operations[count] = acl_word(
				acl_operation_name(spec->acls[i].acl.operation), words[count]);
		write_open(w, NULL, '{');
		write_grant(w, first);
		write_words(w, "operations", operations, count);
		if (is_forced) {
			write_key(w, STR_LIT("force"));
			out_text(w->out, " true");
		}
		write_close(w, '}');
	}
}

static void write_quotas(struct writer *w, const struct spec *spec)
{
	for (size_t i = 0; i < spec->quota_count; i++) {
		const struct spec_quota *quota = &spec->quotas[i];

		write_open(w, NULL, '{');
		for (int k = 0; k < SPEC_ENTITY_COUNT; k++) {
			if (quota->has[k] && str_is_null(quota->names[k])) {
				write_key(w, str_of(spec_entity_names[k].default_key));
				out_text(w->out, " true");
			} else if (quota->has[k]) {
				write_text(w, spec_entity_names[k].key, quota->names[k]);
			}
		}
		write_configs(w, &quota->configs, true);
		write_close(w, '}');
	}
}

static void write_brokers(struct writer *w, const struct spec *spec)
{
	for (size_t i = 0; i < spec->broker_count; i++) {
		write_open(w, NULL, '{');
		if (spec->brokers[i].id == SPEC_BROKER_DEFAULT)
			write_text(w, "id", STR_LIT("default"));
		else
			write_int(w, "id", spec->brokers[i].id);
		write_configs(w, &spec->brokers[i].configs, false);
		write_close(w, '}');
	}
}

/* Without the marks, the lines are elements of the list of ACLs. */
static void write_wider_acls(const struct spec *spec, struct out *out)
{
	const struct spec wider = {.acls = spec->wider_acls, .acl_count = spec->wider_acl_count};
	struct out text;

	out_init(&text, SPEC_FILE_BYTES_MAX);
	write_acls(&(struct writer){.out = &text, .depth = 2}, &wider);
	out_text(out, "\n# These ACLs can also apply to other topics, so this file does not "
		      "manage them:");
	for (size_t i = 0; i < text.len; i++) {
		out_byte(out, text.data[i]);
		if (text.data[i] == '\n')
			out_byte(out, '#');
	}
	out->failed |= text.failed;
	out_fini(&text);
}

/* A document has one scope. Sections that it cannot express are marked partial, and so never
 * pruned. */
static void write_scope(struct writer *w, const struct spec *spec)
{
	unsigned complete = spec->scope_count == 1 ? spec->scopes[0].sections : 0;
	const char *partial[ARRAY_LEN(spec_section_names)];
	size_t count = 0;

	if (spec->scope_count == 1 && spec->scopes[0].topic_pattern)
		write_text(w, "topicPattern", str_of(spec->scopes[0].topic_pattern));
	for (size_t i = 0; i < spec->topic_count; i++)
		if (spec->topics[i].is_ignored)
			complete &= ~(unsigned)SPEC_TOPICS;
	for (size_t i = 0; i < ARRAY_LEN(spec_section_names); i++)
		if (spec->sections & ~complete & spec_section_names[i].section)
			partial[count++] = spec_section_names[i].name;
	if (count > 0)
		write_words(w, "partial", partial, count);
}

void spec_write(const struct spec *spec, enum spec_syntax syntax, struct out *out)
{
	/* In the order of spec_section_names. */
	static void (*const section_writers[])(struct writer *w, const struct spec *spec) = {
		write_topics, write_acls, write_quotas, write_brokers};
	struct writer w = {.out = out, .is_json = syntax == SPEC_JSON};

	write_open(&w, NULL, '{');
	write_int(&w, "version", SPEC_VERSION);
	write_scope(&w, spec);
	for (size_t i = 0; i < ARRAY_LEN(section_writers); i++) {
		if (!(spec->sections & spec_section_names[i].section))
			continue;
		write_open(&w, spec_section_names[i].name, '[');
		section_writers[i](&w, spec);
		write_close(&w, ']');
	}
	write_close(&w, '}');
	if (!w.is_json && spec->wider_acl_count > 0)
		write_wider_acls(spec, out);
	out_byte(out, '\n');
}
