/* The file is text, and is replaced whole; docs/internals/storage.md has its layout. */
#include "storage/dirs/dir_table.h"

#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "storage/dirs/dir_hints.h"
#include "storage/verify/sealed_text.h"

#define FIRST_LINE "version 1"
#define LAST_LINE "end"

enum { MAX_FILE_BYTES = 256 * 1024 * 1024, LINE_BYTES = 64 };

struct row {
    UT_hash_handle hh;
    uint64_t group;
    uint64_t version; /* of the table, when the directory last changed */
    struct dir_entry entry;
    bool is_live; /* set by this process */
};

struct dir_table {
    pthread_mutex_t save_lock; /* taken before `lock` */
    pthread_mutex_t lock;
    struct row *rows;
    struct dir_hints hints;
    uint64_t version;
    uint64_t saved_version;
    int dir_count;
    struct dir_name dirs[DIR_TABLE_MAX_DIRS];
    size_t counts[DIR_TABLE_MAX_DIRS];
    char path[FILE_PATH_MAX];
};

static struct row *find_row(const struct dir_table *table, uint64_t group)
{
    struct row *row = NULL;
    HASH_FIND(hh, table->rows, &group, sizeof group, row);
    return row;
}

static struct row *add_row(struct dir_table *table, uint64_t group, struct dir_entry entry)
{
    assert(entry.dir >= 0 && entry.dir < table->dir_count);
    struct row *row = memory_new_zero(1, sizeof *row);
    row->group = group;
    row->entry = entry;
    HASH_ADD(hh, table->rows, group, sizeof row->group, row);
    table->counts[entry.dir]++;
    return row;
}

static void remove_row(struct dir_table *table, struct row *row)
{
    assert(table->rows != NULL && table->counts[row->entry.dir] > 0);
    assert((row == table->rows) == (row->hh.prev == NULL));
    table->counts[row->entry.dir]--;
    table->version++;
    HASH_DEL(table->rows, row);
    free(row);
}

static bool parse_dir(struct dir_table *table, const char *text)
{
    struct uuid id;
    if (table->dir_count == DIR_TABLE_MAX_DIRS || strcspn(text, " ") != UUID_TEXT_LENGTH ||
        text[UUID_TEXT_LENGTH] != ' ' ||
        uuid_parse(view_slice(view_text(text), 0, UUID_TEXT_LENGTH), &id) != STATUS_OK ||
        dir_table_find_dir(table, id) != DIR_NONE) {
        return false;
    }
    table->dirs[table->dir_count++] =
        (struct dir_name){id, memory_copy_text(text + UUID_TEXT_LENGTH + 1)};
    return true;
}

static bool parse_number(char **text, int64_t min, int64_t max, int64_t *number)
{
    const char *start = *text;
    *number = strtoll(start, text, 10);
    return *text != start && *number >= min && *number <= max;
}

static bool parse_row(struct dir_table *table, char *text)
{
    int64_t group;
    int64_t dir;
    int64_t target;
    int64_t is_rebuilt;
    if (!parse_number(&text, 1, INT64_MAX, &group) ||
        !parse_number(&text, 0, table->dir_count - 1, &dir) ||
        !parse_number(&text, DIR_NONE, table->dir_count - 1, &target) ||
        !parse_number(&text, 0, 1, &is_rebuilt) || *text != '\0' || target == dir ||
        uuid_is_zero(table->dirs[dir].id) || find_row(table, (uint64_t)group) != NULL) {
        return false;
    }
    add_row(table, (uint64_t)group, (struct dir_entry){(int)dir, (int)target, is_rebuilt == 1});
    return true;
}

static bool parse(struct dir_table *table, char *text)
{
    bool is_valid = strcmp(strsep(&text, "\n"), FIRST_LINE) == 0;
    while (is_valid && text != NULL) {
        char *line = strsep(&text, "\n");
        if (strcmp(line, LAST_LINE) == 0) {
            return table->dir_count > 0 && (text == NULL || *text == '\0');
        }
        is_valid = strncmp(line, "dir ", strlen("dir ")) == 0
                       ? parse_dir(table, line + strlen("dir "))
                       : parse_row(table, line);
    }
    return false;
}

enum status dir_table_read(const char *directory, struct dir_table **table)
{
    struct dir_table *made = memory_new_zero(1, sizeof *made);
    struct buffer bytes = {0};
    pthread_mutex_init(&made->save_lock, NULL);
    pthread_mutex_init(&made->lock, NULL);
    dir_hints_init(&made->hints);
    file_path_format(made->path, "%s/" DIR_TABLE_NAME, directory);
    enum status status = sealed_text_read_checked(made->path, MAX_FILE_BYTES, &bytes);
    if (status == STATUS_OK) {
        buffer_append(&bytes, "", 1);
        status = parse(made, (char *)bytes.data) ? STATUS_OK : STATUS_CORRUPT;
    }
    buffer_free(&bytes);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_error("storage",
                  "Cannot read %s: %s. It records the directory of each replica; see "
                  "docs/reference/disks.md#data-directories.",
                  made->path, status_text(status));
        dir_table_free(made);
        return status;
    }
    *table = made;
    return STATUS_OK;
}

static void free_dirs(struct dir_table *table)
{
    while (table->dir_count > 0) {
        free(table->dirs[--table->dir_count].path);
    }
}

void dir_table_free(struct dir_table *table)
{
    if (table == NULL) {
        return;
    }
    while (table->rows != NULL) {
        remove_row(table, table->rows);
    }
    free_dirs(table);
    dir_hints_free(&table->hints);
    pthread_mutex_destroy(&table->lock);
    pthread_mutex_destroy(&table->save_lock);
    free(table);
}

struct dir_hints *dir_table_hints(struct dir_table *table)
{
    return &table->hints;
}

const struct dir_name *dir_table_dirs(const struct dir_table *table, int *count)
{
    *count = table->dir_count;
    return table->dirs;
}

static int index_of(const struct dir_name *dirs, int count, struct uuid id)
{
    for (int i = 0; i < count && !uuid_is_zero(id); i++) {
        if (uuid_equal(dirs[i].id, id)) {
            return i;
        }
    }
    return DIR_NONE;
}

int dir_table_find_dir(const struct dir_table *table, struct uuid id)
{
    return index_of(table->dirs, table->dir_count, id);
}

void dir_table_bind(struct dir_table *table, const struct dir_name *dirs, int count)
{
    assert(count > 0 && count <= DIR_TABLE_MAX_DIRS);
    memset(table->counts, 0, sizeof table->counts);
    for (struct row *row = table->rows; row != NULL; row = row->hh.next) {
        struct dir_entry *entry = &row->entry;
        entry->dir = index_of(dirs, count, table->dirs[entry->dir].id);
        assert(entry->dir != DIR_NONE);
        table->counts[entry->dir]++;
        if (entry->target != DIR_NONE) {
            entry->target = index_of(dirs, count, table->dirs[entry->target].id);
        }
    }
    bool is_same = count == table->dir_count;
    for (int i = 0; i < count && is_same; i++) {
        is_same = uuid_equal(dirs[i].id, table->dirs[i].id) &&
                  strcmp(dirs[i].path, table->dirs[i].path) == 0;
    }
    table->version += is_same ? 0 : 1;
    free_dirs(table);
    for (int i = 0; i < count; i++) {
        table->dirs[i] = (struct dir_name){dirs[i].id, memory_copy_text(dirs[i].path)};
    }
    table->dir_count = count;
}

bool dir_table_get(struct dir_table *table, uint64_t group, struct dir_entry *entry)
{
    *entry = (struct dir_entry){.target = DIR_NONE};
    if (table == NULL) {
        return false;
    }
    pthread_mutex_lock(&table->lock);
    const struct row *row = find_row(table, group);
    *entry = row != NULL ? row->entry : *entry;
    pthread_mutex_unlock(&table->lock);
    return row != NULL;
}

void dir_table_set(struct dir_table *table, uint64_t group, struct dir_entry entry)
{
    assert(entry.target != entry.dir && entry.target < table->dir_count);
    pthread_mutex_lock(&table->lock);
    struct row *row = find_row(table, group);
    if (row != NULL && row->entry.dir != entry.dir) {
        remove_row(table, row);
        row = NULL;
    }
    if (row == NULL) {
        row = add_row(table, group, entry);
        row->version = ++table->version;
    }
    assert(row->entry.is_rebuilt == entry.is_rebuilt);
    table->version += row->entry.target != entry.target ? 1 : 0;
    row->entry = entry;
    row->is_live = true;
    pthread_mutex_unlock(&table->lock);
}

void dir_table_remove(struct dir_table *table, uint64_t group)
{
    if (table == NULL) {
        return;
    }
    pthread_mutex_lock(&table->lock);
    struct row *row = find_row(table, group);
    if (row != NULL) {
        remove_row(table, row);
    }
    pthread_mutex_unlock(&table->lock);
}

void dir_table_prune(struct dir_table *table)
{
    struct row *next;
    pthread_mutex_lock(&table->lock);
    for (struct row *row = table->rows; row != NULL; row = next) {
        next = row->hh.next;
        if (!row->is_live) {
            remove_row(table, row);
        }
    }
    pthread_mutex_unlock(&table->lock);
}

size_t dir_table_count(struct dir_table *table, int dir)
{
    assert(dir >= 0 && dir < table->dir_count);
    pthread_mutex_lock(&table->lock);
    size_t count = table->counts[dir];
    pthread_mutex_unlock(&table->lock);
    return count;
}

bool dir_table_is_durable(struct dir_table *table, uint64_t group)
{
    pthread_mutex_lock(&table->lock);
    const struct row *row = find_row(table, group);
    assert(row != NULL);
    bool is_durable = row->version <= table->saved_version;
    pthread_mutex_unlock(&table->lock);
    return is_durable;
}

static void encode(const struct dir_table *table, struct buffer *text)
{
    char line[LINE_BYTES];
    char id[UUID_TEXT_LENGTH + 1];
    buffer_append(text, FIRST_LINE "\n", sizeof FIRST_LINE);
    for (int i = 0; i < table->dir_count; i++) {
        uuid_text(table->dirs[i].id, id);
        buffer_append(text, line, (size_t)snprintf(line, sizeof line, "dir %s ", id));
        buffer_append(text, table->dirs[i].path, strcspn(table->dirs[i].path, "\n"));
        buffer_append(text, "\n", 1);
    }
    for (const struct row *row = table->rows; row != NULL; row = row->hh.next) {
        int length = snprintf(line, sizeof line, "%" PRIu64 " %d %d %d\n", row->group,
                              row->entry.dir, row->entry.target, row->entry.is_rebuilt);
        assert(length > 0 && length < LINE_BYTES);
        buffer_append(text, line, (size_t)length);
    }
    buffer_append(text, LAST_LINE "\n", sizeof LAST_LINE);
}

enum status dir_table_save(struct dir_table *table)
{
    struct buffer text = {0};
    pthread_mutex_lock(&table->save_lock);
    pthread_mutex_lock(&table->lock);
    uint64_t version = table->version;
    if (version != table->saved_version) {
        encode(table, &text);
    }
    pthread_mutex_unlock(&table->lock);
    /* An earlier process may have been killed between its rename and its sync. */
    enum status status = text.length > 0 ? sealed_text_write(table->path, buffer_view(&text))
                         : version == 0  ? file_sync_parent(table->path)
                                         : STATUS_OK;
    pthread_mutex_lock(&table->lock);
    table->saved_version = status == STATUS_OK ? version : table->saved_version;
    pthread_mutex_unlock(&table->lock);
    pthread_mutex_unlock(&table->save_lock);
    buffer_free(&text);
    return status;
}
