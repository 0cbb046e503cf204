#include "base/affix.h"
#include "wire/acl.h"

#include <arpa/inet.h>
#include <ctype.h>

static const char *const resource_names[] = {
	[ACL_ANY_RESOURCE] = "ANY",
	[ACL_TOPIC] = "TOPIC",
	[ACL_GROUP] = "GROUP",
	[ACL_CLUSTER] = "CLUSTER",
	[ACL_TRANSACTIONAL_ID] = "TRANSACTIONAL_ID",
	[ACL_DELEGATION_TOKEN] = "DELEGATION_TOKEN",
	[ACL_USER] = "USER",
};
static const char *const pattern_names[] = {
	[ACL_ANY_PATTERN] = "ANY",
	[ACL_MATCH] = "MATCH",
	[ACL_LITERAL] = "LITERAL",
	[ACL_PREFIXED] = "PREFIXED",
};
static const char *const operation_names[] = {
	[ACL_ANY_OPERATION] = "ANY",
	[ACL_ALL] = "ALL",
	[ACL_READ] = "READ",
	[ACL_WRITE] = "WRITE",
	[ACL_CREATE] = "CREATE",
	[ACL_DELETE] = "DELETE",
	[ACL_ALTER] = "ALTER",
	[ACL_DESCRIBE] = "DESCRIBE",
	[ACL_CLUSTER_ACTION] = "CLUSTER_ACTION",
	[ACL_DESCRIBE_CONFIGS] = "DESCRIBE_CONFIGS",
	[ACL_ALTER_CONFIGS] = "ALTER_CONFIGS",
	[ACL_IDEMPOTENT_WRITE] = "IDEMPOTENT_WRITE",
	[ACL_CREATE_TOKENS] = "CREATE_TOKENS",
	[ACL_DESCRIBE_TOKENS] = "DESCRIBE_TOKENS",
	[ACL_TWO_PHASE_COMMIT] = "TWO_PHASE_COMMIT",
};
static const char *const permission_names[] = {
	[ACL_ANY_PERMISSION] = "ANY",
	[ACL_DENY] = "DENY",
	[ACL_ALLOW] = "ALLOW",
};

static const char *name_of(const char *const *names, size_t count, int number)
{
	return number > 0 && (size_t)number < count ? names[number] : "UNKNOWN";
}

const char *acl_resource_name(int type)
{
	return name_of(resource_names, ARRAY_LEN(resource_names), type);
}

const char *acl_pattern_name(int type)
{
	return name_of(pattern_names, ARRAY_LEN(pattern_names), type);
}

const char *acl_operation_name(int operation)
{
	return name_of(operation_names, ARRAY_LEN(operation_names), operation);
}

const char *acl_permission_name(int permission)
{
	return name_of(permission_names, ARRAY_LEN(permission_names), permission);
}

const char *acl_word(const char *name, char out[ACL_WORD_MAX])
{
	size_t len = 0;

	for (size_t i = 0; name[i] && len + 1 < ACL_WORD_MAX; i++)
		if (name[i] != '_')
			out[len++] =
				(char)(i == 0 || name[i - 1] == '_' ? name[i] : tolower(name[i]));
	out[len] = '\0';
	return out;
}

#define BIT(operation) (1 << ACL_##operation)

int32_t acl_operations_of(enum acl_resource type)
{
	switch (type) {
	case ACL_TOPIC:
		return BIT(READ) | BIT(WRITE) | BIT(CREATE) | BIT(DELETE) | BIT(ALTER) |
		       BIT(DESCRIBE) | BIT(DESCRIBE_CONFIGS) | BIT(ALTER_CONFIGS);
	case ACL_GROUP:
		return BIT(READ) | BIT(DELETE) | BIT(DESCRIBE) | BIT(DESCRIBE_CONFIGS) |
		       BIT(ALTER_CONFIGS);
	case ACL_CLUSTER:
		return BIT(CREATE) | BIT(ALTER) | BIT(DESCRIBE) | BIT(CLUSTER_ACTION) |
		       BIT(DESCRIBE_CONFIGS) | BIT(ALTER_CONFIGS) | BIT(IDEMPOTENT_WRITE);
	case ACL_TRANSACTIONAL_ID: return BIT(WRITE) | BIT(DESCRIBE) | BIT(TWO_PHASE_COMMIT);
	case ACL_DELEGATION_TOKEN: return BIT(DESCRIBE);
	case ACL_USER: return BIT(CREATE_TOKENS) | BIT(DESCRIBE_TOKENS);
	default: return 0;
	}
}

/* ---- Filters --------------------------------------------------------------------------------- */

static bool is_number(int8_t number, int count)
{
	return number > 0 && number < count;
}

bool acl_filter_is_valid(const struct acl *filter, const char **what)
{
	*what = "patternFilter";
	if (!is_number(filter->resource_type, ACL_RESOURCE_COUNT) ||
	    !is_number(filter->pattern_type, ACL_PATTERN_COUNT))
		return false;
	*what = "entryFilter";
	return is_number(filter->operation, ACL_OPERATION_COUNT) &&
	       is_number(filter->permission, ACL_PERMISSION_COUNT);
}

static bool name_matches(const struct acl *filter, const struct acl *acl)
{
	if (filter->pattern_type != ACL_MATCH && filter->pattern_type != ACL_ANY_PATTERN &&
	    filter->pattern_type != acl->pattern_type)
		return false;
	if (str_is_null(filter->name) || str_eq(filter->name, acl->name))
		return true;
	if (filter->pattern_type != ACL_MATCH)
		return false;
	return acl->pattern_type == ACL_PREFIXED ? str_starts_with(filter->name, acl->name)
						 : str_is(acl->name, ACL_ANYTHING);
}

bool acl_filter_matches(const struct acl *filter, const struct acl *acl)
{
	return (filter->resource_type == ACL_ANY_RESOURCE ||
		filter->resource_type == acl->resource_type) &&
	       (filter->operation == ACL_ANY_OPERATION || filter->operation == acl->operation) &&
	       (filter->permission == ACL_ANY_PERMISSION ||
		filter->permission == acl->permission) &&
	       (str_is_null(filter->principal) || str_eq(filter->principal, acl->principal)) &&
	       (str_is_null(filter->host) || str_eq(filter->host, acl->host)) &&
	       name_matches(filter, acl);
}

/* ---- CIDR ranges ----------------------------------------------------------------------------- */

int acl_range_parse(struct acl_range *out, struct str text)
{
	const char *slash = text.len ? memchr(text.data, '/', text.len) : NULL;
	char address[INET6_ADDRSTRLEN];
	size_t address_len = slash ? (size_t)(slash - text.data) : 0;
	size_t digits = slash ? text.len - address_len - 1 : 0;
	unsigned bits = 0;

	if (address_len == 0 || address_len >= sizeof(address) || digits == 0 || digits > 3)
		return E_INVALID;
	memcpy(address, text.data, address_len);
	address[address_len] = '\0';
	for (size_t i = 1; i <= digits; i++) {
		if (slash[i] < '0' || slash[i] > '9')
			return E_INVALID;
		bits = bits * 10 + (unsigned)(slash[i] - '0');
	}
	*out = (struct acl_range){.address_len = strchr(address, ':') ? 16 : 4};
	if (inet_pton(out->address_len == 16 ? AF_INET6 : AF_INET, address, out->address) != 1 ||
	    bits > 8u * out->address_len)
		return E_INVALID;
	out->bits = (uint8_t)bits;
	return 0;
}

bool acl_range_has(const struct acl_range *range, const uint8_t *address, size_t address_len)
{
	unsigned bytes = range->bits / 8, rest = range->bits % 8;

	if (address_len != range->address_len || memcmp(range->address, address, bytes) != 0)
		return false;
	return rest == 0 || (range->address[bytes] ^ address[bytes]) >> (8 - rest) == 0;
}

void acl_principal_split(struct str principal, struct str *type, struct str *name)
{
	const char *colon = principal.len ? memchr(principal.data, ':', principal.len) : NULL;
	size_t len = colon ? (size_t)(colon - principal.data) : 0;

	*type = (struct str){principal.data, len};
	*name = principal;
	if (colon)
		*name = (struct str){colon + 1, principal.len - len - 1};
}
