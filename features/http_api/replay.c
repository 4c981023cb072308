/* The replay of dead letters, a bounded piece in each request. */
#include "client/admin/replay.h"

#include <assert.h>

#include "features/http_api/handlers.h"
#include "io/clock.h"

enum { WORK_MS = 3000, BATCH_MAX_BYTES = 32 * 1024 * 1024 };

/* A replay holds a batch of dead letters, a batch of originals and the producer's buffer. */
enum { BATCHES_HELD = 3, BATCH_PART = 4 /* of the request's memory */ };

struct work {
    const struct http_api_call *call;
    uint64_t end_ms;
};

static bool is_late(void *context, const struct replay_result *so_far)
{
    const struct work *work = context;
    (void)so_far;
    return clock_monotonic_ms() >= work->end_ms || atomic_load(&work->call->is_abandoned);
}

static struct producer_settings settings_of(struct arena *arena, int32_t batch_bytes)
{
    struct props props = {0};
    struct producer_settings settings;
    props_set(arena, &props, "max.block.ms", "5000");
    props_set(arena, &props, "delivery.timeout.ms", "7000");
    const char *error = producer_settings_read(arena, &props, &settings);
    assert(error == NULL);
    (void)error;
    settings.max_request_bytes = batch_bytes;
    settings.buffer_bytes = batch_bytes;
    return settings;
}

json_t *api_replay(struct exchange *exchange)
{
    struct work work = {exchange->call};
    size_t batch_bytes = exchange->call->max_memory_bytes / BATCH_PART;
    batch_bytes = batch_bytes < BATCH_MAX_BYTES ? batch_bytes : BATCH_MAX_BYTES;
    struct replay_request request = {.topic = exchange->name,
                                     .max_record_bytes = batch_bytes,
                                     .settings = settings_of(exchange->arena, (int32_t)batch_bytes),
                                     .context = &work,
                                     .should_stop = is_late};
    request.group = api_text(exchange, exchange->body, "group", false);
    request.source = api_text(exchange, exchange->body, "source", false);
    request.record = api_text(exchange, exchange->body, "record", false);
    request.target = api_text(exchange, exchange->body, "target", false);
    request.until = api_text(exchange, exchange->body, "until", false);
    request.is_again = api_flag(exchange, exchange->body, "again");
    request.is_dry_run = api_flag(exchange, exchange->body, "dry_run");
    struct replay_result result;
    if (!api_ready(exchange) || api_topic(exchange) == NULL ||
        !api_hold(exchange, BATCHES_HELD * batch_bytes)) {
        return NULL;
    }
    work.end_ms = clock_monotonic_ms() + WORK_MS;
    if (!admin_replay(exchange->client, exchange->arena, &request, &result)) {
        return NULL;
    }
    json_t *json = replay_result_json(&result);
    json_object_set_new(json, "until", json_of_string(result.until));
    return json;
}
