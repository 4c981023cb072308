/* Responses keep their order, so the one to an added last request shows that all are done. */
#include "tests/fuzz/broker_input.h"

#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "protocol/crc32c.h"

#define LAST_ID "Last"
#define LAST_API_VERSIONS "\0\0\0\x0a\0\x12\0\0" LAST_ID "\0\0"
#define PINGREQ "\xc0\0"
#define PINGRESP "\xd0\0"

enum { ID_BYTES = 16, SILENCE_MS = 20, RAW_SILENCE_MS = 2, MAX_READS = 200 };
enum { LENGTH_AT = 8, LENGTH_END = 12, MAGIC_AT = 16, CRC_AT = 17, CRC_END = 21, BATCH_BYTES = 61 };

static uint8_t *find(uint8_t *data, size_t length, struct view wanted)
{
    return length > 0 ? memmem(data, length, wanted.data, wanted.length) : NULL;
}

static void replace_ids(struct buffer *bytes, struct view ids)
{
    for (size_t at = 0; at < ids.length; at += 2 * (size_t)ID_BYTES) {
        const struct view placeholder = view_slice(ids, at, ID_BYTES);
        for (uint8_t *found; (found = find(bytes->data, bytes->length, placeholder)) != NULL;) {
            memcpy(found, ids.data + at + ID_BYTES, ID_BYTES);
        }
    }
}

/* Whatever has a record batch's magic and a length that fits gets the right CRC. */
static void seal_batches(uint8_t *data, size_t length)
{
    for (size_t at = 0; at + BATCH_BYTES <= length; at++) {
        size_t size = (size_t)load_be32(data + at + LENGTH_AT) + LENGTH_END;
        if (data[at + MAGIC_AT] == 2 && size >= BATCH_BYTES && size <= length - at) {
            store_be32(data + at + CRC_AT,
                       crc32c((struct view){data + at + CRC_END, size - CRC_END}));
            at += size - 1;
        }
    }
}

static void add_kafka(struct buffer *out, uint8_t *data, size_t length)
{
    seal_batches(data, length);
    buffer_append_be32(out, (uint32_t)length);
    buffer_append(out, data, length);
}

static void add_mqtt(struct buffer *out, const uint8_t *data, size_t length)
{
    buffer_append(out, data, 1);
    size_t rest = length - 1;
    do {
        uint8_t digit = (uint8_t)(rest > 127 ? (rest & 127) | 128 : rest);
        buffer_append(out, &digit, 1);
        rest >>= 7;
    } while (rest > 0);
    buffer_append(out, data + 1, length - 1);
}

static void add_http(struct buffer *out, uint8_t *data, size_t length)
{
    const uint8_t *blank = find(data, length, VIEW_LITERAL("\r\n\r\n"));
    size_t head = blank != NULL ? (size_t)(blank - data) : length;
    size_t body = blank != NULL ? length - head - 4 : 0;
    char headers[80];
    int added = snprintf(headers, sizeof headers,
                         "\r\nConnection: close\r\nContent-Length: %zu\r\n\r\n", body);
    buffer_append(out, data, head);
    buffer_append(out, headers, (size_t)added);
    buffer_append(out, data + length - body, body);
}

int input_connect(uint16_t port)
{
    const struct sockaddr_in address = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(fd, (const struct sockaddr *)&address, sizeof address) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

/* An empty `last` waits for the close. A close by reset leaves no port in TIME_WAIT. */
static bool exchange(uint16_t port, struct buffer *bytes, struct view last, int silence_ms)
{
    struct pollfd wait = {input_connect(port), POLLIN};
    uint8_t response[1 << 16];
    if (wait.fd < 0) {
        return false;
    }
    (void)send(wait.fd, bytes->data, bytes->length, MSG_NOSIGNAL | MSG_DONTWAIT);
    bytes->length = 0;
    for (int reads = 0; reads < MAX_READS && poll(&wait, 1, silence_ms) > 0; reads++) {
        ssize_t got = read(wait.fd, response, sizeof response);
        if (got <= 0 || (last.length > 0 && find(response, (size_t)got, last) != NULL)) {
            break;
        }
    }
    setsockopt(wait.fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    close(wait.fd);
    return true;
}

static bool send_framed(uint16_t port, enum framing framing, const struct buffer *input)
{
    const struct view separator = VIEW_LITERAL(INPUT_SEPARATOR);
    struct buffer out = {0};
    bool is_open = true;
    for (size_t at = 0, length = 0; at < input->length; at += length + separator.length) {
        uint8_t *message = input->data + at;
        const uint8_t *end = find(message, input->length - at, separator);
        length = end != NULL ? (size_t)(end - message) : input->length - at;
        if (length > 0 && framing == FRAMING_KAFKA) {
            add_kafka(&out, message, length);
        } else if (length > 0 && framing == FRAMING_MQTT) {
            add_mqtt(&out, message, length);
        } else if (length > 0) {
            add_http(&out, message, length);
            is_open &= exchange(port, &out, VIEW_EMPTY, SILENCE_MS);
        }
    }
    if (framing == FRAMING_KAFKA) {
        buffer_append(&out, LAST_API_VERSIONS, sizeof LAST_API_VERSIONS - 1);
        is_open = exchange(port, &out, VIEW_LITERAL(LAST_ID), SILENCE_MS);
    } else if (framing == FRAMING_MQTT) {
        buffer_append(&out, PINGREQ, sizeof PINGREQ - 1);
        is_open = exchange(port, &out, VIEW_LITERAL(PINGRESP), SILENCE_MS);
    }
    buffer_free(&out);
    return is_open;
}

bool input_send(uint16_t port, enum framing framing, struct view messages, struct view ids)
{
    struct buffer input = {0};
    buffer_append(&input, messages.data, messages.length);
    replace_ids(&input, ids);
    bool is_open = framing == FRAMING_NONE ? exchange(port, &input, VIEW_EMPTY, RAW_SILENCE_MS)
                                           : send_framed(port, framing, &input);
    buffer_free(&input);
    return is_open;
}
