// Random values of a schema, as JSON in the notations that Java's JsonDecoder accepts.
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.apache.avro.LogicalTypes;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;

class Values {
    // `strict` is for Java. `lenient` is the same value with kavka's extensions: decimals as
    // numbers, and fields omitted where they have their default.
    record Value(String strict, String lenient) {
        Value(String both) {
            this(both, both);
        }

        Value within(String before, String after) {
            return new Value(before + strict + after, before + lenient + after);
        }
    }

    private static final int[] CODE_POINTS = {
        0, 8, 10, 31, '"', '\\', '/', 'a', '1', 0x7f, 0x80, 0xff, 0x17e, 0x2028, 0xffff, 0x1f40e};

    private final Random random;

    Values(Random random) {
        this.random = random;
    }

    Value next(Schema schema, int depth) {
        return switch (schema.getType()) {
        case NULL -> new Value("null");
        case BOOLEAN -> new Value("" + random.nextBoolean());
        case INT -> new Value(integer(random.nextInt() >> random.nextInt(32)));
        case LONG -> new Value(integer(random.nextLong() >> random.nextInt(64)));
        case FLOAT -> new Value(real(true));
        case DOUBLE -> new Value(real(false));
        case STRING -> new Value(quote(text()));
        case ENUM -> new Value(quote(pick(schema.getEnumSymbols())));
        case BYTES, FIXED -> blob(schema);
        case ARRAY, MAP -> collection(schema, depth);
        case UNION -> union(schema, depth);
        case RECORD -> record(schema, depth);
        };
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    // Java converts 1.0 to an int by way of a float, so only small values get a point.
    private String integer(long v) {
        if (v != (short) v || random.nextBoolean())
            return "" + v;
        return v + pick(List.of(".0", "e0", ".000E+0", v == 0 ? "e5" : "00e-2"));
    }

    private String real(boolean isFloat) {
        double v = isFloat ? Float.intBitsToFloat(random.nextInt())
                           : Double.longBitsToDouble(random.nextLong());
        if (!Double.isFinite(v))
            return "0";
        return switch (random.nextInt(4)) {
        case 0 -> new BigInteger(1 + random.nextInt(120), random).toString();
        case 1 -> new BigDecimal(new BigInteger(100, random), random.nextInt(90)).toString();
        default -> isFloat ? "" + (float) v : "" + v;
        };
    }

    private String text() {
        StringBuilder text = new StringBuilder();
        for (int n = random.nextInt(6); n > 0; n--)
            text.appendCodePoint(CODE_POINTS[random.nextInt(CODE_POINTS.length)]);
        return text.toString();
    }

    private String quote(String text) {
        boolean escapeAll = random.nextInt(4) == 0;
        StringBuilder out = new StringBuilder("\"");
        for (char c : text.toCharArray()) {
            int named = "\"\\/\b\n".indexOf(c);
            if (named >= 0 && !escapeAll)
                out.append('\\').append("\"\\/bn".charAt(named));
            else if (c < ' ' || escapeAll)
                out.append("\\u").append(Integer.toHexString(0x10000 | c), 1, 5);
            else
                out.append(c);
        }
        return out + "\"";
    }

    private static String latin1(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }

    private Value blob(Schema schema) {
        boolean isFixed = schema.getType() == Schema.Type.FIXED;
        byte[] bytes = new byte[isFixed ? schema.getFixedSize() : random.nextInt(6)];
        if (!(schema.getLogicalType() instanceof LogicalTypes.Decimal decimal)) {
            random.nextBytes(bytes);
            return new Value(quote(latin1(bytes)));
        }
        BigInteger unscaled = new BigInteger(random.nextInt(4 * decimal.getPrecision()), random)
            .mod(BigInteger.TEN.pow(decimal.getPrecision()));
        if (random.nextBoolean())
            unscaled = unscaled.negate();
        byte[] minimal = unscaled.toByteArray();
        if (!isFixed)
            bytes = new byte[minimal.length];
        Arrays.fill(bytes, (byte) (minimal[0] >> 7));
        System.arraycopy(minimal, 0, bytes, bytes.length - minimal.length, minimal.length);
        // An intended difference: kavka refuses bytes that spell a number unless they are escaped.
        String text = latin1(bytes);
        if (bytes.length > 2 && text.matches("(?s)(?=.*[0-9])[\\s -~\\xa0-\\xa5]+"))
            return blob(schema);
        BigDecimal number = new BigDecimal(unscaled, decimal.getScale());
        return new Value(quote(latin1(bytes)), pick(List.of(
            number.toString(), number.toPlainString(), number.stripTrailingZeros().toString())));
    }

    private static Value join(List<Value> parts) {
        return new Value(String.join(" ,\t", parts.stream().map(Value::strict).toList()),
            String.join(",",
                parts.stream().map(Value::lenient).filter(s -> !s.isEmpty()).toList()));
    }

    // Keys are short enough to repeat.
    private Value collection(Schema schema, int depth) {
        boolean isMap = schema.getType() == Schema.Type.MAP;
        List<Value> items = new ArrayList<>();
        for (int n = depth > 0 ? random.nextInt(4) : 0; n > 0; n--)
            items.add(isMap ? next(schema.getValueType(), depth - 1).within(quote(text()) + ":", "")
                            : next(schema.getElementType(), depth - 1));
        return isMap ? join(items).within("{", "}") : join(items).within("[", "]");
    }

    // The first branch of a recursive union is null.
    private Value union(Schema schema, int depth) {
        Schema branch = depth > 0 ? pick(schema.getTypes()) : schema.getTypes().get(0);
        if (branch.getType() == Schema.Type.NULL)
            return new Value("null");
        return next(branch, depth - 1).within("{" + quote(branch.getFullName()) + ":", "}");
    }

    // Java recognizes an alias only if the fields are in order.
    private Value record(Schema schema, int depth) {
        boolean isShuffled = random.nextBoolean();
        List<Value> members = new ArrayList<>();
        for (Schema.Field field : schema.getFields()) {
            boolean byAlias = !isShuffled && !field.aliases().isEmpty();
            String key = quote(byAlias ? "old_" + field.name() : field.name()) + ":";
            if (field.hasDefaultValue() && random.nextBoolean())
                members.add(new Value(key + Compare.toJson(
                    field.schema(), GenericData.get().getDefaultValue(field)), ""));
            else
                members.add(next(field.schema(), depth - 1).within(key, ""));
        }
        if (isShuffled)
            Collections.shuffle(members, random);
        return join(members).within("{", "}");
    }
}
