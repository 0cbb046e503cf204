/* The task of the PostgreSQL source, which is Debezium's PostgresConnector.
 *
 * It has two connections: one for replication, and one for SQL, which reads the catalog and the
 * snapshot. After a transient error it closes both and reconnects, from the position in memory.
 *
 *	connect -> [catch up ->] snapshot -> connect -> stream
 *
 * A new slot exports the snapshot at which its changes begin. If the slot exists, the SQL
 * connection takes a snapshot, and the stream catches up to it (visibility.h). With an offset, it
 * emits those changes: an interrupted snapshot, which is restarted, may have emitted rows that have
 * been deleted since. Without one it discards them, so no row is emitted before one is stored.
 *
 * While it streams, signals can request incremental snapshots (signal.c, incremental.c), and
 * blocking ones. Once all that it has streamed is visible, it reconnects for those, catches up
 * and takes a snapshot of their tables.
 *
 * Only positions that Kafka has stored are confirmed to the slot. */
#ifndef KAVKA_CMD_CONNECT_POSTGRES_SOURCE_SOURCE_INT_H
#define KAVKA_CMD_CONNECT_POSTGRES_SOURCE_SOURCE_INT_H

#include "base/say.h"
#include "cmd/extras/connect/postgres/source/catalog.h"
#include "cmd/extras/connect/postgres/source/events.h"
#include "cmd/extras/connect/postgres/source/position.h"
#include "cmd/extras/connect/postgres/source/visibility.h"

#define SAY_PLACE "connect/postgres"
#define UNDEFINED_TABLE "42P01"
/* A poll ends when it reaches either limit. */
#define CDC_POLL_ROWS_MAX 8192
#define CDC_POLL_BYTES_MAX (4 << 20)

enum cdc_phase {
	CDC_CONNECTING,
	CDC_STREAMING, /* also catching up */
	CDC_SNAPSHOTTING,
	CDC_FINISHED, /* snapshot.mode=initial_only */
};

enum cdc_stream_mode {
	CDC_FOLLOW,
	CDC_CATCH_UP, /* to the snapshot that is open */
	CDC_DISCARD,  /* the same without emitting */
};

struct cdc_stream {
	enum cdc_stream_mode mode;
	struct map tables;           /* by oid, as pgoutput has described them */
	struct cdc_table *described; /* by the last message for a table, if that was no change */
	uint64_t received_lsn;
	int64_t status_ms, heartbeat_ms; /* when the next one is due */
	int64_t blocking_ms;             /* a blocking snapshot is postponed until then */
	bool has_gap;                    /* the server has skipped a change */
	bool is_drained;                 /* the last poll received changes until none was left */

	/* Of the transaction that is being received. */
	bool is_in_transaction;
	/* its BEGIN record is emitted with the first event, which a position can name */
	bool owes_begin;
	bool has_refreshed;
	bool is_visible;       /* other sessions are known to see it */
	bool awaits_connector; /* it may stay invisible until the connector confirms it */
	uint32_t xid;
	int64_t commit_us;
	uint64_t begin_lsn;
	struct cdc_event_id event;
	char *origin;
	uint64_t origin_lsn;
};

struct cdc_snapshot {
	struct arena arena;
	struct cdc_listing listing;
	struct cdc_visibility visibility;
	size_t index;      /* of the table that is read, or next */
	size_t last_index; /* of the last table that has rows */
	struct cdc_stamp stamp;
	const json_t *blocking; /* the position's first; NULL: it is an initial snapshot */
	bool has_begun;         /* it has begun to read tables */
	/* An earlier attempt of an initial snapshot has ended with one. */
	bool has_internal_error;

	struct cdc_table *table; /* NULL between tables */
	int64_t row_count;
	/* A row is emitted once the next has arrived, because the last one is marked. */
	struct out next_line, line;
	struct cdc_tuple row; /* the last one emitted, in `line` */
};

/* The incremental snapshot of the first table in the position's requests. */
struct cdc_incremental {
	bool is_paused;
	int64_t retry_ms; /* no chunk is read before it */
	uint32_t *unseen; /* streamed transactions that are not known to be visible */
	size_t unseen_count, unseen_cap;
	struct cdc_table *table; /* NULL: not described yet */
	const char *version;     /* of its columns in the catalog */
	int64_t row_count;       /* rows of the table that this task has emitted */

	/* The chunk that waits for the stream. */
	PGresult *rows;      /* NULL: there is none */
	json_t *next_cursor; /* NULL: it is the table's last */
	struct cdc_visibility visibility;
	struct arena arena;
};

struct cdc_signal_topic {
	struct consumer *consumer; /* NULL: the channel is not enabled */
	int64_t unstored_offset;   /* of the first signal that no stored offset reflects */
	int64_t retry_ms;          /* after an error, it is not polled before this */
	int64_t check_ms;          /* when its connection is next checked */
	bool has_received;
};

struct cdc_source {
	const struct task_context *context;
	struct cdc_config config;
	struct arena arena; /* of one message or row */
	struct cdc_converter converter;
	struct cdc_events events;
	char *partition;

	struct cdc_position position;
	bool has_started;    /* until then, the position follows the stored offset */
	bool has_moved;      /* since the last checkpoint */
	bool awaits_commit;  /* of the last checkpoint */
	uint64_t stored_lsn; /* the resume_lsn of the offset that Kafka has */
	/* The end of the changes that the slot had retained before the first offset; 0: none. */
	uint64_t retained_lsn;
	bool owes_snapshot; /* snapshot.mode=always */
	bool owns_slot;     /* the task has created it, or streamed from it */
	/* The stream has ended for a blocking snapshot, so all before the position is visible. */
	bool has_yielded;

	enum cdc_phase phase;
	struct pg sql, replication;
	bool is_standby;     /* when they were opened */
	bool obeys_policies; /* snapshots accept row-level security */
	struct cdc_stream stream;
	struct cdc_snapshot snapshot;
	struct cdc_incremental incremental;
	struct cdc_signal_topic signal_topic;
	uint64_t wal_end_lsn;     /* as last measured for the slot's lag; 0: unknown */
	bool is_wildcard_standby; /* only a * in synchronous_standby_names matches the connector */
	bool is_awaited;          /* commits wait for it; both are measured with wal_end_lsn */
	int64_t measure_ms;       /* when that is next due */
	int64_t retry_ms;         /* when the last reconnection was, or the next is, due */
	int64_t waited_ms;        /* total backoff since a connection was last stable */
	int64_t slot_deadline_ms; /* for a slot that another process holds; 0: none does */
};

/* The content of a notification. */
struct cdc_progress {
	const char *type;   /* Debezium's SnapshotStatus, such as "STARTED" */
	const char *table;  /* that is in progress or, with a status, has been scanned; or NULL */
	const char *status; /* such as "SUCCEEDED"; or NULL */
	int64_t row_count;
};

/* ---- slot.c ---- */
MUST_USE int cdc_open(struct pg *pg, const struct task_context *context, bool is_replication,
		      struct err *err);
/* Connects, checks the slot against the position, and enters the next phase. */
MUST_USE int cdc_connect(struct cdc_source *source, struct err *err);
/* Publishes how far the stored offset is behind the server's WAL. Resets source->arena. */
MUST_USE int cdc_slot_measure(struct cdc_source *source, struct err *err);
MUST_USE int cdc_slot_drop(struct cdc_source *source, struct err *err);

/* ---- publication.c ---- */
/* Creates or updates the publication, according to publication.autocreate.mode. Returns 1 if it has
 * created it. */
MUST_USE int cdc_publication_prepare(struct cdc_source *source, struct err *err);

/* ---- identity.c ---- */
MUST_USE int cdc_identity_prepare(struct cdc_source *source, struct err *err);

/* ---- old_key.c ---- */
/* For a partition that pgoutput has described just before a change of `table`. */
void cdc_old_key_add_partition(const struct cdc_table *table, struct cdc_table *partition);
/* For each change of a captured table, before the next two. `tables` are the stream's. */
void cdc_old_key_prepare(struct cdc_table *table, struct map *tables);
/* A key column whose old value an update or delete with that old row lacks, or NULL. */
const char *cdc_old_key_gap(const struct cdc_table *table, const struct cdc_tuple *before);
/* E_MALFORMED if the change lacks part of its old key. If the config accepts that, `old_key`, from
 * cdc_table_convert(), becomes null. */
MUST_USE int cdc_old_key_check(const struct cdc_config *config, const struct cdc_table *table,
			       const struct pgoutput_message *change, struct data_value *old_key,
			       struct err *err);

/* ---- reselect.c ---- */
/* Completes the new row of an update, in source->arena. */
MUST_USE int cdc_reselect(struct cdc_source *source, const struct cdc_table *table,
			  const struct pgoutput_message *change, struct err *err);

/* ---- notification.c ---- */
/* These do nothing unless the channel is enabled. Errors are those of events.h. */
MUST_USE int cdc_notify_snapshot(struct cdc_source *source, const struct cdc_progress *progress,
				 struct err *err);
/* `request` is one of the position's. */
MUST_USE int cdc_notify_incremental(struct cdc_source *source, const json_t *request,
				    const struct cdc_progress *progress, struct err *err);

/* ---- stream.c ---- */
/* Streams from the position. */
MUST_USE int cdc_stream_start(struct cdc_source *source, enum cdc_stream_mode mode,
			      struct err *err);
MUST_USE int cdc_stream_poll(struct cdc_source *source, int64_t timeout_ms, struct err *err);
/* Sends a status update if one is due. */
MUST_USE int cdc_stream_report(struct cdc_source *source, struct err *err);
void cdc_stream_stop(struct cdc_source *source);

/* ---- snapshot.c ---- */
/* Opens the snapshot's transaction and locks its tables. `name` is that of an exported snapshot;
 * with NULL it takes its own. */
MUST_USE int cdc_snapshot_open(struct cdc_source *source, const char *name, struct err *err);
/* Enters the snapshot phase, once the position is where the snapshot belongs. */
void cdc_snapshot_start(struct cdc_source *source);
MUST_USE int cdc_snapshot_poll(struct cdc_source *source, int64_t timeout_ms, struct err *err);
/* Filters a result of opening or polling. A blocking snapshot that cannot succeed is skipped with a
 * warning, because its signal would fail every restart too. An initial one is retried only once
 * after an internal error. */
MUST_USE int cdc_snapshot_result(struct cdc_source *source, int rc, struct err *err);
void cdc_snapshot_close(struct cdc_source *source);

/* ---- signal.c ---- */
/* Act on a new row of the signal table, and on the value of a record of the signal topic. After a
 * transient error, nothing has changed. */
MUST_USE int cdc_signal_row(struct cdc_source *source, const struct cdc_tuple *row,
			    struct err *err);
MUST_USE int cdc_signal_record(struct cdc_source *source, struct str value, struct err *err);

/* ---- signal_topic.c ---- */
/* These do nothing unless the channel is enabled. The topic must be closed even after an error. */
MUST_USE int cdc_signal_topic_open(struct cdc_source *source, struct err *err);
/* Acts on the signals that have arrived. Resets source->arena. */
MUST_USE int cdc_signal_topic_poll(struct cdc_source *source, struct err *err);
void cdc_signal_topic_close(struct cdc_source *source);

/* ---- incremental.c ---- */
/* Before the stream starts: notes the transactions that an earlier stream may have had. */
MUST_USE int cdc_incremental_open(struct cdc_source *source, struct err *err);
/* For each transaction that the stream begins. */
void cdc_incremental_note(struct cdc_source *source, uint32_t xid);
/* Waits briefly until those are visible; E_AGAIN if they are not. Discards the pending chunk. */
MUST_USE int cdc_incremental_await_visible(struct cdc_source *source, struct err *err);
/* Reads a chunk, if one is due. */
MUST_USE int cdc_incremental_read(struct cdc_source *source, struct err *err);
/* Shortens the timeout to when the next chunk is due. */
int64_t cdc_incremental_timeout_ms(const struct cdc_source *source, int64_t timeout_ms);
/* Emits the pending chunk. Resets source->arena. */
MUST_USE int cdc_incremental_emit(struct cdc_source *source, struct err *err);
/* Removes one of the position's requests. */
void cdc_incremental_remove(struct cdc_source *source, size_t index);
/* Discards the state that depends on the connections. */
void cdc_incremental_close(struct cdc_source *source);

/* ---- source.c ---- */
/* Sets the position to the offset that is stored now. */
MUST_USE int cdc_read_offset(struct cdc_source *source, struct err *err);
/* Discards the position, any pending checkpoint and the stored offset. The task must not connect
 * until the removal is stored: a new slot or more WAL can make the old offset look valid again. */
void cdc_remove_offset(struct cdc_source *source);
bool cdc_is_removing_offset(const struct cdc_source *source);
/* Whether the row is to be omitted after that result of cdc_table_convert(). Then clears `err`. */
bool cdc_skips_row(const struct cdc_source *source, int rc, struct err *err);
/* Closes both connections. The next poll reconnects. */
void cdc_disconnect(struct cdc_source *source);

#endif
