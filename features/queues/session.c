/* The table of share sessions. The lock covers the table and the private fields of its sessions. */
#include "features/queues/session.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "features/queues/leader.h"
#include "features/queues/shard_state.h"
#include "messages/errors.h"

struct share_sessions {
    pthread_mutex_t lock;
    struct share_session *table;
    size_t partition_count; /* of all sessions */
    uint64_t last_holder;
};

struct share_sessions *share_sessions_new(void)
{
    struct share_sessions *sessions = memory_new_zero(1, sizeof *sessions);
    pthread_mutex_init(&sessions->lock, NULL);
    return sessions;
}

void share_session_unref(struct share_session *session)
{
    if (session != NULL && atomic_fetch_sub(&session->references, 1) == 1) {
        assert(atomic_load(&session->state) != SHARE_SESSION_OPEN);
        free(session);
    }
}

/* The table's reference passes to the caller. */
static void take_out(struct share_sessions *sessions, struct share_session *session,
                     enum share_session_state state)
{
    assert(sessions->table != NULL && sessions->partition_count >= session->partitions.count);
    assert((session == sessions->table) == (session->hh.prev == NULL));
    HASH_DEL(sessions->table, session);
    sessions->partition_count -= session->partitions.count;
    memory_free(session->partitions.items);
    session->partitions = (struct share_session_partitions){0};
    atomic_store(&session->state, (int)state);
}

void share_sessions_free(struct share_sessions *sessions)
{
    assert(sessions->table == NULL); /* each has ended with its connection */
    pthread_mutex_destroy(&sessions->lock);
    free(sessions);
}

size_t share_sessions_count(struct share_sessions *sessions)
{
    pthread_mutex_lock(&sessions->lock);
    size_t count = HASH_COUNT(sessions->table);
    pthread_mutex_unlock(&sessions->lock);
    return count;
}

int share_session_partition_compare(const void *left, const void *right)
{
    const struct share_session_partition *a = left;
    const struct share_session_partition *b = right;
    int order = memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static bool has(struct share_session_partitions set, const struct share_session_partition *one)
{
    return set.count > 0 &&
           bsearch(one, set.items, set.count, sizeof *one, share_session_partition_compare) != NULL;
}

/* The partitions of a session after the step; the caller frees them. */
static struct share_session_partitions updated(struct share_session_partitions old,
                                               const struct share_session_step *step)
{
    const struct share_session_partitions added = step->added;
    struct share_session_partitions all = {
        memory_new((old.count + added.count) * sizeof *all.items), 0};
    for (size_t o = 0, a = 0; o < old.count || a < added.count;) {
        int order = o == old.count ? 1
                    : a == added.count
                        ? -1
                        : share_session_partition_compare(&old.items[o], &added.items[a]);
        struct share_session_partition one = order <= 0 ? old.items[o++] : added.items[a];
        a += order >= 0;
        one.is_new |= order > 0;
        if (!has(step->forgotten, &one)) {
            all.items[all.count++] = one;
        }
    }
    return all;
}

static bool fits(const struct share_sessions *sessions, const struct share_session *old,
                 size_t count)
{
    size_t others = sessions->partition_count - (old != NULL ? old->partitions.count : 0);
    return count <= SHARE_SESSION_MAX_PARTITIONS &&
           others + count <= SHARE_BROKER_MAX_SESSION_PARTITIONS;
}

static int16_t open_session(struct share_sessions *sessions, struct request *request,
                            struct share_session_step *step, struct view key)
{
    assert(step->epoch == SHARE_EPOCH_OPEN && !request->connection->closed);
    struct share_session *old = step->session;
    size_t limit =
        (size_t)config_int(request->home->broker->config, CONFIG_GROUP_SHARE_MAX_SHARE_SESSIONS);
    if ((old == NULL && HASH_COUNT(sessions->table) >= limit) ||
        !fits(sessions, old, step->added.count)) {
        return KAFKA_SHARE_SESSION_LIMIT_REACHED;
    }
    struct share_session *session = memory_new_zero(1, sizeof *session + key.length);
    memcpy(session->key, key.data, key.length);
    session->holder = old != NULL ? old->holder : ++sessions->last_holder;
    session->connection = request->connection;
    session->partitions = updated(session->partitions, step);
    session->epoch = 1;
    atomic_init(&session->state, SHARE_SESSION_OPEN);
    atomic_init(&session->references, 1);
    if (old != NULL) {
        take_out(sessions, old, SHARE_SESSION_REPLACED);
        share_session_unref(old);
    }
    HASH_ADD_KEYPTR(hh, sessions->table, session->key, key.length, session);
    sessions->partition_count += session->partitions.count;
    request->connection->has_share_sessions = true;
    step->session = session;
    return KAFKA_NONE;
}

static int16_t advance(struct share_sessions *sessions, const struct share_session_step *step)
{
    assert(atomic_load(&step->session->state) == SHARE_SESSION_OPEN);
    struct share_session *session = step->session;
    if (session->epoch != step->epoch) {
        return KAFKA_INVALID_SHARE_SESSION_EPOCH;
    }
    if (step->added.count > 0 || step->forgotten.count > 0) {
        struct share_session_partitions all = updated(session->partitions, step);
        if (!fits(sessions, session, all.count)) {
            memory_free(all.items);
            return KAFKA_SHARE_SESSION_LIMIT_REACHED;
        }
        sessions->partition_count += all.count - session->partitions.count;
        memory_free(session->partitions.items);
        session->partitions = all;
    }
    session->epoch = session->epoch < INT32_MAX ? session->epoch + 1 : 1;
    return KAFKA_NONE;
}

static void copy_partitions(struct request *request, struct share_session_step *step)
{
    struct share_session_partitions own = step->session->partitions;
    step->partitions.items = request_take(request, own.count, sizeof *own.items);
    step->partitions.count = own.count;
    step->turn = step->session->fetch_count++;
    for (size_t i = 0; i < own.count; i++) {
        step->partitions.items[i] = own.items[i];
        own.items[i].is_new = false;
    }
}

/* The member id's length, the member id and the group id. */
static struct view key_of(struct request *request, const struct share_session_step *step)
{
    assert(step->member.length <= SHARE_MEMBER_ID_MAX_BYTES && step->group.data != NULL);
    size_t length = 1 + step->member.length + step->group.length;
    uint8_t *key = request_take(request, length, 1);
    key[0] = (uint8_t)step->member.length;
    memcpy(key + 1, step->member.data, step->member.length);
    memcpy(key + 1 + step->member.length, step->group.data, step->group.length);
    return (struct view){key, length};
}

int16_t share_session_step(struct request *request, struct share_session_step *step)
{
    struct share_sessions *sessions = share_sessions_of(request->home);
    struct view key = key_of(request, step);
    int16_t error = KAFKA_NONE;
    pthread_mutex_lock(&sessions->lock);
    HASH_FIND(hh, sessions->table, key.data, key.length, step->session);
    if (step->epoch == SHARE_EPOCH_OPEN && !request->connection->closed) {
        error = open_session(sessions, request, step, key);
    } else if (step->session == NULL) {
        error = KAFKA_SHARE_SESSION_NOT_FOUND;
    } else if (step->epoch == SHARE_EPOCH_CLOSE) {
        take_out(sessions, step->session, SHARE_SESSION_CLOSED);
    } else {
        error = advance(sessions, step);
    }
    if (error != KAFKA_NONE) {
        step->session = NULL;
    } else if (step->epoch != SHARE_EPOCH_CLOSE) {
        atomic_fetch_add(&step->session->references, 1);
        atomic_store(&step->session->home, request->home);
        if (step->fetches) {
            copy_partitions(request, step);
        }
    }
    pthread_mutex_unlock(&sessions->lock);
    return error;
}

struct share_session *share_session_find(struct request *request, struct view group,
                                         struct view member)
{
    struct share_sessions *sessions = share_sessions_of(request->home);
    struct view key = key_of(request, &(struct share_session_step){group, member});
    struct share_session *session;
    pthread_mutex_lock(&sessions->lock);
    HASH_FIND(hh, sessions->table, key.data, key.length, session);
    if (session != NULL) {
        atomic_fetch_add(&session->references, 1);
    }
    pthread_mutex_unlock(&sessions->lock);
    return session;
}

void share_sessions_connection_closed(struct connection *connection)
{
    assert(connection->closed);
    if (!connection->has_share_sessions) {
        return;
    }
    struct share_sessions *sessions = share_sessions_of(connection->shard);
    struct share_session *session;
    struct share_session *next;
    pthread_mutex_lock(&sessions->lock);
    HASH_ITER(hh, sessions->table, session, next) {
        if (session->connection == connection) {
            take_out(sessions, session, SHARE_SESSION_CLOSED);
            share_leaders_release(connection->shard, session->holder);
            share_session_unref(session);
        }
    }
    pthread_mutex_unlock(&sessions->lock);
}
