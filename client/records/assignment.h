/* The partitions that a consumer reads, with its positions in them. */
#ifndef OTTLA_CLIENT_RECORDS_ASSIGNMENT_H
#define OTTLA_CLIENT_RECORDS_ASSIGNMENT_H

#include "client/util/text.h"

struct assigned {
    const char *topic;
    int32_t partition;
    int32_t leader;          /* -1: unknown */
    int64_t position;        /* the next offset to return; -1: to be found by reset_timestamp */
    int64_t reset_timestamp; /* as in consumer_settings */
    int64_t committed;       /* -1: none */
    int64_t end;             /* where reading stops; -1: not known yet; INT64_MAX: nowhere */
    int64_t limit;           /* with `has_limit`, the end that is found is at most this */
    bool has_limit;
    const char *metadata; /* of the committed offset; may be null */
    uint64_t retry_ms;    /* it is not fetched before this time */
    bool was_dropped;     /* a response of its leader was, so it is fetched ahead of the others */
};

/* Sorted by topic and partition. */
struct assignment {
    struct arena arena;
    struct assigned *items;
    int32_t count;
    bool keeps_metadata; /* of the committed offsets that are fetched into it */
};

/* Starts an empty assignment; arena_free releases it. */
void assignment_init(struct assignment *assignment);

/* Adds a partition without a position; the topic name is copied. Call assignment_sort next. */
struct assigned *assignment_add(struct assignment *assignment, struct view topic,
                                int32_t partition);

/* Sorts and removes duplicates. */
void assignment_sort(struct assignment *assignment);

/* The partition, or null. */
struct assigned *assignment_find(const struct assignment *assignment, struct view topic,
                                 int32_t partition);

#endif
