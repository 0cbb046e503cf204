/* The memory budget of the process, shared by all threads. It is unlimited unless budget_init() is
 * called, which only the broker does.
 *
 * Every buffer whose size follows from data or from the number of shards is charged to the account
 * of its purpose. One rule divides the budget: an account may grow while it holds less than remains
 * free. So one busy account gets half, two get a third each, and none can starve another. This is
 * the dynamic threshold scheme of shared-memory switches.
 *
 * Charging never fails. Callers check for room first, and then wait or take smaller steps. A step
 * cannot be smaller than one request or batch, by which an account may exceed its limit. To keep
 * that from stopping the others, each account is guaranteed 1/32 of the budget.
 *
 * There is no deadlock as long as work never waits for other work in its own account. */
#ifndef KAVKA_BASE_BUDGET_H
#define KAVKA_BASE_BUDGET_H

#include <stdbool.h>
#include <stddef.h>

enum budget_account {
	BUDGET_CLIENTS,    /* clients' requests and their responses, except: */
	BUDGET_CONSUMERS,  /* consumers' Fetch and ShareFetch, without the records */
	BUDGET_NODES,      /* requests of brokers and controllers */
	BUDGET_NEW_CONNS,  /* requests of a peer that may turn out to be a node */
	BUDGET_WAITING,    /* requests that wait for other requests */
	BUDGET_COPIES,     /* records that were read from a log into memory */
	BUDGET_FETCHERS,   /* responses that this broker's followers expect */
	BUDGET_BATCHES,    /* batches that are being scanned or decompressed */
	BUDGET_BACKGROUND, /* compaction and other maintenance */
	BUDGET_CACHES,     /* what is kept only to save time: budget_try_cache() */
	BUDGET_ACCOUNT_COUNT,
};

struct budget_options {
	size_t bytes;                             /* 0: unlimited */
	size_t fixed_bytes[BUDGET_ACCOUNT_COUNT]; /* a limit in place of the rule; 0: none */
	/* An account has room again after budget_await(). Called on any thread. */
	void (*has_room)(void *ctx);
	void *ctx;
};

/* While no other thread uses the budget. Charges remain. */
void budget_init(const struct budget_options *options);
size_t budget_size(void);

void budget_charge(enum budget_account account, size_t bytes);
void budget_release(enum budget_account account, size_t bytes);
size_t budget_held(enum budget_account account);

/* By how much the account may grow now; 0: it is exhausted. */
size_t budget_room(enum budget_account account);

/* The size for a step that would like `wanted_bytes` and needs `least_bytes`, when `sharer_count`
 * such steps divide the account's room. Charges nothing. */
size_t budget_fit(enum budget_account account, size_t wanted_bytes, size_t least_bytes,
		  unsigned sharer_count);

/* True if the account is exhausted; `has_room` is then called once that is over. */
bool budget_await(enum budget_account account);

/* Charges BUDGET_CACHES if memory is plentiful. False: free the memory instead of keeping it. */
bool budget_try_cache(size_t bytes);

/* Memory of BUDGET_BATCHES for a computation that can neither shrink nor yield to the event loop.
 * Claims that find no room run one at a time: the thread blocks until the previous one has ended.
 * So a claim must end on its thread, and must not wait for other threads. Zeroed at first. */
struct budget_claim {
	size_t bytes;
	bool is_exclusive;
};

/* Raises the claim to `bytes`, if it is lower. */
void budget_claim_raise(struct budget_claim *claim, size_t bytes);
void budget_claim_end(struct budget_claim *claim);

#endif
