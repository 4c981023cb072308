/* Threads start with their first job. Each copy thread holds one object in memory. */
#include "broker/store/remote_node.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/config/key_status.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/store/store_url.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/service_memory.h"
#include "io/threads.h"
#include "storage/remote/layout.h"

enum { CONTROL_THREADS = 6, SWEEP_THREADS = 10 };
enum { SECOND_NS = 1000000000, BURST_NS = SECOND_NS / 4 };

static void job_returned(struct shard *shard, struct mail *mail)
{
    static const char *const lanes[REMOTE_LANES] = {"reads", "uploads", "checks", "removals"};
    struct remote_job *job = container_of(mail, struct remote_job, mail);
    struct remote_node *node = job->node;
    enum status status = node->pools[job->lane] == NULL ? STATUS_CLOSED : job->work.status;
    assert(shard == job->shard);
    if (status != STATUS_OK && status != STATUS_CLOSED && !job->is_quiet) {
        node->errors[job->lane]++;
        problem_note(PROBLEM_STORE_REQUESTS, ABOUT(.subject = view_text(lanes[job->lane])),
                     "Remote store %s: %s.", node->url, job->error.text);
    }
    job->done(job, status);
}

static void job_finished(struct log_job *work, enum status status)
{
    struct remote_job *job = container_of(work, struct remote_job, work);
    work->status = status;
    shard_post(job->shard, &job->mail);
}

static void finish(struct list_link *link, enum status status)
{
    job_finished(container_of(link, struct log_job, link), status);
}

static enum status run_job(struct log_job *work)
{
    struct remote_job *job = container_of(work, struct remote_job, work);
    struct memory_pool *objects = job->node->objects;
    size_t bytes =
        job->lane == REMOTE_COPY ? min_u64(job->node->object_bytes, objects->max_bytes) : 0;
    memory_pool_add(objects, bytes);
    enum status status = job->run(job);
    memory_pool_remove(objects, bytes);
    return status;
}

void remote_job_submit(struct shard *shard, struct remote_job *job)
{
    struct remote_node *node = shard->broker->remote;
    assert(job->run != NULL && job->done != NULL && job->lane < REMOTE_LANES);
    job->node = node;
    job->shard = shard;
    job->mail.run = job_returned;
    job->work = (struct log_job){.run = run_job, .done = job_finished};
    job->error.text[0] = '\0';
    struct thread_pool *pool = node->pools[job->lane];
    if (pool == NULL ||
        !thread_pool_submit(pool, &job->work.link, (size_t)node->threads[job->lane], false)) {
        job_finished(&job->work, store_fail(&job->error, STATUS_LIMIT, "cannot start a thread"));
    }
}

bool remote_node_trusts(const struct remote_node *node, const char *backup)
{
    return strcmp(backup, backup_name_new(node->adopted_ms, 0).text) >= 0;
}

/* A new limit cancels the debt of the old one. */
static void set_rate(struct remote_rate *rate, int64_t bytes_per_second)
{
    if (atomic_exchange(&rate->bytes_per_second, bytes_per_second) != bytes_per_second) {
        rate->free_ns = 0;
    }
}

static void fit_copy_threads(struct remote_node *node)
{
    uint64_t objects = max_u64(memory_pool_limit(node->objects) / node->object_bytes, 1);
    node->threads[REMOTE_COPY] = (int)min_u64(min_u64(objects, THREAD_POOL_MAX_THREADS),
                                              (uint64_t)node->wanted_copy_threads);
}

/* A cache that ottla.remote.cache.bytes makes larger has the excess outside the budget. */
void remote_node_update_memory(struct remote_node *node)
{
    if (node != NULL) {
        memory_pool_charge(node->cache, &node->charged_cache_bytes,
                           min_u64((uint64_t)node->cached_bytes, node->cache->max_bytes));
        fit_copy_threads(node);
    }
}

void remote_node_configure(struct remote_node *node, const struct config *config)
{
    node->wanted_copy_threads =
        config_int(config, CONFIG_REMOTE_LOG_MANAGER_COPIER_THREAD_POOL_SIZE);
    fit_copy_threads(node);
    node->threads[REMOTE_READ] = config_int(config, CONFIG_REMOTE_LOG_READER_THREADS);
    node->threads[REMOTE_CONTROL] = CONTROL_THREADS;
    node->threads[REMOTE_SWEEP] = SWEEP_THREADS;
    set_rate(&node->rates[REMOTE_COPY],
             config_long(config, CONFIG_REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND));
    set_rate(&node->rates[REMOTE_READ],
             config_long(config, CONFIG_REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND));
    node->fetch_wait_ms = config_int(config, CONFIG_REMOTE_FETCH_MAX_WAIT_MS);
    node->search_timeout_ms = config_long(config, CONFIG_REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS);
}

static enum status check_without_store(const struct config *config, bool restores)
{
    if (config_long(config, CONFIG_OTTLA_BACKUP_INTERVAL_MS) > 0) {
        log_error("config", "ottla.backup.interval.ms needs ottla.remote.url.");
        return STATUS_INVALID;
    }
    config_log_unused(config, "remote.", "Keys that have no effect without ottla.remote.url");
    config_log_unused(config, "ottla.backup.", "Keys that have no effect without ottla.remote.url");
    if (!restores) {
        config_log_unused(config, "ottla.remote.",
                          "Keys that have no effect without ottla.remote.url");
    }
    return STATUS_OK;
}

enum status remote_node_open(struct broker *broker, struct service_memory *memory)
{
    static const char *const names[REMOTE_LANES] = {"remote-read", "remote-copy", "remote-control",
                                                    "remote-sweep"};
    const struct config *config = broker->config;
    const char *url = remote_url(config, &broker->arena);
    const char *source = remote_key(config, CONFIG_OTTLA_RESTORE_URL, &broker->arena);
    assert(broker->remote == NULL);
    if (source == NULL && config_text(config, CONFIG_OTTLA_RESTORE_BACKUP).length > 0) {
        log_error("config", "ottla.restore.backup needs ottla.restore.url.");
        return STATUS_INVALID;
    }
    if (source == NULL) {
        config_log_unused(config, "ottla.restore.",
                          "Keys that have no effect without ottla.restore.url");
    }
    enum status status = url == NULL ? check_without_store(config, source != NULL) : STATUS_OK;
    if (status != STATUS_OK || (url == NULL && source == NULL)) {
        return status;
    }
    if (!store_url_has_scheme(url, "s3://") && !store_url_has_scheme(source, "s3://")) {
        config_log_unused(config, "ottla.remote.s3.", "Keys that have no effect without S3");
    }
    if (!store_url_has_scheme(url, "azure://") && !store_url_has_scheme(source, "azure://")) {
        config_log_unused(config, "ottla.remote.azure.", "Keys that have no effect without Azure");
    }
    struct remote_node *node = memory_new_zero(1, sizeof *node);
    int64_t cache_bytes = config_long(config, CONFIG_OTTLA_REMOTE_CACHE_BYTES);
    broker->remote = node;
    node->url = url != NULL ? url : source;
    node->object_bytes = (size_t)config_int(config, CONFIG_OTTLA_REMOTE_OBJECT_BYTES);
    node->objects = service_memory_pool(memory, MEMORY_REMOTE, MEMORY_WORK);
    node->cache = service_memory_pool(memory, MEMORY_REMOTE, MEMORY_CACHE);
    node->cache_bytes = cache_bytes > 0 ? (size_t)cache_bytes : node->cache->max_bytes;
    remote_node_configure(node, config);
    for (int lane = 0; lane < REMOTE_LANES; lane++) {
        node->pools[lane] =
            thread_pool_new((struct thread_pool_settings){names[lane], log_job_run, finish});
    }
    node->store = url != NULL ? store_url_open(config, "ottla.remote.url", url) : NULL;
    node->source = source != NULL ? store_url_open(config, "ottla.restore.url", source) : NULL;
    return (url != NULL && node->store == NULL) || (source != NULL && node->source == NULL)
               ? STATUS_INVALID
               : STATUS_OK;
}

void remote_node_stop(struct remote_node *node)
{
    if (node == NULL) {
        return;
    }
    if (node->store != NULL) {
        node->store->is_cancelled = true;
    }
    if (node->source != NULL) {
        node->source->is_cancelled = true;
    }
    for (int lane = 0; lane < REMOTE_LANES; lane++) {
        thread_pool_stop(node->pools[lane]);
        thread_pool_free(node->pools[lane]);
        node->pools[lane] = NULL;
    }
}

void remote_node_free(struct remote_node *node)
{
    assert(node == NULL || (node->pools[REMOTE_READ] == NULL && node->cached_bytes == 0));
    if (node != NULL && node->store != NULL) {
        node->store->close(node->store);
    }
    if (node != NULL && node->source != NULL) {
        node->source->close(node->source);
    }
    free(node);
}

bool remote_rate_admits(const struct remote_rate *rate)
{
    return rate->free_ns <= clock_monotonic_ns() + BURST_NS;
}

void remote_rate_charge(struct remote_rate *rate, size_t bytes)
{
    assert(rate->bytes_per_second > 0 && bytes <= UINT32_MAX);
    uint64_t now_ns = clock_monotonic_ns();
    uint64_t before = rate->free_ns;
    if (before < now_ns) {
        atomic_compare_exchange_strong(&rate->free_ns, &before, now_ns);
    }
    rate->free_ns += (uint64_t)bytes * SECOND_NS / (uint64_t)rate->bytes_per_second;
}
