/* Where the next frame goes: switching files, freeing the oldest ones, growing, and calling for
 * checkpoints when the ring fills up.
 *
 * While no free file waits, a reserve at the end of the current file is left alone: freeing the
 * oldest file needs frames of its own (votes that lie in it move on, then one that says that it is
 * not needed), and those must find room when nothing else does. Growth that fails is tried again
 * when it is needed; only when freeing can never help does the journal give up.
 *
 * A checkpoint frees files without a write to the journal, so writes can wait for it. Every other
 * way to free a file needs a write, and for that the ring overflows.
 */
#include "storage/journal/journal_state.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/problems.h"
#include "storage/space/disk_space.h"

enum { PRESSURE_INTERVAL_MS = 1000, PRESSURE_GROUPS_MAX = 4096, RESERVE_PAGES = 4 };
enum { NEXT_START_BYTES = 128 * 1024 };
enum { REMOVAL_FRAMES = 2, REMOVAL_BYTES = REMOVAL_FRAMES * JOURNAL_PAGE };

/* Checkpoints cannot free a file then, so the spare one is needed for the deletions that end it. */
static bool is_exhausted(const struct journal *journal)
{
    return disk_space_is_exhausted(journal->settings.space);
}

/* Room that only the freeing of files may use. */
static uint64_t reserve_bytes(struct journal *journal)
{
    pthread_mutex_lock(&journal->groups_lock);
    uint64_t votes = journal_groups_vote_count(journal->groups);
    pthread_mutex_unlock(&journal->groups_lock);
    uint64_t reserve = RESERVE_PAGES * JOURNAL_PAGE
        + journal_page_align(2 * votes * sizeof(struct journal_piece_header));
    if (is_exhausted(journal) && atomic_load(&journal->running)) {
        reserve = 2 * reserve + NEXT_START_BYTES; /* in place of the spare file */
    }
    uint64_t most = journal_ring_current(&journal->ring)->size_bytes / 2;
    return reserve < most ? reserve : most;
}

static size_t whole_pages(uint64_t room)
{
    room -= room % JOURNAL_PAGE;
    return room < JOURNAL_FRAME_MAX ? (size_t)room : JOURNAL_FRAME_MAX;
}

bool journal_can_free(struct journal *journal)
{
    pthread_mutex_lock(&journal->groups_lock);
    uint64_t oldest = journal_groups_oldest_entry(journal->groups);
    pthread_mutex_unlock(&journal->groups_lock);
    return journal->ring.durable_oldest < journal->ring.generation
        && oldest > journal->ring.durable_oldest;
}

/* Whether a vote lies in a file that has nothing else to keep it. */
static bool votes_are_behind(struct journal *journal)
{
    pthread_mutex_lock(&journal->groups_lock);
    uint64_t entry = journal_groups_oldest_entry(journal->groups);
    uint64_t vote = journal_groups_oldest_vote(journal->groups);
    pthread_mutex_unlock(&journal->groups_lock);
    return vote < entry && vote < journal->ring.generation;
}

/* Free files to be left alone. Once the groups run, the last one is kept for an overflow on a disk
 * that has no room for another. */
static uint32_t spare_count(struct journal *journal)
{
    struct journal_ring *ring = &journal->ring;
    bool keep_one = atomic_load(&journal->running) && ring->oldest < ring->generation &&
                    (ring->growth_failed || !journal_ring_may_grow(ring)) && !is_exhausted(journal);
    return keep_one ? 1 : 0;
}

/* Whether a free file waits that may be used. */
static bool has_usable(struct journal *journal)
{
    return journal_ring_free_count(&journal->ring) > spare_count(journal);
}

/* Whether the current file is the spare one: what is left of it is for the next start too. */
static bool spare_is_in_use(struct journal *journal)
{
    return journal_ring_free_count(&journal->ring) < spare_count(journal);
}

/* Begins the next file when the one before is durable. */
static enum status begin_file(struct journal *journal)
{
    enum status status = journal_sync(journal);
    if (status == STATUS_OK) {
        journal_ring_switch(&journal->ring);
    }
    return status;
}

/* Moves votes out of the oldest files and writes the frame that says they are free; in the spare
 * file when the current one has no page left. */
static enum status free_files(struct journal *journal)
{
    enum status status = STATUS_OK;
    size_t room = whole_pages(journal_ring_room(&journal->ring));
    if (room < JOURNAL_PAGE && journal_ring_free_count(&journal->ring) > 0) {
        status = begin_file(journal);
        room = whole_pages(journal_ring_room(&journal->ring));
    }
    while (status == STATUS_OK && votes_are_behind(journal) && room >= JOURNAL_PAGE) {
        status = journal_write_frame(journal, room);
        room = whole_pages(journal_ring_room(&journal->ring));
    }
    if (status == STATUS_OK && room >= JOURNAL_PAGE) {
        status = journal_write_frame(journal, room);
    }
    return status;
}

/* After a start, all replayed entries are uncommitted until the elections end, so those come first.
 * A ring that is mostly carried entries would be as full after their copy, and copy for ever. */
static bool wants_copies(struct journal *journal)
{
    pthread_mutex_lock(&journal->groups_lock);
    uint64_t carried_bytes = journal_groups_carried_bytes(journal->groups);
    pthread_mutex_unlock(&journal->groups_lock);
    return journal->stats.written_bytes >= journal->ring.file_bytes / 2
        && carried_bytes <= journal_ring_used_bytes(&journal->ring) / 2;
}

/* Tells the owner which groups hold the files up to this generation. */
static void call_for_checkpoints_to(struct journal *journal, uint64_t generation)
{
    journal->last_pressure_ms = journal->now_ms;
    uint64_t *ids = memory_new(PRESSURE_GROUPS_MAX * sizeof *ids);
    pthread_mutex_lock(&journal->groups_lock);
    size_t count = journal_groups_holding(journal->groups, generation, ids, PRESSURE_GROUPS_MAX);
    pthread_mutex_unlock(&journal->groups_lock);
    log_debug("journal", "Checkpointing the %zu partition groups that have entries in the "
              "journal's oldest files.", count);
    if (journal->handler.pressure != NULL) {
        const struct journal_pressure pressure = {.groups = ids, .count = count,
            .is_stalled = journal->stalled, .wants_copies = wants_copies(journal)};
        journal->handler.pressure(journal->handler.context, &pressure);
    }
    free(ids);
}

static void call_for_checkpoints(struct journal *journal)
{
    uint64_t used = journal->ring.generation - journal->ring.oldest + 1;
    call_for_checkpoints_to(journal, journal->ring.oldest + used / 4);
}

static uint32_t file_limit(const struct journal *journal)
{
    const struct journal_ring *ring = &journal->ring;
    bool is_short = ring->growth_failed && ring->file_count < ring->file_limit;
    return is_short ? ring->file_count : ring->file_limit;
}

/* Begins the next file; early warning when most of the ring is in use. */
static enum status switch_file(struct journal *journal)
{
    enum status status = begin_file(journal);
    uint64_t used = journal->ring.generation - journal->ring.oldest + 1;
    if (status == STATUS_OK && used * 4 >= (uint64_t)file_limit(journal) * 3) {
        call_for_checkpoints(journal);
    }
    return status;
}

/* A removed group responds to no pressure, and holds its files until its FORGET is written. */
static bool has_waiting_forget(const struct journal *journal)
{
    for (struct list_link *link = list_first(&journal->taken); link != NULL;
         link = list_next(&journal->taken, link)) {
        const struct journal_op *op = container_of(link, struct journal_op, link);
        for (size_t i = 0; i < op->record_count; i++) {
            if (op->records[i].kind == JOURNAL_FORGET) {
                return true;
            }
        }
    }
    return false;
}

static void stall(struct journal *journal)
{
    bool first = !journal->stalled;
    journal->stalled = true;
    if (first) {
        problem_note(PROBLEM_JOURNAL_FULL, ABOUT(.subject = VIEW_LITERAL("journal")),
                     "The journal is full; writes wait for checkpoints.");
        pthread_mutex_lock(&journal->lock);
        journal->stats.stalls++;
        journal->stats.is_stalled = true;
        pthread_mutex_unlock(&journal->lock);
    }
    if (first || journal->now_ms >= journal->last_pressure_ms + PRESSURE_INTERVAL_MS) {
        call_for_checkpoints(journal);
        if (has_waiting_forget(journal)) {
            journal_allow_overflow(journal);
        }
    }
}

/* No checkpoint can free a file, so the ring takes the disk's reserve or a smaller file. */
static enum status grow_on_full_disk(struct journal *journal)
{
    enum status status = STATUS_NO_SPACE;
    while (status == STATUS_NO_SPACE && !journal->settings.is_separate
        && disk_space_release(journal->settings.space, journal->ring.file_bytes)) {
        status = journal_ring_grow(&journal->ring);
    }
    return status == STATUS_NO_SPACE ? journal_ring_grow_small(&journal->ring) : status;
}

/* A free file, by freeing or growing. STATUS_BUSY when checkpoints must come first. */
static enum status get_free_file(struct journal *journal)
{
    enum status status = journal_sync(journal);
    status = status == STATUS_OK ? journal_preallocation_end(journal) : status;
    if (status == STATUS_OK && !has_usable(journal) && journal_can_free(journal)) {
        status = free_files(journal);
    }
    if (status != STATUS_OK || has_usable(journal)) {
        return status;
    }
    enum status grown =
        journal_ring_may_grow(&journal->ring) ? journal_ring_grow(&journal->ring) : STATUS_LIMIT;
    if (grown == STATUS_NO_SPACE && journal->ring.oldest == journal->ring.generation) {
        grown = grow_on_full_disk(journal);
    }
    if (grown == STATUS_OK) {
        return has_usable(journal) ? STATUS_OK : STATUS_BUSY;
    }
    bool hopeless = journal->ring.oldest == journal->ring.generation && grown != STATUS_LIMIT
        && grown != STATUS_NO_FILES;
    return hopeless ? grown : STATUS_BUSY;
}

/* Room for the next frame in the current file; while no free file waits, without the reserve. */
static size_t frame_room(struct journal *journal)
{
    uint64_t room = journal_ring_room(&journal->ring);
    if (!has_usable(journal)) {
        uint64_t reserve = reserve_bytes(journal);
        room = room > reserve ? room - reserve : 0;
    }
    return whole_pages(room);
}

static size_t usable_room(struct journal *journal)
{
    return spare_is_in_use(journal) ? 0 : frame_room(journal);
}

/* Finds room in a full ring: in another file, or else in the spare one. STATUS_BUSY: the disk has
 * none. */
static enum status overflow(struct journal *journal, size_t *limit_bytes)
{
    struct journal_ring *ring = &journal->ring;
    enum status status = journal_preallocation_end(journal);
    if (status != STATUS_OK) {
        return status;
    }
    enum status grown = journal_ring_grow(ring);
    bool needs_file = frame_room(journal) < JOURNAL_PAGE;
    if (needs_file && journal_ring_free_count(ring) == 0 && grown == STATUS_NO_SPACE) {
        grown = grow_on_full_disk(journal);
    }
    if (needs_file && journal_ring_free_count(ring) > 0 && ring->position > 0) {
        status = switch_file(journal);
    }
    *limit_bytes = frame_room(journal);
    if (status != STATUS_OK || *limit_bytes >= JOURNAL_PAGE) {
        return status;
    }
    problem_note(PROBLEM_JOURNAL_FULL, ABOUT(.subject = view_text(ring->directory)),
                 "The journal is full, and cannot add a file to %s: %s. Writes wait for that.",
                 ring->directory, status_text(grown));
    return STATUS_BUSY;
}

size_t journal_usable_room(struct journal *journal)
{
    return usable_room(journal);
}

bool journal_make_room(struct journal *journal, size_t *limit_bytes)
{
    enum status status = STATUS_OK;
    if (spare_is_in_use(journal) && journal_can_free(journal)) {
        status = free_files(journal);
    }
    *limit_bytes = usable_room(journal);
    if (status == STATUS_OK && *limit_bytes < JOURNAL_PAGE && !has_usable(journal)) {
        status = get_free_file(journal);
        *limit_bytes = usable_room(journal);
    }
    if (status == STATUS_OK && *limit_bytes < JOURNAL_PAGE) {
        status = switch_file(journal);
        *limit_bytes = usable_room(journal);
        status = status == STATUS_OK && *limit_bytes < JOURNAL_PAGE ? STATUS_BUSY : status;
    }
    bool may_overflow = atomic_exchange(&journal->may_overflow, false);
    if (status == STATUS_BUSY && (may_overflow || !atomic_load(&journal->running))) {
        status = overflow(journal, limit_bytes);
    }
    if (status == STATUS_BUSY) {
        stall(journal);
        return false;
    }
    if (status != STATUS_OK) {
        journal_fail(journal, status);
        return false;
    }
    if (journal->stalled) {
        pthread_mutex_lock(&journal->lock);
        journal->stats.is_stalled = false;
        pthread_mutex_unlock(&journal->lock);
    }
    journal->stalled = false;
    assert(*limit_bytes >= JOURNAL_PAGE);
    return true;
}

enum status journal_leave_files(struct journal *journal, uint64_t generation)
{
    struct journal_ring *ring = &journal->ring;
    enum status status = STATUS_OK;
    if (generation == ring->generation && ring->position > 0
        && (ring->generation - ring->oldest + 1) * 2 <= file_limit(journal)) {
        status = journal_preallocation_end(journal);
        if (status == STATUS_OK && !has_usable(journal) && journal_ring_may_grow(ring)) {
            enum status grown = journal_ring_grow(ring);
            (void)grown; /* the current file stays until the next interval */
        }
        if (status == STATUS_OK && has_usable(journal)) {
            status = begin_file(journal);
            journal->sealed = false;
        }
    }
    if (status == STATUS_OK) {
        call_for_checkpoints_to(journal, generation);
    }
    return status;
}

/* The last resort of a directory without a reserve: segments can be deleted only after a few more
 * writes and a checkpoint. */
static enum status give_up_space(struct journal *journal)
{
    uint64_t freed_bytes = 0;
    journal->has_shrunk = true;
    enum status status = journal_preallocation_end(journal);
    status = status == STATUS_OK ? journal_ring_shrink(&journal->ring, &freed_bytes) : status;
    if (status == STATUS_OK && freed_bytes > 0) {
        log_info("journal", "The disk has no free space and no reserve; freed %" PRIu64 " KiB of "
                 "the journal.", freed_bytes / 1024);
    }
    return status;
}

static bool needs_file_soon(struct journal *journal)
{
    struct journal_ring *ring = &journal->ring;
    return ring->position > journal_ring_current(ring)->size_bytes / 2 && !has_usable(journal);
}

bool journal_extend_ring(struct journal *journal)
{
    struct journal_ring *ring = &journal->ring;
    bool wants_file = needs_file_soon(journal) && !journal_can_free(journal) && !ring->growth_failed
        && journal_ring_may_grow(ring) && !disk_space_is_full(journal->settings.space);
    return journal_preallocate(journal, wants_file);
}

/* A file that the last frame counts, or a gap in the numbers, would look like a loss at the next
 * open. So the previous removal is synced first, and two frames leave the file out, because the
 * last one may be damaged without a trace. */
static enum status remove_last_file(struct journal *journal)
{
    enum status status = file_sync_directory(journal->ring.directory);
    if (status != STATUS_OK) {
        return status == STATUS_NO_FILES ? STATUS_BUSY : status;
    }
    journal_ring_drop_last(&journal->ring);
    for (int i = 0; i < REMOVAL_FRAMES && status == STATUS_OK; i++) {
        status = journal_write_frame(journal, JOURNAL_PAGE);
    }
    return status == STATUS_OK ? journal_ring_remove_dropped(&journal->ring) : status;
}

/* One step back to the configured size, which does not wait for the current file to fill.
 * STATUS_BUSY: there is none now. */
static enum status reduce_overflow(struct journal *journal)
{
    struct journal_ring *ring = &journal->ring;
    enum status status = journal_preallocation_end(journal);
    if (status != STATUS_OK) {
        return status;
    }
    if (journal_can_free(journal)) {
        uint64_t before = ring->durable_oldest;
        status = free_files(journal);
        return status == STATUS_OK && ring->durable_oldest == before ? STATUS_BUSY : status;
    }
    if (journal_ring_free_count(ring) < 2) {
        return STATUS_BUSY; /* the spare file stays */
    }
    bool has_room = journal_ring_room(ring) >= reserve_bytes(journal) + REMOVAL_BYTES;
    if (journal_ring_has_free_overflow(ring) && has_room) {
        return remove_last_file(journal);
    }
    bool leaves_file = (ring->current >= ring->file_limit || !has_room) && ring->position > 0
        && journal_ring_next(ring)->number < ring->file_limit;
    return leaves_file ? begin_file(journal) : STATUS_BUSY;
}

bool journal_tend_ring(struct journal *journal)
{
    bool worked = false;
    enum status status =
        is_exhausted(journal) && !journal->has_shrunk ? give_up_space(journal) : STATUS_OK;
    if (status == STATUS_OK && needs_file_soon(journal) && journal_can_free(journal)) {
        status = free_files(journal);
        worked = has_usable(journal);
    }
    if (status == STATUS_OK && journal->ring.file_count > journal->ring.file_limit
        && atomic_load(&journal->running)) {
        status = reduce_overflow(journal);
        worked = worked || status == STATUS_OK;
        status = status == STATUS_BUSY ? STATUS_OK : status;
    }
    if (status != STATUS_OK) {
        journal_fail(journal, status);
    }
    return worked || status != STATUS_OK || journal_extend_ring(journal);
}
