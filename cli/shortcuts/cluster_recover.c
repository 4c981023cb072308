/* `ottla cluster recover`: unclean elections for all partitions that have lost their majority. */
#include <string.h>

#include "cli/shortcuts/cluster_rewind.h"
#include "cli/shortcuts/loss_report.h"
#include "cli/shortcuts/people.h"
#include "cli/shortcuts/report.h"
#include "client/admin/extensions.h"
#include "client/admin/replicas.h"
#include "io/clock.h"

/* What clients notice of a loss in an internal topic. */
static const struct {
    const char *topic;
    const char *effect;
} effects[] = {
    {"__consumer_offsets", "committed offsets: consumer groups may read records again"},
    {"__transaction_state",
     "the outcomes of transactions: look for open ones with kafka-transactions find-hanging"},
    {"__share_group_state", "acknowledgements: share groups may get records again"},
    {"__mqtt_state", "changes of MQTT sessions and retained messages"},
    {"_schemas", "the latest schemas, whose ids may be given out again"},
};

enum { EFFECT_COUNT = sizeof effects / sizeof effects[0] };

static int report_losses(const struct command *command, struct topic_partitions chosen)
{
    struct view losses[1 + EFFECT_COUNT] = {arena_format(
        command->arena,
        "the records of %d partition%s from the survivor's end offset on, even if they were "
        "acknowledged",
        chosen.count, chosen.count == 1 ? "" : "s")};
    int32_t count = chosen.count > 0 ? 1 : 0;
    for (int i = 0; i < EFFECT_COUNT; i++) {
        bool is_affected = false;
        EACH(partition, chosen) {
            is_affected = is_affected || strcmp(partition->topic, effects[i].topic) == 0;
        }
        if (is_affected) {
            losses[count++] = view_text(effects[i].effect);
        }
    }
    return loss_report(command, "Without the lost replicas, these may be lost:", losses, count,
                       options_has(command->options, "accept-loss"));
}

static struct topic_partition key_of(struct arena *arena,
                                     const struct describe_survivors_response_partition *partition)
{
    return (struct topic_partition){text_of(arena, partition->topic), partition->partition_index};
}

static json_t *moved_groups(const struct describe_survivors_response_partition *partition,
                            struct group_moves moves)
{
    json_t *groups = json_array();
    EACH(move, moves) {
        if (move->partition == partition->partition_index &&
            view_equal(move->topic, partition->topic)) {
            json_array_append_new(groups, json_of_text(move->group));
        }
    }
    return groups;
}

static void add_broker(struct arena *arena, struct ints *brokers, int32_t id)
{
    EACH(known, *brokers) {
        if (*known == id) {
            return;
        }
    }
    *ARRAY_PUSH(arena, *brokers) = id;
}

/* Returns whether the partition has a leader now. */
static bool add_row(struct arena *arena, json_t *rows,
                    const struct describe_survivors_response_partition *partition,
                    struct partition_results results, struct group_moves moves)
{
    const struct topic_partition key = key_of(arena, partition);
    const struct partition_result *result = ADMIN_FIND(results, key);
    bool is_elected = result != NULL && result->failure.code == KAFKA_NONE;
    bool had_leader = result != NULL && result->failure.code == KAFKA_ELECTION_NOT_NEEDED;
    const char *text = is_elected                 ? "elected"
                       : had_leader               ? "has a leader again"
                       : result != NULL           ? result->failure.message
                       : partition->survivor >= 0 ? "can be elected"
                                                  : text_of(arena, partition->error_message);
    json_array_append_new(
        rows, json_pack("{sosisososososo}", "topic", json_of_string(key.topic), "partition",
                        key.partition, "lost_replicas",
                        json_of_ints((struct ints){partition->lost, partition->lost_count}),
                        "survivor", json_of_number(partition->survivor), "end_offset",
                        json_of_number(partition->end_offset), "result", json_of_string(text),
                        "moved_groups", moved_groups(partition, moves)));
    return is_elected || had_leader;
}

int people_recover(struct command *command)
{
    struct describe_survivors_response survey;
    struct topic_partitions chosen = {0};
    struct partition_results results = {0};
    struct ints survivors = {0};
    struct group_moves moves = {0};
    uint64_t start_ms = clock_monotonic_ms();
    int code = people_begin(command, 0, 0, "");
    if (code != 0) {
        return code;
    }
    if (!admin_describe_survivors(command->client, command->arena, &survey)) {
        return people_error(command, "find the surviving replicas");
    }
    EACH_FIELD(partition, survey.partitions) {
        if (partition->survivor >= 0) {
            *ARRAY_PUSH(command->arena, chosen) = key_of(command->arena, partition);
            add_broker(command->arena, &survivors, partition->survivor);
        }
    }
    ARRAY_SORT(chosen, admin_compare_partitions);
    if (report_losses(command, chosen) == 0 && chosen.count > 0) {
        if (!admin_elect_leaders(command->client, command->arena, true, &chosen, &results)) {
            return people_error(command, "elect the survivors");
        }
        moves = rewind_await(command, survivors, start_ms, false);
    }
    json_t *rows = json_array();
    bool is_complete = !moves.is_pending;
    EACH_FIELD(partition, survey.partitions) {
        is_complete = add_row(command->arena, rows, partition, results, moves) && is_complete;
    }
    report_print(command, rows, "Every partition has a leader.");
    return is_complete ? 0 : 1;
}
