/* A request that is answered within its handler's first call has no end of that phase. */
#include "broker/request/request_phases.h"

#include "broker/net/send_times.h"
#include "io/clock.h"

void request_start_timed(struct request *request)
{
    struct connection *connection = request->connection;
    uintptr_t identity = (uintptr_t)&request->link; /* the start may free the request */
    request->phase_ends_ns[REQUEST_QUEUED] = clock_monotonic_ns();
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
