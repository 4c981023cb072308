/* A mark that cannot be read is left out: a corrupt log or file must not look like another history.
 */
#include "broker/quorum/history_guard.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/peer/histories.h"
#include "broker/quorum/cluster.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/machine.h"
#include "broker/replica/startup.h"
#include "broker/replica/status.h"
#include "io/clock.h"
#include "io/file_whole.h"
#include "io/problems.h"
#include "messages/errors.h"
#include "protocol/crc32c.h"
#include "storage/log_dir.h"
#include "storage/log_writer.h"

enum { FILE_BYTES = 16, CHECKED_BYTES = 12, READ_STEP_BYTES = 1024 * 1024, RETRY_MS = 10000 };

struct history_guard {
    struct broker *broker;
    int64_t next_offset;        /* behind the last batch that was added */
    int64_t read_end;           /* the log end offset at the last read, also if that failed */
    int64_t opened_end;         /* see history_guard_is_news */
    int32_t opened_epoch;       /* of the last uncommitted batch then; 0: there was none */
    struct history_mark stored; /* in the file */
    uint64_t retry_ms;          /* after a failed write; monotonic */
    struct log_job job;
    struct history_mark writing; /* the job reads it while is_writing */
    bool is_writing;
    atomic_bool must_stop;
    atomic_bool must_reset;
};

struct history_guard *history_guard_new(struct broker *broker)
{
    assert(broker->histories == NULL);
    if (!broker->in_cluster) {
        return NULL;
    }
    struct history_guard *guard = memory_new_zero(1, sizeof *guard);
    guard->broker = broker;
    guard->stored.offset = -1;
    broker->histories = histories_new(broker->liveness);
    return guard;
}

void history_guard_free(struct history_guard *guard)
{
    if (guard != NULL) {
        histories_free(guard->broker->histories);
        guard->broker->histories = NULL;
        free(guard);
    }
}

static void path_of(const struct history_guard *guard, char path[FILE_PATH_MAX])
{
    file_path_format(path, "%s/" HISTORY_FILE, log_dir_path(guard->broker->log_dir));
}

static void read_file(struct history_guard *guard, struct group *group)
{
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    path_of(guard, path);
    enum status status = file_read_whole(path, FILE_BYTES, &bytes);
    if (status == STATUS_OK && bytes.length == FILE_BYTES &&
        crc32c((struct view){bytes.data, CHECKED_BYTES}) == load_be32(bytes.data + CHECKED_BYTES)) {
        guard->stored =
            (struct history_mark){0, (int64_t)load_be64(bytes.data), load_be32(bytes.data + 8)};
        histories_set_first(guard->broker->histories, guard->stored);
    } else if (status == STATUS_IO || status == STATUS_NO_FILES) {
        guard->retry_ms = UINT64_MAX; /* the file stays as it is until the node has restarted */
        unread_metadata(group, status);
    } else if (status != STATUS_NOT_FOUND) {
        log_warn("cluster", "Cannot read %s: %s. It is rebuilt from the metadata log.", path,
                 status_text(status == STATUS_OK ? STATUS_CORRUPT : status));
    }
    buffer_free(&bytes);
}

/* On the log writer's thread. */
static enum status write_file(struct log_job *job)
{
    const struct history_guard *guard = container_of(job, struct history_guard, job);
    char path[FILE_PATH_MAX];
    uint8_t bytes[FILE_BYTES];
    path_of(guard, path);
    store_be64(bytes, (uint64_t)guard->writing.timestamp_ms);
    store_be32(bytes + 8, guard->writing.crc);
    store_be32(bytes + CHECKED_BYTES, crc32c((struct view){bytes, CHECKED_BYTES}));
    return file_replace(path, (struct view){bytes, sizeof bytes}, true);
}

static void file_written(struct log_job *job, enum status status)
{
    struct history_guard *guard = container_of(job, struct history_guard, job);
    guard->is_writing = false;
    if (status == STATUS_OK) {
        guard->stored = guard->writing;
        return;
    }
    if (status != STATUS_CLOSED) {
        char path[FILE_PATH_MAX];
        path_of(guard, path);
        problem_note(PROBLEM_DISK_WRITE, ABOUT(.subject = view_text(path)),
                     "Cannot write %s: %s. Retrying.", path, status_text(status));
    }
    guard->retry_ms = clock_monotonic_ms() + RETRY_MS;
}

static void add_batch(struct history_guard *guard, const struct batch_header *header)
{
    if (header->base_offset >= guard->next_offset) {
        const struct history_mark mark = {header->base_offset, header->max_timestamp, header->crc};
        histories_add(guard->broker->histories, mark, header->leader_epoch,
                      header->base_offset == guard->next_offset);
        guard->next_offset = batch_last_offset(header) + 1;
    }
}

/* The reader has checked the batch's CRC and offset. */
static void add_record(void *context, const struct batch_header *header,
                       const struct record *record)
{
    (void)record;
    add_batch(context, header);
}

static void read_log(struct history_guard *guard, struct partition_log *log)
{
    struct log_reader reader;
    if (partition_log_end(log) == guard->read_end) {
        return;
    }
    guard->read_end = partition_log_end(log);
    log_reader_start(&reader, log, add_record, guard);
    reader.offset = guard->next_offset > reader.offset ? guard->next_offset : reader.offset;
    while (log_reader_step(&reader, READ_STEP_BYTES) == STATUS_OK) {
    }
    log_reader_free(&reader);
    histories_trim(guard->broker->histories, partition_log_start(log));
}

/* After a crash, the commit index is unknown and the latest batches are only in the Raft log. The
 * controller proposes a batch when the previous one is committed, so all but the last one are. */
static void read_raft_log(struct history_guard *guard, const struct raft *raft)
{
    struct batch_header previous = {.base_offset = -1};
    for (uint64_t index = raft_start_index(raft) + 1; index <= raft_last_index(raft); index++) {
        const struct raft_entry *entry = raft_entry_at(raft, index);
        struct view payload = slice_view(entry->payload);
        struct batch_header header;
        if (entry->kind != RAFT_ENTRY_DATA || payload.length <= GROUP_PAYLOAD_PREFIX ||
            payload.data[0] != PAYLOAD_BATCH) {
            continue;
        }
        payload = view_slice(payload, GROUP_PAYLOAD_PREFIX, payload.length - GROUP_PAYLOAD_PREFIX);
        if (batch_validate(payload, &header) != STATUS_OK) {
            return;
        }
        add_batch(guard, &previous);
        previous = header;
        guard->opened_end = max_i64(guard->opened_end, batch_last_offset(&header) + 1);
        guard->opened_epoch = header.leader_epoch;
    }
}

void history_guard_update(struct history_guard *guard, struct group *group)
{
    if (guard == NULL) {
        return;
    }
    struct partition *partition = group_partition(group, 0);
    int voters = 0;
    const struct group_status status = group_status(group);
    int64_t next_offset = partition_next_offset(partition);
    assert(status.id == METADATA_GROUP_ID);
    if (!status.is_offline && status.leads) {
        cluster_voters(status.shard, &voters);
    }
    histories_set_leader(guard->broker->histories, voters, (int64_t)raft_term(group_raft(group)),
                         next_offset > guard->next_offset ? next_offset : guard->next_offset);
    if (!status.is_offline && partition_log_of(partition) != NULL) {
        read_log(guard, partition_log_of(partition));
    }
}

void history_guard_open(struct history_guard *guard, struct group *group)
{
    if (guard != NULL) {
        read_file(guard, group);
        history_guard_update(guard, group);
        const struct group_status status = group_status(group);
        guard->opened_end = status.is_offline ? INT64_MAX : guard->read_end;
        read_raft_log(guard, group_raft(group));
        if (status.is_recovering && !status.is_offline) {
            bool is_blank = guard->broker->dirs[METADATA_DIR].boot->groups == NULL;
            guard->opened_end = is_blank ? INT64_MAX : 1;
        }
        if (group_loss_unchecked_offset(group) > 0) {
            guard->opened_end = group_loss_unchecked_offset(group);
        } else if (guard->opened_end != INT64_MAX && status.has_peers) {
            group_loss_store_unchecked(group, guard->opened_end);
        }
        histories_set_loaded(guard->broker->histories);
    }
}

void history_guard_note_batch(struct history_guard *guard, const struct batch_header *header)
{
    if (guard != NULL && guard->opened_epoch > 0 && header->leader_epoch > guard->opened_epoch &&
        guard->opened_end != INT64_MAX) {
        guard->opened_end = min_i64(guard->opened_end, header->base_offset);
    }
}

bool history_guard_is_news(const struct history_guard *guard, int64_t offset)
{
    return guard != NULL && offset >= guard->opened_end;
}

/* A node that has joined after a snapshot takes the first mark from the active controller. */
static void keep_first(struct history_guard *guard, const struct group *group, uint64_t now_ms)
{
    struct histories *histories = guard->broker->histories;
    struct history_mark first = histories_own_claim(histories).first;
    if (first.offset < 0 && guard->broker->metadata->ready) {
        first = histories_claim_of(histories, raft_leader(group_raft(group))).first;
        if (first.offset == 0) {
            histories_set_first(histories, first);
        }
    }
    bool is_stored = guard->stored.offset == 0 && guard->stored.crc == first.crc &&
                     guard->stored.timestamp_ms == first.timestamp_ms;
    if (first.offset == 0 && !is_stored && !guard->is_writing && now_ms >= guard->retry_ms) {
        guard->is_writing = true;
        guard->writing = first;
        guard->job = (struct log_job){.run = write_file, .done = file_written};
        const struct writer_queue to = replicas_metadata_writer(guard->broker->shards[0].replicas);
        log_writer_submit(to.writer, to.logs, &guard->job);
    }
}

/* A voter that shows the quorum to have another history, or -1. That takes a majority, or the
 * active controller of as many voters: a single voter that has started over stops no node. */
static int32_t find_witness(const struct history_guard *guard, bool is_unrelated)
{
    int count;
    const struct quorum_voter *voters = cluster_voters(&guard->broker->shards[0], &count);
    int foreign = 0;
    for (int i = 0; i < count; i++) {
        struct history_verdict verdict =
            histories_verdict(guard->broker->histories, voters[i].node_id);
        bool differs = is_unrelated ? verdict.is_unrelated : verdict.is_foreign;
        foreign += differs ? 1 : 0;
        if (differs && (verdict.led_voters >= count || foreign * 2 > count)) {
            return voters[i].node_id;
        }
    }
    return -1;
}

void history_guard_tick(struct history_guard *guard, struct group *group, uint64_t now_ms)
{
    if (guard == NULL || atomic_load(&guard->must_stop)) {
        return;
    }
    history_guard_update(guard, group);
    keep_first(guard, group, now_ms);
    int32_t witness = find_witness(guard, false);
    if (guard->broker->joins_new_quorum && !atomic_load(&guard->broker->serving) &&
        find_witness(guard, true) >= 0) {
        atomic_store(&guard->must_reset, true);
        atomic_store(&guard->must_stop, true);
        return;
    }
    witness = witness >= 0 ? witness : divergence_witness(group);
    if (witness >= 0) {
        log_error(
            "cluster",
            "Stopping: the metadata log in %s has another history than that of the controller "
            "quorum (node %d), under the same cluster id. The controllers have probably lost "
            "their data directories, or were restored from a backup. Nothing was deleted. "
            "Restore the controllers' latest directories, or rebuild the quorum from the newest "
            "log with ottla recover. To join without its data, move this directory aside "
            "(docs/reference/failures.md, When the controllers start over).",
            log_dir_path(guard->broker->log_dir), witness);
        atomic_store(&guard->must_stop, true);
    }
}

bool history_guard_must_stop(const struct broker *broker)
{
    const struct history_guard *guard = broker->metadata->history;
    return guard != NULL && atomic_load(&guard->must_stop);
}

bool history_guard_must_reset(const struct broker *broker)
{
    return history_guard_must_stop(broker) && atomic_load(&broker->metadata->history->must_reset);
}
