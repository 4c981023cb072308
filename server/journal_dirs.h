/* Where each data directory has its journal, by ottla.journal.dirs and by the directory's own
 * record (storage/dirs/journal_link.h). Failures are logged. */
#ifndef OTTLA_SERVER_JOURNAL_DIRS_H
#define OTTLA_SERVER_JOURNAL_DIRS_H

#include "broker/data_dir.h"
#include "storage/dirs/journal_link.h"
#include "storage/journal/journal.h"

struct broker;
struct config;
struct log_dir;

/* The one way to the journal of an open directory, for the broker and for offline commands. Fills
 * in the settings of journal_open, without a thread. They point into `dir` or into the link, which
 * the caller frees, also after a failure. Moves nothing. */
MUST_USE enum status journal_dirs_locate(const struct config *config, const struct log_dir *dir,
                                         struct journal_link **link,
                                         struct journal_settings *settings);

/* For offline commands, with the result of journal_dirs_locate or of journal_open: whether the
 * journal is unusable, and declared lost. Logs how to declare one that is not. */
bool journal_dirs_is_lost(const struct config *config, const struct journal_link *link,
                          enum status status);

/* Replaces such a journal of a cluster's node as a start does, and updates the settings. */
MUST_USE enum status journal_dirs_replace(const struct config *config, struct log_dir *dir,
                                          bool is_secondary, struct journal_link **link,
                                          struct journal_settings *settings);

/* At a start: locates the journal, replaces it if it is declared lost, and moves it to where the
 * configuration wants it. `*is_fatal`: the move has failed, so the start must fail too. */
MUST_USE enum status journal_dirs_prepare(struct data_dir *dir, struct journal_settings *settings,
                                          bool *is_fatal);

/* After journal_open, with its result: writes the first stamp, or logs what to do. */
MUST_USE enum status journal_dirs_opened(struct data_dir *dir, enum status status);

#endif
