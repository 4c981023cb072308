/* Keeps the history of each log, which check.c fills from the first replica to append a batch. */
#include "tests/sim/cluster/checks/check_records.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/topic_logs.h"
#include "storage/log_content.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

struct history {
    struct history *next;
    struct uuid topic_id;
    int32_t number;
    struct log_oracle oracle;
};

static struct history *histories;

struct log_oracle *committed_log(struct uuid topic_id, int32_t number)
{
    for (struct history *at = histories; at != NULL; at = at->next) {
        if (at->number == number && uuid_equal(at->topic_id, topic_id)) {
            return &at->oracle;
        }
    }
    struct history *history = memory_new(sizeof *history);
    *history = (struct history){histories, topic_id, number};
    histories = history;
    return &history->oracle;
}

void check_records_forget(void)
{
    while (histories != NULL) {
        struct history *next = histories->next;
        log_oracle_free(&histories->oracle);
        free(histories);
        histories = next;
    }
}

struct view take_batch_from(struct view *batches, int64_t offset)
{
    struct view batch;
    struct batch_header header;
    while (batch_next(batches, &batch, &header) == STATUS_OK) {
        if (batch_last_offset(&header) >= offset) {
            return batch;
        }
    }
    return VIEW_EMPTY;
}

static void each_log_of(const struct group *group, void (*visit)(const struct partition *partition))
{
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            if (at->log != NULL) {
                visit(at);
            }
        }
    }
}

void each_replica_log(void (*visit)(const struct partition *partition))
{
    for (const struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count;
         node++) {
        node_enter_place(node->id);
        for (int i = 0; node->broker != NULL && i < node->broker->shard_count; i++) {
            const struct group *group = node->broker->shards[i].replicas->groups;
            for (; group != NULL; group = group->by_id.next) {
                each_log_of(group, visit);
            }
        }
        node_leave_place(node->id);
    }
}

void check_log_against(struct log_oracle *oracle, const struct partition *partition)
{
    const char *why = log_oracle_check(oracle, partition->log);
    world_require(why == NULL, "%s-%d on node %d: %s", topic_log_name(partition->group),
                  partition->number, node_current()->id, why);
}

/* Corruption below the log start offset is not repaired, so the check starts at the first valid
 * batch that reaches it. */
static struct view skip_deleted(struct view bytes, int64_t start_offset, bool has_gaps)
{
    for (; bytes.length > 0; bytes = view_slice(bytes, 1, bytes.length - 1)) {
        struct view rest = bytes;
        struct view batch;
        struct batch_header header;
        if (batch_next(&rest, &batch, &header) == STATUS_OK &&
            batch_last_offset(&header) >= start_offset &&
            (has_gaps || header.base_offset <= start_offset) &&
            batch_validate(batch, &header) == STATUS_OK) {
            break;
        }
    }
    return bytes;
}

/* During the cleaner's swap, the segment's name still belongs to the old file. */
static bool read_segment(struct partition_log *log, struct log_segment *segment, struct buffer *out)
{
    struct file *file;
    size_t got = 0;
    uint8_t *bytes = buffer_extend(out, segment->written_bytes);
    return log_segment_file(log, segment, &file) == STATUS_OK &&
           file_read(file, 0, bytes, out->length, &got) == STATUS_OK && got == out->length;
}

static void check_files_of(const struct partition *partition)
{
    struct partition_log *log = partition->log;
    const struct group *group = partition->group;
    bool is_exact = group->topic != NULL && !group->log_settings.compact;
    struct view history =
        buffer_view(&committed_log(topic_log_id(group), partition->number)->batches);
    for (size_t i = 0; i < partition_log_segment_count(log); i++) {
        struct log_segment *segment = log->content->segments[i];
        char path[FILE_PATH_MAX];
        struct buffer file = {0};
        if (segment->written_bytes == 0 || i < log_segment_at(log->content, log->start_offset)) {
            continue;
        }
        log_content_path(log, segment->base_offset, LOG_FILE_LOG, path);
        world_require(read_segment(log, segment, &file), "node %d: %s is missing or short",
                      node_current()->id, path);
        struct view rest = buffer_view(&file);
        if (segment->base_offset < log->start_offset) {
            rest = skip_deleted(rest, log->start_offset, log_may_have_gaps(log));
        }
        while (rest.length > 0) {
            struct view batch;
            struct batch_header header;
            size_t position = file.length - rest.length;
            bool is_good =
                batch_next(&rest, &batch, &header) == STATUS_OK &&
                batch_validate(batch, &header) == STATUS_OK &&
                (!is_exact || view_equal(batch, take_batch_from(&history, log->start_offset)));
            world_require(is_good, "node %d: %s has a wrong batch at byte %zu", node_current()->id,
                          path, position);
        }
        buffer_free(&file);
    }
}

void check_segment_files(void)
{
    each_replica_log(check_files_of);
}
