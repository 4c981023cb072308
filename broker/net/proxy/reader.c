/* The reader peeks at the socket, and then consumes only the bytes that belong to the header. */
#include "broker/net/proxy/reader.h"

#include <arpa/inet.h>
#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/net/connection.h"
#include "broker/net/proxy/header.h"
#include "io/acl_host.h"

enum { TIMEOUT_S = 5 };

struct proxy_reader {
    proxy_reader_done *done;
    void *context;
    int fd;
    struct event *readable;
    struct event *deadline;
    struct sockaddr_storage peer;
    size_t length;
    uint8_t bytes[PROXY_HEADER_MAX_BYTES];
};

void peer_address_print(const struct sockaddr_storage *peer, char *text)
{
    char host[INET6_ADDRSTRLEN] = "?";
    if (peer->ss_family == AF_INET) {
        const struct sockaddr_in *in = (const void *)peer;
        inet_ntop(AF_INET, &in->sin_addr, host, sizeof host);
        snprintf(text, CONNECTION_ADDRESS_BYTES, "%s:%d", host, ntohs(in->sin_port));
        return;
    }
    struct sockaddr_in6 in6;
    memcpy(&in6, peer, sizeof in6);
    inet_ntop(AF_INET6, &in6.sin6_addr, host, sizeof host);
    bool mapped = IN6_IS_ADDR_V4MAPPED(&in6.sin6_addr);
    snprintf(text, CONNECTION_ADDRESS_BYTES, mapped ? "%s:%d" : "[%s]:%d",
             mapped ? host + strlen("::ffff:") : host, ntohs(in6.sin6_port));
}

bool proxy_is_expected(const struct config *config, struct view listener)
{
    uint32_t count;
    const struct view *names = config_list(config, CONFIG_OTTLA_PROXY_PROTOCOL_LISTENERS, &count);
    bool is_listed = false;
    for (uint32_t i = 0; i < count; i++) {
        is_listed |= names[i].length == listener.length &&
                     strncasecmp((const char *)names[i].data, (const char *)listener.data,
                                 listener.length) == 0;
    }
    return is_listed;
}

static void report(const struct sockaddr_storage *peer, const char *reason)
{
    char address[CONNECTION_ADDRESS_BYTES];
    peer_address_print(peer, address);
    log_event(LOG_EVENT_LOGIN, "net", "Closing the connection from %s: %s.", address, reason);
}

static void read_header(evutil_socket_t unused, short what, void *argument)
{
    struct proxy_reader *reader = argument;
    struct sockaddr_storage client = reader->peer;
    uint8_t *end = reader->bytes + reader->length;
    (void)unused;
    ssize_t got = recv(reader->fd, end, sizeof reader->bytes - reader->length, MSG_PEEK);
    bool has_ended = got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
    int length = 0;
    if (got > 0) {
        length =
            proxy_header_parse((struct view){reader->bytes, reader->length + (size_t)got}, &client);
        got = length > 0 ? length - (ssize_t)reader->length : got;
        has_ended = recv(reader->fd, end, (size_t)got, 0) != got;
        reader->length += (size_t)got;
    }
    if (length < 0) {
        report(&reader->peer, "it does not begin with a valid PROXY protocol header");
    } else if (length == 0 && what == EV_TIMEOUT) {
        report(&reader->peer, "its PROXY protocol header has not arrived within 5 s");
    } else if (length == 0 && !has_ended) {
        return;
    }
    reader->done(reader->context, length > 0 && !has_ended ? &client : NULL);
}

struct proxy_reader *proxy_reader_start(struct event_base *base, const struct config *config,
                                        int fd, proxy_reader_done *done, void *context)
{
    struct sockaddr_storage peer = {0};
    char address[CONNECTION_ADDRESS_BYTES];
    uint32_t count;
    const struct view *trusted = config_list(config, CONFIG_OTTLA_PROXY_PROTOCOL_TRUSTED, &count);
    if (getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) != 0) {
        return NULL; /* it is reset already */
    }
    peer_address_print(&peer, address);
    while (count > 0 && !acl_host_matches(trusted[count - 1], view_text(address))) {
        count--;
    }
    if (count == 0) {
        report(&peer, "it is not in ottla.proxy.protocol.trusted");
        return NULL;
    }
    struct proxy_reader *reader = memory_new(sizeof *reader);
    *reader = (struct proxy_reader){done,
                                    context,
                                    fd,
                                    event_new(base, fd, EV_READ | EV_PERSIST, read_header, reader),
                                    evtimer_new(base, read_header, reader),
                                    peer};
    event_add(reader->readable, NULL);
    event_add(reader->deadline, &(struct timeval){.tv_sec = TIMEOUT_S});
    return reader;
}

void proxy_reader_free(struct proxy_reader *reader)
{
    if (reader != NULL) {
        event_free(reader->readable);
        event_free(reader->deadline);
        free(reader);
    }
}
