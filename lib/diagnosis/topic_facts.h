/* What a client can learn about a topic's log. No API describes segments or the cleaner, so the
 * rules infer them from offsets, timestamps, sizes and configs. An unknown number is negative. */
#ifndef KAVKA_DIAGNOSIS_TOPIC_FACTS_H
#define KAVKA_DIAGNOSIS_TOPIC_FACTS_H

#include "diagnosis/inquiry.h"

struct topic_policy {
	bool is_known;
	bool deletes, compacts, is_tiered;
	int64_t retention_ms, retention_bytes; /* -1: unlimited */
	bool has_own_retention;                /* retention.ms is set on the topic */
	int64_t roll_ms; /* segment.ms, or with compaction a lower max.compaction.lag.ms */
	int64_t segment_bytes;
	int64_t min_compaction_lag_ms, max_compaction_lag_ms;
	double min_dirty_ratio;
};

struct log_facts {
	int32_t partition;
	int64_t bytes;
	int64_t start_offset, end_offset, last_stable_offset;
	int64_t first_timestamp;
	int64_t max_timestamp, max_timestamp_offset;

	/* Read for a few partitions; zero in the others. */
	const struct open_txn *txn;
	int64_t producer_count;
	int64_t one_record_producer_count;
	/* Those of the last hour, and the number of its minutes in which any of them wrote. */
	int64_t one_record_recent_count, one_record_minute_count;
};

struct sampled_key {
	struct str key;
	int32_t partition;
	int64_t offset, timestamp;
	bool is_recent; /* from the end of the log */
};

struct topic_facts {
	struct str name;
	int32_t partition_count;
	int64_t read_ms;       /* a group may be observed for long between this and the diagnosis */
	int64_t max_timestamp; /* of all logs, including purged records; 0: none */
	struct topic_policy policy;
	struct log_facts *logs; /* of the partitions with known offsets, the longest first */
	size_t log_count;

	/* From the ends of the first `sampled_log_count` logs, and from further back in the first.
	 * Sorted by key, partition and offset. A record may occur twice. */
	struct sampled_key *keys;
	size_t key_count, sampled_log_count;
	int64_t recent_count, unkeyed_count; /* of the records at those ends */
	/* Estimates for the first log, if there are keys. */
	double record_bytes;
	int64_t closed_end_offset; /* with compaction: earlier records are in closed segments */
};

/* Gives the facts of the only topic in `metadata`, in the inquiry's arena. Without `may_read`, it
 * sends no request that needs Read. */
const struct topic_facts *topic_facts_read(struct inquiry *q,
					   const struct metadata_response *metadata, bool may_read);

/* The size before replication; -1 if that of a partition is unknown. */
int64_t topic_facts_bytes(const struct topic_facts *t);

int sampled_key_order(const void *left, const void *right);

static inline int64_t log_facts_length(const struct log_facts *log)
{
	return log->end_offset - log->start_offset;
}

#endif
