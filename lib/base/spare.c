#include "base/spare.h"

#include "base/budget.h"

#include <pthread.h>
#include <stdlib.h>

#define SPARES_MAX 256

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of all below */
static struct buf *spares[SPARES_MAX + 1];
static size_t spare_count, user_count;

/* Removes the smallest that has at least that size. NULL: none has. */
static struct buf *spares_remove(size_t size)
{
	struct buf **best = NULL;

	for (struct buf **b = spares; b < spares + spare_count; b++)
		if ((*b)->size >= size && (!best || (*b)->size < (*best)->size))
			best = b;
	if (!best)
		return NULL;

	struct buf *found = *best;

	*best = spares[--spare_count];
	budget_release(BUDGET_CACHES, found->size);
	return found;
}

/* Frees the smallest ones that exceed the users' share. */
static void spares_trim(void)
{
	while (spare_count > MIN(user_count * SPARES_PER_USER, (size_t)SPARES_MAX))
		free(spares_remove(0));
}

void spares_add_user(void)
{
	pthread_mutex_lock(&lock);
	user_count++;
	pthread_mutex_unlock(&lock);
}

void spares_remove_user(void)
{
	pthread_mutex_lock(&lock);
	user_count--;
	spares_trim();
	pthread_mutex_unlock(&lock);
}

struct buf *spare_take(size_t size)
{
	if (size < SPARE_BYTES_MIN)
		return NULL;
	pthread_mutex_lock(&lock);

	struct buf *b = spares_remove(size);

	pthread_mutex_unlock(&lock);
	if (b)
		atomic_store_explicit(&b->ref_count, 1, memory_order_relaxed);
	return b;
}

void spare_put(struct buf *b)
{
	b->release = NULL;
	if (b->size < SPARE_BYTES_MIN || b->size > SPARE_BYTES_MAX || !budget_try_cache(b->size)) {
		free(b);
		return;
	}
	pthread_mutex_lock(&lock);
	spares[spare_count++] = b;
	spares_trim();
	pthread_mutex_unlock(&lock);
}
