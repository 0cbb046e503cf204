#include "monitor/report.h"

#include "base/clock.h"
#include "base/mem.h"
#include "monitor/figures.h"
#include "output/escape.h"
#include "output/grid.h"
#include "output/json_out.h"
#include "output/print.h"

#include <inttypes.h>
#include <math.h>
#include <time.h>

/* ---- Text --------------------------------------------------------------------------------- */

static void text_table(struct top_model *m, enum top_scope scope, struct str of, struct arena *a)
{
	const struct top_table *table = rows_table(scope);
	const char *titles[ROWS_COLUMNS_MAX], *texts[ROWS_COLUMNS_MAX];
	unsigned columns[ROWS_COLUMNS_MAX], count = 0;
	struct rows rows;
	struct grid grid;

	rows_init(&rows);
	rows_list(&rows, m, scope, of, "", true);
	for (unsigned i = 0; i < table->column_count; i++) {
		const struct top_column *c = &table->columns[i];

		if (c->kind == CELL_BAR || c->kind == CELL_SPARK || !rows_have_column(&rows, i))
			continue;
		titles[count] =
			cell_is_right(c->kind) ? arena_printf(a, ">%s", c->title) : c->title;
		columns[count++] = i;
	}
	rows_sort(&rows, table->sort_column, false);
	grid_init(&grid, a, titles, count);
	for (size_t n = 0; n < rows.count; n++) {
		enum tone tones[ROWS_COLUMNS_MAX];

		for (unsigned i = 0; i < count; i++) {
			struct cell cell;
			char room[CELL_TEXT_MAX];
			struct str text;

			rows_cell(&rows, &rows.items[n], columns[i], &cell);
			text = cell_text(&cell, table->columns[columns[i]].kind, room);
			texts[i] = escape_terminal_str(a, text);
			tones[i] = cell.tone;
		}
		grid_row(&grid, texts);
		for (unsigned i = 0; i < count; i++)
			grid_tone(&grid, i, tones[i]);
	}
	if (rows.count > 0)
		grid_print(&grid);
	else
		print_text("%s\n", rows_empty_text(&rows));
	rows_fini(&rows);
}

static void text_head(struct top_model *m)
{
	const struct snapshot *now = model_now(m);
	char time[EVENT_TIME_MAX], rate[FIGURE_MAX], lag[FIGURE_MAX];

	event_time(m->is_unreachable ? clock_wall_ms() : now->wall_ms, time);
	figure_rate(rate, now->rate, false);
	lag_sum_text(lag, now->lag, true);
	print_text("%s  cluster %.*s: %d of %d brokers up, %d %stopics, %" PRId64 " partitions, ",
		   time, STR(now->cluster_id), now->up_count, now->broker_count, now->topic_count,
		   now->is_visible_only ? "visible " : "", now->partition_count);
	print_text("%s%" PRId64 " under-replicated%s, ",
		   now->under_replicated_count ? tone_on(TONE_YELLOW) : "",
		   now->under_replicated_count, now->under_replicated_count ? tone_off() : "");
	if (now->under_min_isr_count > 0)
		print_text("%s%" PRId64 " under min ISR%s, ", tone_on(TONE_RED),
			   now->under_min_isr_count, tone_off());
	print_text("%s%" PRId64 " offline%s, ", now->offline_count ? tone_on(TONE_RED) : "",
		   now->offline_count, now->offline_count ? tone_off() : "");
	if (now->damaged_count > 0)
		print_text("%s%" PRId64 " damaged%s, ", tone_on(TONE_RED), now->damaged_count,
			   tone_off());
	print_text("%s messages/s, lag %s", rate, lag);
	if (now->lag.removed > 0)
		print_text(" (*%" PRId64 " removed from the log)", now->lag.removed);
	print_byte('\n');
}

void report_text(struct top_model *m, const struct report_options *options, struct arena *a)
{
	uint64_t fresh = m->events.total - options->events_told;

	text_head(m);
	if (m->is_unreachable)
		print_text("%scluster unreachable: %s%s\n", tone_on(TONE_RED), err_message(&m->err),
			   tone_off());
	else if (model_now(m)->quorum_fault.data)
		print_text("%s%.*s%s\n", tone_on(TONE_RED), STR(model_now(m)->quorum_fault),
			   tone_off());
	print_byte('\n');
	text_table(m, SCOPE_BROKERS, STR_NULL, a);
	print_byte('\n');
	text_table(m, SCOPE_TOPICS, STR_NULL, a);
	if (options->detail.data) {
		print_byte('\n');
		text_table(m, SCOPE_TOPIC, options->detail, a);
	}
	print_byte('\n');
	text_table(m, SCOPE_GROUPS, STR_NULL, a);
	if (fresh > 0)
		print_byte('\n');
	for (uint64_t i = MIN(fresh, (uint64_t)EVENTS_MAX); i-- > 0;) {
		const struct top_event *e = events_at(&m->events, (unsigned)i);
		char time[EVENT_TIME_MAX];

		event_time(e->wall_ms, time);
		print_text("%s  %s%s%s\n", time, tone_on(e->tone), e->text,
			   e->tone == TONE_PLAIN ? "" : tone_off());
	}
}

/* ---- JSON --------------------------------------------------------------------------------- */

static void json_known(struct json_out *j, const char *key, int64_t value)
{
	if (value < 0)
		json_out_null(j, key);
	else
		json_out_int(j, key, value);
}

/* A thousandth is enough, and reads better. */
static void json_rate(struct json_out *j, const char *key, double rate)
{
	json_out_double(j, key, isnan(rate) ? rate : round(rate * 1000) / 1000);
}

static void json_ids(struct json_out *j, const char *key, const int32_t *ids, int32_t count)
{
	if (count < 0) {
		json_out_null(j, key);
		return;
	}
	json_out_open(j, key, '[');
	for (int32_t i = 0; i < count; i++)
		json_out_int(j, NULL, ids[i]);
	json_out_close(j, ']');
}

static void json_brokers(struct json_out *j, const struct snapshot *now)
{
	static const char *const states[] = {
		[BROKER_UP] = "up", [BROKER_SILENT] = "silent", [BROKER_GONE] = "gone"};

	json_out_open(j, "brokers", '[');
	for (int32_t i = 0; i < now->broker_count; i++) {
		const struct top_broker *b = &now->brokers[i];

		json_out_open(j, NULL, '{');
		json_out_int(j, "id", b->id);
		json_out_str(j, "host", b->host);
		json_known(j, "port", b->host.data ? b->port : -1);
		json_out_str(j, "rack", b->rack);
		json_out_text(j, "state", states[b->state]);
		json_out_bool(j, "fenced", b->is_fenced);
		if (snapshot_lacks_voters(now))
			json_out_null(j, "voter");
		else
			json_out_bool(j, "voter", b->is_voter);
		json_out_int(j, "leaders", b->leader_count);
		json_out_int(j, "replicas", b->replica_count);
		json_out_int(j, "inSync", b->in_sync_count);
		json_known(j, "logBytes", b->log_bytes);
		json_known(j, "totalBytes", b->disk_bytes);
		json_known(j, "usableBytes", b->usable_bytes);
		json_rate(j, "messagesPerSecond", b->rate);
		json_out_close(j, '}');
	}
	json_out_close(j, ']');
}

static void json_quorum(struct json_out *j, const struct snapshot *now)
{
	if (now->quorum_count < 0) {
		json_out_null(j, "quorum");
		return;
	}
	json_out_open(j, "quorum", '[');
	for (int32_t i = 0; i < now->quorum_count; i++) {
		json_out_open(j, NULL, '{');
		json_out_int(j, "id", now->quorum[i].id);
		json_out_text(j, "role", now->quorum[i].role);
		json_known(j, "lag", now->quorum[i].lag);
		json_out_close(j, '}');
	}
	json_out_close(j, ']');
}

static void json_partitions(struct json_out *j, const struct top_topic *t)
{
	json_out_open(j, "partitions", '[');
	for (int32_t i = 0; i < t->partition_count; i++) {
		const struct top_partition *p = &t->partitions[i];

		json_out_open(j, NULL, '{');
		json_out_int(j, "partition", p->index);
		json_known(j, "leader", p->leader);
		json_known(j, "leaderEpoch", p->leader_epoch);
		json_ids(j, "replicas", p->replicas, p->replica_count);
		json_ids(j, "isr", p->isr, p->isr_count);
		if (p->adding.count > 0)
			json_ids(j, "addingReplicas", p->adding.items, p->adding.count);
		json_ids(j, "elr", p->elr, p->elr_count);
		json_out_bool(j, "damaged", p->is_damaged);
		json_known(j, "logStartOffset", p->start);
		json_known(j, "logEndOffset", p->end);
		json_known(j, "records", partition_record_count(p));
		json_known(j, "bytes", p->bytes);
		tiers_json(j, &p->tiers);
		json_rate(j, "messagesPerSecond", p->rate);
		json_out_close(j, '}');
	}
	json_out_close(j, ']');
}

static void json_topics(struct json_out *j, const struct snapshot *now,
			const struct report_options *options)
{
	json_out_open(j, "topics", '[');
	for (int32_t i = 0; i < now->topic_count; i++) {
		const struct top_topic *t = &now->topics[i];

		json_out_open(j, NULL, '{');
		json_out_str(j, "topic", t->name);
		json_out_bool(j, "internal", t->is_internal);
		json_out_int(j, "partitionCount", t->partition_count);
		json_out_int(j, "replicationFactor", t->replication_factor);
		json_out_int(j, "underReplicated", t->under_replicated_count);
		json_known(j, "underMinIsr", t->under_min_isr_count);
		json_out_int(j, "offline", t->offline_count);
		json_out_int(j, "damaged", t->damaged_count);
		json_known(j, "records", t->record_count);
		json_known(j, "bytes", t->bytes);
		json_known(j, "allReplicasBytes", t->all_bytes);
		tiers_json(j, &t->tiers);
		json_rate(j, "messagesPerSecond", t->rate);
		if (options->has_partitions ||
		    (options->detail.data && str_eq(options->detail, t->name)))
			json_partitions(j, t);
		json_out_close(j, '}');
	}
	json_out_close(j, ']');
}

static void json_assignments(struct json_out *j, const struct top_group *g)
{
	json_out_open(j, "assignments", '[');
	for (int32_t i = 0; i < g->member_count; i++) {
		const struct top_member *m = &g->members[i];

		json_out_open(j, NULL, '{');
		json_out_str(j, "member", m->id);
		json_out_str(j, "client", m->client_id);
		json_out_str(j, "host", m->host);
		json_out_open(j, "partitions", '[');
		for (int32_t n = 0; n < m->partition_count; n++) {
			const struct topic_partition *at = &m->assigned[n];
			const struct top_group_partition *p =
				group_partition(g, at->topic, at->partition);

			json_out_open(j, NULL, '{');
			json_out_str(j, "topic", at->topic);
			json_out_int(j, "partition", at->partition);
			json_known(j, "lag", p ? lag_sum_total(p->lag) : NOT_KNOWN);
			lag_removed_json(j, p ? p->lag.removed : 0);
			json_out_close(j, '}');
		}
		json_out_close(j, ']');
		json_out_close(j, '}');
	}
	json_out_close(j, ']');
}

static void json_groups(struct json_out *j, const struct snapshot *now)
{
	json_out_open(j, "groups", '[');
	for (int32_t i = 0; i < now->group_count; i++) {
		const struct top_group *g = &now->groups[i];

		json_out_open(j, NULL, '{');
		json_out_str(j, "group", g->id);
		json_out_str(j, "type", g->type.len ? g->type : STR_NULL);
		json_out_str(j, "state", g->state.len ? g->state : STR_NULL);
		json_out_int(j, "coordinator", g->coordinator);
		json_known(j, "members", g->member_count);
		lag_sum_json(j, g->lag);
		age_json(j, g->age);
		json_rate(j, "lagPerSecond", g->lag_rate);
		json_rate(j, "readPerSecond", g->read_rate);
		json_assignments(j, g);
		json_out_close(j, '}');
	}
	json_out_close(j, ']');
}

static void json_events(struct json_out *j, const struct top_model *m, uint64_t told)
{
	json_out_open(j, "events", '[');
	for (uint64_t i = MIN(m->events.total - told, (uint64_t)EVENTS_MAX); i-- > 0;) {
		const struct top_event *e = events_at(&m->events, (unsigned)i);

		json_out_open(j, NULL, '{');
		json_out_int(j, "timestamp", e->wall_ms);
		json_out_text(j, "text", e->text);
		json_out_close(j, '}');
	}
	json_out_close(j, ']');
}

void report_json(struct top_model *m, const struct report_options *options)
{
	const struct snapshot *now = model_now(m);
	struct json_out j = {0};

	json_out_open(&j, NULL, '{');
	json_out_int(&j, "timestamp", m->is_unreachable ? clock_wall_ms() : now->wall_ms);
	json_out_bool(&j, "reachable", !m->is_unreachable);
	json_out_text(&j, "error", m->is_unreachable ? err_message(&m->err) : NULL);
	if (!m->is_unreachable) {
		json_out_str(&j, "clusterId", now->cluster_id);
		json_known(&j, "quorumLeader", now->quorum_leader);
		json_out_str(&j, "quorumFault", now->quorum_fault);
		json_quorum(&j, now);
		json_out_text(&j, "quorumStatus", fact_status_name(now->quorum_status));
		json_out_text(&j, "logDirsStatus", fact_status_name(now->log_dirs_status));
		json_out_text(
			&j, "groupsStatus",
			fact_status_name(now->has_all_groups ? FACT_KNOWN : FACT_UNREACHABLE));
		if (now->is_visible_only)
			json_out_bool(&j, "visibleOnly", true);
		json_rate(&j, "messagesPerSecond", now->rate);
		lag_sum_json(&j, now->lag);
		json_out_int(&j, "underReplicated", now->under_replicated_count);
		json_known(&j, "underMinIsr", now->under_min_isr_count);
		json_out_int(&j, "offline", now->offline_count);
		json_out_int(&j, "damaged", now->damaged_count);
		json_out_int(&j, "requests", now->request_count);
		json_rate(&j, "milliseconds", (double)now->took_us / 1000);
		json_brokers(&j, now);
		json_topics(&j, now, options);
		json_groups(&j, now);
	}
	json_events(&j, m, options->events_told);
	json_out_close(&j, '}');
	print_byte('\n');
}
