/* Broken here: the authorizer allows what it must deny, or the reverse. tests/interop/acls compares
 * many more cases with Kafka's StandardAuthorizer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/broker/security/given.h"

#define ALLOW(type, pattern_, name_, who, from, op) \
	{.resource_type = ACL_##type, \
	 .pattern_type = ACL_##pattern_, \
	 .name = STR_LIT(name_), \
	 .principal = STR_LIT(who), \
	 .host = STR_LIT(from), \
	 .operation = ACL_##op, \
	 .permission = ACL_ALLOW}
#define DENY(type, pattern_, name_, who, from, op) \
	{.resource_type = ACL_##type, \
	 .pattern_type = ACL_##pattern_, \
	 .name = STR_LIT(name_), \
	 .principal = STR_LIT(who), \
	 .host = STR_LIT(from), \
	 .operation = ACL_##op, \
	 .permission = ACL_DENY}

static const struct acl acls[] = {
	ALLOW(TOPIC, LITERAL, "orders", "User:alice", "*", READ),
	ALLOW(TOPIC, PREFIXED, "ord", "User:bob", "*", WRITE),
	DENY(TOPIC, LITERAL, "orders", "User:bob", "10.0.0.1", WRITE),
	ALLOW(TOPIC, LITERAL, "*", "User:carol", "10.0.0.0/8", ALL),
	DENY(TOPIC, PREFIXED, "orders-secret", "User:*", "*", ALL),
	ALLOW(GROUP, LITERAL, "g", "User:*", "0:0:0:0:0:0:0:1", READ),
	ALLOW(CLUSTER, LITERAL, "kafka-cluster", "User:dave", "*", ALTER_CONFIGS),
};

static const char *const overrides[] = {GIVEN_AUTHORIZER, "super.users= User:root ;;User:a:b"};

struct given {
	struct authorizer *authorizer;
	const struct acls *acls;
};

static int setup(void **state)
{
	struct given *g = malloc(sizeof(*g));
	struct err err = {0};

	g->authorizer = given_authorizer(overrides, ARRAY_LEN(overrides), &err);
	if (!g->authorizer)
		fail_msg("%s", err.text);
	g->acls = given_acls(acls, ARRAY_LEN(acls));
	*state = g;
	return 0;
}

static int teardown(void **state)
{
	struct given *g = *state;

	authorizer_free(g->authorizer);
	acls_unref(g->acls);
	free(g);
	return 0;
}

static bool may(void **state, const char *who, const char *host, enum acl_operation operation,
		enum acl_resource type, const char *name)
{
	const struct given *g = *state;
	const struct acl_client client = {str_of(who), host};

	return authorizer_judge(g->authorizer, g->acls, &client, operation, type, str_of(name))
		.is_allowed;
}

#define MAY(who, host, op, type, name) \
	assert_true(may(state, "User:" who, host, ACL_##op, ACL_##type, name))
#define MAY_NOT(who, host, op, type, name) \
	assert_false(may(state, "User:" who, host, ACL_##op, ACL_##type, name))

static void test_names(void **state)
{
	MAY("alice", "/1.2.3.4", READ, TOPIC, "orders");
	MAY_NOT("alice", "/1.2.3.4", READ, TOPIC, "orders-2");
	MAY_NOT("alice", "/1.2.3.4", READ, GROUP, "orders");
	MAY("bob", "/1.2.3.4", WRITE, TOPIC, "orders-2");
	MAY("bob", "/1.2.3.4", WRITE, TOPIC, "ord");
	MAY_NOT("bob", "/1.2.3.4", WRITE, TOPIC, "or");
	MAY_NOT("bob", "/1.2.3.4", WRITE, TOPIC, "payments");
	MAY("carol", "/10.9.8.7", CREATE, TOPIC, "anything");
}

static void test_deny_is_stronger(void **state)
{
	MAY("bob", "/10.0.0.2", WRITE, TOPIC, "orders");
	MAY_NOT("bob", "/10.0.0.1", WRITE, TOPIC, "orders");
	MAY("carol", "/10.9.8.7", READ, TOPIC, "orders-secre");
	MAY_NOT("carol", "/10.9.8.7", READ, TOPIC, "orders-secret-1");
}

static void test_operations_imply_others(void **state)
{
	MAY("alice", "/1.2.3.4", DESCRIBE, TOPIC, "orders");
	MAY_NOT("alice", "/1.2.3.4", WRITE, TOPIC, "orders");
	MAY("dave", "/1.2.3.4", DESCRIBE_CONFIGS, CLUSTER, "kafka-cluster");
	MAY_NOT("dave", "/1.2.3.4", DESCRIBE, CLUSTER, "kafka-cluster");
	/* Denying Write does not deny Describe. */
	MAY("bob", "/10.0.0.1", DESCRIBE, TOPIC, "orders");
}

static void test_hosts(void **state)
{
	char text[64];

	MAY("carol", "/[::ffff:10.0.0.1]", READ, TOPIC, "t");
	MAY_NOT("carol", "/11.0.0.1", READ, TOPIC, "t");
	MAY_NOT("carol", "/[fd00::1]", READ, TOPIC, "t");
	MAY("anybody", "/[::1]", READ, GROUP, "g");
	MAY_NOT("anybody", "/127.0.0.1", READ, GROUP, "g");
	acl_host_text("/[fe80::a%eth0]", text, sizeof(text));
	assert_string_equal(text, "fe80:0:0:0:0:0:0:a");
}

static void test_super_users(void **state)
{
	const struct given *g = *state;
	const struct acl_client root = {STR_LIT("User:root"), "/1.2.3.4"};
	const struct acl_client alice = {STR_LIT("User:alice"), "/1.2.3.4"};

	MAY("root", "/1.2.3.4", CLUSTER_ACTION, CLUSTER, "kafka-cluster");
	MAY("a:b", "/1.2.3.4", READ, TOPIC, "orders-secret-1");
	MAY_NOT("rooty", "/1.2.3.4", CLUSTER_ACTION, CLUSTER, "kafka-cluster");
	/* Until the ACLs are loaded, only super users are allowed. */
	assert_true(
		authorizer_judge(g->authorizer, NULL, &root, ACL_READ, ACL_TOPIC, STR_LIT("orders"))
			.is_allowed);
	assert_false(authorizer_judge(g->authorizer, NULL, &alice, ACL_READ, ACL_TOPIC,
				      STR_LIT("orders"))
			     .is_allowed);
}

static void test_open_without_acls(void **state)
{
	static const char *const open[] = {GIVEN_AUTHORIZER, "allow.everyone.if.no.acl.found=true"};
	struct given *g = *state;
	struct err err = {0};

	authorizer_free(g->authorizer);
	g->authorizer = given_authorizer(open, ARRAY_LEN(open), &err);
	MAY("anybody", "/1.2.3.4", READ, TRANSACTIONAL_ID, "t");
	/* The group has an ACL, though for another host, and one ACL covers all topics. */
	MAY_NOT("anybody", "/1.2.3.4", READ, GROUP, "g");
	MAY("anybody", "/1.2.3.4", READ, GROUP, "h");
	MAY_NOT("anybody", "/1.2.3.4", READ, TOPIC, "h");
}

static void test_any_topic(void **state)
{
	const struct given *g = *state;
	static const struct {
		const char *who, *host;
		enum acl_operation operation;
		bool may;
	} cases[] = {
		{"User:alice", "/1.2.3.4", ACL_READ, true},
		{"User:alice", "/1.2.3.4", ACL_DESCRIBE, false}, /* implied does not count here */
		{"User:alice", "/1.2.3.4", ACL_WRITE, false},
		{"User:bob", "/10.0.0.1", ACL_WRITE, true},
		{"User:carol", "/10.0.0.1", ACL_WRITE, true},
		{"User:carol", "/11.0.0.1", ACL_WRITE, false},
		{"User:root", "/11.0.0.1", ACL_WRITE, true},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct acl_client client = {str_of(cases[i].who), cases[i].host};

		assert_int_equal(authorizer_allows_some(g->authorizer, g->acls, &client,
							cases[i].operation, ACL_TOPIC),
				 cases[i].may);
	}
}

static void test_any_topic_observes_denials(void **state)
{
	static const struct acl rules[] = {
		ALLOW(TOPIC, LITERAL, "ab", "User:literal", "*", WRITE),
		DENY(TOPIC, LITERAL, "ab", "User:literal", "*", WRITE),
		ALLOW(TOPIC, PREFIXED, "ab", "User:prefix", "*", WRITE),
		DENY(TOPIC, PREFIXED, "a", "User:prefix", "*", ALL),
		ALLOW(TOPIC, PREFIXED, "ab", "User:nothing", "*", WRITE),
		DENY(TOPIC, LITERAL, "*", "User:nothing", "*", WRITE),
		ALLOW(TOPIC, LITERAL, "*", "User:most", "*", WRITE),
		DENY(TOPIC, PREFIXED, "hard", "User:most", "*", WRITE),
		ALLOW(TOPIC, PREFIXED, "ab", "User:longer", "*", WRITE),
		DENY(TOPIC, LITERAL, "ab", "User:longer", "*", WRITE),
	};
	static const struct {
		const char *who;
		bool may;
	} cases[] = {
		{"User:literal", false}, {"User:prefix", false}, {"User:nothing", false},
		{"User:most", true},     {"User:longer", true},
	};
	struct given *g = *state;

	acls_unref(g->acls);
	g->acls = given_acls(rules, ARRAY_LEN(rules));
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct acl_client client = {str_of(cases[i].who), "/1.2.3.4"};

		assert_int_equal(authorizer_allows_some(g->authorizer, g->acls, &client, ACL_WRITE,
							ACL_TOPIC),
				 cases[i].may);
		assert_false(
			authorizer_allows_some(g->authorizer, NULL, &client, ACL_WRITE, ACL_TOPIC));
	}
}

/* A newer release may have written them. */
static void test_unknown_acls_allow_nothing(void **state)
{
	struct acl rules[8];
	struct given *g = *state;

	for (size_t i = 0; i < ARRAY_LEN(rules); i++)
		rules[i] = acls[0];
	rules[0].resource_type = ACL_ANY_RESOURCE;
	rules[1].resource_type = INT8_MAX;
	rules[2].pattern_type = INT8_MAX;
	rules[3].operation = -1;
	rules[4].operation = (int8_t)(ACL_READ + 64);
	rules[5].permission = INT8_MAX;
	rules[6].permission = 0;
	rules[7].principal = STR_LIT("User:bob");
	acls_unref(g->acls);
	g->acls = given_acls(rules, ARRAY_LEN(rules));
	MAY_NOT("alice", "/1.2.3.4", READ, TOPIC, "orders");
	MAY("bob", "/1.2.3.4", READ, TOPIC, "orders");
}

static void test_configs(void **state UNUSED)
{
	static const char *const old =
		"authorizer.class.name=kafka.security.authorizer.AclAuthorizer";
	static const char *const other = "authorizer.class.name=com.example.Mine";
	static const char *const nobody[] = {GIVEN_AUTHORIZER, "super.users=root"};
	struct err err = {0};

	assert_null(given_authorizer(NULL, 0, &err));
	assert_int_equal(err.code, 0);
	assert_null(given_authorizer(&old, 1, &err));
	assert_non_null(strstr(err.text, "its successor is org.apache.kafka.metadata"));
	assert_null(given_authorizer(&other, 1, &err));
	assert_non_null(strstr(err.text, "StandardAuthorizer"));
	assert_null(given_authorizer(nobody, ARRAY_LEN(nobody), &err));
	assert_non_null(strstr(err.text, "principalType:principalName but got root"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_names, setup, teardown),
		cmocka_unit_test_setup_teardown(test_deny_is_stronger, setup, teardown),
		cmocka_unit_test_setup_teardown(test_operations_imply_others, setup, teardown),
		cmocka_unit_test_setup_teardown(test_hosts, setup, teardown),
		cmocka_unit_test_setup_teardown(test_super_users, setup, teardown),
		cmocka_unit_test_setup_teardown(test_open_without_acls, setup, teardown),
		cmocka_unit_test_setup_teardown(test_any_topic, setup, teardown),
		cmocka_unit_test_setup_teardown(test_any_topic_observes_denials, setup, teardown),
		cmocka_unit_test_setup_teardown(test_unknown_acls_allow_nothing, setup, teardown),
		cmocka_unit_test(test_configs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
