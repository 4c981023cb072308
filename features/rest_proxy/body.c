/* Memory is reserved as the bytes arrive, so an announced length takes none. */
#include "features/rest_proxy/body.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/min_max.h"
#include "io/clock.h"

enum { READ_BYTES = 32 * 1024, WAIT_STEP_MS = 200, SKIPPED_READS = 4 };
enum { GET_MAX_BYTES = 1024 * 1024, DROP_BYTES = 1024 * 1024 };
/* While others wait for what a request holds, it must get this much in that time. */
enum { CROWDED_BYTES = 4096, CROWDED_MS = 2000 };

void rest_check_length(struct rest_exchange *exchange, uint64_t bytes)
{
    const struct http_api_call *call = exchange->call;
    int32_t max_bytes = exchange->proxy->settings.request_max_bytes;
    if (bytes > (uint64_t)max_bytes) {
        task_fail(exchange->task, REST_TOO_LARGE,
                  "A request may have at most %d bytes (request.max.bytes).", max_bytes);
    }
    if (bytes > GET_MAX_BYTES && strcmp(call->method, "GET") == 0) {
        task_fail(exchange->task, REST_TOO_LARGE, "The body of a GET may have at most 1 MiB.");
    }
    if (bytes > call->max_memory_bytes) {
        task_fail(exchange->task, REST_TOO_LARGE,
                  "A request may use at most %zu bytes of memory. Send less, or raise "
                  "ottla.memory.bytes.",
                  call->max_memory_bytes);
    }
}

void rest_check_login(struct rest_exchange *exchange)
{
    struct http_api_call *call = exchange->call;
    if (!call->holds_login(call->broker, call->principal.user, &call->principal.term)) {
        task_fail(exchange->task, REST_KAFKA_LOGIN,
                  "The login has ended: its token has expired, or its user was deleted.");
    }
}

bool rest_try_body(struct rest_exchange *exchange, int wait_ms)
{
    struct http_api_call *call = exchange->call;
    size_t before = call->input.length;
    if (exchange->has_body_ended) {
        return true;
    }
    enum body_result result = call->read_body(call, &call->input, READ_BYTES, wait_ms);
    rest_check_login(exchange);
    if (result == BODY_BROKEN) {
        task_reject(exchange->task,
                    "The body is cut short, or its Content-Length or chunks are invalid.");
    }
    exchange->has_body_ended = result == BODY_END;
    exchange->fresh_bytes += call->input.length - before;
    rest_make_room(exchange, 0);
    return result != BODY_IDLE;
}

void rest_await_body(struct rest_exchange *exchange)
{
    const struct http_api_call *call = exchange->call;
    int32_t idle_ms = exchange->proxy->settings.idle_ms;
    uint64_t start_ms = clock_monotonic_ms();
    for (uint64_t last_ms = start_ms;;) {
        bool has_more = rest_try_body(exchange, WAIT_STEP_MS);
        uint64_t now_ms = clock_monotonic_ms();
        exchange->slow_ms +=
            min_u64(now_ms - last_ms, WAIT_STEP_MS); /* without a wait for memory */
        last_ms = now_ms;
        if (exchange->fresh_bytes >= CROWDED_BYTES || exchange->has_body_ended) {
            exchange->fresh_bytes = exchange->slow_ms = 0;
        }
        if (!exchange->has_body_ended && atomic_load(&call->is_abandoned)) {
            rest_check_login(exchange);
            task_fail(exchange->task, REST_BUSY, "The node is stopping.");
        }
        if (exchange->slow_ms > CROWDED_MS && call->is_in_the_way(call)) {
            task_fail(exchange->task, REST_TIMEOUT,
                      "The body comes too slowly, while other requests wait.");
        }
        if (has_more) {
            return;
        }
        if (now_ms - start_ms > (uint64_t)idle_ms) {
            task_fail(exchange->task, REST_TIMEOUT,
                      "No more of the body has come for %d ms (idle.timeout.ms).", idle_ms);
        }
    }
}

void rest_read_body(struct rest_exchange *exchange)
{
    struct http_api_call *call = exchange->call;
    rest_check_length(exchange, (uint64_t)max_i64(call->body_length, 0));
    if (call->body_length > DROP_BYTES && call->input.length == 0) {
        buffer_extend(&call->input, (size_t)call->body_length); /* its pages come on first use */
        call->input.length = 0;
    }
    while (call->body_length != 0 && !exchange->has_body_ended) {
        rest_await_body(exchange);
        rest_check_length(exchange, call->input.length);
    }
    call->body = buffer_view(&call->input);
    rest_renew_time(exchange);
}

void rest_drop_input(struct rest_exchange *exchange, const uint8_t *end)
{
    uint8_t *from = exchange->call->input.data + exchange->dropped_bytes;
    if (end - from >= DROP_BYTES) {
        size_t page = (size_t)getpagesize();
        size_t skipped = -(uintptr_t)from % page;
        size_t bytes = ((size_t)(end - from) - skipped) / page * page;
        exchange->dropped_bytes +=
            madvise(from + skipped, bytes, MADV_DONTNEED) == 0 ? skipped + bytes : 0;
    }
}

void rest_end_body(struct rest_exchange *exchange)
{
    struct http_api_call *call = exchange->call;
    if (exchange->has_body_ended && strcmp(call->method, "GET") == 0) {
        return;
    }
    bool may_have_come =
        call->body_length > 0 && call->body_length <= (int64_t)SKIPPED_READS * READ_BYTES;
    do {
        call->input.length = 0;
    } while (may_have_come && call->read_body(call, &call->input, READ_BYTES, 0) == BODY_MORE);
    buffer_free(&call->input);
}
