/* Applies a journal's loss to sole replicas, and removes its mark. Each rule can be repeated, so a
 * mark that stays does no harm. */
#include "broker/replica/recovery/lost_journal.h"

#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/peer/histories.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/peer_service.h"
#include "broker/replica/startup.h"
#include "storage/dirs/journal_loss.h"

enum { CHECK_INTERVAL_MS = 250 };

struct removal {
    struct log_job job;
    const struct data_dir *dir;
};

static bool has_unlisted_records(const struct group *group, const struct checkpoint *checkpoint)
{
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            const struct checkpoint_partition *known =
                checkpoint_find(checkpoint, topic_log_id(group), at->number);
            if (partition_log_end(at->log) > (known == NULL ? 0 : known->next_offset)) {
                return true;
            }
        }
    }
    return false;
}

void lost_journal_open(struct group *group, const struct group_start *start,
                       const struct journal_boot *boot, const struct checkpoint *checkpoint)
{
    const struct data_dir *dir = group->dir->data;
    if (group->recovery.loss != NULL || !group_is_online(group)) {
        return;
    }
    bool is_lost =
        dir->has_lost_journal && start->existed && (boot == NULL || !group_is_replicated(group));
    uint64_t min_term = divergence_min_term();
    if (is_lost && min_term <= RAFT_MIN_TERM_MAX) {
        raft_restore_vote(group->raft, min_term, RAFT_NO_NODE);
    }
    /* A directory whose journal release 0.5.0 has replaced has no mark of that. */
    bool lacks_journal = is_lost || (dir->link != NULL && boot == NULL);
    /* New entries would start at index 1, and pass for all that the replica ever had. */
    bool starts_over = raft_last_index(group->raft) == 0 && !group_is_replicated(group);
    if ((lacks_journal || starts_over) && has_unlisted_records(group, checkpoint)) {
        group->recovery.awaits_checkpoint = true;
    }
    if (group->recovery.awaits_checkpoint) {
        group_checkpoint(group);
    }
}

bool lost_journal_may_shorten_metadata(const struct broker *broker)
{
    return broker->dirs[METADATA_DIR].has_lost_journal &&
           (!broker->in_cluster || broker->voter_count == 1 ||
            histories_recovery(broker->histories).time_ms > 0);
}

static enum status remove_mark(struct log_job *job)
{
    return journal_loss_clear(container_of(job, struct removal, job)->dir->log_dir);
}

static void mark_removed(struct log_job *job, enum status status)
{
    struct removal *removal = container_of(job, struct removal, job);
    if (status == STATUS_OK) {
        log_info("journal", "The new journal of %s has the state of all its replicas.",
                 removal->dir->path);
    }
    free(removal);
}

void lost_journal_release(struct replicas *replicas, int index)
{
    const struct shard_dir *dir = &replicas->dirs[index];
    int holds = replicas->shard->broker->shard_count + (index == METADATA_DIR ? 1 : 0);
    if (atomic_fetch_add(&dir->data->released_holds, 1) + 1 == holds) {
        struct removal *removal = memory_new(sizeof *removal);
        *removal = (struct removal){{.run = remove_mark, .done = mark_removed}, dir->data};
        log_writer_submit(dir->writer, dir->logs, &removal->job);
    }
}

static bool is_in_new_journal(const struct group *group)
{
    if (!group_is_online(group)) {
        return false;
    }
    if (group->recovery.loss != NULL) {
        return group_loss_is_recorded(group);
    }
    return raft_is_saved(group->raft) && !group->recovery.awaits_checkpoint;
}

void lost_journal_tick(struct replicas *replicas, uint64_t now_ms)
{
    for (int i = 0; i < replicas->dir_count && replicas->has_image; i++) {
        struct shard_dir *dir = &replicas->dirs[i];
        if (!dir->data->has_lost_journal || now_ms < dir->loss_check_ms ||
            data_dir_is_offline(dir->data) || dir->journal == NULL) {
            continue;
        }
        const struct group *group = replicas->groups;
        while (group != NULL && (group->dir != dir || is_in_new_journal(group))) {
            group = group->by_id.next;
        }
        dir->loss_check_ms = group == NULL ? UINT64_MAX : now_ms + CHECK_INTERVAL_MS;
        if (group == NULL) {
            lost_journal_release(replicas, i);
        }
    }
}
