/* The layout of the consumption archive, which brokers write and clients read. The records are
 * described in docs/reference/queues.md#consumption-archive. */
#ifndef OTTLA_PROTOCOL_CONSUMPTION_H
#define OTTLA_PROTOCOL_CONSUMPTION_H

#include <assert.h>
#include <stdio.h>

#include "base/uuid.h"

#define CONSUMPTION_TOPIC "__consumption_archive"
#define CONSUMPTION_SETTING "ottla.consumption.archive.enable"

enum { CONSUMPTION_VERSION = 1, CONSUMPTION_PARTITIONS = 16, CONSUMPTION_KEY_BYTES = 40 };

/* Where the events of one partition are. The topic id keeps a recreated topic apart. */
struct consumption_place {
    int32_t partition; /* of the archive, modulo its partition count */
    char key[CONSUMPTION_KEY_BYTES];
};

/* The place for a partition of a topic. */
static inline struct consumption_place consumption_place_of(struct uuid topic_id, int32_t partition)
{
    struct consumption_place place = {(topic_id.bytes[0] + partition % CONSUMPTION_PARTITIONS) %
                                      CONSUMPTION_PARTITIONS};
    char id[UUID_TEXT_LENGTH + 1];
    assert(partition >= 0);
    uuid_text(topic_id, id);
    snprintf(place.key, sizeof place.key, "%s:%d", id, partition);
    return place;
}

#endif
