/* Fetch sessions (KIP-227): the broker remembers a client's partitions between requests, so that
 * incremental requests and responses carry only the changes.
 *
 * A session lives on the shard of the connection that opened it, and its id encodes that shard:
 * requests from connections of other shards are forwarded. Each shard has its share of
 * max.incremental.fetch.session.cache.slots, as the shards of Apache Kafka's cache do.
 *
 * A sessionless Fetch gets a session with id 0. That ends with the Fetch, unless the connection
 * keeps it for its next one as an implicit session, which takes no slot and is unknown to the
 * client.
 *
 * The partitions of a session belong to other shards, their owners. For each owner the session has
 * a `struct fetch_part`, which reads them for a Fetch (api/fetch_read.c), and keeps a waiter on
 * each of its partitions between requests too. So it knows which partitions have changed, and the
 * cost of a request depends on the changes, not on the size of the session.
 *
 * One Fetch at a time uses the session; later ones wait for its response. A session that is removed
 * meanwhile is closed when that Fetch completes.
 *
 * Source: server/.../FetchSession.java, FetchSessionCacheShard.java */
#ifndef KAVKA_BROKER_SESSION_FETCH_SESSION_H
#define KAVKA_BROKER_SESSION_FETCH_SESSION_H

#include "base/list.h"
#include "base/map.h"
#include "base/uuid.h"
#include "replica/replica.h"
#include "request/request.h"
#include "wire/errors.h"
#include "wire/messages.h"

#include <stdbool.h>

#define FETCH_SESSION_NONE 0
#define FETCH_EPOCH_INITIAL 0
#define FETCH_EPOCH_FINAL (-1)
/* A session that was idle for this long may be evicted by any new one. */
#define FETCH_SESSION_EVICTION_MS 120000
/* A client that fetches more partitions than this gets no session. */
#define FETCH_SESSION_PARTITIONS_MAX (1 << 17)

/* A partition of a session. */
struct fetch_partition {
	/* the session's shard */
	struct map_node node;
	struct list_node link; /* of the session */
	struct fetch_part *part;
	int32_t index;                                      /* fixed, any thread */
	uint32_t bytes;                                     /* of this allocation */
	int64_t sent_high_watermark, sent_log_start_offset; /* -1: none yet, or an error */
	int64_t last_stable_offset;                         /* of the same read */

	/* the session's shard; the owner reads them while the part is called */
	struct list_node update;              /* of part->asked or part->forgotten */
	struct uuid topic_id;                 /* zero: there is no topic of that name */
	struct str topic;                     /* null: not known */
	struct fetch_request_partition asked; /* from the latest request that named it */
	enum kafka_error refusal;             /* NONE: the client may read it */
	uint64_t turn;                        /* the order of fetching */
	/* Set by the owner's last read: a consumer at this offset gets nothing until the partition
	 * changes. -1: there is no such offset. */
	int64_t idle_offset;

	/* the owner */
	struct list_node changed;   /* of the part: the next Fetch reads it */
	struct fetch_waiter waiter; /* on the partition, whenever that exists */
	struct partition *watched;  /* that partition, while `waiter` is linked */
	bool is_settled;            /* see partition_follower_settle() */
	struct fetch_read *read;    /* of the current Fetch; NULL: not read by it */

	char key[]; /* fixed: topic id or name, then the index; followed by the text of `topic` */
};

/* Whether a Fetch has to wake a part's owner. The owner enters and leaves ACTIVE; the session's
 * shard switches between the other two, by compare-and-swap. */
enum fetch_part_state {
	FETCH_PART_ACTIVE,  /* it is running, or has something to read */
	FETCH_PART_IDLE,    /* no partition has changed since it returned */
	FETCH_PART_STANDBY, /* likewise, and a Fetch waits: on a change the owner starts `call` */
};

/* The partitions of a session that one shard owns. */
struct fetch_part {
	struct fetch_session *session; /* fixed */
	struct shard *on;              /* fixed: the owner */
	struct shard_call call, stop;
	_Atomic bool is_waiting; /* written by the owner */
	_Atomic enum fetch_part_state state;

	/* the session's shard; the owner reads them while the part is called */
	unsigned partition_count;
	struct list_node asked, forgotten; /* what the owner has to read, and to release */
	bool is_stopped;                   /* this Fetch has issued the `stop` call */

	/* the owner, while the part is called */
	struct fetch_read *reads; /* the session's shard takes them from here */
	unsigned read_count;
	struct fetch_read **changed_reads; /* room for those that are read at once */
	unsigned changed_max;
	size_t bytes;         /* of all reads */
	size_t bytes_counted; /* in fetch->bytes_found: never decreases */
	bool is_over;         /* no more waiting */
	bool has_waited, is_behind;
	struct timer timer;
	struct task again;
	struct log_readahead readahead;

	/* the owner, always */
	struct list_node changed;
	int32_t replica_id; /* the follower that fetches; < 0: a consumer */
	int64_t fetched_ms; /* the time of its last fetch */
};

/* The client's identity and permissions: when these change, all partitions are read again. */
struct fetch_reader {
	int64_t replica_epoch;
	uint64_t rack_hash;
	uint64_t client_hash; /* 0: there is no authorizer */
	uint64_t acls_number;
	int32_t replica_id;
	int32_t isolation;
};

/* Runs on a part's owner. Called without a Fetch, it only releases the forgotten partitions. */
typedef void fetch_part_fn(struct shard_call *call, struct shard *on);

struct fetch_session {
	struct map_node node;  /* of the shard's sessions, by id */
	struct list_node link; /* of the shard's sessions, least recently used first */
	struct shard *shard;
	fetch_part_fn *call_part;
	struct conn_watcher watcher; /* of an implicit session */
	int16_t version;             /* of an implicit session's requests */
	int32_t id;                  /* FETCH_SESSION_NONE: temporary or implicit */
	int32_t epoch;               /* that the next request must have */
	bool is_kept;       /* its partitions stay watched between requests */
	bool is_privileged; /* a follower's */
	bool uses_topic_ids;
	bool has_unknown_topics; /* each request looks them up again */
	bool is_removed;         /* closed after its Fetch */
	int64_t created_ms, last_used_ms;
	struct fetch_reader reader;
	struct map partitions;
	struct list_node all; /* the same partitions */
	size_t bytes;         /* allocated for them */
	uint64_t last_turn;
	struct fetch_part **parts; /* by shard; NULL: it has none of the partitions */
	struct fetch *fetch;       /* currently using the session; NULL: none */
	struct list_node queue;    /* the fetches that wait for it */
	unsigned closing_count;    /* parts that are called for the last time */
};

struct fetch_sessions;

struct fetch_session_stats {
	size_t session_count, partition_count;
	uint64_t evicted_count; /* since the start */
};
/* Adds to `out`. `c` is NULL if the shard has had no sessions yet. */
void fetch_sessions_stats(const struct fetch_sessions *c, struct fetch_session_stats *out);

/* Creates a shard's session cache with `slot_max` slots. */
struct fetch_sessions *fetch_sessions_new(struct shard *shard, unsigned slot_max);
/* Call when no request is in progress and the partitions of all shards are closed. NULL is fine. */
void fetch_sessions_free(struct fetch_sessions *c);
struct fetch_session *fetch_sessions_find(struct fetch_sessions *c, int32_t id);
/* The index of the shard that created the session. */
static inline unsigned fetch_session_shard(int32_t id, unsigned shard_count)
{
	return (uint32_t)id % shard_count;
}

/* Creates a session that is closed after its Fetch, unless fetch_sessions_keep() caches it. */
struct fetch_session *fetch_session_new(struct shard *shard, bool is_privileged,
					bool uses_topic_ids, fetch_part_fn *call_part);
/* Whether a new session, or one that has just grown, may stay: it is within the partition limit,
 * and all consumer sessions together take at most `bytes_max`. Evicts idle sessions to make
 * room. */
bool fetch_sessions_fit(struct fetch_sessions *c, const struct fetch_session *grown,
			size_t bytes_max, int64_t now_ms);
/* Caches the session if a slot is free, or if another session can be evicted for one of this size.
 * It then has an id, and the next request must have epoch 1. */
void fetch_sessions_keep(struct fetch_sessions *c, struct fetch_session *s, int64_t now_ms);
/* For an incremental request: returns the session with its epoch incremented, or NULL with *error:
 * FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH, FETCH_SESSION_TOPIC_ID_ERROR. */
struct fetch_session *fetch_sessions_use(struct fetch_sessions *c, int32_t id, int32_t epoch,
					 bool uses_topic_ids, int64_t now_ms,
					 enum kafka_error *error);
/* Makes a new session the implicit one of the request's connection, which must have none. It is
 * removed when the connection closes. */
void fetch_sessions_keep_implicit(struct fetch_sessions *c, struct fetch_session *s,
				  const struct request *r);
/* The implicit session of the request's connection, or NULL. */
struct fetch_session *fetch_session_of_connection(const struct request *r);
void fetch_sessions_remove(struct fetch_sessions *c, struct fetch_session *s);
/* After its last Fetch: frees the session once the owners have released its partitions. */
void fetch_session_close(struct fetch_session *s);

/* Adds a partition to the session, or updates it. The topic's id is zero, or its name null, if
 * neither the request nor the metadata has it. */
struct fetch_partition *fetch_session_ask(struct fetch_session *s, struct uuid topic_id,
					  struct str topic,
					  const struct fetch_request_partition *asked);
void fetch_session_forget(struct fetch_session *s, struct uuid topic_id, struct str topic,
			  int32_t index);
/* Forgets the partitions of an implicit session that no request has named since `last_turn`. */
void fetch_session_forget_unnamed(struct fetch_session *s, uint64_t last_turn);
/* After the part has returned: frees its forgotten partitions. */
void fetch_part_free_forgotten(struct fetch_part *part);

#endif
