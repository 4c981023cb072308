/* Stores two things between backups that a later restore needs: a description of each tiered topic,
 * and the other clusters that this one has seen in the store (lineage.h). It runs on the active
 * controller, beside the operations. */
#ifndef OTTLA_FEATURES_BACKUP_PUBLISHER_H
#define OTTLA_FEATURES_BACKUP_PUBLISHER_H

#include "broker/store/remote_node.h"

/* Start it zeroed. */
struct publisher {
    struct remote_job job;
    bool is_busy;
    bool lists_peers;
    int32_t epoch;           /* of the active controller */
    int64_t metadata_offset; /* up to which the descriptions are stored */
    uint64_t describe_ms;
    uint64_t peers_ms;
    struct buffer stored;  /* the sorted uint64_t digests of those descriptions */
    struct buffer pending; /* the descriptions of the job */
    struct buffer peers;   /* the last listing of the clusters */
};

/* Starts a job if one is due. */
void publisher_tick(struct backups *backups, uint64_t now_ms);

/* Releases one that has no job. */
void publisher_free(struct publisher *publisher);

#endif
