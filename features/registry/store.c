/* There is no leader among the registry's nodes. All of them write as one idempotent producer
 * (KIP-98), and take the next sequence number from the last marker in the log. Of two writes that
 * rest on the same state, the partition leader therefore appends one, and drops the other as a
 * duplicate or as out of order. The loser does not find its marker, and runs its request again. */
#include "features/registry/store.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/log.h"
#include "broker/security/node_security.h"
#include "client/metadata.h"
#include "client/records/partition_reader.h"
#include "io/clock.h"
#include "security/openssl.h"

/* Far above the ids that a controller hands out. */
#define FIRST_PRODUCER_ID (INT64_C(1) << 62)

enum { FETCH_BYTES = 1024 * 1024, BATCH_MAX_BYTES = 64 * FETCH_BYTES, METADATA_MAX_AGE_MS = 1000 };
enum { ATTEMPT_MS = 5000, CONNECT_MS = 3000, BACKOFF_MS = 10, BACKOFF_MAX_MS = 200 };

static void reset_image(struct image *image)
{
    catalog_clear(&image->catalog);
    *image = (struct image){.ticket = {FIRST_PRODUCER_ID}};
}

void store_init(struct store *store, const struct registry_settings *settings)
{
    pthread_rwlockattr_t attributes;
    *store = (struct store){*settings};
    pthread_rwlockattr_init(&attributes);
    pthread_rwlockattr_setkind_np(&attributes, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
    pthread_rwlock_init(&store->image_lock, &attributes);
    pthread_mutex_init(&store->lock, NULL);
    reset_image(&store->image);
    reset_image(&store->loading);
    store->client = settings->client != NULL ? client_new(settings->client) : NULL;
    if (store->client != NULL) {
        client_settings(store->client)->follows_switch = true;
    }
}

void store_destroy(struct store *store)
{
    assert(store->awaited == NULL);
    if (store->client != NULL) {
        client_free(store->client);
    }
    reset_image(&store->image);
    reset_image(&store->loading);
    pthread_rwlock_destroy(&store->image_lock);
    pthread_mutex_destroy(&store->lock);
}

/* The client ---------------------------------------------------------------------------------- */

static int connect_local(void *context)
{
    const struct http_api_call *call = context;
    return call->connect_as_service(call);
}

static bool admit_response(void *context, int api, size_t bytes, struct last_failure *failure)
{
    (void)context;
    (void)api;
    return bytes <= BATCH_MAX_BYTES ||
           failure_set(failure, FAILURE_PROTOCOL, "A response has %zu bytes.", bytes);
}

static struct client *new_local_client(struct store *store, const struct dial_security *dial)
{
    assert(store->settings.client == NULL);
    return client_new(&(struct client_config){.bootstrap = {&store->proxy.self, 1},
                                              .client_id = "ottla-schema-registry",
                                              .request_timeout_ms = ATTEMPT_MS,
                                              .api_timeout_ms = INT32_MAX,
                                              .connect_timeout_ms = CONNECT_MS,
                                              .backoff_ms = BACKOFF_MS,
                                              .backoff_max_ms = BACKOFF_MAX_MS,
                                              .tls = dial->tls,
                                              .sasl = dial->sasl,
                                              .mechanism = dial->mechanism,
                                              .proxy = &store->proxy});
}

static bool acquire(struct store_access *access)
{
    struct store *store = access->store;
    struct http_api_call *call = access->call;
    int64_t end_ms = clock_wall_ms() + (int64_t)(access->deadline_ms - clock_monotonic_ms());
    if (pthread_mutex_timedlock(&store->lock,
                                &(struct timespec){end_ms / 1000, end_ms % 1000 * 1000000}) != 0) {
        return failure_set(&access->failure, KAFKA_REQUEST_TIMED_OUT,
                           "Timed out behind other requests.");
    }
    store->proxy = (struct client_proxy){
        {call->host, call->port}, connect_local, admit_response, call, VIEW_EMPTY, VIEW_EMPTY,
        call->incarnation};
    if (store->client == NULL) {
        store->client =
            new_local_client(store, call->dial != NULL ? call->dial : &(struct dial_security){0});
    }
    client_settings(store->client)->interrupt_fd = call->interrupt_fd;
    client_settings(store->client)->end_ms = access->deadline_ms;
    if (clock_monotonic_ms() >= store->metadata_due_ms) { /* notices a topic that was recreated */
        client_reset(store->client);
        store->metadata_due_ms = clock_monotonic_ms() + METADATA_MAX_AGE_MS;
    }
    return true;
}

static bool release(struct store_access *access, bool is_done)
{
    if (!is_done) {
        access->failure = *client_last_failure(access->store->client);
        assert(access->failure.code != KAFKA_NONE);
    }
    pthread_mutex_unlock(&access->store->lock);
    return is_done;
}

/* Replay -------------------------------------------------------------------------------------- */

struct replay {
    struct image *image;
    struct record record;
    bool is_foreign;
};

static bool has_own_header(struct record record)
{
    struct record_header header;
    return record.header_count > 0 && record_next_header(&record.headers, &header) == STATUS_OK &&
           view_is(header.key, TOPIC_OWN_HEADER);
}

static void replay_record(struct task *task, void *context)
{
    struct replay *replay = context;
    records_replay(task, &replay->image->catalog, &replay->record, replay->is_foreign);
}

/* A marker that a mirror has copied has lost its producer; its offset then gives a new one. */
static struct ticket ticket_after(const struct batch_header *batch)
{
    int64_t next = (int64_t)batch->base_sequence + batch->last_offset_delta + 1;
    return batch->producer_id >= FIRST_PRODUCER_ID && next > 0 && next < INT32_MAX / 2
               ? (struct ticket){batch->producer_id, (int32_t)next}
               : (struct ticket){FIRST_PRODUCER_ID | (batch_last_offset(batch) + 1), 0};
}

/* Applies the record and the rest of its batch as one step. */
static void replay_batch(struct store *store, struct partition_reader *reader,
                         struct replay *replay)
{
    const struct record *record = &replay->record;
    struct image *image = replay->image;
    struct task task;
    bool is_whole = true; /* false if another product has just taken one of its ids */
    replay->is_foreign = reader->fetched.cursor.iterator.header.producer_id < FIRST_PRODUCER_ID &&
                         !has_own_header(*record);
    task_init(&task);
    pthread_rwlock_wrlock(&store->image_lock);
    do {
        assert(record->offset >= image->position);
        if (!task_try(&task, replay_record, replay)) {
            is_whole = false;
            log_warn("registry", "Skipping the record at offset %" PRId64 " of %s: %s.",
                     record->offset, store->settings.topic, task.message);
        }
        task_free(&task);
        if (view_is(record->key, RECORDS_MARKER_KEY)) {
            image->ticket = ticket_after(&reader->fetched.cursor.iterator.header);
            store->awaited = is_whole && view_equal(record->value, view_text(store->awaited))
                                 ? NULL
                                 : store->awaited;
        }
        image->position = record->offset + 1;
    } while (reader->fetched.cursor.iterator.left_count > 0 &&
             partition_reader_read(reader, store->settings.topic, 0, image->position,
                                   &replay->record) == STATUS_OK);
    pthread_rwlock_unlock(&store->image_lock);
}

/* Compaction may have removed a tombstone that a loaded image has not seen, so such an image stops
 * at a gap in the offsets and is reloaded. */
static bool catch_up(struct store *store, struct image *image)
{
    struct partition_reader reader;
    struct replay replay = {image};
    struct retry retry = client_retry_start(store->client);
    const struct batch_header *batch = &reader.fetched.cursor.iterator.header;
    bool is_reading = true;
    partition_reader_init(&reader, store->client, FETCH_BYTES);
    reader.fetched.cursor.max_record_bytes = BATCH_MAX_BYTES;
    while (is_reading && image->position < store->end.offset) {
        enum status status = partition_reader_read(&reader, store->settings.topic, 0,
                                                   image->position, &replay.record);
        bool has_gap = status == STATUS_NOT_FOUND ||
                       (status == STATUS_OK && (replay.record.offset > image->position ||
                                                batch->record_count <= batch->last_offset_delta));
        if (has_gap && store->is_loaded) {
            store->is_loaded = false;
            break;
        }
        if (status == STATUS_OK) {
            replay_batch(store, &reader, &replay);
        } else if (has_gap && reader.position > image->position) {
            image->position = reader.position; /* behind control batches */
        } else {                               /* a new leader's high watermark can lag */
            is_reading = has_gap &&
                         !client_check(store->client, KAFKA_OFFSET_NOT_AVAILABLE, VIEW_NULL) &&
                         client_backoff(store->client, &retry);
        }
    }
    partition_reader_free(&reader);
    return is_reading;
}

/* After a failure, the next call continues. */
static bool load(struct store *store)
{
    struct security_failure why;
    struct cluster_info cluster;
    struct arena arena;
    int64_t start = 0;
    assert(!store->is_loaded);
    if (!openssl_load(&why)) {
        return failure_set(client_last_failure(store->client), FAILURE_TLS, "%s", why.text);
    }
    if (store->end.offset > 0 && !topic_find_start(store->client, store->settings.topic, &start)) {
        return false;
    }
    store->loading.position = start > store->loading.position ? start : store->loading.position;
    array_arena_init(&arena);
    store->is_loaded =
        client_cluster(store->client, &arena, &cluster) && catch_up(store, &store->loading);
    if (store->is_loaded) {
        struct image old = store->image;
        pthread_rwlock_wrlock(&store->image_lock);
        store->image = store->loading;
        snprintf(store->cluster_id, sizeof store->cluster_id, "%s",
                 cluster.id != NULL ? cluster.id : "");
        pthread_rwlock_unlock(&store->image_lock);
        store->loading = old;
        reset_image(&store->loading);
    }
    arena_free(&arena);
    return store->is_loaded;
}

static bool sync_now(struct store *store)
{
    uint64_t started_ns = clock_monotonic_ns();
    struct topic_end end;
    if (!topic_find_end(store->client, store->settings.topic, &end)) {
        return false;
    }
    if (!uuid_equal(end.id, store->end.id) || end.offset < store->end.offset) {
        store->is_loaded = false;
        reset_image(&store->loading);
    }
    store->end = end;
    if ((store->is_loaded && !catch_up(store, &store->image)) ||
        (!store->is_loaded && !load(store))) {
        return false;
    }
    assert(store->image.position >= end.offset);
    atomic_store(&store->synced_ns, started_ns);
    return true;
}

bool store_sync(struct store_access *access, uint64_t since_ns)
{
    struct store *store = access->store;
    bool is_done = acquire(access) &&
                   release(access, atomic_load(&store->synced_ns) > since_ns || sync_now(store));
    atomic_store(&store->failed_ms, is_done ? 0 : clock_monotonic_ms());
    return is_done;
}

/* Redpanda's registry joins no group. It is a part of the brokers, whose cluster id tells them. */
static bool check_redpanda(struct store *store)
{
    return store->settings.client == NULL || !store->image.catalog.has_redpanda_records ||
           !text_starts_with(store->cluster_id, "redpanda.") ||
           failure_set(client_last_failure(store->client), KAFKA_POLICY_VIOLATION,
                       "Another schema registry is active: that of these Redpanda brokers. This "
                       "one is read-only until the topic moves to another cluster.");
}

enum store_outcome store_append(struct store_access *access, struct ticket ticket,
                                struct vector records)
{
    struct store *store = access->store;
    const struct topic_record *marker = records.items[records.count - 1];
    assert(same_text(marker->key, RECORDS_MARKER_KEY));
    if (!acquire(access)) {
        return STORE_FAILED;
    }
    store->awaited = marker->value;
    bool is_stale = ticket.producer_id != store->image.ticket.producer_id ||
                    ticket.sequence != store->image.ticket.sequence;
    bool is_done =
        is_stale ||
        (check_redpanda(store) && topic_check_writable(store->client, &store->settings) &&
         (store->end.exists || topic_create(store->client, &store->settings)) &&
         topic_append(store->client, store->settings.topic, ticket, records) && sync_now(store));
    bool is_written = store->awaited == NULL;
    store->awaited = NULL;
    return !release(access, is_done) ? STORE_FAILED : is_written ? STORE_WRITTEN : STORE_CONFLICT;
}
