/* A session never forgets a partition: it is closed, and another one is opened. */
#include "client/records/share_session.h"

#include <assert.h>

enum { FINAL_EPOCH = -1 };

void share_session_acknowledge(struct share_session *session,
                               struct share_acknowledgement acknowledgement)
{
    assert(acknowledgement.first_offset <= acknowledgement.last_offset);
    if (session->pending.count > 0) {
        struct share_acknowledgement *last = &session->pending.items[session->pending.count - 1];
        if (last->partition == acknowledgement.partition &&
            last->outcome == acknowledgement.outcome &&
            last->last_offset == acknowledgement.first_offset - 1) {
            last->last_offset = acknowledgement.last_offset;
            return;
        }
    }
    *ARRAY_PUSH(&session->arena, session->pending) = acknowledgement;
}

bool share_session_fits(const struct share_session *session, struct uuid topic_id,
                        struct ints partitions)
{
    if (session->epoch == 0) {
        return true;
    }
    int32_t kept = 0;
    EACH(partition, partitions) {
        kept += kept < session->partitions.count && session->partitions.items[kept] == *partition;
    }
    return kept == session->partitions.count && uuid_equal(session->topic_id, topic_id);
}

static int8_t *copy_outcome(struct arena *arena, const struct share_acknowledgement *pending)
{
    int8_t *outcome = ARRAY_NEW(arena, 1, int8_t);
    *outcome = pending->outcome;
    return outcome;
}

void share_session_fetch(struct share_session *session, struct uuid topic_id,
                         struct ints partitions, struct arena *arena,
                         struct share_fetch_request *request)
{
    assert(share_session_fits(session, topic_id, partitions));
    assert(session->epoch > 0 || session->pending.count == 0);
    struct share_fetch_request_fetch_topic *topic =
        ARRAY_PUSH_TO(arena, request->topics, request->topics_count);
    topic->topic_id = topic_id;
    EACH(index, partitions) {
        struct share_fetch_request_fetch_partition *partition =
            ARRAY_PUSH_TO(arena, topic->partitions, topic->partitions_count);
        partition->partition_index = *index;
        EACH(pending, session->pending) {
            if (pending->partition == *index) {
                *ARRAY_PUSH_TO(arena, partition->acknowledgement_batches,
                               partition->acknowledgement_batches_count) =
                    (struct share_fetch_request_acknowledgement_batch){
                        pending->first_offset, pending->last_offset, copy_outcome(arena, pending),
                        1};
            }
        }
    }
    int32_t epoch = session->epoch;
    bool has_pending = session->pending.count > 0;
    share_session_reset(session);
    request->share_session_epoch = epoch;
    session->epoch = epoch == INT32_MAX ? 1 : epoch + 1;
    session->topic_id = topic_id;
    session->awaits_outcome = has_pending;
    EACH(index, partitions) {
        ints_add(&session->arena, &session->partitions, *index);
    }
}

void share_session_close(struct share_session *session, struct arena *arena,
                         struct share_acknowledge_request *request)
{
    assert(session->epoch > 0);
    struct share_acknowledge_request_acknowledge_topic topic = {session->topic_id};
    struct share_acknowledge_request_acknowledge_partition *partition = NULL;
    EACH(pending, session->pending) {
        if (partition == NULL || partition->partition_index != pending->partition) {
            partition = ARRAY_PUSH_TO(arena, topic.partitions, topic.partitions_count);
            partition->partition_index = pending->partition;
        }
        *ARRAY_PUSH_TO(arena, partition->acknowledgement_batches,
                       partition->acknowledgement_batches_count) =
            (struct share_acknowledge_request_acknowledgement_batch){
                pending->first_offset, pending->last_offset, copy_outcome(arena, pending), 1};
    }
    if (partition != NULL) {
        *ARRAY_PUSH_TO(arena, request->topics, request->topics_count) = topic;
    }
    request->share_session_epoch = FINAL_EPOCH;
    share_session_reset(session);
    session->awaits_outcome = partition != NULL;
    session->is_closing = true;
}

void share_session_reset(struct share_session *session)
{
    arena_free(&session->arena);
    *session = (struct share_session){.node = session->node, .retry_ms = session->retry_ms};
    array_arena_init(&session->arena);
}
