/* The JVM's options for monitoring. Prometheus's JMX exporter, -javaagent:JAR=[HOST:]PORT:FILE, is
 * replaced by the node's own metrics server. The jar is not read, and FILE's rules do not apply.
 * Source: github.com/prometheus/jmx_exporter, Arguments.java */
#ifndef KAVKA_BROKER_SERVER_JMX_EXPORTER_H
#define KAVKA_BROKER_SERVER_JMX_EXPORTER_H

#include "config/config.h"
#include "server/server.h"

/* The HOST:PORT on which to replace the exporter or else the JMX port, in `arena`, or NULL. Warns
 * of every agent that has no effect, and of a JMX port. */
const char *jmx_exporter_address(const struct config *config, const struct server_options *options,
				 struct arena *arena);

#endif
