#define SAY_PLACE "java"
#include "java_property.h"

#include "mem.h"
#include "warning.h"
#include "text_file.h"
#include "text_list.h"

#include <fnmatch.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BLANKS " \t\r\n"
#define ARGUMENT_FILE_BYTES_MAX (1 << 20)
#define PASSWD_BYTES_MAX 4096

enum syntax {
	SYNTAX_QUOTES = 1,   /* the shell only splits the scripts' variables at blanks */
	SYNTAX_FILES = 2,    /* the launcher replaces @FILE by the options in it */
	SYNTAX_COMMENTS = 4, /* in such a file */
};

/* In the order in which the JVM sees them, so a later one overrides an earlier one.
 * Source: bin/kafka-run-class.sh, bin/kafka-server-start.sh, java(1) */
static const struct {
	const char *variable;
	unsigned syntax;
	bool is_for_servers;
} sources[] = {
	{"JAVA_TOOL_OPTIONS", .syntax = SYNTAX_QUOTES},
	{"JDK_JAVA_OPTIONS", .syntax = SYNTAX_QUOTES | SYNTAX_FILES},
	{"KAFKA_HEAP_OPTS", .syntax = SYNTAX_FILES},
	{"KAFKA_JVM_PERFORMANCE_OPTS", .syntax = SYNTAX_FILES},
	{"KAFKA_JMX_OPTS", .syntax = SYNTAX_FILES},
	{"KAFKA_LOG4J_OPTS", .syntax = SYNTAX_FILES},
	{"KAFKA_OPTS", .syntax = SYNTAX_FILES},
	{"EXTRA_ARGS", .syntax = SYNTAX_FILES, .is_for_servers = true},
	{"_JAVA_OPTIONS", .syntax = SYNTAX_QUOTES},
};

/* The first matching row applies. One with only a pattern is read where it is needed, or is
 * harmless. A property without a row does not concern security. */
static const struct rule {
	const char *pattern;
	const char *variable; /* the property overrides it */
	bool is_file;         /* it has no effect if the file is unreadable */
	bool is_ca;           /* likewise, but only with skips_missing_ca */
	const char *remedy;   /* the property has no effect */
} rules[] = {
	/* Logins */
	{.pattern = "java.security.auth.login.config"},
	{.pattern = "org.apache.kafka.sasl.oauthbearer.allowed.*"},
	{"org.apache.kafka.*allowed.login.modules", .remedy = "kavka loads no login modules"},

	/* AWS. Source: SdkSystemSetting and ProfileFileSystemSetting of its Java SDK */
	{.pattern = "aws.accessKeyId"},
	{.pattern = "aws.secretAccessKey"},
	{.pattern = "aws.secretKey"},
	{.pattern = "aws.sessionToken"},
	{"aws.profile", .variable = "AWS_PROFILE"},
	{"aws.region", .variable = "AWS_REGION"},
	{"aws.configFile", .variable = "AWS_CONFIG_FILE"},
	{"aws.sharedCredentialsFile", .variable = "AWS_SHARED_CREDENTIALS_FILE"},
	{"aws.roleArn", .variable = "AWS_ROLE_ARN"},
	{"aws.roleSessionName", .variable = "AWS_ROLE_SESSION_NAME"},
	{"aws.webIdentityTokenFile", .variable = "AWS_WEB_IDENTITY_TOKEN_FILE"},
	{"aws.containerCredentialsPath", .variable = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"},
	{"aws.containerCredentialsFullUri", .variable = "AWS_CONTAINER_CREDENTIALS_FULL_URI"},
	{"aws.containerAuthorizationToken", .variable = "AWS_CONTAINER_AUTHORIZATION_TOKEN"},
	{"aws.disableEc2Metadata", .variable = "AWS_EC2_METADATA_DISABLED"},
	{"aws.ec2MetadataServiceEndpoint", .variable = "AWS_EC2_METADATA_SERVICE_ENDPOINT"},
	{.pattern = "aws.endpointUrl*"},
	{"aws.*", .remedy = "use AWS's environment variables or a profile"},

	/* Trust */
	{"javax.net.ssl.trustStore", .is_ca = true},
	{.pattern = "javax.net.ssl.trustStorePassword"},
	{.pattern = "javax.net.ssl.trustStoreType"},
	{"javax.net.ssl.keyStore*", .remedy = "use the ssl.keystore.* configs"},
	{"javax.net.ssl.*", .remedy = "use the ssl.* configs"},
	{"jdk.tls.*", .remedy = "use ssl.enabled.protocols and ssl.cipher.suites"},
	{"https.protocols", .remedy = "HTTPS follows OpenSSL's configuration"},
	{"https.cipherSuites", .remedy = "HTTPS follows OpenSSL's configuration"},
	{"com.sun.net.ssl.checkRevocation", .remedy = "revocation is not checked"},
	{"com.sun.security.enableCRLDP", .remedy = "revocation is not checked"},

	/* Kerberos */
	{"java.security.krb5.conf", .variable = "KRB5_CONFIG", .is_file = true},
	{"java.security.krb5.*", .remedy = "set the realm and its KDC in krb5.conf"},
	{.pattern = "sun.security.*.debug"},
	{.pattern = "sun.security.jgss.native"},
	{"sun.security.*", .remedy = "Kerberos follows krb5.conf and the JAAS config"},

	/* Proxies */
	{.pattern = "http.nonProxyHosts"},
	{.pattern = "http*.proxyHost"},
	{.pattern = "http*.proxyPort"},
	{.pattern = "http*.proxyUser"},
	{.pattern = "http*.proxyPassword"},
	{.pattern = "socksProxyHost"},
	{.pattern = "socksProxyPort"},
	{"proxyHost", .remedy = "use http.proxyHost and https.proxyHost"},
	{"proxyPort", .remedy = "use http.proxyPort and https.proxyPort"},
	{"https.nonProxyHosts", .remedy = "as in Java, http.nonProxyHosts also applies to HTTPS"},
	{"socks*Proxy*", .remedy = "set ALL_PROXY and NO_PROXY"},
	{"java.net.socks.*", .remedy = "set ALL_PROXY"},
	{"java.net.useSystemProxies", .remedy = "set https_proxy"},

	{.pattern = "java.security.egd"},
	{.pattern = "java.security.debug"},
	{"java.security.*", .remedy = "it configures the JVM"},
};

static struct java_policy process_policy; /* fixed before threads start */

/* ---- Reading --------------------------------------------------------------------------------- */

/* Gives the next word and advances `text`; NULL at its end. */
static char *word_take(const char **text, unsigned syntax, struct arena *arena)
{
	const char *at = *text + strspn(*text, BLANKS);
	struct text_list word = text_list_of(arena, "");

	while ((syntax & SYNTAX_COMMENTS) && *at == '#') {
		at += strcspn(at, "\r\n");
		at += strspn(at, BLANKS);
	}
	if (!*at)
		return NULL;
	for (char quote = '\0'; *at && (quote || !strchr(BLANKS, *at)); at++) {
		if (*at == quote)
			quote = '\0';
		else if (!quote && (syntax & SYNTAX_QUOTES) && (*at == '"' || *at == '\''))
			quote = *at;
		else
			text_list_add(&word, "%c", *at);
	}
	*text = at;
	return arena_strdup(arena, word.text);
}

static void properties_set(struct java_property **list, char *definition, const char *variable,
			   struct arena *arena)
{
	const char *name = strsep(&definition, "=");

	while (*list && strcmp((*list)->name, name) != 0)
		list = &(*list)->next;
	if (!*list)
		*list = arena_zalloc(arena, sizeof(**list));
	(*list)->name = name;
	(*list)->value = definition ? definition : "";
	(*list)->variable = variable;
}

static void properties_parse(struct java_property **list, const char *text, unsigned syntax,
			     const char *variable, struct arena *arena)
{
	for (char *word = word_take(&text, syntax, arena); word;
	     word = word_take(&text, syntax, arena)) {
		char *file;
		size_t len;

		if (strncmp(word, "-D", 2) == 0) {
			properties_set(list, word + 2, variable, arena);
		} else if (strncmp(word, JAVA_AGENT, strlen(JAVA_AGENT)) == 0) {
			properties_set(list, word, variable, arena);
		} else if ((syntax & SYNTAX_FILES) && *word == '@' &&
			   text_file_read(word + 1, ARGUMENT_FILE_BYTES_MAX, &file, &len) == 0) {
			properties_parse(list, file, SYNTAX_QUOTES | SYNTAX_COMMENTS, variable,
					 arena);
			free(file);
		}
	}
}

const struct java_property *java_properties(struct arena *arena)
{
	struct java_property *list = NULL;

	for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
		const char *text = getenv(sources[i].variable);

		if (text && (process_policy.reads_extra_args || !sources[i].is_for_servers))
			properties_parse(&list, text, sources[i].syntax, sources[i].variable,
					 arena);
	}
	return list;
}

const struct java_property *java_property_find(const char *name, struct arena *arena)
{
	const struct java_property *p = java_properties(arena);

	while (p && strcmp(p->name, name) != 0)
		p = p->next;
	return p;
}

const char *java_property(const char *name, struct arena *arena)
{
	const struct java_property *p = java_property_find(name, arena);

	return p ? p->value : NULL;
}

bool java_property_is_binding(const char *name, struct arena *arena)
{
	const struct java_property *p = java_property_find(name, arena);

	return p && strcmp(p->variable, "KAFKA_OPTS") == 0;
}

/* ---- The table ------------------------------------------------------------------------------- */

static struct rule rule_of(const struct java_property *p)
{
	for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
		if (fnmatch(rules[i].pattern, p->name, 0) != 0)
			continue;
		if ((rules[i].is_file || (rules[i].is_ca && process_policy.skips_missing_ca)) &&
		    access(p->value, R_OK) < 0)
			return (struct rule){.remedy = "the file is not readable"};
		return rules[i];
	}
	return (struct rule){0};
}

struct java_policy java_policy(void)
{
	return process_policy;
}

void java_properties_init(struct java_policy policy)
{
	struct arena arena;

	process_policy = policy;
	arena_init(&arena);
	for (const struct java_property *p = java_properties(&arena); p; p = p->next) {
		const char *variable = rule_of(p).variable;

		if (variable && *p->value)
			setenv(variable, p->value, 1);
	}
	arena_fini(&arena);
}

void java_properties_warn(void)
{
	struct arena arena;

	arena_init(&arena);
	for (const struct java_property *p = java_properties(&arena); p; p = p->next) {
		const char *remedy = rule_of(p).remedy;

		if (remedy)
			warning(WARN_CONSEQUENCE | WARN_DISTINCT, "-D%s in %s has no effect: %s",
				p->name, p->variable, remedy);
	}
	arena_fini(&arena);
}

/* ---- Expansion ------------------------------------------------------------------------------- */

static const char *property_predefined(const char *name, struct arena *arena)
{
	struct passwd entry, *user = NULL;

	if (strcmp(name, "/") == 0 || strcmp(name, "file.separator") == 0)
		return "/";
	if (strcmp(name, "user.dir") == 0)
		return getcwd(arena_alloc(arena, PATH_MAX), PATH_MAX);
	(void)getpwuid_r(getuid(), &entry, arena_alloc(arena, PASSWD_BYTES_MAX), PASSWD_BYTES_MAX,
			 &user);
	if (strcmp(name, "user.home") == 0)
		return user ? user->pw_dir : getenv("HOME");
	return user && strcmp(name, "user.name") == 0 ? user->pw_name : NULL;
}

const char *java_property_expand(const char *text, struct arena *arena)
{
	struct text_list result = text_list_of(arena, "");

	for (;;) {
		const char *open = strstr(text, "${"), *close = open ? strchr(open, '}') : NULL;

		if (!close)
			break;

		const char *name = arena_strndup(arena, open + 2, (size_t)(close - open - 2));
		const char *value = java_property(name, arena);

		if (!value)
			value = property_predefined(name, arena);
		if (value) {
			text_list_add(&result, "%.*s%s", (int)(open - text), text, value);
		} else {
			/* Not named, since it may be part of a password. */
			warning(WARN_CONSEQUENCE,
				"a ${...} in the JAAS file names no system property, and is taken "
				"literally");
			text_list_add(&result, "%.*s", (int)(close + 1 - text), text);
		}
		text = close + 1;
	}
	text_list_add(&result, "%s", text);
	return result.text;
}

bool java_list_has(const char *names, struct str wanted)
{
	while (names && *names) {
		size_t len = strcspn(names, ",");
		const char *name = names + strspn(names, " \t");
		size_t name_len = len - (size_t)(name - names);

		while (name_len > 0 && strchr(" \t", name[name_len - 1]))
			name_len--;
		if (str_eq(wanted, (struct str){name, name_len}))
			return true;
		names += len + (names[len] == ',');
	}
	return false;
}
