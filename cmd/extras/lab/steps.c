/* start, stop, kill, restart, pause, resume: what happens to nodes. */
#include "cmd/extras/lab/class_int.h"
#include "cmd/extras/lab/lab_int.h"

#include <string.h>

/* A broker that hands its partitions over may take its time. */
#define STOP_MS 30000
#define KILL_MS 30000

#define IN(state) (1u << NODE_##state)
#define WITH_PROCESS (IN(RUNNING) | IN(PAUSED))

/* A verb that does the same to each of some nodes. */
struct step {
	const char *verb;   /* the agent's */
	const char *what;   /* what the nodes are then */
	const char *nobody; /* the message if it applies to no node */
	unsigned states;    /* of the nodes that it applies to */
	bool has_default;   /* without words, it is done to all of those */
	bool begins;        /* nodes: wait until they serve */
	int64_t ends_ms;    /* nodes: wait so long until they have ended; 0: they do not */
};

static const struct step step_stop = {.verb = "stop",
				      .what = "stopped",
				      .nobody = "no node is running",
				      .states = WITH_PROCESS,
				      .ends_ms = STOP_MS};

static uint64_t nodes_in(const struct lab *lab, const struct lab_status *status, unsigned states)
{
	uint64_t nodes = 0;

	for (unsigned i = 0; i < lab->node_count; i++)
		if (states & (1u << status->nodes[lab->nodes[i].end].state))
			nodes |= END_BIT(lab->nodes[i].end);
	return nodes;
}

/* Sends the verb to each node; the first refusal is the error, and the others go on. With
 * `may_skip`, a node that it does not apply to is removed from `nodes` instead. That is decided
 * after the refusal, because a node can exit at any time. */
static int step_each(const struct lab *lab, const struct step *step, uint64_t *nodes, bool may_skip,
		     struct err *err)
{
	int rc = 0;

	for (unsigned i = 0; i < lab->node_count; i++) {
		int id = lab->nodes[i].id;
		uint64_t bit = END_BIT(lab->nodes[i].end);
		struct lab_status status;
		struct err own = {0};
		int one = *nodes & bit ? ask(lab, NULL, &own, "%s %d", step->verb, id) : 0;

		if (one == E_INVALID && may_skip && ask_status(lab, &status, NULL) == 0 &&
		    !(nodes_in(lab, &status, step->states) & bit))
			*nodes &= ~bit;
		else if (one < 0 && rc == 0)
			rc = err_set(err, one, "%s", err_message(&own));
		if (one == E_NOT_FOUND)
			break;
	}
	return rc;
}

/* Waits for nodes that were started; where they cannot serve yet, says so. */
static int step_ready(struct run *run, const struct lab *lab, uint64_t nodes, struct err *err)
{
	struct lab_status status;
	uint64_t brokers = 0;
	int rc = ask_status(lab, &status, err);

	if (rc < 0)
		return rc;
	for (unsigned i = 0; i < lab->node_count; i++) {
		int end = lab->nodes[i].end;

		if (!(nodes & END_BIT(end)))
			continue;
		/* One that has already exited counts too, so that the probe reports it. */
		status.nodes[end].state = NODE_RUNNING;
		if (lab->nodes[i].is_broker)
			brokers |= END_BIT(end);
	}
	if (!lab_has_quorum(lab, status.nodes)) {
		output_note(run, "started, but too few controllers are running for a quorum");
		return 0;
	}
	if (status.cuts.group_count > 0) {
		output_note(run, "started while the network is partitioned: %s; restore it: %s",
			    cuts_text(&status.cuts, lab->arena),
			    advise(lab->arena, NULL, "lab heal"));
		return 0;
	}
	return probe_until_ready(lab, nodes, brokers, err);
}

static int step_open(struct run *run, void *args, struct lab *lab, struct lab_status *status,
		     struct err *err)
{
	int rc = lab_open(lab, &run->arena, args, err);

	if (rc == 0)
		rc = ask_status(lab, status, err);
	if (rc == 0 && !status->is_up)
		rc = lab_not_running(lab, err);
	return rc;
}

static void step_say(const struct lab *lab, uint64_t nodes, const char *what)
{
	bool is_one = (nodes & (nodes - 1)) == 0;

	output_say("node%s %s %s %s\n", is_one ? "" : "s",
		   lab_ids(lab->arena, nodes, lab->first_id), is_one ? "is" : "are", what);
}

/* ---- The verbs ---------------------------------------------------------------------------- */

static int step_nodes(struct run *run, const struct lab *lab, const struct lab_status *status,
		      const struct step *step, uint64_t *nodes, struct err *err)
{
	uint64_t unnamed = step->has_default ? nodes_in(lab, status, step->states) : 0;

	if (step->has_default && unnamed == 0 && run->word_count == 0)
		return err_set(err, E_USAGE, "%s", step->nobody);
	return lab_words(run, lab, unnamed, nodes, err);
}

static int step_run(struct run *run, void *args, const struct step *step)
{
	struct lab_status status;
	struct lab lab;
	struct err err = {0};
	uint64_t nodes = 0;
	bool is_all = run->word_count == 0 || strcmp(run->words[0], "all") == 0;
	int rc = step_open(run, args, &lab, &status, &err);

	if (rc == 0)
		rc = step_nodes(run, &lab, &status, step, &nodes, &err);
	if (rc == 0 && step->begins)
		up_warn_of_other_binary(run, &lab, &status);
	if (rc == 0)
		rc = step_each(&lab, step, &nodes, is_all, &err);
	if (rc == 0 && nodes == 0) {
		output_note(run, "%s", step->nobody);
		return lab_end(run, rc, &err);
	}
	if (rc == 0 && step->begins)
		rc = step_ready(run, &lab, nodes, &err);
	if (rc == 0 && step->ends_ms)
		rc = ask_until_ended(&lab, nodes, step->ends_ms, &err);
	if (rc == 0)
		step_say(&lab, nodes, step->what);
	return lab_end(run, rc, &err);
}

int lab_start_run(struct run *run, void *args)
{
	static const struct step start = {.verb = "start",
					  .what = "running",
					  .nobody = "all nodes are already running",
					  .states = ~WITH_PROCESS,
					  .has_default = true,
					  .begins = true};

	return step_run(run, args, &start);
}

int lab_stop_run(struct run *run, void *args)
{
	return step_run(run, args, &step_stop);
}

int lab_kill_run(struct run *run, void *args)
{
	static const struct step kill = {.verb = "kill",
					 .what = "killed",
					 .nobody = "no node is running",
					 .states = WITH_PROCESS,
					 .ends_ms = KILL_MS};

	return step_run(run, args, &kill);
}

int lab_pause_run(struct run *run, void *args)
{
	static const struct step pause = {.verb = "pause",
					  .what = "paused",
					  .nobody = "no node is running",
					  .states = IN(RUNNING)};

	return step_run(run, args, &pause);
}

int lab_resume_run(struct run *run, void *args)
{
	static const struct step resume = {.verb = "resume",
					   .what = "running again",
					   .nobody = "no node is paused",
					   .states = IN(PAUSED),
					   .has_default = true};

	return step_run(run, args, &resume);
}

static int restart_one(struct run *run, const struct lab *lab, const struct lab_node *node,
		       struct err *err)
{
	uint64_t stopping = END_BIT(node->end);
	int rc = step_each(lab, &step_stop, &stopping, true, err);

	if (rc == 0)
		rc = ask_until_ended(lab, stopping, STOP_MS, err);
	if (rc == 0)
		rc = ask(lab, NULL, err, "start %d", node->id);
	return rc < 0 ? rc : step_ready(run, lab, END_BIT(node->end), err);
}

int step_restart_running(struct run *run, const struct lab *lab, const struct lab_status *status,
			 struct err *err)
{
	uint64_t running = nodes_in(lab, status, IN(RUNNING));
	int rc = 0;

	for (unsigned i = 0; i < lab->node_count && rc == 0; i++)
		if (running & END_BIT(lab->nodes[i].end))
			rc = restart_one(run, lab, &lab->nodes[i], err);
	return rc;
}

/* --apache and --kavka: nodes run another program from their next start on. */
static int restart_change(const struct run *run, struct lab *lab, const struct lab_args *args,
			  uint64_t nodes, struct err *err)
{
	int rc;

	if (opt_given_count(run, "apache kavka") == 0)
		return 0;
	if (opt_given_count(run, "apache kavka") > 1)
		return err_set(err, E_USAGE, "--apache cannot be combined with --kavka");
	rc = setup_apache(lab, args, nodes, err);
	if (rc == 0 && args->apache)
		class_limits_warn(run, lab);
	if (rc == 0)
		rc = lab_save(lab, err);
	return rc < 0 ? rc : ask(lab, NULL, err, "load");
}

/* One after the other, so that the cluster serves all the time: where all nodes run,
 * every partition has all its replicas in sync again before the next one goes. */
int lab_restart_run(struct run *run, void *args)
{
	struct lab_status status;
	struct lab lab;
	struct err err = {0};
	uint64_t nodes = 0;
	bool is_whole;
	int rc = step_open(run, args, &lab, &status, &err);

	if (rc == 0)
		rc = lab_words(run, &lab, lab_node_mask(&lab), &nodes, &err);
	if (rc == 0)
		rc = restart_change(run, &lab, args, nodes, &err);
	if (rc == 0)
		up_warn_of_other_binary(run, &lab, &status);
	is_whole = rc == 0 && status.cuts.group_count == 0 &&
		   nodes_in(&lab, &status, IN(RUNNING)) == lab_node_mask(&lab);
	for (unsigned i = 0; i < lab.node_count && rc == 0; i++) {
		const struct lab_node *node = &lab.nodes[i];

		if (!(nodes & END_BIT(node->end)))
			continue;
		rc = restart_one(run, &lab, node, &err);
		if (rc == 0 && is_whole)
			rc = probe_until_in_sync(&lab, lab_node_mask(&lab), &err);
		if (rc == 0)
			step_say(&lab, END_BIT(node->end), "restarted");
	}
	return lab_end(run, rc, &err);
}
