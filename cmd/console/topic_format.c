/* How the console serializes keys and values: in the format that the user gave, or else with
 * the schema of the topic's subject.
 *
 * A given format follows the user to other topics, but the permission to store plain text among
 * serialized records does not. */
#include "cmd/console/console_int.h"

#include <string.h>

static const char *const part_names[] = {[SERDE_KEY] = "key", [SERDE_VALUE] = "value"};

/* ---- Given formats ------------------------------------------------------------------------ */

/* A schema belongs to one topic: gives `carried`, with its schemas replaced by those of `own`. */
static struct registry_args formats_merge(struct registry_args carried,
					  const struct registry_args *own)
{
	if (carried.key_schema || own->key_schema) {
		carried.key_format = own->key_format;
		carried.key_schema = own->key_schema;
		carried.key_message = own->key_message;
	}
	if (carried.value_schema || own->value_schema) {
		carried.value_format = own->value_format;
		carried.value_schema = own->value_schema;
		carried.value_message = own->value_message;
	}
	carried.proto_paths = own->proto_paths;
	return carried;
}

int topic_format_switch(struct console *c, struct visit *to, struct err *err)
{
	struct console_args args = c->display->args;

	/* What was given before any topic was selected is for the first. */
	if (!c->visit || c->visit == to)
		return 0;
	c->visit->formats = args.registry;
	args.registry = formats_merge(args.registry, &to->formats);
	for (enum serde_part part = SERDE_KEY; part <= SERDE_VALUE; part++) {
		const char *format = serde_format(&args.registry, part);

		if (format != serde_format(&to->formats, part))
			to->inherited[part] = format;
	}
	return display_configure(c, &args, err);
}

struct registry_args topic_format_defaults(const struct console *c)
{
	if (!c->visit || !c->visit->next)
		return c->args->registry;
	return formats_merge(c->args->registry, &(struct registry_args){0});
}

const char *topic_format_given(const struct console *c, enum serde_part part)
{
	const char *format = serde_format(&c->display->args.registry, part);

	return str_is(str_of(format), SERDE_AUTO) ? NULL : format;
}

/* Whether a format was given that applies whatever the topic holds. */
static bool topic_format_is_forced(const struct console *c, enum serde_part part)
{
	const char *format = topic_format_given(c, part);

	if (format && format == c->visit->inherited[part])
		return !word_in("string json", format, strlen(format));
	return format != NULL;
}

/* ---- Learned formats ---------------------------------------------------------------------- */

void topic_format_look_up(struct console *c)
{
	const struct registry_env env = registry_env_of(&c->args->cluster);

	c->format.is_unknown[SERDE_KEY] = c->format.is_unknown[SERDE_VALUE] = false;
	/* The value comes first, since the user may have access to only its subject. */
	for (int part = SERDE_VALUE; part >= SERDE_KEY; part--) {
		struct part_format *p = &c->format.parts[part];
		struct err err = {0};

		if (!c->topic) {
			p->of_subject = NULL;
		} else if (!topic_format_is_forced(c, part) &&
			   part_format_look_up(p, c->display->args.registry, &env, c->topic, part,
					       &err) < 0) {
			console_say(c, TONE_YELLOW, "%s", err_message(&err));
			c->format.is_unknown[SERDE_VALUE] = part == SERDE_VALUE;
			c->format.is_unknown[SERDE_KEY] = serde_is_outage(err.code);
			return;
		}
	}
}

void topic_format_observe(struct console *c, const struct record *record)
{
	part_format_observe(c->format.parts, record);
}

const char *topic_format_of(const struct console *c, enum serde_part part)
{
	const char *given = topic_format_given(c, part);

	return given ? given : c->format.parts[part].of_subject;
}

int topic_format_choose(struct console *c, enum serde_part part, const char **format,
			struct err *err)
{
	struct part_format *p = &c->format.parts[part];
	const char *name = part_names[part];

	*format = topic_format_given(c, part);
	if (topic_format_is_forced(c, part))
		return 0;
	/* The subject may be newer than the last lookup, or the registry may be back. */
	if (!p->of_subject && (p->has_schema || !c->format.is_rechecked ||
			       (c->format.is_unknown[part] && !p->has_plain))) {
		c->format.is_rechecked = true;
		topic_format_look_up(c);
	}
	/* Decoded records look like plain JSON, which the topic's consumers could not read. */
	if (*format && p->of_subject)
		return err_set(err, E_INVALID,
			       "the topic's %ss have a schema: use \\format --%s-format registry "
			       "(or string, for plain text)",
			       name, name);
	if (c->format.is_unknown[part] && !p->has_plain)
		return err_set(err, E_INVALID,
			       "the topic's %ss may have a schema: try again, or for plain text "
			       "use \\format --%s-format string",
			       name, name);
	if (p->of_subject)
		*format = p->of_subject;
	return sender_check_format(c, part, p->of_subject != NULL, err);
}
