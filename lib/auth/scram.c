/* SCRAM, the client's side:
 *	C: n,,n=USER,r=NONCE[,tokenauth=true]
 *	S: r=NONCE+MORE,s=SALT,i=ITERATIONS
 *	C: c=biws,r=NONCE+MORE,p=PROOF
 *	S: v=SIGNATURE	or	e=ERROR */
#include "auth/sasl_int.h"

#include "base/mem.h"
#include "base/rng.h"
#include "wire/base64.h"

#include <stdio.h>

#define ITERATIONS_MIN 4096
/* A server that asks for more would keep us busy for minutes. */
#define ITERATIONS_MAX 10000000
#define NONCE_BYTES 18

void scram_fini(struct scram *scram)
{
	free(scram->nonce);
	free(scram->first_bare);
}

void scram_set_nonce(struct sasl_client *s, char *nonce)
{
	free(s->scram.nonce);
	s->scram.nonce = nonce;
}

bool scram_is(const char *mechanism)
{
	return strcmp(mechanism, "SCRAM-SHA-256") == 0 || strcmp(mechanism, "SCRAM-SHA-512") == 0;
}

const EVP_MD *scram_digest(const char *mechanism)
{
	return strcmp(mechanism, "SCRAM-SHA-256") == 0 ? EVP_sha256() : EVP_sha512();
}

static void scram_first(struct sasl_client *s, struct out *token)
{
	struct out bare;

	if (!s->scram.nonce) {
		uint8_t random[NONCE_BYTES];
		char text[NONCE_BYTES * 2];

		rng_system(random, sizeof(random));
		EVP_EncodeBlock((unsigned char *)text, random, sizeof(random));
		s->scram.nonce = xstrdup(text);
	}
	out_init(&bare, 1 << 20);
	out_text(&bare, "n=");
	for (const char *at = s->user; *at; at++) {
		if (*at == ',')
			out_text(&bare, "=2C");
		else if (*at == '=')
			out_text(&bare, "=3D");
		else
			out_byte(&bare, (uint8_t)*at);
	}
	out_printf(&bare, ",r=%s%s", s->scram.nonce, s->is_token ? ",tokenauth=true" : "");
	s->scram.first_bare = xstrndup((char *)bare.data, bare.len);
	out_fini(&bare);
	out_text(token, "n,,");
	out_text(token, s->scram.first_bare);
}

/* The value of `key=` in a message of parts with commas; in `arena`, NULL if missing. */
static char *scram_part(struct arena *arena, struct slice message, char key)
{
	const char *at = (const char *)message.data, *end = at + message.len;

	while (at < end) {
		const char *comma = memchr(at, ',', (size_t)(end - at));
		const char *stop = comma ? comma : end;

		if (stop - at >= 2 && at[0] == key && at[1] == '=')
			return arena_strndup(arena, at + 2, (size_t)(stop - at - 2));
		at = stop + 1;
	}
	return NULL;
}

void scram_hmac(const EVP_MD *md, const uint8_t *key, unsigned key_len, const char *text,
		size_t len, uint8_t *out)
{
	unsigned out_len;

	HMAC(md, key, (int)key_len, (const unsigned char *)text, len, out, &out_len);
}

int scram_salted_password(const char *mechanism, const char *password, struct slice salt,
			  int iterations, uint8_t out[SCRAM_DIGEST_MAX], size_t *len,
			  struct err *err)
{
	const EVP_MD *md = scram_digest(mechanism);

	if (!scram_is(mechanism))
		return err_set(err, E_UNSUPPORTED, "unknown SCRAM mechanism %s", mechanism);
	*len = (size_t)EVP_MD_size(md);
	if (PKCS5_PBKDF2_HMAC(password, (int)strlen(password), salt.data, (int)salt.len, iterations,
			      md, (int)*len, out) != 1)
		return err_set(err, E_INVALID, "the password cannot be hashed");
	return 0;
}

void scram_keys(const char *mechanism, const uint8_t salted[SCRAM_DIGEST_MAX],
		uint8_t stored_key[SCRAM_DIGEST_MAX], uint8_t server_key[SCRAM_DIGEST_MAX])
{
	const EVP_MD *md = scram_digest(mechanism);
	unsigned len = (unsigned)EVP_MD_size(md);
	uint8_t client_key[SCRAM_DIGEST_MAX];

	scram_hmac(md, salted, len, "Client Key", 10, client_key);
	EVP_Digest(client_key, len, stored_key, NULL, md, NULL);
	scram_hmac(md, salted, len, "Server Key", 10, server_key);
}

/* Appends the final message; remembers what the server must answer. */
static int scram_final(struct sasl_client *s, struct arena *arena, struct slice server,
		       struct out *token, struct err *err)
{
	const EVP_MD *md = scram_digest(s->mechanism);
	unsigned len = (unsigned)EVP_MD_size(md);
	char *nonce = scram_part(arena, server, 'r');
	char *salt_text = scram_part(arena, server, 's');
	char *count_text = scram_part(arena, server, 'i');
	uint8_t salted[64], client_key[64], stored_key[64], signature[64], server_key[64];
	char proof[128];
	char *without_proof, *message;
	struct slice salt;
	long count;

	if (!nonce || !salt_text || !count_text ||
	    strncmp(nonce, s->scram.nonce, strlen(s->scram.nonce)) != 0)
		return err_set(err, E_MALFORMED, "SCRAM: invalid server-first-message");
	count = strtol(count_text, NULL, 10);
	if (base64_decode(arena, str_of(salt_text), &salt) < 0 || salt.len == 0 ||
	    count < ITERATIONS_MIN || count > ITERATIONS_MAX)
		return err_set(err, E_MALFORMED,
			       "SCRAM: invalid salt or iteration count from the server (%s)",
			       count_text);
	without_proof = arena_printf(arena, "c=biws,r=%s", nonce);
	message = arena_printf(arena, "%s,%.*s,%s", s->scram.first_bare, (int)server.len,
			       (const char *)server.data, without_proof);
	if (PKCS5_PBKDF2_HMAC(s->password, (int)strlen(s->password), salt.data, (int)salt.len,
			      (int)count, md, (int)len, salted) != 1)
		return err_set(err, E_AUTH, "SCRAM: the password cannot be hashed");
	scram_hmac(md, salted, len, "Client Key", 10, client_key);
	EVP_Digest(client_key, len, stored_key, NULL, md, NULL);
	scram_hmac(md, stored_key, len, message, strlen(message), signature);
	for (unsigned i = 0; i < len; i++)
		client_key[i] ^= signature[i];
	scram_hmac(md, salted, len, "Server Key", 10, server_key);
	scram_hmac(md, server_key, len, message, strlen(message), s->scram.server_signature);
	s->scram.digest_len = len;
	EVP_EncodeBlock((unsigned char *)proof, client_key, (int)len);
	out_printf(token, "%s,p=%s", without_proof, proof);
	return 0;
}

static int scram_verify(struct sasl_client *s, struct arena *arena, struct slice server,
			struct err *err)
{
	char *error = scram_part(arena, server, 'e');
	char *text = scram_part(arena, server, 'v');
	struct slice signature;

	if (error)
		return err_set(err, E_AUTH, "the broker rejected the credentials: %s", error);
	if (!text)
		return err_set(err, E_MALFORMED, "SCRAM: invalid server-final-message");
	if (base64_decode(arena, str_of(text), &signature) < 0 ||
	    signature.len != s->scram.digest_len ||
	    CRYPTO_memcmp(signature.data, s->scram.server_signature, s->scram.digest_len) != 0)
		return err_set(err, E_AUTH, "SCRAM: invalid server signature");
	s->is_done = true;
	return 0;
}

int scram_step(struct sasl_client *s, struct slice server, struct out *token, struct err *err)
{
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	switch (s->step++) {
	case 0: scram_first(s, token); break;
	case 1: rc = scram_final(s, &arena, server, token, err); break;
	default: rc = scram_verify(s, &arena, server, err); break;
	}
	arena_fini(&arena);
	return rc;
}
