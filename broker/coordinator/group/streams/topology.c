/* Validates a topology and derives its partition counts, by the rules of KIP-1071: a repartition
 * topic is as wide as the widest input of its writer unless it is co-partitioned, fixed or exists,
 * and a changelog has one partition for each task. */
#include "broker/coordinator/group/streams/topology.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/config/topic_name.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/modern/subscriptions.h"

#define COPARTITION_GROUP streams_group_topology_value_copartition_group

enum { SUBTOPOLOGIES_MAX = 1000, TOPIC_REFERENCES_MAX = 10000, TASKS_MAX = 100000 };
enum { NAMES_SHOWN = 3 };

static int compare_subtopologies(const void *a, const void *b)
{
    return view_compare(((const struct SUBTOPOLOGY *)a)->subtopology_id,
                        ((const struct SUBTOPOLOGY *)b)->subtopology_id);
}

static int compare_internal(const void *a, const void *b)
{
    return view_compare(((const struct internal_topic *)a)->info->name,
                        ((const struct internal_topic *)b)->info->name);
}

void topology_sort(struct streams_group_topology_value *value)
{
    if (value->subtopologies_count > 1) {
        qsort(value->subtopologies, (size_t)value->subtopologies_count, sizeof(struct SUBTOPOLOGY),
              compare_subtopologies);
    }
}

static void list_internal(struct topology *topology)
{
    const struct streams_group_topology_value *value = &topology->value;
    int64_t total = 0;
    for (int32_t s = 0; s < value->subtopologies_count; s++) {
        total += value->subtopologies[s].repartition_source_topics_count;
        total += value->subtopologies[s].state_changelog_topics_count;
    }
    struct internal_topic *list =
        arena_take_unbounded(&topology->record.arena, total, sizeof *list);
    int32_t count = 0;
    for (int32_t s = 0; s < value->subtopologies_count; s++) {
        const struct SUBTOPOLOGY *at = &value->subtopologies[s];
        for (int32_t i = 0; i < at->repartition_source_topics_count; i++) {
            list[count++] = (struct internal_topic){&at->repartition_source_topics[i], true};
        }
        for (int32_t i = 0; i < at->state_changelog_topics_count; i++) {
            list[count++] = (struct internal_topic){&at->state_changelog_topics[i], false};
        }
    }
    assert(count == total);
    qsort(list, (size_t)count, sizeof *list, compare_internal);
    topology->internal = list;
    topology->internal_count = 0;
    for (int32_t i = 0; i < count; i++) {
        if (i == 0 || compare_internal(&list[i - 1], &list[i]) != 0) {
            list[topology->internal_count++] = list[i];
        } else if (list[i].is_repartition) {
            list[topology->internal_count - 1] = list[i];
        }
    }
}

void topology_take(struct topology *topology, struct view record)
{
    kept_value_set(&topology->record, record);
    record_value_decode(&streams_group_topology_value_type, topology->record.bytes,
                        &topology->record.arena, &topology->value);
    topology_sort(&topology->value);
    list_internal(topology);
    topology->task_counts = arena_take_unbounded(
        &topology->record.arena, topology->value.subtopologies_count, sizeof(int32_t));
    kept_value_decoded(&topology->record);
    topology->is_configured = false;
}

int32_t topology_find(const struct topology *topology, struct view subtopology_id)
{
    const struct SUBTOPOLOGY key = {.subtopology_id = subtopology_id};
    const struct streams_group_topology_value *value = &topology->value;
    const struct SUBTOPOLOGY *found =
        value->subtopologies_count > 0
            ? bsearch(&key, value->subtopologies, (size_t)value->subtopologies_count, sizeof key,
                      compare_subtopologies)
            : NULL;
    return found != NULL ? (int32_t)(found - value->subtopologies) : -1;
}

struct internal_topic *topology_internal(const struct topology *topology, struct view name)
{
    const struct TOPIC_INFO info = {.name = name};
    const struct internal_topic key = {&info};
    return topology->internal_count > 0
               ? bsearch(&key, topology->internal, (size_t)topology->internal_count, sizeof key,
                         compare_internal)
               : NULL;
}

int32_t topology_input_count(const struct SUBTOPOLOGY *subtopology)
{
    return subtopology->source_topics_count + subtopology->repartition_source_topics_count;
}

struct view topology_input(const struct SUBTOPOLOGY *subtopology, int32_t index)
{
    int32_t repartition = index - subtopology->source_topics_count;
    assert(index >= 0 && repartition < subtopology->repartition_source_topics_count);
    return repartition < 0 ? subtopology->source_topics[index]
                           : subtopology->repartition_source_topics[repartition].name;
}

static bool each_topic(const struct topology *topology,
                       bool (*visit)(void *context, struct view name), void *context)
{
    bool goes_on = true;
    for (int32_t s = 0; s < topology->value.subtopologies_count && goes_on; s++) {
        const struct SUBTOPOLOGY *at = &topology->value.subtopologies[s];
        for (int32_t i = 0; i < topology_input_count(at) && goes_on; i++) {
            goes_on = visit(context, topology_input(at, i));
        }
        for (int32_t i = 0; i < at->repartition_sink_topics_count && goes_on; i++) {
            goes_on = visit(context, at->repartition_sink_topics[i]);
        }
        for (int32_t i = 0; i < at->state_changelog_topics_count && goes_on; i++) {
            goes_on = visit(context, at->state_changelog_topics[i].name);
        }
    }
    return goes_on;
}

static bool may_describe(void *context, struct view name)
{
    struct coordinator_topic topic;
    return modern_find_allowed(context, name, (struct uuid){{0}}, &topic) !=
           KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

bool topology_is_visible(const struct topology *topology, struct modern_call *call)
{
    return each_topic(topology, may_describe, call);
}

/* One derivation. Without metadata, every source topic has one partition. */
struct deriver {
    struct topology *topology;
    const struct modern_groups *all;
};

static int32_t partitions_of(const struct deriver *deriver, struct view name)
{
    const struct internal_topic *internal = topology_internal(deriver->topology, name);
    struct coordinator_topic topic = {.partition_count = 1};
    if (internal != NULL && internal->is_repartition) {
        return internal->partition_count;
    }
    return deriver->all == NULL || modern_topic(deriver->all, name, &topic) ? topic.partition_count
                                                                            : 0;
}

/* 0 if no input's count is known, or with `needs_all` if one is not. */
static int32_t widest_input(const struct deriver *deriver, const struct SUBTOPOLOGY *subtopology,
                            bool needs_all)
{
    int32_t widest = 0;
    for (int32_t i = 0; i < topology_input_count(subtopology); i++) {
        int32_t count = partitions_of(deriver, topology_input(subtopology, i));
        if (count == 0 && needs_all) {
            return 0;
        }
        widest = count > widest ? count : widest;
    }
    return widest;
}

static int compare_places(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

/* Kafka sizes a topic by those inputs of its writer that it knows by then, and takes the writers in
 * the order of a java.util.HashMap. With the same counts, an application can go back to Kafka. The
 * low half of each place is the index of a subtopology. */
static void order_as_kafka(const struct streams_group_topology_value *value, int64_t *places)
{
    uint32_t buckets = 16;
    while (buckets / 4 * 3 < (uint32_t)value->subtopologies_count) {
        buckets *= 2;
    }
    for (int32_t s = 0; s < value->subtopologies_count; s++) {
        uint32_t hash = coordinator_text_hash(value->subtopologies[s].subtopology_id);
        places[s] = (int64_t)((hash ^ (hash >> 16)) % buckets) << 32 | s;
    }
    qsort(places, (size_t)value->subtopologies_count, sizeof *places, compare_places);
}

static bool size_sinks(const struct deriver *deriver, const int64_t *places)
{
    const struct streams_group_topology_value *value = &deriver->topology->value;
    bool has_progress = false;
    for (int32_t s = 0; s < value->subtopologies_count; s++) {
        const struct SUBTOPOLOGY *at = &value->subtopologies[(int32_t)places[s]];
        int32_t widest = -1;
        for (int32_t i = 0; i < at->repartition_sink_topics_count; i++) {
            struct internal_topic *sink =
                topology_internal(deriver->topology, at->repartition_sink_topics[i]);
            if (sink != NULL && sink->is_repartition && sink->partition_count == 0) {
                widest = widest < 0 ? widest_input(deriver, at, false) : widest;
                sink->partition_count = widest;
                has_progress |= widest > 0;
            }
        }
    }
    return has_progress;
}

/* False if a repartition topic has no writer, or only writers in a cycle of such topics. */
static bool size_repartition_topics(const struct deriver *deriver)
{
    const struct topology *topology = deriver->topology;
    for (int32_t i = 0; i < topology->internal_count; i++) {
        topology->internal[i].partition_count = topology->internal[i].info->partitions;
    }
    struct arena arena;
    arena_init_unbounded(&arena);
    int64_t *places =
        arena_take_unbounded(&arena, topology->value.subtopologies_count, sizeof *places);
    order_as_kafka(&topology->value, places);
    for (bool has_progress = true; has_progress;) {
        has_progress = size_sinks(deriver, places);
    }
    arena_free(&arena);
    bool is_complete = true;
    for (int32_t s = 0; s < topology->value.subtopologies_count; s++) {
        is_complete &= widest_input(deriver, &topology->value.subtopologies[s], true) > 0;
    }
    return is_complete;
}

static bool are_indexes(const int16_t *indexes, int32_t count, int32_t limit)
{
    bool are_valid = true;
    for (int32_t i = 0; i < count; i++) {
        are_valid &= indexes[i] >= 0 && indexes[i] < limit;
    }
    return are_valid;
}

static const char *subtopology_problem(const struct SUBTOPOLOGY *at, int64_t *references)
{
    for (int32_t i = 0; i < at->state_changelog_topics_count; i++) {
        if (at->state_changelog_topics[i].partitions != 0) {
            return "A changelog topic must not have a partition count.";
        }
    }
    for (int32_t i = 0; i < at->repartition_source_topics_count; i++) {
        if (at->repartition_source_topics[i].partitions < 0) {
            return "A repartition topic has a negative partition count.";
        }
    }
    for (int32_t i = 0; i < at->copartition_groups_count; i++) {
        const struct COPARTITION_GROUP *group = &at->copartition_groups[i];
        if (!are_indexes(group->source_topics, group->source_topics_count,
                         at->source_topics_count) ||
            !are_indexes(group->repartition_source_topics, group->repartition_source_topics_count,
                         at->repartition_source_topics_count)) {
            return "A co-partition group refers to a topic that its subtopology lacks.";
        }
        *references += 1 + group->source_topics_count + group->repartition_source_topics_count;
    }
    *references += topology_input_count(at) + at->repartition_sink_topics_count +
                   at->state_changelog_topics_count;
    return topology_input_count(at) == 0 ? "A subtopology has no source topic." : NULL;
}

static bool is_usable_name(void *context, struct view name)
{
    struct view why;
    return topic_name_check(name, context, &why) == STATUS_OK && !topic_is_internal(name);
}

const char *topology_problem(struct topology *topology)
{
    assert(topology->record.bytes.data != NULL);
    const struct streams_group_topology_value *value = &topology->value;
    int64_t references = 0;
    for (int32_t s = 0; s < value->subtopologies_count; s++) {
        const char *problem = subtopology_problem(&value->subtopologies[s], &references);
        if (problem != NULL) {
            return problem;
        }
        if (s > 0 &&
            compare_subtopologies(&value->subtopologies[s - 1], &value->subtopologies[s]) == 0) {
            return "Two subtopologies have the same id.";
        }
    }
    if (value->subtopologies_count > SUBTOPOLOGIES_MAX || references > TOPIC_REFERENCES_MAX) {
        return "The topology has more than 1,000 subtopologies or 10,000 references to topics.";
    }
    if (!each_topic(topology, is_usable_name, &topology->record.arena)) {
        return "The topology names an invalid topic, or one of the broker's internal topics.";
    }
    const struct deriver deriver = {topology};
    return size_repartition_topics(&deriver)
               ? NULL
               : "A repartition topic is not written from any source topic.";
}

static bool set_status(struct topology *topology, enum streams_status status, const char *format,
                       ...) __attribute__((format(printf, 3, 4)));

static bool set_status(struct topology *topology, enum streams_status status, const char *format,
                       ...)
{
    assert(status != STREAMS_READY);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(topology->detail, sizeof topology->detail, format, arguments);
    va_end(arguments);
    topology->status = status;
    return false;
}

/* Topics that are missing. */
struct missing {
    struct view first[NAMES_SHOWN];
    int32_t count;
};

static void add_missing(struct missing *missing, struct view name)
{
    assert(name.length > 0);
    if (missing->count < NAMES_SHOWN) {
        missing->first[missing->count] = name;
    }
    missing->count++;
}

static bool has_none(struct topology *topology, const struct missing *missing,
                     enum streams_status status, const char *kind)
{
    assert(status != STREAMS_READY);
    struct view second = missing->count > 1 ? missing->first[1] : VIEW_EMPTY;
    struct view third = missing->count > 2 ? missing->first[2] : VIEW_EMPTY;
    return missing->count == 0 ||
           set_status(topology, status, "%s topics are missing: %.*s%s%.*s%s%.*s%s.", kind,
                      VIEW_PRINT(missing->first[0]), second.length > 0 ? ", " : "",
                      VIEW_PRINT(second), third.length > 0 ? ", " : "", VIEW_PRINT(third),
                      missing->count > NAMES_SHOWN ? " and others" : "");
}

static bool has_sources(const struct deriver *deriver)
{
    struct topology *topology = deriver->topology;
    struct missing missing = {0};
    for (int32_t s = 0; s < topology->value.subtopologies_count; s++) {
        const struct SUBTOPOLOGY *at = &topology->value.subtopologies[s];
        for (int32_t i = 0; i < at->source_topics_count; i++) {
            struct coordinator_topic topic;
            if (!modern_topic(deriver->all, at->source_topics[i], &topic)) {
                add_missing(&missing, at->source_topics[i]);
            }
        }
    }
    return has_none(topology, &missing, STREAMS_MISSING_SOURCE_TOPICS, "Source");
}

/* The classic protocol may have chosen another count. Any count works unless a rule ties it. */
static void keep_existing_counts(const struct deriver *deriver)
{
    const struct topology *topology = deriver->topology;
    for (int32_t i = 0; i < topology->internal_count; i++) {
        struct internal_topic *at = &topology->internal[i];
        struct coordinator_topic topic;
        if (at->is_repartition && at->info->partitions == 0 &&
            modern_topic(deriver->all, at->info->name, &topic)) {
            at->partition_count = topic.partition_count;
        }
    }
}

/* Source topics and fixed repartition topics decide the count; without them, the widest does. */
static bool copartition(const struct deriver *deriver, const struct SUBTOPOLOGY *at,
                        const struct COPARTITION_GROUP *group)
{
    int32_t fixed = 0;
    int32_t widest = 0;
    struct view fixed_name = VIEW_EMPTY;
    for (int32_t i = 0; i < group->source_topics_count + group->repartition_source_topics_count;
         i++) {
        int32_t r = i - group->source_topics_count;
        const struct TOPIC_INFO *info =
            r >= 0 ? &at->repartition_source_topics[group->repartition_source_topics[r]] : NULL;
        struct view name = r >= 0 ? info->name : at->source_topics[group->source_topics[i]];
        int32_t count = partitions_of(deriver, name);
        widest = count > widest ? count : widest;
        if (r >= 0 && info->partitions == 0) {
            continue;
        }
        if (fixed != 0 && count != fixed) {
            return set_status(deriver->topology, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                              "Topics %.*s and %.*s must be co-partitioned, but have %d and %d "
                              "partitions.",
                              VIEW_PRINT(fixed_name), VIEW_PRINT(name), fixed, count);
        }
        fixed = count;
        fixed_name = name;
    }
    for (int32_t i = 0; i < group->repartition_source_topics_count; i++) {
        struct internal_topic *topic = topology_internal(
            deriver->topology,
            at->repartition_source_topics[group->repartition_source_topics[i]].name);
        assert(topic != NULL);
        topic->partition_count = fixed != 0 ? fixed : widest;
    }
    return true;
}

static bool size_tasks(const struct deriver *deriver)
{
    assert(deriver->all != NULL);
    struct topology *topology = deriver->topology;
    const struct streams_group_topology_value *value = &topology->value;
    int64_t total = 0;
    for (int32_t s = 0; s < value->subtopologies_count; s++) {
        const struct SUBTOPOLOGY *at = &value->subtopologies[s];
        for (int32_t i = 0; i < at->copartition_groups_count; i++) {
            if (!copartition(deriver, at, &at->copartition_groups[i])) {
                return false;
            }
        }
    }
    for (int32_t s = 0; s < value->subtopologies_count; s++) {
        const struct SUBTOPOLOGY *at = &value->subtopologies[s];
        topology->task_counts[s] = widest_input(deriver, at, false);
        total += topology->task_counts[s];
        for (int32_t i = 0; i < at->state_changelog_topics_count; i++) {
            struct internal_topic *changelog =
                topology_internal(topology, at->state_changelog_topics[i].name);
            assert(changelog != NULL);
            if (!changelog->is_repartition) {
                changelog->partition_count = topology->task_counts[s];
            }
        }
    }
    return total <= TASKS_MAX || set_status(topology, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                                            "The topology has more than 100,000 tasks.");
}

static bool has_internal_topics(const struct deriver *deriver)
{
    assert(deriver->all != NULL);
    struct topology *topology = deriver->topology;
    struct missing missing = {0};
    for (int32_t i = 0; i < topology->internal_count; i++) {
        struct internal_topic *at = &topology->internal[i];
        struct coordinator_topic topic = {0};
        if (!modern_topic(deriver->all, at->info->name, &topic)) {
            add_missing(&missing, at->info->name);
        } else if (topic.partition_count != at->partition_count) {
            return set_status(topology, STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
                              "Internal topic %.*s has %d partitions, but needs %d.",
                              VIEW_PRINT(at->info->name), topic.partition_count,
                              at->partition_count);
        }
        at->existing_count = topic.partition_count;
    }
    return has_none(topology, &missing, STREAMS_MISSING_INTERNAL_TOPICS, "Internal");
}

struct hasher {
    const struct modern_groups *all;
    uint64_t hash;
};

static bool add_to_hash(void *context, struct view name)
{
    struct hasher *hasher = context;
    struct coordinator_topic topic;
    if (modern_topic(hasher->all, name, &topic)) {
        hasher->hash += subscriptions_hash((struct view){topic.id.bytes, UUID_BYTES},
                                           (uint64_t)topic.partition_count);
    }
    return true;
}

uint64_t topology_configure(struct topology *topology, const struct modern_groups *all)
{
    struct hasher hasher = {all};
    (void)each_topic(topology, add_to_hash, &hasher);
    if (topology->is_configured && topology->topics_hash == hasher.hash) {
        return hasher.hash;
    }
    const struct deriver deriver = {topology, all};
    topology->is_configured = true;
    topology->topics_hash = hasher.hash;
    if (has_sources(&deriver)) {
        (void)size_repartition_topics(&deriver); /* topology_problem has checked it */
        keep_existing_counts(&deriver);
        if (size_tasks(&deriver) && has_internal_topics(&deriver)) {
            topology->status = STREAMS_READY;
        }
    }
    return hasher.hash;
}
