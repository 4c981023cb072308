/* `ottla cluster rewind`, and the part of `ottla cluster recover` that names the moved groups. */
#include "cli/shortcuts/cluster_rewind.h"

#include <poll.h>
#include <stdio.h>

#include "cli/shortcuts/people.h"
#include "cli/shortcuts/report.h"
#include "client/admin/cluster.h"
#include "client/admin/extensions.h"
#include "io/clock.h"

enum { WAIT_MS = 15000, POLL_MS = 100 };

static bool ask(struct command *command, int32_t broker, uint64_t since_ms, bool declares,
                struct rewind_groups_response *response)
{
    uint64_t now_ms = clock_monotonic_ms();
    const struct rewind_groups_request request = {declares, (int64_t)(now_ms - since_ms)};
    const struct call call = {
        TO_NODE(broker), {API_REWIND_GROUPS, &request}, response, command->arena};
    return admin_call_broker(command->client, &call, now_ms + ADMIN_BROKER_WAIT_MS) &&
           client_check(command->client, response->error_code, VIEW_NULL);
}

struct group_moves rewind_await(struct command *command, struct ints brokers, uint64_t since_ms,
                                bool declares)
{
    struct group_moves moves = {0};
    uint64_t end_ms = clock_monotonic_ms() + WAIT_MS;
    EACH(broker, brokers) {
        struct rewind_groups_response response;
        bool is_known = ask(command, *broker, since_ms, declares, &response);
        while (is_known && response.is_pending && clock_monotonic_ms() < end_ms) {
            poll(NULL, 0, POLL_MS);
            is_known = ask(command, *broker, since_ms, false, &response);
        }
        if (!is_known) {
            people_error(command, "ask broker %d for the groups that it has moved back", *broker);
            moves.is_unknown = true;
            continue;
        }
        if (response.is_pending) {
            fprintf(stderr,
                    "Broker %d has not moved all groups back yet: a coordinator is offline, or a "
                    "transaction is open. It goes on trying, and logs each group.\n",
                    *broker);
            moves.is_pending = true;
        }
        if (response.is_partial) {
            fprintf(stderr, "Broker %d has moved more groups than are listed; see its log.\n",
                    *broker);
        }
        EACH_FIELD(move, response.moves) {
            *ARRAY_PUSH(command->arena, moves) = *move;
        }
    }
    return moves;
}

int people_rewind(struct command *command)
{
    struct cluster_info cluster;
    struct describe_survivors_response offline;
    struct ints brokers = {0};
    int code = people_begin(command, 0, 0, "");
    if (code != 0) {
        return code;
    }
    if (!admin_describe_cluster(command->client, command->arena, false, &cluster) ||
        !admin_describe_survivors(command->client, command->arena, &offline)) {
        return people_error(command, "find the leaders");
    }
    EACH(node, cluster.nodes) {
        *ARRAY_PUSH(command->arena, brokers) = node->id;
    }
    struct group_moves moves = rewind_await(command, brokers, clock_monotonic_ms(), true);
    json_t *rows = json_array();
    EACH(move, moves) {
        json_array_append_new(
            rows, json_pack("{sososisIsI}", "group", json_of_text(move->group), "topic",
                            json_of_text(move->topic), "partition", move->partition, "from",
                            (json_int_t)move->from_offset, "to", (json_int_t)move->to_offset));
    }
    report_print(command, rows, "No group was moved.");
    if (offline.partitions_count > 0) {
        fprintf(stderr, "Partitions without a leader were not checked: %d.\n",
                offline.partitions_count);
    }
    return moves.is_pending || moves.is_unknown || offline.partitions_count > 0 ? 1 : 0;
}
