/* The inside of the controller: what its files share. */
#ifndef KAVKA_BROKER_CONTROLLER_CONTROLLER_INT_H
#define KAVKA_BROKER_CONTROLLER_CONTROLLER_INT_H

#include "controller/controller.h"

#include "base/list.h"
#include "base/map.h"
#include "base/rng.h"
#include "metadata/delta.h"
#include "metadata/features.h"
#include "metadata/snapshot.h"

/* One operation of the user makes no more records than this. */
#define RECORDS_PER_USER_OP_MAX 10000
/* A batch of an operation that need not be atomic is closed at this. */
#define RECORDS_PER_BATCH_MAX 10000
#define PARTITIONS_PER_REQUEST_MAX 10000
/* The records of a request go into one batch, and each replica takes 4 bytes at least. */
#define REPLICAS_PER_REQUEST_MAX (METADATA_BATCH_BYTES_MAX / 4)

/* What is known of a broker beside its registration: never in a record. */
struct broker_track {
	int32_t id;
	int64_t contact_us;      /* last heartbeat */
	int64_t metadata_offset; /* that the broker has applied; -1 unknown */
	int64_t shutdown_offset; /* of the records that moved its leaderships away; -1 none */
	/* unclean.c */
	struct broker_heartbeat_request_log_end *log_ends; /* of the last heartbeat, sorted */
	size_t log_end_count;
	bool cannot_report;
	struct election_wait {
		bool is_active;   /* since the last retry */
		int64_t until_us; /* 0: not set */
	} report_wait, return_wait;
};

/* An image whose last record is not committed yet. */
struct pending_image {
	struct list_node link;
	int64_t last_offset;
	const struct image *image;
};

struct op_queue {
	struct controller_op *first, **end;
};

struct controller {
	struct controller_options options;
	struct env *env;
	struct raft *raft;
	const struct config *config;
	struct rng rng;
	struct uuid incarnation_id; /* of this process */

	bool is_active;
	int32_t active_epoch;
	struct image_delta uncommitted; /* everything appended */
	const struct image *last;       /* the same as of the last append */
	const struct image *committed; /* newest committed outside of a metadata transaction */
	bool has_new_image;
	int64_t uncommitted_end; /* offset after what it has */
	int64_t record_bytes; /* loaded and appended so far */
	int32_t loaded_epoch; /* of the last batch that was loaded */
	int64_t loaded_ms;
	struct list_node pending; /* images, ascending offsets */
	struct op_queue waiting;  /* ascending commit_offset */
	struct op_queue done;
	struct op_queue deferred;   /* until controller_resume() */
	int64_t retry_elections_us; /* INT64_MAX: no election waits */

	int64_t disk_end;        /* of the log at startup */
	int64_t unfenced_ms;     /* of this node's broker, beyond disk_end and in loaded_epoch */
	int64_t unfenced_max_ms; /* the longest of all epochs */

	struct broker_track *tracks;
	size_t track_count, track_cap;

	int64_t next_no_op_us, next_balance_us, next_unclean_us, next_sweep_us;
	int64_t last_tick_us; /* 0: none since it took over */
};

/* controller_load.c: replays what is committed and not loaded yet. */
MUST_USE int controller_load(struct controller *c, struct err *err);
/* Takes the image: it is the newest one that is committed. */
void controller_commit_image(struct controller *c, const struct image *image);

/* The records of one operation on their way into the log; each is replayed into the uncommitted
 * state at once. */
struct change {
	struct controller *c;
	struct arena *arena; /* of the operation: for records and answers */
	bool is_atomic;
	bool is_discarded; /* validate only: nothing shall stay */
	bool is_deferred;  /* it has added no record, and is to run again */
	struct batch_builder batch;
	struct out scratch;
	int64_t timestamp_ms;
	int32_t record_count;
	int64_t last_offset; /* of what was appended, -1 */
	int rc;              /* first failure */
	struct err err;
};

/* Runs the deferred operations again. */
void controller_resume(struct controller *c);
/* Runs `work` as a change of the controller's own. */
MUST_USE int controller_change(struct controller *c, bool is_atomic,
			       void (*work)(struct change *ch), struct err *err);
/* Adds a record (the generated struct). Failures are kept for the end. */
void change_add(struct change *ch, const struct message_desc *desc, int16_t version,
		const void *record);
/* The offset that the next record will have. */
int64_t change_next_offset(const struct change *ch);
static inline const struct image *uncommitted(const struct change *ch)
{
	return delta_image(&ch->c->uncommitted);
}
static inline int metadata_version(const struct change *ch)
{
	return image_metadata_version(uncommitted(ch));
}
bool elr_enabled(const struct image *image);
/* Texts of one answer take no more than this; then there are none. A short request can ask for many
 * of them, each with a long name in it. */
#define OP_TEXT_BYTES_MAX (64 * 1024 * 1024)
/* A text in the operation's arena. */
#define op_text(op, ...) \
	((op)->arena->total_bytes > OP_TEXT_BYTES_MAX \
		 ? STR_NULL \
		 : str_of(arena_printf((op)->arena, __VA_ARGS__)))

/* Something that a request names, and how often. */
struct named {
	struct map_node node;
	int32_t count;
	void *state; /* the caller's */
};
/* Counts it in `m`. Finds it without a look at all the others. The key must stay until map_fini().
 */
struct named *named_count(struct map *m, struct arena *a, const void *key, size_t key_len);

/* Why one part of a request was not done, as it goes into the answer. */
struct refusal {
	enum kafka_error error;
	struct str text;
};
#define REFUSED(code, ...) ((struct refusal){(code), op_text(op, __VA_ARGS__)})
#define ACCEPTED ((struct refusal){KERR_NONE, STR_NULL})

/* ---- brokers.c ------------------------------------------------------------------------------- */

void brokers_register_controller(struct change *ch);
struct broker_track *track_of(struct controller *c, int32_t id);
void brokers_activate(struct controller *c);
void brokers_clear_tracks(struct controller *c);
/* Fences the brokers whose sessions have ended. */
void brokers_fence_stale(struct change *ch);
/* When the next session ends unless its broker is heard of; INT64_MAX: there is none. */
int64_t brokers_expiry_us(struct controller *c);
/* This node heard nobody for so long, by its own fault. */
void brokers_excuse(struct controller *c, int64_t silence_us);
bool broker_has_uncordoned_dir(const struct image_broker *b);
/* Whether placement may choose it: not during a controlled shutdown, but again once it has stopped,
 * although its registration keeps the flag until it returns. */
bool broker_takes_replicas(const struct image_broker *b);
/* The directory that a new replica on that broker gets in its record. */
struct uuid broker_new_dir(const struct image *image, int32_t broker_id);

/* ---- topics.c -------------------------------------------------------------------------------- */

struct refusal topic_check_name(struct controller_op *op, struct str name);

/* ---- partitions.c ---------------------------------------------------------------------------- */

enum election {
	ELECT_PREFERRED,
	ELECT_ONLINE,
	ELECT_UNCLEAN,
};

/* What a partition shall become; `targets` start as what it is. */
struct partition_change {
	struct change *ch;
	const struct image_topic *topic;
	const struct image_partition *partition;
	enum election election;
	struct node_list isr, replicas, adding, removing;
	const struct uuid *directories; /* NULL: unchanged; else as many as replicas */
	int8_t recovery;                /* -1: unchanged */
	/* Who may lead beside the active brokers, and who not although active. NO_NODE: nobody. */
	int32_t extra_leader, barred_leader, unclean_broker;
	bool is_dry_run; /* no record is added */
	/* results */
	int32_t leader;
	bool is_unclean;
	bool awaits_report; /* an unclean election has to be repeated */
	bool completes_reassignment;
};

void partition_change_init(struct partition_change *p, struct change *ch,
			   const struct image_topic *topic,
			   const struct image_partition *partition);
/* Works out leader, ISR and ELR and adds the record; false if nothing changes. */
bool partition_change_add(struct partition_change *p);
/* Whether that replica's broker may lead, and its directory is online. */
bool partition_replica_is_online(const struct partition_change *p, int32_t id);
/* The same, or the replica has withdrawn (replica/withdrawal.h). */
bool partition_replica_is_live(const struct partition_change *p, int32_t id);
/* Asserts what every record of a partition keeps to: who leads and who is in sync has a replica. */
void partition_check(struct node_list replicas, struct node_list isr, int32_t leader);

int id_cmp(const void *a, const void *b); /* for qsort() */
/* `list` without those in `gone`. */
struct node_list node_list_minus(struct arena *a, struct node_list list, struct node_list gone);
struct node_list node_list_without(struct arena *a, struct node_list list, int32_t id);
struct node_list node_list_copy(struct arena *a, const int32_t *ids, uint32_t count);

/* Takes `remove` out of ISRs and leaderships (fencing, shutdown; NO_NODE: nobody), lets `add` lead
 * what has no leader, and with `unclean` takes that one out of the ELRs as well. */
void partitions_move_leaders(struct change *ch, int32_t remove, int32_t add, int32_t unclean);
/* Those with a replica of that broker in that directory. */
void partitions_leave_dir(struct change *ch, int32_t broker_id, struct uuid dir);
/* Moves leaderships back to the preferred replicas, at most `max`; true if there are more. */
bool partitions_balance(struct change *ch, int max);
/* Elects whoever is there for partitions without a leader whose topic allows unclean elections. */
bool partitions_elect_unclean(struct change *ch, int max);
/* Repeats the election of every leaderless partition. */
void partitions_elect_leaderless(struct change *ch);
/* min.insync.replicas of a topic ("": of all) is another one, or the feature was switched: nobody
 * is eligible any more, but where nobody is in sync. There the eligible ones, or who led last, are
 * the only ones that can lead, nothing was acknowledged since, and Apache's ClearElrRecord alone
 * would leave the partition without a leader for good. */
void partitions_clear_elr(struct change *ch, struct str topic);
bool partitions_lead_any(const struct image *image, int32_t broker_id);
/* The effective min.insync.replicas and unclean.leader.election.enable of a topic. */
int32_t topic_min_isr(const struct change *ch, const struct image_topic *topic);
bool topic_unclean_election(const struct change *ch, struct str topic);

/* ---- unclean.c ------------------------------------------------------------------------------- */

void unclean_note_heartbeat(struct controller *c, const struct broker_heartbeat_request *r);
/* A live replica's report for the partition's present state; NULL: none. */
const struct broker_heartbeat_request_log_end *unclean_log_end(const struct partition_change *p,
							       int32_t broker_id);
/* Returns the replica to elect, or NO_LEADER while the election waits. `default_id` is Apache
 * Kafka's choice: the last known leader, or the first online replica. */
int32_t unclean_choose(struct partition_change *p, int32_t default_id, bool is_last_leader);
/* The same for a last leader that is still in the ISR: it wins unless it reports a short log. */
int32_t unclean_choose_if_short(struct partition_change *p, int32_t leader_id);
/* Repeats the elections that wait. Due at c->retry_elections_us. */
void unclean_retry(struct controller *c);

/* ---- placement.c ----------------------------------------------------------------------------- */

/* Places `count` partitions of `factor` replicas: gives count * factor ids. Fails with Kafka's
 * text.
 */
MUST_USE int placement_place(struct change *ch, int32_t count, int32_t factor, int32_t **out,
			     struct err *err);
/* Checks the replicas that somebody wishes for one partition; `factor` -1: any number of them. */
struct refusal placement_check(struct change *ch, struct controller_op *op, const int32_t *ids,
			       int32_t count, int32_t factor);

/* ---- tokens.c -------------------------------------------------------------------------------- */

/* Removes delegation tokens that have expired. */
void tokens_sweep(struct change *ch);

/* ---- Operations: the rows CONTROLLER_API of shard/apis.def ----------------------------------- */

#define API(api, needs, handler)
#define QUORUM_API(api, needs, handler)
#define CONTROLLER_API(api, needs, handler, run, fail, is_atomic) \
	void run(struct change *ch, struct controller_op *op); \
	void fail(struct controller_op *op, enum kafka_error error, struct str text);
#include "shard/apis.def"

#endif
