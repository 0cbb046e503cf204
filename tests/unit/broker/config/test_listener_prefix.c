/* Broken here: the security settings of a listener whose name contains dots are ignored. */
#include "config/config.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PREFIX "listener.name.eu.ext.tls."

static int load(struct config **out, const char *setting)
{
	const struct config_load_options options = {.overrides = &setting, .override_count = 1};
	struct err err;

	return config_load(out, &options, &err);
}

static void the_settings_of_a_dotted_listener_apply(void **state UNUSED)
{
	struct config *c;

	assert_int_equal(load(&c, PREFIX "ssl.client.auth=required"), 0);
	assert_string_equal(config_listener_text(c, "EU.EXT.TLS", "ssl.client.auth"), "required");
	assert_string_equal(config_listener_text(c, "EU", "ssl.client.auth"), "none");
	config_unref(c);
}

static void the_settings_of_a_dotted_listener_are_validated(void **state UNUSED)
{
	struct config *c;

	assert_int_equal(load(&c, PREFIX "ssl.client.auth=yes"), E_INVALID);
	assert_int_equal(load(&c, PREFIX "plain.sasl.server.callback.handler.class=com.acme.Ldap"),
			 E_INVALID);
	assert_int_equal(load(&c, PREFIX "plain.sasl.server.callback.handler.class="
					 "org.apache.kafka.common.security.plain.internals."
					 "PlainServerCallbackHandler"),
			 0);
	config_unref(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_settings_of_a_dotted_listener_apply),
		cmocka_unit_test(the_settings_of_a_dotted_listener_are_validated),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
