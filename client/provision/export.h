/* A cluster as a provisioning file, without secrets, defaults or records. */
#ifndef OTTLA_CLIENT_PROVISION_EXPORT_H
#define OTTLA_CLIENT_PROVISION_EXPORT_H

#include "base/buffer.h"
#include "client/client.h"
#include "client/provision/registry_access.h"

/* Appends the YAML text. A failure, also one of the registry, is the client's. A warning
 * says what was left out for want of a right or an API. */
MUST_USE bool export_cluster(struct client *client, struct arena *arena,
                             struct registry_access registry, struct buffer *text,
                             struct strings *warnings);

#endif
