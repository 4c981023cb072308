/* Each request gets its own connection. The headers pass unchanged, so the node makes its usual
 * checks of the origin and the login. */
#include "cli/dev/proxy.h"

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/keyvalq_struct.h>
#include <stdlib.h>
#include <strings.h>

#include "base/memory.h"
#include "features/http/response.h"
#include "cli/dev/cluster.h"

struct relay {
    struct list_link link;
    struct dev_proxy *proxy;
    struct evhttp_connection *upstream;
    struct event *end; /* a connection cannot be freed inside its own callback */
};

static void copy_message(struct evhttp_request *from, struct evhttp_request *to)
{
    for (const struct evkeyval *header = evhttp_request_get_input_headers(from)->tqh_first;
         header != NULL; header = header->next.tqe_next) {
        if (strcasecmp(header->key, "Connection") != 0 && strcasecmp(header->key, "Expect") != 0 &&
            strcasecmp(header->key, "Transfer-Encoding") != 0) {
            evhttp_add_header(evhttp_request_get_output_headers(to), header->key, header->value);
        }
    }
    evbuffer_add_buffer(evhttp_request_get_output_buffer(to),
                        evhttp_request_get_input_buffer(from));
}

static void free_relay(evutil_socket_t fd, short what, void *context)
{
    struct relay *relay = context;
    (void)fd, (void)what;
    list_remove(&relay->link);
    evhttp_connection_free(relay->upstream);
    event_free(relay->end);
    free(relay);
}

static void responded(struct evhttp_request *response, void *context)
{
    struct relay *relay = context;
    struct evhttp_request *request = http_request_unpark(relay->proxy->connections, relay);
    int code = response != NULL ? evhttp_request_get_response_code(response) : 0;
    if (request != NULL && code == 0) {
        http_respond_error(request, HTTP_SERVUNAVAIL, "The node did not respond.");
    } else if (request != NULL) {
        copy_message(response, request);
        evhttp_send_reply(request, code, NULL, NULL);
    }
    event_active(relay->end, EV_TIMEOUT, 0);
}

void dev_proxy_forward(struct dev_proxy *proxy, struct evhttp_request *request, int port)
{
    struct relay *relay = memory_new_zero(1, sizeof *relay);
    struct evhttp_request *copy = evhttp_request_new(responded, relay);
    struct evkeyvalq *headers = evhttp_request_get_output_headers(copy);
    char length[sizeof "18446744073709551615"];
    relay->proxy = proxy;
    relay->upstream = evhttp_connection_base_new(proxy->base, NULL, DEV_HOST, (uint16_t)port);
    relay->end = evtimer_new(proxy->base, free_relay, relay);
    list_push_back(&proxy->relays, &relay->link);
    evhttp_connection_set_timeout(relay->upstream, HTTP_PARKED_S);
    copy_message(request, copy);
    snprintf(length, sizeof length, "%zu",
             evbuffer_get_length(evhttp_request_get_output_buffer(copy)));
    evhttp_remove_header(headers, "Content-Length");
    evhttp_add_header(headers, "Content-Length", length);
    http_request_park(proxy->connections, request, relay);
    if (evhttp_make_request(relay->upstream, copy, evhttp_request_get_command(request),
                            evhttp_request_get_uri(request)) != 0) {
        responded(NULL, relay);
    }
}

void dev_proxy_close(struct dev_proxy *proxy)
{
    struct list_link *next;
    for (struct list_link *at = list_first(&proxy->relays); at != NULL; at = next) {
        next = list_next(&proxy->relays, at);
        free_relay(-1, 0, container_of(at, struct relay, link));
    }
}
