#include "output/tone.h"

#include "output/print.h"
#include "output/print_format.h"

#include <stdlib.h>
#include <string.h>

static bool output_wants_color(void)
{
	const char *force = getenv("CLICOLOR_FORCE"), *no = getenv("NO_COLOR");
	const char *term = getenv("TERM");

	if (no && *no)
		return false;
	if (force && *force && strcmp(force, "0") != 0)
		return true;
	return print_to_terminal() && (!term || strcmp(term, "dumb") != 0);
}

bool output_has_color(void)
{
	static int color; /* 0: not determined yet, 1: yes, -1: no */

	if (color == 0)
		color = output_wants_color() ? 1 : -1;
	return color > 0;
}

const char *tone_on(enum tone tone)
{
	static const unsigned parameters[TONE_COUNT] = {
		[TONE_BOLD] = 1,    [TONE_DIM] = 2,   [TONE_RED] = 31,     [TONE_GREEN] = 32,
		[TONE_YELLOW] = 33, [TONE_BLUE] = 34, [TONE_MAGENTA] = 35, [TONE_CYAN] = 36,
	};

	assert(tone < TONE_COUNT);
	return tone != TONE_PLAIN && output_has_color() ? print_format_sgr(parameters[tone]) : "";
}

const char *tone_off(void)
{
	return output_has_color() ? print_format_sgr(0) : "";
}
