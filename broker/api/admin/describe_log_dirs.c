/* DescribeLogDirs (KIP-113, KIP-827): the data directories with what each partition takes there.
 * Partitions that this node does not hold are left out, as in Kafka. Sizes come from the shards of
 * the groups. Only the future replica of a move lags, and its figures are estimates. */
#include <assert.h>

#include "broker/config/syntax/dir_path.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/replica/admin.h"
#include "broker/replica/read.h"
#include "broker/replica/status.h"
#include "broker/request/fan_out.h"
#include "broker/api/handlers.h"
#include "broker/metadata/cluster_image.h"
#include "broker/metadata/topic_image.h"
#include "messages/describe_log_dirs.h"
#include "messages/errors.h"
#include "storage/log_dir.h"

#define RESULT describe_log_dirs_response_describe_log_dirs_result
#define TOPIC describe_log_dirs_response_describe_log_dirs_topic
#define PARTITION describe_log_dirs_response_describe_log_dirs_partition

struct size_part {
    struct part part;
    int64_t bytes;
    const struct data_dir *dir;
    const struct data_dir *future_dir; /* null: it does not move */
    int64_t future_bytes;
    int64_t future_lag;
};

/* The partitions of one topic, in order of the parts. */
struct size_topic {
    struct view name;             /* in the request's memory: the topic may go meanwhile */
    struct size_part *parts;
    int32_t count;
};

struct log_dirs_state {
    struct request *request;
    struct fan_out *fan;
    struct size_topic *topics;
    size_t count;
    size_t capacity;
};

static void measure(struct shard *shard, struct part *base)
{
    struct size_part *part = container_of(base, struct size_part, part);
    struct partition *partition = part_partition(shard, base);
    if (replica_is_open(partition)) {
        part->bytes = (int64_t)replica_local_bytes(partition);
        const struct replica_dirs dirs = replica_dirs(partition);
        int64_t offsets = replica_end(partition, READ_UNCOMMITTED) - replica_local_start(partition);
        part->dir = dirs.current;
        part->future_dir = dirs.future;
        part->future_bytes = (int64_t)((double)part->bytes * dirs.copied);
        part->future_lag = offsets - (int64_t)((double)offsets * dirs.copied);
    } else {
        base->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    part_done(shard, base);
}

static size_t count_in(const struct size_topic *topic, const struct data_dir *dir)
{
    size_t count = 0;
    for (int32_t i = 0; i < topic->count; i++) {
        count += topic->parts[i].dir == dir || topic->parts[i].future_dir == dir ? 1 : 0;
    }
    return count;
}

static void fill_topic(struct request *request, const struct size_topic *from,
                       const struct data_dir *dir, struct TOPIC *out)
{
    assert(from->count > 0);
    out->name = from->name;
    out->partitions = request_take(request, count_in(from, dir), sizeof *out->partitions);
    for (int32_t i = 0; i < from->count; i++) {
        const struct size_part *part = &from->parts[i];
        if (part->dir == dir) {
            out->partitions[out->partitions_count++] = (struct PARTITION){
                .partition_index = part->part.partition, .partition_size = part->bytes};
        } else if (part->future_dir == dir) {
            out->partitions[out->partitions_count++] = (struct PARTITION){
                .partition_index = part->part.partition, .partition_size = part->future_bytes,
                .offset_lag = part->future_lag, .is_future_key = true};
        }
    }
}

static struct RESULT describe_dir(struct request *request, const struct data_dir *dir)
{
    const struct log_dirs_state *state = request->state;
    struct RESULT result = describe_log_dirs_response_describe_log_dirs_result_default;
    uint64_t free_bytes = 0;
    uint64_t total_bytes = 0;
    size_t topic_count = 0;
    result.log_dir = dir_path_absolute(view_text(dir->path), request_take(request, PATH_MAX, 1));
    result.is_cordoned = replicas_dir_is_cordoned(request->home->replicas, dir->index);
    if (data_dir_is_offline(dir)) {
        result.error_code = KAFKA_KAFKA_STORAGE_ERROR;
    } else if (log_dir_space(dir->log_dir, &free_bytes, &total_bytes) == STATUS_OK) {
        result.usable_bytes = (int64_t)free_bytes;
        result.total_bytes = (int64_t)total_bytes;
    }
    for (size_t i = 0; i < state->count; i++) {
        topic_count += count_in(&state->topics[i], dir) > 0 ? 1 : 0;
    }
    result.topics = request_take(request, topic_count + 1, sizeof *result.topics);
    for (size_t i = 0; i < state->count; i++) {
        if (count_in(&state->topics[i], dir) > 0) {
            fill_topic(request, &state->topics[i], dir, &result.topics[result.topics_count++]);
        }
    }
    return result;
}

static void measured(struct request *request)
{
    const struct broker *broker = request->home->broker;
    struct describe_log_dirs_response response = describe_log_dirs_response_default;
    response.results = request_take(request, (size_t)broker->dir_count, sizeof(struct RESULT));
    for (int i = 0; i < broker->dir_count && broker->dirs[i].is_listed; i++) {
        response.results[response.results_count++] = describe_dir(request, &broker->dirs[i]);
    }
    request_answer(request, request->home, &response);
}

static struct size_topic *next_topic(struct log_dirs_state *state, const struct topic_image *topic,
                                     size_t partitions)
{
    struct request *request = state->request;
    if (state->count == state->capacity) {
        size_t capacity = state->capacity == 0 ? 16 : state->capacity * 2;
        struct size_topic *topics = request_take(request, capacity, sizeof *topics);
        for (size_t i = 0; i < state->count; i++) {
            topics[i] = state->topics[i];
        }
        state->topics = topics;
        state->capacity = capacity;
    }
    struct size_topic *out = &state->topics[state->count++];
    out->name = arena_copy(&request->arena, topic->name);
    out->parts = request_take(request, partitions + 1, sizeof *out->parts);
    return out;
}

static void add_partition(struct log_dirs_state *state, struct size_topic *out,
                          const struct topic_image *topic, int32_t partition)
{
    int32_t here = state->request->home->broker->node_id;
    if (topic_image_has(topic, partition) &&
        partition_group_has(topic_image_group(topic, partition), here)) {
        fan_out_add(state->fan, &out->parts[out->count++].part, topic, partition);
    }
}

static void add_whole(void *context, struct topic_image *topic)
{
    struct log_dirs_state *state = context;
    struct size_topic *out = next_topic(state, topic, (size_t)topic->partition_count);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        add_partition(state, out, topic, i);
    }
    state->count -= out->count == 0 ? 1 : 0;
}

void describe_log_dirs_handle(struct request *request)
{
    const struct describe_log_dirs_request *message = request->message;
    struct log_dirs_state *state = request_take(request, 1, sizeof *state);
    assert(message != NULL);
    request->state = state;
    state->request = request;
    state->fan = fan_out_begin(request, measure, measured);
    if (message->topics_count < 0) {
        metadata_each_topic(request->home->metadata, add_whole, state);
    }
    for (int32_t t = 0; t < message->topics_count; t++) {
        const struct describe_log_dirs_request_describable_log_dir_topic *asked =
            &message->topics[t];
        struct topic_image *topic = metadata_topic(request->home->metadata, asked->topic);
        if (topic == NULL) {
            continue;
        }
        struct size_topic *out = next_topic(state, topic, (size_t)asked->partitions_count);
        for (int32_t p = 0; p < asked->partitions_count; p++) {
            add_partition(state, out, topic, asked->partitions[p]);
        }
        state->count -= out->count == 0 ? 1 : 0;
    }
    fan_out_go(state->fan);
}
