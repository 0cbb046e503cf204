/* Tokens that a command prints. */
#include "auth/bearer_int.h"

#include "auth/program.h"

static int command_fetch(void *command, struct arena *arena, struct bearer_token *token,
			 struct err *err)
{
	const char *output;
	int rc = program_output(command, arena, &output, err);

	if (rc == 0)
		rc = bearer_token_parse(token, output, arena, err);
	return rc < 0 ? err_add(err, rc, "token command") : 0;
}

struct bearer *bearer_of_command(const char *command, struct arena *arena)
{
	return bearer_cached(command_fetch, arena_strdup(arena, command), arena);
}
