/* Objects with other names are not Ottla's, and are left alone. */
#include "features/backup/catalog.h"

#include <assert.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/identity.h"
#include "base/memory.h"
#include "protocol/codec.h"

/* A partial backup is stored with a version that release 0.3.0 rejects. */
enum { SUMMARY_VERSION = 1, PARTIAL_VERSION = 2 };
enum { SUMMARY_MAX_BYTES = 4096, METADATA_MAX_BYTES = 128 * 1024 * 1024 };
enum { MAX_BACKUPS = 100000 };

static struct object_name name_of(const struct backup_summary *summary, const char *suffix)
{
    assert(summary->name.text[0] != '\0');
    return object_name("%s" LAYOUT_BACKUPS "%s.%s", layout_cluster(summary->store_id).text,
                       summary->name.text, suffix);
}

static int by_name(const void *left, const void *right)
{
    const struct backup_summary *a = left;
    const struct backup_summary *b = right;
    int order = strcmp(a->name.text, b->name.text);
    return order != 0 ? order : memcmp(a->store_id.bytes, b->store_id.bytes, UUID_BYTES);
}

bool backup_same_writer(const struct backup_summary *a, const struct backup_summary *b)
{
    return identity_of_uuid(a->store_id, b->store_id) == IDENTITY_SAME &&
           a->adopted_ms == b->adopted_ms;
}

struct backup_metadata_topic *backup_find_topic(const struct backup_metadata *metadata,
                                                struct view name)
{
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        if (view_equal(metadata->topics[i].name, name)) {
            return &metadata->topics[i];
        }
    }
    return NULL;
}

struct backup_metadata_config *backup_find_config(const struct backup_metadata_topic *topic,
                                                  struct view name)
{
    for (int32_t i = 0; i < topic->configs_count; i++) {
        if (view_equal(topic->configs[i].name, name)) {
            return &topic->configs[i];
        }
    }
    return NULL;
}

static void get_name(const json_t *root, const char *key, struct backup_name *name)
{
    backup_name_parse(view_text(json_string_value(json_object_get(root, key))), name);
}

static void set_name(json_t *root, const char *key, const struct backup_name *name)
{
    if (name->text[0] != '\0') {
        json_object_set_new(root, key, json_string(name->text));
    }
}

bool backup_summary_parse(struct view json, struct backup_summary *summary)
{
    json_t *root = json_loadb((const char *)json.data, json.length, 0, NULL);
    json_int_t numbers[5] = {0};
    const char *lineage = "";
    int is_scheduled = 0;
    bool is_valid =
        json_unpack(root, "{s:I, s:I, s:I, s:I, s:I, s:s, s:b}", "version", &numbers[0], "time_ms",
                    &numbers[1], "topics", &numbers[2], "size_bytes", &numbers[3], "uploaded_bytes",
                    &numbers[4], "lineage", &lineage, "scheduled", &is_scheduled) == 0 &&
        uuid_parse(view_text(lineage), &summary->lineage) == STATUS_OK;
    get_name(root, "parent", &summary->parent);
    get_name(root, "keeps_from", &summary->keeps_from);
    get_name(root, "keeps_to", &summary->keeps_to);
    summary->adopted_ms = json_integer_value(json_object_get(root, "adopted_ms"));
    json_decref(root);
    summary->time_ms = numbers[1];
    summary->topic_count = numbers[2];
    summary->size_bytes = numbers[3];
    summary->uploaded_bytes = numbers[4];
    summary->is_scheduled = is_scheduled != 0;
    summary->is_partial = numbers[0] == PARTIAL_VERSION;
    return is_valid && (numbers[0] == SUMMARY_VERSION || summary->is_partial) &&
           (numbers[1] | numbers[2] | numbers[3] | numbers[4]) >= 0;
}

static enum status read_summary(struct object_store *store, struct catalog_cache *cache,
                                struct backup_summary *summary, struct store_error *error)
{
    pthread_mutex_lock(&cache->lock);
    const struct backup_summary *known =
        cache->known.count == 0
            ? NULL
            : bsearch(summary, cache->known.items, cache->known.count, sizeof *summary, by_name);
    *summary = known != NULL ? *known : *summary;
    pthread_mutex_unlock(&cache->lock);
    if (known != NULL) {
        return STATUS_OK;
    }
    struct buffer bytes = {0};
    const struct object_range all = {.length = SUMMARY_MAX_BYTES, .is_whole = true};
    enum status status = object_get(store, name_of(summary, "json").text, all, &bytes, error);
    if (status == STATUS_LIMIT ||
        (status == STATUS_OK && !backup_summary_parse(buffer_view(&bytes), summary))) {
        status = STATUS_CORRUPT;
    }
    buffer_free(&bytes);
    return status;
}

static enum status list_cluster(struct object_store *store, struct catalog_cache *cache,
                                struct uuid store_id, struct backup_summaries *found,
                                struct store_error *error)
{
    struct buffer names = {0};
    enum status status = object_list(
        store, object_name("%s" LAYOUT_BACKUPS, layout_cluster(store_id).text).text, &names, error);
    EACH_OBJECT(name, &names) {
        struct backup_summary summary = {.store_id = store_id};
        if (status != STATUS_OK || !backup_name_of_object(name, ".json", &summary.name)) {
            continue;
        }
        status = found->count < MAX_BACKUPS
                     ? read_summary(store, cache, &summary, error)
                     : store_fail(error, STATUS_LIMIT, "it has more than %d backups", MAX_BACKUPS);
        if (status == STATUS_OK) {
            found->items = memory_resize(found->items, found->count + 1, sizeof summary);
            found->items[found->count++] = summary;
        }
        found->unreadable += status == STATUS_CORRUPT;
        status = status == STATUS_CORRUPT || status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    buffer_free(&names);
    return status;
}

enum status catalog_list(struct object_store *store, struct catalog_cache *cache,
                         struct backup_summaries *found, struct store_error *error)
{
    struct buffer names = {0};
    assert(found->count == 0);
    enum status status = object_list(store, LAYOUT_ROOT, &names, error);
    EACH_OBJECT(name, &names) {
        struct uuid id;
        if (status == STATUS_OK &&
            uuid_parse(view_slice(view_text(name), 0, strlen(name) - 1), &id) == STATUS_OK) {
            status = list_cluster(store, cache, id, found, error);
        }
    }
    buffer_free(&names);
    if (status == STATUS_OK && found->count > 0) {
        qsort(found->items, found->count, sizeof *found->items, by_name);
        pthread_mutex_lock(&cache->lock);
        cache->known.items = memory_resize(cache->known.items, found->count, sizeof *found->items);
        cache->known.count = found->count;
        memcpy(cache->known.items, found->items, found->count * sizeof *found->items);
        pthread_mutex_unlock(&cache->lock);
    }
    return status;
}

enum status catalog_add(struct object_store *store, const struct backup_summary *summary,
                        struct store_error *error)
{
    char lineage[UUID_TEXT_LENGTH + 1];
    assert(!uuid_is_zero(summary->lineage));
    uuid_text(summary->lineage, lineage);
    json_t *root = json_pack(
        "{s:i, s:I, s:I, s:I, s:I, s:s, s:b}", "version",
        summary->is_partial ? PARTIAL_VERSION : SUMMARY_VERSION, "time_ms",
        (json_int_t)summary->time_ms, "topics", (json_int_t)summary->topic_count, "size_bytes",
        (json_int_t)summary->size_bytes, "uploaded_bytes", (json_int_t)summary->uploaded_bytes,
        "lineage", lineage, "scheduled", summary->is_scheduled);
    set_name(root, "parent", &summary->parent);
    set_name(root, "keeps_from", &summary->keeps_from);
    set_name(root, "keeps_to", &summary->keeps_to);
    json_object_set_new(root, "adopted_ms", json_integer(summary->adopted_ms));
    char *text = json_dumps(root, JSON_INDENT(1));
    assert(text != NULL);
    enum status status = object_put(store, name_of(summary, "json").text, view_text(text), error);
    free(text);
    json_decref(root);
    return status;
}

enum status catalog_remove(struct object_store *store, const struct backup_summary *summary,
                           struct store_error *error)
{
    enum status status = object_remove(store, name_of(summary, "json").text, error);
    return status == STATUS_OK ? object_remove(store, name_of(summary, "metadata").text, error)
                               : status;
}

void catalog_encode_metadata(const struct backup_metadata *metadata, struct buffer *out)
{
    envelope_begin(out);
    message_encode_valid(&backup_metadata_type, 0, metadata, out);
    envelope_end(out);
}

enum status catalog_write_metadata(struct object_store *store, const struct backup_summary *summary,
                                   const struct backup_metadata *metadata,
                                   struct store_error *error)
{
    struct buffer bytes = {0};
    catalog_encode_metadata(metadata, &bytes);
    enum status status =
        bytes.length <= METADATA_MAX_BYTES
            ? object_put(store, name_of(summary, "metadata").text, buffer_view(&bytes), error)
            : store_fail(error, STATUS_LIMIT, "the metadata is larger than 128 MiB");
    buffer_free(&bytes);
    return status;
}

static enum status read_object(struct object_store *store, struct object_name name,
                               struct arena *arena, struct backup_metadata *metadata,
                               struct store_error *error)
{
    const struct object_range all = {.length = METADATA_MAX_BYTES, .is_whole = true};
    struct buffer bytes = {0};
    enum status status = object_get(store, name.text, all, &bytes, error);
    if (status == STATUS_OK) {
        struct view body = arena_copy(arena, buffer_view(&bytes));
        status = envelope_open(&body);
        status = status == STATUS_OK
                     ? message_decode_whole(&backup_metadata_type, 0, body, arena, metadata)
                     : status;
        if (status != STATUS_OK) {
            store_fail(error, status, "%s: %s", name.text, status_text(status));
        }
    }
    buffer_free(&bytes);
    return status;
}

enum status catalog_read_metadata(struct object_store *store, const struct backup_summary *summary,
                                  struct arena *arena, struct backup_metadata *metadata,
                                  struct store_error *error)
{
    return read_object(store, name_of(summary, "metadata"), arena, metadata, error);
}

enum status catalog_read_description(struct object_store *store, const char *folder,
                                     struct arena *arena, struct backup_metadata *description,
                                     struct store_error *error)
{
    const struct object_name name = object_name("%s" LAYOUT_DESCRIPTION, folder);
    enum status status = read_object(store, name, arena, description, error);
    return status == STATUS_OK && description->topics_count != 1
               ? store_fail(error, STATUS_CORRUPT, "%s is corrupt", name.text)
               : status;
}
