/* A request that is answered within its handler's first call has no end of that phase. */
#include "broker/request/request_phases.h"

#include <stdio.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/diagnostics/diagnostics.h"
#include "broker/diagnostics/slow_requests.h"
#include "broker/net/clients/history.h"
#include "broker/net/send_times.h"
#include "io/clock.h"
#include "messages/api_keys.h"

enum { SLOW_PRODUCE_US = 100000 };

void request_start_timed(struct request *request)
{
    struct connection *connection = request->connection;
    uintptr_t identity = (uintptr_t)&request->link; /* the start may free the request */
    request_start(request);
    for (struct list_link *at = list_first(&connection->requests); at != NULL;
         at = list_next(&connection->requests, at)) {
        if ((uintptr_t)at == identity) {
            container_of(at, struct request, link)->phase_ends_ns[REQUEST_HANDLED] =
                clock_monotonic_ns();
            break;
        }
    }
}

void request_count_phases(const struct request *request)
{
    struct detail_counters *details = detail_counters_of(request->home);
    if (details == NULL || request->api == NULL || request->api_key < 0 ||
        request->api_key >= COUNTED_API_KEYS) {
        return;
    }
    if (request->api_version >= 0 && request->api_version < COUNTED_VERSIONS) {
        details->versions[request->api_key][request->api_version]++;
    }
    if (request->phase_ends_ns[REQUEST_QUEUED] == 0) {
        return; /* from another node */
    }
    send_times_start(request->connection, request->api_key);
    uint64_t end_ns = clock_monotonic_ns();
    for (int phase = RESPONSE_SENDING; phase-- > 0;) {
        uint64_t start_ns = phase > 0 ? request->phase_ends_ns[phase - 1] : request->started_ns;
        start_ns = start_ns != 0 && start_ns < end_ns ? start_ns : end_ns;
        histogram_add(&details->phases[request->api_key][phase], (end_ns - start_ns) / 1000);
        end_ns = start_ns;
    }
}

static void copy_text(char *text, size_t size, struct view from)
{
    (void)snprintf(text, size, "%.*s", VIEW_PRINT(from.data != NULL ? from : VIEW_EMPTY));
}

static void keep_slow(const struct request *request, struct slow_request *slow)
{
    struct slow_requests **table = diagnostics_slow_requests(request->home);
    const struct view topic = {(const uint8_t *)&request->trace.topic_id, sizeof(struct uuid)};
    slow->source =
        view_hash(view_hash((uint64_t)request->api_key, topic), client_id_stem(request->client_id));
    if (*table == NULL) {
        *table = memory_new_zero(1, sizeof **table);
    }
    struct slow_request *kept = slow_requests_place(*table, slow);
    if (kept == NULL) {
        return;
    }
    *kept = *slow;
    kept->time_ms = clock_wall_ms();
    kept->topic_id = request->trace.topic_id;
    kept->partition = request->trace.partition;
    kept->api_key = request->api_key;
    if (request->error_codes.length > 0) {
        memcpy(&kept->error, request->error_codes.data, sizeof kept->error);
    }
    copy_text(kept->client_id, sizeof kept->client_id, request->client_id);
    copy_text(kept->user, sizeof kept->user, request->sender.principal.user);
    copy_text(kept->address, sizeof kept->address, view_text(request->connection->address));
}

void request_trace_end(const struct request *request, uint64_t end_ns)
{
    const struct request_trace *trace = &request->trace;
    uint64_t begun_ns = request->phase_ends_ns[REQUEST_QUEUED];
    uint64_t answered_ns = request->phase_ends_ns[REQUEST_WAITING];
    if (answered_ns == 0 || request->home->broker->diagnostics == NULL) {
        return;
    }
    uint64_t served_ns = answered_ns - begun_ns;
    const uint64_t phases_us[TIME_PHASES] = {
        (end_ns - request->started_ns - served_ns) / 1000,
        (served_ns - min_u64(served_ns, trace->sync_ns + trace->replication_ns)) / 1000,
        trace->sync_ns / 1000, trace->replication_ns / 1000, (uint64_t)trace->throttle_ms * 1000};
    uint64_t total_us = 0;
    for (int i = 0; i < TIME_PHASES; i++) {
        request->home->counters.phase_us[request->api_key][i] += phases_us[i];
        total_us += phases_us[i];
    }
    uint64_t allowed_us =
        min_u64(phases_us[TIME_HANDLING], (uint64_t)max_i64(trace->allowed_ms, 0) * 1000);
    bool waits_for_members =
        request->api_key == API_JOIN_GROUP || request->api_key == API_SYNC_GROUP;
    if (total_us >= allowed_us + SLOW_REQUEST_MIN_US && !waits_for_members) {
        struct slow_request slow = {.rank_us = total_us - allowed_us,
                                    .period = end_ns / 1000000 / SLOW_PERIOD_MS};
        memcpy(slow.phases_us, phases_us, sizeof phases_us);
        keep_slow(request, &slow);
        if (request->api_key == API_PRODUCE && request->connection->activity.muted_ms == 0 &&
            total_us >= SLOW_PRODUCE_US) {
            client_history_note_wait(request->connection);
        }
    }
}
