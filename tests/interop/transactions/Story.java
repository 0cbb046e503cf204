// The story of the transactions (see `run`) with Apache Kafka's Java client.

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Story {
	static final int PARTITIONS = 3;
	static final int COUNT = 30;
	static final int WAIT_MS = 30000;

	final String bootstrap;
	final String topic = "transactions-java-" + ProcessHandle.current().pid();
	int failed;

	Story(String bootstrap) {
		this.bootstrap = bootstrap;
	}

	void check(boolean good, String name, Object detail) {
		System.out.println(good ? "ok " + name : "not ok " + name + ": " + detail);
		failed += good ? 0 : 1;
	}

	/** A transactional producer; without an id an idempotent one. */
	KafkaProducer<String, String> producer(String id, int timeoutMs) {
		Properties p = new Properties();
		p.put("bootstrap.servers", bootstrap);
		p.put("enable.idempotence", "true");
		p.put("batch.size", "1");	// many requests are under way at once
		if (id != null) {
			p.put("transactional.id", topic + "-" + id);
			p.put("transaction.timeout.ms", timeoutMs);
		}
		var producer = new KafkaProducer<>(p, new StringSerializer(), new StringSerializer());
		if (id != null)
			producer.initTransactions();
		return producer;
	}

	KafkaConsumer<String, String> consumer(String isolation) {
		Properties p = new Properties();
		p.put("bootstrap.servers", bootstrap);
		p.put("group.id", topic);
		p.put("isolation.level", isolation);
		p.put("auto.offset.reset", "earliest");
		p.put("enable.auto.commit", "false");
		return new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer());
	}

	/** Writes the records of one label, and waits until the broker has them. */
	void write(KafkaProducer<String, String> producer, String label) {
		for (int i = 0; i < COUNT; i++)
			producer.send(new ProducerRecord<>(topic, i % PARTITIONS, null, label + "-" + i));
		producer.flush();
	}

	/** What the partitions hold when they hold these labels, one after the other. */
	static List<List<String>> records(String... labels) {
		return IntStream.range(0, PARTITIONS).mapToObj(p -> List.of(labels).stream()
			.flatMap(label -> IntStream.range(0, COUNT).filter(i -> i % PARTITIONS == p)
				.mapToObj(i -> label + "-" + i))
			.collect(Collectors.toList())).collect(Collectors.toList());
	}

	/** Reads each partition from its beginning to the last record of the label. */
	List<List<String>> read(String isolation, String last, int waitMs) {
		List<List<String>> got = new ArrayList<>();
		IntStream.range(0, PARTITIONS).forEach(p -> got.add(new ArrayList<>()));
		Set<String> missing = IntStream.range(COUNT - PARTITIONS, COUNT).mapToObj(i -> last + "-" + i)
			.collect(Collectors.toSet());
		long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(waitMs);
		try (var consumer = consumer(isolation)) {
			consumer.assign(IntStream.range(0, PARTITIONS).mapToObj(p -> new TopicPartition(topic, p))
				.collect(Collectors.toList()));
			consumer.seekToBeginning(consumer.assignment());
			while (!missing.isEmpty() && System.nanoTime() < deadline) {
				for (var r : consumer.poll(Duration.ofMillis(100))) {
					got.get(r.partition()).add(r.value());
					missing.remove(r.value());
				}
			}
		}
		return got;
	}

	/** What committing throws; null: nothing. */
	static KafkaException commitError(KafkaProducer<?, ?> producer) {
		try {
			producer.commitTransaction();
			return null;
		} catch (KafkaException e) {
			return e;
		}
	}

	void commitAndAbort(KafkaProducer<String, String> producer) {
		producer.beginTransaction();
		write(producer, "one");
		var all = read("read_uncommitted", "one", WAIT_MS);
		var committed = read("read_committed", "one", 500);
		check(all.equals(records("one")) && committed.equals(records()),
			"open: read_uncommitted alone sees it", all + " and " + committed);
		producer.commitTransaction();
		producer.beginTransaction();
		write(producer, "two");
		producer.abortTransaction();
	}

	void fence(KafkaProducer<String, String> first) {
		first.beginTransaction();
		write(first, "fenced");
		try (var second = producer("a", WAIT_MS); var beside = producer(null, 0)) {
			second.beginTransaction();
			write(second, "three");
			write(beside, "beside");
			KafkaException e = commitError(first);
			check(e instanceof ProducerFencedException, "a second producer fences the first", e);
			second.commitTransaction();
		}
	}

	void timeOut() {
		try (var producer = producer("b", 6000); var beside = producer(null, 0)) {
			producer.beginTransaction();
			write(producer, "left");
			write(beside, "end");
			var got = read("read_committed", "end", WAIT_MS);
			check(got.equals(records("one", "three", "beside", "end")),
				"read_committed: what was committed", got);
			got = read("read_uncommitted", "end", WAIT_MS);
			check(got.equals(records("one", "two", "fenced", "three", "beside", "left", "end")),
				"read_uncommitted: everything", got);
			check(commitError(producer) != null, "a transaction that timed out cannot commit", "it did");
		}
	}

	void offsets() {
		var tp = new TopicPartition(topic, 0);
		try (var producer = producer("c", WAIT_MS); var consumer = consumer("read_committed")) {
			producer.beginTransaction();
			producer.sendOffsetsToTransaction(Map.of(tp, new OffsetAndMetadata(5)), consumer.groupMetadata());
			producer.abortTransaction();
			var at = consumer.committed(Set.of(tp)).get(tp);
			check(at == null, "offsets of an aborted transaction do not count", at);
			producer.beginTransaction();
			producer.sendOffsetsToTransaction(Map.of(tp, new OffsetAndMetadata(7)), consumer.groupMetadata());
			producer.commitTransaction();
			at = consumer.committed(Set.of(tp)).get(tp);
			check(at != null && at.offset() == 7, "offsets of a committed transaction count", at);
		}
	}

	void oneAfterTheOther() {
		try (var producer = producer("d", WAIT_MS)) {
			KafkaException e = null;
			for (int i = 0; i < COUNT && e == null; i++) {
				producer.beginTransaction();
				write(producer, "quick");
				e = commitError(producer);
			}
			check(e == null, "transactions follow each other at once", e);
		}
	}

	int run() throws Exception {
		try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
			admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) 1))).all().get();
		}
		try (var producer = producer("a", WAIT_MS)) {
			commitAndAbort(producer);
			fence(producer);
		}
		timeOut();
		offsets();
		oneAfterTheOther();
		return failed == 0 ? 0 : 1;
	}

	public static void main(String[] args) throws Exception {
		System.exit(new Story(args[0]).run());
	}
}
