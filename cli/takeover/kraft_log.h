/* Reads the metadata log of a KRaft controller: its latest snapshot and the records after it. */
#ifndef OTTLA_CLI_TAKEOVER_KRAFT_LOG_H
#define OTTLA_CLI_TAKEOVER_KRAFT_LOG_H

#include "cli/takeover/kafka_metadata.h"

/* The key of a control record is a version and one of these types. */
enum { CONTROL_KEY_BYTES = 4 };
enum { LEADER_CHANGE = 2, SNAPSHOT_HEADER, SNAPSHOT_FOOTER, KRAFT_VERSION, KRAFT_VOTERS };

/* `path` is the folder __cluster_metadata-0. Fails unless the node was the only voter, because
 * only then is every record committed. With the id -1 it takes the log of any node. */
bool kraft_log_read(const char *path, int32_t node_id, struct kafka_metadata *metadata);

#endif
