/* Promises that are kept or broken in one place, looked at right there (the linker wraps the
 * functions): what is told to other nodes, proposed, forgotten and taken over. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "broker/controller/controller.h"
#include "broker/metadata/image.h"
#include "broker/metadata/topic_image.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/multi_entry.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/core/group.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/producers/past_producers.h"
#include "broker/peer/data_link.h"
#include "broker/peer/peer_table.h"
#include "server/broker.h"
#include "messages/errors.h"
#include "protocol/records.h"
#include "storage/checkpoint_store.h"
#include "storage/journal/journal.h"
#include "storage/kept_records.h"
#include "storage/log_dir.h"
#include "storage/producer_state.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/delay/delay_model.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

static const struct group *group_of(const struct sim_node *node, uint64_t id)
{
    const struct broker *broker = node == NULL ? NULL : node->broker;
    return broker == NULL ? NULL : replicas_group(broker_shard_of(broker, id)->replicas, id);
}

/* ---- What is told -------------------------------------------------------------------------- */

/* A vote is on the disk before it is told. */
static void check_vote(const struct group *group, const struct raft_message *message)
{
    bool is_vote = message->kind == RAFT_VOTE_REPLY && message->accepted;
    world_require(!is_vote || message->term != raft_term(group->raft) || raft_is_saved(group->raft),
                  "group %" PRIu64 ": node %d tells node %d of a vote that is not on its disk",
                  group->id, message->from, message->to);
}

/* What a follower says it has in common with its leader, the leader has. */
static void check_match(const struct group *group, const struct raft_message *message)
{
    bool is_match = message->kind == RAFT_HEARTBEAT_REPLY ||
                    (message->kind == RAFT_APPEND_REPLY && message->accepted);
    const struct group *led = is_match ? group_of(node_find(message->to), group->id) : NULL;
    if (led == NULL || raft_role(led->raft) != RAFT_LEADER ||
        raft_term(led->raft) != message->term) {
        return;
    }
    uint64_t index = message->index;
    bool is_there = index <= raft_last_index(led->raft);
    bool is_seen = is_there && index > raft_start_index(led->raft) &&
                   index > raft_start_index(group->raft) && index <= raft_last_index(group->raft);
    is_there = is_there && (!is_seen || raft_entry_at(led->raft, index)->term ==
                                            raft_entry_at(group->raft, index)->term);
    world_require(is_there, "group %" PRIu64 ": node %d tells its leader %d that it has entry %"
                  PRIu64 ", which that one has not", group->id, message->from, message->to, index);
}

void __real_peers_send(struct shard *shard, uint64_t group, const struct raft_message *message,
                       struct payload_place place);
void __wrap_peers_send(struct shard *shard, uint64_t group, const struct raft_message *message,
                       struct payload_place place);

void __wrap_peers_send(struct shard *shard, uint64_t group, const struct raft_message *message,
                       struct payload_place place)
{
    const struct group *from = replicas_group(shard->replicas, group);
    if (from != NULL) {
        check_vote(from, message);
        check_losses_vote(from, message);
        check_match(from, message);
    }
    __real_peers_send(shard, group, message, place);
}

/* ---- What is proposed ---------------------------------------------------------------------- */

/* The batch of an entry that is for this partition; false when it is something else. */
static bool batch_of(struct view payload, int32_t partition, struct batch_header *header)
{
    struct view batch = payload_batch(payload, log_role_of(partition));
    return batch.length > 0 &&
           log_owner_of((int32_t)load_be32(payload.data)) == log_owner_of(partition) &&
           batch_read_header(batch, header) == STATUS_OK;
}

/* A leader gives out offsets when it has applied all that it found, and without a gap. */
static void check_proposal(const struct group *group, struct view payload)
{
    uint64_t last = raft_last_index(group->raft);
    uint64_t index = group->applied_index + 1;
    world_require(index > last || raft_entry_at(group->raft, index)->term == raft_term(group->raft),
                  "group %" PRIu64 ": the leader writes though it has not applied entry %" PRIu64
                  " of an earlier term", group->id, index);
    struct batch_header header;
    int32_t number = (int32_t)(load_be32(payload.data) & 0xffffff);
    if (!batch_of(payload, number, &header)) {
        return;
    }
    if (strcmp(topic_log_name(group), DELAY_TOPIC) == 0) {
        delay_model_proposed(payload_batch(payload, LOG_RECORDS));
    }
    int64_t offset = header.base_offset;
    int64_t end = partition_log_end(group_partition(group, number)->log);
    for (; index <= last; index++) {
        const struct raft_entry *entry = raft_entry_at(group->raft, index);
        if (entry->kind == RAFT_ENTRY_DATA &&
            batch_of(slice_view(entry->payload), number, &header)) {
            end = batch_last_offset(&header) + 1;
        }
    }
    bool is_next = payload.data[0] == PAYLOAD_GAP_BATCH ? offset > end : offset == end;
    world_require(is_next, "group %" PRIu64 ": the leader gives offset %" PRId64
                  " to a batch behind %" PRId64, group->id, offset, end);
}

static bool awaits_turn(const struct group *group, int32_t node)
{
    struct peer_link *link = peers_link(group->shard, node);
    link = group->id == METADATA_GROUP_ID ? link : data_link_of(link);
    return link != NULL && link->flow.waiters != NULL;
}

/* A peer that has nothing to do gets what it lacks at once, or by a timer that runs. If that has
 * committed, the next tick will do. On a full link, the group must be waiting for its turn. */
static void check_lingering(const struct group *group)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    bool is_timed = list_contains(&group->lingering) && group->shard->replicas->linger.timer.set;
    is_timed |= raft_commit_index(group->raft) == raft_last_index(group->raft) &&
                list_contains(&group->ticks.link);
    for (size_t i = 0; i < count && !is_timed; i++) {
        struct raft_peer_info peer;
        bool is_idle = raft_peer_info(group->raft, members[i].id, &peer) &&
                       peer.state == RAFT_PEER_REPLICATE && peer.next_index == peer.match_index + 1;
        world_require(!is_idle || peer.match_index == raft_last_index(group->raft) ||
                          awaits_turn(group, members[i].id),
                      "group %" PRIu64 ": entries wait for node %d, and no timer runs", group->id,
                      members[i].id);
    }
}

enum raft_result __real_group_propose(struct group *group, struct slice payload,
                                      struct proposal *proposal);
enum raft_result __wrap_group_propose(struct group *group, struct slice payload,
                                      struct proposal *proposal);

enum raft_result __wrap_group_propose(struct group *group, struct slice payload,
                                      struct proposal *proposal)
{
    if (raft_role(group->raft) == RAFT_LEADER) {
        check_lingering(group);
        check_proposal(group, slice_view(payload));
    }
    return __real_group_propose(group, payload, proposal);
}

static const struct partition *partition_of(const struct producer_state *state)
{
    const struct broker *broker = node_current()->broker;
    for (int i = 0; i < broker->shard_count; i++) {
        const struct group *group = broker->shards[i].replicas->groups;
        for (; group != NULL; group = group->by_id.next) {
            for (int32_t k = 0; k < group->partition_count; k++) {
                const struct partition *at = group->partitions[k];
                for (; at != NULL && at->log != NULL; at = at->next_log) {
                    if (partition_log_producers(at->log) == state) {
                        return at;
                    }
                }
            }
        }
    }
    return NULL;
}

/* A batch that is said to be on its way is among the leader's entries. */
static bool is_proposed(const struct partition *partition, const struct producer_batch *batch)
{
    const struct raft *raft = partition->group->raft;
    struct batch_header header;
    bool found = false;
    uint64_t last = raft_last_index(raft);
    for (uint64_t i = partition->group->applied_index + 1; i <= last && !found; i++) {
        const struct raft_entry *entry = raft_entry_at(raft, i);
        found = entry->kind == RAFT_ENTRY_DATA &&
                batch_of(slice_view(entry->payload), partition->number, &header) &&
                header.producer_id == batch->producer_id &&
                header.base_sequence == batch->base_sequence;
    }
    return found;
}

struct producer_answer __real_producer_state_check(const struct producer_state *state,
                                                   const struct producer_batch *batch);
struct producer_answer __wrap_producer_state_check(const struct producer_state *state,
                                                   const struct producer_batch *batch);

struct producer_answer __wrap_producer_state_check(const struct producer_state *state,
                                                   const struct producer_batch *batch)
{
    struct producer_answer answer = __real_producer_state_check(state, batch);
    struct producer_info info;
    if (producer_state_find(state, batch->producer_id, &info) && info.last_sequence >= 0) {
        const struct partition *partition = partition_of(state);
        world_require(partition == NULL || !partition->group->leads ||
                          past_producers_has(partition, batch->producer_id),
                      "partition %d: producer %" PRId64 " has written, but is no past producer",
                      partition->number, batch->producer_id);
    }
    if (answer.verdict == PRODUCER_DUPLICATE_PROPOSED) {
        const struct partition *partition = partition_of(state);
        world_require(partition == NULL || is_proposed(partition, batch),
                      "partition %d: a batch of producer %" PRId64 " with sequence %d is said to "
                      "be on its way, and is not", partition->number, batch->producer_id,
                      batch->base_sequence);
    }
    return answer;
}

/* The latest batches that a process proposed of each partition. */
struct proposed {
    uint64_t group;
    int32_t node;
    unsigned life;
    int32_t partition;
    struct producer_batch batch;
};

enum { PROPOSED_KEPT_MOST = 4096 };

static struct proposed proposed[PROPOSED_KEPT_MOST]; /* a ring */
static size_t proposed_count;

void check_steps_forget(void)
{
    proposed_count = 0;
}

void __real_producer_state_propose(struct producer_state *state,
                                   const struct producer_batch *batch);
void __wrap_producer_state_propose(struct producer_state *state,
                                   const struct producer_batch *batch);

void __wrap_producer_state_propose(struct producer_state *state,
                                   const struct producer_batch *batch)
{
    const struct partition *partition = partition_of(state);
    const struct sim_node *node = node_current();
    if (partition != NULL) {
        proposed[proposed_count++ % PROPOSED_KEPT_MOST] = (struct proposed){
            partition->group->id, node->id, node->life, partition->number, *batch};
    }
    __real_producer_state_propose(state, batch);
}

static void check_nothing_proposed(struct group *group)
{
    const struct sim_node *node = node_current();
    for (size_t i = 0; i < PROPOSED_KEPT_MOST && i < proposed_count; i++) {
        const struct proposed *known = &proposed[i];
        if (known->group == group->id && known->node == node->id && known->life == node->life) {
            const struct partition *partition = group_log(group, known->partition, false);
            struct producer_answer answer = __real_producer_state_check(
                partition_log_producers(partition->log), &known->batch);
            world_require(answer.verdict != PRODUCER_DUPLICATE_PROPOSED,
                          "group %" PRIu64 ": node %d begins to lead with a batch of producer %"
                          PRId64 " on its way", group->id, node->id, known->batch.producer_id);
        }
    }
}

void __real_in_sync_begin(struct group *group);
void __wrap_in_sync_begin(struct group *group);

/* Who begins to lead has applied everything and proposed nothing. */
void __wrap_in_sync_begin(struct group *group)
{
    check_nothing_proposed(group);
    check_batches_lead(group);
    for (int32_t i = 0; i < group->partition_count; i++) {
        const struct partition *partition = group->partitions[i];
        world_require(partition->next_offset == partition_log_end(partition->log),
                      "group %" PRIu64 ": node %d begins to lead with offset %" PRId64
                      " behind %" PRId64, group->id, node_current()->id, partition->next_offset,
                      partition_log_end(partition->log));
    }
    __real_in_sync_begin(group);
}

/* ---- What is answered ---------------------------------------------------------------------- */

/* The entry of a batch that is applied; 0: the leader has let go of it. */
static uint64_t entry_of(const struct partition *partition, int64_t base_offset)
{
    const struct raft *raft = partition->group->raft;
    struct batch_header header;
    uint64_t index = partition->group->applied_index;
    for (; index > raft_start_index(raft); index--) {
        const struct raft_entry *entry = raft_entry_at(raft, index);
        if (entry->kind == RAFT_ENTRY_DATA &&
            batch_of(slice_view(entry->payload), partition->number, &header) &&
            header.base_offset <= base_offset) {
            return header.base_offset == base_offset ? index : 0;
        }
    }
    return 0;
}

/* A producer is told that its batch is there when as many replicas have it as the topic wants. */
static void check_copies(const struct append *append)
{
    size_t count;
    int32_t voters = 0;
    int32_t copies = 0;
    const struct group *group = append->partition->group;
    const struct raft_member *members = raft_members(group->raft, &count);
    uint64_t index = entry_of(append->partition, append->base_offset);
    for (size_t i = 0; i < count && index > 0; i++) {
        bool votes = (members[i].flags & (RAFT_VOTER | RAFT_OLD_VOTER)) != 0;
        voters += votes ? 1 : 0;
        copies += votes && check_may_have(members[i].id, group->id, index) ? 1 : 0;
    }
    /* A pair has asked for both of its copies, although it has got a third voter since. */
    bool is_of_pair = replication_factor == 2 && index < raft_members_index(group->raft);
    world_require(copies >= append->least_in_sync || copies == voters ||
                      (is_of_pair && copies == 2),
                  "partition %d: offset %" PRId64 " is acknowledged with %d copies, not %d",
                  append->partition->number, append->base_offset, copies, append->least_in_sync);
}

static void (*tell_producer)(struct append *append); /* the same for each */

static void append_answered(struct append *append)
{
    if (append->outcome.state == APPEND_COMMITTED && append->least_in_sync > 1) {
        check_copies(append);
    }
    tell_producer(append);
}

void __real_partition_append(struct partition *partition, struct append *append);
void __wrap_partition_append(struct partition *partition, struct append *append);

void __wrap_partition_append(struct partition *partition, struct append *append)
{
    assert(append->done != append_answered || append->is_admitted); /* it had to wait */
    if (append->is_client && !append->is_imported && !append->is_admitted) {
        tell_producer = append->done;
        append->done = append_answered;
    }
    __real_partition_append(partition, append);
}

/* ---- What is forgotten --------------------------------------------------------------------- */

void __real_journal_mark(struct journal *journal, uint64_t group, uint64_t index);
void __wrap_journal_mark(struct journal *journal, uint64_t group, uint64_t index);

/* The records that the journal lets go are in a file; those of a group that is gone may be gone. */
static void check_kept(const struct data_dir *dir, uint64_t group)
{
    const struct broker *broker = dir->broker;
    struct kept_records kept;
    enum status status =
        kept_records_read(log_dir_groups_path(dir->log_dir), group, &kept);
    bool is_here = replicas_group(broker_shard_of(broker, group)->replicas, group) != NULL;
    world_require(status != STATUS_NOT_FOUND || !is_here, "group %" PRIu64 ": the journal of node "
                  "%d forgets what was not set aside", group, node_current()->id);
    kept_records_free(&kept);
}

/* The journal may forget what a checkpoint vouches for, and what was set aside. */
void __wrap_journal_mark(struct journal *journal, uint64_t group, uint64_t index)
{
    const struct data_dir *dir = node_current()->broker->dirs;
    while (dir->journal != journal) {
        dir++;
    }
    struct checkpoint checkpoint;
    if (index == BOOT_ALL_KEPT) {
        check_kept(dir, group);
        __real_journal_mark(journal, group, index);
        return;
    }
    enum status status =
        checkpoint_store_read(log_dir_checkpoints(dir->log_dir), group, &checkpoint);
    world_require(status != STATUS_OK || checkpoint.index >= index,
                  "group %" PRIu64 ": the journal of node %d forgets up to entry %" PRIu64
                  ", but the checkpoint is of entry %" PRIu64, group, node_current()->id, index,
                  checkpoint.index);
    world_require(status != STATUS_NOT_FOUND, "group %" PRIu64 ": the journal of node %d forgets "
                  "up to entry %" PRIu64 " without a checkpoint", group, node_current()->id, index);
    checkpoint_free(&checkpoint);
    __real_journal_mark(journal, group, index);
}

/* A directory that was lost counts as complete when what each group had to get is on the disk. */
static void check_caught_up(const struct group *group)
{
    bool is_new = group->topic == NULL && raft_last_index(group->raft) == 0; /* so is the cluster */
    bool is_told = check_losses_ended_here(group->id) && group->recovery.catch_up_to != UINT64_MAX;
    if (is_new || !is_told) {
        /* The journal remembers a sole replica that waits for an operator. */
        bool waits =
            group->topic != NULL && group->members.count == 0 && group->recovery.is_recorded;
        world_require(is_new || waits || group->recovery.loss == NULL,
                      "node %d counts as complete before group %" PRIu64 " has caught up",
                      node_current()->id, group->id);
        return;
    }
    uint64_t wanted = group->recovery.catch_up_to < group->applied_index
                          ? group->recovery.catch_up_to
                          : group->applied_index;
    world_require(raft_durable_index(group->raft) >= wanted,
                  "node %d counts as complete before entry %" PRIu64 " of group %" PRIu64
                  " is on its disk", node_current()->id, wanted, group->id);
}

enum status __real_log_dir_complete(struct log_dir *dir);
enum status __wrap_log_dir_complete(struct log_dir *dir);

/* A replica that is reassigned here recovers at every start, whatever its directory says. So one
 * may open between the decision and its write. */
static void check_all_caught_up(bool allows_newcomers)
{
    const struct broker *broker = node_current()->broker;
    for (int i = 0; i < broker->shard_count; i++) {
        const struct group *group = broker->shards[i].replicas->groups;
        for (; group != NULL; group = group->by_id.next) {
            const struct partition_group *place = group_place(group);
            bool is_newcomer = place != NULL && partition_group_moves(place) &&
                               !partition_group_was_on(place, broker->node_id);
            if (!is_newcomer || !allows_newcomers) {
                check_caught_up(group);
            }
        }
    }
}

void check_steps_submitted(const struct log_job *job)
{
    const struct metadata_log *log = node_current()->broker->metadata;
    if (log != NULL && job == &log->completion) {
        check_all_caught_up(false);
    }
}

enum status __wrap_log_dir_complete(struct log_dir *dir)
{
    const struct broker *broker = node_current()->broker;
    assert(broker->log_dir == dir);
    check_all_caught_up(broker->metadata->is_completing);
    return __real_log_dir_complete(dir);
}

/* ---- What is taken over -------------------------------------------------------------------- */

static struct view name_of(const struct image_change *change)
{
    return change->before != NULL ? change->before->name : change->after->name;
}

void __real_replicas_change(struct replicas *replicas, const struct image_changes *changes);
void __wrap_replicas_change(struct replicas *replicas, const struct image_changes *changes);

/* What happened to a topic is one change. */
void __wrap_replicas_change(struct replicas *replicas, const struct image_changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        for (size_t k = 0; k < i; k++) {
            struct view name = name_of(&changes->items[i]);
            world_require(!view_equal(name, name_of(&changes->items[k])),
                          "node %d changes topic %.*s twice at once", node_current()->id,
                          (int)name.length, (const char *)name.data);
        }
    }
    __real_replicas_change(replicas, changes);
}

void __real_controller_end_move(const struct controller *controller, struct uuid topic_id,
                                uint64_t group, int32_t move, struct record_list *records);
void __wrap_controller_end_move(const struct controller *controller, struct uuid topic_id,
                                uint64_t group, int32_t move, struct record_list *records);

/* Who says that a move is over, and is late, does not end the one that took its place. */
void __wrap_controller_end_move(const struct controller *controller, struct uuid topic_id,
                                uint64_t group, int32_t move, struct record_list *records)
{
    size_t before = records->count;
    __real_controller_end_move(controller, topic_id, group, move, records);
    const struct topic_image *topic = image_topic_by_id(controller->image, topic_id);
    for (uint32_t i = 0; topic != NULL && i < topic->group_count; i++) {
        world_require(topic->groups[i].id != group || records->count == before ||
                          partition_group_move(&topic->groups[i]) == move,
                      "group %" PRIu64 ": the end of move %d ends move %d", group, move,
                      partition_group_move(&topic->groups[i]));
    }
}
