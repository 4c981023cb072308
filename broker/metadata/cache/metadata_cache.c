/* The life cycle of the cache, and its lookups. */
#include "broker/metadata/cache/metadata_cache.h"

#include <stdlib.h>

#include "base/memory.h"

struct metadata_cache *metadata_cache_new(struct cluster_image *cluster)
{
    struct metadata_cache *cache = memory_new_zero(1, sizeof *cache);
    cache->cluster = cluster;
    topic_index_init(&cache->topics_by_name, TOPIC_INDEX_NAME);
    topic_index_init(&cache->topics_by_id, TOPIC_INDEX_ID);
    return cache;
}

void metadata_cache_free(struct metadata_cache *cache)
{
    topic_refs_flush(&cache->topic_refs);
    topic_index_free(&cache->topics_by_name);
    topic_index_free(&cache->topics_by_id);
    cluster_image_unref(cache->cluster);
    free(cache);
}

struct topic_image *metadata_topic(const struct metadata_cache *cache, struct view name)
{
    return name.data == NULL ? NULL : topic_index_find(&cache->topics_by_name, name);
}

struct topic_image *metadata_topic_by_id(const struct metadata_cache *cache, struct uuid id)
{
    return topic_index_find_id(&cache->topics_by_id, id);
}

bool metadata_has_partition(const struct metadata_cache *cache, struct uuid id, int32_t partition)
{
    const struct topic_image *topic = metadata_topic_by_id(cache, id);
    return topic != NULL && topic_image_has(topic, partition);
}

static int by_topic_name(const void *a, const void *b)
{
    return view_compare((*(struct topic_image *const *)a)->name,
                        (*(struct topic_image *const *)b)->name);
}

void metadata_each_topic(const struct metadata_cache *cache,
                         void (*each)(void *context, struct topic_image *topic), void *context)
{
    size_t count = cache->topics_by_name.count;
    struct topic_image **sorted = memory_new_zero(count, sizeof(struct topic_image *));
    uint32_t cursor = 0;
    for (size_t i = 0; i < count; i++) {
        sorted[i] = topic_index_next(&cache->topics_by_name, &cursor);
    }
    qsort(sorted, count, sizeof(struct topic_image *), by_topic_name);
    for (size_t i = 0; i < count; i++) {
        each(context, sorted[i]);
    }
    free(sorted);
}
