/* An offset beyond a log's end is usually a timestamp, so only an empty log may lack it. */
#include "cli/shortcuts/position_offsets.h"

#include <inttypes.h>

static bool check_offset(struct command *command, int64_t offset, struct partition_offsets starts,
                         struct partition_offsets ends)
{
    const struct partition_offset *shorter = NULL;
    bool is_anywhere = false;
    bool is_everywhere = true;
    for (int32_t i = 0; i < ends.count && is_everywhere; i++) {
        bool is_within = offset <= ends.items[i].offset;
        is_anywhere = is_anywhere || is_within;
        is_everywhere = is_within || starts.items[i].offset >= ends.items[i].offset;
        shorter = is_within ? shorter : &ends.items[i];
    }
    return shorter == NULL || (is_anywhere && is_everywhere) ||
           failure_set(client_last_failure(command->client), KAFKA_OFFSET_OUT_OF_RANGE,
                       "Offset %" PRId64 " is beyond the end of %s, which is %" PRId64 ". A "
                       "position is " POSITION_HELP ".",
                       offset, admin_partition_name(command->arena, shorter->key), shorter->offset);
}

bool position_offsets(struct command *command, struct topic_partitions partitions,
                      struct position position, struct partition_offsets *offsets)
{
    struct partition_offsets found;
    bool is_offset = position.kind == POSITION_OFFSET;
    if (!admin_require_offsets(command->client, command->arena, partitions, ADMIN_LATEST,
                               offsets)) {
        return false;
    }
    if (position.kind == POSITION_LAST) {
        return true;
    }
    if (!admin_require_offsets(command->client, command->arena, partitions,
                               is_offset ? ADMIN_EARLIEST : position_timestamp(position), &found) ||
        (is_offset && !check_offset(command, position.value, found, *offsets))) {
        return false;
    }
    for (int32_t i = 0; i < offsets->count; i++) {
        int64_t wanted = is_offset ? position.value : found.items[i].offset;
        if (wanted >= 0 && wanted < offsets->items[i].offset) {
            offsets->items[i].offset = wanted;
        }
    }
    return true;
}

bool position_count_before(struct command *command, struct partition_offsets offsets,
                           int64_t *count)
{
    struct partition_offsets starts;
    if (!admin_require_offsets(command->client, command->arena, ADMIN_KEYS(command->arena, offsets),
                               ADMIN_EARLIEST, &starts)) {
        return false;
    }
    *count = 0;
    for (int32_t i = 0; i < offsets.count; i++) {
        int64_t between = offsets.items[i].offset - starts.items[i].offset;
        *count += between > 0 ? between : 0;
    }
    return true;
}
