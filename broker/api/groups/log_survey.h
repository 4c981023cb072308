/* Asks the leaders of some partitions for the ranges of their logs, their deletions and their last
 * readers. A partition is asked once, however often it is added. The calls run one by one. */
#ifndef OTTLA_BROKER_API_GROUPS_LOG_SURVEY_H
#define OTTLA_BROKER_API_GROUPS_LOG_SURVEY_H

#include "base/arena.h"
#include "base/list.h"
#include "base/uuid.h"
#include "broker/request/node_call.h"
#include "messages/steering.h"

struct log_survey {
    struct shard *shard;
    /* All partitions have been asked. It does not run once the broker stops. */
    void (*done)(struct log_survey *survey);

    /* Private. */
    struct surveyed_log *logs;
    struct arena arena;
    struct list wanted;
    struct list asked;
    struct node_call call;
};

/* Prepares a zeroed survey. */
void log_survey_init(struct log_survey *survey, struct shard *shard,
                     void (*done)(struct log_survey *survey));

/* The leader's response about the partition, which is added if it is new. Its log end offset is -1
 * until that has come, and if the leader has not responded. It is valid until log_survey_clear. */
const struct describe_ages_response_age *log_survey_add(struct log_survey *survey,
                                                        struct uuid topic_id, int32_t partition);

/* Asks for the partitions that were added. Returns whether a call is in flight. */
bool log_survey_run(struct log_survey *survey);

/* Forgets all partitions. No call may be in flight, unless the shard's calls have ended. */
void log_survey_clear(struct log_survey *survey);

#endif
