/* The remote store of a run with tiers: objects in memory, slow jobs, outages, and writes that
 * take effect though they fail. Topics are tiered, and backups run on a schedule. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_REMOTE_SIM_STORE_H
#define OTTLA_TESTS_SIM_CLUSTER_REMOTE_SIM_STORE_H

#include <uthash.h>

#include "messages/create_topics.h"
#include "storage/remote/object_store.h"

struct sim_object {
    UT_hash_handle hh;
    struct object_name name;
    struct buffer bytes;
    uint64_t written_ns;
    int backups; /* complete ones that need it */
};

struct sim_store {
    bool is_enabled;
    bool has_faults;
    uint64_t outage_ns; /* its end */
    uint64_t healed_ns;
    struct sim_object *objects;
};

extern struct sim_store sim_store;

/* The start of a run, the end of its faults, and its end. */
void sim_store_start(void);
void sim_store_heal(void);
void sim_store_end(void);

/* Appends the nodes' settings, at most SIM_STORE_SETTINGS, and returns their number. */
enum { SIM_STORE_SETTINGS = 10 };
int sim_store_settings(const char **overrides);

/* Makes a new topic tiered, if the run has a store. Valid until the next call. */
void sim_store_tier(struct create_topics_request_creatable_topic *topic);

/* Null if there is none. */
struct sim_object *sim_store_find(const char *name);

/* check_remote.c: an object was written, or is about to be removed. */
void check_remote_written(struct sim_object *object);
void check_remote_removing(struct sim_object *object);

/* The tier log has lost records, and committed_log has the remaining ones. */
struct partition;
void check_remote_cut(const struct partition *tier_log);

/* Whether a backup has succeeded since the faults ended, and the strays from before are gone. */
bool check_remote_is_settled(void);

/* Forgets the run. */
void check_remote_end(void);

#endif
