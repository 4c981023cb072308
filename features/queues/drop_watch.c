/* A streak is the records that were dropped since the last acceptance. It is reported when it is
 * old, and much longer than those of the group's past, so a selective filter is no finding. */
#include "features/queues/drop_watch.h"

#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "features/queues/leader.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "io/clock.h"
#include "io/problems.h"
#include "messages/read_share_group_state_summary.h"

enum { MIN_INTERVAL_MS = 500, MAX_INTERVAL_MS = 30000, CALL_TIMEOUT_MS = 5000 };

/* Sums of counts, which may be any numbers. */
struct totals {
    double counts[SHARE_OUTCOMES];
};

struct drop_watch {
    struct share_leader *leader; /* null: it has ended during a call */
    struct shard_timer timer;    /* is not set during a call */
    struct share_state_call call;
    struct arena arena;
    struct totals before; /* the streak; zeros for a group that has never accepted a record */
    uint64_t since_ms;    /* monotonic: when the streak was first seen; 0: there is none */
};

static uint64_t stuck_ms(const struct drop_watch *watch)
{
    return (uint64_t)config_int(watch->leader->shard->broker->config,
                                CONFIG_OTTLA_FINDINGS_STUCK_MS);
}

static void wait_for_poll(struct drop_watch *watch)
{
    shard_timer_set(watch->leader->shard, &watch->timer,
                    min_u64(max_u64(stuck_ms(watch) / 5, MIN_INTERVAL_MS), MAX_INTERVAL_MS));
}

static void judge(struct drop_watch *watch, struct view topic, const struct totals *now)
{
    double accepted = now->counts[SHARE_OUTCOME_ACCEPTED];
    if (accepted != watch->before.counts[SHARE_OUTCOME_ACCEPTED]) {
        watch->before = *now;
    }
    double streak[SHARE_OUTCOMES];
    double dropped = 0;
    double earlier = 0;
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        streak[i] = now->counts[i] - watch->before.counts[i];
        dropped += streak[i];
        earlier += watch->before.counts[i];
    }
    if (dropped < PROBLEM_QUEUE_DROPPING_LIMIT * (accepted > 0 ? earlier / accepted : 1)) {
        watch->since_ms = 0;
        problem_clear(PROBLEM_QUEUE_DROPPING, watch);
        return;
    }
    uint64_t now_ms = clock_monotonic_ms();
    watch->since_ms = watch->since_ms != 0 ? watch->since_ms : now_ms;
    struct view group = watch->leader->group;
    if (now_ms >= watch->since_ms + stuck_ms(watch)) {
        problem_hold(
            PROBLEM_QUEUE_DROPPING,
            ABOUT(watch, group, topic, group, .lasted_ms = (int64_t)(now_ms - watch->since_ms)),
            "Share group %.*s has accepted none of the last %.0f records of topic %.*s: "
            "%.0f filtered, %.0f rejected, %.0f given up, %.0f skipped, %.0f deleted.",
            VIEW_PRINT(group), dropped, VIEW_PRINT(topic), streak[SHARE_OUTCOME_FILTERED],
            streak[SHARE_OUTCOME_REJECTED], streak[SHARE_OUTCOME_GIVEN_UP],
            streak[SHARE_OUTCOME_SKIPPED], streak[SHARE_OUTCOME_DELETED]);
    }
}

/* False if a partition's counts are unknown. */
static bool add_up(const struct read_share_group_state_summary_response *response,
                   struct totals *totals)
{
    for (int32_t p = 0; p < response->results->partitions_count; p++) {
        struct share_outcomes outcomes;
        if (response->results->partitions[p].error_code != KAFKA_NONE) {
            return false;
        }
        SHARE_OUTCOMES_COPY(outcomes, response->results->partitions[p].outcomes);
        for (int i = 0; i < SHARE_OUTCOMES; i++) {
            totals->counts[i] += (double)outcomes.counts[i];
        }
    }
    return true;
}

static const struct topic_image *topic_of(const struct drop_watch *watch)
{
    return metadata_topic_by_id(watch->leader->shard->metadata, watch->leader->topic_id);
}

static void polled(struct share_state_call *call, const void *response)
{
    struct drop_watch *watch = container_of(call, struct drop_watch, call);
    struct totals totals = {0};
    bool is_known = add_up(response, &totals);
    arena_free(&watch->arena);
    if (watch->leader == NULL) {
        free(watch);
        return;
    }
    if (is_known && topic_of(watch) != NULL) {
        judge(watch, topic_of(watch)->name, &totals);
    }
    wait_for_poll(watch);
}

static void poll_due(struct shard_timer *timer)
{
    struct drop_watch *watch = container_of(timer, struct drop_watch, timer);
    const struct topic_image *topic = topic_of(watch);
    if (topic == NULL) {
        wait_for_poll(watch);
        return;
    }
    struct arena *arena = &watch->arena;
    struct read_share_group_state_summary_request *request =
        arena_require(arena, 1, sizeof *request);
    request->group_id = arena_copy(arena, watch->leader->group);
    request->topics = arena_require(arena, 1, sizeof *request->topics);
    request->topics_count = 1;
    request->topics->topic_id = topic->id;
    request->topics->partitions =
        arena_require(arena, (size_t)topic->partition_count, sizeof *request->topics->partitions);
    request->topics->partitions_count = topic->partition_count;
    for (int32_t p = 0; p < topic->partition_count; p++) {
        request->topics->partitions[p].partition = p;
    }
    watch->call = (struct share_state_call){API_READ_SHARE_GROUP_STATE_SUMMARY, request, arena,
                                            CALL_TIMEOUT_MS, polled};
    share_state_call(watch->leader->shard, &watch->call);
}

struct drop_watch *drop_watch_start(struct share_leader *leader)
{
    if (leader->partition != 0) {
        return NULL;
    }
    struct drop_watch *watch = memory_new(sizeof *watch);
    *watch = (struct drop_watch){leader, .timer.run = poll_due};
    arena_init(&watch->arena, SIZE_MAX / 2);
    wait_for_poll(watch);
    return watch;
}

void drop_watch_end(struct drop_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    problems_release(watch);
    watch->leader = NULL;
    if (watch->timer.set) {
        shard_timer_stop(&watch->timer);
        free(watch);
    }
}
