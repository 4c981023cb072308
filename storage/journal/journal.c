/* The journal as its users see it: open with replay, submit, marks, and the writer's loop.
 *
 * The happy path: journal_submit puts an operation on a list and wakes the writer; the writer takes
 * the whole list, packs what fits into a frame, writes it, calls `done` for what is on the disk,
 * and looks at the list again. A failure ends all operations with its status, now and later. When
 * the ring is full the writer waits for journal_mark or journal_allow_overflow.
 */
#include "storage/journal/journal.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/threads.h"
#include "storage/journal/journal_scan.h"
#include "storage/journal/journal_state.h"
#include "storage/space/disk_space.h"

enum { DEFAULT_SEAL_AFTER_MS = 100, STALL_LOOK_MS = 1000 };

void journal_take_pending(struct journal *journal)
{
    pthread_mutex_lock(&journal->lock);
    for (struct list_link *link = list_first(&journal->pending); link != NULL;
         link = list_next(&journal->pending, link)) {
        const struct journal_op *op = container_of(link, struct journal_op, link);
        journal->waiting_records += op->is_background ? 0 : op->record_count;
    }
    list_append_all(&journal->taken, &journal->pending);
    pthread_mutex_unlock(&journal->lock);
}

/* The next write of waiting operations. False when there are none or there is no room. */
static bool write_waiting(struct journal *journal, bool overlaps)
{
    size_t limit = 0;
    if (list_is_empty(&journal->taken) || !journal_make_room(journal, &limit)) {
        return false;
    }
    journal_write_operations(journal, limit, overlaps);
    return true;
}

static bool write_if_due(struct journal *journal)
{
    if (list_is_empty(&journal->taken) || !journal_can_overlap(journal)) {
        return false;
    }
    if (!journal->settings.threaded) {
        return write_waiting(journal, journal->settings.overlaps);
    }
    uint64_t now_ns = clock_monotonic_ns();
    now_ns = now_ns > journal->expired_ns ? now_ns : journal->expired_ns;
    uint64_t due_ns = journal_timing_due_ns(&journal->timing, now_ns, journal->write_count,
        journal->waiting_records);
    if (due_ns > now_ns) {
        journal->due_ns = due_ns;
        return false;
    }
    /* Through the page cache, one write could take the error that belongs to another. */
    bool is_direct = file_direct_unit(journal_ring_current(&journal->ring)->file) > 1;
    journal->timing.serial_until_ns = is_direct ? journal->timing.serial_until_ns : UINT64_MAX;
    return write_waiting(journal, journal_timing_overlaps(&journal->timing, now_ns));
}

/* Vouches for the last frame when nothing came after it for a while. */
static bool seal(struct journal *journal, bool at_once)
{
    pthread_mutex_lock(&journal->groups_lock);
    bool marks = journal_groups_have_marks(journal->groups);
    pthread_mutex_unlock(&journal->groups_lock);
    bool due = journal->now_ms >= journal->last_write_ms + journal->settings.seal_after_ms;
    if ((journal->sealed && !marks) || !(due || at_once) || journal->stalled) {
        return false;
    }
    size_t limit = 0;
    if (!journal_make_room(journal, &limit)) {
        return false;
    }
    /* Marks in this frame need not be vouched for: losing them costs only a longer replay. */
    enum status status = journal_write_frame(journal, limit);
    journal_trim_frames(journal, 1);
    journal->sealed = status == STATUS_OK;
    return true;
}

/* One turn of the writer; whether it did anything. */
static bool turn(struct journal *journal, uint64_t now_ms)
{
    journal->now_ms = now_ms;
    journal->due_ns = UINT64_MAX;
    journal_take_pending(journal);
    if (journal_status(journal) == STATUS_OK) {
        journal_erase_advance(journal);
    }
    enum status status = journal_status(journal);
    if (status != STATUS_OK) {
        bool any = !list_is_empty(&journal->taken);
        journal_end_all(journal, status);
        return any;
    }
    if (journal_complete_writes(journal) || (journal->pool != NULL && journal_extend_ring(journal))
        || write_if_due(journal) || journal_perform_last_write(journal)) {
        return true;
    }
    bool is_idle = journal->write_count == 0 && journal->due_ns == UINT64_MAX;
    return is_idle && journal_status(journal) == STATUS_OK
        && (journal_tend_ring(journal) || seal(journal, false)
            || (!list_is_empty(&journal->taken) && !journal->stalled));
}

/* When the writer must look again though nobody wakes it; 0 for never. */
static uint64_t next_deadline_ms(const struct journal *journal)
{
    uint64_t deadline = 0;
    if (journal->stalled) {
        return journal->now_ms + STALL_LOOK_MS;
    }
    if (!journal->sealed && journal->write_count == 0) {
        deadline = journal->last_write_ms + journal->settings.seal_after_ms;
    }
    if (deadline == 0 && !journal->has_shrunk && disk_space_is_full(journal->settings.space)) {
        deadline = journal->now_ms + STALL_LOOK_MS;
    }
    return deadline != 0 ? deadline : journal_erase_deadline_ms(journal);
}

/* Waits for work; false when the journal is to stop and nothing is left to do. */
static bool wait_for_work(struct journal *journal)
{
    bool failed = journal_status(journal) != STATUS_OK;
    uint64_t deadline = failed ? 0 : next_deadline_ms(journal) * 1000000;
    deadline = journal->due_ns != UINT64_MAX ? journal->due_ns : deadline;
    struct timespec until = {(time_t)(deadline / 1000000000), (long)(deadline % 1000000000)};
    pthread_mutex_lock(&journal->lock);
    int error = 0;
    while (list_is_empty(&journal->pending) && !journal->nudged && !journal->stopping
        && error != ETIMEDOUT) {
        error = deadline == 0 ? pthread_cond_wait(&journal->wake, &journal->lock)
                              : pthread_cond_timedwait(&journal->wake, &journal->lock, &until);
        assert(error == 0 || error == ETIMEDOUT);
    }
    journal->nudged = false;
    journal->expired_ns = error == ETIMEDOUT && deadline == journal->due_ns ? deadline : 0;
    bool go_on = !journal->stopping || !list_is_empty(&journal->pending);
    pthread_mutex_unlock(&journal->lock);
    return go_on;
}

static void *writer_main(void *context)
{
    struct journal *journal = context;
    bool go_on = true;
    pthread_setname_np(pthread_self(), "journal");
    while (go_on) {
        if (!turn(journal, clock_monotonic_ms())) {
            go_on = wait_for_work(journal);
        }
    }
    return NULL;
}

static void init_locks(struct journal *journal)
{
    pthread_condattr_t attributes;
    int error = pthread_condattr_init(&attributes);
    error += pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    error += pthread_cond_init(&journal->wake, &attributes);
    error += pthread_mutex_init(&journal->lock, NULL);
    error += pthread_mutex_init(&journal->groups_lock, NULL);
    assert(error == 0);
    pthread_condattr_destroy(&attributes);
}

static struct journal *new_journal(const struct journal_settings *settings,
    const struct journal_handler *handler)
{
    struct journal *journal = memory_new_zero(1, sizeof *journal);
    init_locks(journal);
    list_init(&journal->pending);
    list_init(&journal->taken);
    list_init(&journal->packed);
    journal->groups = journal_groups_new();
    journal->handler = *handler;
    journal->settings = *settings;
    journal->settings.directory = NULL; /* the ring has a copy */
    if (settings->seal_after_ms == 0) {
        journal->settings.seal_after_ms = DEFAULT_SEAL_AFTER_MS;
    }
    return journal;
}

static void free_journal(struct journal *journal)
{
    assert(list_is_empty(&journal->pending) && list_is_empty(&journal->taken));
    enum status status = journal_preallocation_end(journal);
    (void)status; /* no frame depends on it */
    journal_jobs_free(journal);
    journal_ring_close(&journal->ring);
    journal_groups_free(journal->groups);
    journal_trim_frames(journal, 0);
    pthread_cond_destroy(&journal->wake);
    pthread_mutex_destroy(&journal->lock);
    pthread_mutex_destroy(&journal->groups_lock);
    free(journal);
}

enum status journal_open(const struct journal_settings *settings,
    const struct journal_handler *handler, struct journal **result)
{
    assert(handler->replay != NULL && handler->damage != NULL);
    *result = NULL;
    struct journal *journal = new_journal(settings, handler);
    enum status status = journal_ring_open(&journal->ring, settings);
    if (status == STATUS_OK) {
        status = journal_scan(&journal->ring, journal->groups, handler, &journal->sequence);
    }
    if (status == STATUS_OK && journal->sequence < settings->min_sequence) {
        log_error("journal", "The journal in %s is older than its data directory: it ends at frame "
                  "%" PRIu64 ", and has had %" PRIu64 ".", settings->directory, journal->sequence,
                  settings->min_sequence);
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_OK && settings->is_separate) {
        status = journal_ring_allocate(&journal->ring);
    }
    if (status != STATUS_OK) {
        log_error("journal", "Cannot open the journal in %s: %s.", settings->directory,
                  status_text(status));
        free_journal(journal);
        return status;
    }
    journal_groups_end_replay(journal->groups);
    journal->synced = journal->stats.synced_sequence = journal->sequence;
    journal->has_shrunk = settings->is_separate; /* that would free nothing for the logs */
    journal->sealed = journal->sequence == 0;
    journal->now_ms = clock_monotonic_ms();
    journal->last_write_ms = journal->now_ms;
    journal_erase_start(journal);
    if (settings->threaded && !thread_start(&journal->thread, 0, writer_main, journal)) {
        log_error("journal", "Cannot start the journal's thread: %s.", strerror(errno));
        free_journal(journal);
        return STATUS_LIMIT;
    }
    *result = journal;
    return STATUS_OK;
}

static void stop_thread(struct journal *journal)
{
    pthread_mutex_lock(&journal->lock);
    journal->stopping = true;
    pthread_cond_signal(&journal->wake);
    pthread_mutex_unlock(&journal->lock);
    if (journal->settings.threaded) {
        int error = pthread_join(journal->thread, NULL);
        assert(error == 0);
    }
}

void journal_close(struct journal *journal)
{
    stop_thread(journal);
    do {
        journal_take_pending(journal);
    } while (journal_sync(journal) == STATUS_OK && write_waiting(journal, false));
    if (journal_status(journal) == STATUS_OK) {
        seal(journal, true);
    }
    journal_take_pending(journal);
    journal_end_all(journal, STATUS_CLOSED);
    free_journal(journal);
}

void journal_abandon(struct journal *journal)
{
    pthread_mutex_lock(&journal->lock);
    if (journal->status == STATUS_OK) {
        journal->status = STATUS_CLOSED;
    }
    pthread_mutex_unlock(&journal->lock);
    stop_thread(journal);
    journal_take_pending(journal);
    journal_end_all(journal, STATUS_CLOSED);
    free_journal(journal);
}

static void hold_payloads(const struct journal_op *op)
{
    assert(op->done != NULL && op->record_count > 0);
    for (size_t i = 0; i < op->record_count; i++) {
        assert(op->records[i].payload.length <= JOURNAL_PAYLOAD_MAX);
        if (op->records[i].payload.block != NULL && !op->keeps_payloads) {
            block_ref(op->records[i].payload.block);
        }
    }
}

void journal_submit_all(struct journal *journal, struct list *ops)
{
    for (struct list_link *link = list_first(ops); link != NULL; link = list_next(ops, link)) {
        hold_payloads(container_of(link, struct journal_op, link));
    }
    pthread_mutex_lock(&journal->lock);
    assert(!journal->stopping);
    list_append_all(&journal->pending, ops);
    pthread_mutex_unlock(&journal->lock);
    pthread_cond_signal(&journal->wake); /* after that, or the writer wakes to wait for the lock */
}

void journal_submit(struct journal *journal, struct journal_op *op)
{
    struct list ops;
    list_init(&ops);
    list_push_back(&ops, &op->link);
    journal_submit_all(journal, &ops);
}

static void nudge(struct journal *journal)
{
    pthread_mutex_lock(&journal->lock);
    journal->nudged = true;
    pthread_cond_signal(&journal->wake);
    pthread_mutex_unlock(&journal->lock);
}

void journal_running(struct journal *journal)
{
    atomic_store(&journal->running, true);
}

void journal_allow_overflow(struct journal *journal)
{
    if (!atomic_exchange(&journal->may_overflow, true)) {
        nudge(journal);
    }
}

void journal_mark(struct journal *journal, uint64_t group, uint64_t index)
{
    pthread_mutex_lock(&journal->groups_lock);
    journal_groups_mark(journal->groups, group, index, true);
    pthread_mutex_unlock(&journal->groups_lock);
    nudge(journal);
}

/* The record that a group is gone, on its way into the journal. */
struct forgotten {
    struct journal_op op;
    struct journal_record record;
};

static void forgotten_done(struct journal_op *op, enum status status)
{
    (void)status; /* the owner says it again at the next start */
    free(container_of(op, struct forgotten, op));
}

void journal_forget(struct journal *journal, uint64_t group)
{
    pthread_mutex_lock(&journal->groups_lock);
    journal_groups_forget(journal->groups, group);
    pthread_mutex_unlock(&journal->groups_lock);
    struct forgotten *forgotten = memory_new_zero(1, sizeof *forgotten);
    forgotten->record = (struct journal_record){.kind = JOURNAL_FORGET, .group = group};
    forgotten->op = (struct journal_op){
        .records = &forgotten->record, .record_count = 1, .done = forgotten_done};
    journal_submit(journal, &forgotten->op);
}

bool journal_run_once(struct journal *journal, uint64_t now_ms)
{
    assert(!journal->settings.threaded);
    return turn(journal, now_ms);
}

enum status journal_status(struct journal *journal)
{
    pthread_mutex_lock(&journal->lock);
    enum status status = journal->status;
    pthread_mutex_unlock(&journal->lock);
    return status;
}

void journal_read_stats(struct journal *journal, struct journal_stats *stats)
{
    pthread_mutex_lock(&journal->lock);
    *stats = journal->stats;
    pthread_mutex_unlock(&journal->lock);
    stats->limit_bytes = journal->ring.limit_bytes;
}

/* The other half covers frame headers, votes, marks and the reserve of the last file. */
size_t journal_max_payload_bytes(const struct journal *journal)
{
    uint64_t bytes = journal->ring.assured_bytes / 2;
    return bytes < JOURNAL_PAYLOAD_MAX ? (size_t)bytes : JOURNAL_PAYLOAD_MAX;
}

/* Copies are requested when three quarters of the ring are in use, and must fit in the rest. */
size_t journal_max_uncommitted_payload_bytes(const struct journal *journal)
{
    uint64_t bytes = journal->ring.limit_bytes / 8;
    size_t max = journal_max_payload_bytes(journal);
    return bytes < max ? (size_t)bytes : max;
}
