/* Keeps lost tails in the order of topic id, partition and epoch. */
#include "broker/metadata/lost_tails.h"

#include <string.h>

#include "broker/metadata/record_table.h"
#include "messages/ottla_records.h"

static int compare(const void *record, const void *other)
{
    const struct lost_tail_record *a = record;
    const struct lost_tail_record *b = other;
    int order = memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
    if (order == 0) {
        order = (a->partition > b->partition) - (a->partition < b->partition);
    }
    if (order == 0) {
        order = (a->leader_epoch > b->leader_epoch) - (a->leader_epoch < b->leader_epoch);
    }
    return order;
}

static const struct record_order order = {&lost_tail_record_type, compare};

/* The record at this index if it is of the key's partition; else null. */
static const struct lost_tail_record *of_partition(const struct record_table *table, size_t index,
                                                   const struct lost_tail_record *key)
{
    if (index >= record_table_count(table)) {
        return NULL;
    }
    const struct lost_tail_record *at = record_table_at(table, index);
    return uuid_equal(at->topic_id, key->topic_id) && at->partition == key->partition ? at : NULL;
}

int32_t lost_tails_list(const struct record_table *table, struct uuid topic_id, int32_t partition,
                        struct lost_tail out[LOST_TAILS_PER_PARTITION])
{
    const struct lost_tail_record key = {topic_id, partition};
    const struct lost_tail_record *at;
    int32_t count = 0;
    for (size_t i = record_table_lower_bound(table, &key); (at = of_partition(table, i, &key));
         i++) {
        out[count++] = (struct lost_tail){at->leader_epoch, at->end_offset};
    }
    return count;
}

struct lost_tail lost_tails_find(const struct record_table *table, struct uuid topic_id,
                                 int32_t partition, int32_t valid_epoch)
{
    const struct lost_tail_record key = {topic_id, partition};
    struct lost_tail found = {0, INT64_MAX};
    const struct lost_tail_record *at;
    for (size_t i = record_table_lower_bound(table, &key); (at = of_partition(table, i, &key));
         i++) {
        found.epoch = at->leader_epoch;
        if (at->leader_epoch > valid_epoch && at->end_offset < found.end_offset) {
            found.end_offset = at->end_offset;
        }
    }
    return found;
}

bool lost_tails_add(struct record_table **table, const struct lost_tail_record *record)
{
    const struct lost_tail_record key = {record->topic_id, record->partition};
    if (record->partition < 0 || record->end_offset < 0 ||
        record->leader_epoch <= lost_tails_find(*table, key.topic_id, key.partition, 0).epoch) {
        return false;
    }
    size_t first = record_table_lower_bound(*table, &key);
    size_t kept = 0;
    const struct lost_tail_record *at;
    while ((at = of_partition(*table, first + kept, &key)) != NULL) {
        if (at->end_offset < record->end_offset) {
            kept++;
        } else {
            record_table_remove(table, at);
        }
    }
    if (kept == LOST_TAILS_PER_PARTITION) {
        record_table_remove(table, record_table_at(*table, first));
    }
    record_table_put(table, &order, record);
    return true;
}

bool lost_tails_remove_topic(struct record_table **table, struct uuid topic_id)
{
    size_t before = record_table_count(*table);
    size_t first = record_table_lower_bound(*table, &(struct lost_tail_record){topic_id});
    while (first < record_table_count(*table)) {
        const struct lost_tail_record *at = record_table_at(*table, first);
        if (!uuid_equal(at->topic_id, topic_id)) {
            break;
        }
        record_table_remove(table, at);
    }
    return record_table_count(*table) < before;
}
