/* A ShareFetch examines the next records of an ordered or filtered share partition, in time slices.
 * A shard runs one examination at a time, which bounds their memory.
 *
 * A step reads up to 1 MiB, or one larger batch. A batch with more matches than a step may add
 * is decoded again. It can yield after each comparison and each 32 KiB. */
#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "features/queues/api/fetch_state.h"
#include "features/queues/partition/records.h"
#include "features/queues/shard_state.h"
#include "broker/metadata/group_config.h"
#include "broker/metadata/topic_image.h"
#include "io/problems.h"
#include "io/random.h"

/* Small steps keep the stored state small, because a filter makes two runs for each match. */
enum { STEP_OFFSETS = 500, STEP_MAX_ENTRIES = 1000 };

struct share_examination {
    int64_t from;
    struct read_copy copy;
    struct arena arena; /* of the filter */
    struct share_scan scan;
};

bool share_part_waits(struct share_part *part, bool examines)
{
    struct share_shard *share = part->shard->share;
    if (examines && share->is_examining) {
        list_push_back(&share->examiners, &part->resume.link);
        return true;
    }
    return shard_postpones(part->shard, &part->resume);
}

enum read_outcome share_part_start_examining(struct share_part *part, struct share_leader *leader,
                                             struct partition *partition)
{
    struct share_shard *share = part->shard->share;
    int64_t from = share_partition_unexamined(&leader->machine);
    int64_t offset = max_i64(from, partition_start_offset(partition));
    const struct read_request request = {offset, leader->isolation, SHARE_WINDOW_READ_BYTES,
                                         .whole_first = true, .below = offset + STEP_OFFSETS};
    struct read_copy copy = {0};
    enum read_outcome outcome = replica_read_copy(&part->reader, partition, &request, &copy);
    if (outcome != READ_OK) {
        buffer_free(&copy.batches);
        return outcome;
    }
    if (share->hash_seed == 0) {
        share->hash_seed = 1 + random_below(INT64_MAX);
    }
    struct share_examination *job = memory_new(sizeof *job);
    *job = (struct share_examination){
        from, copy,
        .scan = {buffer_view(&copy.batches), offset,
                 min_i64(copy.next_offset, share_leader_end(leader, partition)),
                 min_u64(leader->machine.settings.look_ahead, STEP_MAX_ENTRIES),
                 .seed = share->hash_seed}};
    job->scan.max_record_bytes =
        record_limit_bytes(topic_image_settings(part->topic)->max_message_bytes);
    arena_init(&job->arena, SIZE_MAX / 2);
    struct view filter = group_config_text(leader->cluster, part->shard->broker->config,
                                           leader->group, GROUP_CONFIG_OTTLA_SHARE_FILTER);
    if (filter.length > 0) {
        const char *error = where_parse_filter(&job->arena, filter, &job->scan.filter);
        assert(error == NULL); /* share_leader_next offers nothing under an invalid one */
        (void)error;
    }
    part->examination = job;
    share->is_examining = true;
    return READ_OK;
}

bool share_part_examine(struct share_part *part, struct share_leader *leader)
{
    struct share_examination *job = part->examination;
    struct share_scan *scan = &job->scan;
    /* Between two slices, the share partition may have been loaded again or reconfigured. */
    if (leader != NULL && leader->state == SHARE_LEADER_ACTIVE && leader->machine.window != NULL &&
        share_partition_unexamined(&leader->machine) >= job->from) {
        while (share_scan_step(scan)) {
            if (shard_postpones(part->shard, &part->resume)) {
                return false;
            }
        }
        share_partition_examine(
            &leader->machine, &(struct share_examined){scan->entries, scan->filtered, scan->next});
        share_leader_changed(leader);
    }
    part->fetch->filtered_bytes += scan->filtered_bytes;
    if (scan->has_unreadable) {
        struct view group = part->fetch->group;
        problem_note(PROBLEM_QUEUE_UNREADABLE,
                     ABOUT(.subject = group, .topic = part->topic->name, .group = group),
                     "The filter of share group %.*s cannot read records of topic %.*s, and lets "
                     "them pass.",
                     VIEW_PRINT(group), VIEW_PRINT(part->topic->name));
    }
    share_scan_free(scan);
    arena_free(&job->arena);
    buffer_free(&job->copy.batches);
    free(job);
    part->examination = NULL;
    part->shard->share->is_examining = false;
    list_append_all(&part->shard->postponed, &part->shard->share->examiners);
    return true;
}
