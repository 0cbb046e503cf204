/* Tuning of glibc's malloc(). With another C library these functions do nothing. */
#ifndef KAVKA_BASE_OS_ALLOCATOR_H
#define KAVKA_BASE_OS_ALLOCATOR_H

#include <stdint.h>

/* Blocks from `mmap_bytes` on are mapped separately, and free memory at the top of the heap is
 * returned from `trim_bytes` on. */
void os_allocator_set_thresholds(int mmap_bytes, int trim_bytes);
/* The heap grows by this much more than is needed. */
void os_allocator_set_padding(int bytes);
/* Limits the address space that is reserved for the heaps of threads. */
void os_allocator_limit_reservations(uint64_t bytes);
/* Returns free memory to the system. */
void os_allocator_trim(void);

#endif
