/* The entries of cache files at a start. Those that continue the journal's records are added. */
#ifndef OTTLA_BROKER_REPLICA_CACHING_CACHED_BOOT_H
#define OTTLA_BROKER_REPLICA_CACHING_CACHED_BOOT_H

#include "broker/replica/recovery/boot.h"

/* After the replay of the journal in that directory. Blocks. */
MUST_USE enum status cached_boot_load(struct boot *boot, const char *journal_path);

/* Appends them to the group's records, up to the first gap, and sets `cached_from`. `part` may be
 * null. */
void cached_boot_merge(struct journal_boot *part, uint64_t checkpoint_index);

#endif
