#include "output/redact.h"

#include <string.h>

const char *redact_urls(struct arena *a, const char *urls)
{
	char *rest = arena_strdup(a, urls);
	const char *shown = "";

	while (rest) {
		const char *url = strsep(&rest, ","), *scheme_end = strstr(url, "://");
		const char *user = scheme_end ? scheme_end + 3 : url, *at = strrchr(user, '@');

		if (at && *user != '/') {
			const char *colon = memchr(user, ':', (size_t)(at - user));

			url = arena_printf(a, "%.*s" REDACTED "%s",
					   (int)((colon ? colon + 1 : user) - url), url, at);
		}
		shown = arena_printf(a, "%s%s%s", shown, url, rest ? "," : "");
	}
	return shown;
}
