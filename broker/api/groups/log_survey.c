/* The leaders take turns, each with as many partitions as one DescribeAges may have. */
#include "broker/api/groups/log_survey.h"

#include <string.h>
#include <uthash.h>

#include "base/list_each.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "messages/api_keys.h"
#include "protocol/gaps.h"
#include "protocol/steering.h"

enum { CALL_TIMEOUT_MS = 2000 };

struct surveyed_log {
    UT_hash_handle hh;
    struct {
        struct uuid topic_id;
        int32_t partition;
    } key;
    struct list_link link; /* until its response */
    int32_t leader;
    struct describe_ages_response_age age;
};

void log_survey_init(struct log_survey *survey, struct shard *shard,
                     void (*done)(struct log_survey *survey))
{
    *survey = (struct log_survey){shard, done};
    arena_init(&survey->arena, SIZE_MAX / 2);
    list_init(&survey->wanted);
    list_init(&survey->asked);
}

const struct describe_ages_response_age *log_survey_add(struct log_survey *survey,
                                                        struct uuid topic_id, int32_t partition)
{
    struct surveyed_log probe = {.key = {topic_id, partition}};
    struct surveyed_log *log;
    HASH_FIND(hh, survey->logs, &probe.key, sizeof probe.key, log);
    if (log != NULL) {
        return &log->age;
    }
    const struct topic_image *topic = metadata_topic_by_id(survey->shard->metadata, topic_id);
    log = arena_require(&survey->arena, 1, sizeof *log);
    *log = probe;
    log->age = describe_ages_response_age_default;
    log->leader = topic != NULL && topic_image_has(topic, partition)
                      ? node_call_leader(survey->shard, topic, partition)
                      : -1;
    HASH_ADD(hh, survey->logs, key, sizeof log->key, log);
    list_push_back(&survey->wanted, &log->link);
    return &log->age;
}

static void *copy_of(struct log_survey *survey, const void *items, int32_t count, size_t size)
{
    return count > 0 ? memcpy(arena_require(&survey->arena, (size_t)count, size), items,
                              (size_t)count * size)
                     : NULL;
}

static void responded(struct node_call *call, const void *message)
{
    struct log_survey *survey = container_of(call, struct log_survey, call);
    const struct describe_ages_response *response = message;
    int32_t i = 0;
    LIST_DRAIN(struct surveyed_log, log, &survey->asked, link) {
        const struct describe_ages_response_age *age =
            response != NULL && i < response->ages_count ? &response->ages[i++] : NULL;
        /* The name may belong to another topic by now, here or at the leader. */
        if (age != NULL && age->deletions_count <= DELETIONS_MAX &&
            uuid_equal(age->topic_id, log->key.topic_id)) {
            log->age = *age;
            log->age.readers =
                copy_of(survey, age->readers, age->readers_count, sizeof *age->readers);
            log->age.deletions =
                copy_of(survey, age->deletions, age->deletions_count, sizeof *age->deletions);
        }
    }
    if (!atomic_load(&survey->shard->broker->stopping) && !log_survey_run(survey)) {
        survey->done(survey);
    }
}

bool log_survey_run(struct log_survey *survey)
{
    struct describe_ages_request_offset places[AGES_MAX_OFFSETS];
    struct list_link *next = list_first(&survey->wanted);
    if (next == NULL || !list_is_empty(&survey->asked)) {
        return !list_is_empty(&survey->asked);
    }
    int32_t leader = container_of(next, struct surveyed_log, link)->leader;
    int32_t count = 0;
    while (next != NULL && count < AGES_MAX_OFFSETS) {
        struct surveyed_log *log = container_of(next, struct surveyed_log, link);
        next = list_next(&survey->wanted, next);
        if (log->leader == leader) {
            const struct topic_image *topic =
                metadata_topic_by_id(survey->shard->metadata, log->key.topic_id);
            places[count++] = (struct describe_ages_request_offset){
                topic != NULL ? topic->name : VIEW_EMPTY, log->key.partition, .skips_age = true};
            list_remove(&log->link);
            list_push_back(&survey->asked, &log->link);
        }
    }
    survey->call = (struct node_call){leader, API_DESCRIBE_AGES, 0, CALL_TIMEOUT_MS, responded};
    node_call(survey->shard, &survey->call,
              &(struct describe_ages_request){places, count, .include_readers = true});
    return true;
}

void log_survey_clear(struct log_survey *survey)
{
    HASH_CLEAR(hh, survey->logs);
    arena_free(&survey->arena);
    log_survey_init(survey, survey->shard, survey->done);
}
