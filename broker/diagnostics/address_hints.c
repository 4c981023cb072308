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

enum { MAX_HOSTS = 32, SILENCE_MS = 5000, KEPT_MS = 10 * 60000, HINT_BYTES = 4096 };

struct client_host {
    const struct listener *listener; /* null: unused */
    char name[CONNECTION_ADDRESS_BYTES];
    uint64_t first_ms;
    uint64_t last_ms;
    bool has_arrived;
};

struct address_hints {
    bool has_logged;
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
                        const char *address, bool has_arrived, uint64_t now_ms)
{
    if (!host_is_loopback(listener->advertised_host) || host_is_loopback(host_of(address))) {
        return;
    }
    pthread_mutex_lock(&hints->lock);
    struct client_host *host = find_or_add(hints, listener, host_of(address), now_ms);
    host->last_ms = now_ms;
    host->has_arrived |= has_arrived;
    pthread_mutex_unlock(&hints->lock);
}

struct view address_hints_find(struct address_hints *hints, struct arena *arena, uint64_t now_ms)
{
    struct client_host latest = {0};
    pthread_mutex_lock(&hints->lock);
    for (const struct client_host *at = hints->hosts; at < hints->hosts + MAX_HOSTS; at++) {
        if (!at->has_arrived && at->last_ms > latest.last_ms &&
            now_ms >= at->first_ms + SILENCE_MS && now_ms < at->last_ms + KEPT_MS) {
            latest = *at;
        }
    }
    pthread_mutex_unlock(&hints->lock);
    if (latest.listener == NULL) {
        return VIEW_NULL;
    }
    return arena_format(arena,
                        "A client at %s was told to connect to %.*s, and sent nothing more. If it "
                        "runs on another host or in another container, give listener %.*s an "
                        "address in advertised.listeners that the client can reach.",
                        latest.name, VIEW_PRINT(latest.listener->advertised_host),
                        VIEW_PRINT(latest.listener->name));
}

void address_hints_tick(struct address_hints *hints, uint64_t now_ms)
{
    struct arena arena;
    arena_init(&arena, HINT_BYTES);
    struct view hint = hints->has_logged ? VIEW_NULL : address_hints_find(hints, &arena, now_ms);
    if (hint.data != NULL) {
        hints->has_logged = true;
        log_info("net", "Hint: %.*s", VIEW_PRINT(hint));
    }
    arena_free(&arena);
}
