#include "cmd/producer/txns.h"
#include "cmd/producer/producing.h"
#include "cmd/producer/report.h"

#include "base/warning.h"
#include "output/print.h"

#include <inttypes.h>

int txns_before(struct producing *p, struct err *err)
{
	struct txns *t = &p->txns;
	int rc;

	if (!t->is_used || t->is_open)
		return 0;
	t->record_count = 0;
	producer_resend_after_expiry(p->producer);
	rc = producer_begin(p->producer, err);
	t->is_open = rc == 0;
	return rc;
}

int txns_behind(struct producing *p, struct err *err)
{
	struct txns *t = &p->txns;

	if (!t->is_used || ++t->record_count != p->args->transaction_records)
		return 0;
	return txns_commit(p, err);
}

int txns_commit(struct producing *p, struct err *err)
{
	struct txns *t = &p->txns;
	int rc;

	if (!t->is_open)
		return 0;
	rc = producer_commit(p->producer, err);
	if (rc < 0)
		return rc;
	t->is_open = false;
	t->committed_line = p->maker.line_number + p->maker.extra_line_count;
	return 0;
}

/* Returns false if the transaction turns out to be committed. */
static bool txns_abort(struct producing *p, struct err *err)
{
	struct err why = {0};
	int rc = signals_abort(&p->signals, p->producer, &why);

	if (rc == E_EXISTS)
		return false;
	if (rc == E_KAFKA || producer_is_in_doubt(p->producer)) {
		/* For example, the producer was fenced, which also explains the other failures. */
		*err = why;
		p->is_told = false;
	} else if (rc < 0) {
		output_note(p->run, "the abort reached no broker: the transaction stays open until "
				    "transaction.timeout.ms expires");
	}
	return true;
}

/* Rewrites `err` to say which input was not written, followed by the cause unless that is already
 * reported. */
static void txns_explain(const struct producing *p, struct err *err)
{
	const struct txns *t = &p->txns;
	const struct opt_list *files = p->delivery.files;
	const char *verb =
		producer_is_in_doubt(p->producer) ? "it is not known whether anything" : "nothing";
	struct err why = *err;
	char from[256] = "";

	if (t->committed_line > 0 && files)
		snprintf(from, sizeof(from), " from %s on", files->items[t->committed_line]);
	else if (t->committed_line > 0)
		snprintf(from, sizeof(from), " from %s %" PRId64 " on", p->maker.unit,
			 t->committed_line + 1);
	if (p->is_told || why.code == E_INTERRUPTED)
		err_set(err, why.code, "%s%s was written", verb, from);
	else
		err_set(err, why.code, "%s%s was written: %s", verb, from, err_message(&why));
	err->kafka_error = why.kafka_error;
}

int txns_end(struct producing *p, int rc, const struct err *run_err)
{
	struct txns *t = &p->txns;
	const struct opt_list *files = p->delivery.files;
	bool is_all_read = rc == 0;
	struct err err = *run_err;

	if (is_all_read)
		rc = txns_commit(p, &err);
	err.code = rc;
	p->is_told = p->delivery.failed_count > 0;
	if (rc == 0 && p->producer && !producer_settle(p->producer))
		warning(WARN_EVENT,
			"all input is committed, but consumers see the last transaction only once "
			"all its partitions are available");
	if (rc == 0 || (rc == E_INTERRUPTED && !t->is_open))
		return signals_exit_code(&p->signals, EXIT_OK);
	if (t->is_open && !txns_abort(p, &err)) {
		t->committed_line = p->maker.line_number + p->maker.extra_line_count;
		if (is_all_read || (files && t->committed_line == files->count)) {
			output_note(p->run, "all input that was read is committed");
			return signals_exit_code(&p->signals, EXIT_OK);
		}
	}
	txns_explain(p, &err);
	t->is_explained = true;

	const struct producer_result result = {
		.stage = FAILURE_RUN, .failure = &err, .has_written = t->committed_line > 0};

	return signals_exit_code(&p->signals, producer_report_result(p->run, &result));
}
