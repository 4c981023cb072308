/* PeerRewind: finds the groups that are beyond the end of a log. It changes nothing; the caller
 * moves each with a SeekGroup. The request is a pointer to a struct rewind. */
#include "broker/coordinator/common/rewind.h"

#include "broker/coordinator/group/machine.h"
#include "broker/coordinator/group/modern/group.h"

static bool is_beyond(const struct peer_rewind_request_tail *tail,
                      const struct coordinator_offset *offset)
{
    return tail != NULL && offset->offset > tail->end_offset &&
           (offset->leader_epoch < tail->first_epoch || offset->leader_epoch > tail->last_epoch);
}

static bool has_members(const struct coordinator *coordinator, struct view id)
{
    const struct modern_group *modern = modern_find(coordinator->modern, id);
    const struct consumer_group *classic = coordinator_group(coordinator, id);
    return modern != NULL ? modern->members != NULL : classic != NULL && classic->member_count > 0;
}

/* A member may have read further than it has committed. If it tracks leader epochs it finds the
 * truncation itself. sarama commits the epoch 0 without tracking any. */
static void search_group(const struct coordinator *coordinator, const struct stored_group *group,
                         struct rewind *rewind)
{
    const struct peer_rewind_request_tail *unaware = NULL;
    int32_t before = rewind->response.moves_count;
    for (const struct stored_topic *topic = group->topics; topic != NULL; topic = topic->hh.next) {
        for (size_t i = 0; i < topic->count; i++) {
            const struct stored_offset *offset = &topic->offsets[i];
            const struct peer_rewind_request_tail *tail =
                rewind_find(rewind, topic->name, (struct uuid){0}, offset->partition);
            if (is_beyond(tail, &offset->value)) {
                rewind_add(rewind, group->id, tail, offset->value.offset);
            } else if (tail != NULL && tail->restarts_members && offset->value.leader_epoch <= 0) {
                unaware = tail;
            }
        }
    }
    if (unaware != NULL && rewind->response.moves_count == before &&
        has_members(coordinator, group->id)) {
        rewind_add(rewind, group->id, unaware, -1);
    }
}

/* Such an offset can be moved only when its transaction has committed. */
static void search_open(void *context, const struct coordinator_key *key,
                        const struct coordinator_offset *offset)
{
    struct rewind *rewind = context;
    if (is_beyond(rewind_find(rewind, key->topic, (struct uuid){0}, key->partition), offset)) {
        rewind->response.has_more = true;
    }
}

void coordinator_handle_rewind(const struct request_context *request, const void *message)
{
    struct coordinator *coordinator = request->coordinator;
    struct rewind *rewind = *(struct rewind *const *)message;
    for (const struct stored_group *group = coordinator->store.groups; group != NULL;
         group = group->hh.next) {
        search_group(coordinator, group, rewind);
    }
    offset_store_each_open_offset(&coordinator->store, search_open, rewind);
    coordinator_answer(coordinator, request->context->token, request->api, &rewind->response);
}
