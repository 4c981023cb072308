/* The replica's side of an install: one partition after the other is read up to where the order
 * says, then everything is flushed, the checkpoint vouches for it, and Raft goes on behind it.
 *
 * Meanwhile entries are not applied. The attempt ends with an error when the leader cannot be
 * read, the log cannot be written, the group ends, or a checkpoint is being written just when this
 * one wants to write its own (the next attempt has then little left to do). */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/list_each.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/node.h"
#include "broker/replica/caching/write_cache.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/read/deletions.h"
#include "broker/replica/recovery/group_reopen.h"
#include "broker/replica/recovery/group_loss.h"
#include "broker/replica/core/group_members.h"
#include "broker/replica/reassignment/catch_up_reads.h"
#include "broker/replica/reassignment/install.h"
#include "broker/replica/memory/backlog.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/producers/past_producers.h"
#include "broker/replica/reassignment/throttle.h"
#include "broker/replica/space/full_disk.h"
#include "broker/replica/core/topic_logs.h"
#include "io/problems.h"
#include "messages/errors.h"
#include "messages/peer_install.h"
#include "protocol/records.h"
#include "storage/arrivals.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/log_dir.h"
#include "storage/remote/adopted_producers.h"

enum {
    BACKLOG_PAUSE_MS = 20,
    WRITER_PAUSE_MS = 2,
    FLUSH_BYTES = 8 * 1024 * 1024, /* so many are synced while the next are read */
};

struct install {
    struct catch_up_reads reads;
    struct log_job job;
    struct shard_timer pause;    /* for a throttle, the log writer, or room in the backlog */
    struct list_link paused;     /* in the shard's installs that pause */
    struct group *group;
    struct install_order *order;
    struct checkpoint checkpoint;
    struct adopted_producers producers;
    struct checkpoint_store *checkpoints;
    bool shares_checkpoint;
    size_t at;                   /* the partition under way */
    size_t unwritten_bytes;      /* taken since the latest flush began */
    int64_t flush_offset;        /* up to where that flush syncs the partition under way */
    unsigned flushes;            /* under way */
    enum status status;          /* of the flushes */
    uint32_t unclean_term;       /* of the grant that both sides knew at the start */
};

static void advance(struct install *install);

static void end(struct install *install, int16_t error)
{
    struct group *group = install->group;
    struct install_order *order = install->order;
    assert(claims_is_held(&group->claims, CLAIM_CATCH_UP) && install->flushes == 0);
    catch_up_reads_cancel(&install->reads);
    claims_release(&group->claims, CLAIM_CATCH_UP);
    backlog_end_catch_up(group);
    checkpoint_free(&install->checkpoint);
    adopted_producers_free(&install->producers);
    free(install);
    if (error != KAFKA_NONE) {
        log_info("replica", "The catch-up of %s from node %d failed: %s. The leader retries it.",
                 GROUP_LABEL(group), order->leader, kafka_error_name(error));
        problem_note(PROBLEM_CATCH_UP_FAILING, ABOUT_GROUP(group),
                     "The catch-up of %s from node %d keeps failing with %s.", GROUP_LABEL(group),
                     order->leader, kafka_error_name(error));
    }
    order->done(order, error);
    if (!group_is_closed(group)) {
        group_resume(group);
    }
    group_io_done(group);
}

/* The checkpoint is on the disk: Raft may go on behind it. */
static void restored(struct install *install)
{
    struct group *group = install->group;
    const struct install_order *order = install->order;
    struct raft_event event = {.kind = RAFT_EVENT_RESTORED};
    event.snapshot.index = order->index;
    event.snapshot.term = order->index_term;
    event.snapshot.members = order->members;
    event.snapshot.member_count = order->member_count;
    event.snapshot.unclean_term = install->unclean_term;
    group_step(group, &event);
    if (raft_commit_index(group->raft) < order->index) {
        end(install, KAFKA_NOT_LEADER_OR_FOLLOWER); /* it leads, or was told so too late */
        return;
    }
    if (order->index > group->applied_index) {
        group->applied_index = order->index;
        group->applied_term = order->index_term;
        group_members_set(group, order->members, order->member_count, order->index);
        move_epoch_raise(group, order->move_epoch);
    }
    log_info("replica", "Finished the catch-up of %s from node %d, at Raft index %" PRIu64 ".",
             GROUP_LABEL(group), order->leader, order->index);
    end(install, KAFKA_NONE);
}

/* On the log writer's thread. */
static enum status write_checkpoint(struct log_job *job)
{
    struct install *install = container_of(job, struct install, job);
    enum status status = adopted_producers_write(&install->producers);
    const struct checkpoint *checkpoint = &install->checkpoint;
    return status != STATUS_OK ? status
        : checkpoint_store_write(install->checkpoints, &checkpoint, 1, install->shares_checkpoint);
}

static void checkpoint_written(struct log_job *job, enum status status)
{
    struct install *install = container_of(job, struct install, job);
    struct group *group = install->group;
    bool again = group_checkpoint_unlock(group);
    if (status != STATUS_OK || group_is_closed(group)) {
        end(install, KAFKA_KAFKA_STORAGE_ERROR);
        return;
    }
    group->checkpoint.is_from_catch_up = true;
    restored(install);
    if (again && !group_is_closed(group)) {
        group_checkpoint(group);
    }
}

static bool is_checkpoint_needed(struct log_job *job)
{
    return !group_is_closed(container_of(job, struct install, job)->group);
}

static void fill_checkpoint(struct install *install)
{
    struct group *group = install->group;
    const struct install_order *order = install->order;
    struct checkpoint *checkpoint = &install->checkpoint;
    *checkpoint = (struct checkpoint){
        .group = group->id, .index = order->index, .term = order->index_term,
        .unclean_term = install->unclean_term, .has_unclean_term = true};
    checkpoint->members = memory_new(order->member_count * sizeof *checkpoint->members);
    checkpoint->members_index = order->index;
    checkpoint->move_epoch = order->move_epoch;
    for (; checkpoint->member_count < order->member_count; checkpoint->member_count++) {
        const struct raft_member *member = &order->members[checkpoint->member_count];
        checkpoint->members[checkpoint->member_count] =
            (struct checkpoint_member){.id = member->id, .flags = member->flags};
    }
    lost_tail_adopt(group, order->lost_tail);
    lost_tail_save(group, &checkpoint->lost_tail);
    checkpoint->partition_count =
        topic_log_checkpoint_partitions(group, &checkpoint->partitions);
}

/* False if a snapshot is corrupt. */
static bool adopt_producers(struct install *install)
{
    for (size_t i = 0; i < install->order->partition_count; i++) {
        const struct install_partition *wanted = &install->order->partitions[i];
        struct partition *partition = group_log(install->group, wanted->number, false);
        if (wanted->producers.length > 0 && partition != NULL &&
            partition_log_end(partition->log) == wanted->end_offset &&
            !adopted_producers_add(&install->producers, partition->log, wanted->producers)) {
            return false;
        }
        if (partition != NULL) {
            past_producers_merge(partition, wanted->past_producers);
            producer_state_forget_below(partition_log_producers(partition->log),
                                        wanted->horizon.known_from);
        }
    }
    return true;
}

static void all_flushed(struct install *install)
{
    struct group *group = install->group;
    if (install->status != STATUS_OK || !group_is_online(group)) {
        end(install, KAFKA_KAFKA_STORAGE_ERROR);
        return;
    }
    if (group->checkpoint.is_running) {
        end(install, KAFKA_OPERATION_NOT_ATTEMPTED); /* its index would replace this one's */
        return;
    }
    if (!adopt_producers(install)) {
        end(install, KAFKA_CORRUPT_MESSAGE);
        return;
    }
    for (int32_t i = 0; i < group->partition_count; i++) {
        log_cleaner_save_allowed(group->partitions[i]->log);
    }
    group_checkpoint_lock(group);
    fill_checkpoint(install);
    install->checkpoints = log_dir_checkpoints(group->dir->data->log_dir);
    install->shares_checkpoint = group_checkpoint_is_shared(group);
    install->job = (struct log_job){.run = write_checkpoint, .done = checkpoint_written,
                                    .waits_for_space = is_checkpoint_needed, .fatal = true};
    log_writer_submit(group->dir->writer, group->dir->logs, &install->job);
}

static void flushed(void *context, enum status status, int64_t synced_offset)
{
    struct install *install = context;
    (void)synced_offset;
    assert(install->flushes > 0);
    install->status = status != STATUS_OK ? status : install->status;
    if (--install->flushes == 0) {
        all_flushed(install);
    }
}

static void flush_all(struct install *install)
{
    struct group *group = install->group;
    assert(install->flushes == 0);
    install->flushes = 1; /* held until every flush is asked for */
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            install->flushes++;
            partition_log_flush(at->log, flushed, install);
        }
    }
    flushed(install, STATUS_OK, 0);
}

/* The catch-up may be over by now. It learns the result from the log's synced offset and status. */
static void written(void *context, enum status status, int64_t synced_offset)
{
    (void)context;
    (void)status; /* the log keeps it */
    (void)synced_offset;
}

/* Starts a flush when one is due. False if the previous one has to end first. */
static bool keep_writing(struct install *install, struct partition_log *log)
{
    if (install->unwritten_bytes < FLUSH_BYTES) {
        return true;
    }
    if (partition_log_synced(log) < install->flush_offset &&
        partition_log_status(log) == STATUS_OK) {
        return false;
    }
    install->unwritten_bytes = 0;
    install->flush_offset = partition_log_end(log);
    partition_log_flush(log, written, NULL);
    return true;
}

/* The log goes on where the leader's begins: with the whole batch, in whose middle that may be. In
 * a compacted log the first batch may also start later. */
static bool begin_anew(struct partition *partition, int64_t log_start, struct view batches)
{
    struct view batch;
    struct batch_header header;
    int64_t end_offset = partition_log_end(partition->log);
    if (batch_next(&batches, &batch, &header) != STATUS_OK || header.base_offset < end_offset) {
        return false;
    }
    int64_t start = header.base_offset < log_start ? header.base_offset : log_start;
    return start == end_offset || partition_restart(partition, start) == STATUS_OK;
}

/* No CRC covers a base offset. */
static bool are_in_order(struct view batches)
{
    struct view batch;
    struct batch_header header;
    int64_t last_offset = -1;
    while (batch_next(&batches, &batch, &header) == STATUS_OK) {
        if (header.base_offset <= last_offset) {
            return false;
        }
        last_offset = batch_last_offset(&header);
    }
    return true;
}

/* Appends what the log lacks, up to where the order says, or one batch further if the leader has
 * compacted the last ones away. False when the bytes are not good. */
static bool take_batches(struct install *install, struct partition *partition, struct slice batches)
{
    const struct install_partition *wanted = &install->order->partitions[install->at];
    struct view rest = slice_view(batches);
    struct view batch;
    struct batch_header header;
    enum status status;
    while ((status = batch_next(&rest, &batch, &header)) == STATUS_OK) {
        int64_t end_offset = partition_log_end(partition->log);
        if (header.base_offset < end_offset) {
            continue;
        }
        if (end_offset >= wanted->end_offset) {
            return true;
        }
        /* The topic may have been compacted once. If so, the leader confirms the gap by starting
         * its next response with this batch. */
        if (header.base_offset > end_offset && batch.data != batches.data &&
            !partition_log_may_have_gaps(partition->log)) {
            return true;
        }
        struct slice slice = {batches.block, batch.data, batch.length};
        if (batch_validate(batch, &header) != STATUS_OK ||
            partition_take(partition, slice) != STATUS_OK) {
            return false;
        }
        if (header.producer_id >= 0 && batch_last_offset(&header) < wanted->horizon.active_from) {
            producer_state_set_idle(partition_log_producers(partition->log), header.producer_id,
                                    batch_last_offset(&header) < wanted->horizon.kept_from);
        }
        install->unwritten_bytes += batch.length;
    }
    return status == STATUS_NOT_FOUND || status == STATUS_TRUNCATED;
}

static void pause_over(struct shard_timer *timer)
{
    struct install *install = container_of(timer, struct install, pause);
    assert(claims_is_held(&install->group->claims, CLAIM_CATCH_UP));
    list_remove(&install->paused);
    advance(install);
}

/* It goes on by itself after that time. */
static void pause_for(struct install *install, uint64_t wait_ms)
{
    struct shard *shard = install->group->shard;
    assert(!list_contains(&install->paused) && !install->pause.set && wait_ms > 0);
    install->pause.run = pause_over;
    list_push_back(&shard->replicas->paused, &install->paused);
    shard_timer_set(shard, &install->pause, wait_ms);
}

static void discard(struct install *install, const struct partition *partition,
                    int64_t allowed_offset)
{
    struct group *group = install->group;
    log_warn("replica", "The log of %s-%d ends at offset %" PRId64 ", but node %d has purged "
             "tombstones up to offset %" PRId64 ". Discarding the local replica of %s and copying "
             "it again.", topic_log_name(group), partition->number,
             partition_log_end(partition->log), install->order->leader, allowed_offset,
             GROUP_LABEL(group));
    group_io_begin(group);
    end(install, KAFKA_OFFSET_OUT_OF_RANGE);
    bool is_still_behind = group_is_online(group) &&
                           raft_role(group->raft) != RAFT_LEADER &&
                           !log_cleaner_can_copy_from(partition->log, allowed_offset);
    if (is_still_behind) {
        group_reopen(group, (struct reopening){REOPEN_KEEP_NOTHING});
    }
    group_io_done(group);
}

static void take_response(struct install *install, struct partition *partition,
                          struct slice batches, int64_t allowed_offset)
{
    int64_t log_start = install->order->partitions[install->at].log_start;
    int64_t before = partition_log_end(partition->log);
    if (!are_in_order(slice_view(batches)) ||
        (before < log_start && !begin_anew(partition, log_start, slice_view(batches)))) {
        end(install, KAFKA_CORRUPT_MESSAGE);
        return;
    }
    if (!log_cleaner_can_copy_from(partition->log, allowed_offset)) {
        discard(install, partition, allowed_offset);
        return;
    }
    log_cleaner_allow_purge(partition->log, allowed_offset);
    log_cleaner_save_allowed(partition->log);
    if (!take_batches(install, partition, batches) || partition_log_end(partition->log) == before) {
        end(install, KAFKA_CORRUPT_MESSAGE);
    } else {
        advance(install);
    }
}

static void read_done(struct catch_up_reads *reads, const struct peer_read_response *response,
                      struct block *block)
{
    struct install *install = container_of(reads, struct install, reads);
    struct group *group = install->group;
    const struct install_partition *wanted = &install->order->partitions[install->at];
    struct partition *partition = group_log(group, wanted->number, false);
    int16_t error = response->error_code;
    if (error == KAFKA_NONE && (!group_is_online(group) || partition == NULL)) {
        error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (error != KAFKA_NONE) {
        end(install, error);
        return;
    }
    if (response->wait_ms > 0) {
        pause_for(install, min_u64((uint64_t)response->wait_ms, THROTTLE_WAIT_MS_MAX));
        return;
    }
    throttle_count(group, wanted->number, THROTTLE_FOLLOWER, response->batches.length);
    struct slice batches = {block, response->batches.data, response->batches.length};
    take_response(install, partition, batches, response->allowed_offset);
}

void install_end_pause(struct group *group)
{
    struct list *paused = &group->shard->replicas->paused;
    LIST_EACH(struct install, install, paused, paused) {
        if (install->group == group) {
            assert(!group_is_online(group));
            list_remove(&install->paused);
            shard_timer_stop(&install->pause);
            end(install, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        }
    }
}

/* A pause begins only when no read is in flight. */
static void read_more(struct install *install, struct partition *partition)
{
    const struct install_partition *wanted = &install->order->partitions[install->at];
    int64_t offset = max_i64(partition_log_end(partition->log), wanted->log_start);
    uint64_t wait_ms = throttle_wait_ms(install->group, partition->number, THROTTLE_FOLLOWER);
    if (wait_ms == 0 && !keep_writing(install, partition->log)) {
        wait_ms = WRITER_PAUSE_MS;
    }
    if (wait_ms == 0 && !backlog_admits_read(install->group)) {
        wait_ms = BACKLOG_PAUSE_MS;
    }
    catch_up_reads_aim(&install->reads, partition->number, offset, wanted->end_offset);
    if (wait_ms == 0) {
        catch_up_reads_send(&install->reads);
    } else if (install->reads.count == 0) {
        pause_for(install, wait_ms);
    }
}

static void advance(struct install *install)
{
    const struct install_order *order = install->order;
    if (!group_is_online(install->group) || full_disk_stops_catch_up(install->group, order)) {
        end(install, KAFKA_KAFKA_STORAGE_ERROR);
        return;
    }
    for (; install->at < order->partition_count; install->at++) {
        const struct install_partition *wanted = &order->partitions[install->at];
        struct partition *partition = group_log(install->group, wanted->number, true);
        if (partition == NULL || partition->log == NULL || partition->damaged) {
            end(install, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
            return;
        }
        if (partition_log_end(partition->log) < wanted->log_start &&
            wanted->log_start == wanted->end_offset &&
            partition_restart(partition, wanted->log_start) != STATUS_OK) {
            end(install, KAFKA_KAFKA_STORAGE_ERROR);
            return;
        }
        arrivals_adopt(partition->log, wanted->arrivals);
        deletions_note_unknown(partition, wanted->log_start);
        if (partition_log_end(partition->log) < wanted->end_offset) {
            read_more(install, partition);
            return;
        }
        catch_up_reads_cancel(&install->reads);
        install->flush_offset = 0;
        enum status status = partition_log_delete_records(partition->log, wanted->log_start);
        assert(status == STATUS_OK);
        (void)status;
    }
    flush_all(install);
}

static int16_t objection(struct group *group, const struct install_order *order)
{
    if (!group_is_online(group)) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (order->term < raft_term(group->raft) || raft_role(group->raft) == RAFT_LEADER ||
        !group_loss_lets_lead(group, order->term)) {
        return KAFKA_FENCED_LEADER_EPOCH;
    }
    /* Only a leader that knows the same unclean grant gets its Raft messages through. */
    bool is_followed = raft_leader(group->raft) == order->leader &&
                       raft_term(group->raft) == order->term;
    if ((!is_followed && group->topic != NULL && raft_unclean_term(group->raft) > 0) ||
        claims_must_wait(&group->claims, CLAIM_CATCH_UP) ||
        !divergence_allows_catch_up(group, order->leader, order->term)) {
        return KAFKA_OPERATION_NOT_ATTEMPTED;
    }
    return full_disk_stops_catch_up(group, order) ? KAFKA_KAFKA_STORAGE_ERROR : KAFKA_NONE;
}

static int64_t lacking_offsets(struct group *group, const struct install_order *order)
{
    int64_t lacking = 0;
    for (size_t i = 0; i < order->partition_count; i++) {
        const struct install_partition *wanted = &order->partitions[i];
        const struct partition *partition = group_log(group, wanted->number, false);
        int64_t end =
            partition != NULL && partition->log != NULL ? partition_log_end(partition->log) : 0;
        end = end > wanted->log_start ? end : wanted->log_start;
        int64_t count = wanted->end_offset > end ? wanted->end_offset - end : 0;
        lacking = count < INT64_MAX - lacking ? lacking + count : INT64_MAX;
    }
    return lacking;
}

void install_take(struct group *group, struct install_order *order)
{
    int16_t error = objection(group, order);
    assert(!group_is_closed(group) && order->done != NULL);
    if (error == KAFKA_NONE && placing_exists(group, 0)) {
        /* The copy would overwrite or remove batches that the journal refers to. */
        group_make_room(group);
        error = KAFKA_OPERATION_NOT_ATTEMPTED;
    }
    if (error == KAFKA_NONE && !write_cache_is_empty(group)) {
        write_cache_drain(group);
        error = KAFKA_OPERATION_NOT_ATTEMPTED;
    }
    if (error == KAFKA_NONE && !backlog_begin_catch_up(group, lacking_offsets(group, order))) {
        error = KAFKA_OPERATION_NOT_ATTEMPTED;
    }
    if (error != KAFKA_NONE) {
        order->done(order, error);
        return;
    }
    assert(order->index > 0 && order->member_count > 0);
    struct install *install = memory_new_zero(1, sizeof *install);
    install->group = group;
    install->order = order;
    catch_up_reads_init(&install->reads, group, order->leader, read_done);
    install->unclean_term = (uint32_t)raft_unclean_term(group->raft);
    claims_take(&group->claims, CLAIM_CATCH_UP);
    group_io_begin(group);
    log_debug("replica", "Starting the catch-up of %s from node %d, up to Raft index %" PRIu64 ".",
              GROUP_LABEL(group), order->leader, order->index);
    advance(install);
}
