/* Inside lib/spec: the model's helpers (spec.c), shared by all its files. */
#ifndef KAVKA_SPEC_SPEC_INT_H
#define KAVKA_SPEC_SPEC_INT_H

#include "spec/spec.h"

struct filter;

/* In the order in which they are written. */
extern const struct spec_section_name {
	const char *name;
	enum spec_section section;
} spec_section_names[4];

extern const struct spec_entity_name {
	const char *protocol, *key, *default_key;
} spec_entity_names[SPEC_ENTITY_COUNT];

/* Each appends a zeroed element, which is valid until the next one is added. */
struct spec_quota *spec_add_quota(struct spec *spec);
struct spec_broker *spec_add_broker(struct spec *spec);
/* Also marks the sections as present. Copies the pattern. */
void spec_add_scope(struct spec *spec, unsigned sections, const char *topic_pattern);

/* For qsort() and bsearch(). Topics and configs use str_order(). */
int spec_acl_order(const void *a, const void *b);
int spec_quota_order(const void *a, const void *b);
int spec_broker_order(const void *a, const void *b);
/* For bsearch() among names or topics: 0 if the element begins with `key`, a struct str. */
int spec_prefix_order(const void *key, const void *element);

/* Copies the strings. */
struct acl spec_acl_dup(struct arena *arena, const struct acl *acl);
/* Whether the two differ at most in their operation. */
bool spec_acl_same_grant(const struct acl *a, const struct acl *b);
/* Whether it is a literal topic ACL other than the wildcard. */
bool spec_acl_is_for_one_topic(const struct acl *acl);
/* Whether the filter matches every topic that the ACL can apply to. That puts the ACL into the
 * scope of the filter's pattern, for exports and pruning alike. */
bool spec_filter_covers(const struct filter *filter, const struct acl *acl);

/* A set of ACLs of one resource type (overlap.c). Begins zeroed, and borrows their strings. */
struct overlap {
	struct overlap_key *keys;
	size_t count, cap;
	bool is_sorted;
};

void overlap_add(struct overlap *set, const struct acl *acl);
/* Whether a member, taken as a prefix, covers the name of `acl` for a principal of both. */
bool overlap_covers(struct overlap *set, const struct acl *acl);
void overlap_fini(struct overlap *set);

/* By its name in the protocol; SPEC_ENTITY_COUNT if there is none. */
enum spec_entity spec_entity_of(struct str type);
/* Why a topic cannot have this name, or NULL if it can. */
const char *spec_topic_name_fault(struct str name);
/* Whether a reassignment sets and removes this config. */
bool spec_config_is_throttle(struct str name);
/* Whether the broker parses `wanted` to the value that it has. */
bool diff_value_equals(const struct spec_config *present, struct str wanted);
/* The canonical text of a quota value. */
struct str spec_quota_value(struct arena *arena, double value);

/* "user alice, default clientId" and "broker 1" */
const char *spec_quota_text(struct arena *arena, const struct spec_quota *quota);
const char *spec_broker_text(struct arena *arena, int32_t id);

void spec_message_add(struct spec_messages *messages, struct arena *arena, struct spec_place place,
		      const char *fmt, ...) PRINTF_LIKE(4, 5);
/* `progress` may be NULL. */
void spec_report(const struct spec_progress *progress, const char *what, size_t done, size_t total);

#endif
