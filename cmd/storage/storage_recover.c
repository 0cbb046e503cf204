/* storage export-metadata and recover-quorum: a new quorum after the loss of the voters' majority.
 * raft/recovery.h does the work; this file reports and asks for confirmation. */
#include "cmd/cli/output.h"
#include "cmd/cli/terminal/confirm.h"
#include "cmd/storage/storage_int.h"

#include "net/probe.h"
#include "output/json_out.h"
#include "output/print.h"
#include "raft/recovery.h"

#include <inttypes.h>
#include <sys/stat.h>
#include <time.h>

#define PROBE_TIMEOUT_MS 2000

struct recover_args {
	const char *config, *file;
	struct opt_list candidates;
	int64_t from;
	bool dry_run, no_fence, yes, json;
};

#define AT(field) offsetof(struct recover_args, field)

static int export_run(struct run *run, void *data);
static int recover_run(struct run *run, void *data);

static const struct opt export_opts[] = {
	OPT_CONFIG,
	{"file", OPT_STRING, AT(file), .arg = "file", .flags = OPT_REQUIRED | OPT_OWN,
	 .complete = COMPLETE_FILE, .summary = "The file to write",
	 .help = "The file to write. It contains the cluster's credentials."},
	OPT_END,
};

static const struct opt recover_opts[] = {
	OPT_CONFIG,
	{"candidate", OPT_LIST, AT(candidates), .arg = "file", .flags = OPT_OWN,
	 .complete = COMPLETE_FILE, .summary = "Another node's exported metadata",
	 .help = "Another node's metadata, from export-metadata; may be repeated."},
	{"from", OPT_INT, AT(from), .arg = "id", .min = 0, .max = INT32_MAX, .flags = OPT_OWN,
	 .summary = "Use this node's metadata",
	 .help = "Use the metadata of this node instead of the most recent."},
	{"dry-run", OPT_FLAG, AT(dry_run), .flags = OPT_OWN,
	 .help = "Only show what would be done."},
	{"no-fence", OPT_FLAG, AT(no_fence), .flags = OPT_OWN,
	 .summary = "Do not contact the old controllers",
	 .help = "Neither check nor fence the old controllers, as when recovering a copy."},
	{"yes", OPT_FLAG, AT(yes), .brief = 'y', .flags = OPT_OWN,
	 .help = "Do not ask for confirmation."},
	{"json", OPT_FLAG, AT(json), .flags = OPT_OWN, .help = "Print the report as JSON."},
	OPT_END,
};

const struct command storage_export_command = {
	.name = "export-metadata",
	.dialect = ARGPARSE,
	.summary = "export a stopped node's metadata for recover-quorum",
	.opts = export_opts,
	.args_size = sizeof(struct recover_args),
	.run = export_run,
};

const struct command storage_recover_command = {
	.name = "recover-quorum",
	.dialect = ARGPARSE,
	.summary = "form a new quorum after losing the majority",
	.opts = recover_opts,
	.args_size = sizeof(struct recover_args),
	.run = recover_run,
};

/* ---- Possible losses ------------------------------------------------------------------------- */

/* The next topic of the candidate that the source lacks; `after` NULL: the first. */
static const struct image_topic *dropped_topic_next(const struct recovery *r,
						    const struct recovery_candidate *c,
						    const struct image_topic *after)
{
	do
		after = image_topic_next(c->image, after ? after->name : STR_NULL);
	while (after && image_topic_by_id(r->source->image, after->id));
	return after;
}

/* The next registered node that is not a candidate; `after` NO_NODE: the first. */
static int32_t absent_node_next(const struct recovery *r, int32_t after)
{
	do {
		const struct image_broker *b = image_broker_next(r->source->image, after);
		const struct image_controller *c = image_controller_next(r->source->image, after);

		if (!b && !c)
			return NO_NODE;
		after = MIN(b ? b->id : INT32_MAX, c ? c->id : INT32_MAX);
	} while (recovery_find(r, after));
	return after;
}

/* ---- Reports --------------------------------------------------------------------------------- */

static const char *last_record_time(struct arena *arena, const struct recovery_candidate *c)
{
	time_t seconds = (time_t)(image_timestamp_ms(c->image) / 1000);
	char text[64];
	struct tm tm;

	if (c->end.end_offset == 0 || !gmtime_r(&seconds, &tm) ||
	    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm) == 0)
		return "-";
	return arena_strdup(arena, text);
}

static void print_candidates(struct arena *arena, const struct recovery *r)
{
	static const char *const titles[] = {">NODE",       ">EPOCH",  ">OFFSET",
					     "LAST-RECORD", ">TOPICS", "NOTES"};
	struct grid g;

	grid_init(&g, arena, titles, ARRAY_LEN(titles));
	for (size_t i = 0; i < r->candidate_count; i++) {
		const struct recovery_candidate *c = &r->candidates[i];
		const char *notes =
			arena_printf(arena, "%s%s%s%s", c == r->source ? ", chosen" : "",
				     c->is_stray ? ", stray copy" : "",
				     c->is_damaged ? ", unreadable beyond this offset" : "",
				     c->has_refusal ? ", refused a leader" : "");

		grid_add(&g, grid_int(&g, c->node_id), grid_int(&g, c->end.epoch),
			 grid_int(&g, c->end.end_offset), last_record_time(arena, c),
			 grid_int(&g, image_topic_count(c->image)),
			 *notes ? notes + strlen(", ") : NULL);
	}
	grid_print(&g);
}

static void print_plan(struct arena *arena, const struct recovery *r)
{
	int32_t id = absent_node_next(r, NO_NODE);

	print_text("\nThe new quorum starts from the metadata of node %d.\n", r->source->node_id);
	if (r->is_dynamic)
		print_text("It is dynamic, and node %d is its only voter.\n",
			   config_node_id(r->config));
	else
		print_text("Its voters are %s.\n",
			   config_str(r->config, CONFIG_CONTROLLER_QUORUM_VOTERS));
	print_text("Changes after %s are lost: topics, configs, ACLs and\n"
		   "ISR changes, and with those possibly acknowledged records.\n",
		   last_record_time(arena, r->source));
	for (size_t i = 0; i < r->candidate_count; i++) {
		const struct recovery_candidate *c = &r->candidates[i];

		if (recovery_is_newer(c, r->source))
			print_text("Node %d has more recent metadata, which is discarded.\n",
				   c->node_id);
		for (const struct image_topic *t = dropped_topic_next(r, c, NULL); t;
		     t = dropped_topic_next(r, c, t))
			print_text("Topic %.*s, known to node %d, is not kept.\n", STR(t->name),
				   c->node_id);
	}
	if (id == NO_NODE)
		return;
	print_text("Nodes not compared, which may have later changes: %d", id);
	while ((id = absent_node_next(r, id)) != NO_NODE)
		print_text(", %d", id);
	print_text(".\n");
}

static const char *address_text(struct arena *arena, const struct image_endpoint *e)
{
	return arena_printf(arena, "%.*s:%d", STR(e->host), e->port);
}

static void print_fence(struct arena *arena, const struct recovery *r)
{
	if (r->old_controller_count > 0) {
		print_text("For %d days, this node shuts down any quorum with its cluster id at:\n",
			   RECOVERY_FENCE_DAYS);
		for (size_t i = 0; i < r->old_controller_count; i++)
			print_text("  %s\n", address_text(arena, &r->old_controllers[i]));
	}
	print_text("If this is a copy of a cluster that is still in use, it needs --no-fence, and\n"
		   "configs that name neither the original's controllers nor its remote store.\n");
}

static void print_result(const struct recovery *r)
{
	print_text("\nSaved the old metadata log in %s.\n", r->saved_path);
	for (size_t i = 1; i < r->candidate_count; i++)
		if (r->candidates[i].has_refusal)
			print_text("On node %d, remove __cluster_metadata-0/truncation-refused.\n",
				   r->candidates[i].node_id);
	print_text("Recovered. Start this node first, then the others.\n");
}

static void json_candidate(struct json_out *j, const struct recovery *r,
			   const struct recovery_candidate *c)
{
	json_out_open(j, NULL, '{');
	json_out_int(j, "nodeId", c->node_id);
	json_out_int(j, "epoch", c->end.epoch);
	json_out_int(j, "endOffset", c->end.end_offset);
	json_out_int(j, "lastTimestamp", c->end.end_offset ? image_timestamp_ms(c->image) : -1);
	json_out_int(j, "topics", image_topic_count(c->image));
	json_out_bool(j, "damaged", c->is_damaged);
	json_out_bool(j, "refusal", c->has_refusal);
	if (c->is_stray)
		json_out_bool(j, "stray", true);
	json_out_open(j, "droppedTopics", '[');
	for (const struct image_topic *t = dropped_topic_next(r, c, NULL); t;
	     t = dropped_topic_next(r, c, t))
		json_out_str(j, NULL, t->name);
	json_out_close(j, ']');
	json_out_close(j, '}');
}

static void print_json(struct arena *arena, const struct recovery *r, bool is_recovered)
{
	struct json_out j = {0};

	json_out_open(&j, NULL, '{');
	json_out_open(&j, "candidates", '[');
	for (size_t i = 0; i < r->candidate_count; i++)
		json_candidate(&j, r, &r->candidates[i]);
	json_out_close(&j, ']');
	json_out_int(&j, "source", r->source->node_id);
	json_out_open(&j, "notCompared", '[');
	for (int32_t id = absent_node_next(r, NO_NODE); id != NO_NODE; id = absent_node_next(r, id))
		json_out_int(&j, NULL, id);
	json_out_close(&j, ']');
	json_out_open(&j, "fenced", '[');
	for (size_t i = 0; i < r->old_controller_count; i++)
		json_out_text(&j, NULL, address_text(arena, &r->old_controllers[i]));
	json_out_close(&j, ']');
	json_out_bool(&j, "dynamic", r->is_dynamic);
	json_out_bool(&j, "recovered", is_recovered);
	json_out_text(&j, "saved", r->saved_path);
	json_out_close(&j, '}');
	print_byte('\n');
}

/* ---- The verbs ------------------------------------------------------------------------------- */

bool controller_is_running(const char *host, int port)
{
	struct probe_addr addrs[PROBE_ADDRS_MAX];
	char banner[64];
	unsigned count;

	if (probe_resolve(host, port, PROBE_TIMEOUT_MS, addrs, &count) < 0)
		return false;
	for (unsigned i = 0; i < count; i++) {
		enum probe_speaks speaks =
			probe_what(&addrs[i], PROBE_TIMEOUT_MS, banner, sizeof(banner));

		if (speaks == SPEAKS_KAFKA || speaks == SPEAKS_TLS)
			return true;
	}
	return false;
}

/* A recovery ends the old quorum even if it is healthy, or has been recovered on another node. */
static int check_stopped(struct run *run, const struct recovery *r, struct err *err)
{
	for (size_t i = 0; i < r->old_controller_count; i++) {
		const struct image_endpoint *e = &r->old_controllers[i];
		const char *host = arena_strndup(&run->arena, e->host.data, e->host.len);

		if (controller_is_running(host, e->port))
			return err_set(
				err, E_INVALID,
				"a controller is running at %s:%d: if its quorum has a leader, "
				"no recovery is needed; otherwise stop it first (or add "
				"--no-fence if it belongs to another cluster, or this is a copy)",
				host, e->port);
	}
	return 0;
}

static int recover_confirm(const struct recover_args *args, struct err *err)
{
	if (args->yes)
		return 0;
	if (args->json || !confirm_is_possible())
		return err_set(err, E_INVALID, "nothing was changed: add --yes to recover");
	if (!confirm("Are the old controllers stopped, and shall their quorum be replaced?"))
		return err_set(err, E_INTERRUPTED, "nothing was changed");
	return 0;
}

static int recover(struct run *run, const struct recover_args *args, struct recovery *r,
		   struct err *err)
{
	int rc;

	for (unsigned i = 0; i < args->candidates.count; i++) {
		rc = recovery_add(r, args->candidates.items[i], err);
		if (rc < 0)
			return rc;
	}
	rc = recovery_choose(r, opt_given(run, "from") ? (int32_t)args->from : NO_NODE, err);
	if (!args->json)
		print_candidates(&run->arena, r);
	if (args->no_fence)
		r->old_controller_count = 0;
	if (rc == 0)
		rc = check_stopped(run, r, err);
	if (rc < 0)
		return rc;
	if (!args->json) {
		print_plan(&run->arena, r);
		print_fence(&run->arena, r);
	}
	if (!args->dry_run)
		rc = recover_confirm(args, err);
	if (!args->dry_run && rc == 0)
		rc = recovery_commit(r, err);
	bool is_recovered = !args->dry_run && rc == 0;

	if (args->json)
		print_json(&run->arena, r, is_recovered);
	else if (is_recovered)
		print_result(r);
	return rc;
}

static int export(struct run *run UNUSED, const struct recover_args *args, struct recovery *r,
		  struct err *err)
{
	const struct recovery_candidate *c = &r->candidates[0];

	umask(S_IRWXG | S_IRWXO);
	int rc = recovery_export(r, args->file, err);

	if (rc == 0)
		print_text("Exported the metadata of node %d up to offset %" PRId64 " to %s.\n",
			   c->node_id, c->end.end_offset, args->file);
	return rc;
}

static int run_on_node(struct run *run, const struct recover_args *args,
		       int (*verb)(struct run *run, const struct recover_args *args,
				   struct recovery *r, struct err *err))
{
	struct recovery recovery;
	struct config *config;
	struct err err = {0};
	struct env env;

	if (storage_load(args->config, &config, &err) < 0)
		return help_failure(run, &err);
	env_posix_init(&env);
	int rc = recovery_open(&recovery, &env, config, &err);

	if (rc == 0)
		rc = verb(run, args, &recovery, &err);
	recovery_close(&recovery);
	config_unref(config);
	return rc < 0 ? help_failure(run, &err) : EXIT_OK;
}

static int export_run(struct run *run, void *data)
{
	return run_on_node(run, data, export);
}

static int recover_run(struct run *run, void *data)
{
	return run_on_node(run, data, recover);
}
