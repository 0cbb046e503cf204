/* Inside the simulated clusters: whole brokers and controllers of several nodes in one process. The
 * broker's own code runs from the handlers of requests downwards; what broker/server does around it
 * is done by these files:
 *
 *	shards.c	the shard's door (tasks, timers) and a node's env, on the world's clock
 *	links.c		the channel's door and the other end of it: connections, requests, answers
 *	servers.c	a node's life: formatting, start, images to the shards, ends
 *	dirs.c		its log directories: checkpoints, failures, snapshots
 *	clients.c	what clients have in common: finding leaders, asking
 *	producers.c	writing numbered records; consumers.c: reading them, committing
 *	admin.c		an operator, and one for the quorum; mover.c: one who moves partitions
 *	keys.c		what is left of records with keys
 *	members.c	a group of several; team.c: what they may count on
 *	transfers.h	transactions on a compacted topic; committers.c: committed offsets
 *	scenarios.c	scripted sequences before and after the random workload
 *	damage.c	the scenario in which replicas are damaged and repaired
 *	recovery.c	the scenario in which the quorum loses its majority
 *	retries.c	the scenario in which pipelining producers meet full disks
 *	tiering.c	the clients of sim_tiered; store.c: its object store
 *	promises.c	what producers without sequences may count on
 *	committed.c	what is committed: the same everywhere, for ever
 *	checks.c	what else must hold after every step, and in the end
 *	cluster.c	what happens
 *
 * A life is one run of a process. When it is over nothing of it is freed, as nothing of it runs
 * again: each seed has a process of its own, whose end frees everything. */
#ifndef KAVKA_TESTS_SIM_CLUSTER_H
#define KAVKA_TESTS_SIM_CLUSTER_H

#include "sim/disk.h"
#include "sim/run.h"
#include "sim/world.h"

#include "base/list.h"
#include "base/mem.h"
#include "config/config.h"
#include "control_plane/control.h"
#include "group/group.h"
#include "log/log_dir.h"
#include "metadata/image.h"
#include "metrics/metrics.h"
#include "replica/replica.h"
#include "replica/throttle.h"
#include "request/request.h"
#include "shard/channel.h"
#include "shard/shard.h"
#include "share/coordinator.h"
#include "share/partitions.h"
#include "share/persister.h"
#include "txn/txn.h"

#define SIM_NODES_MAX 5
#define SIM_SHARDS_MAX 2
#define SIM_DIRS_MAX 2
#define SIM_DIR_PATH_MAX 32
#define SIM_CLUSTER_ID "c2ltdWxhdGVkLWNsdXN0ZQ"
/* A listener's port: which of the two, and of which node. */
#define SIM_BROKER_PORT 9000
#define SIM_CONTROLLER_PORT 9500

/* What a seed's machines do when they fail, and so what is promised. */
enum sim_power {
	POWER_STAYS,   /* processes die, what they wrote stays */
	POWER_ONE,     /* one at a time loses power, once all were well: nothing is lost */
	POWER_FLUSHED, /* any of them at any time, in one rack or with flush.messages=1: no loss */
	POWER_ANY,     /* any of them at any time: what is not synced may be lost */
	POWER_SOLE,    /* any of them at any time, with one replica each: nothing is lost */
	POWER_SHRUNK,  /* a rack that the others have left alone in every ISR: nothing is lost */
};

/* What the brokers declare as broker.rack. */
enum sim_racks {
	RACKS_DISTINCT,
	RACKS_TWO, /* nodes 1 and 2 share one */
	RACKS_ONE,
	RACKS_NONE,
};

struct sim;
struct life;

struct sim_shard {
	struct shard shard; /* first */
	struct life *life;
	struct task *first, **last; /* posted */
	bool is_posted;             /* a turn is planned */
	int64_t armed_us;           /* when they are looked at; INT64_MAX: not */
	struct timer tick_timer;
};

struct sim_node {
	struct sim *sim;
	unsigned index; /* in the world; its id is one more */
	struct env_ops ops;
	struct env env;
	struct sim_disk *disk;
	struct config *config;
	struct uuid directory_ids[SIM_DIRS_MAX]; /* the first one has the metadata log */
	struct uuid snapshot_ids[SIM_DIRS_MAX];
	bool is_broker, is_controller;
	struct life *life;       /* NULL: down */
	bool was_clean;          /* it was shut down in good order, in all directories */
	bool is_full, is_hung;   /* its disks: only the reserve is free; no work ends */
	int64_t clock_offset_us; /* of its wall clock */
	int64_t up_at_us;        /* when it is started again */
};

struct life {
	struct sim_node *node;
	bool is_over;
	bool is_doomed; /* ends after this event */
	const char *why;
	struct broker broker;
	struct shard *shard_list[SIM_SHARDS_MAX];
	struct sim_shard shards[SIM_SHARDS_MAX];
	struct replica_throttles throttles;
	struct log_dir *dirs[SIM_DIRS_MAX];
	unsigned dirs_offline; /* bits */
	struct control *control;
	const struct image *latest;
	bool is_caught_up, is_unfenced, is_open, is_running;
	_Atomic bool disk_is_outdated;
	bool is_unclean; /* it follows a crash, and has not seen its own registration yet */
	bool is_lagging; /* new images are withheld from its shards */
	bool is_stopping;
	bool ends_badly; /* when it has stopped: a directory cannot be written, the power goes */
	unsigned applying;
	unsigned next_shard; /* for the next connection */
	struct timer checkpoint_timer;
};

/* One TCP connection. */
struct sim_conn {
	struct list_node link;   /* of the sim's */
	struct channel *channel; /* NULL: the asker has given it up */
	struct life *client, *server;
	struct sim_shard *on; /* the server's shard */
	bool is_controller;   /* the listener */
	bool is_stuck;        /* something was lost: nothing more comes through */
	bool is_dead;
	int64_t begun_us;
	int64_t to_us, back_us;    /* when the last one arrives, each way */
	struct list_node requests; /* at the server, in their order */
	struct list_node watchers; /* at the server: told when the asker has gone */
};

struct producer;
struct consumer;
struct admin;
struct mover;
struct checks;
struct promises;
struct member;
struct team;
struct transfers;
struct transactors;
struct auditor;

struct sim {
	struct world world;
	unsigned nodes, brokers, controllers;
	unsigned shards, dirs;                   /* of each node */
	struct sim_node node[SIM_NODES_MAX + 1]; /* the last one: where the clients are */
	struct list_node conns;
	bool is_peaceful;
	bool is_dynamic; /* the quorum: its voters can be changed */
	enum sim_power power;
	enum sim_racks racks;
	bool has_small_segments; /* of the topic that is written */
	bool opens_slowly;       /* new partitions, one at a time */
	bool has_lag;            /* of single brokers' metadata, and of verifications */
	bool begins_with_txn;    /* scenario_first_offsets() */
	bool ends_with_damage;   /* scenario_damage(); its brokers scrub throughout */
	bool loses_majority;     /* scenario_lost_majority() */
	bool has_auto_join;      /* after that scenario, in a dynamic quorum */
	bool has_litter;         /* in the log directories: what is no partition */
	bool has_elr;            /* eligible leader replicas, all the time */
	bool switches_elr;       /* an operator does */
	bool is_old;             /* metadata of 3.6, which do not say in which directory a log is */
	bool shares_records;     /* the program is sim_share */
	bool is_hurt;            /* POWER_ONE: one has died, and not all are well again */
	int16_t replication_factor;
	struct sim_node *rolled; /* it began a segment in the last step; or NULL */
	/* POWER_SHRUNK: the other racks stay down until this broker's has lost power; or NULL */
	struct sim_node *survivor;
	int64_t survivor_chosen_us, survivor_alone_us; /* the latter -1: it is not alone */
	uint32_t disk_fault, fsync_fault, reset; /* chances in a million */
	uint64_t work_us_max;
	int64_t sync_us; /* what each sync adds to a work */
	int32_t partitions; /* that the operator wants SIM_TOPIC to have, by now */
	/* Unless NULL, any topic may lose records: other clients and their checks are stopped. */
	const struct client *sole_client;
	struct producer *producers;
	struct consumer *consumers;
	struct admin *admin;
	struct mover *mover;
	struct checks *checks;
	struct committed *committed;
	struct promises *promises;
	struct member *members;
	struct team *team;
	struct subscribers *subscribers; /* NULL: with POWER_ANY there are none */
	struct transfers *transfers;     /* the same */
	struct transactors *transactors; /* NULL until their topic exists */
	struct auditor *auditor;         /* the same */
	struct sharers *sharers;         /* sim_share only, which has no other groups */
	struct remote_store *store;      /* sim_tiered only, which has no other clients */
	struct tiering *tiering;
	bool refuses_uploads, loses_remote_metadata;
	uint64_t transactions;           /* committed */
	uint64_t crashes, losses, stops, elections, produced, consumed, delivered, commits, changes,
		voter_changes;
};

void sim_fail(struct sim *s, const char *fmt, ...) __attribute__((noreturn, format(printf, 2, 3)));
/* Runs later, unless the life is over by then. After it the life is looked at. */
void life_at(struct life *l, int64_t at_us, void (*run)(void *ctx), void *ctx);
static inline int64_t sim_now_us(const struct sim *s)
{
	return world_now_us(&s->world);
}
static inline struct sim_shard *sim_shard(struct shard *s)
{
	return CONTAINER_OF(s, struct sim_shard, shard);
}

/* shards.c */
void sim_shard_init(struct sim_shard *s, struct life *l, unsigned index);
void sim_node_env(struct sim_node *n);

/* links.c */
void links_end(struct life *l, bool is_silent); /* the process is gone */

/* servers.c */
void sim_node_init(struct sim *s, unsigned index, bool is_broker, bool is_controller);
unsigned sim_node_rack(const struct sim_node *n); /* 0: it declares none */
void sim_node_configure(struct sim_node *n); /* for its next start */
void sim_node_format(struct sim_node *n);
void sim_node_start(struct sim_node *n);
void sim_node_stop(struct sim_node *n); /* in good order; takes a while */
/* The same, but the last directory cannot be written in the end, and then the power goes. */
void sim_node_stop_badly(struct sim_node *n);
/* The process dies; with `has_power` the disk keeps what it was given. */
void sim_node_crash(struct sim_node *n, bool has_power, const char *why);
/* Withholds new metadata from a running broker's shards for some seconds. */
void sim_node_lag(struct sim_node *n);
void life_lag(struct life *l, int64_t lag_ms);
void life_doom(struct life *l, const char *why);

/* dirs.c */
void sim_dir_path(unsigned dir, char path[SIM_DIR_PATH_MAX]);
MUST_USE int sim_dirs_format(struct sim_node *n, struct err *err);
MUST_USE int life_open_dirs(struct life *l, struct err *err);
/* Copies all log directories at one instant, and later puts that copy back on the stopped node. */
void sim_dirs_snapshot(struct sim_node *n);
void sim_dirs_restore(struct sim_node *n);
/* Gives the stopped node empty, formatted disks. A controller keeps its metadata log. */
void sim_dirs_wipe(struct sim_node *n);
/* The stopped node must refuse to start while its last directory is an empty mount point. */
void sim_dirs_start_unmounted(struct sim_node *n);
/* Writes the checkpoints of one directory; false: it failed. */
MUST_USE bool life_checkpoint(struct life *l, unsigned dir);
/* Writes the checkpoints if replicas have left: one that comes back is another log. broker/server
 * does so a moment later, here no crash comes between. */
void life_checkpoint_left(struct life *l, const struct image *before, const struct image *after);
void life_dir_failed(struct life *l, unsigned dir, const char *why);

/* store.c */
struct remote_store *sim_store_new(struct sim *s);
int64_t sim_store_bytes(struct remote_store *store); /* of all segments */
bool sim_store_has_older(struct remote_store *store, int64_t uploaded_us);

/* clients.c and the others: on the last node */
void clients_start(struct sim *s);

/* committed.c: what any node calls committed is the same everywhere, for ever */
void committed_init(struct sim *s);
void committed_step(struct life *l); /* metadata */
void committed_look(struct life *l, const struct partition *p);
/* Nodes lose their power: what not all replicas have on the disk may be lost. */
void committed_lose(struct sim *s);

/* checks.c */
/* The newest that a node has; NULL: none has any. */
const struct image *checks_newest_image(const struct sim *s);
void checks_init(struct sim *s);
void checks_step(struct life *l);
/* A broker that registers after a crash may have lost records, so it is no longer eligible. */
void checks_registration(struct life *l, const struct image *image);
/* A node has newer metadata; `before` NULL: the first ones. */
void checks_image(struct sim *s, const struct image *before, const struct image *image);
/* Whether all nodes are up and all replicas in sync, as far as the newest metadata say. */
bool checks_are_whole(struct sim *s);
/* Whoever is alone in the ISR of a partition; NULL: nobody. */
struct sim_node *checks_last_in_sync(struct sim *s);
/* Whether it knows that no replica in another rack is in any ISR that it is in. */
bool checks_is_alone(struct sim *s, const struct sim_node *n);
/* Whether all nodes are up. */
bool checks_are_up(const struct sim *s);
/* Whether the newest metadata have it fenced, or do not know it. */
bool checks_are_fenced(struct sim *s, const struct sim_node *n);
/* Whether everything is as it should be when nothing fails. */
bool checks_settled(struct sim *s, char *why, size_t why_len);
void checks_end(struct sim *s);

#endif
