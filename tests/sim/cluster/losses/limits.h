/* The faults that the main run still avoids, because nothing repairs them without an operator who
 * stops nodes: a lost majority of the metadata log, and a corrupt batch without another copy. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LOSSES_LIMITS_H
#define OTTLA_TESTS_SIM_CLUSTER_LOSSES_LIMITS_H

#include <stdbool.h>

struct sim_node;

/* Whether replicas of topics may be destroyed now: no corrupt log waits for them. */
bool limits_allow_lost_copy(void);

/* The same for the checkpoints of topics. Without its checkpoint, a sole replica cannot tell cached
 * writes that a power cut has torn from corruption. */
bool limits_allow_lost_checkpoint(void);

/* Whether copies may be destroyed, and the metadata log can spare this node's replica. */
bool limits_allow_lost_metadata(const struct sim_node *node);

/* Whether the other controllers have all of this node's metadata log, so that it may return to an
 * earlier state without knowing it. */
bool limits_allow_older_metadata(const struct sim_node *node);

/* The node has an earlier state of its metadata log, and does not know that. */
void limits_note_older_metadata(struct sim_node *node);

/* Whether a log may be corrupted now: all nodes have made up for what they lost. */
bool limits_allow_corruption(void);

/* Whether every topic of this run has three replicas. */
bool limits_have_three_copies(void);

#endif
