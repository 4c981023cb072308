/* The MQTT messages of a range of one partition, decoded once for all readers on a shard. */
#ifndef OTTLA_FEATURES_MQTT_LISTENER_CHUNK_H
#define OTTLA_FEATURES_MQTT_LISTENER_CHUNK_H

#include "features/mqtt/node.h"

struct mqtt_chunk {
    struct list_link in_feed;
    struct list_link in_cache;
    int64_t from;
    int64_t log_start; /* the records below it were deleted */
    int64_t to;
    struct buffer messages; /* struct mqtt_message, by offset */
    struct arena arena;
};

/* Some messages of a chunk, and the offset at which the next chunk starts. */
struct mqtt_range {
    const struct mqtt_message *at;
    const struct mqtt_message *end;
    int64_t to;
    int64_t log_start;
};

/* Decodes a bounded part of the response. `topic` is the index in the rules. Null if the read
 * has to be repeated (see batch_reader). */
struct mqtt_chunk *mqtt_chunk_new(struct shard *shard, int topic,
                                  const struct mqtt_read_request *request,
                                  const struct mqtt_read_response *response);

/* It must be in no list. */
void mqtt_chunk_free(struct mqtt_chunk *chunk);

/* Its memory. */
size_t mqtt_chunk_bytes(const struct mqtt_chunk *chunk);

/* The messages from an offset that the chunk covers. */
struct mqtt_range mqtt_chunk_range(const struct mqtt_chunk *chunk, int64_t offset);

#endif
