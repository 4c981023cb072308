/* Who lost its part of a group believes only a leader that was confirmed since, and votes when it
 * has made up for the loss, whatever happens to its process meanwhile (the linker wraps the
 * functions). What is held back, and since when, is seen in what the journals are given. */
#include <inttypes.h>
#include <string.h>

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/replica/startup.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/checks/check_removals.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

/* A majority said that this leader still was one. */
struct confirmed {
    uint64_t group;
    uint64_t term;
    uint64_t at_ns;
};

/* A group that a node lost its part of, until it has made up for that. */
struct loss {
    uint64_t group;
    int32_t node;
    bool is_written;             /* in the journal: it listens to somebody */
    bool is_over;
    unsigned over_in;            /* life of the node; 0: it was given up */
    uint64_t since_ns;
    uint64_t earlier_since_ns;   /* of the last loss before it, after which the node has listened */
};

/* A move of a group, in the order in which the metadata had them. */
struct move {
    uint64_t group;
    int32_t number;
    bool is_over;                /* the group stayed then; else another move came in its place */
};

/* The latest move of a group that a process has taken over; 0: none. */
struct known_move {
    uint64_t group;
    int32_t node;
    unsigned life;
    size_t order;
};

static struct growing moves = {.item_bytes = sizeof(struct move)};
static struct growing known_moves = {.item_bytes = sizeof(struct known_move)};
static struct growing confirmed = {.item_bytes = sizeof(struct confirmed)};
static struct growing losses = {.item_bytes = sizeof(struct loss)};
static bool has_registered[NODES_MAX + 1]; /* while its disk is absent */

void check_losses_forget(void)
{
    memset(has_registered, 0, sizeof has_registered);
    growing_forget(&moves);
    growing_forget(&known_moves);
    growing_forget(&confirmed);
    growing_forget(&losses);
}

/* The latest one; null: there was none. */
static struct loss *loss_of(int32_t node, uint64_t group)
{
    for (size_t i = 0; i < losses.count; i++) {
        struct loss *loss = growing_at(&losses, i);
        if (loss->group == group && loss->node == node) {
            return loss;
        }
    }
    return NULL;
}

static void note_loss(int32_t node, uint64_t group)
{
    struct loss *loss = loss_of(node, group);
    uint64_t earlier =
        loss == NULL ? 0 : loss->is_written ? loss->since_ns : loss->earlier_since_ns;
    loss = loss == NULL ? growing_add(&losses) : loss;
    *loss = (struct loss){
        .group = group, .node = node, .since_ns = world.now_ns, .earlier_since_ns = earlier};
}

static void end_loss(int32_t node, uint64_t group)
{
    struct loss *loss = loss_of(node, group);
    if (loss != NULL) {
        loss->is_over = true;
    }
}

bool check_losses_ended_here(uint64_t group)
{
    const struct sim_node *node = node_current();
    const struct loss *loss = loss_of(node->id, group);
    return loss != NULL && loss->is_over && loss->over_in == node->life;
}

/* Spilled records that return to the journal carry the state of a recovery in progress. */
static bool continues_loss(const struct journal_record *record)
{
    const struct loss *loss = loss_of(node_current()->id, record->group);
    return loss != NULL && !loss->is_over && record->tag % (1U << BOOT_TURN_SHIFT) == BOOT_TOLD;
}

void check_losses_submitted(const struct journal_op *op)
{
    for (size_t i = 0; i < op->record_count; i++) {
        const struct journal_record *record = &op->records[i];
        if (record->kind == JOURNAL_ANEW && !continues_loss(record)) {
            note_loss(node_current()->id, record->group);
        } else if (record->kind == JOURNAL_FORGET) {
            end_loss(node_current()->id, record->group);
        }
    }
}

void check_losses_disk_lost(int32_t node)
{
    for (size_t i = 0; i < losses.count; i++) {
        struct loss *loss = growing_at(&losses, i);
        loss->is_over = loss->is_over || loss->node == node;
    }
}

void check_losses_disk_back(int32_t node)
{
    check_losses_disk_lost(node);
    has_registered[node] = false;
    for (size_t i = 0; i < losses.count; i++) {
        struct loss *loss = growing_at(&losses, i);
        if (loss->node == node && !loss->is_written) {
            loss->since_ns = loss->earlier_since_ns;
        }
    }
}

void check_losses_vote(const struct group *group, const struct raft_message *message)
{
    const struct loss *loss = loss_of(message->from, group->id);
    bool is_answer = message->kind == RAFT_VOTE_REPLY || message->kind == RAFT_PRE_VOTE_REPLY;
    bool is_vote = message->kind == RAFT_VOTE || message->kind == RAFT_PRE_VOTE ||
                   (is_answer && message->accepted && !message->forgot);
    world_require(!is_vote || loss == NULL || !loss->is_written || loss->is_over,
                  "group %" PRIu64 ": node %d, which lost its part and has not made up for it, "
                  "votes in term %" PRIu64, group->id, message->from, message->term);
}

/* The place of the group's move among all, from 1. */
static size_t order_of(const struct group *group)
{
    for (size_t i = 0; i < moves.count; i++) {
        const struct move *move = growing_at(&moves, i);
        if (move->group == group->id && move->number == group->move.id) {
            return i + 1;
        }
    }
    struct move *move = growing_add(&moves);
    *move = (struct move){.group = group->id, .number = group->move.id};
    return moves.count;
}

static struct known_move *known_move_of(const struct sim_node *node, uint64_t group)
{
    struct known_move *known;
    for (size_t i = 0; i < known_moves.count; i++) {
        known = growing_at(&known_moves, i);
        if (known->group == group && known->node == node->id && known->life == node->life) {
            return known;
        }
    }
    known = growing_add(&known_moves);
    *known = (struct known_move){.group = group, .node = node->id, .life = node->life};
    return known;
}

void __real_group_move_note(struct group *group);
void __wrap_group_move_note(struct group *group);

void __wrap_group_move_note(struct group *group)
{
    __real_group_move_note(group);
    check_removals_assigned(group);
    struct known_move *known = known_move_of(node_current(), group->id);
    if (group->move.id != 0) {
        known->order = order_of(group);
    } else if (known->order > 0) {
        struct move *move = growing_at(&moves, known->order - 1);
        move->is_over = true;
    }
}

/* The first move since the group stayed for the last time. */
static size_t first_move_of(const struct group *group)
{
    size_t first = order_of(group);
    size_t at = first - 1;
    while (at > 0) {
        const struct move *before = growing_at(&moves, --at);
        if (before->group == group->id && before->is_over) {
            return first;
        }
        first = before->group == group->id ? at + 1 : first;
    }
    return first;
}

/* Whether the node has the group from an earlier stay: of what moved it since it knows nothing. */
static bool is_of_before(const struct sim_node *node, const struct group *group)
{
    const struct broker *broker = node->broker;
    const struct replicas *replicas =
        broker == NULL ? NULL : broker_shard_of(broker, group->id)->replicas;
    return group->move.id != 0 && replicas != NULL && replicas_group(replicas, group->id) != NULL &&
           !partition_group_was_on(group_place(group), node->id) &&
           known_move_of(node, group->id)->order < first_move_of(group);
}

void check_losses_voter(const struct group *group, int32_t voter)
{
    struct raft_peer_info peer;
    bool is_peer = raft_peer_info(group->raft, voter, &peer);
    world_require(!is_peer || !peer.withdrawn,
                  "group %" PRIu64 ": node %d is made a voter and may not vote", group->id, voter);
    world_require(!is_of_before(node_find(voter), group), "group %" PRIu64 ": node %d is made a "
                  "voter by what it has of an earlier stay", group->id, voter);
}

static struct confirmed *confirmed_of(uint64_t group, uint64_t term)
{
    struct confirmed *found;
    for (size_t i = 0; i < confirmed.count; i++) {
        found = growing_at(&confirmed, i);
        if (found->group == group && found->term == term) {
            return found;
        }
    }
    found = growing_add(&confirmed);
    *found = (struct confirmed){.group = group, .term = term};
    return found;
}

void __real_confirms_ready(struct group *group, uint64_t round, uint64_t index);
void __wrap_confirms_ready(struct group *group, uint64_t round, uint64_t index);

void __wrap_confirms_ready(struct group *group, uint64_t round, uint64_t index)
{
    struct confirmed *latest = confirmed_of(group->id, raft_term(group->raft));
    latest->at_ns = world.now_ns;
    __real_confirms_ready(group, round, index);
}

void __real_group_confirm(struct group *group, struct confirm *confirm);
void __wrap_group_confirm(struct group *group, struct confirm *confirm);

/* After an unclean election the leader is the only member for a moment, and needs no round. */
void __wrap_group_confirm(struct group *group, struct confirm *confirm)
{
    if (group->leads && !group_is_replicated(group)) {
        confirmed_of(group->id, raft_term(group->raft))->at_ns = world.now_ns;
    }
    __real_group_confirm(group, confirm);
}

/* That leader, or one before it: since the node lost its part. */
static bool was_confirmed(uint64_t group, uint64_t term)
{
    const struct loss *loss = loss_of(node_current()->id, group);
    bool was = false;
    for (size_t i = 0; i < confirmed.count && loss != NULL && !was; i++) {
        const struct confirmed *one = growing_at(&confirmed, i);
        was = one->group == group && one->term <= term && one->at_ns >= loss->since_ns;
    }
    return was;
}

/* Whether the group moves here from others. */
static bool comes_by_move(const struct group *group)
{
    int32_t count = 0;
    bool was_here = false;
    const struct partition_group *place = group_place(group);
    const int32_t *original = place == NULL ? NULL : partition_group_original(place, &count);
    for (int32_t i = 0; i < count; i++) {
        was_here = was_here || original[i] == node_current()->id;
    }
    return place != NULL && !was_here && partition_group_has(place, node_current()->id);
}

/* Only a registration tells a disk that returns that its node has made promises without it. */
static void check_registered(const struct group *group, bool passes)
{
    const struct sim_node *node = node_current();
    if (node->absent_disk != NULL && !node->is_disk_copied) {
        has_registered[node->id] |= group->shard->metadata->cluster->is_registered;
        world_require(!passes || group->topic == NULL || has_registered[node->id],
                      "group %" PRIu64 ": node %d takes a Raft message on another disk before it "
                      "has registered", group->id, node->id);
    }
}

bool __real_group_loss_lets_pass(struct group *group, const struct raft_message *message);
bool __wrap_group_loss_lets_pass(struct group *group, const struct raft_message *message);

/* It listens to a leader that was confirmed since, and to none before that one; and so does who may
 * have been a replica before. */
bool __wrap_group_loss_lets_pass(struct group *group, const struct raft_message *message)
{
    bool passes = __real_group_loss_lets_pass(group, message);
    check_registered(group, passes);
    struct loss *loss = loss_of(node_current()->id, group->id);
    if (passes && loss != NULL && group->recovery.loss != NULL) {
        loss->is_written = true;
    }
    bool is_leaders = message->kind == RAFT_APPEND || message->kind == RAFT_HEARTBEAT;
    bool is_fresh = raft_last_index(group->raft) == 0 && raft_term(group->raft) == 0;
    bool is_wary = group->recovery.loss != NULL || (is_fresh && comes_by_move(group));
    world_require(!passes || !is_leaders || !is_wary || was_confirmed(group->id, message->term),
                  "group %" PRIu64 ": node %d, which lost its part, believes node %d in term %"
                  PRIu64, group->id, node_current()->id, message->from, message->term);
    return passes;
}

bool __real_group_loss_is_over(struct group *group);
bool __wrap_group_loss_is_over(struct group *group);

/* With a broken one the next start would lose what is promised from now on. */
static void check_checkpoint(const struct group *group)
{
    struct checkpoint checkpoint;
    struct checkpoint_store *store = log_dir_checkpoints(group->dir->data->log_dir);
    enum status status = checkpoint_store_read(store, group->id, &checkpoint);
    checkpoint_free(&checkpoint);
    world_require(status != STATUS_CORRUPT, "group %" PRIu64 ": node %d votes again with a broken "
                  "checkpoint", group->id, node_current()->id);
}

/* And it votes again only in a term that is not before that leader's, and with what that one had on
 * its disk. */
bool __wrap_group_loss_is_over(struct group *group)
{
    bool is_over = __real_group_loss_is_over(group);
    /* The ISR has it from now on, and another replica may give up its copy for that. */
    world_require(!is_over || raft_is_saved(group->raft), "group %" PRIu64 ": node %d returns to "
                  "the ISR, but a restart would undo that", group->id, node_current()->id);
    world_require(!is_over || was_confirmed(group->id, raft_term(group->raft)),
                  "group %" PRIu64 ": node %d, which lost its part, votes again in term %" PRIu64
                  ", before that of every leader it may believe", group->id, node_current()->id,
                  raft_term(group->raft));
    world_require(!is_over || raft_durable_index(group->raft) >= group->recovery.catch_up_to,
                  "group %" PRIu64
                  ": node %d, which lost its part, votes again before entry %" PRIu64
                  " is on its disk",
                  group->id, node_current()->id, group->recovery.catch_up_to);
    if (is_over) {
        check_checkpoint(group);
    }
    struct loss *loss = loss_of(node_current()->id, group->id);
    if (is_over && loss != NULL) {
        loss->is_over = true;
        loss->over_in = node_current()->life;
    }
    return is_over;
}

void __real_group_loss_none(struct group *group);
void __wrap_group_loss_none(struct group *group);

/* Nothing is known to anybody in a new cluster. */
void __wrap_group_loss_none(struct group *group)
{
    end_loss(node_current()->id, group->id);
    __real_group_loss_none(group);
}
