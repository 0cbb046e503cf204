// Flink's sink that writes exactly once (see `run`):
//
//	Flink BOOTSTRAP COUNT OUT COMMAND
//
// A job in a cluster of its own, in this process, writes the numbers up to COUNT to the topic OUT,
// in transactions that end with its checkpoints. In the middle it runs COMMAND, which kills the
// broker, then fails, and is started again from its last checkpoint.

import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.connector.datagen.source.GeneratorFunction;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class Flink {
	static final AtomicBoolean hasFailed = new AtomicBoolean();

	static String pass(String number, String middle, String command) {
		if (number.equals(middle) && hasFailed.compareAndSet(false, true)) {
			Shell.run(command);
			throw new IllegalStateException("failed on purpose");
		}
		return number;
	}

	public static void main(String[] args) throws Exception {
		int count = Integer.parseInt(args[1]);
		String middle = Integer.toString(count / 2), command = args[3];
		var config = new Configuration();
		config.setString("restart-strategy.type", "fixed-delay");
		config.setString("restart-strategy.fixed-delay.attempts", "100");
		config.setString("restart-strategy.fixed-delay.delay", "100 ms");
		config.setString("taskmanager.memory.network.min", "16 mb");
		config.setString("taskmanager.memory.network.max", "16 mb");
		var env = StreamExecutionEnvironment.createLocalEnvironment(2, config);
		env.enableCheckpointing(200);
		GeneratorFunction<Long, String> number = i -> Long.toString(i + 1);
		var sink = KafkaSink.<String>builder()
			.setBootstrapServers(args[0])
			.setRecordSerializer(KafkaRecordSerializationSchema.builder()
				.setTopic(args[2])
				.setValueSerializationSchema(new SimpleStringSchema())
				.build())
			.setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
			.setTransactionalIdPrefix("flink")
			.setProperty("transaction.timeout.ms", "60000")
			.build();
		env.fromSource(new DataGeneratorSource<>(number, count,
				RateLimiterStrategy.perSecond(count / 3.0), Types.STRING),
				WatermarkStrategy.noWatermarks(), "numbers")
			.map(n -> pass(n, middle, command))
			.returns(Types.STRING)
			.sinkTo(sink);
		env.execute("exactly once");
	}
}
