/* The scrubber: reads all logs of the node periodically, to find corruption while other replicas
 * still have a good copy. repair.h acts on its findings.
 *
 * A pass visits the partition groups in order of id, each on its own shard. The node thus has one
 * read in flight, and one id is the position from which a restart resumes. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_SCRUB_SCRUBBER_H
#define OTTLA_BROKER_REPLICA_JOBS_SCRUB_SCRUBBER_H

#include "broker/net/shard.h"
#include "broker/replica/jobs/scrub/scrub_checkpoint.h"
#include "storage/remote/object_store.h"

struct scrubber;

struct scrub_status {
    struct scrub_checkpoint pass;
    struct store_error problem; /* the pass's latest, since this process started */
    bool is_running;
    /* Since the last complete pass; else since the start of the latest pass, or of the process. */
    int64_t age_ms;
    int64_t interval_ms;
    int64_t bytes_per_second;
    uint64_t total_read_bytes; /* of this process */
};

/* After the shards and the data directories are open. */
struct scrubber *scrubber_new(struct broker *broker);

/* Stops its timers, before the shards are closed. Null is allowed. */
void scrubber_stop(struct scrubber *scrubber);

/* After the shards are closed. Null is allowed. */
void scrubber_free(struct scrubber *scrubber);

/* Call it at each tick of each shard. */
void scrubber_tick(struct shard *shard, uint64_t now_ms);

/* Starts a pass now, in place of a running one. `reads_remote` needs a remote store, and adds the
 * remote segments of the partitions that this node leads. From any thread. */
void scrubber_start(struct scrubber *scrubber, bool reads_remote);

/* From any thread. */
struct scrub_status scrubber_status(struct scrubber *scrubber);

#endif
