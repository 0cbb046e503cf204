#include "cmd/cli/terminal/interactive.h"

#include "cmd/cli/output.h"

#include "output/print.h"

#include <unistd.h>

static bool prints_json;

void interactive_set_json(bool is_json)
{
	prints_json = is_json;
}

bool interactive_stdout(void)
{
	return print_to_terminal() && !prints_json;
}

bool interactive_stderr(void)
{
	if (output_is_quiet() || (prints_json && print_to_terminal()))
		return false;
	return isatty(STDERR_FILENO);
}
