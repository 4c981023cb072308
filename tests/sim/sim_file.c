/* io/file.h over the simulated disk; see sim_file.h for its faults. */
#include "tests/sim/sim_file.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/file.h"
#include "tests/sim/sim_disk.h"

struct file {
    unsigned references;
    unsigned incarnation;
    unsigned flags;
    bool locks;
    struct sim_inode *inode;
    char path[];
};

/* One in so many probes of the page cache is a miss. */
enum { CACHE_MISS_ONE_IN = 8 };

static bool is_dead(const struct file *file)
{
    return sim_disk->crashed || file->incarnation != sim_disk->incarnation;
}

void sim_disk_fail_call(uint64_t number)
{
    sim_disk->calls = 0;
    sim_disk->failing_call = number;
}

bool sim_disk_has_failed_call(void)
{
    return sim_disk->failing_call > 0 && sim_disk->calls >= sim_disk->failing_call;
}

static bool call_fails(void)
{
    return ++sim_disk->calls == sim_disk->failing_call;
}

struct sim_lookup_fault sim_disk_fail_lookups(struct sim_lookup_fault fault)
{
    const struct sim_lookup_fault previous = sim_disk->lookups;
    sim_disk->lookups = fault;
    return previous;
}

static bool lookup_fails(void)
{
    return sim_disk->lookups.status != STATUS_OK && sim_disk_random(sim_disk->lookups.one_in) == 0;
}

static struct sim_inode *new_inode(const char *path, bool is_directory)
{
    static uint64_t last_number;
    struct sim_inode *inode = memory_new_zero(1, sizeof *inode);
    inode->number = ++last_number;
    inode->is_directory = is_directory;
    sim_change_note(NULL, path, inode);
    sim_tree_add(&sim_disk->seen, path, inode);
    return inode;
}

enum status file_open(const char *path, unsigned flags, struct file **file)
{
    *file = NULL;
    if (call_fails() || sim_disk->crashed) {
        return STATUS_IO;
    }
    if (lookup_fails()) {
        return sim_disk->lookups.status;
    }
    struct sim_inode *inode = sim_tree_find(&sim_disk->seen, path);
    if (inode == NULL && (flags & FILE_CREATE) == 0) {
        return STATUS_NOT_FOUND;
    }
    if (inode == NULL) {
        enum status status = sim_disk_begin_change();
        if (status != STATUS_OK) {
            return status;
        }
        if (sim_parent_of(path) == NULL) {
            return STATUS_NOT_FOUND;
        }
        inode = new_inode(path, false);
    }
    assert(!inode->is_directory);
    if ((flags & FILE_EMPTY) != 0) {
        sim_inode_resize(inode, 0);
    }
    inode->references++;
    *file = memory_new_zero(1, sizeof **file + strlen(path) + 1);
    **file = (struct file){1, sim_disk->incarnation, flags, false, inode};
    memcpy((*file)->path, path, strlen(path) + 1);
    return STATUS_OK;
}

/* The simulated disk has no limit on open files. */
void file_count_in(struct file *file, atomic_size_t *counter)
{
    (void)file;
    (void)counter;
}

void file_on_no_descriptors(bool (*should_retry)(void *context), void *context)
{
    (void)should_retry;
    (void)context;
}

struct file *file_ref(struct file *file)
{
    assert(file->references > 0);
    file->references++;
    return file;
}

void file_unref(struct file *file)
{
    if (file == NULL) {
        return;
    }
    assert(file->references > 0);
    if (--file->references == 0) {
        if (file->locks && file->incarnation == sim_disk->incarnation) {
            file->inode->is_locked = false;
        }
        sim_inode_release(file->inode);
        free(file);
    }
}

const char *file_path(const struct file *file)
{
    return file->path;
}

int file_descriptor(const struct file *file)
{
    (void)file;
    return -1;
}

size_t file_direct_unit(const struct file *file)
{
    return (file->flags & FILE_DIRECT) != 0 ? SIM_SECTOR_BYTES : 1;
}

static bool is_unreadable(const struct file *file, uint64_t position, size_t length)
{
    return sim_disk->reads_fail
        || (sim_disk->bad_inode == file->inode && position < sim_disk->bad_to
            && position + length > sim_disk->bad_from);
}

enum status file_read(struct file *file, uint64_t position, void *bytes, size_t length,
    size_t *got)
{
    *got = 0;
    if (call_fails() || is_dead(file) || is_unreadable(file, position, length)) {
        return STATUS_IO;
    }
    struct sim_image *seen = &file->inode->seen;
    if (position < seen->size) {
        *got = seen->size - position < length ? (size_t)(seen->size - position) : length;
        sim_image_get(seen, position, bytes, *got);
    }
    return STATUS_OK;
}

bool file_is_cached(struct file *file, uint64_t position, size_t length)
{
    return !is_unreadable(file, position, length) && sim_disk_random(CACHE_MISS_ONE_IN) != 0;
}

/* Any simulated page may be missing anyway. */
void file_evict_range(struct file *file, uint64_t position, uint64_t length)
{
    (void)file;
    assert(length > 0 && position + length > position);
}

enum status file_read_cached(struct file *file, uint64_t position, void *bytes, size_t length,
    size_t *got)
{
    return file_is_cached(file, position, length) ? file_read(file, position, bytes, length, got)
                                                  : STATUS_BUSY;
}

enum status file_load(struct file *file, uint64_t position, size_t length, size_t readahead_bytes)
{
    (void)readahead_bytes;
    bool fails = call_fails() || is_dead(file) || is_unreadable(file, position, length);
    return fails ? STATUS_IO : STATUS_OK;
}

static void put(struct file *file, uint64_t position, const uint8_t *bytes, uint64_t length)
{
    struct sim_inode *inode = file->inode;
    sim_inode_redirty(inode, position, length, (file->flags & FILE_DIRECT) != 0);
    if ((file->flags & FILE_DURABLE) != 0 && sim_disk->fail_sync != 0) {
        sim_image_put_both(&inode->seen, &inode->stored, position, bytes, length);
    } else {
        sim_image_put(&inode->seen, position, bytes, length);
    }
}

/* Puts some sectors of the bytes into a file: the power goes. */
static void put_torn(struct file *file, uint64_t position, const uint8_t *bytes, uint64_t length)
{
    for (uint64_t at = 0; at < length;) {
        uint64_t sector = (position + at) / SIM_SECTOR_BYTES;
        uint64_t end = (sector + 1) * SIM_SECTOR_BYTES - position;
        uint64_t part = (end < length ? end : length) - at;
        if (sim_disk_random(2) == 0) {
            put(file, position + at, bytes + at, part);
        }
        at += part;
    }
}

/* The file has its new size already. */
static void watch(const struct file *file, uint64_t position, const struct iovec *part)
{
    struct sim_write *watched = &sim_disk->watched;
    bool is_same_file = watched->inode == file->inode->number;
    bool continues = is_same_file && watched->operation == sim_disk->operations;
    watched->has_successor |= is_same_file && !continues && position > watched->position;
    if (watched->suffix != NULL && view_ends_with(view_text(file->path), view_text(watched->suffix))
        && watched->skipped-- == 0) {
        *watched = (struct sim_write){.inode = file->inode->number, .position = position,
            .operation = sim_disk->operations};
        continues = true;
    }
    if (continues && part->iov_len > 0) {
        sim_image_get(&file->inode->seen, position, buffer_extend(&watched->before, part->iov_len),
            part->iov_len);
        buffer_append(&watched->after, part->iov_base, part->iov_len);
    }
}

/* Writes one part, within the disk's capacity. */
static enum status write_part(struct file *file, uint64_t position, const struct iovec *part,
    bool torn)
{
    uint64_t length = part->iov_len;
    if (position + length > file->inode->seen.size
        && !sim_inode_resize(file->inode, position + length)) {
        return STATUS_NO_SPACE;
    }
    if (torn) {
        put_torn(file, position, part->iov_base, length);
    } else {
        watch(file, position, part);
        put(file, position, part->iov_base, length);
    }
    return STATUS_OK;
}

/* Counts a sync towards sim_disk_fail_sync. */
static bool sync_fails(void)
{
    bool fails = call_fails() || sim_disk->failing || sim_disk->fail_sync == 0;
    sim_disk->fail_sync -= sim_disk->fail_sync >= 0 ? 1 : 0;
    return fails;
}

enum status file_write(struct file *file, uint64_t position, const struct iovec *parts,
    int part_count)
{
    bool torn;
    if (file->incarnation != sim_disk->incarnation) {
        return STATUS_IO;
    }
    assert((file->flags & FILE_WRITE) != 0);
    enum status begun = sim_disk_begin(&torn);
    if (begun != STATUS_OK && !torn) {
        return begun;
    }
    if (sim_disk->read_only) {
        return STATUS_READ_ONLY;
    }
    if (call_fails() || sim_disk->failing) {
        torn = true;
        begun = STATUS_IO;
    }
    bool is_direct = (file->flags & FILE_DIRECT) != 0;
    assert(!is_direct || position % FILE_ALIGNMENT == 0);
    for (int i = 0; i < part_count; i++) {
        if (is_direct) {
            assert(parts[i].iov_len % SIM_SECTOR_BYTES == 0);
            assert((uintptr_t)parts[i].iov_base % SIM_SECTOR_BYTES == 0);
            sim_disk->direct_bytes += parts[i].iov_len;
        }
        enum status status = write_part(file, position, &parts[i], torn);
        if (status != STATUS_OK) {
            return status;
        }
        position += parts[i].iov_len;
    }
    assert(!is_direct || position % FILE_ALIGNMENT == 0);
    if (begun == STATUS_OK && (file->flags & FILE_DURABLE) != 0 && sync_fails()) {
        sim_inode_fail(file->inode);
        return STATUS_IO;
    }
    return begun;
}

enum status file_sync(struct file *file)
{
    bool torn;
    if (file->incarnation != sim_disk->incarnation) {
        return STATUS_IO;
    }
    enum status status = sim_disk_begin(&torn);
    if (status != STATUS_OK) {
        return status;
    }
    if (file->inode->has_unseen_error) {
        file->inode->has_unseen_error = false;
        return STATUS_IO;
    }
    if (sync_fails()) {
        sim_inode_fail(file->inode);
        return STATUS_IO;
    }
    sim_inode_sync(file->inode);
    return STATUS_OK;
}

/* A power failure may keep any unsynced data anyway. */
enum status file_write_back(struct file *file, uint64_t position, size_t length, bool waits)
{
    (void)waits;
    assert(length > 0 && position + length <= file->inode->seen.size);
    return call_fails() || is_dead(file) ? STATUS_IO : STATUS_OK;
}

bool file_is_orphan(struct file *file)
{
    (void)file;
    return false; /* unknown */
}

enum status file_size(struct file *file, uint64_t *size_bytes)
{
    *size_bytes = file->inode->seen.size;
    return call_fails() || is_dead(file) ? STATUS_IO : STATUS_OK;
}

/* The simulated disk keeps no times: every file was written just now, and its version is a hash. */
enum status file_stat(const char *path, struct file_facts *facts)
{
    struct file *file;
    enum status status = file_open(path, FILE_READ, &file);
    if (status != STATUS_OK) {
        return status;
    }
    *facts = (struct file_facts){.modified_ms = clock_wall_ms()};
    status = file_size(file, &facts->size_bytes);
    for (uint64_t at = 0; status == STATUS_OK && at < facts->size_bytes;) {
        uint64_t words[64] = {0};
        uint64_t left = facts->size_bytes - at;
        size_t length = left < sizeof words ? left : sizeof words;
        sim_image_get(&file->inode->seen, at, (uint8_t *)words, length);
        for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
            facts->version = (facts->version ^ words[i]) * 1099511628211U;
            facts->version ^= facts->version >> 29;
        }
        at += length;
    }
    file_unref(file);
    return status;
}

enum status file_truncate(struct file *file, uint64_t size_bytes)
{
    enum status status = call_fails() || is_dead(file) ? STATUS_IO : sim_disk_begin_change();
    if (status == STATUS_OK && !sim_inode_resize(file->inode, size_bytes)) {
        status = STATUS_NO_SPACE;
    }
    return status;
}

enum status file_reserve(struct file *file, uint64_t size_bytes)
{
    return size_bytes > file->inode->seen.size ? file_truncate(file, size_bytes) : STATUS_OK;
}

enum status file_link_count(struct file *file, uint64_t *count)
{
    *count = 1;
    return call_fails() || is_dead(file) ? STATUS_IO : STATUS_OK;
}

enum status file_device(struct file *file, uint64_t *device)
{
    *device = 1;
    return is_dead(file) ? STATUS_IO : STATUS_OK;
}

enum status file_exists(const char *path, bool *exists)
{
    bool fails = call_fails() || sim_disk->crashed || sim_disk->reads_fail ||
                 (sim_disk->lookups.status == STATUS_IO && lookup_fails());
    *exists = !fails && sim_tree_find(&sim_disk->seen, path) != NULL;
    return fails ? STATUS_IO : STATUS_OK;
}

enum status file_make_directory(const char *path)
{
    struct sim_inode *inode = sim_tree_find(&sim_disk->seen, path);
    if (call_fails()) {
        return STATUS_IO;
    }
    if (inode != NULL) {
        return inode->is_directory ? STATUS_OK : STATUS_IO;
    }
    enum status status = sim_disk_begin_change();
    if (status == STATUS_OK && sim_parent_of(path) == NULL) {
        status = STATUS_NOT_FOUND;
    }
    if (status == STATUS_OK) {
        new_inode(path, true);
    }
    return status;
}

enum status file_list(const char *path,
    bool (*each)(void *context, const char *name, bool is_directory), void *context)
{
    struct sim_inode *inode = sim_tree_find(&sim_disk->seen, path);
    if (call_fails() || sim_disk->crashed || sim_disk->reads_fail) {
        return STATUS_IO;
    }
    if (lookup_fails()) {
        return sim_disk->lookups.status;
    }
    if (inode == NULL || !inode->is_directory) {
        return STATUS_NOT_FOUND;
    }
    /* A copy, since the callback may change the tree. */
    char **names = memory_new(sim_disk->seen.count * sizeof *names);
    bool *directories = memory_new(sim_disk->seen.count * sizeof *directories);
    size_t count = 0;
    for (size_t i = 0; i < sim_disk->seen.count; i++) {
        const char *rest;
        if (sim_path_is_inside(sim_disk->seen.names[i].path, path, &rest)
            && strchr(rest, '/') == NULL) {
            directories[count] = sim_disk->seen.names[i].inode->is_directory;
            names[count++] = memory_copy_text(rest);
        }
    }
    bool go_on = true;
    bool has_failed = false;
    for (size_t i = 0; i < count; i++) {
        has_failed = has_failed || (go_on && call_fails());
        go_on = go_on && !has_failed && each(context, names[i], directories[i]);
        free(names[i]);
    }
    free(names);
    free(directories);
    return has_failed ? STATUS_IO : STATUS_OK;
}

enum status file_rename(const char *from, const char *to)
{
    struct sim_inode *inode = sim_tree_find(&sim_disk->seen, from);
    if (call_fails() || sim_disk->crashed) {
        return STATUS_IO;
    }
    if (inode == NULL) {
        return STATUS_NOT_FOUND;
    }
    enum status status = sim_disk_begin_change();
    if (status == STATUS_OK) {
        sim_change_note(from, to, inode);
        sim_tree_rename(&sim_disk->seen, from, to);
    }
    return status;
}

enum status file_remove(const char *path)
{
    if (call_fails() || sim_disk->crashed) {
        return STATUS_IO;
    }
    if (sim_tree_find(&sim_disk->seen, path) == NULL) {
        return STATUS_NOT_FOUND;
    }
    enum status status = sim_disk_begin_change();
    if (status == STATUS_OK) {
        sim_change_note(path, NULL, NULL);
        sim_tree_remove(&sim_disk->seen, path);
    }
    return status;
}

enum status file_sync_directory(const char *path)
{
    bool torn;
    struct sim_inode *inode = sim_tree_find(&sim_disk->seen, path);
    if (inode == NULL) {
        return sim_disk->crashed ? STATUS_IO : STATUS_NOT_FOUND;
    }
    enum status status = sim_disk_begin(&torn);
    if (status == STATUS_OK && (call_fails() || sim_disk->failing)) {
        return STATUS_IO;
    }
    if (status == STATUS_OK) {
        log_debug("disk", "names of %s are stored", path);
        sim_changes_store(inode);
    }
    return status;
}

enum status file_open_file_system(const char *directory, struct file **file_system)
{
    struct sim_inode *root = sim_tree_find(&sim_disk->seen, "/");
    (void)directory;
    *file_system = NULL;
    if (call_fails()) {
        return STATUS_IO;
    }
    root->references++;
    *file_system = memory_new_zero(1, sizeof **file_system + 1);
    **file_system = (struct file){1, sim_disk->incarnation, FILE_READ, false, root};
    return STATUS_OK;
}

bool sim_shared_syncs_are_late;

enum status file_sync_all(struct file *file_system)
{
    bool torn;
    if (sim_shared_syncs_are_late) {
        return STATUS_TIMEOUT;
    }
    enum status status = is_dead(file_system) ? STATUS_IO : sim_disk_begin(&torn);
    if (status != STATUS_OK) {
        return status;
    }
    bool fails = sync_fails();
    if (!fails) {
        sim_changes_store(NULL);
    }
    for (size_t i = 0; i < sim_disk->seen.count; i++) {
        struct sim_inode *inode = sim_disk->seen.names[i].inode;
        (fails ? sim_inode_fail : sim_inode_sync)(inode);
        for (size_t page = 0; fails && page < inode->failed_count; page++) {
            inode->has_unseen_error |= inode->failed[page] != SIM_PAGE_NORMAL;
        }
    }
    return fails ? STATUS_IO : STATUS_OK;
}

enum status file_lock(const char *path, struct file **file)
{
    enum status status = file_open(path, FILE_WRITE | FILE_CREATE, file);
    if (status != STATUS_OK) {
        return status;
    }
    if ((*file)->inode->is_locked) {
        file_unref(*file);
        *file = NULL;
        return STATUS_BUSY;
    }
    (*file)->inode->is_locked = true;
    (*file)->locks = true;
    return STATUS_OK;
}

bool file_system_has_fixed_size(const char *)
{
    return true;
}

enum status file_space(const char *path, uint64_t *free_bytes, uint64_t *total_bytes)
{
    (void)path;
    *total_bytes = sim_disk->capacity == 0 ? UINT64_C(1) << 40 : sim_disk->capacity;
    *free_bytes = *total_bytes > sim_disk->used ? *total_bytes - sim_disk->used : 0;
    return call_fails() || sim_disk->crashed ? STATUS_IO : STATUS_OK;
}
