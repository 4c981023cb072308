/* The registry is a private instance on the cluster's schema topic. It agrees with the node's own
 * in the same way as those of two nodes do. */
#include "cli/init/local_access.h"

#include <event2/http.h>
#include <stdlib.h>
#include <string.h>

#include "broker/net/local_socket.h"
#include "broker/security/audit.h"
#include "broker/security/node_security.h"
#include "io/clock.h"
#include "features/registry/registry.h"

enum { CALL_MS = 15000, CONNECT_MS = 3000, BACKOFF_MS = 2, BACKOFF_MAX_MS = 200 };

static int connect_as_service(const struct http_api_call *call)
{
    const struct local_access *access = (const struct local_access *)call;
    return local_socket_open(&access->broker->shards[0], &access->listener, NULL);
}

static int connect_local(void *call)
{
    return connect_as_service(call);
}

static bool reserve(struct http_api_call *call, size_t bytes)
{
    return bytes <= call->max_memory_bytes;
}

static bool authorize(const struct http_api_call *call, const char *route,
                      enum acl_operation operation, enum acl_resource resource, struct view name)
{
    (void)call, (void)route, (void)operation, (void)resource, (void)name;
    return true;
}

static void audit(const struct http_api_call *call, const char *route, const char *response,
                  int kafka_error)
{
    struct buffer details = {0};
    (void)response;
    buffer_append(&details, "{\"path\":", strlen("{\"path\":"));
    audit_quote(&details, view_text(call->path));
    buffer_append(&details, "}", 1);
    audit_change(&(struct audit_change){&call->principal, route, buffer_view(&details),
                                        kafka_error_name(kafka_error)});
    buffer_free(&details);
}

static const struct doc *call_registry(struct task *task, void *context, const char *method,
                                       const char *path, const struct doc *body)
{
    struct local_access *access = context;
    struct http_api_call *call = &access->call;
    size_t length = strcspn(path, "?");
    if (call->service == NULL) {
        call->service = registry_api.open(&(struct service_settings){
            config_text(access->broker->config, CONFIG_OTTLA_SCHEMA_REGISTRY_TOPIC)});
    }
    call->method = method;
    call->path = task_copy(task, path, length);
    call->query = path + length + (path[length] == '?');
    call->body = view_text(body != NULL ? doc_print(task, body, 0) : "");
    call->arrival_ns = clock_monotonic_ns();
    buffer_free(&call->response);
    registry_api.handle(call);
    const struct doc *response = doc_parse(task, buffer_view(&call->response), 0);
    if (call->status != HTTP_OK) {
        task_fail(task, call->status >= HTTP_INTERNAL ? REMOTE_UNREACHABLE : call->status, "%s",
                  remote_member(task, response, "message"));
    }
    return response;
}

static struct client *new_client(struct local_access *access)
{
    struct http_api_call *call = &access->call;
    const struct dial_security *dial = call->dial != NULL ? call->dial : &(struct dial_security){0};
    access->proxy = (struct client_proxy){
        {call->host, call->port}, connect_local, NULL, call, VIEW_EMPTY, VIEW_EMPTY,
        call->incarnation};
    return client_new(&(struct client_config){.bootstrap = {&access->proxy.self, 1},
                                              .client_id = "ottla-init",
                                              .request_timeout_ms = CALL_MS,
                                              .api_timeout_ms = CALL_MS,
                                              .connect_timeout_ms = CONNECT_MS,
                                              .backoff_ms = BACKOFF_MS,
                                              .backoff_max_ms = BACKOFF_MAX_MS,
                                              .tls = dial->tls,
                                              .sasl = dial->sasl,
                                              .mechanism = dial->mechanism,
                                              .interrupt_fd = call->interrupt_fd,
                                              .proxy = &access->proxy});
}

bool local_access_open(struct local_access *access, struct broker *broker, int interrupt_fd)
{
    const struct listener *listener = &access->listener;
    if (access->broker == NULL && !local_socket_listener(broker, &access->listener)) {
        return false;
    }
    access->broker = broker;
    access->host = view_copy_text(listener->advertised_host);
    access->call = (struct http_api_call){
        .body_type = HTTP_REGISTRY_TYPE,
        .accepted_type = "",
        .principal = {VIEW_LITERAL("ottla"), VIEW_LITERAL("127.0.0.1:0")},
        .reserve = reserve,
        .max_memory_bytes = TASK_MAX_BYTES,
        .authorize = authorize,
        .audit = audit,
        .host = access->host,
        .port = listener->advertised_port != 0 ? listener->advertised_port : listener->port,
        .incarnation = broker->self.incarnation,
        .dial = broker->in_cluster
                    ? node_security_dial(broker->security, listener->name, listener->protocol)
                    : NULL,
        .interrupt_fd = interrupt_fd,
        .connect_as_service = connect_as_service};
    access->registry = (struct registry_access){call_registry, access};
    access->client = new_client(access);
    return true;
}

void local_access_close(struct local_access *access)
{
    if (access->call.service != NULL) {
        registry_api.close(access->call.service);
    }
    buffer_free(&access->call.response);
    client_free(access->client);
    free(access->host);
}
