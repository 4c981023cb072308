/* Validation of metadata records before the active controller proposes them.
 *
 * The records are applied to a scratch image by the code that applies committed records, so the two
 * cannot disagree. The scratch image holds the brokers, voters and counters of the real one, and
 * shares the topics that the records name. */
#include <assert.h>

#include "broker/config/describe.h"
#include "broker/metadata/image_state.h"
#include "messages/ottla_records.h"
#include "protocol/codec.h"

enum { DECODE_LIMIT_BYTES = 64 << 20 };

/* Every record that names a topic. */
union topic_message {
    struct topic_record topic;
    struct partition_groups_record groups;
    struct group_replicas_record replicas;
    struct grant_record grant;
    struct remove_topic_record removal;
    struct config_record config;
};

static bool decodes_as(const struct message_type *type, struct view record, struct arena *arena,
                       union topic_message *message)
{
    int16_t id = -1;
    int16_t version = -1;
    struct view body = VIEW_NULL;
    assert(type->body->size_bytes <= sizeof *message);
    return metadata_record_open(record, &id, &version, &body) == STATUS_OK && id == type->id &&
           message_has_version(type, version) &&
           message_decode_whole(type, version, body, arena, message) == STATUS_OK;
}

static void borrow_named_topics(struct image *trial, const struct image *image, struct view record)
{
    union topic_message message;
    struct arena arena;
    arena_init(&arena, DECODE_LIMIT_BYTES);
    if (decodes_as(&topic_record_type, record, &arena, &message)) {
        image_borrow_topic(trial, image_topic(image, message.topic.name));
        image_borrow_topic(trial, image_topic_by_id(image, message.topic.topic_id));
    } else if (decodes_as(&partition_groups_record_type, record, &arena, &message)) {
        image_borrow_topic(trial, image_topic_by_id(image, message.groups.topic_id));
    } else if (decodes_as(&group_replicas_record_type, record, &arena, &message)) {
        image_borrow_topic(trial, image_topic_by_id(image, message.replicas.topic_id));
    } else if (decodes_as(&grant_record_type, record, &arena, &message)) {
        image_borrow_topic(trial, image_topic_by_id(image, message.grant.topic_id));
    } else if (decodes_as(&remove_topic_record_type, record, &arena, &message)) {
        image_borrow_topic(trial, image_topic_by_id(image, message.removal.topic_id));
    } else if (decodes_as(&config_record_type, record, &arena, &message) &&
               message.config.resource_type == CONFIG_RESOURCE_TOPIC) {
        image_borrow_topic(trial, image_topic(image, message.config.resource_name));
    }
    arena_free(&arena);
}

static bool apply_all(struct image *trial, const struct record_list *records)
{
    struct image_changes changes = {0};
    enum status status = STATUS_OK;
    assert(trial->is_trial);
    for (size_t i = 0; i < records->count && status == STATUS_OK; i++) {
        status = image_apply(trial, record_list_get(records, i), &changes);
    }
    image_changes_free(&changes);
    return status == STATUS_OK;
}

bool image_accepts(const struct image *image, const struct record_list *records)
{
    assert(!image->draft.is_active);
    struct image *trial = image_new(image->own);
    struct record_list nodes = {0};
    trial->is_trial = true;
    image_snapshot_nodes(image, &nodes);
    for (size_t i = 0; i < records->count; i++) {
        borrow_named_topics(trial, image, record_list_get(records, i));
    }
    bool is_valid = apply_all(trial, &nodes) && apply_all(trial, records);
    record_list_free(&nodes);
    image_free(trial);
    return is_valid;
}
