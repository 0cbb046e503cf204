// Reads, processes and writes in transactions (see `run`) with Apache Kafka's client:
//
//	Worker BOOTSTRAP ID IN OUT
//
// It copies where each record of IN stands to OUT, in transactions with the group's offsets. Every
// fifth is aborted, and its records say so. It ends at an error that it cannot recover from.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Worker {
	final String out;
	final KafkaConsumer<String, String> consumer;
	final KafkaProducer<String, String> producer;

	Worker(String bootstrap, String id, String in, String out) {
		this.out = out;
		Properties p = new Properties();
		p.put("bootstrap.servers", bootstrap);
		p.put("group.id", out);
		p.put("isolation.level", "read_committed");
		p.put("auto.offset.reset", "earliest");
		p.put("enable.auto.commit", "false");
		p.put("session.timeout.ms", "3000");
		p.put("heartbeat.interval.ms", "500");
		p.put("fetch.min.bytes", "10000");
		p.put("fetch.max.wait.ms", "200");
		consumer = new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer());
		consumer.subscribe(List.of(in));
		p = new Properties();
		p.put("bootstrap.servers", bootstrap);
		p.put("transactional.id", id);
		p.put("transaction.timeout.ms", "10000");
		producer = new KafkaProducer<>(p, new StringSerializer(), new StringSerializer());
		producer.initTransactions();
	}

	void copy(ConsumerRecords<String, String> batch, boolean commit) {
		Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
		producer.beginTransaction();
		for (var r : batch) {
			String at = (commit ? "" : "aborted ") + r.partition() + ":" + r.offset();
			producer.send(new ProducerRecord<>(out, r.partition(), null, at));
			next.put(new TopicPartition(r.topic(), r.partition()), new OffsetAndMetadata(r.offset() + 1));
		}
		producer.sendOffsetsToTransaction(next, consumer.groupMetadata());
		if (commit)
			producer.commitTransaction();
		else
			abort(batch);
	}

	/** The records come once more. */
	void abort(ConsumerRecords<String, String> batch) {
		producer.abortTransaction();
		for (var tp : batch.partitions()) {
			if (consumer.assignment().contains(tp))
				consumer.seek(tp, batch.records(tp).get(0).offset());
		}
	}

	void run() {
		for (int n = 1; ; n++) {
			var batch = consumer.poll(Duration.ofSeconds(1));
			if (batch.isEmpty())
				continue;
			try {
				copy(batch, n % 5 != 0);
			} catch (KafkaException e) {
				System.err.println(e);
				abort(batch);
			}
		}
	}

	public static void main(String[] args) {
		try {
			new Worker(args[0], args[1], args[2], args[3]).run();
		} catch (RuntimeException e) {
			e.printStackTrace();
			Runtime.getRuntime().halt(1);
		}
	}
}
