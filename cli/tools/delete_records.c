/* kafka-delete-records. Like Kafka's tool, it exits with 0 after an error for a partition. */
#include <assert.h>
#include <inttypes.h>

#include "client/admin/offsets.h"
#include "client/admin/plans/plan_files.h"
#include "cli/command/command.h"
#include "cli/tools/tools.h"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_COMMAND_CONFIG,
    {"offset-json-file", "file",
     "The new log start offsets; -1 is the high watermark: {\"version\": 1, \"partitions\": "
     "[{\"topic\": \"a\", \"partition\": 0, \"offset\": 5}]}"},
    {0},
};

static int run(struct command *command)
{
    struct arena *arena = command->arena;
    if (!command_require(command, "offset-json-file") || !command_connect(command)) {
        return 1;
    }
    struct plan plan;
    const char *error =
        plan_load(arena, options_value(command->options, "offset-json-file"), PLAN_OFFSETS, &plan);
    if (error != NULL) {
        return command_error("%s", error);
    }
    struct partition_offsets offsets = {0};
    EACH(entry, plan) {
        *ARRAY_PUSH(arena, offsets) = (struct partition_offset){entry->key, entry->offset};
    }
    assert(offsets.count == plan.count);
    puts("Executing records delete operation");
    if (!admin_delete_records(command->client, arena, offsets)) {
        return command_client_error(command);
    }
    puts("Records delete operation completed:");
    EACH(row, offsets) {
        printf("partition: %s\t", admin_partition_name(arena, row->key));
        if (row->failure.code == KAFKA_NONE) {
            printf("low_watermark: %" PRId64 "\n", row->offset);
        } else {
            printf("error: %s\n", failure_text(arena, row->failure));
        }
    }
    return 0;
}

int kafka_delete_records_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-delete-records", "Deletes the records of partitions before an offset.", specs, run};
    return command_main(&spec, count, words);
}
