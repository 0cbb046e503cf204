package seam;

import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;

/**
 * Tests assign principals with Java plug-ins, which kavka cannot load. Where configuration can
 * assign the same principals, it replaces the plug-in. kavka refuses the others.
 */
final class Plugins {
	/** The principal of nodes where principals go by listener. */
	static final String NODE_USER = "broker";

	private static final String BUILDER = "principal.builder.class";
	private static final String AUTHORIZER = "authorizer.class.name";
	private static final String INTER_BROKER_LISTENER = "INTER_BROKER";

	private static final Set<String> BY_LISTENER = Set.of(
		"AbstractAuthorizerIntegrationTest$PrincipalBuilder",
		"ConsumerGroupCommandAuthorizationTest$PrincipalBuilder");
	private static final String SERVER_RULES =
		"RULE:^O=A server,CN=.*$/server/,RULE:^O=A .*,CN=super-user$/server/,";
	private static final Map<String, String> BY_CERTIFICATE = Map.of(
		"SslEndToEndAuthorizationTest$TestPrincipalBuilder", SERVER_RULES + "DEFAULT",
		"SslAdminIntegrationTest$TestPrincipalBuilder",
		SERVER_RULES + "RULE:^O=A .*,CN=client$/client/,RULE:^.*$/ANONYMOUS/");

	private Plugins() {
	}

	static boolean assignsByListener(NodeConfig node) {
		return BY_LISTENER.contains(simpleName(node.get(BUILDER)));
	}

	/** Edits `config`, and gives the relays that it started. */
	static List<LoginRelay> substitute(NodeConfig node, Map<String, String> config)
			throws IOException {
		String builder = simpleName(node.get(BUILDER));

		// This subclass only adds hooks to observe and delay ACL updates.
		if (node.get(AUTHORIZER).endsWith("$TestableStandardAuthorizer")) {
			config.put(AUTHORIZER, StandardAuthorizer.class.getName());
		}
		if (builder.endsWith("$TestPrincipalBuilderReturningAuthorized")) {
			// Every client gets a principal that the test's authorizer never denies.
			config.remove(BUILDER);
			config.remove(AUTHORIZER);
		} else if (BY_CERTIFICATE.containsKey(builder)) {
			config.remove(BUILDER);
			config.put("ssl.principal.mapping.rules", BY_CERTIFICATE.get(builder));
		} else if (assignsByListener(node)) {
			config.remove(BUILDER);
			return relayListeners(node, config);
		}
		return List.of();
	}

	/**
	 * Turns every listener into SASL/PLAIN. Those of clients move behind a relay that logs in
	 * as the listener's principal. Nodes log in themselves, on a listener without a relay.
	 */
	private static List<LoginRelay> relayListeners(NodeConfig node, Map<String, String> config)
			throws IOException {
		var relays = new ArrayList<LoginRelay>();
		var bound = new StringJoiner(",");
		var advertised = new StringJoiner(",");
		var listeners = new ArrayList<>(node.listeners());

		config.remove("security.inter.broker.protocol");
		config.remove("inter.broker.listener.name");
		if (node.get("process.roles").contains("broker")) {
			listeners.add(INTER_BROKER_LISTENER);
			config.put("inter.broker.listener.name", INTER_BROKER_LISTENER);
		}
		for (String listener : listeners) {
			int port = node.ports.get(listener);
			int boundPort = port;

			if (!listener.equals(node.controllerListener())
					&& !listener.equals(INTER_BROKER_LISTENER)) {
				boundPort = Ports.next();
				relays.add(new LoginRelay(port, boundPort, userOf(node, listener)));
			}
			bound.add(NodeConfig.endpoint(listener, boundPort));
			advertised.add(NodeConfig.endpoint(listener, port));
		}
		config.put("listeners", bound.toString());
		config.put("advertised.listeners", advertised.toString());
		if (!listeners.contains(node.controllerListener())) {
			listeners.add(node.controllerListener());
		}
		requirePlain(listeners, config);
		return relays;
	}

	private static void requirePlain(List<String> listeners, Map<String, String> config) {
		var protocols = new StringJoiner(",");

		for (String listener : listeners) {
			protocols.add(listener + ":SASL_PLAINTEXT");
			config.put("listener.name." + listener.toLowerCase(Locale.ROOT)
				+ ".plain.sasl.jaas.config", LoginRelay.jaasConfig(NODE_USER));
		}
		config.put("listener.security.protocol.map", protocols.toString());
		config.put("sasl.enabled.mechanisms", "PLAIN");
		config.put("sasl.mechanism.inter.broker.protocol", "PLAIN");
		config.put("sasl.mechanism.controller.protocol", "PLAIN");
	}

	private static String userOf(NodeConfig node, String listener) {
		var context = new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(),
			listener);

		try {
			return Utils.newInstance(node.get(BUILDER), KafkaPrincipalBuilder.class)
				.build(context).getName();
		} catch (ClassNotFoundException e) {
			throw new IllegalStateException(e);
		}
	}

	private static String simpleName(String className) {
		return className.substring(className.lastIndexOf('.') + 1);
	}
}
