/* The PeerRead requests of one catch-up.
 *
 * Only a response tells where the next read starts, so a single read leaves a distant link idle for
 * a round trip. A second one therefore *reads ahead*: it asks for what follows the first. Its
 * response is used only if it starts where the log ends; if not, an ordinary read replaces it. */
#ifndef OTTLA_BROKER_REPLICA_REASSIGNMENT_CATCH_UP_READS_H
#define OTTLA_BROKER_REPLICA_REASSIGNMENT_CATCH_UP_READS_H

#include "broker/peer/peers.h"
#include "messages/peer_install.h"

struct catch_up_reads;
struct group;

/* Gets each response, as if to an ordinary read at the offset of catch_up_reads_aim. Its batches
 * lie in `block`. After an error or a wait, no read is in flight. */
typedef void catch_up_read_done(struct catch_up_reads *reads,
                                const struct peer_read_response *response, struct block *block);

struct catch_up_read {
    struct peer_call call;
    struct catch_up_reads *reads;
    size_t max_bytes;
    bool is_ahead;
};

struct catch_up_reads {
    struct group *group;
    int32_t leader;
    catch_up_read_done *done;
    struct catch_up_read slots[2];
    unsigned oldest; /* the slot whose response is due */
    unsigned count;  /* in flight */
    int32_t partition;
    int64_t offset;
    int64_t end_offset;
    size_t next_bytes;
    uint64_t start_ms; /* when the oldest read became the oldest */
};

/* The memory must not move afterwards. */
void catch_up_reads_init(struct catch_up_reads *reads, struct group *group, int32_t leader,
                         catch_up_read_done *done);

/* Says what the log lacks. Call it after each response, and cancel before another partition. */
void catch_up_reads_aim(struct catch_up_reads *reads, int32_t partition, int64_t offset,
                        int64_t end_offset);

/* Sends the reads that are not in flight yet. */
void catch_up_reads_send(struct catch_up_reads *reads);

/* Forgets the reads in flight. */
void catch_up_reads_cancel(struct catch_up_reads *reads);

#endif
