/* Each process has its own folder, so that a name is never taken. */
#include "broker/replica/recovery/orphans.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/log.h"
#include "broker/node.h"
#include "broker/replica/divergence/aside.h"
#include "broker/replica/startup.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "storage/log_writer.h"

enum { NAME_BYTES = 300 };

/* The path of a name in the folder, which is created. */
static enum status make_place(struct data_dir *dir, const char *name, char path[FILE_PATH_MAX])
{
    char id[UUID_TEXT_LENGTH + 1];
    uuid_text(dir->broker->self.incarnation, id);
    int length = snprintf(path, FILE_PATH_MAX, "%.3500s/diverged/stray.%s", dir->path, id);
    enum status status = file_make_path(path);
    snprintf(path + length, FILE_PATH_MAX - (size_t)length, "/%s", name);
    atomic_fetch_add(&dir->diverged.copies, 1); /* until the next count */
    return status;
}

enum status orphans_keep_log(struct data_dir *dir, const char *topic, int32_t partition,
                             const char *reason)
{
    char name[NAME_BYTES];
    char from[FILE_PATH_MAX];
    char to[FILE_PATH_MAX];
    snprintf(name, sizeof name, "%.249s-%d", topic, (int)partition);
    snprintf(from, sizeof from, "%.3500s/%s", dir->path, name);
    enum status status = make_place(dir, name, to);
    log_error("storage",
              "The log of %s %s, but its records may exist nowhere else. Moving it to %s. Remove "
              "it when they are not needed.",
              name, reason, to);
    status = status == STATUS_OK ? file_rename(from, to) : status;
    status = status == STATUS_OK ? file_sync_parent(to) : status;
    return status == STATUS_OK ? file_sync_parent(from) : status;
}

enum status orphans_keep_batches(struct data_dir *dir, const struct journal_boot *part,
                                 const char *owner)
{
    char name[NAME_BYTES];
    char folder[FILE_PATH_MAX];
    struct buffer payloads = {0};
    for (size_t i = 0; part != NULL && i < part->count; i++) {
        const struct journal_record *record = &part->records[i];
        if (record->tag == 0 && aside_is_batch(record->entry_kind, record->payload)) {
            buffer_append(&payloads, &record->payload, sizeof record->payload);
        }
    }
    if (payloads.length == 0) {
        return STATUS_OK;
    }
    bool exists = false;
    snprintf(name, sizeof name, "group.%" PRIu64, part->group);
    enum status status = make_place(dir, name, folder);
    status = status == STATUS_OK ? file_exists(folder, &exists) : status;
    if (status == STATUS_OK && !exists) {
        log_error("storage", "Writing the journal's batches of %s to %s.",
                  owner != NULL ? owner : "a stray partition group", folder);
        status = file_make_path(folder);
        status = status == STATUS_OK ? aside_write_batches(folder, &payloads) : status;
        if (status != STATUS_OK) {
            enum status removed = file_remove_tree(folder); /* or a retry takes it for complete */
            (void)removed;                                  /* the first failure is reported */
        }
    }
    buffer_free(&payloads);
    return status;
}

void orphans_fail(const struct data_dir *dir, enum status status)
{
    log_error("storage", "Cannot keep the stray logs of %s: %s. Check the disk.", dir->path,
              status_text(status));
    log_writer_fail(dir->broker->dirs[METADATA_DIR].writer, status);
}
