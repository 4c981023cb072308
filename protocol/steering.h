/* The constants and shared rules of protocol/schemas/steering.schema. */
#ifndef OTTLA_PROTOCOL_STEERING_H
#define OTTLA_PROTOCOL_STEERING_H

#include "base/view.h"

enum { CLIENTS_OPEN = 1, CLIENTS_CLOSED = 2 }; /* the states of DescribeClients */
enum { ANY_PRODUCER_ID = -2 };
enum { AGES_MAX_OFFSETS = 512 };    /* of one DescribeAges, which a shard serves in one turn */
enum { AGES_MAX_READERS = 16 };     /* of a partition */
enum { CHANGES_MAX_LISTED = 1000 }; /* by one ListChanges */

enum client_counter {
    CLIENT_BYTES_IN,
    CLIENT_BYTES_OUT,
    CLIENT_REQUESTS,
    CLIENT_CONNECTIONS,
    CLIENT_MUTED_MS,
    CLIENT_COUNTERS
};

/* A client id without the UUID or number that libraries add for each instance or thread, as in
 * consumer-billing-3. */
struct view client_application_name(struct view client_id);

/* A connection's host:port without the port. */
struct view address_host(struct view address);

/* Stands for a consumer at a partition's leader and at its coordinator, since a Fetch names no
 * group. The client id may be null. */
int64_t reader_id(struct view client_id, struct view host);

#endif
