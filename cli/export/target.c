/* An unfinished directory has its meta.properties under another name. The renames end with the
 * first directory, and the directory ids of the others follow from its id. */
#include "cli/export/target.h"

#include <stdlib.h>
#include <string.h>

#include "broker/data_dir.h"
#include "cli/takeover/import_steps.h"
#include "cli/takeover/kafka_dir.h"

#define IDENTITY "meta.properties"
#define UNFINISHED "export.unfinished"

static bool is_ignored(const char *name)
{
    return strcmp(name, "lost+found") == 0 || strcmp(name, UNFINISHED ".tmp") == 0;
}

static bool has_identity(const struct target *target, const char *name, bool *has)
{
    struct buffer text = {0};
    bool is_read = files_read(PATH_IN(target->path, name), &text);
    *has = view_is(buffer_view(&text), target->identity);
    buffer_free(&text);
    return is_read;
}

/* Ottla would delete a folder of its data directory that has the name of an unknown partition. */
static bool check_name(const struct source *source, const char *path)
{
    struct kafka_folder folder;
    const char *state;
    const char *slash = strrchr(path, '/');
    const char *parent =
        slash != NULL ? text_format(source->arena, "%.*s/", (int)(slash - path), path) : ".";
    bool is_inside = false;
    if (kafka_dir_parse_name(source->arena, slash != NULL ? slash + 1 : path, &folder, &state) &&
        !files_look_up(parent, IDENTITY, &is_inside)) {
        return false;
    }
    return !is_inside || TAKEOVER_FAIL("%s is in a data directory, and has the name of a "
                                       "partition. Choose another.",
                                       path);
}

static bool check_unused(struct arena *arena, const struct target *target, bool may_be_renamed)
{
    struct strings names;
    bool is_ours = false;
    if (!files_list(target->path, arena, &names) || !has_identity(target, UNFINISHED, &is_ours) ||
        (!is_ours && may_be_renamed && !has_identity(target, IDENTITY, &is_ours))) {
        return false;
    }
    EACH(name, names) {
        if (!is_ours && !is_ignored(*name)) {
            return TAKEOVER_FAIL("%s is not empty. An export needs directories of its own.",
                                 target->path);
        }
    }
    return true;
}

bool targets_check(const struct source *source, struct strings paths, struct targets *targets)
{
    struct arena *arena = source->arena;
    const struct export_state *state = &source->state;
    uint32_t count;
    config_data_directories(source->config, &count);
    if (paths.count != 1 && paths.count != (int32_t)count) {
        return TAKEOVER_FAIL("--to names %d directories, and log.dirs %u. Give one, or one for "
                             "each.",
                             paths.count, count);
    }
    bool is_unfinished = false;
    for (int32_t i = 0; i < paths.count; i++) {
        struct uuid id = state->directory_id;
        id.bytes[UUID_BYTES - 1] ^= (uint8_t)i;
        char *path = text_mutable(arena, paths.items[i]);
        for (size_t end = strlen(path); end > 1 && path[end - 1] == '/'; end--) {
            path[end - 1] = '\0';
        }
        struct target *target = ARRAY_PUSH(arena, *targets);
        target->path = path;
        target->identity =
            text_format(arena, "version=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n",
                        text_escape(arena, text_of(arena, state->cluster_id), ""), state->node_id,
                        text_uuid(arena, id));
        if (!check_name(source, path) || !check_unused(arena, target, is_unfinished) ||
            (i == 0 && !has_identity(target, UNFINISHED, &is_unfinished))) {
            return false;
        }
    }
    return true;
}

static bool remove_entry(const char *path)
{
    struct stat info;
    return files_stat(path, false, &info) &&
           files_check(S_ISDIR(info.st_mode) ? file_remove_tree(path) : file_remove(path), "remove",
                       path);
}

/* The second check finds one directory under two names. */
static bool begin(struct arena *arena, struct target *target, bool is_first)
{
    struct strings names;
    const struct path marker = files_join(target->path, UNFINISHED);
    if (!files_check(file_make_path(target->path), "create", target->path) ||
        !check_unused(arena, target, !is_first) ||
        !files_check(file_replace(marker.text, view_text(target->identity), true), "write",
                     marker.text) ||
        !files_list(target->path, arena, &names)) {
        return false;
    }
    EACH(name, names) {
        if (!is_ignored(*name) && strcmp(*name, UNFINISHED) != 0 &&
            !remove_entry(PATH_IN(target->path, *name))) {
            return false;
        }
    }
    enum status status = file_open_file_system(target->path, &target->file_system);
    return status == STATUS_UNSUPPORTED || files_check(status, "open", target->path);
}

bool targets_begin(struct arena *arena, struct targets targets)
{
    EACH(target, targets) {
        if (!begin(arena, target, target == targets.items)) {
            return false;
        }
    }
    return true;
}

struct target *targets_choose(const struct source *source, struct targets targets,
                              const struct log_dir *dir)
{
    uint32_t count;
    const struct view *paths = config_data_directories(source->config, &count);
    for (int32_t i = 0; dir != NULL && i < targets.count; i++) {
        if (view_is(paths[i], log_dir_path(dir))) {
            return &targets.items[i];
        }
    }
    return targets.items;
}

static bool write_offsets(struct arena *arena, const char *path, struct strings lines)
{
    return files_write(path, view_text(text_format(arena, "0\n%d\n%s", lines.count,
                                                   strings_join(arena, lines, ""))));
}

bool targets_commit(const struct source *source, struct targets targets, const char *snapshot_name,
                    struct view snapshot)
{
    struct arena *arena = source->arena;
    const struct path folder = files_join(targets.items[0].path, KAFKA_METADATA_FOLDER);
    const struct path model = files_join(log_dir_path(source->dirs[METADATA_DIR].dir), IDENTITY);
    const struct uuid metadata_id = {.bytes = {[UUID_BYTES - 1] = 1}};
    bool is_done = import_check_folder(folder.text, metadata_id) &&
                   files_make_directory(folder.text) &&
                   files_write(PATH_IN(folder.text, snapshot_name), snapshot);
    EACH(target, targets) {
        const char *path = target->path;
        is_done =
            is_done && write_offsets(arena, PATH_IN(path, KAFKA_LOG_STARTS), target->starts) &&
            write_offsets(arena, PATH_IN(path, KAFKA_RECOVERY_POINTS), target->ends) &&
            write_offsets(arena, PATH_IN(path, "replication-offset-checkpoint"), target->ends) &&
            files_write(PATH_IN(path, KAFKA_CLEAN_SHUTDOWN),
                        view_text("{\"version\":0,\"brokerEpoch\":-1}"));
        files_copy_owner(path, model.text);
        is_done = is_done && files_sync_tree(path, target->file_system);
    }
    for (int32_t i = targets.count - 1; i >= 0 && is_done; i--) {
        const char *path = targets.items[i].path;
        enum status status = file_rename(PATH_IN(path, UNFINISHED), PATH_IN(path, IDENTITY));
        is_done =
            files_check(status == STATUS_OK ? file_sync_directory(path) : status, "complete", path);
    }
    return is_done;
}

void targets_close(struct targets targets)
{
    EACH(target, targets) {
        file_unref(target->file_system);
    }
}
