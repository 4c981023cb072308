/* The value is the fields in order, each followed by a colon. Release 0.3.0 has the first six. */
#include "broker/store/restore_source.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "base/view_split.h"
#include "broker/config/value.h"

struct view restore_source_format(const struct restore_source *source, struct arena *arena)
{
    assert(source->epoch >= 0 && source->partition_count > 0);
    return arena_format(arena, "%s:%d:%d:%" PRId64 ":%s:%s:%s:%s:%" PRId64 ":%d:",
                        source->is_cluster ? "cluster" : "topic", source->epoch,
                        source->partition_count, source->size_bytes, source->backup.text,
                        source->folder.text, source->accepts_loss ? "partial" : "",
                        source->to_last_upload ? "uploads" : "", source->adopted_ms,
                        source->added_count);
}

static struct view next_field(struct view *text)
{
    struct view field = VIEW_EMPTY;
    view_take_until(text, ':', &field);
    return field;
}

bool restore_source_of(const struct topic_image *topic, struct restore_source *source)
{
    if (topic == NULL || !topic_image_settings(topic)->is_restoring) {
        return false;
    }
    const struct topic_override *override = topic_override_find(
        topic->overrides, topic->override_count, TOPIC_CONFIG_OTTLA_RESTORE_SOURCE);
    assert(override != NULL);
    struct view text = override->value;
    int64_t epoch = 0;
    int64_t count = 0;
    int64_t added = 0;
    source->is_cluster = view_is(next_field(&text), "cluster");
    bool is_valid = config_number_parse(next_field(&text), &epoch) &&
                    config_number_parse(next_field(&text), &count) &&
                    config_number_parse(next_field(&text), &source->size_bytes);
    bool has_backup = backup_name_parse(next_field(&text), &source->backup);
    struct view folder = next_field(&text);
    source->accepts_loss = view_is(next_field(&text), "partial");
    source->to_last_upload = view_is(next_field(&text), "uploads");
    if (!config_number_parse(next_field(&text), &source->adopted_ms)) {
        source->adopted_ms = 0;
    }
    source->added_count = config_number_parse(next_field(&text), &added) ? (int32_t)added : 0;
    source->epoch = (int32_t)epoch;
    source->partition_count = (int32_t)count;
    source->folder = object_name("%.*s", VIEW_PRINT(folder));
    return is_valid && (has_backup || source->to_last_upload) && source->epoch >= 0;
}

enum status restore_source_manifest(struct object_store *store, const struct restore_source *source,
                                    int32_t partition, struct partition_manifest *manifest,
                                    struct store_error *error)
{
    return partition >= source->partition_count - source->added_count
               ? STATUS_OK
               : partition_manifest_read(store,
                                         object_name("%s%d/", source->folder.text, partition).text,
                                         source->backup.text, manifest, error);
}

uint64_t restore_source_first_term(const struct topic_image *topic)
{
    struct restore_source source;
    return restore_source_of(topic, &source) ? (uint64_t)source.epoch : 0;
}
