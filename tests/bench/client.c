/* An application on lib/client, the same for every broker:
 *
 *	bench_client produce TOPIC COUNT VALUES RATE WARM_UP [CONFIG=VALUE...]
 *	bench_client consume TOPIC COUNT OFFSETS [CONFIG=VALUE...]
 *	bench_client share TOPIC COUNT [CONFIG=VALUE...]
 *
 * `produce` sends lines of the file VALUES with random keys: COUNT records, or with 0 until
 * SIGTERM. RATE is in records per second, and 0 is the maximum. With a rate, it prints an empty
 * line after WARM_UP records. Each later record carries its scheduled time in a header, from which
 * both sides count its latency, so that a stall is not hidden.
 *
 * `consume` assigns itself the partitions, because the baseline has no groups. OFFSETS lists where
 * it starts in each, separated by commas. `share` joins the share group of group.id, and prints an
 * empty line at its first record. Each prints one JSON line; any error ends it with status 1. */
#include "client/consumer/consumer.h"
#include "client/producer/producer.h"
#include "load.h"
#include "measure.h"

#include "base/mem.h"
#include "base/rng.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static volatile sig_atomic_t is_stopping;
static struct err err;

static void check(int rc)
{
	if (rc < 0)
		bench_die("bench_client: %s", err_message(&err));
}

static void announce_start(void)
{
	putchar('\n');
	fflush(stdout);
}

static struct client *open_client(enum client_role role, char **pairs)
{
	struct client_config *config = client_config_new(role);
	struct client_options options = {.name = "bench"};
	struct client *client;

	for (; *pairs; pairs++)
		check(client_config_set_pair(config, *pairs, &err));
	check(client_new(&client, config, &options, &err));
	return client;
}

static void produce_delivered(void *ctx, const struct producer_report *report)
{
	struct totals *t = ctx;
	double now = report->tags ? bench_now() : 0;

	if (report->rc < 0)
		bench_die("bench_client: %s", err_message(report->err));
	t->records += report->record_count;
	for (uint32_t i = 0; report->tags && i < report->record_count; i++)
		if (report->tags[i])
			totals_add_latency(t, report->tags[i], now);
}

static void produce_stop(int number)
{
	(void)number;
	is_stopping = 1;
}

/* `args` begins at VALUES. */
static void produce(struct str topic, long count, char **args)
{
	struct values values = values_read(args[0]);
	double rate = strtod(args[1], NULL);
	long warm_up_count = strtol(args[2], NULL, 10);
	struct totals t = {0};
	struct producer_options options = {
		.delivered = produce_delivered, .ctx = &t, .want_tags = rate > 0};
	uint8_t key[8], scheduled_us[8];
	struct record_header header = {STR_LIT("t"), {NULL, scheduled_us, sizeof(scheduled_us)}};
	struct producer_record record = {
		.topic = topic, .partition = -1, .timestamp = -1, .headers = &header};
	struct producer *p;
	struct rng rng;

	signal(SIGTERM, produce_stop);
	rng_init(&rng, 1);
	check(producer_new(&p, open_client(CLIENT_PRODUCER, args + 3), &options, &err));
	t.start = bench_now();
	for (long i = 0; (count == 0 || i < count) && !is_stopping; i++) {
		double scheduled = rate > 0 ? t.start + (double)i / rate : 0;

		while (rate > 0 && bench_now() < scheduled)
			producer_poll(p, 1);
		if (rate > 0 && i >= warm_up_count) {
			record.tag = (uint64_t)(scheduled * 1e6);
			record.header_count = 1;
			put_be64(scheduled_us, record.tag);
		}
		put_be64(key, rng_below(&rng, KEY_COUNT));
		record.key = (struct slice){NULL, key, sizeof(key)};
		record.value = values.items[rng_below(&rng, values.count)];
		check(producer_send_wait(p, &record, &err));
		t.bytes += record.key.len + record.value.len;
		if (rate > 0 && i == warm_up_count)
			announce_start();
		if (i % RECORDS_PER_POLL == 0)
			producer_poll(p, 0);
	}
	check(producer_flush(p, -1, &err));
	totals_print(&t);
	producer_free(p);
}

static void consume_batch(struct totals *t, const struct consumer_batch *batch, double now)
{
	for (size_t i = 0; i < batch->count; i++) {
		const struct record *r = &batch->records[i];
		struct record_header header;
		const uint8_t *pos = NULL;

		t->bytes += r->key.len + r->value.len;
		if (record_header_next(r, &pos, &header))
			totals_add_latency(t, be64(header.value.data), now);
		if (batch->deliveries)
			batch->deliveries[i].acknowledge = ACKNOWLEDGE_ACCEPT;
	}
	t->records += (long)batch->count;
}

/* Without offsets, in a share group. Its clock starts at the first record, because a broker may
 * delay the assignment by a heartbeat interval. */
static void consume(struct str topic, long count, const char *offset_list, char **pairs)
{
	size_t partition_count;
	int64_t *offsets = offsets_parse(offset_list, &partition_count);
	struct consumer_options options = {.is_share = partition_count == 0};
	struct position *positions = xcalloc(partition_count + 1, sizeof(*positions));
	struct totals t = {0};
	struct consumer *k;

	for (size_t i = 0; i < partition_count; i++)
		positions[i] = (struct position){topic, (int32_t)i, offsets[i], .leader_epoch = -1};
	free(offsets);
	check(consumer_new(&k, open_client(CLIENT_CONSUMER, pairs), &options, &err));
	t.start = bench_now();
	check(options.is_share ? consumer_subscribe(k, &topic, 1, &err)
			       : consumer_assign(k, positions, partition_count, &err));
	free(positions);
	for (double last = t.start; t.records < count;) {
		struct consumer_batch batch;
		int rc = consumer_poll(k, 1000, &batch, &err);
		double now = bench_now();

		check(rc);
		if (rc == 0 && now - last > SILENCE_S)
			bench_die("bench_client: only %ld of %ld records arrived", t.records,
				  count);
		if (rc == 0)
			continue;
		if (options.is_share && t.records == 0) {
			t.start = now;
			announce_start();
		}
		consume_batch(&t, &batch, now);
		last = now;
	}
	t.wire_bytes = consumer_stats(k)->fetch_bytes;
	totals_print(&t);
	check(consumer_close(k, &err));
	consumer_free(k);
}

int main(int argc, char **argv)
{
	long count = argc > 3 ? strtol(argv[3], NULL, 10) : 0;

	if (argc >= 7 && strcmp(argv[1], "produce") == 0)
		produce(str_of(argv[2]), count, argv + 4);
	else if (argc >= 5 && strcmp(argv[1], "consume") == 0)
		consume(str_of(argv[2]), count, argv[4], argv + 5);
	else if (argc >= 4 && strcmp(argv[1], "share") == 0)
		consume(str_of(argv[2]), count, "", argv + 4);
	else
		bench_die("usage: bench_client produce|consume|share TOPIC COUNT ...");
	return 0;
}
