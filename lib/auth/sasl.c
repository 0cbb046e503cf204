#include "auth/sasl_int.h"

#include "auth/jaas.h"
#include "auth/kerberos.h"
#include "base/mem.h"
#include "base/openssl.h"
#include "base/os/libc.h"

#include <string.h>
#include <strings.h>

static int plain_step(struct sasl_client *s, struct slice server, struct out *token,
		      struct err *err);

static const struct sasl_kind kinds[] = {
	{"PLAIN", plain_step, plain_server_step},
	{"SCRAM-SHA-256", scram_step, scram_server_step},
	{"SCRAM-SHA-512", scram_step, scram_server_step},
	{"OAUTHBEARER", oauth_step, oauth_server_step},
	{"GSSAPI", gssapi_step, gssapi_server_step},
	{SASL_MSK_IAM, msk_step, NULL},
};

const struct sasl_kind *sasl_kind(const char *mechanism)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (strcmp(kinds[i].name, mechanism) == 0)
			return &kinds[i];
	return NULL;
}

bool sasl_is_known(const char *mechanism)
{
	return sasl_kind(mechanism) != NULL;
}

int sasl_login_read(struct sasl_login *out, const char *mechanism, const char *jaas_line,
		    struct arena *arena, struct err *err)
{
	struct jaas *jaas = arena_zalloc(arena, sizeof(*jaas));
	const char *is_token;
	int rc = jaas_parse(jaas_line, arena, jaas, err);

	if (rc < 0)
		return rc;
	if (strcmp(mechanism, "OAUTHBEARER") == 0) {
		*out = (struct sasl_login){.mechanism = mechanism, .user = "", .password = ""};
		return bearer_unsecured(&out->bearer, jaas, arena, err);
	}
	if (strcmp(mechanism, "GSSAPI") == 0) {
		*out = (struct sasl_login){.mechanism = mechanism, .user = "", .password = ""};
		return kerberos_login_read(&out->kerberos, jaas, arena, err);
	}
	is_token = jaas_option(jaas, STR_LIT("tokenauth"));
	*out = (struct sasl_login){
		.mechanism = mechanism,
		.user = jaas_option(jaas, STR_LIT("username")),
		.password = jaas_option(jaas, STR_LIT("password")),
		.is_token = is_token && strcasecmp(is_token, "true") == 0,
	};
	if (!out->user || !out->password)
		return err_set(err, E_INVALID, "sasl.jaas.config has no username or password");
	return 0;
}

static int plain_step(struct sasl_client *s, struct slice server UNUSED, struct out *token,
		      struct err *err UNUSED)
{
	if (s->step++ > 0) {
		s->is_done = true;
		return 0;
	}
	out_byte(token, '\0');
	out_text(token, s->user);
	out_byte(token, '\0');
	out_text(token, s->password);
	return 0;
}

int sasl_client_new(struct sasl_client **out, const struct sasl_login *login, const char *host,
		    struct err *err)
{
	const struct sasl_kind *kind = sasl_kind(login->mechanism);
	struct sasl_client *s;
	int rc = scram_is(login->mechanism) ? openssl_load(err) : 0;

	if (rc < 0)
		return rc;
	if (login->kerberos && !gssapi_load(err))
		return E_NOT_FOUND;
	if (!kind || (kind->client == msk_step && !login->aws))
		return err_set(err, E_UNSUPPORTED, "SASL mechanism %s is not supported",
			       login->mechanism);
	s = xcalloc(1, sizeof(*s));
	s->mechanism = xstrdup(login->mechanism);
	s->user = xstrdup(login->user);
	s->password = xstrdup(login->password);
	s->is_token = login->is_token;
	s->bearer = login->bearer;
	s->aws = login->aws;
	s->host = xstrdup(host);
	s->kind = kind;
	if (login->kerberos)
		gssapi_client_init(s, login->kerberos, host);
	*out = s;
	return 0;
}

void sasl_client_free(struct sasl_client *s)
{
	if (!s)
		return;
	explicit_bzero(s->password, strlen(s->password));
	free(s->mechanism);
	free(s->user);
	free(s->password);
	free(s->host);
	scram_fini(&s->scram);
	gssapi_client_fini(s);
	free(s);
}

bool sasl_client_is_done(const struct sasl_client *s)
{
	return s->is_done;
}

bool sasl_client_waits(const struct sasl_client *s)
{
	return s->gssapi != NULL;
}

const char *sasl_client_remedy(const struct sasl_client *s)
{
	return s->remedy;
}

int sasl_client_step(struct sasl_client *s, struct slice server, struct out *token,
		     struct err *err)
{
	assert(!s->is_done);
	return s->kind->client(s, server, token, err);
}
