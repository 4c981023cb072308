/* A filter compares texts exactly: the principal "User:*" selects the ACLs of that wildcard. */
#include "broker/authorizer/acl_filter.h"

#include <assert.h>
#include <string.h>

#include "broker/security/acl.h"

const char *acl_filter_fault(const struct access_control_entry_record *filter)
{
    if (filter->resource_type < ACL_ANY || filter->resource_type >= ACL_RESOURCE_END) {
        return "The resource type is unknown.";
    }
    if (filter->pattern_type < ACL_ANY || filter->pattern_type >= ACL_PATTERN_END) {
        return "The pattern type is unknown.";
    }
    if (filter->operation < ACL_ANY || filter->operation >= ACL_OPERATION_END) {
        return "The operation is unknown.";
    }
    if (filter->permission_type < ACL_ANY || filter->permission_type >= ACL_PERMISSION_END) {
        return "The permission type is unknown.";
    }
    return NULL;
}

struct acl_range acl_filter_range(const struct access_control_entry_record *filter,
                                  const struct record_table *acls)
{
    assert(acl_filter_fault(filter) == NULL);
    if (filter->resource_type == ACL_ANY || filter->pattern_type < ACL_LITERAL ||
        filter->resource_name.data == NULL) {
        return (struct acl_range){0, record_table_count(acls)};
    }
    struct access_control_entry_record key = {
        .resource_type = filter->resource_type,
        .pattern_type = filter->pattern_type,
        .resource_name = filter->resource_name,
        .principal = filter->principal.data != NULL ? filter->principal : VIEW_EMPTY,
        .host = VIEW_EMPTY};
    struct acl_range range = {.first = record_table_lower_bound(acls, &key)};
    for (range.end = range.first; range.end < record_table_count(acls); range.end++) {
        const struct access_control_entry_record *acl = record_table_at(acls, range.end);
        if (!view_equal(acl->resource_name, key.resource_name) ||
            (filter->principal.data != NULL && !view_equal(acl->principal, key.principal))) {
            break;
        }
    }
    assert(range.first <= range.end);
    return range;
}

static bool selects_number(int8_t wanted, int8_t number)
{
    return wanted == ACL_ANY || wanted == number;
}

static bool selects_text(struct view wanted, struct view text)
{
    assert(text.data != NULL);
    return wanted.data == NULL || view_equal(wanted, text);
}

static bool selects_pattern(const struct access_control_entry_record *filter,
                            const struct access_control_entry_record *acl)
{
    struct view wanted = filter->resource_name;
    struct view name = acl->resource_name;
    if (filter->pattern_type != ACL_MATCH) {
        return selects_number(filter->pattern_type, acl->pattern_type) &&
               selects_text(wanted, name);
    }
    if (wanted.data == NULL || acl->pattern_type == ACL_LITERAL) {
        return selects_text(wanted, name) || view_is(name, "*");
    }
    return name.length <= wanted.length && memcmp(name.data, wanted.data, name.length) == 0;
}

bool acl_filter_matches(const struct access_control_entry_record *filter,
                        const struct access_control_entry_record *acl)
{
    return selects_number(filter->resource_type, acl->resource_type) &&
           selects_number(filter->operation, acl->operation) &&
           selects_number(filter->permission_type, acl->permission_type) &&
           selects_pattern(filter, acl) && selects_text(filter->principal, acl->principal) &&
           selects_text(filter->host, acl->host);
}
