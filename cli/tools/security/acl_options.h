/* The options of kafka-acls, and the ACLs that they stand for. */
#ifndef OTTLA_CLI_TOOLS_SECURITY_ACL_OPTIONS_H
#define OTTLA_CLI_TOOLS_SECURITY_ACL_OPTIONS_H

#include "client/admin/acls.h"
#include "cli/command/command.h"

extern const struct option_spec acl_option_specs[];

/* Checks the options and gives their ACLs, sorted and without duplicates. A resource without a
 * principal becomes a filter for all of its entries. Returns an error message, or null. */
MUST_USE const char *acl_options_read(const struct command *command, struct bindings *acls);

#endif
