/* A direct-mapped table by topic id. A topic whose slot is taken uses the shared counter. */
#include "broker/metadata/topic_refs.h"

#include <assert.h>

static struct topic_refs_slot *slot_of(struct topic_refs *refs, const struct topic_image *topic)
{
    return &refs->slots[topic->id.bytes[UUID_BYTES - 1] % TOPIC_REFS_SLOTS];
}

struct topic_image *topic_refs_take(struct topic_refs *refs, struct topic_image *topic)
{
    struct topic_refs_slot *slot = slot_of(refs, topic);
    if (slot->count == 0 || slot->topic != topic) {
        return topic_image_ref(topic);
    }
    slot->count--;
    return topic;
}

void topic_refs_return(struct topic_refs *refs, struct topic_image *topic)
{
    struct topic_refs_slot *slot = topic != NULL ? slot_of(refs, topic) : NULL;
    if (slot != NULL && (slot->count == 0 || slot->topic == topic)) {
        slot->topic = topic;
        slot->count++;
    } else {
        topic_image_unref(topic);
    }
}

void topic_refs_flush(struct topic_refs *refs)
{
    for (int i = 0; i < TOPIC_REFS_SLOTS; i++) {
        struct topic_refs_slot *slot = &refs->slots[i];
        if (slot->count > 0) {
            unsigned before = atomic_fetch_sub(&slot->topic->references, slot->count - 1);
            assert(before >= slot->count);
            topic_image_unref(slot->topic);
            slot->count = 0;
        }
    }
}
