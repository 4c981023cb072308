/* The operator's pending requests to the balancer. They are numbers in ConfigRecords of a private
 * resource type, so they survive restarts and changes of the active controller. */
#ifndef OTTLA_FEATURES_BALANCE_REQUESTS_H
#define OTTLA_FEATURES_BALANCE_REQUESTS_H

#include "broker/metadata/image.h"

enum { CONFIG_RESOURCE_BALANCE = 121 };

#define REQUEST_PAUSE "pause"         /* 1 */
#define REQUEST_REBALANCE "rebalance" /* enum rebalance_state */
#define REQUEST_DRAIN "drain"         /* 1; the subject is a broker id */
#define REQUEST_FACTOR "factor"       /* the replication factor; the subject is a topic id */

/* These values are stored. */
enum rebalance_state {
    REBALANCE_CANCELLED = -1,
    REBALANCE_NONE = 0,
    REBALANCE_MANUAL = 1,
    REBALANCE_AUTOMATIC = 2,
};

struct request_subject {
    char text[UUID_TEXT_LENGTH + 1];
};

/* The subject of a request. That of the whole cluster is "". */
struct request_subject requests_broker(int32_t id);
struct request_subject requests_topic(struct uuid id);

/* The value of a request; 0 if there is none. */
int32_t requests_get(const struct image *image, const char *name, const char *subject);

/* Adds a record if the value differs. 0 removes the request. */
void requests_set(const struct image *image, const char *name, const char *subject, int32_t value,
                  struct record_list *records);

/* Iterates over the subjects of the requests with this name; the cursor starts at 0. */
bool requests_next(const struct image *image, const char *name, size_t *cursor,
                   struct request_subject *subject);

/* Whether a drain, a rebalance or a replication factor change is unfinished. */
bool requests_are_pending(const struct image *image);

#endif
