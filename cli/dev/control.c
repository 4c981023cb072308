/* A request about a node or a leader gets its response when its effect is there, so that a test
 * needs no sleep. */
#include "cli/dev/control.h"

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/config/endpoint.h"
#include "broker/config/topic_name.h"
#include "features/http/api/exposure.h"
#include "features/http/response.h"
#include "cli/dev/fault_json.h"
#include "cli/dev/nodes.h"
#include "cli/dev/proxy.h"
#include "io/clock.h"
#include "io/service_memory.h"

enum { WAIT_MS = 30000, POLL_US = 10000, PROBE_MS = 1000 };
enum { BUDGET_BYTES = 256 << 20 }; /* gives room for eight large bodies */

enum action { STOP, KILL, FREEZE, RESUME, START, RESTART, FIND_LEADER };

static const char *const action_names[] = {"stop",  "kill",    "freeze", "resume",
                                           "start", "restart", NULL};

struct service_proxy {
    struct dev_proxy proxy; /* without connections if it is not needed */
    const struct dev_cluster *cluster;
    int kind;
};

struct dev_control {
    struct service_proxy services[DEV_SERVICES];
    struct dev_cluster *cluster;
    struct service_memory *memory;
    struct dev_proxy proxy;
    struct list waits;
    struct event *timer;
};

struct wait {
    struct list_link link;
    enum action action;
    struct dev_node *node;
    char topic[TOPIC_NAME_LONGEST + 1];
    int32_t partition;
    uint64_t deadline_ms;
};

/* A status of 0 means that the request waits. */
struct reply {
    int status;
    json_t *body;
};

struct route_call {
    struct dev_control *control;
    struct evhttp_request *request;
    struct arena *arena;
    struct strings path; /* the segments after /api/v1 */
    enum evhttp_cmd_type method;
};

static struct reply error_reply(int status, const char *message)
{
    const char *code = status == HTTP_NOTFOUND      ? "NOT_FOUND"
                       : status == HTTP_BADMETHOD   ? "METHOD_NOT_ALLOWED"
                       : status == HTTP_CONFLICT    ? "CONFLICT"
                       : status == HTTP_SERVUNAVAIL ? "UNAVAILABLE"
                                                    : "INVALID_REQUEST";
    return (struct reply){
        status, json_pack("{s{ssso}}", "error", "code", code, "message", json_of_string(message))};
}

static struct reply wrong_method(const struct route_call *call, const char *allowed)
{
    evhttp_add_header(evhttp_request_get_output_headers(call->request), "Allow", allowed);
    return error_reply(HTTP_BADMETHOD, text_format(call->arena, "This path takes %s.", allowed));
}

static void respond(struct evhttp_request *request, struct reply reply)
{
    char *text = json_dumps(reply.body, JSON_COMPACT);
    if (request != NULL) {
        evbuffer_add_printf(evhttp_request_get_output_buffer(request), "%s\n", text);
        http_respond(request, reply.status, "application/json");
    }
    free(text);
    json_decref(reply.body);
}

/* Faults -------------------------------------------------------------------------------------- */

static json_t *entry_json(const struct fault_table *table, struct fault_entry entry)
{
    json_t *object =
        json_pack("{sIsI}", "id", (json_int_t)entry.id, "hits", (json_int_t)entry.hits);
    json_object_update_new(object, fault_json_of(&table->faults[entry.slot]));
    return object;
}

static int last_id(const struct dev_cluster *cluster)
{
    return cluster->first_id + cluster->node_count - 1;
}

static struct reply add_fault(const struct route_call *call)
{
    const struct dev_cluster *cluster = call->control->cluster;
    struct evbuffer *input = evhttp_request_get_input_buffer(call->request);
    struct view body = {evbuffer_pullup(input, -1), evbuffer_get_length(input)};
    struct fault fault;
    struct fault_entry entry;
    const char *error =
        fault_json_parse(call->arena, body, cluster->first_id, last_id(cluster), &fault);
    if (error != NULL) {
        return error_reply(HTTP_BADREQUEST, error);
    }
    if (!fault_table_add(cluster->faults, &fault, &entry)) {
        return error_reply(
            HTTP_CONFLICT,
            text_format(call->arena, "There are %d faults. Delete some.", FAULTS_MAX));
    }
    return (struct reply){HTTP_CREATED, entry_json(cluster->faults, entry)};
}

static struct reply route_faults(const struct route_call *call)
{
    struct fault_table *table = call->control->cluster->faults;
    struct fault_entry entries[FAULTS_MAX];
    bool is_all = call->path.count == 1;
    if (is_all && call->method == EVHTTP_REQ_POST) {
        return add_fault(call);
    }
    if (call->method != EVHTTP_REQ_GET && call->method != EVHTTP_REQ_DELETE) {
        return wrong_method(call, is_all ? "GET, POST, DELETE" : "GET, DELETE");
    }
    json_t *items = is_all ? json_array() : NULL;
    int count = fault_table_list(table, entries);
    EACH_OF(entry, entries, call->path.count <= 2 ? count : 0) {
        if (!is_all && !same_text(call->path.items[1], text_number(call->arena, entry->id))) {
            continue;
        }
        if (call->method == EVHTTP_REQ_DELETE) {
            fault_table_remove(table, entry);
        }
        if (!is_all) {
            return (struct reply){HTTP_OK, entry_json(table, *entry)};
        }
        json_array_append_new(items, entry_json(table, *entry));
    }
    return is_all ? (struct reply){HTTP_OK, json_pack("{so}", "items", items)}
                  : error_reply(HTTP_NOTFOUND, "No such fault.");
}

/* Nodes and leaders --------------------------------------------------------------------------- */

static struct reply begin_wait(const struct route_call *call, const struct wait *fields)
{
    struct wait *wait = memory_new(sizeof *wait);
    *wait = *fields;
    wait->deadline_ms = clock_monotonic_ms() + WAIT_MS;
    list_push_back(&call->control->waits, &wait->link);
    http_request_park(call->control->proxy.connections, call->request, wait);
    event_active(call->control->timer, EV_TIMEOUT, 0);
    return (struct reply){0};
}

static struct reply begin_action(const struct route_call *call, struct dev_node *node,
                                 enum action action)
{
    static const int signals[] = {[STOP] = SIGTERM,   [KILL] = SIGKILL,  [FREEZE] = SIGSTOP,
                                  [RESUME] = SIGCONT, [START] = SIGCONT, [RESTART] = SIGTERM};
    bool is_down = node->state == NODE_STOPPED || node->state == NODE_STOPPING;
    if (is_down && (action == FREEZE || action == RESUME)) {
        return error_reply(HTTP_CONFLICT, "The node is stopped.");
    }
    if (node->pid > 0) {
        dev_node_signal(node, signals[action]);
    }
    return begin_wait(call, &(struct wait){.action = is_down && action == START ? RESTART : action,
                                           .node = node});
}

static struct reply route_nodes(const struct route_call *call)
{
    struct dev_cluster *cluster = call->control->cluster;
    struct strings path = call->path;
    int64_t id = cluster->first_id;
    int action = path.count == 3 ? word_index(action_names, path.items[2]) : -1;
    if (path.count > 1 && !text_to_int64(path.items[1], cluster->first_id, last_id(cluster), &id)) {
        return error_reply(HTTP_NOTFOUND, text_format(call->arena, "The nodes are %d to %d.",
                                                      cluster->first_id, last_id(cluster)));
    }
    if (path.count > 2 && action < 0) {
        return error_reply(HTTP_NOTFOUND,
                           "The actions are stop, kill, freeze, resume, start and restart.");
    }
    if (call->method != (action >= 0 ? EVHTTP_REQ_POST : EVHTTP_REQ_GET)) {
        return wrong_method(call, action >= 0 ? "POST" : "GET");
    }
    if (action >= 0) {
        return begin_action(call, &cluster->nodes[id - cluster->first_id], (enum action)action);
    }
    return (struct reply){HTTP_OK, path.count > 1
                                       ? dev_node_json(&cluster->nodes[id - cluster->first_id])
                                       : json_pack("{so}", "items", dev_nodes_json(cluster))};
}

static struct reply route_leaders(const struct route_call *call)
{
    struct wait wait = {.action = FIND_LEADER};
    if (call->path.count != 3 || strlen(call->path.items[1]) > TOPIC_NAME_LONGEST ||
        !text_to_int32(call->path.items[2], &wait.partition)) {
        return error_reply(HTTP_NOTFOUND,
                           "The path is " HTTP_API_PREFIX "/leaders/TOPIC/PARTITION.");
    }
    snprintf(wait.topic, sizeof wait.topic, "%s", call->path.items[1]);
    return call->method == EVHTTP_REQ_GET ? begin_wait(call, &wait) : wrong_method(call, "GET");
}

enum { NO_LEADER = -1, NO_PARTITION = -2, NOT_ASKED = -3 };

/* It blocks the supervisor, which has nothing urgent to do. */
static int32_t ask_for_leader(const struct dev_node *node, const struct wait *wait)
{
    struct address address = {DEV_HOST, node->internal_port};
    struct client *client = client_new(&(struct client_config){{&address, 1},
                                                               .client_id = "ottla-dev",
                                                               .request_timeout_ms = PROBE_MS,
                                                               .connect_timeout_ms = PROBE_MS,
                                                               .interrupt_fd = -1});
    const struct topic_info *topic =
        client_topic(client, wait->topic, clock_monotonic_ms() + PROBE_MS);
    const struct partition_info *partition =
        topic != NULL ? client_find_partition(topic, wait->partition) : NULL;
    int code = client_failure(client).code;
    bool is_missing = topic != NULL || code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION ||
                      code == KAFKA_INVALID_TOPIC_EXCEPTION;
    int32_t leader = partition != NULL ? partition->leader : is_missing ? NO_PARTITION : NO_LEADER;
    client_free(client);
    return leader;
}

/* All running nodes have to name the same running node. */
static struct reply check_leader(const struct dev_cluster *cluster, const struct wait *wait)
{
    int32_t agreed = NOT_ASKED;
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        if (node->state == NODE_RUNNING && agreed != NO_LEADER) {
            int32_t leader = ask_for_leader(node, wait);
            agreed = agreed == NOT_ASKED || agreed == leader ? leader : NO_LEADER;
        }
    }
    if (agreed == NO_PARTITION) {
        return error_reply(HTTP_NOTFOUND, "No such topic or partition.");
    }
    if (agreed >= cluster->first_id && agreed <= last_id(cluster) &&
        cluster->nodes[agreed - cluster->first_id].state == NODE_RUNNING) {
        return (struct reply){HTTP_OK, dev_node_json(&cluster->nodes[agreed - cluster->first_id])};
    }
    return (struct reply){0};
}

static struct reply check_node(struct dev_cluster *cluster, struct wait *wait)
{
    struct dev_node *node = wait->node;
    if (wait->action == RESTART && node->state != NODE_STOPPING) {
        wait->action = START;
        if (node->state == NODE_STOPPED) {
            dev_node_start(cluster, node);
        }
    }
    /* Without a majority no node gets ready, and the caller has yet to start the others. */
    int starting = dev_nodes_count(cluster, NODE_STARTING);
    bool has_majority =
        2 * (starting + dev_nodes_count(cluster, NODE_RUNNING)) > cluster->node_count;
    bool is_up = (node->state == NODE_RUNNING || node->state == NODE_STARTING) &&
                 (starting == 0 || !has_majority);
    if (wait->action == STOP || wait->action == KILL ? node->state != NODE_STOPPING
        : wait->action == FREEZE                     ? node->state == NODE_FROZEN
                                                     : is_up) {
        return (struct reply){HTTP_OK, dev_node_json(node)};
    }
    return node->state == NODE_STOPPED
               ? error_reply(HTTP_SERVUNAVAIL, "The node has ended. See its log.")
               : (struct reply){0};
}

void dev_control_update(struct dev_control *control)
{
    struct list_link *next;
    for (struct list_link *at = list_first(&control->waits); at != NULL; at = next) {
        struct wait *wait = container_of(at, struct wait, link);
        next = list_next(&control->waits, at);
        struct reply reply = wait->node != NULL ? check_node(control->cluster, wait)
                                                : check_leader(control->cluster, wait);
        if (reply.status == 0 && clock_monotonic_ms() >= wait->deadline_ms) {
            reply =
                error_reply(HTTP_SERVUNAVAIL,
                            wait->node != NULL ? "Timed out waiting for the node. See its log."
                                               : "Timed out: no running node leads the partition.");
        }
        if (reply.status != 0) {
            list_remove(at);
            respond(http_request_unpark(control->proxy.connections, wait), reply);
            free(wait);
        }
    }
    if (!list_is_empty(&control->waits)) {
        evtimer_add(control->timer, &(struct timeval){.tv_usec = POLL_US});
    }
}

/* Dispatch ------------------------------------------------------------------------------------ */

/* Null after a response. */
static const struct dev_node *first_running(const struct dev_cluster *cluster,
                                            struct evhttp_request *request)
{
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        if (node->state == NODE_RUNNING) {
            return node;
        }
    }
    http_respond_error(request, HTTP_SERVUNAVAIL, "No node is running.");
    return NULL;
}

static void forward(struct dev_control *control, struct evhttp_request *request)
{
    const struct dev_node *node = first_running(control->cluster, request);
    if (node != NULL) {
        dev_proxy_forward(&control->proxy, request, node->http_port);
    }
}

static void forward_to_service(void *context, struct evhttp_request *request)
{
    struct service_proxy *service = context;
    const struct dev_node *node = first_running(service->cluster, request);
    if (node != NULL) {
        dev_proxy_forward(&service->proxy, request, node->service_ports[service->kind]);
    }
}

/* A web page must not control the cluster, also not by DNS rebinding. */
static const char *objection_to(struct evhttp_request *request)
{
    const char *host = evhttp_find_header(evhttp_request_get_input_headers(request), "Host");
    if (host == NULL ||
        !host_is_loopback((struct view){(const uint8_t *)host, strcspn(host, ":")})) {
        return "The Host header must name the loopback address.";
    }
    return exposure_check_origin(request);
}

static void dispatch(void *context, struct evhttp_request *request)
{
    static const char *const names[] = {"faults", "nodes", "leaders", NULL};
    static struct reply (*const routes[])(const struct route_call *) = {route_faults, route_nodes,
                                                                        route_leaders};
    struct arena arena;
    array_arena_init(&arena);
    const char *path =
        http_service_of(request) == HTTP_SERVICE_API ? http_service_path(request) : "";
    const struct route_call call = {context, request, &arena,
                                    text_split(&arena, path + (*path == '/'), '/'),
                                    evhttp_request_get_command(request)};
    int route = call.path.count > 0 ? word_index(names, call.path.items[0]) : -1;
    if (!call.control->cluster->is_ready) {
        http_respond_error(request, HTTP_SERVUNAVAIL, "The cluster is starting.");
    } else if (route < 0) {
        forward(call.control, request);
    } else if (objection_to(request) != NULL) {
        http_respond_error(request, HTTP_FORBIDDEN, objection_to(request));
    } else if (evhttp_uri_get_query(evhttp_request_get_evhttp_uri(request)) != NULL) {
        http_respond_error(request, HTTP_BADREQUEST, "This path takes no parameters.");
    } else {
        struct reply reply = routes[route](&call);
        if (reply.status != 0) {
            respond(request, reply);
        }
    }
    arena_free(&arena);
}

static void on_timer(evutil_socket_t fd, short what, void *control)
{
    (void)fd, (void)what;
    dev_control_update(control);
}

struct dev_control *dev_control_new(struct dev_cluster *cluster, struct event_base *base)
{
    struct dev_control *control = memory_new_zero(1, sizeof *control);
    control->cluster = cluster;
    control->proxy.base = base;
    control->memory = service_memory_new(BUDGET_BYTES);
    struct memory_pool *bodies =
        service_memory_pool(control->memory, MEMORY_HTTP_API, MEMORY_INPUT);
    control->proxy.connections =
        http_connections_new(base, cluster->http_fd, NULL, bodies, dispatch, control);
    control->timer = evtimer_new(base, on_timer, control);
    list_init(&control->proxy.relays);
    list_init(&control->waits);
    for (int i = 0; i < DEV_SERVICES; i++) {
        struct service_proxy *service = &control->services[i];
        *service = (struct service_proxy){{base}, cluster, i};
        list_init(&service->proxy.relays);
        if (cluster->services[i].fd >= 0) {
            service->proxy.connections = http_connections_new(base, cluster->services[i].fd, NULL,
                                                              bodies, forward_to_service, service);
        }
    }
    return control;
}

void dev_control_free(struct dev_control *control)
{
    struct list_link *next;
    EACH_OF(service, control->services, DEV_SERVICES) {
        dev_proxy_close(&service->proxy);
        http_connections_free(service->proxy.connections);
    }
    dev_proxy_close(&control->proxy);
    http_connections_free(control->proxy.connections);
    for (struct list_link *at = list_first(&control->waits); at != NULL; at = next) {
        next = list_next(&control->waits, at);
        free(container_of(at, struct wait, link));
    }
    event_free(control->timer);
    service_memory_unref(control->memory);
    free(control);
}
