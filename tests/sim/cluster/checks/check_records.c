/* Keeps the batches of each log, as check_batches.c reports them. */
#include "tests/sim/cluster/checks/check_records.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/topic_logs.h"
#include "storage/log_content.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"

/* Whoever has applied this Raft index has at least this log end. */
struct committed_end {
    uint64_t index;
    int64_t offset;
};

struct history {
    struct history *next;
    struct uuid topic_id;
    int32_t number;
    struct log_oracle oracle;
    struct growing ends; /* struct committed_end, in the order of the log */
};

static struct history *histories;

static struct history *history_of(struct uuid topic_id, int32_t number)
{
    for (struct history *at = histories; at != NULL; at = at->next) {
        if (at->number == number && uuid_equal(at->topic_id, topic_id)) {
            return at;
        }
    }
    struct history *history = memory_new(sizeof *history);
    *history = (struct history){histories, topic_id, number,
                                .ends.item_bytes = sizeof(struct committed_end)};
    histories = history;
    return history;
}

struct log_oracle *committed_log(struct uuid topic_id, int32_t number)
{
    return &history_of(topic_id, number)->oracle;
}

void check_records_committed(const struct partition *partition, struct view batch)
{
    const struct group *group = partition->group;
    struct history *history = history_of(topic_log_id(group), partition->number);
    log_oracle_add(&history->oracle, batch);
    if (!group->is_restoring) {
        *(struct committed_end *)growing_add(&history->ends) =
            (struct committed_end){raft_commit_index(group->raft), history->oracle.end_offset};
    }
}

void check_records_cut(const struct partition *partition, int64_t offset)
{
    struct history *history = history_of(topic_log_id(partition->group), partition->number);
    log_oracle_cut(&history->oracle, offset);
    struct growing *ends = &history->ends;
    while (ends->count > 0 &&
           ((struct committed_end *)growing_at(ends, ends->count - 1))->offset > offset) {
        ends->count--;
    }
}

void check_records_forget(void)
{
    while (histories != NULL) {
        struct history *next = histories->next;
        log_oracle_free(&histories->oracle);
        growing_forget(&histories->ends);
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

/* A deleted batch whose base offset has flipped may look like the log's first one. */
static bool overlaps_next(struct view rest, const struct batch_header *header)
{
    struct view batch;
    struct batch_header next;
    return batch_next(&rest, &batch, &next) == STATUS_OK &&
           next.base_offset <= batch_last_offset(header);
}

/* Corruption below the log start offset is not repaired, so the check starts at the first valid
 * batch that reaches it. */
static struct view skip_deleted(struct view bytes, const struct partition_log *log)
{
    int64_t start_offset = log->start_offset;
    for (; bytes.length > 0; bytes = view_slice(bytes, 1, bytes.length - 1)) {
        struct view rest = bytes;
        struct view batch;
        struct batch_header header;
        if (batch_next(&rest, &batch, &header) == STATUS_OK &&
            batch_last_offset(&header) >= start_offset &&
            header.base_offset < (log_may_have_gaps(log) ? log->next_offset : start_offset + 1) &&
            batch_validate(batch, &header) == STATUS_OK && !overlaps_next(rest, &header)) {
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
    const struct log_oracle *committed = committed_log(topic_log_id(group), partition->number);
    struct view history = buffer_view(&committed->batches);
    world_require(partition_log_end(log) >= committed->end_offset,
                  "%s-%d ends at %" PRId64 " on node %d, but %" PRId64 " is committed",
                  topic_log_name(group), partition->number, partition_log_end(log),
                  node_current()->id, committed->end_offset);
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
            rest = skip_deleted(rest, log);
        }
        while (rest.length > 0) {
            struct view batch;
            struct batch_header header = {0};
            size_t position = file.length - rest.length;
            bool is_good =
                batch_next(&rest, &batch, &header) == STATUS_OK &&
                batch_validate(batch, &header) == STATUS_OK &&
                (!is_exact || view_equal(batch, take_batch_from(&history, log->start_offset)));
            world_require(is_good,
                          "node %d: %s has a wrong batch at byte %zu of %zu, with offset %" PRId64
                          "; the log has %" PRId64 " to %" PRId64,
                          node_current()->id, path, position, file.length, header.base_offset,
                          log->start_offset, partition_log_end(log));
        }
        buffer_free(&file);
    }
}

void check_segment_files(void)
{
    each_replica_log(check_files_of);
}

static void check_log_end(const struct partition *partition)
{
    const struct group *group = partition->group;
    const struct growing *ends = &history_of(topic_log_id(group), partition->number)->ends;
    for (size_t i = 0; i < ends->count; i++) {
        const struct committed_end *end = growing_at(ends, i);
        world_require(
            end->index > group->applied_index || end->offset <= partition_log_end(partition->log),
            "node %d opens %s-%d at index %" PRIu64 " with log end %" PRId64 ", but index "
            "%" PRIu64 " has %" PRId64,
            node_current()->id, topic_log_name(group), partition->number, group->applied_index,
            partition_log_end(partition->log), end->index, end->offset);
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_group_open(struct shard *shard, const struct group_start *start, struct group **out);
void __wrap_group_open(struct shard *shard, const struct group_start *start, struct group **out);

/* A later batch would reveal a short log by its gap, but until then the replica may lead. */
void __wrap_group_open(struct shard *shard, const struct group_start *start, struct group **out)
{
    __real_group_open(shard, start, out);
    if (group_is_online(*out) && (*out)->recovery.loss == NULL && !scenario.logs_may_differ &&
        !copies_is_given_up(*out)) {
        each_log_of(*out, check_log_end);
    }
}
/* NOLINTEND(bugprone-reserved-identifier) */
