/* A pass over the connection's requests, of which there are few (CONNECTION_MAX_PIPELINED), and
 * mostly one. Owns nothing; nothing can fail. */
#include "broker/request/request_order.h"

#include <assert.h>

#include "base/list_each.h"
#include "broker/request/accounting.h"
#include "broker/request/request.h"
#include "broker/net/connection.h"
#include "broker/request/request_phases.h"
#include "broker/request/waiting.h"
#include "io/clock.h"
#include "messages/api_keys.h"

/* Whether `request` must wait for the response to `before`. */
static bool holds_up(const struct request *before, const struct request *request)
{
    const struct request_dispatcher *dispatcher = before->home->broker->dispatcher;
    if (before->answered) {
        return false;
    }
    if (before->api_key == API_PRODUCE && request->api_key == API_PRODUCE) {
        return list_contains(&before->parked); /* it could be overtaken */
    }
    if (before->api_key == API_OFFSET_COMMIT && request->api_key == API_OFFSET_COMMIT) {
        return !before->is_with_coordinator;
    }
    return dispatcher->changes_state(before) || !dispatcher->changes_state(request);
}

/* The oldest one that was not begun; null: there is none, or it has to wait. */
static struct request *next_one(const struct connection *connection)
{
    struct request *found = NULL;
    struct list_link *link = list_first(&connection->requests);
    while (link != NULL && found == NULL) {
        struct request *request = container_of(link, struct request, link);
        found = request->begun ? NULL : request;
        link = list_next(&connection->requests, link);
    }
    assert(found != NULL);
    link = list_first(&connection->requests);
    while (link != &found->link) {
        if (holds_up(container_of(link, struct request, link), found)) {
            return NULL;
        }
        link = list_next(&connection->requests, link);
    }
    return found;
}

void requests_begin(struct connection *connection)
{
    assert(connection->waiting_count <= connection->request_count);
    while (connection->waiting_count > 0) {
        struct request *request = next_one(connection);
        if (request == NULL || !connection_may_begin(connection, request->api_key)) {
            break;
        }
        connection->waiting_count--;
        request->begun = true;
        request->phase_ends_ns[REQUEST_QUEUED] = clock_monotonic_ns();
        (detail_counters_of(request->home) != NULL ? request_start_timed : request_start)(request);
    }
}

void requests_add(struct connection *connection, struct request *request)
{
    assert(!connection->closed && !request->begun);
    list_push_back(&connection->requests, &request->link);
    connection->request_count++;
    if (connection->peer != NULL) {
        request->begun = true;
        request_start(request);
        return;
    }
    connection->waiting_count++;
    waiting_begin(request);
    requests_begin(connection);
}

void requests_forget(struct connection *connection)
{
    assert(connection->closed);
    LIST_EACH(struct request, request, &connection->requests, link) {
        if (!request->begun) {
            request->begun = true;
            request->silent = true;
            request->answered = true;
        }
    }
    connection->waiting_count = 0;
}

/* Whoever waits for this client stops waiting. A cancelled request may be answered at once, and
 * with it others leave the list: each time the search begins anew. */
void requests_cancel(struct connection *connection)
{
    struct list_link *link = list_first(&connection->requests);
    while (link != NULL) {
        struct request *request = container_of(link, struct request, link);
        void (*cancel)(struct request *request) = request->cancel;
        request->cancel = NULL;
        if (cancel != NULL && !request->answered) {
            cancel(request);
            link = list_first(&connection->requests);
        } else {
            link = list_next(&connection->requests, link);
        }
    }
}

void requests_write_responses(struct connection *connection)
{
    struct list_link *link = list_first(&connection->requests);
    while (link != NULL) {
        struct request *request = container_of(link, struct request, link);
        struct list_link *next = list_next(&connection->requests, link);
        if (!request->answered && connection->peer == NULL) {
            break;
        }
        if (!request->answered) {
            link = next;
            continue;
        }
        list_remove(link);
        assert(connection->request_count > 0);
        connection->request_count--;
        accounting_end_request(request);
        if (!connection->closed) {
            request_write_answer(request, connection->out);
            connection->closing_after_answers |= request->close_after;
            connection->was_served |= request->api_key != API_API_VERSIONS;
            request_count_phases(request);
        }
        connection_release_frame(connection, &request->charge);
        waiting_end(request);
        request_free(request);
        link = next;
    }
}
