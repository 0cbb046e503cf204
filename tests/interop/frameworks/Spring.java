// Spring's transactions with Kafka (see `run`):
//
//	Spring BOOTSTRAP COUNT OUT COMMAND
//
// A template writes the numbers up to COUNT, in transactions of which every third is rolled back
// and made again. A listener container hands each number on to the topic OUT, in one transaction
// with the offset that it has read up to. The listener throws at every tenth number when it comes
// for the first time, and runs COMMAND, which kills the broker, amid a transaction.

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ConcurrentMessageListenerContainer;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.util.backoff.FixedBackOff;

public class Spring {
	static final int EACH = 10;	// numbers in a transaction
	static final String IN = "spring-in";

	static KafkaTemplate<String, String> template;
	static String out, command;
	static int count;
	static final Set<String> seen = ConcurrentHashMap.newKeySet();

	static void write(int from, boolean fails) {
		template.executeInTransaction(t -> {
			for (int i = from; i < from + EACH && i <= count; i++)
				t.send(IN, Integer.toString(i));
			t.flush();
			if (fails)
				throw new IllegalStateException("rolled back on purpose");
			return null;
		});
	}

	static void writeAll() {
		for (int from = 1; from <= count; from += EACH) {
			if (from / EACH % 3 == 0) {
				try {
					write(from, true);
				} catch (IllegalStateException e) {
					// The next line makes it again.
				}
			}
			write(from, false);
		}
	}

	static void handOn(ConsumerRecord<String, String> record) {
		int number = Integer.parseInt(record.value());
		boolean isNew = seen.add(record.value());

		template.send(out, record.value());
		if (isNew && number == count / 2) {
			template.flush();
			Shell.run(command);
		}
		if (isNew && number % 10 == 3)
			throw new IllegalStateException("refused on purpose");
	}

	static ConcurrentMessageListenerContainer<String, String> container(
			Map<String, Object> config, DefaultKafkaProducerFactory<String, String> producers) {
		var properties = new ContainerProperties(IN);
		properties.setMessageListener((MessageListener<String, String>) Spring::handOn);
		properties.setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
		properties.setGroupId("spring");
		var container = new ConcurrentMessageListenerContainer<>(
				new DefaultKafkaConsumerFactory<String, String>(config), properties);
		container.setConcurrency(2);
		container.setAfterRollbackProcessor(new DefaultAfterRollbackProcessor<>(
				new FixedBackOff(0, FixedBackOff.UNLIMITED_ATTEMPTS)));
		return container;
	}

	public static void main(String[] args) throws Exception {
		count = Integer.parseInt(args[1]);
		out = args[2];
		command = args[3];
		var config = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0],
				"key.serializer", StringSerializer.class,
				"value.serializer", StringSerializer.class));
		var producers = new DefaultKafkaProducerFactory<String, String>(config);
		producers.setTransactionIdPrefix("spring-");
		template = new KafkaTemplate<>(producers);
		writeAll();
		var container = container(Map.of("bootstrap.servers", args[0],
				"key.deserializer", StringDeserializer.class,
				"value.deserializer", StringDeserializer.class,
				"isolation.level", "read_committed", "auto.offset.reset", "earliest",
				"max.poll.records", EACH), producers);
		container.start();
		Shell.waitForEnd();
		container.stop();
		producers.destroy();
	}
}
