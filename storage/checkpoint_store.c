/* The shared file has a line for each checkpoint, which starts with its group, and for each
 * removal, {"group":ID,"removed":true}. Each write ends with its number, {"write":N}, and with
 * {"crc":CRC}, the CRC-32C of all before it. Memory has the latest line of each group.
 *
 * The first write of a process, and the first after an error, replaces both files. So nothing is
 * appended to a torn tail, or to pages whose writeback has failed.
 *
 * So does a write that finds them 64 KiB above four times their live lines. A file without the
 * CRC at its end is invalid. Release 0.7.0 neither writes nor reads the number. */
#include "storage/checkpoint_store.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#define HASH_FUNCTION HASH_FNV /* the usual one falls through cases without saying so */
#include <uthash.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "io/file.h"
#include "protocol/crc32c.h"

#define GROUP_PREFIX "{\"group\":"
#define WRITE_PREFIX "{\"write\":"
#define REMOVED_SUFFIX ",\"removed\":true}\n"

enum { METADATA_GROUP = 0, LINE_BYTES = 64 };

/* The files are replaced when they exceed so many times their live lines, plus the slack. */
enum { GROWTH = 4, SLACK_BYTES = 64 * 1024 };

struct entry {
    UT_hash_handle hh;
    uint64_t group;
    bool is_doomed; /* its removal has found no space */
    size_t length;
    uint8_t line[];
};

struct checkpoint_store {
    const char *directory;
    pthread_mutex_t write_lock; /* held during a write; taken before `lock` */
    pthread_mutex_t lock;       /* a writer reads the rest without it, once it is loaded */
    struct entry *entries;
    size_t live_bytes;
    bool rewrites; /* the file that it loads */
    bool is_loaded;
    bool is_corrupt;
    uint64_t file_bytes; /* 0: the next write replaces the files */
    uint32_t crc;        /* of those */
    uint64_t last_write; /* the highest number in either file */
};

struct checkpoint_store *checkpoint_store_new(const char *groups_directory)
{
    struct checkpoint_store *store = memory_new_zero(1, sizeof *store);
    store->directory = groups_directory;
    pthread_mutex_init(&store->write_lock, NULL);
    pthread_mutex_init(&store->lock, NULL);
    return store;
}

static struct entry *find(const struct checkpoint_store *store, uint64_t group)
{
    struct entry *entry;
    HASH_FIND(hh, store->entries, &group, sizeof group, entry);
    return entry;
}

static void drop(struct checkpoint_store *store, struct entry *entry)
{
    store->live_bytes -= entry->length;
    HASH_DEL(store->entries, entry); // NOLINT(clang-analyzer-unix.Malloc): it is in the table
    free(entry);
}

void checkpoint_store_free(struct checkpoint_store *store)
{
    while (store->entries != NULL) {
        drop(store, store->entries);
    }
    pthread_mutex_destroy(&store->write_lock);
    pthread_mutex_destroy(&store->lock);
    free(store);
}

/* Lines ------------------------------------------------------------------------------------- */

static void take_line(struct checkpoint_store *store, struct view line)
{
    if (!view_starts_with(line, VIEW_LITERAL(GROUP_PREFIX))) {
        return;
    }
    uint64_t group = 0;
    size_t at = strlen(GROUP_PREFIX);
    for (; line.data[at] >= '0' && line.data[at] <= '9'; at++) {
        group = group * 10 + (uint64_t)(line.data[at] - '0');
    }
    struct entry *entry = find(store, group);
    if (entry != NULL) {
        drop(store, entry);
    }
    if (!view_is(view_slice(line, at, line.length - at), REMOVED_SUFFIX)) {
        entry = memory_new(sizeof *entry + line.length);
        *entry = (struct entry){.group = group, .length = line.length};
        memcpy(entry->line, line.data, line.length);
        HASH_ADD(hh, store->entries, group, sizeof entry->group, entry);
        store->live_bytes += line.length;
    }
}

static void take_lines(struct checkpoint_store *store, struct view text)
{
    const uint8_t *end;
    while (text.length > 0 && (end = memchr(text.data, '\n', text.length)) != NULL) {
        size_t length = (size_t)(end - text.data) + 1;
        take_line(store, view_slice(text, 0, length));
        text = view_slice(text, length, text.length - length);
    }
}

static struct view crc_line(uint32_t crc, char line[LINE_BYTES])
{
    snprintf(line, LINE_BYTES, "{\"crc\":%" PRIu32 "}\n", crc);
    return view_text(line);
}

/* Removes the last line from the text, and returns it. */
static struct view take_last_line(struct view *text)
{
    size_t start = text->length > 0 ? text->length - 1 : 0;
    while (start > 0 && text->data[start - 1] != '\n') {
        start--;
    }
    struct view line = view_slice(*text, start, text->length - start);
    text->length = start;
    return line;
}

static bool is_complete(struct view text)
{
    char line[LINE_BYTES];
    struct view last = take_last_line(&text);
    return view_equal(last, crc_line(crc32c(text), line));
}

/* Of a complete file; 0 if release 0.7.0 has written it. */
static uint64_t write_number(struct view text)
{
    (void)take_last_line(&text);
    struct view line = take_last_line(&text);
    return view_starts_with(line, VIEW_LITERAL(WRITE_PREFIX))
               ? strtoull((const char *)line.data + strlen(WRITE_PREFIX), NULL, 10)
               : 0;
}

/* Reading ----------------------------------------------------------------------------------- */

/* The last process may have died before a sync, or after a failed one. Replicas rely on what they
 * read, so a power failure must not bring an older file back. A full disk must not keep them
 * offline, because only they can free space: there the file is just synced. */
static enum status rewrite(const struct checkpoint_store *store, struct view text)
{
    char path[FILE_PATH_MAX];
    file_path_join(path, store->directory, CHECKPOINT_STORE_NAME);
    enum status status = file_replace(path, text, true);
    if (status == STATUS_NO_SPACE) {
        struct file *file = NULL;
        status = file_open(path, FILE_WRITE, &file);
        status = status == STATUS_OK ? file_sync(file) : status;
        file_unref(file);
        if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
            status = file_sync_parent(path);
        }
    }
    return status == STATUS_NO_SPACE ? STATUS_OK : status == STATUS_NOT_FOUND ? STATUS_IO : status;
}

static enum status read_file(struct checkpoint_store *store, const char *name, struct buffer *text)
{
    char path[FILE_PATH_MAX];
    enum status status =
        file_read_whole(file_path_join(path, store->directory, name), INT32_MAX, text);
    if (status == STATUS_LIMIT || (status == STATUS_OK && !is_complete(buffer_view(text)))) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK) {
        store->last_write = max_u64(store->last_write, write_number(buffer_view(text)));
    }
    return status;
}

static bool is_lost(enum status status)
{
    return status == STATUS_NOT_FOUND || status == STATUS_CORRUPT;
}

/* The copy is newer after a crash between the two writes, and if the disk has lost a synced write
 * of the first file. It takes that one's place only durably. */
static bool takes_newer_copy(const struct checkpoint_store *store, struct view first,
                             struct view copy)
{
    char path[FILE_PATH_MAX];
    file_path_join(path, store->directory, CHECKPOINT_STORE_NAME);
    return write_number(copy) > write_number(first) &&
           (!store->rewrites || file_replace(path, copy, true) == STATUS_OK);
}

/* An idle node may not write for long, and would have one file meanwhile. */
static void restore_copy(const struct checkpoint_store *store, struct view text)
{
    char path[FILE_PATH_MAX];
    file_path_join(path, store->directory, CHECKPOINT_STORE_COPY_NAME);
    enum status status = file_replace(path, text, true);
    (void)status; /* the next write replaces both files */
}

/* Returns the status of the file that counts, and sets `first` to that of the first file. */
static enum status load_files(struct checkpoint_store *store, enum status *first)
{
    struct buffer text = {0};
    struct buffer copy = {0};
    *first = read_file(store, CHECKPOINT_STORE_NAME, &text);
    enum status second = *first == STATUS_OK || is_lost(*first)
                             ? read_file(store, CHECKPOINT_STORE_COPY_NAME, &copy)
                             : *first;
    enum status status = *first == STATUS_OK ? STATUS_OK : second;
    bool is_replaced = *first == STATUS_OK && second == STATUS_OK &&
                       takes_newer_copy(store, buffer_view(&text), buffer_view(&copy));
    struct view lines = buffer_view(*first != STATUS_OK || is_replaced ? &copy : &text);
    if (status == STATUS_OK && store->rewrites && !is_replaced) {
        status = rewrite(store, lines);
    }
    if (status == STATUS_OK && store->rewrites && is_lost(second)) {
        restore_copy(store, lines);
    }
    if (status == STATUS_OK) {
        take_lines(store, lines);
    }
    buffer_free(&text);
    buffer_free(&copy);
    return status;
}

/* With `lock`. */
static enum status load(struct checkpoint_store *store)
{
    if (store->is_loaded) {
        return STATUS_OK;
    }
    enum status first;
    enum status status = load_files(store, &first);
    store->is_corrupt = is_lost(status) && (first == STATUS_CORRUPT || status == STATUS_CORRUPT);
    if (store->is_corrupt) {
        log_warn("checkpoint", "Cannot read the checkpoints in %s: %s and its copy are corrupt.",
                 store->directory, CHECKPOINT_STORE_NAME);
    } else if (first != status && status == STATUS_OK) {
        log_info("checkpoint", "%s/%s is incomplete; using its copy. This is normal after a crash.",
                 store->directory, CHECKPOINT_STORE_NAME);
    }
    store->is_loaded = status == STATUS_OK || is_lost(status);
    return store->is_loaded ? STATUS_OK : status;
}

static enum status lock_and_load(struct checkpoint_store *store)
{
    pthread_mutex_lock(&store->lock);
    enum status status = load(store);
    pthread_mutex_unlock(&store->lock);
    return status;
}

void checkpoint_store_recover(struct checkpoint_store *store)
{
    store->rewrites = true;
    enum status status = lock_and_load(store);
    (void)status; /* logged; each use of the store loads it again, and reports the error */
}

enum status checkpoint_store_read(struct checkpoint_store *store, uint64_t group,
                                  struct checkpoint *checkpoint)
{
    if (group == METADATA_GROUP) {
        return checkpoint_read(store->directory, group, checkpoint);
    }
    char path[FILE_PATH_MAX];
    *checkpoint = (struct checkpoint){0};
    pthread_mutex_lock(&store->lock);
    enum status status = load(store);
    const struct entry *entry = find(store, group);
    bool is_corrupt = store->is_corrupt;
    if (entry != NULL && entry->is_doomed) {
        status = STATUS_CORRUPT;
    } else if (entry != NULL) {
        status = checkpoint_parse((struct view){entry->line, entry->length}, group,
                                  file_path_join(path, store->directory, CHECKPOINT_STORE_NAME),
                                  checkpoint);
    }
    pthread_mutex_unlock(&store->lock);
    if (status == STATUS_OK && entry == NULL) {
        status = checkpoint_read(store->directory, group, checkpoint);
    }
    return status == STATUS_NOT_FOUND && is_corrupt ? STATUS_CORRUPT : status;
}

static bool add_directory(void *groups, const char *name, bool is_directory)
{
    uint64_t group = strtoull(name, NULL, 10);
    if (is_directory) {
        buffer_append(groups, &group, sizeof group);
    }
    return true;
}

enum status checkpoint_store_list(struct checkpoint_store *store, struct buffer *groups)
{
    pthread_mutex_lock(&store->lock);
    enum status status = load(store);
    for (const struct entry *entry = store->entries; entry != NULL; entry = entry->hh.next) {
        buffer_append(groups, &entry->group, sizeof entry->group);
    }
    pthread_mutex_unlock(&store->lock);
    return status == STATUS_OK ? file_list_if_present(store->directory, add_directory, groups)
                               : status;
}

/* Writing, with `write_lock` ---------------------------------------------------------------- */

static enum status write_file(const struct checkpoint_store *store, const char *name,
                              struct view text)
{
    char path[FILE_PATH_MAX];
    file_path_join(path, store->directory, name);
    if (store->file_bytes == 0) {
        return file_replace(path, text, true);
    }
    struct file *file = NULL;
    const struct iovec part = {(void *)(uintptr_t)text.data, text.length};
    enum status status = file_open(path, FILE_WRITE, &file);
    status = status == STATUS_OK ? file_write(file, store->file_bytes, &part, 1) : status;
    status = status == STATUS_OK ? file_sync(file) : status;
    file_unref(file);
    return status;
}

/* Appends the lines, or replaces the files if `file_bytes` is 0. */
static enum status write_files(struct checkpoint_store *store, struct view lines)
{
    char line[LINE_BYTES];
    struct buffer text = {0};
    enum status status = STATUS_OK;
    if (store->file_bytes == 0) {
        store->crc = 0;
        status = file_make_path(store->directory);
        for (const struct entry *entry = store->entries; entry != NULL; entry = entry->hh.next) {
            buffer_append(&text, entry->line, entry->is_doomed ? 0 : entry->length);
        }
    }
    buffer_append(&text, lines.data, lines.length);
    snprintf(line, sizeof line, WRITE_PREFIX "%" PRIu64 "}\n", ++store->last_write);
    buffer_append(&text, line, strlen(line));
    store->crc = crc32c_extend(store->crc, buffer_view(&text));
    struct view last = crc_line(store->crc, line);
    store->crc = crc32c_extend(store->crc, last);
    buffer_append(&text, last.data, last.length);
    if (status == STATUS_OK) {
        status = write_file(store, CHECKPOINT_STORE_COPY_NAME, buffer_view(&text));
    }
    if (status == STATUS_OK) {
        status = write_file(store, CHECKPOINT_STORE_NAME, buffer_view(&text));
    }
    store->file_bytes = status == STATUS_OK ? store->file_bytes + text.length : 0;
    buffer_free(&text);
    return status;
}

static void drop_doomed(struct checkpoint_store *store)
{
    struct entry *entry;
    struct entry *next;
    HASH_ITER(hh, store->entries, entry, next) {
        if (entry->is_doomed) {
            drop(store, entry);
        }
    }
}

static enum status record(struct checkpoint_store *store, struct view lines)
{
    if (lines.length == 0) {
        return STATUS_OK;
    }
    if (store->file_bytes > GROWTH * store->live_bytes + SLACK_BYTES) {
        store->file_bytes = 0;
    }
    bool replaces = store->file_bytes == 0;
    enum status status = write_files(store, lines);
    if (status == STATUS_NOT_FOUND && !replaces) { /* someone has deleted a file */
        replaces = true;
        status = write_files(store, lines);
    }
    if (status == STATUS_OK) {
        pthread_mutex_lock(&store->lock);
        if (replaces) {
            drop_doomed(store);
        }
        take_lines(store, lines);
        store->is_corrupt = false;
        pthread_mutex_unlock(&store->lock);
    }
    return status;
}

/* A line takes precedence, so the removal need not be durable. */
static enum status remove_own_files(const struct checkpoint_store *store, struct view groups)
{
    enum status status = STATUS_OK;
    for (size_t at = 0; at < groups.length && status == STATUS_OK; at += sizeof(uint64_t)) {
        char path[FILE_PATH_MAX];
        uint64_t group;
        memcpy(&group, groups.data + at, sizeof group);
        checkpoint_path(store->directory, group, "/checkpoint", path);
        status = file_remove(path);
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    return status;
}

enum status checkpoint_store_write(struct checkpoint_store *store,
                                   const struct checkpoint *const *checkpoints, size_t count,
                                   bool shares)
{
    struct buffer lines = {0};
    struct buffer newcomers = {0};
    enum status status = STATUS_OK;
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        uint64_t group = checkpoints[i]->group;
        pthread_mutex_lock(&store->lock);
        status = group != METADATA_GROUP ? load(store) : STATUS_OK;
        bool is_shared = find(store, group) != NULL;
        pthread_mutex_unlock(&store->lock);
        if (is_shared || (shares && group != METADATA_GROUP)) {
            checkpoint_append_line(checkpoints[i], &lines);
            buffer_append(&newcomers, &group, is_shared ? 0 : sizeof group);
        } else if (status == STATUS_OK) {
            status = checkpoint_write(store->directory, checkpoints[i]);
        }
    }
    if (status == STATUS_OK && lines.length > 0) {
        pthread_mutex_lock(&store->write_lock);
        status = record(store, buffer_view(&lines));
        pthread_mutex_unlock(&store->write_lock);
    }
    status = status == STATUS_OK ? remove_own_files(store, buffer_view(&newcomers)) : status;
    buffer_free(&lines);
    buffer_free(&newcomers);
    return status;
}

/* A group's own file goes first, or it would count again. */
enum status checkpoint_store_remove(struct checkpoint_store *store, const uint64_t *groups,
                                    size_t count)
{
    enum status status = lock_and_load(store);
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = checkpoint_remove(store->directory, groups[i]);
    }
    if (status != STATUS_OK) {
        return status;
    }
    struct buffer lines = {0};
    pthread_mutex_lock(&store->write_lock);
    for (size_t i = 0; i < count; i++) {
        char line[LINE_BYTES];
        int length = snprintf(line, sizeof line, GROUP_PREFIX "%" PRIu64 REMOVED_SUFFIX, groups[i]);
        /* A corrupt file would also count for the group's next replica here. */
        bool may_have_line = find(store, groups[i]) != NULL || store->is_corrupt;
        buffer_append(&lines, line, may_have_line ? (size_t)length : 0);
    }
    status = record(store, buffer_view(&lines));
    pthread_mutex_lock(&store->lock);
    for (size_t i = 0; i < count && status == STATUS_NO_SPACE; i++) {
        struct entry *entry = find(store, groups[i]);
        if (entry != NULL) {
            entry->is_doomed = true;
        }
    }
    pthread_mutex_unlock(&store->lock);
    pthread_mutex_unlock(&store->write_lock);
    buffer_free(&lines);
    return status;
}
