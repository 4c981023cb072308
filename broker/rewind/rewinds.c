/* The reports are a queue, and each partition of the two coordinator topics has a position in it. A
 * report stays until all have passed it, also if the leadership has moved meanwhile: an event moves
 * only the offsets from before it, however late it comes. It is sent once it is published, so that
 * most coordinators need no copy of their own. */
#include "broker/rewind/rewinds.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/known_tails.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/quorum/controller_call.h"
#include "broker/replica/admin.h"
#include "broker/replica/status.h"
#include "broker/request/node_call.h"
#include "broker/share_state/state_host.h"
#include "io/clock.h"
#include "io/problems.h"

enum {
    HOLD_MS = 10000,
    CALL_TIMEOUT_MS = 2000,
    RETRY_MS = 100,
    MAX_TAILS = 1 << 18,
    MAX_MOVES = 1000,
};

struct tail {
    struct topic_image *topic; /* a reference */
    int64_t end_offset;
    uint64_t held_until_ms; /* 0 until it is published */
    int32_t partition;
    int32_t leader_epoch;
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
    uint64_t published; /* the metadata has the reports up to this number */
    struct controller_call publishing;
    struct buffer publishing_body; /* empty unless that call is in flight */
    uint64_t publish_ms;           /* the earliest time for the next one */
    struct buffer positions[2];    /* struct position *, by partition; [1]: of share groups */
    struct move *moves;            /* a ring of MAX_MOVES, or null */
    uint64_t move_count;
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
    rewinds->published = rewinds->published > number ? rewinds->published : number;
    rewinds->tails.length -= bytes;
    if (rewinds->tails.length == 0) {
        buffer_free(&rewinds->tails);
    } else {
        memmove(rewinds->tails.data, rewinds->tails.data + bytes, rewinds->tails.length);
    }
}

uint64_t rewinds_add(struct shard *shard, const struct partition *partition, struct lost_tail event)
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
                              .end_offset = event.end_offset,
                              .partition = place.number,
                              .leader_epoch = event.epoch};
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
    if (position->call.node != rewinds->shard->broker->node_id) { /* else it is in this log */
        known_tails_log_move(rewinds->shard,
                             &(struct rewound_group){position->is_share, move->group,
                                                     tail->topic->id, tail->partition,
                                                     move->from_offset, tail->end_offset});
    }
    if (move->from_offset < 0) {
        return;
    }
    remember(rewinds, tail, move);
    if (position->is_share) {
        FEATURES_CALL(rewinds->shard->broker, share_state_rewound, rewinds->shard, move->group,
                      tail->topic->id, tail->partition);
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

static void send_tails(struct position *position, int32_t node, int32_t partition)
{
    struct rewinds *rewinds = position->rewinds;
    struct buffer tails = {0};
    struct peer_rewind_request request = {position->is_share, partition};
    while (position->sent < rewinds->published && request.tails_count < REWIND_TAILS_PER_CALL) {
        const struct tail *tail = tail_at(rewinds, ++position->sent);
        const struct peer_rewind_request_tail row = {.number = (int64_t)position->sent,
                                                     .topic = tail->topic->name,
                                                     .topic_id = tail->topic->id,
                                                     .partition = tail->partition,
                                                     .end_offset = tail->end_offset,
                                                     .first_epoch = tail->leader_epoch};
        buffer_append(&tails, &row, sizeof row);
        request.tails_count++;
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
    if (position->sent > position->passed || position->passed >= rewinds->published ||
        now_ms < position->retry_ms || node < 0) {
        return;
    }
    if (position->passed < rewinds->dropped) {
        position->passed = position->sent = rewinds->dropped;
    }
    send_tails(position, node, partition);
}

/* Returns the number up to which all partitions of the topic have handled the reports. The groups
 * of a topic that this node does not know yet find them in the metadata. */
static uint64_t advance_all(struct rewinds *rewinds, const struct topic_image *topic, bool is_share,
                            uint64_t now_ms)
{
    struct buffer *positions = &rewinds->positions[is_share];
    uint64_t passed = rewinds->published;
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

/* This shard has led the partition, so a topic that it does not know is deleted. */
static bool is_published(const struct shard *shard, const struct tail *tail)
{
    const struct record_table *known = shard->metadata->cluster->lost_tails;
    return metadata_topic_by_id(shard->metadata, tail->topic->id) == NULL ||
           lost_tails_find(known, tail->topic->id, tail->partition, 0).epoch >= tail->leader_epoch;
}

static void publishing_ended(struct controller_call *call, int16_t error, struct view body)
{
    struct rewinds *rewinds = container_of(call, struct rewinds, publishing);
    (void)body;
    buffer_free(&rewinds->publishing_body);
    rewinds->publish_ms = clock_monotonic_ms() + (error == KAFKA_NONE ? 0 : RETRY_MS);
    if (error == KAFKA_REQUEST_TIMED_OUT) {
        problem_note(PROBLEM_REWIND_UNRECORDED, ABOUT(.subject = VIEW_LITERAL("lost tail")),
                     "A log may have lost its tail, and no active controller has recorded that "
                     "yet. Its producers wait until one has.");
    }
}

/* A coordinator that loads later has only the metadata, so producers wait for it in any case. */
static void publish(struct rewinds *rewinds, uint64_t now_ms)
{
    struct shard *shard = rewinds->shard;
    uint64_t last = last_number(rewinds);
    while (rewinds->published < last &&
           is_published(shard, tail_at(rewinds, rewinds->published + 1))) {
        tail_at(rewinds, ++rewinds->published)->held_until_ms = now_ms + HOLD_MS;
    }
    if (rewinds->published == last || rewinds->publishing_body.length > 0 ||
        now_ms < rewinds->publish_ms) {
        return;
    }
    struct peer_lost_tails_request request = {
        memory_new(REWIND_TAILS_PER_CALL * sizeof *request.tails)};
    for (uint64_t at = rewinds->published + 1;
         at <= last && request.tails_count < REWIND_TAILS_PER_CALL; at++) {
        const struct tail *tail = tail_at(rewinds, at);
        request.tails[request.tails_count++] = (struct peer_lost_tails_request_tail){
            tail->topic->id, tail->partition, tail->leader_epoch, tail->end_offset};
    }
    rewinds->publishing = (struct controller_call){
        .api_key = API_PEER_LOST_TAILS, .repeatable = true, .done = publishing_ended};
    controller_call_message(shard, &rewinds->publishing, &peer_lost_tails_request_type, &request,
                            &rewinds->publishing_body);
    free(request.tails);
}

static void end_late_holds(struct rewinds *rewinds, uint64_t now_ms)
{
    struct replicas *replicas = rewinds->shard->replicas;
    uint64_t late = replicas_progress(replicas).released_report;
    while (late < rewinds->published && tail_at(rewinds, late + 1)->held_until_ms <= now_ms) {
        late++;
    }
    if (late > replicas_progress(replicas).released_report) {
        const struct tail *tail = tail_at(rewinds, late);
        log_warn(
            "rewind",
            "The log of %.*s-%d may have lost its tail, and not all groups could be checked in "
            "%d s. Producers go on, and the others are moved when their coordinator is back.",
            VIEW_PRINT(tail->topic->name), tail->partition, HOLD_MS / 1000);
        lost_tail_release(replicas, late);
    }
}

void rewinds_tick(struct shard *shard, uint64_t now_ms)
{
    struct rewinds *rewinds = shard->rewinds;
    known_tails_update(shard);
    if (rewinds == NULL || rewinds->tails.length == 0 || !atomic_load(&shard->broker->serving) ||
        atomic_load(&shard->broker->stopping)) {
        return;
    }
    publish(rewinds, now_ms);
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
    response->is_pending = lost_tail_is_pending(shard->replicas);
    if (rewinds == NULL) {
        return;
    }
    uint64_t now_ms = clock_monotonic_ms();
    response->is_pending = response->is_pending || rewinds->tails.length > 0;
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
