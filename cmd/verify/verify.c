/* `kavka verify`: producing and consuming with each step told as JSON, for tests of clusters
 * (kafka-verifiable-producer, kafka-verifiable-consumer, kafka-verifiable-share-consumer). */
#include "cmd/cli/kafka_error.h"
#include "cmd/verify/verify_int.h"

#include "base/clock.h"
#include "output/notice_log.h"
#include "output/print.h"

struct verify_args {
	char none;
};

static const struct opt verify_opts[] = {OPT_END};

static const struct command *const verify_verbs[] = {&cmd_verify_produce, &cmd_verify_consume,
						     &cmd_verify_share, NULL};

static const struct example verify_examples[] = {
	{"kavka verify produce --topic test --max-messages 1000", "report acknowledged records"},
	{"kavka verify consume --topic test --group-id check", "report consumed records"},
	{0},
};

const struct command cmd_verify = {
	.name = "verify",
	.summary = "produce or consume records, and report each event as JSON",
	.opts = verify_opts,
	.args_size = sizeof(struct verify_args),
	.verbs = verify_verbs,
	.section = SECTION_DIAGNOSTICS,
	.examples = verify_examples,
};

void event_open(struct json_out *j, const char *name)
{
	*j = (struct json_out){0};
	json_out_open(j, NULL, '{');
	json_out_int(j, "timestamp", clock_wall_ms());
	json_out_text(j, "name", name);
}

void event_close(struct json_out *j)
{
	json_out_close(j, '}');
	print_byte('\n');
	print_flush();
}

void event(const char *name)
{
	struct json_out j;

	event_open(&j, name);
	event_close(&j);
}

static struct str slice_str(struct slice s)
{
	return (struct str){(const char *)s.data, s.len};
}

void event_record(const struct consumer_batch *batch, const struct record *r)
{
	struct json_out j;

	event_open(&j, "record_data");
	json_out_str(&j, "key", slice_str(r->key));
	json_out_str(&j, "value", slice_str(r->value));
	json_out_str(&j, "topic", batch->topic);
	json_out_int(&j, "partition", batch->partition);
	json_out_int(&j, "offset", r->offset);
	event_close(&j);
}

int event_failure(const struct run *run, const char *class_name, const char *who,
		  const struct err *err)
{
	char class[EXCEPTION_TEXT_MAX];
	const char *exception = err_exception(err, class);

	if (!run->is_apache)
		return help_failure(run, err);
	notice_log("ERROR", class_name, "Error during processing, terminating %s process: ", who);
	print_error("%s: %s\n", exception ? exception : "org.apache.kafka.common.KafkaException",
		    err_message(err));
	return help_exit_code(run, err);
}
