// Differential test of kavka's Avro codec (codec.c) against Apache Avro for Java.
//
//   Compare CODEC SEED SCHEMAS
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

public class Compare {
    private static final int VALUES_PER_SCHEMA = 10;
    private static final HexFormat HEX = HexFormat.of();
    private static final GenericData DATA = new GenericData().setFastReaderEnabled(false);

    private static Writer requests;
    private static BufferedReader responses;

    public static void main(String[] args) throws IOException {
        Process codec =
            new ProcessBuilder(args[0]).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        requests = codec.outputWriter();
        responses = codec.inputReader();
        Random random = new Random(Long.parseLong(args[1]));
        Schemas schemas = new Schemas(random);
        Values values = new Values(random);
        int count = Integer.parseInt(args[2]);
        String name = "Avro agrees with Java on " + count + " schemas, seed " + args[1];
        String text = null;
        Values.Value value = null;
        try {
            for (int i = 0; i < count; i++) {
                text = schemas.next();
                value = null;
                Schema schema = new Schema.Parser().parse(text);
                kavka('S', text.getBytes(UTF_8));
                for (int j = 0; j < VALUES_PER_SCHEMA; j++) {
                    value = values.next(schema, 5);
                    compare(schema, value);
                }
            }
        } catch (IOException | RuntimeException | AssertionError e) {
            System.out.printf("not ok %s: %s%n# schema: %s%n# %s%n", name, e, text, value);
            System.out.println("0 passed, 1 failed");
            System.exit(1);
        }
        System.out.printf("ok %s%n1 passed, 0 failed%n", name);
    }

    private static void compare(Schema schema, Values.Value value) throws IOException {
        Object datum = fromJson(schema, value.strict());
        String json = toJson(schema, datum);
        for (String input : new String[] {value.strict(), value.lenient(), json}) {
            Object written = fromBinary(schema, kavka('W', input.getBytes(UTF_8)));
            check(same(schema, datum, written), "wrote " + input + " as " + written);
        }
        byte[] binary = toBinary(schema, datum, false);
        check(Arrays.equals(binary, kavka('W', json.getBytes(UTF_8))), "other bytes for " + json);
        for (byte[] input : new byte[][] {binary, toBinary(schema, datum, true)}) {
            byte[] output = kavka('R', input);
            String read = new String(output, UTF_8);
            check(same(schema, datum, fromJson(schema, read)), "read " + json + " as " + read);
            check(Arrays.equals(binary, kavka('W', output)), "no round trip for " + read);
        }
    }

    private static boolean same(Schema schema, Object a, Object b) {
        return toJson(schema, a).equals(toJson(schema, b));
    }

    private static void check(boolean condition, String message) {
        if (!condition)
            throw new AssertionError(message);
    }

    private static byte[] kavka(char verb, byte[] argument) throws IOException {
        requests.write(verb + " " + HEX.formatHex(argument) + "\n");
        requests.flush();
        String response = responses.readLine();
        check(response != null, "the codec crashed");
        byte[] payload = HEX.parseHex(response.substring(response.indexOf(' ') + 1));
        check(response.startsWith("ok"), verb + " refused: " + new String(payload, UTF_8));
        return payload;
    }

    private static Object fromJson(Schema schema, String json) throws IOException {
        return new GenericDatumReader<>(schema, schema, DATA)
            .read(null, DecoderFactory.get().jsonDecoder(schema, json));
    }

    static String toJson(Schema schema, Object datum) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try {
            write(schema, datum, EncoderFactory.get().jsonEncoder(schema, out));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return out.toString(UTF_8);
    }

    // Confluent's serializers omit the length of a datum that is bytes as a whole.
    private static Object fromBinary(Schema schema, byte[] bytes) throws IOException {
        if (schema.getType() == Schema.Type.BYTES)
            return ByteBuffer.wrap(bytes);
        BinaryDecoder decoder = DecoderFactory.get().binaryDecoder(bytes, null);
        Object datum = new GenericDatumReader<>(schema, schema, DATA).read(null, decoder);
        check(decoder.isEnd(), "trailing bytes");
        return datum;
    }

    // With `inBlocks`, arrays and maps are split into blocks that carry their size.
    private static byte[] toBinary(Schema schema, Object datum, boolean inBlocks)
            throws IOException {
        if (schema.getType() == Schema.Type.BYTES)
            return ((ByteBuffer) datum).array();
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        EncoderFactory factory = new EncoderFactory().configureBlockSize(64);
        write(schema, datum,
            inBlocks ? factory.blockingBinaryEncoder(out, null) : factory.binaryEncoder(out, null));
        return out.toByteArray();
    }

    private static void write(Schema schema, Object datum, Encoder encoder) throws IOException {
        new GenericDatumWriter<>(schema, DATA).write(datum, encoder);
        encoder.flush();
    }
}
