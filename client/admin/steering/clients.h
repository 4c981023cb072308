/* The client connections of all brokers, and their errors. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_CLIENTS_H
#define OTTLA_CLIENT_ADMIN_STEERING_CLIENTS_H

#include "client/admin/partitions.h"
#include "client/util/json.h"
#include "messages/steering.h"
#include "protocol/steering.h"

enum client_order { CLIENTS_BY_NAME, CLIENTS_BY_BYTES_IN, CLIENTS_BY_BYTES_OUT };

/* The names of the orders, and of the states from CLIENTS_OPEN on. Both lists end with null. */
extern const char *const client_order_names[];
extern const char *const client_state_names[];

struct listed_client {
    const char *key; /* ASCII; its place in the order */
    int32_t node;
    const struct describe_clients_response_client *facts;
};

struct client_list {
    struct listed_client *items;
    int32_t count;
    struct {
        struct describe_clients_response_error *items;
        int32_t count;
    } errors; /* the most frequent first */
    struct {
        struct describe_clients_response_application *items;
        int32_t count;
    } applications; /* of each broker, if the filter asks for them */
    struct strings hints;
    struct ints silent_nodes; /* that did not respond */
    int64_t omitted;          /* by a broker's size limit */
};

/* By name, open connections come first, by client id, user and address; closed ones follow, the
 * newest first. For a filter with an offset, this looks up the record's producer id. */
MUST_USE bool admin_list_clients(struct client *client, struct arena *arena,
                                 struct describe_clients_request filter, enum client_order order,
                                 struct client_list *list);

/* Kafka's name of a request. */
const char *client_request_name(int16_t api_key);

/* An object for one connection, and an array of the error counts. */
json_t *listed_client_json(const struct listed_client *listed);
json_t *client_errors_json(const struct client_list *list);

#endif
