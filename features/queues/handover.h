/* An ordered share partition in a planned leadership transfer. Locks end with the leadership, and a
 * key's next record must not overtake a member that is still at work. So the share partition holds
 * the leadership while it has locks. When a transfer is planned, it delivers nothing more, stores
 * its locks for the next leader, and waits a short time for their acknowledgements. */
#ifndef OTTLA_FEATURES_QUEUES_HANDOVER_H
#define OTTLA_FEATURES_QUEUES_HANDOVER_H

#include <stdbool.h>
#include <stdint.h>

struct partition;
struct share_leader;

/* Whether a planned transfer keeps it from delivering. */
bool share_handover_has_begun(const struct share_leader *leader, const struct partition *partition);

/* Call it after each acquisition. */
void share_handover_hold(struct share_leader *leader, struct partition *partition);

/* Takes the next step. Returns when it is due again, or UINT64_MAX. */
uint64_t share_handover_run(struct share_leader *leader, struct partition *partition,
                            uint64_t now_ms);

/* Releases the hold, if there is one. The leadership may end inside this call. */
void share_handover_release(struct share_leader *leader);

#endif
