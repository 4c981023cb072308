/* A pass visits folders in turn. It lists one, then copies its files one after another. The final
 * pass then compares the copy with the segments that the open log has, which needs no listing. */
#include "storage/dirs/replica_copy.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/file_copy.h"
#include "io/file_whole.h"
#include "storage/cache/log_cache.h"
#include "storage/checkpoint_store.h"
#include "storage/dirs/partition_dir.h"
#include "storage/log_content.h"

#define STAGING_NAME "moving"
#define GROUPS_NAME "groups"

enum { STEP_MAX_FILES = 64, OFFSET_DIGITS = 20 };

struct expected_segment {
    int64_t base_offset;
    uint64_t size_bytes;
};

struct folder {
    char *name; /* relative to the data directory */
    bool is_nested;
    int64_t active_segment; /* its base offset; -1: there is none */
    uint64_t active_bytes;
    struct expected_segment *segments; /* those with batches */
    size_t segment_count;
    bool is_absent; /* from the source, because it was never written */
};

struct replica_copy {
    const char *source;
    const char *target;
    struct checkpoint_store *source_checkpoints;
    struct checkpoint_store *target_checkpoints;
    uint64_t group;
    struct uuid topic_id;
    bool is_final;
    bool has_started;
    struct folder *folders; /* the first has the checkpoint */
    size_t folder_count;
    size_t folder;
    bool is_listed;
    struct buffer names; /* of the folder's files, each with its final zero */
    size_t name_position;
    struct buffer stale; /* paths of copies to remove, each with its final zero */
    bool is_inside_file; /* the previous step ended there */
    enum status prune_status;
    char staging[FILE_PATH_MAX];
    char from[FILE_PATH_MAX]; /* the current folder */
    char to[FILE_PATH_MAX];
};

/* A path that does not fit becomes empty, which no file has. */
static void join(const char *directory, const char *name, char path[FILE_PATH_MAX])
{
    if (snprintf(path, FILE_PATH_MAX, "%s/%s", directory, name) >= FILE_PATH_MAX) {
        path[0] = '\0';
    }
}

struct replica_copy *replica_copy_new(struct replica_copy_dir source,
                                      struct replica_copy_dir target, uint64_t group)
{
    struct replica_copy *copy = memory_new_zero(1, sizeof *copy);
    copy->source = source.path;
    copy->target = target.path;
    copy->source_checkpoints = source.checkpoints;
    copy->target_checkpoints = target.checkpoints;
    copy->group = group;
    file_path_format(copy->staging, "%s/" STAGING_NAME "/%" PRIu64, target.path, group);
    return copy;
}

static void clear_folders(struct replica_copy *copy)
{
    while (copy->folder_count > 0) {
        free(copy->folders[--copy->folder_count].name);
        free(copy->folders[copy->folder_count].segments);
    }
}

void replica_copy_free(struct replica_copy *copy)
{
    clear_folders(copy);
    free(copy->folders);
    buffer_free(&copy->names);
    buffer_free(&copy->stale);
    free(copy);
}

static struct folder *add_folder(struct replica_copy *copy, const char *name)
{
    assert(copy->folder == 0 && !copy->is_listed);
    copy->folders = memory_resize(copy->folders, copy->folder_count + 1, sizeof *copy->folders);
    struct folder *folder = &copy->folders[copy->folder_count++];
    *folder = (struct folder){.name = memory_copy_text(name), .active_segment = -1};
    return folder;
}

void replica_copy_begin_pass(struct replica_copy *copy, bool is_final)
{
    char name[FILE_PATH_MAX];
    assert(is_final || !copy->is_final);
    clear_folders(copy);
    copy->is_final = is_final;
    copy->folder = 0;
    copy->is_listed = false;
    copy->is_inside_file = false;
    snprintf(name, sizeof name, GROUPS_NAME "/%" PRIu64, copy->group);
    add_folder(copy, name);
}

static void add_stale(struct replica_copy *copy, const char *folder, int64_t base_offset)
{
    char directory[FILE_PATH_MAX];
    char path[FILE_PATH_MAX];
    join(copy->staging, folder, directory);
    for (int kind = 0; kind < LOG_SEGMENT_FILES; kind++) {
        log_file_path(directory, base_offset, (enum log_file_kind)kind, path);
        buffer_append(&copy->stale, path, strlen(path) + 1);
    }
}

static enum status remove_stale(struct replica_copy *copy)
{
    const char *paths = (const char *)copy->stale.data;
    for (size_t at = 0; at < copy->stale.length; at += strlen(paths + at) + 1) {
        enum status status = file_remove(paths + at);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
    }
    copy->stale.length = 0;
    return STATUS_OK;
}

void replica_copy_add_log(struct replica_copy *copy, const struct log_identity *identity,
                          struct partition_log *log)
{
    char name[FILE_PATH_MAX];
    bool is_nested = identity->subdirectory != NULL;
    size_t segment_count = partition_log_segment_count(log);
    snprintf(name, sizeof name, "%s-%d%s%s", identity->topic, (int)identity->partition,
             is_nested ? "/" : "", is_nested ? identity->subdirectory : "");
    struct folder *folder = add_folder(copy, name);
    folder->is_nested = is_nested;
    copy->topic_id = identity->topic_id;
    if (segment_count > 0) {
        folder->active_segment = partition_log_segment_info(log, segment_count - 1).base_offset;
        folder->active_bytes = partition_log_position(log);
        folder->segments = memory_new_zero(segment_count, sizeof *folder->segments);
    }
    /* No flush writes held batches, so the file may have holes between the placed ones. */
    int64_t held_from = log_cache_held_from(log);
    if (held_from < partition_log_end(log)) {
        const struct log_segment *held =
            log->content->segments[log_segment_at(log->content, held_from)];
        folder->active_segment = held->base_offset;
        folder->active_bytes = held->written_bytes;
    }
    for (size_t i = 0; i < segment_count; i++) {
        struct log_segment *segment = log->content->segments[i];
        if (copy->has_started && !segment->is_in_move) {
            add_stale(copy, name, segment->base_offset);
        }
        segment->is_in_move = true;
        if (segment->size_bytes > 0) {
            folder->segments[folder->segment_count++] =
                (struct expected_segment){segment->base_offset, segment->size_bytes};
        }
    }
}

static bool has_extension(const char *name, const char *extension)
{
    const char *dot = strrchr(name, '.');
    return dot != NULL && strcmp(dot + 1, extension) == 0;
}

static bool is_index(const char *name)
{
    return has_extension(name, "index") || has_extension(name, "timeindex");
}

/* -1 unless the file belongs to a segment. */
static int64_t base_offset_of(const char *name)
{
    return strspn(name, "0123456789") == OFFSET_DIGITS ? strtoll(name, NULL, 10) : -1;
}

static bool is_active_log(const struct folder *folder, const char *name)
{
    return has_extension(name, "log") && base_offset_of(name) == folder->active_segment;
}

static bool is_in_pass(const struct replica_copy *copy, const char *name)
{
    const struct folder *folder = &copy->folders[copy->folder];
    int64_t base_offset = base_offset_of(name);
    if (copy->is_final) {
        return !has_extension(name, "deleted") && !has_extension(name, "tmp");
    }
    bool is_finished = base_offset >= 0 && base_offset < folder->active_segment;
    return is_active_log(folder, name) ||
           (is_finished && (has_extension(name, "log") || is_index(name)));
}

static bool add_name(void *context, const char *name, bool is_directory)
{
    struct replica_copy *copy = context;
    if (!is_directory && is_in_pass(copy, name)) {
        buffer_append(&copy->names, name, strlen(name) + 1);
    }
    return true;
}

/* Retention may have deleted the source of a copied file. */
static bool prune(void *context, const char *name, bool is_directory)
{
    struct replica_copy *copy = context;
    char path[FILE_PATH_MAX];
    bool has_source = true;
    copy->prune_status = is_directory ? STATUS_OK : file_exists_in(copy->from, name, &has_source);
    if (copy->prune_status == STATUS_OK && !has_source) {
        join(copy->to, name, path);
        copy->prune_status = file_remove(path);
    }
    return copy->prune_status == STATUS_OK;
}

static enum status list_folder(struct replica_copy *copy)
{
    struct folder *folder = &copy->folders[copy->folder];
    join(copy->source, folder->name, copy->from);
    join(copy->staging, folder->name, copy->to);
    copy->names.length = 0;
    copy->name_position = 0;
    copy->prune_status = STATUS_OK;
    enum status status = file_list(copy->from, add_name, copy);
    if (status == STATUS_NOT_FOUND && folder->active_segment <= 0 && folder->active_bytes == 0) {
        folder->is_absent = true;
        copy->folder++;
        return STATUS_OK;
    }
    status = status == STATUS_OK ? file_make_path(copy->to) : status;
    status = status == STATUS_OK ? file_list(copy->to, prune, copy) : status;
    copy->is_listed = true;
    return status == STATUS_OK ? copy->prune_status : status;
}

static enum status copy_range(struct file *from, struct file *to, uint64_t position, uint64_t end)
{
    enum status status = file_copy_range(from, to, position, end);
    status = status == STATUS_TRUNCATED ? STATUS_NOT_FOUND : status;
    return status == STATUS_OK ? file_sync(to) : status;
}

static enum status copy_content(struct replica_copy *copy, const char *name, struct file *from,
                                struct file *to, size_t *budget)
{
    uint64_t size = 0;
    uint64_t present = 0;
    enum status status = file_size(from, &size);
    status = status == STATUS_OK ? file_size(to, &present) : status;
    const struct folder *folder = &copy->folders[copy->folder];
    if (is_active_log(folder, name)) {
        size = folder->active_bytes; /* placed batches beyond it are not committed */
    }
    bool continues =
        copy->is_inside_file || has_extension(name, "log") || (is_index(name) && present == size);
    uint64_t start = !continues ? 0 : present < size ? present : size;
    uint64_t end = size - start < *budget ? size : start + *budget;
    if (status == STATUS_OK && start < present) {
        status = file_truncate(to, start);
    }
    if (status == STATUS_OK && (start < end || start < present)) {
        status = copy_range(from, to, start, end);
    }
    *budget -= (size_t)(end - start);
    copy->is_inside_file = end < size;
    return status;
}

static enum status copy_file(struct replica_copy *copy, size_t *budget)
{
    assert(copy->name_position < copy->names.length && *budget > 0);
    const char *name = (const char *)copy->names.data + copy->name_position;
    char path[FILE_PATH_MAX];
    struct file *from = NULL;
    struct file *to = NULL;
    join(copy->from, name, path);
    enum status status = file_open(path, FILE_READ, &from);
    join(copy->to, name, path);
    status = status == STATUS_OK ? file_open(path, FILE_WRITE | FILE_CREATE, &to) : status;
    status = status == STATUS_OK ? copy_content(copy, name, from, to, budget) : status;
    file_unref(from);
    file_unref(to);
    copy->name_position += copy->is_inside_file ? 0 : strlen(name) + 1;
    return status;
}

/* In the target it starts as a file of its own, which can be renamed into place. */
static enum status copy_checkpoint(struct replica_copy *copy)
{
    char groups[FILE_PATH_MAX];
    struct checkpoint checkpoint;
    enum status status = checkpoint_store_read(copy->source_checkpoints, copy->group, &checkpoint);
    join(copy->staging, GROUPS_NAME, groups);
    copy->folders[0].is_absent = status == STATUS_NOT_FOUND;
    status = status == STATUS_OK ? checkpoint_write(groups, &checkpoint) : status;
    checkpoint_free(&checkpoint);
    return copy->folders[0].is_absent ? STATUS_OK : status;
}

static enum status check_file(const char *path, uint64_t min_bytes)
{
    struct file *file = NULL;
    uint64_t size_bytes = 0;
    enum status status = file_open(path, FILE_READ, &file);
    status = status == STATUS_OK ? file_size(file, &size_bytes) : status;
    file_unref(file);
    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && size_bytes < min_bytes)) {
        log_error("storage", "The copy %s is missing or incomplete.", path);
        return STATUS_CORRUPT;
    }
    return status;
}

/* A log with batches also needs the checkpoint, whose folder was copied first. */
static enum status finish_folder(const struct replica_copy *copy)
{
    char path[FILE_PATH_MAX];
    const struct folder *folder = &copy->folders[copy->folder];
    enum status status = STATUS_OK;
    if (folder->segment_count > 0) {
        char group[FILE_PATH_MAX];
        join(copy->staging, copy->folders[0].name, group);
        join(group, "checkpoint", path);
        status = check_file(path, 1);
    }
    for (size_t i = 0; i < folder->segment_count && status == STATUS_OK; i++) {
        log_file_path(copy->to, folder->segments[i].base_offset, LOG_FILE_LOG, path);
        status = check_file(path, folder->segments[i].size_bytes);
    }
    return status == STATUS_OK ? file_sync_directory(copy->to) : status;
}

enum status replica_copy_step(struct replica_copy *copy, size_t max_bytes, size_t *copied_bytes)
{
    assert(max_bytes > 0 && !replica_copy_is_done(copy));
    size_t budget = max_bytes;
    enum status status = copy->has_started ? remove_stale(copy) : replica_copy_remove(copy);
    copy->has_started = status == STATUS_OK;
    for (int i = 0;
         i < STEP_MAX_FILES && status == STATUS_OK && budget > 0 && !replica_copy_is_done(copy);
         i++) {
        if (copy->folder == 0) {
            status = copy->is_final ? copy_checkpoint(copy) : STATUS_OK;
            copy->folder++;
        } else if (!copy->is_listed) {
            status = list_folder(copy);
        } else if (copy->name_position < copy->names.length) {
            status = copy_file(copy, &budget);
        } else {
            status = copy->is_final ? finish_folder(copy) : STATUS_OK;
            copy->is_listed = false;
            copy->folder++;
        }
    }
    *copied_bytes = max_bytes - budget;
    return status;
}

bool replica_copy_is_done(const struct replica_copy *copy)
{
    return copy->folder == copy->folder_count;
}

static enum status install_folder(const struct replica_copy *copy, const struct folder *folder)
{
    char from[FILE_PATH_MAX];
    char to[FILE_PATH_MAX];
    join(copy->staging, folder->name, from);
    join(copy->target, folder->name, to);
    enum status status = file_remove_tree(to);
    status = status == STATUS_OK ? file_rename(from, to) : status;
    status = status == STATUS_OK ? file_sync_parent(from) : status;
    return status == STATUS_NOT_FOUND && folder->is_absent ? STATUS_OK : status;
}

enum status replica_copy_check_target(const struct replica_copy *copy)
{
    enum status status = STATUS_OK;
    for (size_t i = 1; i < copy->folder_count && status == STATUS_OK; i++) {
        char path[FILE_PATH_MAX];
        enum partition_dir_owner owner;
        file_path_format(path, "%s/%s", copy->target, copy->folders[i].name);
        status = partition_dir_owner(path, copy->topic_id, &owner);
        if (status == STATUS_OK && owner == PARTITION_DIR_FOREIGN) {
            log_error("storage",
                      "Cannot use %s: that directory belongs to another topic, whose name may "
                      "differ in case.",
                      path);
            status = STATUS_BUSY;
        }
    }
    return status;
}

enum status replica_copy_install(const struct replica_copy *copy)
{
    char groups[FILE_PATH_MAX];
    assert(copy->is_final && replica_copy_is_done(copy));
    join(copy->target, GROUPS_NAME, groups);
    enum status status = checkpoint_store_remove(copy->target_checkpoints, &copy->group, 1);
    status = status == STATUS_OK ? file_make_directory(groups) : status;
    for (size_t i = 1; i < copy->folder_count && status == STATUS_OK; i++) {
        status = copy->folders[i].is_nested ? STATUS_OK : install_folder(copy, &copy->folders[i]);
    }
    status = status == STATUS_OK ? file_sync_directory(copy->target) : status;
    status = status == STATUS_OK ? install_folder(copy, &copy->folders[0]) : status;
    return status == STATUS_OK ? file_sync_directory(groups) : status;
}

enum status replica_copy_remove(const struct replica_copy *copy)
{
    return file_remove_tree(copy->staging);
}

/* Other names are not the broker's. */
static bool remove_numbered(void *context, const char *name, bool is_directory)
{
    char path[FILE_PATH_MAX];
    join(context, name, path);
    return !is_directory || name[strspn(name, "0123456789")] != '\0' ||
           file_remove_tree(path) == STATUS_OK;
}

enum status replica_copy_remove_all(const char *directory)
{
    char path[FILE_PATH_MAX];
    join(directory, STAGING_NAME, path);
    return file_list_if_present(path, remove_numbered, path);
}
