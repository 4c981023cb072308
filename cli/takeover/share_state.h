/* Converts a partition of __share_group_state. Kafka writes ShareUpdate records between snapshots;
 * Ottla reads only ShareSnapshot records. */
#ifndef OTTLA_CLI_TAKEOVER_SHARE_STATE_H
#define OTTLA_CLI_TAKEOVER_SHARE_STATE_H

#include "cli/takeover/log_import.h"

/* As log_import. The new log starts at the end of Kafka's, with one snapshot for each key. */
bool share_state_import(const char *from, const struct kafka_folder *folder, const char *to,
                        struct uuid topic_id, struct imported_log *result);

#endif
