#include "cmd/cli/grace.h"

#define GRACE_STEP_MS 1000

static void grace_fire(struct timer *t)
{
	struct grace *g = CONTAINER_OF(t, struct grace, timer);

	g->is_over = true;
	client_interrupt(g->client);
	if (g->other)
		client_interrupt(g->other);
	client_timer_start(g->client, t, GRACE_STEP_MS);
}

void grace_start(struct grace *g, struct client *client, struct client *other)
{
	if (g->client)
		return;
	*g = (struct grace){.timer.fire = grace_fire, .client = client, .other = other};
	client_timer_start(client, &g->timer, GRACE_MS);
}

void grace_stop(struct grace *g)
{
	if (g->client)
		client_timer_stop(g->client, &g->timer);
}
