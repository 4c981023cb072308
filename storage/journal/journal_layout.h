/* The pieces of an operation, copied and checksummed by its submitter.
 *
 * Shards thus fill the next frame while the journal's thread writes one. That thread only stamps
 * each piece header with the frame's sequence, and writes the layout from where it lies. */
#ifndef OTTLA_STORAGE_JOURNAL_JOURNAL_LAYOUT_H
#define OTTLA_STORAGE_JOURNAL_JOURNAL_LAYOUT_H

#include "storage/journal/journal_frame.h"

/* Adds all pieces to the frame, once. False, and nothing is changed, if they do not fit. */
MUST_USE bool journal_layout_add(struct journal_layout *layout, struct journal_frame *frame);

#endif
