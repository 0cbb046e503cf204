/* Log lines in the format of Apache's tools. */
#ifndef KAVKA_OUTPUT_NOTICE_LOG_H
#define KAVKA_OUTPUT_NOTICE_LOG_H

#include "base/check.h"

/* Writes "[2026-08-22 17:34:22,123] LEVEL TEXT (CLASS)" to stderr. */
void notice_log(const char *level, const char *class_name, const char *fmt, ...) PRINTF_LIKE(3, 4);

#endif
