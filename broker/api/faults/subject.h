/* The APIs that take injected faults, and the parts of a request that their selectors match. */
#ifndef OTTLA_BROKER_API_FAULTS_SUBJECT_H
#define OTTLA_BROKER_API_FAULTS_SUBJECT_H

#include "broker/request/request.h"
#include "messages/api_keys.h"

enum { SUBJECT_PARTITIONS = 1, SUBJECT_GROUP = 2, SUBJECT_TRANSACTION = 4 };

/* The selectors that an API has beside the node and the client id; 0 if it takes no faults. */
static inline unsigned fault_subject_kinds(int api_key)
{
    switch (api_key) {
    case API_PRODUCE:
        return SUBJECT_PARTITIONS | SUBJECT_TRANSACTION;
    case API_FETCH:
        return SUBJECT_PARTITIONS;
    case API_OFFSET_COMMIT:
    case API_SHARE_ACKNOWLEDGE:
        return SUBJECT_PARTITIONS | SUBJECT_GROUP;
    case API_SHARE_FETCH:
    case API_HEARTBEAT:
    case API_CONSUMER_GROUP_HEARTBEAT:
    case API_SHARE_GROUP_HEARTBEAT:
    case API_STREAMS_GROUP_HEARTBEAT:
        return SUBJECT_GROUP;
    case API_END_TXN:
        return SUBJECT_TRANSACTION;
    default:
        return 0;
    }
}

struct fault_target {
    struct view topic;
    int32_t partition;
    int16_t error; /* the injected one */
};

struct fault_subject {
    struct view group;
    struct view transactional_id;
    /* The request's existing partitions, sorted and distinct. For an API without partitions, one
     * target with an empty topic stands for the request. A ShareFetch has that one, and the
     * partitions that it acknowledges. */
    struct fault_target *targets;
    size_t target_count;
};

/* Reads a decoded request of such an API, into its arena. */
struct fault_subject fault_subject_of(struct request *request);

/* The target of that partition, or null. */
struct fault_target *fault_subject_find(const struct fault_subject *subject, struct view topic,
                                        int32_t partition);

/* The name of a topic that a request gives by name or by id; empty for an unknown id. */
struct view fault_topic_name(const struct request *request, struct view name, struct uuid id);

#endif
