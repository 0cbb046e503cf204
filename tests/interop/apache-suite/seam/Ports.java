package seam;

import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.server.ServerSocketFactory;

/**
 * The ports of one node, by listener. They lie below the ephemeral range and the worker has its own
 * network namespace, so nothing else takes them. As a ServerSocketFactory they travel from the test
 * kit to the node.
 */
public final class Ports implements ServerSocketFactory {
	private static final int FIRST = 20000;
	private static final int COUNT = 10000;
	private static final AtomicInteger ASSIGNED = new AtomicInteger();

	private final Map<String, Integer> ports = new ConcurrentHashMap<>();

	static int next() {
		return FIRST + ASSIGNED.getAndIncrement() % COUNT;
	}

	/** Assigns a port on first use. */
	public int get(String listener) {
		return ports.computeIfAbsent(listener.toUpperCase(Locale.ROOT), name -> next());
	}

	public void set(String listener, int port) {
		ports.put(listener.toUpperCase(Locale.ROOT), port);
	}

	@Override
	public ServerSocketChannel openServerSocket(String listener, InetSocketAddress address,
			int backlog, int receiveBufferBytes) {
		throw new NotApplicable("ServerSocketFactory.openServerSocket");
	}
}
