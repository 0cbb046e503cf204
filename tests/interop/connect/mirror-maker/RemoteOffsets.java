import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

/** RemoteOffsets BOOTSTRAP ALIAS GROUP: what Apache's client library finds on a target cluster. */
public class RemoteOffsets {
    public static void main(String[] args) throws Exception {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", args[0]));

        System.out.println("hops " + RemoteClusterUtils.replicationHops(config, args[1]));
        RemoteClusterUtils.translateOffsets(config, args[1], args[2], Duration.ofMinutes(2))
            .forEach((partition, at) -> System.out.println(partition + " " + at.offset()));
    }
}
