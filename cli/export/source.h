/* The source of an export: the open directories of a stopped node, its metadata and its logs. Like
 * every bool function of this folder that can fail, these log the cause and return false. */
#ifndef OTTLA_CLI_EXPORT_SOURCE_H
#define OTTLA_CLI_EXPORT_SOURCE_H

#include "broker/metadata/image.h"
#include "broker/replica/stopped.h"
#include "cli/recover_state.h"
#include "cli/takeover/segments.h"
#include "client/util/props.h"
#include "messages/export.h"

struct source_replica {
    const struct log_dir *dir; /* null: the replica cannot be read */
    struct stopped_replica stopped;
};

struct source_topic {
    const char *name;
    const struct topic_image *image;
    struct source_replica *replicas; /* for each partition group; only in a `struct source` */
    struct props configs;            /* for Kafka; only in a plan */
};

struct source_topics {
    struct source_topic *items; /* sorted by name */
    int32_t count;
};

struct source {
    struct arena *arena;
    const struct config *config;
    struct recovery *dirs; /* in the order of the directory table */
    int dir_count;
    struct image *image;
    struct source_topics topics;
    struct export_state state; /* source_open leaves out its replicas */
};

/* One log: the batches in segment files that are durable and committed, and then the journal's. */
struct source_log {
    struct kafka_log files; /* the last segment is cut */
    struct buffer tail;
    int64_t start_offset;
    int64_t synced_offset; /* by the checkpoint */
    int64_t files_end;
    int64_t end_offset;
    int32_t segment_bytes; /* Kafka's followers reject a larger fetch response */
    bool has_gaps;
};

/* False, after it has logged the cause, ends the reading. */
typedef bool batch_visitor(void *context, const struct batch_header *header, struct view batch);

/* The caller sets the first two fields, and closes the source whatever the result. */
bool source_open(struct source *source);
void source_close(struct source *source);

/* The image of a state's metadata; null if that is invalid. */
struct image *source_make_image(const struct config *config, const struct export_state *state);

/* The topics of an image. */
struct source_topics source_list_topics(struct arena *arena, const struct image *image);

/* This node's replica of the partition; null if it has none. */
const struct source_replica *source_replica(const struct source *source,
                                            const struct source_topic *topic, int32_t partition);

/* Opens a log of a readable replica. The caller frees `tail` whatever the result. */
bool source_log_open(struct arena *arena, const struct source_replica *replica,
                     const struct source_topic *topic, int32_t partition, enum stopped_role role,
                     struct source_log *log);

/* Drops the batches from that offset on, which is at least files_end. */
void source_log_truncate(struct source_log *log, int64_t offset);

/* Visits the batches from an offset on. Without `is_whole`, only control batches have bytes. */
bool source_log_batches(const struct source_log *log, int64_t from, bool is_whole,
                        batch_visitor *visit, void *context);

/* Visits the records from the log start offset on. */
bool source_log_records(const struct source_log *log, record_visitor *visit, void *context);

#endif
