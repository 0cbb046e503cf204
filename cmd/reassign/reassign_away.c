/* --drain, --to: moves replicas away from brokers, or to some. Replicas that may stay do, also
 * those of brokers that are down; each other one goes to the broker with the fewest, on a rack that
 * the partition does not use yet if there is one. Where the preferred leader moves, the new one is
 * the replica whose broker is that of the fewest partitions. */
#include "cmd/reassign/reassign_int.h"

#include "client/admin.h"
#include "format/filter.h"
#include "output/print.h"

/* A broker that replicas may go to. */
struct room {
	const struct metadata_response_broker *broker;
	int64_t replica_count, leader_count; /* preferred leaders */
};

struct away {
	struct reassign *r;
	const struct metadata_response *metadata;
	struct ongoing current;
	struct ids named; /* by --drain or --to */
	struct room *rooms;
	size_t room_count;
};

static bool topic_is_meant(const struct reassign *r, struct filter *const *patterns,
			   struct str topic)
{
	for (unsigned i = 0; i < r->args->topics.count; i++)
		if (filter_matches(patterns[i], topic))
			return true;
	return r->args->topics.count == 0;
}

static bool may_stay(const struct away *w, int32_t id)
{
	return ids_have(w->named, id) == !w->r->args->drain;
}

static struct str rack_of(const struct metadata_response *metadata, int32_t id)
{
	for (int32_t i = 0; i < metadata->brokers_count; i++)
		if (metadata->brokers[i].node_id == id)
			return metadata->brokers[i].rack;
	return STR_NULL;
}

static bool rack_is_used(const struct away *w, struct ids replicas, struct str rack)
{
	if (w->r->args->disable_rack_aware || str_is_null(rack))
		return false;
	for (int32_t i = 0; i < replicas.count; i++)
		if (str_eq(rack_of(w->metadata, replicas.items[i]), rack))
			return true;
	return false;
}

/* The best broker for one more replica beside `others`; NULL: each has one. */
static struct room *room_find(const struct away *w, struct ids others)
{
	struct room *best = NULL;
	bool best_shares = false;

	for (size_t i = 0; i < w->room_count; i++) {
		struct room *room = &w->rooms[i];
		bool shares;

		if (ids_have(others, room->broker->node_id))
			continue;
		shares = rack_is_used(w, others, room->broker->rack);
		if (best && (shares > best_shares ||
			     (shares == best_shares && room->replica_count >= best->replica_count)))
			continue;
		best = room;
		best_shares = shares;
	}
	return best;
}

/* The first replica is the preferred leader. */
static void leader_choose(const struct away *w, struct ids replicas)
{
	struct room *best = NULL;

	for (size_t i = 0; i < w->room_count; i++)
		if (ids_have(replicas, w->rooms[i].broker->node_id) &&
		    (!best || w->rooms[i].leader_count < best->leader_count))
			best = &w->rooms[i];
	if (!best)
		return;
	best->leader_count++;
	for (int32_t i = 0; i < replicas.count; i++)
		if (replicas.items[i] == best->broker->node_id) {
			replicas.items[i] = replicas.items[0];
			replicas.items[0] = best->broker->node_id;
		}
}

/* What the partition has, or is getting while it moves. */
static struct ids part_replicas(const struct away *w, struct str topic,
				const struct metadata_response_partition *p)
{
	struct ids all = {p->replica_nodes, p->replica_nodes_count};
	const struct list_partition_reassignments_response_ongoing_partition_reassignment *moving =
		current_partition(&w->current, topic, p->partition_index);

	if (!moving)
		return all;
	return ids_without(
		w->r->arena, all,
		(struct ids){moving->removing_replicas, moving->removing_replicas_count});
}

/* Puts the partition into the plan if it has to move. */
static int part_place(struct away *w, struct str topic, const struct metadata_response_partition *p,
		      struct err *err)
{
	struct reassign *r = w->r;
	struct ids old = part_replicas(w, topic, p);
	struct ids replicas = {arena_array(r->arena, (size_t)old.count + 1, sizeof(int32_t)), 0};

	/* Those that stay first: nobody else may take their brokers. */
	for (int32_t i = 0; i < old.count; i++)
		if (may_stay(w, old.items[i]))
			ids_add(&replicas, old.items[i]);
	if (replicas.count == old.count)
		return 0;
	while (replicas.count < old.count) {
		struct room *room = room_find(w, replicas);

		if (!room)
			return err_set(err, E_INVALID,
				       "%.*s-%d has %d replicas; the brokers that may have "
				       "them are %zu",
				       STR(topic), p->partition_index, old.count, w->room_count);
		ids_add(&replicas, room->broker->node_id);
		room->replica_count++;
	}
	if (!may_stay(w, old.items[0]))
		leader_choose(w, replicas);
	r->plan.parts[r->plan.part_count++] = (struct part){
		.topic = topic, .partition = p->partition_index, .replicas = replicas};
	return 0;
}

static void room_count(const struct away *w, struct room *room)
{
	for (int32_t t = 0; t < w->metadata->topics_count; t++)
		for (int32_t p = 0; p < w->metadata->topics[t].partitions_count; p++) {
			const struct metadata_response_partition *part =
				&w->metadata->topics[t].partitions[p];
			struct ids replicas = {part->replica_nodes, part->replica_nodes_count};

			room->replica_count += ids_have(replicas, room->broker->node_id);
			room->leader_count +=
				replicas.count > 0 && replicas.items[0] == room->broker->node_id;
		}
}

static int rooms_make(struct away *w, struct err *err)
{
	const struct reassign *r = w->r;

	for (int32_t i = 0; !r->args->drain && i < w->named.count; i++)
		if (!ids_have(r->live, w->named.items[i]))
			return err_set(err, E_NOT_FOUND, "there is no broker %d",
				       w->named.items[i]);
	w->rooms = arena_array(r->arena, (size_t)w->metadata->brokers_count + 1, sizeof(*w->rooms));
	for (int32_t i = 0; i < w->metadata->brokers_count; i++) {
		if (!may_stay(w, w->metadata->brokers[i].node_id))
			continue;
		w->rooms[w->room_count] = (struct room){.broker = &w->metadata->brokers[i]};
		room_count(w, &w->rooms[w->room_count++]);
	}
	return 0;
}

static int patterns_make(struct reassign *r, struct filter ***out, struct err *err)
{
	*out = arena_array(r->arena, r->args->topics.count + 1, sizeof(struct filter *));
	for (unsigned i = 0; i < r->args->topics.count; i++) {
		(*out)[i] = filter_new(r->args->topics.items[i], err);
		if (!(*out)[i])
			return err->code;
	}
	return 0;
}

/* A mistyped pattern must not look like a broker that has been drained. */
static int patterns_check(const struct reassign *r, struct filter *const *patterns,
			  const struct metadata_response *metadata, struct err *err)
{
	for (unsigned i = 0; i < r->args->topics.count; i++) {
		bool is_found = false;

		for (int32_t t = 0; !is_found && t < metadata->topics_count; t++)
			is_found = filter_matches(patterns[i], metadata->topics[t].name);
		if (!is_found)
			return err_set(err, E_NOT_FOUND, "no topic matches '%s'",
				       r->args->topics.items[i]);
	}
	return 0;
}

static int plan_make(struct reassign *r, struct filter *const *patterns, struct err *err)
{
	struct metadata_index brokers;
	struct metadata_response *metadata;
	struct away w = {.r = r};
	size_t count = 0;
	int rc = ids_parse(r->arena, r->args->drain ? r->args->drain : r->args->to, &w.named, err);

	if (rc == 0)
		rc = ask_metadata(r, NULL, 0, &brokers, err); /* which brokers live */
	if (rc == 0)
		rc = ask_current(r, &w.current, err);
	if (rc == 0)
		rc = admin_metadata(r->client, NULL, 0, r->arena, &metadata, err);
	if (rc == 0)
		rc = patterns_check(r, patterns, metadata, err);
	if (rc != 0)
		return rc;
	w.metadata = metadata;
	rc = rooms_make(&w, err);
	for (int32_t t = 0; t < metadata->topics_count; t++)
		count += (size_t)metadata->topics[t].partitions_count;
	r->plan.parts = arena_array(r->arena, count + 1, sizeof(*r->plan.parts));
	for (int32_t t = 0; rc == 0 && t < metadata->topics_count; t++) {
		const struct metadata_response_topic *topic = &metadata->topics[t];

		if (!topic_is_meant(r, patterns, topic->name))
			continue;
		for (int32_t p = 0; rc == 0 && p < topic->partitions_count; p++)
			rc = part_place(&w, topic->name, &topic->partitions[p], err);
	}
	plan_sort(&r->plan);
	return rc;
}

int reassign_away(struct reassign *r, struct err *err)
{
	struct filter **patterns;
	int rc = patterns_make(r, &patterns, err);

	if (rc == 0)
		rc = plan_make(r, patterns, err);
	for (unsigned i = 0; i < r->args->topics.count; i++)
		filter_free(patterns[i]);
	if (rc < 0)
		return rc;
	if (r->args->dry_run) {
		plan_print(&(struct json_out){0}, NULL, &r->plan);
		print_byte('\n');
		return 0;
	}
	if (r->plan.part_count > 0)
		return reassign_execute(r, err);
	if (r->format == OUTPUT_TEXT)
		print_text("Nothing has to move.\n");
	return 0;
}
