#include "cmd/consumer/apache.h"
#include "cmd/cli/kafka_error.h"

#include "output/notice_log.h"
#include "output/print.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define KAFKA_EXCEPTION "org.apache.kafka.common.KafkaException"

/* ---- Policy ------------------------------------------------------------------------------- */

static const struct consumer_policy apache_policy = {
	.accepts_bare_properties = true,
	.generates_group = true,
	.joins_configured_group = true,
	.trims_group = true,
	.partition_excludes_group = true,
	.resets_to_latest = true,
	.creates_topics = true,
	.counts_unwritten_records = true,
	.commits_to_closed_output = true,
	.checks_like_apache = true,
	.checks_configs_as_options = true,
	.logs_like_java = true,
	.decodes_null = true,
};

static const struct consumer_policy kavka_policy = {
	.reads_existing = true,
	.reads_committed = true,
	.tests_times = true,
	.checks_topics = true,
	.recovers_positions = true,
	.timeout_requires_catch_up = true,
	.shows_progress = true,
	.is_always_job = true,
	.allows_exec = true,
	.decodes_by_default = true,
	.explains_output = true,
	.ends_lines = true,
};

const struct consumer_policy *consumer_policy_of(const struct run *run)
{
	return run->is_apache ? &apache_policy : &kavka_policy;
}

/* ---- Options ------------------------------------------------------------------------------ */

static int apache_refuse_repeated(const char *option, struct err *err)
{
	return err_set(err, E_USAGE,
		       "Found multiple arguments for option %s, but you asked for only one",
		       option);
}

int consumer_apache_check_topics(const struct run *run, const struct consumer_args *args,
				 struct err *err)
{
	if (args->is_share)
		return args->share_topic ? 0
					 : err_set(err, E_USAGE, "--topic is a required argument");
	if (opt_given_count(run, "topic include blacklist") != 1)
		return err_set(err, E_USAGE,
			       "Exactly one of the following arguments is required: [topic], "
			       "[include]");
	if (args->topic_names.count > 1)
		return apache_refuse_repeated("topic", err);
	/* The conflict of --offset and --from-beginning takes precedence. */
	if (args->offsets.count > 0 && !args->partition && !args->from_beginning)
		return err_set(err, E_USAGE, "The partition is required when offset is specified.");
	return 0;
}

static bool apache_accepts_offset(const char *text)
{
	return strcasecmp(text, "earliest") == 0 || strcasecmp(text, "latest") == 0 ||
	       (*text && text[strspn(text, "0123456789")] == '\0');
}

int consumer_apache_check_position(const struct consumer_args *args, struct err *err)
{
	int32_t *partitions;
	size_t count;

	/* The conflict of --partition and --partitioner takes precedence. */
	if (!args->partition || args->partitioner_name)
		return 0;
	if (place_parse_partitions(args->partition, &partitions, &count, NULL) < 0)
		return err_set(err, E_USAGE, "Cannot parse argument '%s' of option partition",
			       args->partition);
	free(partitions);
	if (args->offsets.count > 1)
		return apache_refuse_repeated("offset", err);
	if (args->offsets.count == 1 && !apache_accepts_offset(args->offsets.items[0]))
		return err_set(err, E_USAGE,
			       "The provided offset value '%s' is incorrect. Valid values are "
			       "'earliest', 'latest', or a non-negative long.",
			       args->offsets.items[0]);
	return 0;
}

/* ---- Log lines ---------------------------------------------------------------------------- */

static const char *apache_logger(const struct consuming *k)
{
	return k->args->is_share ? "org.apache.kafka.tools.consumer.ConsoleShareConsumer"
				 : "org.apache.kafka.tools.consumer.ConsoleConsumer";
}

static const char *apache_record_exception(const struct consuming *k)
{
	return k->decoding.formatter.exception ? k->decoding.formatter.exception
					       : "java.lang.RuntimeException";
}

static const char *apache_exception(const struct err *err, char class[EXCEPTION_TEXT_MAX])
{
	const char *exception = err_exception(err, class);

	return exception ? exception : KAFKA_EXCEPTION;
}

void consumer_apache_recommend_protocol(const struct consuming *k)
{
	if (k->plan.assigns || k->args->is_share ||
	    strcasecmp(client_config_str(k->connection.config, CC_GROUP_PROTOCOL), "classic") != 0)
		return;
	print_error("The consumer rebalance protocol (KIP-848) is production-ready! Set "
		    "group.protocol=consumer to try it out. See "
		    "https://kafka.apache.org/documentation/#consumer_rebalance_protocol\n");
}

void consumer_apache_log_skipped(const struct consuming *k, const struct err *why)
{
	notice_log("ERROR", apache_logger(k), "Error processing message, %s this message: ",
		   k->args->is_share ? "rejecting" : "skipping");
	print_error("%s: %s\n", apache_record_exception(k), err_message(why));
}

void consumer_apache_log_unreachable(const struct err *why)
{
	notice_log("WARN", "org.apache.kafka.clients.NetworkClient", "%s", err_message(why));
}

int consumer_apache_log_failure(const struct consuming *k, int rc, const struct err *err)
{
	if (rc == E_AUTH) {
		notice_log("ERROR", apache_logger(k),
			   "Authentication failed: terminating consumer process");
		print_error("%s\n", err_message(err));
		kafka_error_print_cause(err);
		return EXIT_FAILED;
	}
	if (rc == E_UNREACHABLE || rc == E_INVALID || k->has_record_failed ||
	    (k->plan.is_query && !k->is_idle))
		return EXIT_FAILED;

	const char *group = client_config_str(k->connection.config, CC_GROUP_ID);
	char class[EXCEPTION_TEXT_MAX];
	struct err named = *err;

	kafka_error_name_denied(&named, k->args->topic_count == 1 ? k->args->topics[0] : STR_NULL,
				str_of(group));
	notice_log("ERROR", apache_logger(k),
		   "Error processing message, terminating consumer process: ");
	if (rc == E_TIMEOUT)
		print_error("%s\n", apache_exception(err, class));
	else
		print_error("%s: %s\n", apache_exception(err, class), err_message(&named));
	return EXIT_OK;
}

void consumer_apache_log_uncaught(const struct consuming *k, const struct err *err)
{
	char class[EXCEPTION_TEXT_MAX];
	const char *exception =
		k->has_record_failed ? apache_record_exception(k) : apache_exception(err, class);
	const char *message = err_message(err);

	if (consumer_has_empty_topic(k->args))
		message = "Topic collection to subscribe to cannot contain null or empty topic";
	notice_log("ERROR", apache_logger(k), "Unknown error when running consumer: ");
	print_error("%s: %s\n", exception, message);
}
