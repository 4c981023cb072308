/* Flush rules (flush.messages, flush.ms): decide when a journal with the interval policy must sync
 * earlier than its interval. Internal to the journal; the rules are set with
 * journal_set_flush_rule. */
#ifndef OTTLA_STORAGE_JOURNAL_JOURNAL_FLUSH_H
#define OTTLA_STORAGE_JOURNAL_JOURNAL_FLUSH_H

#include "storage/journal/journal.h"

/* Counts a record whose last byte is in the frame being filled, and lowers journal->sync_due_ms if
 * the rule of its group requires that. On the journal's thread. */
void journal_flush_note(struct journal *journal, const struct journal_record *record);

/* Frees all rules. */
void journal_flush_free(struct journal *journal);

#endif
