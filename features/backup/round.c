/* A deposed leader may respond too, so each partition group is bound to one leader epoch. */
#include "features/backup/round.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "messages/api_keys.h"

enum { CALL_TIMEOUT_MS = 2000 };

struct round_call {
    struct node_call call;
    struct round *round;
};

static int by_id(const void *left, const void *right)
{
    uint64_t a = ((const struct round_group *)left)->id;
    uint64_t b = ((const struct round_group *)right)->id;
    return (a > b) - (a < b);
}

void round_clear(struct round *round)
{
    assert(round->calls == 0);
    for (size_t i = 0; i < round->topic_count; i++) {
        topic_image_unref(round->topics[i].image);
        free(round->topics[i].damage);
    }
    free(round->topics);
    free(round->groups);
    *round = (struct round){round->shard, round->request, round->done, round->defaults};
}

void round_select(struct round *round, const struct image *image, bool restoring)
{
    struct topic_image *topic;
    size_t count = 0;
    round_clear(round);
    round->topics = memory_new_zero(image_topic_count(image), sizeof *round->topics);
    for (uint32_t cursor = 0; (topic = image_next_topic(image, &cursor)) != NULL;) {
        if (topic_image_settings(topic)->is_restoring == restoring) {
            round->topics[round->topic_count++].image = topic_image_ref(topic);
            count += topic->group_count;
        }
    }
    round->groups = memory_new_zero(count, sizeof *round->groups);
    for (size_t t = 0; t < round->topic_count; t++) {
        for (uint32_t g = 0; g < round->topics[t].image->group_count; g++) {
            round->groups[round->group_count++] =
                (struct round_group){round->topics[t].image->groups[g].id, &round->topics[t]};
        }
    }
    assert(round->group_count == count);
    qsort(round->groups, count, sizeof *round->groups, by_id);
}

void round_enter(struct round *round, enum backup_phase phase)
{
    assert(round->calls == 0);
    round->request.phase = (int8_t)phase;
    for (size_t i = 0; i < round->topic_count; i++) {
        round->topics[i].pending = round->topics[i].image->group_count;
    }
    for (size_t i = 0; i < round->group_count; i++) {
        round->groups[i].progress.state = BACKUP_PENDING;
        round->groups[i].heard_ms = clock_monotonic_ms();
        if (round->groups[i].is_skipped) {
            round_skip(&round->groups[i]);
        }
    }
}

void round_skip(struct round_group *group)
{
    assert(group->progress.state == BACKUP_PENDING && group->topic->pending > 0);
    group->is_skipped = group->topic->is_partial = true;
    group->progress.state = BACKUP_DONE;
    group->topic->pending--;
}

static void take_damage(struct round_group *group, struct view damage)
{
    struct round_topic *topic = group->topic;
    if (topic->damage == NULL || topic->damaged_group == group->id) {
        free(topic->damage);
        topic->damage = damage.length > 0 ? view_copy_text(damage) : NULL;
        topic->damaged_group = group->id;
    }
}

static void take_report(struct round *round, const struct backup_step_response_group *report)
{
    const struct round_group key = {(uint64_t)report->group_id};
    struct round_group *group =
        round->group_count == 0
            ? NULL
            : bsearch(&key, round->groups, round->group_count, sizeof key, by_id);
    if (group != NULL && group->is_skipped && report->state != BACKUP_LOST) {
        group->progress.state = BACKUP_LOST; /* it takes part, but no phase has waited for it */
    }
    if (group == NULL || group->progress.state != BACKUP_PENDING || report->epoch < group->epoch ||
        report->done_bytes < 0 || report->uploaded_bytes < 0) {
        return;
    }
    if (round->request.phase == BACKUP_PREPARE || round->request.phase == BACKUP_RESTORE) {
        group->epoch = report->epoch;
    }
    bool is_lost = report->epoch != group->epoch ||
                   (report->state != BACKUP_PENDING && report->state != BACKUP_DONE);
    take_damage(group, report->damage);
    group->heard_ms = clock_monotonic_ms();
    group->topic->is_partial |= report->has_gaps;
    group->topic->bytes += report->done_bytes - group->progress.bytes;
    group->progress =
        (struct backup_progress){is_lost ? BACKUP_LOST : (enum backup_state)report->state,
                                 report->done_bytes, report->uploaded_bytes};
    assert(group->topic->pending > 0);
    group->topic->pending -= group->progress.state == BACKUP_DONE;
}

static void responded(struct node_call *call, const void *message)
{
    struct round_call *own = container_of(call, struct round_call, call);
    struct round *round = own->round;
    const struct backup_step_response *response = message;
    for (int32_t i = 0; response != NULL && i < response->groups_count; i++) {
        take_report(round, &response->groups[i]);
    }
    for (int32_t i = 0;
         response != NULL && round->request.wants_defaults && i < response->defaults_count; i++) {
        const struct backup_step_response_setting *setting = &response->defaults[i];
        defaults_add(round->defaults,
                     (struct backup_metadata_setting){setting->name, setting->value,
                                                      setting->is_cluster_wide, setting->is_unset});
    }
    if (response != NULL && response->problem.length > 0) {
        round->has_problem = true;
        store_fail(&round->problem, STATUS_IO, "broker %d: %.*s", call->node,
                   VIEW_PRINT(response->problem));
    }
    free(own);
    assert(round->calls > 0);
    if (--round->calls == 0) {
        round->problem = round->has_problem ? round->problem : (struct store_error){0};
        round->done(round);
    }
}

void round_send(struct round *round)
{
    const struct cluster_image *cluster = round->shard->metadata->cluster;
    assert(round->calls == 0);
    round->has_problem = false;
    for (int32_t i = 0; i < cluster->broker_count; i++) {
        if (peers_is_alive(round->shard->broker, cluster->brokers[i].id)) {
            struct round_call *call = memory_new(sizeof *call);
            *call = (struct round_call){
                {cluster->brokers[i].id, API_BACKUP_STEP, 0, CALL_TIMEOUT_MS, responded}, round};
            round->calls++;
            node_call(round->shard, &call->call, &round->request);
        }
    }
    assert(round->calls > 0); /* the cluster image has this node */
}
