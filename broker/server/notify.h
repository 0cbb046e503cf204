/* The readiness protocol of systemd's Type=notify: sd_notify(3). */
#ifndef KAVKA_BROKER_SERVER_NOTIFY_H
#define KAVKA_BROKER_SERVER_NOTIFY_H

/* Sends `state`, lines of NAME=VALUE, to $NOTIFY_SOCKET if that is set. A failure is logged. */
void notify_send(const char *state);

struct server;

/* The other voters may be started only after this node's start has returned. So it reports READY=1
 * within seconds even if it has not joined, unless its quorum refuses it.
 *
 * Blocks the main thread until then, or until the node has joined or must stop. Without a service
 * manager it does nothing. */
void notify_joining(struct server *server);

#endif
