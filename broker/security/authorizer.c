#include "security/authorizer.h"

#include "base/affix.h"
#include "base/mem.h"
#include "base/os/libc.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define STANDARD_AUTHORIZER "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
#define HOST_TEXT_MAX 64
#define IPV4_BYTES 4
#define IPV6_BYTES 16

struct authorizer {
	struct arena arena;
	struct str *super_users;
	size_t super_user_count;
	bool allows_without_acls;
};

struct rule {
	struct acl acl;
	uint32_t covers; /* bits 1 << enum acl_operation */
	bool has_range;
	struct acl_range range; /* of hosts */
};

/* All rules for one name: those of LITERAL pattern first, then PREFIXED. */
struct acl_name {
	struct str name;
	uint32_t literal, prefixed, end;
	const struct acl_name *shorter; /* the longest other name that is a prefix of this one */
};

struct acls {
	atomic_uint ref_count;
	uint64_t number;
	struct arena arena;
	struct rule *rules; /* by type, name, pattern, principal */
	uint32_t rule_count;
	struct {
		const struct acl_name *names; /* ascending */
		uint32_t count;
		const struct acl_name *any; /* "*" */
	} of_type[ACL_RESOURCE_COUNT];
};

/* ---- The authorizer -------------------------------------------------------------------------- */

static int check_class(const char *name, struct err *err)
{
	if (strcmp(name, STANDARD_AUTHORIZER) == 0)
		return 0;
	if (strcmp(name, "kafka.security.authorizer.AclAuthorizer") == 0 ||
	    strcmp(name, "kafka.security.auth.SimpleAclAuthorizer") == 0)
		return err_set(err, E_INVALID,
			       "authorizer.class.name: %s kept its ACLs in ZooKeeper; its "
			       "successor is " STANDARD_AUTHORIZER,
			       name);
	return err_set(err, E_INVALID,
		       "authorizer.class.name: '%s' is a Java class; use " STANDARD_AUTHORIZER,
		       name);
}

static int add_super_user(struct authorizer *a, const char *text, size_t len, struct err *err)
{
	while (len > 0 && (unsigned char)text[0] <= ' ') {
		text++;
		len--;
	}
	while (len > 0 && (unsigned char)text[len - 1] <= ' ')
		len--;
	if (len == 0)
		return 0;
	if (!memchr(text, ':', len))
		return err_set(err, E_INVALID,
			       "super.users: expected a string in format "
			       "principalType:principalName but got %.*s",
			       (int)len, text);
	a->super_users[a->super_user_count++] =
		(struct str){arena_strndup(&a->arena, text, len), len};
	return 0;
}

int authorizer_new(struct authorizer **out, const struct config *config, struct err *err)
{
	const char *class = config_str(config, CONFIG_AUTHORIZER_CLASS_NAME);
	const char *users = config_text(config, "super.users");
	const char *no_acls = config_text(config, "allow.everyone.if.no.acl.found");
	struct authorizer *a;
	int rc = 0;

	*out = NULL;
	if (!class || !*class)
		return 0;
	rc = check_class(class, err);
	if (rc < 0)
		return rc;
	a = xcalloc(1, sizeof(*a));
	arena_init(&a->arena);
	a->allows_without_acls = no_acls && strcasecmp(no_acls, "true") == 0;
	a->super_users = arena_array(&a->arena, strlen(users ? users : "") + 1, sizeof(struct str));
	while (users && rc == 0) {
		const char *end = strchrnul(users, ';');

		rc = add_super_user(a, users, (size_t)(end - users), err);
		users = *end ? end + 1 : NULL;
	}
	if (rc < 0) {
		authorizer_free(a);
		return rc;
	}
	*out = a;
	return 0;
}

void authorizer_free(struct authorizer *a)
{
	if (!a)
		return;
	arena_fini(&a->arena);
	free(a);
}

/* ---- The index ------------------------------------------------------------------------------- */

static uint32_t covered(const struct acl *acl)
{
	uint32_t own = 1u << acl->operation;

	if (acl->operation == ACL_ALL)
		return UINT32_MAX;
	if (acl->permission == ACL_DENY)
		return own;
	switch (acl->operation) {
	case ACL_READ:
	case ACL_WRITE:
	case ACL_DELETE:
	case ACL_ALTER: return own | 1u << ACL_DESCRIBE;
	case ACL_ALTER_CONFIGS: return own | 1u << ACL_DESCRIBE_CONFIGS;
	default: return own;
	}
}

static int rule_compare(const void *a, const void *b)
{
	const struct acl *x = &((const struct rule *)a)->acl, *y = &((const struct rule *)b)->acl;
	int order = x->resource_type - y->resource_type;

	if (order == 0)
		order = str_cmp(x->name, y->name);
	if (order == 0)
		order = x->pattern_type - y->pattern_type;
	return order ? order : str_cmp(x->principal, y->principal);
}

/* A newer release may have written ACLs with values that are unknown here. */
static bool is_known(const struct acl *a)
{
	return a->resource_type > ACL_ANY_RESOURCE && a->resource_type < ACL_RESOURCE_COUNT &&
	       (a->pattern_type == ACL_LITERAL || a->pattern_type == ACL_PREFIXED) &&
	       a->operation >= ACL_ALL && a->operation < ACL_OPERATION_COUNT &&
	       (a->permission == ACL_DENY || a->permission == ACL_ALLOW);
}

static void take_rules(struct acls *acls, const struct acl *items, size_t count)
{
	acls->rules = arena_array(&acls->arena, count, sizeof(*acls->rules));
	for (size_t i = 0; i < count; i++) {
		const struct acl *a = &items[i];
		struct rule *rule = &acls->rules[acls->rule_count];

		if (!is_known(a))
			continue;
		acls->rule_count++;
		rule->acl = *a;
		rule->acl.name = str_dup(&acls->arena, a->name);
		rule->acl.principal = str_dup(&acls->arena, a->principal);
		rule->acl.host = str_dup(&acls->arena, a->host);
		rule->covers = covered(a);
		rule->has_range = acl_range_parse(&rule->range, a->host) == 0;
	}
	if (acls->rule_count > 1)
		qsort(acls->rules, acls->rule_count, sizeof(*acls->rules), rule_compare);
}

static _Atomic uint64_t last_number;

const struct acls *acls_new(const struct image *image)
{
	const struct acls *acls;
	struct acl *items = NULL;
	size_t count = 0, cap = 0;

	for (const struct image_acl *a = image_acl_next(image, NULL); a;
	     a = image_acl_next(image, a)) {
		items = grow_array(items, count, &cap, sizeof(*items));
		items[count++] = a->acl;
	}
	acls = acls_new_from(items, count);
	free(items);
	return acls;
}

const struct acls *acls_new_from(const struct acl *items, size_t count)
{
	struct acls *acls = xcalloc(1, sizeof(*acls));
	struct acl_name *names, *last = NULL;
	int8_t type = 0;

	atomic_init(&acls->ref_count, 1);
	acls->number = atomic_fetch_add(&last_number, 1) + 1;
	arena_init(&acls->arena);
	take_rules(acls, items, count);
	names = arena_array(&acls->arena, acls->rule_count, sizeof(*names));
	for (uint32_t i = 0; i < acls->rule_count; i++) {
		const struct acl *acl = &acls->rules[i].acl;

		if (!last || type != acl->resource_type || !str_eq(last->name, acl->name)) {
			const struct acl_name *shorter = type == acl->resource_type ? last : NULL;

			if (type != acl->resource_type)
				acls->of_type[acl->resource_type].names = names;
			type = acl->resource_type;
			while (shorter && !str_starts_with(acl->name, shorter->name))
				shorter = shorter->shorter;
			last = names++;
			*last = (struct acl_name){acl->name, i, i, i, shorter};
			acls->of_type[type].count++;
			if (str_is(acl->name, ACL_ANYTHING))
				acls->of_type[type].any = last;
		}
		last->end++;
		last->prefixed += acl->pattern_type == ACL_LITERAL;
	}
	return acls;
}

const struct acls *acls_ref(const struct acls *acls)
{
	struct acls *shared = (struct acls *)(uintptr_t)acls;

	if (shared)
		atomic_fetch_add_explicit(&shared->ref_count, 1, memory_order_relaxed);
	return acls;
}

void acls_unref(const struct acls *acls)
{
	struct acls *shared = (struct acls *)(uintptr_t)acls;

	if (!shared || atomic_fetch_sub_explicit(&shared->ref_count, 1, memory_order_acq_rel) > 1)
		return;
	arena_fini(&shared->arena);
	free(shared);
}

uint64_t acls_number(const struct acls *acls)
{
	return acls->number;
}

/* ---- Hosts ----------------------------------------------------------------------------------- */

/* Returns the length of the address in bytes, or 0 if `host` is not an IP address. */
static size_t host_address(const char *host, uint8_t address[IPV6_BYTES])
{
	static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff}; /* ::ffff:a.b.c.d */
	char text[INET6_ADDRSTRLEN];
	size_t len;

	host += strspn(host, "/[");
	len = strcspn(host, "]%");
	if (len >= sizeof(text))
		return 0;
	memcpy(text, host, len);
	text[len] = '\0';
	if (inet_pton(AF_INET, text, address) == 1)
		return IPV4_BYTES;
	if (inet_pton(AF_INET6, text, address) != 1)
		return 0;
	if (memcmp(address, mapped, sizeof(mapped)) != 0)
		return IPV6_BYTES;
	memmove(address, address + sizeof(mapped), IPV4_BYTES);
	return IPV4_BYTES;
}

void acl_host_text(const char *host, char *out, size_t size)
{
	uint8_t a[IPV6_BYTES];
	size_t len = host_address(host, a);

	if (len == IPV4_BYTES)
		snprintf(out, size, "%d.%d.%d.%d", a[0], a[1], a[2], a[3]);
	else if (len == IPV6_BYTES)
		snprintf(out, size, "%x:%x:%x:%x:%x:%x:%x:%x", be16(a), be16(a + 2), be16(a + 4),
			 be16(a + 6), be16(a + 8), be16(a + 10), be16(a + 12), be16(a + 14));
	else
		snprintf(out, size, "%s", host);
}

static bool rule_has_host(const struct rule *rule, const char *host)
{
	char text[HOST_TEXT_MAX];
	uint8_t address[IPV6_BYTES];

	if (str_is(rule->acl.host, ACL_ANYTHING))
		return true;
	if (rule->has_range)
		return acl_range_has(&rule->range, address, host_address(host, address));
	acl_host_text(host, text, sizeof(text));
	return str_is(rule->acl.host, text);
}

/* ---- Authorization --------------------------------------------------------------------------- */

struct question {
	const struct acls *acls;
	const struct acl_client *client;
	uint32_t operation; /* its bit */
	bool has_acls;      /* the resource has ACLs, for any principal */
	const struct acl *allows, *denies;
};

/* Evaluates the rules for one principal, which are contiguous. */
static void ask_principal(struct question *q, uint32_t first, uint32_t end, struct str principal)
{
	const struct rule *rules = q->acls->rules;
	uint32_t after = end;

	while (first < after) {
		uint32_t middle = first + (after - first) / 2;

		if (str_cmp(rules[middle].acl.principal, principal) < 0)
			first = middle + 1;
		else
			after = middle;
	}
	for (; first < end && str_eq(rules[first].acl.principal, principal); first++) {
		const struct rule *rule = &rules[first];

		if (!(rule->covers & q->operation) || !rule_has_host(rule, q->client->host))
			continue;
		if (rule->acl.permission == ACL_DENY)
			q->denies = &rule->acl;
		else
			q->allows = &rule->acl;
	}
}

static void ask(struct question *q, uint32_t first, uint32_t end)
{
	if (first == end)
		return;
	q->has_acls = true;
	ask_principal(q, first, end, q->client->principal);
	ask_principal(q, first, end, STR_LIT(ACL_ANYBODY));
}

static void ask_all(struct question *q, enum acl_resource type, struct str name)
{
	const struct acl_name *names = q->acls->of_type[type].names, *n;
	uint32_t first = 0, after = q->acls->of_type[type].count;

	while (first < after) {
		uint32_t middle = first + (after - first) / 2;

		if (str_cmp(names[middle].name, name) <= 0)
			first = middle + 1;
		else
			after = middle;
	}
	for (n = first > 0 ? &names[first - 1] : NULL; n; n = n->shorter) {
		if (!str_starts_with(name, n->name))
			continue;
		if (n->name.len == name.len)
			ask(q, n->literal, n->prefixed);
		ask(q, n->prefixed, n->end);
	}
	n = q->acls->of_type[type].any;
	if (n && !str_is(name, ACL_ANYTHING))
		ask(q, n->literal, n->prefixed);
}

struct acl_verdict acls_judge(const struct acls *acls, const struct acl_client *client,
			      enum acl_operation operation, enum acl_resource type, struct str name)
{
	struct question q = {.acls = acls, .client = client, .operation = 1u << operation};

	ask_all(&q, type, name);
	return (struct acl_verdict){.is_allowed = q.allows && !q.denies,
				    .has_acls = q.has_acls,
				    .by = q.denies ? q.denies : q.allows};
}

bool authorizer_allows_without_acls(const struct authorizer *a)
{
	return a->allows_without_acls;
}

bool authorizer_is_super_user(const struct authorizer *a, struct str principal)
{
	for (size_t i = 0; i < a->super_user_count; i++)
		if (str_eq(a->super_users[i], principal))
			return true;
	return false;
}

struct acl_verdict authorizer_judge(const struct authorizer *a, const struct acls *acls,
				    const struct acl_client *client, enum acl_operation operation,
				    enum acl_resource type, struct str name)
{
	struct acl_verdict verdict;

	if (authorizer_is_super_user(a, client->principal))
		return (struct acl_verdict){.is_allowed = true};
	if (!acls)
		return (struct acl_verdict){.is_allowed = false};
	verdict = acls_judge(acls, client, operation, type, name);
	verdict.is_allowed |= !verdict.has_acls && a->allows_without_acls;
	return verdict;
}

/* ---- Any resource of a type ------------------------------------------------------------------ */

/* As in Kafka, no operation implies another one here. */
static bool rule_is_about(const struct rule *rule, const struct acl_client *client,
			  enum acl_operation operation)
{
	return (rule->acl.operation == (int8_t)operation || rule->acl.operation == ACL_ALL) &&
	       (str_eq(rule->acl.principal, client->principal) ||
		str_is(rule->acl.principal, ACL_ANYBODY)) &&
	       rule_has_host(rule, client->host);
}

static bool has_rule(const struct acls *acls, uint32_t first, uint32_t end,
		     const struct acl_client *client, enum acl_operation operation,
		     enum acl_permission permission)
{
	for (; first < end; first++)
		if (acls->rules[first].acl.permission == (int8_t)permission &&
		    rule_is_about(&acls->rules[first], client, operation))
			return true;
	return false;
}

/* Whether a rule for this name allows the operation, and no rule for a prefix of it denies it. */
static bool name_allows(const struct acls *acls, const struct acl_name *n,
			const struct acl_client *client, enum acl_operation operation)
{
	bool allows = has_rule(acls, n->prefixed, n->end, client, operation, ACL_ALLOW) ||
		      (has_rule(acls, n->literal, n->prefixed, client, operation, ACL_ALLOW) &&
		       !has_rule(acls, n->literal, n->prefixed, client, operation, ACL_DENY));

	for (; allows && n; n = n->shorter)
		allows = !has_rule(acls, n->prefixed, n->end, client, operation, ACL_DENY);
	return allows;
}

bool authorizer_allows_some(const struct authorizer *a, const struct acls *acls,
			    const struct acl_client *client, enum acl_operation operation,
			    enum acl_resource type)
{
	const struct acl_name *any = acls ? acls->of_type[type].any : NULL;

	/* Kafka also checks this name first. */
	if (authorizer_judge(a, acls, client, operation, type, STR_LIT("hardcode")).is_allowed)
		return true;
	if (any && has_rule(acls, any->literal, any->prefixed, client, operation, ACL_DENY))
		return false;
	if (any && has_rule(acls, any->literal, any->prefixed, client, operation, ACL_ALLOW))
		return true;
	for (uint32_t i = 0; acls && i < acls->of_type[type].count; i++)
		if (name_allows(acls, &acls->of_type[type].names[i], client, operation))
			return true;
	return false;
}
