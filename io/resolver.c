/* getaddrinfo cannot be interrupted, so each lookup has a detached thread, which the process does
 * not wait for. A name has one lookup at a time. There is no queue: while all threads are busy, a
 * later call starts the lookup. */
#include "io/resolver.h"

#include <assert.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "io/clock.h"
#include "io/threads.h"

enum {
    MAX_NAMES = 1024, /* then the least recently used one is dropped */
    MAX_THREADS = 16,
    STACK_BYTES = 1024 * 1024,
    PATIENCE_MS = 500,
    MAX_POLL_MS = 50,
};

struct name {
    struct name *next;
    char *host;
    struct resolution last; /* with port 0 */
    uint64_t started_ms;    /* of the running lookup */
    uint64_t finished_ms;
    bool is_running;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct name *names; /* the most recently used one first */
static int name_count;
static int thread_count;

static int position_of(const struct ip_addresses *addresses, const union ip_address *address)
{
    for (int i = 0; i < addresses->count; i++) {
        if (memcmp(&addresses->list[i].v6, &address->v6, sizeof address->v6) == 0) {
            return i;
        }
    }
    return -1;
}

/* Adds the first address of that family from `at` on, and returns the rest of the list. */
static const struct addrinfo *take_next(const struct addrinfo *at, int family,
                                        struct ip_addresses *addresses)
{
    while (at != NULL && at->ai_family != family) {
        at = at->ai_next;
    }
    if (at == NULL || addresses->count == IP_ADDRESSES_MAX) {
        return NULL;
    }
    union ip_address address = {0};
    assert(at->ai_addrlen <= sizeof address);
    memcpy(&address, at->ai_addr, at->ai_addrlen);
    if (position_of(addresses, &address) < 0) {
        addresses->list[addresses->count++] = address;
    }
    return at->ai_next;
}

/* The families take turns (RFC 8305), so that one that does not work delays the other little, and
 * cannot fill the list. Returns the error of getaddrinfo. */
static int look_up(const char *host, int flags, struct ip_addresses *addresses)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags};
    struct addrinfo *found = NULL;
    int error = getaddrinfo(host, NULL, &hints, &found);
    addresses->count = 0;
    if (error != 0) {
        return error;
    }
    bool prefers_v4 = found->ai_family == AF_INET;
    const struct addrinfo *preferred = found;
    const struct addrinfo *other = found;
    while (preferred != NULL || other != NULL) {
        preferred = take_next(preferred, prefers_v4 ? AF_INET : AF_INET6, addresses);
        other = take_next(other, prefers_v4 ? AF_INET6 : AF_INET, addresses);
    }
    freeaddrinfo(found);
    return addresses->count > 0 ? 0 : EAI_NONAME;
}

static bool is_same_set(const struct ip_addresses *one, const struct ip_addresses *other)
{
    bool is_same = one->count == other->count;
    for (int i = 0; i < one->count && is_same; i++) {
        is_same = position_of(other, &one->list[i]) >= 0;
    }
    return is_same;
}

static void *run_lookup(void *argument)
{
    struct name *name = argument;
    struct ip_addresses addresses;
    pthread_setname_np(pthread_self(), "resolver");
    int error = look_up(name->host, 0, &addresses);
    pthread_mutex_lock(&lock);
    if (error == 0 && !is_same_set(&addresses, &name->last.addresses)) {
        name->last.addresses = addresses;
    }
    name->last.error = error == 0 ? NULL : gai_strerror(error);
    name->last.is_unknown = error == EAI_NONAME || error == EAI_NODATA;
    name->finished_ms = clock_monotonic_ms();
    name->is_running = false;
    thread_count--;
    pthread_mutex_unlock(&lock);
    return NULL;
}

/* With the lock. */
static void start_lookup(struct name *name, uint64_t now_ms)
{
    pthread_t thread;
    name->is_running = thread_start(&thread, STACK_BYTES, run_lookup, name);
    if (name->is_running) {
        pthread_detach(thread);
        thread_count++;
        name->started_ms = now_ms;
    } else {
        name->last.error = "no thread can be started for the lookup";
        name->finished_ms = now_ms;
    }
}

/* With the lock. */
static void drop_oldest(void)
{
    struct name **oldest = NULL;
    for (struct name **at = &names; *at != NULL; at = &(*at)->next) {
        oldest = (*at)->is_running ? oldest : at;
    }
    assert(oldest != NULL); /* there are fewer threads than names */
    struct name *name = *oldest;
    *oldest = name->next;
    name_count--;
    free(name->host);
    free(name);
}

/* With the lock. Finds or adds the entry, and puts it first. */
static struct name *use_name(const char *host)
{
    struct name **at = &names;
    while (*at != NULL && strcmp((*at)->host, host) != 0) {
        at = &(*at)->next;
    }
    struct name *name = *at;
    if (name != NULL) {
        *at = name->next;
    } else {
        if (name_count == MAX_NAMES) {
            drop_oldest();
        }
        name = memory_new_zero(1, sizeof *name);
        name->host = memory_copy_text(host);
        name_count++;
    }
    name->next = names;
    names = name;
    return name;
}

/* Whether there is a result. A lookup that already hangs is not waited for again. */
static bool poll_name(const char *host, uint64_t start_ms, struct resolution *result)
{
    pthread_mutex_lock(&lock);
    uint64_t now_ms = clock_monotonic_ms();
    struct name *name = use_name(host);
    bool is_done = name->finished_ms != 0 && name->finished_ms >= start_ms;
    if (!is_done && !name->is_running && thread_count < MAX_THREADS) {
        start_lookup(name, now_ms);
    }
    *result = name->last;
    bool is_late = now_ms >= start_ms + PATIENCE_MS ||
                   (name->is_running && now_ms >= name->started_ms + PATIENCE_MS);
    pthread_mutex_unlock(&lock);
    if (!is_done && is_late && result->addresses.count > 0) {
        result->error = "the name server has not responded in time";
        return true;
    }
    return is_done;
}

static void set_port(union ip_address *address, uint16_t port)
{
    if (address->any.sa_family == AF_INET) {
        address->v4.sin_port = htons(port);
    } else {
        address->v6.sin6_port = htons(port);
    }
}

uint32_t resolver_poll(const char *host, uint16_t port, uint64_t start_ms,
                       struct resolution *result)
{
    *result = (struct resolution){0};
    if (look_up(host, AI_NUMERICHOST, &result->addresses) != 0 &&
        !poll_name(host, start_ms, result)) {
        uint64_t wait_ms = 1 + (clock_monotonic_ms() - start_ms) / 4;
        return wait_ms < MAX_POLL_MS ? (uint32_t)wait_ms : MAX_POLL_MS;
    }
    for (int i = 0; i < result->addresses.count; i++) {
        set_port(&result->addresses.list[i], port);
    }
    return 0;
}

void resolver_demote(const char *host, union ip_address address)
{
    set_port(&address, 0);
    pthread_mutex_lock(&lock);
    struct ip_addresses *addresses = &use_name(host)->last.addresses;
    for (int i = position_of(addresses, &address); i >= 0 && i + 1 < addresses->count; i++) {
        addresses->list[i] = addresses->list[i + 1];
        addresses->list[i + 1] = address;
    }
    pthread_mutex_unlock(&lock);
}
