/* The events of the consumption archive: one for each partition of a durable offset commit or
 * acknowledgement. */
#ifndef OTTLA_FEATURES_CONSUMPTION_EVENTS_H
#define OTTLA_FEATURES_CONSUMPTION_EVENTS_H

#include "broker/request/request.h"
#include "protocol/gaps.h"
#include "protocol/share_acknowledgement.h"

struct topic_image;

struct consumption_source {
    struct shard *shard; /* the current one */
    const struct topic_image *topic;
    int32_t partition;
    struct view group;
    struct view client; /* from consumption_describe_client; null: not known */
};

/* Whether the topic, which may be null, has the archive on. */
bool consumption_is_archived(const struct topic_image *topic);

/* Appends the identity of the sender of a commit, a ShareFetch or a ShareAcknowledge. */
void consumption_describe_client(const struct request *request, struct buffer *out);

/* The committed offset has changed. `previous` is negative if the group had none. */
void consumption_committed(const struct consumption_source *source, int64_t previous,
                           int64_t offset);

/* The group has missed the records of this gap. */
void consumption_missed(const struct consumption_source *source, const struct GAP *gap);

/* A share partition with that start offset has applied these valid batches. */
void consumption_acknowledged(const struct consumption_source *source, int64_t start_offset,
                              const struct SHARE_ACKNOWLEDGEMENT *batches, int32_t count);

#endif
