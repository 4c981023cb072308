/* kafka-transactions find-hanging (KIP-664). A transaction hangs if a partition has had it open for
 * longer than any transaction may run, and no coordinator has that partition in it. */
#include <assert.h>
#include <stdlib.h>

#include "base/sorted.h"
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

static int compare_producers(const void *a, const void *b)
{
    return compare_u64(&((const struct transaction_info *)a)->producer_id,
                       &((const struct transaction_info *)b)->producer_id);
}

/* The transactions of these producers at their coordinators, sorted by producer id. */
static bool read_transactions(struct command *command, struct producer_infos producers,
                              struct transaction_infos *transactions)
{
    struct transaction_filter filter = {-1};
    struct strings ids = {0};
    EACH(one, producers) {
        *ADMIN_PUSH(command->arena, filter.producer_ids) = one->id;
    }
    if (!admin_list_transactions(command->client, command->arena, &filter, transactions)) {
        return false;
    }
    EACH(listed, *transactions) {
        strings_add(command->arena, &ids, listed->id);
    }
    const struct transaction_info *described =
        admin_describe_transactions(command->client, command->arena, ids);
    EACH(listed, *transactions) {
        if (described->failure.code != KAFKA_TRANSACTIONAL_ID_NOT_FOUND &&
            !client_check_failure(command->client, described->failure)) {
            return false;
        }
        listed->partitions = described++->partitions;
    }
    ARRAY_SORT(*transactions, compare_producers);
    return true;
}

static int64_t age_of(const struct producer_info *producer, int64_t now_ms)
{
    return now_ms - (producer->last_timestamp_ms < -1 ? -1 : producer->last_timestamp_ms);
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
    const struct topic_partition *failed =
        admin_list_producers(command->client, arena, partitions, broker, &producers);
    if (failed != NULL) {
        return transactions_error(command, text_format(arena, "Failed to describe producers for %s",
                                                       admin_partition_name(arena, *failed)));
    }
    int64_t now_ms = clock_wall_ms();
    struct producer_infos old = {0};
    struct transaction_infos known = {0};
    EACH(one, producers) {
        if (one->transaction_start_offset >= 0 && age_of(one, now_ms) > max_ms) {
            *ARRAY_PUSH(arena, old) = *one;
        }
    }
    if (old.count > 0 && !read_transactions(command, old, &known)) {
        return transactions_error(command, "Failed to describe transactions");
    }
    struct columns table =
        transactions_table(arena, "Topic Partition ProducerId ProducerEpoch CoordinatorEpoch "
                                  "StartOffset LastTimestamp Duration(min)");
    EACH(one, old) {
        const struct transaction_info wanted = {.producer_id = one->id};
        const struct transaction_info *found =
            known.count > 0 ? bsearch(&wanted, known.items, (size_t)known.count, sizeof wanted,
                                      compare_producers)
                            : NULL;
        if (found == NULL && !known.is_complete) { /* an offline coordinator may know it */
            (void)client_check(command->client, KAFKA_COORDINATOR_NOT_AVAILABLE, VIEW_NULL);
            return transactions_error(command, "Failed to describe transactions");
        }
        if (found == NULL || ADMIN_FIND(found->partitions, one->key) == NULL) {
            add_row(&table, one, age_of(one, now_ms));
        }
    }
    columns_print(&table);
    return 0;
}
