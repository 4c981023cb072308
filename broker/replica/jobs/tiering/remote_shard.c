/* The scheduler of the leaders' tasks. */
#include "broker/replica/jobs/tiering/remote_shard.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/divergence/leader_clock.h"
#include "broker/replica/jobs/tiering/group_backup.h"
#include "broker/replica/jobs/tiering/group_restore.h"
#include "broker/replica/jobs/tiering/remote_leader.h"
#include "broker/replica/jobs/tiering/tier_retention.h"
#include "io/clock.h"
#include "io/random.h"
#include "io/work_watch.h"

enum { RETRY_MS = 500 };

bool remote_tiers_are_enabled(const struct broker *broker)
{
    return broker->remote != NULL && broker->remote->store != NULL &&
           config_bool(broker->config, CONFIG_REMOTE_LOG_STORAGE_SYSTEM_ENABLE);
}

static bool has_sweep_thread(const struct remote_shard *remote)
{
    const struct broker *broker = remote->shard->broker;
    return remote->sweeping * broker->shard_count < broker->remote->threads[REMOTE_SWEEP];
}

static bool start_sweep(struct remote_leader *leader)
{
    leader->is_sweeping = has_sweep_thread(leader->remote) && tier_sweep_start(leader);
    return leader->is_sweeping;
}

static bool start_task(struct remote_leader *leader)
{
    static bool (*const starts[])(struct remote_leader *) = {tier_upload_start, group_backup_start};
    enum { KINDS = sizeof starts / sizeof *starts };
    if (leader->remote->shard->broker->remote->is_verified) {
        /* A full store takes no upload until a sweep has made room. */
        if (leader->has_failed && start_sweep(leader)) {
            return true;
        }
        for (int i = 0; i < KINDS; i++) {
            if (starts[leader->turn++ % KINDS](leader)) {
                return true;
            }
        }
        if (start_sweep(leader)) {
            return true;
        }
    }
    /* Last, so that a tiered topic is restored no faster than it is uploaded. */
    return group_restore_start(leader);
}

static struct remote_leader *take_leader(struct remote_shard *remote)
{
    struct list_link *link = has_sweep_thread(remote) ? list_pop_front(&remote->sweepers) : NULL;
    link = link != NULL ? link : list_pop_front(&remote->ready);
    return link != NULL ? container_of(link, struct remote_leader, link) : NULL;
}

static void start_tasks(struct shard_task *task)
{
    struct remote_shard *remote = container_of(task, struct remote_shard, task);
    const struct broker *broker = remote->shard->broker;
    struct remote_leader *leader;
    while (!broker->closing &&
           remote->running * broker->shard_count < broker->remote->threads[REMOTE_COPY] &&
           remote_rate_admits(&broker->remote->rates[REMOTE_COPY]) &&
           (leader = take_leader(remote)) != NULL) {
        assert(leader->group != NULL && !leader->is_busy);
        leader->is_busy = true;
        leader->awaits_sweep = false;
        remote->running++;
        if (!remote_leader_is_active(leader) || !start_task(leader)) {
            leader->is_busy = false;
            remote->running--;
            leader->awaits_sweep = !has_sweep_thread(remote);
            if (leader->awaits_sweep) {
                list_push_back(&remote->sweepers, &leader->link);
            }
        } else if (leader->is_sweeping) {
            remote->running--;
            remote->sweeping++;
        }
    }
}

static uint64_t sweep_interval_ms(const struct group *group)
{
    return (uint64_t)config_long(group->shard->broker->config,
                                 CONFIG_OTTLA_REMOTE_SWEEP_INTERVAL_MS);
}

struct remote_leader *remote_leader_wake(struct group *group)
{
    struct remote_shard *remote = group->shard->replicas->remote;
    assert(remote != NULL && group->leads && group->topic != NULL);
    if (group->remote == NULL) {
        group->remote = memory_new(sizeof *group->remote);
        *group->remote = (struct remote_leader){remote, group,
                                                .sweep_ms = clock_monotonic_ms() +
                                                            random_below(sweep_interval_ms(group))};
    }
    if (group->remote->awaits_sweep) {
        group->remote->awaits_sweep = false;
        list_remove(&group->remote->link);
    }
    if (!group->remote->is_busy && !list_contains(&group->remote->link)) {
        list_push_back(&remote->ready, &group->remote->link);
        shard_defer(group->shard, &remote->task);
    }
    return group->remote;
}

bool remote_leader_is_active(const struct remote_leader *leader)
{
    const struct group *group = leader->group;
    assert(leader->is_busy && (group == NULL || group->leads));
    return group != NULL && group_is_online(group) &&
           !claims_must_wait(&group->claims, CLAIM_PROPOSE) && !group->shard->broker->closing;
}

static void free_leader(struct remote_leader *leader)
{
    assert(!leader->is_busy && leader->backup == NULL);
    tier_sweep_end(leader);
    group_restore_free(leader->restore);
    free(leader->manifests);
    free(leader);
}

void remote_leader_done(struct remote_leader *leader, enum status status,
                        const struct store_error *error)
{
    struct remote_shard *remote = leader->remote;
    int *count = leader->is_sweeping ? &remote->sweeping : &remote->running;
    assert(leader->is_busy && *count > 0);
    (*count)--;
    leader->is_busy = false;
    leader->is_sweeping = false;
    leader->has_failed = status != STATUS_OK;
    if (status != STATUS_OK && error != NULL && error->text[0] != '\0') {
        remote->error_ms = clock_monotonic_ms();
        remote->error = *error;
    }
    if (leader->group == NULL) {
        free_leader(leader);
    } else {
        list_push_back(status == STATUS_OK ? &remote->ready : &remote->backoff, &leader->link);
    }
    if (status == STATUS_OK) { /* else at the next tick, which spares a failing store */
        shard_defer(remote->shard, &remote->task);
    }
}

void remote_shard_stop_leading(struct group *group)
{
    struct remote_leader *leader = group->remote;
    if (leader == NULL) {
        return;
    }
    group_backup_end(leader);
    group->remote = NULL;
    leader->group = NULL;
    list_unlink(&leader->link);
    if (!leader->is_busy) {
        free_leader(leader);
    }
}

static void scan(struct replicas *replicas, struct group *group)
{
    work_watch_name("planning uploads");
    uint64_t now_ms = clock_monotonic_ms();
    if (group->topic == NULL || claims_must_wait(&group->claims, CLAIM_PROPOSE) ||
        metadata_lags(&replicas->lag)) {
        return;
    }
    for (int32_t i = 0; i < group->partition_count && group_is_online(group); i++) {
        tier_retention_trim(group->partitions[i], leader_clock_expiry_ms(group));
        if (partition_is_tiered(group->partitions[i])) {
            tier_retention_expire(group->partitions[i], leader_clock_expiry_ms(group));
        }
    }
    if (!group->leads) {
        return;
    }
    struct remote_leader *leader = remote_leader_wake(group);
    leader->is_sweep_paused = false;
    if (now_ms >= leader->sweep_ms && leader->unswept == 0) {
        leader->sweep_ms = now_ms + sweep_interval_ms(group);
        leader->unswept = group->partition_count;
    }
}

void remote_shard_tick(struct replicas *replicas, uint64_t now_ms)
{
    struct remote_shard *remote = replicas->remote;
    const struct broker *broker = replicas->shard->broker;
    if (remote == NULL) {
        return;
    }
    chunk_cache_tick(&remote->cache, now_ms);
    group_backup_expire(remote, now_ms);
    if (now_ms >= remote->scan_ms && broker->serving && !broker->closing &&
        !metadata_lags(&replicas->lag)) {
        remote->scan_ms = now_ms + (uint64_t)config_long(
                                       broker->config, CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS);
        group_pass_start(replicas, PASS_TIERS, scan, NULL);
    }
    if (now_ms >= remote->retry_ms) {
        remote->retry_ms = now_ms + RETRY_MS;
        list_append_all(&remote->ready, &remote->backoff);
    }
    start_tasks(&remote->task);
}

void remote_shard_topic_deleted(struct replicas *replicas)
{
    if (replicas->remote != NULL) {
        replicas->shard->broker->remote->needs_cleanup = true;
    }
}

void remote_shard_open(struct replicas *replicas)
{
    if (replicas->shard->broker->remote == NULL) {
        return;
    }
    struct remote_shard *remote = memory_new_zero(1, sizeof *remote);
    remote->shard = replicas->shard;
    remote->task.run = start_tasks;
    chunk_cache_init(&remote->cache, replicas->shard);
    list_init(&remote->ready);
    list_init(&remote->backoff);
    list_init(&remote->sweepers);
    list_init(&remote->backups);
    replicas->remote = remote;
    replicas->chunks = &remote->cache;
}

void remote_shard_stop(struct replicas *replicas)
{
    assert(replicas->groups == NULL);
    if (replicas->remote != NULL) {
        chunk_cache_tick(&replicas->remote->cache, UINT64_MAX);
    }
}

void remote_shard_close(struct replicas *replicas)
{
    struct remote_shard *remote = replicas->remote;
    remote_shard_stop(replicas);
    assert(remote == NULL ||
           (remote->running + remote->sweeping == 0 && remote->cache.entries == NULL));
    free(remote);
    replicas->remote = NULL;
    replicas->chunks = NULL;
}

void replicas_backup_step(struct replicas *replicas, const struct backup_name *name,
                          enum backup_phase phase, bool is_full,
                          void (*report)(void *context, const struct group *group,
                                         struct backup_progress progress),
                          void *context)
{
    assert(replicas->remote != NULL);
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        if (group->topic != NULL && group->leads &&
            group->is_restoring == (phase == BACKUP_RESTORE)) {
            report(context, group, group_backup_step(group, name, phase, is_full));
        }
    }
}

struct store_error replicas_remote_problem(const struct replicas *replicas)
{
    enum { RECENT_MS = 10000 };
    const struct remote_shard *remote = replicas->remote;
    return clock_monotonic_ms() < remote->error_ms + RECENT_MS ? remote->error
                                                               : (struct store_error){0};
}
