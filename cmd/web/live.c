#include "cmd/web/live.h"

#include "cmd/web/changes.h"

#include "base/clock.h"
#include "base/mem.h"
#include "monitor/report.h"
#include "output/json_out.h"
#include "output/print.h"

#include <stdlib.h>

/* A broker that stands still must not keep back for long what the others tell: where a sample takes
 * no longer than this, the next one waits no longer for anybody. */
#define LIVE_NODE_MS 1000
#define LIVE_SAMPLE_MS 1200
/* What happened before a page came. */
#define LIVE_EVENTS_BEFORE 50
/* Large changes delay the next sample, up to a limit, so that a viewer receives 40 kB/s. */
#define LIVE_BYTES_PER_MS 40
#define LIVE_INTERVAL_MS_MAX 10000

struct viewer {
	struct list_node link;
	struct live *live;
	struct http_call *call;
	struct live_format format;
	bool has_header;      /* of the gzip stream */
	struct slice message; /* being sent, up to `sent` */
	size_t sent;
	uint64_t events_told, sample_told; /* sample_told 0: none yet */
};

/* ---- Samples ------------------------------------------------------------------------------ */

static void live_due(struct timer *t)
{
	struct live *l = CONTAINER_OF(t, struct live, timer);

	l->began_ms = clock_mono_ms();
	sampler_start(&l->sampler, model_next(&l->model));
}

/* Counts from the start of the last sample, so that reconnecting causes no extra samples. */
static void live_schedule(struct live *l, int64_t interval_ms)
{
	client_timer_start(l->client, &l->timer,
			   MAX(l->began_ms + interval_ms - clock_mono_ms(), 0));
}

static void live_wake(struct live *l)
{
	struct viewer *v;

	LIST_FOREACH (&l->viewers, v, struct viewer, link)
		http_call_resume(v->call);
	l->wake(l->ctx);
}

static void live_forget(struct live *l)
{
	sse_reset(&l->report);
	sse_reset(&l->whole);
	sse_reset(&l->changes);
	json_decref(l->state);
	l->state = NULL;
}

static void live_encode(struct live *l)
{
	struct report_options options = {.has_partitions = true,
					 .events_told = l->model.events.total};
	json_t *before = json_incref(l->state);
	struct out *text = &l->report.text;
	size_t start;

	live_forget(l);
	out_text(text, "event: cluster\ndata: ");
	start = text->len;
	print_capture(text, NULL);
	report_json(&l->model, &options);
	print_text("\n");
	print_capture(NULL, NULL);
	l->state = state_new(&l->model, (struct str){(char *)text->data + start, text->len - start},
			     &l->cuts);
	if (before && l->state) {
		json_t *patch = changes_between(before, l->state);

		sse_add(&l->changes, "changes", patch);
		json_decref(patch);
	}
	json_decref(before);
}

static void live_sampled(struct sampler *s, int rc)
{
	struct live *l = s->ctx;
	int64_t interval_ms;

	state_read_cuts(&l->cuts, l->servers, &l->model.events);
	if (rc == 0)
		model_take(&l->model);
	else
		model_failed(&l->model, &s->err, clock_wall_ms());
	s->node_ms = rc == 0 && clock_mono_ms() - l->began_ms <= LIVE_SAMPLE_MS ? LIVE_NODE_MS
										: SAMPLER_NODE_MS;
	l->sample_count++;
	if (list_empty(&l->viewers))
		return;
	live_encode(l);
	interval_ms = (int64_t)sse_bytes(&l->changes, true).len / LIVE_BYTES_PER_MS;
	live_schedule(l, MIN(MAX(interval_ms, LIVE_INTERVAL_MS), LIVE_INTERVAL_MS_MAX));
	live_wake(l);
}

/* ---- Those who look on -------------------------------------------------------------------- */

static struct slice viewer_events(struct viewer *v)
{
	const struct top_events *events = &v->live->model.events;
	struct slice bytes;
	struct sse m;

	sse_init(&m);
	print_capture(&m.text, NULL);
	for (unsigned i = (unsigned)MIN(events->total - v->events_told, (uint64_t)EVENTS_MAX);
	     i-- > 0;) {
		const struct top_event *e = events_at(events, i);
		struct json_out j = {0};

		print_text("event: happened\ndata: ");
		json_out_open(&j, NULL, '{');
		json_out_int(&j, "timestamp", e->wall_ms);
		json_out_text(&j, "text", e->text);
		json_out_close(&j, '}');
		print_text("\n\n");
	}
	print_capture(NULL, NULL);
	v->events_told = events->total;
	bytes = slice_ref(sse_bytes(&m, v->format.is_compressed));
	sse_fini(&m);
	return bytes;
}

static struct sse *viewer_sample(const struct viewer *v)
{
	struct live *l = v->live;

	if (!v->format.has_changes)
		return &l->report;
	if (v->sample_told && v->sample_told + 1 == l->sample_count && l->changes.text.len > 0)
		return &l->changes;
	if (l->whole.text.len == 0)
		sse_add(&l->whole, "cluster", l->state);
	return &l->whole;
}

/* Gives the viewer's next message; null: it is up to date. */
static struct slice viewer_next(struct viewer *v)
{
	struct live *l = v->live;
	struct sse *sample;

	if (v->format.is_compressed && !v->has_header) {
		v->has_header = true;
		return sse_gzip_header();
	}
	if (v->events_told < l->model.events.total)
		return viewer_events(v);
	if (!l->state || v->sample_told == l->sample_count)
		return SLICE_NULL;
	sample = viewer_sample(v);
	v->sample_told = l->sample_count;
	return slice_ref(sse_bytes(sample, v->format.is_compressed));
}

/* Called when the connection can take more: a slow one misses samples. */
static ssize_t viewer_read(void *ctx, char *buf, size_t max)
{
	struct viewer *v = ctx;
	size_t len;

	if (v->live->is_over)
		return HTTP_STREAM_END;
	if (v->sent == v->message.len) {
		slice_unref(&v->message);
		v->message = viewer_next(v);
		v->sent = 0;
	}
	len = MIN(v->message.len - v->sent, max);
	if (len == 0)
		return 0;
	memcpy(buf, v->message.data + v->sent, len);
	v->sent += len;
	return (ssize_t)len;
}

static void viewer_gone(void *ctx)
{
	struct viewer *v = ctx;

	list_remove(&v->link);
	if (list_empty(&v->live->viewers)) {
		client_timer_stop(v->live->client, &v->live->timer);
		live_forget(v->live);
	}
	slice_unref(&v->message);
	free(v);
}

void live_respond(struct live *l, struct http_call *call, struct live_format format)
{
	struct viewer *v = xcalloc(1, sizeof(*v));
	uint64_t total = l->model.events.total;

	v->live = l;
	v->call = call;
	v->format = format;
	v->events_told = total - MIN(total, (uint64_t)LIVE_EVENTS_BEFORE);
	if (list_empty(&l->viewers) && !l->sampler.is_running)
		live_schedule(l, LIVE_INTERVAL_MS);
	list_push_back(&l->viewers, &v->link);
	http_call_respond_stream(call, (struct http_stream){viewer_read, viewer_gone, v});
}

/* ------------------------------------------------------------------------------------------- */

void live_init(struct live *l)
{
	model_init(&l->model);
	sampler_init(&l->sampler, l->client);
	l->sampler.done = live_sampled;
	l->sampler.ctx = l;
	l->timer.fire = live_due;
	list_init(&l->viewers);
	sse_init(&l->report);
	sse_init(&l->whole);
	sse_init(&l->changes);
}

void live_stop(struct live *l)
{
	l->is_over = true;
	live_wake(l);
}

void live_fini(struct live *l)
{
	client_timer_stop(l->client, &l->timer);
	sampler_fini(&l->sampler);
	model_fini(&l->model);
	json_decref(l->state);
	sse_fini(&l->report);
	sse_fini(&l->whole);
	sse_fini(&l->changes);
}
