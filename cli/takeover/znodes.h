/* Reads the metadata that Kafka 2.0 to 3.9 keeps in ZooKeeper. */
#ifndef OTTLA_CLI_TAKEOVER_ZNODES_H
#define OTTLA_CLI_TAKEOVER_ZNODES_H

#include "cli/takeover/kafka_metadata.h"

/* A tree of znodes. The functions are those of client/zookeeper/session.h, but log their
 * failure. */
struct znode_source {
    bool (*get)(void *context, const char *path, struct arena *arena, struct view *data);
    bool (*list)(void *context, const char *path, struct arena *arena, struct strings *names);
    void *context;
};

/* With `deletes_topics`, topics that are marked for deletion are left out. *cluster_id is null if
 * no Kafka has used the tree. */
bool znodes_read(const struct znode_source *source, bool deletes_topics, struct arena *arena,
                 struct kafka_metadata *metadata, const char **cluster_id);

#endif
