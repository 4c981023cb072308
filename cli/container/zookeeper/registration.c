/* Every step is one compare-and-set of the roster, and is repeated from a new read if that fails.
 * A cluster is created only where the roster names no other member, so no race creates two. */
#include "cli/container/zookeeper/registration.h"

#include <assert.h>
#include <string.h>

#include "base/log.h"
#include "io/clock.h"
#include "io/host_name.h"

enum {
    RETRY_MS = 200,
    GRACE_MS = 1000, /* in which running members restore a lost roster (presence.c) */
    STARTUP_GRACE_MS = ZOOKEEPER_CALL_MS + 2 * GRACE_MS,
    UNRESOLVED_MS = 5000,
    FIRST_REPORT_MS = 3000,
    REPORT_MS = 30000,
    FIRST_GENERATED_ID = 1001,
};

struct attempt {
    struct member *member;
    const char *cluster_id; /* of a cluster that this broker creates */
    int64_t created_ms;
    uint64_t started_ms;
    uint64_t registered_ms; /* 0: it has no entry yet */
    uint64_t next_report_ms;
    bool awaits_admission;
    const char *wait_reason; /* why it never starts without ZooKeeper; null if it may */
    bool has_failed;         /* ZooKeeper did not serve at first */
    bool is_duplicate;
};

static bool is_report_due(struct attempt *attempt)
{
    uint64_t now_ms = clock_monotonic_ms();
    bool is_due = now_ms >= attempt->next_report_ms;
    attempt->next_report_ms = is_due ? now_ms + REPORT_MS : attempt->next_report_ms;
    return is_due;
}

/* A broker that returns to its address takes its id again. A lone one has the image's default. */
static int32_t generate_id(const struct member *member, const struct roster *roster)
{
    EACH(broker, roster->brokers) {
        if (broker->is_id_generated && broker->state == ROSTER_MEMBER &&
            strcmp(broker->endpoints.items[0], member->self.endpoints.items[0]) == 0) {
            return broker->id;
        }
    }
    int32_t id = roster->brokers.count == 0 && member->sign == NULL ? 1 : FIRST_GENERATED_ID;
    while (roster_find(roster, id) != NULL) {
        id++;
    }
    return id;
}

/* The entry replaces that of the broker's former data directory. A running broker with the same id
 * then writes its own again. */
static void enter(struct attempt *attempt, struct arena *arena, struct roster *roster)
{
    struct member *member = attempt->member;
    const struct roster_broker *rival = roster_find(roster, member->self.id);
    if (attempt->registered_ms != 0 && rival != NULL && rival->process[0] != '\0') {
        log_error(MEMBER_LOG,
                  "Another broker with id %d is registered in ZooKeeper, at %s. Give each "
                  "broker its own broker.id and advertised.listeners.",
                  rival->id, rival->endpoints.items[0]);
        attempt->is_duplicate = true;
        return;
    }
    if (member->self.is_id_generated && attempt->registered_ms == 0) {
        member->self.id = generate_id(member, roster);
    }
    roster_put(arena, roster, &member->self);
    if (roster_write(&member->session, arena, roster)) {
        attempt->registered_ms = clock_monotonic_ms();
    }
}

/* A lone broker without an id, whose new container has another address and an empty directory. */
static bool succeeds_lone_broker(const struct attempt *attempt, const struct roster *roster)
{
    const struct member *member = attempt->member;
    return member->sign == NULL && member->self.is_id_generated && roster->brokers.count == 2 &&
           roster->brokers.items[0].is_id_generated && roster->brokers.items[1].is_id_generated &&
           clock_monotonic_ms() - attempt->registered_ms >= (uint64_t)member->timeout_ms;
}

static void report_members(const struct member *member, struct arena *arena,
                           const struct roster *roster)
{
    struct ints ids = {0};
    EACH(broker, roster->brokers) {
        if (broker->state == ROSTER_MEMBER) {
            ints_add(arena, &ids, broker->id);
        }
    }
    log_warn(MEMBER_LOG,
             "Waiting to join cluster %s, whose data is on broker %s. Start or restart "
             "that broker. If the data is gone for good, delete the node %s in ZooKeeper, or "
             "ZooKeeper's volume.",
             roster->cluster_id, ints_join(arena, ids, ", "), member->session.path);
}

/* A starting ZooKeeper accepts connections that it never serves, so running members may reach it
 * one timeout later than this broker. */
static uint64_t grace_ms(const struct attempt *attempt)
{
    return attempt->has_failed && attempt->member->sign != NULL ? STARTUP_GRACE_MS : GRACE_MS;
}

/* Returns whether the roster names the broker as a member. */
static bool step(struct attempt *attempt, struct arena *arena, struct roster *roster)
{
    struct member *member = attempt->member;
    struct roster_broker *own = NULL;
    EACH(broker, roster->brokers) {
        own = strcmp(broker->process, member->self.process) == 0 ? broker : own;
    }
    if (own == NULL) {
        enter(attempt, arena, roster);
        return false;
    }
    member->self.id = own->id;
    if (attempt->registered_ms == 0) {
        attempt->registered_ms = clock_monotonic_ms();
    }
    if (own->state == ROSTER_MEMBER) {
        return true; /* the response to the write was lost */
    }
    bool is_first = roster_members(roster, -1) == 0;
    if (is_first || (own->state == ROSTER_WAITING && succeeds_lone_broker(attempt, roster))) {
        if (clock_monotonic_ms() - attempt->registered_ms < grace_ms(attempt)) {
            return false;
        }
        attempt->created_ms = clock_wall_ms();
        member_replace_cluster(roster, attempt->cluster_id, attempt->created_ms);
        own = roster_find(roster, member->self.id);
    } else if (own->state == ROSTER_WAITING) {
        if (!attempt->awaits_admission) { /* the time until now was ZooKeeper's */
            attempt->awaits_admission = true;
            attempt->next_report_ms = clock_monotonic_ms() + FIRST_REPORT_MS;
        }
        if (is_report_due(attempt)) {
            report_members(member, arena, roster);
        }
        return false;
    }
    own->state = ROSTER_MEMBER;
    return roster_write(&member->session, arena, roster);
}

static bool has_waited_enough(const struct attempt *attempt)
{
    const struct member *member = attempt->member;
    uint64_t limit_ms = (uint64_t)member->timeout_ms;
    if (member->session.failure.code == FAILURE_UNRESOLVED && limit_ms > UNRESOLVED_MS) {
        limit_ms = UNRESOLVED_MS;
    }
    return clock_monotonic_ms() - attempt->started_ms >= limit_ms;
}

static bool is_zookeeper_remote(const struct zookeeper *session)
{
    assert(session->servers.count > 0);
    EACH(server, session->servers) {
        if (host_name_locate(server->host) == HOST_OTHER_MACHINE) {
            return true;
        }
    }
    return false;
}

static bool advertises_loopback(const struct member *member, struct arena *arena)
{
    struct address own;
    assert(member->self.endpoints.count > 0);
    return client_parse_address(arena, roster_address(member->self.endpoints.items[0]), &own) &&
           host_name_locate(own.host) == HOST_LOOPBACK;
}

/* Evidence that other brokers may meet in this ZooKeeper, or null. Where the services have separate
 * addresses, no broker could reach one whose inter-broker address is loopback. */
static const char *find_wait_reason(struct member *member, struct arena *arena)
{
    const struct zookeeper *session = &member->session;
    assert(session->failure.code != 0);
    if (member->sign != NULL) {
        return text_format(&member->arena, "%s indicates several brokers", member->sign);
    }
    if (session->failure.code == FAILURE_UNRESOLVED) {
        return NULL;
    }
    if (is_zookeeper_remote(session)) {
        return advertises_loopback(member, arena)
                   ? NULL
                   : "It is on another host, so other brokers may use it";
    }
    return session->has_connected ? "It is running, so other brokers may use it" : NULL;
}

/* Kafka would exit by now. A stack may have dropped its ZooKeeper, so a lone broker starts. */
static bool starts_alone(struct attempt *attempt, struct arena *arena, struct roster *roster)
{
    struct member *member = attempt->member;
    const char *cause = member->session.failure.message;
    attempt->has_failed = true;
    if (attempt->wait_reason == NULL) {
        attempt->wait_reason = find_wait_reason(member, arena);
    }
    const char *reason = attempt->wait_reason;
    if (reason != NULL || attempt->registered_ms != 0 || !has_waited_enough(attempt)) {
        if (is_report_due(attempt)) {
            log_warn(
                MEMBER_LOG, "Waiting for ZooKeeper at %s, where the brokers meet: %s.%s%s%s",
                member->connect, cause, reason != NULL ? " " : "", reason != NULL ? reason : "",
                reason != NULL ? ". If this is the only one, remove KAFKA_ZOOKEEPER_CONNECT." : "");
        }
        return false;
    }
    log_warn(MEMBER_LOG,
             "Starting a new cluster without ZooKeeper at %s: %s. If this is the only "
             "broker, remove KAFKA_ZOOKEEPER_CONNECT to start at once.",
             member->connect, cause);
    attempt->created_ms = clock_wall_ms();
    *roster = (struct roster){attempt->cluster_id, attempt->created_ms, .origin = ""};
    member->self.state = ROSTER_MEMBER;
    roster_put(arena, roster, &member->self);
    return true;
}

enum status registration_run(struct member *member, const char *cluster_id, struct roster *roster)
{
    uint64_t now_ms = clock_monotonic_ms();
    struct attempt attempt = {member, cluster_id, -1, now_ms,
                              .next_report_ms = now_ms + FIRST_REPORT_MS};
    assert(member->origin == MEMBER_NEW && member->self.state == ROSTER_WAITING);
    while (member->origin == MEMBER_NEW) {
        struct arena arena;
        struct roster read;
        array_arena_init(&arena);
        member->session.failure.code = 0;
        bool is_done =
            roster_read(&member->session, &arena, &read) && step(&attempt, &arena, &read);
        if (is_done ||
            (member->session.failure.code != 0 && starts_alone(&attempt, &arena, &read))) {
            bool is_own =
                read.created_ms == attempt.created_ms && strcmp(read.cluster_id, cluster_id) == 0;
            member->origin = is_own ? MEMBER_FOUNDER : MEMBER_JOINER;
            member->self.state = ROSTER_MEMBER;
            member_remember(member, &arena, &read);
            if (!roster_parse(&member->arena, view_text(roster_format(&arena, &read)), roster)) {
                roster->requests.count = 0;
            }
        }
        arena_free(&arena);
        if (attempt.is_duplicate) {
            return STATUS_INVALID;
        }
        if (member->origin == MEMBER_NEW && !zookeeper_wait(&member->session, RETRY_MS)) {
            return STATUS_CLOSED;
        }
    }
    return STATUS_OK;
}

enum status registration_refresh(struct member *member)
{
    struct attempt attempt = {member, .started_ms = clock_monotonic_ms()};
    for (;;) {
        struct arena arena;
        struct roster roster;
        array_arena_init(&arena);
        bool is_done = roster_read(&member->session, &arena, &roster);
        enum member_verdict verdict =
            is_done ? member_reconcile(member, &arena, &roster) : MEMBER_FOREIGN;
        is_done &= verdict != MEMBER_CHANGED || roster_write(&member->session, &arena, &roster);
        if (is_done && verdict != MEMBER_FOREIGN) {
            member_remember(member, &arena, &roster);
        }
        arena_free(&arena);
        if (is_done || has_waited_enough(&attempt)) {
            return STATUS_OK;
        }
        if (!zookeeper_wait(&member->session, RETRY_MS)) {
            return STATUS_CLOSED;
        }
    }
}
