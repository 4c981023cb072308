/* The linker puts this store in place of the URL's, and world events in place of its threads. A job
 * also runs while its node is paused or deposed, as a request on its way would. */
#include "tests/sim/cluster/remote/sim_store.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/store/remote_node.h"
#include "storage/remote/reference_index.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

enum { MAX_JOBS = 1024, MAX_CONFIGS = 16 };

struct sim_store sim_store;

static struct pending {
    struct log_job *job; /* null: the slot is free */
    struct thread_pool *pool;
    uint64_t serial;
    int node;
    enum status status;
} pending[MAX_JOBS];

static enum status draw_fault(struct store_error *error)
{
    if (sim_store.has_faults && world_chance(1500)) {
        sim_store.outage_ns = world.now_ns + world_random(3000) * MS_NS;
    }
    bool fails = sim_store.has_faults && (world.now_ns < sim_store.outage_ns || world_chance(60));
    return fails ? store_fail(error, STATUS_IO, "injected fault") : STATUS_OK;
}

struct sim_object *sim_store_find(const char *name)
{
    struct sim_object *object;
    HASH_FIND_STR(sim_store.objects, name, object);
    return object;
}

static enum status put(struct object_store *store, const char *name, struct view bytes,
                       struct store_error *error)
{
    enum status status = draw_fault(error);
    struct sim_object *object = sim_store_find(name);
    (void)store;
    if (status != STATUS_OK && world_chance(2)) {
        return status;
    }
    bool is_mutable = strstr(name, LAYOUT_BACKUPS REFERENCE_INDEX_NAME) != NULL ||
                      strcmp(strrchr(name, '/') + 1, LAYOUT_DESCRIPTION) == 0;
    if (object != NULL && is_mutable) {
        object->bytes.length = 0;
        buffer_append(&object->bytes, bytes.data, bytes.length);
    }
    if (object != NULL) {
        world_require(view_equal(bytes, buffer_view(&object->bytes)), "%s is overwritten", name);
        return status;
    }
    object = memory_new(sizeof *object);
    *object = (struct sim_object){.name = object_name("%s", name), .written_ns = world.now_ns};
    buffer_append(&object->bytes, bytes.data, bytes.length);
    HASH_ADD_STR(sim_store.objects, name.text, object);
    world_say("node %d writes %s", node_current()->id, name);
    check_remote_written(object);
    return status;
}

static enum status get(struct object_store *store, const char *name, struct object_range range,
                       struct buffer *out, struct store_error *error)
{
    const struct sim_object *object = sim_store_find(name);
    (void)store;
    if (object == NULL) {
        return store_fail(error, STATUS_NOT_FOUND, "not found");
    }
    struct view bytes = buffer_view(&object->bytes);
    bytes = range.is_whole ? bytes : view_slice(bytes, range.position, range.length);
    buffer_append(out, bytes.data, bytes.length);
    if (sim_store.has_faults && strstr(name, ".json") == NULL && world_chance(40)) {
        out->data[world_random(out->length)] ^= 1;
    }
    return draw_fault(error);
}

static enum status list(struct object_store *store, const char *folder,
                        struct object_listing *listing, struct store_error *error)
{
    size_t length = strlen(folder);
    (void)store;
    for (const struct sim_object *at = sim_store.objects; at != NULL; at = at->hh.next) {
        if (strncmp(at->name.text, folder, length) != 0) {
            continue;
        }
        struct object_name entry = at->name;
        char *slash = strchr(entry.text + length, '/');
        bool is_new = true;
        if (slash != NULL) {
            slash[1] = '\0';
            EACH_OBJECT(name, listing->names) {
                is_new &= strcmp(name, entry.text + length) != 0;
            }
        }
        if (is_new) {
            object_listing_add(listing, entry.text + length);
        }
    }
    return draw_fault(error);
}

static void drop(struct sim_object *object)
{
    assert(sim_store.objects != NULL && (object == sim_store.objects) == (object->hh.prev == NULL));
    HASH_DEL(sim_store.objects, object);
    buffer_free(&object->bytes);
    free(object);
}

static enum status remove_object(struct object_store *store, const char *name,
                                 struct store_error *error)
{
    enum status status = draw_fault(error);
    struct sim_object *object = sim_store_find(name);
    (void)store;
    if (object != NULL && (status == STATUS_OK || world_chance(2))) {
        world_say("node %d removes %s", node_current()->id, name);
        check_remote_removing(object);
        drop(object);
    }
    return status;
}

static void close_store(struct object_store *store)
{
    free(store);
}

static uint64_t latency_ns(void)
{
    return 1 + world_random(sim_store.has_faults && world_chance(100) ? 4000 : 8) * MS_NS;
}

static void job_returns(void *context, uint64_t serial)
{
    struct pending *slot = context;
    const struct pending ended = *slot;
    if (ended.job != NULL && ended.serial == serial) {
        slot->job = NULL;
        node_enter_place(ended.node);
        ended.job->done(ended.job, ended.status);
        node_leave_place(ended.node);
    }
}

static void job_runs(void *context, uint64_t serial)
{
    struct pending *slot = context;
    if (slot->job != NULL && slot->serial == serial) {
        node_enter_place(slot->node);
        slot->status = slot->job->run(slot->job);
        node_leave_place(slot->node);
        world_after(latency_ns(), job_returns, slot, serial);
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
struct object_store *__wrap_store_url_open(const struct config *config, const char *key,
                                           const char *url);
bool __wrap_thread_pool_submit(struct thread_pool *pool, struct list_link *link, size_t threads,
                               bool is_urgent);
void __wrap_thread_pool_stop(struct thread_pool *pool);
/* NOLINTEND(bugprone-reserved-identifier) */

struct object_store *__wrap_store_url_open(const struct config *config, const char *key,
                                           const char *url)
{
    struct object_store *store = memory_new(sizeof *store);
    (void)config, (void)key, (void)url;
    *store = (struct object_store){put, get, list, remove_object, close_store};
    return store;
}

bool __wrap_thread_pool_submit(struct thread_pool *pool, struct list_link *link, size_t threads,
                               bool is_urgent)
{
    struct pending *slot = pending;
    struct log_job *job = container_of(link, struct log_job, link);
    (void)threads, (void)is_urgent;
    while (slot->job != NULL) {
        world_require(++slot < pending + MAX_JOBS, "too many jobs wait for the store");
    }
    *slot = (struct pending){job, pool, slot->serial + 1, node_current()->id};
    world_after(latency_ns(), job_runs, slot, slot->serial);
    return true;
}

void __wrap_thread_pool_stop(struct thread_pool *pool)
{
    for (int i = 0; i < MAX_JOBS; i++) {
        if (pending[i].job != NULL && pending[i].pool == pool) {
            pending[i].job->done(pending[i].job, STATUS_CLOSED);
            pending[i].job = NULL;
        }
    }
}

void sim_store_start(void)
{
    sim_store = (struct sim_store){sim_store.is_enabled, .has_faults = true};
}

void sim_store_heal(void)
{
    sim_store.has_faults = false;
    sim_store.healed_ns = world.now_ns;
}

void sim_store_end(void)
{
    while (sim_store.objects != NULL) {
        drop(sim_store.objects);
    }
    check_remote_end();
}

int sim_store_settings(const char **overrides)
{
    const char *const settings[] = {
        chosen(CHOICE_REMOTE_GRACE) ? "ottla.remote.delete.grace.ms=700"
                                    : "ottla.remote.delete.grace.ms=0",
        "ottla.remote.url=file:///store",
        "remote.log.storage.system.enable=true",
        "remote.log.manager.task.interval.ms=200",
        "ottla.remote.sweep.interval.ms=1500",
        "ottla.remote.object.bytes=1024",
        "ottla.remote.timeout.ms=1000",
        "ottla.backup.interval.ms=1000",
        "ottla.backup.retention.ms=3000",
    };
    memcpy((void *)overrides, (const void *)settings, sizeof settings);
    return sim_store.is_enabled ? (int)(sizeof settings / sizeof *settings) : 0;
}

void sim_store_tier(struct create_topics_request_creatable_topic *topic)
{
    static struct create_topics_request_creatable_topic_config all[MAX_CONFIGS];
    const struct create_topics_request_creatable_topic_config added[] = {
        {VIEW_LITERAL("remote.storage.enable"), VIEW_LITERAL("true")},
        {VIEW_LITERAL("cleanup.policy"), VIEW_LITERAL("delete")},
        {VIEW_LITERAL("internal.segment.bytes"), VIEW_LITERAL("1500")},
        {VIEW_LITERAL("local.retention.bytes"),
         view_text(chosen(CHOICE_LOCAL_RETENTION) ? "1" : "0")},
    };
    if (sim_store.is_enabled) {
        for (int32_t i = 0; i < topic->configs_count; i++) {
            all[i] = topic->configs[i];
        }
        memcpy(all + topic->configs_count, added, sizeof added);
        topic->configs = all;
        topic->configs_count += (int32_t)(sizeof added / sizeof *added);
    }
}
