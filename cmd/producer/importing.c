/* --input csv and json-array: the rows or elements of standard input become records.
 *
 * CSV is read in passes, of which only the last one sends. The earlier ones cover all of a file,
 * and the head of a pipe. Where the head ends cannot change a record: a later row that would have
 * given a column another type is an error. */
#include "cmd/producer/producing.h"

#include "base/clock.h"
#include "base/warning.h"
#include "format/array_reader.h"
#include "format/csv_record.h"

#include <inttypes.h>

/* The head of a pipe ends after this much input, or this long after its first row of data. */
#define HEAD_BYTES (1 << 20)
#define HEAD_MS 1000

enum pass {
	PASS_TYPES,
	PASS_SCHEMA, /* only if records with inferred types are processed further */
	PASS_SEND,
};

struct importing {
	enum pass pass;
	bool needs_final_types; /* to check a record */
	struct csv_reader_options reading;
	struct csv_reader reader;
	struct csv_records records;
	struct out head; /* of a pipe, as text */
	bool is_head_whole;
	int64_t head_end_ms; /* 0: no row of data has arrived */
};

static bool importing_needs_schema_pass(const struct importing *im)
{
	return im->needs_final_types && im->records.infers_types;
}

static int importing_row(struct producing *p, struct importing *im, const struct csv_row *row,
			 struct err *err)
{
	struct line_record record;
	int rc = csv_records_parse(&im->records, row, &record, err);

	if (im->records.warning && rc >= 0 && im->pass == PASS_SEND) {
		progress_hide();
		if (im->records.is_loss)
			warning(WARN_CONSEQUENCE, "%s", im->records.warning);
		else
			output_note(p->run, "%s", im->records.warning);
		im->records.warning = NULL;
	}
	if (rc <= 0)
		return rc;
	if (p->args->tombstone && !record.key.data)
		return err_set(err, E_MALFORMED, "line %" PRId64 ": a tombstone needs a key",
			       row->line);
	if (im->pass == PASS_TYPES && importing_needs_schema_pass(im))
		return 0;
	p->maker.line_number = row->line;
	p->maker.extra_line_count = row->last_line - row->line;
	rc = record_maker_complete(&p->maker, &record, err);
	if (rc < 0)
		return rc;
	if (im->pass == PASS_SEND)
		return producing_send(p, &record, err);
	rc = producing_check_size(p, err);
	return rc < 0 ? record_maker_locate(&p->maker, rc, err) : 0;
}

/* Whether this pass reads on, once the reader has used up what it was fed. */
static bool importing_reads_on(const struct producing *p, struct importing *im)
{
	if (p->input_is_file || im->pass == PASS_SEND)
		return true;
	if (im->pass == PASS_SCHEMA || im->head.len >= HEAD_BYTES)
		return false;
	if (!im->records.has_records)
		return true;

	const int64_t now_ms = clock_mono_ms();

	if (!im->head_end_ms)
		im->head_end_ms = now_ms + HEAD_MS;
	return now_ms < im->head_end_ms && typing_is_ready((int)(im->head_end_ms - now_ms));
}

static int importing_feed(struct producing *p, struct importing *im, struct err *err)
{
	struct str block;
	int rc = typing_block(p, &block, err);

	if (rc > 0)
		csv_reader_feed(&im->reader, block);
	else if (rc == 0)
		csv_reader_end(&im->reader);
	if (rc >= 0 && !p->input_is_file && im->pass == PASS_TYPES) {
		out_bytes(&im->head, block.data, block.len);
		im->is_head_whole = rc == 0;
	}
	return rc;
}

static int importing_rows(struct producing *p, struct importing *im, struct err *err)
{
	for (;;) {
		struct csv_row row;
		int rc = csv_reader_next(&im->reader, &row, err);

		if (rc == 0 || (rc == E_AGAIN && !importing_reads_on(p, im)))
			return 0;
		if (rc == E_TOO_LARGE) {
			const struct err why = *err;

			return err_set(err, rc, "%s (max.request.size)", why.text);
		}
		if (rc > 0)
			rc = importing_row(p, im, &row, err);
		else if (rc == E_AGAIN)
			rc = importing_feed(p, im, err);
		if (rc < 0)
			return rc;
	}
}

static int importing_again(struct producing *p, struct importing *im, enum pass pass,
			   struct err *err)
{
	int rc = csv_records_rewind(&im->records, err);

	if (rc == 0 && p->input_is_file)
		rc = typing_rewind(p, err);
	if (rc < 0)
		return rc;
	im->pass = pass;
	serde_set_dry(p->maker.serde, pass != PASS_SEND || p->args->is_dry_run);
	csv_reader_fini(&im->reader);
	csv_reader_init(&im->reader, &im->reading);
	if (im->head.len > 0)
		csv_reader_feed(&im->reader,
				(struct str){(const char *)im->head.data, im->head.len});
	if (im->is_head_whole)
		csv_reader_end(&im->reader);
	return importing_rows(p, im, err);
}

/* As record_maker_serializes(), and sets *root if the part has a schema. */
static int importing_schema(struct record_maker *m, enum serde_part part, struct serde_root *root,
			    struct err *err)
{
	int rc = record_maker_serializes(m, m->topic, part, err);

	if (rc <= 0)
		return rc;
	rc = serde_root(m->serde, part, m->topic, root, err);
	return rc < 0 ? rc : 1;
}

static int importing_open(struct producing *p, struct importing *im, struct err *err)
{
	const struct producer_args *args = p->args;
	struct csv_record_options mapping = {.columns = args->columns,
					     .key_column = args->key_column,
					     .keeps_key = args->keeps_key_column,
					     .types = args->column_types.items,
					     .type_count = args->column_types.count,
					     .is_key_only = args->tombstone,
					     .has_delimiter = args->delimiter != NULL,
					     .is_key_json = p->maker.json.readings[SERDE_KEY] ==
							    JSON_READ_JSON,
					     .has_decimal_comma = args->has_decimal_comma};
	struct serde_root key_schema = {0};
	int rc = csv_delimiter_parse(args->delimiter, &im->reading.delimiter, err);

	im->reading.skip_lines = args->skip_lines;
	im->reading.lacks_header = args->columns != NULL;
	im->reading.row_bytes_max =
		(size_t)client_config_int(p->connection.config, CC_MAX_REQUEST_SIZE);
	csv_reader_init(&im->reader, &im->reading);
	out_init(&im->head, SIZE_MAX / 2);
	serde_set_dry(p->maker.serde, true);
	if (rc == 0 && !args->tombstone)
		rc = importing_schema(&p->maker, SERDE_VALUE, &mapping.schema, err);
	im->needs_final_types = rc > 0 || args->key_field;
	if (rc >= 0 && args->key_column) {
		rc = importing_schema(&p->maker, SERDE_KEY, &key_schema, err);
		mapping.is_key_json |= rc > 0 && p->maker.follows_subject[SERDE_KEY];
		im->needs_final_types |= rc > 0;
	}
	mapping.key_type = csv_schema_type(&key_schema);
	return rc < 0 ? rc : csv_records_init(&im->records, &mapping, err);
}

int importing_run(struct producing *p, struct err *err)
{
	struct importing im = {0};
	int rc = importing_open(p, &im, err);

	if (rc == 0)
		rc = importing_rows(p, &im, err);
	if (rc == 0 && importing_needs_schema_pass(&im))
		rc = importing_again(p, &im, PASS_SCHEMA, err);
	if (rc == 0)
		rc = importing_again(p, &im, PASS_SEND, err);
	if (rc == 0 && !im.records.has_records)
		output_note(p->run, "the input has no data rows");
	p->has_unparsed = csv_reader_has_input(&im.reader) ||
			  (im.pass != PASS_SEND && p->maker.line_number > 0);
	out_fini(&im.head);
	csv_records_fini(&im.records);
	csv_reader_fini(&im.reader);
	return rc;
}

static int importing_elements(struct producing *p, struct array_reader *reader, struct err *err)
{
	for (;;) {
		struct line_record record;
		struct str text;
		int rc = array_reader_next(reader, &text, err);

		p->done_line = p->maker.line_number;
		if (rc == 0)
			return 0;
		if (rc > 0) {
			rc = record_maker_whole(&p->maker, text, &record, err);
			if (rc == 0)
				rc = producing_send(p, &record, err);
		} else if (rc == E_AGAIN) {
			rc = typing_block(p, &text, err);
			if (rc >= 0)
				array_reader_feed(reader, text);
		} else {
			p->maker.line_number++;
			rc = record_maker_locate(&p->maker, rc, err);
		}
		if (rc < 0)
			return rc;
	}
}

int importing_run_arrays(struct producing *p, struct err *err)
{
	struct array_reader reader;
	int rc;

	array_reader_init(&reader, p->lines.line_bytes_max);
	rc = importing_elements(p, &reader, err);
	if (rc == 0 && !reader.has_array)
		warning(WARN_CONSEQUENCE,
			"the input is empty: expected a JSON array, or [] for no data");
	p->has_unparsed = reader.block.len > 0 || reader.state == ARRAY_IN_ELEMENT;
	array_reader_fini(&reader);
	return rc;
}
