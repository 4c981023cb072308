/* Expiration of offsets and of groups that have none left (KIP-211), and the removal of deleted
 * topics' offsets. Each group gets a batch of tombstones. A group with a batch in flight expires at
 * the next check. */
#include "broker/coordinator/group/retention.h"

#include <assert.h>

#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/added_partitions.h"
#include "broker/coordinator/group/machine.h"
#include "broker/coordinator/group/modern/group.h"
#include "broker/coordinator/group/share/state.h"
#include "protocol/replay_group.h"

/* A visit is one unit of work, and so is each offset. All coordinators of a shard may step in one
 * turn. */
enum { WORK_PER_STEP = 256, BATCH_WORK = 16, STEP_MS = 1, WAIT_MS = 10, REPEAT_MS = 100 };

static const int64_t UNREAD_RETENTION_MS = 90LL * 24 * 3600 * 1000;

struct deleted_topic {
    UT_hash_handle hh;
    struct view name;  /* owned */
    struct buffer ids; /* struct uuid: the name may have been deleted again */
    uint64_t order;    /* of the offset store at the last deletion */
    bool needs_pass;   /* the running one may miss some of its offsets */
};

/* An offset's age counts from its commit, or from this time if that is later. INT64_MAX: never. */
static int64_t age_base_ms(const struct consumer_group *group, const struct modern_group *modern)
{
    if (modern != NULL) {
        return modern->emptied_ms;
    }
    if (group->protocol_type.data == NULL) {
        return INT64_MIN; /* a simple group */
    }
    if (group->state == GROUP_EMPTY) {
        return group->state_timestamp_ms;
    }
    bool topics_known = consumer_group_is_consumer(group) && group->subscribed_known;
    return group->state == GROUP_STABLE && topics_known ? INT64_MIN : INT64_MAX;
}

static bool is_older(const struct coordinator *coordinator, int64_t base_ms,
                     const struct coordinator_offset *offset, int64_t limit_ms)
{
    if (offset->expire_timestamp_ms != -1) {
        return coordinator->now_ms >= offset->expire_timestamp_ms;
    }
    int64_t since_ms =
        base_ms > offset->commit_timestamp_ms ? base_ms : offset->commit_timestamp_ms;
    int64_t age_ms; /* overflows for a time that only a broken record has */
    return __builtin_sub_overflow(coordinator->now_ms, since_ms, &age_ms) || age_ms >= limit_ms;
}

/* A topic's offsets stay together: without one of them the group would skip what comes later in
 * that partition. The host hears of all partitions, so that it can ask for them at once. */
static int64_t retention_of(const struct coordinator *coordinator, struct view group,
                            int64_t base_ms, const struct stored_topic *topic)
{
    int64_t limit_ms = coordinator->config.offsets_retention_ms;
    bool is_kept = false;
    if (view_starts_with(group, VIEW_LITERAL(REPLAY_GROUP_PREFIX))) {
        return INT64_MAX;
    }
    if (coordinator->host.keeps_unread == NULL) {
        return limit_ms;
    }
    for (size_t i = 0; i < topic->count; i++) {
        const struct coordinator_offset value = offset_store_value(topic, i);
        if (value.expire_timestamp_ms == -1 && !is_older(coordinator, base_ms, &value, limit_ms)) {
            return UNREAD_RETENTION_MS;
        }
    }
    for (size_t i = 0; i < topic->count; i++) {
        const struct coordinator_offset value = offset_store_value(topic, i);
        const struct offset_move place = {group, topic->name, topic->offsets[i].partition,
                                          .offset = value.offset};
        is_kept |= value.expire_timestamp_ms == -1 &&
                   !is_older(coordinator, base_ms, &value, UNREAD_RETENTION_MS) &&
                   coordinator->host.keeps_unread(coordinator->host.owner, &place);
    }
    const struct coordinator_offset first = offset_store_value(topic, 0);
    for (int32_t p = added_partitions_next(coordinator, group, topic, 0);
         p >= 0 && !is_older(coordinator, base_ms, &first, UNREAD_RETENTION_MS);
         p = added_partitions_next(coordinator, group, topic, p + 1)) {
        is_kept |= coordinator->host.keeps_unread(coordinator->host.owner,
                                                  &(struct offset_move){group, topic->name, p});
    }
    return is_kept ? UNREAD_RETENTION_MS : limit_ms;
}

/* Adds tombstones for the topic's old offsets; whether none is left. */
static bool expire_topic(struct coordinator *coordinator, const struct consumer_group *group,
                         int64_t base_ms, const struct stored_topic *topic, struct batch *batch)
{
    int64_t limit_ms = retention_of(coordinator, group->id, base_ms, topic);
    bool all = true;
    for (size_t i = 0; i < topic->count; i++) {
        const struct stored_offset *offset = &topic->offsets[i];
        const struct coordinator_offset value = offset_store_value(topic, i);
        if (is_older(coordinator, base_ms, &value, limit_ms) &&
            !offset_store_is_open(&coordinator->store, group->id, topic->name, offset->partition)) {
            coordinator_batch_drop_offset(batch, group->id, topic->name, offset->partition);
            coordinator->expired_offsets++;
        } else {
            all = false;
        }
    }
    /* With the last offset, the group loses its start in the added partitions. */
    for (int32_t p = all ? added_partitions_next(coordinator, group->id, topic, 0) : -1;
         p >= 0 && coordinator->host.offset_moved != NULL;
         p = added_partitions_next(coordinator, group->id, topic, p + 1)) {
        coordinator->host.offset_moved(coordinator->host.owner,
                                       &(struct offset_move){group->id, topic->name, p, 0, -1,
                                                             .topic_id = topic->counted_id,
                                                             OFFSET_EXPIRED});
    }
    return all;
}

/* Adds tombstones for the group's old offsets; whether none is left. */
static bool expire_offsets(struct coordinator *coordinator, const struct consumer_group *group,
                           struct batch *batch)
{
    const struct stored_group *stored = offset_store_group(&coordinator->store, group->id);
    if (stored == NULL || stored->topics == NULL) {
        return true;
    }
    const struct modern_group *modern = modern_find(coordinator->modern, group->id);
    int64_t base_ms = age_base_ms(group, modern);
    if (base_ms == INT64_MAX) {
        return false;
    }
    bool all = true;
    const struct stored_topic *topic;
    for (topic = stored->topics; topic != NULL; topic = topic->hh.next) {
        bool subscribed = modern != NULL ? modern_is_subscribed(modern, topic->name)
                                         : consumer_group_is_subscribed(group, topic->name);
        const struct coordinator_host *host = &coordinator->host;
        bool is_kept = subscribed || (host->keeps_offsets != NULL &&
                                      host->keeps_offsets(host->owner, group->id, topic->name));
        all = !is_kept && expire_topic(coordinator, group, base_ms, topic, batch) && all;
    }
    return all;
}

static void emit_unless_empty(struct coordinator *coordinator, struct batch *batch)
{
    if (batch->count > 0) {
        (void)coordinator_emit(coordinator, batch);
    } else {
        coordinator_batch_free(batch);
    }
}

static void expire_group(struct coordinator *coordinator, struct consumer_group *group)
{
    if (coordinator_has_open_batch(coordinator, group->id)) {
        return;
    }
    struct batch *batch = coordinator_batch_new(BATCH_EXPIRY, group->id);
    bool none_left = expire_offsets(coordinator, group, batch) &&
                     !offset_store_has_open(&coordinator->store, group->id);
    if (none_left && group->state == GROUP_EMPTY &&
        modern_find(coordinator->modern, group->id) == NULL) {
        assert(group->member_count == 0);
        coordinator_batch_drop_group(batch, group->id);
        coordinator_group_drop(coordinator, group);
    }
    emit_unless_empty(coordinator, batch);
}

/* Deleted topics ------------------------------------------------------------------------------ */

static struct deleted_topic *find_deleted(const struct coordinator *coordinator, struct view name)
{
    struct deleted_topic *deleted;
    HASH_FIND(hh, coordinator->retention.deleted, name.data, name.length, deleted);
    return deleted;
}

static bool had_id(const struct deleted_topic *deleted, struct uuid id)
{
    if (deleted == NULL) {
        return false;
    }
    const struct uuid *ids = (const void *)deleted->ids.data;
    for (size_t i = 0; i < deleted->ids.length / sizeof *ids; i++) {
        if (uuid_equal(ids[i], id)) {
            return true;
        }
    }
    return false;
}

/* The topic is deleted, or newer than this node's metadata. */
static bool is_unknown(const struct coordinator *coordinator, struct uuid id)
{
    struct coordinator_topic topic;
    return coordinator->host.passes_barrier != NULL && !uuid_is_zero(id) &&
           !modern_topic_by_id(coordinator->modern, id, &topic);
}

static bool needs_id(const struct coordinator *coordinator, struct view name)
{
    struct coordinator_topic topic;
    return coordinator->host.modern != NULL && modern_topic(coordinator->modern, name, &topic) &&
           topic.needs_offset_ids;
}

/* `deleted` is the entry of the topic's name, or null. */
static enum offset_topic topic_of(const struct coordinator *coordinator,
                                  const struct deleted_topic *deleted,
                                  const struct stored_topic *topic, size_t index)
{
    struct uuid id = offset_store_value(topic, index).topic_id;
    bool is_earlier = deleted != NULL && topic->offsets[index].order <= deleted->order;
    if (uuid_is_zero(id) ? is_earlier || needs_id(coordinator, topic->name) : had_id(deleted, id)) {
        return OFFSET_TOPIC_DELETED;
    }
    if (!is_unknown(coordinator, id)) {
        return OFFSET_TOPIC_EXISTS;
    }
    return coordinator->retention.doubts_metadata ? OFFSET_TOPIC_IN_DOUBT : OFFSET_TOPIC_DELETED;
}

enum offset_topic retention_topic_of(const struct coordinator *coordinator,
                                     const struct stored_group *group, struct view name,
                                     int32_t partition)
{
    const struct stored_topic *topic = offset_store_topic(group, name);
    return topic_of(coordinator, find_deleted(coordinator, name), topic,
                    offset_store_index(topic, partition));
}

/* A tombstone would also remove the offset of a commit in flight for a new topic of that name. */
static bool must_wait(struct coordinator *coordinator, struct view group, struct view name)
{
    struct coordinator_topic topic;
    return coordinator->host.modern != NULL && modern_topic(coordinator->modern, name, &topic) &&
           !had_id(find_deleted(coordinator, name), topic.id) &&
           (coordinator_has_open_batch(coordinator, group) ||
            offset_store_has_open(&coordinator->store, group));
}

/* Returns the work of the whole visit. */
static size_t drop_deleted(struct coordinator *coordinator, const struct stored_group *stored)
{
    size_t work = 0;
    struct batch *batch = NULL;
    for (const struct stored_topic *topic = stored->topics; topic != NULL; topic = topic->hh.next) {
        struct deleted_topic *deleted = find_deleted(coordinator, topic->name);
        size_t count = deleted != NULL || coordinator->retention.expires ? topic->count : 0;
        work += count > 0 ? count : 1;
        for (size_t i = 0; i < count; i++) {
            if (topic_of(coordinator, deleted, topic, i) != OFFSET_TOPIC_DELETED) {
                continue;
            }
            if (must_wait(coordinator, stored->id, topic->name)) {
                if (deleted != NULL) { /* otherwise its id hides the offset until the next check */
                    deleted->needs_pass = true;
                }
                break;
            }
            batch = batch != NULL ? batch : coordinator_batch_new(BATCH_EXPIRY, stored->id);
            coordinator_batch_drop_offset(batch, stored->id, topic->name,
                                          topic->offsets[i].partition);
        }
    }
    if (batch != NULL) {
        (void)coordinator_emit(coordinator, batch);
    }
    return work;
}

static void forget_deleted(struct retention *retention, bool forgets_all)
{
    struct deleted_topic *deleted;
    struct deleted_topic *next;
    HASH_ITER(hh, retention->deleted, deleted, next) {
        if (forgets_all || !deleted->needs_pass) {
            /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the deletion unlinks it */
            HASH_DEL(retention->deleted, deleted);
            coordinator_text_free(&deleted->name);
            buffer_free(&deleted->ids);
            state_free(deleted);
        }
    }
}

/* The pass ------------------------------------------------------------------------------------ */

static size_t visit_group(struct coordinator *coordinator, struct consumer_group *group)
{
    const struct stored_group *stored = offset_store_group(&coordinator->store, group->id);
    uint64_t batch_id = coordinator->batch_id;
    size_t work = 1 + (stored != NULL ? drop_deleted(coordinator, stored) : 0);
    if (coordinator->retention.expires) {
        expire_group(coordinator, group);
    }
    return work + BATCH_WORK * (size_t)(coordinator->batch_id - batch_id);
}

/* An empty group goes when its offsets have expired. A share group stays until it is deleted. */
static size_t visit_modern(struct coordinator *coordinator, struct modern_group *group)
{
    uint64_t changes = group->changes;
    struct share_topic *next = group->share != NULL ? group->share->topics : NULL;
    while (next != NULL && !group->is_ending) {
        const struct share_topic *topic = next;
        const struct deleted_topic *deleted = find_deleted(coordinator, topic->name);
        next = topic->hh.next;
        if (had_id(deleted, topic->id)) {
            share_forget_topic(group, topic->id);
        }
    }
    if (coordinator->retention.expires && group->members == NULL && modern_has_offsets(group) &&
        !group->is_ending && offset_store_group(&coordinator->store, group->id) == NULL &&
        !offset_store_has_open(&coordinator->store, group->id) &&
        !coordinator_has_open_batch(coordinator, group->id)) {
        modern_end(group);
    }
    return group->changes != changes ? BATCH_WORK : 1;
}

static void step_in(struct coordinator *coordinator, int64_t wait_ms)
{
    coordinator_timer_start(&coordinator->timers, &coordinator->retention.step, TIMER_RETENTION,
                            coordinator->now_ms + wait_ms);
}

static void begin_pass(struct coordinator *coordinator)
{
    struct retention *retention = &coordinator->retention;
    for (struct deleted_topic *at = retention->deleted; at != NULL; at = at->hh.next) {
        at->needs_pass = false;
    }
    retention->next_group = coordinator->groups;
    retention->next_modern = coordinator->modern->groups;
    /* An unknown topic may have retention groups, whose offsets never expire. */
    retention->expires = retention->is_check_due && !retention->doubts_metadata;
    retention->is_check_due = false;
    retention->is_running = true;
}

/* A step waits for the tombstones of the one before. So does the end of a pass, because deleted
 * topics hide their offsets until then. */
void retention_step(struct coordinator *coordinator)
{
    struct retention *retention = &coordinator->retention;
    struct list_link *oldest = list_first(&coordinator->batches);
    uint64_t batch_id = coordinator->batch_id;
    if (!retention->is_running) {
        begin_pass(coordinator);
    } else if (oldest != NULL &&
               container_of(oldest, struct batch, link)->id <= retention->last_batch_id) {
        step_in(coordinator, WAIT_MS);
        return;
    }
    size_t work = 0;
    while (work < WORK_PER_STEP && retention->next_group != NULL) {
        struct consumer_group *group = retention->next_group;
        retention->next_group = group->hh.next;
        work += visit_group(coordinator, group);
    }
    while (work < WORK_PER_STEP && retention->next_modern != NULL) {
        struct modern_group *group = retention->next_modern;
        retention->next_modern = group->hh.next;
        work += visit_modern(coordinator, group);
    }
    bool has_emitted = coordinator->batch_id != batch_id;
    retention->last_batch_id = has_emitted ? coordinator->batch_id : 0;
    if (retention->next_group != NULL || retention->next_modern != NULL ||
        (has_emitted && retention->deleted != NULL)) {
        step_in(coordinator, STEP_MS);
        return;
    }
    retention->is_running = false;
    forget_deleted(retention, false);
    if (retention->deleted != NULL || retention->is_check_due) {
        step_in(coordinator, REPEAT_MS);
    }
}

void retention_check(struct coordinator *coordinator)
{
    struct retention *retention = &coordinator->retention;
    retention->is_check_due = true;
    if (!retention->doubts_metadata) {
        gaps_delete_unused(coordinator, NULL);
    }
    coordinator_timer_start(&coordinator->timers, &retention->check, TIMER_RETENTION,
                            coordinator->now_ms +
                                coordinator->config.offsets_retention_check_interval_ms);
    if (!coordinator_timer_runs(&retention->step)) {
        retention_step(coordinator);
    }
}

void retention_add_deleted(struct coordinator *coordinator, struct view name, struct uuid id)
{
    struct retention *retention = &coordinator->retention;
    if (coordinator->groups == NULL && coordinator->modern->groups == NULL) {
        return;
    }
    struct deleted_topic *deleted = find_deleted(coordinator, name);
    if (deleted == NULL) {
        deleted = state_new(1, sizeof *deleted);
        deleted->name = coordinator_text_copy(name);
        HASH_ADD_KEYPTR(hh, retention->deleted, deleted->name.data, deleted->name.length, deleted);
    }
    buffer_append(&deleted->ids, &id, sizeof id);
    deleted->order = coordinator->store.order;
    deleted->needs_pass = true;
    if (retention->next_group == NULL && retention->next_modern == NULL) {
        retention->is_running = false; /* at most its last tombstones were left */
        step_in(coordinator, 0);
    }
}

/* Topics that were deleted before the load ---------------------------------------------------- */

static void search_open(void *owner, const struct coordinator_key *key,
                        const struct coordinator_offset *offset)
{
    struct coordinator *coordinator = owner;
    (void)key;
    coordinator->retention.doubts_metadata |= is_unknown(coordinator, offset->topic_id);
}

static bool has_unknown_topic(const struct coordinator *coordinator,
                              const struct stored_group *group)
{
    for (const struct stored_topic *topic = group->topics; topic != NULL; topic = topic->hh.next) {
        struct uuid checked = {{0}};
        for (size_t i = 0; i < topic->count; i++) {
            struct uuid id = offset_store_value(topic, i).topic_id;
            if (!uuid_equal(id, checked) && is_unknown(coordinator, id)) {
                return true;
            }
            checked = id;
        }
    }
    return false;
}

/* Later commits are only for topics that this node knows. So if it knows those of all loaded
 * offsets too, any that it misses from then on has been deleted. */
void retention_check_metadata(struct coordinator *coordinator)
{
    struct retention *retention = &coordinator->retention;
    offset_store_each_open_offset(&coordinator->store, search_open, coordinator);
    const struct stored_group *group = coordinator->store.groups;
    for (; group != NULL && !retention->doubts_metadata; group = group->hh.next) {
        retention->doubts_metadata = has_unknown_topic(coordinator, group);
    }
    if (retention->doubts_metadata) {
        retention_await_metadata(coordinator);
    }
}

void retention_await_metadata(struct coordinator *coordinator)
{
    struct retention *retention = &coordinator->retention;
    if (coordinator->host.passes_barrier(coordinator->host.owner)) {
        retention->doubts_metadata = false;
        retention_check(coordinator);
    } else {
        coordinator_timer_start(&coordinator->timers, &retention->metadata, TIMER_RETENTION,
                                coordinator->now_ms + WAIT_MS);
    }
}

void retention_stop(struct coordinator *coordinator)
{
    coordinator_timer_stop(&coordinator->timers, &coordinator->retention.check);
    coordinator_timer_stop(&coordinator->timers, &coordinator->retention.step);
    coordinator_timer_stop(&coordinator->timers, &coordinator->retention.metadata);
    forget_deleted(&coordinator->retention, true);
    coordinator->retention = (struct retention){0};
}
