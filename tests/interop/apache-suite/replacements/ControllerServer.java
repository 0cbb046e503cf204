package kafka.server;

import java.util.concurrent.CompletableFuture;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.image.publisher.ControllerRegistrationsPublisher;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.KafkaConfigSchema;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import scala.Option;
import seam.Node;

/** Replaces Apache's controller with a kavka process. */
public class ControllerServer {
	private final SharedServer shared;
	private final Node node;
	private final CompletableFuture<Integer> firstPort = new CompletableFuture<>();

	/** kavka reads the bootstrap metadata from the directory that the test formats. */
	public ControllerServer(SharedServer shared, KafkaConfigSchema schema,
			BootstrapMetadata bootstrap) {
		this.shared = shared;
		node = Node.of(shared);
	}

	public void startup() {
		// The harness derives the voters from this port, and the process needs the voters.
		firstPort.complete(node.controllerPort());
		node.start();
		node.awaitControllerListener();
	}

	public void shutdown() {
		node.stop();
	}

	public void awaitShutdown() {
	}

	public CompletableFuture<Integer> socketServerFirstBoundPortFuture() {
		return firstPort;
	}

	public SharedServer sharedServer() {
		return shared;
	}

	public KafkaRaftManager<ApiMessageAndVersion> raftManager() {
		return shared.raftManager();
	}

	public String clusterId() {
		return shared.clusterId();
	}

	public KafkaConfig config() {
		return node.metadata.config();
	}

	public KRaftMetadataCache metadataCache() {
		return node.metadata.cache();
	}

	public SocketServer socketServer() {
		return node.server.socketServer();
	}

	public Controller controller() {
		return node.server.controller();
	}

	public ControllerRegistrationsPublisher registrationsPublisher() {
		return node.server.registrationsPublisher();
	}

	public Option<Plugin<Authorizer>> authorizerPlugin() {
		return node.security.authorizer();
	}

	public DelegationTokenCache tokenCache() {
		return node.security.tokenCache();
	}

	public CredentialProvider credentialProvider() {
		return node.security.credentialProvider();
	}
}
