/* The consumer's loop: metadata, group membership, positions, then fetching. */
#include "client/records/consumer.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "client/records/membership.h"
#include "client/util/pattern.h"
#include "io/clock.h"

enum {
    /* A short deadline of the caller does not cut off a request that the broker does not hold. */
    MIN_CALL_MS = 1000,
    CLOSE_TIMEOUT_MS = 10000,
    MISSING_TOPIC_REFRESH_MS = 250,
};

struct consumer {
    struct client *client;
    struct consumer_settings settings;
    struct subscription subscription;
    struct fetcher fetcher;
    struct membership membership; /* with a group */
    struct arena metadata_arena;
    struct topic_infos topics; /* as last fetched */
    struct strings subscribed; /* the names among them that the subscription covers */
    bool has_metadata;
    bool has_assignment;
    bool lacks_topic;
    bool only_fetches; /* during consumer_fetch */
    uint64_t metadata_ms;
    uint64_t heartbeat_due;
    uint64_t commit_due;
    uint64_t rebalance_ms;
};

struct consumer *consumer_new(struct client *client, const struct consumer_settings *settings,
                              const struct subscription *subscription)
{
    assert(subscription->partition < 0 || settings->group_id == NULL);
    struct consumer *consumer = memory_new(sizeof *consumer);
    *consumer = (struct consumer){client, *settings};
    array_arena_init(&consumer->metadata_arena);
    fetcher_init(&consumer->fetcher, client, &consumer->settings);
    if (settings->group_id != NULL) {
        membership_init(&consumer->membership, client, &consumer->settings);
    }
    consumer_subscribe(consumer, subscription);
    return consumer;
}

void consumer_subscribe(struct consumer *consumer, const struct subscription *subscription)
{
    struct membership *membership = &consumer->membership;
    bool is_manual = subscription->manual != NULL;
    assert(!is_manual || membership->generation < 0);
    membership->needs_join |= is_manual || membership->is_manual;
    membership->is_manual = is_manual;
    consumer->subscription = *subscription;
    consumer->has_metadata = false;
    /* A group's leader asks for a pattern's matches by name, which would revive a deleted one. */
    client_settings(consumer->client)->auto_creates_topics =
        consumer->settings.auto_creates_topics && subscription->pattern == NULL;
}

static bool has_group(const struct consumer *consumer)
{
    return consumer->settings.group_id != NULL;
}

static void take_leaders(struct consumer *consumer)
{
    EACH(assigned, consumer->fetcher.assignment) {
        const struct topic_info *topic = ARRAY_FIND(consumer->topics, assigned->topic);
        const struct partition_info *partition =
            topic != NULL ? client_find_partition(topic, assigned->partition) : NULL;
        assigned->leader = partition != NULL ? partition->leader : -1;
    }
}

static void install(struct consumer *consumer, struct assignment assignment)
{
    EACH(assigned, assignment) {
        if (assigned->reset_timestamp == 0) {
            assigned->reset_timestamp = consumer->settings.reset_timestamp;
        }
        const struct assignment *limits = consumer->subscription.limits;
        const struct assigned *limit =
            limits != NULL
                ? assignment_find(limits, view_text(assigned->topic), assigned->partition)
                : NULL;
        assigned->has_limit = limit != NULL;
        assigned->limit = limit != NULL ? limit->end : 0;
        assigned->end = consumer->subscription.stops_at_end ? assigned->end : INT64_MAX;
    }
    fetcher_assign(&consumer->fetcher, assignment);
    take_leaders(consumer);
}

static void add_own_partition(const struct consumer *consumer, const char *topic, int32_t index,
                              struct assignment *next)
{
    const struct assigned *old =
        assignment_find(&consumer->fetcher.assignment, view_text(topic), index);
    if (old == NULL && consumer->subscription.ranges != NULL) {
        old = assignment_find(consumer->subscription.ranges, view_text(topic), index);
        if (old == NULL) {
            return;
        }
    }
    struct assigned *added = assignment_add(next, view_text(topic), index);
    if (old != NULL) {
        topic = added->topic;
        *added = *old;
        added->topic = topic;
    } else if (consumer->subscription.start_of != NULL) {
        added->position =
            consumer->subscription.start_of(consumer->subscription.context, topic, index);
    } else if (consumer->subscription.offset >= 0) {
        added->position = consumer->subscription.offset;
    } else if (consumer->has_assignment && consumer->settings.reset_timestamp == RESET_LATEST) {
        added->reset_timestamp = RESET_EARLIEST; /* all its records are newer than the consumer */
    }
}

/* Without a group the consumer reads every partition, and keeps those that have disappeared. */
static void assign_all(struct consumer *consumer)
{
    const struct assignment *current = &consumer->fetcher.assignment;
    int32_t only = consumer->subscription.partition;
    struct assignment next;
    assignment_init(&next);
    EACH(name, consumer->subscribed) {
        const struct topic_info *topic = ARRAY_FIND(consumer->topics, *name);
        for (int32_t i = 0; topic != NULL && i < topic->partitions.count; i++) {
            int32_t index = topic->partitions.items[i].index;
            if ((only < 0 || index == only) &&
                assignment_find(current, view_text(*name), index) == NULL) {
                add_own_partition(consumer, *name, index, &next);
            }
        }
    }
    if (next.count > 0) {
        EACH(old, *current) {
            add_own_partition(consumer, old->topic, old->partition, &next);
        }
        assignment_sort(&next);
        install(consumer, next);
    } else {
        arena_free(&next.arena);
    }
    consumer->has_assignment = true;
}

static bool check_named_topic(struct consumer *consumer, const struct topic_info *topic)
{
    int32_t partition = consumer->subscription.partition;
    int code = topic->error_code;
    bool is_missing = code != KAFKA_NONE;
    bool is_unknown = code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    if (is_missing && !kafka_error_is_retriable(code)) {
        return failure_set(client_last_failure(consumer->client), code, "%s: %s", topic->name,
                           failure_default_message(code));
    }
    if (!is_missing && partition >= topic->partitions.count) {
        return failure_set(client_last_failure(consumer->client), FAILURE_ARGUMENT,
                           "Topic %s has no partition %d: its partitions are 0 to %d.", topic->name,
                           partition, topic->partitions.count - 1);
    }
    if (is_unknown && !consumer->has_metadata && client_settings(consumer->client)->proxy == NULL) {
        fprintf(stderr, "WARN Topic %s does not exist yet. Waiting for it.\n", topic->name);
    }
    consumer->lacks_topic |= is_missing;
    return true;
}

static bool select_topics(struct consumer *consumer, struct arena *arena, struct topic_infos topics,
                          struct strings *subscribed)
{
    const char *pattern = consumer->subscription.pattern;
    struct strings names = {0};
    consumer->lacks_topic = false;
    EACH(topic, topics) {
        if (pattern == NULL && !check_named_topic(consumer, topic)) {
            return false;
        }
        if (pattern == NULL || !topic->is_internal ||
            !consumer->settings.excludes_internal_topics) {
            strings_add(arena, &names, topic->name);
        }
    }
    *subscribed = names;
    const char *error =
        pattern != NULL
            ? pattern_select_java(arena, pattern, PATTERN_SUBSCRIPTION_STEPS, names, subscribed)
            : NULL;
    return error == NULL ||
           failure_set(client_last_failure(consumer->client), FAILURE_ARGUMENT, "%s", error);
}

static bool is_same(struct strings a, struct strings b)
{
    bool is_equal = a.count == b.count;
    for (int32_t i = 0; is_equal && i < a.count; i++) {
        is_equal = strcmp(a.items[i], b.items[i]) == 0;
    }
    return is_equal;
}

/* A pattern fetches all topics, so only the leaders of those that it matches are kept. */
static void keep_topics(struct consumer *consumer, struct topic_infos topics, struct strings names)
{
    struct arena *arena = &consumer->metadata_arena;
    arena_free(arena);
    consumer->topics = (struct topic_infos){0};
    consumer->subscribed = (struct strings){0};
    EACH(name, names) {
        const struct topic_info *topic = ARRAY_FIND(topics, *name);
        struct topic_info *kept = ARRAY_PUSH(arena, consumer->topics);
        kept->name = text_of(arena, view_text(*name));
        kept->partitions.items = ARRAY_NEW(arena, topic->partitions.count, struct partition_info);
        EACH(partition, topic->partitions) {
            kept->partitions.items[kept->partitions.count++] =
                (struct partition_info){partition->index, partition->leader};
        }
        strings_add(arena, &consumer->subscribed, kept->name);
    }
}

static bool refresh_metadata(struct consumer *consumer, uint64_t deadline)
{
    const struct subscription *subscription = &consumer->subscription;
    struct arena arena;
    struct topic_infos topics;
    struct strings subscribed;
    array_arena_init(&arena);
    if (!client_fetch_topics_once(consumer->client,
                                  subscription->pattern != NULL ? NULL : &subscription->topics,
                                  deadline, &arena, &topics) ||
        !select_topics(consumer, &arena, topics, &subscribed)) {
        arena_free(&arena);
        return false;
    }
    consumer->membership.needs_join |=
        has_group(consumer) && !is_same(subscribed, consumer->subscribed);
    keep_topics(consumer, topics, subscribed);
    arena_free(&arena);
    consumer->has_metadata = true;
    consumer->metadata_ms = clock_monotonic_ms();
    consumer->fetcher.is_metadata_stale = false;
    take_leaders(consumer);
    if (has_group(consumer)) {
        return membership_check_topics(&consumer->membership, deadline);
    }
    assign_all(consumer);
    return true;
}

static uint64_t metadata_due(const struct consumer *consumer)
{
    int32_t backoff_ms = client_settings(consumer->client)->backoff_ms;
    int32_t age_ms =
        consumer->lacks_topic ? MISSING_TOPIC_REFRESH_MS : consumer->settings.metadata_max_age_ms;
    if (consumer->fetcher.is_metadata_stale || age_ms < backoff_ms) {
        age_ms = backoff_ms;
    }
    return consumer->has_metadata ? consumer->metadata_ms + (uint64_t)age_ms : 0;
}

/* In the consumer protocol, partitions that stay assigned also keep their positions. */
static void keep_positions(const struct assignment *current, struct assignment *next)
{
    EACH(assigned, *next) {
        const char *topic = assigned->topic;
        const struct assigned *old =
            assignment_find(current, view_text(topic), assigned->partition);
        if (old != NULL) {
            *assigned = *old;
            assigned->topic = topic;
        }
    }
}

static bool assign_manually(struct consumer *consumer, uint64_t deadline, struct assignment *next)
{
    EACH(wanted, *consumer->subscription.manual) {
        assignment_add(next, view_text(wanted->topic), wanted->partition);
    }
    consumer->membership.needs_join =
        !membership_fetch_offsets(&consumer->membership, next, deadline);
    return !consumer->membership.needs_join;
}

/* Offsets that cannot be committed must not block the consumer: those of a deleted topic, and those
 * of a manual assignment while the group has members. */
static bool commit(struct consumer *consumer, uint64_t deadline)
{
    return membership_commit(&consumer->membership, &consumer->fetcher.assignment, deadline) ||
           client_failure(consumer->client).code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION ||
           (consumer->membership.is_manual && membership_is_rebalancing(&consumer->membership));
}

/* Offsets that cannot be committed before a rebalance are read again by the next owner. */
static bool rebalance(struct consumer *consumer, uint64_t deadline)
{
    struct assignment next;
    uint64_t started = clock_monotonic_ms();
    if (consumer->settings.commits && !commit(consumer, deadline) &&
        !membership_is_rebalancing(&consumer->membership)) {
        return false;
    }
    assignment_init(&next);
    bool is_classic = !consumer->settings.uses_consumer_protocol;
    bool is_manual = consumer->membership.is_manual;
    if (!is_manual && (is_classic || consumer->membership.generation < 0)) {
        install(consumer, next);
    }
    bool is_joined =
        is_manual ? assign_manually(consumer, deadline, &next)
                  : membership_join(&consumer->membership, consumer->subscribed, deadline, &next);
    /* The consumer protocol starts with no partitions while their owners still have them. */
    consumer->has_assignment = is_joined && (is_classic || next.count > 0);
    consumer->rebalance_ms += clock_monotonic_ms() - started;
    if (!is_joined) {
        arena_free(&next.arena);
        return false;
    }
    keep_positions(&consumer->fetcher.assignment, &next);
    install(consumer, next);
    return true;
}

static bool is_stalled(const struct consumer *consumer)
{
    return consumer->only_fetches && consumer->membership.needs_join;
}

static bool serve_group(struct consumer *consumer, uint64_t deadline)
{
    const struct consumer_settings *settings = &consumer->settings;
    if (is_stalled(consumer)) {
        return true;
    }
    if (consumer->membership.needs_join && !rebalance(consumer, deadline)) {
        return false;
    }
    uint64_t now = clock_monotonic_ms();
    if (now >= consumer->heartbeat_due || consumer->membership.must_report) {
        if (!consumer->membership.is_manual &&
            !membership_heartbeat(&consumer->membership, deadline)) {
            return false;
        }
        consumer->heartbeat_due = now + (uint64_t)consumer->membership.heartbeat_interval_ms;
    }
    if (settings->commits && !consumer->only_fetches && now >= consumer->commit_due) {
        consumer->commit_due = now + (uint64_t)settings->commit_interval_ms;
        return commit(consumer, deadline);
    }
    return true;
}

static bool prepare(struct consumer *consumer, uint64_t deadline)
{
    uint64_t now = clock_monotonic_ms();
    uint64_t call_deadline = deadline > now + MIN_CALL_MS ? deadline : now + MIN_CALL_MS;
    return (now < metadata_due(consumer) || refresh_metadata(consumer, call_deadline)) &&
           (!has_group(consumer) || serve_group(consumer, call_deadline)) &&
           fetcher_find_offsets(&consumer->fetcher, call_deadline);
}

static bool step(struct consumer *consumer, uint64_t deadline)
{
    if (!prepare(consumer, deadline)) {
        return false;
    }
    uint64_t due = metadata_due(consumer);
    due = has_group(consumer) && consumer->heartbeat_due < due ? consumer->heartbeat_due : due;
    return consumer_is_at_end(consumer) ||
           (has_group(consumer) && consumer->membership.needs_join) ||
           fetcher_step(&consumer->fetcher, due < deadline ? due : deadline);
}

static bool back_off(struct consumer *consumer, uint64_t deadline)
{
    struct pollfd interrupt;
    const struct client_config *config = client_settings(consumer->client);
    uint64_t until = clock_monotonic_ms() + (uint64_t)config->backoff_ms;
    struct last_failure *failure = client_last_failure(consumer->client);
    client_socket_poll(&interrupt, 0, until < deadline ? until : deadline, config->interrupt_fd,
                       failure);
    return failure->code != FAILURE_INTERRUPTED;
}

/* After a failed attempt: whether another may follow. */
static bool recover(struct consumer *consumer, uint64_t deadline)
{
    return (has_group(consumer) && membership_is_rebalancing(&consumer->membership)) ||
           (pipeline_tolerates(&consumer->fetcher.pipeline) && back_off(consumer, deadline));
}

bool consumer_poll(struct consumer *consumer, uint64_t deadline)
{
    do {
        if (!step(consumer, deadline) && !recover(consumer, deadline)) {
            return false;
        }
    } while (!consumer->fetcher.has_response && !consumer_is_at_end(consumer) &&
             !is_stalled(consumer) && clock_monotonic_ms() < deadline);
    return true;
}

bool consumer_maintain(struct consumer *consumer, uint64_t deadline)
{
    do {
        bool is_done = prepare(consumer, deadline);
        if (is_done && !consumer->membership.needs_join) {
            return true;
        }
        if (!is_done && !recover(consumer, deadline)) {
            return false;
        }
    } while (clock_monotonic_ms() < deadline);
    return client_check(consumer->client, KAFKA_REQUEST_TIMED_OUT,
                        VIEW_LITERAL("The group is rebalancing, or a broker is unavailable."));
}

bool consumer_fetch(struct consumer *consumer, uint64_t deadline)
{
    consumer->only_fetches = true;
    bool is_done = consumer_poll(consumer, deadline);
    consumer->only_fetches = false;
    return is_done;
}

void consumer_keep_alive(struct consumer *consumer, uint64_t deadline)
{
    struct membership *membership = &consumer->membership;
    uint64_t now = clock_monotonic_ms();
    if (membership->generation >= 0 && now >= consumer->heartbeat_due &&
        membership_heartbeat(membership, deadline)) {
        consumer->heartbeat_due = now + (uint64_t)membership->heartbeat_interval_ms;
    }
}

struct strings consumer_topics(const struct consumer *consumer)
{
    return consumer->subscribed;
}

struct fetcher *consumer_fetcher(struct consumer *consumer)
{
    return &consumer->fetcher;
}

struct membership *consumer_membership(struct consumer *consumer)
{
    return &consumer->membership;
}

struct consumer_settings *consumer_settings_of(struct consumer *consumer)
{
    return &consumer->settings;
}

size_t consumer_memory_bytes(const struct consumer *consumer)
{
    return sizeof *consumer + consumer->metadata_arena.used_bytes +
           consumer->membership.arena.used_bytes + consumer->fetcher.assignment.arena.used_bytes +
           (size_t)consumer->fetcher.pipeline.node_count * sizeof(struct pipeline_node);
}

enum status consumer_next(struct consumer *consumer, struct consumed *consumed)
{
    return fetcher_next(&consumer->fetcher, consumed);
}

bool consumer_is_at_end(const struct consumer *consumer)
{
    bool is_at_end =
        consumer->subscription.stops_at_end && consumer->has_assignment && !consumer->lacks_topic;
    for (int32_t i = 0; is_at_end && i < consumer->fetcher.assignment.count; i++) {
        const struct assigned *assigned = &consumer->fetcher.assignment.items[i];
        is_at_end = assigned->end >= 0 && assigned->position >= assigned->end;
    }
    return is_at_end;
}

uint64_t consumer_rebalance_ms(const struct consumer *consumer)
{
    return consumer->rebalance_ms;
}

bool consumer_close(struct consumer *consumer, bool commits)
{
    struct retry retry = {clock_monotonic_ms() + CLOSE_TIMEOUT_MS,
                          client_settings(consumer->client)->backoff_ms};
    uint64_t end_ms = client_settings(consumer->client)->end_ms;
    retry.deadline = end_ms != 0 && end_ms < retry.deadline ? end_ms : retry.deadline;
    bool is_committed = !commits || !consumer->settings.commits;
    while (!is_committed) {
        is_committed = commit(consumer, retry.deadline);
        if (!is_committed && !client_backoff(consumer->client, &retry)) {
            break;
        }
    }
    struct last_failure failure = *client_last_failure(consumer->client);
    if (has_group(consumer)) {
        membership_close(&consumer->membership, clock_monotonic_ms() + MIN_CALL_MS);
    }
    fetcher_free(&consumer->fetcher);
    *client_last_failure(consumer->client) = failure;
    arena_free(&consumer->metadata_arena);
    free(consumer);
    return is_committed;
}
