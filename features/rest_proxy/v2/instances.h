/* The consumer instances of a REST Proxy. An instance belongs to one user, and one thread has it
 * at a time: a request, or a worker that sends its heartbeats and commits between requests. */
#ifndef OTTLA_FEATURES_REST_PROXY_V2_INSTANCES_H
#define OTTLA_FEATURES_REST_PROXY_V2_INSTANCES_H

#include <uthash.h>

#include "base/list.h"
#include "client/records/consumer.h"
#include "features/rest_proxy/formats.h"
#include "features/rest_proxy/session.h"

/* What one read returns, and when. */
struct read_limits {
    enum rest_format format;
    int64_t wait_ms;
    int64_t min_bytes; /* below 1: it waits the whole time */
    int64_t max_bytes;
};

struct rest_instance {
    struct rest_session *session;
    struct consumer *consumer;
    struct consumer_settings settings;
    struct read_limits limits;
    struct subscription subscription; /* manual and empty if it has none */
    struct assignment manual;         /* its arena also has the subscription's strings */
    bool is_active;                   /* it has been read, so it needs heartbeats and commits */
    bool awaits_commit;    /* of its last read by the client; a rebalance waits for that */
    bool is_closed;        /* it is freed when it is released */
    atomic_bool is_wanted; /* a read should end, because another request waits */

    /* Under the lock of the table. */
    UT_hash_handle hh;
    struct list_link due_link;
    bool is_busy;
    uint64_t used_ms;
    size_t bytes;
};

/* An empty table, which has no thread before its first instance. */
struct rest_instances *rest_instances_new(const struct rest_settings *settings,
                                          struct service_memory *memory);

/* After the last request. For a few seconds, the instances commit and leave their groups. */
void rest_instances_free(struct rest_instances *table);

/* Adds the instance of the exchange's group and name. */
void rest_instance_create(struct rest_exchange *exchange, const struct consumer_settings *settings,
                          struct read_limits limits);

/* Waits for the instance of the path, and gives it and its client to the exchange. */
struct rest_instance *rest_instance_take(struct rest_exchange *exchange, bool interrupts_read);

/* Gives back the exchange's instance, if it has one. */
void rest_instance_release(struct rest_exchange *exchange);

/* Counts the instance's memory. If the table has no room for it, this closes it and fails. */
void rest_instance_account(struct rest_exchange *exchange);

/* Commits if the instance does so by itself, leaves the group and drops the subscription. */
void rest_instance_unsubscribe(struct rest_instance *instance);

/* Joins the group if necessary and finds the positions, for up to 10 s; see consumer_maintain. */
MUST_USE bool rest_instance_activate(struct rest_exchange *exchange);

#endif
