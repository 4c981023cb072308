/* The active controller's measurements of brokers and partition groups. They are in memory only:
 * a new active controller starts with none. A zeroed struct is empty. */
#ifndef OTTLA_FEATURES_BALANCE_SAMPLES_H
#define OTTLA_FEATURES_BALANCE_SAMPLES_H

#include "features/balance/planner.h"
#include "broker/metadata/image.h"
#include "broker/peer/flap_guard.h"
#include "messages/balance.h"

struct broker_sample {
    int32_t id;
    uint64_t round; /* of its last response */
    uint64_t up_ms; /* when it was last unfenced, or first seen */
    struct flap_guard flaps;
    double disk_bytes;
    double used_bytes;
    double limit_bytes; /* of its logs; 0: none */
    double replica_bytes;
};

struct group_sample {
    uint64_t id;
    uint64_t round; /* of a leader's last report */
    uint64_t time_ms;
    int32_t leader;
    int64_t written_bytes; /* that leader's counter */
    double bytes;
    double writes;        /* bytes a second, averaged over about five minutes */
    double copied_bytes;  /* that the new replicas of a reassignment have */
    double copying_bytes; /* the same, of the unfinished round */

    enum move_reason reason; /* of the last move that this controller started */
    uint64_t avoided;        /* see plan_group */
    uint64_t avoided_until_ms;
};

struct samples {
    uint64_t round; /* the last finished one, from 1 */
    struct broker_sample *brokers;
    size_t broker_count;
    struct group_sample *groups; /* sorted by id */
    size_t group_count;
};

/* A round: the start lists the image's partition groups, and each broker adds one response. */
void samples_begin(struct samples *samples, const struct image *image);
void samples_add(struct samples *samples, int32_t broker,
                 const struct sample_replicas_response *response, uint64_t now_ms);
void samples_end(struct samples *samples);

/* Creates the entry if it is missing. It is valid until the next call. */
struct broker_sample *samples_broker(struct samples *samples, int32_t id, uint64_t now_ms);

/* Records whether the broker is up. A controlled shutdown is a failure only once it has lasted for
 * `dead_ms`, which is ottla.balance.dead.broker.ms and also the unit of flap damping. */
void samples_observe(struct samples *samples, const struct register_broker_record *broker,
                     int64_t dead_ms, uint64_t now_ms);

/* Null if the partition group is newer than the round. */
struct group_sample *samples_group(const struct samples *samples, uint64_t id);

/* Leaves the struct empty. */
void samples_free(struct samples *samples);

#endif
