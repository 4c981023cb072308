/* Records of open transactions count too, because they may be committed. */
#include "client/admin/tombstones.h"

#include <stdlib.h>

#include "client/admin/offsets.h"
#include "client/admin/topics.h"
#include "client/records/partition_reader.h"

enum { FETCH_BYTES = 1024 * 1024 };

struct wanted_key {
    struct view key;
    struct ints partitions; /* that have it, ascending */
};

struct wanted_keys {
    struct wanted_key *items; /* sorted */
    int32_t count;
};

static int compare_keys(const void *a, const void *b)
{
    return view_compare(((const struct wanted_key *)a)->key, ((const struct wanted_key *)b)->key);
}

static struct wanted_key *find_key(struct wanted_keys keys, struct view key)
{
    return key.data != NULL ? bsearch(&(struct wanted_key){key}, keys.items, (size_t)keys.count,
                                      sizeof *keys.items, compare_keys)
                            : NULL;
}

static bool needs_place(const struct producer_record *record)
{
    return record->key.data != NULL && record->value.data == NULL && record->partition < 0;
}

static bool search(struct partition_reader *reader, struct arena *arena, struct wanted_keys keys,
                   struct partition_offset start, int64_t end)
{
    int32_t missing = keys.count;
    for (struct record record; missing > 0 && start.offset < end;
         start.offset = record.offset + 1) {
        enum status status = partition_reader_read(reader, start.key.topic, start.key.partition,
                                                   start.offset, &record);
        if (status == STATUS_NOT_FOUND) { /* the end, unless retention has passed the search */
            struct partition_offsets firsts;
            if (!admin_require_offsets(reader->client, arena,
                                       (struct topic_partitions){&start.key, 1}, ADMIN_EARLIEST,
                                       &firsts)) {
                return false;
            }
            record.offset = firsts.items->offset > start.offset ? firsts.items->offset - 1 : end;
            continue;
        }
        if (status != STATUS_OK) {
            return false;
        }
        struct wanted_key *found = find_key(keys, record.key);
        if (found != NULL && !ints_contain(found->partitions, start.key.partition)) {
            ints_add(arena, &found->partitions, start.key.partition);
            missing--;
        }
    }
    return true;
}

static bool search_all(struct client *client, struct arena *arena, struct topic_partitions all,
                       struct wanted_keys keys)
{
    struct partition_offsets starts;
    struct partition_offsets ends;
    struct partition_reader reader;
    partition_reader_init(&reader, client, FETCH_BYTES);
    bool is_done = admin_require_offsets(client, arena, all, ADMIN_EARLIEST, &starts) &&
                   admin_require_offsets(client, arena, all, ADMIN_LATEST, &ends);
    for (int32_t i = 0; is_done && i < all.count; i++) {
        is_done = search(&reader, arena, keys, starts.items[i], ends.items[i].offset);
    }
    partition_reader_free(&reader);
    struct failure cause = client_failure(client);
    return is_done || failure_set(client_last_failure(client), cause.code,
                                  "Nothing is written, because the search for the key has failed. "
                                  "Name its partition. %s",
                                  text_of(arena, view_text(cause.message)));
}

bool admin_place_tombstones(struct client *client, struct arena *arena, const char *topic,
                            struct bulk_records *records)
{
    struct wanted_keys keys = {0};
    struct topic_infos topics;
    EACH(item, *records) {
        if (needs_place(&item->record)) {
            ARRAY_PUSH(arena, keys)->key = item->record.key;
        }
    }
    if (keys.count == 0) {
        return true;
    }
    ARRAY_SORT(keys, compare_keys);
    if (!admin_describe_topics(client, arena, (struct strings){&topic, 1}, &topics)) {
        return false;
    }
    struct topic_partitions all = admin_partitions_of(arena, topics);
    if (all.count > 1 && !search_all(client, arena, all, keys)) {
        return false;
    }
    struct bulk_records placed = {0};
    EACH(item, *records) {
        struct ints partitions = needs_place(&item->record)
                                     ? find_key(keys, item->record.key)->partitions
                                     : (struct ints){0};
        if (partitions.count == 0) {
            *ARRAY_PUSH(arena, placed) = *item;
        }
        EACH(partition, partitions) {
            struct bulk_record *copy = ARRAY_PUSH(arena, placed);
            *copy = *item;
            copy->record.partition = *partition;
        }
    }
    *records = placed;
    return true;
}
