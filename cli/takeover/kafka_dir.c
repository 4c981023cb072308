/* meta.properties has version 0 and broker.id with ZooKeeper, and version 1 and node.id with KRaft.
 * An offset checkpoint has the lines 0 and COUNT, and then TOPIC PARTITION OFFSET. */
#include "cli/takeover/kafka_dir.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "broker/config/topic_name.h"
#include "client/util/props.h"

static enum status has_either(const char *path, const char *one, const char *other, bool *exists)
{
    enum status status = file_exists_in(path, one, exists);
    return status != STATUS_OK || *exists ? status : file_exists_in(path, other, exists);
}

enum status kafka_dir_exists(const char *path, bool *exists)
{
    struct log_dir_state state;
    bool is_ottlas;
    *exists = false;
    enum status status = log_dir_inspect(path, &state);
    if (status != STATUS_OK || state.has_data || !state.is_formatted) {
        return status;
    }
    status = has_either(path, "groups", "metadata.directory", &is_ottlas);
    if (status != STATUS_OK || is_ottlas) {
        return status;
    }
    return has_either(path, KAFKA_RECOVERY_POINTS, KAFKA_METADATA_FOLDER "/quorum-state", exists);
}

bool kafka_dir_parse_name(struct arena *arena, const char *name, struct kafka_folder *folder,
                          const char **state)
{
    char *stem = text_mutable(arena, name);
    char *dash = strrchr(stem, '-');
    char *dot = strrchr(stem, '.');
    *state = "";
    if (dash != NULL && dot != NULL &&
        (strcmp(dash, "-delete") == 0 || strcmp(dash, "-future") == 0 ||
         strcmp(dash, "-stray") == 0)) {
        assert(dot < dash);
        *state = dash + 1;
        *dot = '\0';
        dash = strrchr(stem, '-');
    }
    if (dash == NULL) {
        return false;
    }
    struct view why;
    *dash = '\0';
    *folder = (struct kafka_folder){name, stem, .is_future = strcmp(*state, "future") == 0};
    return text_to_int32(dash + 1, &folder->partition) &&
           topic_name_check(view_text(stem), arena, &why) == STATUS_OK;
}

static const char *parse_identity(struct arena *arena, struct props *props, struct kafka_dir *dir)
{
    struct log_dir_identity *identity = &dir->identity;
    const char *cluster_id = props_take(props, "cluster.id");
    const char *directory_id = props_take(props, "directory.id");
    int32_t version = 0;
    *identity = (struct log_dir_identity){.node_id = -1};
    if (props_take_int(arena, props, "version", 0, &version) != NULL || version > 1) {
        return "its version is neither 0 nor 1";
    }
    dir->uses_zookeeper = version == 0;
    const char *key = dir->uses_zookeeper ? "broker.id" : "node.id";
    if (props_take_int(arena, props, key, 0, &identity->node_id) != NULL || identity->node_id < 0) {
        return text_format(arena, "it has no valid %s", key);
    }
    cluster_id = cluster_id != NULL ? cluster_id : "";
    if (strlen(cluster_id) > LOG_DIR_CLUSTER_ID_MAX || (version == 1 && cluster_id[0] == '\0')) {
        return "it has no valid cluster.id";
    }
    snprintf(identity->cluster_id, sizeof identity->cluster_id, "%s", cluster_id);
    bool is_valid = directory_id == NULL ||
                    uuid_parse(view_text(directory_id), &identity->directory_id) == STATUS_OK;
    return is_valid ? NULL : "its directory.id is invalid";
}

bool kafka_dir_identify(struct kafka_dir *dir)
{
    struct arena arena;
    struct props props = {0};
    const struct path path = files_join(dir->path, "meta.properties");
    array_arena_init(&arena);
    const char *error = props_load(&arena, path.text, &props);
    error = error != NULL ? error : parse_identity(&arena, &props, dir);
    bool is_read = error == NULL || TAKEOVER_FAIL("Cannot use %s: %s.", path.text, error);
    arena_free(&arena);
    assert(!is_read || dir->identity.node_id >= 0);
    return is_read;
}

static bool parse_checkpoint(struct arena *arena, struct view text, struct kafka_dir *dir,
                             bool has_starts)
{
    const struct strings lines = text_split(arena, text_of(arena, text), '\n');
    int32_t count = 0;
    if (lines.count < 2 || strcmp(lines.items[0], "0") != 0 ||
        !text_to_int32(lines.items[1], &count) || count != lines.count - 2) {
        return text.length == 0;
    }
    for (int32_t i = 2; i < lines.count; i++) {
        const struct strings words = text_split(arena, lines.items[i], ' ');
        int64_t offset = 0;
        if (words.count != 3 || !text_to_int64(words.items[2], 0, INT64_MAX / 2, &offset)) {
            return false;
        }
        struct kafka_folder *folder =
            ARRAY_FIND(dir->folders, text_format(arena, "%s-%s", words.items[0], words.items[1]));
        if (folder != NULL) {
            *(has_starts ? &folder->log_start : &folder->recovery_point) = offset;
        }
    }
    return true;
}

/* Kafka also continues without an invalid checkpoint. */
static bool read_checkpoint(struct arena *arena, struct kafka_dir *dir, bool has_starts)
{
    assert(has_starts || !dir->is_clean);
    const struct path path =
        files_join(dir->path, has_starts ? KAFKA_LOG_STARTS : KAFKA_RECOVERY_POINTS);
    struct buffer text = {0};
    bool is_read = files_read(path.text, &text);
    if (is_read && !parse_checkpoint(arena, buffer_view(&text), dir, has_starts)) {
        log_warn(TAKEOVER_LOG, "%s is invalid; %s.", path.text,
                 has_starts ? "each log starts at its first segment" : "checking all segments");
        EACH(folder, dir->folders) {
            *(has_starts ? &folder->log_start : &folder->recovery_point) = 0;
        }
    }
    buffer_free(&text);
    return is_read;
}

bool kafka_dir_read(struct arena *arena, struct kafka_dir *dir)
{
    struct strings names;
    assert(dir->folders.count == 0);
    if (!kafka_dir_identify(dir) || !files_list(dir->path, arena, &names)) {
        return false;
    }
    dir->is_clean = strings_contain(names, KAFKA_CLEAN_SHUTDOWN);
    EACH(name, names) {
        struct kafka_folder folder;
        struct stat info;
        const char *state;
        if (!kafka_dir_parse_name(arena, *name, &folder, &state)) {
            continue;
        }
        if (!files_stat(PATH_IN(dir->path, *name), false, &info)) {
            return false;
        }
        if (S_ISREG(info.st_mode)) {
            continue;
        }
        if (!S_ISDIR(info.st_mode)) {
            return TAKEOVER_FAIL("%s/%s is a symbolic link. Move its target into a directory of "
                                 "log.dirs.",
                                 dir->path, *name);
        }
        if ((state[0] == '\0' || folder.is_future) && strcmp(*name, KAFKA_METADATA_FOLDER) != 0) {
            folder.recovery_point = dir->is_clean ? INT64_MAX : 0;
            *ARRAY_PUSH(arena, dir->folders) = folder;
        }
    }
    return read_checkpoint(arena, dir, true) &&
           (dir->is_clean || read_checkpoint(arena, dir, false));
}
