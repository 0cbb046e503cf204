/* The HTTP port: /metrics for Prometheus, /healthz (the process answers), /readyz (clients are
 * served). Its own thread asks the shards one after the other. The port opens before the shards
 * run, so nothing but atomics may be read until the node is ready. */
#include "server/server_int.h"

#include "base/mem.h"
#include "base/say.h"
#include "exporter/scrape.h"
#include "net/http_port.h"
#include "wire/compress.h"

#include <stdio.h>

#define SAY_PLACE "broker/http"

#define METRICS_BYTES_MAX (256 * 1024 * 1024)
#define PACK_BYTES_MIN 4096

struct http {
	struct server *server;
	struct http_port port;
	struct scraper *scraper; /* NULL: nobody has looked at /metrics yet */
};

/* ---- HTTP ----------------------------------------------------------------------------------- */

static unsigned http_not_ready(struct out *out)
{
	out_text(out, "not ready\n");
	return MHD_HTTP_SERVICE_UNAVAILABLE;
}

static unsigned http_page(struct http *h, const char *url, struct out *out)
{
	bool has_started = atomic_load(&h->server->is_ready);

	if (strcmp(url, "/metrics") == 0) {
		if (!has_started)
			return http_not_ready(out);
		if (!h->scraper)
			h->scraper = server_scraper_new(h->server);
		scraper_run(h->scraper, out);
		return MHD_HTTP_OK;
	}
	if (strcmp(url, "/healthz") == 0) {
		out_text(out, "ok\n");
		return MHD_HTTP_OK;
	}
	if (strcmp(url, "/readyz") == 0) {
		if (!has_started || atomic_load(&h->server->state) != SERVER_RUNNING)
			return http_not_ready(out);
		out_text(out, "ready\n");
		return MHD_HTTP_OK;
	}
	out_text(out, "kavka has /metrics, /healthz and /readyz here\n");
	return MHD_HTTP_NOT_FOUND;
}

/* The lines of many partitions are much alike, and far smaller packed. False: they are not. */
static bool http_pack(const struct http *h, struct MHD_Connection *connection, struct out *out)
{
	const char *accepted = h->port.lib.MHD_lookup_connection_value(connection, MHD_HEADER_KIND,
								       "Accept-Encoding");
	struct compressor *compressor;
	struct out packed;
	bool is_packed;

	if (!accepted || !strstr(accepted, "gzip") || out->len < PACK_BYTES_MIN)
		return false;
	out_init(&packed, METRICS_BYTES_MAX);
	compressor = compressor_new();
	is_packed =
		compress_bytes(compressor, COMPRESSION_GZIP, 1, out->data, out->len, &packed) == 0;
	compressor_free(compressor);
	out_fini(is_packed ? out : &packed);
	if (is_packed)
		*out = packed;
	return is_packed;
}

static enum MHD_Result http_answer(void *ctx, struct MHD_Connection *connection, const char *url,
				   const char *method, const char *version UNUSED,
				   const char *upload UNUSED, size_t *upload_size, void **state)
{
	static int seen;
	struct http *h = ctx;
	struct MHD_Response *response;
	enum MHD_Result result;
	unsigned status = MHD_HTTP_METHOD_NOT_ALLOWED;
	bool is_packed;
	struct out out;

	/* The first call has the headers only; a body, if any, is ignored. */
	if (!*state || *upload_size > 0) {
		*state = &seen;
		*upload_size = 0;
		return MHD_YES;
	}
	out_init(&out, METRICS_BYTES_MAX);
	if (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0)
		status = http_page(h, url, &out);
	is_packed = http_pack(h, connection, &out);
	response = h->port.lib.MHD_create_response_from_buffer(out.len, out.data,
							       MHD_RESPMEM_MUST_FREE);
	if (!response) {
		out_fini(&out);
		return MHD_NO;
	}
	h->port.lib.MHD_add_response_header(response, "Content-Type", "text/plain; version=0.0.4");
	if (is_packed)
		h->port.lib.MHD_add_response_header(response, "Content-Encoding", "gzip");
	result = h->port.lib.MHD_queue_response(connection, status, response);
	h->port.lib.MHD_destroy_response(response);
	return result;
}

int http_start(struct http **out, struct server *server, const char *listen, struct err *err)
{
	struct http *h = xcalloc(1, sizeof(*h));
	int rc;

	h->server = server;
	rc = http_port_open(&h->port, listen, MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_AUTO,
			    http_answer, h, NULL, err);
	if (rc < 0) {
		free(h);
		return err_add(err, rc, "--metrics %s", listen);
	}
	say_info("metrics on http://%s%s/metrics", listen[0] == ':' ? "localhost" : "", listen);
	*out = h;
	return 0;
}

void http_stop(struct http *h)
{
	if (!h)
		return;
	http_port_close(&h->port);
	scraper_free(h->scraper);
	free(h);
}
