/* Filling and writing frames, and what follows from a written one: operations are done, counters
 * move, older files may become free. A failed write or sync stops the journal for good. */
#include "storage/journal/journal_state.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "storage/journal/journal_layout.h"
#include "storage/flush/write_pacer.h"

/* Notes and packs a record that the journal itself writes. */
static void pack_own(struct journal *journal, const struct journal_record *record)
{
    journal_groups_note(journal->groups, record, journal->ring.generation);
    size_t packed = journal_frame_add(journal->frame, record, 0);
    assert(packed == 0);
}

/* Votes that hold old files, and marks: so many that at least half the frame is left. */
static void pack_votes_and_marks(struct journal *journal)
{
    struct journal_record record;
    size_t most = journal->frame->limit / 2;
    pthread_mutex_lock(&journal->groups_lock);
    uint64_t entry = journal_groups_oldest_entry(journal->groups);
    uint64_t limit = entry < journal->ring.generation ? entry : journal->ring.generation;
    while (journal->frame->length < most
        && journal_groups_old_vote(journal->groups, limit, &record)) {
        pack_own(journal, &record);
    }
    while (journal->frame->length < most && journal_groups_take_mark(journal->groups, &record)) {
        pack_own(journal, &record);
    }
    pthread_mutex_unlock(&journal->groups_lock);
}

static void note_operation(struct journal *journal, const struct journal_op *op)
{
    pthread_mutex_lock(&journal->groups_lock);
    for (size_t i = 0; i < op->record_count; i++) {
        journal_groups_note(journal->groups, &op->records[i], journal->ring.generation);
    }
    pthread_mutex_unlock(&journal->groups_lock);
}

/* Packs records of one operation until it or the frame ends; whether the operation is whole. */
static bool pack_operation(struct journal *journal, const struct journal_op *op)
{
    if (op->layout != NULL && journal->record_at == 0 && journal->payload_at == 0) {
        if (journal_layout_add(op->layout, journal->frame)) {
            note_operation(journal, op);
            return true;
        }
        if (journal->frame->limit == JOURNAL_FRAME_MAX && !list_is_empty(&journal->packed)) {
            return false; /* it starts the next frame; only the end of a file splits it */
        }
    }
    while (journal->record_at < op->record_count) {
        const struct journal_record *record = &op->records[journal->record_at];
        if (!journal_frame_has_room(journal->frame)) {
            return false;
        }
        if (journal->payload_at == 0) {
            pthread_mutex_lock(&journal->groups_lock);
            journal_groups_note(journal->groups, record, journal->ring.generation);
            pthread_mutex_unlock(&journal->groups_lock);
        }
        journal->payload_at = journal_frame_add(journal->frame, record, journal->payload_at);
        if (journal->payload_at < record->payload.length) {
            return false;
        }
        journal->payload_at = 0;
        journal->record_at++;
    }
    return true;
}

static void pack_operations(struct journal *journal)
{
    struct list_link *link;
    while ((link = list_first(&journal->taken)) != NULL) {
        struct journal_op *op = container_of(link, struct journal_op, link);
        if (!pack_operation(journal, op)) {
            return;
        }
        journal->record_at = 0;
        journal->waiting_records -= op->is_background ? 0 : op->record_count;
        list_remove(link);
        list_push_back(&journal->packed, link);
    }
}

static void end_operation(struct journal_op *op, enum status status)
{
    for (size_t i = 0; i < op->record_count && !op->keeps_payloads; i++) {
        block_unref(op->records[i].payload.block);
    }
    op->done(op, status);
}

static void end_list(struct list *list, enum status status)
{
    struct list_link *link;
    while ((link = list_pop_front(list)) != NULL) {
        end_operation(container_of(link, struct journal_op, link), status);
    }
}

static struct journal_write *write_at(struct journal *journal, unsigned number)
{
    return &journal->writes[(journal->first_write + number) % JOURNAL_MAX_WRITES];
}

static void end_first_write(struct journal *journal, enum status status)
{
    struct journal_write *write = write_at(journal, 0);
    for (unsigned i = write->frame_count; i > 0; i--) {
        journal->spare_frames[journal->spare_count++] = write->frames[i - 1];
    }
    journal->frames_in_flight -= write->frame_count;
    journal->first_write = (journal->first_write + 1) % JOURNAL_MAX_WRITES;
    journal->write_count--;
    end_list(&write->ops, status);
}

void journal_end_all(struct journal *journal, enum status status)
{
    assert(status != STATUS_OK);
    while (journal->write_count > 0) {
        struct journal_job *job = &write_at(journal, 0)->job;
        enum status ended = job->is_in_pool ? journal_job_wait(job) : status;
        (void)ended; /* it only had to let go of the payloads */
        end_first_write(journal, status);
    }
    journal->waiting_records = 0;
    end_list(&journal->taken, status);
    journal->record_at = 0;
    journal->payload_at = 0;
}

void journal_fail(struct journal *journal, enum status status)
{
    assert(status != STATUS_OK);
    pthread_mutex_lock(&journal->lock);
    bool first = journal->status == STATUS_OK;
    if (first) {
        journal->status = status;
    }
    pthread_mutex_unlock(&journal->lock);
    if (first) {
        log_error("journal", "Cannot write to the journal: %s. All writes to %s fail until the "
                  "broker restarts.", status_text(status), journal->ring.directory);
        if (journal->handler.failed != NULL) {
            journal->handler.failed(journal->handler.context, status);
        }
    }
    journal_end_all(journal, status);
}

/* The oldest generation needed, by what is written so far. */
static uint64_t oldest_needed(struct journal *journal)
{
    pthread_mutex_lock(&journal->groups_lock);
    uint64_t entry = journal_groups_oldest_entry(journal->groups);
    uint64_t vote = journal_groups_oldest_vote(journal->groups);
    pthread_mutex_unlock(&journal->groups_lock);
    uint64_t oldest = entry < vote ? entry : vote;
    oldest = oldest < journal->ring.generation ? oldest : journal->ring.generation;
    return oldest > journal->ring.oldest ? oldest : journal->ring.oldest;
}

static void count_write(struct journal *journal, const struct journal_write *write)
{
    struct journal_stats *stats = &journal->stats;
    const struct journal_sample *sample = &write->sample;
    uint64_t took_ns = sample->ended_ns - sample->started_ns;
    pthread_mutex_lock(&journal->lock);
    stats->frames++;
    stats->synced_sequence = journal->synced + write->frame_count;
    for (unsigned i = 0; i < write->frame_count; i++) {
        stats->records += write->frames[i]->piece_count;
        stats->payload_bytes += write->frames[i]->length;
    }
    if (sample->records > 0 && sample->ended_ns > journal->busy_until_ns) {
        uint64_t new_ns = sample->ended_ns - journal->busy_until_ns;
        stats->busy_ns += new_ns < took_ns ? new_ns : took_ns;
        journal->busy_until_ns = sample->ended_ns;
    }
    stats->written_bytes += sample->bytes;
    stats->sync_bytes = journal_timing_sync_bytes(&journal->timing);
    stats->write_ns += took_ns;
    stats->longest_write_ns = took_ns > stats->longest_write_ns ? took_ns : stats->longest_write_ns;
    stats->capacity_bytes = journal->ring.file_count * journal->ring.file_bytes;
    stats->used_bytes = (journal->ring.generation - journal->ring.oldest + 1)
        * journal->ring.file_bytes;
    stats->direct = journal->ring.direct;
    pthread_mutex_unlock(&journal->lock);
}

static void update_pacer(const struct journal *journal)
{
    const struct journal_ring *ring = &journal->ring;
    write_pacer_note_journal(journal->settings.pacer);
    if (journal->settings.pacer != NULL && journal->settings.threaded) {
        atomic_store(&journal->settings.pacer->sync_bytes, journal->stats.sync_bytes);
    }
    if ((ring->generation - ring->oldest) * ring->file_bytes * 8 >= ring->limit_bytes * 5) {
        write_pacer_hurry(journal->settings.pacer); /* only checkpoints free the ring */
    }
}

static void complete_first_write(struct journal *journal)
{
    struct journal_write *write = write_at(journal, 0);
    enum status status = journal_job_wait(&write->job);
    if (status != STATUS_OK) {
        journal_fail(journal, status);
        return;
    }
    journal_take_pending(journal);
    write->sample.waiting_records = journal->waiting_records;
    journal_timing_add(&journal->timing, &write->sample);
    count_write(journal, write);
    journal->synced += write->frame_count;
    journal->synced_oldest = write->next_oldest;
    journal->ring.proven_oldest = journal->ring.durable_oldest;
    journal->ring.durable_oldest = write->oldest;
    if (write->sample.records > 0) {
        update_pacer(journal);
    }
    if (journal->handler.begin_completions != NULL) {
        journal->handler.begin_completions();
    }
    end_first_write(journal, STATUS_OK);
    if (journal->handler.end_completions != NULL) {
        journal->handler.end_completions();
    }
}

bool journal_complete_writes(struct journal *journal)
{
    unsigned before = journal->write_count;
    while (journal->write_count > 0 && atomic_load(&write_at(journal, 0)->job.has_ended)) {
        complete_first_write(journal);
    }
    return journal->write_count < before;
}

bool journal_perform_last_write(struct journal *journal)
{
    for (unsigned i = journal->write_count; i > 0; i--) {
        struct journal_job *job = &write_at(journal, i - 1)->job;
        if (!job->is_in_pool && !atomic_load(&job->has_ended)) {
            enum status status = journal_job_wait(job);
            (void)status; /* the job keeps it */
            journal_complete_writes(journal);
            return true;
        }
    }
    return false;
}

enum status journal_sync(struct journal *journal)
{
    while (journal->write_count > 0) {
        complete_first_write(journal);
    }
    return journal_status(journal);
}

static enum status perform(struct log_job *job)
{
    struct journal_write *write = container_of(job, struct journal_write, job.job);
    struct iovec parts[JOURNAL_WRITE_FRAMES * JOURNAL_FRAME_PARTS];
    int count = 0;
    for (unsigned i = 0; i < write->frame_count; i++) {
        const struct journal_frame *frame = write->frames[i];
        memcpy(parts + count, frame->parts, (size_t)frame->part_count * sizeof parts[0]);
        count += frame->part_count;
    }
    write->sample.started_ns = clock_monotonic_ns();
    enum status status = file_write(write->file, write->position, parts, count);
    write->sample.ended_ns = clock_monotonic_ns();
    return status;
}

/* Recovery trusts the last frame's `oldest`, so that must not rest on a frame that may be torn. */
static struct journal_write *begin_write(struct journal *journal)
{
    struct journal_ring *ring = &journal->ring;
    bool is_overlapped = journal->write_count > 0;
    assert(journal->write_count < JOURNAL_MAX_WRITES);
    journal->synced_oldest = is_overlapped ? journal->synced_oldest : oldest_needed(journal);
    ring->oldest = journal->synced_oldest;
    struct journal_write *write = write_at(journal, journal->write_count++);
    *write = (struct journal_write){.job = {.job.run = perform, .journal = journal},
        .file = journal_ring_current(ring)->file, .position = ring->position,
        .oldest = ring->oldest, .sample.is_overlapped = is_overlapped};
    list_init(&write->ops);
    return write;
}

static struct journal_frame *take_frame(struct journal *journal)
{
    assert(journal->frames_in_flight < JOURNAL_MAX_FRAMES);
    journal->frames_in_flight++;
    if (journal->spare_count > 0) {
        return journal->spare_frames[--journal->spare_count];
    }
    struct journal_frame *frame = memory_new(sizeof *frame);
    journal_frame_init(frame);
    return frame;
}

void journal_trim_frames(struct journal *journal, unsigned kept)
{
    while (journal->spare_count > kept) {
        struct journal_frame *frame = journal->spare_frames[--journal->spare_count];
        journal_frame_free(frame);
        free(frame);
    }
}

static void add_frame(struct journal *journal, struct journal_write *write, size_t limit_bytes,
    bool with_operations)
{
    journal->frame = write->frames[write->frame_count++] = take_frame(journal);
    journal->frame->takes_apart = journal_ring_takes_sectors(&journal->ring);
    journal_frame_begin(journal->frame, ++journal->sequence, limit_bytes);
    pack_votes_and_marks(journal);
    if (with_operations) {
        pack_operations(journal);
    }
    /* A frame without records needs nobody to vouch for it. */
    journal->sealed = journal->frame->piece_count == 0 && !with_operations;
    size_t padded = journal_frame_finish(journal->frame, (struct journal_frame_header){
        .generation = journal->ring.generation, .oldest = write->oldest,
        .synced = journal->synced, .file_count = journal->ring.file_count,
        .flags = journal->opened ? 0 : JOURNAL_FRAME_OPENED});
    journal_ring_advance(&journal->ring, padded);
    list_append_all(&write->ops, &journal->packed);
    write->sample.bytes += padded;
    journal->opened = true;
}

static enum status start_write(struct journal *journal, struct journal_write *write, bool overlaps)
{
    write->next_oldest = oldest_needed(journal);
    journal->last_write_ms = journal->now_ms;
    journal->last_write_bytes = write->sample.bytes;
    enum status status = journal_preallocation_clear(journal, journal->ring.position);
    if (status != STATUS_OK) {
        journal_fail(journal, status);
        return status;
    }
    bool is_in_flight = overlaps && (journal_job_start(&write->job) || journal->settings.overlaps);
    return is_in_flight ? STATUS_OK : journal_sync(journal);
}

enum status journal_write_frame(struct journal *journal, size_t limit_bytes)
{
    enum status status = journal_sync(journal);
    if (status != STATUS_OK) {
        return status;
    }
    struct journal_write *write = begin_write(journal);
    add_frame(journal, write, limit_bytes, false);
    return start_write(journal, write, false);
}

bool journal_can_overlap(const struct journal *journal)
{
    return journal->write_count < JOURNAL_MAX_WRITES
        && journal->frames_in_flight < JOURNAL_MAX_FRAMES;
}

/* The first frame of a file is written alone: recovery takes a gap at the start for corruption. */
void journal_write_operations(struct journal *journal, size_t limit_bytes, bool overlaps)
{
    struct journal_write *write = begin_write(journal);
    size_t waiting_records = journal->waiting_records;
    journal->erasure.written = journal->ring.generation;
    do {
        add_frame(journal, write, limit_bytes, true);
        bool takes_more = !list_is_empty(&journal->taken) && write->position > 0
            && write->frame_count < JOURNAL_WRITE_FRAMES
            && journal->frames_in_flight < JOURNAL_MAX_FRAMES;
        limit_bytes = takes_more ? journal_usable_room(journal) : 0;
    } while (limit_bytes > 0);
    write->sample.records = waiting_records - journal->waiting_records;
    enum status status = start_write(journal, write, overlaps && write->position > 0);
    (void)status; /* a failure has already ended everything that waits */
}
