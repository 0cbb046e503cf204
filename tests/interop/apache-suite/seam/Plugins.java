package seam;

import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeSet;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;

/**
 * Tests assign principals with Java plug-ins, which kavka cannot load. Where configuration can
 * assign the same principals, it replaces the plug-in. kavka refuses the others.
 */
final class Plugins {
	private static final String BUILDER = "principal.builder.class";
	private static final String AUTHORIZER = "authorizer.class.name";
	private static final String INTER_BROKER = "INTER_BROKER";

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
		} else if (BY_LISTENER.contains(builder)) {
			config.remove(BUILDER);
			return relayListeners(node, config);
		}
		return List.of();
	}

	/**
	 * The tests map each listener to a user. A super user's listener stays as it is, with the
	 * anonymous principal in that role. Others move behind a relay that logs in as their user.
	 */
	private static List<LoginRelay> relayListeners(NodeConfig node, Map<String, String> config)
			throws IOException {
		var relays = new ArrayList<LoginRelay>();
		var bound = new StringJoiner(",");
		var advertised = new StringJoiner(",");
		var protocols = new TreeSet<>(Set.of(node.controllerListener() + ":PLAINTEXT"));
		var listeners = new ArrayList<>(node.listeners());
		String superUser = node.get("super.users");

		if (node.get("process.roles").contains("broker")) {
			listeners.add(INTER_BROKER);
			config.put("inter.broker.listener.name", INTER_BROKER);
			config.remove("security.inter.broker.protocol");
		}
		for (String listener : listeners) {
			int port = node.ports.get(listener);

			advertised.add(NodeConfig.endpoint(listener, port));
			if (listener.equals(INTER_BROKER)
					|| superUser.equals("User:" + userOf(node, listener))) {
				bound.add(NodeConfig.endpoint(listener, port));
				protocols.add(listener + ":PLAINTEXT");
				continue;
			}
			var relay = new LoginRelay(port, userOf(node, listener));
			relays.add(relay);
			bound.add(NodeConfig.endpoint(listener, relay.nodePort));
			protocols.add(listener + ":SASL_PLAINTEXT");
			config.put("listener.name." + listener.toLowerCase(Locale.ROOT)
				+ ".plain.sasl.jaas.config", relay.jaasConfig());
		}
		config.put("listeners", bound.toString());
		config.put("advertised.listeners", advertised.toString());
		config.put("listener.security.protocol.map", String.join(",", protocols));
		config.put("sasl.enabled.mechanisms", "PLAIN");
		config.put("super.users", superUser + ";" + KafkaPrincipal.ANONYMOUS);
		return relays;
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
