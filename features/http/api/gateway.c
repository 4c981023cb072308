/* A request waits for one of a few threads, which exist only while they have one. The thread
 * reaches this node through a socket pair, whose other end is an ordinary client connection on a
 * shard. So ACLs, quotas, limits and the audit log apply as to any client. */
#include "features/http/api/gateway.h"

#include <assert.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/api/records/schema_lookup.h"
#include "features/http/api/node_calls.h"
#include "features/http/api/outbox.h"
#include "features/http/api/session_pool.h"
#include "broker/net/acceptor.h"
#include "broker/net/local_socket.h"
#include "broker/node.h"
#include "broker/security/node_security.h"
#include "io/clock.h"
#include "io/threads.h"

enum { THREADS_MAX = 8, THREAD_STACK_BYTES = 4 * 1024 * 1024 };
enum { SMALL_RESPONSE_BYTES = 64 * 1024, MEMORY_WAIT_MS = 10000 };
/* A request with a body counts against THREADS_MAX only this long, and may wait for other
 * bodies. */
enum { QUICK_BODY_MS = 200, BODY_MEMORY_WAIT_MS = 60000 };
/* With the handler's own time, these stay below HTTP_PARKED_S. */
enum { QUEUE_MAX_MS = 20000, REPEATED_MAX_MS = 30000, DELAY_MAX_MS = 10000 };
enum { BLOCKED_MAX_MS = 1000, WATCH_US = 50000, PACER_MAX_MS = 50, WATCHES_PER_RENEWAL = 100 };
enum { REGISTRY_BLOCKED_MAX_MS = 10000 }; /* many serializers do not retry */

struct http_gateway {
    struct broker *broker; /* null in a process that runs only one service */
    struct event_base *base;
    struct http_connections *connections;
    const struct http_api *api;
    struct session_pool *sessions;
    void *service;
    struct listener listener; /* of the socket pairs: one of the node's, without its security */
    char *host;               /* null before the first request */
    const struct dial_security *dial;
    struct list waiting; /* struct job */
    struct list started;
    int running;
    atomic_int aside;        /* a part of those, which does not count against THREADS_MAX */
    const struct job *pacer; /* the running job that others with SHORTCUT_LATER wait for */
    atomic_bool is_crowded;
    atomic_bool is_blocked; /* new connections have waited for a while */
    bool is_stopped;
    struct service_memory *memory;
    enum memory_service kind;
    struct memory_pool *unsent; /* the responses of the service on all its ports */
    struct event *watch;        /* runs while there are jobs */
    unsigned watch_count;
    atomic_uint next_shard;
    int done_fd;
    int interrupt_fd;
    struct event *done_event;
    struct schema_directory directory;
    struct mailbox lookups; /* from the shards */
};

struct job {
    struct http_api_call call;
    struct list_link link;
    struct http_gateway *gateway;
    struct schema_lookup *lookup; /* null: it has an HTTP request */
    struct arena arena;
    pthread_t thread;
    bool has_thread;
    bool is_aside;
    bool waits_for_room; /* its response is not rejected because of other unsent ones */
    bool is_repeated;    /* its response found no room, so it runs again when there is some */
    enum http_shortcut shortcut;
    atomic_bool is_done;
    struct event *delay; /* null: none */
    uint64_t arrival_ms;
    uint64_t blocked_max_ms;
    struct memory_reservation memory;
    uint64_t waited_ms;     /* for that */
    uint64_t start_ms;      /* of its thread */
    struct login_term term; /* the HTTP thread's copy of the call's */
    struct body_reader body;
    struct outbox *_Atomic outbox; /* null: nothing was flushed */
};

static int connect_as(struct http_gateway *gateway, const struct principal *principal)
{
    struct broker *broker = gateway->broker;
    unsigned shard = atomic_fetch_add(&gateway->next_shard, 1) % (unsigned)broker->shard_count;
    return local_socket_open(&broker->shards[shard], &gateway->listener, principal);
}

static int connect_local(const struct http_api_call *call)
{
    return connect_as(call->gateway, &call->principal);
}

static int connect_as_service(const struct http_api_call *call)
{
    return connect_as(call->gateway, NULL);
}

static bool is_stopping(const struct http_gateway *gateway)
{
    return gateway->is_stopped ||
           (gateway->broker != NULL && atomic_load(&gateway->broker->stopping));
}

static bool is_crowded(const struct http_api_call *call)
{
    const struct http_gateway *gateway = call->gateway;
    return atomic_load(&gateway->is_crowded) ||
           service_memory_is_wanted(gateway->memory, gateway->kind);
}

static void set_aside(struct job *job)
{
    struct http_gateway *gateway = job->gateway;
    if (!job->is_aside && atomic_load(&gateway->aside) < HTTP_MAX_SET_ASIDE) {
        job->is_aside = job->memory.is_extra = true;
        atomic_fetch_add(&gateway->aside, 1);
        eventfd_write(gateway->done_fd, 1);
    }
}

static void step_aside(struct http_api_call *call)
{
    struct job *job = (struct job *)call;
    if (job->memory.bytes == 0) {
        set_aside(job);
    }
}

/* The waits of a request add up, so that it fails here while it still has time for its work. One
 * that tries again after that gets the whole time again. */
static bool reserve(struct http_api_call *call, size_t bytes)
{
    struct job *job = (struct job *)(call->outer != NULL ? call->outer : call);
    uint64_t start_ms = clock_monotonic_ms();
    uint64_t max_ms = job->call.body_length != 0 ? BODY_MEMORY_WAIT_MS : MEMORY_WAIT_MS;
    uint64_t wait_ms = max_ms - min_u64(job->waited_ms, max_ms);
    if (job->call.body_length != 0 && !job->is_aside &&
        !memory_reserve(&job->memory, bytes, QUICK_BODY_MS, &job->call.is_abandoned)) {
        set_aside(job);
    }
    bool is_reserved = memory_reserve(&job->memory, bytes, (int)wait_ms, &job->call.is_abandoned);
    job->waited_ms = is_reserved ? job->waited_ms + clock_monotonic_ms() - start_ms : 0;
    return is_reserved;
}

static void release(struct http_api_call *call)
{
    struct job *job = (struct job *)call;
    memory_release(&job->memory);
    job->waited_ms = 0;
}

static enum body_result read_body(struct http_api_call *call, struct buffer *body, size_t max_bytes,
                                  int wait_ms)
{
    struct job *job = (struct job *)call;
    if (clock_monotonic_ms() - job->start_ms >= QUICK_BODY_MS) {
        set_aside(job);
    }
    return body_read(&job->body, body, max_bytes, wait_ms);
}

static bool is_in_the_way(const struct http_api_call *call)
{
    const struct job *job = (const struct job *)call;
    const struct http_gateway *gateway = job->gateway;
    return atomic_load(&gateway->is_blocked) ||
           (!job->is_aside && atomic_load(&gateway->is_crowded)) ||
           (job->memory.bytes > 0 && service_memory_is_wanted(gateway->memory, gateway->kind));
}

static bool flush(struct http_api_call *call, int wait_ms)
{
    struct job *job = (struct job *)call;
    if (job->outbox == NULL) {
        job->outbox = outbox_new(job->gateway->unsent, call->content_type);
    }
    outbox_add(job->outbox, &call->response);
    eventfd_write(job->gateway->done_fd, 1);
    return outbox_await_room(job->outbox, wait_ms, &call->is_abandoned);
}

static bool has_too_much_unsent(const struct http_gateway *gateway)
{
    return gateway->unsent->used_bytes >= memory_pool_limit(gateway->unsent);
}

static bool has_room_for(const struct http_api_call *call, size_t bytes)
{
    return bytes < SMALL_RESPONSE_BYTES || !has_too_much_unsent(call->gateway);
}

static void *run_job(void *argument)
{
    struct job *job = argument;
    int done_fd = job->gateway->done_fd;
    job->gateway->api->handle(&job->call);
    memory_release(&job->memory);
    atomic_store(&job->is_done, true);
    eventfd_write(done_fd, 1);
    return NULL;
}

static void free_job(struct job *job)
{
    assert(!job->has_thread);
    list_remove(&job->link);
    if (job->lookup != NULL) {
        job->lookup->status = job->call.status != 0 ? job->call.status : HTTP_SERVUNAVAIL;
        shard_post(job->lookup->shard, &job->lookup->mail);
    }
    session_pool_put(job->gateway->sessions, &job->call.principal, job->call.session);
    body_reader_free(&job->body);
    buffer_free(&job->call.input);
    outbox_free(job->outbox);
    if (job->delay != NULL) {
        event_free(job->delay);
    }
    memory_pool_remove(job->gateway->unsent, job->call.response.length);
    buffer_free(&job->call.response);
    free(job->call.page.next_cursor);
    arena_free(&job->arena);
    free(job);
}

static void add_page_headers(struct job *job, struct evhttp_request *request)
{
    const struct http_page *page = &job->call.page;
    if (page->next_cursor == NULL || http_response_has_begun(request)) {
        return;
    }
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    const char *const names[] = {"Ottla-Remaining", "Ottla-Behind-Transaction", "Ottla-Undecoded"};
    const int64_t counts[] = {page->remaining, page->behind_transaction, page->undecoded};
    evhttp_remove_header(headers, "Ottla-Next-Cursor");
    evhttp_add_header(headers, "Ottla-Next-Cursor", page->next_cursor);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char text[sizeof "-9223372036854775808"];
        snprintf(text, sizeof text, "%" PRId64, counts[i]);
        evhttp_remove_header(headers, names[i]);
        evhttp_add_header(headers, names[i], text);
    }
}

static void send_result(struct job *job, struct evhttp_request *request)
{
    struct http_api_call *call = &job->call;
    if (call->allow != NULL) {
        evhttp_add_header(evhttp_request_get_output_headers(request), "Allow", call->allow);
    }
    if (call->status == HTTP_OK) {
        add_page_headers(job, request);
    } else if (call->page.next_cursor != NULL && http_response_has_begun(request)) {
        struct evhttp_connection *connection = evhttp_request_get_connection(request);
        shutdown(bufferevent_getfd(evhttp_connection_get_bufferevent(connection)), SHUT_RDWR);
    }
    http_response_add(evhttp_request_get_output_buffer(request), &call->response,
                      job->gateway->unsent);
    http_respond(request, call->status, call->content_type);
}

static void respond(struct job *job)
{
    struct evhttp_request *request = http_request_unpark(job->gateway->connections, job);
    if (request != NULL) {
        send_result(job, request);
    }
    free_job(job);
}

static void fail(struct job *job, int status, const char *reason)
{
    struct evhttp_request *request = http_request_unpark(job->gateway->connections, job);
    if (request != NULL) {
        http_respond_error(request, status, reason);
    }
    free_job(job);
}

static void reject(struct job *job, const char *reason)
{
    fail(job, HTTP_SERVUNAVAIL, reason);
}

/* The handler of a body bounds each of its waits, and has no other deadline. */
static void attend(struct job *job)
{
    struct evhttp_request *request = http_request_renew(job->gateway->connections, job);
    if (job->outbox != NULL) {
        if (request != NULL) {
            add_page_headers(job, request);
        }
        outbox_send(job->outbox, request);
    }
}

static bool is_logged_in(struct job *job)
{
    return job->call.holds_login(job->gateway->broker, job->call.principal.user, &job->term);
}

/* A write is not cancelled by its client, which may only have finished sending. */
static void check_abandoned(struct job *job)
{
    const struct http_gateway *gateway = job->gateway;
    if (is_stopping(gateway) || !is_logged_in(job) ||
        (strcmp(job->call.method, "GET") == 0 && job->lookup == NULL &&
         http_request_is_abandoned(gateway->connections, job))) {
        atomic_store(&job->call.is_abandoned, true);
    }
}

static bool start_thread(struct job *job)
{
    session_pool_lend(job->gateway->sessions, &job->call);
    job->start_ms = clock_monotonic_ms();
    check_abandoned(job);
    job->has_thread = thread_start(&job->thread, THREAD_STACK_BYTES, run_job, job);
    return job->has_thread;
}

/* A request gives way when it has waited long, or keeps new connections such as probes out. */
static bool must_give_way(const struct job *job)
{
    uint64_t waited_ms = clock_monotonic_ms() - job->arrival_ms;
    return waited_ms > (job->is_repeated ? REPEATED_MAX_MS : QUEUE_MAX_MS) ||
           (waited_ms > job->blocked_max_ms &&
            http_connections_blocked_ms(job->gateway->connections) > BLOCKED_MAX_MS);
}

static bool follows_pacer(const struct job *job)
{
    return job->shortcut == SHORTCUT_LATER && job->gateway->pacer != NULL &&
           clock_monotonic_ms() - job->arrival_ms < PACER_MAX_MS;
}

static bool take_shortcut(struct job *job)
{
    assert(job->shortcut != SHORTCUT_TAKEN && !job->has_thread);
    if (job->shortcut == SHORTCUT_LATER) {
        job->shortcut = job->gateway->api->try_shortcut(&job->call);
        memory_pool_add(job->gateway->unsent, job->call.response.length);
    }
    return job->shortcut == SHORTCUT_TAKEN;
}

/* Starts or rejects the waiting requests, as far as that is due. */
static void start_waiting(struct http_gateway *gateway)
{
    struct list_link *next;
    int kept = 0; /* the rest of a long queue is younger, so nothing is due there */
    for (struct list_link *at = list_first(&gateway->waiting);
         at != NULL && kept <= HTTP_MAX_CONNECTIONS; at = next) {
        struct job *job = container_of(at, struct job, link);
        next = list_next(&gateway->waiting, at);
        if (!is_stopping(gateway) && follows_pacer(job)) {
            continue;
        }
        bool lacks_room = job->is_repeated && has_too_much_unsent(gateway);
        if (job->lookup == NULL && !http_request_is_parked(gateway->connections, job)) {
            free_job(job);
        } else if (is_stopping(gateway)) {
            reject(job, "The node is stopping. The request was not run.");
        } else if (!is_logged_in(job)) {
            fail(job, HTTP_UNAUTHORIZED, "The login has ended. The request was not run.");
        } else if (!lacks_room && take_shortcut(job)) {
            respond(job);
        } else if (!lacks_room && gateway->running - gateway->aside < THREADS_MAX &&
                   start_thread(job)) {
            gateway->pacer = job->shortcut == SHORTCUT_LATER ? job : gateway->pacer;
            list_remove(at);
            list_push_back(&gateway->started, at);
            gateway->running++;
        } else if (!lacks_room && gateway->running == 0) {
            reject(job, "The node cannot start another thread.");
        } else if (must_give_way(job)) {
            reject(job, "The node is busy. The request was not run.");
        } else {
            kept += !lacks_room;
        }
    }
    atomic_store(&gateway->is_crowded, !list_is_empty(&gateway->waiting));
    bool has_jobs = gateway->running > 0 || !list_is_empty(&gateway->waiting);
    if (has_jobs && !evtimer_pending(gateway->watch, NULL)) {
        evtimer_add(gateway->watch, &(struct timeval){.tv_usec = WATCH_US});
    }
}

static void watch(evutil_socket_t fd, short what, void *argument)
{
    struct http_gateway *gateway = argument;
    bool is_due = ++gateway->watch_count % WATCHES_PER_RENEWAL == 0;
    (void)fd;
    (void)what;
    for (struct list_link *at = list_first(&gateway->started); at != NULL;
         at = list_next(&gateway->started, at)) {
        struct job *job = container_of(at, struct job, link);
        check_abandoned(job);
        if ((job->call.body_length != 0 || job->outbox != NULL) &&
            (is_due || (job->outbox != NULL && outbox_is_busy(job->outbox)))) {
            attend(job);
        }
    }
    atomic_store(&gateway->is_blocked,
                 http_connections_blocked_ms(gateway->connections) > BLOCKED_MAX_MS);
    start_waiting(gateway);
}

static void join(struct job *job)
{
    assert(job->has_thread && job->gateway->running > 0);
    pthread_join(job->thread, NULL);
    job->has_thread = false;
    job->gateway->running--;
    job->gateway->aside -= job->is_aside;
    job->is_aside = job->memory.is_extra = false;
    job->gateway->pacer = job->gateway->pacer != job ? job->gateway->pacer : NULL;
}

static void delay_over(evutil_socket_t fd, short what, void *job)
{
    (void)fd;
    (void)what;
    respond(job);
}

/* Only for a GET, which changes nothing. */
static void repeat_later(struct job *job)
{
    buffer_free(&job->call.response);
    atomic_store(&job->is_done, false);
    job->is_repeated = true;
    list_remove(&job->link);
    list_push_back(&job->gateway->waiting, &job->link);
}

/* A Kafka client is muted for its throttle time. Here the response waits for it. */
static void finish(struct job *job)
{
    struct http_gateway *gateway = job->gateway;
    const struct http_api_call *call = &job->call;
    join(job);
    if (call->body_length != 0 || job->outbox != NULL) {
        attend(job);
    }
    if (call->body_length != 0) {
        http_request_return_body(gateway->connections, job, &job->body);
    }
    session_pool_note(gateway->sessions, &job->call);
    int32_t delay_ms = call->delay_ms < DELAY_MAX_MS ? call->delay_ms : DELAY_MAX_MS;
    bool has_room = has_room_for(call, call->response.length) || call->is_final ||
                    job->outbox != NULL || strcmp(call->method, "GET") != 0;
    if (!has_room && job->waits_for_room && !is_stopping(gateway)) {
        repeat_later(job);
        return;
    }
    memory_pool_add(gateway->unsent, call->response.length);
    if (!has_room) {
        reject(job, "Other clients have not read their responses yet.");
        return;
    }
    if (delay_ms <= 0 || gateway->is_stopped ||
        !http_request_is_parked(gateway->connections, job)) {
        respond(job);
        return;
    }
    const struct timeval wait = {delay_ms / 1000, delay_ms % 1000 * 1000L};
    job->delay = evtimer_new(job->gateway->base, delay_over, job);
    evtimer_add(job->delay, &wait);
}

static void take_lookups(struct http_gateway *gateway);

static void jobs_done(evutil_socket_t fd, short what, void *argument)
{
    struct http_gateway *gateway = argument;
    eventfd_t count;
    struct list_link *next;
    (void)what;
    eventfd_read(fd, &count);
    take_lookups(gateway);
    for (struct list_link *at = list_first(&gateway->started); at != NULL; at = next) {
        struct job *job = container_of(at, struct job, link);
        next = list_next(&gateway->started, at);
        if (job->has_thread && atomic_load(&job->is_done)) {
            finish(job);
        } else if (!job->has_thread && !http_request_is_parked(gateway->connections, job)) {
            free_job(job);
        } else if (job->outbox != NULL && outbox_is_busy(job->outbox)) {
            attend(job);
        }
    }
    start_waiting(gateway);
}

static enum memory_service memory_service_of(enum http_service kind)
{
    static const enum memory_service services[] = {[HTTP_SERVICE_API] = MEMORY_HTTP_API,
                                                   [HTTP_SERVICE_REGISTRY] = MEMORY_REGISTRY,
                                                   [HTTP_SERVICE_PROXY] = MEMORY_REST_PROXY};
    assert(kind < HTTP_SERVICE_NONE);
    return services[kind];
}

struct memory_pool *http_gateway_bodies(struct service_memory *memory, enum http_service kind)
{
    return kind != HTTP_SERVICE_NONE
               ? service_memory_pool(memory, memory_service_of(kind), MEMORY_INPUT)
               : NULL;
}

struct http_gateway *http_gateway_new(struct broker *broker, struct event_base *base,
                                      struct http_connections *connections,
                                      const struct http_api *api, void *service,
                                      struct service_memory *memory, enum http_service kind)
{
    struct http_gateway *gateway = memory_new_zero(1, sizeof *gateway);
    *gateway =
        (struct http_gateway){broker, base, connections, api, session_pool_new(base, api), service};
    if (api->reads_bodies) {
        http_connections_defer_bodies(connections);
    }
    if (api->idle_ms != NULL) {
        http_connections_set_idle(connections, api->idle_ms(service));
    }
    gateway->memory = memory;
    gateway->kind = memory_service_of(kind);
    gateway->unsent = service_memory_pool(memory, gateway->kind, MEMORY_OUTPUT);
    gateway->watch = evtimer_new(base, watch, gateway);
    list_init(&gateway->waiting);
    list_init(&gateway->started);
    gateway->done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    gateway->interrupt_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (gateway->done_fd < 0 || gateway->interrupt_fd < 0) {
        http_gateway_free(gateway);
        return NULL;
    }
    gateway->done_event =
        event_new(base, gateway->done_fd, EV_READ | EV_PERSIST, jobs_done, gateway);
    event_add(gateway->done_event, NULL);
    return gateway;
}

/* Other nodes are reached on the inter-broker listener. Ports are known once the node serves. */
static bool choose_listener(struct http_gateway *gateway)
{
    const struct broker *broker = gateway->broker;
    struct listener *chosen = &gateway->listener;
    if (local_socket_listener(broker, chosen)) {
        gateway->host = view_copy_text(chosen->advertised_host);
        gateway->dial = broker->in_cluster
                            ? node_security_dial(broker->security, chosen->name, chosen->protocol)
                            : NULL;
    }
    return gateway->host != NULL;
}

static const char *method_of(struct evhttp_request *request)
{
    switch (evhttp_request_get_command(request)) {
    case EVHTTP_REQ_GET:
    case EVHTTP_REQ_HEAD:
        return "GET";
    case EVHTTP_REQ_POST:
        return "POST";
    case EVHTTP_REQ_PUT:
        return "PUT";
    case EVHTTP_REQ_PATCH:
        return "PATCH";
    case EVHTTP_REQ_DELETE:
        return "DELETE";
    default:
        return "";
    }
}

static const char *header_of(struct job *job, struct evhttp_request *request, const char *name)
{
    const char *value = evhttp_find_header(evhttp_request_get_input_headers(request), name);
    return (const char *)arena_format(&job->arena, "%s", value != NULL ? value : "").data;
}

static struct http_api_call derive(struct http_api_call *outer);

static struct http_api_call new_call(struct http_gateway *gateway)
{
    struct memory_pool *large = service_memory_pool(gateway->memory, gateway->kind, MEMORY_LARGE);
    struct http_api_call call = {.arrival_ns = clock_monotonic_ns(),
                                 .is_crowded = is_crowded,
                                 .reserve = reserve,
                                 .release = release,
                                 .read_body = read_body,
                                 .is_in_the_way = is_in_the_way,
                                 .flush = flush,
                                 .step_aside = step_aside,
                                 .has_room = has_room_for,
                                 .max_memory_bytes = large->max_bytes,
                                 .host = gateway->host,
                                 .port = gateway->listener.advertised_port != 0
                                             ? gateway->listener.advertised_port
                                             : gateway->listener.port,
                                 .derive = derive,
                                 .service = gateway->service,
                                 .connect_as_service = connect_as_service,
                                 .connect_local = connect_local,
                                 .connect_user = connect_as,
                                 .gateway = gateway,
                                 .dial = gateway->dial,
                                 .interrupt_fd = gateway->interrupt_fd};
    node_calls_attach(&call, gateway->broker);
    return call;
}

static struct http_api_call derive(struct http_api_call *outer)
{
    struct http_api_call call = new_call(outer->gateway);
    call.outer = outer;
    call.principal = outer->principal;
    call.body_type = call.accepted_type = "";
    return call;
}

static struct job *add_job(struct http_gateway *gateway)
{
    struct job *job = memory_new_zero(1, sizeof *job);
    job->gateway = gateway;
    job->arrival_ms = clock_monotonic_ms();
    job->blocked_max_ms = REGISTRY_BLOCKED_MAX_MS;
    job->call = new_call(gateway);
    job->body.fd = -1;
    job->memory = (struct memory_reservation){gateway->memory, gateway->kind};
    arena_init(&job->arena, SIZE_MAX / 2);
    list_push_back(&gateway->waiting, &job->link);
    return job;
}

static void fill_call(struct job *job, struct evhttp_request *request,
                      const struct principal *principal)
{
    struct http_api_call *call = &job->call;
    const char *query = evhttp_uri_get_query(evhttp_request_get_evhttp_uri(request));
    struct evbuffer *input = evhttp_request_get_input_buffer(request);
    size_t length = evbuffer_get_length(input);
    uint8_t *body = arena_require(&job->arena, length + 1, 1);
    evbuffer_remove(input, body, length);
    call->method = method_of(request);
    call->path = (const char *)arena_format(&job->arena, "%s", http_service_path(request)).data;
    call->query = (const char *)arena_format(&job->arena, "%s", query != NULL ? query : "").data;
    call->is_plain_java =
        view_starts_with(view_text(header_of(job, request, "User-Agent")), VIEW_LITERAL("Java/")) &&
        *header_of(job, request, "Confluent-Accept-Unknown-Properties") == 0;
    call->body = (struct view){body, length};
    call->body_type = header_of(job, request, "Content-Type");
    call->accepted_type = header_of(job, request, "Accept");
    bool has_tls = http_request_origin(job->gateway->connections, request).tls != NULL;
    call->origin = (const char *)arena_format(&job->arena, "%s://%s", has_tls ? "https" : "http",
                                              header_of(job, request, "Host"))
                       .data;
    call->http_port = http_connections_port(job->gateway->connections);
    call->is_for_redpanda = http_is_for_redpanda(request);
    call->is_head = evhttp_request_get_command(request) == EVHTTP_REQ_HEAD;
    call->principal = principal_copy(&job->arena, principal);
    job->term = principal->term;
}

static void take_lookups(struct http_gateway *gateway)
{
    for (struct mail *mail = mailbox_drain(&gateway->lookups), *next; mail != NULL; mail = next) {
        bool has_listener = gateway->host != NULL || choose_listener(gateway);
        struct job *job = add_job(gateway);
        next = mail->next;
        job->lookup = container_of(mail, struct schema_lookup, mail);
        job->call.is_from_node = true;
        job->call.method = "GET";
        job->call.path = job->lookup->path;
        job->call.query = "";
        job->call.principal =
            (struct principal){VIEW_LITERAL("ottla"), VIEW_LITERAL("127.0.0.1:0")};
        if (!has_listener) {
            free_job(job);
        }
    }
}

static void ask(void *context, struct schema_lookup *lookup)
{
    struct http_gateway *gateway = context;
    mailbox_push(&gateway->lookups, &lookup->mail);
    eventfd_write(gateway->done_fd, 1);
}

const struct schema_directory *http_gateway_directory(struct http_gateway *gateway)
{
    assert(gateway->broker != NULL);
    gateway->directory = (struct schema_directory){ask, gateway};
    return &gateway->directory;
}

void http_gateway_request(struct http_gateway *gateway, struct evhttp_request *request,
                          const struct principal *principal)
{
    struct broker *broker = gateway->broker;
    if (is_stopping(gateway) || (broker != NULL && !atomic_load(&broker->serving))) {
        http_respond_error(request, HTTP_SERVUNAVAIL, "The node is starting or stopping.");
        return;
    }
    if (broker != NULL &&
        acceptor_bans(broker, http_request_origin(gateway->connections, request).address)) {
        http_respond_error(request, HTTP_FORBIDDEN,
                           "max.connections.per.ip is 0 for this address.");
        return;
    }
    if (broker != NULL && gateway->host == NULL && !choose_listener(gateway)) {
        http_respond_error(request, HTTP_SERVUNAVAIL, "The node advertises no listener.");
        return;
    }
    struct job *job = add_job(gateway);
    bool is_for_application = http_service_of(request) != HTTP_SERVICE_API;
    job->blocked_max_ms = is_for_application ? REGISTRY_BLOCKED_MAX_MS : BLOCKED_MAX_MS;
    job->waits_for_room = is_for_application;
    http_request_set_aside(gateway->connections, request, is_for_application);
    fill_call(job, request, principal);
    http_request_park(gateway->connections, request, job);
    http_request_lend_body(gateway->connections, request, &job->body);
    job->call.body_length = job->body.length;
    job->body.has_ended = job->body.length == 0;
    job->shortcut = gateway->api->try_shortcut != NULL ? SHORTCUT_LATER : SHORTCUT_NONE;
    if (take_shortcut(job)) {
        respond(job);
    }
    start_waiting(gateway);
}

void http_gateway_stop(struct http_gateway *gateway)
{
    gateway->is_stopped = true;
    eventfd_write(gateway->interrupt_fd, 1);
    watch(-1, 0, gateway);
    struct list_link *next;
    for (struct list_link *at = list_first(&gateway->started); at != NULL; at = next) {
        struct job *job = container_of(at, struct job, link);
        next = list_next(&gateway->started, at);
        (job->has_thread ? finish : respond)(job);
    }
    session_pool_free(gateway->sessions);
    gateway->sessions = NULL;
}

void http_gateway_free(struct http_gateway *gateway)
{
    if (gateway == NULL) {
        return;
    }
    assert(gateway->running == 0);
    for (struct mail *mail = mailbox_drain(&gateway->lookups), *next; mail != NULL; mail = next) {
        next = mail->next;
        free(container_of(mail, struct schema_lookup, mail)); /* its shard has cancelled it */
    }
    if (gateway->done_event != NULL) {
        event_free(gateway->done_event);
    }
    const int fds[] = {gateway->done_fd, gateway->interrupt_fd};
    for (size_t i = 0; i < 2; i++) {
        if (fds[i] >= 0) {
            close(fds[i]);
        }
    }
    session_pool_free(gateway->sessions);
    event_free(gateway->watch);
    free(gateway->host);
    free(gateway);
}
