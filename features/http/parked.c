/* Requests that get their response later, and the bodies that a handler reads by itself. */
#include <event2/buffer.h>
#include <fcntl.h>
#include <strings.h>

#include "features/http/connection_state.h"

void http_request_park(struct http_connections *connections, struct evhttp_request *request,
                       const void *key)
{
    struct http_connection *connection = http_connection_find(connections, request);
    assert(connection->parked == NULL);      /* evhttp reads the next request after the response */
    if (connection->head.body_length != 0) { /* it may be read meanwhile */
        evhttp_remove_header(evhttp_request_get_output_headers(request), "Connection");
    }
    connection->parked = request;
    connection->parked_key = key;
    set_deadline(connection, HTTP_PARKED_S);
}

static struct http_connection *find_parked(struct http_connections *connections, const void *key)
{
    struct http_connection *connection = connection_of(list_last(&connections->all));
    while (connection != NULL && (connection->parked == NULL || connection->parked_key != key)) {
        connection = previous_of(connection);
    }
    return connection;
}

void http_request_lend_body(struct http_connections *connections, struct evhttp_request *request,
                            struct body_reader *reader)
{
    struct http_connection *connection = http_connection_find(connections, request);
    struct evbuffer *input = bufferevent_get_input(stream_of(connection));
    const char *expected = evhttp_find_header(evhttp_request_get_input_headers(request), "Expect");
    int64_t length = connection->head.body_length;
    size_t bytes = evbuffer_get_length(input);
    *reader = (struct body_reader){length, -1, .left_bytes = length > 0 ? (uint64_t)length : 0};
    if (length == 0) {
        return;
    }
    bufferevent_disable(stream_of(connection), EV_READ);
    evbuffer_remove(input, buffer_extend(&reader->received, bytes), bytes);
    if (length < 0 || (uint64_t)length > bytes) {
        reader->fd = fcntl(bufferevent_getfd(stream_of(connection)), F_DUPFD_CLOEXEC, 0);
        reader->owes_continue = expected != NULL && strcasecmp(expected, "100-continue") == 0;
    }
    connection->has_lent_body = true;
}

void http_request_return_body(struct http_connections *connections, const void *key,
                              struct body_reader *reader)
{
    struct http_connection *connection = find_parked(connections, key);
    size_t next_bytes = reader->received.length - reader->taken_bytes;
    if (connection != NULL && reader->has_ended) {
        connection->head.body_length = 0;
    }
    if (connection != NULL && reader->has_ended && next_bytes > 0) {
        evbuffer_prepend(bufferevent_get_input(stream_of(connection)),
                         reader->received.data + reader->taken_bytes, next_bytes);
    }
    body_reader_free(reader);
}

struct evhttp_request *http_request_renew(struct http_connections *connections, const void *key)
{
    struct http_connection *connection = find_parked(connections, key);
    if (connection == NULL) {
        return NULL;
    }
    set_deadline(connection, HTTP_PARKED_S);
    return connection->parked;
}

bool http_request_is_parked(struct http_connections *connections, const void *key)
{
    return find_parked(connections, key) != NULL;
}

/* evhttp does not read while a request waits for its response, so it notices no close. */
bool http_request_is_abandoned(struct http_connections *connections, const void *key)
{
    const struct http_connection *connection = find_parked(connections, key);
    return connection == NULL || has_event(connection, POLLRDHUP);
}

struct evhttp_request *http_request_unpark(struct http_connections *connections, const void *key)
{
    struct http_connection *connection = find_parked(connections, key);
    return connection != NULL ? http_connection_unpark(connection) : NULL;
}
