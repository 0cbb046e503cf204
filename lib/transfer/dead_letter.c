#include "base/affix.h"
#include "transfer/dead_letter.h"

#include <inttypes.h>
#include <string.h>

#define PREFIXES_MAX 3
#define NAMES_MAX 8
/* Any decimal number of this many digits fits the type. */
#define INT32_DIGITS 9
#define INT64_DIGITS 18
/* Spring's retry topics add these with each attempt; they would count as attempts of the replay. */
#define RETRY_PREFIX "retry_topic-"

struct dead_letter_format {
	const char *topic, *partition;
	const char *offset;                 /* only if the letter is a reference */
	bool is_binary;                     /* the partition is a big-endian int32, not text */
	const char *prefixes[PREFIXES_MAX]; /* of its headers, if the framework owns them */
	const char *names[NAMES_MAX];       /* otherwise: applications use x-original-url too */
};

static const struct dead_letter_format formats[] = {
	{.topic = "kafka_dlt-original-topic",
	 .partition = "kafka_dlt-original-partition",
	 .is_binary = true,
	 .prefixes = {"kafka_dlt-"}},
	{.topic = "kafka_original-topic",
	 .partition = "kafka_original-partition",
	 .is_binary = true,
	 .prefixes = {"kafka_original-", "kafka_exception-", "kafka_key-exception-"},
	 .names = {"kafka_dlt-original-consumer-group"}},
	{.topic = "x-original-topic",
	 .partition = "x-original-partition",
	 .is_binary = true,
	 .names = {"x-original-topic", "x-original-partition", "x-original-offset",
		   "x-original-timestamp", "x-original-timestamp-type", "x-exception-fqcn",
		   "x-exception-message", "x-exception-stacktrace"}},
	{.topic = "__connect.errors.topic",
	 .partition = "__connect.errors.partition",
	 .prefixes = {"__connect.errors."}},
	{.topic = "__streams.errors.topic",
	 .partition = "__streams.errors.partition",
	 .prefixes = {"__streams.errors."}},
	{.topic = "__dlq.errors.topic",
	 .partition = "__dlq.errors.partition",
	 .offset = "__dlq.errors.offset",
	 .prefixes = {"__dlq.errors."}},
	{.topic = DEAD_LETTER_PREFIX "topic",
	 .partition = DEAD_LETTER_PREFIX "partition",
	 .prefixes = {DEAD_LETTER_PREFIX}},
};

/* -1 unless it is a decimal number of at most `digits_max` digits. */
static int64_t decimal_parse(struct slice text, size_t digits_max)
{
	int64_t number = 0;

	if (text.len == 0 || text.len > digits_max)
		return -1;
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] < '0' || text.data[i] > '9')
			return -1;
		number = number * 10 + (text.data[i] - '0');
	}
	return number;
}

static int32_t partition_parse(const struct dead_letter_format *format, struct slice value)
{
	if (!format->is_binary)
		return (int32_t)decimal_parse(value, INT32_DIGITS);
	return value.len == 4 && be32(value.data) <= INT32_MAX ? (int32_t)be32(value.data) : -1;
}

bool dead_letter_parse(struct dead_letter *out, const struct record *r)
{
	const struct dead_letter_format *format = NULL;
	const uint8_t *pos = NULL;
	struct record_header h;

	/* Every framework appends, and writes the topic before the partition and the offset. */
	while (record_header_next(r, &pos, &h)) {
		for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
			if (!str_is(h.key, formats[i].topic))
				continue;
			format = &formats[i];
			*out = (struct dead_letter){
				.topic = {(const char *)h.value.data, h.value.len},
				.partition = -1,
				.is_reference = format->offset != NULL,
				.offset = -1,
				.format = format,
			};
		}
		if (format && str_is(h.key, format->partition))
			out->partition = partition_parse(format, h.value);
		else if (format && format->offset && str_is(h.key, format->offset))
			out->offset = decimal_parse(h.value, INT64_DIGITS);
	}
	return format != NULL;
}

/* Whether the header belongs to the format, and no header after `pos` has the same key. */
static bool header_is_of_last_death(const struct dead_letter_format *format, const struct record *r,
				    struct str key, const uint8_t *pos)
{
	struct record_header later;
	bool is_own = false;

	for (size_t i = 0; i < PREFIXES_MAX; i++)
		is_own |= format->prefixes[i] && str_starts_with(key, str_of(format->prefixes[i]));
	for (size_t i = 0; i < NAMES_MAX && format->names[i]; i++)
		is_own |= str_is(key, format->names[i]);
	while (is_own && record_header_next(r, &pos, &later))
		if (str_eq(later.key, key))
			return false;
	return is_own;
}

size_t dead_letter_strip(const struct dead_letter *letter, const struct record *r,
			 struct record_header *out)
{
	const uint8_t *pos = NULL;
	struct record_header h;
	size_t count = 0;

	while (record_header_next(r, &pos, &h))
		if (!str_starts_with(h.key, STR_LIT(RETRY_PREFIX)) &&
		    !header_is_of_last_death(letter->format, r, h.key, pos))
			out[count++] = h;
	return count;
}

static struct record_header text_header(const char *name, const char *text)
{
	struct str value = str_of(text);

	return (struct record_header){str_of(name),
				      {.data = (const uint8_t *)value.data, .len = value.len}};
}

struct producer_record dead_letter_make(struct str to, const struct record *r,
					const struct dead_letter_cause *cause, struct arena *arena)
{
	const struct record_header added[] = {
		text_header(DEAD_LETTER_PREFIX "topic",
			    arena_printf(arena, "%.*s", STR(cause->topic))),
		text_header(DEAD_LETTER_PREFIX "partition",
			    arena_printf(arena, "%d", cause->partition)),
		text_header(DEAD_LETTER_PREFIX "offset",
			    arena_printf(arena, "%" PRId64, r->offset)),
		text_header(DEAD_LETTER_PREFIX "timestamp",
			    arena_printf(arena, "%" PRId64, r->timestamp)),
		text_header(DEAD_LETTER_PREFIX "group", cause->group),
		text_header(DEAD_LETTER_PREFIX "message", cause->message),
	};
	struct record_header *headers =
		arena_array(arena, r->header_count + ARRAY_LEN(added), sizeof(*headers));
	/* With the record's own timestamp, retention might delete the letter at once. */
	struct producer_record letter = {.topic = to,
					 .partition = -1,
					 .timestamp = -1,
					 .key = r->key,
					 .value = r->value,
					 .headers = headers};
	const uint8_t *pos = NULL;

	while (record_header_next(r, &pos, &headers[letter.header_count]))
		letter.header_count++;
	for (size_t i = 0; i < ARRAY_LEN(added); i++)
		headers[letter.header_count++] = added[i];
	return letter;
}

int dead_letter_refuse(int64_t limit, struct err *err)
{
	const struct err why = *err;

	return err_set(err, why.code,
		       "%s; stopping after %" PRId64 " consecutive dead letter%s "
		       "(if the records are at fault, raise --dead-letter-limit)",
		       err_message(&why), limit, limit == 1 ? "" : "s");
}
