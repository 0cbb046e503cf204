package seam;

import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import kafka.server.KafkaApis;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.image.publisher.ControllerRegistrationsPublisher;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.server.BrokerLifecycleManager;
import org.apache.kafka.server.common.ApiMessageAndVersion;

/** The parts of a JVM node through which tests find ports, await a state and create topics. */
public final class ServerView {
	private final Node node;

	ServerView(Node node) {
		this.node = node;
	}

	public SocketServer socketServer() {
		return Fake.of(SocketServer.class)
			.on("boundPort",
				call -> node.port(call.<ListenerName>getArgument(0).value()))
			.on("config", () -> node.config)
			.build();
	}

	public KafkaApis apis() {
		return Fake.of(KafkaApis.class)
			.on("brokerId", () -> node.id)
			.on("config", () -> node.config)
			.on("metadataCache", () -> node.metadata.cache())
			.on("authorizerPlugin", () -> node.security.authorizer())
			.on("isConsumerGroupProtocolEnabled", () -> isConsumerProtocolEnabled())
			.build();
	}

	private boolean isConsumerProtocolEnabled() {
		Map<String, Short> features = node.metadata.image().features().finalizedVersions();

		return features.getOrDefault("group.version", (short) 0) > 0 && node.config
			.getList("group.coordinator.rebalance.protocols").contains("consumer");
	}

	public BrokerLifecycleManager lifecycleManager() {
		return Fake.of(BrokerLifecycleManager.class)
			.on("brokerEpoch",
				() -> node.metadata.image().cluster().brokerEpoch(node.id))
			.build();
	}

	public GroupCoordinator groupCoordinator() {
		int partitions = node.config.getInt("offsets.topic.num.partitions");
		int segmentBytes = node.config.getInt("offsets.topic.segment.bytes");

		return Fake.of(GroupCoordinator.class)
			.on("partitionFor",
				call -> Utils.abs(call.getArguments()[0].hashCode()) % partitions)
			.on("groupMetadataTopicConfigs", () -> Map.of("cleanup.policy", "compact",
				"compression.type", "producer",
				"segment.bytes", String.valueOf(segmentBytes)))
			.build();
	}

	public Controller controller() {
		return Fake.of(Controller.class)
			.on("isActive", () -> node.metrics.get(
				"kafka_controller_kafkacontroller_activecontrollercount") == 1)
			.on("waitForReadyBrokers", call -> awaitUnfenced(call.getArgument(0)))
			.on("findAllTopicIds", () -> CompletableFuture.completedFuture(topicIds()))
			.on("findTopicIds", call -> findTopicIds(call.getArgument(1)))
			.build();
	}

	public ControllerRegistrationsPublisher registrationsPublisher() {
		return Fake.of(ControllerRegistrationsPublisher.class)
			.on("controllers", () -> node.metadata.image().cluster().controllers())
			.build();
	}

	private CompletableFuture<Void> awaitUnfenced(Integer count) {
		node.await(count + " brokers", () -> node.metadata.image().cluster().brokers()
			.values().stream().filter(broker -> !broker.fenced()).count() >= count);
		return CompletableFuture.completedFuture(null);
	}

	private Map<String, Uuid> topicIds() {
		var ids = new HashMap<String, Uuid>();

		node.metadata.image().topics().topicsByName()
			.forEach((name, topic) -> ids.put(name, topic.id()));
		return ids;
	}

	private CompletableFuture<?> findTopicIds(Collection<String> names) {
		Map<String, Uuid> known = topicIds();
		var results = new HashMap<String, ResultOrError<Uuid>>();

		for (String name : names) {
			results.put(name, known.containsKey(name)
				? new ResultOrError<>(known.get(name))
				: new ResultOrError<>(Errors.UNKNOWN_TOPIC_OR_PARTITION, name));
		}
		return CompletableFuture.completedFuture(results);
	}

	MetadataLoader loader() {
		return Fake.of(MetadataLoader.class)
			.on("lastAppliedOffset", () -> node.metadata.endOffset() - 1)
			.build();
	}

	KafkaRaftManager<ApiMessageAndVersion> raftManager() {
		return Fake.of(KafkaRaftManager.class)
			.on("client", () -> Fake.of(KafkaRaftClient.class)
				.on("leaderAndEpoch", () -> leaderAndEpoch())
				.on("shutdown", () -> {
					node.stop();
					return CompletableFuture.completedFuture(null);
				})
				.build())
			.on("raftLog", () -> Fake.of(RaftLog.class)
				.on("endOffset",
					() -> new LogOffsetMetadata(node.metadata.endOffset()))
				.build())
			.build();
	}

	private LeaderAndEpoch leaderAndEpoch() {
		int leader = (int) node.metrics.get("kafka_server_raftmetrics_current_leader");
		int epoch = (int) node.metrics.get("kafka_server_raftmetrics_current_epoch");

		return new LeaderAndEpoch(leader < 0 ? OptionalInt.empty() : OptionalInt.of(leader),
			Math.max(epoch, 0));
	}
}
