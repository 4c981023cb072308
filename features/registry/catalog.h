/* The registry's state in memory. Only the replay of the topic changes it. */
#ifndef OTTLA_FEATURES_REGISTRY_CATALOG_H
#define OTTLA_FEATURES_REGISTRY_CATALOG_H

#include <uthash.h>

#include "base/list.h"
#include "features/registry/content.h"

enum { VERSION_LATEST = -1 };
enum setting { SETTING_CONFIG, SETTING_MODE, SETTING_COUNT };

struct reference {
    char *subject; /* qualified */
    int32_t version;
};

struct identity {
    struct uuid digest;
    enum schema_type type;
};

/* A schema id. It exists while a version uses it. */
struct entry {
    int32_t id;
    struct identity identity;
    struct uuid guid;
    char *text;
    char *extras; /* references, metadata and rule set as a JSON object; null: none */
    struct reference *references;
    int reference_count;
    struct context *context;
    struct list versions;
    bool is_foreign; /* another product has written its first record */
    UT_hash_handle hh, by_identity, by_guid;
};

struct version {
    struct list_link link; /* in its entry */
    int32_t number;
    bool is_deleted; /* softly */
    struct subject *subject;
    struct entry *entry;
    int64_t timestamp; /* of its record */
};

/* A subject, or the settings of a context. */
struct subject {
    char *name;
    char *settings[SETTING_COUNT]; /* JSON objects; null: not set */
    struct vector versions;        /* ascending; on the heap */
    UT_hash_handle hh;
};

struct context {
    char *prefix;
    int32_t max_id;
    bool is_listed;
    struct entry *entries, *identities, *guids;
    UT_hash_handle hh;
};

/* All zero is empty. */
struct catalog {
    struct subject *subjects;
    struct context *contexts;
    bool has_redpanda_records;
    bool is_from_0_3; /* that release has written to the topic; each marker passes this on */
};

// NOLINTBEGIN(bugprone-macro-parentheses): `item` is declared here.
#define EACH_HASHED(type, item, head) for (type *item = (head); item != NULL; item = item->hh.next)
// NOLINTEND(bugprone-macro-parentheses)

/* Makes it empty. */
void catalog_clear(struct catalog *catalog);

/* Lookups give null if there is nothing, and accept null for a subject or a context. */
struct subject *catalog_subject(const struct catalog *catalog, const char *name);
struct context *catalog_context(const struct catalog *catalog, const char *prefix);
struct version *catalog_version(const struct subject *subject, int32_t number,
                                bool includes_deleted);
struct entry *catalog_entry(const struct context *context, int32_t id);
struct entry *catalog_entry_like(const struct context *context, struct identity identity);
struct entry *catalog_entry_of_guid(const struct context *context, struct uuid guid);

/* The subject's versions; none for null. */
struct vector catalog_versions(const struct subject *subject);

/* The versions that use the entry. */
struct vector catalog_uses(struct task *task, const struct entry *entry, bool includes_deleted);

/* The entry's content, which borrows its text. */
struct content catalog_content(struct task *task, const struct entry *entry);

/* The entries that refer to the version. */
struct vector catalog_referrers(struct task *task, const struct catalog *catalog,
                                const struct version *version, bool includes_deleted);

/* Finds or adds a context. */
struct context *catalog_add_context(struct catalog *catalog, const char *prefix);

/* Adds an id, which must get a version next. A null GUID is computed. */
struct entry *catalog_add_entry(struct task *task, struct context *context, int32_t id,
                                const struct content *content, const struct uuid *guid);

/* Adds or replaces a version. */
struct version *catalog_put_version(struct catalog *catalog, const char *name, int32_t number,
                                    struct entry *entry, bool is_deleted);

/* Frees the version, and its entry and subject if nothing else is left of them. */
void catalog_remove_version(struct catalog *catalog, struct version *version);

/* Copies the JSON text; null removes the setting. */
void catalog_set(struct catalog *catalog, const char *name, enum setting setting, const char *text);

#endif
