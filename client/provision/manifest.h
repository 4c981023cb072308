/* A manifest: the topics, groups, users, ACLs, schemas and seed records that provisioning files
 * declare (docs/reference/topics-and-groups.md). A `place` is "FILE:LINE", for messages. */
#ifndef OTTLA_CLIENT_PROVISION_MANIFEST_H
#define OTTLA_CLIENT_PROVISION_MANIFEST_H

#include "client/admin/acls.h"
#include "client/admin/users.h"
#include "client/records/producer.h"
#include "schema/util/collections.h"

enum {
    MANIFEST_MAX_BYTES = 16 * 1024 * 1024, /* of all files together, with those that they name */
    MANIFEST_MAX_ITEMS = 100000,           /* entries of all kinds together */
    MANIFEST_MAX_SEED_BYTES = 1000 * 1000, /* of a topic's records, so that they fit one batch */
};

struct manifest_topic {
    const char *name;
    const char *place;
    int32_t partitions;         /* -1: the broker's default */
    int16_t replication_factor; /* likewise */
    struct props config;
    struct strings config_places;
    struct {
        struct producer_record *items;
        int32_t count;
    } records;
    uint32_t records_checksum;
    bool is_optional; /* from KAFKA_CREATE_TOPICS: a failure does not stop a start */
};

struct manifest_user {
    const char *name;
    const char *place;
    const char *password;
    bool has_mechanism[SCRAM_SHA_512 + 1];
};

struct manifest_acl {
    struct binding binding;
    const char *place;
};

struct manifest_reference {
    const char *name;
    const char *subject;
    int32_t version;                /* -1: the latest */
    struct manifest_schema *target; /* null: only the registry has it */
};

/* One version of a subject. */
struct manifest_schema {
    const char *subject;
    const char *place;
    const char *text;
    const char *compatibility; /* of the subject; null: unchanged */
    uint8_t type;              /* enum schema_type */
    struct {
        struct manifest_reference *items;
        int32_t count;
    } references;
    int32_t position; /* in the files */
    int32_t version;  /* among the subject's entries, from 1 */
    enum { SCHEMA_UNORDERED, SCHEMA_ORDERING, SCHEMA_ORDERED } order;
};

/* Set the first two members, and zero the others. After manifest_finish the arrays are sorted. */
struct manifest {
    struct arena *arena;
    /* Reads a text file. Returns the reason of a failure, or null. */
    const char *(*read)(struct manifest *manifest, const char *path, struct view *text);
    size_t read_bytes;
    const char *error; /* the first one, with its place */
    struct {
        struct manifest_topic *items;
        int32_t count;
    } topics, groups; /* a group has only a name, a place and a config */
    struct {
        struct manifest_user *items;
        int32_t count;
    } users; /* those with a password */
    struct {
        struct manifest_acl *items;
        int32_t count;
    } acls;
    struct {
        struct manifest_schema *items;
        int32_t count;
    } schemas;
    struct ints schema_order; /* indexes; each schema follows those that it needs */
};

/* The number of its entries. */
static inline int32_t manifest_size(const struct manifest *manifest)
{
    return manifest->topics.count + manifest->users.count + manifest->acls.count +
           manifest->schemas.count + manifest->groups.count;
}

/* Adds the text of one file, to whose directory its paths are relative. */
void manifest_parse(struct manifest *manifest, const char *path, struct view text);

/* Runs the checks that span entries and files. False if the manifest has an error. */
MUST_USE bool manifest_finish(struct manifest *manifest);

/* Sets the error, unless there is one. */
void manifest_fail(struct manifest *manifest, const char *place, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* A name of client/admin/acls.h as a file spells it: "DescribeConfigs" for an operation, and
 * otherwise as in "transactional-id". */
const char *manifest_word(struct arena *arena, const char *const *names, int number);

#endif
