#include "base/os/allocator.h"

#include "base/check.h"

#include <limits.h>

#ifdef __GLIBC__
#include <malloc.h>

/* The address space that glibc reserves for each thread's heap. */
#define RESERVATION_BYTES ((uint64_t)64 * 1024 * 1024)
#endif

void os_allocator_set_thresholds(int mmap_bytes UNUSED, int trim_bytes UNUSED)
{
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, mmap_bytes);
	mallopt(M_TRIM_THRESHOLD, trim_bytes);
#endif
}

void os_allocator_set_padding(int bytes UNUSED)
{
#ifdef __GLIBC__
	mallopt(M_TOP_PAD, bytes);
#endif
}

void os_allocator_limit_reservations(uint64_t bytes UNUSED)
{
#ifdef __GLIBC__
	mallopt(M_ARENA_MAX, (int)MIN(bytes / RESERVATION_BYTES + 1, INT_MAX));
#endif
}

void os_allocator_trim(void)
{
#ifdef __GLIBC__
	malloc_trim(0);
#endif
}
