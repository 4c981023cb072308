/* A partition group keeps its last size while no leader reports it. */
#include "features/balance/samples.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"

enum { WRITES_WINDOW_S = 300 };

static int by_id(const void *left, const void *right)
{
    uint64_t a = ((const struct group_sample *)left)->id;
    uint64_t b = ((const struct group_sample *)right)->id;
    return (a > b) - (a < b);
}

struct group_sample *samples_group(const struct samples *samples, uint64_t id)
{
    const struct group_sample key = {id};
    return samples->group_count == 0
               ? NULL
               : bsearch(&key, samples->groups, samples->group_count, sizeof key, by_id);
}

struct broker_sample *samples_broker(struct samples *samples, int32_t id, uint64_t now_ms)
{
    for (size_t i = 0; i < samples->broker_count; i++) {
        if (samples->brokers[i].id == id) {
            return &samples->brokers[i];
        }
    }
    samples->brokers =
        memory_resize(samples->brokers, samples->broker_count + 1, sizeof *samples->brokers);
    samples->brokers[samples->broker_count] = (struct broker_sample){id, .up_ms = now_ms};
    return &samples->brokers[samples->broker_count++];
}

void samples_observe(struct samples *samples, const struct register_broker_record *broker,
                     int64_t dead_ms, uint64_t now_ms)
{
    struct broker_sample *sample = samples_broker(samples, broker->broker_id, now_ms);
    uint64_t unit_ms = dead_ms > 0 ? (uint64_t)dead_ms : 0;
    sample->up_ms = broker->fenced ? sample->up_ms : now_ms;
    bool is_failing =
        broker->fenced && (!broker->in_controlled_shutdown || now_ms >= sample->up_ms + unit_ms);
    flap_guard_observe(&sample->flaps, is_failing, unit_ms, now_ms);
}

void samples_begin(struct samples *samples, const struct image *image)
{
    const struct topic_image *topic;
    size_t total = 0;
    size_t count = 0;
    for (uint32_t cursor = 0; (topic = image_next_topic(image, &cursor)) != NULL;) {
        total += topic->group_count;
    }
    struct group_sample *groups = memory_new_zero(total + 1, sizeof *groups);
    for (uint32_t cursor = 0; (topic = image_next_topic(image, &cursor)) != NULL;) {
        for (uint32_t g = 0; g < topic->group_count; g++) {
            const struct group_sample *old = samples_group(samples, topic->groups[g].id);
            groups[count++] =
                old != NULL ? *old : (struct group_sample){topic->groups[g].id, .leader = -1};
        }
    }
    assert(count == total);
    qsort(groups, count, sizeof *groups, by_id);
    free(samples->groups);
    samples->groups = groups;
    samples->group_count = count;
}

static void add_leader(struct group_sample *group, int32_t broker,
                       const struct sample_replicas_response_group *report, uint64_t now_ms)
{
    assert(now_ms >= group->time_ms);
    if (group->leader == broker && report->written_bytes >= group->written_bytes) {
        double written = (double)(report->written_bytes - group->written_bytes);
        group->writes = (group->writes * WRITES_WINDOW_S + written) /
                        (WRITES_WINDOW_S + (double)(now_ms - group->time_ms) / 1000);
    }
    group->leader = broker;
    group->time_ms = now_ms;
    group->written_bytes = report->written_bytes;
    group->bytes = (double)report->size_bytes;
}

void samples_add(struct samples *samples, int32_t broker,
                 const struct sample_replicas_response *response, uint64_t now_ms)
{
    struct broker_sample *own = samples_broker(samples, broker, now_ms);
    own->round = samples->round + 1;
    own->disk_bytes = (double)response->disk_size_bytes;
    own->used_bytes = own->disk_bytes - (double)response->disk_free_bytes;
    own->limit_bytes = (double)response->limit_bytes;
    own->replica_bytes = 0;
    for (int32_t i = 0; i < response->groups_count; i++) {
        const struct sample_replicas_response_group *report = &response->groups[i];
        struct group_sample *group = samples_group(samples, (uint64_t)report->group_id);
        if (group == NULL || report->size_bytes < 0 || report->written_bytes < 0) {
            continue;
        }
        own->replica_bytes += (double)report->size_bytes;
        group->copying_bytes += report->is_adding ? (double)report->size_bytes : 0;
        if (report->is_leader) {
            group->round = own->round;
            add_leader(group, broker, report, now_ms);
        } else if (group->leader < 0 && (double)report->size_bytes > group->bytes) {
            group->bytes = (double)report->size_bytes;
        }
    }
}

void samples_end(struct samples *samples)
{
    samples->round++;
    for (size_t i = 0; i < samples->group_count; i++) {
        assert(samples->groups[i].round <= samples->round);
        samples->groups[i].copied_bytes = samples->groups[i].copying_bytes;
        samples->groups[i].copying_bytes = 0;
    }
}

void samples_free(struct samples *samples)
{
    free(samples->brokers);
    free(samples->groups);
    *samples = (struct samples){0};
}
