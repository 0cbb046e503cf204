/* The brokers, topics and partitions of a cluster at one moment, and their reader.
 *
 *	struct cluster_state state = cluster_state_of(arena, metadata);
 *	rc = cluster_state_read(&state, client, STATE_CONFIGS | STATE_PLACEMENT, err);
 *
 * Each part has a fact that says whether it is known (fact.h). Values that were not read are
 * negative or NULL. A state borrows the metadata, lives in its arena and needs no cleanup. */
#ifndef KAVKA_CLUSTER_STATE_H
#define KAVKA_CLUSTER_STATE_H

#include "cluster/fact.h"
#include "cluster/partition_state.h"
#include "wire/config_resource.h"

/* From here on a disk counts as full. */
#define DISK_FULL_PERCENT 97

struct group_view;
struct hidden_topics;
struct position;

struct cluster_broker {
	int32_t id;
	struct str rack; /* null: none, or unknown */
	bool is_live;
	int64_t total_bytes, usable_bytes; /* of the directories that take replicas */
	bool is_cordoned;                  /* none of them does */
};

struct cluster_partition {
	int32_t index;
	struct partition_state state;
	struct ids offline; /* replicas whose broker or directory is down */
	int64_t bytes;      /* of the largest replica */
	int64_t start_offset, end_offset;
};

enum topic_key {
	TOPIC_MIN_ISR,
	TOPIC_CLEANUP_POLICY,
	TOPIC_RETENTION_MS,
	TOPIC_RETENTION_BYTES,
	TOPIC_LEADER_THROTTLE,
	TOPIC_FOLLOWER_THROTTLE,
	TOPIC_KEY_COUNT,
};

struct topic_setting {
	const char *value;    /* NULL: unknown */
	const char *fallback; /* if the value were removed at its source; NULL: unknown */
	enum config_source source;
};

struct cluster_topic {
	struct str name; /* first, for str_order() */
	struct topic_setting configs[TOPIC_KEY_COUNT];
	struct cluster_partition *partitions; /* sorted */
	int32_t partition_count;
};

struct cluster_state {
	struct arena *arena;
	const struct metadata_response *metadata;
	struct cluster_broker *brokers; /* live, or registered but fenced */
	struct cluster_topic *topics;   /* sorted */
	int32_t broker_count, topic_count;
	struct group_view *groups; /* the visible ones that read topics, sorted */
	size_t group_count;
	size_t group_count_max; /* if the caller sets it, more groups than this stay unread */
	struct {
		struct fact configs, default_retention, moves, fenced, sizes, offsets, groups;
	} facts;
	bool has_outage;              /* a request has timed out */
	struct hidden_topics *hidden; /* if the caller sets it, STATE_SIZES adds suspects */
};

enum cluster_state_part {
	/* These share one round trip. */
	STATE_CONFIGS = 1 << 0,
	STATE_DEFAULT_RETENTION = 1 << 1, /* with STATE_CONFIGS: the fallback of retention.ms */
	STATE_MOVES = 1 << 2,
	STATE_FENCED = 1 << 3,
	STATE_PLACEMENT = 1 << 4, /* both of them, if a replica is out of sync */
	STATE_SIZES = 1 << 5,
	/* These follow. After an outage they stay unread: they would wait for the same broker. */
	STATE_OFFSETS = 1 << 6,
	STATE_GROUPS = 1 << 7,  /* with their committed offsets */
	STATE_MEMBERS = 1 << 8, /* with STATE_GROUPS: their descriptions */
};

/* A call for the metadata of these topics, or with NULL of all. It creates none. */
struct call metadata_call(struct arena *arena, const struct str *names, size_t count);
/* Returns how many are left. */
size_t names_sort_unique(struct str *names, size_t count);

struct cluster_state cluster_state_of(struct arena *arena,
				      const struct metadata_response *metadata);
/* Adds these parts, failing fast as in admin_batch.h. 0 or E_INTERRUPTED. */
MUST_USE int cluster_state_read(struct cluster_state *s, struct client *client, unsigned parts,
				struct err *err);
/* For callers with their own deadlines: gives the calls of the first round trip, and returns their
 * number. cluster_state_take() borrows each finished call, in order, and returns its error. */
size_t cluster_state_calls(const struct cluster_state *s, unsigned parts, struct call **out);
int cluster_state_take(struct cluster_state *s, const struct call *call, struct err *err);
/* admin_batch_offsets(), with its failures added to facts.offsets. 0 or E_INTERRUPTED. */
MUST_USE int cluster_state_list_offsets(struct cluster_state *s, struct client *client,
					struct position *positions, size_t count, struct err *err);

/* Its topics and partitions can be changed without affecting `s`. */
struct cluster_state cluster_state_copy(const struct cluster_state *s);

/* NULL if there is none. */
struct cluster_broker *cluster_state_broker(const struct cluster_state *s, int32_t id);
struct cluster_topic *cluster_state_topic(const struct cluster_state *s, struct str name);
struct cluster_partition *cluster_topic_partition(const struct cluster_topic *t, int32_t index);

size_t cluster_state_partition_count(const struct cluster_state *s);
/* Fills in a lookup of `timestamp` for each partition with a leader, and returns their number. */
size_t cluster_topic_positions(const struct cluster_topic *t, int64_t timestamp,
			       struct position *out);

int32_t cluster_state_live_count(const struct cluster_state *s, struct ids brokers);
/* The number of distinct racks; 0 if that of any broker is unknown. */
int32_t cluster_state_rack_count(const struct cluster_state *s, struct ids brokers);

/* TOPIC_KEY_COUNT for any other config. */
enum topic_key topic_key_of(struct str name);
const char *topic_key_name(enum topic_key key);
/* Also updates the partitions' `min_isr`. */
void cluster_topic_set(struct cluster_topic *t, enum topic_key key, struct topic_setting setting);
/* -1 if the value is unknown or not a number. */
int64_t cluster_topic_number(const struct cluster_topic *t, enum topic_key key);

/* The milliseconds that apply on a broker without log.retention.ms; NULL if they are unknown. */
const char *cluster_default_retention(struct arena *arena,
				      const struct describe_configs_response_result *broker);

#endif
