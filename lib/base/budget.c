#include "base/budget.h"

#include "base/check.h"
#include "base/mem.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#define GUARANTEED_FRACTION 32
/* Caches of idle threads are never released, so they stop at this fraction of what is free. */
#define CACHES_FRACTION 4

static struct budget_options budget;
static atomic_size_t held_bytes[BUDGET_ACCOUNT_COUNT];
static atomic_uint awaited_accounts; /* a bit for each */

static pthread_mutex_t exclusive_lock = PTHREAD_MUTEX_INITIALIZER;
static _Thread_local unsigned exclusive_count; /* claims may nest */

void budget_init(const struct budget_options *options)
{
	budget = *options;
	atomic_store(&awaited_accounts, 0);
}

size_t budget_size(void)
{
	return budget.bytes ? budget.bytes : SIZE_MAX / 2;
}

size_t budget_held(enum budget_account account)
{
	return atomic_load(&held_bytes[account]);
}

static size_t saturating_sub(size_t a, size_t b)
{
	return a > b ? a - b : 0;
}

static size_t budget_unused(void)
{
	size_t used = 0;

	for (enum budget_account account = 0; account < BUDGET_ACCOUNT_COUNT; account++)
		used += budget_held(account);
	return saturating_sub(budget_size(), used);
}

size_t budget_room(enum budget_account account)
{
	size_t held = budget_held(account), shared;

	if (budget.fixed_bytes[account])
		return saturating_sub(budget.fixed_bytes[account], held);
	/* Each byte that the account gains is also one less that is free. */
	shared = saturating_sub(budget_unused(), held) / 2;
	return MAX(shared, saturating_sub(budget_size() / GUARANTEED_FRACTION, held));
}

size_t budget_fit(enum budget_account account, size_t wanted_bytes, size_t least_bytes,
		  unsigned sharer_count)
{
	size_t share = budget_room(account) / MAX(sharer_count, 1);

	return MIN(wanted_bytes, MAX(share, least_bytes));
}

void budget_charge(enum budget_account account, size_t bytes)
{
	atomic_fetch_add(&held_bytes[account], bytes);
}

/* A release from any account can make room in all of them. */
static void budget_notify(void)
{
	unsigned awaited = atomic_load(&awaited_accounts), ready = 0;

	for (enum budget_account account = 0; awaited >> account; account++)
		if ((awaited & 1U << account) && budget_room(account) > 0)
			ready |= 1U << account;
	if (ready && (atomic_fetch_and(&awaited_accounts, ~ready) & ready))
		budget.has_room(budget.ctx);
}

void budget_release(enum budget_account account, size_t bytes)
{
	size_t before;

	if (bytes == 0)
		return;
	before = atomic_fetch_sub(&held_bytes[account], bytes);
	assert(before >= bytes);
	budget_notify();
}

bool budget_await(enum budget_account account)
{
	if (budget_room(account) > 0)
		return false;
	/* A concurrent release either sees the bit, or is seen by the second check. */
	atomic_fetch_or(&awaited_accounts, 1U << account);
	return budget_room(account) == 0;
}

bool budget_try_cache(size_t bytes)
{
	if (budget_held(BUDGET_CACHES) + bytes > budget_unused() / CACHES_FRACTION)
		return false;
	budget_charge(BUDGET_CACHES, bytes);
	return true;
}

void budget_claim_raise(struct budget_claim *claim, size_t bytes)
{
	if (bytes <= claim->bytes)
		return;
	/* Charged before the check, so that two threads cannot both count on the same room. */
	budget_charge(BUDGET_BATCHES, bytes - claim->bytes);
	claim->bytes = bytes;
	if (claim->is_exclusive || budget_room(BUDGET_BATCHES) > 0)
		return;
	claim->is_exclusive = true;
	if (exclusive_count++ == 0)
		pthread_mutex_lock(&exclusive_lock);
}

void budget_claim_end(struct budget_claim *claim)
{
	budget_release(BUDGET_BATCHES, claim->bytes);
	if (claim->is_exclusive && --exclusive_count == 0)
		pthread_mutex_unlock(&exclusive_lock);
	*claim = (struct budget_claim){0};
}
