/* The requests of tools with --zookeeper. Kafka's old tools read and wrote ZooKeeper, so they
 * needed neither a login on a broker nor an ACL. Here, writes go to the active controller. Reads
 * that a controller does not serve are answered in the tool's process, from the session's copy of
 * the metadata: the controller offers no additional request for them. */
#ifndef KAVKA_BROKER_ZOOKEEPER_TOOLS_H
#define KAVKA_BROKER_ZOOKEEPER_TOOLS_H

#include "zookeeper/zookeeper.h"

/* Whether live brokers serve a client that has neither a login nor ACLs. */
bool zookeeper_has_open_brokers(const struct zookeeper_session *z);

/* Gives the response, which lives as long as the session, or NULL if the request is for a broker.
 * E_INVALID: it is, but none has a PLAINTEXT listener. E_CLOSED: the controller did not
 * respond, and may have executed the request. */
MUST_USE int zookeeper_serve_tool(struct zookeeper_session *z, int16_t api_key, int16_t version,
				  const void *request, void **response, struct err *err);

#endif
