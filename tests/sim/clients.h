/* The clients of a simulated cluster. All are on one host, each has connections of its own. */
#ifndef KAVKA_TESTS_SIM_CLIENTS_H
#define KAVKA_TESTS_SIM_CLIENTS_H

#include "sim/cluster.h"

#include "wire/batch.h"
#include "wire/codec.h"

#define SIM_TOPIC "numbers"
#define SIM_GROUP "readers"
#define SESSION_MS 3000 /* of group members, as configured in servers.c */
/* Timers count whole milliseconds. */
#define SESSION_MIN_US ((SESSION_MS - 1) * INT64_C(1000))
/* Records with keys, compacted now and then: one partition. */
#define KEYS_TOPIC "keys"
#define KEYS_COUNT 8
/* Its files are damaged: the checks after each step leave its logs alone. */
#define DAMAGED_TOPIC "damaged"
/* It loses committed records, so they leave it alone too. */
#define UNCLEAN_TOPIC "unclean"
/* It begins with three partitions and grows. */
#define SIM_PARTITIONS 5
#define SIM_PARTITIONS_FIRST 3
/* The first ones are idempotent; then come one of acks=all, one of acks=1 and one of acks=0 without
 * sequences; the last one is idempotent again, and writes to KEYS_TOPIC. */
#define SIM_PRODUCERS 7
#define SIM_IDEMPOTENT 3
#define SIM_PLAIN 3
#define SIM_KEYED 6
#define ASK_TIMEOUT_MS 4000
#define SIM_OFFSETS_PARTITIONS 2
#define SIM_TRANSACTIONS_PARTITIONS 2
#define SIM_DEAD_LETTERS "dlq." SIM_TOPIC
/* A group of several members. */
#define TEAM "team"
#define SIM_MEMBERS 4
#define TEAM_NAME_MAX 64

struct client {
	struct sim *sim;
	struct sim_shard *shard;
	struct channel *channels[SIM_NODES_MAX];
	struct str topic; /* that it looks after */
	/* what Metadata said last */
	int32_t partitions;             /* 0: no topic */
	int32_t leader[SIM_PARTITIONS]; /* -1: none */
	int32_t leader_epoch[SIM_PARTITIONS];
	bool is_refreshing;
};

void client_init(struct client *c, struct sim *s);
/* Asks node `to` (its index). `done` comes once; response NULL: there is none. `body` is borrowed
 * until this returns. */
void client_ask(struct client *c, unsigned to, enum api_key api, int16_t version, const void *body,
		void (*done)(void *owner, const void *response), void *owner);
/* The same without an answer; nothing happens if there is no connection yet. */
void client_tell(struct client *c, unsigned to, enum api_key api, int16_t version,
		 const void *body);
/* What the leader of a partition is asked for (client_wait() was 0). */
struct client_fetch {
	int32_t partition;
	int64_t offset;
	int32_t max_bytes;
	bool is_committed; /* read_committed */
};
void client_fetch(struct client *c, const struct client_fetch *f,
		  void (*done)(void *owner, const void *response), void *owner);
/* What it is given. */
struct client_produce {
	int32_t partition;
	int16_t acks, version;
	struct str transactional_id; /* null: none */
	struct slice records;
};
/* With acks=0 nothing answers. */
void client_produce(struct client *c, const struct client_produce *p,
		    void (*done)(void *owner, const void *response), void *owner);
/* Creates a topic, by any broker. */
void client_create_topic(struct client *c,
			 const struct create_topics_request_creatable_topic *topic,
			 void (*done)(void *owner, const void *response), void *owner);
/* Does the response to that say that it is there? NULL: no. */
bool client_has_created(const struct create_topics_response *m);
/* Brings the metadata up to date soon. */
void client_refresh(struct client *c);
/* Milliseconds after which it is to be looked again who leads a partition; 0: that is known. Asks
 * for metadata if there is hope. */
int64_t client_wait(struct client *c, int32_t partition);
/* Some node that a client may ask. */
unsigned client_any_broker(struct client *c);
/* The id of the broker that coordinates `key` according to the newest metadata; -1: none. */
int32_t client_coordinator(const struct sim *s, const char *internal_topic, const char *key);
/* Changes a config, by any broker. */
void client_configure(struct client *c, enum config_resource type, struct str name, struct str key,
		      struct str value, void (*done)(void *owner, const void *response),
		      void *owner);
/* Runs later, on the clients' host. */
void client_at(struct client *c, int64_t delay_ms, void (*run)(void *ctx), void *ctx);

/* producers.c */
void producers_start(struct sim *s);
/* Behind the last batch that each with sequences knows to be there. */
int64_t producers_acked(const struct sim *s, int32_t partition);
/* In peace: all that was sent has its answer. */
bool producers_are_idle(const struct sim *s, char *why, size_t why_len);
/* Numbers below it were sent, perhaps. */
int64_t producer_next(const struct sim *s, unsigned producer, int32_t partition);
/* consumers.c */
void consumer_start(struct sim *s);
int64_t consumer_position(const struct sim *s, int32_t partition);
int64_t consumer_acked(const struct sim *s, int32_t partition); /* committed; -1: nothing */
/* admin.c */
void admin_start(struct sim *s);
/* No record from here on was ever asked to be deleted. */
int64_t admin_deleted(const struct sim *s, int32_t partition);

/* mover.c */
void mover_start(struct sim *s);

/* records.c: gives the records of a log, from the first one on. They are not compressed. */
void records_each(struct sim *s, const struct partition *p,
		  void (*each)(void *ctx, const struct record *r), void *ctx);

/* keys.c: the log has the last value of each key, after any compaction */
void keys_check(struct sim *s, int32_t node, const struct partition *p);

/* members.c */
void members_start(struct sim *s);
/* All of one generation, which has every partition. */
bool members_are_settled(const struct sim *s, char *why, size_t why_len);

/* sharers.c: instead of all groups that follow */
void sharers_start(struct sim *s);
/* Nothing is left for them. */
bool sharers_are_settled(const struct sim *s, char *why, size_t why_len);
/* Notes what a partition of their dead letter queue has. */
void sharers_dead_letters(struct sim *s, const struct partition *p);
void sharers_end(struct sim *s);

/* subscribers.c */
void subscribers_start(struct sim *s);
/* All have reached the group's epoch, and every partition has an owner. */
bool subscribers_are_settled(const struct sim *s, char *why, size_t why_len);

/* team.c: what members were told. What was known when a request was sent: */
struct team_asked {
	int32_t newest; /* generation */
	int64_t acked[SIM_PARTITIONS];
};

void team_start(struct sim *s);
void team_asks(struct sim *s, struct team_asked *asked);
/* SyncGroup gave `who` these partitions (bits). */
void team_assigned(struct sim *s, int32_t generation, const char *who, unsigned owned);
void team_commits(struct sim *s, int32_t partition, int64_t offset);
void team_committed(struct sim *s, const struct team_asked *asked, int32_t generation,
		    int32_t partition, int64_t offset);
/* Where the group says that it is; -1: nowhere yet. */
void team_begins(struct sim *s, const struct team_asked *asked, int32_t partition, int64_t offset);
void team_delivered(struct sim *s, int32_t partition, int64_t offset);
int64_t team_delivered_end(const struct sim *s, int32_t partition);
int64_t team_acked(const struct sim *s, int32_t partition); /* -1: nothing committed */

/* transfers.h */
void transfers_start(struct sim *s);
/* In peace: no transaction is open, and all that is committed was read. */
bool transfers_are_settled(const struct sim *s, char *why, size_t why_len);
void transfers_end(struct sim *s);
/* A replica of "transfers" shows what was read of it, as far as both have come. */
void auditor_check(struct sim *s, int32_t node, const struct partition *p);

/* committers.c */
void committers_start(struct sim *s);

/* scenarios.c: both advance the simulation, in which nothing may fail meanwhile */
/* Before any other client: AddOffsetsToTxn succeeds although the offsets topic does not exist. */
void scenario_first_offsets(struct sim *s);
/* In a settled cluster: a coordinator with lagging metadata is deposed, has its marker fenced, and
 * is elected again. It must complete the transaction. */
void scenario_fenced_marker(struct sim *s);
/* In a settled cluster with a static quorum: an unclean election keeps every acknowledged record
 * that a live replica has. One node stays down. */
void scenario_unclean_election(struct sim *s);

/* damage.c: in a settled cluster; advances the simulation */
void scenario_damage(struct sim *s, bool is_compacted, bool lowers_offset);
/* Disk faults and an operator's steps, in random order. Nothing may follow it. */
void scenario_any_order(struct sim *s);

/* retries.c: in a settled cluster; advances the simulation. Nothing may follow it. */
void scenario_retries(struct sim *s);

/* recovery.c: to be called once the faults have stopped. */
void scenario_lost_majority(struct sim *s);

/* tiering.c: instead of all other clients */
void tiering_start(struct sim *s);
/* In peace; advances the simulation. */
void tiering_end(struct sim *s);

/* promises.c: what producers without sequences may count on */
void promises_start(struct sim *s);
void promises_acked(struct sim *s, int32_t partition, unsigned producer, int64_t number,
		    int32_t epoch);
void promises_read(struct sim *s, int32_t partition, int64_t offset, unsigned producer,
		   int64_t number);
void promises_end(struct sim *s);

/* checks.c: what clients were told and what they saw. Record `number` of a producer in a partition
 * is at `offset`. */
void checks_acked(struct sim *s, int32_t partition, int64_t offset, unsigned producer,
		  int64_t number);
/* Nothing below `floor` may be lost; whatever is behind it may. */
void checks_lost(struct sim *s, int32_t partition, int64_t floor);
void checks_read(struct sim *s, int32_t partition, int64_t offset, unsigned producer,
		 int64_t number);
/* The newest epoch that a partition was ever led in; 0: none. */
int32_t checks_epoch(const struct sim *s, const char *topic, int32_t partition);
/* A node's replica, if it leads the partition; else NULL. */
const struct partition *checks_leader_on(const struct sim *s, unsigned node, const char *topic,
					 int32_t partition);
/* The epoch that a node leads it in; -1: it does not. */
int32_t checks_epoch_on(const struct sim *s, unsigned node, const char *topic, int32_t partition);
/* Whether that broker leads the group's partition in its newest epoch. A deposed coordinator that
 * has not learnt of it yet answers from its old state, as Apache Kafka's does. */
bool checks_is_coordinator(const struct sim *s, int32_t node_id, const char *group);
/* Whether a node serves the groups of a partition. While it loads them it answers all heartbeats
 * well, also those of members that are long gone. */
bool checks_serves_groups(const struct sim *s, unsigned node, int32_t partition);

#endif
