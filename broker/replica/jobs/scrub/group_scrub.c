/* A partition's remote segments come after its local logs, so a segment that leaves the disk
 * meanwhile is not missed. */
#include "broker/replica/jobs/scrub/group_scrub.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/replica/core/group_checkpoint.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/divergence/compare.h"
#include "broker/replica/tiering/tier_log.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/store/remote_node.h"
#include "storage/verify/log_scrub.h"

/* The comparison of a partition's logs with the leader's. */
struct range_scrub {
    int log_index;
    int64_t offset;
    int64_t end_offset; /* 0: not known yet */
    int32_t leader;
    uint32_t differing; /* the replicas that differ from this one at `offset` */
    uint32_t member;    /* the next one to ask about that */
};

struct group_scrub {
    struct shard *shard;
    uint64_t group_id;
    void (*done)(struct shard *shard, const struct scrub_step *step);
    int32_t partition; /* an index into the group's */
    int log_index;     /* in the partition's chain of logs */
    struct log_scrub *log;
    bool reads_remote;
    int64_t remote_offset;
    int64_t remote_end; /* 0: not known yet */
    struct remote_job job;
    struct remote_segment segment;
    struct object_name folder;
    struct range_scrub range;
    struct comparison comparison;
};

struct group_scrub *group_scrub_new(struct shard *shard, uint64_t group_id, bool reads_remote,
                                    void (*done)(struct shard *shard,
                                                 const struct scrub_step *step))
{
    assert(done != NULL);
    struct group_scrub *scrub = memory_new(sizeof *scrub);
    *scrub = (struct group_scrub){shard, group_id, done, .reads_remote = reads_remote};
    return scrub;
}

void group_scrub_free(struct group_scrub *scrub)
{
    if (scrub != NULL) {
        log_scrub_free(scrub->log);
        free(scrub);
    }
}

static enum status skip_group(struct group_scrub *scrub, const struct group *group,
                              const char *reason)
{
    assert(group->id == scrub->group_id);
    struct scrub_step step = {.has_error = true};
    store_fail(&step.problem, STATUS_IO, "%s: %s", GROUP_LABEL(group), reason);
    scrub->partition = INT32_MAX;
    scrub->done(scrub->shard, &step);
    return STATUS_OK;
}

static void local_done(void *context, enum status status, uint64_t read_bytes, const char *path)
{
    struct group_scrub *scrub = context;
    assert(scrub->log != NULL);
    struct scrub_step step = {read_bytes, .is_corrupt = status == STATUS_CORRUPT};
    if (status == STATUS_OUT_OF_RANGE) {
        /* The journal may still refer to the deleted batch, and the next start would read it. */
        struct group *group = replicas_group(scrub->shard->replicas, scrub->group_id);
        if (group != NULL && group_is_online(group)) {
            group_checkpoint(group);
        }
    } else if (status != STATUS_OK) {
        step.has_error = !step.is_corrupt;
        store_fail(&step.problem, status, "%s: %s", path,
                   step.is_corrupt ? "corrupt" : status_text(status));
    }
    scrub->done(scrub->shard, &step);
}

static enum status step_local(struct group_scrub *scrub, const struct partition *partition)
{
    for (int i = 0; partition != NULL; partition = partition->next_log, i++) {
        if (i < scrub->log_index || partition->log == NULL) {
            continue;
        }
        if (scrub->log == NULL) {
            scrub->log = log_scrub_new(partition->log, local_done, scrub);
        }
        enum status status = log_scrub_step(scrub->log, partition->log);
        if (status != STATUS_NOT_FOUND) {
            return status;
        }
        log_scrub_free(scrub->log);
        scrub->log = NULL;
        scrub->log_index = i + 1;
    }
    log_scrub_free(scrub->log);
    scrub->log = NULL;
    return STATUS_NOT_FOUND;
}

static void skip_range(struct group_scrub *scrub)
{
    scrub->range = (struct range_scrub){.log_index = scrub->range.log_index + 1};
}

static void compared(struct comparison *comparison, enum compare_result result)
{
    struct group_scrub *scrub = container_of(comparison, struct group_scrub, comparison);
    struct range_scrub *range = &scrub->range;
    const struct group *group = replicas_group(scrub->shard->replicas, scrub->group_id);
    if (range->differing > 0) {
        range->differing += result == COMPARE_DIFFERENT && comparison->offset == range->offset;
    } else if (result == COMPARE_DIFFERENT ||
               (result == COMPARE_PASSED && comparison->offset > range->offset)) {
        range->differing = result == COMPARE_DIFFERENT;
        range->offset = comparison->offset;
    } else {
        if (result == COMPARE_FAILED && group != NULL) {
            log_info("scrub", "Skipping the comparison of %s: its leader is not available.",
                     GROUP_LABEL(group));
        }
        skip_range(scrub);
    }
    scrub->done(scrub->shard, &(struct scrub_step){.compared_bytes = comparison->read_bytes});
}

static enum status compare_with(struct group_scrub *scrub, int32_t log, int32_t node)
{
    scrub->comparison = (struct comparison){.shard = scrub->shard,
                                            .group = scrub->group_id,
                                            .kind = COMPARE_RANGE,
                                            .node = node,
                                            .log = log,
                                            .offset = scrub->range.offset,
                                            .done = compared};
    compare_start(&scrub->comparison);
    return STATUS_OK;
}

/* The leader may be the one that has diverged, so the other voters are asked too. */
static enum status step_difference(struct group_scrub *scrub, const struct partition *log)
{
    struct range_scrub *range = &scrub->range;
    struct group *group = log->group;
    uint32_t voters = 0;
    for (uint32_t i = 0; i < group->members.count; i++) {
        int32_t node = group->members.items[i].id;
        bool votes = (group->members.items[i].flags & RAFT_LEARNER) == 0;
        voters += votes;
        if (votes && i >= range->member && node != range->leader && node != raft_id(group->raft)) {
            range->member = i + 1;
            return compare_with(scrub, log->number, node);
        }
    }
    struct scrub_step step = {.has_error = true};
    store_fail(&step.problem, STATUS_CORRUPT,
               "%s-%d: offset %" PRId64 " differs on %" PRIu32 " of %" PRIu32
               " replicas, including the leader, node %d",
               topic_log_name(group), log_owner_of(log->number), range->offset, range->differing,
               voters, range->leader);
    if (range->differing * 2 >= voters && raft_leader(group->raft) == range->leader) {
        divergence_declare(group, "the scrubber has found other records on the other replicas");
    }
    skip_range(scrub);
    scrub->done(scrub->shard, &step);
    return STATUS_OK;
}

static enum status step_compare(struct group_scrub *scrub, const struct partition *partition)
{
    struct range_scrub *range = &scrub->range;
    const struct group *group = partition->group;
    int32_t leader = raft_leader(group->raft);
    bool follows =
        leader != RAFT_NO_NODE && leader != raft_id(group->raft) && !divergence_is_possible(group);
    for (int i = 0; partition != NULL && partition->log != NULL;
         partition = partition->next_log, i++) {
        if (i < range->log_index) {
            continue;
        }
        if (range->differing > 0) {
            return step_difference(scrub, partition);
        }
        if (range->end_offset == 0) {
            range->end_offset = partition_log_end(partition->log);
        }
        if (follows && range->offset < range->end_offset) {
            range->leader = leader;
            return compare_with(scrub, partition->number, leader);
        }
        skip_range(scrub);
    }
    return STATUS_NOT_FOUND;
}

static enum status download(struct remote_job *job)
{
    struct group_scrub *scrub = container_of(job, struct group_scrub, job);
    struct buffer batches = {0};
    assert(job->node->store != NULL);
    enum status status = remote_segment_download(job->node->store, scrub->folder.text,
                                                 &scrub->segment, &batches, &job->error);
    buffer_free(&batches);
    return status;
}

/* Retention may have removed the segment during its download. */
static bool is_listed(const struct group_scrub *scrub)
{
    const struct group *group = replicas_group(scrub->shard->replicas, scrub->group_id);
    if (group == NULL || scrub->partition >= group->partition_count) {
        return false;
    }
    const struct segment_list *list =
        partition_remote_segments(group->partitions[scrub->partition]);
    size_t number = segment_list_find(list, scrub->segment.base_offset);
    return number < list->count && segment_list_at(list, number)->id == scrub->segment.id;
}

static void remote_done(struct remote_job *job, enum status status)
{
    struct group_scrub *scrub = container_of(job, struct group_scrub, job);
    struct scrub_step step = {scrub->segment.size_bytes, .problem = job->error};
    assert(scrub->remote_offset == scrub->segment.end_offset);
    step.has_error = status != STATUS_OK && is_listed(scrub);
    if (step.has_error && status != STATUS_CORRUPT && status != STATUS_NOT_FOUND) {
        scrub->remote_offset = scrub->remote_end; /* each segment might wait for a timeout */
    }
    scrub->done(scrub->shard, &step);
}

static enum status step_remote(struct group_scrub *scrub, const struct partition *partition)
{
    assert(scrub->reads_remote && scrub->log == NULL);
    const struct remote_node *node = scrub->shard->broker->remote;
    const struct segment_list *list = partition_remote_segments(partition);
    size_t number = segment_list_find(list, scrub->remote_offset);
    scrub->remote_end = scrub->remote_end > 0 ? scrub->remote_end : partition_remote_end(partition);
    if (number == list->count || scrub->remote_offset >= scrub->remote_end) {
        return STATUS_NOT_FOUND;
    }
    if (!node->has_folder) {
        return skip_group(scrub, partition->group, "the remote store is not available yet");
    }
    scrub->segment = *segment_list_at(list, number);
    scrub->remote_offset = scrub->segment.end_offset;
    scrub->folder = remote_folder_of(partition);
    scrub->job = (struct remote_job){REMOTE_COPY, download, remote_done, .is_quiet = true};
    remote_job_submit(scrub->shard, &scrub->job);
    return STATUS_OK;
}

enum status group_scrub_step(struct group_scrub *scrub)
{
    const struct group *group = replicas_group(scrub->shard->replicas, scrub->group_id);
    assert(scrub->partition >= 0);
    for (; group != NULL && scrub->partition < group->partition_count; scrub->partition++) {
        if (!group_is_online(group)) {
            return skip_group(scrub, group, "the replica is offline");
        }
        const struct partition *partition = group->partitions[scrub->partition];
        enum status status = claims_must_wait(&group->claims, CLAIM_READ)
                                 ? STATUS_BUSY
                                 : step_local(scrub, partition);
        status = status == STATUS_NOT_FOUND ? step_compare(scrub, partition) : status;
        if (status == STATUS_NOT_FOUND && scrub->reads_remote) {
            status = step_remote(scrub, partition);
        }
        if (status != STATUS_NOT_FOUND) {
            return status;
        }
        scrub->log_index = 0;
        scrub->range = (struct range_scrub){0};
        scrub->remote_offset = scrub->remote_end = 0;
    }
    return STATUS_NOT_FOUND;
}
