/* Scripts of Apache Kafka that are no tools of their own, but stand in many tutorials. */
#include "cmd/cli/old_names.h"

#include "base/check.h"
#include "output/print.h"

#include <string.h>

const char *const old_name_links[] = {"kafka-run-class", NULL};

/* Apache's tools that kavka does not have, by how their names begin, and what to use instead. */
static const struct {
	const char *start, *why;
} missing[] = {
	{"connect-", "kavka help connect lists what there is"},
	{"trogdor", "it tests Apache Kafka itself"},
	{"zookeeper-", "kavka help zookeeper lists the commands for ZooKeeper"},
	{"kafka-", "kavka help lists the commands"},
};

static bool old_is(const char *name, const char *wanted)
{
	size_t len = strlen(wanted);

	return strncmp(name, wanted, len) == 0 &&
	       (name[len] == '\0' || strcmp(name + len, ".sh") == 0);
}

enum old_name old_name_find(const char *name, const char *first, const struct command **command)
{
	if (!old_is(name, "kafka-run-class")) {
		for (size_t i = 0; i < ARRAY_LEN(missing); i++) {
			if (strncmp(name, missing[i].start, strlen(missing[i].start)) != 0)
				continue;
			print_error("%s: kavka has no such command (%s)\n", name, missing[i].why);
			return OLD_NAME_TOLD;
		}
		return OLD_NAME_NONE;
	}
	*command = first ? command_find_class(first) : NULL;
	if (*command)
		return OLD_NAME_COMMAND;
	if (first)
		print_error("%s: %s is not a built-in tool and needs Java: run the same command "
			    "in Apache Kafka's download (kafka.apache.org/downloads) without "
			    "starting its server, and it connects to this broker\n",
			    name, first);
	else
		print_error("%s: a class name is required, such as kafka.tools.GetOffsetShell\n",
			    name);
	return OLD_NAME_TOLD;
}
