/* The tokens of a .proto file.
 *
 * The first error is sticky: it is recorded with its line and column, and from then on the current
 * token is TOKEN_END. So a parser's loops end by themselves, and it checks `rc` once.
 *
 * Confluent's registry parses with Square Wire, which accepts more than protoc, and so does this:
 * names may contain dashes and begin with digits, strings may span lines, and an unknown escape
 * stands for the character after the backslash.
 * Source: protobuf.dev language specifications, "Lexical elements"; Wire's SyntaxReader.kt. */
#ifndef KAVKA_SCHEMA_PROTOBUF_LEXER_H
#define KAVKA_SCHEMA_PROTOBUF_LEXER_H

#include "base/buf.h"
#include "base/err.h"

enum token_kind {
	TOKEN_END,
	TOKEN_IDENTIFIER,
	TOKEN_INTEGER, /* decimal, octal or hexadecimal; the sign is a token of its own */
	TOKEN_FLOAT,
	TOKEN_STRING, /* with its quotes */
	TOKEN_SYMBOL, /* one character */
};

struct lexer {
	enum token_kind kind; /* of the current token */
	struct str token;
	const char *text; /* the whole file; borrowed */
	int rc;           /* 0 or E_INVALID */
	struct err *err;
};

/* Reads the first token. */
void lexer_init(struct lexer *l, const char *text, struct err *err);
void lexer_next(struct lexer *l);
/* Records an error at the current token, unless there is one already. */
void lexer_fail(struct lexer *l, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Fails with "expected WHAT, found TOKEN". */
void lexer_fail_expected(struct lexer *l, const char *what);

/* Whether the current token, or the one after it, is this keyword or symbol. */
bool lexer_is(const struct lexer *l, const char *token);
bool lexer_next_is(const struct lexer *l, const char *token);
/* Consumes this keyword or symbol. If there is another token, lexer_accept() returns false and
 * lexer_expect() fails. */
bool lexer_accept(struct lexer *l, const char *token);
void lexer_expect(struct lexer *l, const char *token);

/* Each consumes a token of its kind, or fails. An integer may have a minus sign; adjacent strings
 * are one string, which is appended without escapes. */
struct str lexer_identifier(struct lexer *l);
int64_t lexer_integer(struct lexer *l, int64_t min, int64_t max);
void lexer_string(struct lexer *l, struct out *value);

#endif
