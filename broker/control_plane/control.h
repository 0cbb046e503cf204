/* A node's control plane, on shard 0. It consists of the metadata log (raft), the controller that
 * writes it while this node leads the quorum, the loader that otherwise builds images from it, the
 * forwarding of requests to a remote active controller, and the registration of this node's broker
 * and controller.
 *
 *	control_start()		opens and replays the metadata log, and joins the quorum
 *	  on_image ...		once per committed batch of records, also during the replay
 *	  on_caught_up		this broker is registered, and the latest image includes that;
 *				let the shards apply it, start serving, then call
 *	control_unfence()	asks the controller to unfence this broker
 *	  on_ready		an image in which this broker is unfenced has been delivered
 *	control_stop()		controlled shutdown: leaderships move away, the broker is fenced
 *	  on_stopped		close the partitions, then call
 *	control_close()
 *
 * Shard 0 only, except for the functions marked "Any shard", whose results return as tasks.
 * Callbacks run on shard 0, never from inside a call to this interface, so they may call anything
 * here except control_close().
 *
 * An operation gets its response only after its records are synced and committed. Operations that
 * arrive during an fsync share the next one.
 *
 * Source: core/src/main/scala/kafka/server/{ControllerServer,BrokerLifecycleManager}.scala,
 * metadata/src/main/java/org/apache/kafka/controller/QuorumController.java */
#ifndef KAVKA_BROKER_CONTROL_PLANE_CONTROL_H
#define KAVKA_BROKER_CONTROL_PLANE_CONTROL_H

#include "base/arena.h"
#include "base/err.h"
#include "controller/controller.h"
#include "metadata/image.h"
#include "shard/shard.h"

#include <stdatomic.h>

struct control;
struct config;

struct control_options {
	struct shard *shard; /* shard 0, which runs the control plane's timers and tasks */
	struct env *env;
	const struct config *config; /* borrowed until control_set_config or control_close */

	int32_t node_id;
	struct str cluster_id; /* text, as in meta.properties */
	bool is_controller;    /* process.roles */
	bool is_broker;

	const char *metadata_dir;    /* metadata.log.dir: __cluster_metadata-0 is in it */
	struct uuid metadata_dir_id; /* its directory.id */

	/* The broker's registration. The advertised listeners have their actual ports. */
	const struct image_endpoint *endpoints;
	uint32_t endpoint_count;
	const struct uuid *log_dirs;      /* directory.id of each online log dir */
	const char *const *log_dir_paths; /* their paths, as in log.dirs; NULL: unknown */
	uint32_t log_dir_count;
	struct str rack;               /* null: none */
	int64_t previous_broker_epoch; /* from .kafka_cleanshutdown, -1: unclean or unknown */
	/* The controller's listeners, in the order of controller.listener.names. */
	const struct image_endpoint *controller_endpoints;
	uint32_t controller_endpoint_count;

	void *ctx;
	/* Gives one reference. Image offsets only increase. */
	void (*on_image)(void *ctx, const struct image *image);
	/* Called once, when the latest image first includes all that the quorum has committed.
	 * Earlier images may be as old as the node's snapshot. May be NULL. */
	void (*on_current)(void *ctx);
	void (*on_caught_up)(void *ctx);
	void (*on_ready)(void *ctx);
	/* The metadata log can no longer be written or read: the process must exit. */
	void (*on_fatal)(void *ctx, const struct err *err);
	void (*on_stopped)(void *ctx);
};

/* Opens the metadata log; further progress is reported by the callbacks. Copies the strings and
 * arrays in `options`. Errors: -errno, E_CORRUPT, E_INVALID (not formatted, another cluster's, or a
 * newer log format). */
MUST_USE int control_start(struct control **out, const struct control_options *options,
			   struct err *err);
/* Gives an image of the whole local log, committed or not. Only right after control_start(). */
MUST_USE int control_preview(struct control *c, const struct image **out, struct err *err);
void control_unfence(struct control *c);
/* on_stopped is called within `timeout_ms`, even if the controlled shutdown fails. */
void control_stop(struct control *c, int64_t timeout_ms);
/* Resigns if this node leads the quorum. May also be called after on_stopped. */
void control_leave_quorum(struct control *c);
/* Closes the files and frees `c`. Pending operations were failed before on_stopped. */
void control_close(struct control *c);

/* The broker's configs changed (dynamic configs in an image). Borrows as control_options.config. */
void control_set_config(struct control *c, const struct config *config);

/* Reports an offline log directory to the controller with the next heartbeat. */
void control_dir_offline(struct control *c, struct uuid directory);

/* This broker's epoch, for .kafka_cleanshutdown and AlterPartition; -1: not registered yet. */
int64_t control_broker_epoch(const struct control *c);
/* Until on_caught_up returns: whether the broker kept running long after the end of the metadata
 * log that it started with, which is then from a disk snapshot. */
bool control_disk_is_outdated(const struct control *c);
/* Whether this node is a quorum by itself. */
bool control_is_only_voter(const struct control *c);
/* Any shard: the versions of an API that a remote active controller has reported; *max < 0: it does
 * not support the API. False: there is no such report, and this node's own versions apply. */
static inline bool control_versions(const struct broker *b, enum api_key api, int16_t *min,
				    int16_t *max)
{
	uint32_t packed = atomic_load(&b->controller_versions[api]);

	*min = (int16_t)(packed >> 16);
	*max = (int16_t)((int)(packed & 0xffff) - 2);
	return packed != 0;
}
/* For metrics: the state of the quorum, and this node's requests to it. */
struct control_stats {
	struct raft_stats raft;
	uint64_t requests, responses, bytes_out, bytes_in;
};
void control_stats(const struct control *c, struct control_stats *out);
/* The active controller's node id, -1: none known. */
int32_t control_leader_id(const struct control *c);
/* Any shard: reports that the node's process may have exited, because one of its connections has
 * closed or a connection to it was refused. */
void control_node_left(struct broker *broker, int32_t node_id);
/* Any shard: waits briefly until the metadata reflects all suspected departures of nodes. The
 * caller sets `back` and `keeper` of the call. */
struct control_wait {
	struct shard_call call;
	int32_t *left; /* nodes that departed in the last few seconds; in the keeper */
	size_t left_count;

	/* control's own */
	struct task task;
	struct list_node link;
};
void control_await_departures(struct shard *from, struct control_wait *w);

/* ---- Operations ------------------------------------------------------------------------------ */

/* Any shard. `done` is always called exactly once, in a later loop iteration of `from`. */
void control_submit(struct shard *from, struct controller_op *op);

/* Allocates a producer id from this broker's block. The call's `there` runs on shard 0 and calls
 * control_take_producer_id(), which completes the call once an id is available. */
struct producer_id_call {
	struct shard_call call;
	enum kafka_error error;
	int64_t producer_id;
	struct producer_id_call *next; /* control's own */
};
/* `c` is NULL if the broker has shut down. */
void control_take_producer_id(struct control *c, struct producer_id_call *call);

/* Any shard: creates the topic with the broker's defaults (internal topics with theirs), unless it
 * exists, is being created, or has an invalid name. There is no result: check a later image. */
void control_auto_create(struct shard *from, struct str topic_name);
/* The same for a dead letter queue of share groups. */
void control_auto_create_dead_letters(struct shard *from, struct str topic_name);

/* The same for several topics, as a call whose `back` the caller sets. It returns when the image of
 * the caller's shard has those that could be created, or after a short timeout. */
struct topics_wait {
	struct shard_call call;
	const struct str *names;
	size_t name_count;
	struct str principal, host, client_id; /* who named them; null: the broker itself */
	bool returns_at_once;

	/* control's own */
	struct list_node link;
	int64_t until_us;
};
void control_await_topics(struct shard *from, struct topics_wait *w);

#endif
