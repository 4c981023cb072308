/* The table is sorted by resource type, pattern type, name and principal, so a decision takes a few
 * binary searches however many ACLs a resource or a principal has. */
#include "broker/authorizer/acl_rules.h"

#include <assert.h>
#include <string.h>

#include "base/sorted.h"
#include "base/view_split.h"
#include "broker/config/describe.h"
#include "io/acl_host.h"
#include "messages/metadata_records.h"

enum { ALL_OPERATIONS = (1U << ACL_OPERATION_END) - (1U << ACL_READ) };

#define WILDCARD VIEW_LITERAL("*")

/* A position in the table's order. A null user is before all principals of the name. */
struct key {
    enum acl_resource resource;
    enum acl_pattern pattern;
    struct view name;
    struct view user;
    bool is_group; /* `user` names a group */
};

/* The ACLs that apply to a resource, summed up. */
struct verdict {
    bool has_acls;
    uint32_t allowed;
    uint32_t denied;
};

static const struct access_control_entry_record *acl_at(const struct acl_question *question,
                                                        size_t index)
{
    return record_table_at(question->acls, index);
}

static int compare_principal(struct view principal, bool is_group, struct view user)
{
    const struct view prefix =
        is_group ? VIEW_LITERAL(ACL_GROUP_PREFIX) : VIEW_LITERAL(ACL_USER_PREFIX);
    size_t head = principal.length < prefix.length ? principal.length : prefix.length;
    int order = view_compare(view_slice(principal, 0, head), prefix);
    return order != 0 ? order
                      : view_compare(view_slice(principal, head, principal.length - head), user);
}

static int compare_pattern(const struct access_control_entry_record *acl, const struct key *key)
{
    int order = acl->resource_type - (int)key->resource;
    return order != 0 ? order : acl->pattern_type - (int)key->pattern;
}

static int compare(const struct access_control_entry_record *acl, const struct key *key)
{
    int order = compare_pattern(acl, key);
    order = order != 0 ? order : view_compare(acl->resource_name, key->name);
    return order != 0 || key->user.data == NULL
               ? order
               : compare_principal(acl->principal, key->is_group, key->user);
}

static size_t lower_bound(const struct acl_question *question, const struct key *key)
{
    return LOWER_BOUND(i, record_table_count(question->acls),
                       compare(acl_at(question, i), key) < 0);
}

static bool is_at(const struct acl_question *question, size_t index, const struct key *key)
{
    return index < record_table_count(question->acls) && compare(acl_at(question, index), key) == 0;
}

static uint32_t operations_of(const struct access_control_entry_record *acl)
{
    bool is_known = acl->operation > ACL_ALL && acl->operation < ACL_OPERATION_END;
    return acl->operation == ACL_ALL ? ALL_OPERATIONS : is_known ? 1U << acl->operation : 0;
}

/* Returns the index behind the principal's ACLs. */
static size_t add_user(const struct acl_question *question, const struct key *key,
                       struct verdict *verdict)
{
    assert(key->user.data != NULL);
    size_t at = lower_bound(question, key);
    for (; is_at(question, at, key); at++) {
        const struct access_control_entry_record *acl = acl_at(question, at);
        if (acl_host_matches(acl->host, question->principal->address)) {
            *(acl->permission_type == ACL_ALLOW ? &verdict->allowed : &verdict->denied) |=
                operations_of(acl);
        }
    }
    return at;
}

/* Both lists are sorted, so a group below the next ACL needs no search. */
static void add_groups(const struct acl_question *question, struct key key, struct verdict *verdict)
{
    struct view rest = question->principal->groups;
    key.is_group = true;
    key.user = WILDCARD;
    add_user(question, &key, verdict);
    for (size_t at = 0; rest.length > 0 && at < record_table_count(question->acls);) {
        key.user = view_take_field(&rest, '\n');
        if (compare(acl_at(question, at), &key) <= 0) {
            at = add_user(question, &key, verdict);
        }
    }
}

/* Adds the ACLs of exactly this pattern. Returns the index of the first, or of their successor. */
static size_t add_pattern(const struct acl_question *question, enum acl_pattern pattern,
                          struct view name, struct verdict *verdict)
{
    struct key key = {question->resource, pattern, name, VIEW_NULL};
    size_t first = lower_bound(question, &key);
    if (is_at(question, first, &key)) {
        verdict->has_acls = true;
        key.user = question->principal->user;
        add_user(question, &key, verdict);
        key.user = WILDCARD;
        add_user(question, &key, verdict);
        if (question->principal->groups.length > 0) {
            add_groups(question, key, verdict);
        }
    }
    return first;
}

/* Longest prefix first. Every shorter prefix in the table is also a prefix of the ACL before the
 * one that was searched, so the search goes on with the part that those two have in common. */
static void add_prefixes(const struct acl_question *question, struct view name,
                         struct verdict *verdict)
{
    const struct key section = {.resource = question->resource, .pattern = ACL_PREFIXED};
    for (;;) {
        size_t first = add_pattern(question, ACL_PREFIXED, name, verdict);
        if (first == 0 || compare_pattern(acl_at(question, first - 1), &section) != 0) {
            return;
        }
        struct view before = acl_at(question, first - 1)->resource_name;
        size_t common = 0;
        while (common < before.length && common < name.length &&
               before.data[common] == name.data[common]) {
            common++;
        }
        assert(common < name.length);
        name.length = common;
    }
}

static uint32_t with_implied(uint32_t allowed)
{
    if ((allowed & (1U << ACL_READ | 1U << ACL_WRITE | 1U << ACL_DELETE | 1U << ACL_ALTER)) != 0) {
        allowed |= 1U << ACL_DESCRIBE;
    }
    if ((allowed & 1U << ACL_ALTER_CONFIGS) != 0) {
        allowed |= 1U << ACL_DESCRIBE_CONFIGS;
    }
    return allowed;
}

uint32_t acl_allowed_operations(const struct acl_question *question, struct view name)
{
    assert(question->resource >= ACL_TOPIC && question->resource < ACL_RESOURCE_END);
    if (question->policy == ACL_POLICY_UNRESTRICTED) {
        return ALL_OPERATIONS;
    }
    struct verdict verdict = {0};
    name = name.data != NULL ? name : VIEW_EMPTY;
    add_pattern(question, ACL_LITERAL, name, &verdict);
    add_pattern(question, ACL_LITERAL, WILDCARD, &verdict);
    add_prefixes(question, name, &verdict);
    if (!verdict.has_acls) {
        return question->policy == ACL_POLICY_ALLOW ? ALL_OPERATIONS : 0;
    }
    return with_implied(verdict.allowed) & ~verdict.denied;
}

/* A binary search over the lines. */
bool principal_has_group(const struct principal *principal, struct view name)
{
    const struct view groups = principal->groups;
    size_t low = 0;
    size_t high = groups.length;
    while (low < high) {
        const uint8_t *before = memrchr(groups.data + low, '\n', (high - low) / 2);
        size_t start = before != NULL ? (size_t)(before - groups.data) + 1 : low;
        struct view rest = view_slice(groups, start, high - start);
        int order = view_compare(view_take_field(&rest, '\n'), name);
        if (order == 0) {
            return true;
        }
        low = order < 0 ? high - rest.length : low;
        high = order < 0 ? high : start;
    }
    return false;
}

static bool is_named(const struct principal *principal, struct view name)
{
    const struct view prefix = VIEW_LITERAL(ACL_GROUP_PREFIX);
    if (principal->groups.length > 0 && view_starts_with(name, prefix)) {
        name = view_slice(name, prefix.length, name.length - prefix.length);
        return view_equal(name, WILDCARD) || principal_has_group(principal, name);
    }
    return compare_principal(name, false, principal->user) == 0 ||
           compare_principal(name, false, WILDCARD) == 0;
}

static bool grants(const struct acl_question *question,
                   const struct access_control_entry_record *acl, enum acl_operation operation)
{
    return acl->permission_type == ACL_ALLOW && (operations_of(acl) & 1U << operation) != 0 &&
           is_named(question->principal, acl->principal) &&
           acl_host_matches(acl->host, question->principal->address);
}

/* Whether a Deny covers every name that the ACL does. */
static bool is_overruled(const struct acl_question *question,
                         const struct access_control_entry_record *acl,
                         enum acl_operation operation)
{
    struct verdict verdict = {0};
    bool is_literal = acl->pattern_type == ACL_LITERAL;
    add_pattern(question, ACL_LITERAL, WILDCARD, &verdict);
    if (is_literal) {
        add_pattern(question, ACL_LITERAL, acl->resource_name, &verdict);
    }
    if (!is_literal || !view_equal(acl->resource_name, WILDCARD)) {
        add_prefixes(question, acl->resource_name, &verdict);
    }
    return (verdict.denied & 1U << operation) != 0;
}

bool acl_allows_any(const struct acl_question *question, enum acl_operation operation)
{
    assert(operation > ACL_ALL && operation < ACL_OPERATION_END);
    /* Kafka probes this name for the effect of the policy. */
    if ((acl_allowed_operations(question, VIEW_LITERAL("hardcode")) & 1U << operation) != 0) {
        return true;
    }
    const struct key first = {question->resource, ACL_LITERAL, VIEW_EMPTY, VIEW_NULL};
    for (size_t at = lower_bound(question, &first); at < record_table_count(question->acls); at++) {
        const struct access_control_entry_record *acl = acl_at(question, at);
        if (acl->resource_type != (int)question->resource) {
            break;
        }
        if (grants(question, acl, operation) && !is_overruled(question, acl, operation)) {
            return true;
        }
    }
    return false;
}

enum acl_resource acl_resource_of_config(int8_t config_resource_type, struct view *name)
{
    if (config_resource_type == CONFIG_RESOURCE_TOPIC) {
        return ACL_TOPIC;
    }
    if (config_resource_type == CONFIG_RESOURCE_GROUP) {
        return ACL_GROUP;
    }
    *name = ACL_CLUSTER_NAME;
    return ACL_CLUSTER;
}

enum kafka_error acl_denial_error(enum acl_resource resource)
{
    static const enum kafka_error errors[ACL_RESOURCE_END] = {
        [ACL_TOPIC] = KAFKA_TOPIC_AUTHORIZATION_FAILED,
        [ACL_GROUP] = KAFKA_GROUP_AUTHORIZATION_FAILED,
        [ACL_CLUSTER] = KAFKA_CLUSTER_AUTHORIZATION_FAILED,
        [ACL_TRANSACTIONAL_ID] = KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
        [ACL_DELEGATION_TOKEN] = KAFKA_DELEGATION_TOKEN_AUTHORIZATION_FAILED,
        [ACL_USER] = KAFKA_DELEGATION_TOKEN_AUTHORIZATION_FAILED,
    };
    assert(resource >= ACL_TOPIC && resource < ACL_RESOURCE_END);
    return errors[resource];
}
