/* The reports are a queue, and each partition of the two coordinator topics has a position in it. A
 * report stays until all have passed it, also if the leadership has moved meanwhile. */
#include "broker/features/rewind/rewinds.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/common/texts.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/peer/hello.h"
#include "broker/replica/admin.h"
#include "broker/replica/status.h"
#include "broker/request/node_call.h"
#include "broker/features/share/leader.h"
#include "broker/features/share/state_host.h"
#include "io/clock.h"

enum {
    HOLD_MS = 10000,
    CALL_TIMEOUT_MS = 2000,
    RETRY_MS = 100,
    TAILS_PER_CALL = 1000,
    MAX_TAILS = 1 << 18,
    MAX_MOVES = 1000,
};

struct tail {
    struct topic_image *topic; /* a reference */
    int64_t end_offset;
    uint64_t held_until_ms; /* 0 until the broker serves */
    int32_t partition;
    int32_t leader_epoch;
    bool is_likely;
};

/* One partition of __consumer_offsets or __share_group_state. */
struct position {
    struct node_call call;
    struct rewinds *rewinds;
    uint64_t passed; /* the number of the last report that it has handled */
    uint64_t sent;   /* above `passed` while a call is in flight */
    uint64_t retry_ms;
    bool is_share;
};

struct move {
    struct rewind_groups_response_move row; /* owns its names */
    uint64_t time_ms;
};

struct rewinds {
    struct shard *shard;
    struct buffer tails; /* struct tail; the first has the number `dropped` + 1 */
    uint64_t dropped;
    struct buffer positions[2]; /* struct position *, by partition; [1]: of share groups */
    struct move *moves;         /* a ring of MAX_MOVES, or null */
    uint64_t move_count;
    uint64_t warned; /* the last report that an older coordinator was logged to miss */
};

static uint64_t last_number(const struct rewinds *rewinds)
{
    return rewinds->dropped + rewinds->tails.length / sizeof(struct tail);
}

static struct tail *tail_at(const struct rewinds *rewinds, uint64_t number)
{
    return (struct tail *)(void *)rewinds->tails.data + (number - rewinds->dropped - 1);
}

static void drop_up_to(struct rewinds *rewinds, uint64_t number)
{
    size_t bytes = (size_t)(number - rewinds->dropped) * sizeof(struct tail);
    for (uint64_t at = rewinds->dropped + 1; at <= number; at++) {
        topic_image_unref(tail_at(rewinds, at)->topic);
    }
    rewinds->dropped = number;
    rewinds->tails.length -= bytes;
    if (rewinds->tails.length == 0) {
        buffer_free(&rewinds->tails);
    } else {
        memmove(rewinds->tails.data, rewinds->tails.data + bytes, rewinds->tails.length);
    }
}

uint64_t rewinds_add(struct shard *shard, const struct partition *partition, bool is_likely)
{
    if (shard->rewinds == NULL) {
        shard->rewinds = memory_new_zero(1, sizeof *shard->rewinds);
        shard->rewinds->shard = shard;
    }
    struct rewinds *rewinds = shard->rewinds;
    if (last_number(rewinds) - rewinds->dropped == MAX_TAILS) {
        log_error("rewind", "Too many partitions wait for a group coordinator. Groups may skip "
                            "records in the oldest of them; check their offsets.");
        drop_up_to(rewinds, rewinds->dropped + MAX_TAILS / 2);
    }
    const struct partition_place place = partition_place(partition);
    const struct tail tail = {.topic = topic_image_ref(place.topic),
                              .end_offset = partition_next_offset(partition),
                              .partition = place.number,
                              .leader_epoch = partition_epoch(partition),
                              .is_likely = is_likely};
    buffer_append(&rewinds->tails, &tail, sizeof tail);
    return last_number(rewinds);
}

static void remember(struct rewinds *rewinds, const struct tail *tail,
                     const struct peer_rewind_response_move *found)
{
    if (rewinds->moves == NULL) {
        rewinds->moves = memory_new_zero(MAX_MOVES, sizeof *rewinds->moves);
    }
    struct move *move = &rewinds->moves[rewinds->move_count++ % MAX_MOVES];
    coordinator_text_free(&move->row.group);
    coordinator_text_free(&move->row.topic);
    *move = (struct move){{coordinator_text_copy(found->group),
                           coordinator_text_copy(tail->topic->name), tail->partition,
                           found->from_offset, tail->end_offset},
                          clock_monotonic_ms()};
}

static void take_move(const struct position *position, const struct peer_rewind_response_move *move)
{
    struct rewinds *rewinds = position->rewinds;
    if (move->tail <= (int64_t)rewinds->dropped || move->tail > (int64_t)position->sent) {
        return;
    }
    const struct tail *tail = tail_at(rewinds, (uint64_t)move->tail);
    if (move->from_offset < 0) {
        log_warn("rewind",
                 "Removed the members of consumer group %.*s, because the log of %.*s-%d may have "
                 "lost its tail. They rejoin, and continue from the committed offsets.",
                 VIEW_PRINT(move->group), VIEW_PRINT(tail->topic->name), tail->partition);
        return;
    }
    log_warn("rewind",
             "Moved %s group %.*s back from offset %" PRId64 " to %" PRId64 " in %.*s-%d, because "
             "the log has lost its tail.",
             position->is_share ? "share" : "consumer", VIEW_PRINT(move->group), move->from_offset,
             tail->end_offset, VIEW_PRINT(tail->topic->name), tail->partition);
    remember(rewinds, tail, move);
    if (position->is_share) {
        share_leader_reload(rewinds->shard, move->group, tail->topic->id, tail->partition);
    }
}

static void responded(struct node_call *call, const void *message)
{
    struct position *position = container_of(call, struct position, call);
    const struct peer_rewind_response *response = message;
    if (atomic_load(&position->rewinds->shard->broker->closing)) {
        return;
    }
    for (int32_t i = 0; response != NULL && i < response->moves_count; i++) {
        take_move(position, &response->moves[i]);
    }
    if (response != NULL && response->error_code == KAFKA_NONE && !response->has_more) {
        position->passed = position->sent;
    } else {
        position->sent = position->passed;
        position->retry_ms = clock_monotonic_ms() + RETRY_MS;
    }
}

/* A mirror copies the same records to the same offsets again. */
static bool concerns_groups(const struct shard *shard, const struct tail *tail)
{
    return metadata_topic_by_id(shard->metadata, tail->topic->id) != NULL &&
           mirror_image_topic(&shard->metadata->cluster->mirrors, tail->topic->id) == NULL;
}

/* While producers wait, every offset beyond the end is stale. Later only its epoch can show that an
 * offset is not, and a group without one reads the new records again. */
static void send_tails(struct position *position, int32_t node, int32_t partition)
{
    struct rewinds *rewinds = position->rewinds;
    struct buffer tails = {0};
    struct peer_rewind_request request = {position->is_share, partition};
    while (position->sent < last_number(rewinds) && request.tails_count < TAILS_PER_CALL) {
        const struct tail *tail = tail_at(rewinds, ++position->sent);
        bool is_held = position->sent > replicas_progress(rewinds->shard->replicas).released_report;
        const struct peer_rewind_request_tail row = {
            .number = (int64_t)position->sent,
            .topic = tail->topic->name,
            .topic_id = tail->topic->id,
            .partition = tail->partition,
            .end_offset = tail->end_offset,
            .first_epoch = tail->leader_epoch,
            .last_epoch = is_held ? tail->leader_epoch : INT32_MAX,
            .restarts_members = is_held && tail->is_likely};
        if (concerns_groups(rewinds->shard, tail)) {
            buffer_append(&tails, &row, sizeof row);
            request.tails_count++;
        }
    }
    request.tails = (void *)tails.data;
    position->call = (struct node_call){
        .node = node, .api_key = API_PEER_REWIND, .timeout_ms = CALL_TIMEOUT_MS, .done = responded};
    node_call(rewinds->shard, &position->call, &request);
    buffer_free(&tails);
}

static void advance(struct position *position, const struct topic_image *topic, int32_t partition,
                    uint64_t now_ms)
{
    struct rewinds *rewinds = position->rewinds;
    struct shard *shard = rewinds->shard;
    int32_t node = node_call_leader(shard, topic, partition);
    if (position->sent > position->passed || position->passed >= last_number(rewinds) ||
        now_ms < position->retry_ms || node < 0) {
        return;
    }
    if (position->passed < rewinds->dropped) {
        position->passed = position->sent = rewinds->dropped;
    }
    if (node == shard->broker->node_id || !peers_is_older(shard, node, HELLO_VERSION_REWIND)) {
        send_tails(position, node, partition);
        return;
    }
    position->passed = position->sent = last_number(rewinds);
    if (rewinds->warned < position->passed) {
        rewinds->warned = position->passed;
        log_warn("rewind",
                 "A log may have lost its tail, but node %d has an older release and cannot move "
                 "its groups back. Check their offsets.",
                 node);
    }
}

/* Returns the number up to which all partitions of the topic have handled the reports. */
static uint64_t advance_all(struct rewinds *rewinds, const struct topic_image *topic, bool is_share,
                            uint64_t now_ms)
{
    struct buffer *positions = &rewinds->positions[is_share];
    uint64_t passed = last_number(rewinds);
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        if (positions->length == (size_t)i * sizeof(void *)) {
            struct position *added = memory_new(sizeof *added);
            *added = (struct position){.rewinds = rewinds, .is_share = is_share};
            buffer_append(positions, (const void *)&added, sizeof(void *));
        }
        struct position *position = ((struct position **)(void *)positions->data)[i];
        advance(position, topic, i, now_ms);
        passed = position->passed < passed ? position->passed : passed;
    }
    return passed;
}

static void end_late_holds(struct rewinds *rewinds, uint64_t now_ms)
{
    struct replicas *replicas = rewinds->shard->replicas;
    uint64_t late = replicas_progress(replicas).released_report;
    for (uint64_t at = last_number(rewinds); at > late && tail_at(rewinds, at)->held_until_ms == 0;
         at--) {
        tail_at(rewinds, at)->held_until_ms = now_ms + HOLD_MS;
    }
    while (late < last_number(rewinds) && tail_at(rewinds, late + 1)->held_until_ms <= now_ms) {
        late++;
    }
    if (late > replicas_progress(replicas).released_report) {
        const struct tail *tail = tail_at(rewinds, late);
        log_warn(
            "rewind",
            "The log of %.*s-%d may have lost its tail, and not all groups could be checked in "
            "%d s. Producers go on, and this broker moves the other groups when it can.",
            VIEW_PRINT(tail->topic->name), tail->partition, HOLD_MS / 1000);
        lost_tail_release(replicas, late);
    }
}

void rewinds_tick(struct shard *shard, uint64_t now_ms)
{
    struct rewinds *rewinds = shard->rewinds;
    if (rewinds == NULL || rewinds->tails.length == 0 || !atomic_load(&shard->broker->serving) ||
        atomic_load(&shard->broker->stopping)) {
        return;
    }
    const struct topic_image *offsets =
        metadata_topic(shard->metadata, VIEW_LITERAL(TOPIC_CONSUMER_OFFSETS));
    uint64_t passed = advance_all(rewinds, offsets, false, now_ms);
    uint64_t shares = advance_all(rewinds, share_state_topic(shard), true, now_ms);
    passed = shares < passed ? shares : passed;
    if (passed > rewinds->dropped) {
        drop_up_to(rewinds, passed);
    }
    lost_tail_release(shard->replicas, rewinds->dropped);
    end_late_holds(rewinds, now_ms);
}

void rewinds_describe(const struct shard *shard, int64_t max_age_ms, struct arena *arena,
                      struct rewind_groups_response *response)
{
    const struct rewinds *rewinds = shard->rewinds;
    if (rewinds == NULL) {
        return;
    }
    uint64_t now_ms = clock_monotonic_ms();
    response->is_pending = rewinds->tails.length > 0;
    response->moves = arena_take(arena, MAX_MOVES, sizeof *response->moves);
    for (uint64_t i = 0; i < rewinds->move_count && i < MAX_MOVES; i++) {
        struct rewind_groups_response_move row = rewinds->moves[i].row;
        if ((int64_t)(now_ms - rewinds->moves[i].time_ms) <= max_age_ms) {
            row.group = arena_copy(arena, row.group);
            row.topic = arena_copy(arena, row.topic);
            response->moves[response->moves_count++] = row;
        }
    }
    response->is_partial = response->moves_count == MAX_MOVES && rewinds->move_count > MAX_MOVES;
}

void rewinds_close(struct shard *shard)
{
    struct rewinds *rewinds = shard->rewinds;
    if (rewinds == NULL) {
        return;
    }
    drop_up_to(rewinds, last_number(rewinds));
    for (int kind = 0; kind < 2; kind++) {
        void **positions = (void **)(void *)rewinds->positions[kind].data;
        for (size_t i = 0; i < rewinds->positions[kind].length / sizeof(void *); i++) {
            free(positions[i]);
        }
        buffer_free(&rewinds->positions[kind]);
    }
    for (size_t i = 0; rewinds->moves != NULL && i < MAX_MOVES; i++) {
        coordinator_text_free(&rewinds->moves[i].row.group);
        coordinator_text_free(&rewinds->moves[i].row.topic);
    }
    free(rewinds->moves);
    free(rewinds);
}
