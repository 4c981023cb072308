/* Keys and values that have a schema in the node's Schema Registry. */
#ifndef OTTLA_FEATURES_HTTP_API_SCHEMAS_H
#define OTTLA_FEATURES_HTTP_API_SCHEMAS_H

#include "client/records/producer.h"
#include "features/http_api/exchange.h"
#include "features/registry/serde.h"

/* One request's conversions; index 0 is for keys and 1 for values. */
struct conversions {
    struct exchange *exchange;
    bool is_shown;           /* otherwise only a search sees the decoded data */
    const char *subjects[2]; /* null: not converted */
    const char *messages[2];
    struct serde *serdes[2];
    struct serde_result results[2]; /* of the last record */
};

/* These read the parameter `decode`, or the body's subjects. They allocate only when used. */
struct conversions conversions_for_reading(struct exchange *exchange, bool is_search);
struct conversions conversions_for_writing(struct exchange *exchange);
void conversions_free(struct conversions *conversions);

/* Replaces the key and the value with JSON text, where that is possible. True if it has. */
bool conversions_decode(struct conversions *conversions, struct record *record);

/* The max size of the members that the next function adds. */
size_t conversions_bytes(const struct conversions *conversions);

/* Adds "key_decoded" and "value_decoded" for the last record. */
void conversions_describe(const struct conversions *conversions, json_t *item);

/* Replaces JSON text with its encoding. False after a failure. */
MUST_USE bool conversions_encode(struct conversions *conversions, struct producer_record *record,
                                 int index);

#endif
