/* A bounded cache of sessions, each a hash of partitions. */
#include "broker/api/records/fetch_session.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/request/watch_set.h"
#include "io/clock.h"
#include "io/random.h"

void fetch_sessions_init(struct fetch_sessions *sessions, unsigned limit)
{
    *sessions = (struct fetch_sessions){.limit = limit};
    list_init(&sessions->by_use);
}

static struct session_key key_of(struct view name, struct uuid id, bool uses_ids,
                                 int32_t partition)
{
    struct session_key key = {.partition = partition};
    if (uses_ids) {
        key.topic_id = id;
    } else {
        key.name_hash = view_hash(0, name);
    }
    return key;
}

static size_t bytes_of(const struct session_partition *partition)
{
    enum { OVERHEAD_BYTES = 32 }; /* of an allocation */
    return sizeof *partition + OVERHEAD_BYTES +
           (partition->topic != NULL ? strlen(partition->topic) + OVERHEAD_BYTES : 0);
}

static void drop_partition(struct fetch_session *session, struct session_partition *partition)
{
    session->bytes -= bytes_of(partition);
    HASH_DEL(session->partitions, partition);
    list_unlink(&partition->active);
    standing_watch_release(partition->watch);
    free(partition->topic);
    free(partition);
}

static void release(const struct fetch_sessions *sessions, struct fetch_session *session)
{
    struct session_partition *partition;
    struct session_partition *next;
    HASH_ITER(hh, session->partitions, partition, next) {
        drop_partition(session, partition);
    }
    watch_set_end(session->watches, sessions->shard);
    if (sessions->shard != NULL) {
        client_memory_add(sessions->shard, CLIENT_SESSIONS, -(int64_t)session->admitted_bytes);
        client_memory_unclaim(sessions->shard, CLIENT_SESSIONS, &session->claim);
    }
    free(session);
}

static void leave(struct fetch_sessions *sessions, struct fetch_session *session)
{
    HASH_DEL(sessions->by_id, session);
    list_remove(&session->link);
    assert(sessions->count > 0);
    sessions->count--;
}

static void enter(struct fetch_sessions *sessions, struct fetch_session *session)
{
    HASH_ADD(hh, sessions->by_id, id, sizeof session->id, session);
    list_push_back(&sessions->by_use, &session->link);
    sessions->count++;
}

void fetch_session_end(struct fetch_sessions *sessions, struct fetch_session *session)
{
    leave(sessions, session);
    release(sessions, session);
}

void fetch_sessions_free(struct fetch_sessions *sessions)
{
    struct list_link *link;
    while ((link = list_first(&sessions->by_use)) != NULL) {
        fetch_session_end(sessions, container_of(link, struct fetch_session, link));
    }
}

static bool is_full(const struct fetch_sessions *sessions)
{
    return sessions->count >= sessions->limit ||
           (sessions->shard != NULL && client_memory_is_tight(sessions->shard, CLIENT_SESSIONS));
}

static void evict_stale(struct fetch_sessions *sessions, uint64_t now_ms)
{
    struct list_link *link = list_first(&sessions->by_use);
    while (is_full(sessions) && link != NULL) {
        struct list_link *next = list_next(&sessions->by_use, link);
        struct fetch_session *session = container_of(link, struct fetch_session, link);
        if (now_ms - session->used_ms < FETCH_SESSION_STALE_MS) {
            break;
        }
        if (!session->busy) {
            fetch_session_end(sessions, session);
        }
        link = next;
    }
}

struct fetch_session *fetch_session_new(struct fetch_sessions *sessions, bool uses_ids)
{
    uint64_t now_ms = clock_monotonic_ms();
    evict_stale(sessions, now_ms);
    if (sessions->count >= sessions->limit) {
        return NULL;
    }
    struct fetch_session *session = memory_new_zero(1, sizeof *session);
    do {
        session->id = (int32_t)random_below(INT32_MAX - 1) + 1;
    } while (fetch_session_find(sessions, session->id) != NULL);
    list_init(&session->active);
    session->epoch = 1;
    session->used_ms = now_ms;
    session->uses_ids = uses_ids;
    enter(sessions, session);
    return session;
}

struct fetch_session *fetch_session_find(struct fetch_sessions *sessions, int32_t id)
{
    struct fetch_session *session = NULL;
    HASH_FIND(hh, sessions->by_id, &id, sizeof id, session);
    return session;
}

struct fetch_session *fetch_session_take(struct fetch_sessions *sessions, int32_t id)
{
    struct fetch_session *session = fetch_session_find(sessions, id);
    if (session == NULL || session->busy) {
        return NULL;
    }
    leave(sessions, session);
    return session;
}

void fetch_session_put(struct fetch_sessions *sessions, struct fetch_session *session)
{
    assert(!session->busy);
    evict_stale(sessions, clock_monotonic_ms());
    if (fetch_session_find(sessions, session->id) == NULL &&
        sessions->count < 2 * (uint64_t)sessions->limit) {
        enter(sessions, session);
    } else {
        release(sessions, session);
    }
}

static struct session_partition *find_partition(struct fetch_session *session,
                                                const struct session_key *key)
{
    struct session_partition *partition = NULL;
    HASH_FIND(hh, session->partitions, key, sizeof *key, partition);
    return partition;
}

static void put_partition(struct fetch_session *session,
                          const struct fetch_request_fetch_topic *topic,
                          const struct fetch_request_fetch_partition *asked)
{
    struct session_key key =
        key_of(topic->topic, topic->topic_id, session->uses_ids, asked->partition);
    struct session_partition *partition = find_partition(session, &key);
    if (topic->topic.length > TOPIC_NAME_LONGEST) {
        return; /* there can be no such topic, and the name would be kept for each partition */
    }
    if (partition == NULL) {
        partition = memory_new_zero(1, sizeof *partition);
        partition->key = key;
        partition->topic = session->uses_ids ? NULL : view_copy_text(topic->topic);
        partition->sent_high_watermark = -1;
        partition->sent_log_start = -1;
        partition->order = session->next_order++;
        partition->counted_fetches = session->fetches;
        HASH_ADD(hh, session->partitions, key, sizeof partition->key, partition);
        session->bytes += bytes_of(partition);
    }
    partition->asked = *asked;
    fetch_session_activate(session, partition);
}

void fetch_session_update(struct fetch_sessions *sessions, struct fetch_session *session,
                          const struct fetch_request *request)
{
    for (int32_t t = 0; t < request->topics_count; t++) {
        const struct fetch_request_fetch_topic *topic = &request->topics[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            put_partition(session, topic, &topic->partitions[p]);
        }
    }
    for (int32_t t = 0; t < request->forgotten_topics_data_count; t++) {
        const struct fetch_request_forgotten_topic *topic = &request->forgotten_topics_data[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            struct session_key key = key_of(topic->topic, topic->topic_id, session->uses_ids,
                                            topic->partitions[p]);
            struct session_partition *partition = find_partition(session, &key);
            if (partition != NULL) {
                drop_partition(session, partition);
            }
        }
    }
    list_remove(&session->link);
    list_push_back(&sessions->by_use, &session->link);
}

bool fetch_session_admit(struct fetch_sessions *sessions, struct fetch_session *session,
                         const struct client_origin *origin)
{
    if (session->bytes <= session->admitted_bytes || sessions->shard == NULL) {
        return true;
    }
    const struct client_demand demand = {CLIENT_SESSIONS, session->bytes - session->admitted_bytes,
                                         origin, &session->claim};
    if (!client_memory_admit(sessions->shard, &demand)) {
        return false;
    }
    client_memory_add(sessions->shard, CLIENT_SESSIONS, (int64_t)demand.bytes);
    session->admitted_bytes = session->bytes;
    return true;
}

void fetch_session_activate(void *session, void *partition)
{
    struct session_partition *changed = partition;
    if (!changed->is_listed && !list_contains(&changed->active)) {
        list_push_back(&((struct fetch_session *)session)->active, &changed->active);
    }
}

void fetch_session_set_terms(struct fetch_session *session, const struct session_terms *terms)
{
    if (memcmp(&session->terms, terms, sizeof *terms) == 0) {
        return;
    }
    session->terms = *terms;
    for (struct session_partition *at = session->partitions; at != NULL; at = at->hh.next) {
        fetch_session_activate(session, at);
    }
}

static int by_order(const void *left, const void *right)
{
    const struct session_partition *a = *(struct session_partition *const *)left;
    const struct session_partition *b = *(struct session_partition *const *)right;
    return (a->order > b->order) - (a->order < b->order);
}

struct session_partition **fetch_session_list(struct fetch_session *session, size_t *count)
{
    struct list *active = &session->active;
    *count = list_length(active);
    struct session_partition **listed = memory_new(*count * sizeof(struct session_partition *));
    for (size_t i = 0; i < *count; i++) {
        listed[i] = container_of(list_pop_front(active), struct session_partition, active);
        listed[i]->is_listed = true;
    }
    qsort(listed, *count, sizeof(struct session_partition *), by_order);
    return listed;
}

void fetch_session_release_watches(struct fetch_session *session)
{
    for (struct session_partition *at = session->partitions; at != NULL; at = at->hh.next) {
        standing_watch_release(at->watch);
        at->watch = NULL;
        fetch_session_activate(session, at);
    }
}

int32_t fetch_session_next_epoch(int32_t epoch)
{
    assert(epoch >= 0);
    return epoch == INT32_MAX ? 1 : epoch + 1;
}
