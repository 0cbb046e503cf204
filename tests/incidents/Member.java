import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.Deserializer;

/** The application of member.py on Java's consumer. Poison fails in the deserializer. */
public class Member {
	static final int RESTART_MS = 3000;
	static volatile boolean isStopping;

	public static void main(String[] args) throws InterruptedException {
		var topics = List.of(args[0].split(","));
		int workMs = Integer.parseInt(args[1]), assigns = Integer.parseInt(args[2]);
		var configs = new Properties();
		var closed = new Semaphore(0);
		Deserializer<String> text = (topic, bytes) -> {
			if (new String(bytes).equals("poison"))
				throw new SerializationException("poison");
			return new String(bytes);
		};

		// It commits only between polls.
		configs.put("max.poll.records", Math.max(1, 2000 / Math.max(4, workMs)));
		for (int i = 3; i < args.length; i++)
			configs.put(args[i].split("=", 2)[0], args[i].split("=", 2)[1]);
		Runtime.getRuntime().addShutdownHook(new Thread(() -> {
			isStopping = true;
			closed.acquireUninterruptibly();
		}));
		while (!isStopping) {
			try (var consumer = new KafkaConsumer<>(configs, text, text)) {
				if (assigns == 0)
					consumer.subscribe(topics);
				else
					consumer.assign(partitions(topics.get(0), assigns));
				consume(consumer, workMs);
			} catch (SerializationException e) {
				Thread.sleep(RESTART_MS);
			}
		}
		closed.release();
	}

	static List<TopicPartition> partitions(String topic, int count) {
		return IntStream.range(0, count).mapToObj(i -> new TopicPartition(topic, i))
			.toList();
	}

	static void consume(KafkaConsumer<String, String> consumer, int workMs)
			throws InterruptedException {
		while (!isStopping)
			for (var record : consumer.poll(Duration.ofMillis(500)))
				Thread.sleep(record.value().equals("hang") ? 3_600_000 : workMs);
	}
}
