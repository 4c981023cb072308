/* AlterMirror, and the status of mirrors as all brokers of an Ottla cluster report it. */
#ifndef OTTLA_CLIENT_ADMIN_MIRRORS_MIRRORS_H
#define OTTLA_CLIENT_ADMIN_MIRRORS_MIRRORS_H

#include "base/losses.h"
#include "client/admin/partitions.h"
#include "client/util/json.h"
#include "messages/mirrors.h"
#include "protocol/mirror.h"

#define MIRROR_NOT_COMPARED \
    "The mirror cannot be compared with its source, which may have more data."

struct mirror_partition_status {
    int64_t end_offset; /* both are -1 while unknown */
    int64_t source_end_offset;
    bool is_sealed;
    int64_t staged_end; /* the copy reaches this offset with its staged delayed records; 0: none */
    bool is_source_silent; /* so its end offset is old */
};

struct mirror_topic_status {
    const char *name;
    const struct describe_mirrors_response_topic *definition;
    struct mirror_partition_status *partitions;
};

struct mirror_status {
    const char *name;
    const struct describe_mirrors_response_mirror *definition;
    int64_t synced_ms; /* 0: no sync since the last change */
    struct {
        struct mirror_topic_status *items;
        int32_t count;
    } topics; /* sorted by name */
    struct {
        struct describe_mirrors_response_problem *items;
        int32_t count;
    } problems;        /* with the stopped topics and the gaps */
    int32_t gap_count; /* of these; a gap does not hold up the mirror */
    /* The coordinator's report, with losses, pending items and warnings; else the definition. */
    const struct describe_mirrors_response_mirror *findings;
};

struct mirror_statuses {
    struct mirror_status *items;
    int32_t count;
    bool is_settled; /* all brokers that responded have the same revisions */
};

/* Checks the syntax of the source and the pattern, and sends the request. */
MUST_USE bool admin_alter_mirror(struct client *client, struct arena *arena,
                                 const struct alter_mirror_request *request);

/* The mirror of this name if it exists, or all for null. */
MUST_USE bool admin_list_mirrors(struct client *client, struct arena *arena, const char *name,
                                 struct mirror_statuses *mirrors);

/* One mirror; null after a failure, which is KAFKA_RESOURCE_NOT_FOUND if there is none. */
const struct mirror_status *admin_describe_mirror(struct client *client, struct arena *arena,
                                                  const char *name);

/* The same after the coordinator has compared the mirror with its source. If it has not within the
 * time, that is a pending item. */
const struct mirror_status *admin_check_mirror(struct client *client, struct arena *arena,
                                               const char *name, uint64_t wait_ms);

/* The losses of a deletion or a forced promotion. Without a check in the status, it
 * names every partition, because the source may have more than it last reported. */
struct losses mirror_left_behind(struct arena *arena, const struct mirror_status *mirror);

/* Converts between client properties and the `settings` of a mirror. */
struct view mirror_settings_encode(struct arena *arena, struct props props);
struct props mirror_settings_decode(struct arena *arena, struct view settings);

/* The offsets that are not copied yet, without those of stopped topics; -1 if unknown. */
int64_t mirror_lag(const struct mirror_status *mirror);

/* A row of a list, and the whole status. */
json_t *mirror_summary_json(const struct mirror_status *mirror);
json_t *mirror_status_json(const struct mirror_status *mirror, bool has_partitions);

#endif
