/* The rounds of a ShareFetch or ShareAcknowledge over the shards of its partitions.
 *
 * A probe round applies the acknowledgements, waits until they are durable, and estimates the bytes
 * that can be acquired. Acquire rounds then visit one shard at a time, because they share the
 * request's limits. If they find nothing, a change or the deadline starts the next probe round.
 *
 * A probe that finds nothing arms a watch (broker/request/watch_set.h), and later rounds and
 * requests skip that partition. Before a wait, a watch round arms the others.
 *
 * A throttled redelivery ends the acquire rounds. One whose last delivery was not acknowledged
 * also waits for its broker's turn, which the wall clock gives; clock skew only weakens that
 * separation. */
#include <assert.h>

#include "base/min_max.h"
#include "features/queues/api/fetch_state.h"
#include "features/consumption/events.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/waiting.h"
#include "io/clock.h"

static void probe_round(struct share_fetch *fetch);
static void probe_part(struct shard *shard, struct part *base);

struct share_leader *share_part_leader(struct shard *shard, struct share_part *part, bool create,
                                       struct partition **partition, int16_t *error)
{
    assert(shard == part->shard && part->topic != NULL);
    struct part lookup = part->part;
    *partition = part_partition(shard, &lookup);
    *error = *partition != NULL ? partition_error(*partition) : lookup.error;
    if (*error != KAFKA_NONE) {
        return NULL;
    }
    struct share_leader *leader = share_leader_find(shard, part->fetch->group, *partition, create);
    if (leader == NULL && create) {
        *error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return leader;
}

static bool wants_records(const struct share_part *part)
{
    return part->is_fetched && part->part.error == KAFKA_NONE;
}

static void changed(struct share_waiter *waiter, int16_t error)
{
    struct share_watch *watch = container_of(waiter, struct share_watch, waiter);
    watch->error = error;
    standing_watch_fire(&watch->standing);
}

/* Without a leader the watch fires at once. */
static void arm(struct share_part *part, struct share_leader *leader, bool is_idle)
{
    struct share_watch *watch = part->watch;
    assert(watch != NULL);
    watch->idle_period = is_idle ? part->fetch->period : 0;
    watch->waiter.wake = changed;
    standing_watch_arm(&watch->standing, &watch->waiter.link);
    if (leader != NULL) {
        share_leader_watch(leader, &watch->waiter);
    } else {
        changed(&watch->waiter, KAFKA_NONE);
    }
}

/* ---- The probe round, on the partition's shard ---------------------------------------------- */

static void archive_acknowledgements(const struct share_part *part)
{
    assert(part->is_acknowledged);
    if (part->acknowledge_error == KAFKA_NONE && part->has_written &&
        consumption_is_archived(part->topic)) {
        struct buffer client = {0};
        consumption_describe_client(part->fetch->request, &client);
        const struct consumption_source source = {part->shard, part->topic, part->key.partition,
                                                  part->fetch->group, buffer_view(&client)};
        consumption_acknowledged(&source, part->start_offset, part->acknowledgements,
                                 part->acknowledgement_count);
        buffer_free(&client);
    }
}

/* A write that the coordinator accepts also proves that no newer leader has served the group. */
static void acknowledged(struct share_waiter *waiter, int16_t error)
{
    struct share_part *part = container_of(waiter, struct share_part, waiter);
    part->acknowledge_error = error;
    part->is_confirmed = error == KAFKA_NONE && part->has_written;
    archive_acknowledgements(part);
    probe_part(part_shard(&part->part), &part->part);
}

/* Returns whether the part waits for the write. */
static bool acknowledge(struct shard *shard, struct share_part *part)
{
    assert(!part->is_acknowledged && part->acknowledge_error == KAFKA_NONE);
    struct partition *partition;
    int16_t *error = &part->acknowledge_error;
    struct share_leader *leader = share_part_leader(shard, part, false, &partition, error);
    part->is_acknowledged = true;
    if (*error != KAFKA_NONE) {
        return false;
    }
    if (leader == NULL || leader->state != SHARE_LEADER_ACTIVE) {
        *error = leader == NULL ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_INVALID_RECORD_STATE;
        return false;
    }
    part->start_offset = share_partition_start_offset(&leader->machine);
    uint64_t version = leader->machine.version;
    *error = (int16_t)share_partition_acknowledge(
        &leader->machine, part->fetch->session->holder, part->acknowledgements,
        part->acknowledgement_count, (int64_t)clock_monotonic_ms(), &part->acknowledge_message);
    if (*error != KAFKA_NONE) {
        return false;
    }
    share_leader_changed(leader);
    part->has_written = leader->machine.version != version;
    part->waiter.wake = acknowledged;
    return share_leader_await_durable(leader, &part->waiter);
}

static void state_checked(struct share_waiter *waiter, int16_t error)
{
    struct share_part *part = container_of(waiter, struct share_part, waiter);
    part->wait_error = error;
    probe_part(part_shard(&part->part), &part->part);
}

static uint64_t available_bytes(const struct share_part *part, struct share_leader *leader,
                                struct partition *partition)
{
    int64_t below;
    int64_t first = share_leader_next(leader, partition, 1, &below);
    if (first < 0 || part->fetch->min_bytes <= 1) {
        return first >= 0;
    }
    uint64_t bytes = replica_bytes_from(partition, first);
    return bytes > 0 ? bytes : 1;
}

/* Returns whether the part waits for the share partition's state. */
static bool estimate(struct shard *shard, struct share_part *part)
{
    assert(wants_records(part) && !list_contains(&part->waiter.link));
    struct partition *partition;
    struct share_leader *leader =
        share_part_leader(shard, part, true, &partition, &part->part.error);
    if (leader == NULL) {
        return false;
    }
    bool is_current = share_leader_is_current(leader, part->key.is_new);
    part->key.is_new = false;
    part->seen_end = share_leader_end(leader, partition);
    if (is_current) {
        part->available_bytes = available_bytes(part, leader, partition);
        if (part->available_bytes == 0) {
            arm(part, leader, true);
        }
        return false;
    }
    part->has_loaded |= leader->state != SHARE_LEADER_ACTIVE;
    part->waiter.wake = state_checked;
    return share_leader_await_current(leader, &part->waiter);
}

static bool has_ordered_records(struct shard *shard, struct share_part *part)
{
    struct partition *partition;
    int16_t error;
    int64_t below;
    struct share_leader *leader = share_part_leader(shard, part, false, &partition, &error);
    return leader != NULL && leader->state == SHARE_LEADER_ACTIVE &&
           share_partition_is_ordered(&leader->machine) &&
           share_leader_next(leader, partition, 1, &below) >= 0;
}

static void probe_part(struct shard *shard, struct part *base)
{
    struct share_part *part = container_of(base, struct share_part, part);
    if (part->watch != NULL) {
        if (part->fetch->has_waited && part->watch->error != KAFKA_NONE) {
            part->wait_error = part->watch->error;
        }
        part->watch->error = KAFKA_NONE;
        part->watch->idle_period = 0;
    }
    part->available_bytes = 0;
    if (part->acknowledgement_count > 0 && !part->is_acknowledged && acknowledge(shard, part)) {
        return;
    }
    part->has_freed = part->has_written && !part->is_fetched && has_ordered_records(shard, part);
    if (part->wait_error != KAFKA_NONE) {
        base->error = part->wait_error;
    }
    if (!wants_records(part) || !estimate(shard, part)) {
        part_done(shard, base);
    }
}

/* ---- The watch round ------------------------------------------------------------------------ */

static void watch_part(struct shard *shard, struct part *base)
{
    struct share_part *part = container_of(base, struct share_part, part);
    struct partition *partition;
    int16_t error;
    struct share_leader *leader = share_part_leader(shard, part, false, &partition, &error);
    int64_t below;
    bool is_ready = leader != NULL && share_leader_is_current(leader, false) &&
                    share_leader_next(leader, partition, 1, &below) >= 0;
    /* Records that the last probe has counted were too few for min_bytes. */
    bool has_changed = is_ready && (part->available_bytes == 0 ||
                                    share_leader_end(leader, partition) != part->seen_end);
    arm(part, has_changed ? NULL : leader, false);
    part_done(shard, base);
}

/* ---- On the request's shard ----------------------------------------------------------------- */

static void add_part(struct share_fetch *fetch, struct share_part *part)
{
    assert(part->topic != NULL && part->fetch == fetch);
    fan_out_add(fetch->fan, &part->part, part->topic, part->key.partition);
}

/* A watch fires at the end of its shard's turn, which may be after a write is acknowledged. So a
 * request that does not wait trusts none. */
static bool is_idle(const struct share_part *part)
{
    const struct share_watch *watch = part->watch;
    return watch != NULL && watch->idle_period == part->fetch->period && !part->key.is_new &&
           part->fetch->max_wait_ms > 0 && standing_watch_is_armed(&watch->standing);
}

static void wake_due(struct shard_timer *timer)
{
    probe_round(container_of(timer, struct share_fetch, wake));
}

/* The next round starts from a timer, so a request that only skips records yields to the loop. */
static void woken(struct shard_task *task)
{
    struct share_fetch *fetch = container_of(task, struct share_fetch, woken);
    if (fetch->is_timed_out) {
        probe_round(fetch);
    } else {
        shard_timer_set(fetch->request->home, &fetch->wake, 0);
    }
}

static void watch_done(struct request *request)
{
    struct share_fetch *fetch = request->state;
    if (fetch->is_timed_out) {
        probe_round(fetch);
    } else {
        watch_set_wait(fetch->watches, request->home, &fetch->woken, NULL);
    }
}

/* Also when the client is gone. */
static void stop_waiting(struct request *request)
{
    struct share_fetch *fetch = request->state;
    fetch->is_timed_out = true;
    if (fetch->wake.set || (fetch->watches != NULL && watch_set_interrupt(fetch->watches))) {
        probe_round(fetch);
    }
}

static void deadline_due(struct shard_timer *timer)
{
    stop_waiting(container_of(timer, struct share_fetch, deadline)->request);
}

static bool is_abandoned(const struct share_fetch *fetch)
{
    return fetch->request->connection->closed ||
           atomic_load(&fetch->session->state) != SHARE_SESSION_OPEN;
}

/* A partition with another error does not end the wait, or its client would fetch in a loop.
 * Filtered records end it as a full response would, so that the quota applies. */
static bool may_wait(const struct share_fetch *fetch)
{
    bool has_partition = false;
    for (size_t i = 0; i < fetch->part_count; i++) {
        if (fetch->parts[i].part.error == KAFKA_NOT_LEADER_OR_FOLLOWER) {
            return false;
        }
        has_partition |= wants_records(&fetch->parts[i]);
    }
    return has_partition && fetch->max_wait_ms > 0 && !fetch->is_timed_out &&
           !is_abandoned(fetch) && fetch->filtered_bytes <= fetch->max_bytes;
}

static void wait_or_respond(struct share_fetch *fetch)
{
    assert(!fetch->wake.set);
    struct shard *home = fetch->request->home;
    if (fetch->record_count > 0 || !may_wait(fetch) ||
        (!fetch->has_waited && !waiting_admits(fetch->request))) {
        shard_timer_stop(&fetch->deadline);
        list_unlink(&fetch->waiting);
        share_fetch_wake_member(fetch);
        fetch->request->cancel = NULL;
        /* The end of the session may have overtaken this request's acquisitions. */
        if (atomic_load(&fetch->session->state) == SHARE_SESSION_CLOSED) {
            share_leaders_release(home, fetch->session->holder);
        }
        share_fetch_respond(fetch);
        return;
    }
    if (!fetch->has_waited) {
        fetch->has_waited = true;
        share_fetch_begin_wait(fetch);
    }
    fan_out_reset(fetch->fan, watch_part, watch_done);
    for (size_t i = 0; i < fetch->part_count; i++) {
        struct share_part *part = &fetch->parts[i];
        part->is_confirmed = false;
        if (wants_records(part) && !is_idle(part)) {
            add_part(fetch, part);
        }
    }
    fan_out_go(fetch->fan);
}

/* Visits the shard of the next partition that has records. */
static void acquire_round(struct request *request)
{
    struct share_fetch *fetch = request->state;
    const struct shard *shard = NULL;
    bool has_room = fetch->record_count < fetch->max_records &&
                    fetch->byte_count < fetch->max_bytes && !is_abandoned(fetch);
    fan_out_reset(fetch->fan, share_part_acquire, acquire_round);
    for (size_t i = 0; i < fetch->part_count && has_room; i++) {
        struct share_part *part = &fetch->parts[(fetch->first_part + i) % fetch->part_count];
        if (part->available_bytes > 0 && (shard == NULL || shard == part->shard)) {
            shard = part->shard;
            part->available_bytes = 0;
            part->attempts = 0;
            add_part(fetch, part);
        }
    }
    if (shard != NULL) {
        fan_out_go(fetch->fan);
    } else {
        wait_or_respond(fetch);
    }
}

/* In Kafka the first share partition that has loaded its state ends the wait, so that response has
 * the records of one partition. librdkafka's tests rely on it. */
static void keep_one_after_load(struct share_fetch *fetch)
{
    bool has_loaded = false;
    bool has_one = false;
    for (size_t i = 0; i < fetch->part_count; i++) {
        has_loaded |= fetch->parts[i].has_loaded;
        fetch->parts[i].has_loaded = false;
    }
    for (size_t i = 0; i < fetch->part_count && has_loaded; i++) {
        struct share_part *part = &fetch->parts[(fetch->first_part + i) % fetch->part_count];
        part->available_bytes = has_one ? 0 : part->available_bytes;
        has_one |= part->available_bytes > 0;
    }
}

/* Acquired records cannot be left out of the response, so its memory is decided before. */
static bool may_hold_records(struct share_fetch *fetch, uint64_t available_bytes)
{
    struct request *request = fetch->request;
    struct client_origin origin;
    fetch->max_bytes = min_u64(fetch->max_bytes, response_budget_room(request->home));
    return response_budget_admits_records(request->connection, request_origin(request, &origin),
                                          min_u64(available_bytes, fetch->max_bytes));
}

static void probe_done(struct request *request)
{
    struct share_fetch *fetch = request->state;
    uint64_t bytes = 0;
    for (size_t i = 0; i < fetch->part_count; i++) {
        bytes += fetch->parts[i].available_bytes;
    }
    if (bytes > 0 && !may_hold_records(fetch, bytes)) {
        fetch->is_timed_out = true;
        wait_or_respond(fetch);
    } else if (bytes >= fetch->min_bytes || !may_wait(fetch)) {
        keep_one_after_load(fetch);
        acquire_round(request);
    } else {
        wait_or_respond(fetch);
    }
}

static void probe_round(struct share_fetch *fetch)
{
    assert(!fetch->request->answered && fetch->record_count == 0);
    if (fetch->watches != NULL) {
        watch_set_collect(fetch->watches, NULL, NULL);
    }
    shard_timer_stop(&fetch->wake);
    fan_out_reset(fetch->fan, probe_part, probe_done);
    for (size_t i = 0; i < fetch->part_count; i++) {
        struct share_part *part = &fetch->parts[i];
        bool acknowledges = part->acknowledgement_count > 0 && !part->is_acknowledged;
        if (part->topic != NULL && (acknowledges || !is_idle(part))) {
            add_part(fetch, part);
        }
    }
    fan_out_go(fetch->fan);
}

/* The watches of another session may be at the share partitions of another group. */
static void hold_watch(struct share_part *part, uint64_t group)
{
    struct share_fetch *fetch = part->fetch;
    struct request *request = fetch->request;
    struct connection *connection = request->connection;
    if (fetch->watches == NULL) {
        if (connection->share_holder != fetch->session->holder) {
            watch_set_end(connection->share_watches, request->home);
            connection->share_watches = NULL;
        }
        fetch->watches =
            watch_set_take(&connection->share_watches, request->home, sizeof(struct share_watch));
        fetch->period = watch_set_period(fetch->watches, request->started_ns / 1000000);
    }
    part->watch = container_of(watch_set_hold(fetch->watches, group, part->key.partition),
                               struct share_watch, standing);
}

void share_fetch_release_watches(struct share_fetch *fetch)
{
    struct request *request = fetch->request;
    struct connection *connection = request->connection;
    if (fetch->watches == NULL) {
        return;
    }
    for (size_t i = 0; i < fetch->part_count; i++) {
        if (fetch->parts[i].watch != NULL) {
            standing_watch_release(&fetch->parts[i].watch->standing);
        }
    }
    if (!connection->closed &&
        watch_set_return(fetch->watches, &connection->share_watches, request->home)) {
        connection->share_holder = fetch->session->holder;
    } else {
        watch_set_end(fetch->watches, request->home);
    }
}

void share_fetch_run(struct share_fetch *fetch)
{
    assert(fetch->session != NULL && fetch->fan == NULL);
    struct request *request = fetch->request;
    struct shard *only = NULL; /* the shard of all partitions, or else the request's */
    for (size_t i = 0; i < fetch->part_count; i++) {
        struct share_part *part = &fetch->parts[i];
        if (part->topic != NULL) {
            uint64_t group = topic_image_group(part->topic, part->key.partition)->id;
            part->shard = broker_shard_of(request->home->broker, group);
            only = only == NULL || only == part->shard ? part->shard : request->home;
            if (part->is_fetched) {
                hold_watch(part, group);
            }
        }
    }
    if (only != NULL && !request->connection->closed) {
        connection_works_for(request->connection, only);
    }
    request->cancel = stop_waiting;
    fetch->deadline.run = deadline_due;
    fetch->woken.run = woken;
    fetch->wake.run = wake_due;
    fetch->fan = fan_out_begin(request, probe_part, probe_done);
    probe_round(fetch);
}
