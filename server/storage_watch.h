/* Failure of a data directory: its replicas stop acknowledging, the log says what to
 * do, and the directory is tried again until it takes writes. */
#ifndef OTTLA_SERVER_STORAGE_WATCH_H
#define OTTLA_SERVER_STORAGE_WATCH_H

#include <stdbool.h>

#include "storage/journal/journal.h"
#include "storage/log_writer.h"

struct broker;
struct data_dir;

/* The journal's handlers for this directory: replay into its boot, the rest to the shards. */
struct journal_handler storage_watch_handler(struct data_dir *dir);

/* The log writer's settings, likewise. */
struct log_writer_settings storage_watch_writer(struct data_dir *dir);

/* Called about once a second by the main thread: true when the metadata directory had failed and
 * takes writes again. */
bool storage_watch_recovered(struct broker *broker);

/* Likewise for the secondary directories: closes the journals of failed ones. With `may_restart`,
 * true when one that still has replicas takes writes again. */
bool storage_watch_secondaries(struct broker *broker, bool may_restart);

#endif
