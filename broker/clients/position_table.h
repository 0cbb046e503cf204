/* Where one shard's consumers read: the first and the last fetch of each connection in each
 * partition. Connections are kept apart, since unrelated consumers often share a client id.
 *
 * A connection gets a reader with its first fetch or lookup, which outlives it. All readers
 * together stay within the table's bytes: the one that closed first makes room, and if none has
 * closed, further partitions go unrecorded. The coverage reports both.
 *
 * A consumer without a commit looks up its start with ListOffsets, even in a partition that it has
 * paused and never fetches. So a reader also has the partitions that it has looked up, and a start
 * at the end is attributed to a client id only if that connection alone has looked it up.
 *
 * Shard only; pure: the caller passes the monotonic time. */
#ifndef KAVKA_BROKER_CLIENTS_POSITION_TABLE_H
#define KAVKA_BROKER_CLIENTS_POSITION_TABLE_H

#include "base/list.h"
#include "clients/row.h"

struct image;
struct position_reader;

struct position_table {
	struct list_node open, closed; /* the latter oldest first */
	size_t bytes, bytes_max;
	struct row_coverage coverage;
};

/* One partition of a consumer's Fetch. */
struct partition_fetch {
	struct uuid topic_id;
	int32_t partition;
	bool has_records;
	bool was_at_end; /* before the Fetch waited */
	int64_t offset;
	int64_t next_offset;  /* after its records; `offset` if that is unknown */
	int64_t led_since_ms; /* by this broker; INT64_MAX on a follower */
};

struct client_fetch {
	unsigned count;
	bool is_full; /* or else it continues a session, whose other partitions are idle */
	struct partition_fetch partitions[];
};

#define LOOKUP_BITS 64

/* The connections that have looked up offsets. */
struct lookups {
	struct lookup {
		struct node_activity_sender sender;
		uint64_t bits;         /* activity_partition_bit() of LOOKUP_BITS */
		int64_t closed_age_ms; /* -1: it is open */
	} *items;
	size_t count;
};

void position_table_init(struct position_table *t, size_t bytes_max, int64_t now_ms);
void position_table_fini(struct position_table *t);

/* `*reader` belongs to a connection, and is NULL at first. */
void position_table_add(struct position_table *t, struct position_reader **reader,
			const struct row_key *key, const struct client_fetch *fetch,
			int64_t now_ms);
void position_table_add_lookup(struct position_table *t, struct position_reader **reader,
			       const struct row_key *key, uint64_t bits, int64_t now_ms);
/* The rest accept a NULL reader. A session has dropped the partition. */
void position_reader_forget(struct position_reader *reader, struct uuid topic_id, int32_t partition,
			    int64_t now_ms);
/* The table takes the reader. */
void position_table_close(struct position_table *t, struct position_reader *reader, int64_t now_ms);
/* A reader moves with its connection, even into a full table. */
void position_table_leave(struct position_table *from, struct position_reader *reader);
void position_table_join(struct position_table *to, struct position_reader *reader);

/* Sets the positions of `out` and their coverage, in `arena`. `image` names the topics. */
void position_table_describe(const struct position_table *t, const struct image *image,
			     int64_t now_ms, struct arena *arena, struct node_activity *out);
struct lookups position_table_lookups(const struct position_table *t, int64_t now_ms,
				      struct arena *arena);
/* Whether, on `count` shards, a second connection of an open position's client has looked up its
 * partition, and was open at its first fetch or since. */
bool position_is_contested(const struct node_activity_position *p, const struct lookups *lookups,
			   size_t count);

#endif
