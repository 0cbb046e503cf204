/* Detects records whose timestamps are already past the retention of the topic that receives them.
 * A broker acknowledges such records, and may delete them at its next retention check. */
#ifndef KAVKA_TRANSFER_RETENTION_CHECK_H
#define KAVKA_TRANSFER_RETENTION_CHECK_H

#include "transfer/targets.h"

/* For one topic. Zeroed, it detects nothing. */
struct retention_check {
	int64_t retention_ms; /* 0: none, or not known */
	bool is_restamped;    /* with LogAppendTime */
	bool is_reported;

	/* By retention_check_compare(): the limits that are lower than a source's. */
	bool has_shorter_time;
	int64_t smaller_bytes; /* retention.bytes; 0: none */
};

void retention_check_configure(struct retention_check *check, const struct topic_configs *configs);
/* For each source of the topic. A config that either side lacks is not compared. */
void retention_check_compare(struct retention_check *check, const struct topic_configs *source,
			     const struct topic_configs *configs);
bool retention_check_expires(const struct retention_check *check, int64_t timestamp);
/* True, with the text in `warning`, for the first timestamp that has expired. */
bool retention_check_warns(struct retention_check *check, struct str topic, int64_t timestamp,
			   struct err *warning);

#endif
