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

struct asker {
    struct client *client;
    struct arena *arena;
    struct silent_brokers *silent;
    uint64_t deadline;
    struct group_ages ages;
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
    struct describe_ages_request request = {0};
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
    EACH_OF(seconds, ages.seconds, count) {
        ages.max_seconds = *seconds > ages.max_seconds ? *seconds : ages.max_seconds;
        unknown -= *seconds >= 0;
    }
    ages.max_seconds = ages.max_seconds == 0 && unknown > 0 ? -1 : ages.max_seconds;
    return ages;
}
