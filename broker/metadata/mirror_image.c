/* Mirrors and mirrored topics in record tables. */
#include "broker/metadata/mirror_image.h"

#include <assert.h>
#include <string.h>

#include "messages/mirrors.h"
#include "protocol/mirror.h"

static int compare_mirrors(const void *record, const void *other)
{
    const struct mirror_record *a = record;
    const struct mirror_record *b = other;
    return view_compare(a->name, b->name);
}

static int compare_topics(const void *record, const void *other)
{
    const struct mirror_topic_record *a = record;
    const struct mirror_topic_record *b = other;
    return memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
}

static int compare_switched(const void *record, const void *other)
{
    const struct switched_topic_record *a = record;
    const struct switched_topic_record *b = other;
    return memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
}

static const struct record_order mirror_order = {&mirror_record_type, compare_mirrors};
static const struct record_order topic_order = {&mirror_topic_record_type, compare_topics};
static const struct record_order switched_order = {&switched_topic_record_type, compare_switched};

struct mirror_image mirror_image_share(const struct mirror_image *image)
{
    return (struct mirror_image){record_table_ref(image->mirrors), record_table_ref(image->topics),
                                 record_table_ref(image->switched)};
}

void mirror_image_free(struct mirror_image *image)
{
    record_table_unref(image->mirrors);
    record_table_unref(image->topics);
    record_table_unref(image->switched);
    *image = (struct mirror_image){0};
}

const struct mirror_record *mirror_image_find(const struct mirror_image *image, struct view name)
{
    assert(name.data != NULL);
    return record_table_find(image->mirrors, &(struct mirror_record){.name = name});
}

const struct mirror_topic_record *mirror_image_topic(const struct mirror_image *image,
                                                     struct uuid topic_id)
{
    return image->topics == NULL
               ? NULL
               : record_table_find(image->topics, &(struct mirror_topic_record){topic_id});
}

int32_t mirror_image_switch_epoch(const struct mirror_image *image, struct uuid topic_id)
{
    if (image->switched == NULL) {
        return 0;
    }
    const struct switched_topic_record *topic =
        record_table_find(image->switched, &(struct switched_topic_record){topic_id});
    return topic != NULL ? topic->first_epoch : 0;
}

static void release_topics(struct mirror_image *image, const struct mirror_record *mirror)
{
    for (size_t i = record_table_count(image->topics); i > 0; i--) {
        const struct mirror_topic_record *topic = record_table_at(image->topics, i - 1);
        if (!view_equal(topic->mirror, mirror->name)) {
            continue;
        }
        if (mirror->first_epoch > 0) {
            mirror_image_apply_switched(
                image, &(struct switched_topic_record){topic->topic_id, mirror->first_epoch});
        }
        record_table_remove(&image->topics, topic);
    }
}

enum status mirror_image_apply(struct mirror_image *image, const struct mirror_record *record)
{
    if (record->state < MIRROR_RUNNING || record->state > MIRROR_DELETED) {
        return STATUS_INVALID;
    }
    if (record->state >= MIRROR_PROMOTED) {
        release_topics(image, record);
    }
    if (record->state == MIRROR_DELETED) {
        record_table_remove(&image->mirrors, record);
    } else {
        record_table_put(&image->mirrors, &mirror_order, record);
    }
    return STATUS_OK;
}

void mirror_image_apply_topic(struct mirror_image *image, const struct mirror_topic_record *record)
{
    assert(record->mirror.data != NULL);
    record_table_put(&image->topics, &topic_order, record);
}

void mirror_image_apply_switched(struct mirror_image *image,
                                 const struct switched_topic_record *record)
{
    record_table_put(&image->switched, &switched_order, record);
}

bool mirror_image_remove_topic(struct mirror_image *image, struct uuid topic_id)
{
    const struct mirror_topic_record *topic = mirror_image_topic(image, topic_id);
    if (topic != NULL) {
        record_table_remove(&image->topics, topic);
    }
    bool is_switched = mirror_image_switch_epoch(image, topic_id) != 0;
    if (is_switched) {
        record_table_remove(&image->switched, &(struct switched_topic_record){topic_id});
    }
    return topic != NULL || is_switched;
}

void mirror_image_snapshot(const struct mirror_image *image, struct record_list *records)
{
    record_table_snapshot(image->mirrors, records);
    record_table_snapshot(image->topics, records);
    record_table_snapshot(image->switched, records);
}
