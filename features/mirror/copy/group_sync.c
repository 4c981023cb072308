/* Copies the committed offsets of the source's groups, for the mirrored topics.
 *
 * No offset goes beyond the local log end offset. One moves back only if the mirror wrote it, so a
 * group that already consumes here keeps its progress. Leader epochs differ and are not copied. */
#include "features/mirror/copy/group_sync.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "client/admin/group_batches.h"
#include "client/admin/many_calls.h"
#include "messages/offset_commit.h"
#include "features/mirror/copy/memo.h"

enum { LAST_COMMIT_BY_NAME = 9, GROUPS_AT_ONCE = 512 };
enum { MAX_TIMEOUTS = 3 }; /* then the round ends */

#define COMMIT_TOPIC offset_commit_request_offset_commit_request_topic

static uint64_t hash_of(const struct group_sync *sync, struct topic_partition key, int64_t offset)
{
    uint64_t hash = memo_hash((uint64_t)key.partition, view_text(sync->group));
    return memo_pair(memo_hash(hash, view_text(key.topic)), offset);
}

void group_sync_note(struct group_sync *sync, struct topic_partition key, int64_t offset)
{
    memo_add(&sync->copied, hash_of(sync, key, offset));
}

bool group_sync_is_own(const struct group_sync *sync, struct topic_partition key, int64_t offset)
{
    return memo_has(&sync->round->session->host->memos.offsets, hash_of(sync, key, offset));
}

int64_t group_sync_choose(struct group_sync *sync, struct topic_partition key, int64_t at_source,
                          int64_t here, bool is_copy)
{
    struct mirror_round *round = sync->round;
    const struct mirror_topic_status *topic = mirror_followed_topic(round, key.topic);
    assert(topic != NULL);
    if (key.partition < 0 || key.partition >= topic->definition->partition_count || at_source < 0) {
        return -1;
    }
    const struct mirror_partition_status *copy = &topic->partitions[key.partition];
    int64_t offset = at_source < copy->end_offset ? at_source : copy->end_offset;
    bool is_own = is_copy || here == at_source || group_sync_is_own(sync, key, here);
    bool is_changed = offset > here || (is_own && at_source < here);
    bool can_write = offset >= 0 && copy->source_end_offset >= 0 && !round->is_read_only;
    if (is_own) {
        group_sync_note(sync, key, here);
    }
    if ((is_changed && !can_write) || (offset < at_source && (offset < copy->source_end_offset ||
                                                              at_source <= copy->staged_end))) {
        losses_add(&round->session->report.pending,
                   "%s-%d: offset %" PRId64 " of group %s is not copied yet.", key.topic,
                   key.partition, at_source, sync->group);
    }
    return is_changed && can_write ? offset : -1;
}

static void note_commit(struct group_sync *sync, const struct offset_commit_request *request)
{
    EACH_FIELD(topic, request->topics) {
        EACH_FIELD(partition, topic->partitions) {
            const struct topic_partition key = {text_of(&sync->arena, topic->name),
                                                partition->partition_index};
            group_sync_note(sync, key, partition->committed_offset);
        }
    }
}

static int16_t first_error(const struct offset_commit_response *response)
{
    EACH_FIELD(topic, response->topics) {
        EACH_FIELD(result, topic->partitions) {
            if (result->error_code != KAFKA_NONE) {
                return result->error_code;
            }
        }
    }
    return KAFKA_NONE;
}

static bool commit(struct group_sync *sync, const struct offset_commit_request *request)
{
    struct client *local = sync->round->session->local;
    struct offset_commit_response response = {0};
    const struct call call = {TO_COORDINATOR(sync->group),
                              {API_OFFSET_COMMIT, request, 0, LAST_COMMIT_BY_NAME},
                              &response,
                              &sync->arena};
    bool is_done =
        client_call(local, &call) && client_check(local, first_error(&response), VIEW_NULL);
    /* After any other failure, the offsets may have been written. */
    if (is_done || client_failure(local).code != KAFKA_UNKNOWN_MEMBER_ID) {
        note_commit(sync, request);
    }
    return is_done;
}

/* UNKNOWN_MEMBER_ID means that members here subscribe to the topic. With an offset of their own
 * they have moved already. */
static bool commit_beside_members(struct group_sync *sync, struct offset_commit_request request,
                                  struct COMMIT_TOPIC *topic, const struct group_commits *local)
{
    struct mirror_session *session = sync->round->session;
    request.topics = topic;
    request.topics_count = 1;
    if (commit(sync, &request)) {
        return true;
    }
    if (client_failure(session->local).code != KAFKA_UNKNOWN_MEMBER_ID) {
        return false;
    }
    EACH_FIELD(partition, topic->partitions) {
        const struct topic_partition key = {text_of(&sync->arena, topic->name),
                                            partition->partition_index};
        const struct committed_offset *here = ADMIN_FIND(*local, key);
        if (here == NULL || here->offset < 0 || here->is_copy ||
            group_sync_is_own(sync, key, here->offset)) {
            losses_add(&session->report.losses,
                       "%s-%d: offset %" PRId64 " of group %s cannot be set while the group has "
                       "members here. Stop them.",
                       key.topic, key.partition, partition->committed_offset, sync->group);
        }
    }
    return true;
}

static bool write_alone(struct group_sync *sync, const struct offset_commit_request *changes,
                        const struct group_commits *local)
{
    if (commit(sync, changes)) {
        return true;
    }
    bool is_done = client_failure(sync->round->session->local).code == KAFKA_UNKNOWN_MEMBER_ID;
    EACH_FIELD(topic, changes->topics) {
        is_done = is_done && commit_beside_members(sync, *changes, topic, local);
    }
    return is_done;
}

/* GROUP_ID_NOT_FOUND: the group has another type here. */
static void report_failure(struct group_sync *sync, struct failure failure)
{
    const char *action =
        text_format(&sync->arena, "Cannot copy the offsets of group %s", sync->group);
    sync->has_failed = true;
    sync->timeouts += failure.code == KAFKA_REQUEST_TIMED_OUT;
    if (sync->timeouts > MAX_TIMEOUTS) {
        return;
    }
    if (failure.code == KAFKA_GROUP_ID_NOT_FOUND || failure.code == KAFKA_UNSUPPORTED_VERSION ||
        failure.code == KAFKA_GROUP_AUTHORIZATION_FAILED ||
        failure.code == KAFKA_OFFSET_METADATA_TOO_LARGE) {
        mirror_lasting_problem(sync->round, NULL, action, failure.message);
    } else {
        mirror_problem(sync->round->session, NULL, action, failure.message);
    }
}

/* Whether the group has offsets of a followed topic at the source. Reports a failure. */
static bool needs_copy(struct group_sync *sync, const struct group_commits *source)
{
    struct failure failure = source->failure;
    bool is_followed = false;
    EACH(one, *source) {
        if (mirror_followed_topic(sync->round, one->key.topic) != NULL) {
            is_followed = true;
            failure = one->error != KAFKA_NONE ? failure_of(&sync->arena, one->error, VIEW_NULL)
                                               : failure;
        }
    }
    if (failure.code != KAFKA_NONE) {
        sync->group = source->group;
        report_failure(sync, failure);
    }
    return is_followed && failure.code == KAFKA_NONE;
}

static void choose_changes(struct group_sync *sync, const struct group_commits *source,
                           const struct group_commits *local, struct offset_commit_request *changes)
{
    EACH(one, *source) {
        if (mirror_followed_topic(sync->round, one->key.topic) == NULL) {
            continue;
        }
        const struct committed_offset *here = ADMIN_FIND(*local, one->key);
        int64_t offset =
            group_sync_choose(sync, one->key, one->offset, here != NULL ? here->offset : -1,
                              here != NULL && here->is_copy);
        if (offset >= 0) {
            struct COMMIT_TOPIC *entry =
                REQUEST_TOPIC(&sync->arena, changes->topics, name, one->key.topic);
            *ADMIN_PUSH(&sync->arena, entry->partitions) =
                (struct offset_commit_request_offset_commit_request_partition){
                    one->key.partition, offset, -1, -1, one->metadata};
        }
    }
}

/* A call for each of the local groups. Those that fail in the pipeline are repeated alone. */
static void write_changes(struct group_sync *sync, struct piped_calls calls,
                          const struct group_commits *locals)
{
    struct mirror_session *session = sync->round->session;
    admin_call_many(session->local, &sync->arena, calls);
    for (int32_t i = 0; i < calls.count; i++) {
        const struct piped_call *call = &calls.items[i];
        const struct offset_commit_request *changes = call->request.body;
        sync->group = locals[i].group;
        if (changes->topics_count == 0) {
            continue;
        }
        if ((call->has_response && first_error(call->response) == KAFKA_NONE) ||
            sync->timeouts >= MAX_TIMEOUTS) {
            note_commit(sync, changes);
        } else if (!write_alone(sync, changes, &locals[i])) {
            report_failure(sync, client_failure(session->local));
        }
    }
}

static void sync_groups(struct group_sync *sync, struct strings names)
{
    struct mirror_session *session = sync->round->session;
    struct arena *arena = &sync->arena;
    const struct group_commits *sources = admin_read_commits(session->source, arena, names);
    struct strings wanted = {0};
    struct ints positions = {0};
    for (int32_t i = 0; i < names.count; i++) {
        if (needs_copy(sync, &sources[i])) {
            strings_add(arena, &wanted, names.items[i]);
            ints_add(arena, &positions, i);
        }
    }
    const struct group_commits *locals = admin_read_commits(session->local, arena, wanted);
    struct piped_calls calls = {0};
    bool has_changes = false;
    for (int32_t i = 0; i < wanted.count; i++) {
        struct offset_commit_request *changes = ARRAY_NEW(arena, 1, struct offset_commit_request);
        *changes = offset_commit_request_default;
        sync->group = wanted.items[i];
        changes->group_id = view_text(sync->group);
        changes->is_copy = true;
        if (locals[i].is_read) {
            choose_changes(sync, &sources[positions.items[i]], &locals[i], changes);
        } else {
            report_failure(sync, locals[i].failure);
        }
        has_changes |= changes->topics_count > 0;
        *ARRAY_PUSH(arena, calls) =
            (struct piped_call){changes->topics_count > 0 ? locals[i].coordinator : -1,
                                {API_OFFSET_COMMIT, changes, 0, LAST_COMMIT_BY_NAME},
                                ARRAY_NEW(arena, 1, struct offset_commit_response)};
    }
    if (has_changes && mirror_confirm_source(sync->round, sync->round->witness)) {
        write_changes(sync, calls, locals);
    } else if (has_changes) {
        report_failure(sync, client_failure(session->source));
    }
}

static bool goes_on(const struct group_sync *sync)
{
    return sync->timeouts < MAX_TIMEOUTS && mirror_sleep(sync->round->session, 0);
}

void mirror_sync_groups(struct mirror_round *round)
{
    struct mirror_session *session = round->session;
    struct group_sync sync = {round};
    struct group_listings groups;
    if (!admin_list_groups(session->source, round->arena, false, &groups)) {
        mirror_problem(session, NULL, "Cannot list the source's groups",
                       client_failure(session->source).message);
        return;
    }
    if (!groups.is_complete) {
        mirror_problem(session, NULL, "A group coordinator of the source is offline.", NULL);
    }
    struct strings names = {0};
    array_arena_init(&sync.arena);
    EACH(group, groups) {
        strings_add(round->arena, &round->groups, group->id);
        if (strcmp(group->protocol, "share") != 0) {
            strings_add(round->arena, &names, group->id);
        } else if (goes_on(&sync)) {
            sync.group = group->id;
            const struct client *failed = share_sync_group(&sync);
            if (failed != NULL) {
                report_failure(&sync, client_failure(failed));
            }
            arena_free(&sync.arena);
        }
    }
    strings_sort_unique(&names);
    for (int32_t i = 0; i < names.count && goes_on(&sync); i += GROUPS_AT_ONCE) {
        int32_t count = names.count - i < GROUPS_AT_ONCE ? names.count - i : GROUPS_AT_ONCE;
        sync_groups(&sync, (struct strings){names.items + i, count});
        arena_free(&sync.arena);
    }
    struct buffer *memo = &session->host->memos.offsets;
    if (sync.has_failed || !groups.is_complete || !mirror_sleep(session, 0)) {
        memo_keep_unseen(memo, &sync.copied); /* else they would pass for local commits */
    }
    memo_replace(memo, &sync.copied);
}
