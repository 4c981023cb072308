/* A consumer group is moved behind the record. */
#include "client/admin/steering/skip.h"

#include <inttypes.h>

#include "base/min_max.h"
#include "client/admin/steering/queue.h"
#include "client/records/partition_reader.h"

enum { FETCH_BYTES = 64 * 1024 };

/* The first record from `from` on, or -1. */
static bool find_record(struct client *client, struct topic_partition key, int64_t from,
                        bool reads_committed, int64_t *offset)
{
    struct partition_reader reader;
    struct record record;
    partition_reader_init(&reader, client, FETCH_BYTES);
    reader.reads_committed = reads_committed;
    enum status status = partition_reader_read(&reader, key.topic, key.partition, from, &record);
    *offset = status == STATUS_OK ? record.offset : -1;
    partition_reader_free(&reader);
    return status == STATUS_OK || status == STATUS_NOT_FOUND;
}

/* The group's isolation level is unknown, so an aborted record can be named too. */
static bool check_next(struct client *client, struct arena *arena, int64_t committed,
                       struct record_skip *skip)
{
    const char *name = admin_partition_name(arena, skip->key);
    struct partition_offsets starts;
    int64_t next;
    int64_t named = -1;
    if (skip->offset >= 0 && skip->offset < committed) {
        return failure_set(client_last_failure(client), KAFKA_INVALID_RECORD_STATE,
                           "The group has passed offset %" PRId64 " of %s, and is at %" PRId64 ".",
                           skip->offset, name, committed);
    }
    if (!admin_require_offsets(client, arena, (struct topic_partitions){&skip->key, 1},
                               ADMIN_EARLIEST, &starts) ||
        !find_record(client, skip->key, max_i64(committed, starts.items->offset), true, &next) ||
        (skip->offset >= 0 && !find_record(client, skip->key, skip->offset, false, &named))) {
        return false;
    }
    if (next < 0) {
        return failure_set(client_last_failure(client), KAFKA_INVALID_RECORD_STATE,
                           "The group has no committed record left to read in %s.", name);
    }
    if (skip->offset >= 0 && (skip->offset > next || named != skip->offset)) {
        return failure_set(client_last_failure(client), KAFKA_INVALID_RECORD_STATE,
                           "The group's next record in %s is at offset %" PRId64 ".", name, next);
    }
    skip->offset = skip->offset >= 0 ? skip->offset : next;
    return true;
}

bool admin_skip_record(struct client *client, struct arena *arena, struct record_skip *skip)
{
    struct group_status status;
    if (!admin_group_status(client, arena, skip->group, GROUP_TYPE_SHARE, &status)) {
        return false;
    }
    if (status.group.type == GROUP_TYPE_SHARE) {
        return skip->is_dry_run
                   ? failure_set(
                         client_last_failure(client), FAILURE_ARGUMENT,
                         "A share group has no next record. Its description lists the open ones.")
                   : admin_skip_job(client, arena, &status, skip->key, skip->offset);
    }
    const struct partition_lag *lag = ADMIN_FIND(status.lags, skip->key);
    if (lag == NULL || lag->committed < 0) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                           "The group has not read %s.", admin_partition_name(arena, skip->key));
    }
    if (!check_next(client, arena, lag->committed, skip)) {
        return false;
    }
    struct group_seek seek = {skip->group,
                              RESET_TO_OFFSETS,
                              skip->offset + 1,
                              {&skip->key.topic, 1},
                              .partition = skip->key.partition,
                              .is_forced = skip->is_forced};
    return skip->is_dry_run || admin_seek_group(client, arena, &seek, &(struct reset_plan){0});
}
