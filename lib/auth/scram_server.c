/* The server side of SCRAM. scram.c shows the messages; each is parsed exactly as by Apache Kafka's
 * patterns (ScramMessages.java). */
#include "auth/sasl_int.h"

#include "base/openssl.h"
#include "base/rng.h"
#include "wire/base64.h"

#include <string.h>

#define ITERATIONS_MIN 4096
#define NONCE_BYTES 18
/* The server keeps several copies of the first message before the client has proven anything. */
#define FIRST_MESSAGE_BYTES_MAX 4096

/* ---- Parts of messages ----------------------------------------------------------------------- */

static bool scram_text_is(enum scram_text kind, struct str s)
{
	for (size_t i = 0; i < s.len; i++) {
		unsigned char c = (unsigned char)s.data[i];

		if (c == 0 || c > 0x7f)
			return false;
		if (kind == SCRAM_PRINTABLE && (c < 0x21 || c == 0x7f))
			return false;
		if (kind == SCRAM_NAME && c == '=' &&
		    (s.len - i < 3 ||
		     (memcmp(s.data + i, "=2C", 3) != 0 && memcmp(s.data + i, "=3D", 3) != 0)))
			return false;
	}
	return s.len > 0;
}

bool scram_take(struct str *message, const char *prefix, enum scram_text kind, struct str *value)
{
	size_t len = strlen(prefix);
	const char *comma;

	if (message->len < len || memcmp(message->data, prefix, len) != 0)
		return false;
	value->data = message->data + len;
	comma = memchr(value->data, ',', message->len - len);
	value->len = comma ? (size_t)(comma - value->data) : message->len - len;
	if (!scram_text_is(kind, *value))
		return false;
	message->data += len + value->len;
	message->len -= len + value->len;
	return true;
}

/* Parses any number of ",name=value". The tokenauth extension sets *is_token. */
static bool scram_extensions(struct str message, bool *is_token)
{
	while (message.len) {
		const char *equals = memchr(message.data, '=', message.len);
		size_t name_len = equals ? (size_t)(equals - message.data) : 0;
		struct str value, name = {message.data + 1, name_len ? name_len - 1 : 0};

		if (message.data[0] != ',' || name.len == 0)
			return false;
		for (size_t i = 0; i < name.len; i++)
			if ((name.data[i] | 32) < 'a' || (name.data[i] | 32) > 'z')
				return false;
		message.data += name_len;
		message.len -= name_len;
		if (!scram_take(&message, "=", SCRAM_VALUE, &value))
			return false;
		if (str_is(name, "tokenauth"))
			*is_token = str_is_nocase(value, "true");
	}
	return true;
}

static struct str scram_name(struct arena *arena, struct str text)
{
	char *name = arena_alloc(arena, text.len + 1);
	size_t len = 0;

	for (size_t i = 0; i < text.len; i++) {
		name[len++] = text.data[i];
		if (text.data[i] != '=')
			continue;
		name[len - 1] = text.data[i + 1] == '2' ? ',' : '=';
		i += 2;
	}
	name[len] = '\0';
	return (struct str){name, len};
}

/* ---- The exchange ---------------------------------------------------------------------------- */

/* n,[a=authzid],[m=reserved,]n=user,r=nonce[,name=value]... */
static int scram_server_first(struct sasl_server *s, struct str message, struct out *token,
			      struct err *err)
{
	struct str authzid = STR_NULL, ignored, name, nonce, user, bare;
	struct scram_credential *c = &s->scram.credential;
	const struct sasl_secrets *secrets = s->secrets;
	bool is_token = false;

	if (message.len > FIRST_MESSAGE_BYTES_MAX)
		return err_set(err, E_MALFORMED,
			       "SCRAM client first message of %zu bytes, %d are allowed",
			       message.len, FIRST_MESSAGE_BYTES_MAX);
	if (message.len < 3 || memcmp(message.data, "n,", 2) != 0)
		goto malformed;
	message = (struct str){message.data + 2, message.len - 2};
	if (message.data[0] != ',' && !scram_take(&message, "a=", SCRAM_NAME, &authzid))
		goto malformed;
	if (message.len == 0)
		goto malformed;
	bare = (struct str){message.data + 1, message.len - 1};
	(void)scram_take(&message, ",m=", SCRAM_VALUE, &ignored);
	if (!scram_take(&message, ",n=", SCRAM_NAME, &name) ||
	    !scram_take(&message, ",r=", SCRAM_PRINTABLE, &nonce) ||
	    !scram_extensions(message, &is_token))
		goto malformed;
	user = scram_name(&s->arena, name);
	if (!secrets->scram(secrets->ctx, s->mechanism, user, is_token, c))
		return err_set(err, E_MALFORMED, "%s",
			       is_token ? "Token Authentication failed: Invalid tokenId"
					: "Authentication failed: Invalid user credentials");
	if (authzid.len && !str_eq(authzid, user))
		return err_set(err, E_AUTH,
			       "Authentication failed: Client requested an authorization id that "
			       "is different from username");
	if (c->iterations < ITERATIONS_MIN)
		return err_set(err, E_MALFORMED, "Iterations %d is less than the minimum %d",
			       c->iterations, ITERATIONS_MIN);
	s->identity = (struct sasl_identity){
		.user = str_dup(&s->arena, is_token ? c->owner : user).data,
		.is_token = is_token,
		.expires_ms = c->expires_ms,
	};
	c->stored_key.data = arena_memdup(&s->arena, c->stored_key.data, c->stored_key.len);
	c->server_key.data = arena_memdup(&s->arena, c->server_key.data, c->server_key.len);
	if (!s->scram.nonce) {
		uint8_t random[NONCE_BYTES];

		rng_system(random, sizeof(random));
		s->scram.nonce = base64_encode(&s->arena, random, sizeof(random), NULL);
	}
	s->scram.client_nonce = str_dup(&s->arena, nonce).data;
	s->scram.nonce = arena_printf(&s->arena, "%s%s", s->scram.client_nonce, s->scram.nonce);
	s->scram.server_first = arena_printf(
		&s->arena, "r=%s,s=%s,i=%d", s->scram.nonce,
		base64_encode(&s->arena, c->salt.data, c->salt.len, NULL), c->iterations);
	s->scram.client_first_bare = str_dup(&s->arena, bare).data;
	out_text(token, s->scram.server_first);
	return 0;
malformed:
	return err_set(err, E_MALFORMED, "Invalid SCRAM client first message format");
}

/* Recovers ClientKey from the proof, and checks that its digest is StoredKey (RFC 5802). */
static bool scram_proof_is_right(struct sasl_server *s, const EVP_MD *md, struct slice proof,
				 const char *signed_text)
{
	struct slice stored = s->scram.credential.stored_key;
	uint8_t client_key[SCRAM_DIGEST_MAX], digest[SCRAM_DIGEST_MAX];
	size_t len = (size_t)EVP_MD_get_size(md);

	if (proof.len != len || stored.len != len)
		return false;
	scram_hmac(md, stored.data, (unsigned)len, signed_text, strlen(signed_text), client_key);
	for (size_t i = 0; i < len; i++)
		client_key[i] ^= proof.data[i];
	return EVP_Digest(client_key, len, digest, NULL, md, NULL) == 1 &&
	       CRYPTO_memcmp(digest, stored.data, len) == 0;
}

/* Before 2.6.1, librdkafka repeats its own part in front. The proof still covers the server's fresh
 * part, so it cannot be replayed. */
static bool scram_nonce_is_right(struct sasl_server *s, struct str nonce)
{
	const char *repeated =
		arena_printf(&s->arena, "%s%s", s->scram.client_nonce, s->scram.nonce);

	return str_is(nonce, s->scram.nonce) || str_is(nonce, repeated);
}

/* c=channel,r=nonce[,name=value]...,p=proof */
static int scram_server_final(struct sasl_server *s, struct str message, struct out *token,
			      struct err *err)
{
	const EVP_MD *md = scram_digest(s->mechanism);
	struct scram_credential *c = &s->scram.credential;
	struct str channel, nonce, proof_text, all = message;
	struct slice channel_bytes, proof;
	uint8_t signature[SCRAM_DIGEST_MAX];
	size_t proof_at = message.len;
	const char *text;
	bool ignored;

	while (proof_at > 0 && message.data[proof_at - 1] != ',')
		proof_at--;
	if (proof_at < 2)
		goto malformed;
	proof_text = (struct str){all.data + proof_at, all.len - proof_at};
	message.len = proof_at - 1;
	if (!scram_take(&message, "c=", SCRAM_VALUE, &channel) ||
	    !scram_take(&message, ",r=", SCRAM_PRINTABLE, &nonce) ||
	    !scram_extensions(message, &ignored) ||
	    base64_decode(&s->arena, channel, &channel_bytes) < 0 || proof_text.len < 2 ||
	    memcmp(proof_text.data, "p=", 2) != 0 ||
	    base64_decode(&s->arena, (struct str){proof_text.data + 2, proof_text.len - 2},
			  &proof) < 0)
		goto malformed;
	if (!scram_nonce_is_right(s, nonce))
		return err_set(err, E_MALFORMED,
			       "Invalid client nonce in the final client message.");
	text = arena_printf(&s->arena, "%s,%s,%.*s", s->scram.client_first_bare,
			    s->scram.server_first, (int)(proof_at - 1), all.data);
	if (!scram_proof_is_right(s, md, proof, text))
		return err_set(err, E_MALFORMED, "Invalid client credentials");
	scram_hmac(md, c->server_key.data, (unsigned)c->server_key.len, text, strlen(text),
		   signature);
	out_printf(token, "v=%s",
		   base64_encode(&s->arena, signature, (size_t)EVP_MD_get_size(md), NULL));
	s->is_done = true;
	return 0;
malformed:
	return err_set(err, E_MALFORMED, "Invalid SCRAM client final message format");
}

int scram_server_step(struct sasl_server *s, struct str message, struct out *token, struct err *err)
{
	if (!s->scram.server_first)
		return scram_server_first(s, message, token, err);
	return scram_server_final(s, message, token, err);
}
