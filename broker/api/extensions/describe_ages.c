/* DescribeAges: the lag of offsets in time, and the records that a queue waits for. A slow disk
 * leaves an age unknown. */
#include "broker/api/access.h"
#include "broker/api/extensions/handlers.h"
#include "broker/api/extensions/queue_waits.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/replica/read.h"
#include "broker/replica/replicas.h"
#include "broker/request/authorize.h"
#include "broker/request/fan_out.h"
#include "messages/errors.h"
#include "messages/steering.h"
#include "protocol/steering.h"

enum { DISK_WAIT_MS = 1000 };

struct age_part {
    struct part part;
    int64_t offset;
    bool may_read;
    bool skips_age;
    struct describe_ages_response_age *out;
    struct queue_waits *waits; /* null: not requested */
    struct replica_reader reader;
    struct shard_timer deadline;
};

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
        FEATURES_CALL(shard->broker, describe_waits, shard, partition, part->waits);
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
            *part->waits = (struct queue_waits){message->share_group, part->may_read, part->out};
        }
        part->reader.wake = woken;
        part->deadline.run = timed_out;
        fan_out_add(fan, &part->part, topic, asked->partition);
    }
    fan_out_go(fan);
}
