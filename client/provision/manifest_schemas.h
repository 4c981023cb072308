/* The schemas of a manifest: their references, their order and their syntax. Pure. */
#ifndef OTTLA_CLIENT_PROVISION_MANIFEST_SCHEMAS_H
#define OTTLA_CLIENT_PROVISION_MANIFEST_SCHEMAS_H

#include "client/provision/manifest.h"
#include "schema/schema.h"

/* For manifest_finish: sorts, links, orders and parses them. It may set the manifest's error. */
void manifest_check_schemas(struct manifest *manifest);

/* Null if the schema refers to one that only the registry has. */
const struct schema *manifest_parse_schema(struct task *task, const struct manifest_schema *schema);

#endif
