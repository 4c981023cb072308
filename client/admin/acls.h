/* DescribeAcls, CreateAcls and DeleteAcls. */
#ifndef OTTLA_CLIENT_ADMIN_ACLS_H
#define OTTLA_CLIENT_ADMIN_ACLS_H

#include "client/admin/list_call.h"

/* The numbers of the protocol that the tools need by name. 1 is "any" in each field of a filter. */
enum { BINDING_ANY = 1, BINDING_LITERAL = 3, BINDING_DENY = 2, BINDING_ALLOW = 3 };
enum { BINDING_TOPIC = 2, BINDING_CLUSTER = 4 };

/* An ACL, or a filter, in which a null string matches all. */
struct binding {
    int8_t resource_type;
    const char *name;
    int8_t pattern_type;
    const char *principal;
    const char *host;
    int8_t operation;
    int8_t permission;
    int64_t copy_mark; /* only sent: see the schema of CreateAcls */
};

struct bindings {
    struct binding *items;
    int32_t count;
};

/* Kafka's names, such as "DESCRIBE_CONFIGS", by number. Each list ends with null. */
extern const char *const binding_resource_types[];
extern const char *const binding_pattern_types[];
extern const char *const binding_operations[];
extern const char *const binding_permissions[];

/* The name for a number of one of those lists; "UNKNOWN" if it has none. */
const char *binding_name(const char *const *names, int number);

/* Order by resource, and by resource and then entry. */
int binding_compare_resources(const struct binding *a, const struct binding *b);
int binding_compare(const void *a, const void *b);

/* Appends the ACLs that match. */
MUST_USE bool admin_describe_acls(struct client *client, struct arena *arena,
                                  const struct binding *filter, struct bindings *found);

/* In a tool, warns once if any of them is for a group and the broker takes no groups from tokens.
 * admin_add_acls calls it. */
void admin_warn_of_groups(struct client *client, struct arena *arena, struct bindings acls);

/* A result for each ACL. */
struct list_result *admin_add_acls(struct client *client, struct arena *arena,
                                   struct bindings acls);

/* Each fails with the first error of the response. */
MUST_USE bool admin_create_acls(struct client *client, struct arena *arena, struct bindings acls);
MUST_USE bool admin_delete_acls(struct client *client, struct arena *arena,
                                struct bindings filters);

#endif
