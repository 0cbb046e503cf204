/* If these fail, a lab's proxy changes traffic that has no fault, or a fault hits the wrong
 * request. Each test runs with the stream cut into pieces of several sizes. */
#include "unit/support.h"

#include "lab/cuts.h"
#include "lab/interceptor.h"
#include "wire/errors.h"
#include "wire/header.h"

#define NODE 2
#define STREAM_BYTES_MAX (1 << 20)

struct fixture {
	struct request_faults faults;
	struct interceptor *it;
	struct arena arena;
	struct out sent, received;
	size_t delayed_at, ended_at; /* positions in `received`; SIZE_MAX: none */
};

static size_t piece_len;

static int setup(void **state)
{
	static struct fixture f;

	f = (struct fixture){.it = interceptor_new(&f.faults, NODE)};
	arena_init(&f.arena);
	out_init(&f.sent, STREAM_BYTES_MAX);
	out_init(&f.received, STREAM_BYTES_MAX);
	*state = &f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	interceptor_free(f->it);
	arena_fini(&f->arena);
	out_fini(&f->sent);
	out_fini(&f->received);
	return 0;
}

static void add_fault(struct fixture *f, int key, struct request_fault fault)
{
	fault.api = api_by_key(key);
	fault.remaining = MAX(fault.remaining, 1);
	if (fault.nodes == 0)
		fault.nodes = END_BIT(NODE);
	f->faults.items[f->faults.count++] = fault;
}

/* `body` NULL: the defaults. */
static void add_request(struct fixture *f, int key, int32_t correlation_id, const void *body)
{
	const struct api *api = api_by_key(key);

	if (!body)
		body = message_new(api->request, &f->arena);
	assert_int_equal(request_encode(api, api->max_version, correlation_id, STR_LIT("test"),
					body, &f->sent, NULL, NULL),
			 0);
}

/* Twelve bytes. */
static void add_response(struct fixture *f, int32_t correlation_id)
{
	uint8_t frame[12] = {0, 0, 0, 8, [8] = 'b', 'o', 'd', 'y'};

	put_be32(frame + FRAME_SIZE_BYTES, (uint32_t)correlation_id);
	out_bytes(&f->sent, frame, sizeof(frame));
}

/* Passes `sent` through the interceptor into `received`. True if it is unchanged. */
static bool transmit(struct fixture *f, bool is_response)
{
	bool is_unchanged;

	out_reset(&f->received);
	f->delayed_at = f->ended_at = SIZE_MAX;
	for (size_t pos = 0; pos < f->sent.len && f->ended_at == SIZE_MAX;) {
		struct proxy_output out = {0};

		out_init(&out.bytes, STREAM_BYTES_MAX);
		pos += interceptor_bytes(f->it, is_response, f->sent.data + pos,
					 MIN(piece_len, f->sent.len - pos), &out);
		if (out.delay_ms > 0)
			f->delayed_at = f->received.len;
		out_bytes(&f->received, out.bytes.data, out.bytes.len);
		if (out.ends_stream)
			f->ended_at = f->received.len;
		out_fini(&out.bytes);
	}
	is_unchanged = f->received.len == f->sent.len &&
		       memcmp(f->received.data, f->sent.data, f->sent.len) == 0;
	out_reset(&f->sent);
	return is_unchanged;
}

/* Without its size. */
static struct slice received_frame(const struct fixture *f, unsigned index)
{
	const uint8_t *at = f->received.data;

	while (index-- > 0)
		at += FRAME_SIZE_BYTES + be32(at);
	return (struct slice){.data = at + FRAME_SIZE_BYTES, .len = be32(at)};
}

static bool received_has_error(struct fixture *f, unsigned index, int key, int16_t error)
{
	const struct api *api = api_by_key(key);
	int16_t version = api->max_version;
	int32_t correlation_id;
	void *body;

	assert_int_equal(response_decode(api, &version, received_frame(f, index), &f->arena,
					 &correlation_id, &body, NULL),
			 0);
	return message_has_error(api->response, body, error);
}

static void test_other_traffic_passes_and_does_not_count(void **state)
{
	static const uint8_t short_frames[] = {0, 0, 0, 0, 0, 0, 0, 1, 'x'};
	static const uint8_t malformed[] = {0, 0, 0, 5, 0, API_PRODUCE, 0, 9, 1};
	struct fixture *f = *state;

	add_fault(f, API_HEARTBEAT, (struct request_fault){.nodes = END_BIT(1), .delay_ms = 1});
	add_fault(f, API_PRODUCE, (struct request_fault){.loses_response = true});
	add_fault(f, API_METADATA, (struct request_fault){.error = KERR_LEADER_NOT_AVAILABLE});
	add_request(f, API_HEARTBEAT, 1, NULL); /* another node's fault */
	out_bytes(&f->sent, short_frames, sizeof(short_frames));
	add_request(f, API_PRODUCE, 2, NULL); /* acks=0 */
	out_bytes(&f->sent, malformed, sizeof(malformed));
	add_request(f, API_METADATA, 3, NULL); /* no topics */
	assert_true(transmit(f, false));
	assert_int_equal(f->faults.count, 3);

	add_response(f, 1);
	add_response(f, 3);
	assert_true(transmit(f, true));
	assert_true(f->delayed_at == SIZE_MAX);
}

static void test_errors_replace_requests_in_order(void **state)
{
	static const int keys[] = {API_END_TXN, API_API_VERSIONS, API_API_VERSIONS,
				   API_API_VERSIONS, API_HEARTBEAT};
	struct fixture *f = *state;

	add_fault(f, API_HEARTBEAT,
		  (struct request_fault){.error = KERR_NOT_COORDINATOR, .remaining = 2});
	add_fault(f, API_HEARTBEAT, (struct request_fault){.error = KERR_UNKNOWN_MEMBER_ID});
	add_request(f, API_END_TXN, 0, NULL);
	for (int32_t id = 1; id < 5; id++)
		add_request(f, API_HEARTBEAT, id, NULL);
	assert_false(transmit(f, false));
	assert_int_equal(f->faults.count, 0);
	for (unsigned i = 0; i < ARRAY_LEN(keys); i++) {
		assert_int_equal(be16(received_frame(f, i).data), keys[i]);
		add_response(f, (int32_t)be32(received_frame(f, i).data + 4));
	}

	assert_false(transmit(f, true));
	for (unsigned i = 0; i < ARRAY_LEN(keys); i++)
		assert_int_equal(be32(received_frame(f, i).data), i);
	assert_true(received_has_error(f, 2, API_HEARTBEAT, KERR_NOT_COORDINATOR));
	assert_true(received_has_error(f, 3, API_HEARTBEAT, KERR_UNKNOWN_MEMBER_ID));
	assert_memory_equal(received_frame(f, 4).data + 4, "body", 4);
}

static void test_delay_and_loss_spare_earlier_responses(void **state)
{
	struct fixture *f = *state;

	add_fault(f, API_HEARTBEAT, (struct request_fault){.delay_ms = 100});
	add_fault(f, API_END_TXN, (struct request_fault){.loses_response = true, .remaining = 2});
	add_request(f, API_METADATA, 0, NULL);
	add_request(f, API_HEARTBEAT, 1, NULL);
	add_request(f, API_END_TXN, 2, NULL);
	add_request(f, API_END_TXN, 3, NULL);
	assert_true(transmit(f, false));

	for (int32_t id = 0; id < 4; id++)
		add_response(f, id);
	assert_false(transmit(f, true));
	assert_int_equal(f->delayed_at, 12);
	assert_int_equal(f->ended_at, 24);
}

static void test_an_empty_incremental_fetch_loses_its_session(void **state)
{
	struct fixture *f = *state;
	struct fetch_request *request = WIRE_NEW(&f->arena, fetch_request);

	request->session_id = 77;
	request->session_epoch = 3;
	add_fault(f, API_FETCH, (struct request_fault){.error = KERR_OFFSET_OUT_OF_RANGE});
	add_request(f, API_FETCH, 1, request);
	assert_false(transmit(f, false));
	add_response(f, 1);
	assert_false(transmit(f, true));
	assert_true(received_has_error(f, 0, API_FETCH, KERR_FETCH_SESSION_ID_NOT_FOUND));
	assert_int_equal(f->faults.count, 1);
}

int main(void)
{
	static const size_t piece_lens[] = {1, 7, STREAM_BYTES_MAX};
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_other_traffic_passes_and_does_not_count, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_errors_replace_requests_in_order, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_delay_and_loss_spare_earlier_responses, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_an_empty_incremental_fetch_loses_its_session,
						setup, teardown),
	};
	int failed = 0;

	for (unsigned i = 0; i < ARRAY_LEN(piece_lens); i++) {
		piece_len = piece_lens[i];
		failed += cmocka_run_group_tests(tests, NULL, NULL);
	}
	return failed;
}
