/* Names the causes of incidents: facts in, findings out.
 *
 *	struct facts facts = {.now_ms = clock_wall_ms(), .topic = ...};	// see inquiry.h
 *	size_t count = diagnose(&facts, arena, &findings);
 *
 * A rule is a pure function and a row of rules.def. It stays silent if a fact that it needs is
 * unknown. Its finding quotes the worst case and counts the others. A rule that covers several
 * causes gets a finding for each from finding_next(). */
#ifndef KAVKA_DIAGNOSIS_DIAGNOSIS_H
#define KAVKA_DIAGNOSIS_DIAGNOSIS_H

#include "base/arena.h"
#include "base/buf.h"
#include "output/advice.h"

#include <stdbool.h>

#define MINUTE_MS INT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)

#define FINDING_EVIDENCE_MAX 12

struct facts {
	int64_t now_ms;
	/* NULL: not gathered, so the rules of that scope are skipped. */
	const struct topic_facts *topic;
	const struct group_facts *group;
	const struct broker_facts *broker;
	const struct review_facts *review; /* of a finished run; NULL: the cluster is in use */
	const char *scope; /* for diagnose_state(): "visible " if ACLs may hide topics, else "" */
};

/* A member of a finding's JSON. */
struct evidence {
	const char *key;
	enum { EVIDENCE_INT, EVIDENCE_REAL, EVIDENCE_TEXT } type;
	union {
		int64_t integer;
		double real;
		struct str text;
	};
};

enum severity {
	SEVERITY_OK,
	SEVERITY_INFO, /* it works as configured */
	SEVERITY_WARN, /* the highest for a rule */
	SEVERITY_FAIL,
	SEVERITY_COUNT,
};

enum certainty { CAUSE_LIKELY, CAUSE_PROVEN };

/* The result of a rule or of a check. The caller of a rule sets `arena`, and zeroes the rest. */
struct finding {
	struct arena *arena;
	const struct rule *rule; /* NULL: the result of a check */
	const char *check;       /* what was examined, such as "dns"; for a rule, "cause" */
	enum severity severity;
	enum certainty certainty;
	const char *subject;    /* a topic, partition, group or client */
	const char *message;    /* NULL: the rule does not apply */
	const char *advice;     /* NULL: none */
	struct advice *command; /* follows the advice; NULL: none */
	const char *line;       /* the command as it is pasted, which the rule's caller sets */
	const char *permission; /* whose absence it reports, such as "Read on topic a"; or NULL */
	struct evidence evidence[FINDING_EVIDENCE_MAX];
	size_t evidence_count;
	struct finding *next; /* of the same rule */
	int64_t weight;       /* in a review, ranks the findings of one rule */
};

enum rule_scope { SCOPE_GROUP, SCOPE_TOPIC, SCOPE_BROKER, SCOPE_COUNT };

/* What a finding means in a review, where nobody has asked about a symptom. */
enum rule_harm {
	HARM_NONE,    /* a note only explains a symptom, and is dropped; a warning becomes a note */
	HARM_COST,    /* a note at most */
	HARM_RECORDS, /* they are lost, repeated or stuck */
};

/* A recorded cause that is a warning claims its symptom, and the guesses about that are dropped. */
enum rule_symptom { SYMPTOM_OWN, SYMPTOM_DEPARTURES, SYMPTOM_TRANSACTIONS };

typedef void rule_fn(const struct facts *facts, struct finding *f);

struct rule {
	rule_fn *judge;
	const char *cause;
	enum rule_scope scope;
	const char *symptom, *explanation;
	bool is_incidental; /* as a note about a group, it does not explain a lag */
	bool is_fallback;   /* it is dropped beside a warning, or another explanation of a lag */
	bool needs_finished_run;
	bool is_state; /* it describes a group that the user has named, and is no cause */
	enum rule_harm harm;
	enum rule_symptom claims, guesses;
};

static inline bool rule_applies(const struct rule *rule, bool is_review)
{
	return !rule->is_state && (is_review || !rule->needs_finished_run);
}

#define RULE(judge, ...) rule_fn judge;
#include "diagnosis/rules.def"
#undef RULE

/* Ends with a zeroed row. */
extern const struct rule diagnosis_rules[];

/* Gives the findings in `arena`, in the order of the rules, and returns their number. */
size_t diagnose(const struct facts *facts, struct arena *arena, struct finding **out);
/* The same for the rules that describe `facts->group`, as results of the check "group". Its last
 * look may have failed. */
size_t diagnose_state(const struct facts *facts, struct arena *arena, struct finding **out);

/* ---- For rules ------------------------------------------------------------------------------- */

static inline enum severity warn_if(bool is_harmful)
{
	return is_harmful ? SEVERITY_WARN : SEVERITY_INFO;
}

/* `f` itself if it has no message yet, and else a new finding that follows it. */
struct finding *finding_next(struct finding *f);
/* The message quotes the evidence. The report adds whether the cause is proven or likely. */
void finding_state(struct finding *f, enum severity severity, enum certainty certainty,
		   const char *subject, const char *fmt, ...) PRINTF_LIKE(5, 6);
void finding_advise(struct finding *f, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Sets `command`, as advice_new() would. A command that loses data must be its dry run. */
void finding_command(struct finding *f, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Keys are in camel case, with the unit last. Text is copied, and may be null or binary. */
void evidence_int(struct finding *f, const char *key, int64_t value);
void evidence_real(struct finding *f, const char *key, double value);
void evidence_text(struct finding *f, const char *key, struct str value);

/* Parts of a message, in the finding's arena. */
const char *quote_count(struct finding *f, int64_t count);  /* "1,440" */
const char *quote_duration(struct finding *f, int64_t ms);  /* "3m40s" */
const char *quote_size(struct finding *f, int64_t bytes);   /* "1.5 MiB" */
const char *quote_name(struct finding *f, struct str name); /* escaped */
const char *quote_key(struct finding *f, struct str key);   /* escaped, shortened, in quotes */
const char *quote_partition(struct finding *f, struct str topic, int32_t partition);

#endif
