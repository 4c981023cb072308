/* A thread applies the manifest as a client of its own node, and repeats the parts that may still
 * succeed. It then sleeps until a client requests a declared topic that is missing.
 *
 * A single node gets ready when all is applied. A node of a cluster waits only
 * briefly, because the brokers that a topic needs may be waiting for this one's health check. A
 * failure that no retry can cure stops a node that is not ready yet. */
#include "cli/init/provisioner.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/quorum/cluster.h"
#include "broker/request/declared_topics.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"
#include "cli/init/local_access.h"
#include "client/admin/users.h"
#include "client/provision/apply.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/threads.h"
#include "server/feature_list.h"

enum { FIRST_ATTEMPT_MS = 3000, RETRY_MS = 1000, QUICK_RETRY_MS = 3 };
enum { PATIENCE_MS = 60000, OPTIONAL_MS = 600000, OPTIONAL_ALONE_MS = 30000 };
enum { THREAD_STACK_BYTES = 4 * 1024 * 1024 };

enum state { DUE, SETTLED, RELEASED /* an optional topic that may be auto-created */ };

/* The steps, after which comes one for each topic. */
enum { STEP_USERS, STEP_ACLS, STEP_GROUPS, STEP_SCHEMAS, STEP_TOPICS };

/* The reasons for another attempt, and failures. */
enum { NEEDS_RETRY = 1, NEEDS_BROKERS = 2, HAS_FAILED = 4 };

struct provisioner {
    struct provisioning settings;
    const struct ready_listener *listener;
    struct declared_topics declared;
    pthread_t main_thread;
    int stop_fd;
    int wake_fd;
    _Atomic uint8_t *states; /* of each step */
    int step_count;
    bool has_failed;

    /* Of one start of the broker */
    struct broker *broker;
    struct local_access access;
    struct mail admission;
    pthread_t thread;
    bool has_thread;
    bool may_grow;
    bool is_checked;
    bool is_admitted;
    uint64_t started_ms;

    /* Of the running pass */
    int step;           /* STEP_TOPICS for all topics */
    unsigned *outcomes; /* of each step */
};

static int compare_with_topic(const void *name, const void *topic)
{
    return view_compare(*(const struct view *)name,
                        view_text(((const struct manifest_topic *)topic)->name));
}

static bool claim(void *context, struct view name)
{
    struct provisioner *self = context;
    const struct manifest *manifest = self->settings.manifest;
    const struct manifest_topic *topic =
        bsearch(&name, manifest->topics.items, (size_t)manifest->topics.count, sizeof *topic,
                compare_with_topic);
    uint8_t state = SETTLED;
    if (topic != NULL &&
        atomic_compare_exchange_strong(
            &self->states[STEP_TOPICS + (topic - manifest->topics.items)], &state, DUE)) {
        eventfd_write(self->wake_fd, 1);
    }
    return topic != NULL && state != RELEASED;
}

/* One attempt --------------------------------------------------------------------------------- */

static uint64_t elapsed_ms(const struct provisioner *self)
{
    return clock_monotonic_ms() - self->started_ms;
}

static bool is_optional(const struct provisioner *self, int step)
{
    return step >= STEP_TOPICS &&
           self->settings.manifest->topics.items[step - STEP_TOPICS].is_optional;
}

static unsigned outcome_of(const struct provisioner *self, int step, int code)
{
    if (code == KAFKA_INVALID_REPLICATION_FACTOR && self->may_grow) {
        uint64_t max_ms = self->broker->in_cluster ? OPTIONAL_MS : OPTIONAL_ALONE_MS;
        return is_optional(self, step) && elapsed_ms(self) > max_ms ? HAS_FAILED : NEEDS_BROKERS;
    }
    bool may_pass = kafka_error_is_retriable(code) || code == KAFKA_TOPIC_ALREADY_EXISTS ||
                    code == FAILURE_UNRESOLVED;
    return may_pass && (self->is_admitted || elapsed_ms(self) < PATIENCE_MS) ? NEEDS_RETRY
                                                                             : HAS_FAILED;
}

static void report(struct apply *apply, enum apply_event event, const char *place, int code,
                   const char *text)
{
    struct provisioner *self = apply->context;
    int step = self->step;
    step += step == STEP_TOPICS ? (int)(apply->entry - apply->manifest->topics.items) : 0;
    unsigned outcome = event != APPLY_FAILURE ? 0 : outcome_of(self, step, code);
    self->outcomes[step] |= outcome;
    if (atomic_load(&self->broker->stopping) || (apply->is_check && outcome != HAS_FAILED)) {
        return;
    }
    if (outcome == HAS_FAILED) {
        log_error("init", "%s: %s", place, text);
    } else if (event == APPLY_CHANGE) {
        log_info("init", "%s: %s", place, text);
    } else if (event == APPLY_WARNING) {
        log_warn("init", "%s: %s", place, text);
    } else if (event == APPLY_DIFFERENCE) {
        log_warn("init", "%s: %s. A start changes nothing that exists; use ottla apply.", place,
                 text);
    } else if (code != KAFKA_TOPIC_ALREADY_EXISTS) {
        problem_note(PROBLEM_BROKER_INIT, ABOUT(.subject = view_text(place)),
                     "%s: will retry, but %s", place, text);
    }
}

static int count_brokers(struct apply *apply)
{
    struct cluster_info cluster;
    return client_describe_cluster_once(apply->client, false,
                                        client_retry_start(apply->client).deadline, apply->arena,
                                        &cluster)
               ? cluster.nodes.count
               : 0;
}

/* A failure does not hold up the start, because this node's own port is closed in any case. */
static void close_admin_ports(struct provisioner *self, struct apply *apply)
{
    if (self->settings.redpanda != REDPANDA_ADMIN_OPEN_HEALTH || apply->is_check ||
        !credentials_user_exists(node_security_credentials(self->broker->security),
                                 VIEW_LITERAL(REDPANDA_ADMIN_USER))) {
        return;
    }
    if (admin_replace_scram(apply->client, apply->arena, REDPANDA_ADMIN_USER,
                            (struct scram_credential){SCRAM_UNKNOWN}, false)) {
        log_info("redpanda", "Closed the admin ports of all nodes, for admin_api_require_auth.");
    } else {
        self->outcomes[STEP_USERS] |= NEEDS_BROKERS;
    }
}

static void run_step(struct provisioner *self, struct apply *apply, int step)
{
    self->step = step;
    if (apply->is_cut_off) {
        self->outcomes[step] = NEEDS_RETRY;
    } else if (step == STEP_USERS) {
        apply_users(apply);
        close_admin_ports(self, apply);
    } else if (step == STEP_ACLS) {
        apply_acls(apply);
    } else if (step == STEP_GROUPS) {
        apply_groups(apply);
    } else {
        apply_schemas(apply);
    }
}

/* When the cluster has stopped to respond, a topic without a failure may not have been tried. */
static void run_topics(struct provisioner *self, struct apply *apply, struct ints indexes)
{
    self->step = STEP_TOPICS;
    apply_topics(apply, indexes);
    EACH(index, indexes) {
        unsigned *outcome = &self->outcomes[STEP_TOPICS + *index];
        *outcome = *outcome == 0 && apply->is_cut_off ? NEEDS_RETRY : *outcome;
    }
}

static unsigned run_pass(struct provisioner *self, struct apply *apply)
{
    struct ints due = {0};
    struct ints topics = {0};
    self->outcomes = ARRAY_NEW(apply->arena, self->step_count, unsigned);
    for (int step = 0; step < self->step_count; step++) {
        if (atomic_load(&self->states[step]) != DUE) {
            continue;
        }
        ints_add(apply->arena, &due, step);
        if (step < STEP_TOPICS) {
            run_step(self, apply, step);
        } else if (!apply->is_check || !is_optional(self, step)) {
            ints_add(apply->arena, &topics, step - STEP_TOPICS);
        }
    }
    run_topics(self, apply, topics);
    unsigned all = 0;
    EACH(step, due) {
        unsigned outcome = self->outcomes[*step];
        bool is_released = (outcome & HAS_FAILED) != 0 && is_optional(self, *step);
        if (!apply->is_check && (outcome == 0 || (outcome & HAS_FAILED) != 0)) {
            atomic_store(&self->states[*step], is_released ? RELEASED : SETTLED);
        }
        all |= is_released ? 0 : outcome;
    }
    return all;
}

static bool waits_for_all(const struct provisioner *self)
{
    return !self->broker->in_cluster || self->settings.min_brokers > 0;
}

static unsigned attempt(struct provisioner *self)
{
    struct arena arena;
    unsigned outcome = 0;
    if (!local_access_open(&self->access, self->broker, self->stop_fd)) {
        log_error("init", "The broker advertises no listener.");
        return HAS_FAILED;
    }
    array_arena_init(&arena);
    struct apply apply = {self->settings.manifest, self->access.client,  &arena,
                          self->access.registry,   .only_creates = true, .report = report,
                          .context = self};
    if (!self->is_admitted && !waits_for_all(self)) {
        client_settings(apply.client)->end_ms = clock_monotonic_ms() + FIRST_ATTEMPT_MS;
    }
    if (!self->is_checked && self->settings.min_brokers > 1 &&
        count_brokers(&apply) < self->settings.min_brokers) {
        outcome = NEEDS_RETRY;
    } else if (!self->is_checked) {
        self->is_checked = apply.is_check = true;
        outcome = run_pass(self, &apply) & HAS_FAILED;
    }
    if (outcome == 0) {
        apply.is_check = false;
        outcome = run_pass(self, &apply);
    }
    arena_free(&arena);
    local_access_close(&self->access);
    return outcome;
}

/* The thread ---------------------------------------------------------------------------------- */

static void admit(struct shard *shard, struct mail *mail)
{
    (void)mail;
    if (!atomic_load(&shard->broker->stopping)) {
        broker_admit_clients(shard->broker);
    }
}

static void fail_start(struct provisioner *self)
{
    log_error("init", "Stopping, because the init file cannot be applied.");
    self->has_failed = true;
    /* NOLINTNEXTLINE(bugprone-bad-signal-to-kill-thread): the main thread waits for this signal */
    pthread_kill(self->main_thread, SIGTERM);
}

/* False if the broker stops. */
static bool pause_after(struct provisioner *self, unsigned outcome)
{
    struct pollfd events[] = {{self->stop_fd, POLLIN}, {self->wake_fd, POLLIN}};
    uint64_t wait_ms = QUICK_RETRY_MS + elapsed_ms(self) / 16;
    eventfd_t count;
    poll(events, outcome == 0 ? 2 : 1,
         outcome == 0         ? -1
         : wait_ms < RETRY_MS ? (int)wait_ms
                              : RETRY_MS);
    eventfd_read(self->wake_fd, &count);
    return events[0].revents == 0;
}

static void *thread_main(void *context)
{
    struct provisioner *self = context;
    unsigned outcome;
    do {
        outcome = attempt(self);
        if (self->is_admitted || atomic_load(&self->broker->stopping)) {
            continue;
        }
        if ((outcome & HAS_FAILED) != 0) {
            fail_start(self);
            break;
        }
        if ((outcome & NEEDS_RETRY) == 0 ||
            (!waits_for_all(self) && elapsed_ms(self) >= FIRST_ATTEMPT_MS)) {
            self->is_admitted = true;
            self->admission = (struct mail){.run = admit};
            shard_post(&self->broker->shards[0], &self->admission);
        }
    } while (pause_after(self, outcome));
    return NULL;
}

/* The broker's callbacks ---------------------------------------------------------------------- */

static void on_starting(void *context)
{
    const struct provisioner *self = context;
    if (self->listener->starting != NULL) {
        self->listener->starting(self->listener->context);
    }
}

static void on_created(void *context, struct broker *broker)
{
    struct provisioner *self = context;
    self->broker = broker;
    self->access = (struct local_access){0};
    self->is_checked = self->is_admitted = false;
    for (int step = 0; step < self->step_count; step++) {
        atomic_store(&self->states[step], self->settings.is_applied ? SETTLED : DUE);
    }
    atomic_store(&broker->is_provisioning, true);
    broker->declared_topics = self->step_count > STEP_TOPICS ? &self->declared : NULL;
    if (self->listener->created != NULL) {
        self->listener->created(self->listener->context, broker);
    }
}

static void on_provision(void *context, struct broker *broker)
{
    struct provisioner *self = context;
    self->may_grow =
        self->settings.min_brokers == 0 && (broker->in_cluster || cluster_may_be_joined(broker));
    self->started_ms = clock_monotonic_ms();
    self->has_thread = self->stop_fd >= 0 && self->wake_fd >= 0 &&
                       thread_start(&self->thread, THREAD_STACK_BYTES, thread_main, self);
    if (!self->has_thread) {
        log_error("init", "Cannot start a thread. Raise the limits on processes and open files.");
        fail_start(self);
    }
}

static void on_ready(void *context, const struct broker *broker)
{
    const struct provisioner *self = context;
    if (self->listener->ready != NULL) {
        self->listener->ready(self->listener->context, broker);
    }
}

static void on_stopped(void *context)
{
    struct provisioner *self = context;
    eventfd_t count;
    if (self->has_thread) {
        eventfd_write(self->stop_fd, 1);
        pthread_join(self->thread, NULL);
        eventfd_read(self->stop_fd, &count);
        self->has_thread = false;
    }
    if (self->listener->stopped != NULL) {
        self->listener->stopped(self->listener->context);
    }
}

int provisioner_run_broker(const struct config *config, const struct provisioning *provisioning,
                           const struct ready_listener *listener)
{
    const struct manifest *manifest = provisioning->manifest;
    struct http_services services = *all_features.http_services;
    const struct feature_list features = {all_features.items, all_features.count, &services};
    services.redpanda = provisioning->redpanda;
    if (manifest_size(manifest) == 0 && provisioning->min_brokers <= 1 &&
        provisioning->redpanda != REDPANDA_ADMIN_OPEN_HEALTH) {
        return broker_run(config, &features, listener);
    }
    struct provisioner self = {*provisioning,
                               listener != NULL ? listener : &(struct ready_listener){0},
                               {claim, &self},
                               pthread_self(),
                               .stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                               .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                               .step_count = STEP_TOPICS + manifest->topics.count};
    void *states = memory_new_zero((size_t)self.step_count, sizeof *self.states);
    self.states = states;
    const struct ready_listener own = {on_ready,    on_stopped, &self,
                                       on_starting, on_created, on_provision};
    int code = broker_run(config, &features, &own);
    close(self.stop_fd);
    close(self.wake_fd);
    free(states);
    return self.has_failed ? 1 : code;
}
