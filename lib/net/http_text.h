/* The encodings in HTTP requests. Pure. */
#ifndef KAVKA_NET_HTTP_TEXT_H
#define KAVKA_NET_HTTP_TEXT_H

#include "base/buf.h"
#include "base/props.h"

/* A path segment or a query value without its percent-encoding. %00 becomes the byte 0xff, so that
 * the result is not cut short, and is not valid UTF-8. */
const char *http_percent_decode(struct arena *arena, struct str text);
/* Whether the Authorization header (NULL: not sent) has the Basic credentials of one of `users`,
 * which are name=password. */
bool http_basic_is_valid(struct arena *arena, const char *header, const struct props *users);

#endif
