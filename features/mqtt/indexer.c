/* The log is polled, so that one read serves many appends. Entries outlive retention: they show
 * whether a session had a message among the deleted records. */
#include "features/mqtt/indexer.h"

#include <assert.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/memory.h"
#include "features/mqtt/walk.h"
#include "broker/replica/read.h"
#include "broker/replica/replicas.h"
#include "io/random.h"
#include "messages/errors.h"
#include "protocol/mqtt/record.h"
#include "protocol/mqtt/topic.h"

enum { POLL_MS = 100, READ_BYTES = 512 * 1024, MAX_COVERED = 1024 };

struct mqtt_indexer {
    UT_hash_handle hh;
    uint64_t key[2]; /* the partition group and the partition */
    struct mqtt_walk walk;
    struct mqtt_index *index;
    struct spans covered;
    int64_t followed;
    size_t max_bytes;
    size_t reported_bytes;
    struct replica_reader reader;
    struct shard_timer timer;
};

static struct partition *partition_of(const struct mqtt_indexer *indexer)
{
    return replicas_partition(indexer->walk.shard->replicas, indexer->key[0],
                              indexer->walk.partition);
}

static void report(struct mqtt_indexer *indexer, size_t bytes)
{
    mqtt_count(indexer->walk.shard, MQTT_METRIC_INDEX_BYTES,
               (int64_t)(bytes - indexer->reported_bytes));
    memory_pool_charge(mqtt_memory(indexer->walk.shard, MEMORY_INDEX), &indexer->reported_bytes,
                       bytes);
}

/* The node's indexes get equal parts of their share. */
static void fit(struct mqtt_indexer *indexer)
{
    const struct shard *shard = indexer->walk.shard;
    indexer->max_bytes = memory_pool_limit(mqtt_memory(shard, MEMORY_INDEX)) /
                         atomic_load(&shard->broker->mqtt->indexer_count);
    mqtt_index_fit(indexer->index, indexer->max_bytes);
    report(indexer, mqtt_index_bytes(indexer->index));
}

static void destroy(struct mqtt_local *local, struct mqtt_indexer *indexer)
{
    assert(local->indexers != NULL);
    HASH_DEL(local->indexers, indexer);
    atomic_fetch_sub(&indexer->walk.shard->broker->mqtt->indexer_count, 1);
    report(indexer, 0);
    shard_timer_stop(&indexer->timer);
    replica_reader_cancel(&indexer->reader);
    mqtt_index_free(indexer->index);
    spans_free(&indexer->covered);
    free(indexer);
}

static bool add_record(struct mqtt_walk *walk, const struct record *record)
{
    struct mqtt_indexer *indexer = container_of(walk, struct mqtt_indexer, walk);
    if (mqtt_record_qos(record) > 0 && mqtt_topic_is_valid(record->key)) {
        mqtt_index_add(indexer->index, record->key, record->offset, indexer->max_bytes);
    }
    return true;
}

enum read_outcome mqtt_indexer_read(struct mqtt_indexer *indexer, struct replica_reader *reader,
                                    int64_t offset)
{
    const struct read_request request = {.offset = offset,
                                         .isolation = READ_COMMITTED,
                                         .max_bytes = READ_BYTES,
                                         .whole_first = true};
    struct read_copy copy = {0};
    struct spans *covered = &indexer->covered;
    enum read_outcome outcome = replica_read_copy(reader, partition_of(indexer), &request, &copy);
    if (outcome == READ_OK && copy.next_offset > offset) {
        int64_t to =
            mqtt_walk(&indexer->walk, buffer_view(&copy.batches), offset, copy.next_offset);
        if (to == offset) {
            buffer_free(&copy.batches);
            batch_reader_wait(indexer->walk.shard, reader);
            return READ_PENDING;
        }
        if (covered->count == MAX_COVERED) { /* this set must not grow to a superset */
            spans_drop_below(covered, covered->items[0].to);
        }
        spans_add(covered, (struct span){offset, to}, UINT32_MAX);
    }
    buffer_free(&copy.batches);
    return outcome;
}

int64_t mqtt_indexer_gap(const struct mqtt_indexer *indexer, int64_t offset)
{
    const struct spans *covered = &indexer->covered;
    uint32_t i = spans_find(covered, offset);
    return i < covered->count && covered->items[i].from <= offset ? covered->items[i].to : offset;
}

static void follow(struct shard_timer *timer)
{
    struct mqtt_indexer *indexer = container_of(timer, struct mqtt_indexer, timer);
    struct shard *shard = indexer->walk.shard;
    const struct partition *partition = partition_of(indexer);
    if (partition == NULL || partition_error(partition) != KAFKA_NONE) {
        destroy(mqtt_local(shard), indexer);
        return;
    }
    int64_t start = partition_start_offset(partition);
    int64_t end = replica_end(partition, READ_COMMITTED);
    int64_t from = mqtt_indexer_gap(indexer, indexer->followed > start ? indexer->followed : start);
    indexer->followed = from;
    if (from < end && !replica_reader_is_pending(&indexer->reader)) {
        enum read_outcome outcome = mqtt_indexer_read(indexer, &indexer->reader, from);
        /* An unreadable range is left to the seeks that need it. */
        indexer->followed = outcome == READ_FAILED ? end : mqtt_indexer_gap(indexer, from);
    }
    fit(indexer);
    shard_timer_set(shard, timer,
                    indexer->followed > from && indexer->followed < end ? 0 : POLL_MS);
}

static void read_woken(struct replica_reader *reader)
{
    struct mqtt_indexer *indexer = container_of(reader, struct mqtt_indexer, reader);
    shard_timer_set(indexer->walk.shard, &indexer->timer, 0);
}

struct mqtt_indexer *mqtt_indexer(struct shard *shard, struct uuid topic_id, uint64_t group_id,
                                  int32_t partition)
{
    struct mqtt_local *local = mqtt_local(shard);
    const uint64_t key[] = {group_id, (uint64_t)partition};
    unsigned hash = (unsigned)(group_id * 31 + key[1]);
    struct mqtt_indexer *indexer;
    assert(!local->is_stopped);
    HASH_FIND_BYHASHVALUE(hh, local->indexers, key, sizeof key, hash, indexer);
    if (indexer == NULL) {
        indexer = memory_new(sizeof *indexer);
        *indexer = (struct mqtt_indexer){.key = {key[0], key[1]},
                                         .walk = {shard, topic_id, partition, add_record},
                                         .index = mqtt_index_new(random_below(INT64_MAX)),
                                         .reader.wake = read_woken,
                                         .timer.run = follow};
        indexer->followed = replica_end(partition_of(indexer), READ_COMMITTED);
        HASH_ADD_BYHASHVALUE(hh, local->indexers, key, sizeof key, hash, indexer);
        atomic_fetch_add(&shard->broker->mqtt->indexer_count, 1);
        fit(indexer);
        shard_timer_set(shard, &indexer->timer, POLL_MS);
    }
    return indexer;
}

const struct mqtt_index *mqtt_indexer_index(const struct mqtt_indexer *indexer)
{
    return indexer->index;
}

void mqtt_indexers_stop(struct shard *shard)
{
    struct mqtt_local *local = mqtt_local(shard);
    while (local->indexers != NULL) {
        assert(local->indexers->hh.prev == NULL);
        destroy(local, local->indexers);
    }
}
