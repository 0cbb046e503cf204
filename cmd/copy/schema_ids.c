/* Gives keys and values the schemas and schema ids that the target's consumers decode: see
 * schema/recoder.h. A job decides at its first run whose ids it writes (enum job_ids). */
#include "cmd/cli/records/survey.h"
#include "cmd/copy/copy_int.h"

#include "schema/internal_record.h"
#include "schema/record_id.h"
#include "schema/schemas.h"
#include "transfer/hazards.h"

#include <string.h>

/* ---- The decision ---------------------------------------------------------------------------- */

struct id_comparison {
	struct registry_log source, target;
	int32_t id; /* the first that differs; 0: none */
	struct str topic;
};

static void comparison_visit(void *ctx, struct str topic, int32_t partition UNUSED,
			     const struct record *r)
{
	struct id_comparison *cmp = ctx;

	for (enum serde_part part = SERDE_KEY; part <= SERDE_VALUE && cmp->id == 0; part++) {
		struct slice frame = record_id_header(r, part);
		uint64_t ours, theirs;

		if (!frame.data)
			frame = part == SERDE_KEY ? r->key : r->value;
		if (!schema_has_frame(frame))
			continue;

		const bool may_be_long = frame.len == sizeof(int64_t);
		const int32_t id = schema_skip_frame(&frame);

		if (registry_log_find(&cmp->source, id, &ours) &&
		    registry_log_find(&cmp->target, id, &theirs) && ours != theirs &&
		    (!may_be_long || registry_log_has_subject(&cmp->source, id, topic))) {
			cmp->id = id;
			cmp->topic = topic;
		}
	}
}

/* Without the address of the target's registry, only its topic can show what an id means there. */
static int ids_compare_logs(struct copying *c, struct err *err)
{
	struct id_comparison cmp = {0};
	struct log_sample sample = {
		.client = c->source.client, .visit = comparison_visit, .ctx = &cmp};

	registry_log_init(&cmp.source);
	registry_log_init(&cmp.target);

	int rc = hazards_read_registry(c->target.client, &cmp.target, &c->session_arena, err);

	if (rc > 0)
		rc = hazards_read_registry(c->source.client, &cmp.source, &c->session_arena, err);
	for (size_t i = 0; rc > 0 && i < c->plan_count; i++)
		for (int32_t j = 0; j < c->plan[i]->part_count; j++)
			log_sample_add(&sample, c->plan[i]->name, j);
	if (rc > 0)
		rc = hazards_read_sample(&sample, err);
	if (rc == 0 && cmp.id != 0)
		rc = err_set(err, E_INVALID,
			     "schema id %d of %.*s is another schema in the target's "
			     "%s; to translate the ids, set schema.registry.url "
			     "for both clusters; to keep them for consumers that use the source's "
			     "registry, add --no-registry",
			     cmp.id, STR(cmp.topic), REGISTRY_LOG_TOPIC);
	registry_log_fini(&cmp.source);
	registry_log_fini(&cmp.target);
	return rc;
}

/* The values must not be the first of their format in the target. */
static int formats_compare(struct copying *c, const struct copy_topic *t, struct err *err)
{
	[[gnu::cleanup(survey_fini)]] struct survey from = {.client = c->source.client,
							    .arena = &c->session_arena};
	[[gnu::cleanup(survey_fini)]] struct survey to = {.client = c->target.client,
							  .arena = &c->session_arena};
	const struct str target = t->target->name;

	if (survey_sample_formats(&from, t->name, err) < 0 ||
	    survey_sample_formats(&to, target, err) < 0)
		return err->code;

	const int ours = survey_seen_format(&from, t->name, SERDE_VALUE);
	const int theirs = survey_seen_format(&to, target, SERDE_VALUE);

	/* What passes --jq follows the target's subject. */
	if (ours == 0 && theirs == 1 && c->options.edits && c->options.recoder) {
		const struct recoding values = {.part = SERDE_VALUE, .from = t->name, .to = target};
		const int rc = recoder_has_subject(c->options.recoder, &values, err);

		if (rc != 0)
			return MIN(rc, 0);
	}
	if (ours == 0 && theirs == 1)
		return err_set(err, E_INVALID,
			       "the newest values of %.*s have a schema, but those of %.*s are "
			       "plain; --jq . serializes them if a registry has the subject "
			       "%.*s-value; to mix both, add --force",
			       STR(target), STR(t->name), STR(target));
	if (ours == 1 && theirs == 0)
		return err_set(err, E_INVALID,
			       "the newest values of %.*s are plain, but those of %.*s have a "
			       "schema; to decode them, add --to-format string; to mix both, add "
			       "--force",
			       STR(target), STR(t->name));
	return 0;
}

int schema_ids_check_formats(struct copying *c, struct err *err)
{
	const struct copy_options *o = &c->options;
	int rc = 0;

	/* A command may print any format, and a replay has no one target. */
	if (o->forces || o->writes_text || o->pipe || o->to_origin)
		return 0;
	for (size_t i = 0; rc == 0 && i < c->plan_count; i++)
		if (target_has_records(c->plan[i]->target))
			rc = formats_compare(c, c->plan[i], err);
	return rc;
}

int schema_ids_decide(struct copying *c, enum job_standing progress, struct err *err)
{
	const struct copy_options *o = &c->options;
	const bool has_two = recoder_has_two_registries(o->recoder);

	if (progress >= STANDING_TRANSLATED) {
		if (c->ids == IDS_TARGET && !has_two)
			return err_set(
				err, E_INVALID,
				"group %.*s writes the schema ids of the target's registry, "
				"so it needs both registries; to keep the source's ids, copy "
				"into a new topic",
				STR(c->group));
		if (c->ids != IDS_TARGET && has_two)
			recoder_keep_ids(o->recoder);
		return 0;
	}
	if (has_two && progress == STANDING_ADOPTED && !o->forces)
		return err_set(
			err, E_INVALID,
			"the offsets of group %.*s do not show whose schema ids earlier runs "
			"wrote; for the source's, add --no-registry; for the target's, --force",
			STR(c->group));
	if (has_two)
		c->ids = IDS_TARGET;
	else
		c->ids = o->recoder && o->edits ? IDS_SUBJECT : IDS_KEPT;
	if (!o->compares_ids || c->is_same_cluster || recoder_knows_both_sides(o->recoder))
		return 0;
	return ids_compare_logs(c, err);
}

/* ---- Records --------------------------------------------------------------------------------- */

bool schema_ids_keep_batch(struct copying *c, const struct batch *batch)
{
	struct record_iter it;
	struct record r;

	/* Only single records can stop short of being sent. */
	if (c->options.is_dry)
		return false;
	if (c->ids != IDS_TARGET)
		return true;

	int rc = relay_open(&c->relay, batch, &it, NULL);

	while (rc >= 0) {
		rc = relay_next(&it, &r, NULL);
		if (rc <= 0)
			break;
		if (record_id_is_present(&r, SERDE_KEY) || record_id_is_present(&r, SERDE_VALUE))
			return false;
	}
	return rc == 0;
}

bool schema_ids_is_decoded(const struct copying *c, enum serde_part part, const struct record *r)
{
	const struct serde *serde = c->options.decoding->formatter.serde;

	return serde_is_encoded(serde, part, r) || serde_has_schema_id(serde, part, r);
}

int schema_ids_check_text(const struct copying *c, struct str topic, const struct record *r,
			  struct err *err)
{
	const struct decoding *d = c->options.decoding;

	if (!c->options.writes_text || d->registry.ignores_registry || d->registry.raw_on_error ||
	    serde_has(d->serde, SERDE_VALUE) || !r->value.data ||
	    !record_id_is_present(r, SERDE_VALUE) || internal_record_family(topic, NULL))
		return 0;
	return err_set(err, E_INVALID,
		       "the value seems to have a schema id, so --to-format needs it decoded: add "
		       "--registry URL or --value-format, or --no-registry for its stored bytes");
}

int schema_ids_convert(struct copying *c, const struct conversion *what, struct slice *bytes,
		       struct err *err)
{
	const struct copy_options *o = &c->options;
	const bool is_jq_result = what->is_text && !o->pipe;
	const char *expression = is_jq_result ? o->decoding->selection.jq.expression : NULL;
	const struct recoding recoding = {.part = what->part,
					  .from = what->from->name,
					  .to = what->to->name,
					  .original = what->original,
					  .expression = expression,
					  .owns_subject = &what->to->owns_subject[what->part]};
	const bool is_value = what->part == SERDE_VALUE;
	const bool follows_subject = c->ids != IDS_KEPT && o->edits && is_value && !o->writes_text;
	struct slice result = *bytes;
	int rc = 0;

	if (!o->recoder || !bytes->data)
		return 0;
	if (what->is_text) {
		/* A job whose command has printed text since before it knew schemas goes on so. */
		const bool has_schema = schema_ids_is_decoded(c, what->part, what->original) &&
					(c->ids != IDS_KEPT || !o->pipe);

		if (follows_subject || (has_schema && !(is_value && o->writes_text)))
			rc = recoder_serialize(o->recoder, &recoding,
					       (struct str){(const char *)bytes->data, bytes->len},
					       what->is_string && has_schema, &result, err);
	} else if (is_value && o->writes_text &&
		   schema_ids_is_decoded(c, SERDE_VALUE, what->original)) {
		struct serde_text text;

		rc = serde_decode(o->decoding->formatter.serde, SERDE_VALUE, recoding.from,
				  what->original, &text, err);
		result = (struct slice){.data = (const uint8_t *)text.text.data,
					.len = text.text.len};
	} else if (follows_subject && !o->to_origin) {
		rc = recoder_conform(o->recoder, &recoding, &result, err);
	} else if (c->ids == IDS_TARGET) {
		rc = recoder_translate(o->recoder, &recoding, &result, err);
	}
	if (is_value)
		letters_note_fit(c, rc);
	if (rc < 0 || result.data == bytes->data)
		return rc;
	*bytes = (struct slice){.data = arena_memdup(&c->record_arena, result.data, result.len),
				.len = result.len};
	return 0;
}

void schema_ids_drop_header(struct copying *c, struct record *r, enum serde_part part)
{
	if (!record_id_header(r, part).data)
		return;

	const struct record old = *r;
	uint8_t *headers = arena_alloc(&c->record_arena, old.headers_len);
	const uint8_t *pos = NULL;
	struct record_header header;

	r->headers = headers;
	r->headers_len = r->header_count = 0;
	for (const uint8_t *at = old.headers; record_header_next(&old, &pos, &header); at = pos) {
		if (str_is(header.key, record_id_header_key(part)))
			continue;
		memcpy(headers + r->headers_len, at, (size_t)(pos - at));
		r->headers_len += (size_t)(pos - at);
		r->header_count++;
	}
}
