/* One event loop. A session lasts as long as its connection, and a watch fires for any node. */
#include "cli/container/zookeeper/stand_in.h"

#include <assert.h>
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/listener.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "client/zookeeper/wire.h"

enum {
    NODES_MAX = 32,
    CLIENTS_MAX = 300,
    PATH_MAX_BYTES = 16384,
    SESSION_S = 18,
    EVENT_DATA_CHANGED = 3,
    STATE_CONNECTED = 3,
};

struct node {
    struct buffer path;
    struct buffer data;
    int32_t version;
};

struct client {
    struct server *server;
    struct bufferevent *socket; /* null: the slot is free */
    bool has_session;
    bool watches;
};

struct server {
    struct event_base *base;
    struct node nodes[NODES_MAX];
    int node_count;
    struct client clients[CLIENTS_MAX];
};

static void close_client(struct bufferevent *socket, void *context)
{
    struct client *client = context;
    bufferevent_free(socket);
    *client = (struct client){0};
}

static void on_event(struct bufferevent *socket, short what, void *context)
{
    (void)what;
    close_client(socket, context);
}

static void begin_response(struct buffer *frame, int32_t xid, enum wire_error error)
{
    wire_begin_frame(frame);
    buffer_append_be32(frame, (uint32_t)xid);
    buffer_append_be64(frame, 0);
    buffer_append_be32(frame, (uint32_t)error);
}

static void send_frame(const struct client *client, struct buffer *frame)
{
    wire_end_frame(frame, 0);
    bufferevent_write(client->socket, frame->data, frame->length);
    buffer_free(frame);
}

static void notify(struct server *server, struct view path)
{
    for (struct client *client = server->clients; client < server->clients + CLIENTS_MAX;
         client++) {
        if (client->watches) {
            struct buffer frame = {0};
            begin_response(&frame, WIRE_XID_EVENT, WIRE_OK);
            buffer_append_be32(&frame, EVENT_DATA_CHANGED);
            buffer_append_be32(&frame, STATE_CONNECTED);
            wire_put_bytes(&frame, path);
            send_frame(client, &frame);
            client->watches = false;
        }
    }
}

static enum wire_error write_node(struct server *server, int32_t operation, struct view path,
                                  struct wire_reader *request, struct node **node)
{
    struct view data = wire_take_bytes(request);
    int32_t version = wire_take_int(request);
    bool is_ours = path.length >= strlen("/ottla") && path.length <= PATH_MAX_BYTES &&
                   memcmp(path.data, "/ottla", strlen("/ottla")) == 0;
    if ((operation == WIRE_CREATE) != (*node == NULL)) {
        return *node == NULL ? WIRE_NO_NODE : WIRE_NODE_EXISTS;
    }
    if (request->is_short || !is_ours || (*node == NULL && server->node_count == NODES_MAX)) {
        return WIRE_BAD_ARGUMENTS;
    }
    if (*node == NULL) {
        *node = &server->nodes[server->node_count++];
        buffer_append(&(*node)->path, path.data, path.length);
    } else if (version == -1 || version == (*node)->version) {
        (*node)->version = (*node)->version % INT32_MAX + 1;
    } else {
        return WIRE_BAD_VERSION;
    }
    (*node)->data.length = 0;
    buffer_append(&(*node)->data, data.data, data.length);
    notify(server, path);
    return WIRE_OK;
}

static void serve(struct client *client, struct wire_reader request)
{
    struct server *server = client->server;
    int32_t xid = wire_take_int(&request);
    int32_t operation = wire_take_int(&request);
    struct view path = wire_take_bytes(&request);
    struct node *node = NULL;
    enum wire_error error = WIRE_OK;
    for (int i = 0; i < server->node_count; i++) {
        node = view_equal(buffer_view(&server->nodes[i].path), path) ? &server->nodes[i] : node;
    }
    bool is_read = operation == WIRE_GET_DATA || operation == WIRE_EXISTS;
    if (is_read) {
        client->watches = true;
        error = node != NULL ? WIRE_OK : WIRE_NO_NODE;
    } else if (operation == WIRE_CREATE || operation == WIRE_SET_DATA) {
        error = write_node(server, operation, path, &request, &node);
    } else if (operation != WIRE_SYNC && operation != WIRE_PING && operation != WIRE_CLOSE) {
        error = WIRE_UNIMPLEMENTED;
    }
    struct buffer frame = {0};
    begin_response(&frame, xid, error);
    if (error == WIRE_OK && (operation == WIRE_CREATE || operation == WIRE_SYNC)) {
        wire_put_bytes(&frame, path);
    } else if (error == WIRE_OK && (is_read || operation == WIRE_SET_DATA)) {
        assert(node != NULL);
        if (operation == WIRE_GET_DATA) {
            wire_put_bytes(&frame, buffer_view(&node->data));
        }
        uint8_t *stat = memset(buffer_extend(&frame, WIRE_STAT_BYTES), 0, WIRE_STAT_BYTES);
        store_be32(stat + WIRE_STAT_VERSION_AT, (uint32_t)node->version);
    }
    send_frame(client, &frame);
}

static void start_session(struct client *client)
{
    static const uint8_t password[WIRE_PASSWORD_BYTES] = {0};
    struct buffer frame = {0};
    wire_begin_frame(&frame);
    buffer_append_be32(&frame, 0);
    buffer_append_be32(&frame, SESSION_S * 1000);
    buffer_append_be64(&frame, (uint64_t)(client - client->server->clients) + 1);
    wire_put_bytes(&frame, (struct view){password, sizeof password});
    buffer_append(&frame, password, 1); /* not read-only */
    send_frame(client, &frame);
    client->has_session = true;
}

/* Health checks send a word of four letters in place of a frame's length. */
static void answer_word(struct client *client, const uint8_t word[4])
{
    const char *text = memcmp(word, "ruok", 4) == 0
                           ? "imok"
                           : "Zookeeper version: stand-in of Ottla\nMode: standalone\n";
    bufferevent_write(client->socket, text, strlen(text));
    bufferevent_disable(client->socket, EV_READ);
    bufferevent_setcb(client->socket, NULL, close_client, on_event, client);
}

static void on_input(struct bufferevent *socket, void *context)
{
    struct client *client = context;
    struct evbuffer *input = bufferevent_get_input(socket);
    const uint8_t *head;
    while ((head = evbuffer_pullup(input, sizeof(int32_t))) != NULL) {
        size_t length = load_be32(head);
        if (length > WIRE_FRAME_MAX_BYTES && !client->has_session) {
            answer_word(client, head);
            return;
        }
        if (length > WIRE_FRAME_MAX_BYTES ||
            evbuffer_get_length(bufferevent_get_output(socket)) > WIRE_FRAME_MAX_BYTES) {
            close_client(socket, client);
            return;
        }
        const uint8_t *frame = evbuffer_pullup(input, (ssize_t)(sizeof(int32_t) + length));
        if (frame == NULL) {
            return;
        }
        if (client->has_session) {
            serve(client, (struct wire_reader){{frame + sizeof(int32_t), length}});
        } else {
            start_session(client);
        }
        evbuffer_drain(input, sizeof(int32_t) + length);
    }
}

static void on_accept(struct evconnlistener *listener, int fd, struct sockaddr *address, int length,
                      void *context)
{
    struct server *server = context;
    struct client *client = server->clients;
    (void)listener, (void)address, (void)length;
    while (client < server->clients + CLIENTS_MAX && client->socket != NULL) {
        client++;
    }
    struct bufferevent *socket =
        client < server->clients + CLIENTS_MAX
            ? bufferevent_socket_new(server->base, fd, BEV_OPT_CLOSE_ON_FREE)
            : NULL;
    if (socket == NULL) {
        close(fd);
        return;
    }
    const struct timeval timeout = {.tv_sec = SESSION_S};
    *client = (struct client){server, socket};
    bufferevent_setcb(socket, on_input, NULL, on_event, client);
    bufferevent_set_timeouts(socket, &timeout, &timeout);
    bufferevent_enable(socket, EV_READ);
}

static void exit_at_once(int number)
{
    (void)number;
    _exit(0);
}

static bool listen_on(struct server *server, const char *host, const char *port)
{
    const struct addrinfo hints = {.ai_flags = AI_PASSIVE, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    bool listens = false;
    errno = EINVAL;
    if (getaddrinfo(host[0] != '\0' ? host : NULL, port, &hints, &found) != 0) {
        return false;
    }
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        unsigned flags = LEV_OPT_REUSEABLE | LEV_OPT_CLOSE_ON_FREE |
                         (at->ai_family == AF_INET6 ? LEV_OPT_BIND_IPV6ONLY : 0);
        listens |= evconnlistener_new_bind(server->base, on_accept, server, flags, -1, at->ai_addr,
                                           (int)at->ai_addrlen) != NULL;
    }
    freeaddrinfo(found);
    return listens;
}

int stand_in_main(int count, char **words)
{
    if (count != 3) {
        fputs("usage: ottla container-zookeeper HOST PORT\n", stderr);
        return 2;
    }
    struct server server = {.base = event_base_new()};
    if (server.base == NULL || !listen_on(&server, words[1], words[2])) {
        fprintf(stderr, "ottla: cannot listen on %s:%s: %s\n", words[1], words[2], strerror(errno));
        return 1;
    }
    signal(SIGPIPE, SIG_IGN);
    signal(SIGTERM, exit_at_once);
    signal(SIGINT, exit_at_once);
    return event_base_dispatch(server.base) == 0 ? 0 : 1;
}
