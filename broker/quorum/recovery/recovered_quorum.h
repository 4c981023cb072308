/* A node's part in a controller quorum that `ottla recover` has rebuilt: it joins the recovery or
 * stops. The active controller skips the ids that the lost end of a metadata log may have issued,
 * after that command or the loss of the only journal. See docs/internals/metadata.md, "Quorum
 * recovery". On shard 0, unless a function says otherwise. */
#ifndef OTTLA_BROKER_QUORUM_RECOVERY_RECOVERED_QUORUM_H
#define OTTLA_BROKER_QUORUM_RECOVERY_RECOVERED_QUORUM_H

#include <stdatomic.h>
#include <stdbool.h>

#include "broker/peer/histories.h"
#include "broker/quorum/metadata_log.h"

struct broker;
struct metadata_log;

enum recovery_verdict { RECOVERY_CONTINUE, RECOVERY_RESTART, RECOVERY_STOP };

struct recovered_quorum {
    struct history_recovery own;   /* constant while the shards run */
    struct history_recovery later; /* set before the verdict RECOVERY_RESTART */
    _Atomic enum recovery_verdict verdict;
    int64_t applied_term; /* of the last batch in the image */
    struct metadata_command gaps;
    bool is_writing_gaps;
    bool awaits_gaps;     /* the only copy of the log has lost its journal */
    bool holds_loss_mark; /* of the metadata directory's lost journal */
};

/* Reads the node's recovery at startup. Fails, with the reason in the log, if the command was
 * interrupted. */
MUST_USE enum status recovered_quorum_read(const struct broker *broker,
                                           struct history_recovery *recovery);

/* Sets it, after metadata_log_start and before the shards run. */
void recovered_quorum_start(struct broker *broker, struct history_recovery recovery);

/* Whether the metadata log may have lost its end, and has no batch since. */
bool recovered_quorum_lacks_gaps(const struct metadata_log *log);

/* On the active controller, puts the command that writes the gaps before all others. */
void recovered_quorum_consider(struct metadata_log *log);

/* Reaches a verdict if a peer has announced a later recovery. */
void recovered_quorum_tick(struct metadata_log *log);

/* The next action of the process. A recovery to join is stored before RECOVERY_RESTART is returned.
 * Blocks; on the main thread. */
enum recovery_verdict recovered_quorum_poll(struct broker *broker);

#endif
