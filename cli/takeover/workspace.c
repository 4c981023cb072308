/* Only a broker's own entries move. Anything else in a data directory, such as lost+found or a key
 * store, stays where it is. */
#include "cli/takeover/workspace.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/quorum/recovery/recovery_file.h"
#include "cli/takeover/kafka_dir.h"
#include "cli/takeover/segments.h"
#include "io/crash_report.h"
#include "storage/space/pinned_bytes.h"

static const char *const phase_files[PHASE_COUNT] = {
    [PHASE_SAVING] = WORKSPACE_NAME "/saving",
    [PHASE_INSTALLING] = WORKSPACE_NAME "/installing",
    [PHASE_SERVING] = WORKSPACE_NAME "/serving",
    [PHASE_DISCARDING] = WORKSPACE_NAME "/discarding",
    [PHASE_RESTORING] = WORKSPACE_NAME "/restoring",
    [PHASE_REMOVING] = WORKSPACE_NAME "/removing",
};

/* Each also with the suffix .tmp. */
static const char *const broker_files[] = {
    /* Of both. */
    ".lock", "meta.properties",
    /* Of Kafka. */
    ".kafka_cleanshutdown", "bootstrap.checkpoint", "cleaner-offset-checkpoint",
    "log-start-offset-checkpoint", "recovery-point-offset-checkpoint", "remote-log-index-cache",
    "replication-offset-checkpoint",
    /* Of Ottla (docs/internals/storage.md). */
    ".incomplete", ".probe", ".reserve", "bootstrap.credentials", "dynamic-ssl.configs", "groups",
    "journal", "metadata.directory", "metadata.history", "moving", "quorum.voters",
    "replica-journal", "replica.dirs", "voter.directory", "zookeeper.roster", PINNED_BYTES_NAME,
    "scrub.checkpoint", "diverged", WORKSPACE_ORIGIN, RECOVERY_FILE, "changes.jsonl",
    "changes.jsonl.1", "changes-of-clients.jsonl", "changes-of-clients.jsonl.1", CRASH_FILE,
    CRASH_FILE_LOGGED};

struct contents {
    bool has_log_file;
    bool has_other;
};

static bool note_entry(void *context, const char *name, bool is_directory)
{
    struct contents *contents = context;
    int64_t offset;
    contents->has_log_file =
        is_directory ? text_starts_with(name, "delay-") || text_starts_with(name, "remote-segments")
                     : segment_parse_name(name, NULL, &offset) ||
                           text_starts_with(name, "partition.metadata") ||
                           text_starts_with(name, "leader-epoch-checkpoint");
    contents->has_other |= !contents->has_log_file;
    return !contents->has_log_file;
}

static bool classify(struct arena *arena, const char *directory, const char *name, bool *is_brokers)
{
    *is_brokers = false;
    for (size_t i = 0; i < sizeof broker_files / sizeof *broker_files; i++) {
        size_t length = strlen(broker_files[i]);
        if (text_starts_with(name, broker_files[i]) &&
            (name[length] == '\0' || strcmp(name + length, ".tmp") == 0)) {
            *is_brokers = true;
            return true;
        }
    }
    struct kafka_folder folder;
    struct contents contents = {0};
    const char *state;
    if (!kafka_dir_parse_name(arena, name, &folder, &state)) {
        return true;
    }
    const struct path path = files_join(directory, name);
    enum status status = file_list(path.text, note_entry, &contents);
    *is_brokers =
        status == STATUS_OK && (contents.has_log_file || !contents.has_other || state[0] != '\0');
    return status == STATUS_NOT_FOUND || files_check(status, "list", path.text);
}

static enum status find_phase_in(struct workspace *workspace, const char *path)
{
    bool exists;
    enum status status = file_exists_in(path, WORKSPACE_NAME, &exists);
    if (status != STATUS_OK || !exists) {
        return status;
    }
    strings_add(workspace->arena, &workspace->dirs, path);
    for (int phase = PHASE_SAVING;
         phase < PHASE_COUNT && workspace->phase == PHASE_NONE && status == STATUS_OK; phase++) {
        status = file_exists_in(path, phase_files[phase], &exists);
        if (status == STATUS_OK && exists) {
            workspace->phase = (enum takeover_phase)phase;
            workspace->dirs.items[workspace->dirs.count - 1] = workspace->dirs.items[0];
            workspace->dirs.items[0] = path;
        }
    }
    return status;
}

/* The directory with Ottla's metadata log also has the phase. */
static bool find_phase(struct workspace *workspace)
{
    const char *unreadable = NULL;
    workspace->dirs = (struct strings){0};
    workspace->phase = PHASE_NONE;
    bool has_metadata_dir = false;
    EACH(path, workspace->listed) {
        struct log_dir_state state;
        enum status status = log_dir_inspect(*path, &state);
        status = status == STATUS_OK ? find_phase_in(workspace, *path) : status;
        unreadable = status != STATUS_OK ? *path : unreadable;
        has_metadata_dir |= status == STATUS_OK && state.has_data;
    }
    return unreadable == NULL || (has_metadata_dir && !workspace_is_interrupted(workspace)) ||
           TAKEOVER_FAIL(
               "Cannot read the data directory %s. Check log.dirs, the permissions and the disk.",
               unreadable);
}

bool workspace_is_interrupted(const struct workspace *workspace)
{
    return workspace->dirs.count > 0 && workspace->phase != PHASE_SERVING;
}

bool workspace_open(struct workspace *workspace, struct arena *arena, const struct config *config)
{
    uint32_t count;
    const struct view *paths = config_data_directories(config, &count);
    *workspace = (struct workspace){.arena = arena};
    for (uint32_t i = 0; i < count; i++) {
        const char *path = text_of(arena, paths[i]);
        if (!strings_contain(workspace->listed, path)) {
            strings_add(arena, &workspace->listed, path);
        }
    }
    return find_phase(workspace);
}

void workspace_close(struct workspace *workspace)
{
    EACH(lock, workspace->locks) {
        close(*lock);
    }
}

bool workspace_lock(struct workspace *workspace)
{
    assert(workspace->locks.count == 0);
    EACH(path, workspace->listed) {
        int descriptor = open(*path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (descriptor < 0 && errno != ENOENT && errno != ENOTDIR &&
            workspace->phase != PHASE_SERVING) {
            return TAKEOVER_FAIL("Cannot lock %s: %s.", *path, strerror(errno));
        }
        if (descriptor < 0) {
            continue;
        }
        ints_add(workspace->arena, &workspace->locks, descriptor);
        if (flock(descriptor, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
            return TAKEOVER_FAIL("%s is in use by another takeover, or twice in log.dirs.", *path);
        }
    }
    return find_phase(workspace);
}

/* Kafka takes a record lock on the file, and Ottla a flock. */
bool workspace_check_stopped(const struct workspace *workspace)
{
    EACH(path, workspace->listed) {
        struct flock lock = {.l_type = F_WRLCK};
        int descriptor = open(PATH_IN(*path, ".lock"), O_RDONLY | O_CLOEXEC);
        if (descriptor < 0 && errno != ENOENT && errno != ENOTDIR) {
            return TAKEOVER_FAIL("Cannot open %s/.lock to see whether a broker runs: %s.", *path,
                                 strerror(errno));
        }
        if (descriptor < 0) {
            continue;
        }
        bool is_held = (fcntl(descriptor, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK) ||
                       (flock(descriptor, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK);
        close(descriptor);
        if (is_held) {
            return TAKEOVER_FAIL("%s is in use by another broker. Stop that broker first.", *path);
        }
    }
    return true;
}

bool workspace_add(struct workspace *workspace, const char *directory)
{
    assert(workspace->phase == PHASE_NONE && !strings_contain(workspace->dirs, directory));
    strings_add(workspace->arena, &workspace->dirs, directory);
    return files_make_directory(PATH_IN(directory, WORKSPACE_NAME)) &&
           files_make_directory(PATH_IN(directory, WORKSPACE_ORIGINAL)) &&
           files_make_directory(PATH_IN(directory, WORKSPACE_STAGED));
}

bool workspace_measure(struct arena *arena, const char *directory, struct tree_size *size)
{
    struct strings names;
    bool is_listed = files_list(directory, arena, &names);
    EACH(name, names) {
        const struct path path = files_join(directory, *name);
        bool is_brokers;
        if (!classify(arena, directory, *name, &is_brokers)) {
            return false;
        }
        if (!is_brokers) {
            continue;
        }
        if (access(PATH_IN(path.text, "."), W_OK) != 0 && errno == EACCES) {
            return TAKEOVER_FAIL(
                "User %u may not move %s. Run as its owner, or change the owner of "
                "everything in %s.",
                geteuid(), path.text, directory);
        }
        files_measure(path.text, size);
    }
    return is_listed;
}

bool workspace_enter(struct workspace *workspace, enum takeover_phase phase)
{
    assert(phase > workspace->phase && phase < PHASE_COUNT && workspace->dirs.count > 0);
    const char *first = workspace->dirs.items[0];
    const struct path path = files_join(first, phase_files[phase]);
    bool is_entered =
        workspace->phase == PHASE_NONE
            ? files_write(path.text, VIEW_EMPTY)
            : files_check(file_rename(PATH_IN(first, phase_files[workspace->phase]), path.text),
                          "create", path.text);
    workspace->phase = is_entered ? phase : workspace->phase;
    return is_entered && files_check(file_sync_parent(path.text), "sync", path.text);
}

static bool move_entries(struct arena *arena, const char *from, const char *to)
{
    struct strings names;
    bool is_moved = files_list(from, arena, &names);
    EACH(name, names) {
        const struct path source = files_join(from, *name);
        bool is_brokers;
        is_moved = is_moved && classify(arena, from, *name, &is_brokers) &&
                   (!is_brokers ||
                    files_check(file_rename(source.text, PATH_IN(to, *name)), "move", source.text));
    }
    return is_moved && files_check(file_sync_directory(to), "sync", to) &&
           files_check(file_sync_directory(from), "sync", from);
}

static bool remove_path(const char *path)
{
    enum status status = file_remove(path);
    return status == STATUS_NOT_FOUND || files_check(status, "remove", path);
}

static bool move_all(struct workspace *workspace)
{
    enum takeover_phase phase = workspace->phase;
    assert(phase != PHASE_NONE && phase != PHASE_SERVING && phase != PHASE_REMOVING);
    bool is_kafkas = phase == PHASE_SAVING || phase == PHASE_RESTORING;
    bool moves_in = phase == PHASE_SAVING || phase == PHASE_DISCARDING;
    EACH(dir, workspace->dirs) {
        const struct path inner =
            files_join(*dir, is_kafkas ? WORKSPACE_ORIGINAL : WORKSPACE_STAGED);
        /* The reserve's space lets an undo proceed on a full disk. */
        if ((phase == PHASE_DISCARDING && !remove_path(PATH_IN(*dir, ".reserve"))) ||
            !files_make_directory(inner.text) ||
            !move_entries(workspace->arena, moves_in ? *dir : inner.text,
                          moves_in ? inner.text : *dir)) {
            return false;
        }
    }
    return workspace_enter(workspace, phase + 1);
}

static bool remove_tree(const char *path)
{
    return files_check(file_remove_tree(path), "remove", path);
}

/* Without a phase, originals mean that the directory with the phase is missing. */
static bool check_no_originals(const struct workspace *workspace)
{
    assert(workspace->phase == PHASE_NONE);
    EACH(dir, workspace->dirs) {
        struct strings names;
        if (!files_list(PATH_IN(*dir, WORKSPACE_ORIGINAL), workspace->arena, &names)) {
            return false;
        }
        if (names.count > 0) {
            return TAKEOVER_FAIL("%s was taken over from Kafka together with a directory that is "
                                 "missing. Mount all of them, and name them in log.dirs.",
                                 *dir);
        }
    }
    return true;
}

/* The phase goes last. */
static bool remove_all(struct workspace *workspace)
{
    assert(workspace->phase == PHASE_NONE || workspace->phase == PHASE_REMOVING);
    for (int32_t i = workspace->dirs.count - 1; i >= 0; i--) {
        const char *dir = workspace->dirs.items[i];
        const struct path folder = files_join(dir, WORKSPACE_NAME);
        bool exists;
        if (!files_look_up(dir, WORKSPACE_NAME, &exists)) {
            return false;
        }
        if (exists &&
            !(remove_path(PATH_IN(dir, PINNED_BYTES_NAME)) &&
              remove_tree(PATH_IN(dir, WORKSPACE_ORIGINAL)) &&
              files_check(file_sync_directory(folder.text), "sync", folder.text) &&
              remove_tree(folder.text) && files_check(file_sync_directory(dir), "sync", dir))) {
            return false;
        }
    }
    workspace->dirs = (struct strings){0};
    workspace->phase = PHASE_NONE;
    return true;
}

bool workspace_complete(struct workspace *workspace)
{
    if (workspace->phase == PHASE_NONE) {
        return check_no_originals(workspace) && remove_all(workspace);
    }
    while (workspace->phase != PHASE_SERVING && workspace->phase != PHASE_REMOVING) {
        if (!move_all(workspace)) {
            return false;
        }
    }
    return workspace->phase == PHASE_SERVING || remove_all(workspace);
}
