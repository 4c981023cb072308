/* The interim topic: one that producers have had created under the name of a deleted topic. A
 * restore replaces it, and appends its records to the restored ones. A failure is the client's. */
#ifndef OTTLA_CLIENT_ADMIN_BACKUPS_INTERIM_H
#define OTTLA_CLIENT_ADMIN_BACKUPS_INTERIM_H

#include "client/client.h"

enum interim_state {
    INTERIM_NONE,     /* no topic has the name */
    INTERIM_PRESENT,  /* one has; the controller decides whether a restore may replace it */
    INTERIM_REPLACED, /* by a restore that has yet to append the records */
};

struct interim {
    struct client *client;
    struct arena *arena;
    const char *topic;
    const char *copy; /* the topic that keeps the records meanwhile */
    enum interim_state state;
    struct uuid id;           /* of the present topic */
    const char *earlier_copy; /* that an interrupted command has begun, or null */
    bool is_saved;
    int64_t record_count;
    int64_t rejected_count; /* records that the restored topic does not take */
    const char *rejection;  /* why not, for the first */
};

/* Sets the fields from `copy` on. The caller has set those before. */
MUST_USE bool interim_find(struct interim *interim);

/* Pauses the producers of a present topic, and copies its committed records. */
MUST_USE bool interim_save(struct interim *interim);

/* After the controller has replaced the topic: waits until every broker knows that. */
MUST_USE bool interim_await_replacement(struct interim *interim);

/* Lets the producers go on, if the topic has not been replaced. It keeps the client's failure. */
void interim_abandon(struct interim *interim);

/* Appends the copy to the restored topic, and lets the producers go on. It deletes the copy unless
 * records were rejected. */
MUST_USE bool interim_append(struct interim *interim);

#endif
