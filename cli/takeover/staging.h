/* Builds the data directories of a stopped Ottla node from a catalog: partition logs, a checkpoint
 * for each partition group, the metadata log and the identity files. */
#ifndef OTTLA_CLI_TAKEOVER_STAGING_H
#define OTTLA_CLI_TAKEOVER_STAGING_H

#include "broker/quorum/quorum_file.h"
#include "cli/takeover/catalog.h"

struct staging {
    struct catalog *catalog;
    /* An empty directory for each of the catalog's. Null: everything is read, nothing written. */
    const char **targets;
    struct quorum_list voters; /* of a dynamic quorum, or none */

    /* The results. */
    int64_t metadata_end_offset;
    int64_t partition_count;
    int64_t size_bytes;
    int64_t copied_bytes;
};

/* Also sets the log of each partition in the catalog. The caller syncs the targets. */
bool staging_run(struct staging *staging);

#endif
