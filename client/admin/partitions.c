/* Sorting, searching and listing topic partitions. */
#include "client/admin/partitions.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int admin_compare_partitions(const void *a, const void *b)
{
    const struct topic_partition *left = a;
    const struct topic_partition *right = b;
    int order = strcmp(left->topic, right->topic);
    return order != 0 ? order
                      : (left->partition > right->partition) - (left->partition < right->partition);
}

void *admin_find_partition(const void *items, int32_t count, size_t size,
                           struct topic_partition key)
{
    assert(size >= sizeof key && key.topic != NULL);
    /* The parentheses avoid the macro of glibc 2.43, whose result would be const. */
    return count > 0 ? (bsearch)(&key, items, (size_t)count, size, admin_compare_partitions) : NULL;
}

struct topic_partitions admin_keys(struct arena *arena, const void *items, int32_t count,
                                   size_t size)
{
    assert(size >= sizeof(struct topic_partition));
    struct topic_partitions keys = {0};
    for (int32_t i = 0; i < count; i++) {
        memcpy(ARRAY_PUSH(arena, keys), (const char *)items + (size_t)i * size, sizeof *keys.items);
    }
    return keys;
}

void admin_sort_unique(struct topic_partitions *partitions)
{
    ARRAY_SORT_UNIQUE(*partitions, admin_compare_partitions);
}

struct strings admin_topic_names(struct arena *arena, struct topic_partitions partitions)
{
    struct strings names = {0};
    EACH(key, partitions) {
        strings_add(arena, &names, key->topic);
    }
    strings_sort_unique(&names);
    return names;
}

struct topic_partitions admin_partitions_of(struct arena *arena, struct topic_infos topics)
{
    struct topic_partitions keys = {0};
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            *ARRAY_PUSH(arena, keys) = (struct topic_partition){topic->name, partition->index};
        }
    }
    return keys;
}

const char *admin_partition_name(struct arena *arena, struct topic_partition key)
{
    assert(key.topic != NULL);
    return text_format(arena, "%s-%d", key.topic, key.partition);
}

void admin_add_result(struct arena *arena, struct partition_results *results, struct view topic,
                      int32_t partition, int code, struct view message)
{
    *ARRAY_PUSH(arena, *results) = (struct partition_result){{text_of(arena, topic), partition},
                                                             failure_of(arena, code, message)};
}
