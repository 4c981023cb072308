/* Sends a tombstone where its key is. Clients differ in their partitioners, and added partitions
 * move keys, so a key's hash may name a partition that lacks it. */
#ifndef OTTLA_CLIENT_ADMIN_TOMBSTONES_H
#define OTTLA_CLIENT_ADMIN_TOMBSTONES_H

#include "client/records/bulk_write.h"

/* Reads the whole topic. Each record with a key, a null value and no partition is replaced by one
 * for each partition that has the key. It stays as it is if none has. */
MUST_USE bool admin_place_tombstones(struct client *client, struct arena *arena, const char *topic,
                                     struct bulk_records *records);

#endif
