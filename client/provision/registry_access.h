/* A Schema Registry for provisioning: a remote one, or that of the broker's own process. */
#ifndef OTTLA_CLIENT_PROVISION_REGISTRY_ACCESS_H
#define OTTLA_CLIENT_PROVISION_REGISTRY_ACCESS_H

#include "schema/util/doc.h"

struct remote_registry;

struct registry_access {
    /* As remote_call. Null: there is no registry. */
    const struct doc *(*call)(struct task *task, void *context, const char *method,
                              const char *path, const struct doc *body);
    void *context;
};

/* Borrows the registry, which may have no URL. */
struct registry_access registry_access_of(struct remote_registry *remote);

/* A GET, or a POST if there is a body. Null for status 404. */
const struct doc *registry_find(struct task *task, struct registry_access registry,
                                const char *path, const struct doc *body);

#endif
