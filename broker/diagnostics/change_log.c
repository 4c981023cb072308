/* One job at a time takes all queued lines and queries. A line starts with its newline, so that one
 * which a crash has torn does not spoil the next. */
#include "broker/diagnostics/change_log.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/list_each.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/net/shard.h"
#include "broker/net/workers.h"
#include "io/file.h"

enum { FILE_BYTES = 1024 * 1024, QUEUE_BYTES = 4 * FILE_BYTES };
enum { MAX_DESCRIPTOR_WAITS = 60 };

struct change_log {
    struct worker_job job;
    const char *directory;
    int descriptor_waits; /* of the running job */
    pthread_mutex_t lock; /* for the rest */
    struct buffer queues[CHANGE_KINDS];
    struct list queries;
    pthread_cond_t queried;
    bool is_running;
    bool has_lost_lines;
};

struct file_name {
    char path[PATH_MAX];
};

static struct file_name file_name_of(const struct change_log *log, enum change_kind kind,
                                     bool is_previous)
{
    struct file_name name;
    (void)snprintf(name.path, sizeof name.path, "%s/%s.jsonl%s", log->directory,
                   kind == CHANGE_OF_ADMIN ? "changes" : "changes-of-clients",
                   is_previous ? ".1" : "");
    return name;
}

static enum status append(const struct change_log *log, enum change_kind kind, struct buffer lines)
{
    const struct file_name name = file_name_of(log, kind, false);
    struct file *file = NULL;
    uint64_t size = 0;
    enum status status = file_open(name.path, FILE_WRITE | FILE_CREATE, &file);
    if (status == STATUS_OK) {
        status = file_size(file, &size);
    }
    if (status == STATUS_OK) {
        status = file_write(file, size, &(struct iovec){lines.data, lines.length}, 1);
    }
    file_unref(file);
    if (status == STATUS_OK && size + lines.length >= FILE_BYTES) {
        status = file_rename(name.path, file_name_of(log, kind, true).path);
    }
    return status;
}

static enum status read_end(const char *path, struct buffer *text)
{
    struct file *file = NULL;
    uint64_t size = 0;
    enum status status = file_open(path, FILE_READ, &file);
    if (status == STATUS_OK) {
        status = file_size(file, &size);
    }
    if (status == STATUS_OK && size > 0) {
        size_t length = min_u64(size, FILE_BYTES + QUEUE_BYTES);
        status = file_read(file, size - length, buffer_extend(text, length), length, &text->length);
    }
    file_unref(file);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Returns how many lines it has found. */
static int32_t search_file(struct change_query *query, const char *path, int32_t limit)
{
    struct buffer text = {0};
    int32_t count = 0;
    if (limit > 0 && read_end(path, &text) != STATUS_OK) {
        query->is_incomplete = true;
        text.length = 0;
    }
    const uint8_t *start;
    while (count < limit && text.length > 0 &&
           (start = memrchr(text.data, '\n', text.length)) != NULL) {
        size_t length = text.length - (size_t)(start - text.data);
        if (length < PIPE_BUF &&
            view_contains_any_case((struct view){start, length}, query->search)) {
            buffer_append(&query->lines, start, length);
            count++;
        }
        text.length -= length;
    }
    buffer_free(&text);
    return count;
}

static void note_loss(struct change_log *log, const char *cause)
{
    if (!log->has_lost_lines) {
        log_warn("audit", "Some changes are missing from the list in %s: %s.", log->directory,
                 cause);
    }
    log->has_lost_lines = true;
}

/* Runs with the lock, and releases it meanwhile. */
static void serve_queued(struct change_log *log)
{
    struct list queries;
    list_init(&queries);
    list_append_all(&queries, &log->queries);
    for (enum change_kind kind = 0; kind < CHANGE_KINDS; kind++) {
        struct buffer lines = log->queues[kind];
        log->queues[kind] = (struct buffer){0};
        pthread_mutex_unlock(&log->lock);
        enum status status = lines.length > 0 ? append(log, kind, lines) : STATUS_OK;
        buffer_free(&lines);
        pthread_mutex_lock(&log->lock);
        if (status != STATUS_OK) {
            note_loss(log, status_text(status));
        }
    }
    bool has_lost_lines = log->has_lost_lines;
    pthread_mutex_unlock(&log->lock);
    LIST_DRAIN(struct change_query, query, &queries, link) {
        query->is_incomplete = has_lost_lines;
        for (enum change_kind kind = 0; kind < CHANGE_KINDS; kind++) {
            int32_t found = search_file(query, file_name_of(log, kind, false).path, query->limit);
            search_file(query, file_name_of(log, kind, true).path, query->limit - found);
        }
        shard_post(query->shard, &query->mail);
    }
    pthread_mutex_lock(&log->lock);
}

static bool has_work(const struct change_log *log)
{
    return log->queues[CHANGE_OF_ADMIN].length + log->queues[CHANGE_OF_CLIENT].length > 0 ||
           !list_is_empty(&log->queries);
}

/* A shortage of descriptors is usually brief, and must not cost a line. The job tries again each
 * second, and at once for a query. */
static bool waits_for_descriptor(void *context)
{
    struct change_log *log = context;
    if (log->descriptor_waits >= MAX_DESCRIPTOR_WAITS ||
        atomic_load(&log->job.shard->broker->stopping)) {
        return false;
    }
    log->descriptor_waits++;
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec++;
    pthread_mutex_lock(&log->lock);
    pthread_cond_clockwait(&log->queried, &log->lock, CLOCK_MONOTONIC, &until);
    pthread_mutex_unlock(&log->lock);
    return true;
}

static void work(struct worker_job *job)
{
    struct change_log *log = container_of(job, struct change_log, job);
    log->descriptor_waits = 0;
    file_on_no_descriptors(waits_for_descriptor, log);
    pthread_mutex_lock(&log->lock);
    while (has_work(log)) {
        serve_queued(log);
    }
    pthread_mutex_unlock(&log->lock);
    file_on_no_descriptors(NULL, NULL);
}

/* With the lock. Without a thread, as during a shutdown, the lines wait and the queries fail. */
static void start_job(struct change_log *log, struct shard *shard)
{
    if (log->is_running || !has_work(log)) {
        return;
    }
    log->directory = shard->broker->data_path;
    log->job.shard = shard;
    log->is_running =
        shard->broker->workers != NULL && workers_submit(shard->broker->workers, &log->job, false);
    struct list_link *link;
    while (!log->is_running && (link = list_pop_front(&log->queries)) != NULL) {
        struct change_query *query = container_of(link, struct change_query, link);
        query->is_incomplete = true;
        shard_post(query->shard, &query->mail);
    }
}

static void job_ended(struct shard *shard, struct mail *mail)
{
    struct change_log *log = container_of(mail, struct change_log, job.mail);
    pthread_mutex_lock(&log->lock);
    log->is_running = false;
    start_job(log, shard);
    pthread_mutex_unlock(&log->lock);
}

struct change_log *change_log_new(void)
{
    struct change_log *log = memory_new_zero(1, sizeof *log);
    log->job = (struct worker_job){.mail.run = job_ended, .work = work};
    pthread_mutex_init(&log->lock, NULL);
    pthread_cond_init(&log->queried, NULL);
    list_init(&log->queries);
    return log;
}

void change_log_free(struct change_log *log)
{
    for (int kind = 0; kind < CHANGE_KINDS; kind++) {
        buffer_free(&log->queues[kind]);
    }
    pthread_cond_destroy(&log->queried);
    pthread_mutex_destroy(&log->lock);
    free(log);
}

void change_log_add(struct change_log *log, struct shard *shard, enum change_kind kind,
                    struct view line)
{
    pthread_mutex_lock(&log->lock);
    if (log->queues[kind].length + line.length < QUEUE_BYTES) {
        buffer_append(&log->queues[kind], "\n", 1);
        buffer_append(&log->queues[kind], line.data, line.length);
    } else {
        note_loss(log, "they came faster than the disk took them");
    }
    start_job(log, shard);
    pthread_mutex_unlock(&log->lock);
}

void change_log_read(struct change_log *log, struct change_query *query)
{
    pthread_mutex_lock(&log->lock);
    list_push_back(&log->queries, &query->link);
    pthread_cond_signal(&log->queried);
    start_job(log, query->shard);
    pthread_mutex_unlock(&log->lock);
}
