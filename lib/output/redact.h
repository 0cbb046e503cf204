/* Removes secrets from text that is printed. */
#ifndef KAVKA_OUTPUT_REDACT_H
#define KAVKA_OUTPUT_REDACT_H

#include "base/arena.h"

#define REDACTED "[hidden]"

/* A URL, or a list of them, without the credentials in front of each host. A user name is kept if a
 * password follows it; alone it may be a token. */
const char *redact_urls(struct arena *a, const char *urls);

#endif
