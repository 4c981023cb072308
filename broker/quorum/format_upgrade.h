/* Raising the cluster format level (metadata/format_level.h). The active controller writes a
 * FormatLevelRecord as soon as every node has announced in PeerHello that it reads a higher level.
 * With ottla.format.level.auto=false, an existing cluster waits for format_upgrade_finalize.
 * A cluster below the floor rises to it in any case, with the active controller's first record.
 * Everything here runs on shard 0. */
#ifndef OTTLA_BROKER_QUORUM_FORMAT_UPGRADE_H
#define OTTLA_BROKER_QUORUM_FORMAT_UPGRADE_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/quorum/metadata_log.h"

enum { FORMAT_OBSTACLE_BYTES = 160 };

struct format_upgrade {
    struct metadata_command command;
    bool is_pending;
    uint64_t retry_ms;    /* monotonic; after a failure */
    uint64_t next_log_ms; /* of the line that names the node in the way; 0: none is */
    int16_t logged_level;
    void (*then)(struct broker *broker); /* see format_upgrade_before */
};

/* Queues the record if this node is the active controller and the level can rise. Returns whether
 * it did. It is called before each command, so the record precedes a new cluster's first
 * registration, and every broker has the level before it serves clients. */
bool format_upgrade_consider(struct metadata_log *log);

/* Inside a metadata command: adds the records that raise the cluster to this level, unless it has
 * it. With null `records` it only checks. False if a node is in the way, which `why` names. */
MUST_USE bool format_upgrade_finalize(struct broker *broker, int16_t level,
                                      struct record_list *records, char why[FORMAT_OBSTACLE_BYTES]);

/* Single-node mode: calls `then` when the level is the latest or held, or raising it has failed. */
void format_upgrade_before(struct broker *broker, void (*then)(struct broker *broker));

/* The image is new or has changed: makes the node's level follow it, and logs a new level. */
void format_upgrade_applied(struct metadata_log *log);

/* Raises the level when the last node has been upgraded, and until then logs which one is left. */
void format_upgrade_tick(struct metadata_log *log, uint64_t now_ms);

#endif
