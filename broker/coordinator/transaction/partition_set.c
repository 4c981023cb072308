/* Two levels of sorted arrays with binary search. An array's capacity is its count rounded up to a
 * power of two, or more. */
#include "broker/coordinator/transaction/partition_set.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/coordinator/common/state_memory.h"

/* Finds the topic, or the index at which it would be inserted. */
static bool find_topic(const struct partition_set *set, struct view name, int32_t *index)
{
    int32_t low = 0;
    int32_t high = set->topic_count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (view_compare(set->topics[middle].topic, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *index = low;
    return low < set->topic_count && view_equal(set->topics[low].topic, name);
}

static bool find_partition(const struct TRANSACTION_TOPIC *topic, int32_t number, int32_t *index)
{
    int32_t low = 0;
    int32_t high = topic->partition_ids_count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (topic->partition_ids[middle] < number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *index = low;
    return low < topic->partition_ids_count && topic->partition_ids[low] == number;
}

/* Returns the array with an unset element at `index`. */
static void *insert_gap(void *items, int32_t count, int32_t index, size_t size)
{
    assert(index >= 0 && index <= count);
    if ((count & (count - 1)) == 0) {
        items = memory_resize(items, count == 0 ? 1 : (size_t)count * 2, size);
    }
    uint8_t *at = (uint8_t *)items + (size_t)index * size;
    memmove(at + size, at, (size_t)(count - index) * size);
    return items;
}

static void close_gap(void *items, int32_t count, int32_t index, size_t size)
{
    assert(index >= 0 && index < count);
    uint8_t *at = (uint8_t *)items + (size_t)index * size;
    memmove(at, at + size, (size_t)(count - index - 1) * size);
}

bool partition_set_has_topic(const struct partition_set *set, struct view topic)
{
    int32_t t;
    return find_topic(set, topic, &t);
}

bool partition_set_has(const struct partition_set *set, struct view topic, int32_t partition)
{
    int32_t t;
    int32_t p;
    return find_topic(set, topic, &t) && find_partition(&set->topics[t], partition, &p);
}

static void add_one(struct partition_set *set, struct view name, int32_t partition)
{
    int32_t t;
    int32_t p;
    assert(name.data != NULL);
    if (!find_topic(set, name, &t)) {
        set->topics = insert_gap(set->topics, set->topic_count++, t, sizeof *set->topics);
        set->topics[t] = (struct TRANSACTION_TOPIC){
            .topic = {(const uint8_t *)view_copy_text(name), name.length}};
        set->record_bytes += name.length + PARTITION_SET_TOPIC_BYTES;
    }
    struct TRANSACTION_TOPIC *topic = &set->topics[t];
    if (!find_partition(topic, partition, &p)) {
        topic->partition_ids =
            insert_gap(topic->partition_ids, topic->partition_ids_count++, p, sizeof(int32_t));
        topic->partition_ids[p] = partition;
        set->record_bytes += PARTITION_SET_PARTITION_BYTES;
    }
}

static void count_memory(struct partition_set *set)
{
    state_recount(STATE_TRANSACTIONS, &set->counted_bytes,
                  partition_set_memory(set->record_bytes, set->topic_count));
}

void partition_set_add(struct partition_set *set, const struct TRANSACTION_TOPIC *topics,
                       int32_t topic_count)
{
    for (int32_t t = 0; t < topic_count; t++) {
        for (int32_t p = 0; p < topics[t].partition_ids_count; p++) {
            add_one(set, topics[t].topic, topics[t].partition_ids[p]);
        }
    }
    count_memory(set);
}

static void free_topic(struct TRANSACTION_TOPIC *topic)
{
    free((void *)(uintptr_t)topic->topic.data);
    free(topic->partition_ids);
}

void partition_set_remove(struct partition_set *set, struct view topic, int32_t partition)
{
    int32_t t;
    int32_t p;
    if (!find_topic(set, topic, &t) || !find_partition(&set->topics[t], partition, &p)) {
        return;
    }
    struct TRANSACTION_TOPIC *found = &set->topics[t];
    assert(set->record_bytes >= PARTITION_SET_PARTITION_BYTES);
    close_gap(found->partition_ids, found->partition_ids_count--, p, sizeof(int32_t));
    set->record_bytes -= PARTITION_SET_PARTITION_BYTES;
    if (found->partition_ids_count == 0) {
        set->record_bytes -= found->topic.length + PARTITION_SET_TOPIC_BYTES;
        free_topic(found);
        close_gap(set->topics, set->topic_count--, t, sizeof *set->topics);
    }
    count_memory(set);
}

void partition_set_clear(struct partition_set *set)
{
    for (int32_t t = 0; t < set->topic_count; t++) {
        free_topic(&set->topics[t]);
    }
    free(set->topics);
    state_recount(STATE_TRANSACTIONS, &set->counted_bytes, 0);
    *set = (struct partition_set){0};
}
