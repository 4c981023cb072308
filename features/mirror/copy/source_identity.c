/* Decides whether the source is the cluster that was copied so far. The first sync pins its cluster
 * id. A cluster that returns empty may have the same id, so the topics are evidence too. */
#include "features/mirror/copy/coordinator.h"
#include "features/mirror/copy/memo.h"

static bool has_topic(const struct mirror_round *round, const struct mirror_topic_status *local)
{
    const struct topic_info *topic = ARRAY_FIND(round->topics, local->name);
    return topic != NULL && mirror_topic_identity(local->definition, topic) != IDENTITY_DIFFERENT;
}

const struct mirror_topic_status *mirror_followed_topic(const struct mirror_round *round,
                                                        const char *name)
{
    const struct mirror_topic_status *local = ARRAY_FIND(round->status->topics, name);
    return local != NULL && local->definition->stop_reason.data == NULL && has_topic(round, local)
               ? local
               : NULL;
}

static bool pin(struct mirror_round *round)
{
    struct mirror_session *session = round->session;
    struct update_mirror_request request = update_mirror_request_default;
    struct update_mirror_response response;
    request.update = MIRROR_PIN_SOURCE;
    request.source_id = round->source_id;
    return round->source_id.length == 0 || round->is_read_only ||
           mirror_update(session, request, round->arena, &response) ||
           mirror_problem(session, NULL, "Cannot record the source's cluster id",
                          client_failure(session->local).message);
}

/* The memos allow deleting an ACL and moving an offset back, so they belong to one source. */
static void bind_memos(const struct mirror_round *round, bool has_history)
{
    struct mirror_memos *memos = &round->session->host->memos;
    uint64_t hash = memo_hash(0, round->source_id);
    if (hash != memos->source_hash || !has_history) {
        buffer_free(&memos->acls);
        buffer_free(&memos->offsets);
        memos->has_acls = !has_history;
    }
    memos->source_hash = hash;
}

bool mirror_identify_source(struct mirror_round *round)
{
    struct mirror_session *session = round->session;
    struct view pinned = round->status->definition->source_id;
    if (!client_fetch_topics(session->source, NULL, round->arena, &round->topics)) {
        return mirror_problem(session, NULL, "Cannot list the source's topics",
                              client_failure(session->source).message);
    }
    round->source_id = mirror_source_id(session, round->arena);
    if (pinned.length > 0 && identity_of_text(pinned, round->source_id) != IDENTITY_SAME) {
        return mirror_problem(
            session, NULL, "The source is another cluster",
            text_format(
                round->arena,
                "its id is '%.*s', not '%.*s'. Nothing is copied, and the topics here may be "
                "the last copy: `promote --force` makes them writable. If it has the same "
                "data, name its id with `alter --source-id`.",
                VIEW_PRINT(round->source_id), VIEW_PRINT(pinned)));
    }
    const char *fault = mirror_identity_fault(session, round->arena);
    if (fault != NULL) {
        return mirror_problem(session, NULL, "Cannot keep the source's identity", fault);
    }
    EACH(local, round->status->topics) {
        round->witness = has_topic(round, local) ? local->name : round->witness;
    }
    bool has_history = round->witness != NULL || round->status->topics.count == 0;
    bind_memos(round, has_history);
    if (pinned.length == 0 && !has_history) {
        return mirror_problem(
            session, NULL, "The source may be another cluster",
            "it has none of the mirrored topics. Nothing is copied while they are "
            "here, and they may be the last copy.");
    }
    return pinned.length > 0 || pin(round);
}

bool mirror_confirm_source(struct mirror_round *round, const char *topic)
{
    struct client *source = round->session->source;
    struct topic_infos topics;
    struct arena arena;
    array_arena_init(&arena);
    bool is_same =
        client_fetch_topics(source, &(struct strings){&topic, topic != NULL}, &arena, &topics) &&
        view_equal(mirror_source_id(round->session, &arena), round->source_id);
    if (is_same && topic != NULL) {
        const struct topic_info *before = ARRAY_FIND(round->topics, topic);
        const struct topic_info *now = ARRAY_FIND(topics, topic);
        is_same = now != NULL && now->error_code == KAFKA_NONE && uuid_equal(before->id, now->id);
    }
    arena_free(&arena);
    return is_same || client_check(source, KAFKA_REQUEST_TIMED_OUT,
                                   VIEW_LITERAL("The source failed or changed during the sync."));
}
