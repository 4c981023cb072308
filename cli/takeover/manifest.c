/* The end of a log is that of its last segment. After a crash, the journal may have a few more
 * batches. */
#include "cli/takeover/manifest.h"

#include <assert.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/config/topic_name.h"
#include "cli/takeover/segments.h"

enum { MANIFEST_VERSION = 1 };

bool manifest_write(const struct workspace *workspace, const struct staging *staging)
{
    assert(workspace->dirs.count == staging->catalog->dirs.count);
    json_t *topics = json_pack("{s{s[I]}}", TOPIC_CLUSTER_METADATA, "end_offsets",
                               (json_int_t)staging->metadata_end_offset);
    EACH(topic, staging->catalog->topics) {
        json_t *ends = json_array();
        EACH(partition, topic->partitions) {
            json_array_append_new(ends, json_integer(partition->log.end_offset));
        }
        json_object_set_new(
            topics, topic->name,
            json_pack("{ssso}", "id", text_uuid(workspace->arena, topic->id), "end_offsets", ends));
    }
    json_t *manifest = json_pack("{sisiso}", "version", MANIFEST_VERSION, "directories",
                                 workspace->dirs.count, "topics", topics);
    char *text = json_dumps(manifest, JSON_COMPACT);
    assert(text != NULL);
    bool is_written =
        files_write(PATH_IN(workspace->dirs.items[0], WORKSPACE_MANIFEST), view_text(text));
    free(text);
    json_decref(manifest);
    return is_written;
}

static json_t *load(const struct workspace *workspace)
{
    assert(workspace->phase != PHASE_NONE && workspace->phase != PHASE_REMOVING);
    const struct path path = files_join(workspace->dirs.items[0], WORKSPACE_MANIFEST);
    json_t *manifest = json_load_file(path.text, 0, NULL);
    if (json_integer_value(json_object_get(manifest, "version")) != MANIFEST_VERSION) {
        log_error(TAKEOVER_LOG, "%s is missing, corrupt or from a later release.", path.text);
        json_decref(manifest);
        return NULL;
    }
    return manifest;
}

bool manifest_check_dirs(const struct workspace *workspace)
{
    json_t *manifest = load(workspace);
    if (manifest == NULL) {
        return false;
    }
    json_int_t count = json_integer_value(json_object_get(manifest, "directories"));
    json_decref(manifest);
    return count == workspace->dirs.count ||
           TAKEOVER_FAIL(
               "The takeover has %lld directories, but log.dirs has %d of them. Mount all, "
               "and name them in log.dirs.",
               count, workspace->dirs.count);
}

/* Clears *is_known if the log cannot be read. */
static int64_t end_offset_of(const char *path, bool *is_known)
{
    struct arena arena;
    struct kafka_log log;
    int64_t end_offset = 0;
    array_arena_init(&arena);
    bool is_read = segments_list(&arena, path, &log);
    if (is_read && log.segments.count > 0) {
        struct kafka_segment *last = &log.segments.items[log.segments.count - 1];
        is_read = segment_walk(last, &(struct segment_walk){0});
        end_offset = is_read ? last->end_offset : 0;
    }
    arena_free(&arena);
    *is_known = *is_known && is_read;
    return end_offset;
}

static void add_change(json_t *changes, const char *subject, int64_t count)
{
    if (count > 0 && count <= INT64_MAX / 2) {
        json_int_t before = json_integer_value(json_object_get(changes, subject));
        json_object_set_new(changes, subject,
                            json_integer(before <= INT64_MAX / 2 ? before + count : before));
    }
}

/* False if a file cannot be read. */
static bool compare_folder(struct arena *arena, const json_t *topics, const char *path,
                           const struct kafka_folder *folder, json_t *changes)
{
    assert(folder->partition >= 0);
    const json_t *topic = json_object_get(topics, folder->topic);
    const char *id = json_string_value(json_object_get(topic, "id"));
    struct uuid found;
    bool is_known = files_check(log_dir_topic_id(path, &found), "read", path);
    bool is_new =
        topic == NULL || (is_known && id != NULL && strcmp(id, text_uuid(arena, found)) != 0);
    json_int_t before = json_integer_value(
        json_array_get(json_object_get(topic, "end_offsets"), (size_t)folder->partition));
    const char *note =
        strcmp(folder->topic, TOPIC_CLUSTER_METADATA) == 0   ? " (topics, configs, ACLs, users)"
        : strcmp(folder->topic, TOPIC_CONSUMER_OFFSETS) == 0 ? " (groups and their offsets)"
        : is_new                                             ? " (new topic)"
                                                             : "";
    add_change(changes, text_format(arena, "%s%s", folder->topic, note),
               end_offset_of(path, &is_known) - (is_new || before < 0 ? 0 : before));
    add_change(changes, text_format(arena, "%s (delayed)", folder->topic),
               end_offset_of(PATH_IN(path, "delay-intake"), &is_known));
    return is_known;
}

bool manifest_print_changes(const struct workspace *workspace)
{
    assert(workspace->phase == PHASE_SERVING);
    json_t *manifest = load(workspace);
    json_t *changes = json_object();
    bool is_read = manifest != NULL;
    bool is_complete = true; /* an unreadable log must not prevent an undo */
    EACH(dir, workspace->listed) {
        struct strings names = {0};
        is_read = is_read && files_list(*dir, workspace->arena, &names);
        EACH(name, names) {
            struct kafka_folder folder;
            const char *state;
            if (kafka_dir_parse_name(workspace->arena, *name, &folder, &state) &&
                state[0] == '\0') {
                is_complete &= compare_folder(workspace->arena, json_object_get(manifest, "topics"),
                                              PATH_IN(*dir, *name), &folder, changes);
            }
        }
    }
    if (is_read) {
        const char *subject;
        json_t *count;
        puts(json_object_size(changes) == 0 && is_complete
                 ? "Nothing was written since the takeover."
                 : "Records written since the takeover, which an undo discards:");
        json_object_foreach(changes, subject, count)
        {
            printf("%12lld  %s\n", json_integer_value(count), subject);
        }
        if (!is_complete) {
            puts("     unknown  the logs that cannot be read");
        }
        fflush(stdout);
    }
    json_decref(changes);
    json_decref(manifest);
    return is_read;
}
