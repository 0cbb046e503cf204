#include "cmd/cli/connection/denial_hint.h"

#include "client/denials.h"
#include "output/print.h"

#include <string.h>

static bool has_noted;
static int unexplained; /* the error code of the last denial that needs the hint */

void denial_hint_reset(const struct run *run)
{
	has_noted = false;
	unexplained = 0;
	if (!run->is_apache)
		denials_start();
}

void denial_hint_note(const struct err *err)
{
	has_noted = true;
	if (err->code == E_KAFKA && denials_covers(err->kafka_error) &&
	    !strstr(err->text, "not authorized to ") && !strstr(err->text, "missing ACLs"))
		unexplained = err->kafka_error;
}

void denial_hint_print(const struct run *run, int exit_code)
{
	/* Commands tolerate some denials, so a reported error decides which are shown. */
	bool may_be_denied = exit_code == EXIT_DENIED || exit_code == EXIT_FAILED ||
			     exit_code == EXIT_PARTIAL || exit_code == EXIT_NOT_FOUND;

	if (may_be_denied && (unexplained || !has_noted)) {
		struct arena arena;

		arena_init(&arena);

		const char *needed = denials_text(&arena, unexplained);

		if (needed)
			print_error("%s: denied: %s\n", run->name, needed);
		arena_fini(&arena);
	}
	denial_hint_reset(run);
}
