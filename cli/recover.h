/* When a majority of the disks is lost for good nobody leads any more, and no rule could know what
 * the others had. `ottla recover` lets an operator decide that what one stopped node has is all
 * there is: the node becomes the only voter on metadata and the only replica of each partition
 * group that it has, in a cluster with an id of its own, so that old disks that show up after all
 * stay outside. The image is as it was: replicas that it names are taken in again when their nodes
 * come with empty disks.
 *
 * With the cluster's own id, only the controller quorum is rebuilt (recover_quorum.c). */
#ifndef OTTLA_CLI_RECOVER_H
#define OTTLA_CLI_RECOVER_H

#include <stdbool.h>

struct config;

struct recover_settings {
    const char *cluster_id;      /* the cluster's own, or that of a new cluster */
    const char *from;            /* the directory with the metadata log; null: the node's own */
    bool accepts_loss;           /* false: only says what would be done */
};

/* Exit code: 0 when it is done, else 1 with the reason on standard error. It may be run again when
 * it was broken off. */
int recover_run(const struct config *config, const struct recover_settings *settings);

#endif
