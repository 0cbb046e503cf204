/* A KRaft cluster behind the files and commands of a ZooKeeper-based one.
 *
 *	zookeeper.properties		-> a controller that listens on clientPort
 *	server.properties with
 *	zookeeper.connect		-> a broker of that controller
 *
 * Both are translated to ordinary KRaft configurations before the server starts, and their
 * directories are formatted. config/config_translated.h has the rules that differ afterwards.
 *
 * The controller of ZooKeeper's server.N has the node id ZOOKEEPER_NODE_ID_BASE + N, and a
 * standalone one the base itself, so that brokers keep their ids. What ZooKeeper would store for
 * the brokers, but Kafka's metadata has no record for, is kept in dynamic configs of the
 * controllers: the chroot, the generated broker ids and an ensemble's log directories.
 *
 * All functions but zookeeper_answer() block, and are for the main thread. */
#ifndef KAVKA_BROKER_ZOOKEEPER_ZOOKEEPER_H
#define KAVKA_BROKER_ZOOKEEPER_ZOOKEEPER_H

#include "base/os/process.h"
#include "base/props.h"
#include "metadata/image.h"
#include "net/probe.h"

#define ZOOKEEPER_NODE_ID_BASE 2000000000

/* ---- Servers -------------------------------------------------------------------------------- */

/* Translates the ZooKeeper config file at `path` into `out`, which must be empty, and formats the
 * controller's directory at its first start. E_INVALID for a security setting that cannot be
 * enforced and for the data of a real ZooKeeper; -errno. */
MUST_USE int zookeeper_prepare_controller(struct props *out, const char *path, struct err *err);

/* Whether it runs such a controller, under any name of the command. */
bool zookeeper_is_controller_process(const struct os_process *p);

/* Whether a broker's configs, overrides included, are those of ZooKeeper mode. */
bool zookeeper_configures(const struct props *broker);

/* Translates such configs in place, with placeholders for what only the controller knows. The
 * result can be validated. `path` is for messages. E_INVALID as above. */
MUST_USE int zookeeper_translate_broker(struct props *broker, const char *path, struct err *err);

/* Waits for the controller as zookeeper_run() does, fills in the placeholders, and formats empty
 * log directories. E_INVALID: the address or the directories belong to something else; -errno. */
MUST_USE int zookeeper_join(struct props *broker, const char *path, int64_t wait_ms,
			    struct err *err);

/* Then, once the server has passed its own checks, stores the chroot and the configs that the
 * controller inherits. E_UNREACHABLE: call it again. E_INVALID: the broker's id is taken. */
MUST_USE int zookeeper_commit_join(struct props *broker, const char *path, struct err *err);

/* Loads `file`, which was read from `path`, and first translates it if it is ZooKeeper's or that of
 * a broker in ZooKeeper mode. Neither connects nor formats. E_INVALID; -errno. */
MUST_USE int zookeeper_load_stopped(struct config **out, struct props *file, const char *path,
				    struct err *err);

/* ---- Clients -------------------------------------------------------------------------------- */

struct zookeeper_voter {
	int32_t id;
	struct host_port address;
	struct host_port peer; /* where the other voters reach it; no host: unknown */
};

/* A connection to the active controller, and the metadata at the time of connecting. */
struct zookeeper_session {
	struct arena arena;
	struct probe probe;
	const char *chroot; /* of the connect string: "" or "/PATH" */
	const char *cluster_id;
	struct host_port address;
	struct host_port advertised; /* what the controller calls itself; no host: unknown */
	int32_t leader_id, leader_epoch;
	struct zookeeper_voter *voters; /* by ascending id */
	int32_t voter_count;
	const struct image *image;
};

/* Borrows the session. E_UNREACHABLE has it called again with a new one. */
typedef int zookeeper_work(struct zookeeper_session *z, void *ctx, struct err *err);

/* Connects to "HOST[:PORT],...[/CHROOT]" and returns the result of `work`. Retries for `wait_ms`
 * (< 0: forever), then E_UNREACHABLE. E_INVALID: a malformed string, or a real ZooKeeper. */
MUST_USE int zookeeper_run(const char *connect, int64_t wait_ms, zookeeper_work *work, void *ctx,
			   struct err *err);

/* The chroot that the brokers use: "" or "/PATH"; NULL before the first one has joined. */
const char *zookeeper_cluster_chroot(const struct zookeeper_session *z);

/* E_INVALID if the session's chroot is not the brokers'. */
MUST_USE int zookeeper_check_chroot(const struct zookeeper_session *z, struct err *err);

/* ---- Four-letter commands ------------------------------------------------------------------- */

/* Whether the first bytes of a connection are a four-letter command or the handshake of a
 * ZooKeeper client. No Kafka request begins with either. `len` is at least 4. */
bool zookeeper_is_command(const uint8_t *data, size_t len);

struct zookeeper_status {
	const struct config *config;
	const struct image *image;
	int32_t leader_id;       /* -1: none */
	const char *client_host; /* for the log */
};

/* Writes the reply to such bytes, of which it needs the first four. Any thread. */
void zookeeper_answer(struct out *reply, const uint8_t command[4],
		      const struct zookeeper_status *status);

#endif
