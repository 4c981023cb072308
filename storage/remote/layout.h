/* The names of objects, and the envelope of Ottla's binary ones (docs/internals/remote.md). */
#ifndef OTTLA_STORAGE_REMOTE_LAYOUT_H
#define OTTLA_STORAGE_REMOTE_LAYOUT_H

#include "base/uuid.h"
#include "storage/remote/object_store.h"

#define LAYOUT_ROOT "v1/"
#define LAYOUT_MARKER "cluster.json"
#define LAYOUT_UNUSED "unused-"
#define LAYOUT_PEERS "peers/"
#define LAYOUT_DESCRIPTION "topic"
#define LAYOUT_TOPICS "topics/"
#define LAYOUT_BACKUPS "backups/"
#define LAYOUT_HISTORY "history/"
#define LAYOUT_DELETED "deleted-"

/* The body of an object whose name says everything. */
#define LAYOUT_NO_CONTENT VIEW_LITERAL("{}")

/* YYYYMMDDThhmmss.mmmZ-EPOCH: the time of its start, and the epoch of the active controller. */
struct backup_name {
    char text[32];
};

/* The folder of a cluster. */
struct object_name layout_cluster(struct uuid store_id);

/* The folder of a topic in that of its cluster. */
struct object_name layout_topic(const char *cluster, struct view name, struct uuid id);

/* The topic id in the name of such a folder. */
bool layout_topic_id(const char *folder, struct uuid *id);

/* The name of a new backup. */
struct backup_name backup_name_new(int64_t time_ms, int32_t controller_epoch);

/* False if the text is not the name of a backup. */
bool backup_name_parse(struct view text, struct backup_name *name);

/* The same for the name of an object, which must end in the suffix. */
bool backup_name_of_object(const char *object, const char *suffix, struct backup_name *name);

/* The controller epoch in a valid name. */
int64_t backup_name_epoch(const struct backup_name *name);

/* Starts a binary object in an empty buffer, and ends it with its checksum. */
void envelope_begin(struct buffer *out);
void envelope_end(struct buffer *out);

/* Narrows the bytes to their body. STATUS_CORRUPT, or STATUS_UNSUPPORTED for a later version. */
MUST_USE enum status envelope_open(struct view *bytes);

#endif
