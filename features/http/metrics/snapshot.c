/* The memory of a scrape, and its jobs on the shards. */
#include "features/http/metrics/snapshot.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/eventfd.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "features/http/metrics/exposition.h"
#include "broker/net/clients/client_memory.h"
#include "io/work_watch.h"

/* Clients choose the number and the names of consumer groups, so their text has a limit. */
enum { MAX_CONSUMER_TEXT_BYTES = 192 * 1024 * 1024 };

struct snapshot *snapshot_new(struct broker *broker, int done_fd)
{
    struct snapshot *snapshot = memory_new_zero(1, sizeof *snapshot);
    snapshot->broker = broker;
    snapshot->done_fd = done_fd;
    size_t share_bytes = client_memory_share(broker->client_memory, CLIENT_GROUPS);
    int64_t text_bytes = (int64_t)min_u64(MAX_CONSUMER_TEXT_BYTES, share_bytes);
    atomic_init(&snapshot->running_bytes_left, text_bytes);
    atomic_init(&snapshot->idle_bytes_left, text_bytes);
    arena_init(&snapshot->arena, SIZE_MAX / 2);
    snapshot->shard_count = broker->shard_count;
    snapshot->shards =
        snapshot_take(snapshot, (size_t)broker->shard_count, sizeof *snapshot->shards);
    for (int i = 0; i < snapshot->shard_count; i++) {
        arena_init(&snapshot->shards[i].arena, SIZE_MAX / 2);
    }
    return snapshot;
}

void snapshot_free(struct snapshot *snapshot)
{
    if (snapshot == NULL) {
        return;
    }
    for (size_t i = 0; i < snapshot->topic_count; i++) {
        topic_image_unref(snapshot->topics[i].image);
    }
    for (int i = 0; i < snapshot->shard_count; i++) {
        arena_free(&snapshot->shards[i].arena);
    }
    assert(snapshot->calls == NULL);
    cluster_image_unref(snapshot->cluster);
    arena_free(&snapshot->arena);
    free(snapshot->topics);
    free(snapshot);
}

void *snapshot_take(struct snapshot *snapshot, size_t count, size_t size)
{
    return arena_require(&snapshot->arena, count, size);
}

static int compare_topics(const void *left, const void *right)
{
    const struct topic_sample *a = left;
    const struct topic_sample *b = right;
    return view_compare(a->image->name, b->image->name);
}

void snapshot_lay_out(struct snapshot *snapshot)
{
    struct buffer label = {0};
    assert(snapshot->topics != NULL && atomic_load(&snapshot->pending) == 0);
    qsort(snapshot->topics, snapshot->topic_count, sizeof *snapshot->topics, compare_topics);
    for (size_t i = 0; i < snapshot->topic_count; i++) {
        struct topic_sample *topic = &snapshot->topics[i];
        label.length = 0;
        metric_label(&label, "topic", topic->image->name);
        topic->label = arena_copy(&snapshot->arena, buffer_view(&label));
        topic->groups = snapshot_take(snapshot, topic->image->group_count, sizeof *topic->groups);
        topic->partitions = snapshot_take(snapshot, (size_t)topic->image->partition_count,
                                          sizeof *topic->partitions);
    }
    buffer_free(&label);
}

static int compare_name(const void *name, const void *topic)
{
    return view_compare(*(const struct view *)name,
                        ((const struct topic_sample *)topic)->image->name);
}

struct topic_sample *snapshot_topic(const struct snapshot *snapshot, struct view name)
{
    return bsearch(&name, snapshot->topics, snapshot->topic_count, sizeof *snapshot->topics,
                   compare_name);
}

void snapshot_part_done(struct snapshot *snapshot)
{
    int done_fd = snapshot->done_fd;
    int pending = atomic_fetch_sub(&snapshot->pending, 1);
    assert(pending > 0);
    if (pending == 1) {
        eventfd_write(done_fd, 1);
    }
}

static void run_slice(struct shard_task *task)
{
    work_watch_name("collecting metrics");
    struct shard_job *job = container_of(task, struct shard_job, task);
    if (job->slice(job)) {
        shard_background(job->shard, task);
    } else {
        snapshot_part_done(job->snapshot);
    }
}

/* Mail also runs after the shard's loop has ended, but background tasks do not. */
static void job_arrived(struct shard *shard, struct mail *mail)
{
    struct shard_job *job = container_of(mail, struct shard_job, mail);
    assert(shard == job->shard);
    shard_background(shard, &job->task);
}

void snapshot_start_job(struct snapshot *snapshot, struct shard_job *job, struct shard *shard,
                        bool (*slice)(struct shard_job *job))
{
    assert(!list_contains(&job->task.link) && atomic_load(&snapshot->pending) > 0);
    *job = (struct shard_job){.mail.run = job_arrived,
                              .task.run = run_slice,
                              .shard = shard,
                              .snapshot = snapshot,
                              .slice = slice};
    shard_post(shard, &job->mail);
}
