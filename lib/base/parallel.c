#include "base/parallel.h"

#include "base/mem.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

struct parallel {
	void (*run)(void *ctx, size_t index);
	void *ctx;
	size_t count;
	atomic_size_t next_index;
};

static void *parallel_work(void *arg)
{
	struct parallel *p = arg;

	for (size_t i = p->next_index++; i < p->count; i = p->next_index++)
		p->run(p->ctx, i);
	return NULL;
}

void parallel_run(size_t count, void *ctx, void (*run)(void *ctx, size_t index))
{
	struct parallel p = {.run = run, .ctx = ctx, .count = count};
	pthread_t *threads = xcalloc(count + 1, sizeof(*threads));
	size_t thread_count = 0;

	while (thread_count + 1 < count && p.next_index < count &&
	       pthread_create(&threads[thread_count], NULL, parallel_work, &p) == 0)
		thread_count++;
	(void)parallel_work(&p);
	for (size_t i = 0; i < thread_count; i++)
		pthread_join(threads[i], NULL);
	free(threads);
}
