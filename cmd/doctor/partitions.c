/* Partitions that are unavailable or short of replicas, and the causes. */
#include "cmd/doctor/doctor_int.h"

#include "base/text_list.h"
#include "cluster/tally.h"

/* Why replicas of some partitions are missing. */
struct causes {
	struct ids down;                     /* brokers */
	const struct doctor_broker *cut_off; /* a leader that its followers cannot reach */
	bool has_failed_replica;             /* on a live broker */
	bool has_lagging_replica;
	/* The first partition that has no leader although all its replicas run; null: none. */
	struct str unelected_topic;
	int32_t unelected_partition;
};

struct symptom {
	struct tally partitions;
	struct causes causes;
};

struct symptoms {
	struct symptom leaderless, behind, under_min, offline, impossible, moving;
	struct causes all;
};

/* ---- Causes and remedies --------------------------------------------------------------------- */

static void causes_add(struct doctor *d, struct causes *c, struct str topic,
		       const struct cluster_partition *p)
{
	const struct doctor_broker *leader = doctor_broker(d, p->state.leader);
	bool are_all_live = true;

	for (int32_t i = 0; i < p->state.replicas.count; i++) {
		int32_t id = p->state.replicas.items[i];

		if (!doctor_broker(d, id)) {
			are_all_live = false;
			if (!ids_have(c->down, id))
				c->down = ids_union(&d->run->arena, c->down, (struct ids){&id, 1});
		} else if (ids_have(p->offline, id)) {
			c->has_failed_replica = true;
		} else if (leader && leader->is_cut_off) {
			c->cut_off = leader;
		} else if (leader && !ids_have(p->state.isr, id)) {
			c->has_lagging_replica = true;
		}
	}
	if (are_all_live && partition_state_is_offline(&p->state) &&
	    str_is_null(c->unelected_topic)) {
		c->unelected_topic = topic;
		c->unelected_partition = p->index;
	}
}

static const char *drain_remedy(struct doctor *d, const char *down)
{
	struct text_list steps = text_list_of(&d->run->arena, ", ");
	int32_t lacking = d->stranded_factor_max - (int32_t)d->broker_count;

	if (lacking > 0)
		text_list_add(&steps, "add %d broker%s", lacking, lacking == 1 ? "" : "s");
	text_list_add(&steps, "%skavka reassign --drain %s", lacking > 0 ? "then " : "", down);
	if (d->has_leaderless)
		text_list_add(&steps, "which cannot move partitions without a leader");
	return steps.text;
}

/* One look cannot tell this from an election in progress. */
static const char *election_remedy(struct doctor *d, const struct causes *c)
{
	struct finding f = {.arena = &d->run->arena};
	const char *topic = quote_word(&f, c->unelected_topic);

	if (d->has_election_dry_run) {
		finding_advise(&f, "preview the loss for each partition");
		finding_command(&f, &d->facts,
				"elect --election-type unclean --topic=%s --partition %d --dry-run",
				topic, c->unelected_partition);
	} else {
		finding_advise(&f, "compare their sizes before an unclean election");
		finding_command(&f, &d->facts, "log-dirs --describe --topic-list=%s", topic);
	}
	return arena_printf(f.arena,
			    "check again, since an election may be in progress; if it persists, no "
			    "running replica is known to have all committed records, so %s: %s",
			    f.advice, f.command);
}

static const char *causes_remedy(struct doctor *d, const struct causes *c)
{
	struct text_list steps = text_list_of(&d->run->arena, "; ");

	ids_sort(c->down);

	const char *down = ids_text(&d->run->arena, c->down);

	if (c->down.count > 0)
		text_list_add(&steps,
			      "start broker%s %s, or see in the log why it is fenced; if it is "
			      "permanently gone: %s",
			      c->down.count == 1 ? "" : "s", down, drain_remedy(d, down));
	if (c->cut_off)
		text_list_add(&steps, "make broker %d reachable for its peers", c->cut_off->id);
	if (c->has_failed_replica)
		text_list_add(&steps,
			      "a running broker has a damaged replica, or lost its disk or files: "
			      "see its log, kavka log-dirs and kavka repair");
	if (!str_is_null(c->unelected_topic))
		text_list_add(&steps, "%s", election_remedy(d, c));
	if (c->has_lagging_replica)
		text_list_add(&steps, "a running follower is catching up, slow or cut off from its "
				      "leader: kavka wait --in-sync");
	return steps.count > 0 ? steps.text : NULL;
}

const char *doctor_partition_remedy(struct doctor *d, struct str topic,
				    const struct cluster_partition *p)
{
	struct causes causes = {0};

	causes_add(d, &causes, topic, p);
	return causes_remedy(d, &causes);
}

/* ---- Leaders that are cut off ---------------------------------------------------------------- */

/* What the ISRs say about replication between two live brokers. */
enum { LINK_LAGS = 1, LINK_IN_SYNC = 2 };

/* `links` has a row for each leader, and a column for each follower. */
static void links_add(struct doctor *d, uint8_t *links, const struct cluster_partition *p)
{
	const struct doctor_broker *leader = doctor_broker(d, p->state.leader);

	for (int32_t i = 0; leader && i < p->state.replicas.count; i++) {
		int32_t id = p->state.replicas.items[i];
		const struct doctor_broker *follower = doctor_broker(d, id);

		if (!follower || follower == leader || ids_have(p->offline, id) ||
		    ids_have(p->state.adding, id))
			continue;
		links[(leader - d->brokers) * d->broker_count + (follower - d->brokers)] |=
			ids_have(p->state.isr, id) ? LINK_IN_SYNC : LINK_LAGS;
	}
}

/* Followers connect to leaders, so it is the healthy brokers that leave the ISRs of an unreachable
 * one. A leader is at fault if no follower keeps up with it, although some do with other leaders.
 * Returns the number of those, and their ids in `ids`. */
static int32_t links_witnesses(const struct doctor *d, const uint8_t *links, size_t leader,
			       int32_t *ids)
{
	size_t brokers = d->broker_count;
	int32_t count = 0;

	for (size_t follower = 0; follower < brokers; follower++) {
		uint8_t link = links[leader * brokers + follower], anywhere = 0;

		if (link & LINK_IN_SYNC)
			return 0;
		for (size_t other = 0; link && other < brokers; other++)
			anywhere |= links[other * brokers + follower];
		if (anywhere & LINK_IN_SYNC)
			ids[count++] = d->brokers[follower].id;
	}
	return count;
}

static void check_cut_off(struct doctor *d)
{
	struct arena *a = &d->run->arena;
	uint8_t *links = arena_zalloc(a, (size_t)d->broker_count * d->broker_count + 1);
	int32_t *ids = arena_array(a, d->broker_count + 1, sizeof(*ids));

	for (int32_t i = 0; i < d->state.topic_count; i++)
		for (int32_t n = 0; n < d->state.topics[i].partition_count; n++)
			links_add(d, links, &d->state.topics[i].partitions[n]);
	for (unsigned i = 0; i < d->broker_count; i++) {
		int32_t count = links_witnesses(d, links, i, ids);

		d->brokers[i].is_cut_off = count > 0;
		if (count > 0)
			finding(d, LEVEL_WARN, "brokers",
				arena_printf(a, "broker %d", d->brokers[i].id),
				"check the address that it advertises for the inter-broker "
				"listener, and that listener's firewall rules, TLS and SASL",
				"its peers seem unable to reach it: no follower is in sync with "
				"it, although broker%s %s keep%s up with other leaders",
				count == 1 ? "" : "s", doctor_ids(d, ids, count),
				count == 1 ? "s" : "");
	}
}

/* ---- Symptoms -------------------------------------------------------------------------------- */

static void symptom_add(struct doctor *d, struct symptom *s, struct str topic,
			const struct cluster_partition *p)
{
	tally_add(&s->partitions, &d->run->arena, "%.*s-%d", STR(topic), p->index);
	causes_add(d, &s->causes, topic, p);
}

static void symptoms_add(struct doctor *d, struct symptoms *s, struct str topic,
			 const struct cluster_partition *p)
{
	struct ids intended = partition_state_intended(&p->state, &d->run->arena);

	for (int32_t i = 0; i < intended.count; i++)
		if (!doctor_broker(d, intended.items[i]))
			d->stranded_factor_max = MAX(d->stranded_factor_max, intended.count);
	d->has_leaderless |= partition_state_is_offline(&p->state);
	causes_add(d, &s->all, topic, p);
	if (partition_state_is_offline(&p->state))
		symptom_add(d, &s->leaderless, topic, p);
	else if (partition_state_is_under_replicated(&p->state))
		symptom_add(d, &s->behind, topic, p);
	if (p->offline.count > 0)
		symptom_add(d, &s->offline, topic, p);
	if (p->state.min_isr > intended.count)
		symptom_add(d, &s->impossible, topic, p);
	if (partition_state_is_under_min_isr(&p->state))
		symptom_add(d, &s->under_min, topic, p);
	if (partition_state_is_moving(&p->state))
		symptom_add(d, &s->moving, topic, p);
}

/* Without a `remedy`, it follows from the causes. */
static void symptom_report(struct doctor *d, const struct symptom *s, enum level level,
			   const char *what, const char *remedy)
{
	size_t count = s->partitions.count;

	if (count == 0)
		return;
	finding(d, level, "partitions",
		arena_printf(&d->run->arena, "%zu partition%s", count, count == 1 ? "" : "s"),
		remedy ? remedy : causes_remedy(d, &s->causes), "%s: %s%s", what,
		s->partitions.names, count > TALLY_NAMES_MAX ? ", ..." : "");
}

void doctor_partitions(struct doctor *d)
{
	struct symptoms s = {0};

	check_cut_off(d);
	for (int32_t i = 0; i < d->state.topic_count; i++) {
		const struct cluster_topic *t = &d->state.topics[i];

		for (int32_t n = 0; n < t->partition_count; n++)
			symptoms_add(d, &s, t->name, &t->partitions[n]);
	}

	const char *restart = causes_remedy(d, &(struct causes){.down = s.all.down});

	for (int32_t i = 0; i < s.all.down.count; i++)
		finding(d, LEVEL_WARN, "brokers",
			arena_printf(&d->run->arena, "broker %d", s.all.down.items[i]), restart,
			"it has replicas, but is offline");

	unsigned fault_count = d->counts[LEVEL_WARN] + d->counts[LEVEL_FAIL];

	symptom_report(d, &s.leaderless, LEVEL_FAIL, "no leader", NULL);
	symptom_report(d, &s.impossible, LEVEL_WARN,
		       "min.insync.replicas is above the replication factor: older brokers reject "
		       "acks=all, newer ones require every replica",
		       "lower min.insync.replicas (kavka configs), or add replicas");
	symptom_report(
		d, &s.under_min, LEVEL_FAIL,
		"fewer replicas in sync than min.insync.replicas, so that acks=all is refused",
		NULL);
	symptom_report(d, &s.behind, LEVEL_WARN, "replicas are not in sync", NULL);
	symptom_report(d, &s.offline, LEVEL_WARN, "replicas are offline", NULL);
	if (d->counts[LEVEL_WARN] + d->counts[LEVEL_FAIL] == fault_count)
		finding(d, LEVEL_OK, "partitions", "cluster", NULL,
			"%zu %spartitions, all with a leader and in sync",
			cluster_state_partition_count(&d->state), finding_scope(d));
	if (hidden_warning(&d->hidden))
		finding(d, LEVEL_INFO, "partitions", "cluster", NULL, "%s",
			hidden_warning(&d->hidden));
	if (fact_is_missing(&d->state.facts.configs))
		finding(d, LEVEL_INFO, "partitions", "cluster", NULL,
			"min.insync.replicas is not checked: %s",
			err_message(&d->state.facts.configs.why));
	symptom_report(d, &s.moving, LEVEL_INFO, "moving", "kavka reassign --list");
}
