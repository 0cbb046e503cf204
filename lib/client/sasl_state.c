#include "client/sasl_state.h"

#include "client/client_int.h"

bool client_sasl_uses(const struct client *c, struct str user, struct str mechanism)
{
	const struct sasl_login *login = &c->peers.login;

	return login->mechanism && login->user && !login->is_token &&
	       str_is(mechanism, login->mechanism) && str_is(user, login->user);
}

const char *client_sasl_offered(const struct client *c)
{
	return c->peers.sasl_offered;
}
