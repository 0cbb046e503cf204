/* If these fail: a command acts on another cluster or registry than the one that was named, or
 * sends credentials to it. */
#include "unit/support.h"

#include "cmd/cli/connection/profile.h"
#include "cmd/cli/connection/settings.h"
#include "cmd/cli/records/registry_opts.h"

#include "schema/config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static char dir[] = "/tmp/kavka-connect-XXXXXX";
static struct arena arena;
static struct err err;

static const char *write_file(const char *name, const char *text)
{
	const char *path = arena_printf(&arena, "%s/kavka/%s", dir, name);
	FILE *f = fopen(path, "w");

	assert_non_null(f);
	fputs(text, f);
	fclose(f);
	return path;
}

static int setup(void **state UNUSED)
{
	write_file("config", "current = prod\n"
			     "[prod]\n"
			     "bootstrap.servers = prod:1\n"
			     "client.id = prod\n"
			     "schema.registry.url = http://prod\n"
			     "basic.auth.user.info = ann:secret\n"
			     "[typo]\n"
			     "bootstrap.server = prod:1\n");
	unsetenv(BOOTSTRAP_VARIABLE);
	unsetenv(PROFILE_VARIABLE);
	unsetenv(COMMAND_CONFIG_VARIABLE);
	setenv(REGISTRY_VARIABLE, "http://fallback", 1);
	settings_reset(0);
	return 0;
}

/* "SERVERS CONTROLLERS CLIENT-ID", with "-" for what is not set. */
static const char *cluster_of(const struct cluster_args *args)
{
	static const enum client_config_key keys[] = {CC_BOOTSTRAP_SERVERS,
						      CC_BOOTSTRAP_CONTROLLERS, CC_CLIENT_ID};
	struct client_config *config;
	const char *text = "";

	settings_reset(0);
	config = connect_config(args, CLIENT_ADMIN, &err);
	if (!config)
		return "error";
	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		bool is_set = client_config_is_set(config, keys[i]);

		text = arena_printf(&arena, "%s %s", text,
				    is_set ? client_config_str(config, keys[i]) : "-");
	}
	client_config_free(config);
	return text + 1;
}

/* "URL USER". `url` is the reader's or formatter's schema.registry.url, or NULL. */
static const char *registry_of(const struct cluster_args *args, const char *url)
{
	const struct registry_env env = registry_env_of(args);
	struct http_config config;
	struct props props;
	int rc;

	settings_reset(0);
	props_init(&props);
	if (url)
		props_set(&props, "schema.registry.url", url);
	rc = config_read(&config, &(struct registry_args){0}, &env, &props, &arena, &err);
	props_fini(&props);
	if (rc < 0)
		return "error";
	return arena_printf(&arena, "%s %s", config.urls, config.user ? config.user : "-");
}

static void test_controllers_override_brokers(void **state UNUSED)
{
	struct cluster_args args = {.bootstrap_controller = "c:1", .profile = "prod"};
	const char *pair = "bootstrap.controllers=c:3";

	assert_string_equal(cluster_of(&args), "- c:1 prod");
	args.profile = NULL;
	args.command_config = write_file("file", "bootstrap.servers=file:1");
	assert_string_equal(cluster_of(&args), "- c:1 -");
	args.bootstrap_controller = NULL;
	args.properties = (struct opt_list){&pair, 1};
	assert_string_equal(cluster_of(&args), "- c:3 -");
	args = (struct cluster_args){
		.profile = "prod",
		.command_config = write_file("file", "bootstrap.controllers=c:2"),
	};
	assert_string_equal(cluster_of(&args), "- c:2 prod");
}

static void test_properties_of_the_command(void **state UNUSED)
{
	const char *pairs[] = {"acks=1", "bootstrap.servers", "bootstrap.servers=other:1",
			       "schema.registry.url=http://other"};
	struct cluster_args args = {0};

	connect_take_properties(&args, pairs, 2, &arena);
	assert_string_equal(cluster_of(&args), "prod:1 - prod");
	connect_take_properties(&args, pairs + 2, 2, &arena);
	assert_string_equal(cluster_of(&args), "other:1 - -");
	assert_string_equal(registry_of(&args, NULL), "http://other -");
}

static void test_inherited_login_stays_with_its_cluster(void **state UNUSED)
{
	const char *pair = "security.protocol=PLAINTEXT";

	setenv(COMMAND_CONFIG_VARIABLE,
	       write_file("file", "bootstrap.servers=a:1,a:2\nclient.id=inherited"), 1);
	assert_string_equal(cluster_of(&(struct cluster_args){0}), "prod:1 - prod");
	setenv(BOOTSTRAP_VARIABLE, "a:1", 1);
	assert_string_equal(cluster_of(&(struct cluster_args){0}), "a:1 - inherited");
	assert_string_equal(cluster_of(&(struct cluster_args){.bootstrap_server = "a:2"}),
			    "a:2 - inherited");
	assert_string_equal(cluster_of(&(struct cluster_args){.bootstrap_server = "a:1,b:1"}),
			    "a:1,b:1 - -");
	assert_string_equal(cluster_of(&(struct cluster_args){.bootstrap_controller = "b:1"}),
			    "- b:1 -");
	assert_string_equal(cluster_of(&(struct cluster_args){.properties = {&pair, 1}}),
			    "a:1 - -");
	pair = "bootstrap.servers=b:1";
	assert_string_equal(cluster_of(&(struct cluster_args){.properties = {&pair, 1}}),
			    "b:1 - -");
	setenv(BOOTSTRAP_VARIABLE, "b:1", 1);
	assert_string_equal(cluster_of(&(struct cluster_args){0}), "b:1 - -");
	write_file("file", "client.id=inherited");
	assert_string_equal(cluster_of(&(struct cluster_args){0}), "error");
}

static void test_mistyped_servers(void **state UNUSED)
{
	struct cluster_args args = {.profile = "typo"};

	assert_string_equal(cluster_of(&args), "error");
	assert_true(connect_names_servers(&args));
	args = (struct cluster_args){.command_config = write_file("file", "bootstrap.server=a:1")};
	assert_true(connect_names_servers(&args));
	write_file("file", "client.id=a");
	settings_reset(0);
	assert_false(connect_names_servers(&args));
}

static void test_registry_credentials(void **state UNUSED)
{
	struct cluster_args args = {0};

	assert_string_equal(registry_of(&args, NULL), "http://prod ann:secret");
	assert_string_equal(registry_of(&args, "http://prod/"), "http://prod/ ann:secret");
	assert_string_equal(registry_of(&args, "http://other"), "http://other -");
	args.command_config = write_file("file", "schema.registry.url=http://other");
	assert_string_equal(registry_of(&args, NULL), "http://other -");
	write_file("file", "basic.auth.user.info=bob:pw");
	assert_string_equal(registry_of(&args, NULL), "http://prod bob:pw");
	args.bootstrap_server = "other:1";
	assert_string_equal(registry_of(&args, "http://other"), "http://other bob:pw");
}

static void test_registry_url_lists(void **state UNUSED)
{
	const struct cluster_args args = {
		.command_config = write_file("file", "schema.registry.url=http://a, http://b/\n"
						     "basic.auth.user.info=bob:pw"),
	};

	assert_string_equal(registry_of(&args, "http://b"), "http://b bob:pw");
	assert_string_equal(registry_of(&args, "http://b,http://a"), "http://b,http://a bob:pw");
	assert_string_equal(registry_of(&args, "http://a,http://c"), "http://a,http://c -");
	assert_string_equal(registry_of(&args, "http://ab"), "http://ab -");
}

static void test_no_fallback_to_another_registry(void **state UNUSED)
{
	const struct cluster_args args = {0};

	assert_string_equal(registry_of(&args, ""), "error");
	setenv(PROFILE_VARIABLE, "missing", 1);
	assert_string_equal(registry_of(&args, NULL), "error");
	assert_string_equal(registry_of(&args, "http://other"), "http://other -");
}

static void test_unreadable_profiles(void **state UNUSED)
{
	const char *path = write_file("config", "");

	assert_int_equal(chmod(path, 0), 0);
	/* Root reads the file anyway, and finds no profiles. */
	assert_string_equal(registry_of(&(struct cluster_args){0}, NULL), "http://fallback -");
	assert_string_equal(registry_of(&(struct cluster_args){.profile = "prod"}, NULL), "error");
	assert_int_equal(chmod(path, 0600), 0);
}

static void test_snapshot(void **state UNUSED)
{
	struct cluster_args args = {
		.profile = "prod",
		.bootstrap_server = "given:1",
		.command_config = write_file("file", "client.id = mine\n"
						     "basic.auth.user.info = \\ a\\\\:#\\n\\t=\n"),
	};
	struct client_config *config;
	struct out text;

	out_init(&text, 4096);
	config = connect_snapshot(&args, &text, &err);
	assert_non_null(config);
	client_config_free(config);
	out_byte(&text, '\0');
	args = (struct cluster_args){.command_config = write_file("file", (char *)text.data)};
	out_fini(&text);
	write_file("config", "current = new\n[new]\nschema.registry.url = http://new\n");
	assert_string_equal(cluster_of(&args), "given:1 - mine");
	assert_string_equal(registry_of(&args, NULL), "http://prod  a\\:#\n\t=");
}

static void test_sources_are_read_once(void **state UNUSED)
{
	const struct cluster_args args = {0}, copy = args;

	assert_string_equal(connect_setting(&args, "schema.registry.url", &arena), "http://prod");
	write_file("config", "current = new\n[new]\nbasic.auth.user.info = bob:pw\n");
	assert_string_equal(connect_setting(&copy, "basic.auth.user.info", &arena), "ann:secret");
	assert_string_equal(connect_profile_name(&copy, &arena), "prod");
}

static const char *origin_of(const struct cluster_args *args, const char *key)
{
	settings_reset(0);
	return settings_find(settings_of(args), key)->origin;
}

static void test_origins(void **state UNUSED)
{
	const char *pair = "client.id=option";
	struct cluster_args args = {0};

	assert_string_equal(origin_of(&args, "client.id"), "profile prod (current)");
	setenv(PROFILE_VARIABLE, "prod", 1);
	assert_string_equal(origin_of(&args, "client.id"), "profile prod ($KAVKA_PROFILE)");
	args.command_config = write_file("file", "\nclient.id=file");
	assert_string_equal(origin_of(&args, "client.id"),
			    arena_printf(&arena, "%s:2", args.command_config));
	args.properties = (struct opt_list){&pair, 1};
	assert_string_equal(origin_of(&args, "client.id"), "--command-property");
	setenv(BOOTSTRAP_VARIABLE, "a:1", 1);
	assert_string_equal(origin_of(&args, "bootstrap.servers"), "$KAVKA_BOOTSTRAP_SERVERS");
	args.profile = "prod";
	assert_string_equal(origin_of(&args, "bootstrap.servers"), "profile prod (--profile)");
	args.bootstrap_server = "b:1";
	assert_string_equal(origin_of(&args, "bootstrap.servers"), "--bootstrap-server");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_controllers_override_brokers, setup),
		cmocka_unit_test_setup(test_properties_of_the_command, setup),
		cmocka_unit_test_setup(test_inherited_login_stays_with_its_cluster, setup),
		cmocka_unit_test_setup(test_mistyped_servers, setup),
		cmocka_unit_test_setup(test_registry_credentials, setup),
		cmocka_unit_test_setup(test_registry_url_lists, setup),
		cmocka_unit_test_setup(test_no_fallback_to_another_registry, setup),
		cmocka_unit_test_setup(test_unreadable_profiles, setup),
		cmocka_unit_test_setup(test_snapshot, setup),
		cmocka_unit_test_setup(test_sources_are_read_once, setup),
		cmocka_unit_test_setup(test_origins, setup),
	};
	int rc;

	arena_init(&arena);
	if (!mkdtemp(dir) || mkdir(arena_printf(&arena, "%s/kavka", dir), 0700) < 0)
		return 1;
	setenv("XDG_CONFIG_HOME", dir, 1);
	rc = cmocka_run_group_tests(tests, NULL, NULL);
	unlink(arena_printf(&arena, "%s/kavka/config", dir));
	unlink(arena_printf(&arena, "%s/kavka/file", dir));
	rmdir(arena_printf(&arena, "%s/kavka", dir));
	rmdir(dir);
	arena_fini(&arena);
	return rc;
}
