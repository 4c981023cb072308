/* The filters of DescribeAcls and DeleteAcls (KIP-140, KIP-290). */
#ifndef OTTLA_BROKER_AUTHORIZER_ACL_FILTER_H
#define OTTLA_BROKER_AUTHORIZER_ACL_FILTER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/bytes.h"
#include "broker/metadata/record_table.h"
#include "messages/metadata_records.h"

/* The copyMark of CreateAcls, or a random number. */
static inline int64_t acl_copy_mark(const struct access_control_entry_record *acl)
{
    return (int64_t)load_be64(acl->id.bytes);
}

/* A filter has the fields of an ACL. ACL_ANY and a null text match everything, and the pattern type
 * ACL_MATCH selects all ACLs that apply to the named resource. */
#define ACL_FILTER_OF(from)                                                              \
    ((struct access_control_entry_record){.resource_type = (from)->resource_type_filter, \
                                          .resource_name = (from)->resource_name_filter, \
                                          .pattern_type = (from)->pattern_type_filter,   \
                                          .principal = (from)->principal_filter,         \
                                          .host = (from)->host_filter,                   \
                                          .operation = (from)->operation,                \
                                          .permission_type = (from)->permission_type})

/* Null, or the reason why the filter is invalid. */
const char *acl_filter_fault(const struct access_control_entry_record *filter);

/* Indexes in a table of ACLs. */
struct acl_range {
    size_t first;
    size_t end;
};

/* The part of security_image.acls that holds all matches of a valid filter. */
struct acl_range acl_filter_range(const struct access_control_entry_record *filter,
                                  const struct record_table *acls);

/* Whether a valid filter selects the ACL. */
bool acl_filter_matches(const struct access_control_entry_record *filter,
                        const struct access_control_entry_record *acl);

#endif
