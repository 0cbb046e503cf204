/* A broker sends transaction markers and share group state to its own inter-broker listener like
 * to any other broker's. If that listener uses TLS or SASL, the probe logs in to it as soon as it
 * accepts connections, and again with backoff until that succeeds. A failure is logged, and
 * broker.has_login_failure reports it to DescribeCluster.
 *
 * Shard 0. */
#ifndef KAVKA_BROKER_SERVER_LOGIN_PROBE_H
#define KAVKA_BROKER_SERVER_LOGIN_PROBE_H

struct login_probe;
struct server;

/* NULL: the listener needs no login. */
struct login_probe *login_probe_start(struct server *server);
/* Frees it; NULL is fine. */
void login_probe_stop(struct login_probe *probe);

#endif
