/* Zeros keep a distance from the frames, so that a frame seldom has to wait for them. */
#include "storage/journal/journal_preallocate.h"

#include <assert.h>

#include "base/min_max.h"
#include "storage/journal/journal_format.h"
#include "storage/journal/journal_state.h"

enum {
    START_FRAMES = 4, /* zeros would delay the syncs of a node's first start */
    STEP_BYTES = 256 * 1024,
    DISTANCE_BYTES = 256 * 1024,
    AHEAD_BYTES = 1024 * 1024,      /* and as much again as the file has frames */
    LARGE_WRITE_BYTES = 128 * 1024, /* such writes cost less unfilled than the zeros would */
};

static enum status run(struct log_job *job)
{
    struct journal_preallocation *step = container_of(job, struct journal_preallocation, job.job);
    struct journal_ring *ring = &step->job.journal->ring;
    if (step->erases && step->from == 0) {
        return journal_ring_mark_unused(&step->file);
    }
    return step->creates
               ? journal_ring_create(ring, step->file.number, ring->file_bytes, &step->file.file)
               : journal_ring_fill(ring, &step->file, step->from, step->to);
}

/* A file that could not be created is tried again when the ring needs it. */
enum status journal_preallocation_end(struct journal *journal)
{
    struct journal_preallocation *step = &journal->preallocation;
    struct journal_ring *ring = &journal->ring;
    if (!step->is_running) {
        return STATUS_OK;
    }
    enum status status = journal_job_wait(&step->job);
    step->is_running = false;
    if (step->creates) {
        ring->growth_failed = status != STATUS_OK;
        if (status == STATUS_OK) {
            journal_ring_add(ring, step->file.number, ring->file_bytes, step->file.file);
        }
        return STATUS_OK;
    }
    struct journal_file *file = &ring->files[step->file.number];
    file->filled_bytes = file->filled_bytes > step->to ? file->filled_bytes : step->to;
    if (step->erases && file->generation == step->file.generation) {
        file->dirty_bytes = step->from;
    }
    return status;
}

enum status journal_preallocation_clear(struct journal *journal, uint64_t position)
{
    const struct journal_preallocation *step = &journal->preallocation;
    bool collides = step->file.number == journal->ring.current && step->from < position;
    return collides ? journal_preallocation_end(journal) : STATUS_OK;
}

static bool plan_zeros(struct journal_preallocation *step, const struct journal_file *file,
                       uint64_t min_position, uint64_t due_position)
{
    step->file = *file;
    step->from = file->filled_bytes > min_position ? file->filled_bytes : min_position;
    step->to = min_u64(step->from + STEP_BYTES, file->size_bytes);
    return step->from < min_u64(due_position, file->size_bytes);
}

/* The next file is begun in the middle of the current one, and is ready at its end. */
static bool plan(struct journal *journal, struct journal_preallocation *step)
{
    struct journal_ring *ring = &journal->ring;
    const struct journal_file *current = journal_ring_current(ring);
    uint64_t half = current->size_bytes / 2;
    if (step->creates) {
        step->file.number = journal_ring_next_number(ring);
        return true;
    }
    if (journal->last_write_bytes >= LARGE_WRITE_BYTES || !journal->opened ||
        journal->sequence <= START_FRAMES) {
        return false;
    }
    if (plan_zeros(step, current, ring->position + DISTANCE_BYTES,
                   2 * ring->position + AHEAD_BYTES)) {
        return true;
    }
    const struct journal_file *next = ring->position > half ? journal_ring_next(ring) : NULL;
    return next != NULL && plan_zeros(step, next, 0, 2 * (ring->position - half));
}

/* Downwards, so that the first page says until the end that the file has records. */
static bool plan_erasure(struct journal *journal, struct journal_preallocation *step)
{
    const struct journal_file *file = journal_erase_next(journal);
    if (file == NULL) {
        return false;
    }
    step->erases = true;
    step->file = *file;
    step->to = min_u64(file->dirty_bytes, file->size_bytes);
    step->from =
        step->to > JOURNAL_PAGE ? step->to - min_u64(step->to - JOURNAL_PAGE, STEP_BYTES) : 0;
    return true;
}

bool journal_preallocate(struct journal *journal, bool wants_file)
{
    struct journal_preallocation *step = &journal->preallocation;
    if (!step->is_running) {
        *step = (struct journal_preallocation){.job = {.job.run = run, .journal = journal},
                                               .creates = wants_file};
        step->is_running = plan(journal, step) || plan_erasure(journal, step);
        if (!step->is_running || journal_job_start(&step->job)) {
            return step->is_running;
        }
    } else if (!atomic_load(&step->job.has_ended)) {
        return false;
    }
    enum status status = journal_preallocation_end(journal);
    assert(!step->is_running);
    if (status != STATUS_OK) {
        journal_fail(journal, status);
    }
    return true;
}
