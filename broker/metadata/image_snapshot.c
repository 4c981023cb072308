/* The image as records: what a fresh image must be told to become this one. Cannot fail. */
#include "broker/metadata/image_state.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/metadata/move_record.h"
#include "messages/ottla_records.h"

static void add_groups(const struct topic_image *topic, struct record_list *records)
{
    struct partition_groups_record record = partition_groups_record_default;
    struct partition_groups_record_partition_group *groups =
        memory_new_zero(topic->group_count, sizeof *groups);
    for (uint32_t i = 0; i < topic->group_count; i++) {
        groups[i].group_id = (int64_t)topic->groups[i].id;
        groups[i].replicas = (int32_t *)(uintptr_t)partition_group_original(
            &topic->groups[i], &groups[i].replicas_count);
    }
    size_t count = (size_t)topic->partition_count;
    uint8_t *slots = memory_new(2 * count);
    for (size_t i = 0; i < count; i++) {
        store_be16(slots + 2 * i, topic->slots[i]);
    }
    record.topic_id = topic->id;
    record.groups = groups;
    record.groups_count = (int32_t)topic->group_count;
    record.slots = (struct view){slots, 2 * count};
    record_list_add(records, &partition_groups_record_type, 0, &record);
    free(groups);
    free(slots);
}

static void add_moves(const struct topic_image *topic, struct record_list *records)
{
    for (uint32_t i = 0; i < topic->group_count; i++) {
        if (partition_group_moves(&topic->groups[i]) || topic->groups[i].planned != 0 ||
            topic->groups[i].move_epoch > 0) {
            move_record_add(records, topic->id, &topic->groups[i]);
        }
        if (topic->groups[i].grant.term > 0) {
            grant_record_add(records, topic->id, topic->groups[i].id, topic->groups[i].grant);
        }
    }
}

static void add_topic(const struct topic_image *topic, struct record_list *records)
{
    struct topic_record record = {.name = topic->name, .topic_id = topic->id,
                                  .needs_offset_ids = topic->needs_offset_ids,
                                  .wanted_factor = topic->wanted_factor,
                                  .is_automatic = topic->is_automatic,
                                  .inherited_producer_ids = topic->inherited_producer_ids};
    record_list_add(records, &topic_record_type, 0, &record);
    add_groups(topic, records);
    add_moves(topic, records);
    for (uint32_t i = 0; i < topic->override_count; i++) {
        struct config_record config = {
            .resource_type = 2,
            .resource_name = topic->name,
            .name = view_text(config_keys[topic->overrides[i].key].name),
            .value = topic->overrides[i].value};
        record_list_add(records, &config_record_type, 0, &config);
    }
}

static void add_other_configs(const struct image *image, struct record_list *records)
{
    for (size_t i = 0; i < image->config_count; i++) {
        const struct image_config_entry *entry = &image->configs[i];
        struct config_record config = {.resource_type = entry->resource_type,
                                       .resource_name = view_text(entry->resource_name),
                                       .name = view_text(entry->name),
                                       .value = view_text(entry->value)};
        record_list_add(records, &config_record_type, 0, &config);
    }
}

/* The filter without its trailing zeros, and so empty in a cluster that has deleted no topic. */
static struct view deleted_names_of(const struct image *image)
{
    struct view filter = {image->deleted_names, sizeof image->deleted_names};
    while (filter.length > 0 && filter.data[filter.length - 1] == 0) {
        filter.length--;
    }
    return filter;
}

static void add_counters(const struct image *image, struct view deleted_names,
                         struct record_list *records)
{
    if (image->next_producer_id > 0) {
        struct producer_ids_record ids = producer_ids_record_default;
        ids.next_producer_id = image->next_producer_id;
        record_list_add(records, &producer_ids_record_type, 0, &ids);
    }
    struct next_group_record next = {(int64_t)image->next_group_id, deleted_names};
    record_list_add(records, &next_group_record_type, 0, &next);
}

static void add_nodes(const struct image *image, struct record_list *records)
{
    for (int i = 0; i < image->broker_count; i++) {
        record_list_add(records, &register_broker_record_type,
                        register_broker_record_type.last_version, &image->brokers[i].record);
    }
    for (int i = 0; i < image->voter_count && !planted(PLANT_SNAPSHOT_LACKS_VOTERS); i++) {
        const struct quorum_voter *voter = &image->voters[i];
        struct voter_record record = {voter->node_id, voter->directory_id, voter->host,
                                      voter->port};
        record_list_add(records, &voter_record_type, 0, &record);
    }
}

static void add_format_level(const struct image *image, struct record_list *records)
{
    if (image->format_level > FORMAT_LEVEL_FIRST) {
        struct format_level_record record = {image->format_level, image->first_format_level,
                                             image->level_held_since_ms};
        record_list_add(records, &format_level_record_type, 0, &record);
    }
}

void image_snapshot_nodes(const struct image *image, struct record_list *records)
{
    add_format_level(image, records);
    add_nodes(image, records);
    add_counters(image, VIEW_EMPTY, records);
}

static void add_head(const struct image *image, struct record_list *records)
{
    add_format_level(image, records);
    if (image->cluster_id.data != NULL) {
        struct cluster_record cluster = {image->cluster_id, image->has_kafka_group_hash};
        record_list_add(records, &cluster_record_type, 0, &cluster);
    }
    add_nodes(image, records);
    add_other_configs(image, records);
    mirror_image_snapshot(&image->mirrors, records);
}

bool image_snapshot_part(const struct image *image, struct snapshot_cursor *cursor,
                         size_t max_bytes, struct record_list *records)
{
    assert(!image->draft.is_active);
    const struct record_table *const tables[] = {
        image->group_configs,   image->security.acls,   image->security.credentials,
        image->security.tokens, image->security.quotas, image->lost_tails};
    enum { TABLES = sizeof tables / sizeof *tables };
    if (cursor->section == 0) {
        add_head(image, records);
        cursor->section++;
    }
    while (records->bytes.length < max_bytes) {
        if (cursor->section > TABLES) {
            const struct topic_image *topic = image_next_topic(image, &cursor->position);
            if (topic == NULL) {
                add_counters(image, deleted_names_of(image), records);
                return true;
            }
            add_topic(topic, records);
        } else if (cursor->position < record_table_count(tables[cursor->section - 1])) {
            record_table_snapshot_one(tables[cursor->section - 1], cursor->position++, records);
        } else {
            *cursor = (struct snapshot_cursor){cursor->section + 1};
        }
    }
    return false;
}

void image_snapshot(const struct image *image, struct record_list *records)
{
    (void)image_snapshot_part(image, &(struct snapshot_cursor){0}, SIZE_MAX, records);
}
