/* The grammar of --add-config and --delete-config. */
#include "cmd/configs/configs_int.h"

#include "base/mem.h"
#include "base/props.h"
#include "base/warning.h"

#include <ctype.h>
#include <string.h>

#define BAD_PAIR \
	"Invalid entity config: all configs to be added must be in the format \"key=val\" or  " \
	"\"key=[val1,val2]\" to group values which contain commas."

static struct str trimmed(const char *text, size_t len)
{
	while (len > 0 && isspace((unsigned char)*text))
		text++, len--;
	while (len > 0 && isspace((unsigned char)text[len - 1]))
		len--;
	return (struct str){text, len};
}

/* Where the part that begins at `text` ends: at a comma that is not inside brackets. */
static size_t part_len(const char *text)
{
	bool inside = false;
	size_t i;

	for (i = 0; text[i] && (inside || text[i] != ','); i++) {
		if (text[i] == '[')
			inside = true;
		else if (text[i] == ']')
			inside = false;
	}
	return i;
}

static bool name_is_valid(struct str name)
{
	for (size_t i = 0; i < name.len; i++) {
		if (!isalnum((unsigned char)name.data[i]) && !strchr("$._-", name.data[i]))
			return false;
	}
	return true;
}

/* The first '=' outside of brackets; there must be no second one. */
static const char *part_equals(const char *text, size_t len)
{
	const char *found = NULL;
	bool inside = false;

	for (size_t i = 0; i < len; i++) {
		if (text[i] == '[')
			inside = true;
		else if (text[i] == ']')
			inside = false;
		else if (text[i] == '=' && !inside && found)
			return NULL;
		else if (text[i] == '=' && !inside)
			found = text + i;
	}
	return found;
}

/* Of two values for one name, the later one counts. */
static int addition_parse(struct arena *a, const char *text, size_t len, struct props *out,
			  struct err *err)
{
	const char *equals = part_equals(text, len);
	struct str name, value;
	char *plain;
	size_t n = 0;

	if (!equals)
		return err_set(err, E_INVALID, "%s", BAD_PAIR);
	name = trimmed(text, (size_t)(equals - text));
	if (!name_is_valid(name))
		return err_set(err, E_INVALID, "Invalid character found for config key: %.*s",
			       STR(name));
	value = trimmed(equals + 1, len - (size_t)(equals + 1 - text));
	plain = arena_zalloc(a, value.len + 1);
	for (size_t i = 0; i < value.len; i++) {
		if (value.data[i] != '[' && value.data[i] != ']')
			plain[n++] = value.data[i];
	}
	props_set(out, str_dup(a, name).data, plain);
	return 0;
}

static int additions_parse(struct arena *a, const char *list, struct props *out, struct err *err)
{
	int rc = 0;

	for (const char *p = list; rc == 0 && *p;) {
		size_t len = part_len(p);

		rc = addition_parse(a, p, len, out, err);
		p += len;
		p += *p == ',';
	}
	return rc;
}

static int additions_read(struct arena *a, const struct configs_args *args, struct props *out,
			  struct err *err)
{
	int rc = 0;

	if (args->add_config_file)
		rc = props_read(out, args->add_config_file, err);
	else if (args->add_config)
		rc = additions_parse(a, args->add_config, out, err);
	for (unsigned i = 0; rc == 0 && i < args->assignments.count; i++) {
		const char *text = args->assignments.items[i];

		/* A single pair needs no brackets around a value with commas. */
		if (part_equals(text, strlen(text)))
			rc = addition_parse(a, text, strlen(text), out, err);
		else
			rc = additions_parse(a, text, out, err);
	}
	return rc;
}

static int changes_of_deletions(const struct opt_list *lists, struct change *out, size_t *count,
				struct err *err)
{
	for (unsigned i = 0; i < lists->count; i++) {
		for (const char *p = lists->items[i]; *p;) {
			size_t len = strcspn(p, ",");
			struct str name = trimmed(p, len);

			if (!name_is_valid(name))
				return err_set(err, E_INVALID,
					       "Invalid character found for config key: %.*s",
					       STR(name));
			if (name.len > 0)
				out[(*count)++] = (struct change){.name = name, .is_delete = true};
			p += len;
			p += *p == ',';
		}
	}
	return 0;
}

int configs_changes(struct run *run, const struct configs_args *args, struct changes *out,
		    struct err *err)
{
	struct arena *a = &run->arena;
	struct props added;
	size_t max;
	int rc;

	props_init(&added);
	rc = additions_read(a, args, &added, err);
	max = added.count;
	for (unsigned i = 0; i < args->delete_config.count; i++)
		max += strlen(args->delete_config.items[i]);
	*out = (struct changes){.items = arena_array(a, max + 1, sizeof(*out->items)),
				.is_from_file = args->add_config_file != NULL};
	if (rc == 0)
		rc = changes_of_deletions(&args->delete_config, out->items, &out->count, err);
	for (size_t i = 0; rc == 0 && i < added.count; i++)
		out->items[out->count++] =
			(struct change){.name = str_dup(a, str_of(added.items[i].key)),
					.value = str_dup(a, str_of(added.items[i].value))};
	props_fini(&added);
	if (rc < 0 || out->count > 0 || args->add_config_file)
		return rc;
	if (configs_policy_of(run)->has_java_errors)
		return args->add_config ? err_set(err, E_INVALID, "%s", BAD_PAIR) : 0;
	warning(WARN_CONSEQUENCE, "the list of configs is empty; nothing changes");
	return 0;
}
