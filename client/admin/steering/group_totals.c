/* A part has as many groups as had MAX_ROWS partitions in the part before. */
#include "client/admin/steering/group_totals.h"

#include "base/min_max.h"

enum { FIRST_PART = 32, MAX_PART = 1000, MAX_GROWTH = 32, MAX_ROWS = 10000 };

int32_t admin_read_totals(struct totals_reader *reader, const struct group_listing *groups,
                          int32_t count, struct group_totals *totals)
{
    struct arena scratch;
    array_arena_init(&scratch);
    count = (int32_t)min_i64(count, reader->part_size > 0 ? reader->part_size : FIRST_PART);
    struct group_status *statuses = admin_group_statuses(reader->client, &scratch, groups, count);
    int64_t rows = 1;
    for (int32_t i = 0; i < count; i++) {
        rows += statuses[i].lags.count + statuses[i].shared.count;
        totals[i] = GROUP_TOTALS_UNKNOWN;
        totals[i].has_topics =
            reader->topics.count == 0 || admin_keep_topics(&statuses[i], reader->topics);
    }
    const struct group_ages *ages =
        admin_group_ages(reader->client, &scratch, statuses, count, &reader->silent);
    for (int32_t i = 0; i < count; i++) {
        const struct group_description *group = &statuses[i].group;
        if (group->failure.code != KAFKA_NONE) {
            totals[i].failure =
                failure_of(reader->arena, group->failure.code, view_text(group->failure.message));
            continue;
        }
        totals[i].members = group->members.count;
        totals[i].lag = admin_total_lag(&statuses[i]);
        totals[i].lag_seconds = ages[i].max_seconds;
        totals[i].state = text_of(reader->arena, view_text(group->state));
    }
    arena_free(&scratch);
    int64_t fitting = min_i64((int64_t)count * MAX_ROWS / rows, (int64_t)count * MAX_GROWTH);
    reader->part_size = (int32_t)max_i64(1, min_i64(fitting, MAX_PART));
    return count;
}
