/* Inside broker/group: groups of the consumer protocol (KIP-848). The coordinator assigns the
 * partitions. A member says by heartbeats what it wants and what it has, and is led to its target:
 * it gives up what it is to lose, and gets what others have given up.
 *
 *	consumer_group		epochs, who has which partition, patterns of topics
 *	  consumer_member	what it said of itself, its target, how far it is on the way there
 *
 * All of it is what the records say. A heartbeat writes in up to four steps (the member with the
 * new epoch of the group, the target, the member's progress), and each step reads what the one
 * before has made. A coordinator that finds only the first of them goes on from there with the next
 * heartbeat.
 *
 * A share group (share/group.h) is one whose members do not wait for each other: it is kept here as
 * well, under record types of its own.
 * Source: GroupMetadataManager.java, modern/consumer/ConsumerGroup.java */
#ifndef KAVKA_BROKER_GROUP_CONSUMER_GROUP_H
#define KAVKA_BROKER_GROUP_CONSUMER_GROUP_H

#include "group/consumer/assignment.h"
#include "group/group_int.h"

#include "config/config.h"

/* As records have them. */
enum progress_state {
	PROGRESS_STABLE = 0,     /* has all that its epoch's target gives it */
	PROGRESS_UNREVOKED = 1,  /* was told to give up partitions, and has not said that it did */
	PROGRESS_UNRELEASED = 2, /* waits for partitions that others still have */
	PROGRESS_UNKNOWN = 127,  /* a later release wrote something else */
};

struct member_progress {
	int32_t epoch;          /* of the target that it has reached; 0: none yet */
	int32_t previous_epoch; /* it may still use this one if an answer was lost */
	enum progress_state state;
	struct assignment assigned, revoking;
};

/* It left, and comes back soon: its partitions stay its own until the session ends. */
#define EPOCH_AWAY (-2)
#define EPOCH_LEFT (-1)

struct consumer_member {
	struct map_node by_id;
	struct map_node by_instance; /* linked if metadata.instance_id is not null */
	struct group *group;
	struct str id; /* its own */
	struct arena metadata_arena;
	/* Topic names are sorted; an empty pattern is none. */
	struct consumer_group_member_metadata_value metadata;
	struct assignment target;
	bool has_target;
	struct member_progress progress;
	struct timer session_timer;
	/* Until it has to have given up partitions; if it is a classic one, to have joined again,
	 * or to have asked for its assignment. */
	struct timer step_timer;
};

/* A search for the topics that match a pattern. */
struct topic_scan {
	struct list_node link; /* of group_coordinator.scans, until it is done */
	struct group_coordinator *gc;
	uint64_t names_version; /* group_coordinator's when it began */
	struct arena arena;     /* of all strings */
	struct str pattern;
	struct str last_name; /* that was tried; null: none */
	struct str *topics;   /* sorted */
	size_t count, cap;
	bool is_done;
};

/* The topics that match a pattern. */
struct topic_pattern {
	struct map_node by_text;
	struct str text; /* its own */
	struct arena arena;
	struct str *topics; /* in `arena`, sorted */
	int32_t topics_count;
	/* not in the log */
	uint64_t names_seen;     /* group_coordinator.names_version that `topics` are of */
	struct topic_scan *scan; /* NULL: none is running, or waiting to be written */
};

struct consumer_group {
	bool is_share;
	int32_t epoch; /* grows with every change that may need another target */
	int64_t metadata_hash;
	int32_t target_epoch;        /* the group's epoch for which the target was made */
	int64_t target_timestamp_ms; /* 0: the next may be made at once */
	bool is_recorded, is_target_recorded;
	bool has_partition_metadata; /* a record that Kafka wrote before 4.1 */
	struct map members, members_by_instance;
	struct map owners;    /* who has, or has still to give up, each partition */
	struct map patterns;  /* struct topic_pattern */
	uint64_t topics_seen; /* group_coordinator.topics_version that the hash was made with */
	/* share groups only */
	struct share_states *states;
};

/* ---- State: group.c ---- */

/* Makes it if there is none, a share group perhaps. */
struct consumer_group *consumer_group_of(struct group *g, bool is_share);
void consumer_group_free(struct group *g); /* fine if there is none */
/* No record says anything of it. After compaction, any of its records may come first. */
static inline bool consumer_group_is_gone(const struct consumer_group *c)
{
	return !c->is_recorded && !c->is_target_recorded && !c->has_partition_metadata &&
	       !c->states && c->members.count == 0 && c->patterns.count == 0;
}
static inline bool group_has_consumers(const struct group *g)
{
	return g->consumer && g->consumer->members.count > 0;
}
static inline bool group_is_share(const struct group *g)
{
	return g->consumer && g->consumer->is_share;
}
/* Has every member all of its target? */
bool consumer_group_is_stable(const struct consumer_group *c);
const char *consumer_state_name(const struct consumer_group *c);

/* Nothing is known yet: what may be null is. */
void consumer_metadata_init(struct consumer_group_member_metadata_value *metadata);
struct consumer_member *consumer_member(const struct group *g, struct str id);
struct consumer_member *consumer_static_member(const struct group *g, struct str instance_id);
struct consumer_member *consumer_member_new(struct group *g, struct str id);
void consumer_member_free(struct consumer_member *m);
void consumer_member_set(struct consumer_member *m,
			 const struct consumer_group_member_metadata_value *metadata);
/* All members: those with an instance id first, by it, then by member id. In `arena`. */
struct consumer_member **consumer_members(const struct group *g, struct arena *arena);
static inline bool consumer_is_classic(const struct consumer_member *m)
{
	return m->metadata.classic_member_metadata != NULL;
}

/* All partitions that a member has not given up yet. */
struct assignment consumer_has(const struct consumer_member *m, struct arena *arena);
/* Takes the copies of both sets. */
void consumer_set_progress(struct consumer_member *m, const struct member_progress *progress);
/* NULL: nobody has it. */
struct consumer_member *consumer_owner(const struct consumer_group *c, struct uuid topic_id,
				       int32_t partition);

struct topic_pattern *consumer_pattern(const struct consumer_group *c, struct str text);
void consumer_pattern_set(struct consumer_group *c, struct str text, const struct str *topics,
			  int32_t count);
void consumer_pattern_free(struct consumer_group *c, struct topic_pattern *p);

/* ---- Subscriptions: topics.c ---- */

/* Somebody's metadata as it will be; `of` NULL: a new member. `to` NULL: it leaves. */
struct consumer_change {
	const struct consumer_member *of;
	const struct consumer_group_member_metadata_value *to;
};

/* Do both ask for the same names and the same pattern? */
bool consumer_same_topics(const struct consumer_group_member_metadata_value *a,
			  const struct consumer_group_member_metadata_value *b);
bool consumer_reads(const struct consumer_group *c,
		    const struct consumer_group_member_metadata_value *metadata, struct str topic);
/* Names of topics that members read, sorted, whether they exist or not. `change` NULL: none. */
struct str *consumer_topic_names(const struct group *g, const struct consumer_change *change,
				 struct arena *arena, size_t *count);
/* Another value means: these topics are not what they were. Names are sorted. */
int64_t group_topics_hash(const struct image *image, const struct str *names, size_t count);
/* That of all topics that the group reads. */
int64_t consumer_metadata_hash(const struct group *g, const struct consumer_change *change);
/* The assignor that most members ask for, or else the first that the broker has. */
struct str consumer_assignor_name(const struct group *g, const struct consumer_change *change);

/* Why a pattern is invalid, a static text; NULL: it is valid. That never depends on the topics. */
const char *topic_pattern_error(struct str pattern);
/* Gives a scan that has run for one slice, and continues by itself until it is done. An invalid
 * pattern, which another broker may have accepted, matches nothing. */
struct topic_scan *topic_scan_new(struct group_coordinator *gc, struct str pattern);
void topic_scan_free(struct topic_scan *s); /* NULL is fine */

/* ---- Records: records.c ---- */

/* 0, an error, or 1: the record is not of a consumer group. */
int consumer_replay(struct group_partition *gp, const struct coordinator_record *r,
		    struct err *err);
void consumer_write_member(struct coordinator_write *w, struct str group_id, struct str member_id,
			   const struct consumer_group_member_metadata_value *metadata);
void consumer_write_group(struct coordinator_write *w, const struct group *g, int32_t epoch,
			  int64_t metadata_hash);
void consumer_write_target(struct coordinator_write *w, struct str group_id, struct str member_id,
			   const struct assignment *target);
void consumer_write_target_epoch(struct coordinator_write *w, struct str group_id, int32_t epoch,
				 int64_t timestamp_ms);
void consumer_write_progress(struct coordinator_write *w, struct str group_id, struct str member_id,
			     const struct member_progress *progress);
void consumer_write_pattern(struct coordinator_write *w, struct str group_id, struct str pattern,
			    struct str *topics, int32_t count);
/* Tombstones for all that there is of a member, or of the group. */
void consumer_write_member_end(struct coordinator_write *w, const struct consumer_member *m);
void consumer_write_group_end(struct coordinator_write *w, const struct group *g);

/* ---- Assigning: assign.c ---- */

/* The group's own config, or else the broker's. A share group has those of its kind. */
int64_t consumer_config_ms(const struct group *g, enum group_config_key key);
/* Has the assignment interval passed since the last target (0: there is none)? An interval of 0
 * holds even if the wall clock has jumped back. */
static inline bool target_is_due(int64_t last_ms, int64_t interval_ms, int64_t now_ms)
{
	return last_ms == 0 || interval_ms == 0 || now_ms >= last_ms + interval_ms;
}
/* Makes a new target if the group needs one and it is time. */
enum kafka_error consumer_group_assign(struct group *g);
/* The next step of a member towards its target. `owned`: what it says that it has; NULL: it did not
 * say. False: it stays where it is. What `next` points to is in `arena`, or the member's. */
bool consumer_progress(const struct consumer_member *m, const struct assignment *owned,
		       bool has_new_subscription, struct arena *arena,
		       struct member_progress *next);

/* ---- Members come and go: member.c ---- */

/* What a member says of itself, by either protocol. */
struct member_report {
	const struct coordinator_call *call;
	struct str member_id;
	/* Its metadata until now; that of another id: this member takes its place. NULL: new. */
	struct consumer_member *old;
	const struct consumer_group_member_metadata_value *metadata;
	const struct assignment *owned; /* NULL: it did not say */
	struct arena *arena;
	/* result */
	bool has_new_epoch; /* the group's, because the member's pattern matches other topics */
	bool has_new_partitions;
};

/* Writes what changes by it, and the member's next step. `old` may be freed. */
enum kafka_error consumer_update(struct group *g, struct member_report *r,
				 struct consumer_member **member);
/* Removes and frees a member; others may have its partitions. */
enum kafka_error consumer_remove(struct consumer_member *m);
/* May it have no more members? */
bool consumer_group_is_full(const struct group *g);
void consumer_session_restart(struct consumer_member *m);
/* A member has its rebalance timeout for a step that others wait for. */
void consumer_step_await(struct consumer_member *m); /* fine if it is awaited already */
void consumer_step_done(struct consumer_member *m);
/* For a member that did not bring one. */
struct str consumer_new_member_id(const struct group_coordinator *gc, struct arena *arena);
/* After a load. */
void consumer_group_resume(struct group *g);

/* ---- What others ask: describe.c ---- */

/* The error for a commit with a wrong member epoch. TxnOffsetCommit has STALE_MEMBER_EPOCH from
 * version 6 on: to older producers it is fatal. */
enum kafka_error commit_epoch_error(const struct offset_commit_call *c);
/* May it commit these offsets? */
enum kafka_error consumer_commit_error(const struct group *g, const struct offset_commit_call *c);
enum kafka_error consumer_fetch_error(const struct group *g, const struct offset_fetch_call *f);

/* ---- Between the protocols: classic.c ---- */

/* Makes a consumer group of one that has members of the classic protocol, for the member that joins
 * with `h`; they stay in. What waits for them is answered. `g` may be freed. If the member is
 * refused, with the reason in its response, the group stays as it is. */
enum kafka_error consumer_take_over(struct group *g, struct consumer_heartbeat_call *h);
/* The way back, if all members but `leaving` (may be NULL) are of the classic protocol. False: they
 * are not, or it may not be done. True, with NONE: the group and its members are classic ones. */
bool consumer_give_back(struct group *g, const struct consumer_member *leaving,
			enum kafka_error *error);
/* Requests of classic members to a consumer group. */
void consumer_classic_join(struct group *g, struct join_call *j);
void consumer_classic_sync(const struct group *g, struct sync_call *s);
enum kafka_error consumer_classic_heartbeat(struct group *g, const struct heartbeat_request *r);
/* LeaveGroup, which removes members of either protocol. */
enum kafka_error consumer_leave(const struct group *g, struct str member_id,
				struct str instance_id);

#endif
