/* kafka-transactions find-hanging (KIP-664). A transaction hangs if a partition has had it open for
 * longer than any transaction may run, and no coordinator has that partition in it. */
#include <assert.h>

#include "client/admin/topics.h"
#include "cli/tools/transactions/transactions.h"
#include "io/clock.h"

enum { MINUTE_MS = 60000, DEFAULT_MAX_MINUTES = 15 };

/* The partitions of --topic, or of all topics, that have a replica on the broker (-1: any). */
static bool find_partitions(struct command *command, int32_t broker, struct topic_partitions *found)
{
    struct arena *arena = command->arena;
    const char *name = options_value(command->options, "topic");
    struct topic_infos topics;
    if (options_has(command->options, "partition")) {
        assert(name != NULL);
        *ARRAY_PUSH(arena, *found) = (struct topic_partition){
            name, (int32_t)options_number(command->options, "partition", 0)};
        return true;
    }
    if (name != NULL
            ? !admin_describe_topics(command->client, arena, (struct strings){&name, 1}, &topics)
            : !client_fetch_topics(command->client, NULL, arena, &topics)) {
        return false;
    }
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            if (broker < 0 || ints_contain(partition->replicas, broker)) {
                *ARRAY_PUSH(arena, *found) =
                    (struct topic_partition){topic->name, partition->index};
            }
        }
    }
    return true;
}

/* Returns false if that cannot be found out. */
static bool check_coordinator(struct command *command, const struct producer_info *producer,
                              bool *is_known)
{
    int64_t id = producer->id;
    const struct transaction_filter filter = {-1, NULL, &id, 1};
    struct transaction_infos listed;
    *is_known = false;
    if (!admin_list_transactions(command->client, command->arena, &filter, &listed)) {
        return false;
    }
    if (listed.count == 0 && !listed.is_complete) { /* an offline coordinator may know it */
        return client_check(command->client, KAFKA_COORDINATOR_NOT_AVAILABLE, VIEW_NULL);
    }
    EACH(one, listed) {
        struct transaction_info transaction;
        if (admin_describe_transaction(command->client, command->arena, one->id, &transaction)) {
            *is_known |= ADMIN_FIND(transaction.partitions, producer->key) != NULL;
        } else if (client_failure(command->client).code != KAFKA_TRANSACTIONAL_ID_NOT_FOUND) {
            return false;
        }
    }
    return true;
}

static void add_row(struct columns *table, const struct producer_info *one, int64_t age_ms)
{
    struct arena *arena = table->arena;
    assert(one->transaction_start_offset >= 0);
    COLUMNS_ADD(
        table, one->key.topic, text_number(arena, one->key.partition), text_number(arena, one->id),
        text_number(arena, one->epoch), text_number(arena, one->coordinator_epoch),
        text_number(arena, one->transaction_start_offset),
        text_number(arena, one->last_timestamp_ms), text_number(arena, age_ms / MINUTE_MS), "");
}

int transactions_find_hanging(struct command *command)
{
    struct arena *arena = command->arena;
    int32_t broker = (int32_t)options_number(command->options, "broker-id", -1);
    int64_t max_ms =
        options_number(command->options, "max-transaction-timeout", DEFAULT_MAX_MINUTES) *
        MINUTE_MS;
    struct topic_partitions partitions = {0};
    struct producer_infos producers = {0};
    if (!find_partitions(command, broker, &partitions)) {
        return transactions_error(command, "Failed to describe topics");
    }
    EACH(key, partitions) {
        if (!admin_describe_producers(command->client, arena, *key, broker, &producers)) {
            return transactions_error(command,
                                      text_format(arena, "Failed to describe producers for %s",
                                                  admin_partition_name(arena, *key)));
        }
    }
    struct columns table =
        transactions_table(arena, "Topic Partition ProducerId ProducerEpoch CoordinatorEpoch "
                                  "StartOffset LastTimestamp Duration(min)");
    int64_t now_ms = clock_wall_ms();
    EACH(one, producers) {
        int64_t age_ms = now_ms - (one->last_timestamp_ms < -1 ? -1 : one->last_timestamp_ms);
        bool is_known = true;
        if (one->transaction_start_offset >= 0 && age_ms > max_ms &&
            !check_coordinator(command, one, &is_known)) {
            return transactions_error(command, "Failed to describe transactions");
        }
        if (!is_known) {
            add_row(&table, one, age_ms);
        }
    }
    columns_print(&table);
    return 0;
}
