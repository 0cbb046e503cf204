package runner;

import java.io.PrintStream;
import java.util.Arrays;
import java.util.List;
import java.util.StringJoiner;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import seam.Node;

/**
 * Prints a line for each invocation of a test method: method, outcome, milliseconds, message. The
 * method is "(class)" for a failure in the set-up or tear-down of the class. The outcome is
 * "passed", "failed", "skipped" (an assumption of the test does not hold), "unit" (it passed
 * without starting a node) or "crashed" (a node did, whatever the test's assertions found).
 */
final class Results implements TestExecutionListener {
	private static final int MESSAGE_LEN_MAX = 1500;

	private final PrintStream out;
	private long startMs = System.currentTimeMillis();
	private boolean isEmpty = true;

	Results(PrintStream out) {
		this.out = out;
	}

	boolean isEmpty() {
		return isEmpty;
	}

	@Override
	public void executionStarted(TestIdentifier test) {
		if (test.isTest()) {
			startMs = System.currentTimeMillis();
			System.out.println("==== " + test.getDisplayName());
		}
	}

	@Override
	public void executionFinished(TestIdentifier test, TestExecutionResult result) {
		Throwable failure = result.getThrowable().orElse(null);
		List<String> crashes = Node.takeCrashes();

		if (failure != null) {
			failure.printStackTrace(System.out);
		}
		if (!crashes.isEmpty()) {
			print(test, "crashed", String.join("; ", crashes));
		} else if (result.getStatus() == TestExecutionResult.Status.ABORTED) {
			print(test, "skipped", describe(failure));
		} else if (failure != null) {
			print(test, "failed", describe(failure));
		} else if (test.isTest()) {
			print(test, Node.isUnused() ? "unit" : "passed", "");
		}
	}

	private void print(TestIdentifier test, String outcome, String message) {
		String method = test.getSource().orElse(null) instanceof MethodSource source
			? source.getMethodName() : "(class)";
		String line = message.replaceAll("\\s+", " ");

		out.println(String.join("\t", method, outcome,
			String.valueOf(System.currentTimeMillis() - startMs),
			line.substring(0, Math.min(line.length(), MESSAGE_LEN_MAX))));
		isEmpty = false;
	}

	/** The innermost line of a test class, then the exception and its causes. */
	private static String describe(Throwable failure) {
		String place = Arrays.stream(failure.getStackTrace())
			.filter(frame -> String.valueOf(frame.getFileName()).contains("Test."))
			.map(frame -> frame.getFileName() + ":" + frame.getLineNumber() + ": ")
			.findFirst().orElse("");
		var causes = new StringJoiner(" <- ", place, "");

		for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
			causes.add(cause.getClass().getSimpleName() + ": " + cause.getMessage());
		}
		return causes.toString();
	}
}
