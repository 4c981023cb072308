/* The snapshot has no brokers; they register. Only its leader is in a partition's ISR, because
 * Kafka takes that registration for an unclean restart and keeps whichever member registers last.
 */
#include "cli/export/kafka_snapshot.h"

#include "base/bytes.h"
#include "broker/config/carried.h"
#include "broker/config/describe.h"
#include "broker/metadata/feature_levels.h"
#include "broker/metadata/format_level.h"
#include "cli/takeover/kraft_log.h"
#include "client/admin/acls.h"
#include "messages/control_records.h"
#include "protocol/codec.h"

enum { EPOCH = 1, BATCH_BYTES = 256 * 1024 };

struct snapshot {
    struct plan *plan;
    struct record_list records;
    struct buffer *content;
    int64_t next_offset;
};

/* Records ------------------------------------------------------------------------------------- */

static void add_config(struct snapshot *snapshot, int8_t type, struct view resource,
                       const char *key, struct view value)
{
    record_list_add(&snapshot->records, &config_record_type, 0,
                    &(struct config_record){type, resource, view_text(key), value});
}

static void add_other_configs(struct snapshot *snapshot)
{
    const struct record_table *groups = image_group_configs(snapshot->plan->image);
    struct arena *arena = snapshot->plan->arena;
    struct image_config config;
    size_t cursor = 0;
    size_t index = 0;
    for (;;) {
        if (index < record_table_count(groups)) {
            const struct config_record *record = record_table_at(groups, index++);
            config = (struct image_config){record->resource_type, record->resource_name,
                                           record->name, record->value};
        } else if (!image_next_config(snapshot->plan->image, &cursor, &config)) {
            break;
        }
        if (config.resource_type > CONFIG_RESOURCE_GROUP) {
            continue; /* the state of the remote store or the balancer */
        }
        const char *key = text_of(arena, config.name);
        enum config_scope scope = config.resource_type == CONFIG_RESOURCE_GROUP
                                      ? CONFIG_SCOPE_GROUP
                                      : CONFIG_SCOPE_BROKER;
        const char *value =
            review_config(&snapshot->plan->review, scope, key, text_of(arena, config.value));
        if (value != NULL) {
            add_config(snapshot, config.resource_type, config.resource, key, view_text(value));
        }
    }
}

struct kafka_acl {
    struct binding binding;
    struct access_control_entry_record record;
};

/* Two spellings of an address become one ACL, because Kafka loads no ACL beside a duplicate. */
static void add_security(struct snapshot *snapshot)
{
    struct plan *plan = snapshot->plan;
    struct security_image others = *image_security(plan->image);
    struct {
        struct kafka_acl *items;
        int32_t count;
    } acls = {0};
    for (size_t i = 0; i < record_table_count(others.acls); i++) {
        const struct access_control_entry_record *own = record_table_at(others.acls, i);
        struct kafka_acl *acl = ARRAY_PUSH(plan->arena, acls);
        *acl = (struct kafka_acl){{own->resource_type, text_of(plan->arena, own->resource_name),
                                   own->pattern_type, text_of(plan->arena, own->principal),
                                   text_of(plan->arena, own->host), own->operation,
                                   own->permission_type},
                                  *own};
        acl->binding.host =
            review_acl(&plan->review, &acl->binding, carried_acls_are_enforced(plan->config));
        acl->record.host = view_text(acl->binding.host);
    }
    ARRAY_SORT(acls, binding_compare);
    EACH(acl, acls) {
        if (acl == acls.items || binding_compare(acl - 1, acl) != 0) {
            record_list_add(&snapshot->records, &access_control_entry_record_type, 0, &acl->record);
        }
    }
    others.acls = NULL;
    security_image_snapshot(&others, &snapshot->records);
}

/* Kafka goes on with a pending reassignment. */
static void add_partition(struct snapshot *snapshot, const struct topic_image *topic,
                          int32_t number)
{
    const struct partition_group *group = topic_image_group(topic, number);
    struct partition_plan partition = plan_partition(snapshot->plan, topic, number);
    struct ints replicas = {0};
    struct ints adding = {0};
    struct ints removing = {0};
    struct arena *arena = snapshot->plan->arena;
    for (int32_t i = 0; i < group->replica_count; i++) {
        int32_t id = group->replicas[i];
        ints_add(arena, &replicas, id);
        if (partition_group_moves(group) && i >= group->target_count) {
            ints_add(arena, &removing, id);
        } else if (!partition_group_was_on(group, id)) {
            ints_add(arena, &adding, id);
        }
    }
    struct partition_record record = partition_record_default;
    record.partition_id = number;
    record.topic_id = topic->id;
    record.replicas = replicas.items;
    record.replicas_count = replicas.count;
    record.adding_replicas = adding.items;
    record.adding_replicas_count = adding.count;
    record.removing_replicas = removing.items;
    record.removing_replicas_count = removing.count;
    record.isr = &partition.leader;
    record.isr_count = 1;
    record.leader = partition.leader;
    record.leader_epoch = partition.leader_epoch;
    record.partition_epoch = 0;
    record_list_add(&snapshot->records, &partition_record_type, 0, &record);
}

static void add_feature(struct snapshot *snapshot, const struct feature *feature)
{
    record_list_add(&snapshot->records, &feature_level_record_type, 0,
                    &(struct feature_level_record){feature->name, feature->level});
}

static void add_records(struct snapshot *snapshot)
{
    const struct image *image = snapshot->plan->image;
    struct feature features[FEATURE_COUNT];
    features_list(false, FORMAT_LEVEL_LATEST, features);
    const struct feature *first = features_find(features, view_text("metadata.version"));
    add_feature(snapshot, first);
    EACH_OF(feature, features, FEATURE_COUNT) {
        if (feature != first && feature->level > 0 &&
            !text_starts_with(text_of(snapshot->plan->arena, feature->name), "ottla.")) {
            add_feature(snapshot, feature);
        }
    }
    EACH(topic, snapshot->plan->topics) {
        record_list_add(&snapshot->records, &topic_record_type, 0,
                        &(struct topic_record){topic->image->name, topic->image->id});
        for (int32_t i = 0; i < topic->image->partition_count; i++) {
            add_partition(snapshot, topic->image, i);
        }
        EACH(config, topic->configs) {
            add_config(snapshot, CONFIG_RESOURCE_TOPIC, topic->image->name, config->key,
                       view_text(config->value));
        }
    }
    add_other_configs(snapshot);
    add_security(snapshot);
    if (image_next_producer_id(image) > 0) {
        record_list_add(&snapshot->records, &producer_ids_record_type, 0,
                        &(struct producer_ids_record){-1, -1, image_next_producer_id(image)});
    }
}

/* The file ------------------------------------------------------------------------------------ */

static void finish_batch(struct snapshot *snapshot, struct batch_builder *builder)
{
    builder->header.base_offset = snapshot->next_offset;
    builder->header.leader_epoch = EPOCH;
    snapshot->next_offset += builder->header.record_count;
    batch_builder_finish(builder, 0, snapshot->content);
}

static void write_control(struct snapshot *snapshot, int kind, const struct message_type *type,
                          const void *message)
{
    struct batch_builder builder;
    struct buffer value = {0};
    uint8_t key[CONTROL_KEY_BYTES];
    store_be32(key, (uint32_t)kind);
    message_encode_valid(type, 0, message, &value);
    batch_builder_start(&builder);
    builder.header.attributes |= BATCH_CONTROL;
    batch_builder_add(&builder, snapshot->plan->latest->metadata_timestamp,
                      (struct view){key, sizeof key}, buffer_view(&value), NULL, 0);
    finish_batch(snapshot, &builder);
    buffer_free(&value);
}

/* A node in single-node mode has no VoterRecord. */
static void write_voters(struct snapshot *snapshot)
{
    const struct plan *plan = snapshot->plan;
    const struct export_state *latest = plan->latest;
    const struct quorum_voter sole = {latest->node_id, .host = latest->host, .port = latest->port};
    struct voters_record record = {0};
    int count;
    const struct quorum_voter *voters = image_voters(plan->image, &count);
    if (count == 0) {
        voters = &sole;
        count = 1;
    }
    for (int i = 0; i < count; i++) {
        const struct quorum_voter *voter = &voters[i];
        const struct export_state *state = node_states_find(plan->states, voter->node_id);
        struct voters_record_endpoint *endpoint =
            ARRAY_NEW(plan->arena, 1, struct voters_record_endpoint);
        *endpoint =
            (struct voters_record_endpoint){latest->controller_listener, voter->host, voter->port};
        *ARRAY_PUSH_TO(plan->arena, record.voters, record.voters_count) =
            (struct voters_record_voter){.voter_id = voter->node_id,
                                         .voter_directory_id = state != NULL ? state->directory_id
                                                                             : voter->directory_id,
                                         .endpoints = endpoint,
                                         .endpoints_count = 1,
                                         .k_raft_version_feature = {0, 1}};
    }
    write_control(snapshot, KRAFT_VERSION, &k_raft_version_record_type,
                  &(struct k_raft_version_record){0, 1});
    write_control(snapshot, KRAFT_VOTERS, &voters_record_type, &record);
}

const char *kafka_snapshot_make(struct plan *plan, struct buffer *content)
{
    struct snapshot snapshot = {plan, .content = content};
    int64_t timestamp = plan->latest->metadata_timestamp;
    add_records(&snapshot);
    write_control(&snapshot, SNAPSHOT_HEADER, &snapshot_header_record_type,
                  &(struct snapshot_header_record){0, timestamp});
    if (plan->latest->controller_listener.length > 0) {
        write_voters(&snapshot);
    }
    for (size_t i = 0; i < snapshot.records.count;) {
        struct batch_builder builder;
        batch_builder_start(&builder);
        while (i < snapshot.records.count && builder.records.length < BATCH_BYTES) {
            batch_builder_add(&builder, timestamp, VIEW_NULL,
                              record_list_get(&snapshot.records, i++), NULL, 0);
        }
        finish_batch(&snapshot, &builder);
    }
    write_control(&snapshot, SNAPSHOT_FOOTER, &snapshot_footer_record_type,
                  &(struct snapshot_footer_record){0});
    const char *name =
        text_format(plan->arena, "%020zu-%010d.checkpoint", snapshot.records.count, EPOCH);
    record_list_free(&snapshot.records);
    return name;
}
