/* The image: what the metadata log says up to some record. Pure: records in, changes out.
 *
 * One thread owns the image and applies every committed record in order. What it tells of topics
 * are shared pictures (topic_image.h); each other thread is sent the changes and keeps an index of
 * its own, so that nobody takes a lock to look up a topic. */
#ifndef OTTLA_BROKER_METADATA_IMAGE_H
#define OTTLA_BROKER_METADATA_IMAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "base/uuid.h"
#include "base/view.h"
#include "broker/config/config.h"
#include "broker/config/listeners.h"
#include "broker/metadata/metadata_record.h"
#include "broker/metadata/mirror_image.h"
#include "broker/metadata/security_image.h"
#include "broker/metadata/topic_image.h"
#include "broker/metadata/topic_index.h"
#include "messages/metadata_records.h"

/* The group of the metadata log itself; topics' groups count from 1. */
enum { METADATA_GROUP_ID = 0 };

/* A topic before and after; no `before` means that it is new, no `after` that it is gone. Holds a
 * reference on both. */
struct image_change {
    struct topic_image *before;
    struct topic_image *after;
};

struct image_changes {
    struct image_change *items; /* in the order in which they happened */
    size_t count;
    size_t capacity;
    bool brokers_changed; /* or anything else in the cluster image */
};

/* Lets go of the changes; the struct is empty and may be used again. */
void image_changes_free(struct image_changes *changes);

/* Adds a change at the end, with references of its own on both; either may be null. */
void image_changes_add(struct image_changes *changes, struct topic_image *before,
                       struct topic_image *after);

/* Brings another thread's index (by name or by id) up to date. */
void image_changes_apply(const struct image_changes *changes, struct topic_index *index);

struct image;

/* An empty image. The configuration must outlive it. */
struct image *image_new(const struct config *config);

/* Releases the image; topic images that others hold stay alive. Null is allowed. */
void image_free(struct image *image);

/* Applies the value of one record. A topic's change is told when the first record about something
 * else comes, or by image_finish. Records of kinds that this version knows but does not use are
 * skipped. STATUS_INVALID: the record is invalid or contradicts the image; it has no effect, and
 * later records may be applied. STATUS_CORRUPT: the bytes are no record. STATUS_UNSUPPORTED: a kind
 * or version that only a later broker knows. After these two the image must not be used further. */
MUST_USE enum status image_apply(struct image *image, struct view record,
                                 struct image_changes *changes);

/* Whether the records, applied in order, would all be valid. The image stays unchanged. The cost
 * depends on the topics that the records name, not on the size of the image. */
bool image_accepts(const struct image *image, const struct record_list *records);

/* Ends a run of image_apply calls: tells the last change. Lookups are true only after it. */
void image_finish(struct image *image, struct image_changes *changes);

/* Lookups; null when there is none. Borrowed: valid until the next image_apply, unless the caller
 * takes a reference. */
struct topic_image *image_topic(const struct image *image, struct view name);
struct topic_image *image_topic_by_id(const struct image *image, struct uuid id);

/* A topic whose name differs from this one only in "." and "_"; a topic of this very name may be
 * what is found. */
struct topic_image *image_topic_colliding(const struct image *image, struct view name);

/* A topic that has this name in any case, or null. */
struct topic_image *image_topic_any_case(const struct image *image, struct view name);

/* Whether this image has applied the deletion of a topic with this name. It may also be true for
 * other names, more often the more topics were deleted. */
bool image_may_have_deleted(const struct image *image, struct view name);

/* One topic after the other, as topic_index_next. */
struct topic_image *image_next_topic(const struct image *image, uint32_t *cursor);

/* How much there is. */
uint32_t image_topic_count(const struct image *image);
int64_t image_partition_count(const struct image *image);

/* The partitions that have a replica on the node, and the replicas of all partitions. */
int64_t image_replica_count(const struct image *image, int32_t node);
int64_t image_total_replica_count(const struct image *image);

/* The registered brokers, sorted by id; valid until the next image_apply. */
const struct register_broker_record *image_broker(const struct image *image, int index);
int image_broker_count(const struct image *image);
/* The one with this id; null: it is not registered. */
const struct register_broker_record *image_find_broker(const struct image *image, int32_t id);

/* A configuration of something other than a topic or group; the null view when it is not set. */
struct view image_config(const struct image *image, int8_t resource_type, struct view resource,
                         struct view name);

struct image_config {
    int8_t resource_type;
    struct view resource;
    struct view name;
    struct view value;
};

/* One such configuration after the other, in no order; the cursor begins with 0. False behind the
 * last. Valid until the next image_apply. */
bool image_next_config(const struct image *image, size_t *cursor, struct image_config *config);

/* This node's configuration with what was set while it runs, for all brokers or for it. Valid until
 * the next image_apply. */
const struct config *image_broker_config(const struct image *image);

/* Whether the broker takes no new replicas (KIP-1066): what is set while it runs counts more than
 * what it said itself. */
bool image_broker_is_cordoned(const struct image *image,
                              const struct register_broker_record *broker);

/* Who votes on metadata, sorted by id; none in a cluster whose voters are those of its
 * configuration. Valid until the next image_apply. */
const struct quorum_voter *image_voters(const struct image *image, int *count);

/* The voter that the latest RemoveVoterRecord removed; -1 if this image has applied none. */
int32_t image_removed_voter(const struct image *image);

/* The lowest group id that was never given out, and the next producer id. */
uint64_t image_next_group_id(const struct image *image);
int64_t image_next_producer_id(const struct image *image);

/* The ACLs, credentials, tokens and quotas; valid until the next image_apply. */
const struct security_image *image_security(const struct image *image);

/* The configs of groups (group_config_table.h); valid until the next image_apply. */
struct record_table *image_group_configs(const struct image *image);

/* The mirrors and their topics; valid until the next image_apply. */
const struct mirror_image *image_mirrors(const struct image *image);

/* The table of lost_tails.h; valid until the next image_apply. */
struct record_table *image_lost_tails(const struct image *image);

/* The cluster format level (format_level.h). */
int16_t image_format_level(const struct image *image);

/* The wall time from which a higher level has waited for the operator; 0: none does. */
int64_t image_level_held_since_ms(const struct image *image);

/* The cluster id as recorded; the null view before there is one. */
struct view image_cluster_id(const struct image *image);

/* Whether group ids map to the partitions of __consumer_offsets exactly as in Kafka. */
bool image_has_kafka_group_hash(const struct image *image);

/* Whether one of two replicas may continue alone: ottla.two.replicas.failover. */
bool image_has_pair_failover(const struct image *image);

/* Whether MQTT clients need ACLs in addition to a rule: ottla.mqtt.access.needs.acls. */
bool image_mqtt_needs_acls(const struct image *image);

/* Adds what leads from one image (null: from an empty one) to another that was read from records of
 * its own: topics that are gone come first, since their names may be taken again. */
void image_difference(const struct image *before, const struct image *after,
                      struct image_changes *changes);

/* Appends records that make the same image when they are applied to an empty one. */
void image_snapshot(const struct image *image, struct record_list *records);

/* A place in a snapshot. Start it zeroed. */
struct snapshot_cursor {
    int section;
    uint32_t position;
};

/* Appends the next records of image_snapshot, until the list has about `max_bytes`. The image must
 * not change between the parts. Returns whether this part is the last. */
bool image_snapshot_part(const struct image *image, struct snapshot_cursor *cursor,
                         size_t max_bytes, struct record_list *records);

#endif
