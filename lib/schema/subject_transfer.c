/* A link joins a subject of the source to one of the target. Advancing it registers the versions
 * after the newest that the target has. A referenced subject is advanced only to the referenced
 * version, which is older than its referrer, so subjects that refer to each other keep their order.
 *
 * A registry refuses a reference to a soft-deleted version. So versions are deleted at the end of a
 * call, referrers first. */
#include "schema/subject_transfer.h"

#include "base/affix.h"
#include "base/mem.h"
#include "base/warning.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#define REFERENCE_DEPTH_MAX 32
/* States the number of its version, which may be another in the target. */
#define VERSION_PROPERTY "confluent:version"

enum link_state {
	LINK_UNKNOWN,
	LINK_EXISTING, /* the target had the subject */
	LINK_MISSING,
	LINK_CREATED,
};

struct link {
	struct map_node node;
	const char *source, *target; /* `source` is "" for a schema that travels alone */
	enum link_state state;
	json_t *live_versions; /* of the source, as last listed; NULL: unknown */
	/* These two are the source's numbers. */
	int visited_version; /* link_advance() has dealt with all up to it */
	int newest_version;  /* that the target is known to have */
	int added_version;   /* the target's number of the last that this link has registered */
	bool has_tried_level;
	bool owns_level; /* nobody had configured the target's subject */
	bool has_draft;  /* a dry transfer would have added a version */
};

struct deletion {
	struct deletion *next;
	const char *subject;
	int version;
};

struct subject_transfer {
	struct subject_transfer_options options;
	struct arena arena;
	struct map links;

	/* of one call */
	struct arena scratch;
	json_t *references; /* object: the target's version for each that is resolved */
	struct deletion *deletions;
	unsigned depth;
};

static int version_find(struct subject_transfer *t, struct link *link, const struct schema *schema,
			bool with_metadata, struct transferred *out, struct err *err);
static int version_add(struct subject_transfer *t, struct link *link, const struct schema *schema,
		       int version, struct transferred *out, struct err *err);
static int link_advance(struct subject_transfer *t, struct link *link, int needed_version,
			int last_version, struct err *err);

struct subject_transfer *subject_transfer_new(const struct subject_transfer_options *options)
{
	struct subject_transfer *t = xcalloc(1, sizeof(*t));

	t->options = *options;
	t->references = json_object();
	arena_init(&t->arena);
	arena_init(&t->scratch);
	map_init(&t->links);
	return t;
}

void subject_transfer_free(struct subject_transfer *t)
{
	struct link *link;

	if (!t)
		return;
	MAP_FOREACH (&t->links, link, struct link, node)
		json_decref(link->live_versions);
	map_fini(&t->links);
	json_decref(t->references);
	arena_fini(&t->scratch);
	arena_fini(&t->arena);
	free(t);
}

/* ---- Requests -------------------------------------------------------------------------------- */

static bool is_transient(int rc)
{
	return rc == E_UNREACHABLE || rc == E_TIMEOUT || rc == E_INTERRUPTED;
}

/* For a step that the transfer can do without: a refusal is no error. */
static int ignore_refusal(int rc, struct err *err)
{
	if (is_transient(rc))
		return rc;
	*err = (struct err){0};
	return 0;
}

static const char *path_of(struct subject_transfer *t, const char *resource, const char *subject,
			   const char *rest)
{
	struct out path;

	out_init(&path, SIZE_MAX / 2);
	out_text(&path, resource);
	http_escape(&path, subject);
	out_text(&path, rest);

	const char *text = arena_strndup(&t->scratch, (const char *)path.data, path.len);

	out_fini(&path);
	return text;
}

/* Gives the version numbers, which ascend; none if the subject does not exist. */
static int versions_list(struct subject_transfer *t, struct schemas *registry, const char *subject,
			 bool with_deleted, json_t **out, struct err *err)
{
	const char *rest = with_deleted ? "/versions?deleted=true" : "/versions";
	int rc = schemas_call(registry, "GET", path_of(t, "/subjects/", subject, rest), NULL, out,
			      err);

	if (rc != E_NOT_FOUND)
		return rc;
	*err = (struct err){0};
	*out = json_array();
	return 0;
}

static int versions_at(const json_t *versions, size_t index)
{
	return (int)json_integer_value(json_array_get(versions, index));
}

/* ---- Compatibility levels -------------------------------------------------------------------- */

static int level_get(struct subject_transfer *t, struct schemas *registry, const char *subject,
		     const char *query, const char **out, struct err *err)
{
	json_t *config = NULL;
	int rc = schemas_call(registry, "GET", path_of(t, "/config/", subject, query), NULL,
			      &config, err);
	const char *level = json_string_value(json_object_get(config, "compatibilityLevel"));

	*out = level ? arena_strdup(&t->scratch, level) : NULL;
	json_decref(config);
	if (rc == 0 && !level)
		return err_set(err, E_NOT_FOUND, "no compatibility level");
	return rc;
}

static int level_get_effective(struct subject_transfer *t, struct schemas *registry,
			       const char *subject, const char **out, struct err *err)
{
	return level_get(t, registry, subject, "?defaultToGlobal=true", out, err);
}

static int level_put(struct subject_transfer *t, const struct link *link, const char *level,
		     struct err *err)
{
	json_t *body = json_pack("{s:s}", "compatibility", level), *response = NULL;
	int rc = schemas_call(t->options.target, "PUT", path_of(t, "/config/", link->target, ""),
			      body, &response, err);

	json_decref(response);
	json_decref(body);
	return rc;
}

/* Before the first version of a new subject. A level that was set for it in advance stays. */
static int level_transfer(struct subject_transfer *t, struct link *link, struct err *err)
{
	const char *wanted = NULL, *actual = NULL;
	int rc = level_get(t, t->options.target, link->target, "", &actual, err);

	if (rc != E_NOT_FOUND)
		return ignore_refusal(rc, err);
	*err = (struct err){0};
	rc = level_get_effective(t, t->options.source, link->source, &wanted, err);
	if (rc == 0)
		rc = level_get_effective(t, t->options.target, link->target, &actual, err);
	if (rc < 0)
		return ignore_refusal(rc, err);
	if (wanted && actual && strcmp(wanted, actual) != 0)
		rc = level_put(t, link, wanted, err);
	link->owns_level = rc == 0;
	if (rc < 0 && !is_transient(rc))
		t->options.note(
			t->options.ctx,
			arena_printf(&t->scratch,
				     "cannot give subject %s the compatibility level %s: %s",
				     link->target, wanted, err_message(err)));
	return ignore_refusal(rc, err);
}

/* ---- Versions -------------------------------------------------------------------------------- */

static struct link *link_of(struct subject_transfer *t, const char *source, const char *target)
{
	const char *key = arena_printf(&t->scratch, "%s\n%s", source, target);
	struct map_node *node = map_get(&t->links, key, strlen(key));

	if (node)
		return CONTAINER_OF(node, struct link, node);

	struct link *link = arena_zalloc(&t->arena, sizeof(*link));

	link->source = arena_strdup(&t->arena, source);
	link->target = arena_strdup(&t->arena, target);
	map_put(&t->links, &link->node, arena_strdup(&t->arena, key), strlen(key));
	return link;
}

/* Whether the source is known to have soft-deleted the version. */
static bool link_has_deleted(const struct link *link, int version)
{
	for (size_t i = 0; i < json_array_size(link->live_versions); i++)
		if (versions_at(link->live_versions, i) == version)
			return false;
	return link->live_versions != NULL;
}

/* Rewrites one reference of `referrer`, which travels by `parent`. */
static int reference_translate(struct subject_transfer *t, struct link *parent,
			       const struct schema *referrer, json_t *item, bool registers,
			       struct err *err)
{
	const int version = (int)json_integer_value(json_object_get(item, "version"));
	const struct schema *schema;
	int rc = schemas_by_reference(t->options.source, referrer, item, &schema, err);

	if (rc < 0)
		return rc;

	const char *name = json_string_value(json_object_get(item, "subject"));
	struct link *link = strcmp(schema->subject, parent->source) == 0
				    ? parent
				    : link_of(t, schema->subject, name);
	const char *key = arena_printf(&t->scratch, "%s\n%s\n%d\n%d", link->source, link->target,
				       version, registers);
	const json_t *known = json_object_get(t->references, key);
	struct transferred found = {.version = (int)json_integer_value(known)};

	if (!known && registers) {
		rc = ignore_refusal(link_advance(t, link, version, version, err), err);
		if (rc == 0)
			rc = version_add(t, link, schema, version, &found, err);
	} else if (!known) {
		rc = version_find(t, link, schema, true, &found, err);
	}
	if (rc < 0)
		return err_add(err, rc, "its reference %s version %d", name, version);
	json_object_set_new(t->references, key, json_integer(found.version));
	json_object_set_new(item, "version", json_integer(found.version));
	json_object_set_new(item, "subject", json_string(link->target));
	return 0;
}

static int references_translate(struct subject_transfer *t, struct link *link,
				const struct schema *schema, bool registers, json_t **out,
				struct err *err)
{
	int rc = 0;

	*out = json_deep_copy(schema->references);
	if (t->options.source == t->options.target)
		return 0;
	if (t->depth == REFERENCE_DEPTH_MAX)
		return err_set(err, E_INVALID, "its references are nested too deeply");
	t->depth++;
	for (size_t i = 0; rc == 0 && i < json_array_size(*out); i++)
		rc = reference_translate(t, link, schema, json_array_get(*out, i), registers, err);
	t->depth--;
	return rc;
}

/* Gives the body of a lookup or a registration, also after a failure. Rules may depend on the keys
 * and executors of their registry, so they do not leave it. */
static int version_body(struct subject_transfer *t, struct link *link, const struct schema *schema,
			bool registers, json_t **out, struct err *err)
{
	const bool keeps_rules = t->options.source == t->options.target;
	json_t *references = NULL, *metadata = json_deep_copy(schema->metadata);
	int rc = keeps_rules ? 0 : schema_check_encryption_rule(schema, err);

	if (rc == 0)
		rc = references_translate(t, link, schema, registers, &references, err);
	*out = schema_request_body(schema->kind, schema->text, references);
	json_decref(references);
	json_object_del(json_object_get(metadata, "properties"), VERSION_PROPERTY);
	if (metadata)
		json_object_set_new(*out, "metadata", metadata);
	if (keeps_rules && schema->rule_set)
		json_object_set_new(*out, "ruleSet", json_deep_copy(schema->rule_set));
	return rc;
}

static int version_look_up(struct subject_transfer *t, const struct link *link, const json_t *body,
			   bool with_deleted, struct transferred *out, struct err *err)
{
	json_t *response;
	int rc = schemas_look_up_body(t->options.target, link->target, body, with_deleted,
				      &response, err);

	if (rc < 0)
		return rc;

	const char *guid = json_string_value(json_object_get(response, "guid"));

	out->id = (int32_t)json_integer_value(json_object_get(response, "id"));
	out->version = (int)json_integer_value(json_object_get(response, "version"));
	snprintf(out->guid, sizeof(out->guid), "%s", guid ? guid : "");
	json_decref(response);
	return 0;
}

/* Changes nothing. Soft-deleted versions count. */
static int version_find(struct subject_transfer *t, struct link *link, const struct schema *schema,
			bool with_metadata, struct transferred *out, struct err *err)
{
	json_t *body;
	int rc = version_body(t, link, schema, false, &body, err);

	if (!with_metadata)
		json_object_del(body, "metadata");
	if (rc == 0)
		rc = version_look_up(t, link, body, true, out, err);
	json_decref(body);
	return rc;
}

static int version_post(struct subject_transfer *t, const struct link *link, const json_t *body,
			struct err *err)
{
	json_t *response = NULL;
	int rc = schemas_call(t->options.target, "POST",
			      path_of(t, "/subjects/", link->target, "/versions"), body, &response,
			      err);

	json_decref(response);
	return rc;
}

/* The source may have accepted a version under another level, or after deleting its predecessor.
 * `err` has the refusal, which stands if the level cannot be lifted. */
static int version_post_unchecked(struct subject_transfer *t, const struct link *link,
				  const json_t *body, struct err *err)
{
	struct err why = {0};
	const char *level;

	if (level_get_effective(t, t->options.target, link->target, &level, &why) < 0 ||
	    level_put(t, link, "NONE", &why) < 0)
		return err->code;
	*err = (struct err){0};

	const int rc = version_post(t, link, body, err);

	if (level_put(t, link, level, &why) < 0)
		warning(WARN_EVENT, "cannot restore the compatibility level %s of subject %s: %s",
			level, link->target, err_message(&why));
	return rc;
}

static bool body_refers_to_draft(const json_t *body)
{
	const json_t *references = json_object_get(body, "references");

	for (size_t i = 0; i < json_array_size(references); i++)
		if (json_integer_value(json_object_get(json_array_get(references, i), "version")) ==
		    0)
			return true;
	return false;
}

/* A registry that does not report its mode is taken to be writable. */
static int mode_check(struct subject_transfer *t, const struct link *link, struct err *err)
{
	const char *path = path_of(t, "/mode/", link->target, "?defaultToGlobal=true");
	json_t *response = NULL;
	int rc = ignore_refusal(schemas_call(t->options.target, "GET", path, NULL, &response, err),
				err);
	const char *mode = json_string_value(json_object_get(response, "mode"));

	if (mode && strcmp(mode, "READWRITE") != 0)
		rc = err_set(err, E_INVALID, "the schema registry is in %s mode", mode);
	json_decref(response);
	return rc;
}

/* Instead of a registration. The target can judge only the first version that it would get. */
static int version_check(struct subject_transfer *t, struct link *link, const json_t *body,
			 struct err *err)
{
	const char *path =
		path_of(t, "/compatibility/subjects/", link->target, "/versions?verbose=true");
	json_t *response = NULL;

	if (link->has_draft)
		return 0;

	int rc = mode_check(t, link, err);

	if (rc == 0 && link->state != LINK_MISSING && !body_refers_to_draft(body))
		rc = ignore_refusal(
			schemas_call(t->options.target, "POST", path, body, &response, err), err);
	if (json_is_false(json_object_get(response, "is_compatible"))) {
		const char *reason =
			json_string_value(json_array_get(json_object_get(response, "messages"), 0));

		rc = err_set(err, E_INVALID, "the schema is incompatible with an earlier one%s%s",
			     reason ? ": " : "", reason ? reason : "");
	}
	json_decref(response);
	link->has_draft = rc == 0;
	if (rc == 0)
		t->options.note(t->options.ctx,
				arena_printf(&t->scratch, "would register schemas for subject %s",
					     link->target));
	return rc;
}

static int version_register(struct subject_transfer *t, struct link *link, const json_t *body,
			    int version, struct transferred *out, struct err *err)
{
	int rc = 0;

	if (link->state == LINK_MISSING && !link->has_tried_level) {
		rc = level_transfer(t, link, err);
		link->has_tried_level = rc == 0;
	}
	if (rc == 0)
		rc = version_post(t, link, body, err);
	if (rc == E_INVALID && link->state == LINK_CREATED && link->owns_level)
		rc = version_post_unchecked(t, link, body, err);
	if (rc == 0 && link->state == LINK_MISSING)
		link->state = LINK_CREATED;
	/* Most registries respond to a registration with the id alone. */
	if (rc == 0)
		rc = version_look_up(t, link, body, false, out, err);
	if (rc < 0)
		return rc;
	t->options.note(t->options.ctx,
			arena_printf(&t->scratch, "registered schema %d for subject %s", out->id,
				     link->target));
	link->added_version = out->version;
	if (version < link->newest_version || link_has_deleted(link, version)) {
		const struct deletion deletion = {t->deletions, link->target, out->version};

		t->deletions = arena_memdup(&t->scratch, &deletion, sizeof(deletion));
	}
	return 0;
}

static int version_delete(struct subject_transfer *t, const char *subject, int version,
			  struct err *err)
{
	const char *rest = arena_printf(&t->scratch, "/versions/%d", version);

	return http_session_retract(schemas_http(t->options.target),
				    path_of(t, "/subjects/", subject, rest), err);
}

/* The source has returned to the schema of an earlier version, which the target numbers `found`. A
 * registry gives a schema one live version, so that must go unless it can serve as the latest.
 * Returns whether it has gone. */
static bool version_make_way(struct subject_transfer *t, const struct link *link, int found)
{
	bool is_outdated = found < link->added_version;

	for (struct deletion **d = &t->deletions; *d; d = &(*d)->next) {
		if ((*d)->version == found && strcmp((*d)->subject, link->target) == 0) {
			*d = (*d)->next;
			is_outdated = true;
			break;
		}
	}
	if (!is_outdated || version_delete(t, link->target, found, &(struct err){0}) < 0)
		return false;
	json_object_clear(t->references);
	return true;
}

/* Makes the schema a live version of the target's subject until the end of the call. `version` is
 * its number in the source; 0: it has none. */
static int version_add(struct subject_transfer *t, struct link *link, const struct schema *schema,
		       int version, struct transferred *out, struct err *err)
{
	json_t *body;
	int rc = version_body(t, link, schema, true, &body, err);
	bool is_missing = rc == 0 && body_refers_to_draft(body);

	*out = (struct transferred){0};
	if (rc == 0 && !is_missing) {
		rc = version_look_up(t, link, body, false, out, err);
		is_missing = rc == E_NOT_FOUND;
		if (rc == 0 && link->state == LINK_CREATED && version > link->newest_version &&
		    !link_has_deleted(link, version))
			is_missing = version_make_way(t, link, out->version);
	}
	if (is_missing) {
		*err = (struct err){0};
		rc = t->options.is_dry ? version_check(t, link, body, err)
				       : version_register(t, link, body, version, out, err);
	}
	if (rc == 0 && !link_has_deleted(link, version))
		link->newest_version = MAX(link->newest_version, version);
	json_decref(body);
	return rc;
}

/* ---- Subjects -------------------------------------------------------------------------------- */

static int link_inspect(struct subject_transfer *t, struct link *link, struct err *err)
{
	json_t *versions = NULL;

	if (link->state != LINK_UNKNOWN)
		return 0;

	int rc = versions_list(t, t->options.target, link->target, false, &versions, err);

	if (rc == 0)
		link->state = json_array_size(versions) > 0 ? LINK_EXISTING : LINK_MISSING;
	json_decref(versions);
	return rc;
}

static int link_list_source(struct subject_transfer *t, struct link *link, struct err *err)
{
	json_t *versions;
	int rc = versions_list(t, t->options.source, link->source, false, &versions, err);

	if (rc < 0)
		return rc;
	json_decref(link->live_versions);
	link->live_versions = versions;
	return 0;
}

/* Finds where an existing subject continues: after the newest version that it has, or at that
 * version if it lacks its metadata. A subject with only a history of its own continues at
 * `needed_version`, since it might accept an older one as its latest and then refuse that. */
static int link_find_start(struct subject_transfer *t, struct link *link, int needed_version,
			   struct err *err)
{
	for (size_t i = json_array_size(link->live_versions); i-- > 0;) {
		const int version = versions_at(link->live_versions, i);
		const struct schema *schema = NULL;
		struct transferred found;

		if (version <= MAX(link->visited_version, link->newest_version))
			return 0;

		int rc = schemas_by_version(t->options.source, link->source, version, &schema, err);

		if (rc == 0)
			rc = version_find(t, link, schema, true, &found, err);
		if (rc == 0) {
			link->newest_version = version;
			return 0;
		}
		if (rc == E_NOT_FOUND && schema && schema->metadata) {
			*err = (struct err){0};
			rc = version_find(t, link, schema, false, &found, err);
		}
		if (rc == 0) {
			link->newest_version = version - 1;
			return 0;
		}
		if (rc != E_NOT_FOUND && rc != E_INVALID)
			return rc;
		*err = (struct err){0};
	}
	link->visited_version = MAX(link->visited_version, needed_version - 1);
	return 0;
}

/* A version that the target refuses does not keep the later ones out, and is the result. */
static int link_add_versions(struct subject_transfer *t, struct link *link, const json_t *versions,
			     int last_version, struct err *err)
{
	struct err refusal = {0};

	for (size_t i = 0; i < json_array_size(versions); i++) {
		const int version = versions_at(versions, i);
		const struct schema *schema;
		struct transferred added;

		if (version > last_version ||
		    version <= MAX(link->visited_version, link->newest_version))
			continue;

		int rc = schemas_by_version(t->options.source, link->source, version, &schema, err);

		if (rc == 0)
			rc = version_add(t, link, schema, version, &added, err);
		if (rc < 0)
			err_add(err, rc, "version %d", version);
		if (rc < 0 && rc != E_INVALID)
			return rc;
		if (rc < 0)
			refusal = *err;
		*err = (struct err){0};
		link->visited_version = version;
	}
	*err = refusal;
	return refusal.code;
}

/* Transfers the versions up to `last_version`, or to the source's latest. A new subject also gets
 * the soft-deleted ones among them: with the same numbers, its referrers keep their GUIDs. */
static int link_advance(struct subject_transfer *t, struct link *link, int needed_version,
			int last_version, struct err *err)
{
	if (last_version <= link->visited_version)
		return 0;

	int rc = link_list_source(t, link, err);
	const size_t count = json_array_size(link->live_versions);
	json_t *versions = NULL;

	if (rc < 0 || count == 0)
		return rc;
	last_version = MIN(last_version, versions_at(link->live_versions, count - 1));
	rc = link_inspect(t, link, err);
	if (rc == 0 && link->state == LINK_EXISTING) {
		rc = link_find_start(t, link, needed_version, err);
		versions = json_incref(link->live_versions);
	} else if (rc == 0) {
		rc = versions_list(t, t->options.source, link->source, true, &versions, err);
	}
	if (rc == 0)
		rc = link_add_versions(t, link, versions, last_version, err);
	json_decref(versions);
	return rc;
}

/* Ends a call, and returns `rc`. */
static int transfer_finish(struct subject_transfer *t, int rc)
{
	for (const struct deletion *d = t->deletions; d; d = d->next) {
		struct err why = {0};

		if (version_delete(t, d->subject, d->version, &why) < 0 && why.code != E_NOT_FOUND)
			warning(WARN_EVENT,
				"version %d of subject %s is outdated in the source, but cannot be "
				"soft-deleted: %s",
				d->version, d->subject, err_message(&why));
	}
	t->deletions = NULL;
	json_object_clear(t->references);
	arena_reset(&t->scratch);
	return rc;
}

int subject_transfer_subject(struct subject_transfer *t, struct subject_names names, bool *is_owned,
			     struct err *err)
{
	struct link *link = link_of(t, names.source, names.target);
	int rc = link_list_source(t, link, err);

	if (rc < 0 || json_array_size(link->live_versions) == 0)
		return transfer_finish(t, rc);
	rc = link_inspect(t, link, err);
	if (rc < 0 || (link->state == LINK_EXISTING && !*is_owned))
		return transfer_finish(t, rc);
	/* The guard would end the process at the first change. */
	if (http_session_is_read_only(schemas_http(t->options.target)))
		rc = err_set(err, E_AUTH, "the schema registry has protect=read-only");
	else
		rc = link_advance(t, link, 0, INT_MAX, err);
	*is_owned |= link->state == LINK_CREATED;
	return transfer_finish(t, rc);
}

/* ---- The schema of a record ------------------------------------------------------------------ */

/* How a subject that has a schema relates to the topic of a record. The last that exists counts. */
enum relation {
	RELATION_NONE,
	RELATION_OTHER_TOPIC, /* the record was copied from there */
	RELATION_RECORD,      /* RecordNameStrategy */
	RELATION_TOPIC_RECORD,
	RELATION_TOPIC,
};

struct origin {
	enum relation relation;
	const char *subject; /* with its context */
	int version;
};

static enum relation relation_of(const char *subject, const char *topic_subject)
{
	const struct str name = str_of(subject + schema_context_len(subject));
	const char *dash = strrchr(topic_subject, '-');

	assert(dash);
	if (str_is(name, topic_subject))
		return RELATION_TOPIC;
	if (str_ends_with(name, STR_LIT("-key")) || str_ends_with(name, STR_LIT("-value")))
		return RELATION_OTHER_TOPIC;
	if (str_starts_with(name, (struct str){topic_subject, (size_t)(dash + 1 - topic_subject)}))
		return RELATION_TOPIC_RECORD;
	return RELATION_RECORD;
}

/* Confluent's registry omits the id from the response for a GUID. */
static int origin_id(struct subject_transfer *t, const struct schema *schema, int32_t *out,
		     struct err *err)
{
	json_t *ids = NULL;

	*out = schema->id;
	if (schema->id > 0 || !schema->guid)
		return 0;

	int rc = schemas_call(t->options.source, "GET",
			      path_of(t, "/schemas/guids/", schema->guid, "/ids"), NULL, &ids, err);

	for (size_t i = 0; i < json_array_size(ids); i++) {
		const json_t *item = json_array_get(ids, i);

		if (str_is(str_of(json_string_value(json_object_get(item, "context"))), "."))
			*out = (int32_t)json_integer_value(json_object_get(item, "id"));
	}
	json_decref(ids);
	return rc;
}

static int origin_find(struct subject_transfer *t, const struct schema *schema,
		       const char *topic_subject, struct origin *out, struct err *err)
{
	json_t *versions = NULL;
	int32_t id;
	int rc = origin_id(t, schema, &id, err);
	const char *resource =
		arena_printf(&t->scratch, "/schemas/ids/%d/versions?deleted=true&subject=", id);

	*out = (struct origin){0};
	if (rc == 0 && id > 0)
		rc = schemas_call(t->options.source, "GET", path_of(t, resource, topic_subject, ""),
				  NULL, &versions, err);
	for (size_t i = 0; i < json_array_size(versions); i++) {
		const json_t *item = json_array_get(versions, i);
		const char *subject = json_string_value(json_object_get(item, "subject"));

		if (!subject || relation_of(subject, topic_subject) <= out->relation)
			continue;
		*out = (struct origin){
			.relation = relation_of(subject, topic_subject),
			.subject = arena_strdup(&t->scratch, subject),
			.version = (int)json_integer_value(json_object_get(item, "version")),
		};
	}
	json_decref(versions);
	return ignore_refusal(rc, err);
}

/* Another topic's subject stands in for that of a source which has none. */
static int origin_link(struct subject_transfer *t, const struct origin *origin,
		       struct subject_names names, struct link **out, struct err *err)
{
	bool keeps_name = origin->relation != RELATION_TOPIC;
	json_t *versions = NULL;
	int rc = 0;

	if (origin->relation == RELATION_OTHER_TOPIC) {
		rc = versions_list(t, t->options.source, names.source, false, &versions, err);
		keeps_name = json_array_size(versions) > 0;
		json_decref(versions);
	}
	*out = link_of(t, origin->subject,
		       keeps_name ? origin->subject + schema_context_len(origin->subject)
				  : names.target);
	return ignore_refusal(rc, err);
}

/* The target may have the schema without its metadata, as its producers register it. A key prefers
 * that id, which is part of the bytes that choose its partition. */
static int version_ensure(struct subject_transfer *t, struct link *link,
			  const struct schema *schema, int version, bool is_key,
			  struct transferred *out, struct err *err)
{
	int rc = version_find(t, link, schema, !is_key, out, err);

	if (rc == E_NOT_FOUND && schema->metadata) {
		*err = (struct err){0};
		rc = version_find(t, link, schema, is_key, out, err);
	}
	if (rc != E_NOT_FOUND)
		return rc;
	*err = (struct err){0};
	return version_add(t, link, schema, version, out, err);
}

static int transfer_for_record(struct subject_transfer *t, struct subject_names names,
			       const struct schema *schema, struct transferred *out,
			       struct err *err)
{
	struct link *link = link_of(t, "", names.target);
	struct origin origin;
	int rc = origin_find(t, schema, names.source, &origin, err);

	/* Without the right to see its subject, a schema travels alone. */
	if (rc == 0 && origin.subject)
		rc = origin_link(t, &origin, names, &link, err);
	if (rc == 0 && origin.subject) {
		/* The later versions of another topic's subject do not concern this one. */
		const bool is_whole = origin.relation != RELATION_OTHER_TOPIC;

		rc = link_advance(t, link, origin.version, is_whole ? INT_MAX : origin.version,
				  err);
		rc = ignore_refusal(rc, err);
	}
	if (rc == 0)
		rc = version_ensure(t, link, schema, origin.version,
				    text_ends_with(names.source, "-key"), out, err);
	return rc < 0 ? err_add(err, rc, "subject %s", link->target) : 0;
}

int subject_transfer_for_record(struct subject_transfer *t, struct subject_names names,
				const struct schema *schema, struct transferred *out,
				struct err *err)
{
	return transfer_finish(t, transfer_for_record(t, names, schema, out, err));
}

int subject_transfer_schema(struct subject_transfer *t, const char *subject,
			    const struct schema *schema, struct transferred *out, struct err *err)
{
	return transfer_finish(t, version_add(t, link_of(t, "", subject), schema, 0, out, err));
}

int subject_transfer_references(struct subject_transfer *t, const struct schema *schema,
				bool registers, json_t **out, struct err *err)
{
	int rc = references_translate(t, link_of(t, "", ""), schema, registers, out, err);

	/* The caller is about to refer to them. */
	t->deletions = NULL;
	return transfer_finish(t, rc);
}
