/* Runs the share coordinator and the share partitions of successive leaders under seeded faults:
 * coordinator crashes that lose uncommitted batches, compaction, lost, late and repeated writes,
 * leader changes with a deposed leader that still takes acknowledgements, and members that vanish.
 *
 * Checks that no record has two holders under one leader, that no record is delivered after its
 * acceptance or rejection was confirmed, and that in the end each record was accepted or has a
 * dead letter, and is counted once. Odd seeds have an order and a filter, which may change: no
 * record is delivered until the coordinator has committed the completion of all earlier ones with
 * its key.
 *
 * usage: sim_share FIRST_SEED COUNT */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/share/coordinator.h"
#include "features/queues/partition/partition.h"

enum { MAX_OFFSETS = 600, MEMBERS = 4, LEADERS = 2, MAX_CALLS = 16, LOCK_MS = 300 };
enum { FAULT_STEPS = 6000, QUIET_STEPS = 4000000 };

struct record_fate {
    bool exists;   /* it is a record to deliver */
    uint64_t hash; /* of its key */
    bool was_filtered;
    bool was_skipped;
    bool was_accepted;
    bool is_confirmed; /* a member got a success for its acceptance or rejection */
    bool has_dead_letter;
};

struct leader {
    int32_t epoch; /* 0: there is none in this place */
    bool is_loaded;
    struct share_partition machine;
    uint64_t call_id; /* that it waits for; 0: none */
    uint64_t call_version;
    uint64_t holders[MAX_OFFSETS]; /* as the members see it */
    int64_t lock_ends_ms[MAX_OFFSETS];
    uint64_t awaited[MAX_OFFSETS]; /* the version that confirms the acknowledgement; 0: none */
};

enum call_state { CALL_FREE, CALL_SENT, CALL_RUNNING, CALL_RESPONDED };

struct call {
    enum call_state state;
    uint64_t id;
    struct share_operation operation;
    struct arena arena;
};

struct stored {
    uint64_t batch_id;
    struct view key;
    struct view value;
};

struct sim {
    uint64_t seed;
    uint64_t random;
    int64_t now_ms;
    bool has_faults;
    struct share_settings settings;
    struct share_counters counters;
    enum share_order order;
    int32_t filter; /* drops the offsets that it divides; 0: none */
    int32_t key_count;

    struct share_log_batch batches[MAX_OFFSETS];
    size_t batch_count;
    int64_t log_end;
    struct record_fate fates[MAX_OFFSETS];

    struct share_coordinator *coordinator;
    struct buffer log; /* struct stored */
    size_t committed_count;

    struct leader leaders[LEADERS];
    int32_t epoch;
    struct call calls[MAX_CALLS];
    uint64_t call_count;
    uint64_t members[MEMBERS];
    uint64_t last_holder;
};

static void require(const struct sim *sim, bool holds, const char *what, int64_t offset)
{
    if (!holds) {
        fprintf(stderr, "seed %" PRIu64 ": %s (offset %" PRId64 ")\n", sim->seed, what, offset);
        abort();
    }
}

static int32_t pick(struct sim *sim, int32_t below)
{
    sim->random = sim->random * 6364136223846793005U + 1442695040888963407U;
    return (int32_t)((sim->random >> 33) % (uint64_t)below);
}

static bool fault(struct sim *sim, int32_t one_in)
{
    return sim->has_faults && pick(sim, one_in) == 0;
}

/* ---- The coordinator ------------------------------------------------------------------------ */

static size_t stored_count(const struct sim *sim)
{
    return sim->log.length / sizeof(struct stored);
}

static void append(void *owner, const struct coordinator_batch *batch)
{
    struct sim *sim = owner;
    for (size_t i = 0; i < batch->count; i++) {
        const struct stored stored = {batch->id, coordinator_text_copy(batch->records[i].key),
                                      coordinator_text_copy(batch->records[i].value)};
        buffer_append(&sim->log, &stored, sizeof stored);
    }
}

static size_t max_batch_bytes(void *owner)
{
    (void)owner;
    return COORDINATOR_BATCH_MOST_BYTES;
}

static void respond(void *owner, struct share_operation *operation)
{
    (void)owner;
    container_of(operation, struct call, operation)->state = CALL_RESPONDED;
}

static bool has_partition(void *owner, struct uuid topic_id, int32_t partition)
{
    (void)owner;
    (void)topic_id;
    return partition == 0;
}

static void commit_one(struct sim *sim)
{
    if (sim->committed_count < stored_count(sim)) {
        const struct stored *log = (void *)sim->log.data;
        share_coordinator_committed(sim->coordinator, log[sim->committed_count++].batch_id);
    }
}

/* Keeps the records [from, to). */
static void cut_log(struct sim *sim, size_t from, size_t to)
{
    struct stored *log = (void *)sim->log.data;
    for (size_t i = 0; i < stored_count(sim); i++) {
        if (i < from || i >= to) {
            coordinator_text_free(&log[i].key);
            coordinator_text_free(&log[i].value);
        } else {
            log[i - from] = log[i];
        }
    }
    sim->committed_count = to - from;
    sim->log.length = sim->committed_count * sizeof *log;
}

/* Some of the uncommitted records survive, and the log may be compacted. */
static void restart_coordinator(struct sim *sim)
{
    const struct share_host host = {sim, append, max_batch_bytes, respond, has_partition};
    if (sim->coordinator != NULL) {
        share_coordinator_free(sim->coordinator);
    }
    size_t end = sim->committed_count +
                 (size_t)pick(sim, (int32_t)(stored_count(sim) - sim->committed_count) + 1);
    cut_log(sim, end > 0 && pick(sim, 2) == 0 ? end - 1 : 0, end);
    sim->coordinator = share_coordinator_new(&host);
    const struct stored *log = (void *)sim->log.data;
    for (size_t i = 0; i < stored_count(sim); i++) {
        share_coordinator_replay(sim->coordinator, log[i].key, log[i].value);
    }
}

/* ---- The leaders ---------------------------------------------------------------------------- */

static void drop_leader(struct leader *leader)
{
    if (leader->is_loaded) {
        share_partition_free(&leader->machine);
    }
    memset(leader, 0, sizeof *leader);
}

/* The old leader crashes, or goes on as a deposed one. */
static void elect(struct sim *sim)
{
    if (pick(sim, 2) == 0) {
        drop_leader(&sim->leaders[sim->epoch % LEADERS]);
    }
    struct leader *leader = &sim->leaders[++sim->epoch % LEADERS];
    drop_leader(leader);
    leader->epoch = sim->epoch;
}

static void send_call(struct sim *sim, struct leader *leader, struct call *call)
{
    const struct share_partition *machine = &leader->machine;
    if (leader->epoch == 0 || leader->call_id != 0 ||
        (leader->is_loaded && machine->version == machine->durable_version)) {
        return;
    }
    call->state = CALL_SENT;
    call->id = leader->call_id = ++sim->call_count;
    call->operation = (struct share_operation){.api = API_READ_SHARE_GROUP_STATE,
                                               .group = VIEW_LITERAL("workers"),
                                               .state_epoch = 1,
                                               .leader_epoch = leader->epoch,
                                               .is_strict = true,
                                               .arena = &call->arena};
    if (leader->is_loaded) {
        struct buffer batches = {0};
        share_partition_changes(machine, &batches);
        call->operation.api = API_WRITE_SHARE_GROUP_STATE;
        call->operation.start_offset = share_partition_start_offset(machine);
        call->operation.outcomes = machine->outcomes;
        call->operation.batches = arena_take(&call->arena, batches.length, 1);
        memcpy(call->operation.batches, buffer_view(&batches).data, batches.length);
        call->operation.batch_count = (int32_t)(batches.length / sizeof(struct SHARE_STATE_BATCH));
        leader->call_version = machine->version;
        buffer_free(&batches);
    }
}

static void take_response(struct sim *sim, struct leader *leader,
                          const struct share_operation *result)
{
    leader->call_id = 0;
    if (result->error == KAFKA_NOT_COORDINATOR) {
        return;
    }
    if (result->error != KAFKA_NONE) {
        require(sim, leader->epoch < sim->epoch, "the current leader was fenced", -1);
        drop_leader(leader);
    } else if (!leader->is_loaded) {
        leader->is_loaded = true;
        leader->machine.settings = sim->settings;
        leader->machine.counters = &sim->counters;
        leader->machine.outcomes = result->outcomes;
        share_partition_configure(&leader->machine, sim->order, sim->filter != 0);
        share_partition_load(&leader->machine, result->start_offset, result->batches,
                             result->batch_count, sim->now_ms);
    } else {
        share_partition_written(&leader->machine, leader->call_version);
        for (int64_t offset = 0; offset < sim->log_end; offset++) {
            uint64_t version = leader->awaited[offset];
            sim->fates[offset].is_confirmed |= version != 0 && version <= leader->call_version;
        }
    }
}

static void step_call(struct sim *sim, struct leader *leader)
{
    struct call *call = &sim->calls[pick(sim, MAX_CALLS)];
    if (fault(sim, 60)) {
        leader->call_id = 0; /* a timeout: its request may still arrive, after later ones */
    }
    if (call->state == CALL_FREE) {
        send_call(sim, leader, call);
        return;
    }
    if (call->state == CALL_SENT && !fault(sim, 30)) {
        call->state = CALL_RUNNING;
        share_coordinator_request(sim->coordinator, &call->operation, sim->now_ms);
    } else if (call->state != CALL_RUNNING) {
        if (call->state == CALL_SENT || fault(sim, 30)) {
            call->operation.error = KAFKA_NOT_COORDINATOR; /* the request or response is lost */
        }
        for (int i = 0; i < LEADERS; i++) {
            if (sim->leaders[i].call_id == call->id) {
                take_response(sim, &sim->leaders[i], &call->operation);
            }
        }
        call->state = CALL_FREE;
        arena_free(&call->arena);
    }
}

static void write_dead_letters(struct sim *sim, struct leader *leader)
{
    const struct share_run *run = share_partition_dead_letters(&leader->machine, 0);
    if (run == NULL) {
        return;
    }
    int64_t last = run->first + pick(sim, (int32_t)(run->last - run->first + 1));
    for (int64_t offset = run->first; offset <= last; offset++) {
        sim->fates[offset].has_dead_letter = true;
    }
    if (!fault(sim, 5)) {
        share_partition_archive(&leader->machine, run->first, last);
    }
}

/* ---- Producers and members ------------------------------------------------------------------ */

static void produce(struct sim *sim)
{
    int64_t first = sim->log_end + (pick(sim, 6) == 0 ? pick(sim, 5) : 0); /* after compaction */
    const struct share_log_batch batch = {first, first + pick(sim, 12), pick(sim, 6) == 0};
    if (batch.last < MAX_OFFSETS) {
        sim->batches[sim->batch_count++] = batch;
        sim->log_end = batch.last + 1;
        for (int64_t offset = first; offset <= batch.last; offset++) {
            sim->fates[offset].exists = !batch.is_skipped;
            if (sim->key_count > 0) {
                sim->fates[offset].hash = pick(sim, 20) == 0
                                              ? pick(sim, SHARE_MIN_HASH)
                                              : SHARE_MIN_HASH + 8 * pick(sim, sim->key_count);
            }
        }
    }
}

static bool are_ordered(enum share_order order, uint64_t a, uint64_t b)
{
    return order == SHARE_ORDER_PARTITION ||
           (a != SHARE_NO_KEY && b != SHARE_NO_KEY &&
            (a == b || a == SHARE_UNKNOWN_KEY || b == SHARE_UNKNOWN_KEY));
}

static void check_order(const struct sim *sim, int64_t offset)
{
    const struct stored *log = (void *)sim->log.data;
    struct share_snapshot_value state;
    require(sim, share_value_read(log[sim->committed_count - 1].value, &state), "no state", offset);
    for (int64_t earlier = state.start_offset; earlier < offset; earlier++) {
        bool is_open = sim->fates[earlier].exists &&
                       are_ordered(sim->order, sim->fates[earlier].hash, sim->fates[offset].hash);
        for (int32_t i = 0; i < state.state_batches_count && is_open; i++) {
            const struct SHARE_STATE_BATCH *batch = &state.state_batches[i];
            is_open = earlier < batch->first_offset || earlier > batch->last_offset ||
                      (batch->delivery_state != SHARE_ACKNOWLEDGED &&
                       batch->delivery_state != SHARE_ARCHIVED);
        }
        require(sim, !is_open, "a record overtakes one with its key", offset);
    }
    free(state.state_batches);
}

static void examine(struct sim *sim, struct share_partition *machine)
{
    enum { MAX_STEP = 30 };
    struct share_examined examined = {0};
    int64_t offset = share_partition_unexamined(machine);
    for (int left = pick(sim, MAX_STEP); left >= 0 && offset < sim->log_end; left--, offset++) {
        struct record_fate *fate = &sim->fates[offset];
        if (sim->filter != 0 && offset % sim->filter == 0) {
            const struct share_span span = {offset, offset};
            fate->was_filtered = true;
            buffer_append(&examined.filtered, &span, fate->exists ? sizeof span : 0);
        } else if (fate->exists) {
            const struct share_entry entry = {offset, fate->hash};
            buffer_append(&examined.entries, &entry, sizeof entry);
        }
    }
    examined.below = offset;
    share_partition_examine(machine, &examined);
    buffer_free(&examined.entries);
    buffer_free(&examined.filtered);
}

static void choose_rules(struct sim *sim)
{
    sim->order = pick(sim, 3) == 0 ? SHARE_ORDER_KEY : (enum share_order)pick(sim, 3);
    sim->filter = pick(sim, 2) == 0 ? 2 + pick(sim, 5) : 0;
    sim->settings.look_ahead = 1 + pick(sim, 100);
}

static void deliver(struct sim *sim, struct leader *leader, uint64_t holder,
                    const struct SHARE_ACQUIRED_RANGE *range)
{
    for (int64_t offset = range->first_offset; offset <= range->last_offset; offset++) {
        require(sim, sim->fates[offset].exists, "an offset without a record is delivered", offset);
        require(sim, !sim->fates[offset].is_confirmed, "a complete record is delivered", offset);
        require(sim, leader->holders[offset] == 0 || leader->lock_ends_ms[offset] <= sim->now_ms,
                "a record has two holders", offset);
        require(sim, range->delivery_count <= sim->settings.delivery_limit,
                "a record is delivered too often", offset);
        if (sim->order != SHARE_ORDER_NONE) {
            check_order(sim, offset);
        }
        leader->holders[offset] = holder;
        leader->lock_ends_ms[offset] = sim->now_ms + LOCK_MS;
    }
}

/* ReadIndex keeps a deposed leader from delivering. */
static void fetch(struct sim *sim, struct leader *leader, uint64_t holder)
{
    struct share_acquisition acquisition = {.holder = holder,
                                            .max_records = 1 + pick(sim, 30),
                                            .batch_size = pick(sim, 20),
                                            .is_record_limit = pick(sim, 2) == 0};
    int64_t below;
    int64_t from = share_partition_next(&leader->machine, acquisition.max_records, &below);
    if (leader->epoch < sim->epoch || from < 0 || from >= sim->log_end) {
        return;
    }
    int64_t unexamined = share_partition_unexamined(&leader->machine);
    if (unexamined <= from || (unexamined < below && pick(sim, 2) == 0)) {
        examine(sim, &leader->machine);
        return;
    }
    size_t first = 0;
    size_t count = 1;
    while (sim->batches[first].last < from) {
        first++;
    }
    while (first + count < sim->batch_count && sim->batches[first + count].first < below) {
        count++;
    }
    share_partition_acquire(&leader->machine, &acquisition, from, &sim->batches[first], count,
                            sim->now_ms);
    require(sim,
            !acquisition.is_record_limit || acquisition.record_count <= acquisition.max_records,
            "the record limit is exceeded", from);
    const struct SHARE_ACQUIRED_RANGE *ranges = (void *)acquisition.ranges.data;
    for (size_t i = 0; i < acquisition.ranges.length / sizeof *ranges; i++) {
        deliver(sim, leader, holder, &ranges[i]);
    }
    buffer_free(&acquisition.ranges);
}

static void note_acknowledgement(struct sim *sim, struct leader *leader, int64_t offset,
                                 int8_t type)
{
    if (type == SHARE_RENEW) {
        leader->lock_ends_ms[offset] = sim->now_ms + LOCK_MS;
        return;
    }
    leader->holders[offset] = 0;
    sim->fates[offset].was_accepted |= type == SHARE_ACCEPT;
    if (type != SHARE_RELEASE) {
        leader->awaited[offset] = leader->machine.version;
    }
}

/* Acknowledges some consecutive records that the member believes it holds. */
static void acknowledge(struct sim *sim, struct leader *leader, uint64_t holder)
{
    enum { MAX_TYPES = 20 };
    int8_t types[MAX_TYPES];
    int64_t start = share_partition_start_offset(&leader->machine);
    int64_t first = start + (pick(sim, 2) == 0 ? pick(sim, 40) : 0);
    while (first < sim->log_end && leader->holders[first] != holder) {
        first++;
    }
    int32_t count = 0;
    bool are_held = true;
    for (int32_t wanted = 1 + pick(sim, MAX_TYPES);
         count < wanted && first + count < sim->log_end && leader->holders[first + count] == holder;
         count++) {
        types[count] = (int8_t)(pick(sim, 2) == 0 ? SHARE_ACCEPT : 1 + pick(sim, SHARE_RENEW));
        are_held = are_held && leader->lock_ends_ms[first + count] > sim->now_ms;
    }
    if (count == 0) {
        return;
    }
    const struct SHARE_ACKNOWLEDGEMENT batch = {first, first + count - 1, types,
                                                pick(sim, 2) == 0 ? 1 : count};
    const char *message;
    bool is_taken = share_partition_acknowledge(&leader->machine, holder, &batch, 1, sim->now_ms,
                                                &message) == KAFKA_NONE;
    require(sim, is_taken || !are_held, "the holder's acknowledgement is rejected", first);
    for (int32_t i = 0; i < count; i++) {
        if (is_taken) {
            note_acknowledgement(sim, leader, first + i,
                                 types[batch.acknowledge_types_count > 1 ? i : 0]);
        } else if (leader->lock_ends_ms[first + i] <= sim->now_ms) {
            leader->holders[first + i] = 0;
        }
    }
}

/* Its session closes, or it vanishes and leaves its locks to expire. */
static void replace_member(struct sim *sim, struct leader *leader, uint64_t *member)
{
    if (pick(sim, 2) == 0) {
        share_partition_release(&leader->machine, *member);
        for (int64_t offset = 0; offset < sim->log_end; offset++) {
            leader->holders[offset] =
                leader->holders[offset] == *member ? 0 : leader->holders[offset];
        }
    }
    *member = ++sim->last_holder;
}

/* An operator's, of a record in any state. */
static void skip(struct sim *sim, struct leader *leader)
{
    int64_t offset = share_partition_start_offset(&leader->machine) + pick(sim, 30);
    if (offset < sim->log_end && sim->fates[offset].exists &&
        share_partition_skip_record(&leader->machine, offset) == NULL) {
        sim->fates[offset].was_skipped = true;
        leader->awaited[offset] = leader->machine.version;
    }
}

static void step_leader(struct sim *sim, struct leader *leader)
{
    uint64_t *member = &sim->members[pick(sim, MEMBERS)];
    int32_t choice = pick(sim, 8);
    if (sim->seed % 4 == 3 && fault(sim, 60)) {
        choose_rules(sim);
    }
    leader->machine.settings = sim->settings;
    share_partition_configure(&leader->machine, sim->order, sim->filter != 0);
    if (leader->machine.deadline_ms <= sim->now_ms && pick(sim, 4) > 0) {
        share_partition_expire(&leader->machine, sim->now_ms);
    }
    if (fault(sim, 60)) {
        replace_member(sim, leader, member);
    } else if (fault(sim, 60)) {
        skip(sim, leader);
    } else if (fault(sim, 60)) {
        share_partition_store_locks(&leader->machine);
    } else if (fault(sim, 60)) {
        share_partition_postpone_suspects(&leader->machine, sim->now_ms + LOCK_MS);
    } else if (choice < 2) {
        fetch(sim, leader, *member);
    } else if (choice < 7) {
        acknowledge(sim, leader, *member);
    } else {
        write_dead_letters(sim, leader);
    }
}

static void step(struct sim *sim)
{
    struct leader *leader = &sim->leaders[pick(sim, LEADERS)];
    sim->now_ms += pick(sim, 3);
    if (fault(sim, 300)) {
        restart_coordinator(sim);
    } else if (fault(sim, 400)) {
        elect(sim);
    } else if (fault(sim, 50)) {
        produce(sim); /* producers stop with the faults */
    } else if (pick(sim, 8) == 0) {
        share_coordinator_flush(sim->coordinator);
    } else if (pick(sim, 8) == 0) {
        commit_one(sim);
    } else if (pick(sim, 3) > 0) {
        step_call(sim, leader);
    } else if (leader->is_loaded) {
        step_leader(sim, leader);
    }
}

static bool is_drained(const struct sim *sim)
{
    const struct leader *leader = &sim->leaders[sim->epoch % LEADERS];
    return leader->is_loaded && leader->machine.version == leader->machine.durable_version &&
           share_partition_start_offset(&leader->machine) == sim->log_end;
}

static void begin(struct sim *sim)
{
    sim->settings = (struct share_settings){.lock_ms = LOCK_MS, .max_backoff_ms = 200};
    sim->settings.backoff_ms = pick(sim, 2) == 0 ? pick(sim, 100) : 0;
    sim->settings.max_locks = 5 + pick(sim, 100);
    sim->settings.delivery_limit = 2 + pick(sim, 6);
    sim->settings.has_dead_letters = true;
    sim->settings.may_renew = true;
    if (sim->seed % 2 == 1) {
        sim->key_count = 1 + pick(sim, 40);
        choose_rules(sim);
    }
    for (int i = 0; i < MEMBERS; i++) {
        sim->members[i] = ++sim->last_holder;
    }
    for (int i = 0; i < MAX_CALLS; i++) {
        arena_init(&sim->calls[i].arena, SIZE_MAX / 2);
    }
    restart_coordinator(sim);
    struct call call = {.operation = {.api = API_INITIALIZE_SHARE_GROUP_STATE,
                                      .group = VIEW_LITERAL("workers"),
                                      .state_epoch = 1}};
    share_coordinator_request(sim->coordinator, &call.operation, sim->now_ms);
    share_coordinator_flush(sim->coordinator);
    commit_one(sim);
    require(sim, call.state == CALL_RESPONDED, "the state is not initialized", -1);
    elect(sim);
}

static void check_outcomes(const struct sim *sim)
{
    struct share_sample stored;
    require(sim, share_coordinator_next(sim->coordinator, true, &stored), "no state", -1);
    int64_t uncounted = 0;
    for (int64_t offset = 0; offset < sim->log_end; offset++) {
        uncounted += sim->fates[offset].exists;
    }
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        uncounted -= stored.outcomes.counts[i];
    }
    require(sim, uncounted == 0, "the outcomes do not count each record once", uncounted);
}

static void end(struct sim *sim)
{
    share_coordinator_free(sim->coordinator);
    cut_log(sim, 0, 0);
    buffer_free(&sim->log);
    for (int i = 0; i < LEADERS; i++) {
        drop_leader(&sim->leaders[i]);
    }
    for (int i = 0; i < MAX_CALLS; i++) {
        arena_free(&sim->calls[i].arena);
    }
    require(sim, sim->counters.locked == 0, "the gauge of locks is wrong", -1);
}

/* Returns the number of deliveries. */
static uint64_t run_seed(uint64_t seed)
{
    struct sim *sim = memory_new_zero(1, sizeof *sim);
    sim->seed = sim->random = seed;
    sim->now_ms = 1;
    begin(sim);
    sim->has_faults = true;
    for (int i = 0; i < FAULT_STEPS; i++) {
        step(sim);
    }
    sim->has_faults = false;
    for (int i = 0; i < QUIET_STEPS && !is_drained(sim); i++) {
        step(sim);
    }
    require(sim, is_drained(sim), "consumption stalls", -1);
    for (int64_t offset = 0; offset < sim->log_end; offset++) {
        const struct record_fate *fate = &sim->fates[offset];
        require(sim,
                !fate->exists || fate->was_accepted || fate->has_dead_letter ||
                    fate->was_filtered || fate->was_skipped,
                "a record is lost", offset);
    }
    check_outcomes(sim);
    end(sim);
    uint64_t deliveries = sim->counters.acquired;
    free(sim);
    return deliveries;
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: sim_share FIRST_SEED COUNT\n");
        return 2;
    }
    uint64_t first = strtoull(argv[1], NULL, 10);
    uint64_t count = strtoull(argv[2], NULL, 10);
    uint64_t deliveries = 0;
    for (uint64_t seed = first; seed < first + count; seed++) {
        deliveries += run_seed(seed);
    }
    printf("%" PRIu64 " seeds passed with %" PRIu64 " deliveries\n", count, deliveries);
    return 0;
}
