/* Opens and closes the data directories of a node, with their journals and log writers. */
#ifndef OTTLA_SERVER_DATA_DIRS_H
#define OTTLA_SERVER_DATA_DIRS_H

#include "base/status.h"

struct broker;

/* After broker->log_dir is open: makes it the metadata directory. */
MUST_USE enum status data_dirs_begin(struct broker *broker);

/* Opens the secondary directories and replays all journals. A secondary directory that cannot be
 * opened is offline, which is no failure. A failure is logged. */
MUST_USE enum status data_dirs_open(struct broker *broker);

/* Starts the log writers. */
void data_dirs_start_writers(struct broker *broker);

/* Closes the journals and stops the log writers, after the shards have ended. */
void data_dirs_stop(struct broker *broker);

/* Releases everything, after the shards are closed. */
void data_dirs_free(struct broker *broker);

#endif
