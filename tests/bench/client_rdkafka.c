/* client.c's `produce` and `consume` on librdkafka, with the same arguments and result.
 * `produce` requires a COUNT and a RATE. */
#include "load.h"
#include "measure.h"

#include "base/rng.h"

#include <stdlib.h>
#include <string.h>

#include <librdkafka/rdkafka.h>

static void check(rd_kafka_resp_err_t error)
{
	if (error)
		bench_die("bench_client_rdkafka: %s", rd_kafka_err2str(error));
}

static rd_kafka_t *open_client(rd_kafka_type_t type, rd_kafka_conf_t *conf, char **pairs)
{
	char message[256];

	for (; *pairs; pairs++) {
		char *value = *pairs;
		const char *name = strsep(&value, "=");

		if (rd_kafka_conf_set(conf, name, value, message, sizeof(message)))
			bench_die("bench_client_rdkafka: %s", message);
	}

	rd_kafka_t *client = rd_kafka_new(type, conf, message, sizeof(message));

	if (!client)
		bench_die("bench_client_rdkafka: %s", message);
	return client;
}

/* librdkafka requests its producer id after 500 ms, or after a Metadata response from a broker
 * other than the bootstrap server. Until then, records would accumulate. */
static void request_producer_id(rd_kafka_t *client)
{
	for (int i = 0; i < 2; i++) {
		const rd_kafka_metadata_t *metadata;

		check(rd_kafka_metadata(client, 0, NULL, &metadata, SILENCE_S * 1000));
		rd_kafka_metadata_destroy(metadata);
	}
}

/* Counts a record that was acknowledged or consumed. */
static void count_record(rd_kafka_t *client, const rd_kafka_message_t *record, void *ctx)
{
	struct totals *t = ctx;
	rd_kafka_headers_t *headers;
	const void *scheduled_us;
	size_t len;

	(void)client;
	check(record->err);
	t->records++;
	t->bytes += record->key_len + record->len;
	if (!rd_kafka_message_headers(record, &headers) &&
	    !rd_kafka_header_get_last(headers, "t", &scheduled_us, &len))
		totals_add_latency(t, be64(scheduled_us), bench_now());
}

/* `args` begins at VALUES. */
static void produce(const char *topic, long count, char **args)
{
	struct values values = values_read(args[0]);
	double rate = strtod(args[1], NULL);
	long warm_up_count = strtol(args[2], NULL, 10);
	rd_kafka_conf_t *conf = rd_kafka_conf_new();
	struct totals t = {0};
	struct rng rng;

	if (count <= 0 || rate <= 0)
		bench_die("bench_client_rdkafka: COUNT and RATE must be positive");
	rng_init(&rng, 1);
	rd_kafka_conf_set_opaque(conf, &t);
	rd_kafka_conf_set_dr_msg_cb(conf, count_record);

	rd_kafka_t *client = open_client(RD_KAFKA_PRODUCER, conf, args + 3);

	request_producer_id(client);
	t.start = bench_now();
	for (long i = 0; i < count; i++) {
		double scheduled = t.start + (double)i / rate;
		struct slice value = values.items[rng_below(&rng, values.count)];
		rd_kafka_headers_t *headers = rd_kafka_headers_new(1);
		uint8_t key[8], scheduled_us[8];
		rd_kafka_resp_err_t error;

		while (bench_now() < scheduled)
			rd_kafka_poll(client, 1);
		put_be64(key, rng_below(&rng, KEY_COUNT));
		put_be64(scheduled_us, (uint64_t)(scheduled * 1e6));
		if (i >= warm_up_count)
			rd_kafka_header_add(headers, "t", 1, scheduled_us, sizeof(scheduled_us));
		for (;;) {
			error = rd_kafka_producev(client, RD_KAFKA_V_TOPIC(topic),
						  RD_KAFKA_V_KEY(key, sizeof(key)),
						  RD_KAFKA_V_VALUE((void *)value.data, value.len),
						  RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_END);
			if (error != RD_KAFKA_RESP_ERR__QUEUE_FULL)
				break;
			rd_kafka_poll(client, 1);
		}
		check(error);
		if (i % RECORDS_PER_POLL == 0)
			rd_kafka_poll(client, 0);
	}
	check(rd_kafka_flush(client, SILENCE_S * 1000));
	totals_print(&t);
}

/* `args` begins at OFFSETS. */
static void consume(const char *name, long count, char **args)
{
	rd_kafka_t *client = open_client(RD_KAFKA_CONSUMER, rd_kafka_conf_new(), args + 1);
	rd_kafka_topic_t *topic = rd_kafka_topic_new(client, name, NULL);
	rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
	struct totals t = {.start = bench_now()};
	size_t partition_count;
	int64_t *offsets = offsets_parse(args[0], &partition_count);

	for (size_t i = 0; i < partition_count; i++)
		if (rd_kafka_consume_start_queue(topic, (int32_t)i, offsets[i], queue) < 0)
			check(rd_kafka_last_error());
	free(offsets);
	while (t.records < count) {
		rd_kafka_message_t *record = rd_kafka_consume_queue(queue, SILENCE_S * 1000);

		if (!record)
			bench_die("bench_client_rdkafka: only %ld of %ld records arrived",
				  t.records, count);
		count_record(client, record, &t);
		rd_kafka_message_destroy(record);
	}
	totals_print(&t);
}

int main(int argc, char **argv)
{
	long count = argc > 3 ? strtol(argv[3], NULL, 10) : 0;

	if (argc >= 7 && strcmp(argv[1], "produce") == 0)
		produce(argv[2], count, argv + 4);
	else if (argc >= 5 && strcmp(argv[1], "consume") == 0)
		consume(argv[2], count, argv + 4);
	else
		bench_die("usage: bench_client_rdkafka produce|consume TOPIC COUNT ...");
	return 0;
}
