/* Topics that the node's init file declares. They are never auto-created with the defaults. */
#ifndef OTTLA_BROKER_REQUEST_DECLARED_TOPICS_H
#define OTTLA_BROKER_REQUEST_DECLARED_TOPICS_H

#include "broker/node.h"

struct declared_topics {
    /* Any shard may call it. It does not block. */
    bool (*claim)(void *context, struct view name);
    void *context;
};

/* For a missing topic that is about to be auto-created. True if it is declared: it is then created
 * from its declaration in the background, and the client has to retry. */
static inline bool declared_topics_claim(const struct broker *broker, struct view name)
{
    const struct declared_topics *topics = broker->declared_topics;
    return topics != NULL && topics->claim(topics->context, name);
}

#endif
