/* A shard as the rest of the broker sees it: one thread, one loop, its connections and partitions.
 *
 * Everything a shard owns is touched by its thread only. Who needs something of another shard calls
 * a function there with shard_call(). broker/server makes the shards; handlers, replicas and
 * coordinators use this door.
 *
 * Ownership of a partition is fixed: shard_owner() is a function of topic id and partition index.
 * Shard 0 has none, nor clients: it runs the control plane (raft, controller, metadata loader,
 * producer id blocks), accepts connections, and serves those of the controllers' listeners. A
 * thousand partitions that are opened at once must not keep the quorum waiting. */
#ifndef KAVKA_BROKER_SHARD_SHARD_H
#define KAVKA_BROKER_SHARD_SHARD_H

#include "base/arena.h"
#include "base/env.h"
#include "base/timers.h"
#include "base/uuid.h"

struct shard;
struct image;			/* metadata/image.h: immutable, replaced as a whole */
struct replica_set;		/* replica/replica.h: the partitions of this shard */
struct group_coordinator;	/* group/group.h: the groups whose partitions this shard owns */
struct txn_coordinator;         /* txn/txn.h: the same for transactions */
struct control;                 /* control_plane/control.h: the control plane, shard 0 only */
struct config;			/* config/config.h: the broker's configs, immutable snapshot */
struct config_changes;
struct authorizer; /* security/authorizer.h */
struct acls;
struct err;
struct metrics;
struct txn_checks;
struct share_persister;         /* share/persister.h */
struct dead_letter_sender;      /* share/dead_letters.h */
struct share_coordinator;       /* share/coordinator.h: the state of share groups */
struct share_partitions;        /* share/partitions.h: what share groups read here */
struct fetch_sessions;		/* session/fetch_session.h */
struct share_sessions;
struct telemetry;		/* api/telemetry.h */
struct dir_batch;		/* control_plane/assign_dirs.h */
struct alter_isr;		/* control_plane/alter_isr.h */
struct remote;			/* remote/remote.h */
struct quotas;			/* request/quotas.h */

/* Keys of APIs are below. */
#define SHARD_APIS 128

/* A message to a shard. The sender owns the memory; `run` is called once on the target's thread. */
struct task {
	struct task *next;	/* the queue's */
	void (*run)(struct task *task, struct shard *on);
};

/* Fixed after start, except where said. */
struct broker {
	struct shard **shards;
	unsigned shard_count;
	int32_t node_id;
	struct uuid cluster_id;
	const char *cluster_id_text;
	int64_t started_ms;
	struct quotas *quotas;	/* any thread; NULL: nobody is throttled */
	struct authorizer *authorizer; /* NULL: everybody may do everything */
	struct login_tokens *login_tokens; /* any thread: what this node logs in with at others */
	/* Any shard: can the listeners go from one config to the next? E_INVALID: why not. NULL:
	 * there are none. */
	int (*check_listeners)(const struct broker *broker, const struct config *now,
			       const struct config *next, const struct config_changes *changes,
			       struct err *err);
	/* any thread, atomic: what is finalized of kraft.version, which is not in the metadata */
	_Atomic int16_t kraft_version;
	/* any thread, atomic: what the active controller supports, see control_versions() */
	_Atomic uint32_t controller_versions[SHARD_APIS];
	/* any thread, atomic: the shutdown has begun */
	_Atomic bool is_stopping;
	/* any thread, atomic: see server/login_probe.h */
	_Atomic bool has_login_failure;
};

struct shard {
	struct broker *broker;		/* any thread: see there */
	unsigned index;			/* fixed */
	_Atomic unsigned conn_count;    /* any thread may read it */
	/* shard only from here */
	struct env *env;
	struct timers timers;		/* on the monotonic clock */
	const struct image *image;	/* current metadata; same from begin to end of an event */
	bool is_image_stale; /* a controller has not caught up yet: `image` grants no access */
	const struct acls *acls;        /* those of the image; NULL: none yet, or no authorizer */
	/* While the image is stale, on shard 0: the ACLs and SCRAM credentials at the end of the
	 * local log. They admit only the Raft requests that a quorum needs to form. May be NULL. */
	const struct acls *quorum_acls;
	const struct image *quorum_credentials;
	const struct config *config;	/* current broker configs */
	struct metrics *metrics;	/* metrics/metrics.h: this shard's counters */
	struct client_table *clients;      /* clients/client_table.h; NULL without listeners */
	struct login_table *failed_logins; /* clients/login_table.h; likewise */
	struct replica_set *replicas;
	struct history *history; /* shard/history.h; may be NULL in tests */
	struct group_coordinator *groups;
	struct txn_coordinator *txns;
	struct share_coordinator *share_states;
	struct remote *remote;		/* NULL: tiered storage is off */
	struct control *control;	/* NULL but on shard 0 */
	/* made when first used; the server frees them */
	struct fetch_sessions *fetch_sessions;
	struct txn_checks *txn_checks; /* txn/verify.h */
	struct share_persister *share_persister;
	struct dead_letter_sender *dead_letter_sender;
	struct share_partitions *share_partitions;
	struct share_sessions *share_sessions; /* session/share_session.h */
	struct telemetry *telemetry;
	struct dir_batch *dir_batch;	/* assign_dirs.h: being gathered in this turn */
	struct alter_isr *alter_isr;
};

/* Any thread. Tasks from one sender run in the order they were posted; none from inside the call
 * that posts it. */
void shard_post(struct shard *to, struct task *task);

/* What calls took, all of them together. */
struct call_times {
	int64_t work_us;  /* that `there` ran, without what it waited for */
	int64_t queue_us; /* until `there` began, of the one that waited longest */
};

/* A function that is called on another shard, and its way back. The caller keeps the memory until
 * `back` begins; what it owns beside this struct may be read and written by `there`, as nobody else
 * touches it meanwhile. To call several shards at once, make a call for each. */
struct shard_call {
	/* When it ends the call returns, or when nobody there holds it any more. */
	void (*there)(struct shard_call *call, struct shard *on);
	void (*back)(struct shard_call *call);	/* on the shard that called; may free the call */
	/* Takes over what `there` allocated in `arena`, before `back` begins. */
	struct arena *keeper;
	/* Gets what it took before `back` begins; NULL: nobody asks. */
	struct call_times *times;

	struct arena arena;	/* NULL as keeper: not to be used */
	struct shard *from, *to;
	unsigned hold_count;
	int64_t took_us, queued_us;
	struct task task;
};

/* `there` runs as a task, also if both shards are one, and `back` never before it has ended: no
 * caller is called back from inside its own call. Calls from one shard to another keep their order.
 * `to` may start a call on behalf of `from`, which has handed it over; that one has no order. */
void shard_call(struct shard *from, struct shard *to, struct shard_call *call);
/* For `there`, if something has to be waited for: the call stays until each hold is released, on
 * the same shard. */
void shard_hold(struct shard_call *call);
void shard_release(struct shard_call *call);

/* Shard only. */
static inline void shard_timer_start(struct shard *s, struct timer *timer, int64_t delay_ms)
{
	timer_start(&s->timers, timer, delay_ms);
}
static inline void shard_timer_stop(struct shard *s, struct timer *timer)
{
	timer_stop(&s->timers, timer);
}

/* Any thread. */
struct shard *shard_owner(struct broker *b, struct uuid topic_id, int32_t partition);
static inline struct shard *shard_control(struct broker *b)
{
	return b->shards[0];
}

#endif
