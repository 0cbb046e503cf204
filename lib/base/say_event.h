/* INFO lines for events that can come in thousands, such as the leader changes of a failover.
 *
 * Each kind is limited separately, so that a flood of one hides no other: SAY_EVENTS_MAX lines in
 * SAY_WINDOW_MS, then one that counts the rest. Those are not formatted. Any thread may call. */
#ifndef KAVKA_BASE_SAY_EVENT_H
#define KAVKA_BASE_SAY_EVENT_H

#include "say.h"

#define SAY_EVENTS_MAX 200

/* `kind` is a literal, such as "leader change", which the count of suppressed lines quotes. */
#define say_event(kind, ...) say_event_line(kind, SAY_PLACE, __VA_ARGS__)
void say_event_line(const char *kind, const char *place, const char *fmt, ...) PRINTF_LIKE(3, 4);

#endif
