/* A file is due when it was begun before the last interval. The journal then leaves it, asks for
 * checkpoints, and frees it. journal_preallocate.c writes the zeros.
 *
 * The zeros start once two frames call the file free, and go from its end down to its first page,
 * which then says "unused". A start takes every other file for one with records. Cache files are
 * removed by the same interval. */
#include "storage/journal/journal_erase.h"

#include "storage/journal/journal_state.h"
#include "storage/space/disk_space.h"

void journal_erase_start(struct journal *journal)
{
    journal->erasure =
        (struct journal_erasure){.next_ms = journal->now_ms + journal->settings.erase_interval_ms,
                                 .written = journal->sequence > 0 ? journal->ring.generation : 0,
                                 .seen = journal->ring.generation};
}

/* A file that began with zeros and has only votes and marks needs no erasure. */
static bool has_records(const struct journal *journal, const struct journal_file *file)
{
    const struct journal_ring *ring = &journal->ring;
    return file->number != ring->current
               ? file->file != NULL && file->dirty_bytes > 0
               : journal->erasure.written == ring->generation || file->dirty_bytes > ring->position;
}

uint64_t journal_erase_deadline_ms(const struct journal *journal)
{
    bool has_work = false;
    for (uint32_t i = 0; i < journal->ring.file_count && !has_work; i++) {
        has_work = has_records(journal, &journal->ring.files[i]);
    }
    return has_work && journal->settings.erase_interval_ms > 0 ? journal->erasure.next_ms : 0;
}

/* On a full disk, a new file or an overwrite could take the space that deletions need. */
static bool may_erase(const struct journal *journal)
{
    return atomic_load(&journal->running) && !journal->stalled &&
           !disk_space_is_full(journal->settings.space);
}

static void end_interval(struct journal *journal)
{
    struct journal_erasure *erasure = &journal->erasure;
    struct journal_ring *ring = &journal->ring;
    bool keeps_current =
        erasure->seen == ring->generation && !has_records(journal, journal_ring_current(ring));
    erasure->next_ms = journal->now_ms + journal->settings.erase_interval_ms;
    erasure->due = erasure->seen - keeps_current;
    erasure->seen = ring->generation;
    enum status status = erasure->due >= ring->oldest && may_erase(journal)
                             ? journal_leave_files(journal, erasure->due)
                             : STATUS_OK;
    if (status != STATUS_OK) {
        journal_fail(journal, status);
    }
}

void journal_erase_advance(struct journal *journal)
{
    const struct journal_ring *ring = &journal->ring;
    if (journal->settings.erase_interval_ms > 0 && journal->now_ms >= journal->erasure.next_ms) {
        end_interval(journal);
    }
    /* Only frames free a file, so an idle journal writes empty ones. */
    if (journal->sealed && journal->erasure.due > 0 &&
        ring->proven_oldest <= journal->erasure.due && may_erase(journal) &&
        (ring->proven_oldest < ring->durable_oldest || journal_can_free(journal))) {
        journal->sealed = false;
    }
}

/* The last frame may be damaged without a trace, so the one before it must also call the file
 * free. */
const struct journal_file *journal_erase_next(struct journal *journal)
{
    const struct journal_ring *ring = &journal->ring;
    for (uint32_t i = 0; i < ring->file_count && journal->erasure.due > 0; i++) {
        const struct journal_file *file = &ring->files[i];
        if (i != ring->current && has_records(journal, file) &&
            file->generation <= journal->erasure.due && file->generation < ring->proven_oldest) {
            return may_erase(journal) ? file : NULL;
        }
    }
    return NULL;
}
