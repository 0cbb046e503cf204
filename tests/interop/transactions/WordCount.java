// Counts words with Kafka Streams, exactly once (see `run`):
//
//	WordCount BOOTSTRAP ID IN OUT
//
// Each record of IN is a word; each of OUT says `WORD COUNT`. The counts are kept in a state store.
// It ends at an error that it cannot recover from.

import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;

public class WordCount {
	static Properties config(String bootstrap, String id, String application) {
		Properties p = new Properties();
		p.put("bootstrap.servers", bootstrap);
		p.put("application.id", application);
		p.put("client.id", id);
		p.put("state.dir", id);
		p.put("processing.guarantee", "exactly_once_v2");
		p.put("statestore.cache.max.bytes", "0");	// every count is written
		p.put("default.key.serde", Serdes.StringSerde.class);
		p.put("default.value.serde", Serdes.StringSerde.class);
		p.put("session.timeout.ms", "3000");
		p.put("heartbeat.interval.ms", "500");
		return p;
	}

	public static void main(String[] args) {
		var builder = new StreamsBuilder();
		builder.<String, String>stream(args[2])
			.groupBy((none, word) -> word)
			.count(Materialized.as("counts"))
			.toStream()
			.map((word, count) -> KeyValue.pair(word, word + " " + count))
			.to(args[3]);
		var streams = new KafkaStreams(builder.build(), config(args[0], args[1], args[3]));
		streams.setUncaughtExceptionHandler(e -> {
			e.printStackTrace();
			Runtime.getRuntime().halt(1);
			return null;
		});
		streams.start();
	}
}
