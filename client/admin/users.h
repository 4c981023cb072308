/* Client quotas (KIP-546) and SCRAM credentials (KIP-554). */
#ifndef OTTLA_CLIENT_ADMIN_USERS_H
#define OTTLA_CLIENT_ADMIN_USERS_H

#include "client/admin/partitions.h"
#include "security/scram.h"

struct quota_component {
    const char *type; /* "user", "client-id" or "ip" */
    const char *name; /* "": the default entity; null, in a filter: any */
};

struct quota_entity {
    struct quota_component *items;
    int32_t count;
};

struct quota_value {
    const char *key;
    double value;
    bool is_removed; /* in a change */
};

struct quota_values {
    struct quota_value *items;
    int32_t count;
};

struct quota {
    struct quota_entity entity;
    struct quota_values values; /* sorted by key */
};

struct quotas {
    struct quota *items;
    int32_t count;
};

/* The values are those of the protocol. */
enum scram_mechanism { SCRAM_UNKNOWN, SCRAM_SHA_256, SCRAM_SHA_512 };

struct scram_credential {
    enum scram_mechanism mechanism;
    int32_t iterations;
    const char *password; /* in a change; null deletes the credential */
};

struct scram_credentials {
    struct scram_credential *items;
    int32_t count;
};

struct scram_user {
    const char *name;
    struct failure failure;
    struct scram_credentials credentials;
};

struct scram_users {
    struct scram_user *items;
    int32_t count;
};

/* The quotas of the entities with exactly the filter's component types, in the broker's order. */
MUST_USE bool admin_describe_quotas(struct client *client, struct arena *arena,
                                    struct quota_entity filter, struct quotas *quotas);

/* Sets and removes quotas of one entity. */
MUST_USE bool admin_alter_quotas(struct client *client, struct arena *arena,
                                 const struct quota *change);

/* "SCRAM-SHA-256", and the reverse. */
const char *admin_scram_name(enum scram_mechanism mechanism);
enum scram_mechanism admin_scram_mechanism(const char *name);

/* The users with credentials: one, or all if `user` is null. */
MUST_USE bool admin_describe_scram(struct client *client, struct arena *arena, const char *user,
                                   struct scram_users *users);

struct alter_user_scram_credentials_request;

/* The request of admin_alter_scram, in the arena. */
MUST_USE bool admin_scram_request(struct client *client, struct arena *arena, const char *user,
                                  struct scram_credentials changes,
                                  struct alter_user_scram_credentials_request *request);

/* Sets and deletes credentials. Only the salted password is sent. */
MUST_USE bool admin_alter_scram(struct client *client, struct arena *arena, const char *user,
                                struct scram_credentials changes);

/* Sets the credential, unless it has no password, and then deletes the user's others. */
MUST_USE bool admin_replace_scram(struct client *client, struct arena *arena, const char *user,
                                  struct scram_credential kept, bool must_exist);

#endif
