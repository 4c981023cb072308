/* A changed mirror's threads are interrupted at one tick, and replaced at a later one. */
#include "features/mirror/mirrors.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "features/mirror/runner.h"
#include "broker/net/local_socket.h"
#include "broker/peer/peers.h"
#include "broker/security/node_security.h"

struct mirrors {
    struct mirror_node node;
    struct mirror_runner *runners[MIRRORS_MAX];
    size_t count;
};

struct mirrors *mirrors_new(struct broker *broker, const struct mirror_service *service,
                            struct service_memory *memory)
{
    struct mirrors *mirrors = memory_new_zero(1, sizeof *mirrors);
    assert(broker->threaded && service != NULL);
    mirrors->node = (struct mirror_node){broker, service};
    mirrors->node.memory = service_memory_pool(memory, MEMORY_MIRROR, MEMORY_WORK);
    pthread_mutex_init(&mirrors->node.lock, NULL);
    pthread_cond_init(&mirrors->node.appended, NULL);
    return mirrors;
}

/* False on a node that is only a controller. */
static bool choose_listener(struct mirror_node *node)
{
    const struct broker *broker = node->broker;
    struct listener *listener = &node->listener;
    if (node->address == NULL && local_socket_listener(broker, listener)) {
        node->address = view_copy_text(listener->advertised_host);
        node->dial = broker->in_cluster
                         ? node_security_dial(broker->security, listener->name, listener->protocol)
                         : NULL;
    }
    return node->address != NULL;
}

static struct mirror_runner *find_runner(const struct mirrors *mirrors, struct view name)
{
    for (size_t i = 0; i < mirrors->count; i++) {
        if (view_equal(mirrors->runners[i]->host.mirror->name, name)) {
            return mirrors->runners[i];
        }
    }
    return NULL;
}

static void define(struct mirror_runner *runner, const struct mirror_image *image,
                   const struct mirror_record *mirror)
{
    assert(mirror->state < MIRROR_PROMOTED);
    log_info("mirror", "Mirror %.*s is %s.", VIEW_PRINT(mirror->name),
             mirror_state_name(mirror->state));
    mirror_runner_define(runner, image->mirrors, mirror);
}

static void add_runners(struct mirrors *mirrors, const struct mirror_image *image)
{
    for (size_t i = 0; i < record_table_count(image->mirrors) && mirrors->count < MIRRORS_MAX;
         i++) {
        const struct mirror_record *mirror = record_table_at(image->mirrors, i);
        bool is_new =
            mirror->state != MIRROR_PROMOTED && find_runner(mirrors, mirror->name) == NULL;
        struct mirror_runner *runner = is_new ? mirror_runner_new(&mirrors->node) : NULL;
        if (runner != NULL) {
            define(runner, image, mirror);
            mirrors->runners[mirrors->count++] = runner;
        }
    }
}

static void update_runner(struct mirrors *mirrors, size_t index, const struct mirror_image *image)
{
    assert(index < mirrors->count);
    struct mirror_runner *runner = mirrors->runners[index];
    const struct mirror_record *known = runner->host.mirror;
    const struct mirror_record *mirror = mirror_image_find(image, known->name);
    runner->host.memory_bytes = memory_pool_limit(mirrors->node.memory) / mirrors->count;
    if (mirror != NULL && uuid_equal(mirror->revision, known->revision)) {
        mirror_runner_start(runner);
    } else if (!mirror_runner_stop(runner, false)) {
        return;
    } else if (mirror != NULL && mirror->state != MIRROR_PROMOTED) {
        define(runner, image, mirror);
        mirror_runner_start(runner);
    } else {
        log_info("mirror", "Mirror %.*s is %s; its topics are writable.", VIEW_PRINT(known->name),
                 mirror != NULL ? "promoted" : "deleted");
        mirror_runner_free(runner);
        mirrors->runners[index] = mirrors->runners[--mirrors->count];
    }
}

void mirrors_tick(struct mirrors *mirrors, const struct mirror_image *image)
{
    if (mirrors == NULL || (mirrors->count == 0 && record_table_count(image->mirrors) == 0) ||
        !atomic_load(&mirrors->node.broker->serving) || !choose_listener(&mirrors->node)) {
        return;
    }
    mirrors_lock(mirrors);
    if (!mirrors->node.is_stopping) {
        add_runners(mirrors, image);
        for (size_t i = mirrors->count; i > 0; i--) {
            update_runner(mirrors, i - 1, image);
        }
    }
    mirrors_unlock(mirrors);
}

void mirrors_stop(struct mirrors *mirrors)
{
    pthread_mutex_lock(&mirrors->node.lock);
    assert(!mirrors->node.is_stopping);
    mirrors->node.is_stopping = true;
    pthread_cond_broadcast(&mirrors->node.appended);
    pthread_mutex_unlock(&mirrors->node.lock);
    for (size_t i = 0; i < mirrors->count; i++) {
        mirror_runner_stop(mirrors->runners[i], true);
    }
}

void mirrors_free(struct mirrors *mirrors)
{
    assert(mirrors->node.is_stopping);
    for (size_t i = 0; i < mirrors->count; i++) {
        mirror_runner_free(mirrors->runners[i]);
    }
    pthread_mutex_destroy(&mirrors->node.lock);
    pthread_cond_destroy(&mirrors->node.appended);
    free(mirrors->node.address);
    free(mirrors);
}

void mirrors_lock(struct mirrors *mirrors)
{
    if (mirrors != NULL) {
        pthread_mutex_lock(&mirrors->node.lock);
    }
}

void mirrors_unlock(struct mirrors *mirrors)
{
    if (mirrors != NULL) {
        pthread_mutex_unlock(&mirrors->node.lock);
    }
}

struct mirror_sample mirrors_sample(const struct mirrors *mirrors,
                                    const struct mirror_record *mirror)
{
    static const struct mirror_report empty;
    const struct mirror_runner *runner =
        mirrors != NULL ? find_runner(mirrors, mirror->name) : NULL;
    bool is_current = runner != NULL && uuid_equal(runner->host.mirror->revision, mirror->revision);
    struct mirror_sample sample = {.copied_bytes = runner != NULL ? runner->copied_bytes : 0};
    for (int role = 0; role < MIRROR_ROLES; role++) {
        sample.reports[role] = is_current ? &runner->threads[role].report : &empty;
    }
    return sample;
}

void mirrors_ask_check(struct mirrors *mirrors, struct view name, int64_t check_id)
{
    struct mirror_runner *runner = mirrors != NULL ? find_runner(mirrors, name) : NULL;
    if (runner != NULL) {
        runner->host.check_id = check_id;
    }
}

bool mirrors_is_coordinator(const struct broker *broker, const struct cluster_image *cluster)
{
    assert(cluster_image_find(cluster, broker->node_id) != NULL);
    const struct cluster_broker *other = cluster->brokers;
    for (; other->id != broker->node_id; other++) {
        if (!other->is_fenced && !other->is_stopping && peers_is_alive(broker, other->id)) {
            return false;
        }
    }
    return !other->is_fenced;
}
