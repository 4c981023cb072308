/* Copies the committed offsets of the source's groups, for the mirrored topics.
 *
 * No offset goes beyond the local log end offset. One moves back only if the mirror wrote it, so a
 * group that already consumes here keeps its progress. Leader epochs differ and are not copied. */
#include <assert.h>
#include <string.h>

#include "client/admin/group_offsets.h"
#include "messages/offset_commit.h"
#include "messages/offset_fetch.h"
#include "services/mirror/coordinator.h"
#include "services/mirror/memo.h"

enum { FIRST_FETCH_OF_ALL = 2, LAST_SINGLE_GROUP_FETCH = 7, LAST_COMMIT_BY_NAME = 9 };
enum { MAX_TIMEOUTS = 3 }; /* then the round ends */

struct group_sync {
    struct mirror_session *session;
    const struct mirror_status *status;
    struct buffer copied; /* the next memo */
    struct arena arena;   /* this and the rest: of one group */
    struct partition_offsets local;
    struct offset_commit_request commit;
};

static uint64_t hash_of(const struct group_sync *sync, struct topic_partition key, int64_t offset)
{
    uint64_t hash = memo_hash((uint64_t)key.partition, sync->commit.group_id);
    return memo_hash_number(memo_hash(hash, view_text(key.topic)), offset);
}

static void add_offset(struct group_sync *sync, const struct mirror_topic_status *topic,
                       const struct offset_fetch_response_offset_fetch_response_partition *source)
{
    const struct topic_partition key = {topic->name, source->partition_index};
    assert(key.partition >= 0 && key.partition < topic->definition->partition_count);
    const struct partition_offset *local = ADMIN_FIND(sync->local, key);
    const struct mirror_partition_status *copy = &topic->partitions[key.partition];
    int64_t current = local != NULL ? local->offset : -1;
    int64_t offset =
        source->committed_offset < copy->end_offset ? source->committed_offset : copy->end_offset;
    bool is_copied = current == source->committed_offset ||
                     memo_has(&sync->session->host->memos.offsets, hash_of(sync, key, current));
    if (is_copied) {
        memo_add(&sync->copied, hash_of(sync, key, current));
    }
    if (offset >= 0 && copy->source_end_offset >= 0 &&
        (offset > current || (is_copied && source->committed_offset < current))) {
        struct offset_commit_request_offset_commit_request_topic *entry =
            REQUEST_TOPIC(&sync->arena, sync->commit.topics, name, topic->name);
        *ADMIN_PUSH(&sync->arena, entry->partitions) =
            (struct offset_commit_request_offset_commit_request_partition){
                key.partition, offset, -1, -1, source->metadata};
        memo_add(&sync->copied, hash_of(sync, key, offset));
    }
}

/* UNKNOWN_MEMBER_ID means that the group has members here, so it has moved already. */
static bool commit(struct group_sync *sync, const char *group, size_t memo_bytes)
{
    struct client *local = sync->session->local;
    struct offset_commit_response response;
    const struct call call = {TO_COORDINATOR(group),
                              {API_OFFSET_COMMIT, &sync->commit, 0, LAST_COMMIT_BY_NAME},
                              &response,
                              &sync->arena};
    assert(sync->commit.topics_count > 0);
    if (!client_call(local, &call)) {
        return false;
    }
    EACH_FIELD(topic, response.topics) {
        EACH_FIELD(result, topic->partitions) {
            if (result->error_code == KAFKA_UNKNOWN_MEMBER_ID) {
                sync->copied.length = memo_bytes;
            } else if (!client_check(local, result->error_code, VIEW_NULL)) {
                return false;
            }
        }
    }
    return true;
}

/* Returns the client that has failed, or null. */
static struct client *sync_group(struct group_sync *sync, const char *group)
{
    struct mirror_session *session = sync->session;
    const struct offset_fetch_request request = {view_text(group), NULL, -1};
    struct offset_fetch_response response;
    const struct call call = {
        TO_COORDINATOR(group),
        {API_OFFSET_FETCH, &request, FIRST_FETCH_OF_ALL, LAST_SINGLE_GROUP_FETCH},
        &response,
        &sync->arena};
    if (!client_call(session->source, &call) ||
        !client_check(session->source, response.error_code, VIEW_NULL)) {
        return session->source;
    }
    size_t memo_bytes = sync->copied.length;
    bool has_local = false;
    sync->commit = offset_commit_request_default;
    sync->commit.group_id = request.group_id;
    EACH_FIELD(found, response.topics) {
        const struct mirror_topic_status *topic =
            ARRAY_FIND(sync->status->topics, text_of(&sync->arena, found->name));
        if (topic == NULL || topic->definition->stop_reason.data != NULL) {
            continue;
        }
        if (!has_local &&
            !admin_committed_offsets(session->local, &sync->arena, group, &sync->local)) {
            return session->local;
        }
        has_local = true;
        EACH_FIELD(partition, found->partitions) {
            if (partition->error_code == KAFKA_NONE && partition->partition_index >= 0 &&
                partition->partition_index < topic->definition->partition_count) {
                add_offset(sync, topic, partition);
            }
        }
    }
    return sync->commit.topics_count == 0 || commit(sync, group, memo_bytes) ? NULL
                                                                             : session->local;
}

void mirror_sync_groups(struct mirror_session *session, struct arena *arena,
                        const struct mirror_status *status)
{
    struct group_sync sync = {session, status};
    struct group_listings groups;
    if (!admin_list_groups(session->source, arena, false, &groups)) {
        mirror_problem(session, NULL, "Cannot list the source's groups",
                       client_failure(session->source).message);
        return;
    }
    if (!groups.is_complete) {
        mirror_problem(session, NULL, "A group coordinator of the source is offline.", NULL);
    }
    int timeouts = 0;
    array_arena_init(&sync.arena);
    for (int32_t i = 0; i < groups.count && timeouts < MAX_TIMEOUTS && mirror_sleep(session, 0);
         i++) {
        const struct group_listing *group = &groups.items[i];
        const struct client *failed =
            strcmp(group->protocol, "share") != 0 ? sync_group(&sync, group->id) : NULL;
        if (failed != NULL) {
            timeouts += client_failure(failed).code == KAFKA_REQUEST_TIMED_OUT;
            mirror_problem(
                session, NULL,
                text_format(&sync.arena, "Cannot copy the offsets of group %s", group->id),
                client_failure(failed).message);
        }
        arena_free(&sync.arena);
    }
    struct buffer *memo = &session->host->memos.offsets;
    if (!mirror_sleep(session, 0) && memo->length > 0) {
        buffer_append(&sync.copied, memo->data, memo->length); /* the round is incomplete */
    }
    memo_replace(memo, &sync.copied);
}
