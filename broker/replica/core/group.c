/* Steps a replica's Raft, carries out its actions and applies committed entries.
 *
 * Raft's actions are carried out in their order. An action may lead to another step of this or
 * another group; each depth has an action list of its own, and applying is driven by applied_index,
 * so that nesting cannot apply an entry twice or out of order.
 */
#include "broker/replica/core/group.h"

#include <assert.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/planted.h"
#include "base/sorted.h"
#include "broker/node.h"
#include "broker/peer/peers.h"
#include "broker/replica/caching/held_batches.h"
#include "broker/replica/caching/write_cache.h"
#include "broker/replica/core/group_window.h"
#include "broker/replica/core/linger.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/memory/backlog.h"
#include "broker/replica/memory/replay_limit.h"
#include "broker/replica/reassignment/install.h"
#include "broker/replica/space/full_disk.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "storage/space/disk_space.h"

static struct replicas *replicas_of(const struct group *group)
{
    return group->shard->replicas;
}

struct partition *group_partition(const struct group *group, int32_t number)
{
    int32_t low = LOWER_BOUND(i, group->partition_count, group->partitions[i]->number < number);
    bool found = low < group->partition_count && group->partitions[low]->number == number;
    return found ? group->partitions[low] : NULL;
}

int16_t group_error(const struct group *group)
{
    if (group_is_failing(group) || group_is_offline(group)) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (planted(PLANT_LEADS_BEFORE_APPLIED) && raft_role(group->raft) == RAFT_LEADER) {
        return KAFKA_NONE;
    }
    return group->leads && group_is_online(group) ? KAFKA_NONE : KAFKA_NOT_LEADER_OR_FOLLOWER;
}

/* STATUS_BUSY: the replica has diverged, or the entry is for a partition that this node has yet to
 * hear of. Where others write too, they may know of it first. */
static enum status apply_payload(struct group *group, struct slice payload, int64_t now_ms)
{
    if (payload.length <= GROUP_PAYLOAD_PREFIX) {
        return STATUS_CORRUPT;
    }
    uint32_t prefix = load_be32(payload.data);
    int32_t number = (int32_t)(prefix & 0xffffff);
    struct partition *partition = group_partition(group, number);
    if (partition == NULL && group_is_replicated(group)) {
        return STATUS_BUSY;
    }
    if (partition == NULL) {
        log_error("replica", "The Raft log of %s has an entry for partition %d, which is not in "
                  "this partition group. The replica goes offline.", GROUP_LABEL(group), number);
        return STATUS_CORRUPT;
    }
    struct slice body = {payload.block, payload.data + GROUP_PAYLOAD_PREFIX,
                         payload.length - GROUP_PAYLOAD_PREFIX};
    enum status status =
        partition_apply(partition, (enum payload_kind)(prefix >> 24), body, now_ms);
    partition->damaged |= status == STATUS_CORRUPT; /* the repair must not keep its log */
    return status;
}

static void apply_up_to(struct group *group, uint64_t last)
{
    int64_t now_ms = clock_wall_ms();
    if (!group_is_online(group) || claims_is_held(&group->claims, CLAIM_CATCH_UP)) {
        return; /* after a catch-up it goes on */
    }
    last = write_cache_apply_limit(group, placing_apply_limit(group, last));
    while (group->applied_index < last && group_is_online(group)) {
        struct raft_entry entry = *raft_entry_at(group->raft, group->applied_index + 1);
        assert(entry.index == group->applied_index + 1);
        held_batches_apply(group, &entry);
        if (entry.kind == RAFT_ENTRY_DATA) {
            enum status status = apply_payload(group, entry.payload, now_ms);
            if (status == STATUS_BUSY) {
                break; /* goes on when the topic has it: group_update_topic */
            }
            if (status != STATUS_OK) {
                group_fail(group, status);
                return;
            }
        }
        if (entry.kind == RAFT_ENTRY_CONFIGURATION) {
            group_members_apply(group, &entry);
        }
        group->applied_index = entry.index;
        group->applied_term = entry.term;
        replay_limit_add(group, entry.payload.length);
    }
    group_mark_dirty(group);
    proposals_complete(group);
    confirms_applied(group);
}

void group_resume(struct group *group)
{
    apply_up_to(group, raft_commit_index(group->raft));
    group_lead_when_ready(group);
}

void group_keep_time(struct group *group, bool on)
{
    struct replicas *replicas = replicas_of(group);
    on = on && group_is_online(group);
    if (on && group_is_replicated(group) && !list_contains(&group->ticks.link)) {
        list_push_back(&replicas->ticking, &group->ticks.link);
    } else if (!on && list_contains(&group->ticks.link)) {
        list_remove(&group->ticks.link);
        group->ticks.quiesced_ms = clock_monotonic_ms();
    }
    replicas_keep_time(replicas);
}

/* Where the batches of the message will lie in the segment of the log, if the other node has the
 * same: a guess. */
static struct payload_place expected_place(const struct group *group,
                                           const struct raft_message *message)
{
    struct payload_place place = {.overlap = GROUP_PAYLOAD_PREFIX};
    uint64_t index = message->index;
    if (message->entry_count > 0 && group->partition_count == 1 &&
        group->partitions[0]->log != NULL) {
        uint64_t ahead = raft_payload_bytes_behind(group->raft, group->applied_index) -
                         raft_payload_bytes_behind(group->raft, index);
        place.position = partition_log_position(group->partitions[0]->log) + ahead -
                         (index - group->applied_index + 1) * GROUP_PAYLOAD_PREFIX;
    }
    return place;
}

/* A new leader knows the commit index only when it has committed all that it found. */
static uint64_t known_commit(const struct group *group)
{
    uint64_t commit = raft_commit_index(group->raft);
    return group->leads || commit == raft_last_index(group->raft) ? commit : UINT64_MAX;
}

/* What leaves for the disk and the peers. It goes before everything else of a step: applying may
 * lead to another step, whose entries have to come behind these in the journal. */
static void send_out(struct group *group, struct raft_action *action)
{
    switch ((enum raft_action_kind)action->kind) {
    case RAFT_ACTION_SEND:
        action->message.note = group->move.id;
        divergence_add_proof(group, &action->message);
        if (group->topic != NULL) { /* for the metadata log, PeerHello has compared it */
            action->message.unclean_term = (uint32_t)raft_unclean_term(group->raft);
        }
        if (group->topic == NULL &&
            (action->message.kind == RAFT_APPEND || action->message.kind == RAFT_HEARTBEAT)) {
            action->message.hint_index = known_commit(group);
        }
        if (atomic_load_explicit(&group->shard->broker->is_leaving, memory_order_relaxed) ||
            group->unassigned != NULL ||
            (group->topic == NULL && metadata_lags(&replicas_of(group)->lag))) {
            action->message.withdrawn |= action->message.kind == RAFT_APPEND_REPLY ||
                                         action->message.kind == RAFT_HEARTBEAT_REPLY;
        }
        action->message.busy =
            action->message.kind == RAFT_HEARTBEAT_REPLY && backlog_blocks_appends(group);
        action->message.dir_full = replicas_of(group)->dir_count > 1 &&
                                   disk_space_is_full(group->dir->data->disk_space);
        if (!full_disk_drops(group, &action->message) &&
            divergence_filter_reply(group, &action->message)) {
            peers_send(group->shard, group->id, &action->message,
                       expected_place(group, &action->message));
        }
        break;
    case RAFT_ACTION_LINGER:
        linger_begin(group);
        break;
    case RAFT_ACTION_SAVE:
        group_journal_save(group, action->save.term, action->save.voted_for);
        break;
    case RAFT_ACTION_TRUNCATE:
        group_journal_truncate(group, action->index);
        break;
    case RAFT_ACTION_APPEND:
        group_journal_append(group, action->append.first, action->append.last,
                             action->append.term);
        break;
    default:
        break;
    }
}

static void carry_out(struct group *group, const struct raft_action *action)
{
    switch ((enum raft_action_kind)action->kind) {
    case RAFT_ACTION_COMMIT:
        apply_up_to(group, action->commit.last);
        break;
    case RAFT_ACTION_ROLE:
        group_role_changed(group, action->role.role, action->role.step_down);
        break;
    case RAFT_ACTION_SLEEP:
    case RAFT_ACTION_WAKE:
        group_keep_time(group, raft_needs_ticks(group->raft));
        break;
    case RAFT_ACTION_SNAPSHOT_NEEDED:
        install_send(group, action->snapshot.node);
        break;
    case RAFT_ACTION_READ_READY:
        confirms_ready(group, action->read.context, action->read.index);
        break;
    case RAFT_ACTION_READ_FAILED:
        confirms_failed(group, action->read.context);
        break;
    default:
        break; /* sent out, or nothing to be done */
    }
}

static bool link_has_room(void *context, int32_t node, uint64_t bytes, bool is_first)
{
    struct group *group = context;
    return peers_has_room(group->shard, group->id, node, bytes, is_first);
}

static enum raft_result step(struct group *group, const struct raft_event *event,
                             uint64_t *proposed_index)
{
    struct replicas *replicas = replicas_of(group);
    assert(replicas->depth < REPLICAS_STEP_DEPTH);
    struct raft_actions *actions = &replicas->actions[replicas->depth++];
    group->steps++;
    raft_actions_clear(actions);
    actions->has_room = link_has_room;
    actions->context = group;
    enum raft_result result = raft_step(group->raft, event, actions);
    for (size_t i = 0; i < actions->count; i++) {
        struct raft_action *action = &actions->list[i];
        if (proposed_index != NULL && action->kind == RAFT_ACTION_APPEND) {
            *proposed_index = action->append.last;
        }
        send_out(group, action);
    }
    if (!raft_lingers(group->raft)) {
        linger_leave(group);
    }
    for (size_t i = 0; i < actions->count; i++) {
        carry_out(group, &actions->list[i]);
    }
    if (result == RAFT_INVALID && event->kind == RAFT_EVENT_MESSAGE) {
        replicas_log_invalid(group, event->message, actions->reason);
    }
    if (planted(PLANT_APPLIED_BEFORE_COMMIT) && event->kind == RAFT_EVENT_PERSISTED &&
        group->leads) {
        apply_up_to(group, event->persisted.index);
    }
    if (event->kind == RAFT_EVENT_PERSISTED || !list_is_empty(&group->proposals.copy_waits)) {
        proposals_complete(group);
    }
    replicas->depth--;
    if (--group->steps == 0) {
        admission_count(group);
        group_window_release(group);
    }
    elections_stepped(group);
    group_lead_when_ready(group);
    if (group_loss_is_over(group)) {
        step(group, &(struct raft_event){.kind = RAFT_EVENT_REJOIN}, NULL);
        group_loss_rejoined(group);
    }
    write_cache_update(group);
    return result;
}

enum raft_result group_step(struct group *group, const struct raft_event *event)
{
    return group_is_online(group) ? step(group, event, NULL) : RAFT_NOT_LEADER;
}

enum raft_result group_propose(struct group *group, struct slice payload,
                               struct proposal *proposal)
{
    struct raft_event event = {.kind = RAFT_EVENT_PROPOSE,
                               .propose = {.payloads = &payload,
                                           .count = 1,
                                           .at_once = proposal->copies > 0}};
    event.propose.is_busy = group_is_replicated(group) && linger_count(group, payload.length);
    uint64_t index = 0;
    enum raft_result result =
        group_is_online(group) ? step(group, &event, &index) : RAFT_NOT_LEADER;
    if (result != RAFT_OK) {
        return result;
    }
    assert(index > group->applied_index);
    proposals_add(group, proposal, index);
    return RAFT_OK;
}

void group_fail(struct group *group, enum status status)
{
    assert(status != STATUS_OK);
    if (!group_is_online(group)) {
        return;
    }
    group_set_failing(group, status);
    /* A shutdown cuts the last writes short. */
    if (status != STATUS_CLOSED || !atomic_load(&group->shard->broker->closing)) {
        log_error("replica", "The replica of %s is offline: %s. Clients get KAFKA_STORAGE_ERROR.",
                  GROUP_LABEL(group), status_text(status));
    }
    step(group, &(struct raft_event){.kind = RAFT_EVENT_WITHDRAW}, NULL);
    group_keep_time(group, false);
    linger_leave(group);
    write_cache_drain(group);
    write_cache_stop(group);
    group_stop_leading(group, RAFT_WITHDRAWN);
    install_end_pause(group);
    offline_begin_failing(group);
    for (int32_t i = 0; i < group->partition_count; i++) {
        partition_wake(group->partitions[i]);
    }
    group_started(group);
}

/* Whether this is the first reachable member of the lowest rank. */
static bool is_first(const struct group *group)
{
    int32_t first = RAFT_NO_NODE;
    for (uint32_t i = 0; i < group->members.count; i++) {
        int32_t node = group->members.items[i].id;
        if (peers_is_alive(group->shard->broker, node) &&
            (first == RAFT_NO_NODE ||
             preference_rank(group, node) < preference_rank(group, first))) {
            first = node;
        }
    }
    return first == raft_id(group->raft);
}

void group_campaign_first(struct group *group)
{
    if (is_first(group) && group_is_online(group) && group->recovery.loss == NULL) {
        group_step(group, &(struct raft_event){.kind = RAFT_EVENT_CAMPAIGN,
                                               .hold = elections_hold(group)});
    }
}

void group_skip_to_term(struct group *group, uint64_t term)
{
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_SKIP_TERM, .term = term});
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_CAMPAIGN});
}

struct partition *group_partition_at(const struct group *group, int32_t index)
{
    return index < group->partition_count ? group->partitions[index] : NULL;
}
