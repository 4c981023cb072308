/* Keeps the stamps of the journals on other devices current (storage/dirs/journal_link.h). */
#ifndef OTTLA_BROKER_REPLICA_DIRS_JOURNAL_STAMPS_H
#define OTTLA_BROKER_REPLICA_DIRS_JOURNAL_STAMPS_H

#include <stdint.h>

struct replicas;

/* On shard 0, it stamps each such journal that has been written, at most once a second. */
void journal_stamps_tick(struct replicas *replicas, uint64_t now_ms);

#endif
