/* Looks at what the other voters said, once a tick, until it is known. The directory is marked
 * complete before the first vote of a new cluster, or else when all groups have caught up; when the
 * mark cannot be removed, the node catches up once more at its next start. */
#include "broker/quorum/first_start.h"

#include <assert.h>

#include "base/log.h"
#include "broker/config/listeners.h"
#include "broker/quorum/metadata_state.h"
#include "broker/quorum/registration.h"
#include "broker/replica/machine.h"
#include "broker/replica/startup.h"
#include "broker/replica/status.h"
#include "io/problems.h"
#include "storage/checkpoint_store.h"
#include "storage/log_dir.h"

enum { WAIT_FOR_ALL_MS = 2000, WAIT_FOR_LEADER_MS = 5000 };

struct answers {
    int voters;
    int empty; /* this node among them */
    int kept;
};

static struct answers count_answers(const struct broker *broker)
{
    struct answers answers = {.voters = broker->voter_count};
    for (int i = 0; i < broker->voter_count; i++) {
        int32_t id = broker->voters[i].node_id;
        const struct liveness_node *node =
            id == broker->node_id ? NULL : liveness_find(broker->liveness, id);
        int said = node == NULL ? LIVENESS_NOT_ASKED : atomic_load(&node->metadata);
        answers.empty += id == broker->node_id || said == LIVENESS_EMPTY;
        answers.kept += said == LIVENESS_KEPT;
    }
    assert(answers.empty + answers.kept <= answers.voters);
    return answers;
}

static bool is_voter(const struct broker *broker)
{
    return quorum_voter_find(broker->voters, broker->voter_count, broker->node_id) != NULL;
}

/* Where voters change, those that this node was told of first may have left since. */
static bool any_keeps(const struct broker *broker)
{
    for (int i = 0; i < LIVENESS_NODES && broker->changes_voters; i++) {
        if (atomic_load(&broker->liveness->nodes[i].metadata) == LIVENESS_KEPT) {
            return true;
        }
    }
    return false;
}

/* Whether a new cluster may begin with this node's directory. Where voters change, a node that
 * found them by asking found a cluster that is there. */
static bool may_begin(const struct broker *broker)
{
    struct uuid own = log_dir_identity(broker->log_dir)->directory_id;
    bool is_first = !broker->changes_voters;
    for (int i = 0; i < broker->first_voter_count; i++) {
        is_first |= uuid_equal(broker->first_voters[i].directory_id, own);
    }
    bool is_recovered = histories_recovery(broker->histories).time_ms > 0 ||
                        histories_later_recovery(broker->histories).time_ms > 0;
    return is_first && is_voter(broker) && !is_recovered;
}

/* The only voter has lost its journal, but not its cluster. */
static bool has_past(const struct metadata_log *log)
{
    const struct partition_log *records = partition_log_of(group_partition(log->group, 0));
    return log->broker->voter_count == 1 && (atomic_load(&log->broker->keeps_metadata) ||
                                             (records != NULL && partition_log_end(records) > 0));
}

static bool check_completion(enum status status)
{
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        problem_note(PROBLEM_DISK_WRITE, ABOUT(.subject = VIEW_LITERAL("meta.properties")),
                     "Cannot mark the data directory as initialized: %s.", status_text(status));
    }
    return status == STATUS_OK;
}

/* On the log writer's thread. */
static enum status run_completion(struct log_job *job)
{
    return log_dir_complete(container_of(job, struct metadata_log, completion)->broker->log_dir);
}

static void completion_ended(struct log_job *job, enum status status)
{
    container_of(job, struct metadata_log, completion)->is_completing = false;
    (void)check_completion(status); /* the next tick tries again */
}

/* The broker serves clients by now, so its shard must not wait for the disk. */
static void start_completion(struct metadata_log *log)
{
    const struct writer_queue to = replicas_metadata_writer(log->broker->shards[0].replicas);
    log->is_completing = true;
    log->completion = (struct log_job){.run = run_completion, .done = completion_ended};
    log_writer_submit(to.writer, to.logs, &log->completion);
}

/* What is known by now of an empty metadata log. */
static void judge(struct metadata_log *log, uint64_t now_ms)
{
    struct broker *broker = log->broker;
    struct answers answers = count_answers(broker);
    bool is_late = now_ms - log->first_start_ms >= WAIT_FOR_ALL_MS;
    if (has_past(log)) {
        log->first_start = FIRST_START_OVER;
    } else if (answers.kept > 0 || any_keeps(broker)) {
        /* Every new broker starts like this. One that has lost replicas reports them. */
        bool has_lost_journal = broker->dirs[METADATA_DIR].has_lost_journal;
        log_at(is_voter(broker) || has_lost_journal ? LOG_WARN : LOG_INFO, "cluster",
               "The %s is empty, but the cluster already exists. This "
               "node recovers from the other nodes and does not vote until it has caught up.",
               has_lost_journal ? "journal" : "data directory");
        log->first_start = FIRST_START_OVER;
    } else if (may_begin(broker) &&
               (answers.empty == answers.voters ||
                (is_late && answers.empty * 2 > answers.voters)) &&
               check_completion(log_dir_complete(broker->log_dir))) {
        log_debug("cluster", "Bootstrapping a new cluster with %d of %d voters.", answers.empty,
                  answers.voters);
        log->first_start = FIRST_START_NEW;
        group_loss_none(log->group);
    }
}

/* Releases up to 0.7.0 dropped a mark with its journal file, so only the checkpoint may show the
 * entries. */
static bool may_have_checkpoint(const struct broker *broker)
{
    struct checkpoint checkpoint;
    enum status status =
        checkpoint_store_read(log_dir_checkpoints(broker->log_dir), METADATA_GROUP_ID, &checkpoint);
    bool may_have = status == STATUS_OK ? checkpoint.index > 0 : status != STATUS_NOT_FOUND;
    checkpoint_free(&checkpoint);
    return may_have;
}

void first_start_open(struct broker *broker)
{
    const struct journal_boot *part = boot_find(broker->dirs[METADATA_DIR].boot, METADATA_GROUP_ID);
    assert(!atomic_load(&broker->keeps_metadata));
    /* A vote alone is nothing: nobody leads a group without entries. */
    if ((part != NULL && (part->count > 0 || part->mark > 0 || may_have_checkpoint(broker))) ||
        broker->dirs[METADATA_DIR].has_lost_journal) {
        atomic_store(&broker->keeps_metadata, true);
    }
}

static void go_on(struct metadata_log *log, uint64_t now_ms)
{
    struct group *group = log->group;
    bool is_untold = group_status(group).is_unconfirmed;
    if (log->first_start == FIRST_START_NEW) {
        /* A tick after it was known: by now the others know it too, and vote. */
        log->first_start = FIRST_START_OVER;
        if (raft_last_index(group_raft(group)) == 0 &&
            raft_leader(group_raft(group)) == RAFT_NO_NODE) {
            group_campaign_first(group);
        }
    } else if (is_untold) {
        judge(log, now_ms);
    } else {
        log->first_start = FIRST_START_OVER;
    }
}

/* Nobody led since this process began, and most voters have nothing: none of them may say what was
 * committed. */
static void tell_lost_disks(struct metadata_log *log, uint64_t now_ms)
{
    const struct broker *broker = log->broker;
    bool is_late = now_ms - log->first_start_ms >= WAIT_FOR_LEADER_MS;
    if (log->ready || !is_late || group_status(log->group).is_recovering || !is_voter(broker) ||
        raft_leader(group_raft(log->group)) != RAFT_NO_NODE) {
        return;
    }
    struct answers answers = count_answers(broker);
    int others = answers.empty - 1; /* this node has its own */
    assert(others >= 0);
    if (others * 2 > answers.voters) {
        problem_note(PROBLEM_QUORUM_EMPTY, ABOUT(.subject = VIEW_LITERAL("voters")),
                     "%d of %d controller quorum voters have empty data directories, so no active "
                     "controller can be elected.",
                     others, answers.voters);
    }
}

void first_start_tick(struct metadata_log *log, uint64_t now_ms)
{
    struct broker *broker = log->broker;
    if (!broker->in_cluster) {
        return;
    }
    log->first_start_ms = log->first_start_ms == 0 ? now_ms : log->first_start_ms;
    if (raft_last_index(group_raft(log->group)) > 0) {
        atomic_store(&broker->keeps_metadata, true);
        tell_lost_disks(log, now_ms);
    }
    if (log->first_start != FIRST_START_OVER) {
        go_on(log, now_ms);
    } else if (log->announced && atomic_load(&broker->groups_catching_up) == 0 &&
               !log->is_completing && log_dir_is_incomplete(broker->log_dir) &&
               (broker->registration == NULL || registration_epoch(broker->registration) >= 0)) {
        start_completion(log);
    }
}
