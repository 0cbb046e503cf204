#include "cmd/consumer/report.h"
#include "cmd/consumer/apache.h"

#include "output/print.h"

#include <inttypes.h>

int consumer_report_setup(const struct run *run, const struct err *err)
{
	if (err->code == E_USAGE ||
	    (consumer_policy_of(run)->checks_configs_as_options && err->code == E_INVALID))
		return help_usage(run, err);
	return help_failure(run, err);
}

void consumer_report_start(const struct consuming *k)
{
	if (k->args->policy->logs_like_java)
		consumer_apache_recommend_protocol(k);
}

int consumer_locate_error(const struct consuming *k, const struct record_view *v, struct err *err)
{
	const struct err why = *err;

	if (k->args->policy->logs_like_java)
		return why.code;
	return err_set(err, why.code, "%.*s-%d@%" PRId64 ": %s", STR(v->topic), v->partition,
		       v->record->offset, err_message(&why));
}

void consumer_report_skipped(const struct consuming *k, const struct record_view *v,
			     const struct err *why)
{
	if (k->args->policy->logs_like_java)
		consumer_apache_log_skipped(k, why);
	else
		print_error("%s: %s %.*s-%d@%" PRId64 ": %s\n", k->run->name,
			    k->args->is_share ? "rejected" : "skipped", STR(v->topic), v->partition,
			    v->record->offset, err_message(why));
}

void consumer_report_unreachable(const struct consuming *k, const struct err *why)
{
	if (k->args->policy->logs_like_java)
		consumer_apache_log_unreachable(why);
	else
		print_error("%s: %s; waiting\n", k->run->name, err_message(why));
}

void consumer_report_reachable(const struct consuming *k)
{
	if (!k->args->policy->logs_like_java)
		print_error("%s: the brokers are reachable again\n", k->run->name);
}

void consumer_report_output_closed(const struct consuming *k)
{
	if (k->args->policy->logs_like_java)
		print_error("Unable to write to standard out, closing consumer.\n");
	else if (k->has_lost_reader && k->plan.group && k->plan.commits)
		output_note(k->run,
			    "the output was closed, so group '%s' commits nothing further; use "
			    "--max-messages to take some records, or --exec to process each",
			    k->plan.group);
}

int consumer_report_result(const struct consuming *k, int rc, const struct err *err)
{
	bool has_failed = rc < 0 && rc != E_INTERRUPTED;
	int code = EXIT_OK;

	if (has_failed && k->args->policy->logs_like_java)
		code = consumer_apache_log_failure(k, rc, err);
	else if (has_failed && !k->is_idle)
		code = help_failure(k->run, err);
	if (code == EXIT_OK && k->is_incomplete)
		return EXIT_PARTIAL;
	return k->walk.range.has_given_up && k->count > 0 ? EXIT_PARTIAL : code;
}

static void report_count(const struct consuming *k)
{
	if (!output_is_quiet())
		print_error("Processed a total of %" PRIu64 " messages\n", k->count);
}

int consumer_report_summary(const struct consuming *k, int rc, const struct err *err,
			    const struct err *close_err, int code)
{
	if (close_err)
		print_error("%s: %s\n", k->run->name, err_message(close_err));
	if (k->args->policy->logs_like_java) {
		report_count(k);
		if (code == EXIT_FAILED && rc != E_AUTH)
			consumer_apache_log_uncaught(k, err);
		return code;
	}
	if (rc >= 0 || k->has_begun)
		report_count(k);
	return code == EXIT_OK && close_err ? help_exit_code(k->run, close_err) : code;
}
