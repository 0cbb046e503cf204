package runner;

import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.logging.log4j.LogManager;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import seam.Node;

/**
 * Runs tests for the script `run`, one at a time. Requests arrive on standard input and responses
 * leave on standard output, one a line, with tabs between the fields:
 *
 * <pre>
 * list CLASS                       METHOD... for each set of methods that must run together
 * run CLASS DIRECTORY METHOD...    a result for each invocation (see Results); logs to DIRECTORY
 * </pre>
 *
 * The last line of a response is "done", or "spoiled" if the JVM is unfit for further tests.
 */
public final class Worker {
	/** Clients that a test did not close. Apache's harness fails the next test for them. */
	private static final Pattern CLIENT_THREAD = Pattern.compile(
		"kafka-(producer-network|admin-client|coordinator-heartbeat)-thread"
		+ "|consumer_background_thread|event-handler|executor-");
	private static final long THREAD_EXIT_MS = 1000;

	private final Launcher launcher = LauncherFactory.create();
	private final Map<String, Map<String, List<DiscoverySelector>>> classes = new HashMap<>();
	private final PrintStream responses = System.out;
	private final ClientLog clientLog = new ClientLog();

	public static void main(String[] args) throws IOException, InterruptedException {
		KeyPool.install();
		new Worker().serve();
		Runtime.getRuntime().halt(0);
	}

	private void serve() throws IOException, InterruptedException {
		var requests = new BufferedReader(
			new InputStreamReader(System.in, StandardCharsets.UTF_8));
		var output = new PrintStream(clientLog, true);

		System.setOut(output);
		// Binds log4j to this stream before a test replaces it to capture a tool's output.
		LogManager.getRootLogger();
		for (String line = requests.readLine(); line != null; line = requests.readLine()) {
			List<String> fields = List.of(line.split("\t"));

			System.setOut(output);
			System.setErr(output);
			if (fields.get(0).equals("list")) {
				list(fields.get(1));
			} else {
				run(fields.get(1), Path.of(fields.get(2)),
					fields.subList(3, fields.size()));
			}
			responses.println(hasClientThreads() ? "spoiled" : "done");
		}
	}

	private void list(String className) {
		Set<String> names = methods(className).keySet();

		if (hasStaticCluster(className)) {
			responses.println(String.join("\t", names));
		} else {
			names.forEach(responses::println);
		}
	}

	/** The tests of Kafka Streams share a cluster that can start only once in a JVM. */
	private static boolean hasStaticCluster(String className) {
		return Stream.of(DiscoverySelectors.selectClass(className).getJavaClass()
				.getDeclaredFields())
			.anyMatch(field -> Modifier.isStatic(field.getModifiers())
				&& field.getType().getSimpleName().equals("EmbeddedKafkaCluster"));
	}

	/** The test methods of a class by name, including those it inherits. */
	private Map<String, List<DiscoverySelector>> methods(String className) {
		return classes.computeIfAbsent(className, name -> {
			var methods = new TreeMap<String, List<DiscoverySelector>>();
			TestPlan plan = launcher.discover(
				request(List.of(DiscoverySelectors.selectClass(name)), false));

			for (TestIdentifier engine : plan.getRoots()) {
				plan.getDescendants(engine)
					.forEach(test -> addMethod(methods, test));
			}
			return methods;
		});
	}

	private static void addMethod(Map<String, List<DiscoverySelector>> methods,
			TestIdentifier test) {
		if (test.getSource().orElse(null) instanceof MethodSource source) {
			methods.computeIfAbsent(source.getMethodName(), name -> new ArrayList<>())
				.add(DiscoverySelectors.selectUniqueId(test.getUniqueId()));
		}
	}

	private void run(String className, Path directory, List<String> names) throws IOException {
		List<DiscoverySelector> tests = names.stream()
			.flatMap(name -> methods(className).get(name).stream()).toList();
		var results = new Results(responses);

		Files.createDirectories(directory);
		Node.logTo(directory);
		KeyPool.rewind();
		try (OutputStream file = new FileOutputStream(directory + "/client.log")) {
			clientLog.target = file;
			launcher.execute(request(tests, false), results);
			if (results.isEmpty()) {
				launcher.execute(request(tests, true), results);
			}
			Node.killAll();
			clientLog.target = OutputStream.nullOutputStream();
		}
	}

	private static LauncherDiscoveryRequest request(List<DiscoverySelector> selectors,
			boolean combined) {
		return LauncherDiscoveryRequestBuilder.request().selectors(selectors)
			.configurationParameter("junit.jupiter.extensions.autodetection.enabled",
				"true")
			.configurationParameter(Topology.COMBINED, String.valueOf(combined))
			.build();
	}

	private static boolean hasClientThreads() throws InterruptedException {
		Thread.interrupted();
		for (Thread thread : Thread.getAllStackTraces().keySet()) {
			if (CLIENT_THREAD.matcher(thread.getName()).find()) {
				thread.join(THREAD_EXIT_MS);
				if (thread.isAlive()) {
					return true;
				}
			}
		}
		return false;
	}

	/** Standard output and error of the running test. */
	private static final class ClientLog extends OutputStream {
		private volatile OutputStream target = OutputStream.nullOutputStream();

		@Override
		public void write(int b) throws IOException {
			target.write(b);
		}

		@Override
		public void write(byte[] bytes, int from, int len) throws IOException {
			target.write(bytes, from, len);
		}
	}
}
