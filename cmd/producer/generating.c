#include "cmd/cli/terminal/interactive.h"
#include "cmd/producer/producing.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rng.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* The loop runs after this many records, so that batches leave and timers fire. */
#define RECORDS_PER_TURN 256
/* After a stall, at most this much of the backlog is sent at full speed. */
#define BACKLOG_US_MAX 1e6

/* Each template has its own random numbers: adding a key or a header leaves the values as they
 * were. */
static int generating_add(struct generator **out, const char *option, const char *template,
			  bool has_key, struct rng *seeds, int64_t now_ms, struct err *err)
{
	uint64_t seed = rng_next(seeds);

	if (!template)
		return 0;
	*out = generator_new(template, seed, now_ms, err);
	if (!*out)
		return err_add(err, E_USAGE, "--%s", option);
	if (!has_key && generator_uses_key(*out))
		return err_set(err, E_USAGE, "--%s: {{key}} stands for the text that --key gives",
			       option);
	return 0;
}

int generating_init(struct producing *p, struct err *err)
{
	const struct producer_args *args = p->args;
	struct generating *g = &p->generating;
	int64_t now_ms = clock_wall_ms();
	bool has_key = args->key != NULL;
	struct rng seeds;
	uint32_t random;
	int rc;

	if (!args->generate)
		return 0;
	rng_system(&random, sizeof(random));
	g->seed = opt_given(p->run, "seed") ? args->seed : random;
	g->count = args->count > 0 || args->rate ? args->count : 1;
	g->header_count = p->maker.fixed_count;
	g->headers = xcalloc(g->header_count + 1, sizeof(struct generator *));
	rng_init(&seeds, (uint64_t)g->seed);
	rc = generating_add(&g->value, "generate", args->generate, has_key, &seeds, now_ms, err);
	if (rc == 0)
		rc = generating_add(&g->key, "key", args->key, false, &seeds, now_ms, err);
	/* The value of a fixed header is the end of its argument, and so terminated. */
	for (size_t i = 0; rc == 0 && i < g->header_count; i++)
		rc = generating_add(&g->headers[i], "header",
				    (const char *)p->maker.headers[i].value.data, has_key, &seeds,
				    now_ms, err);
	return rc;
}

void generating_fini(struct generating *g)
{
	generator_free(g->value);
	generator_free(g->key);
	for (size_t i = 0; i < g->header_count; i++)
		generator_free(g->headers[i]);
	free(g->headers);
}

static struct slice slice_of_text(struct str text)
{
	return (struct slice){.data = (const uint8_t *)text.data, .len = text.len};
}

static int generating_send(struct producing *p, struct err *err)
{
	struct generating *g = &p->generating;
	int64_t now_ms = clock_wall_ms();
	struct str key = g->key ? generator_next(g->key, STR_NULL, now_ms) : STR_NULL;
	struct line_record record = {.partition = -1,
				     .timestamp = NO_TIMESTAMP,
				     .key = slice_of_text(key),
				     .value = slice_of_text(generator_next(g->value, key, now_ms))};
	int rc;

	for (size_t i = 0; i < g->header_count; i++)
		p->maker.headers[i].value =
			slice_of_text(generator_next(g->headers[i], key, now_ms));
	p->maker.line_number++;
	rc = record_maker_complete(&p->maker, &record, err);
	return rc < 0 ? rc : producing_send(p, &record, err);
}

int generating_run(struct producing *p, struct err *err)
{
	const struct generating *g = &p->generating;
	int rc = 0;

	if (!opt_given(p->run, "seed") && interactive_stderr())
		output_note(p->run, "generating with --seed %" PRId64, g->seed);
	producing_progress(p, "records", g->count);
	for (int64_t i = 0; rc == 0 && (g->count == 0 || i < g->count); i++) {
		if (i % RECORDS_PER_TURN == 0) {
			uv_run(client_loop(p->connection.client), UV_RUN_NOWAIT);
			progress_at(&p->delivery.progress, i);
		}
		if (signals_came())
			return E_INTERRUPTED;
		/* Before the record is generated, since it may contain the time. */
		if (p->args->rate) {
			progress_at(&p->delivery.progress, i);
			rc = producing_pace(p, BACKLOG_US_MAX);
		}
		if (rc == 0)
			rc = generating_send(p, err);
	}
	return rc;
}
