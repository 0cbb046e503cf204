/* Each tool has a table for the settings that map one to one, and a function for the rest. Both
 * produce librdkafka's keys, which are the closest to the tools' own. */
#include "cmd/profile/import.h"

#include "cmd/cli/connection/profile.h"

#include "auth/jaas.h"
#include "base/host_port.h"
#include "client/config/librdkafka.h"
#include "spec/tree.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

struct mapping {
	const char *path, *key;
};

struct tool {
	const char *name;
	const char *default_files[4]; /* each begins with an environment variable */
	/* For YAML: where the clusters and the name of the current one are. */
	const char *clusters_key, *current_key;
	void (*convert)(const struct tree *node, struct imported_cluster *c);
};

/* ---- Reading settings ------------------------------------------------------------------------ */

/* Follows a dotted path; NULL if it is absent or null. Ignores case, as kafkactl does. */
static const struct tree *node_at(const struct tree *node, const char *path)
{
	size_t len = strcspn(path, ".");

	for (size_t i = 0; node && node->kind == TREE_MAP && i < node->count; i++) {
		const struct tree_entry *e = &node->entries[i];

		if (!str_eq_nocase(e->key, (struct str){path, len}))
			continue;
		if (path[len])
			return node_at(e->value, path + len + 1);
		return e->value->kind == TREE_NULL ? NULL : e->value;
	}
	return NULL;
}

/* A scalar; "" if there is none. */
static const char *text_at(const struct tree *node, const char *path)
{
	node = node_at(node, path);
	return node && node->kind == TREE_SCALAR ? node->text.data : "";
}

static bool is_true_at(const struct tree *node, const char *path)
{
	return strcasecmp(text_at(node, path), "true") == 0;
}

/* A list of scalars with blanks between them, or a scalar. */
static char *words_at(const struct tree *node, const char *path, struct arena *a)
{
	const struct tree *list = node_at(node, path);
	char *words = arena_strdup(a, text_at(node, path));

	for (size_t i = 0; list && list->kind == TREE_LIST && i < list->count; i++)
		if (list->entries[i].value->kind == TREE_SCALAR)
			words = arena_printf(a, "%s%s%s", words, i ? " " : "",
					     list->entries[i].value->text.data);
	return words;
}

/* ---- Writing configs ------------------------------------------------------------------------- */

static void set(struct props *p, const char *key, const char *value)
{
	if (*value)
		props_set(p, key, value);
}

static void set_mapped(struct props *p, const struct tree *node, const struct mapping *m)
{
	for (; m->path; m++)
		set(p, m->key, text_at(node, m->path));
}

/* Completes each address that is not a URL with `scheme`, and with `port` if it has none. */
static void set_addresses(struct props *p, const char *key, char *words, const char *scheme,
			  const char *port)
{
	const char *list = "";

	while (words) {
		const char *address = strsep(&words, ", ");
		bool has_port = !str_is_null(host_port_split(str_of(address)).port_text);

		if (!*address)
			continue;
		if (!strstr(address, "://"))
			address = arena_printf(&p->arena, "%s%s%s", scheme, address,
					       has_port ? "" : port);
		list = arena_printf(&p->arena, "%s%s%s", list, *list ? "," : "", address);
	}
	set(p, key, list);
}

static void set_brokers(struct props *p, const struct tree *node)
{
	set_addresses(p, "bootstrap.servers", words_at(node, "brokers", &p->arena), "", ":9092");
}

static void set_protocol(struct props *p, bool has_sasl, bool has_tls, bool is_insecure)
{
	if (has_sasl)
		set(p, "security.protocol", has_tls ? "SASL_SSL" : "SASL_PLAINTEXT");
	else if (has_tls)
		set(p, "security.protocol", "SSL");
	if (has_tls && is_insecure)
		set(p, "enable.ssl.certificate.verification", "false");
}

static void set_mechanism(struct props *p, const char *name, const char *preset)
{
	static const struct {
		const char *theirs, *standard;
	} spellings[] = {
		{"plaintext", "PLAIN"},
		{"scram-sha256", "SCRAM-SHA-256"},
		{"scram-sha512", "SCRAM-SHA-512"},
		{"oauth", "OAUTHBEARER"},
	};
	char *upper;

	for (size_t i = 0; i < ARRAY_LEN(spellings); i++)
		if (strcasecmp(name, spellings[i].theirs) == 0)
			name = spellings[i].standard;
	upper = arena_strdup(&p->arena, *name ? name : preset);
	for (char *at = upper; *at; at++)
		*at = (char)toupper((unsigned char)*at);
	set(p, "sasl.mechanism", upper);
}

static void set_msk_iam(struct props *p, const char *aws_profile)
{
	const char *option = "";

	if (*aws_profile)
		option = arena_printf(&p->arena, " awsProfileName=%s",
				      jaas_quote(aws_profile, &p->arena));
	set(p, "sasl.mechanism", "AWS_MSK_IAM");
	set(p, "sasl.jaas.config",
	    arena_printf(&p->arena, "software.amazon.msk.auth.iam.IAMLoginModule required%s;",
			 option));
}

static void set_registry_login(struct props *p, const char *user, const char *password)
{
	if (*user && props_get(p, "schema.registry.url"))
		set(p, "basic.auth.user.info", arena_printf(&p->arena, "%s:%s", user, password));
}

/* ---- The tools ------------------------------------------------------------------------------- */

static void rpk_convert(const struct tree *node, struct imported_cluster *c)
{
	static const struct mapping mappings[] = {
		{"kafka_api.tls.truststore_file", "ssl.ca.location"},
		{"kafka_api.tls.ca_file", "ssl.ca.location"},
		{"kafka_api.tls.cert_file", "ssl.certificate.location"},
		{"kafka_api.tls.key_file", "ssl.key.location"},
		{"kafka_api.sasl.user", "sasl.username"},
		{"kafka_api.sasl.password", "sasl.password"},
		{"schema_registry.tls.ca_file", "schema.registry.ssl.truststore.location"},
		{0},
	};
	const struct tree *api = node_at(node, "kafka_api"), *sasl = node_at(api, "sasl");
	struct props *p = &c->props;

	set(p, "bootstrap.servers", "127.0.0.1:9092");
	set_brokers(p, api);
	set_protocol(p, sasl != NULL, node_at(api, "tls") != NULL,
		     is_true_at(api, "tls.insecure_skip_verify"));
	if (sasl)
		set_mechanism(p, text_at(sasl, "mechanism"), "SCRAM-SHA-256");
	set_mapped(p, node, mappings);
	set_addresses(p, "schema.registry.url",
		      words_at(node, "schema_registry.addresses", &p->arena),
		      node_at(node, "schema_registry.tls") ? "https://" : "http://", ":8081");
	set_registry_login(p, text_at(sasl, "user"), text_at(sasl, "password"));
	if (node_at(node, "schema_registry.tls.cert_file"))
		c->unsupported = "client certificate for the schema registry";
	if (sasl && !*text_at(sasl, "user"))
		c->unsupported = "token login";
}

static void kaf_convert(const struct tree *node, struct imported_cluster *c)
{
	static const struct mapping mappings[] = {
		{"TLS.cafile", "ssl.ca.location"},
		{"TLS.clientfile", "ssl.certificate.location"},
		{"TLS.clientkeyfile", "ssl.key.location"},
		{"SASL.username", "sasl.username"},
		{"SASL.password", "sasl.password"},
		{"SASL.clientID", "sasl.oauthbearer.client.credentials.client.id"},
		{"SASL.clientSecret", "sasl.oauthbearer.client.credentials.client.secret"},
		{"SASL.tokenURL", "sasl.oauthbearer.token.endpoint.url"},
		{"schema-registry-url", "schema.registry.url"},
		{0},
	};
	const struct tree *sasl = node_at(node, "SASL");
	bool has_tls =
		node_at(node, "TLS") || strcmp(text_at(node, "security-protocol"), "SASL_SSL") == 0;
	struct props *p = &c->props;

	set_brokers(p, node);
	set_protocol(p, sasl != NULL, has_tls, is_true_at(node, "TLS.insecure"));
	if (strcmp(text_at(sasl, "mechanism"), "AWS_MSK_IAM") == 0)
		set_msk_iam(p, text_at(sasl, "profile"));
	else if (sasl)
		set_mechanism(p, text_at(sasl, "mechanism"), "PLAIN");
	set_mapped(p, node, mappings);
	set(p, "sasl.oauthbearer.scope", words_at(sasl, "scopes", &p->arena));
	set_registry_login(p, text_at(node, "schema-registry-credentials.username"),
			   text_at(node, "schema-registry-credentials.password"));
	if (*text_at(sasl, "token"))
		c->unsupported = "static token";
}

static void kafkactl_convert(const struct tree *node, struct imported_cluster *c)
{
	static const struct mapping mappings[] = {
		{"tls.ca", "ssl.ca.location"},
		{"tls.cert", "ssl.certificate.location"},
		{"tls.certKey", "ssl.key.location"},
		{"tls.certKeyPassphrase", "ssl.key.password"},
		{"sasl.username", "sasl.username"},
		{"sasl.password", "sasl.password"},
		{"clientID", "client.id"},
		{"schemaRegistry.tls.ca", "schema.registry.ssl.truststore.location"},
		{0},
	};
	const struct tree *registry = node_at(node, "schemaRegistry");
	bool has_sasl = is_true_at(node, "sasl.enabled");
	struct props *p = &c->props;

	set_brokers(p, node);
	set_protocol(p, has_sasl, is_true_at(node, "tls.enabled"),
		     is_true_at(node, "tls.insecure"));
	if (has_sasl)
		set_mechanism(p, text_at(node, "sasl.mechanism"), "PLAIN");
	set_mapped(p, node, mappings);
	set_addresses(
		p, "schema.registry.url",
		words_at(node, registry ? "schemaRegistry.url" : "avro.schemaRegistry", &p->arena),
		is_true_at(registry, "tls.enabled") ? "https://" : "http://", "");
	set_registry_login(p, text_at(registry, "username"), text_at(registry, "password"));
	if (is_true_at(node, "kubernetes.enabled"))
		c->unsupported = "access through Kubernetes";
	else if (has_sasl && node_at(node, "sasl.tokenprovider"))
		c->unsupported = "token provider";
	else if (has_sasl && !props_get(p, "sasl.password"))
		c->unsupported = "password";
	else if (node_at(registry, "tls.cert"))
		c->unsupported = "client certificate for the schema registry";
}

static const struct tool tools[] = {
	{.name = "java"},
	{.name = "librdkafka"},
	{"kcat", .default_files = {"KCAT_CONFIG", "KAFKACAT_CONFIG", "HOME/.config/kcat.conf",
				   "HOME/.config/kafkacat.conf"}},
	{"rpk",
	 {"XDG_CONFIG_HOME/rpk/rpk.yaml", "HOME/.config/rpk/rpk.yaml"},
	 "profiles",
	 "current_profile",
	 rpk_convert},
	{"kaf", {"HOME/.kaf/config"}, "clusters", "current-cluster", kaf_convert},
	{"kafkactl",
	 {"KAFKA_CTL_CONFIG", "HOME/.config/kafkactl/config.yml", "HOME/.kafkactl/config.yml"},
	 "contexts",
	 "current-context",
	 kafkactl_convert},
};

/* ---- Files ----------------------------------------------------------------------------------- */

static const char *tool_default_file(const struct tool *tool, struct arena *a)
{
	for (size_t i = 0; i < ARRAY_LEN(tool->default_files) && tool->default_files[i]; i++) {
		const char *pattern = tool->default_files[i];
		size_t len = strcspn(pattern, "/");
		const char *path = getenv(arena_strndup(a, pattern, len));

		if (!path || !*path)
			continue;
		path = arena_printf(a, "%s%s", path, pattern + len);
		if (access(path, F_OK) == 0)
			return path;
	}
	return NULL;
}

static int import_properties(const char *path, struct arena *a, void *ctx, import_fn *each,
			     struct err *err)
{
	const char *slash = strrchr(path, '/'), *base = slash ? slash + 1 : path;
	struct imported_cluster c = {.is_named_after_file = true, .is_current = true};
	int rc;

	base += strspn(base, ".");
	c.name = arena_strndup(a, base, strcspn(base, "."));
	props_init(&c.props);
	rc = librdkafka_read(&c.props, path, err);
	if (rc == 0) {
		profile_resolve_paths(&c.props, path);
		rc = each(ctx, &c, err);
	}
	props_fini(&c.props);
	return rc;
}

static int import_yaml(const struct tool *tool, const char *path, struct arena *a, void *ctx,
		       import_fn *each, struct err *err)
{
	const struct tree *documents, *root, *clusters;
	char *text;
	size_t len;
	int rc = props_read_text(path, &text, &len, err);

	if (rc < 0)
		return rc;
	rc = tree_parse(a, path, (struct str){text, len}, &documents, err);
	free(text);
	if (rc < 0)
		return rc;
	root = documents->count > 0 ? documents->entries[0].value : NULL;
	clusters = node_at(root, tool->clusters_key);
	if (!clusters || clusters->count == 0)
		return err_set(err, E_NOT_FOUND, "%s has no %s (is it a config file of %s?)", path,
			       tool->clusters_key, tool->name);
	for (size_t i = 0; rc == 0 && i < clusters->count; i++) {
		const struct tree_entry *e = &clusters->entries[i];
		struct imported_cluster c = {.name = text_at(e->value, "name")};

		if (clusters->kind == TREE_MAP)
			c.name = arena_strndup(a, e->key.data, e->key.len);
		c.is_current = clusters->count == 1 ||
			       strcmp(c.name, text_at(root, tool->current_key)) == 0;
		props_init(&c.props);
		tool->convert(e->value, &c);
		librdkafka_translate(&c.props);
		profile_resolve_paths(&c.props, path);
		rc = each(ctx, &c, err);
		props_fini(&c.props);
	}
	return rc;
}

int import_read(const char *tool, const char *path, struct arena *arena, void *ctx, import_fn *each,
		struct err *err)
{
	const struct tool *found = NULL;

	for (size_t i = 0; i < ARRAY_LEN(tools); i++)
		if (strcasecmp(tool, tools[i].name) == 0)
			found = &tools[i];
	if (!found)
		return err_set(
			err, E_USAGE,
			"unknown tool '%s': expected java, librdkafka, kcat, rpk, kaf or kafkactl",
			tool);
	if (!path)
		path = tool_default_file(found, arena);
	if (!path)
		return err_set(err, E_NOT_FOUND, "no config file of %s was found: specify its path",
			       tool);
	if (found->convert)
		return import_yaml(found, path, arena, ctx, each, err);
	return import_properties(path, arena, ctx, each, err);
}
