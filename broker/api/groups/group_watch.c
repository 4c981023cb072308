/* A pass lists the committed offsets of the running groups, one coordinator in a turn. It then asks
 * the leaders how far the members have fetched, and whether a record waits at each offset that the
 * last pass saw too. An offset is stuck from the first pass that finds such a record, so producers'
 * timestamps do not matter. */
#include "broker/api/groups/group_watch.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "base/sorted.h"
#include "broker/api/groups/gap_watch.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/group/offset_store.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "io/problems.h"
#include "messages/steering.h"
#include "protocol/steering.h"

enum {
    MIN_INTERVAL_MS = 1000,
    MAX_INTERVAL_MS = 15000,
    CALL_TIMEOUT_MS = 2000,
    MAX_ITEMS = 20000, /* of a shard */
    CURRENT_TOPIC_MS = 3600 * 1000,
};

/* A group's place in a partition at an earlier time. */
struct lag_sample {
    uint64_t time_ms; /* 0: none */
    int64_t end_offset;
    int64_t lag;
    uint64_t behind_ms; /* since when it falls behind; 0: it does not */
};

/* The state that outlasts a pass: of an offset, or of a group's run of rebalances. */
struct mark {
    uint64_t key;
    uint64_t since_ms;   /* monotonic; 0: no record waits, or no run has begun */
    uint32_t rebalances; /* the group's count by then */
    bool is_held;        /* of an offset, like the next three */
    int64_t holder_id;
    int64_t offset;
    uint64_t excused_ms;      /* when the group last was empty, or read on without a commit */
    struct lag_sample sample; /* it outlasts the offset */
    uint32_t last_rebalances; /* of a group, like the next */
    uint64_t rebalanced_ms;
};

struct watched_offset {
    size_t mark; /* its index */
    struct view group;
    struct describe_ages_request_offset place;
    int64_t *readers; /* of the members, sorted */
    size_t members;
    uint32_t rebalances;
    int32_t leader;
    bool has_died;
};

struct group_watch {
    struct shard *shard;
    struct shard_task step;
    struct node_call call;
    uint64_t stuck_ms;
    uint64_t next_ms;         /* UINT64_MAX during a pass */
    struct buffer last_marks; /* sorted by key */

    /* Of the current pass. */
    struct arena arena;
    struct buffer marks;
    struct buffer offsets; /* struct watched_offset; sorted by leader before the calls */
    struct coordinator *coordinator;
    int32_t next_coordinator;
    size_t next_offset;
    int32_t sent_count;
};

static int by_key(const void *left, const void *right)
{
    uint64_t a = ((const struct mark *)left)->key;
    uint64_t b = ((const struct mark *)right)->key;
    return (a > b) - (a < b);
}

static int by_value(const void *left, const void *right)
{
    int64_t a = *(const int64_t *)left;
    int64_t b = *(const int64_t *)right;
    return (a > b) - (a < b);
}

static int by_leader(const void *left, const void *right)
{
    const struct watched_offset *a = left;
    const struct watched_offset *b = right;
    return a->leader != b->leader ? a->leader - b->leader
                                  : (a->mark > b->mark) - (a->mark < b->mark);
}

/* Carries the last pass's mark over, or adds `fresh`. Returns whether there was one. */
static bool add_mark(struct group_watch *watch, struct mark fresh)
{
    size_t count = watch->last_marks.length / sizeof fresh;
    const struct mark *last =
        count > 0 ? bsearch(&fresh, watch->last_marks.data, count, sizeof fresh, by_key) : NULL;
    buffer_append(&watch->marks, last != NULL ? last : &fresh, sizeof fresh);
    return last != NULL;
}

static size_t mark_count(const struct group_watch *watch)
{
    return watch->marks.length / sizeof(struct mark);
}

static struct mark *mark_at(const struct group_watch *watch, size_t index)
{
    return (struct mark *)(void *)watch->marks.data + index;
}

/* A run of rebalances ends with a calm fifth of the threshold, or when the group is empty. */
static void check_rebalances(struct group_watch *watch, struct view id,
                             const struct group_activity *activity)
{
    uint64_t now_ms = clock_monotonic_ms();
    add_mark(watch, (struct mark){view_hash(0, id), .last_rebalances = activity->rebalances});
    struct mark *run = mark_at(watch, mark_count(watch) - 1);
    if (activity->rebalances != run->last_rebalances) {
        if (run->since_ms == 0) {
            run->since_ms = now_ms;
            run->rebalances = run->last_rebalances;
        }
        run->last_rebalances = activity->rebalances;
        run->rebalanced_ms = now_ms;
    } else if (now_ms > run->rebalanced_ms + watch->stuck_ms / 5) {
        run->since_ms = 0;
    }
    if (activity->members == 0 || activity->rebalances < run->rebalances) {
        run->since_ms = 0;
    }
    uint32_t count = activity->rebalances - run->rebalances;
    if (run->since_ms != 0 && now_ms >= run->since_ms + watch->stuck_ms &&
        count >= PROBLEM_GROUP_REBALANCING_LIMIT) {
        problem_find(PROBLEM_GROUP_REBALANCING,
                     ABOUT(watch, id, .group = id, .lasted_ms = (int64_t)(now_ms - run->since_ms)),
                     "Group %.*s keeps rebalancing: %" PRIu32
                     " times in %s. The last reason: %.*s.",
                     VIEW_PRINT(id), count, time_span_of((double)(now_ms - run->since_ms)).text,
                     VIEW_PRINT(activity->reason));
    }
}

static int64_t last_commit_ms(const struct stored_topic *topic)
{
    int64_t last_ms = 0;
    for (size_t i = 0; i < topic->count; i++) {
        last_ms = max_i64(last_ms, topic->offsets[i].commit_timestamp_ms);
    }
    return last_ms;
}

static void add_topic(struct group_watch *watch, struct watched_offset watched,
                      const struct stored_topic *stored)
{
    const struct topic_image *topic = metadata_topic(watch->shard->metadata, stored->name);
    uint64_t topic_key = view_hash(view_hash(0, watched.group), stored->name);
    watched.place.topic = arena_copy(&watch->arena, stored->name);
    for (size_t i = 0; topic != NULL && i < stored->count && mark_count(watch) < MAX_ITEMS; i++) {
        const struct stored_offset *commit = &stored->offsets[i];
        const struct view number = {(const uint8_t *)&commit->partition, sizeof commit->partition};
        if (!topic_image_has(topic, commit->partition) || commit->offset < 0) {
            continue;
        }
        watched.mark = mark_count(watch);
        bool is_known = add_mark(watch, (struct mark){view_hash(topic_key, number)});
        struct mark *mark = mark_at(watch, watched.mark);
        watched.place.partition = commit->partition;
        watched.place.offset = commit->offset;
        watched.place.skips_age = !is_known || mark->offset != commit->offset;
        if (watched.place.skips_age) {
            *mark = (struct mark){mark->key, .offset = commit->offset, .sample = mark->sample};
        }
        watched.leader = node_call_leader(watch->shard, topic, commit->partition);
        buffer_append(&watch->offsets, &watched, sizeof watched);
    }
}

/* The partitions in which a group that keeps restarting has never committed. Their offset is -1. */
static void add_uncommitted(struct group_watch *watch, struct watched_offset watched,
                            const struct stored_group *stored)
{
    const struct topic_image *topic;
    uint32_t cursor = 0;
    while ((topic = topic_index_next(&watch->shard->metadata->topics_by_name, &cursor)) != NULL) {
        if (!coordinator_is_subscribed(watch->coordinator, watched.group, topic->name)) {
            continue;
        }
        const struct view name = arena_copy(&watch->arena, topic->name);
        for (int32_t p = 0; p < topic->partition_count && mark_count(watch) < MAX_ITEMS; p++) {
            if (!offset_store_find(stored, name, p, NULL)) {
                watched.mark = mark_count(watch);
                watched.place = (struct describe_ages_request_offset){name, p, -1, true};
                watched.leader = node_call_leader(watch->shard, topic, p);
                add_mark(watch, (struct mark){0});
                buffer_append(&watch->offsets, &watched, sizeof watched);
            }
        }
    }
}

/* Without a whole subscription, a group's latest commits tell which topics it reads. */
static void add_group(void *context, struct view id, bool is_running)
{
    struct group_watch *watch = context;
    const struct group_activity activity =
        coordinator_group_activity(watch->coordinator, id, clock_wall_ms());
    if (!is_running || (activity.members == 0 && !activity.restarts && !activity.has_died) ||
        mark_count(watch) >= MAX_ITEMS) {
        return;
    }
    check_rebalances(watch, id, &activity);
    size_t members;
    const struct stored_group *stored = coordinator_stored_group(watch->coordinator, id, &members);
    const struct stored_topic *topics = stored != NULL ? stored->topics : NULL;
    const struct watched_offset watched = {
        .group = arena_copy(&watch->arena, id),
        .readers = arena_require(&watch->arena, members + 1, sizeof *watched.readers),
        .members = members,
        .rebalances = activity.rebalances,
        .has_died = activity.has_died};
    coordinator_group_readers(watch->coordinator, id, watched.readers);
    qsort(watched.readers, members, sizeof *watched.readers, by_value);
    bool is_stable = members > 0 && !activity.is_rebalancing;
    int64_t last_ms = 0;
    for (const struct stored_topic *at = topics; at != NULL && !is_stable; at = at->hh.next) {
        last_ms = max_i64(last_ms, last_commit_ms(at));
    }
    for (const struct stored_topic *at = topics; at != NULL; at = at->hh.next) {
        if (is_stable ? coordinator_is_subscribed(watch->coordinator, id, at->name)
                      : last_commit_ms(at) > last_ms - CURRENT_TOPIC_MS) {
            add_topic(watch, watched, at);
        }
    }
    if (is_stable && activity.restarts) {
        add_uncommitted(watch, watched, stored);
    }
}

/* Excuses members that read on and only commit seldom. Without any commit, it reports those that
 * keep fetching one offset; the finding outlasts the times in which the group is empty. */
static void check_readers(const struct group_watch *watch, const struct watched_offset *watched,
                          const struct describe_ages_response_age *age)
{
    for (int32_t i = 0; i < age->readers_count; i++) {
        const struct describe_ages_response_reader *reader = &age->readers[i];
        if (bsearch(&reader->id, watched->readers, watched->members, sizeof reader->id, by_value) ==
            NULL) {
            continue;
        }
        bool repeats = (uint64_t)reader->repeated_ms <= watch->stuck_ms / 2;
        if (reader->position > watched->place.offset && !repeats &&
            (uint64_t)reader->stopped_ms < watch->stuck_ms / 5 + MIN_INTERVAL_MS) {
            mark_at(watch, watched->mark)->excused_ms = clock_monotonic_ms();
        }
        if (watched->place.offset < 0 && reader->repeated_ms < reader->back_ms &&
            (uint64_t)reader->repeated_ms < 2 * watch->stuck_ms &&
            (uint64_t)reader->back_ms >= watch->stuck_ms) {
            problem_note(PROBLEM_GROUP_STUCK,
                         ABOUT(NULL, watched->group, watched->place.topic, watched->group,
                               .lasted_ms = reader->back_ms,
                               .remedy = "Read the consumer's log. If a record takes longer than "
                                         "max.poll.interval.ms, raise that."),
                         "The consumers of group %.*s keep restarting at offset %" PRId64
                         " of %.*s-%d, and have never committed there.",
                         VIEW_PRINT(watched->group), reader->back_offset,
                         VIEW_PRINT(watched->place.topic), watched->place.partition);
        }
    }
}

/* The lag is compared only after commits, so seldom ones do not make it seem to grow. */
static void check_lag(struct group_watch *watch, const struct watched_offset *watched, int64_t end)
{
    struct lag_sample *then = &mark_at(watch, watched->mark)->sample;
    uint64_t now_ms = clock_monotonic_ms();
    int64_t lag = end - watched->place.offset;
    bool has_reached = watched->place.offset >= then->end_offset;
    if (watched->place.skips_age && end >= 0 &&
        (has_reached || now_ms >= then->time_ms + watch->stuck_ms)) {
        bool grows = !has_reached && lag >= then->lag + PROBLEM_GROUP_BEHIND_LIMIT;
        uint64_t behind_ms = then->behind_ms != 0 ? then->behind_ms : then->time_ms;
        *then = (struct lag_sample){now_ms, end, lag, grows ? behind_ms : 0};
    }
    if (then->behind_ms != 0 && watched->members > 0) {
        problem_find(PROBLEM_GROUP_BEHIND,
                     ABOUT(watch, watched->group, watched->place.topic, watched->group,
                           .lasted_ms = (int64_t)(now_ms - then->behind_ms)),
                     "Group %.*s falls ever further behind: its lag in %.*s-%d has grown to "
                     "%" PRId64 ".",
                     VIEW_PRINT(watched->group), VIEW_PRINT(watched->place.topic),
                     watched->place.partition, then->lag);
    }
}

static void check_offset(struct group_watch *watch, const struct watched_offset *watched,
                         const struct describe_ages_response_age *age)
{
    struct mark *mark = mark_at(watch, watched->mark);
    uint64_t now_ms = clock_monotonic_ms();
    check_readers(watch, watched, age);
    if (watched->place.offset < 0) {
        return;
    }
    check_lag(watch, watched, age->log_end_offset);
    struct coordinator *coordinator = offsets_coordinator_of_group(watch->shard, watched->group);
    if (watched->place.offset < age->log_start_offset && coordinator != NULL) {
        (void)gap_watch_check(watch->shard, coordinator, watched->group, true);
    }
    uint32_t rebalances =
        watched->rebalances - (uint32_t)min_u64(watched->rebalances, mark->rebalances);
    bool restarts = rebalances >= GROUP_RESTART_REBALANCES && !mark->is_held;
    if (watched->members == 0 && !watched->has_died) {
        mark->excused_ms = now_ms;
        /* The next run of a finished job gets the whole time for its first commit. */
        mark->since_ms = rebalances == 0 && mark->since_ms != 0 ? now_ms : mark->since_ms;
    }
    uint64_t lasted_ms = now_ms - max_u64(mark->since_ms, restarts ? 0 : mark->excused_ms);
    if (mark->since_ms == 0 || lasted_ms < watch->stuck_ms) {
        return;
    }
    struct problem_about about = {watch, watched->group, .topic = watched->place.topic,
                                  .group = watched->group, .lasted_ms = (int64_t)lasted_ms};
    const struct view place =
        arena_format(&watch->arena, "offset %" PRId64 " of %.*s-%d", watched->place.offset,
                     VIEW_PRINT(watched->place.topic), watched->place.partition);
    if (mark->is_held) {
        about.number = mark->holder_id;
        problem_find(PROBLEM_TRANSACTION_OPEN, about,
                     "Group %.*s is held at %.*s by an open transaction of producer %" PRId64 ".",
                     VIEW_PRINT(watched->group), VIEW_PRINT(place), mark->holder_id);
        return;
    }
    if (watched->has_died && !restarts) {
        about.remedy = "Start it again, and read its log for the cause of its end.";
        problem_find(
            PROBLEM_GROUP_STUCK, about,
            "The Kafka Streams application %.*s has no members, though records wait at %.*s.",
            VIEW_PRINT(watched->group), VIEW_PRINT(place));
    } else if (restarts) {
        problem_find(PROBLEM_GROUP_STUCK, about,
                     "The consumers of group %.*s keep restarting at %.*s: %" PRIu32
                     " rebalances without progress.",
                     VIEW_PRINT(watched->group), VIEW_PRINT(place), rebalances);
    } else {
        problem_find(PROBLEM_GROUP_STUCK, about,
                     "Group %.*s is stuck at %.*s, though records wait there.",
                     VIEW_PRINT(watched->group), VIEW_PRINT(place));
    }
}

static void end_pass(struct group_watch *watch)
{
    problems_end_pass(watch);
    sort_items(watch->marks.data, mark_count(watch), sizeof(struct mark), by_key);
    buffer_free(&watch->last_marks);
    watch->last_marks = watch->marks;
    watch->marks = (struct buffer){0};
    buffer_free(&watch->offsets);
    arena_free(&watch->arena);
    watch->next_ms = clock_monotonic_ms() +
                     min_u64(max_u64(watch->stuck_ms / 20, MIN_INTERVAL_MS), MAX_INTERVAL_MS);
}

/* An unknown age, as during an election, changes nothing. */
static void responded(struct node_call *call, const void *message)
{
    struct group_watch *watch = container_of(call, struct group_watch, call);
    const struct describe_ages_response *response = message;
    const struct watched_offset *sent =
        (const struct watched_offset *)(void *)watch->offsets.data + watch->next_offset;
    bool is_known = response != NULL && response->ages_count == watch->sent_count;
    for (int32_t i = 0; i < watch->sent_count; i++) {
        struct mark *mark = mark_at(watch, sent[i].mark);
        const struct describe_ages_response_age *age =
            is_known ? &response->ages[i] : &describe_ages_response_age_default;
        if (age->age_ms >= 0 && !sent[i].place.skips_age) {
            if (age->age_ms == 0 || mark->since_ms == 0 || age->is_held != mark->is_held) {
                mark->since_ms = age->age_ms > 0 ? clock_monotonic_ms() : 0;
                mark->rebalances = sent[i].rebalances;
            }
            mark->is_held = age->is_held;
            mark->holder_id = age->holder_id;
        }
        check_offset(watch, &sent[i], age);
    }
    watch->next_offset += (size_t)watch->sent_count;
    if (!atomic_load(&watch->shard->broker->stopping)) {
        shard_background(watch->shard, &watch->step);
    }
}

static void ask_next_leader(struct group_watch *watch)
{
    struct watched_offset *all = (void *)watch->offsets.data;
    size_t count = watch->offsets.length / sizeof *all;
    struct describe_ages_request_offset places[AGES_MAX_OFFSETS];
    if (watch->next_offset == count) {
        end_pass(watch);
        return;
    }
    if (watch->next_offset == 0) {
        qsort(all, count, sizeof *all, by_leader);
    }
    const struct watched_offset *first = &all[watch->next_offset];
    watch->sent_count = 0;
    for (const struct watched_offset *at = first;
         at < all + count && at->leader == first->leader && watch->sent_count < AGES_MAX_OFFSETS;
         at++) {
        places[watch->sent_count++] = at->place;
    }
    watch->call =
        (struct node_call){first->leader, API_DESCRIBE_AGES, 0, CALL_TIMEOUT_MS, responded};
    node_call(watch->shard, &watch->call,
              &(struct describe_ages_request){places, watch->sent_count, .include_readers = true});
}

static void step(struct shard_task *task)
{
    struct group_watch *watch = container_of(task, struct group_watch, step);
    if (atomic_load(&watch->shard->broker->stopping)) {
        return;
    }
    const struct topic_image *topic =
        metadata_topic(watch->shard->metadata, view_text(TOPIC_CONSUMER_OFFSETS));
    size_t before = mark_count(watch);
    while (topic != NULL && watch->next_coordinator < topic->partition_count) {
        int32_t number = watch->next_coordinator++;
        watch->coordinator =
            offsets_group_coordinator(watch->shard, topic_image_group(topic, number)->id, number);
        if (watch->coordinator != NULL) {
            coordinator_pick_groups(watch->coordinator, 0, clock_wall_ms(), add_group, watch);
        }
        if (mark_count(watch) >= before + AGES_MAX_OFFSETS) {
            shard_background(watch->shard, task);
            return;
        }
    }
    ask_next_leader(watch);
}

void group_watch_tick(struct shard *shard, uint64_t now_ms)
{
    const struct broker *broker = shard->broker;
    struct group_watch *watch = shard->group_watch;
    if ((watch != NULL && now_ms < watch->next_ms) || broker->diagnostics == NULL ||
        !atomic_load(&broker->serving) ||
        metadata_topic(shard->metadata, view_text(TOPIC_CONSUMER_OFFSETS)) == NULL) {
        return;
    }
    if (watch == NULL) {
        watch = shard->group_watch = memory_new_zero(1, sizeof *watch);
        watch->shard = shard;
        watch->step.run = step;
        watch->stuck_ms = (uint64_t)config_int(broker->config, CONFIG_OTTLA_FINDINGS_STUCK_MS);
    }
    watch->next_ms = UINT64_MAX;
    watch->next_coordinator = 0;
    watch->next_offset = 0;
    arena_init(&watch->arena, SIZE_MAX / 2);
    step(&watch->step);
}

void group_watch_close(struct shard *shard)
{
    struct group_watch *watch = shard->group_watch;
    if (watch != NULL) {
        buffer_free(&watch->last_marks);
        buffer_free(&watch->marks);
        buffer_free(&watch->offsets);
        arena_free(&watch->arena);
        free(watch);
    }
}
