/* If these fail: a truststore does not restrict whom a client trusts, or a URL reaches more than
 * HTTP servers. */
#include "unit/support.h"

#include "http/client_int.h"

/* The handle is the count of the system's sources of CAs that were switched off. */
static CURLcode count_cleared_defaults(CURL *cleared, CURLoption option, ...)
{
	va_list args;

	va_start(args, option);
	if ((option == CURLOPT_CAPATH || option == CURLOPT_CAINFO) && !va_arg(args, const char *))
		++*(int *)cleared;
	va_end(args);
	return CURLE_OK;
}

static void a_truststore_replaces_the_cas_of_the_system(void **state)
{
	const struct curl_library lib = {.curl_easy_setopt = count_cleared_defaults};
	int cleared = 0;

	(void)state;
	http_client_set_stores(&lib, &cleared, &(struct tls_pem){0});
	assert_int_equal(cleared, 0);
	http_client_set_stores(&lib, &cleared, &(struct tls_pem){.trusted = "PEM"});
	assert_int_equal(cleared, 2);
}

static void only_fetch_reads_files(void **state)
{
	const struct http_request request = {.url = "file://" TESTS_DIR "/tests.cmake"};
	struct http_client client = {0};
	struct http_result result;
	struct out body;

	(void)state;
	out_init(&body, HTTP_TEXT_BYTES_MAX);
	assert_int_equal(http_client_send(&client, &request, &body, &result, NULL), E_UNREACHABLE);
	assert_int_equal(body.len, 0);
	assert_int_equal(http_fetch(&request, &body, NULL), 0);
	assert_true(body.len > 0);
	http_client_fini(&client);
	out_fini(&body);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_truststore_replaces_the_cas_of_the_system),
		cmocka_unit_test(only_fetch_reads_files),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
