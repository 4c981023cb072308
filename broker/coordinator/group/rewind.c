/* A pass begins when the batches before it have ended, so that it sees their offsets. It is
 * repeated until it finds nothing, which also covers a batch that has failed. */
#include "broker/coordinator/group/rewind.h"

#include <inttypes.h>

#include "broker/coordinator/group/machine.h"
#include "broker/coordinator/group/modern/group.h"
#include "broker/coordinator/group/seek.h"
#include "io/problems.h"
#include "messages/rewind.h"

enum { OFFSETS_PER_STEP = 4096, GROUPS_PER_STEP = 64, STEP_MS = 1, POLL_MS = 10, REPEAT_MS = 50 };

enum finding { FINDING_NONE, FINDING_MEMBERS, FINDING_LOST };

/* Some clients commit the epoch 0 without tracking any. */
static bool has_epoch(const struct coordinator_offset *offset)
{
    return offset->leader_epoch > 0;
}

/* The result has no leader epoch from before a tail. sarama repeats the epoch of OffsetFetch in all
 * its commits, and each of them would be cut. */
static struct coordinator_offset cut(const struct coordinator *coordinator, struct view topic,
                                     int32_t partition, struct coordinator_offset offset,
                                     int32_t valid_epoch)
{
    const struct coordinator_host *host = &coordinator->host;
    if (host->lost_tail == NULL) {
        return offset;
    }
    const struct lost_tail tail =
        host->lost_tail(host->owner, topic, offset.topic_id, partition, valid_epoch);
    if (offset.offset > tail.end_offset) {
        offset.offset = tail.end_offset;
    }
    if (tail.epoch > offset.lost_tail_epoch) {
        offset.lost_tail_epoch = tail.epoch;
    }
    if (offset.leader_epoch < offset.lost_tail_epoch) {
        offset.leader_epoch = -1;
    }
    return offset;
}

/* The latest epoch in which the offset is known to have been valid. */
static int32_t valid_epoch_of(const struct coordinator_offset *offset)
{
    bool is_read_later = offset->leader_epoch > offset->lost_tail_epoch;
    return is_read_later ? offset->leader_epoch : offset->lost_tail_epoch;
}

struct coordinator_offset rewind_check(const struct coordinator *coordinator, struct view topic,
                                       int32_t partition, struct coordinator_offset offset)
{
    return cut(coordinator, topic, partition, offset, valid_epoch_of(&offset));
}

/* An earlier coordinator may have known a later tail than this one does yet. A commit without an
 * epoch then follows that tail, and any other is checked when the tail arrives. */
void rewind_check_commit(const struct coordinator *coordinator, struct view group,
                         struct view topic, int32_t partition, struct coordinator_offset *offset)
{
    struct coordinator_offset stored;
    int64_t wanted = offset->offset;
    if (!has_epoch(offset) &&
        offset_store_find(offset_store_group(&coordinator->store, group), topic, partition,
                          &stored) &&
        uuid_equal(stored.topic_id, offset->topic_id)) {
        offset->lost_tail_epoch = stored.lost_tail_epoch;
    }
    *offset = cut(coordinator, topic, partition, *offset,
                  has_epoch(offset) ? offset->leader_epoch : INT32_MAX);
    if (offset->offset < wanted) {
        problem_note(PROBLEM_REWIND_COMMIT, ABOUT(.subject = group, .topic = topic, .group = group),
                     "Consumer group %.*s has committed offset %" PRId64
                     " of a lost tail of %.*s-%d; "
                     "storing %" PRId64 " instead.",
                     VIEW_PRINT(group), wanted, VIEW_PRINT(topic), partition, offset->offset);
    }
}

static bool has_members(const struct coordinator *coordinator, struct view id)
{
    const struct modern_group *modern = modern_find(coordinator->modern, id);
    const struct consumer_group *classic = coordinator_group(coordinator, id);
    return modern != NULL ? modern->members != NULL : classic != NULL && classic->member_count > 0;
}

/* A member may have read further than it has committed. An epoch in its commits does not
 * prove that it would detect the truncation, because it may be inherited. */
static enum finding examine(const struct coordinator *coordinator, struct view group,
                            const struct stored_topic *topic, size_t index,
                            struct coordinator_offset *checked)
{
    const struct coordinator_offset stored = offset_store_value(topic, index);
    *checked = rewind_check(coordinator, topic->name, topic->offsets[index].partition, stored);
    if (checked->offset < stored.offset) {
        return FINDING_LOST;
    }
    bool may_be_ahead = coordinator->rewind.is_first_pass &&
                        checked->lost_tail_epoch > valid_epoch_of(&stored) &&
                        has_members(coordinator, group);
    return may_be_ahead ? FINDING_MEMBERS : FINDING_NONE;
}

bool rewind_is_due(const struct coordinator *coordinator, struct view id)
{
    if (coordinator->rewind.phase == REWIND_IDLE) {
        return false;
    }
    const struct stored_group *group = offset_store_group(&coordinator->store, id);
    const struct stored_topic *topic = group != NULL ? group->topics : NULL;
    for (; topic != NULL; topic = topic->hh.next) {
        for (size_t i = 0; i < topic->count; i++) {
            struct coordinator_offset checked;
            if (examine(coordinator, id, topic, i, &checked) != FINDING_NONE) {
                return true;
            }
        }
    }
    return false;
}

/* A rewrite would replace an offset that is newer, and not visible yet. */
static bool may_rewrite(const struct coordinator *coordinator, struct view group, struct view topic,
                        int32_t partition)
{
    return !coordinator_has_open_batch(coordinator, group) &&
           !offset_store_is_open(&coordinator->store, group, topic, partition);
}

static bool has_room(const struct coordinator_host *host, const struct batch *batch)
{
    size_t max_bytes = host->max_batch_bytes != NULL ? host->max_batch_bytes(host->owner)
                                                     : COORDINATOR_BATCH_MOST_BYTES;
    return batch->bytes.length + batch->count * COORDINATOR_RECORD_OVERHEAD_BYTES < max_bytes / 2;
}

/* Returns the work done, in offsets. */
static size_t rewind_group(struct coordinator *coordinator, const struct stored_group *group)
{
    const struct coordinator_host *host = &coordinator->host;
    struct batch *batch = NULL;
    struct offset_move removal = {0};
    bool is_moved = false;
    size_t count = 1;
    for (const struct stored_topic *topic = group->topics; topic != NULL; topic = topic->hh.next) {
        count += topic->count;
        for (size_t i = 0; i < topic->count && (batch == NULL || has_room(host, batch)); i++) {
            struct coordinator_offset checked;
            enum finding finding = examine(coordinator, group->id, topic, i, &checked);
            if (finding == FINDING_NONE) {
                continue;
            }
            const struct offset_move move = {group->id,
                                             topic->name,
                                             topic->offsets[i].partition,
                                             topic->offsets[i].offset,
                                             checked.offset,
                                             .topic_id = checked.topic_id};
            batch = batch != NULL ? batch : coordinator_batch_new(BATCH_OFFSETS, group->id);
            if (finding == FINDING_LOST) {
                is_moved = true;
                host->rewound(host->owner, &move);
            } else {
                removal = move;
                removal.previous = -1;
            }
            if (finding == FINDING_LOST ||
                may_rewrite(coordinator, move.group, move.topic, move.partition)) {
                coordinator_batch_put_offset(batch, move.group, move.topic, move.partition,
                                             &checked);
            }
        }
    }
    if (batch == NULL) {
        return count;
    }
    coordinator->rewind.needs_repeat = true;
    if (seek_remove_members(coordinator, batch) && !is_moved) {
        host->rewound(host->owner, &removal);
    }
    return count + OFFSETS_PER_STEP / GROUPS_PER_STEP;
}

static void search_open(void *context, const struct coordinator_key *key,
                        const struct coordinator_offset *offset)
{
    struct coordinator *coordinator = context;
    if (rewind_check(coordinator, key->topic, key->partition, *offset).offset < offset->offset) {
        coordinator->rewind.awaits_marker = true;
    }
}

static void continue_in(struct coordinator *coordinator, enum rewind_phase phase, int64_t wait_ms)
{
    coordinator->rewind.phase = phase;
    coordinator_timer_start(&coordinator->timers, &coordinator->rewind.timer, TIMER_REWIND,
                            coordinator->now_ms + wait_ms);
}

/* A marker must not delay a pass for ever, so a running one is only repeated. */
void rewind_start(struct coordinator *coordinator, bool has_new_tail)
{
    struct rewind *rewind = &coordinator->rewind;
    rewind->is_first_pass = rewind->is_first_pass || has_new_tail;
    if (has_new_tail || rewind->phase == REWIND_IDLE) {
        continue_in(coordinator, REWIND_DUE, 0);
    } else {
        rewind->needs_repeat = true;
    }
}

void rewind_step(struct coordinator *coordinator)
{
    struct rewind *rewind = &coordinator->rewind;
    struct offset_store *store = &coordinator->store;
    struct list_link *oldest = list_first(&coordinator->batches);
    if (rewind->phase == REWIND_DUE) {
        rewind->last_batch_id = coordinator->batch_id;
    }
    if (rewind->phase != REWIND_RUNS) {
        if (oldest != NULL &&
            container_of(oldest, struct batch, link)->id <= rewind->last_batch_id) {
            continue_in(coordinator, REWIND_AWAITS_BATCHES, POLL_MS);
            return;
        }
        store->next_rewound = store->groups;
        rewind->needs_repeat = false;
        rewind->awaits_marker = false;
        offset_store_each_open_offset(store, search_open, coordinator);
    }
    for (size_t work = 0; store->next_rewound != NULL && work < OFFSETS_PER_STEP;) {
        const struct stored_group *group = store->next_rewound;
        store->next_rewound = group->hh.next;
        work += rewind_group(coordinator, group);
    }
    if (store->next_rewound != NULL) {
        continue_in(coordinator, REWIND_RUNS, STEP_MS);
        return;
    }
    rewind->is_first_pass = false;
    rewind->phase = REWIND_IDLE;
    if (rewind->needs_repeat) {
        continue_in(coordinator, REWIND_DUE, REPEAT_MS);
    }
}

void coordinator_handle_rewind(const struct request_context *request, const void *message)
{
    const struct rewind *rewind = &request->coordinator->rewind;
    const struct peer_rewind_response response = {.has_more = rewind->phase != REWIND_IDLE ||
                                                              rewind->awaits_marker};
    (void)message;
    coordinator_answer(request->coordinator, request->context->token, request->api, &response);
}
