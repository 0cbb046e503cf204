package seam;

import com.yammer.metrics.core.Gauge;
import com.yammer.metrics.core.Meter;
import com.yammer.metrics.core.Metric;
import com.yammer.metrics.core.MetricName;
import com.yammer.metrics.core.MetricsRegistry;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.ConnectException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;

/** A node's /metrics and /readyz, and the JVM metrics that are answered from them. */
public final class MetricsView {
	/** The value of a metric that the node does not export, or of any while it is down. */
	static final long ABSENT = -1;

	private static final int HTTP_TIMEOUT_MS = 60_000;
	private static final String EXPIRED_CONNECTIONS =
		"kafka_network_socketserver_expiredconnectionskilledcount";
	private static final String UNCLEAN_ELECTIONS =
		"kafka_controller_controllerstats_uncleanleaderelections_total";

	final int port = Ports.next();
	private final Node node;

	MetricsView(Node node) {
		this.node = node;
	}

	boolean isReady() {
		return request("/readyz").startsWith("HTTP/1.1 200");
	}

	/** The sum over all samples of a metric. */
	long get(String name) {
		return sum(name + " ", name + "{");
	}

	long get(String name, TopicPartition partition) {
		return sum("%s{topic=\"%s\",partition=\"%d\"}"
			.formatted(name, partition.topic(), partition.partition()));
	}

	public BrokerState brokerState() {
		long state = get("kafka_server_kafkaserver_brokerstate");

		return state == ABSENT ? BrokerState.NOT_RUNNING
			: BrokerState.fromValue((byte) state);
	}

	/** The authentication counters, summed over listeners. */
	public Metrics socketServerMetrics() {
		var metrics = new Metrics();
		String group = "socket-server-metrics";

		for (String name : List.of("successful-authentication-total",
				"failed-authentication-total", "successful-reauthentication-total",
				"failed-reauthentication-total")) {
			String exported = ("kafka_server_" + group + "_" + name).replace('-', '_');

			metrics.addMetric(metrics.metricName(name, group),
				(config, now) -> (double) get(exported));
		}
		metrics.addMetric(metrics.metricName("expired-connections-killed-count", group),
			(config, now) -> (double) get(EXPIRED_CONNECTIONS));
		return metrics;
	}

	/** Publishes in the JVM's registry. As in Apache's tests, nodes share the names. */
	void registerYammerMetrics() {
		if (node.isController()) {
			register("UncleanLeaderElectionsPerSec", Fake.of(Meter.class)
				.on("count", () -> get(UNCLEAN_ELECTIONS))
				.on("processWith", () -> null)
				.on("stop", () -> null)
				.build());
		} else {
			register("ExpiredConnectionsKilledCount", new Gauge<Double>() {
				@Override
				public Double value() {
					return (double) get(EXPIRED_CONNECTIONS);
				}
			});
		}
	}

	private static void register(String name, Metric metric) {
		MetricsRegistry registry = KafkaYammerMetrics.defaultRegistry();
		var metricName = new MetricName(Node.class, name);

		registry.removeMetric(metricName);
		try {
			// The public methods accept no Meter but their own.
			Method add = MetricsRegistry.class
				.getDeclaredMethod("getOrAdd", MetricName.class, Metric.class);

			add.setAccessible(true);
			add.invoke(registry, metricName, metric);
		} catch (ReflectiveOperationException e) {
			throw new IllegalStateException(e);
		}
	}

	private long sum(String... prefixes) {
		String text = request("/metrics");
		long sum = ABSENT;

		for (String prefix : prefixes) {
			int start = text.indexOf("\n" + prefix);

			while (start >= 0) {
				int end = text.indexOf('\n', start + 1);
				String value = text.substring(text.lastIndexOf(' ', end) + 1, end);

				sum = Math.max(sum, 0) + (long) Double.parseDouble(value);
				start = text.indexOf("\n" + prefix, end);
			}
		}
		return sum;
	}

	/** The response with its header, or "" if the node does not answer. */
	private String request(String path) {
		String request =
			"GET " + path + " HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n";

		try (var socket = new Socket("127.0.0.1", port)) {
			socket.setSoTimeout(HTTP_TIMEOUT_MS);
			socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
			return new String(socket.getInputStream().readAllBytes(),
				StandardCharsets.UTF_8);
		} catch (ConnectException e) {
			return "";
		} catch (IOException e) {
			System.out.println("node " + node.id + ": " + path + ": " + e);
			return "";
		}
	}
}
