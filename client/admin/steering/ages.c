/* DescribeAges, once for each leader and without retries. */
#include "client/admin/steering/ages.h"

#include "client/admin/extensions.h"
#include "messages/steering.h"
#include "protocol/steering.h"

struct question {
    int32_t leader;
    struct describe_ages_request_offset place;
    int32_t index; /* in the ages */
    struct group_ages *ages;
};

struct queue_wait {
    struct question question;
    const struct describe_ages_response_age *age;
    const struct describe_ages_response_wait *record;
};

struct asker {
    struct client *client;
    struct arena *arena;
    struct silent_brokers *silent;
    uint64_t deadline;
    struct view share_group;
    struct {
        struct question *items;
        int32_t count;
    } questions;
};

/* An offset with a lag becomes a question, whose leader is not known yet. */
static void add(struct asker *asker, struct question question, int64_t lag)
{
    question.ages->seconds[question.index] = lag == 0 ? 0 : -1;
    question.ages->holders[question.index] = -1;
    if (lag > 0) {
        *ARRAY_PUSH(asker->arena, asker->questions) = question;
    }
}

static void add_group(struct asker *asker, const struct group_status *status,
                      struct group_ages *ages)
{
    int32_t count = status->lags.count + status->shared.count;
    *ages = (struct group_ages){ARRAY_NEW(asker->arena, count, int64_t),
                                ARRAY_NEW(asker->arena, count, int64_t), -1};
    bool is_known = status->group.failure.code == KAFKA_NONE;
    int32_t index = 0;
    EACH(lag, status->lags) {
        const struct describe_ages_request_offset place = {view_text(lag->key.topic),
                                                           lag->key.partition, lag->committed};
        add(asker, (struct question){-1, place, index++, ages},
            is_known ? admin_partition_lag(lag) : -1);
    }
    EACH(offset, status->shared) {
        const struct describe_ages_request_offset place = {view_text(offset->key.topic),
                                                           offset->key.partition, offset->start};
        add(asker, (struct question){-1, place, index++, ages}, offset->lag);
    }
}

/* The names of the topics are strings. */
static void find_leaders(struct asker *asker)
{
    struct strings names = {0};
    struct topic_infos topics;
    EACH(question, asker->questions) {
        strings_add(asker->arena, &names, (const char *)question->place.topic.data);
    }
    strings_sort_unique(&names);
    if (names.count == 0 ||
        !client_fetch_topics_once(asker->client, &names, asker->deadline, asker->arena, &topics)) {
        return;
    }
    EACH(question, asker->questions) {
        const struct topic_info *topic =
            ARRAY_FIND(topics, (const char *)question->place.topic.data);
        const struct partition_info *partition =
            topic != NULL ? client_find_partition(topic, question->place.partition) : NULL;
        question->leader = partition != NULL ? partition->leader : -1;
    }
}

static void ask(struct asker *asker, const struct question *questions, int32_t count)
{
    struct silent_brokers *silent = asker->silent;
    if (questions->leader < 0 || silent->count == sizeof silent->ids / sizeof *silent->ids ||
        ints_contain((struct ints){silent->ids, silent->count}, questions->leader)) {
        return;
    }
    struct describe_ages_request request = {.share_group = asker->share_group};
    struct describe_ages_response response;
    EACH_OF(question, questions, count) {
        *ADMIN_PUSH(asker->arena, request.offsets) = question->place;
    }
    const struct call call = {
        TO_NODE(questions->leader), {API_DESCRIBE_AGES, &request}, &response, asker->arena};
    if (!admin_call_broker(asker->client, &call, asker->deadline) || response.ages_count != count) {
        silent->ids[silent->count++] = questions->leader;
        return;
    }
    for (int32_t i = 0; i < count; i++) {
        const struct describe_ages_response_age *age = &response.ages[i];
        struct group_ages *ages = questions[i].ages;
        ages->seconds[questions[i].index] = age->age_ms >= 0 ? age->age_ms / 1000 : -1;
        ages->holders[questions[i].index] = age->is_held ? age->holder_id : -1;
        EACH_FIELD(record, age->waits) {
            *ARRAY_PUSH(asker->arena, ages->waits) = (struct queue_wait){questions[i], age, record};
        }
    }
}

static void ask_all(struct asker *asker)
{
    ARRAY_SORT(asker->questions, client_compare_ids);
    const struct question *all = asker->questions.items;
    for (int32_t start = 0, end = 0; start < asker->questions.count; start = end) {
        while (end < asker->questions.count && end - start < AGES_MAX_OFFSETS &&
               all[end].leader == all[start].leader) {
            end++;
        }
        ask(asker, &all[start], end - start);
    }
}

static void find_max(const struct group_status *status, struct group_ages *ages)
{
    int32_t count = status->lags.count + status->shared.count;
    int32_t unknown = count; /* of those that have an offset */
    EACH(lag, status->lags) {
        unknown -= lag->committed < 0;
    }
    EACH(offset, status->shared) {
        unknown -= offset->start < 0;
    }
    EACH_OF(seconds, ages->seconds, count) {
        ages->max_seconds = *seconds > ages->max_seconds ? *seconds : ages->max_seconds;
        unknown -= *seconds >= 0;
    }
    ages->max_seconds = ages->max_seconds == 0 && unknown > 0 ? -1 : ages->max_seconds;
}

struct group_ages *admin_group_ages(struct client *client, struct arena *arena,
                                    const struct group_status *statuses, int32_t count,
                                    struct silent_brokers *silent)
{
    struct group_ages *ages = ARRAY_NEW(arena, count, struct group_ages);
    struct asker asker = {client, arena, silent, client_retry_start(client).deadline};
    asker.share_group =
        count == 1 && statuses->shared.count > 0 ? view_text(statuses->group.id) : VIEW_NULL;
    for (int32_t i = 0; i < count; i++) {
        add_group(&asker, &statuses[i], &ages[i]);
    }
    find_leaders(&asker);
    ask_all(&asker);
    for (int32_t i = 0; i < count; i++) {
        find_max(&statuses[i], &ages[i]);
    }
    return ages;
}

static int compare_waits(const void *left, const void *right)
{
    const struct queue_wait *a = left;
    const struct queue_wait *b = right;
    if (a->record->behind != b->record->behind) {
        return a->record->behind > b->record->behind ? -1 : 1;
    }
    return a->age == b->age ? (int)(a->record - b->record) : a->question.index - b->question.index;
}

void admin_add_waits(struct arena *arena, struct group_ages ages, json_t *description)
{
    enum { MAX_ROWS = 100 };
    if (ages.waits.count == 0) {
        return;
    }
    json_t *rows = json_array();
    ARRAY_SORT(ages.waits, compare_waits);
    EACH_OF(wait, ages.waits.items, ages.waits.count < MAX_ROWS ? ages.waits.count : MAX_ROWS) {
        const struct describe_ages_response_wait *record = wait->record;
        const char *key = text_format(arena, "%s%s", text_printable(arena, record->key),
                                      record->is_key_cut ? "..." : "");
        json_array_append_new(rows, json_pack("{sosisosososisisbsbsb}", "topic",
                                              json_of_text(wait->question.place.topic), "partition",
                                              wait->question.place.partition, "offset",
                                              json_of_number(record->offset), "key",
                                              json_of_string(record->key.data != NULL ? key : NULL),
                                              "state", json_of_text(record->state), "deliveries",
                                              record->deliveries, "behind", record->behind,
                                              "oldest", record == wait->age->waits, "window_full",
                                              wait->age->is_full, "at_limit", record->is_at_limit));
    }
    json_object_set_new(description, "waits_for", rows);
}
