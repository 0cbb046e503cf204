/* Building batches. */
#include "base/err.h"
#include "base/mem.h"
#include "batch.h"
#include "crc32c.h"
#include "varint.h"

#define BUILDER_BYTES_FIRST 512
#define BUILDER_BYTES_MAX ((size_t)1 << 30)
/* No part of a record may be longer, nor all of it. All bits are set, so that one comparison does
 * for several lengths. */
#define PART_BYTES_MAX 0x3fffffff

void batch_builder_init(struct batch_builder *bb, const struct batch_options *options)
{
	*bb = (struct batch_builder){
		.options = *options,
		.len = BATCH_HEADER_BYTES,
		.last_offset_delta = -1,
		.base_timestamp = NO_TIMESTAMP,
		.max_timestamp = NO_TIMESTAMP,
		.delete_horizon = NO_TIMESTAMP,
	};
	if (!bb->options.max_bytes || bb->options.max_bytes > BUILDER_BYTES_MAX)
		bb->options.max_bytes = BUILDER_BYTES_MAX;
}

void batch_builder_fini(struct batch_builder *bb)
{
	buf_unref(bb->buf);
	bb->buf = NULL;
	out_fini(&bb->packed);
}

static void batch_builder_reset(struct batch_builder *bb)
{
	struct batch_options options = bb->options;

	batch_builder_fini(bb);
	batch_builder_init(bb, &options);
}

size_t batch_builder_bytes(const struct batch_builder *bb)
{
	return bb->len;
}

size_t record_size_max(size_t key_len, size_t value_len, const struct record_header *headers,
		       size_t header_count)
{
	size_t size = RECORD_OVERHEAD_MAX + 2 * UVARINT_BYTES_MAX + key_len + value_len;

	for (size_t i = 0; i < header_count; i++)
		size += 2 * UVARINT_BYTES_MAX + headers[i].key.len + headers[i].value.len;
	return size;
}

/* Room for `len` more bytes; false beyond max_bytes. */
static bool batch_builder_reserve(struct batch_builder *bb, size_t len)
{
	size_t cap;
	struct buf *grown;

	if (bb->len + len > bb->options.max_bytes)
		return false;
	if (bb->buf && bb->buf->size - bb->len >= len)
		return true;
	cap = bb->buf ? bb->buf->size * 2 : MAX(bb->options.size_hint, (size_t)BUILDER_BYTES_FIRST);
	grown = buf_new(MAX(cap, bb->len + len));
	if (bb->buf)
		memcpy(grown->data, bb->buf->data, bb->len);
	buf_unref(bb->buf);
	bb->buf = grown;
	return true;
}

static size_t bytes_size(struct slice bytes)
{
	return bytes.data ? (size_t)varint_len((int32_t)bytes.len) + bytes.len : 1;
}

static uint8_t *bytes_write(uint8_t *p, struct slice bytes)
{
	if (!bytes.data) {
		*p++ = 1;	/* -1 in zigzag */
		return p;
	}
	p += varint_write(p, (int32_t)bytes.len);
	if (bytes.len)
		memcpy(p, bytes.data, bytes.len);
	return p + bytes.len;
}

/* Writes a record up to its headers. Gives the place for these; NULL: the record is too large. */
static uint8_t *batch_builder_write(struct batch_builder *bb, int64_t timestamp,
				    int32_t offset_delta, const struct slice *key,
				    const struct slice *value, size_t header_count,
				    size_t headers_len)
{
	int64_t base = bb->record_count ? bb->base_timestamp : timestamp, timestamp_delta;
	size_t size;
	uint8_t *p;

	if (bb->delete_horizon != NO_TIMESTAMP)
		base = bb->delete_horizon;
	timestamp_delta = (int64_t)((uint64_t)timestamp - (uint64_t)base);
	if ((key->len | value->len | header_count | headers_len) > PART_BYTES_MAX ||
	    bb->record_count == INT32_MAX || offset_delta <= bb->last_offset_delta)
		return NULL;
	size = 1 + (size_t)varlong_len(timestamp_delta) + (size_t)varint_len(offset_delta) +
	       bytes_size(*key) + bytes_size(*value) + (size_t)varint_len((int32_t)header_count) +
	       headers_len;
	if (size > PART_BYTES_MAX || !batch_builder_reserve(bb, size + UVARINT_BYTES_MAX))
		return NULL;
	p = bb->buf->data + bb->len;
	p += varint_write(p, (int32_t)size);
	bb->len = (size_t)(p - bb->buf->data) + size;
	*p++ = 0;
	p += varlong_write(p, timestamp_delta);
	p += varint_write(p, offset_delta);
	p = bytes_write(p, *key);
	p = bytes_write(p, *value);
	p += varint_write(p, (int32_t)header_count);
	assert(p + headers_len == bb->buf->data + bb->len);
	if (bb->record_count == 0 || timestamp > bb->max_timestamp)
		bb->max_timestamp = timestamp;
	bb->base_timestamp = base;
	bb->last_offset_delta = offset_delta;
	bb->record_count++;
	return p;
}

static struct slice header_key(const struct record_header *h)
{
	return (struct slice){.data = (const uint8_t *)(h->key.data ? h->key.data : ""),
			      .len = h->key.len};
}

int batch_builder_add(struct batch_builder *bb, int64_t timestamp, struct slice key,
		      struct slice value, const struct record_header *headers,
		      size_t header_count)
{
	size_t headers_len = 0;
	uint8_t *p;

	for (size_t i = 0; i < header_count; i++) {
		headers_len += bytes_size(header_key(&headers[i])) + bytes_size(headers[i].value);
		if ((headers[i].key.len | headers[i].value.len | headers_len) > PART_BYTES_MAX)
			return E_TOO_LARGE;
	}
	p = batch_builder_write(bb, timestamp, bb->last_offset_delta + 1, &key, &value,
				header_count, headers_len);
	if (!p)
		return E_TOO_LARGE;
	for (size_t i = 0; i < header_count; i++)
		p = bytes_write(bytes_write(p, header_key(&headers[i])), headers[i].value);
	return 0;
}

int batch_builder_add_at(struct batch_builder *bb, int32_t offset_delta, const struct record *r)
{
	uint8_t *p = batch_builder_write(bb, r->timestamp, offset_delta, &r->key, &r->value,
					 r->header_count, r->headers_len);

	if (!p)
		return E_TOO_LARGE;
	if (r->headers_len)
		memcpy(p, r->headers, r->headers_len);
	return 0;
}

int batch_builder_add_control(struct batch_builder *bb, enum control_type type,
			      int64_t timestamp, struct slice value)
{
	uint8_t key[CONTROL_KEY_BYTES];

	assert(bb->options.is_control);
	control_key_write(key, type);
	return batch_builder_add(bb, timestamp, (struct slice){.data = key, .len = sizeof(key)},
				 value, NULL, 0);
}

static void header_write(const struct batch_builder *bb, uint8_t *p, size_t size_bytes)
{
	const struct batch_options *o = &bb->options;
	bool is_empty = bb->record_count == 0;
	int64_t max_timestamp = o->log_append_time ? o->append_timestamp : bb->max_timestamp;
	int64_t base_timestamp = bb->base_timestamp;
	uint16_t attributes = (uint16_t)(is_empty ? 0 : o->codec);

	if (bb->delete_horizon != NO_TIMESTAMP) {
		attributes |= BATCH_ATTR_DELETE_HORIZON;
		base_timestamp = bb->delete_horizon;
	}
	attributes |= o->log_append_time ? BATCH_ATTR_LOG_APPEND_TIME : 0;
	attributes |= o->is_transactional ? BATCH_ATTR_TRANSACTIONAL : 0;
	attributes |= o->is_control ? BATCH_ATTR_CONTROL : 0;
	put_be64(p, (uint64_t)o->base_offset);
	put_be32(p + 8, (uint32_t)(size_bytes - BATCH_LOG_OVERHEAD));
	put_be32(p + 12, (uint32_t)o->partition_leader_epoch);
	p[16] = BATCH_MAGIC;
	put_be16(p + 21, attributes);
	put_be32(p + 23, (uint32_t)MAX(bb->last_offset_delta, bb->last_offset_delta_min));
	put_be64(p + 27, (uint64_t)base_timestamp);
	put_be64(p + 35, (uint64_t)max_timestamp);
	put_be64(p + 43, (uint64_t)o->producer_id);
	put_be16(p + 51, (uint16_t)o->producer_epoch);
	put_be32(p + 53, (uint32_t)o->base_sequence);
	put_be32(p + 57, (uint32_t)bb->record_count);
	batch_update_crc(p);
}

/* Moves the uncompressed records to bb->packed. */
static int batch_builder_pack(struct batch_builder *bb, struct compressor *c, unsigned ends)
{
	size_t len = bb->len - BATCH_HEADER_BYTES;

	assert(c != NULL);
	if (bb->packed.len == 0) {
		/* Incompressible records grow a little. */
		out_init(&bb->packed, BUILDER_BYTES_MAX + BUILDER_BYTES_MAX / 8);
		(void)out_reserve(&bb->packed, BATCH_HEADER_BYTES);
		bb->packed.len = BATCH_HEADER_BYTES;
		ends |= COMPRESS_FIRST;
	}
	bb->len = BATCH_HEADER_BYTES;
	return compress_part(c, bb->options.codec, bb->options.level,
			     bb->buf->data + BATCH_HEADER_BYTES, len, ends, &bb->packed);
}

int batch_builder_spill(struct batch_builder *bb, struct compressor *c)
{
	if (bb->options.codec == COMPRESSION_NONE || bb->len <= COMPRESS_PART_BYTES)
		return 0;
	return batch_builder_pack(bb, c, 0);
}

int batch_builder_finish(struct batch_builder *bb, struct compressor *c, struct slice *out)
{
	struct buf *b;
	size_t size_bytes = batch_builder_bytes(bb);
	bool is_compressed = bb->options.codec != COMPRESSION_NONE && bb->record_count > 0;

	if (is_compressed) {
		int rc = batch_builder_pack(bb, c, COMPRESS_LAST);

		if (rc < 0)
			return rc;
		size_bytes = bb->packed.len;
		b = out_to_buf(&bb->packed);
	} else if (bb->buf) {
		b = buf_ref(bb->buf);
	} else {
		b = buf_new(BATCH_HEADER_BYTES);
	}
	header_write(bb, b->data, size_bytes);
	*out = slice_of(b, 0, size_bytes);
	batch_builder_reset(bb);
	return 0;
}

void batch_write_marker(uint8_t out[BATCH_MARKER_BYTES], int64_t producer_id,
			int16_t producer_epoch, int32_t coordinator_epoch, bool is_commit,
			int64_t timestamp, int32_t partition_leader_epoch)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder bb;
	uint8_t value[6] = {0};
	struct slice batch;
	int rc;

	options.partition_leader_epoch = partition_leader_epoch;
	options.producer_id = producer_id;
	options.producer_epoch = producer_epoch;
	options.is_transactional = true;
	options.is_control = true;
	put_be32(value + 2, (uint32_t)coordinator_epoch);
	batch_builder_init(&bb, &options);
	rc = batch_builder_add_control(&bb, is_commit ? CONTROL_COMMIT : CONTROL_ABORT, timestamp,
				       (struct slice){.data = value, .len = sizeof(value)});
	assert(rc == 0);
	rc = batch_builder_finish(&bb, NULL, &batch);
	assert(rc == 0);
	assert(batch.len == BATCH_MARKER_BYTES);
	memcpy(out, batch.data, batch.len);
	slice_unref(&batch);
	batch_builder_fini(&bb);
}

int batch_recompress(const struct batch *b, enum compression codec, int level,
		     struct compressor *c, size_t max_bytes, struct slice *out)
{
	struct batch_options options = {
		.base_offset = b->base_offset,
		.partition_leader_epoch = b->partition_leader_epoch,
		.codec = codec,
		.level = level,
		.producer_id = b->producer_id,
		.producer_epoch = b->producer_epoch,
		.base_sequence = b->base_sequence,
		.is_transactional = batch_is_transactional(b),
		.is_control = batch_is_control(b),
		.log_append_time = batch_is_log_append_time(b),
		.append_timestamp = b->max_timestamp,
	};
	struct batch_builder bb;
	struct record_iter it;
	struct record r;
	size_t result_max = max_bytes ? max_bytes : SIZE_MAX;
	int rc;

	batch_builder_init(&bb, &options);
	rc = record_iter_init(&it, b, c, 0);
	if (rc < 0)
		goto done;
	for (rc = record_next(&it, &r); rc > 0; rc = record_next(&it, &r)) {
		/* Not r.timestamp: under LogAppendTime that is the batch's. */
		r.timestamp = (int64_t)((uint64_t)b->base_timestamp + (uint64_t)r.timestamp_delta);
		rc = batch_builder_add_at(&bb, bb.last_offset_delta + 1, &r);
		if (rc == 0)
			rc = batch_builder_spill(&bb, c);
		if ((codec == COMPRESSION_NONE ? bb.len : bb.packed.len) > result_max)
			rc = E_TOO_LARGE;
		if (rc < 0)
			goto done;
	}
	if (rc == 0)
		rc = batch_builder_finish(&bb, c, out);
	if (rc == 0 && out->len > result_max) {
		slice_unref(out);
		rc = E_TOO_LARGE;
	}
done:
	batch_builder_fini(&bb);
	return rc;
}
