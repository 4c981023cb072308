/* A partition's remote segments come after its local logs, so a segment that leaves the disk
 * meanwhile is not missed. */
#include "broker/replica/scrub/group_scrub.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/replica/replicas.h"
#include "broker/replica/tiering/remote_leader.h"
#include "broker/replica/tiering/tier_log.h"
#include "storage/verify/log_scrub.h"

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
    if (status != STATUS_OK) {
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
        if (group->storage != STATUS_OK) {
            return skip_group(scrub, group, "the replica is offline");
        }
        const struct partition *partition = group->partitions[scrub->partition];
        enum status status = claims_must_wait(&group->claims, CLAIM_READ)
                                 ? STATUS_BUSY
                                 : step_local(scrub, partition);
        if (status == STATUS_NOT_FOUND && scrub->reads_remote) {
            status = step_remote(scrub, partition);
        }
        if (status != STATUS_NOT_FOUND) {
            return status;
        }
        scrub->log_index = 0;
        scrub->remote_offset = scrub->remote_end = 0;
    }
    return STATUS_NOT_FOUND;
}
