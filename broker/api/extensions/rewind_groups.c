/* RewindGroups: the groups that this broker's shards have moved back, for the commands. */
#include "broker/api/extensions/handlers.h"
#include "broker/node.h"
#include "broker/replica/admin.h"
#include "broker/request/fan_out.h"
#include "broker/rewind/rewinds.h"

struct rewind_part {
    struct part part;
    const struct rewind_groups_request *message;
    struct arena arena; /* the request's is for its home shard only */
    struct rewind_groups_response found;
};

static void visit(struct shard *shard, struct part *base)
{
    struct rewind_part *part = container_of(base, struct rewind_part, part);
    if (part->message->declare) {
        lost_tail_declare(shard->replicas);
    }
    rewinds_describe(shard, part->message->max_age_ms, &part->arena, &part->found);
    part_done(shard, base);
}

static void respond(struct request *request)
{
    struct rewind_part *parts = request->state;
    struct shard *home = request->home;
    struct rewind_groups_response response = rewind_groups_response_default;
    struct buffer moves = {0};
    for (int i = 0; i < home->broker->shard_count; i++) {
        const struct rewind_groups_response *found = &parts[i].found;
        response.is_pending = response.is_pending || found->is_pending;
        response.is_partial = response.is_partial || found->is_partial;
        for (int32_t k = 0; k < found->moves_count; k++) {
            buffer_append(&moves, &found->moves[k], sizeof *found->moves);
        }
    }
    response.moves = (void *)moves.data;
    response.moves_count = (int32_t)(moves.length / sizeof *response.moves);
    request_encode(request, &response);
    buffer_free(&moves);
    for (int i = 0; i < home->broker->shard_count; i++) {
        arena_free(&parts[i].arena);
    }
    request_go_home(request, home);
}

void rewind_groups_handle(struct request *request)
{
    struct fan_out *fan = fan_out_to_shards(request, sizeof(struct rewind_part), visit, respond);
    struct rewind_part *parts = request->state;
    for (int i = 0; i < fan->shard_count; i++) {
        parts[i].message = request->message;
        arena_init(&parts[i].arena, SIZE_MAX / 2);
    }
    fan_out_go(fan);
}
