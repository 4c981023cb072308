/* Readings are taken at multiples of the interval on the wall clock, so those of all nodes line up.
 * Each shard adds its counters, and the last one completes the reading. If a shard stalls for a
 * whole interval, that reading is left out. */
#include "broker/diagnostics/diagnostics.h"

#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/diagnostics/address_hints.h"
#include "broker/diagnostics/change_log.h"
#include "broker/diagnostics/node_checks.h"
#include "broker/diagnostics/replica_checks.h"
#include "broker/net/clients/history.h"
#include "broker/net/shard.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/security/node_security.h"
#include "io/clock.h"
#include "io/log_output.h"
#include "io/problems.h"
#include "messages/api_keys.h"
#include "storage/journal/journal.h"
#include "storage/log_dir.h"

enum { INSPECTION_MS = 5000 };
enum { TRAFFIC_MARK_MS = 30000, TRAFFIC_MIN_WINDOW_MS = 1000 };

/* Only its shard uses it. */
struct shard_times {
    int64_t interval;     /* of its last part of a reading */
    uint64_t marks_ms[2]; /* of the last two calls of topic_traffic_mark, the older first */
    uint64_t inspection;  /* the number of its last one */
    struct slow_requests *slow_requests; /* null before the first */
};

struct diagnostics {
    struct shard_times shards[SHARDS_MAX];
    struct address_hints *address_hints;
    struct replica_checks *replica_checks;
    struct change_log *changes;
    uint64_t dropped_lines; /* of the log, at shard 0's last inspection */
    pthread_mutex_t lock;   /* for the rest */
    struct open_listener *listeners;
    int32_t listener_count;
    struct load_reading pending;
    int pending_shards;
    struct load_ring ring;
};

struct diagnostics *diagnostics_new(void)
{
    struct diagnostics *diagnostics = memory_new_zero(1, sizeof *diagnostics);
    uint64_t now_ms = clock_monotonic_ms();
    pthread_mutex_init(&diagnostics->lock, NULL);
    diagnostics->address_hints = address_hints_new();
    diagnostics->replica_checks = replica_checks_new();
    diagnostics->changes = change_log_new();
    for (int i = 0; i < SHARDS_MAX; i++) {
        diagnostics->shards[i] = (struct shard_times){-1, {now_ms, now_ms}};
    }
    return diagnostics;
}

void diagnostics_free(struct diagnostics *diagnostics)
{
    if (diagnostics != NULL) {
        pthread_mutex_destroy(&diagnostics->lock);
        address_hints_free(diagnostics->address_hints);
        replica_checks_free(diagnostics->replica_checks);
        change_log_free(diagnostics->changes);
        for (int i = 0; i < SHARDS_MAX; i++) {
            free(diagnostics->shards[i].slow_requests);
        }
        free(diagnostics->listeners);
        free(diagnostics);
    }
}

void diagnostics_read_shard(const struct shard *shard, struct load_reading *reading)
{
    reading->records_in += (int64_t)shard->counters.traffic.records_in;
    reading->appended_bytes += (int64_t)shard->counters.appended_bytes;
    reading->bytes_in += (int64_t)shard->counters.traffic.bytes_in;
    reading->bytes_out += (int64_t)shard->counters.traffic.bytes_out;
    for (int i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        reading->produce_latency[i] += (int64_t)shard->counters.requests[API_PRODUCE].counts[i];
    }
}

void diagnostics_read_space(const struct broker *broker, struct load_reading *reading)
{
    assert(broker->dir_count > 0);
    reading->disk_free_bytes = -1;
    reading->disk_size_bytes = -1;
    for (int i = 0; i < broker->dir_count; i++) {
        uint64_t free_bytes;
        uint64_t size_bytes;
        if ((i == METADATA_DIR || !data_dir_is_offline(&broker->dirs[i])) &&
            log_dir_space(broker->dirs[i].log_dir, &free_bytes, &size_bytes) == STATUS_OK &&
            (reading->disk_free_bytes < 0 || (int64_t)free_bytes < reading->disk_free_bytes)) {
            reading->disk_free_bytes = (int64_t)free_bytes;
            reading->disk_size_bytes = (int64_t)size_bytes;
        }
    }
}

/* A journal closes only after all shards have seen its directory offline, so no lock is needed. */
static void read_syncs(const struct broker *broker, struct load_reading *reading)
{
    assert(reading->syncs == 0);
    for (int i = 0; i < broker->dir_count; i++) {
        if (!data_dir_is_offline(&broker->dirs[i]) && broker->dirs[i].journal != NULL) {
            struct journal_stats stats;
            journal_read_stats(broker->dirs[i].journal, &stats);
            reading->syncs += (int64_t)stats.frames;
            reading->sync_us += (int64_t)(stats.write_ns / 1000);
            int64_t busy_us = (int64_t)(stats.busy_ns / 1000);
            reading->sync_busy_us =
                busy_us > reading->sync_busy_us ? busy_us : reading->sync_busy_us;
        }
    }
}

static void take_reading(struct diagnostics *diagnostics, const struct shard *shard,
                         int64_t time_ms)
{
    pthread_mutex_lock(&diagnostics->lock);
    if (diagnostics->pending.time_ms / LOAD_INTERVAL_MS != time_ms / LOAD_INTERVAL_MS) {
        diagnostics->pending = (struct load_reading){time_ms};
        diagnostics->pending_shards = 0;
    }
    diagnostics_read_shard(shard, &diagnostics->pending);
    bool is_complete = ++diagnostics->pending_shards == shard->broker->shard_count;
    struct load_reading reading = diagnostics->pending;
    pthread_mutex_unlock(&diagnostics->lock);
    if (is_complete) {
        diagnostics_read_space(shard->broker, &reading);
        read_syncs(shard->broker, &reading);
        pthread_mutex_lock(&diagnostics->lock);
        load_ring_add(&diagnostics->ring, &reading);
        pthread_mutex_unlock(&diagnostics->lock);
    }
}

static void inspect(struct shard *shard, uint64_t now_ms)
{
    struct diagnostics *diagnostics = shard->broker->diagnostics;
    struct shard_times *times = &diagnostics->shards[shard->number];
    if (times->inspection == now_ms / INSPECTION_MS) {
        return;
    }
    times->inspection = now_ms / INSPECTION_MS;
    client_history_count(shard);
    replica_checks_add(diagnostics->replica_checks, shard);
    diagnostics_check_node(shard);
    if (shard->number != 0) {
        return;
    }
    address_hints_log(diagnostics->address_hints, now_ms);
    if (log_output_dropped() > diagnostics->dropped_lines) {
        diagnostics->dropped_lines = log_output_dropped();
        problem_note(PROBLEM_SYSTEM_LOG, ABOUT(.subject = VIEW_LITERAL("log")),
                     "The log has dropped %" PRIu64 " lines since the start.",
                     diagnostics->dropped_lines);
    }
}

void diagnostics_check_node(const struct shard *shard)
{
    if (shard->number == 0) {
        node_checks_run(shard->broker);
    }
}

struct change_log *diagnostics_changes(const struct diagnostics *diagnostics)
{
    return diagnostics->changes;
}

struct slow_requests **diagnostics_slow_requests(const struct shard *shard)
{
    return &shard->broker->diagnostics->shards[shard->number].slow_requests;
}

void diagnostics_tick(struct shard *shard, uint64_t now_ms)
{
    struct broker *broker = shard->broker;
    if (broker->diagnostics == NULL || !atomic_load(&broker->serving) ||
        atomic_load(&broker->stopping)) {
        return;
    }
    assert(shard->number < SHARDS_MAX && shard->replicas != NULL);
    struct shard_times *times = &broker->diagnostics->shards[shard->number];
    int64_t time_ms = clock_wall_ms();
    if (times->interval != time_ms / LOAD_INTERVAL_MS) {
        times->interval = time_ms / LOAD_INTERVAL_MS;
        take_reading(broker->diagnostics, shard, time_ms);
    }
    inspect(shard, now_ms);
    if (now_ms >= times->marks_ms[1] + TRAFFIC_MARK_MS) {
        topic_traffic_mark(shard);
        times->marks_ms[0] = times->marks_ms[1];
        times->marks_ms[1] = now_ms;
    }
}

struct address_hints *diagnostics_address_hints(const struct diagnostics *diagnostics)
{
    return diagnostics->address_hints;
}

uint64_t diagnostics_traffic_window_ms(const struct shard *shard, uint64_t now_ms)
{
    uint64_t start_ms = shard->broker->diagnostics->shards[shard->number].marks_ms[0];
    assert(start_ms <= now_ms);
    return now_ms - start_ms > TRAFFIC_MIN_WINDOW_MS ? now_ms - start_ms : TRAFFIC_MIN_WINDOW_MS;
}

void diagnostics_add_listener(struct diagnostics *diagnostics, struct open_listener listener)
{
    if (diagnostics == NULL) {
        return;
    }
    assert(listener.name.data != NULL);
    pthread_mutex_lock(&diagnostics->lock);
    diagnostics->listeners = memory_resize(
        diagnostics->listeners, (size_t)diagnostics->listener_count + 1, sizeof listener);
    diagnostics->listeners[diagnostics->listener_count++] = listener;
    pthread_mutex_unlock(&diagnostics->lock);
}

void diagnostics_add_kafka_listener(struct broker *broker, const struct listener *listener)
{
    struct open_listener open = {listener->name, listener->host,
                                 listener->is_controller ? VIEW_NULL : listener->advertised_host};
    if (listener->security != NULL) {
        char *name = view_copy_text(listener->name);
        open.tls = listener->security->tls;
        open.has_login = listener->security->sasl != NULL ||
                         node_tls_requires_certificate(node_security_tls(broker->security),
                                                       (struct tls_use){name, TLS_SIDE_LISTENER});
        free(name);
    }
    diagnostics_add_listener(broker->diagnostics, open);
}

struct open_listener *diagnostics_listeners(struct diagnostics *diagnostics, struct arena *arena,
                                            int32_t *count)
{
    pthread_mutex_lock(&diagnostics->lock);
    *count = diagnostics->listener_count;
    struct open_listener *copies = arena_require(arena, (size_t)*count + 1, sizeof *copies);
    for (int32_t i = 0; i < *count; i++) {
        copies[i] = diagnostics->listeners[i];
    }
    pthread_mutex_unlock(&diagnostics->lock);
    return copies;
}

struct load_reading *diagnostics_history(struct diagnostics *diagnostics, struct arena *arena,
                                         int32_t *count)
{
    pthread_mutex_lock(&diagnostics->lock);
    *count = diagnostics->ring.count;
    struct load_reading *copies = arena_require(arena, (size_t)*count + 1, sizeof *copies);
    for (int32_t i = 0; i < *count; i++) {
        copies[i] = *load_ring_at(&diagnostics->ring, i);
    }
    pthread_mutex_unlock(&diagnostics->lock);
    return copies;
}

void diagnostics_history_ends(struct diagnostics *diagnostics, struct load_reading *first,
                              struct load_reading *last)
{
    *first = *last = (struct load_reading){0};
    pthread_mutex_lock(&diagnostics->lock);
    if (diagnostics->ring.count > 0) {
        *first = *load_ring_at(&diagnostics->ring, 0);
        *last = *load_ring_at(&diagnostics->ring, diagnostics->ring.count - 1);
    }
    pthread_mutex_unlock(&diagnostics->lock);
}
