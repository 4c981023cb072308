/* The data directory. Opening it: make it, lock it, agree with meta.properties. A second broker is
 * refused by the lock, a foreign directory by its identity; both say what to do. */
#include "storage/log_dir.h"

#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "io/random.h"
#include "storage/checkpoint_store.h"
#include "storage/verify/sealed_text.h"

enum { PROPERTIES_MAX = 1024 * 1024, TOPIC_NAME_MAX = 249, PROBE_BYTES = 4096 };
enum { META_PROPERTIES_VERSION = 1 };

/* Leaves room in FILE_PATH_MAX for a partition's directory and any file name in it. */
enum { DATA_PATH_MAX = 3500 };

#define INCOMPLETE_NAME ".incomplete"
#define OWNER_NAME "metadata.directory"

struct log_dir {
    char *path;
    char *journal_path;
    char *groups_path;
    struct checkpoint_store *checkpoints;
    struct file *lock;
    struct log_dir_identity identity;
    pthread_mutex_t names_lock;
    bool ignores_case;
    bool is_new;
    atomic_bool is_incomplete;
};

static char *inside_copy(const char *path, const char *name)
{
    char result[FILE_PATH_MAX];
    file_path_format(result, "%s/%s", path, name);
    return memory_copy_text(result);
}

static bool is_usable_path(const char *path)
{
    return path[0] != '\0' && strlen(path) <= DATA_PATH_MAX;
}

static enum status check_path(const char *path)
{
    if (!is_usable_path(path)) {
        log_error("storage", "The path in log.dirs has %zu bytes; it must have 1 to %d.",
            strlen(path), DATA_PATH_MAX);
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* meta.properties --------------------------------------------------------------------------- */

/* The value of a key in Java properties: the rest of the last line that has the key. Null when
 * there is none. */
static char *property(const char *text, const char *key)
{
    size_t key_length = strlen(key);
    struct view found = VIEW_NULL;
    for (const char *line = text; *line != '\0';) {
        size_t length = strcspn(line, "\r\n");
        const char *at = line + strspn(line, " \t");
        if (strncmp(at, key, key_length) == 0) {
            const char *rest = at + key_length;
            rest += strspn(rest, " \t");
            if (*rest == '=' || *rest == ':') {
                rest++;
                rest += strspn(rest, " \t");
                found = (struct view){(const uint8_t *)rest, (size_t)(line + length - rest)};
            }
        }
        line += length;
        line += strspn(line, "\r\n");
    }
    return found.data != NULL ? view_copy_text(found) : NULL;
}

static bool parse_node_id(const char *text, int32_t *node_id)
{
    char *end;
    long value = text == NULL ? -1 : strtol(text, &end, 10);
    if (text == NULL || *end != '\0' || end == text || value < 0 || value > INT32_MAX) {
        return false;
    }
    *node_id = (int32_t)value;
    return true;
}

static bool parse_identity(const char *text, struct log_dir_identity *identity)
{
    char *cluster_id = property(text, "cluster.id");
    char *node_id = property(text, "node.id");
    char *directory_id = property(text, "directory.id");
    bool good = cluster_id != NULL && cluster_id[0] != '\0'
        && strlen(cluster_id) <= LOG_DIR_CLUSTER_ID_MAX
        && parse_node_id(node_id, &identity->node_id);
    if (good) {
        snprintf(identity->cluster_id, sizeof identity->cluster_id, "%s", cluster_id);
    }
    if (good && directory_id != NULL) {
        good = uuid_parse(view_text(directory_id), &identity->directory_id) == STATUS_OK;
    }
    free(cluster_id);
    free(node_id);
    free(directory_id);
    return good;
}

static enum status write_identity(const struct log_dir *dir, const char *first_line,
    const char *last_line)
{
    char path[FILE_PATH_MAX];
    char text[1024];
    char directory_id[UUID_TEXT_LENGTH + 1];
    uuid_text(dir->identity.directory_id, directory_id);
    int length = snprintf(text, sizeof text,
        "%s#\ncluster.id=%s\ndirectory.id=%s\nnode.id=%d\nversion=1\n%s",
        first_line != NULL ? first_line : "", dir->identity.cluster_id, directory_id,
        (int)dir->identity.node_id, last_line != NULL ? last_line : "");
    assert(length > 0 && (size_t)length < sizeof text);
    file_path_format(path, "%s/meta.properties", dir->path);
    return sealed_text_write(path, view_text(text));
}

/* Compares what the directory says with what the broker is. */
static enum status check_identity(const struct log_dir_identity *has,
    const struct log_dir_settings *wanted)
{
    if (has->node_id != wanted->node_id) {
        log_error("storage", "%s belongs to node %d, but node.id is %d. Correct node.id, or use "
                  "another directory.", wanted->path, (int)has->node_id, (int)wanted->node_id);
        return STATUS_INVALID;
    }
    if (wanted->cluster_id != NULL && wanted->cluster_id[0] != '\0'
        && strcmp(wanted->cluster_id, has->cluster_id) != 0) {
        log_error("storage", "%s belongs to cluster %s, not to %s. Correct cluster.id, or use "
                  "another directory.", wanted->path, has->cluster_id, wanted->cluster_id);
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

static bool set_cluster(struct log_dir *dir, const char *cluster_id)
{
    if (strlen(cluster_id) > LOG_DIR_CLUSTER_ID_MAX) {
        log_error("storage", "The cluster id is longer than %d bytes. Use one that ottla "
                  "random-uuid prints.", LOG_DIR_CLUSTER_ID_MAX);
        return false;
    }
    snprintf(dir->identity.cluster_id, sizeof dir->identity.cluster_id, "%s", cluster_id);
    return true;
}

static enum status make_identity(struct log_dir *dir, const struct log_dir_settings *settings)
{
    dir->is_new = true;
    dir->identity.node_id = settings->node_id;
    dir->identity.directory_id =
        uuid_is_zero(settings->directory_id) ? random_uuid() : settings->directory_id;
    if (settings->cluster_id != NULL && settings->cluster_id[0] != '\0') {
        if (!set_cluster(dir, settings->cluster_id)) {
            return STATUS_INVALID;
        }
    } else {
        uuid_text(random_uuid(), dir->identity.cluster_id);
    }
    char mark[FILE_PATH_MAX];
    file_path_format(mark, "%s/%s", dir->path, INCOMPLETE_NAME);
    enum status status =
        settings->has_peers ? file_replace(mark, VIEW_LITERAL(""), true) : STATUS_OK;
    return status == STATUS_OK ? write_identity(dir, settings->first_line, settings->last_line)
                               : status;
}

bool log_dir_check_version(const char *path, const char *text, int32_t max_version)
{
    char *value = property(text, "version");
    int32_t version = 0;
    for (size_t end = value == NULL ? 0 : strlen(value); end > 0 && value[end - 1] == ' '; end--) {
        value[end - 1] = '\0';
    }
    bool is_number = value == NULL || parse_node_id(value, &version);
    free(value);
    if (!is_number) {
        log_error("storage", "The version in %s is not a number.", path);
    } else if (version > max_version) {
        log_error("storage", "%s has version %d, which is not supported; this build reads versions "
            "up to %d.", path, (int)version, (int)max_version);
    }
    return is_number && version <= max_version;
}

/* STATUS_NOT_FOUND without a word when there is none. */
static enum status read_identity(const char *directory, struct log_dir_identity *identity)
{
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    file_path_format(path, "%s/meta.properties", directory);
    enum status status = sealed_text_read(path, PROPERTIES_MAX, &bytes);
    if (status == STATUS_OK) {
        char *text = view_copy_text(buffer_view(&bytes));
        if (!log_dir_check_version(path, text, META_PROPERTIES_VERSION)) {
            status = STATUS_INVALID;
        } else if (!parse_identity(text, identity)) {
            log_error("storage", "%s is invalid: it needs cluster.id and node.id. Restore it from "
                      "a backup.", path);
            status = STATUS_INVALID;
        }
        free(text);
    }
    buffer_free(&bytes);
    return status;
}

enum status log_dir_check(const struct log_dir_settings *wanted, struct log_dir_identity *identity)
{
    struct log_dir_identity found = {0};
    enum status status = check_path(wanted->path);
    status = status == STATUS_OK ? read_identity(wanted->path, &found) : status;
    assert(identity != NULL);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    status = status == STATUS_OK ? check_identity(&found, wanted) : status;
    *identity = status == STATUS_OK ? found : *identity;
    return status;
}

static enum status load_identity(struct log_dir *dir, const struct log_dir_settings *settings)
{
    enum status status = read_identity(dir->path, &dir->identity);
    if (status == STATUS_NOT_FOUND) {
        return make_identity(dir, settings);
    }
    status = status == STATUS_OK ? check_identity(&dir->identity, settings) : status;
    if (status == STATUS_OK && uuid_is_zero(dir->identity.directory_id)) {
        dir->identity.directory_id = random_uuid(); /* formatted before directories had ids */
        status = write_identity(dir, NULL, NULL);
    }
    return status;
}

/* Open and close ---------------------------------------------------------------------------- */

static enum status lock(struct log_dir *dir)
{
    char path[FILE_PATH_MAX];
    file_path_format(path, "%s/.lock", dir->path);
    enum status status = file_lock(path, &dir->lock);
    if (status == STATUS_BUSY) {
        log_error("storage", "%s is in use by another broker. Stop that broker, or use another "
                  "directory.", dir->path);
    }
    return status;
}

static void count_partition(void *context, const struct log_dir_partition *partition)
{
    int *count = context;
    assert(partition->topic[0] != '\0');
    *count += partition->is_empty ? 0 : 1;
}

/* Topics without a journal were written by another kind of broker. At the first start all of them
 * would seem to be left over from deleted topics. */
static enum status count_foreign(const char *path, int *count)
{
    bool is_own;
    enum status status = file_exists_in(path, LOG_DIR_JOURNAL_NAME, &is_own);
    if (status == STATUS_OK && !is_own) {
        status = file_exists_in(path, OWNER_NAME, &is_own);
    }
    if (status != STATUS_OK || is_own) {
        return status;
    }
    struct log_dir dir = {.path = memory_copy_text(path)};
    status = log_dir_each_partition(&dir, count_partition, count);
    free(dir.path);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status log_dir_is_foreign(const char *path, bool *is_foreign)
{
    int count = 0;
    enum status status = is_usable_path(path) ? count_foreign(path, &count) : STATUS_OK;
    *is_foreign = count > 0;
    return status;
}

static enum status check_author(const char *path)
{
    int count = 0;
    enum status status = count_foreign(path, &count);
    if (status == STATUS_OK && count > 0) {
        log_error("storage",
                  "%s has %d partitions written by another broker, such as Apache "
                  "Kafka, but not that broker's complete data. Ottla leaves them untouched. Name "
                  "an empty directory in log.dirs, or all directories of one Kafka broker and no "
                  "others: see docs/guide/migrate.md.",
                  path, count);
        return STATUS_INVALID;
    }
    return status;
}

enum status log_dir_read(const char *path, struct log_dir_identity *identity)
{
    enum status status = check_path(path);
    status = status == STATUS_OK ? check_author(path) : status;
    status = status == STATUS_OK ? read_identity(path, identity) : status;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status log_dir_open(const struct log_dir_settings *settings, struct log_dir **result)
{
    assert(settings->node_id >= 0);
    *result = NULL;
    if (check_path(settings->path) != STATUS_OK) {
        return STATUS_INVALID;
    }
    struct log_dir *dir = memory_new_zero(1, sizeof *dir);
    dir->path = memory_copy_text(settings->path);
    dir->journal_path = inside_copy(
        dir->path, settings->is_secondary ? LOG_DIR_SECONDARY_JOURNAL_NAME : LOG_DIR_JOURNAL_NAME);
    dir->groups_path = inside_copy(dir->path, "groups");
    dir->checkpoints = checkpoint_store_new(dir->groups_path);
    pthread_mutex_init(&dir->names_lock, NULL);
    enum status status = file_make_path(dir->path);
    if (status != STATUS_OK) {
        log_error("storage", "Cannot create the data directory %s: %s. Check log.dirs and the "
                  "permissions.", dir->path, status_text(status));
    } else {
        status = check_author(dir->path); /* before the lock, which would create a file */
    }
    if (status == STATUS_OK) {
        status = lock(dir);
    }
    if (status == STATUS_OK) {
        status = file_exists_in(dir->path, ".LOCK", &dir->ignores_case);
    }
    if (status == STATUS_OK) {
        status = load_identity(dir, settings);
    }
    if (status == STATUS_OK && settings->has_peers) {
        bool is_marked;
        status = file_exists_in(dir->path, INCOMPLETE_NAME, &is_marked);
        dir->is_incomplete = is_marked;
    }
    if (status != STATUS_OK) {
        log_dir_close(dir);
        return status;
    }
    *result = dir;
    return STATUS_OK;
}

enum status log_dir_inspect(const char *path, struct log_dir_state *state)
{
    *state = (struct log_dir_state){0};
    if (!is_usable_path(path)) {
        return STATUS_OK;
    }
    enum status status = file_exists_in(path, "meta.properties", &state->is_formatted);
    return status == STATUS_OK ? file_exists_in(path, LOG_DIR_JOURNAL_NAME, &state->has_data)
                               : status;
}

enum status log_dir_read_owner(const char *path, struct uuid *owner)
{
    char file[FILE_PATH_MAX];
    struct buffer text = {0};
    if (!is_usable_path(path)) {
        return STATUS_NOT_FOUND;
    }
    file_path_format(file, "%s/%s", path, OWNER_NAME);
    enum status status = sealed_text_read(file, PROPERTIES_MAX, &text);
    if (status == STATUS_OK && (text.length < UUID_TEXT_LENGTH ||
        uuid_parse((struct view){text.data, UUID_TEXT_LENGTH}, owner) != STATUS_OK)) {
        status = STATUS_CORRUPT;
    }
    buffer_free(&text);
    return status;
}

enum status log_dir_set_owner(struct log_dir *dir, struct uuid owner)
{
    char file[FILE_PATH_MAX];
    char line[UUID_TEXT_LENGTH + 2] = "";
    assert(!uuid_equal(owner, dir->identity.directory_id));
    file_path_format(file, "%s/%s", dir->path, OWNER_NAME);
    uuid_text(owner, line);
    line[UUID_TEXT_LENGTH] = '\n';
    bool exists;
    enum status status = file_exists(file, &exists);
    return status != STATUS_OK || exists ? status : sealed_text_write(file, view_text(line));
}

void log_dir_close(struct log_dir *dir)
{
    file_unref(dir->lock);
    pthread_mutex_destroy(&dir->names_lock);
    free(dir->path);
    free(dir->journal_path);
    checkpoint_store_free(dir->checkpoints);
    free(dir->groups_path);
    free(dir);
}

const char *log_dir_path(const struct log_dir *dir)
{
    return dir->path;
}

const char *log_dir_journal_home(const struct log_dir *dir)
{
    return dir->journal_path;
}

struct checkpoint_store *log_dir_checkpoints(const struct log_dir *dir)
{
    return dir->checkpoints;
}

const char *log_dir_groups_path(const struct log_dir *dir)
{
    return dir->groups_path;
}

const struct log_dir_identity *log_dir_identity(const struct log_dir *dir)
{
    return &dir->identity;
}

bool log_dir_is_new(const struct log_dir *dir)
{
    return dir->is_new;
}

bool log_dir_ignores_case(const struct log_dir *dir)
{
    return dir->ignores_case;
}

void log_dir_lock_names(struct log_dir *dir)
{
    if (dir->ignores_case) {
        pthread_mutex_lock(&dir->names_lock);
    }
}

void log_dir_unlock_names(struct log_dir *dir)
{
    if (dir->ignores_case) {
        pthread_mutex_unlock(&dir->names_lock);
    }
}

bool log_dir_is_incomplete(const struct log_dir *dir)
{
    return dir->is_incomplete;
}

/* STATUS_OK also when it was not there. */
static enum status remove_mark(const struct log_dir *dir, const char *name)
{
    char mark[FILE_PATH_MAX];
    file_path_format(mark, "%s/%s", dir->path, name);
    enum status status = file_remove(mark);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status log_dir_mark_incomplete(struct log_dir *dir)
{
    char mark[FILE_PATH_MAX];
    file_path_format(mark, "%s/%s", dir->path, INCOMPLETE_NAME);
    dir->is_incomplete = true;
    return file_replace(mark, VIEW_LITERAL(""), true);
}

bool log_dir_shares_device(const struct log_dir *dir, struct file *file)
{
    uint64_t own;
    uint64_t other;
    return file_device(dir->lock, &own) == STATUS_OK && file_device(file, &other) == STATUS_OK &&
           own == other;
}

enum status log_dir_complete(struct log_dir *dir)
{
    if (!log_dir_is_incomplete(dir)) {
        return STATUS_OK;
    }
    enum status status = remove_mark(dir, INCOMPLETE_NAME);
    if (status == STATUS_OK) {
        status = file_sync_directory(dir->path);
    }
    dir->is_incomplete = dir->is_incomplete && status != STATUS_OK;
    assert(status != STATUS_OK || !log_dir_is_incomplete(dir));
    return status;
}

enum status log_dir_change_cluster(struct log_dir *dir, const char *cluster_id)
{
    assert(cluster_id[0] != '\0');
    return set_cluster(dir, cluster_id) ? write_identity(dir, NULL, NULL) : STATUS_INVALID;
}

/* Partition directories --------------------------------------------------------------------- */

struct contents {
    bool has_log;
    bool has_any;
};

/* A log's name is twenty digits and ".log". A crash can leave an unfinished partition.metadata. */
static bool visit_file(void *context, const char *name, bool is_directory)
{
    struct contents *contents = context;
    contents->has_any |= strcmp(name, "partition.metadata.tmp") != 0;
    contents->has_log |=
        !is_directory && strspn(name, "0123456789") == 20 && strcmp(name + 20, ".log") == 0;
    return !contents->has_log;
}

/* Whether there are records, or were to be: what else has such a name is somebody's own. */
static enum status holds_partition(const char *path, bool *holds, bool *is_empty)
{
    struct contents contents = {0};
    *is_empty = false;
    enum status status = file_exists_in(path, "partition.metadata", holds);
    if (status != STATUS_OK || *holds) {
        return status;
    }
    status = file_list(path, visit_file, &contents);
    *is_empty = status == STATUS_OK && !contents.has_any;
    *holds = *is_empty || contents.has_log;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Splits TOPIC-PARTITION; false when the name is not one. */
static bool split_name(const char *name, char topic[TOPIC_NAME_MAX + 1], int32_t *partition)
{
    const char *dash = strrchr(name, '-');
    if (dash == NULL || dash == name || (size_t)(dash - name) > TOPIC_NAME_MAX) {
        return false;
    }
    char *end;
    long value = strtol(dash + 1, &end, 10);
    if (dash[1] < '0' || dash[1] > '9' || *end != '\0' || value > INT32_MAX) {
        return false;
    }
    memcpy(topic, name, (size_t)(dash - name));
    topic[dash - name] = '\0';
    *partition = (int32_t)value;
    return true;
}

enum status log_dir_topic_id(const char *directory, struct uuid *topic_id)
{
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    *topic_id = (struct uuid){0};
    file_path_format(path, "%s/partition.metadata", directory);
    enum status status = file_read_whole(path, PROPERTIES_MAX, &bytes);
    if (status == STATUS_OK) {
        char *text = view_copy_text(buffer_view(&bytes));
        char *value = property(text, "topic_id");
        if (value != NULL && uuid_parse(view_text(value), topic_id) != STATUS_OK) {
            *topic_id = (struct uuid){0};
        }
        free(value);
        free(text);
    }
    buffer_free(&bytes);
    return status == STATUS_NOT_FOUND || status == STATUS_LIMIT ? STATUS_OK : status;
}

struct visit {
    struct log_dir *dir;
    void (*each)(void *context, const struct log_dir_partition *partition);
    void *context;
    enum status status;
};

static bool visit_partition(void *context, const char *name, bool is_directory)
{
    struct visit *visit = context;
    char topic[TOPIC_NAME_MAX + 1];
    char path[FILE_PATH_MAX];
    struct log_dir_partition partition = {.topic = topic};
    if (!is_directory || !split_name(name, topic, &partition.partition)) {
        return true;
    }
    file_path_format(path, "%s/%s", visit->dir->path, name);
    bool holds;
    enum status status = holds_partition(path, &holds, &partition.is_empty);
    if (status == STATUS_OK && holds) {
        status = log_dir_topic_id(path, &partition.topic_id);
        visit->each(visit->context, &partition);
    }
    visit->status = visit->status == STATUS_OK ? status : visit->status;
    return true;
}

enum status log_dir_each_partition(struct log_dir *dir,
    void (*each)(void *context, const struct log_dir_partition *partition), void *context)
{
    struct visit visit = {dir, each, context, STATUS_OK};
    enum status status = file_list(dir->path, visit_partition, &visit);
    return status == STATUS_OK ? visit.status : status;
}

static bool is_unique_id(const char *text, size_t length)
{
    struct uuid id;
    if (length == UUID_TEXT_LENGTH) {
        return uuid_parse((struct view){(const uint8_t *)text, length}, &id) == STATUS_OK;
    }
    return length == 2 * sizeof id.bytes && strspn(text, "0123456789abcdef") == length;
}

/* Whether the name is TOPIC-PARTITION.ID-delete. ID is a UUID: 32 hex digits as Kafka writes it, or
 * in base64 as log_dir_discard_partition does. */
static bool is_deleted_partition(const char *name)
{
    static const char topic_characters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    const char *dot = strrchr(name, '.');
    const char *suffix = strrchr(name, '-');
    char stem[FILE_PATH_MAX];
    char topic[TOPIC_NAME_MAX + 1];
    int32_t partition;
    if (dot == NULL || suffix == NULL || suffix < dot || strcmp(suffix, "-delete") != 0
        || name[strspn(name, topic_characters)] != '\0') {
        return false;
    }
    snprintf(stem, sizeof stem, "%.*s", (int)(dot - name), name);
    return is_unique_id(dot + 1, (size_t)(suffix - dot - 1)) && split_name(stem, topic, &partition);
}

struct leftovers {
    struct log_dir *dir;
    struct buffer *paths;
};

static bool visit_leftover(void *context, const char *name, bool is_directory)
{
    struct leftovers *leftovers = context;
    if (is_directory && is_deleted_partition(name)) {
        char path[FILE_PATH_MAX];
        file_path_format(path, "%s/%s", leftovers->dir->path, name);
        buffer_append(leftovers->paths, path, strlen(path) + 1);
    }
    return true;
}

enum status log_dir_list_leftovers(struct log_dir *dir, struct buffer *paths)
{
    return file_list(dir->path, visit_leftover, &(struct leftovers){dir, paths});
}

enum status log_dir_rename_discarded(struct log_dir *dir, const char *topic, int32_t partition)
{
    char path[FILE_PATH_MAX];
    char doomed[FILE_PATH_MAX];
    char unique[UUID_TEXT_LENGTH + 1];
    uuid_text(random_uuid(), unique);
    file_path_format(path, "%s/%s-%d", dir->path, topic, (int)partition);
    file_path_format(doomed, "%s/%.200s-%d.%s-delete", dir->path, topic, (int)partition, unique);
    return file_rename(path, doomed);
}

enum status log_dir_discard_partition(struct log_dir *dir, const char *topic, int32_t partition)
{
    enum status status = log_dir_rename_discarded(dir, topic, partition);
    return status == STATUS_OK ? file_sync_directory(dir->path) : status;
}

/* Space ------------------------------------------------------------------------------------- */

enum status log_dir_space(struct log_dir *dir, uint64_t *free_bytes, uint64_t *total_bytes)
{
    return file_space(dir->path, free_bytes, total_bytes);
}

enum status log_dir_probe(struct log_dir *dir, uint64_t free_bytes)
{
    return log_dir_probe_path(dir->path, free_bytes);
}

enum status log_dir_probe_path(const char *directory, uint64_t free_bytes)
{
    char path[FILE_PATH_MAX];
    char bytes[PROBE_BYTES];
    uint64_t available;
    uint64_t total;
    memset(bytes, 'p', sizeof bytes);
    file_path_format(path, "%s/.probe", directory);
    enum status status = file_space(directory, &available, &total);
    if (status == STATUS_OK && available < free_bytes) {
        return STATUS_NO_SPACE;
    }
    if (status == STATUS_OK) {
        struct view content = {(const uint8_t *)bytes, sizeof bytes};
        status = file_replace(path, content, true);
    }
    if (status == STATUS_OK) {
        status = file_remove(path);
    }
    return status == STATUS_NO_FILES ? STATUS_OK : status;
}
