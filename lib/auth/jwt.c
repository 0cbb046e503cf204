#include "auth/jwt.h"

#include "base/openssl.h"
#include "wire/base64.h"

#include <stdlib.h>
#include <string.h>

#define SIGNATURE_BYTES_MAX 2048 /* of an RSA key of 16384 bits */

static void swap_digits(char *text, size_t len, const char *from, const char *to)
{
	for (size_t i = 0; i < len; i++)
		for (int d = 0; d < 2; d++)
			if (text[i] == from[d]) {
				text[i] = to[d];
				break;
			}
}

int base64url_decode(struct arena *arena, struct str text, struct slice *out)
{
	char *copy = arena_strndup(arena, text.len ? text.data : "", text.len);

	if (text.len && (memchr(copy, '+', text.len) || memchr(copy, '/', text.len)))
		return E_MALFORMED;
	swap_digits(copy, text.len, "-_", "+/");
	return base64_decode(arena, (struct str){copy, text.len}, out);
}

char *base64url_encode(struct arena *arena, struct str bytes)
{
	size_t len;
	char *encoded = base64_encode(arena, bytes.data, bytes.len, &len);

	while (len > 0 && encoded[len - 1] == '=')
		len--;
	encoded[len] = '\0';
	swap_digits(encoded, len, "+/", "-_");
	return encoded;
}

/* An object out of one part. */
static int part_parse(struct arena *arena, struct str part, json_t **out)
{
	struct slice text;

	if (base64url_decode(arena, part, &text) < 0)
		return E_MALFORMED;
	*out = json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL);
	return json_is_object(*out) ? 0 : E_MALFORMED;
}

int jwt_parse(struct jwt *out, struct str token, struct arena *arena, struct err *err)
{
	struct str parts[3], rest = token;
	size_t count = 0;
	const char *dot;

	*out = (struct jwt){0};
	if (token.len > JWT_BYTES_MAX)
		return err_set(err, E_MALFORMED, "a token of %zu bytes", token.len);
	do {
		dot = rest.len ? memchr(rest.data, '.', rest.len) : NULL;
		if (count < ARRAY_LEN(parts))
			parts[count] =
				(struct str){rest.data, dot ? (size_t)(dot - rest.data) : rest.len};
		if (dot)
			rest = (struct str){dot + 1, (size_t)(rest.data + rest.len - dot - 1)};
	} while (++count < 4 && dot);
	if (count != 3)
		return err_set(err, E_MALFORMED, "the token is not a JWT of three parts");
	if (part_parse(arena, parts[0], &out->header) < 0 ||
	    part_parse(arena, parts[1], &out->claims) < 0 ||
	    base64url_decode(arena, parts[2], &out->signature) < 0) {
		jwt_fini(out);
		return err_set(err, E_MALFORMED, "the token is not base64-encoded JSON");
	}
	out->signed_part = (struct str){token.data, (size_t)(parts[2].data - token.data) - 1};
	return 0;
}

void jwt_fini(struct jwt *jwt)
{
	json_decref(jwt->header);
	json_decref(jwt->claims);
	*jwt = (struct jwt){0};
}

static const char *part_encode(const json_t *object, struct arena *arena)
{
	char *text = json_dumps(object, JSON_COMPACT);
	const char *part;

	assert(text);
	part = base64url_encode(arena, str_of(text));
	free(text);
	return part;
}

char *jwt_signed_part(const json_t *header, const json_t *claims, struct arena *arena)
{
	return arena_printf(arena, "%s.%s", part_encode(header, arena), part_encode(claims, arena));
}

char *jwt_unsigned(const json_t *claims, struct arena *arena)
{
	json_t *header = json_pack("{ss}", "alg", "none");
	char *token = arena_printf(arena, "%s.", jwt_signed_part(header, claims, arena));

	json_decref(header);
	return token;
}

int jwt_sign_rs256(const json_t *claims, const char *key_pem, const char *key_id,
		   struct arena *arena, const char **token, struct err *err)
{
	int rc = openssl_load(err);

	if (rc < 0)
		return rc;

	json_t *header = json_pack("{ss ss ss*}", "alg", "RS256", "typ", "JWT", "kid", key_id);
	const char *part = jwt_signed_part(header, claims, arena);
	BIO *pem = BIO_new_mem_buf(key_pem, -1);
	/* The empty passphrase keeps OpenSSL from prompting for one. */
	EVP_PKEY *key = PEM_read_bio_PrivateKey(pem, NULL, NULL, "");
	EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	uint8_t signature[SIGNATURE_BYTES_MAX];
	size_t len = sizeof(signature);

	if (key && EVP_DigestSignInit(ctx, NULL, EVP_sha256(), NULL, key) == 1 &&
	    EVP_DigestSign(ctx, signature, &len, (const uint8_t *)part, strlen(part)) == 1)
		*token =
			arena_printf(arena, "%s.%s", part,
				     base64url_encode(arena, (struct str){(char *)signature, len}));
	else
		rc = err_set(err, E_INVALID, "the private key is not an RSA key in PEM format");
	ERR_clear_error();
	EVP_MD_CTX_free(ctx);
	EVP_PKEY_free(key);
	BIO_free(pem);
	json_decref(header);
	return rc;
}
