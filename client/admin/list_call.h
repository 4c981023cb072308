/* Requests that carry a list of groups, topics, users or transactional ids, with a result for each.
 * The caller builds one request with all elements, in the last array of its body that is not empty.
 * It is sent in parts: by coordinator, and with at most 1,000 elements each, or 250 for the
 * controller. */
#ifndef OTTLA_CLIENT_ADMIN_LIST_CALL_H
#define OTTLA_CLIENT_ADMIN_LIST_CALL_H

#include "client/metadata.h"

struct list_result {
    void *item; /* the element of the response's list; null after a failure */
    struct failure failure;
    struct node_info coordinator; /* the id is -1 without one */
};

/* A result for each element, in their order. With TO_COORDINATOR(NULL) and TO_TRANSACTION(NULL) an
 * element goes to the coordinator of its name. Elements are retried as by client_call, until none
 * has got its result for default.api.timeout.ms. A repeated name goes into a later request. */
struct list_result *admin_call_list(struct client *client, struct arena *arena,
                                    struct target target, struct channel_request request);

/* True if none has a failure; otherwise the first one becomes the client's. */
MUST_USE bool admin_check_list(struct client *client, const struct list_result *results,
                               int32_t count);

/* One attempt to find the coordinator of each key. Before Kafka 3.0, which takes no list, all fail
 * with KAFKA_UNSUPPORTED_VERSION. `kind` is TARGET_COORDINATOR or TARGET_TRANSACTION. */
struct list_result *admin_find_coordinators(struct client *client, struct arena *arena,
                                            enum target_kind kind, struct strings keys);

#endif
