/* Ends the output with a whole record. cat has nothing to shut down, so a signal kills it at once
 * and what is buffered is lost; except while stdout may end in the middle of a record. */
#include "cmd/cat/cat_int.h"
#include "cmd/cli/process/signals.h"
#include "cmd/cli/process/streams.h"

#include "output/print.h"

#include <errno.h>
#include <signal.h>

static volatile sig_atomic_t is_writing;

static void cat_signalled(void)
{
	if (!is_writing)
		signals_raise();
}

static void cat_end_writing(void)
{
	is_writing = 0;
	if (!signals_came())
		return;
	if (print_failed() == -EINTR)
		print_error("kavka cat: " STREAMS_STALLED "\n");
	signals_raise();
}

void cat_output_start(void)
{
	streams_require_stdout();
	signals_catch(cat_signalled);
}

int cat_print(struct cat *c, const struct record_view *v, struct err *err)
{
	uint64_t written = print_written();

	is_writing = 1;

	int rc = decoding_print(&c->decoding, v, err);

	/* The buffer filled up, perhaps within this record. */
	if (print_written() != written)
		print_flush();
	cat_end_writing();
	return rc;
}

void cat_flush(void)
{
	is_writing = 1;
	print_flush();
	cat_end_writing();
}
