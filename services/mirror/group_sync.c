/* Copies the committed offsets of the source's groups, for the mirrored topics.
 *
 * No offset goes beyond the local log end offset. One moves back only if the mirror wrote it, so a
 * group that already consumes here keeps its progress. Leader epochs differ and are not copied. */
#include "services/mirror/group_sync.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "messages/offset_commit.h"
#include "messages/offset_fetch.h"
#include "services/mirror/memo.h"

enum { FIRST_FETCH_OF_ALL = 2, LAST_SINGLE_GROUP_FETCH = 7, LAST_COMMIT_BY_NAME = 9 };
enum { MAX_TIMEOUTS = 3 }; /* then the round ends */

#define COMMIT_TOPIC offset_commit_request_offset_commit_request_topic

static uint64_t hash_of(const struct group_sync *sync, struct topic_partition key, int64_t offset)
{
    uint64_t hash = memo_hash((uint64_t)key.partition, view_text(sync->group));
    return memo_hash_number(memo_hash(hash, view_text(key.topic)), offset);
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
                          int64_t here)
{
    struct mirror_round *round = sync->round;
    const struct mirror_topic_status *topic = mirror_followed_topic(round, key.topic);
    assert(topic != NULL);
    if (key.partition < 0 || key.partition >= topic->definition->partition_count || at_source < 0) {
        return -1;
    }
    const struct mirror_partition_status *copy = &topic->partitions[key.partition];
    int64_t offset = at_source < copy->end_offset ? at_source : copy->end_offset;
    bool is_own = here == at_source || group_sync_is_own(sync, key, here);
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

static bool commit(struct group_sync *sync, struct COMMIT_TOPIC *topics, int32_t count)
{
    struct client *local = sync->round->session->local;
    struct offset_commit_request request = offset_commit_request_default;
    struct offset_commit_response response = {0};
    const struct call call = {TO_COORDINATOR(sync->group),
                              {API_OFFSET_COMMIT, &request, 0, LAST_COMMIT_BY_NAME},
                              &response,
                              &sync->arena};
    request.group_id = view_text(sync->group);
    request.topics = topics;
    request.topics_count = count;
    bool is_done = client_call(local, &call);
    for (int32_t i = 0; is_done && i < response.topics_count; i++) {
        EACH_FIELD(result, response.topics[i].partitions) {
            is_done = is_done && client_check(local, result->error_code, VIEW_NULL);
        }
    }
    /* After any other failure, the offsets may have been written. */
    if (is_done || client_failure(local).code != KAFKA_UNKNOWN_MEMBER_ID) {
        EACH_OF(topic, topics, count) {
            EACH_FIELD(partition, topic->partitions) {
                const struct topic_partition key = {text_of(&sync->arena, topic->name),
                                                    partition->partition_index};
                group_sync_note(sync, key, partition->committed_offset);
            }
        }
    }
    return is_done;
}

/* UNKNOWN_MEMBER_ID means that members here subscribe to the topic. With an offset of their own
 * they have moved already. */
static bool commit_beside_members(struct group_sync *sync, struct COMMIT_TOPIC *topic,
                                  struct partition_offsets local)
{
    struct mirror_session *session = sync->round->session;
    if (commit(sync, topic, 1)) {
        return true;
    }
    if (client_failure(session->local).code != KAFKA_UNKNOWN_MEMBER_ID) {
        return false;
    }
    EACH_FIELD(partition, topic->partitions) {
        const struct topic_partition key = {text_of(&sync->arena, topic->name),
                                            partition->partition_index};
        const struct partition_offset *here = ADMIN_FIND(local, key);
        if (here == NULL || here->offset < 0 || group_sync_is_own(sync, key, here->offset)) {
            losses_add(&session->report.losses,
                       "%s-%d: offset %" PRId64 " of group %s cannot be set while the group has "
                       "members here. Stop them.",
                       key.topic, key.partition, partition->committed_offset, sync->group);
        }
    }
    return true;
}

static struct client *write_offsets(struct group_sync *sync, struct offset_commit_request *changes,
                                    struct partition_offsets local)
{
    struct mirror_session *session = sync->round->session;
    if (!mirror_confirm_source(sync->round, sync->round->witness)) {
        return session->source;
    }
    if (commit(sync, changes->topics, changes->topics_count)) {
        return NULL;
    }
    bool is_done = client_failure(session->local).code == KAFKA_UNKNOWN_MEMBER_ID;
    EACH_FIELD(topic, changes->topics) {
        is_done = is_done && commit_beside_members(sync, topic, local);
    }
    return is_done ? NULL : session->local;
}

/* Returns the client that has failed, or null. */
static struct client *sync_group(struct group_sync *sync)
{
    struct mirror_session *session = sync->round->session;
    const struct offset_fetch_request request = {view_text(sync->group), NULL, -1};
    struct offset_fetch_response response;
    const struct call call = {
        TO_COORDINATOR(sync->group),
        {API_OFFSET_FETCH, &request, FIRST_FETCH_OF_ALL, LAST_SINGLE_GROUP_FETCH},
        &response,
        &sync->arena};
    if (!client_call(session->source, &call) ||
        !client_check(session->source, response.error_code, VIEW_NULL)) {
        return session->source;
    }
    struct offset_commit_request changes = {0};
    struct partition_offsets local = {0};
    bool has_local = false;
    EACH_FIELD(found, response.topics) {
        const char *name = text_of(&sync->arena, found->name);
        if (mirror_followed_topic(sync->round, name) == NULL) {
            continue;
        }
        if (!has_local &&
            !admin_committed_offsets(session->local, &sync->arena, sync->group, &local)) {
            return session->local;
        }
        has_local = true;
        EACH_FIELD(source, found->partitions) {
            if (!client_check(session->source, source->error_code, VIEW_NULL)) {
                return session->source;
            }
            const struct topic_partition key = {name, source->partition_index};
            const struct partition_offset *here = ADMIN_FIND(local, key);
            int64_t offset = group_sync_choose(sync, key, source->committed_offset,
                                               here != NULL ? here->offset : -1);
            if (offset >= 0) {
                struct COMMIT_TOPIC *entry =
                    REQUEST_TOPIC(&sync->arena, changes.topics, name, name);
                *ADMIN_PUSH(&sync->arena, entry->partitions) =
                    (struct offset_commit_request_offset_commit_request_partition){
                        key.partition, offset, -1, -1, source->metadata};
            }
        }
    }
    return changes.topics_count > 0 ? write_offsets(sync, &changes, local) : NULL;
}

/* GROUP_ID_NOT_FOUND: the group has another type here. */
static void report_failure(struct group_sync *sync, struct failure failure)
{
    const char *action =
        text_format(&sync->arena, "Cannot copy the offsets of group %s", sync->group);
    if (failure.code == KAFKA_GROUP_ID_NOT_FOUND || failure.code == KAFKA_UNSUPPORTED_VERSION ||
        failure.code == KAFKA_GROUP_AUTHORIZATION_FAILED ||
        failure.code == KAFKA_OFFSET_METADATA_TOO_LARGE) {
        mirror_lasting_problem(sync->round, NULL, action, failure.message);
    } else {
        mirror_problem(sync->round->session, NULL, action, failure.message);
    }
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
    int timeouts = 0;
    array_arena_init(&sync.arena);
    for (int32_t i = 0; i < groups.count && timeouts < MAX_TIMEOUTS && mirror_sleep(session, 0);
         i++) {
        const struct group_listing *group = &groups.items[i];
        sync.group = group->id;
        const struct client *failed =
            strcmp(group->protocol, "share") != 0 ? sync_group(&sync) : share_sync_group(&sync);
        if (failed != NULL) {
            timeouts += client_failure(failed).code == KAFKA_REQUEST_TIMED_OUT;
            report_failure(&sync, client_failure(failed));
        }
        arena_free(&sync.arena);
    }
    struct buffer *memo = &session->host->memos.offsets;
    if (!mirror_sleep(session, 0) && memo->length > 0) {
        buffer_append(&sync.copied, memo->data, memo->length); /* the round is incomplete */
    }
    memo_replace(memo, &sync.copied);
}
