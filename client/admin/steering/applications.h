/* The clients of all brokers, summed by application: a name from the client id, a user and a
 * library. It has those with open connections, and those with traffic in the last five minutes. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_APPLICATIONS_H
#define OTTLA_CLIENT_ADMIN_STEERING_APPLICATIONS_H

#include "client/admin/steering/clients.h"

enum { APPLICATION_MAX_NAMES = 20 }; /* of its groups and topics */

struct application_sum {
    const char *key;
    const struct application_part *parts;
    int32_t part_count;
    double last_minute[CLIENT_COUNTERS]; /* per second, like the next */
    double last_five_minutes[CLIENT_COUNTERS];
};

struct application_sums {
    struct application_sum *items; /* by key */
    int32_t count;
};

/* `clients` gets the open connections, and tells what is missing. `search` may be null. */
MUST_USE bool admin_list_applications(struct client *client, struct arena *arena,
                                      const char *search, struct client_list *clients,
                                      struct application_sums *sums);

/* An object with its totals and rates. */
json_t *application_json(struct arena *arena, const struct application_sum *sum);

#endif
