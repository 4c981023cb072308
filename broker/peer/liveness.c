/* A small table of atomics. A node that is lost is told as mail to each shard; nothing can fail. */
#include "broker/peer/liveness.h"

#include <assert.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdlib.h>

#include "base/list.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/net/shard.h"
#include "broker/node.h"
#include "io/clock.h"

struct node_mail {
    struct mail mail;
    int32_t node;
};

void liveness_init(struct liveness *liveness, uint32_t silent_ms)
{
    assert(silent_ms > LIVENESS_BEAT_MS);
    *liveness = (struct liveness){.silent_ms = silent_ms, .timeout_ms = silent_ms};
    for (int i = 0; i < LIVENESS_NODES; i++) {
        liveness->nodes[i].silent_ms = silent_ms;
    }
    pthread_mutex_init(&liveness->lock, NULL);
}

/* Requests name any id. */
static struct liveness_node *find(const struct liveness *liveness, int32_t node)
{
    if (node < 0) {
        return NULL;
    }
    uint32_t key = (uint32_t)node + 1;
    int hint = atomic_load_explicit(&liveness->hints[node % LIVENESS_HINTS], memory_order_relaxed);
    if (atomic_load_explicit(&liveness->nodes[hint].key, memory_order_acquire) == key) {
        return (struct liveness_node *)(uintptr_t)&liveness->nodes[hint];
    }
    for (int i = 0; i < LIVENESS_NODES; i++) {
        const struct liveness_node *place = &liveness->nodes[i];
        uint32_t found = atomic_load_explicit(&place->key, memory_order_acquire);
        if (found == key || found == 0) {
            return found == key ? (struct liveness_node *)(uintptr_t)place : NULL;
        }
    }
    return NULL;
}

/* An unused entry, or else that of the node that has been dead longest, or null. With the lock. */
static struct liveness_node *find_vacant(struct liveness *liveness, uint64_t now_ms)
{
    struct liveness_node *oldest = NULL;
    uint64_t oldest_ms = now_ms;
    for (int i = 0; i < LIVENESS_NODES; i++) {
        struct liveness_node *node = &liveness->nodes[i];
        if (liveness_id(node) < 0) {
            return node;
        }
        uint64_t heard_ms = atomic_load(&node->heard_ms);
        uint64_t used_ms = heard_ms > node->added_ms ? heard_ms : node->added_ms;
        if (used_ms < oldest_ms && !atomic_load(&node->alive) &&
            atomic_load(&node->incoming) == 0) {
            oldest = node;
            oldest_ms = used_ms;
        }
    }
    return now_ms - oldest_ms > LIVENESS_GONE_MS ? oldest : NULL;
}

/* Forgets the entry's previous node. With the lock; other threads may still read the entry. */
static void assign(struct liveness *liveness, struct liveness_node *node, int32_t id)
{
    node->heard_ms = node->since_ms = node->first_report_ms = node->last_report_ms = 0;
    node->wall_ms = 0;
    node->metadata = LIVENESS_NOT_ASKED;
    node->max_format_level = 0;
    node->disk_latency_us = 0;
    node->is_relayed = node->is_disk_slow = node->is_disk_full = false;
    node->is_foreign = node->back_told = false;
    node->incarnation = node->listening = node->controller = (struct uuid){0};
    for (int i = 0; i < LIVENESS_NODES / 64; i++) {
        node->reached[i] = 0;
    }
    node->key = (uint32_t)id + 1;
    liveness->hints[id % LIVENESS_HINTS] = (uint16_t)(node - liveness->nodes);
}

struct liveness_node *liveness_add(struct liveness *liveness, int32_t node)
{
    assert(node >= 0);
    struct liveness_node *found = find(liveness, node);
    if (found != NULL && atomic_load(&found->alive)) {
        return found;
    }
    uint64_t now_ms = clock_monotonic_ms();
    pthread_mutex_lock(&liveness->lock);
    found = find(liveness, node);
    if (found == NULL && (found = find_vacant(liveness, now_ms)) != NULL) {
        assign(liveness, found, node);
    }
    if (found != NULL) {
        found->added_ms = now_ms;
    }
    pthread_mutex_unlock(&liveness->lock);
    return found;
}

const struct liveness_node *liveness_find(const struct liveness *liveness, int32_t node)
{
    return find(liveness, node);
}

int32_t liveness_id(const struct liveness_node *node)
{
    return (int32_t)(atomic_load_explicit(&node->key, memory_order_relaxed) - 1);
}

void liveness_set_max_format_level(struct liveness *liveness, int32_t node, int16_t level)
{
    struct liveness_node *found = find(liveness, node);
    assert(level > 0);
    if (found != NULL) {
        atomic_store(&found->max_format_level, level);
    }
}

int16_t liveness_max_format_level(const struct liveness_node *node)
{
    return node == NULL ? 0 : atomic_load_explicit(&node->max_format_level, memory_order_relaxed);
}

void liveness_heard(struct liveness_node *node, uint64_t now_ms)
{
    assert(node != NULL);
    atomic_store_explicit(&node->heard_ms, now_ms, memory_order_release);
    if (!atomic_load_explicit(&node->alive, memory_order_relaxed) &&
        !atomic_exchange(&node->alive, true)) {
        log_info("peer", "Node %d is reachable.", liveness_id(node));
    }
}

static void tell_lost(struct shard *shard, struct mail *mail)
{
    struct node_mail *lost = container_of(mail, struct node_mail, mail);
    assert(lost->node != shard->broker->node_id);
    shard->broker->peer_listener->node_lost(shard, lost->node);
    free(lost);
}

static void tell_back(struct shard *shard, struct mail *mail)
{
    struct node_mail *back = container_of(mail, struct node_mail, mail);
    assert(back->node != shard->broker->node_id);
    shard->broker->peer_listener->node_back(shard, back->node);
    free(back);
}

static void tell_shards(struct broker *broker, const struct liveness_node *node,
                        void (*run)(struct shard *shard, struct mail *mail))
{
    for (int i = 0; i < broker->shard_count; i++) {
        struct node_mail *mail = memory_new_zero(1, sizeof *mail);
        mail->mail.run = run;
        mail->node = liveness_id(node);
        shard_post(&broker->shards[i], &mail->mail);
    }
}

static bool become_lost(struct broker *broker, struct liveness_node *node)
{
    if (!atomic_exchange(&node->alive, false) || atomic_load(&broker->stopping)) {
        return false;
    }
    atomic_store(&node->back_told, false); /* whoever finds it alive from now on tells so */
    tell_shards(broker, node, tell_lost);
    return true;
}

/* Whether another process of the node was known; this one is from now on. With the lock. */
static bool take_over(struct liveness_node *node, struct uuid incarnation, uint64_t now_ms)
{
    bool is_known = uuid_equal(node->incarnation, incarnation);
    bool is_other = !uuid_is_zero(node->incarnation) && !is_known;
    if (!is_known) {
        atomic_store_explicit(&node->since_ms, now_ms, memory_order_relaxed);
    }
    node->incarnation = incarnation;
    return is_other;
}

/* What the process before had promised or held in memory is gone, however quickly the next one
 * came: groups begin with it anew. */
static void process_replaced(struct broker *broker, struct liveness_node *node)
{
    if (become_lost(broker, node)) {
        log_warn("peer", "Node %d is unreachable: a new process has connected with its node.id, so "
                 "it probably restarted.", liveness_id(node));
    }
}

void liveness_told(struct broker *broker, int32_t node, struct uuid incarnation,
                   bool keeps_metadata)
{
    struct liveness_node *place = liveness_add(broker->liveness, node);
    if (place == NULL) {
        return;
    }
    atomic_store(&place->metadata, keeps_metadata ? LIVENESS_KEPT : LIVENESS_EMPTY);
    pthread_mutex_lock(&broker->liveness->lock);
    bool is_other = take_over(place, incarnation, clock_monotonic_ms());
    place->listening = incarnation;
    pthread_mutex_unlock(&broker->liveness->lock);
    if (is_other) {
        process_replaced(broker, place);
    }
}

bool liveness_join(struct broker *broker, struct liveness_node *node, struct uuid incarnation,
                   uint64_t now_ms)
{
    struct liveness *liveness = broker->liveness;
    pthread_mutex_lock(&liveness->lock);
    bool may_join = atomic_load(&node->incoming) == 0 ||
                    uuid_equal(node->incarnation, incarnation) ||
                    (!uuid_is_zero(incarnation) && uuid_equal(node->listening, incarnation)) ||
                    !liveness_is_alive(node, now_ms);
    bool is_other = false;
    if (may_join) {
        is_other = take_over(node, incarnation, now_ms);
        atomic_fetch_add(&node->incoming, 1);
    }
    pthread_mutex_unlock(&liveness->lock);
    if (is_other) {
        process_replaced(broker, node);
    }
    if (may_join) {
        liveness_heard(node, now_ms);
    }
    return may_join;
}

bool liveness_knows_process(struct liveness *liveness, int32_t node, struct uuid incarnation)
{
    const struct liveness_node *found = liveness_find(liveness, node);
    pthread_mutex_lock(&liveness->lock);
    bool is_known = found != NULL && uuid_equal(found->incarnation, incarnation);
    pthread_mutex_unlock(&liveness->lock);
    return is_known && !uuid_is_zero(incarnation);
}

bool liveness_is_listening(struct liveness *liveness, int32_t node, struct uuid incarnation)
{
    const struct liveness_node *found = liveness_find(liveness, node);
    pthread_mutex_lock(&liveness->lock);
    bool is_listening = found != NULL && uuid_equal(found->listening, incarnation);
    pthread_mutex_unlock(&liveness->lock);
    return is_listening && !uuid_is_zero(incarnation);
}

void liveness_is_controller(struct liveness *liveness, struct liveness_node *node,
                            struct uuid directory)
{
    assert(node != NULL);
    pthread_mutex_lock(&liveness->lock);
    node->controller = directory;
    pthread_mutex_unlock(&liveness->lock);
}

void liveness_forget_controller(struct liveness *liveness, int32_t node)
{
    struct liveness_node *found = find(liveness, node);
    if (found != NULL) {
        liveness_is_controller(liveness, found, (struct uuid){0});
    }
}

struct uuid liveness_controller(struct liveness *liveness, int32_t node)
{
    const struct liveness_node *found = liveness_find(liveness, node);
    pthread_mutex_lock(&liveness->lock);
    struct uuid directory = found != NULL ? found->controller : (struct uuid){0};
    pthread_mutex_unlock(&liveness->lock);
    return directory;
}

void liveness_left(struct broker *broker, struct liveness_node *node)
{
    int before = atomic_fetch_sub(&node->incoming, 1);
    assert(before > 0);
    if (before == 1 && become_lost(broker, node)) {
        log_warn("peer", "Node %d is unreachable: its connections closed.", liveness_id(node));
    }
}

uint64_t liveness_silent_ms(const struct liveness_node *node, uint64_t now_ms)
{
    uint64_t heard_ms = atomic_load_explicit(&node->heard_ms, memory_order_acquire);
    return now_ms > heard_ms ? now_ms - heard_ms : 0; /* another thread's time may be later */
}

static bool was_heard(const struct liveness_node *node, uint64_t now_ms)
{
    return liveness_silent_ms(node, now_ms) <= node->silent_ms;
}

bool liveness_is_alive(const struct liveness_node *node, uint64_t now_ms)
{
    return node != NULL && atomic_load(&node->alive) && was_heard(node, now_ms);
}

uint64_t liveness_known_ms(const struct liveness_node *node, uint64_t now_ms)
{
    if (!liveness_is_alive(node, now_ms)) {
        return 0;
    }
    uint64_t since_ms = atomic_load_explicit(&node->since_ms, memory_order_relaxed);
    return now_ms > since_ms ? now_ms - since_ms : 0;
}

bool liveness_is_dead(const struct liveness_node *node, uint64_t now_ms)
{
    return node == NULL ||
           (liveness_silent_ms(node, now_ms) > LIVENESS_GONE_MS && !atomic_load(&node->alive));
}

int liveness_controllers(struct liveness *liveness, uint64_t now_ms,
                         int32_t nodes[LIVENESS_NODES])
{
    int count = 0;
    pthread_mutex_lock(&liveness->lock);
    for (int i = 0; i < LIVENESS_NODES && liveness_id(&liveness->nodes[i]) >= 0; i++) {
        const struct liveness_node *node = &liveness->nodes[i];
        if (!uuid_is_zero(node->controller) &&
            liveness_silent_ms(node, now_ms) <= LIVENESS_LEFT_MS) {
            nodes[count++] = liveness_id(node);
        }
    }
    pthread_mutex_unlock(&liveness->lock);
    assert(count <= LIVENESS_NODES);
    return count;
}

/* An alarm was false if the same process is heard again before it counts as dead. */
static void adapt_timeout(struct liveness *liveness, uint64_t now_ms)
{
    for (int i = 0; i < LIVENESS_NODES; i++) {
        struct liveness_node *node = &liveness->nodes[i];
        if (node->timed_out_ms != 0 && atomic_load(&node->alive)) {
            if (atomic_load(&node->since_ms) < node->timed_out_ms &&
                now_ms - node->timed_out_ms < LIVENESS_GONE_MS) {
                false_alarms_add(&liveness->alarms, node->timed_out_ms, now_ms);
            }
            node->timed_out_ms = 0;
        }
    }
    uint32_t timeout_ms = false_alarms_timeout_ms(&liveness->alarms, liveness->silent_ms, now_ms);
    uint32_t before_ms = atomic_exchange(&liveness->timeout_ms, timeout_ms);
    if (timeout_ms == before_ms) {
        return;
    }
    log_at(timeout_ms > before_ms ? LOG_WARN : LOG_INFO, "peer",
           "The failure detection timeout is now %u ms. It rises while live nodes time out, which "
           "points to a lack of CPU time or to an unstable network.", timeout_ms);
    for (int i = 0; i < LIVENESS_NODES; i++) {
        liveness->nodes[i].silent_ms = timeout_ms;
    }
}

void liveness_check(struct broker *broker, uint64_t now_ms)
{
    adapt_timeout(broker->liveness, now_ms);
    for (int i = 0; i < LIVENESS_NODES; i++) {
        struct liveness_node *node = &broker->liveness->nodes[i];
        if (liveness_id(node) < 0) {
            break;
        }
        if (atomic_load(&node->alive) && !was_heard(node, now_ms) && become_lost(broker, node)) {
            node->timed_out_ms = now_ms;
            log_warn("peer", "Node %d is unreachable: no message from it for %u ms. Check that "
                     "node and the network.", liveness_id(node), node->silent_ms);
        }
        if (atomic_load(&node->alive) && !atomic_exchange(&node->back_told, true)) {
            tell_shards(broker, node, tell_back);
        }
    }
}
