/* The losses of a change of settings or partitions, computed before it is made. `ottla` and the
 * HTTP API make such a change only when the caller has accepted that. */
#ifndef OTTLA_CLIENT_ADMIN_CHANGE_LOSSES_H
#define OTTLA_CLIENT_ADMIN_CHANGE_LOSSES_H

#include "base/losses.h"
#include "client/admin/configs.h"

struct planned_change {
    enum admin_resource type; /* a topic, a broker, or the brokers' defaults */
    const char *name;
    struct props set;
    struct strings deleted;
    int32_t partition_count; /* of a topic; 0: it stays */
};

/* Adds a sentence for each loss. What cannot be counted is named as a possible one. A change of
 * brokers is judged for the topics that inherit it. The cluster validates the new values in a dry
 * run, and before a loss is reported. */
MUST_USE bool admin_change_losses(struct client *client, const struct planned_change *change,
                                  bool is_dry_run, struct losses *losses);

#endif
