/* Requests to the admin port. Health checks run often, so that of readiness loads no libcurl. */
#include "cli/redpanda/rpk_admin.h"

#include <stdlib.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/redpanda/start.h"
#include "cli/redpanda/start_flags.h"
#include "client/socket.h"
#include "io/clock.h"
#include "security/http_client.h"

enum { ATTEMPT_MS = 3000, START_MS = 15000, RETRY_MS = 500, REQUEST_MS = 30000 };
enum { RESPONSE_MAX_BYTES = 16 * 1024 * 1024 };

static const char *first_address(struct arena *arena, const char *hosts)
{
    struct redpanda_address first =
        redpanda_address_split(arena, text_format(arena, "%.*s", (int)strcspn(hosts, ","), hosts));
    return text_format(arena, "%s:%s", first.host, first.port[0] != '\0' ? first.port : "9644");
}

const char *rpk_admin_hosts(struct rpk_call *call)
{
    const char *variable = getenv("RPK_ADMIN_HOSTS");
    return rpk_value(call, "api-urls|admin.hosts",
                     variable != NULL ? variable : getenv("REDPANDA_API_ADMIN_ADDRS"));
}

bool rpk_admin_status(const char *hosts, struct arena *arena, char head[RPK_HEAD_BYTES],
                      struct last_failure *failure)
{
    static const char request[] = "GET /v1/status/ready HTTP/1.0\r\n\r\n";
    struct client_socket socket = {.fd = -1};
    struct address address;
    uint64_t deadline = clock_monotonic_ms() + ATTEMPT_MS;
    int32_t chosen;
    if (!client_parse_address(arena, first_address(arena, hosts), &address)) {
        return failure_set(failure, FAILURE_ARGUMENT, "%s is not HOST:PORT", hosts);
    }
    bool responds =
        client_socket_connect(&socket, (struct addresses){&address, 1}, deadline, -1, &chosen,
                              failure) &&
        client_socket_write(&socket, request, strlen(request), failure) > 0 &&
        client_socket_poll((struct pollfd[2]){{socket.fd, POLLIN}}, 1, deadline, -1, failure) &&
        client_socket_read(&socket, head, RPK_HEAD_BYTES - 1, failure) >= 0;
    client_socket_close(&socket);
    return responds;
}

bool rpk_connect_admin(struct rpk_call *call)
{
    static const char header[] = "\r\nOttla-Kafka-Port: ";
    struct arena *arena = call->arena;
    const struct redpanda_local local = redpanda_local_node(arena);
    const char *hosts = rpk_admin_hosts(call);
    bool has_broker = rpk_brokers(call) != NULL || local.server != NULL;
    char head[RPK_HEAD_BYTES] = "";
    struct last_failure failure;
    hosts = hosts == NULL && rpk_brokers(call) == NULL ? local.admin : hosts;
    if (hosts == NULL) {
        return rpk_connect(call);
    }
    uint64_t deadline = clock_monotonic_ms() + START_MS;
    bool responds;
    while ((!(responds = rpk_admin_status(hosts, arena, head, &failure)) && !has_broker) ||
           strstr(head, "booting") != NULL) {
        if (clock_monotonic_ms() >= deadline || (!responds && failure.code == FAILURE_ARGUMENT)) {
            if (has_broker) {
                break;
            }
            return command_error("unable to use the admin port %s: %s", hosts,
                                 responds ? "the node is not ready" : failure.message) == 0;
        }
        memset(head, 0, sizeof head);
        poll(NULL, 0, RETRY_MS);
    }
    const char *address = first_address(arena, hosts);
    const char *port = strstr(head, header);
    call->open_admin = strstr(head, "\r\nOttla-Admin: open") != NULL ? address : NULL;
    call->admin_only_creates = strstr(head, "\r\nOttla-Admin: open to create") != NULL;
    if (!has_broker) {
        props_set(arena, &call->flags, "brokers",
                  text_format(arena, "%s:%ld", redpanda_address_split(arena, address).host,
                              port != NULL ? strtol(port + strlen(header), NULL, 10) : 9092));
    }
    return rpk_connect(call);
}

bool rpk_uses_admin(const struct rpk_call *call)
{
    return call->open_admin != NULL && (!call->admin_only_creates || call->login == NULL);
}

static void add_values(struct rpk_call *call, json_t *value, struct strings *values)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        RPK_ROW(call, values, json_text_of(call->arena, json_array_get(value, i)));
    }
    for (void *at = json_object_iter(value); at != NULL; at = json_object_iter_next(value, at)) {
        RPK_ROW(call, values, json_text_of(call->arena, json_object_iter_value(at)));
    }
}

bool rpk_admin_request(struct rpk_call *call, const char *method, const char *path, json_t *body,
                       struct strings *values)
{
    struct last_failure *failure = client_last_failure(call->client);
    struct http_client http = {PTHREAD_MUTEX_INITIALIZER, .connect_ms = ATTEMPT_MS,
                               .request_ms = REQUEST_MS};
    struct buffer response = {0};
    struct security_failure missing;
    /* The check of Host is against browsers, and a node need not know its service's name. */
    struct http_client_call request = {
        method,
        text_format(call->arena, "http://%s%s", call->open_admin, path),
        {"Content-Type: application/json", "Host: localhost"},
        view_text(json_text_of(call->arena, body)),
        .max_bytes = RESPONSE_MAX_BYTES,
        .response = &response};
    json_decref(body);
    if (!http_client_load(&missing)) {
        return failure_set(failure, FAILURE_ARGUMENT, "%s", missing.text);
    }
    const char *error = http_client_run(&http, &request) != STATUS_OK ? request.error : NULL;
    json_t *result = json_loadb((const char *)response.data, response.length, 0, NULL);
    if (error == NULL && (request.status != 200 || result == NULL)) {
        error = json_text_of(call->arena, json_object_get(result, "message"));
        error = error != NULL ? error : text_format(call->arena, "HTTP status %ld", request.status);
    } else if (values != NULL) {
        add_values(call, result, values);
    }
    json_decref(result);
    buffer_free(&response);
    http_client_free(&http);
    return error == NULL || failure_set(failure, FAILURE_ARGUMENT, "%s", error);
}
