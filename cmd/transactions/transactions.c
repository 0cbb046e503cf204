/* transactions: list and describe transactions, and find and abort hanging ones
 * (kafka-transactions). */
#include "cmd/cli/argparse.h"
#include "cmd/cli/connection/name_prefix.h"
#include "cmd/cli/kafka_error.h"
#include "cmd/transactions/transactions_int.h"

#include "base/clock.h"
#include "client/admin/admin.h"
#include "client/admin/identity.h"
#include "output/escape.h"
#include "output/json_out.h"
#include "output/print.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define AT(field) offsetof(struct transactions_args, field)
#define OPTS_ALL OPTS_CLUSTER, OPTS_ADMIN, OPTS_OUTPUT
#define OPT_ID \
	{"transactional-id", \
	 OPT_STRING, \
	 AT(id), \
	 .arg = "id", \
	 .old = "transactionalId", \
	 .flags = OPT_REQUIRED, \
	 .help = "The transactional id."}
#define OPT_TOPIC(more, text) \
	{"topic", \
	 OPT_STRING, \
	 AT(topic), \
	 .arg = "topic", \
	 .brief = 't', \
	 .flags = OPT_OWN_BRIEF | (more), \
	 .complete = COMPLETE_TOPIC, \
	 .help = (text)}
#define OPT_PARTITION \
	{"partition", \
	 OPT_INT, \
	 AT(partition), \
	 .arg = "partition", \
	 .brief = 'p', \
	 .min = 0, \
	 .max = INT32_MAX, \
	 .flags = OPT_OWN_BRIEF | OPT_REQUIRED, \
	 .help = "The partition."}
#define OPT_BROKER(text) \
	{"broker-id",   OPT_INT,   AT(broker),       .arg = "id", \
	 .value = "-1", .min = -1, .max = INT32_MAX, .help = (text)}

static const struct opt transactions_opts[] = {OPTS_ALL, OPT_END};
static const struct opt list_opts[] = {
	OPTS_ALL,
	{"duration-filter", OPT_INT, AT(duration_ms), .arg = "ms", .value = "-1", .min = INT64_MIN,
	 .unit = OPT_UNIT_MS, .max = INT64_MAX, .summary = "Only those open for longer than this",
	 .help = "Only transactions that have been open for longer than this; -1 for all."},
	{"transactional-id-pattern", OPT_STRING, AT(pattern), .arg = "pattern",
	 .summary = "Only the transactional ids that match",
	 .help = "Only transactional ids that fully match this regular expression."},
	OPT_END,
};
static const struct opt describe_opts[] = {OPTS_ALL, OPT_ID, OPT_END};
static const struct opt producers_opts[] = {
	OPTS_ALL,      OPT_TOPIC(OPT_REQUIRED, "The topic."),
	OPT_PARTITION, OPT_BROKER("Query the replica on this broker; -1 for the leader."),
	OPT_END,
};
static const struct opt hanging_opts[] = {
	OPTS_ALL,
	OPT_BROKER("Search the replicas on this broker; -1 for all."),
	OPT_TOPIC(0, "Search this topic."),
	{"partition", OPT_INT, AT(partition), .arg = "partition", .brief = 'p', .value = "-1",
	 .min = -1, .max = INT32_MAX, .flags = OPT_OWN_BRIEF,
	 .help = "Search only this partition of the topic; -1 for all."},
	{"max-transaction-timeout", OPT_INT, AT(timeout_minutes), .arg = "minutes", .value = "15",
	 .min = 0, .max = INT32_MAX, .summary = "Ignore recently active transactions",
	 .help = "Ignore transactions written to within this time; set it to the brokers' "
		 "transaction.max.timeout.ms."},
	OPT_END,
};
static const struct opt abort_opts[] = {
	OPTS_ALL,
	OPT_TOPIC(OPT_REQUIRED, "The topic."),
	OPT_PARTITION,
	{"start-offset", OPT_INT, AT(start_offset), .arg = "offset", .min = 0, .max = INT64_MAX,
	 .summary = "The transaction's start offset",
	 .help = "The start offset of the transaction in the partition."},
	{"producer-id", OPT_INT, AT(producer_id), .arg = "id", .min = 0, .max = INT64_MAX,
	 .summary = "Its producer id, for brokers before 3.0",
	 .help = "The producer id of the transaction, for brokers before 3.0, which cannot report "
		 "it."},
	{"producer-epoch", OPT_INT, AT(producer_epoch), .arg = "epoch", .min = 0, .max = INT16_MAX,
	 .help = "The producer epoch."},
	{"coordinator-epoch", OPT_INT, AT(coordinator_epoch), .arg = "epoch", .min = -1,
	 .max = INT32_MAX, .help = "The coordinator epoch."},
	{"force", OPT_FLAG, AT(force), .flags = OPT_OWN,
	 .help = "Abort it even if it is not known to be hanging."},
	OPT_END,
};
static const struct opt terminate_opts[] = {OPTS_ALL, OPT_ID, OPT_END};

static int transactions_run(struct run *run, struct transactions_args *args,
			    transactions_work *work);
static transactions_work list_all, describe_one, terminate_one;

/* Defines a subcommand and its run function. */
#define SUB(id, work, called, others, operand, reads, text) \
	static int id##_run(struct run *run, void *args) \
	{ \
		return transactions_run(run, args, work); \
	} \
	static const struct command transactions_##id = {.name = (called), \
							 .also = (others), \
							 .object = (operand), \
							 .is_read_only = (reads), \
							 .dialect = ARGPARSE, \
							 .summary = (text), \
							 .opts = id##_opts, \
							 .args_size = \
								 sizeof(struct transactions_args), \
							 .run = id##_run, \
							 .refuse = argparse_refuse}

SUB(list, list_all, "list", "ls", NULL, true,
    "list transactional ids and their transaction states");
SUB(describe, describe_one, "describe", "show", "transactional-id", true,
    "describe a transactional id");
SUB(producers, producers_describe, "describe-producers", "producers", "topic", true,
    "describe the active producers of a partition");
SUB(abort, producers_abort, "abort", NULL, "topic", false,
    "abort a hanging transaction in one partition");
SUB(hanging, producers_find_hanging, "find-hanging", "hanging", "topic", true,
    "find transactions that no coordinator will complete");
SUB(terminate, terminate_one, "forceTerminateTransaction", "terminate", "transactional-id", false,
    "abort a transaction and fence its producer");

static const struct command *const transactions_verbs[] = {
	&transactions_list,
	&transactions_describe,
	&transactions_producers,
	&transactions_abort,
	&transactions_hanging,
	&transactions_terminate,
	NULL,
};

static const struct example transactions_examples[] = {
	{"kavka transactions list", "list transactional ids and their states"},
	{"kavka transactions describe loader", "describe one transactional id"},
	{"kavka transactions find-hanging orders", "find hanging transactions"},
	{0},
};

const struct command cmd_transactions = {
	.name = "transactions",
	.alias = "kafka-transactions",
	.java_class = "TransactionsCommand",
	.also = "transaction txns txn",
	.dialect = ARGPARSE,
	.summary = "list and describe transactions, and abort hanging ones",
	.opts = transactions_opts,
	.args_size = sizeof(struct transactions_args),
	.verbs = transactions_verbs,
	.refuse = argparse_refuse,
	.section = SECTION_GROUPS,
	.examples = transactions_examples,
};

/* ---- One run ----------------------------------------------------------------------------- */

static int transactions_check(struct transactions *t, struct err *err)
{
	int rc = output_format(&t->args->output, &t->format, err);

	if (rc == 0 && t->run->is_apache && !connect_has_server(t->run))
		rc = err_set(err, E_USAGE, "argument --bootstrap-server is required");
	return rc;
}

/* Under Apache's name the message is printed without a prefix. */
static int transactions_tell(const struct run *run, const struct err *err)
{
	if (!run->is_apache)
		return err->code == E_USAGE ? help_usage(run, err) : help_failure(run, err);
	print_error("%s\n", err_message(err));
	return EXIT_FAILED;
}

static int transactions_run(struct run *run, struct transactions_args *args,
			    transactions_work *work)
{
	struct transactions t = {.run = run, .args = args, .arena = &run->arena};
	bool describes = work == describe_one || work == producers_describe;
	struct connection connection;
	struct err err = {0};
	int rc = transactions_check(&t, &err);

	if (rc < 0)
		return argparse_usage(run, &err);
	output_for_reader(run, &args->output, &t.format);
	rc = connect_admin(&connection, &args->cluster, &err);
	if (rc == 0) {
		t.client = connection.client;
		t.aborts_any = args->force || run->is_apache;
		/* find-hanging would report a missing coordinator's transactions as hanging. */
		t.allows_partial = work == list_all && !run->is_apache;
		admin_batch_init(&t.batch, t.client,
				 t.allows_partial || (describes && !run->is_apache));
		rc = work(&t, &err);
		admin_batch_fini(&t.batch);
		connect_close(&connection);
	}
	if (rc < 0)
		return transactions_tell(run, &err);
	return t.is_partial ? EXIT_PARTIAL : EXIT_OK;
}

int transactions_failed(const struct transactions *t, struct err *err, const char *fmt, ...)
{
	struct err why = *err;
	char what[512];
	va_list args;

	va_start(args, fmt);
	vsnprintf(what, sizeof(what), fmt, args);
	va_end(args);
	name_prefix_note_error(why.kafka_error);
	if (t->run->is_apache)
		err_set(err, why.code,
			"Failed to %s: %s. Enable debug logging for additional detail.", what,
			err_message(&why));
	else
		err_set(err, why.code, "cannot %s: %s", what, err_message(&why));
	err->kafka_error = why.kafka_error;
	return why.code;
}

/* ---- Listings ---------------------------------------------------------------------------- */

void listing_init(const struct transactions *t, const struct listing *listing, struct grid *grid)
{
	grid_init(grid, t->arena,
		  t->format == OUTPUT_TABLE ? listing->people_titles : listing->titles,
		  listing->column_count);
}

static void listing_row(const struct grid *g, const char *const *cells, const int *widths)
{
	for (unsigned i = 0; i < g->column_count; i++)
		print_text("%-*s\t", widths[i], cells[i] ? cells[i] : "None");
	print_byte('\n');
}

void listing_print(const struct transactions *t, const struct grid *g)
{
	int widths[GRID_COLUMNS_MAX];

	if (t->format == OUTPUT_TABLE)
		grid_print(g);
	if (t->format != OUTPUT_TEXT)
		return;
	for (unsigned i = 0; i < g->column_count; i++)
		widths[i] = (int)strlen(g->titles[i]);
	for (size_t i = 0; i < g->row_count * g->column_count; i++) {
		int width = g->cells[i] ? (int)strlen(g->cells[i]) : 4;

		widths[i % g->column_count] = MAX(widths[i % g->column_count], width);
	}
	listing_row(g, g->titles, widths);
	for (size_t i = 0; i < g->row_count; i++)
		listing_row(g, g->cells + i * g->column_count, widths);
}

/* ---- list -------------------------------------------------------------------------------- */

static int list_await(struct transactions *t, struct call *call, struct err *err)
{
	int rc = admin_batch_await(&t->batch, call, err);
	const struct list_transactions_response *r = call->response;

	if (rc == 0 && r->error_code)
		rc = kafka_error_set(err, r->error_code, STR_NULL);
	return rc;
}

int transactions_ask_all(struct transactions *t, const struct list_transactions_request *request,
			 struct err *err)
{
	const struct client_broker *brokers;
	int rc = client_brokers(t->client, &brokers) > 0 ? 0 : client_refresh_wait(t->client, err);
	size_t count = client_brokers(t->client, &brokers);
	struct call call = {.api_key = API_LIST_TRANSACTIONS, .request = request};

	if (rc < 0)
		return rc;
	t->calls = arena_array(t->arena, count + 1, sizeof(struct call *));
	for (size_t i = 0; i < count; i++) {
		call.target = TO_NODE(brokers[i].id);
		t->calls[i] = admin_batch_add(&t->batch, call);
	}
	for (size_t i = 0; i < count; i++) {
		rc = list_await(t, t->calls[i], err);
		if (rc == 0) {
			t->calls[t->call_count++] = t->calls[i];
			continue;
		}
		if (!t->allows_partial || (rc != E_TIMEOUT && rc != E_NOT_FOUND))
			return rc;
		print_error("%s: the transactions of broker %d are missing: %s\n", t->run->name,
			    t->calls[i]->target.node_id, err_message(err));
		t->is_partial = true;
	}
	if (t->call_count == 0)
		return rc;
	identity_check_calls(t->client, t->calls, t->call_count);
	for (size_t i = 0; i < t->call_count; i++)
		if (t->calls[i]->rc < 0)
			return list_await(t, t->calls[i], err);
	return 0;
}

static const char *text_of(const struct transactions *t, struct str s)
{
	return escape_terminal_str(t->arena, s);
}

static int list_all(struct transactions *t, struct err *err)
{
	static const char *const titles[] = {"TransactionalId", "Coordinator", "ProducerId",
					     "TransactionState"};
	static const char *const people_titles[] = {"ID", ">COORDINATOR", ">PRODUCER", "STATE"};
	const struct listing listing = {titles, people_titles, ARRAY_LEN(titles)};
	struct list_transactions_request *request = WIRE_NEW(t->arena, list_transactions_request);
	struct grid grid;
	int rc;

	request->duration_filter = t->args->duration_ms;
	if (t->args->pattern && *t->args->pattern)
		request->transactional_id_pattern = str_of(t->args->pattern);
	rc = transactions_ask_all(t, request, err);
	if (rc < 0)
		return transactions_failed(t, err, "list transactions");
	listing_init(t, &listing, &grid);
	for (size_t i = 0; i < t->call_count; i++) {
		const struct list_transactions_response *r = t->calls[i]->response;

		for (int32_t j = 0; j < r->transaction_states_count; j++) {
			const struct list_transactions_response_transaction_state *s =
				&r->transaction_states[j];
			struct json_out json = {0};

			grid_add(&grid, text_of(t, s->transactional_id),
				 grid_int(&grid, t->calls[i]->node_id),
				 grid_int(&grid, s->producer_id), text_of(t, s->transaction_state));
			if (t->format != OUTPUT_JSON)
				continue;
			json_out_open(&json, NULL, '{');
			json_out_str(&json, "transactionalId", s->transactional_id);
			json_out_int(&json, "coordinator", t->calls[i]->node_id);
			json_out_int(&json, "producerId", s->producer_id);
			json_out_str(&json, "state", s->transaction_state);
			json_out_close(&json, '}');
			print_byte('\n');
		}
	}
	listing_print(t, &grid);
	return 0;
}

/* ---- describe ---------------------------------------------------------------------------- */

struct call *transactions_describe_start(struct transactions *t, struct str id)
{
	struct describe_transactions_request *request =
		WIRE_NEW(t->arena, describe_transactions_request);
	struct call call = {
		.target = TO_TXN(id), .api_key = API_DESCRIBE_TRANSACTIONS, .request = request};

	request->transactional_ids = arena_memdup(t->arena, &id, sizeof(id));
	request->transactional_ids_count = 1;
	return admin_batch_add(&t->batch, call);
}

int transactions_describe_await(struct transactions *t, struct call *call,
				const struct describe_transactions_response_transaction_state **out,
				struct err *err)
{
	int rc = admin_batch_await(&t->batch, call, err);
	const struct describe_transactions_response *r = call->response;

	if (rc < 0)
		return rc;
	if (r->transaction_states_count != 1)
		return err_set(err, E_MALFORMED, "the response is for another transactional id");
	*out = &r->transaction_states[0];
	if ((*out)->error_code == KERR_TRANSACTIONAL_ID_NOT_FOUND && t->run->is_apache)
		return err_set(err, E_NOT_FOUND,
			       "DescribeTransactions request for transactionalId `%.*s` failed "
			       "because the ID could not be found",
			       STR((*out)->transactional_id));
	if ((*out)->error_code == KERR_TRANSACTIONAL_ID_NOT_FOUND)
		return err_set(err, E_NOT_FOUND, "the transactional id does not exist");
	return (*out)->error_code ? kafka_error_set(err, (*out)->error_code, STR_NULL) : 0;
}

static void describe_json(const struct transactions *t,
			  const struct describe_transactions_response_transaction_state *s,
			  int32_t coordinator, int64_t duration_ms)
{
	struct json_out j = {0};

	json_out_open(&j, NULL, '{');
	json_out_int(&j, "coordinator", coordinator);
	json_out_text(&j, "transactionalId", t->args->id);
	json_out_int(&j, "producerId", s->producer_id);
	json_out_int(&j, "producerEpoch", s->producer_epoch);
	json_out_str(&j, "state", s->transaction_state);
	json_out_int(&j, "timeoutMs", s->transaction_timeout_ms);
	if (s->transaction_start_time_ms < 0) {
		json_out_null(&j, "startTimeMs");
		json_out_null(&j, "durationMs");
	} else {
		json_out_int(&j, "startTimeMs", s->transaction_start_time_ms);
		json_out_int(&j, "durationMs", duration_ms);
	}
	json_out_open(&j, "partitions", '[');
	for (int32_t i = 0; i < s->topics_count; i++)
		for (int32_t n = 0; n < s->topics[i].partitions_count; n++) {
			json_out_open(&j, NULL, '{');
			json_out_str(&j, "topic", s->topics[i].topic);
			json_out_int(&j, "partition", s->topics[i].partitions[n]);
			json_out_close(&j, '}');
		}
	json_out_close(&j, ']');
	json_out_close(&j, '}');
	print_byte('\n');
}

/* "a-0,a-1" */
static const char *partitions_text(const struct transactions *t,
				   const struct describe_transactions_response_transaction_state *s)
{
	const char *kept;
	struct out text;

	out_init(&text, SIZE_MAX / 2);
	for (int32_t i = 0; i < s->topics_count; i++)
		for (int32_t n = 0; n < s->topics[i].partitions_count; n++)
			out_printf(&text, "%s%.*s-%d", text.len > 0 ? "," : "",
				   STR(s->topics[i].topic), s->topics[i].partitions[n]);
	kept = arena_strndup(t->arena, (const char *)text.data, text.len);
	out_fini(&text);
	return kept;
}

static int describe_one(struct transactions *t, struct err *err)
{
	static const char *const titles[] = {"CoordinatorId",
					     "TransactionalId",
					     "ProducerId",
					     "ProducerEpoch",
					     "TransactionState",
					     "TransactionTimeoutMs",
					     "CurrentTransactionStartTimeMs",
					     "TransactionDurationMs",
					     "TopicPartitions"};
	static const char *const people_titles[] = {">COORDINATOR", "ID",       ">PRODUCER",
						    ">EPOCH",       "STATE",    ">TIMEOUT-MS",
						    ">BEGAN-MS",    ">OPEN-MS", "PARTITIONS"};
	const struct listing listing = {titles, people_titles, ARRAY_LEN(titles)};
	const struct describe_transactions_response_transaction_state *s;
	struct str id = str_of(t->args->id);
	int rc = transactions_describe_await(t, transactions_describe_start(t, id), &s, err);
	int32_t coordinator;
	int64_t duration_ms;
	struct grid grid;
	bool is_open;

	if (rc < 0)
		return transactions_failed(t, err,
					   t->run->is_apache ? "describe transaction state of "
							       "transactional-id `%s`"
							     : "describe %s",
					   t->args->id);
	coordinator = client_coordinator(t->client, TARGET_TXN, id);
	duration_ms = clock_wall_ms() - s->transaction_start_time_ms;
	is_open = s->transaction_start_time_ms >= 0;
	if (t->format == OUTPUT_JSON)
		describe_json(t, s, coordinator, duration_ms);
	listing_init(t, &listing, &grid);
	grid_add(&grid, grid_int(&grid, coordinator), t->args->id, grid_int(&grid, s->producer_id),
		 grid_int(&grid, s->producer_epoch), text_of(t, s->transaction_state),
		 grid_int(&grid, s->transaction_timeout_ms),
		 is_open ? grid_int(&grid, s->transaction_start_time_ms) : NULL,
		 is_open ? grid_int(&grid, duration_ms) : NULL, partitions_text(t, s));
	listing_print(t, &grid);
	return 0;
}

/* ---- forceTerminateTransaction ----------------------------------------------------------- */

/* Sends InitProducerId as a new producer with this transactional id would, so that the coordinator
 * aborts the open transaction. */
static int terminate_one(struct transactions *t, struct err *err)
{
	struct init_producer_id_request *request = WIRE_NEW(t->arena, init_producer_id_request);
	struct init_producer_id_response *r;
	int rc;

	request->transactional_id = str_of(t->args->id);
	request->transaction_timeout_ms =
		(int32_t)client_config_int(client_config_of(t->client), CC_REQUEST_TIMEOUT_MS);
	rc = client_call(t->client, TO_TXN(request->transactional_id), API_INIT_PRODUCER_ID,
			 request, t->arena, (void **)&r, NULL, err);
	if (rc == 0 && r->error_code)
		rc = kafka_error_set(err, r->error_code, STR_NULL);
	if (rc < 0)
		return transactions_failed(t, err,
					   t->run->is_apache ? "force terminate transactionalId "
							       "`%s`"
							     : "terminate %s",
					   t->args->id);
	return 0;
}
