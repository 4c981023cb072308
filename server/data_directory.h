/* Finds the metadata directory among log.dirs, whatever their order. */
#ifndef OTTLA_SERVER_DATA_DIRECTORY_H
#define OTTLA_SERVER_DATA_DIRECTORY_H

#include <stdint.h>

#include "base/status.h"
#include "broker/config/config.h"

/* Its place in config_data_directories: the one with a metadata log; while none has one, the one
 * that knows the voters, then one that is formatted, then the first. STATUS_INVALID with a line in
 * the log when two have a metadata log, one belongs to another node or cluster, or a secondary
 * directory lacks its metadata directory. `cluster_id` may be null or empty: then they must agree.
 */
MUST_USE enum status data_directory_choose(const struct config *config, const char *cluster_id,
                                           uint32_t *place);

#endif
