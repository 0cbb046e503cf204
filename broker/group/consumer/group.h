/* Inside broker/group: groups of the consumer protocol (KIP-848). The coordinator assigns the
 * partitions. A member reports its subscription and owned partitions in heartbeats, and is
 * reconciled with its target assignment: it revokes the partitions that it loses, and is assigned
 * those that others have revoked.
 *
 *	consumer_group		epochs, partition owners, subscription patterns
 *	  consumer_member	its metadata, target assignment and current assignment
 *
 * Both embed the state common to all protocols (roster.h).
 *
 * All state comes from replaying records. A heartbeat writes in up to four steps (the member with
 * the new group epoch, the target, the member's progress), and each step reads the result of the
 * previous one. A coordinator that loads only the first steps resumes with the next heartbeat.
 *
 * A share group (share/group.h) is a consumer group whose members do not wait for each other. It
 * uses the same structs, with record types of its own.
 * Source: GroupMetadataManager.java, modern/consumer/ConsumerGroup.java */
#ifndef KAVKA_BROKER_GROUP_CONSUMER_GROUP_H
#define KAVKA_BROKER_GROUP_CONSUMER_GROUP_H

#include "group/consumer/assignment.h"
#include "group/roster.h"

/* A current assignment record. Epochs and state are those of struct roster_member. */
struct member_progress {
	int32_t epoch, previous_epoch;
	enum progress_state state;
	struct assignment assigned, revoking;
};

struct consumer_member {
	struct roster_member base;
	/* Topic names are sorted; an empty pattern means no pattern. */
	struct consumer_group_member_metadata_value metadata;
	struct assignment target, assigned, revoking;
};

/* A search for the topics that match a pattern. */
struct topic_scan {
	struct list_node link; /* of group_coordinator.scans, until it is done */
	struct group_coordinator *gc;
	uint64_t names_version; /* of the group_coordinator, when the scan started */
	struct arena arena;     /* of all strings */
	struct str pattern;
	struct str last_name; /* the last topic tested; null: none */
	struct str *topics;   /* sorted */
	size_t count, cap;
	bool is_done;
};

/* The topics that match a pattern. */
struct topic_pattern {
	struct map_node by_text;
	struct str text; /* owned */
	struct arena arena;
	struct str *topics; /* in `arena`, sorted */
	int32_t topics_count;
	/* not in the log */
	uint64_t names_seen;     /* the group_coordinator.names_version that `topics` reflect */
	struct topic_scan *scan; /* NULL: none is running, or waiting to be written */
};

struct consumer_group {
	struct roster base;
	int64_t metadata_hash;
	bool has_partition_metadata; /* a record that Kafka wrote before 4.1 */
	struct map owners;    /* the member that owns, or is still revoking, each partition */
	struct map patterns;  /* struct topic_pattern */
	uint64_t topics_seen; /* the group_coordinator.topics_version that the hash reflects */
	/* share groups only */
	struct share_states *states;
};

/* ---- State: group.c ---- */

/* NULL: it is neither a consumer nor a share group. */
static inline struct consumer_group *consumer_group(const struct group *g)
{
	return group_uses(g, &consumer_ops) || group_is_share(g)
		       ? CONTAINER_OF(g->roster, struct consumer_group, base)
		       : NULL;
}
static inline bool group_has_consumers(const struct group *g)
{
	return consumer_group(g) && g->roster->members.count > 0;
}
/* Returns NULL for NULL. */
static inline struct consumer_member *consumer_member_of(const struct roster_member *m)
{
	return m ? CONTAINER_OF(m, struct consumer_member, base) : NULL;
}

/* Sets the defaults, with null in the nullable fields. */
void consumer_metadata_init(struct consumer_group_member_metadata_value *metadata);
struct consumer_member *consumer_member(const struct group *g, struct str id);
struct consumer_member *consumer_static_member(const struct group *g, struct str instance_id);
void consumer_member_set(struct consumer_member *m,
			 const struct consumer_group_member_metadata_value *metadata);
/* All members, in `arena`: static members first, by instance id, then the others by member id. */
struct consumer_member **consumer_members(const struct group *g, struct arena *arena);

/* The member's assigned partitions and those pending revocation. */
struct assignment consumer_has(const struct consumer_member *m, struct arena *arena);
/* Copies both sets. */
void consumer_set_progress(struct consumer_member *m, const struct member_progress *progress);
/* NULL if the partition has no owner. */
struct consumer_member *consumer_owner(const struct consumer_group *c, struct uuid topic_id,
				       int32_t partition);

struct topic_pattern *consumer_pattern(const struct consumer_group *c, struct str text);
void consumer_pattern_set(struct consumer_group *c, struct str text, const struct str *topics,
			  int32_t count);
void consumer_pattern_free(struct consumer_group *c, struct topic_pattern *p);

/* ---- Subscriptions: topics.c ---- */

/* A pending change to a member's metadata. `of` NULL: a new member. `to` NULL: the member
 * leaves. */
struct consumer_change {
	const struct consumer_member *of;
	const struct consumer_group_member_metadata_value *to;
};

/* Whether both subscribe to the same topic names and the same pattern. */
bool consumer_same_topics(const struct consumer_group_member_metadata_value *a,
			  const struct consumer_group_member_metadata_value *b);
bool consumer_reads(const struct consumer_group *c,
		    const struct consumer_group_member_metadata_value *metadata, struct str topic);
/* The subscribed topic names, sorted, whether the topics exist or not. `change` may be NULL. */
struct str *consumer_topic_names(const struct group *g, const struct consumer_change *change,
				 struct arena *arena, size_t *count);
/* The group_topics_hash() of all subscribed topics. */
int64_t consumer_metadata_hash(const struct group *g, const struct consumer_change *change);
/* The assignor that most members prefer, or else the first one configured on the broker. */
struct str consumer_assignor_name(const struct group *g, const struct consumer_change *change);

/* Why a pattern is invalid, a static text; NULL: it is valid. That never depends on the topics. */
const char *topic_pattern_error(struct str pattern);
/* Gives a scan that has run for one slice, and continues by itself until it is done. An invalid
 * pattern, which another broker may have accepted, matches nothing. */
struct topic_scan *topic_scan_new(struct group_coordinator *gc, struct str pattern);
void topic_scan_free(struct topic_scan *s); /* NULL is fine */

/* ---- Records: records.c ---- */

void consumer_write_member(struct coordinator_write *w, struct str group_id, struct str member_id,
			   const struct consumer_group_member_metadata_value *metadata);
void consumer_write_group(struct coordinator_write *w, const struct group *g, int32_t epoch,
			  int64_t metadata_hash);
void consumer_write_target(struct coordinator_write *w, struct str group_id, struct str member_id,
			   const struct assignment *target);
void consumer_write_progress(struct coordinator_write *w, struct str group_id, struct str member_id,
			     const struct member_progress *progress);
void consumer_write_pattern(struct coordinator_write *w, struct str group_id, struct str pattern,
			    struct str *topics, int32_t count);

/* ---- Assigning: assign.c ---- */

/* Computes a new target assignment if the group needs one and the assignment interval has
 * passed. */
enum kafka_error consumer_group_assign(struct group *g);
/* Computes a member's next reconciliation step. `owned`: the partitions that it reported; NULL if
 * it reported none. Returns false if nothing changes. `next` points into `arena` or the member. */
bool consumer_progress(const struct consumer_member *m, const struct assignment *owned,
		       bool has_new_subscription, struct arena *arena,
		       struct member_progress *next);

/* ---- Membership changes: member.c ----- */

/* What a member reported, in either protocol. */
struct member_report {
	const struct coordinator_call *call;
	struct str member_id;
	/* The existing member; if it has another id, this member replaces it. NULL: a new
	 * member. */
	struct consumer_member *old;
	const struct consumer_group_member_metadata_value *metadata;
	const struct assignment *owned; /* NULL: not reported */
	struct arena *arena;
	/* result */
	bool has_new_epoch; /* the group epoch was bumped for new matches of its pattern */
	bool has_new_partitions;
};

/* Writes the changes in the report, and the member's next reconciliation step. `old` may be
 * freed. */
enum kafka_error consumer_update(struct group *g, struct member_report *r,
				 struct consumer_member **member);
/* For a member that joins without an id. */
struct str consumer_new_member_id(const struct group_coordinator *gc, struct arena *arena);

/* ---- Upgrade and downgrade: classic.c ---- */

/* Upgrades a non-empty classic group to a consumer group, for the member that joins with `h`. The
 * classic members stay in the group; their pending requests get a response. `g` may be freed. If
 * the member is rejected, its response has the reason and the group is unchanged. */
enum kafka_error consumer_take_over(struct group *g, struct consumer_heartbeat_call *h);
/* Downgrades the group if all members but `leaving` (may be NULL) use the classic protocol. False:
 * they do not, or a downgrade is not allowed. True, with NONE: it is now a classic group. */
bool consumer_give_back(struct group *g, const struct roster_member *leaving,
			enum kafka_error *error);
/* Requests of classic members to a consumer group. */
void consumer_classic_join(struct group *g, struct join_call *j);
void consumer_classic_sync(const struct group *g, struct sync_call *s);
enum kafka_error consumer_classic_heartbeat(struct group *g, const struct heartbeat_request *r);
/* LeaveGroup, which removes members of either protocol. */
enum kafka_error consumer_leave(const struct group *g,
				const struct leave_group_request_member_identity *who);

/* ---- For the tables of operations; see struct roster_ops ---- */

void consumer_replay_member(struct roster_member *base, enum roster_record kind, const void *value,
			    struct arena *arena);
void consumer_replay_group(struct group *g, const struct coordinator_record *r, const void *value);
void consumer_write_away(struct coordinator_write *w, const struct roster_member *base);
void consumer_write_removal(struct coordinator_write *w, const struct roster_member *m);
void consumer_write_end(struct coordinator_write *w, const struct group *g);

#endif
