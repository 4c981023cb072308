/* A queue of positions in the byte stream. Responses beyond its size are not timed. */
#include "broker/net/send_times.h"

#include <event2/buffer.h>
#include <string.h>

#include "broker/net/detail_counters.h"
#include "io/clock.h"

enum { MAX_PENDING = 128 };

struct pending_send {
    uint64_t end_bytes;
    uint64_t start_ns;
    int16_t api_key;
};

void send_times_start(struct connection *connection, int16_t api_key)
{
    const struct pending_send send = {connection->sent_bytes + evbuffer_get_length(connection->out),
                                      clock_monotonic_ns(), api_key};
    if (connection->sends.length < MAX_PENDING * sizeof send) {
        buffer_append(&connection->sends, &send, sizeof send);
    }
}

void send_times_count(struct connection *connection)
{
    struct detail_counters *details = detail_counters_of(connection->shard);
    struct buffer *sends = &connection->sends;
    const struct pending_send *send = (const void *)sends->data;
    uint64_t now_ns = clock_monotonic_ns();
    for (; sends->length > 0 && send->end_bytes <= connection->sent_bytes; send++) {
        histogram_add(&details->phases[send->api_key][RESPONSE_SENDING],
                      (now_ns - send->start_ns) / 1000);
        sends->length -= sizeof *send;
    }
    memmove(sends->data, send, sends->length);
}
