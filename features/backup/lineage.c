/* Examines each place in the sequence of backups at which the writer changes. */
#include "features/backup/lineage.h"

#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "protocol/crc32c.h"

/* Whether the writer of `next` has all that the first `count` backups have, by their summaries. */
static bool succeeds(const struct backup_summaries *backups, size_t count,
                     const struct backup_summary *next)
{
    assert(count > 0 && count <= backups->count);
    const struct backup_summary *last = &backups->items[count - 1];
    for (size_t i = 0; i < count; i++) {
        if (uuid_equal(backups->items[i].store_id, next->store_id)) {
            return false;
        }
    }
    return uuid_equal(next->lineage, last->lineage) && !uuid_equal(next->store_id, next->lineage) &&
           (next->parent.text[0] == '\0' || strcmp(next->parent.text, last->name.text) >= 0);
}

/* STATUS_OK if the cluster was still running when the other one had its folder. */
static enum status find_peer(struct object_store *store, struct uuid cluster, struct uuid other,
                             struct store_error *error)
{
    char id[UUID_TEXT_LENGTH + 1];
    struct buffer bytes = {0};
    uuid_text(other, id);
    enum status status = object_get(
        store, object_name("%s" LAYOUT_PEERS "%s", layout_cluster(cluster).text, id).text,
        (struct object_range){0, 1}, &bytes, error);
    buffer_free(&bytes);
    return status;
}

enum status lineage_is_forked(struct object_store *store, const struct backup_summaries *backups,
                              const struct backup_summary *self, bool *is_forked,
                              struct store_error *error)
{
    size_t count = backups->count;
    *is_forked = self != NULL && count > 0 &&
                 !backup_same_writer(&backups->items[count - 1], self) &&
                 !succeeds(backups, count, self);
    for (size_t i = 1; i < count && !*is_forked; i++) {
        const struct backup_summary *last = &backups->items[i - 1];
        const struct backup_summary *next = &backups->items[i];
        if (backup_same_writer(last, next)) {
            continue;
        }
        enum status status = find_peer(store, last->store_id, next->store_id, error);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
        /* Release 0.3.0 recorded neither parents nor peers, so its drills look like successors. */
        *is_forked =
            status == STATUS_OK || next->parent.text[0] == '\0' || !succeeds(backups, i, next);
    }
    return STATUS_OK;
}

struct uuid lineage_topic_id(struct uuid random, struct uuid source,
                             const struct backup_name *backup)
{
    enum { RANDOM_BYTES = UUID_BYTES - sizeof(uint32_t) };
    struct buffer bytes = {0};
    buffer_append(&bytes, random.bytes, RANDOM_BYTES);
    buffer_append(&bytes, source.bytes, UUID_BYTES);
    buffer_append(&bytes, backup->text, strlen(backup->text));
    store_be32(random.bytes + RANDOM_BYTES, crc32c(buffer_view(&bytes)));
    buffer_free(&bytes);
    return random;
}
