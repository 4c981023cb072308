/* The steps that producing has in v2 and v3. Records are written in slices, each with a deadline
 * and memory of its own. */
#ifndef OTTLA_FEATURES_REST_PROXY_PRODUCE_H
#define OTTLA_FEATURES_REST_PROXY_PRODUCE_H

#include "client/records/bulk_write.h"
#include "features/rest_proxy/formats.h"

enum { SLICE_RECORDS = 10000 };

/* Checks the caller's ACL. */
struct bulk_writer rest_writer(struct rest_exchange *exchange);

/* Its key or its value. */
struct view *rest_record_side(struct bulk_record *item, enum rest_side side);

/* The topic of the path, which the cluster may create. It is valid until the next write. */
const struct topic_info *rest_find_or_create_topic(struct rest_exchange *exchange);

/* Fails unless the topic has the partition, or that is -1. */
void rest_check_partition(struct rest_exchange *exchange, const struct topic_info *topic,
                          int32_t partition);

/* 200 only if the cluster has stored every record but the bad ones, and at least one. */
int rest_write_status(const struct rest_exchange *exchange, const struct bulk_writer *writer);

#endif
