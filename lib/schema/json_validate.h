/* Validation of a value against a JSON Schema (drafts 4 to 2020-12).
 *
 * "format" is an annotation, as the specification has it by default. Dynamic references and
 * patterns that PCRE2 cannot compile accept everything. Numbers are compared exactly. Of members
 * with the same key, each must fit.
 *
 * The schema is compiled by the first call and keeps scratch memory, so calls with one schema must
 * not be concurrent. */
#ifndef KAVKA_SCHEMA_JSON_VALIDATE_H
#define KAVKA_SCHEMA_JSON_VALIDATE_H

#include "base/buf.h"
#include "schema/json_schema.h"

/* E_MALFORMED: it is not JSON, or the message names a part that does not fit and the keyword.
 * E_TOO_LARGE: the limit on depth or work was reached, so validity is unknown. */
MUST_USE int json_validate(const struct json_schema *schema, struct str text, struct err *err);

#endif
