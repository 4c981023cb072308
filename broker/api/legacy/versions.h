/* The request versions that Kafka 3.9 served and Kafka 4.0 removed (KIP-896).
 *
 * Only the node that has the client's connection sees them. It forwards such a request in the API's
 * first version of Kafka 4, which every release of Ottla serves.
 */
#ifndef OTTLA_BROKER_API_LEGACY_VERSIONS_H
#define OTTLA_BROKER_API_LEGACY_VERSIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/request/request.h"
#include "protocol/api_table.h"

/* The first version of the API that clients may send, by ottla.legacy.versions.enable. */
int16_t first_served_version(const struct broker *broker, const struct api *api);

/* Whether the request has a legacy version. */
static inline bool request_is_legacy(const struct request *request)
{
    return request->api_version < request->api->first_version;
}

/* The body of a legacy request in the API's first_version, in the request's arena. */
struct view legacy_upgraded_body(struct request *request);

/* Decodes the response to that body into the request's arena; null if it is malformed. Its strings
 * point into `body`. */
void *legacy_decode_response(struct request *request, struct view body);

#endif
