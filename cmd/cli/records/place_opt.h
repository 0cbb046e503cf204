/* Parses the positions and times (range/place.h) in the options of all commands. Under Apache's
 * names, a time without a zone is UTC and a number is milliseconds, as in Apache's tools. */
#ifndef KAVKA_CMD_CLI_RECORDS_PLACE_OPT_H
#define KAVKA_CMD_CLI_RECORDS_PLACE_OPT_H

#include "cmd/cli/command.h"

#include "range/place.h"

enum place_opt_flag {
	PLACE_OPT_TIME = 1, /* only times, so a bare number is one too */
	PLACE_OPT_ANY = 2,  /* also PLACE_STORED and PLACE_STOP_TIME */
};

/* Parses the value of --`option`. A NULL `text` leaves *out unchanged. 0 or E_USAGE. */
MUST_USE int place_opt_parse(const struct run *run, const char *option, const char *text,
			     unsigned flags, struct place *out, struct err *err);
/* The same for --until, given the range's start. Beside --since, ten or thirteen digits are a
 * time. */
MUST_USE int place_opt_parse_until(const struct run *run, const char *text, unsigned flags,
				   struct place from, struct place *out, struct err *err);
/* The same for a timestamp, which is negative before 1970. */
MUST_USE int place_opt_parse_time(const struct run *run, const char *option, const char *text,
				  int64_t *time_ms, struct err *err);

/* PARTITION@OFFSET, as the console shows it. */
struct address {
	int32_t partition;
	int64_t offset;
};

bool address_parse(const char *text, struct address *out);

#endif
