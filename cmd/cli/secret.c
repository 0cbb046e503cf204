#include "cmd/cli/secret.h"

#include "cmd/cli/command.h"
#include "cmd/cli/connection/setting_keys.h"
#include "cmd/cli/terminal/shell_words.h"

#include "base/redact.h"
#include "client/config/librdkafka.h"

#include <string.h>

#define SETTING_OPTIONS "-X --command-property --producer-property --consumer-property"
#define URL_OPTIONS "--registry --schema-registry --connect"
#define PASSWORD_VERBS "create add new alter update edit modify set patch"

static bool is_one_of(const char *words, const char *word)
{
	return word_in(words, word, strlen(word));
}

static bool has_url_with_login(const char *text)
{
	for (const char *url = strstr(text, "://"); url; url = strstr(url, "://")) {
		url += strlen("://");
		if (url[strcspn(url, "@/ ")] == '@')
			return true;
	}
	return false;
}

static bool pair_is_secret(struct arena *a, const char *option, const char *pair, const char *value)
{
	const char *key = arena_strndup(a, pair, (size_t)(value - 1 - pair));
	bool is_setting = is_one_of(SETTING_OPTIONS, option) || setting_is_of_service(key) ||
			  client_config_find(librdkafka_kafka_key(key)) >= 0;

	if (is_setting && strcmp(setting_redact(key, value, a), value) != 0)
		return true;
	/* Pairs may be nested, as in SCRAM-SHA-256=[password=...]. */
	return setting_names_secret(arena_strndup(a, pair, (size_t)(strrchr(pair, '=') - pair))) ||
	       has_url_with_login(value);
}

const char *secret_in_word(struct arena *a, const char *option, const char *word)
{
	const char *name_end = word + strcspn(word, "=:");

	if (setting_names_secret(option) && !strstr(option, "-file"))
		return word;
	/* Before pairs, because a password in base64 may end in '='. */
	if (is_one_of(URL_OPTIONS, option) || strncmp(name_end, "://", strlen("://")) == 0)
		return strcmp(redact_urls(a, word), word) != 0 ? word : NULL;
	if (*name_end == '=')
		return pair_is_secret(a, option, word, name_end + 1) ? name_end + 1 : NULL;
	return has_url_with_login(word) || (strchr(word, '=') && setting_names_secret(word)) ? word
											     : NULL;
}

/* `users create NAME -p PASSWORD`, and the guess `users create NAME PASSWORD`. */
static bool words_set_password(const struct shell_words *w)
{
	bool has_noun = false, has_verb = false;
	unsigned rest_count = 0;

	for (unsigned i = 0; i < w->count; i++) {
		if (has_noun && strncmp(w->items[i], "-p", 2) == 0)
			return true;
		rest_count += has_noun && has_verb;
		has_noun |= is_one_of("user users", w->items[i]);
		has_verb |= is_one_of(PASSWORD_VERBS, w->items[i]);
	}
	return rest_count > 1;
}

static bool words_have_secret(struct arena *a, const struct shell_words *w)
{
	const char *operand_of = "", *option = "";
	bool is_of_tokens = false;

	for (unsigned i = 0; i < w->count; i++) {
		const char *word = w->items[i];

		if (strncmp(word, "--", 2) == 0 && strchr(word, '=')) {
			option = arena_strndup(a, word, strcspn(word, "="));
			word += strlen(option) + 1;
		}
		if (secret_in_word(a, option, word))
			return true;
		if (is_one_of("profile profiles context contexts ctx", word))
			operand_of = "--command-property";
		if (is_of_tokens && is_one_of("renew expire", word))
			operand_of = "--hmac";
		is_of_tokens |= strstr(word, "token") != NULL;
		option = *word == '-' ? word : operand_of;
	}
	return words_set_password(w);
}

bool secret_in_line(const char *line)
{
	bool has_secret = setting_mentions_secret(line) || has_url_with_login(line);
	struct arena a;

	arena_init(&a);
	while (!has_secret && *line) {
		const struct shell_words words = shell_words_split(&a, line);

		has_secret = words_have_secret(&a, &words);
		line = words.end + strspn(words.end, "|&");
		arena_reset(&a);
	}
	arena_fini(&a);
	return has_secret;
}
