/* Confining a path to a directory. */
#ifndef KAVKA_BASE_PATH_WITHIN_H
#define KAVKA_BASE_PATH_WITHIN_H

#include <stdbool.h>

/* Whether `path` is `root` or below it, with symbolic links and ".." resolved in both. False if
 * either does not exist. */
bool path_is_within(const char *path, const char *root);

#endif
