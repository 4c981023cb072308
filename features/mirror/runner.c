/* Appends go straight to the shards, so batches pass no socket and no request limit. */
#include "features/mirror/runner.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/memory.h"
#include "broker/config/carried.h"
#include "broker/config/describe.h"
#include "broker/config/value.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/net/local_socket.h"
#include "broker/replica/import.h"
#include "io/threads.h"
#include "messages/errors.h"

enum { THREAD_STACK_BYTES = 1024 * 1024, RESPONSE_PART = 4 };

struct runner_import {
    struct import import;
    struct staged_delays staged;
    struct mail mail;
    struct mirror_runner *runner;
    size_t bytes;
};

static struct mirror_runner *runner_of(struct mirror_host *host)
{
    return container_of(host, struct mirror_runner, host);
}

static int connect_local(struct mirror_host *host)
{
    struct mirror_node *node = runner_of(host)->node;
    return local_socket_open(&node->broker->shards[0], &node->listener, NULL);
}

static void import_done(struct import *import)
{
    struct runner_import *own = container_of(import, struct runner_import, import);
    struct mirror_runner *runner = own->runner;
    struct mirror_node *node = runner->node;
    import_free(import);
    buffer_free(&own->staged.batches);
    pthread_mutex_lock(&node->lock);
    assert(runner->pending_imports > 0);
    runner->copied_bytes += import->error == KAFKA_NONE ? own->bytes : 0;
    if (--runner->pending_imports == 0) {
        pthread_cond_broadcast(&node->appended);
    }
    pthread_mutex_unlock(&node->lock);
}

static void staging_done(struct shard_task *task)
{
    struct runner_import *own = container_of(task, struct runner_import, staged.done);
    own->import.error = own->staged.error;
    import_start(own->staged.shard, &own->import);
}

/* The revision fences a copier that has not seen a pause or a promotion yet. */
static void import_arrived(struct shard *shard, struct mail *mail)
{
    struct runner_import *own = container_of(mail, struct runner_import, mail);
    const struct mirror_record *known = own->runner->host.mirror;
    const struct mirror_record *current =
        mirror_image_find(&shard->metadata->cluster->mirrors, known->name);
    if (current == NULL || !uuid_equal(current->revision, known->revision) ||
        atomic_load(&shard->broker->stopping)) {
        own->import.error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        import_done(&own->import);
    } else if (own->staged.step != STAGING_NONE) {
        staged_delays_run(shard, own->import.group_id, own->import.partition, &own->staged);
    } else {
        import_start(shard, &own->import);
    }
}

static void begin_appends(struct mirror_host *host, const struct mirror_append *appends,
                          int32_t count)
{
    struct mirror_runner *runner = runner_of(host);
    assert(runner->imports == NULL && count > 0);
    runner->imports = memory_new_zero((size_t)count, sizeof *runner->imports);
    runner->import_count = runner->pending_imports = count;
    size_t bytes = 0;
    shard_batch_begin();
    for (int32_t i = 0; i < count; i++) {
        const struct mirror_append *append = &appends[i];
        struct runner_import *own = &runner->imports[i];
        *own = (struct runner_import){{append->group_id, append->partition, append->expected_end,
                                       append->log_start, append->aborts_transactions, import_done},
                                      .mail.run = import_arrived,
                                      .runner = runner,
                                      .bytes = append->batches.length};
        own->import.min_epoch = host->mirror->first_epoch;
        const struct mirror_staging *staging = &append->staging;
        own->staged =
            (struct staged_delays){staging->step, .position = staging->position,
                                   .final_offset = staging->final_offset, .done.run = staging_done};
        if (staging->batches.length > 0) {
            buffer_append(&own->staged.batches, staging->batches.data, staging->batches.length);
        }
        import_add(&own->import, append->batches);
        bytes += append->batches.length + staging->batches.length;
        shard_post_batched(broker_shard_of(runner->node->broker, append->group_id), &own->mail);
    }
    shard_batch_end();
    memory_pool_charge(runner->node->memory, &runner->charged_bytes, bytes * MIRROR_BATCH_COPIES);
}

static bool end_appends(struct mirror_host *host, struct mirror_append *appends)
{
    struct mirror_runner *runner = runner_of(host);
    struct mirror_node *node = runner->node;
    assert(runner->imports != NULL);
    pthread_mutex_lock(&node->lock);
    while (runner->pending_imports > 0 && !node->is_stopping) {
        pthread_cond_wait(&node->appended, &node->lock);
    }
    bool is_done = runner->pending_imports == 0;
    pthread_mutex_unlock(&node->lock);
    memory_pool_charge(node->memory, &runner->charged_bytes, 0);
    if (!is_done) {
        return false;
    }
    for (int32_t i = 0; i < runner->import_count; i++) {
        const struct import *import = &runner->imports[i].import;
        const struct staged_delays *staged = &runner->imports[i].staged;
        appends[i].staging = (struct mirror_staging){staged->step, VIEW_EMPTY, staged->position,
                                                     staged->final_offset, staged->first_offset};
        appends[i].error = import->error;
        appends[i].start_offset = import->start_offset;
        appends[i].end_offset = import->end_offset;
    }
    free(runner->imports);
    runner->imports = NULL;
    return true;
}

static void check_acls(struct mirror_host *host, size_t acl_count, struct losses *losses)
{
    const struct config *config = runner_of(host)->node->broker->config;
    carried_check_acls(config, acl_count, losses);
    if (acl_count > 0 && !host->mirror->copies_acls && carried_acls_are_enforced(config) &&
        config_bool(config, CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND)) {
        losses_add(losses, "Access control: the source has ACLs, but the mirror has no --acls and "
                           "allow.everyone.if.no.acl.found is true here, so every client may read "
                           "and write the topics that have no ACL here.");
    }
}

static enum mirror_key key_fate(int resource_type, const char *name, const char *value)
{
    enum config_scope scope = CONFIG_SCOPE_BROKER;
    enum config_key key;
    if (resource_type != CONFIG_RESOURCE_BROKER) {
        scope = resource_type == CONFIG_RESOURCE_TOPIC ? CONFIG_SCOPE_TOPIC : CONFIG_SCOPE_GROUP;
    }
    if (scope == CONFIG_SCOPE_BROKER ? !carried_find_broker_key(name, &key)
                                     : !config_key_find(scope, view_text(name), &key)) {
        return MIRROR_KEY_STAYS;
    }
    const struct config_key_info *info = &config_keys[key];
    if (info->in_mirror == FATE_CARRIED) {
        return carried_guards_records(key) ? MIRROR_KEY_GUARDS_RECORDS : MIRROR_KEY_TRAVELS;
    }
    if (info->in_mirror == FATE_LOSS) {
        return carried_guards_records(key) ? MIRROR_KEY_LIMITS_RECORDS : MIRROR_KEY_LIMITS_ACCESS;
    }
    bool is_default =
        scope != CONFIG_SCOPE_BROKER && view_equal(view_text(value), view_text(info->default_text));
    return info->in_mirror == FATE_LISTED && !is_default ? MIRROR_KEY_STAYS : MIRROR_KEY_IS_MOOT;
}

static const char *value_of_listener(struct mirror_host *host, const char *name)
{
    const struct config *config = runner_of(host)->node->broker->config;
    enum config_key key;
    if (!carried_find_broker_key(name, &key) || config_keys[key].type == CONFIG_TYPE_PASSWORD) {
        return NULL;
    }
    struct view own = config_extra(config, name);
    return own.data != NULL ? (const char *)own.data : config_string(config, key);
}

/* Otherwise they connect only because the cluster resource has no ACL. */
static bool takes_cluster_acls(struct mirror_host *host)
{
    const struct config *config = runner_of(host)->node->broker->config;
    return config_trim(config_text(config, CONFIG_SUPER_USERS)).length > 0;
}

static void publish(struct mirror_host *host, enum mirror_role role, struct mirror_report report)
{
    struct mirror_runner *runner = runner_of(host);
    assert(role < MIRROR_ROLES);
    pthread_mutex_lock(&runner->node->lock);
    struct arena previous = runner->threads[role].report.arena;
    runner->threads[role].report = report;
    pthread_mutex_unlock(&runner->node->lock);
    arena_free(&previous);
}

struct mirror_runner *mirror_runner_new(struct mirror_node *node)
{
    int interrupt_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (interrupt_fd < 0) {
        return NULL;
    }
    const struct listener *listener = &node->listener;
    struct mirror_runner *runner = memory_new_zero(1, sizeof *runner);
    assert(node->address != NULL);
    runner->node = node;
    runner->host = (struct mirror_host){
        .interrupt_fd = interrupt_fd,
        .max_response_bytes = service_memory_budget(node->memory->account) / RESPONSE_PART,
        .address = node->address,
        .port = listener->advertised_port != 0 ? listener->advertised_port : listener->port,
        .incarnation = node->broker->self.incarnation,
        .connect_local = connect_local,
        .dial = node->dial,
        .begin_appends = begin_appends,
        .end_appends = end_appends,
        .check_acls = check_acls,
        .key_fate = key_fate,
        .listener_value = value_of_listener,
        .takes_cluster_acls = takes_cluster_acls,
        .publish = publish};
    return runner;
}

void mirror_runner_define(struct mirror_runner *runner, struct record_table *table,
                          const struct mirror_record *mirror)
{
    eventfd_t count;
    eventfd_read(runner->host.interrupt_fd, &count);
    for (int role = 0; role < MIRROR_ROLES; role++) {
        assert(!runner->threads[role].is_started);
        arena_free(&runner->threads[role].report.arena);
        runner->threads[role] = (struct mirror_thread){runner};
    }
    record_table_unref(runner->table);
    runner->table = record_table_ref(table);
    runner->host.mirror = mirror;
}

static void *run_thread(void *argument)
{
    struct mirror_thread *thread = argument;
    struct mirror_runner *runner = thread->runner;
    pthread_setname_np(pthread_self(), "mirror");
    runner->node->service->run[thread - runner->threads](&runner->host);
    atomic_store(&thread->is_done, true);
    return NULL;
}

void mirror_runner_start(struct mirror_runner *runner)
{
    assert(runner->host.mirror != NULL);
    for (int role = 0; role < MIRROR_ROLES; role++) {
        struct mirror_thread *thread = &runner->threads[role];
        if (!thread->is_started) {
            thread->is_started = thread_start(&thread->id, THREAD_STACK_BYTES, run_thread, thread);
        }
    }
}

bool mirror_runner_stop(struct mirror_runner *runner, bool waits)
{
    bool is_stopped = true;
    eventfd_write(runner->host.interrupt_fd, 1);
    for (int role = 0; role < MIRROR_ROLES; role++) {
        struct mirror_thread *thread = &runner->threads[role];
        if (thread->is_started && (waits || atomic_load(&thread->is_done))) {
            pthread_join(thread->id, NULL);
            thread->is_started = false;
        }
        is_stopped = is_stopped && !thread->is_started;
    }
    return is_stopped;
}

void mirror_runner_free(struct mirror_runner *runner)
{
    assert(runner->pending_imports == 0);
    mirror_runner_define(runner, NULL, NULL);
    close(runner->host.interrupt_fd);
    buffer_free(&runner->host.memos.offsets);
    buffer_free(&runner->host.memos.acls);
    free(runner->imports);
    free(runner);
}
