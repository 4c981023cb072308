/* The ranges serve one round of checks, and are then forgotten. */
#include "broker/api/groups/unread_offsets.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/api/groups/log_survey.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/group/modern/host.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/clients/client_memory.h"
#include "io/clock.h"

enum { ROUND_MS = 10000, EVICTION_MS = 5000 };

struct unread_offsets {
    struct log_survey survey;
    uint64_t round_ms; /* when its latest range became known */
    uint64_t rejections;
    uint64_t evicts_until_ms;
};

/* The share alone is no reason, because it shrinks while leaderships move. */
static bool has_new_rejections(struct unread_offsets *state)
{
    const struct shard *shard = state->survey.shard;
    uint64_t before = state->rejections;
    if (shard->broker->client_memory != NULL) {
        state->rejections =
            client_memory_sample(shard->broker->client_memory, CLIENT_GROUPS).rejections;
    }
    return state->rejections != before;
}

/* The eviction ends somewhat below the share, so that the next client finds room. */
static bool evicts(const struct unread_offsets *state)
{
    return clock_monotonic_ms() < state->evicts_until_ms &&
           client_memory_used(state->survey.shard, CLIENT_GROUPS) >
               client_memory_limit(state->survey.shard, CLIENT_GROUPS) / 8 * 7;
}

bool unread_offsets_are_evicted(const struct shard *shard)
{
    return shard->unread_offsets != NULL &&
           clock_monotonic_ms() < shard->unread_offsets->evicts_until_ms;
}

static void surveyed(struct log_survey *survey);

bool unread_offsets_keep(struct shard *shard, const struct offset_move *place)
{
    const struct topic_image *topic = metadata_topic(shard->metadata, place->topic);
    struct unread_offsets *state = shard->unread_offsets;
    if (topic == NULL || place->offset < 0) {
        return false;
    }
    if (state == NULL) {
        state = shard->unread_offsets = memory_new_zero(1, sizeof *state);
        log_survey_init(&state->survey, shard, surveyed);
        (void)has_new_rejections(state); /* earlier ones do not count */
    }
    if (!topic_image_has(topic, place->partition)) {
        return !evicts(state); /* this node's metadata is late */
    }
    const struct describe_ages_response_age *log =
        log_survey_add(&state->survey, topic->id, place->partition);
    bool may_be_unread = log->log_end_offset < 0 || (log->log_start_offset <= place->offset &&
                                                     place->offset < log->log_end_offset);
    if (may_be_unread && evicts(state)) {
        log_warn("coordinator",
                 "Evicting offset %" PRId64 " of the idle group %.*s in %.*s-%d, because the "
                 "memory for groups is full. Raise ottla.memory.bytes to keep such offsets.",
                 place->offset, VIEW_PRINT(place->group), VIEW_PRINT(place->topic),
                 place->partition);
        return false;
    }
    return may_be_unread;
}

static void check_offsets(struct shard *shard)
{
    const struct topic_image *topic =
        metadata_topic(shard->metadata, view_text(TOPIC_CONSUMER_OFFSETS));
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        struct coordinator *coordinator =
            offsets_group_coordinator(shard, topic_image_group(topic, i)->id, i);
        if (coordinator != NULL) {
            struct hosted *hosted = coordinator_owner(coordinator);
            coordinator_check_offsets(coordinator, hosted_begin_event(hosted));
            hosted_end_event(hosted);
        }
    }
}

static void surveyed(struct log_survey *survey)
{
    container_of(survey, struct unread_offsets, survey)->round_ms = clock_monotonic_ms();
    check_offsets(survey->shard);
}

void unread_offsets_tick(struct shard *shard, uint64_t now_ms)
{
    struct unread_offsets *state = shard->unread_offsets;
    if (state == NULL || atomic_load(&shard->broker->stopping)) {
        return;
    }
    if (has_new_rejections(state) && now_ms >= state->evicts_until_ms) {
        state->evicts_until_ms = now_ms + EVICTION_MS;
        check_offsets(shard);
    }
    if (!log_survey_run(&state->survey) && now_ms > state->round_ms + ROUND_MS) {
        log_survey_clear(&state->survey);
    }
}

void unread_offsets_close(struct shard *shard)
{
    if (shard->unread_offsets != NULL) {
        log_survey_clear(&shard->unread_offsets->survey);
        free(shard->unread_offsets);
    }
}
