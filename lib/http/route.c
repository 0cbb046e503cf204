#include "http/route.h"

#include "base/text_list.h"

/* Whether `path` matches. On the way, sets `value` to the parameter `name`, unless that is NULL. */
static bool pattern_matches(const char *pattern, const char *path, const char *name,
			    struct str *value)
{
	while (*pattern) {
		if (*pattern != '{') {
			if (*pattern++ != *path++)
				return false;
			continue;
		}

		struct str parameter = {pattern + 1, strcspn(pattern + 1, "}")};
		struct str segment = {path, strcspn(path, "/")};

		if (segment.len == 0)
			return false;
		if (name && str_is(parameter, name))
			*value = segment;
		pattern += parameter.len + strlen("{}");
		path += segment.len;
	}
	return !*path || strcmp(path, "/") == 0;
}

struct http_match http_route_find(const struct http_routes *routes, const char *method,
				  const char *path, struct arena *arena)
{
	struct text_list allowed = text_list_of(arena, ", ");

	if (strcmp(method, "HEAD") == 0)
		method = "GET";
	for (size_t i = 0; i < routes->count; i++) {
		const void *row = (const char *)routes->rows + i * routes->row_size;
		const struct http_route *route = row;

		if (!pattern_matches(route->pattern, path, NULL, NULL))
			continue;
		if (routes->applies && !routes->applies(row, routes->ctx))
			continue;
		if (strcmp(route->method, method) == 0)
			return (struct http_match){.row = row};
		text_list_add(&allowed, "%s", route->method);
		if (strcmp(route->method, "GET") == 0)
			text_list_add(&allowed, "HEAD");
	}
	return (struct http_match){.allowed_methods = allowed.count > 0 ? allowed.text : NULL};
}

struct str http_route_parameter(const struct http_route *route, const char *path, const char *name)
{
	struct str value = STR_NULL;
	bool matches = pattern_matches(route->pattern, path, name, &value);

	assert(matches);
	return value;
}
