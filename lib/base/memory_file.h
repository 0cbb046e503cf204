/* Bytes as a file that has no name: the standard input of a child, who may read it when it
 * likes. */
#ifndef KAVKA_BASE_MEMORY_FILE_H
#define KAVKA_BASE_MEMORY_FILE_H

#include <stddef.h>

/* A descriptor at the first byte, or -1 with errno. */
int memory_file(const void *data, size_t len);

#endif
