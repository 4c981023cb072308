/* The broker's memory budget (ottla.memory.bytes) and its division.
 *
 * Log tails, in-memory Raft logs and the followers' backlog get a quarter each, and request frames
 * an eighth, or up to a quarter by their key. Unsent responses get a sixteenth. The rest is for the
 * journal's buffers, metadata and the allocator's overhead. The services have io/service_memory.h
 * beside these, and the state of clients has broker/net/clients/client_memory.h.
 */
#ifndef OTTLA_SERVER_MEMORY_BUDGET_H
#define OTTLA_SERVER_MEMORY_BUDGET_H

#include <stdint.h>

#include "broker/config/config.h"

/* Of the process; each shard gets an equal part. */
struct memory_budget {
    uint64_t total_bytes;
    uint64_t client_bytes; /* the base of the shares in broker/net/clients/client_memory.h */
    uint64_t sum_bytes;    /* the max of traffic, services and the state of clients together */
    uint64_t tight_bytes;  /* above this resident size, freed memory goes back at once */
    uint64_t frame_bytes;
    uint64_t response_bytes;    /* encoded, and not yet sent to clients */
    uint64_t tail_bytes;        /* writers are held back at 1.5 times this */
    uint64_t raft_log_bytes;    /* applied entries that are kept for followers */
    uint64_t uncommitted_bytes; /* twice this may be proposed and not committed */
    uint64_t backlog_bytes;     /* data from leaders that waits for the disks */
    uint64_t replay_bytes;      /* entries that a recovery loads, before other shares fill */
    uint64_t reuse_bytes;       /* freed memory that the shards keep together */
    uint64_t listing_bytes;     /* the copies of all DescribeClients requests in flight */
    uint64_t cleaner_map_bytes; /* the max of the default of log.cleaner.dedupe.buffer.size */
    uint64_t history_bytes;     /* of one decompressor, for batches that Produce has not limited */
};

/* Divides the configured budget, or derives one from `limit_bytes`, the memory that the process may
 * use. Logs a warning for a setting that the budget overrides, and if the sum exceeds the limit. */
struct memory_budget memory_budget_divide(const struct config *config, uint64_t limit_bytes,
                                          int shard_count);

/* Decides when freed memory goes back to the system. Starts zeroed; one for each shard. */
struct memory_trimmer {
    uint64_t next_ms;
    uint64_t seen_bytes;    /* received, at the last look */
    uint64_t trimmed_bytes; /* received, at the last trim of a quiet period */
    size_t free_bytes;      /* in the heap: the least since the last trim */
    uint64_t tight_bytes;   /* of the budget; 0: there is no limit */
    uint64_t checked_bytes; /* received, at the last look at the resident size */
    unsigned quiet_seconds;
    unsigned seconds;
    bool ages_depot; /* one shard frees what none of them has reused */
};

/* Trims the heap soon after heavy traffic has ended, and again when the idle log tails have been
 * dropped. Near the memory limit it trims during the traffic too. `received_bytes` counts
 * the shard's frames since the start. */
void memory_trimmer_tick(struct memory_trimmer *trimmer, uint64_t received_bytes, uint64_t now_ms);

#endif
