/* The syntax of URLs, forms and header values, for clients and servers. Pure. */
#ifndef KAVKA_HTTP_TEXT_H
#define KAVKA_HTTP_TEXT_H

#include "base/buf.h"
#include "base/text_list.h"

/* A header or a query parameter. */
struct http_field {
	const char *name, *value;
};

/* Appends `text` with all but the unreserved characters percent-encoded (RFC 3986, 2.3). */
void http_escape(struct out *out, const char *text);
/* The same, given in `arena`. */
char *http_percent_encode(const char *text, struct arena *arena);
/* A path segment or a query value without its percent-encoding. %00 becomes the byte 0xff, so that
 * the result is not cut short, and is not valid UTF-8. */
const char *http_percent_decode(struct arena *arena, struct str text);

/* application/x-www-form-urlencoded */
char *http_form_encode(const char *text, struct arena *arena);
/* Adds NAME=VALUE to a list whose separator is "&", unless `value` is NULL. */
void http_form_add(struct text_list *form, const char *name, const char *value);

/* Whether an Accept-Encoding header (NULL: not sent) admits gzip. */
bool http_accepts_gzip(const char *codings);
/* Whether a Content-Type header (NULL: not sent) is application/json, with any parameters. */
bool http_type_is_json(const char *type);

#endif
