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
    RECENT_LOSS_MS = 3 * MAX_INTERVAL_MS,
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
    uint32_t last_rebalances; /* of a group, like the next */
    uint64_t rebalanced_ms;
};

struct watched_offset {
    size_t mark; /* its index */
    struct view group;
    struct describe_ages_request_offset place;
    int64_t last_offset; /* in the last pass, or 0 */
    int64_t *readers;    /* of the members, sorted */
    size_t members;
    uint32_t rebalances;
    int32_t leader;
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
        watched.last_offset = mark->offset;
        watched.place.partition = commit->partition;
        watched.place.offset = commit->offset;
        watched.place.skips_age = !is_known || mark->offset != commit->offset;
        if (watched.place.skips_age) {
            *mark = (struct mark){mark->key, .offset = commit->offset};
        }
        watched.leader = node_call_leader(watch->shard, topic, commit->partition);
        buffer_append(&watch->offsets, &watched, sizeof watched);
    }
}

/* An empty group has no subscription, so its latest commits tell which topics it reads. */
static void add_group(void *context, struct view id, bool is_running)
{
    struct group_watch *watch = context;
    const struct group_activity activity =
        coordinator_group_activity(watch->coordinator, id, clock_wall_ms());
    if (!is_running || (activity.members == 0 && !activity.restarts) ||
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
        .rebalances = activity.rebalances};
    coordinator_group_readers(watch->coordinator, id, watched.readers);
    qsort(watched.readers, members, sizeof *watched.readers, by_value);
    int64_t last_ms = 0;
    for (const struct stored_topic *at = topics; at != NULL && members == 0; at = at->hh.next) {
        last_ms = max_i64(last_ms, last_commit_ms(at));
    }
    for (const struct stored_topic *at = topics; at != NULL; at = at->hh.next) {
        if (members > 0 ? coordinator_is_subscribed(watch->coordinator, id, at->name)
                        : last_commit_ms(at) > last_ms - CURRENT_TOPIC_MS) {
            add_topic(watch, watched, at);
        }
    }
}

static void report_loss(const struct watched_offset *watched, int64_t first, int64_t end)
{
    problem_note(
        PROBLEM_RETENTION_UNREAD,
        ABOUT(.subject = watched->group, .topic = watched->place.topic, .group = watched->group),
        "Group %.*s has lost unread records: offsets %" PRId64 " to %" PRId64
        " of %.*s-%d were deleted before it fetched them.",
        VIEW_PRINT(watched->group), first, end - 1, VIEW_PRINT(watched->place.topic),
        watched->place.partition);
}

/* Another group's consumer may have the same id as a member, but its loss lies below this group's
 * offset. Returns how far the members have fetched. */
static int64_t check_readers(const struct group_watch *watch, const struct watched_offset *watched,
                             const struct describe_ages_response_age *age)
{
    int64_t position = watched->place.offset;
    for (int32_t i = 0; i < age->readers_count; i++) {
        const struct describe_ages_response_reader *reader = &age->readers[i];
        if (bsearch(&reader->id, watched->readers, watched->members, sizeof reader->id, by_value) ==
            NULL) {
            continue;
        }
        position = max_i64(position, reader->position);
        if (reader->lost_ms < RECENT_LOSS_MS && reader->lost_offset >= watched->last_offset) {
            report_loss(watched, reader->lost_offset, reader->lost_end);
        }
        if (reader->position > watched->place.offset &&
            (uint64_t)reader->stopped_ms < watch->stuck_ms / 5 + MIN_INTERVAL_MS &&
            (uint64_t)reader->repeated_ms > watch->stuck_ms / 2) {
            mark_at(watch, watched->mark)->excused_ms = clock_monotonic_ms();
        }
    }
    return position;
}

static void check_offset(struct group_watch *watch, const struct watched_offset *watched,
                         const struct describe_ages_response_age *age)
{
    struct mark *mark = mark_at(watch, watched->mark);
    int64_t position = check_readers(watch, watched, age);
    uint64_t now_ms = clock_monotonic_ms();
    uint32_t rebalances =
        watched->rebalances - (uint32_t)min_u64(watched->rebalances, mark->rebalances);
    bool restarts = rebalances >= GROUP_RESTART_REBALANCES && !mark->is_held;
    if (watched->members == 0) {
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
    if (position < age->log_start_offset - 1) {
        report_loss(watched, position, age->log_start_offset);
    }
    if (mark->is_held) {
        about.number = mark->holder_id;
        problem_find(PROBLEM_TRANSACTION_OPEN, about,
                     "Group %.*s is held at %.*s by an open transaction of producer %" PRId64 ".",
                     VIEW_PRINT(watched->group), VIEW_PRINT(place), mark->holder_id);
        return;
    }
    if (restarts) {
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
