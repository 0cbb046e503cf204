/* Route tables: from a request's method and path to a row. Pure.
 *
 *	static const struct row {
 *		struct http_route route;	// comes first
 *		handler_fn *handler;
 *	} rows[] = {
 *		{{"GET", "/subjects/{subject}"}, subject_get},
 *	};
 *
 *	match = http_route_find(&(struct http_routes){HTTP_ROWS(rows)}, method, path, arena);
 *
 * A {parameter} matches one segment that is not empty. Paths are matched while they are still
 * percent-encoded, since a name may contain a slash. A trailing slash is ignored, and a route for
 * GET also serves HEAD. */
#ifndef KAVKA_HTTP_ROUTE_H
#define KAVKA_HTTP_ROUTE_H

#include "base/buf.h"

struct http_route {
	const char *method, *pattern;
};

struct http_routes {
	const void *rows;
	size_t count, row_size;
	/* Called for rows whose pattern matches; false hides the row. NULL: all apply. */
	bool (*applies)(const void *row, void *ctx);
	void *ctx;
};

#define HTTP_ROWS(table) .rows = (table), .count = ARRAY_LEN(table), .row_size = sizeof((table)[0])

struct http_match {
	const void *row; /* the first that matches, or NULL */
	/* Without a row: the path's methods as for the Allow header of status 405, or NULL if the
	 * path is unknown. In the arena. */
	const char *allowed_methods;
};

struct http_match http_route_find(const struct http_routes *routes, const char *method,
				  const char *path, struct arena *arena);

/* The segment that stands for {`name`} in a path that matches the route, still percent-encoded.
 * Null if the pattern has no such parameter. */
struct str http_route_parameter(const struct http_route *route, const char *path, const char *name);

#endif
