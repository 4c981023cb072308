/* The replay of dead letters, a bounded piece in each request. */
#include "client/admin/replay.h"

#include <assert.h>

#include "services/http_api/handlers.h"
#include "io/clock.h"

enum { WORK_MS = 3000, BATCH_MAX_BYTES = 32 * 1024 * 1024 };

static bool is_late(void *context, const struct replay_result *so_far)
{
    const uint64_t *end_ms = context;
    (void)so_far;
    return clock_monotonic_ms() >= *end_ms;
}

static struct producer_settings settings_of(struct arena *arena)
{
    struct props props = {0};
    struct producer_settings settings;
    props_set(arena, &props, "max.block.ms", "5000");
    props_set(arena, &props, "delivery.timeout.ms", "7000");
    const char *error = producer_settings_read(arena, &props, &settings);
    assert(error == NULL);
    (void)error;
    settings.max_request_bytes = BATCH_MAX_BYTES;
    return settings;
}

json_t *api_replay(struct exchange *exchange)
{
    uint64_t end_ms = clock_monotonic_ms() + WORK_MS;
    struct replay_request request = {.topic = exchange->name,
                                     .max_batch_bytes = BATCH_MAX_BYTES,
                                     .settings = settings_of(exchange->arena),
                                     .context = &end_ms,
                                     .should_stop = is_late};
    request.group = api_text(exchange, exchange->body, "group", false);
    request.target = api_text(exchange, exchange->body, "target", false);
    request.is_again = api_flag(exchange, exchange->body, "again");
    request.is_dry_run = api_flag(exchange, exchange->body, "dry_run");
    struct replay_result result;
    if (!api_ready(exchange) ||
        !admin_replay(exchange->client, exchange->arena, &request, &result)) {
        return NULL;
    }
    return json_pack("{sIsIsIsIsb}", "replayed", (json_int_t)result.replayed, "copies",
                     (json_int_t)result.copies, "skipped", (json_int_t)result.skipped,
                     "other_groups", (json_int_t)result.other_groups, "complete",
                     result.is_complete);
}
