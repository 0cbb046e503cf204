import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs Apache Kafka's tools in one JVM. Reads a JSON array per line, [class, stdin, argument...],
 * and answers with [status, stdout, stderr].
 */
public class Tools {
    private static final ByteArrayOutputStream OUT = new ByteArrayOutputStream();
    private static final ByteArrayOutputStream ERR = new ByteArrayOutputStream();
    private static final List<Runnable> HOOKS = new ArrayList<>();
    private static List<Object> result;

    public static void main(String[] args) throws Exception {
        var requests = new BufferedReader(new InputStreamReader(System.in));
        var responses = System.out;
        var json = new ObjectMapper();
        Exit.Procedure exit = (status, message) -> {
            finish(status);
            throw new Error("exit");
        };

        // Only once, because Scala and Log4j keep the streams that they first saw.
        System.setOut(new PrintStream(OUT, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(ERR, true, StandardCharsets.UTF_8));
        Exit.setExitProcedure(exit);
        Exit.setHaltProcedure(exit);
        Exit.setShutdownHookAdder((name, hook) -> HOOKS.add(hook));
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            run(List.of(json.readValue(line, String[].class)));
            responses.println(json.writeValueAsString(result));
        }
        Runtime.getRuntime().halt(0);
    }

    private static void run(List<String> request) throws Exception {
        Object arguments = request.subList(2, request.size()).toArray(String[]::new);

        result = null;
        OUT.reset();
        ERR.reset();
        System.setIn(new ByteArrayInputStream(request.get(1).getBytes(StandardCharsets.UTF_8)));
        try {
            Class.forName(request.get(0)).getMethod("main", String[].class).invoke(null, arguments);
            finish(0);
        } catch (InvocationTargetException e) {
            System.err.println(e.getCause());
            finish(1);
        }
        HOOKS.forEach(Runnable::run);
        HOOKS.clear();
    }

    /** The first exit counts: a tool may catch the error that stands for it, and go on. */
    private static void finish(int status) {
        if (result == null)
            result = List.of(status, OUT.toString(StandardCharsets.UTF_8),
                             ERR.toString(StandardCharsets.UTF_8));
    }
}
