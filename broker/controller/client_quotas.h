/* AlterClientQuotas (KIP-546) as a command of the controller; see controller.h. */
#ifndef OTTLA_BROKER_CONTROLLER_CLIENT_QUOTAS_H
#define OTTLA_BROKER_CONTROLLER_CLIENT_QUOTAS_H

#include "broker/controller/controller.h"
#include "messages/alter_client_quotas.h"

enum {
    QUOTA_MAX_NAME_BYTES = 1024,
    QUOTA_MAX_CHANGES = 10000,            /* in one request, as in Kafka */
    QUOTA_MAX_RECORD_BYTES = 1024 * 1024, /* of one request: applying them holds up shard 0 */
    QUOTA_MAX_VALUES = 100000,            /* in the cluster */
};

/* An entry is applied whole or not at all. An entity that is named twice gets one error. */
MUST_USE enum status controller_alter_quotas(const struct controller *controller,
                                             const struct alter_client_quotas_request *request,
                                             struct arena *arena, struct record_list *records,
                                             struct alter_client_quotas_response *response);

/* The result for one entry of a request, with a copy of its entity. False if the arena is full. */
MUST_USE bool client_quota_result(const struct alter_client_quotas_request_entry_data *entry,
                                  struct refusal refusal, struct arena *arena,
                                  struct alter_client_quotas_response_entry_data *result);

#endif
