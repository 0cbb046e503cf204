/* Offline recovery from the loss of the voters' majority: a new quorum from the best surviving copy
 * of the metadata log.
 *
 *	recovery_open()		locks this node's metadata directory and reads its copy
 *	recovery_export()	on the other survivors: writes that copy into a file
 *	recovery_add()		reads such a file
 *	recovery_choose()	picks the source, and checks the config; nothing has changed so far
 *	recovery_commit()	saves the metadata log, and replaces it by one snapshot
 *	recovery_close()
 *
 * The old quorum may have committed more than any candidate has, and its voters may return. The
 * snapshot therefore skips a gap, so that no number of the old history is issued again:
 *
 *	offsets		and with them broker epochs. Every node of the old history is below the log
 *			start, so it fetches a snapshot instead of truncating.
 *	the epoch	A node that has heard of it never follows an old leader again, and no
 *			log from before the gap can win an election in it (raft_election.c).
 *	leader epochs and partition epochs, of every partition
 *	producer ids
 *
 * The recovered controller also contacts the old controllers' addresses, so that those which return
 * hear of the epoch (raft_fence.c).
 *
 * The metadata also records where each candidate's log ended, as a config of METADATA_TOPIC. A node
 * that was not compared, and has committed records beyond the source's, refuses the snapshot
 * (raft_committed.c): following it could truncate acknowledged records, or delete topics. */
#ifndef KAVKA_BROKER_RAFT_RECOVERY_H
#define KAVKA_BROKER_RAFT_RECOVERY_H

#include "base/arena.h"
#include "config/config.h"
#include "metadata/snapshot.h"

/* Half a year of an election every second; leaves room for a hundred recoveries. */
#define RECOVERY_EPOCH_GAP (1 << 24)
/* Of offsets and producer ids: 68 years of an idle quorum, four million blocks of ids. */
#define RECOVERY_OFFSET_GAP ((int64_t)1 << 32)
/* How long the recovered controller contacts the old ones. */
#define RECOVERY_FENCE_DAYS 7

struct raft;

/* One node's copy of the metadata. */
struct recovery_candidate {
	int32_t node_id;
	struct snapshot_id end; /* of its readable log, committed or not; offset 0: it has none */
	int32_t election_epoch; /* the latest that it has heard of */
	int16_t kraft_version;
	bool is_clean;    /* a broker that was shut down cleanly, so its replicas are complete */
	bool is_damaged;  /* unreadable bytes follow `end` */
	bool has_refusal; /* it has refused a leader that lacks its committed records */
	bool is_stray;    /* from recovery_save(): the node has other metadata now */
	const struct image *image;
};

struct recovery {
	struct env *env;
	const struct config *config;
	struct arena arena;
	const char *cluster_id;
	struct log_dir *dir;                   /* the metadata directory, locked */
	const char *log_path;                  /* METADATA_TOPIC-0 in it */
	struct recovery_candidate *candidates; /* this node is the first */
	size_t candidate_count, candidate_cap;

	/* set by recovery_choose() */
	const struct recovery_candidate *source;
	bool is_dynamic; /* this node becomes the only voter; else the config has them */
	struct snapshot_id snapshot; /* where the new history starts */
	/* The addresses to fence, without duplicates. The caller may reset the count. */
	struct image_endpoint *old_controllers;
	size_t old_controller_count, old_controller_cap;
	/* set by recovery_commit() */
	const char *saved_path;
};

/* Borrows `env` and `config`. recovery_close() is due in any case. -EAGAIN: the node is running;
 * E_INVALID, E_CORRUPT, E_UNSUPPORTED, -errno. */
MUST_USE int recovery_open(struct recovery *r, struct env *env, const struct config *config,
			   struct err *err);
void recovery_close(struct recovery *r);

/* The file is a metadata snapshot, which `kavka dump` can read. E_INVALID, -errno. */
MUST_USE int recovery_export(struct recovery *r, const char *path, struct err *err);
/* The same for a running node's log, before a snapshot replaces it. Blocks. */
MUST_USE int recovery_save(const struct raft *raft, const char *path, struct err *err);
/* E_INVALID: no export, or of another cluster, or of a node that is a candidate already. */
MUST_USE int recovery_add(struct recovery *r, const char *path, struct err *err);
/* The node's current metadata. NULL: it was not compared. */
const struct recovery_candidate *recovery_find(const struct recovery *r, int32_t node_id);

/* Compares the ends of the logs, as an election does. */
bool recovery_is_newer(const struct recovery_candidate *a, const struct recovery_candidate *b);
/* The source is `node_id`, preferably its stray copy, or with NO_NODE the most up-to-date
 * candidate. E_INVALID. */
MUST_USE int recovery_choose(struct recovery *r, int32_t node_id, struct err *err);
/* After a crash or an error the node has its old metadata or the new, and recovery can be
 * repeated. -errno. */
MUST_USE int recovery_commit(struct recovery *r, struct err *err);

/* What the recoveries in a snapshot did with a node's committed records. */
struct recovery_check {
	int32_t node_id;
	struct snapshot_id committed;
	bool is_compared; /* they were in a candidate, so the operator has accepted any loss */
	bool is_dropped;  /* they were not, and go beyond `kept` */
	struct snapshot_id kept; /* where the source's log ended */
};

/* A callback for snapshot_read(), with a recovery_check. Always 0. */
int recovery_check_record(void *ctx, struct slice value, struct err *err);

#endif
