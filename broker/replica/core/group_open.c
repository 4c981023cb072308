/* Opens a replica from its checkpoint, its logs and its journal records, and adds the partitions
 * that its topic gets later.
 *
 * A sole replica without a checkpoint skips the journal's entries up to the last that refers to
 * a deleted segment, because the lost checkpoint had covered them. If it has no Raft entry left,
 * index 1 stands for its records, so that a new replica gets a catch-up; it leads after a
 * checkpoint. */

#include <assert.h>
#include <inttypes.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/replica/bypass/placed_boot.h"
#include "broker/replica/caching/write_cache.h"
#include "broker/replica/core/group.h"
#include "broker/replica/core/in_sync.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/grants/voters.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/recovery/group_kept.h"
#include "broker/replica/recovery/lost_journal.h"
#include "broker/replica/startup.h"
#include "broker/replica/tiering/tier_log.h"
#include "broker/store/restore_source.h"
#include "io/clock.h"
#include "io/problems.h"
#include "storage/log_dir.h"

static struct partition *add_partition(struct group *group, int32_t number)
{
    struct partition *partition = partition_new(group, number);
    group->partitions = memory_resize(group->partitions, (size_t)group->partition_count + 1,
                                      sizeof(struct partition *));
    assert(group->partition_count == 0 ||
           group->partitions[group->partition_count - 1]->number < number);
    group->partitions[group->partition_count++] = partition;
    return partition;
}

static enum status open_partition(struct partition *partition, const struct checkpoint *checkpoint,
                                  const struct journal_boot *boot, bool comes_again)
{
    struct log_damage damage;
    enum status status = topic_log_open(partition, checkpoint, boot, comes_again, &damage);
    if (status == STATUS_OK && damage.file[0] == '\0') {
        partition->next_offset = partition_log_end(partition->log);
        status = delay_store_recover(partition, checkpoint, boot, comes_again);
        if (status == STATUS_OK) {
            status = tier_log_recover(partition, checkpoint, boot, comes_again);
        }
    } else if (status == STATUS_OK) {
        log_error("replica",
                  "The log of %s-%d is corrupt in %s at position %" PRIu64 ", offset "
                  "%" PRId64 ": %s.",
                  topic_log_name(partition->group), partition->number, damage.file, damage.position,
                  damage.offset, damage.reason);
        status = STATUS_CORRUPT;
    }
    return status;
}

static bool is_unreadable(enum status status)
{
    return status != STATUS_OK && offline_reason_of(status) == OFFLINE_UNREADABLE;
}

/* Adds the partitions that the topic gives to this group and that it lacks: always the highest
 * ones. Returns the last error, or `status`. After a corrupt log it still opens the others, which
 * the repair needs. */
static enum status open_partitions(struct group *group, const struct checkpoint *checkpoint,
                                   const struct journal_boot *boot, bool comes_again,
                                   enum status status)
{
    int32_t from =
        group->partition_count == 0 ? 0 : group->partitions[group->partition_count - 1]->number + 1;
    int32_t number;
    while ((number = topic_log_next_partition(group, from)) >= 0) {
        struct partition *partition = add_partition(group, number);
        if (!is_unreadable(status)) {
            enum status opened = open_partition(partition, checkpoint, boot, comes_again);
            partition->damaged = opened != STATUS_OK;
            status = opened != STATUS_OK ? opened : status;
        }
        from = number + 1;
        if (group->shard->replicas->is_in_round) {
            atomic_fetch_add(&group->shard->replicas->lag.round_steps, 1);
        }
    }
    return status;
}

/* Whether a sole replica has records, but neither a checkpoint nor the journal has its entry 1. */
static bool lacks_first_entry(const struct group *group, const struct checkpoint *checkpoint,
                              const struct journal_boot *boot)
{
    bool has_records = false;
    bool is_sole = group->topic != NULL && group->members.count == 0;
    if (!is_sole || group->recovery.loss != NULL || checkpoint->index > 0 ||
        (boot != NULL && (boot->mark > 0 || (boot->count > 0 && boot->records[0].index == 1)))) {
        return false;
    }
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            has_records = has_records || partition_log_end(at->log) > 0;
        }
    }
    return has_records;
}

/* Returns `failure`, the open's error so far, or else its own. */
static enum status create_raft(struct group *group, const struct group_start *start,
                               const struct checkpoint *checkpoint, const struct journal_boot *boot,
                               enum status failure)
{
    struct replicas *replicas = group->shard->replicas;
    struct raft_member self = {.id = group->shard->broker->node_id, .flags = RAFT_VOTER};
    bool alone = group->members.count == 0;
    bool has_past =
        (start->existed && group->topic != NULL) || boot != NULL || checkpoint->index > 0;
    struct raft_config config = {
        .id = self.id,
        .seed = group->id * 1000003u + (uint64_t)self.id,
        .limits = group->topic == NULL ? &replicas->metadata_limits : &replicas->raft_limits,
        .voted_for = RAFT_NO_NODE,
        .members = alone ? &self : group->members.items,
        .member_count = alone ? 1 : group->members.count,
        .members_index = group->members.index,
        .grant = grants_latest(group),
        .withdrawn = failure != STATUS_OK || !group_is_assigned(group),
        .forgot = group->recovery.loss != NULL,
        .tail_nonce = lost_tail_nonce(group, boot),
        .min_term = has_past ? divergence_min_term() : 0,
    };
    boot_start_window(boot, checkpoint, &config);
    if (failure == STATUS_OK && lacks_first_entry(group, checkpoint, boot)) {
        /* Entry 1 stands for the records. From index 0 a new replica would get no catch-up. */
        config.start_index = 1;
        config.start_term = 1;
        group->recovery.awaits_checkpoint = true;
    }
    config.log_unclean_term = grants_log_unclean_term(checkpoint, &config);
    group->raft = raft_create(&config);
    group->applied_index = config.start_index;
    group->applied_term = config.start_term;
    group->checkpoint.marked_index = config.start_index;
    if (boot != NULL) {
        enum status status = boot->damaged ? STATUS_CORRUPT : boot_restore(boot, group->raft);
        if (status != STATUS_OK && !boot->damaged) {
            log_error("replica",
                      "Cannot restore the Raft log of %s: the journal entry after index "
                      "%" PRIu64 " does not continue it (%s).",
                      GROUP_LABEL(group), raft_last_index(group->raft), status_text(status));
        }
        status =
            status == STATUS_OK ? placed_boot_restore(group, boot, failure == STATUS_OK) : status;
        if (status != STATUS_OK && failure == STATUS_OK) {
            failure = status;
            /* It must not lead: what it would append would void the entries behind the damage. */
            raft_free(group->raft);
            config.withdrawn = true;
            group->raft = raft_create(&config);
        }
    }
    raft_restore_vote(group->raft, restore_source_first_term(group->topic), RAFT_NO_NODE);
    return failure;
}

/* STATUS_CORRUPT or STATUS_NOT_FOUND: there is none to be used. With other errors the group is
 * offline: what cannot be read now is not lost. */
static enum status read_checkpoint(struct group *group, const struct group_start *start,
                                   struct checkpoint *checkpoint)
{
    struct checkpoint_store *store = log_dir_checkpoints(group->dir->data->log_dir);
    bool existed =
        start->topic == NULL || (start->existed && !group_loss_was_removed(group, start));
    enum status status = checkpoint_store_read(store, group->id, checkpoint);
    if (!existed && (status == STATUS_OK || status == STATUS_CORRUPT)) {
        /* Of an earlier stay of the group on this node, whose end was cut off by a crash. */
        checkpoint_free(checkpoint);
        status = checkpoint_store_remove(store, &group->id, 1);
        status = status == STATUS_OK ? STATUS_NOT_FOUND : status;
    }
    if (status != STATUS_OK) {
        *checkpoint = (struct checkpoint){.group = group->id};
    }
    assert(checkpoint->group == group->id);
    return status;
}

/* In a group without votes or entries, the first member campaigns at once. Raft messages may have
 * arrived before the replica was open. */
static void begin(struct group *group, const struct group_start *start)
{
    struct raft *raft = group->raft;
    struct replicas *replicas = group->shard->replicas;
    struct raft_message message;
    bool is_new =
        raft_last_index(raft) == 0 && raft_term(raft) == restore_source_first_term(group->topic);
    bool holds = start->existed && group->topic != NULL && voters_may_be_outdated(group);
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_START, .hold = holds});
    if (is_new) {
        group_campaign_first(group);
    }
    while (group_is_online(group) && early_take(&replicas->early, group->id, &message)) {
        replicas_raft_message(replicas, group->id, &message);
    }
    /* A sole member gets no ticks, so its start deadline would never pass. */
    bool cannot_lead =
        group->topic != NULL && (group->recovery.loss != NULL || raft_is_superseded(raft));
    bool waits = cannot_lead && !group_is_replicated(group);
    if (waits) {
        group_loss_sole_waits(group);
    }
    if (!group_is_online(group) || waits) {
        group_tell_role(group);
        group_started(group);
    } else if (group_is_replicated(group) && group_loss_awaits_registration(group)) {
        group_started(group); /* the broker registers when all have started */
    }
}

/* One bad file keeps one replica offline. But a directory that takes no writes fails as a whole,
 * and the node restarts when that is over (server/storage_watch.h). */
static void could_not_open(struct group *group, enum status status)
{
    const char *outlook = "It stays offline; see the errors above for the cause.";
    if (is_unreadable(status)) {
        outlook = "It is offline and keeps its data; retrying.";
    } else if (group->members.count > 0) {
        outlook = "It is offline until it is repaired from other replicas.";
    }
    problem_note(PROBLEM_OFFLINE_OPEN, ABOUT(.subject = view_text(GROUP_LABEL(group))),
                 "Cannot open the replica of %s: %s. %s", GROUP_LABEL(group), status_text(status),
                 outlook);
    offline_enter(group, offline_reason_of(status), status);
    if (status != STATUS_CORRUPT && log_dir_probe(group->dir->data->log_dir, 0) != STATUS_OK) {
        log_writer_fail(group->dir->writer, status);
    }
}

/* Whether what the logs lack without a checkpoint is to be had elsewhere. The journal may have all
 * of the group. And where there are other replicas, logs without a checkpoint or the journal's mark
 * of one are the beginning of a copy that was cut off: nothing in them was ever promised.
 * After a lost journal such logs were never synced, so a hole in them is a torn write. */
static bool comes_again(const struct group *group, const struct checkpoint *checkpoint,
                        const struct journal_boot *boot)
{
    bool has_others = group->members.count > 0;
    bool is_unpromised = checkpoint->index == 0 && (boot == NULL || boot->mark == 0);
    bool may_be_torn = has_others || group->dir->data->has_lost_journal;
    return boot_is_whole(boot) || (may_be_torn && is_unpromised);
}

/* An unreadable replica decides nothing and writes nothing, so that the next open starts from the
 * same state. */
static void start_raft(struct group *group, const struct group_start *start,
                       const struct checkpoint *checkpoint, bool checkpoint_is_lost,
                       enum status status)
{
    struct journal_boot *boot = checkpoint_is_lost ? NULL : start->boot;
    if (is_unreadable(status)) {
        group->offline.boot = start->boot;
        group->offline.is_new = !start->existed;
        group->offline.is_discarded = start->is_discarded;
        could_not_open(group, create_raft(group, start, checkpoint, NULL, status));
        return;
    }
    group_loss_begin(group, start, checkpoint, boot, checkpoint_is_lost);
    status = create_raft(group, start, checkpoint, boot, status);
    if (status == STATUS_OK) {
        group_set_online(group);
    } else {
        group->offline.boot = boot;
        could_not_open(group, status);
    }
    lost_tail_open(group, checkpoint);
    group_kept_return(group, start->boot, checkpoint_is_lost);
    group_loss_record(group);
    write_cache_open(group, boot);
    placed_boot_settle(group, boot);
    group_loss_store_check(group, start);
}

/* After a catch-up the journal may begin above an older checkpoint, and have no mark yet. Two
 * controllers could not elect the leader that a repair needs, and every node has this log. */
static bool skips_metadata(const struct group_start *start, const struct checkpoint *checkpoint)
{
    const struct journal_boot *boot = start->boot;
    size_t voters = start->latest != NULL ? start->latest_count : start->member_count;
    return start->topic == NULL && voters > 1 && !boot->damaged && boot->count > 0 &&
           boot->records[0].index > checkpoint->index + 1;
}

/* The journal has dropped the entries below its mark, so an older checkpoint is corrupt: recovery
 * from it would cut their records off the logs. With a journal device the logs are as old, because
 * its stamps miss a copy of the data directory from just before a crash. */
static enum status check_mark(const struct group *group, const struct group_start *start,
                              struct checkpoint *checkpoint)
{
    struct journal_boot *boot = start->boot;
    if (boot == NULL || boot->mark == BOOT_ALL_KEPT ||
        (boot->mark <= checkpoint->index && !skips_metadata(start, checkpoint))) {
        return STATUS_OK;
    }
    bool has_device = group->dir->data->link != NULL;
    log_error("replica", "The checkpoint of %s is older than the journal, so %s %s.",
              GROUP_LABEL(group), group->dir->data->path,
              has_device ? "must be an older copy" : "has lost a synced write. Check the disk");
    if (has_device) {
        boot->damaged = true;
        return STATUS_OK;
    }
    checkpoint_free(checkpoint);
    *checkpoint = (struct checkpoint){.group = group->id};
    return STATUS_CORRUPT;
}

static void open_stored(struct group *group, const struct group_start *start)
{
    struct checkpoint checkpoint;
    struct journal_boot *boot = start->boot;
    enum status found = read_checkpoint(group, start, &checkpoint);
    enum status status = found == STATUS_NOT_FOUND || found == STATUS_CORRUPT ? STATUS_OK : found;
    enum status kept = group_kept_read(group, start);
    if (kept != STATUS_OK) {
        found = status = kept;
    }
    if (found == STATUS_OK) {
        found = check_mark(group, start, &checkpoint);
    }
    group_members_begin(group, start, &checkpoint);
    bool checkpoint_is_lost = group_loss_of_checkpoint(group, start, found, &status);
    boot = checkpoint_is_lost ? NULL : boot;
    cached_boot_merge(boot, checkpoint.index);
    if (placed_boot_read(group, boot, checkpoint.index) != STATUS_OK) {
        status = STATUS_IO;
    }
    status =
        open_partitions(group, &checkpoint, boot, comes_again(group, &checkpoint, boot), status);
    start_raft(group, start, &checkpoint, checkpoint_is_lost, status);
    lost_journal_open(group, start, boot, &checkpoint);
    checkpoint_free(&checkpoint);
}

/* See jobs/dirs/dir_failure.h. */
static void open_placeholder(struct group *group, const struct group_start *start)
{
    const struct checkpoint none = {.group = group->id};
    assert(group->topic != NULL);
    group->recovery.catch_up_to = UINT64_MAX;
    group_members_begin(group, start, &none);
    enum status status = open_partitions(group, &none, NULL, false, STATUS_IO);
    offline_enter(group, OFFLINE_DIRECTORY, create_raft(group, start, &none, NULL, status));
    if (group->members.count == 0 && replicas_may_log(group->shard->replicas, REPLICAS_LOG_LOSS)) {
        log_error("replica",
                  "The only replica of %s, and possibly of other partitions, is in an "
                  "offline data directory. Restore the directory, or delete the topic.",
                  GROUP_LABEL(group));
    }
}

void group_open(struct shard *shard, const struct group_start *start, struct group **out)
{
    struct group *group = memory_new_zero(1, sizeof *group);
    group->id = start->id;
    group->shard = shard;
    group->dir = start->dir;
    group->machine = start->machine;
    group->machine_state = start->machine_state;
    group->role.start_deadline_ms = clock_monotonic_ms() + GROUP_START_MS;
    proposals_init(group);
    list_init(&group->admission.held);
    list_init(&group->confirms.waiting);
    list_init(&group->journal.writes);
    list_init(&group->installs);
    placing_init(group);
    topic_log_adopt(group, start->topic);
    directory_add(shard->broker->directory, group->id);
    if (start->boot != NULL) {
        start->boot->used = true;
    }
    const struct data_dir *dir = group->dir->data;
    if ((dir->index != METADATA_DIR && data_dir_is_offline(dir)) ||
        group_loss_is_total(group, start)) {
        open_placeholder(group, start);
    } else {
        open_stored(group, start);
    }
    if (group->offline.boot != start->boot) {
        boot_release(start->boot);
    }
    group->role.is_starting = true;
    shard->replicas->groups_starting++;
    replicas_add_group(shard->replicas, group);
    *out = group;
    group_move_note(group);
    begin(group, start);
}

/* A replica that is not online opens their logs with the others. This scans the whole topic. */
static void add_new_partitions(struct group *group)
{
    const struct checkpoint none = {.group = group->id};
    int32_t before = group->partition_count;
    enum status status =
        open_partitions(group, &none, NULL, false, group_is_online(group) ? STATUS_OK : STATUS_IO);
    for (int32_t i = before; i < group->partition_count && status != STATUS_OK; i++) {
        partition_end(group->partitions[i]); /* the last checkpoint leaves them out */
    }
    if (status != STATUS_OK) {
        group_fail(group, status);
    }
}

void group_update_topic(struct group *group, struct topic_image *topic)
{
    bool was_restoring = group->is_restoring;
    bool has_new_partitions = topic->partition_count > group->topic->partition_count;
    const struct raft_grant grant = grants_latest(group);
    topic_log_adopt(group, topic);
    group_move_note(group);
    preference_note(group);
    in_sync_replicas_changed(group);
    for (int32_t i = 0; i < group->partition_count; i++) {
        if (group->partitions[i]->log != NULL) {
            partition_log_configure(group->partitions[i]->log, &group->log_settings);
        }
        delay_store_configure(group->partitions[i]);
        if (was_restoring && group->partitions[i]->delay != NULL) {
            delay_leader_wake(group->partitions[i]->delay);
        }
    }
    int32_t before = group->partition_count;
    if (has_new_partitions) {
        add_new_partitions(group);
    }
    bool grown = group->partition_count > before;
    if ((grown || was_restoring) && group_is_online(group) && group->machine != NULL &&
        group->machine->grown != NULL) {
        group->machine->grown(group);
    }
    if (grown && raft_commit_index(group->raft) > group->applied_index) {
        group_resume(group); /* applies the entries that waited for the new partitions */
    }
    write_cache_configure(group);
    grants_update(group, grant);
}
