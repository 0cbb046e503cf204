// Two processes of a Kafka Streams application that counts words, with group.protocol=streams
// (tests/interop/run).

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.StreamsGroupDescription;
import org.apache.kafka.clients.admin.StreamsGroupMemberAssignment;
import org.apache.kafka.clients.admin.StreamsGroupMemberDescription;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Materialized;

public class Streams {
	static final int PARTITIONS = 4;
	static final int TASKS = 2 * PARTITIONS; // one subtopology reads words, one counts them
	static final int WORDS = 50;
	static final int WAIT_S = 90;

	final String bootstrap;
	final int count;
	final String in = "interop-streams-" + ProcessHandle.current().pid();
	final String out = in + "-counts";
	final String group = in + "-application";
	final Admin admin;
	final long endNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(WAIT_S);
	/** By word: the counts that a reader of committed records has seen. */
	final Map<String, List<Long>> counts = new HashMap<>();
	int written;
	int failed;

	Streams(String bootstrap, int count) {
		this.bootstrap = bootstrap;
		this.count = count;
		admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
	}

	void check(boolean good, String name, Object detail) {
		System.out.println(good ? "ok " + name : "not ok " + name + ": " + detail);
		failed += good ? 0 : 1;
	}

	boolean await(BooleanSupplier condition) throws InterruptedException {
		while (!condition.getAsBoolean()) {
			if (System.nanoTime() > endNs)
				return false;
			Thread.sleep(200);
		}
		return true;
	}

	Topology topology() {
		var builder = new StreamsBuilder();

		builder.<String, String>stream(in)
			.groupBy((none, word) -> word)
			.count(Materialized.as("counts"))
			.toStream()
			.map((word, n) -> KeyValue.pair(word, word + " " + n))
			.to(out);
		return builder.build();
	}

	KafkaStreams start(Path dir, String name) {
		var config = new Properties();

		config.put("bootstrap.servers", bootstrap);
		config.put("application.id", group);
		config.put("client.id", name);
		config.put("state.dir", dir.resolve(name).toString());
		config.put("group.protocol", "streams");
		config.put("processing.guarantee", "exactly_once_v2");
		config.put("statestore.cache.max.bytes", "0"); // every count is written
		config.put("default.key.serde", Serdes.StringSerde.class);
		config.put("default.value.serde", Serdes.StringSerde.class);

		var streams = new KafkaStreams(topology(), config);

		streams.start();
		return streams;
	}

	void write() {
		var config = Map.<String, Object>of("bootstrap.servers", bootstrap);

		try (var producer = new KafkaProducer<String, String>(
				config, new StringSerializer(), new StringSerializer())) {
			for (int i = 0; i < count; i++, written++)
				producer.send(new ProducerRecord<>(in, written % PARTITIONS, null,
								   "word-" + written % WORDS));
		}
	}

	StreamsGroupDescription describe() {
		try {
			return admin.describeStreamsGroups(List.of(group)).all().get().get(group);
		} catch (Exception e) {
			throw new IllegalStateException(e);
		}
	}

	static int tasks(List<StreamsGroupMemberAssignment.TaskIds> tasks) {
		return tasks.stream().mapToInt(t -> t.partitions().size()).sum();
	}

	/** Active and standby tasks of each member, in order; empty while tasks still move. */
	List<String> shares() {
		var description = describe();
		var shares = new ArrayList<String>();

		if (description.groupState() != GroupState.STABLE)
			return shares;
		for (StreamsGroupMemberDescription m : description.members())
			shares.add(tasks(m.assignment().activeTasks()) + "+" +
				   tasks(m.assignment().standbyTasks()));
		shares.sort(null);
		return shares;
	}

	void read(KafkaConsumer<String, String> reader) {
		for (var record : reader.poll(Duration.ofMillis(200))) {
			String[] words = record.value().split(" ");

			counts.computeIfAbsent(words[0], none -> new ArrayList<>())
				.add(Long.parseLong(words[1]));
		}
	}

	boolean allIsCounted(KafkaConsumer<String, String> reader) {
		read(reader);
		return counts.values().stream().mapToInt(List::size).sum() >= written;
	}

	/** Counts of a word that do not follow each other. */
	Set<String> miscounted() {
		var bad = new HashSet<String>();

		counts.forEach((word, seen) -> {
			for (int i = 0; i < seen.size(); i++)
				if (seen.get(i) != i + 1)
					bad.add(word + " " + seen);
		});
		return bad;
	}

	void configure(String name, String value) throws Exception {
		var resource = new ConfigResource(ConfigResource.Type.GROUP, group);
		var op = new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);

		admin.incrementalAlterConfigs(Map.of(resource, List.of(op))).all().get();
	}

	void run(Path dir) throws Exception {
		var config = new HashMap<String, Object>(
			Map.of("bootstrap.servers", bootstrap, "isolation.level", "read_committed",
			       "auto.offset.reset", "earliest"));

		admin.createTopics(List.of(new NewTopic(in, PARTITIONS, (short) 1),
					   new NewTopic(out, 1, (short) 1))).all().get();
		configure("streams.num.standby.replicas", "1");
		try (var reader = new KafkaConsumer<>(config, new StringDeserializer(),
						      new StringDeserializer())) {
			reader.assign(List.of(new TopicPartition(out, 0)));
			write();

			var first = start(dir, "first");

			check(await(() -> allIsCounted(reader)), "one process counts", counts);
			check(await(() -> shares().equals(List.of(TASKS + "+0"))), "it has all tasks",
			      describe());

			var second = start(dir, "second");
			/* The tasks that count have a copy of their state on the other process. */
			boolean isShared = await(() -> {
				var shares = shares();

				return shares.size() == 2 &&
					shares.stream().allMatch(s -> s.startsWith(TASKS / 2 + "+")) &&
					shares.stream().mapToInt(s -> Integer.parseInt(s.split("\\+")[1]))
						.sum() == PARTITIONS;
			});

			check(isShared, "two processes share them", describe());
			write();
			check(await(() -> allIsCounted(reader)), "both count", counts);
			first.close();
			write();
			check(await(() -> allIsCounted(reader)), "the second goes on alone", counts);
			check(miscounted().isEmpty(), "every word counts once", miscounted());
			check(await(() -> shares().equals(List.of(TASKS + "+0"))), "it has all tasks now",
			      describe());
			second.close();
		}
		check(await(() -> describe().groupState() == GroupState.EMPTY), "the group is empty",
		      describe());
		check(admin.listStreamsGroupOffsets(Map.of(group, new org.apache.kafka.clients.admin
				.ListStreamsGroupOffsetsSpec())).partitionsToOffsetAndMetadata(group).get()
				.entrySet().stream().filter(e -> e.getKey().topic().equals(in))
				.mapToLong(e -> e.getValue().offset()).sum() >= written,
		      "its offsets are kept", group);
		admin.deleteStreamsGroups(List.of(group)).all().get();
		check(admin.listGroups().all().get().stream()
			      .noneMatch(g -> g.groupId().equals(group)), "the group is gone", group);
		admin.close();
	}

	public static void main(String[] args) throws Exception {
		var story = new Streams(args[0], Integer.parseInt(args[1]));

		story.run(Files.createTempDirectory("streams"));
		System.exit(story.failed > 0 ? 1 : 0);
	}
}
