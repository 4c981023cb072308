/* The pass over a coordinator's groups that removes expired offsets and groups, and the offsets of
 * deleted topics. It goes in bounded steps, and one pass serves all topics deleted before it.
 *
 * A deletion that a coordinator has missed or not finished shows in the topic ids of the offsets.
 * An unknown id counts as deleted only when this node's metadata is known to be no older than the
 * loaded offsets. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_RETENTION_H
#define OTTLA_BROKER_COORDINATOR_GROUP_RETENTION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"
#include "base/view.h"
#include "broker/coordinator/common/timers.h"

struct coordinator;
struct stored_group;

struct retention {
    struct coordinator_timer check; /* of offsets.retention.check.interval.ms */
    struct coordinator_timer step;
    struct coordinator_timer metadata; /* while doubts_metadata */
    struct deleted_topic *deleted;     /* hash by name: those that a pass has yet to finish */
    struct consumer_group *next_group; /* the cursors; a group that goes moves them on */
    struct modern_group *next_modern;
    uint64_t last_batch_id; /* of the previous step */
    bool is_running;
    bool is_check_due;
    bool expires;         /* the running pass does */
    bool doubts_metadata; /* it may be older than an offset */
};

enum offset_topic { OFFSET_TOPIC_EXISTS, OFFSET_TOPIC_DELETED, OFFSET_TOPIC_IN_DOUBT };

/* The timers' ends. */
void retention_check(struct coordinator *coordinator);
void retention_step(struct coordinator *coordinator);
void retention_await_metadata(struct coordinator *coordinator);

/* Has the offsets of a deleted topic removed. */
void retention_add_deleted(struct coordinator *coordinator, struct view name, struct uuid id);

/* After the load: looks for offsets of unknown topics. */
void retention_check_metadata(struct coordinator *coordinator);

/* The state of the topic for which this stored offset was committed. */
enum offset_topic retention_topic_of(const struct coordinator *coordinator,
                                     const struct stored_group *group, struct view name,
                                     int32_t partition);

/* Stops the timers, and forgets the pass. */
void retention_stop(struct coordinator *coordinator);

#endif
