/* The input files of Kafka's tools: JSON lists of partitions and topics, and CSV offsets.
 * The parsers return an error message, or null. */
#ifndef OTTLA_CLIENT_ADMIN_PLANS_PLAN_FILES_H
#define OTTLA_CLIENT_ADMIN_PLANS_PLAN_FILES_H

#include "client/admin/partitions.h"

/* The fields of an entry besides its topic and partition. */
enum plan_kind {
    PLAN_PARTITIONS, /* kafka-leader-election: nothing */
    PLAN_OFFSETS,    /* kafka-delete-records: "offset" */
    PLAN_REPLICAS,   /* kafka-reassign-partitions: "replicas", and optionally "log_dirs" */
};

#define PLAN_ANY_LOG_DIR "any"

struct plan_entry {
    struct topic_partition key;
    int64_t offset;
    struct ints replicas;
    struct strings log_dirs; /* one for each replica */
    const char *group;       /* CSV only */
};

struct plan {
    struct plan_entry *items;
    int32_t count;
};

/* Parses {"version":1,"partitions":[...]}. The result is sorted; duplicates are an error. */
MUST_USE const char *plan_parse(struct arena *arena, const char *text, enum plan_kind kind,
                                struct plan *plan);

/* plan_parse of a file of at most 64 MiB. */
MUST_USE const char *plan_load(struct arena *arena, const char *path, enum plan_kind kind,
                               struct plan *plan);

/* The JSON form of a PLAN_REPLICAS plan. */
const char *plan_format(struct arena *arena, struct plan plan);

/* Parses {"version":1,"topics":[{"topic":...}]}. The result is sorted. */
MUST_USE const char *plan_parse_topics(struct arena *arena, const char *text,
                                       struct strings *topics);

/* Parses records "group,topic,partition,offset", or "topic,partition,offset" if `only_group` is not
 * null. The result is sorted by partition and group; duplicates are an error. */
MUST_USE const char *plan_parse_csv(struct arena *arena, const char *text, const char *only_group,
                                    struct plan *plan);

/* Reads a plan file in any Unicode encoding. */
MUST_USE const char *plan_read_file(struct arena *arena, const char *path, const char **text);

#endif
