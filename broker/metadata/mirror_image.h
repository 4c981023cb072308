/* The mirrors of the metadata log and their topics. Each cluster image shares the tables of its
 * time. Start it zeroed. */
#ifndef OTTLA_BROKER_METADATA_MIRROR_IMAGE_H
#define OTTLA_BROKER_METADATA_MIRROR_IMAGE_H

#include "base/uuid.h"
#include "broker/metadata/record_table.h"

struct mirror_record;
struct mirror_topic_record;
struct switched_topic_record;

struct mirror_image {
    struct record_table *mirrors;  /* mirror_record, by name */
    struct record_table *topics;   /* mirror_topic_record, by topic id */
    struct record_table *switched; /* switched_topic_record, by topic id */
};

/* Takes another reference to each table. */
struct mirror_image mirror_image_share(const struct mirror_image *image);

/* Releases the references. */
void mirror_image_free(struct mirror_image *image);

/* Lookups; null if there is none. A topic that is found is read-only for clients. */
const struct mirror_record *mirror_image_find(const struct mirror_image *image, struct view name);
const struct mirror_topic_record *mirror_image_topic(const struct mirror_image *image,
                                                     struct uuid topic_id);

/* The first own leader epoch of a topic that was released by a mirror that kept its source's
 * identity; 0 for any other topic. */
int32_t mirror_image_switch_epoch(const struct mirror_image *image, struct uuid topic_id);

/* Applies a record. STATUS_INVALID for an unknown state. */
MUST_USE enum status mirror_image_apply(struct mirror_image *image,
                                        const struct mirror_record *record);
void mirror_image_apply_topic(struct mirror_image *image, const struct mirror_topic_record *record);
void mirror_image_apply_switched(struct mirror_image *image,
                                 const struct switched_topic_record *record);

/* Drops a deleted topic. Returns whether it was in the image. */
bool mirror_image_remove_topic(struct mirror_image *image, struct uuid topic_id);

/* Appends the records that rebuild the image. */
void mirror_image_snapshot(const struct mirror_image *image, struct record_list *records);

#endif
