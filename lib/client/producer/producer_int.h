/* Inside of the producer: producer.c (life, records in), partitioner.c (which partition),
 * schedule.c (which batch is next), produce.c (batches out, their answers), idempotence.c (producer
 * id, sequences), txn.c (transactions), producer_flow.c (sizes and deadlines).
 *
 * Batches of a partition wait in one queue, oldest first: those in flight stay at its front until
 * they are answered, so that a retry keeps its place. The last one may still grow. */
#ifndef KAVKA_CLIENT_PRODUCER_PRODUCER_INT_H
#define KAVKA_CLIENT_PRODUCER_PRODUCER_INT_H

#include "base/heap.h"
#include "base/window.h"
#include "client/client_int.h"
#include "client/producer/producer.h"

/* Idempotent producers: the broker remembers this many batches of a partition. */
#define PRODUCER_IN_FLIGHT_MAX 5
/* How often a broker that misses earlier numbers is asked again, a few seconds in all, before the
 * producer takes it that they are lost. */
#define PRODUCER_MISSED_MAX 5
/* While a partition's last batch has no answer, the next one grows beyond batch.size up to this,
 * unless batch.size is set or the broker is distant. */
#define PRODUCER_BATCH_GROW_BYTES ((size_t)256 * 1024)
/* How often batches that are too old are looked for. */
#define PRODUCER_EXPIRE_MS 200

struct pbatch {
	struct list_node link;		/* of the partition's queue */
	struct ppart *part;
	struct batch_builder builder;	/* until it is finished */
	struct slice data;		/* since then */
	uint64_t *tags;
	size_t tags_cap;
	uint32_t record_count;
	size_t raw_bytes;		/* counted against buffer.memory */
	int64_t begun_ms;
	int64_t not_before_ms; /* backoff, unless another leader is known by now */
	int32_t leader_epoch;  /* of the last attempt */
	unsigned attempt_count;
	unsigned exempt_count;		/* attempts that do not count against `retries` */
	unsigned missed_count;		/* a broker missed the number below its own */
	unsigned overtaken_count;	/* later batches that were acknowledged before it */
	bool is_closed;			/* grows no more */
	bool is_finished, in_flight, has_sequence;
	bool may_be_written;		/* an attempt ended without an answer */
	bool has_null_key, has_given_timestamp; /* which a topic may find invalid */
	int64_t min_timestamp, max_timestamp;	/* 0 and INT64_MAX: unknown */
	int32_t base_sequence;
	int64_t producer_id;		/* of base_sequence */
	int16_t producer_epoch;
};

struct ppart {
	struct ptopic *topic;
	int32_t index;
	struct list_node batches;
	unsigned batch_count, in_flight_count;
	size_t batch_bytes;		/* of the last batch that was sent */
	size_t accepted_bytes;		/* of the largest batch that was acknowledged */
	int64_t accepted_age_ms;	/* the greatest of a record when it was acknowledged */
	bool accepts_null_keys;		/* one was acknowledged */
	bool had_invalid;		/* a record was refused for its content */
	bool is_retrying;		/* nothing new before what failed is through */
	bool is_numbered;		/* the broker has a number of this epoch */
	int32_t next_sequence;
	struct list_node sequenced;     /* of the producer, from its first sequence in this epoch */
	uint64_t txn_number;            /* of the last transaction that it was added to */
	struct list_node active;	/* of the producer, while it has batches */
	int64_t sent_ms;                /* when its last batch was sent */
	int64_t progress_ms;            /* when its batches last advanced at their leader */
	int16_t refusal;                /* the error in its last response; 0: none */
	/* schedule.c's */
	struct heap *heap; /* that `due` is in; NULL: none */
	struct heap_node due;
	struct pnode *node; /* the leader whose heap it was last in */
	/* Its entry in the response at hand; NULL: none. */
	const struct produce_response_partition_produce_response *response;
};

struct ptopic {
	struct map_node node;
	struct producer *producer;
	struct str name;
	const struct client_topic *meta; /* the client keeps it while the topic is wanted */
	struct ppart **parts;
	int32_t slot_count;		/* of `parts`: a partition that went may have batches */
	int32_t part_count;		/* as the newest metadata say; 0: not known yet */
	int64_t asked_ms;		/* for metadata; 0: known */
	int32_t sticky;			/* -1: choose */
	size_t sticky_bytes;
	uint32_t round_robin;
	int64_t used_ms;
};

/* One Produce request. */
struct prequest {
	struct call call;
	struct list_node link;
	struct producer *producer;
	struct pnode *node;
	struct arena arena;
	struct pbatch **batches;
	size_t batch_count, batch_cap;
	size_t bytes;
	size_t pipeline_bytes; /* of all requests in flight when it was sent, including its own */
	int64_t sent_us;
	bool has_receipt; /* acks=0, but it ends only when the broker has read it: see net/peer.c */
};

struct pnode {
	struct map_node map_node;
	struct list_node link;
	int32_t id;        /* -1: stands for an unknown leader, and is sent nothing */
	struct heap parts; /* struct ppart: see schedule.c */
	unsigned in_flight_count;
	int64_t blocked_ms;		/* since when it takes nothing; 0: it does */
	int64_t progress_ms;		/* its last response, or the end of its throttle time */
	struct err trouble;             /* why its last request got no response; code 0: it did */
};

struct producer_flow {
	bool adapts_batches, adapts_backlog, adapts_in_flight;
	bool extends_request, extends_delivery, extends_block;
	int64_t request_timeout_ms;
	struct window window; /* of the requests in flight to all brokers, which share the link */
	size_t in_flight_bytes;
	size_t request_bytes; /* a request takes no further batch beyond this */
	size_t backlog_bytes; /* a buffer that is draining takes no record beyond this */
	int64_t progress_ms;  /* the latest of any broker, or when the buffer was last empty */
};

struct txn {
	struct str id;      /* transactional.id; null: no transactions */
	int32_t timeout_ms;
	int version;        /* transaction.version of the cluster, 0 to 2 */
	uint64_t number;    /* of the newest transaction, from 1 */
	bool is_open;       /* from producer_begin() to its end */
	bool is_told;       /* brokers may know of it: they must be told its end */
	bool is_in_doubt;   /* a request to commit it may have been carried out */
	bool wants_epoch;   /* before the next one */
	struct err failed;  /* code != 0: it can only be aborted */
	/* The last EndTxn, for producer_settle(). */
	struct end_txn_request end_request;
	/* AddPartitionsToTxn: one at a time. */
	bool has_new_parts; /* a partition with batches may not have been added yet */
	bool is_adding;
	struct call call;
	struct arena arena; /* of the request, and of `parts` */
	struct ppart **parts;
	size_t part_count;
	/* see producer.h */
	enum {
		EXPIRY_NONE,
		EXPIRY_DRAINING, /* the requests in flight */
		EXPIRY_RENEWING, /* `call` is InitProducerId */
		EXPIRY_HANDLED,  /* at most once for a transaction */
	} expiry;
	bool has_writes; /* a batch is acknowledged, or offsets were sent */
	bool resends_after_expiry;
};

enum pid_state { PID_NONE, PID_ASKING, PID_READY, PID_WAIT /* for all in flight, then anew */ };

struct producer {
	struct client *client;
	struct producer_options options;
	struct producer_stats stats;
	/* config */
	size_t batch_bytes, grow_bytes, request_bytes, memory_bytes;
	int64_t linger_ms, delivery_ms, block_ms;
	unsigned in_flight_max;
	enum compression codec;
	bool has_codec; /* compression.type is set */
	int level;
	int16_t acks;
	bool is_idempotent, ignore_keys, round_robin, adaptive, rack_aware;
	bool sticks_per_batch; /* KIP-480, instead of for batch.size bytes (KIP-794) */
	int64_t availability_ms;

	struct producer_flow flow;
	struct compressor *compressor;
	struct map topics, nodes;
	struct list_node node_list; /* `nodes` again: it may grow while it is traversed */
	struct heap backoffs;       /* struct ppart: see schedule.c */
	struct ptopic *last_topic;
	struct list_node active;	/* struct ppart with batches */
	struct list_node sequenced;     /* struct ppart that a new epoch has to reset */
	struct list_node requests;	/* struct prequest */
	unsigned request_count;
	uint64_t pending_count;		/* records */
	size_t pending_batch_count;
	uint64_t turn_ms;		/* of the loop, when `wall_ms` was read */
	int64_t wall_ms;
	bool is_flushing, is_pumping;
	struct timer linger_timer, expire_timer;
	struct client_watcher watcher;

	enum pid_state pid_state;
	int64_t producer_id;
	int16_t producer_epoch;
	struct call pid_call;
	struct init_producer_id_request pid_request;
	struct timer pid_timer;
	unsigned pid_attempts;
	struct txn txn;
	struct err fatal;		/* code != 0: nothing can be sent any more */
	struct err failed;		/* first failure since the last flush */
	struct err trouble;		/* of the last attempt, until one succeeds */
};

/* partitioner.c: < 0: E_AGAIN, E_INVALID. */
int32_t partition_choose(struct producer *p, struct ptopic *t, const struct producer_record *r);
/* A record of so many bytes went to the sticky partition. */
void partition_used(struct producer *p, struct ptopic *t, int32_t partition, size_t bytes);

/* Orders pointers to partitions by topic and index, for qsort(). */
int ppart_order(const void *a, const void *b);

/* NULL: not known. */
static inline const struct client_partition *ppart_metadata(const struct ppart *part)
{
	const struct client_topic *t = part->topic->meta;

	return part->index < t->partition_count ? &t->partitions[part->index] : NULL;
}

/* producer.c: why the partition's batches are not delivered; false if no reason is known. */
bool producer_part_trouble(const struct ppart *part, struct err *why);
/* producer.c: sets the tag of the record that `record_count` is about to include. */
void producer_tag(struct pbatch *b, uint64_t tag);
/* producer.c: takes over the numbers of partitions from metadata. */
void producer_resize(struct producer *p);

/* producer_flow.c */
void producer_flow_init(struct producer *p);
/* Sets the timeouts of a request that is about to be sent. */
void producer_flow_send(struct producer *p, struct prequest *r);
/* Measures a request that has ended, and adjusts the sizes. */
void producer_flow_done(struct producer *p, const struct prequest *r, int64_t now_ms);
/* Whether a response that makes room in the buffer can be expected soon. */
bool producer_flow_is_draining(const struct producer *p);
/* Credits the partition with its leader's progress, if the leader is all that it waits for. */
void producer_flow_note_progress(struct ppart *part);
/* When the batch exceeds delivery.timeout.ms. */
int64_t producer_flow_expiry_ms(const struct producer *p, const struct pbatch *b);

/* schedule.c */
/* Puts the partition into the heap in which its next batch has to wait, if any. Starts no timer. */
void schedule_part(struct producer *p, struct ppart *part, int64_t now_ms);
void schedule_all(struct producer *p);
/* Until the next schedule_part(). */
void schedule_remove(struct ppart *part);
void schedule_end_backoffs(struct producer *p, int64_t now_ms);
/* Whether the partition, as it was last scheduled, waits only for its leader, `node`. */
bool schedule_is_due(const struct producer *p, const struct ppart *part, int64_t now_ms);
/* The batch to send to this broker now, or NULL. Its partition stays scheduled. */
struct pbatch *schedule_next(struct producer *p, struct pnode *n, int64_t now_ms);
/* When the passing of time next makes a difference; INT64_MAX: never. */
int64_t schedule_wake_ms(struct producer *p, int64_t now_ms);
/* The invariant: no partition is missing from the heaps, or due later than it should be. */
bool schedule_is_complete(struct producer *p);

/* produce.c */
void produce_pump(struct producer *p);		/* sends what is ready */
/* The same after a record was appended to this partition, if that can have any effect. */
void produce_appended(struct producer *p, struct ppart *part, int64_t now);
void produce_metadata(struct client_watcher *w);
void produce_linger(struct timer *t);
void produce_expire(struct timer *t);
void produce_start_expire(struct producer *p);
/* Pumps at this time of client_now(), at the latest; 0: in the next turn of the loop. */
void produce_wake(struct producer *p, int64_t when_ms);
/* Reports and frees the batch. */
void produce_report(struct pbatch *b, int rc, const struct err *err, int64_t base_offset,
		    int64_t log_append_time);
struct pnode *produce_node(struct producer *p, int32_t id);

/* Why nothing can be sent now: it never will, or the transaction failed. Code 0: it can. */
static inline const struct err *producer_stop(const struct producer *p)
{
	return p->fatal.code ? &p->fatal : &p->txn.failed;
}

/* idempotence.c */
bool idempotence_is_ready(struct producer *p);	/* else starts what is needed */
void idempotence_assign(struct producer *p, struct pbatch *b);
/* The batch is given up: if it has a sequence, the epoch is renewed. */
void idempotence_gave_up(struct producer *p, const struct pbatch *b);
void idempotence_renew(struct producer *p);	/* a new epoch, at idempotence_settled() */
/* All partitions begin again at 0, with what is still queued. */
void idempotence_restart(struct producer *p);
/* Requests were answered, or batches given up. */
void idempotence_settled(struct producer *p);
/* Whether a broker may have one of the partition's batches under its present sequence. */
bool idempotence_is_open(const struct ppart *part);
/* The broker misses a number below those of all batches that the partition still has. */
void idempotence_not_there(struct ppart *part);

/* txn.c */
static inline bool txn_is_used(const struct producer *p)
{
	return !str_is_null(p->txn.id);
}

static inline bool txn_awaits_renewal(const struct producer *p)
{
	return p->txn.expiry == EXPIRY_DRAINING || p->txn.expiry == EXPIRY_RENEWING;
}

/* May batches of the partition be sent? In version 2 their leader adds it to the transaction. */
static inline bool txn_has(const struct producer *p, const struct ppart *part)
{
	return !txn_is_used(p) || p->txn.version >= 2 || part->txn_number == p->txn.number;
}

/* Asks for the partitions that have batches and are not in the transaction yet. */
void txn_enlist(struct producer *p);
/* Whether the error may mean that the id has expired. Batches then wait for txn_renew(). */
bool txn_suspect_expiry(struct producer *p, int code);
/* Initializes an expired id again, once no request is in flight. */
void txn_renew(struct producer *p);
/* A batch was not delivered. */
void txn_batch_failed(struct producer *p, const struct err *err);
void txn_fini(struct producer *p);

#endif
