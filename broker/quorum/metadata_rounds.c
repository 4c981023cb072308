/* Rounds: what the image has changed, taken over by every shard, one round at a time. Changes that
 * are applied meanwhile go with the next one, and those that have to wait for others in it with the
 * one after that (change_set.h). Happy path: a mail to each shard, which opens and
 * ends groups; the last one that has no group starting any more sends the round home; who waited
 * for what was in it is told. Nothing here can fail: a group that cannot be opened is there,
 * offline. A round is shared by all shards and freed on shard 0. */
#include "base/list_each.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/startup.h"
#include "broker/store/remote_node.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/change_set.h"
#include "broker/quorum/metadata_members.h"
#include "io/clock.h"
#include "io/work_watch.h"
#include "messages/errors.h"

/* A round waits for the elections of its new groups, but holds no later change for longer than
 * this. The time runs for all queued rounds at once, so a backlog waits for no election. */
enum { MAX_QUEUED_MS = 500 };

struct metadata_update {
    struct list_link link;               /* among those to come */
    struct metadata_log *log;
    struct change_set set;
    bool brokers_changed;
    struct cluster_image *cluster;       /* null: the brokers are as they were */
    int64_t offset;                      /* of the log: what is below is in the changes */
    uint64_t next_group_id;              /* of the image at that offset */
    _Atomic uint64_t deadline_ms;        /* monotonic; UINT64_MAX while it has no successor */
    atomic_int shards_unvisited;
    struct mail home;                    /* back on shard 0 when all are through */
    atomic_int shards_left;
    struct update_visit {
        struct mail mail;
        struct metadata_update *update;
    } visits[SHARDS_MAX];
};

static void wait_home(struct shard *shard, struct mail *mail)
{
    struct metadata_wait *wait = container_of(mail, struct metadata_wait, mail);
    assert(shard == wait->from);
    (void)shard;
    wait->done(wait, wait->error);
}

void metadata_wait_end(struct metadata_wait *wait, int16_t error)
{
    assert(!list_contains(&wait->link));
    wait->error = error;
    wait->mail.run = wait_home;
    shard_post(wait->from, &wait->mail);
}

/* Ends those that `is_due` names. */
static void end_waits(struct metadata_log *log, int16_t error,
                      bool (*is_due)(const struct metadata_wait *wait, int64_t limit),
                      int64_t limit)
{
    LIST_EACH(struct metadata_wait, wait, &log->waits, link) {
        if (is_due(wait, limit)) {
            list_remove(&wait->link);
            metadata_wait_end(wait, error);
        }
    }
}

static bool is_below(const struct metadata_wait *wait, int64_t delivered)
{
    return wait->offset <= delivered;
}

static bool is_late(const struct metadata_wait *wait, int64_t now_ms)
{
    return wait->deadline_ms != 0 && wait->deadline_ms <= (uint64_t)now_ms;
}

static bool is_any(const struct metadata_wait *wait, int64_t none)
{
    (void)wait;
    (void)none;
    return true;
}

void metadata_rounds_fail_waits(struct metadata_log *log, int16_t error)
{
    end_waits(log, error, is_any, 0);
}

void metadata_rounds_tick(struct metadata_log *log, uint64_t now_ms)
{
    end_waits(log, KAFKA_REQUEST_TIMED_OUT, is_late, (int64_t)now_ms);
}

void metadata_rounds_wait(struct metadata_log *log, struct metadata_wait *wait)
{
    if (wait->offset <= atomic_load_explicit(&log->delivered, memory_order_relaxed)) {
        metadata_wait_end(wait, KAFKA_NONE);
    } else if (log->closed) {
        metadata_wait_end(wait, KAFKA_REQUEST_TIMED_OUT);
    } else {
        list_push_back(&log->waits, &wait->link);
    }
}

static void deliver(struct metadata_log *log, int64_t offset)
{
    assert(offset >= atomic_load(&log->delivered));
    atomic_store_explicit(&log->delivered, offset, memory_order_release);
    if (log->broker->remote != NULL) {
        log->broker->remote->min_metadata_offset = offset;
    }
    end_waits(log, KAFKA_NONE, is_below, offset);
}

static void update_free(struct metadata_update *update)
{
    change_set_free(&update->set);
    cluster_image_unref(update->cluster);
    free(update);
}

static void update_home(struct shard *shard, struct mail *mail)
{
    struct metadata_update *update = container_of(mail, struct metadata_update, home);
    struct metadata_log *log = update->log;
    assert(shard->number == 0);
    assert(log->update == update);
    (void)shard;
    log->update = NULL;
    deliver(log, update->offset);
    update_free(update);
    if (atomic_load(&log->broker->closing)) {
        return; /* what is not in force yet will be at the next start */
    }
    if (!log->announced && !log->closed) {
        log->announced = true;
        leftovers_forget_groups(log->broker);
        group_loss_end_checks(log->group);
        log->broker->opened(log->broker);
    }
    metadata_commands_go(log);
    metadata_rounds_go(log);
}

static void visit_done(struct metadata_update *update)
{
    if (atomic_fetch_sub(&update->shards_left, 1) == 1) {
        update->home.run = update_home;
        shard_post(&update->log->broker->shards[0], &update->home);
    }
}

void metadata_log_groups_started(struct shard *shard)
{
    struct metadata_update *update = shard->update;
    if (update != NULL) {
        shard->update = NULL;
        if (!replicas_are_all_open(shard->replicas)) {
            atomic_store(&shard->broker->has_unchecked_replica, true);
        }
        visit_done(update);
    }
}

static void update_visits(struct shard *shard, struct mail *mail)
{
    work_watch_name("applying metadata");
    struct update_visit *visit = container_of(mail, struct update_visit, mail);
    struct metadata_update *update = visit->update;
    assert(shard->update == NULL);
    /* Set first: the groups may all be started before this returns. */
    replicas_round_begin(shard->replicas);
    shard->update = update;
    if (atomic_load(&shard->broker->closing)) {
        /* Journal and files are closed, or soon will be. */
        replicas_round_end(shard->replicas);
        return;
    }
    if (update->cluster != NULL) {
        metadata_members_link(shard, shard->metadata->cluster, update->cluster);
        replicas_set_cluster(shard->replicas, update->cluster);
    }
    replicas_change(shard->replicas, &update->set.changes);
    if (atomic_fetch_sub(&update->shards_unvisited, 1) == 1) {
        atomic_store(&update->log->next_group_id, update->next_group_id);
    }
    replicas_round_end(shard->replicas);
    metadata_round_check_deadline(shard);
}

void metadata_round_check_deadline(struct shard *shard)
{
    if (shard->update != NULL && clock_monotonic_ms() >= atomic_load(&shard->update->deadline_ms)) {
        replicas_round_end_waits(shard->replicas);
    }
}

static struct metadata_update *update_of(struct list_link *link)
{
    return container_of(link, struct metadata_update, link);
}

static struct metadata_update *update_add(struct metadata_log *log)
{
    struct list_link *last = list_last(&log->updates);
    struct metadata_update *previous = last != NULL ? update_of(last) : log->update;
    if (previous != NULL) {
        atomic_store(&previous->deadline_ms, clock_monotonic_ms() + MAX_QUEUED_MS);
    }
    struct metadata_update *update = memory_new_zero(1, sizeof *update);
    update->log = log;
    update->offset = log->rounds_end;
    update->next_group_id = log->rounds_next_group_id;
    atomic_init(&update->deadline_ms, UINT64_MAX);
    list_push_back(&log->updates, &update->link);
    return update;
}

static void log_topic_change(const struct image_change *change)
{
    const struct topic_image *before = change->before;
    const struct topic_image *after = change->after;
    char id[UUID_TEXT_LENGTH + 1];
    assert(before != NULL || after != NULL);
    uuid_text(after != NULL ? after->id : before->id, id);
    if (after == NULL) {
        log_event(LOG_EVENT_TOPIC, "metadata", "Deleted topic %.*s (id %s).",
                  VIEW_PRINT(before->name), id);
    } else if (before == NULL) {
        log_event(LOG_EVENT_TOPIC, "metadata", "Created topic %.*s (id %s) with %d partition%s and "
                  "replication factor %d.", VIEW_PRINT(after->name), id, after->partition_count,
                  after->partition_count == 1 ? "" : "s",
                  after->group_count > 0 ? after->groups[0].replica_count : 0);
    } else if (after->partition_count > before->partition_count) {
        log_event(LOG_EVENT_TOPIC, "metadata", "Increased the partitions of topic %.*s from %d to "
                  "%d.", VIEW_PRINT(after->name), before->partition_count, after->partition_count);
    }
}

void metadata_rounds_take(struct metadata_log *log)
{
    struct image_changes *changes = &log->changes;
    struct list_link *last = list_last(&log->updates);
    /* The first round opens the groups that the search for stray logs has kept. A group that a
     * later change took out of it would never be closed, and would keep its files. */
    bool is_first = !log->announced && log->update == NULL && last == list_first(&log->updates);
    struct metadata_update *update = last == NULL || is_first ? NULL : update_of(last);
    if (update == NULL && (changes->count > 0 || changes->brokers_changed)) {
        update = update_add(log);
    }
    for (size_t i = 0; i < changes->count; i++) {
        if (log->announced) { /* the first round holds the topics that existed at startup */
            log_topic_change(&changes->items[i]);
        }
        if (!change_set_add(&update->set, &changes->items[i])) {
            update = update_add(log);
            bool is_taken = change_set_add(&update->set, &changes->items[i]);
            assert(is_taken);
            (void)is_taken;
        }
    }
    log->rounds_end = log->reader.offset;
    log->rounds_next_group_id = image_next_group_id(log->image);
    if (log->broker->remote != NULL) {
        log->broker->remote->max_metadata_offset = log->rounds_end;
    }
    if (update != NULL) {
        update->brokers_changed |= changes->brokers_changed;
        update->offset = log->rounds_end;
        update->next_group_id = log->rounds_next_group_id;
    }
    image_changes_free(changes);
    metadata_rounds_go(log);
}

static void send_round(struct metadata_log *log, struct metadata_update *update)
{
    struct broker *broker = log->broker;
    log->update = update;
    if (update->brokers_changed) {
        update->cluster = cluster_image_new(log->image, &broker->self);
        credentials_update(node_security_credentials(broker->security), &update->cluster->security);
        node_tls_update(node_security_tls(broker->security), update->cluster->store_settings,
                        update->cluster->store_setting_count);
    }
    atomic_init(&update->shards_unvisited, broker->shard_count);
    atomic_init(&update->shards_left, broker->shard_count);
    for (int i = 0; i < broker->shard_count; i++) {
        update->visits[i].update = update;
        update->visits[i].mail.run = update_visits;
        shard_post(&broker->shards[i], &update->visits[i].mail);
    }
}

/* The first round goes even when there is nothing in it: behind it the broker is open. */
static void round_due(struct shard_task *task)
{
    struct metadata_log *log = container_of(task, struct metadata_log, round);
    if (log->update != NULL || !log->ready || log->clearing || log->closed) {
        return;
    }
    if (list_is_empty(&log->updates) && !log->announced) {
        update_add(log);
    }
    struct list_link *next = list_pop_front(&log->updates);
    if (next != NULL) {
        send_round(log, update_of(next));
    } else {
        atomic_store(&log->next_group_id, log->rounds_next_group_id);
        deliver(log, log->rounds_end);
    }
}

void metadata_rounds_free(struct metadata_log *log)
{
    struct list_link *link;
    while ((link = list_pop_front(&log->updates)) != NULL) {
        update_free(update_of(link));
    }
}

void metadata_rounds_go(struct metadata_log *log)
{
    shard_defer(&log->broker->shards[0], &log->round);
}

void metadata_rounds_init(struct metadata_log *log)
{
    list_init(&log->waits);
    list_init(&log->updates);
    atomic_init(&log->delivered, 0);
    log->round.run = round_due;
}

static void wait_arrived(struct shard *shard, struct mail *mail)
{
    struct metadata_wait *wait = container_of(mail, struct metadata_wait, mail);
    metadata_rounds_wait(shard->broker->metadata, wait);
}

void metadata_await(struct shard *from, struct metadata_wait *wait)
{
    assert(wait->done != NULL);
    wait->from = from;
    wait->mail.run = wait_arrived;
    shard_post(&from->broker->shards[0], &wait->mail);
}

int64_t metadata_delivered(const struct broker *broker)
{
    const struct metadata_log *log = broker->metadata;
    return log == NULL ? 0 : atomic_load_explicit(&log->delivered, memory_order_acquire);
}

int64_t metadata_rounds_applied(struct metadata_log *log)
{
    if (log->update == NULL || atomic_load(&log->update->shards_unvisited) > 0) {
        return metadata_delivered(log->broker);
    }
    return list_is_empty(&log->updates) ? log->rounds_end : log->update->offset;
}

bool metadata_has_created_group(const struct broker *broker, uint64_t group_id)
{
    return group_id < atomic_load(&broker->metadata->next_group_id);
}
