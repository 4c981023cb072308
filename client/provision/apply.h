/* Applies a manifest to a cluster, as a client. It creates and updates, and never deletes.
 *
 * The same steps run twice: a check, which changes nothing and lets the cluster validate what it
 * can, and then the real pass. A step that was cut short is completed by the next application. */
#ifndef OTTLA_CLIENT_PROVISION_APPLY_H
#define OTTLA_CLIENT_PROVISION_APPLY_H

#include "client/provision/manifest.h"
#include "client/provision/registry_access.h"

enum apply_event {
    APPLY_CHANGE,     /* made, or in a check one that is due */
    APPLY_DIFFERENCE, /* left as it is, because of `only_creates` or `keeps_partitions` */
    APPLY_WARNING,    /* a valid setting that will not work as it is */
    APPLY_FAILURE,
};

struct apply {
    const struct manifest *manifest;
    struct client *client;
    struct arena *arena;
    struct registry_access registry;
    bool is_check;
    bool only_creates;
    bool adds_partitions;
    bool keeps_partitions; /* more partitions than declared are no failure */
    bool updates_passwords;
    /* Changes a replication factor; a failure is the client's. Null: that is not allowed. */
    bool (*replicate)(struct apply *apply, const char *topic, int32_t factor);
    /* `code` is that of a failure, as in client/failure.h. */
    void (*report)(struct apply *apply, enum apply_event event, const char *place, int code,
                   const char *text);
    void *context;

    int counts[APPLY_FAILURE + 1];
    const struct manifest_topic *entry; /* in a report of apply_topics: its topic */
    bool is_cut_off; /* the cluster does not respond, so the other entries are not tried */
};

/* One pass over the whole manifest, with new counts. False after a failure. */
bool apply_manifest(struct apply *apply);

/* Its steps, in their order. apply_topics takes indexes of topics, and writes their seed
 * records. */
void apply_users(struct apply *apply);
void apply_acls(struct apply *apply);
void apply_groups(struct apply *apply);
void apply_schemas(struct apply *apply);
void apply_topics(struct apply *apply, struct ints indexes);

/* For the steps ------------------------------------------------------------------------------- */

/* Counts and reports an event. A failure of this kind is the file's, so no retry helps. */
void apply_report(struct apply *apply, enum apply_event event, const char *place,
                  const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Reports the change, such as "create topic a", or else the client's failure to make it. Returns
 * `is_done`. */
bool apply_outcome(struct apply *apply, bool is_done, const char *place, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Writes the topic's seed records if they are due. `is_new`: this pass has created the topic. */
void apply_seeds(struct apply *apply, const struct manifest_topic *topic, bool is_new);

#endif
