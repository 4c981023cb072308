/* A move is a copy that refers to its topic by id, so it outlives the image that it was planned
 * on. */
#include "features/balance/move_queue.h"

#include <assert.h>
#include <string.h>

#include "base/ids.h"
#include "base/log.h"
#include "features/balance/commands.h"
#include "broker/metadata/partition_label.h"

enum {
    MAX_STARTS = 256, /* at once; also the max of running moves that copy nothing */
    /* A broker receives this many replicas at a time, or more that are small. */
    MAX_INCOMING = 4,
    MAX_SMALL_INCOMING = 64,
    SMALL_INCOMING_BYTES = 32 << 20,
    NO_RETURN_MS = 60 * 60 * 1000,
};

struct incoming {
    int32_t count;
    double bytes;
};

struct queued_move {
    struct uuid topic_id;
    uint32_t slot;
    int32_t *from; /* broker ids */
    int32_t from_count;
    int32_t *target;
    int32_t target_count;
    struct incoming **receivers; /* of the brokers that lack the data */
    int32_t receiver_count;
    double bytes;
    enum move_reason reason;
    uint64_t avoided;
    uint64_t group_id;
};

static void *take(struct move_queue *queue, int32_t count, size_t size)
{
    return arena_require(&queue->arena, (size_t)count + 1, size);
}

static uint64_t hash_brokers(const struct image *image)
{
    uint64_t hash = 0;
    for (int i = 0; i < image_broker_count(image); i++) {
        const struct register_broker_record *broker = image_broker(image, i);
        bool is_closed = broker->fenced || broker->in_controlled_shutdown;
        hash = hash * 1000003 + (uint64_t)broker->broker_id * 4 + (is_closed ? 2 : 0) +
               image_broker_is_cordoned(image, broker);
    }
    return hash;
}

static struct queued_move *copy_move(struct move_queue *queue, const struct model *model,
                                     int32_t index)
{
    const struct plan_group *planned = &model->plan.groups[index];
    const struct model_group *own = &model->groups[index];
    struct queued_move *move = take(queue, 0, sizeof *move);
    *move = (struct queued_move){own->topic->id,
                                 (uint32_t)(own->place - own->topic->groups),
                                 take(queue, planned->current_count, sizeof(int32_t)),
                                 planned->current_count,
                                 take(queue, planned->target_count, sizeof(int32_t)),
                                 planned->target_count,
                                 take(queue, planned->target_count, sizeof(void *)),
                                 .bytes = planned->bytes,
                                 .reason = planned->reason,
                                 .avoided = planned->avoided,
                                 .group_id = own->place->id};
    for (int32_t i = 0; i < move->from_count; i++) {
        move->from[i] = own->place->replicas[i];
        if (move->reason >= MOVE_RACKS &&
            !ids_contain(planned->target, planned->target_count, planned->current[i])) {
            move->avoided |= plan_broker_bit(move->from[i]);
        }
    }
    for (int32_t i = 0; i < move->target_count; i++) {
        move->target[i] = model->plan.brokers[planned->target[i]].id;
        if (!partition_group_was_on(own->place, move->target[i])) {
            move->receivers[move->receiver_count++] = &queue->incoming[planned->target[i]];
        }
    }
    return move;
}

static void count_incoming(const struct queued_move *move, int sign)
{
    for (int32_t i = 0; i < move->receiver_count; i++) {
        move->receivers[i]->count += sign;
        move->receivers[i]->bytes += sign * move->bytes;
    }
}

static void add_running(struct move_queue *queue, struct queued_move *move)
{
    queue->running[queue->running_count++] = move;
    count_incoming(move, 1);
}

static void add_waiting(struct move_queue *queue, const struct model *model, bool is_for_leaders)
{
    for (int32_t m = 0; m < model->plan.move_count; m++) {
        int32_t g = model->plan.moves[m];
        if ((model->plan.groups[g].reason == MOVE_LOAD + LOAD_LEADERS) == is_for_leaders &&
            model_can_move(model, g)) {
            queue->waiting[queue->waiting_count++] = copy_move(queue, model, g);
        }
    }
}

void move_queue_fill(struct move_queue *queue, const struct model *model)
{
    const struct plan *plan = &model->plan;
    assert(queue->waiting == NULL && !model->is_paused);
    arena_init(&queue->arena, SIZE_MAX / 2);
    queue->waiting = take(queue, plan->move_count, sizeof(void *));
    queue->running = take(queue, plan->group_count, sizeof(void *));
    queue->incoming = take(queue, plan->broker_count, sizeof *queue->incoming);
    queue->brokers_hash = hash_brokers(model->image);
    for (int32_t g = 0; g < plan->group_count; g++) {
        /* A reassignment that waits for a broker takes no room. */
        if (partition_group_is_balancing(model->groups[g].place) &&
            plan->groups[g].reason == MOVE_NONE && model_can_move(model, g)) {
            add_running(queue, copy_move(queue, model, g));
        }
    }
    add_waiting(queue, model, false);
    if (queue->running_count + queue->waiting_count == 0) {
        add_waiting(queue, model, true); /* the best leaders depend on the final replicas */
    }
}

static bool has_ended(const struct image *image, const struct queued_move *move)
{
    const struct topic_image *topic = image_topic_by_id(image, move->topic_id);
    return topic == NULL || !partition_group_is_balancing(&topic->groups[move->slot]);
}

bool move_queue_is_due(const struct move_queue *queue, const struct image *image)
{
    for (int32_t i = 0; i < queue->running_count && queue->waiting_count > 0; i++) {
        if (has_ended(image, queue->running[i])) {
            return true;
        }
    }
    return false;
}

static bool has_room(const struct move_queue *queue, const struct queued_move *move)
{
    for (int32_t i = 0; i < move->receiver_count; i++) {
        const struct incoming *to = move->receivers[i];
        if (to->count >= MAX_INCOMING &&
            (to->count >= MAX_SMALL_INCOMING || to->bytes + move->bytes > SMALL_INCOMING_BYTES)) {
            return false;
        }
    }
    return move->receiver_count > 0 || queue->running_count < MAX_STARTS;
}

static struct view list_text(struct arena *arena, const int32_t *ids, int32_t count)
{
    struct view text = VIEW_EMPTY;
    for (int32_t i = 0; i < count; i++) {
        text = arena_format(arena, "%.*s%s%d", VIEW_PRINT(text), i > 0 ? "," : "", ids[i]);
    }
    return text;
}

/* False if the group is not as it was planned, because an operator has moved or deleted it. */
static bool start(struct move_queue *queue, const struct image *image, struct queued_move *move,
                  struct record_list *records)
{
    const struct topic_image *topic = image_topic_by_id(image, move->topic_id);
    const struct partition_group *place = topic != NULL ? &topic->groups[move->slot] : NULL;
    int32_t count = 0;
    const int32_t *current = place != NULL ? partition_group_target(place, &count) : NULL;
    if (current == NULL || count != move->from_count ||
        memcmp(current, move->from, (size_t)count * sizeof *current) != 0) {
        return false;
    }
    enum status status = controller_balance_move(image, topic, place, move->target,
                                                 move->target_count, &queue->arena, records);
    assert(status == STATUS_OK);
    (void)status;
    struct view from = list_text(&queue->arena, move->from, move->from_count);
    struct view to = list_text(&queue->arena, move->target, move->target_count);
    log_info("balance", "Reassigning %s from brokers %.*s to %.*s; reason: %s.",
             partition_label(topic, place->id).text, VIEW_PRINT(from), VIEW_PRINT(to),
             balance_reason_name(move->reason));
    add_running(queue, move);
    return true;
}

static void end_finished(struct move_queue *queue, const struct image *image)
{
    for (int32_t i = queue->running_count - 1; i >= 0; i--) {
        if (has_ended(image, queue->running[i])) {
            count_incoming(queue->running[i], -1);
            queue->running[i] = queue->running[--queue->running_count];
        }
    }
}

void move_queue_advance(struct move_queue *queue, const struct image *image,
                        struct samples *samples, uint64_t now_ms, struct record_list *records)
{
    int32_t count = queue->brokers_hash == hash_brokers(image) ? queue->waiting_count : 0;
    int32_t started = 0;
    bool is_blocked = false;
    end_finished(queue, image);
    queue->waiting_count = 0;
    for (int32_t i = 0; i < count; i++) {
        struct queued_move *move = queue->waiting[i];
        if (is_blocked || started == MAX_STARTS || !has_room(queue, move)) {
            is_blocked |= move->reason >= MOVE_RACKS; /* later moves may depend on this one */
            queue->waiting[queue->waiting_count++] = move;
        } else if (start(queue, image, move, records)) {
            struct group_sample *sample = samples_group(samples, move->group_id);
            started++;
            if (sample != NULL) {
                sample->reason = move->reason;
                sample->avoided = move->avoided;
                sample->avoided_until_ms = now_ms + NO_RETURN_MS;
            }
        }
    }
}

void move_queue_clear(struct move_queue *queue)
{
    arena_free(&queue->arena);
    *queue = (struct move_queue){0};
}
