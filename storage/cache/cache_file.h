/* Cache files hold the journal records that write caching has acknowledged, until the journal has
 * them. They are never synced: they survive a crash of the process, and perhaps a power failure.
 *
 * Each record has the token of its replica's latest vote. A token and an index name one entry, so a
 * file can be overwritten from its start, and what remains of older records does no harm. */
#ifndef OTTLA_STORAGE_CACHE_CACHE_FILE_H
#define OTTLA_STORAGE_CACHE_CACHE_FILE_H

#include "base/buffer.h"
#include "storage/journal/journal.h"

struct file;

/* Gets an entry, whose payload is borrowed and has no block. Returns whether it is still needed. */
typedef bool cache_file_visit(void *context, uint64_t token, const struct journal_record *record);

/* Appends a data entry in the file's format. */
void cache_file_encode(struct buffer *bytes, uint64_t token, const struct journal_record *record);

/* Visits the records up to the first invalid one. Returns whether any is needed. */
bool cache_file_decode(struct view bytes, cache_file_visit *visit, void *context);

/* Creates a file with a new name. Blocks. */
MUST_USE enum status cache_file_create(const char *directory, struct file **file);

/* Visits the records of all files, in no order, and removes the files that have no needed one. */
MUST_USE enum status cache_file_load_all(const char *directory, cache_file_visit *visit,
                                         void *context);

#endif
