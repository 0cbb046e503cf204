/* A UTF-8 locale for uselocale(), whatever locale the user has. Any thread. */
#ifndef KAVKA_BASE_UTF8_LOCALE_H
#define KAVKA_BASE_UTF8_LOCALE_H

#include "base/os/thread_locale.h"

/* Only its LC_CTYPE differs from the C locale. It is never freed. NULL if the system has none. */
locale_t utf8_locale(void);

#endif
