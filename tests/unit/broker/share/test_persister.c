/* Broken here: a question gets the result of another partition, or a large group keeps its shard
 * busy for minutes. */
#include "unit/broker/one_node.h"

#include "control_plane/control.h"
#include "share/persister.h"

/* With a linear search for each, these would take longer than a test may. */
#define QUESTIONS 200000

struct channel {
	struct channel_request *rq;
};

static struct channel channel;
static int answered_count;

struct channel *channel_new(const struct channel_options *options UNUSED)
{
	return &channel;
}

void channel_free(struct channel *c UNUSED)
{
}

void channel_send(struct channel *c, struct channel_request *rq)
{
	c->rq = rq;
	rq->channel = c;
}

void channel_cancel(struct channel_request *rq)
{
	rq->channel = NULL;
}

void control_auto_create(struct shard *from UNUSED, struct str topic_name UNUSED)
{
	fail();
}

static void answered(struct share_question *q, enum kafka_error error,
		     const struct share_state *answer)
{
	assert_int_equal(error, KERR_NONE);
	assert_int_equal(answer->start_offset, 2 * q->state.partition + q->topic_id.bytes[0]);
	answered_count++;
}

static void results_are_found_in_any_order(void **state UNUSED)
{
	struct share_question *questions = xcalloc(QUESTIONS, sizeof(*questions));
	struct read_share_group_state_summary_response_read_state_summary_result topics[2] = {0};
	struct read_share_group_state_summary_response response = {.results = topics,
								   .results_count = 2};

	one_node_init(SHARE_STATE_TOPIC, NULL, 0);
	for (int t = 0; t < 2; t++) {
		topics[t].topic_id.bytes[0] = (uint8_t)t;
		topics[t].partitions = xcalloc(QUESTIONS / 2, sizeof(*topics[t].partitions));
		topics[t].partitions_count = QUESTIONS / 2;
	}
	for (int i = 0; i < QUESTIONS; i++) {
		questions[i] = (struct share_question){.api = API_READ_SHARE_GROUP_STATE_SUMMARY,
						       .group_id = STR_LIT("g"),
						       .topic_id = topics[i % 2].topic_id,
						       .state.partition = i / 2,
						       .done = answered};
		share_state_ask(&fake_shard.shard, &questions[i]);
		topics[i % 2].partitions[(QUESTIONS - 1 - i) / 2] =
			(struct read_share_group_state_summary_response_partition_result){
				.partition = i / 2, .start_offset = i};
	}
	fake_shard_pass(1);
	channel_cancel(channel.rq);
	channel.rq->response = &response;
	channel.rq->done(channel.rq, 0, NULL);
	assert_int_equal(answered_count, QUESTIONS);
	share_persister_free(fake_shard.shard.share_persister);
	one_node_fini();
	free(topics[0].partitions);
	free(topics[1].partitions);
	free(questions);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(results_are_found_in_any_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
