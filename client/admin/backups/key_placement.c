/* Samples the ends of the partitions, because older records may predate added partitions. */
#include "client/admin/backups/key_placement.h"

#include <stdlib.h>
#include <zlib.h>

#include "base/min_max.h"
#include "client/admin/offsets.h"
#include "client/records/partition_reader.h"
#include "protocol/partitioner.h"

enum { MAX_RECORDS = 1000, PARTITION_RECORDS = 50, FETCH_BYTES = 256 << 10 };

static int32_t by_crc32(struct view key, int32_t partition_count)
{
    return (int32_t)(crc32_z(0, key.data, key.length) % (uint32_t)partition_count);
}

static int32_t by_fnv1a(struct view key, int32_t partition_count)
{
    uint32_t hash = 2166136261U;
    for (size_t i = 0; i < key.length; i++) {
        hash = (hash ^ key.data[i]) * 16777619U;
    }
    return abs((int32_t)hash % partition_count);
}

static key_placement *const candidates[] = {partition_of_key, by_crc32, by_fnv1a};

enum { CANDIDATES = sizeof candidates / sizeof *candidates };

bool key_placement_find(struct client *client, struct arena *arena, const struct topic_info *topic,
                        key_placement **found)
{
    struct topic_info copy = *topic;
    struct topic_partitions partitions = admin_partitions_of(arena, (struct topic_infos){&copy, 1});
    struct partition_offsets starts;
    struct partition_offsets ends;
    if (!admin_require_offsets(client, arena, partitions, ADMIN_EARLIEST, &starts) ||
        !admin_require_offsets(client, arena, partitions, ADMIN_LATEST, &ends)) {
        return false;
    }
    struct partition_reader reader;
    struct record record;
    enum status status = STATUS_NOT_FOUND;
    int matches[CANDIDATES] = {0};
    int count = 0;
    partition_reader_init(&reader, client, FETCH_BYTES);
    for (int32_t p = 0; p < partitions.count && count < MAX_RECORDS && status == STATUS_NOT_FOUND;
         p++) {
        int64_t offset = max_i64(starts.items[p].offset, ends.items[p].offset - PARTITION_RECORDS);
        for (; (status = partition_reader_read(&reader, topic->name, p, offset, &record)) ==
               STATUS_OK;
             offset = record.offset + 1, count++) {
            for (int i = 0; i < CANDIDATES && record.key.data != NULL; i++) {
                matches[i] += candidates[i](record.key, partitions.count) == p;
            }
        }
    }
    partition_reader_free(&reader);
    int best = 0;
    for (int i = 1; i < CANDIDATES; i++) {
        best = matches[i] > matches[best] ? i : best;
    }
    *found = candidates[best];
    return status == STATUS_NOT_FOUND;
}
