/* Happy path: nothing is lost and nothing here does anything. Else the group is marked at its
 * opening, who claims to lead is asked, its answer sets the goal, and the log reaches it. A
 * question that fails is asked again at the next message. Nobody comes to be a leader when a
 * majority has lost its part; the log says what is waited for. */
#include "broker/replica/recovery/group_loss.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/recovery/ask_leader.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/recovery/orphans.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/group_members.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/peer/peers.h"
#include "io/problems.h"
#include "messages/errors.h"
#include "messages/peer.h"
#include "raft/members.h"
#include "storage/dirs/dir_table.h"
#include "storage/log_dir.h"

enum { ASK_MS = 1000, REPORT_MS = 500 };

/* While what was lost is not made up for. */
struct group_loss {
    struct group *group;
    struct peer_call call;
    uint64_t next_ask_ms;        /* of group_loss_tick; 0 before the first tick */
    bool is_asking;
    bool is_counted;             /* in groups_catching_up */
    bool is_marked;              /* in the journal, on the disk */
    bool keeps_entries;          /* those of an older disk's journal, which may be the only copy */
    bool lacks_checkpoint;       /* one that can be used is written first: with the broken one the
                                  * next start would lose all that is promised from now on */
    uint64_t term;               /* not below that of the leader that was confirmed; 0: none yet */
};

static uint32_t count_voters(const struct group *group)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < group->members.count; i++) {
        count += (group->members.items[i].flags & (RAFT_VOTER | RAFT_OLD_VOTER)) != 0;
    }
    return count;
}

/* A single voter has no peer to make up for it. */
static bool has_several_voters(const struct group *group, const struct group_start *start)
{
    uint32_t count = count_voters(group);
    /* The checkpoint may be from a time before the others had joined, or after they had left. */
    if (group->id == METADATA_GROUP_ID) {
        return count > 1 || (start->latest != NULL ? start->latest_count : start->member_count) > 1;
    }
    /* The target of a reassignment may be voters already. */
    return count > 1 || (group_place(group) != NULL && group_place(group)->replica_count > 1);
}

/* Those of the journal's last change, or else of the checkpoint. Returns their number. */
static size_t latest_members(const struct group *group, const struct journal_boot *boot,
                             struct raft_member members[RAFT_MEMBERS_MAX])
{
    size_t count;
    for (size_t i = boot->count; i-- > 0;) {
        const struct journal_record *record = &boot->records[i];
        if (record->kind == JOURNAL_ENTRY && record->entry_kind == RAFT_ENTRY_CONFIGURATION &&
            record->index > group->members.index &&
            raft_members_decode(slice_view(record->payload), members, RAFT_MEMBERS_MAX, &count) ==
                STATUS_OK) {
            return count;
        }
    }
    members[0] = (struct raft_member){.id = group->shard->broker->node_id, .flags = RAFT_VOTER};
    for (uint32_t i = 0; i < group->members.count; i++) {
        members[i] = group->members.items[i];
    }
    return group->members.count > 0 ? group->members.count : 1;
}

/* Whether it would elect itself without asking a replica that a reassignment has added. During
 * one, the members differ from the replicas anyway, and the others may have nothing. */
static bool overlooks_replica(const struct group *group, const struct journal_boot *boot)
{
    const struct partition_group *place = group_place(group);
    if (place == NULL || partition_group_moves(place)) {
        return false;
    }
    struct raft_member members[RAFT_MEMBERS_MAX];
    size_t count = latest_members(group, boot, members);
    int32_t self = group->shard->broker->node_id;
    bool is_sole = true;
    bool overlooks = false;
    for (size_t i = 0; i < count; i++) {
        is_sole = is_sole && (members[i].id == self) == (members[i].flags != RAFT_LEARNER);
    }
    for (int32_t i = 0; i < place->replica_count; i++) {
        overlooks = overlooks || raft_members_flags(members, count, place->replicas[i]) == 0;
    }
    return is_sole && overlooks;
}

static bool is_rebuilt(const struct group *group)
{
    struct dir_entry entry;
    return dir_table_get(group->shard->broker->dir_table, group->id, &entry) && entry.is_rebuilt;
}

/* A directory stays incomplete across crashes until all of its groups have been opened and have
 * caught up; a journal alone that was removed shows by holding nothing. */
static bool has_lost(const struct group *group)
{
    const struct broker *broker = group->shard->broker;
    const struct boot *first = broker->dirs[METADATA_DIR].boot;
    const struct data_dir *dir = group->dir->data;
    return log_dir_is_incomplete(broker->log_dir) || first->groups == NULL || first->all_damaged ||
           dir->has_lost_journal || dir->boot->all_damaged || is_rebuilt(group);
}

/* Checkpoints without a journal are a lost journal, unless a takeover has written them. */
static bool is_taken_over(const struct group *group, const struct checkpoint *checkpoint)
{
    const struct data_dir *first = &group->shard->broker->dirs[METADATA_DIR];
    return checkpoint->index > 0 && first->boot->groups == NULL && !first->boot->all_damaged &&
           !first->has_lost_journal && !group->dir->data->has_lost_journal;
}

bool group_loss_is_total(struct group *group, const struct group_start *start)
{
    if (start->boot != NULL || !is_rebuilt(group)) {
        return false;
    }
    group_members_begin(group, start, &(struct checkpoint){.group = group->id});
    return group->members.count == 0;
}

/* Whoever finds the voters by asking does so in a cluster that is not new: the only voter can only
 * have lost what it had, and nobody else may say what that was. */
static bool is_only_voter(const struct group *group)
{
    const struct broker *broker = group->shard->broker;
    bool is_alone = group->topic == NULL && broker->changes_voters && broker->voter_count == 1 &&
                    broker->voters[0].node_id == broker->node_id;
    bool has_nothing = !atomic_load(&broker->keeps_metadata);
    if (is_alone && has_nothing && log_dir_is_incomplete(broker->log_dir)) {
        log_error("replica", "This node was the only voter of the controller quorum, and its data "
                  "directory is empty. No active controller can be elected until the old directory "
                  "is restored, or ottla recover rebuilds the quorum from a broker's log.");
        return true;
    }
    /* It would reuse Raft indexes that the brokers have. */
    if (group->topic == NULL && broker->in_cluster && group->dir->data->has_lost_journal) {
        log_error(
            "replica",
            "This node is the only voter of the controller quorum, and has lost "
            "its journal. No active controller can be elected until ottla recover rebuilds "
            "the quorum from the newest log (docs/guide/lost-data.md, When most disks are lost).");
        return true;
    }
    return false;
}

static bool has_logs(const struct group *group, const struct checkpoint *checkpoint)
{
    bool has = checkpoint->index > 0;
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            has = has || at->log == NULL || partition_log_end(at->log) > 0;
        }
    }
    return has;
}

/* Whether a sole replica's records may be on a disk that is only not mounted. A lost journal leaves
 * the logs in place, so a partition without a log had none. */
static bool lacks_its_disk(const struct group *group, const struct checkpoint *checkpoint)
{
    const struct broker *broker = group->shard->broker;
    return group->topic != NULL && broker->in_cluster && !group->dir->data->has_lost_journal &&
           !has_logs(group, checkpoint) &&
           !config_bool(broker->config, CONFIG_OTTLA_LOG_DIR_EPHEMERAL);
}

/* Only what others have too can come again from them. */
static bool has_others(const struct group *group, const struct group_start *start)
{
    const struct partition_group *place = group_place(group);
    bool has = group->members.count > 0 || (place != NULL && partition_group_moves(place));
    for (size_t i = 0; i < start->latest_count; i++) {
        has = has || start->latest[i].id != group->shard->broker->node_id;
    }
    return has;
}

/* Who votes by what was heard last: the first ones may be a single one, which would lead alone. */
static enum status begin_with_latest(struct group *group, const struct group_start *start)
{
    enum status status = STATUS_OK;
    if (start->begin_with_latest != NULL) {
        status = start->begin_with_latest(start->machine_state);
        group_members_set(group, start->latest, start->latest_count, 0);
    }
    /* A sole replica with a pending reassignment waits for a leader, as after a lost journal. */
    bool waits = group->topic != NULL && has_several_voters(group, start);
    return status == STATUS_OK && group->members.count == 0 && !waits ? STATUS_CORRUPT : status;
}

bool group_loss_of_checkpoint(struct group *group, const struct group_start *start,
                              enum status status, enum status *failure)
{
    struct journal_boot *boot = start->boot;
    assert(group->raft == NULL && group->recovery.loss == NULL);
    if (start->is_discarded) {
        if (status == STATUS_NOT_FOUND && start->begin_with_latest != NULL) {
            *failure = begin_with_latest(group, start);
        }
        return true;
    }
    bool is_broken = status == STATUS_CORRUPT;
    bool has_lost_voters = start->latest_count > 1 && group->dir->data->has_lost_journal;
    bool is_missing = status == STATUS_NOT_FOUND && (boot_lacks_entries(boot) || has_lost_voters);
    if ((!is_broken && !is_missing) || (boot != NULL && boot->damaged)) {
        return false;
    }
    if (boot_is_whole(boot) || !has_others(group, start)) {
        log_warn("replica", "The checkpoint of %s is unusable (%s); scanning the logs instead. "
                 "Records that DeleteRecords has removed may be readable again.",
                 GROUP_LABEL(group), status_text(status));
        if (boot != NULL && boot->mark == 0 && boot->count > 0 && boot->records[0].index > 1) {
            boot->mark = boot->records[0].index - 1; /* it was dropped with its journal file */
        }
        return false;
    }
    *failure = begin_with_latest(group, start);
    if (*failure == STATUS_OK && group->topic != NULL && group->members.count == 0) {
        /* A sole replica with a pending reassignment: the others may not have these batches. */
        *failure = orphans_keep_batches(group->dir->data, boot, GROUP_LABEL(group));
    }
    if (*failure != STATUS_OK) {
        return false;
    }
    log_warn("replica", "The checkpoint of %s is unusable (%s); recovering from the leader.",
             GROUP_LABEL(group), status_text(status));
    return true;
}

/* Whether the group moves here from others. It may have been here before. */
static bool is_newcomer(const struct group *group)
{
    const struct partition_group *place = group_place(group);
    int32_t count = 0;
    if (place == NULL || !partition_group_moves(place)) {
        return false;
    }
    const int32_t *original = partition_group_original(place, &count);
    assert(place->id == group->id && count > 0);
    bool was_here = false;
    for (int32_t i = 0; i < count; i++) {
        was_here = was_here || original[i] == group->shard->broker->node_id;
    }
    return !was_here;
}

bool group_loss_was_removed(const struct group *group, const struct group_start *start)
{
    return start->boot == NULL && !start->is_discarded && is_newcomer(group) && !has_lost(group);
}

static void hold(struct group *group)
{
    struct group_loss *loss = memory_new_zero(1, sizeof *loss);
    assert(group->recovery.loss == NULL);
    loss->group = group;
    loss->is_counted = true;
    group->recovery.loss = loss;
    atomic_fetch_add(&group->shard->broker->groups_catching_up, 1);
}

/* A sole replica may wait for the operator for long, and the journal now says so. It must not keep
 * the directory incomplete, or the next start would take new topics for lost ones. */
static void note_marked(struct group *group)
{
    struct group_loss *loss = group->recovery.loss;
    loss->is_marked = true;
    if (loss->is_counted && group->topic != NULL && group->members.count == 0) {
        loss->is_counted = false;
        atomic_fetch_sub(&group->shard->broker->groups_catching_up, 1);
    }
}

/* As it was when the process before this one ended. An older disk must confirm a leader again. */
static void hold_again(struct group *group, const struct journal_boot *boot, bool is_older)
{
    hold(group);
    note_marked(group);
    group->recovery.is_recorded = true;
    if (boot->loss == BOOT_TOLD && !is_older) {
        group->recovery.loss->term = boot->vote_term;
        group->recovery.catch_up_to = boot->catch_up_to;
    }
}

/* It may have acknowledged entries on another disk, so its vote proves nothing about those. */
static bool is_on_older_disk(const struct group *group, const struct group_start *start)
{
    return start->existed && !start->is_moved && group->shard->broker->has_older_disk &&
           group->topic != NULL;
}

void group_loss_begin(struct group *group, const struct group_start *start,
                      const struct checkpoint *checkpoint, const struct journal_boot *boot,
                      bool checkpoint_is_lost)
{
    group->recovery.catch_up_to = UINT64_MAX;
    bool is_older = is_on_older_disk(group, start);
    if (boot != NULL && boot->loss != BOOT_NOTHING_LOST) {
        hold_again(group, boot, is_older);
        return;
    }
    if (boot != NULL && !(is_older && overlooks_replica(group, boot))) {
        if (is_older) {
            lost_tail_suspect(group);
        } else if (group->topic == NULL) {
            group->recovery.unchecked_offset = (int64_t)(boot->catch_up_to & INT64_MAX);
        }
        return; /* what it promised is there, or it has made up for what was lost */
    }
    bool has_nothing = checkpoint_is_lost || is_older || (start->existed && has_lost(group));
    bool is_shared = has_nothing && has_several_voters(group, start);
    bool is_lost = is_shared || (has_nothing && lacks_its_disk(group, checkpoint)) ||
                   (start->existed && is_only_voter(group));
    if (!is_lost && (!is_newcomer(group) || planted(PLANT_NEWCOMER_BELIEVES))) {
        if (checkpoint_is_lost) {
            journal_forget(group->dir->journal, group->id);
        }
        if (checkpoint_is_lost || (has_nothing && !is_taken_over(group, checkpoint))) {
            lost_tail_suspect(group);
        }
        return;
    }
    hold(group);
    group->recovery.loss->keeps_entries = boot != NULL;
    bool keeps_log = is_lost && !is_shared && group->dir->data->has_lost_journal;
    group->recovery.loss->lacks_checkpoint =
        keeps_log || (checkpoint_is_lost && !planted(PLANT_BROKEN_LEFT));
    if (is_shared && group->topic != NULL &&
        replicas_may_log(group->shard->replicas, REPLICAS_LOG_LOSS)) {
        log_warn("replica", "No local data for %s, and possibly other partitions; recovering from "
                 "the leader, not voting until caught up.", GROUP_LABEL(group));
    }
}

static void marked(void *context, enum status status)
{
    struct group *group = context;
    if (status != STATUS_OK || group->recovery.loss == NULL) {
        return;
    }
    note_marked(group);
    if (group->recovery.loss->lacks_checkpoint) {
        group_checkpoint(group);
    }
}

bool group_loss_lets_checkpoint(const struct group *group)
{
    bool is_file_old = group->topic == NULL && group->shard->broker->stored_voter_count == 1 &&
                       count_voters(group) > 1;
    return (group->recovery.loss == NULL || group->recovery.loss->is_marked) && !is_file_old;
}

void group_loss_checkpointed(struct group *group)
{
    if (group->recovery.loss != NULL) {
        assert(group->recovery.loss->is_marked);
        group->recovery.loss->lacks_checkpoint = false;
    }
    if (group->recovery.awaits_checkpoint) {
        group->recovery.awaits_checkpoint = false;
        group_lead_when_ready(group);
    }
}

void group_loss_record(struct group *group)
{
    if (group->recovery.loss != NULL && !group->recovery.loss->is_marked) {
        bool is_anew = !group->recovery.loss->keeps_entries;
        assert(raft_role(group->raft) == RAFT_FOLLOWER);
        assert(!is_anew || !group->recovery.is_recorded);
        group_journal_save_loss(group, is_anew, marked, group);
    } else if (group->dir->data->boot->all_damaged && group_is_online(group) &&
               group->recovery.loss == NULL && raft_last_index(group->raft) == 0) {
        /* The corrupt frame stays, and the next start must not count it against a new replica. */
        group_journal_save_loss(group, true, NULL, NULL);
    }
}

static void check_stored(void *context, enum status status)
{
    struct broker *broker = context;
    if (status != STATUS_OK) {
        atomic_store(&broker->has_unchecked_replica, true);
    }
    atomic_fetch_sub(&broker->unstored_checks, 1);
}

void group_loss_store_check(struct group *group, const struct group_start *start)
{
    if (is_on_older_disk(group, start) && group_is_online(group)) {
        atomic_fetch_add(&group->shard->broker->unstored_checks, 1);
        group_journal_save_loss(group, false, check_stored, group->shard->broker);
    }
}

void group_loss_end_checks(struct group *metadata)
{
    const struct broker *broker = metadata->shard->broker;
    if (!broker->has_older_disk ||
        (atomic_load(&broker->unstored_checks) == 0 &&
         !atomic_load(&broker->has_unchecked_replica))) {
        group_loss_store_unchecked(metadata, 0);
    }
}

int64_t group_loss_unchecked_offset(const struct group *metadata)
{
    return metadata->recovery.unchecked_offset;
}

void group_loss_store_unchecked(struct group *metadata, int64_t offset)
{
    if (metadata->recovery.unchecked_offset != offset && group_may_write(metadata)) {
        metadata->recovery.unchecked_offset = offset;
        group_journal_save_loss(metadata, false, NULL, NULL);
    }
}

void group_loss_fill(struct group *group, struct journal_record *vote)
{
    const struct group_loss *loss = group->recovery.loss;
    group->recovery.is_recorded = loss != NULL;
    vote->index = (uint64_t)group->recovery.unchecked_offset;
    if (loss == NULL || planted(PLANT_LOSS_NOT_KEPT)) {
        return;
    }
    bool is_told = loss->term > 0 && vote->term >= loss->term;
    assert(!is_told || group->recovery.catch_up_to != UINT64_MAX);
    vote->tag = is_told ? BOOT_TOLD : BOOT_LOST;
    vote->index = is_told ? group->recovery.catch_up_to : 0;
}

static void answered(struct peer_call *call, enum status status, struct slice body)
{
    struct group_loss *loss = container_of(call, struct group_loss, call);
    struct peer_confirm_response response;
    assert(loss->is_asking && loss->is_marked);
    loss->is_asking = false;
    if (!ask_leader_response(call, status, body, &response) || response.error_code != KAFKA_NONE ||
        response.term <= 0 || response.last_index < 0 ||
        (uint64_t)response.term <= loss->term || response.term < grants_latest(loss->group).term) {
        return;
    }
    loss->term = (uint64_t)response.term;
    loss->group->recovery.catch_up_to = (uint64_t)response.last_index;
    if (raft_term(loss->group->raft) >= loss->term) {
        group_journal_save_loss(loss->group, false, NULL, NULL);
    }
}

static void ask(struct group_loss *loss, int32_t leader)
{
    assert(!loss->is_asking && leader != loss->group->shard->broker->node_id);
    loss->is_asking = true;
    loss->call = (struct peer_call){.node = leader, .timeout_ms = ASK_MS, .done = answered};
    ask_leader(loss->group, &loss->call);
}

static bool may_ask(const struct group_loss *loss)
{
    return loss->is_marked && !loss->lacks_checkpoint && !loss->is_asking &&
           !group_loss_awaits_registration(loss->group);
}

void group_loss_tick(struct group *group, uint64_t now_ms)
{
    struct group_loss *loss = group->recovery.loss;
    if (loss == NULL || loss->term > 0 || now_ms < loss->next_ask_ms) {
        return;
    }
    int32_t leader = group_other_leader(group);
    bool has_waited = loss->next_ask_ms > 0;
    loss->next_ask_ms = now_ms + ASK_MS;
    if (has_waited && may_ask(loss) && group->topic != NULL && leader >= 0) {
        ask(loss, leader);
    }
}

static bool is_leaders(const struct raft_message *message)
{
    return message->kind == RAFT_APPEND || message->kind == RAFT_HEARTBEAT;
}

/* The answer says what it is worth (raft_config). */
static bool asks_for_vote(const struct raft_message *message)
{
    return message->kind == RAFT_PRE_VOTE || message->kind == RAFT_VOTE;
}

bool group_loss_awaits_registration(const struct group *group)
{
    const struct shard *shard = group->shard;
    const struct broker *broker = shard->broker;
    return group->topic != NULL && !shard->metadata->cluster->is_registered &&
           !shard->replicas->is_struck_off && broker->in_cluster &&
           (broker->has_older_disk || log_dir_is_incomplete(broker->log_dir));
}

bool group_loss_lets_pass(struct group *group, const struct raft_message *message)
{
    struct group_loss *loss = group->recovery.loss;
    bool is_untold = group->recovery.catch_up_to == UINT64_MAX;
    assert(loss == NULL || loss->group == group);
    if (group_loss_awaits_registration(group)) {
        return false;
    }
    if (loss != NULL && !planted(PLANT_LEADER_BELIEVED)) {
        if (message->term > loss->term && may_ask(loss) && is_leaders(message)) {
            ask(loss, message->from);
        }
        return asks_for_vote(message) || group_loss_lets_lead(group, message->term);
    }
    bool wants = is_untold && (loss != NULL || group->topic == NULL);
    if (wants && message->kind == RAFT_APPEND && message->term >= raft_term(group->raft)) {
        group->recovery.catch_up_to = message->index + message->entry_count;
    }
    return true;
}

bool group_loss_lets_lead(const struct group *group, uint64_t term)
{
    return group->recovery.loss == NULL ||
           (group->recovery.loss->term > 0 && term >= group->recovery.loss->term) ||
           planted(PLANT_LEADER_BELIEVED);
}

/* It does not keep the directory incomplete any more. */
static void uncount(struct group *group)
{
    int before = atomic_fetch_sub(&group->shard->broker->groups_catching_up, 1);
    assert(group->recovery.loss == NULL && before > 0);
    (void)before;
    group->recovery.is_rejoining = false;
}

static void leave(struct group *group)
{
    assert(group->recovery.loss != NULL && !group->recovery.is_rejoining);
    group->recovery.is_rejoining = group->recovery.loss->is_counted;
    if (group->recovery.loss->is_asking) {
        peers_cancel(group->shard, &group->recovery.loss->call);
    }
    free(group->recovery.loss);
    group->recovery.loss = NULL;
}

/* All entries in its log are of the confirmed leader or of later ones, which have what is
 * committed. A leader without entries has none to be waited for, but the vote of its term may be
 * lost. The term is saved with the index to reach, so that a restart ends the recovery too. */
static bool has_caught_up(const struct group *group)
{
    bool is_heard =
        raft_term(group->raft) >= group->recovery.loss->term || planted(PLANT_CAUGHT_UP_UNHEARD);
    uint64_t durable = planted(PLANT_COMPLETE_UNSYNCED) ? raft_last_index(group->raft)
                                                        : raft_durable_index(group->raft);
    return is_heard && raft_is_saved(group->raft) && durable >= group->recovery.catch_up_to;
}

bool group_loss_is_over(struct group *group)
{
    if (group->recovery.is_rejoining &&
        (raft_is_saved(group->raft) || planted(PLANT_COMPLETE_UNSYNCED))) {
        uncount(group);
    }
    if (group->recovery.loss == NULL || !group_is_online(group) || !has_caught_up(group)) {
        return false;
    }
    leave(group);
    log_debug("replica", "The recovering replica of %s has caught up and votes again.",
              GROUP_LABEL(group));
    return true;
}

void group_loss_rejoined(struct group *group)
{
    if (group->recovery.is_recorded && group->recovery.loss == NULL && !group_is_closed(group)) {
        group_journal_save_loss(group, false, NULL, NULL);
    }
}

void group_loss_none(struct group *group)
{
    leave(group);
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_REJOIN});
    group_loss_rejoined(group);
}

bool group_loss_is_recorded(const struct group *group)
{
    return group->recovery.loss != NULL && group->recovery.loss->is_marked &&
           !group->recovery.loss->lacks_checkpoint;
}

void group_loss_sole_waits(struct group *group)
{
    group->shard->replicas->next_loss_report_ms = 1;
}

static bool is_waiting_sole(const struct group *group)
{
    return group->topic != NULL && group_is_online(group) && !group_is_replicated(group) &&
           (group->recovery.loss != NULL || raft_is_superseded(group->raft));
}

void group_loss_report(struct replicas *replicas, uint64_t now_ms)
{
    if (replicas->next_loss_report_ms == 0 || now_ms < replicas->next_loss_report_ms) {
        return;
    }
    bool has_any = false;
    for (const struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        bool waits = is_waiting_sole(group);
        has_any = has_any || waits;
        /* With a pending reassignment, another replica may lead. */
        if (waits && group_is_assigned(group) && group_other_leader(group) < 0) {
            problem_hold(PROBLEM_PARTITIONS_LOST,
                         ABOUT(.owner = replicas, .subject = VIEW_LITERAL("replicas"),
                               .topic = group->topic->name),
                         "%s has no leader, because its only replica %s %s. Other partitions may "
                         "have none either.",
                         GROUP_LABEL(group),
                         group->recovery.loss != NULL ? "is missing or incomplete in"
                                                      : "predates an unclean election in",
                         group->dir->data->path);
            replicas->next_loss_report_ms = now_ms + REPORT_MS;
            return;
        }
    }
    problem_clear(PROBLEM_PARTITIONS_LOST, replicas);
    replicas->next_loss_report_ms = has_any ? now_ms + REPORT_MS : 0;
}

void group_loss_end(struct group *group)
{
    if (group->recovery.loss != NULL) {
        leave(group);
    }
    if (group->recovery.is_rejoining) {
        uncount(group);
    }
}
