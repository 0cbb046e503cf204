/* Predicts what changes would cost in safety, by comparing the state before and after them.
 *
 *	struct proposal proposal = {.arena = arena};
 *	proposal_add(&proposal, (struct proposed){PROPOSE_REPLICAS, topic, 0, .brokers = ids});
 *	rc = proposal_check(&proposal, client, &risks, err);
 *
 * A risk is reported only if the changes cause or worsen it. The number of round trips does not
 * depend on the number of topics, partitions or groups. Everything lives in the arena. */
#ifndef KAVKA_CLUSTER_PROPOSAL_H
#define KAVKA_CLUSTER_PROPOSAL_H

#include "cluster/state.h"
#include "cluster/tally.h"

#define ALL_PARTITIONS (-1)

enum proposed_kind {
	/* Of topics. */
	PROPOSE_CONFIG,          /* without a topic, it is the default of all brokers */
	PROPOSE_PARTITION_COUNT, /* to `number` */
	/* Of partitions. */
	PROPOSE_REPLICAS,       /* to `brokers` */
	PROPOSE_DELETE_RECORDS, /* below the offset `number`; negative: all */
	PROPOSE_UNCLEAN_ELECTION,
	PROPOSE_UNREGISTER, /* `brokers` */
	PROPOSE_STOP,       /* `brokers`; also reports partitions that are unavailable already */
};

/* Names and lists are borrowed. */
struct proposed {
	enum proposed_kind kind;
	struct str topic;  /* null: all */
	int32_t partition; /* or ALL_PARTITIONS; ignored without a topic */
	struct ids brokers;
	int64_t number;
	struct str name, value; /* of a topic config; a null value removes it */
};

struct proposal {
	struct arena *arena;
	struct proposed *changes;
	size_t count, cap;
};

/* The worst first. */
enum risk {
	RISK_UNCLEAN,
	RISK_UNREAD,
	RISK_OFFLINE,
	RISK_UNWRITABLE,
	RISK_UNWRITABLE_WHILE_MOVING,
	RISK_UNWRITABLE_ONCE_MOVED,
	RISK_DISK,
	RISK_UNREGISTERED,
	RISK_BELOW_MIN_ISR,
	RISK_NO_SPARE,
	RISK_RACK,
	RISK_KEYS,
	RISK_UNCHECKED, /* a fact that the check needs is missing */
	RISK_COUNT,
};

struct risks {
	struct tally of[RISK_COUNT];
	bool has_outage; /* RISK_UNCHECKED has a cause other than a refusal */
};

/* Ignores a config that cannot cause a risk. */
void proposal_add(struct proposal *p, struct proposed change);

/* Reads the state and finds all risks. Fails only if it is interrupted, or gets no metadata. */
MUST_USE int proposal_check(const struct proposal *p, struct client *client, struct risks *out,
			    struct err *err);
/* The part of it without I/O: finds all risks but RISK_UNREAD and RISK_UNCHECKED, and returns the
 * state afterwards. */
struct cluster_state proposal_compare(const struct proposal *p, const struct cluster_state *before,
				      struct risks *out);

/* "partitions would span fewer racks: orders-0, orders-1"; NULL if there is no such risk. */
const char *risks_text(const struct risks *risks, enum risk risk, struct arena *arena);

#endif
