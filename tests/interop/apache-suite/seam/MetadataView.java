package seam;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.metadata.MetadataRecordType;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.server.common.KRaftVersion;
import scala.Option;

/**
 * What a node knows of the cluster. On each access, Apache's image classes replay the node's
 * metadata log from disk up to the high watermark that the node reports. Snapshots are not read.
 */
public final class MetadataView {
	private final Node node;
	private final KRaftMetadataCache cache;
	private final KRaftMetadataCache refreshingCache;

	private MetadataImage image = MetadataImage.EMPTY;
	private long nextOffset;
	/* Where nextOffset is on disk. */
	private String segment = "";
	private long pos;

	/** The cluster-wide and the node's own dynamic configs, as applied to node.config. */
	private List<Properties> dynamicConfigs = List.of(new Properties(), new Properties());
	private boolean isConfigDynamic;

	MetadataView(Node node) {
		this.node = node;
		cache = new KRaftMetadataCache(node.id, () -> KRaftVersion.KRAFT_VERSION_0);
		refreshingCache = Fake.answering(KRaftMetadataCache.class, call -> {
			image();
			if (call.getMethod().getName().equals("numPartitions")
					&& awaitsRemoteMetadata(call.getArgument(0))) {
				return Optional.empty();
			}
			try {
				return call.getMethod().invoke(cache, call.getRawArguments());
			} catch (InvocationTargetException e) {
				throw e.getCause();
			}
		});
	}

	/**
	 * Apache Kafka creates __remote_log_metadata at its start, kavka after the first tiered
	 * topic. So a test that waits for such a topic must wait for both.
	 */
	private boolean awaitsRemoteMetadata(String topic) {
		Properties configs = configs(ConfigResource.Type.TOPIC, topic);

		return Boolean.parseBoolean(configs.getProperty("remote.storage.enable"))
			&& image().topics().getTopic("__remote_log_metadata") == null;
	}

	public KRaftMetadataCache cache() {
		return refreshingCache;
	}

	/** The static configuration, overlaid with the dynamic configs in the metadata log. */
	public synchronized KafkaConfig config() {
		List<Properties> current = List.of(configs(ConfigResource.Type.BROKER, ""),
			configs(ConfigResource.Type.BROKER, String.valueOf(node.id)));

		if (node.isAlive() && !current.equals(dynamicConfigs)) {
			if (!isConfigDynamic) {
				node.config.dynamicConfig().initialize(Option.empty());
				isConfigDynamic = true;
			}
			dynamicConfigs = current;
			node.config.dynamicConfig().updateDefaultConfig(current.get(0), false);
			node.config.dynamicConfig()
				.updateBrokerConfig(node.id, current.get(1), false);
		}
		return node.config;
	}

	Properties configs(ConfigResource.Type type, String name) {
		return image().configs().configProperties(new ConfigResource(type, name));
	}

	File directory() {
		return new File(node.config.metadataLogDir(), "__cluster_metadata-0");
	}

	/** Forgets the log, which a test may have changed while the node was down. */
	synchronized void reset() {
		image = MetadataImage.EMPTY;
		nextOffset = 0;
		segment = "";
		pos = 0;
	}

	synchronized long endOffset() {
		image();
		return nextOffset;
	}

	synchronized MetadataImage image() {
		List<ApiMessage> records = node.isAlive() ? readCommitted() : List.of();

		if (!records.isEmpty()) {
			MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();

			records.forEach(delta::replay);
			image = delta.apply(new MetadataProvenance(nextOffset - 1, 0, 0, true));
			cache.setImage(image);
		}
		return image;
	}

	private List<ApiMessage> readCommitted() {
		var records = new ArrayList<ApiMessage>();
		File[] files = directory().listFiles(
			(parent, name) -> name.endsWith(".log") && name.compareTo(segment) >= 0);

		if (files == null) {
			return records;
		}
		Arrays.sort(files);
		for (File file : files) {
			if (!file.getName().equals(segment)) {
				segment = file.getName();
				pos = 0;
			}
			if (file.length() > pos) {
				readSegment(file, records);
			}
			if (file.length() > pos) {
				break;
			}
		}
		return records;
	}

	private void readSegment(File file, List<ApiMessage> records) {
		// Before the bytes: those above it may still be truncated and replaced.
		long highWatermark = node.metrics.get("kafka_server_raftmetrics_high_watermark");
		ByteBuffer bytes;

		try (var in = new FileInputStream(file)) {
			in.skipNBytes(pos);
			bytes = ByteBuffer.wrap(in.readAllBytes());
		} catch (IOException e) {
			throw new UncheckedIOException(e);
		}
		for (RecordBatch batch : MemoryRecords.readableRecords(bytes).batches()) {
			if (batch.lastOffset() >= highWatermark) {
				return;
			}
			if (!batch.isControlBatch()) {
				batch.forEach(record -> decode(record, records));
			}
			nextOffset = batch.nextOffset();
			pos += batch.sizeInBytes();
		}
	}

	private static void decode(Record record, List<ApiMessage> records) {
		ApiMessage message = MetadataRecordSerde.INSTANCE
			.read(new ByteBufferAccessor(record.value()), record.valueSize()).message();

		switch (MetadataRecordType.fromId(message.apiKey())) {
		case NO_OP_RECORD, BEGIN_TRANSACTION_RECORD, END_TRANSACTION_RECORD -> { }
		default -> records.add(message);
		}
	}
}
