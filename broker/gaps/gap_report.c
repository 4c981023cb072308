/* Each cause has its words and its remedy. */
#include "broker/gaps/gap_report.h"

#include <inttypes.h>

#include "base/min_max.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/format_level.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/request.h"
#include "io/problems.h"
#include "protocol/steering.h"

#define KEEP_LONGER \
    "Raise the topic's retention, add consumers, or put the group into ottla.retention.groups."
#define MOVE_BACK "To read them, move the group back with ottla group seek."

enum { NAME_BYTES = 64 }; /* of a user or a client id */

static const struct {
    const char *reason;
    const char *remedy;
} causes[GAP_CAUSES] = {
    [GAP_DELETED] = {"they were deleted first", KEEP_LONGER},
    [GAP_RETENTION] = {"retention deleted them first", KEEP_LONGER},
    [GAP_DISK_LIMIT] = {"the limit of a disk deleted them first",
                        "Raise ottla.retention.disk.bytes or .percent, or add consumers."},
    [GAP_DELETE_RECORDS] = {"DeleteRecords deleted them first",
                            "Restore them from a backup if you need them. The audit log names the "
                            "client that deleted them."},
    [GAP_RESET] = {"its offset was reset", MOVE_BACK},
    [GAP_CLIENT_RESET] = {"its next record was deleted, and its auto.offset.reset passed over the "
                          "rest",
                          MOVE_BACK " Set auto.offset.reset=earliest in its consumers."},
    [GAP_EXPIRED_OFFSET] = {"its offset had expired",
                            MOVE_BACK " Remove or raise offsets.retention.minutes."},
    [GAP_EVICTED_OFFSET] = {"its offset was evicted for lack of memory",
                            MOVE_BACK " Raise ottla.memory.bytes."},
    [GAP_GIVEN_UP] = {"they have used all their deliveries",
                      "Correct the workers, and then run: ottla replay --queue GROUP"},
    [GAP_SKIPPED] = {"an operator has skipped them", MOVE_BACK},
};

void gap_report(struct shard *shard, const struct gap_key *key, const struct GAP *gap,
                int64_t added, bool is_idle)
{
    const struct topic_image *topic = metadata_topic_by_id(shard->metadata, key->topic_id);
    shard->counters.missed_records[gap->cause] += (uint64_t)added;
    FEATURES_CALL(shard->broker, gap_found, shard, key, gap);
    if (topic == NULL || is_idle) {
        return;
    }
    problem_note(PROBLEM_GROUP_GAP,
                 ABOUT(.subject = key->group_id, .topic = topic->name, .group = key->group_id,
                       .remedy = causes[gap->cause].remedy),
                 "Group %.*s has missed offsets %" PRId64 " to %" PRId64 " of %.*s-%d: %s%s%.*s.",
                 VIEW_PRINT(key->group_id), gap->first, gap->end - 1, VIEW_PRINT(topic->name),
                 key->partition, causes[gap->cause].reason, gap->actor.length > 0 ? " by " : "",
                 VIEW_PRINT(gap->actor.length > 0 ? gap->actor : VIEW_EMPTY));
}

bool gaps_are_stored(const struct shard *shard)
{
    return shard->metadata->cluster->format_level >= FORMAT_LEVEL_GAPS;
}

static void add_name(struct buffer *out, const char *before, struct view name)
{
    if (name.length > 0) {
        buffer_append_text(out, before);
        buffer_append(out, name.data, min_u64(name.length, NAME_BYTES));
    }
}

void gap_describe_actor(const struct request *request, struct buffer *out)
{
    const struct view user = request->sender.principal.user;
    add_name(out, "user ", user.length > 0 ? user : VIEW_LITERAL("ANONYMOUS"));
    add_name(out, ", client ", request->client_id);
    add_name(out, " at ", address_host(request->sender.principal.address));
}
