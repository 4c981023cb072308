/* The client commits offset 0 before each look at the gaps, because a commit may be lost. */
#include "tests/sim/cluster/retention/missed_records.h"

#include <inttypes.h>

#include "broker/gaps/gap_report.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/read.h"
#include "messages/errors.h"
#include "messages/find_coordinator.h"
#include "messages/offset_commit.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/retention/trimmed_topic.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

#define GROUP "stopped"

enum { PLACE = LEDGER_FIRST_PLACE - 11, PACE_MS = 600 };

static struct caller caller;
static int coordinator;
static int64_t wanted_end; /* a leader's log start offset after the clients had stopped; or -1 */
static bool is_done;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_gap_report(struct shard *shard, const struct gap_key *key, const struct GAP *gap,
                       int64_t added, bool is_idle);
void __wrap_gap_report(struct shard *shard, const struct gap_key *key, const struct GAP *gap,
                       int64_t added, bool is_idle);

void __wrap_gap_report(struct shard *shard, const struct gap_key *key, const struct GAP *gap,
                       int64_t added, bool is_idle)
{
    bool is_possible = (GAPS_OF_DELETIONS >> gap->cause & 1) != 0;
    if (view_is(key->group_id, "workers")) { /* the queue that late/requests.c resets */
        is_possible |= gap->cause == GAP_RESET;
    } else if (view_is(key->group_id, GROUP)) {
        is_possible = (gap->cause == GAP_DISK_LIMIT || gap->cause == GAP_DELETED) &&
                      gap->end <= trimmed_topic_max_start();
    }
    world_require(is_possible, "group %.*s is said to miss offsets %" PRId64 " to %" PRId64 ": %s",
                  VIEW_PRINT(key->group_id), gap->first, gap->end - 1, gap_cause_name(gap->cause));
    __real_gap_report(shard, key, gap, added, is_idle);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void find_coordinator(void *context, uint64_t tag);

static void later(void)
{
    world_after(1000 + world_random((uint64_t)PACE_MS * MS_NS), find_coordinator, NULL, 0);
}

static void described(void *, const void *message)
{
    const struct describe_gaps_response *response = message;
    struct gaps gaps = {0};
    int64_t end = 0;
    if (response != NULL && response->accounts_count > 0) {
        world_require(gaps_read(response->accounts[0].gaps, &gaps), "an account is invalid");
    }
    for (int32_t i = 0; i < gaps.count; i++) {
        world_require(gaps.items[i].first == end && gaps.items[i].others == 0,
                      "the gaps of group " GROUP " lack offset %" PRId64, end);
        end = gaps.items[i].end;
    }
    gaps_free(&gaps);
    is_done = wanted_end >= 0 && end >= wanted_end;
    if (!is_done) {
        later();
    }
}

static void committed(void *, const void *)
{
    wanted_end = -1;
    for (int i = 0; i < cluster.count && clients_are_stopping(); i++) {
        const struct partition *replica = node_replica(&cluster.nodes[i], TRIMMED_TOPIC, 0);
        if (replica_is_open(replica) && replica->group->leads) {
            wanted_end = partition_start_offset(replica);
        }
    }
    const struct describe_gaps_request request = {VIEW_LITERAL(GROUP), .checks = true};
    caller_ask(&caller, coordinator, API_DESCRIBE_GAPS, 0, &request, described);
}

static void found(void *, const void *message)
{
    const struct find_coordinator_response *response = message;
    if (response == NULL || response->error_code != KAFKA_NONE) {
        later();
        return;
    }
    struct offset_commit_request_offset_commit_request_partition partition = {0, 0, -1, -1,
                                                                              VIEW_EMPTY};
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = VIEW_LITERAL(TRIMMED_TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = offset_commit_request_default;
    request.group_id = VIEW_LITERAL(GROUP);
    request.topics = &topic;
    request.topics_count = 1;
    coordinator = response->node_id;
    caller_ask(&caller, coordinator, API_OFFSET_COMMIT, 8, &request, committed);
}

static void find_coordinator(void *, uint64_t)
{
    const struct find_coordinator_request request = {.key = VIEW_LITERAL(GROUP)};
    if (clients_topic_exists()) {
        caller_ask(&caller, client_any_node(), API_FIND_COORDINATOR, 3, &request, found);
    } else {
        later();
    }
}

void missed_records_start(void)
{
    is_done = chosen(CHOICE_RETENTION) != RETENTION_DISK;
    if (!is_done) {
        caller_start(&caller, PLACE, NULL);
        later();
    }
}

bool missed_records_are_done(void)
{
    return is_done;
}
