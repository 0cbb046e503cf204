#include "cmd/extras/connect/policy.h"

#include <string.h>

static const struct connect_policy apache_policy;
static const struct connect_policy kavka_policy = {
	.reads_committed = true,
	.keeps_nulls = true,
	.keeps_header_digits = true,
	.refuses_loss = true,
	.completes_rows = true,
	.guards_keys = true,
};

const struct connect_policy *connect_policy = &apache_policy;

void connect_policy_select(bool is_apache)
{
	connect_policy = is_apache ? &apache_policy : &kavka_policy;
}

const char *connect_policy_default(const struct config_def *key)
{
	if (connect_policy->keeps_nulls && strcmp(key->name, "replace.null.with.default") == 0)
		return "false";
	if (connect_policy->keeps_nulls && strcmp(key->name, "ignore.default.for.nullables") == 0)
		return "true";
	if (connect_policy->refuses_loss &&
	    strcmp(key->name, "event.converting.failure.handling.mode") == 0)
		return "fail";
	return key->default_text;
}
