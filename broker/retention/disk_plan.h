/* Chooses the segments that a data directory loses to its limit. Pure.
 *
 * Uploaded segments go first. Then the topic that takes the most loses the oldest segment of its
 * largest replica, so a flood pays for itself. If that topic has nothing to give, no smaller one is
 * cut in its place. */
#ifndef OTTLA_BROKER_RETENTION_DISK_PLAN_H
#define OTTLA_BROKER_RETENTION_DISK_PLAN_H

#include "broker/replica/disk_cuts.h"

enum {
    DISK_PLAN_MAX_CUTS = 1024, /* segments; the next plan goes on */
    DISK_PLAN_LARGEST = 3,
};

struct disk_topic_size {
    struct uuid topic_id;
    uint64_t bytes;
};

struct disk_plan {
    size_t cuts;         /* without those of logs that must wait, like the next */
    uint64_t left_bytes; /* of the directory */
    struct disk_topic_size largest[DISK_PLAN_LARGEST]; /* of what is left; 0 bytes: none */
};

/* Sets `cut` in the directory's logs of these surveys. */
struct disk_plan disk_plan_make(const struct disk_survey *surveys, int count, int dir,
                                uint64_t limit_bytes);

#endif
