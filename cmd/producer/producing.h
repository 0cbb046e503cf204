/* One run of the producer: input -> record_maker -> producer -> delivery, on one loop. */
#ifndef KAVKA_CMD_PRODUCING_H
#define KAVKA_CMD_PRODUCING_H

#include "cmd/cli/process/signals.h"
#include "cmd/cli/terminal/prompt.h"
#include "cmd/producer/completer.h"
#include "cmd/producer/delivery.h"
#include "cmd/producer/generating.h"
#include "cmd/producer/producer_int.h"
#include "cmd/producer/timestamps.h"
#include "cmd/producer/txns.h"

#include "format/line_reader.h"

struct producing {
	struct run *run;
	struct producer_args *args;
	enum output_format format;
	struct connection connection;
	struct record_maker maker;
	struct generating generating;
	struct producer *producer;
	bool is_told; /* what ended the run was told already */
	bool may_discard_values; /* with --tombstone: that was confirmed */
	struct delivery delivery;
	struct txns txns;
	struct timestamps timestamps;
	struct signals signals;
	/* Standard input */
	struct line_reader lines;
	struct text_decoder decoder; /* of `lines` */
	uv_poll_t input; /* a pipe or terminal, waited for together with the network */
	bool input_polls, input_ready;
	bool input_is_file; /* its position shows the progress */
	int64_t input_start_pos; /* of a file */
	int64_t done_line;  /* the last line or file that was sent, reported or skipped */
	bool has_unparsed; /* the reader of CSV or arrays ended with input left */
	bool prompts; /* somebody types */
	bool is_topic_missing; /* at the start, and its creation was not reported yet */
	bool has_text;           /* a line that is not blank was read */
	bool is_in_document;     /* the last line was refused as a part of indented JSON */
	bool checks_keys;        /* typing_check_key(), until it has warned */
	int64_t previewed_count; /* records */
	const char *prompt_text;
	struct prompt *prompt; /* NULL: a plain one */
	struct completer completer;
	double due_us; /* of the next record under --rate; monotonic; 0: none was sent */
	struct timer watch; /* for delayed records */
};

/* How often delayed records are looked for, and the delay from which its reason is printed. */
#define PRODUCING_WATCH_MS 500
#define PRODUCING_DELAY_MS 2000
#define PRODUCING_LOOKUP_MS 3000 /* for a request that only a note depends on */

/* The connection and the maker are there. Returns the exit code. */
int producing_run(struct producing *p);

/* Sends a complete record, or prints it in a dry run. An error ends the run. */
MUST_USE int producing_send(struct producing *p, const struct line_record *r, struct err *err);
/* The producer's limit, for a record that is only checked. 0 or E_TOO_LARGE. */
MUST_USE int producing_check_size(const struct producing *p, struct err *err);
/* Waits until --rate allows the next record. After a stall, at most `backlog_us` is made up for at
 * full speed. 0 or E_INTERRUPTED. */
MUST_USE int producing_pace(struct producing *p, double backlog_us);
/* Starts the progress line, unless other output goes to the terminal. */
void producing_progress(struct producing *p, const char *unit, int64_t total);

/* importing.c: all of standard input as CSV or as JSON arrays. 0, E_INTERRUPTED, or an error. */
MUST_USE int importing_run(struct producing *p, struct err *err);
MUST_USE int importing_run_arrays(struct producing *p, struct err *err);
/* misread.c: 0, E_MALFORMED, or an error of typing_line(). It may move the line to read ahead. */
MUST_USE int misread_check_line(struct producing *p, struct str *line, struct err *err);
/* For a first line that nothing has ended: 0 or E_MALFORMED. */
MUST_USE int misread_check_unended(const struct producing *p, struct err *err);
/* For a tombstone whose line has a value: 1 if it is to be sent, 0 if not, or E_MALFORMED. */
MUST_USE int misread_check_discard(struct producing *p, struct err *err);
/* preview.c: --dry-run. 0, or E_INTERRUPTED if stdout takes no more. */
MUST_USE int preview_print(const struct producing *p, const struct line_record *r);

/* typing.c: standard input. */
void typing_start(struct producing *p);
void typing_stop(struct producing *p);
/* The next line, waiting for it while the network goes on. 1, 0 at the end, E_INTERRUPTED, or an
 * error. */
MUST_USE int typing_line(struct producing *p, struct str *line, struct err *err);
/* The same for the next bytes, however many have arrived. */
MUST_USE int typing_block(struct producing *p, struct str *bytes, struct err *err);
/* Whether bytes or the end of the input arrive within this time, during which the loop stands. */
bool typing_is_ready(int timeout_ms);
/* Reads a file again from its start. */
MUST_USE int typing_rewind(struct producing *p, struct err *err);
/* All of a descriptor. E_TOO_LARGE, without a message, if it cannot be a record. */
MUST_USE int typing_whole(struct producing *p, int fd, const char *name, struct str *bytes,
			  struct err *err);
/* Whether input remains, in the buffer or unread in the file or pipe. Also after typing_stop(). */
bool typing_has_input(const struct producing *p);
/* Asks for the topic: the answer lives in the run's arena. 1, 0: none was given, or an error. */
MUST_USE int typing_topic(struct producing *p, const char **topic, struct err *err);
/* Notes for a user at the prompt: where the input goes, and that it has created the topic. */
void typing_announce(struct producing *p);
void typing_report_creation(struct producing *p);
/* Warns once of a key with escapes, which may be a consumer's text for other bytes. */
void typing_check_key(struct producing *p, const struct line_record *r);
/* From now on lines are records. */
void typing_records(struct producing *p);

#endif
