/* Accepting: a listening socket on shard 0, new sockets as mail to the shards in turn. */
#include "broker/net/acceptor.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <event2/util.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uthash.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/net/connection.h"
#include "broker/net/connection_quota.h"
#include "broker/net/detail_counters.h"
#include "broker/net/probation.h"
#include "broker/net/proxy/reader.h"
#include "broker/net/transport.h"
#include "broker/node.h"
#include "io/clock.h"
#include "io/problems.h"

enum {
    BACKLOG = 1024,
    ACCEPTS_PER_TURN = 64,
    PAUSE_MS = 100,
    SOCKETS_PER_LISTENER = 8, /* addresses of one host name */
    MAX_DELAY_MS = 30000,     /* of a client on probation; its request has timed out by then */
    MAX_HELD = 128,           /* throttled sockets of a listener; more are closed at once */
    MAX_PROXIED = 256,        /* sockets of a listener that wait for their PROXY header */
    FILES_KEPT = 4096,        /* of the limit of open files, or half of it, for all else */
};

struct address_count {
    UT_hash_handle hh;
    char host[CONNECTION_ADDRESS_BYTES];
    uint32_t count;
};

struct acceptor {
    struct broker *broker;
    const struct listener *listener;
    int fds[SOCKETS_PER_LISTENER];
    struct event *events[SOCKETS_PER_LISTENER];
    struct event *resume;
    int fd_count;
    unsigned next_shard;
    bool is_for_clients;         /* max.connections and the connection rates apply */
    struct list held;
    int held_count;
    struct list proxied;         /* the oldest first */
    int proxied_count;
};

struct proxied_socket {
    struct list_link link;
    struct acceptor *acceptor;
    struct proxy_reader *reader;
    int fd;
};

/* A socket over its address's connection rate. Closing it late slows a client that reconnects. */
struct held_socket {
    struct list_link link;
    struct shard_timer timer;
    struct acceptor *acceptor;
    int fd;
};

struct arrival {
    struct mail mail;
    int fd;
    bool is_over_limit;          /* and not counted */
    uint32_t delay_ms;           /* by max.connection.creation.rate */
    const struct listener *listener;
    char address[CONNECTION_ADDRESS_BYTES];
};

void connection_register_init(struct connection_register *reg, uint32_t limit,
                              uint32_t limit_per_address)
{
    *reg = (struct connection_register){.limit = limit, .limit_per_address = limit_per_address};
    pthread_mutex_init(&reg->lock, NULL);
}

void connection_register_bound(struct connection_register *reg, uint32_t limit,
                               uint32_t limit_per_address)
{
    assert(limit <= INT32_MAX && limit_per_address <= INT32_MAX);
    pthread_mutex_lock(&reg->lock);
    reg->limit = limit;
    reg->limit_per_address = limit_per_address;
    pthread_mutex_unlock(&reg->lock);
}

bool connection_register_is_empty(struct connection_register *reg)
{
    pthread_mutex_lock(&reg->lock);
    bool is_empty = reg->count == 0;
    pthread_mutex_unlock(&reg->lock);
    return is_empty;
}

void connection_register_free(struct connection_register *reg)
{
    struct address_count *entry;
    struct address_count *next;
    HASH_ITER(hh, reg->by_address, entry, next) {
        HASH_DEL(reg->by_address, entry);
        free(entry);
    }
    pthread_mutex_destroy(&reg->lock);
}

/* "1.2.3.4:5" and "[::1]:5" without the port. */
static void host_of(const char *address, char host[CONNECTION_ADDRESS_BYTES])
{
    snprintf(host, CONNECTION_ADDRESS_BYTES, "%s", address);
    char *colon = strrchr(host, ':');
    if (colon != NULL) {
        *colon = '\0';
    }
}

static struct address_count *find_address(struct connection_register *reg, const char *host)
{
    struct address_count *entry = NULL;
    HASH_FIND_STR(reg->by_address, host, entry);
    return entry;
}

/* The others are for logs, the journal and links: clients must not use up what writing takes. */
static uint32_t files_for_connections(void)
{
    struct rlimit files = {0};
    int failed = getrlimit(RLIMIT_NOFILE, &files);
    assert(failed == 0);
    rlim_t kept = files.rlim_cur / 2 < FILES_KEPT ? files.rlim_cur / 2 : FILES_KEPT;
    rlim_t left = files.rlim_cur - kept;
    return left < UINT32_MAX ? (uint32_t)left : UINT32_MAX;
}

bool acceptor_bans(struct broker *broker, const char *address)
{
    struct connection_register *reg = broker->connection_register;
    struct sockaddr_storage peer;
    int length = sizeof peer;
    bool is_parsed = evutil_parse_sockaddr_port(address, (struct sockaddr *)&peer, &length) == 0;
    pthread_mutex_lock(&reg->lock);
    uint32_t limit = reg->limit_per_address;
    if (is_parsed) {
        connection_quota_override(broker->connection_quota, (struct sockaddr *)&peer, &limit);
    }
    pthread_mutex_unlock(&reg->lock);
    return limit == 0;
}

/* Null when it may come in, else which bound it would pass; none holds where only nodes come in. */
static const char *admit(const struct acceptor *acceptor, const struct sockaddr_storage *peer,
                         const char *address)
{
    struct broker *broker = acceptor->broker;
    bool bounded = !acceptor->listener->is_controller;
    struct connection_register *reg = broker->connection_register;
    uint32_t override = 0;
    bool has_override = connection_quota_override(broker->connection_quota,
                                                  (const struct sockaddr *)peer, &override);
    char host[CONNECTION_ADDRESS_BYTES];
    host_of(address, host);
    pthread_mutex_lock(&reg->lock);
    const char *refused = NULL;
    struct address_count *entry = find_address(reg, host);
    uint32_t from_address = entry != NULL ? entry->count : 0;
    if (acceptor->is_for_clients && reg->count >= reg->limit) {
        refused = "max.connections";
    } else if (bounded && reg->count >= files_for_connections()) {
        refused = "their share of the limit on open files (ulimit -n)";
    } else if (bounded && has_override && from_address >= override) {
        refused = "max.connections.per.ip.overrides";
    } else if (bounded && !has_override && from_address >= reg->limit_per_address) {
        refused = "max.connections.per.ip";
    } else {
        if (entry == NULL) {
            entry = memory_new_zero(1, sizeof *entry);
            memcpy(entry->host, host, sizeof host);
            HASH_ADD_STR(reg->by_address, host, entry);
        }
        entry->count++;
        reg->count++;
    }
    pthread_mutex_unlock(&reg->lock);
    if (refused != NULL) {
        problem_note(PROBLEM_CONNECTIONS_LIMIT, ABOUT(.subject = view_text(refused)),
                     "Rejecting new connections, the latest from %s: %s is reached.", address,
                     refused);
    }
    return refused;
}

void acceptor_connection_gone(struct broker *broker, const char *address)
{
    struct connection_register *reg = broker->connection_register;
    char host[CONNECTION_ADDRESS_BYTES];
    host_of(address, host);
    pthread_mutex_lock(&reg->lock);
    struct address_count *entry = find_address(reg, host);
    assert(entry != NULL && entry->count > 0);
    assert(reg->count > 0);
    reg->count--;
    if (--entry->count == 0) {
        HASH_DEL(reg->by_address, entry);
        free(entry);
    }
    pthread_mutex_unlock(&reg->lock);
}

static void arrived(struct shard *shard, struct mail *mail)
{
    struct arrival *arrival = container_of(mail, struct arrival, mail);
    if (atomic_load(&shard->broker->closing)) {
        transport_reset(transport_from_socket(arrival->fd)); /* as connection_close does */
        if (!arrival->is_over_limit) {
            acceptor_connection_gone(shard->broker, arrival->address);
        }
    } else if (arrival->listener->accepted != NULL) {
        assert(!arrival->is_over_limit);
        arrival->listener->accepted(shard, arrival->listener, arrival->fd, arrival->address);
    } else {
        struct connection *connection = connection_open(shard, transport_from_socket(arrival->fd),
                                                        arrival->listener, arrival->address);
        connection->counted = !arrival->is_over_limit;
        if (arrival->is_over_limit) {
            probation_begin(connection);
        } else if (arrival->delay_ms > 0) {
            probation_delay(connection, arrival->delay_ms);
        }
    }
    free(arrival);
}

static void set_buffer(int fd, int option, int bytes)
{
    if (bytes > 0) {
        setsockopt(fd, SOL_SOCKET, option, &bytes, sizeof bytes);
    }
}

static void close_held(struct shard_timer *timer)
{
    struct held_socket *held = container_of(timer, struct held_socket, timer);
    assert(held->acceptor->held_count > 0);
    held->acceptor->held_count--;
    shard_timer_stop(timer);
    list_remove(&held->link);
    close(held->fd);
    free(held);
}

static void close_later(struct acceptor *acceptor, int fd, int32_t wait_ms)
{
    assert(wait_ms > 0);
    if (acceptor->held_count == MAX_HELD) {
        close(fd);
        return;
    }
    struct held_socket *held = memory_new_zero(1, sizeof *held);
    *held = (struct held_socket){.timer.run = close_held, .acceptor = acceptor, .fd = fd};
    list_push_back(&acceptor->held, &held->link);
    acceptor->held_count++;
    shard_timer_set(&acceptor->broker->shards[0], &held->timer, (uint64_t)wait_ms);
}

/* The throttle time by connection_creation_rate; 0 if the connection is within it. */
static int32_t charge_address(const struct acceptor *acceptor, const struct sockaddr_storage *peer,
                              const char *address)
{
    struct broker *broker = acceptor->broker;
    struct quota_verdict verdict = connection_quota_admit(
        broker->connection_quota, broker->quotas, (const void *)peer, clock_monotonic_ms());
    if (verdict.is_admitted) {
        return 0;
    }
    broker->shards[0].counters.throttled[QUOTA_CONNECTION]++;
    broker->shards[0].counters.throttle_ms[QUOTA_CONNECTION] += (uint64_t)verdict.throttle_ms;
    if (verdict.should_log) {
        log_event(LOG_EVENT_THROTTLE, "quota",
                  "Rejecting the connection from %s: connection_creation_rate is exceeded.",
                  address);
    }
    return verdict.throttle_ms;
}

/* Whether other nodes connect through this listener, beside clients. */
static bool takes_nodes(const struct acceptor *acceptor)
{
    const struct broker *broker = acceptor->broker;
    bool found = acceptor->listener->is_inter_broker;
    for (int i = 0; i < broker->voter_count; i++) {
        found |= broker->voters[i].node_id == broker->node_id &&
                 broker->voters[i].port == acceptor->listener->port;
    }
    return found && broker->in_cluster && acceptor->listener->accepted == NULL;
}

static void report_throttling(const struct acceptor *acceptor)
{
    problem_note(
        PROBLEM_CONNECTIONS_RATE, ABOUT(.subject = acceptor->listener->name),
        "Listener %.*s is throttling new connections: max.connection.creation.rate is reached.",
        VIEW_PRINT(acceptor->listener->name));
}

/* Charges a connection to max.connection.creation.rate, unless its delay is above the maximum.
 * Returns that delay, which is 0 on a listener that pauses instead. */
static uint32_t charge_rate(struct acceptor *acceptor)
{
    struct connection_quota *quota = acceptor->broker->connection_quota;
    uint64_t now_ns = clock_monotonic_ns();
    uint32_t delay_ms = connection_quota_delay_ms(quota, now_ns);
    if (delay_ms > 0) {
        report_throttling(acceptor);
    }
    if (delay_ms <= MAX_DELAY_MS) {
        connection_quota_charge(quota, now_ns);
    }
    return delay_ms;
}

static void hand_over(struct acceptor *acceptor, int fd, const struct sockaddr_storage *peer,
                      bool is_charged)
{
    struct broker *broker = acceptor->broker;
    struct arrival *arrival = memory_new_zero(1, sizeof *arrival);
    int32_t throttle_ms = 0;
    peer_address_print(peer, arrival->address);
    if (acceptor->is_for_clients) {
        arrival->delay_ms = is_charged ? 0 : charge_rate(acceptor);
        throttle_ms = charge_address(acceptor, peer, arrival->address);
    }
    arrival->is_over_limit = throttle_ms > 0 || arrival->delay_ms > MAX_DELAY_MS ||
                             admit(acceptor, peer, arrival->address) != NULL;
    if (arrival->is_over_limit && !takes_nodes(acceptor)) {
        if (throttle_ms > 0) {
            close_later(acceptor, fd, throttle_ms);
        } else {
            close(fd);
        }
        free(arrival);
        return;
    }
    int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    set_buffer(fd, SO_RCVBUF, broker->connection_limits->receive_buffer_bytes);
    set_buffer(fd, SO_SNDBUF, broker->connection_limits->send_buffer_bytes);
    arrival->fd = fd;
    arrival->listener = acceptor->listener;
    arrival->mail.run = arrived;
    unsigned shard = acceptor->next_shard++ % (unsigned)broker->shard_count;
    shard_post(&broker->shards[shard], &arrival->mail);
}

static void header_read(void *context, const struct sockaddr_storage *client)
{
    struct proxied_socket *socket = context;
    proxy_reader_free(socket->reader);
    list_remove(&socket->link);
    socket->acceptor->proxied_count--;
    if (client != NULL) {
        hand_over(socket->acceptor, socket->fd, client, true);
    } else {
        close(socket->fd);
    }
    free(socket);
}

static void keep_proxied(struct acceptor *acceptor, int max)
{
    while (acceptor->proxied_count > max) {
        header_read(container_of(list_first(&acceptor->proxied), struct proxied_socket, link),
                    NULL);
    }
}

/* Some proxies send the header only with the client's first bytes. The oldest socket gives way, so
 * that silent clients cannot keep others out. */
static void await_header(struct acceptor *acceptor, int fd)
{
    struct broker *broker = acceptor->broker;
    struct proxied_socket *socket = memory_new(sizeof *socket);
    *socket = (struct proxied_socket){.acceptor = acceptor, .fd = fd};
    list_push_back(&acceptor->proxied, &socket->link);
    acceptor->proxied_count++;
    socket->reader =
        proxy_reader_start(broker->shards[0].base, broker->config, fd, header_read, socket);
    if (socket->reader == NULL) {
        header_read(socket, NULL);
        return;
    }
    if (acceptor->is_for_clients) {
        charge_rate(acceptor); /* now, so that the listener pauses before the next accept */
    }
    if (acceptor->proxied_count > MAX_PROXIED) {
        log_event(LOG_EVENT_LOGIN, "net", "Closing the oldest of %d connections that have not sent "
                  "their PROXY protocol header.", MAX_PROXIED);
        keep_proxied(acceptor, MAX_PROXIED);
    }
}

static void pause_accepting(struct acceptor *acceptor, uint32_t wait_ms)
{
    assert(wait_ms > 0);
    struct detail_counters *details = detail_counters_of(&acceptor->broker->shards[0]);
    if (details != NULL) {
        details->paused_ms[counted_listener(acceptor->broker, acceptor->listener)] += wait_ms;
    }
    for (int i = 0; i < acceptor->fd_count; i++) {
        event_del(acceptor->events[i]);
    }
    struct timeval wait = {.tv_sec = wait_ms / 1000,
                           .tv_usec = (suseconds_t)(wait_ms % 1000) * 1000};
    event_add(acceptor->resume, &wait);
}

static void resume_accepting(evutil_socket_t fd, short what, void *argument)
{
    (void)fd;
    (void)what;
    struct acceptor *acceptor = argument;
    for (int i = 0; i < acceptor->fd_count; i++) {
        event_add(acceptor->events[i], NULL);
    }
}

/* Whether the connection rate is used up. If a connection is known to wait, the listener pauses
 * until the rate allows it. */
static bool throttle(struct acceptor *acceptor, bool is_waited_for)
{
    const struct connection_quota *quota = acceptor->broker->connection_quota;
    bool may_pause = acceptor->is_for_clients && !takes_nodes(acceptor);
    uint32_t delay_ms = may_pause ? connection_quota_delay_ms(quota, clock_monotonic_ns()) : 0;
    if (delay_ms == 0 || !is_waited_for) {
        return delay_ms > 0;
    }
    report_throttling(acceptor);
    pause_accepting(acceptor, delay_ms);
    return true;
}

static void acceptable(evutil_socket_t fd, short what, void *argument)
{
    (void)what;
    struct acceptor *acceptor = argument;
    for (int i = 0; i < ACCEPTS_PER_TURN && !throttle(acceptor, i == 0); i++) {
        struct sockaddr_storage peer;
        socklen_t length = sizeof peer;
        int accepted = accept4(fd, (struct sockaddr *)&peer, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (accepted >= 0 &&
            proxy_is_expected(acceptor->broker->config, acceptor->listener->name)) {
            await_header(acceptor, accepted);
        } else if (accepted >= 0) {
            hand_over(acceptor, accepted, &peer, false);
        } else if (errno == EMFILE || errno == ENFILE || errno == ENOMEM) {
            problem_note(PROBLEM_SYSTEM_FILES, ABOUT(.subject = acceptor->listener->name),
                         "Cannot accept a connection: %s. Retrying in %d ms.", strerror(errno),
                         PAUSE_MS);
            pause_accepting(acceptor, PAUSE_MS);
            return;
        } else if (errno == EAGAIN) {
            return;
        }
    }
}

static int listen_at(const struct addrinfo *address)
{
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -1;
    }
    int on = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (address->ai_family == AF_INET6) {
        int off = 0; /* the IPv6 wildcard takes IPv4 too */
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    }
    if (bind(fd, address->ai_addr, address->ai_addrlen) != 0 || listen(fd, BACKLOG) != 0) {
        int why = errno;
        close(fd);
        errno = why;
        return -1;
    }
    return fd;
}

static uint16_t bound_port(int fd)
{
    struct sockaddr_storage name;
    socklen_t length = sizeof name;
    int failed = getsockname(fd, (struct sockaddr *)&name, &length);
    assert(failed == 0);
    return name.ss_family == AF_INET6 ? ntohs(((struct sockaddr_in6 *)(void *)&name)->sin6_port)
                                      : ntohs(((struct sockaddr_in *)(void *)&name)->sin_port);
}

static bool is_repeated(const struct addrinfo *first, const struct addrinfo *address)
{
    for (const struct addrinfo *at = first; at != address; at = at->ai_next) {
        if (at->ai_addrlen == address->ai_addrlen &&
            memcmp(at->ai_addr, address->ai_addr, at->ai_addrlen) == 0) {
            return true;
        }
    }
    return false;
}

/* Binds one more socket, on the port of the first. Returns 0 or errno. */
static int bind_one(struct acceptor *acceptor, const struct addrinfo *found)
{
    struct sockaddr_storage storage = {0};
    struct addrinfo address = *found;
    assert(found->ai_addrlen <= sizeof storage && acceptor->fd_count < SOCKETS_PER_LISTENER);
    address.ai_addr = memcpy(&storage, found->ai_addr, found->ai_addrlen);
    if (acceptor->fd_count > 0 && found->ai_family == AF_INET6) {
        ((struct sockaddr_in6 *)&storage)->sin6_port = htons(bound_port(acceptor->fds[0]));
    } else if (acceptor->fd_count > 0) {
        ((struct sockaddr_in *)&storage)->sin_port = htons(bound_port(acceptor->fds[0]));
    }
    int fd = listen_at(&address);
    if (fd < 0) {
        return errno;
    }
    acceptor->fds[acceptor->fd_count++] = fd;
    return 0;
}

/* All addresses: one IPv6 socket takes both families; without IPv6 an IPv4 one. A name: all that
 * it stands for and this machine has, at most SOCKETS_PER_LISTENER. A port that is taken on any of
 * them is an error, as some clients would reach the other process. Returns 0 or errno. */
static int bind_all(struct acceptor *acceptor, const struct addrinfo *found, bool wildcard)
{
    int error = EADDRNOTAVAIL;
    for (int pass = 0; pass < 2 && !(wildcard && acceptor->fd_count > 0); pass++) {
        for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
            bool wanted = (at->ai_family == AF_INET6) == (pass == 0) && !is_repeated(found, at);
            if (wanted && acceptor->fd_count < SOCKETS_PER_LISTENER) {
                error = bind_one(acceptor, at);
            }
            if (error == EADDRINUSE) {
                return error;
            }
        }
    }
    return acceptor->fd_count > 0 ? 0 : error;
}

/* "localhost" is both loopback addresses, whatever /etc/hosts says: many clients resolve it by
 * themselves. getaddrinfo gives those for a null host without AI_PASSIVE. */
static enum status bind_listener(struct acceptor *acceptor, struct listener *listener)
{
    char port[8];
    char *host = view_copy_text(listener->host);
    bool wildcard = host[0] == '\0' || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
    bool loopback = strcasecmp(host, "localhost") == 0;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = wildcard ? AI_PASSIVE : 0};
    struct addrinfo *found = NULL;
    snprintf(port, sizeof port, "%u", listener->port);
    int failed = getaddrinfo(wildcard || loopback ? NULL : host, port, &hints, &found);
    int error = EADDRNOTAVAIL;
    if (failed == 0) {
        error = bind_all(acceptor, found, wildcard);
        freeaddrinfo(found);
    }
    if (error != 0) {
        log_error("net", "Cannot bind listener %.*s to %s port %s: %s. Choose another port in "
                  "listeners, or stop the process that uses it.", VIEW_PRINT(listener->name),
                  wildcard ? "all addresses," : host, port,
                  failed != 0 ? gai_strerror(failed) : strerror(error));
        while (acceptor->fd_count > 0) {
            close(acceptor->fds[--acceptor->fd_count]);
        }
    }
    free(host);
    return error == 0 ? STATUS_OK : error == EADDRINUSE ? STATUS_BUSY : STATUS_IO;
}

/* As in Kafka, controller listeners are exempt from max.connections and the connection rate, and
 * so is the inter-broker listener of a broker that has another one for clients. */
static bool is_for_clients(const struct listeners *listeners, const struct listener *listener)
{
    int for_clients = 0;
    for (int i = 0; i < listeners->count; i++) {
        for_clients += listeners->items[i].is_controller ? 0 : 1;
    }
    return !listener->is_controller && !(listener->is_inter_broker && for_clients > 1);
}

enum status acceptor_open(struct broker *broker, struct listener *listener, struct acceptor **out)
{
    struct acceptor *acceptor = memory_new_zero(1, sizeof *acceptor);
    assert((listener->protocol == SECURITY_PLAINTEXT) == (listener->security == NULL));
    acceptor->broker = broker;
    acceptor->listener = listener;
    list_init(&acceptor->held);
    list_init(&acceptor->proxied);
    acceptor->is_for_clients = is_for_clients(&broker->listeners, listener);
    enum status status = bind_listener(acceptor, listener);
    if (status != STATUS_OK) {
        free(acceptor);
        return status;
    }
    listener->port = bound_port(acceptor->fds[0]);
    struct event_base *base = broker->shards[0].base;
    acceptor->resume = event_new(base, -1, 0, resume_accepting, acceptor);
    for (int i = 0; i < acceptor->fd_count; i++) {
        acceptor->events[i] =
            event_new(base, acceptor->fds[i], EV_READ | EV_PERSIST, acceptable, acceptor);
    }
    *out = acceptor;
    return STATUS_OK;
}

void acceptor_start(struct acceptor *acceptor)
{
    resume_accepting(-1, 0, acceptor);
}

void acceptor_close(struct acceptor *acceptor)
{
    for (int i = 0; i < acceptor->fd_count; i++) {
        event_free(acceptor->events[i]);
        close(acceptor->fds[i]);
    }
    struct list_link *link;
    while ((link = list_first(&acceptor->held)) != NULL) {
        close_held(&container_of(link, struct held_socket, link)->timer);
    }
    keep_proxied(acceptor, 0);
    event_free(acceptor->resume);
    free(acceptor);
}
