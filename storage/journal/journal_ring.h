/* The ring of files under the journal: which exist, which generation each holds, where the next
 * frame goes. Grows by files, fills them with zeroes before they are written for real (a write into
 * a part of a file that was never written costs a commit of the file system), and uses a file again
 * when its generation is older than what every durable frame calls needed.
 *
 * Used by one thread at a time; the caller is the journal.
 */
#ifndef OTTLA_STORAGE_JOURNAL_JOURNAL_RING_H
#define OTTLA_STORAGE_JOURNAL_JOURNAL_RING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "base/status.h"
#include "io/file.h"
#include "storage/journal/journal.h"

enum { JOURNAL_RING_FILES_MAX = 65536, JOURNAL_NAME_MAX = 32 };

struct journal_file {
    struct file *file;       /* null: this number is missing on the disk */
    uint32_t number;
    uint64_t size_bytes;     /* usable for frames; the last page is not */
    uint64_t filled_bytes;   /* written at least once up to here */
    uint64_t dirty_bytes;    /* records of any generation may be below it */
    uint64_t generation;     /* 0: holds nothing */
};

struct journal_ring {
    char directory[4096];
    uint64_t file_bytes;
    uint32_t file_limit;     /* files with this number or a higher one are overflow */
    uint64_t limit_bytes;    /* size of the fully grown ring; constant after open */
    uint64_t assured_bytes;  /* limit_bytes without the two largest files: a record may start at the
                                end of one, and one is the spare; constant after open */
    atomic_bool direct;
    bool is_new;             /* the directory held no file */
    bool is_elsewhere;       /* it held a location */
    struct journal_file *files; /* by number */
    uint32_t file_count;
    uint32_t current;        /* number of the file being written */
    uint64_t generation;     /* of the current file; 0 before the first */
    uint64_t position;       /* of the next frame in it */
    uint64_t oldest;         /* oldest generation needed */
    uint64_t durable_oldest; /* as the last durable frame says */
    uint64_t proven_oldest;  /* as the write before that one says */
    bool growth_failed;      /* the last try to make a file failed */
};

/* The name of a file of the ring. */
void journal_ring_name(uint32_t number, char name[JOURNAL_NAME_MAX]);

/* Opens the directory's files (making directory and first file when there is nothing). Does not
 * look for frames. */
MUST_USE enum status journal_ring_open(struct journal_ring *ring,
    const struct journal_settings *settings);

/* Closes all files. */
void journal_ring_close(struct journal_ring *ring);

/* The current file. */
struct journal_file *journal_ring_current(struct journal_ring *ring);

/* The file with this generation, or null. */
struct journal_file *journal_ring_find(struct journal_ring *ring, uint64_t generation);

/* Room for frames behind the current position, before the file's end. */
uint64_t journal_ring_room(struct journal_ring *ring);

/* How many files are there to go on with when the current one is full. */
uint32_t journal_ring_free_count(const struct journal_ring *ring);

/* The size of the files that are needed, with the current one. */
uint64_t journal_ring_used_bytes(const struct journal_ring *ring);

/* Whether another file fits the configured size. */
bool journal_ring_may_grow(struct journal_ring *ring);

/* Makes one more file, reserved but not filled, also beyond the configured size. */
MUST_USE enum status journal_ring_grow(struct journal_ring *ring);

/* Grows to the configured size, or as far as the disk has room. */
MUST_USE enum status journal_ring_allocate(struct journal_ring *ring);

/* For a disk without room for a whole file: adds the largest smaller one that fits. */
MUST_USE enum status journal_ring_grow_small(struct journal_ring *ring);

/* Whether the file with the highest number is a free overflow file. */
bool journal_ring_has_free_overflow(const struct journal_ring *ring);

/* Takes that file out of the ring, so that later frames do not count it. It stays on the disk. */
void journal_ring_drop_last(struct journal_ring *ring);

/* Removes the dropped file. */
MUST_USE enum status journal_ring_remove_dropped(const struct journal_ring *ring);

/* Frees half of the unused space of one file, which stays smaller. `*freed_bytes` is 0 if no file
 * has enough of it. */
MUST_USE enum status journal_ring_shrink(struct journal_ring *ring, uint64_t *freed_bytes);

/* Goes on with a free file: its generation is one above. The frames in the old one are durable. */
void journal_ring_switch(struct journal_ring *ring);

/* Whether the parts of a frame may be any whole sectors; else they have to be pages. */
bool journal_ring_takes_sectors(struct journal_ring *ring);

/* Moves the position past a frame that the caller writes. */
void journal_ring_advance(struct journal_ring *ring, size_t padded_bytes);

/* The free file that follows the current one; null if there is none. */
const struct journal_file *journal_ring_next(struct journal_ring *ring);

/* The number for a new file. */
uint32_t journal_ring_next_number(const struct journal_ring *ring);

/* Creates a file durably, without adding it to the ring. From any thread. */
MUST_USE enum status journal_ring_create(struct journal_ring *ring, uint32_t number,
    uint64_t file_bytes, struct file **made);

/* Adds that file, and takes its reference. */
void journal_ring_add(struct journal_ring *ring, uint32_t number, uint64_t file_bytes,
    struct file *file);

/* Writes up to 256 KiB of zeros, and at the file's end its last page. From any thread. */
MUST_USE enum status journal_ring_fill(struct journal_ring *ring, const struct journal_file *file,
    uint64_t from, uint64_t to);

/* Marks a file whose other pages are zeros as one that has had no frame. From any thread. */
MUST_USE enum status journal_ring_mark_unused(const struct journal_file *file);

/* Writes the frames in [from, to) of a file again and syncs them (storage/flush/resync.h). */
MUST_USE enum status journal_ring_resync(struct journal_ring *ring, struct journal_file *file,
    uint64_t from, uint64_t to);

/* Overwrites one page with zeroes, durably: an invalid frame's start. */
MUST_USE enum status journal_ring_erase(struct journal_file *file, uint64_t position);

#endif
