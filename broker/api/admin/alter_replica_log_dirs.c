/* AlterReplicaLogDirs (KIP-113): records the target directory of each replica, and responds when
 * that is durable. The moves follow in the background. A replica that is not here yet is not
 * available, and tools ask for it again; it will be created in that directory. */
#include <assert.h>
#include <stdlib.h>

#include "broker/api/handlers.h"
#include "broker/config/syntax/dir_path.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/replica/admin.h"
#include "broker/request/authorize.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/fan_out.h"
#include "messages/alter_replica_log_dirs.h"
#include "messages/errors.h"
#include "storage/dirs/dir_hints.h"
#include "storage/dirs/dir_table.h"

#define DIR alter_replica_log_dirs_request_alter_replica_log_dir
#define TOPIC alter_replica_log_dirs_request_alter_replica_log_dir_topic
#define TOPIC_RESULT alter_replica_log_dirs_response_alter_replica_log_dir_topic_result
#define RESULT alter_replica_log_dirs_response_alter_replica_log_dir_partition_result

static enum kafka_error place(const struct request *request, const struct topic_image *topic,
                              int32_t partition)
{
    const struct broker *broker = request->home->broker;
    if (topic == NULL || !topic_image_has(topic, partition)) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (atomic_load(&broker->storage_failure) != 0) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    return partition_group_has(topic_image_group(topic, partition), broker->node_id)
               ? KAFKA_NONE
               : KAFKA_REPLICA_NOT_AVAILABLE;
}

struct move_part {
    struct part part;
    struct RESULT *result;
    int dir;
};

struct alter_state {
    struct alter_replica_log_dirs_response response;
    struct move_part *parts;
    size_t count;
};

static struct TOPIC_RESULT add_topic(struct request *request, const struct TOPIC *from, int dir,
                                     enum kafka_error error_of_all)
{
    struct alter_state *state = request->state;
    struct topic_image *topic = metadata_topic(request->home->metadata, from->name);
    size_t count = from->partitions_count < 0 ? 0 : (size_t)from->partitions_count;
    struct TOPIC_RESULT out = {.topic_name = from->name};
    out.partitions = request_take(request, count + 1, sizeof *out.partitions);
    for (size_t i = 0; i < count; i++) {
        enum kafka_error error =
            error_of_all == KAFKA_NONE ? place(request, topic, from->partitions[i]) : error_of_all;
        out.partitions[out.partitions_count++] =
            (struct RESULT){.partition_index = from->partitions[i], .error_code = (int16_t)error};
        if (error == KAFKA_NONE && state->parts != NULL) {
            state->parts[state->count++] = (struct move_part){
                .part.group_id = topic_image_group(topic, from->partitions[i])->id,
                .result = &out.partitions[i],
                .dir = dir};
        } else if (error_of_all == KAFKA_NONE && state->parts != NULL) {
            dir_hints_put(dir_table_hints(request->home->broker->dir_table), from->name,
                          from->partitions[i], dir);
        }
    }
    return out;
}

static void request_move(struct shard *shard, struct part *base)
{
    struct move_part *part = container_of(base, struct move_part, part);
    assert(part->dir != DIR_NONE);
    part->result->error_code = replicas_move_to_dir(shard->replicas, base->group_id, part->dir);
    part_done(shard, base);
}

static int by_name(const void *a, const void *b)
{
    return view_compare(((const struct TOPIC_RESULT *)a)->topic_name,
                        ((const struct TOPIC_RESULT *)b)->topic_name);
}

/* A request names a topic under each directory, but the response has it once. */
static void merge_topics(struct request *request, struct alter_replica_log_dirs_response *response)
{
    struct TOPIC_RESULT *topics = response->results;
    int32_t count = response->results_count;
    qsort(topics, (size_t)count, sizeof *topics, by_name);
    response->results_count = 0;
    for (int32_t first = 0, end = 0; first < count; first = end) {
        struct TOPIC_RESULT merged = {.topic_name = topics[first].topic_name};
        size_t partitions = 0;
        for (; end < count && by_name(&topics[first], &topics[end]) == 0; end++) {
            partitions += (size_t)topics[end].partitions_count;
        }
        merged.partitions = request_take(request, partitions + 1, sizeof *merged.partitions);
        for (int32_t t = first; t < end; t++) {
            for (int32_t p = 0; p < topics[t].partitions_count; p++) {
                merged.partitions[merged.partitions_count++] = topics[t].partitions[p];
            }
        }
        topics[response->results_count++] = merged;
    }
}

static void respond(void *context, enum status status)
{
    struct request *request = context;
    struct alter_state *state = request->state;
    for (size_t i = 0; i < state->count && status != STATUS_OK; i++) {
        state->parts[i].result->error_code = KAFKA_KAFKA_STORAGE_ERROR;
    }
    merge_topics(request, &state->response);
    request_answer(request, request->home, &state->response);
}

static void save_targets(struct request *request)
{
    dir_assign_save(request->home->replicas, respond, request);
}

static int by_group(const void *a, const void *b)
{
    uint64_t first = ((const struct move_part *)a)->part.group_id;
    uint64_t second = ((const struct move_part *)b)->part.group_id;
    return (first > second) - (first < second);
}

/* The partitions of a partition group share a directory, so they must not name different ones. */
static void request_moves(struct request *request)
{
    struct alter_state *state = request->state;
    struct move_part *parts = state->parts;
    struct fan_out *fan = fan_out_begin(request, request_move, save_targets);
    qsort(parts, state->count, sizeof *parts, by_group);
    for (size_t first = 0, end = 0; first < state->count; first = end) {
        bool agree = true;
        for (; end < state->count && by_group(&parts[first], &parts[end]) == 0; end++) {
            agree = agree && parts[end].dir == parts[first].dir;
        }
        for (size_t i = first; i < end; i++) {
            if (agree) {
                fan_out_add_group(fan, &parts[i].part, parts[i].part.group_id);
            } else {
                parts[i].result->error_code = KAFKA_INVALID_REPLICA_ASSIGNMENT;
            }
        }
    }
    fan_out_go(fan);
}

static int find_dir(const struct broker *broker, struct view path)
{
    for (int i = 0; i < broker->dir_count; i++) {
        if (broker->dirs[i].is_listed && dir_path_matches(path, view_text(broker->dirs[i].path))) {
            return i;
        }
    }
    return DIR_NONE;
}

static struct alter_state *new_state(struct request *request, bool may_move)
{
    const struct alter_replica_log_dirs_request *message = request->message;
    struct alter_state *state = request_take(request, 1, sizeof *state);
    size_t topics = 0;
    size_t partitions = 0;
    for (int32_t i = 0; i < message->dirs_count; i++) {
        for (int32_t t = 0; t < message->dirs[i].topics_count; t++, topics++) {
            int32_t count = message->dirs[i].topics[t].partitions_count;
            partitions += count < 0 ? 0 : (size_t)count;
        }
    }
    state->response = alter_replica_log_dirs_response_default;
    state->response.results = request_take(request, topics + 1, sizeof *state->response.results);
    state->parts = may_move ? request_take(request, partitions + 1, sizeof *state->parts) : NULL;
    return state;
}

void alter_replica_log_dirs_handle(struct request *request)
{
    const struct alter_replica_log_dirs_request *message = request->message;
    const struct broker *broker = request->home->broker;
    bool is_allowed = request_may_on_cluster(request, request->home, ACL_ALTER);
    assert(message != NULL);
    struct alter_state *state = new_state(request, is_allowed && broker->dir_table != NULL);
    request->state = state;
    for (int32_t i = 0; i < message->dirs_count; i++) {
        const struct DIR *dir = &message->dirs[i];
        int index = find_dir(broker, dir->path);
        enum kafka_error error = index != DIR_NONE ? KAFKA_NONE : KAFKA_LOG_DIR_NOT_FOUND;
        error = is_allowed ? error : KAFKA_CLUSTER_AUTHORIZATION_FAILED;
        for (int32_t t = 0; t < dir->topics_count; t++) {
            state->response.results[state->response.results_count++] =
                add_topic(request, &dir->topics[t], index, error);
        }
    }
    if (state->count > 0) {
        request_moves(request);
    } else {
        respond(request, STATUS_OK);
    }
}
