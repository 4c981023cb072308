/* kafka-transactions. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "cli/tools/tools.h"
#include "cli/tools/transactions/transactions.h"
#include "io/clock.h"

#define PARTITION_COMMANDS "describe-producers|abort|find-hanging"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_COMMAND_CONFIG,
    {"duration-filter", "ms", "Only transactions that have been running for longer.", OPTION_INT64,
     "list"},
    {"transactional-id-pattern", "regex", "Only the ids that match.", 0, "list"},
    {"transactional-id|transactionalId", "id", "The transactional id.", 0,
     "describe|forceTerminateTransaction"},
    {"topic", "topic", "The topic.", 0, PARTITION_COMMANDS},
    {"partition", "number", "The partition.", OPTION_INT32, PARTITION_COMMANDS},
    {"broker-id", "id", "The replica to query, instead of the leader.", OPTION_INT32,
     "describe-producers|find-hanging"},
    {"start-offset", "offset", "The first offset of the transaction.", OPTION_INT64, "abort"},
    {"producer-id", "id", "With the two epochs, replaces --start-offset.", OPTION_INT64, "abort"},
    {"producer-epoch", "epoch", "The epoch of that producer.", OPTION_INT32, "abort"},
    {"coordinator-epoch", "epoch", "The epoch of its coordinator.", OPTION_INT32, "abort"},
    {"max-transaction-timeout", "minutes", "Ignore transactions with a later write (15).",
     OPTION_INT32, "find-hanging"},
    {0},
};

struct columns transactions_table(struct arena *arena, const char *titles)
{
    struct strings names = text_split(arena, titles, ' ');
    struct column *items = ARRAY_NEW(arena, names.count + 1, struct column);
    assert(names.count > 0);
    for (int32_t i = 0; i < names.count; i++) {
        items[i] = (struct column){names.items[i], text_width(names.items[i]), true};
    }
    items[names.count].title = "";
    return (struct columns){arena, items, names.count + 1, "\t"};
}

int transactions_error(const struct command *command, const char *message)
{
    return command_error("%s: %s", message, client_failure(command->client).message);
}

static const char *number_or_none(struct arena *arena, int64_t number)
{
    return number < 0 ? "None" : text_number(arena, number);
}

/* The value of a string option must fit a string of the protocol. Prints any error. */
static bool check_lengths(const struct command *command)
{
    EACH(option, command->options->given) {
        if (option->value != NULL && strlen(option->value) > INT16_MAX) {
            return command_error("The value of an option has more than 32767 bytes.") == 0;
        }
    }
    return true;
}

static bool start(struct command *command)
{
    return check_lengths(command) &&
           (options_number(command->options, "broker-id", 0) >= 0 ||
            command_error("--broker-id must not be negative.") == 0) &&
           command_connect(command);
}

static bool start_with_partition(struct command *command, struct topic_partition *key)
{
    key->topic = options_value(command->options, "topic");
    key->partition = (int32_t)options_number(command->options, "partition", 0);
    return command_require(command, "topic") && command_require(command, "partition") &&
           start(command);
}

static int list(struct command *command)
{
    struct arena *arena = command->arena;
    const struct transaction_filter filter = {
        options_number(command->options, "duration-filter", -1),
        options_value(command->options, "transactional-id-pattern")};
    struct transaction_infos transactions;
    if (!start(command)) {
        return 1;
    }
    if (!admin_list_transactions(command->client, arena, &filter, &transactions)) {
        return transactions_error(command, "Failed to list transactions");
    }
    command_warn_if_partial(transactions.is_complete, "transactions");
    struct columns table =
        transactions_table(arena, "TransactionalId Coordinator ProducerId TransactionState");
    EACH(one, transactions) {
        COLUMNS_ADD(&table, one->id, text_number(arena, one->coordinator),
                    text_number(arena, one->producer_id), one->state, "");
    }
    columns_print(&table);
    return 0;
}

static int describe(struct command *command)
{
    struct arena *arena = command->arena;
    const char *id = options_value(command->options, "transactional-id");
    struct transaction_info one;
    struct strings partitions = {0};
    if (!command_require(command, "transactional-id") || !start(command)) {
        return 1;
    }
    if (!admin_describe_transaction(command->client, arena, id, &one)) {
        return transactions_error(
            command,
            text_format(arena, "Failed to describe transaction state of transactional-id `%s`",
                        id));
    }
    EACH(key, one.partitions) {
        strings_add(arena, &partitions, admin_partition_name(arena, *key));
    }
    struct columns table = transactions_table(
        arena, "CoordinatorId TransactionalId ProducerId ProducerEpoch TransactionState "
               "TransactionTimeoutMs CurrentTransactionStartTimeMs TransactionDurationMs "
               "TopicPartitions");
    COLUMNS_ADD(&table, text_number(arena, one.coordinator), id,
                text_number(arena, one.producer_id), text_number(arena, one.producer_epoch),
                one.state, text_number(arena, one.timeout_ms), number_or_none(arena, one.start_ms),
                one.start_ms < 0 ? "None" : text_number(arena, clock_wall_ms() - one.start_ms),
                strings_join(arena, partitions, ","), "");
    columns_print(&table);
    return 0;
}

static int describe_producers(struct command *command)
{
    struct arena *arena = command->arena;
    int32_t broker = (int32_t)options_number(command->options, "broker-id", -1);
    struct topic_partition key;
    struct producer_infos producers = {0};
    if (!start_with_partition(command, &key)) {
        return 1;
    }
    if (!admin_describe_producers(command->client, arena, key, broker, &producers)) {
        return transactions_error(
            command, text_format(arena, "Failed to describe producers for partition %s on %s",
                                 admin_partition_name(arena, key),
                                 broker < 0 ? "leader" : text_format(arena, "broker %d", broker)));
    }
    struct columns table =
        transactions_table(arena, "ProducerId ProducerEpoch LatestCoordinatorEpoch LastSequence "
                                  "LastTimestamp CurrentTransactionStartOffset");
    EACH(one, producers) {
        COLUMNS_ADD(&table, text_number(arena, one->id), text_number(arena, one->epoch),
                    text_number(arena, one->coordinator_epoch),
                    text_number(arena, one->last_sequence),
                    text_number(arena, one->last_timestamp_ms),
                    number_or_none(arena, one->transaction_start_offset), "");
    }
    columns_print(&table);
    return 0;
}

/* The producer whose open transaction starts at --start-offset. Prints any error. */
static bool find_producer(struct command *command, struct producer_info *producer)
{
    struct arena *arena = command->arena;
    const char *name = admin_partition_name(arena, producer->key);
    int64_t offset = options_number(command->options, "start-offset", -1);
    struct producer_infos producers = {0};
    if (!admin_describe_producers(command->client, arena, producer->key, -1, &producers)) {
        const char *message =
            text_format(arena, "Failed to validate producer state for partition %s", name);
        return transactions_error(command, message) == 0;
    }
    EACH(one, producers) {
        if (offset >= 0 && one->transaction_start_offset == offset) {
            *producer = *one;
            return true;
        }
    }
    return command_error("Could not find any open transactions starting at offset %" PRId64
                         " on partition %s",
                         offset, name) == 0;
}

/* The producer that the options describe. Prints any error. */
static bool read_producer(const struct options *given, struct producer_info *producer)
{
    static const char *const needed[] = {"producer-epoch", "coordinator-epoch"};
    if (!options_has(given, "producer-id")) {
        return command_error("The transaction to abort must be identified either with "
                             "--start-offset, or with --producer-id, --producer-epoch and "
                             "--coordinator-epoch") == 0;
    }
    EACH_OF(name, needed, 2) {
        if (!options_has(given, *name)) {
            return command_error("Missing required argument --%s", *name) == 0;
        }
    }
    producer->id = options_number(given, "producer-id", -1);
    producer->epoch = (int32_t)options_number(given, "producer-epoch", -1);
    producer->coordinator_epoch = (int32_t)options_number(given, "coordinator-epoch", -1);
    return (producer->epoch >= 0 && producer->epoch <= INT16_MAX) ||
           command_error("--producer-epoch must be from 0 to 32767.") == 0;
}

static int abort_transaction(struct command *command)
{
    struct producer_info producer = {0};
    if (!start_with_partition(command, &producer.key) ||
        !(options_has(command->options, "start-offset")
              ? find_producer(command, &producer)
              : read_producer(command->options, &producer))) {
        return 1;
    }
    producer.coordinator_epoch = producer.coordinator_epoch < 0 ? 0 : producer.coordinator_epoch;
    if (!admin_abort_transaction(command->client, command->arena, &producer)) {
        return transactions_error(
            command,
            text_format(command->arena, "Failed to abort transaction of producer %" PRId64 " on %s",
                        producer.id, admin_partition_name(command->arena, producer.key)));
    }
    return 0;
}

static int find_hanging(struct command *command)
{
    if (options_count(command->options, "topic|broker-id") == 0) {
        return command_error("The `find-hanging` command requires either --topic or --broker-id to "
                             "limit the scope of the search");
    }
    if (options_has(command->options, "partition") && !options_has(command->options, "topic")) {
        return command_error("The --partition argument requires --topic to be provided");
    }
    return start(command) ? transactions_find_hanging(command) : 1;
}

static int terminate(struct command *command)
{
    const char *id = options_value(command->options, "transactional-id");
    if (!command_require(command, "transactional-id") || !start(command)) {
        return 1;
    }
    if (!admin_fence_producer(command->client, command->arena, id)) {
        return transactions_error(
            command,
            text_format(command->arena, "Failed to force terminate transactionalId `%s`", id));
    }
    return 0;
}

int kafka_transactions_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List the transactional ids.", list},
        {"describe", "Show the state of a transactional id.", describe},
        {"describe-producers", "Show the producers of a partition.", describe_producers},
        {"abort", "Abort a hanging transaction in one partition.", abort_transaction},
        {"find-hanging", "Find open transactions that no coordinator knows.", find_hanging},
        {"forceTerminateTransaction", "Abort an id's transaction and fence its producer.",
         terminate},
        {0},
    };
    static const struct command_spec spec = {
        "kafka-transactions", "Inspects transactions and producers, and aborts transactions.",
        specs, .subcommands = subcommands, .help_succeeds = true};
    return command_main(&spec, count, words);
}
