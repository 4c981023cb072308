/* Counts the references to each topic name and pattern, and resolves them in the metadata. */
#include "broker/coordinator/group/modern/subscriptions.h"

#include <assert.h>
#include <stdlib.h>

#include "broker/coordinator/common/pattern.h"
#include "broker/coordinator/common/state_memory.h"
#include "broker/coordinator/common/texts.h"

/* While topics keep changing, a pattern is matched no more often than this. */
enum { PATTERN_MIN_INTERVAL_MS = 1000 };

static int compare_names(const void *a, const void *b)
{
    return view_compare(*(const struct view *)a, *(const struct view *)b);
}

void names_sort(struct view *names, int32_t *count)
{
    if (*count < 2) {
        return;
    }
    qsort(names, (size_t)*count, sizeof *names, compare_names);
    int32_t kept = 1;
    for (int32_t i = 1; i < *count; i++) {
        if (!view_equal(names[kept - 1], names[i])) {
            names[kept++] = names[i];
        }
    }
    *count = kept;
}

bool names_have(const struct view *names, int32_t count, struct view name)
{
    return count > 0 && bsearch(&name, names, (size_t)count, sizeof name, compare_names) != NULL;
}

static bool names_equal(const struct view *a, int32_t count, const struct view *b, int32_t b_count)
{
    bool is_equal = count == b_count;
    for (int32_t i = 0; i < count && is_equal; i++) {
        is_equal = view_equal(a[i], b[i]);
    }
    return is_equal;
}

bool subscriptions_equal(const struct consumer_group_member_metadata_value *a,
                         const struct consumer_group_member_metadata_value *b)
{
    return view_equal(a->subscribed_topic_regex, b->subscribed_topic_regex) &&
           names_equal(a->subscribed_topic_names, a->subscribed_topic_names_count,
                       b->subscribed_topic_names, b->subscribed_topic_names_count);
}

struct subscribed_name *subscribed_name(const struct modern_group *group, struct view name)
{
    struct subscribed_name *entry;
    HASH_FIND(hh, group->names, name.data, name.length, entry);
    return entry;
}

struct subscribed_pattern *subscribed_pattern(const struct modern_group *group,
                                              struct view expression)
{
    struct subscribed_pattern *entry = NULL;
    if (expression.length > 0) {
        HASH_FIND(hh, group->patterns, expression.data, expression.length, entry);
    }
    return entry;
}

static void add_names(struct modern_group *group, const struct view *names, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        struct subscribed_name *entry = subscribed_name(group, names[i]);
        if (entry == NULL) {
            entry = state_new(1, sizeof *entry);
            entry->name = coordinator_text_copy(names[i]);
            HASH_ADD_KEYPTR(hh, group->names, entry->name.data, entry->name.length, entry);
        }
        entry->references++;
    }
    group->needs_refresh = true;
}

static void drop_names(struct modern_group *group, const struct view *names, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        struct subscribed_name *entry = subscribed_name(group, names[i]);
        assert(entry != NULL && entry->references > 0 && group->names != NULL);
        if (--entry->references == 0) {
            HASH_DEL(group->names, entry);
            coordinator_text_free(&entry->name);
            state_free(entry);
        }
    }
    group->needs_refresh = true;
}

void subscriptions_add(struct modern_group *group,
                       const struct consumer_group_member_metadata_value *member)
{
    assert(member->subscribed_topic_regex.data != NULL);
    struct view expression = member->subscribed_topic_regex;
    add_names(group, member->subscribed_topic_names, member->subscribed_topic_names_count);
    if (expression.length == 0) {
        return;
    }
    struct subscribed_pattern *entry = subscribed_pattern(group, expression);
    if (entry == NULL) {
        entry = state_new(1, sizeof *entry);
        entry->expression = coordinator_text_copy(expression);
        HASH_ADD_KEYPTR(hh, group->patterns, entry->expression.data, expression.length, entry);
    }
    entry->references++;
}

void subscriptions_drop(struct modern_group *group,
                        const struct consumer_group_member_metadata_value *member)
{
    struct subscribed_pattern *entry = subscribed_pattern(group, member->subscribed_topic_regex);
    drop_names(group, member->subscribed_topic_names, member->subscribed_topic_names_count);
    assert((entry == NULL) == (member->subscribed_topic_regex.length == 0));
    if (entry == NULL || --entry->references > 0) {
        return;
    }
    if (!group->is_ending) {
        modern_save(group, consumer_group_regular_expression_key_type.id, entry->expression, NULL,
                    NULL);
    }
    drop_names(group, entry->value.topics, entry->value.topics_count);
    HASH_DEL(group->patterns, entry);
    kept_value_free(&entry->record);
    coordinator_text_free(&entry->expression);
    state_free(entry);
}

/* FNV-1a, with the finalizer of SplitMix64. */
uint64_t subscriptions_hash(struct view bytes, uint64_t number)
{
    uint64_t hash = 0xcbf29ce484222325ULL + number;
    for (size_t i = 0; i < bytes.length; i++) {
        hash = (hash ^ bytes.data[i]) * 0x100000001b3ULL;
    }
    hash = (hash ^ (hash >> 30)) * 0xbf58476d1ce4e5b9ULL;
    hash = (hash ^ (hash >> 27)) * 0x94d049bb133111ebULL;
    return hash ^ (hash >> 31);
}

uint64_t subscriptions_refresh(struct modern_group *group)
{
    assert(group->streams == NULL);
    uint64_t hash = 0;
    for (struct subscribed_name *at = group->names; at != NULL; at = at->hh.next) {
        struct coordinator_topic topic = {0};
        if (modern_topic(group->all, at->name, &topic)) {
            hash += subscriptions_hash((struct view){topic.id.bytes, UUID_BYTES},
                                       (uint64_t)topic.partition_count);
        }
        at->id = topic.id;
        at->partition_count = topic.partition_count;
    }
    return hash;
}

static bool subscribes_to(const struct modern_member *member, struct uuid id)
{
    const struct consumer_group_member_metadata_value *own = &member->metadata;
    const struct subscribed_pattern *pattern =
        subscribed_pattern(member->group, own->subscribed_topic_regex);
    struct coordinator_topic topic;
    return modern_topic_by_id(member->group->all, id, &topic) &&
           (names_have(own->subscribed_topic_names, own->subscribed_topic_names_count,
                       topic.name) ||
            (pattern != NULL &&
             names_have(pattern->value.topics, pattern->value.topics_count, topic.name)));
}

void subscriptions_prune_target(struct modern_member *member)
{
    assert(member->group->streams == NULL);
    struct assignment kept = {0};
    for (size_t i = 0; i < member->target.count; i++) {
        const struct assigned *item = &member->target.items[i];
        if (subscribes_to(member, item->topic)) {
            assigned_add(&kept, item->topic, item->partition, 0);
        }
    }
    modern_set_target(member, &kept);
}

static bool is_current(const struct modern_group *group, const struct subscribed_pattern *entry)
{
    if (entry == NULL || !entry->is_checked) {
        return false;
    }
    int64_t age_ms = modern_now(group) - entry->value.timestamp;
    bool has_same_topics = (uint64_t)entry->value.version == modern_topics_version(group->all);
    return age_ms >= 0 &&
           age_ms < (has_same_topics
                         ? modern_number(group->all, group->id,
                                         CONFIG_GROUP_CONSUMER_REGEX_REFRESH_INTERVAL_MS)
                         : PATTERN_MIN_INTERVAL_MS);
}

/* Appends the names to `found`, as views. False if the pattern is too costly. */
static bool match_all(struct modern_call *call, struct id_pattern *pattern, struct buffer *found)
{
    assert(found->length == 0);
    const struct coordinator_host *host = &call->all->coordinator->host;
    uint32_t cursor = 0;
    for (struct view name = host->modern->next_topic(host->owner, &cursor); name.data != NULL;
         name = host->modern->next_topic(host->owner, &cursor)) {
        enum status status = id_pattern_match(pattern, name);
        if (status == STATUS_LIMIT) {
            return false;
        }
        if (status == STATUS_OK &&
            host->modern->may_describe(host->owner, call->context.token, name)) {
            buffer_append(found, &name, sizeof name);
        }
    }
    return true;
}

bool pattern_match(struct modern_call *call, const struct modern_group *group,
                   struct view expression, struct pattern_match *match)
{
    *match = (struct pattern_match){0};
    if (expression.length == 0 ||
        (group != NULL && is_current(group, subscribed_pattern(group, expression)))) {
        return true;
    }
    struct id_pattern *pattern = id_pattern_new(expression);
    struct buffer found = {0};
    bool is_valid = pattern != NULL;
    match->is_done = is_valid && match_all(call, pattern, &found);
    id_pattern_free(pattern);
    match->topics = modern_copy_texts(call, (const struct view *)(const void *)found.data,
                                      (int32_t)(found.length / sizeof(struct view)), &match->count);
    buffer_free(&found);
    if (!match->is_done || call->is_out_of_space) {
        modern_fail(call, KAFKA_INVALID_REGULAR_EXPRESSION, "The pattern `%.*s` %s.",
                    VIEW_PRINT(expression),
                    is_valid ? "is too costly to match" : "is not in RE2 syntax, or is too large");
        return false;
    }
    names_sort(match->topics, &match->count);
    return true;
}

void pattern_take(struct modern_group *group, struct view expression, struct view record)
{
    assert(group->type == &consumer_group_type);
    struct subscribed_pattern *entry = subscribed_pattern(group, expression);
    if (entry == NULL) {
        return;
    }
    drop_names(group, entry->value.topics, entry->value.topics_count);
    kept_value_set(&entry->record, record);
    record_value_decode(&consumer_group_regular_expression_value_type, entry->record.bytes,
                        &entry->record.arena, &entry->value);
    kept_value_decoded(&entry->record);
    names_sort(entry->value.topics, &entry->value.topics_count);
    add_names(group, entry->value.topics, entry->value.topics_count);
}

bool pattern_update(struct modern_group *group, struct view expression,
                    const struct pattern_match *match)
{
    struct subscribed_pattern *entry = subscribed_pattern(group, expression);
    assert(entry != NULL && match->is_done);
    bool has_changed =
        entry->record.bytes.data == NULL ||
        !names_equal(entry->value.topics, entry->value.topics_count, match->topics, match->count);
    entry->is_checked = true;
    entry->value.version = (int64_t)modern_topics_version(group->all);
    entry->value.timestamp = modern_now(group);
    if (!has_changed) {
        return false;
    }
    struct consumer_group_regular_expression_value value = entry->value;
    struct buffer record = {0};
    value.topics = match->topics;
    value.topics_count = match->count;
    record_value_encode(&record, &consumer_group_regular_expression_value_type, &value);
    modern_save_encoded(group, consumer_group_regular_expression_key_type.id, expression,
                        buffer_view(&record));
    pattern_take(group, expression, buffer_view(&record));
    buffer_free(&record);
    return true;
}
