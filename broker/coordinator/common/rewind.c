/* A response is bounded so that the offsets of each of its groups fit one batch. */
#include "broker/coordinator/common/rewind.h"

#include <stdlib.h>
#include <string.h>

enum { MAX_BYTES = 1024 * 1024, MOVE_BYTES = 128 };

static int by_id(const void *left, const void *right)
{
    const struct peer_rewind_request_tail *a = left;
    const struct peer_rewind_request_tail *b = right;
    int order = memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static int by_name(const void *left, const void *right)
{
    const struct peer_rewind_request_tail *a = left;
    const struct peer_rewind_request_tail *b = right;
    int order = view_compare(a->topic, b->topic);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

void rewind_sort(struct peer_rewind_request *request)
{
    if (request->tails_count > 0) {
        qsort(request->tails, (size_t)request->tails_count, sizeof *request->tails,
              request->is_share ? by_id : by_name);
    }
}

const struct peer_rewind_request_tail *rewind_find(const struct rewind *rewind, struct view topic,
                                                   struct uuid topic_id, int32_t partition)
{
    const struct peer_rewind_request *request = rewind->request;
    const struct peer_rewind_request_tail key = {
        .topic = topic, .topic_id = topic_id, .partition = partition};
    int (*compare)(const void *, const void *) = request->is_share ? by_id : by_name;
    if (request->tails_count == 0) {
        return NULL;
    }
    const struct peer_rewind_request_tail *at =
        bsearch(&key, request->tails, (size_t)request->tails_count, sizeof key, compare);
    if (at == NULL) {
        return NULL;
    }
    while (at > request->tails && compare(&key, at - 1) == 0) {
        at--;
    }
    const struct peer_rewind_request_tail *lowest = at;
    for (; at < request->tails + request->tails_count && compare(&key, at) == 0; at++) {
        if (at->end_offset < lowest->end_offset ||
            (at->end_offset == lowest->end_offset && at->restarts_members)) {
            lowest = at;
        }
    }
    return lowest->end_offset >= 0 ? lowest : NULL;
}

bool rewind_add(struct rewind *rewind, struct view group,
                const struct peer_rewind_request_tail *tail, int64_t from_offset)
{
    struct peer_rewind_response *response = &rewind->response;
    rewind->bytes += group.length + tail->topic.length + MOVE_BYTES;
    if (response->moves_count == REWIND_MAX_MOVES || rewind->bytes > MAX_BYTES) {
        response->has_more = true;
        return false;
    }
    if (response->moves == NULL) {
        response->moves = arena_take(rewind->arena, REWIND_MAX_MOVES, sizeof *response->moves);
        rewind->tails = (const struct peer_rewind_request_tail **)arena_take(
            rewind->arena, REWIND_MAX_MOVES, sizeof(void *));
    }
    rewind->tails[response->moves_count] = tail;
    response->moves[response->moves_count++] = (struct peer_rewind_response_move){
        arena_copy(rewind->arena, group), tail->number, from_offset};
    return true;
}
