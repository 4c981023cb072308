/* A copier's assignment: the mirrored partitions that its broker leads, and the state of each. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_ASSIGNMENT_H
#define OTTLA_FEATURES_MIRROR_COPY_ASSIGNMENT_H

#include "client/admin/mirrors/mirrors.h"
#include "features/mirror/copy/batches.h"

enum copy_phase {
    COPY_UNKNOWN, /* the local log end offset must be read */
    COPY_PROBING,
    COPY_READY,
};

struct copy {
    struct topic_partition key;
    const struct describe_mirrors_response_topic *topic;
    uint64_t group_id;
    enum copy_phase phase;
    struct log_tip tip;   /* with the appends in flight */
    int64_t start_offset; /* likewise */
    int64_t end_offset;   /* committed; -1: unknown */

    int32_t leader; /* at the source; -1: must be looked up */
    int32_t leader_epoch;
    int32_t fetching_from; /* the source broker with a Fetch in flight, or -1 */
    uint64_t asked_ms;     /* when that Fetch was sent */
    int64_t source_start;  /* known only after an offset was out of range */
    int64_t source_end;    /* -1 until the tip is verified */
    bool was_fetched;
    bool is_out_of_range;
    int empty_fetches; /* consecutive ones below the source's end */

    int64_t final_offset; /* of the source's delayed records, when they were last counted */
    uint64_t final_since_ms;
    int64_t staged_first; /* the source's offsets of those that are staged here; 0: none */
    int64_t staged_end;
    int staging_error;

    int error;
    bool is_local_error;
    uint64_t failing_since_ms;
};

struct copy_assignment {
    struct arena arena;
    const struct describe_mirrors_response_mirror *mirror;
    struct copy *items; /* sorted by key */
    int32_t count;
    struct {
        struct source_id *items;
        int32_t count;
    } source_ids;
};

/* Replaces the assignment with that of the description, which is in `arena`, and takes the arena
 * over. Partitions that remain keep their state. Stopped topics count only while sealing. */
void copy_assignment_replace(struct copy_assignment *assignment, struct arena arena,
                             const struct describe_mirrors_response_mirror *mirror);

/* The name of the assigned topic that has this id at the source; "" if there is none. */
const char *copy_assignment_name(const struct copy_assignment *assignment, struct uuid source_id);

/* Records a failure at the source. The leader is looked up and the tip is verified again. */
void copy_fail_at_source(struct copy *copy, int error);

/* Records a local failure. The position is read again, and a Fetch in flight is discarded. */
void copy_fail_locally(struct copy *copy, int error);

#endif
