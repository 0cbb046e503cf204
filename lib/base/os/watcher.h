/* One descriptor that becomes readable when any descriptor of a set is ready: the POSIX substitute
 * for nesting an epoll descriptor in an event loop. A thread waits in select().
 *
 * Each os_watcher_arm() reports readiness at most once. Wake-ups may be spurious. A watcher belongs
 * to one thread. */
#ifndef KAVKA_BASE_OS_WATCHER_H
#define KAVKA_BASE_OS_WATCHER_H

#include "base/err.h"

#include <sys/select.h>

struct os_watcher;

struct os_watch_set {
	fd_set readable, writable;
};

MUST_USE int os_watcher_open(struct os_watcher **out, struct err *err);
/* NULL is fine. */
void os_watcher_close(struct os_watcher *watcher);

int os_watcher_fd(const struct os_watcher *watcher);
/* Clears the readiness of os_watcher_fd(), and replaces the set by a copy of `set`. */
void os_watcher_arm(struct os_watcher *watcher, const struct os_watch_set *set);

#endif
