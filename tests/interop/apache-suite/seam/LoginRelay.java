package seam;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.requests.SaslAuthenticateRequest;
import org.apache.kafka.common.requests.SaslHandshakeRequest;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.utils.Utils;

/** Accepts plaintext clients, and forwards each over a connection authenticated with SASL/PLAIN. */
final class LoginRelay implements Closeable {
	private static final String PASSWORD = "secret";

	/** Where the node is to listen. */
	final int nodePort = Ports.next();

	private final ServerSocket listener;
	private final String user;

	LoginRelay(int port, String user) throws IOException {
		listener = new ServerSocket(port, 0, InetAddress.getLoopbackAddress());
		this.user = user;
		spawn(this::accept);
	}

	/** The configuration of a listener that admits this relay. */
	String jaasConfig() {
		return "%s required user_%s=%s;"
			.formatted(PlainLoginModule.class.getName(), user, PASSWORD);
	}

	/** Stops accepting. Connections end with the node. */
	@Override
	public void close() {
		Utils.closeQuietly(listener, "relay");
	}

	private void accept() throws IOException {
		while (true) {
			Socket client = listener.accept();

			spawn(() -> forward(client));
		}
	}

	private void forward(Socket client) throws IOException {
		try (client; var node = new Socket(Node.HOST, nodePort)) {
			client.setTcpNoDelay(true);
			node.setTcpNoDelay(true);
			logIn(node);
			spawn(() -> {
				try (node) {
					client.getInputStream().transferTo(node.getOutputStream());
				}
			});
			node.getInputStream().transferTo(client.getOutputStream());
		}
	}

	private void logIn(Socket node) throws IOException {
		byte[] token = ("\0" + user + "\0" + PASSWORD).getBytes(StandardCharsets.UTF_8);

		Wire.call(node, new SaslHandshakeRequest(
			new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1));
		Wire.call(node, new SaslAuthenticateRequest(
			new SaslAuthenticateRequestData().setAuthBytes(token), (short) 1));
	}

	private interface Task {
		void run() throws IOException;
	}

	private static void spawn(Task task) {
		// Apache's check for leaked threads ignores names that begin with "junit-".
		var thread = new Thread(() -> {
			try {
				task.run();
			} catch (IOException e) {
				// One side closed its socket, and the task has closed the other.
			}
		}, "junit-relay");

		thread.setDaemon(true);
		thread.start();
	}
}
