#include "auth/web.h"

#include "base/curl.h"
#include "base/mem.h"
#include "base/text_file.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static size_t web_received(char *data, size_t size, size_t count, void *ctx)
{
	struct out *out = ctx;

	out_bytes(out, data, size * count);
	return out->failed ? 0 : size * count;
}

static int web_file(const char *path, struct out *out, struct err *err)
{
	size_t len;
	char *text;
	int rc = text_file_read(path, out->max, &text, &len);

	if (rc < 0)
		return err_set(err, rc, "%s: %s", path, err_text(rc));
	out_bytes(out, text, len);
	explicit_bzero(text, len);
	free(text);
	return 0;
}

static int web_explain(const struct web_request *r, CURLcode rc, long status, const char *why,
		       struct err *err)
{
	if (rc == CURLE_WRITE_ERROR)
		return err_set(err, E_TOO_LARGE, "%s: the answer is too long", r->url);
	if (rc != CURLE_OK)
		return err_set(err, E_UNREACHABLE, "%s: %s", r->url, why);
	if ((status == 401 || status == 403) && !r->user)
		return err_set(err, E_AUTH, "%s: access denied (HTTP %ld)", r->url, status);
	if (status == 401 || status == 403)
		return err_set(err, E_AUTH, "%s: refuses this user and password (HTTP %ld)", r->url,
			       status);
	return err_set(err, E_INVALID, "%s: HTTP %ld", r->url, status);
}

static void web_set_blob(const struct curl_library *lib, CURL *curl, CURLoption option,
			 const char *text)
{
	struct curl_blob blob = {(void *)(uintptr_t)text, strlen(text), CURL_BLOB_COPY};

	lib->curl_easy_setopt(curl, option, &blob);
}

void web_set_stores(const struct curl_library *lib, void *curl, const struct tls_pem *stores)
{
	if (stores->trusted) {
		lib->curl_easy_setopt(curl, CURLOPT_CAINFO, NULL);
		lib->curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
		web_set_blob(lib, curl, CURLOPT_CAINFO_BLOB, stores->trusted);
	}
	if (stores->key) {
		web_set_blob(lib, curl, CURLOPT_SSLCERT_BLOB, stores->chain);
		web_set_blob(lib, curl, CURLOPT_SSLKEY_BLOB, stores->key);
	}
}

static const char *web_jaas_option(const void *jaas, const char *name)
{
	return jaas_option(jaas, str_of(name));
}

static int web_secure(const struct curl_library *lib, CURL *curl, const struct web_request *r,
		      struct err *err)
{
	struct tls_options options;
	struct tls_pem stores;
	struct arena arena;
	int rc;

	if (!r->jaas || strncasecmp(r->url, "https:", 6) != 0)
		return 0;
	options = tls_options_of_stores(web_jaas_option, r->jaas);
	arena_init(&arena);
	rc = tls_export_pem(&options, &arena, &stores, err);
	if (rc == 0)
		web_set_stores(lib, curl, &stores);
	arena_fini(&arena);
	return rc;
}

static struct curl_slist *web_headers(const struct curl_library *lib, const struct web_request *r)
{
	char *line = xasprintf("Accept: %s", r->accept ? r->accept : "application/json");
	struct curl_slist *list = lib->curl_slist_append(NULL, line);

	free(line);
	for (const struct web_field *f = r->headers; f && f->name; f++) {
		if (!f->value)
			continue;
		/* A line break would start another header. */
		line = xasprintf("%s: %.*s", f->name, (int)strcspn(f->value, "\r\n"), f->value);
		list = lib->curl_slist_append(list, line);
		free(line);
	}
	return list;
}

int web_ask(const struct web_request *r, struct out *out, struct err *err)
{
	const struct curl_library *lib;
	char why[CURL_ERROR_SIZE] = "";
	struct curl_slist *headers;
	long status = 0;
	CURLcode rc;
	CURL *curl;
	int secured;

	if (strncasecmp(r->url, "file://", 7) == 0)
		return web_file(r->url + 7, out, err);
	if (strncasecmp(r->url, "file:/", 6) == 0)
		return web_file(r->url + 5, out, err);
	lib = curl_load(err);
	if (!lib)
		return E_NOT_FOUND;
	curl = lib->curl_easy_init();
	if (!curl)
		return err_set(err, E_UNSUPPORTED, "libcurl does not start");
	secured = web_secure(lib, curl, r, err);
	if (secured < 0) {
		lib->curl_easy_cleanup(curl);
		return secured;
	}
	headers = web_headers(lib, r);
	lib->curl_easy_setopt(curl, CURLOPT_URL, r->url);
	lib->curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
	lib->curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	lib->curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)WEB_TIMEOUT_MS);
	lib->curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)WEB_CONNECT_MS);
	lib->curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why);
	lib->curl_easy_setopt(curl, CURLOPT_USERAGENT, "kavka/" KAVKA_VERSION);
	lib->curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
	lib->curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, web_received);
	lib->curl_easy_setopt(curl, CURLOPT_WRITEDATA, out);
	if (r->user) {
		lib->curl_easy_setopt(curl, CURLOPT_HTTPAUTH, (long)CURLAUTH_BASIC);
		lib->curl_easy_setopt(curl, CURLOPT_USERPWD, r->user);
	}
	if (r->method)
		lib->curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, r->method);
	if (r->bypasses_proxy)
		lib->curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
	if (r->skips_host_check)
		lib->curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
	if (r->form)
		lib->curl_easy_setopt(curl, CURLOPT_POSTFIELDS, r->form);
	rc = lib->curl_easy_perform(curl);
	if (rc == CURLE_OK)
		lib->curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
	lib->curl_slist_free_all(headers);
	lib->curl_easy_cleanup(curl);
	if (rc == CURLE_OK && status == 200)
		return 0;
	return web_explain(r, rc, status, why[0] ? why : lib->curl_easy_strerror(rc), err);
}

int web_text(const struct web_request *r, struct arena *arena, const char **body, struct err *err)
{
	struct out out;

	out_init(&out, WEB_TEXT_BYTES_MAX);

	int rc = web_ask(r, &out, err);

	*body = out.len ? arena_strndup(arena, (const char *)out.data, out.len) : "";
	out_fini(&out);
	return rc;
}

char *web_percent_encode(const char *text, const char *unreserved, struct arena *arena)
{
	struct text_list encoded = text_list_of(arena, "");

	for (const unsigned char *c = (const unsigned char *)text; *c; c++) {
		if ((isascii(*c) && isalnum(*c)) || strchr(unreserved, *c))
			text_list_add(&encoded, "%c", *c);
		else
			text_list_add(&encoded, "%%%02X", *c);
	}
	return encoded.text;
}

char *web_form_encode(const char *text, struct arena *arena)
{
	char *encoded = web_percent_encode(text, "-._* ", arena);

	for (char *c = encoded; *c; c++)
		if (*c == ' ')
			*c = '+';
	return encoded;
}

void web_form_add(struct text_list *form, const char *name, const char *value)
{
	if (value)
		text_list_add(form, "%s=%s", name, web_form_encode(value, form->arena));
}
