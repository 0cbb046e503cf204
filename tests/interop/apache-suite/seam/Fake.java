package seam;

import java.lang.reflect.Modifier;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import org.mockito.MockMakers;
import org.mockito.Mockito;
import org.mockito.invocation.InvocationOnMock;
import org.mockito.stubbing.Answer;

/** Builds an object of one of Apache's classes. Methods not given throw NotApplicable. */
final class Fake<T> {
	private final Class<T> type;
	private final Map<String, Answer<?>> methods = new HashMap<>();

	private Fake(Class<T> type) {
		this.type = type;
	}

	static <T> Fake<T> of(Class<T> type) {
		return new Fake<>(type).on("toString", () -> type.getSimpleName());
	}

	/** An object that passes every call to `answer`. */
	static <T> T answering(Class<T> type, Answer<?> answer) {
		// Only final classes need to be instrumented, which is slow.
		boolean isFinal = Modifier.isFinal(type.getModifiers());

		return Mockito.mock(type, Mockito.withSettings().stubOnly().defaultAnswer(answer)
			.mockMaker(isFinal ? MockMakers.INLINE : MockMakers.SUBCLASS));
	}

	/** Defines all overloads of a method. */
	Fake<T> on(String method, Answer<?> answer) {
		methods.put(method, answer);
		return this;
	}

	Fake<T> on(String method, Callable<?> result) {
		return on(method, call -> result.call());
	}

	/** The caller supplies the type arguments that a class literal cannot carry. */
	@SuppressWarnings("unchecked")
	<U extends T> U build() {
		return (U) answering(type, this::answer);
	}

	private Object answer(InvocationOnMock call) throws Throwable {
		String name = call.getMethod().getName();

		if (methods.containsKey(name)) {
			return methods.get(name).answer(call);
		}
		// Scala compiles a default argument to a method.
		if (name.contains("$default$")) {
			return call.callRealMethod();
		}
		throw new NotApplicable(type.getSimpleName() + "." + name);
	}
}
