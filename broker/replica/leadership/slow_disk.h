/* Leadership transfers away from a disk that stalls, or that stays much slower than the followers'.
 *
 * Nodes advertise their journal latency in PeerClock, and whether they consider their disk slow.
 * Leaders and followers write the same entries, so a transfer does not change that verdict. */
#ifndef OTTLA_BROKER_REPLICA_LEADERSHIP_SLOW_DISK_H
#define OTTLA_BROKER_REPLICA_LEADERSHIP_SLOW_DISK_H

#include <stdint.h>

struct group;
struct replicas;

/* On each Raft tick of a partition group: reacts to a journal write that does not complete. */
void slow_disk_check_stall(struct group *group, uint64_t now_ms);

/* Once a second: samples the journals, and compares them with those of the other replicas. */
void slow_disk_compare(struct replicas *replicas, uint64_t now_ms);

#endif
