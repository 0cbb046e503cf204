#include "transfer/relay.h"

#include <inttypes.h>

void relay_init(struct relay *r)
{
	*r = (struct relay){.compressor = compressor_new()};
}

void relay_fini(struct relay *r)
{
	compressor_free(r->compressor);
	slice_unref(&r->selected);
}

int relay_producer_new(struct producer **out, struct client *client,
		       void (*delivered)(void *ctx, const struct producer_report *), void *ctx,
		       struct err *err)
{
	const struct producer_options options = {
		.delivered = delivered,
		.ctx = ctx,
		.no_auto_create = true,
		.stops_at_failure = true,
		.takes_any_size =
			!client_config_is_set(client_config_of(client), CC_MAX_REQUEST_SIZE),
	};

	return producer_new(out, client, &options, err);
}

bool relay_error_blames_topic(const struct err *err)
{
	if (err->code != E_KAFKA)
		return err->code == E_TOO_LARGE || err->code == E_CORRUPT;
	return producer_error_blames_record(err->kafka_error) ||
	       err->kafka_error == KERR_TOPIC_AUTHORIZATION_FAILED ||
	       err->kafka_error == KERR_INVALID_TOPIC_EXCEPTION ||
	       err->kafka_error == KERR_NOT_ENOUGH_REPLICAS;
}

bool relay_report_blames_topic(const struct producer_report *report, struct err *why)
{
	if (report->rc == 0)
		return false;
	*why = *report->err;
	why->code = report->rc;
	return report->rc == E_TIMEOUT || relay_error_blames_topic(why);
}

int relay_open(struct relay *r, const struct batch *batch, struct record_iter *it, struct err *err)
{
	int rc = record_iter_init(it, batch, r->compressor, 0);

	if (rc < 0)
		return err_set(err, rc, "the batch at offset %" PRId64 " cannot be decompressed",
			       batch->base_offset);
	return 0;
}

int relay_next(struct record_iter *it, struct record *out, struct err *err)
{
	int rc = record_next(it, out);

	if (rc < 0 ||
	    (rc > 0 && (out->offset_delta < 0 || out->offset_delta > it->batch.last_offset_delta)))
		return err_set(err, E_CORRUPT,
			       "the batch at offset %" PRId64 " has a malformed record",
			       it->batch.base_offset);
	return rc;
}

static int relay_rebuild(struct relay *r, const struct batch *batch,
			 const struct relay_bounds *bounds, struct batch_builder *builder,
			 struct err *err)
{
	struct record_iter it;
	struct record record;
	int rc = relay_open(r, batch, &it, err);

	if (rc < 0)
		return rc;
	for (rc = relay_next(&it, &record, err); rc > 0; rc = relay_next(&it, &record, err)) {
		if (record.offset < bounds->first_offset || record.offset >= bounds->end_offset ||
		    record.timestamp > bounds->last_timestamp)
			continue;
		if (builder->record_count == 0)
			builder->options.base_offset = record.offset;
		rc = batch_builder_add_at(
			builder, (int32_t)(record.offset - builder->options.base_offset), &record);
		if (rc < 0)
			return err_sys(err, rc, "the record at offset %" PRId64, record.offset);
	}
	return rc;
}

int relay_select(struct relay *r, struct batch *batch, const struct relay_bounds *bounds,
		 struct err *err)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder builder;
	int rc;

	if (batch->record_count == 0 || batch->base_offset >= bounds->end_offset ||
	    batch_next_offset(batch) <= bounds->first_offset)
		return 0;
	if (batch->base_offset >= bounds->first_offset &&
	    batch_next_offset(batch) <= bounds->end_offset &&
	    batch->max_timestamp <= bounds->last_timestamp)
		return 1;
	options.codec = (enum compression)batch_codec(batch);
	options.partition_leader_epoch = batch->partition_leader_epoch;
	options.log_append_time = batch_is_log_append_time(batch);
	options.append_timestamp = batch->max_timestamp;
	batch_builder_init(&builder, &options);
	rc = relay_rebuild(r, batch, bounds, &builder, err);
	if (rc == 0 && builder.record_count > 0) {
		slice_unref(&r->selected);
		rc = batch_builder_finish(&builder, r->compressor, &r->selected);
		if (rc == 0)
			rc = batch_parse(batch, r->selected.data, r->selected.len);
		rc = rc == 0 ? 1
			     : err_sys(err, rc, "the batch at offset %" PRId64,
				       builder.options.base_offset);
	}
	batch_builder_fini(&builder);
	return rc;
}

static int relay_send(const struct relay_target *to, struct producer_record *record,
		      struct err *err)
{
	int rc;

	record->topic = to->topic;
	record->partition = to->partition;
	if (to->send)
		return to->send(to->ctx, record, err);
	rc = producer_send(to->producer, record, err);
	if (rc == E_AGAIN)
		rc = producer_send_wait(to->producer, record, err);
	/* The producer may have its metadata from a broker that lacks a new partition. */
	return rc == E_INVALID && to->partition >= 0 ? E_AGAIN : rc;
}

int relay_record(const struct batch *batch, const struct record *record,
		 const struct relay_target *to, struct err *err)
{
	return relay_send(to,
			  &(struct producer_record){.key = record->key,
						    .value = record->value,
						    .batch = batch,
						    .record = record},
			  err);
}

int relay_batch(struct relay *r, const struct batch *batch, const struct relay_target *to,
		struct err *err)
{
	size_t bytes_min = batch_codec(batch) == COMPRESSION_NONE ? RELAY_PLAIN_BYTES_MIN
								  : RELAY_COMPRESSED_BYTES_MIN;
	struct record_iter it;
	struct record record;
	int rc;

	assert(to->partition >= 0);
	if (batch->size_bytes >= bytes_min && producer_takes_whole(to->producer, batch)) {
		rc = relay_send(to, &(struct producer_record){.batch = batch}, err);
		if (rc == 0 && to->taken)
			rc = to->taken(to->ctx, batch->base_offset, batch->record_count, err);
		return rc;
	}
	rc = relay_open(r, batch, &it, err);
	while (rc == 0) {
		rc = relay_next(&it, &record, err);
		if (rc <= 0)
			break;
		rc = relay_record(batch, &record, to, err);
		if (rc == 0 && to->taken)
			rc = to->taken(to->ctx, record.offset, 1, err);
	}
	return rc;
}
