#include "cmd/extras/connect/policy.h"

#include "base/affix.h"

static const struct connect_policy apache_policy;
static const struct connect_policy kavka_policy = {
	.reads_committed = true,
	.keeps_nulls = true,
	.keeps_header_digits = true,
	.refuses_loss = true,
	.guards_keys = true,
};

const struct connect_policy *connect_policy = &apache_policy;

void connect_policy_select(bool is_apache)
{
	connect_policy = is_apache ? &apache_policy : &kavka_policy;
}

const char *connect_policy_default(const struct config_def *key)
{
	/* The REST API describes a transform's keys with their prefix. */
	const char *name = key->name;

	if (connect_policy->keeps_nulls && text_ends_with(name, "replace.null.with.default"))
		return "false";
	if (connect_policy->keeps_nulls && text_ends_with(name, "ignore.default.for.nullables"))
		return "true";
	if (connect_policy->refuses_loss &&
	    text_ends_with(name, "event.converting.failure.handling.mode"))
		return "fail";
	return key->default_text;
}
