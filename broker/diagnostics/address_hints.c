/* The table has hosts, not connections: a client behind a published port also leaves its bootstrap
 * connection idle, but returns on another one. */
#include "broker/diagnostics/address_hints.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/endpoint.h"
#include "broker/net/connection.h"
#include "io/problems.h"

#define HINT                                                                                    \
    "A client at %s was told to connect to %.*s, and sent nothing more. If it runs on another " \
    "host or in another container, give listener %.*s an address in advertised.listeners that " \
    "the client can reach."

enum { MAX_HOSTS = 32, SILENCE_MS = 5000, KEPT_MS = 10 * 60000 };

struct client_host {
    const struct listener *listener; /* null: unused */
    char name[CONNECTION_ADDRESS_BYTES];
    uint64_t first_ms;
    uint64_t last_ms;
    enum client_step step; /* its furthest */
    bool is_hinted;
};

struct address_hints {
    pthread_mutex_t lock; /* for the hosts */
    struct client_host hosts[MAX_HOSTS];
};

struct address_hints *address_hints_new(void)
{
    struct address_hints *hints = memory_new_zero(1, sizeof *hints);
    pthread_mutex_init(&hints->lock, NULL);
    return hints;
}

void address_hints_free(struct address_hints *hints)
{
    pthread_mutex_destroy(&hints->lock);
    free(hints);
}

static struct view host_of(const char *address)
{
    bool is_bracketed = address[0] == '[';
    const char *start = address + is_bracketed;
    return (struct view){(const uint8_t *)start, strcspn(start, is_bracketed ? "]" : ":")};
}

static struct client_host *find_or_add(struct address_hints *hints, const struct listener *listener,
                                       struct view name, uint64_t now_ms)
{
    struct client_host *oldest = hints->hosts;
    for (struct client_host *at = hints->hosts; at < hints->hosts + MAX_HOSTS; at++) {
        if (at->listener == listener && view_is(name, at->name)) {
            return at;
        }
        oldest = at->last_ms < oldest->last_ms ? at : oldest;
    }
    *oldest = (struct client_host){listener, .first_ms = now_ms};
    snprintf(oldest->name, sizeof oldest->name, "%.*s", VIEW_PRINT(name));
    return oldest;
}

void address_hints_note(struct address_hints *hints, const struct listener *listener,
                        const char *address, enum client_step step, uint64_t now_ms)
{
    const struct view name = host_of(address);
    pthread_mutex_lock(&hints->lock);
    struct client_host *host = find_or_add(hints, listener, name, now_ms);
    host->last_ms = now_ms;
    host->step = step > host->step ? step : host->step;
    bool has_arrived = host->step == CLIENT_USES_RECORDS;
    pthread_mutex_unlock(&hints->lock);
    if (step == CLIENT_IS_SENT_HERE && !has_arrived && listener->advertised_host.data != NULL) {
        problem_note(PROBLEM_ADDRESS_UNUSED,
                     ABOUT(.subject = listener->name, .number = (int64_t)view_hash(0, name)),
                     "A client at %.*s was told to connect to %.*s:%d on listener %.*s. It keeps "
                     "asking for this broker's address, but never comes for records.",
                     VIEW_PRINT(name), VIEW_PRINT(listener->advertised_host),
                     listener->advertised_port != 0 ? listener->advertised_port : listener->port,
                     VIEW_PRINT(listener->name));
    }
}

static bool is_silent(const struct client_host *host, uint64_t now_ms)
{
    return host->listener != NULL && host->step < CLIENT_ADMINISTERS &&
           now_ms >= host->first_ms + SILENCE_MS && now_ms < host->last_ms + KEPT_MS &&
           host_is_loopback(host->listener->advertised_host) &&
           !host_is_loopback(view_text(host->name));
}

struct view address_hints_find(struct address_hints *hints, struct arena *arena, uint64_t now_ms)
{
    struct client_host latest = {0};
    pthread_mutex_lock(&hints->lock);
    for (const struct client_host *at = hints->hosts; at < hints->hosts + MAX_HOSTS; at++) {
        if (at->last_ms > latest.last_ms && is_silent(at, now_ms)) {
            latest = *at;
        }
    }
    pthread_mutex_unlock(&hints->lock);
    if (latest.listener == NULL) {
        return VIEW_NULL;
    }
    return arena_format(arena, HINT, latest.name, VIEW_PRINT(latest.listener->advertised_host),
                        VIEW_PRINT(latest.listener->name));
}

void address_hints_log(struct address_hints *hints, uint64_t now_ms)
{
    pthread_mutex_lock(&hints->lock);
    for (struct client_host *at = hints->hosts; at < hints->hosts + MAX_HOSTS; at++) {
        if (at->step == CLIENT_IS_SENT_HERE && !at->is_hinted && is_silent(at, now_ms)) {
            at->is_hinted = true;
            log_info("net", "Hint: " HINT, at->name, VIEW_PRINT(at->listener->advertised_host),
                     VIEW_PRINT(at->listener->name));
        }
    }
    pthread_mutex_unlock(&hints->lock);
}
