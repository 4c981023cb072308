/* A poll names its partition by group id and number, because the group may close meanwhile. */
#include "broker/replica/jobs/compaction/purge_poll.h"

#include <assert.h>
#include <stdlib.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "broker/peer/peers.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/divergence/leader_clock.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/jobs/compaction/cleaner.h"
#include "broker/replica/jobs/retention/hold.h"
#include "broker/replica/peer_service.h"
#include "messages/errors.h"
#include "protocol/api_table.h"
#include "protocol/codec.h"
#include "storage/compaction/log_cleaner.h"

enum { POLL_TIMEOUT_MS = 5000 };

struct poll;

struct poll_call {
    struct peer_call call;
    struct poll *poll;
};

struct poll {
    struct list_link link; /* in the shard's cleaner.polls */
    struct replicas *replicas;
    struct peer_clean_request request;
    uint64_t members_index;
    int64_t clean_offset; /* the minimum so far; 0 in a follower's poll */
    size_t pending;
    size_t call_count;
    struct poll_call calls[];
};

/* A replica whose Raft log still starts at the first entry, now or after a restart, could send a
 * new replica records that it has compacted away. It does not count as clean until that is over. */
static int64_t clean_offset_of(struct partition *partition)
{
    struct group *group = partition->group;
    int64_t offset = log_cleaner_clean_offset(partition->log);
    if (offset > 0 && group->applied_index > 0 && raft_start_index(group->raft) == 0) {
        raft_release(group->raft, 1);
    }
    if (offset > 0 && group->checkpoint.marked_index == 0 && !group->checkpoint.is_running) {
        group_checkpoint(group);
    }
    return raft_start_index(group->raft) > 0 && group->checkpoint.marked_index > 0 ? offset : 0;
}

static int64_t offset_in(enum status status, struct slice body, int64_t *allowed_offset)
{
    struct peer_clean_response response;
    status = status == STATUS_OK ? message_decode_flat_whole(&peer_clean_response_type, 0,
                                                             slice_view(body), &response)
                                 : status;
    bool is_good = status == STATUS_OK && response.error_code == KAFKA_NONE;
    *allowed_offset = is_good ? response.allowed_offset : 0;
    return is_good ? response.clean_offset : 0;
}

static bool is_current(const struct poll *poll, const struct group *group)
{
    return group->leads && raft_term(group->raft) == (uint64_t)poll->request.term &&
           raft_members_index(group->raft) == poll->members_index;
}

static void responded(struct peer_call *call, enum status status, struct slice body)
{
    struct poll *poll = container_of(call, struct poll_call, call)->poll;
    struct partition *partition = replicas_partition(poll->replicas, (uint64_t)poll->request.group,
                                                     poll->request.partition_index);
    int64_t allowed_offset;
    int64_t clean_offset = offset_in(status, body, &allowed_offset);
    assert(poll->pending > 0);
    poll->pending--;
    poll->clean_offset = clean_offset < poll->clean_offset ? clean_offset : poll->clean_offset;
    bool has_log = partition != NULL && partition->log != NULL;
    if (has_log && !partition->group->leads) {
        log_cleaner_allow_purge(partition->log, allowed_offset);
    } else if (has_log && poll->pending == 0 && is_current(poll, partition->group)) {
        log_cleaner_allow_purge(partition->log, poll->clean_offset);
    }
    if (poll->pending == 0) {
        list_remove(&poll->link);
        free(poll);
    }
}

/* Asks those of the nodes that are not this one; there is at least one. */
static void send_poll(struct partition *partition, const struct raft_member *nodes, size_t count,
                      int64_t clean_offset)
{
    struct group *group = partition->group;
    struct poll *poll = memory_new_zero(1, sizeof *poll + count * sizeof poll->calls[0]);
    struct buffer body = {0};
    poll->replicas = group->shard->replicas;
    poll->request =
        (struct peer_clean_request){.group = (int64_t)group->id,
                                    .partition_index = partition->number,
                                    .term = (int64_t)raft_term(group->raft),
                                    .wanted_offset = log_cleaner_wanted_offset(partition->log)};
    poll->members_index = raft_members_index(group->raft);
    poll->clean_offset = clean_offset;
    list_push_back(&poll->replicas->cleaner->polls, &poll->link);
    message_encode_valid(&peer_clean_request_type, 0, &poll->request, &body);
    for (size_t i = 0; i < count; i++) {
        if (nodes[i].id != raft_id(group->raft)) {
            struct poll_call *call = &poll->calls[poll->call_count++];
            *call = (struct poll_call){{.node = nodes[i].id,
                                        .api_key = API_PEER_CLEAN,
                                        .timeout_ms = POLL_TIMEOUT_MS,
                                        .done = responded},
                                       poll};
            peers_call(group->shard, &call->call, buffer_view(&body));
        }
    }
    poll->pending = poll->call_count;
    assert(poll->pending > 0);
    buffer_free(&body);
}

/* While a membership change is uncommitted, a replica that it removes could still be elected. */
static void poll_members(struct partition *partition)
{
    struct group *group = partition->group;
    size_t count;
    int64_t limit = retention_hold_purge_limit(partition);
    if (raft_members_index(group->raft) > group->applied_index ||
        limit <= log_cleaner_allowed_offset(partition->log)) {
        return;
    }
    int64_t clean_offset = clean_offset_of(partition);
    clean_offset = clean_offset < limit ? clean_offset : limit;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        if (!peers_is_alive(group->shard->broker, members[i].id)) {
            return;
        }
    }
    if (count == 1 && members[0].id == raft_id(group->raft)) {
        log_cleaner_allow_purge(partition->log, clean_offset);
    } else {
        send_poll(partition, members, count, clean_offset);
    }
}

void purge_poll_start(struct partition *partition)
{
    struct group *group = partition->group;
    struct partition_log *log = partition->log;
    int64_t expired = log_cleaner_expired_offset(log, leader_clock_expiry_ms(group));
    int64_t allowed = log_cleaner_allowed_offset(log);
    struct raft_member leader = {.id = raft_leader(group->raft)};
    assert(group_is_online(group));
    log_cleaner_want(log, expired);
    if (group->leads && log_cleaner_wanted_offset(log) > allowed) {
        poll_members(partition);
    } else if (expired > allowed && leader.id != RAFT_NO_NODE &&
               leader.id != raft_id(group->raft)) {
        send_poll(partition, &leader, 1, 0);
    }
}

struct peer_clean_response replicas_serve_clean(struct replicas *replicas, int32_t sender,
                                                const struct peer_clean_request *request)
{
    struct partition *partition =
        replicas_partition(replicas, (uint64_t)request->group, request->partition_index);
    if (partition == NULL) {
        return (struct peer_clean_response){.error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION};
    }
    struct group *group = partition->group;
    if (!group_has_member(group, sender)) {
        return (struct peer_clean_response){.error_code = KAFKA_CLUSTER_AUTHORIZATION_FAILED};
    }
    if (!group_is_online(group) || partition->log == NULL) {
        return (struct peer_clean_response){.error_code = KAFKA_KAFKA_STORAGE_ERROR};
    }
    if ((uint64_t)request->term != raft_term(group->raft)) {
        return (struct peer_clean_response){.error_code = KAFKA_FENCED_LEADER_EPOCH};
    }
    log_cleaner_want(partition->log, request->wanted_offset);
    return (struct peer_clean_response){.clean_offset = clean_offset_of(partition),
                                        .allowed_offset =
                                            log_cleaner_allowed_offset(partition->log)};
}

void purge_poll_cancel_all(struct replicas *replicas)
{
    LIST_EACH(struct poll, poll, &replicas->cleaner->polls, link) {
        for (size_t i = 0; i < poll->call_count; i++) {
            if (list_contains(&poll->calls[i].call.link)) {
                peers_cancel(replicas->shard, &poll->calls[i].call);
            }
        }
        free(poll);
    }
    list_init(&replicas->cleaner->polls);
}
