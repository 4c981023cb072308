/* AlterBalance and DescribeBalance: requests to the balancer of an Ottla cluster. */
#ifndef OTTLA_CLIENT_ADMIN_PLANS_BALANCE_H
#define OTTLA_CLIENT_ADMIN_PLANS_BALANCE_H

#include "client/admin/partitions.h"
#include "client/util/json.h"
#include "messages/balance.h"

/* Sends one of the actions of protocol/schemas/balance.schema. It returns before replicas move. */
MUST_USE bool admin_alter_balance(struct client *client, struct arena *arena, const char *action,
                                  struct ints brokers);

/* Likewise, starts the change of a topic's replication factor. */
MUST_USE bool admin_change_replication_factor(struct client *client, struct arena *arena,
                                              const char *topic, int32_t factor);

/* The plan in effect, or a preview. */
MUST_USE bool admin_describe_balance(struct client *client, struct arena *arena,
                                     const struct describe_balance_request *request,
                                     struct describe_balance_response *response);

/* The response as the HTTP API and the commands show it. */
json_t *balance_json(const struct describe_balance_response *response);

#endif
