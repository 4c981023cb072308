/* The settings that travel with data in a restore, mirror or takeover. A topic keeps its effective
 * configs, whether they were overrides or defaults of its source. */
#ifndef OTTLA_BROKER_CONFIG_CARRIED_H
#define OTTLA_BROKER_CONFIG_CARRIED_H

#include "base/losses.h"
#include "broker/config/topic_config.h"

enum carried {
    CARRIED_BY_DEFAULT, /* the topic needs no override here */
    CARRIED_AS_OVERRIDE,
    CARRIED_NEVER,   /* an override that is unknown or ignored here, or belongs to its cluster */
    CARRIED_INVALID, /* the value is not allowed here, or the arena is full */
};

/* Whether the topic key travels as it is (moves.txt). The keys of replication and tiers belong to a
 * cluster, and so do deletion protection and ottla.read.only, which a cutover sets on its source
 * alone. */
bool carried_key(enum config_key key);

/* Whether the key's default travels too. That of write.caching would weaken a durable cluster. */
bool carried_default(enum config_key key);

/* Decides on one effective topic config of the source. A default becomes an override if the
 * target's differs. Fills `override` for CARRIED_AS_OVERRIDE. */
enum carried carried_topic_config(const struct config *target, struct view name, struct view value,
                                  bool is_override, struct arena *arena,
                                  struct topic_override *override);

/* Whether the loss of this topic or broker key could delete records. */
bool carried_guards_records(enum config_key key);

/* Whether a name that is no key here, or whose value is invalid, may decide who gets in or how
 * long records stay. */
bool carried_may_guard(const char *name);

/* The broker key of that name, or at the end of listener.name.NAME[.MECHANISM].KEY. */
bool carried_find_broker_key(const char *name, enum config_key *key);

/* Whether a node with this configuration enforces ACLs. */
bool carried_acls_are_enforced(const struct config *config);

/* Adds a loss if the source has ACLs and the target would not enforce them. */
void carried_check_acls(const struct config *target, size_t acl_count, struct losses *losses);

#endif
