// Random schema texts, with the syntax that Java's parser allows beyond the usual: comments,
// repeated keys, odd attributes, forward references and repeated definitions.
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;

class Schemas {
    private static final String[] PRIMITIVES = {
        "null", "boolean", "int", "long", "float", "double", "bytes", "string"};
    private static final String[] ATTRIBUTES = {
        "'doc':'\\ud800 \\u0000'", "'\\u0000':1e999", "'max':123456789012345678901234567890.5",
        "'x':[{'a':1,'a':2}]", "'connect.default':'\\u0000'"};
    // A type and its default.
    private static final String[][] DEFAULTS = {
        {"'bytes'", "'\\u0000\\u00ff'"}, {"'string'", "'\\u0000'"}, {"'double'", "'-1.5e3'"},
        {"'float'", "'0.5f'"}, {"'float'", "16777217"}, {"'double'", "18446744073709551617"},
        {"'long'", "-9223372036854775808"}, {"['null','int']", "null"}, {"['null','int']", "7"},
        {"['float','double']", "0.1"}, {"['string','bytes']", "'a'"},
        {"{'type':'map','values':'int'}", "{'\\u0000':1,'a':1,'a':2}"},
        {"{'type':'bytes','logicalType':'decimal','precision':9,'scale':2}", "'\\u0000'"},
        {"{'type':'bytes','logicalType':'decimal','precision':9}", "'12'"}};

    private final Random random;
    // References to, and repeatable definitions of, the types that are complete.
    private final List<String> reusable = new ArrayList<>();
    private int names;

    Schemas(Random random) {
        this.random = random;
    }

    String next() {
        reusable.clear();
        String type = oneIn(4) ? type("", 3) : record("", 3);
        return (space() + type).replace('\'', '"');
    }

    private boolean oneIn(int n) {
        return random.nextInt(n) == 0;
    }

    private String pick(String... choices) {
        return choices[random.nextInt(choices.length)];
    }

    private String space() {
        return oneIn(6) ? pick(" ", "\r\n\t", "/* { * / */", "// }\n") : "";
    }

    private String object(String... members) {
        List<String> all = new ArrayList<>(List.of(members));
        all.removeIf(String::isEmpty);
        if (oneIn(4))
            all.add(pick(ATTRIBUTES));
        Collections.shuffle(all, random);
        if (oneIn(8))
            all.add(0, "'type':'overridden'");
        return "{" + space() + String.join("," + space(), all) + space() + "}";
    }

    private String name() {
        return pick("N", "_n", "\\u017d") + names++;
    }

    private String type(String namespace, int depth) {
        return switch (random.nextInt(depth > 0 ? 12 : 7)) {
        case 0, 1, 2 -> "'" + pick(PRIMITIVES) + "'";
        case 3 -> object("'type':'" + pick(PRIMITIVES) + "'");
        case 4 -> object("'type':'bytes'", decimal(60));
        case 5 -> leaf(pick("p.", "p.q.") + name());
        case 6 -> reusable.isEmpty() ? leaf(name()) : pick(reusable.toArray(String[]::new));
        case 7 -> array(namespace, depth);
        case 8 -> map(namespace, depth);
        case 9 -> record(namespace, depth);
        default -> union(namespace, depth);
        };
    }

    private String array(String namespace, int depth) {
        return object("'type':'array'", "'items':" + type(namespace, depth - 1));
    }

    private String map(String namespace, int depth) {
        return object("'type':'map'", "'values':" + type(namespace, depth - 1));
    }

    private String decimal(int digitsMax) {
        int precision = 1 + random.nextInt(digitsMax);
        return "'logicalType':'decimal','precision':" + precision + ",'scale':"
            + random.nextInt(precision + 1);
    }

    // An enum or a fixed.
    private String leaf(String name) {
        int size = random.nextInt(12);
        String text = oneIn(2)
            ? object("'type':'enum'", "'name':'" + name + "'", "'symbols':['A','b','NaN','null']")
            : object("'type':'fixed'", "'name':'" + name + "'", "'size':" + size,
                size > 0 && oneIn(2) ? decimal(2 * size) : "");
        if (name.contains("."))
            Collections.addAll(reusable, text, "'" + name + "'");
        return text;
    }

    private String union(String namespace, int depth) {
        List<String> branches = new ArrayList<>();
        for (String primitive : PRIMITIVES)
            if (oneIn(3))
                branches.add("'" + primitive + "'");
        if (oneIn(3))
            branches.add(array(namespace, depth));
        if (oneIn(3))
            branches.add(map(namespace, depth));
        while (oneIn(3))
            branches.add(record(namespace, depth));
        if (branches.isEmpty() || oneIn(3))
            branches.add(leaf(name()));
        Collections.shuffle(branches, random);
        return "[" + String.join("," + space(), branches) + "]";
    }

    private String record(String enclosing, int depth) {
        String name = name();
        String namespace = pick(enclosing, enclosing, "", "a", "a.b");
        List<String> types = new ArrayList<>();
        // Java's JsonEncoder writes nothing for a datum that consists of empty records.
        for (int n = 1 + random.nextInt(5); n > 0; n--) {
            switch (random.nextInt(10)) {
            case 0 -> types.add("['null','" + name + "']");
            case 1 -> {
                String later = name();
                Collections.addAll(types, "'" + later + "'", leaf(later));
            }
            case 2, 3 -> types.add(
                String.join(",'default':", DEFAULTS[random.nextInt(DEFAULTS.length)]));
            default -> types.add(type(namespace, depth - 1));
            }
        }
        List<String> fields = new ArrayList<>();
        for (String type : types) {
            // A field named "int" makes {"int":1} look like a union's branch.
            String field = fields.isEmpty() && oneIn(4) ? "int" : "f" + fields.size();
            fields.add(object("'name':'" + field + "'", "'type':" + type,
                oneIn(4) ? "'aliases':['old_" + field + "']" : ""));
        }
        return object("'type':'" + pick("record", "record", "error") + "'",
            "'name':'" + name + "'",
            namespace.equals(enclosing) ? "" : "'namespace':'" + namespace + "'",
            "'fields':[" + String.join(",", fields) + "]");
    }
}
