/* The server's side of WebSocket (RFC 6455) as a byte stream for MQTT. Frames are unmasked in place
 * as they arrive, so none is buffered. */
#ifndef OTTLA_PROTOCOL_MQTT_WEBSOCKET_H
#define OTTLA_PROTOCOL_MQTT_WEBSOCKET_H

#include <stdbool.h>

#include "base/buffer.h"
#include "base/view.h"

enum { WEBSOCKET_BINARY = 2, WEBSOCKET_CLOSE = 8, WEBSOCKET_PING = 9, WEBSOCKET_PONG = 10 };
enum { WEBSOCKET_MAX_HEADER_BYTES = 14, WEBSOCKET_MAX_CONTROL_BYTES = 125 };

struct websocket_upgrade {
    struct view key;
    struct view protocol;
    struct view host;
    struct view origin; /* null: none */
};

/* Starts zeroed. */
struct websocket {
    uint64_t length; /* of the current frame's payload */
    uint64_t position;
    uint8_t header[WEBSOCKET_MAX_HEADER_BYTES];
    uint8_t header_bytes;
    uint8_t control[WEBSOCKET_MAX_CONTROL_BYTES];
    bool is_in_payload;
    bool is_fragmented;
    uint16_t close_code; /* not 0: the stream has ended */
};

/* Whether the HTTP request head is an upgrade to an MQTT subprotocol. */
bool websocket_parse_upgrade(struct view head, struct websocket_upgrade *upgrade);

/* Replaces received bytes with their payload and returns its length. Appends the pongs. */
size_t websocket_decode(struct websocket *socket, uint8_t *bytes, size_t length,
                        struct buffer *pongs);

/* Writes the header of an unfragmented frame and returns its size. */
size_t websocket_header(uint8_t header[WEBSOCKET_MAX_HEADER_BYTES], uint8_t opcode, size_t length);

#endif
