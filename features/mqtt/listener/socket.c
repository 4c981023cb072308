/* A client's byte stream, over TCP, TLS or WebSocket. Its buffers exist only while they have bytes,
 * and grow with the bytes received, never with an announced length. */
#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "features/http/api/exposure.h"
#include "features/mqtt/listener/client.h"
#include "broker/net/acceptor.h"
#include "broker/net/clients/failures.h"
#include "broker/net/connection.h"
#include "broker/net/transport.h"
#include "broker/security/audit.h"
#include "io/clock.h"
#include "protocol/mqtt/websocket.h"
#include "security/openssl.h"

enum { MAX_UPGRADE_BYTES = 16 * 1024, MAX_ADDED_WHILE_STALLED = 64 * 1024, SHA1_BYTES = 20 };
enum { PIECE_BYTES = 16000 }; /* with its header, an evbuffer chain of 16 KiB */

/* On a slow link, a PINGRESP would otherwise wait behind megabytes in the kernel. */
enum { MAX_KERNEL_UNSENT_BYTES = 16 * 1024 };

/* A packet on a slow link can take longer than the Keep Alive, and no PINGREQ can interrupt it. */
static void note_progress(struct mqtt_client *client)
{
    if (client->state == CLIENT_ACTIVE && !client->is_blocked) {
        client->active_ms = clock_monotonic_ms();
    }
}

static void drop_front(struct buffer *buffer, size_t bytes)
{
    assert(bytes <= buffer->length);
    if (bytes > 0 || buffer->length == 0) {
        struct buffer rest = {0};
        struct view kept = view_slice(buffer_view(buffer), bytes, buffer->length - bytes);
        buffer_append(&rest, kept.data, kept.length);
        buffer_free(buffer);
        *buffer = rest;
    }
}

size_t mqtt_socket_buffered(const struct mqtt_client *client)
{
    const struct mqtt_socket *socket = &client->socket;
    return socket->output.length +
           (socket->unsent != NULL ? evbuffer_get_length(socket->unsent) : 0);
}

static void drop_unsent(struct mqtt_socket *socket)
{
    if (socket->unsent != NULL) {
        evbuffer_free(socket->unsent);
    }
    socket->unsent = NULL;
    socket->stalled_ms = 0;
    socket->added_while_stalled = 0;
}

static void queue(struct mqtt_socket *socket, struct view bytes)
{
    if (socket->is_broken || bytes.length == 0) {
        return;
    }
    if (socket->unsent == NULL) {
        socket->unsent = evbuffer_new();
    }
    assert(socket->unsent != NULL);
    /* Only unsent bytes are charged, so the tail of a packet must not keep all of it allocated. */
    for (size_t at = 0; at < bytes.length; at += PIECE_BYTES) {
        size_t rest = bytes.length - at;
        evbuffer_add(socket->unsent, bytes.data + at, rest < PIECE_BYTES ? rest : PIECE_BYTES);
    }
    socket->added_while_stalled += socket->stalled_ms != 0 ? bytes.length : 0;
}

static void queue_frame(struct mqtt_socket *socket, uint8_t opcode, struct view bytes)
{
    uint8_t header[WEBSOCKET_MAX_HEADER_BYTES];
    if (socket->websocket != NULL && bytes.length > 0) {
        queue(socket, (struct view){header, websocket_header(header, opcode, bytes.length)});
    }
    queue(socket, bytes);
}

/* After a write error the input is still read: it may end with a DISCONNECT. */
static void write_unsent(struct mqtt_client *client)
{
    struct mqtt_socket *socket = &client->socket;
    assert(socket->transport != NULL);
    while (socket->unsent != NULL && evbuffer_get_length(socket->unsent) > 0 &&
           !socket->is_broken) {
        if (transport_write(socket->transport, socket->unsent, false) > 0) {
            continue;
        }
        if (errno == EAGAIN || errno == EINTR) {
            socket->stalled_ms = clock_monotonic_ms();
            transport_await_writable(socket->transport);
            return;
        }
        socket->is_broken = true;
    }
    drop_unsent(socket);
    if (client->state == CLIENT_CLOSED) {
        transport_end_writing(socket->transport);
    }
}

void mqtt_socket_release(struct mqtt_client *client, size_t bytes)
{
    struct mqtt_socket *socket = &client->socket;
    assert(client->state != CLIENT_CLOSED);
    queue_frame(socket, WEBSOCKET_BINARY, view_slice(buffer_view(&socket->output), 0, bytes));
    drop_front(&socket->output, bytes);
    if (socket->stalled_ms == 0) {
        write_unsent(client);
    }
}

static void writable(void *owner)
{
    note_progress(owner);
    write_unsent(owner);
    mqtt_client_wake(owner);
}

/* The host of an authority or origin. */
static struct view host_of(struct view text)
{
    const uint8_t *slash = memrchr(text.data, '/', text.length);
    size_t from = slash != NULL ? (size_t)(slash + 1 - text.data) : 0;
    const uint8_t *colon = memrchr(text.data + from, ':', text.length - from);
    bool has_port = colon != NULL && text.data[text.length - 1] != ']';
    return view_slice(text, from, (has_port ? (size_t)(colon - text.data) : text.length) - from);
}

/* Without a password, any web page could use its visitor's network access or certificate. */
static bool allows_origin(const struct mqtt_client *client, const struct websocket_upgrade *upgrade)
{
    uint32_t count;
    const struct broker *broker = client->hub->shard->broker;
    const struct view *origins =
        config_list(broker->config, CONFIG_OTTLA_MQTT_WEBSOCKET_ORIGINS, &count);
    bool is_allowed = upgrade->origin.data == NULL ||
                      (view_equal(host_of(upgrade->origin), host_of(upgrade->host)) &&
                       !exposure_may_be_rebound(broker, client->address, upgrade->host)) ||
                      (count == 0 && client->endpoint->security.sasl != NULL);
    for (uint32_t i = 0; i < count; i++) {
        is_allowed |= view_is(origins[i], "*") || view_equal(origins[i], upgrade->origin);
    }
    if (!is_allowed && mqtt_may_log(client->hub->shard)) {
        log_info("mqtt",
                 "Rejecting the WebSocket of %.*s: its origin %.*s is not in "
                 "ottla.mqtt.websocket.origins.",
                 VIEW_PRINT(client->address), VIEW_PRINT(upgrade->origin));
    }
    return is_allowed;
}

static void accept_upgrade(struct mqtt_socket *socket, const struct websocket_upgrade *upgrade)
{
    static const char suffix[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"; /* RFC 6455, 1.3 */
    uint8_t digest[SHA1_BYTES] = {0};
    struct buffer text = {0};
    assert(socket->websocket == NULL);
    buffer_append(&text, upgrade->key.data, upgrade->key.length);
    buffer_append(&text, suffix, strlen(suffix));
    openssl.EVP_Digest(text.data, text.length, digest, NULL, openssl.EVP_sha1(), NULL);
    text.length = 0;
    base64_encode((struct view){digest, sizeof digest}, &text);
    queue(socket, view_text("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n"
                            "Connection: Upgrade\r\nSec-WebSocket-Accept: "));
    queue(socket, buffer_view(&text));
    queue(socket, view_text("\r\nSec-WebSocket-Protocol: "));
    queue(socket, upgrade->protocol);
    queue(socket, view_text("\r\n\r\n"));
    buffer_free(&text);
    socket->websocket = memory_new_zero(1, sizeof *socket->websocket);
}

static void read_upgrade(struct mqtt_client *client)
{
    struct mqtt_socket *socket = &client->socket;
    struct websocket_upgrade upgrade;
    const uint8_t *end = memmem(socket->input.data, socket->input.length, "\r\n\r\n", 4);
    if (end == NULL && socket->input.length < MAX_UPGRADE_BYTES && socket->input.data[0] == 'G') {
        return;
    }
    struct view head = {socket->input.data,
                        end != NULL ? (size_t)(end - socket->input.data) + 4 : 0};
    if (!websocket_parse_upgrade(head, &upgrade)) {
        queue(socket, view_text("HTTP/1.1 400 Bad Request\r\nSec-WebSocket-Version: 13\r\n"
                                "Connection: close\r\n\r\n"
                                "This port serves WebSocket with the subprotocol mqtt.\n"));
        mqtt_client_close(client, MQTT_PROTOCOL_ERROR);
    } else if (!allows_origin(client, &upgrade)) {
        queue(socket, view_text("HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\n"
                                "This origin is not in ottla.mqtt.websocket.origins.\n"));
        mqtt_client_close(client, MQTT_NOT_AUTHORIZED);
    } else {
        accept_upgrade(socket, &upgrade);
        drop_front(&socket->input, head.length);
    }
}

static void take_bytes(struct mqtt_client *client, size_t length)
{
    struct mqtt_socket *socket = &client->socket;
    size_t from = socket->websocket != NULL ? socket->input.length : 0;
    assert(length > 0);
    if (socket->input.length <= HUB_SMALL_BYTES &&
        socket->input.length + length > HUB_SMALL_BYTES) {
        socket->partial_ms = clock_monotonic_ms();
    }
    client->hub->shard->connections->received_bytes += length;
    buffer_append(&socket->input, client->hub->read_buffer, length);
    if (client->endpoint->is_websocket && socket->websocket == NULL) {
        read_upgrade(client);
    }
    if (socket->websocket != NULL && socket->input.length > from) {
        struct buffer pongs = {0};
        socket->input.length = from + websocket_decode(socket->websocket, socket->input.data + from,
                                                       socket->input.length - from, &pongs);
        socket->has_ended = socket->websocket->close_code != 0;
        queue(socket, buffer_view(&pongs));
        buffer_free(&pongs);
    }
    if (socket->input.length > from) {
        note_progress(client);
    }
    mqtt_client_account(client);
}

static void report_handshake(const struct mqtt_client *client)
{
    const char *failure = transport_error_text(client->socket.transport, EPROTO);
    audit_login(&(struct audit_login){client->endpoint->listener.name,
                                      (const char *)client->address.data, "SSL", VIEW_NULL,
                                      failure});
    client_failed_login(client->endpoint->listener.name, client->address, VIEW_NULL, failure);
    log_event(LOG_EVENT_LOGIN, "mqtt", "The TLS handshake of the MQTT client at %.*s failed: %s.",
              VIEW_PRINT(client->address), failure);
}

void mqtt_socket_read(struct mqtt_client *client)
{
    struct mqtt_hub *hub = client->hub;
    struct mqtt_socket *socket = &client->socket;
    bool is_short = mqtt_pool_is_full(hub, POOL_INPUT) && hub->overdrawer != client;
    const struct iovec part = {hub->read_buffer, is_short ? HUB_SMALL_BYTES : HUB_READ_BYTES};
    assert(socket->transport != NULL);
    ssize_t length = socket->has_ended ? 0 : transport_read(socket->transport, &part, 1);
    if (length > 0 && client->state != CLIENT_CLOSED) {
        take_bytes(client, (size_t)length);
    } else if (length == 0 || (length < 0 && errno != EAGAIN && errno != EINTR)) {
        if (length < 0 && errno == EPROTO && client->state == CLIENT_NEW) {
            report_handshake(client);
        }
        socket->has_ended = true;
    }
    mqtt_client_wake(client);
}

/* With a full pool, one client at a time may finish a large packet, so waiting cannot deadlock. */
static bool wants_input(struct mqtt_client *client)
{
    struct mqtt_hub *hub = client->hub;
    const struct mqtt_socket *socket = &client->socket;
    if (client->state == CLIENT_CLOSED) {
        return true;
    }
    /* Responses must not pile up for a client that sends and never reads. */
    if (socket->has_ended || socket->added_while_stalled > MAX_ADDED_WHILE_STALLED ||
        socket->output.length > hub->max_packet_bytes + HUB_READ_BYTES) {
        return false;
    }
    if (socket->input.length < HUB_SMALL_BYTES || client->is_blocked) {
        return socket->input.length < HUB_SMALL_BYTES;
    }
    if (!mqtt_pool_is_full(hub, POOL_INPUT) || hub->overdrawer == client) {
        return true;
    }
    if (client->state != CLIENT_ACTIVE) {
        mqtt_client_close(client, MQTT_BUSY);
    } else if (hub->overdrawer == NULL) {
        hub->overdrawer = client;
        hub->overdrawn_ms = clock_monotonic_ms();
    } else {
        mqtt_client_poll(client);
        return false;
    }
    return true;
}

void mqtt_socket_consume(struct mqtt_client *client, size_t bytes)
{
    struct mqtt_socket *socket = &client->socket;
    drop_front(&socket->input, bytes);
    if (bytes > 0) {
        socket->partial_ms = client->active_ms;
        if (client->hub->overdrawer == client) {
            client->hub->overdrawer = NULL;
        }
    }
    if (client->state == CLIENT_CLOSED && socket->has_ended) {
        mqtt_socket_close(client);
    }
    if (socket->transport != NULL && socket->is_reading != wants_input(client)) {
        socket->is_reading = !socket->is_reading;
        transport_set_reading(socket->transport, socket->is_reading);
    }
}

void mqtt_socket_end(struct mqtt_client *client)
{
    struct mqtt_socket *socket = &client->socket;
    assert(client->state == CLIENT_CLOSED);
    queue_frame(socket, WEBSOCKET_BINARY, buffer_view(&socket->output));
    buffer_free(&socket->output);
    if (socket->websocket != NULL) {
        uint8_t code[2];
        store_be16(code, socket->websocket->close_code != 0 ? socket->websocket->close_code : 1000);
        queue_frame(socket, WEBSOCKET_CLOSE, (struct view){code, sizeof code});
    }
    write_unsent(client);
    if (socket->unsent != NULL && mqtt_pool_is_full(client->hub, POOL_OUTPUT)) {
        socket->has_ended = true;
    }
    if (client->hub->overdrawer == client) {
        client->hub->overdrawer = NULL;
    }
}

void mqtt_socket_close(struct mqtt_client *client)
{
    struct mqtt_socket *socket = &client->socket;
    assert(client->state == CLIENT_CLOSED);
    if (socket->transport != NULL) {
        transport_close(socket->transport);
        drop_unsent(socket);
        free(socket->websocket);
        socket->transport = NULL;
        socket->websocket = NULL;
        acceptor_connection_gone(client->hub->shard->broker, (const char *)client->address.data);
        mqtt_count(client->hub->shard, MQTT_METRIC_CONNECTIONS, -1);
        mqtt_client_wake(client);
    }
}

static void readable(void *owner)
{
    mqtt_socket_read(owner);
}

void mqtt_socket_open(struct mqtt_client *client, int fd)
{
    static const struct transport_callbacks callbacks = {readable, writable};
    struct transport *transport = transport_from_socket(fd);
    setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){MAX_KERNEL_UNSENT_BYTES}, sizeof(int));
    if (client->endpoint->security.tls != NULL) {
        transport_use_tls(transport, client->endpoint->security.tls, NULL);
    }
    transport_attach(transport, client->hub->shard, &callbacks, client);
    transport_set_reading(transport, true);
    client->socket = (struct mqtt_socket){.transport = transport, .is_reading = true};
    mqtt_count(client->hub->shard, MQTT_METRIC_CONNECTIONS, 1);
}
