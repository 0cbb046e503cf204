/* Terminal colors. They are used when stdout is a terminal, TERM is not "dumb" and NO_COLOR is
 * unset or empty. CLICOLOR_FORCE (not empty, not 0) also enables them for pipes and files. */
#ifndef KAVKA_OUTPUT_TONE_H
#define KAVKA_OUTPUT_TONE_H

#include <stdbool.h>

enum tone {
	TONE_PLAIN,
	TONE_BOLD,
	TONE_DIM,
	TONE_RED,    /* wrong: no leader, a failure */
	TONE_GREEN,  /* as it should be */
	TONE_YELLOW, /* look at this: lag, under-replicated */
	TONE_BLUE,
	TONE_MAGENTA,
	TONE_CYAN,
	TONE_COUNT,
};

/* Are colours used on stdout? Asked once. */
bool output_has_color(void);
/* What begins a tone, and ends any; "" without colours. Pass them to print_text() as arguments of
 * their own: a copy inside another string is escaped. */
const char *tone_on(enum tone tone);
const char *tone_off(void);

#endif
