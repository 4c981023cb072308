/* DescribeAges, once for each leader and without retries. */
#include "client/admin/steering/ages.h"

#include "client/admin/extensions.h"
#include "messages/steering.h"
#include "protocol/steering.h"

struct question {
    int32_t leader;
    struct describe_ages_request_offset place;
    int32_t index; /* in the ages */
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
    struct group_ages ages;
    struct view share_group;
    int32_t count; /* of the ages so far */
    struct {
        struct question *items;
        int32_t count;
    } questions;
};

static void add(struct asker *asker, struct topic_partition key, int64_t offset, int64_t lag)
{
    const struct topic_info *topic =
        lag > 0 ? client_topic(asker->client, key.topic, asker->deadline) : NULL;
    const struct partition_info *partition =
        topic != NULL ? client_find_partition(topic, key.partition) : NULL;
    int32_t index = asker->count++;
    asker->ages.seconds[index] = lag == 0 ? 0 : -1;
    asker->ages.holders[index] = -1;
    if (partition != NULL && partition->leader >= 0) {
        *ARRAY_PUSH(asker->arena, asker->questions) = (struct question){
            partition->leader, {view_text(key.topic), key.partition, offset}, index};
    }
}

static void ask(struct asker *asker, const struct question *questions, int32_t count)
{
    struct silent_brokers *silent = asker->silent;
    if (silent->count == sizeof silent->ids / sizeof *silent->ids ||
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
        asker->ages.seconds[questions[i].index] = age->age_ms >= 0 ? age->age_ms / 1000 : -1;
        asker->ages.holders[questions[i].index] = age->is_held ? age->holder_id : -1;
        EACH_FIELD(record, age->waits) {
            *ARRAY_PUSH(asker->arena, asker->ages.waits) =
                (struct queue_wait){questions[i], age, record};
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

struct group_ages admin_group_ages(struct client *client, struct arena *arena,
                                   const struct group_status *status, struct silent_brokers *silent)
{
    int32_t count = status->lags.count + status->shared.count;
    struct group_ages ages = {ARRAY_NEW(arena, count, int64_t), ARRAY_NEW(arena, count, int64_t),
                              -1};
    struct asker asker = {client, arena, silent, client_retry_start(client).deadline, ages};
    asker.share_group = status->shared.count > 0 ? view_text(status->group.id) : VIEW_NULL;
    int32_t unknown = count; /* of those that have an offset */
    EACH(lag, status->lags) {
        add(&asker, lag->key, lag->committed, admin_partition_lag(lag));
        unknown -= lag->committed < 0;
    }
    EACH(offset, status->shared) {
        add(&asker, offset->key, offset->start, offset->lag);
        unknown -= offset->start < 0;
    }
    ask_all(&asker);
    ages.waits = asker.ages.waits;
    EACH_OF(seconds, ages.seconds, count) {
        ages.max_seconds = *seconds > ages.max_seconds ? *seconds : ages.max_seconds;
        unknown -= *seconds >= 0;
    }
    ages.max_seconds = ages.max_seconds == 0 && unknown > 0 ? -1 : ages.max_seconds;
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
