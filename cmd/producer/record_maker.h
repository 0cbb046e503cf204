/* What the input has, into records: the format of lines, and what options fix for all of them.
 *
 *	rc = record_maker_init(&m, run, &args, &props, &err);
 *	rc = record_maker_line(&m, line, &record, &err);	// for each line
 *	rc = record_maker_whole(&m, bytes, &record, &err);	// or for each file
 *	record_maker_fini(&m);
 *
 * Lines of text have the grammar of record_reader.h, JSON that of json_record.h, hex and base64
 * that of digits_record.h. A key, partition or timestamp of the line goes
 * before the fixed one; fixed headers stand before those of the line.
 *
 * A key or value without a format is serialized if its topic has a subject (survey.h), unless it is
 * given as bytes (digits or a file), or in JSON as a string that was not decoded. Except for bytes,
 * the topic's newest records must not contradict the outcome. */
#ifndef KAVKA_CMD_RECORD_MAKER_H
#define KAVKA_CMD_RECORD_MAKER_H

#include "cmd/cli/records/survey.h"

#include "format/digits_record.h"
#include "format/json_record.h"
#include "format/record_reader.h"

enum input_format {
	INPUT_TEXT,
	INPUT_JSON,
	INPUT_JSON_ARRAY,
	INPUT_CSV,
	INPUT_HEX,
	INPUT_BASE64,
	INPUT_FILE,
};
#define INPUT_WORDS "text json json-array csv hex base64 file"

/* The fields that an option sets for the records that lack them. */
enum field_default { DEFAULT_KEY, DEFAULT_PARTITION, DEFAULT_TIMESTAMP, DEFAULT_COUNT };

struct key_field;
struct producer_args;
struct producer_policy;
struct run;

struct record_maker {
	const struct producer_policy *policy;
	enum input_format format;
	const char *unit;  /* what messages call a line: "line", "record" or "element" */
	bool is_tombstone; /* the value is null; a line is a key */
	bool is_dry_run;   /* needs no topic, and serializes only to check */
	bool is_binary;    /* the values are files */
	struct str topic;  /* null: each line names its own */
	int32_t partition; /* -1: not fixed */
	int64_t timestamp;
	struct slice key;
	struct key_field *key_field;   /* NULL: none */
	struct record_header *headers; /* the fixed ones, then those of the record at hand */
	size_t fixed_count, header_cap;
	bool ignore_partition; /* a partitioner was asked for */
	bool ignores_registry;
	struct serde *serde;     /* NULL: keys and values are sent as they come */
	bool follows_subject[2]; /* by enum serde_part: the part has a format only for that */
	bool lacks_format[2];    /* likewise: no option says how the part is written */
	bool needs_check[2];     /* likewise: the topic's records may yet contradict it */
	struct survey survey;
	struct record_reader reader;
	struct json_reader json;
	struct digits_reader digits;
	struct out repaired;
	bool has_discarded_value; /* `is_tombstone` has emptied the record at hand */
	int64_t line_number;      /* of the line at hand, from 1 */
	int64_t extra_line_count; /* further lines of the same record: a CSV row may span several */
	bool has_own_fields;      /* a line of JSON or digits was read */
	bool needs_default[DEFAULT_COUNT]; /* some such line has lacked the field */
	size_t stored_bytes;               /* of the key and the value at hand, once serialized */
};

/* Borrows `args` and `props` (the reader's). 0, or E_INVALID, E_USAGE. */
MUST_USE int record_maker_init(struct record_maker *m, struct run *run,
			       const struct producer_args *args, struct props *props,
			       struct err *err);
void record_maker_fini(struct record_maker *m);
/* Sets up the serializers, once. Completes and borrows `args`. Errors as serde_new(). */
MUST_USE int record_maker_open_serde(struct record_maker *m, struct registry_args *args,
				     const struct registry_env *env, const struct props *props,
				     struct err *err);
/* Whether this part is serialized if it is given as text: 1, 0, or an error of the registry. */
MUST_USE int record_maker_serializes(struct record_maker *m, struct str topic, enum serde_part part,
				     struct err *err);

/* What `out` holds is borrowed from the line and the maker, until the next call. 0, E_MALFORMED,
 * or what a schema registry gives. */
MUST_USE int record_maker_line(struct record_maker *m, struct str line, struct line_record *out,
			       struct err *err);
/* For a record from elsewhere: adds what the options fix, and serializes it. Errors as above. */
MUST_USE int record_maker_complete(struct record_maker *m, struct line_record *out,
				   struct err *err);
/* Prefixes the error with the number of the line at hand, and returns `rc`. */
int record_maker_locate(const struct record_maker *m, int rc, struct err *err);
/* Whether a malformed line is to be skipped: a blank one, if the policy allows it. */
bool record_maker_skips(const struct record_maker *m, struct str line);
MUST_USE int record_maker_whole(struct record_maker *m, struct str bytes, struct line_record *out,
				struct err *err);

#endif
