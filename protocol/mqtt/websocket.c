/* Text frames and extensions end the stream [MQTT-6.0.0-1]. */
#include "protocol/mqtt/websocket.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "base/bytes.h"
#include "base/view_split.h"

enum { FINAL = 0x80, MASKED = 0x80, MASK_BYTES = 4, KEY_BYTES = 24 };
enum { CLOSE_NORMAL = 1000, CLOSE_PROTOCOL_ERROR = 1002 };

/* Takes the text before the separator, trimmed. */
static struct view take_until(struct view *rest, char separator)
{
    assert(rest->data != NULL);
    struct view part = view_take_field(rest, separator);
    while (part.length > 0 && part.data[0] <= ' ') {
        part = view_slice(part, 1, part.length - 1);
    }
    while (part.length > 0 && part.data[part.length - 1] <= ' ') {
        part.length--;
    }
    return part;
}

/* The first item of the header that equals `word`, or any for null; else the null view. */
static struct view find(struct view head, const char *name, const char *word)
{
    while (head.length > 0) {
        struct view line = take_until(&head, '\n');
        bool is_named = view_is_any_case(take_until(&line, ':'), name);
        while (is_named && line.length > 0) {
            struct view item = take_until(&line, ',');
            if (word == NULL || view_is_any_case(item, word)) {
                return item;
            }
        }
    }
    return VIEW_NULL;
}

bool websocket_parse_upgrade(struct view head, struct websocket_upgrade *upgrade)
{
    struct view line = take_until(&head, '\n');
    upgrade->key = find(head, "Sec-WebSocket-Key", NULL);
    upgrade->host = find(head, "Host", NULL);
    upgrade->origin = find(head, "Origin", NULL);
    upgrade->protocol = find(head, "Sec-WebSocket-Protocol", "mqtt");
    if (upgrade->protocol.data == NULL) {
        upgrade->protocol = find(head, "Sec-WebSocket-Protocol", "mqttv3.1");
    }
    return view_is(take_until(&line, ' '), "GET") && upgrade->key.length == KEY_BYTES &&
           upgrade->host.data != NULL && upgrade->protocol.data != NULL &&
           find(head, "Upgrade", "websocket").data != NULL &&
           find(head, "Connection", "upgrade").data != NULL &&
           find(head, "Sec-WebSocket-Version", "13").data != NULL;
}

static void take_header_byte(struct websocket *socket, uint8_t byte)
{
    assert(socket->header_bytes < sizeof socket->header);
    const uint8_t *header = socket->header;
    socket->header[socket->header_bytes++] = byte;
    if (socket->header_bytes < 2) {
        return;
    }
    unsigned opcode = header[0] & 0x7f; /* with the reserved bits */
    unsigned length = header[1] & 0x7f;
    bool is_control = opcode >= WEBSOCKET_CLOSE && opcode <= WEBSOCKET_PONG;
    bool is_valid = is_control ? (header[0] & FINAL) && length <= WEBSOCKET_MAX_CONTROL_BYTES
                               : opcode == (socket->is_fragmented ? 0 : WEBSOCKET_BINARY);
    if (!is_valid || !(header[1] & MASKED)) {
        socket->close_code = CLOSE_PROTOCOL_ERROR;
    } else if (socket->header_bytes == (length == 127 ? 10 : length == 126 ? 4 : 2) + MASK_BYTES) {
        socket->length = length == 127   ? load_be64(header + 2)
                         : length == 126 ? load_be16(header + 2)
                                         : length;
        socket->position = 0;
        socket->is_in_payload = true;
        socket->is_fragmented = is_control ? socket->is_fragmented : !(header[0] & FINAL);
    }
}

static void end_frame(struct websocket *socket, struct buffer *pongs)
{
    if (socket->header[0] == (FINAL | WEBSOCKET_PING)) {
        uint8_t header[WEBSOCKET_MAX_HEADER_BYTES];
        assert(socket->length <= sizeof socket->control);
        buffer_append(pongs, header, websocket_header(header, WEBSOCKET_PONG, socket->length));
        buffer_append(pongs, socket->control, socket->length);
    } else if (socket->header[0] == (FINAL | WEBSOCKET_CLOSE)) {
        socket->close_code = CLOSE_NORMAL;
    }
    socket->is_in_payload = false;
    socket->header_bytes = 0;
}

size_t websocket_decode(struct websocket *socket, uint8_t *bytes, size_t length,
                        struct buffer *pongs)
{
    size_t kept = 0;
    for (size_t i = 0; i < length && socket->close_code == 0; i++) {
        if (socket->is_in_payload) {
            const uint8_t *mask = socket->header + socket->header_bytes - MASK_BYTES;
            bool is_control = socket->header[0] & WEBSOCKET_CLOSE;
            uint8_t *to = is_control ? &socket->control[socket->position] : &bytes[kept++];
            *to = bytes[i] ^ mask[socket->position++ % MASK_BYTES];
        } else {
            take_header_byte(socket, bytes[i]);
        }
        if (socket->is_in_payload && socket->position == socket->length) {
            end_frame(socket, pongs);
        }
    }
    return kept;
}

size_t websocket_header(uint8_t header[WEBSOCKET_MAX_HEADER_BYTES], uint8_t opcode, size_t length)
{
    assert(opcode == WEBSOCKET_BINARY || length <= WEBSOCKET_MAX_CONTROL_BYTES);
    header[0] = FINAL | opcode;
    if (length > UINT16_MAX) {
        header[1] = 127;
        store_be64(header + 2, length);
        return 10;
    }
    header[1] = length < 126 ? (uint8_t)length : 126;
    store_be16(header + 2, (uint16_t)length);
    return length < 126 ? 2 : 4;
}
