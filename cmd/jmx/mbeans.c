/* A metric's name is its MBean's domain, type and name in lower case, joined by underscores
 * (broker/metrics/names.def), and its labels are the MBean's further keys. So the table only has to
 * restore the spelling. */
#include "cmd/jmx/mbeans.h"

#include "base/buf.h"
#include "base/mem.h"
#include "output/number_text.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define OBJECT_KEYS_MAX 8

enum mbean_kind {
	MBEAN_GAUGE,
	MBEAN_METER,
	MBEAN_HISTOGRAM,
	MBEAN_GROUP, /* one MBean, whose attributes are the names */
};

static const struct family {
	const char *domain, *type;
	enum mbean_kind kind;
	const char *names;      /* separated by blanks */
	const char *event_type; /* of a meter */
} families[] = {
	{"kafka.server", "BrokerTopicMetrics", MBEAN_METER, "MessagesInPerSec", "messages"},
	{"kafka.server", "BrokerTopicMetrics", MBEAN_METER,
	 "BytesInPerSec BytesOutPerSec BytesRejectedPerSec ReplicationBytesInPerSec "
	 "ReplicationBytesOutPerSec RemoteCopyBytesPerSec RemoteFetchBytesPerSec",
	 "bytes"},
	{"kafka.server", "BrokerTopicMetrics", MBEAN_METER,
	 "TotalProduceRequestsPerSec TotalFetchRequestsPerSec FailedProduceRequestsPerSec "
	 "FailedFetchRequestsPerSec",
	 "requests"},
	{"kafka.server", "ReplicaManager", MBEAN_GAUGE,
	 "PartitionCount LeaderCount OfflineReplicaCount UnderReplicatedPartitions ProducerIdCount "
	 "UnderMinIsrPartitionCount AtMinIsrPartitionCount PartitionsWithLateTransactionsCount",
	 NULL},
	{"kafka.server", "ReplicaManager", MBEAN_METER, "IsrShrinksPerSec", "shrinks"},
	{"kafka.server", "ReplicaManager", MBEAN_METER, "IsrExpandsPerSec", "expands"},
	{"kafka.server", "ReplicaFetcherManager", MBEAN_GAUGE,
	 "MaxLag MinFetchRate FailedPartitionsCount", NULL},
	{"kafka.server", "DelayedOperationPurgatory", MBEAN_GAUGE, "PurgatorySize", NULL},
	{"kafka.server", "KafkaRequestHandlerPool", MBEAN_GAUGE, "RequestHandlerAvgIdlePercent",
	 NULL},
	{"kafka.server", "KafkaServer", MBEAN_GAUGE,
	 "BrokerState linux-disk-read-bytes linux-disk-write-bytes", NULL},
	{"kafka.server", "raft-metrics", MBEAN_GROUP,
	 "current-leader current-vote current-epoch high-watermark log-end-offset "
	 "commit-latency-avg",
	 NULL},
	{"kafka.controller", "KafkaController", MBEAN_GAUGE,
	 "ActiveControllerCount ActiveBrokerCount FencedBrokerCount GlobalTopicCount "
	 "GlobalPartitionCount OfflinePartitionsCount PreferredReplicaImbalanceCount",
	 NULL},
	{"kafka.controller", "ControllerStats", MBEAN_METER, "UncleanLeaderElectionsPerSec",
	 "elections"},
	{"kafka.network", "RequestMetrics", MBEAN_METER, "RequestsPerSec ErrorsPerSec", "requests"},
	{"kafka.network", "RequestMetrics", MBEAN_HISTOGRAM,
	 "TotalTimeMs RequestQueueTimeMs LocalTimeMs RemoteTimeMs ResponseQueueTimeMs "
	 "ResponseSendTimeMs ThrottleTimeMs",
	 NULL},
	{"kafka.network", "RequestChannel", MBEAN_GAUGE, "ResponseQueueSize", NULL},
	{"kafka.network", "SocketServer", MBEAN_GAUGE, "NetworkProcessorAvgIdlePercent", NULL},
	{"kafka.log", "Log", MBEAN_GAUGE, "Size LogStartOffset LogEndOffset", NULL},
	{"kafka.log", "LogManager", MBEAN_GAUGE, "OfflineLogDirectoryCount", NULL},
	{"kafka.log", "LogFlushStats", MBEAN_HISTOGRAM, "LogFlushRateAndTimeMs", NULL},
	{"kafka.cluster", "Partition", MBEAN_GAUGE, "ReplicasCount UnderMinIsr AtMinIsr", NULL},
	{"kafka.coordinator.group", "GroupMetadataManager", MBEAN_GAUGE,
	 "NumOffsets NumGroups NumGroupsStable NumGroupsEmpty NumGroupsPreparingRebalance", NULL},
};

/* A line of the page. */
struct sample {
	const struct family *family;
	const char *object, *name;
	const char *suffix;     /* of the metric's name, such as "sum"; may be empty */
	const char *percentile; /* such as "99"; NULL: none */
	const char *value;
};

struct parser {
	struct mbeans *mbeans;
	double uptime_s;
	double sum; /* of a histogram; its count is on the next line */
};

/* ---- Lines ----------------------------------------------------------------------------------- */

/* Returns what follows `word` and its underscore in a metric's name, or NULL. */
static const char *metric_skip(const char *metric, struct str word)
{
	if (!metric)
		return NULL;
	for (size_t i = 0; i < word.len; i++, metric++) {
		unsigned char c = (unsigned char)word.data[i];

		if (*metric != (isalnum(c) ? tolower(c) : '_'))
			return NULL;
	}
	if (*metric == '_')
		return metric + 1;
	return *metric ? NULL : metric;
}

static bool sample_identify(struct sample *s, const char *metric, struct arena *a)
{
	for (const struct family *f = families; f < families + ARRAY_LEN(families); f++) {
		const char *rest =
			metric_skip(metric_skip(metric, str_of(f->domain)), str_of(f->type));

		for (const char *at = f->names; rest && *at; at += strspn(at, " ")) {
			struct str name = {at, strcspn(at, " ")};

			at += name.len;
			s->suffix = metric_skip(rest, name);
			if (!s->suffix)
				continue;
			s->family = f;
			s->name = str_dup(a, name).data;
			s->object = arena_printf(a, "%s:type=%s", f->domain, f->type);
			if (f->kind != MBEAN_GROUP)
				s->object = arena_printf(a, "%s,name=%s", s->object, s->name);
			return true;
		}
	}
	return false;
}

/* The label values of these metrics need no escapes. */
static void sample_add_labels(struct sample *s, char *labels, struct arena *a)
{
	static const char *const mixed_case[] = {"clientId", "delayedOperation"};

	for (unsigned count = 0; labels && count < OBJECT_KEYS_MAX; count++) {
		char *label = strsep(&labels, ",");
		const char *key = strsep(&label, "=");

		if (!label || *label++ != '"')
			return;
		label[strcspn(label, "\"")] = '\0';
		for (size_t i = 0; i < ARRAY_LEN(mixed_case); i++)
			if (strcasecmp(key, mixed_case[i]) == 0)
				key = mixed_case[i];
		if (strcmp(key, "quantile") == 0)
			s->percentile = label + strspn(label, "0.");
		else
			s->object = arena_printf(a, "%s,%s=%s", s->object, key, label);
	}
}

/* ---- Attributes ------------------------------------------------------------------------------ */

const char *mbean_double_text(struct arena *arena, double value)
{
	uint64_t bits;

	memcpy(&bits, &value, sizeof(bits));
	return number_text_double(bits, arena_alloc(arena, NUMBER_TEXT_MAX));
}

static struct mbean_attribute *mbeans_add(struct mbeans *m, const struct sample *s,
					  const char *name, const char *text)
{
	m->attributes = grow_array(m->attributes, m->count, &m->cap, sizeof(*m->attributes));
	m->attributes[m->count] = (struct mbean_attribute){
		.key = arena_printf(&m->arena, "%s:%s", s->object, name),
		.object = s->object,
		.name = name,
		.text = text,
		.count = strtod(s->value, NULL),
	};
	return &m->attributes[m->count++];
}

static void parser_add(struct parser *p, const struct sample *s)
{
	struct mbeans *m = p->mbeans;
	struct arena *a = &m->arena;
	double value = strtod(s->value, NULL);

	switch (s->family->kind) {
	case MBEAN_GAUGE:
		if (strcmp(s->suffix, "oneminuterate") == 0)
			mbeans_add(m, s, "OneMinuteRate", mbean_double_text(a, value));
		else
			mbeans_add(m, s, "Value", s->value);
		break;
	case MBEAN_METER:
		mbeans_add(m, s, "Count", s->value);
		mbeans_add(m, s, "EventType", s->family->event_type);
		mbeans_add(m, s, "RateUnit", "SECONDS");
		mbeans_add(m, s, "MeanRate", mbean_double_text(a, value / p->uptime_s));
		mbeans_add(m, s, "OneMinuteRate", NULL)->window_s = 60;
		mbeans_add(m, s, "FiveMinuteRate", NULL)->window_s = 5 * 60;
		mbeans_add(m, s, "FifteenMinuteRate", NULL)->window_s = 15 * 60;
		break;
	case MBEAN_HISTOGRAM:
		if (s->percentile) {
			mbeans_add(m, s, arena_printf(a, "%sthPercentile", s->percentile),
				   mbean_double_text(a, value));
		} else if (strcmp(s->suffix, "sum") == 0) {
			p->sum = value;
		} else {
			mbeans_add(m, s, "Count", s->value);
			mbeans_add(m, s, "Mean", mbean_double_text(a, p->sum / MAX(value, 1.0)));
		}
		break;
	case MBEAN_GROUP: mbeans_add(m, s, s->name, mbean_double_text(a, value)); break;
	}
}

static int attribute_order(const void *a, const void *b)
{
	const struct mbean_attribute *x = a, *y = b;

	return strcmp(x->key, y->key);
}

void mbeans_init(struct mbeans *m)
{
	*m = (struct mbeans){0};
	arena_init(&m->arena);
}

void mbeans_fini(struct mbeans *m)
{
	arena_fini(&m->arena);
	free(m->attributes);
}

void mbeans_parse(struct mbeans *m, char *page, int64_t now_ms)
{
	const char *start = strstr(page, "\nprocess_start_time_seconds ");
	double start_s = start ? strtod(strchr(start, ' '), NULL) : 0;
	struct parser parser = {m, .uptime_s = MAX((double)now_ms / 1000 - start_s, 1.0)};

	arena_reset(&m->arena);
	m->count = 0;
	while (page) {
		char *value = strsep(&page, "\n");
		char *labels = strsep(&value, " ");
		const char *metric = strsep(&labels, "{");
		struct sample sample = {0};

		if (!value || !sample_identify(&sample, metric, &m->arena))
			continue;
		sample.value = arena_strdup(&m->arena, value);
		sample_add_labels(&sample, labels, &m->arena);
		parser_add(&parser, &sample);
	}
	if (m->count > 0)
		qsort(m->attributes, m->count, sizeof(*m->attributes), attribute_order);
}

const struct mbean_attribute *mbeans_find(const struct mbeans *m, const char *key)
{
	const struct mbean_attribute wanted = {.key = key};

	if (m->count == 0)
		return NULL;
	return bsearch(&wanted, m->attributes, m->count, sizeof(wanted), attribute_order);
}

/* ---- Object names ---------------------------------------------------------------------------- */

static bool object_matches(char *pattern, char *object)
{
	const char *keys[OBJECT_KEYS_MAX]; /* "KEY=VALUE" */
	size_t key_count = 0, matched_count = 0;
	bool allows_more = false;

	if (fnmatch(strsep(&pattern, ":"), strsep(&object, ":"), 0) != 0)
		return false;
	while (object && key_count < OBJECT_KEYS_MAX)
		keys[key_count++] = strsep(&object, ",");
	while (pattern) {
		const char *item = strsep(&pattern, ",");
		bool is_found = false;

		for (size_t i = 0; i < key_count; i++)
			is_found |= fnmatch(item, keys[i], 0) == 0;
		if (!is_found)
			return false;
		allows_more |= strcmp(item, "*") == 0;
		matched_count++;
	}
	return allows_more || matched_count == key_count;
}

bool mbean_matches(const char *pattern, const char *object)
{
	char *pattern_copy = xstrdup(pattern), *object_copy = xstrdup(object);
	bool matches = object_matches(pattern_copy, object_copy);

	free(pattern_copy);
	free(object_copy);
	return matches;
}
