/* A group's key is its cells, one after the other: a byte for the type, four for the length, and
 * the text. A partition or a time is the eight bytes of an integer instead of text. */
#include "cmd/topics/aggregate.h"

#include "base/affix.h"
#include "base/calendar.h"
#include "base/mem.h"
#include "base/units.h"
#include "json/number.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#define HEADER_PREFIX "header."

static constexpr int64_t MINUTE_MS = 60000;
static constexpr int64_t HOUR_MS = 60 * MINUTE_MS;
/* Leaves room for the arithmetic of zones. */
static constexpr int64_t TIMESTAMP_MS_MAX = INT64_MAX - (7 * CALENDAR_DAY_MS);
static constexpr uint8_t CELL_INTEGER = UINT8_MAX;
static constexpr size_t CELL_HEAD_BYTES = 1 + sizeof(uint32_t);
/* Beside a group: its share of the map's buckets while they grow, or of those and the rows while
 * they are sorted. */
static constexpr size_t GROUP_INDEX_BYTES = 4 * sizeof(void *);

/* ---- Setting up ------------------------------------------------------------------------------ */

static bool text_is_word(const char *text)
{
	if (isdigit((unsigned char)*text))
		return false;
	while (isalnum((unsigned char)*text) || *text == '_')
		text++;
	return *text == '\0';
}

/* A single word is usually a field without its dot, even if jq has such a function: type, length,
 * env. `alternatives` lists what else the option takes. */
static int column_add(struct jq_columns *columns, const char *option, const char *alternatives,
		      const char *text, const struct jq_column **out, struct err *err)
{
	const int rc = *text ? jq_columns_add(columns, option, text, out, err) : E_USAGE;

	if (!text_is_word(text) || (rc < 0 && rc != E_USAGE))
		return rc;
	if (rc == 0)
		return err_set(err, E_USAGE,
			       "%s '%s' is ambiguous: write .%s for a field, or '. | %s' for jq's "
			       "function",
			       option, text, text, text);
	return err_set(err, rc, "%s '%s': expected %sa jq expression such as .%s", option, text,
		       alternatives, strcmp(text, "value") == 0 ? "" : text);
}

static int dimension_init(struct dimension *d, struct jq_columns *columns, const char *text,
			  struct err *err)
{
	static const struct dimension named[] = {
		{"key", .kind = BY_KEY},
		{"partition", .kind = BY_PARTITION},
		{"topic", .kind = BY_TOPIC},
		{"minute", .kind = BY_TIME, .unit_ms = MINUTE_MS, .last_minute = -1},
		{"hour", .kind = BY_TIME, .unit_ms = HOUR_MS, .last_minute = -1},
		{"day", .kind = BY_TIME, .unit_ms = CALENDAR_DAY_MS, .last_minute = -1},
	};

	for (size_t i = 0; i < ARRAY_LEN(named); i++) {
		if (strcmp(text, named[i].text) == 0) {
			*d = named[i];
			return 0;
		}
	}
	*d = (struct dimension){text, .kind = BY_EXPRESSION};
	if (text_starts_with(text, HEADER_PREFIX)) {
		d->kind = BY_HEADER;
		d->header = str_of(text + strlen(HEADER_PREFIX));
		return 0;
	}
	return column_add(columns, "--by",
			  "key, partition, topic, minute, hour, day, header.NAME, or ", text,
			  &d->column, err);
}

int aggregate_init(struct aggregate *t, const struct aggregate_options *options, struct err *err)
{
	*t = (struct aggregate){.options = *options, .columns = jq_columns_new(&options->jq)};
	out_init(&t->key, UINT32_MAX);
	t->dimensions = arena_array(&t->arena, options->by_count, sizeof(*t->dimensions));
	for (size_t i = 0; i < options->by_count; i++) {
		const int rc = dimension_init(&t->dimensions[t->dimension_count++], t->columns,
					      options->by[i], err);

		if (rc < 0)
			return rc;
	}
	return options->sum ? column_add(t->columns, "--sum", "", options->sum, &t->sum, err) : 0;
}

void aggregate_fini(struct aggregate *t)
{
	jq_columns_free(t->columns);
	free(t->rows);
	map_fini(&t->groups);
	out_fini(&t->key);
	arena_fini(&t->arena);
}

/* ---- Times ----------------------------------------------------------------------------------- */

static int64_t zone_offset_ms(int64_t time_ms)
{
	const time_t seconds = floor_div(time_ms, 1000);
	struct tm local;

	return localtime_r(&seconds, &local) ? local.tm_gmtoff * INT64_C(1000) : 0;
}

/* The start of the record's minute or hour, so that one that occurs twice is two groups. For a day,
 * which may contain a change of the clock, it is the local date's midnight in UTC. */
static int64_t dimension_period(struct dimension *d, int64_t timestamp)
{
	if (timestamp / MINUTE_MS == d->last_minute)
		return d->last_start_ms;

	const int64_t offset_ms = zone_offset_ms(timestamp);
	const int64_t local_ms = MIN(timestamp, TIMESTAMP_MS_MAX) + offset_ms;

	d->last_minute = timestamp / MINUTE_MS;
	d->last_start_ms = local_ms - floor_mod(local_ms, d->unit_ms);
	if (d->unit_ms != CALENDAR_DAY_MS)
		d->last_start_ms -= offset_ms;
	return d->last_start_ms;
}

/* A day begins at the first of two midnights, or with the change that skips midnight. */
static int64_t day_first_ms(int64_t utc_midnight_ms)
{
	const int64_t before_ms = zone_offset_ms(utc_midnight_ms - CALENDAR_DAY_MS);
	const int64_t after_ms = zone_offset_ms(utc_midnight_ms + CALENDAR_DAY_MS);
	const bool has_changed = zone_offset_ms(utc_midnight_ms - before_ms) != before_ms &&
				 zone_offset_ms(utc_midnight_ms - after_ms) == after_ms;

	return utc_midnight_ms - (has_changed ? after_ms : before_ms);
}

static struct str dimension_period_text(const struct dimension *d, int64_t start_ms,
					struct arena *arena)
{
	struct out text;

	out_init(&text, SIZE_MAX / 2);
	if (d->unit_ms == CALENDAR_DAY_MS)
		start_ms = day_first_ms(start_ms);
	time_format_local(start_ms, 0, &text);

	const struct str result = str_dup(arena, (struct str){(const char *)text.data, text.len});

	out_fini(&text);
	return result;
}

/* ---- Keys ------------------------------------------------------------------------------------ */

static void key_put(struct out *key, uint8_t type, struct str text)
{
	uint8_t *to = out_reserve(key, CELL_HEAD_BYTES + text.len);

	if (!to)
		return;
	to[0] = type;
	put_be32(to + 1, (uint32_t)text.len);
	if (text.len > 0)
		memcpy(to + CELL_HEAD_BYTES, text.data, text.len);
	key->len += CELL_HEAD_BYTES + text.len;
}

static void key_put_integer(struct out *key, int64_t value)
{
	key_put(key, CELL_INTEGER, (struct str){(const char *)&value, sizeof(value)});
}

static void key_put_text(struct out *key, struct str text)
{
	key_put(key, str_is_null(text) ? CELL_NULL : CELL_TEXT, text);
}

/* 1.50 and 1.5 are one group, as are 1.0 and 1. */
static void key_put_cell(struct out *key, struct cell cell)
{
	struct str text = cell.text;

	if (cell.type == CELL_NUMBER && text.data[text.len - 1] == '0' &&
	    memchr(text.data, '.', text.len) && !memchr(text.data, 'e', text.len) &&
	    !memchr(text.data, 'E', text.len)) {
		while (text.data[text.len - 1] == '0')
			text.len--;
		text.len -= text.data[text.len - 1] == '.';
	}
	key_put(key, (uint8_t)cell.type, text);
}

/* Consumes a cell, and returns its type. */
static uint8_t key_next(const char **pos, struct str *text)
{
	const uint8_t type = (uint8_t)**pos;

	*text = (struct str){*pos + CELL_HEAD_BYTES, be32(*pos + 1)};
	*pos = text->data + text->len;
	return type;
}

static int64_t key_integer(struct str text)
{
	int64_t value;

	memcpy(&value, text.data, sizeof(value));
	return value;
}

/* The last of that name, as in $headers. */
static void aggregate_put_header(struct aggregate *t, struct str name, const struct record *r)
{
	char digits[FIELD_NUMBER_MAX];
	struct record_header header;
	const uint8_t *pos = nullptr;
	struct str text = STR_NULL;

	while (record_header_next(r, &pos, &header)) {
		if (!str_eq(header.key, name))
			continue;
		text = (struct str){(const char *)header.value.data, header.value.len};
		if (t->options.is_readable)
			text = field_header_text(&header, digits);
	}
	key_put_text(&t->key, text);
}

/* Sets t->key. An expression that has several results gives the one at `result_index`. */
static int aggregate_build_key(struct aggregate *t, const struct record_view *v,
			       size_t result_index, struct err *err)
{
	out_reset(&t->key);
	for (struct dimension *d = t->dimensions; d < t->dimensions + t->dimension_count; d++) {
		struct cell key;

		switch (d->kind) {
		case BY_KEY:
			if (jq_columns_key(t->columns, v, &key, err) < 0)
				return err->code;
			key_put_cell(&t->key, key);
			break;
		case BY_PARTITION: key_put_integer(&t->key, v->partition); break;
		case BY_TOPIC: key_put_text(&t->key, v->topic); break;
		case BY_TIME:
			if (v->record->timestamp < 0)
				key_put_text(&t->key, STR_NULL);
			else
				key_put_integer(&t->key, dimension_period(d, v->record->timestamp));
			break;
		case BY_HEADER: aggregate_put_header(t, d->header, v->record); break;
		case BY_EXPRESSION:
			key_put_cell(&t->key,
				     d->column->cells[d->column->count > 1 ? result_index : 0]);
			break;
		}
	}
	return 0;
}

void aggregate_cells(const struct aggregate *t, const struct aggregate_group *g, struct cell *cells,
		     struct arena *arena)
{
	const char *pos = g->node.key;

	for (size_t i = 0; i < t->dimension_count; i++) {
		const struct dimension *d = &t->dimensions[i];
		struct str text;
		const uint8_t type = key_next(&pos, &text);

		if (type != CELL_INTEGER)
			cells[i] = (struct cell){type, text};
		else if (d->kind == BY_TIME)
			cells[i] = (struct cell){
				CELL_TEXT, dimension_period_text(d, key_integer(text), arena)};
		else
			cells[i] = (struct cell){
				CELL_NUMBER,
				str_of(arena_printf(arena, "%" PRId64, key_integer(text)))};
	}
}

/* ---- Counting -------------------------------------------------------------------------------- */

/* The group of t->key, which is added if it is new. */
static struct aggregate_group *aggregate_group(struct aggregate *t)
{
	struct map_node *node = map_get(&t->groups, t->key.data, t->key.len);

	if (node)
		return CONTAINER_OF(node, struct aggregate_group, node);

	struct aggregate_group *g = arena_alloc(&t->arena, sizeof(*g) + t->key.len);

	*g = (struct aggregate_group){};
	map_put(&t->groups, &g->node, memcpy(g + 1, t->key.data, t->key.len), t->key.len);
	return g;
}

/* How many groups the record counts in, or E_CLOSED. The results of two expressions cannot be
 * paired: with `--by .items[].name --sum .items[].price`, each name would get all prices. */
static int64_t aggregate_result_count(const struct aggregate *t, struct err *err)
{
	const char *multiple = t->sum && t->sum->count > 1 ? t->options.sum : nullptr;
	size_t count = 1;

	for (const struct dimension *d = t->dimensions; d < t->dimensions + t->dimension_count;
	     d++) {
		if (!d->column || d->column->count == 1)
			continue;
		if (multiple && d->column->count > 1)
			return err_set(err, E_CLOSED,
				       "'%s' and '%s' both have several results, which cannot be "
				       "paired",
				       d->text, multiple);
		if (d->column->count > 1)
			multiple = d->text;
		count *= d->column->count;
	}
	return (int64_t)count;
}

/* False if the record has no number. */
static bool aggregate_add_numbers(struct aggregate *t, struct aggregate_group *g)
{
	bool has_number = false;

	for (const struct cell *c = t->sum->cells; c < t->sum->cells + t->sum->count; c++)
		if (c->type == CELL_NUMBER)
			has_number |= json_sum_add(&g->sum, c->text, &t->arena);
	return has_number;
}

bool aggregate_is_full(const struct aggregate *t)
{
	return t->key.failed || t->arena.total_bytes + (t->groups.count * GROUP_INDEX_BYTES) >
					t->options.memory_bytes_max;
}

int aggregate_add(struct aggregate *t, const struct record_view *v, struct err *err)
{
	const int rc = jq_columns_run(t->columns, v, err);
	const int64_t count = rc < 0 ? rc : aggregate_result_count(t, err);
	bool is_unsummed = false;

	if (count <= 0)
		return (int)count;
	for (int64_t i = 0; i < count; i++) {
		if (aggregate_build_key(t, v, (size_t)i, err) < 0)
			return err->code;

		struct aggregate_group *g = aggregate_group(t);

		is_unsummed = t->sum && !aggregate_add_numbers(t, g);
		g->record_count++;
		g->unsummed_count += is_unsummed;
		if (aggregate_is_full(t))
			return err_set(err, E_TOO_LARGE, "%zu groups", t->groups.count);
	}
	t->record_count++;
	t->unsummed_count += is_unsummed;
	return 0;
}

bool aggregate_is_by_partition(const struct aggregate *t)
{
	for (size_t i = 0; i < t->dimension_count; i++)
		if (t->dimensions[i].kind != BY_TOPIC && t->dimensions[i].kind != BY_PARTITION)
			return false;
	return true;
}

void aggregate_add_partition(struct aggregate *t, struct str topic, int32_t partition,
			     int64_t record_count)
{
	out_reset(&t->key);
	for (size_t i = 0; i < t->dimension_count; i++) {
		if (t->dimensions[i].kind == BY_TOPIC)
			key_put_text(&t->key, topic);
		else
			key_put_integer(&t->key, partition);
	}
	aggregate_group(t)->record_count += record_count;
	t->record_count += record_count;
}

/* ---- Ordering -------------------------------------------------------------------------------- */

/* For qsort(), whose callback has no context. */
static const struct aggregate *sorted_aggregate;

static int integer_cmp(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

static int number_cmp(struct str a, struct str b)
{
	const struct json_number x = json_number_of(a);
	const struct json_number y = json_number_of(b);

	return json_number_cmp(&x, &y);
}

static int group_cmp_cells(const struct aggregate_group *a, const struct aggregate_group *b,
			   bool only_times)
{
	const char *a_pos = a->node.key;
	const char *b_pos = b->node.key;
	int order = 0;

	for (size_t i = 0; order == 0 && i < sorted_aggregate->dimension_count; i++) {
		struct str x;
		struct str y;
		const uint8_t type = key_next(&a_pos, &x);
		const uint8_t other_type = key_next(&b_pos, &y);

		if (only_times && sorted_aggregate->dimensions[i].kind != BY_TIME)
			continue;
		if (type != other_type)
			order = type - other_type;
		else if (type == CELL_INTEGER)
			order = integer_cmp(key_integer(x), key_integer(y));
		else
			order = type == CELL_NUMBER ? number_cmp(x, y) : str_cmp(x, y);
	}
	return order;
}

/* Largest first. A group without a sum comes last. */
static int group_order_by_size(const void *x, const void *y)
{
	const struct aggregate_group *a = *(struct aggregate_group *const *)x;
	const struct aggregate_group *b = *(struct aggregate_group *const *)y;
	int order = aggregate_group_has_sum(b) - aggregate_group_has_sum(a);

	if (order == 0 && sorted_aggregate->sum)
		order = json_sum_cmp(&b->sum, &a->sum);
	if (order == 0)
		order = integer_cmp(b->record_count, a->record_count);
	return order != 0 ? order : group_cmp_cells(a, b, false);
}

static int group_order_by_time(const void *x, const void *y)
{
	const int order = group_cmp_cells(*(struct aggregate_group *const *)x,
					  *(struct aggregate_group *const *)y, true);

	return order != 0 ? order : group_order_by_size(x, y);
}

/* Sorts the rows and drops those beyond `top_count`. */
static void aggregate_keep_largest(struct aggregate *t, size_t top_count)
{
	qsort(t->rows, t->row_count, sizeof(struct aggregate_group *), group_order_by_size);
	t->row_count = MIN(t->row_count, top_count);
}

void aggregate_finish(struct aggregate *t, size_t top_count)
{
	const size_t kept_count = MIN(top_count, t->groups.count);
	const size_t row_cap = MIN(2 * kept_count, t->groups.count) + 1;
	struct aggregate_group *smallest = nullptr; /* that may still be among the largest */
	struct aggregate_group *g;
	bool has_times = false;

	sorted_aggregate = t;
	t->rows = xcalloc(row_cap, sizeof(struct aggregate_group *));
	MAP_FOREACH (&t->groups, g, struct aggregate_group, node) {
		if (smallest && group_order_by_size(&g, &smallest) > 0)
			continue;
		t->rows[t->row_count++] = g;
		if (t->row_count == row_cap) {
			aggregate_keep_largest(t, kept_count);
			smallest = t->rows[kept_count - 1];
		}
	}
	aggregate_keep_largest(t, kept_count);
	for (size_t i = 0; i < t->dimension_count; i++)
		has_times |= t->dimensions[i].kind == BY_TIME;
	if (has_times)
		qsort(t->rows, t->row_count, sizeof(struct aggregate_group *), group_order_by_time);
}
