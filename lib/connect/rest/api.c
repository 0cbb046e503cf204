#include "connect/rest/api.h"

#include "base/text_list.h"
#include "base/utf8.h"
#include "base/version.h"
#include "connect/plugin.h"
#include "connect/rest/create_request.h"
#include "http/session.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define STARTING_MESSAGE "Worker is still starting up."
/* The only route that needs no herder. */
#define LIST_PLUGINS HERDER_OP_COUNT
/* Longer than a forwarded request waits for the herder, so that its message arrives. */
#define FORWARD_TIMEOUT_MS (HERDER_CALL_TIMEOUT_MS + 5000)

struct rest_route {
	const char *method;
	const char *pattern; /* N stands for a name, T for a task */
	enum herder_op op;
	enum rest_scope scope;
	bool has_body;
};

static const struct rest_route routes[] = {
	{"GET", "", HERDER_ROOT, .scope = REST_PUBLIC},
	{"GET", "health", HERDER_HEALTH, .scope = REST_PUBLIC},
	{"GET", "connectors", HERDER_LIST, .scope = REST_PUBLIC},
	{"POST", "connectors", HERDER_CREATE, .scope = REST_PUBLIC, .has_body = true},
	{"GET", "connectors/N", HERDER_INFO, .scope = REST_PUBLIC},
	{"DELETE", "connectors/N", HERDER_DELETE, .scope = REST_PUBLIC},
	{"GET", "connectors/N/config", HERDER_CONFIG, .scope = REST_PUBLIC},
	{"PUT", "connectors/N/config", HERDER_PUT_CONFIG, .scope = REST_PUBLIC, .has_body = true},
	{"PATCH", "connectors/N/config", HERDER_PATCH_CONFIG, .scope = REST_PUBLIC,
	 .has_body = true},
	{"GET", "connectors/N/status", HERDER_STATUS, .scope = REST_PUBLIC},
	{"POST", "connectors/N/restart", HERDER_RESTART, .scope = REST_PUBLIC},
	{"PUT", "connectors/N/pause", HERDER_PAUSE, .scope = REST_PUBLIC},
	{"PUT", "connectors/N/resume", HERDER_RESUME, .scope = REST_PUBLIC},
	{"PUT", "connectors/N/stop", HERDER_STOP, .scope = REST_PUBLIC},
	{"GET", "connectors/N/tasks", HERDER_TASKS, .scope = REST_PUBLIC},
	{"GET", "connectors/N/tasks/T/status", HERDER_TASK_STATUS, .scope = REST_PUBLIC},
	{"POST", "connectors/N/tasks/T/restart", HERDER_TASK_RESTART, .scope = REST_PUBLIC},
	{"GET", "connectors/N/topics", HERDER_TOPICS, .scope = REST_PUBLIC},
	{"PUT", "connectors/N/topics/reset", HERDER_RESET_TOPICS, .scope = REST_PUBLIC},
	{"GET", "connectors/N/offsets", HERDER_OFFSETS, .scope = REST_PUBLIC},
	{"PATCH", "connectors/N/offsets", HERDER_ALTER_OFFSETS, .scope = REST_PUBLIC,
	 .has_body = true},
	{"DELETE", "connectors/N/offsets", HERDER_RESET_OFFSETS, .scope = REST_PUBLIC},
	{"GET", "connector-plugins", LIST_PLUGINS, .scope = REST_PUBLIC},
	{"GET", "connector-plugins/N/config", HERDER_PLUGIN_CONFIG, .scope = REST_PUBLIC},
	{"PUT", "connector-plugins/N/config/validate", HERDER_VALIDATE, .scope = REST_PUBLIC,
	 .has_body = true},
	{"GET", "admin/loggers", HERDER_LOGGERS, .scope = REST_ADMIN},
	{"GET", "admin/loggers/N", HERDER_LOGGER, .scope = REST_ADMIN},
	{"PUT", "admin/loggers/N", HERDER_SET_LOGGER, .scope = REST_ADMIN, .has_body = true},
	{"POST", "connectors/N/tasks", HERDER_PUT_TASKS, .scope = REST_INTERNAL, .has_body = true},
	{"PUT", "connectors/N/fence", HERDER_FENCE, .scope = REST_INTERNAL},
};

/* ---- Responses ---------------------------------------------------------------------------- */

/* Borrows `body`, which may be NULL. */
static void call_respond(struct rest_call *call, int status, const json_t *body)
{
	char *text = body ? json_dumps(body, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;

	call->status = status;
	call->text = text ? arena_strdup(&call->arena, text) : NULL;
	free(text);
}

static void call_respond_error(struct rest_call *call, int status, const char *message)
{
	struct out text;
	json_t *body;

	out_init(&text, SIZE_MAX / 2);
	utf8_repair(&text, str_of(message));
	out_byte(&text, '\0');
	body = json_pack("{s:i, s:s}", "error_code", status, "message", (const char *)text.data);
	call_respond(call, status, body);
	json_decref(body);
	out_fini(&text);
}

bool rest_call_fail(struct rest_call *call, int status, const char *fmt, ...)
{
	char message[ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(message, sizeof(message), fmt, args);
	va_end(args);
	call_respond_error(call, status, message);
	return false;
}

void rest_call_fini(struct rest_call *call)
{
	arena_fini(&call->arena);
}

/* ---- Routes ------------------------------------------------------------------------------- */

static bool route_matches(struct rest_call *call, const char *pattern)
{
	const char *path = call->path;

	call->request = (struct herder_request){0};
	for (; *pattern; pattern++) {
		struct str segment = {path, strcspn(path, "/")};
		int64_t task;

		if (*pattern == 'N' && segment.len > 0) {
			call->request.name = http_percent_decode(&call->arena, segment);
			path += segment.len;
		} else if (*pattern == 'T' && connect_parse_long(segment, &task) &&
			   task >= INT32_MIN && task <= INT32_MAX) {
			call->request.task = (int32_t)task;
			path += segment.len;
		} else if (isupper((uint8_t)*pattern) || *path++ != *pattern) {
			return false;
		}
	}
	return !*path || strcmp(path, "/") == 0;
}

void rest_call_route(struct rest_call *call)
{
	const char *method = strcmp(call->method, "HEAD") == 0 ? "GET" : call->method;
	struct text_list allowed = text_list_of(&call->arena, ",");

	for (const struct rest_route *r = routes; r < routes + ARRAY_LEN(routes); r++) {
		if (!(r->scope & call->scopes) || !route_matches(call, r->pattern))
			continue;
		if (strcmp(method, r->method) == 0) {
			call->route = r;
			call->is_internal = r->scope == REST_INTERNAL;
			call->request.op = r->op;
			return;
		}
		text_list_add(&allowed, "%s", r->method);
	}
	if (allowed.count > 0) {
		text_list_add(&allowed, "OPTIONS");
		call->allowed_methods = allowed.text;
	}
}

/* The path of a route for this call, encoded anew: the client's may contain a '#'. */
static const char *call_path(struct rest_call *call, const char *pattern)
{
	struct out path;
	const char *text;

	out_init(&path, SIZE_MAX / 2);
	out_printf(&path, "/%s", call->path_prefix);
	for (; *pattern; pattern++) {
		if (*pattern == 'N')
			http_escape(&path, call->request.name);
		else if (*pattern == 'T')
			out_printf(&path, "%d", call->request.task);
		else
			out_byte(&path, (uint8_t)*pattern);
	}
	text = arena_strndup(&call->arena, (const char *)path.data, path.len);
	out_fini(&path);
	return text;
}

/* ---- Requests ----------------------------------------------------------------------------- */

/* Whether any occurrence of the parameter has this value, in any case. */
static bool call_parameter_is(const struct rest_call *call, const char *name, const char *wanted)
{
	for (unsigned i = 0;; i++) {
		const char *value = call->parameter(call->ctx, name, i);

		if (!value || strcasecmp(value, wanted) == 0)
			return value;
	}
}

static bool type_is_json(const char *type)
{
	size_t len = strcspn(type, "; \t");

	return len == strlen("application/json") && strncasecmp(type, "application/json", len) == 0;
}

/* Gives the body, or NULL after a response. */
static json_t *call_parse_body(struct rest_call *call)
{
	const char *type = call->header(call->ctx, "Content-Type");
	struct str text = call->body.len > 0 ? call->body : STR_LIT("");
	json_error_t why;
	json_t *body;

	if (type && !type_is_json(type)) {
		rest_call_fail(call, 415, "HTTP 415 Unsupported Media Type");
		return NULL;
	}
	if (text.len >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0)
		text = (struct str){text.data + 3, text.len - 3};
	/* Task configs may be those of a connector that only Apache's workers can run. */
	if (call->is_internal)
		body = json_loadb(text.data, text.len, JSON_ALLOW_NUL, &why);
	else if (call->request.op == HERDER_ALTER_OFFSETS)
		body = json_loadb(text.data, text.len, 0, &why);
	else
		body = create_json_parse(text, &why);
	if (!body)
		rest_call_fail(call, 400, "The request body is not valid JSON: %s",
			       json_error_describe(&why, &call->arena));
	return body;
}

/* A misspelled member must not count as absent, which would remove an offset or start a connector.
 * `known` ends with NULL. */
static bool call_check_members(struct rest_call *call, json_t *object, const char *const *known)
{
	const char *key;
	json_t *value;

	json_object_foreach(object, key, value)
	{
		const char *const *name = known;

		while (*name && strcmp(*name, key) != 0)
			name++;
		if (!*name)
			return rest_call_fail(call, 400, "Unrecognized field \"%s\"", key);
	}
	return true;
}

static bool call_check_offsets(struct rest_call *call, json_t *body)
{
	static const char *const members[] = {"partition", "offset", NULL};
	json_t *offsets = json_object_get(body, "offsets"), *change;
	size_t i;

	json_array_foreach(offsets, i, change)
	{
		if (!json_is_object(change))
			return rest_call_fail(call, 400, "Each offset must be a JSON object");
		if (!call_check_members(call, change, members))
			return false;
	}
	return true;
}

static bool call_prepare(struct rest_call *call, json_t *body)
{
	/* The last two admit the response to GET /connectors/NAME. */
	static const char *const create_members[] = {"name",  "config", "initial_state",
						     "tasks", "type",   NULL};
	struct herder_request *request = &call->request;
	struct create_request create;
	struct err err = {0};

	request->body = body;
	request->raw_body = call->body;
	request->signature = call->header(call->ctx, HERDER_SIGNATURE_HEADER);
	request->signature_algorithm = call->header(call->ctx, HERDER_ALGORITHM_HEADER);
	request->expands_status = call_parameter_is(call, "expand", "status");
	request->expands_info = call_parameter_is(call, "expand", "info");
	request->includes_tasks = call_parameter_is(call, "includeTasks", "true");
	request->is_only_failed = call_parameter_is(call, "onlyFailed", "true");
	request->is_cluster_scope = call_parameter_is(call, "scope", "cluster");
	if (request->name && !utf8_is_valid(str_of(request->name)))
		return rest_call_fail(call, 400, "The name in the URL is not valid UTF-8");
	if (request->op == HERDER_PUT_CONFIG && create_config_name(body, request->name, &err) < 0)
		return rest_call_fail(call, 400, "%s", err.text);
	if (request->op == HERDER_ALTER_OFFSETS)
		return call_check_offsets(call, body);
	if (request->op != HERDER_CREATE)
		return true;
	if (create_request_parse(&create, body, &call->arena, &err) < 0)
		return rest_call_fail(call, 400, "%s", err.text);
	request->name = create.name;
	request->body = create.config;
	request->initial_state = create.initial_state;
	return call_check_members(call, body, create_members);
}

static void call_list_plugins(struct rest_call *call)
{
	bool is_all = call->parameter(call->ctx, "connectorsOnly", 0) &&
		      !call_parameter_is(call, "connectorsOnly", "true");
	json_t *list = json_array();

	for (const struct plugin_type *type = plugin_types; type->name; type++) {
		if (!is_all && !(type->kind & (PLUGIN_SOURCE | PLUGIN_SINK)))
			continue;
		for (const struct plugin *const *p = plugins; *p; p++)
			if ((*p)->kinds & type->kind)
				json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "class",
								      (*p)->class_name, "type",
								      type->name, "version",
								      KAFKA_VERSION));
	}
	call_respond(call, 200, list);
	json_decref(list);
}

/* ---- Forwarding --------------------------------------------------------------------------- */

/* A request takes at most two hops, to the leader and on to the owner of a task: the first has
 * forward=true, the second forward=false. */
static void call_forward(struct rest_call *call, const char *url)
{
	static const char *const passed[] = {"Authorization", HERDER_SIGNATURE_HEADER,
					     HERDER_ALGORITHM_HEADER};
	const struct http_config config = {.service = &herder_http_service,
					   .is_direct = true,
					   .urls = url,
					   .stores = call->stores,
					   .timeout_ms = FORWARD_TIMEOUT_MS,
					   .is_interrupted = call->is_interrupted};
	struct http_field headers[ARRAY_LEN(passed) + 1] = {0};
	struct http_exchange x = {.method = call->route->method,
				  .body = call->body.len > 0 ? call->body : STR_NULL,
				  .headers = headers};
	struct http_session *http = NULL;
	struct err err = {0};

	for (size_t i = 0; i < ARRAY_LEN(passed); i++)
		headers[i] = (struct http_field){passed[i], call->header(call->ctx, passed[i])};
	x.path = arena_printf(&call->arena, "%s?forward=%s%s%s",
			      call_path(call, call->route->pattern),
			      call->parameter(call->ctx, "forward", 0) ? "false" : "true",
			      call->request.includes_tasks ? "&includeTasks=true" : "",
			      call->request.is_only_failed ? "&onlyFailed=true" : "");
	out_init(&x.response, HTTP_BODY_BYTES_MAX);
	if (http_session_new(&http, &config, &err) < 0 || http_session_send(http, &x, &err) < 0) {
		rest_call_fail(call, 500, "IO Error trying to forward REST request: %s", err.text);
	} else {
		call->status = (int)x.status;
		if (x.response.len > 0)
			call->text = arena_strndup(&call->arena, (const char *)x.response.data,
						   x.response.len);
	}
	out_fini(&x.response);
	http_session_free(http);
}

/* Takes the names and gives the response for an `expand` that selects nothing. */
static json_t *names_expand(json_t *names)
{
	json_t *expanded = json_object();

	for (size_t i = 0; i < json_array_size(names); i++)
		json_object_set_new(expanded, json_string_value(json_array_get(names, i)),
				    json_object());
	json_decref(names);
	return expanded;
}

static void call_herder(struct rest_call *call)
{
	bool may_forward = !call->parameter(call->ctx, "forward", 0) ||
			   call_parameter_is(call, "forward", "true");
	struct herder_reply reply;

	herder_call(call->herder, &call->request, &reply);
	if (call->request.op == HERDER_LIST && json_is_array(reply.body) &&
	    call->parameter(call->ctx, "expand", 0))
		reply.body = names_expand(reply.body);
	if (reply.forward_url && may_forward)
		call_forward(call, reply.forward_url);
	else if (reply.message && !reply.body)
		call_respond_error(call, reply.status, reply.message);
	else
		call_respond(call, reply.status, reply.body);
	herder_reply_fini(&reply);
	if (call->status == 201)
		call->location = call_path(call, "connectors/N");
}

void rest_call_run(struct rest_call *call)
{
	json_t *body;

	if (!call->route && !call->allowed_methods) {
		rest_call_fail(call, 404, "HTTP 404 Not Found");
	} else if (!call->route && strcmp(call->method, "OPTIONS") == 0) {
		call->status = 200;
	} else if (!call->route) {
		rest_call_fail(call, 405, "HTTP 405 Method Not Allowed");
	} else if (call->route->op == LIST_PLUGINS) {
		call_list_plugins(call);
	} else if (!call->herder && call->route->op == HERDER_HEALTH) {
		call->status = 503;
		call->text = "{\"status\":\"starting\",\"message\":\"" STARTING_MESSAGE "\"}";
	} else if (!call->herder) {
		rest_call_fail(call, 503, STARTING_MESSAGE);
	} else {
		body = call->route->has_body ? call_parse_body(call) : NULL;
		if (!call->status && call_prepare(call, body))
			call_herder(call);
		json_decref(body);
	}
}
