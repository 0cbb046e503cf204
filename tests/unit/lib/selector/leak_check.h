/* Exempts the known leaks of libjq from LeakSanitizer. */
#ifndef KAVKA_TESTS_LEAK_CHECK_H
#define KAVKA_TESTS_LEAK_CHECK_H

#include "base/check.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

/* What is allocated while it is off is never reported. Calls come in pairs. */
static inline void leak_check_set(bool is_on UNUSED)
{
#ifdef __SANITIZE_ADDRESS__
	if (is_on)
		__lsan_enable();
	else
		__lsan_disable();
#endif
}

#endif
