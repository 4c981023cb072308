/* Files NNNNNNNN.journal, opened for direct durable writes where the file system takes them, else
 * for durable writes through the page cache. A file's last page says whether it was filled once;
 * only then it never needs filling again. Every failed write is handed up as it is; the journal
 * then stops. A failed growth is remembered and tried again when the journal asks. */
#include "storage/journal/journal_ring.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "io/file_whole.h"
#include "storage/flush/resync.h"
#include "storage/journal/journal_format.h"

enum {
    ZERO_PARTS = 64,
    DEFAULT_FILE_BYTES = 16 * 1024 * 1024,
    DEFAULT_FILES = 32,
    FILES_MIN = 4, /* the oldest needed file, the spare one, and two for a large record */
    FILE_BYTES_MIN = 16 * JOURNAL_PAGE
};

void journal_ring_name(uint32_t number, char name[JOURNAL_NAME_MAX])
{
    int length = snprintf(name, JOURNAL_NAME_MAX, "%08u.journal", (unsigned)number);
    assert(length > 0 && length < JOURNAL_NAME_MAX);
}

static void path_of(const struct journal_ring *ring, uint32_t number, char path[FILE_PATH_MAX])
{
    char name[JOURNAL_NAME_MAX];
    journal_ring_name(number, name);
    int length = snprintf(path, FILE_PATH_MAX, "%s/%s", ring->directory, name);
    assert(length > 0 && length < FILE_PATH_MAX);
}

/* Opens a file of the ring past the page cache where the file system takes that. */
static enum status open_direct(struct journal_ring *ring, uint32_t number, unsigned flags,
    struct file **file)
{
    char path[FILE_PATH_MAX];
    path_of(ring, number, path);
    enum status status = STATUS_UNSUPPORTED;
    if (ring->direct) {
        status = file_open(path, flags | FILE_WRITE | FILE_DIRECT, file);
    }
    if (status == STATUS_UNSUPPORTED && ring->direct) {
        log_info("journal", "Direct I/O with %d-byte alignment is not available in %s; writing "
            "through the page cache, with the same syncs.", JOURNAL_PAGE, ring->directory);
    }
    if (status == STATUS_UNSUPPORTED) {
        ring->direct = false;
        status = file_open(path, flags | FILE_WRITE, file);
    }
    return status;
}

/* Opens a file of the ring the way frames are written. */
static enum status open_for_frames(struct journal_ring *ring, uint32_t number, unsigned more,
    struct file **file)
{
    if (planted(PLANT_JOURNAL_NOT_SYNCED)) {
        char path[FILE_PATH_MAX];
        path_of(ring, number, path);
        return file_open(path, FILE_WRITE | more, file);
    }
    return open_direct(ring, number, more | FILE_DURABLE, file);
}

static _Alignas(JOURNAL_PAGE) uint8_t zero_page[JOURNAL_PAGE];

static enum status write_bytes(struct file *file, uint64_t position, const uint8_t *bytes,
    size_t length)
{
    assert(position % JOURNAL_PAGE == 0 && length % JOURNAL_PAGE == 0);
    assert((uintptr_t)bytes % JOURNAL_PAGE == 0);
    struct iovec part = {(void *)(uintptr_t)bytes, length};
    return file_write(file, position, &part, 1);
}

/* Whether the last page says that the file was written whole. */
static enum status read_filled(struct journal_file *file, bool *filled)
{
    uint8_t *page = aligned_alloc(JOURNAL_PAGE, JOURNAL_PAGE);
    assert(page != NULL);
    size_t got = 0;
    enum status status = file_read(file->file, file->size_bytes, page, JOURNAL_PAGE, &got);
    uint32_t magic = 0;
    if (got == JOURNAL_PAGE) {
        memcpy(&magic, page, sizeof magic);
    }
    *filled = magic == JOURNAL_FILLED_MAGIC;
    free(page);
    return status;
}

static enum status write_magic(const struct journal_file *file, uint64_t position, uint32_t magic)
{
    uint8_t *page = aligned_alloc(JOURNAL_PAGE, JOURNAL_PAGE);
    assert(page != NULL);
    memset(page, 0, JOURNAL_PAGE);
    memcpy(page, &magic, sizeof magic);
    enum status status = write_bytes(file->file, position, page, JOURNAL_PAGE);
    free(page);
    return status;
}

static enum status write_filled(const struct journal_file *file)
{
    return write_magic(file, file->size_bytes, JOURNAL_FILLED_MAGIC);
}

/* Adds the slot for a number; numbers in between that are not there stay without a file. */
static struct journal_file *add_slot(struct journal_ring *ring, uint32_t number)
{
    assert(number < JOURNAL_RING_FILES_MAX);
    if (number >= ring->file_count) {
        ring->files = memory_resize(ring->files, number + 1, sizeof *ring->files);
        for (uint32_t i = ring->file_count; i <= number; i++) {
            ring->files[i] = (struct journal_file){.number = i};
        }
        ring->file_count = number + 1;
    }
    return &ring->files[number];
}

static bool note_name(void *context, const char *name, bool is_directory)
{
    struct journal_ring *ring = context;
    unsigned number = 0;
    char tail[16] = "";
    char exact[JOURNAL_NAME_MAX];
    ring->is_elsewhere = ring->is_elsewhere || strcmp(name, JOURNAL_LOCATION_NAME) == 0;
    if (is_directory || sscanf(name, "%8u.%15s", &number, tail) != 2
        || number >= JOURNAL_RING_FILES_MAX) {
        return true;
    }
    journal_ring_name(number, exact);
    if (strcmp(exact, name) == 0) {
        add_slot(ring, number)->generation = UINT64_MAX; /* there is a file; opened below */
    }
    return true;
}

enum status journal_ring_create(struct journal_ring *ring, uint32_t number, uint64_t file_bytes,
    struct file **made)
{
    struct file *file;
    enum status status = open_for_frames(ring, number, FILE_CREATE | FILE_EMPTY, &file);
    if (status != STATUS_OK) {
        return status;
    }
    status = file_reserve(file, file_bytes);
    if (status == STATUS_OK) {
        status = file_sync(file);
    }
    if (status == STATUS_OK) {
        status = file_sync_directory(ring->directory);
    }
    if (status != STATUS_OK) {
        char path[FILE_PATH_MAX];
        path_of(ring, number, path);
        file_unref(file);
        enum status removed = file_remove(path);
        (void)removed; /* what is left is too short, and made again at the next open */
        return status;
    }
    *made = file;
    return STATUS_OK;
}

void journal_ring_add(struct journal_ring *ring, uint32_t number, uint64_t file_bytes,
    struct file *file)
{
    struct journal_file *slot = add_slot(ring, number);
    file_unref(slot->file);
    *slot = (struct journal_file){.file = file, .number = number,
        .size_bytes = file_bytes - JOURNAL_PAGE};
}

/* Makes file `number`, empty or in place of one that a crash left too short. */
static enum status make_file(struct journal_ring *ring, uint32_t number, uint64_t file_bytes)
{
    struct file *file;
    enum status status = journal_ring_create(ring, number, file_bytes, &file);
    if (status == STATUS_OK) {
        journal_ring_add(ring, number, file_bytes, file);
    }
    return status;
}

/* A crash came while it was made. Without space the ring does without it. */
static enum status make_again(struct journal_ring *ring, struct journal_file *slot)
{
    enum status status = make_file(ring, slot->number, ring->file_bytes);
    if (status == STATUS_NO_SPACE) {
        file_unref(slot->file);
        slot->file = NULL;
        status = STATUS_OK;
    }
    return status;
}

/* Frames say how many files there are, and one of those that is not there is a loss. */
static void forget_last_without_file(struct journal_ring *ring)
{
    while (ring->file_count > 0 && ring->files[ring->file_count - 1].file == NULL) {
        ring->file_count--;
    }
}

static enum status open_existing(struct journal_ring *ring, struct journal_file *slot)
{
    slot->generation = 0;
    enum status status = open_for_frames(ring, slot->number, 0, &slot->file);
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t size = 0;
    status = file_size(slot->file, &size);
    if (status != STATUS_OK) {
        return status;
    }
    size -= size % JOURNAL_PAGE;
    if (size < 2 * JOURNAL_PAGE) {
        return make_again(ring, slot);
    }
    slot->size_bytes = size - JOURNAL_PAGE;
    bool filled = false;
    status = read_filled(slot, &filled);
    slot->filled_bytes = filled ? slot->size_bytes : 0;
    return status;
}

static enum status open_files(struct journal_ring *ring)
{
    enum status status = file_list(ring->directory, note_name, ring);
    status = ring->is_elsewhere ? STATUS_UNSUPPORTED : status;
    for (uint32_t i = 0; i < ring->file_count && status == STATUS_OK; i++) {
        if (ring->files[i].generation == UINT64_MAX) {
            status = open_existing(ring, &ring->files[i]);
        }
    }
    if (status == STATUS_OK && ring->file_count == 0) {
        ring->is_new = true;
        status = make_file(ring, 0, ring->file_bytes);
    } else if (status == STATUS_OK) {
        forget_last_without_file(ring);
        status = ring->file_count == 0 ? STATUS_NO_SPACE : STATUS_OK;
    }
    return status;
}

/* The configured file size in whole pages, reduced so that FILES_MIN files fit the journal. */
static uint64_t effective_file_bytes(uint64_t configured, uint64_t size_bytes)
{
    uint64_t bytes = configured < size_bytes / FILES_MIN ? configured : size_bytes / FILES_MIN;
    bytes = bytes < FILE_BYTES_MIN ? FILE_BYTES_MIN : bytes - bytes % JOURNAL_PAGE;
    if (bytes != configured) {
        log_info("journal", "Using journal.file.bytes=%" PRIu64 " instead of %" PRIu64 ": a file "
            "is a multiple of %d bytes and at most 1/%d of journal.size.bytes.", bytes, configured,
            JOURNAL_PAGE, FILES_MIN);
    }
    return bytes;
}

/* Sets file_limit and assured_bytes. Existing files keep the size they were created with. Smaller
 * ones count with that size, so that the ring can still grow to `size_bytes`. The files beyond that
 * are overflow. */
static void set_limits(struct journal_ring *ring, uint64_t size_bytes)
{
    uint64_t count = 0;
    uint64_t counted = 0;
    uint64_t total = 0;
    uint64_t largest[2] = {ring->file_bytes, ring->file_bytes};
    for (uint32_t i = 0; i < ring->file_count; i++) {
        uint64_t bytes = ring->files[i].file == NULL ? 0 : ring->files[i].size_bytes + JOURNAL_PAGE;
        uint64_t counted_bytes = bytes < ring->file_bytes ? bytes : ring->file_bytes;
        if (count >= FILES_MIN && counted + counted_bytes > size_bytes) {
            break;
        }
        count += bytes > 0;
        counted += counted_bytes;
        total += bytes;
        if (bytes > largest[1]) {
            largest[1] = bytes < largest[0] ? bytes : largest[0];
            largest[0] = bytes < largest[0] ? largest[0] : bytes;
        }
    }
    uint64_t limit = count + (size_bytes > counted ? (size_bytes - counted) / ring->file_bytes : 0);
    limit = limit < FILES_MIN ? FILES_MIN : limit;
    limit = limit > JOURNAL_RING_FILES_MAX ? JOURNAL_RING_FILES_MAX : limit;
    ring->file_limit = (uint32_t)limit;
    ring->limit_bytes = total + (limit - count) * ring->file_bytes;
    uint64_t unusable = largest[0] + largest[1];
    ring->assured_bytes = ring->limit_bytes > unusable ? ring->limit_bytes - unusable : 0;
}

enum status journal_ring_open(struct journal_ring *ring, const struct journal_settings *settings)
{
    *ring = (struct journal_ring){.direct = true};
    uint64_t configured = settings->file_bytes == 0 ? DEFAULT_FILE_BYTES : settings->file_bytes;
    uint64_t size_bytes = settings->size_bytes == 0 ? DEFAULT_FILES * configured
                                                    : settings->size_bytes;
    ring->file_bytes = effective_file_bytes(configured, size_bytes);
    int length = snprintf(ring->directory, sizeof ring->directory, "%s", settings->directory);
    assert(length > 0 && (size_t)length < sizeof ring->directory);
    bool exists;
    enum status status = file_exists(ring->directory, &exists);
    if (status == STATUS_OK && !exists) {
        status = file_make_directory(ring->directory);
        if (status == STATUS_OK) {
            status = file_sync_parent(ring->directory);
        }
    }
    if (status == STATUS_OK) {
        status = open_files(ring);
    }
    if (status != STATUS_OK) {
        journal_ring_close(ring);
        return status;
    }
    set_limits(ring, size_bytes);
    return STATUS_OK;
}

void journal_ring_close(struct journal_ring *ring)
{
    for (uint32_t i = 0; i < ring->file_count; i++) {
        file_unref(ring->files[i].file);
    }
    free(ring->files);
    ring->files = NULL;
    ring->file_count = 0;
}

struct journal_file *journal_ring_current(struct journal_ring *ring)
{
    assert(ring->current < ring->file_count);
    return &ring->files[ring->current];
}

struct journal_file *journal_ring_find(struct journal_ring *ring, uint64_t generation)
{
    assert(generation > 0);
    for (uint32_t i = 0; i < ring->file_count; i++) {
        if (ring->files[i].file != NULL && ring->files[i].generation == generation) {
            return &ring->files[i];
        }
    }
    return NULL;
}

uint64_t journal_ring_room(struct journal_ring *ring)
{
    struct journal_file *file = journal_ring_current(ring);
    return ring->position >= file->size_bytes ? 0 : file->size_bytes - ring->position;
}

/* Whether no durable frame calls the file needed. */
static bool is_free(const struct journal_ring *ring, uint32_t number)
{
    const struct journal_file *file = &ring->files[number];
    return file->file != NULL && file->size_bytes > 0 && number != ring->current &&
           file->generation < ring->durable_oldest;
}

/* A free file; filled ones first, and overflow last. Null when there is none. */
static struct journal_file *free_file(struct journal_ring *ring)
{
    struct journal_file *best = NULL;
    for (uint32_t i = 0; i < ring->file_count; i++) {
        struct journal_file *file = &ring->files[i];
        bool is_better =
            best == NULL || (i < ring->file_limit && file->filled_bytes > best->filled_bytes);
        if (is_free(ring, i) && is_better) {
            best = file;
        }
    }
    return best;
}

uint32_t journal_ring_free_count(const struct journal_ring *ring)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < ring->file_count; i++) {
        count += is_free(ring, i);
    }
    return count;
}

uint64_t journal_ring_used_bytes(const struct journal_ring *ring)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < ring->file_count; i++) {
        bytes += ring->files[i].generation >= ring->oldest ? ring->files[i].size_bytes : 0;
    }
    return bytes;
}

/* The first number without a file. */
static uint32_t missing_number(const struct journal_ring *ring)
{
    uint32_t number = 0;
    while (number < ring->file_count && ring->files[number].file != NULL) {
        number++;
    }
    return number;
}

bool journal_ring_may_grow(struct journal_ring *ring)
{
    return missing_number(ring) < ring->file_limit;
}

enum status journal_ring_grow(struct journal_ring *ring)
{
    if (missing_number(ring) == JOURNAL_RING_FILES_MAX) {
        return STATUS_LIMIT;
    }
    enum status status = make_file(ring, missing_number(ring), ring->file_bytes);
    ring->growth_failed = status != STATUS_OK;
    return status;
}

/* The magic spares each open the search for frames in these files. */
enum status journal_ring_allocate(struct journal_ring *ring)
{
    enum status status = STATUS_OK;
    while (status == STATUS_OK && journal_ring_may_grow(ring)) {
        uint32_t number = missing_number(ring);
        status = journal_ring_grow(ring);
        if (status == STATUS_OK) {
            status = write_magic(&ring->files[number], 0, JOURNAL_UNUSED_MAGIC);
        }
    }
    if (status == STATUS_NO_SPACE) {
        log_warn("journal", "The device of %s has no room for all of journal.size.bytes, so writes "
            "wait for checkpoints more often. Free some space.", ring->directory);
    }
    return status == STATUS_NO_SPACE ? STATUS_OK : status;
}

enum status journal_ring_grow_small(struct journal_ring *ring)
{
    enum status status = STATUS_NO_SPACE;
    for (uint64_t bytes = ring->file_bytes / 2;
         status == STATUS_NO_SPACE && bytes >= FILE_BYTES_MIN; bytes /= 2) {
        status = make_file(ring, missing_number(ring), bytes - bytes % JOURNAL_PAGE);
    }
    return status;
}

void journal_ring_switch(struct journal_ring *ring)
{
    struct journal_file *next = free_file(ring);
    assert(next != NULL);
    ring->generation++;
    next->generation = ring->generation;
    ring->current = next->number;
    ring->position = 0;
}

bool journal_ring_has_free_overflow(const struct journal_ring *ring)
{
    return ring->file_count > ring->file_limit && is_free(ring, ring->file_count - 1);
}

void journal_ring_drop_last(struct journal_ring *ring)
{
    assert(journal_ring_has_free_overflow(ring));
    file_unref(ring->files[--ring->file_count].file);
}

enum status journal_ring_remove_dropped(const struct journal_ring *ring)
{
    char path[FILE_PATH_MAX];
    path_of(ring, ring->file_count, path);
    return file_remove(path);
}

enum status journal_ring_shrink(struct journal_ring *ring, uint64_t *freed_bytes)
{
    struct journal_file *file = free_file(ring);
    uint64_t unused = file != NULL ? file->size_bytes : journal_ring_room(ring);
    file = file != NULL ? file : journal_ring_current(ring);
    *freed_bytes = unused / 2 < 4 * FILE_BYTES_MIN ? 0 : unused / 2 - unused / 2 % JOURNAL_PAGE;
    if (*freed_bytes == 0) {
        return STATUS_OK;
    }
    file->size_bytes -= *freed_bytes;
    enum status status = file_truncate(file->file, file->size_bytes + JOURNAL_PAGE);
    status = status == STATUS_OK ? file_sync(file->file) : status;
    if (status == STATUS_OK && file->filled_bytes >= file->size_bytes) {
        file->filled_bytes = file->size_bytes;
        status = write_filled(file);
    }
    return status;
}

/* The zeros need not be durable before the last page says so. */
enum status journal_ring_fill(struct journal_ring *ring, const struct journal_file *file,
    uint64_t from, uint64_t to)
{
    struct iovec parts[ZERO_PARTS];
    struct file *filler = NULL;
    int count = (int)((to - from) / JOURNAL_PAGE);
    assert(from < to && to <= file->size_bytes && count <= ZERO_PARTS);
    for (int i = 0; i < count; i++) {
        parts[i] = (struct iovec){zero_page, JOURNAL_PAGE};
    }
    enum status status = open_direct(ring, file->number, 0, &filler);
    if (status == STATUS_NO_FILES) {
        filler = file_ref(file->file); /* slower: this handle syncs every write */
        status = STATUS_OK;
    }
    status = status == STATUS_OK ? file_write(filler, from, parts, count) : status;
    if (status == STATUS_OK && to == file->size_bytes) {
        status = file_sync(filler);
        status = status == STATUS_OK ? write_filled(file) : status;
    }
    file_unref(filler);
    return status;
}

enum status journal_ring_mark_unused(const struct journal_file *file)
{
    enum status status = file_sync(file->file);
    return status == STATUS_OK ? write_magic(file, 0, JOURNAL_UNUSED_MAGIC) : status;
}

/* The ring's files are all in one file system. */
bool journal_ring_takes_sectors(struct journal_ring *ring)
{
    return file_direct_unit(journal_ring_current(ring)->file) <= JOURNAL_SECTOR;
}

void journal_ring_advance(struct journal_ring *ring, size_t padded_bytes)
{
    struct journal_file *file = journal_ring_current(ring);
    assert(file->generation == ring->generation && ring->generation > 0);
    assert(padded_bytes > 0 && padded_bytes <= journal_ring_room(ring));
    assert(padded_bytes % JOURNAL_PAGE == 0 && ring->position % JOURNAL_PAGE == 0);
    ring->position += padded_bytes;
    file->filled_bytes = file->filled_bytes < ring->position ? ring->position : file->filled_bytes;
    file->dirty_bytes = file->dirty_bytes < ring->position ? ring->position : file->dirty_bytes;
}

enum status journal_ring_resync(struct journal_ring *ring, struct journal_file *file,
    uint64_t from, uint64_t to)
{
    char path[FILE_PATH_MAX];
    assert(from < to && to <= file->size_bytes);
    path_of(ring, file->number, path);
    enum status status = resync_run(path, &(struct resync){.from = from, .to = to});
    return status == STATUS_OK ? file_sync(file->file) : status;
}

enum status journal_ring_erase(struct journal_file *file, uint64_t position)
{
    assert(position + JOURNAL_PAGE <= file->size_bytes);
    return write_bytes(file->file, position, zero_page, JOURNAL_PAGE);
}

const struct journal_file *journal_ring_next(struct journal_ring *ring)
{
    return free_file(ring);
}

uint32_t journal_ring_next_number(const struct journal_ring *ring)
{
    return missing_number(ring);
}
