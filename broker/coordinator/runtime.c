/* Keeps the shard's hosted machines in step with their partition groups, routes calls to them, and
 * runs their deadlines from one timer. */
#include "broker/coordinator/runtime.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/planted.h"
#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/hosted.h"
#include "broker/coordinator/known_tails.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/image.h"
#include "broker/replica/machine.h"
#include "broker/replica/read.h"
#include "broker/replica/status.h"
#include "io/clock.h"
#include "io/work_watch.h"

enum { LONGEST_WAIT_MS = 1000, CLOCK_JUMP_MS = 500 };

struct coordinators {
    struct list groups; /* struct hosting_group */
    struct shard_timer timer;
    int64_t deadline_ms;   /* that the timer waits for; INT64_MAX: none */
    int64_t wall_ahead_ms; /* of the monotonic clock, as the machines know it */
    struct known_tails tails;
};

/* The machine state of a partition group. */
struct hosting_group {
    struct list_link link;
    const struct coordinator_type *type;
    struct hosted **partitions; /* in the group's order, once it has led */
    int32_t count;
    struct shard *shard;
    bool is_led;
};

int32_t coordinator_partition_for(struct view group_id, int32_t partition_count)
{
    assert(partition_count > 0);
    return (int32_t)((coordinator_text_hash(group_id) & INT32_MAX) % (uint32_t)partition_count);
}

int32_t coordinator_partition_for_transaction(struct view id, int32_t partition_count)
{
    assert(partition_count > 0);
    uint32_t hash = coordinator_text_hash(id);
    uint32_t absolute = (hash > INT32_MAX ? 0 - hash : hash) & INT32_MAX;
    return (int32_t)(absolute % (uint32_t)partition_count);
}

int32_t coordinator_partition_of_group(const struct shard *shard, struct view group_id,
                                       int32_t partition_count)
{
    assert(shard->metadata->cluster != NULL);
    return shard->metadata->cluster->has_kafka_group_hash
               ? coordinator_partition_for_transaction(group_id, partition_count)
               : coordinator_partition_for(group_id, partition_count);
}

static void each_ready(struct shard *shard,
                       void (*visit)(struct hosted *hosted, const void *context),
                       const void *context)
{
    struct list *groups = &shard->coordinators->groups;
    for (struct list_link *at = list_first(groups); at != NULL; at = list_next(groups, at)) {
        struct hosting_group *hosting = container_of(at, struct hosting_group, link);
        for (int32_t i = 0; i < hosting->count; i++) {
            if (hosting->partitions[i]->state == HOSTED_READY) {
                visit(hosting->partitions[i], context);
            }
        }
    }
}

static void move_deadlines(struct hosted *hosted, const void *by_ms)
{
    hosted->type->clock_set(hosted->machine, *(const int64_t *)by_ms);
}

/* The wall clock, as records carry it. When it jumps, all deadlines move with it. */
static int64_t now_of(struct shard *shard)
{
    struct coordinators *coordinators = shard->coordinators;
    int64_t wall_ms = clock_wall_ms();
    int64_t ahead_ms = wall_ms - (int64_t)clock_monotonic_ms();
    int64_t moved_ms = ahead_ms - coordinators->wall_ahead_ms;
    if (moved_ms <= -CLOCK_JUMP_MS || moved_ms >= CLOCK_JUMP_MS) {
        coordinators->wall_ahead_ms = ahead_ms;
        if (coordinators->deadline_ms != INT64_MAX) {
            coordinators->deadline_ms += moved_ms;
        }
        each_ready(shard, move_deadlines, &moved_ms);
    }
    return wall_ms;
}

static void watch_deadline(struct hosted *hosted)
{
    struct coordinators *coordinators = hosted->shard->coordinators;
    int64_t deadline_ms = hosted->type->next_deadline_ms(hosted->machine);
    if (deadline_ms >= coordinators->deadline_ms) {
        return;
    }
    /* A far deadline is checked on the way, because the wall clock may jump. */
    int64_t wait_ms = deadline_ms - clock_wall_ms();
    wait_ms = wait_ms < 0 ? 0 : wait_ms;
    wait_ms = wait_ms > LONGEST_WAIT_MS ? LONGEST_WAIT_MS : wait_ms;
    coordinators->deadline_ms = deadline_ms;
    shard_timer_set(hosted->shard, &coordinators->timer, (uint64_t)wait_ms);
}

static void flush(struct shard_task *task)
{
    struct hosted *hosted = container_of(task, struct hosted, flush);
    assert(hosted->state == HOSTED_READY);
    hosted->type->flush(hosted->machine);
}

int64_t hosted_begin_event(struct hosted *hosted)
{
    assert(hosted->machine != NULL);
    return now_of(hosted->shard);
}

void coordinators_count_memory(struct shard *shard)
{
    client_memory_add(shard, CLIENT_GROUPS, state_take_change(STATE_GROUPS));
    client_memory_add(shard, CLIENT_TRANSACTIONS, state_take_change(STATE_TRANSACTIONS));
}

void hosted_end_event(struct hosted *hosted)
{
    coordinators_count_memory(hosted->shard);
    if (hosted->state != HOSTED_READY) {
        return;
    }
    if (hosted->type->flush != NULL) {
        hosted->flush.run = flush;
        shard_defer(hosted->shard, &hosted->flush);
    }
    watch_deadline(hosted);
}

static void tick_if_due(struct hosted *hosted, const void *context)
{
    int64_t now_ms = *(const int64_t *)context;
    if (hosted->type->next_deadline_ms(hosted->machine) <= now_ms) {
        hosted->type->tick(hosted->machine, now_ms);
        hosted_end_event(hosted);
    } else {
        watch_deadline(hosted);
    }
}

static void deadline_due(struct shard_timer *timer)
{
    work_watch_name("the timers of coordinators");
    struct shard *shard = timer->shard;
    shard->coordinators->deadline_ms = INT64_MAX;
    int64_t now_ms = now_of(shard);
    each_ready(shard, tick_if_due, &now_ms);
}

static void report_deletion(struct hosted *hosted, const void *topic)
{
    if (hosted->type->topic_deleted != NULL) {
        hosted->type->topic_deleted(hosted->machine, topic, hosted_begin_event(hosted));
        hosted_end_event(hosted);
    }
}

void coordinators_topic_deleted(struct shard *shard, const struct topic_image *topic)
{
    each_ready(shard, report_deletion, topic);
}

static void report_growth(struct hosted *hosted, const void *context)
{
    const struct image_change *change = context;
    if (hosted->type->topic_grown != NULL) {
        hosted->type->topic_grown(hosted->machine, change->after, change->before->partition_count,
                                  hosted_begin_event(hosted));
        hosted_end_event(hosted);
    }
}

void coordinators_topic_grown(struct shard *shard, const struct image_change *change)
{
    each_ready(shard, report_growth, change);
}

struct known_tails *coordinators_tails(const struct shard *shard)
{
    return &shard->coordinators->tails;
}

void hosted_tails_changed(struct hosted *hosted, const void *unused)
{
    (void)unused;
    if (hosted->type->tails_changed != NULL && known_tails_exist(hosted)) {
        hosted->type->tails_changed(hosted->machine, hosted_begin_event(hosted));
        hosted_end_event(hosted);
    }
}

void coordinators_tails_changed(struct shard *shard)
{
    each_ready(shard, hosted_tails_changed, NULL);
}

void coordinators_open(struct shard *shard)
{
    assert(shard->coordinators == NULL);
    struct coordinators *coordinators = memory_new_zero(1, sizeof *coordinators);
    list_init(&coordinators->groups);
    coordinators->timer.run = deadline_due;
    coordinators->deadline_ms = INT64_MAX;
    coordinators->wall_ahead_ms = clock_wall_ms() - (int64_t)clock_monotonic_ms();
    shard->coordinators = coordinators;
}

void coordinators_close(struct shard *shard)
{
    assert(list_is_empty(&shard->coordinators->groups));
    shard_timer_stop(&shard->coordinators->timer);
    known_tails_free(&shard->coordinators->tails);
    free(shard->coordinators);
    shard->coordinators = NULL;
}

static const struct group_machine hosting_machine;

/* Starts a machine for each partition that has none. */
static void start_all(struct group *group)
{
    struct hosting_group *hosting = group_machine_state(group, &hosting_machine);
    const struct group_status status = group_status(group);
    struct partition *partition;
    assert(status.leads);
    if (status.is_restoring) {
        return;
    }
    while ((partition = group_partition_at(group, hosting->count)) != NULL) {
        struct hosted *hosted = memory_new_zero(1, sizeof *hosted);
        hosted->type = hosting->type;
        hosted->shard = status.shard;
        hosted->partition = partition;
        hosting->partitions =
            memory_resize(hosting->partitions, (size_t)hosting->count + 1, sizeof(struct hosted *));
        hosting->partitions[hosting->count++] = hosted;
    }
    for (int32_t i = 0; i < hosting->count; i++) {
        struct hosted *hosted = hosting->partitions[i];
        if (hosted->state == HOSTED_IDLE && !hosted->reload.set) {
            hosted_start(hosted);
        }
    }
}

static void count_hosting(struct hosting_group *hosting, int hosted, bool is_led)
{
    if (hosting->type->has_memory_share) {
        client_memory_host(hosting->shard, hosting->type->memory_kind, hosted,
                           (int)is_led - (int)hosting->is_led);
    }
    hosting->is_led = is_led;
}

static void group_led(struct group *group, bool leads)
{
    struct hosting_group *hosting = group_machine_state(group, &hosting_machine);
    count_hosting(hosting, 0, leads);
    if (leads) {
        start_all(group);
        return;
    }
    for (int32_t i = 0; i < hosting->count && !planted(PLANT_COORDINATOR_KEPT); i++) {
        hosted_stop(hosting->partitions[i]);
    }
}

static void group_grown(struct group *group)
{
    if (group_status(group).leads) {
        start_all(group);
    }
}

/* A leader's machine learns of its batches from their appends, and a follower has no machine. */
static void group_applied(struct group *group, struct partition *partition, struct view batch)
{
    (void)group;
    (void)partition;
    (void)batch;
}

static struct hosted *hosted_of(const struct group *group, int32_t partition)
{
    const struct hosting_group *hosting = group_machine_state(group, &hosting_machine);
    for (int32_t i = 0; i < hosting->count; i++) {
        if (partition_place(hosting->partitions[i]->partition).number == partition) {
            return hosting->partitions[i];
        }
    }
    return NULL;
}

/* A machine that is still loading reads the marker from the log. */
static void group_marked(struct partition *partition, int64_t producer_id, bool commit)
{
    const struct partition_place place = partition_place(partition);
    struct hosted *hosted = hosted_of(place.group, place.number);
    if (hosted != NULL && hosted->state == HOSTED_READY && hosted->type->marker != NULL) {
        hosted->type->marker(hosted->machine, producer_id, commit);
        hosted_end_event(hosted);
    }
}

static void group_closed(struct group *group)
{
    struct hosting_group *hosting = group_machine_state(group, &hosting_machine);
    for (int32_t i = 0; i < hosting->count; i++) {
        hosted_stop(hosting->partitions[i]);
    }
    count_hosting(hosting, -1, false);
    list_remove(&hosting->link);
    for (int32_t i = 0; i < hosting->count; i++) {
        hosting->partitions[i]->is_closed = true;
        hosted_release(hosting->partitions[i]);
    }
    free((void *)hosting->partitions);
    free(hosting);
}

static const struct group_machine hosting_machine = {
    .applied = group_applied,
    .marked = group_marked,
    .led = group_led,
    .grown = group_grown,
    .close = group_closed,
};

void coordinators_prepare(struct shard *shard, struct group_start *start,
                          const struct coordinator_type *type)
{
    assert(start->machine == NULL);
    struct hosting_group *hosting = memory_new_zero(1, sizeof *hosting);
    hosting->type = type;
    hosting->shard = shard;
    count_hosting(hosting, 1, false);
    list_push_back(&shard->coordinators->groups, &hosting->link);
    start->machine = &hosting_machine;
    start->machine_state = hosting;
}

static struct hosted *find(struct shard *shard, const struct coordinator_type *type,
                           uint64_t group_id, int32_t partition)
{
    const struct group *group = replicas_group(shard->replicas, group_id);
    if (group == NULL || group_machine_state(group, &hosting_machine) == NULL) {
        return NULL;
    }
    struct hosted *hosted = hosted_of(group, partition);
    return hosted != NULL && hosted->type == type ? hosted : NULL;
}

void *coordinators_machine(struct shard *shard, const struct coordinator_type *type,
                           uint64_t group_id, int32_t partition)
{
    struct hosted *hosted = find(shard, type, group_id, partition);
    return hosted != NULL && hosted->state == HOSTED_READY ? hosted->machine : NULL;
}

static void run_call(struct coordinator_call *call)
{
    struct hosted *hosted = find(call->shard, call->type, call->group_id, call->partition);
    known_tails_update(call->shard);
    if (call->api == API_PEER_REWIND && hosted != NULL && hosted->machine != NULL) {
        known_tails_report(hosted, call->request);
    }
    if (hosted == NULL || hosted->state != HOSTED_READY) {
        bool is_loading = hosted != NULL && hosted->state != HOSTED_IDLE;
        call->type->reject(call,
                           is_loading ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NOT_COORDINATOR);
        return;
    }
    int64_t now_ms = hosted_begin_event(hosted);
    if (hosted->type->next_deadline_ms(hosted->machine) <= now_ms) {
        /* Deadlines that have passed come first, however late the timer is. */
        hosted->type->tick(hosted->machine, now_ms);
    }
    call->context.now_ms = now_ms;
    call->context.token = call;
    call->context.arena = call->arena;
    call->earlier_batch_id = hosted->appended_batch_id;
    hosted->type->request(hosted->machine, call);
    hosted_end_event(hosted);
}

static void confirmed(struct confirm *confirm, bool leads)
{
    struct coordinator_call *call = container_of(confirm, struct coordinator_call, confirm);
    if (!leads) {
        call->type->reject(call, KAFKA_NOT_COORDINATOR);
    } else if (call->response != NULL) {
        call->answered(call, call->api, call->response);
    } else {
        run_call(call);
    }
}

void coordinators_call(struct shard *shard, uint64_t group_id, int32_t partition,
                       struct coordinator_call *call)
{
    assert(call->answered != NULL && call->request != NULL && call->response == NULL);
    struct group *group = replicas_group(shard->replicas, group_id);
    call->shard = shard;
    call->group_id = group_id;
    call->partition = partition;
    call->confirm.done = confirmed;
    if (group != NULL && call->type->confirmation(call) == CONFIRM_BEFORE) {
        group_confirm(group, &call->confirm);
    } else {
        run_call(call);
    }
}

void hosted_answer(void *owner, void *token, enum api_key api, const void *response)
{
    struct hosted *hosted = owner;
    struct coordinator_call *call = token;
    assert(response != NULL && call->type == hosted->type);
    if (hosted->state == HOSTED_READY && call->type->confirmation(call) == CONFIRM_AFTER &&
        hosted->committed_batch_id <= call->earlier_batch_id) {
        call->response = response;
        partition_confirm(hosted->partition, &call->confirm);
    } else {
        call->answered(call, api, response);
    }
}

void *hosted_machine(const struct hosted *hosted)
{
    return hosted->machine;
}

struct shard *hosted_shard(const struct hosted *hosted)
{
    return hosted->shard;
}

uint64_t hosted_generation(const struct hosted *hosted)
{
    return hosted->generation;
}

struct metadata_barrier *hosted_barrier(struct hosted *hosted)
{
    return &hosted->barrier;
}

int32_t hosted_epoch(const struct hosted *hosted)
{
    return partition_epoch(hosted->partition);
}

void hosted_pass_epoch(struct hosted *hosted, int32_t epoch)
{
    partition_pass_epoch(hosted->partition, epoch);
}
