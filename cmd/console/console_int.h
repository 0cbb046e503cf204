/* kavka console: produces to and consumes from one topic at a prompt.
 *
 *	console.c	the options, the prompt and the main loop
 *	backslash.c	the table of backslash commands
 *	completion.c	the TAB key
 *	session.c	the clients, and the choice of topic and group
 *	topic_format.c	how the topic's keys and values are serialized
 *	shown_keys.c	the stored bytes and the partitions of the keys that were shown
 *	shown_time.c	times, as they are printed
 *	address.c	the record at PARTITION@OFFSET
 *	receiver.c	the consumer
 *	merge.c		its partitions in timestamp order
 *	hold.c		keeping an answer on the screen, and counting the records that wait
 *	pattern.c	the regular expressions of filters
 *	display.c	decoding, filtering and printing, at a rate that a terminal can show
 *	layout.c	a record as colored text
 *	sender.c	the producer and its transactions
 *	external.c	child processes: other commands, the editor and the pager
 *
 * The main loop alternates between polling the consumer and executing a line. A line runs to its
 * end with the prompt hidden, and Ctrl-C interrupts its waits. All clients share one event loop, so
 * a group's heartbeats continue meanwhile. Once the prompt is shown, no error ends the console. */
#ifndef KAVKA_CMD_CONSOLE_CONSOLE_INT_H
#define KAVKA_CMD_CONSOLE_CONSOLE_INT_H

#include "cmd/cli/process/signals.h"
#include "cmd/cli/records/job_group.h"
#include "cmd/cli/records/decoding.h"
#include "cmd/cli/records/walk.h"
#include "cmd/cli/records/part_format.h"
#include "cmd/cli/records/place_opt.h"
#include "cmd/cli/records/survey.h"
#include "cmd/cli/terminal/prompt.h"
#include "cmd/cli/terminal/shell_words.h"

#include "base/map.h"
#include "base/warning.h"
#include "output/tone.h"

/* The interval of checks that no event triggers: outages, new partitions, omitted records. */
#define CONSOLE_TICK_MS 250
#define CONSOLE_TAIL_MAX 1000
#define CONSOLE_TEXT_BYTES_MAX (16 << 20)
#define CONSOLE_NO_TOPIC "no topic is selected: use \\topic NAME"
#define CONSOLE_USE_ADDRESS "give the record's address, as in \\tombstone 0@41"
#define CONSOLE_READ_ONLY "nothing was sent: the console is read-only (\\q quits)"

/* \filter and \format parse their options into a copy of this. */
struct console_args {
	struct cluster_args cluster;
	struct registry_args registry;
	struct selection_args selection;
	struct formatter_args formatter;
	const char *output; /* NULL: the console's own line, unless there is a format string */
	const char *topic, *group, *key, *key_delimiter, *since;
	int64_t tail;
	bool from_beginning, is_oneline, is_read_only;
	struct place from; /* of --since or --from-beginning */
};

struct topic_format {
	struct part_format parts[SERDE_VALUE + 1];
	bool is_rechecked;                /* the subjects were looked up again for sending */
	bool is_unknown[SERDE_VALUE + 1]; /* the last lookup failed */
};

/* A topic that has been selected. It lasts for the run. */
struct visit {
	struct visit *next; /* selected earlier; NULL for the first topic */
	const char *topic;
	struct registry_args formats; /* when it was left */
	/* The formats given for another topic. Compared by address, as one may be typed again. */
	const char *inherited[SERDE_VALUE + 1];
	struct map shown_keys, shown_texts;
	size_t shown_bytes; /* of both */
};

struct stored_key {
	struct slice bytes;
	struct slice schema_id; /* of its record header; null: none */
};

/* An edit of the record at an address that could not be sent. */
struct kept_edit {
	const char *topic; /* NULL: none */
	const char *address, *text;
};

struct hold {
	uint64_t answer_rows; /* printed since the last line was entered */
	uint64_t spare_rows;  /* that records may take below them */
	int64_t until_ms;     /* 0: there is no answer to keep */
	int64_t waiting_count, counted_ms;
	int64_t backlog_count; /* released records that are exempt from the rate limit */
	bool is_counting;
};

struct display {
	struct console_args args;
	struct decoding decoding;
	bool has_warned; /* of a record that the filter or the format fails on */
	/* the current page, or second */
	int64_t window_start_ms;
	uint64_t row_count, omitted_count;
	uint64_t record_rows; /* of the last record, as an estimate for the next */
};

struct receiver {
	struct connection connection;
	struct consumer *consumer; /* NULL: no topic */
	const char *group;         /* NULL: the partitions are assigned manually */
	int32_t partition_count;   /* that are assigned manually */
	struct job_group job;      /* the group when it was joined; in the run's arena */
	bool adopts;               /* its offsets, whatever the filter */
	const char *other_field;   /* in which its job differs; then nothing is read or committed */
	struct walk walk;          /* from the last move on, without an end */
	struct merge *merge;       /* from a seek by time until it has caught up; else NULL */
	bool is_paused;
	bool is_held;         /* paused only until the next line */
	bool is_paging;       /* pauses after each screenful, instead of omitting records */
	bool is_searching;    /* from a seek until it has caught up */
	uint64_t match_count; /* since that seek */
	int64_t reached_ms;   /* when the brokers were last reachable */
	bool is_unreachable;
	struct err reported; /* the last error of a poll, which is not printed again */
};

enum sender_txn { SENDER_TXN_NONE, SENDER_TXN_OPEN, SENDER_TXN_FAILED, SENDER_TXN_TIMED_OUT };

struct sender {
	struct connection connection;
	struct producer *producer; /* NULL until it is needed */
	struct survey survey;      /* as long as the producer */
	struct timer watch;
	enum sender_txn txn;
	int64_t txn_started_ms;          /* at its first record; 0: it has none */
	const char *key, *key_delimiter; /* with both, `key` is for lines without the delimiter */
	int32_t partition;               /* -1: the partitioner's choice */
	int32_t delivered_partition;     /* of the last record */
	struct record_header *headers;
	size_t header_count;
	char *last_text; /* for the editor; NULL: none */
};

struct console {
	struct run *run;
	const struct console_args *args;
	struct arena scratch; /* of one turn of the main loop */
	struct connection admin;
	struct connection lookup; /* while a record is fetched by its address */
	struct out settings;      /* as a config file, for child processes */
	const char *cluster_name;
	const char *topic; /* NULL: none */
	bool is_protected;
	struct visit *visits, *visit; /* all, and the one selected last */
	struct topic_format format;
	struct signals signals;
	struct prompt *prompt;
	bool is_busy; /* executing a line */
	/* While a child process has the terminal; else NULL. */
	struct out *held_warnings;
	struct warning_sink outer_sink;
	bool has_input, is_done;
	bool is_oneline;
	bool has_long_records, has_named_oneline;
	struct hold hold;
	struct kept_edit kept_edit;
	struct display *display;
	struct receiver receiver;
	struct sender sender;
};

/* ---- console.c ---- */

/* Prints a line above the prompt. */
void console_say(struct console *c, enum tone tone, const char *fmt, ...) PRINTF_LIKE(3, 4);
void console_report(struct console *c, const struct err *err);
/* 0, or E_INTERRUPTED if the answer is no. */
MUST_USE int console_confirm(struct console *c, const char *question, struct err *err);

/* ---- backslash.c ---- */

/* `words` are the operands. */
typedef int backslash_fn(struct console *c, const struct shell_words *words, struct err *err);

enum backslash_need { NEEDS_TOPIC = 1, NEEDS_TXN = 2, NEEDS_NO_GROUP = 4, NEEDS_WRITE = 8 };

struct backslash {
	const char *name;            /* NULL ends the table */
	const char *operands, *help; /* without help, another row describes it */
	backslash_fn *run;
	unsigned operands_min, operands_max;
	const char *also;   /* other names, separated by blanks */
	unsigned needs;     /* enum backslash_need */
	bool is_verbatim;   /* the rest of the line is its one operand */
	bool is_never_held; /* records may scroll its output away */
	/* After this text, the rest of the line may be a key as it was shown. NULL: never. */
	const char *key_after;
	/* for completion */
	const char *words;        /* the usual operands */
	const struct opt *opts;   /* NULL: none */
	const char *completes_as; /* the command line whose next word its operand is */
};

extern const struct backslash backslash_commands[];

/* What follows the backslash of a command, which the next two take; NULL for a record. */
const char *backslash_of(const char *line);
/* The command that the first word names, or NULL. */
const struct backslash *backslash_find(const char *line);
bool backslash_is_incomplete(struct console *c, const char *line);
MUST_USE int backslash_run(struct console *c, const char *line, struct err *err);

/* ---- completion.c ---- */

size_t console_complete(void *ctx, struct str line, struct prompt_words *words);

/* ---- session.c ---- */

MUST_USE int session_start(struct console *c, struct err *err);
/* Opens a client on the console's loop. `pairs` are "key=value" configs that override the
 * settings, and end with NULL. */
MUST_USE int session_connect(struct console *c, enum client_role role, const char *const *pairs,
			     struct connection *out, struct err *err);
void session_disconnect(struct console *c, struct connection *connection);
/* Gives the prompt the history of the cluster and topic. */
void session_load_history(struct console *c);
/* Leaves any group. With `shows_past`, starts at --tail or args->from, else at the end. If
 * the topic does not exist and is not created, nothing changes. */
MUST_USE int session_use_topic(struct console *c, const char *topic, bool shows_past,
			       struct err *err);
/* NULL: leaves the group. `adopts` is like --offset stored. */
MUST_USE int session_use_group(struct console *c, const char *group, bool adopts, struct err *err);

/* ---- topic_format.c ---- */

/* Gives the display the formats and schemas for the topic that is about to be selected. */
MUST_USE int topic_format_switch(struct console *c, struct visit *to, struct err *err);
/* The command line's, as far as they apply to the selected topic. */
struct registry_args topic_format_defaults(const struct console *c);
/* Asks the registry for the topic's subjects. A failure is only warned of. */
void topic_format_look_up(struct console *c);
void topic_format_observe(struct console *c, const struct record *record);
/* The format that the user gave, other than auto; or NULL. */
const char *topic_format_given(const struct console *c, enum serde_part part);
/* The format in effect for sending; NULL: plain text. */
const char *topic_format_of(const struct console *c, enum serde_part part);
/* The same for text that is about to be sent. E_INVALID: plain text among serialized records. */
MUST_USE int topic_format_choose(struct console *c, enum serde_part part, const char **format,
				 struct err *err);

/* ---- shown_keys.c ---- */

void shown_keys_add(struct console *c, const struct record_view *v);
/* Whether the selected topic has shown these bytes as a key in the partition. */
bool shown_keys_has(const struct console *c, struct slice key, int32_t partition);
/* The key that the selected topic has shown as `text`, in the current key format. Returns 1 and
 * lends it for the run, 0 if there is none, or E_INVALID if different keys look alike. For a key
 * with a schema, the white space between JSON tokens is ignored. */
int shown_keys_find(struct console *c, const char *text, struct stored_key *out, struct err *err);
bool shown_keys_has_text(struct console *c, const char *text);
struct stored_key stored_key_of(const struct record *record);

/* ---- shown_time.c ---- */

/* Local time with its offset from UTC, and with the date unless it is recent. */
const char *shown_time_format(struct arena *a, int64_t timestamp, int64_t now_ms);

/* ---- address.c ---- */

/* Null stays null. */
struct slice bytes_copy(struct arena *a, const uint8_t *data, size_t len);
const struct record *record_copy(struct arena *a, const struct record *r);
/* Neither moves the receiver, nor applies the filter. */
MUST_USE int address_show(struct console *c, const char *address, struct err *err);
MUST_USE int address_edit(struct console *c, const char *address, struct err *err);
MUST_USE int address_tombstone(struct console *c, const char *address, struct err *err);

/* ---- receiver.c ---- */

/* Replaces the consumer. Without a group it starts at the beginning, unless it is moved.
 * A failure deselects the topic. */
MUST_USE int receiver_open(struct console *c, const char *group, struct err *err);
/* After joining a group, and after each change of the filter: decides what the commits record. */
void receiver_guard(struct console *c);
void receiver_close(struct console *c);
/* Shows the last `count` selected records. Reading continues at the end, even after an error. */
MUST_USE int receiver_tail(struct console *c, int64_t count, struct err *err);
MUST_USE int receiver_seek(struct console *c, struct place place, struct err *err);
/* The other partitions continue at their ends. */
MUST_USE int receiver_seek_address(struct console *c, struct address at, struct err *err);
bool receiver_reads_committed(const struct receiver *r);
/* From `from` to the current end. */
void receiver_range_init(const struct receiver *r, struct range *range, struct place from);
int32_t receiver_partition_count(const struct console *c);
/* E_NOT_FOUND if the topic has no such partition. */
MUST_USE int receiver_check_partition(struct console *c, int64_t partition, struct err *err);
void receiver_resume(struct console *c);
/* Waits up to a tick for records, and shows them. */
void receiver_step(struct console *c);

/* ---- merge.c ---- */

/* Borrows the consumer, whose partitions it pauses and resumes. */
struct merge *merge_new(struct consumer *consumer, int32_t partition_count);
void merge_free(struct merge *m); /* NULL is fine */
/* Copies the records of the batch that the walk has entered, at most `count`. False for a partition
 * that was added later, which is not merged. */
bool merge_add(struct merge *m, struct walk *w, size_t count);
/* The oldest record, borrowed until merge_pop(). NULL if there is none or, with `waits`, if a
 * partition may still deliver an older one. */
const struct record_view *merge_peek(struct merge *m, bool waits);
void merge_pop(struct merge *m, int32_t partition);
/* The records that are queued for a partition; 0 for a NULL merge. */
size_t merge_count(const struct merge *m, int32_t partition);

/* ---- hold.c ---- */

/* Before a line is executed. */
void hold_release(struct console *c);
/* After it, if its output is to stay on the screen. */
void hold_start(struct console *c);
/* Accounts for printed rows. */
void hold_add_rows(struct console *c, uint64_t count);
/* Whether another record would scroll the answer away. */
bool hold_is_due(const struct console *c);
/* Updates `waiting_count` from time to time, while the receiver is paused. */
void hold_count_waiting(struct console *c);

/* ---- pattern.c ---- */

/* A regular expression for these JSON tokens, with any white space between them. */
const char *pattern_of_json(struct arena *a, const char *json);
/* Whether the text begins with "NAME":, as a JSON member does. */
bool pattern_is_member(const char *text);
/* `regex`, but with any white space between JSON members and after their names. */
const char *pattern_of_regex(struct arena *a, const char *regex);

/* ---- layout.c ---- */

enum layout {
	LAYOUT_LINE,    /* 0@42 10:15:02+02:00 [key] value  name=value */
	LAYOUT_ONELINE, /* the same, truncated to one row */
	LAYOUT_WHOLE,   /* a line for each field, indented JSON, and no truncation */
};

/* Fills an empty `out`, with escapes and a final newline. Errors as formatter_part(). */
MUST_USE int layout_record(struct out *out, enum layout layout, struct formatter *f,
			   const struct record_view *v, struct err *err);
/* formatter_part() for the key, which is never indented, so that it can be typed back. */
MUST_USE int layout_key(struct formatter *f, const struct record_view *v, struct str *out,
			struct err *err);
/* The rows that lines take on the terminal. Their only escape sequences are those of tone.h. */
uint64_t layout_rows(struct str lines);

/* ---- display.c ---- */

/* Replaces the filter and the format, unless it fails. Borrows the strings of `args`. */
MUST_USE int display_configure(struct console *c, const struct console_args *args, struct err *err);
void display_free(struct display *d); /* NULL is fine */
/* As selector_run(), but a record that the filter fails on has no results. The only errors are an
 * unavailable registry, and in a group any failure; they have been reported. */
int display_select(struct console *c, const struct record_view *v,
		   const struct record_view **results);
/* Prints the record if it is selected. With `may_omit`, a full window only counts it. Returns what
 * display_select() does. */
int display_record(struct console *c, const struct record_view *v, bool may_omit);
/* Prints all of a record, through the pager if it exceeds the screen. */
MUST_USE int display_whole(struct console *c, const struct record_view *v, struct err *err);
bool display_page_is_full(const struct display *d);
/* Reports the omitted records, and starts a new window. */
void display_restart(struct console *c);
/* The same if the window's time is over. */
void display_tick(struct console *c);

/* ---- sender.c ---- */

/* Sends a record and waits for its acknowledgement. A NULL `value` is a tombstone. A key that was
 * shown stands for its stored bytes. */
MUST_USE int sender_send(struct console *c, const char *key, const char *value, struct err *err);
/* The same with the current key, or the key in front of the delimiter. With `is_document`, the
 * value must be JSON, and is compacted. */
MUST_USE int sender_send_text(struct console *c, const char *text, bool is_document,
			      struct err *err);
/* Sends `value`, which is in the readable form, with the key, headers and partition of `original`.
 * A NULL `value` is the stored one. With a NULL `format`, the topic decides. */
MUST_USE int sender_send_copy(struct console *c, const struct record_view *original,
			      const char *value, const char *format,
			      const struct serde_origin *origin, struct err *err);
/* Sends a tombstone. `partition` may be -1. */
MUST_USE int sender_delete(struct console *c, struct stored_key key, int32_t partition,
			   struct err *err);
/* The value in `text`; NULL if the key delimiter is missing. */
const char *sender_value_of(const struct sender *s, const char *text);
/* A NULL id is generated. */
MUST_USE int sender_begin(struct console *c, const char *transactional_id, struct err *err);
MUST_USE int sender_commit(struct console *c, struct err *err);
MUST_USE int sender_abort(struct console *c, struct err *err);
void sender_close(struct console *c);
/* survey_check_format() for the selected topic. */
MUST_USE int sender_check_format(struct console *c, enum serde_part part, bool is_serialized,
				 struct err *err);

/* ---- external.c ---- */

/* Whether the command works on a cluster, and so is offered in the console. NULL is fine. */
bool external_is_offered(const struct command *command);
/* Runs `kavka WORDS` on the console's cluster and terminal. */
MUST_USE int external_run(struct console *c, const struct shell_words *words, struct err *err);
/* The same, but appends its standard output to `out`. Failures are silent. */
void external_capture(struct console *c, const struct shell_words *words, struct out *out);
MUST_USE int external_page(struct console *c, struct str text, struct err *err);
/* Lets the user edit *text, and gives the result in c->scratch, without its final newline.
 * E_INTERRUPTED: it is empty, or it is unchanged and the user declines to send it. */
MUST_USE int external_edit(struct console *c, const char **text, struct err *err);

#endif
