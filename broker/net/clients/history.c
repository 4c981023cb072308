/* Closed connections are kept in three queues, so that neither health checks nor a client that
 * fails in a loop push out the producers. */
#include "broker/net/clients/history.h"

#include <stdlib.h>
#include <string.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "broker/net/clients/failures.h"
#include "broker/net/clients/rates.h"
#include "broker/net/connection.h"
#include "broker/net/probation.h"
#include "io/clock.h"

#define CLOSED_BY_CLIENT "the client closed it"

enum { KEPT_ON_NODE = 256, MIN_KEPT_ON_SHARD = 16 }; /* in each queue */
enum { LATE_REQUEST_MS = 1000 };
enum queue { QUEUE_PRODUCERS, QUEUE_FAILED, QUEUE_OTHERS, QUEUES };

struct closed_client {
    struct list_link link;
    struct client_entry entry;
    struct client_activity activity;
    uint8_t texts[];
};

struct client_history {
    struct list queues[QUEUES]; /* oldest first */
    int counts[QUEUES];
};

/* The connections of the HTTP API matter only as producers. */
static bool is_listed(const struct connection *connection)
{
    return connection->peer == NULL && !connection->is_service &&
           (!connection_is_internal(connection) || connection->activity.has_produced);
}

static struct client_entry entry_of(const struct connection *connection)
{
    const char *user = connection->principal != NULL ? connection->principal : "ANONYMOUS";
    return (struct client_entry){
        .listener =
            connection_is_internal(connection) ? VIEW_LITERAL("HTTP") : connection->listener->name,
        .address = view_text(connection->address),
        .user = {(const uint8_t *)user, strnlen(user, CLIENT_MAX_NAME_BYTES)},
        .software_name = view_text(connection->software_name),
        .software_version = view_text(connection->software_version),
        .close_reason = view_text(connection->close_reason),
        .activity = &connection->activity,
        .sent_bytes = connection->sent_bytes,
        .active_ms = connection->active_ms,
        .closed_ms = connection->closed ? clock_wall_ms() : -1};
}

/* Null for a port probe, which is not kept. */
static const char *implied_reason(const struct connection *connection)
{
    if (connection->probation != NULL && connection->probation->is_over_limit) {
        return "a connection limit was reached";
    }
    if (connection->has_unreadable) {
        return "a log file could not be read";
    }
    if (connection->closing_after_answers) {
        return "the broker closed it after an error";
    }
    if (connection->closing_when_idle) {
        return "the broker is shutting down";
    }
    return connection->activity.requests + connection->request_count > 0 ? CLOSED_BY_CLIENT : NULL;
}

void client_history_closing(struct connection *connection, const char *reason)
{
    if (reason != NULL && unauthenticated_is_pending(&connection->unauthenticated)) {
        client_failed_login(connection->listener->name, view_text(connection->address), VIEW_NULL,
                            reason);
    }
    reason = reason != NULL ? reason : implied_reason(connection);
    connection->close_reason = reason != NULL ? memory_copy_text(reason) : NULL;
}

static struct closed_client *closed_client_new(struct connection *connection)
{
    struct client_entry entry = entry_of(connection);
    struct view *texts[] = {
        &entry.listener,         &entry.address,      &entry.user, &entry.software_name,
        &entry.software_version, &entry.close_reason, NULL};
    size_t bytes = 0;
    for (struct view **text = texts; *text != NULL; text++) {
        bytes += (*text)->length;
    }
    struct closed_client *closed = memory_new_zero(1, sizeof *closed + bytes);
    uint8_t *next = closed->texts;
    for (struct view **text = texts; *text != NULL; text++) {
        (*text)->data = memcpy(next, (*text)->data, (*text)->length);
        next += (*text)->length;
    }
    closed->activity = connection->activity;
    connection->activity = (struct client_activity){0};
    closed->entry = entry;
    closed->entry.activity = &closed->activity;
    return closed;
}

static void drop_oldest(struct client_history *history, enum queue queue)
{
    struct closed_client *closed =
        container_of(list_pop_front(&history->queues[queue]), struct closed_client, link);
    history->counts[queue]--;
    client_activity_free(&closed->activity);
    memory_free(closed);
}

static void keep(struct connection *connection)
{
    struct connections *connections = connection->shard->connections;
    if (connections->history == NULL) {
        connections->history = memory_new_zero(1, sizeof *connections->history);
        for (int i = 0; i < QUEUES; i++) {
            list_init(&connections->history->queues[i]);
        }
    }
    struct client_history *history = connections->history;
    bool has_failed = connection->activity.last_error != 0 ||
                      strcmp(connection->close_reason, CLOSED_BY_CLIENT) != 0;
    enum queue queue = connection->activity.has_produced ? QUEUE_PRODUCERS
                       : has_failed                      ? QUEUE_FAILED
                                                         : QUEUE_OTHERS;
    list_push_back(&history->queues[queue], &closed_client_new(connection)->link);
    int count = ++history->counts[queue];
    if (count > MIN_KEPT_ON_SHARD &&
        count > KEPT_ON_NODE / connection->shard->broker->shard_count) {
        drop_oldest(history, queue);
    }
}

/* One that has yet to log in is counted later, for its user. */
static void count_rates(struct connection *connection)
{
    bool awaits_login = !connection->closed && list_contains(&connection->unauthenticated.link);
    if (is_listed(connection) && connection->activity.requests > 0 && !awaits_login) {
        const struct client_entry entry = entry_of(connection);
        client_rates_add(connection->shard->broker->client_rates, &entry,
                         connection->activity.counted);
    }
}

void client_history_note_wait(const struct connection *connection)
{
    if (is_listed(connection)) {
        const struct client_entry entry = entry_of(connection);
        client_rates_note_wait(connection->shard->broker->client_rates, &entry);
    }
}

/* A request without a response ends after its connection's last activity. */
void client_history_count(struct shard *shard)
{
    struct connections *connections = shard->connections;
    for (struct list_link *at = connections->all.head.previous; at != &connections->all.head;
         at = at->previous) {
        struct connection *connection = container_of(at, struct connection, link);
        if (connection->active_ms + LATE_REQUEST_MS < connections->counted_ms) {
            break;
        }
        if (!connection->closed) {
            count_rates(connection);
        }
    }
    connections->counted_ms = clock_monotonic_ms();
}

void client_history_add(struct connection *connection)
{
    count_rates(connection);
    if (connection->close_reason != NULL && is_listed(connection)) {
        keep(connection);
    }
    client_activity_free(&connection->activity);
    free(connection->close_reason);
}

void client_history_each(const struct connections *connections, bool of_closed,
                         void (*visit)(void *context, const struct client_entry *entry),
                         void *context)
{
    if (!of_closed) {
        LIST_EACH(struct connection, connection, &connections->all, link) {
            if (is_listed(connection)) {
                const struct client_entry entry = entry_of(connection);
                visit(context, &entry);
            }
        }
        return;
    }
    for (int i = 0; i < QUEUES && connections->history != NULL; i++) {
        LIST_EACH(struct closed_client, closed, &connections->history->queues[i], link) {
            visit(context, &closed->entry);
        }
    }
}

void client_history_free(struct client_history *history)
{
    for (enum queue queue = 0; queue < QUEUES && history != NULL; queue++) {
        while (history->counts[queue] > 0) {
            drop_oldest(history, queue);
        }
    }
    free(history);
}
