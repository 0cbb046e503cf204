/* Output of commands. stdout goes through one buffer of PRINT_BUFFER_BYTES that leaves in big
 * writes to a pipe or file; print_flush() is called at line ends when stdout is a terminal, when
 * the run waits, and at the end. stderr is written at once, after what stdout still held, so that
 * both read in order on one terminal.
 *
 * A run that must not stand still while the reader of stdout does (it has heartbeats to send) makes
 * it asynchronous: then the buffer keeps what the reader does not take yet, and grows.
 *
 * Text chosen by others must not control the terminal or forge a line (escape.h), so the function
 * is chosen by what is printed:
 *
 *	print_text()		names and messages: every string argument is escaped, on one line
 *	print_lines()		a document of several lines
 *	print_json_text()	serialized JSON
 *	print_data()		records, and other bytes that a pipe or file must receive unchanged
 *	print_bytes()		kavka's own or already escaped text; also print_str(), print_byte()
 *
 * A failed write is remembered: later output is dropped, print_failed() gives the reason. stdio is
 * not used. One thread. */
#ifndef KAVKA_OUTPUT_PRINT_H
#define KAVKA_OUTPUT_PRINT_H

#include "base/buf.h"
#include "base/check.h"

#include <stdarg.h>
#include <stdbool.h>

#define PRINT_BUFFER_BYTES (128 * 1024)

/* Newlines and TABs belong in the format: in arguments they are escaped. See print_format.h. */
void print_text(const char *fmt, ...) PRINTF_LIKE(1, 2);
void print_vtext(const char *fmt, va_list args) PRINTF_LIKE(1, 0);
void print_lines(struct str lines);
void print_json_text(struct str json);
/* As print_lines() on a terminal, else byte for byte. */
void print_data(struct str data);
void print_bytes(const void *data, size_t len);
void print_str(struct str s);
void print_byte(char c);
void print_int(int64_t value);
void print_base64(const void *data, size_t len);
void print_hex(const void *data, size_t len); /* lower case */
/* Room for `len` (<= PRINT_BUFFER_BYTES) bytes to be filled in place, then print_took() of them. */
char *print_room(size_t len);
void print_took(size_t len);

/* Writes out what is buffered; returns 0 or the -errno of the first failure. */
int print_flush(void);
/* From here on print_*() write to `fd`, which is stdout and non-blocking, and never wait; -1: as
 * before. print_flush() still waits. */
void print_async(int fd);
/* Writes out what the reader takes at once. 0, or the -errno of the first failure. */
int print_push(void);
/* Drops what is held behind this many bytes of output, counted as print_written() does. */
void print_cut(uint64_t end);
/* 0, or the -errno of the first failed write to stdout. */
int print_failed(void);
/* Bytes that were written out since the start, and bytes that still wait in the buffer. */
uint64_t print_written(void);
size_t print_held(void);
/* A signal shall end writes to a stdout that takes nothing more: set `*seen` in the handler, which
 * must interrupt system calls. What a reader still takes is written; then writing fails with
 * -EINTR. */
void print_stop_on(const _Atomic int *seen);
/* Forgets a failure that was dealt with, and what is buffered. */
void print_forget(void);
/* Is stdout a terminal? Asked once. */
bool print_to_terminal(void);

/* To stderr, at once, as one write. The text brings its own newline. Escaped as by print_text(),
 * print_lines() and print_bytes() respectively. */
void print_error(const char *fmt, ...) PRINTF_LIKE(1, 2);
void print_error_lines(struct str lines);
void print_error_bytes(const void *data, size_t len);

/* Tests: collects stdout here instead of writing it (NULL: back to the descriptor); the same for
 * stderr. */
void print_capture(struct out *to_stdout, struct out *to_stderr);

#endif
