/* The state that the image's rules share while they derive a container's settings. */
#ifndef OTTLA_CLI_CONTAINER_PLAN_H
#define OTTLA_CLI_CONTAINER_PLAN_H

#include <stdbool.h>

#include "base/arena.h"
#include "broker/config/config.h"
#include "features/http/redpanda.h"
#include "client/util/text.h"
#include "storage/log_dir.h"

#define PLAN_LOG "container"

/* Enough for the rules, and for a few keys and each mechanism of each listener. */
enum { PLAN_SETTINGS_MAX = 256 };

struct plan {
    const char *root; /* prefix of every fixed path; empty in a container */
    struct arena arena;
    const char *settings[PLAN_SETTINGS_MAX]; /* derived "key=value" overrides */
    int setting_count;
    const char **users; /* values of --add-scram for a new data directory */
    int user_count;
    bool is_bitnami;           /* the stack was written for that image */
    const char *node_password; /* see node_password.h; null: no listener has SASL */
    enum redpanda_admin redpanda;
    const char *data_path;
    bool is_chosen;                 /* by the image, and not by log.dirs */
    bool is_inherited;              /* Kafka or a release up to 0.5.0 has formatted it */
    struct log_dir_identity stored; /* of data_path; an empty cluster id when it is not formatted */
    bool has_provisional_id;        /* the takeover has yet to read the cluster id from ZooKeeper */
};

/* printf into the plan's arena; never null. */
#define plan_text(plan, ...) text_format(&(plan)->arena, __VA_ARGS__)

/* Adds a derived setting, which wins over every source. */
void plan_set(struct plan *plan, enum config_key key, const char *value);

/* The same for a name outside the key table. A later value replaces an earlier one. */
void plan_set_named(struct plan *plan, const char *name, const char *value);

/* Adds a value of --add-scram, unless the plan has it. */
void plan_add_user(struct plan *plan, const char *credential);

/* Clears a name outside the key table that a rule has handled, so it is not logged as ignored. */
void plan_consume(struct plan *plan, const char *name);

/* Whether the user gave the key a value that is not empty. */
bool plan_is_given(const struct config *config, enum config_key key);

#endif
