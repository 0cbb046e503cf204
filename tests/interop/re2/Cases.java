import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.Random;

/** Cases COUNT SEED: prints lines of a pattern, a text and RE2/J's result, separated by tabs. */
public class Cases {
	/** Without \p{Ll}, which RE2/J, unlike RE2, does not extend to A-Z under (?i). */
	static final String[] PIECES = """
		a a b A Z k 0 1 2 8 _ - - . , : < > = ! ^ $ | ( ( ) ) [ [ [^ ] ] { } * + ? \\
		{2} {1,} {0,2} {2,1} {01} {1001} {,2} (? (?: (?i) (?i: (?-i) (?s-m: (?U) (?P< (?< (?P<n>
		(?<n> (?= (?# [: :] [:alpha:] [:^digit:] [:word:] [:no:] \\d \\D \\w \\W \\s \\S \\b \\B
		\\A \\z \\Z \\C \\Q \\E \\x \\x41 \\x{61} \\x{110000} \\0 \\1 \\141 \\. \\- \\_ \\v \\e
		\\p \\P \\pL \\pl \\PN \\p{Lu} \\P{^Lu} \\p{Latin} \\p{Alpha} \\p{Foo} \\p{ \u00e9
		""".strip().split("\\s+");
	/** Besides the scripts that Java knows, which are more than RE2/J's. */
	static final String[] PROPERTIES = """
		Any C Cc Cf Cn Co Cs L L& LC Ll Lm Lo Lt Lu M Mc Me Mn N Nd Nl No P Pc Pd Pe Pf Pi Po Ps
		S Sc Sk Sm So Z Zl Zp Zs Alnum Alpha ASCII Digit Lower Upper Xan Latn IsLatin sc=Latin
		""".strip().split("\\s+");
	/** Topic names are ASCII. */
	static final String LETTERS = "aaabAZk012_-.{:";

	static final PrintWriter out = new PrintWriter(System.out, false, StandardCharsets.UTF_8);

	public static void main(String[] args) {
		Random random = new Random(Long.parseLong(args[1]));

		for (String name : PROPERTIES)
			judge("\\p{" + name + "}", random);
		for (Character.UnicodeScript script : Character.UnicodeScript.values())
			judge("\\p{" + titleCase(script.name()) + "}", random);
		for (int i = Integer.parseInt(args[0]); i > 0; i--) {
			StringBuilder pattern = new StringBuilder();

			for (int left = 1 + random.nextInt(6); left > 0; left--)
				pattern.append(PIECES[random.nextInt(PIECES.length)]);
			judge(random.nextInt(4) == 0 ? "[" + pattern + "]" : pattern.toString(), random);
		}
		out.flush();
	}

	static String titleCase(String name) {
		StringBuilder text = new StringBuilder(name);

		for (int i = 1; i < name.length(); i++)
			if (name.charAt(i - 1) != '_')
				text.setCharAt(i, Character.toLowerCase(name.charAt(i)));
		return text.toString();
	}

	static void judge(String source, Random random) {
		Pattern pattern;

		try {
			pattern = Pattern.compile(source);
		} catch (PatternSyntaxException e) {
			out.println(source + "\t\t" + e.getDescription());
			return;
		}
		for (int i = 0; i < 8; i++) {
			StringBuilder text = new StringBuilder();

			for (int left = (i + 3) / 4 + i / 7; left > 0; left--)
				text.append(LETTERS.charAt(random.nextInt(LETTERS.length())));
			out.println(source + "\t" + text + "\t" + pattern.matcher(text).matches());
		}
	}
}
