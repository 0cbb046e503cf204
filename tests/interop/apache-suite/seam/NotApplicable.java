package seam;

/** A test used something that only a JVM broker has. An Error, so that no retry loop hides it. */
final class NotApplicable extends Error {
	private static final long serialVersionUID = 1;

	NotApplicable(String what) {
		super(what);
	}
}
