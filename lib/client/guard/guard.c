/* Finds the protection that applies to a client, and allows or refuses its calls. */
#include "client/client_int.h"
#include "client/guard/guard_int.h"

#include <stdarg.h>
#include <stdio.h>

static const struct guard_ops *guard_ops;

void guard_install(const struct guard_ops *ops)
{
	guard_ops = ops;
}

static struct protection *guard_list(void)
{
	return guard_ops ? guard_ops->list() : NULL;
}

void losses_add(struct losses *l, const char *fmt, ...)
{
	char line[ERR_TEXT_MAX];
	va_list args;

	if (l->count < LOSSES_SHOWN_MAX) {
		va_start(args, fmt);
		vsnprintf(line, sizeof(line), fmt, args);
		va_end(args);
		l->lines[l->count] = arena_strdup(&l->arena, line);
	}
	l->count++;
}

/* ---- Which protection applies ---------------------------------------------------------------- */

/* The strictest that has ever applied; NULL: none. */
static struct protection *guard_find(struct client *c)
{
	if (c->guard_version == c->meta.version + 1)
		return c->protection;
	c->guard_version = c->meta.version + 1;
	for (struct protection *p = guard_list(); p; p = p->next)
		if ((!c->protection || p->level > c->protection->level) && guard_matches(c, p))
			c->protection = p;
	return c->protection;
}

/* Whether only the metadata can still show that the cluster is protected. */
static bool guard_needs_brokers(struct client *c)
{
	return !guard_find(c) && !c->meta.is_known && guard_list();
}

bool guard_is_read_only(struct client *c)
{
	return guard_find(c) && c->protection->level == PROTECT_READ_ONLY;
}

static bool guard_needs_confirmation(struct client *c)
{
	return guard_find(c) && c->protection->level == PROTECT_CONFIRM &&
	       !c->protection->is_confirmed;
}

bool guard_is_active(struct client *c)
{
	return guard_is_read_only(c) || guard_needs_confirmation(c);
}

void guard_add_warning(struct client *c)
{
	if (guard_needs_confirmation(c))
		c->protection->has_warning = true;
}

bool guard_may_ask(struct client *c, const struct call *call)
{
	if (effect_of(c, call) == EFFECT_NONE || !guard_needs_confirmation(c))
		return false;
	return effect_of(c, call) == EFFECT_LOSS || c->protection->has_warning;
}

bool guard_allows_creation(struct client *c)
{
	if (client_config_role(c->cfg) == CLIENT_PRODUCER && guard_check_producer(c, NULL) < 0)
		return false;
	return !guard_needs_brokers(c) && !guard_is_read_only(c);
}

bool guard_allows_auto_commit(struct client *c)
{
	return !effect_group_is_private(c->cfg) || !guard_is_read_only(c);
}

bool guard_awaits_brokers(struct client *c, const struct call *call)
{
	return effect_of(c, call) != EFFECT_NONE && guard_needs_brokers(c);
}

/* ---- The decision ---------------------------------------------------------------------------- */

static int guard_refuse(struct client *c, const char *change, struct err *err)
{
	struct err why = {0};

	err_set(&why, E_AUTH, GUARD_REFUSAL, c->protection->name, change);
	guard_ops->refused(&why);
	return err_set(err, E_AUTH, "%s", why.text);
}

static int guard_refuse_call(struct client *c, const struct call *call, struct err *err)
{
	const char *group = client_config_str(c->cfg, CC_GROUP_ID);
	const struct api *api = api_by_key(call->api_key);
	char change[ERR_TEXT_MAX / 2];

	if (call->api_key == API_METADATA)
		snprintf(change, sizeof(change), "send Metadata that may create topics");
	else if (client_config_role(c->cfg) == CLIENT_CONSUMER && call->prepare && group)
		snprintf(change, sizeof(change), "consume in group %s (%s)", group, api->name);
	else
		snprintf(change, sizeof(change), "send %s", api->name);
	return guard_refuse(c, change, err);
}

static void guard_confirm(struct client *c, const struct losses *losses)
{
	if (losses->count == 0)
		return;
	guard_ops->confirm(c->protection, losses);
	c->protection->is_confirmed = true;
}

static int guard_decide(struct client *c, struct call *calls, size_t count, bool may_wait,
			struct err *err)
{
	struct losses losses = {0};
	size_t first = 0;

	while (first < count && effect_of(c, &calls[first]) == EFFECT_NONE)
		first++;
	if (first == count)
		return 0;
	if (may_wait && guard_needs_brokers(c)) {
		int rc = client_refresh_wait(c, err);

		if (rc < 0)
			return rc;
	}
	if (guard_is_read_only(c))
		return guard_refuse_call(c, &calls[first], err);
	if (!guard_needs_confirmation(c))
		return 0;
	arena_init(&losses.arena);

	struct call **suspects = arena_array(&losses.arena, count, sizeof(struct call *));
	size_t suspect_count = 0;

	for (size_t i = first; i < count; i++)
		if (effect_of(c, &calls[i]) == EFFECT_LOSS)
			suspects[suspect_count++] = &calls[i];
	guard_ops->find_losses(&losses, c, suspects, suspect_count, may_wait);
	if (losses.count == 0 && c->protection->has_warning) {
		/* This answer covers neither a later loss nor a later warning. */
		losses_add(&losses, "make the change despite the warnings above");
		guard_ops->confirm(c->protection, &losses);
		c->protection->has_warning = false;
	} else {
		guard_confirm(c, &losses);
	}
	arena_fini(&losses.arena);
	return 0;
}

int guard_check(struct client *c, struct call *calls, size_t count, struct err *err)
{
	return guard_decide(c, calls, count, true, err);
}

int guard_check_now(struct client *c, struct call *call, struct err *err)
{
	return guard_decide(c, call, 1, false, err);
}

int guard_announce(struct client *c, const char *change, bool is_loss, struct err *err)
{
	int rc = guard_needs_brokers(c) ? client_refresh_wait(c, err) : 0;

	if (rc < 0)
		return rc;
	if (guard_is_read_only(c))
		return guard_refuse(c, change, err);
	if (is_loss && guard_needs_confirmation(c))
		guard_confirm(c, &(struct losses){.lines = {change}, .count = 1});
	return 0;
}

int guard_check_producer(struct client *c, struct err *err)
{
	return guard_is_read_only(c) ? guard_refuse(c, "produce records", err) : 0;
}
