package seam;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.metadata.DelegationTokenData;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.AclDeleteResult.AclBindingDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;
import scala.Option;

/** ACLs, delegation tokens and SCRAM users: read from the metadata log, changed by requests. */
public final class SecurityView {
	private static final String AUTHORIZER = "authorizer.class.name";

	private final Node node;

	SecurityView(Node node) {
		this.node = node;
	}

	/** It makes no decisions: those are kavka's. */
	public Option<Plugin<Authorizer>> authorizer() {
		if (node.settings.get(AUTHORIZER).isEmpty()) {
			return Option.empty();
		}
		Authorizer authorizer = Fake.of(Authorizer.class)
			.on("acls", call -> acls(call.getArgument(0)))
			.on("aclCount", () -> acls(AclBindingFilter.ANY).size())
			.on("createAcls", call -> createAcls(call.getArgument(1)))
			.on("deleteAcls", call -> deleteAcls(call.getArgument(1)))
			.build();
		return Option.apply(Plugin.wrapInstance(authorizer, null, AUTHORIZER));
	}

	public DelegationTokenCache tokenCache() {
		return Fake.of(DelegationTokenCache.class)
			.on("tokens", () -> node.metadata.image().delegationTokens().tokens()
				.values().stream().map(DelegationTokenData::tokenInformation)
				.toList())
			.build();
	}

	public CredentialProvider credentialProvider() {
		var provider = new CredentialProvider(ScramMechanism.mechanismNames(), null);

		node.metadata.image().scram().mechanisms().forEach((mechanism, users) ->
			users.forEach((user, data) ->
				provider.updateCredential(mechanism, user, data.toCredential())));
		return provider;
	}

	private List<AclBinding> acls(AclBindingFilter filter) {
		return node.metadata.image().acls().acls().values().stream()
			.map(StandardAcl::toBinding).filter(filter::matches).toList();
	}

	private List<?> createAcls(List<AclBinding> acls)
			throws ExecutionException, InterruptedException {
		try (Admin admin = controllerAdmin()) {
			admin.createAcls(acls).all().get();
		}
		return acls.stream().map(acl -> completedFuture(AclCreateResult.SUCCESS)).toList();
	}

	private List<?> deleteAcls(List<AclBindingFilter> filters)
			throws ExecutionException, InterruptedException {
		Collection<AclBinding> deleted;

		try (Admin admin = controllerAdmin()) {
			deleted = admin.deleteAcls(filters).all().get();
		}
		return filters.stream().map(filter -> completedFuture(new AclDeleteResult(
			deleted.stream().filter(filter::matches).map(AclBindingDeleteResult::new)
				.toList()))).toList();
	}

	/** Tests that change ACLs this way leave the controller's listener to a super user. */
	private static Admin controllerAdmin() {
		return Admin.create(Map.of("bootstrap.controllers",
			Node.HOST + ":" + Node.anyController().controllerPort()));
	}
}
