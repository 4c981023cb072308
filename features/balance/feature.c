/* The balancer of replicas and leaders: its APIs and its life cycle. */
#include "broker/api/columns.h"
#include "features/balance/api/handlers.h"
#include "features/balance/balancer.h"
#include "features/all.h"

static const struct service services[] = {
    {API_ALTER_BALANCE, ON_BROKER | INSIDE, CLUSTER(ALTER), balance_handle,
     access_respond_with_error, .changes = true},
    {API_DESCRIBE_BALANCE, ON_BROKER | INSIDE, CLUSTER(DESCRIBE), balance_handle,
     access_respond_with_error},
    {API_SAMPLE_REPLICAS, INSIDE, CLUSTER(CLUSTER_ACTION), sample_replicas_handle},
    {0},
};

const struct node_feature balance_feature = {
    .services = services,
    .tick = balancer_tick,
    .free = balancer_free,
};
