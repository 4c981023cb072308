/* Spare references to topic images, owned by one thread.
 *
 * Every Produce and Fetch request holds its topics. A request that ends leaves its reference here
 * for the next one, so that the shards do not write to the image's shared counter. */
#ifndef OTTLA_BROKER_METADATA_TOPIC_REFS_H
#define OTTLA_BROKER_METADATA_TOPIC_REFS_H

#include "broker/metadata/topic_image.h"

enum { TOPIC_REFS_SLOTS = 64 };

/* Start it zeroed. */
struct topic_refs {
    struct topic_refs_slot {
        struct topic_image *topic; /* valid while `count` is above 0 */
        unsigned count;
    } slots[TOPIC_REFS_SLOTS];
};

/* Like topic_image_ref. */
struct topic_image *topic_refs_take(struct topic_refs *refs, struct topic_image *topic);

/* Like topic_image_unref, but the image lives until topic_refs_flush. */
void topic_refs_return(struct topic_refs *refs, struct topic_image *topic);

/* Releases all spare references. */
void topic_refs_flush(struct topic_refs *refs);

#endif
