package runner;

import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Skips invocations on nodes that are both broker and controller, unless COMBINED is set. Most
 * cluster tests ask for both topologies, and stop a combined node's broker while its controller
 * keeps running, which one process cannot do.
 */
public final class Topology implements ExecutionCondition {
	static final String COMBINED = "topology.combined";

	@Override
	public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
		boolean allowed = context.getConfigurationParameter(COMBINED, Boolean::valueOf)
			.orElseThrow();

		return allowed || !context.getDisplayName().contains("Type=Raft-Combined")
			? ConditionEvaluationResult.enabled(null)
			: ConditionEvaluationResult.disabled("combined nodes");
	}
}
