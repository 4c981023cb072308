/* A topic of the main run that retention deletes from, by one of two rules.
 *
 * With ottla.retention.groups every record expires at once. No replica's log start may pass a
 * listed group, and consumed records must be deleted in the end.
 *
 * With the limit of a disk the topic loses records, until it becomes kept at some time. No record
 * that is written after that may be deleted, nor any of the other topics, which are all kept. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_RETENTION_TRIMMED_TOPIC_H
#define OTTLA_TESTS_SIM_CLUSTER_RETENTION_TRIMMED_TOPIC_H

#include <stdbool.h>
#include <stdint.h>

#define TRIMMED_TOPIC "trimmed"

/* Starts its client, if the run has chosen a rule. */
void trimmed_topic_start(void);

/* After the clients have stopped: whether retention has deleted what it must. Its client
 * then stops too. */
bool trimmed_topic_is_done(void);

/* The highest log start offset that any replica has had. */
int64_t trimmed_topic_max_start(void);

/* Prints what is left. */
void trimmed_topic_tell(void);

/* Forgets the run. */
void trimmed_topic_end(void);

#endif
