/* The inside of the image, for its own files alone (image.c, image_apply.c, image_draft.c,
 * image_snapshot.c, image_trial.c). */
#ifndef OTTLA_BROKER_METADATA_IMAGE_STATE_H
#define OTTLA_BROKER_METADATA_IMAGE_STATE_H

#include "base/arena.h"
#include "broker/metadata/format_level.h"
#include "broker/metadata/image.h"

/* A broker's registration, kept as its record with the bytes that it points into. */
struct image_broker_entry {
    struct arena arena;
    struct register_broker_record record;
};

/* A configuration of something other than a topic: kept and handed on, not looked into here. */
struct image_config_entry {
    int8_t resource_type;
    char *resource_name;
    char *name;
    char *value;
};

/* The topic that is being changed by the records of one run; its vectors are used again and again.
 * */
struct topic_draft {
    bool is_active;
    struct topic_image *before; /* null when the topic is new; a reference of the index */
    struct arena arena;         /* name, replicas, override values */
    struct view name;
    struct uuid id;
    int64_t inherited_producer_ids; /* if the topic is new */
    bool needs_offset_ids;          /* likewise */
    bool is_automatic;
    int16_t wanted_factor;
    uint16_t *slots;
    struct partition_group *groups;
    struct topic_override *overrides;
    uint32_t slot_count, slot_capacity;
    uint32_t group_count, group_capacity;
    uint32_t override_count, override_capacity;
};

struct node_replicas {
    int32_t node;
    int64_t count;
};

enum { DELETED_NAME_BITS = 1 << 16 };

struct image {
    const struct config *own;        /* the node's configuration as it started */
    struct config *config;           /* with what was set while it runs */
    bool settings_changed;           /* since that one was made */
    bool topics_changed;             /* so that topics have other values, too */
    struct settings_share *defaults; /* of topics without overrides */
    struct topic_index by_name;
    struct topic_index by_id;
    struct topic_index by_collision; /* only names with "." or "_" */
    struct topic_draft draft;
    struct image_broker_entry *brokers; /* sorted by id */
    int broker_count;
    struct quorum_voter *voters; /* sorted by id; each owns its host */
    int voter_count;
    int32_t removed_voter; /* the latest, or -1; snapshots do not keep it */
    struct image_config_entry *configs;
    size_t config_count;
    struct record_table *group_configs; /* group_config_table.h */
    struct security_image security;
    struct mirror_image mirrors;
    struct record_table *lost_tails; /* lost_tails.h */
    struct view cluster_id; /* owned */
    bool has_kafka_group_hash;
    uint64_t next_group_id;
    int64_t next_producer_id;
    int64_t partition_count;
    int64_t replica_count;
    struct node_replicas *node_replicas; /* sorted by node */
    size_t node_count;
    int16_t format_level;
    int16_t first_format_level; /* as in FormatLevelRecord */
    int64_t level_held_since_ms;
    uint8_t deleted_names[DELETED_NAME_BITS / 8]; /* a Bloom filter with one hash */
    bool is_trial; /* a scratch image that validates proposed records; it repairs nothing */
};

/* Adds the topic's partitions and replicas to the counts (`sign` is 1), or subtracts them (-1). */
void image_count_topic(struct image *image, const struct topic_image *topic, int sign);

/* Adds a topic of the real image to a trial image, unless it is null or already there. */
void image_borrow_topic(struct image *trial, struct topic_image *topic);

/* Appends the records of a snapshot that describe the format level, the nodes and the counters. */
void image_snapshot_nodes(const struct image *image, struct record_list *records);

/* Makes a fresh topic the draft; there must be none of that name or id. */
void image_draft_new(struct image *image, struct view name, struct uuid id);

/* Makes the topic the draft, or leaves it the draft when it is already; false when there is no such
 * topic. Either way the draft before it is finished. */
bool image_draft_open_id(struct image *image, struct uuid id, struct image_changes *changes);
bool image_draft_open_name(struct image *image, struct view name, struct image_changes *changes);

/* Adds groups and partitions; the slots are big-endian uint16. False when they are invalid or
 * contradict the topic; the draft is then unchanged. */
bool image_draft_add(struct image *image, const struct partition_group *groups,
                     uint32_t group_count, int32_t first_partition, struct view slots);

/* The group of that id lives on other replicas from now on, or moves; false when the topic has no
 * such group. */
bool image_draft_move(struct image *image, const struct partition_group *group);

/* Replaces a partition group's grant. False without that group, or if the grant is not newer. */
bool image_draft_grant(struct image *image, uint64_t group, struct raft_grant grant);

/* Sets, replaces or (null value) takes away an override. */
void image_draft_override(struct image *image, enum config_key key, struct view value);

/* The record's value is in the image: takes what it says of this node's configuration to be there
 * at the next image_settings_finish. */
void image_settings_note(struct image *image, const struct config_record *record);

/* Makes the configuration anew when something was noted, and every topic that has other values by
 * it. There must be no draft. */
void image_settings_finish(struct image *image, struct image_changes *changes);

/* The settings of this topic; the reference is the caller's. */
struct settings_share *image_settings_share(struct image *image, const struct topic_parts *topic);

/* Another picture takes a topic's place, with the caller's reference on it; no place (null): it is
 * new. */
void image_replace_topic(struct image *image, struct topic_image *before,
                         struct topic_image *after, struct image_changes *changes);

/* Puts the draft's topic into the indexes and tells the change; nothing when there is no draft. */
void image_draft_finish(struct image *image, struct image_changes *changes);

/* Takes the topic out of the indexes and tells the change. There must be no draft. */
void image_remove_topic(struct image *image, struct topic_image *topic,
                        struct image_changes *changes);

/* Releases the draft's memory. */
void image_draft_free(struct topic_draft *draft);

#endif
