/* A feed has up to four reads in flight: the tail, a probe of the log's end for a barrier, and a
 * load and a seek for readers that are behind. */
#include "features/mqtt/listener/feed.h"

#include <assert.h>
#include <stdlib.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "features/mqtt/writer.h"
#include "broker/replica/read.h"
#include "io/clock.h"
#include "messages/api_keys.h"
#include "messages/errors.h"

enum { TIMEOUT_MS = 5000, RETRY_MS = 20, MAX_CHUNKS = 1024, CACHE_IDLE_MS = 5000 };

static void wake(struct mqtt_feeds *feeds, struct list *waiters, int64_t from, int64_t to)
{
    LIST_EACH(struct mqtt_waiter, waiter, waiters, link) {
        if (waiter->offset >= from && waiter->offset < to) {
            list_remove(&waiter->link);
            shard_background(feeds->shard, waiter->task);
        }
    }
}

static void evict(struct mqtt_feeds *feeds, struct mqtt_chunk *chunk)
{
    assert(feeds->cache_count > 0);
    feeds->cache_count--;
    feeds->cache_bytes -= mqtt_chunk_bytes(chunk);
    list_remove(&chunk->in_cache);
    list_remove(&chunk->in_feed);
    mqtt_chunk_free(chunk);
}

static void trim_cache(struct mqtt_feeds *feeds, size_t max_bytes)
{
    LIST_EACH(struct mqtt_chunk, chunk, &feeds->cache, in_cache) {
        if (feeds->cache_bytes <= max_bytes && feeds->cache_count < MAX_CHUNKS) {
            break;
        }
        evict(feeds, chunk);
    }
}

static void retry_later(struct mqtt_feeds *feeds)
{
    if (!feeds->timer.set && !mqtt_local(feeds->shard)->is_stopped) {
        shard_timer_set(feeds->shard, &feeds->timer, RETRY_MS);
    }
}

static void read_done(struct node_call *call, const void *message);

static void start_read(struct mqtt_feed *feed, struct feed_read *read,
                       struct mqtt_read_request request)
{
    struct shard *shard = feed->feeds->shard;
    const struct topic_image *image = metadata_topic_by_id(shard->metadata, feed->topic_id);
    assert(!read->is_pending);
    request.topic_id = feed->topic_id;
    request.partition = feed->partition;
    *read = (struct feed_read){
        .call = {.node = image != NULL ? node_call_leader(shard, image, feed->partition) : -1,
                 .api_key = API_MQTT_READ,
                 .timeout_ms = TIMEOUT_MS,
                 .done = read_done},
        .request = request,
        .feed = feed,
        .is_pending = true};
    node_call(shard, &read->call, &read->request);
}

static struct mqtt_seeker *first_seeker(const struct mqtt_feed *feed)
{
    struct list_link *link = list_first(&feed->seekers);
    return link != NULL ? container_of(link, struct mqtt_seeker, link) : NULL;
}

static void start_seek(struct mqtt_feed *feed, struct mqtt_seeker *seeker)
{
    struct mqtt_read_request request = {0};
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    seeker->ask(seeker, &arena, &request);
    seeker->is_sent = true;
    start_read(feed, &feed->seek, request);
    arena_free(&arena);
}

/* Without a response the others go first, because their ranges may be readable. */
static void end_seek(struct mqtt_feed *feed, const struct mqtt_read_response *response)
{
    struct mqtt_seeker *seeker = first_seeker(feed);
    if (seeker == NULL || !seeker->is_sent) {
        return;
    }
    seeker->is_sent = false;
    list_remove(&seeker->link);
    if (response != NULL) {
        seeker->found(seeker, response);
    } else {
        list_push_back(&feed->seekers, &seeker->link);
    }
}

static void pass_barrier(struct mqtt_feed *feed, struct feed_topic *topic)
{
    uint64_t passed = feed->probed_barrier;
    feed->passed_barrier = passed;
    feed->probed_end = -1;
    for (int32_t i = topic->count - 1; i >= 0 && passed > topic->passed_barrier; i--) {
        passed =
            topic->feeds[i]->passed_barrier < passed ? topic->feeds[i]->passed_barrier : passed;
    }
    if (passed > topic->passed_barrier) {
        topic->passed_barrier = passed;
        wake(feed->feeds, &feed->feeds->waiters, 0, (int64_t)passed + 1);
    }
}

static void run_feed(struct mqtt_feed *feed)
{
    struct feed_topic *topic = &feed->feeds->topics[feed->topic];
    if (feed->is_backing_off || feed->partition >= topic->count ||
        mqtt_local(feed->feeds->shard)->is_stopped) {
        return;
    }
    if (!feed->load.is_pending && !list_is_empty(&feed->waiters)) {
        const struct mqtt_waiter *first =
            container_of(feed->waiters.head.next, struct mqtt_waiter, link);
        start_read(feed, &feed->load,
                   (struct mqtt_read_request){.offset = first->offset, .below = first->below});
    }
    if (!feed->seek.is_pending && first_seeker(feed) != NULL) {
        start_seek(feed, first_seeker(feed));
    }
    if (topic->users == 0) {
        return;
    }
    if (feed->probed_end >= 0 && feed->head >= feed->probed_end) {
        pass_barrier(feed, topic);
    }
    if (!feed->probe.is_pending && feed->probed_end < 0 &&
        feed->passed_barrier < topic->wanted_barrier) {
        feed->probed_barrier = topic->wanted_barrier;
        start_read(feed, &feed->probe, (struct mqtt_read_request){.offset = -1});
    }
    if (!feed->tail.is_pending && feed->head >= 0) {
        start_read(feed, &feed->tail,
                   (struct mqtt_read_request){.offset = feed->head, .waits = true});
    }
}

static void pause_feed(struct mqtt_feed *feed, uint64_t wait_ms)
{
    feed->is_backing_off = true;
    if (!mqtt_local(feed->feeds->shard)->is_stopped) {
        shard_timer_set(feed->feeds->shard, &feed->feeds->timer, wait_ms);
    }
}

static void take_chunk(struct mqtt_feed *feed, const struct feed_read *read,
                       const struct mqtt_read_response *response)
{
    struct mqtt_feeds *feeds = feed->feeds;
    trim_cache(feeds, feeds->cache_max_bytes); /* first, as one chunk may exceed the cache */
    struct mqtt_chunk *chunk = mqtt_chunk_new(feeds->shard, feed->topic, &read->request, response);
    if (chunk == NULL) {
        pause_feed(feed, BATCH_READER_RETRY_MS);
        return;
    }
    if (chunk->to < response->next_offset && shard_slice_is_over(feeds->shard)) {
        pause_feed(feed, 0); /* local reads would take all chunks of a batch in this turn */
    }
    list_push_back(&feeds->cache, &chunk->in_cache);
    list_push_back(&feed->chunks, &chunk->in_feed);
    feeds->cache_count++;
    feeds->cache_bytes += mqtt_chunk_bytes(chunk);
    feeds->cache_used_ms = clock_monotonic_ms();
    if (read == &feed->tail && chunk->from == feed->head) {
        if (chunk->log_start > feed->head) {
            feeds->missed(feed);
        }
        for (struct mqtt_range range = mqtt_chunk_range(chunk, feed->head); range.at != range.end;
             range.at++) {
            feeds->dispatch(feed, range.at);
        }
        feed->head = chunk->to;
    }
    wake(feeds, &feed->waiters, chunk->from, chunk->to);
}

static void read_done(struct node_call *call, const void *message)
{
    struct feed_read *read = container_of(call, struct feed_read, call);
    const struct mqtt_read_response *response = message;
    struct mqtt_feed *feed = read->feed;
    assert(read->is_pending);
    read->is_pending = false;
    bool is_valid = response != NULL && response->error_code == KAFKA_NONE &&
                    uuid_equal(read->request.topic_id, feed->topic_id) &&
                    response->tail_epoch == feed->tail_epoch;
    feed->leader_epoch = is_valid ? response->leader_epoch : feed->leader_epoch;
    bool has_advanced = is_valid && response->next_offset > read->request.offset;
    if (is_valid) {
        feed->log_start = response->start_offset;
    }
    if (read == &feed->seek) {
        end_seek(feed, has_advanced ? response : NULL);
    }
    if (!is_valid || (!has_advanced && read != &feed->tail)) {
        feed->is_backing_off = true;
        retry_later(feed->feeds);
        if (read == &feed->load &&
            !list_is_empty(&feed->waiters)) { /* another range may be readable */
            list_push_back(&feed->waiters, list_pop_front(&feed->waiters));
        }
    } else if (read != &feed->probe && read != &feed->seek && has_advanced) {
        take_chunk(feed, read, response);
    } else if (read == &feed->probe && feed->feeds->topics[feed->topic].users > 0) {
        feed->probed_end = response->next_offset;
        if (feed->head < 0) {
            feed->head = feed->checkpoint = response->next_offset - response->unsynced;
        }
    }
    run_feed(feed);
}

/* Under existing subscriptions, a new partition is read from its start. */
static void restart(struct mqtt_feed *feed, const struct feed_topic *topic)
{
    feed->topic_id = topic->id;
    feed->head = topic->passed_barrier > 0 ? 0 : -1;
    feed->checkpoint = 0;
    feed->probed_end = -1;
    feed->passed_barrier = 0;
}

static void add_feed(struct mqtt_feeds *feeds, int index)
{
    struct feed_topic *topic = &feeds->topics[index];
    assert(topic->count <= topic->capacity);
    if (topic->count == topic->capacity) {
        struct mqtt_feed *feed = memory_new_zero(1, sizeof *feed);
        feed->feeds = feeds;
        feed->topic = index;
        feed->partition = topic->count;
        list_init(&feed->chunks);
        list_init(&feed->waiters);
        list_init(&feed->seekers);
        topic->feeds =
            memory_resize(topic->feeds, (size_t)++topic->capacity, sizeof(struct mqtt_feed *));
        topic->feeds[topic->count] = feed;
    }
    restart(topic->feeds[topic->count++], topic);
}

static void forget_log(struct mqtt_feeds *feeds, struct mqtt_feed *feed)
{
    feed->log_start = 0;
    LIST_EACH(struct mqtt_chunk, chunk, &feed->chunks, in_feed) {
        evict(feeds, chunk);
    }
    wake(feeds, &feed->waiters, 0, INT64_MAX);
    LIST_EACH(struct mqtt_seeker, seeker, &feed->seekers, link) {
        list_remove(&seeker->link);
        seeker->is_sent = false;
        seeker->found(seeker, NULL);
    }
}

/* Returns whether there is a new one. */
static bool follow_lost_tails(struct mqtt_feed *feed)
{
    const struct lost_tail tail =
        mqtt_lost_tail(feed->feeds->shard, feed->topic_id, feed->partition, feed->tail_epoch);
    bool is_new = tail.epoch > feed->tail_epoch;
    if (is_new) {
        feed->tail_epoch = tail.epoch;
        feed->head = min_i64(feed->head, tail.end_offset);
        feed->checkpoint = min_i64(feed->checkpoint, tail.end_offset);
        feed->probed_end = -1;
        forget_log(feed->feeds, feed);
    }
    return is_new;
}

static void follow_metadata(struct mqtt_feeds *feeds, int index)
{
    struct feed_topic *topic = &feeds->topics[index];
    const struct topic_image *image =
        metadata_topic(feeds->shard->metadata, feeds->shard->broker->mqtt->rules.topics[index]);
    while (topic->count > 0 && (image == NULL || !uuid_equal(image->id, topic->id))) {
        struct mqtt_feed *feed = topic->feeds[--topic->count];
        feed->topic_id = (struct uuid){0};
        feed->tail_epoch = 0;
        forget_log(feeds, feed);
        feeds->generation++;
    }
    while (image != NULL && topic->count < image->partition_count) {
        topic->id = image->id;
        add_feed(feeds, index);
    }
}

static void run(struct shard_task *task)
{
    struct mqtt_feeds *feeds = container_of(task, struct mqtt_feeds, task);
    const struct mqtt_rules *rules = &feeds->shard->broker->mqtt->rules;
    bool is_rewound = false;
    for (int index = 0; index < rules->topic_count; index++) {
        struct feed_topic *topic = &feeds->topics[index];
        if (topic->wanted_barrier > topic->passed_barrier &&
            mqtt_require_topic(feeds->shard, rules->topics[index]) == NULL) {
            retry_later(feeds);
        }
        if (topic->users > 0 || topic->count > 0) {
            follow_metadata(feeds, index);
        }
        for (int32_t i = 0; i < topic->count; i++) {
            topic->feeds[i]->is_backing_off = false;
            is_rewound |= follow_lost_tails(topic->feeds[i]);
            run_feed(topic->feeds[i]);
        }
    }
    if (is_rewound) {
        feeds->rewound(feeds);
    }
}

static void retry_due(struct shard_timer *timer)
{
    run(&container_of(timer, struct mqtt_feeds, timer)->task);
}

void mqtt_feeds_init(struct mqtt_feeds *feeds)
{
    assert(feeds->shard != NULL && feeds->dispatch != NULL);
    list_init(&feeds->waiters);
    list_init(&feeds->cache);
    feeds->task.run = run;
    feeds->timer.run = retry_due;
}

void mqtt_feeds_free(struct mqtt_feeds *feeds)
{
    shard_timer_stop(&feeds->timer);
    trim_cache(feeds, 0);
    assert(feeds->cache_count == 0);
    for (int index = 0; index < MQTT_MAX_TOPICS; index++) {
        for (int32_t i = 0; i < feeds->topics[index].capacity; i++) {
            free(feeds->topics[index].feeds[i]);
        }
        free((void *)feeds->topics[index].feeds);
    }
}

static void renew_generation(struct mqtt_feeds *feeds, int64_t records)
{
    bool is_due = false;
    struct mqtt_feed *feed = NULL;
    while (!is_due && (feed = mqtt_feeds_next(feeds, UINT64_MAX, feed)) != NULL) {
        if (feed->head > feed->checkpoint) {
            records -= feed->head - feed->checkpoint;
            is_due = records <= 0 || feed->log_start > feed->checkpoint;
        }
    }
    feeds->generation += is_due;
    for (feed = NULL; is_due && (feed = mqtt_feeds_next(feeds, UINT64_MAX, feed)) != NULL;) {
        feed->checkpoint = feed->head;
    }
}

void mqtt_feeds_tick(struct mqtt_feeds *feeds, int64_t generation_records)
{
    renew_generation(feeds, generation_records);
    if (clock_monotonic_ms() > feeds->cache_used_ms + CACHE_IDLE_MS) {
        trim_cache(feeds, 0);
    }
    run(&feeds->task);
}

void mqtt_feeds_hold(struct mqtt_feeds *feeds, uint64_t *held, uint64_t topics)
{
    for (uint64_t changed = *held ^ topics; changed != 0; changed &= changed - 1) {
        int index = __builtin_ctzll(changed);
        struct feed_topic *topic = &feeds->topics[index];
        assert((topics >> index & 1) || topic->users > 0);
        topic->users += topics >> index & 1 ? 1 : -1;
        if (topic->users == 0) {
            topic->wanted_barrier = topic->passed_barrier = 0;
            for (int32_t i = 0; i < topic->count; i++) {
                restart(topic->feeds[i], topic);
            }
        }
    }
    *held = topics;
}

bool mqtt_feeds_sync(struct mqtt_feeds *feeds, uint64_t topics, uint64_t *barrier,
                     struct mqtt_waiter *waiter)
{
    bool is_first = *barrier == 0;
    bool has_passed = true;
    *barrier = is_first ? ++feeds->barrier : *barrier;
    for (; topics != 0; topics &= topics - 1) {
        struct feed_topic *topic = &feeds->topics[__builtin_ctzll(topics)];
        assert(topic->users > 0);
        if (topic->wanted_barrier < *barrier) {
            topic->wanted_barrier = *barrier;
            shard_defer(feeds->shard, &feeds->task);
        }
        has_passed &= topic->passed_barrier >= *barrier;
    }
    list_unlink(&waiter->link);
    if (has_passed) {
        *barrier = 0;
    } else {
        waiter->offset = (int64_t)*barrier;
        list_push_back(&feeds->waiters, &waiter->link);
    }
    return has_passed;
}

struct mqtt_feed *mqtt_feeds_next(const struct mqtt_feeds *feeds, uint64_t topics,
                                  const struct mqtt_feed *previous)
{
    int32_t partition = previous != NULL ? previous->partition + 1 : 0;
    for (int index = previous != NULL ? previous->topic : 0;
         index < MQTT_MAX_TOPICS && topics >> index != 0; index++, partition = 0) {
        if ((topics >> index & 1) && partition < feeds->topics[index].count) {
            return feeds->topics[index].feeds[partition];
        }
    }
    return NULL;
}

struct mqtt_feed *mqtt_feeds_find(struct mqtt_feeds *feeds, struct uuid topic_id, int32_t partition)
{
    const struct mqtt_rules *rules = &feeds->shard->broker->mqtt->rules;
    const struct topic_image *image = metadata_topic_by_id(feeds->shard->metadata, topic_id);
    for (int index = 0; image != NULL && index < rules->topic_count; index++) {
        if (view_equal(image->name, rules->topics[index])) {
            const struct feed_topic *topic = &feeds->topics[index];
            follow_metadata(feeds, index);
            return partition >= 0 && partition < topic->count ? topic->feeds[partition] : NULL;
        }
    }
    return NULL;
}

bool mqtt_feed_read(struct mqtt_feed *feed, struct span wanted, struct mqtt_waiter *waiter,
                    struct mqtt_range *range)
{
    int64_t offset = wanted.from;
    assert(offset >= 0 && waiter->task != NULL);
    for (struct list_link *at = feed->chunks.head.previous; at != &feed->chunks.head;
         at = at->previous) {
        struct mqtt_chunk *chunk = container_of(at, struct mqtt_chunk, in_feed);
        if (offset >= chunk->from && offset < chunk->to) {
            list_remove(&chunk->in_cache);
            list_push_back(&feed->feeds->cache, &chunk->in_cache);
            *range = mqtt_chunk_range(chunk, offset);
            return true;
        }
    }
    if (!list_contains(&waiter->link)) {
        waiter->offset = offset;
        waiter->below = wanted.to;
        list_push_back(&feed->waiters, &waiter->link);
        run_feed(feed);
    }
    return false;
}

void mqtt_feed_seek(struct mqtt_feed *feed, struct mqtt_seeker *seeker)
{
    if (!list_contains(&seeker->link)) {
        list_push_back(&feed->seekers, &seeker->link);
        run_feed(feed);
    }
}
