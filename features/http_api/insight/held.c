/* The records of a topic that a consumer does not get yet. */
#include <assert.h>

#include "client/admin/extensions.h"
#include "client/admin/offsets.h"
#include "features/http_api/handlers.h"

json_t *api_get_held(struct exchange *exchange)
{
    const struct topic_info *topic = api_ready(exchange) ? api_topic(exchange) : NULL;
    struct topic_partitions led = {0};
    struct partition_offsets ends;
    struct partition_offsets stable;
    struct delayed_topics delayed;
    int64_t unstable = 0;
    if (topic == NULL) {
        return NULL;
    }
    EACH(partition, topic->partitions) {
        if (partition->leader >= 0) {
            *ARRAY_PUSH(exchange->arena, led) =
                (struct topic_partition){topic->name, partition->index};
        }
    }
    /* The ends come first, so that a record that arrives meanwhile does not count. */
    if (!admin_list_offsets(exchange->client, exchange->arena, led, ADMIN_LATEST, &ends) ||
        !admin_list_stable_offsets(exchange->client, exchange->arena, led, &stable) ||
        !admin_list_delayed(exchange->client, exchange->arena, &delayed)) {
        return NULL;
    }
    assert(ends.count == led.count && stable.count == led.count);
    for (int32_t i = 0; i < led.count; i++) {
        if (stable.items[i].offset >= 0 && ends.items[i].offset > stable.items[i].offset) {
            unstable += ends.items[i].offset - stable.items[i].offset;
        }
    }
    const struct delayed_topic *own = ARRAY_FIND(delayed, topic->name);
    return json_pack("{sIsI}", "unstable", (json_int_t)unstable, "delayed",
                     (json_int_t)(own != NULL ? own->waiting : 0));
}
