/* Signatures must equal those that AWS's libraries compute for the same inputs:
 * aws-msk-iam-sasl-signer-python 1.0.2 for presigning, botocore 1.45.8 for headers. */
#include "auth/sigv4.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TIME_MS INT64_C(1709251198999)

static const struct aws_credentials long_term = {"AKIAKAVKA", "jackdaw/secret+1", NULL, 0};
static const struct aws_credentials temporary = {"ASIAKAVKA", "jackdaw/secret+2", "a+b/c ~*==", 0};

static const char *last_value(const struct http_field *fields)
{
	while (fields[1].name)
		fields++;
	return fields->value;
}

static void presigned_query_matches_the_msk_signer(void **state UNUSED)
{
	const struct sigv4_request request = {
		.service = "kafka-cluster",
		.region = "eu-west-1",
		.time_ms = TIME_MS,
		.method = "GET",
		.host = "kafka.eu-west-1.amazonaws.com",
		.path = "/",
		.query = (const struct http_field[]){{"Action", "kafka-cluster:Connect"}, {0}},
	};
	struct arena arena;

	arena_init(&arena);
	assert_string_equal(last_value(sigv4_presign(&request, &long_term, 900, &arena)),
			    "7bb3158e43d3e474af7fad50357b9407faca079d85c1cbc88c71544f13a4f1ac");
	assert_string_equal(last_value(sigv4_presign(&request, &temporary, 900, &arena)),
			    "82ea7a386643bc075871f709cbb0f74a79908c5a0f8c59b5404f4976591c2cdd");
	arena_fini(&arena);
}

static void authorization_header_matches_botocore(void **state UNUSED)
{
	const struct sigv4_request request = {
		.service = "sts",
		.region = "eu-west-1",
		.time_ms = TIME_MS,
		.method = "POST",
		.host = "sts.eu-west-1.amazonaws.com",
		.path = "/",
		.query = (const struct http_field[]){{"a-b", "\xc3\xa9"}, {"a", ""}, {0}},
		.headers = (const struct http_field[]){{"content-type", "text/plain"}, {0}},
		.body = STR_LIT("Action=AssumeRole"),
	};
	struct arena arena;

	arena_init(&arena);
	assert_string_equal(
		last_value(sigv4_sign(&request, &temporary, &arena)),
		"AWS4-HMAC-SHA256 Credential=ASIAKAVKA/20240229/eu-west-1/sts/aws4_request, "
		"SignedHeaders=content-type;host;x-amz-date;x-amz-security-token, "
		"Signature=db20f3fe933aa4f297605827de369c1b331b4ae0743dc6683096b0a75452456e");
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(presigned_query_matches_the_msk_signer),
		cmocka_unit_test(authorization_header_matches_botocore),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
