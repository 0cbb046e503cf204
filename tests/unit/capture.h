/* Captures what the code under test writes to stderr. */
#ifndef KAVKA_TESTS_UNIT_CAPTURE_H
#define KAVKA_TESTS_UNIT_CAPTURE_H

#include "unit/support.h"

#include <stdio.h>
#include <unistd.h>

struct capture {
	FILE *file;
	int saved_fd;
	char text[4096];
};

static inline void capture_start(struct capture *c)
{
	*c = (struct capture){.file = tmpfile(), .saved_fd = dup(STDERR_FILENO)};
	assert_non_null(c->file);
	assert_true(dup2(fileno(c->file), STDERR_FILENO) >= 0);
}

/* Restores stderr, and returns the text since capture_start(). */
static inline const char *capture_stop(struct capture *c)
{
	assert_true(dup2(c->saved_fd, STDERR_FILENO) >= 0);
	assert_true(pread(fileno(c->file), c->text, sizeof(c->text) - 1, 0) >= 0);
	close(c->saved_fd);
	(void)fclose(c->file);
	return c->text;
}

#endif
