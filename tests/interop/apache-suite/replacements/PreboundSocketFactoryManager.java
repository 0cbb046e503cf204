package org.apache.kafka.common.test;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.server.ServerSocketFactory;
import seam.Ports;

/** Assigns ports without binding them, so that another process can. */
public class PreboundSocketFactoryManager implements AutoCloseable {
	private final Map<Integer, Ports> nodes = new ConcurrentHashMap<>();

	public ServerSocketFactory getOrCreateSocketFactory(int nodeId) {
		return ports(nodeId);
	}

	public int getOrCreatePortForListener(int nodeId, String listener) {
		return ports(nodeId).get(listener);
	}

	public void swapPortsForListener(int nodeA, int nodeB, String listener, int portA,
			int portB) {
		ports(nodeA).set(listener, portB);
		ports(nodeB).set(listener, portA);
	}

	@Override
	public void close() {
	}

	private Ports ports(int nodeId) {
		return nodes.computeIfAbsent(nodeId, id -> new Ports());
	}
}
