/* DescribeAges: the lag of offsets in time, and the records that a queue waits for. A slow disk
 * leaves an age unknown. */
#include "base/min_max.h"
#include "broker/api/access.h"
#include "broker/api/extensions/handlers.h"
#include "features/queues/leader.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/replica/read.h"
#include "broker/replica/replicas.h"
#include "broker/request/authorize.h"
#include "broker/request/fan_out.h"
#include "messages/errors.h"
#include "messages/steering.h"
#include "protocol/steering.h"

enum { DISK_WAIT_MS = 1000, MAX_WAITS = 6 };

struct waits {
    struct view group;
    struct describe_ages_response_wait items[MAX_WAITS];
    struct share_entry entries[MAX_WAITS]; /* copies, for their keys */
};

struct age_part {
    struct part part;
    int64_t offset;
    bool may_read;
    bool skips_age;
    struct describe_ages_response_age *out;
    struct waits *waits; /* null: not requested */
    struct replica_reader reader;
    struct shard_timer deadline;
};

static const char *state_of(const struct share_run *run)
{
    if (run->state == SHARE_AVAILABLE) {
        return run->due_ms != 0 ? "backoff" : "available";
    }
    return run->state == SHARE_ACQUIRED ? "locked" : "dead-letter";
}

/* Without an order: the oldest open record, those that were delivered again, and then the
 * others. */
static int32_t list_open(const struct share_partition *machine, struct waits *waits)
{
    int32_t count = 0;
    for (int pass = 0; pass < 2; pass++) {
        bool is_oldest = true;
        for (size_t i = 0; i + 1 < machine->run_count && count < MAX_WAITS; i++) {
            const struct share_run *run = &machine->runs[i];
            if (run->deliveries == 0 ||
                (run->state != SHARE_AVAILABLE && run->state != SHARE_ACQUIRED &&
                 run->state != SHARE_ARCHIVING)) {
                continue;
            }
            for (int64_t offset = run->first; offset <= run->last && count < MAX_WAITS; offset++) {
                bool is_urgent = is_oldest || run->deliveries > 1;
                is_oldest = false;
                if (is_urgent == (pass == 0)) {
                    waits->items[count++] = (struct describe_ages_response_wait){
                        offset, view_text(state_of(run)), run->deliveries};
                } else if (pass == 0) {
                    break;
                }
            }
        }
    }
    return count;
}

static void find_waits(struct shard *shard, struct age_part *part, struct partition *partition)
{
    struct waits *waits = part->waits;
    const struct share_leader *leader = share_leader_find(shard, waits->group, partition, false);
    if (leader == NULL) {
        return;
    }
    part->out->waits = waits->items;
    if (leader->machine.window == NULL) {
        part->out->waits_count = list_open(&leader->machine, waits);
        return;
    }
    const struct share_entry *found[MAX_WAITS];
    part->out->is_full = share_partition_is_full(&leader->machine);
    part->out->waits_count =
        (int32_t)share_window_blockers(leader->machine.window, found, MAX_WAITS);
    for (int32_t i = 0; i < part->out->waits_count; i++) {
        struct share_entry *entry = &waits->entries[i];
        *entry = *found[i];
        const struct share_run *run = share_partition_run(&leader->machine, entry->offset);
        struct describe_ages_response_wait *out = &waits->items[i];
        *out = (struct describe_ages_response_wait){entry->offset, view_text(state_of(run)),
                                                    run->deliveries, entry->behind};
        out->is_at_limit = share_partition_is_at_limit(&leader->machine, run);
        if (part->may_read && entry->hash >= SHARE_MIN_HASH) {
            out->key = (struct view){entry->key, min_u64(entry->key_length, sizeof entry->key)};
            out->is_key_cut = entry->key_length > sizeof entry->key;
        }
    }
}

static void finish(struct age_part *part)
{
    shard_timer_stop(&part->deadline);
    replica_reader_cancel(&part->reader);
    part_done(part_shard(&part->part), &part->part);
}

static void timed_out(struct shard_timer *timer)
{
    finish(container_of(timer, struct age_part, deadline));
}

static void search(struct shard *shard, struct part *base)
{
    struct age_part *part = container_of(base, struct age_part, part);
    struct partition *partition = part_partition(shard, base);
    struct record_age age;
    bool leads = partition != NULL && partition_error(partition) == KAFKA_NONE;
    if (leads && part->waits != NULL) {
        find_waits(shard, part, partition);
    }
    if (leads && part->out->readers != NULL) {
        replica_describe_readers(partition, part->out);
    }
    enum read_outcome outcome = READ_FAILED;
    if (leads && !part->skips_age) {
        outcome = replica_record_age(&part->reader, partition, part->offset, &age);
    }
    if (outcome == READ_OK) {
        part->out->age_ms = age.age_ms;
        part->out->producer_id = part->may_read ? age.producer_id : ANY_PRODUCER_ID;
        part->out->is_held = age.holder_id >= 0;
        part->out->holder_id = age.holder_id >= 0 ? age.holder_id : 0;
    }
    if (outcome != READ_PENDING) {
        finish(part);
    } else if (!part->deadline.set) {
        shard_timer_set(shard, &part->deadline, DISK_WAIT_MS);
    }
}

static void woken(struct replica_reader *reader)
{
    struct part *base = &container_of(reader, struct age_part, reader)->part;
    search(part_shard(base), base);
}

static void respond(struct request *request)
{
    request_answer(request, request->home, request->state);
}

void describe_ages_handle(struct request *request)
{
    const struct describe_ages_request *message = request->message;
    struct shard *home = request->home;
    size_t count = (size_t)message->offsets_count;
    if (count > AGES_MAX_OFFSETS) {
        access_respond_with_error(request, KAFKA_INVALID_REQUEST);
        return;
    }
    struct describe_ages_response *response = request_take(request, 1, sizeof *response);
    struct fan_out *fan = fan_out_begin(request, search, respond);
    response->ages = request_elements(request, count, &describe_ages_response_age_default,
                                      sizeof *response->ages);
    response->ages_count = message->offsets_count;
    request->state = response;
    bool has_group =
        message->share_group.length > 0 &&
        request_may_quietly(request, home, ACL_DESCRIBE, ACL_GROUP, message->share_group);
    bool has_readers =
        message->include_readers &&
        request_may_quietly(request, home, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME);
    for (size_t i = 0; i < count; i++) {
        const struct describe_ages_request_offset *asked = &message->offsets[i];
        const struct topic_image *topic = metadata_topic(home->metadata, asked->topic);
        if (topic == NULL || !topic_image_has(topic, asked->partition) ||
            !request_may_quietly(request, home, ACL_DESCRIBE, ACL_TOPIC, topic->name)) {
            continue;
        }
        struct age_part *part = request_take(request, 1, sizeof *part);
        part->offset = asked->offset;
        part->may_read = request_may_quietly(request, home, ACL_READ, ACL_TOPIC, topic->name);
        part->out = &response->ages[i];
        part->skips_age = asked->skips_age;
        if (has_readers) {
            part->out->readers =
                request_take(request, AGES_MAX_READERS, sizeof *part->out->readers);
            part->out->deletions =
                request_take(request, DELETIONS_MAX, sizeof *part->out->deletions);
        }
        if (has_group) {
            part->waits = request_take(request, 1, sizeof *part->waits);
            part->waits->group = message->share_group;
        }
        part->reader.wake = woken;
        part->deadline.run = timed_out;
        fan_out_add(fan, &part->part, topic, asked->partition);
    }
    fan_out_go(fan);
}
