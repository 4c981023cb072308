/* Client traffic by topic: a hash table on each shard. */
#include "broker/diagnostics/topic_traffic.h"

#include <assert.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/memory.h"
#include "broker/net/detail_counters.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/net/shard.h"

_Static_assert((int)TRAFFIC_COUNTERS <= (int)COUNTED_TRAFFIC_KINDS, "room for deleted topics");

struct topic_traffic {
    UT_hash_handle hh;
    struct uuid topic_id;
    uint64_t counters[TRAFFIC_VALUES];
    struct {
        uint64_t bytes_in;
        uint64_t bytes_out;
    } marks[2]; /* the older first */
};

/* Topic ids are random, so any four of their bytes are a hash. */
static unsigned hash_of(const struct uuid *topic_id)
{
    return load_be32(topic_id->bytes + UUID_BYTES - 4);
}

static struct topic_traffic *find(const struct shard *shard, struct uuid topic_id)
{
    struct topic_traffic *found = NULL;
    HASH_FIND_BYHASHVALUE(hh, shard->traffic, &topic_id, sizeof topic_id, hash_of(&topic_id),
                          found);
    return found;
}

uint64_t *topic_traffic_find(const struct shard *shard, struct uuid topic_id)
{
    struct topic_traffic *traffic = find(shard, topic_id);
    return traffic != NULL ? traffic->counters : NULL;
}

uint64_t *topic_traffic_get(struct shard *shard, struct uuid topic_id)
{
    uint64_t *counters = topic_traffic_find(shard, topic_id);
    if (counters != NULL || metadata_topic_by_id(shard->metadata, topic_id) == NULL) {
        return counters;
    }
    struct topic_traffic *traffic = memory_new_zero(1, sizeof *traffic);
    traffic->topic_id = topic_id;
    HASH_ADD_BYHASHVALUE(hh, shard->traffic, topic_id, sizeof topic_id, hash_of(&topic_id),
                         traffic);
    return traffic->counters;
}

void topic_traffic_add_all(const struct shard *shard, uint64_t *sums)
{
    for (const struct topic_traffic *at = shard->traffic; at != NULL; at = at->hh.next) {
        for (int i = 0; i < TRAFFIC_COUNTERS; i++) {
            sums[i] += at->counters[i];
        }
    }
}

void topic_traffic_mark(struct shard *shard)
{
    for (struct topic_traffic *at = shard->traffic; at != NULL; at = at->hh.next) {
        at->marks[0] = at->marks[1];
        at->marks[1].bytes_in = at->counters[TRAFFIC_BYTES_IN];
        at->marks[1].bytes_out = at->counters[TRAFFIC_BYTES_OUT];
    }
}

void topic_traffic_recent(const struct shard *shard, struct buffer *found)
{
    for (const struct topic_traffic *at = shard->traffic; at != NULL; at = at->hh.next) {
        assert(at->counters[TRAFFIC_BYTES_IN] >= at->marks[0].bytes_in);
        const struct recent_traffic recent = {
            at->topic_id, at->counters[TRAFFIC_BYTES_IN] - at->marks[0].bytes_in,
            at->counters[TRAFFIC_BYTES_OUT] - at->marks[0].bytes_out};
        if (recent.bytes_in > 0 || recent.bytes_out > 0) {
            buffer_append(found, &recent, sizeof recent);
        }
    }
}

void topic_traffic_drop(struct shard *shard, struct uuid topic_id)
{
    struct topic_traffic *traffic = find(shard, topic_id);
    if (traffic != NULL) {
        assert(shard->traffic != NULL);
        struct detail_counters *details = detail_counters_of(shard);
        for (int i = 0; details != NULL && i < TRAFFIC_COUNTERS; i++) {
            details->deleted_traffic[i] += traffic->counters[i];
        }
        HASH_DEL(shard->traffic, traffic);
        free(traffic);
    }
}

void topic_traffic_free(struct shard *shard)
{
    struct topic_traffic *traffic = shard->traffic;
    HASH_CLEAR(hh, shard->traffic);
    while (traffic != NULL) {
        struct topic_traffic *next = traffic->hh.next;
        free(traffic);
        traffic = next;
    }
}
