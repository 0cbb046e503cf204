/* The readiness protocol of systemd's Type=notify: sd_notify(3). */
#ifndef KAVKA_BROKER_SERVER_NOTIFY_H
#define KAVKA_BROKER_SERVER_NOTIFY_H

/* Sends `state`, lines of NAME=VALUE, to $NOTIFY_SOCKET if that is set. A failure is logged. */
void notify_send(const char *state);

#endif
