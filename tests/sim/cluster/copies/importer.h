/* Copies a generated source log into a topic, as a mirror does (broker/replica/import.h).
 * The source has gaps and transactions, and its log start offset sometimes overtakes the copy. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_COPIES_IMPORTER_H
#define OTTLA_TESTS_SIM_CLUSTER_COPIES_IMPORTER_H

#include <stdbool.h>

#define IMPORT_TOPIC "imported"

/* Creates the topic and starts to copy. The source stops growing when the clients stop. */
void importer_start(void);

/* Whether all of the source is acknowledged, or the run has no importer. */
bool importer_is_done(void);

/* Compares the committed batches and every replica with the source. */
void importer_check(void);

/* Forgets the run, after its nodes have ended. */
void importer_end(void);

#endif
