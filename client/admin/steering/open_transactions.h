/* Open transactions with the clients that run them. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_OPEN_TRANSACTIONS_H
#define OTTLA_CLIENT_ADMIN_STEERING_OPEN_TRANSACTIONS_H

#include "client/admin/steering/clients.h"
#include "client/admin/transactions.h"

/* The connections that have written with a producer id. Start it zeroed. */
struct known_writers {
    struct client_list clients;
    bool is_listed; /* set it to ask no broker */
};

/* The latest connection of that producer; null if none is known, or the client may not list them.
 * The first call asks the brokers. */
const struct describe_clients_response_client *admin_find_writer(struct client *client,
                                                                 struct arena *arena,
                                                                 struct known_writers *writers,
                                                                 int64_t producer_id);

/* Sets "client_id", "user" and "address", which are null without a writer. */
void writer_to_json(const struct describe_clients_response_client *writer, json_t *object);

/* The transaction that keeps records from a group. */
struct holder {
    int64_t producer_id;
    const char *id;   /* null: unknown, or not visible to the client */
    int64_t start_ms; /* -1: unknown */
    const struct describe_clients_response_client *writer;
};

/* Start it zeroed. */
struct holders {
    struct holder *items;
    int32_t count;
    struct known_writers writers;
};

/* Finds out what it can about the producer, once for each. Beyond a few, only the id is known. */
struct holder admin_find_holder(struct client *client, struct arena *arena, struct holders *holders,
                                int64_t producer_id);

/* Such as: transaction "a" of client "b" at 10.0.0.1:4711, open for 90 s. */
const char *holder_text(struct arena *arena, struct holder holder);

/* The same as an object. */
json_t *holder_json(struct holder holder);

#endif
