#include "base/utf8_locale.h"

#include <pthread.h>

static locale_t locale;

static void utf8_locale_load(void)
{
	locale = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL);
	if (!locale)
		locale = newlocale(LC_CTYPE_MASK, "en_US.UTF-8", NULL);
}

locale_t utf8_locale(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, utf8_locale_load);
	return locale;
}
