/* At most one round of samples and one command are in flight. */
#include "features/balance/balancer.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "features/balance/commands.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/machine.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "io/problems.h"
#include "messages/api_keys.h"

enum {
    CALL_TIMEOUT_MS = 2000,
    BUSY_INTERVAL_MS = 250,
    GROUPS_PER_MS = 5,  /* lengthens that interval, because planning blocks shard 0 */
    STALLED_FACTOR = 4, /* likewise, while a request is paused or waits for a broker */
    SEARCH_INTERVAL_MS = 1000,
};

struct balancer {
    struct broker *broker;
    uint64_t term; /* of the metadata log, when the samples began */
    struct samples samples;
    uint64_t sampled_ms;
    int calls;
    struct list waits;
    struct sample_wait step_wait;
    struct metadata_command command;
    struct move_queue queue;
    uint64_t stepped_ms;
    bool is_stepping;
    bool is_busy;
    bool has_raise;
    int64_t searched_offset; /* of the image in which has_raise was found */
    uint64_t next_search_ms;
    bool has_warned[BALANCE_MAX_WARNINGS];
};

struct sample_call {
    struct node_call call;
    struct balancer *balancer;
};

static bool is_active(const struct broker *broker)
{
    const struct metadata_log *log = broker->metadata;
    return log->announced && log->group != NULL && group_error(log->group) == KAFKA_NONE &&
           !broker->stopping && !broker->closing;
}

static struct balancer *balancer_of(struct broker *broker)
{
    if (broker->balancer == NULL) {
        broker->balancer = memory_new_zero(1, sizeof *broker->balancer);
        broker->balancer->broker = broker;
        list_init(&broker->balancer->waits);
    }
    struct balancer *balancer = broker->balancer;
    /* A broker may have been up while another node was the active controller. */
    if (is_active(broker) && balancer->term != raft_term(group_raft(broker->metadata->group))) {
        balancer->term = raft_term(group_raft(broker->metadata->group));
        samples_free(&balancer->samples);
        move_queue_clear(&balancer->queue);
    }
    return balancer;
}

static uint64_t busy_interval_ms(const struct balancer *balancer)
{
    return BUSY_INTERVAL_MS + balancer->samples.group_count / GROUPS_PER_MS;
}

static void responded(struct node_call *call, const void *message)
{
    struct sample_call *own = container_of(call, struct sample_call, call);
    struct balancer *balancer = own->balancer;
    const struct sample_replicas_response *response = message;
    bool is_current = balancer->samples.groups != NULL; /* else the term has changed */
    if (is_current && response != NULL && response->error_code == KAFKA_NONE) {
        samples_add(&balancer->samples, call->node, response, clock_monotonic_ms());
    }
    free(own);
    assert(balancer->calls > 0);
    if (--balancer->calls > 0) {
        return;
    }
    samples_end(&balancer->samples);
    balancer->sampled_ms = clock_monotonic_ms();
    for (struct list_link *link; (link = list_pop_front(&balancer->waits)) != NULL;) {
        struct sample_wait *wait = container_of(link, struct sample_wait, link);
        wait->done(wait);
    }
}

static void start_round(struct balancer *balancer)
{
    struct shard *shard = &balancer->broker->shards[0];
    const struct cluster_image *cluster = shard->metadata->cluster;
    assert(balancer->calls == 0);
    samples_begin(&balancer->samples, shard->broker->metadata->image);
    for (int32_t i = 0; i < cluster->broker_count; i++) {
        int32_t id = cluster->brokers[i].id;
        if (peers_is_alive(shard->broker, id)) {
            struct sample_call *call = memory_new(sizeof *call);
            *call = (struct sample_call){{id, API_SAMPLE_REPLICAS, 0, CALL_TIMEOUT_MS, responded},
                                         balancer};
            balancer->calls++;
            node_call(shard, &call->call, &sample_replicas_request_default);
        }
    }
    assert(balancer->calls > 0); /* the cluster image has this node */
}

void balancer_await_samples(struct broker *broker, struct sample_wait *wait)
{
    struct balancer *balancer = balancer_of(broker);
    bool is_recent =
        balancer->samples.round > 0 &&
        clock_monotonic_ms() - balancer->sampled_ms < busy_interval_ms(balancer) - BUSY_INTERVAL_MS;
    if (is_recent || !is_active(broker)) {
        wait->done(wait);
        return;
    }
    list_push_back(&balancer->waits, &wait->link);
    if (balancer->calls == 0) {
        start_round(balancer);
    }
}

struct model balancer_model(struct broker *broker, struct arena *arena)
{
    return model_build(broker->metadata->image, &balancer_of(broker)->samples, arena,
                       clock_monotonic_ms());
}

static void run_step(struct metadata_command *command, struct image *image,
                     struct record_list *records)
{
    struct balancer *balancer = container_of(command, struct balancer, command);
    struct view warnings[BALANCE_MAX_WARNINGS];
    struct arena arena;
    assert(image == balancer->broker->metadata->image);
    if (!is_active(balancer->broker)) {
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    struct model model = balancer_model(balancer->broker, &arena);
    balancer->is_busy = balance_step(&model, &balancer->samples, &balancer->queue, records);
    balance_report_raise(&model, balancer);
    balance_warnings(&model, warnings);
    bool is_asked = model.is_enabled || requests_are_pending(image);
    for (int i = 0; i < BALANCE_MAX_WARNINGS && is_asked; i++) {
        if (warnings[i].data != NULL && !balancer->has_warned[i]) {
            log_warn("balance", "%.*s", VIEW_PRINT(warnings[i]));
        }
        balancer->has_warned[i] = warnings[i].data != NULL;
    }
    arena_free(&arena);
}

static void end_step(struct metadata_command *command, int16_t error)
{
    struct balancer *balancer = container_of(command, struct balancer, command);
    (void)error; /* the next step plans from the image */
    assert(balancer->is_stepping);
    balancer->is_stepping = false;
    balancer->stepped_ms = clock_monotonic_ms();
}

static void run_advance(struct metadata_command *command, struct image *image,
                        struct record_list *records)
{
    struct balancer *balancer = container_of(command, struct balancer, command);
    if (is_active(balancer->broker) && requests_get(image, REQUEST_PAUSE, "") == 0) {
        move_queue_advance(&balancer_of(balancer->broker)->queue, image, &balancer->samples,
                           clock_monotonic_ms(), records);
    }
}

static void end_advance(struct metadata_command *command, int16_t error)
{
    (void)error; /* a move that is not in the image leaves the queue */
    container_of(command, struct balancer, command)->is_stepping = false;
}

static void submit_step(struct sample_wait *wait)
{
    struct balancer *balancer = container_of(wait, struct balancer, step_wait);
    balancer->command = (struct metadata_command){.run = run_step, .done = end_step};
    if (is_active(balancer->broker)) {
        metadata_submit(&balancer->broker->shards[0], &balancer->command);
    } else {
        end_step(&balancer->command, KAFKA_NOT_CONTROLLER);
    }
}

static void search_raise(struct balancer *balancer, const struct image *image, uint64_t now_ms)
{
    int64_t offset = balancer->broker->metadata->reader.offset;
    if (offset != balancer->searched_offset && now_ms >= balancer->next_search_ms) {
        balancer->searched_offset = offset;
        balancer->next_search_ms = now_ms + SEARCH_INTERVAL_MS;
        balancer->has_raise = balance_has_raise(image);
    }
    if (!balancer->has_raise) {
        problem_clear(PROBLEM_REPLICAS_RAISE, balancer);
    }
}

void balancer_tick(struct broker *broker, uint64_t now_ms)
{
    if (!is_active(broker)) {
        problem_clear(PROBLEM_REPLICAS_RAISE, broker->balancer);
        return;
    }
    const struct image *image = broker->metadata->image;
    const struct config *config = image_broker_config(image);
    bool is_pending = requests_are_pending(image);
    if (!is_pending && !broker->in_cluster && broker->balancer == NULL) {
        return;
    }
    struct balancer *balancer = balancer_of(broker);
    search_raise(balancer, image, now_ms);
    is_pending = is_pending || balancer->has_raise;
    bool has_work =
        is_pending || (broker->in_cluster && config_bool(config, CONFIG_OTTLA_BALANCE_ENABLE));
    if (!has_work && balancer->samples.broker_count == 0) {
        return;
    }
    for (int i = 0; i < image_broker_count(image); i++) {
        samples_observe(&balancer->samples, image_broker(image, i),
                        config_long(config, CONFIG_OTTLA_BALANCE_DEAD_BROKER_MS), now_ms);
    }
    uint64_t interval_ms = (uint64_t)config_int(config, CONFIG_OTTLA_BALANCE_INTERVAL_MS);
    if (is_pending || balancer->is_busy) {
        interval_ms = busy_interval_ms(balancer) * (balancer->is_busy ? 1 : STALLED_FACTOR);
    }
    if (has_work && !balancer->is_stepping && now_ms >= balancer->stepped_ms + interval_ms) {
        balancer->is_stepping = true;
        balancer->step_wait.done = submit_step;
        balancer_await_samples(broker, &balancer->step_wait);
    } else if (has_work && !balancer->is_stepping && move_queue_is_due(&balancer->queue, image)) {
        balancer->is_stepping = true;
        balancer->command = (struct metadata_command){.run = run_advance, .done = end_advance};
        metadata_submit(&broker->shards[0], &balancer->command);
    }
}

void balancer_wake(struct broker *broker)
{
    struct balancer *balancer = balancer_of(broker);
    balancer->is_busy = true;
    move_queue_clear(&balancer->queue);
}

void balancer_free(struct broker *broker)
{
    if (broker->balancer != NULL) {
        assert(broker->balancer->calls == 0);
        problems_release(broker->balancer);
        samples_free(&broker->balancer->samples);
        move_queue_clear(&broker->balancer->queue);
        free(broker->balancer);
    }
}
