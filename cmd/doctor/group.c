/* A named group: gathers its facts, and reports its state and what could not be read. */
#include "cmd/doctor/doctor_int.h"

#include "base/clock.h"
#include "diagnosis/group_facts.h"
#include "monitor/age.h"

static const char *group_remedy(int code)
{
	switch (code) {
	case KERR_COORDINATOR_NOT_AVAILABLE:
		return "the topic __consumer_offsets has no leader for it or cannot be created: "
		       "see the findings above";
	case KERR_COORDINATOR_LOAD_IN_PROGRESS: return "the coordinator is starting: wait";
	default: return "see the broker's log";
	}
}

static void report_unknown_age(struct doctor *d, const char *id, const struct group_facts *facts)
{
	const struct peek_target *unknown = group_unknown_age(facts);

	if (facts->age_error.code)
		finding_unchecked(d, "group", id, fact_status_of(&facts->age_error) == FACT_DENIED,
				  "Read on the group's topics",
				  "the age of its unread records is not known: %s",
				  err_message(&facts->age_error));
	else if (unknown)
		finding_unchecked(
			d, "group", id, unknown->error == KERR_TOPIC_AUTHORIZATION_FAILED,
			arena_printf(&d->run->arena, "Read on topic %.*s", STR(unknown->topic)),
			"the age of its unread records in %.*s-%d is not known: %s",
			STR(unknown->topic), unknown->partition, age_unknown_reason(unknown));
}

static void report_unknown_lag(struct doctor *d, const char *id, const struct group_facts *facts)
{
	size_t unknown = 0;
	bool has_lag = false;

	if (facts->view.error) {
		finding(d, SEVERITY_WARN, "group", id, NULL, "its offsets cannot be read: %s",
			err_message(facts->view.error));
		return;
	}
	if (facts->lag_error.code) {
		finding(d, SEVERITY_WARN, "group", id, NULL, "its lag is not known: %s",
			err_message(&facts->lag_error));
		return;
	}
	for (size_t i = 0; i < facts->input_count; i++) {
		unknown += facts->inputs[i].lag.has_unknown;
		has_lag |= facts->inputs[i].lag.known > 0;
	}
	if (unknown)
		finding_with(d, SEVERITY_WARN, "group", id,
			     (struct remedy){"for the causes:",
					     doctor_line(d, "groups describe %s", id)},
			     "its lag in %zu partition%s is not known", unknown,
			     unknown == 1 ? "" : "s");
	if (has_lag)
		report_unknown_age(d, id, facts);
}

/* A look that fails leaves a gap in the timeline, unless waiting cannot help. */
static bool look_at_group(struct doctor *d, void *ctx, int64_t elapsed_ms UNUSED)
{
	struct group_facts *facts = ctx;
	struct arena scratch;

	arena_init(&scratch);
	group_look(facts, &d->inquiry, &scratch);

	int code = facts->view.error ? facts->view.error->kafka_error : 0;

	arena_fini(&scratch);
	return code != KERR_GROUP_ID_NOT_FOUND && code != KERR_GROUP_AUTHORIZATION_FAILED;
}

void doctor_group(struct doctor *d, const char *id)
{
	struct group_facts *facts = arena_alloc(&d->run->arena, sizeof(*facts));
	struct finding *found;
	struct err err = {0};

	finding_section(d, "group %s", id);
	group_facts_init(facts, str_of(id), &d->run->arena);
	facts->clock_skew_ms = d->clock_skew_ms;
	group_history_read(facts, &d->inquiry);
	doctor_observe(d, look_at_group, facts);
	if (group_look(facts, &d->inquiry, &d->run->arena)) {
		group_facts_complete(facts, &d->inquiry);
		d->facts.group = facts;
	}
	group_facts_fini(facts);
	if (facts->view.error)
		err = *facts->view.error;
	if (!facts->view.members && err.kafka_error != KERR_GROUP_ID_NOT_FOUND) {
		struct remedy remedy = {.text = group_remedy(err.kafka_error)};

		if (err.kafka_error == KERR_GROUP_AUTHORIZATION_FAILED)
			remedy = doctor_allow(d, "Read", "group", id);
		finding_with(d, SEVERITY_FAIL, "group", id, remedy, "%s", err_message(&err));
		return;
	}

	const struct facts state = {
		.now_ms = clock_wall_ms(), .group = facts, .scope = finding_scope(d)};

	for (size_t i = 0, count = diagnose_state(&state, &d->run->arena, &found); i < count; i++)
		finding_report(d, found[i]);
	if (err.kafka_error != KERR_GROUP_ID_NOT_FOUND)
		report_unknown_lag(d, id, facts);
}
