// A share group of three members with Apache Kafka's Java client (tests/interop/run).

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.SharePartitionOffsetInfo;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Share {
	static final int PARTITIONS = 3;
	static final int MEMBERS = 3;
	static final int WAIT_S = 90;

	final String bootstrap;
	final int count;
	final String topic = "interop-share-" + ProcessHandle.current().pid();
	final String group = topic + "-group";
	final String deadLetters = "dlq." + topic;
	/** How often each record was given to somebody, and said to be done with. */
	final AtomicIntegerArray deliveries;
	final AtomicIntegerArray ends;
	final long endNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(WAIT_S);
	int failed;

	Share(String bootstrap, int count) {
		this.bootstrap = bootstrap;
		this.count = count;
		deliveries = new AtomicIntegerArray(count);
		ends = new AtomicIntegerArray(count);
	}

	void check(boolean good, String name, Object detail) {
		System.out.println(good ? "ok " + name : "not ok " + name + ": " + detail);
		failed += good ? 0 : 1;
	}

	long sum(AtomicIntegerArray counts) {
		return IntStream.range(0, count).map(counts::get).sum();
	}

	List<Integer> those(AtomicIntegerArray counts, int divisor, int rest, int wanted) {
		return IntStream.range(0, count)
			.filter(g -> (g % divisor == rest) && counts.get(g) != wanted)
			.limit(5).boxed().collect(Collectors.toList());
	}

	KafkaShareConsumer<String, String> member() {
		Map<String, Object> config = new HashMap<>();
		config.put("bootstrap.servers", bootstrap);
		config.put("group.id", group);
		config.put("share.acknowledgement.mode", "explicit");
		KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(
			config, new StringDeserializer(), new StringDeserializer());
		consumer.subscribe(Set.of(topic));
		return consumer;
	}

	/** Each tenth record is given back at first, the one behind it is refused. */
	AcknowledgeType decide(ConsumerRecord<String, String> record, int g) {
		if (g % 10 == 1)
			return AcknowledgeType.REJECT;
		return g % 10 == 0 && record.deliveryCount().orElse((short) 0) == 1
			? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
	}

	void read() {
		try (KafkaShareConsumer<String, String> consumer = member()) {
			while (sum(ends) < count && System.nanoTime() < endNs) {
				List<Integer> done = new ArrayList<>();
				for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(500))) {
					int g = Integer.parseInt(r.value());
					AcknowledgeType type = decide(r, g);
					deliveries.incrementAndGet(g);
					consumer.acknowledge(r, type);
					if (type != AcknowledgeType.RELEASE)
						done.add(g);
				}
				consumer.commitSync().values().forEach(e -> e.ifPresent(x -> { throw x; }));
				done.forEach(ends::incrementAndGet);
			}
		}
	}

	void produce() {
		try (KafkaProducer<String, String> producer = new KafkaProducer<>(
			Map.of("bootstrap.servers", bootstrap, "linger.ms", 5, "batch.size", 2000),
			new StringSerializer(), new StringSerializer())) {
			for (int g = 0; g < count; g++)
				producer.send(new ProducerRecord<>(topic, g % PARTITIONS, "key", "" + g));
		}
	}

	Map<TopicPartition, SharePartitionOffsetInfo> offsets(Admin admin) throws Exception {
		return admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec()))
			.partitionsToOffsetInfo(group).get();
	}

	/** What a dead letter says of itself, as text. */
	String letter(ConsumerRecord<String, String> r) {
		StringBuilder text = new StringBuilder(r.key() + "=" + r.value());
		for (Header h : r.headers())
			text.append(' ').append(h.key()).append('=')
				.append(new String(h.value(), StandardCharsets.UTF_8));
		return text.toString();
	}

	void checkDeadLetters() {
		Set<String> wanted = IntStream.range(0, count).filter(g -> g % 10 == 1)
			.mapToObj(g -> "key=" + g + " __dlq.errors.topic=" + topic
				+ " __dlq.errors.partition=" + g % PARTITIONS
				+ " __dlq.errors.offset=" + g / PARTITIONS + " __dlq.errors.group=" + group
				+ " __dlq.errors.delivery.count=1"
				+ " __dlq.errors.message=Offset rejected by client.")
			.collect(Collectors.toSet());
		Set<String> there = new HashSet<>();
		try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(
			Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest"),
			new StringDeserializer(), new StringDeserializer())) {
			consumer.assign(List.of(new TopicPartition(deadLetters, 0),
				new TopicPartition(deadLetters, 1)));
			while (there.size() < wanted.size() && System.nanoTime() < endNs)
				consumer.poll(Duration.ofMillis(500)).forEach(r -> there.add(letter(r)));
		}
		Set<String> missing = new TreeSet<>(wanted);
		missing.removeAll(there);
		there.removeAll(wanted);
		check(missing.isEmpty() && there.isEmpty(), "it lies in the dead letter queue",
			missing.size() + " are missing: " + missing.stream().limit(2).toList() + ", "
			+ there.size() + " are strange: " + there.stream().limit(2).toList());
	}

	void run() throws Exception {
		try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
			ConfigResource resource = new ConfigResource(ConfigResource.Type.GROUP, group);
			admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) 1),
				new NewTopic(deadLetters, 2, (short) 1)
					.configs(Map.of("errors.deadletterqueue.group.enable", "true")))).all().get();
			admin.incrementalAlterConfigs(Map.of(resource, Stream.of(
				new ConfigEntry("share.auto.offset.reset", "earliest"),
				new ConfigEntry("errors.deadletterqueue.topic.name", deadLetters),
				new ConfigEntry("errors.deadletterqueue.copy.record.enable", "true"))
				.map(e -> new AlterConfigOp(e, AlterConfigOp.OpType.SET)).toList())).all().get();
			produce();

			List<Thread> members = new ArrayList<>();
			for (int i = 0; i < MEMBERS; i++) {
				members.add(new Thread(this::read));
				members.get(i).start();
			}
			for (Thread member : members)
				member.join();
			check(sum(ends) == count, "every record is done with once", sum(ends) + " of " + count);
			check(those(deliveries, 10, 0, 2).isEmpty(), "what was released comes once more",
				those(deliveries, 10, 0, 2));
			check(those(deliveries, 10, 1, 1).isEmpty(), "what was rejected does not",
				those(deliveries, 10, 1, 1));
			check(those(deliveries, 10, 5, 1).isEmpty(), "nor what was accepted",
				those(deliveries, 10, 5, 1));

			checkDeadLetters();

			check(admin.describeShareGroups(List.of(group)).all().get().get(group).groupState()
				== GroupState.EMPTY, "the group is empty", "it is not");
			check(offsets(admin).size() == PARTITIONS && offsets(admin).values().stream()
				.allMatch(o -> o.lag().orElse(-1L) == 0), "no lag", offsets(admin));
			Map<TopicPartition, Long> first = offsets(admin).keySet().stream()
				.collect(Collectors.toMap(p -> p, p -> 0L));
			admin.alterShareGroupOffsets(group, first).all().get();
			check(offsets(admin).values().stream().allMatch(o -> o.startOffset() == 0),
				"offsets are set back", offsets(admin));
			admin.deleteShareGroupOffsets(group, Set.of(topic)).all().get();
			check(offsets(admin).isEmpty(), "offsets are deleted", offsets(admin));
			admin.deleteShareGroups(List.of(group)).all().get();
			admin.deleteTopics(List.of(topic, deadLetters)).all().get();
		}
	}

	public static void main(String[] args) throws Exception {
		Share share = new Share(args[0], Math.min(Integer.parseInt(args[1]), 20000));
		share.run();
		System.exit(share.failed == 0 ? 0 : 1);
	}
}
