/* The records of the schemas topic, in Confluent's format. */
#ifndef OTTLA_FEATURES_REGISTRY_RECORDS_H
#define OTTLA_FEATURES_REGISTRY_RECORDS_H

#include "protocol/records.h"
#include "features/registry/catalog.h"

/* The last record of each batch that this registry writes. Other registries skip it, and its
 * member order keeps their NOOP records from compacting it away. */
#define RECORDS_MARKER_KEY "{\"magic\":0,\"keytype\":\"NOOP\"}"

struct topic_record {
    const char *key;
    const char *value; /* null: a tombstone */
};

struct version_record {
    int32_t number;
    int32_t id;
    struct uuid guid;
    struct content content;
    bool is_deleted;
};

/* The records of one request, which are appended atomically. */
struct changes {
    struct task *task;
    struct vector records;
};

/* These add a record. A null value removes a setting. */
void records_put_version(struct changes *changes, const char *subject,
                         const struct version_record *version);
void records_remove_version(struct changes *changes, const struct version *version);
void records_delete_subject(struct changes *changes, const char *subject, int32_t up_to);
void records_set(struct changes *changes, const char *subject, enum setting setting,
                 const struct doc *value);
void records_set_context(struct changes *changes, const char *prefix, bool exists);

/* Adds the marker. It has a token that is unique to the write, and the highest ids, which the log
 * would no longer show after a hard delete and compaction. */
void records_add_marker(struct changes *changes, const struct catalog *catalog, const char *token);

/* Applies a record. An invalid one fails the task and changes no version. `is_foreign`: another
 * product has written it. */
void records_replay(struct task *task, struct catalog *catalog, const struct record *record,
                    bool is_foreign);

#endif
