/* Cache misses and the jobs that load them. A load names its file by path and opens it on the
 * reader thread, so waiting loads hold no file descriptors. */
#include "storage/log_prefetch.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "io/work_watch.h"
#include "storage/log_shard.h"

/* Readahead starts at the min, doubles with each load of one read, and is at least as long as the
 * missing range, which a consumer's next fetch will follow. */
enum { MIN_READAHEAD_BYTES = 64 * 1024, MAX_READAHEAD_BYTES = 8 * 1024 * 1024 };

struct log_load {
    struct log_job job;
    struct log_prefetch *prefetch;  /* null after log_prefetch_cancel */
    struct log_prefetch_task *task; /* null for a plain load */
    struct file *file;              /* if the task keeps it */
    enum status status;
    uint64_t position;
    size_t length; /* 0: only the path lookup missed */
    size_t readahead_bytes;
    char path[];
};

/* On a reader thread. */
static enum status run_load(struct log_job *job)
{
    work_watch_name("reading a log");
    struct log_load *load = container_of(job, struct log_load, job);
    struct file *file = load->file == NULL ? NULL : file_ref(load->file);
    enum status status = file != NULL ? STATUS_OK : file_open(load->path, FILE_READ, &file);
    if (status == STATUS_OK && load->task != NULL) {
        status = load->task->run(load->task, file, load->readahead_bytes);
    } else if (status == STATUS_OK && load->length > 0) {
        status = file_load(file, load->position, load->length, load->readahead_bytes);
    }
    file_unref(file);
    return status;
}

static void load_done(struct log_job *job, enum status status)
{
    struct log_load *load = container_of(job, struct log_load, job);
    struct log_prefetch *prefetch = load->prefetch;
    file_unref(load->file);
    if (load->task != NULL) {
        load->task->done(load->task, status);
    }
    if (prefetch == NULL) {
        free(load);
        return;
    }
    assert(prefetch->miss == load && !prefetch->is_blocking);
    load->status = status;
    free(prefetch->previous);
    prefetch->previous = load;
    prefetch->miss = NULL;
    prefetch->load_count++;
    prefetch->is_blocking =
        status == STATUS_CLOSED || prefetch->load_count == LOG_PREFETCH_MAX_LOADS;
    prefetch->loaded(prefetch);
}

static size_t readahead_bytes(unsigned load_count, size_t length)
{
    assert(load_count < LOG_PREFETCH_MAX_LOADS);
    uint64_t bytes = (uint64_t)MIN_READAHEAD_BYTES << load_count;
    bytes = bytes > length ? bytes : length;
    return bytes < MAX_READAHEAD_BYTES ? (size_t)bytes : MAX_READAHEAD_BYTES;
}

/* Records a miss and returns STATUS_BUSY. If the previous load was for the same data, another one
 * would not help: returns its STATUS_IO, or STATUS_OK for "go on and block". */
static enum status note_miss(struct log_prefetch *prefetch, const char *path, uint64_t position,
                             size_t length)
{
    const struct log_load *previous = prefetch->previous;
    assert(prefetch->miss == NULL && prefetch->shard->prefetch == prefetch);
    if (prefetch->loaded == NULL) {
        return STATUS_BUSY;
    }
    if (previous != NULL && previous->position == position && previous->length == length &&
        strcmp(previous->path, path) == 0) {
        prefetch->is_blocking = previous->status != STATUS_IO;
        return prefetch->is_blocking ? STATUS_OK : STATUS_IO;
    }
    size_t path_bytes = strlen(path) + 1;
    struct log_load *load = memory_new_zero(1, sizeof *load + path_bytes);
    load->job = (struct log_job){.run = run_load, .done = load_done, .even_offline = true};
    load->prefetch = prefetch;
    load->position = position;
    load->length = length;
    load->readahead_bytes = readahead_bytes(prefetch->load_count, length);
    memcpy(load->path, path, path_bytes);
    prefetch->miss = load;
    return STATUS_BUSY;
}

void log_prefetch_begin(struct log_prefetch *prefetch, struct log_shard *shard,
                        void (*loaded)(struct log_prefetch *prefetch))
{
    assert(shard->prefetch == NULL);
    assert(prefetch->miss == NULL);
    prefetch->loaded = loaded;
    prefetch->shard = shard;
    shard->prefetch = prefetch;
}

bool log_prefetch_submit(struct log_prefetch *prefetch)
{
    struct log_shard *shard = prefetch->shard;
    assert(shard->prefetch == prefetch);
    shard->prefetch = NULL;
    if (prefetch->miss == NULL) {
        log_prefetch_cancel(prefetch);
        return false;
    }
    log_writer_submit_read(shard->writer, shard, &prefetch->miss->job);
    return true;
}

void log_prefetch_cancel(struct log_prefetch *prefetch)
{
    assert(prefetch->shard == NULL || prefetch->shard->prefetch != prefetch);
    if (prefetch->miss != NULL) {
        prefetch->miss->prefetch = NULL;
    }
    free(prefetch->previous);
    *prefetch = (struct log_prefetch){0};
}

static bool may_block(const struct log_prefetch *prefetch)
{
    return prefetch == NULL || prefetch->is_blocking;
}

enum status log_prefetch_open(struct log_prefetch *prefetch, const char *path, unsigned flags,
                              struct file **file)
{
    if (may_block(prefetch)) {
        return file_open(path, flags, file);
    }
    if (prefetch->miss != NULL) {
        return STATUS_BUSY;
    }
    enum status status = file_open(path, flags | FILE_CACHED_PATH, file);
    if (status != STATUS_BUSY) {
        return status;
    }
    status = note_miss(prefetch, path, 0, 0);
    return status == STATUS_OK ? file_open(path, flags, file) : status;
}

enum status log_prefetch_read(struct log_prefetch *prefetch, struct file *file, uint64_t position,
                              void *bytes, size_t length, size_t *got)
{
    if (may_block(prefetch)) {
        return file_read(file, position, bytes, length, got);
    }
    if (prefetch->miss != NULL) {
        return STATUS_BUSY;
    }
    enum status status = file_read_cached(file, position, bytes, length, got);
    if (status != STATUS_BUSY) {
        return status;
    }
    status = note_miss(prefetch, file_path(file), position, length);
    return status == STATUS_OK ? file_read(file, position, bytes, length, got) : status;
}

enum status log_prefetch_require(struct log_prefetch *prefetch, struct file *file,
                                 uint64_t position, size_t length)
{
    assert(length > 0);
    if (may_block(prefetch)) {
        return STATUS_OK;
    }
    if (prefetch->miss != NULL) {
        return STATUS_BUSY;
    }
    return file_is_cached(file, position, length)
               ? STATUS_OK
               : note_miss(prefetch, file_path(file), position, length);
}

enum status log_prefetch_run(struct log_prefetch *prefetch, struct file *file, uint64_t position,
                             size_t length, struct log_prefetch_task *task)
{
    assert(length > 0);
    enum status status = may_block(prefetch) ? STATUS_OK : STATUS_BUSY;
    if (status == STATUS_BUSY && prefetch->miss == NULL) {
        status = note_miss(prefetch, file_path(file), position, length);
        if (prefetch->miss != NULL) {
            prefetch->miss->task = task;
            prefetch->miss->file = task->keeps_file ? file_ref(file) : NULL;
            return status;
        }
    }
    status = status == STATUS_OK ? task->run(task, file, 0) : status;
    task->done(task, status);
    return status;
}
