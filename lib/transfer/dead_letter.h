/* The headers with which frameworks mark a record that they move to a dead letter topic.
 *
 * Sources: KafkaHeaders and DeadLetterPublishingRecoverer of Spring Kafka,
 * KafkaMessageChannelBinder of Spring Cloud Stream, DeadLetterQueueReporter.java (Connect),
 * ExceptionHandlerUtils.java (Streams), ShareGroupDLQStateManager.java. */
#ifndef KAVKA_TRANSFER_DEAD_LETTER_H
#define KAVKA_TRANSFER_DEAD_LETTER_H

#include "client/producer/producer.h"
#include "wire/batch.h"

/* Of the headers that --dead-letter adds. */
#define DEAD_LETTER_PREFIX "kavka.errors."
/* The default of --dead-letter-limit: so many failures in a row are the job's mistake. */
#define DEAD_LETTER_LIMIT_DEFAULT "100"

struct dead_letter {
	struct str topic;  /* borrowed from the record, and not validated */
	int32_t partition; /* -1: unknown */
	/* A share group's letter refers to the original at `offset` (-1: unknown). It lacks the
	 * original's headers, and by default also its key and value. */
	bool is_reference;
	int64_t offset;

	const struct dead_letter_format *format;
};

/* False if no header names a topic. If the record was dead-lettered several times, reads the
 * headers of the last time. */
bool dead_letter_parse(struct dead_letter *out, const struct record *r);

/* Gives the record's headers without those of that last failure, so that it can be retried and
 * dead-lettered afresh. `out` has room for r->header_count. Returns their number. */
size_t dead_letter_strip(const struct dead_letter *letter, const struct record *r,
			 struct record_header *out);

struct dead_letter_cause {
	struct str topic;
	int32_t partition;
	const char *group, *message;
};

/* Gives the letter of a record for the topic `to`. Its last header is the message. It borrows from
 * the record and the cause, and the rest is in `arena`. */
struct producer_record dead_letter_make(struct str to, const struct record *r,
					const struct dead_letter_cause *cause, struct arena *arena);
/* Adds to a record's error that --dead-letter-limit is reached, and returns its code. */
int dead_letter_refuse(int64_t limit, struct err *err);

#endif
