/* cluster retire: takes a node out of the cluster for good.
 *
 *	check the quorum, cordon, drain, wait for the stop, remove the voter, uncordon, unregister
 *
 * No progress is stored: each step looks at the cluster and does what is left, so a second run
 * continues the first. A voter is removed only after its stop, because a running one with
 * controller.quorum.auto.join.enable would add itself again. */
#include "cmd/cluster/retire.h"

#include "cmd/cli/admin/membership.h"
#include "cmd/cli/admin/risks.h"
#include "cmd/cli/argparse.h"
#include "cmd/cli/connection/advice_line.h"
#include "cmd/cli/kafka_error.h"
#include "cmd/cli/reassign/reassign.h"

#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/admin/admin_alter.h"
#include "client/admin/rights.h"
#include "cluster/quorum.h"
#include "metadata/features.h"
#include "output/json_out.h"
#include "output/print.h"

#define CORDON_CONFIG "cordoned.log.dirs"

enum { POLL_MS = 500, ELECTION_MS = 10'000 };

struct retire_args {
	struct cluster_args cluster;
	struct output_args output;
	int64_t id, throttle, moves_max;
	bool dry_run, wait, force;
};

static int retire_run(struct run *run, void *data);

#define AT(field) offsetof(struct retire_args, field)

/* clang-format off */
static const struct opt retire_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_OUTPUT,
	{"id", OPT_INT, AT(id), .arg = "node id", .brief = 'i', .min = 0, .max = INT32_MAX,
	 .flags = OPT_OWN | OPT_REQUIRED, .help = "The node to retire."},
	{"dry-run", OPT_FLAG, AT(dry_run), .flags = OPT_OWN,
	 .help = "Only show what would be done."},
	{"wait", OPT_FLAG, AT(wait), .flags = OPT_OWN | OPT_NEGATABLE,
	 .summary = "Exit once the node can be stopped",
	 .help = "Exit once the node can be stopped; run the command again after stopping it."},
	{"throttle", OPT_INT, AT(throttle), .arg = "bytes", .min = 1, .max = INT64_MAX,
	 .flags = OPT_OWN, .unit = OPT_UNIT_BYTES,
	 .summary = "The drain's throttle, in bytes per second",
	 .help = "Throttle the drain to this many bytes per second for each broker."},
	{"max-moves", OPT_INT, AT(moves_max), .arg = "count", .value = "10", .min = 1, .max = 1000,
	 .flags = OPT_OWN, .summary = "Concurrent moves for each broker",
	 .help = "How many partitions each broker may send or receive at a time."},
	OPT_FORCE,
	OPT_END,
};

const struct command cmd_cluster_retire = {
	.name = "retire",
	.also = "decommission",
	.is_own = true,
	.dialect = ARGPARSE,
	.summary = "drain a node and remove it from the cluster",
	.object = "id",
	.words = "node",
	.opts = retire_opts,
	.args_size = sizeof(struct retire_args),
	.run = retire_run,
	.examples = EXAMPLES({"kavka cluster retire 4 --dry-run", "show the steps"}),
};
/* clang-format on */

/* What the cluster showed of the node at the last look. */
struct node_state {
	bool is_live;      /* as a broker */
	bool is_fetching;  /* the metadata log, or leading its quorum */
	bool has_replicas; /* of the topics that the user may describe */
	bool is_voter;
	bool has_majority; /* of the other voters: they could commit its removal */
	int32_t voter_count;
	struct uuid directory_id; /* of the voter */
	int32_t any_broker_id;    /* a live one; if possible, another */
};

struct retirement {
	struct run *run;
	const struct retire_args *args;
	enum output_format format;
	struct client *client;
	int32_t id;
	struct node_state node;
	bool can_cordon, has_cordoned;
	unsigned step_count;
	int exit_code; /* of a drain that was interrupted, or left replicas behind */
};

/* `step` is its name in JSON. */
static void retire_report(struct retirement *r, const char *step, const char *done,
			  const char *planned, const char *object)
{
	struct json_out j = {};

	r->step_count++;
	if (r->format == OUTPUT_JSON) {
		json_out_open(&j, nullptr, '{');
		json_out_int(&j, "node", r->id);
		json_out_text(&j, "step", step);
		json_out_bool(&j, "dryRun", r->args->dry_run);
		json_out_close(&j, '}');
		print_byte('\n');
	} else {
		output_say("%s %s %d.\n", r->args->dry_run ? planned : done, object, r->id);
	}
	(void)!print_flush();
}

static int retire_pause(const struct retirement *r, struct err *err)
{
	if (client_sleep(r->client, POLL_MS) == E_INTERRUPTED)
		return err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
	return 0;
}

/* ---- Looking at the node ---- */

static int retire_read_broker(struct retirement *r, bool with_replicas, struct err *err)
{
	static const struct str no_topics[1];
	ARENA_SCOPED struct arena scratch = {};
	struct metadata_response *m;
	int rc = admin_metadata(r->client, with_replicas ? nullptr : no_topics, 0, &scratch, &m,
				err);

	if (rc < 0)
		return rc;
	r->node.is_live = false;
	for (int32_t i = 0; i < m->brokers_count; i++) {
		r->node.is_live |= m->brokers[i].node_id == r->id;
		if (i == 0 || m->brokers[i].node_id != r->id)
			r->node.any_broker_id = m->brokers[i].node_id;
	}
	r->node.has_replicas = false;
	for (int32_t t = 0; t < m->topics_count; t++) {
		for (int32_t i = 0; i < m->topics[t].partitions_count; i++) {
			const struct metadata_response_partition *p = &m->topics[t].partitions[i];

			r->node.has_replicas |= ids_have(
				(struct ids){p->replica_nodes, p->replica_nodes_count}, r->id);
		}
	}
	return 0;
}

static int retire_read_quorum(struct retirement *r, struct err *err)
{
	ARENA_SCOPED struct arena scratch = {};
	const struct describe_quorum_response *response;
	int rc = membership_quorum(&scratch, r->client, &r->args->cluster, &response, err);

	/* A cluster with ZooKeeper has none. */
	if (rc < 0)
		return rc == E_UNSUPPORTED ? 0 : rc;

	const struct describe_quorum_response_partition_data *q = response->topics->partitions;
	struct node_state *node = &r->node;
	int32_t current_count = 0;

	node->is_voter = node->is_fetching = false;
	node->voter_count = q->current_voters_count;
	for (int32_t i = 0; i < q->current_voters_count; i++) {
		const struct describe_quorum_response_replica_state *v = &q->current_voters[i];

		if (v->replica_id != r->id) {
			current_count += !quorum_voter_is_overdue(q, v);
			continue;
		}
		node->is_voter = true;
		node->is_fetching = quorum_replica_is_fetching(q, v);
		node->directory_id = v->replica_directory_id;
	}
	for (int32_t i = 0; i < q->observers_count; i++)
		if (q->observers[i].replica_id == r->id)
			node->is_fetching |= quorum_replica_is_fetching(q, &q->observers[i]);
	node->has_majority = current_count > (node->voter_count - 1) / 2;
	return 0;
}

static bool retire_is_running(const struct retirement *r)
{
	return r->node.is_live || r->node.is_fetching;
}

static int finalized_level(const struct api_versions_response *versions, const char *feature)
{
	for (int32_t i = 0; i < versions->finalized_features_count; i++)
		if (str_is(versions->finalized_features[i].name, feature))
			return versions->finalized_features[i].max_version_level;
	return 0;
}

/* ---- Checks ---- */

static int retire_check_quorum(struct retirement *r, struct err *err)
{
	if (!r->node.is_voter)
		return 0;
	return membership_check_voter(r->run, r->client, r->id, retire_is_running(r), err);
}

/* Everything that can be known before the first change, except what the drain checks itself. */
static int retire_check(struct retirement *r, struct err *err)
{
	struct api_versions_response *versions;
	struct rights rights;
	int rc = retire_read_broker(r, true, err);

	if (rc == 0)
		rc = client_api_versions(r->client, r->node.any_broker_id, &r->run->arena,
					 &versions, err);
	if (rc != 0)
		return rc;
	r->can_cordon =
		metadata_has_cordoned_dirs(finalized_level(versions, METADATA_VERSION_FEATURE));
	rights_init(&rights, &r->run->arena);
	rights_need_cluster(&rights, ACL_DESCRIBE);
	if (!r->args->dry_run)
		rights_need_cluster(&rights, ACL_ALTER);
	if (!r->args->dry_run && r->can_cordon && r->node.is_live)
		rights_need_cluster(&rights, ACL_ALTER_CONFIGS);
	rc = rights_check(&rights, r->client, err);
	if (rc == 0)
		rc = retire_read_quorum(r, err);
	if (rc < 0 || !r->node.is_voter)
		return rc;
	if (r->node.voter_count == 1)
		return err_set(err, E_INVALID, "node %d is the cluster's only controller", r->id);
	if (finalized_level(versions, KRAFT_VERSION_FEATURE) > 0)
		return retire_check_quorum(r, err);
	err_set(err, E_INVALID, "node %d is a voter of a static quorum, which cannot change",
		r->id);
	advice_set_cluster(
		err_advise(err, "to make it dynamic", "features upgrade --feature kraft.version=1"),
		&r->args->cluster);
	return E_INVALID;
}

/* ---- The cordon ---- */

/* A null value deletes it. */
static int retire_send_cordon(struct retirement *r, struct str value, struct target target,
			      struct err *err)
{
	struct admin_alter *alter = admin_alter_new(&r->run->arena, false);
	struct incremental_alter_configs_response *response;

	admin_alter_resource(alter, CONFIG_RESOURCE_BROKER,
			     str_of(arena_printf(&r->run->arena, "%d", r->id)));
	admin_alter_change(alter, str_is_null(value) ? CONFIG_DELETE : CONFIG_SET,
			   STR_LIT(CORDON_CONFIG), value);

	int rc = admin_alter_send(alter, r->client, target, &response, err);

	if (rc == 0 && response->responses_count > 0 && response->responses->error_code)
		rc = kafka_error_set(err, response->responses->error_code,
				     response->responses->error_message);
	return rc;
}

/* Only the broker itself can accept a cordon. */
static int retire_cordon(void *ctx, struct err *err)
{
	struct retirement *r = ctx;

	if (!r->can_cordon || !r->node.is_live || r->has_cordoned)
		return 0;
	if (!r->args->dry_run) {
		int rc = retire_send_cordon(r, STR_LIT("*"), TO_NODE(r->id), err);

		/* A broker that has just died is listed until its session expires. */
		if (rc < 0 && retire_read_broker(r, true, &(struct err){}) == 0 && !r->node.is_live)
			return 0;
		if (rc < 0)
			return err_add(err, rc, "cannot cordon broker %d", r->id);
	}
	r->has_cordoned = true;
	retire_report(r, "cordon", "Cordoned", "Would cordon", "broker");
	return 0;
}

/* Precedes the unregistration, since the controller alters only the configs of known nodes. The
 * stopped broker's registration stays cordoned. Only kavka's brokers pass this request on. An
 * earlier run's cordon cannot be seen any more, so the request is always sent. */
static void retire_uncordon(struct retirement *r)
{
	struct err why = {};

	if (!r->can_cordon)
		return;

	int rc = r->args->dry_run ? 0 : retire_send_cordon(r, STR_NULL, TO_ANY, &why);

	if (rc < 0)
		warning(WARN_CONSEQUENCE,
			"a cordon may remain (%s); if a new broker gets the id %d, delete its "
			"config " CORDON_CONFIG,
			err_message(&why), r->id);
	else if (r->has_cordoned)
		retire_report(r, "uncordon", "Deleted", "Would delete", "the cordon of broker");
}

/* ---- The drain ---- */

static bool moves_replica_of(const struct list_partition_reassignments_response *moves, int32_t id)
{
	for (int32_t t = 0; t < moves->topics_count; t++) {
		for (int32_t i = 0; i < moves->topics[t].partitions_count; i++) {
			auto p = &moves->topics[t].partitions[i];

			if (ids_have((struct ids){p->removing_replicas, p->removing_replicas_count},
				     id))
				return true;
		}
	}
	return false;
}

/* The moves of a run that was killed go on, and the drain would skip their partitions. */
static int retire_await_moves(struct retirement *r, struct err *err)
{
	for (bool is_first = true;; is_first = false) {
		ARENA_SCOPED struct arena scratch = {};
		const struct call call = reassignments_call(&scratch);
		struct list_partition_reassignments_response *moves;
		int rc = client_call(r->client, call.target, call.api_key, call.request, &scratch,
				     (void **)&moves, nullptr, err);

		if (rc < 0 || !moves_replica_of(moves, r->id))
			return rc;
		if (is_first)
			notice("waiting for the replicas that are already leaving broker %d",
			       r->id);
		rc = retire_pause(r, err);
		if (rc < 0)
			return rc;
	}
}

/* Repeats for the partitions that were created before the cordon took effect, or without one. */
static int retire_drain(struct retirement *r, struct err *err)
{
	const struct reassign_args args = {
		.cluster = r->args->cluster,
		.drain = arena_printf(&r->run->arena, "%d", r->id),
		.dry_run = r->args->dry_run,
		.wait = true,
		.force = r->args->force,
		.additional = true,
		.moves_max = r->args->moves_max,
		.throttle = r->args->throttle > 0 ? r->args->throttle : -1,
		.dir_throttle = -1,
	};
	struct reassign fresh = {.run = r->run,
				 .policy = reassign_policy_of(r->run),
				 .arena = &r->run->arena,
				 .args = &args,
				 .format = r->format,
				 .client = r->client};

	/* It cannot be told from a throttle that is meant to stay. */
	if (reassign_is_throttled(&fresh))
		warning(WARN_CONSEQUENCE,
			"replication is already throttled, and stays so; if a killed run has left "
			"that: %s",
			advise(fresh.arena, &args.cluster, "reassign --clear-throttles"));

	int rc = args.dry_run ? 0 : retire_await_moves(r, err);

	while (rc == 0) {
		struct reassign *drain = arena_memdup(fresh.arena, &fresh, sizeof(fresh));

		rc = reassign_drain(drain, retire_cordon, r, err);
		r->step_count += drain->plan.part_count > 0;
		if (drain->signal && (rc == 0 || rc == E_INTERRUPTED)) {
			r->exit_code = 128 + drain->signal;
			return err_set(err, E_INTERRUPTED, "interrupted; run it again to continue");
		}
		if (rc == 0 && drain->failed_count + drain->unfinished_count > 0) {
			r->exit_code = EXIT_PARTIAL;
			return err_set(err, E_INVALID,
				       "broker %d still has replicas, so it is not retired", r->id);
		}
		if (rc < 0 || args.dry_run || drain->plan.part_count == 0)
			break;
		rc = retire_read_broker(r, true, err);
		if (!r->node.has_replicas)
			break;
	}
	return rc;
}

/* ---- The stop and the removal ---- */

/* The node may be the quorum's leader, or the broker that a request goes to. After an election,
 * the other voters need a moment to report to the new leader. */
static int retire_await_stop(struct retirement *r, struct err *err)
{
	for (unsigned stopped_polls = 0;;) {
		int rc = retire_pause(r, err);

		if (rc == 0)
			rc = retire_read_broker(r, false, err);
		if (rc == 0)
			rc = retire_read_quorum(r, err);
		if (rc == 0 && !retire_is_running(r) && (!r->node.is_voter || r->node.has_majority))
			return retire_read_broker(r, true, err);
		if (rc < 0 && !(rc == E_KAFKA && kafka_error_is_retriable(err->kafka_error)))
			return rc;
		if (!retire_is_running(r) && ++stopped_polls == ELECTION_MS / POLL_MS)
			notice("node %d has stopped; waiting for a majority of the other voters",
			       r->id);
	}
}

/* Whether the error of an unregistration means that there is nothing to unregister. */
static bool is_unregistered(const struct err *err)
{
	return err->code == E_UNSUPPORTED || err->kafka_error == KERR_UNSUPPORTED_VERSION ||
	       err->kafka_error == KERR_BROKER_ID_NOT_REGISTERED ||
	       err->kafka_error == KERR_CONTROLLER_ID_NOT_REGISTERED;
}

static int retire_remove_controller(struct retirement *r, struct err *err)
{
	const struct cluster_args *cluster = &r->args->cluster;
	int rc = 0;

	if (r->node.is_voter && !r->args->dry_run)
		rc = membership_remove_voter(r->run, r->client, cluster, r->id,
					     r->node.directory_id, err);
	if (rc < 0)
		return err_add(err, rc, "cannot remove voter %d", r->id);
	if (r->node.is_voter)
		retire_report(r, "remove-voter", "Removed", "Would remove", "voter");
	/* Brokers do not list the registered controllers. */
	if (r->args->dry_run && !r->node.is_voter)
		return 0;
	if (!r->args->dry_run)
		rc = argparse_unregister_controller(r->run, r->client, cluster, r->id, err);
	if (rc == 0)
		retire_report(r, "unregister-controller", "Unregistered", "Would unregister",
			      "controller");
	else if (!is_unregistered(err))
		return err_add(err, rc, "cannot unregister controller %d", r->id);
	return 0;
}

static int retire_remove_broker(struct retirement *r, struct err *err)
{
	int rc = 0;

	retire_uncordon(r);
	if (!r->args->dry_run)
		rc = membership_unregister_broker(r->run, r->client, &r->args->cluster, r->id,
						  false, err);
	if (rc == 0)
		retire_report(r, "unregister-broker", "Unregistered", "Would unregister", "broker");
	return rc < 0 && is_unregistered(err) ? 0 : rc;
}

static int retire_node(struct retirement *r, struct err *err)
{
	int rc = retire_check(r, err);

	if (rc < 0)
		return rc;

	bool is_broker =
		r->node.has_replicas || membership_may_have_broker(r->run, r->client, r->id);
	bool is_dry = r->args->dry_run;

	if (is_broker)
		rc = retire_drain(r, err);
	/* The drain may have taken hours. */
	if (rc == 0 && !is_dry)
		rc = retire_read_quorum(r, err);
	if (rc == 0 && retire_is_running(r)) {
		rc = is_dry ? 0 : retire_check_quorum(r, err);
		if (rc < 0)
			return rc;
		retire_report(r, "await-stop", "Now stop", "Would wait until you stop", "node");
		if (!r->args->wait)
			return 0;
		if (!is_dry)
			rc = retire_await_stop(r, err);
		if (rc == 0 && !is_dry && r->node.has_replicas)
			rc = retire_drain(r, err);
	}
	if (rc == 0)
		rc = retire_remove_controller(r, err);
	if (rc == 0 && is_broker)
		rc = retire_remove_broker(r, err);
	if (rc == 0 && r->step_count == 0)
		return err_set(err, E_NOT_FOUND, "the cluster has no node %d", r->id);
	return rc;
}

static int retire_run(struct run *run, void *data)
{
	const struct retire_args *args = data;
	struct retirement r = {.run = run, .args = args, .id = (int32_t)args->id};
	struct connection connection;
	struct err err = {};

	if (output_format(&args->output, &r.format, &err) < 0)
		return help_usage(run, &err);
	if (r.format == OUTPUT_TABLE)
		r.format = OUTPUT_TEXT;
	if (connect_admin(&connection, &args->cluster, &err) < 0)
		return help_failure(run, &err);
	r.client = connection.client;

	int code = retire_node(&r, &err) < 0 ? help_failure(run, &err) : EXIT_OK;

	connect_close(&connection);
	return r.exit_code ? r.exit_code : code;
}
