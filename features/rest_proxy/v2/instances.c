/* An idle instance has no thread and no records. Once a second the keeper thread queues all of
 * them. A worker may block in a rebalance that waits for other instances, so the keeper starts
 * further workers for as long as the queue is not empty. */
#include "features/rest_proxy/v2/instances.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/list_each.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/service_memory.h"
#include "io/threads.h"

enum { TICK_MS = 1000, WORKER_DELAY_MS = 10, WORKERS_MAX = 1024, STACK_BYTES = 1024 * 1024 };
enum { JOIN_MS = 10000, VISIT_MS = 5000, CLOSE_MS = 3000, TAKE_MS = 35000, REQUEST_MS = 45000 };
enum { FETCH_IDLE_MS = 5000, BACKOFF_MS = 100, FILES_PART = 16 };
enum { MIN_INSTANCE_BYTES = 48 * 1024 }; /* covers ordinary growth, and the broker's connections */
enum { GROWTH_PART = 8 };                /* of the table is left to the instances that exist */

struct worker {
    struct list_link link;
    pthread_t thread;
};

struct rest_instances {
    const struct rest_settings *settings;
    struct memory_pool *memory; /* changes under the lock */
    size_t max_count;
    int stop_fd; /* -1 until the keeper runs */
    pthread_t keeper;
    struct list workers; /* these two are the keeper's */
    int worker_count;

    pthread_mutex_t lock;
    pthread_cond_t released;
    struct rest_instance *by_key;
    struct list due;
};

struct rest_instances *rest_instances_new(const struct rest_settings *settings,
                                          struct service_memory *memory)
{
    struct rest_instances *table = memory_new(sizeof *table);
    struct rlimit files = {0};
    (void)getrlimit(RLIMIT_NOFILE, &files);
    struct memory_pool *pool = service_memory_pool(memory, MEMORY_REST_PROXY, MEMORY_CLIENTS);
    *table = (struct rest_instances){settings, pool, files.rlim_cur / FILES_PART, -1};
    list_init(&table->workers);
    list_init(&table->due);
    pthread_mutex_init(&table->lock, NULL);
    pthread_cond_init(&table->released, NULL);
    return table;
}

static void open_consumer(struct rest_instance *instance)
{
    assignment_init(&instance->manual);
    instance->subscription =
        (struct subscription){.partition = -1, .offset = -1, .manual = &instance->manual};
    instance->consumer =
        consumer_new(instance->session->client, &instance->settings, &instance->subscription);
    instance->is_active = instance->awaits_commit = false;
}

static void close_consumer(struct rest_instance *instance)
{
    if (!consumer_close(instance->consumer, rest_session_is_logged_in(instance->session))) {
        log_info("rest", "The last commit of a consumer instance of the group %s has failed: %s",
                 instance->settings.group_id, client_failure(instance->session->client).message);
    }
    arena_free(&instance->manual.arena);
}

void rest_instance_unsubscribe(struct rest_instance *instance)
{
    close_consumer(instance);
    open_consumer(instance);
}

/* False if the instance has grown beyond the table's max. Other services do not lower that. */
static bool account(struct rest_instances *table, struct rest_instance *instance)
{
    /* An arena's chunks have up to twice the bytes that are used. */
    size_t bytes = client_trim(instance->session->client) + instance->session->groups.capacity +
                   2 * (consumer_memory_bytes(instance->consumer) +
                        instance->manual.arena.used_bytes + instance->session->arena.used_bytes);
    bytes = bytes > MIN_INSTANCE_BYTES ? bytes : MIN_INSTANCE_BYTES;
    pthread_mutex_lock(&table->lock);
    bool fits = table->memory->used_bytes - instance->bytes + bytes <= table->memory->max_bytes;
    if (fits) {
        memory_pool_charge(table->memory, &instance->bytes, bytes);
    }
    pthread_mutex_unlock(&table->lock);
    return fits;
}

static void release(struct rest_instances *table, struct rest_instance *instance, bool was_used)
{
    bool is_closed = instance->is_closed;
    instance->session->exchange = NULL;
    if (is_closed) {
        close_consumer(instance);
    } else {
        fetcher_drop_records(consumer_fetcher(instance->consumer));
        client_trim(instance->session->client);
    }
    rest_session_detach(instance->session);
    pthread_mutex_lock(&table->lock);
    instance->is_busy = false;
    instance->used_ms = was_used ? clock_monotonic_ms() : instance->used_ms;
    if (is_closed) {
        assert(table->by_key != NULL);
        HASH_DEL(table->by_key, instance); // NOLINT(clang-analyzer-unix.Malloc): uthash's list
        memory_pool_remove(table->memory, instance->bytes);
    }
    pthread_cond_broadcast(&table->released);
    pthread_mutex_unlock(&table->lock);
    if (is_closed) {
        rest_session_free(instance->session);
        free(instance);
    }
}

/* The keeper ---------------------------------------------------------------------------------- */

static void visit(struct rest_instances *table, struct rest_instance *instance)
{
    struct client *client = instance->session->client;
    uint64_t now_ms = clock_monotonic_ms();
    client_settings(client)->interrupt_fd = table->stop_fd;
    client_settings(client)->end_ms = now_ms + VISIT_MS;
    instance->is_closed =
        now_ms - instance->used_ms >= (uint64_t)table->settings->instance_timeout_ms;
    if (now_ms - instance->used_ms >= FETCH_IDLE_MS) {
        fetcher_disconnect(consumer_fetcher(instance->consumer));
    }
    /* Without heartbeats it loses its partitions, and rejoins at a read with a new login. */
    if (instance->is_closed || !instance->is_active ||
        !rest_session_is_logged_in(instance->session)) {
        return;
    }
    if (instance->awaits_commit) {
        consumer_keep_alive(instance->consumer, now_ms + VISIT_MS);
        return;
    }
    /* The next read meets a final failure again, and reports it. */
    instance->is_active = consumer_maintain(instance->consumer, now_ms + VISIT_MS) ||
                          kafka_error_is_retriable(client_failure(client).code);
    if (!account(table, instance)) {
        const struct view group = view_text(instance->settings.group_id);
        problem_note(
            PROBLEM_MEMORY_REST, ABOUT(.subject = group, .group = group),
            "Closing a consumer instance of the group %s: the REST Proxy has no memory for "
            "its partitions.",
            instance->settings.group_id);
        instance->is_closed = true;
    }
}

static void *work(void *argument)
{
    struct rest_instances *table = argument;
    pthread_mutex_lock(&table->lock);
    for (struct list_link *link; (link = list_pop_front(&table->due)) != NULL;) {
        struct rest_instance *instance = container_of(link, struct rest_instance, due_link);
        assert(!instance->is_busy);
        instance->is_busy = true;
        pthread_mutex_unlock(&table->lock);
        visit(table, instance);
        release(table, instance, false);
        pthread_mutex_lock(&table->lock);
    }
    pthread_mutex_unlock(&table->lock);
    return NULL;
}

static void join_workers(struct rest_instances *table, int (*join)(pthread_t, void **))
{
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): a worker is unlinked before it is freed */
    LIST_EACH(struct worker, worker, &table->workers, link) {
        if (join(worker->thread, NULL) == 0) {
            list_remove(&worker->link);
            table->worker_count--;
            free(worker);
        }
    }
}

/* Returns whether any instance is in the queue. */
static bool update_queue(struct rest_instances *table, bool is_tick)
{
    pthread_mutex_lock(&table->lock);
    for (struct rest_instance *at = table->by_key; is_tick && at != NULL; at = at->hh.next) {
        if (!at->is_busy && !list_contains(&at->due_link)) {
            list_push_back(&table->due, &at->due_link);
        }
    }
    bool has_work = !list_is_empty(&table->due);
    pthread_mutex_unlock(&table->lock);
    return has_work;
}

static void *keep(void *argument)
{
    struct rest_instances *table = argument;
    int32_t interval_ms = table->settings->consumer.heartbeat_interval_ms;
    uint64_t tick_ms = 0;
    int wait_ms = 0;
    pthread_setname_np(pthread_self(), "rest-keeper");
    while (poll(&(struct pollfd){table->stop_fd, POLLIN}, 1, wait_ms) <= 0) {
        uint64_t now_ms = clock_monotonic_ms();
        bool has_work = update_queue(table, now_ms >= tick_ms);
        pthread_t thread;
        if (now_ms >= tick_ms) {
            tick_ms = now_ms + (uint64_t)(interval_ms < TICK_MS ? interval_ms : TICK_MS);
        }
        join_workers(table, pthread_tryjoin_np);
        if (has_work && table->worker_count < WORKERS_MAX &&
            thread_start(&thread, STACK_BYTES, work, table)) {
            struct worker *worker = memory_new_zero(1, sizeof *worker);
            worker->thread = thread;
            list_push_back(&table->workers, &worker->link);
            table->worker_count++;
        }
        wait_ms = has_work ? WORKER_DELAY_MS : (int)(tick_ms - now_ms);
    }
    join_workers(table, pthread_join);
    return NULL;
}

static bool start_keeper(struct rest_instances *table)
{
    if (table->stop_fd < 0) {
        table->stop_fd = eventfd(0, EFD_CLOEXEC);
        if (table->stop_fd >= 0 && !thread_start(&table->keeper, STACK_BYTES, keep, table)) {
            close(table->stop_fd);
            table->stop_fd = -1;
        }
    }
    return table->stop_fd >= 0;
}

void rest_instances_free(struct rest_instances *table)
{
    if (table->stop_fd >= 0) {
        eventfd_write(table->stop_fd, 1);
        pthread_join(table->keeper, NULL);
        uint64_t end_ms = clock_monotonic_ms() + CLOSE_MS;
        for (struct rest_instance *at = table->by_key, *next; at != NULL; at = next) {
            struct client_config *config = client_settings(at->session->client);
            next = at->hh.next;
            config->end_ms = end_ms;
            config->interrupt_fd = clock_monotonic_ms() < end_ms ? -1 : table->stop_fd;
            at->is_closed = true;
            release(table, at, false);
        }
        close(table->stop_fd);
    }
    assert(table->memory->used_bytes == 0);
    pthread_cond_destroy(&table->released);
    pthread_mutex_destroy(&table->lock);
    free(table);
}

/* Requests ------------------------------------------------------------------------------------ */

static struct view key_of(struct rest_exchange *exchange)
{
    struct sink key = {exchange->task};
    struct view user = exchange->call->principal.user;
    sink_bytes(&key, exchange->parts[PART_GROUP], strlen(exchange->parts[PART_GROUP]) + 1);
    sink_bytes(&key, exchange->parts[PART_NAME], strlen(exchange->parts[PART_NAME]) + 1);
    sink_bytes(&key, user.data, user.length);
    return sink_view(&key);
}

static struct rest_instance *find(const struct rest_instances *table, struct view key)
{
    struct rest_instance *instance;
    HASH_FIND(hh, table->by_key, key.data, key.length, instance);
    return instance;
}

void rest_instance_create(struct rest_exchange *exchange, const struct consumer_settings *settings,
                          struct read_limits limits)
{
    struct rest_instances *table = exchange->proxy->instances;
    struct view key = key_of(exchange);
    pthread_mutex_lock(&table->lock);
    unsigned count = HASH_COUNT(table->by_key);
    bool is_taken = find(table, key) != NULL;
    size_t limit = memory_pool_limit(table->memory);
    bool has_room = count < table->max_count &&
                    table->memory->used_bytes + MIN_INSTANCE_BYTES <= limit - limit / GROWTH_PART &&
                    start_keeper(table);
    if (!is_taken && has_room) {
        struct rest_instance *instance = memory_new(sizeof *instance);
        *instance = (struct rest_instance){
            rest_session_new(exchange), NULL, *settings, limits, .used_ms = clock_monotonic_ms(),
            .bytes = MIN_INSTANCE_BYTES};
        key = arena_copy(&instance->session->arena, key);
        instance->settings.group_id = (const char *)key.data;
        client_settings(instance->session->client)->backoff_ms = BACKOFF_MS;
        open_consumer(instance);
        HASH_ADD_KEYPTR(hh, table->by_key, key.data, key.length, instance);
        memory_pool_add(table->memory, instance->bytes);
    }
    pthread_mutex_unlock(&table->lock);
    if (is_taken) {
        task_fail(exchange->task, REST_NAME_TAKEN,
                  "A consumer instance with this name already exists in the group.");
    }
    if (!has_room) {
        task_fail(exchange->task, REST_TOO_MANY,
                  "The proxy has %u consumer instances, and no memory, file descriptors or threads "
                  "for more. Delete those that are not used.",
                  count);
    }
}

struct rest_instance *rest_instance_take(struct rest_exchange *exchange, bool interrupts_read)
{
    struct rest_instances *table = exchange->proxy->instances;
    struct http_api_call *call = exchange->call;
    struct view key = key_of(exchange);
    uint64_t arrival_ms = call->arrival_ns / 1000000;
    struct rest_instance *instance;
    assert(exchange->instance == NULL);
    call->step_aside(call);
    pthread_mutex_lock(&table->lock);
    while ((instance = find(table, key)) != NULL && instance->is_busy &&
           clock_monotonic_ms() < arrival_ms + TAKE_MS && !atomic_load(&call->is_abandoned)) {
        struct timespec wake;
        clock_gettime(CLOCK_MONOTONIC, &wake);
        wake.tv_sec++;
        atomic_store(&instance->is_wanted, atomic_load(&instance->is_wanted) || interrupts_read);
        pthread_cond_clockwait(&table->released, &table->lock, CLOCK_MONOTONIC, &wake);
    }
    if (instance != NULL && !instance->is_busy) {
        instance->is_busy = true;
        atomic_store(&instance->is_wanted, false);
        list_unlink(&instance->due_link);
        exchange->instance = instance;
    }
    pthread_mutex_unlock(&table->lock);
    if (instance == NULL) {
        task_fail(exchange->task, REST_NO_INSTANCE, "Consumer instance not found.");
    }
    if (exchange->instance == NULL) {
        task_fail(exchange->task, REST_BUSY, "Other requests are using the consumer instance.");
    }
    exchange->end_ms = arrival_ms + REQUEST_MS;
    rest_session_attach(instance->session, exchange);
    return instance;
}

void rest_instance_release(struct rest_exchange *exchange)
{
    if (exchange->instance != NULL) {
        release(exchange->proxy->instances, exchange->instance, true);
        exchange->instance = NULL;
    }
}

void rest_instance_account(struct rest_exchange *exchange)
{
    if (!account(exchange->proxy->instances, exchange->instance)) {
        exchange->instance->is_closed = true;
        task_fail(exchange->task, REST_TOO_MANY,
                  "The proxy has no memory for the partitions of this consumer instance, and has "
                  "deleted it.");
    }
}

bool rest_instance_activate(struct rest_exchange *exchange)
{
    struct rest_instance *instance = exchange->instance;
    uint64_t deadline = clock_monotonic_ms() + JOIN_MS;
    if (instance->subscription.manual != NULL && instance->manual.count == 0) {
        task_fail(exchange->task, REST_ILLEGAL_STATE,
                  "The consumer instance has no subscription and no assignment.");
    }
    instance->is_active = true;
    instance->awaits_commit = false;
    bool is_ready = consumer_maintain(instance->consumer,
                                      deadline < exchange->end_ms ? deadline : exchange->end_ms);
    rest_instance_account(exchange);
    return is_ready;
}
