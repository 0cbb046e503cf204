/* The JSON scanner: reads a text in place, and allocates nothing. json/tree.h builds on it.
 *
 *	struct json_scan s = json_scan_of(line);
 *	rc = json_open(&s, '{', &err);
 *	while (rc == 0 && json_member(&s, &name, &rc, &err))
 *		rc = json_value(&s, &value, &err);
 *	if (rc == 0)
 *		rc = json_finish(&s, &err);
 *
 * Use jansson for configuration files and the bodies of HTTP requests, and this library for records
 * and schemas. jansson takes nine times as long for a record, converts numbers while it parses, and
 * rejects some of what RFC 8259 and Jackson allow: integers beyond 64 bits, \u0000 in keys, and
 * unpaired surrogates. Here a number keeps its digits, and an object all members in their order.
 *
 * The scanner checks all of RFC 8259 except the encoding, which json_check() adds. An unpaired
 * surrogate such as \ud800 is valid syntax, but has no UTF-8 form. It is decoded to its three bytes
 * in WTF-8, so that the caller can reject the string, or replace the surrogate like any invalid
 * UTF-8.
 *
 * Errors are E_MALFORMED: "invalid JSON at column 17: expected ':'". Columns count bytes from 1,
 * and the line is given from the second on. The scanner and its results borrow the text. */
#ifndef KAVKA_JSON_SCAN_H
#define KAVKA_JSON_SCAN_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* Of nested arrays and objects. It bounds the stack; Jackson allows 1000. */
#define JSON_DEPTH_MAX 1025

enum json_syntax {
	JSON_SYNTAX_STRICT,
	JSON_SYNTAX_COMMENTS,      /* both kinds of C comments count as white space */
	JSON_SYNTAX_LEADING_ZEROS, /* 007 is 7 */
};

struct json_scan {
	const char *start, *pos, *end;
	enum json_syntax syntax; /* the caller may set it before the first call */
	bool needs_comma;        /* the current array or object has a value already */
	bool has_space;          /* white space or a comment was skipped */
	const char *problem;     /* after an error: its text without the position */
};

struct json_value {
	json_type type;   /* JSON_INTEGER: a number without fraction and exponent */
	struct str raw;   /* its text; for a string, what is between the quotes */
	bool has_escapes; /* a string that needs json_unescape() */
};

/* For a member that is absent. A zeroed value would be an object. */
#define JSON_VALUE_ABSENT ((struct json_value){.type = JSON_NULL})

static inline bool json_type_is_number(json_type type)
{
	return type == JSON_INTEGER || type == JSON_REAL;
}

static inline bool json_type_is_container(json_type type)
{
	return type == JSON_OBJECT || type == JSON_ARRAY;
}

static inline bool json_is_space(char c)
{
	return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* ---- Scanning ----------------------------------------------------------------------------- */

struct json_scan json_scan_of(struct str text);

/* Skips white space, and returns the next character without consuming it; '\0' at the end. */
char json_peek(struct json_scan *s);
/* Consumes the next value, with all that is nested in it. */
MUST_USE int json_value(struct json_scan *s, struct json_value *out, struct err *err);
/* Enters an object ('{') or an array ('['). */
MUST_USE int json_open(struct json_scan *s, char bracket, struct err *err);
/* True if another member or element follows, whose value the caller must consume. Otherwise they
 * consume the closing bracket, or set *rc to an error. `name` is raw, like a string's value. */
bool json_member(struct json_scan *s, struct str *name, int *rc, struct err *err);
bool json_element(struct json_scan *s, int *rc, struct err *err);
/* Checks that only white space is left. */
MUST_USE int json_finish(struct json_scan *s, struct err *err);
/* Reports a problem at the current position, and returns E_MALFORMED. */
int json_scan_fail(struct json_scan *s, const char *problem, struct err *err);
/* Checks that the whole text is UTF-8. */
MUST_USE int json_check_encoding(struct json_scan *s, struct err *err);

/* Checks that a text is one value in UTF-8. */
MUST_USE int json_check(struct str text, struct err *err);

/* ---- Scanned values ----------------------------------------------------------------------- */

struct json_decoded {
	size_t len;
	bool has_unpaired_surrogate;
	bool has_escaped_alnum; /* an ASCII letter or digit was written as \u00XX */
};

/* Stores the value of a scanned string at `to`, and may overwrite raw.len bytes there. */
struct json_decoded json_decode_string(char *to, struct str raw);
/* Appends the value of a scanned string. E_MALFORMED: it has an unpaired surrogate. */
MUST_USE int json_unescape(struct out *out, struct str raw, struct err *err);
/* False if the value is not a JSON_INTEGER, or its magnitude exceeds INT64_MAX. */
bool json_int(const struct json_value *v, int64_t *out);

#endif
