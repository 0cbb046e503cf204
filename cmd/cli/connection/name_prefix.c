#include "cmd/cli/connection/name_prefix.h"

#include "output/print.h"
#include "wire/errors.h"

#include <stdio.h>

/* Longer than any topic's name. */
#define PREFIX_BYTES_MAX 256

static char remembered[PREFIX_BYTES_MAX];
static bool was_denied;

const char *name_prefix(const struct cluster_args *args, struct arena *a)
{
	const char *prefix = connect_setting(args, NAME_PREFIX_KEY, a);

	return prefix ? prefix : "";
}

void name_prefix_remember(const char *prefix)
{
	if (prefix)
		snprintf(remembered, sizeof(remembered), "%s", prefix);
}

void name_prefix_note_error(int kafka_error)
{
	if (kafka_error == KERR_TOPIC_AUTHORIZATION_FAILED ||
	    kafka_error == KERR_GROUP_AUTHORIZATION_FAILED ||
	    kafka_error == KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
		was_denied = true;
}

void name_prefix_print_hint(const struct run *run)
{
	if (was_denied && *remembered)
		print_error("%s: your topics, groups and transactional ids must begin with '%s'\n",
			    run->name, remembered);
	was_denied = false;
}
