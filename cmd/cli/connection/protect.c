#include "cmd/cli/connection/protect.h"
#include "cmd/cli/connection/profile.h"
#include "cmd/cli/connection/settings.h"
#include "cmd/cli/terminal/confirm.h"

#include "base/redact.h"
#include "base/warning.h"
#include "client/config/librdkafka.h"
#include "client/guard/guard.h"
#include "cluster/proposal.h"
#include "http/session.h"
#include "output/print.h"

#include <stdlib.h>
#include <string.h>

/* The schema registry or Connect cluster of a protected profile. */
struct protected_service {
	const char *url_key, *urls;
	const struct protection *protection;
	struct protected_service *next;
};

static struct {
	const struct run *run;
	struct arena arena;
	struct protection *list;
	struct protected_service *services;
	bool has_profiles; /* they have been added to both lists */
	bool is_server;
	bool is_service_confirmed;
} protect;

int protect_check_value(const char *value, struct err *err)
{
	if (strcmp(value, "confirm") == 0 || strcmp(value, "read-only") == 0)
		return 0;
	return err_set(err, E_INVALID,
		       "protect=%s: must be confirm or read-only (protect= removes it)", value);
}

/* NULL if there is nothing to protect. */
static struct protection *protection_new(const char *profile, const char *servers,
					 const char *value)
{
	struct protection *p;

	if (getenv(READ_ONLY_VARIABLE))
		value = "read-only";
	if (!servers || !value || !*value)
		return NULL;
	p = arena_zalloc(&protect.arena, sizeof(*p));
	p->servers = arena_strdup(&protect.arena, servers);
	p->name = profile ? arena_printf(&protect.arena, "cluster %s (%s)", profile, servers)
			  : arena_printf(&protect.arena, "cluster %s", servers);
	/* A typo in the file must not remove the protection. */
	p->level = strcmp(value, "confirm") == 0 ? PROTECT_CONFIRM : PROTECT_READ_ONLY;
	p->is_confirmed = protect.is_server || (protect.run && protect.run->is_confirmed);
	return p;
}

static void protect_append(struct protection *p)
{
	struct protection **end = &protect.list;

	while (*end)
		end = &(*end)->next;
	*end = p;
}

void protect_add(const char *profile, const char *servers, const char *value)
{
	protect_append(protection_new(profile, servers, value));
}

/* Messages show the key, which the user must change if another cluster has the same id. */
static void protect_add_id(const char *profile, const char *cluster_id, const char *value)
{
	struct protection *p = protection_new(
		profile, arena_printf(&protect.arena, PROTECT_ID_KEY "=%s", cluster_id), value);

	if (!p)
		return;
	p->cluster_id = arena_strdup(&protect.arena, cluster_id);
	protect_append(p);
}

static void protect_add_service(const char *profile, const struct props *props, const char *url_key)
{
	const char *urls = props_get(props, url_key);
	struct protected_service service = {.url_key = url_key, .next = protect.services};

	if (!urls)
		return;
	service.urls = arena_strdup(&protect.arena, urls);
	service.protection = protection_new(profile, redact_urls(&protect.arena, urls),
					    props_get(props, PROTECT_KEY));
	protect.services = arena_memdup(&protect.arena, &service, sizeof(service));
}

static void protect_add_profile(const struct profiles *profiles, const char *name)
{
	struct props props;

	props_init(&props);
	if (profiles_read(profiles, name, &props, NULL) == 0 && props_get(&props, PROTECT_KEY)) {
		const char *value;

		librdkafka_translate(&props);
		value = props_get(&props, PROTECT_KEY);
		protect_add(name, props_get(&props, "bootstrap.servers"), value);
		protect_add(name, props_get(&props, "bootstrap.controllers"), value);
		protect_add_service(name, &props, "schema.registry.url");
		protect_add_service(name, &props, "connect.url");
		if (props_get(&props, PROTECT_ID_KEY))
			protect_add_id(name, props_get(&props, PROTECT_ID_KEY), value);
	}
	props_fini(&props);
}

static struct protection *protect_list(void)
{
	struct profiles *profiles;
	struct err err = {0};
	int rc;

	if (protect.has_profiles)
		return protect.list;
	protect.has_profiles = true;
	rc = profiles_open(&profiles, &err);
	if (rc == E_MALFORMED)
		warning(WARN_UNCHECKED, "cannot check for protected clusters: %s",
			err_message(&err));
	if (rc < 0)
		return protect.list;
	for (size_t i = 0; profiles_name(profiles, i); i++)
		protect_add_profile(profiles, profiles_name(profiles, i));
	profiles_free(profiles);
	return protect.list;
}

static _Noreturn void protect_exit(const char *message)
{
	(void)print_flush();
	print_error("%s: %s\n", protect.run->name, message);
	exit(protect.run->is_apache ? EXIT_FAILED : EXIT_DENIED);
}

static void protect_refused(const struct err *err)
{
	if (!protect.is_server)
		protect_exit(err_message(err));
}

static void protect_confirm(const struct protection *p, const struct losses *losses)
{
	int answer;

	(void)print_flush();
	print_error("On the protected %s, this will:\n", p->name);
	for (size_t i = 0; i < losses->count && i < LOSSES_SHOWN_MAX; i++)
		print_error("  %s\n", losses->lines[i]);
	if (losses->count > LOSSES_SHOWN_MAX)
		print_error("  and %zu more\n", losses->count - LOSSES_SHOWN_MAX);
	answer = confirm_on_terminal("Continue?");
	if (answer < 0)
		protect_exit("confirmation is required (protect=confirm): add --yes");
	if (answer == 0)
		protect_exit("cancelled");
}

/* ---- Services -------------------------------------------------------------------------------- */

static const struct protection *protection_stricter(const struct protection *a,
						    const struct protection *b)
{
	return !a || (b && b->level > a->level) ? b : a;
}

/* As for brokers, a protection goes with its settings to any address, but an address that an option
 * gives displaces a profile that is only the default. */
static const struct protection *protection_of_settings(const struct http_config *config)
{
	const struct cluster_args *args = config->settings;
	const struct settings *s = settings_of(args);
	const char *shown = redact_urls(&protect.arena, config->urls);
	const char *of_profile = props_get(&s->layers[SETTINGS_PROFILE], PROTECT_KEY);

	if (config->has_url_option && !args->profile)
		of_profile = NULL;
	return protection_stricter(protection_new(s->profile, shown, of_profile),
				   protection_new(NULL, shown, settings_own(s, PROTECT_KEY)));
}

/* A server's threads only read here: their sessions have no settings, and protect_serve() has
 * loaded the profiles. */
static int protect_service(const struct http_config *config, const char *change, bool is_loss,
			   struct err *err)
{
	const struct protection *p = config->settings ? protection_of_settings(config) : NULL;

	protect_list();
	for (const struct protected_service *s = protect.services; s; s = s->next)
		if (strcmp(s->url_key, config->service->url_key) == 0 &&
		    http_urls_overlap(s->urls, config->urls))
			p = protection_stricter(p, s->protection);
	if (p && p->level == PROTECT_READ_ONLY) {
		struct err refusal = {0};

		if (!change)
			return E_AUTH;
		err_set(&refusal, E_AUTH, GUARD_REFUSAL, p->name, change);
		protect_refused(&refusal);
		return err_set(err, refusal.code, "%s", refusal.text);
	}
	if (p && is_loss && !p->is_confirmed && !protect.is_service_confirmed) {
		protect_confirm(p, &(struct losses){.lines = {change}, .count = 1});
		protect.is_service_confirmed = true;
	}
	return 0;
}

bool protect_service_is_confirmed(void)
{
	return protect.is_service_confirmed;
}

/* ---- The run --------------------------------------------------------------------------------- */

void protect_start(const struct run *run)
{
	static const struct guard_ops ops = {
		.list = protect_list,
		.refused = protect_refused,
		.find_losses = proposal_find_losses,
		.confirm = protect_confirm,
	};

	protect.run = run;
	arena_init(&protect.arena);
	guard_install(&ops);
	http_session_set_guard(protect_service);
}

void protect_stop(void)
{
	guard_install(NULL);
	http_session_set_guard(NULL);
	arena_fini(&protect.arena);
	memset(&protect, 0, sizeof(protect));
}

void protect_serve(void)
{
	protect.is_server = true;
	for (struct protection *p = protect_list(); p; p = p->next)
		p->is_confirmed = true;
}
