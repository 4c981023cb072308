/* Two lists for each shard. An unauthenticated connection never migrates. */
#include "broker/net/unauthenticated.h"

#include <assert.h>

#include "broker/net/connection.h"
#include "broker/net/transport.h"
#include "broker/security/node_security.h"
#include "io/clock.h"

/* OpenSSL's state and buffers in the middle of a handshake, rounded up. */
enum { TLS_BYTES = 56 * 1024 };
enum { HANDSHAKES_PER_TURN = 4 };

static struct unauthenticated_set *set_of(const struct connection *connection)
{
    return &connection->shard->connections->unauthenticated;
}

static size_t charge_of(const struct unauthenticated *state)
{
    return state->frame_bytes + (state->has_tls ? TLS_BYTES : 0);
}

void unauthenticated_set_init(struct unauthenticated_set *set)
{
    list_init(&set->all);
    list_init(&set->charged);
}

void unauthenticated_add(struct connection *connection)
{
    struct unauthenticated *state = &connection->unauthenticated;
    assert(connection->listener->security != NULL && !unauthenticated_is_pending(state));
    state->opened_ms = clock_monotonic_ms();
    state->awaits_tls = connection->listener->security->tls != NULL;
    list_push_back(&set_of(connection)->all, &state->link);
}

void unauthenticated_remove(struct connection *connection)
{
    struct unauthenticated *state = &connection->unauthenticated;
    if (!unauthenticated_is_pending(state)) {
        return;
    }
    assert(set_of(connection)->charged_bytes >= charge_of(state));
    set_of(connection)->charged_bytes -= charge_of(state);
    list_remove(&state->link);
    list_unlink(&state->charged);
    *state = (struct unauthenticated){0};
}

static void charge(struct connection *connection, size_t bytes)
{
    struct unauthenticated *state = &connection->unauthenticated;
    struct unauthenticated_set *set = set_of(connection);
    size_t limit = UNAUTHENTICATED_POOL_BYTES / (size_t)connection->shard->broker->shard_count;
    assert(unauthenticated_is_pending(state));
    set->charged_bytes += bytes;
    list_push_back_once(&set->charged, &state->charged);
    struct list_link *link = list_first(&set->charged);
    while (set->charged_bytes > limit && link != NULL) {
        struct connection *other = container_of(link, struct connection, unauthenticated.charged);
        link = list_next(&set->charged, link);
        if (other != connection) {
            connection_close(other, "too many connections are authenticating at once");
        }
    }
}

static void end_turn(struct shard_task *task)
{
    container_of(task, struct unauthenticated_set, end_of_turn)->handshakes = 0;
}

bool unauthenticated_start_tls(struct connection *connection)
{
    struct unauthenticated *state = &connection->unauthenticated;
    struct unauthenticated_set *set = set_of(connection);
    if (!state->awaits_tls || state->has_tls) {
        return true;
    }
    if (set->handshakes == HANDSHAKES_PER_TURN) {
        return false;
    }
    assert(transport_tls(connection->transport) == NULL);
    set->handshakes++;
    set->end_of_turn.run = end_turn;
    shard_defer(connection->shard, &set->end_of_turn);
    state->has_tls = true;
    charge(connection, TLS_BYTES);
    transport_use_tls(connection->transport, connection->listener->security->tls, NULL);
    return true;
}

void unauthenticated_charge_frame(struct connection *connection, size_t bytes)
{
    struct unauthenticated *state = &connection->unauthenticated;
    if (bytes > UNAUTHENTICATED_FREE_FRAME_BYTES && bytes > state->frame_bytes) {
        size_t more = bytes - state->frame_bytes;
        state->frame_bytes = bytes;
        charge(connection, more);
    }
}

void unauthenticated_tick(struct shard *shard, uint64_t now_ms)
{
    uint64_t limit_ms = shard->broker->connection_limits->authentication_ms;
    struct list_link *link;
    while ((link = list_first(&shard->connections->unauthenticated.all)) != NULL) {
        struct connection *oldest = container_of(link, struct connection, unauthenticated.link);
        if (oldest->unauthenticated.opened_ms + limit_ms >= now_ms) {
            break;
        }
        connection_close(oldest, "it did not authenticate within ottla.authentication.timeout.ms");
        assert(oldest->closed);
    }
}
