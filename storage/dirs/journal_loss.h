/* The mark of a lost journal: the empty file `lost` in the journal's home, which is in the data
 * directory. All functions block. */
#ifndef OTTLA_STORAGE_DIRS_JOURNAL_LOSS_H
#define OTTLA_STORAGE_DIRS_JOURNAL_LOSS_H

#include "storage/log_dir.h"

/* Writes the mark durably. */
MUST_USE enum status journal_loss_mark(const struct log_dir *dir);

/* Removes it durably. */
MUST_USE enum status journal_loss_clear(const struct log_dir *dir);

/* Whether the directory's journal was lost: it has the mark, or its journal `is_empty` although a
 * broker has written a checkpoint or a log. */
MUST_USE enum status journal_loss_find(struct log_dir *dir, bool is_empty, bool *is_lost);

#endif
