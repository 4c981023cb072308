/* Finds the best surviving replica of partition groups that have no leader, and has it elected. All
 * of it runs on the home shard of one request. */
#ifndef OTTLA_BROKER_API_GRANTS_SURVEY_H
#define OTTLA_BROKER_API_GRANTS_SURVEY_H

#include "broker/metadata/topic_image.h"
#include "broker/quorum/controller_call.h"
#include "messages/peer_placement.h"

struct surveyed_replica {
    int32_t node;
    bool is_reachable;
    int64_t broker_epoch;
    struct peer_survey_response_replica state;
};

struct surveyed_group {
    struct topic_image *topic; /* a reference */
    const struct partition_group *place;
    struct surveyed_replica *replicas;       /* in the order of the place's */
    const struct surveyed_replica *survivor; /* null: there is to be no unclean election, */
    const char *obstacle;                    /* for this reason, */
    bool has_majority;                       /* or because an ordinary one can succeed */
};

/* Start it zeroed, and set `request`. */
struct survey {
    struct request *request;
    struct surveyed_group *groups; /* by id, after survey_run */
    size_t count;

    /* Private. */
    void (*done)(struct survey *survey);
    struct buffer storage;
    unsigned pending;
    size_t next_grant;
    struct controller_call call;
    struct buffer body;
};

/* Adds a partition group. It may have been added before. */
void survey_add(struct survey *survey, struct topic_image *topic,
                const struct partition_group *place);

/* Asks the replicas and chooses the survivors. `done` may run inside this call. */
void survey_run(struct survey *survey, void (*done)(struct survey *survey));

/* After survey_run: requests unclean grants for the survivors. `done` may run inside this call. */
void survey_elect(struct survey *survey, void (*done)(struct survey *survey));

/* After survey_run: the partition group, or null if it was not added. */
struct surveyed_group *survey_find(const struct survey *survey, uint64_t id);

/* Releases the topics. Nothing may be in flight. */
void survey_free(struct survey *survey);

#endif
