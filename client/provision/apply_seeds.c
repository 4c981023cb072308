/* Seed records, which go only to a topic that never had records.
 *
 * Each partition gets its records in one batch, so it has all of them or none. The batch's producer
 * id follows from the records. The leader therefore drops the copies of nodes that seed at the same
 * time, and after a crash a first batch with that id shows that the other partitions are due. */
#include <assert.h>

#include "client/admin/offsets.h"
#include "client/provision/apply.h"
#include "client/records/batch_append.h"
#include "io/clock.h"
#include "messages/fetch.h"
#include "protocol/partitioner.h"

/* Far above the ids that a cluster allocates, and below those of the Schema Registry. */
#define SEED_PRODUCER_ID_BASE (INT64_C(1) << 61)

enum { FIRST_FETCH_WITH_BATCHES = 4, LAST_VERSION_WITH_NAMES = 12 };

struct seeding {
    struct apply *apply;
    const struct manifest_topic *topic;
    int64_t producer_id;
    int32_t *homes;                /* the partition of each record */
    struct partition_offsets ends; /* of all partitions */
};

static bool survey(struct seeding *seeding)
{
    struct client *client = seeding->apply->client;
    struct arena *arena = seeding->apply->arena;
    const struct manifest_topic *topic = seeding->topic;
    struct retry retry = client_retry_start(client);
    const struct topic_info *info;
    struct topic_partitions all = {0};
    client_forget(client, TO_LEADER(topic->name, 0));
    while ((info = client_topic(client, topic->name, retry.deadline)) == NULL) {
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    for (int32_t i = 0; i < info->partitions.count; i++) {
        *ARRAY_PUSH(arena, all) = (struct topic_partition){topic->name, i};
    }
    if (all.count == 0) {
        client_check(client, KAFKA_LEADER_NOT_AVAILABLE, VIEW_NULL);
        return false;
    }
    /* With more partitions the keys have moved, so that is another seeding. */
    seeding->producer_id =
        SEED_PRODUCER_ID_BASE | (int64_t)(all.count & 0xffffff) << 32 | topic->records_checksum;
    seeding->homes = ARRAY_NEW(arena, topic->records.count, int32_t);
    for (int32_t i = 0; i < topic->records.count; i++) {
        struct view key = topic->records.items[i].key;
        seeding->homes[i] = key.data != NULL ? partition_of_key(key, all.count) : 0;
    }
    return admin_require_offsets(client, arena, all, ADMIN_LATEST, &seeding->ends);
}

static bool starts_with_seeds(const struct seeding *seeding, int32_t index, bool *has_seeds)
{
    struct client *client = seeding->apply->client;
    struct fetch_request_fetch_partition partition = fetch_request_fetch_partition_default;
    struct fetch_request_fetch_topic topic = {view_text(seeding->topic->name),
                                              .partitions = &partition, .partitions_count = 1};
    struct fetch_request request = fetch_request_default;
    struct fetch_response response;
    struct batch_header header;
    struct arena arena;
    partition.partition = index;
    partition.partition_max_bytes = 1;
    request.topics = &topic;
    request.topics_count = 1;
    array_arena_init(&arena);
    const struct call call = {
        TO_LEADER(seeding->topic->name, index),
        {API_FETCH, &request, FIRST_FETCH_WITH_BATCHES, LAST_VERSION_WITH_NAMES},
        &response,
        &arena};
    bool is_done = client_call(client, &call) &&
                   client_check_results(client, response.responses_count, 1) &&
                   client_check_results(client, response.responses->partitions_count, 1);
    if (is_done) {
        int code = response.responses->partitions->error_code;
        struct view batches = response.responses->partitions->records.bytes;
        is_done = code == KAFKA_OFFSET_OUT_OF_RANGE || client_check(client, code, VIEW_NULL);
        *has_seeds = batches.length > 0 && batch_read_header(batches, &header) == STATUS_OK &&
                     header.producer_id == seeding->producer_id;
    }
    arena_free(&arena);
    return is_done;
}

/* The partitions to write. The topic's creator also writes those to which a client came first. */
static bool find_due(const struct seeding *seeding, bool is_new, struct ints *due)
{
    struct ints used = {0};
    bool is_untouched = true;
    bool has_begun = false;
    EACH(end, seeding->ends) {
        is_untouched &= end->offset == 0;
    }
    EACH_OF(home, seeding->homes, seeding->topic->records.count) {
        assert(*home < seeding->ends.count);
        ints_add(seeding->apply->arena,
                 is_new || seeding->ends.items[*home].offset == 0 ? due : &used, *home);
    }
    ints_sort_unique(due);
    ints_sort_unique(&used);
    for (int32_t i = 0; i < used.count && due->count > 0 && !has_begun; i++) {
        if (!starts_with_seeds(seeding, used.items[i], &has_begun)) {
            return false;
        }
    }
    due->count = is_new || is_untouched || has_begun ? due->count : 0;
    return true;
}

static bool write_partition(const struct seeding *seeding, int32_t index)
{
    struct client *client = seeding->apply->client;
    const struct manifest_topic *topic = seeding->topic;
    int64_t now_ms = clock_wall_ms();
    struct batch_builder builder;
    struct buffer batch = {0};
    batch_builder_start(&builder);
    builder.header.producer_id = seeding->producer_id;
    builder.header.producer_epoch = 0;
    builder.header.base_sequence = 0;
    EACH(record, topic->records) {
        if (seeding->homes[record - topic->records.items] == index) {
            batch_builder_add(&builder, record->timestamp_ms >= 0 ? record->timestamp_ms : now_ms,
                              record->key, record->value, record->headers, record->header_count);
        }
    }
    batch_builder_finish(&builder, 0, &batch);
    bool is_done = batch_append(client, topic->name, index, buffer_view(&batch));
    buffer_free(&batch);
    return is_done;
}

void apply_seeds(struct apply *apply, const struct manifest_topic *topic, bool is_new)
{
    struct seeding seeding = {apply, topic};
    struct ints due = {0};
    if (topic->records.count == 0 || apply->is_cut_off) {
        return;
    }
    bool is_done =
        (apply->is_check && is_new) || (survey(&seeding) && find_due(&seeding, is_new, &due));
    for (int32_t i = 0; i < due.count && is_done && !apply->is_check; i++) {
        is_done = write_partition(&seeding, due.items[i]);
    }
    if (!is_done || is_new || due.count > 0) {
        apply_outcome(apply, is_done, topic->place, "seed topic %s with %d record%s", topic->name,
                      topic->records.count, topic->records.count == 1 ? "" : "s");
    }
}
